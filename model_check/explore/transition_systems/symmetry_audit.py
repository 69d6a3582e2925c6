"""Tests that the states which a search with symmetry has expanded stand for their orbits.

:mod:`.symmetry_check` explains the complete test. Once that has used up its calls, a state is only
compared with a few renamings, and later only a sample of the states is. If the codes have the
images of the states, this module compares by columns. It leaves the rest to plain calls: the test
of a large group, and the explanation of a failure.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import numpy as np

from paxiom.model_check.explore.transition_systems.batches import Expander
from paxiom.model_check.explore.transition_systems.code_arrays import (
    WORD,
    Indices,
    Words,
    as_bytes,
    distinct,
    widened,
)
from paxiom.model_check.explore.transition_systems.columns.blocks import Block
from paxiom.model_check.explore.transition_systems.columns.values import Lanes
from paxiom.model_check.explore.transition_systems.steps import Outcome
from paxiom.model_check.explore.transition_systems.symmetry_check import SymmetryCheck
from paxiom.model_check.explore.transition_systems.visited import Visited
from paxiom.model_check.semantics.purity.calls import UserCodeError
from paxiom.spec.property import Kind

COMPLETE_CALLS = 200_000  # the complete test is given up after this many calls
SAMPLED_CALLS = 100_000  # then a few renamings are tried in every state, for this many calls
SAMPLE_EVERY = 32  # after that, one renaming is tried in one of this many states
PAIRS_AT_ONCE = 1 << 14
SAMPLED_SYMMETRY = (
    "symmetry is assumed, because it was tested in only a sample of the states; to get HOLDS, "
    "give --no-symmetry, or check a smaller instance"
)


class SymmetryAudit:
    """The test of the visited states, in their order.

    A *pair* is a state and a permutation, as the state's number times the order of the group, plus
    the permutation's number.

    Attributes:
        tested: The number of states that have had their test.
        is_complete: Whether each of them has had the complete test.
    """

    def __init__(self, expander: Expander, check: SymmetryCheck, visited: Visited) -> None:
        self.tested = 0
        self.is_complete = True
        self._expander = expander
        self._check = check
        self._visited = visited
        self._order = expander.codes.order
        self._calls_per_state = len(expander.actions.calls) + len(expander.model.properties) or 1
        self._complete_calls = COMPLETE_CALLS
        self._sampled_calls = SAMPLED_CALLS

    def advance(self, end: int) -> Iterator[Comparison]:
        """Test the states before ``end``, but yield the comparisons, which the caller must make.

        Raises ModelError if a state is asymmetric.
        """
        if self._expander.codes.is_symmetric:
            pairs = np.concatenate([*self._members(end), self._rotations(end), self._sample(end)])
            for start in range(0, len(pairs), PAIRS_AT_ONCE):
                numbers, permutations = np.divmod(pairs[start : start + PAIRS_AT_ONCE], self._order)
                yield Comparison(numbers, self._visited.codes_of(numbers), permutations)
        else:
            for number in range(self.tested, end):
                self._test_plainly(number)
        self.tested = max(end, self.tested)

    def _state(self, number: int) -> Any:
        code, _ = self._visited.record(number)
        return self._expander.codes.decode(code)

    def _test_plainly(self, number: int) -> None:
        if self.is_complete:
            self._complete_calls -= self._check.test_orbit(
                self._state(number), self._complete_calls
            )
            self.is_complete = self._complete_calls >= 0
        elif self._sampled_calls > 0:
            self._sampled_calls -= self._check.test_rotations(self._state(number), seed=number)
        elif number % SAMPLE_EVERY == 0:
            self._check.test_rotations(self._state(number), seed=number, count=1)

    # --- each of these chooses pairs for the next states, and counts those as tested -----------

    def _members(self, end: int) -> Iterator[Indices]:
        """Pair each state with each member of its orbit."""
        while self.is_complete and self.tested < end:
            stop = min(self.tested + PAIRS_AT_ONCE // self._order + 1, end)
            pairs = np.arange(self.tested * self._order, stop * self._order)
            numbers, permutations = np.divmod(pairs, self._order)
            images = self._expander.images.under(self._visited.codes_of(numbers), permutations)
            positions, _ = distinct(images)
            calls = self._calls_per_state * np.bincount(numbers[positions] - self.tested).cumsum()
            affordable = int(np.searchsorted(calls, self._complete_calls, side="right"))
            self._complete_calls -= int(calls[-1])
            self.is_complete = self._complete_calls >= 0
            self.tested += affordable
            # A generator that leaves a state as it is still reveals an action that breaks a tie.
            is_chosen = permutations <= len(self._check.group.generators)
            is_chosen[positions] = True
            yield pairs[is_chosen & (permutations > 0) & (numbers < self.tested)]

    def _rotations(self, end: int) -> Indices:
        """Pair each state with renamings that put each label in each place."""
        sets = self._check.group.sets
        shifts = range(1, max(map(len, sets)))
        orders = [
            tuple(
                labels[(at + shift) % len(labels)] for labels in sets for at in range(len(labels))
            )
            for shift in shifts
        ]
        calls = self._calls_per_state * len(orders)
        numbers = np.arange(self.tested, min(self.tested + self._sampled_calls // calls, end))
        self._sampled_calls -= calls * len(numbers)
        self.tested += len(numbers)
        rotations = [self._expander.codes.orders.index(order) for order in orders]
        return np.add.outer(numbers * self._order, rotations).ravel()

    def _sample(self, end: int) -> Indices:
        """Pair a few states with one renaming each."""
        numbers = np.arange(self.tested + -self.tested % SAMPLE_EVERY, end, SAMPLE_EVERY)
        return numbers * self._order + 1 + numbers // SAMPLE_EVERY % (self._order - 1)


@dataclass(frozen=True)
class Comparison:
    """Some states, by their numbers and their codes, each with a permutation."""

    numbers: Indices
    codes: Words
    permutations: Indices

    def __call__(self, expander: Expander) -> None:
        """Require that each state behaves like its image under its permutation."""
        images = expander.images
        renamed = images.under(self.codes, self.permutations)
        try:
            doings = _behaviour(expander, np.hstack([widened(self.codes, len(renamed)), renamed]))
        except UserCodeError:  # if only an image raises it, that is the error to report
            _, firsts = np.unique(self.numbers, return_index=True)
            self._explain(expander, firsts)
            raise
        is_of_image, pairs = np.divmod(doings[0].astype(np.int64), len(self.numbers))
        doings[0] = pairs
        own = np.flatnonzero((is_of_image == 0) & doings[2:].any(axis=0))
        doings[2:, own] = images.under(doings[2:, own], self.permutations[pairs[own]])
        positions, kinds = distinct(doings)
        sides = np.zeros((2, len(positions)), bool)
        sides[is_of_image, kinds] = True
        if len(differing := pairs[positions[sides[0] != sides[1]]]):
            (state,) = self._explain(expander, differing[[self.numbers[differing].argmin()]])
            raise expander.actions.inequality(state)

    def _explain(self, expander: Expander, pairs: Indices) -> list[Any]:
        """Test the states of some pairs by plain calls; return them if they pass."""
        assert expander.auditor.symmetry
        states = expander.codes.decode_all(as_bytes(self.codes[:, pairs]))
        for state in states:
            expander.auditor.symmetry.test_orbit(state, float("inf"))
        return states


def _behaviour(expander: Expander, codes: Words) -> Words:
    """Return what some states do, as columns of a lane, a label, and perhaps a successor."""
    block = expander.questions.block(codes)
    steps = expander.questions.steps(block, expander.everywhere(block))
    methods = [method for _, method, _ in expander.actions.calls]
    labels = np.array([methods.index(method) for method in methods], WORD)  # without parameters
    parents, actions, targets = steps.edges()
    parts = [np.vstack([parents.astype(WORD), labels[actions], targets])]
    kinds = [(outcome, method) for outcome in Outcome for method in dict.fromkeys(methods)]
    marked = [
        (kinds.index((mark.outcome, methods[mark.action])), lanes)
        for mark, lanes in steps.marks.items()
    ]
    for label, lanes in (*marked, *enumerate(_truths(expander, block), len(kinds))):
        indices = block.indices(lanes)
        parts.append(np.zeros((len(parts[0]), len(indices)), WORD))
        parts[-1][0] = indices
        parts[-1][1] = label
    return np.concatenate(parts, axis=1)


def _truths(expander: Expander, block: Block) -> Iterator[Lanes]:
    model = expander.model
    tests = [(prop, prop.predicate) for prop in model.properties if prop.kind is not Kind.STEP]
    yield from expander.questions.truths(block, tests, block.lanes)
