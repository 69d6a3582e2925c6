"""Multi-Paxos with leader leases, in a bounded environment with clocks."""

from dataclasses import replace
from typing import Annotated

from paxiom.impl.multi_paxos.lease import LeasedMultiPaxos
from paxiom.impl.names import values
from paxiom.impl.requests import Read, Write
from paxiom.model_check.model.environment import Delivery, Faults, Network, Requests
from paxiom.model_check.model.errors import require_counts
from paxiom.model_check.model.model import Model, extended
from paxiom.model_check.model.monitors import CallMonitor, LoggedCallMonitor, register_operation
from paxiom.model_check.model.ranges import Vary
from paxiom.model_check.protocols.multi_paxos.model import multi_paxos
from paxiom.model_check.protocols.parameters import (
    AnyNetwork,
    CrashFaults,
    LeaseTicks,
    NodeCount,
    OneOrTwo,
    OneToThree,
    Phase1Size,
    Phase2Size,
)
from paxiom.spec.properties import linearizability
from paxiom.spec.properties import multi_paxos as spec
from paxiom.spec.properties.replicated_log import applied_in_order


def multi_paxos_lease(
    *,
    protocol: type[LeasedMultiPaxos] = LeasedMultiPaxos,
    lease_ticks: LeaseTicks = 3,
    margin: int = 2,
    skew: int = 1,
    nodes: NodeCount = 3,
    leaders: Annotated[int | None, Vary(None, 2)] = None,
    ballots: OneToThree = 2,
    slots: OneToThree = 1,
    value_count: OneOrTwo = 1,
    requests: OneOrTwo = 1,
    phase1: Phase1Size = None,
    phase2: Phase2Size = None,
    network: AnyNetwork = Network(delivery=Delivery.DUPLICATING),
    faults: CrashFaults = Faults(),
    refinement: bool = False,
) -> Model:
    """Multi-Paxos with local reads under leader leases.

    Extends multi-paxos with clocks, and checks that reads and writes are linearizable. Source:
    Chandra et al., Paxos Made Live, section 5.2.

    Args:
        protocol: The protocol class. Pass a subclass to check a variant or a mutant.
        lease_ticks: Duration of a lease at the node that grants it, in clock ticks.
        margin: The leader gives up its lease this many ticks early, to allow for clock skew.
        skew: Maximum difference between two clocks, in ticks.
        nodes: Number of nodes.
        leaders: Number of nodes that may lead (default: one per ballot).
        ballots: Maximum number of ballots.
        slots: Maximum number of log slots.
        value_count: Number of distinct values that clients propose.
        requests: Maximum number of reads and writes per leader.
        phase1: Size of a phase 1 quorum (default: a majority).
        phase2: Size of a phase 2 quorum (default: a majority).
        network: Delivery guarantees, message loss and capacity.
        faults: Maximum number of faults of each kind.
        refinement: Instead of the usual properties, check that the protocol refines its abstract
            spec. The spec is proved safe for any number of nodes.

    Returns:
        The model, to pass to :func:`paxiom.check`.

    Raises:
        ModelError: An argument is out of range.

    Example:
        >>> from paxiom import Network, check
        >>> from paxiom.protocols import multi_paxos_lease
        >>> model = multi_paxos_lease(nodes=2, network=Network(capacity=1))
        >>> check(model).verdict.name
        'HOLDS'
    """
    require_counts("multi-paxos-lease", 1, lease_ticks=lease_ticks, skew=skew)
    require_counts("multi-paxos-lease", 0, lease_ticks - 1, margin=margin)
    plain = multi_paxos(
        nodes=nodes,
        leaders=leaders,
        ballots=ballots,
        slots=slots,
        value_count=value_count,
        requests=requests,
        phase1=phase1,
        phase2=phase2,
        network=network,
        faults=faults,
        refinement=refinement,
        window=2,
    )
    leased = replace(
        extended(plain, protocol, lease_ticks=lease_ticks, margin=margin),
        name="multi-paxos-lease",
        requests=Requests(
            nodes=plain.workloads[0].nodes,
            commands=(*map(Write, values(value_count)), Read()),
            per_node=requests,
        ),
        skew=skew,
    )
    if refinement:
        return leased
    return replace(
        leased,
        properties=(
            linearizability.linearizable(linearizability.Register()),
            spec.agreement_in_a_slot,
            spec.applied_without_gaps,
            spec.leader_leaves_no_gap,
            applied_in_order,
            linearizability.some_value_is_read,
            linearizability.some_read_sees_another_client,
        ),
        monitor=LoggedCallMonitor(CallMonitor(register_operation, overlap=True)),
    )
