"""What the file system beneath the nodes' directories does otherwise than those of Linux."""

import sys
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

REMEDY = "set TMPDIR to a directory on another file system, or run the check on Linux"
# Windows cannot replace or remove an open file, nor sync a directory, and it translates newlines.
ON_WINDOWS = 'files="synced" needs the files of a POSIX system: on Windows, use WSL'


class Traits(NamedTuple):
    """What a file system does.

    Attributes:
        against_syncing: Why ``files="synced"`` cannot run there, or "".
        merges_names: Whether names that differ only in case are the same, as is usual on macOS.
    """

    against_syncing: str
    merges_names: bool


@cache
def traits(directory: str) -> Traits:
    """Try out the file system of a directory."""
    with TemporaryDirectory(prefix="paxiom-", dir=directory) as name:
        first, second = Path(name, "first"), Path(name, "second")
        first.touch()
        second.touch()
        merges_names = Path(name, "FIRST").exists()
        if sys.platform == "win32":
            return Traits(ON_WINDOWS, merges_names)
        if _keeps_inodes(first, second):
            return Traits("", merges_names)
    problem = f"the files in {directory} have no lasting inode numbers"
    return Traits(f'{problem}, which files="synced" needs: {REMEDY}', merges_names)


def _keeps_inodes(first: Path, second: Path) -> bool:
    """Whether two files have different numbers, of which one survives a write and a renaming."""
    inode = first.stat().st_ino
    is_distinct = inode != second.stat().st_ino
    first.write_bytes(b"x")
    return is_distinct and first.replace(second).stat().st_ino == inode
