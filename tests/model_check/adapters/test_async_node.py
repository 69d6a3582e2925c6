"""The event loop of an AsyncNode: its order of events, its time, its calls and its exceptions."""

import asyncio
import pickle
import time
from asyncio import create_task, sleep
from collections.abc import AsyncIterator, Hashable
from contextlib import aclosing, closing, suppress
from contextvars import ContextVar
from dataclasses import dataclass
from functools import wraps
from operator import attrgetter
from types import SimpleNamespace
from typing import Any
from weakref import proxy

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
from support.waiting import N1, N2, Program, exactly, inexactness, model_of, node_of, raised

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

    async with aclosing(names()) as source:  # type: ignore[type-var]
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
        *(generates, overdue, ties, tokens, names),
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
    assert check(model_of(AsyncNode, **options), reference=True)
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
    report = exactly(model_of(kind), *outcomes)

    assert "lost" in outcomes or "preempt = True" in inexactness(report)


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

    report = exactly(model, "x", *["xx"] * preempt)

    assert preempt or "preempt = True" in inexactness(report)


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
    assert task.done()


async def in_a_task_whose_name_asyncio_reads(node: Any) -> None:
    node._task = create_task(fails())  # noqa: SLF001
    async with asyncio.timeout(None):
        await asyncio.Event().wait()


@dataclass
class Fields:
    """Has generated methods that read its task."""

    task: Any


async def in_a_task_of_a_dataclass(node: Any) -> None:
    node.fields = Fields(create_task(fails()))
    while node.fields:
        await asyncio.Event().wait()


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


async def in_a_gathering(_: object) -> None:
    asyncio.gather(fails(), sleep(2))


async def in_serve(node: Any) -> None:
    await node.call(N1, 1)


async def in_a_job(_: object) -> None:
    asyncio.get_running_loop().run_in_executor(None, [].pop)


@pytest.mark.parametrize("program", [x for name, x in vars().items() if name.startswith("in_")])
def test_an_exception_that_nobody_retrieves_is_a_violation(program: Program) -> None:
    text = raised(model_of(node_of(program, serve=lambda _, __, seconds: fails(seconds))))

    assert "LookupError" in text or "IndexError" in text


@pytest.mark.parametrize("is_attribute", [False, True])
def test_an_exception_may_be_retrieved_later(*, is_attribute: bool) -> None:
    async def waits(node: Any) -> str:
        task = create_task(fails())
        node.task = task if is_attribute else None
        await sleep(2)
        with suppress(LookupError):
            await task
        return "retrieved"

    exactly(model_of(node_of(waits)), "retrieved")


async def reap(node: Any) -> str:
    await asyncio.gather(*node.held, return_exceptions=True)
    return "retrieved"


async def by_a_helper(node: Any) -> str:
    node.held = [create_task(fails())]
    await sleep(2)
    return await reap(node)


async def from_a_queue(node: Any) -> str:
    node.queue = asyncio.Queue()
    node.queue.put_nowait(create_task(fails()))
    await sleep(2)
    await asyncio.gather(await node.queue.get(), return_exceptions=True)
    return "retrieved"


async def by_a_handler(node: Any) -> str:
    node.held = [create_task(fails())]
    return "retrieved"


@pytest.mark.parametrize("program", [by_a_helper, from_a_queue, by_a_handler])
def test_code_that_has_not_begun_may_retrieve_an_exception(program: Program) -> None:
    handlers = {"request": lambda node, _: reap(node)} if program is by_a_handler else {}
    report = exactly(model_of(node_of(program, **handlers)), "retrieved")

    assert "LookupError" in inexactness(report)


def logged(function: Any) -> Any:
    @wraps(function)
    def wrapper(*arguments: object) -> Any:
        return function(*arguments)

    return wrapper


class Owner:
    """Holds a task that fails, and has many ways to get at it."""

    def __init__(self) -> None:
        self.failing = create_task(fails())

    def look(self, *_: object) -> None:
        self.failing.exception()

    @logged
    def decorated(self) -> None:
        self.look()


class Scope:
    """Looks at the task in a special method."""

    def __init__(self, owner: Owner) -> None:
        self.owner = owner

    def __call__(self) -> None:
        self.owner.look()


class Heir(Owner):
    """Reaches the task in methods that look harmless."""

    def cancel(self) -> None:
        super().look()

    close = cancel


def matches(owner: Owner) -> None:
    match owner:
        case Owner(failing=task):
            task.exception()


def closes(owner: Heir) -> None:
    with closing(owner):
        pass


class Visitor:
    """Has no instance while the task fails."""

    def visit(self, owner: Owner) -> None:
        owner.look()


@dataclass
class Holder:
    """Has one attribute."""

    held: Any

    @property
    def inner(self) -> Any:
        return self.held


def watched(owner: Owner) -> Holder:
    future = asyncio.get_running_loop().create_future()
    future.add_done_callback(owner.look)
    return Holder(future)


TABLE, FAILING = {"stop": Owner.look}, attrgetter("failing")
# What a node does at once, and what it does with the result two seconds later.
RETRIEVALS: dict[str, tuple[Any, Any]] = {
    "decorator": (lambda it: it, lambda it: it.decorated()),
    "special method": (Scope, lambda it: it()),
    "new instance": (lambda it: it, lambda it: Visitor().visit(it)),
    "table": (lambda it: it, lambda it: TABLE["stop"](it, "now")),
    "getattr": (lambda it: it, lambda it: getattr(it, "LOOK".lower())()),
    "stored method": (lambda it: it.look, lambda it: it()),
    "built-in method": (lambda it: it.failing.exception, lambda it: it()),
    "alias": (lambda it: SimpleNamespace(a=it, b=it), lambda it: it.b.look()),
    "own cancel": (lambda it: SimpleNamespace(it=it), lambda it: it.it.cancel()),
    "property": (Holder, lambda it: it.inner.cancel()),
    "proxy": (lambda it: Holder(proxy(it)), lambda it: it.held.cancel()),
    "cancelled future": (watched, lambda it: it.held.cancel()),
    "argument named done": (lambda it: it, lambda done: done.look(done)),
    "constant argument": (lambda it: it, lambda it: it.look("append")),
    "__getattribute__": (lambda it: it, lambda it: it.__getattribute__("LOOK".lower())()),
    "pattern": (lambda it: it, matches),
    "closing": (lambda it: it, closes),
    "attrgetter": (lambda it: it, lambda it: FAILING(it).exception()),
    "timer": (lambda it: asyncio.get_running_loop().call_later(2, it.look), bool),
    "callback": (lambda it: create_task(sleep(2)).add_done_callback(it.look), bool),
}


@pytest.mark.thorough(after=3)
@pytest.mark.parametrize("name", ["nothing", *RETRIEVALS])
def test_an_exception_may_be_retrieved_indirectly(name: str) -> None:
    first, later = RETRIEVALS.get(name, (lambda it: it, bool))

    def start(node: Any) -> None:
        node.owner = Heir()
        node.kept = first(node.owner)

    async def finish(node: Any) -> None:
        await sleep(2)
        later(node.kept)
        node.outcome = "retrieved"

    def main(node: Any, _: object) -> Any:
        start(node)
        return finish(node)

    model = model_of(type("Case", (AsyncNode,), {"main": main}))
    if name == "nothing":
        assert "LookupError" in raised(model)
    else:
        exactly(model, "retrieved")


class Sleeper(AsyncNode):
    """Waits in a coroutine, for a future, with a cell."""

    async def main(self, disk: Any) -> None:
        await asyncio.gather(*(sleep(len(self.name)) for _ in "ab"))


def test_a_state_with_suspended_code_can_be_sent_to_another_machine() -> None:
    [step] = Objects(Sleeper, (N1,)).start(N1)

    assert pickle.loads(pickle.dumps(step.state)) == step.state  # noqa: S301


def test_nothing_holds_while_a_plain_future_keeps_an_exception() -> None:
    def main(node: Any, _: object) -> None:
        node.future = asyncio.Future()
        node.future.set_exception(LookupError())

    report = check(model_of(type("Case", (AsyncNode,), {"main": main})), reference=True)

    assert "LookupError" in inexactness(report)


def test_keeping_and_cancelling_a_task_does_not_retrieve_its_exception() -> None:
    async def keeps(node: Any) -> None:
        node.held = set()
        node.held.add(create_task(fails()))
        node.task = create_task(sleep(3))
        await sleep(2)
        node.task.cancel()
        await asyncio.Event().wait()

    assert "LookupError" in raised(model_of(node_of(keeps, stop=reap)))


@pytest.mark.parametrize("is_variable", [False, True])
def test_the_tasks_in_an_attribute_may_be_awaited_in_turn(*, is_variable: bool) -> None:
    async def reads(node: Any) -> str:
        node.tasks = [create_task(sleep(2)), create_task(fails())]
        for task in node.tasks:
            with suppress(LookupError):
                await task
        return "retrieved"

    async def shares(node: Any) -> str:
        node.tasks = tasks = [create_task(fails())]
        await sleep(2)
        await asyncio.gather(*tasks, return_exceptions=True)
        return "retrieved"

    exactly(model_of(node_of(shares if is_variable else reads)), "retrieved")
