"""Interruptions: exceptions that pass through the user's code, but say nothing about it.

An interruption is a *request to stop*, such as Ctrl-C, or an *exhaustion*: the machine has run out
of something, such as memory. The checker lets both pass, and an exhaustion ends as INCOMPLETE. The
runtime lets only a request to stop pass, since a node must answer its client in any other case.
"""

import errno
from bdb import BdbQuit
from collections.abc import Iterator
from dis import opmap
from inspect import currentframe
from itertools import dropwhile
from traceback import walk_stack, walk_tb
from types import FrameType

OUT_OF_MEMORY = "out of memory"
OUT_OF_DISK = "out of disk space"
OUT_OF_DESCRIPTORS = "out of file descriptors"
OUT_OF_PROCESSES = "out of processes or threads"
OUT_OF_STACK = "out of stack: a value or a call is nested too deeply for Python's recursion limit"
BY_ERRNO: dict[int | None, str] = {
    errno.ENOMEM: OUT_OF_MEMORY,
    errno.ENOSPC: OUT_OF_DISK,
    errno.EDQUOT: OUT_OF_DISK,
    errno.EFBIG: OUT_OF_DISK,
    errno.EMFILE: OUT_OF_DESCRIPTORS,
    errno.ENFILE: OUT_OF_DESCRIPTORS,
}
# The exhaustions that only a message shows, by the name of their class and a part of that message.
BY_MESSAGE = {
    ("RuntimeError", "can't start new thread"): OUT_OF_PROCESSES,
    ("RuntimeError", "can't allocate lock"): OUT_OF_MEMORY,
    ("ImportError", "failed to map segment"): f"{OUT_OF_MEMORY} for a shared library",
    ("OSError", "failed to map segment"): f"{OUT_OF_MEMORY} for a shared library",
    ("OperationalError", "database or disk is full"): OUT_OF_DISK,  # SQLite
    ("Z3Exception", "out of memory"): OUT_OF_MEMORY,
}
FORKING = "subprocess", "multiprocessing", "loky"  # elsewhere, EAGAIN means that I/O would block
CHECKER = "paxiom.model_check.semantics."  # these modules call the handlers of a model
RUNTIME = "paxiom.impl.runtime."
DESCENDING = "paxiom", "copy", "dataclasses", "json", "pickle", "reprlib"  # these go into values
RECURSIVE_FRAMES = 100  # with this many frames of the user's code, an overflow is its own


class TimedOut(BaseException):
    """The failure of pytest-timeout, in a class that Hypothesis does not catch."""


class Exhausted(BaseException):
    """An exhaustion, in a class that neither Hypothesis nor ``except Exception`` catches."""


def is_interruption(error: BaseException | None) -> bool:
    """Whether an exception is a request to stop, or an exhaustion."""
    return is_stop_request(error) or exhaustion(error) is not None


def reraise_interruption(error: BaseException | None) -> None:
    """Raise ``error`` if it is an interruption. A broad ``except`` around user code begins so."""
    __tracebackhide__ = True
    if error is not None and is_interruption(error):
        raise error


def is_stop_request(error: BaseException | None) -> bool:
    """Whether an exception comes from Ctrl-C, a debugger's quit, pytest.exit or pytest-timeout."""
    if isinstance(error, KeyboardInterrupt | BdbQuit | TimedOut):
        return True
    if isinstance(error, SystemExit):  # how breakpoint() quits
        return _comes_from("pdb", error)
    # These are pytest's classes, which need not be installed.
    kind = type(error)
    if error is not None and kind.__name__ == "Failed":  # the user's code may call pytest.fail too
        return _comes_from("pytest_timeout", error)
    return kind.__name__ == "Exit" and kind.__module__ == "_pytest.outcomes"


def reraise_stop_request(error: BaseException) -> None:
    """Raise ``error`` if it is a request to stop."""
    __tracebackhide__ = True
    if is_stop_request(error):
        raise error


def reraise_from_service(error: BaseException) -> None:
    """Raise a request to stop; and an exhaustion too, if the checker is running the service."""
    __tracebackhide__ = True
    reraise_stop_request(error)
    if any(_module(frame).startswith(CHECKER) for frame, _ in walk_stack(currentframe())):
        reraise_interruption(error)


def exhaustion(error: BaseException | None) -> str | None:
    """Say what the machine has run out of, as in "out of memory", if that led to an exception."""
    if error is None or is_stop_request(error):
        return None
    return next(filter(None, map(_exhaustion_of_one, _with_causes(error))), None)


def _with_causes(error: BaseException) -> Iterator[BaseException]:
    """Yield an exception, its causes, the members of its groups, and what it has replaced."""
    found = [error]
    for current in found:  # the list grows meanwhile
        yield current
        others = [current.__cause__, _replaced_by(current)]
        if isinstance(current, BaseExceptionGroup):
            others += current.exceptions
        known = set(map(id, found))
        found += [other for other in others if other is not None and id(other) not in known]


def _replaced_by(error: BaseException) -> BaseException | None:
    """Return the context of an exception, unless some caller far outside was handling that one."""
    context = error.__context__
    if isinstance(context, RecursionError):  # that is how a parser refuses a malformed input
        return None
    if context is None or context.__traceback__ is None:
        return context
    return context if context.__traceback__.tb_frame in _frames(error) else None


def _exhaustion_of_one(error: BaseException) -> str | None:
    if isinstance(error, Exhausted):
        return str(error)
    reason = _resource(error)
    # Z3's binding raises the errors of its library by a statement.
    is_simulated = reason and _is_from_statement(error) and not _comes_from("z3", error)
    return None if is_simulated else reason


def _resource(error: BaseException) -> str | None:
    if isinstance(error, MemoryError):
        return OUT_OF_MEMORY
    if isinstance(error, RecursionError):
        return None if _is_users_recursion(error) else OUT_OF_STACK
    if isinstance(error, BlockingIOError) and any(_comes_from(name, error) for name in FORKING):
        return OUT_OF_PROCESSES
    if isinstance(error, OSError) and isinstance(error.errno, int):
        return BY_ERRNO.get(error.errno)
    for (kind, text), reason in BY_MESSAGE.items():
        if type(error).__name__ == kind and text in repr(error.args):
            return reason
    return None


def _is_from_statement(error: BaseException) -> bool:
    """Whether a ``raise`` statement began an exception, as in a model of a disk that is full.

    The errors of the machine begin in native code, so their innermost frame is at a call or an
    operator. Without memory for a traceback, that frame is the one that raises the error again.
    """
    last = error.__traceback__
    while last and last.tb_next:
        last = last.tb_next
    if last is None:
        return not isinstance(error, MemoryError)
    instruction = last.tb_frame.f_code.co_code[last.tb_lasti :][:1]
    return opmap["RAISE_VARARGS"] in instruction and _module(last.tb_frame) != __name__


def _is_users_recursion(error: RecursionError) -> bool:
    """Whether the user's functions have filled the stack, and not paxiom's work on a deep value."""
    frames = _frames(error)
    if any(_module(frame).startswith(RUNTIME) for frame in frames):
        return True  # a real node would overflow too
    callers = [frame for frame, _ in walk_stack(frames[0])] if frames else []
    stack = [*reversed(callers), *frames[1:]]
    within_paxiom = dropwhile(lambda frame: _package(frame) != "paxiom", stack)
    return sum(map(_is_users_call, within_paxiom)) >= RECURSIVE_FRAMES


def _is_users_call(frame: FrameType) -> bool:
    code = frame.f_code
    is_generated = code.co_filename == "<string>" and code.co_name.startswith("__")  # by dataclass
    return not (_package(frame) in DESCENDING or is_generated or code.co_name == "__hash__")


def _comes_from(package: str, error: BaseException) -> bool:
    return any(_package(frame) == package for frame in _frames(error))


def _frames(error: BaseException) -> list[FrameType]:
    return [frame for frame, _ in walk_tb(error.__traceback__)]


def _module(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__"))


def _package(frame: FrameType) -> str:
    return _module(frame).partition(".")[0]
