"""Stepping through a model: the state that a path leads to, and the steps enabled there.

A path is a sequence of indices, one per step. Each index selects a successor of the state reached
so far. The order of successors is deterministic, so a path can be saved and shared. If the model
has several initial states, a second sequence selects a step of ``start`` for each node.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from copy import copy
from functools import lru_cache

import msgspec

from paxiom.model_check.model.errors import UserError
from paxiom.model_check.model.json_values import Json, short, to_json
from paxiom.model_check.model.model import Model
from paxiom.model_check.report.trace.recording import behaviour_document, record
from paxiom.model_check.report.trace.text import headline
from paxiom.model_check.report.viewer.page import TitledTrace, page_data, spans_of
from paxiom.model_check.semantics.environment import Outcome, all_boots
from paxiom.model_check.semantics.global_state import (
    GlobalState,
    Transition,
    booted,
    initial_states,
    successors,
)
from paxiom.model_check.semantics.trace import Trace

Path = Sequence[int]
CACHE_SIZE = 2_000  # the number of states whose successors are cached
PATH_MAX = 5_000  # steps


class PathError(UserError):
    """A path that is not a behaviour of the model."""


class Session:
    """A model, with an LRU cache of successors."""

    def __init__(self, model: Model) -> None:
        self.model = model
        self.initial = next(initial_states(model))
        self._successors = lru_cache(CACHE_SIZE)(lambda state: tuple(successors(model, state)))

    def starts(self) -> list[Json]:
        """Return, for each node, the states in which it may start."""
        return [[*_labels(all_boots(self.model, node))] for node in self.model.nodes]

    def starting_at(self, start: Path) -> "Session":
        """Return this session with another initial state: one index into ``starts`` per node."""
        boots = [all_boots(self.model, node) for node in self.model.nodes]
        pairs = [*zip(boots, start, strict=False)]
        if len(start) != len(boots) or not all(0 <= at < len(each) for each, at in pairs):
            raise PathError(f"{self.model.name} has no such initial state")
        session = copy(self)
        session.initial = booted(self.model, [each[at] for each, at in pairs])
        return session

    def trace(self, path: Path) -> Trace:
        """Return the trace that follows ``path`` from the initial state."""
        state, steps = self.initial, list[Transition]()
        if len(path) > PATH_MAX:
            raise PathError(f"a path may have at most {PATH_MAX:,} steps, not {len(path):,}")
        for number, index in enumerate(path, start=1):
            enabled = self._successors(state)
            step = enabled[index] if 0 <= index < len(enabled) else None
            if step is None or step.pruned_by or (steps and steps[-1].target is None):
                raise PathError(f"step {number} of this path is not enabled in {self.model.name}")
            steps.append(step)
            state = step.target or state
        return Trace(self.initial, tuple(steps))

    def end(self, path: Path) -> GlobalState | None:
        """Return the state at the end of a path, or None if its last handler raised."""
        steps = self.trace(path).steps
        return steps[-1].target if steps else self.initial

    def trace_data(self, path: Path) -> dict[str, Json]:
        """Return the trace along a path as page data."""
        document = behaviour_document(self.model, self.trace(path))
        return page_data([TitledTrace(title=self.model.name, document=document)])

    def choices(self, path: Path) -> list[Json]:
        """Return the steps enabled after a path, including those pruned by a bound."""
        state = self.end(path)
        if state is None:
            return []
        return [
            self._choice(state, index, step) for index, step in enumerate(self._successors(state))
        ]

    def _choice(self, state: GlobalState, index: int, step: Transition) -> dict[str, Json]:
        _, (recorded,) = record(self.model, Trace(state, (step,)))
        extra = {
            "headline": spans_of(headline(recorded)),
            "index": index,
            "pruned_by": step.pruned_by,
        }
        choice: dict[str, Json] = msgspec.to_builtins(recorded) | extra
        return choice | {"violates": []} if step.pruned_by else choice

    def path_of(self, start: Path, steps: Sequence[Transition]) -> list[int]:
        """Return the path ``start``, extended with the indices of ``steps``."""
        state, path = self.end(start), list(start)
        for step in steps:
            assert state is not None, "nothing follows a handler that raises"
            path.append(self._successors(state).index(step))
            state = step.target
        return path


def _labels(boots: Sequence[Outcome]) -> Iterator[str]:
    """Name each way to start by its state, and by its effects if others have the same state."""
    states = [short(to_json(boot.local.state)) for boot in boots]
    counts = Counter(states)
    for state, boot in zip(states, boots, strict=True):
        effects = ", ".join(short(to_json(each)) for each in boot.executed_effects)
        yield f"{state}: {effects}" if effects and counts[state] > 1 else state
