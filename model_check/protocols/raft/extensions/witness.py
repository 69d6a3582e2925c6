"""Raft with witnesses, in a bounded environment."""

from dataclasses import replace
from functools import partial
from typing import Annotated

from paxiom.impl.names import NodeId
from paxiom.impl.raft import Server
from paxiom.impl.raft.witness import WitnessedRaft
from paxiom.model_check.model.environment import Delivery, Faults, Network
from paxiom.model_check.model.errors import require_counts
from paxiom.model_check.model.model import Model, extended
from paxiom.model_check.model.ranges import Vary
from paxiom.model_check.protocols.parameters import (
    AnyNetwork,
    CrashFaults,
    OneOrTwo,
    OneToThree,
    OnOrOff,
    ZeroToTwo,
)
from paxiom.model_check.protocols.raft.model import raft, replica
from paxiom.spec.properties import raft as spec
from paxiom.spec.property import DOWN, Down


def observe_data_replica(witnesses: frozenset[NodeId], server: Server) -> spec.RaftReplica | Down:
    """Return the part of a server that properties observe. Witnesses count as down."""
    return DOWN if server.id in witnesses else replica(server)


def raft_witness(
    *,
    protocol: type[WitnessedRaft] = WitnessedRaft,
    nodes: Annotated[int, Vary(3, 2, 4, 5)] = 3,
    witnesses: OneOrTwo = 1,
    terms: OneToThree = 2,
    max_log: OneToThree = 2,
    value_count: int = 1,
    requests: ZeroToTwo = 1,
    batch: OneOrTwo = 2,
    noop: OnOrOff = True,
    network: AnyNetwork = Network(delivery=Delivery.DUPLICATING),
    faults: CrashFaults = Faults(),
) -> Model:
    """Raft with witnesses, which vote but store no commands.

    Checks the properties of the raft model on the servers that are not witnesses. The witnesses are
    the last nodes.

    Args:
        protocol: The protocol class. Pass a subclass to check a variant or a mutant.
        nodes: Number of nodes.
        witnesses: Number of nodes that are witnesses: they vote, but store no commands and never
            lead.
        terms: Maximum number of terms.
        max_log: Maximum number of log entries.
        value_count: Number of distinct values that clients propose.
        requests: Maximum number of client requests per node.
        batch: Maximum number of entries per AppendEntries message.
        noop: A new leader appends a no-op, so logs grow even without clients.
        network: Delivery guarantees, message loss and capacity.
        faults: Maximum number of faults of each kind.

    Returns:
        The model, to pass to :func:`paxiom.check`.

    Raises:
        ModelError: An argument is out of range.

    Example:
        >>> from paxiom import check
        >>> from paxiom.protocols import raft_witness
        >>> check(raft_witness(nodes=2, terms=1, max_log=1)).verdict.name
        'HOLDS'
    """
    require_counts("raft-witness", 0, nodes - 1, witnesses=witnesses)
    base_model = raft(
        nodes=nodes,
        terms=terms,
        max_log=max_log,
        value_count=value_count,
        requests=requests,
        batch=batch,
        noop=noop,
        network=network,
        faults=faults,
    )
    data_count = nodes - witnesses
    data_nodes, witness_nodes = base_model.nodes[:data_count], base_model.nodes[data_count:]
    values = base_model.symmetry[1:]
    return replace(
        extended(base_model, protocol, witnesses=witness_nodes),
        name="raft-witness",
        observe=partial(observe_data_replica, frozenset(witness_nodes)),
        symmetry=(*(each for each in (data_nodes, witness_nodes) if each), *values),
    )
