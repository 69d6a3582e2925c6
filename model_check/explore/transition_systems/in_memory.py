"""The search of a transition system that keeps every state as objects, in one process.

It runs the reference explorer's search and liveness check on the system's own states. It is used
for temporal properties, which need the whole graph, and for symmetry groups that are too large for
the codes of the batched search.
"""

from collections import Counter, deque
from dataclasses import replace
from functools import lru_cache, partial
from itertools import islice
from typing import Any, cast

import psutil

from paxiom.impl.protocol import Fairness
from paxiom.model_check.explore.clock import now
from paxiom.model_check.explore.diagnostics.growth import with_growth
from paxiom.model_check.explore.limits import OutOfMemory, infrequent_gc
from paxiom.model_check.explore.liveness.check import (
    Valuation,
    check_valuations,
    combine_results,
    first_violation,
)
from paxiom.model_check.explore.liveness.graph import (
    Action,
    Behaviour,
    Graph,
    GraphResult,
    fair_sccs,
)
from paxiom.model_check.explore.plan import Explorer, Options, Reduction, against_batches, plan
from paxiom.model_check.explore.reduction.symmetry import Symmetry
from paxiom.model_check.explore.reference.breadth_first import (
    NO_PROPERTY,
    BreadthFirstSearch,
    Finding,
)
from paxiom.model_check.explore.result import DIRECT, LivenessResult, Result, Violation
from paxiom.model_check.explore.transition_systems.actions import (
    RAISES,
    Actions,
    Move,
    move_order,
    state_order,
)
from paxiom.model_check.explore.transition_systems.audits import Auditor, Budget, with_symmetry
from paxiom.model_check.explore.transition_systems.orbits import Orbits
from paxiom.model_check.explore.verdict_checks import with_verdict_checks
from paxiom.model_check.model.errors import ModelError
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.purity.calls import poll
from paxiom.model_check.semantics.trace import Trace
from paxiom.spec.property import Property

LIVENESS_BYTES = 700  # what the liveness check needs for each state and each transition, roughly
LARGE = 50_000  # with this many states, the report says why only one core was used
MAX_SORT_KEYS = 4096  # how many states' sort keys an ordered search caches


@with_verdict_checks
def explore(model: Model, /, **keywords: Any) -> Result:
    """Visit every reachable state of a transition system, until a level has a violation."""
    options = Options(**keywords).with_default_memory()
    start_time = now() - options.seconds_spent
    is_symmetric = plan(model, options, Explorer.IN_MEMORY).uses(Reduction.SYMMETRY)
    group = Symmetry.of(model) if is_symmetric else None

    def run(*, ordered: bool) -> Result:
        search = InMemorySearch(model, group, start_time, ordered=ordered)
        with infrequent_gc():
            search.visit_all(options)
        if model.temporal_properties:
            search.require_memory_for_graph()
        result = search.result()
        search.calls.require_unchanged_variables()
        if options.workers is None and result.states >= LARGE:  # otherwise, the plan has said so
            return replace(result, worker_failure=against_batches(model, options))
        return result

    result = run(ordered=False)
    if result.violation or (result.liveness and result.liveness.exit is not None):
        # If an action loops over a set, the hash seed decides which trace is found. Sorting the
        # successors prevents that, but is slow, so only a second search does it.
        again = run(ordered=True)
        if again.verdict is result.verdict:
            return again
    return result


class InMemorySearch(BreadthFirstSearch):
    """A breadth-first search on the states of a transition system, instead of global states."""

    explorer = DIRECT
    parents: dict[Any, Any]  # the predecessor of each state; an initial state is its own

    def __init__(
        self,
        model: Model,
        group: Symmetry | None,
        start_time: float,
        *,
        ordered: bool,
    ) -> None:
        """Prepare the search; with ``ordered``, it visits the states in a canonical order."""
        self.calls = Actions(model)
        self.ordered = ordered
        self.order = lru_cache(MAX_SORT_KEYS)(state_order)  # a state succeeds many others
        if ordered:
            self.calls.initial.sort(key=self.order)
        super().__init__(model, self.calls.initial)
        self.start_time = start_time
        self.group = group
        self.orbits = Orbits(group) if group and group.order > 1 else None
        self.taken = Counter[int]()  # how often each action instance was taken
        self.expanded = 0
        self.budget = Budget.full()
        self.auditor = Auditor(self.calls, group)
        self.auditor.test_initial_states()

    def moves(self, state: Any) -> list[Move]:
        """Return the distinct steps from ``state``, whether or not a bound prunes them."""
        moves = self.calls.moves(state)
        if len(dict(moves)) == len(moves):  # no action instance has a choice
            return moves
        if self.ordered:
            return sorted({*moves}, key=partial(move_order, order=self.order))
        return [*dict.fromkeys(moves)]

    def _add_initial(self, start: Any) -> None:
        self.calls.require_within_bounds(start)
        self._add(start, start, self.frontier)

    def _add(self, state: Any, parent: Any, level: deque[Any]) -> None:
        if self.orbits and not self.orbits.add(state):
            return
        poll()
        self.parents[state] = parent
        level.append(state)
        self._record_violations(self.calls.broken_invariants(state), state, None)

    def visit_next(self) -> None:
        """Expand the next state; audit it if it is sampled, or the first to take an action."""
        state = self.frontier.popleft()
        known_actions = len(self.taken)
        self.auditor.test_purity(state, self.expanded, self.budget)
        try:
            moves = self.moves(state)
            for move in moves:
                self._take(state, move)
        except ModelError:
            raise
        except Exception:
            self.calls.audit(state)  # explains that a successor is not an immutable value
            raise
        for prop in self.terminal_properties:
            is_terminal = all(after == state for _, after in moves)
            if is_terminal and not self.calls.holds(prop, prop.predicate, state):
                self._record_violations([prop], state, None)
        if not self.violations:  # a violation is real in any case
            self.auditor.test_symmetry(state, self.expanded, self.budget)
            if len(self.taken) > known_actions:
                self.auditor.test_novel(state, self.expanded)
        self.expanded += 1

    def _take(self, state: Any, move: Any) -> None:
        number, after = move
        if after is RAISES:
            self.violations.append(Finding(NO_PROPERTY, state, move))
            return
        if after not in self.parents:
            if bound := self.calls.exceeded_bound(after):
                self.pruned[bound] += 1
                return
            self._add(after, state, self.next_level)
        self.taken[number] += 1
        for prop in self.calls.action_properties:
            if not self.calls.holds(prop, prop.predicate, state, after):
                self._record_violations([prop], state, move)

    def trace_to(self, state: Any, last: Any = None) -> Trace:
        """Return a shortest trace to a state, followed by the move ``last`` if given."""
        moves = [last] if last else []
        while self.parents[state] != state:
            moves.append((None, state))
            state = self.parents[state]
        return self.calls.replay(state, moves[::-1])

    def is_reached(self, goal: Property) -> bool:
        """Whether a visited state satisfies a ``@reachable`` property."""
        for state in self.parents:
            poll()
            if self.calls.holds(goal, goal.predicate, state):
                return True
        return False

    def max_multiplicity(self) -> int:
        """Return 0: there are no messages."""
        return 0

    def result(self) -> Result:
        """Check the temporal properties if the search is complete, and return the result."""
        self.transitions = self.taken.total()
        self.actions = self.calls.by_name(self.taken)
        result = with_symmetry(super().result(), self.group, self.budget)
        return with_growth(self.model, result, [[*self.parents]]) if result.is_partial else result

    # --- temporal properties -------------------------------------------------------------------

    def require_memory_for_graph(self) -> None:
        """Stop the search unless the state graph is likely to fit into memory."""
        size = LIVENESS_BYTES * (len(self.parents) + self.taken.total())
        memory = psutil.Process().memory_info().rss + size
        if not self.stopped and self.limits.reached(memory=memory):
            gigabytes = (self.limits.max_memory or 0) / 1e9
            self.stopped = OutOfMemory(
                f"the liveness check would exceed {gigabytes:.2f} GB of memory"
            )

    def check_liveness(self) -> tuple[LivenessResult | None, Violation | None]:
        """Check the temporal properties, given all states within the bounds."""
        if not self.model.temporal_properties:
            return None, None
        graph, states = self._graph(len(self.parents))
        results = [
            (prop, self._check(graph, states, prop)) for prop in self.model.temporal_properties
        ]
        # Without a bound, every finite behaviour can be extended to a fair one.
        is_fair = not graph.beyond or any(fair_sccs(graph, graph.reached.keys()))
        trace = partial(self._trace, states)
        return combine_results(self.model, results, trace, has_fair_behaviour=is_fair)

    def violation_in_part(self, expanded: int) -> Violation | None:
        """Check the temporal properties on the first ``expanded`` states."""
        graph, states = self._graph(expanded)
        check = partial(self._check, graph, states)
        return first_violation(self.model, check, partial(self._trace, states))

    def _check(self, graph: Graph, states: list[Any], prop: Property) -> GraphResult:
        def valuation(state: Any) -> Valuation:
            self.poll()
            start = self.calls.holds(prop, prop.after, state) if prop.after else True
            return Valuation(
                goal=self.calls.holds(prop, prop.predicate, state), start=start, down=False
            )

        return check_valuations(graph, prop, [*map(valuation, states)])

    def _trace(self, states: list[Any], behaviour: Behaviour) -> Trace:
        path = (*behaviour.stem, *(behaviour.cycle or ()))
        start, *targets = [states[source] for source, _ in path] + [states[behaviour.end]]
        numbers = (cast("int", action) for _, action in path)
        replayed = self.calls.replay(start, zip(numbers, targets, strict=True))
        is_lasso = behaviour.cycle is not None
        return replace(replayed, cycle_start=len(behaviour.stem) if is_lasso else None)

    def _graph(self, expanded: int) -> tuple[Graph, list[Any]]:
        """Return the graph of the first ``expanded`` states, and its states by their numbers."""
        numbers = {state: number for number, state in enumerate(self.parents)}
        steps: list[Any] = []
        for state in islice(self.parents, expanded):
            self.poll()
            moves = self.moves(state)
            steps.append([(numbers.setdefault(to, len(numbers)), action) for action, to in moves])
        beyond = frozenset(range(len(steps), len(numbers)))
        steps += [()] * len(beyond)
        strengths = (self.calls.system.fairness(event.timer) for event in self.calls.events)
        fair: dict[Action, Fairness] = {
            number: strength
            for number, strength in enumerate(strengths)
            if strength is not Fairness.NONE
        }
        initial = tuple(range(len(self.calls.initial)))
        return Graph(steps, fair, beyond, initial, poll=self.poll), [*numbers]
