"""examples/lock_service and its guide: the refinement, the logs and the tests each catch a bug."""

import json
import re
import sys
from pathlib import Path
from runpy import run_path

import pytest

from support.helpers.checkout import SOURCE
from support.helpers.command import CommandResult, Run, spawn

EXAMPLE = SOURCE / "examples" / "lock_service"
LOCK = str(EXAMPLE / "lock.py")
REFINEMENT = str(EXAMPLE / "lock_refinement.py")
MUTANT = f"--mutant={LOCK}:UnguardsEarly"
PAGE = (SOURCE / "docs/existing-code/real-systems.md").read_text()
PYTHON = re.compile(r"```python\n(.*?)```", re.DOTALL)
QUOTED = PYTHON.findall(PAGE)
*_, WITH_NODES = PYTHON.findall((SOURCE / "docs/existing-code/logs.md").read_text())


def replay(paxiom: Run, *logs: Path) -> CommandResult:
    return paxiom("replay", *map(str, logs), LOCK, "--logged=logged")


@pytest.mark.thorough
def test_the_guard_repairs_the_flaw(paxiom: Run) -> None:
    flawed = paxiom("check", LOCK, "--no-guarded")
    repaired = paxiom("check", LOCK, "--strict")

    assert (flawed.code, repaired.code) == (1, 0)
    assert flawed.out.startswith("VIOLATED  Lock: one holder")
    assert repaired.out.startswith("HOLDS")


@pytest.mark.thorough
def test_the_model_refines_a_proved_spec(paxiom: Run) -> None:
    ran = paxiom("verify", REFINEMENT)

    assert ran.code == 0
    assert ran.out.startswith("HOLDS")
    assert "only sampled with 4 nodes and 5 nodes" in ran.out


@pytest.mark.thorough
def test_the_refinement_catches_with_two_clients_what_does_harm_with_three(paxiom: Run) -> None:
    own = paxiom("check", LOCK, "--nodes=2", MUTANT)
    refining = paxiom("check", REFINEMENT, "--nodes=2", MUTANT)
    larger = paxiom("check", LOCK, "--nodes=3", MUTANT)

    assert own.out.startswith("HOLDS")
    assert refining.out.startswith("VIOLATED  UnguardsEarly: refines Mutex")
    assert larger.out.startswith("VIOLATED  UnguardsEarly: one holder")


@pytest.mark.thorough
def test_the_log_of_the_service_is_explained_whole_and_by_client(
    paxiom: Run, tmp_path: Path
) -> None:
    """That holds for every schedule. Nine acquisitions end, and two dead holders are reclaimed."""
    ran = spawn("run", cwd=tmp_path, command=(sys.executable, str(EXAMPLE / "service.py")))
    assert (ran.code, ran.err) == (0, "")
    log = tmp_path / "run" / "log.jsonl"
    for line in log.read_text().splitlines():
        with (tmp_path / f"{json.loads(line)['client']}.jsonl").open("a") as file:
            print(line, file=file)

    for logs in [log], sorted(tmp_path.glob("n?.jsonl")):
        replayed = replay(paxiom, *logs)
        assert replayed.code == 0, replayed.out
        assert "explains 20 lines" in replayed.out


@pytest.mark.thorough
def test_the_log_shows_that_a_live_lock_was_removed(paxiom: Run, tmp_path: Path) -> None:
    service = run_path(str(EXAMPLE / "test_service.py"))["service"]
    with service(tmp_path, "--bug") as take:
        take("n1", "acquire")
        take("n2", "acquire")
        take("n1", "release")
        take("n2", "guard")
        action = take("n2", "inspect")
        take("n1", "acquire")
        take("n2", action)

    ran = replay(paxiom, Path("log.jsonl"))

    assert ran.code == 1
    assert ran.out.startswith("VIOLATED  Lock: no run explains log.jsonl, line 4")


@pytest.mark.thorough
def test_the_generated_tests_pass_and_catch_the_seeded_bug(tmp_path: Path) -> None:
    words = "-q", "-p", "no:cacheprovider", str(EXAMPLE / "test_service.py")

    ran = spawn(*words, cwd=tmp_path, command=(sys.executable, "-m", "pytest"))

    assert ran.out.splitlines()[-1].startswith("2 passed in"), ran.out


def test_the_guide_quotes_the_example() -> None:
    sources = "".join(path.read_text() for path in EXAMPLE.glob("*.py"))

    assert QUOTED
    assert [block for block in QUOTED if block not in sources] == []


@pytest.mark.thorough
@pytest.mark.usefixtures("paxiom")  # which changes to an empty directory
def test_the_guide_checks_the_logs_of_nodes() -> None:
    exec(WITH_NODES, {"__name__": "a_page"})  # noqa: S102 - our own page
