"""With several logs, the report names the wrong line, and not those that wait for it."""

import json
from collections import defaultdict
from collections.abc import Iterator
from runpy import run_path
from typing import Any

import pytest

from paxiom import Report, Verdict, replay
from support.helpers.checkout import SOURCE
from support.helpers.log_files import write_log

pytestmark = pytest.mark.usefixtures("paxiom")  # for its empty directory

EXAMPLE = SOURCE / "examples" / "lock_service"
GOOD = list(map(json.loads, (EXAMPLE / "good.jsonl").read_text().splitlines()))


def checked(lines: list[dict[str, Any]], **options: Any) -> Report:
    """Check one log for each client."""
    logs = defaultdict(list)
    for line in lines:
        logs[line["client"]].append(line)
    lock = run_path(str(EXAMPLE / "lock.py"))
    files = [write_log(client, logs[client]) for client in sorted(logs)]
    return replay(lock["model"], files, logged=lock["logged"], **options)


def place_of(lines: list[dict[str, Any]], index: int) -> str:
    client = lines[index]["client"]
    return f"{client}, line {sum(line['client'] == client for line in lines[: index + 1]):,}"


@pytest.mark.thorough
@pytest.mark.parametrize("index", range(len(GOOD)))
def test_only_the_changed_line_is_named(index: int) -> None:
    lines = [*GOOD[:index], GOOD[index] | {"event": "bogus"}, *GOOD[index + 1 :]]

    assert checked(lines).summary == f"no run explains {place_of(lines, index)}"


def turns(count: int) -> Iterator[dict[str, Any]]:
    for turn in range(count):
        for offset, event in enumerate(("acquire", "release")):
            yield {"client": f"n{turn % 3 + 1}", "event": event, "time": 10 * turn + 5 * offset}


@pytest.mark.thorough
def test_a_wrong_line_is_found_in_logs_with_too_many_interleavings() -> None:
    lines = list(turns(600))
    lines[901] = lines[901] | {"event": "acquire"}

    report = checked(lines)

    assert report.summary == f"no run explains {place_of(lines, 901)}"
    assert dict(report.overview)["explained"] == "n1: 301 of 400 lines"


@pytest.mark.thorough
def test_an_overlap_is_found_at_the_end_of_long_logs() -> None:
    lines = list(turns(2_000))
    lines[-3] = lines[-3] | {"time": lines[-2]["time"] + 2}

    assert checked(lines, time_key="time", max_skew=2).verdict is Verdict.PASSED
    report = checked(lines, time_key="time", max_skew=1)
    assert report.summary == f"no run explains {place_of(lines, len(lines) - 2)}"
