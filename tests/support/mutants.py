"""Checks of the bugs of a module of the zoo, whatever their protocol."""

from collections.abc import Container, Iterable

import pytest

from paxiom.model_check.explore.result import Result
from paxiom.model_check.model.model import Model
from paxiom.model_check.protocols.bug import Bug
from paxiom.model_check.targets.search import SearchOptions
from support.agreement import stands


def each(
    bugs: Iterable[Bug], slow: Container[str] = (), quick: Container[str] | None = None
) -> list[object]:
    """Return a test case per mutant; if some are ``quick``, the others are marked thorough."""

    def marks(number: str) -> list[pytest.MarkDecorator]:
        if number in slow:
            return [pytest.mark.slow]
        return [] if quick is None or number in quick else [pytest.mark.thorough]

    return [pytest.param(bug, marks=marks(bug.number), id=bug.number) for bug in bugs]


def explore(model: Model, *, reduce: bool = True) -> Result:
    """Search as ``paxiom check`` does: the engine is not asked about whole runs."""
    return SearchOptions(reduce=reduce).explore(model, lambda _: None)


def assert_caught(bug: Bug) -> None:
    """The property that it breaks, after the recorded number of steps."""
    violation = explore(bug.broken()).violation

    assert violation is not None
    assert (violation.name, len(violation.trace)) == (bug.violates, bug.length)


def assert_holds(model: Model) -> None:
    """In every state, and every `reachable` property is reached."""
    result = explore(model)

    assert stands(result)
    assert all(result.examples.values())
