"""``paxiom cluster check-history``."""

from pathlib import Path

import pytest

from support.command import Run, refused, write

STALE = """INFO  jepsen.util - 0\t:invoke\t:write\t1
INFO  jepsen.util - 0\t:ok\t:write\t1
INFO  jepsen.util - 2\t:invoke\t:write\t3
INFO  jepsen.util - 2\t:info\t:write\t:timed-out
INFO  jepsen.util - 1\t:invoke\t:read\tnil
INFO  jepsen.util - 1\t:ok\t:read\tnil
"""


def test_a_violation_is_explained(paxiom: Run) -> None:
    ran = paxiom("cluster", "check-history", write("stale.log", STALE))

    assert ran.code == 1
    assert (
        ran.out
        == """VIOLATED  stale.log: 3 operations read, 0 skipped

These calls are not linearizable
  before        the value is 1
  lines 5-6     process 1: read returns nil, which is impossible
  any time      pending calls, which need not take effect: write 3 (line 3)
"""
    )


def test_several_files_are_checked_independently(paxiom: Run) -> None:
    good = write("good.log", STALE.replace("ok\t:read\tnil", "ok\t:read\t3"))
    empty = write("empty", "")
    other = write("other", "Hello")

    ran = paxiom("cluster", "check-history", good, empty, other)

    assert ran.code == 2
    assert ran.out == (
        "LINEARIZABLE  good.log: 3 operations read, 0 skipped\n"
        "INCOMPLETE  empty: 0 operations read, 0 skipped; no operation succeeded\n"
    )
    assert ran.err == "error: other is not a history: no event such as 3 :invoke :write 7\n"
    assert paxiom("cluster", "check-history", good).code == 0
    assert paxiom("cluster", "check-history", good, empty).code == 3


def test_what_was_skipped_is_reported(paxiom: Run) -> None:
    text = f"starting\n:nemesis :info :kill nil\n{STALE.replace(':info', ':fail')}"
    out = " ".join(paxiom("cluster", "check-history", write("a.log", text)).out.split())
    edn = write("a.edn", "{:process 0 :type :invoke :f :read :shard 2}")

    assert "3 operations read, 1 skipped (failed); ignored 1 nemesis event, 1 other line" in out
    assert "ignored field :shard" in paxiom("cluster", "check-history", edn).out


def test_a_conversion_that_would_change_a_value_is_rejected(paxiom: Run) -> None:
    ran = paxiom(
        "cluster", "check-history", write("a.log", "0 :invoke :write :x"), "--format", "json"
    )

    assert refused(ran) == "error: a.log, line 1: JSON cannot express :x; use EDN"


def test_a_history_is_converted_and_back(paxiom: Run) -> None:
    stale = write("stale.log", STALE.replace("\t:timed-out", '\tnil\t"timed-out"'))

    assert paxiom("cluster", "check-history", stale, "--format", "edn", "-o", "stale.edn").code == 0
    assert (
        paxiom("cluster", "check-history", "stale.edn", "--format", "json", "-o", "stale.json").code
        == 0
    )
    back = paxiom("cluster", "check-history", "stale.json", "--format", "log")

    assert back.out == Path(stale).read_text()


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ([], "error: no file given"),
        (["nowhere"], "error: cannot read nowhere: No such file or directory"),
        (["a", "b", "--format", "edn"], "error: --format converts one file at a time"),
    ],
)
def test_wrong_commands_are_rejected(paxiom: Run, words: list[str], message: str) -> None:
    assert refused(paxiom("cluster", "check-history", *words)) == message
