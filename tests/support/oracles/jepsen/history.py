"""Read histories in Jepsen's format: as JSON, as EDN, or as lines of a log.

An event has a ``process``, a function ``f``, a ``value``, and one of four types:

- ``invoke``: an operation begins; the value is its argument.
- ``ok``: it took effect; the value is the result of a read, or the argument of any other operation.
- ``fail``: it had no effect. A failure implies nothing about the state.
- ``info``: it may take effect at any later time, or never.
"""

import json
import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import Any, Literal

import msgspec
from frozendict import frozendict
from msgspec import UNSET

from paxiom.model_check.base.errors import UserError
from support.oracles.jepsen.edn import Atom, Tagged, read_edn, write_edn

SECOND = 1_000_000_000  # nanoseconds
METADATA = {"node", "exception"}  # fields that Jepsen adds to events

JSON_START = re.compile(r'[\s\[]*\{\s*"')
EDN_START = re.compile(r"(?:[\s,(\[]|;.*+)*+(?:(?:#[\w./-]+\s*)?\{|[\])]|#_)")
LOG_EVENT = re.compile(r"(?:^|\s)(\S+)\s+:(invoke|ok|fail|info)\s+:(\S+)\s*(.*)")
RESEMBLES_LOG_EVENT = re.compile(
    r'[:"](invoke|ok|fail|info)\b|(^|[-:]\s)\d+\s+(:|(invoke|ok|fail)\b)'
)
LOG_ANALYSIS = re.compile(r"jepsen\.core\W+Analyzing")
LOG_TIME = re.compile(r"\d{4}-\d\d-\d\d[ T]\d\d:\d\d:\d\d[,.]\d+")
JSON_SEPARATOR = re.compile(r"[\s,]*")


class HistoryError(UserError):
    """A history is malformed, ambiguous or unsupported; the message gives the line and reason."""


class Event(msgspec.Struct, frozen=True):
    """An invocation or completion; operations on different keys are independent."""

    process: int | str
    type: Literal["invoke", "ok", "fail", "info"]
    f: str
    value: Any = UNSET
    key: Any = None
    time: int | float | None = None  # Jepsen records nanoseconds
    index: int | None = None
    error: Any = None


@dataclass(frozen=True, slots=True)
class History:
    """The events in a file with their line numbers."""

    name: str
    events: tuple[Event, ...]
    lines: tuple[int, ...]

    def error(self, at: int, message: str) -> HistoryError:
        """Return an error about the event at position ``at``."""
        return HistoryError(f"{self.name}, line {self.lines[at]}: {message}")


def read_history(path: Path) -> History:
    """Read the file at ``path``, in any of the three formats.

    :raises HistoryError: If it cannot be read, or is malformed or truncated.
    """
    try:
        return _parse(path.name, path.read_text(encoding="utf-8-sig"))
    except OSError as error:
        raise HistoryError(f"cannot read {path}: {error.strerror}") from None
    except UnicodeDecodeError:
        raise HistoryError(f"{path} is not a history: it is not text") from None
    except RecursionError:
        raise HistoryError(f"{path} is not a history: it is nested too deeply") from None
    except ValueError as error:
        raise HistoryError(f"{path.name}, {error}") from None


def _parse(name: str, text: str) -> History:
    is_json = JSON_START.match(text)
    if is_json:
        records = list(_from_json(text))
    elif EDN_START.match(text):
        records = list(read_edn(text, unwrap=True))
    else:
        records = list(_from_log(text))
        if text.strip() and not records:
            raise HistoryError(f"{name} is not a history: no event such as 3 :invoke :write 7")
    events = []
    for line, record in records:
        fields = _named_fields(line, record)
        unknown = fields.keys() - {*Event.__struct_fields__, *METADATA}
        # Unknown EDN fields are ignored, as in Jepsen. An unknown JSON field is an error, because
        # it may be another tool's name for a key or a result.
        if unknown and is_json:
            raise ValueError(
                f"line {line}: unknown field {min(unknown)!r}; remove it, or rename it to one of "
                + ", ".join(Event.__struct_fields__)
            )
        try:
            events.append(msgspec.convert(fields, Event))
        except msgspec.ValidationError as error:
            raise ValueError(f"line {line}: not an event: {error}") from None
    lines = tuple(line for line, _ in records)
    return History(name, tuple(events), lines)


def _named_fields(line: int, record: Any) -> dict[str, Any]:
    record = record.value if isinstance(record, Tagged) else record
    if not isinstance(record, Mapping):
        raise ValueError(f"line {line}: not an event: expected a map")  # noqa: TRY004 - bad input
    fields = {str(_name(key)): value for key, value in record.items()}
    if isinstance(time := fields.get("time"), Atom) and re.fullmatch(r"[\d.e+-]*\d", time.text):
        fields["time"] = float(time.text)
    if isinstance(fields.get("f"), tuple):  # a composed nemesis uses vectors as function names
        fields["f"] = write_edn(fields["f"])
    return fields | {key: _name(fields[key]) for key in fields.keys() & {"process", "type", "f"}}


def _name(value: Any) -> Any:
    return value.text.removeprefix(":") if isinstance(value, Atom) else value


def _from_json(text: str) -> Iterator[tuple[int, Any]]:
    """Yield the objects of a JSON array, or of JSON Lines."""
    text, decoder = text.rstrip(), json.JSONDecoder(object_pairs_hook=_json_object)
    if text.lstrip().startswith("[") and text.endswith("]"):
        text = text.replace("[", " ", 1)[:-1]
    line, start, end = 1, 0, 0
    while (gap := JSON_SEPARATOR.match(text, end)) and gap.end() < len(text):
        line, start = line + text.count("\n", start, gap.end()), gap.end()
        try:
            record, end = decoder.raw_decode(text, start)
        except ValueError as error:
            raise ValueError(f"line {line}: invalid JSON: {error}") from None
        yield line, record


def _json_object(pairs: list[tuple[str, Any]]) -> Mapping[str, Any]:
    if len(dict(pairs)) < len(pairs):
        raise ValueError("an object has a duplicate key")
    return frozendict({key: _json_value(value) for key, value in pairs})


def _json_value(value: Any) -> Any:
    """Convert a JSON value to the types that :func:`read_edn` returns.

    A whole-number float becomes an int, because JSON does not distinguish 1 from 1.0.
    """
    match value:
        case list():
            return tuple(map(_json_value, value))
        case float() if value.is_integer():
            return int(value)
        case bool() | float():
            return Atom(json.dumps(value))
        case _:
            return value


def _from_log(text: str) -> Iterator[tuple[int, Any]]:
    """Yield the events of a log.

    A line that resembles an event but cannot be parsed is an error, except in Jepsen's final
    analysis, which quotes events.
    """
    in_analysis = False
    for number, line in enumerate(text.split("\n"), 1):
        match = LOG_EVENT.search(line)
        in_analysis |= bool(LOG_ANALYSIS.search(line))
        if match and in_analysis:
            raise ValueError(
                f"line {number}: this event is quoted by Jepsen's analysis, or belongs to another "
                "test; check history.edn instead"
            )
        if not match:
            if not in_analysis and RESEMBLES_LOG_EVENT.search(line):
                raise ValueError(f"line {number}: expected an event such as 3 :invoke :write 7")
            continue
        process, kind, function, rest = match.groups()
        fields = {"process": next(read_edn(process, number), (0, None))[1], "type": kind}
        if stamp := LOG_TIME.search(line, 0, match.start()):
            with suppress(ValueError):
                fields["time"] = round(datetime.fromisoformat(f"{stamp[0]}Z").timestamp() * SECOND)
        yield number, {**fields, "f": function, **_log_columns(number, kind, rest)}


def _log_columns(line: int, kind: str, text: str) -> dict[str, Any]:
    """Return the value and the error of a logged event; the error may be free text."""
    if kind in {"fail", "info"}:
        with suppress(ValueError):
            return dict(zip(("value", "error"), (each for _, each in read_edn(text)), strict=False))
        return {"error": text}
    values = [each for _, each in read_edn(text, line)]
    if len(values) > 1:
        raise ValueError(f"line {line}: expected one value, not {text}")
    return {"value": values[0]} if values else {}
