"""Raft with leader leases, in a bounded environment with clocks."""

from dataclasses import replace
from functools import partial

from paxiom.impl.names import NodeId
from paxiom.impl.raft import Candidate
from paxiom.impl.raft.lease import LeaseRaft
from paxiom.impl.raft.pre_vote import PreCandidate
from paxiom.impl.raft.transfer import TransferLeadership, TransferRaft, TransferServer
from paxiom.impl.service import Replica
from paxiom.model_check.model.environment import Bound, Faults, Network, Requests
from paxiom.model_check.model.errors import require_counts
from paxiom.model_check.model.model import Model
from paxiom.model_check.protocols.parameters import (
    CrashFaults,
    LeaseTicks,
    LowCapacityFirst,
    NodeCount,
    OneToThree,
)
from paxiom.model_check.protocols.raft.extensions.reads import raft_reads


def raft_leases(
    *,
    protocol: type[LeaseRaft] = LeaseRaft,
    lease_ticks: LeaseTicks = 3,
    margin: int = 2,
    skew: int | None = 1,
    nodes: NodeCount = 3,
    terms: OneToThree = 2,
    max_log: OneToThree = 1,
    requests: OneToThree = 2,
    network: LowCapacityFirst = Network(lossy=True, capacity=1),
    faults: CrashFaults = Faults(),
) -> Model:
    """Raft with local reads under leader leases.

    Extends the raft-reads model with clocks, and checks linearizability. Only the first two servers
    receive requests and time out. If the protocol has leadership transfer, only the first server
    times out. Source: Ongaro's thesis, section 6.4.1.

    Args:
        protocol: The protocol class. Pass a subclass to check a variant or a mutant.
        lease_ticks: Duration of a lease at the node that grants it, in clock ticks.
        margin: Number of ticks by which the leader shortens its lease, to allow for clock skew.
        skew: Maximum difference between two clocks, in ticks. With None, clocks do not advance.
        nodes: Number of nodes.
        terms: Maximum number of terms.
        max_log: Maximum number of log entries.
        requests: Maximum number of client requests per node.
        network: Delivery guarantees, message loss and capacity.
        faults: Maximum number of faults of each kind.

    Returns:
        The model, to pass to :func:`paxiom.check`.

    Raises:
        ModelError: An argument is out of range.

    Example:
        >>> from paxiom import check
        >>> from paxiom.protocols import raft_leases
        >>> check(raft_leases(nodes=2, terms=1)).verdict.name
        'HOLDS'
    """
    require_counts("raft-leases", 1, lease_ticks=lease_ticks, skew=skew)
    require_counts("raft-leases", 0, lease_ticks - 1, margin=margin)
    model = raft_reads(
        # raft_reads does nothing with the class but instantiate it, so a partial works too.
        protocol=partial(protocol, lease_ticks=lease_ticks, margin=margin),  # type: ignore[arg-type]
        nodes=nodes,
        terms=terms,
        max_log=max_log,
        requests=requests,
        noop=False,
        network=network,
        faults=faults,
    )
    cls: type = protocol
    candidates, has_transfer = model.nodes[:2], issubclass(cls, TransferRaft)
    commands = (*model.commands, *((TransferLeadership(),) if has_transfer else ()))
    return replace(
        model,
        name="raft-leases",
        requests=Requests(nodes=candidates, commands=commands, per_node=requests),
        bounds=(*model.bounds, restrict_timeouts(candidates[:1] if has_transfer else candidates)),
        symmetry=() if has_transfer else (candidates,),
        skew=skew,
    )


def restrict_timeouts(nodes: tuple[NodeId, ...]) -> Bound:
    """Return a bound under which only ``nodes`` start an election on a timeout.

    Any server may still start an election when it receives TimeoutNow.
    """

    def within(node: Replica) -> bool:
        server = node.server
        role_after_timeout = PreCandidate if isinstance(server, TransferServer) else Candidate
        return server.id in nodes or not isinstance(server.role, role_after_timeout)

    return Bound(f"only {' and '.join(nodes)} time out", within)
