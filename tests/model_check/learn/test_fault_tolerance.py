"""Fault tolerance by state-space search, including protocols that tolerate too little."""

import json
from dataclasses import replace

import pytest
from msgspec.structs import replace as replace_fields

from paxiom.impl.names import NodeId
from paxiom.impl.quorum import Threshold, majority
from paxiom.impl.raft import Raft
from paxiom.impl.vr import ViewstampedReplication
from paxiom.model_check.cli.commands.learn.compare import exit_code_of
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.learn.comparison.fault_tolerance import ToleranceRecord, check_tolerance
from paxiom.model_check.learn.comparison.protocols import PROTOCOLS, ComparedProtocol
from paxiom.model_check.model.model import Faults, Model
from paxiom.model_check.targets.search import SearchOptions
from support.command import Run
from support.fault_free import vr

pytestmark = pytest.mark.thorough

EXPLORED = [name for name, entry in PROTOCOLS.items() if entry.model]
CRASHING = [name for name in EXPLORED if not PROTOCOLS[name].is_byzantine]
HOLDS, VIOLATED, INCOMPLETE = Verdict.HOLDS, Verdict.VIOLATED, Verdict.INCOMPLETE


def explored(
    entry: ComparedProtocol,
    nodes: int,
    faults: int,
    rounds: int = 1,
    options: SearchOptions = SearchOptions(),
) -> ToleranceRecord:
    assert entry.model is not None
    return check_tolerance(entry, entry.model(nodes, rounds, entry.faults(faults)), options)


def survives(name: str, nodes: int, faults: int, rounds: int = 1) -> bool:
    found = explored(PROTOCOLS[name], nodes, faults, rounds)
    assert found.verdict is found.expected
    return found.verdict is HOLDS


@pytest.mark.parametrize("name", CRASHING)
def test_three_nodes_are_the_fewest_for_one_crash(name: str) -> None:
    assert survives(name, 3, 1)
    assert not survives(name, 3, 2)
    assert not survives(name, 2, 1)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["Multi-Paxos", "Viewstamped Replication"])
def test_five_nodes_are_the_fewest_for_two_crashes(name: str) -> None:
    assert survives(name, 5, 2)
    assert not survives(name, 5, 3)
    assert not survives(name, 4, 2)


@pytest.mark.parametrize("name", [name for name in EXPLORED if PROTOCOLS[name].is_byzantine])
@pytest.mark.slow
def test_four_nodes_are_the_fewest_for_one_byzantine_fault(name: str) -> None:
    assert survives(name, 4, 1)
    assert not survives(name, 4, 2)
    assert not survives(name, 3, 1)


@pytest.mark.slow
@pytest.mark.parametrize("name", CRASHING)
def test_three_nodes_survive_one_crash_with_two_ballots_terms_or_views(name: str) -> None:
    assert survives(name, 3, 1, rounds=2)


@pytest.mark.parametrize("name", ["Paxos", "Multi-Paxos"])
def test_the_reference_agrees(name: str) -> None:
    for nodes, faults in ((3, 1), (3, 2), (2, 1)):
        engine = explored(PROTOCOLS[name], nodes, faults, options=SearchOptions(reduce=False))
        reference = explored(PROTOCOLS[name], nodes, faults, options=SearchOptions(reference=True))

        assert replace_fields(engine, symmetry=1) == replace_fields(reference, symmetry=1)


# --- protocols that tolerate fewer faults -------------------------------------------------------


def test_a_view_change_that_keeps_its_primary_survives_no_crash() -> None:
    class Tyrant(ViewstampedReplication):
        def primary(self, view: int) -> NodeId:
            return self.nodes[0]

    def model(count: int, views: int, faults: Faults) -> Model:
        return vr(protocol=Tyrant, nodes=count, views=views, faults=faults)

    entry = replace(
        PROTOCOLS["Viewstamped Replication"],
        make=lambda nodes: Tyrant(nodes=nodes, quorum=majority(nodes)),
        model=model,
    )
    found = explored(entry, 3, 1)

    assert (found.verdict, found.steps) == (VIOLATED, 1)
    assert found.expected is HOLDS  # measured with the last node down, not the primary
    assert explored(entry, 3, 0).verdict is HOLDS


def test_quorums_of_all_survive_no_crash() -> None:
    def make(nodes: tuple[NodeId, ...]) -> Raft:
        return Raft(nodes=nodes, quorum=Threshold(nodes, len(nodes)))

    def model(count: int, terms: int, faults: Faults) -> Model:
        assert PROTOCOLS["Raft"].model is not None
        usual = PROTOCOLS["Raft"].model(count, terms, faults)
        return replace(usual, protocol=make(usual.nodes))

    found = explored(replace(PROTOCOLS["Raft"], make=make, model=model), 3, 1)

    assert (found.verdict, found.steps) == (VIOLATED, 1)


def test_a_run_that_was_not_found_is_not_excluded(monkeypatch: pytest.MonkeyPatch) -> None:
    """No execution is tried here in which a node times out."""
    monkeypatch.setattr("paxiom.model_check.learn.comparison.fault_tolerance.TURNS", 0)
    found = explored(PROTOCOLS["Multi-Paxos"], 3, 0)

    assert (found.verdict, found.steps) == (INCOMPLETE, 0)
    assert found.stopped == "a deciding execution was neither found nor excluded"


# --- the command -------------------------------------------------------------------------------


@pytest.mark.slow
def test_the_command_explores_on_request(paxiom: Run) -> None:
    text = paxiom("learn", "compare", "--faults", "1", "--quiet")
    found = json.loads(paxiom("learn", "compare", "--faults", "1", "--quiet", "--json").out)[
        "explored"
    ]

    assert text.code == 0
    assert "a decision is reachable" in text.out
    assert "after 2 steps, no decision is reachable" in text.out
    assert "unsafe after 5 steps" in text.out
    assert list(found) == EXPLORED
    assert [(each["nodes"], each["faults"], each["verdict"]) for each in found["Raft"]] == [
        (3, 1, "HOLDS"),
        (3, 2, "VIOLATED"),
        (2, 1, "VIOLATED"),
    ]


def test_a_search_that_reaches_its_limit_is_incomplete(paxiom: Run) -> None:
    ran = paxiom(
        "learn", "compare", "--faults", "1", "--rounds", "2", "--max-states", "100", "--quiet"
    )

    assert ran.code == 3
    assert "unknown: " in ran.out


def test_a_contradiction_counts_more_than_an_incomplete_search() -> None:
    known = explored(PROTOCOLS["Paxos"], 1, 0)

    def code(*found: tuple[Verdict, Verdict]) -> int:
        return exit_code_of(replace_fields(known, verdict=v, expected=e) for v, e in found)

    assert code((HOLDS, HOLDS), (VIOLATED, VIOLATED)) == 0
    assert code((HOLDS, HOLDS), (INCOMPLETE, VIOLATED)) == 3
    assert code((INCOMPLETE, HOLDS), (HOLDS, VIOLATED)) == 1
