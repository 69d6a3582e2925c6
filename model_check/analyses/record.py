"""The result of a search as a record: the JSON of ``paxiom check``, and the source of reports."""

from msgspec import Struct, convert, field, structs

from paxiom.model_check.explore.gaps import gaps_in
from paxiom.model_check.explore.result import RAISED, Result, Verdict, Violation
from paxiom.model_check.explore.simulation import RandomWalkResult
from paxiom.model_check.explore.sweep.result import SweepResult, SweepSummary
from paxiom.model_check.model.model import Model
from paxiom.model_check.report.trace.files import RESULT_FORMAT
from paxiom.model_check.report.trace.format import (
    VERSION,
    ModelSummary,
    TraceDocument,
    paxiom_version,
)
from paxiom.model_check.report.trace.recording import (
    behaviour_document,
    inconclusive_document,
    summary_of,
    trace_document,
)
from paxiom.spec.property import Kind


class PropertyRecord(Struct, frozen=True):
    """A property and this search's verdict on it."""

    name: str
    description: str
    kind: str
    verdict: str
    pending: int | None = None  # the number of states in which a temporal property is pending


class Walks(Struct, frozen=True, kw_only=True):
    """The statistics that are specific to a simulation; see :class:`RandomWalkResult`."""

    walks: int
    limit: int
    terminal_walks: int
    seed: int
    fault_one_in: int
    exact: bool


class SearchCounts(Struct, frozen=True, kw_only=True):
    """The statistics of a search; see :class:`Result`."""

    actions: dict[str, int]
    pruned: dict[str, int]
    states: int
    states_after_gst: int
    transitions: int
    depth: int
    reduced: bool
    covering: bool = False
    unreduced_reason: str
    symmetry: int
    explorer: str
    machines: int
    workers: int
    seconds: float
    compile_seconds: float
    memory: int
    disk: int
    tables: int
    handler_calls: int
    evaluations: int
    local_states: int
    components: int
    deadlocks: int
    audit_checks: int | None = None
    inexact: str = ""


class ResultRecord(SearchCounts, frozen=True, kw_only=True):
    """The result of a search."""

    format: str = RESULT_FORMAT
    version: int = VERSION
    paxiom: str = field(default_factory=paxiom_version)
    model: ModelSummary
    verdict: Verdict
    stopped: str | None
    warnings: list[str]
    properties: list[PropertyRecord]
    trace: TraceDocument | None  # the counterexample, or a trace to a deadlock
    simulation: Walks | None = None
    sweep: SweepSummary | None = None


def record_of(model: Model, result: Result) -> ResultRecord:
    """Return the record of a search's result."""
    counts = {name: getattr(result, name) for name in SearchCounts.__struct_fields__}
    walks = (
        convert(result, Walks, from_attributes=True)
        if isinstance(result, RandomWalkResult)
        else None
    )
    summary = summary_of(model, result.liveness.timers if result.liveness else None)
    if (checks := result.audit_checks) is not None:
        audit = f"no hidden state found in {checks:,} check{'s' * (checks != 1)}"
        summary = structs.replace(summary, assumptions=summary.assumptions | {"audit": audit})
    trace = _trace(model, result)
    return ResultRecord(
        **counts,
        model=summary,
        verdict=result.verdict,
        stopped=result.stopped,
        warnings=warnings(model, result),
        properties=_properties(model, result),
        trace=trace and structs.replace(trace, model=summary),
        simulation=walks,
        sweep=result.sweep if isinstance(result, SweepResult) else None,
    )


def _trace(model: Model, result: Result) -> TraceDocument | None:
    if result.violation:
        is_shortest = not isinstance(result, RandomWalkResult)
        if isinstance(result, SweepResult):
            is_shortest = result.sweep.is_reproduced
        return trace_document(model, result.violation, shortest=is_shortest and not result.covering)
    if result.deadlock:
        return behaviour_document(model, result.deadlock)
    if result.liveness and result.liveness.exit:
        pending = next(
            prop
            for prop in model.all_properties
            if (checked := result.liveness.properties.get(prop.name))
            and checked.verdict is Verdict.INCONCLUSIVE
        )
        return inconclusive_document(model, Violation.of(pending, result.liveness.exit))
    return None


def _properties(model: Model, result: Result) -> list[PropertyRecord]:
    """Return the strongest verdict on each property that this search justifies."""
    violated = result.violation.name if result.violation else None
    complete = result.verdict in (Verdict.HOLDS, Verdict.UNREACHED, Verdict.INCONCLUSIVE)
    complete |= bool(result) and not isinstance(result, SweepResult)  # PASSED in place of HOLDS
    # Temporal properties are checked only after every state is visited, so a result for one of them
    # shows that the search completed. A model with GST is searched twice, and only the second
    # search (after GST) counts.
    final_model = model.after_gst or model
    complete |= any(
        result.liveness and each.name in result.liveness.properties
        for each in final_model.temporal_properties
    )
    temporal = result.liveness.properties if result.liveness else {}
    checked = result.checked if isinstance(result, SweepResult) else model.all_properties
    properties = [(each.name, each.description, each.kind) for each in checked]
    properties.append((RAISED, "No handler raises an exception.", Kind.STEP))
    is_passed = result.verdict in (Verdict.PASSED, Verdict.UNREACHED)
    records = []
    for name, description, kind in properties:
        verdict = "holds" if complete else "holds so far"
        if isinstance(result, RandomWalkResult | SweepResult):
            verdict = "passed" if is_passed else "passed so far"
        if kind is Kind.REACHABLE:
            verdict = "never reached" if complete else "not reached yet"
            verdict = "reached" if result.examples.get(name) else verdict
        pending = None
        if kind.is_temporal and verdict != "passed":
            verdict = "not checked yet"
            if outcome := temporal.get(name):
                verdict = outcome.verdict.value.lower()
                pending = None if outcome.verdict is Verdict.INCOMPLETE else outcome.pending
        verdict = verdict.replace("holds", "passed") if result.inexact else verdict
        verdict = "violated" if name == violated else verdict
        records.append(PropertyRecord(name, description, kind.value, verdict, pending))
    return records


class ModelCheckWarning(UserWarning):
    """A model or a test passes, but the result is weaker than it appears."""


def warnings(model: Model, result: Result) -> list[str]:
    """List the reasons that a result is weaker than it appears, with remedies."""
    if result.verdict is Verdict.VIOLATED:
        return []
    if result.verdict is Verdict.INCOMPLETE:
        return list(result.warnings)
    messages = [] if __debug__ else ["Python skips the model's assertions: run it without -O"]
    if not isinstance(result, SweepResult):  # a sweep has combined the gaps of its trials
        messages += [gap.text for gap in gaps_in(model, result) if gap.is_open]
    messages += result.warnings
    if not (result.transitions or result.actions or messages):
        reason = f": all were pruned ({', '.join(result.pruned)})" if result.pruned else ""
        messages.append(f"no step was ever taken, so only the initial state was checked{reason}")
    return messages
