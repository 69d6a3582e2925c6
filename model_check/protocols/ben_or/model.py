"""Ben-Or's randomised consensus in a bounded environment."""

from paxiom.impl.ben_or import VALUES, BenOr, Node
from paxiom.impl.names import MAX_LABELS, node_ids
from paxiom.model_check.model.model import Bound, Faults, Model, Network, Requests, require_counts
from paxiom.model_check.model.monitors import ConsensusMonitor
from paxiom.spec.properties.consensus import agreement, integrity, some_decision, validity


def ben_or(
    *,
    protocol: type[BenOr] = BenOr,
    nodes: int = 3,
    rounds: int = 2,
    network: Network = Network(),
    faults: Faults = Faults(),
) -> Model:
    """Ben-Or's protocol among ``nodes``, over the first ``rounds`` rounds.

    Inputs and coins may be 0 or 1. A node waits for just over half of the nodes, itself included,
    because the others may have stopped.
    """
    require_counts("ben-or", 1, MAX_LABELS, nodes=nodes)
    require_counts("ben-or", 1, rounds=rounds)
    names = node_ids(nodes)

    def within(node: Node) -> bool:
        """A node ends the last round, perhaps with a decision, and hears of no later one."""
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
