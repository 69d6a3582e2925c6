"""Converts the JSON values of :mod:`paxiom.model_check.base.json_values` to ITF expressions.

- Tuples, sets and maps become their ITF counterparts, and integers become bigints.
- A dataclass becomes a variant ``{"tag": its name, "value": {its fields}}``, as in Quint, and null
  becomes ``{"tag": "None"}``.
- Floats, enums and bytes, which ITF lacks, become strings.
- Where an annotation has a union, each other value gets a tag too, so that a typed reader can tell
  the members apart: ``Some`` in ``int | None``, and ``Int`` or ``Str`` in ``int | str``.

Such a tag comes with a third key, ``type``, which makes itf-py 0.5 read the variant as a record. It
would otherwise fail on a variant around an integer or a collection, and take ``Some("None")`` to
equal None.
"""

import re
from collections.abc import Iterable, Iterator, Mapping
from itertools import chain, repeat
from keyword import iskeyword

from paxiom.model_check.base.json_values import Json, plain, short
from paxiom.model_check.traces.format import ClassRecord, TypeRecord
from paxiom.model_check.traces.unions import PLAIN

NONE = {"tag": "None"}  # Quint adds an empty "value", on which itf-py 0.5 fails
HEXADECIMAL = re.compile(r"-?0x[0-9a-f]{1,1000}")
TAGS_BY_TYPE = {bool: "Bool", int: "Int", float: "Float", str: "Str", list: "Tuple"}
TAGS_BY_KEY = {"$int": "Int", "$float": "Float", "$bytes": "Bytes", "$set": "Set", "$map": "Map"}


class Encoder:
    """Converts the values of a trace, whose classes have these unions."""

    def __init__(self, unions: Iterable[ClassRecord] = ()) -> None:
        # Two modules may each have a class of one name, but hardly with the same fields.
        self._fields = {(record.name, *record.fields): record.fields for record in unions}

    def expression(self, value: Json, declared: TypeRecord = PLAIN) -> Json:
        """Convert a value, whose annotation is ``declared``."""
        match value:
            case None:
                return NONE
            case {"$": str(name)}:
                names = (field for field in value if not field.startswith("$"))
                fields = self.record(value, self._fields.get((name, *names), {}))
                return {"tag": plain(name), "value": fields}
            case _ if declared.members > 1:
                return {
                    "tag": _tag_of(value),
                    "value": self._bare(value, declared),
                    "type": "Union",
                }
            case _ if declared.optional:
                return {"tag": "Some", "value": self._bare(value, declared), "type": "Option"}
            case _:
                return self._bare(value, declared)

    def record(self, value: Mapping[str, Json], types: Mapping[str, TypeRecord]) -> dict[str, Json]:
        """Return an ITF record; ``types`` has the annotations of some fields."""
        record = {}
        for field, content in value.items():
            if not field.startswith("$"):
                name = _field_name(field)
                while name in record or (name != field and name in value):
                    name += "_"
                record[name] = self.expression(content, types.get(field, PLAIN))
        return record

    def _bare(self, value: Json, declared: TypeRecord) -> Json:
        match value:
            case bool():
                return value
            case int():
                return {"#bigint": str(value)}
            case str():
                return plain(value)
            case list():
                return {"#tup": self._items(value, declared)}
            case {"$set": list(members)}:
                return {"#set": self._items(members, declared)}
            case {"$map": list(pairs)} if all(isinstance(p, list) and len(p) == 2 for p in pairs):  # noqa: PLR2004 - pairs
                return {"#map": [self._items(pair, declared) for pair in pairs]}
            case {"$int": str(digits)} if HEXADECIMAL.fullmatch(digits):
                return {"#bigint": str(int(digits, 16))}
            case dict() if not any(field.startswith("$") for field in value):
                return self.record(value, {})
            case _:  # ITF has no such type
                return short(value)

    def _items(self, items: list[Json], declared: TypeRecord) -> list[Json]:
        return list(map(self.expression, items, _types_of_items(declared)))


def _types_of_items(declared: TypeRecord) -> Iterator[TypeRecord]:
    if len(declared.parts) == 1:
        return repeat(declared.parts[0])
    return chain(declared.parts, repeat(PLAIN))


def _tag_of(value: Json) -> str:
    """Name the type of a value that is neither None nor a record."""
    match value:
        case {"$enum": str(name)}:
            return plain(name)
        case dict():
            return next((TAGS_BY_KEY[key] for key in value if key in TAGS_BY_KEY), "Other")
        case _:
            return TAGS_BY_TYPE[type(value)]


def _field_name(field: str) -> str:
    """Return a name that readers accept. itf-py makes it the field of a named tuple."""
    if field.isidentifier() and not (iskeyword(field) or field.startswith("_")):
        return field
    return "field_" + re.sub(r"[^0-9A-Za-z]+", "_", field).lstrip("_")
