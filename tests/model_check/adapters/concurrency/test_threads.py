"""Simulated threads: each primitive gives exactly the outcomes that blocking allows."""

import asyncio
import queue
import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import FIRST_EXCEPTION, Future, ThreadPoolExecutor, as_completed, wait
from contextlib import suppress
from functools import partial
from itertools import permutations
from threading import Lock, Thread
from time import sleep
from typing import Any

import pytest

from paxiom import AdapterError, Delivery, Network, Subject, ThreadedNode, at_terminal_states, check
from support.models.waiting_nodes import N1, N2, Program, exactly, model_of, node_of, raised


def together(*functions: Callable[[], object]) -> None:
    threads = [Thread(target=each) for each in functions]
    for each in threads:
        each.start()
    for each in threads:
        each.join()


class Sleeper(Thread):
    """Exits after two seconds."""

    def run(self) -> None:
        sleep(2)
        self.is_current = threading.current_thread() is self
        sys.exit()


def subclass(_: object) -> object:
    (thread := Sleeper(daemon=True)).start()
    thread.join(1)
    was_alive = thread.is_alive()
    thread.join()
    return was_alive, thread.is_alive(), thread.is_current


def timers(_: object) -> str:
    log = list[str]()
    all_timers = [threading.Timer(x, log.append, [str(x)]) for x in (3, 2, 1)]
    for each in all_timers:
        each.start()
    sleep(1.5)
    all_timers[1].cancel()
    all_timers[0].join()
    return "".join(log)


def increments(make_lock: Callable[[], Any], _: object) -> int:
    lock, total = make_lock(), [0]

    def increment() -> None:
        with lock:
            before = total[0]
            sleep(1)
            total[0] = before + 1

    together(increment, increment)
    return total[0]


def reenters(_: object) -> object:
    log = list[bool]()
    with (lock := threading.RLock()), lock:
        together(lambda: log.extend([lock.acquire(blocking=False), lock.acquire(timeout=1)]))
    together(lambda: log.append(lock.acquire()))
    return (*log,)


def notifies(_: object) -> str:
    condition, log = threading.Condition(), list[str]()

    def waits() -> None:
        with condition:
            log.append("woken" if condition.wait(1) else "missed")

    def notify() -> None:
        with condition:
            condition.notify()

    together(waits, notify)
    return log[0]


def events(_: object) -> object:
    threading.Timer(2, (event := threading.Event()).set).start()
    return event.wait(1), event.wait(5)


def queues(make_queue: Callable[[], Any], _: object) -> str:
    box, log = make_queue(), list[str]()
    together(lambda: log.extend([box.get(), box.get()]), lambda: (box.put("a"), box.put("b")))
    with suppress(queue.Empty):
        log.append(box.get(timeout=1))
    return "".join(log)


def pools(workers: int, _: object) -> str:
    log = list[str]()
    with ThreadPoolExecutor(workers) as pool:
        pool.submit(log.append, "a")
        pool.submit(log.append, "b")
    return "".join(log)


def completes(_: object) -> object:
    def nap(seconds: int) -> int:
        sleep(seconds)
        return seconds

    pool = ThreadPoolExecutor()
    jobs = as_completed([pool.submit(nap, 2), pool.submit(nap, 1)])
    return *(each.result() for each in jobs), *pool.map(nap, (2, 1))


def retrieves(_: object) -> str:
    job = ThreadPoolExecutor().submit(list[int]().pop)
    sleep(1)
    return type(job.exception()).__name__


def iterates(_: object) -> object:
    pool: Any = ThreadPoolExecutor()
    errors = list[str]()
    for job in [pool.submit(sleep, 1), pool.submit(list[int]().pop)]:
        errors.append(type(job.exception()).__name__)
    return errors[1]


def maps(_: object) -> str:
    with suppress(IndexError):
        list(ThreadPoolExecutor().map(list.pop, [[], []]))
    return "caught one"


def gives_up(_: object) -> str:
    def late() -> None:
        sleep(2)
        raise IndexError

    with suppress(TimeoutError):
        ThreadPoolExecutor().submit(late).result(1)
    return "gave up"


def exits(kind: type[BaseException], _: object) -> str:
    def job() -> None:
        raise kind

    return type(ThreadPoolExecutor().submit(job).exception()).__name__


def keeps_a_set(node: Any) -> int:
    node.threads = {Thread(target=sleep, args=[seconds]) for seconds in (1, 2)}
    for action in Thread.start, Thread.join:
        for each in node.threads:
            action(each)
    return sum(each.is_alive() for each in node.threads)


def one_worker(_: object) -> int:
    pool = ThreadPoolExecutor(1)
    return len({pool.submit(threading.get_ident).result() for _ in "ab"})


def enumerates(_: object) -> int:
    for each in (threads := [Thread(target=sleep, args=[1]) for _ in "ab"]):
        each.start()
    return len({each.name for each in threading.enumerate() if each in threads})


def outlives(_: object) -> object:
    threading.main_thread().join(1)
    return threading.main_thread().is_alive(), all(x.is_alive() for x in threading.enumerate())


def tallies(node: Any) -> int:
    def vote() -> Any:
        sleep(1)
        return node.choose([0, 1])

    return sum([vote() for _ in range(2)])


def measures(_: object) -> float:
    start = time.time()
    time.sleep(1)
    sleep(2)
    return round(time.time() - start, 3)


def calls(node: Any) -> object:
    with suppress(TimeoutError):
        return node.call(N1, "first", timeout=1)
    return node.call(N1, "second")


async def to_thread(_: object) -> str:
    log = list[str]()
    job = asyncio.get_running_loop().run_in_executor(None, log.append, "a")
    await asyncio.gather(job, asyncio.to_thread(log.append, "b"))
    return "".join(log)


async def default_executor(node: object) -> str:
    asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(1))
    return await to_thread(node)


async def slow_job(_: object) -> str:
    with suppress(TimeoutError):
        return await asyncio.wait_for(asyncio.to_thread(str, "done"), 1)
    return "timeout"


CASES: dict[str, tuple[Any, ...]] = {
    "subclass": (subclass, (True, False, True)),
    "Timer": (timers, "13"),
    "imported Lock": (partial(increments, lambda: Lock()), 2),  # noqa: PLW0108 - looked up late
    "RLock": (partial(increments, lambda: threading.RLock()), 2),  # noqa: PLW0108
    "Semaphore(1)": (partial(increments, threading.Semaphore), 2),
    "Semaphore(2)": (partial(increments, partial(threading.Semaphore, 2)), 1),
    "reentrant": (reenters, (False, False, True)),
    "Condition": (notifies, "woken", "missed"),
    "Event": (events, (False, True)),
    "Queue": (partial(queues, partial(queue.Queue, 1)), "ab"),
    "SimpleQueue": (partial(queues, lambda: queue.SimpleQueue()), "ab"),  # noqa: PLW0108
    "one worker": (partial(pools, 1), "ab"),
    "two workers": (partial(pools, 2), "ab", "ba"),
    "as_completed": (completes, (1, 2, 2, 1)),
    "retrieved": (retrieves, "IndexError"),
    "iterated": (iterates, "IndexError"),
    "map": (maps, "caught one"),
    "abandoned": (gives_up, "gave up"),
    "exit": (partial(exits, SystemExit), "SystemExit"),
    "cancelled": (partial(exits, asyncio.CancelledError), "CancelledError"),
    "set of threads": (keeps_a_set, 0),
    "ident of one worker": (one_worker, 1),
    "enumerate and names": (enumerates, 2),
    "main thread": (outlives, (True, True)),
    "comprehension": (tallies, 0, 1, 2),
    "sleep": (measures, 3),
    "call": (calls, "first", "second"),
    "to_thread": (to_thread, "ab", "ba"),
    "default executor": (default_executor, "ab"),
    "slow job": (slow_job, "done", "timeout"),
}


@pytest.mark.parametrize("name", CASES)
def test_the_outcomes_of_a_primitive(name: str) -> None:
    program, *outcomes = CASES[name]

    expected = (IndexError,) if program in (retrieves, iterates, maps, gives_up) else ()
    kind = node_of(program, serve=lambda _, __, message: message, expected_exceptions=expected)

    exactly(model_of(kind), *outcomes)


# Each of these has one result on real threads. What it waits for with a timeout never happens.
BRIEFLY = 0.002


def attempt(function: Callable[..., object], *arguments: object) -> object:
    try:
        return function(*arguments)
    except Exception as error:  # noqa: BLE001 - its class is the result
        return type(error).__name__


def misuses_locks(log: list[object]) -> None:
    lock, owned = Lock(), threading.RLock()
    log += attempt(lock.release), attempt(threading.BoundedSemaphore().release)
    with lock, owned:
        together(lambda: log.extend([attempt(owned.release), lock.acquire(timeout=BRIEFLY)]))
    log += lock.locked(), attempt(threading.Condition().notify)


def takes_turns(log: list[object]) -> None:
    condition = threading.Condition()

    def take(turn: int) -> None:
        with condition:
            condition.wait_for(lambda: len(log) == turn)
            log.append(turn)
            condition.notify_all()

    together(*(partial(take, each) for each in (2, 0, 1)))
    with condition:
        log.append(condition.wait_for(lambda: not log, BRIEFLY))


def signals(log: list[object]) -> None:
    event, permits = threading.Event(), threading.Semaphore(0)

    def release() -> None:
        event.wait()
        permits.release(2)

    together(release, event.set)
    event.clear()
    log += event.wait(BRIEFLY), *map(partial(permits.acquire, True), [BRIEFLY] * 3)  # noqa: FBT003


def breaks_a_barrier(log: list[object]) -> None:
    barrier, places = threading.Barrier(2, partial(log.append, "met")), set[int]()
    together(*[lambda: places.add(barrier.wait())] * 2)
    log += len(places), attempt(barrier.wait, BRIEFLY), barrier.broken
    barrier.reset()
    together(lambda: log.append(attempt(barrier.wait)), barrier.abort)


def fills_queues(log: list[object]) -> None:
    box = queue.LifoQueue[int](2)

    def drain() -> None:
        while box.qsize():
            log.append(box.get())
            box.task_done()

    log += [attempt(partial(box.put, each, timeout=BRIEFLY)) for each in range(3)]
    together(box.join, drain)
    log += attempt(box.get_nowait), attempt(box.task_done)


def cancels_jobs(log: list[object]) -> None:
    gate = threading.Event()
    with ThreadPoolExecutor(1) as pool:
        first, second = pool.submit(gate.wait), pool.submit(log.append, "ran")
        log += attempt(first.result, BRIEFLY), second.cancel()
        failing: Any = pool.submit(list[int]().pop)
        gate.set()
        wait([first, failing], return_when=FIRST_EXCEPTION)
        log += first.result(), attempt(second.result), attempt(failing.result)
    log.append(attempt(pool.submit, print))


def misuses_threads(log: list[object]) -> None:
    thread = Thread(target=lambda: log.append(attempt(threading.current_thread().join)))
    log.append(attempt(thread.join))
    thread.start()
    thread.join()
    log += attempt(thread.start), thread.is_alive(), threading.main_thread().is_alive()


@pytest.mark.parametrize(
    "program",
    [
        *(misuses_locks, takes_turns, signals, breaks_a_barrier, fills_queues, cancels_jobs),
        misuses_threads,
    ],
)
def test_every_schedule_gives_the_result_of_real_threads(program: Program) -> None:
    def logged(_: object) -> tuple[object, ...]:
        program(log := list[object]())
        return (*log,)

    exactly(model_of(node_of(logged)), logged(None))


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("preempt", "orders"),
    [(False, ["abc", "bac", "cab", "acb"]), (True, [*map("".join, permutations("abc"))])],
)
def test_one_ready_thread_may_jump_the_queue_or_all(orders: list[str], *, preempt: bool) -> None:
    def race(_: object) -> str:
        log = list[str]()
        together(*(partial(log.append, each) for each in "abc"))
        return "".join(log)

    exactly(model_of(node_of(race, preempt=preempt)), *orders)


def test_a_reset_fails_a_blocking_call() -> None:
    def asks(node: Any) -> object:
        with suppress(ConnectionResetError):
            return node.call(N2, "ask")
        return "reset"

    kind = node_of(asks, serve=lambda *_: "reply")
    network = Network(delivery=Delivery.FIFO, resets=1)
    exactly(model_of(kind, (N1, N2), network=network), "reply", "reset")


@pytest.mark.parametrize(
    "program",
    [
        lambda _: [].pop(),
        lambda _: together([].pop),
        lambda _: threading.Timer(1, [].pop).start(),
        lambda _: ThreadPoolExecutor().submit([].pop).result(),
        lambda _: ThreadPoolExecutor().submit(sleep, 1).add_done_callback(lambda _: [].pop()),
    ],
)
def test_an_exception_that_ends_a_thread_is_a_violation(program: Program) -> None:
    def fails(node: object) -> None:
        sleep(1)
        program(node)

    assert "IndexError" in raised(model_of(node_of(fails)))


def spins(_: object) -> None:
    ThreadPoolExecutor().submit(list[int]().pop)
    while True:
        sleep(0)


def fails_a_future(node: Any) -> None:
    node.future = Future()
    node.future.set_exception(IndexError())


@pytest.mark.parametrize("preempt", [False, True])
@pytest.mark.parametrize("program", [retrieves, maps, spins, fails_a_future])
def test_the_unretrieved_exception_of_a_job_is_a_violation(
    program: Program, *, preempt: bool
) -> None:
    text = raised(model_of(node_of(program, preempt=preempt)))

    assert "expected_exceptions = (IndexError,)" in " ".join(text.split())


@pytest.mark.thorough
def test_a_thread_that_waits_for_a_job_retrieves_its_exception_however_late_it_runs() -> None:
    def works() -> None:
        baton = threading.Semaphore(0)
        while True:
            Thread(target=baton.release).start()
            baton.acquire()

    def waits(_: object) -> str:
        Thread(target=works).start()
        return type(ThreadPoolExecutor().submit(list[int]().pop).exception()).__name__

    model = model_of(node_of(waits, preempt=True), timer_budgets={"time passes": 0})
    exactly(model, "IndexError")


def test_main_begins_before_any_event_also_with_preemption() -> None:
    class Server(ThreadedNode):
        preempt = True

        def main(self, disk: Any) -> None:
            self.greeting = "hello"
            self.outcome = self.call(N2, "greet") if self.name == N1 else None

        def serve(self, source: str, message: str) -> str:
            return self.greeting

    exactly(model_of(Server, (N1, N2)), "hello")


def test_a_deadlock_is_a_violation_that_shows_where_threads_wait() -> None:
    def takes(first: Any, second: Any) -> None:
        with first:
            sleep(1)
            second.acquire()

    def crosses(_: object) -> None:
        one, other = Lock(), Lock()
        together(partial(takes, one, other), partial(takes, other, one))

    model = model_of(node_of(crosses), properties=(at_terminal_states(Subject.NODE)(bool),))
    report, line = check(model, reference=True), takes.__code__.co_firstlineno + 3

    assert report.violated
    assert f"takes:{line} (2)" in " ".join(str(report).split())


def test_a_threading_local_is_rejected_since_simulated_threads_would_share_it() -> None:
    with pytest.raises(AdapterError, match=r"makes a threading\.local"):
        check(model_of(node_of(lambda _: threading.local())), reference=True)


def test_threads_need_the_extra(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "greenlet", None)
    with pytest.raises(AdapterError, match=r"a thread needs greenlet.*pip install"):
        check(model_of(node_of(measures)), reference=True)


@pytest.mark.slow
def test_threads_may_switch_more_often_than_an_event_may_choose() -> None:
    def meets(_: object) -> str:
        barrier = threading.Barrier(3)
        threads = [
            threading.Thread(target=lambda: [barrier.wait() for _ in range(110)]) for _ in range(3)
        ]
        for each in threads:
            each.start()
        for each in threads:
            each.join()
        return "met"

    exactly(model_of(node_of(meets)), "met")
