"""An error in a data directory is reported with its file, its real cause and a safe remedy."""

import asyncio
import errno
import os
import pwd
import re
import shlex
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest
from inline_snapshot import snapshot

from paxiom import connect
from paxiom.impl.runtime.disk import disk, errors
from paxiom.impl.runtime.disk.data_dir import RefusedError, require_empty
from paxiom.impl.runtime.disk.errors import explain
from paxiom.impl.services.kv import Get, KeyValueStore, Put
from support.cluster.in_process import configs, init, running, with_short_timeouts
from support.helpers.command import refused

NOBODY = 65_534
IS_ROOT = os.geteuid() == 0
CLUSTER = with_short_timeouts()
ONE_NODE = "kv", "--name=n1", "--listen=127.0.0.1:1"

needs_root = pytest.mark.skipif(not IS_ROOT, reason="only root can act as two users")


@contextmanager
def unprivileged() -> Iterator[None]:
    """Make owners and modes apply to this process, as they do not to root."""
    own = os.geteuid()
    os.seteuid(own or NOBODY)
    try:
        yield
    finally:
        os.seteuid(own)


@pytest.fixture
def home(tmp_path) -> Iterator[Path]:
    """A directory of the unprivileged user, who may be unable to reach ``tmp_path``."""
    call(configs(tmp_path, 1)[0], Get("x"))  # this loads modules that the user may not read
    with TemporaryDirectory(prefix="my data ") as name:
        os.chown(name, os.geteuid() or NOBODY, -1)
        yield Path(name).resolve()


@pytest.fixture
def as_ann(monkeypatch):
    """Pretend that ann runs this process, and that all files are bob's."""
    ann = os.geteuid() + 1
    monkeypatch.setattr(os, "geteuid", lambda: ann)
    monkeypatch.setattr(errors, "_user_name", lambda uid: "ann" if uid == ann else "bob")


def call(where, operation):
    """Start a node, call it, and stop it."""

    async def run():
        async with running(CLUSTER, where), connect(KeyValueStore, where.listen, timeout=60) as kv:
            return await kv.call(operation)

    return asyncio.run(run())


def refusal(where) -> str:
    with pytest.raises(RefusedError) as raised:
        call(where, Get("x"))
    return str(raised.value)


def command_in(message: str) -> list[str]:
    (command,) = re.findall("`(.*?)`", message)
    return shlex.split(command)


def error_of(number: int, file: object = None) -> OSError:
    return OSError(number, os.strerror(number), file)


def deny(monkeypatch, name: str) -> None:
    """Make every file with this name fail to open, as one of another user does."""

    def guarded(original):
        def open_file(path, *args, **options):
            if Path(path).name == name:
                raise error_of(errno.EACCES, str(path))
            return original(path, *args, **options)

        return open_file

    monkeypatch.setattr(os, "open", guarded(os.open))
    monkeypatch.setattr(Path, "open", guarded(Path.open))


# --- owners and modes ---------------------------------------------------------------------------


@needs_root
@pytest.mark.thorough
@pytest.mark.parametrize("slip", ["start", "init"])
def test_after_sudo_the_advised_chown_brings_back_all_data(home, slip):
    (where,) = configs(home, 1)
    if slip == "start":
        with unprivileged():
            init(CLUSTER, where)
    call(where, Put("x", "from root"))

    with unprivileged():
        message = refusal(where)

    user = pwd.getpwuid(NOBODY).pw_name
    assert f"belongs to the user root, and this process runs as {user}" in message
    assert command_in(message) == ["sudo", "chown", "-R", user, str(where.data)]
    for path in (where.data, *where.data.iterdir()):
        os.chown(path, NOBODY, -1)
    with unprivileged():
        assert call(where, Get("x")) == "from root"


@pytest.mark.parametrize("name", ["journal", "owner.json"])
@pytest.mark.parametrize("verb", ["start", "recover"])
@pytest.mark.usefixtures("as_ann")
def test_a_file_of_another_user_is_no_failed_disk(paxiom, monkeypatch, tmp_path, verb, name):
    monkeypatch.setenv("PYTHONHASHSEED", "0")  # or the command would replace this process
    assert paxiom("cluster", "init", *ONE_NODE, "--data=d").code == 0
    Path("d/journal").touch()
    deny(monkeypatch, name)

    message = refused(paxiom("cluster", verb, *ONE_NODE, "--data=d"))

    assert message.replace(str(tmp_path), "").replace(name, "FILE") == snapshot(
        "error: /d/FILE cannot be used: Permission denied. /d/FILE belongs to the user bob, and "
        "this process runs as ann. A start or an init as another user, as with sudo, does that. "
        "If --data is right, and ann is meant to run the node, run `sudo chown -R ann /d`"
    )


@pytest.mark.usefixtures("as_ann")
def test_one_command_mends_all_nodes_on_a_machine(paxiom, monkeypatch, tmp_path):
    assert paxiom("cluster", "init", "kv", "--nodes=2", "--data=my data").code == 0
    deny(monkeypatch, "journal")

    message = refused(paxiom("cluster", "start", "kv", "--nodes=2", "--data=my data"))

    assert command_in(message)[4:] == [f"{tmp_path}/my data/n1", f"{tmp_path}/my data/n2"]


@pytest.mark.parametrize("below", ["n1", "new/n1"])
@pytest.mark.parametrize("may_enter", [True, False])
@pytest.mark.usefixtures("as_ann")
def test_a_directory_above_the_data_keeps_its_owner(tmp_path, monkeypatch, below, may_enter):
    monkeypatch.setattr(os, "access", lambda *_, **_how: may_enter)

    message = explain(error_of(errno.EACCES, tmp_path / below), tmp_path / below)

    assert f"{tmp_path} belongs to the user bob" in message
    assert "chown" not in message
    assert ("NEW_DIRECTORY" if may_enter else "allow ann to enter") in message


@pytest.mark.parametrize(
    ("name", "mode"), [("journal", 0o400), ("journal", 0o200), ("owner.json", 0), ("", 0o600)]
)
@pytest.mark.thorough
def test_a_wrong_mode_is_named_and_loses_nothing(home, name, mode):
    (where,) = configs(home, 1)
    path = where.data / name
    with unprivileged():
        call(where, Put("x", "kept"))
        path.chmod(mode)

        message = refusal(where)

        assert f"{path} has mode {mode:03o}" in message
        assert command_in(message) == ["chmod", "u+rwX", str(path)]
        path.chmod(0o700)
        assert call(where, Get("x")) == "kept"


def test_a_directory_that_cannot_be_listed_is_not_taken_for_empty(home):
    (home / "letter").touch()
    home.chmod(0o300)

    with unprivileged(), pytest.raises(RefusedError, match="has mode 300"):
        require_empty(home)


def test_a_denial_that_no_owner_or_mode_explains_gets_no_advice(tmp_path):
    """An immutable file or a security module causes such an error."""
    file = tmp_path / "journal"
    file.touch(0o600)

    assert explain(error_of(errno.EPERM, file), tmp_path).endswith("Operation not permitted")


@pytest.mark.parametrize("name", ["journal.new", "owner.new", "secret"])
def test_an_unwritable_leftover_is_replaced(home, name):
    (where,) = configs(home, 1)
    with unprivileged():
        init(CLUSTER, where)
        (where.data / name).touch(0)

        assert call(where, Get("x")) is None


def test_a_reserve_that_may_not_be_created_is_no_full_disk(tmp_path, monkeypatch):
    (where,) = configs(tmp_path, 1)
    deny(monkeypatch, "reserve")

    assert refusal(where).startswith(f"{where.data}/reserve cannot be used: Permission denied")


# --- other errors -------------------------------------------------------------------------------


@pytest.mark.parametrize("name", ["ENOSPC", "EDQUOT", "EROFS", "EMFILE", "EIO"])
@pytest.mark.parametrize("step", ["sync", "write_all"])
def test_only_an_io_error_is_a_failed_disk(tmp_path, monkeypatch, name, step):
    """The sync comes when the journal is opened, and the write later, in the disk's thread."""
    (where,) = configs(tmp_path, 1)
    init(CLUSTER, where)
    number = getattr(errno, name)

    def fail(*_, **_how):
        raise error_of(number)

    monkeypatch.setattr(disk, step, fail)

    async def run():
        async with running(CLUSTER, where):
            pass

    with pytest.raises(RefusedError) as raised:
        asyncio.run(run())

    verdict = ". Its disk has failed" if name == "EIO" else ""
    expected = f"{where.data}/journal cannot be used: {os.strerror(number)}{verdict}"
    assert str(raised.value) == expected


@pytest.mark.thorough
def test_an_error_while_a_node_serves_names_the_file_and_exits_with_1(paxiom, monkeypatch):
    monkeypatch.setenv("PYTHONHASHSEED", "0")  # or the command would replace this process
    monkeypatch.setattr("gc.freeze", lambda: None)
    words = "kv", "--name=n1", "--listen=127.0.0.1:0", "--data=d"
    assert paxiom("cluster", "init", *words).code == 0

    def fail(*_):
        raise error_of(errno.EROFS, "d/journal")

    monkeypatch.setattr("paxiom.impl.runtime.node.LOG_INTERVAL", 0)
    monkeypatch.setattr("paxiom.impl.runtime.node.Node.log_problems", fail)

    ran = paxiom("cluster", "start", *words)

    assert ran.code == 1
    assert f"n1 has to stop: {Path.cwd()}/d/journal cannot be used: Read-only" in ran.err


# --- a wrong --data -----------------------------------------------------------------------------


@pytest.mark.parametrize("below", ["", "n1", "all/n1"])
def test_a_file_in_place_of_a_directory_is_named(tmp_path, below):
    (where,) = configs(tmp_path, 1)
    file = tmp_path / "letter"
    file.touch()

    assert refusal(replace(where, data=file / below)) == f"{file} cannot be used: Not a directory"


@pytest.mark.parametrize(
    ("words", "remedy"),
    [
        (("start", *ONE_NODE, "--data=all"), "give --data all/n1"),
        (("recover", *ONE_NODE, "--data=all"), "give --data all/n1"),
        (("start", "kv", "--data=all/n1"), "add --name"),
    ],
)
def test_data_one_level_off_is_not_taken_for_lost(paxiom, words, remedy):
    assert paxiom("cluster", "init", "kv", "--data=all").code == 0

    message = refused(paxiom("cluster", *words))

    assert remedy in message
    assert "--join" not in message
