"""The first attempt at a check: the reference explorer, for a fixed amount of work.

That finishes a small model in less time than the engine takes to load. The attempt is made even if
the kernel is cached, and counts work, not time, so its result is the same on every machine.
"""

from collections.abc import Iterable
from dataclasses import replace
from functools import partial
from itertools import islice, product
from operator import call
from typing import Any

from paxiom.model_check.explore.limits import OutOfStates
from paxiom.model_check.explore.plan import Explorer, Options, Reduction, plan
from paxiom.model_check.explore.reduction.symmetry import Symmetry
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.explore.reference.breadth_first import BreadthFirstSearch
from paxiom.model_check.explore.result import Result
from paxiom.model_check.explore.verdict_checks import RunSearch
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.outcomes import OUTCOMES
from paxiom.model_check.semantics.states import GlobalState

# A unit of work is one transition, about 50 µs. The rest is weighted by its measured cost.
MAX_WORK = 6_000
CALL_WORK = 4
PROPERTY_WORK = 0.5
POLL_WORK = 0.5
UNREDUCED = "a search this small runs in plain Python, without symmetry or reduction"


class _TooLargeError(Exception):
    """The model is one for the engine."""


def explore(model: Model, options: Options, run: RunSearch = call) -> Result | None:
    """Search a small model; return None if it is not small, or has more than ``max_states``.

    The search after GST is not limited, since the engine would run the same one. Only that search
    uses symmetry, but if the engine would use it, the initial states and handlers must respect it.
    ``run`` is called with the search and its arguments.
    """
    symmetry = plan(model, options, Explorer.ENGINE).uses(Reduction.SYMMETRY)
    attempt = partial(_Attempt, symmetry=symmetry)
    try:
        return run(partial(reference.explore, new_search=attempt), model, options.started())
    except _TooLargeError:
        return None


class _Attempt(BreadthFirstSearch):
    explorer = "plain"

    def __init__(self, model: Model, starts: Iterable[GlobalState], *, symmetry: bool) -> None:
        super().__init__(model, starts)
        self.symmetry = Symmetry.of(model) if symmetry else None
        self.calls = OUTCOMES.of(model)
        self._polls = 0

    def _record_violations(self, *arguments: Any) -> None:
        super()._record_violations(*arguments)
        self._require_small()  # at each step, since one state may have very many

    def visit_all(self, options: Options) -> None:
        super().visit_all(options)
        if isinstance(self.stopped, OutOfStates) and not (self.violations or self.part_violation):
            raise _TooLargeError  # with its reductions, the engine may need fewer states

    def poll(self) -> None:
        self._polls += 1
        super().poll()
        self._require_small()

    def _require_small(self) -> None:
        evaluations = len(self.parents) * len(self.model.properties)
        work = self.transitions + CALL_WORK * len(self.calls) + PROPERTY_WORK * evaluations
        # The level of a violation must be finished, since it may violate an earlier property too.
        allowed = MAX_WORK * (2 if self.violations else 1)
        if work + POLL_WORK * self._polls > allowed:
            raise _TooLargeError

    def result(self) -> Result:
        if self.symmetry and not self.stopped:
            with self.watch.guarding():
                self._check_symmetry(self.symmetry)
        return replace(super().result(), unreduced_reason=UNREDUCED)

    def _check_symmetry(self, symmetry: Symmetry) -> None:
        for start in self.states.starts:
            symmetry.check_initial_state(start)
        for rename, (node, local, event) in product(symmetry.generators, self.calls):
            symmetry.check_outcomes(rename, node, local, event)
        expanded = islice(self.parents, len(self.parents) - len(self.frontier))
        node_states = dict.fromkeys(
            pair for state in expanded for pair in zip(self.model.nodes, state.locals, strict=True)
        )
        for rename, (node, local) in product(symmetry.generators, node_states):
            symmetry.check_local_events(rename, node, local)
