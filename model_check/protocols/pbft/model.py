"""PBFT in a bounded environment."""

from dataclasses import replace
from typing import Annotated

from paxiom.impl.byzantine.pbft import (
    Checkpoint,
    Commit,
    Message,
    NewView,
    Pbft,
    Phase,
    Prepare,
    PrePrepare,
    Replica,
    Timer,
    ViewChange,
    entry_at,
)
from paxiom.impl.names import MAX_LABELS, node_ids
from paxiom.impl.quorum import Threshold, byzantine
from paxiom.impl.requests import Client, Request
from paxiom.model_check.model.environment import (
    Bound,
    Delivery,
    Faults,
    Network,
    Requests,
    UnboundedRounds,
)
from paxiom.model_check.model.errors import require_counts
from paxiom.model_check.model.model import Model, after_gst
from paxiom.model_check.model.monitors import LogMonitor
from paxiom.model_check.model.ranges import Vary
from paxiom.model_check.protocols.parameters import (
    ByzantineFaults,
    ByzantineNodeCount,
    OneOrTwo,
    OneToThree,
)
from paxiom.model_check.protocols.pbft.refinement import PbftMapping
from paxiom.model_check.protocols.pbft.refinement import refinement as refinement_of
from paxiom.model_check.refinement.refinement import refined
from paxiom.spec.properties.pbft import PROPERTIES, some_result_is_accepted

OBSOLETE_FROM_PHASE = {  # once a slot reaches this phase, the message type is obsolete
    PrePrepare: Phase.ACCEPTED.value,
    Prepare: Phase.PREPARED.value,
    Commit: Phase.COMMITTED.value,
}


def is_stale(replica: Replica, message: Message) -> bool:
    """Return whether a message is stale: if the replica ignores it now, it always will."""
    match message:
        case Checkpoint():
            return message.slot <= replica.stable.slot
        case ViewChange() | NewView():
            return message.view < replica.view + replica.active
        case _:
            entry = entry_at(replica, message.slot)
            is_obsolete = (
                entry is not None and OBSOLETE_FROM_PHASE[type(message)] <= entry.phase.value
            )
            return message.view < replica.view or (message.view == replica.view and is_obsolete)


def uses_byzantine_node(model: Model) -> bool:
    """Whether the model names a Byzantine replica only if there may be one."""
    assert isinstance(model.protocol, Pbft)
    return model.faults.byzantine > 0 or model.protocol.byzantine_node is None


def pbft(
    *,
    protocol: type[Pbft] = Pbft,
    nodes: ByzantineNodeCount = 4,
    views: OneToThree = 2,
    slots: OneOrTwo = 1,
    requests: OneOrTwo = 2,
    quorum: int | None = None,
    interval: Annotated[int, Vary(100, 1, 2)] = 100,
    network: Network = Network(delivery=Delivery.DUPLICATING, keeps_ignored=True),
    faults: ByzantineFaults = Faults(byzantine=1),
    byzantine_node: Annotated[int | None, Vary(None, 1, 2, where=uses_byzantine_node)] = None,
    liveness: bool = False,
    refinement: bool = False,
) -> Model:
    """PBFT with view changes and checkpoints.

    Checks the safety of the replicated log with a Byzantine replica. Source: Castro and Liskov,
    Practical Byzantine Fault Tolerance, OSDI 1999.

    Args:
        protocol: The protocol class. Pass a subclass to check a variant or a mutant.
        nodes: Number of nodes.
        views: Maximum number of views.
        slots: Maximum number of log slots.
        requests: Number of clients. Each sends one request to all replicas.
        quorum: Size of a certificate (default: 2f+1 of 3f+1).
        interval: Number of slots between checkpoints.
        network: Delivery guarantees, message loss and capacity. A replica buffers no early message,
            so by default the network keeps it.
        faults: Maximum number of faults of each kind.
        byzantine_node: The only replica that may be Byzantine, numbered from 1 (default: any).
            A refinement check needs a fixed replica; it defaults to the primary of the last view,
            which can misreport every view.
        liveness: Also check that a client receives its result after GST. No replica is Byzantine
            then.
        refinement: Instead of the usual properties, check that the protocol refines its abstract
            spec. The spec is proved safe for any number of nodes.

    Returns:
        The model, to pass to :func:`paxiom.check`.

    Raises:
        ModelError: An argument is out of range.

    Example:
        >>> from paxiom import Faults, check
        >>> from paxiom.protocols import pbft
        >>> check(pbft(nodes=2, views=1, requests=1, faults=Faults())).verdict.name
        'HOLDS'
    """
    require_counts("pbft", 1, MAX_LABELS, nodes=nodes, requests=requests)
    require_counts("pbft", 1, nodes, quorum=quorum, byzantine_node=byzantine_node)
    require_counts("pbft", 1, views=views, slots=slots, interval=interval)
    names = node_ids(nodes)
    clients = tuple(Client(f"c{number}") for number in range(1, requests + 1))
    commands = tuple(Request(client, 1) for client in clients)
    quorum_pair = byzantine(names)
    if refinement and faults.byzantine:
        byzantine_node = byzantine_node or (views - 1) % nodes + 1
    faulty = names[byzantine_node - 1] if byzantine_node else None
    assumptions = (
        (f"only {faulty} may be Byzantine; --byzantine-node chooses another",) if faulty else ()
    )
    if liveness:
        faults, assumptions = replace(faults, byzantine=0), ("no replica is Byzantine",)
    instance = protocol(
        nodes=names,
        quorum=quorum_pair.first if quorum is None else Threshold(names, quorum),
        weak=quorum_pair.shared,
        initial_requests=frozenset(commands),
        interval=interval,
        views=views,
        slots=slots,
        byzantine_node=faulty,
    )

    expected_messages: list[type[Message]] = [PrePrepare, Prepare, Commit]
    expected_messages += [ViewChange, NewView] if views > 1 else []
    expected_messages += [Checkpoint] if slots >= interval else []

    def last_slot(replica: Replica) -> int:
        return max((entry.slot for entry in replica.log), default=0)

    model = Model(
        name="pbft",
        protocol=instance,
        properties=PROPERTIES,
        network=network,
        faults=faults,
        requests=Requests(nodes=names, commands=commands, per_node=slots),
        monitor=LogMonitor(initial_commands=commands),
        observe=lambda replica: replica.state,
        bounds=(
            Bound(f"views <= {views}", lambda replica: replica.view < views),
            Bound(f"slots <= {slots}", lambda replica: last_slot(replica) <= slots),
        ),
        symmetry=(clients,),
        assumptions=assumptions,
        expected_actions=tuple(f"receive {each.__name__}" for each in expected_messages),
    )
    if liveness:
        model = after_gst(
            model,
            some_result_is_accepted,
            election_timers=(Timer.SUSPECT,),
            heartbeats=(PrePrepare,),  # a retrying client reaches the primary before a timeout
            requests=Requests(nodes=names, commands=commands, per_node=None),
            rounds=UnboundedRounds(
                current=lambda replica: replica.view,
                max_gap=views + 1,
                period=nodes,
                is_stale=is_stale,
                backoff=True,
            ),
        )
    if not refinement:
        return model
    honest = frozenset(names) - {faulty}
    # Extend the bounds by one: a step that exceeds them is checked before it is pruned.
    spec_refinement = refinement_of(instance, honest, commands, views + 1, slots + 1)
    return refined(model, PbftMapping(honest), spec_refinement)
