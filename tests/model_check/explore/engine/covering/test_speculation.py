"""A call in a state that cannot be reached never rejects a model, and never hangs."""

import gc
import sys
import threading
import time
import weakref
from collections import UserList
from collections.abc import Callable, Hashable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass, replace
from traceback import walk_stack
from typing import Any

import pytest

from paxiom import (
    Model,
    ModelError,
    Network,
    Node,
    NodeId,
    Objects,
    Protocol,
    Requests,
    Send,
    Step,
    Verdict,
    values,
)
from paxiom.model_check.adapters.isolation import supervision
from paxiom.model_check.explore import engine
from paxiom.model_check.explore.engine.covering import search
from paxiom.model_check.explore.engine.tables import speculation
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.protocols import ben_or
from support.models.from_functions import N1, N2
from support.models.two_node_rules import DUPLICATING
from support.oracles.compare_covering import check_covering_first, covering_search

Answer = Callable[[], Any]
V1, V2 = VALUES = values(2)
CALLERS = set[str]()  # the functions that have led to a call of ``late``


@pytest.fixture(autouse=True)
def speculating(monkeypatch: pytest.MonkeyPatch) -> None:
    """Shorten the time limit, and let the covering search use each local state that it learns."""
    monkeypatch.setattr(speculation, "MAX_SECONDS", 0.2)
    monkeypatch.setattr(search, "FIRST_REVIEW", 0)
    CALLERS.clear()


def noted(late: Answer) -> Any:
    CALLERS.update(frame.f_code.co_name for frame, _ in walk_stack(sys._getframe()))  # noqa: SLF001
    return late()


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


def raising() -> None:
    raise KeyError


def alike() -> Step[Any]:
    """Enter a state that equals the initial one, but has another type."""
    return Step(True)  # noqa: FBT003


def asymmetric() -> Step[Any]:
    return Step(("chose", V1))


IDLE = 1


@dataclass(frozen=True)
class Echo(Protocol[Any, str]):
    """N2 asks N1. Only after a second request would the answer be given to ``late``."""

    late: Answer
    nodes: tuple[NodeId, ...] = (N1, N2)

    def start(self, node: NodeId) -> Step[Any]:
        return Step(IDLE)

    def request(self, state: Any, command: Hashable) -> Step[str]:
        return Step("asked", (Send(N1, "ask"),)) if state == IDLE else Step("asked again")

    def receive(self, state: Any, source: NodeId, message: str) -> Any:
        if message == "ask":
            return Step("answered", (Send(N2, "answer"),))
        return noted(self.late) if state == "asked again" else Step("done")


def echo(late: Answer, *, arrives: bool = False) -> Model:
    requests = Requests(nodes=(N2,), commands=("go",), per_node=1 + arrives)
    return Model(protocol=Echo(late), properties=(), requests=requests, network=DUPLICATING)


@dataclass(frozen=True)
class Either(Protocol[Any, Any]):
    """N1 sends one of two values, and N2 keeps it. Only the other would be given to ``late``."""

    late: Answer
    sends_both: bool
    nodes: tuple[NodeId, ...] = (N1, N2)

    def start(self, node: NodeId) -> Any:
        if node == N2:
            return Step(IDLE)
        if self.sends_both:
            return Step("sent", (Send(N2, V1), Send(N2, V2)))
        return [Step(each, (Send(N2, each),)) for each in VALUES]

    def receive(self, state: Any, source: NodeId, message: Any) -> Any:
        if state == IDLE:
            return Step(message)
        return noted(self.late) if state in VALUES and state != message else None


def either(late: Answer, *, arrives: bool = False) -> Model:
    return Model(protocol=Either(late, arrives), properties=(), network=DUPLICATING)


def symmetric(late: Answer) -> Model:
    return replace(either(late), symmetry=(VALUES,))


@dataclass(frozen=True)
class Armed(Protocol[Any, Any]):
    """N1 sends "a", or else "arm" and "b". The two letters look alike, so "a" may stand for "b"."""

    late: Answer
    nodes: tuple[NodeId, ...] = (N1, N2)

    def start(self, node: NodeId) -> Any:
        if node == N2:
            return Step(IDLE)
        letters = ("a",), ("arm", "b")
        return [Step(each[0], tuple(Send(N2, ("to", x)) for x in each)) for each in letters]

    def receive(self, state: Any, source: NodeId, message: Any) -> Any:
        if message[1] == "arm":
            return Step("armed")
        if state == "armed" and message[1] == "a":
            return noted(self.late)
        return Step("done") if state == IDLE else None


def armed(late: Answer) -> Model:
    return Model(protocol=Armed(late), properties=(), network=DUPLICATING)


SLOW = [pytest.param(each, marks=pytest.mark.thorough) for each in (endless, endless_and_caught)]
each_model = pytest.mark.parametrize("build", [echo, either, symmetric, armed])
each_answer = pytest.mark.parametrize("late", [impure, raising, alike, asymmetric, *SLOW])


@each_answer
@each_model
@pytest.mark.parametrize("network", [Network(), DUPLICATING], ids=["once", "duplicating"])
def test_a_message_that_cannot_arrive_does_not_matter_to_the_breadth_first_search(
    network: Network, build: Callable[[Answer], Model], late: Answer
) -> None:
    threads, model = threading.active_count(), replace(build(late), network=network)

    assert reference.explore(model).verdict is Verdict.HOLDS
    assert not CALLERS
    assert engine.explore(replace(model), Options(workers=1)).verdict is Verdict.HOLDS
    assert threading.active_count() == threads


@each_answer
@each_model
def test_a_message_that_cannot_arrive_does_not_matter_to_the_covering_search(
    build: Callable[[Answer], Model], late: Answer
) -> None:
    threads = threading.active_count()
    result, _ = covering_search(build(late))

    assert result.verdict is Verdict.HOLDS
    # Classes do not look beyond a step that a budget disables.
    assert bool(CALLERS) == (build is not echo)
    assert threading.active_count() == threads


@pytest.mark.parametrize("build", [echo, either])
@pytest.mark.parametrize("options", [{"shortest": True}, {}], ids=str)
def test_a_message_that_can_arrive_does(
    build: Callable[..., Model], options: dict[str, Any]
) -> None:
    with pytest.raises(ModelError, match="order of a set") as raised:
        check_covering_first(build(impure, arrives=True), **options)

    is_covering = any(each.name == "finish_by_covering" for each in raised.traceback)
    assert is_covering == (not options)


@pytest.mark.thorough
def test_the_limit_works_in_another_thread() -> None:
    with ThreadPoolExecutor(1) as pool:
        result, _ = pool.submit(covering_search, either(endless)).result()

    assert (result.verdict, bool(CALLERS)) == (Verdict.HOLDS, True)


@pytest.mark.thorough
def test_the_covering_search_gives_up_after_many_timeouts(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(search, "MAX_TIMEOUTS", 1)
    result = check_covering_first(either(endless))

    assert result.verdict is Verdict.HOLDS
    assert "too long" in result.unreduced_reason


def outlast_the_limit(*_: object) -> None:
    end = time.process_time() + 3 * speculation.MAX_SECONDS
    while time.process_time() < end:
        pass


@pytest.mark.thorough
def test_only_speculative_calls_are_interrupted() -> None:
    limited = speculation.Speculator()
    with limited.watched():
        limited.call(int)
        outlast_the_limit()

    assert limited.timeouts == 0


class Finalized(list[object]):
    """Takes long to collect."""

    __del__ = outlast_the_limit


def with_a_finalizer() -> None:
    garbage = Finalized()
    garbage.append(garbage)


def with_a_weak_reference() -> None:
    garbage = UserList[object]()
    garbage.append(garbage)
    weakref.finalize(garbage, outlast_the_limit)


def with_a_callback() -> None:
    def once(*_: object) -> None:
        gc.callbacks.remove(once)
        outlast_the_limit()

    gc.callbacks.append(once)


@pytest.mark.thorough
@pytest.mark.parametrize("slow_down", [with_a_finalizer, with_a_weak_reference, with_a_callback])
def test_a_slow_garbage_collection_is_neither_counted_nor_interrupted(
    slow_down: Callable[[], None],
) -> None:
    def allocate() -> int:
        slow_down()
        return len([[] for _ in range(100_000)])

    limited = speculation.Speculator()
    with limited.watched():
        assert limited.call(allocate) == 100_000
        gc.collect(0)

    assert (limited.timeouts, gc.isenabled()) == (0, True)


@pytest.mark.thorough
def test_an_adapter_is_not_interrupted_while_it_cleans_up() -> None:
    done = list[str]()

    def handle() -> None:
        with supervision.supervised():
            outlast_the_limit()
            done.append("cleanup")
        done.append("the rest")

    limited = speculation.Speculator()
    with limited.watched(), pytest.raises(speculation.SpeculationTimeoutError):
        limited.call(handle)

    assert done == ["cleanup"]


class Doubting(Node):
    """Like Echo, but it never ends if the answer comes after a second request."""

    requests = 0

    def request(self, command: str) -> None:
        self.requests += 1
        if self.requests == 1:
            self.send(N1, "ask")

    def receive(self, source: NodeId, message: str) -> None:
        if message == "ask":
            self.send(N2, "answer")
        elif self.requests > 1:
            noted(endless)


@pytest.mark.thorough
def test_the_limit_also_stops_a_node_of_an_adapter(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(supervision, "TICKS", 10**9)
    monkeypatch.setattr(supervision, "MAX_SECONDS", 10**8)
    protocol = Objects(Doubting, (N1, N2), caches=[CALLERS])
    model = replace(echo(endless), protocol=protocol, network=Network())

    assert engine.explore(model, Options(workers=1)).verdict is Verdict.PASSED
    assert CALLERS


@pytest.mark.thorough
def test_ben_or_can_be_covered() -> None:
    assert covering_search(ben_or(network=DUPLICATING))[0].verdict is Verdict.HOLDS
