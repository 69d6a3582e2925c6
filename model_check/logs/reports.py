"""Repeats the run that was found for some logs, checks its properties, and reports on that."""

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from msgspec import structs

from paxiom.model_check.base.layout import abridged, count
from paxiom.model_check.explore.limits import Reason
from paxiom.model_check.explore.result import Verdict, Violation, gravest
from paxiom.model_check.explore.watch import Watch, unwatched
from paxiom.model_check.logs.blame import Unexplained, blamed_lines, stuck_lines
from paxiom.model_check.logs.deciding import Decision
from paxiom.model_check.logs.entries import keys_of
from paxiom.model_check.logs.faults import faults_excluded, faults_used
from paxiom.model_check.logs.graph import Graph, NodeGraph, Point
from paxiom.model_check.logs.order import Logs
from paxiom.model_check.logs.reading import FILE, Log, Reading
from paxiom.model_check.logs.steps import Steps
from paxiom.model_check.logs.unexplained import quoted, unexplained_report, verdict_on
from paxiom.model_check.model.caveats import Caveat, Finding
from paxiom.model_check.report.report import Report, Row, incomplete
from paxiom.model_check.run import confirmed_report
from paxiom.model_check.semantics.evaluation import violated_after, violated_by_state
from paxiom.model_check.semantics.purity.calls import polled
from paxiom.model_check.semantics.trace import Trace
from paxiom.model_check.traces.format import LogVerdict
from paxiom.model_check.traces.logs import EXPLAINED, with_lines
from paxiom.model_check.traces.recording import behaviour_document
from paxiom.spec.property import Property

INDISTINCT = Finding(
    "indistinct lines",
    "the function gives the same entry for every line",
    ": give the keys that tell the events apart",
)


class Input(NamedTuple):
    """What was read, the log of each process, and the order of their lines."""

    reading: Reading
    processes: list[Log]
    logs: Logs
    time_key: str | None


def report_in_time(
    decision: Decision, given: Input, watch: Watch, stopped: Reason | None
) -> Report:
    """Report on a decision. A limit on time or memory may leave the report without its run."""
    is_done = decision.explainer.is_done
    lines = stuck_lines(decision)
    if not (is_done or watch.stopped):
        with watch.guarding():
            lines = blamed_lines(decision)
    with watch.guarding():
        return _report(decision, given, lines, stopped)
    assert watch.stopped
    if is_done:
        return incomplete(decision.graph.model.name, watch.stopped)
    # The log is unexplained if it is refuted, unless a step that raises is to blame.
    is_decided = not (stopped or decision.raising)
    reason = None if is_decided else gravest(stopped, watch.stopped)
    return unexplained_report(decision, given.processes, lines, reason)


def _report(
    decision: Decision, given: Input, lines: list[Unexplained], stopped: Reason | None
) -> Report:
    graph = decision.graph
    model = graph.model
    is_done = decision.explainer.is_done
    # The explanation may need the very step that raises.
    run = (decision.furthest if is_done else decision.raising or lines[0].end).run()
    trace, violation = _checked_trace(graph, run)
    places = [list(map(str, point.lines)) for point in run[1 : len(trace) + 1]]
    verdict = None
    if violation:
        report = _violated(graph, violation, places, lines)
    elif is_done:
        report = _explained(graph, run, given.time_key)
        verdict = LogVerdict(verdict="PASSED", summary=report.summary)
    else:
        report = unexplained_report(decision, given.processes, lines, stopped)
        verdict = verdict_on(decision, lines, stopped)
    if not is_done:
        needs_signs = isinstance(graph, NodeGraph) and not graph.steps.silent_faults
        faults = faults_excluded(model) if needs_signs else []
    else:
        faults = [] if violation else faults_used(model, trace)  # a counterexample shows its own
    document = report.trace or behaviour_document(model, trace)
    document = with_lines(document, given.reading.files, places, verdict)
    return report.replace(name=model.name, trace=document, overview=(*report.overview, *faults))


def _checked_trace(graph: Graph, run: list[Point]) -> tuple[Trace, Violation | None]:
    """Take the steps of a run up to the first violation, so that a long rest cannot hide it."""
    model = graph.model
    initial = state = graph.initial[run[0].state]
    transitions = graph.repeated(initial, [point.move for point in run if point.move])
    violated: Sequence[Property | None] = violated_by_state(model, state)
    steps = []
    checked = set()  # a run of a transition system has the same object for the same step
    if not violated:
        for step in polled(transitions):
            steps.append(step)
            if id(step) not in checked:
                checked.add(id(step))
                violated = violated_after(model, state, step) if step.target else [None]
            if violated or not step.target:
                break
            state = step.target
    trace = Trace(initial, tuple(steps))
    with unwatched():
        return trace, Violation.of(model, violated[0], trace) if violated else None


def _violated(
    graph: Graph, violation: Violation, places: list[list[str]], lines: list[Unexplained]
) -> Report:
    with unwatched():
        report = confirmed_report(graph.model, violation)
    last = next((step[-1] for step in reversed(places) if step), None)
    so_far = f"as far as {last}" if last else "before its first line"
    rows = [("log", f"this run agrees with it {so_far}; the system may have taken another")]
    rows += (("unexplained", str(unexplained.line)) for unexplained in lines)
    return report.replace(overview=(*rows, *report.overview))


def _explained(graph: Graph, run: list[Point], time_key: str | None) -> Report:
    model = graph.model
    pairs = [
        (entry, line.content)
        for point in run
        if point.move
        for entry, line in zip(point.move.entries, point.lines, strict=False)
    ]
    keys = Counter(key for entry, content in pairs for key in keys_of(entry.value, content))
    compared = {key for key, is_compared in keys if is_compared}
    ignored = [
        f"{key} (in {count(lines, 'line')})" if key in compared else key
        for (key, is_compared), lines in keys.items()
        if not is_compared and key not in (FILE, time_key)
    ]
    rows = [
        ("properties", ", ".join(prop.name for prop in model.properties)),
        ("compared", abridged(sorted(compared), lines=2)),
        ("ignored", abridged(sorted(ignored), lines=2)),
    ]
    names = EXPLAINED, *(prop.name for prop in model.properties)
    first, first_content = pairs[0]
    differ = any(content != first_content for _, content in pairs)
    # A log of heartbeats has one entry too, but the function may tell other steps from them.
    moves = (move for point in run[:-1] for move in graph.moves(point.state))
    is_indistinct = differ and all(entry is first for move in moves for entry in move.entries)
    warnings: list[Caveat] = [INDISTINCT] if is_indistinct else []
    last = run[-1]
    if last.move and (missing := last.move.entries[len(last.lines) :]):
        problem = f"the log ends in the middle of a step, before {quoted(missing[0].value)}"
        warnings.append(Caveat("unfinished step", problem))
    return Report(
        name=model.name,
        verdict=Verdict.PASSED,
        summary=f"a run of {count(len(run) - 1, 'step')} explains {count(len(pairs), 'line')}",
        overview=tuple((label, text) for label, text in rows if text),
        warnings=tuple(warnings),
        parts=tuple(Report(name=name, verdict=Verdict.PASSED) for name in names),
    )


def with_input(report: Report, given: Input, steps: Steps) -> Report:
    """Say which logs are empty, how the lines were ordered, and which input was of no use."""
    reading, processes, _, _ = given
    rows = []
    if max(len(reading.files), len(processes)) > 1 and "explained" not in dict(report.overview):
        sizes = [f"{log.name} ({count(len(log.lines), 'line')})" for log in processes]
        rows.append(("logs", ", ".join(sizes)))
    rows += _order(given)
    if skipped := [f"{count(lines, 'line')} of {file}" for file, lines in reading.skipped.items()]:
        rows.append(("skipped", f"{', '.join(skipped)}, by --only-lines"))
    cut = [
        Caveat("cut line", f"{line} is left out, since it breaks off, as when a process is killed")
        for line in reading.cut
    ]
    unused = [
        Caveat("unused limit", f'--max-silent names "{action}", but no such silent step was tried')
        for action in steps.limits
        if action not in steps.counted
    ]
    warnings = *report.warnings, *cut, *unused
    trace = report.trace
    if trace and trace.log_verdict:
        saved = structs.replace(trace.log_verdict, warnings=list(map(str, warnings)))
        trace = structs.replace(trace, log_verdict=saved)
    return report.replace(overview=(*report.overview, *rows), warnings=warnings, trace=trace)


def _order(given: Input) -> Iterator[Row]:
    skew = given.logs.skew
    if len(given.processes) > 1 and skew is None:
        missed = "none between the logs, so a bug that shows only in that order is missed"
        yield "order", f"{missed}; to order them by time, give --time-key"
    elif len(given.processes) > 1 and skew is not None:
        yield "order", f"by {given.time_key}, where that differs by more than {skew.normalize():f}"
    elif skew is not None:
        yield (
            "order",
            "that of the file; to let the lines of its processes swap, give --process-key",
        )
