"""Say which shape a value has, take it apart, and rebuild it from other parts.

Several features must find something at any depth of a user's state: a round to renumber, a label
to rename, a set to rotate. They all ask this module, so that they agree on what a tuple or a record
is. For example, with ``Vote = namedtuple("Vote", "term voter")``:

    >>> shape(Vote), names_of(Vote)
    (<Shape.TUPLE: 2>, ('term', 'voter'))
    >>> parts_of(Vote(1, "a")), parts_of(frozendict(a=1, b=2))
    ([1, 'a'], ['a', 1, 'b', 2])
    >>> with_parts(Vote(1, "a"), [2, "b"])
    Vote(term=2, voter='b')

The *parts* of a value are the values directly inside it. A *record* is an instance of a dataclass,
of a class of attrs, or of a Struct of msgspec. A subclass of tuple or frozenset may also have
*attributes*, which its constructor has stored in the instance. Those are no parts.

Codes, JSON and the freezing of objects have their own rules, which define exactness and formats.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from copy import copy
from dataclasses import is_dataclass
from enum import Enum, auto
from functools import cache, cached_property
from inspect import Parameter
from itertools import batched, chain
from operator import attrgetter
from types import NoneType
from typing import Any

from paxiom.impl.hints import signature
from paxiom.impl.interruptions import reraise_interruption
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.semantics.values import field_names

ATOMS = frozenset({NoneType, bool, int, float, str, bytes})
CACHED_HASH = "_attrs_cached_hash"  # with cache_hash=True, the constructor sets this to None


class Shape(Enum):
    """What the parts of a value are."""

    ATOM = auto()  # none: one of ATOMS, or a member of an enum, even if that is also a tuple
    TUPLE = auto()  # its items, whether or not they have names
    SET = auto()  # the members of a frozenset
    MAPPING = auto()  # the first key, its value, the second key, and so on
    RECORD = auto()  # its fields, if it has any
    UNKNOWN = auto()  # none that paxiom can see, as in a Fraction


class _Field(Enum):
    UNSET = None  # stands for a field with init=False that nothing has assigned yet


@cache
def shape(kind: Any) -> Shape:
    """Return the shape of the values of a class."""
    has_fields = bool(field_names(kind))
    if issubclass(kind, Enum):
        return Shape.ATOM
    if has_fields:
        return Shape.RECORD
    for base, found in (tuple, Shape.TUPLE), (frozenset, Shape.SET), (Mapping, Shape.MAPPING):
        if issubclass(kind, base):
            return found
    if is_dataclass(kind) or hasattr(kind, "__attrs_attrs__") or hasattr(kind, "__struct_fields__"):
        return Shape.RECORD
    return Shape.ATOM if issubclass(kind, tuple(ATOMS)) else Shape.UNKNOWN


@cache
def names_of(kind: Any) -> tuple[str, ...]:
    """Return the names of the parts of a record or a named tuple; other classes have none."""
    if shape(kind) is not Shape.RECORD:
        return tuple(getattr(kind, "_fields", ())) if shape(kind) is Shape.TUPLE else ()
    of_attrs = tuple(field.name for field in getattr(kind, "__attrs_attrs__", ()))
    return field_names(kind) or of_attrs or getattr(kind, "__struct_fields__", ())


def parts_of(value: Any) -> Sequence[Any]:
    """Return the values directly inside a value."""
    kind: Any = type(value)
    if kind is tuple:
        return value  # type: ignore[no-any-return]
    try:
        return _reader(kind)(value)
    except AttributeError:
        if not names_of(kind):
            raise
        return [getattr(value, name, _Field.UNSET) for name in names_of(kind)]


@cache
def _reader(kind: type) -> Callable[[Any], Sequence[Any]]:
    match shape(kind), names_of(kind):
        case Shape.TUPLE, _:  # a subclass may iterate in another order than it is built in
            return lambda items: list(tuple.__iter__(items))
        case Shape.SET, _ if kind is frozenset:
            return tuple
        case Shape.SET, _:
            return lambda members: list(frozenset.__iter__(members))
        case Shape.MAPPING, _:
            return lambda mapping: list(chain.from_iterable(mapping.items()))
        case _, ():
            return lambda _: ()
        case _, (name,):
            return lambda record: (getattr(record, name),)
        case _, names:
            return attrgetter(*names)


def all_parts(value: object, seen: dict[int, object]) -> Iterator[Any]:
    """Yield a value and its parts at any depth. Skip those in ``seen``, and add the others to it.

    ``seen`` is keyed by id(), and never has one of ``ATOMS``. A value may be deep or cyclic.
    """
    parts = [value]
    for part in parts:  # the list grows during the loop
        if type(part) in ATOMS:
            yield part
        elif id(part) not in seen:
            seen[id(part)] = part
            yield part
            parts += parts_of(part)


def with_parts[Value](value: Value, parts: Sequence[Any], *, as_copy: bool = False) -> Value:
    """Return a value of the same class with other parts; raise ModelError if that fails.

    A record goes through its constructor if that takes exactly its fields, so that a
    ``__post_init__`` which sorts a field still does. With ``as_copy``, it does not, and the result
    keeps all else that the value stores. That suits only parts which equal the old ones.
    """
    kind: Any = type(value)
    result: Any = value
    try:
        if kind is tuple or kind is frozenset:
            result = kind(parts)
        elif (found := shape(kind)) is Shape.RECORD:
            result = _record(value, parts, as_copy=as_copy)
        elif found is Shape.MAPPING:
            result = kind(dict(batched(parts, 2, strict=True)))
        elif found is Shape.TUPLE or found is Shape.SET:
            result = _collection(value, parts, as_copy=as_copy)
    except BaseException as error:  # a probe of rounds raises no Exception in a constructor
        reraise_interruption(error)
        raise ModelError(
            f"paxiom cannot rebuild {kind.__qualname__} values from their parts "
            f"({type(error).__name__}: {error}): use a frozen dataclass whose constructor accepts "
            "them, a tuple, a frozenset or a frozendict"
        ) from error
    return result  # type: ignore[no-any-return]


def _record(value: Any, parts: Sequence[Any], *, as_copy: bool) -> Any:
    kind: Any = type(value)
    if not as_copy and (construct := _constructor(kind)):
        return construct(parts)
    record = copy(value) if as_copy else object.__new__(kind)
    for name, part in zip(names_of(kind), parts, strict=True):
        if part is not _Field.UNSET:
            object.__setattr__(record, name, part)
    if hasattr(value, CACHED_HASH):
        object.__setattr__(record, CACHED_HASH, None)
    return record


@cache
def _constructor(kind: Any) -> Callable[[Sequence[Any]], Any] | None:
    """Return a call of a record's constructor, or None unless that takes exactly the fields."""
    aliases = {field.name: field.alias for field in getattr(kind, "__attrs_attrs__", ())}
    keywords = [aliases.get(name, name) for name in names_of(kind)]  # attrs has x for _x
    if not hasattr(kind, "__struct_fields__"):
        taken = signature(kind).parameters
        if taken.keys() != set(keywords):
            return None
        if keywords == [name for name in taken if taken[name].kind is not Parameter.KEYWORD_ONLY]:
            return lambda parts: kind(*parts)  # faster than keywords
    return lambda parts: kind(**dict(zip(keywords, parts, strict=True)))


def _collection(value: Any, parts: Sequence[Any], *, as_copy: bool) -> Any:
    """Rebuild an instance of a subclass of tuple or frozenset, whose constructor is unknown."""
    kind: Any = type(value)
    if hasattr(kind, "n_sequence_fields"):  # written in C, as time.struct_time is
        _, (_, hidden_fields) = value.__reduce__()
        return kind(parts, hidden_fields)
    attributes = _attributes(value)
    if hasattr(kind, "_make") and not (as_copy and attributes):
        return kind._make(parts)
    # The constructor may sort the parts, or compute attributes, as in self.last = self[-1].
    if (attributes or not as_copy) and (construct := _call_that_gives(value)):
        return construct(parts)
    if attributes and not as_copy:
        raise TypeError(f"the parts do not determine {', '.join(attributes)}")
    base: Any = tuple if isinstance(value, tuple) else frozenset
    result = base.__new__(kind, parts)
    for name, attribute in attributes.items():
        object.__setattr__(result, name, attribute)
    return result


def _call_that_gives(value: Any) -> Callable[[Sequence[Any]], Any] | None:
    """Return a call of the constructor that builds a value from its parts, if there is one."""
    kind = type(value)
    for construct in kind, lambda parts: kind(*parts):
        with suppress(Exception):  # it takes other arguments
            again = construct(parts_of(value))
            if again == value and _attributes(again) == _attributes(value):
                return construct
    return None


def _attributes(value: object) -> dict[str, Any]:
    """Return what an instance has in its ``__dict__`` and its slots, except cached properties."""
    state: Any = object.__getstate__(value)
    entries, slots = state if type(state) is tuple else (state, None)
    return {
        name: attribute
        for name, attribute in ((entries or {}) | (slots or {})).items()
        if not isinstance(getattr(type(value), name, None), cached_property)
    }
