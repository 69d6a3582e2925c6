"""The proof of Zyzzyva, and that it needs each part of the repaired view change.

The audit removes the guards one by one (test_audit.py). The tests here weaken ``outranks``.
"""

from collections.abc import Callable

import pytest

from paxiom.proofs.obligations import obligations
from paxiom.proofs.prove import Options, ProofOutcome, prove, prove_all
from paxiom.proofs.solving import SatResult
from paxiom.spec.abstract.consensus import Value
from paxiom.spec.abstract.zyzzyva import Node, View, Zyzzyva
from paxiom.spec.logic.formulas import Formula, exists, forall, implies

pytestmark = pytest.mark.thorough

Rivals = Callable[[View], Formula]


@pytest.mark.parametrize("cross_check", [False, pytest.param(True, marks=pytest.mark.slow)])
def test_zyzzyva_is_proved_in_epr(*, cross_check: bool) -> None:
    proofs = list(prove_all(Zyzzyva().system, Options(cross_check=cross_check)))

    assert len(proofs) == 11 + 4 * 11
    assert {each.outcome for each in proofs} == {ProofOutcome.PROVED}
    assert {each.cross_check for each in proofs} == {SatResult.UNSAT if cross_check else None}
    assert not any(each.cycle for each in proofs)


class AcceptsOldCertificates(Zyzzyva):
    """The published rule: a certificate counts regardless of its view."""

    def outranks(self, w: View, v: Value, evidence: View, has_rival: Rivals) -> Formula:
        has_certificate = (evidence < w) & self.is_certified(evidence, v)
        return super().outranks(w, v, evidence, has_rival) | has_certificate


class AcceptsOrdersOfTheSameView(Zyzzyva):
    """An order beats a certificate of its own view."""

    def outranks(self, w: View, v: Value, evidence: View, has_rival: Rivals) -> Formula:
        has_order = exists(Node, lambda m: self.executed(m, evidence, v))
        none_is_later = forall(View, lambda u: implies(has_rival(u), u <= evidence))
        return super().outranks(w, v, evidence, has_rival) | (has_order & none_is_later)


class AcceptsOrdersOfByzantineNodes(Zyzzyva):
    """A later order counts although no honest node has executed it."""

    def outranks(self, w: View, v: Value, evidence: View, has_rival: Rivals) -> Formula:
        all_are_earlier = forall(View, lambda u: implies(has_rival(u), u < evidence))
        return super().outranks(w, v, evidence, has_rival) | ((evidence < w) & all_are_earlier)


@pytest.mark.parametrize(
    "spec", [AcceptsOldCertificates, AcceptsOrdersOfTheSameView, AcceptsOrdersOfByzantineNodes]
)
def test_a_weaker_ranking_lets_another_request_follow_one_that_may_complete(
    spec: type[Zyzzyva],
) -> None:
    system = spec().system
    name = "execute: superseded is not slow"
    (obligation,) = (each for each in obligations(system) if each.name == name)

    assert prove(system, obligation).outcome is ProofOutcome.REFUTED
