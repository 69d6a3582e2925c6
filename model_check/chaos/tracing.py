"""Runs of a cluster as traces, which ``paxiom trace show`` and the page can show."""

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
from paxiom.model_check.model.model import FAULTS, Model, Monitor, MonitorEvent, Status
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
    kind_name,
)
from paxiom.model_check.semantics.global_state import GlobalState, Transition
from paxiom.model_check.semantics.trace import Trace
from paxiom.model_check.traces.format import TraceDocument
from paxiom.model_check.traces.recording import trace_document
from paxiom.spec.properties.histories import Recorded, check_linearizability
from paxiom.spec.property import Explanation, Subject, always

MAX_STEPS = 300  # steps in a trace
CRASH = next(fault for fault in FAULTS if fault.status is Status.DOWN and fault.keeps_disk)

Note = Callable[[driver.Event | None, Step[Any]], object]


@dataclass(frozen=True, slots=True)
class Moment:
    """A step of a node; ``events`` is the length of the clients' history at that time."""

    node: NodeId
    event: Event
    local: LocalState
    effects: tuple[Effect, ...] = ()
    events: int = 0


def watch(watched: driver.Driver[Any], note: Note) -> None:
    """Call ``note`` with each step of a node and the event before it; None is a restart."""
    handle, restart, take = watched.handle, watched.restart, watched.take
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
        take(step)
        note(event, step)

    vars(watched).update(handle=note_event, restart=note_restart, take=note_step)


def seen(node: NodeId, event: driver.Event | None) -> Event:
    """Convert a driver's event to the checker's."""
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
    """A monitor whose history, the clients' calls, is supplied from outside."""

    def initial(self) -> tuple[Recorded, ...]:
        """No calls."""
        return ()

    def watches(self, event: MonitorEvent) -> bool:
        """No event at a node changes the history."""
        return False

    def record(self, history: Hashable, event: MonitorEvent) -> Hashable:
        """Return the same history."""
        return history


# --- the trace ----------------------------------------------------------------------------------


def trace_of(cluster: Cluster, recorder: Recorder, moments: Sequence[Moment]) -> TraceDocument:
    """Return the last steps before the first response that is not linearizable."""
    found = recorder.check().violation
    assert found, "nothing has gone wrong"
    calls = [call for call in recorder.calls.values() if call.key == found.impossible.key]

    @always(
        Subject.HISTORY, explain=lambda _: Explanation(" ".join(recorder.explained(found).split()))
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

    def goes_wrong(end: int) -> bool:
        seen = (known(call, end) for call in calls if call.called < end)
        return check_linearizability(seen, recorder.service).violation is not None

    ends = sorted(int(call.returned) + 1 for call in calls if call.returned < inf)
    end = ends[bisect_left(ends, 1, key=goes_wrong)]
    trace = steps_until(end, moments, model.nodes, calls)
    return trace_document(model, Violation.of(linearizability, trace), shortest=False)


def steps_until(
    end: int, moments: Sequence[Moment], nodes: Sequence[NodeId], calls: Sequence[Recorded]
) -> Trace:
    """Return the relevant steps until there are ``end`` events in the history of the clients."""
    first = {moment.node: moment for moment in reversed(moments)}
    locals_ = {node: first[node].local for node in nodes}
    until = [each for each in moments if each.events < end and each is not first[each.node]]
    kept = relevant(until, locals_)[-MAX_STEPS:]
    for moment in until[: until.index(kept[0])]:
        locals_[moment.node] = moment.local
    expected = Counter(filter(None, map(arrives, kept)))
    flight = sent_before(kept)
    before = kept[0].events if len(kept) == MAX_STEPS else 0

    def world(events: int) -> GlobalState:
        history = tuple(known(call, events) for call in calls if call.called < events)
        in_flight = frozenset((+flight).items())
        return GlobalState(tuple(locals_.values()), in_flight, history, Budgets(frozenset()))

    initial, steps = world(before), []
    for moment in kept:
        if arrival := arrives(moment):
            flight[arrival] -= 1
            expected[arrival] -= 1
        for envelope in sent(moment):  # lost messages are omitted
            flight[envelope] += flight[envelope] < expected[envelope]
        locals_[moment.node] = moment.local
        outcome = Outcome(action(moment.event), moment.local, sent(moment), done=moment.effects)
        after = world(end if moment is kept[-1] else moment.events)
        steps.append(Transition(moment.node, moment.event, outcome, after))
    return Trace(initial, tuple(steps))


def sent_before(moments: Sequence[Moment]) -> Counter[Envelope]:
    """Return the messages that these steps receive but do not send."""
    missing, flight = Counter[Envelope](), Counter[Envelope]()
    for moment in moments:
        if arrival := arrives(moment):
            missing[arrival] += not flight[arrival]
            flight[arrival] -= flight[arrival] > 0
        flight.update(sent(moment))
    return missing


def relevant(moments: Sequence[Moment], start: Mapping[NodeId, LocalState]) -> list[Moment]:
    """Drop steps that change no state and cause no change elsewhere."""
    state = {node: local.state for node, local in start.items()}
    changes = []
    for moment in moments:
        changes.append(moment.local.state != state[moment.node])
        state[moment.node] = moment.local.state
    kept, needed = [], Counter[Envelope]()
    for moment, is_change in zip(reversed(moments), reversed(changes), strict=True):
        if is_change or any(envelope in needed for envelope in sent(moment)):
            kept.append(moment)
            needed -= Counter(sent(moment))
            needed.update(filter(None, [arrives(moment)]))
    return kept[::-1]


def arrives(moment: Moment) -> Envelope | None:
    """Return the message received in this step, if any."""
    return moment.event.envelope if isinstance(moment.event, Deliver) else None


def sent(moment: Moment) -> tuple[Envelope, ...]:
    """Return the messages sent in this step."""
    return tuple(
        Envelope(moment.node, effect.to, effect.message)
        for effect in moment.effects
        if isinstance(effect, Send)
    )


def known(call: Recorded, events: int) -> Recorded:
    """Return a call as it appears after the first ``events`` events."""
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
