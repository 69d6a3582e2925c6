"""Any service state is either rejected or preserved exactly."""

import asyncio
from collections.abc import Mapping
from dataclasses import dataclass, fields, is_dataclass, make_dataclass
from enum import Enum, Flag
from functools import reduce
from itertools import count
from math import nan
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Literal, NamedTuple

import pytest
from frozendict import frozendict
from hypothesis import given
from hypothesis import strategies as st

from paxiom.impl.maps import Map
from paxiom.impl.names import node_ids
from paxiom.impl.runtime.client import OperationError, connect
from paxiom.impl.runtime.disk.journal import Journal
from paxiom.impl.runtime.encoding.codec import Codec, UnsupportedTypeError
from support.cluster.in_process import configs, running, state_of, until, with_short_timeouts
from support.helpers.sample_sizes import fewer_examples


class Mode(Flag):
    """Only its named members can be stored."""

    READ, WRITE = 1, 2


class Point(NamedTuple):
    """Equal to a tuple, but not one."""

    x: int


class Text(str):
    """Equal to a string, but not one."""

    __slots__ = ()


@dataclass(frozen=True)
class Account:
    """Python does not enforce its hint."""

    cents: int


@dataclass(frozen=True)
class Doubled:
    """Decoding would double it again."""

    value: int

    def __post_init__(self) -> None:
        object.__setattr__(self, "value", 2 * self.value)


CODEC = Codec(unchecked=[Account, Mode, Doubled])
DEEP = reduce(lambda inner, _: (inner,), range(70), tuple[Any, ...]())
UNSTORABLE = {
    "list": [1],
    "named tuple": Point(1),
    "subclass": Text("a"),
    "NaN": nan,
    "surrogate": "\ud800",
    "flags": Mode.READ | Mode.WRITE,
    "deep": DEEP,
    "not idempotent": Doubled(1),
}


@pytest.mark.parametrize("bad", UNSTORABLE.values(), ids=UNSTORABLE.keys())
def test_an_unstorable_value_is_found_wherever_it_is_new(bad: Any) -> None:
    large = Map[Any, Any]({key: Account(key) for key in range(100)})
    for old, new in (
        (0, bad),
        ((1, 2, 3), (2, 3, bad)),
        (large, large.insert(7, Account(bad))),
        (large, large.insert(7, bad).remove(70)),
        (frozendict(a=(1,)), frozendict(a=(1, bad))),
    ):
        with pytest.raises(UnsupportedTypeError):
            CODEC.check(new, old)


@pytest.mark.parametrize("make", [frozenset, frozendict.fromkeys, lambda k: Map(dict.fromkeys(k))])
def test_an_equal_key_of_another_type_is_new(make: Any) -> None:
    with pytest.raises(UnsupportedTypeError):
        CODEC.check(make([Text("a")]), make(["a"]))


def test_the_error_names_the_field() -> None:
    with pytest.raises(UnsupportedTypeError, match=r"^a value of type list in Account\.cents"):
        CODEC.check((Account(([],)),))


def test_only_what_has_changed_is_visited(monkeypatch: pytest.MonkeyPatch) -> None:
    accounts = tuple(map(Account, range(2_000)))
    old = Map(enumerate(accounts)), accounts, frozendict(enumerate(accounts))
    new = old[0].insert(1, Account(0)).remove(999), accounts[1:], old[2].set(5, Account(0))
    visits, check = count(), Codec.check
    monkeypatch.setattr(Codec, "check", lambda *each: (next(visits), check(*each)))
    CODEC.check(new, old)
    assert next(visits) < 15


# --- generated services ---------------------------------------------------------------------------


class Colour(Enum):
    """An enum in generated types."""

    RED, BLUE = 1, 2


# A hint, and values that mostly conform to it.
Typed = tuple[Any, st.SearchStrategy[Any]]
SCALARS: list[Typed] = [
    (int, st.integers() | st.sampled_from([2**64, -(10**5000), True, 0.5, None])),
    (float, st.floats()),
    (str, st.text(max_size=2) | st.sampled_from(["\ud800", Text("a")])),
    (bytes, st.binary(max_size=2)),
    (Colour, st.sampled_from(Colour)),
    (Literal["up", "down"], st.sampled_from(["up", "down", "sideways"])),
    (Mode, st.sampled_from([Mode.READ, Mode.READ | Mode.WRITE])),
]


@st.composite
def types(draw: st.DrawFn, name: str = "T") -> Typed:
    """Draw a type; the length of ``name`` bounds its depth."""
    forms = ["record", "tuple", "union", "frozenset", "frozendict", "Map", "scalar"]
    form = draw(st.sampled_from(forms)) if len(name) < 4 else "scalar"
    if form == "scalar":
        return draw(st.sampled_from(SCALARS))
    (hint, values), (other, others) = draw(types(f"{name}a")), draw(types(f"{name}b"))
    some = st.lists(values, max_size=2)
    keyed = st.dictionaries(st.integers(0, 2) | st.text("ab", max_size=1), values, max_size=3)
    match form:
        case "record":
            frozen = draw(st.sampled_from([True] * 9 + [False]))
            cls = make_dataclass(name, [("one", hint), ("other", other)], frozen=frozen)
            return cls, st.builds(cls, values, others)
        case "tuple":
            return tuple[hint, ...], some.map(tuple) | some.map(tuple) | some
        case "union":
            return hint | other, values | others
        case "frozenset":
            return frozenset[Colour | int], st.frozensets(st.sampled_from([Colour.RED, 0, 8]))
        case "frozendict":
            return frozendict[int | str, hint], keyed.map(frozendict)
        case _:
            return Map[int | str, hint], keyed.map(Map)


def exactly(value: Any) -> Any:
    """Return a form that distinguishes equal values of different types, and orders of mappings."""
    parts: Any
    if is_dataclass(value):
        parts = [exactly(getattr(value, each.name)) for each in fields(value)]
    elif isinstance(value, Mapping | tuple):
        parts = list(map(exactly, value.items() if isinstance(value, Mapping) else value))
    elif isinstance(value, frozenset):
        parts = sorted(map(repr, value))
    else:
        parts = hex(value) if type(value) is int else repr(value)
    return type(value), parts


def service_of(hint: Any, results: list[Any]) -> Any:
    """Return a service that appends ``results[n]`` for the operation n, and v for (v,)."""

    class Generated:
        initial = ()

        def apply(self, state: Any, operation: Any) -> tuple[Any, Any]:
            value = results[operation] if isinstance(operation, int) else operation[0]
            return (*state, value), value

    Generated.apply.__annotations__ = {"state": tuple[hint, ...], "operation": int | tuple[hint]}
    return Generated()


@pytest.mark.slow
@fewer_examples
@given(types(), st.data())
def test_generated_states_survive_snapshot_restart_and_failover(typed: Typed, data: Any) -> None:
    hint, values = typed
    results = data.draw(st.lists(values, min_size=2, max_size=4))
    service = service_of(hint, results)
    try:
        cluster = with_short_timeouts(node_ids(3), service)
    except UnsupportedTypeError as error:
        assert "frozen=True" in str(error)  # noqa: PT017 - only some types are rejected
        return

    async def run(directory: Path) -> None:
        where, acknowledged = configs(directory), []
        async with connect(service, *(each.listen for each in where), timeout=60) as client:

            async def call_all() -> None:
                for number, value in enumerate(results):
                    for operation in (number, (value,)):
                        try:
                            answer = await client.call(operation)
                        except OperationError:
                            continue
                        assert exactly(answer) == exactly(value)
                        acknowledged.append(value)

            async with running(cluster, *where[:2]):  # each leaves a snapshot
                await call_all()
            async with running(cluster, *where) as nodes:  # n3 installs one
                await call_all()
                await until(lambda: any(each.status().leader == each.name for each in nodes))
                leader = next(each for each in nodes if each.status().leader == each.name)
                leader.stop()
                await call_all()
                others = [each for each in nodes if each is not leader]
                await until(lambda: all(len(state_of(n)) >= len(acknowledged) for n in others))
                for node in others:
                    assert exactly(state_of(node)) == exactly(tuple(acknowledged))

    with TemporaryDirectory() as directory, pytest.MonkeyPatch.context() as patched:
        patched.setattr(Journal, "min_size", 500)
        asyncio.run(run(Path(directory)))
