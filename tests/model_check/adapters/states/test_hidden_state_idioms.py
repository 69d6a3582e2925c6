"""Idioms that hide state. In each, a live node goes wrong after a few ticks."""

import asyncio
import heapq
import itertools
import queue
import sched
import threading
import time
import weakref
from collections import Counter
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import lru_cache
from typing import Any, ClassVar

import pytest

from paxiom import AdapterError, FakeClock, Node, Objects, Verdict, check
from support.models.waiting_nodes import N1, Program, model_of, never, node_of

LOCAL = threading.local()


class Idiom(Node):
    """Counts its first ticks, each of which takes a second."""

    COUNTED: ClassVar[int] = 0

    def __init__(self, *_: object) -> None:
        self.ticks, self.kept = 0, self.boot()

    def boot(self) -> Any:
        """Return what the node keeps."""

    def tick(self) -> object:
        """Return whether the node has gone wrong."""

    def timers(self) -> list[str]:
        return ["tick"]

    def fire(self, timer: str) -> None:
        FakeClock.sleep(1)
        self.ticks = min(self.ticks + 1, self.COUNTED)
        self.outcome = bool(self.tick())


class CachedQuorum(Idiom):
    """Keeps its quorum after a change of membership."""

    COUNTED = 4

    @lru_cache  # noqa: B019 - the bug
    def quorum(self) -> int:
        return 2 if self.ticks < 2 else 3

    def tick(self) -> bool:
        return self.ticks in (1, 4) and self.quorum() == 2 and self.ticks == 4


class ClassCounter(Idiom):
    """Takes its request numbers from its class."""

    numbers = itertools.count(1)

    def boot(self) -> None:
        type(self).numbers = itertools.count(1)

    def tick(self) -> bool:
        return next(self.numbers) == 8


class OwnCounter(Idiom):
    """Takes them from an iterator."""

    def boot(self) -> object:
        return itertools.cycle(range(1, 9))

    def tick(self) -> object:
        return next(self.kept) == 8


class Lease(Idiom):
    """Keeps a time that is older than the horizon."""

    def boot(self) -> float:
        return FakeClock.monotonic()

    def tick(self) -> object:
        return FakeClock.monotonic() - self.kept > 5


class Milliseconds(Idiom):
    """Keeps an absolute time."""

    def boot(self) -> int:
        return int(FakeClock.time() * 1000)

    def tick(self) -> object:
        return self.boot() - self.kept > 5000


@dataclass(frozen=True)
class Token:
    """All instances are equal."""


class EpochToken(Idiom):
    """Recognizes a stale callback by the identity of a token."""

    COUNTED = 4

    def boot(self) -> list[Token]:
        return [Token()] * 2

    def tick(self) -> bool:
        if self.ticks == 2:
            self.kept[1] = Token()
        return self.ticks == 4 and self.kept[0] is not self.kept[1]


class WeakSessions(Idiom):
    """Loses a session with the last reference to it."""

    COUNTED = 4

    def boot(self) -> object:
        self.session: object = Node(N1, (), None)
        return weakref.WeakSet([self.session])

    def tick(self) -> bool:
        self.session = self.session if self.ticks < 2 else None
        return self.ticks == 4 and not self.kept


@dataclass(order=True)
class Entry:
    """Its equality ignores a field."""

    due: int
    is_bad: bool = field(compare=False)


class Heap(Idiom):
    """Passes the entries of a heap through a queue."""

    def boot(self) -> object:
        return [Entry(n, n == 4) for n in range(5)], queue.Queue()

    def tick(self) -> object:
        self.kept[1].put(heapq.heappop(self.kept[0]))
        return self.kept[1].get().is_bad


class Scheduler(Idiom):
    """Leaves its deadline to the module sched."""

    def boot(self) -> object:
        scheduler = sched.scheduler(FakeClock.monotonic, FakeClock.sleep)
        scheduler.enter(4, 0, int)
        return scheduler

    def tick(self) -> bool:
        return self.kept.run(blocking=False) is None


class ThreadLocal(Idiom):
    """Counts in a variable of the thread."""

    def boot(self) -> None:
        LOCAL.retries = 0

    def tick(self) -> object:
        LOCAL.retries += 1
        return LOCAL.retries == 6


class Closure(Idiom):
    """Counts in a closure."""

    def boot(self) -> object:
        votes = Counter[str]()

        def on_vote() -> bool:
            votes["yes"] += 1
            return votes["yes"] == 6

        return on_vote

    def tick(self) -> object:
        return self.kept()


class Generator(Idiom):
    """Counts in a generator."""

    def boot(self) -> object:
        return (n == 6 for n in range(20))

    def tick(self) -> object:
        return next(self.kept)


def tally(node: Any) -> bool:
    """The votes so far are only on the thread's stack."""
    return sum(waits_in_a_thread(node) and Node.choose([0, 1]) for _ in range(3)) == 3


async def async_tally(node: Any) -> bool:
    return sum([await asyncio.sleep(1, node.choose([0, 1])) for _ in range(3)]) == 3


def verdict(kind: Any, **options: Any) -> Verdict:
    model = model_of(kind, properties=(never(bad=True),))
    return check(replace(model, protocol=Objects(kind, (N1,), **options)), reference=True).verdict


FOUND = CachedQuorum, Lease, EpochToken, WeakSessions, Heap, Scheduler, Closure


@pytest.mark.parametrize("kind", [*FOUND, Generator, node_of(async_tally)])
def test_the_bug_is_found(kind: type) -> None:
    assert verdict(kind) is Verdict.VIOLATED


def test_an_iterator_of_itertools_is_read_or_rejected() -> None:
    with suppress(AdapterError):  # it cannot be pickled
        assert verdict(OwnCounter) is Verdict.VIOLATED


def shares(_: object) -> None:
    time.sleep(1)
    ClassCounter.COUNTED += 1


@pytest.mark.parametrize(
    ("kind", "error"),
    [
        (ClassCounter, "numbers"),
        (ThreadLocal, "LOCAL.retries"),
        (Milliseconds, "absolute time"),
        (node_of(shares), "changes ClassCounter.COUNTED"),
    ],
)
def test_the_node_is_rejected(kind: type, error: str) -> None:
    with pytest.raises(AdapterError, match=error):
        verdict(kind)


@pytest.mark.parametrize(("kind", "options"), [(Lease, {"horizon": 0}), (node_of(tally), {})])
def test_the_bug_may_be_missed_but_nothing_holds(kind: type, options: dict[str, int]) -> None:
    assert verdict(kind, **options) in (Verdict.PASSED, Verdict.VIOLATED)


async def waits_in_a_task(_: object) -> str:
    return await asyncio.sleep(1, "good")


def waits_in_a_thread(_: object) -> bool:
    time.sleep(1)
    return True


@pytest.mark.parametrize("program", [async_tally, waits_in_a_thread])
def test_a_counterexample_needs_the_confirmation_of_fresh_nodes(program: Program) -> None:
    model = model_of(node_of(program), properties=(never(bad=True),))
    vars(model.protocol)["launch"] = Objects(node_of(waits_in_a_task), (N1,)).launch

    with pytest.raises(AdapterError, match="live nodes do not confirm"):
        check(model, reference=True)


class Ticket:
    """Draws a number on entry, and checks it on exit."""

    def __enter__(self) -> None:
        time.sleep(1)
        self.number = Node.choose([1, 2])

    def __exit__(self, *_: object) -> None:
        assert self.number == 1


def within(_: object) -> str:
    with Ticket():
        time.sleep(1)
    return "done"


def returning(node: Any) -> object:
    try:
        time.sleep(1)
        return node.choose("ab")
    finally:
        time.sleep(1)


def adding(node: Any) -> object:
    time.sleep(1)
    return node.choose([1, 2]) + waits_in_a_thread(node)


@pytest.mark.parametrize("program", [within, returning, adding])
def test_the_audit_finds_what_a_thread_keeps_on_its_operand_stack(program: Program) -> None:
    with pytest.raises(AdapterError, match="keep the value in a variable"):
        verdict(node_of(program))
