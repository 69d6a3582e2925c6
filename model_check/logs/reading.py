"""Reads logs in which each line is a JSON object."""

import json
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from paxiom.model_check.base.errors import UserError
from paxiom.model_check.base.files import reading
from paxiom.model_check.base.json_values import MAX_NESTING, Json, is_too_deep
from paxiom.model_check.semantics.purity.calls import polled

MAX_BYTES = 100_000_000  # of one log
FILE = "$file"  # each line gains this key, with the name of its file up to the first dot


class Line(NamedTuple):
    """A line of a log that is not blank."""

    file: str
    number: int
    content: dict[str, Json]

    def __str__(self) -> str:
        return f"{self.file}, line {self.number:,}"


def require_one_log_each(paths: Sequence[Path]) -> None:
    """Raise UserError if two files may be the same process's, as the parts of a rotated log are.

    They would be interleaved freely, also if the function never reads ``$file``.
    """
    if len({path.resolve() for path in paths}) < len(paths):
        raise UserError("a log is named twice")
    owners: dict[str, Path] = {}
    for path in paths:
        if (other := owners.setdefault(_process_of(path), path)) != path:
            raise UserError(
                f'{other} and {path} have the same {FILE}, "{_process_of(path)}", which is the '
                "name up to the first dot. If they are parts of one log, join them into one file, "
                "the oldest first. If they are from two processes, rename or link them to names "
                "that differ before the first dot, such as n1.jsonl and n2.jsonl"
            )


def _process_of(path: Path) -> str:
    return path.name.partition(".")[0]


def read_log(path: Path) -> list[Line]:
    """Return the lines of a log; raise UserError if it is unreadable, broken or too large."""
    with reading(path, MAX_BYTES) as content:
        return list(_lines(path, content))


def _lines(path: Path, content: bytearray) -> Iterator[Line]:
    name = str(path)
    own = {FILE: _process_of(path)}
    for number, raw in enumerate(polled(content.splitlines()), start=1):
        try:
            if not (text := raw.decode("utf-8-sig").strip()):
                continue
            value = json.loads(text)
        except UnicodeDecodeError:
            problem = "is not UTF-8 text: save the log in that encoding"
        except json.JSONDecodeError as error:
            problem = f"is not JSON: {error.msg} (column {error.colno})"
        except RecursionError, ValueError:
            problem = "is nested too deeply, or has a number that is too long"
        else:
            if not isinstance(value, dict):
                problem = 'is not a JSON object, such as {"event": "acquired"}'
            elif len(text) > MAX_NESTING and is_too_deep(value):  # most lines are too short for it
                problem = f"is nested too deeply: more than {MAX_NESTING} levels"
            else:
                yield Line(name, number, value | own)
                continue
        raise UserError(f"{Line(name, number, {})} {problem}")
