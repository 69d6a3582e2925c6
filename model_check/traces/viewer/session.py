"""Stepping through a model: the state that a path leads to, and the steps enabled there.

A path is a sequence of indices, one per step. Each index selects a successor of the state reached
so far. The order of successors is deterministic, so a path can be saved and shared. A second
sequence, the start, selects a step of ``start`` for each node.
"""

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from copy import copy
from dataclasses import replace
from functools import lru_cache
from itertools import takewhile
from operator import eq, indexOf

import msgspec

from paxiom.model_check.base.errors import UserError
from paxiom.model_check.base.json_values import Json, short, to_json
from paxiom.model_check.base.layout import quoted_name
from paxiom.model_check.explore.diagnostics.confirmation import confirm
from paxiom.model_check.explore.liveness.lasso import check_lasso
from paxiom.model_check.explore.rerun import Rerun, TraceMismatchError, first_violation
from paxiom.model_check.explore.result import Violation
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.unbounded import LONG, unbounded
from paxiom.model_check.semantics.cursor import Cursor
from paxiom.model_check.semantics.declarations import Outcome
from paxiom.model_check.semantics.evaluation import satisfied
from paxiom.model_check.semantics.execution import all_boots
from paxiom.model_check.semantics.global_state import boots_of
from paxiom.model_check.semantics.states import Transition
from paxiom.model_check.semantics.trace import Trace
from paxiom.model_check.traces.divergence import divergence
from paxiom.model_check.traces.format import TraceDocument
from paxiom.model_check.traces.logs import as_run, with_lines
from paxiom.model_check.traces.recording import behaviour_document, record, trace_document
from paxiom.model_check.traces.replay import (
    as_recorded,
    compare_replay,
    left_out_by,
    rerun_exactly,
    rerun_recorded,
)
from paxiom.model_check.traces.step_text import headline
from paxiom.model_check.traces.viewer.page import TitledTrace, page_data, spans_of
from paxiom.spec.property import Kind

Path = Sequence[int]
CACHE_SIZE = 2_000  # the number of paths whose cursors are cached
PATH_MAX = 5_000  # steps


class PathError(UserError):
    """A path that is not a behaviour of the model."""


class Session:
    """A model and one of its initial states.

    Attributes:
        opened: The start and the path of the saved trace that the page opens with, if any.
        notes: What the user should know about its replay.
        violation: The violation in that replay, if any.
    """

    def __init__(self, model: Model, recorded: TraceDocument | None = None) -> None:
        """Raise TraceMismatchError if ``recorded`` does not fit the model."""
        self.model = model
        self.start = (0,) * len(model.nodes)
        self.opened: dict[str, list[int]] | None = None
        self.notes: list[str] = []
        self.violation: Violation | None = None
        self._opened_goal = recorded.goal or None if recorded else None
        self._explaining: TraceDocument | None = None  # the opened trace, if it explains logs
        self._cursor = lru_cache(CACHE_SIZE)(self._follow)
        if recorded:
            self._open(as_run(recorded))
        self.end(())  # an error in ``start`` should precede the server

    def _open(self, recorded: TraceDocument) -> None:
        model = as_recorded(self.model, recorded)
        if names := ", ".join(map(quoted_name, left_out_by(model, self.model))):
            self.notes.append(
                f"The check that saved this trace left out {names}, as does this page."
            )
        if recorded.property and recorded.property.kind is Kind.STAYS_REACHABLE:
            name = quoted_name(recorded.property.name)
            self.notes.append(f"{name} cannot be checked on a single trace.")
            recorded = msgspec.structs.replace(recorded, property=None, verdict="EXAMPLE")
        outcome = self._replay(model, recorded)
        first = outcome.cursor
        while first.previous:
            first = first.previous
        self.model = first.model
        boots = zip(model.nodes, boots_of(self.model, first.state) or (), strict=True)
        start = [all_boots(self.model, node).index(boot) for node, boot in boots]
        self.opened = {"start": start, "path": self.starting_at(start).path_of((), outcome.trace)}
        self.violation = outcome.violation
        if not outcome.violation and recorded.verdict == "VIOLATED":
            self.notes.append("The trace no longer violates its property.")
        if recorded.property and recorded.verdict == "INCOMPLETE":
            name = quoted_name(recorded.property.name)
            self.notes.append(f"The saved trace left {name} undecided.")

    def _replay(self, model: Model, recorded: TraceDocument) -> Rerun:
        """Replay a trace, beyond the bounds if necessary, and add notes on what differs."""
        comparison = compare_replay(model, recorded)
        difference = f"On the current model, {divergence(recorded, comparison)}"
        if rerun_recorded(model, recorded).mismatch:
            model = unbounded(model, LONG)
            self.notes.append("The trace exceeds the bounds of the model, so they are lifted.")
        try:
            outcome = rerun_exactly(model, recorded)
        except TraceMismatchError as error:
            raise TraceMismatchError(f"{error}\n{difference}") from None
        if comparison.diverges_at is not None:
            self.notes.append(difference)
        elif recorded.logs:
            self._explaining = recorded
        return outcome

    def starts(self) -> list[Json]:
        """Return, for each node, the states in which it may start."""
        return [list(_labels(all_boots(self.model, node))) for node in self.model.nodes]

    def starting_at(self, start: Path) -> Session:
        """Return this session with another initial state: one index into ``starts`` per node."""
        counts = [len(all_boots(self.model, node)) for node in self.model.nodes]
        in_range = all(0 <= index < count for index, count in zip(start, counts, strict=False))
        if len(start) != len(counts) or not in_range:
            raise PathError(f"{self.model.name} has no such initial state")
        session = copy(self)
        session.start = tuple(start)
        return session

    def end(self, path: Path) -> Cursor:
        """Return the cursor at the end of a path."""
        if len(path) > PATH_MAX:
            raise PathError(f"a path may have at most {PATH_MAX:,} steps, not {len(path):,}")
        for length in range(len(path)):  # with its prefixes cached, a path needs no deep recursion
            self._cursor(self.start, tuple(path[:length]))
        return self._cursor(self.start, tuple(path))

    def _follow(self, start: tuple[int, ...], path: tuple[int, ...]) -> Cursor:
        if not path:
            pairs = zip(self.model.nodes, start, strict=True)
            boots = [all_boots(self.model, node)[index] for node, index in pairs]
            return Cursor.start(self.model, boots)
        previous = self._cursor(start, path[:-1])
        for index, (cursor, step) in enumerate(_successors(previous)):
            if index == path[-1] and not step.pruned_by:
                return cursor.after(step)
        raise PathError(f"step {len(path)} of this path is not enabled in {self.model.name}")

    def document(self, path: Path, goal: str | None = None) -> TraceDocument:
        """Return the trace along a path. If it is a counterexample, it ends at the violation.

        A path may violate several properties. Then ``goal`` is preferred to the earliest.
        If it violates none, and ends where ``goal`` is reached, it is an example of that goal.
        As in a check, a violation in existing code raises AdapterError unless it is confirmed.
        """
        cursor = self.end(path)
        violation = None
        if goal:
            # A search may end with GST, which is not a step of the path.
            last = cursor.stabilized() or cursor
            violation = self._violation_until(last, lambda name: name == goal)
        if self.opened == {"start": list(self.start), "path": list(path)}:
            violation = violation or self.violation
            goal = goal or self._opened_goal
        violation = violation or self._violation_until(cursor, lambda _: True)
        if violation:
            confirm(self.model, violation)
            return self._with_lines(trace_document(self.model, violation, shortest=False), path)
        document = self._with_lines(behaviour_document(self.model, cursor.trace), path)
        if goal and self._is_reached(goal, cursor):
            return msgspec.structs.replace(document, goal=goal, shortest=False)
        return document

    def _with_lines(self, document: TraceDocument, path: Path) -> TraceDocument:
        """Add the lines of the logs as far as a path follows the opened run, and its verdict."""
        recorded = self._explaining
        if not (
            recorded and recorded.logs and self.opened and self.opened["start"] == list(self.start)
        ):
            return document
        shared = sum(takewhile(bool, map(eq, path, self.opened["path"])))
        places = [step.logged or [] for step in recorded.steps[:shared]]
        verdict = recorded.log_verdict if shared == len(recorded.steps) else None
        return with_lines(document, recorded.logs, places, verdict or None)

    def _is_reached(self, goal: str, cursor: Cursor) -> bool:
        """Whether ``goal`` names a ``reachable`` property that the cursor's state satisfies."""
        return any(
            prop.name == goal
            and prop.kind is Kind.REACHABLE
            and satisfied(self.model, cursor.state, prop)
            for prop in self.model.properties
        )

    def _violation_until(self, last: Cursor, is_chosen: Callable[[str], bool]) -> Violation | None:
        """Return the first violation of a chosen property, or else the first deadlock."""
        violation = first_violation(last, is_chosen)
        terminal = {
            prop.name
            for prop in self.model.all_properties
            if prop.kind is Kind.AT_TERMINAL_STATES and is_chosen(prop.name)
        }
        if violation or not terminal:
            return violation
        cursor: Cursor | None = last
        while cursor:  # a fault may follow a terminal state
            stuttering = replace(cursor.trace, cycle_start=len(cursor.trace))
            _, deadlock = check_lasso(self.model, stuttering, lambda name: name in terminal)
            violation = deadlock or violation
            cursor = cursor.previous
        return violation

    def trace_data(self, path: Path, goal: str | None = None) -> dict[str, Json]:
        """Return a path as page data; if it goes on after a violation, add the counterexample."""
        trace = TitledTrace(title=self.model.name, document=self.document(path, goal))
        if len(trace.document.steps) == len(path):
            return page_data([trace])
        whole = replace(trace, document=behaviour_document(self.model, self.end(path).trace))
        return page_data([whole]) | {"counterexample": trace.data()}

    def choices(self, path: Path) -> list[Json]:
        """Return the steps enabled after a path, including those pruned by a bound."""
        successors = enumerate(_successors(self.end(path)))
        return [self._choice(index, cursor, step) for index, (cursor, step) in successors]

    def _choice(self, index: int, cursor: Cursor, step: Transition) -> dict[str, Json]:
        trace = Trace(cursor.state, (step,), gst=0 if cursor.synchronous else None)
        _, (recorded,) = record(self.model, trace)
        extra = {
            "headline": spans_of(headline(recorded)),
            "index": index,
            "pruned_by": step.pruned_by,
            "begins_gst": cursor.trace.gst == len(cursor.trace),
        }
        choice: dict[str, Json] = msgspec.to_builtins(recorded) | extra
        return choice | {"violates": []} if step.pruned_by else choice

    def path_of(self, prefix: Path, trace: Trace) -> list[int]:
        """Return the path ``prefix``, extended with the steps of ``trace``."""
        cursor = self.end(prefix)
        path = tuple(prefix)
        for number, step in enumerate(trace.steps):
            is_after_gst = trace.gst is not None and trace.gst <= number
            offered = ((offer, bool(source.synchronous)) for source, offer in _successors(cursor))
            path += (indexOf(offered, (step, is_after_gst)),)
            cursor = self._cursor(self.start, path)
        return list(path)


def _successors(cursor: Cursor) -> Iterator[tuple[Cursor, Transition]]:
    """Yield each step with the cursor that takes it; last, those that follow if GST occurs now."""
    yield from ((cursor, step) for step in cursor.steps())
    if stabilized := cursor.stabilized():
        yield from _successors(stabilized)


def _labels(boots: Sequence[Outcome]) -> Iterator[str]:
    """Name each way to start by its state, and by its effects if others have the same state."""
    states = [short(to_json(boot.local.state)) for boot in boots]
    counts = Counter(states)
    for state, boot in zip(states, boots, strict=True):
        effects = ", ".join(short(to_json(effect)) for effect in boot.executed_effects)
        yield f"{state}: {effects}" if effects and counts[state] > 1 else state
