"""Ben-Or's randomised consensus in a bounded environment."""

from typing import Annotated

from paxiom.impl.ben_or import VALUES, BenOr, Node
from paxiom.impl.names import MAX_LABELS, node_ids
from paxiom.model_check.model.environment import Bound, Faults, Network, Requests
from paxiom.model_check.model.errors import require_counts
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.monitors import ConsensusMonitor
from paxiom.model_check.model.ranges import Vary
from paxiom.model_check.protocols.parameters import (
    DUPLICATING,
    NodeCount,
    OneToThree,
)
from paxiom.spec.properties.consensus import agreement, integrity, some_decision, validity


def ben_or(
    *,
    protocol: type[BenOr] = BenOr,
    nodes: NodeCount = 3,
    rounds: OneToThree = 2,
    network: Annotated[Network, Vary(Network(), DUPLICATING)] = Network(),
    faults: Annotated[Faults, Vary(crash_stops=range(2))] = Faults(),
) -> Model:
    """Ben-Or's randomised binary consensus.

    Checks agreement, validity and integrity for all inputs and all coin flips. This is the
    crash-fault protocol. Termination with probability 1 is not checked. Each node waits for
    messages from a majority, itself included. Source: Ben-Or, Another Advantage of Free Choice,
    PODC 1983.

    Args:
        protocol: The protocol class. Pass a subclass to check a variant or a mutant.
        nodes: Number of nodes.
        rounds: Maximum number of rounds.
        network: Delivery guarantees, message loss and capacity.
        faults: Maximum number of faults of each kind.

    Returns:
        The model, to pass to :func:`paxiom.check`.

    Raises:
        ModelError: An argument is out of range.

    Example:
        >>> from paxiom import check
        >>> from paxiom.protocols import ben_or
        >>> check(ben_or(nodes=2, rounds=1)).verdict.name
        'HOLDS'
    """
    require_counts("ben-or", 1, MAX_LABELS, nodes=nodes)
    require_counts("ben-or", 1, rounds=rounds)
    names = node_ids(nodes)

    def within(node: Node) -> bool:
        """Allow a node to finish the last round, but not to receive anything in the next."""
        return node.round <= rounds or (node.round == rounds + 1 and node.has_just_begun)

    return Model(
        name="ben-or",
        protocol=protocol(nodes=names, stops=(nodes - 1) // 2),
        properties=(agreement, validity, integrity, some_decision),
        network=network,
        faults=faults,
        requests=Requests(nodes=names, commands=VALUES),
        monitor=ConsensusMonitor(),
        bounds=(Bound(f"rounds <= {rounds}", within),),
        symmetry=(names, VALUES),
    )
