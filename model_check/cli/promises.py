"""Makes the output files of a command describe this run, even if it ends without a report.

``paxiom check model.py --junit r.xml`` *promises* a file r.xml about this run. If model.py has a
syntax error, and r.xml stayed as it was, a dashboard would show the success of yesterday. So:

1. :func:`promising` writes an r.xml that says "unfinished", in case the process is killed.
2. If there is a report, ``Output.publish`` writes it, and calls :func:`mark_as_kept`.
3. Otherwise :func:`report_error` writes the error in its place.

The parser may reject the arguments, and Ctrl-C may come while the checker is being imported. This
module therefore finds the options among the words itself, and imports nothing of the checker.
"""

import os
import re
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from dataclasses import dataclass, field
from enum import Enum
from functools import partial
from itertools import pairwise, takewhile
from pathlib import Path
from xml.etree import ElementTree as ET

from paxiom.model_check.base.files import FileError, is_stream, write_file
from paxiom.model_check.base.json_values import plain, plain_lines
from paxiom.model_check.report import github_format
from paxiom.model_check.traces import stale

REPORTING = ("check", "simulate", "prove", "verify", "replay")  # they have the options of Output
CONVERTING = ("graph", "show")  # they have --out
HELP = ("-h", "--help")
FALSE = ("no", "n", "0", "false", "f")  # as in --github=false
JUNIT = re.compile(rb"\s*(<\?xml[^>]*>\s*)?(<testsuite|\Z)")  # or an empty file, as from mktemp
INTERRUPTION = "interrupted before there was a report; nothing is claimed"
UNFINISHED = "the command has not ended: it is still running, or it was killed"


class Ending(Enum):
    """Why a command has no report. The value is the title of its annotation."""

    UNFINISHED = "unfinished"
    ERROR = "nothing was checked"
    INTERRUPTED = "interrupted"
    FAILURE = "the command has failed"  # by a bug in paxiom, or since the machine has run out


@dataclass
class _Promises:
    """What a command line asks for, as far as that can be known without parsing it."""

    command: str = ""
    junit: list[Path] = field(default_factory=list)
    github: bool = False
    notes: dict[Path, str] = field(default_factory=dict)  # to print for a file that stays as it is
    stamps: dict[Path, object] = field(default_factory=dict)  # of those files, at the start


_open = ContextVar[_Promises | None]("open", default=None)


@contextmanager
def promising(args: Sequence[str]) -> Iterator[None]:
    """Withdraw what an earlier run has claimed in the files that ``args`` name."""
    words = list(takewhile(lambda word: word != "--", args))  # the rest belongs to the model
    if not words or any(word in HELP for word in words):
        yield
        return
    promises = _promises_in(words)
    # A failure is reported later, when the command tests whether it can write its files.
    for path in promises.junit:
        if promises.command in REPORTING and not is_stream(path):
            _withdraw(path, promises.command)
    token = _open.set(promises)
    try:
        yield
    finally:
        _open.reset(token)


def _withdraw(path: Path, command: str) -> None:
    """Write over an earlier report. If the disk is full, empty it, which needs no room."""
    try:
        write_file(path, _junit(command, Ending.UNFINISHED, UNFINISHED))
    except FileError:
        with suppress(OSError, ValueError):  # a path may have a null byte
            os.truncate(path, 0)


def mark_as_kept() -> None:
    """Record that the files have the report, which no later error may replace."""
    _open.set(None)


def report_error(ending: Ending, message: str) -> None:
    """Put an error where the report was to go, and name the files that stay as they were."""
    promises = _open.get()
    if promises is None:
        return
    mark_as_kept()
    notes = [note for path, note in promises.notes.items() if _stamp(path) == promises.stamps[path]]
    for path in promises.junit:
        try:
            write_file(path, _junit(promises.command, ending, message))
        except FileError as error:
            if path.is_file() and str(path) not in message:  # that may be the error itself
                notes.append(f"error: {error}")
    sys.stderr.writelines(f"{github_format.inert(plain(note))}\n" for note in notes)
    if promises.github:
        _tell_github(f"paxiom: {ending.value}", message)


def _tell_github(title: str, message: str) -> None:
    sys.stderr.write(f"{github_format.annotation('error', {'title': title}, message)}\n")
    sections = github_format.heading(title), f"{github_format.fenced(message)}\n\n"
    with suppress(FileError):  # the annotation has the message too
        github_format.append_summary(partial(github_format.fitting, sections))


def _promises_in(words: Sequence[str]) -> _Promises:
    command = words[0]
    notes: dict[Path, str] = {}
    if command in REPORTING:
        traces = *_paths_of("--trace", words), *_paths_of("--html", words)
        notes = {path: stale.kept_note(path) for path in traces if stale.is_saved_trace(path)}
    if command == "simulate":
        for directory in _paths_of("--itf", words):
            # The command removes all old runs before it writes any, so one stands for all.
            runs = (
                run for run in directory.glob("run-*") if stale.EXPORTED_RUN.fullmatch(run.name)
            )
            if run := next(runs, None):
                notes[run] = f"no run was written: those in {directory} are from an earlier command"
    if command in CONVERTING:
        outputs = *_paths_of("--out", words), *_paths_of("-o", words)
        notes = {
            path: f"{path} was not written, and stays as it was before this run"
            for path in outputs
            if path.is_file() and not is_stream(path)
        }
    options = (word.partition("=") for word in words)
    return _Promises(
        command=command,
        junit=[path for path in _paths_of("--junit", words) if _may_replace(path)],
        github=any(flag == "--github" and value.lower() not in FALSE for flag, _, value in options),
        notes=notes,
        stamps={path: _stamp(path) for path in notes},
    )


def _paths_of(flag: str, words: Sequence[str]) -> Iterator[Path]:
    """Yield the value of each ``--flag VALUE``, ``--flag=VALUE`` and ``-fVALUE``."""
    for word, following in pairwise([*words, ""]):
        value = ""
        if word == flag:
            value = "" if re.match("-.", following) else following
        elif word.startswith(f"{flag}=" if flag.startswith("--") else flag):
            value = word.removeprefix(flag).removeprefix("=")
        if value:
            yield Path(value)


def _may_replace(path: Path) -> bool:
    """Spare the user's own file: in ``check --junit model.py``, the path was forgotten."""
    if path.suffix == ".xml" or is_stream(path) or not path.exists():
        return True
    try:
        with path.open("rb") as file:
            return bool(JUNIT.match(file.read(1_000)))
    except OSError:
        return False


def _stamp(path: Path) -> object:
    """Return a value that changes when a file is written."""
    try:
        status = path.stat()
    except OSError:
        return None
    return status.st_ino, status.st_mtime_ns


def _junit(command: str, ending: Ending, message: str) -> bytes:
    """Return a JUnit report with one test case, which has an error."""
    name = plain(f"paxiom {command}")
    text = plain_lines(message)
    totals = {"tests": "1", "failures": "0", "errors": "1"}
    root = ET.Element("testsuites", totals, name="paxiom")
    suite = ET.SubElement(root, "testsuite", totals, name=name, skipped="0")
    case = ET.SubElement(suite, "testcase", name="the command gives a verdict", classname=name)
    ET.SubElement(case, "error", type=ending.name, message=text).text = text
    ET.indent(root)
    content: bytes = ET.tostring(root, encoding="utf-8", xml_declaration=True)
    return content + b"\n"
