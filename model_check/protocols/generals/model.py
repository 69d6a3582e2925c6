"""The Byzantine generals with oral messages, in a bounded environment."""

from paxiom.impl.byzantine.oral_messages import OralMessages
from paxiom.impl.names import MAX_LABELS, node_ids
from paxiom.model_check.model.environment import Delivery, Faults, Network
from paxiom.model_check.model.errors import require_counts
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.monitors import ConsensusMonitor
from paxiom.model_check.protocols.parameters import ByzantineFaults, ByzantineNodeCount
from paxiom.spec.properties.consensus import agreement, integrity, some_decision


def generals(
    *,
    protocol: type[OralMessages] = OralMessages,
    nodes: ByzantineNodeCount = 4,
    network: Network = Network(delivery=Delivery.DUPLICATING),
    faults: ByzantineFaults = Faults(byzantine=1),
) -> Model:
    """The Byzantine generals with oral messages, OM(1).

    The first node is the commander. A loyal commander decides its own order, so agreement covers
    both interactive consistency conditions. For more traitors, or for signed messages, run
    ``examples/generals.py``. Source: Lamport, Shostak and Pease, The Byzantine Generals Problem,
    TOPLAS 1982.

    Args:
        protocol: The protocol class. Pass a subclass to check a variant or a mutant.
        nodes: Number of generals, at least 3.
        network: Delivery guarantees, message loss and capacity.
        faults: Maximum number of faults of each kind. Traitors are Byzantine nodes.

    Returns:
        The model, to pass to :func:`paxiom.check`.

    Raises:
        ModelError: An argument is out of range.

    Example:
        >>> from paxiom import Faults, check
        >>> from paxiom.protocols import generals
        >>> check(generals(faults=Faults())).verdict.name
        'HOLDS'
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
