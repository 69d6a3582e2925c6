"""What every operation on values is made of: iterating, testing, and handing over to Python."""

from abc import ABC, abstractmethod
from collections import defaultdict, deque
from collections.abc import Iterable
from itertools import (
    combinations,
    combinations_with_replacement,
    permutations,
    product,
    zip_longest,
)
from types import BuiltinFunctionType
from typing import Any

from paxiom.model_check.explore.transition_systems.codes import record_fields
from paxiom.model_check.explore.transition_systems.columns.laws import (
    ITERATION,
    SEQUENCE,
    TRUTH,
    is_built_in,
    is_set,
    traits_of_class,
)
from paxiom.model_check.explore.transition_systems.columns.orders import Order
from paxiom.model_check.explore.transition_systems.columns.python_calls import Drained, Python
from paxiom.model_check.explore.transition_systems.columns.values import (
    DICTS,
    NOT_PLAIN,
    SETS,
    VIEWS,
    Body,
    Case,
    Collection,
    Column,
    Entry,
    Lanes,
    NotFollowed,
    Opened,
    Record,
    Stream,
    Value,
    cases,
    has_opened,
    is_plain,
    lanes_in,
    merged,
)

INTERSECTIONS_PER_WORK = 4
MEMBERS_PER_TURN = 2  # the least average for which a loop takes several members of a set at once
# Like str.join, these ask an iterator for all its items before they look at any.
EAGER = deque, product, permutations, combinations, combinations_with_replacement


class NotDrained(NotFollowed):
    """A call has returned an iterator that may run the user's code."""


def is_tuple(shape: Any) -> bool:
    """Whether an object is an opened tuple, or a named tuple with the operations of a tuple."""
    if type(shape) is not Record:
        return False
    kind = shape.kind
    return kind is tuple or (issubclass(kind, tuple) and is_built_in(kind, SEQUENCE))


def class_of(shape: Any) -> Any:
    """Return the class of a plain or an opened object, or None for an iterator or a function."""
    return type(shape) if is_plain(shape) else shape.kind


class Primitives(Python, ABC):
    """The operations that work on any value."""

    order: Order  # of the current evaluation

    # --- handing over to Python ----------------------------------------------------------------

    def apply(self, operands: list[Value], lanes: Lanes, names: tuple[str, ...] = ()) -> Value:
        """Let Python make a call, for each combination of real objects that some lane has."""
        varying = [at for at, part in enumerate(operands) if type(part) in NOT_PLAIN]
        if not varying:
            self.spend(1)
            result = self.call(tuple(operands), names)
            return self._received([(lanes, result)]) if type(result) is Drained else result
        if len(varying) == 1 and not has_opened(column := operands[varying[0]]):  # the usual case
            self.spend(len(column.cases))
            before = operands[: varying[0]]
            after = operands[varying[0] + 1 :]
            options = cases(column, lanes)
            return self._received(
                [(some, self.call((*before, option, *after), names)) for some, option in options]
            )
        if Stream in map(type, operands):  # it runs first, since it may change another operand
            operands = self._with_items(operands, lanes)
        rows: list[tuple[Lanes, tuple[Any, ...]]] = [(lanes, ())]
        for operand in operands:
            options = cases(self.whole(operand, lanes), lanes)
            self.spend(len(rows) * (1 + len(options) // INTERSECTIONS_PER_WORK))
            if len(options) == 1:
                rows = [(some, (*row, options[0][1])) for some, row in rows]
            else:
                rows = [
                    (inside, (*row, option))
                    for some, row in rows
                    for other, option in options
                    if (inside := some & other)
                ]
        return self._received([(some, self.call(row, names)) for some, row in rows])

    def _with_items(self, operands: list[Value], lanes: Lanes) -> list[Value]:
        """Put a tuple in place of each iterator, if the function would ask for all its items."""
        if not all(_is_eager(function) for _, function in cases(operands[0], lanes)):
            raise NotFollowed("it passes a generator to code that is not followed. Pass a list")
        return [self.as_tuple(part, lanes) if type(part) is Stream else part for part in operands]

    def _received(self, results: list[Case]) -> Value:
        """Merge the results of Python. Its iterators become one stream."""
        drained = [(lanes, result) for lanes, result in results if type(result) is Drained]
        if not drained:
            return results[0][1] if len(results) == 1 else merged(results)
        stream = self.over_rows([(lanes, _items_of(result)) for lanes, result in drained])
        others = [(lanes, result) for lanes, result in results if type(result) is not Drained]
        return merged([(lanes_in(drained), stream), *others])

    def whole(self, value: Value, lanes: Lanes) -> Value:
        """Return a value with real objects in place of opened ones."""
        if not has_opened(value):
            return value
        if type(value) is Column:
            return merged([(some, self.whole(shape, some)) for some, shape in cases(value, lanes)])
        known, whole = value.whole
        if known & lanes != lanes:
            whole = self._built(value, lanes)
            value.whole = lanes, whole
        return whole

    def _built(self, shape: Opened, lanes: Lanes) -> Value:
        if isinstance(shape, Record):
            parts = [self.whole(part, lanes) for part in shape.parts]
            return self.apply([self._helper(_record), self.admit(shape.kind), *parts], lanes)
        if not isinstance(shape, Collection) or shape.kind is defaultdict:
            raise NotFollowed(
                "it passes a generator, a lambda or a defaultdict to code that is not followed. "
                "Write a loop or a comprehension"
            )
        shape.is_sealed = True
        if shape.kind is list:
            return self.apply([self.admit(list), self.as_tuple(shape, lanes)], lanes)
        self.order.show(_overlap(shape.entries, lanes))
        boxes = []
        for entry in shape.entries:
            if inside := entry.lanes & lanes:
                pair = self.whole(self.tuple_of([entry.key, entry.value]), inside)
                boxes.append(merged([(inside, pair), (lanes ^ inside, None)]))
        return self.apply([self._helper(_collection), self.admit(shape.kind), *boxes], lanes)

    def _helper(self, function: object) -> Any:
        return self.admit(function, is_constant=True)

    def opened(self, shape: Any, lanes: Lanes) -> Any:
        """Return an opened copy of a plain container or record, and anything else as it is.

        The copy is only for a built-in operation to read. It lacks whatever a record stores beside
        its fields, so Python must get the original.
        """
        kind: Any = type(shape)
        if kind in SETS or kind in DICTS:
            self.spend(len(shape))
            pairs = shape.items() if kind in DICTS else dict.fromkeys(shape).items()
            entries = (self.entry(self.admit(key), self.admit(part), lanes) for key, part in pairs)
            return Collection(kind, lanes, entries)
        if kind is list:
            return Collection(list, lanes, (Entry(lanes, self.admit(item)) for item in shape))
        if kind is tuple or (is_plain(shape) and record_fields(kind) is not None):
            names = record_fields(kind) or ()
            parts = shape if kind is tuple else [getattr(shape, name) for name in names]
            return Record(kind, list(map(self.admit, parts)))
        return shape

    def traits_in(self, value: Value, lanes: Lanes) -> int:
        """Return the traits that a value has in any of some lanes. Only real sets count."""
        kind = type(value)
        if kind not in NOT_PLAIN:
            return self.traits(value)
        traits = 0
        if kind is Column:
            for some, shape in value.cases:
                if inside := some & lanes:
                    traits |= self.traits_in(shape, inside)
        elif kind is Record:
            traits = traits_of_class(value.kind)
            for part in value.parts:
                traits |= self.traits_in(part, lanes)
        elif kind is Collection:
            for entry in value.entries:
                if inside := entry.lanes & lanes:
                    traits |= self.traits(entry.key) | self.traits_in(entry.value, inside)
        return traits

    # --- building ------------------------------------------------------------------------------

    def tuple_of(self, parts: Iterable[Value]) -> Value:
        """Return a tuple with the same length in all lanes."""
        parts = list(parts)
        return self.admit(tuple(parts)) if all(map(is_plain, parts)) else Record(tuple, parts)

    def entry(self, key: Any, value: Value, lanes: Lanes) -> Entry:
        """Return an entry with a plain key."""
        return Entry(lanes, value, key, self.slot(key))

    def keys(self, key: Value, lanes: Lanes) -> list[Case]:
        """Return the real objects that a value has."""
        found = cases(self.whole(key, lanes), lanes)
        self.spend(len(found))
        return found

    def put(self, collection: Collection, key: Value, value: Value, lanes: Lanes) -> Lanes:
        """Add an entry, or with the value None, a member. Return the lanes in which it clashes."""
        clashing = 0
        for some, plain in self.keys(key, lanes):
            clashing |= collection.put(self.entry(plain, value, some))
        return clashing

    def begin_change(self, collection: Collection, lanes: Lanes) -> None:
        """Announce a change that the model's code asks for."""
        collection.begin_change()
        self.order.show(self.order.unordered() & lanes)

    # --- iterating -----------------------------------------------------------------------------

    def iterator(self, value: Value, lanes: Lanes) -> Stream:
        """Do what ``iter`` does. A loop takes the first items of all lanes at once, and so on."""
        if type(value) is Stream:
            return value
        streams: list[tuple[Lanes, Stream]] = []
        rows: list[tuple[Lanes, Iterable[Value]]] = []
        unordered = 0
        for some, shape in cases(value, lanes):
            if type(shape) is Stream:
                streams.append((some, shape))
            elif type(shape) is Collection:
                streams.append((some, self._over_entries(shape)))
            elif is_tuple(shape):
                rows.append((some, shape.parts))
            elif is_built_in(class_of(shape) or object, ITERATION):
                for inside, real in self.keys(shape, some):
                    items = _items_of(self.call((iter, real)))
                    if len(items) > 1 and is_set(real):
                        unordered |= inside
                        items = items[::-1] if self.order.is_backwards else items
                    rows.append((inside, items))
            else:
                streams.append((some, self.own_iterator(shape, some)))
        if rows:
            streams.append((lanes_in(rows), self.over_rows(rows, unordered)))

        def run(body: Body, among: Lanes) -> Lanes:
            started = [(some & among, stream) for some, stream in streams if some & among]
            return sum(stream.run(body, some) for some, stream in started)

        return streams[0][1] if len(streams) == 1 else Stream(run)

    @abstractmethod
    def own_iterator(self, shape: Any, lanes: Lanes) -> Stream:
        """Do what ``iter`` does to an object whose iteration is not built in."""

    def over_rows(self, rows: list[tuple[Lanes, Any]], unordered: Lanes = 0) -> Stream:
        """Return an iterator, given a sequence of values for each of some sets of lanes."""
        return Stream(lambda body, lanes: self._loop(by_position(rows), body, lanes, unordered))

    def _over_entries(self, collection: Collection) -> Stream:
        changes = collection.changes

        def items(entries: list[Entry]) -> Iterable[Case]:
            for entry in entries:
                if changes == collection.changes:
                    yield entry.lanes, self._item(collection.kind, entry)
            if changes != collection.changes:
                raise NotFollowed("it changes a collection in a loop over it. Loop over a copy")

        def run(body: Body, lanes: Lanes) -> Lanes:
            entries = [entry for entry in collection.entries if entry.lanes & lanes]
            # A mapping may have its order from one in the state.
            unordered = 0 if collection.kind is list else _overlap(entries, lanes)
            if collection.kind in SETS:
                entries = self._packed(entries[::-1] if self.order.is_backwards else entries, lanes)
            return self._loop(items(entries), body, lanes, unordered)

        return Stream(run)

    def _packed(self, members: list[Entry], lanes: Lanes) -> list[Entry]:
        """Join members that no lane has together, if that saves most turns of a loop over them.

        A network may hold any of a thousand messages, but only a few at a time.
        """
        turns: list[list[Case]] = []
        taken: list[Lanes] = []
        for member in members:
            inside = member.lanes & lanes
            free = len(turns)  # each lane keeps its order, so that two loops agree on it
            while free and not taken[free - 1] & inside:
                free -= 1
            if free == len(turns):
                if MEMBERS_PER_TURN * (free + 1) > len(members):
                    return members
                turns.append([])
                taken.append(0)
            turns[free].append((inside, member.key))
            taken[free] |= inside
        self.spend(len(members))
        return [Entry(some, key=merged(turn)) for some, turn in zip(taken, turns, strict=True)]

    def _item(self, kind: Any, entry: Entry) -> Value:
        if kind is VIEWS["items"]:
            return Record(tuple, [entry.key, entry.value])
        return entry.value if kind in (list, VIEWS["values"]) else entry.key

    def _loop(self, items: Iterable[Case], body: Body, lanes: Lanes, unordered: Lanes) -> Lanes:
        """Run a body for each item. In the ``unordered`` lanes, a set or mapping supplies them."""
        order = self.order
        if unordered:
            order.is_chosen = True
            order.loops.append(unordered)
        going = lanes
        try:
            for present, item in items:
                self.spend(1)
                if inside := present & going:
                    after = body(item, inside)
                    if after is not inside:
                        going ^= inside ^ after
        finally:
            if unordered:
                order.loops.pop()
                order.show(unordered & (lanes ^ going))
        return going

    def listed(self, value: Value, lanes: Lanes) -> Collection:
        """Return a new list with the items of an iterable."""
        if is_tuple(value):
            return Collection(list, lanes, [Entry(lanes, part) for part in value.parts])
        result = Collection(list, lanes)
        order = self.order
        depth = len(order.loops)
        unordered = 0

        def append(item: Value, inside: Lanes) -> Lanes:
            nonlocal unordered
            if len(order.loops) > depth:
                unordered |= order.unordered(depth) & inside
            result.entries.append(Entry(inside, item))
            return inside

        self.iterator(value, lanes).run(append, lanes)
        if unordered:
            order.show(_overlap(result.entries, unordered))
        return result

    def sequences(self, value: Value, lanes: Lanes) -> list[tuple[Lanes, list[Value]]]:
        """Return the items of an iterable, for each number of items that some lane has."""
        if is_tuple(value):
            return [(lanes, list(value.parts))]
        is_list = type(value) is Collection and value.kind is list
        entries = (value if is_list else self.listed(value, lanes)).entries
        if all(entry.lanes is lanes for entry in entries):
            return [(lanes, [entry.value for entry in entries])]
        by_length = [lanes]
        positions: list[list[Case]] = []
        for entry in entries:
            self.spend(len(by_length))
            for length in reversed(range(len(by_length))):
                if taken := by_length[length] & entry.lanes:
                    if length == len(positions):
                        positions.append([])
                        by_length.append(0)
                    positions[length].append((taken, entry.value))
                    by_length[length] ^= taken
                    by_length[length + 1] |= taken
        parts = list(map(merged, positions))
        return [(some, parts[:length]) for length, some in enumerate(by_length) if some]

    def unpacked(self, value: Value, count: int, lanes: Lanes) -> list[tuple[Lanes, list[Value]]]:
        """Return the :meth:`sequences` for some targets. Python asks for just one more item."""
        if is_tuple(value):
            return [(lanes, list(value.parts))]
        stream = self.iterator(value, lanes)
        at_least = [lanes, *[0] * count]  # for each number of items

        def run(body: Body, among: Lanes) -> Lanes:
            def counted(item: Value, inside: Lanes) -> Lanes:
                if at_least[count] & inside:
                    raise ValueError
                for length in reversed(range(count)):
                    at_least[length + 1] |= at_least[length] & inside
                return body(item, inside)

            return stream.run(counted, among)

        return self.sequences(Stream(run), lanes)

    def as_tuple(self, value: Value, lanes: Lanes) -> Value:
        """Return a tuple with the items of an iterable."""
        return merged(
            [(some, self.tuple_of(parts)) for some, parts in self.sequences(value, lanes)]
        )

    # --- testing -------------------------------------------------------------------------------

    def truth(self, value: Value, lanes: Lanes) -> Lanes:
        """Return the lanes in which a value is true."""
        if value is True or value is False:
            return lanes if value else 0
        if type(value) is Column:
            true = 0
            for some, shape in value.cases:
                if shape is not False and (inside := some & lanes):
                    true |= self.truth(shape, inside)
            return true
        if type(value) is Collection:
            return lanes & lanes_in(value.entries)
        if type(value) is Record and is_built_in(value.kind, TRUTH):
            return lanes if value.parts or not issubclass(value.kind, tuple) else 0
        return self.truth(self.apply([bool, value], lanes), lanes)


def _is_eager(function: Any) -> bool:
    is_join = type(function) is BuiltinFunctionType and function.__qualname__ == "str.join"
    return is_join or any(function is known for known in EAGER)


def _items_of(drained: Drained) -> tuple[Any, ...]:
    if drained.items is None:
        raise NotDrained(
            "it gets an iterator from code that is not followed. Write a generator, or use a list"
        )
    return drained.items


def _overlap(entries: list[Entry], lanes: Lanes) -> Lanes:
    """Return those of some lanes that have several of the entries."""
    taken = 0
    several = 0
    for entry in entries:
        several |= entry.lanes & taken
        taken |= entry.lanes
    return several & lanes


def by_position(rows: list[tuple[Lanes, Any]]) -> Iterable[Case]:
    """Yield the first items of some sequences as one value, then the second items, and so on."""
    if len(rows) == 1:
        ((lanes, items),) = rows
        yield from ((lanes, item) for item in items)
        return
    tagged = ([(lanes, item) for item in items] for lanes, items in rows)
    for position in zip_longest(*tagged):
        pieces = [piece for piece in position if piece]
        yield lanes_in(pieces), merged(pieces)


def _record(kind: Any, *parts: Any) -> Any:
    """Build a record as the decoding of a state does, without its ``__post_init__``."""
    if issubclass(kind, tuple):
        return tuple.__new__(kind, parts)
    record = object.__new__(kind)
    for name, part in zip(record_fields(kind) or (), parts, strict=True):
        object.__setattr__(record, name, part)
    return record


def _collection(kind: Any, *pairs: tuple[Any, Any] | None) -> Any:
    """Build a set, a mapping or a view from its keys and values. None stands for no entry."""
    mapping = dict(filter(None, pairs))
    views = [getattr(mapping, name)() for name, view in VIEWS.items() if view is kind]
    return views[0] if views else kind(mapping)
