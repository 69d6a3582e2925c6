"""The file systems of a container: real mounts for root, and their errors for any user."""

import os
import subprocess
from collections.abc import Callable, Sequence
from functools import cache
from pathlib import Path
from typing import NoReturn

import pytest

from support.helpers.command import COMMAND

UNSHARE = ("unshare", "--mount", "sh", "-ec")


def after_mounting(script: str, command: Sequence[str] = COMMAND) -> tuple[str, ...]:
    """Return a command that first runs a shell script, whose mounts only that command sees."""
    if not _may_mount():
        pytest.skip("needs the privilege to create a mount namespace")
    return (*UNSHARE, f'{script}\nexec "$@"', "sh", *command)


@cache
def _may_mount() -> bool:
    try:
        return subprocess.run([*UNSHARE, ":"], capture_output=True, check=False).returncode == 0  # noqa: S603
    except FileNotFoundError:
        return False


def failing(number: int) -> Callable[..., NoReturn]:
    """Return a system call that fails with this errno."""

    def fail(*_: object, **__: object) -> NoReturn:
        raise OSError(number, os.strerror(number))

    return fail


def refuse_new_files(patch: pytest.MonkeyPatch, directory: Path, number: int) -> None:
    """Let no file be created in a directory. Its mode would not stop root."""

    def guarded(real_open):
        def open_if_old(path, *args, **options):
            if Path(path).resolve().parent == directory.resolve() and not Path(path).exists():
                raise OSError(number, os.strerror(number))
            return real_open(path, *args, **options)

        return open_if_old

    patch.setattr(os, "open", guarded(os.open))
    patch.setattr(Path, "open", guarded(Path.open))
