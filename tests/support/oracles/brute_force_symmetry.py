"""Symmetry by brute force: apply every renaming to global states, without the engine."""

from itertools import permutations, product

from paxiom.model_check.explore.reduction.renaming import Renaming, key
from paxiom.model_check.explore.reduction.symmetry import rename_state
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.global_state import initial_states, successors
from paxiom.model_check.semantics.states import GlobalState


def renamings(model: Model) -> list[Renaming]:
    """List every renaming of the interchangeable labels, starting with the identity."""
    return [
        Renaming(
            model.name,
            {
                key(label): image
                for labels, images in zip(model.symmetry_sets, permuted, strict=True)
                for label, image in zip(labels, images, strict=True)
            },
        )
        for permuted in product(*map(permutations, model.symmetry_sets))
    ]


def renaming(model: Model, what: str) -> Renaming:
    """Find a renaming by its description."""
    (found,) = [each for each in renamings(model) if str(each) == f"renaming {what}"]
    return found


def reachable_states(model: Model) -> set[GlobalState]:
    """Return all reachable states, without using the engine."""
    frontier = [*initial_states(model)]
    seen = set(frontier)
    while frontier:
        found = {each.target for state in frontier for each in successors(model, state)}
        frontier = [state for state in found if state is not None and state not in seen]
        seen.update(frontier)
    return seen


def canonical_orbit_count(model: Model, global_states: set[GlobalState]) -> int:
    """Count the orbits of ``global_states`` by removing one orbit at a time."""
    group, left, count = renamings(model), set(global_states), 0
    while left:
        state = left.pop()
        orbit = {rename_state(model, rename, state) for rename in group}
        assert orbit <= global_states, "a renamed reachable state must be reachable"
        left -= orbit
        count += 1
    return count


def orbit_count_by_burnside(model: Model, global_states: set[GlobalState]) -> int:
    """Count orbits by Burnside's lemma: the mean number of states that a renaming fixes."""
    group = renamings(model)
    fixed = sum(
        rename_state(model, rename, state) == state for state in global_states for rename in group
    )
    assert fixed % len(group) == 0
    return fixed // len(group)
