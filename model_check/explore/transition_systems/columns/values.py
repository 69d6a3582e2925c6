"""Values that differ from state to state.

A *lane* is one of the states that are evaluated together. A set of lanes is an integer with one bit
for each, so Python intersects two sets of 30,000 lanes in a microsecond. A *value* is one of these:

- A *plain* object, which is the same in all lanes.
- An *opened* object, whose class is the same in all lanes, and whose parts are values again.
- A *column*, which lists *cases*: disjoint sets of lanes, each with a plain or an opened object.

The states ``(0, "a")``, ``(1, "a")`` and ``(0, "a")`` are thus one opened tuple. Its first part is
a column with 0 in the lanes 0b101 and 1 in the lanes 0b010, and its second part is plain.

A value means nothing outside the lanes for which it was computed, so it always comes with lanes.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable
from functools import cached_property
from pathlib import Path
from types import FunctionType
from typing import Any, NamedTuple, Self

from paxiom.model_check.explore.transition_systems.codes import MAPPINGS
from paxiom.model_check.semantics.purity.user_code import is_user_defined

Lanes = int
Value = Any
Case = tuple[Lanes, Value]
Body = Callable[[Value, Lanes], Lanes]  # handles an item of a loop; returns the lanes that go on

SETS = set, frozenset
DICTS = dict, *MAPPINGS
TABLES = *DICTS, Counter, defaultdict  # the last two have operators of their own
CHANGEABLE = list, set, dict
VIEWS = {name: type(getattr({}, name)()) for name in ("keys", "values", "items")}
NO_SLOT = -1  # of a key with its own equality, which only Python can look up


class NotFollowed(BaseException):
    """Only plain calls can tell the result. The argument says why, and what the user can do.

    Attributes:
        where: The user's function and line, once they are known.
    """

    where = ""

    def locate(self, function: FunctionType, line: int) -> Self:
        """Blame a line, if it is the first of the user's that is offered."""
        if not self.where and is_user_defined(function):
            name = function.__qualname__.rpartition("<locals>.")[2]
            self.where = f"{name} ({Path(function.__code__.co_filename).name}, line {line})"
        return self


class Opened:
    """An object of the class ``kind``.

    Attributes:
        whole: Some lanes, with the column of real objects that has been built for them.
    """

    kind: Any = None
    whole: Case = 0, None


class Column:
    """At least two cases."""

    __slots__ = ("cases", "has_opened")

    def __init__(self, cases: list[Case]) -> None:
        self.cases = cases
        self.has_opened = not OPENED.isdisjoint([type(shape) for _, shape in cases])


class Record(Opened):
    """A tuple, a named tuple or a dataclass, with the same number of parts in all lanes."""

    def __init__(self, kind: Any, parts: list[Value]) -> None:
        self.kind = kind
        self.parts = parts


class Entry(NamedTuple):
    """An item of a list, a member of a set or an entry of a mapping, which some lanes have.

    Attributes:
        key: A plain object: the member or the key. A list has none.
        slot: A number that equal keys share, or NO_SLOT.
    """

    lanes: Lanes
    value: Value = None
    key: Any = None
    slot: int = 0

    def within(self, lanes: Lanes) -> Entry:
        """Return the entry as only these lanes have it."""
        return Entry(self.lanes & lanes, self.value, self.key, self.slot)


class Collection(Opened):
    """A list, a set, a mapping or a view of a mapping.

    Each lane has its entries in Python's order. A key may therefore have several entries, of which
    no lane has more than one. A list, a set or a dict is changed in place, so its aliases see that.

    Attributes:
        is_sealed: Whether a copy exists that would miss a change.
        changes: The number of changes so far.
        default: Of a Counter or a defaultdict, what gives the value of a missing key.
    """

    default: Callable[[Lanes], Value] | None = None

    def __init__(self, kind: Any, lanes: Lanes, entries: Iterable[Entry] = ()) -> None:
        self.kind = kind
        self.lanes = lanes
        self.entries = list(entries)
        self.is_sealed = False
        self.changes = 0

    @cached_property
    def _positions(self) -> dict[int, list[int]]:
        positions: dict[int, list[int]] = {}
        for position, entry in enumerate(self.entries):
            positions.setdefault(entry.slot, []).append(position)
        return positions

    def _positions_of(self, slot: int) -> list[int]:
        if slot == NO_SLOT or NO_SLOT in self._positions:
            raise NotFollowed(
                "a member of a set or a key has its own __eq__ or __hash__, or is NaN. Use frozen "
                "dataclasses, tuples, strings and integers"
            )
        return self._positions.setdefault(slot, [])

    def reverse(self) -> None:
        """Put the entries into the opposite order."""
        self.entries.reverse()
        vars(self).pop("_positions", None)

    def begin_change(self) -> None:
        """Announce a change that the model's code asks for."""
        if self.is_sealed or self.kind not in (*CHANGEABLE, Counter, defaultdict):
            raise NotFollowed(
                f"it changes a {self.kind.__name__} that it has already passed on, or of which it "
                "has taken a view. Change a copy"
            )
        self.changes += 1

    def entries_of(self, slot: int) -> list[Entry]:
        """Return the entries of a key."""
        return [self.entries[position] for position in self._positions_of(slot)]

    def find(self, slot: int, lanes: Lanes) -> list[Case]:
        """Return the lanes that have a key, with its values."""
        entries = self.entries_of(slot)
        return [(inside, entry.value) for entry in entries if (inside := entry.lanes & lanes)]

    def put(self, new: Entry) -> Lanes:
        """Replace the value in the lanes that have the key, and append the entry in the others.

        Return the lanes that had the key with another value, or as another object.
        """
        clashing = 0
        lanes = new.lanes
        positions = self._positions_of(new.slot)
        for position in positions:
            old = self.entries[position].within(self.lanes)
            held = old.lanes & lanes
            lanes ^= held
            if old.key is not new.key or old.value is not new.value:
                clashing |= held
            if held and old.value is not new.value:
                value = merged([(old.lanes ^ held, old.value), (held, new.value)])
                self.entries[position] = old._replace(value=value)
        if lanes:
            positions.append(len(self.entries))
            self.entries.append(new.within(lanes))
        return clashing

    def discard(self, slot: int, lanes: Lanes) -> None:
        """Remove a key in some lanes."""
        for position in self._positions_of(slot):
            self.entries[position] = self.entries[position].within(self.lanes ^ lanes)


class Stream(Opened):
    """An iterator. ``run`` hands each item to a body, and returns the lanes that reach the end."""

    def __init__(self, run: Callable[[Body, Lanes], Lanes]) -> None:
        self._run = run
        self._used = 0

    def run(self, body: Body, lanes: Lanes) -> Lanes:
        """Use the iterator, which is possible once in each lane."""
        if self._used & lanes:
            raise NotFollowed("it uses an iterator twice. Keep the items in a tuple")
        self._used |= lanes
        return self._run(body, lanes)


class Closure(Opened):
    """A lambda, a nested function, or a method of an opened object."""

    def __init__(self, call: Callable[[list[Value], dict[str, Value], Lanes], Value]) -> None:
        self.call = call


OPENED = frozenset({Record, Collection, Stream, Closure})
NOT_PLAIN = OPENED | {Column}


def has_opened(value: Value) -> bool:
    """Whether a value is opened in some lane."""
    return value.has_opened if type(value) is Column else type(value) in OPENED


def is_plain(value: Value) -> bool:
    """Whether a value is one real object."""
    return type(value) not in NOT_PLAIN


def cases(value: Value, lanes: Lanes) -> list[Case]:
    """Return the plain and opened objects that a value has in some lanes, which are not none."""
    if type(value) is not Column:
        return [(lanes, value)]
    return [(inside, shape) for some, shape in value.cases if (inside := some & lanes)]


def lanes_in(pieces: Iterable[tuple[Lanes, *tuple[Any, ...]]]) -> Lanes:
    """Return all lanes of some cases or entries."""
    lanes = 0
    for piece in pieces:
        lanes |= piece[0]
    return lanes


def first_lane(lanes: Lanes) -> Lanes:
    """Return the set with only the lowest of some lanes."""
    return lanes & -lanes


def boolean(true: Lanes, lanes: Lanes) -> Value:
    """Return the value that is True in some of the lanes, and False in the rest."""
    if true and true != lanes:
        return Column([(true, True), (true ^ lanes, False)])
    return bool(true)


def merged(pieces: list[Case]) -> Value:
    """Return one value for the values of disjoint sets of lanes.

    Immutable objects of one shape become a single opened object. Otherwise, each condition in a
    loop could double the number of cases.
    """
    pieces = [piece for piece in pieces if piece[0]]
    first = pieces[0][1] if pieces else None
    for _, value in pieces:
        if value is not first:
            return _merged_cases([case for lanes, value in pieces for case in cases(value, lanes)])
    return first


def _merged_cases(unmerged: list[Case]) -> Value:
    by_identity: dict[int, Case] = {}
    by_shape: dict[object, list[Case]] = {}
    for case in unmerged:
        lanes, shape = case
        if type(shape) is Record:
            by_shape.setdefault((shape.kind, len(shape.parts)), []).append(case)
        elif type(shape) is Collection and shape.kind in (frozenset, *MAPPINGS):
            by_shape.setdefault(shape.kind, []).append(case)
        elif known := by_identity.get(id(shape)):
            by_identity[id(shape)] = known[0] | lanes, shape
        else:
            by_identity[id(shape)] = case
    joined = [*by_identity.values(), *map(_joined, by_shape.values())]
    return joined[0][1] if len(joined) == 1 else Column(joined)


def _joined(group: list[Case]) -> Case:
    lanes, first = group[0]
    if all(shape is first for _, shape in group):
        return lanes_in(group), first
    if type(first) is Record:
        positions = range(len(first.parts))
        parts = [merged([(some, shape.parts[at]) for some, shape in group]) for at in positions]
        return lanes_in(group), Record(first.kind, parts)
    entries = first.entries
    for some, shape in group[1:]:
        entries = _interleaved(entries, lanes, shape.entries, some)
        lanes |= some
    return lanes, Collection(first.kind, lanes, entries)


def _interleaved(
    first: list[Entry], first_lanes: Lanes, second: list[Entry], second_lanes: Lanes
) -> list[Entry]:
    """Merge the entries of two collections. Keys share an entry where both orders allow that."""
    entries = []
    keys = [id(entry.key) for entry in second]
    done = 0  # the entries of ``second`` before this one are in the result
    for entry in first:
        try:
            position = keys.index(id(entry.key), done)
        except ValueError:
            entries.append(entry.within(first_lanes))
            continue
        entries += [skipped.within(second_lanes) for skipped in second[done:position]]
        other = second[position]
        done = position + 1
        if other is entry:
            entries.append(entry)
        else:
            both = [
                (entry.lanes & first_lanes, entry.value),
                (other.lanes & second_lanes, other.value),
            ]
            entries.append(Entry(lanes_in(both), merged(both), entry.key, entry.slot))
    entries += [rest.within(second_lanes) for rest in second[done:]]
    return [entry for entry in entries if entry.lanes]
