"""JUnit reports of searches and proofs."""

import json
import re
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any
from xml.etree import ElementTree as ET

import pytest

from paxiom import Delivery, Network, Report, Verdict, check, prove
from paxiom.model_check.base.layout import bulleted
from paxiom.model_check.report.junit import junit, metadata
from paxiom.model_check.report.report import all_of
from paxiom.model_check.verification import proofs
from paxiom.proofs import quorum
from paxiom.proofs.prove import Proof, ProofOutcome, prove_all
from paxiom.proofs.solving import SatResult
from paxiom.spec.properties.consensus import agreement
from support.helpers.checkout import SOURCE
from support.helpers.command import Run, refused
from support.models.fault_free import paxos
from support.oracles.junit_schema import read

pytestmark = pytest.mark.thorough

SMALL = ("paxos", "--nodes", "2", "--ballots", "1", "--crashes", "0", "--reference")
EXAMPLE = SOURCE / "examples" / "consensus" / "two_phase_commit.py"
HOSTILE = "a<b>&\"'\x00\x1b[31m\ud800\ufffe]]>\N{RIGHT-TO-LEFT OVERRIDE}é"
SHOWN = "a<b>&\"'\\x00\\x1b[31m\\ud800\\ufffe]]>\\u202eé"


def properties(suite: ET.Element) -> dict[str, str]:
    return {each.attrib["name"]: each.attrib["value"] for each in suite.iter("property")}


def test_a_model_that_holds_is_a_suite_that_passes(paxiom: Run) -> None:
    ran = paxiom("check", *SMALL, "--junit", "report.xml")
    (suite,) = read(Path("report.xml").read_bytes())
    model = paxos(nodes=2, ballots=1, network=Network(delivery=Delivery.DUPLICATING))
    expected = check(model, reference=True).counts
    known = properties(suite)

    assert ran.code == 0
    assert ran.out.startswith("HOLDS")
    assert suite.get("name") == "paxos --nodes 2 --ballots 1 --crashes 0"
    assert [case.get("name") for case in suite.iter("testcase")] == [
        "agreement",
        "validity",
        "integrity",
        "some decision",
        "no handler raises",
    ]
    assert (suite.get("failures"), suite.get("errors"), suite.get("skipped")) == ("0", "0", "0")
    assert known["verdict"] == "HOLDS"
    assert expected
    assert known["states"] == str(expected.states)
    assert known["transitions"] == str(expected.transitions)
    assert known["depth"] == str(expected.depth)
    assert known["explorer"] == "reference"
    assert known["bound"].startswith("ballots <= 1 (pruned ")
    assert known["network"].startswith("messages may be reordered, duplicated or delayed")


def test_a_violation_is_one_failure_with_its_trace(paxiom: Run) -> None:
    """The other properties are skipped: they were not decided."""
    ran = paxiom("check", f"{EXAMPLE}:broken", "--reference", "--junit", "report.xml")
    (suite,) = read(Path("report.xml").read_bytes())
    cases = {case.attrib["name"]: case for case in suite.iter("testcase")}
    (failure,) = suite.iter("failure")

    assert ran.code == 1
    assert failure in cases["atomicity"]
    assert failure.get("message") == "VIOLATED: No node commits while another aborts."
    assert failure.text is not None
    assert ": atomicity, after 8 steps" in " ".join(failure.text.split())
    assert failure.text.partition("\n\n")[2] in ran.out
    assert {name for name, case in cases.items() if case.find("skipped") is not None} == {
        "finality",
        "commitment",
        "no handler raises",
    }
    lines = EXAMPLE.read_text().splitlines()
    file, _, line = properties(suite)["source"].rpartition(":")
    assert file == str(EXAMPLE)
    assert lines[int(line) - 1].lstrip().startswith("return ")
    assert re.findall(r"two_phase_commit\.py:(\d+)", ran.out)[-1] == line  # the last step's


def test_an_incomplete_search_has_errors_and_no_passed_case(paxiom: Run) -> None:
    ran = paxiom("check", *SMALL, "--max-states", "5", "--junit", "report.xml")
    (suite,) = read(Path("report.xml").read_bytes())

    assert ran.code == 3
    assert suite.get("errors") == suite.get("tests")
    assert "5 states" in properties(suite)["stopped"]


def test_an_unreached_property_is_a_failure() -> None:
    """Without requests, nothing is decided."""
    model = replace(paxos(nodes=2), requests=None)
    (suite,) = read(junit(check(model, reference=True)))
    failed = [case for case in suite.iter("testcase") if case.find("failure") is not None]

    assert [case.get("name") for case in failed] == ["some decision"]
    assert properties(suite)["verdict"] == "VACUOUS"


def test_hostile_names_are_escaped() -> None:
    prop = replace(agreement, name=HOSTILE, description=f"{HOSTILE}\nand on.")
    model = replace(paxos(nodes=1), name=HOSTILE, properties=(prop,))
    content = junit(check(model, reference=True, max_states=1))
    (root,) = read(content)
    (case, _) = root.iter("testcase")
    (error, _) = root.iter("error")

    assert root.get("name") == SHOWN
    assert case.get("name") == SHOWN
    assert error.get("message") == f"INCOMPLETE: not violated so far: {SHOWN}\nand on."
    assert all(byte >= 0x20 or byte == 0x0A for byte in content)


def test_a_report_that_cannot_be_written_is_rejected_before_the_search(paxiom: Run) -> None:
    assert "cannot write" in refused(paxiom("check", *SMALL, "--junit", "nowhere/report.xml"))


def test_a_suite_is_named_after_the_model_and_its_options(paxiom: Run) -> None:
    paxiom("check", "paxos", "--nodes=1", "--reference", "--junit", "report.xml")

    assert read(Path("report.xml").read_bytes())[0].get("name") == "paxos --nodes=1"


@pytest.mark.parametrize("words", ["consensus --audit", "quorum"])
def test_each_obligation_or_theorem_is_a_case(paxiom: Run, words: str) -> None:
    ran = paxiom("prove", *words.split(), "--junit", "report.xml", "--json", "--quiet")
    (suite,) = read(Path("report.xml").read_bytes())
    names = [case.attrib["name"] for case in suite.iter("testcase")]

    assert ran.code == 0
    assert len(names) > 1
    assert names == [each["name"] for each in json.loads(ran.out)["parts"]]
    assert (suite.get("failures"), suite.get("errors"), suite.get("skipped")) == ("0", "0", "0")


@pytest.mark.parametrize(
    ("z3", "cvc5", "problems"),
    [
        (ProofOutcome.PROVED, SatResult.UNSAT, []),
        (ProofOutcome.PROVED, None, []),
        (ProofOutcome.PROVED, SatResult.UNKNOWN, ["error"]),
        (ProofOutcome.PROVED, SatResult.SAT, ["failure"]),
        (ProofOutcome.UNKNOWN, None, ["error"]),
        (ProofOutcome.REFUTED, None, ["failure"]),
    ],
)
def test_a_proof_passes_only_if_every_solver_agrees(
    z3: ProofOutcome, cvc5: SatResult | None, problems: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    def answered(*arguments: Any) -> Iterator[Proof]:
        return (replace(each, outcome=z3, cross_check=cvc5) for each in prove_all(*arguments))

    monkeypatch.setattr(proofs, "prove_all", answered)
    (suite,) = read(junit(prove("consensus")))

    assert [each.tag for each in next(suite.iter("testcase"))] == problems


@pytest.mark.parametrize(
    ("own", "weakened", "problems"),
    [
        (ProofOutcome.PROVED, ProofOutcome.REFUTED, []),
        (ProofOutcome.UNKNOWN, ProofOutcome.REFUTED, ["error"]),
        (ProofOutcome.REFUTED, ProofOutcome.REFUTED, ["failure"]),
        (ProofOutcome.PROVED, ProofOutcome.PROVED, ["failure"]),
    ],
)
def test_a_theorem_passes_only_if_it_is_proved_and_tight(
    own: ProofOutcome, weakened: ProofOutcome, problems: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    theorem = next(iter(quorum.THEOREMS.values()))
    refuted = quorum.prove(theorem.weakened(0))

    def answered(statement: object, **_: object) -> object:
        return replace(refuted, outcome=own if statement is theorem else weakened)

    monkeypatch.setattr(quorum, "THEOREMS", {theorem.name: theorem})
    monkeypatch.setattr(quorum, "prove", answered)
    (case,) = read(junit(prove("quorum")))[0].iter("testcase")

    assert [each.tag for each in case] == problems
    assert all("refuted by" in (each.text or "") for each in case)


def test_an_interrupted_proof_has_an_error() -> None:
    def interrupted() -> Iterator[Report]:
        yield Report(name="first", verdict=Verdict.PROVED)
        raise KeyboardInterrupt

    (suite,) = read(junit(all_of("spec", interrupted())))

    assert (suite.get("tests"), suite.get("errors")) == ("2", "1")


def test_a_property_has_no_bullets() -> None:
    report = Report(
        name="m", verdict=Verdict.HOLDS, overview=tuple(bulleted("assumed", ["a", "b"]))
    )

    assert metadata(report)["assumed"] == "a; b"


@pytest.mark.parametrize(
    ("command", "name"),
    [
        ("simulate --walks 2", "paxos --nodes 1"),
        ("simulate --walks 2 --without some-decision", "paxos --nodes 1 --without some-decision"),
        ("verify --no-cross-check", "paxos --nodes 1"),
    ],
)
def test_every_command_names_the_options_of_its_model(paxiom: Run, command: str, name: str) -> None:
    verb, *options = command.split()
    paxiom(verb, "paxos", "--nodes", "1", *options, "--junit", "report.xml")
    suites = read(Path("report.xml").read_bytes())

    assert {str(suite.get("name"))[: len(name)] for suite in suites} == {name}
