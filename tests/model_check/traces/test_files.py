"""Counterexamples in files, and as text."""

import re
from pathlib import Path
from typing import Any

import pytest

from paxiom.model_check.base.json_values import to_json
from paxiom.model_check.explore.reference.explorer import explore
from paxiom.model_check.explore.result import Result
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.traces.files import dumps, load
from paxiom.spec.property import Subject, always
from support.models.fault_free import paxos
from support.models.trace_features import (
    BACK,
    Count,
    Stubborn,
    counting,
    memory,
    saying,
    silence,
    text_of,
    twice,
    violation_of,
)


@pytest.fixture(scope="module")
def stubborn() -> tuple[Result, dict[str, Any]]:
    return violation_of(paxos(protocol=Stubborn, nodes=2, ballots=2))


# --- what is printed ---------------------------------------------------------------------------


@pytest.mark.thorough
def test_each_step_describes_who_did_what_and_what_changed(
    stubborn: tuple[Result, dict[str, Any]],
) -> None:
    """The first two steps are forced: a request, and then a Prepare arrives."""
    _, document = stubborn
    lines = text_of(document).splitlines()
    first = next(number for number, line in enumerate(lines) if line.startswith(" 1. "))
    asked = re.fullmatch(r" 1\. (n[12]) receives client request ([ab])", lines[first])

    assert lines[0] == "Shortest counterexample to agreement: 18 steps of Stubborn (paxos)"
    assert lines[1].strip() == "No two decisions have different values."
    assert asked
    node, value = asked.groups()
    assert [line.strip() for line in lines[first + 1 : first + 6]] == [
        f"used: None -> Ballot(1, {node})",
        f"proposer: None -> Proposer(ballot=Ballot(1, {node}), value={value},",
        "asked_for_votes=False)",
        "persist used",
        f"send Prepare(Ballot(1, {node})) to n1, n2",
    ]
    assert re.fullmatch(
        rf" 2\. n[12] receives Prepare\(Ballot\(1, {node}\)\) from (n[12]|itself)", lines[first + 6]
    )


@pytest.mark.thorough
def test_the_end_shows_what_breaks_the_property(stubborn: tuple[Result, dict[str, Any]]) -> None:
    _, document = stubborn
    end = text_of(document).split("Violation, after step 18")[1]

    assert "proposed = {a, b}" in end
    assert {"Decision(node=n1, value=a)", "Decision(node=n2, value=b)"} <= set(
        re.findall(r"Decision\(.*?\)", end)
    ) or {
        "Decision(node=n1, value=b)",
        "Decision(node=n2, value=a)",
    } <= set(re.findall(r"Decision\(.*?\)", end))


@pytest.mark.parametrize("width", [60, 80, 120])
def test_a_long_trace_is_wrapped_to_the_width(
    stubborn: tuple[Result, dict[str, Any]], width: int
) -> None:
    for line in text_of(stubborn[1], width).splitlines():
        assert len(line) <= width
        assert line == line.rstrip()


def test_a_step_that_forgets_shows_before_and_after() -> None:
    """Three steps: a request, a message, and a timer that resets the count."""
    result, document = violation_of(counting(memory))
    text = text_of(document)

    assert result.violation is not None
    assert len(result.violation.trace) == 3
    assert "timer forget fires at n" in text
    assert "heard: 1 -> 0" in text
    assert re.search(
        r"before +saved = \d\n +heard = 1\n +n[12] after +saved = \d\n +heard = 0", text
    )


def test_effects_of_any_kind_are_shown_in_their_order() -> None:
    _, document = violation_of(counting(silence))
    lines = [line.strip() for line in text_of(document).splitlines()]
    first = lines.index("1. n1 receives client request x")

    assert lines[first + 1 : first + 7] == [
        "saved: 0 -> 1",
        "persist 1",
        "send 'hello x' to n1, n2",
        "emit Shout(done)",
        "decide x",
        "2. n2 receives 'hello x' from n1",
    ]


def test_a_crash_is_shown_with_the_effects_before_it_and_what_it_left() -> None:
    """Two steps are enough only if the crash is in the first, after the write to disk."""

    @always(Subject.NODES)
    def oblivion(nodes: tuple[Count | None, ...]) -> bool:
        """No node comes back with anything saved."""
        return nodes[0] is None or not (nodes[0].saved and nodes[0].heard == BACK)

    _, document = violation_of(counting(oblivion, faults=Faults(crashes=1)))
    cut_short, restart = document["steps"]
    done = len(cut_short["effects"])
    lines = [line.strip() for line in text_of(document).splitlines()]

    assert 1 <= done < 5  # of persist, two sends, shout, decide
    assert cut_short["fault"] == "crashes"
    assert cut_short["changes"] == []  # the new state was lost
    assert cut_short["after"] == {"status": "down", "state": None, "disk": 1}
    told = f"{done} effect" + ("s" if done > 1 else "")
    assert f"1. n1 receives client request x, but crashes after {told}" in lines
    assert "left on disk: 1" in lines
    assert restart["action"] == "recover"
    assert lines[lines.index("2. n1 restarts") + 1] == f"now: Count(saved=1, heard={BACK})"


def test_an_error_shows_what_was_raised_and_in_which_state() -> None:
    """With limit 0, the first message heard raises: two steps."""
    _, document = violation_of(counting(memory, limit=0))
    text = text_of(document)

    assert len(document["steps"]) == 2
    assert document["steps"][-1]["after"] is None
    assert "and its handler raises" in text
    assert "Trouble: hello x" in text
    assert "The state in which the handler raised" in text


def test_a_violation_in_the_initial_state_has_no_steps() -> None:
    @always(Subject.NODES)
    def never(nodes: object) -> bool:  # noqa: ARG001
        """Nothing may be."""
        return False

    _, document = violation_of(counting(never))

    assert document["steps"] == []
    assert "0 steps of counter" in text_of(document)
    assert "Violation, in the initial state" in text_of(document)


@pytest.mark.parametrize(
    ("event", "fault", "words"),
    [
        ("Lose", None, "the network loses 'hello x' from n1 to n2"),
        ("Fail", "crashes", "n2 crashes"),
        ("Fail", "crashes permanently", "n2 crashes permanently"),
        ("Fail", "crashes and loses its disk", "n2 crashes and loses its disk"),
        ("Recover", None, "n2 restarts"),
        (
            "Sing",
            None,
            "n2 receive hello x",
        ),  # an event of a later version: only its action is known
    ],
)
def test_every_kind_of_step_has_a_description(event: str, fault: str | None, words: str) -> None:
    _, document = violation_of(counting(silence))
    document["steps"][1] |= {"event": {"$": event}, "fault": fault}

    assert f"2. {words}" in [line.strip() for line in text_of(document).splitlines()]


def test_a_file_without_the_field_discards_still_shows_a_discard() -> None:
    _, document = violation_of(twice(silence, "x"))
    for step in document["steps"]:
        del step["discards"]
    assert "discards" not in text_of(document)

    document["steps"][1]["action"] = "discard hello x"
    assert "2. n2 discards 'hello x' from n1" in text_of(document)


def test_an_ignored_message_at_the_head_of_a_queue_is_discarded() -> None:
    _, document = violation_of(twice(silence, "x"))
    document["steps"][1]["discards"] = True

    assert "2. n2 discards 'hello x' from n1" in text_of(document)
    assert explore(twice(silence, "deaf")).actions["discard hello deaf"] > 0


# --- what is written ---------------------------------------------------------------------------


def test_a_trace_from_a_file_looks_like_the_live_one(
    stubborn: tuple[Result, dict[str, Any]], tmp_path: Path
) -> None:
    _, document = stubborn
    file = tmp_path / "trace.json"
    file.write_text(dumps(document))

    assert text_of(load(file)) == text_of(document)


def test_a_trace_file_has_every_state_of_the_trace(stubborn: tuple[Result, dict[str, Any]]) -> None:
    result, document = stubborn
    assert result.violation is not None
    trace = result.violation.trace

    assert document["format"] == "paxiom trace"
    assert document["version"] == 6
    assert document["model"]["bounds"] == ["ballots <= 2"]
    assert [each["number"] for each in document["steps"]] == list(range(1, 19))
    for told, taken in zip(document["steps"], trace.steps, strict=True):
        assert taken.target is not None
        place = ("n1", "n2").index(told["node"])
        assert told["after"]["state"] == to_json(taken.target.locals[place].state)
        assert told["history"] == to_json(taken.target.history)
        assert sum(each["copies"] for each in told["flight"]) == sum(
            copies for _, copies in taken.target.flight
        )


def test_messages_wait_in_the_order_they_were_sent() -> None:
    """FIFO: the queue of a pair is written from its head."""

    @always(Subject.NODES)
    def modesty(nodes: tuple[Count, ...]) -> bool:
        """Nobody saves twice."""
        return nodes[0].saved < 2

    _, document = violation_of(twice(modesty, "y", "x"))
    asked = [each["event"]["command"] for each in document["steps"]]

    assert [each["message"] for each in document["steps"][-1]["flight"]] == 2 * [
        f"hello {command}" for command in asked
    ]


def test_a_value_may_define_how_it_is_shown() -> None:
    ballot = {"$": "Ballot", "$text": "1.n1", "round": 1, "proposer": "n1"}

    assert "receives 1.n1 from" in text_of(saying(ballot))
