"""An unfinished search says whether more cores would help."""

from dataclasses import replace
from itertools import count

import pytest

from paxiom.model_check.explore.engine import explore, handover, search
from paxiom.model_check.explore.engine.kernel.states import SHARDS
from paxiom.model_check.explore.limits import INTERRUPTED
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.result import Result
from paxiom.model_check.report.search import search_report
from support.models.gossip import gossip
from support.models.two_node_rules import DUPLICATING

FINISHED = Result(model="gossip", explorer="engine", states=9, transitions=9, depth=3)
STOPPED = replace(FINISHED, stopped=INTERRUPTED, seconds=100)


@pytest.mark.parametrize(
    ("divisible", "workers", "advice"),
    [(5, 1, "not help"), (75, SHARDS - 1, "at most 4.0 times"), (75, SHARDS, "not help")],
)
def test_the_gain_follows_from_the_divisible_time(
    divisible: int, workers: int, advice: str
) -> None:
    result = replace(STOPPED, divisible_seconds=divisible, workers=workers)

    assert advice in dict(search_report(gossip(), result).overview)["cores"]


def test_a_finished_search_gives_no_advice() -> None:
    assert "cores" not in dict(search_report(gossip(), FINISHED).overview)


@pytest.mark.slow
def test_only_large_supersteps_are_divisible(monkeypatch: pytest.MonkeyPatch) -> None:
    model = gossip(network=DUPLICATING)
    monkeypatch.setattr(search, "monotonic", count().__next__)
    assert not explore(model, Options(workers=1)).divisible_seconds

    monkeypatch.setattr(search, "PARALLEL_THRESHOLD", 0)
    assert explore(model, Options(workers=1)).divisible_seconds

    monkeypatch.setattr(handover, "BUDGET", 10)
    assert not explore(model, Options(workers=1)).divisible_seconds
