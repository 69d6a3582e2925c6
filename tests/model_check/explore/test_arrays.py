"""Arrays and the measure of memory, with the traits of other systems imitated on Linux."""

import ctypes
import errno
import mmap
import os
import sys
from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock

import numpy as np
import psutil
import pytest

from paxiom.model_check.explore import arrays, limits
from paxiom.model_check.explore.limits import used_memory

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="imitates other systems on Linux")

MEGABYTE = 1 << 20
HINTS = "MADV_HUGEPAGE", "MADV_NOHUGEPAGE", "MADV_DONTNEED"
UNKNOWN_HINT = 9999  # Linux answers EINVAL, as it does to MADV_HUGEPAGE without huge pages


def test_arrays_work_although_every_hint_is_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    for hint in HINTS:
        monkeypatch.setattr(mmap, hint, UNKNOWN_HINT)
    with arrays.spill_file() as file:
        spilled = arrays.map_file(file, 2, np.uint8)
    spilled[:] = 3, 4
    arrays.release(spilled)

    assert list(spilled) == [3, 4]
    assert not arrays.zeros(arrays.HUGE_PAGE, np.uint8).any()
    assert not arrays.sparse(10, np.uint8).any()


def test_without_fallocate_a_file_grows_without_holes(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delattr(os, "posix_fallocate")
    size = 2 * MEGABYTE + 5
    with arrays.spill_file() as file:
        arrays.map_file(file, 2, np.uint8)[:] = 3, 4
        grown = arrays.map_file(file, size, np.uint8)
        status = os.fstat(file.fileno())

    assert status.st_size == size
    assert status.st_blocks * 512 >= size
    assert list(grown[:2]) == [3, 4]
    assert not grown[2:].any()


def test_without_fallocate_a_full_disk_is_an_error(monkeypatch: pytest.MonkeyPatch) -> None:
    """Only a write notices that the disk is full."""
    monkeypatch.delattr(os, "posix_fallocate")
    full = Mock(side_effect=[10, OSError(errno.ENOSPC, "No space left")])

    with arrays.spill_file() as file, monkeypatch.context() as patch:
        patch.setattr(os, "write", full)
        with pytest.raises(OSError, match="No space left"):
            arrays.map_file(file, MEGABYTE, np.uint8)


def test_an_array_counts_unless_it_is_in_a_file() -> None:
    """The pages of the file stay resident, as on a system that ignores MADV_DONTNEED."""
    size = 16 * MEGABYTE
    with arrays.spill_file() as file:
        spilled = arrays.map_file(file, size, np.uint8)
    kept = arrays.sparse(size, np.uint8)

    at_first = used_memory()
    spilled[:] = 1
    with_spilled = used_memory()
    kept[:] = 1

    assert with_spilled - at_first < size / 2 < used_memory() - with_spilled


class Usage(ctypes.Structure):
    """The struct rusage_info_v0 of macOS."""

    _fields_ = (
        ("uuid", ctypes.c_uint8 * 16),
        ("user_time", ctypes.c_uint64),
        ("system_time", ctypes.c_uint64),
        ("pkg_idle_wkups", ctypes.c_uint64),
        ("interrupt_wkups", ctypes.c_uint64),
        ("pageins", ctypes.c_uint64),
        ("wired_size", ctypes.c_uint64),
        ("resident_size", ctypes.c_uint64),
        ("phys_footprint", ctypes.c_uint64),
        ("proc_start_abstime", ctypes.c_uint64),
        ("proc_exit_abstime", ctypes.c_uint64),
    )


def test_on_macos_the_footprint_counts(monkeypatch: pytest.MonkeyPatch) -> None:
    def proc_pid_rusage(pid: int, version: int, buffer: Any) -> int:
        if (pid, version) != (os.getpid(), 0):
            return -1
        usage = Usage.from_buffer(buffer)  # raises an error if the buffer is too small
        usage.resident_size = 7
        usage.phys_footprint = 5 << 32
        return 0

    library = SimpleNamespace(proc_pid_rusage=proc_pid_rusage)
    monkeypatch.setattr(limits, "sys", SimpleNamespace(platform="darwin"))
    monkeypatch.setattr(limits, "_libproc", lambda: library)

    assert used_memory() == 5 << 32
    with pytest.raises(psutil.NoSuchProcess):
        used_memory(os.getpid() + 1)
