"""Without certificates, a client dials only loopback addresses, unless it is insecure.

No test here sends a packet to any other address: a mock resolves the names, and takes those dials.
"""

import asyncio
import socket
from pathlib import Path
from typing import Any
from unittest.mock import AsyncMock

import pytest

from paxiom import connect
from paxiom.impl.names import NodeId
from paxiom.impl.runtime.messages import NotLeader, Welcome
from paxiom.impl.runtime.network import frames
from paxiom.impl.services.kv import Get, KeyValueStore
from support.cluster.in_process import issue_certificates
from support.helpers.command import Run, refused

NAMES = {
    "far.invalid": ["192.0.2.1"],
    "mixed.invalid": ["127.0.0.1", "192.0.2.1"],
    "near.invalid": ["127.0.0.1", "::1"],
}
REFUSAL = "is not a loopback address.*--certificates.*--insecure.*insecure=True"


@pytest.fixture(autouse=True)
def dials(monkeypatch: pytest.MonkeyPatch) -> AsyncMock:
    async def resolve(_loop: object, name: str, port: int, **_: Any) -> list[Any]:
        return [(socket.AF_INET, socket.SOCK_STREAM, 0, "", (host, port)) for host in NAMES[name]]

    mock = AsyncMock(side_effect=ConnectionRefusedError("the mock refuses"))
    monkeypatch.setattr(frames, "start_connection", mock)
    monkeypatch.setattr(asyncio.BaseEventLoop, "getaddrinfo", resolve)
    return mock


async def welcome(address: str, **options: Any) -> None:
    async with connect(KeyValueStore, address, **options) as client:
        await client.welcome()


@pytest.mark.parametrize(
    "host", ["192.0.2.1", "[2001:db8::1]", "[::ffff:192.0.2.1]", "far.invalid", "mixed.invalid"]
)
def test_a_client_dials_no_other_address_than_loopback(dials: AsyncMock, host: str) -> None:
    """The error does not wait for the timeout, so it does not speak of one."""
    with (
        connect(KeyValueStore, f"{host}:7001", timeout=600) as client,
        pytest.raises(ConnectionError, match=f"^no node can be reached; .*{REFUSAL}"),
    ):
        client.call(Get("x"))

    dials.assert_not_called()


@pytest.mark.parametrize("host", ["127.0.1.1", "[::1]", "[::ffff:127.0.0.1]", "near.invalid"])
def test_a_loopback_address_needs_no_option(host: str) -> None:
    with pytest.raises(ConnectionError, match="the mock refuses"):
        asyncio.run(welcome(f"{host}:7001"))


def test_insecure_or_certificates_allow_any_address(tmp_path: Path) -> None:
    issue_certificates(tmp_path, "ann")
    for options in {"insecure": True}, {"certificates": tmp_path / "ann"}:
        with pytest.raises(ConnectionError, match="the mock refuses"):
            asyncio.run(welcome("far.invalid:7001", **options))


def test_a_client_does_not_dial_a_leader_on_another_machine(dials: AsyncMock) -> None:
    """The test plays the follower, at the level of the client's messages."""
    near, far = "127.0.0.1:7001", "192.0.2.1:7001"
    members = (NodeId("n1"), near), (NodeId("n2"), far)

    async def run() -> None:
        async with connect(KeyValueStore, near, timeout=0.1) as client:
            channel = client.channel()
            core = channel.core

            def redirect(address: str, request: Any) -> None:
                reply = NotLeader(request.client, request.number, NodeId("n2"))
                asyncio.get_running_loop().call_soon(core.receive, address, reply)

            channel.send = redirect
            core.connecting[near] = 0
            core.receive(near, Welcome("kv", members))
            problems = core.call(Get("x"), 600, lambda *_: None).problems
            while far not in problems:  # noqa: ASYNC110 - no event signals this
                await asyncio.sleep(0)
            assert "not a loopback address" in problems[far]

    asyncio.run(run())

    dials.assert_not_called()


@pytest.mark.parametrize("words", [("call", "Get('x')"), ("status",), ("member", "remove", "n1")])
def test_a_command_says_why_it_does_not_dial(
    paxiom: Run, dials: AsyncMock, words: tuple[str, ...]
) -> None:
    ran = paxiom("cluster", *words, "--endpoints", "192.0.2.1:7001")

    assert "192.0.2.1 is not a loopback address" in refused(ran)
    dials.assert_not_called()
