"""Saves the trace of a test. A directory that cannot be written must not change its outcome."""

import os
import shlex
from collections.abc import Iterable
from hashlib import sha256
from pathlib import Path

from paxiom.model_check.base.command_line import as_argument
from paxiom.model_check.base.files import FileError
from paxiom.model_check.model.model import Model
from paxiom.model_check.traces import files, stale
from paxiom.model_check.traces.format import TraceDocument


def save_trace(trace: TraceDocument, path: Path) -> None:
    """Write a trace, creating its directory. Report an error with :func:`not_saved_note`."""
    path.parent.mkdir(parents=True, exist_ok=True)
    files.save(trace, path)


def saved_note(path: Path) -> str:
    """Say how to show a saved trace."""
    return f"Saved: paxiom show {shlex.quote(as_argument(str(path)))}"


def not_saved_note(error: OSError | FileError) -> str:
    """Say why a trace was not saved."""
    if isinstance(error, FileError):
        return f"Not saved: {error}"
    return f"Not saved: cannot write {error.filename}: {error.strerror}"


def remove_traces(paths: Iterable[Path]) -> list[str]:
    """Remove those of the files that are saved traces, after a pass. Return a note for each."""
    notes = []
    for path in filter(stale.is_saved_trace, paths):
        try:
            notes.append(stale.remove(path))
        except FileError as error:
            notes.append(str(error))
    return notes


class MachineTraces:
    """The traces of one stateful test.

    A test may fail in several ways, so the name of a file is unique to its content. It ends with a
    tag of the test, by which a later run finds the file.
    """

    def __init__(self, machine: type) -> None:
        # Several tests may run one machine. The variable ends with the phase, as in "ID (call)".
        test, _, _ = os.environ.get("PYTEST_CURRENT_TEST", "").rpartition(" ")
        key = f"{test} {machine.__module__} {machine.__qualname__}"
        self._suffix = f"-{sha256(key.encode(errors='replace')).hexdigest()[:8]}.json"
        self._saved: set[Path] = set()

    def try_to_save(
        self, model: Model, document: TraceDocument, directory: Path | str
    ) -> tuple[Path | None, str]:
        """Save a trace. Return its file, if that could be written, and a note for the user."""
        path = Path(directory, files.file_stem(model.name, files.dumps(document)) + self._suffix)
        try:
            save_trace(document, path)
        except (OSError, FileError) as error:
            return None, not_saved_note(error)
        self._saved.add(path)
        return path, saved_note(path)

    def remove_earlier(self, directory: Path | str) -> list[str]:
        """Remove the traces that earlier runs of the test have saved. Return a note for each."""
        return remove_traces(sorted(set(Path(directory).glob(f"*{self._suffix}")) - self._saved))
