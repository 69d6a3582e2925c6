"""Arrays that are backed by huge pages or by files.

A search accesses memory at random, so with small pages TLB misses would dominate. Pages are
allocated on first touch, so unused capacity costs nothing.
"""

import mmap
import os
import sys
from tempfile import TemporaryFile, gettempdir
from typing import IO, Any

import numpy as np
from numpy.typing import DTypeLike, NDArray

HUGE_PAGE = 1 << 21  # bytes
SPILL_DIRECTORY = "/var/tmp"  # noqa: S108 - not /tmp, which may be a RAM disk
_ADVICE = getattr(mmap, "MADV_HUGEPAGE", None)  # None except on Linux


def zeros(count: int, dtype: DTypeLike) -> NDArray[Any]:
    """Return an array of zeros, backed by huge pages if it is at least one huge page long."""
    size = count * np.dtype(dtype).itemsize
    if size < HUGE_PAGE or _ADVICE is None:
        return np.zeros(count, dtype)
    pages = mmap.mmap(-1, -(-size // HUGE_PAGE) * HUGE_PAGE, access=mmap.ACCESS_COPY)
    pages.madvise(_ADVICE)
    return np.frombuffer(pages, dtype, count)


def sparse(count: int, dtype: DTypeLike) -> NDArray[Any]:
    """Return an array of zeros in small pages, which take memory only once they are written."""
    pages = mmap.mmap(-1, count * np.dtype(dtype).itemsize, access=mmap.ACCESS_COPY)
    if _ADVICE is not None:
        pages.madvise(mmap.MADV_NOHUGEPAGE)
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
    """Extend ``file`` to ``count`` elements, and map it as an array."""
    size = count * np.dtype(dtype).itemsize
    if hasattr(os, "posix_fallocate"):
        # Reserve the space, so that a full disk raises an error now and not on a later write.
        os.posix_fallocate(file.fileno(), 0, size)
    elif sys.platform != "win32":  # on Windows, mapping the file extends it
        file.truncate(size)
    return np.frombuffer(mmap.mmap(file.fileno(), size), dtype, count)


def release(array: NDArray[Any]) -> None:
    """Release the resident pages of a file-backed array; they are read again on demand."""
    if hasattr(mmap, "MADV_DONTNEED"):
        pages: Any = array.base
        pages.obj.madvise(mmap.MADV_DONTNEED)
