"""A call with a message that cannot arrive never rejects a model, and never hangs."""

import threading
import time
from collections.abc import Callable, Hashable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

import pytest

from paxiom import (
    Faults,
    Model,
    ModelError,
    NodeId,
    Protocol,
    Requests,
    Send,
    Step,
    Verdict,
    check,
)
from paxiom.model_check.explore.engine.covering import search
from paxiom.model_check.explore.engine.tables import guesses
from paxiom.model_check.explore.symmetry import Symmetry
from paxiom.protocols import ben_or, paxos
from support.scripted import N1, N2

Answer = Callable[[], Any]


@pytest.fixture(autouse=True)
def short_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(guesses, "MAX_SECONDS", 0.2)


def cover(model: Model) -> search.Covering:
    symmetry = Symmetry.of(model) if model.symmetry else None
    return search.cover(model, symmetry, lambda _: None, lambda: None)


def holds(covering: search.Covering) -> bool:
    return not (covering.violation or covering.gave_up or covering.stopped)


def impure() -> Step[str] | None:
    """Ignore the message, unless a set is reordered."""
    return None if next(iter({1, 2})) == 1 else Step("other")


def endless() -> None:
    while True:
        with suppress(Exception):
            sum(range(9))


def endless_and_caught() -> None:
    with suppress(BaseException):
        endless()


@dataclass(frozen=True)
class Echo(Protocol[str, str]):
    """N2 asks N1 once, and is then done. Another answer would be given to ``late``."""

    late: Answer
    answers: int = 1
    nodes: tuple[NodeId, ...] = (N1, N2)

    def start(self, node: NodeId) -> Step[str]:
        return Step("idle")

    def request(self, state: str, command: Hashable) -> Step[str]:
        """Ask; the budget disables a second request."""
        return Step("asked", (Send(N1, "ask"),)) if state == "idle" else Step("done")

    def receive(self, state: str, source: NodeId, message: str) -> Any:
        if message == "ask":
            return Step("answered", (Send(N2, "answer"),) * self.answers)
        return self.late() if state == "done" else Step("done")


def echo(late: Answer, answers: int = 1) -> Model:
    requests = Requests(nodes=(N2,), commands=("go",), per_node=1)
    return Model(protocol=Echo(late, answers), properties=(), requests=requests)


@dataclass(frozen=True)
class Either(Protocol[str, str]):
    """N1 sends "a" or "b", and N2 answers; only a second message would be given to ``late``."""

    late: Answer
    copies: int = 1
    nodes: tuple[NodeId, ...] = (N1, N2)

    def start(self, node: NodeId) -> Any:
        if node == N2:
            return Step("idle")
        return [Step(each, (Send(N2, each),) * self.copies) for each in "ab"]

    def receive(self, state: str, source: NodeId, message: str) -> Any:
        return Step("done") if state == "idle" else self.late()


def either(late: Answer, copies: int = 1) -> Model:
    return Model(protocol=Either(late, copies), properties=())


@dataclass(frozen=True)
class Armed(Protocol[str, Any]):
    """N1 sends "a", or else "arm" and "b". The two letters look alike, so "a" may stand for "b"."""

    late: Answer
    nodes: tuple[NodeId, ...] = (N1, N2)

    def start(self, node: NodeId) -> Any:
        if node == N2:
            return Step("idle")
        letters = ("a",), ("arm", "b")
        return [Step(each[0], tuple(Send(N2, ("to", x)) for x in each)) for each in letters]

    def receive(self, state: str, source: NodeId, message: Any) -> Any:
        if message[1] == "arm":
            return Step("armed")
        if state == "armed" and message[1] == "a":
            return self.late()
        return Step("done") if state == "idle" else None


def armed(late: Answer) -> Model:
    return Model(protocol=Armed(late), properties=())


SLOW = [pytest.param(each, marks=pytest.mark.thorough) for each in (endless, endless_and_caught)]


@pytest.mark.parametrize("late", [impure, *SLOW])
@pytest.mark.parametrize("build", [echo, either, armed])
def test_a_message_that_cannot_arrive_does_not_matter(
    build: Callable[[Answer], Model], late: Answer
) -> None:
    threads = threading.active_count()

    assert check(build(late), reference=True).verdict is Verdict.HOLDS
    assert check(build(late), workers=1).verdict is Verdict.HOLDS
    assert holds(cover(build(late)))
    assert threading.active_count() == threads


@pytest.mark.parametrize("build", [echo, either])
def test_a_message_that_can_arrive_does(build: Callable[[Answer, int], Model]) -> None:
    for explore in (check, cover):
        with pytest.raises(ModelError, match="order of a set"):
            explore(build(impure, 2))


@pytest.mark.thorough
def test_the_limit_works_in_another_thread() -> None:
    with ThreadPoolExecutor(1) as pool:
        assert holds(pool.submit(cover, either(endless)).result())


@pytest.mark.thorough
def test_the_covering_search_gives_up_after_many_timeouts(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(search, "MAX_TIMEOUTS", 1)

    assert "too long" in (cover(either(endless)).gave_up or "")


@pytest.mark.thorough
def test_only_speculative_calls_are_interrupted() -> None:
    limited = guesses.Guesses()
    with limited.watched():
        limited.call(int)
        end = time.process_time() + 3 * guesses.MAX_SECONDS
        while time.process_time() < end:
            pass

    assert limited.timeouts == 0


@pytest.mark.thorough
def test_ben_or_can_be_covered() -> None:
    assert holds(cover(ben_or()))


@pytest.mark.thorough
def test_a_huge_budget_takes_few_bits() -> None:
    model = paxos(nodes=2, ballots=1, faults=Faults(crashes=50_000))
    running = search._Search(model, None, lambda _: None, lambda: None)  # noqa: SLF001 - its bits

    assert running.run() is None
    assert len(running.current.components.bits) < 1000


@dataclass(frozen=True)
class Tally(Protocol[int, str]):
    """Raises at the request after the fifth."""

    nodes: tuple[NodeId, ...] = (N1,)

    def start(self, node: NodeId) -> Step[int]:
        return Step(0)

    def request(self, state: int, command: Any) -> Step[int]:
        assert state < 5
        return Step(state + command)


@pytest.mark.parametrize("budget", [5, 6])
def test_a_budget_beyond_the_bits_is_exact(monkeypatch: pytest.MonkeyPatch, budget: int) -> None:
    monkeypatch.setattr(search, "MAX_SPARE", 2)
    requests = Requests(nodes=(N1,), commands=(0, 1), per_node=budget)
    model = Model(protocol=Tally(), properties=(), requests=requests)

    assert bool(cover(model).violation) == (budget > 5)
