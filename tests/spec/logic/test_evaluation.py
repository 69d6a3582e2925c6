"""Evaluation and substitution, for shapes that the gate's few random formulas may lack."""

import pytest

from paxiom.logic import (
    FALSE,
    Action,
    Formula,
    Function,
    Relation,
    Rigid,
    Sort,
    Spec,
    action,
    axiom,
    iff,
    safety,
    when,
)
from paxiom.spec.logic.formulas import Exists, Update
from paxiom.spec.logic.rewriting import rewritten
from paxiom.spec.logic.structure import FalseAxiomError, Rows, Scope


class Digit(Sort):
    """One of 0, 1 and 2."""


class Digits(Spec):
    """Marks odd digits. Of 0, 1 and 2, only 1 is odd."""

    odd: Rigid[Digit]
    less: Rigid[Digit, Digit]
    larger: Function[Digit, Digit, Digit]
    zero: Digit
    marked: Relation[Digit]

    @axiom
    def zero_is_even(self) -> Formula:
        return ~self.odd(self.zero)

    @axiom
    def nothing_is_less_than_zero(self, d: Digit) -> Formula:
        return ~self.less(d, self.zero)

    @action
    def mark(self, d: Digit) -> Action:
        return when(~self.marked(d), self.odd(d)).then(self.marked.add(d))

    @safety
    def zero_is_unmarked(self) -> Formula:
        return ~self.marked(self.zero)


S = Digits()
X, Y = map(Digit, "xy")
UNMARKED = (frozenset[tuple[int, ...]](),)


def digits(odd: Rows = frozenset({(1,)})) -> Scope:
    less = frozenset({(0, 1), (0, 2), (1, 2)})
    larger: dict[tuple[int, ...], int] = {(a, b): max(a, b) for a in range(3) for b in range(3)}
    rigid = {"odd": odd, "less": less}
    return Scope(S.system, {Digit: 3}, rigid, {"larger": larger, "zero": {(): 0}})


def satisfying(formula: Formula) -> set[int]:
    """Return the values of X for which a formula holds."""
    return {digit for (digit,) in digits().rows_where((X,), formula)(UNMARKED)}


@pytest.mark.parametrize(
    ("formula", "expected"),
    [
        (iff(S.odd(X), FALSE), {0, 2}),
        (S.marked(X) | S.odd(X) | (S.zero == X), {0, 1}),
        (S.odd(S.larger(S.zero, X)), {1}),
        (Exists((Y,), S.less(Y, S.larger(Y, X))), {1, 2}),
    ],
    ids=["false", "a third disjunct", "a second argument", "a variable beside a function of it"],
)
def test_a_formula_holds_for_the_right_elements(formula: Formula, expected: set[int]) -> None:
    assert satisfying(formula) == expected


def test_a_quantifier_does_not_capture_a_substituted_variable() -> None:
    assert satisfying(rewritten(Exists((X,), S.less(X, Y)), terms={Y: X})) == {1, 2}


def test_a_bound_variable_is_not_substituted() -> None:
    assert satisfying(rewritten(Exists((X,), S.odd(X)), terms={X: S.zero})) == {0, 1, 2}


def test_an_action_is_enabled_only_if_its_last_guard_holds_too() -> None:
    mark = digits().actions["mark"]

    assert [digit for digit in range(3) if mark.enabled(UNMARKED, digit)] == [1]


def test_an_instance_must_satisfy_the_first_of_several_axioms() -> None:
    with pytest.raises(FalseAxiomError, match="zero is even"):
        digits(odd=frozenset({(0,)}))


def test_a_relation_that_starts_as_a_disjunction_does_not_start_empty() -> None:
    class Premarked(Digits):
        def initial(self) -> tuple[Update, ...]:
            return (self.marked.becomes(lambda d: self.odd(d) | self.less(self.zero, d)),)

    assert S.system.starts_empty("marked")
    assert not Premarked().system.starts_empty("marked")
