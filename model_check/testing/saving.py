"""Saves the trace of a test. A directory that cannot be written must not change its outcome."""

import shlex
from pathlib import Path

from paxiom.model_check.base.command_line import as_argument
from paxiom.model_check.base.files import FileError
from paxiom.model_check.model.model import Model
from paxiom.model_check.traces import files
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


def try_to_save(
    model: Model, document: TraceDocument, directory: Path | str
) -> tuple[Path | None, str]:
    """Save a trace. Return its file, if that could be written, and a note for the user."""
    path = Path(directory, f"{files.file_stem(model.name, files.dumps(document))}.json")
    try:
        save_trace(document, path)
    except (OSError, FileError) as error:
        return None, not_saved_note(error)
    return path, saved_note(path)
