"""PBFT holds within bounds, and every expected action is covered."""

from typing import Any

import pytest

from paxiom import check
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.protocols.pbft.model import pbft


@pytest.mark.thorough
@pytest.mark.parametrize(
    "bounds",
    [{"views": 1}, {"views": 2}, {"views": 1, "slots": 2, "interval": 1}],
    ids=["one view", "a view change", "checkpoints"],
)
def test_it_holds_without_a_warning(bounds: dict[str, Any]) -> None:
    report = check(pbft(**bounds))

    assert (report.verdict, report.warnings) == (Verdict.HOLDS, ())
