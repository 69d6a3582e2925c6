"""A *round*: random walks of a transition system that advance together, evaluated by columns.

The distinct states of the walks form a block. A round finds all steps from that block, as a search
does, and each walk picks one of the steps of its lane.

The *label* of a step is its action instance, followed by a hash of its successor's code. Labels
order the steps in a way that no hash seed affects, and a round remembers nothing else about a step.
Two steps with the same label count as one. That is very rare, and cannot give a false trace.
"""

from collections.abc import Iterator
from functools import cache
from typing import Any

import numpy as np

from paxiom.model_check.explore.transition_systems.actions import Move
from paxiom.model_check.explore.transition_systems.batches import Expander
from paxiom.model_check.explore.transition_systems.code_arrays import (
    Indices,
    Words,
    as_array,
    as_bytes,
    distinct,
    slots_of,
    widened,
)
from paxiom.model_check.explore.transition_systems.columns.values import Lanes
from paxiom.model_check.explore.transition_systems.steps import Edges, Outcome, Steps

MAX_WALKS = 1 << 14
LABEL_BITS = 63 - MAX_WALKS.bit_length()  # a lane and a label fit into one signed word
MAX_WORDS = 1 << 23  # for the labels of a round, and likewise for the successors of a block
MAX_FACTS = 50_000  # facts are never forgotten
MAX_EDGES = 1 << 20  # from one block; plain calls make a tuple for each


def largest_round(depth: int, width: int) -> int:
    """Return how many walks of some depth fit into a round, if a state has ``width`` steps."""
    return min(MAX_WALKS, MAX_WORDS // (depth + 1), MAX_EDGES // (width + 1))


class Choices:
    """The distinct steps from a block that change a state, ordered by their lanes and labels.

    Attributes:
        edges: The steps in any order, perhaps with duplicates.
        labels: The label of each edge.
        counts: The number of steps of each lane.
    """

    def __init__(self, edges: Edges, labels: Indices, size: int) -> None:
        self.edges = edges
        self.labels = labels
        keys, self._order = np.unique(edges.parents << LABEL_BITS | labels, return_index=True)
        self.counts = np.bincount(keys >> LABEL_BITS, minlength=size)

    def pick(self, lanes: Indices, rng: np.random.Generator) -> Indices:
        """Return the index of a random edge for each of some lanes, which must have one."""
        first = np.cumsum(self.counts) - self.counts
        return self._order.take(first.take(lanes) + rng.integers(self.counts.take(lanes)))


class Round:
    """Walks that have all taken the same number of steps, except for those that have ended.

    Attributes:
        walks: The numbers of the walks that go on.
        lanes: For each of these, the lane of its state in the block.
        block: The distinct states of these walks.
        has_room: Whether the memory allows another step.
    """

    def __init__(self, expander: Expander, starts: list[Any], seed: int) -> None:
        self._expander = expander
        self._starts = starts
        self._rng = np.random.default_rng(seed)
        self._hash_bits = LABEL_BITS - len(expander.actions.calls).bit_length()
        self._labels: list[Indices] = []  # by the step, and then by the walk
        self.has_room = True
        self.walks = np.arange(len(starts))
        codes = list(map(cache(expander.codes.code_of), starts))
        self._move_to(as_array(codes, expander.codes.width))

    def _move_to(self, codes: Words) -> None:
        positions, self.lanes = distinct(codes)
        self.block = self._expander.questions.block(codes.take(positions, axis=1))

    def _label(self, actions: Indices, codes: Words) -> Indices:
        labels: Indices = actions << self._hash_bits | slots_of(codes, self._hash_bits)
        return labels

    @property
    def depth(self) -> int:
        """The number of steps that each of :attr:`walks` has taken."""
        return len(self._labels)

    def choices(self, steps: Steps, max_lessons: float) -> Choices | None:
        """Complete the steps of the block. Return None if that needs too many lessons or facts."""
        expander = self._expander
        edges = steps.edges()
        if steps.teachers:
            max_lessons += len(expander.lessons)
            for lane in self.block.indices(steps.teachers).tolist():
                if len(expander.lessons) > max_lessons or len(expander.codes.facts) > MAX_FACTS:
                    return None
                expander.learn_from(
                    self.block, dict.fromkeys(expander.everywhere(self.block), 1 << lane)
                )
            self.block = expander.questions.block(self.block.codes)
            handed_back = {mark.action: some for mark, some in steps.marked(Outcome.HAS_NEW_FACT)}
            rest = expander.questions.steps(self.block, handed_back)
            if rest.teachers:
                raise expander.actions.impurity(self.block.first_state(rest.teachers))
            edges = edges._replace(codes=widened(edges.codes, expander.codes.width))
            parts = zip(edges, rest.edges(), strict=True)
            edges = Edges(*(np.concatenate(arrays, axis=-1) for arrays in parts))
        return Choices(edges, self._label(edges.actions, edges.codes), self.block.size)

    def advance(self, choices: Choices) -> Indices:
        """End the walks that have no choice. Return the action instance that each other takes."""
        goes_on = choices.counts.take(self.lanes) > 0
        picked = choices.pick(self.lanes[goes_on], self._rng)
        self.walks = self.walks[goes_on]
        self._labels.append(np.zeros(len(self._starts), np.int64))
        self._labels[-1][self.walks] = choices.labels.take(picked)
        self._move_to(choices.edges.codes.take(picked, axis=1))
        self.has_room = max(self.depth * len(self._starts), choices.edges.codes.size) <= MAX_WORDS
        return choices.edges.actions.take(picked)

    def end(self) -> int:
        """End all walks, and return how many were left."""
        count = len(self.walks)
        self.walks = self.lanes = self.walks[:0]
        return count

    def unfinished(self) -> Iterator[tuple[int, Any]]:
        """Return each of :attr:`walks` with its state."""
        codes = as_bytes(self.block.codes.take(self.lanes, axis=1))
        return zip(self.walks.tolist(), map(self._expander.codes.decode, codes), strict=True)

    def walk_in(self, lanes: Lanes) -> int:
        """Return a walk whose state is in one of some lanes."""
        return int(self.walks[self.block.flags(lanes).take(self.lanes)][0])

    def behaviour(self, walk: int) -> tuple[Any, list[Move]]:
        """Return the initial state of one of :attr:`walks`, and its real steps."""
        start = state = self._starts[walk]
        path = []
        for labels in self._labels:
            path.append(self._move_with(int(labels[walk]), state))
            _, state = path[-1]
        return start, path

    def _move_with(self, label: int, state: Any) -> Move:
        expander = self._expander
        actions = expander.actions
        moves = actions.moves(state, [actions.calls[label >> self._hash_bits]])
        for number, after in expander.within_bounds(moves):
            code = as_array([expander.code_of(after) or b""], expander.codes.width)
            if self._label(np.array([number]), code) == label:
                return number, after
        actions.audit(state)
        raise actions.inequality(state)
