"""Zab in a bounded environment."""

from dataclasses import replace

from paxiom.impl.names import MAX_LABELS, node_ids, values
from paxiom.impl.quorum import majority
from paxiom.impl.zab import Leader, Retired, Server, Transaction, Trust, Zab
from paxiom.model_check.model.model import (
    Bound,
    Delivery,
    Faults,
    Model,
    Network,
    Requests,
    UnboundedRounds,
    after_gst,
    require_counts,
)
from paxiom.model_check.model.monitors import LogMonitor
from paxiom.model_check.protocols.zab.refinement import ZabMapping
from paxiom.model_check.protocols.zab.refinement import refinement as refinement_of
from paxiom.model_check.refinement.refinement import refined
from paxiom.spec.properties import zab as spec
from paxiom.spec.properties.replicated_log import some_commit, some_leader
from paxiom.spec.property import DOWN, Down


def observe_transaction(transaction: Transaction) -> spec.Transaction:
    """Return the part of a transaction that properties observe."""
    zxid = transaction.zxid
    return spec.Transaction(zxid.epoch, zxid.counter, transaction.command)


def replica(server: Server) -> spec.ZabReplica | Down:
    """Return the part of a node that properties observe; without its disk it counts as down."""
    if isinstance(server.role, Retired):
        return DOWN
    stable = server.stable
    return spec.ZabReplica(
        term=stable.current,
        log=tuple(map(observe_transaction, stable.history)),
        commit=server.delivered,
        applied=server.delivered,
        promised=stable.promised,
        primary=isinstance(server.role, Leader),
    )


def zab(
    *,
    protocol: type[Zab] = Zab,
    nodes: int = 3,
    leaders: int = 2,
    epochs: int = 2,
    elections: int = 2,
    requests: int = 1,
    value_count: int = 1,
    network: Network = Network(delivery=Delivery.FIFO),
    faults: Faults = Faults(),
    liveness: bool = False,
    refinement: bool = False,
) -> Model:
    """Zab among ``nodes``, over the first ``epochs`` epochs.

    The oracle names one of the first ``leaders`` nodes to each node, up to ``elections`` times
    after each start. Each leader may receive up to ``requests`` client requests, for one of
    ``value_count`` values. With ``calm``, check also that an epoch begins once the network is
    calm and the oracle names the first node to all. With ``refinement``, check
    instead that every step is a step of the spec that is proved for any number of nodes.
    """
    require_counts("zab", 1, MAX_LABELS, nodes=nodes, values=value_count)
    require_counts("zab", 1, epochs=epochs, elections=elections, requests=requests)
    require_counts("zab", 1, nodes, leaders=leaders)
    names, commands = node_ids(nodes), values(value_count)
    named = names[:leaders]
    server = protocol(nodes=names, quorum=majority(names), leaders=named)

    model = Model(
        name="zab",
        protocol=server,
        properties=(
            *spec.SAFETY,
            some_leader,
            some_commit,
            *(spec.LATER if epochs > 1 else ()),
        ),
        network=network,
        faults=faults,
        requests=Requests(nodes=named, commands=commands, per_node=requests),
        monitor=LogMonitor(observe_transaction),
        observe=replica,
        bounds=(
            Bound(f"epochs <= {epochs}", lambda server: server.stable.promised <= epochs),
            Bound(f"elections <= {elections}", lambda server: server.elections <= elections),
        ),
        symmetry=(named, names[leaders:], commands),
    )
    if liveness:
        model = after_gst(
            model,
            spec.an_epoch_begins,
            protocol=replace(server, leaders=names[:1]),
            election_timers=(Trust(names[0]),),
            rounds=UnboundedRounds(
                current=lambda server: server.stable.promised, max_gap=epochs + nodes
            ),
            empty_at_gst=True,
        )
    if not refinement:
        return model
    assert isinstance(model.protocol, Zab)
    # The views of an epoch are ordered, so their leaders are not interchangeable. A step beyond the
    # bounds is checked before it is cut off.
    return refined(
        replace(model, symmetry=(names[leaders:], commands)),
        ZabMapping(model.protocol),
        refinement_of(model.protocol, commands, epochs + 1, requests),
    )
