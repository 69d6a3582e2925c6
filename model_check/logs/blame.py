"""Finds the line to blame if no run explains some logs, and what the model could log in its place.

One wrong line stops its own log. The other logs go on until they need something from the lines
after it, and then stop at lines that are correct. To tell them apart, each of these *suspects* is
edited in turn: it is removed, or replaced or preceded by something that the model could log. The
wrong line is the one whose edit lets a run get furthest.
"""

import json
from bisect import bisect_left
from collections.abc import Iterator
from functools import partial
from math import inf
from typing import NamedTuple

from paxiom.model_check.base.json_values import Json
from paxiom.model_check.logs.deciding import Decision
from paxiom.model_check.logs.effort import Effort
from paxiom.model_check.logs.entries import Entry, matches
from paxiom.model_check.logs.explainer import Explainer
from paxiom.model_check.logs.graph import Point
from paxiom.model_check.logs.nearby import Nearby
from paxiom.model_check.logs.order import Logs, Positions, after, moved
from paxiom.model_check.logs.reading import Line
from paxiom.model_check.logs.refuting import Refutation
from paxiom.model_check.semantics.purity.calls import poll

EDITS = 4  # the entries that are tried in place of a line, and before it
LOOKAHEAD = 30  # the lines beyond the furthest run that an edit has to explain


class Unexplained(NamedTuple):
    """A line that no run was found to explain.

    Attributes:
        end: The end of the run to show with it.
        possible: What the model could log in its place, the most similar first.
        partners: If there are any, a run may explain the line, but not together with these.
    """

    line: Line
    end: Point
    possible: list[Json]
    partners: list[Line]


class Suspect(NamedTuple):
    """The next line of a log at the end of a run."""

    log: int
    end: Point

    def line_in(self, logs: Logs) -> Line:
        """Return the line."""
        return logs.lines[self.log][self.end.positions[self.log]]


def stuck_lines(decision: Decision) -> list[Unexplained]:
    """Return the line of each log at which the furthest run stops, without any further search."""
    end = decision.furthest
    suspects = (Suspect(log, end) for log in sorted(decision.logs.due(end.positions)))
    return [Unexplained(suspect.line_in(decision.logs), end, [], []) for suspect in suspects]


def blamed_lines(decision: Decision) -> list[Unexplained]:
    """Return the wrong line, or each of those that are equally likely to be wrong."""
    logs = decision.logs
    refutation = decision.refutation
    suspects = list(_suspects(decision))
    if refutation and not suspects:  # some run may get further than those that were found
        line, *partners = _last_lines(logs, _least(refutation, logs.end))
        return [Unexplained(line, decision.furthest, [], partners)]
    nearby = Nearby(decision.graph, logs, Effort(logs, inf, poll))
    possible = {suspect: _possible(nearby, suspect) for suspect in suspects}
    if len(suspects) > 1:
        goal = decision.furthest.level + LOOKAHEAD
        gains = {one: max(_gains(nearby, one, possible[one], goal)) for one in suspects}
        suspects = [suspect for suspect in suspects if gains[suspect] == max(gains.values())]
    blamed = [
        Unexplained(one.line_in(logs), one.end, possible[one], _partners(decision, one))
        for one in suspects
    ]
    return [unexplained for unexplained in blamed if not unexplained.partners] or blamed


def _suspects(decision: Decision) -> Iterator[Suspect]:
    """Yield where the furthest run stops in each log, and where one that gets further does."""
    furthest = decision.furthest
    refutation = decision.refutation
    for log, record in enumerate(decision.effort.record_runs):
        ends = [furthest]
        if record and record.positions[log] > furthest.positions[log]:
            ends.append(record)
        for end in ends:
            is_due = log in decision.logs.due(end.positions)
            if is_due and not (refutation and refutation.allows(after(end.positions, log))):
                yield Suspect(log, end)


# --- lines that are wrong together -------------------------------------------------------------


def _partners(decision: Decision, suspect: Suspect) -> list[Line]:
    if not decision.refutation:
        return []
    least = _least(decision.refutation, after(suspect.end.positions, suspect.log), suspect.log)
    return _last_lines(decision.logs, moved(least, suspect.log, 0))


def _least(refutation: Refutation, positions: Positions, keeping: int | None = None) -> Positions:
    """Lower some positions that no run reaches, as far as that stays true."""

    def is_refuted(others: Positions, log: int, position: int) -> bool:
        return not refutation.allows(moved(others, log, position))

    for log, position in enumerate(positions):
        if log != keeping:
            test = partial(is_refuted, positions, log)
            lowest = 0 if test(0) else bisect_left(range(position), x=True, key=test)
            positions = moved(positions, log, lowest)
    return positions


def _last_lines(logs: Logs, positions: Positions) -> list[Line]:
    return [lines[end - 1] for lines, end in zip(logs.lines, positions, strict=True) if end]


# --- edits -------------------------------------------------------------------------------------


def _possible(nearby: Nearby, suspect: Suspect) -> list[Json]:
    """Return what the model could log at the end of the run, or after the log's last line in it."""
    logs = nearby.logs
    log, end = suspect
    content = suspect.line_in(logs).content
    last = end.last_advance(log)
    starts = [last, end] if logs.skew is None and last is not end else [end]
    if end.previous and end.state is None and last is not end:  # it ends within another log's step
        starts.append(end.previous)
    entries = dict.fromkeys(entry for start in starts for entry in _next_entries(nearby, start))
    # The keys on which all lines of one of several logs agree say whose log it is.
    keys = content if len(logs.lines) > 1 else {}
    lines = logs.lines[log]
    own = {key for key in keys if all(line.content.get(key) == content[key] for line in lines)}

    def distance(entry: Entry) -> tuple[int, int, str]:
        other = {key for key, value in entry.value.items() if not matches({key: value}, content)}
        return len(other & own), len(other), json.dumps(entry.value, sort_keys=True)

    distances = {entry: distance(entry) for entry in entries}
    least = min((foreign for foreign, _, _ in distances.values()), default=0)
    nearest = sorted(distances, key=distances.__getitem__)
    return [entry.value for entry in nearest if distances[entry][0] == least]


def _next_entries(nearby: Nearby, start: Point) -> Iterator[Entry]:
    """Yield the entries that may follow a run. Its last step might also have had further ones."""
    graph = nearby.graph
    sources = [(point, 0) for point in nearby.around(start)] if start.state is not None else []
    if start.previous:
        sources.append((start.previous, len(start.lines)))
    for point, done in sources:
        logged = start.move.entries[:done] if start.move else ()
        for move in graph.moves(point.state):
            goes_on = len(move.entries) > done and move.entries[:done] == logged
            if goes_on and graph.has_signs(point, move, nearby.logs, start.positions, done + 1):
                yield move.entries[done]


def _gains(nearby: Nearby, suspect: Suspect, possible: list[Json], goal: int) -> Iterator[float]:
    """Yield how many of the other lines the explainer gets through after each edit of a suspect."""
    logs = nearby.logs
    log, end = suspect
    position = end.positions[log]
    line = suspect.line_in(logs)
    others = [line._replace(content=line.content | entry) for entry in possible[:EDITS]]
    edits = [[], *([other] for other in others), *([other, line] for other in others)]
    last = end.last_advance(log)
    start = last.previous or last  # the step with the line before may have to log this one too
    for edit in edits:
        edited = list(logs.lines)
        edited[log] = [*edited[log][:position], *edit, *edited[log][position + 1 :]]
        explainer = Explainer(Nearby(nearby.graph, Logs(edited, logs.skew), nearby.effort), start)
        if explainer.extend(goal) or explainer.is_done:
            yield inf
            return
        yield explainer.furthest.level - len(edit)
