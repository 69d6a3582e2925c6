"""Search a transition system by calling its actions directly.

The engine and the reference explorer cache each call to the model's code and check its purity. That
pays off when many global states share a local state. A transition system has one state, so no
cached result is ever used twice. This module therefore runs the reference explorer's search and
liveness check on the system's own states, with one plain call for each action and predicate.

The reference semantics *audits* the first states, and then a sample: it repeats the calls with all
its checks, and must find the same successors and truth values. It also audits each state in which a
call raises or returns something unusual, and each state of a trace. So a counterexample is checked
in full, whereas HOLDS assumes that the model is also pure in the states that were not audited.

With ``symmetry=``, the search keeps one state for each orbit: see :mod:`..transition_systems.orbits`.
"""

from collections import Counter, deque
from collections.abc import Callable, Iterable
from dataclasses import replace
from functools import lru_cache, partial
from itertools import islice
from typing import Any, cast

import psutil

from paxiom.impl.protocol import Fairness
from paxiom.impl.transition_system import TransitionSystem, arguments_of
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
from paxiom.model_check.explore.plan import Explorer, Options, Reduction, plan
from paxiom.model_check.explore.reduction.symmetry import Symmetry
from paxiom.model_check.explore.reference.breadth_first import BreadthFirstSearch
from paxiom.model_check.explore.result import DIRECT, LivenessResult, Result, Verdict, Violation
from paxiom.model_check.explore.transition_systems.orbits import Orbits
from paxiom.model_check.explore.verdict_checks import with_verdict_checks
from paxiom.model_check.model.environment import Bound, Status
from paxiom.model_check.model.errors import ModelError
from paxiom.model_check.model.json_values import sort_key, to_json
from paxiom.model_check.model.model import Model, kind_name
from paxiom.model_check.semantics.budgets import initial_budgets
from paxiom.model_check.semantics.declarations import Fire, LocalState
from paxiom.model_check.semantics.global_state import (
    GlobalState,
    Transition,
    observation,
    successors,
    violated_by_state,
)
from paxiom.model_check.semantics.outcomes import local_events
from paxiom.model_check.semantics.purity.calls import (
    MAX_ALTERNATIVES,
    call_pure,
    call_user_code,
    evaluate,
    intern,
    poll,
)
from paxiom.model_check.semantics.trace import Trace
from paxiom.spec.property import Kind, Property, truth

AUDIT_CALLS = 10_000  # every state is audited until that has repeated this many calls
AUDIT_FIRST, AUDIT_EVERY = 16, 4096  # in any case, audit the first 16 states and every 4,096th
SAMPLED_SYMMETRY = (
    "symmetry is assumed, because it was tested in only a sample of the states; to get HOLDS, "
    "give --no-symmetry, or check a smaller instance"
)
LIVENESS_BYTES = 700  # what the liveness check needs for each state and each transition, roughly
RAISES = object()  # the successor of a step whose action raises an exception
MAX_SORT_KEYS = 4096  # how many states' sort keys an ordered search caches

Move = tuple[int, Any]  # the number of an action instance, and a successor


@with_verdict_checks
def explore(model: Model, /, **keywords: Any) -> Result:
    """Visit every reachable state of a transition system, until a level has a violation."""
    options = Options(**keywords).with_default_memory()
    start_time = now() - options.seconds_spent
    is_symmetric = plan(model, options, Explorer.DIRECT).uses(Reduction.SYMMETRY)
    group = Symmetry.of(model) if is_symmetric else None

    def run(*, ordered: bool) -> Result:
        search = DirectSearch(model, group, ordered=ordered)
        search.start_time = start_time  # for both searches
        with infrequent_gc():
            search.visit_all(options)
        if model.temporal_properties:
            search.require_memory_for_graph()
        return search.result()

    result = run(ordered=False)
    if result.violation or (result.liveness and result.liveness.exit):
        # If an action loops over a set, the hash seed decides which trace is found. Sorting the
        # successors prevents that, but is slow, so only a second search does it.
        again = run(ordered=True)
        if again.verdict is result.verdict:
            return again
    return result


class DirectSearch(BreadthFirstSearch):
    """A breadth-first search on the states of a transition system, instead of global states."""

    explorer = DIRECT
    parents: dict[Any, Any]  # the predecessor of each state; an initial state is its own

    def __init__(
        self,
        model: Model,
        group: Symmetry | None,
        *,
        ordered: bool,
    ) -> None:
        """Prepare the search; with ``ordered``, it visits the states in a canonical order."""
        system = model.protocol
        assert isinstance(system, TransitionSystem)
        self.system = system
        self.ordered = ordered
        (self.observe,) = model.observers
        self.initial = _initial(system)
        self.order = lru_cache(MAX_SORT_KEYS)(_order)  # a state is the successor of many others
        if ordered:
            self.initial.sort(key=self.order)
        super().__init__(model, self.initial)
        local = self.global_state(self.initial[0]).locals[0]
        self.events = [each for each in local_events(model, local) if isinstance(each, Fire)]
        self.calls = [
            (number, system.actions[kind_name(each.timer)].method, arguments_of(each.timer))
            for number, each in enumerate(self.events)
        ]
        self.invariants, self.action_properties = (
            [prop for prop in model.properties if prop.kind is kind]
            for kind in (Kind.ALWAYS, Kind.STEP)
        )
        self.taken = [0] * len(self.events)  # how often each action instance was taken
        self.expanded = self.audited_calls = 0
        self.orbits = None
        if group and group.order > 1:
            self.orbits = Orbits(group, (call[1:] for call in self.calls))
            self.orbits.test_initial(self.initial)

    # --- plain calls ---------------------------------------------------------------------------

    def moves(self, state: Any) -> list[Move]:
        """Return the steps from ``state``, whether or not a bound prunes them."""
        system, moves = self.system, []
        previous, has_choice = -1, False
        try:
            for number, method, arguments in self.calls:
                for after in method(system, state, *arguments):
                    moves.append((number, after))
                    if number == previous:
                        has_choice = True
                        if len(moves) > MAX_ALTERNATIVES:
                            raise OverflowError  # noqa: TRY301 - the generator may be endless
                    previous = number
            if has_choice and self.ordered:
                return sorted({*moves}, key=lambda move: (move[0], self.order(move[1])))
            if has_choice:
                return [*dict.fromkeys(moves)]
        except (Exception, SystemExit):  # noqa: BLE001 - the checked calls raise it again
            return self._checked_moves(state)
        return moves

    def holds(self, prop: Property, predicate: Callable[..., bool], *states: Any) -> bool:
        """Evaluate the predicate or the premise of a property."""
        try:
            value: object = predicate(*map(self.observe, states))
        except (Exception, SystemExit):  # noqa: BLE001 - the checked call raises it again
            value = None
        return value if type(value) is bool else self._checked_holds(prop, predicate, *states)

    def exceeded_bound(self, state: Any) -> str | None:
        """Return the name of the first bound that ``state`` exceeds, if any."""
        for bound in self.model.bounds:
            if not call_user_code(lambda: f"a bound on {state!r}", _is_within, bound, state):
                return bound.name
        return None

    # --- checked calls -------------------------------------------------------------------------

    def global_state(self, state: Any) -> GlobalState:
        """Return the global state whose only node is in ``state``."""
        intern(self.model._cache["state", 0], lambda: "the state", state)
        local = LocalState(Status.UP, state)
        return GlobalState((local,), frozenset(), None, initial_budgets(self.model))

    def _transitions(self, state: Any) -> dict[Move, Transition]:
        numbers = {event: number for number, event in enumerate(self.events)}
        return {
            (numbers[step.event], RAISES if step.outcome.error else step.outcome.local.state): step
            for step in successors(self.model, self.global_state(state))
            if isinstance(step.event, Fire)
        }

    def _checked_moves(self, state: Any) -> list[Move]:
        moves = [*self._transitions(state)]
        self.violations += [(-1, state, cast("Any", each)) for each in moves if each[1] is RAISES]
        return [each for each in moves if each[1] is not RAISES]

    def _checked_holds(self, prop: Property, predicate: Callable[..., bool], *states: Any) -> bool:
        observed = (observation(self.model, self.global_state(each).locals[0]) for each in states)
        return evaluate(lambda: f"property {prop.name!r}", predicate, *observed)

    def audit(self, state: Any) -> None:
        """Repeat the calls for ``state`` with all checks; raise ModelError if a result differs."""
        broken = [prop for prop in self.invariants if not self.holds(prop, prop.predicate, state)]
        if broken != violated_by_state(self.model, self.global_state(state)):
            raise self._impure(state)
        if broken:  # the search never expands such a state
            return
        checked = [each for each in self._transitions(state) if each[1] is not RAISES]
        calls: list[tuple[Any, ...]] = []
        for prop in self.model.properties:
            if prop.kind is Kind.STEP:
                within = (after for _, after in checked if not self.exceeded_bound(after))
                calls += [(prop, prop.predicate, state, after) for after in within]
            elif prop.kind is not Kind.ALWAYS:
                calls += [(prop, test, state) for test in (prop.predicate, prop.after) if test]
        self.audited_calls += len(self.calls) + len(self.invariants) + len(checked) + len(calls)
        if set(checked) != set(self.moves(state)) or any(
            self.holds(*call) != self._checked_holds(*call) for call in calls
        ):
            raise self._impure(state)

    def _impure(self, state: Any) -> ModelError:
        return ModelError(
            f"{self.model.name}: the same input gave two outputs in state {state!r}. Actions and "
            "properties must be pure functions of their arguments; --reference checks every call"
        )

    def replay(self, start: Any, moves: Iterable[tuple[int | None, Any]]) -> Trace:
        """Return a trace, and audit its states. In ``moves``, None stands for any action."""
        state, steps = start, []
        self.audit(start)
        for number, after in moves:
            enabled = self._transitions(state).items()
            step = next((s for (n, to), s in enabled if to == after and number in (n, None)), None)
            if step is None:
                raise self._impure(state)
            if step.pruned_by:
                step = replace(step, target=self.global_state(after))
            elif step.target:
                self.audit(after)
            state = after
            steps.append(step)
        return Trace(self.global_state(start), tuple(steps))

    # --- the search ----------------------------------------------------------------------------

    def _add_initial(self, start: Any) -> None:
        if self.model.bounds and (bound := self.exceeded_bound(start)):
            raise ModelError(f"an initial state is outside the bound {bound!r}: {start!r}")
        self._add(start, start, self.frontier)

    def _add(self, state: Any, parent: Any, level: deque[Any]) -> None:
        if self.orbits and not self.orbits.add(state):
            return
        poll()
        self.parents[state] = parent
        level.append(state)
        for prop in self.invariants:
            if not self.holds(prop, prop.predicate, state):
                self._record_violations([prop], state, None)

    def visit_next(self) -> None:
        """Expand the next state; audit it if it is sampled, or the first to take an action."""
        state, parents, taken = self.frontier.popleft(), self.parents, self.taken
        self.expanded += 1
        is_early = self.expanded <= AUDIT_FIRST or self.audited_calls < AUDIT_CALLS
        if is_early or not self.expanded % AUDIT_EVERY:
            self.audit(state)
        has_new_action, moves = False, self.moves(state)
        for move in moves:
            number, after = move
            try:
                is_new = after not in parents
            except Exception:
                self.audit(state)  # explains that the successor is not an immutable value
                raise
            if is_new:
                if self.model.bounds and (bound := self.exceeded_bound(after)):
                    self.pruned[bound] += 1
                    continue
                self._add(after, state, self.next_level)
            if not taken[number]:
                has_new_action = True
            taken[number] += 1
            for prop in self.action_properties:
                if not self.holds(prop, prop.predicate, state, after):
                    self._record_violations([prop], state, cast("Any", move))
        for prop in self.terminal_properties:
            if all(to == state for _, to in moves) and not self.holds(prop, prop.predicate, state):
                self._record_violations([prop], state, None)
        if has_new_action:
            self.audit(state)
        self._test_symmetry(state, is_novel=has_new_action)

    def _test_symmetry(self, state: Any, *, is_novel: bool) -> None:
        if self.orbits and not self.violations:  # a violation is real in any case
            self.orbits.test(state, is_novel=is_novel)

    def trace_to(self, state: Any, last: Any = None) -> Trace:
        """Return a shortest trace to a state, followed by the move ``last`` if given."""
        moves = [last] if last else []
        while self.parents[state] != state:
            moves.append((None, state))
            state = self.parents[state]
        return self.replay(state, moves[::-1])

    def is_reached(self, goal: Property) -> bool:
        """Whether a visited state satisfies a ``@reachable`` property."""
        for state in self.parents:
            poll()
            if self.holds(goal, goal.predicate, state):
                return True
        return False

    def max_multiplicity(self) -> int:
        """Return 0: there are no messages."""
        return 0

    def result(self) -> Result:
        """Check the temporal properties if the search is complete, and return the result."""
        self.transitions = sum(self.taken)
        for event, count in zip(self.events, self.taken, strict=True):
            self.actions += Counter({kind_name(event.timer): count})
        result = replace(super().result(), symmetry=self.orbits.group.order if self.orbits else 1)
        if self.orbits and not (self.orbits.is_test_complete or result.violation):
            verdict = Verdict.PASSED if result else result.verdict
            result = replace(result, verdict=verdict, inexact=SAMPLED_SYMMETRY)
        return with_growth(self.model, result, [[*self.parents]]) if result.is_partial else result

    # --- temporal properties -------------------------------------------------------------------

    def require_memory_for_graph(self) -> None:
        """Stop the search unless the state graph is likely to fit into memory."""
        size = LIVENESS_BYTES * (len(self.parents) + sum(self.taken))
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
        results = [(x, self._check(graph, states, x)) for x in self.model.temporal_properties]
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
            start = self.holds(prop, prop.after, state) if prop.after else True
            return Valuation(goal=self.holds(prop, prop.predicate, state), start=start, down=False)

        return check_valuations(graph, prop, [*map(valuation, states)])

    def _trace(self, states: list[Any], behaviour: Behaviour) -> Trace:
        path = (*behaviour.stem, *(behaviour.cycle or ()))
        start, *targets = (states[number] for number in (*(at for at, _ in path), behaviour.end))
        numbers = (cast("int", action) for _, action in path)
        replayed = self.replay(start, zip(numbers, targets, strict=True))
        is_lasso = behaviour.cycle is not None
        return replace(replayed, cycle_start=len(behaviour.stem) if is_lasso else None)

    def _graph(self, expanded: int) -> tuple[Graph, list[Any]]:
        """Return the graph of the first ``expanded`` states, and those with all others found."""
        numbers = {state: number for number, state in enumerate(self.parents)}
        steps: list[Any] = []
        for each in islice(self.parents, expanded):
            self.poll()
            steps.append([(numbers.setdefault(to, len(numbers)), n) for n, to in self.moves(each)])
        beyond = frozenset(range(len(steps), len(numbers)))
        steps += [()] * len(beyond)
        strengths = (self.system.fairness(event.timer) for event in self.events)
        fair: dict[Action, Fairness] = {
            number: each for number, each in enumerate(strengths) if each is not Fairness.NONE
        }
        initial = tuple(range(len(self.initial)))
        return Graph(steps, fair, beyond, initial, poll=self.poll), [*numbers]


def _initial(system: TransitionSystem[Any]) -> list[Any]:
    """Return the distinct initial states."""

    def where() -> str:
        return f"{type(system).__name__}.initial()"

    def collect(states: Iterable[Any]) -> tuple[Any, ...]:
        return tuple(islice(states, MAX_ALTERNATIVES + 1))

    pure = partial(call_pure, convert=collect, unordered=set)
    states = call_user_code(where, pure, where, system.initial)
    if not 0 < len(states) <= MAX_ALTERNATIVES:
        raise ModelError(f"{where()} must yield 1 to {MAX_ALTERNATIVES:,} states")
    known: dict[Any, Any] = {}
    for each in states:
        intern(known, lambda: f"{where()}: the state", each)
    return [*known]


def _is_within(bound: Bound, state: Any) -> bool:
    return truth(bound.within(state))


def _order(value: object) -> tuple[Any, ...]:
    return sort_key(to_json(value))
