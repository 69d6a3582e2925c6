"""The report on logs that no run was found to explain."""

import json
from collections import Counter
from collections.abc import Iterator, Sequence
from shlex import quote

from paxiom.model_check.base.json_values import Json, plain
from paxiom.model_check.base.layout import count
from paxiom.model_check.explore.limits import Reason
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.logs.blame import Unexplained
from paxiom.model_check.logs.deciding import Decision
from paxiom.model_check.logs.reading import FILE, SELECTING, Log
from paxiom.model_check.report.report import Report, Row
from paxiom.model_check.traces.format import LogVerdict, UnexplainedRecord
from paxiom.model_check.traces.logs import EXPLAINED, verdict_rows
from paxiom.model_check.traces.why import join_with_and

MAX_ENTRIES = 8  # that a report lists
MAX_ACTIONS = 4  # that it names for having used up the states
MAX_TEXT = 300  # characters of a line that a report quotes
UNDECIDED = "There may be one. Log more steps or more values, or raise the limit."
NOTHING = "no limit on the silent steps"
AS_ASSUMED = ", within the limits that are assumed below"
REFUTED = (
    "The system does what the model cannot{}. The model's bounds were lifted, but not the limits "
    "in its guards, or on faults from which a node does not recover."
)


def verdict_on(decision: Decision, lines: list[Unexplained], stopped: Reason | None) -> LogVerdict:
    """Return the verdict, as the saved run keeps it."""
    places = " or ".join(map(_place, lines))
    records = list(map(_record, lines))
    if stopped:
        summary = f"found no run that explains {places}: {stopped}"
        return LogVerdict(verdict="INCOMPLETE", summary=summary, unexplained=records)
    return LogVerdict(
        verdict="VIOLATED",
        summary=f"no run explains {places}",
        unexplained=records,
        assumed="; ".join(_assumptions(decision)) or NOTHING,
    )


def unexplained_report(
    decision: Decision, logs: Sequence[Log], lines: list[Unexplained], stopped: Reason | None
) -> Report:
    """Return the report, without its run."""
    saved = verdict_on(decision, lines, stopped)
    rows = [*verdict_rows(saved), *_other_kinds(decision, lines)]
    if len(logs) > 1:
        rows += _progress(decision, logs)
    if stopped:
        rows += _silent_actions(decision)
    verdict = Verdict[saved.verdict]
    refuted = REFUTED.format("" if saved.assumed == NOTHING else AS_ASSUMED)
    return Report(
        name=decision.graph.model.name,
        verdict=verdict,
        summary=saved.summary,
        description=UNDECIDED if stopped else refuted,
        overview=tuple(rows),
        parts=(Report(name=EXPLAINED, verdict=verdict, summary=saved.summary),),
        stopped=stopped,
    )


def quoted(content: Json) -> str:
    """Return a line or an entry as JSON, cut to a length that a report can show."""
    text = plain(json.dumps(content, ensure_ascii=False, sort_keys=True))
    return text if len(text) <= MAX_TEXT else f"{text[:MAX_TEXT]}..."


def _place(unexplained: Unexplained) -> str:
    partners = " and ".join(map(str, unexplained.partners))
    return f"{unexplained.line} together with {partners}" if partners else str(unexplained.line)


def _record(unexplained: Unexplained) -> UnexplainedRecord:
    line, _, possible, _ = unexplained
    hidden = () if any(FILE in entry for entry in possible) else (FILE,)
    content = {key: value for key, value in line.content.items() if key not in hidden}
    texts = list(dict.fromkeys(map(quoted, possible)))
    if len(texts) > MAX_ENTRIES:
        texts[MAX_ENTRIES:] = [f"and {len(texts) - MAX_ENTRIES:,} more"]
    return UnexplainedRecord(place=str(line), text=quoted(content), possible=texts)


def _assumptions(decision: Decision) -> Iterator[str]:
    steps = decision.graph.steps
    where = "" if decision.graph.model.has_shared_variables else " at each node"
    for action in sorted(steps.limited):
        yield f'at most {count(steps.limits[action], "silent step")} "{action}"{where}'
    assert decision.refutation
    _, actions, further, delay = decision.refutation
    if actions:
        names = " or ".join(f'"{action}"' for action in actions)
        yield f"at most {count(further, 'silent step')} {names} beyond those of this run"
    if delay:
        yield f"up to the end of this run, no message is more than {delay:,} of its lines late"
    if actions or delay:
        yield "to assume less, raise --max-states"


def _other_kinds(decision: Decision, lines: list[Unexplained]) -> Iterator[Row]:
    """Point out a line that lacks a key of every entry, as the other messages of a logger do."""
    entries = list(decision.graph.steps.entries)
    for line, *_ in lines:
        if entries and not any(entry.value.keys() <= line.content.keys() for entry in entries):
            problem = f"no step that was tried logs the keys of {line}"
            yield "other kinds", f"{problem}. If that line is no event, {SELECTING}"


def _progress(decision: Decision, logs: Sequence[Log]) -> Iterator[Row]:
    """Say how far any run has got in each log."""
    for number, (log, done) in enumerate(zip(logs, decision.effort.records, strict=True)):
        share = f"{done:,} of {count(len(log.lines), 'line')}"
        yield "" if number else "explained", f"{log.name}: {share}"


def _silent_actions(decision: Decision) -> Iterator[Row]:
    """Name the silent actions that have led to the most states, and how to limit them."""
    effort = decision.effort
    ranking = [action for action, _ in effort.silent.most_common()]
    if ranking:
        limit = "ACTION=N"
        # The other steps only answer these, and the run that was found shows how many it takes.
        if source := next(filter(effort.impulses.__contains__, ranking), None):
            silent = (move for move in decision.furthest.moves() if not move.entries)
            taken = Counter(move.source.position for move in silent if move.action == source)
            limit = quote(f"{source}={max(taken.values(), default=0)}")
        actions = join_with_and([f'"{action}"' for action in ranking[:MAX_ACTIONS]])
        advice = f"Log those, or limit them, as in --max-silent {limit} (max_silent=)"
        yield "silent steps", f"most states came from {actions}. {advice}"
