"""The steps from a block of states, found by columns or by plain calls.

Both ways fill the same structure with the same content, so that either can confirm the other.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Sequence
from enum import Enum, auto
from itertools import chain
from typing import Any, NamedTuple

import numpy as np

from paxiom.impl.interruptions import reraise_interruption
from paxiom.model_check.explore.transition_systems.actions import (
    RAISES,
    Actions,
    Call,
    Move,
    read_by,
)
from paxiom.model_check.explore.transition_systems.code_arrays import (
    WORD,
    Indices,
    Words,
    as_array,
    as_bytes,
    slots_of,
)
from paxiom.model_check.explore.transition_systems.codes import NewFactError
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
        system, *given = (
            evaluator.admit(part, is_constant=True) for part in (actions.system, *parameters)
        )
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
        self._marked: dict[Mark, list[int]] = defaultdict(list)
        self._rows: list[tuple[int, int, bytes]] = []
        calls = self._calls_by_lane(wanted)
        for lane, code, state in block.states(block.lanes_at(list(calls))):
            poll()
            try:
                if known_moves:
                    numbers = {number for number, _, _ in calls[lane]}
                    moves = [move for move in known_moves[lane] if move[0] in numbers]
                else:
                    moves = actions.untyped_moves(state, calls[lane])
                if not self._expand(lane, code, state, moves):
                    self._expand(lane, code, state, actions.moves(state, calls[lane]))
            except Exception as error:  # noqa: BLE001 - a successor's __hash__ may raise anything
                reraise_interruption(error)
                actions.reject(state, error)
        moving = defaultdict(list)
        for lane, action, _ in self._rows:
            moving[action].append(lane)
        self._marked |= {Mark(Outcome.MOVES, action): lanes for action, lanes in moving.items()}
        self.marks.update({mark: block.lanes_at(lanes) for mark, lanes in self._marked.items()})
        self.teachers = self.lanes_with(Outcome.HAS_NEW_FACT)
        if self._rows:
            parents, taken, codes = zip(*self._rows, strict=True)
            self.parts = [
                Edges(np.array(parents), np.array(taken), as_array(codes, len(block.codes)))
            ]

    def _calls_by_lane(self, wanted: dict[int, Lanes]) -> dict[int, list[Call]]:
        by_lanes = defaultdict(list)
        for number, lanes in wanted.items():
            by_lanes[lanes].append(self._actions.calls[number])
        by_lane: dict[int, list[Call]] = defaultdict(list)
        for lanes, calls in by_lanes.items():
            for lane in self.block.indices(lanes).tolist():
                by_lane[lane] += calls
        return by_lane

    def _expand(self, lane: int, code: bytes, state: Any, moves: list[Move]) -> bool:
        """Add the steps of a lane, unless a successor is ill-typed. Only a new fact can be."""
        actions = self._actions
        code_of = self.block.numbering.code_of
        marks: list[Mark] = []
        pruned: dict[Move, str] = {}
        outside: dict[Any, Any] = {}
        unknown: set[int] = set()
        rows = set()
        for action, after in moves:
            if after is RAISES:
                marks.append(Mark(Outcome.RAISES, action))
            elif actions.model.bounds and (bound := actions.exceeded_bound(after)):
                pruned[action, intern(outside, lambda: "the state", after)] = bound
            else:
                if actions.action_properties:
                    broken = actions.broken_by_steps(state, [(action, after)])
                    marks += [Mark(Outcome.BREAKS, action, prop) for prop in broken]
                try:
                    target = code_of(after)
                except NewFactError:
                    if type_error(after):
                        return False
                    unknown.add(action)
                    continue
                if target == code:
                    marks.append(Mark(Outcome.STUTTERS, action))
                else:
                    rows.add((lane, action, target))
        if unknown:
            marks += [Mark(Outcome.HAS_NEW_FACT, action) for action in unknown]
            rows = {row for row in rows if row[1] not in unknown}
        self._rows += rows
        if pruned:
            marks += self._marks_of_pruned(state, pruned)
        for mark in marks:
            self._marked[mark].append(lane)
        return True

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
