"""Breadth-first search in rounds: expand, insert, fill in missing table entries.

In each round, all shards expand what they can, in parallel; then all insert the successors that
belong to them, in parallel; then Python and the native composition, alone, fill in the missing
entries. A level ends when nothing is left to expand. The number of shards is fixed and rounds end
at fixed places, so the result does not depend on the number of workers, nor on whether the search
has several parts, on as many machines (:mod:`.communicator`).
"""

import os
import zlib
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from itertools import chain
from typing import Any, TypeVar

import numpy as np
from numpy.typing import NDArray

from paxiom.model_check.explore.engine.communicator import Communicator
from paxiom.model_check.explore.engine.compiling import direct
from paxiom.model_check.explore.engine.invariants import InvariantChecker
from paxiom.model_check.explore.engine.kernel import maps
from paxiom.model_check.explore.engine.kernel import search as kernel
from paxiom.model_check.explore.engine.kernel import states as packed
from paxiom.model_check.explore.engine.kernel.symmetry import new_scratch
from paxiom.model_check.explore.engine.kernel.visited import NOTICED
from paxiom.model_check.explore.engine.memory import sparse, zeros
from paxiom.model_check.explore.engine.store import LINE, Store
from paxiom.model_check.explore.engine.tables.native import MemoryLimit, TablesFullError
from paxiom.model_check.explore.engine.tables.steps import Tables
from paxiom.model_check.explore.symmetry import Symmetry
from paxiom.model_check.model.model import Model, ModelError

FIRST_ROOM = 64  # successors from one shard to another in a round
FEW_STATES = 2_000  # for one round: threads would take longer to start than to finish
RESTART_THRESHOLD = 2_000  # before the search starts again: it then knows enough not to do so often

Item = TypeVar("Item")  # a shard, or its number

NO_ROWS, NO_OPERATIONS = np.zeros(0, np.uint32), np.zeros(0, np.uint64)


@dataclass(frozen=True, slots=True)
class ViolationSite:
    """A violation: the rank of the property (-1: a handler raised) and where.

    ``state`` is the violating state, or the one before the violating step if ``item`` is given.
    """

    rank: int
    state: int
    item: tuple[int, int] | None = None  # slot and row of the step


@dataclass(frozen=True, slots=True)
class News:
    """What all parts of a search must know of what one of them did in a round."""

    missing_rows: NDArray[np.uint32]
    missing_operations: NDArray[np.uint64]
    unrepresented: NDArray[np.uint32]
    findings: list[ViolationSite]
    transitions: int
    tight: bool  # some state has more successors than the buffers hold
    shards: list[tuple[int, int, int]]  # of each: states, the next to expand, items left over
    tables: int  # a digest of what is known of the protocol, which all must have in common


@dataclass
class Search:
    """A search in progress, level by level."""

    model: Model
    tables: Tables
    store: Store
    checker: InvariantChecker
    workers: int
    communicator: Communicator
    depth: int = -1  # of the level being expanded
    length: int = 1  # of the runs being taken: those of several steps start from earlier levels
    transitions: int = 0
    restarts: int = 0
    violations: list[ViolationSite] = field(default_factory=list)  # of all parts
    stopped: str | None = None
    lost_successors: bool = False  # successors that found no room: what is there must not be saved
    memory_limit: MemoryLimit | None = None

    def __post_init__(self) -> None:
        self._pool = ThreadPoolExecutor(self.workers)
        self._rows_at_once = FIRST_ROOM
        self._found: list[ViolationSite] = []  # in this round, in this part
        self._left = [0] * packed.SHARDS  # items of each shard, to be retried
        self._seen = [0] * packed.SHARDS  # states to be judged
        self.restart_threshold = RESTART_THRESHOLD  # states after which it may start again
        self._digest, self._digested = 0, 0
        # Called for each shard in each round. Other entries check the types of the same tables.
        self._expand_natively = direct(
            kernel.expand_by_colours if self.tables.native.labels else kernel.expand
        )
        self.actions = np.zeros((packed.SHARDS, 256), np.int64)
        bounds = len(self.model.bounds) + 1
        # Apart, as two workers that count in one line of the cache would wait for each other.
        self.pruned = np.zeros((packed.SHARDS, bounds + LINE // 8), np.int64)[:, :bounds]
        self._make_buffers()

    def _make_buffers(self) -> None:
        """Allocate the buffers of successors and the work lists for the current layout."""
        room, record = self._rows_at_once, self.store.width
        shards, slots = packed.SHARDS, self.store.slots
        stride = room * record + 8  # not a power of two: buffers are filled side by side
        # Beyond the quota, every buffer can hold all steps of one state, but few ever do.
        oversized = room > kernel.ROUND_QUOTA
        empty: Callable[..., NDArray[Any]] = sparse if oversized else np.empty
        out = (sparse if oversized else zeros)(shards * shards * stride, np.uint64)
        self.out = out.reshape(shards, shards, -1)
        self.filled = np.zeros((shards, shards), np.uint64)
        self._noticed = empty(2 * shards * shards * room, np.int64).reshape(shards, -1)
        self.work = [
            kernel.Work(
                io=np.zeros(8, np.int64),
                todo=empty(12 * room, np.int64),
                deferred=empty(12 * room, np.int64),
                missing_operations=empty(4 * room, np.uint64),
                missing_rows=empty(2 * room, np.uint32),
                fatal=empty(3 * room, np.int64),
                actions=self.actions[shard],
                cuts=self.pruned[shard],
                out=self.out[shard].reshape(-1),
                filled=self.filled[shard],
                packed=np.empty(self.store.width, np.uint64),
                ids=np.empty(slots, np.uint32),
                trial=np.empty(slots, np.uint32),
                following=np.empty(slots, np.uint32),
                unrepresented=empty(4 * room * slots, np.uint32),
                symmetry=new_scratch(slots, self.tables.native.labels),
            )
            for shard in range(shards)
        ]

    def begin(self) -> None:
        """Insert the initial state."""
        ids = self.tables.initial()
        if self.tables.symmetry:
            ids = self.tables.canonicalizer.representative(ids)
        self._fit_layout()
        target, words = self.store.pack(ids)
        if target in self.communicator.own:
            words[0] |= NOTICED
            self.out[target, target, : self.store.width] = words
            self.filled[target, target] = 1
        self._insert()
        self._judge_noticed()
        self._collect([])

    def restart(self) -> None:
        """Forget all states, but not what is known of the protocol."""
        self.restart_threshold = max(2 * self.store.count, RESTART_THRESHOLD)
        self.restarts += 1
        self.tables.restart()
        self.store.close()
        self.store = Store(self.tables.slots, self.communicator.own)
        self.depth, self.transitions, self.violations, self._digested = -1, 0, [], 0
        self.actions[:], self.pruned[:] = 0, 0
        self._left = [0] * packed.SHARDS
        self._make_buffers()
        self.begin()

    @property
    def must_restart(self) -> bool:
        """Whether something was left out that matters, and there is no more to learn before."""
        if not self.tables.reduction.misspeculated:
            return False
        learned = self.violations or self.tables.reduction.unreduced_reason
        return bool(learned) or self.store.count >= self.restart_threshold

    @property
    def frontier(self) -> int:
        """The number of states found since this level began."""
        return sum(shard.count - [0, *shard.ends][-1] for shard in self.store.shards)

    @property
    def deepest(self) -> int:
        """The number of steps to the farthest state."""
        farthest = (
            self.store.depth_of((shard.count - 1) * packed.SHARDS + number)
            for number, shard in enumerate(self.store.shards)
            if shard.count
        )
        return max(farthest, default=0)

    def next_level(self) -> bool:
        """Start the next level; False if no state is left to take steps from."""
        longest = self.tables.native.longest
        if not any(shard.count > [0, *shard.ends][-longest:][0] for shard in self.store.shards):
            return False
        while self._rows_at_once < min(self.frontier // packed.SHARDS, kernel.ROUND_QUOTA):
            self.widen()
        self.depth += 1
        for shard in self.store.shards:
            shard.ends.append(shard.count)
        self._take_runs_of(1)
        return True

    def _take_runs_of(self, length: int) -> None:
        """Turn to the states from which runs of so many steps lead to the next level."""
        self.length = length
        for shard in self.store.shards:
            level = shard.level(self.depth + 1 - length)
            shard.cursor, shard.stop = level.start, level.stop

    def level_is_done(self) -> bool:
        """Whether all steps to the next level are taken."""
        while all(self._done(shard) for shard in range(packed.SHARDS)):
            if self.length >= min(self.tables.native.longest, self.depth + 1):
                return True
            self._take_runs_of(self.length + 1)
        return False

    def finish_level(self, interrupted: Callable[[], str | None]) -> None:
        """Expand the rest of this level, or stop early if ``interrupted`` returns a reason."""
        while not self.level_is_done():
            busy = [shard for shard in self.communicator.own if not self._done(shard)]
            self.run(self.expand, busy, self._waiting)
            self.communicator.trade(self.out, self.filled, self.store.width)
            self._insert()
            self._collect(busy)
            if not (self.level_is_done() or self.stopped):
                self.stopped = interrupted()
            if self.stopped or self.must_restart:
                break
        self._judge_noticed()
        self._share_findings()

    @property
    def _waiting(self) -> int:
        """The number of states to expand, and of rows left over from others."""
        states = sum(shard.stop - shard.cursor for shard in self.store.shards)
        return states + sum(self._left) // 3

    def _done(self, shard: int) -> bool:
        """Whether a shard has nothing left to expand on this level."""
        place = self.store.shards[shard]
        return place.cursor == place.stop and not self._left[shard]

    def run(self, task: Callable[[Item], None], shards: list[Item], states: int) -> None:
        """Run ``task`` for each of ``shards``, distributed over the workers if that pays."""
        waiting = iter(shards)  # each free worker takes the next

        def work(_: int) -> None:
            for shard in waiting:
                task(shard)

        if self.workers == 1 or states <= FEW_STATES:
            work(0)
            return
        for _ in self._pool.map(work, range(self.workers)):
            pass

    def expand(self, shard: int) -> None:
        """Take the steps from states of a shard, as many as there is room for."""
        place = self.store.shards[shard]
        place.cursor = self.take_steps(shard, place.words, place.cursor, place.stop)

    def take_steps(self, shard: int, words: NDArray[np.uint64], begin: int, end: int) -> int:
        """Take the steps from packed states, in the buffers of a shard; return how far it got."""
        work, tables = self.work[shard], self.tables
        work.io[kernel.IO_CURSOR] = begin
        length, lost = (1, self.length - 1) if tables.reduction.overwrites else (self.length, 0)
        frugal = int(
            tables.reduction.enabled and not self.model.skew
        )  # clocks are beside the budgets
        runs = kernel.Runs(length, lost, frugal)
        store, group = self.store, tables.canonicalizer.group
        self._expand_natively(
            tables.c, tables.slots, group, store.layout, store.width, words, end, runs, work
        )
        return int(work.io[kernel.IO_CURSOR])

    def _insert(self) -> None:
        """Insert all successors."""
        if max(self._seen) > packed.SHARDS * min(self._rows_at_once, kernel.ROUND_QUOTA):
            self._judge_noticed()

        def task(shard: int) -> None:
            out, noticed = self.out.reshape(-1), self._noticed[shard]
            self._seen[shard] = self.store.insert(
                shard, out, self.filled, noticed, self._seen[shard]
            )

        sent = self.filled.sum(axis=0)
        self.run(task, np.flatnonzero(sent).tolist(), int(sent.sum()))

    def _judge_noticed(self) -> None:
        """Evaluate the properties of new observations."""
        self._judge((at, self._noticed[at, :count]) for at, count in enumerate(self._seen))
        self._seen = [0] * packed.SHARDS

    def _judge(self, states: Iterable[tuple[int, NDArray[np.int64]]]) -> None:
        """Evaluate the state properties on some states of each shard."""
        self._found += [ViolationSite(*each) for each in self.checker.check(self.store, states)]

    def check_saved(self) -> bool:
        """Evaluate the state properties on all saved states, nearest first.

        Returns whether one is violated that is nearer than anything still to be found.
        """
        later, self.violations = self.violations, []
        for depth, level in enumerate(self.store.levels()):
            for shard in self.communicator.own:  # one after the other: at first, nothing is known
                self._judge([(shard, np.arange(level[shard].start, level[shard].stop))])
            self._share_findings()
            if self.violations and depth <= self.depth:
                return True
        self.violations += later
        return False

    def _collect(self, busy: list[int]) -> None:
        """Fill in missing table entries, and return the deferred items to the shards."""
        news = self.communicator.all_gather(self._news(busy))
        for rank, each in enumerate(news):
            if each.tables != self._digest:
                raise ModelError(
                    f"model {self.model.name!r}: its handlers answer otherwise on another machine"
                )
            for number, (count, cursor, left) in zip(
                self.communicator.shards(rank), each.shards, strict=True
            ):
                shard, self._left[number] = self.store.shards[number], left
                shard.count, shard.cursor = count, cursor
            self.violations += each.findings
            self.transitions += each.transitions
        missing_rows = np.concatenate([each.missing_rows for each in news])
        missing_operations = np.concatenate([each.missing_operations for each in news])
        unrepresented = np.concatenate([each.unrepresented for each in news])
        if len(missing_rows) or len(missing_operations) or len(unrepresented):
            try:
                with self.tables.native.limited(self.memory_limit):
                    self.tables.fill(missing_rows, missing_operations)
                    self.tables.canonicalizer.make_missing_images(
                        unrepresented.reshape(-1, self.tables.slots)
                    )
            except TablesFullError as error:
                self.stopped = str(error)
            self._fit_layout()
        if any(each.tight for each in news):
            self.widen()

    def _news(self, busy: list[int]) -> News:
        """Gather what these shards lack, and return their deferred items to them."""
        rows, operations, states = [NO_ROWS], [NO_OPERATIONS], [NO_ROWS]
        tight, transitions = False, 0
        for shard in busy:
            work, place = self.work[shard], self.store.shards[shard]
            _, left, deferred, operation, row, fatal, taken, state = work.io.tolist()
            rows.append(work.missing_rows[:row].copy())
            operations.append(work.missing_operations[:operation].copy())
            states.append(work.unrepresented[:state].copy())
            for origin, slot, at in work.fatal[:fatal].reshape(-1, 3).tolist():
                self._found += self._step_findings(origin * packed.SHARDS + shard, slot, at)
            tight |= not (deferred or taken or row) and bool(left or place.cursor < place.stop)
            if deferred:  # these come first, as most need no more room
                work.todo[deferred : deferred + left] = work.todo[:left].copy()
                work.todo[:deferred] = work.deferred[:deferred]
            transitions += taken
            work.io[:] = 0
            work.io[kernel.IO_TODO] = self._left[shard] = left + deferred
        found, self._found = self._found, []
        return News(
            missing_rows=np.concatenate(rows),
            missing_operations=np.concatenate(operations),
            unrepresented=np.concatenate(states),
            findings=found,
            transitions=transitions,
            tight=tight,
            shards=[
                (self.store.shards[each].count, self.store.shards[each].cursor, self._left[each])
                for each in self.communicator.own
            ],
            tables=self._digest_of_tables(),
        )

    def _digest_of_tables(self) -> int:
        """Return a checksum of all rows, of which the new ones are looked at."""
        end = int(self.tables.c.sizes[maps.SIZE_TRANSITIONS])
        self._digest = zlib.crc32(
            self.tables.c.transitions[self._digested : end].data, self._digest
        )
        self._digested = end
        return self._digest

    def _share_findings(self) -> None:
        found, self._found = self._found, []
        for each in self.communicator.all_gather(found):
            self.violations += each

    def _fit_layout(self) -> None:
        """Repack all states if a slot has outgrown its bits; make room for new actions."""
        counts = self.tables.native.component_counts
        if not self.store.fits(counts):
            states = self.store.count
            self.store.relayout(counts, lambda task, shards: self.run(task, shards, states))
            self._keep_work(self._make_buffers)
        while len(self.tables.objects.actions) > self.actions.shape[1]:
            self.actions = np.hstack([self.actions, np.zeros_like(self.actions)])
            self._keep_work(self._make_buffers)

    def widen(self) -> None:
        """Enlarge the buffers: some state has more successors than they hold."""
        self._rows_at_once *= 2
        self._keep_work(self._make_buffers)

    def _keep_work(self, change: Callable[[], None]) -> None:
        """Make new buffers and keep the deferred items; all successors are inserted by now."""
        self._judge_noticed()
        waiting = self.deferred_items()
        change()
        self._put_back(waiting)

    def _step_findings(self, state: int, slot: int, row: int) -> list[ViolationSite]:
        ranks = self.tables.violated_by_transition(self.store.ids(state), slot, row)
        return [ViolationSite(rank, state, (slot, row)) for rank in ranks]

    def deadlocks(self) -> tuple[int, int | None]:
        """Count the states without a next step, and return the nearest, if all are expanded."""
        if self.violations or self.stopped or self.tables.reduction.enabled:
            return 0, None
        tables, store = self.tables, self.store
        free = np.zeros(tables.c.local.shape[0], np.bool_)
        found = [(0, -1)] * packed.SHARDS

        def task(shard: int) -> None:
            words, count = store.shards[shard].words, store.shards[shard].count
            ids = np.empty(store.slots, np.uint32)
            found[shard] = packed.deadlocks(
                tables.c, store.slots, store.layout, store.width, words, count, free, ids
            )

        self.run(task, list(self.communicator.own), store.count)
        every = [
            *chain.from_iterable(
                self.communicator.all_gather([found[each] for each in self.communicator.own])
            )
        ]
        firsts = [first * packed.SHARDS + at for at, (_, first) in enumerate(every) if first >= 0]
        nearest = min(firsts, key=store.depth_of, default=None)
        return sum(count for count, _ in every), nearest

    def ids(self, state: int) -> NDArray[np.uint32]:
        """Return the component indices of a state, whichever part has it."""
        is_own = state % packed.SHARDS in self.communicator.own
        told = self.communicator.all_gather(self.store.ids(state) if is_own else None)
        return next(each for each in told if each is not None)

    def deferred_items(self) -> list[NDArray[np.int64]]:
        """Return the deferred items of each shard."""
        return [work.todo[: work.io[kernel.IO_TODO]].copy() for work in self.work]

    def _put_back(self, waiting: Sequence[list[int] | NDArray[np.int64]]) -> None:
        """Return deferred items to their shards."""
        for work, items in zip(self.work, waiting, strict=True):
            work.io[kernel.IO_TODO] = count = len(items)
            work.todo[:count] = items

    def restore(
        self,
        todo: list[list[int]],
        actions: list[int],
        cuts: list[int],
        violating: list[tuple[int, int, int]],
    ) -> None:
        """Restore deferred items, counts and violating steps from a checkpoint."""
        for state, slot, row in violating:
            if state % packed.SHARDS in self.communicator.own:
                self._found += self._step_findings(state, slot, row)
        self._left = [len(items) for items in todo]
        while self.work[0].todo.shape[0] < 2 * max(self.communicator.all_gather(max(self._left))):
            self._rows_at_once *= 2
            self._make_buffers()
        self.actions = np.zeros((packed.SHARDS, len(actions)), np.int64)
        self.actions[0], self.pruned[0] = actions, cuts
        self._make_buffers()
        self._put_back(todo)
        self._collect([])

    def close(self) -> None:
        """Shut down the threads, and close files."""
        self._pool.shutdown()
        self.store.close()


def new_search(
    model: Model,
    symmetry: Symmetry | None,
    workers: int | None,
    *,
    reduced: bool = False,
    communicator: Communicator | None = None,
) -> Search:
    """Set up a search, or one of its parts; nothing is visited yet."""
    tables, communicator = Tables(model, symmetry, reduced=reduced), communicator or Communicator()
    count = min(workers or os.cpu_count() or 1, len(communicator.own))
    return Search(
        model,
        tables,
        Store(tables.slots, communicator.own),
        InvariantChecker(tables),
        count,
        communicator,
    )
