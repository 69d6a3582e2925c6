"""Simulated threads: greenlets on a node's loop, which switch only where they block.

Only threads, pools, locks and the clock are replaced. The conditions, events, semaphores, barriers,
timers, queues and futures of the standard library are built on those, and run unchanged.
"""
# ruff: noqa: SLF001 - it replaces methods of the standard library

import asyncio
import concurrent.futures
import logging
import math
import queue
import sys
import threading
import time
from collections.abc import Callable, Iterable
from functools import partial
from itertools import count
from typing import Any, Self

from paxiom.impl.interruptions import is_interruption, reraise_interruption
from paxiom.model_check.adapters.concurrency.loop import Future, Gathering
from paxiom.model_check.adapters.isolation.patching import Patches
from paxiom.model_check.adapters.running import (
    Rejected,
    break_out,
    callers,
    fail,
    is_exempt,
    module_name,
    now,
    reject,
    stack,
)
from paxiom.model_check.adapters.states import frames
from paxiom.model_check.adapters.states.clock import FakeClock
from paxiom.model_check.adapters.states.contents import Machinery
from paxiom.model_check.base.errors import UserError
from paxiom.model_check.base.packages import require
from paxiom.model_check.semantics.adapter import AdapterError
from paxiom.model_check.semantics.purity.user_code import is_standard

LOOP_IDENT = 1  # what get_ident() returns outside the simulated threads
MAX_TRAIL = 8  # events; an unlimited trail could give a thread infinitely many states
LOCAL = "makes a threading.local, which all simulated threads would share: replace it"


class Fiber(int, Machinery):
    """A simulated thread. It is its own identifier, so that stored states do not hold the number.

    Attributes:
        name: The name of its function, and so of its timer while it is paused.
        ident: What ``threading.get_ident()`` returns: itself, unless it continues another thread.
        thread: What ``threading.current_thread()`` returns, once that is known.
    """

    def __new__(cls, *_: object, **__: object) -> Self:
        """Take the next identifier."""
        return super().__new__(cls, next(now.node.loop.numbers))

    def __init__(
        self, body: Callable[[], object], function: object, *, pauses: bool = False
    ) -> None:
        """Run ``body``, which calls ``function``: in this event or, if it ``pauses``, later."""
        try:
            require("greenlet", "a thread")
        except UserError as error:
            fail(AdapterError(str(error)))  # the node cannot catch this one
        from greenlet import greenlet  # noqa: PLC0415 - an extra

        while isinstance(function, partial):  # to_thread() runs its function in a context
            is_context = getattr(function.func, "__qualname__", "") == "Context.run"
            function = function.args[0] if is_context else function.func
        self.name = getattr(function, "__name__", "thread").strip("_<>")
        self.ident = self
        self.thread: threading.Thread | None = None
        self.greenlet: Any = greenlet(body)
        self._body = body
        self._joining: list[Fiber] = []
        self._has_run = False
        self._trail: list[str] = []
        self._loop = now.node.loop
        self._is_blocked = True
        self._attempts = count()  # numbers the attempts to end it
        self._loop.threads.append(self)
        self.wake(pauses=pauses)

    def parts(self) -> dict[str, Any]:
        """Return its stack or, before it starts, its function."""
        if self.greenlet.dead:
            return {}
        position = tuple(frames.stack_parts(self.greenlet.gr_frame)) or self._body
        context = self.greenlet.gr_context or None
        return {
            "$position": position,
            "context": context,
            "joining": tuple(self._joining),
            "trail": tuple(self._trail),
        }

    def note(self, event: object) -> None:
        """After an event, update the thread's trail.

        A comprehension keeps its partial result on the operand stack, which cannot be read for a
        thread. So while the thread is blocked in one, its state includes its *trail*: the last
        events that have run it.
        """
        if self._has_run:
            blocked = stack(self.greenlet.gr_frame)
            is_within = any(
                frames.is_accumulating(frame.f_code, frame.f_lasti) for frame in blocked
            )
            step = repr(event) if self._trail else "start"
            self._has_run = False
            self._trail = [*self._trail, step][-MAX_TRAIL:] if is_within else []

    def waits_at(self) -> str:
        """Name its innermost function in the library."""
        own = (
            frame for frame in stack(self.greenlet.gr_frame) if not is_standard(module_name(frame))
        )
        return next(map(frames.place, own), self.name)

    def wake(self, *, pauses: bool = False) -> None:
        """Make it ready to run, if it is blocked."""
        if self._is_blocked:
            self._is_blocked = False
            loop = self._loop
            loop.note_scheduled()
            (loop.paused if pauses or loop.preempts else loop.runnable).append(self)

    def resume(self, *, throws: bool = False) -> None:
        """Run it until it blocks or ends, perhaps from an exception. Its exceptions propagate."""
        self._has_run = True
        self.greenlet.parent = self.greenlet.getcurrent()
        try:
            now.thread = self
            asyncio._set_running_loop(None)
            if throws:
                self.greenlet.throw()
            else:
                self.greenlet.switch()
        finally:
            now.thread = None
            asyncio._set_running_loop(self._loop)
            if self.greenlet.dead:
                self._loop.threads.remove(self)
                wake_all(self._joining)

    def block(self, waiters: list[Fiber], deadline: float | None) -> None:
        """Wait among ``waiters`` until it is woken, at the latest at ``deadline``."""
        if self._loop.is_closing:  # it has caught the exception that should end it
            own = (frame for frame in callers() if not is_standard(module_name(frame)))
            break_out(own, next(self._attempts))
            raise Rejected
        timer = None if deadline is None else self._loop.call_at(deadline, self.wake)
        self._is_blocked = True
        waiters.append(self)
        try:
            self.greenlet.parent.switch()
        finally:
            _reinstall_hooks()
        waiters.remove(self)
        if timer:
            timer.cancel()

    def join(self, timeout: float | None) -> None:
        """Block the running thread until this one has ended."""
        wait_until(lambda: self.greenlet.dead, self._joining, timeout)


def _reinstall_hooks() -> None:
    """Trace and profile functions miss a stack that was switched out, so install them again."""
    if trace := sys.gettrace():
        sys.settrace(None)
        sys.settrace(trace)
    if profile := sys.getprofile():
        sys.setprofile(None)
        sys.setprofile(profile)


def wake_all(waiters: list[Fiber], *_: object) -> None:
    """Make blocked threads ready to run."""
    for waiter in waiters:
        waiter.wake()


def wait_until(is_over: Callable[[], bool], waiters: list[Fiber], timeout: float | None) -> bool:
    """Block the running thread for up to ``timeout`` seconds; return whether ``is_over()``."""
    deadline = None if timeout is None else FakeClock.monotonic() + timeout
    while not is_over():
        if deadline is not None and deadline <= now.seconds:
            return False
        if now.thread is None:
            reject(
                "would block, but only a simulated thread may block. In an AsyncNode, use await "
                "asyncio.to_thread(...). In a ThreadedNode, move the call to main(). Do not take a "
                "lock in observe or in a property"
            )
        now.thread.block(waiters, deadline)
    return True


class Local(threading.local):
    """Rejects a ``threading.local``, but not in a module that is being imported."""

    def __new__(cls, *arguments: Any, **keywords: Any) -> Self:
        """Reject the call of a node."""
        if now.node and not is_exempt():
            reject(LOCAL)
        return super().__new__(cls, *arguments, **keywords)


class Lock(Machinery):
    """A ``threading.Lock``."""

    def __init__(self) -> None:
        self.is_free = True
        self.waiters: list[Fiber] = []

    def parts(self) -> dict[str, Any]:
        """Return whether it is free, and who waits for it."""
        return {"is_free": self.is_free, "waiters": tuple(self.waiters)}

    def acquire(self, blocking: bool = True, timeout: float = -1) -> bool:  # noqa: FBT001, FBT002
        """Take the lock; return False if it is held for too long."""
        if not self.is_free:
            seconds = (None if timeout < 0 else timeout) if blocking else 0
            if not wait_until(partial(getattr, self, "is_free"), self.waiters, seconds):
                return False
        self.is_free = False
        return True

    def release(self, *_: object) -> None:
        """Free the lock; raise RuntimeError if it is free."""
        if self.is_free:
            raise RuntimeError("release of a lock that is not held")
        self.is_free = True
        wake_all(self.waiters)

    def locked(self) -> bool:
        """Whether the lock is held."""
        return not self.is_free

    __enter__ = acquire
    __exit__ = release


# --- the methods of threading.Thread -------------------------------------------------------------


def _start(self: Any) -> None:
    if self._started.is_set():
        raise RuntimeError("a thread can be started only once")
    function = getattr(self, "function", None) or self._target or self.run  # a Timer has the first
    self._ident = Fiber(partial(_run, self), function)
    self._ident.thread = self
    self._started._flag = True


def _run(thread: threading.Thread) -> None:
    try:
        thread.run()
    except SystemExit as error:
        reraise_interruption(error)


def _join(self: Any, timeout: float | None = None) -> None:
    if self._ident in (None, now.thread):
        raise RuntimeError("a thread can be joined only by another one, after its start")
    if self is threading.main_thread():
        wait_until(lambda: False, [], timeout)
    else:
        self._ident.join(timeout)


def _is_alive(self: Any) -> bool:
    if self is threading.main_thread():  # it runs as long as the node
        return True
    return isinstance(self._ident, Fiber) and not self._ident.greenlet.dead


def _current_thread() -> threading.Thread:
    if now.thread is None:
        return threading.main_thread()
    fiber = now.thread.ident
    if fiber.thread is None:
        fiber.thread = threading.main_thread()  # the constructor asks for it
        fiber.thread = threading.Thread()
    thread: threading.Thread = fiber.thread
    return thread


def _enumerate() -> list[threading.Thread]:
    return [
        threading.main_thread(),
        *(fiber.thread for fiber in now.node.loop.threads if fiber.thread),
    ]


# --- the methods of ThreadPoolExecutor and its futures -------------------------------------------


class Job(concurrent.futures.Future[Any]):
    """The future of a pool, whose place in a set does not depend on its address."""

    def __hash__(self) -> int:
        return 0


def _set_exception(self: Any, exception: BaseException | None) -> None:
    """Let the loop watch a future, which gets the flag that those of asyncio have."""
    if not self.done():
        self._log_traceback = exception is not None
        now.node.loop.tasks.append(self)
    _SET_EXCEPTION(self, exception)


def _exception(self: Any, timeout: float | None = None) -> BaseException | None:
    if (error := _EXCEPTION(self, timeout)) is not None:
        self._log_traceback = False
    return error


def _result(self: Any, timeout: float | None = None) -> Any:
    _exception(self, timeout)
    return _RESULT(self)


class _CallbackLog(logging.Logger):
    """Keeps the exception of a future's callback, which ``concurrent.futures`` only logs."""

    def exception(self, *arguments: Any, **keywords: Any) -> None:
        if now.node:
            now.node.loop.failures.append(sys.exception())
        else:
            super().exception(*arguments, **keywords)


def _init_pool(
    self: Any,
    max_workers: float | None = None,
    thread_name_prefix: str = "",  # noqa: ARG001 - the signature is given
    initializer: object = None,
    initargs: object = (),  # noqa: ARG001
) -> None:
    if initializer:
        reject("gives a pool an initializer, which is not simulated: call it in the harness")
    self._max_workers = max_workers or math.inf
    self._jobs = []
    self._shutdown = False


def _submit(self: Any, function: Any, /, *arguments: Any, **keywords: Any) -> Job:
    if not hasattr(self, "_jobs"):
        reject("uses a pool that all nodes share: create one for each node")
    if self._shutdown:
        raise RuntimeError("a pool takes no jobs after its shutdown")
    job = Job()
    entry = job, partial(function, *arguments, **keywords)
    self._jobs.append(entry)
    if len(self._jobs) <= self._max_workers:
        _start_job(self, entry)
    return job


def _start_job(pool: Any, entry: tuple[Job, Any]) -> None:
    """Start a worker. In an AsyncNode it starts paused, so that other events can come first."""
    _, function = entry
    fiber = Fiber(partial(_work, pool, entry), function, pauses=not now.node.is_threaded)
    if pool._max_workers == 1:
        fiber.ident = vars(pool).setdefault("_ident", fiber)


def _work(pool: Any, entry: tuple[Job, Any]) -> None:
    job, function = entry
    finish: Callable[[], object] | None = None  # once the worker is free
    if job.set_running_or_notify_cancel():
        try:
            finish = partial(job.set_result, function())
        except BaseException as error:
            if now.node.loop.is_closing or isinstance(error, Rejected) or is_interruption(error):
                raise
            finish = partial(job.set_exception, error)
    pool._jobs.remove(entry)
    if len(pool._jobs) >= pool._max_workers:
        _start_job(pool, pool._jobs[pool._max_workers - 1])
    if finish:
        finish()


def _shutdown(self: Any, wait: bool = True, *, cancel_futures: bool = False) -> None:  # noqa: FBT001, FBT002
    self._shutdown = True
    jobs = [job for job, _ in self._jobs]
    concurrent.futures.wait([job for job in jobs if not (cancel_futures and job.cancel()) and wait])


def _as_completed(awaitables: Iterable[Any], **options: Any) -> Any:
    """Start the coroutines in the given order, and not in that of their addresses."""
    tasks = list(map(asyncio.ensure_future, dict.fromkeys(awaitables)))
    return asyncio.tasks.as_completed(tasks, **options)


_FUTURE = concurrent.futures.Future
_SET_EXCEPTION = _FUTURE.set_exception
_EXCEPTION = _FUTURE.exception
_RESULT = _FUTURE.result
PATCHES = Patches()
PATCHES.fake(_FUTURE, set_exception=_set_exception, exception=_exception, result=_result)
PATCHES.replace(concurrent.futures._base, "LOGGER", _CallbackLog("concurrent.futures"))
PATCHES.replace(asyncio, "Future", Future)
PATCHES.fake(time, sleep=FakeClock.sleep)
PATCHES.fake(time, **dict.fromkeys(("time", "monotonic", "perf_counter"), FakeClock.monotonic))
PATCHES.fake(threading, Lock=Lock, _allocate_lock=Lock, current_thread=_current_thread)
PATCHES.fake(threading, get_ident=lambda: now.thread.ident if now.thread else LOOP_IDENT)
PATCHES.fake(threading, _newname=lambda template: template % next(now.node.loop.numbers))
PATCHES.fake(threading, enumerate=_enumerate, active_count=lambda: len(_enumerate()))
PATCHES.fake(threading.Thread, start=_start, join=_join, is_alive=_is_alive, __hash__=lambda _: 0)
PATCHES.fake(
    concurrent.futures.ThreadPoolExecutor, __init__=_init_pool, submit=_submit, shutdown=_shutdown
)
PATCHES.replace(threading, "local", Local)
PATCHES.fake(asyncio, as_completed=_as_completed)
PATCHES.replace(asyncio.tasks, "_GatheringFuture", Gathering)
PATCHES.replace(threading, "_CRLock", None)  # RLock() then builds on a plain lock
PATCHES.replace(queue, "SimpleQueue", queue._PySimpleQueue)  # type: ignore[attr-defined]
