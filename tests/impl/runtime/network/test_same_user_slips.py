"""A handshake that fails by an operator's slip names the cause, and a remedy that cures it."""

import asyncio
import errno
import os
import shlex
import shutil
from dataclasses import replace
from pathlib import Path

import pytest

from paxiom import connect
from paxiom.impl.names import node_ids
from paxiom.impl.runtime.disk.data_dir import RefusedError
from paxiom.impl.runtime.network import same_user
from paxiom.impl.runtime.network.addresses import Certificates, parse
from paxiom.impl.runtime.network.same_user import MAGIC, Secret
from paxiom.impl.services.kv import KeyValueStore
from support.cluster.in_process import (
    configs,
    free_addresses,
    issue_certificates,
    running,
    until,
    with_short_timeouts,
)

CLUSTER = with_short_timeouts()
PAIR = with_short_timeouts(node_ids(2))
RESTART = "Restart the node"


async def failure_at(address: str, **options) -> str | None:
    """Return why a new client is not admitted, if it is not."""
    async with connect(KeyValueStore, address, timeout=60, **options) as store:
        try:
            await store.welcome()
        except ConnectionError as error:
            return str(error)
    return None


def restored(file: Path) -> None:
    file.write_bytes(MAGIC + bytes(32))


def readable_for_the_group(file: Path) -> None:
    file.chmod(0o640)


def truncated(file: Path) -> None:
    file.write_bytes(MAGIC)


def linked(file: Path) -> None:
    file.symlink_to(file.rename(file.with_name("target")))


def given_away(file: Path) -> None:
    if os.geteuid():
        pytest.skip("only root can give a file to another user")
    os.chown(file, 65_534, -1)


# --- the secret of a running node ---------------------------------------------------------------


@pytest.mark.parametrize("insecure", [False, True])
@pytest.mark.parametrize("mode", [0o640, 0o604, 0o660])
def test_an_exposed_secret_is_cured_by_the_advised_chmod(tmp_path, mode, insecure):
    (where,) = configs(tmp_path / "my data", 1)
    file = where.data / "secret"

    async def run():
        async with running(CLUSTER, replace(where, insecure=insecure)):
            file.chmod(mode)
            message = await failure_at(where.listen)
            assert f"`chmod 600 {shlex.quote(str(file))}`" in message
            assert "restart" in message
            assert "--insecure" not in message
            file.chmod(0o600)
            assert await failure_at(where.listen) is None

    asyncio.run(run())


@pytest.mark.skipif(os.geteuid() == 0, reason="root may enter any directory")
def test_a_directory_that_cannot_be_entered_is_cured_by_its_mode(tmp_path):
    (where,) = configs(tmp_path, 1)

    async def run():
        async with running(CLUSTER, where):
            where.data.chmod(0o644)
            message = await failure_at(where.listen)
            where.data.chmod(0o700)
            assert "mode 700" in message
            assert RESTART not in message
            assert await failure_at(where.listen) is None

    asyncio.run(run())


@pytest.mark.parametrize("insecure", [False, True])
@pytest.mark.parametrize(
    ("slip", "cause"),
    [
        (restored, "has changed since the node started"),
        (truncated, "is not the secret of a node"),
        (linked, "is a link"),
        (Path.unlink, "No such file"),
        (given_away, "belongs to another user"),
    ],
)
def test_a_spoilt_secret_is_cured_by_the_advised_restart(tmp_path, slip, cause, insecure):
    where = replace(configs(tmp_path, 1)[0], insecure=insecure)

    async def run():
        async with running(CLUSTER, where) as (node,):
            slip(where.data / "secret")
            message = await failure_at(where.listen)
            assert not node.secret.is_published(), "the node has rewritten the file"
        assert cause in message
        assert RESTART in message
        assert "--insecure" not in message
        async with running(CLUSTER, where):
            assert await failure_at(where.listen) is None

    asyncio.run(run())


def test_a_secret_of_another_user_in_our_directory_needs_a_restart(tmp_path, monkeypatch):
    (where,) = configs(tmp_path, 1)

    def deny(_):
        raise OSError(errno.EACCES, "Permission denied")

    async def run():
        async with running(CLUSTER, where):
            monkeypatch.setattr(same_user, "read_secret", deny)
            return await failure_at(where.listen)

    message = asyncio.run(run())
    assert RESTART in message
    assert "--insecure" not in message


@pytest.mark.parametrize(
    ("slip", "remedy"),
    [(restored, RESTART), (readable_for_the_group, "chmod 600"), (Path.unlink, RESTART)],
)
def test_a_peer_logs_the_same_remedy(tmp_path, monkeypatch, caplog, slip, remedy):
    monkeypatch.setattr("paxiom.impl.runtime.node.LOG_INTERVAL", 0.01)
    first, second = configs(tmp_path, 2)

    async def run():
        async with running(PAIR, first):
            slip(first.data / "secret")
            async with running(PAIR, second):
                await until(lambda: remedy in caplog.text)

    asyncio.run(run())
    assert "--insecure" not in caplog.text


@pytest.mark.parametrize("insecure", [False, True])
@pytest.mark.parametrize("slip", [shutil.rmtree, lambda data: data.rename(data.with_name("new"))])
def test_a_directory_that_is_not_there_may_have_been_moved(tmp_path, slip, insecure):
    (where,) = configs(tmp_path, 1)

    async def run():
        async with running(CLUSTER, replace(where, insecure=insecure)):
            slip(where.data)
            return await failure_at(where.listen)

    assert "moved or deleted" in asyncio.run(run())


@pytest.mark.parametrize("number", [errno.EMFILE, errno.ENFILE, errno.EIO])
def test_a_dialer_that_can_read_no_file_does_not_blame_the_node(tmp_path, monkeypatch, number):
    (where,) = configs(tmp_path, 1)

    def fail(_):
        raise OSError(number, os.strerror(number))

    async def run():
        async with running(CLUSTER, where):
            monkeypatch.setattr(same_user, "read_secret", fail)
            return await failure_at(where.listen)

    assert asyncio.run(run()).endswith(f"({os.strerror(number)})")


@pytest.mark.parametrize("case", ["other file", "linked directory", "relative", "unprintable"])
def test_no_command_has_a_path_that_a_listener_could_choose(tmp_path, monkeypatch, case):
    (where,) = configs(tmp_path, 1)
    named = tmp_path / ("a\x1b[2J\nb" if case == "unprintable" else "named")
    named.mkdir()
    Secret(named).publish()
    (named / "secret").chmod(0o755)
    if case == "other file":
        (named / "secret").write_text("a script that others run")
    elif case == "linked directory":
        named.symlink_to(named.rename(tmp_path / "target"))
    elif case == "relative":
        monkeypatch.chdir(tmp_path)
        named = Path("named")

    async def run():
        async with running(CLUSTER, where) as (node,):
            node.secret.directory = named
            return await failure_at(where.listen)

    message = asyncio.run(run())
    assert message.isprintable()
    assert "chmod" not in message.replace("`chmod 600 FILE`", "")


# --- writing the secret -------------------------------------------------------------------------


@pytest.mark.parametrize("number", [errno.ENOSPC, errno.EROFS, errno.EACCES])
def test_a_secret_that_cannot_be_written_is_no_reason_for_insecure(
    tmp_path, monkeypatch, caplog, number
):
    def fail(*_, **_how):
        raise OSError(number, os.strerror(number))

    problem = f"{tmp_path}/secret cannot be used: {os.strerror(number)}"
    with monkeypatch.context() as patch:
        patch.setattr(os, "open", fail)
        with pytest.raises(RefusedError) as raised:
            Secret(tmp_path).publish()
        Secret(tmp_path, is_open=True).publish()

    assert str(raised.value) == problem
    assert problem in caplog.text


# --- other options, and other programs ----------------------------------------------------------


@pytest.mark.parametrize("insecure", [False, True])
def test_a_client_without_certificates_is_told_to_give_them(tmp_path, insecure):
    issue_certificates(tmp_path / "tls", "n1")
    where = replace(configs(tmp_path, 1)[0], certificates=Certificates(tmp_path / "tls/n1"))

    async def run():
        async with running(CLUSTER, where):
            return await failure_at(where.listen, insecure=insecure)

    assert asyncio.run(run()).endswith("if the node there uses TLS, give --certificates")


@pytest.mark.parametrize("insecure", [False, True])
def test_a_client_with_certificates_learns_that_the_node_has_none(tmp_path, insecure):
    issue_certificates(tmp_path / "tls", "n1")
    where = replace(configs(tmp_path, 1)[0], insecure=insecure)

    async def run():
        async with running(CLUSTER, where):
            return await failure_at(where.listen, certificates=tmp_path / "tls/n1")

    assert asyncio.run(run()).endswith("the node there may have no --certificates")


def test_a_node_learns_that_only_its_peer_may_be_insecure(tmp_path):
    first, second = configs(tmp_path, 2)

    async def run():
        async with running(PAIR, first, replace(second, insecure=True)) as (node, _):
            await until(lambda: "started with --insecure" in str(node.status().problems))

    asyncio.run(run())


@pytest.mark.parametrize("answer", [b"HTTP/1.1 400 Bad\r\n", b"SSH-2.0-x\r\n", b"-ERR unknown\r\n"])
def test_another_program_on_the_port_is_no_reason_for_insecure(answer):
    (address,) = free_addresses(1)

    async def reply(reader, writer):
        writer.write(answer)
        try:
            await reader.read()
        finally:
            writer.close()

    async def run():
        async with await asyncio.start_server(reply, *parse(address)):
            return await failure_at(address)

    assert asyncio.run(run()).endswith("does not speak paxiom's protocol: check the port")
