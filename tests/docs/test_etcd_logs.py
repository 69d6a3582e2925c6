"""examples/etcd_logs: the logs of a real cluster pass, and a single changed line is named."""

import json
import shutil
import sys
from collections.abc import Callable
from pathlib import Path
from runpy import run_path
from typing import Any

import pytest

from paxiom import Report, Verdict, replay
from support.helpers.checkout import SOURCE
from support.helpers.command import Run, spawn
from support.helpers.log_files import write_log
from support.helpers.tools import missing_library

pytestmark = [pytest.mark.thorough, pytest.mark.usefixtures("paxiom")]

EXAMPLE = SOURCE / "examples" / "etcd_logs"
NAMES = "n1", "n2", "n3"
TIMES = {"time_key": "ts", "max_skew": 0.002}
Line = dict[str, Any]
Logs = dict[str, list[Line]]


def read(directory: Path) -> Logs:
    texts = {name: (directory / f"{name}.jsonl").read_text() for name in NAMES}
    return {name: list(map(json.loads, text.splitlines())) for name, text in texts.items()}


def checked(logs: Logs, **options: Any) -> Report:
    election = run_path(str(EXAMPLE / "election.py"))
    files = [write_log(name, lines) for name, lines in logs.items()]
    return replay(election["model"], files, logged=election["logged"], **options)


def with_third(name: str, line: Line) -> Line:
    (third,) = set(NAMES) - {name, line["peer"]}
    return line | {"peer": third}


# For a line with some event, the lines that take its place. The last of those is wrong.
CHANGES: dict[str, tuple[str, Callable[[str, Line], list[Line]]]] = {
    "a second leader": ("follow", lambda _, line: [line, line | {"event": "lead"}]),
    "a second vote": ("vote", lambda name, line: [line, with_third(name, line)]),
    "the wrong leader": ("follow", lambda name, line: [with_third(name, line)]),
    "a lost term": ("restart", lambda _, line: [line | {"term": line["term"] - 1}]),
    "a skipped term": ("campaign", lambda _, line: [line | {"term": line["term"] + 1}]),
    "a second victory": ("lead", lambda _, line: [line, line]),
}


def assert_change_is_named(logs: Logs, change: str, which: int, **options: Any) -> None:
    event, replacement = CHANGES[change]
    places = [
        (line["ts"], name, index)
        for name, lines in logs.items()
        for index, line in enumerate(lines)
        if line["event"] == event
    ]
    _, name, index = sorted(places)[which]
    new = replacement(name, logs[name][index])

    report = checked(
        logs | {name: [*logs[name][:index], *new, *logs[name][index + 1 :]]}, **options
    )

    assert report.verdict is Verdict.VIOLATED
    assert f"{name}, line {index + len(new)}" in report.summary.removeprefix(
        "no run explains "
    ).split(" or ")


@pytest.mark.parametrize("options", [{}, TIMES], ids=["no times", "times"])
@pytest.mark.parametrize("which", [1, -1])
@pytest.mark.parametrize("change", CHANGES)
def test_a_changed_line_is_named(change: str, which: int, options: dict[str, Any]) -> None:
    assert_change_is_named(read(EXAMPLE), change, which, **options)


def test_only_the_times_show_that_a_leader_did_not_wait_for_its_votes() -> None:
    logs = read(EXAMPLE)
    name = next(name for name in NAMES if logs[name][1]["event"] == "lead")
    for line in logs[name][:2]:
        line["ts"] = "2000-01-01T00:00:00Z"

    assert checked(logs).verdict is Verdict.PASSED
    assert checked(logs, **TIMES).summary == f"no run explains {name}, line 2"


@pytest.mark.parametrize("network", ["duplicating", "once", "fifo --resets 1"])
def test_the_logs_are_explained_on_each_network(paxiom: Run, network: str) -> None:
    logs = [str(EXAMPLE / f"{name}.jsonl") for name in NAMES]
    model = str(EXAMPLE / "election.py"), "--network", *network.split()

    assert paxiom("replay", *logs, *model, "--logged=logged").code == 0


def test_the_model_holds(paxiom: Run) -> None:
    assert paxiom("check", str(EXAMPLE / "election.py"), "--strict").code == 0


def test_the_logs_of_a_live_cluster_pass_until_a_line_is_changed(tmp_path: Path) -> None:
    """That holds for every schedule, unless a member is killed between a line and its write."""
    if not shutil.which("etcd"):
        missing_library("etcd is not installed: apt-get install etcd-server")
    command = sys.executable, str(EXAMPLE / "cluster.py")

    ran = spawn("run", "--kills=1", cwd=tmp_path, command=command)

    assert (ran.code, ran.err) == (0, "")
    logs = read(tmp_path / "run")
    assert checked(logs, time_key="ts", max_skew=5).verdict is Verdict.PASSED
    assert_change_is_named(logs, "a lost term", 0)
    assert_change_is_named(logs, "a second victory", -1)
