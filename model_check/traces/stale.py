"""What becomes of the files of an earlier run, if this run has nothing to put in their place.

Only a pass removes a saved trace. A search that has stopped early, or could not have failed, says
nothing about the bug, and its counterexample may have taken hours to find.

The command uses this module before it has loaded the checker, so it imports little.
"""

import re
from pathlib import Path

from paxiom.model_check.base.files import FileError, is_stream, write_file

HEAD_BYTES = 10_000_000  # in a page, the scripts and the summary of the model precede the verdict
TRACE = re.compile(rb'\{\s*"format": ?"paxiom trace"')
PAGE = re.compile(rb'<!doctype html>.{0,1000}<meta name="generator" content="paxiom">', re.DOTALL)
VERDICT = re.compile(rb'"verdict": ?"(\w+)",\s*"shortest"')
EXPORTED_RUN = re.compile(r"run-[0-9]+\.itf\.json")


def is_saved_trace(path: Path) -> bool:
    """Whether a path is a regular file with a trace or a page that paxiom wrote."""
    return bool(TRACE.match(_head_of(path))) or is_page(path)


def is_page(path: Path) -> bool:
    """Whether a path is a regular file with a page that paxiom wrote."""
    return bool(PAGE.match(_head_of(path)))


def is_counterexample(path: Path) -> bool:
    """Whether a path is a saved trace, and neither an example nor an undecided run."""
    verdict = VERDICT.search(_head_of(path))
    return is_saved_trace(path) and (verdict is None or verdict[1] == b"VIOLATED")


def _head_of(path: Path) -> bytes:
    try:
        if is_stream(path):
            return b""
        with path.open("rb") as file:
            return file.read(HEAD_BYTES)
    except OSError, ValueError:  # a path may have a null byte
        return b""


def remove(path: Path) -> str:
    """Remove a saved trace, or else empty it, as a mount point requires. Say which was done.

    As for a write, a symbolic link is followed, and stays.
    """
    try:
        path.resolve().unlink(missing_ok=True)
    except OSError as error:
        try:
            write_file(path, b"")
        except FileError:
            problem = f"cannot remove {path}, which is from an earlier run: {error.strerror}"
            raise FileError(problem) from None
        return f"emptied {path}, which was from an earlier run and cannot be removed"
    return f"removed {path}, which was from an earlier run"


def kept_note(path: Path) -> str:
    """Say that a saved trace is not about this run."""
    return f"{path} is from an earlier run, and is kept until a run passes"
