"""The results in pinned.toml, which no refactoring may change."""

import tomllib
from pathlib import Path

import pytest

from paxiom import check
from paxiom.model_check.protocols.zoo import BUGS
from paxiom.model_check.targets.models import built_in

PINNED = tomllib.loads(Path(__file__).with_name("pinned.toml").read_text())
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
def test_a_model_has_its_pinned_verdict_and_counts(name: str) -> None:
    result = check(built_in()[name]())

    assert [result.verdict.name, result.states, result.transitions] == PINNED["models"][name]


def test_every_mutant_expects_its_pinned_counterexample() -> None:
    """test_zoo.py searches for each, and compares it with what the mutant expects."""
    expected: dict[str, dict[str, list[object]]] = {}
    for bug in BUGS:
        of_model = expected.setdefault(bug.model.__name__.replace("_", "-"), {})
        of_model[bug.protocol.__name__] = [bug.violates, bug.length]

    assert expected == PINNED["mutants"]
