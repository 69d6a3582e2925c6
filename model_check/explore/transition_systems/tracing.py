"""Follows paths of codes by real steps: to get a counterexample, or to confirm a complete search.

The search expands copies that it has rebuilt from codes. Here, each state is the very object that
an action has yielded.
"""

from collections import defaultdict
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
from paxiom.model_check.explore.transition_systems.visited import NO_PARENT, Visited
from paxiom.model_check.model.errors import ModelError
from paxiom.model_check.semantics.purity.calls import poll
from paxiom.spec.property import Kind, Property

FIRST_CONFIRMED = 500  # so many states are compared with their copies
CONFIRMED_PATHS = 16  # and so are the states on so many paths to later states


def require_faithful_copies(expander: Expander, visited: Visited) -> None:
    """Raise ModelError if a real state, of a sample, does not behave as its copy does."""
    sample = dict(enumerate(visited.records(0, FIRST_CONFIRMED)))
    for end in range(visited.count - 1, 0, -max(visited.count // CONFIRMED_PATHS, 1)):
        number = end
        while number != NO_PARENT and number not in sample:
            (sample[number],) = visited.records(number, number + 1)
            _, number = sample[number]
    children = defaultdict[int, list[tuple[int, bytes]]](list)
    for number, (code, parent) in sample.items():
        children[parent].append((number, code))
    pending = [(NO_PARENT, None, expander.actions.initial)]
    while pending:
        parent, source, targets = pending.pop()
        by_code = {expander.code_of(target): target for target in reversed(targets)}
        for number, code in children[parent]:
            if code not in by_code:
                _reject(expander, source)
            pending.append((number, by_code[code], _compare_with_copy(expander, by_code[code])))


def _compare_with_copy(expander: Expander, state: Any) -> list[Any]:
    """Require that a state and its copy behave alike, and return the state's successors."""
    poll()
    moves = expander.actions.moves(state)
    copy = expander.codes.copy(state)
    if _behaviour(expander, state, moves) != _behaviour(
        expander, copy, expander.actions.moves(copy)
    ):
        raise ModelError(
            f"{expander.model.name} treats two equal states differently. Actions and properties "
            "must compare with == in place of 'is', read only the fields of a dataclass, and not "
            f"depend on the order of a set or mapping.\n  {state!r}"
        )
    if expander.actions.broken_invariants(state):
        _reject(expander, state)
    return [after for _, after in expander.within_bounds(moves)]


def _behaviour(expander: Expander, state: Any, moves: list[Move]) -> list[object]:
    """Return all that the search learns from a state."""
    actions = expander.actions
    within = expander.within_bounds(moves)
    of_state = [actions.holds(x, x.predicate, state) for x in (*actions.invariants, *actions.goals)]
    return [set(moves), set(within), of_state, actions.broken_by_steps(state, within)]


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
