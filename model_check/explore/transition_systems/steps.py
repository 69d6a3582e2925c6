"""The steps from a block of states, found by columns or by plain calls.

Both ways fill the same structure with the same content, so that either can confirm the other.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Sequence
from enum import Enum, auto
from functools import partial
from itertools import chain, compress, count, repeat
from operator import itemgetter, not_
from typing import Any, NamedTuple

import numpy as np

from paxiom.impl.interruptions import reraise_interruption
from paxiom.model_check.explore.transition_systems.actions import (
    RAISES,
    Actions,
    Call,
    Move,
    read_by,
    seldom_polled,
)
from paxiom.model_check.explore.transition_systems.code_arrays import (
    WORD,
    Indices,
    Words,
    are_equal,
    as_bytes,
    distinct,
    from_numbers,
    slots_of,
)
from paxiom.model_check.explore.transition_systems.columns.blocks import Block, Flips, Successor
from paxiom.model_check.explore.transition_systems.columns.evaluator import Evaluator
from paxiom.model_check.explore.transition_systems.columns.values import (
    Case,
    Lanes,
    NotFollowed,
    Value,
    cases,
)
from paxiom.model_check.semantics.annotations import type_error
from paxiom.model_check.semantics.purity.calls import intern, poll
from paxiom.spec.property import Property

HASH_BITS = 32  # a sum of such hashes is exact as a float
Test = tuple[Property, Callable[..., bool]]  # a property, with its predicate or its premise


class Outcome(Enum):
    """What an action instance may do in a state."""

    MOVES = auto()  # it has an edge
    STUTTERS = auto()
    RAISES = auto()
    BREAKS = auto()  # the detail is the action property; on a pruned step, it may be an invariant
    IS_PRUNED = auto()  # the detail is the bound, and a number that it prunes more steps than
    EXITS = auto()  # the detail is the truth of each test in a successor that is pruned
    HAS_NEW_FACT = auto()  # then the instance has no edges in that state


class Mark(NamedTuple):
    """An outcome of an action instance."""

    outcome: Outcome
    action: int
    detail: Any = None


class Edges(NamedTuple):
    """Distinct steps that change a state. A parent is a lane."""

    parents: Indices
    actions: Indices
    codes: Words


class Steps:
    """What some action instances do in some lanes.

    Attributes:
        marks: The lanes that have each mark.
        parts: The edges, in any number of arrays.
        teachers: Lanes with a new fact, among them the first lane with each.
    """

    def __init__(self, block: Block) -> None:
        self.block = block
        self.marks: dict[Mark, Lanes] = defaultdict(int)
        self.teachers = 0
        self.parts: list[Edges] = []

    def add(self, other: Steps) -> None:
        """Add the steps of other instances."""
        self.marks |= other.marks
        self.teachers |= other.teachers
        self.parts += other.parts

    def edges(self) -> Edges:
        """Return all edges, in any order."""
        if len(self.parts) != 1:
            none = np.zeros(0, np.int64)
            parts = zip(
                *self.parts, (none, none, np.zeros((len(self.block.codes), 0), WORD)), strict=True
            )
            self.parts = [Edges(*(np.concatenate(arrays, axis=-1) for arrays in parts))]
        return self.parts[0]

    def marked(self, outcome: Outcome) -> Iterator[tuple[Mark, Lanes]]:
        """Yield the marks of an outcome that some lanes have."""
        return (
            (mark, some) for mark, some in self.marks.items() if mark.outcome is outcome and some
        )

    def lanes_with(self, *outcomes: Outcome) -> Lanes:
        """Return the lanes that have one of some outcomes."""
        lanes = 0
        for mark, some in self.marks.items():
            if mark.outcome in outcomes:
                lanes |= some
        return lanes

    def lanes_unlike(self, other: Steps) -> Lanes:
        """Return the lanes whose marks differ, or the hashes of their edges."""
        lanes = self.block.lanes_at(np.flatnonzero(self.hashes() != other.hashes()))
        for mark in self.marks.keys() | other.marks.keys():
            lanes |= self.marks.get(mark, 0) ^ other.marks.get(mark, 0)
        return lanes

    def hashes(self) -> Indices:
        """Return a hash of the edges of each lane, in which their order has no part."""
        parents, _, codes = self.edges()
        return np.bincount(parents, slots_of(codes, HASH_BITS), self.block.size)

    def listed(self, lanes: Lanes) -> Counter[tuple[Any, ...]]:
        """Return the edges and marks of a few lanes. Each begins with its lane."""
        parents, actions, codes = self.edges()
        chosen = np.flatnonzero(self.block.flags(lanes).take(parents))
        columns = parents[chosen].tolist(), actions[chosen].tolist(), as_bytes(codes[:, chosen])
        found: Counter[tuple[Any, ...]] = Counter(zip(*columns, strict=True))
        for mark, some in self.marks.items():
            if some & lanes:
                found.update((lane, mark) for lane in self.block.indices(some & lanes).tolist())
        return found


class FollowedSteps(Steps):
    """The steps of one action instance, by columns. Raises whatever the evaluator does."""

    def __init__(
        self, block: Block, actions: Actions, call: Call, exit_tests: Sequence[Test], lanes: Lanes
    ) -> None:
        super().__init__(block)
        assert isinstance(block.python, Evaluator)
        self._evaluator = evaluator = block.python
        self._actions = actions
        self._exit_tests = exit_tests
        self._number, method, parameters = call
        self._pruned: list[Case] = []
        self._layers: list[tuple[Lanes, Flips]] = []  # each has at most one successor in a lane
        system, *given = map(evaluator.lifted, (actions.system, *parameters))
        successors = evaluator.follow(method, [system, block.value, *given], lanes)
        evaluator.iterator(successors, lanes).run(self._take, lanes)
        unknown = self.marks[Mark(Outcome.HAS_NEW_FACT, self._number)]
        for some, flips in self._layers:
            self._mark(Outcome.MOVES, some & ~unknown)
            parents, codes = block.flipped(some & ~unknown, flips)
            self.parts.append(Edges(parents, np.full(len(parents), self._number), codes))

    def _mark(self, outcome: Outcome, lanes: Lanes, detail: Any = None) -> None:
        self.marks[Mark(outcome, self._number, detail)] |= lanes

    def _take(self, after: Value, lanes: Lanes) -> Lanes:
        within = lanes
        for bound in self._actions.model.bounds:
            outside = within ^ decide(self._evaluator, bound.within, [after], within)
            if outside:
                self._prune(bound.name, after, outside)
                within ^= outside
                if not within:
                    return lanes
        for prop in self._actions.action_properties:
            states = [self.block.value, after]
            true = holds(self._evaluator, self._actions, prop.predicate, states, within)
            self._mark(Outcome.BREAKS, within ^ true, prop)
        self._add_successor(Successor(self.block, after, within), within)
        return lanes

    def _prune(self, bound: str, after: Value, lanes: Lanes) -> None:
        for some, earlier in self._pruned:
            if some & lanes:
                repeated = self._evaluator.equal(after, earlier, some & lanes)
                self._evaluator.order.show(repeated)  # the first stands for those that equal it
                lanes ^= repeated
        if not lanes:
            return
        self._pruned.append((lanes, after))
        for prop in self._actions.model.beyond_bounds:  # if one raises, plain calls take over
            states = read_by(prop, self.block.value, after)
            true = holds(self._evaluator, self._actions, prop.predicate, states, lanes)
            self._mark(Outcome.BREAKS, lanes ^ true, prop)
        if self._exit_tests:
            rows: list[Case] = [(lanes, ())]
            for _, test in self._exit_tests:
                true = holds(self._evaluator, self._actions, test, [after], lanes)
                outcomes = (true, True), (lanes ^ true, False)
                rows = [
                    (some & other, (*row, truth))
                    for some, row in rows
                    for other, truth in outcomes
                    if some & other
                ]
            for some, truths in rows:
                self._mark(Outcome.EXITS, some, truths)
        others = 0
        while lanes:
            already = self.marks[Mark(Outcome.IS_PRUNED, self._number, (bound, others))]
            self._mark(Outcome.IS_PRUNED, lanes, (bound, others))
            lanes &= already
            others += 1

    def _add_successor(self, successor: Successor, lanes: Lanes) -> None:
        changed = successor.unknown
        for flipping in successor.flips.values():
            changed |= flipping
        self._mark(Outcome.STUTTERS, lanes ^ changed)
        self._mark(Outcome.HAS_NEW_FACT, successor.unknown)
        self.teachers |= successor.first_unknown
        for some, flips in self._layers:
            changed ^= _agreeing(successor.flips, flips, some & changed)
        self._evaluator.spend(len(self._layers) // 4)
        if not changed:
            return
        free = (index for index, (some, _) in enumerate(self._layers) if not some & changed)
        index = next(free, len(self._layers))
        if index == len(self._layers):
            self._layers.append((0, {}))
        some, flips = self._layers[index]
        self._layers[index] = some | changed, flips
        for position, flipping in successor.flips.items():
            flips[position] = flips.get(position, 0) | flipping & changed


def _agreeing(first: Flips, second: Flips, lanes: Lanes) -> Lanes:
    """Return the lanes in which two successors have the same code."""
    for position in chain(first, second):
        if not lanes:
            break
        lanes ^= lanes & (first.get(position, 0) ^ second.get(position, 0))
    return lanes


def decide(evaluator: Evaluator, function: Any, arguments: list[Value], lanes: Lanes) -> Lanes:
    """Return the lanes in which a function returns True. It must return False in the others."""
    result = evaluator.follow(function, arguments, lanes)
    if any(type(truth) is not bool for _, truth in cases(result, lanes)):
        raise NotFollowed("its result is not of the class bool. Wrap it in bool()").locate(
            function, function.__code__.co_firstlineno
        )
    return evaluator.truth(result, lanes)


def observed(evaluator: Evaluator, actions: Actions, state: Value, lanes: Lanes) -> Value:
    """Return what the properties see of some states."""
    observe = evaluator.admit(actions.model.observers[0], is_constant=True)
    return evaluator.evaluate(observe, [state], {}, lanes)


def holds(
    evaluator: Evaluator, actions: Actions, test: Any, states: list[Value], lanes: Lanes
) -> Lanes:
    """Return the lanes in which the predicate or the premise of a property is true."""
    arguments = [observed(evaluator, actions, state, lanes) for state in states]
    return decide(evaluator, test, arguments, lanes)


def calls_by_lane(
    block: Block, actions: Actions, wanted: dict[int, Lanes]
) -> dict[int, list[Call]]:
    """Return the action instances that each lane wants. Lanes may share their list."""
    by_lanes = defaultdict(list)
    for number, lanes in wanted.items():
        by_lanes[lanes].append(actions.calls[number])
    by_lane: dict[int, list[Call]] = {}
    for lanes, calls in by_lanes.items():
        for lane in block.indices(lanes).tolist():
            by_lane[lane] = by_lane[lane] + calls if lane in by_lane else calls
    return by_lane


class PlainSteps(Steps):
    """The steps of some action instances, each in its own lanes, by plain calls."""

    def __init__(
        self,
        block: Block,
        actions: Actions,
        wanted: dict[int, Lanes],
        exit_tests: Sequence[Test] = (),
        known_moves: dict[int, list[Move]] | None = None,
    ) -> None:
        """If there are ``known_moves`` for each lane, no action is called."""
        super().__init__(block)
        self._actions = actions
        self._exit_tests = exit_tests
        self._known_moves = known_moves
        self._calls = calls_by_lane(block, actions, wanted)
        self._marked: dict[Mark, list[int]] = defaultdict(list)
        self._parents: list[int] = []  # of each step whose successor has a code
        self._taken: list[int] = []  # likewise
        self._targets: list[int] = []  # likewise
        for lanes, _, states in block.chunks(block.lanes_at(list(self._calls))):
            self._expand(lanes, states)
        self.marks.update({mark: block.lanes_at(lanes) for mark, lanes in self._marked.items()})
        self.teachers = self.lanes_with(Outcome.HAS_NEW_FACT)
        if self._parents:
            self._add_edges()

    def _moves(self, lane: int, state: Any) -> list[Move]:
        if self._known_moves:
            numbers = {number for number, _, _ in self._calls[lane]}
            return [move for move in self._known_moves[lane] if move[0] in numbers]
        return self._actions.untyped_moves(state, self._calls[lane])

    def _expand(self, lanes: list[int], states: list[Any]) -> None:
        """Add the steps of some lanes. After a fault, go through them one by one, to explain it."""
        actions = self._actions
        try:
            moves = list(map(self._moves, seldom_polled(lanes), states))
            if self._add(lanes, states, moves):
                return
            for lane, state in zip(lanes, states, strict=True):
                if not self._add([lane], [state], [actions.moves(state, self._calls[lane])]):
                    raise actions.impurity(state)  # noqa: TRY301 - moves() has checked the types
        except Exception as error:  # noqa: BLE001 - a successor's __hash__ may raise anything
            reraise_interruption(error)
            if len(lanes) > 1:
                for lane, state in zip(lanes, states, strict=True):
                    self._expand([lane], [state])
            actions.reject(states[0], error)

    def _add(self, lanes: list[int], states: list[Any], moves: list[list[Move]]) -> bool:
        """Add the steps of some lanes, unless a successor is ill-typed. Only a new fact can be."""
        marks: list[tuple[int, Mark]] = []
        if self._actions.model.bounds or self._actions.action_properties:
            moves = list(map(partial(self._within_bounds, marks), lanes, states, moves))
        parents = list(chain.from_iterable(map(repeat, lanes, map(len, moves))))
        taken = list(map(itemgetter(0), chain.from_iterable(moves)))
        successors = list(map(itemgetter(1), chain.from_iterable(moves)))
        targets = self.block.numbering.codes_of(successors)
        for position in compress(count(), map(not_, targets)):
            after = successors[position]
            if type_error(after):
                return False
            outcome = Outcome.RAISES if after is RAISES else Outcome.HAS_NEW_FACT
            marks.append((parents[position], Mark(outcome, taken[position])))
        self._parents += compress(parents, targets)
        self._taken += compress(taken, targets)
        self._targets += compress(targets, targets)
        for lane, mark in marks:
            self._marked[mark].append(lane)
        return True

    def _within_bounds(
        self, marks: list[tuple[int, Mark]], lane: int, state: Any, moves: list[Move]
    ) -> list[Move]:
        """Return the steps that are not pruned. Add the marks of bounds and action properties."""
        actions = self._actions
        pruned: dict[Move, str] = {}
        outside: dict[Any, Any] = {}
        within = []
        poll()
        for action, after in moves:
            if after is not RAISES and (bound := actions.exceeded_bound(after)):
                pruned[action, intern(outside, lambda: "the state", after)] = bound
                continue
            within.append((action, after))
            if after is not RAISES and actions.action_properties:
                broken = actions.broken_by_steps(state, [(action, after)])
                marks += [(lane, Mark(Outcome.BREAKS, action, prop)) for prop in broken]
        if pruned:
            marks += [(lane, mark) for mark in self._marks_of_pruned(state, pruned)]
        return within

    def _add_edges(self) -> None:
        """Keep each step once. An instance with a new fact in a lane has no edges there."""
        block = self.block
        parents = np.array(self._parents)
        taken = np.array(self._taken)
        targets = from_numbers(self._targets, len(block.codes))
        stutters = are_equal(targets, block.codes.take(parents, axis=1))
        self._mark_steps(Outcome.STUTTERS, parents[stutters], taken[stutters])
        is_edge = ~stutters
        for mark, lanes in self.marked(Outcome.HAS_NEW_FACT):
            is_edge &= (taken != mark.action) | ~block.flags(lanes).take(parents)
        ranks = parents * len(self._actions.calls) + taken
        positions, _ = distinct(np.vstack([ranks.astype(WORD), targets]))
        edges = positions[is_edge.take(positions)]
        self._mark_steps(Outcome.MOVES, parents[edges], taken[edges])
        self.parts = [Edges(parents[edges], taken[edges], targets.take(edges, axis=1))]

    def _mark_steps(self, outcome: Outcome, parents: Indices, taken: Indices) -> None:
        for action in np.flatnonzero(np.bincount(taken)).tolist():
            self.marks[Mark(outcome, action)] = self.block.lanes_at(parents[taken == action])

    def _marks_of_pruned(self, state: Any, pruned: dict[Move, str]) -> Iterator[Mark]:
        others: Counter[tuple[int, str]] = Counter()
        for (action, after), bound in pruned.items():
            yield Mark(Outcome.IS_PRUNED, action, (bound, others[action, bound]))
            others[action, bound] += 1
            for prop in self._actions.broken_beyond(state, after):
                yield Mark(Outcome.BREAKS, action, prop)
            if self._exit_tests:
                truths = tuple(self._actions.holds(*test, after) for test in self._exit_tests)
                yield Mark(Outcome.EXITS, action, truths)
