"""The command ``paxiom prove``."""

import json
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from paxiom.model_check.analyses.chain import specs as proving
from paxiom.proofs.prove import Options, Proof, prove_all
from paxiom.spec.abstract import SPECS
from paxiom.spec.logic.system import System
from support.command import Run, refused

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
    heads, *rows = ran.out.splitlines()[:3]
    assert heads.split()[:4] == ["spec", "obligations", "proved", "time"]
    assert [row.split()[:3] for row in rows] == [
        ["consensus", "6", "6"],
        ["replicated-log", "2", "2"],
    ]
    assert "PROVED consensus, replicated-log: every proof obligation holds" in one_line(ran.out)
    assert "Assumed: the axioms; induction over steps" in one_line(ran.out)


def test_a_missing_guard_is_shown_by_a_counterexample_to_induction(paxiom: Run, lock: str) -> None:
    ran = paxiom("prove", f"{lock}:Careless")
    shown = one_line(ran.out)

    assert ran.code == 1
    assert "REFUTED" in shown
    assert "PROVED" not in shown
    assert "refuted take: exclusion" in shown
    assert "Possibly unreachable" in shown
    assert "elements member0, member1" in shown
    assert "changes + holds(member" in shown
    assert "violates exclusion: ∀ m: Member, other: Member." in shown


def test_a_bad_initial_state_is_not_called_unreachable(paxiom: Run, lock: str) -> None:
    shown = one_line(paxiom("prove", f"{lock}:Taken").out)

    assert "refuted initially: exclusion This is an initial state" in shown
    assert "unreachable" not in shown


def test_inconsistent_axioms_prove_nothing(paxiom: Run, lock: str) -> None:
    ran = paxiom("prove", f"{lock}:Contradictory", "--json")
    (spec,) = json.loads(ran.out)["specs"]

    assert ran.code == 1
    assert spec["proved"] == spec["obligations"]
    assert spec["verdict"] == "vacuous"
    assert {each["possible"] for each in spec["checks"]} == {False}
    assert "impossible: axioms and initial state" in one_line(
        paxiom("prove", f"{lock}:Contradictory").out
    )


def test_an_audit_fails_if_no_proof_needs_a_guard(paxiom: Run, lock: str) -> None:
    good = paxiom("prove", f"{lock}:Good", "--audit")

    assert good.code == 0
    assert "goal only safety exclusion" in one_line(good.out)

    ran = paxiom("prove", f"{lock}:Idle", "--audit")

    assert ran.code == 1
    assert "wrong guard take[1]: m = m" in one_line(ran.out)


def test_json_has_everything_about_a_spec(paxiom: Run, lock: str) -> None:
    good, careless = json.loads(paxiom("prove", f"{lock}:Good", f"{lock}:Careless", "--json").out)[
        "specs"
    ]

    assert good["verdict"] == "proved"
    assert good["audit"] == []
    assert [each["name"] for each in good["proofs"]] == ["initially: exclusion", "take: exclusion"]
    assert [each["verdict"] for each in good["proofs"]] == ["proved", "proved"]
    assert [each["name"] for each in good["checks"]][-1] == "reachable: taken"
    found = dict(careless["proofs"][1]["counterexample"])
    assert found["step"].startswith("take(m = ")
    assert found["violates"].startswith("exclusion: ")
    assert found["state before"].count("holds(") == 1
    assert found["changes"].count("holds(") == 1


def test_further_seeds_and_cvc5_are_counted(paxiom: Run, lock: str) -> None:
    ran = paxiom("prove", f"{lock}:Good", "--cross-check", "--seeds", "2", "--json")
    (spec,) = json.loads(ran.out)["specs"]

    assert ran.code == 0
    assert [each["cross_check"] for each in spec["proofs"]] == ["proved", "proved"]
    assert [each["seeds"] for each in spec["proofs"]] == [2, 2]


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
    assert "1 of 6 obligations tried before Ctrl-C" in one_line(ran.out)
    assert "paxos" not in ran.out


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

    assert "pip install 'paxiom[cvc5]'" in refused(paxiom("prove", "consensus", "--cross-check"))
