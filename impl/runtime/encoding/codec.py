"""Values of protocols and services as bytes, for a closed set of types.

The set follows from type hints: the dataclasses, enums and labels that they name, and those that
the fields of these name in turn. A value of another type is refused, in both directions, and
nothing that arrives is ever run, as pickle would.

A value becomes MessagePack. Numbers, text, bytes and None are themselves; everything else is an
array that begins with its *kind*: ``["Entry", 3, null]``. Kinds are names, and fields with defaults
may be missing at the end, so that nodes with different versions of a service understand each other,
and new versions read old files.
"""

from collections.abc import Callable, Hashable, Iterable, Mapping
from dataclasses import MISSING, Field, fields, is_dataclass
from enum import Enum
from functools import partial
from itertools import chain
from types import NoneType, UnionType
from typing import Any, TypeVar, Union, get_args, get_origin, get_type_hints

from frozendict import frozendict
from msgspec import MsgspecError, msgpack
from rpds import HashTrieMap

from paxiom.impl.names import Label

Convert = Callable[[Any], Any]
Kinds = dict[Any, Convert]  # how to unpack each kind of value; by type, for those without one

TUPLE, SET, BIG = "()", "{}", "int"  # kinds that are not classes
MAPS = {frozendict: "{:}", HashTrieMap: "map"}
PLAIN = (str, bytes, float, bool, int, NoneType)
SMALL = range(-(2**63), 2**64)  # the integers that MessagePack has


class UnsupportedTypeError(TypeError):
    """A type is not in the closed set."""

    def __init__(self, what: str) -> None:
        super().__init__(
            f"{what} cannot be sent or stored; use numbers, text, bytes, None, tuples, frozensets, "
            "frozendicts, and frozen dataclasses and enums that type hints name"
        )


class MalformedError(ValueError):
    """These bytes are no value of the expected type."""


class Codec:
    """Encodes and decodes values of all types that ``hints`` name."""

    def __init__(self, *hints: Any) -> None:
        self.packers = _Packers(dict.fromkeys(PLAIN, _same))
        self.packers[tuple] = lambda items: [TUPLE, *self.pack_all(items)]
        self.packers[frozenset] = lambda items: [SET, *self.pack_all(items)]
        for each, kind in MAPS.items():
            self.packers[each] = partial(self.pack_map, kind)
        self.open: Kinds = {}  # all of them
        for hint in (*PLAIN, tuple, frozenset, Mapping):
            self.open.update(self.kinds(hint))
        for hint in hints:  # whose classes join the closed set
            self.kinds(hint)

    def encode(self, value: Any) -> bytes:
        """Return ``value`` as bytes."""
        packed = self.packers[type(value)](value)
        try:
            return msgpack.encode(packed)
        except OverflowError:
            return msgpack.encode(_with_big_numbers(packed))

    def decoder(self, hint: Any) -> Callable[[bytes], Any]:
        """Return a function that decodes values of the type ``hint``, and refuses all others."""
        return partial(_decode, self.kinds(hint))

    def described(self) -> tuple[tuple[str, tuple[str, ...]], ...]:
        """Return the kinds of the dataclasses, with the names of their fields."""
        classes = filter(is_dataclass, self.packers)
        return tuple((kind_of(cls), tuple(each.name for each in fields(cls))) for cls in classes)

    def pack_all(self, values: Iterable[Any]) -> list[Any]:
        """Return ``values`` in terms of MessagePack."""
        packers = self.packers
        return [packers[type(value)](value) for value in values]

    def pack_map(self, kind: str, items: Mapping[Any, Any]) -> list[Any]:
        """Return a map in terms of MessagePack."""
        return [kind, *self.pack_all(chain(*items.items()))]

    # The closed set.

    def kinds(self, hint: Any) -> Kinds:
        """Return how to unpack each kind of value that ``hint`` allows."""
        hint = getattr(hint, "__value__", hint)  # type X = ...
        hint = getattr(hint, "__supertype__", hint)  # a NewType, such as Round
        origin, arguments = get_origin(hint) or hint, get_args(hint)
        if origin in (Any, Hashable, object) or isinstance(origin, TypeVar):
            return self.open
        if origin in (Union, UnionType):
            tables = [self.kinds(each) for each in arguments]
            return self.open if self.open in tables else dict(chain(*(t.items() for t in tables)))
        if origin in (int, float):
            return {origin: _same, int: _same, BIG: lambda packed: int(packed[1])}
        if origin in PLAIN:
            return {origin: _same}
        if origin in (tuple, frozenset, frozendict, Mapping):
            return self.kinds_of_collection(origin, arguments)
        if isinstance(origin, type) and (is_dataclass(origin) or issubclass(origin, Enum | Label)):
            return self.kinds_of_class(origin)
        raise UnsupportedTypeError(hint.__name__ if isinstance(hint, type) else str(hint))

    def kinds_of_collection(self, origin: Any, arguments: tuple[Any, ...]) -> Kinds:
        """Return how to unpack a tuple, a set or a map."""
        tables = [self.kinds(each) for each in arguments if each is not ...] or [self.open] * 2
        if origin is frozenset:
            return {SET: lambda packed: frozenset(_unpack_all(tables[0], packed[1:]))}
        if origin is not tuple:
            keys, values = tables
            makes = [each for each in MAPS if origin in (each, Mapping)]
            return {MAPS[make]: partial(_unpack_map, make, keys, values) for make in makes}
        if arguments and arguments[1:] != (...,):
            return {TUPLE: lambda packed: tuple(_unpack_each(tables, packed[1:]))}
        return {TUPLE: lambda packed: tuple(_unpack_all(tables[0], packed[1:]))}

    def kinds_of_class(self, cls: type) -> Kinds:
        """Return how to unpack an instance of ``cls``, which joins the closed set."""
        kind = kind_of(cls)
        if cls not in self.packers:
            if kind in self.open:
                raise TypeError(f"two types are called {cls.__name__}; rename one of them")
            self.add_class(kind, cls)
        own = {kind: self.open[kind]}
        return {**own, str: cls} if issubclass(cls, Label) else own  # fields have labels as text

    def add_class(self, kind: str, cls: Any) -> None:
        """Add ``cls`` to the closed set."""
        if issubclass(cls, Enum):
            self.packers[cls] = lambda member: [kind, member.name]
            self.open[kind] = lambda packed: cls[packed[1]]
        elif issubclass(cls, Label):
            self.packers[cls] = lambda label: [kind, str(label)]
            self.open[kind] = lambda packed: cls(packed[1])
        else:
            self.packers[cls] = _same  # for the moment: a field may be of the type cls itself
            self.open[kind] = partial(_unpack, self.open)
            hints = get_type_hints(cls)
            own = {field: self.kinds(hints[field.name]) for field in fields(cls) if field.init}
            self.packers[cls] = _packer(kind, own, self.packers)
            defaults = [field.default for field in own if field.default is not MISSING]
            self.open[kind] = _unpacker(cls, own, self.pack_all(defaults))


def kind_of(cls: type) -> str:
    """Return the name of a class in messages and files; a user's may be called like one of ours."""
    return cls.__name__ if cls.__module__.startswith("paxiom.") else f".{cls.__name__}"


class _Packers(dict[type, Convert]):
    """How to pack a value, by its type."""

    def __missing__(self, cls: type) -> Convert:
        raise UnsupportedTypeError(f"a value of type {cls.__name__}")


# Handlers of messages spend much of their time here, so each dataclass has functions of its own,
# compiled as its ``__init__`` is: they are several times as fast as a loop over the fields.


def _packer(kind: str, own: dict[Field[Any], Kinds], packers: _Packers) -> Convert:
    """Return a function that packs the dataclass called ``kind``, with its ``own`` fields."""
    items = [repr(kind)]
    for field, kinds in own.items():
        value = f"value.{field.name}"
        if _is_plain(kinds):
            items.append(value)
        elif isinstance(kinds.get(str), type):  # a label
            items.append(f"None if {value} is None else str({value})")
        else:
            items.append(f"packers[type({value})]({value})")
    return _compile(f"return [{', '.join(items)}]", packers=packers)


def _unpacker(cls: type, own: dict[Field[Any], Kinds], defaults: list[Any]) -> Convert:
    """Return a function that makes an instance of the dataclass ``cls``."""
    names: dict[str, Any] = {"cls": cls, "defaults": defaults}
    items, arguments = ["_"], []
    for number, (field, kinds) in enumerate(own.items()):
        item, table = f"item{number}", f"kinds{number}"
        value = f"{table}[{item}[0] if type({item}) is list else type({item})]({item})"
        if _is_plain(kinds):
            value = f"{item} if type({item}) in {table} else {value}"
        items.append(item)
        arguments.append(f"{field.name}={value}" if field.kw_only else value)
        names[table] = kinds
    return _compile(
        f"missing = {len(items)} - len(value)",
        "if missing > 0: value = value + defaults[-missing:]",
        f"{', '.join(items)}, = value",
        f"return cls({', '.join(arguments)})",
        **names,
    )


def _is_plain(kinds: Kinds) -> bool:
    return all(how is _same or kind == BIG for kind, how in kinds.items())


def _compile(*lines: str, **names: Any) -> Convert:
    source = "\n ".join(("def convert(value):", *lines))
    exec(source, names)  # noqa: S102 - made of the names of classes and fields alone
    function: Convert = names["convert"]
    return function


def _decode(kinds: Kinds, content: bytes) -> Any:
    try:
        return _unpack(kinds, msgpack.decode(content))
    except (MsgspecError, LookupError, RecursionError, TypeError, ValueError) as error:
        raise MalformedError(f"{type(error).__name__}: {error}") from None


def _unpack(kinds: Kinds, packed: Any) -> Any:
    return kinds[packed[0] if type(packed) is list else type(packed)](packed)


def _unpack_all(kinds: Kinds, packed: list[Any]) -> list[Any]:
    return [kinds[each[0] if type(each) is list else type(each)](each) for each in packed]


def _unpack_each(tables: list[Kinds], packed: list[Any]) -> list[Any]:
    return [_unpack(kinds, each) for kinds, each in zip(tables, packed, strict=True)]


def _unpack_map(cls: Any, keys: Kinds, values: Kinds, packed: list[Any]) -> Any:
    pairs = zip(_unpack_all(keys, packed[1::2]), _unpack_all(values, packed[2::2]), strict=True)
    return cls(dict(pairs))


def _with_big_numbers(packed: Any) -> Any:
    """Replace the integers that MessagePack does not have."""
    if isinstance(packed, list):
        return [_with_big_numbers(each) for each in packed]
    return [BIG, str(packed)] if isinstance(packed, int) and packed not in SMALL else packed


def _same(value: Any) -> Any:
    return value
