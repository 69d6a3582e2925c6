"""Helpers for testing the mutants of any protocol."""

from collections.abc import Container, Iterable

import pytest

from paxiom.model_check.explore.result import Result
from paxiom.model_check.model.model import Model
from paxiom.model_check.protocols.bug import Bug
from paxiom.model_check.targets.search import SearchOptions
from support.agreement import no_violation


def each(
    bugs: Iterable[Bug], slow: Container[str] = (), quick: Container[str] | None = None
) -> list[object]:
    """Return a test case per mutant; if some are ``quick``, the others are marked thorough."""

    def marks(number: str) -> list[pytest.MarkDecorator]:
        if number in slow:
            return [pytest.mark.slow]
        return [] if quick is None or number in quick else [pytest.mark.thorough]

    return [pytest.param(bug, marks=marks(bug.number), id=bug.number) for bug in bugs]


def explore(model: Model, *, reduce: bool = True, shortest: bool = False) -> Result:
    """Check a model as ``paxiom check`` does, choosing the explorer that supports it."""
    return SearchOptions(reduce=reduce, shortest=shortest).explore(model, lambda _: None)


def assert_caught(bug: Bug) -> None:
    """The mutant violates the recorded property, with a counterexample of the recorded length."""
    violation = explore(bug.mutant_model(), shortest=True).violation

    assert violation is not None
    assert (violation.name, len(violation.trace)) == (bug.violates, bug.length)


def assert_holds(model: Model) -> None:
    """The model holds exhaustively, and every ``reachable`` property has an example."""
    result = explore(model)

    assert no_violation(result)
    assert all(result.examples.values())
