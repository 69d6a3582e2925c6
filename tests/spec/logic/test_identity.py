"""Python decides ``is`` while a spec is built, so a proof must not rest on it."""

from enum import Enum
from typing import Any, ClassVar

import pytest

from paxiom import Verdict, prove
from paxiom.logic import FALSE, TRUE, Relation, Sort, Spec, action, forall, implies, safety, when


class Node(Sort):
    """A process."""


class Mode(Enum):
    """An option in plain Python."""

    SAFE = 1


class Lock(Spec):
    """A safe lock."""

    holds: Relation[Node]
    owner: Node

    def is_free(self, m: Node, n: Node) -> Any:
        del m, n
        return forall(Node, lambda other: ~self.holds(other))

    @action
    def take(self, m: Node, n: Node) -> Any:
        return when(self.is_free(m, n)).then(self.holds.add(n))

    @safety
    def exclusion(self, m: Node, n: Node) -> Any:
        return implies(self.holds(m) & self.holds(n), m == n)


class InAHelper(Lock):
    """Tests two variables."""

    def is_free(self, m: Node, n: Node) -> Any:
        return TRUE if m is n else super().is_free(m, n)


class Negated(Lock):
    """Tests a variable and a constant."""

    def is_free(self, m: Node, n: Node) -> Any:
        return super().is_free(m, n) if n is not self.owner else TRUE


class OfAFormula(Lock):
    """Tests two formulas."""

    def is_free(self, m: Node, n: Node) -> Any:
        return TRUE if self.holds(m) is TRUE else super().is_free(m, n)


class OfAResult(Lock):
    """Tests the formula that a method returns."""

    def is_free(self, m: Node, n: Node) -> Any:
        return TRUE if super().is_free(m, n) is False else super().is_free(m, n)


def same(one: Node, other: Node) -> Any:
    return TRUE if one is other else FALSE


class InAFunction(Lock):
    """Leaves the test to a function."""

    def is_free(self, m: Node, n: Node) -> Any:
        return same(m, n) | super().is_free(m, n)


class Configured(Lock):
    """Tests only plain values."""

    mode: ClassVar[object] = Mode.SAFE

    def is_free(self, m: Node, n: Node, limit: int | None = None) -> Any:
        return super().is_free(m, n) if self.mode is Mode.SAFE and limit is None else TRUE


@pytest.mark.parametrize(
    ("spec", "names"),
    [
        (Lock, []),
        (Configured, []),
        (InAHelper, ["is_free: m is n"]),
        (Negated, ["is_free: n is not self.owner"]),
        (OfAFormula, ["is_free: self.holds(m) is TRUE"]),
        (OfAResult, ["is_free: super().is_free(m, n) is False"]),
        (InAFunction, ["same: one is other"]),
    ],
)
def test_only_a_test_of_terms_or_formulas_is_a_finding(spec: type[Spec], names: list[str]) -> None:
    assert [name for name, _, _ in spec().system.findings] == names


def test_it_fails_the_proof_unless_it_is_accepted() -> None:
    class Meant(InAHelper):
        accepted_findings = ("is_free: m is n",)

    assert prove(InAHelper()).verdict is Verdict.VACUOUS
    assert prove(InAHelper(), accept=["is_free: m is n"]).verdict is Verdict.PROVED
    assert ("accepted", "is_free: m is n") in prove(Meant()).overview


def test_a_test_of_values_that_may_be_plain_is_a_warning() -> None:
    class Unknown(Lock):
        def is_like(self, mode, other):
            return mode is other

        def is_free(self, m: Node, n: Node) -> Any:
            return super().is_free(m, n) if self.is_like(Mode.SAFE, Mode.SAFE) else TRUE

    report = prove(Unknown())

    assert report.verdict is Verdict.PROVED
    assert [warning.name for warning in report.warnings] == ["is_like: mode is other"]
