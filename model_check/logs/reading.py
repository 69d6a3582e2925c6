"""Reads logs in which each line is a JSON object.

A log is one file, or the *parts* into which a logger has rotated it. Each line that is left out is
counted, so that the report can say so.
"""

import json
import re
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from decimal import Decimal
from fileinput import hook_compressed
from functools import reduce
from pathlib import Path
from typing import NamedTuple

from paxiom.model_check.base.errors import UserError
from paxiom.model_check.base.files import reading
from paxiom.model_check.base.json_values import MAX_NESTING, Json, is_too_deep, short
from paxiom.model_check.semantics.purity.calls import polled

MAX_BYTES = 100_000_000  # of one file, after it is decompressed
FILE = "$file"  # each line gains this key, with the name of its file up to the first dot
STANDARD_INPUT = Path("-")
# Loggers put a date into the name of an older part, or append a number.
DATE = re.compile(r"[-_.](20\d\d-?[01]\d-?[0-3]\d(?:[-_.T]\d+)*)")
AGE = re.compile(r"\.(\d{1,7})$")
COMPRESSION = re.compile(r"\.(gz|bz2)$")
SELECTING = "select the events with --only-lines PATTERN (only_lines=)"


class Line(NamedTuple):
    """A line of a log that is not blank. It has a ``time`` only if the user names its key."""

    file: str
    number: int
    content: dict[str, Json]
    time: Decimal = Decimal(0)

    def __str__(self) -> str:
        return f"{self.file}, line {self.number:,}"

    def value_at(self, key: str, option: str) -> Json:
        """Return the value of a key, or of a path such as ``at.ns``, which an option names."""
        path = [key] if key in self.content else key.split(".")
        try:
            return reduce(dict.__getitem__, path, self.content)
        except KeyError, TypeError:
            raise UserError(f'{self} has no key "{key}", which {option} names') from None


class Log(NamedTuple):
    """Lines that keep their order, and what a report calls them."""

    name: str
    lines: list[Line]

    def split(self, key: str) -> list[Log]:
        """Return a log for each value of a key."""
        processes: dict[str, list[Line]] = defaultdict(list)
        for line in polled(self.lines):
            processes[json.dumps(line.value_at(key, "--process-key"))].append(line)
        return [
            Log(f"{self.name}, {key} {short(json.loads(value))}", lines)
            for value, lines in processes.items()
        ] or [self]


class Reading:
    """The logs in some files. A line is left out if ``only_lines`` finds no match in it.

    Attributes:
        files: Their names, with the parts of each log in order.
        skipped: For each file, the number of lines that the pattern has left out.
        cut: The lines at the end of a file that break off within their JSON.

    Raises:
        UserError: If a file is unreadable, broken or too large.
    """

    def __init__(self, paths: Sequence[Path], only_lines: str | None) -> None:
        try:
            self._wanted = re.compile(only_lines or "")
        except re.PatternError as error:
            raise UserError(f"--only-lines is not a regular expression: {error}") from None
        if len({path.resolve() for path in paths}) < len(paths):
            raise UserError("a log is named twice")
        by_process: dict[str, list[Path]] = defaultdict(list)
        for path in paths:
            by_process[_process_of(path, paths)].append(path)
        parts = {name: _oldest_first(name, files) for name, files in by_process.items()}
        self.files = [_name_of(path) for files in parts.values() for path in files]
        self.skipped: Counter[str] = Counter()
        self.cut: list[Line] = []
        self.logs = [self._log(process, files) for process, files in parts.items()]

    def _log(self, process: str, parts: list[Path]) -> Log:
        lines: list[Line] = []
        for path in parts:
            source = None if path == STANDARD_INPUT else path
            with reading(source, MAX_BYTES, hook_compressed) as content:
                lines += self._lines(_name_of(path), process, content)
        return Log(" + ".join(map(_name_of, parts)), lines)

    def _lines(self, name: str, process: str, content: bytearray) -> Iterator[Line]:
        raws = content.splitlines()
        if raws and not content.endswith((b"\n", b"\r")) and _is_cut(raws[-1]):
            self.cut.append(Line(name, len(raws), {}))
            raws.pop()
        for number, raw in enumerate(polled(raws), start=1):
            try:
                if not (text := raw.decode("utf-8-sig").strip()):
                    continue
                if not self._wanted.search(text):
                    self.skipped[name] += 1
                    continue
                value = json.loads(text)
            except (UnicodeDecodeError, json.JSONDecodeError) as error:
                problem = _problem(error)
            except RecursionError, ValueError:
                problem = "is nested too deeply, or has a number that is too long"
            else:
                if not isinstance(value, dict):
                    problem = f'is not a JSON object, such as {{"event": "acquired"}}: {SELECTING}'
                elif len(text) > MAX_NESTING and is_too_deep(value):  # most lines are too short
                    problem = f"is nested too deeply: more than {MAX_NESTING} levels"
                else:
                    value[FILE] = process
                    yield Line(name, number, value)
                    continue
            raise UserError(f"{Line(name, number, {})} {problem}")


def _name_of(path: Path) -> str:
    return "standard input" if path == STANDARD_INPUT else str(path)


def _current_part(path: Path) -> Path:
    """Return the name that a file had before it was rotated and compressed, if it was."""
    name = COMPRESSION.sub("", path.name)
    return path.absolute().parent / (DATE if DATE.search(name) else AGE).sub("", name, count=1)


def _process_of(path: Path, paths: Sequence[Path]) -> str:
    """Return the name of a file up to the first dot, or that of the current part of its log."""
    current = _current_part(path)
    return (current if current in map(Path.absolute, paths) else path).name.partition(".")[0]


def _oldest_first(process: str, paths: list[Path]) -> list[Path]:
    """Sort the parts of one log; raise UserError unless their names show that they are all of it.

    As separate logs they would be interleaved freely, also if the function never reads ``$file``.
    """
    if len(paths) == 1:
        return paths
    names = {path: COMPRESSION.sub("", path.name) for path in paths}
    dates = {
        tuple(map(int, re.findall(r"\d+", date[1]))): path
        for path, name in names.items()
        if (date := DATE.search(name))
    }
    ages = {int(age[1]): path for path, name in names.items() if (age := AGE.search(name))}
    older = [dates[date] for date in sorted(dates)] or [
        ages[age] for age in range(len(ages), 0, -1) if age in ages
    ]
    current = [path for path in paths if path not in older]
    current_names = [path.absolute().parent / names[path] for path in current]
    if len(current) == 1 and set(map(_current_part, paths)) == set(current_names):
        return older + current
    raise UserError(
        f'{paths[0]} and {paths[1]} have the same {FILE}, "{process}", which is the name up to the '
        "first dot. If they are parts of one log, name the current part and each older one, such "
        "as n1.log, n1.log.1 and n1.log.2.gz, or join them into one file, the oldest first. If "
        "they are from two processes, rename or link them to names that differ before the first "
        "dot, such as n1.jsonl and n2.jsonl"
    )


def _is_cut(raw: bytearray) -> bool:
    """Whether a line is the beginning of an object, and not one with a mistake in it."""
    try:
        json.loads(raw.decode("utf-8-sig").strip())
    except UnicodeDecodeError as error:
        return error.reason == "unexpected end of data"
    except json.JSONDecodeError as error:
        rest = error.doc[error.pos :]
        ends_early = "}" not in rest or error.msg.startswith("Unterminated string")
        return error.doc.startswith("{") and error.msg != "Extra data" and ends_early
    except RecursionError, ValueError:
        pass
    return False


def _problem(error: UnicodeDecodeError | json.JSONDecodeError) -> str:
    if isinstance(error, UnicodeDecodeError):
        return (
            "is not UTF-8 text: save the log in that encoding. If it is compressed, decompress it, "
            "or name a file that ends in .gz or .bz2"
        )
    problem = f"is not JSON: {error.msg} (column {error.colno})"
    if error.doc.startswith("{"):
        return f"{problem}. Each line must be one whole object: remove any that a kill has cut"
    return f"{problem}. If the log has lines of other kinds, {SELECTING}"
