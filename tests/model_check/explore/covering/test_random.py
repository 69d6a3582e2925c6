"""The covering search against the reference explorer, on random protocols and environments."""

from collections import Counter
from collections.abc import Iterator
from itertools import count
from typing import Any

import pytest

from paxiom import Delivery, Roles
from paxiom.model_check.explore.engine.covering import search
from paxiom.model_check.explore.engine.covering.classes import DEAD
from paxiom.model_check.model.model import RAISED
from paxiom.model_check.semantics.global_state import has_several_starts
from support.covering import assert_same_combinations, assert_same_verdict
from support.random.covering import Explored, explored_model

TECHNIQUES = {"subsumption", "dead messages", "classes", "closures"}
FEATURES = {"faults", "symmetry", "choice", "violation", *(each.value for each in Delivery)}
RARE = {
    *("eager steps", "a repeated pass", "a raising handler", "several initial states"),
    *("Byzantine", "losses", "connections", "clocks", "timer budgets", "roles", "Entered"),
}


def spy_on_passes(patch: pytest.MonkeyPatch) -> set[str]:
    """Return a set that always holds the techniques that the latest pass has used."""
    used = set[str]()

    class Pass(search._Pass):  # noqa: SLF001
        def run(self) -> Any:
            used.clear()
            found, run = super().run(), self._search
            for _, _, representative in run.classes._replaced():  # noqa: SLF001
                used.add("dead messages" if representative == DEAD else "classes")
            if run.passes > search.SCOUTING_PASSES + 1:
                used.add("a repeated pass")
            return found

        def _expand(self, stored: Any, closures: Any) -> None:
            if any(len({*map(self.components.local_of, each.members)}) > 1 for each in closures):
                used.add("closures")
            super()._expand(stored, closures)

        def _insert(self, state: list[int], parent: Any, origin: int) -> None:
            key, elements = self._key(state)
            saturated = self._image(state, elements[0])
            self.components.saturate(saturated)
            if saturated != self._image(state, elements[0]):
                used.add("eager steps")
            others, states = [*self._antichains.get(key, ())], self.states
            super()._insert(state, parent, origin)
            is_new = all(self._mask(saturated) not in each.masks for each in others)
            if is_new and self.states <= states:
                used.add("subsumption")

    patch.setattr(search, "_Pass", Pass)
    return used


def features(full: Explored) -> Iterator[str]:
    model, network = full.model, full.model.network
    found = {
        network.delivery.value: True,
        "faults": model.faults.limits,
        "symmetry": model.symmetry,
        "choice": full.has_choice,
        "violation": full.violated,
        "several initial states": has_several_starts(model),
        "Byzantine": model.faults.byzantine,
        "losses": network.lossy,
        "connections": network.resets is not None,
        "clocks": model.skew,
        "timer budgets": model.timer_budgets,
        "roles": isinstance(model.protocol, Roles),
        "Entered": model.monitor.watches_states,
    }
    return filter(found.get, found)


def compare(models: int, patch: pytest.MonkeyPatch) -> Counter[str]:
    """Compare verdicts and combinations on this many models; count what occurs in them.

    A search ends when a handler raises, so for such a model only the verdict is compared.
    """
    counts, seeds = Counter[str](), count()
    while counts["models"] < models:
        full = explored_model(seed := next(seeds))
        try:
            counts["verdicts of the covering search"] += assert_same_verdict(full).covering
            if RAISED in full.violated:
                counts["a raising handler"] += 1
                continue
            with patch.context() as spying:
                used = spy_on_passes(spying)
                assert_same_combinations(full)
        except Exception as error:
            error.add_note(f"in explored_model({seed})")
            raise
        counts.update(["models", *used, *features(full)])
    return counts


@pytest.mark.thorough
def test_a_few_dozen_random_models(monkeypatch: pytest.MonkeyPatch) -> None:
    counts = compare(24, monkeypatch)

    assert all(counts[each] for each in TECHNIQUES | FEATURES), counts


@pytest.mark.slow
def test_two_thousand_random_models(monkeypatch: pytest.MonkeyPatch) -> None:
    counts = compare(2_000, monkeypatch)
    print(*(f"{number:5} {name}" for name, number in counts.most_common()), sep="\n")  # noqa: T201

    assert counts["verdicts of the covering search"] >= 1_500, counts
    assert all(counts[each] >= 200 for each in TECHNIQUES | FEATURES), counts
    assert all(counts[each] for each in RARE), counts
