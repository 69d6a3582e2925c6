"""A child process imports the modules beside a model, but nothing else from the working directory."""

from pathlib import Path

import pytest

from support.cluster.in_subprocesses import cluster, init, port_of_three
from support.helpers.command import spawn

pytestmark = pytest.mark.thorough

INTRUDER = "open(__file__ + '.ran', 'w').close()\n"
SHADOWED = ("queue", "random", "secrets", "signal", "threading")

MODEL = """
import os

from paxiom import Model, TransitionSystem, action, always, suite
from sibling import STEP

class Count(TransitionSystem):
    def __init__(self, limit):
        self.limit = limit

    def initial(self):
        yield 0

    @action
    def increment(self, count):
        if count < self.limit:
            yield count + STEP

@suite("--limit 1", "--limit 2")
def model(limit: int = 1):
    with open("builders", "a") as file:
        print(os.getpid(), repr(os.environ.get("PYTHONSAFEPATH")), file=file)
    return Model(protocol=Count(limit), properties=(always(lambda count: count <= limit),))
"""
SERVICE = """
from sibling import STEP

class Counter:
    initial = 0

    def apply(self, state: int, times: int) -> tuple[int, int]:
        return state + times * STEP, state + times * STEP
"""


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.delenv("PYTHONSAFEPATH", raising=False)
    for name in SHADOWED:
        (tmp_path / f"{name}.py").write_text(INTRUDER)
    (tmp_path / "sibling.py").write_text("STEP = 1\n")
    (tmp_path / "model.py").write_text(MODEL)
    (tmp_path / "service.py").write_text(SERVICE)
    return tmp_path


@pytest.mark.slow
def test_workers(folder: Path) -> None:
    """A suite starts its workers at once. A sweep starts the same ones, but only after a while."""
    ran = spawn("check", "model.py", "--suite", "--workers", "2", cwd=folder)
    settings = dict(line.split() for line in (folder / "builders").read_text().splitlines())

    assert [*folder.glob("*.ran")] == []
    assert (ran.code, ran.err) == (0, "")
    assert len(settings) > 1, "no worker has built a model"
    assert set(settings.values()) == {"None"}


@pytest.mark.parametrize("is_alone", [pytest.param(False, marks=pytest.mark.slow), True])
def test_the_nodes_of_a_cluster(folder: Path, *, is_alone: bool) -> None:
    """One command starts its nodes as children, and the other restarts itself as a node."""
    port = port_of_three()
    address = f"127.0.0.1:{port}"
    words = ["--nodes", "1", "--port", str(port)]
    if is_alone:
        words = ["--name", "n1", "--listen", address, "--peers", f"n1={address}", "--data", "n1"]
    call = "cluster", "call", "7", "--endpoints", address

    init(folder, "service.py:Counter", *words)
    with cluster(folder, "service.py:Counter", *words) as running:
        ran = spawn(*call, cwd=folder)
        while ran.code != 0 and running.poll() is None:
            ran = spawn(*call, cwd=folder)

    assert [*folder.glob("*.ran")] == []
    assert ran.out == "7\n"
