"""Zab in a bounded environment."""

from dataclasses import replace
from typing import Annotated

from paxiom.impl.names import MAX_LABELS, node_ids, values
from paxiom.impl.quorum import majority
from paxiom.impl.zab import Leader, Retired, Server, Transaction, Trust, Zab
from paxiom.model_check.model.environment import Bound, Delivery, Network, Requests, UnboundedRounds
from paxiom.model_check.model.errors import require_counts
from paxiom.model_check.model.model import Model, after_gst
from paxiom.model_check.model.monitors import LogMonitor
from paxiom.model_check.model.ranges import Vary
from paxiom.model_check.protocols.parameters import (
    NodeCount,
    OneOrTwo,
    OptionalCrashFaults,
    default_faults,
)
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
    """Return the part of a node that properties observe. After disk loss it counts as down."""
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
    nodes: NodeCount = 3,
    leaders: OneOrTwo = 2,
    epochs: Annotated[int, Vary(1, 2, 3)] = 2,
    elections: Annotated[int | None, Vary(1, 2, 3)] = None,
    requests: OneOrTwo = 1,
    value_count: int = 1,
    network: Network = Network(delivery=Delivery.FIFO),
    faults: OptionalCrashFaults = None,
    liveness: bool = False,
    refinement: bool = False,
) -> Model:
    """Zab, the atomic broadcast protocol of ZooKeeper.

    Checks the safety of the replicated log, and primary order. Leader election is an oracle that
    may name a different leader to each node. Source: Junqueira, Reed and Serafini, Zab, DSN 2011.

    Unless faults are specified, one node may crash and restart. With ``liveness`` or
    ``refinement``, the default is no faults.

    Args:
        protocol: The protocol class. Pass a subclass to check a variant or a mutant.
        nodes: Number of nodes.
        leaders: Number of nodes that the oracle may name.
        epochs: Maximum number of epochs.
        elections: Maximum number of times that a node consults the oracle after each start
            (default: 1 if nodes may crash and recover, and otherwise 2).
        requests: Maximum number of client requests per leader.
        value_count: Number of distinct values that clients propose.
        network: Delivery guarantees, message loss and capacity.
        faults: Maximum number of faults of each kind. The default has one crash.
        liveness: Also check that an epoch begins after GST, when the oracle always names the first
            node.
        refinement: Instead of the usual properties, check that the protocol refines its abstract
            spec. The spec is proved safe for any number of nodes.

    Returns:
        The model, to pass to :func:`paxiom.check`.

    Raises:
        ModelError: An argument is out of range.

    Example:
        >>> from paxiom import check
        >>> from paxiom.protocols import zab
        >>> check(zab(nodes=2, leaders=1, epochs=1, elections=1)).verdict.name
        'HOLDS'
    """
    faults = faults or default_faults(liveness=liveness, refinement=refinement)
    if elections is None:
        elections = 1 if faults.crashes else 2
    require_counts("zab", 1, MAX_LABELS, nodes=nodes, values=value_count)
    require_counts("zab", 1, epochs=epochs, elections=elections, requests=requests)
    require_counts("zab", 1, nodes, leaders=leaders)
    names, commands = node_ids(nodes), values(value_count)
    candidates = names[:leaders]
    server = protocol(nodes=names, quorum=majority(names), leaders=candidates)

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
        requests=Requests(nodes=candidates, commands=commands, per_node=requests),
        monitor=LogMonitor(observe_transaction),
        observe=replica,
        bounds=(
            Bound(f"epochs <= {epochs}", lambda server: server.stable.promised <= epochs),
            Bound(f"elections <= {elections}", lambda server: server.elections <= elections),
        ),
        symmetry=(candidates, names[leaders:], commands),
    )
    if liveness:
        model = after_gst(
            model,
            spec.an_epoch_begins,
            protocol=replace(server, leaders=names[:1]),
            election_timers=(Trust,),
            rounds=UnboundedRounds(
                current=lambda server: server.stable.promised, max_gap=epochs + nodes
            ),
            empty_at_gst=True,
        )
    if not refinement:
        return model
    assert isinstance(model.protocol, Zab)
    # The mapping orders the views of an epoch by leader, so leaders are not symmetric. The spec
    # needs one more epoch, because a step that exceeds a bound is checked before it is pruned.
    return refined(
        replace(model, symmetry=(names[leaders:], commands)),
        ZabMapping(model.protocol),
        refinement_of(model.protocol, commands, epochs + 1, requests),
    )
