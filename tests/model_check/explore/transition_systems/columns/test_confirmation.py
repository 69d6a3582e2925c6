"""Plain calls confirm the evaluator, so neither its faults nor an impure model give a verdict."""

import ast
import operator
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Any

import pytest

from paxiom import (
    Bound,
    Model,
    ModelError,
    TransitionSystem,
    Verdict,
    action,
    always,
    check,
    reachable,
    step,
)
from paxiom.model_check.explore.transition_systems.columns import blocks, frames
from paxiom.model_check.explore.transition_systems.questions import EvaluatorError

pytestmark = pytest.mark.usefixtures("few_audits")

SIDE = 12
RARE = 7, 5


@dataclass(frozen=True)
class Cell:
    """A state of the grid."""

    row: int
    column: int
    mark: int = 0


@dataclass(frozen=True)
class Grid(TransitionSystem[Cell]):
    """Each cell gets a mark. Two take a rare branch, and the first of them teaches its new fact."""

    def initial(self) -> Iterator[Cell]:
        yield from (Cell(row, column) for row in range(SIDE) for column in range(SIDE))

    @action
    def mark(self, cell: Cell) -> Iterator[Cell]:
        if not cell.mark:
            if (cell.row, cell.column) in (RARE, (7, 9)):
                yield replace(cell, mark=cell.row * 2)
            else:
                yield replace(cell, mark=cell.row + 1)


@always
def invariant(cell: Cell) -> bool:
    """It shifts in one cell."""
    return (cell.row, cell.column) != RARE or cell.row << 1 == 14


@always
def false_invariant(cell: Cell) -> bool:
    """It is violated in one cell, in which it shifts."""
    return (cell.row, cell.column) != RARE or cell.row << 1 != 14


@reachable
def goal(cell: Cell) -> bool:
    """It is unreachable, and shifts in one cell."""
    return (cell.row, cell.column) == RARE and cell.row << 1 != 14


@step
def action_property(before: Cell, after: Cell) -> bool:
    """It shifts in one step."""
    return (before.row, before.column) != RARE or before.row << 1 == after.mark


def within(cell: Cell) -> bool:
    return (cell.row, cell.column) != RARE or cell.row << 1 == 14


def grid(*properties: Any, **options: Any) -> Model:
    return Model(protocol=Grid(), properties=properties or (invariant,), **options)


def states_of(model: Model, *, reference: bool = False) -> int:
    """Return the number of states of a model that must hold."""
    report = check(model, workers=1, reference=reference)
    assert report.verdict is Verdict.HOLDS
    assert report.counts
    return report.counts.states


def test_without_a_fault_the_grid_is_followed_and_holds(attempts: Counter[str]) -> None:
    model = grid(invariant, action_property, bounds=(Bound("within", within),))
    assert states_of(model) == 2 * SIDE**2
    assert attempts.keys() == {"mark", "invariant", "action_property", "within"}


@pytest.mark.parametrize(
    ("model", "syntax", "blamed"),
    [
        pytest.param(grid(), ast.Add, "mark", id="common branch"),
        pytest.param(grid(), ast.Mult, "mark", id="rare branch"),
        pytest.param(grid(), ast.LShift, "invariant", id="false violation"),
        pytest.param(grid(false_invariant), ast.LShift, "false_invariant", id="missed violation"),
        pytest.param(grid(goal), ast.LShift, "goal", id="goal"),
        pytest.param(grid(action_property), ast.LShift, "mark", id="action property"),
        pytest.param(
            grid(always(lambda cell: cell.mark >= 0), bounds=(Bound("within", within),)),
            ast.LShift,
            "mark",
            id="bound",
        ),
    ],
)
def test_a_wrong_operator_is_our_error_and_no_verdict(
    model: Model, syntax: type, blamed: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(frames.OPERATORS, syntax, operator.sub)
    with pytest.raises(EvaluatorError, match=rf"\b{blamed}\b.* by columns"):
        check(model, workers=1)


def test_a_fault_in_the_encoding_of_successors_is_our_error(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(blocks.Successor, "_set", lambda *_: None)
    with pytest.raises(EvaluatorError):
        check(grid(), workers=1)


def test_a_fault_that_begins_after_all_branches_are_confirmed_is_found_in_the_sample(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    class Climbing(Grid):
        @action
        def mark(self, cell: Cell) -> Iterator[Cell]:
            yield replace(cell, mark=min(cell.mark + 1, 4))

    model = Model(protocol=Climbing(), properties=(invariant,))
    assert states_of(model) == 5 * SIDE**2
    monkeypatch.setitem(frames.OPERATORS, ast.Add, lambda left, right: (left + right) % 4)
    with pytest.raises(EvaluatorError):
        check(model, workers=1)


def test_an_evaluator_that_raises_leaves_the_verdict_to_plain_calls(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setitem(frames.OPERATORS, ast.Mult, operator.getitem)
    assert states_of(grid()) == 2 * SIDE**2


def counting() -> Any:
    calls = 0

    def measure(_row: int) -> int:
        nonlocal calls
        calls += 1
        return calls

    return measure


def appending() -> Any:
    calls: list[int] = []

    def measure(row: int) -> int:
        calls.append(row)
        return len(calls)

    return measure


@pytest.mark.parametrize("impure", [counting, appending])
def test_a_model_that_is_impure_in_a_rare_branch_gets_the_blame(
    impure: Any, attempts: Counter[str]
) -> None:
    measure = impure()

    class Impure(Grid):
        @action
        def mark(self, cell: Cell) -> Iterator[Cell]:
            if not cell.mark:
                is_rare = (cell.row, cell.column) == RARE
                yield replace(cell, mark=measure(cell.row) if is_rare else 1)

    with pytest.raises(ModelError):
        check(Model(protocol=Impure(), properties=(invariant,)), workers=1)
    assert attempts["mark"]


def test_the_reference_explorer_never_calls_the_evaluator(attempts: Counter[str]) -> None:
    assert states_of(grid(invariant, action_property), reference=True) == 2 * SIDE**2
    assert not attempts
