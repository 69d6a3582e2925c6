"""Steps of components, and results of operations on them, as native tables."""

from collections.abc import Hashable, Iterable

import numpy as np
from numpy.typing import NDArray

from paxiom.model_check.explore.engine.kernel import encoding, macro_steps, maps
from paxiom.model_check.explore.engine.kernel import tables as kernel
from paxiom.model_check.explore.engine.kernel.encoding import (
    flags_of,
    key_high,
    key_low,
    make_key,
    make_operation,
    make_result,
    operation_number,
    operation_slot,
    outcome_count,
    record_size,
)
from paxiom.model_check.explore.engine.tables.dead_messages import Interest
from paxiom.model_check.explore.engine.tables.handler_cache import HANDLER, Answers
from paxiom.model_check.explore.engine.tables.native import MOST_WORDS
from paxiom.model_check.explore.symmetry import Symmetry, walk
from paxiom.model_check.model.model import Model, ModelError
from paxiom.model_check.semantics.budgets import Budgets, initial_budgets
from paxiom.model_check.semantics.environment import (
    Envelope,
    LocalState,
    MonitorEvents,
    boot_node,
    violated_bound,
)
from paxiom.model_check.semantics.global_state import (
    extend_history,
    initial_history,
    initial_state,
    observation,
)
from paxiom.spec.property import Subject

_NONE = int(maps.NONE)
_ANSWERS = ("outcome_map", "outcomes", "operation_at", "operation_pool", "source", "idle_flags")
FIRST_LIST = 1 << 10  # runs of steps of one component
CALL_BATCH = 512  # handler calls between two checks of the memory limit


class Tables(Answers):
    """Rows of components and results of operations on them, as far as they were needed."""

    def __init__(self, model: Model, symmetry: Symmetry | None, *, reduced: bool = False) -> None:
        super().__init__(model, symmetry)
        self.reduced = reduced
        self.capacity = model.network.capacity or MOST_WORDS
        # Dead messages hold up those behind them on a FIFO network, and may take up room.
        self._exact = self.delivery == maps.FIFO or model.network.capacity is not None
        if reduced and not self._exact:
            self.interest = Interest(self, consuming=self.delivery == maps.ONCE)
        self._lists = np.zeros((4, FIRST_LIST), np.int64)
        self._records: dict[tuple[int, int], int] = {}  # history, happenings -> history
        self._judged = 0  # local states checked by _check_idle_steps

    def _operate(self, key: int) -> None:
        """Apply an operation to a history or to budgets."""
        g, operation = key_high(key), key_low(key)
        result = self._operation_result(int(self.c.local[g]), operation)
        if result != _NONE:
            result = make_result(
                self.component(g % self.slots, key_low(result), 0), key_high(result)
            )
        while short := maps.put_result(self.c, g, operation, result):
            self._grow(short)

    def _known_result(self, key: int) -> int:
        g, operation = np.uint64(key_high(key)), np.uint64(key_low(key))
        return int(maps.find_result(self.c, g, operation))

    def _operation_result(self, before: int, operation: int) -> int:
        """Return the key (flags, next history or budgets); NONE if the budgets are exhausted."""
        slot, value = self.locals[before]
        if slot == self.budget_slot:
            assert isinstance(value, Budgets)
            left = value.spend(self._operations[operation])  # type: ignore[arg-type]
            result = _NONE if left is None else self.local(slot, left)
        else:
            after = self._record(before, operation)
            pair = int(self.shown[before]), int(self.shown[after])
            flags = int(encoding.VISIBLE) if pair[0] != pair[1] else 0
            flags |= int(encoding.VIOLATION) if self._violates_step(Subject.HISTORY, *pair) else 0
            result = make_key(flags, after)
        self.calls.append((make_key(before, operation), result))
        return result

    def _record(self, history: int, operation: int) -> int:
        """Return the number of the history after the happenings of an operation."""
        slot, records, monitor = self.history_slot, self._records, self.model.monitor
        if (history, operation) in records:
            return records[history, operation]

        def record(question: tuple[int, int]) -> int:
            events: MonitorEvents = self._operations[question[1]]  # type: ignore[assignment]
            return self.local(slot, extend_history(self.model, self.locals[question[0]][1], events))

        for generator, here, after, got in walk(
            (history, operation),
            records,
            record,
            lambda generator, each: (
                self._local_images.image(generator, each[0]),
                operation_number(self.renamed_operation(generator, make_operation(slot, each[1]))),
            ),
            len(self.generators),
        ):
            expected = self._local_images.image(generator, after)
            if expected != got:
                assert self.symmetry
                past, events = self.locals[here[0]][1], self._operations[here[1]]
                self.symmetry.refuse(
                    f"{type(monitor).__name__}.record({past!r}, {events!r})",
                    self.generators[generator],
                    expected=self.locals[expected][1],
                    got=self.locals[got][1],
                )
        return records[history, operation]

    def recall(self, c: maps.Components, calls: list[tuple[int, int]], initial: list[int]) -> None:
        """Restore saved native tables, and repeat all calls that they were built from.

        Raises ModelError if a result differs: the protocol is not the one that was checked.
        """
        self.c, silent = c, c.idle_flags.copy()
        keys, starts = c.outcome_map[::2], c.outcome_map[1::2]
        used = keys != 0
        self.starts = dict(
            zip((keys[used] - maps.ONE).tolist(), starts[used].tolist(), strict=True)
        )
        if self.starts:
            last = max(self.starts.values())
            self._outcome_words = last + 1 + sum(map(len, self._stored(last)))
        same = self.initial().tolist() == initial
        self.calls.clear()
        same = same and all(self._is_unchanged(key, result) for key, result in calls)
        self._check_idle_steps()
        if self.interest:
            self.interest.recall()
        same = same and np.array_equal(self.c.idle_flags, silent)
        if not same:
            raise ModelError(
                f"model {self.model.name!r} has changed since the checkpoint was written: a "
                "handler, the monitor, a bound, observe= or a step property returns something "
                "else. Start a new search in another directory"
            )

    def _is_unchanged(self, key: int, result: int) -> bool:
        try:
            if result != HANDLER:
                return result == self._operation_result(key_high(key), key_low(key))
            answers = self._orbit_answers(key)
            return all(self._is_saved(each, words) for each, words in answers.items())
        except (AssertionError, LookupError):  # its numbers are no longer valid
            return False

    def _is_saved(self, key: int, words: list[int]) -> bool:
        start = self.starts[key]
        saved = self.c.outcomes[start : start + len(words)].tolist()
        return bool(saved[1:] == words[1:] and outcome_count(saved[0] ^ words[0]) == 0)

    def fill(self, rows: NDArray[np.uint32], operations: NDArray[np.uint64]) -> None:
        """Build the rows of components and the results of operations that the kernel requested."""
        wanted = np.unique(rows)
        try:
            self._build_steps(wanted)
            if self.reduced and not self.overwriting:
                self._build_runs(wanted)
            else:
                self.c.transition_at[wanted] = self.c.step_at[wanted]
            self._apply(np.unique(operations))
            self._describe_components()
        finally:  # tables that are full may still be saved
            self._check_idle_steps()

    def _build_steps(self, wanted: NDArray[np.uint32]) -> None:
        boxes = self.c.inbox[wanted]
        messages = int((self.c.inbox_at[boxes + 1] - self.c.inbox_at[boxes]).sum())
        missing = np.empty(len(wanted) + messages + self._scratch.shape[0], np.uint64)
        forgetful = int(bool(self.interest))
        while count := kernel.find_missing_outcomes(
            self.c, self.slots, self.delivery, forgetful, wanted, missing, self._scratch
        ):
            keys = np.unique(missing[:count])
            for first in range(0, len(keys), CALL_BATCH):
                if first:
                    self._require_memory()
                self._resolve_all(keys[first : first + CALL_BATCH])
        at = 0
        while at < len(wanted):
            at, short = kernel.build_steps(
                self.c,
                self.slots,
                self.delivery,
                self.capacity,
                forgetful,
                int(self.overwriting),
                wanted,
                at,
                self._scratch,
            )
            self._grow(short)

    def _resolve_all(self, keys: NDArray[np.uint64]) -> None:
        unsure = (keys & encoding.SPECULATIVE_MISS) > 0
        self.resolve(np.unique(keys[~unsure]).tolist())
        if self.interest:
            self.guess(np.unique(keys[unsure] ^ encoding.SPECULATIVE_MISS).tolist())
            while questions := self.interest.questions:
                self.interest.questions = []
                self.guess(questions)
            self.surprised |= self.interest.surprised
        self.tell_kernel()

    def _build_runs(self, wanted: NDArray[np.uint32]) -> None:
        """Join private steps to the next ones, for which those of further components are built."""
        while len(wanted):
            at, missing = 0, np.zeros(1 << 12, np.int64)
            while at < len(wanted):
                at, short = macro_steps.build_macro_steps(
                    self.c, self.slots, int(self._exact), wanted, at, missing, *self._lists
                )
                if short == maps.FULL_LISTS:
                    self._lists = np.hstack([self._lists, self._lists])
                self._grow(short)
            self._build_steps(np.unique(missing[1 : missing[0] + 1]).astype(np.uint32))
            wanted = wanted[self.c.transition_at[wanted] == _NONE]

    def take_all_steps(self, reason: str) -> None:
        """Search without a reduction."""
        self.reduced, self.interest, self.unreduced_reason = False, None, reason

    def forget_components(self) -> None:
        """Start with empty inboxes again; what Python has answered stays."""
        if self.unreduced_reason:
            self.take_all_steps(self.unreduced_reason)
        self.c = self._empty()._replace(**{name: getattr(self.c, name) for name in _ANSWERS})
        self.surprised = False
        if self.interest:
            self.interest.start_again()

    def _check_idle_steps(self) -> None:
        """Evaluate step properties for steps that leave a new history as it is."""
        for number in range(self._judged, len(self.locals)):
            if self.locals[number][0] == self.history_slot:
                seen = int(self.shown[number])
                violated = self._violates_step(Subject.HISTORY, seen, seen)
                self.c.idle_flags[number] = encoding.VIOLATION if violated else 0
        self._judged = len(self.locals)

    def _apply(self, keys: NDArray[np.uint64]) -> None:
        slots = key_high(keys) % np.uint64(self.slots)
        ghostly = slots >= self.history_slot
        for key in keys[ghostly]:
            self._operate(int(key))
        inboxes, at = keys[~ghostly], 0
        if self.interest and len(inboxes):
            operations = key_low(inboxes)
            sent = self.c.operation_at[operations + np.uint64(1)] - self.c.operation_at[operations]
            missing = np.empty(int(sent.sum()), np.uint64)
            count = kernel.find_missing_arrivals(self.c, inboxes, missing)
            self._resolve_all(missing[:count])
        while at < len(inboxes):
            at, short = kernel.apply_operations(
                self.c,
                self.slots,
                self.delivery,
                self.capacity,
                int(bool(self.interest)),
                int(self.overwriting),
                inboxes,
                at,
                self._scratch,
            )
            self._grow(short)

    def initial(self) -> NDArray[np.uint32]:
        """Return the component indices of the initial state."""
        initial_state(self.model)  # refuses a start outside a bound
        history = initial_history(self.model)
        boots = [boot_node(self.model, node) for node in self.model.nodes]
        for boot in boots:
            observation(self.model, boot.local)  # an exception here is certainly reachable
            history = extend_history(self.model, history, boot.seen)
        sent = [envelope for boot in boots for envelope in boot.sent]
        budgets = initial_budgets(self.model)
        return self.ids_of([*(boot.local for boot in boots), history, budgets], sent)

    def ids_of(self, held: Iterable[Hashable], envelopes: Iterable[Envelope]) -> NDArray[np.uint32]:
        """Return the component indices of the state with these slot values and messages."""
        ids = np.zeros(self.slots, np.uint32)
        for slot, value in enumerate(held):
            ids[slot] = self.component(slot, self.local(slot, value), 0)
        # All messages are numbered before any handler runs, as they are when a search is resumed.
        for word in [*self._additions(envelopes)]:
            slot, operation = operation_slot(word), operation_number(word)
            key = make_key(int(ids[slot]) * self.slots + slot, operation)
            self._apply(np.array([key], np.uint64))
            ids[slot] = self._known_result(key)
        self._describe_components()
        self._check_idle_steps()
        return ids

    def violated_by_row(self, ids: NDArray[np.uint32], slot: int, row: int) -> list[int]:
        """Ranks of the step properties that taking ``row`` violates; -1 if the handler raises.

        Raises the UserCodeError of a bound, observation or property that is undefined after it.
        """
        c = self.c
        info = int(c.transitions[row + 1])
        if flags_of(info) & int(encoding.RAISED):
            return [-1]
        before = c.local[int(ids[slot]) * self.slots + slot]
        after = c.local[int(c.transitions[row]) * self.slots + slot]
        local = self.locals[after][1]
        assert isinstance(local, LocalState)
        violated_bound(self.model, local)
        observation(self.model, local)
        pair = int(self.shown[before]), int(self.shown[after])
        past = future = int(c.local[int(ids[self.history_slot]) * self.slots + self.history_slot])
        for word in c.transitions[row + 2 : row + record_size(info)].tolist():
            if operation_slot(word) == self.history_slot:
                future = self._record(past, operation_number(word))
        states = int(self.shown[past]), int(self.shown[future])
        violated = self.evaluations.violated_by_step
        return violated(Subject.NODE, *pair) + violated(Subject.HISTORY, *states)

    @property
    def longest(self) -> int:
        """The most steps that the search takes as one."""
        return max(int(self.c.sizes[maps.SIZE_LONGEST]), 1)

    @property
    def copies(self) -> int:
        """The most copies of a message in flight at once; if FIFO, the longest queue."""
        starts = self.c.inbox_at[: self.c.sizes[maps.SIZE_INBOXES]]
        words = self.c.pool[: self.c.sizes[maps.SIZE_POOL]]
        if self.delivery == maps.FIFO:
            words = self.c.source[words]
        changes = np.append(True, words[1:] != words[:-1])
        changes[starts[starts < len(words)]] = True
        return int(np.diff(np.flatnonzero(changes), append=len(words)).max())

    @property
    def memory(self) -> int:
        """The bytes in native tables."""
        return sum(array.nbytes for array in self.c) + self.shown.nbytes
