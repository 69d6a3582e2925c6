"""Convert values to JSON, render that JSON as text, and compute differences.

Everything is printed from its JSON form, so that a live trace and a saved one look the same:

- None, booleans, numbers and strings are unchanged. A label is a string, as in Python.
- A tuple is a list. A set is ``{"$set": [...]}`` and a map is ``{"$map": [[key, value], ...]}``;
  both are sorted.
- ``{"$": "Entry", "term": 1, "command": "a"}`` is a dataclass or a named tuple. If its
  class defines ``__str__``, that text is stored under ``"$text"`` and printed in place of the
  fields.
- ``{"$enum": "Timer", "name": "RETRY"}``, ``{"$bytes": "00ff"}``, ``{"$int": "0x..."}`` and
  ``{"$float": "nan"}`` encode values that JSON cannot represent.
- A :class:`Wrapper` is encoded as the value inside it.
- ``{"$repr": "..."}`` encodes anything else.
"""

import json
import math
import re
import zlib
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Mapping
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, fields, is_dataclass
from enum import Enum
from functools import lru_cache
from typing import Any, NotRequired, TypedDict

from paxiom.impl.interruptions import reraise_stop_request

Json = Any  # None, bool, int, float, str, list of Json or dict from str to Json
MAX_SHOWN_BYTES = 64  # text abbreviates a longer value of type bytes


class Change(TypedDict):
    """A difference between two JSON forms, located at the innermost field that differs.

    A small dataclass with its own ``__str__`` is one value. ``before`` is missing if a map key or
    an attribute was added, and ``after`` if one was deleted. ``added`` and ``removed`` hold set
    members, or the items appended to a list.
    """

    path: str
    before: NotRequired[Json]
    after: NotRequired[Json]
    added: NotRequired[list[Json]]
    removed: NotRequired[list[Json]]


@dataclass(frozen=True, slots=True)
class Wrapper:
    """A value of the user's, to which a subclass adds fields that no trace or message shows."""

    value: Any

    def __repr__(self) -> str:
        return repr(self.value)


def unwrapped(value: Any) -> Any:
    """Return the user's value inside a :class:`Wrapper`, and any other value as it is."""
    return value.value if isinstance(value, Wrapper) else value


MAX_NESTING = 200  # levels; well below Python's recursion limit
LARGEST_INT = 2**53  # larger integers lose precision in other JSON parsers
FEW_FIELDS = 3  # a dataclass with more fields is printed without the empty ones
EMPTY: tuple[Json, ...] = (None, [], {"$set": []}, {"$map": []})
ANONYMOUS = "Object"  # the class of JSON objects without a type, which only their keys explain
MAX_INLINE = 40  # a dataclass whose text has more characters is compared field by field
MAX_CONTRASTED = 100  # the values among which the most similar one is sought
UNQUOTED_STRING = re.compile(r"(?!(?:None|True|False)$)[^\W\d][\w.:@/-]*")
ASCII_TEXT = re.compile(r"(?:[2-6][0-9a-f]|7[0-9a-e]|0[9ad])*")  # in hexadecimal
END = -1  # in a sort key, ends a list or an object, which thus precedes any longer one
ADDRESS = re.compile(r" at 0x[0-9a-fA-F]+")


def to_json(value: object, of_part: Callable[[object], Json] | None = None) -> Json:
    """Return the JSON form of any value; equal values have equal forms, under any hash seed.

    A caller that converts many similar values may give ``of_part``, to share the forms of parts.
    """
    of_part = of_part or to_json
    match value:
        case Enum():
            return {"$enum": type(value).__name__, "name": value.name or str(value)}
        case None | bool():
            return value
        case int():
            return int(value) if abs(value) < LARGEST_INT else {"$int": hex(value)}
        case float():
            return float(value) if math.isfinite(value) else {"$float": repr(float(value))}
        case str():
            return str.__str__(value)
        case bytes():
            return {"$bytes": value.hex()}
        case AbstractSet():
            return {"$set": sorted(map(of_part, value), key=sort_key)}
        case Mapping():
            pairs = [[of_part(key), of_part(item)] for key, item in value.items()]
            return {"$map": sorted(pairs, key=sort_key)}
        case tuple() if hasattr(value, "_fields"):
            return {"$": type(value).__name__, **_fields(value, value._fields, of_part)}
        case tuple() | list() if type(value).__repr__ in (tuple.__repr__, list.__repr__):
            return [of_part(item) for item in value]
        case _ if is_dataclass(value) and not isinstance(value, type):
            return _dataclass_json(value, of_part)
        case _:
            return _other_json(value)


def _other_json(value: object) -> Json:
    """Return the fields of a record of msgspec or attrs, or else the ``repr`` of a value.

    The ``repr`` of such a record would show a set in the order of its hashes.
    """
    of_attrs = (field.name for field in getattr(type(value), "__attrs_attrs__", ()))
    if names := [*getattr(type(value), "__struct_fields__", ()), *of_attrs]:
        return {**_class_header(value), **_fields(value, names, to_json)}
    return {"$repr": _repr(value)}


def _dataclass_json(record: Any, of_part: Callable[[object], Json]) -> Json:
    if isinstance(record, Wrapper):
        return of_part(record.value)
    names = [field.name for field in fields(record)]
    return {**_class_header(record), **_fields(record, names, of_part)}


def _class_header(value: object) -> dict[str, Json]:
    cls = type(value)
    text = None if cls.__str__ is object.__str__ else text_or_none(str, value)
    return {"$": cls.__name__} if text is None else {"$": cls.__name__, "$text": text}


def text_or_none(text_of: Callable[[Any], str], value: object) -> str | None:
    """Call ``str`` or ``repr`` on a user's value; return None if that raises or exits."""
    try:
        return text_of(value)
    except BaseException as error:  # noqa: BLE001 - the trace must still be printed
        reraise_stop_request(error)
        return None


def _fields(
    value: object, names: Iterable[str], of_part: Callable[[object], Json]
) -> dict[str, Json]:
    return {name: of_part(getattr(value, name, None)) for name in names}


def _repr(value: object) -> str:
    text = text_or_none(repr, value)
    return f"<{type(value).__name__}, whose repr raises>" if text is None else ADDRESS.sub("", text)


def sort_key(value: Json) -> tuple[Any, ...]:
    """Return a sort key for a JSON form. Digits compare as numbers, so n2 precedes n10.

    Each value starts with a rank for its type, so that values of different types are never
    compared. The key is flat, since Python compares nested tuples once more for each level.
    """
    key: list[Any] = []
    _extend_key(key, value)
    return tuple(key)


def _extend_key(key: list[Any], value: Json) -> None:
    match value:
        case None:
            key.append(0)
        case bool():
            key += 1, value
        case int() | float():
            key += 2, value
        case str():
            key += 3, _natural_key(value)
        case list():
            key.append(4)
            for item in value:
                _extend_key(key, item)
            key.append(END)
        case dict():
            key.append(5)
            for name, item in value.items():
                if name != "$text":  # a user's __str__ may print a set, in the order of its hashes
                    key += 0, name
                    _extend_key(key, item)
            key.append(END)
        case _:
            key += 6, str(value)


@lru_cache(1 << 12)
def _natural_key(text: str) -> tuple[tuple[int, int, str], ...]:
    """Split a text into its numbers and the rest; return a rank, a value and the text for each."""
    parts = re.split(r"([0-9]{1,18})", text)  # the numbers are at the odd indexes
    return tuple(
        (0, int(part), part) if index % 2 else (1, 0, part) for index, part in enumerate(parts)
    )


def message_class(message: Json) -> object:
    """Return the class name of a message, or its JSON type if it has none."""
    return message.get("$") if isinstance(message, dict) else type(message)


# --- reading -----------------------------------------------------------------------------------


def read_json(content: bytes | bytearray) -> Json:
    """Parse a user's JSON file; raise ValueError with the reason if it is invalid."""
    try:
        document = json.loads(
            content,
            parse_constant=_parse_finite,
            parse_float=_parse_finite,
            object_pairs_hook=object_with_unique_keys,
        )
        if not is_too_deep(document):
            return document
    except RecursionError:
        pass
    raise ValueError(f"nested too deeply: more than {MAX_NESTING} levels")


def is_too_deep(document: Json) -> bool:
    """Whether :func:`read_json` would refuse a document for its nesting."""
    level = [document]
    for _ in range(MAX_NESTING):
        level = [member for outer in level for member in _members(outer)]
        if not level:
            return False
    return True


def _parse_finite(text: str) -> float:
    """Parse a float; reject NaN and Infinity, which Python accepts but JSON does not."""
    if math.isfinite(number := float(text)):
        return number
    raise ValueError(f"{text[:20]} is not a JSON number, or too large")


def object_with_unique_keys(pairs: list[tuple[str, Json]]) -> dict[str, Json]:
    """Build a JSON object; reject duplicate keys, which ``json`` would silently overwrite."""
    members = dict(pairs)
    if len(members) < len(pairs):
        ((duplicate, _),) = Counter(name for name, _ in pairs).most_common(1)
        raise ValueError(f"duplicate key {duplicate!r}")
    return members


def _members(value: Json) -> Iterable[Json]:
    if isinstance(value, dict):
        return value.values()
    return value if isinstance(value, list | tuple) else ()


# --- short text --------------------------------------------------------------------------------


def plain(text: str) -> str:
    """Escape control, bidirectional and invisible characters, which a terminal may interpret."""
    if text.isprintable():
        return text
    return "".join(
        character if character.isprintable() else character.encode("unicode_escape").decode()
        for character in text
    )


def plain_lines(text: str) -> str:
    """Escape each line with :func:`plain`."""
    return "\n".join(map(plain, text.split("\n")))


def short(value: Json) -> str:
    """Return any JSON value as short, readable text on one line."""
    match value:
        case str():
            is_word = UNQUOTED_STRING.fullmatch(value) and value.isprintable()
            return value if is_word else repr(value)
        case list():
            return "(" + _comma_separated(value) + (",)" if len(value) == 1 else ")")
        case {"$set": list(members)}:
            return "{" + _comma_separated(members) + "}"
        case {"$map": list(pairs)}:
            return "{" + ", ".join(_pair(pair) for pair in pairs) + "}"
        case {"$enum": _, "name": str(text)} | {"$": _, "$text": str(text)}:
            return plain(text)
        case {"$int": str(text)} | {"$float": str(text)} | {"$repr": str(text)}:
            return plain(text)
        case {"$bytes": str(digits)}:
            return _short_bytes(digits)
        case {"$": str(name)}:
            parts = {field: part for field, part in value.items() if field != "$"}
            return plain(name) + "(" + _arguments(name, parts) + ")"
        case dict():
            entries = (f"{plain(key)}: {short(member)}" for key, member in value.items())
            return "{" + ", ".join(entries) + "}"
        case _:
            return str(value)


def _short_bytes(digits: str) -> str:
    """Format bytes, which are given as two hexadecimal digits each."""
    if len(digits) > 2 * MAX_SHOWN_BYTES:
        checksum = zlib.crc32(digits.encode())
        return plain(f"0x{digits[:8]}... ({len(digits) // 2:,} bytes, CRC {checksum:08x})")
    if ASCII_TEXT.fullmatch(digits):
        return repr(bytes.fromhex(digits))
    return plain(f"0x{digits}")


def _comma_separated(values: list[Json]) -> str:
    return ", ".join(map(short, values))


def _pair(pair: Json) -> str:
    match pair:
        case [key, value]:
            return f"{short(key)}: {short(value)}"
        case _:
            return short(pair)


def _arguments(kind: str, parts: dict[str, Json]) -> str:
    """Format fields by name. A single field needs no name, as in Vote(1), unless it is a bool."""
    values = list(parts.values())
    if kind != ANONYMOUS and len(values) == 1 and not isinstance(values[0], bool):
        return short(values[0])
    if kind == ANONYMOUS or len(parts) > FEW_FIELDS:
        parts = {name: part for name, part in parts.items() if part not in EMPTY}
    return ", ".join(f"{plain(name)}={short(part)}" for name, part in parts.items())


# --- differences -------------------------------------------------------------------------------


def changes(before: Json, after: Json, path: str = "") -> list[Change]:
    """List the differences between two JSON forms."""
    if repr(before) == repr(after) or sort_key(before) == sort_key(after):  # repr() is faster
        return []
    match before, after:
        case {"$": _}, {"$": _} if _is_compared_by_field(before, after, path):
            return [
                change
                for field in _field_names(after)
                for change in changes(before[field], after[field], f"{path}.{field}".lstrip("."))
            ]
        case {"$": _}, {"$": _} if _has_other_attributes(before, after):
            return _keyed_changes(_fields_by_path(before, path), _fields_by_path(after, path))
        case {"$set": list(old)}, {"$set": list(new)}:
            return _set_changes(old, new, path)
        case {"$map": list(old)}, {"$map": list(new)}:
            return _keyed_changes(_entries_by_path(old, path), _entries_by_path(new, path))
        case list(), list() if after[: len(before)] == before:
            return [{"path": path, "added": after[len(before) :], "removed": []}]
        case list(), list() if len(before) == len(after):
            return [
                change
                for index, (old, new) in enumerate(zip(before, after, strict=True))
                for change in changes(old, new, f"{path}[{index}]")
            ]
        case _:
            return [{"path": path, "before": before, "after": after}]


def contrast(
    left: Collection[object],
    right: Collection[object],
    labels: tuple[str, str],
    base: object = None,
) -> str:
    """Show, in indented lines, the fields by which one value in a collection is not in the other.

    The value is compared with the most similar one that only the other has, or else with ``base``.
    """
    first, *_ = _only_in(left, right) or [to_json(base)]
    seconds = _only_in(right, left) or [to_json(base)]
    closest = min((changes(first, second) for second in seconds), key=len)
    shown = closest[:FEW_FIELDS] or [Change(path="", before=first, after=seconds[0])]
    return "\n".join(f"  {_contrasted(change, *labels)}" for change in shown)


def _only_in(own: Collection[object], other: Collection[object]) -> list[Json]:
    """Return the first values of ``own`` that ``other`` lacks, as sorted JSON forms."""
    forms = (to_json(value) for value in own if value not in other)
    return sorted(forms, key=sort_key)[:MAX_CONTRASTED]


def _contrasted(change: Change, first: str, second: str) -> str:
    if "added" in change:
        by_label = {first: change["removed"], second: change["added"]}
        sides = ", ".join(
            f"{label} with {_comma_separated(members)}"
            for label, members in by_label.items()
            if members
        )
    else:
        sides = f"{first} {short(change.get('before'))}, {second} {short(change.get('after'))}"
    return f"{plain(change['path'])}: {sides}" if change["path"] else sides


def _is_compared_by_field(before: dict[str, Json], after: dict[str, Json], path: str) -> bool:
    """Whether two records have the same class and fields, and are not reported as a whole."""
    if before["$"] != after["$"] or _field_names(before) != _field_names(after):
        return False
    return not path or not _is_atomic(before, after)


def _has_other_attributes(before: dict[str, Json], after: dict[str, Json]) -> bool:
    """Whether an object that is too large to print whole has gained or lost an attribute."""
    return (
        before["$"] == after["$"]
        and before.keys() != after.keys()
        and "$text" not in before | after
        and len(short(after)) > MAX_INLINE
    )


def _is_atomic(before: dict[str, Json], after: dict[str, Json]) -> bool:
    """Whether to report a changed dataclass as a whole, as in "ballot: 1.n1 -> 1.n2"."""
    is_small = len(_field_names(after)) <= FEW_FIELDS and len(short(after)) <= MAX_INLINE
    return is_small and before.get("$text") != after.get("$text")


def _set_changes(before: list[Json], after: list[Json], path: str) -> list[Change]:
    """Compare two sets. If they hold records with the same keys, compare them like maps."""
    old = _records_by_path(before, path)
    new = _records_by_path(after, path)
    if old and old.keys() == new.keys():
        return _keyed_changes(old, new)
    added = [member for member in after if member not in before]
    removed = [member for member in before if member not in after]
    return [{"path": path, "added": added, "removed": removed}]


def _fields_by_path(record: dict[str, Json], path: str) -> dict[str, Json]:
    return {f"{path}.{name}".lstrip("."): record[name] for name in _field_names(record)}


def _entries_by_path(pairs: list[Json], path: str) -> dict[str, Json]:
    return {f"{path}[{short(key)}]": item for key, item in pairs}


def _records_by_path(members: list[Json], path: str) -> dict[str, Json]:
    """Return a set of records by their paths, or nothing unless their first fields are keys."""
    keyed = {}
    for member in members:
        names = _field_names(member) if isinstance(member, dict) else []
        if len(names) > 1:
            key = member[names[0]]
            label = "" if isinstance(key, str) else f"{names[0]}="  # a number looks like an index
            keyed[f"{path}[{label}{short(key)}]"] = member
    return keyed if len(keyed) == len(members) else {}


def _field_names(value: dict[str, Json]) -> list[str]:
    return [name for name in value if not name.startswith("$")]


def _keyed_changes(before: dict[str, Json], after: dict[str, Json]) -> list[Change]:
    """Compare the entries of two maps, or the attributes of two objects, given by their paths."""
    result: list[Change] = []
    for path in before | after:
        if path not in after:
            result.append({"path": path, "before": before[path]})
        elif path not in before:
            result.append({"path": path, "after": after[path]})
        else:
            result += changes(before[path], after[path], path)
    return result
