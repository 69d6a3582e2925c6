"""Times order the lines of several logs, except within the skew."""

from runpy import run_path
from typing import Any

import pytest

from paxiom import Report, UserError, Verdict, replay
from support.helpers.command import Run, write
from support.helpers.log_files import write_log
from support.models.logged_lock import LOCK

pytestmark = pytest.mark.usefixtures("paxiom")  # for its empty directory


def lines_of(client: str, times: list[Any]) -> list[dict[str, Any]]:
    events = zip(("acquire", "release"), times, strict=True)
    return [{"client": client, "event": event, "at": {"time": time}} for event, time in events]


def checked(*files: Any, **options: Any) -> Report:
    write("lock.py", LOCK)
    lock = run_path("lock.py")
    return replay(lock["model"], files, logged=lock["logged"], **options)


def holding(ann: list[Any], bob: list[Any], skew: float) -> Report:
    """Check that two clients have held the lock between these times."""
    logs = write_log("ann", lines_of("ann", ann)), write_log("bob", lines_of("bob", bob))
    return checked(*logs, time_key="at.time", max_skew=skew)


@pytest.mark.parametrize(
    ("ann", "bob", "overlap"),
    [
        ([10, 30], [20, 40], 10),
        ([0.1, 0.4], [0.3, 0.9], 0.1),  # as floats, 0.4 - 0.3 is more than 0.1
        ([10**18, 10**18 + 30], [10**18 + 29, 10**18 + 60], 1),
        (["10", "30"], ["2e1", "40"], 10),
        (["22:07:48.100", "22:07:48.300"], ["22:07:48.295", "22:07:49"], 0.005),
        (
            ["2027-01-09 23:59:50,5", "2027-01-10 00:00:01"],
            ["2027-01-09 23:59:59", "2027-01-11"],
            2,
        ),
        (
            ["2027-01-09T10:00:00Z", "2027-01-09T10:00:30.000000001Z"],
            ["2027-01-09T12:00:27+02:00", "2027-01-09T05:01:00-0500"],
            3,
        ),
    ],
)
def test_two_holders_are_shown_if_they_overlap_by_more_than_the_skew(
    ann: list[Any], bob: list[Any], overlap: float
) -> None:
    assert holding(ann, bob, overlap).verdict is Verdict.PASSED
    assert holding(ann, bob, 0.9 * overlap).summary == "no run explains bob, line 1"
    assert checked("ann", "bob").verdict is Verdict.PASSED


@pytest.mark.parametrize(
    ("ann", "reason"),
    [
        ([1, "10:00"], "ann, line 1 has a number, but ann, line 2 has a time of day"),
        (["2027-01-09", "2027-01-09T10:00Z"], "without a time zone, but .* with a time zone"),
        (["23:59:59", "00:00:01"], "line 2 is older than ann, line 1 by 86398.*midnight"),
        *(([1, time], "neither a number nor ISO 8601") for time in ("Jan 9", None, True, [1])),
        *(([1, time], "neither a number nor ISO 8601") for time in ("NaN", "1e999999")),
    ],
)
def test_times_that_cannot_order_the_lines_are_refused(ann: list[Any], reason: str) -> None:
    with pytest.raises(UserError, match=reason):
        holding(ann, [3, 4], 1)


@pytest.mark.parametrize(
    ("options", "reason"),
    [
        ({"time_key": "at.time"}, "give both"),
        ({"max_skew": 1}, "give both"),
        ({"time_key": "at.time", "max_skew": -1}, "at least 0"),
        ({"time_key": "at.time", "max_skew": float("nan")}, "at least 0"),
        ({"time_key": "time", "max_skew": 1}, 'ann, line 1 has no key "time"'),
        ({"time_key": "event.time", "max_skew": 1}, "has no key"),
        ({"process_key": "node"}, 'no key "node", which --process-key names'),
    ],
)
def test_a_mistake_in_the_options_is_named(options: dict[str, Any], reason: str) -> None:
    with pytest.raises(UserError, match=reason):
        checked(write_log("ann", lines_of("ann", [1, 2])), **options)


@pytest.mark.parametrize(
    ("options", "code"),
    [
        ("--max-skew 1", 1),
        ("--max-skew 1 --process-key client", 0),
        ("--max-skew 0 --process-key client", 1),
    ],
)
def test_close_lines_of_one_file_swap_if_they_are_from_two_processes(
    paxiom: Run, options: str, code: int
) -> None:
    write("lock.py", LOCK)
    merged = [*lines_of("ann", [0, 5]), *lines_of("bob", [4, 9])]
    write_log("all.jsonl", sorted(merged, key=lambda line: line["at"]["time"]))

    ran = paxiom(
        "replay", "all.jsonl", "lock.py", "--logged=logged", "--time-key=at.time", *options.split()
    )

    assert ran.code == code
    assert ("give --process-key" in " ".join(ran.out.split())) == ("process" not in options)
