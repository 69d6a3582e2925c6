"""Checks logs against a model, and reports on that: see :func:`paxiom.replay`."""

import json
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from contextlib import ExitStack
from dataclasses import replace
from functools import partial
from pathlib import Path

from msgspec import structs

from paxiom.model_check.base.errors import UserError
from paxiom.model_check.base.json_values import Json
from paxiom.model_check.base.layout import abridged, count
from paxiom.model_check.checking import with_omission
from paxiom.model_check.explore.limits import OutOfStates, Overdue, Reason, infrequent_gc
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.progress import Progress
from paxiom.model_check.explore.result import Verdict, Violation, gravest
from paxiom.model_check.explore.watch import Watch, unwatched
from paxiom.model_check.logs.entries import keys_of, matches
from paxiom.model_check.logs.faults import faults_excluded, faults_used
from paxiom.model_check.logs.reading import FILE, Line, read_log, require_one_log_each
from paxiom.model_check.logs.search import Arrival, LogSearch
from paxiom.model_check.logs.steps import Graph, Logged, Vertex, graph_of
from paxiom.model_check.model.caveats import Caveat, Finding
from paxiom.model_check.model.derivation import with_discards
from paxiom.model_check.model.environment import UNLIMITED
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.selection import Selection
from paxiom.model_check.model.unbounded import LONG, unbounded
from paxiom.model_check.report.report import Report, Row, incomplete
from paxiom.model_check.run import confirmed_report
from paxiom.model_check.semantics.evaluation import violated_by_state, violated_by_step
from paxiom.model_check.semantics.meaningful import require_meaningful
from paxiom.model_check.semantics.purity.calls import CallLog, Sample, polled, with_log
from paxiom.model_check.semantics.purity.hidden_state import requiring_purity
from paxiom.model_check.semantics.trace import Trace
from paxiom.model_check.traces.format import TraceDocument
from paxiom.model_check.traces.recording import behaviour_document
from paxiom.spec.property import Property

EXPLAINED = "the model explains the log"  # the name of a part of the report
# By default, the search gives up after this many states in vain, and this many for each line.
MAX_STATES = 200_000
STATES_PER_LINE = 200
MAX_ENTRIES = 8  # that a report lists
MAX_TEXT = 300  # characters of a line that a report quotes
INDISTINCT = Finding(
    "indistinct lines",
    "the function gives the same entry for every line",
    ": give the keys that tell the events apart",
)


def check_logs(
    whole: Model,
    paths: Sequence[Path],
    logged: Logged,
    without: Sequence[str],
    options: Options,
    *,
    silent_faults: bool,
) -> Report:
    """Search for a run that explains the logs, and check the safety properties on it."""
    require_one_log_each(paths)
    options = options.started()
    watch = Watch(options, lambda: Progress("reading"))
    with watch.guarding():
        logs = list(map(read_log, paths))
        return _check(whole, paths, logs, logged, without, options, silent_faults=silent_faults)
    assert watch.stopped
    return incomplete(whole.name, watch.stopped)


def _check(
    whole: Model,
    paths: Sequence[Path],
    logs: list[list[Line]],
    logged: Logged,
    without: Sequence[str],
    options: Options,
    *,
    silent_faults: bool,
) -> Report:
    lines = sum(map(len, logs))
    if not lines:
        raise UserError(f"there is no line to check in {', '.join(map(str, paths)) or 'no log'}")
    own = whole.unrefined()  # the instance of a spec covers only the bounds
    unchecked = (prop.name for prop in own.all_properties if not prop.kind.is_safety)
    selection = Selection.of([own], without=without).excluding(unchecked)
    model = _lifted(selection.applied_to(own), lines)
    require_meaningful(model)
    max_states = options.max_states or MAX_STATES + STATES_PER_LINE * lines
    model = with_log(model, CallLog(sample=Sample()))
    with infrequent_gc(), ExitStack() as purity:
        log = purity.enter_context(requiring_purity(model))
        graph = graph_of(model, logged, silent_faults=silent_faults)
        search = LogSearch(graph, logs)
        watch = Watch(options, lambda: Progress("exploring", search.points))
        with watch.guarding():
            search.run(partial(_require_limits, search, watch, max_states))
        report = _report_in_time(graph, search, watch, paths)
        if report.stopped:  # it claims nothing, so save the time
            log.calls.clear()
        with watch.enforcing() if report else unwatched():  # a limit may end only a success
            purity.close()
    overview = (*report.overview, *_several_logs(paths, logs))
    report = report.replace(overview=overview, seconds=watch.seconds)
    refinement = [] if own is whole else ["the refinement"]
    return with_omission(report, [*selection.left_out(own), *refinement])


def _several_logs(paths: Sequence[Path], logs: Sequence[Sequence[Line]]) -> Iterator[Row]:
    """Show a log that has come out empty, and what a check of separate logs cannot see."""
    if len(logs) > 1:
        sizes = [
            f"{path} ({count(len(log), 'line')})" for path, log in zip(paths, logs, strict=True)
        ]
        yield "logs", ", ".join(sizes)
        yield "order", "none between the logs, so a bug that shows only in that order is missed"


def _lifted(model: Model, lines: int) -> Model:
    """Remove the bounds. A real system may also log a message that it ignores."""
    lifted = unbounded(with_discards(model), max(lines, LONG))
    if not lifted.faults.crashes:
        return lifted
    # A count of crashes would only multiply the states.
    return replace(lifted, faults=replace(lifted.faults, crashes=UNLIMITED))


def _require_limits(search: LogSearch, watch: Watch, max_states: int) -> None:
    if search.points_in_vain >= max_states:
        raise Overdue(OutOfStates(f"searched {count(search.points_in_vain, 'state')} in vain"))
    watch.require()


def _report_in_time(graph: Graph, search: LogSearch, watch: Watch, files: Sequence[Path]) -> Report:
    """Repeat the run that was found, and check it. A limit may leave the report without it."""
    stopped = watch.stopped
    with watch.guarding():
        return _report(graph, search, stopped, files)
    assert watch.stopped
    if search.is_explained:
        return incomplete(graph.model.name, watch.stopped)
    # If no point is left, the log is unexplained, unless a step that raises is to blame.
    is_decided = not (stopped or search.raising)
    reason = None if is_decided else gravest(stopped, watch.stopped)
    return _unexplained(search, reason).replace(name=graph.model.name)


def _report(
    graph: Graph, search: LogSearch, stopped: Reason | None, files: Sequence[Path]
) -> Report:
    start, path = search.path_to(search.furthest)
    if search.raising and not search.is_explained:  # the explanation may need that very step
        start, path = search.path_to(search.raising.source)
        path.append(search.raising)
    model = graph.model
    trace, violation = _checked_trace(graph, start, path)
    if violation:
        with unwatched():
            report = confirmed_report(model, violation)
        document = report.trace
    else:
        report = _explained(model, path) if search.is_explained else _unexplained(search, stopped)
        document = behaviour_document(model, trace)
    assert document
    document = _with_lines(document, path, files)
    if violation:
        explained = [place for step in document.steps for place in step.logged or ()]
        so_far = f"as far as {explained[-1]}" if explained else "before its first line"
        rows = [("log", f"this run agrees with it {so_far}; the system may have taken another")]
        rows += (("unexplained", str(line)) for line in search.unexplained())
        report = report.replace(overview=(*rows, *report.overview))
    if not search.is_explained:
        faults = [] if graph.silent_faults else faults_excluded(model)
    else:
        faults = [] if violation else faults_used(model, trace)  # a counterexample shows its own
    return report.replace(name=model.name, trace=document, overview=(*report.overview, *faults))


def _checked_trace(
    graph: Graph, start: Vertex, path: list[Arrival]
) -> tuple[Trace, Violation | None]:
    """Take the steps of a path up to the first violation, so that a long rest cannot hide it."""
    model = graph.model
    initial = state = graph.trace(start, []).initial
    violated: Sequence[Property | None] = violated_by_state(model, state)
    steps = []
    for (vertex, _), edge, _ in polled(path):
        if violated:
            break
        if edge.step:
            (step,) = graph.trace(vertex, [edge.step]).steps
            steps.append(step)
            if step.target is None:
                violated = [None]
                break
            violated = violated_by_state(model, step.target) + violated_by_step(model, state, step)
            state = step.target
    trace = Trace(initial, tuple(steps))
    with unwatched():
        return trace, Violation.of(model, violated[0], trace) if violated else None


def _with_lines(
    document: TraceDocument, path: list[Arrival], files: Sequence[Path]
) -> TraceDocument:
    """Note in each step the lines that it explains."""
    by_step = defaultdict[int, list[str]](list)
    number = 0
    for _, edge, line in path:
        number += 1 if edge.step else 0
        if line:
            by_step[number].append(str(line))
    steps = [
        structs.replace(step, logged=by_step[step.number]) if step.number in by_step else step
        for step in document.steps
    ]
    return structs.replace(document, steps=steps, shortest=False, logs=list(map(str, files)))


def _explained(model: Model, path: list[Arrival]) -> Report:
    pairs = [(edge.entry, line.content) for _, edge, line in path if line]
    steps = sum(1 for _, edge, _ in path if edge.step)
    keys = Counter(key for entry, content in pairs for key in keys_of(entry, content))
    compared = {key for key, is_compared in keys if is_compared}
    ignored = [
        f"{key} (in {count(lines, 'line')})" if key in compared else key
        for (key, is_compared), lines in keys.items()
        if not is_compared and key != FILE
    ]
    rows = [
        ("properties", ", ".join(prop.name for prop in model.properties)),
        ("compared", abridged(sorted(compared), lines=2)),
        ("ignored", abridged(sorted(ignored), lines=2)),
    ]
    names = EXPLAINED, *(prop.name for prop in model.properties)
    # A log of heartbeats has one entry too, but the function may tell other steps from them.
    offered = (edge.entry for (vertex, _), _, _ in path for edge in vertex.edges or ())
    is_indistinct = all(entry == pairs[0][0] for entry in offered if entry and pairs)
    differ = any(content != pairs[0][1] for _, content in pairs)
    warnings: list[Caveat] = [INDISTINCT] if is_indistinct and differ else []
    _, last, _ = path[-1]
    if last.target and last.target.is_within_step:
        (missing,) = last.target.edges or []
        problem = f"the log ends in the middle of a step, before {_quoted(missing.entry)}"
        warnings.append(Caveat("unfinished step", problem))
    return Report(
        name=model.name,
        verdict=Verdict.PASSED,
        summary=f"a run of {count(steps, 'step')} explains {count(len(pairs), 'line')}",
        overview=tuple((label, text) for label, text in rows if text),
        warnings=tuple(warnings),
        parts=tuple(Report(name=name, verdict=Verdict.PASSED) for name in names),
    )


def _unexplained(search: LogSearch, stopped: Reason | None) -> Report:
    lines = search.unexplained()
    places = " or ".join(map(str, lines))
    if stopped:
        verdict = Verdict.INCOMPLETE
        summary = f"found no run that explains {places}: {stopped}"
        description = "There may be one. Log more steps or more values, or raise the limit."
    else:
        verdict = Verdict.VIOLATED
        summary = f"no run explains {places}"
        description = (
            "The system does what the model cannot. The model's bounds were lifted, but not the "
            "limits in its guards, or on faults from which a node does not recover."
        )
    return Report(
        name="",
        verdict=verdict,
        summary=summary,
        description=description,
        overview=tuple(_contrast(lines, list(search.possible_entries()), stopped)),
        parts=(Report(name=EXPLAINED, verdict=verdict, summary=summary),),
        stopped=stopped,
    )


def _contrast(lines: list[Line], entries: list[Json], stopped: Reason | None) -> Iterator[Row]:
    """List some lines, and what the model could log in their place, the most similar first."""

    def distance(entry: dict[str, Json]) -> int:
        return min(
            sum(not matches({key: value}, line.content) for key, value in entry.items())
            for line in lines
        )

    hidden = () if any(FILE in entry for entry in entries) else (FILE,)
    for line in lines:
        content = {key: value for key, value in line.content.items() if key not in hidden}
        yield "the log has", f"{_quoted(content)} ({line})"
    distinct = {_quoted(entry): entry for entry in entries}
    texts = sorted(distinct, key=lambda text: (distance(distinct[text]), text))
    if len(texts) > MAX_ENTRIES:
        texts[MAX_ENTRIES:] = [f"and {len(texts) - MAX_ENTRIES:,} more"]
    for number, text in enumerate(texts or ["nothing so far" if stopped else "nothing"]):
        yield "" if number else "possible", text


def _quoted(content: Json) -> str:
    text = json.dumps(content, ensure_ascii=False, sort_keys=True)
    return text if len(text) <= MAX_TEXT else f"{text[:MAX_TEXT]}..."
