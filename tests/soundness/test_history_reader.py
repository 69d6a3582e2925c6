"""The history reader gives the right verdict or rejects its input; it never guesses."""

import json
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from support.oracles.jepsen.history import HistoryError, read_history
from support.oracles.jepsen.models import check_history


@pytest.fixture(scope="module")
def file(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("reader") / "history"


def is_linearizable(file: Path, text: str) -> bool:
    file.write_text(text)
    calls, result = check_history(read_history(file))
    assert calls
    assert not result.undecided
    return not result.violation


def log(*operations: str, process: str = "0") -> str:
    """Return sequential operations such as "write 1" and "read 1" as a log."""
    lines = []
    for each in operations:
        f = each.split()[0]
        lines += [
            f":invoke :{f} nil" if f in {"read", "get"} else f":invoke :{each}",
            f":ok :{each}",
        ]
    return "".join(f"{process} {line}\n" for line in lines)


def event(process: int, kind: str, f: str, value: Any, **more: Any) -> str:
    return json.dumps({"process": process, "type": kind, "f": f, "value": value, **more}) + "\n"


def operation(f: str, value: Any, **more: Any) -> str:
    return event(0, "invoke", f, None if f == "read" else value, **more) + event(
        0, "ok", f, value, **more
    )


@pytest.mark.parametrize(
    ("written", "read", "equal"),
    [
        (":x", '"x"', False),
        ("x", '"x"', False),
        (":x", "nil", False),
        ("[0]", "[false]", False),
        ("#{1 true}", "#{1}", False),
        ("2", "2.0", False),
        ("[3]", "#{3}", False),
        ('#uuid "a"', '"a"', False),
        ('""', "nil", False),
        ("nil", '""', False),
        ("{:s #{:a :b}, :t 1}", "{:t 1, :s #{:b :a}}", True),
        ("[7N 1.50 :x]", "(+7 1.5 :x)", True),
    ],
)
def test_values_are_compared_as_in_edn(file: Path, written: str, read: str, *, equal: bool) -> None:
    assert is_linearizable(file, log(f"write {written}", f"read {read}")) is equal


def test_values_are_compared_as_in_json(file: Path) -> None:
    write = operation("write", {"a": [0]})

    assert is_linearizable(file, write + operation("read", {"a": [0.0]}))
    assert not is_linearizable(file, write + operation("read", {"a": [False]}))


@pytest.mark.parametrize("process", [":final", "c1", '"0"', "-1", ":nemesis"])
def test_reads_of_any_process_are_checked(file: Path, process: str) -> None:
    assert not is_linearizable(file, log("write 1") + log("read 2", process=process))


def test_fail_means_only_that_there_was_no_effect(file: Path) -> None:
    failed = "1 :invoke :cas [4 5]\n1 :fail :cas [4 5]\n"
    for read in (4, 5):
        assert is_linearizable(file, log("write 4") + failed + log(f"read {read}")) is (read == 4)


@given(
    steps=st.lists(
        st.tuples(st.sampled_from(["append", "write", "cas"]), st.text("ab", max_size=2))
    ),
    lists=st.booleans(),
)
def test_sequential_appends_are_linearizable(
    file: Path, steps: list[tuple[str, str]], *, lists: bool
) -> None:
    state: Any = None
    text = ""
    for f, word in steps:
        piece: Any = [word] if lists else word
        text += operation(f, {"append": word, "write": piece, "cas": [state, piece]}[f])
        state = state + piece if f == "append" and state else piece
        text += operation("read", state)

    assert is_linearizable(file, text + operation("read", state))
    assert not is_linearizable(file, text + operation("read", ["c"] if lists else "c"))


def test_a_missing_key_may_read_as_empty(file: Path) -> None:
    assert is_linearizable(file, log('get ""', 'cas ["" "a"]', 'get "a"'))
    assert is_linearizable(file, log("read []", "append :a", "read [:a]"))
    assert not is_linearizable(file, log('put "a"', 'get ""'))


def test_a_time_inversion_that_cannot_change_the_verdict_is_accepted(file: Path) -> None:
    writes = operation("write", 1, time=2) + operation("write", 1, time=1)

    assert is_linearizable(file, writes + operation("read", 1, time=3))
    assert not is_linearizable(file, writes + operation("read", 2, time=3))


def test_a_read_may_be_invoked_with_its_result(file: Path) -> None:
    assert is_linearizable(file, log("write 1") + "1 :invoke :read 1\n1 :ok :read 1")


def test_the_analysis_at_the_end_of_a_jepsen_log_is_skipped(file: Path) -> None:
    analysis = "INFO jepsen.core: Analyzing...\n{:ok-count 2,\n :op {:type :ok, :f :read}}\n"

    assert is_linearizable(file, log("write 1", "read 1") + analysis)
    with pytest.raises(HistoryError, match="line 6: this event is quoted"):
        is_linearizable(file, log("write 1") + analysis + log("read nil"))


def test_a_nemesis_function_may_be_a_vector(file: Path) -> None:
    fault = '{"process": "nemesis", "type": "info", "f": ["disk", "fill"]}'

    assert is_linearizable(file, operation("write", 1) + fault)


REJECTED = {
    "line 3: get takes no argument": log("put [:x 5]") + "1 :invoke :get :x\n1 :ok :get 5",
    "line 3: read takes no argument": log("write 5") + "1 :invoke :read {:k 2}\n1 :ok :read 5",
    "line 3: time contradicts the": operation("write", 1, time=1.5)
    + operation("read", 1, time=1.25),
    "line 3: time contradicts": operation("write", 1, time=9) + operation("read", 1, time=5),
    "line 3: index contradicts": operation("read", 1, index=9) + operation("write", 1, index=5),
    "line 4: time contradicts": "\n"
    + log("write 1", process="2026-01-01 10:00:09,000 - 0")
    + log("read 1", process="2026-01-01 10:00:05,000 - 1"),
    "line 1: unknown field 'register'": operation("write", 1, register="x"),
    "line 1: write has no value": "{:process 0 :type :invoke :f :write :arg 1}",
    "line 2: read has no value": log("read"),
    "line 1: this may be": log("cas [:k [nil 1]]"),
    r"line 2: expected \[key value\]": "1 :invoke :read [:k nil]\n" + log("write 1"),
    "line 3: give a key": operation("write", 1, key="x") + operation("read", 1),
    "line 2: .* another key": event(0, "invoke", "get", None, key=1)
    + event(0, "ok", "get", None, key=2),
    "line 2: expected the argument": "0 :invoke :cas [nil 1]\n0 :ok :cas false",
    "line 2: process 0 has a pending write": "0 :invoke :write 1\n" + log("write 2"),
    "line 3: process 1 has not invoked": log("write 1") + "1 :ok :read 2",
    "line 2: expected an event": "0 :invoke :read nil\n0 :done :read 2",
    "line 1: expected one value": log("write a b"),
    "line 1: acquire takes no value": log("acquire :a", "acquire :b"),
    "line 3: check mutexes": log("write 1", "acquire nil"),
    "line 1: append must": log("append 1", 'read "1"'),
    "line 3: an empty value": log('put ""', 'get ""', "get nil"),
    "line 2: invalid JSON": operation("read", 2)[:-2],
    "line 1: .* duplicate key": '{"value": 1, "value": 2}',
    "line 1: a map needs": "{:process 0 :type :invoke :f :read :value}",
    "line 1: unexpected #_": "#_{:process 0 :type :invoke :f :write :value 1}",
}


@pytest.mark.parametrize("reason", REJECTED)
def test_ambiguous_or_unsupported_input_is_rejected(file: Path, reason: str) -> None:
    with pytest.raises(HistoryError, match=reason):
        is_linearizable(file, REJECTED[reason])
