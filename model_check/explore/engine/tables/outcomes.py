"""Outcomes of events at local states as words for the kernel, and their images under symmetry."""

from collections.abc import Hashable, Iterable, Iterator
from itertools import chain
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Effect
from paxiom.model_check.explore.engine.kernel import encoding, maps
from paxiom.model_check.explore.engine.kernel.encoding import (
    action_of,
    flags_of,
    key_high,
    key_low,
    make_info,
    make_key,
    operation_count,
    operation_number,
    operation_slot,
    outcome_count,
    record_size,
)
from paxiom.model_check.explore.engine.tables.evaluations import Evaluations
from paxiom.model_check.explore.engine.tables.interning import (
    Interned,
    Observation,
)
from paxiom.model_check.explore.engine.tables.native import larger
from paxiom.model_check.explore.liveness.check import kind_of
from paxiom.model_check.explore.symmetry import Symmetry
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.budgets import FirstStep, Loss
from paxiom.model_check.semantics.environment import (
    Envelope,
    Event,
    LocalState,
    Lose,
    Outcome,
    duplicate_left,
    in_order,
)
from paxiom.model_check.semantics.fairness import Fairness, fairness, is_progress
from paxiom.model_check.semantics.global_state import Transition, observation
from paxiom.model_check.semantics.purity import UserCodeError
from paxiom.spec.property import Subject

NO_STATE = int(encoding.PRUNED | encoding.RAISED)  # of outcomes that lead nowhere
LOCAL_EVENTS = int(encoding.LOCAL_EVENTS)
LIVE, FORGOTTEN = int(encoding.LIVE), int(encoding.ELIMINATED)

Row = tuple[int, ...]  # an outcome: next state, flags, operations


class Answer(NamedTuple):
    """The outcomes of an event, encoded for the kernel, and the step behind them."""

    words: list[int]
    after: int | None = None  # the next local state; None if the message was ignored
    effects: tuple[Effect, ...] | None = None  # None if it takes more to tell what happened


class Outcomes(Interned):
    """Outcomes of events at local states, as far as they are stored."""

    def __init__(self, model: Model, symmetry: Symmetry | None) -> None:
        super().__init__(model, symmetry)
        self.reduced, self.unreduced_reason = False, ""
        self.surprised = False  # the search must start again
        self.evaluations = Evaluations(self)
        self.handler_calls = 0
        self.is_temporal = bool(
            model.temporal_properties
        )  # then actions tell all apart that fairness does
        self.fair: dict[int, Fairness] = {}  # action -> how fair runs treat it
        self.progress = set[int]()  # actions that rule out a deadlock
        self.after: dict[int, int] = {}  # key of (local, action) -> local, even beyond a bound
        self.starts: dict[int, int] = {}  # event at a local state -> first word of its outcomes
        self._untold: list[int] = []  # key + 1, start, and so on
        self._outcome_words = 0

    @property
    def overwriting(self) -> bool:
        """Whether a message is lost only when the next one takes its place."""
        return self.reduced and self.model.network.overwrites

    @property
    def crowded(self) -> bool:
        """Whether each message takes up room for ever, so that others can tell that it was sent."""
        return self.reduced and self.model.network.capacity is not None and not self.overwriting

    # Words.

    def encode(self, before: int, event: Event, outcome: Outcome) -> list[int]:
        """Encode an outcome: next local state, action | flags | count, operations."""
        slot, operations, flags = self.locals[before][0], list[int](), 0
        duplicate = duplicate_left(self.model, event, outcome)
        sent = (*outcome.sent, duplicate) if duplicate else outcome.sent
        if outcome.costs:
            operations.append(self._operation("cost", outcome.costs, self.budget_slot))
        if outcome.error:
            flags = int(encoding.RAISED | encoding.VIOLATION)
        elif self.exceeded_bound(outcome.local):
            flags = int(encoding.PRUNED)
        elif isinstance(event, Lose) or duplicate:
            flags = int(encoding.LOST)
        if outcome.seen and (self.is_temporal or not flags & NO_STATE):
            operations.append(self._operation("see", outcome.seen, self.history_slot))
        if not flags & NO_STATE:
            operations += self._additions(sent)
        operations.sort(reverse=True)  # budgets, which may disable the step, come first
        action, after = self._action(slot, event, outcome), outcome.local
        if self.is_temporal and not flags & encoding.RAISED:
            self.after[make_key(before, action)] = self.local(slot, after)
        if flags & encoding.RAISED:
            there = 0
        elif flags & encoding.PRUNED:
            names = [bound.name for bound in self.model.bounds]
            if self.is_temporal:  # temporal properties also look one step beyond the bounds
                observation(self.model, after)
            there = names.index(self.exceeded_bound(after) or "")
        else:
            there = self.local(slot, after)
            pair = int(self.shown[before]), int(self.shown[there])
            # Not only if reduced: stored words must remain valid when the reduction is abandoned.
            limited = self.model.network.capacity is not None and not self.model.network.overwrites
            fills = limited and any(
                operation_slot(word) == slot for word in operations
            )  # its own inbox
            flags |= int(encoding.VISIBLE) if fills or pair[0] != pair[1] else 0
            flags |= int(encoding.VIOLATION) if self._violates_step(Subject.NODE, *pair) else 0
        return [there, make_info(action, flags, len(operations)), *operations]

    def _additions(self, sent: Iterable[Envelope]) -> Iterator[int]:
        """Yield one operation for each inbox that receives some of these messages."""
        inboxes: dict[NodeId, list[Envelope]] = {}
        for envelope in sent:
            inboxes.setdefault(envelope.to, []).append(envelope)
        for node, added in inboxes.items():
            if len(added) > 1 and self.delivery != maps.FIFO:  # they may be in the order of a set
                added = in_order(self.model, added)  # noqa: PLW2901
            yield self._addition(map(self.envelope, added), self.slot_of[node])

    def _action(self, slot: int, event: Event, outcome: Outcome) -> int:
        if not self.is_temporal:
            return self.action(outcome.action)
        step = Transition(self.model.nodes[slot], event, outcome, None)
        action = self.action(outcome.action, kind_of(self.model, step))
        if how := fairness(self.model, event, outcome):
            self.fair[action] = how
        if is_progress(self.model, event, outcome):
            self.progress.add(action)
        return action

    def _violates_step(self, subject: Subject, before: int, after: int) -> bool:
        """Whether a step violates a property; if one that shows nothing can, all must be taken."""
        if self.observations[after] is Observation.UNDEFINED:
            return True
        try:
            ranks = self.evaluations.violated_by_step(subject, before, after)
            violated = repr(self.model.properties[ranks[0]].name) if ranks else ""
        except UserCodeError:  # raised again if the step is ever taken
            violated = "an action property that raises"
        if violated and before == after and self.reduced:
            self.unreduced_reason = f"a step that shows nothing can violate {violated}"
            self.surprised = True
        return bool(violated)

    # Storing them.

    def _store_outcomes(self, results: dict[int, list[int]]) -> None:
        """Store the words of the outcomes of each event at a local state."""
        words = [*chain.from_iterable(results.values())]
        at, end = self._outcome_words, self._outcome_words + len(words)
        self._outcome_words = end
        if end > self.c.outcomes.shape[0]:
            self.c = self.c._replace(outcomes=larger(self.c.outcomes, end))
        self.c.outcomes[at:end] = words
        stored = self.c.outcomes.data  # to read and write a single word takes less time
        for key, each in results.items():
            if key in self.starts:  # by a guess
                stored[at] |= stored[self.starts[key]] & (LIVE | FORGOTTEN)
            self.starts[key] = at
            self._untold += (key + 1, at)
            at += len(each)

    def tell_kernel(self) -> None:
        """Let the kernel know which outcomes have been stored."""
        while 4 * len(self.starts) > self.c.outcome_map.shape[0]:
            self.c = self.c._replace(outcome_map=self._doubled(self.c.outcome_map))
        maps.copy_map(np.array(self._untold, np.uint64), self.c.outcome_map)
        self._untold.clear()

    def _stored(self, first: int) -> Iterator[list[int]]:
        """Yield the words of each outcome of an event."""
        at = first + 1
        for _ in range(outcome_count(int(self.c.outcomes[first]))):
            end = at + record_size(int(self.c.outcomes[at + 1]))
            yield self.c.outcomes[at:end].tolist()
            at = end

    def words_at(self, key: int) -> list[int]:
        """Return the words that are stored for an event at a local state."""
        first = self.starts[key]
        return [int(self.c.outcomes[first]), *chain.from_iterable(self._stored(first))]

    def situations(self) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
        """Count the events at local states that can have an outcome of each kind, at no cost.

        Returns a count for each kind of step, and one for each bound that cuts it off.
        """
        actions = np.zeros(len(self.actions), np.int64)
        cuts = np.zeros(len(self.model.bounds), np.int64)
        words = self.c.outcomes
        may_refuse = np.array([*map(_may_be_refused, self._operations)], np.bool_)
        at = np.array([*self.starts.values()], np.int64)
        left = outcome_count(words[at])
        at += 1
        while len(at := at[left > 0]):  # the next outcome of each event
            left = left[left > 0] - np.uint32(1)
            after, info = words[at], words[at + 1]
            flags, count = flags_of(info), operation_count(info)
            first, last = words[at + 2 * (count > 0)], words[at + 1 + count]  # of its operations
            costs = (count > 0) & (operation_slot(first) == self.budget_slot)
            costs[costs] = may_refuse[operation_number(first[costs])]
            sends = (count > 0) & (operation_slot(last) < self.history_slot)
            is_searched = flags & encoding.LOST == 0 if self.overwriting else sends & self.crowded
            counted = ~(is_searched | costs)
            cut = counted & (flags & encoding.PRUNED > 0)
            np.add.at(cuts, after[cut], 1)
            np.add.at(actions, action_of(info[counted & (flags & NO_STATE == 0)]), 1)
            at += 2 + count
        return actions, cuts

    # Images.

    def renamed_call(self, generator: int, key: int) -> int:
        """Return the image of an event at a local state."""
        event = key_low(key)
        if event != LOCAL_EVENTS:
            event = self._envelope_images.image(generator, event)
        return int(make_key(self._local_images.image(generator, key_high(key)), event))

    def orbit(self, key: int) -> Iterable[int]:
        """Return an event at a local state and all its images."""
        found = {key: None}
        for each in (waiting := [key]):
            for generator in range(len(self.generators)):
                image = self.renamed_call(generator, each)
                if image not in found:
                    found[image] = None
                    waiting.append(image)
        return found

    def renamed_words(self, generator: int, words: list[int]) -> list[int]:
        """Return the words of the renamed outcomes."""
        renamed = words[:1]
        for after, info, *operations in outcomes_in(words):
            leads_on = not flags_of(info) & NO_STATE
            renamed += (self._local_images.image(generator, after) if leads_on else after, info)
            images = (self.renamed_operation(generator, each) for each in operations)
            renamed += sorted(images, reverse=True)
        return renamed


def _may_be_refused(operation: Iterable[Hashable]) -> bool:
    """Whether costs may exceed the budgets; a message that is lost might as well never arrive."""
    return any(not isinstance(cost, FirstStep | Loss) for cost in operation)


def has_effect(before: LocalState, outcome: Outcome) -> bool:
    """Whether an outcome makes a difference that a fault alone would not."""
    if outcome.sent or outcome.seen or outcome.error:
        return True
    if outcome.fault:
        return bool(outcome.local.disk != (before.disk if outcome.fault.keeps_disk else None))
    return outcome.local != before


def outcomes_in(words: list[int]) -> Iterator[list[int]]:
    """Yield the words of each outcome."""
    at = 1
    while at < len(words):
        end = at + record_size(words[at + 1])
        yield words[at:end]
        at = end


def successors(words: list[int]) -> Iterator[int]:
    """Yield the local states that outcomes lead to; those beyond a bound are none."""
    for after, info, *_ in outcomes_in(words):
        if not flags_of(info) & NO_STATE:
            yield after


def rows(words: list[int]) -> list[Row]:
    """Return the outcomes of an event, without the kinds of steps, in an order of their own."""
    return sorted(
        (after, flags_of(info), *operations) for after, info, *operations in outcomes_in(words)
    )
