"""The results in pinned.toml, which no refactoring may change."""

import pytest

from paxiom import check
from paxiom.model_check.load import built_in
from support.mutants import KILLED, PINNED

SMALL = 1_000  # a search of more states is a slow test


def test_every_model_is_pinned() -> None:
    assert PINNED["models"].keys() == built_in().keys()


@pytest.mark.parametrize(
    "name",
    [
        pytest.param(name, marks=pytest.mark.thorough if states < SMALL else pytest.mark.slow)
        for name, (_, states, _) in PINNED["models"].items()
    ],
)
@pytest.mark.usefixtures("compiled")
def test_a_model_has_its_pinned_verdict_and_counts(name: str) -> None:
    result = check(built_in()[name]())

    assert (counts := result.counts)
    assert [result.verdict.name, counts.states, counts.transitions] == PINNED["models"][name]


def test_every_mutant_declares_its_pinned_property() -> None:
    """test_mutants.py searches for each, and compares the property and the pinned length."""
    pinned = {
        f"{model}.{name}": violates
        for model, rows in PINNED["mutants"].items()
        for name, (violates, _) in rows.items()
    }

    assert {mutant.name: mutant.violates for mutant in KILLED} == pinned
