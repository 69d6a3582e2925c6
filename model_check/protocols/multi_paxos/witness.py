"""Multi-Paxos with witnesses, in a bounded environment."""

from dataclasses import replace
from typing import Annotated

from paxiom.impl.multi_paxos.witness import WitnessedMultiPaxos
from paxiom.model_check.model.model import (
    Delivery,
    Faults,
    Model,
    Network,
    extended,
    require_counts,
)
from paxiom.model_check.model.ranges import Vary
from paxiom.model_check.protocols.multi_paxos.model import multi_paxos
from paxiom.model_check.protocols.ranges import (
    AnyNetwork,
    CrashFaults,
    OneOrTwo,
    OneToThree,
    Phase1Size,
    Phase2Size,
)


def multi_paxos_witness(
    *,
    protocol: type[WitnessedMultiPaxos] = WitnessedMultiPaxos,
    nodes: Annotated[int, Vary(3, 2, 4, 5)] = 3,
    witnesses: OneOrTwo = 1,
    leaders: Annotated[int | None, Vary(None, 2)] = None,
    ballots: OneToThree = 2,
    slots: OneToThree = 1,
    value_count: OneOrTwo = 1,
    requests: OneOrTwo = 1,
    phase1: Phase1Size = None,
    phase2: Phase2Size = None,
    network: AnyNetwork = Network(delivery=Delivery.DUPLICATING),
    faults: CrashFaults = Faults(),
) -> Model:
    """Multi-Paxos with witnesses, which vote but store no data.

    Checks the properties of multi-paxos. The witnesses are the last nodes.

    Args:
        protocol: The protocol class. Pass a subclass to check a variant or a mutant.
        nodes: Number of nodes.
        witnesses: Number of nodes that are witnesses: they vote, but store no commands and never
            lead.
        leaders: Number of nodes that may lead (default: one per ballot).
        ballots: Maximum number of ballots.
        slots: Maximum number of log slots.
        value_count: Number of distinct values that clients propose.
        requests: Maximum number of client requests per leader.
        phase1: Size of a phase 1 quorum (default: a majority).
        phase2: Size of a phase 2 quorum (default: a majority).
        network: Delivery guarantees, message loss and capacity.
        faults: Maximum number of faults of each kind.

    Returns:
        The model, to pass to :func:`paxiom.check`.

    Raises:
        ModelError: An argument is out of range.

    Example:
        >>> from paxiom import check
        >>> from paxiom.protocols import multi_paxos_witness
        >>> check(multi_paxos_witness(nodes=2)).verdict.name
        'HOLDS'
    """
    require_counts("multi-paxos-witness", 0, nodes - 1, witnesses=witnesses)
    data_nodes = nodes - witnesses
    require_counts("multi-paxos-witness (witnesses cannot lead)", 0, data_nodes, leaders=leaders)
    plain = multi_paxos(
        nodes=nodes,
        leaders=leaders or min(ballots, data_nodes),
        ballots=ballots,
        slots=slots,
        value_count=value_count,
        requests=requests,
        phase1=phase1,
        phase2=phase2,
        network=network,
        faults=faults,
        window=2,
    )
    witnessed = extended(plain, protocol, witnesses=plain.nodes[data_nodes:])
    return replace(witnessed, name="multi-paxos-witness")
