"""How a log is read, and how its lines are compared with the values of a model."""

import bz2
import gzip
import io
from collections.abc import Iterator
from dataclasses import dataclass
from enum import Enum, IntEnum
from pathlib import Path
from typing import Any, NamedTuple

import pytest
from frozendict import frozendict
from inline_snapshot import snapshot

from paxiom import Model, NodeId, Report, TransitionSystem, UserError, Verdict, action, replay
from paxiom.model_check.logs import reading
from support.helpers.log_files import write_log

pytestmark = pytest.mark.usefixtures("paxiom")  # for its empty directory


@dataclass(frozen=True)
class Switch(TransitionSystem[bool]):
    """Is turned on and off forever."""

    def initial(self) -> Iterator[bool]:
        yield False

    @action
    def flip(self, is_on: bool) -> Iterator[bool]:  # noqa: FBT001 - the state
        yield not is_on


SWITCH = Model(protocol=Switch(), properties=())
ON, OFF = b'{"on": true}', b'{"on": false}'


def read(*contents: bytes, **options: Any) -> Report:
    paths = [Path(f"log{number}") for number, _ in enumerate(contents, start=1)]
    for path, content in zip(paths, contents, strict=True):
        path.write_bytes(content)
    return checked(*paths, **options)


def checked(*paths: Path | str, **options: Any) -> Report:
    return replay(SWITCH, paths, logged=lambda step: {"on": step.after}, **options)


# --- files -------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    "content",
    [
        ON + b"\n" + OFF,
        ON + b"\r\n" + OFF + b"\r\n",
        b"\xef\xbb\xbf" + ON + b"\n\xef\xbb\xbf" + OFF,  # two files that were concatenated
        b"\n" + ON + b" \n\t\n " + OFF + b"\n\n",
        '{"on": true, "text": "a\u2028b\x85c"}\n'.encode() + OFF,
        b'{"on": true, "load": NaN}\n' + OFF,
    ],
)
def test_a_log_is_read_however_it_was_saved(content: bytes) -> None:
    assert read(content).summary == "a run of 2 steps explains 2 lines"


def test_blank_lines_count_in_the_number_of_a_line() -> None:
    assert read(b"\r\n" + ON + b"\r\n\r\n" + ON).summary == "no run explains log1, line 4"


@pytest.mark.parametrize(
    ("content", "wording"),
    [
        (
            ON + b'\n{"on": fa\n',
            snapshot(
                "log1, line 2 is not JSON: Expecting value (column 8). Each line must be one whole object: remove any that a kill has cut"
            ),
        ),
        (
            ON + OFF,
            snapshot(
                "log1, line 1 is not JSON: Extra data (column 13). Each line must be one whole object: remove any that a kill has cut"
            ),
        ),
        (
            ON + b"\n[" + OFF + b"]",
            snapshot(
                'log1, line 2 is not a JSON object, such as {"event": "acquired"}: select the events with --only-lines PATTERN (only_lines=)'
            ),
        ),
        (
            ON + b"\nnull",
            snapshot(
                'log1, line 2 is not a JSON object, such as {"event": "acquired"}: select the events with --only-lines PATTERN (only_lines=)'
            ),
        ),
        (
            ON.decode().encode("utf-16"),
            snapshot(
                "log1, line 1 is not UTF-8 text: save the log in that encoding. If it is compressed, decompress it, or name a file that ends in .gz or .bz2"
            ),
        ),
        (
            ON + b'\n{"on": false, "name": "Jos\xe9"}',
            snapshot(
                "log1, line 2 is not UTF-8 text: save the log in that encoding. If it is compressed, decompress it, or name a file that ends in .gz or .bz2"
            ),
        ),
        pytest.param(
            b"[" * 200_000,
            snapshot("log1, line 1 is nested too deeply, or has a number that is too long"),
            id="deep",
        ),
        pytest.param(
            b'{"on": ' + b"1" * 5_000 + b"}",
            snapshot("log1, line 1 is nested too deeply, or has a number that is too long"),
            id="long",
        ),
        pytest.param(
            b'{"on": ' + b"[" * 200 + b"]" * 200 + b"}",
            snapshot("log1, line 1 is nested too deeply: more than 200 levels"),
            id="just too deep",
        ),
        (b"", snapshot("there is no line to check in log1")),
        (b"\xef\xbb\xbf\n \n", snapshot("there is no line to check in log1")),
    ],
)
def test_a_broken_or_empty_log_is_refused(content: bytes, wording: str) -> None:
    with pytest.raises(UserError) as refusal:
        read(content)

    assert str(refusal.value) == wording


def test_one_of_several_logs_may_be_empty() -> None:
    assert read(b"", ON).verdict is Verdict.PASSED


@pytest.mark.parametrize(
    ("paths", "reason"),
    [([], "no line to check"), (["missing"], "cannot read missing"), (["."], "cannot read .")],
)
def test_a_log_that_is_not_there_is_refused(paths: list[str], reason: str) -> None:
    with pytest.raises(UserError, match=reason):
        replay(SWITCH, paths, logged=lambda _: None)


def test_a_log_over_the_limit_is_refused_and_not_cut(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(reading, "MAX_BYTES", len(ON) + 1)

    assert read(ON + b"\n").verdict is Verdict.PASSED
    with pytest.raises(UserError, match="log1: it is larger than"):
        read(ON + b"\n" + ON)


@pytest.mark.parametrize(
    ("name", "verdict"), [("n1.2027.jsonl", Verdict.PASSED), ("n2.jsonl", Verdict.VIOLATED)]
)
def test_the_key_file_is_the_name_up_to_its_first_dot(name: str, verdict: Verdict) -> None:
    log = write_log(Path(name).absolute(), [{"$file": "n1"}])

    assert replay(SWITCH, log, logged=lambda _: {"$file": NodeId("n1")}).verdict is verdict


def test_a_log_may_come_from_standard_input(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(ON + b"\n" + ON)))

    assert checked("-").summary == "no run explains standard input, line 2"


@pytest.mark.parametrize(
    ("name", "compress"), [("log.gz", gzip.compress), ("log.bz2", bz2.compress)]
)
def test_a_compressed_log_is_read_whole_or_refused(name: str, compress: Any) -> None:
    content = compress((ON + b"\n" + OFF + b"\n") * 50)
    Path(name).write_bytes(content)
    assert checked(name).summary == "a run of 100 steps explains 100 lines"

    for broken in content[:-9], content[:12] + bytes(20) + content[32:], ON:
        Path(name).write_bytes(broken)
        with pytest.raises(UserError, match=f"cannot read {name}"):
            checked(name)
    with pytest.raises(UserError, match="If it is compressed"):
        read(content)


def test_the_limit_applies_to_a_log_after_it_is_decompressed(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(reading, "MAX_BYTES", 1_000)
    Path("log.gz").write_bytes(gzip.compress(ON + b"\n" * 1_000))

    with pytest.raises(UserError, match="it is larger than"):
        checked("log.gz")


@pytest.mark.parametrize(
    "oldest_first",
    [
        ["a.log.2.gz", "a.log.1", "a.log"],
        [*(f"a.log.{age}" for age in range(10, 0, -1)), "a.log"],
        ["a.log.2026-12-31", "a.log.2027-01-01", "a.log"],
        ["a-2027-01-09.log.gz", "a-2027-01-10.log", "a.log"],
        ["a-2027-01-09T09-59-00.000.log", "a-2027-01-09T10-00-00.000.log", "a.log"],
        ["a.2027-01-09.9.log", "a.2027-01-09.10.log", "a.log"],
        ["a.log-20261231.gz", "a.log-20270101", "a.log"],
    ],
)
def test_the_parts_of_a_rotated_log_are_one_log_in_any_order(oldest_first: list[str]) -> None:
    for number, name in enumerate(oldest_first):
        line = (OFF if number % 2 else ON) + b"\n"
        Path(name).write_bytes(gzip.compress(line) if name.endswith(".gz") else line)

    report = checked(*sorted(oldest_first))

    assert report.trace
    assert [step.logged for step in report.trace.steps] == [
        [f"{name}, line 1"] for name in oldest_first
    ]


def test_the_parts_of_a_rotated_log_are_not_interleaved() -> None:
    Path("a.log.1").write_bytes(OFF)
    Path("a.log").write_bytes(ON)

    assert checked("a.log", "a.log.1").summary == "no run explains a.log.1, line 1"


@pytest.mark.parametrize("other", [b'{"msg": "listening"}', b"listening", b"[INFO] up", b"404"])
def test_a_line_of_another_kind_is_left_out_only_on_request(other: bytes) -> None:
    content = b"\n".join([ON, other, OFF, other, b""])

    report = read(content, only_lines='"on"')

    assert report.summary == "a run of 2 steps explains 2 lines"
    assert dict(report.overview)["skipped"] == "2 lines of log1, by --only-lines"
    if other.startswith(b"{"):
        assert "--only-lines" in dict(read(content).overview)["other kinds"]
    else:
        with pytest.raises(UserError, match=r"log1, line 2 .* --only-lines"):
            read(content)


@pytest.mark.parametrize(
    ("pattern", "reason"), [("(", "regular expression"), ("x", "none matches")]
)
def test_a_pattern_that_selects_nothing_is_refused(pattern: str, reason: str) -> None:
    with pytest.raises(UserError, match=reason):
        read(ON, only_lines=pattern)


def test_a_last_line_is_left_out_with_a_warning_wherever_it_is_cut() -> None:
    last = '{"on": false, "at": {"x": -1.5e3}, "text": "é}\\u00e9\\"", "list": [null]}'.encode()

    for length in range(1, len(last)):
        report = read(ON + b"\n" + last[:length], only_lines='"on"')
        assert report.summary == "a run of 1 step explains 1 line"
        assert [warning.name for warning in report.warnings] == ["cut line"]
        assert report.trace
        assert report.trace.log_verdict.warnings == list(report.warnings)


@pytest.mark.parametrize("last", [b'{"on": false,}', b"{'on': false}", b'{"on": False}', ON + b"{"])
def test_a_last_line_with_a_mistake_is_not_taken_for_a_cut_one(last: bytes) -> None:
    with pytest.raises(UserError, match="line 2 is not JSON"):
        read(ON + b"\n" + last)


# --- values ------------------------------------------------------------------------------------


class Role(Enum):
    """An enum whose values differ from its names."""

    LEADER = "leader"
    FOLLOWER = "follower"


class Level(IntEnum):
    """An enum that is also a number."""

    HIGH = 2


@dataclass(frozen=True)
class Vote:
    """A record without an order."""

    term: int
    voter: NodeId


class Pair(NamedTuple):
    """A record that is also a tuple."""

    first: int
    second: int


N1, N2 = NodeId("n1"), NodeId("n2")


def verdict_on(value: object, line: dict[str, Any]) -> Verdict:
    return replay(SWITCH, write_log("log", [line]), logged=lambda _: {"value": value}).verdict


@pytest.mark.parametrize(
    ("value", "same", "other"),
    [
        (True, True, 1),
        (0, 0, False),
        ((1, 0), [1, 0], [True, False]),
        (1, 1.0, "1"),
        (2**70, 2**70, 2**70 + 1),
        (None, None, "None"),
        ("é", "é", "e"),
        (Role.LEADER, "leader", "LEADER"),
        (Level.HIGH, 2, "HIGH"),
        (N1, "n1", "n2"),
        (Pair(1, 2), [1, 2], [1, 2, 3]),
        ((), [], {}),
        (Vote(1, N1), {"voter": "n1", "term": 1}, {"term": 1}),
        (frozenset({N2, N1}), ["n1", "n2"], ["n1"]),
        (frozenset({10, 9}), [9, 10], [9, 10, 10]),
        (frozenset(Role), ["follower", "leader"], ["leader"]),
        (
            frozenset({Vote(1, N1), Vote(2, N1)}),
            [{"term": 1, "voter": "n1"}, {"term": 2, "voter": "n1"}],
            [],
        ),
        (frozendict({N1: 1, N2: 2}), {"n2": 2, "n1": 1}, {"n1": 2, "n2": 1}),
        (frozendict({1: "a", 2: "b"}), {"1": "a", "2": "b"}, {"1": "a"}),
        ({"span": {"id": 1}}, {"span": {"id": 1, "time": 5}}, {"span": {"time": 5}}),
        ([{"id": 1}], [{"id": 1, "time": 5}], [{"id": 2}]),
    ],
)
def test_a_value_matches_its_json_and_no_other(value: object, same: object, other: object) -> None:
    assert verdict_on(value, {"value": same}) is Verdict.PASSED
    assert verdict_on(value, {"value": other}) is Verdict.VIOLATED


def test_a_missing_key_is_not_null() -> None:
    assert verdict_on(None, {"other": None}) is Verdict.VIOLATED


@pytest.mark.parametrize("votes", [frozendict(), frozendict({N1: 1})])
def test_a_map_of_the_model_does_not_match_one_with_more_keys(votes: object) -> None:
    assert verdict_on(votes, {"value": {"n1": 1, "n2": 1}}) is Verdict.VIOLATED


def test_a_value_that_json_cannot_hold_is_refused() -> None:
    with pytest.raises(UserError, match="JSON cannot hold a complex"):
        verdict_on(1j, {"value": 1})
