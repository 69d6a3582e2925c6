"""With several symmetry sets, a large group merges exactly the states of one orbit.

Signatures are hashes, so whether a wrong renaming merges two given states is a matter of chance.
Each test therefore has many such states. A state is a tuple with a number, which scrambles the
order of its signatures: in a bare mapping or set, those of each symmetry set stay together.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import chain, permutations, product

import pytest
from frozendict import frozendict

from paxiom import Model, TransitionSystem, Value, Verdict, action, always, values
from paxiom.model_check.explore.check import search
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reduction.symmetry import Symmetry
from paxiom.model_check.explore.transition_systems import batches
from paxiom.model_check.explore.transition_systems.orbits import Orbits

State = tuple[int, frozendict[Value, int]]  # the number of steps, and the counters
Sets = tuple[tuple[Value, ...], ...]

LABELS = values(6)
A, B, C, D, E, F = LABELS
SETS = {
    "two pairs": ((A, B), (C, D)),
    "interleaved pairs": ((D, B), (C, A)),
    "three and two": ((A, B, C), (D, E)),
    "three pairs": ((A, B), (C, D), (E, F)),
}


@dataclass(frozen=True)
class Counters(TransitionSystem[State]):
    """Each label has a counter that rises to ``top``."""

    labels: tuple[Value, ...]
    top: int

    def initial(self) -> Iterator[State]:
        yield 0, frozendict.fromkeys(self.labels, 0)

    @action
    def count(self, state: State) -> Iterator[State]:
        steps, counts = state
        for label, count in counts.items():
            if count < self.top:
                yield steps + 1, counts.set(label, count + 1)


def counters(sets: Sets, top: int, forbidden: object = None) -> Model:
    """Return a model that is violated where the sets have the ``forbidden`` sums."""

    def is_allowed(state: State) -> bool:
        _, counts = state
        return tuple(sum(counts[label] for label in labels) for labels in sets) != forbidden

    return Model(
        protocol=Counters(tuple(chain(*sets)), top), properties=(always(is_allowed),), symmetry=sets
    )


def renamings(sets: Sets) -> list[dict[Value, Value]]:
    return [
        dict(zip(chain(*sets), chain(*orders), strict=True))
        for orders in product(*map(permutations, sets))
    ]


@pytest.fixture
def every_group_is_large(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(batches, "MAX_GROUP_ORDER", 1)


@pytest.mark.parametrize("sets", SETS.values(), ids=list(SETS))
def test_counters_are_new_unless_a_renaming_of_them_was_added(sets: Sets) -> None:
    orbits = Orbits(Symmetry.of(counters(sets, 2)))
    labels = list(chain(*sets))
    group = renamings(sets)
    added = set()
    for numbers in product(range(3), repeat=len(labels)):
        counts = frozendict(zip(labels, numbers, strict=True))

        assert orbits.add((sum(numbers), counts)) == (counts not in added), counts
        added |= {frozendict({new[label]: counts[label] for label in labels}) for new in group}


@pytest.mark.parametrize("sets", list(SETS.values())[:3], ids=list(SETS)[:3])
def test_pointers_are_new_unless_a_renaming_of_them_was_added(sets: Sets) -> None:
    """Each label points to another. Labels that look alike often cannot be swapped."""
    orbits = Orbits(Symmetry.of(counters(sets, 2)))
    labels = list(chain(*sets))
    group = renamings(sets)
    added = set()
    for targets in permutations(labels):
        pointers = frozenset(zip(labels, targets, strict=True))

        assert orbits.add((0, pointers)) == (pointers not in added), pointers
        added |= {frozenset((new[label], new[to]) for label, to in pointers) for new in group}


@dataclass(frozen=True)
class Opaque:
    """All labels tie in the signatures of a class with ``__post_init__``."""

    labels: tuple[Value, ...]

    def __post_init__(self) -> None:
        assert self.labels


@pytest.mark.parametrize("sets", SETS.values(), ids=list(SETS))
def test_labels_of_different_sets_are_not_swapped_even_if_they_tie(sets: Sets) -> None:
    orbits = Orbits(Symmetry.of(counters(sets, 2)))
    new = [label for label in chain(*sets) if orbits.add(Opaque((label,)))]

    assert new == [labels[0] for labels in sets]


@pytest.mark.usefixtures("every_group_is_large")
def test_a_search_has_one_state_for_each_orbit() -> None:
    """Three counters of up to 2 form ten multisets, and two form six."""
    result = search(counters(SETS["three and two"], 2), Options(workers=1))

    assert (result.verdict, result.states) == (Verdict.HOLDS, 10 * 6)


@pytest.mark.usefixtures("every_group_is_large")
@pytest.mark.parametrize("sums", list(product(range(5), repeat=2)), ids=str)
def test_a_search_finds_a_violation_in_any_orbit(sums: tuple[int, int]) -> None:
    result = search(counters(SETS["two pairs"], 2, forbidden=sums), Options(workers=1))

    assert result.verdict is Verdict.VIOLATED
    assert result.violation is not None
    assert len(result.violation.trace) == sum(sums)
