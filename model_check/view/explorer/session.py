"""Stepping through a model: the state that a path leads to, and the steps enabled there.

A path is a sequence of indices, one per step, into the successors of the current state. The order
of successors is deterministic, so a path can be saved and shared.
"""

from collections.abc import Sequence
from functools import lru_cache

import msgspec

from paxiom.model_check.model.json_values import Json
from paxiom.model_check.model.model import Model, UserError
from paxiom.model_check.semantics.global_state import (
    GlobalState,
    Transition,
    initial_state,
    successors,
)
from paxiom.model_check.semantics.trace import Trace
from paxiom.model_check.traces.recording import behaviour_document, record
from paxiom.model_check.view.page.page import Shown, page_data, parts_of
from paxiom.model_check.view.text.trace import headline

Path = Sequence[int]
CACHED = 2_000  # states whose successors are kept
PATH_MAX = 5_000  # steps


class PathError(UserError):
    """A path that is not a behaviour of the model."""


class Session:
    """A model, with an LRU cache of successors."""

    def __init__(self, model: Model) -> None:
        self.model = model
        self.initial = initial_state(model)
        self._successors = lru_cache(CACHED)(lambda state: tuple(successors(model, state)))

    def trace(self, path: Path) -> Trace:
        """Take the steps of a path."""
        state, steps = self.initial, list[Transition]()
        if len(path) > PATH_MAX:
            raise PathError(f"a path has at most {PATH_MAX:,} steps, not {len(path):,}")
        for number, place in enumerate(path, start=1):
            enabled = self._successors(state)
            step = enabled[place] if 0 <= place < len(enabled) else None
            if step is None or step.pruned_by or (steps and steps[-1].target is None):
                raise PathError(f"step {number} of this path is not enabled in {self.model.name}")
            steps.append(step)
            state = step.target or state
        return Trace(self.initial, tuple(steps))

    def end(self, path: Path) -> GlobalState | None:
        """Return the state at the end of a path; None after a handler has raised."""
        steps = self.trace(path).steps
        return steps[-1].target if steps else self.initial

    def shown(self, path: Path) -> dict[str, Json]:
        """Return the trace along a path as page data."""
        document = behaviour_document(self.model, self.trace(path))
        return page_data([Shown(title=self.model.name, document=document)])

    def choices(self, path: Path) -> list[Json]:
        """Return the steps enabled after a path, including those pruned by a bound."""
        state = self.end(path)
        if state is None:
            return []
        return [
            self._choice(state, place, step) for place, step in enumerate(self._successors(state))
        ]

    def _choice(self, state: GlobalState, place: int, step: Transition) -> dict[str, Json]:
        _, (recorded,) = record(self.model, Trace(state, (step,)))
        more = {
            "headline": parts_of(headline(recorded)),
            "place": place,
            "pruned_by": step.pruned_by,
        }
        found: dict[str, Json] = msgspec.to_builtins(recorded) | more
        return found | {"violates": []} if step.pruned_by else found

    def path_of(self, start: Path, steps: Sequence[Transition]) -> list[int]:
        """Return the path that continues ``start`` by ``steps``."""
        state, path = self.end(start), list(start)
        for step in steps:
            assert state is not None, "nothing follows a handler that raises"
            path.append(self._successors(state).index(step))
            state = step.target
        return path
