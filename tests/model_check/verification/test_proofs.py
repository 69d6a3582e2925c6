"""The command ``paxiom prove``, and the function."""

import json
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from paxiom import UserError, Verdict, prove
from paxiom.model_check.verification import proofs as proving
from paxiom.proofs.prove import Options, Proof, prove_all
from paxiom.proofs.solving import SatResult
from paxiom.spec.abstract import SPECS
from paxiom.spec.abstract.consensus import Consensus
from paxiom.spec.logic.system import System
from support.helpers.command import Run, refused
from support.models.broken_specs import EagerPaxos

LOCK = '''
from paxiom.spec.logic.formulas import *
from paxiom.spec.logic.system import *

class Member(Sort):
    """A member."""

class Good(Spec):
    """One holder at a time."""

    holds: Relation[Member]

    @action
    def take(self, m: Member) -> Action:
        return when(forall(Member, lambda other: ~self.holds(other))).then(self.holds.add(m))

    @safety
    def exclusion(self, m: Member, other: Member) -> Formula:
        return implies(self.holds(m) & self.holds(other), m == other)

    @reachable("take")
    def taken(self, m: Member) -> Formula:
        return self.holds(m)

class Careless(Good):
    @action
    def take(self, m: Member) -> Action:
        return when().then(self.holds.add(m))

class Contradictory(Careless):
    @axiom
    def nobody_is_itself(self, m: Member) -> Formula:
        return m != m

class Lonely(Good):
    @axiom
    def alone(self, m: Member, other: Member) -> Formula:
        return m == other

    @safety
    def exclusion(self, m: Member) -> Formula:
        return implies(self.holds(m), self.seen(m))

    seen: Relation[Member]

    @action
    def take(self, m: Member) -> Action:
        return when().then(self.holds.add(m), self.seen.add(m))

class Taken(Good):
    def initial(self):
        return when().then(self.holds.arbitrary())

class Idle(Good):
    @action
    def take(self, m: Member) -> Action:
        return when(forall(Member, lambda other: ~self.holds(other)), m == m).then(
            self.holds.add(m)
        )

class Chained(Good):
    @safety
    def exclusion(self, m: Member, other: Member) -> Formula:
        return self.holds(m) and self.holds(other)

class Foreign(Good):
    @safety
    def exclusion(self, m: Member) -> Formula:
        return Relation("elsewhere", (Member,))(m)

class Empty(Spec):
    holds: Relation[Member]

class Raising(Good):
    @safety
    def exclusion(self, m: Member) -> Formula:
        raise BaseException("enough")

seven = 7
'''

AND_LINE = LOCK[: LOCK.index("self.holds(m) and")].count("\n") + 1


@pytest.fixture
def lock(tmp_path: Path) -> str:
    """Write the specs of this module to a file."""
    (tmp_path / "lock.py").write_text(LOCK)
    return "lock.py"


def one_line(out: str) -> str:
    """Return what was printed as one line."""
    return " ".join(out.split())


def test_a_proved_spec_exits_with_0(paxiom: Run) -> None:
    ran = paxiom("prove", "consensus", "replicated-log")

    assert ran.code == 0
    assert ran.err == ""
    assert [line for line in ran.out.splitlines() if line.startswith("PROVED")] == [
        "PROVED  2 claims: 2 proved",
        "PROVED  consensus: 6 of 6 obligations proved by Z3",
        "PROVED  replicated-log: 2 of 2 obligations proved by Z3",
    ]
    assert "assumed the axioms; induction over steps" in one_line(ran.out)


def test_a_missing_guard_is_shown_by_a_counterexample_to_induction(paxiom: Run, lock: str) -> None:
    ran = paxiom("prove", f"{lock}:Careless")
    shown = one_line(ran.out)

    assert ran.code == 1
    assert shown.startswith(f"VIOLATED {lock}:Careless: 1 of 2 obligations proved")
    assert "PROVED" not in shown
    assert "VIOLATED take: exclusion: not inductive" in shown
    assert "it may be unreachable" in shown
    assert "elements member0, member1" in shown
    assert "changes + holds(member" in shown
    assert "violates exclusion: ∀ m: Member, other: Member." in shown


def test_a_bad_initial_state_is_not_called_unreachable(paxiom: Run, lock: str) -> None:
    shown = one_line(paxiom("prove", f"{lock}:Taken").out)

    assert "VIOLATED initially: exclusion: false initially This is an initial state" in shown
    assert "unreachable" not in shown


def test_inconsistent_axioms_prove_nothing(lock: str, paxiom: Run) -> None:
    report = prove(f"{lock}:Contradictory")

    assert paxiom("prove", f"{lock}:Contradictory").code == 1
    assert report.verdict is Verdict.VACUOUS
    assert report.summary.startswith("2 of 2 obligations proved")
    assert report.summary.endswith("axioms and initial state: impossible")
    assert {each.verdict for each in report.parts[2:]} == {Verdict.VACUOUS}


@pytest.mark.thorough
def test_a_strict_proof_with_a_warning_fails_unless_it_is_accepted(paxiom: Run, lock: str) -> None:
    ran = paxiom("prove", f"{lock}:Lonely", "--strict")

    assert ran.code == 1
    assert "the axioms do not allow two elements of Member" in " ".join(ran.out.split())
    assert paxiom("prove", f"{lock}:Lonely", "--strict", "--accept", "single Member").code == 0
    assert paxiom("prove", f"{lock}:Good", "--strict").code == 0


def test_an_audit_fails_if_no_proof_needs_a_guard(paxiom: Run, lock: str) -> None:
    good = paxiom("prove", f"{lock}:Good", "--audit")

    assert good.code == 0
    assert "audit of safety exclusion: no other proof assumes it" in one_line(good.out)

    ran = paxiom("prove", f"{lock}:Idle", "--audit")

    assert ran.code == 1
    assert "VIOLATED audit of guard take[2]: no proof needs it formula m = m" in one_line(ran.out)


def test_json_has_everything_about_a_spec(paxiom: Run, lock: str) -> None:
    ran = paxiom("prove", f"{lock}:Good", f"{lock}:Careless", "--json")
    good, careless = json.loads(ran.out)["parts"]
    names = [each["name"] for each in good["parts"]]

    assert (good["verdict"], careless["verdict"]) == ("PROVED", "VIOLATED")
    assert names[:2] == ["initially: exclusion", "take: exclusion"]
    assert names[-1] == "possible: reachable: taken"
    assert {each["verdict"] for each in good["parts"]} == {"PROVED"}
    found = dict(careless["parts"][1]["overview"])
    assert found["step"].startswith("take(m = ")
    assert found["violates"].startswith("exclusion: ")
    assert found["state before"].count("holds(") == 1
    assert found["changes"].count("holds(") == 1


def test_further_seeds_and_cvc5_are_used(
    paxiom: Run, lock: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    proofs: list[Proof] = []

    def recorded(system: System, how: Options) -> Iterator[Proof]:
        proofs.extend(prove_all(system, how))
        return iter(proofs)

    monkeypatch.setattr(proving, "prove_all", recorded)
    ran = paxiom("prove", f"{lock}:Good", "--cross-check", "--repeats", "2", "--verbose")

    assert ran.code == 0
    assert "2 of 2 obligations proved by Z3 and cvc5" in ran.out
    assert "seeds 2 more for each proof" in one_line(ran.out)
    assert [(each.cross_check, each.seeds) for each in proofs] == [(SatResult.UNSAT, 2)] * 2


def test_a_spec_is_shown_as_mathematics(paxiom: Run, lock: str) -> None:
    ran = paxiom("prove", f"{lock}:Good", "--show")

    assert ran.code == 0
    assert "  when  ∀ other: Member. ¬holds(other)" in ran.out.splitlines()
    assert "obligations" not in ran.out


def test_an_interrupted_proof_reports_partial_results(
    paxiom: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    def one_only(system: System, how: Options) -> Iterator[Proof]:
        yield next(prove_all(system, how))
        raise KeyboardInterrupt

    monkeypatch.setattr(proving, "prove_all", one_only)
    ran = paxiom("prove", "consensus", "paxos")

    assert ran.code == 130
    assert "1 of 6 obligations proved by Z3, but the rest: interrupted" in one_line(ran.out)
    assert "paxos" not in ran.out


# --- from Python -------------------------------------------------------------------------------


def test_an_instance_is_proved_as_the_command_proves_its_name(paxiom: Run) -> None:
    report = prove(Consensus())

    assert report.verdict is Verdict.PROVED
    assert f"{report}\n" == paxiom("prove", "consensus").out


@pytest.mark.thorough
def test_several_specs_have_the_worst_of_their_verdicts() -> None:
    report = prove("consensus", EagerPaxos())

    assert [each.verdict for each in report.parts] == [Verdict.PROVED, Verdict.VIOLATED]
    assert not report
    assert report.parts[1].violated == "cast: proposal is safe"


@pytest.mark.parametrize("wrong", [Consensus, 7, None, ["consensus"]], ids=repr)
def test_only_a_spec_or_its_name_is_proved(wrong: Any) -> None:
    with pytest.raises(UserError, match="expected an instance of a Spec, or its name, not "):
        prove(wrong)


# --- rejections --------------------------------------------------------------------------------


def test_an_unknown_name_is_rejected_with_the_known_ones(paxiom: Run) -> None:
    message = refused(paxiom("prove", "raxos"))

    assert "there is no spec 'raxos'" in message
    for name in SPECS:
        assert name in message


@pytest.mark.parametrize(
    ("name", "message"),
    [
        ("Chained", f"line {AND_LINE}: LogicError: a formula has no truth"),
        ("Foreign", "Foreign uses elsewhere(Member), which it does not declare"),
        ("Empty", "has nothing to prove: mark a method with @safety"),
        ("Raising", "BaseException: enough"),
        ("seven", "is a value of type int, not a subclass of Spec"),
        ("Missing", "has no 'Missing'; it defines Good, Careless"),
    ],
)
def test_a_wrong_spec_is_rejected(paxiom: Run, lock: str, name: str, message: str) -> None:
    assert message in refused(paxiom("prove", f"{lock}:{name}"))


def test_a_missing_file_is_rejected(paxiom: Run) -> None:
    assert "cannot read nowhere.py: No such file" in refused(paxiom("prove", "nowhere.py:Spec"))


def test_a_missing_cvc5_is_reported(paxiom: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "cvc5", None)

    assert "pip install cvc5" in refused(paxiom("prove", "consensus", "--cross-check"))
