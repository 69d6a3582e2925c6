"""With the traits of another platform, ``files="synced"`` gives Linux's verdicts or refuses."""

import errno
import fcntl
import os
import sys
import tempfile
from collections.abc import Callable
from fcntl import fcntl as imported_fcntl
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from paxiom import AdapterError, Faults, Node, NodeId, Requests, Verdict, check
from paxiom.model_check.adapters.isolation import file_system, files
from support.models.waiting_nodes import N1, model_of, never

F_FULLFSYNC = 51
O_SYNC_OF_MACOS = 0x80
Sync = Callable[[Any], object]


@pytest.fixture(autouse=True)
def own_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))


@pytest.fixture
def macos(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(fcntl, "F_FULLFSYNC", F_FULLFSYNC, raising=False)
    monkeypatch.delattr(os, "fdatasync", raising=False)


def verdict(sync: Sync, forbidden: str, durability: str = "synced") -> Verdict:
    """Check that a node never reads ``forbidden`` from a file that it has saved atomically."""

    class Saver(Node):
        def __init__(self, name: NodeId, nodes: tuple[NodeId, ...], disk: Any) -> None:
            if Path("last").exists():
                self.outcome = Path("last").read_text()

        def request(self, command: str) -> None:
            with Path("new").open("w") as file:
                file.write("1")
                file.flush()
                sync(file)
            Path("new").replace("last")

    model = model_of(
        Saver,
        files=durability,
        faults=Faults(crashes=1),
        requests=Requests(nodes=(N1,), commands=("save",)),
        properties=(never(forbidden),),
    )
    return check(model, reference=True).verdict


def assert_durable(sync: Sync, durability: str = "synced") -> None:
    assert verdict(sync, "", durability) is Verdict.PASSED
    assert verdict(sync, "1", durability) is Verdict.VIOLATED


def fsync(file: Any) -> None:
    os.fsync(file)


def barrier(file: Any) -> None:
    fcntl.fcntl(file, files.F_BARRIERFSYNC)


SYNCS: dict[str, Sync] = {
    "F_FULLFSYNC": lambda file: fcntl.fcntl(file.fileno(), F_FULLFSYNC),
    "F_FULLFSYNC by an imported name": lambda file: imported_fcntl(file, F_FULLFSYNC, 0),
    "fsync": fsync,
    "fdatasync": lambda file: os.fdatasync(file.fileno()),
    "sync": lambda _: os.sync(),
}


@pytest.mark.usefixtures("macos")
@pytest.mark.parametrize("name", SYNCS)
def test_each_way_to_sync_counts_on_macos(name: str) -> None:
    assert_durable(SYNCS[name])
    assert not hasattr(os, "fdatasync")


@pytest.mark.usefixtures("macos")
def test_another_command_of_fcntl_does_not_sync() -> None:
    assert verdict(lambda file: fcntl.fcntl(file, fcntl.F_GETFL), "") is Verdict.VIOLATED


@pytest.mark.usefixtures("macos")
def test_a_barrier_is_refused_only_where_it_matters() -> None:
    with pytest.raises(AdapterError, match="uses F_BARRIERFSYNC"):
        verdict(barrier, "")
    assert_durable(barrier, "written")


def test_o_sync_is_refused_even_if_it_does_not_include_o_dsync(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(os, "O_SYNC", O_SYNC_OF_MACOS)
    with pytest.raises(AdapterError, match="O_SYNC"):
        verdict(lambda _: os.open("log", os.O_CREAT | os.O_SYNC), "")


class EntryOfWindows:
    """An entry of a directory, whose ``stat`` has no inode number."""

    def __init__(self, entry: os.DirEntry[str]) -> None:
        self.name = entry.name
        self.path = entry.path
        self.is_dir = entry.is_dir
        self.is_file = entry.is_file

    def __fspath__(self) -> str:
        return self.path

    def stat(self) -> SimpleNamespace:
        return SimpleNamespace(st_ino=0)


def test_the_entries_of_a_directory_need_no_inodes(monkeypatch: pytest.MonkeyPatch) -> None:
    scan = os.scandir
    monkeypatch.setattr(files, "_SCANDIR", lambda path: map(EntryOfWindows, scan(path)))
    assert_durable(fsync)


@pytest.mark.parametrize("number_of", [lambda _: 0, hash], ids=["always 0", "by name"])
def test_a_file_system_without_lasting_inodes_is_refused(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, number_of: Callable[[Path], int]
) -> None:
    real = Path.stat

    def stat(path: Path, **options: Any) -> os.stat_result:
        mode, _, *others = real(path, **options)
        return os.stat_result((mode, abs(number_of(path)), *others))

    monkeypatch.setattr(Path, "stat", stat)
    with pytest.raises(AdapterError, match=f"{tmp_path} have no lasting inode numbers"):
        verdict(fsync, "")
    assert_durable(fsync, "written")


def test_windows_is_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(file_system, "sys", SimpleNamespace(platform="win32"))
    with pytest.raises(AdapterError, match="on Windows, use WSL"):
        verdict(fsync, "")
    assert_durable(fsync, "written")


@pytest.mark.skipif(sys.platform != "linux", reason="it begins with the names of Linux")
def test_two_spellings_are_refused_where_they_are_one_file(monkeypatch: pytest.MonkeyPatch) -> None:
    def sync_and_touch(file: Any) -> None:
        os.fsync(file)
        Path("NEW").write_text("")

    assert_durable(sync_and_touch)
    monkeypatch.setattr(file_system, "traits", lambda _: file_system.Traits("", merges_names=True))
    assert_durable(fsync)
    with pytest.raises(AdapterError, match="uses 'new' and 'NEW', which are one file here"):
        verdict(sync_and_touch, "")


@pytest.mark.parametrize("function", ["_bytes", "_inode"])
def test_an_error_of_paxioms_own_work_is_no_violation(
    monkeypatch: pytest.MonkeyPatch, function: str
) -> None:
    def deny(_: object) -> None:
        raise PermissionError(errno.EACCES, "another process is using the file")

    monkeypatch.setattr(files, function, deny)
    with pytest.raises(AdapterError, match=r"cannot keep a node's files here .* another process"):
        verdict(fsync, "")


def test_a_directory_that_cannot_be_moved_is_no_violation(monkeypatch: pytest.MonkeyPatch) -> None:
    def deny(*_: object) -> None:
        raise PermissionError(errno.EACCES, "the directory is in use")

    monkeypatch.setattr(os, "rename", deny)
    with pytest.raises(AdapterError, match="the directory is in use"):
        verdict(fsync, "")


def test_the_sync_of_a_closed_descriptor_is_the_nodes_fault() -> None:
    assert verdict(lambda _: os.fsync(10**6), "never read") is Verdict.VIOLATED
