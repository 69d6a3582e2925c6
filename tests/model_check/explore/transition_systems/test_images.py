"""The images of arrays of codes, against the codes of single states and against brute force."""

from itertools import permutations, product
from random import Random

import numpy as np
import pytest
from frozendict import frozendict

from paxiom import Model, values
from paxiom.model_check.explore.reduction.symmetry import Symmetry
from paxiom.model_check.explore.transition_systems import images
from paxiom.model_check.explore.transition_systems.code_arrays import as_array, as_bytes
from paxiom.model_check.explore.transition_systems.codes import Codes
from paxiom.model_check.explore.transition_systems.images import Images
from support.models.random.codes import narrowest
from support.models.random.meetings import COLOURS, Meetings, Process, World

NAMES = values(3)
MODEL = Model(protocol=Meetings(NAMES, frozendict()), properties=(), symmetry=(NAMES, COLOURS))
RENAMINGS = [
    dict(zip(NAMES + COLOURS, names + colours, strict=True))
    for names, colours in product(permutations(NAMES), permutations(COLOURS))
]
seeds = pytest.mark.parametrize("seed", range(3))


def worlds(seed: int, longest_queue: int) -> list[World]:
    """Return states of which many differ only in their queue, whose items take two bits each."""
    rng = Random(seed)  # noqa: S311 - reproducible

    def world() -> World:
        processes = {
            name: Process(rng.randrange(2), rng.choice(NAMES), rng.choice(COLOURS))
            if rng.random() < 0.3
            else Process(0, name, COLOURS[0])
            for name in NAMES
        }
        marked = rng.sample(NAMES, rng.choice([0, 0, 1, 2]))
        queue = rng.choices(NAMES, k=rng.choice([0, 1, longest_queue]))
        return World(frozendict(processes), frozenset(marked), tuple(queue))

    return [world() for _ in range(25)]


def require_right_images(codes: Codes, found: Images, states: list[World]) -> None:
    own = [codes.code_of(state) for state in states]
    orbits = [[codes.code_of(state.renamed(names)) for names in RENAMINGS] for state in states]
    least = as_bytes(found.least(narrowest(own)))
    # State i gets the permutation i + shift, so that the states of one array get different ones.
    shifted = [(np.arange(len(own)) + shift) % codes.order for shift in range(codes.order)]
    renamed = [as_bytes(found.under(narrowest(own), numbers)) for numbers in shifted]

    assert least == [codes.canonical(codes.encode(state)) for state in states]
    assert least == list(map(min, orbits))
    assert list(map(sorted, zip(*renamed, strict=True))) == list(map(sorted, orbits))
    assert as_bytes(found.under(narrowest(own), np.zeros(len(own), int))) == own


@seeds
@pytest.mark.parametrize(("longest_queue", "words"), [(2, 1), (30, 2), (60, 3)])
def test_the_images_are_the_orbit_and_the_least_stands_for_it(
    seed: int, longest_queue: int, words: int
) -> None:
    codes = Codes(Symmetry.of(MODEL), ())
    codes.learn(states := worlds(seed, longest_queue))

    assert codes.width == words
    require_right_images(codes, Images(codes), states)


@seeds
def test_a_tie_in_the_first_word_is_broken_by_the_next_ones(seed: int) -> None:
    """The first word has only the front of the queue, which no renaming changes."""
    front = World(frozendict(), queue=(None,) * 70)
    codes = Codes(Symmetry.of(MODEL), ())
    codes.learn([front])
    states = [World(w.processes, w.marked, front.queue + w.queue) for w in worlds(seed, 40)]
    codes.learn(states)
    least = Images(codes).least(narrowest([codes.code_of(state) for state in states]))

    assert len(set(least[0].tolist())) == 1
    assert as_bytes(least) == [codes.canonical(codes.encode(state)) for state in states]


@seeds
def test_old_and_narrow_codes_keep_their_images_while_facts_are_learned(seed: int) -> None:
    codes = Codes(Symmetry.of(MODEL), ())
    found = Images(codes)
    first = worlds(seed, 1)[:2]
    for states in (first, worlds(seed, 3)[:8], worlds(seed, 40)[:8]):
        codes.learn(states)
        require_right_images(codes, found, states)
        require_right_images(codes, found, first)
    assert codes.width > 1


@pytest.mark.parametrize(
    ("name", "value"),
    [("GROUP_BITS", 1), ("GROUP_BITS", 200), ("WORDS_AT_ONCE", 100), ("CACHE_BYTES", 0)],
)
def test_the_sizes_of_tables_and_caches_change_no_image(
    name: str, value: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(images, name, value)
    codes = Codes(Symmetry.of(MODEL), ())
    codes.learn(states := worlds(0, 30)[:9])

    require_right_images(codes, Images(codes), states)


def test_a_permutation_is_the_same_renaming_in_each_state() -> None:
    codes = Codes(Symmetry.of(MODEL), ())
    codes.learn(states := worlds(0, 30))
    own = narrowest([codes.code_of(state) for state in states])
    found = [Images(codes).under(own, np.full(len(states), n)) for n in range(codes.order)]
    expected = [[codes.code_of(state.renamed(names)) for state in states] for names in RENAMINGS]

    assert sorted(map(as_bytes, found)) == sorted(expected)


def test_without_symmetry_each_code_stands_for_itself() -> None:
    codes = Codes(None, ())
    codes.learn(states := worlds(0, 2))
    own = [codes.code_of(state) for state in states]

    assert as_bytes(Images(codes).least(as_array(own, codes.width))) == own
