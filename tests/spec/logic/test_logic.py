"""The spec language: what it rejects, and how it prints formulas."""

from collections.abc import Callable
from typing import ClassVar

import pytest

from paxiom.spec.logic.formulas import (
    ForAll,
    Formula,
    Function,
    LogicError,
    Ordered,
    Relation,
    Sort,
    Variable,
    exists,
    forall,
    if_else,
    iff,
    implies,
    quantified,
)
from paxiom.spec.logic.system import Action, Spec, action, safety, when
from paxiom.spec.logic.text import text


class Node(Sort):
    """A node."""


class Round(Ordered):
    """A round."""


M, N = Node("m"), Node("n")
R, S, T = Round("r"), Round("s"), Round("t")
UP: Relation[Node] = Relation("up", (Node,))
VOTE: Relation[Node, Round] = Relation("vote", (Node, Round))


@pytest.mark.parametrize(
    "write",
    [
        lambda: UP(M) and UP(N),
        lambda: UP(M) or UP(N),
        lambda: not UP(M),
        lambda: R < S < T,
        lambda: 1 if UP(M) else 2,
    ],
)
def test_python_connectives_are_rejected(write: Callable[[], object]) -> None:
    with pytest.raises(LogicError, match="write a & b"):
        write()


def test_formulas_cannot_be_compared() -> None:
    with pytest.raises(LogicError, match="iff"):
        _ = UP(M) == UP(N)


@pytest.mark.parametrize(
    ("write", "message"),
    [
        (lambda: UP(R), "r is not a term of sort Node"),
        (lambda: M == R, "r is not a term of sort Node"),
        (lambda: R <= M, "m is not a term of sort Round"),
        (lambda: R < M, "m is not a term of sort Round"),
        (lambda: R >= 0, "0 is not a term of sort Round"),
        (lambda: Variable("top", (), Round) > R, r"apply it, as in top\(\)"),
        (lambda: if_else(UP(M), R, R) <= R, "only a Variable can be set"),
        (lambda: when(UP), r"up is not a formula: apply it, as in up\(...\)"),
        (lambda: when().then(M == N), "a formula is not an update"),
        (lambda: UP.becomes(UP(M)), "a formula is not a lambda"),
        (lambda: VOTE(N), "vote takes 2 terms, not 1"),
        (lambda: UP.add(M, N), "up takes 1 term, not 2"),
        (lambda: implies(UP(M), True), "True is not a formula"),  # noqa: FBT003
        (lambda: quantified(ForAll, Node, Node, lambda n: ~UP(n)), "but got 2"),
        (lambda: when().then(UP.add(M), UP.remove(M)), "two updates of up"),
    ],
)
def test_terms_of_the_wrong_sort_are_rejected(write: Callable[[], object], message: str) -> None:
    with pytest.raises(LogicError, match=message):
        write()


def test_an_unbound_variable_is_rejected() -> None:
    class Loose(Spec):
        up: Relation[Node]

        @safety
        def all_up(self) -> Formula:
            return self.up(M)

    with pytest.raises(LogicError, match="no parameter or quantifier binds the variable m"):
        _ = Loose().system


class Stranger(Sort):
    """A sort that no spec here declares."""


FIRST: Function[Node] = Function("first", (), Node)


def test_undeclared_symbols_are_rejected() -> None:
    class OfStrangers(Spec):
        up: Relation[Node]

        @action
        def visit(self, s: Stranger) -> Action:
            return when().then()

    class AmongStrangers(Spec):
        up: Relation[Node]

        @safety
        def alone(self) -> Formula:
            return forall(Stranger, lambda s: s != s)  # noqa: PLR0124 - there is none

    class OfAnotherVote(Spec):
        up: Relation[Node]

        @action
        def start(self, n: Node) -> Action:
            return when(exists(Round, lambda r: VOTE(n, r))).then(self.up.add(n))

    class OfTheFirst(Spec):
        up: Relation[Node]

        @safety
        def leads(self) -> Formula:
            return self.up(FIRST())

    class ChangesAnother(Spec):
        up: Relation[Node]

        @action
        def start(self, n: Node, r: Round) -> Action:
            return when().then(VOTE.add(n, r))

    for made, message in {
        OfStrangers: "OfStrangers uses Stranger",
        AmongStrangers: "AmongStrangers uses Stranger",
        OfAnotherVote: "OfAnotherVote uses Round",
        OfTheFirst: "OfTheFirst uses first",
        ChangesAnother: "ChangesAnother.start updates vote, which is not one of its relations",
    }.items():
        with pytest.raises(LogicError, match=message):
            _ = made().system


def test_a_second_then_keeps_the_updates_of_the_first() -> None:
    assert list(when().then(UP.add(N)).then(VOTE.add(N, R)).updates) == ["up", "vote"]


def test_an_action_must_return_an_action() -> None:
    class NoStep(Spec):
        up: Relation[Node]

        @action
        def start(self, n: Node) -> Action:
            return self.up(n)

    with pytest.raises(LogicError, match=r"NoStep\.start must return when"):
        _ = NoStep().system


class Starts(Spec):
    """One action with one guard."""

    up: Relation[Node]

    @safety
    def nobody_is_up(self, n: Node) -> Formula:
        return ~self.up(n)

    @action
    def start(self, n: Node) -> Action:
        return when(~self.up(n)).then(self.up.add(n))


@pytest.mark.parametrize(
    ("unneeded", "message"),
    [
        ({"start": (2,)}, "unneeded lists guard 2 of start, which has 1"),
        ({"start": (0,)}, "unneeded lists guard 0 of start, which has 1 guard, numbered from 1"),
        ({"stop": (1,)}, "unneeded lists guard 1 of stop, which is not an action"),
    ],
)
def test_unneeded_guards_must_exist(unneeded: dict[str, tuple[int, ...]], message: str) -> None:
    assert Starts().system.actions["start"].unneeded == set()
    with pytest.raises(LogicError, match=message):
        _ = type("Misdeclared", (Starts,), {"unneeded": unneeded})().system


def test_an_override_may_have_fewer_guards_than_its_base_declares_unneeded() -> None:
    class Looks(Starts):
        unneeded: ClassVar = {"start": (1,)}

    class Careless(Looks):
        @action
        def start(self, n: Node) -> Action:
            return when().then(self.up.add(n))

    assert Careless().system.actions["start"].guards == ()


@pytest.mark.parametrize(
    ("formula", "shown"),
    [
        (UP(M) & (UP(N) | ~UP(M)), "up(m) ∧ (up(n) \N{LOGICAL OR} ¬up(m))"),
        ((UP(M) & UP(N)) | UP(M), "up(m) ∧ up(n) \N{LOGICAL OR} up(m)"),
        (implies(R < S, VOTE(N, S)), "r < s → vote(n, s)"),
        (iff(R <= S, M != N), "r ≤ s ↔ m ≠ n"),
        (forall(Node, lambda n: ~UP(n)), "∀ n: Node. ¬up(n)"),
        (
            forall(Round, lambda r: exists(Node, lambda n: VOTE(n, r))),
            "∀ r: Round. ∃ n: Node. vote(n, r)",
        ),
    ],
)
def test_formulas_are_written_as_in_papers(formula: Formula, shown: str) -> None:
    assert text(formula) == shown
