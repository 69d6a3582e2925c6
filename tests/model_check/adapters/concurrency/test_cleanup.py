"""A crash runs no cleanup that anybody could see, and nothing of a node outlives a check."""

import asyncio
import builtins
import gc
import os
import queue
import signal
import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from pathlib import Path
from threading import Thread
from typing import Any

import pytest
from greenlet import getcurrent

from paxiom import Faults, Run, ThreadedNode, Verdict, check
from support.models.waiting_nodes import N1, Program, exactly, model_of, never, node_of

STARTED = list[Any]()  # coroutines and greenlets
CTRL_C = partial(signal.raise_signal, signal.SIGINT)  # a node may not call it by that name


def clean_up(node: Any) -> None:
    node.persist("cleaned")
    node.send(N1, "cleaned")
    Path("cleaned").write_text("cleaned")


def status() -> str:
    return "cleaned" if Path("cleaned").exists() else "running"


async def task_cleans_up(node: Any) -> None:
    try:
        node.outcome = status()
        await asyncio.Event().wait()
    finally:
        clean_up(node)


def thread_cleans_up(node: Any) -> None:
    try:
        node.outcome = status()
        threading.Event().wait()
    finally:
        clean_up(node)


@pytest.mark.parametrize("program", [task_cleans_up, thread_cleans_up])
def test_a_crash_runs_no_cleanup_against_the_disk_or_the_network(program: Program) -> None:
    model = model_of(node_of(program), files="written", faults=Faults(crashes=1))
    run = Run(model)
    run.crash("n1")
    run.restart("n1")

    assert (run.disks, run.in_flight) == ({"n1": None}, [])
    exactly(model, "running")


async def retries(depth: int) -> None:
    while True:
        try:
            STARTED.append(inner := retries(depth - 1) if depth else asyncio.sleep(1))
            await inner
        except BaseException:  # noqa: BLE001, S110 - as libraries do
            pass


async def stubborn_task(node: Any) -> None:
    asyncio.get_running_loop().call_later(1.5, node.finish)
    await retries(1)


def stubborn_thread(node: Any) -> None:
    STARTED.append(getcurrent())
    threading.Timer(1.5, node.finish).start()
    while True:
        with suppress(BaseException), suppress(BaseException):
            time.sleep(1)


def nested_thread(node: Any) -> None:
    def poll() -> None:
        with suppress(BaseException):
            time.sleep(1)

    STARTED.append(getcurrent())
    threading.Timer(1.5, node.finish).start()
    while True:
        with suppress(BaseException):
            poll()


async def respawning_task(node: Any) -> None:
    STARTED.append(asyncio.current_task().get_coro())
    try:
        await asyncio.sleep(2)
        node.finish()
        await asyncio.sleep(2)
    finally:
        STARTED.append(successor := asyncio.sleep(1))
        node.successor = asyncio.create_task(successor)


def respawning_thread(node: Any) -> None:
    def successor() -> None:
        STARTED.append(getcurrent())
        time.sleep(1)

    STARTED.append(getcurrent())
    try:
        time.sleep(2)
        node.finish()
    finally:
        ThreadPoolExecutor().submit(successor).result()


def throw_interrupt(_: object) -> None:
    raise KeyboardInterrupt


def process_state() -> object:
    modules = asyncio.tasks, time, threading, queue, os, builtins, Thread, ThreadPoolExecutor
    hooks = sys.gettrace(), sys.getprofile(), sys.get_asyncgen_hooks(), sys.unraisablehook
    signals = [*map(signal.getsignal, (signal.SIGALRM, signal.SIGINT))]
    with pytest.raises(RuntimeError, match="no running event loop"):
        asyncio.get_running_loop()
    attributes = [{name: getattr(x, name) for name in dir(x)} for x in modules]
    return attributes, hooks, signals, threading.enumerate(), Path.cwd()


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("finish", "exit_code"),
    [
        (lambda node: setattr(node, "outcome", "bad"), 1),
        (lambda _: CTRL_C(), 130),
        (throw_interrupt, 130),
    ],
    ids=["violation", "SIGINT", "KeyboardInterrupt"],
)
@pytest.mark.parametrize(
    "program", [stubborn_task, stubborn_thread, nested_thread, respawning_task, respawning_thread]
)
def test_nothing_outlives_a_check(program: Program, finish: Program, exit_code: int) -> None:
    kind, before = node_of(program, finish=finish), process_state()
    model = model_of(kind, files="written", caches=[STARTED], properties=(never("bad"),))
    STARTED.clear()

    try:
        code = check(model, reference=True).exit_code
    except KeyboardInterrupt:
        code = 130

    assert code == exit_code
    assert STARTED
    assert not [x for x in STARTED if getattr(x, "cr_frame", None) or getattr(x, "gr_frame", None)]
    assert process_state() == before


@pytest.mark.parametrize("program", [task_cleans_up, thread_cleans_up])
def test_a_check_may_run_inside_an_event_loop(program: Program) -> None:
    async def notebook() -> None:
        task = asyncio.current_task()
        exactly(model_of(node_of(program), files="written"), "running")
        await asyncio.sleep(0)
        assert asyncio.all_tasks() == {task} == {asyncio.current_task()}

    asyncio.run(notebook())


def test_an_interrupt_that_a_node_swallows_makes_the_search_incomplete() -> None:
    def swallows(_: object) -> None:
        time.sleep(1)
        with suppress(BaseException):
            CTRL_C()

    model, before = model_of(node_of(swallows), files="written"), process_state()

    assert check(model, reference=True).verdict is Verdict.INCOMPLETE
    assert process_state() == before


def test_a_node_cannot_handle_signals() -> None:
    kind = node_of(lambda _: signal.signal(signal.SIGUSR1, print))
    before = signal.getsignal(signal.SIGUSR1)

    assert check(model_of(kind), reference=True, accept=["no property", "no step"])
    assert signal.getsignal(signal.SIGUSR1) == before


class Session:
    """Says goodbye when it is dropped."""

    def __init__(self, goodbye: Callable[[], object]) -> None:
        self.goodbye = goodbye

    def __del__(self) -> None:
        self.goodbye()


@pytest.mark.parametrize(
    "goodbye",
    [lambda: ThreadedNode.call(N1, "bye"), lambda: time.sleep(1), lambda: Path("bye").touch()],
)
def test_the_finalizers_of_a_discarded_thread_print_nothing(
    goodbye: Callable[[], object], monkeypatch: pytest.MonkeyPatch
) -> None:
    def holds(node: Any) -> None:
        node.outcome, _session = "open", Session(goodbye)
        threading.Event().wait()

    monkeypatch.setattr(sys, "unraisablehook", (printed := list[object]()).append)
    exactly(model_of(node_of(holds)), "open")
    gc.collect()

    assert not printed


@pytest.mark.parametrize("kind", [SystemExit, asyncio.CancelledError, GeneratorExit])
def test_a_discarded_task_may_raise_anything(kind: type[BaseException]) -> None:
    async def raises(node: Any) -> None:
        try:
            node.outcome = "waiting"
            await asyncio.Event().wait()
        finally:
            raise kind

    exactly(model_of(node_of(raises)), "waiting")
