"""The tables of the covering search's kernel, and the answers to its questions."""

from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

import numpy as np

from paxiom.model_check.explore.engine.covering.classes import DEAD, MessageClasses
from paxiom.model_check.explore.engine.covering.steps import LocalSteps, Memo
from paxiom.model_check.explore.engine.kernel import covering as kernel
from paxiom.model_check.explore.engine.kernel import maps
from paxiom.model_check.explore.engine.kernel.covering import END, STATE
from paxiom.model_check.explore.engine.kernel.encoding import (
    key_high,
    key_low,
    make_key,
    operation_number,
    operation_slot,
)
from paxiom.model_check.explore.engine.memory import zeros
from paxiom.model_check.explore.engine.tables.images import multiplication_table
from paxiom.model_check.explore.engine.tables.outcomes import PRUNED, VIOLATION
from paxiom.model_check.model.environment import BYZANTINE
from paxiom.model_check.semantics.budgets import Budgets, Cost, FirstStep, initial_budgets

INITIAL_SIZE = 1 << 8  # of each table that grows
BATCH = 1 << 10  # the steps or combinations that the kernel collects before it pauses
MASK_BITS = 63
_HASH_TABLES = "steps", "results", "classes", "chains", "trie"
# The tables to enlarge when the kernel has run out of entries for a register.
_FULL = {
    kernel.ROWS: ("rows",),
    kernel.EXITS: ("exits", "candidates"),
    kernel.CHAINS: ("chains",),
    kernel.TRIE: ("trie",),
}

# For a value that can be compared with others: one value of its family, and its mask.
Ranks = Mapping[int, tuple[int, int]]


class CoveringTables:
    """Owns ``t``, which is replaced whenever an array grows. All passes share the steps in it."""

    def __init__(
        self,
        steps: LocalSteps,
        classes: MessageClasses,
        preorder: Ranks,
        require_memory: Callable[[int], None],
    ) -> None:
        self._steps = steps
        self._classes = classes
        self._simulation = preorder
        self._objects = steps.objects
        self._require_memory = require_memory
        nodes = len(steps.model.nodes)
        self._nodes = nodes
        self.never_silent = set[int]()  # operations that some history ignores, but a later one not
        self._orbit_count = 0
        self.starts = 0  # the rows from ``starts`` on are the kernel's
        self._value_orbits = Memo(self._add_values)
        self._message_orbits = Memo(self._add_messages)
        self._deltas = dict[tuple[int, ...], int]()
        self._actions = [END]  # of each record
        self._entries = Counter[str]()  # of the hash tables that Python fills
        self._bits = dict[int, dict[int, int]]()  # for each orbit, the bit of each representative
        self._units = _budget_units(initial_budgets(steps.model))
        products = multiplication_table(steps.tables.symmetry).astype(np.uint32)
        self._inverses = products.argmin(axis=1)
        order = len(products)

        def table(*shape: int, dtype: Any = np.int64) -> Any:
            return np.zeros(shape, dtype)

        self.t = kernel.Tables(
            **{name: table(4 * INITIAL_SIZE, dtype=np.uint64) for name in _HASH_TABLES},
            io=table(kernel.REGISTERS),
            products=products,
            node_images=np.array([steps.slot_images[node] for node in range(nodes)], np.uint32),
            images=table(INITIAL_SIZE, order, dtype=np.uint32),
            hashes=table(INITIAL_SIZE, order),
            values=table(INITIAL_SIZE, kernel.VALUE_COLUMNS),
            messages=table(INITIAL_SIZE, 2),
            deltas=table(INITIAL_SIZE, kernel.WORDS + nodes + 3),
            operation_at=steps.tables.c.operation_at,
            operation_pool=steps.tables.c.operation_pool,
            records=np.full((INITIAL_SIZE, 4), END, np.int64),
            representatives=table(INITIAL_SIZE, 64, dtype=np.uint32),
            rows=table(INITIAL_SIZE, STATE + 2 * nodes + 2),
            groups=table(0, 0),
            observed=table(nodes + 1, kernel.MAX_CLOSURE + 2),
            combinations=table(BATCH, nodes + 4),
            missing=table(BATCH, 2),
            exits=table(INITIAL_SIZE, 3),
            candidates=table(INITIAL_SIZE, 3),
            queue=table(kernel.MAX_CLOSURE),
            events=table(65),
            scratch=table(2, order + nodes + 2),
        )

    def begin_pass(self, groups: maps.I64Matrix) -> None:
        """Discard the states and classes. A ``recorded`` operation is never silent again."""
        t = self.t
        recorded = self.recorded()
        stale = ["classes", "chains", "trie"]
        if recorded:
            stale.append("results")
        self.never_silent |= recorded
        for name in stale:
            self._replace(name, np.zeros(4 * INITIAL_SIZE, np.uint64))
            del self._entries[name]
        self._bits.clear()
        self._replace("groups", groups)
        self._replace("rows", np.zeros((INITIAL_SIZE, STATE + 2 * self._nodes + 2), np.int64))
        self._replace("representatives", np.zeros((len(t.images), 64), np.uint32))
        t.deltas[:, kernel.RECORDED] = 0
        t.records[:, kernel.TAKEN] = 0
        t.io[np.arange(kernel.REGISTERS) != kernel.STAMP] = 0
        self.starts = kernel.SUCCESSOR + 1
        t.io[[kernel.ROWS, kernel.CURSOR]] = self.starts

    def merge_classes(self) -> None:
        """Adopt larger classes within a pass. Each bit still stands for the same message."""
        self._classes.merge()
        self.t.classes[:] = 0
        self._entries["classes"] = 0

    def add_start(self, values: Sequence[int], words: Iterable[int]) -> None:
        """Queue an initial state: a value for each slot, and the operations that add messages."""
        delta = self._intern_delta(tuple(sorted(words, reverse=True)))
        for value in values:
            self._intern_orbit(value)
        self._reserve("rows", self.starts + 1)
        row = self.t.rows[self.starts]
        row[STATE : STATE + len(values)] = values
        row[[kernel.DELTA, kernel.DEPTH]] = delta, -1
        self.starts += 1
        self.t.io[kernel.ROWS] = self.starts

    def answer(self, reason: int, first: int, second: int) -> None:
        """Supply what the kernel has paused for."""
        match reason:
            case kernel.NEEDS_STEPS:
                count = self.t.io[kernel.MISSING]
                self.t.io[kernel.MISSING] = 0
                for local, event in dict.fromkeys(map(tuple, self.t.missing[:count].tolist())):
                    self._add_steps(local, event)
            case kernel.NEEDS_CLASS:
                self._add_class(first, second)
            case kernel.NEEDS_RESULT:
                value, effect = self._apply_operation(first, second)
                self._intern_orbit(value)
                self._put("results", first, second, value << kernel.EFFECT_BITS | effect)
            case kernel.NEEDS_ROOM:
                for name in _FULL[first]:
                    self._reserve(name, len(getattr(self.t, name)) + 1)
            case _:
                assert reason == kernel.NEEDS_VERDICTS  # the search evaluates them at every pause

    # What a pass has found.

    def stored(self) -> maps.I64:
        """Return the numbers of the rows that no other row covers."""
        links = self.t.rows[self.starts : self.t.io[kernel.ROWS], kernel.NEXT]
        return np.flatnonzero(links != kernel.REMOVED) + self.starts

    def inbox(self, row: maps.I64, node: int) -> list[int]:
        """Return the messages that represent an inbox of a row."""
        orbit, element = self.t.values[row[STATE + node], [kernel.ORBIT, kernel.ELEMENT]].tolist()
        words = row[STATE + self._nodes + 2 + node :: self._nodes].tolist()
        return [
            self._steps.message_images[message][element]
            for message, bit in self._bits.get(orbit, {}).items()
            if bit < 64 * len(words) and words[bit >> 6] >> (bit & 63) & 1
        ]

    def words(self, delta: int) -> tuple[int, ...]:
        """Return the operations of a delta."""
        words = self.t.deltas[delta, kernel.WORDS :].tolist()
        return tuple(words[: words.index(END)])

    def recorded(self) -> set[int]:
        """Return the operations on the history that this pass has wrongly taken to be silent."""
        return {
            image
            for delta in np.flatnonzero(self.t.deltas[:, kernel.RECORDED]).tolist()
            for word in self.words(delta)
            if operation_slot(word) == self._nodes
            for image in self._steps.operation_images[word]
        }

    def coverage(self) -> tuple[set[int], set[int]]:
        """Return the actions that were enabled in this pass, and the bounds that pruned a step."""
        records = self.t.records[: len(self._actions)]
        taken = records[:, kernel.TAKEN] > 0
        pruned = records[:, kernel.KIND] == kernel.PRUNED
        actions = np.array(self._actions)[taken & ~pruned]
        return set(actions.tolist()), set(records[taken & pruned, kernel.TARGET].tolist())

    # Steps, classes and results.

    def _add_steps(self, local: int, event: int) -> None:
        rows = list[tuple[int, ...]]()
        start = len(self._actions)
        records = self._steps.records[local, event]
        for record in records:
            if record.flags & PRUNED:
                kind = kernel.PRUNED
            elif record.flags & VIOLATION:
                kind = kernel.VIOLATES
            else:
                kind = kernel.SILENT
                self._intern_orbit(record.target)
            rows.append((self._intern_delta(record.operations), record.target, kind, 0))
        if rows:
            self._actions += [*(record.action for record in records), END]
            self._reserve("records", len(self._actions))
            self.t.records[start : len(self._actions)] = [*rows, (END,) * 4]
        self._put("steps", self._intern_orbit(local), event, start if rows else 0)

    def _add_class(self, local: int, message: int) -> None:
        orbit = self._intern_orbit(local)
        chosen = self._classes.representatives[local][message]
        bit = -1
        if chosen != DEAD:
            bits = self._bits.setdefault(orbit, {})
            bit = bits.setdefault(chosen, len(bits))
            if bit == self.t.representatives.shape[1]:  # every inbox needs another word
                self._reserve("representatives", 0, columns=64)
                self._reserve("rows", 0, columns=self._nodes)
                self._replace("events", np.zeros(bit + 65, np.int64))
            self.t.representatives[orbit, bit] = chosen
        self._put("classes", orbit, message, bit + 1)

    def _apply_operation(self, before: int, word: int) -> tuple[int, int]:
        """Apply an operation to the history or to the budgets."""
        auxiliary = self._steps.tables.auxiliary
        if (result := auxiliary.result(before, operation_number(word))) == maps.NONE:
            return before, kernel.DISABLED
        auxiliary.check_idle_steps()
        self._steps.require_stuttering()
        if key_high(result) & VIOLATION:
            return key_low(result), kernel.VIOLATES
        if operation_slot(word) == self._objects.budget_slot:
            # Only this marker stays enabled whatever other nodes do.
            may_wait = set(self._steps.content(word)) == {FirstStep()}
        else:
            may_wait = word not in self.never_silent
        after = key_low(result)
        return after, kernel.SILENT if after == before and may_wait else kernel.VISIBLE

    # Values, messages and deltas are added an orbit at a time.

    def _add_orbit(self, name: str, images: Sequence[int]) -> int:
        orbit = self._orbit_count
        self._orbit_count += 1
        for per_orbit in ("images", "hashes", "representatives"):
            self._reserve(per_orbit, self._orbit_count)
        self._reserve(name, max(images) + 1)
        numbers, elements = np.unique(images, return_index=True)
        table = getattr(self.t, name)
        table[numbers, kernel.ORBIT] = orbit
        table[numbers, kernel.ELEMENT] = elements
        self.t.images[orbit] = images
        return orbit

    def _intern_orbit(self, value: int) -> int:
        return self._value_orbits[self._steps.to_least[value][0]]

    def _add_values(self, least: int) -> int:
        images = self._steps.local_images[least]
        orbit = self._add_orbit("values", images)
        families, masks = zip(*map(self._rank, images), strict=True)
        values = self.t.values
        values[images, kernel.INVERSE] = self._inverses[values[images, kernel.ELEMENT]]
        # The search after GST needs whole values, so the kernel must then tell all of them apart.
        shown = images if self._steps.model.after_gst else self._objects.observation_of[images]
        values[images, kernel.OBSERVATION] = shown
        values[images, kernel.FAMILY] = families
        values[images, kernel.MASK] = masks
        self.t.hashes[orbit] = [maps.mix(np.uint64(each + 1)) >> 6 for each in families]
        return orbit

    def _rank(self, number: int) -> tuple[int, int]:
        """Return the family and the mask of a value. Budgets differ by the units that have bits."""
        slot, value = self._objects.locals[number]
        if not (isinstance(value, Budgets) and slot == self._objects.budget_slot):
            return self._simulation.get(number, (number, 0))
        spare = {}
        for op, count in value.left:
            bits = sum(bit for unit, bit in self._units.get(op, ()) if unit < count)
            if bits:
                spare[op, count] = bits
        rest = Budgets(value.left.difference(spare), value.clocks)
        return self._objects.local(slot, rest), sum(spare.values())

    def _add_messages(self, least: int) -> int:
        return self._add_orbit("messages", self._steps.message_images[least])

    def _intern_delta(self, words: tuple[int, ...]) -> int:
        if words not in self._deltas:
            steps = self._steps
            deltas = self._deltas
            renamed = zip(*(steps.operation_images[word] for word in words), strict=True)
            images = [tuple(sorted(image, reverse=True)) for image in renamed]
            images = images or [()] * len(steps.elements)
            numbers = [deltas.setdefault(image, len(deltas)) for image in images]
            self._add_orbit("deltas", numbers)
            columns = slice(kernel.WORDS, kernel.WORDS + len(words) + 1)
            self.t.deltas[numbers, columns] = [(*image, END) for image in images]
            for message in sorted(steps.parts[words][1]):
                self._message_orbits[min(steps.message_images[message])]  # the lookup adds it
            c = steps.tables.c
            self.t = self.t._replace(operation_at=c.operation_at, operation_pool=c.operation_pool)
        return self._deltas[words]

    # Growth.

    def _put(self, name: str, high: int, low: int, value: int) -> None:
        self._entries[name] += 1
        self._reserve(name, 4 * self._entries[name])
        maps.put(getattr(self.t, name), np.uint64(make_key(high, low)), np.uint64(value))

    def _reserve(self, name: str, length: int, columns: int = 0) -> None:
        """Double an array until it has this length, and append some columns."""
        old = getattr(self.t, name)
        if length <= len(old) and not columns:
            return
        size = len(old) << (max(length - 1, 0) // len(old)).bit_length()
        shape = (size, old.shape[1] + columns) if old.ndim > 1 else (size,)
        self._require_memory(int(np.prod(shape)) * old.itemsize)
        new = zeros(int(np.prod(shape)), old.dtype).reshape(shape)
        if name in _HASH_TABLES:
            maps.copy_map(old, new)
        else:
            new[: len(old), : old.shape[1]] = old
        self._replace(name, new)

    def _replace(self, name: str, array: Any) -> None:
        self.t = self.t._replace(**{name: array})


def _budget_units(initial: Budgets) -> dict[object, list[tuple[int, int]]]:
    """Give a bit to each of the first units of a budget to be spent. The rest must be equal.

    More of a budget disables no step. That is false of clocks and markers, and the Byzantine budget
    decides whether a node's first step is silent.
    """
    costs = {op: count for op, count in initial.left if isinstance(op, Cost) and op != BYZANTINE}
    share = MASK_BITS // max(len(costs), 1)
    units = dict[object, list[tuple[int, int]]]()
    for position, (op, count) in enumerate(costs.items()):
        first_bit = 1 << (position * share)
        units[op] = [(count - 1 - spent, first_bit << spent) for spent in range(min(share, count))]
    return units
