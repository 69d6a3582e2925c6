"""Arrays in huge pages, or in files; and garbage.

A search accesses memory at random; with small pages, address translation would dominate. Pages are
allocated when first touched, so unused capacity costs nothing.
"""

import gc
import mmap
import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from tempfile import TemporaryFile, gettempdir
from threading import Lock
from typing import IO, Any

import numpy as np
from numpy.typing import DTypeLike, NDArray

HUGE_PAGE = 1 << 21  # bytes
LARGE = "/var/tmp"  # noqa: S108 - for large files: /tmp may be in memory
MORE_GARBAGE = 30  # times as many new objects as usual before Python looks for cycles
_ADVICE = getattr(mmap, "MADV_HUGEPAGE", None)  # Linux


def zeros(count: int, dtype: DTypeLike) -> NDArray[Any]:
    """Return an array of zeros, in huge pages if it fills one."""
    size = count * np.dtype(dtype).itemsize
    if size < HUGE_PAGE or _ADVICE is None:
        return np.zeros(count, dtype)
    pages = mmap.mmap(-1, -(-size // HUGE_PAGE) * HUGE_PAGE, access=mmap.ACCESS_COPY)
    pages.madvise(_ADVICE)
    return np.frombuffer(pages, dtype, count)


def sparse(count: int, dtype: DTypeLike) -> NDArray[Any]:
    """Return an array of zeros in small pages, of which only those written to take memory."""
    pages = mmap.mmap(-1, count * np.dtype(dtype).itemsize, access=mmap.ACCESS_COPY)
    if _ADVICE is not None:
        pages.madvise(mmap.MADV_NOHUGEPAGE)
    return np.frombuffer(pages, dtype, count)


def grown(array: NDArray[Any], count: int) -> NDArray[Any]:
    """Return a copy of ``array`` with room for ``count`` elements."""
    bigger = zeros(count, array.dtype)
    bigger[: array.shape[0]] = array
    return bigger


def folder() -> str:
    """Return where files go: ``TMPDIR``, or a folder for large ones."""
    return gettempdir() if "TMPDIR" in os.environ or not os.access(LARGE, os.W_OK) else LARGE


def nameless_file() -> IO[bytes]:
    """Return a file that is gone when it is closed."""
    return TemporaryFile(dir=folder())


def in_file(file: IO[bytes], count: int, dtype: DTypeLike) -> NDArray[Any]:
    """Return the content of ``file`` as an array, with room for so many elements."""
    size = count * np.dtype(dtype).itemsize
    if hasattr(os, "posix_fallocate"):  # it fails now if the disk is full, not when it is used
        os.posix_fallocate(file.fileno(), 0, size)
    elif sys.platform != "win32":  # where mapping extends the file, and truncating would fail
        file.truncate(size)
    return np.frombuffer(mmap.mmap(file.fileno(), size), dtype, count)


def release(array: NDArray[Any]) -> None:
    """Let go of the memory of an array that is in a file, until it is used again."""
    if hasattr(mmap, "MADV_DONTNEED"):
        pages: Any = array.base
        pages.obj.madvise(mmap.MADV_DONTNEED)


_one_at_a_time = Lock()
_thresholds: list[tuple[int, int, int]] = []  # the usual ones, once for each search that is running


@contextmanager
def rarely_collecting() -> Iterator[None]:
    """Let Python look for garbage less often: a search keeps most of the objects that it makes.

    Searches in several threads may overlap: after the last one, all is as it was before the first.
    """
    with _one_at_a_time:
        first, *others = usual = _thresholds[0] if _thresholds else gc.get_threshold()
        _thresholds.append(usual)
        gc.set_threshold(MORE_GARBAGE * first, *others)
    try:
        yield
    finally:
        with _one_at_a_time:
            usual = _thresholds.pop()
            if not _thresholds:
                gc.set_threshold(*usual)
