"""Runs of the model drive the real processes: pytest examples/lock_service/test_service.py."""

import json
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from subprocess import PIPE, Popen, check_call
from tempfile import TemporaryDirectory

import pytest

HERE = Path(__file__).parent


@contextmanager
def service(directory: Path, *options: str) -> Iterator[Callable[[str, str], str]]:
    """Yield a function that lets a client take one action, and returns its program counter."""
    command = [sys.executable, str(HERE / "service.py"), str(directory), *options, "--obey"]
    processes: dict[str, Popen[str]] = {}

    def take(client: str, action: str) -> str:
        if client not in processes:
            process = Popen([*command, client], stdin=PIPE, stdout=PIPE, text=True)  # noqa: S603 - our own script
            processes[client] = running.enter_context(process)
        process = processes[client]
        assert process.stdout
        print(action, file=process.stdin, flush=True)
        return process.stdout.readline().strip()

    with ExitStack() as running:  # it closes the input of each process, which then exits
        yield take


def lock_in(directory: Path) -> str:
    """Describe the real lock in the words of the model."""
    if not (directory / "lock").exists():
        return "absent"
    return "fresh" if (directory / "lock").stat().st_mtime else "stale"


def follow(run: Path, *options: str) -> None:
    """Take each step of a run in a new service, and compare the state after it."""
    _initial, *states = json.loads(run.read_text())["states"]
    with TemporaryDirectory() as name, service(Path(name), *options) as take:
        for state in states:
            client = state["mbt::nondetPicks"]["client"]["value"]
            pc = take(client, state["mbt::actionTaken"])

            where = f"{run.name}, step {state['#meta']['index']}: {state['action']}"
            assert pc == dict(state["pc"]["#map"])[client], where
            assert lock_in(Path(name)) == state["lock"], where
            assert Path(name, "guard").exists() == state["has_guard"], where


@pytest.fixture(scope="module")
def runs(tmp_path_factory: pytest.TempPathFactory) -> list[Path]:
    """Write ten random runs of the model. They are the same each time."""
    directory = tmp_path_factory.mktemp("runs")
    simulate = ["simulate", str(HERE / "lock.py"), "--walks=10", f"--itf={directory}"]
    check_call([sys.executable, "-m", "paxiom", *simulate])  # noqa: S603 - our own model
    return sorted(directory.glob("*.itf.json"))


def test_the_service_follows_the_model(runs: list[Path]) -> None:
    """The processes and the directory agree with the model after every step."""
    for run in runs:
        follow(run)


def test_the_seeded_bug_is_caught(runs: list[Path]) -> None:
    """A client that finds no lock is about to remove it, where the model moves on."""
    with pytest.raises(AssertionError, match=r"inspect\(n\d\)"):  # noqa: PT012 - any run may fail
        for run in runs:
            follow(run, "--bug")
