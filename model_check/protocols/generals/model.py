"""The Byzantine generals with oral messages, and traitors among them."""

from paxiom.impl.byzantine.oral_messages import OralMessages
from paxiom.impl.names import MAX_LABELS, node_ids
from paxiom.model_check.model.model import Delivery, Faults, Model, Network, require_counts
from paxiom.model_check.model.monitors import ConsensusMonitor
from paxiom.spec.properties.consensus import agreement, integrity, some_decision


def generals(
    *,
    protocol: type[OralMessages] = OralMessages,
    nodes: int = 4,
    network: Network = Network(delivery=Delivery.DUPLICATING),
    faults: Faults = Faults(byzantine=1),
) -> Model:
    """OM(1) among ``nodes``; the first commands, and obeys his own order if he is loyal.

    So agreement is both conditions of the paper: loyal lieutenants obey the same order, and that of
    a loyal commander. `paxiom learn generals` has more traitors, and signed messages.
    """
    require_counts("generals", 3, MAX_LABELS, nodes=nodes)
    names = node_ids(nodes)
    return Model(
        name="generals",
        protocol=protocol(nodes=names),
        properties=(agreement, integrity, some_decision),
        network=network,
        faults=faults,
        monitor=ConsensusMonitor(),
        symmetry=(names[1:],),
    )
