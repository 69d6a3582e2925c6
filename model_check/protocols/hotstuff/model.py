"""Basic HotStuff in a bounded environment."""

from paxiom.impl.byzantine.hotstuff import HotStuff
from paxiom.impl.names import MAX_LABELS, node_ids, values
from paxiom.impl.quorum import Threshold, byzantine
from paxiom.model_check.model.model import (
    Bound,
    Delivery,
    Faults,
    Model,
    Network,
    require_counts,
)
from paxiom.model_check.model.monitors import LogMonitor
from paxiom.spec.properties.replicated_log import (
    applied_in_order,
    some_commit,
    state_machine_safety,
)


def hotstuff(
    *,
    protocol: type[HotStuff] = HotStuff,
    nodes: int = 4,
    views: int = 2,
    value_count: int = 1,
    quorum: int | None = None,
    network: Network = Network(delivery=Delivery.DUPLICATING),
    faults: Faults = Faults(byzantine=1),
) -> Model:
    """Basic HotStuff among ``nodes``, over the first ``views`` views.

    The first node leads them all. If it is faulty, it does whatever faulty leaders of some views
    and honest ones of others could do. It may propose ``value_count`` blocks on top of each, in
    every view. ``quorum`` is the number of votes in a certificate (default: enough).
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
