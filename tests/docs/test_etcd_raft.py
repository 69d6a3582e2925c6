"""etcd_raft: etcd's raft library holds, and seeded bugs and bad dumps are noticed."""

import shutil
from pathlib import Path

import pytest

from support.helpers.checkout import SOURCE
from support.helpers.command import Run, refused
from support.helpers.tools import missing_library

EXAMPLE = SOURCE / "examples" / "existing_code" / "etcd_raft"
LIBRARY = Path("/usr/share/gocode/src/go.etcd.io/etcd/raft")
REMEDY = "apt-get install golang-go golang-etcd-server-dev"
TIMEOUT = "randomizedElectionTimeout"


def copy_of_model(directory: Path) -> str:
    """Copy the example, so that it builds its node outside the checkout."""
    shutil.copytree(EXAMPLE, directory / "etcd_raft", ignore=shutil.ignore_patterns("build"))
    return str(directory / "etcd_raft" / "model.py")


@pytest.fixture(scope="module")
def model(tmp_path_factory: pytest.TempPathFactory) -> str:
    if not shutil.which("go") or not LIBRARY.is_dir():
        missing_library(f"Go or etcd's source is not installed: {REMEDY}")
    return copy_of_model(tmp_path_factory.mktemp("example"))


def test_without_go_the_error_has_a_remedy(paxiom: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", "")

    error = refused(paxiom("check", str(EXAMPLE / "model.py")))

    assert "go is not on PATH" in error
    assert REMEDY in error


@pytest.mark.parametrize(
    ("options", "states"),
    [
        pytest.param("--terms 1", "1,121", marks=pytest.mark.thorough),
        pytest.param("", "19,668", marks=pytest.mark.slow),
        pytest.param("--crashes 1", "317,973", marks=pytest.mark.slow),
        pytest.param(
            "--requests 1 --heartbeats none --network duplicating",
            "14,089,056",
            marks=pytest.mark.slow,
        ),
    ],
)
def test_the_library_holds(paxiom: Run, model: str, options: str, states: str) -> None:
    """The counts come from an earlier prototype, with another adapter and wire protocol.

    The count with a crash is only pinned: the prototype let a node crash within a pruned step.
    """
    ran = paxiom("check", model, *options.split(), "--shortest")

    assert ran.out.startswith("PASSED"), ran.err
    assert f" {states} distinct states" in ran.out
    assert "no hidden state found" in ran.out


@pytest.mark.parametrize(
    ("options", "violated"),
    [
        pytest.param("double-vote --terms 1", "election safety", marks=pytest.mark.thorough),
        pytest.param("stale-candidate", "leader completeness", marks=pytest.mark.slow),
        pytest.param(
            "heartbeat-commit --terms 1 --heartbeats 1", "no handler raises", marks=pytest.mark.slow
        ),
        pytest.param("old-term-commit --no-batch", "commits in own term", marks=pytest.mark.slow),
        pytest.param("send-first --terms 1 --crashes 1", "durability", marks=pytest.mark.slow),
    ],
)
def test_a_seeded_bug_is_found_and_confirmed(
    paxiom: Run, model: str, options: str, violated: str
) -> None:
    ran = paxiom("check", model, "--bug", *options.split())

    assert ran.out.startswith(f"VIOLATED  etcd-raft: {violated},"), ran.err
    assert "confirmed     on fresh live nodes" in ran.out


@pytest.mark.parametrize(
    ("omitted", "problem"),
    [
        pytest.param(f"{TIMEOUT},Votes", "state that its dump leaves out", marks=pytest.mark.slow),
        pytest.param("raw", "state that its dump leaves out", marks=pytest.mark.slow),
        pytest.param(f"{TIMEOUT},Vote", "live nodes do not confirm", marks=pytest.mark.slow),
        # Each of the first 31 executions is repeated, and draws one of two timeouts again.
        pytest.param("", "is not deterministic", marks=pytest.mark.thorough),
    ],
    ids=["votes received", "all but storage", "own vote", "random timeout left in"],
)
def test_a_bad_dump_gets_no_verdict(paxiom: Run, model: str, omitted: str, problem: str) -> None:
    assert problem in refused(paxiom("check", model, f"--omit={omitted}"))
