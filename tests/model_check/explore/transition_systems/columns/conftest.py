"""Fixtures for searches by columns."""

from collections import Counter
from typing import Any

import pytest

from paxiom.model_check.explore.transition_systems import audits, tracing
from paxiom.model_check.explore.transition_systems.columns.evaluator import Evaluator


@pytest.fixture
def few_audits(monkeypatch: pytest.MonkeyPatch) -> None:
    """Audit a small model as sparsely as a large one."""
    monkeypatch.setattr(audits, "AUDIT_CALLS", 0)
    monkeypatch.setattr(audits, "AUDIT_FIRST", 0)
    monkeypatch.setattr(tracing, "FIRST_CONFIRMED", 1)


@pytest.fixture
def attempts(monkeypatch: pytest.MonkeyPatch) -> Counter[str]:
    """Count how often the evaluator is asked to follow each function, by its name."""
    counts = Counter[str]()
    follow = Evaluator.follow

    def counted(evaluator: Evaluator, function: Any, *arguments: Any) -> Any:
        counts[function.__name__] += 1
        return follow(evaluator, function, *arguments)

    monkeypatch.setattr(Evaluator, "follow", counted)
    return counts
