"""Viewstamped Replication in a bounded environment."""

from typing import Annotated

from paxiom.impl.names import MAX_LABELS, node_ids
from paxiom.impl.quorum import majority
from paxiom.impl.requests import Client, Request
from paxiom.impl.vr import (
    Recovering,
    Replica,
    Retired,
    Timer,
    ViewstampedReplication,
)
from paxiom.impl.vr.core import Commit
from paxiom.model_check.model.environment import Bound, Delivery, Network, Requests, UnboundedRounds
from paxiom.model_check.model.errors import ModelError, require_counts
from paxiom.model_check.model.model import Model, after_gst
from paxiom.model_check.model.monitors import LogMonitor
from paxiom.model_check.model.ranges import Vary
from paxiom.model_check.protocols.parameters import (
    AnyNetwork,
    NodeCount,
    OneOrTwo,
    OptionalCrashFaults,
    default_faults,
)
from paxiom.model_check.protocols.vr.refinement import VrMapping
from paxiom.model_check.protocols.vr.refinement import refinement as refinement_of
from paxiom.model_check.refinement.refinement import refined
from paxiom.spec.properties import vr as spec
from paxiom.spec.properties.replicated_log import a_leader_commits_its_log, some_commit
from paxiom.spec.property import DOWN, Down


def vr(
    *,
    protocol: type[ViewstampedReplication] = ViewstampedReplication,
    nodes: NodeCount = 3,
    views: Annotated[int, Vary(1, 2, 3)] = 2,
    clients: OneOrTwo = 1,
    operations: OneOrTwo = 1,
    requests: OneOrTwo = 1,
    network: AnyNetwork = Network(delivery=Delivery.DUPLICATING),
    faults: OptionalCrashFaults = None,
    liveness: bool = False,
    refinement: bool = False,
) -> Model:
    """Viewstamped Replication with view changes and recovery.

    Checks the safety of the replicated log. Any replica may receive a request, but only the primary
    accepts it. Source: Liskov and Cowling, Viewstamped Replication Revisited, 2012.

    Unless faults are specified, one node may crash and restart. With ``liveness`` or
    ``refinement``, the default is no faults.

    Args:
        protocol: The protocol class. Pass a subclass to check a variant or a mutant.
        nodes: Number of nodes.
        views: Maximum number of views.
        clients: Number of clients.
        operations: Number of operations per client.
        requests: Maximum number of client requests per node.
        network: Delivery guarantees, message loss and capacity.
        faults: Maximum number of faults of each kind. The default has one crash.
        liveness: Also check that, after GST, a primary commits its log.
        refinement: Instead of the usual properties, check that the protocol refines its abstract
            spec. The spec is proved safe for any number of nodes. The spec has no recovery, so
            crashes are rejected.

    Returns:
        The model, to pass to :func:`paxiom.check`.

    Raises:
        ModelError: An argument is out of range, or two arguments are incompatible.

    Example:
        >>> from paxiom import check
        >>> from paxiom.protocols import vr
        >>> check(vr(nodes=2, views=1)).verdict.name
        'HOLDS'
    """
    faults = faults or default_faults(liveness=liveness, refinement=refinement)
    require_counts("vr", 1, MAX_LABELS, nodes=nodes, clients=clients, operations=operations)
    require_counts("vr", 1, views=views, requests=requests)
    names = node_ids(nodes)
    client_names = tuple(Client(f"c{number}") for number in range(1, clients + 1))
    commands = tuple(
        Request(client, number) for client in client_names for number in range(1, operations + 1)
    )
    instance = protocol(nodes=names, quorum=majority(names))

    def observe_replica(replica: Replica) -> spec.VrReplica | Down:
        """Return the part of a replica that properties observe. With no log it counts as down."""
        if isinstance(replica.status, Recovering | Retired):
            return DOWN
        return spec.VrReplica(
            replica.view,
            replica.log,
            replica.commit,
            min(replica.commit, replica.op),
            replica.normal,
            instance.is_primary(replica),
        )

    model = Model(
        name="vr",
        protocol=instance,
        properties=(*spec.SAFETY, *(spec.REACHABILITY if views > 1 else (some_commit,))),
        network=network,
        faults=faults,
        requests=Requests(nodes=names, commands=commands, per_node=requests),
        monitor=LogMonitor(),
        observe=observe_replica,
        bounds=(Bound(f"views <= {views}", lambda replica: replica.view < views),),
        symmetry=(client_names,),
    )
    if liveness:
        model = after_gst(
            model,
            a_leader_commits_its_log,
            election_timers=(Timer.VIEW_CHANGE,),
            heartbeats=(Commit,),
            rounds=UnboundedRounds(
                current=lambda replica: replica.view, max_gap=views + 1, period=nodes
            ),
            empty_at_gst=True,
        )
    if not refinement:
        return model
    if faults.crashes:
        raise ModelError("vr: the spec has no recovery: check the refinement without crashes")
    if nodes == 1:
        raise ModelError("vr: the refinement mapping needs messages: use 2 or more nodes")
    # Extend the bounds by one: a step that exceeds them is checked before it is pruned.
    log = requests * min(nodes, views) + 1
    return refined(model, VrMapping(instance), refinement_of(instance, commands, views + 1, log))
