"""Symmetry by brute force: every renaming of a group, on whole states, without the engine."""

from itertools import permutations, product

from paxiom.model_check.explore.renaming import Renaming, key
from paxiom.model_check.explore.symmetry import rename_state
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.global_state import GlobalState, initial_state, successors


def renamings(model: Model) -> list[Renaming]:
    """List every renaming of the interchangeable labels, first the one that changes nothing."""
    return [
        Renaming(
            model.name,
            {
                key(label): image
                for labels, images in zip(model.symmetry, permuted, strict=True)
                for label, image in zip(labels, images, strict=True)
            },
        )
        for permuted in product(*map(permutations, model.symmetry))
    ]


def renaming(model: Model, what: str) -> Renaming:
    """Find a renaming by what it does."""
    (found,) = [each for each in renamings(model) if str(each) == f"renaming {what}"]
    return found


def reachable_states(model: Model) -> set[GlobalState]:
    """Every state, without the engine."""
    start = initial_state(model)
    seen, frontier = {start}, [start]
    while frontier:
        found = {each.target for state in frontier for each in successors(model, state)}
        frontier = [state for state in found if state is not None and state not in seen]
        seen.update(frontier)
    return seen


def canonical_orbit_count(model: Model, global_states: set[GlobalState]) -> int:
    """Classes of ``global_states`` under every renaming, counted by picking them off one by one."""
    group, left, count = renamings(model), set(global_states), 0
    while left:
        state = left.pop()
        orbit = {rename_state(model, rename, state) for rename in group}
        assert orbit <= global_states, "a renamed reachable state must be reachable"
        left -= orbit
        count += 1
    return count


def orbit_count_by_burnside(model: Model, global_states: set[GlobalState]) -> int:
    """As many orbits as states that a renaming leaves alone, on average over the group."""
    group = renamings(model)
    fixed = sum(
        rename_state(model, rename, state) == state for state in global_states for rename in group
    )
    assert fixed % len(group) == 0
    return fixed // len(group)
