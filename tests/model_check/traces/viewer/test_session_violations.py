"""A violation in ``paxiom explore`` is a counterexample, however the user got there."""

import runpy
import shlex
from dataclasses import replace
from pathlib import Path

import msgspec
import pytest

from paxiom import (
    Bound,
    Faults,
    Model,
    Protocol,
    Step,
    Subject,
    after_gst,
    always,
    at_terminal_states,
    check,
    eventually,
    node_ids,
    reachable,
    step,
)
from paxiom.model_check.model.model import RAISED
from paxiom.model_check.semantics.adapter import AdapterError
from paxiom.model_check.traces.replay import rerun_exactly
from paxiom.model_check.traces.viewer.find import GoalError, find
from paxiom.model_check.traces.viewer.server import Server
from paxiom.model_check.traces.viewer.session import Session
from paxiom.spec.property import Property
from support.helpers.command import Run
from support.models.adapted_voters import election
from support.models.kinds_of_trace import incomplete


class Counts(Protocol[int, None]):
    """Counts to 3, and stops."""

    nodes = node_ids(1)

    def start(self, node: str) -> Step[int]:
        return Step(0)

    def recover(self, node: str, record: object) -> Step[int]:
        return Step(0)

    def timers(self, state: int) -> tuple[str, ...]:
        return ("tick",) if state < 3 else ()

    def fire(self, state: int, timer: object) -> Step[int]:
        return Step(state + 1)


class Raises(Counts):
    """Fails in its third step."""

    def fire(self, state: int, timer: object) -> Step[int]:
        assert state < 2
        return Step(state + 1)


@always(Subject.NODE)
def positive(count: int) -> bool:
    return count > 0


@always(Subject.NODE)
def not_two(count: int) -> bool:
    return count != 2


@always(Subject.NODE)
def divides(count: int) -> bool:
    return 1 / (count - 2) != 0


@step(Subject.NODE)
def stays_at_one(before: int, after: int) -> bool:
    return before != 1 or after == 1


@at_terminal_states(Subject.NODE)
def ends_at_four(count: int) -> bool:
    return count == 4


@reachable(Subject.NODE)
def four(count: int) -> bool:
    return count == 4


@eventually(Subject.NODE)
def moves(count: int) -> bool:
    return count > 0


def counting(*properties: Property) -> Model:
    return Model(protocol=Counts(), properties=properties)


@pytest.mark.parametrize(
    ("model", "name", "length"),
    [
        (counting(positive), "positive", 0),
        (counting(not_two), "not two", 2),
        (counting(divides), "divides", 2),
        (counting(stays_at_one), "stays at one", 2),
        (counting(ends_at_four), "ends at four", 3),
        (Model(protocol=Raises(), properties=()), RAISED, 3),
    ],
)
def test_clicks_and_searches_give_a_counterexample(model: Model, name: str, length: int) -> None:
    session = Session(model)

    clicked = session.document([0, 0, 0])
    _, path = find(session, name, [])

    assert (clicked.verdict, len(clicked.steps)) == ("VIOLATED", length)
    assert path is not None
    assert session.document(path, name) == clicked
    assert all(session.document(path[:taken]).verdict == "EXAMPLE" for taken in range(length))
    replayed = rerun_exactly(model, clicked).violation
    assert replayed
    assert replayed.property_name == name


def test_the_property_that_was_sought_is_preferred_to_an_earlier_one() -> None:
    session = Session(counting(not_two, positive))

    assert len(session.document([0, 0, 0]).steps) == 0
    assert len(session.document([0, 0, 0], "not two").steps) == 2


def test_a_deadlock_is_kept_after_a_crash_and_a_bound_is_no_deadlock() -> None:
    crashing = Session(replace(counting(ends_at_four), faults=Faults(crashes=1)))
    bounded = Session(replace(counting(ends_at_four), bounds=(Bound("low", lambda n: n < 2),)))
    _, path = find(crashing, "ends at four", [])
    assert path

    assert len(crashing.document([*path, 0]).steps) == 3
    assert bounded.document([0]).verdict == "EXAMPLE"


def test_a_violation_after_gst_is_replayed() -> None:
    model = after_gst(counting(not_two), moves)
    session = Session(model)
    (first,) = [each["index"] for each in session.choices([]) if each["begins_gst"]]

    document = session.document([first, 0, 0])

    assert (document.verdict, document.gst, len(document.steps)) == ("VIOLATED", 0, 2)
    assert rerun_exactly(model, document).violation


@pytest.mark.parametrize(
    ("model", "outcome"),
    [
        (counting(four), "no example within the bounds from here"),
        (counting(positive), "no violation within the bounds from here"),
        (counting(ends_at_four), "violation found"),
        (counting(divides), "the property raised an exception"),
        (replace(counting(four), protocol=Raises()), "because a handler raised an exception"),
    ],
)
def test_an_outcome_says_what_was_found(model: Model, outcome: str) -> None:
    assert outcome in find(Session(model), model.properties[0].name, [0])[0]


def served(paxiom: Run, monkeypatch: pytest.MonkeyPatch, *args: str) -> Server:
    """Run ``paxiom explore`` up to the point at which it would wait for requests."""
    servers: list[Server] = []

    def keep(server: Server) -> None:
        servers.append(server)

    monkeypatch.setattr(Server, "serve_forever", keep)
    paxiom("explore", *args)
    return servers[0]


@pytest.mark.thorough
def test_a_saved_violation_is_exported_as_a_test_that_fails(
    paxiom: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    session = served(paxiom, monkeypatch, "raft", "--mutant", "WinsWithHalfTheVotes").session
    _, path = find(session, "election safety", [])
    assert path
    document = session.document(path, "election safety")
    Path("trace.json").write_bytes(msgspec.json.encode(document))

    paxiom("show", "trace.json", "-o", "test_bug.py")

    with pytest.raises(AssertionError, match="election safety"):
        runpy.run_path("test_bug.py")["test_election_safety"]()


@pytest.mark.thorough
@pytest.mark.parametrize("model", ["paxos-dueling --nodes 2", "raft --mutant StaysCandidate"])
def test_a_temporal_property_gets_a_command_in_place_of_a_search(
    paxiom: Run, monkeypatch: pytest.MonkeyPatch, model: str
) -> None:
    server = served(paxiom, monkeypatch, *model.split())
    name = next(x.name for x in server.session.model.all_properties if x.kind.is_liveness)

    assert server.commands[name] == f"paxiom check {model} --property {shlex.quote(name)}"
    with pytest.raises(GoalError, match="use paxiom check"):
        find(server.session, name, [])


def test_a_property_that_ends_at_gst_marks_no_later_step() -> None:
    session = Session(after_gst(counting(not_two), moves, observe=abs))
    (first,) = [each["index"] for each in session.choices([]) if each["begins_gst"]]

    document = session.document([first, 0])

    assert (document.verdict, document.steps[-1].violates) == ("EXAMPLE", [])
    assert session.document([0, 0]).steps[-1].violates == ["not two"]


@pytest.mark.thorough
def test_a_violation_in_existing_code_needs_confirmation() -> None:
    session = Session(election())
    _, path = find(session, "no leader", [])
    assert path

    assert session.document(path).confirmed is True
    with pytest.raises(AdapterError, match="live nodes do not confirm"):
        Session(election(live="Voter")).document(path)


def test_an_opened_trace_says_that_it_was_undecided() -> None:
    session = Session(incomplete, check(incomplete, reference=True).trace)

    assert "The saved trace left settled undecided." in session.notes
