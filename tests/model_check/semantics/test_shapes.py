"""Each kind of value, crossed with each feature that looks inside values.

Most kinds are *boxes*: they hold one item, which is what the feature has to find.
"""

# ruff: noqa: D101 - the name of a class and its key in BOXES say what it is

import builtins
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from decimal import Decimal
from enum import Enum
from fractions import Fraction
from functools import cached_property
from operator import attrgetter, itemgetter
from random import Random
from typing import Any, Literal, NamedTuple

import attrs
import msgspec
import pytest
from frozendict import frozendict

from paxiom import (
    Bound,
    Model,
    ModelError,
    Protocol,
    Round,
    Step,
    Subject,
    TransitionSystem,
    UnboundedRounds,
    Value,
    Verdict,
    action,
    always,
    replay,
)
from paxiom.impl.maps import Map
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reduction.renaming import Renaming, key
from paxiom.model_check.explore.reduction.symmetry import Symmetry
from paxiom.model_check.explore.reference.explorer import explore
from paxiom.model_check.explore.transition_systems import batched
from paxiom.model_check.explore.transition_systems.orbits import Orbits
from paxiom.model_check.logs.entries import as_entry
from paxiom.model_check.semantics.annotations import type_error
from paxiom.model_check.semantics.purity.iteration_order import EVERY_COLLECTION, rotated
from paxiom.model_check.semantics.rounds import rounds_in, with_rounds
from paxiom.model_check.semantics.shapes import parts_of, with_parts

P, Q, R = LABELS = Value("p"), Value("q"), Value("r")
SWAP = Renaming("swap", {key(P): Q, key(Q): P})
PAIR = frozenset({1, 2})

# --- kinds of value ------------------------------------------------------------------------------


@dataclass(frozen=True)
class Plain:
    item: Any


@dataclass(frozen=True, slots=True, kw_only=True)
class Slotted:
    other: int = 0
    item: Any


@attrs.frozen
class OfAttrs:
    item: Any


@attrs.frozen(kw_only=True, slots=False)
class Private:
    _item: Any


class OfMsgspec(msgspec.Struct, frozen=True, kw_only=True):
    other: int = 0
    item: Any


class Named(NamedTuple):
    item: Any


class Caching(Named):
    @cached_property
    def first(self):
        return self.item


class Bare(tuple):
    __slots__ = ()


class Ballot(tuple):
    __slots__ = ()

    def __new__(cls, number, item):
        return super().__new__(cls, (number, item))

    def __getnewargs__(self):
        return tuple(self)


class History(tuple):  # noqa: SLOT001 - it has an attribute
    def __init__(self, items):
        self.last = items[-1]


class Tagged(tuple):  # noqa: SLOT001 - it has an attribute
    def __new__(cls, items, tag):
        tagged = super().__new__(cls, items)
        tagged.tag = tag
        return tagged


class Quorum(frozenset):
    __slots__ = ()


class Roomy(frozenset):
    """It could have attributes."""


class Table(Mapping):
    def __init__(self, entries):
        self._entries = dict(entries)

    def __getitem__(self, name):
        return self._entries[name]

    def __iter__(self):
        return iter(self._entries)

    def __len__(self):
        return len(self._entries)

    def __hash__(self):
        return hash(frozenset(self.items()))


class Opaque:
    def __init__(self, item):
        self.item = item

    def __eq__(self, other):
        return type(other) is Opaque and self.item == other.item

    def __hash__(self):
        return hash(self.item)


class Box(NamedTuple):
    """How to put an item into a value and take it out, and the JSON of a box with the item 7."""

    put: Callable[[Any], Any]
    take: Callable[[Any], Any]
    logged: Any


def only(members):
    (member,) = members
    return member


def mapping_box(kind):
    return Box(lambda item: kind({"a": 0, "b": item}), itemgetter("b"), {"a": 0, "b": 7})


ITEM = attrgetter("item")
BOXES = {
    "dataclass": Box(Plain, ITEM, {"item": 7}),
    "slots, kw_only": Box(lambda item: Slotted(item=item), ITEM, {"other": 0, "item": 7}),
    "attrs": Box(OfAttrs, ITEM, {"item": 7}),
    "attrs, private": Box(lambda item: Private(item=item), attrgetter("_item"), {"_item": 7}),
    "msgspec": Box(lambda item: OfMsgspec(item=item), ITEM, {"other": 0, "item": 7}),
    "tuple": Box(lambda item: (0, item), itemgetter(1), [0, 7]),
    "named tuple": Box(Named, ITEM, [7]),
    "named tuple with a cache": Box(Caching, attrgetter("first"), [7]),
    "tuple subclass": Box(lambda item: Bare((0, item)), itemgetter(1), [0, 7]),
    "tuple with __new__": Box(lambda item: Ballot(0, item), itemgetter(1), [0, 7]),
    "tuple with an attribute": Box(lambda item: History((0, item)), attrgetter("last"), [0, 7]),
    "frozenset": Box(lambda item: frozenset({item}), only, [7]),
    "frozenset subclass": Box(lambda item: Quorum({item}), only, [7]),
    "frozenset with a __dict__": Box(lambda item: Roomy({item}), only, [7]),
    "frozendict": mapping_box(frozendict),
    "key of a frozendict": Box(lambda item: frozendict({item: 0}), only, {"7": 0}),
    "Map": mapping_box(Map),
    "own mapping": mapping_box(Table),
}
if hasattr(builtins, "frozendict"):
    BOXES["built-in frozendict"] = mapping_box(builtins.frozendict)
NOT_RENAMED = {"tuple with an attribute", "frozenset with a __dict__"}


class Valued(Enum):
    A = (1, PAIR)


class TupleEnum(tuple, Enum):  # noqa: SLOT001 - an enum has a __dict__
    A = (1, PAIR)


class RecordEnum(Plain, Enum):
    A = PAIR


@dataclass(frozen=True)
class Ping:
    pass


@attrs.frozen
class AttrsPing:
    pass


class StructPing(msgspec.Struct, frozen=True):
    pass


@attrs.frozen(eq=False)
class Token:
    """No copy equals it."""

    members: frozenset[int] = PAIR


@attrs.frozen
class Lazy:
    members: frozenset[int] = PAIR
    cache: Any = attrs.field(init=False, eq=False, repr=False)


@attrs.frozen
class OfLibrary:
    size: Undefined = 1  # noqa: F821 - as if only a type checker imported it


FIELDLESS = [Ping(), AttrsPing(), StructPing()]
SUPPORTED = [Valued.A, TupleEnum.A, RecordEnum.A, *FIELDLESS, Token(), Lazy(), OfLibrary()]
UNKNOWN = [Fraction(1, 2), Decimal(1), Opaque(PAIR)]
WITH_ATTRIBUTES = [Tagged((1, PAIR), "tag"), time.gmtime(0)]
CONSTANTS = [*SUPPORTED, *UNKNOWN, *WITH_ATTRIBUTES]


def name_of(value):
    return type(value).__name__


each_box = pytest.mark.parametrize("box", BOXES.values(), ids=BOXES)

# --- models --------------------------------------------------------------------------------------


@dataclass(frozen=True)
class State:
    payload: Any
    term: Round = 1


@dataclass(frozen=True)
class Vote:
    term: Round


@dataclass(frozen=True)
class Client:
    pc: Literal["idle", "held"]


@dataclass(frozen=True)
class Node(Protocol):
    payload: Any
    moves: tuple[Callable[[State], State], ...]
    nodes: tuple[str, ...] = ("node",)

    def start(self, name):
        return Step(State(self.payload))

    def timers(self, state):
        return range(len(self.moves))

    def fire(self, state, timer):
        return Step(self.moves[timer](state))

    def receive(self, state, source, message):
        return None


@dataclass(frozen=True)
class Shared(TransitionSystem):
    payload: Any
    moves: tuple[Callable[[State], State], ...]

    def initial(self):
        yield State(self.payload)

    @action
    def move(self, state):
        for move in self.moves:
            yield move(state)


def positive(state):
    return state.term > 0


def toggle(state):
    return replace(state, term=3 - state.term)


def time_out(state):
    return replace(state, term=state.term + 1)


def setting(payload):
    return lambda state: replace(state, payload=payload)


def nodes(payload, *moves, invariant=positive, **parts):
    properties = (always(Subject.NODE)(invariant),)
    return Model(protocol=Node(payload, moves), properties=properties, **parts)


def shared(payload, *moves, **parts):
    return Model(protocol=Shared(payload, moves), properties=(always(positive),), **parts)


ROUNDS = UnboundedRounds(current=lambda state: state.term)


def voting(put, invariant):
    def vote(state):
        return replace(state, payload=put(state.term))

    return nodes(put(1), time_out, vote, invariant=invariant, rounds=ROUNDS)


def choosing(put):
    return shared(put(0), *(setting(put(label)) for label in LABELS), symmetry=(LABELS,))


# --- each kind with each use ---------------------------------------------------------------------


@pytest.mark.parametrize(
    "value",
    [*(box.put(PAIR) for box in BOXES.values()), *CONSTANTS],
    ids=[*BOXES, *map(name_of, CONSTANTS)],
)
def test_a_pure_model_holds_with_any_value(value):
    models = nodes(value, toggle), shared(value, toggle), nodes(value, time_out, rounds=ROUNDS)

    results = explore(models[0]), batched.explore(models[1]), explore(models[2])

    assert [result.verdict for result in results] == [Verdict.HOLDS] * 3
    assert [result.states for result in results] == [2, 2, 1]


@each_box
def test_a_round_is_renumbered(box):
    def put(term):
        return box.put(Vote(term))

    def not_ahead(state):
        return box.take(state.payload).term <= state.term

    result = explore(voting(put, not_ahead))

    assert (result.verdict, result.states) == (Verdict.HOLDS, 2)


@pytest.mark.parametrize("name", [name for name in BOXES if name not in NOT_RENAMED])
def test_a_label_is_renamed(name):
    put, take, _ = BOXES[name]
    model = choosing(put)
    orbits = Orbits(Symmetry.of(model))

    assert (take(SWAP(put(P))), type(SWAP(put(P)))) == (Q, type(put(P)))
    assert batched.explore(model).states == 2
    assert [orbits.add(put(item)) for item in (0, *LABELS)] == [True, True, False, False]
    with pytest.raises(ModelError, match="symmetr"):
        batched.explore(shared(put(0), setting(put(P)), symmetry=(LABELS,)))


@pytest.mark.parametrize("value", SUPPORTED, ids=name_of)
def test_a_value_without_labels_is_not_renamed(value):
    assert SWAP((value, P)) == (value, Q)


@attrs.define(unsafe_hash=True)
class MutableAttrs:
    item: Any


class MutableStruct(msgspec.Struct, eq=False):
    item: Any


@pytest.mark.parametrize(
    "value",
    [
        *(BOXES[name].put(P) for name in sorted(NOT_RENAMED)),
        *UNKNOWN,
        *WITH_ATTRIBUTES,
        MutableAttrs(P),
        MutableStruct(P),
        {"a": P},
    ],
    ids=name_of,
)
def test_symmetry_names_a_class_that_may_hide_a_label(value):
    with pytest.raises(ModelError, match=f"cannot look inside {name_of(value)} values"):
        SWAP((value, P))


@each_box
@pytest.mark.parametrize("members", [frozendict(a=1, b=2), PAIR], ids=["mapping", "set"])
def test_a_handler_may_not_depend_on_an_order(box, members):
    """Nothing but the rotation of arguments reorders a mapping."""

    def first(state):
        return replace(state, term=1 + (next(iter(box.take(state.payload))) in ("a", 1)))

    with pytest.raises(ModelError, match="depends on the order of a set or mapping"):
        explore(nodes(box.put(members), first))


@each_box
def test_a_wrong_literal_is_found(box):
    assert type_error(State(box.put(Client("held")))) == ""
    assert "Client.pc is 'hled'" in type_error(State(box.put(Client("hled"))))


@each_box
def test_a_growing_counter_is_found_unless_a_bound_limits_it(box):
    def increment(state):
        return replace(state, payload=box.put(box.take(state.payload) + 1))

    bound = Bound("small", lambda state: box.take(state.payload) < 100)

    (warning,) = explore(nodes(box.put(0), increment), Options(max_states=40)).warnings
    limited = explore(nodes(box.put(0), increment, bounds=(bound,)), Options(max_states=40))

    assert "keeps growing" in warning
    assert bool(limited.warnings) == (box is BOXES["key of a frozendict"])  # keys are not inflated


@pytest.mark.parametrize(
    ("value", "logged"),
    [*((box.put(7), box.logged) for box in BOXES.values()), (TupleEnum.A, [1, [1, 2]])]
    + [(value, {}) for value in FIELDLESS],
    ids=[*BOXES, "TupleEnum", *map(name_of, FIELDLESS)],
)
def test_a_value_is_logged(value, logged):
    assert as_entry(value) == logged


def test_a_log_may_have_a_record_without_fields(tmp_path):
    value = Ping()
    log = tmp_path / "log.jsonl"
    log.write_text('{"value": {}}\n')

    report = replay(shared(value, toggle), log, logged=lambda step: {"value": step.after.payload})

    assert report.verdict is Verdict.PASSED


@pytest.mark.parametrize("value", UNKNOWN, ids=name_of)
def test_a_log_names_a_class_that_json_cannot_hold(value, tmp_path):
    log = tmp_path / "log.jsonl"
    log.write_text('{"value": 1}\n')

    with pytest.raises(ModelError, match=f"JSON cannot hold a {name_of(value)}"):
        replay(shared(value, toggle), log, logged=lambda step: {"value": step.after.payload})


# --- the fields and constructors of records ------------------------------------------------------


def in_order(members):
    return tuple(sorted(members))


@dataclass(frozen=True, kw_only=True)
class SortedDataclass:
    members: tuple = ()
    term: Round = 1
    pc: Literal["idle"] = "idle"

    def __post_init__(self):
        object.__setattr__(self, "members", in_order(self.members))


@attrs.frozen(kw_only=True)
class SortedAttrs:
    members: tuple = attrs.field(default=(), converter=in_order)
    term: Round = 1
    pc: Literal["idle"] = "idle"


class SortedStruct(msgspec.Struct, frozen=True, kw_only=True):
    members: tuple = ()
    term: Round = 1
    pc: Literal["idle"] = "idle"

    def __post_init__(self):
        msgspec.structs.force_setattr(self, "members", in_order(self.members))


each_record = pytest.mark.parametrize("kind", [SortedDataclass, SortedAttrs, SortedStruct])


@each_record
def test_the_annotations_of_a_record_are_read(kind):
    model = voting(lambda term: kind(term=term), lambda state: state.payload.term <= state.term)
    stale = voting(lambda term: kind(term=term), lambda state: state.payload.term == state.term)

    assert explore(model).verdict is Verdict.HOLDS
    assert explore(stale).verdict is Verdict.VIOLATED
    assert f"{kind.__name__}.pc is 'idel'" in type_error(kind(pc="idel"))


@each_record
def test_only_a_copy_bypasses_the_constructor(kind):
    orbits = Orbits(Symmetry.of(choosing(Plain)))
    pairs = [kind(members=pair) for pair in ((P, Q), (P, R), (Q, R))]

    assert SWAP(pairs[0]).members == (P, Q)
    assert list(map(orbits.add, pairs)) == [True, False, False]
    assert with_parts(pairs[0], [(Q, P), 1, "idle"], as_copy=True).members == (Q, P)


@attrs.frozen(order=True)
class OrderedAttrs:
    item: Any


class OrderedStruct(msgspec.Struct, frozen=True, order=True):
    item: Any


@pytest.mark.parametrize("kind", [OrderedAttrs, OrderedStruct])
def test_an_ordered_record_may_hold_no_interchangeable_label(kind):
    with pytest.raises(ModelError, match=f"{kind.__name__} values are ordered"):
        SWAP(kind(P))


def test_a_subclass_of_tuple_has_the_hints_of_a_tuple():
    @dataclass(frozen=True)
    class Acceptor:
        promised: tuple[Round, int]

    assert rounds_in(Acceptor(Ballot(5, 7))) == {5}


# --- what cannot be supported --------------------------------------------------------------------


@pytest.mark.parametrize("kind", [Opaque, OfLibrary])
def test_rounds_name_a_class_that_hides_a_round(kind):
    def not_ahead(state):
        return (state.payload.item if kind is Opaque else state.payload.size) <= state.term

    with pytest.raises(ModelError, match=f"cannot look inside {kind.__name__} values") as refused:
        explore(voting(kind, not_ahead))

    assert "Annotate" not in str(refused.value)


class Keywords(Table):
    def __init__(self, **entries):
        super().__init__(entries)


@dataclass(frozen=True)
class Early:
    vote: Vote

    def __post_init__(self):
        if self.vote.term > 1000:
            raise ValueError("too late")


@pytest.mark.parametrize("put", [Early, lambda item: Keywords(a=item), lambda v: Tagged([v], "t")])
def test_rounds_name_a_class_that_cannot_be_rebuilt(put):
    with pytest.raises(ModelError, match=f"cannot rebuild {name_of(put(Vote(1)))} values"):
        explore(nodes(put(Vote(1)), time_out, rounds=ROUNDS))


def test_symmetry_names_a_class_that_cannot_be_rebuilt():
    with pytest.raises(ModelError, match=r"Keywords .* cannot be renamed: TypeError"):
        SWAP(Keywords(a=P))


def test_rotation_names_a_class_that_cannot_be_copied():
    @dataclass(frozen=True)
    class Unique:
        members: frozenset[int] = field(default=PAIR)

        def __copy__(self):
            raise TypeError("there is only one")

    with pytest.raises(ModelError, match=r"cannot rebuild .*Unique values"):
        rotated((Unique(),), 1, EVERY_COLLECTION)


def test_a_value_without_rounds_is_not_rebuilt():
    value = TupleEnum.A, Ballot(1, 2), Keywords(a=1), Tagged([1], "tag")

    assert with_rounds(value, lambda number: number + 1) is value


# --- taking apart and rebuilding -----------------------------------------------------------------


def random_value(random, depth):
    if not depth:
        return random.choice([None, 1, 1.5, "a", b"b", P, PAIR, *SUPPORTED[:6], *UNKNOWN])
    items = [random_value(random, random.randrange(depth)) for _ in range(random.randint(1, 3))]
    item = items[0] if len(items) == 1 else random.choice([tuple, frozenset])(items)
    return random.choice(list(BOXES.values())).put(item)


@pytest.mark.parametrize("as_copy", [False, True])
def test_a_value_is_rebuilt_from_its_own_parts(as_copy):
    random = Random(175)  # noqa: S311 - a seeded sample
    values = [random_value(random, random.randrange(4)) for _ in range(500)]

    for value in [*values, time.gmtime(0)]:
        again = with_parts(value, parts_of(value), as_copy=as_copy)

        assert (again, type(again)) == (value, type(value))


def test_a_copy_keeps_the_attributes_of_a_tuple():
    for value, name in zip(WITH_ATTRIBUTES, ("tag", "tm_zone"), strict=True):
        again = with_parts(value, parts_of(value), as_copy=True)

        assert getattr(again, name) == getattr(value, name)


@attrs.frozen(cache_hash=True)
class Cached:
    """Its constructor does not take all fields, so it is rebuilt without that."""

    given: object
    fixed: int = attrs.field(init=False, default=1)


@attrs.frozen(cache_hash=True, slots=False)
class CachedInDict:
    """The same without slots."""

    given: object
    fixed: int = attrs.field(init=False, default=1)


class Bag(tuple):
    """Sorts its items."""

    __slots__ = ()

    def __new__(cls, items):
        return super().__new__(cls, sorted(items))


class Link(tuple):
    """Sorts its two ends."""

    __slots__ = ()

    def __new__(cls, first, second):
        return super().__new__(cls, sorted((first, second)))


@pytest.mark.parametrize(
    ("value", "parts", "expected"),
    [
        (Cached("a"), ["b", 1], Cached("b")),
        (CachedInDict("a"), ["b", 1], CachedInDict("b")),
        (Bag("ab"), ["c", "b"], Bag("bc")),
        (Link("a", "b"), ["c", "b"], Link("b", "c")),
    ],
)
def test_a_rebuilt_value_is_what_its_constructor_would_give(value, parts, expected):
    assert len({value, expected}) == 2  # this also caches the hashes
    assert len({with_parts(value, parts), expected}) == 1
