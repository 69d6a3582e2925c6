"""Symmetry by brute force: every renaming of a group, on whole states, without the engine."""

from itertools import permutations, product

from paxiom.model_check.explore.renaming import Renaming, key
from paxiom.model_check.explore.symmetry import rename_world
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.global_state import GlobalState, initial_world, successors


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


def reachable_worlds(model: Model) -> set[GlobalState]:
    """Every state, without the engine."""
    start = initial_world(model)
    seen, frontier = {start}, [start]
    while frontier:
        found = {each.world for world in frontier for each in successors(model, world)}
        frontier = [world for world in found if world is not None and world not in seen]
        seen.update(frontier)
    return seen


def canonical_orbit_count(model: Model, worlds: set[GlobalState]) -> int:
    """Classes of ``worlds`` under every renaming, counted by picking them off one by one."""
    group, left, count = renamings(model), set(worlds), 0
    while left:
        world = left.pop()
        orbit = {rename_world(model, rename, world) for rename in group}
        assert orbit <= worlds, "a renamed reachable state must be reachable"
        left -= orbit
        count += 1
    return count


def orbit_count_by_burnside(model: Model, worlds: set[GlobalState]) -> int:
    """As many orbits as states that a renaming leaves alone, on average over the group."""
    group = renamings(model)
    fixed = sum(rename_world(model, rename, world) == world for world in worlds for rename in group)
    assert fixed % len(group) == 0
    return fixed // len(group)
