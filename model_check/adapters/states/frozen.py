"""The immutable values that stand for mutable objects in a stored state.

freezing.py builds them. Each can be hashed, compared, renamed by symmetry reduction and printed.
"""

import re
from collections.abc import Hashable, Iterable
from dataclasses import dataclass, make_dataclass
from functools import cache
from keyword import iskeyword
from typing import Any, ClassVar

from paxiom.model_check.adapters.states.contents import layout
from paxiom.model_check.semantics.values import HashedOnce, difference

Path = tuple[Hashable, ...]  # the name of the root, then attribute names and (key,) for each index


class List(tuple[Any, ...]):
    """A frozen list."""

    __slots__ = ()
    _make: Any = classmethod(tuple.__new__)  # lets symmetry reduction rebuild it


class Opaque(tuple[Any, ...]):
    """A text for traces, followed by frozen values that they do not show."""

    __slots__ = ()
    _make: Any = classmethod(tuple.__new__)

    def __repr__(self) -> str:
        return str(self[0])


class Set(frozenset[Any]):
    """A frozen set."""

    __slots__ = ()
    _make: Any = classmethod(frozenset.__new__)


class Dict(dict[Any, Any]):
    """A frozen dict, whose order is significant."""

    __slots__ = ()

    def __hash__(self) -> int:  # type: ignore[override]
        return hash(tuple(self.items()))

    def __eq__(self, other: object) -> bool:
        return type(other) is Dict and list(self.items()) == list(other.items())

    def __ne__(self, other: object) -> bool:
        return not self == other


@dataclass(frozen=True, slots=True)
class Alias:
    """A reference to the object that is also at ``path``."""

    path: Path

    def __str__(self) -> str:
        root, *steps = self.path
        return str(root) + "".join(
            f"[{step[0]!r}]" if isinstance(step, tuple) else f".{_unmangled(str(step))}"
            for step in steps
        )


@dataclass(frozen=True, slots=True)
class Constant:
    """A reference to a function, a class, or another object that does not belong to the node."""

    name: str

    def __str__(self) -> str:
        return self.name


@dataclass(frozen=True, slots=True)
class Method:
    """A frozen bound method. A built-in method is identified by its name."""

    owner: Any
    function: Constant | str


class Record(HashedOnce):
    """A frozen instance. Each class and sequence of attributes has its own dataclass."""

    __slots__ = ()
    __layout__: ClassVar[tuple[Any, tuple[str, ...]]]  # the arguments of record_class()
    __hash__ = HashedOnce.__hash__

    def __eq__(self, other: object) -> bool:
        """Compare strictly: an attribute may well be 0 in one state and False in another."""
        return self is other or (
            type(self) is type(other)
            and hash(self) == hash(other)
            and parts_of(self) == parts_of(other)
            and not difference(self, other)
        )

    def __reduce__(self) -> tuple[Any, ...]:
        kind, attributes = self.__layout__
        if isinstance(kind, type) and kind.__base__ is object and layout(kind).base is kind:
            return _built_in_record, (repr(kind), attributes, parts_of(self))
        return make_record, (kind, attributes, parts_of(self))


def parts_of(record: Any) -> list[Any]:
    """Return the values of the attributes of a :class:`Record`."""
    return [getattr(record, name) for name in record.__match_args__]


def make_record(kind: type | str, attributes: tuple[str, ...], parts: Iterable[Any]) -> Any:
    """Return the :class:`Record` of an instance of ``kind`` whose attributes have these values."""
    return record_class(kind, attributes)(*parts)


def _built_in_record(name: str, attributes: tuple[str, ...], parts: Iterable[Any]) -> Any:
    """Unpickle an instance of a class that may not be importable, such as that of coroutines."""
    return make_record(
        next(kind for kind in object.__subclasses__() if repr(kind) == name), attributes, parts
    )


def _unmangled(attribute: str) -> str:
    """Return a private name as its class spells it, without the leading underscores."""
    return re.sub(r"^(_[^_]\w*?)?__+(?=.)", "", attribute)


@cache
def record_class(kind: type | str, attributes: tuple[str, ...]) -> Any:
    """Return the dataclass for instances of ``kind``, or for dicts whose "type" is ``kind``."""
    names: list[str] = []
    for attribute in attributes:
        name = re.sub(
            r"\W|^(?=\d)|^$", "_", _unmangled(attribute.removeprefix("$")), flags=re.ASCII
        )
        while name in names or iskeyword(name) or hasattr(Record, name):
            name += "_"
        names.append(name)
    if isinstance(kind, str):
        del names[attributes.index("type")]
    return make_dataclass(
        kind if isinstance(kind, str) else kind.__name__,
        names,
        bases=(Record,),
        namespace={"__layout__": (kind, attributes)},
        frozen=True,
        slots=True,
        eq=False,
    )
