"""``paxiom prove quorum``: theorems are proved and tight, and what is not is reported."""

import json
from dataclasses import replace

import pytest

from paxiom import Verdict, prove
from paxiom.proofs import quorum
from paxiom.proofs.prove import ProofOutcome
from paxiom.proofs.quorum import THEOREMS
from paxiom.proofs.quorum.counting import N, NamedSet, Statement, number
from paxiom.proofs.quorum.solving import Attempt
from paxiom.proofs.solving import SatResult
from support.helpers.command import Run

A, B = NamedSet("A"), NamedSet("B")
R, W = number("R"), number("W")
SLACK = Statement(
    "supermajorities intersect",
    "True, and more than is needed.",
    ((3 * A.size > 2 * N, 3 * B.size > 2 * N),),
    ((A & B).size >= 1,),
    "this test",
)


FALSE = Statement(
    "write quorums intersect",
    "If R + W > n, any two write quorums share a node: false.",
    ((A.size >= W, B.size >= W), (R + W > N,)),
    ((A & B).size >= 1,),
    "this test",
    (R >= 1, W >= 1, R <= N, W <= N),
)


def put(monkeypatch: pytest.MonkeyPatch, *theorems: Statement) -> None:
    """Replace the theorems in place, because a module that is imported later keeps the table."""
    for name in reversed([*THEOREMS]):  # so that they are restored in order
        monkeypatch.delitem(THEOREMS, name)
    for theorem in theorems:
        monkeypatch.setitem(THEOREMS, theorem.name, theorem)


@pytest.mark.thorough
def test_all_theorems_hold_and_are_tight(paxiom: Run) -> None:
    ran = paxiom("prove", "quorum", "--verbose")

    assert ran.code == 0
    assert ran.err == ""
    assert ran.out.startswith(
        "PROVED  quorum: 25 of 25 theorems proved by Z3 to be true and tight\n"
    )
    for name in THEOREMS:
        assert f"PROVED  {name}\n" in ran.out


@pytest.mark.thorough
def test_json_has_the_counterexample_of_each_looser_rule(paxiom: Run) -> None:
    ran = paxiom("prove", "quorum", "--cross-check", "--json")
    document = json.loads(ran.out)
    found = {
        each["name"]: [text for label, text in each["details"] if label == "tight"]
        for each in document["parts"]
    }

    assert ran.code == 0
    assert "proved by Z3 and cvc5" in document["summary"]
    assert list(found) == list(THEOREMS)
    for name, looser in found.items():
        assert len(looser) == len(THEOREMS[name].hypotheses)
        assert all(" is not enough: n=" in each for each in looser)
    assert found["majorities intersect"][0].endswith(": n=2, A={1}, B={2}")


@pytest.mark.parametrize(
    ("statement", "message"),
    [
        (SLACK, "not tight with 3|A| ≥ 2n ∧ 3|B| ≥ 2n for"),
        (FALSE, "refuted by n=2, R=2, W=1, A={1}, B={2}"),
    ],
)
def test_a_wrong_theorem_exits_with_1(
    paxiom: Run, monkeypatch: pytest.MonkeyPatch, statement: Statement, message: str
) -> None:
    put(monkeypatch, statement)
    ran = paxiom("prove", "consensus", "quorum")

    assert ran.code == 1
    assert message in " ".join(ran.out.split())


def test_an_unknown_answer_exits_with_3(paxiom: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    put(monkeypatch, THEOREMS["majorities intersect"])
    monkeypatch.setattr("paxiom.proofs.quorum.solving.satisfiability", lambda *_: SatResult.UNKNOWN)

    assert paxiom("prove", "quorum").code == 3


MAJORITIES = THEOREMS["majorities intersect"]


def test_a_later_hypothesis_of_a_later_theorem_must_be_tight(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    needless = (N >= 1,)
    loose = replace(MAJORITIES, name="loose", hypotheses=(*MAJORITIES.hypotheses, needless))
    put(monkeypatch, MAJORITIES, loose)

    report = prove("quorum", workers=1)

    assert [part.verdict for part in report.parts] == [Verdict.PROVED, Verdict.VIOLATED]
    assert report.verdict is Verdict.VIOLATED


def test_a_theorem_is_not_tight_if_z3_cannot_refute_a_weaker_one(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def only_the_theorem(statement: Statement, **_: bool) -> Attempt:
        outcome = ProofOutcome.PROVED if statement is MAJORITIES else ProofOutcome.UNKNOWN
        return Attempt(statement, outcome, 0.0, None, None)

    put(monkeypatch, MAJORITIES)
    monkeypatch.setattr(quorum, "prove", only_the_theorem)

    assert prove("quorum", workers=1).verdict is Verdict.INCOMPLETE


def test_cvc5_must_prove_a_theorem_too(monkeypatch: pytest.MonkeyPatch) -> None:
    pytest.importorskip("cvc5")
    put(monkeypatch, MAJORITIES)
    monkeypatch.setattr("paxiom.proofs.quorum.solving.by_cvc5", lambda _: SatResult.UNKNOWN)

    assert prove("quorum", cross_check=True, workers=1).verdict is Verdict.INCOMPLETE


def test_an_interrupted_proof_reports_partial_results(
    paxiom: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    def interrupted(*_: object, **__: object) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr(quorum, "prove", interrupted)
    ran = paxiom("prove", "quorum")

    assert ran.code == 130
    assert "0 of 25 theorems proved" in ran.out


def test_theorems_are_shown_as_mathematics(paxiom: Run) -> None:
    ran = paxiom("prove", "quorum", "--show")

    assert ran.code == 0
    assert "  majorities intersect: 2|A| > n ∧ 2|B| > n → |A ∩ B| ≥ 1" in ran.out.splitlines()
