"""The covering search against the reference explorer, on random protocols and environments."""

from collections import Counter
from collections.abc import Callable, Iterator
from random import Random
from typing import Any

import pytest

from paxiom import Model, Roles
from paxiom.model_check.explore import engine
from paxiom.model_check.explore.engine import handover
from paxiom.model_check.explore.engine.covering import search, tables
from paxiom.model_check.explore.engine.covering.classes import DEAD
from paxiom.model_check.explore.engine.covering.search import CoveringSearch, Passes
from paxiom.model_check.explore.engine.kernel import covering as kernel
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.model.model import RAISED
from paxiom.model_check.semantics.global_state import has_several_starts
from support.models.random.covering import Explored, crashing_model, explored_model
from support.oracles.certificate.checker import certify
from support.oracles.compare_covering import (
    assert_same_combinations,
    assert_same_verdict,
    calls_of,
    check_covering_first,
    claim_of,
    splits,
    without_violations,
)
from support.oracles.preserved_by_reduction import coverage

MANY = 250
TWO_DOZEN_SEEDS = range(60, 84)  # these have eager steps
COMMON = {
    *("subsumption", "dead messages", "classes", "closures", "a handover"),
    *("a continued pass", "faults", "symmetry", "choice", "violation", "losses"),
    "a split",
}
RARE = {
    *("eager steps", "a recorded step", "a raising handler", "several initial states", "Byzantine"),
    *("clocks", "timer budgets", "roles", "Entered", "keeps ignored"),
}


def features(full: Explored) -> Iterator[str]:
    model = full.model
    found = {
        "faults": model.faults.kinds,
        "a monitor": model.has_monitor,
        "symmetry": model.symmetry,
        "choice": full.has_choice,
        "violation": full.violated,
        "several initial states": has_several_starts(model),
        "Byzantine": model.faults.byzantine,
        "losses": model.network.lossy,
        "keeps ignored": model.network.keeps_ignored,
        "clocks": model.skew,
        "timer budgets": model.timer_budgets,
        "roles": isinstance(model.protocol, Roles),
        "Entered": model.monitor.watches_states,
    }
    return filter(found.get, found)


def techniques(passes: Passes) -> Iterator[str]:
    """Yield what the last pass has used."""
    t, stored = passes.tables.arrays, passes.tables.stored()
    replacements = {each for _, _, each in passes.classes._replaced()}  # noqa: SLF001
    found = {
        "dead messages": DEAD in replacements,
        "classes": replacements - {DEAD},
        "subsumption": len(stored) < t.io[kernel.ROWS] - passes.tables.starts,
        "eager steps": any(has_eager_step(passes, row) for row in t.rows[stored]),
        "a postponed crash": any(
            passes.steps.objects.actions[x].endswith(", crash") for x in passes.steps.idle_actions
        ),
        "a recorded step": passes.tables.never_silent,
    }
    return filter(found.get, found)


def has_eager_step(passes: Passes, row: Any) -> bool:
    """Whether a row has a message that neither its parent nor its delta accounts for."""
    steps, table, objects = passes.steps, passes.tables, passes.steps.objects
    nodes, parent = range(objects.history_slot), table.arrays.rows[row[kernel.PARENT]]

    def future(message: int) -> tuple[int, object]:
        node = objects.slot_of[objects.envelopes[message].to]
        return node, passes.classes.future(row[kernel.STATE + node], message)

    known = steps.parts[table.words(row[kernel.ROW_DELTA])][1]
    known = known.union(*(table.inbox(parent, node) for node in nodes))
    expected = {future(steps.message_images[each][row[kernel.ROW_ELEMENT]]) for each in known}
    return any(future(each) not in expected for node in nodes for each in table.inbox(row, node))


def partial_budget(model: Model, random: Random) -> int:
    """Return a budget that the breadth-first search uses up before its end, if possible."""
    whole = engine.explore(model, Options(workers=1, shortest=True))
    budget = random.randrange(whole.states + handover.COMPONENT_WEIGHT * whole.components + 1)
    return budget if check_covering_first(model, budget=budget).covering else 0


def compare_verdicts(full: Explored, **options: Any) -> bool:
    """Return whether the covering search has decided, or else check why it has not."""
    with calls_of(CoveringSearch, "__init__") as started:
        result = check_covering_first(full.model, **options)
    assert_same_verdict(full, result)
    if not result.covering:
        is_unreduced = "an invisible step can violate" in result.unreduced_reason
        assert is_unreduced or (result.violation and not started)
    elif not result.violation:
        # The check of the classes also counts deliveries without effect that cannot occur.
        found, expected = coverage(result), coverage(reference.explore(full.model))
        assert found >= expected
        assert all(each.startswith("receive") for each in found - expected)
    return result.covering


def compare(full: Explored, seed: int, patch: pytest.MonkeyPatch) -> set[str]:
    """Compare verdicts and combinations, and certify; return what has occurred.

    A search ends when a handler raises, so for such a model only the verdict is compared.
    """
    random = Random(seed)  # noqa: S311
    patch.setattr(search, "FIRST_REVIEW", random.choice([0, 3, 5, 8, 2_000]))
    patch.setattr(tables, "INITIAL_SIZE", random.choice([2, 256]))
    patch.setattr(tables, "BATCH", random.choice([1, 2, 1_024]))
    safe = without_violations(full.model)
    budget = partial_budget(safe, random) if random.random() < 0.5 else 0
    used = {*features(full), *["a handover"] * bool(budget)}
    if compare_verdicts(full, budget=budget):
        used.add("verdicts")
    if RAISED in full.violated:
        return {"a raising handler"}
    with splits() as split, calls_of(tables.CoveringTables, "merge_classes") as merged:
        whole, passes = assert_same_combinations(full, budget=budget)
    certify(safe, claim_of(passes))
    found = {
        "closures": len(whole) > len(passes.steps.elements) * passes.tables.arrays.io[kernel.ROWS],
        "a split": split,
        "a continued pass": merged,
    }
    return {
        "models",
        *used,
        *techniques(passes),
        *filter(found.get, found),
    }


def compare_many(
    models: int, first_seed: int, draw: Callable[[int], Explored] = explored_model
) -> Counter[str]:
    counts, seed = Counter[str](), first_seed
    while counts["models"] < models:
        try:
            with pytest.MonkeyPatch.context() as patch:
                counts.update(compare(draw(seed), seed, patch))
        except Exception as error:
            error.add_note(f"with the seed {seed}")
            raise
        seed += 1
    return counts


@pytest.mark.thorough
def test_two_dozen_random_models() -> None:
    counts = compare_many(len(TWO_DOZEN_SEEDS), first_seed=TWO_DOZEN_SEEDS.start)

    assert all(counts[each] for each in {*COMMON, "eager steps", "verdicts"}), counts


@pytest.mark.thorough
@pytest.mark.parametrize("models", [8, pytest.param(60, marks=pytest.mark.slow)])
def test_random_models_with_unlimited_crashes(models: int) -> None:
    counts = compare_many(models, 0, crashing_model)

    needed = "verdicts", "violation", "a monitor", "a postponed crash", "a continued pass"
    assert all(counts[each] for each in needed), counts


@pytest.mark.slow
def test_many_random_models() -> None:
    counts = compare_many(MANY, first_seed=0)
    print(*(f"{number:5} {name}" for name, number in counts.most_common()), sep="\n")  # noqa: T201

    assert counts["verdicts"] >= 0.6 * MANY, counts
    assert all(counts[each] >= MANY // 25 for each in COMMON), counts
    assert all(counts[each] for each in RARE), counts
