"""JSON values as immutable Python values that convert back to the same JSON."""

import json
import re
from collections.abc import Hashable, Iterator, Mapping
from dataclasses import make_dataclass
from functools import cache, lru_cache
from keyword import iskeyword
from typing import Any, ClassVar, NoReturn, Self

from paxiom.model_check.base.json_values import ANONYMOUS, Json, object_with_unique_keys


class Number(float):
    """A number that keeps its digits, which a float may round."""

    __slots__ = ("_text",)

    def __init__(self, text: str) -> None:
        self._text = text

    def __repr__(self) -> str:
        return self._text

    def __reduce__(self) -> tuple[Any, ...]:
        return Number, (self._text,)


class JsonObject:
    """The base of the dataclasses for JSON objects, which are equal only if their text is.

    ``record["key"]`` reads any key, and ``record.key`` one that is an identifier.
    """

    _text: str
    _attributes: ClassVar[dict[str, str]]  # the name of the attribute that holds each key

    def __getitem__(self, key: str) -> Any:
        return getattr(self, self._attributes[key])

    def __iter__(self) -> Iterator[str]:
        return iter(self._attributes)

    def __len__(self) -> int:
        return len(self._attributes)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, JsonObject) and self._text == other._text

    def __hash__(self) -> int:
        return hash(self._text)

    def __reduce__(self) -> tuple[Any, ...]:
        return _unpickled, (self._text,)


def parse(text: str) -> Json:
    """Parse JSON without losing anything but white space and escapes; raise ValueError."""
    return _DECODER.decode(text)


def frozen(value: Json) -> Any:
    """Convert a parsed value: an array becomes a tuple, and an object a :class:`JsonObject`."""
    if isinstance(value, list):
        return tuple(map(frozen, value))
    if not isinstance(value, dict):
        return value
    return _record(_Keyed(value))


def exact(value: Json) -> Hashable:
    """Like :func:`frozen`, but keep apart values that ``==`` confuses, such as True and 1.

    A boolean, a float or an array is wrapped in a record that is compared by its JSON text:
    ``true`` becomes ``Json(value=True)``.
    """
    if not isinstance(value, bool | float | list):
        unboxed: Hashable = frozen(value)
        return unboxed
    return _build(_BOX, [frozen(value)], encode(value))


def encode(value: object) -> str:
    """Return the JSON text of a parsed or frozen value; raise TypeError if it has none."""
    match value:
        case JsonObject() | Number():
            return value._text  # noqa: SLF001 - public names belong to the record's keys
        case list() | tuple():
            return f"[{','.join(map(encode, value))}]"
        case Mapping() if all(isinstance(key, str) for key in value):
            return "{" + ",".join(f"{encode(k)}:{encode(v)}" for k, v in value.items()) + "}"
        case Mapping():
            raise TypeError("the keys of a JSON object must be strings")
        case _:
            return json.dumps(value)


class _Keyed(str):
    """A parsed object as a cache key. Its repr is exact, and much faster than :func:`encode`."""

    __slots__ = ("members",)
    members: dict[str, Json]

    def __new__(cls, members: dict[str, Json]) -> Self:
        key = super().__new__(cls, repr(members))
        key.members = members
        return key


@lru_cache(2**16)
def _record(key: _Keyed) -> JsonObject:
    members = {name: frozen(member) for name, member in key.members.items()}
    tag = members.get("type")
    kind = _record_class(tag if isinstance(tag, str) else None, tuple(members))
    parts = [
        member for name, member in members.items() if not (name == "type" and isinstance(tag, str))
    ]
    return _build(kind, parts, encode(members))


def _build(kind: type, parts: list[Any], text: str) -> JsonObject:
    record: JsonObject = kind(*parts)
    object.__setattr__(record, "_text", text)
    return record


def _attribute_names(keys: tuple[str, ...]) -> dict[str, str]:
    """Return a distinct name of a field for each key: if possible, the key itself."""
    plain = {key for key in keys if re.fullmatch(r"[A-Za-z]\w*", key, re.ASCII)}
    plain -= {"self", "mro", *filter(iskeyword, keys)}  # a dataclass cannot have these fields
    attributes = {key: key for key in keys}
    for key in keys:
        if key in plain:
            continue
        name = re.sub(r"\W", "_", key, flags=re.ASCII)
        if not re.match(r"[A-Za-z]", name):
            name = f"key{name}"
        while name in attributes.values():
            name += "_"
        attributes[key] = name
    return attributes


@cache
def _record_class(tag: str | None, keys: tuple[str, ...]) -> type:
    """Return the class of objects with these keys. A "type" names the class, and is no field."""
    attributes = _attribute_names(keys)
    return make_dataclass(
        re.sub(r"[\0\ud800-\udfff]", "_", tag or ANONYMOUS),
        [name for name in attributes.values() if tag is None or name != "type"],
        bases=(JsonObject,),
        namespace={"_attributes": attributes} | ({} if tag is None else {"type": tag}),
        frozen=True,
        eq=False,
    )


def _unpickled(text: str) -> Hashable:
    return exact(parse(text))


def _reject_constant(text: str) -> NoReturn:
    raise ValueError(f"{text} is not a JSON number")


_BOX = _record_class("Json", ("value",))
_DECODER = json.JSONDecoder(
    parse_float=Number,
    # "-0" is the only JSON integer whose text an int loses: it would come back as "0".
    parse_int=lambda text: Number(text) if text == "-0" else int(text),
    parse_constant=_reject_constant,
    object_pairs_hook=object_with_unique_keys,
)
