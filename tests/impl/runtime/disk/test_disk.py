"""The journal file on a real disk, including a full or failing one."""

import asyncio
import fcntl
import os
from collections.abc import Callable, Iterator
from errno import EDQUOT, EINVAL, EIO, ENOSPC, ENOTSUP, ENOTTY
from pathlib import Path
from queue import SimpleQueue

import pytest

from paxiom import connect
from paxiom.impl.runtime.disk import disk as module
from paxiom.impl.runtime.disk.disk import FileDisk
from paxiom.impl.services.kv import Get, KeyValueStore, Put
from support.cluster.one_node import TIMEOUT, OneNode
from support.helpers.command import COMMAND

Calls = SimpleQueue[Callable[[], object]]


class Waiting:
    """Waits for the end of a write, and returns its error."""

    def __init__(self, directory: Path) -> None:
        self.calls: Calls = SimpleQueue()
        self.disk = FileDisk(directory, self.calls.put)

    def __call__(self, write: Callable[..., None], content: bytes) -> OSError | None:
        found: list[OSError | None] = []
        write(content, found.append)
        self.calls.get(timeout=60)()
        return found[0]


@pytest.fixture
def wait(tmp_path: Path) -> Iterator[Waiting]:
    made = Waiting(tmp_path)
    yield made
    made.disk.close()


def test_a_file_grows_and_is_replaced(wait: Waiting, tmp_path: Path) -> None:
    assert wait.disk.read() == b""
    assert wait(wait.disk.append, b"ab") is None
    assert wait(wait.disk.append, b"c") is None
    assert wait.disk.read() == b"abc"
    assert wait(wait.disk.replace, b"d") is None
    assert wait(wait.disk.append, b"e") is None
    assert (tmp_path / "journal").read_bytes() == b"de"
    assert sum(wait.disk.syncs.counts) == 4


@pytest.mark.parametrize("number", [ENOSPC, EDQUOT], ids=["disk", "quota"])
def test_a_full_disk_leaves_the_file_unchanged(
    wait: Waiting, monkeypatch: pytest.MonkeyPatch, number: int
) -> None:
    """The write fits only in part."""
    assert wait(wait.disk.append, b"ab") is None
    assert wait.disk.reserve.exists()
    write = os.write

    def almost_full(file: int, content: bytes) -> int:
        if len(content) < 3:
            raise OSError(number, "full")
        return write(file, content[:2])

    with monkeypatch.context() as full:
        full.setattr(os, "write", almost_full)
        for write_it in (wait.disk.append, wait.disk.replace):
            error = wait(write_it, b"cdef")
            assert error
            assert error.errno == number
            assert wait.disk.read() == b"ab"
        assert not wait.disk.reserve.exists(), "votes may take its room"
        full.setattr(Path, "write_bytes", lambda *_: almost_full(0, b""))
        assert not wait.disk.has_space()
    assert wait.disk.has_space()
    assert wait(wait.disk.append, b"c") is None
    assert wait.disk.read() == b"abc"


def test_a_failed_sync_is_reported(wait: Waiting, monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(_: int) -> None:
        raise OSError(EIO, "broken")

    monkeypatch.setattr(module, "sync", fail)
    error = wait(wait.disk.append, b"a")
    assert error
    assert error.errno == EIO


def test_a_full_sync_is_used_where_the_system_has_one(
    wait: Waiting, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Only the call is checked; it has not been run on macOS."""
    commands: list[int] = []
    monkeypatch.setattr(fcntl, "F_FULLFSYNC", 51, raising=False)
    monkeypatch.setattr(fcntl, "fcntl", lambda _, command: commands.append(command))
    wait(wait.disk.append, b"a")
    wait(wait.disk.replace, b"b")
    assert commands == [51] * 3, "the append, the new file, and its directory"


@pytest.mark.parametrize(
    ("number", "falls_back"), [(ENOTSUP, True), (ENOTTY, True), (EINVAL, True), (EIO, False)]
)
def test_fsync_replaces_a_full_sync_that_is_unsupported_but_not_one_that_failed(
    wait: Waiting, monkeypatch: pytest.MonkeyPatch, number: int, *, falls_back: bool
) -> None:
    def decline(*_: int) -> None:
        raise OSError(number, os.strerror(number))

    synced: list[int] = []
    monkeypatch.setattr(fcntl, "F_FULLFSYNC", 51, raising=False)
    monkeypatch.setattr(fcntl, "fcntl", decline)
    monkeypatch.setattr(os, "fsync", synced.append)

    errors = [wait(wait.disk.append, b"a"), wait(wait.disk.replace, b"b")]

    assert [error and error.errno for error in errors] == [None if falls_back else number] * 2
    assert len(synced) == (3 if falls_back else 0)


# A volume that declines F_FULLFSYNC, and whose quota is used up while the file "quota" exists.
REMOTE_VOLUME = """
import errno, fcntl, os
from paxiom.impl.runtime.disk import disk

def decline(file, command, *rest, real=fcntl.fcntl):
    if command == fcntl.F_FULLFSYNC:
        raise OSError(errno.ENOTSUP, "not supported")
    return real(file, command, *rest)

def write_within_quota(file, content, real=disk.write_all):
    if len(content) > 5_000 and os.path.exists("quota"):
        real(file, content[:100])
        raise OSError(errno.EDQUOT, "quota exceeded")
    real(file, content)

fcntl.F_FULLFSYNC, fcntl.fcntl, disk.write_all = 51, decline, write_within_quota
"""


def test_a_node_runs_on_a_remote_volume_with_a_quota(tmp_path: Path) -> None:
    node = OneNode(tmp_path)
    node.init("kv")
    large = "v" * 10_000

    async def write_beyond_the_quota() -> None:
        async with (
            asyncio.timeout(TIMEOUT),
            connect(KeyValueStore, node.address, timeout=TIMEOUT) as store,
        ):
            await store.call(Put("small", "kept"))
            (tmp_path / "quota").touch()
            write = asyncio.create_task(store.call(Put("large", large)))
            while "has a full disk" not in str(await store.status_at(node.address)):  # noqa: ASYNC110 - polls a process
                await asyncio.sleep(0.05)
            (tmp_path / "quota").unlink()
            await write

    with node.running("kv", command=(*COMMAND[:-1], REMOTE_VOLUME + COMMAND[-1])):
        asyncio.run(write_beyond_the_quota())
    with node.running("kv"), connect(KeyValueStore, node.address, timeout=TIMEOUT) as store:
        assert [store.call(Get("small")), store.call(Get("large"))] == ["kept", large]
