"""The checker and the prover run without the modules and constants that only POSIX has."""

import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.thorough

WITHOUT_POSIX = """
import mmap, os, signal, sys
import filelock, platformdirs, psutil  # these choose a backend by the real platform

for name in ("fcntl", "grp", "pty", "pwd", "resource", "termios", "tty"):
    sys.modules[name] = None
missing = {  # O_NONBLOCK stays, for the POSIX backend of filelock
    os: "O_CLOEXEC O_DIRECTORY O_NOFOLLOW fork geteuid getuid killpg posix_fallocate "
    "sched_getaffinity",
    mmap: "MADV_DONTNEED MADV_HUGEPAGE MADV_NOHUGEPAGE MAP_ANONYMOUS MAP_PRIVATE",
    signal: "SIGALRM SIGHUP SIGKILL SIGPIPE alarm setitimer",
}
for module, names in missing.items():
    for name in names.split():
        vars(module).pop(name, None)

from paxiom.model_check.cli.main import main
main()
"""


def run(command: str, directory: Path) -> int:
    ran = subprocess.run(  # noqa: S603 - our own interpreter
        [sys.executable, "-P", "-c", WITHOUT_POSIX, *command.split()],
        cwd=directory,
        capture_output=True,
        text=True,
        check=False,
    )
    assert "Traceback" not in ran.stderr
    assert "bug in paxiom" not in ran.stderr
    return ran.returncode


@pytest.mark.parametrize(
    "command",
    [
        "check paxos --nodes 2 --crashes 0 --reference",
        pytest.param(
            "check paxos --nodes 2 --baseline counts.json --update-baseline", marks=pytest.mark.slow
        ),
        pytest.param("simulate paxos --walks 100", marks=pytest.mark.slow),
        pytest.param("prove paxos", marks=pytest.mark.slow),
    ],
)
def test_a_command_succeeds(command: str, tmp_path: Path) -> None:
    assert run(command, tmp_path) == 0


@pytest.mark.slow
def test_a_checkpoint_is_written_and_resumed(tmp_path: Path) -> None:
    assert run("check paxos --crashes 0 --max-states 100 --checkpoint saved", tmp_path) == 3
    assert run("check paxos --crashes 0 --resume saved", tmp_path) == 0
