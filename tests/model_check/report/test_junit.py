"""JUnit reports of searches and proofs."""

import json
from dataclasses import replace
from pathlib import Path
from xml.etree import ElementTree as ET

import pytest
from msgspec import convert

from paxiom.model_check.analyses.chain.records import ProofVerdict, QuorumProofs, SpecProofs
from paxiom.model_check.analyses.record import record_of
from paxiom.model_check.explore.reference import explore
from paxiom.model_check.model.json_values import Json
from paxiom.model_check.view.reports.junit import junit
from paxiom.model_check.view.reports.suites import (
    CaseOutcome,
    suite_of,
    suite_of_quorums,
    suite_of_spec,
)
from paxiom.spec.properties.consensus import agreement
from support.checkout import SOURCE
from support.command import Run, refused
from support.fault_free import paxos
from support.junit_schema import read

pytestmark = pytest.mark.thorough

SMALL = ("paxos", "--nodes", "2", "--ballots", "1", "--crashes", "0", "--reference")
EXAMPLE = SOURCE / "examples" / "two_phase_commit.py"
HOSTILE = "a<b>&\"'\x00\x1b[31m\ud800\ufffe]]>\N{RIGHT-TO-LEFT OVERRIDE}é"
SHOWN = "a<b>&\"'\\x00\\x1b[31m\\ud800\\ufffe]]>\\u202eé"


def properties(suite: ET.Element) -> dict[str, str]:
    return {each.attrib["name"]: each.attrib["value"] for each in suite.iter("property")}


def test_a_model_that_holds_is_a_suite_that_passes(paxiom: Run) -> None:
    ran = paxiom("check", *SMALL, "--junit", "report.xml")
    (suite,) = read(Path("report.xml").read_bytes())
    expected = explore(paxos(nodes=2, ballots=1))
    known = properties(suite)

    assert ran.code == 0
    assert ran.out.startswith("HOLDS")
    assert suite.get("name") == "paxos --nodes 2 --ballots 1 --crashes 0"
    assert [case.get("name") for case in suite.iter("testcase")] == [
        "agreement",
        "validity",
        "integrity",
        "irrevocability",
        "some decision",
        "no handler raises",
    ]
    assert (suite.get("failures"), suite.get("errors"), suite.get("skipped")) == ("0", "0", "0")
    assert known["verdict"] == "HOLDS"
    assert known["states"] == str(expected.states)
    assert known["transitions"] == str(expected.transitions)
    assert known["depth"] == str(expected.depth)
    assert known["explorer"] == "reference"
    assert known["bound"].startswith("ballots <= 1 (pruned ")
    assert known["network"] == "in any order, each message at most once, none lost"


def test_a_violation_is_one_failure_with_its_trace(paxiom: Run) -> None:
    """The other properties are skipped: they were not decided."""
    ran = paxiom("check", f"{EXAMPLE}:broken", "--reference", "--junit", "report.xml")
    (suite,) = read(Path("report.xml").read_bytes())
    cases = {case.attrib["name"]: case for case in suite.iter("testcase")}
    (failure,) = suite.iter("failure")

    assert ran.code == 1
    assert failure in cases["atomicity"]
    assert failure.get("message") == "violated: No node commits while another aborts."
    assert failure.text is not None
    assert failure.text.startswith("Shortest counterexample to atomicity: 7 steps of 2PC\n")
    assert failure.text.strip() in ran.out
    assert {name for name, case in cases.items() if case.find("skipped") is not None} == {
        "finality",
        "commitment",
        "no handler raises",
    }
    lines = EXAMPLE.read_text().splitlines()
    at = lines.index("class Coordinator(Protocol[State, str]):")
    file, _, line = properties(suite)["source"].rpartition(":")
    assert file == str(EXAMPLE)
    assert int(line) in (at, at + 1)  # of the decorator, or of the class


def test_an_incomplete_search_has_errors_and_no_passed_case(paxiom: Run) -> None:
    ran = paxiom("check", *SMALL, "--max-states", "5", "--junit", "report.xml")
    (suite,) = read(Path("report.xml").read_bytes())

    assert ran.code == 3
    assert suite.get("errors") == suite.get("tests")
    assert "5 states" in properties(suite)["stopped"]


def test_an_unreached_property_is_a_failure() -> None:
    """Without requests, nothing is decided."""
    model = replace(paxos(nodes=2), requests=None)
    suite = suite_of("mute", record_of(model, explore(model)))

    assert [case.name for case in suite.with_outcome(CaseOutcome.FAILED)] == ["some decision"]
    assert suite.verdict == "UNREACHED"


def test_hostile_names_are_escaped() -> None:
    prop = replace(agreement, name=HOSTILE, description=f"{HOSTILE}\nand on.")
    model = replace(paxos(nodes=1), name=HOSTILE, properties=(prop,))
    suite = suite_of(HOSTILE, record_of(model, explore(model, max_states=1)))
    content = junit([suite])
    (root,) = read(content)
    (case, _) = root.iter("testcase")
    (error, _) = root.iter("error")

    assert root.get("name") == SHOWN
    assert case.get("name") == SHOWN
    assert error.get("message") == f"holds so far: {SHOWN}\nand on."
    assert all(byte >= 0x20 or byte == 0x0A for byte in content)


def test_a_report_that_cannot_be_written_is_rejected_before_the_search(paxiom: Run) -> None:
    assert "cannot write" in refused(paxiom("check", *SMALL, "--junit", "nowhere/report.xml"))


def test_a_suite_is_named_after_the_model_and_its_options(paxiom: Run) -> None:
    paxiom("check", "paxos", "--nodes=1", "--reference", "--junit", "report.xml")

    assert read(Path("report.xml").read_bytes())[0].get("name") == "paxos --nodes=1"


def test_an_obligation_is_a_case(paxiom: Run) -> None:
    ran = paxiom("prove", "consensus", "--audit", "--junit", "report.xml", "--json", "--quiet")
    (spec,) = json.loads(ran.out)["specs"]
    (suite,) = read(Path("report.xml").read_bytes())
    names = [case.attrib["name"] for case in suite.iter("testcase")]

    assert ran.code == 0
    assert names[: spec["obligations"]] == [each["name"] for each in spec["proofs"]]
    assert len(names) == len(spec["proofs"]) + len(spec["checks"]) + len(spec["audit"])
    assert (suite.get("failures"), suite.get("errors"), suite.get("skipped")) == ("0", "0", "0")
    assert properties(suite)["proved"] == str(spec["obligations"])


@pytest.mark.parametrize(
    ("verdict", "cross_check", "outcome"),
    [
        (ProofVerdict.PROVED, ProofVerdict.PROVED, CaseOutcome.PASSED),
        (ProofVerdict.PROVED, None, CaseOutcome.PASSED),
        (ProofVerdict.PROVED, ProofVerdict.UNKNOWN, CaseOutcome.UNKNOWN),
        (ProofVerdict.PROVED, ProofVerdict.REFUTED, CaseOutcome.FAILED),
        (ProofVerdict.UNKNOWN, None, CaseOutcome.UNKNOWN),
        (ProofVerdict.REFUTED, None, CaseOutcome.FAILED),
    ],
)
def test_a_proof_passes_only_if_every_solver_agrees(
    verdict: ProofVerdict, cross_check: ProofVerdict | None, outcome: CaseOutcome
) -> None:
    proof: Json = {
        "name": "p",
        "seconds": 0.1,
        "verdict": verdict,
        "cross_check": cross_check,
        "reason": "",
    }
    proof |= {"resources": 1, "seeds": 0, "cycle": [], "counterexample": []}
    spec: Json = {"name": "s", "verdict": verdict, "obligations": 2, "proved": 1, "seconds": 0.1}
    spec |= {"seeds": 0, "cross_check": False, "complete": False, "proofs": [proof]}
    suite = suite_of_spec(convert(spec, SpecProofs))

    assert [case.outcome for case in suite.cases] == [outcome, CaseOutcome.UNKNOWN]
    assert suite.cases[1].verdict == "interrupted"


@pytest.mark.thorough
def test_a_theorem_about_quorums_is_a_case(
    paxiom: Run,
) -> None:
    ran = paxiom("prove", "quorum", "--junit", "report.xml", "--json", "--quiet")
    quorums = json.loads(ran.out)["quorums"]
    (suite,) = read(Path("report.xml").read_bytes())
    names = [case.attrib["name"] for case in suite.iter("testcase")]

    assert ran.code == 0
    assert names == [each["name"] for each in quorums["theorems"]]
    assert (suite.get("failures"), suite.get("errors")) == ("0", "0")


@pytest.mark.parametrize(
    ("verdict", "outcome"),
    [
        ("proved", CaseOutcome.PASSED),
        ("unknown", CaseOutcome.UNKNOWN),
        ("refuted", CaseOutcome.FAILED),
        ("not tight", CaseOutcome.FAILED),
    ],
)
def test_a_theorem_passes_only_if_it_is_proved_and_tight(
    verdict: str, outcome: CaseOutcome
) -> None:
    theorem: Json = {"name": "t", "description": "T.", "statement": "2 > 1", "outcome": "proved"}
    theorem |= {"counterexample": "n = 1", "verdict": verdict, "seconds": 0.1, "cross_check": None}
    theorem |= {"source": "this test", "looser": []}
    quorums: Json = {"name": "quorum", "verdict": verdict, "seconds": 0.1, "cross_check": False}
    quorums |= {"expected": 1, "complete": True, "theorems": [theorem]}
    suite = suite_of_quorums(convert(quorums, QuorumProofs))
    (case,) = suite.cases

    assert case.outcome is outcome
    assert ("n = 1" in case.detail) == (outcome is not CaseOutcome.PASSED)
