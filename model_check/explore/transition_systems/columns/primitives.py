"""What every operation on values is made of: iterating, testing, and handing over to Python."""

from collections import defaultdict
from collections.abc import Iterable
from functools import cache
from itertools import zip_longest
from typing import Any

from paxiom.model_check.explore.transition_systems.codes import record_fields
from paxiom.model_check.explore.transition_systems.columns.python_calls import (
    VIEWS,
    Drained,
    Python,
)
from paxiom.model_check.explore.transition_systems.columns.values import (
    DICTS,
    NOT_PLAIN,
    SETS,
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
# A record whose class defines one of these is left to Python.
SPECIAL_METHODS = frozenset(
    {"__getattribute__", "__class__", "__bool__", "__ne__"}
    | {"__getitem__", "__contains__", "__reversed__", "__add__", "__radd__", "__iadd__"}
    | {"__len__", "__iter__"}
)


@cache
def is_ordinary(kind: Any) -> bool:
    """Whether the instances of a class are records that behave as Python's own do."""
    if kind is tuple:
        return True
    own = (name for base in kind.__mro__ if base not in (tuple, object) for name in vars(base))
    return record_fields(kind) is not None and SPECIAL_METHODS.isdisjoint(own)


def is_tuple(shape: Any) -> bool:
    """Whether an object is an opened tuple, or an ordinary named tuple."""
    return type(shape) is Record and issubclass(shape.kind, tuple) and is_ordinary(shape.kind)


class Primitives(Python):
    """The operations that work on any value.

    Attributes:
        is_backwards: Whether loops take the members of a set in the opposite order.
        has_chosen_order: Whether a loop has met a set with several members in some lane.
    """

    is_backwards = False
    has_chosen_order = False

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
        # A generator runs last, when it can no longer change one of the other operands.
        operands = [part if type(part) is Stream else self.whole(part, lanes) for part in operands]
        rows: list[tuple[Lanes, tuple[Any, ...]]] = [(lanes, ())]
        for operand in operands:
            options = cases(
                self._lent(operand, lanes) if type(operand) is Stream else operand, lanes
            )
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

    def _lent(self, stream: Stream, lanes: Lanes) -> Value:
        def run(body: Body, among: Lanes) -> Lanes:  # it may not change a list that it has yielded
            return stream.run(lambda item, inside: body(self.whole(item, inside), inside), among)

        items = self.whole(self.as_tuple(Stream(run), lanes), lanes)
        return merged([(some, self.call((iter, row))) for some, row in cases(items, lanes)])

    def _received(self, results: list[Case]) -> Value:
        """Merge the results of Python. Its iterators become one stream."""
        drained = [(lanes, result) for lanes, result in results if type(result) is Drained]
        if not drained:
            return results[0][1] if len(results) == 1 else merged(results)
        stream = self.over_rows([(lanes, result.items) for lanes, result in drained])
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
        boxes = []
        for entry in shape.entries:
            if inside := entry.lanes & lanes:
                pair = self.whole(self.tuple_of([entry.key, entry.value]), inside)
                boxes.append(merged([(inside, pair), (lanes ^ inside, None)]))
        return self.apply([self._helper(_collection), self.admit(shape.kind), *boxes], lanes)

    def _helper(self, function: object) -> Any:
        return self.admit(function, is_constant=True)

    def opened(self, shape: Any, lanes: Lanes) -> Any:
        """Return an opened copy of a plain container or record, and anything else as it is."""
        kind: Any = type(shape)
        if kind in SETS or kind in DICTS:
            self.spend(len(shape))
            pairs = shape.items() if kind in DICTS else dict.fromkeys(shape).items()
            entries = (self.entry(self.admit(key), self.admit(part), lanes) for key, part in pairs)
            return Collection(kind, lanes, entries)
        if kind is list:
            return Collection(list, lanes, (Entry(lanes, self.admit(item)) for item in shape))
        if is_plain(shape) and is_ordinary(kind):
            parts = (
                shape if kind is tuple else map(shape.__getattribute__, record_fields(kind) or ())
            )
            return Record(kind, list(map(self.admit, parts)))
        return shape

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

    def put(self, collection: Collection, key: Value, value: Value, lanes: Lanes) -> None:
        """Add an entry to a mapping, or with the value None, a member to a set."""
        for some, plain in self.keys(key, lanes):
            collection.put(self.entry(plain, value, some))

    # --- iterating -----------------------------------------------------------------------------

    def iterator(self, value: Value, lanes: Lanes) -> Stream:
        """Do what ``iter`` does. A loop takes the first items of all lanes at once, and so on."""
        if type(value) is Stream:
            return value
        streams: list[tuple[Lanes, Stream]] = []
        rows: list[tuple[Lanes, Iterable[Value]]] = []
        for some, shape in cases(value, lanes):
            if type(shape) is Stream:
                streams.append((some, shape))
            elif type(shape) is Collection:
                streams.append((some, self._over_entries(shape)))
            elif is_tuple(shape):
                rows.append((some, shape.parts))
            else:
                plain = self.keys(shape, some)
                rows += [(inside, self.call((iter, real)).items) for inside, real in plain]
        if rows:
            streams.append((lanes_in(rows), self.over_rows(rows)))

        def run(body: Body, among: Lanes) -> Lanes:
            started = [(some & among, stream) for some, stream in streams if some & among]
            return sum(stream.run(body, some) for some, stream in started)

        return streams[0][1] if len(streams) == 1 else Stream(run)

    def over_rows(self, rows: list[tuple[Lanes, Any]]) -> Stream:
        """Return an iterator, given a sequence of values for each of some sets of lanes."""
        return Stream(lambda body, lanes: self._loop(by_position(rows), body, lanes))

    def _over_entries(self, collection: Collection) -> Stream:
        changes = collection.changes

        def items(lanes: Lanes) -> Iterable[Case]:
            entries = [entry for entry in collection.entries if entry.lanes & lanes]
            if collection.kind in SETS:
                self.has_chosen_order = self.has_chosen_order or _overlap(entries, lanes)
                entries = self._packed(entries[::-1] if self.is_backwards else entries, lanes)
            for entry in entries:
                if changes == collection.changes:
                    yield entry.lanes, self._item(collection.kind, entry)
            if changes != collection.changes:
                raise NotFollowed("it changes a collection in a loop over it. Loop over a copy")

        return Stream(lambda body, lanes: self._loop(items(lanes), body, lanes))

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

    def _loop(self, items: Iterable[Case], body: Body, lanes: Lanes) -> Lanes:
        for present, item in items:
            self.spend(1)
            if inside := present & lanes:
                going = body(item, inside)
                if going is not inside:
                    lanes ^= inside ^ going
        return lanes

    def listed(self, value: Value, lanes: Lanes) -> Collection:
        """Return a new list with the items of an iterable."""
        if is_tuple(value):
            return Collection(list, lanes, [Entry(lanes, part) for part in value.parts])
        result = Collection(list, lanes)

        def append(item: Value, inside: Lanes) -> Lanes:
            result.entries.append(Entry(inside, item))
            return inside

        self.iterator(value, lanes).run(append, lanes)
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
        if type(value) is Record and is_ordinary(value.kind):
            return lanes if value.parts or not is_tuple(value) else 0
        return self.truth(self.apply([bool, value], lanes), lanes)


def _overlap(entries: list[Entry], lanes: Lanes) -> bool:
    """Whether one of some lanes has several of the entries."""
    taken = 0
    for entry in entries:
        if entry.lanes & taken:
            return True
        taken |= entry.lanes & lanes
    return False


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
