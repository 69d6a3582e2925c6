"""A worker may take the side walks in advance, which changes nothing but the time."""

from concurrent.futures import wait
from dataclasses import dataclass, replace
from multiprocessing import active_children
from threading import Lock

import pytest

from paxiom import Model, ModelError, Protocol, Step, Subject, always, node_ids
from paxiom.model_check.explore.check import search
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.walks import ahead, side, simulate

pytestmark = pytest.mark.thorough

DEEP = 24  # far beyond the frontier of a search


@dataclass(frozen=True)
class Coins(Protocol):
    """Tosses a coin, and remembers each result. After ``DEEP`` tosses, it may break a rule."""

    flaw: str = ""
    nodes: tuple = node_ids(1)

    def start(self, node):
        return Step("")

    def timers(self, state):
        return ("toss",) if len(state) <= DEEP else ()

    def fire(self, state, timer):
        if len(state) == DEEP and self.flaw:
            yield Step("!" if self.flaw == "violation" else [])
        yield Step(state + "h")
        yield Step(state + "t")


@always(Subject.NODE)
def is_calm(state):
    return not state.startswith("!")


def coins(flaw=""):
    return Model(protocol=Coins(flaw), properties=(is_calm,))


def searched(model, workers, **options):
    return search(
        model,
        Options(side_walks=True, plain_first=False, max_states=2_000, workers=workers, **options),
    )


@pytest.fixture(autouse=True)
def taken_here(monkeypatch):
    """Wait for the worker whenever a series is due; list the series that this process takes."""
    passed, sample = ahead.WalksAhead.passed, simulate.sample
    taken = []

    def patiently(self, series):
        wait([self._futures[series]] if series in self._futures else [])
        return passed(self, series)

    def noting(model, work, seed, options):
        taken.append(seed)
        return sample(model, work, seed, options)

    monkeypatch.setattr(side, "FIRST_WALKS", 1_000)
    monkeypatch.setattr(side, "SERIAL_SECONDS", 0)
    monkeypatch.setattr(ahead.WalksAhead, "passed", patiently)
    monkeypatch.setattr(simulate, "sample", noting)
    return taken


def test_the_worker_takes_the_walks_that_pass(taken_here):
    others = active_children()
    shared = searched(coins(), workers=2)
    assert len(taken_here) <= 1  # one report of work may make two series due
    assert active_children() == others

    taken_here.clear()
    alone = searched(coins(), workers=1)
    assert len(taken_here) >= 3
    assert (shared.states, shared.side_walks) == (alone.states, alone.side_walks)


def test_a_violation_is_found_at_the_same_point():
    shared, alone = (searched(coins("violation"), workers) for workers in (2, 1))

    assert shared.is_found_by_walk
    assert (shared.states, shared.violation) == (alone.states, alone.violation)


def test_a_mistake_in_the_model_is_reported():
    with pytest.raises(ModelError, match="not an immutable value"):
        searched(coins("mutable state"), workers=2)


def test_the_search_takes_the_walks_of_a_model_that_cannot_be_sent():
    lock = Lock()
    model = replace(coins("violation"), observe=lambda state: state if lock else None)

    assert searched(model, workers=2).is_found_by_walk


def test_the_worker_is_ended_before_the_search_needs_its_memory(taken_here, monkeypatch):
    monkeypatch.setattr(ahead, "WORKER_BYTES", 10**15)

    searched(coins(), workers=2)

    assert taken_here[:3] == [1, 2, 3]
