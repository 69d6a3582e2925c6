"""Basic HotStuff in a bounded environment."""

from paxiom.impl.byzantine.hotstuff import HotStuff
from paxiom.impl.names import MAX_LABELS, node_ids, values
from paxiom.impl.quorum import Threshold, byzantine
from paxiom.model_check.model.environment import Bound, Delivery, Faults, Network
from paxiom.model_check.model.errors import require_counts
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.monitors import LogMonitor
from paxiom.model_check.protocols.parameters import (
    ByzantineFaults,
    ByzantineNodeCount,
    OneOrTwo,
    OneToThree,
)
from paxiom.spec.properties.replicated_log import (
    applied_in_order,
    some_commit,
    state_machine_safety,
)


def hotstuff(
    *,
    protocol: type[HotStuff] = HotStuff,
    nodes: ByzantineNodeCount = 4,
    views: OneToThree = 2,
    value_count: OneOrTwo = 1,
    quorum: int | None = None,
    network: Network = Network(delivery=Delivery.DUPLICATING),
    faults: ByzantineFaults = Faults(byzantine=1),
) -> Model:
    """Basic HotStuff with a Byzantine replica.

    Checks state machine safety. The first node leads every view: a Byzantine leader can imitate any
    sequence of honest and Byzantine leaders. Source: Yin et al., HotStuff, PODC 2019.

    Args:
        protocol: The protocol class. Pass a subclass to check a variant or a mutant.
        nodes: Number of nodes.
        views: Maximum number of views.
        value_count: Number of distinct blocks that a leader may propose per parent and view.
        quorum: Number of votes in a quorum certificate (default: 2f+1 of 3f+1).
        network: Delivery guarantees, message loss and capacity.
        faults: Maximum number of faults of each kind.

    Returns:
        The model, to pass to :func:`paxiom.check`.

    Raises:
        ModelError: An argument is out of range.

    Example:
        >>> from paxiom import Faults, check
        >>> from paxiom.protocols import hotstuff
        >>> check(hotstuff(nodes=2, views=1, faults=Faults())).verdict.name
        'HOLDS'
    """
    require_counts("hotstuff", 1, MAX_LABELS, nodes=nodes, values=value_count)
    require_counts("hotstuff", 1, views=views)
    require_counts("hotstuff", 1, nodes, quorum=quorum)
    names = node_ids(nodes)
    return Model(
        name="hotstuff",
        protocol=protocol(
            nodes=names,
            quorum=Threshold(names, quorum) if quorum else byzantine(names).first,
            leaders=names[:1] * views,
            commands=values(value_count),
        ),
        properties=(state_machine_safety, applied_in_order, some_commit),
        network=network,
        faults=faults,
        monitor=LogMonitor(),
        bounds=(Bound(f"views <= {views}", lambda replica: replica.view <= views),),
        symmetry=(names[1:],),
    )
