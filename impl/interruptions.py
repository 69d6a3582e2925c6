"""Interruptions: exceptions that pass through the user's code, but say nothing about it."""

from bdb import BdbQuit
from traceback import walk_tb


class TimedOut(BaseException):
    """The failure of pytest-timeout, in a class that Hypothesis does not catch."""


def is_interruption(error: BaseException | None) -> bool:
    """Whether an exception comes from Ctrl-C, a debugger's quit, pytest.exit or pytest-timeout."""
    if isinstance(error, KeyboardInterrupt | BdbQuit | TimedOut):
        return True
    if isinstance(error, SystemExit):  # how breakpoint() quits from Python 3.14 on
        return _comes_from("pdb", error)
    # These are pytest's classes, which need not be installed.
    kind = type(error)
    if error is not None and kind.__name__ == "Failed":  # the user's code may call pytest.fail too
        return _comes_from("pytest_timeout", error)
    return kind.__name__ == "Exit" and kind.__module__ == "_pytest.outcomes"


def _comes_from(module: str, error: BaseException) -> bool:
    frames = walk_tb(error.__traceback__)
    return any(frame.f_globals.get("__name__") == module for frame, _ in frames)


def reraise_interruption(error: BaseException | None) -> None:
    """Raise ``error`` if it is an interruption. A broad ``except`` around user code begins so."""
    __tracebackhide__ = True
    if error is not None and is_interruption(error):
        raise error
