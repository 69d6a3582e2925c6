"""Lanes: the drawing beside the text of a trace."""

import copy
import json
from typing import Any

import pytest
from hypothesis import given

from paxiom.impl.names import node_ids
from paxiom.model_check.base.json_values import Json
from paxiom.model_check.base.layout import as_text
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.global_state import initial_states
from paxiom.model_check.semantics.trace import Trace
from paxiom.model_check.traces.recording import behaviour_document
from paxiom.model_check.traces.text import trace_lines
from paxiom.model_check.traces.view import ASCII, UNICODE, Detail, View
from support.helpers.recorded_counterexamples import mutant_trace
from support.helpers.trace_json import as_json, read
from support.models.random.traces import runs
from support.models.trace_features import Counter

NODES = ("n1", "n2", "n3")


def local(state: int | None, status: str = "up") -> dict[str, Json]:
    return {"status": status, "state": state, "disk": None}


def step(number: int, node: str, event: str | Json, **others: Json) -> dict[str, Json]:
    """Make a step record; by default the step does nothing."""
    usual: dict[str, Json] = {
        "action": f"receive {others.get('message')}",
        "source": None,
        "message": None,
        "effects": [],
        "fault": None,
        "error": None,
        "changes": [],
        "after": local(number),
        "flight": [],
        "history": None,
        "quorums": [],
        "violates": [],
        "examples": [],
    }
    told = {"$": event} if isinstance(event, str) else event
    made = {"number": number, "node": node, "event": told, **usual, **others}
    return {**made, "shows": made["after"]["state"]}


def send(*to: str, message: str) -> list[Json]:
    return [{"$": "Send", "to": each, "message": message} for each in to]


def document() -> dict[str, Any]:
    """A trace with every kind of step that has its own glyph."""
    heard = {"path": "heard", "before": 0, "after": 1}
    steps = [
        step(
            1,
            "n1",
            {"$": "ClientRequest", "command": "go"},
            effects=send("n1", "n2", "n3", message="hello"),
            changes=[heard],
        ),
        step(2, "n3", "Deliver", source="n1", message="hello", changes=[heard]),
        step(3, "n1", "Deliver", source="n1", message="hello", effects=send("n2", message="hey")),
        step(4, "n2", "Lose", source="n1", message="hello", after=local(0)),
        step(
            5,
            "n2",
            "Deliver",
            source="n1",
            message="hey",
            fault="crashes",
            effects=send("n1", message="ouch"),
            after=local(None, "down"),
        ),
        step(6, "n1", "Deliver", source="n2", message="ouch", effects=send("n3", message="bye")),
        step(7, "n2", "Recover"),
    ]
    flight: list[Json] = []
    for each in steps:
        taken = {"source": each["source"], "to": each["node"], "message": each["message"]}
        flight = [record for record in flight if record != taken | {"copies": 1}]
        each["flight"] = flight = flight + [
            {"source": each["node"], "to": sent["to"], "message": sent["message"], "copies": 1}
            for sent in each["effects"]
        ]
    model = Model(name="drawn", protocol=Counter(node_ids(3)), properties=())
    return as_json(behaviour_document(model, Trace(next(initial_states(model)), ()))) | {
        "verdict": "VIOLATED",
        "property": {
            "name": "peace",
            "description": "All is well.",
            "kind": "always",
            "subject": "node",
            "explanation": "n2 is not well.",
            "parts": [],
        },
        "initial": {
            "nodes": [{"node": node, **local(0), "shows": 0} for node in NODES],
            "flight": [],
            "history": None,
            "violates": [],
            "examples": [],
        },
        "steps": steps,
        "evidence": [{"of": "n2", "value": 7}],
    }


WHOLE = """\
Shortest counterexample to peace: 7 steps of Counter (drawn)
  All is well.

   n1   n2   n3
   │    │    │
1. ●    │    │  n1 receives client request go
   │    │    │    heard: 0 -> 1
   │    │    │    sends hello to n1, n3
   │    │    │    hello to n2 is lost
2. ├────┼───►●  n3 receives hello from n1
   │    │    │    heard: 0 -> 1
3. ●    │    │  n1 receives hello from itself (step 1)
   │    │    │    sends hey to n2
4. ├───✗│    │  the network loses hello from n1 to n2
5. ├───►✗    │  n2 receives hey from n1 (step 3), but crashes after 1 effect
   │    ┆    │    sends ouch to n1
   │    ┆    │    left on disk: nothing
6. ●◄───┤    │  n1 receives ouch from n2
   │    ┆    │    bye to n3 stays in flight
7. │    ○    │  n2 restarts
   │    │    │    now: 7

Violation, after step 7
  n2 is not well."""


def drawn(told: dict[str, Any], width: int = 80, **view: Any) -> str:
    return as_text(trace_lines(read(told), width, View(**view)))


def test_each_kind_of_step_has_its_own_glyph() -> None:
    assert drawn(document(), detail=Detail.ALL) == WHOLE


def test_irrelevant_steps_are_folded() -> None:
    """Only n2 is read: deliveries to n3, and to n1 after n2 has crashed, are irrelevant."""
    text = drawn(document())

    assert [line for line in WHOLE.splitlines() if line not in text.splitlines()] == [
        "   │    │    │    sends hello to n1, n3",
        "2. ├────┼───►●  n3 receives hello from n1",
        "4. ├───✗│    │  the network loses hello from n1 to n2",
        "   │    ┆    │    sends ouch to n1",
        "6. ●◄───┤    │  n1 receives ouch from n2",
        "   │    ┆    │    bye to n3 stays in flight",
    ]
    assert "   ⋮    ⋮    ⋮  step 2 is not relevant (--detail all)" in text
    assert "   │    │    │    sends hello to n1\n" in text


def test_a_terminal_without_unicode_gets_ascii() -> None:
    text = drawn(document(), detail=Detail.ALL, glyphs=ASCII)

    assert text.isascii()
    assert "2. +----+--->*  n3 receives hello from n1" in text
    assert "4. +---x|    |  the network loses hello" in text


def test_details_show_every_effect_and_what_the_property_read() -> None:
    text = drawn(document(), detail=Detail.FULL)

    assert "send hello to n1, n2, n3" in text
    assert "   n1 starts as 0" in text
    assert "  n2  7" in text
    assert not any(glyph in text for glyph in "│●►")


def test_violated_properties_are_listed_at_their_step() -> None:
    told = document()
    told["steps"][-1]["violates"] = ["peace"]
    text = drawn(told)

    assert "    violates peace\n" in text


def test_a_trace_without_a_violation_is_shown_in_full() -> None:
    told: dict[str, Any] = document() | {"verdict": "EXAMPLE", "property": None, "evidence": []}

    lines = drawn(told).splitlines()
    assert lines[0] == "Trace: 7 steps of Counter (drawn)"
    assert [line[:2] for line in lines if line[:1].isdigit()] == [f"{n}." for n in range(1, 8)]
    assert "Violation" not in drawn(told)


@pytest.mark.parametrize(("width", "fits"), [(60, True), (80, True), (120, True)])
def test_five_nodes_fit_any_page(width: int, *, fits: bool) -> None:
    told = with_nodes(5)
    lines = drawn(told, width, detail=Detail.ALL).splitlines()

    assert any("│" in line for line in lines) is fits
    assert max(map(len, lines)) <= width


def test_there_are_no_lanes_if_they_leave_no_room_for_text() -> None:
    assert "│" not in drawn(with_nodes(12), 60)
    assert "│" in drawn(with_nodes(12), 120)


@pytest.mark.parametrize(
    "names",
    [
        ["coordinator1", "coordinator2", *(f"storage{number}" for number in range(5))],
        ["replica-in-east-zone", "replica-in-west-zone", "c"],
        ["acceptor1", "acceptor10", "acceptor11"],
    ],
)
def test_a_long_name_stands_in_full_above_its_lane(names: list[str]) -> None:
    text = json.dumps(with_nodes(len(names)))
    for number, name in enumerate(names, start=1):
        text = text.replace(f'"n{number}"', f'"{name}"')

    *heading, lanes = drawn(json.loads(text)).partition("\n1. ")[0].splitlines()[3:]

    columns = [column for column, glyph in enumerate(lanes) if glyph == "│"]
    assert [line[column:] for line, column in zip(heading, columns, strict=True)] == names


def with_nodes(count: int) -> dict[str, Any]:
    told = copy.deepcopy(document())
    more = [f"n{number}" for number in range(4, count + 1)]
    told["initial"]["nodes"] += [{"node": node, **local(0), "shows": 0} for node in more]
    return told


@pytest.mark.thorough
@given(runs())
def test_an_arrow_goes_from_the_lane_of_the_sender_to_that_of_the_receiver(
    run: tuple[Model, Trace],
) -> None:
    """Checks the column of each step's mark and of both ends of each arrow."""
    told = as_json(behaviour_document(*run))
    lines = drawn(told, detail=Detail.ALL).splitlines()
    if not told["steps"]:
        return
    digits = len(str(len(told["steps"]))) + 2
    (names,) = [line for line in lines if line.split()[:1] == ["n1"] and "starts as" not in line]
    column = {name: names.index(name) for name in names.split()}

    for each in told["steps"]:
        (row,) = [line for line in lines if line.startswith(f"{each['number']:>{digits - 2}}. ")]
        here = column[each["node"]]
        mark = {"Lose": "│┆", "Recover": "○", "Reset": "✗"}.get(each["event"]["$"], "●")
        if each["fault"] or each["error"]:
            mark = "✗"
        if each["action"].startswith("discard "):
            mark = "│"
        assert row[here] in mark
        source = each["source"]
        if source and source != each["node"]:
            there = column[source]
            right = here > there
            assert row[there] == ("├" if right else "┤")
            end = "✗" if each["event"]["$"] == "Lose" else "►" if right else "◄"
            assert row[here - 1 if right else here + 1] == end
            between = row[min(here, there) + 1 : max(here, there)]
            assert set(between.replace(end, "")) <= {"─", "┼"}


def test_the_two_sets_of_characters_are_alike() -> None:
    assert all(
        len(getattr(UNICODE, name)) == len(getattr(ASCII, name)) for name in UNICODE.__slots__
    )


def test_only_the_number_of_a_step_is_bold() -> None:
    (row,) = [line for line in trace_lines(read(document()), 80) if line.plain.startswith("1. ")]

    assert str(row.style) == ""
    assert [row.plain[span.start : span.end] for span in row.spans if span.style == "bold"] == [
        "1. ",
        "go",
    ]


def test_a_bare_truth_value_is_called_an_observation() -> None:
    told = document() | {"evidence": [{"of": "n2", "value": True}]}

    assert "  n2 is observed as True\n      in state  7" in drawn(told, detail=Detail.FULL)


def test_a_location_names_the_folder_of_its_file() -> None:
    assert "  raft/core.py:" in drawn(mutant_trace("raft.CountsVotesTwice"), 120)
