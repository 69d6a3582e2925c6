"""Convert a trace to a :class:`~paxiom.model_check.traces.format.TraceDocument`.

A ``Trace`` holds the model's own Python objects. A document is plain JSON, which can be saved and
shown without the model, so whatever needs the model's code has to be computed here. Besides the
steps, a document records the observations that properties read, the properties that each step
violates or first satisfies, and the quorums and lines of each handler. For example, the last step
of ``paxiom check paxos --mutant IgnoresReportedVotes --nodes 2 --acceptors 1`` has these fields::

    "changes": [{"path": "decided", "before": null, "after": "b"}],
    "quorums": [{"field": "phase2", "members": ["n1"]}],
    "violates": ["agreement"],

evidence.py records what the violated property read, here the history with both decisions, and
flights.py the messages in flight. *Boots* are the outcomes of ``start``, one per node.

Start at :func:`_document` and :func:`record`. If a trace has GST, the violation is examined in the
model after GST, on the steps from GST onwards. ``offset`` is the number of steps before those.
"""

import copy
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, replace
from functools import cache, partial
from typing import Any, Literal

import msgspec
from msgspec import UNSET

from paxiom.impl.names import NodeId
from paxiom.impl.quorum import QuorumSystem
from paxiom.impl.roles import Roles
from paxiom.model_check.base.json_values import Change, Json, changes, sort_key, to_json
from paxiom.model_check.explore.diagnostics.confirmation import is_confirmed
from paxiom.model_check.explore.liveness.lasso import fairness_constraints
from paxiom.model_check.explore.reduction.unbounded_rounds import States
from paxiom.model_check.explore.rerun import is_within_bounds
from paxiom.model_check.explore.result import Violation
from paxiom.model_check.model.environment import Status
from paxiom.model_check.model.model import RAISED, Model
from paxiom.model_check.semantics.adapter import Adapter
from paxiom.model_check.semantics.declarations import Deliver, Fire, LocalState, Lose, Outcome
from paxiom.model_check.semantics.evaluation import (
    satisfied,
    shown,
    violated_after,
    violated_by_state,
)
from paxiom.model_check.semantics.execution import recorded_effects
from paxiom.model_check.semantics.global_state import boots_of
from paxiom.model_check.semantics.partial_synchrony import is_election_timeout
from paxiom.model_check.semantics.purity.calls import UserCodeError, polled
from paxiom.model_check.semantics.queries import is_adapted
from paxiom.model_check.semantics.rounds import rounds_in, with_rounds
from paxiom.model_check.semantics.states import Flight, GlobalState, Transition
from paxiom.model_check.semantics.timing import released_messages
from paxiom.model_check.semantics.trace import Trace, gst_suffix, same_step
from paxiom.model_check.semantics.values import cached_by_identity
from paxiom.model_check.traces.evidence import evidence_of, violated_property
from paxiom.model_check.traces.flights import (
    flight_records,
    initial_flight,
    last_flight,
    routes,
    with_senders,
    without_undelivered,
)
from paxiom.model_check.traces.format import (
    VERSION,
    CycleRecord,
    FairnessRecord,
    FoundQuorumRecord,
    InitialRecord,
    LinesRecord,
    LocalRecord,
    NodeRecord,
    Origin,
    PropertySummary,
    StepRecord,
    TraceDocument,
    paxiom_version,
)
from paxiom.model_check.traces.loaded import keep_sources
from paxiom.model_check.traces.processes import Processes
from paxiom.model_check.traces.source_lines import Sources, handler_of, record_lines
from paxiom.model_check.traces.summary import summary_of
from paxiom.model_check.traces.unions import unions_of
from paxiom.spec.property import Kind, Property

MAX_TRACED = 500  # only so many of the last steps get their source lines, which take long to find
ToJson = Callable[[Any], Json]


def trace_document(model: Model, violation: Violation, *, shortest: bool = True) -> TraceDocument:
    """Return a counterexample as a trace document."""
    document = _document(model, violation.trace, "VIOLATED", violation, shortest=shortest)
    # A replay or a Run may lift the bounds. Say whether the trace needs that.
    if model.lifting.bounded and not is_within_bounds(model.lifting.bounded, violation.trace):
        return msgspec.structs.replace(document, within_bounds=False)
    return document


def pending_document(model: Model, pending: Violation) -> TraceDocument:
    """Return the document of a trace that exceeds a bound while a temporal property is pending."""
    return _document(model, pending.trace, "INCOMPLETE", pending, shortest=False)


def behaviour_document(model: Model, trace: Trace) -> TraceDocument:
    """Return the document of a trace that violates nothing."""
    return _document(model, trace, "EXAMPLE", None, shortest=True)


def _bound_left(model: Model, trace: Trace) -> str | None:
    """Name the bound that a trace leaves at its end.

    The last step is taken again to find that bound. Steps after GST have been replayed without the
    bounds, so their own ``pruned_by`` does not name it.
    """
    if not trace.steps:
        return None
    before = Trace(trace.initial, trace.steps[:-1]).end
    last = same_step(model, before, trace.steps[-1])
    if last and last.pruned_by:
        return last.pruned_by
    return model.rounds.bound if model.rounds and States(model).is_beyond(trace.end) else None


def _document(
    model: Model,
    trace: Trace,
    verdict: Literal["VIOLATED", "INCOMPLETE", "EXAMPLE"],
    violation: Violation | None,
    *,
    shortest: bool,
) -> TraceDocument:
    keep_sources()
    sources = Sources()
    initial, steps = record(model, trace, sources)
    processes = Processes(model, trace.initial) if model.has_shared_variables else None
    if processes:
        steps = list(_with_processes(processes, trace, steps))
    end_model, end = gst_suffix(model, trace)
    offset = len(trace) - len(end)
    flight_at_gst = None
    if trace.gst is not None:
        # The trace's own states keep the messages that the network drops at GST and after it. So
        # the messages in flight are taken from ``end``, which was replayed in the model after GST.
        known = last_flight(model, Trace(trace.initial, trace.steps[: trace.gst]))
        flight = with_senders(end_model, end.initial, known)
        flight_at_gst = flight_records(end_model, flight)
        for index, (source, remaining) in enumerate(routes(end_model, end, flight), trace.gst):
            steps[index] = msgspec.structs.replace(
                steps[index], source=to_json(source), flight=flight_records(end_model, remaining)
            )
    name = violation.property_name if violation else None
    prop = next((prop for prop in model.all_properties if prop.name == name), None)
    return TraceDocument(
        version=VERSION,
        paxiom=paxiom_version(),
        model=summary_of(model),
        origin=msgspec.convert(model.provenance.origin, Origin)
        if model.provenance.origin
        else None,
        verdict=verdict,
        # The search after GST counts its steps from GST, however late that was.
        shortest=shortest and trace.cycle_start is None and trace.gst is None,
        property=violated_property(end_model, end, violation, prop, offset) if violation else None,
        properties=msgspec.convert(
            model.all_properties, list[PropertySummary], from_attributes=True
        ),
        initial=initial,
        steps=steps,
        evidence=evidence_of(end_model, end, prop) if violation else [],
        lanes=processes.lanes if processes else UNSET,
        cycle=None if end.cycle_start is None else _cycle(end_model, end, offset),
        bound=_bound_left(end_model, end) if verdict == "INCOMPLETE" else None,
        gst=trace.gst,
        flight_at_gst=flight_at_gst,
        confirmed=True if violation and is_confirmed(model, violation) else UNSET,
        sources=list(sources.values()),
        unions=unions_of(trace),
    )


def _with_processes(
    processes: Processes, trace: Trace, steps: list[StepRecord]
) -> Iterator[StepRecord]:
    for step, recorded in zip(trace.steps, steps, strict=True):
        assert isinstance(step.event, Fire)
        process = processes.of(step.event.timer, recorded.changes)
        yield msgspec.structs.replace(recorded, process=process or UNSET)


# --- states and steps --------------------------------------------------------------------------


def record(
    model: Model, trace: Trace, sources: Sources | None = None
) -> tuple[InitialRecord, list[StepRecord]]:
    """Return the initial state and the steps as records; with ``sources``, also their lines."""
    unreached = _goals(model)
    trace = trace if model.message_properties else without_undelivered(model, trace)
    boots = boots_of(model, trace.initial)
    flight = initial_flight(model, trace, boots)
    initial = _record_initial(model, trace.initial, boots, flight, unreached)
    return initial, list(_record_steps(model, trace, flight, unreached, sources))


def _record_initial(
    model: Model,
    state: GlobalState,
    boots: tuple[Outcome, ...] | None,
    flight: Flight,
    unreached: list[Property],
) -> InitialRecord:
    """Record the initial state, and remove the goals that it satisfies from ``unreached``."""
    return InitialRecord(
        nodes=[
            NodeRecord(
                node=str(node),
                status=local.status,
                state=to_json(local.state),
                disk=to_json(local.disk),
                shows=to_json(shown(model, local)),
                alternative=boots[index].alternative if boots else None,
            )
            for index, (node, local) in enumerate(zip(model.nodes, state.locals, strict=True))
        ],
        flight=flight_records(model, flight),
        history=to_json(state.history),
        violates=[prop.name for prop in violated_by_state(model, state)],
        examples=_remove_satisfied(model, state, unreached),
    )


def _record_steps(
    model: Model, trace: Trace, first_flight: Flight, goals: list[Property], sources: Sources | None
) -> Iterator[StepRecord]:
    """Record each step; ``goals`` are the reachability properties that are not yet satisfied."""
    before = trace.initial
    unreached = list(goals)
    phase = model
    # A state is recorded up to four times, and shares most of its parts with the one before.
    json_of: ToJson = cached_by_identity(lambda value: to_json(value, json_of))
    quorums_of = cache(partial(_recording_quorums, model))
    known: dict[Hashable, StepRecord] = {}  # a long run may repeat the same steps very often
    routed_steps = zip(trace.steps, routes(model, trace, first_flight), strict=True)
    for taken, (step, (source, flight)) in enumerate(polled(routed_steps)):
        if taken == trace.gst and model.after_gst:
            unreached = _still_checked([*unreached, *_goals(model.after_gst)])
            phase = model.after_gst
        outcome = step.outcome
        after = step.target or before
        is_traced = len(trace) - taken <= MAX_TRACED
        key = id(step), id(phase), before, flight
        if key in known and not is_traced:
            yield msgspec.structs.replace(known[key], number=taken + 1, examples=[])
            before = after
            continue
        local = before.locals[model.nodes.index(step.node)]
        both_up = local.state is not None and outcome.local.state is not None
        traced = sources if is_traced else None
        quorums, lines = _call_again(model, quorums_of(local.role), local, step, traced)
        known[key] = StepRecord(
            **{**_event(step), "source": to_json(source)},
            number=taken + 1,
            effects=to_json(recorded_effects(model, step.node, outcome.executed_effects)),
            fault=outcome.fault.phrase if outcome.fault else None,
            error=outcome.error,
            raised_at=outcome.raised_at,
            alternative=outcome.alternative,
            changes=_changes(model, local, outcome.local, json_of) if both_up else [],
            after=_local(outcome.local, json_of) if step.target else None,
            flight=flight_records(model, flight),
            history=json_of(after.history),
            shows=json_of(_shown_after(model, step)),
            quorums=quorums,
            lines=lines,
            violates=_violated(phase, before, step),
            examples=[] if step.violates_beyond else _remove_satisfied(model, after, unreached),
            untrusted=source in model.nodes
            and before.locals[model.nodes.index(source)].status is Status.BYZANTINE,
        )
        yield known[key]
        before = after


def _shown_after(model: Model, step: Transition) -> Hashable:
    """Return the observation after a step, or the node's state if it has none beyond a bound."""
    try:
        return shown(model, step.outcome.local)
    except UserCodeError:
        if not step.violates_beyond:
            raise
        state: Hashable = step.outcome.local.state
        return state


def _goals(model: Model) -> list[Property]:
    return [prop for prop in model.properties if prop.kind is Kind.REACHABLE]


def _still_checked(properties: Iterable[Property]) -> list[Property]:
    """After GST the network drops messages, so the properties that read them do not apply."""
    return [prop for prop in properties if not prop.subject.reads_messages]


def _remove_satisfied(model: Model, state: GlobalState, unreached: list[Property]) -> list[str]:
    """Remove from ``unreached`` the properties that ``state`` satisfies; return their names."""
    reached = [prop for prop in unreached if satisfied(model, state, prop)]
    for prop in reached:
        unreached.remove(prop)
    return [prop.name for prop in reached]


def _violated(phase: Model, before: GlobalState, step: Transition) -> list[str]:
    """Return the properties that a step violates, of those that are checked in its phase."""
    if step.target is None:
        return [RAISED]
    return [prop.name for prop in violated_after(phase, before, step)]


def _changes(model: Model, before: LocalState, after: LocalState, json_of: ToJson) -> list[Change]:
    """Compare two states of a node.

    If an adapter has immutable views, as ``Processes`` does, the views are compared instead. A view
    is what properties see of a node, and the rest of such a state is opaque.
    """
    protocol = model.protocols[before.role]
    states = [before.state, after.state]
    if isinstance(protocol, Adapter) and protocol.has_immutable_views:
        states = list(map(protocol.view, states))
    return changes(*map(json_of, states))


def _local(local: LocalState, json_of: ToJson) -> LocalRecord:
    return LocalRecord(status=local.status, state=json_of(local.state), disk=json_of(local.disk))


# --- lassos ------------------------------------------------------------------------------------


def _cycle(model: Model, trace: Trace, offset: int) -> CycleRecord:
    """Record the cycle of a lasso; ``trace`` is the suffix after its first ``offset`` steps."""
    assert trace.cycle_start is not None
    before = trace.steps[trace.cycle_start - 1].target if trace.cycle_start else trace.initial
    assert before is not None
    cycle = trace.steps[trace.cycle_start :]
    return CycleRecord(
        first=offset + trace.cycle_start + 1,
        raises=before != trace.end,
        constraints=[
            FairnessRecord(
                **_event(constraint.step),
                fairness=constraint.fairness,
                taken=_shifted(constraint.taken, offset),
                disabled=_shifted(constraint.disabled, offset),
                reset=_shifted(constraint.reset, offset),
            )
            for constraint in fairness_constraints(model, trace)
        ],
        renumbered=_renumbered(model, before, trace.end) if model.rounds else [],
        timed_out=_interfering_timeouts(model, before, cycle),
    )


def _interfering_timeouts(
    model: Model, start: GlobalState, cycle: Sequence[Transition]
) -> list[str]:
    """Name the nodes that time out in a cycle, unless the order of those timeouts cannot matter.

    That is so if each leaves all nodes as it has found them, once its messages have arrived.
    """
    sources = [start, *(step.target for step in cycle if step.target)]
    timeouts = [
        (str(step.node), source.locals)
        for step, source in zip(cycle, sources, strict=False)
        if is_election_timeout(model, step.event)
    ]
    is_futile = start.locals == sources[-1].locals and len({nodes for _, nodes in timeouts}) == 1
    return [] if is_futile else sorted({node for node, _ in timeouts})


def _shifted(number: int | None, offset: int) -> int | None:
    return None if number is None else offset + number


def _renumbered(model: Model, start: GlobalState, end: GlobalState) -> list[tuple[Json, Json]]:
    """Pair the messages at the end of a cycle with those at its start.

    With unbounded rounds, a cycle may end in higher rounds than it began. So each round is replaced
    by its rank among the rounds in flight: rounds 3 and 4 at the end match 1 and 2 at the start.
    """

    def by_ranks(state: GlobalState) -> dict[Hashable, Json]:
        messages = [envelope.message for envelope in released_messages(model, state)]
        rounds = sorted({0}.union(*map(rounds_in, messages)))
        return {with_rounds(message, rounds.index): to_json(message) for message in messages}

    earlier = by_ranks(start)
    later = by_ranks(end)
    pairs = ((later[ranks], earlier[ranks]) for ranks in later.keys() & earlier.keys())
    return sorted(pairs, key=lambda pair: sort_key(list(pair)))


def _event(step: Transition) -> dict[str, Any]:
    """Return the fields of the EventRecord for ``step``."""
    event = step.event
    envelope = event.envelope if isinstance(event, Deliver | Lose) else None
    return {
        "node": str(step.node),
        "action": step.outcome.action,
        "event": to_json(event),
        "source": to_json(envelope.source) if envelope else None,
        "message": to_json(envelope.message) if envelope else None,
        "discards": step.outcome.is_discard,
    }


# --- quorums -----------------------------------------------------------------------------------


_Found = dict[tuple[str, frozenset[NodeId]], None]  # in order, each with the name of its system
_Quorums = tuple[Model, _Found]


@dataclass(frozen=True, eq=False)
class _RecordingQuorums:
    """Wraps a quorum system to record every set that it accepts as a quorum."""

    name: str
    system: QuorumSystem
    found: _Found

    def is_quorum(self, nodes: AbstractSet[NodeId]) -> bool:
        """Delegate to the wrapped system."""
        if self.system.is_quorum(nodes):
            self.found[self.name, frozenset(nodes)] = None
            return True
        return False

    def __getattr__(self, name: str) -> object:
        return getattr(self.system, name)


def _call_again(
    model: Model, quorums: _Quorums, local: LocalState, step: Transition, sources: Sources | None
) -> tuple[list[FoundQuorumRecord], LinesRecord | None]:
    """Call the handler once more; return the quorums that it finds, and the lines it executes."""
    if is_adapted(model, local):
        handler = None if sources is None else handler_of(model, local, step)
        return [], record_lines(model, step, handler, sources) if handler else None
    recording, found = quorums
    found.clear()
    is_needed = sources is not None or recording is not model
    handler = handler_of(recording, local, step) if is_needed else None
    lines = record_lines(model, step, handler, sources) if handler else None
    records = [
        FoundQuorumRecord(
            field=name, members=[str(node) for node in model.nodes if node in members]
        )
        for name, members in found
    ]
    return records, lines


def _recording_quorums(model: Model, role: int) -> _Quorums:
    """Return a model in which the quorum systems of a role note what they find, and those notes."""
    found: _Found = {}
    protocol = copy.copy(model.protocols[role])
    if not (systems := list(_quorum_systems(protocol))):
        return model, found
    for name, system in systems:
        # Avoid dataclasses.replace, which would run __post_init__ and its validation again.
        object.__setattr__(protocol, name, _RecordingQuorums(name, system, found))
    if model.roles:
        protocol = Roles(**{**model.roles, list(model.roles)[role]: protocol})
    return replace(model.unrefined(), protocol=protocol, after_gst=None), found


def _quorum_systems(protocol: object) -> Iterator[tuple[str, QuorumSystem]]:
    for name in getattr(protocol, "__dataclass_fields__", ()):
        system = getattr(protocol, name)
        if callable(getattr(system, "is_quorum", None)):
            yield name, system
