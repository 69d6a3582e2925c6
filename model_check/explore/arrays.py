"""Arrays that are backed by huge pages or by files.

A search accesses memory at random, so with small pages TLB misses would dominate. Pages are
allocated on first touch, so unused capacity costs nothing.
"""

import mmap
import os
import sys
from contextlib import suppress
from tempfile import TemporaryFile, gettempdir
from typing import IO, Any

import numpy as np
from numpy.typing import DTypeLike, NDArray

HUGE_PAGE = 1 << 21  # bytes
SPILL_DIRECTORY = "/var/tmp"  # noqa: S108 - not /tmp, which may be a RAM disk
WRITTEN_AT_ONCE = 1 << 20  # bytes


def zeros(count: int, dtype: DTypeLike) -> NDArray[Any]:
    """Return an array of zeros, backed by huge pages if it is at least one huge page long."""
    size = count * np.dtype(dtype).itemsize
    if size < HUGE_PAGE or not hasattr(mmap, "MADV_HUGEPAGE"):  # only Linux has it
        return np.zeros(count, dtype)
    pages = mmap.mmap(-1, -(-size // HUGE_PAGE) * HUGE_PAGE, access=mmap.ACCESS_COPY)
    _advise(pages, "MADV_HUGEPAGE")
    return np.frombuffer(pages, dtype, count)


def sparse(count: int, dtype: DTypeLike) -> NDArray[Any]:
    """Return an array of zeros in small pages, which take memory only once they are written."""
    pages = mmap.mmap(-1, count * np.dtype(dtype).itemsize, access=mmap.ACCESS_COPY)
    _advise(pages, "MADV_NOHUGEPAGE")
    return np.frombuffer(pages, dtype, count)


def grown(array: NDArray[Any], count: int) -> NDArray[Any]:
    """Return a copy of ``array``, padded with zeros to ``count`` elements."""
    bigger = zeros(count, array.dtype)
    bigger[: array.shape[0]] = array
    return bigger


def spill_directory() -> str:
    """Return the directory for states that spill to disk: ``TMPDIR`` if set, else ``/var/tmp``."""
    if "TMPDIR" in os.environ or not os.access(SPILL_DIRECTORY, os.W_OK):
        return gettempdir()
    return SPILL_DIRECTORY


def spill_file() -> IO[bytes]:
    """Return an anonymous temporary file in the spill directory."""
    return TemporaryFile(dir=spill_directory())


def map_file(file: IO[bytes], count: int, dtype: DTypeLike) -> NDArray[Any]:
    """Extend ``file`` to ``count`` elements, and map it as an array.

    The space is taken at once, so that a full disk raises OSError here. In a sparse file, a later
    write to the array would kill the process with SIGBUS.
    """
    size = count * np.dtype(dtype).itemsize
    if hasattr(os, "posix_fallocate"):
        os.posix_fallocate(file.fileno(), 0, size)
    elif sys.platform != "win32":  # on Windows, mapping the file extends it
        _append_zeros(file.fileno(), size)
    return np.frombuffer(mmap.mmap(file.fileno(), size), dtype, count)


def _append_zeros(descriptor: int, size: int) -> None:
    """Extend a file to ``size`` bytes. A buffered write would fail again in ``close``."""
    end = os.lseek(descriptor, 0, os.SEEK_END)
    while end < size:
        end += os.write(descriptor, bytes(min(size - end, WRITTEN_AT_ONCE)))


def release(array: NDArray[Any]) -> None:
    """Release the resident pages of a file-backed array; they are read again on demand."""
    view: Any = array.base
    _advise(view.obj, "MADV_DONTNEED")


def _advise(pages: mmap.mmap, hint: str) -> None:
    """Give the operating system a hint, which it may lack or refuse.

    For example, Linux refuses the hints about huge pages if it was built without them.
    """
    if hasattr(mmap, hint):
        with suppress(OSError):
            pages.madvise(getattr(mmap, hint))
