"""Sizes and tiers for tests in which each sample is a search or a long run."""

from collections.abc import Collection, Iterable
from typing import Any

import pytest
from hypothesis import settings

_EXAMPLES = settings().max_examples
fewer_examples = settings(max_examples=max(_EXAMPLES // 3, min(_EXAMPLES, 20)))
# For a test whose examples must have every shape in the gate too: see test_generated_shapes.py.
full_sample = settings(max_examples=max(_EXAMPLES, 20))


def seeds_by_tier(*, thorough: int, slow: int) -> pytest.MarkDecorator:
    """Give a test a range of ``seeds`` in CI, and the following seeds in the slow tier."""
    cases = [
        pytest.param(range(thorough), marks=pytest.mark.thorough),
        pytest.param(range(thorough, thorough + slow), marks=pytest.mark.slow),
    ]
    return pytest.mark.parametrize("seeds", cases, ids=lambda each: f"{each[0]}-{each[-1]}")


def case(*values: object, is_slow: bool, id: str | None = None) -> Any:  # noqa: A002 - as in pytest
    """Return a case of a parametrized test whose tier follows from its values."""
    return pytest.param(*values, marks=pytest.mark.slow if is_slow else (), id=id)


def thorough_except(kept: object, values: Collection[object]) -> list[object]:
    """Return the values of a parameter, of which the gate takes only ``kept``."""
    assert kept in values
    return [
        each if each == kept else pytest.param(each, marks=pytest.mark.thorough) for each in values
    ]


def thorough_but_first(values: Iterable[object]) -> list[object]:
    """Return the values of a parameter, of which the gate takes only the first."""
    cases = list(values)
    return thorough_except(cases[0], cases)
