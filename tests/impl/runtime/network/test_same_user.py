"""Without TLS, only a node's own user can talk to it, and a false listener gains nothing.

As root, these tests become the user nobody. Any other user only pretends to have another ID.
"""

import asyncio
import os
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from paxiom import UnknownOutcome, connect
from paxiom.impl.names import node_ids
from paxiom.impl.requests import ConfChange
from paxiom.impl.runtime.cluster import codec_of_clients
from paxiom.impl.runtime.deploy.force_new_cluster import probe_nodes
from paxiom.impl.runtime.deploy.founding import find_cluster
from paxiom.impl.runtime.disk.data_dir import RefusedError
from paxiom.impl.runtime.messages import Challenge, Hello, Proof, Refusal, Welcome
from paxiom.impl.runtime.network import same_user
from paxiom.impl.runtime.network.addresses import parse
from paxiom.impl.runtime.network.frames import Connection, dial
from paxiom.impl.runtime.network.same_user import CODEC, MAGIC, Secret
from paxiom.impl.services.kv import Get, KeyValueStore, Put
from paxiom.model_check.base.errors import UserError
from paxiom.model_check.cli.commands.cluster import call, member, status
from support.cluster.in_process import configs, free_addresses, running, until, with_short_timeouts
from support.cluster.in_subprocesses import cluster, in_a_child, init, port_of_three
from support.cluster.live.proxies import Proxy
from support.cluster.one_node import TIMEOUT, OneNode

N1, N2 = node_ids(2)
NOBODY = 65_534
BRIEF = 0.3  # seconds, for a call that must fail
ONLY_ITS_USER = "admits only the user who runs it"
NO_PROOF = "does not prove that it is a node of this user"
encode = codec_of_clients().encode
GREETING = encode(Hello(wants_proof=True))


def become_another_user() -> None:
    """Call this in a child, once its modules are loaded: that user may be unable to read them."""
    if os.geteuid() == 0:
        os.setgroups([])
        os.setgid(NOBODY)
        os.setuid(NOBODY)
    else:
        other = os.geteuid() + 1
        vars(os)["geteuid"] = lambda: other


async def replies_to(address: str, *payloads: bytes) -> list[Any]:
    """Send frames, and return the messages that arrive until the node ends the connection."""
    replies: list[bytes] = []
    line = await dial(parse(address), None)
    line.receive = replies.append
    for payload in payloads:
        line.send(payload)
    await until(lambda: line.is_closed)
    return [CODEC.decoder(Any)(reply) for reply in replies]


def test_another_user_is_no_client_no_operator_and_no_peer(tmp_path: Path) -> None:
    node = OneNode(tmp_path)
    node.init("kv")

    async def intrude() -> None:
        async with connect(KeyValueStore, node.address, timeout=TIMEOUT) as store:
            with pytest.raises(ConnectionError, match=ONLY_ITS_USER):
                await store.status()
            store.timeout = BRIEF
            for operation, stale in (Get("x"), False), (Get("x"), True), (Put("x", "!"), False):
                with pytest.raises(ConnectionError):
                    await store.call(operation, stale=stale)
            with pytest.raises(RefusedError):
                await store.change(ConfChange(learners=frozenset({N2}), addresses=((N2, "a:1"),)))
        guess = CODEC.encode(Proof(b"nonce", bytes(32)))
        for hello in Hello(), Hello(node=N2):
            replies = await replies_to(node.address, encode(hello), guess)
            assert list(map(type, replies)) == [Challenge, Refusal]
            replies = await replies_to(node.address, encode(hello), encode(hello))
            assert list(map(type, replies)) == [Challenge]

    async def inspect() -> tuple[Any, set[str]]:
        async with connect(KeyValueStore, node.address, timeout=TIMEOUT) as store:
            return await store.call(Get("x")), set(await store.status())

    with node.running("kv"):
        assert node.call("Put('x', 'private')") == "None"
        asyncio.run(inspect())
        in_a_child(become_another_user, lambda: asyncio.run(intrude()))
        assert asyncio.run(inspect()) == ("private", {"n1"})


def test_insecure_admits_another_user_who_is_insecure_too(tmp_path: Path) -> None:
    port = port_of_three()
    words = "kv", "--nodes", "2", "--port", str(port)
    init(tmp_path, *words)

    def call(operation: Any, *, insecure: bool = False) -> Any:
        address = f"127.0.0.1:{port}"
        with connect(KeyValueStore, address, timeout=TIMEOUT, insecure=insecure) as store:
            return store.call(operation)

    def as_another_user() -> None:
        call(Put("x", "from another user"), insecure=True)
        with pytest.raises(ConnectionError, match=f"{NO_PROOF}.*insecure=True"):
            call(Put("x", "private"))

    with cluster(tmp_path, *words, "--insecure"):
        assert call(Get("x")) is None
        in_a_child(become_another_user, as_another_user)
        assert call(Get("x")) == "from another user"


@pytest.mark.thorough
def test_the_own_user_needs_no_variable_and_no_directory(tmp_path: Path) -> None:
    node = OneNode(tmp_path)
    node.init("kv")
    with node.running("kv", HOME="/nowhere", XDG_RUNTIME_DIR="/nowhere", TMPDIR="/nowhere"):
        node.folder = Path("/")
        assert node.call("Get('x')") == "None"


# --- false listeners ----------------------------------------------------------------------------


@asynccontextmanager
async def listener(address: str, *replies: bytes) -> AsyncIterator[list[bytes]]:
    """Answer the frames of each connection with ``replies`` in turn; yield all that arrive."""
    heard: list[bytes] = []
    connections: list[Connection] = []

    def accept() -> Connection:
        connection = Connection()
        script = iter(replies)

        def receive(payload: bytes) -> None:
            heard.append(payload)
            connection.send(next(script, b""))

        connection.receive = receive
        connections.append(connection)
        return connection

    server = await asyncio.get_running_loop().create_server(accept, *parse(address))
    try:
        yield heard
    finally:
        server.close()
        for connection in connections:
            connection.close()
        await asyncio.sleep(0)


async def failure_at(address: str) -> str:
    async with connect(KeyValueStore, address, timeout=TIMEOUT) as store:
        with pytest.raises(ConnectionError) as raised:
            await store.welcome()
    return str(raised.value)


def test_a_listener_gets_no_secret_and_no_proof_that_a_node_accepts(tmp_path: Path) -> None:
    """It passes on a fresh challenge of the real node, and then the client's proof."""
    (real,), (false,) = configs(tmp_path, 1), free_addresses(1)

    async def run() -> None:
        async with running(with_short_timeouts(), real):
            line = await dial(parse(real.listen), None)
            replies: list[bytes] = []
            line.receive = replies.append
            line.send(encode(Hello()))
            await until(lambda: replies)
            made_up = CODEC.encode(Proof(b"", bytes(32)))
            async with listener(false, replies[0], made_up) as heard:
                assert NO_PROOF in await failure_at(false)
            _hello, proof = heard
            line.send(proof)
            await until(lambda: line.is_closed)

            assert isinstance(CODEC.decoder(Any)(replies[-1]), Refusal)
            assert (real.data / "secret").read_bytes().removeprefix(MAGIC) not in proof

    asyncio.run(run())


def test_a_listener_cannot_return_the_proof_that_it_gets(tmp_path: Path) -> None:
    secret, (address,) = Secret(tmp_path), free_addresses(1)
    secret.publish()

    def accept() -> Connection:
        connection = Connection()

        def challenge(_hello: bytes) -> None:
            connection.send(CODEC.encode(Challenge(bytes(tmp_path), b"nonce")))
            connection.receive = connection.send

        connection.receive = challenge
        return connection

    async def run() -> None:
        async with await asyncio.get_running_loop().create_server(accept, *parse(address)):
            message = await failure_at(address)
        assert "does not prove" in message
        assert "insecure" not in message

    asyncio.run(run())


def test_no_connection_is_relayed(tmp_path: Path) -> None:
    (real,) = configs(tmp_path, 1)

    async def run() -> None:
        proxy = Proxy(real.listen)
        async with running(with_short_timeouts(), real):
            assert "passes through a proxy" in await failure_at(await proxy.open())
        assert proxy.server
        proxy.server.close()
        proxy.cut()
        await asyncio.gather(*proxy.tasks)

    asyncio.run(run())


def of_another_user(file: Path) -> None:
    if os.geteuid():
        pytest.skip("only root can give a file to another user")
    os.chown(file, NOBODY, NOBODY)


def as_a_link(file: Path) -> None:
    file.rename(file.with_name("target"))
    file.symlink_to("target")


def as_a_pipe(file: Path) -> None:
    file.unlink()
    os.mkfifo(file, 0o600)


@pytest.mark.parametrize(
    "spoil",
    [
        of_another_user,
        lambda file: file.chmod(0o640),
        lambda file: file.write_bytes(
            b"some other private file, with a content that can be guessed"
        ),
        lambda file: file.write_bytes(MAGIC),
        as_a_link,
        as_a_pipe,
        Path.unlink,
    ],
    ids=["owner", "mode", "content", "empty", "link", "pipe", "missing"],
)
def test_a_listener_cannot_name_a_secret_that_it_knows(
    tmp_path: Path, spoil: Callable[[Path], object]
) -> None:
    (address,) = free_addresses(1)
    Secret(tmp_path).publish()
    spoil(tmp_path / "secret")

    async def run() -> None:
        async with listener(address, CODEC.encode(Challenge(bytes(tmp_path), b"nonce"))) as heard:
            assert "cannot be used" in await failure_at(address)
        assert heard == [GREETING]

    asyncio.run(run())


@pytest.mark.parametrize("claim", ["welcome", "accusation"])
def test_a_node_believes_no_listener_without_a_proof(tmp_path: Path, claim: str) -> None:
    """The listener knows the Hello of n2, as it would after listening on the port of n1."""
    first, second = configs(tmp_path, 2)
    pair = with_short_timeouts((N1, N2))

    async def run() -> None:
        async with running(pair, second) as (real,):
            accusation = Refusal("n1 has lost its data directory", real.hello)
        reply = CODEC.encode(Welcome("test", ()) if claim == "welcome" else accusation)
        async with listener(second.listen, reply) as heard, running(pair, first) as (node,):
            await until(lambda: len(heard) > 1 and "does not prove" in str(node.status().problems))
            assert node.failure is None
        assert {type(CODEC.decoder(Any)(payload)) for payload in heard} == {Hello}

    asyncio.run(run())


@pytest.mark.parametrize("insecure", [False, True])
def test_a_client_of_a_private_cluster_sends_nothing_to_an_open_listener(
    tmp_path: Path, *, insecure: bool
) -> None:
    (where,) = configs(tmp_path, 1)

    async def run() -> None:
        async with connect(
            KeyValueStore, where.listen, timeout=TIMEOUT, insecure=insecure
        ) as store:
            async with running(with_short_timeouts(), where):
                await store.call(Put("x", "1"))
                copied = CODEC.encode(await store.welcome())
            async with listener(where.listen, copied) as heard:
                store.timeout = BRIEF
                while not heard:
                    with pytest.raises((ConnectionError, UnknownOutcome)):
                        await store.call(Put("x", "private"))
            assert set(heard) == {GREETING}

    asyncio.run(run())


@pytest.mark.parametrize("host", ["127.0.0.1", "localhost", "127.1"])
@pytest.mark.parametrize("stale", [False, True])
def test_a_new_client_sends_a_listener_without_a_proof_only_its_greeting(
    host: str, *, stale: bool
) -> None:
    """The error does not wait for the timeout, so it does not speak of one."""
    first, second = free_addresses(2)
    welcome = CODEC.encode(Welcome("test", ()))
    addresses = [address.replace("127.0.0.1", host) for address in (first, second)]

    async def run() -> None:
        async with (
            listener(first, welcome) as heard,
            listener(second, welcome) as also_heard,
            connect(KeyValueStore, *addresses, timeout=TIMEOUT) as store,
        ):
            with pytest.raises(ConnectionError, match=f"^no node can be reached; .*{NO_PROOF}"):
                await store.call(Get("private"), stale=stale)
        assert set(heard) == set(also_heard) == {GREETING}

    asyncio.run(run())


def test_a_listener_without_a_proof_hides_no_node_and_is_hidden_by_none(tmp_path: Path) -> None:
    (real,), (false,) = configs(tmp_path, 1), free_addresses(1)

    async def run() -> None:
        async with (
            listener(false, CODEC.encode(Welcome("test", ()))) as heard,
            connect(KeyValueStore, false, real.listen, timeout=TIMEOUT) as store,
        ):
            with pytest.raises(ConnectionError, match=NO_PROOF):
                await store.welcome()
            async with running(with_short_timeouts(), real):
                assert await store.call(Get("x")) is None
        assert set(heard) == {GREETING}

    asyncio.run(run())


def test_the_own_user_needs_no_option_for_an_open_node(tmp_path: Path) -> None:
    """Nor does its proof make the client ask for one on the other machines of that cluster."""
    (where,) = configs(tmp_path, 1)

    async def run() -> None:
        async with (
            running(with_short_timeouts(), replace(where, insecure=True)),
            connect(KeyValueStore, where.listen, timeout=TIMEOUT) as store,
        ):
            assert await store.call(Get("x")) is None
            assert not store.is_cluster_private

    asyncio.run(run())


@pytest.mark.parametrize("command", ["call", "status", "member", "join", "recover"])
def test_each_command_trusts_a_node_without_a_proof_only_if_it_is_insecure(
    tmp_path: Path, command: str
) -> None:
    (where,), (unused,) = configs(tmp_path, 1), free_addresses(1)

    async def contact(*, insecure: bool) -> None:
        options = call.Connection(endpoints=where.listen, insecure=insecure, timeout=TIMEOUT)
        other = replace(where, node=N2, peers={N2: unused}, data=tmp_path / N2, insecure=insecure)
        if command == "call":
            await asyncio.to_thread(call.call, "Get('x')", connection=options)
        elif command == "status":
            await asyncio.to_thread(status.status, as_json=True, connection=options)
        elif command == "member":
            await asyncio.to_thread(member.member, "add", f"n1={where.listen}", connection=options)
        elif command == "join":
            await find_cluster(with_short_timeouts, other, [where.listen])
        else:
            await probe_nodes(where.peers, other, "", 0)

    async def run() -> None:
        async with running(with_short_timeouts(), replace(where, insecure=True)) as (node,):
            node.secret.directory = tmp_path / "not here"  # as if the node ran in a container
            with pytest.raises((UserError, RefusedError), match=f"{NO_PROOF}.*--insecure"):
                await contact(insecure=False)
            await contact(insecure=True)

    asyncio.run(run())


@pytest.mark.parametrize("replies", [0, 1], ids=["to the hello", "to the proof"])
def test_the_refusal_of_a_listener_without_a_proof_is_quoted(tmp_path: Path, replies: int) -> None:
    (address,) = free_addresses(1)
    Secret(tmp_path).publish()
    script = [Challenge(bytes(tmp_path), b"nonce")] * replies + [Refusal("remove\nthe data")]

    async def run() -> str:
        async with listener(address, *map(CODEC.encode, script)):
            return await failure_at(address)

    message = asyncio.run(run())
    assert NO_PROOF in message
    assert message.endswith(r"'remove\nthe data'")
    assert "insecure" not in message


# --- the secret ---------------------------------------------------------------------------------


def test_each_start_has_a_new_private_secret(tmp_path: Path) -> None:
    (where,) = configs(tmp_path, 1)

    async def secret() -> bytes:
        async with running(with_short_timeouts(), where):
            return same_user.read_secret(where.data)

    first = asyncio.run(secret())
    (where.data / "secret").chmod(0o644)  # as in a backup that was restored

    assert asyncio.run(secret()) != first


def test_a_file_system_without_private_files_needs_insecure(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (where,) = configs(tmp_path, 1)
    fstat = os.fstat
    monkeypatch.setattr(os, "fstat", lambda file: os.stat_result((0o100777, *fstat(file)[1:])))

    async def run(*, insecure: bool) -> None:
        async with running(with_short_timeouts(), replace(where, insecure=insecure)):
            pass

    with pytest.raises(RefusedError, match=r"cannot keep a secret .*open to other users.*--insec"):
        asyncio.run(run(insecure=False))
    asyncio.run(run(insecure=True))
