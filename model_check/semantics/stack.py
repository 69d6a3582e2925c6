"""Give the user's code the stack that it would have without paxiom's frames beneath it."""

import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from types import FrameType


class _Stack(threading.local):
    is_whole = False


_stack = _Stack()


def has_whole_stack() -> bool:
    """Whether this thread is within :func:`whole_stack`."""
    return _stack.is_whole


@contextmanager
def whole_stack() -> Iterator[None]:
    """Within a block, raise the recursion limit by the number of frames that are running now."""
    outer = _stack.is_whole
    depth = 0
    frame: FrameType | None = sys._getframe()  # noqa: SLF001 - documented
    while frame:
        depth += 1
        frame = frame.f_back
    sys.setrecursionlimit(sys.getrecursionlimit() + depth)
    _stack.is_whole = True
    try:
        yield
    finally:
        _stack.is_whole = outer
        sys.setrecursionlimit(sys.getrecursionlimit() - depth)  # another thread may have added too
