"""Turns a path of codes into a counterexample, by taking real steps through the same orbits."""

from typing import Any, NoReturn

from paxiom.model_check.explore.result import Violation
from paxiom.model_check.explore.transition_systems.actions import (
    EXCEPTION,
    RAISES,
    Move,
    state_order,
)
from paxiom.model_check.explore.transition_systems.audits import Budget
from paxiom.model_check.explore.transition_systems.batches import Expander
from paxiom.spec.property import Kind, Property


def violation_along(expander: Expander, path: list[bytes], index: int) -> Violation:
    """Return the violation of the property with an index, in the last state or in a step from it.

    Raises:
        ModelError: If there is no such behaviour, so that the model is impure or asymmetric.
    """
    actions = expander.actions
    starts = (each for each in actions.initial if expander.code_of(each) == path[0])
    start = min(starts, key=state_order)
    state = start
    steps = []
    for code in path[1:]:
        moves = expander.within_bounds(actions.moves(state))
        matching = [(number, after) for number, after in moves if expander.code_of(after) == code]
        steps.append(_choose(expander, state, matching))
        _, state = steps[-1]
    prop = None if index == EXCEPTION else expander.model.properties[index]
    if prop is None or prop.kind is Kind.STEP:
        steps.append(_choose(expander, state, _violating_moves(expander, state, prop)))
    elif actions.holds(prop, prop.predicate, state):
        _reject(expander, state)
    return Violation.of(prop, actions.replay(start, steps))


def _violating_moves(expander: Expander, state: Any, prop: Property | None) -> list[Move]:
    moves = expander.actions.moves(state)
    if prop is None:
        return [(number, after) for number, after in moves if after is RAISES]
    return [
        (number, after)
        for number, after in expander.within_bounds(moves)
        if not expander.actions.holds(prop, prop.predicate, state, after)
    ]


def _choose(expander: Expander, state: Any, moves: list[Move]) -> Move:
    if not moves:
        _reject(expander, state)
    return min(moves, key=lambda move: (move[0], state_order(move[1])))


def _reject(expander: Expander, state: Any) -> NoReturn:
    """Explain why a state does not behave as the search found its orbit to."""
    expander.actions.audit(state)
    expander.auditor.test_symmetry(state, 0, Budget(orbits=float("inf")))
    raise expander.actions.impurity(state)
