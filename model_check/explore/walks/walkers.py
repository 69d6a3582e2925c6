"""Walkers in batches: walk, judge, fill in what the tables lacked, and walk on.

Walkers do not see each other, and the tables are filled only between two rounds of a whole batch,
in the order of what is missing. So nothing depends on how walkers are distributed over workers.
"""

from collections import Counter
from collections.abc import Callable, Hashable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from paxiom.model_check.explore.engine.invariants import InvariantChecker
from paxiom.model_check.explore.engine.kernel import maps
from paxiom.model_check.explore.engine.kernel import walk as kernel_walk
from paxiom.model_check.explore.engine.kernel import walkers as kernel
from paxiom.model_check.explore.engine.kernel.states import SHARDS
from paxiom.model_check.explore.engine.memory import zeros
from paxiom.model_check.explore.engine.store import Store
from paxiom.model_check.explore.engine.tables.native import larger
from paxiom.model_check.explore.engine.tables.steps import Tables
from paxiom.model_check.explore.engine.tracing import compose_state
from paxiom.model_check.model.model import BYZANTINE, FAULTS, Model
from paxiom.model_check.semantics.global_state import GlobalState

OPTIONS = 1 << 10  # possible steps that are listed
BOX = 16  # messages that an inbox has room for at first
SAMPLE = 1 << 18  # places
EXACT = SAMPLE // 2  # distinct states counted one by one; of more, a sample is


Stop = Callable[[], bool]


def never() -> bool:
    """Never stop."""
    return False


def goes_wrong(action: str) -> bool:
    """Whether a fault strikes in steps of this kind, or a message is lost."""
    *_, last = action.split(", ")
    faults = {fault.label for fault in FAULTS if fault != BYZANTINE}
    return action.startswith("lose ") or last in faults


class Numbers:
    """Numbers and fingerprints of local states or messages, independent of the current tables."""

    def __init__(self, known: dict[Hashable, int], parity: int) -> None:
        """Continue the numbering in ``known``; kinds of values differ in ``parity``."""
        self.known, self.parity = known, parity
        self.prints = np.zeros(256, np.uint64)
        self.count = 0

    def extend(self, values: Sequence[Hashable]) -> None:
        """Number the new values."""
        for value in values[self.count :]:
            if self.count == self.prints.shape[0]:
                self.prints = larger(self.prints, 0)
            number = self.known.setdefault(value, len(self.known))
            self.prints[self.count] = maps.mix(np.uint64(2 * number + 1 + self.parity))
            self.count += 1


class Ground:
    """Tables shared by all random walks.

    A fingerprint depends on the contents of a state, not on its numbers here, so that states can be
    compared across grounds that number local states and messages alike.
    """

    def __init__(
        self,
        model: Model,
        rarity: int = 1,
        locals_: dict[Hashable, int] | None = None,
        envelopes: dict[Hashable, int] | None = None,
    ) -> None:
        """Build the initial state, continuing the numbering of ``locals_`` and ``envelopes``."""
        self.tables, self.rarity = Tables(model, None), rarity
        self.start = self.tables.initial()
        self.checker, self.store = InvariantChecker(self.tables), Store(self.tables.slots)
        self.locals = Numbers({} if locals_ is None else locals_, 0)
        self._envelopes = Numbers({} if envelopes is None else envelopes, 1)
        self._weights = np.zeros(256, np.int64)
        self._weighed = 0
        self._keep_up()

    def reset(self) -> "Ground":
        """Return a ground with empty tables that keeps what was found out about the model."""
        fresh = Ground(self.tables.model, self.rarity, self.locals.known, self._envelopes.known)
        fresh.checker.examples.update(self.checker.examples)
        fresh.tables.handlers.count += self.tables.handlers.count
        return fresh

    @property
    def facts(self) -> kernel.WalkData:
        """The data that walkers look up by number."""
        return kernel.WalkData(self.locals.prints, self._envelopes.prints, self._weights)

    @property
    def rules(self) -> kernel.WalkConfig:
        """The rules of the network."""
        tables = self.tables
        return kernel.WalkConfig(
            slots=tables.slots,
            delivery=tables.delivery,
            capacity=tables.capacity,
            width=self.store.width,
        )

    def resolve(
        self, questions: NDArray[np.uint64], operations: NDArray[np.uint64], stop: Stop
    ) -> None:
        """Call Python for results that walkers need, in an order that does not depend on them."""
        for question in np.unique(questions):
            if stop():
                return
            self.tables.handlers.resolve([int(question)])
        self.tables.outcomes.publish()
        self.tables.fill(np.empty(0, np.uint32), operations)
        self._keep_up()

    def _keep_up(self) -> None:
        """Register new local states, messages and actions."""
        tables, nodes = self.tables, self.tables.history_slot
        for number in range(self.locals.count, len(tables.objects.locals)):
            slot = tables.objects.locals[number][0]
            if slot < nodes:
                tables.native.component(slot, number, 0)  # for Walkers.words
        self.locals.extend(tables.objects.locals)
        self._envelopes.extend(tables.objects.envelopes)
        if not self.store.fits(tables.native.component_counts):
            self.store.relayout([2 * each for each in tables.native.component_counts])
        if len(tables.objects.actions) > self._weights.shape[0]:
            self._weights = larger(self._weights, len(tables.objects.actions))
        for number in range(self._weighed, len(tables.objects.actions)):
            self._weights[number] = 1 if goes_wrong(tables.objects.actions[number]) else self.rarity
        self._weighed = len(tables.objects.actions)

    def violated_at_start(self) -> list[int]:
        """Return the ranks of the properties that the initial state violates."""
        _, words = self.store.pack(self.start)
        return [rank for rank, _ in self.judge_all(words, np.zeros(1, np.int64))]

    def judge_all(
        self, words: NDArray[np.uint64], places: NDArray[np.int64]
    ) -> list[tuple[int, int]]:
        """Return (rank of property, place) for each violation among packed states."""
        self.store.shards[0].words = words
        found = self.checker.check(self.store, [(0, places)])
        return [(rank, state // SHARDS) for rank, state in found]


@dataclass(frozen=True, order=True, slots=True)
class Found:
    """A violating walk: its length, whether its last step or its state violates, and its key.

    ``rank`` is that of the property, or -1 if it is not yet known which one the step violates.
    """

    length: int
    by_step: bool
    rank: int
    key: int


class Counts:
    """Coverage, over all workers and grounds."""

    def __init__(self, model: Model, workers: int) -> None:
        self.actions: Counter[str] = Counter()
        self._cuts = [np.zeros(len(model.bounds) + 1, np.int64) for _ in range(workers)]
        self._samples = [zeros(2 * SAMPLE, np.uint64).reshape(2, -1) for _ in range(workers)]
        self._io = [np.zeros(kernel.IO_COUNT, np.int64) for _ in range(workers)]
        self._actions = [np.zeros(256, np.int64) for _ in range(workers)]
        self._bounds = model.bound_names

    def tally(self, worker: int, walkers: int) -> kernel.WalkStats:
        """Return the counters and scratch space of one worker."""
        return kernel.WalkStats(
            io=self._io[worker],
            missing_outcomes=np.empty(walkers * kernel.MAX_MISSES, np.uint64),
            missing_operations=np.empty(walkers * 4, np.uint64),
            actions=self._actions[worker],
            pruned=self._cuts[worker],
            sample=self._samples[worker],
            pruned_here=np.empty_like(self._cuts[worker]),
            options=np.empty((OPTIONS, 4), np.int64),
            chosen=np.empty(3, np.int64),
        )

    def make_room(self, actions: int) -> None:
        """Make room for this many kinds of steps."""
        if actions > self._actions[0].shape[0]:
            self._actions = [larger(each, actions) for each in self._actions]

    def collect(self, actions: list[str]) -> None:
        """Add up the counts by name: another ground may number the actions differently."""
        for taken in self._actions:
            for number in np.flatnonzero(taken):
                self.actions[actions[number]] += int(taken[number])
            taken[:] = 0

    @property
    def steps(self) -> int:
        """The number of steps taken."""
        return sum(int(io[kernel.IO_STEPS]) for io in self._io)

    @property
    def cuts(self) -> dict[str, int]:
        """How often a walker was at a state where a bound cut a step off."""
        sums = np.sum(self._cuts, axis=0)
        return {name: int(cut) for name, cut in zip(self._bounds, sums, strict=False) if cut}

    def distinct(self) -> tuple[int, bool]:
        """Return the number of distinct states seen, and whether it is exact.

        Up to EXACT states are counted. Beyond that, the number is estimated from the states whose
        fingerprints begin with k zero bits. The result does not depend on their order or on the
        workers.
        """
        level = max(int(io[kernel.IO_LEVEL]) for io in self._io)
        states = np.unique(np.concatenate([sample[0] for sample in self._samples]))
        states = states[states > 0]
        while True:
            kept = states[states >> np.uint64(64 - level) == 0] if level else states
            if len(kept) <= EXACT:
                return len(kept) << level, level == 0
            level += 1


def walkers_at(ground: Ground, keys: NDArray[np.uint64]) -> kernel.Walkers:
    """Place a walker with each of ``keys`` at the initial state."""
    c, size, slots = ground.tables.c, len(keys), ground.tables.slots
    ids, boxes, held = ground.start.copy(), np.zeros((slots - 2, BOX), np.uint32), []
    for slot in range(slots - 2):
        g = int(ids[slot]) * slots + slot
        ids[slot] = c.local[g]
        inbox = c.pool[c.inbox_at[c.inbox[g]] : c.inbox_at[c.inbox[g] + 1]]
        if len(inbox) > boxes.shape[1]:
            boxes = np.pad(boxes, ((0, 0), (0, len(inbox))))
        boxes[slot, : len(inbox)] = inbox
        held.append(len(inbox))
    return kernel.Walkers(
        ids=np.tile(ids, (size, 1)),
        inboxes=np.tile(boxes, (size, 1, 1)),
        inbox_size=np.tile(np.array(held, np.int64), (size, 1)),
        key=keys,
        length=np.zeros(size, np.int64),
        status=np.full(size, kernel.WALKING, np.uint8),
        unchecked=np.zeros(size, np.int64),
        unchecked_at=np.empty((size, kernel.MAX_UNCHECKED), np.int64),
        words=np.empty(size * kernel.MAX_UNCHECKED * ground.store.width, np.uint64),
    )


class Batch:
    """Walkers that start together."""

    def __init__(
        self, ground: Ground, counts: Counts, keys: NDArray[np.uint64], depth: int
    ) -> None:
        self.ground, self.counts, self.limit = ground, counts, depth
        self.walkers = walkers_at(ground, keys)
        self.found: list[Found] = []

    @property
    def is_over(self) -> bool:
        """Whether all walks have ended."""
        return not (self.walkers.status == kernel.WALKING).any()

    @property
    def stuck(self) -> int:
        """The number of walks that ended because no step was possible."""
        return int((self.walkers.status == kernel.STUCK).sum())

    @property
    def ended(self) -> int:
        """The number of walks that have ended."""
        return int((self.walkers.status != kernel.WALKING).sum())

    @property
    def deepest(self) -> int:
        """The number of steps of the longest walk."""
        return int(self.walkers.length.max())

    def round(self, pool: ThreadPoolExecutor, workers: int, stop: Stop = never) -> None:
        """Advance all walkers as far as possible, evaluate properties, and call Python if needed.

        If ``stop`` returns True, the calls are skipped; there must be no other round then.
        """
        size = len(self.walkers.key)
        share = -(-size // workers)
        self.counts.make_room(len(self.ground.tables.objects.actions))
        tallies = [self.counts.tally(worker, share) for worker in range(workers)]
        rules, facts = self.ground.rules, self.ground.facts
        needed = size * kernel.MAX_UNCHECKED * rules.width
        if self.walkers.words.shape[0] < needed:
            self.walkers = self.walkers._replace(words=np.empty(needed, np.uint64))

        def task(worker: int) -> None:
            kernel_walk.walk(
                self.ground.tables.c,
                rules,
                facts,
                self.ground.store.layout,
                self.walkers,
                min(worker * share, size),
                min((worker + 1) * share, size),
                self.limit,
                tallies[worker],
            )

        for _ in pool.map(task, range(workers)):
            pass
        self._judge()
        self._resolve(tallies, stop)

    def _judge(self) -> None:
        """Record the violating walks; other walks need not be longer than the shortest of them."""
        walkers = self.walkers
        kept = np.arange(kernel.MAX_UNCHECKED) < walkers.unchecked[:, None]
        for rank, place in self.ground.judge_all(walkers.words, np.flatnonzero(kept)):
            walker, look = divmod(place, kernel.MAX_UNCHECKED)
            length, key = int(walkers.unchecked_at[walker, look]), int(walkers.key[walker])
            self.found.append(Found(length, by_step=False, rank=rank, key=key))
        walkers.unchecked[:] = 0
        failed = walkers.status == kernel.FAILED
        for length, key in zip(walkers.length[failed], walkers.key[failed], strict=True):
            self.found.append(Found(int(length), by_step=True, rank=-1, key=int(key)))
        walkers.status[failed] = kernel.ENDED
        if self.found:
            self.limit = min(self.limit, min(each.length for each in self.found) - 1)

    def _resolve(self, tallies: list[kernel.WalkStats], stop: Stop) -> None:
        """Call Python for the results that walkers need, and make room for their messages."""
        questions = [tally.missing_outcomes[: tally.io[kernel.IO_OUTCOMES]] for tally in tallies]
        operations = [
            tally.missing_operations[: tally.io[kernel.IO_OPERATIONS]] for tally in tallies
        ]
        if any(tally.io[kernel.IO_INBOX_FULL] for tally in tallies):
            boxes = self.walkers.inboxes
            wider = np.pad(boxes, ((0, 0), (0, 0), (0, boxes.shape[2])))
            self.walkers = self.walkers._replace(inboxes=wider)
        for tally in tallies:
            tally.io[[kernel.IO_OUTCOMES, kernel.IO_OPERATIONS, kernel.IO_INBOX_FULL]] = 0
        self.ground.resolve(np.concatenate(questions), np.concatenate(operations), stop)


def global_states_of(ground: Ground, key: int, length: int) -> list[GlobalState]:
    """Return the states on the walk with this key, up to this length; all must be known already."""
    counts = Counts(ground.tables.model, 1)
    batch = Batch(ground, counts, np.array([key], np.uint64), 0)
    global_states = []
    with ThreadPoolExecutor(1) as pool:
        for limit in range(length + 1):
            batch.limit = limit
            batch.walkers.status[0] = kernel.WALKING
            while batch.walkers.length[0] < limit:
                batch.round(pool, 1)
            global_states.append(global_state_of(ground, batch.walkers, 0))
    return global_states


def global_state_of(ground: Ground, walkers: kernel.Walkers, walker: int) -> GlobalState:
    """Return the global state of a walker."""
    tables = ground.tables
    *nodes, history, budgets = walkers.ids[walker].tolist()
    ghosts = ((history, tables.history_slot), (budgets, tables.budget_slot))
    numbers = [*nodes, *(int(tables.c.local[i * tables.slots + slot]) for i, slot in ghosts)]
    boxes = zip(walkers.inboxes[walker], walkers.inbox_size[walker], strict=True)
    return compose_state(tables, numbers, [box[:held].tolist() for box, held in boxes])
