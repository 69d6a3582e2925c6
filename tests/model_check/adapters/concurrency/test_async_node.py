"""The event loop of an AsyncNode: its order of events, its time, its calls and its exceptions."""

import asyncio
import pickle
import time
from asyncio import create_task, sleep
from collections.abc import AsyncIterator, Hashable
from contextlib import aclosing, suppress
from contextvars import ContextVar
from typing import Any

import pytest

from paxiom import (
    AsyncNode,
    Delivery,
    Faults,
    ModelError,
    Network,
    Objects,
    Requests,
    Run,
    StepError,
    check,
)
from support.models.waiting_nodes import N1, N2, Program, exactly, model_of, node_of, raised

VARIABLE = ContextVar("variable", default="unset")


# --- the same order of events as on asyncio's own loop -------------------------------------------


async def work(log: list[Any], name: str, seconds: float, lock: Any = None) -> str:
    try:
        async with lock or asyncio.Lock():
            log.append(f"{name} starts")
            await sleep(seconds)
            if name == "bad":
                raise ValueError(name)
            return name
    finally:
        log.append(f"{name} ends")


async def futures(log: list[Any]) -> None:
    loop = asyncio.get_running_loop()
    future = loop.create_future()
    future.add_done_callback(lambda _: loop.call_soon(log.append, "after"))
    loop.call_later(2, future.set_result, "result")
    loop.call_later(1, log.append, "cancelled").cancel()
    loop.call_at(loop.time() + 1.5, log.append, "at")
    loop.call_soon(log.append, "soon")
    log.append(await future)
    await sleep(1)


async def yields(log: list[Any]) -> None:
    await asyncio.gather(work(log, "a", 0), work(log, "b", 0), work(log, "c", 0))


async def gathers(log: list[Any]) -> None:
    jobs = work(log, "a", 3), work(log, "bad", 1), work(log, "b", 2)
    log += map(str, await asyncio.gather(*jobs, return_exceptions=True))


async def locks(log: list[Any]) -> None:
    for lock in asyncio.Lock(), asyncio.Semaphore(2):
        await asyncio.gather(*(work(log, str(each), each, lock) for each in (4, 1, 2)))


async def conditions(log: list[Any]) -> None:
    condition, event = asyncio.Condition(), asyncio.Event()

    async def wait() -> None:
        async with condition:
            log.append(await condition.wait_for(lambda: len(log)))
        event.set()

    task = create_task(wait())
    await work(log, "a", 1)
    async with condition:
        condition.notify_all()
    log += await event.wait(), task.done()


async def queues(log: list[Any]) -> None:
    queue = asyncio.Queue[int](1)

    async def consume() -> None:
        while True:
            await work(log, str(await queue.get()), 1)
            queue.task_done()

    consumer = create_task(consume())
    for each in range(3):
        await queue.put(each)
        log.append(each)
    await queue.join()
    consumer.cancel()


async def timeouts(log: list[Any]) -> None:
    for limit in 1, 5:
        with suppress(TimeoutError):
            log.append(await asyncio.wait_for(work(log, "a", 2), limit))
        with suppress(TimeoutError):
            async with asyncio.timeout(limit):
                log.append(await work(log, "b", 2))


async def groups(log: list[Any]) -> None:
    try:
        async with asyncio.TaskGroup() as group:
            for name, seconds in ("a", 1), ("bad", 2), ("b", 3):
                group.create_task(work(log, name, seconds))
    except* ValueError as errors:
        log += map(str, errors.exceptions)


async def cancels(log: list[Any]) -> None:
    tasks = [create_task(work(log, str(each), each)) for each in (1, 2, 3)]
    await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    tasks[1].cancel()
    asyncio.shield(tasks[2]).cancel()
    await asyncio.wait(tasks)
    log += [each.cancelled() for each in tasks]


async def generates(log: list[Any]) -> None:
    async def names() -> AsyncIterator[str]:
        for name in "abc":
            VARIABLE.set(name)
            yield await work(log, name, 1)

    async with aclosing(names()) as source:
        log += await anext(source), VARIABLE.get(), await anext(source), VARIABLE.get()


async def overdue(log: list[Any]) -> None:
    asyncio.get_running_loop().call_later(0, log.append, "due")
    await yields(log)


async def ties(log: list[Any]) -> None:
    loop = asyncio.get_running_loop()
    loop.call_at(deadline := loop.time() + 1, loop.call_soon, log.append, "soon")
    loop.call_at(deadline, log.append, "tied")
    await sleep(2)


async def tokens(log: list[Any]) -> None:
    token = VARIABLE.set("set")
    await sleep(1)
    VARIABLE.reset(token)
    log.append(VARIABLE.get())


async def names(log: list[Any]) -> None:
    log.append(len({create_task(sleep(0)).get_name() for _ in "ab"}))


async def waits_within_groups(log: list[Any]) -> None:
    try:
        async with asyncio.TaskGroup() as outer:
            outer.create_task(work(log, "a", 5))
            async with asyncio.TaskGroup() as inner:
                inner.create_task(work(log, "bad", 2))
                await work(log, "b", 1)
                await work(log, "c", 3)
    except* ValueError as errors:
        log.append(repr(errors))


async def times_out_a_group(log: list[Any]) -> None:
    with suppress(TimeoutError):
        async with asyncio.timeout(1) as limit, asyncio.TaskGroup() as group:
            group.create_task(work(log, "a", 5))
            limit.reschedule(asyncio.get_running_loop().time() + 3)
            await work(log, "b", 2)
            await work(log, "c", 2)
    log.append(limit.expired())


async def barriers(log: list[Any]) -> None:
    barrier = asyncio.Barrier(2)
    log += await asyncio.gather(barrier.wait(), barrier.wait())
    late = asyncio.gather(barrier.wait(), return_exceptions=True)
    await sleep(1)
    await barrier.abort()
    log += map(repr, await late)


async def cancels_waiters(log: list[Any]) -> None:
    for lock in asyncio.Lock(), asyncio.BoundedSemaphore():
        async with lock:
            tasks = [create_task(work(log, each, 1, lock)) for each in "abc"]
            await sleep(1)
        tasks[0].cancel()  # it has just been woken, and must pass that on
        await asyncio.wait(tasks)
        log.append(lock.locked())


async def gives_up_waiting(log: list[Any]) -> None:
    queue, condition = asyncio.PriorityQueue[int](), asyncio.Condition()
    async with condition:
        for wait in queue.get, condition.wait:
            with suppress(TimeoutError):
                await asyncio.wait_for(create_task(wait()), 1)
            log.append(condition.locked())
    for each in 2, 1:
        queue.put_nowait(each)
    log.append(await queue.get())


async def shields(log: list[Any]) -> None:
    task = create_task(work(log, "a", 3))
    with suppress(TimeoutError):
        await asyncio.wait_for(asyncio.shield(task), 1)
    log += len((await asyncio.wait([task], timeout=1))[1]), await task


async def completes(log: list[Any]) -> None:
    jobs = work(log, "a", 3), work(log, "bad", 2), work(log, "b", 1)
    for each in asyncio.as_completed([*map(create_task, jobs)]):
        with suppress(ValueError):
            log.append(await each)


async def leaves_a_gathering(log: list[Any]) -> None:
    with suppress(ValueError):
        await asyncio.gather(work(log, "bad", 1), work(log, "bad", 2), work(log, "a", 3))
    with suppress(TimeoutError):
        await asyncio.wait_for(asyncio.gather(work(log, "b", 4), work(log, "c", 0.5)), 3)


class Impatient(asyncio.SelectorEventLoop):
    """The loop of asyncio, which skips the time that it would wait."""

    def __init__(self) -> None:
        super().__init__()
        self.seconds, vars(self)["_selector"].select = 0.0, self.skip

    def skip(self, seconds: float) -> list[object]:
        self.seconds += seconds
        return []

    def time(self) -> float:
        return self.seconds


@pytest.mark.parametrize(
    "program",
    [
        *(futures, yields, gathers, locks, conditions, queues, timeouts, groups, cancels),
        *(generates, overdue, ties, tokens, names, waits_within_groups, times_out_a_group),
        *(barriers, cancels_waiters, gives_up_waiting, shields, completes, leaves_a_gathering),
    ],
)
def test_events_come_in_the_order_of_asyncios_own_loop(program: Program) -> None:
    async def logged(_: object) -> Hashable:
        await program(log := list[Any]())
        return (*log,)

    with asyncio.Runner(loop_factory=Impatient) as runner:
        expected = runner.run(logged(None))

    exactly(model_of(node_of(logged)), expected)


# --- time and calls ------------------------------------------------------------------------------


async def echo(_node: object, _source: object, message: object) -> object:
    return message


async def lease(node: Any) -> str:
    expiry = time.monotonic() + 10
    await node.call(N1, "read")
    return "valid" if time.monotonic() < expiry else "expired"


async def slow_reply(node: Any) -> str:
    clock = asyncio.get_running_loop().time
    start = clock()
    with suppress(TimeoutError):
        await node.call(N1, "ping", timeout=5)
        return "slow" if clock() - start > 1 else "fast"
    return "timeout"


async def oversleeps(_: object) -> bool:
    deadline = time.monotonic() + 1
    await sleep(1)
    return time.monotonic() > deadline


async def retries(node: Any) -> object:
    with suppress(TimeoutError):
        await node.call(N1, "first", timeout=1)
    return await node.call(N1, "second")


async def concurrent(node: Any) -> object:
    return (*await asyncio.gather(node.call(N1, "a"), node.call(N1, "b")),)


async def typed(node: Any) -> object:
    return (*(await node.call(N1, {"type": "vote", "term": 1})).values(),)


@pytest.mark.parametrize(
    ("program", "outcomes"),
    [
        (lease, ["valid", "expired"]),
        (slow_reply, ["fast", "slow", "timeout"]),
        (oversleeps, [True]),
        (retries, ["second"]),
        (concurrent, [("a", "b")]),
        (typed, [("vote", 1)]),
    ],
)
def test_a_call_gets_its_own_reply_after_any_time(program: Program, outcomes: list[str]) -> None:
    exactly(model_of(node_of(program, serve=echo)), *outcomes)


def test_no_reply_crosses_a_crash() -> None:
    class Caller(AsyncNode):
        async def main(self, disk: Any) -> None:
            self.persist(boots := (disk or 0) + 1)
            self.outcome = boots, await self.call(N1, boots)

        def serve(self, source: object, message: int) -> int:
            return message

    exactly(model_of(Caller, faults=Faults(crashes=1)), (1, 1), (2, 2))


@pytest.mark.thorough
def test_no_reply_crosses_a_disk_loss() -> None:
    async def calls(node: Any) -> bool:
        message = node.choose("ab")
        return bool(await node.call(N2, message) == message)

    async def slow_echo(_node: Any, _source: object, message: str) -> str:
        return await sleep(1, message)

    network = Network(delivery=Delivery.FIFO, resets=0)
    faults = Faults(disk_losses=1, nodes=(N1,))
    model = model_of(node_of(calls, serve=slow_echo), (N1, N2), network=network, faults=faults)
    exactly(model, True)  # noqa: FBT003


def test_a_reset_fails_the_calls_to_that_peer() -> None:
    async def calls(node: Any) -> object:
        with suppress(ConnectionResetError):
            return await node.call(N2, "reply")
        return "reset"

    network = Network(delivery=Delivery.FIFO, resets=1)
    exactly(model_of(node_of(calls, serve=echo), (N1, N2), network=network), "reply", "reset")


@pytest.mark.parametrize(
    ("options", "remedy"),
    [
        ({"network": Network(delivery=Delivery.DUPLICATING)}, "does not duplicate"),
        ({"network": Network(senders=False)}, "keeps senders"),
        ({"faults": Faults(disk_losses=1)}, "resets=0"),
    ],
)
def test_calls_need_a_network_that_cannot_confuse_replies(options: Any, remedy: str) -> None:
    assert check(model_of(AsyncNode, **options), reference=True, accept=["no property", "no step"])
    with pytest.raises(ModelError, match=remedy):
        check(model_of(node_of(typed, serve=echo), **options), reference=True)


def test_only_the_earliest_timer_fires_and_is_named_after_its_function() -> None:
    async def nap() -> None:
        await sleep(1)

    async def guard(_: object) -> None:
        async with asyncio.timeout(5):
            await nap()

    run = Run(model_of(node_of(guard)))

    assert {each.action for each in run.enabled} == {"fire nap", "fire time passes"}
    with pytest.raises(StepError):
        run.fire("n1", "guard")


@pytest.mark.parametrize("periods", [[1], [1, 3]])
def test_loops_that_sleep_forever_have_few_states(periods: list[int]) -> None:
    async def blink(node: Any, seconds: int) -> None:
        while True:
            for node.outcome in "on", "off":
                await sleep(seconds)

    async def blinks(node: Any) -> None:
        await asyncio.gather(*(blink(node, each) for each in periods))

    exactly(model_of(node_of(blinks)), "on", "off")


@pytest.mark.parametrize(
    ("pause", "preempt", "outcomes"),
    [
        (lambda: sleep(0), False, ["kept", "lost"]),
        (lambda: create_task(echo(0, 0, 0)), False, ["kept"]),
        (lambda: create_task(echo(0, 0, 0)), True, ["kept", "lost"]),
    ],
)
def test_a_message_can_come_between_two_steps_of_a_task(
    pause: Any, outcomes: list[str], *, preempt: bool
) -> None:
    async def checks_then_acts(node: Any) -> str:
        node.send(N1, "deposed")
        await pause()
        return "kept" if node.leads else "lost"

    def receive(node: Any, *_: object) -> None:
        node.leads = False

    kind = node_of(checks_then_acts, receive=receive, leads=True, preempt=preempt)
    exactly(model_of(kind), *outcomes)


def batches(node: Any, command: str) -> None:
    if not node.batch:
        asyncio.get_running_loop().call_soon(flush, node)
    node.batch += command


async def batches_in_a_task(node: Any, command: str) -> None:
    batches(node, command)


def flush(node: Any) -> None:
    node.outcome, node.batch = node.batch, ""


@pytest.mark.parametrize("handler", [batches, batches_in_a_task])
@pytest.mark.parametrize("preempt", [False, True])
def test_two_requests_can_come_in_one_iteration(handler: Any, *, preempt: bool) -> None:
    kind = type("Batching", (AsyncNode,), {"request": handler, "batch": "", "preempt": preempt})
    model = model_of(kind, requests=Requests(nodes=(N1,), commands=("x",), per_node=2))

    exactly(model, "x", *["xx"] * preempt)


# --- exceptions ----------------------------------------------------------------------------------


async def fails(seconds: float = 1) -> None:
    await sleep(seconds)
    raise LookupError


async def pops() -> None:
    list[int]().pop()


async def in_main(_: object) -> None:
    await fails()


async def in_a_dropped_task(_: object) -> None:
    create_task(fails())  # noqa: RUF006 - as libraries do


async def in_a_kept_task(node: Any) -> None:
    node.task = create_task(fails())


async def in_a_task_of_a_waiting_node(node: Any) -> None:
    node.task = create_task(fails())
    while True:  # noqa: ASYNC110 - as libraries do
        await sleep(2)


async def in_a_task_that_is_dropped_later(_: object) -> None:
    task = create_task(fails())
    await sleep(2)
    del task


async def in_a_task_during_the_boot(node: Any) -> None:
    node.task = create_task(pops())


async def in_a_task_beside_one_that_is_awaited(node: Any) -> None:
    node.forgotten, node.task = create_task(fails()), create_task(asyncio.Event().wait())
    await node.task


async def in_a_callback(_: object) -> None:
    asyncio.get_running_loop().call_later(1, [].pop)


async def in_a_future(_: object) -> None:
    await sleep(1)
    asyncio.Future().set_exception(LookupError())


async def in_a_kept_future(node: Any) -> None:
    node.future = asyncio.get_running_loop().create_future()
    await sleep(1)
    node.future.set_exception(LookupError())


async def in_a_kept_future_of_asyncios_own_class(node: Any) -> None:
    node.future = asyncio.Future()
    assert isinstance(asyncio.current_task(), asyncio.Future)
    assert issubclass(asyncio.Task, asyncio.Future)
    await sleep(1)
    node.future.set_exception(LookupError())


async def in_a_task_that_is_awaited_at_shutdown(_: object) -> None:
    task = create_task(fails())
    try:
        await asyncio.Event().wait()
    finally:
        await task


async def in_a_task_of_a_node_that_is_never_idle(node: Any) -> None:
    node.task = create_task(pops())
    while True:  # noqa: ASYNC110 - as libraries do
        await sleep(0)


async def in_a_job_that_was_given_up(_: object) -> None:
    def job() -> None:
        time.sleep(2)
        raise LookupError

    with suppress(TimeoutError):
        await asyncio.wait_for(asyncio.to_thread(job), 1)


async def in_a_gathering(_: object) -> None:
    asyncio.gather(fails(), sleep(2))


async def in_a_task_that_is_then_cancelled(_: object) -> None:
    tasks = create_task(fails()), create_task(sleep(5))
    await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    for task in tasks:
        task.cancel()


async def in_a_future_that_is_then_cancelled(node: Any) -> None:
    await sleep(1)
    node.future = asyncio.get_running_loop().create_future()
    node.future.set_exception(LookupError())
    node.future.cancel()


async def in_a_task_that_ends_a_wait(_: object) -> None:
    tasks = create_task(fails()), create_task(sleep(5))
    await asyncio.wait(tasks, return_when=asyncio.FIRST_EXCEPTION)


async def in_a_shielded_task(_: object) -> None:
    with suppress(TimeoutError):
        await asyncio.wait_for(asyncio.shield(fails(2)), 1)


async def in_serve(node: Any) -> None:
    await node.call(N1, 1)


async def in_a_job(_: object) -> None:
    asyncio.get_running_loop().run_in_executor(None, [].pop)


@pytest.mark.parametrize("preempt", [False, True])
@pytest.mark.parametrize("program", [x for name, x in vars().items() if name.startswith("in_")])
def test_an_exception_that_nobody_retrieves_is_a_violation(
    program: Program, *, preempt: bool
) -> None:
    kind = node_of(program, serve=lambda _, __, seconds: fails(seconds), preempt=preempt)
    text = raised(model_of(kind))

    assert "LookupError" in text or "IndexError" in text


def test_tasks_that_wake_each_other_forever_hide_no_exception() -> None:
    async def passes(source: Any, target: Any) -> None:
        while True:
            target.put_nowait(await source.get())

    async def plays(node: Any) -> None:
        one, other = asyncio.Queue[int](), asyncio.Queue[int]()
        one.put_nowait(1)
        node.tasks = [*map(create_task, (passes(one, other), passes(other, one), pops()))]

    assert "IndexError" in raised(model_of(node_of(plays, preempt=True)))


async def retrieves_late(_: object) -> str:
    task = create_task(fails())
    await sleep(2)
    with suppress(LookupError):
        await task
    return "retrieved"


@pytest.mark.thorough
def test_a_late_retrieval_needs_the_line_that_the_report_shows() -> None:
    text = raised(model_of(node_of(retrieves_late, expected_exceptions=(KeyError,))))

    assert "expected_exceptions = (LookupError,)" in " ".join(text.split())
    for listed in LookupError, Exception:
        exactly(model_of(node_of(retrieves_late, expected_exceptions=(listed,))), "retrieved")


@pytest.mark.parametrize("program", [in_main, in_serve, in_a_callback])
def test_the_exception_of_a_handler_or_callback_cannot_be_expected(program: Program) -> None:
    kind = node_of(program, serve=lambda *_: fails(), expected_exceptions=(LookupError,))

    assert "expected_exceptions" not in raised(model_of(kind))


@pytest.mark.parametrize("given", [LookupError, [LookupError], (LookupError(),), (int,), None])
def test_expected_exceptions_are_a_tuple_of_classes(given: object) -> None:
    with pytest.raises(ModelError, match=r"Case\.expected_exceptions must be a tuple"):
        check(model_of(node_of(in_main, expected_exceptions=given)), reference=True)


def test_a_run_reports_an_unretrieved_exception() -> None:
    run = Run(model_of(node_of(in_a_kept_task)))

    with pytest.raises(AssertionError, match="LookupError"):
        run.fire("n1", "fails")


async def raises(kind: type[Exception], seconds: float = 1) -> None:
    await sleep(seconds)
    raise kind


async def after_the_first_of_a_gathering(kind: type[Exception]) -> None:
    with suppress(LookupError):
        await asyncio.gather(fails(), raises(kind, 2))


async def beside_an_endless_child(kind: type[Exception]) -> None:
    asyncio.gather(raises(kind), asyncio.Event().wait(), return_exceptions=True)


async def within_a_group(kind: type[Exception]) -> None:
    async def group() -> None:
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(raises(kind))

    await asyncio.gather(group(), return_exceptions=True)


async def as_a_result(kind: type[Exception]) -> None:
    await asyncio.gather(raises(kind), sleep(2), return_exceptions=True)


@pytest.mark.parametrize(
    "drop",
    [
        after_the_first_of_a_gathering,
        beside_an_endless_child,
        as_a_result,
        within_a_group,
    ],
)
def test_gather_retrieves_any_exception_but_a_failed_assert(drop: Any) -> None:
    def model(kind: type[Exception]) -> Any:
        async def program(_: object) -> str:
            await drop(kind)
            return "done"

        return model_of(node_of(program))

    exactly(model(ValueError), "done")
    assert "(never retrieved)" in " ".join(raised(model(AssertionError)).split())


@pytest.mark.parametrize("preempt", [False, True])
@pytest.mark.parametrize(
    "wrap",
    [create_task, asyncio.gather, asyncio.shield, lambda it: asyncio.gather(asyncio.gather(it))],
)
def test_a_failed_assert_that_the_node_catches_is_retrieved(wrap: Any, *, preempt: bool) -> None:
    async def catches(_: object) -> str:
        with suppress(AssertionError):
            await wrap(raises(AssertionError))
        return "caught"

    exactly(model_of(node_of(catches, preempt=preempt)), "caught")


def test_a_cancellation_is_no_violation() -> None:
    async def asks() -> None:
        await asyncio.wait_for(asyncio.gather(asyncio.Event().wait()), 2)

    async def cancels(_: object) -> bool:
        task = create_task(asks())
        await sleep(1)
        return task.cancel()

    exactly(model_of(node_of(cancels)), True)  # noqa: FBT003


class Sleeper(AsyncNode):
    """Waits in a coroutine, for a future, with a cell."""

    async def main(self, disk: Any) -> None:
        await asyncio.gather(*(sleep(len(self.name)) for _ in "ab"))


def test_a_state_with_suspended_code_can_be_sent_to_another_machine() -> None:
    [step] = Objects(Sleeper, (N1,)).start(N1)

    assert pickle.loads(pickle.dumps(step.state)) == step.state  # noqa: S301
