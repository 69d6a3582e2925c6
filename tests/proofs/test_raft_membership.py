"""Raft with membership changes is safe for any number of servers, terms and changes."""

import pytest

from paxiom.proofs.audit import audit
from paxiom.proofs.obligations import obligations
from paxiom.proofs.prove import Options, ProofOutcome, prove, prove_all
from paxiom.proofs.solving import SatResult
from paxiom.spec.abstract.raft_membership import RaftMembership

HEART = (  # of the proof
    "elect: election safety",
    "elect: leader completeness",
    "change: unpassed logs have adjacent configurations",
    "commit: leader completeness",
    "commit: quorums of a passed log have a bound server",
    "apply: state machine safety",
)


@pytest.mark.thorough
def test_the_heart_of_the_proof_is_in_epr() -> None:
    system = RaftMembership().system
    proofs = [prove(system, each) for each in obligations(system) if each.name in HEART]

    assert [each.outcome for each in proofs] == [ProofOutcome.PROVED] * len(HEART)
    assert not any(each.cycle for each in proofs)


@pytest.mark.slow  # minutes
def test_everything_is_proved_by_both_solvers() -> None:
    proofs = list(prove_all(RaftMembership().system, Options(cross_check=True)))

    assert len(proofs) == 13 * 66
    assert {each.outcome for each in proofs} == {ProofOutcome.PROVED}
    assert {each.cross_check for each in proofs} == {SatResult.UNSAT}
    assert not any(each.cycle for each in proofs)


@pytest.mark.slow  # minutes
def test_all_guards_and_axioms_are_needed_but_those_declared_unneeded() -> None:
    """Each omission breaks a proof by a counterexample."""
    found = [each for each in audit(RaftMembership().system) if each.kind in ("guard", "axiom")]
    unneeded = {each.name for each in found if each.answer is not SatResult.SAT}

    assert all(each.as_declared for each in found)
    assert unneeded == {"grant[1]", "elect[1]", "apply[3]", "apply[4]"}
