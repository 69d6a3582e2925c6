"""Raft with leadership transfer, in a bounded environment."""

from dataclasses import replace

from paxiom.impl.raft import Timer
from paxiom.impl.raft.core import AppendEntries
from paxiom.impl.raft.transfer import TransferLeadership, TransferRaft, TransferServer
from paxiom.model_check.model.environment import Bound, Faults, Network, Requests
from paxiom.model_check.model.model import Model, after_gst
from paxiom.model_check.protocols.parameters import (
    CrashFaults,
    LowCapacityFirst,
    NodeCount,
    OneOrTwo,
    OneToThree,
    OnOrOff,
)
from paxiom.model_check.protocols.raft.extensions.pre_vote import restrict_candidates
from paxiom.model_check.protocols.raft.model import raft, replica, with_fields
from paxiom.spec.properties import raft as spec
from paxiom.spec.property import Down


def observe_transfer(server: TransferServer) -> spec.Transferring | Down:
    """Return the part of a server that properties observe."""
    fields = {"name": server.id, "leaving": server.leaving, "transferee": server.transferee}
    return with_fields(replica(server), spec.Transferring, **fields)


def raft_transfer(
    *,
    protocol: type[TransferRaft] = TransferRaft,
    nodes: NodeCount = 3,
    terms: OneToThree = 2,
    max_log: OneToThree = 1,
    value_count: int = 1,
    requests: OneOrTwo = 1,
    noop: OnOrOff = True,
    network: LowCapacityFirst = Network(lossy=True, capacity=1),
    faults: CrashFaults = Faults(),
    liveness: bool = False,
    refinement: bool = False,
) -> Model:
    """Raft with leadership transfer.

    Checks the properties of the raft model, and that the transferee has the leader's log. Source:
    Ongaro's thesis, section 3.10.

    Args:
        protocol: The protocol class. Pass a subclass to check a variant or a mutant.
        nodes: Number of nodes.
        terms: Maximum number of terms.
        max_log: Maximum number of log entries.
        value_count: Number of distinct values that clients propose.
        requests: Maximum number of client requests per node.
        noop: A new leader appends a no-op, so logs grow even without clients.
        network: Delivery guarantees, message loss and capacity.
        faults: Maximum number of faults of each kind.
        liveness: Also check that a transfer that begins after GST completes without an election
            timeout. Before GST, only the first server campaigns and no transfer begins.
        refinement: Instead of the usual properties, check that the protocol refines its abstract
            spec. The spec is proved safe for any number of nodes.

    Returns:
        The model, to pass to :func:`paxiom.check`.

    Raises:
        ModelError: An argument is out of range.

    Example:
        >>> from paxiom import check
        >>> from paxiom.protocols import raft_transfer
        >>> check(raft_transfer(nodes=2, terms=1)).verdict.name
        'HOLDS'
    """
    base_model = raft(
        protocol=protocol,
        nodes=nodes,
        terms=terms,
        max_log=max_log,
        value_count=value_count,
        requests=requests,
        noop=noop,
        network=network,
        faults=faults,
        refinement=refinement,
    )
    commands = (
        *base_model.commands,
        TransferLeadership(),
    )
    client_requests = Requests(nodes=base_model.nodes, commands=commands, per_node=requests)
    model = replace(base_model, name="raft-transfer", requests=client_requests)
    if refinement:
        return model
    properties = (*model.properties, spec.transferee_has_the_log)
    model = replace(model, properties=properties, observe=observe_transfer)
    if not liveness:
        return model
    no_transfer = Bound("no transfer before GST", lambda server: not server.leaving)
    return after_gst(
        replace(
            model,
            bounds=(*model.bounds, restrict_candidates(model.nodes[0]), no_transfer),
            symmetry=(),
        ),
        spec.transfer_completes,
        election_timers=(Timer.ELECTION,),
        heartbeats=(AppendEntries,),
        bounds=model.bounds,
        empty_at_gst=True,
    )
