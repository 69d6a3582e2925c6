"""Convert runs of a cluster to traces, for ``paxiom trace show`` and the trace viewer."""

from bisect import bisect_left
from collections import Counter
from collections.abc import Callable, Hashable, Mapping, Sequence
from dataclasses import dataclass, replace
from math import inf
from typing import Any, assert_never

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Effect, Send, Step
from paxiom.impl.runtime import driver
from paxiom.impl.runtime.cluster import Cluster
from paxiom.model_check.chaos.histories.recorder import Recorder
from paxiom.model_check.explore.result import Violation
from paxiom.model_check.model.model import FAULTS, Model, Monitor, MonitorEvent, Status, kind_name
from paxiom.model_check.semantics.budgets import Budgets
from paxiom.model_check.semantics.environment import (
    ClientRequest,
    ClockTimer,
    Deliver,
    Envelope,
    Event,
    Fail,
    Fire,
    LocalState,
    Outcome,
    Recover,
)
from paxiom.model_check.semantics.global_state import GlobalState, Transition
from paxiom.model_check.semantics.trace import Trace
from paxiom.model_check.traces.format import TraceDocument
from paxiom.model_check.traces.recording import trace_document
from paxiom.spec.properties.histories import Recorded, check_linearizability
from paxiom.spec.property import Explanation, Subject, always

MAX_STEPS = 300  # the maximum length of a trace
CRASH = next(fault for fault in FAULTS if fault.status is Status.DOWN and fault.keeps_disk)

Note = Callable[[driver.Event | None, Step[Any]], object]


@dataclass(frozen=True, slots=True)
class NodeStep:
    """A step of a node; ``events`` is the length of the clients' history at that time."""

    node: NodeId
    event: Event
    local: LocalState
    effects: tuple[Effect, ...] = ()
    events: int = 0


def watch(node_driver: driver.Driver[Any], note: Note) -> None:
    """Call ``note`` with the triggering event (None for a restart) and the result of each step."""
    handle, restart, apply_step = node_driver.handle, node_driver.restart, node_driver.apply_step
    event: driver.Event | None = None

    def note_event(handled: driver.Event) -> Step[Any] | None:
        nonlocal event
        event = handled
        return handle(handled)

    def note_restart() -> None:
        nonlocal event
        event = None
        restart()

    def note_step(step: Step[Any]) -> None:
        apply_step(step)
        note(event, step)

    vars(node_driver).update(handle=note_event, restart=note_restart, apply_step=note_step)


def checker_event(node: NodeId, event: driver.Event | None) -> Event:
    """Convert a runtime event to the corresponding event of the model checker."""
    match event:
        case driver.Receive(source, message):
            return Deliver(Envelope(source, node, message))
        case driver.ClientCommand(command):
            return ClientRequest(command)
        case driver.TimerFired(timer):
            return Fire(timer)
        case driver.Tick():
            return Fire(ClockTimer.TICK)
        case None:
            return Recover()
    assert_never(event)


class Clients(Monitor):
    """A monitor that records nothing itself: :func:`steps_until` supplies the clients' history."""

    def initial(self) -> tuple[Recorded, ...]:
        """Return the empty history."""
        return ()

    def watches(self, event: MonitorEvent) -> bool:
        """Return False, because no event at a node changes the history."""
        return False

    def record(self, history: Hashable, event: MonitorEvent) -> Hashable:
        """Return the same history."""
        return history


# --- the trace ----------------------------------------------------------------------------------


def trace_of(cluster: Cluster, recorder: Recorder, node_steps: Sequence[NodeStep]) -> TraceDocument:
    """Return a trace that ends at the first response that makes the history non-linearizable."""
    violation = recorder.check().violation
    assert violation, "the history is linearizable"
    calls = [call for call in recorder.calls.values() if call.key == violation.impossible.key]

    @always(
        Subject.HISTORY,
        explain=lambda _: Explanation(" ".join(recorder.explain(violation).split())),
    )
    def linearizability(history: tuple[Recorded, ...]) -> bool:
        """Every call takes effect atomically between its invocation and its response."""
        return check_linearizability(history, recorder.service).violation is None

    model = Model(
        name=cluster.name,
        protocol=cluster.replicated,
        properties=(linearizability,),
        monitor=Clients(),
    )

    def is_violated(end: int) -> bool:
        prefix = (call_as_of(call, end) for call in calls if call.called < end)
        return check_linearizability(prefix, recorder.service).violation is not None

    prefix_lengths = sorted(int(call.returned) + 1 for call in calls if call.returned < inf)
    end = prefix_lengths[bisect_left(prefix_lengths, 1, key=is_violated)]
    trace = steps_until(end, node_steps, model.nodes, calls)
    return trace_document(model, Violation.of(linearizability, trace), shortest=False)


def steps_until(
    end: int, node_steps: Sequence[NodeStep], nodes: Sequence[NodeId], calls: Sequence[Recorded]
) -> Trace:
    """Return the relevant steps that precede event number ``end`` of the clients' history."""
    first_steps = {node_step.node: node_step for node_step in reversed(node_steps)}
    locals_ = {node: first_steps[node].local for node in nodes}
    prefix = [
        each for each in node_steps if each.events < end and each is not first_steps[each.node]
    ]
    kept = relevant(prefix, locals_)[-MAX_STEPS:]
    for node_step in prefix[: prefix.index(kept[0])]:
        locals_[node_step.node] = node_step.local
    expected = Counter(filter(None, map(received_message, kept)))
    network = sent_before(kept)
    initial_events = kept[0].events if len(kept) == MAX_STEPS else 0

    def state_at(events: int) -> GlobalState:
        history = tuple(call_as_of(call, events) for call in calls if call.called < events)
        in_flight = frozenset((+network).items())
        return GlobalState(tuple(locals_.values()), in_flight, history, Budgets(frozenset()))

    initial, steps = state_at(initial_events), []
    for node_step in kept:
        if arrival := received_message(node_step):
            network[arrival] -= 1
            expected[arrival] -= 1
        for envelope in sent_messages(node_step):  # lost messages are omitted
            network[envelope] += network[envelope] < expected[envelope]
        locals_[node_step.node] = node_step.local
        outcome = Outcome(
            action(node_step.event),
            node_step.local,
            sent_messages(node_step),
            executed_effects=node_step.effects,
        )
        after = state_at(end if node_step is kept[-1] else node_step.events)
        steps.append(Transition(node_step.node, node_step.event, outcome, after))
    return Trace(initial, tuple(steps))


def sent_before(node_steps: Sequence[NodeStep]) -> Counter[Envelope]:
    """Return the messages that these steps receive but do not send."""
    missing, in_flight = Counter[Envelope](), Counter[Envelope]()
    for node_step in node_steps:
        if arrival := received_message(node_step):
            missing[arrival] += not in_flight[arrival]
            in_flight[arrival] -= in_flight[arrival] > 0
        in_flight.update(sent_messages(node_step))
    return missing


def relevant(node_steps: Sequence[NodeStep], start: Mapping[NodeId, LocalState]) -> list[NodeStep]:
    """Return the steps that change their node's state or send a message that leads to a change."""
    state = {node: local.state for node, local in start.items()}
    changes = []
    for node_step in node_steps:
        changes.append(node_step.local.state != state[node_step.node])
        state[node_step.node] = node_step.local.state
    kept, needed = [], Counter[Envelope]()
    for node_step, is_change in zip(reversed(node_steps), reversed(changes), strict=True):
        if is_change or any(envelope in needed for envelope in sent_messages(node_step)):
            kept.append(node_step)
            needed -= Counter(sent_messages(node_step))
            needed.update(filter(None, [received_message(node_step)]))
    return kept[::-1]


def received_message(node_step: NodeStep) -> Envelope | None:
    """Return the message received in this step, if any."""
    return node_step.event.envelope if isinstance(node_step.event, Deliver) else None


def sent_messages(node_step: NodeStep) -> tuple[Envelope, ...]:
    """Return the messages sent in this step."""
    return tuple(
        Envelope(node_step.node, effect.to, effect.message)
        for effect in node_step.effects
        if isinstance(effect, Send)
    )


def call_as_of(call: Recorded, events: int) -> Recorded:
    """Return ``call`` as it appears in the prefix of the history whose length is ``events``."""
    return call if call.returned < events else replace(call, returned=inf, result=None)


def action(event: Event) -> str:
    """Return the action name of an event."""
    match event:
        case Deliver(Envelope(message=message)):
            return f"receive {kind_name(message)}"
        case Fire(timer):
            return f"fire {kind_name(timer)}"
        case Fail(label):
            return label
        case ClientRequest():
            return "request"
        case _:
            return "recover"
