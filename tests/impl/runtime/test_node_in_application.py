"""A node inside an application leaves the application's event loop as it found it."""

import asyncio
import threading
from errno import EIO
from pathlib import Path
from typing import Any

import psutil
import pytest

from paxiom import RefusedError, connect, init_cluster, serve
from paxiom.impl.names import NodeId
from paxiom.impl.requests import ConfChange
from paxiom.impl.runtime.disk import disk
from paxiom.impl.runtime.disk.data_dir import require_identity
from paxiom.impl.services.kv import Get, KeyValueStore, Put
from paxiom.model_check.targets.load import import_file
from support.cluster.in_process import free_addresses, until
from support.helpers.command import Run


def footprint() -> tuple[Any, ...]:
    """Return the tasks, timers, threads, descriptors and exception handler of the host."""
    loop: Any = asyncio.get_running_loop()
    timers = [each for each in loop._scheduled if not each.cancelled()]  # noqa: SLF001 - no API
    counts = len(asyncio.all_tasks()), threading.active_count(), psutil.Process().num_fds()
    return timers, counts, loop.get_exception_handler()


@pytest.mark.thorough
def test_embedded_nodes_serve_join_and_leave_nothing_behind(tmp_path: Path) -> None:
    one, two = free_addresses(2)
    n2, errors = NodeId("n2"), list[Any]()
    init_cluster(KeyValueStore, name="n1", peers={"n1": one}, data=tmp_path / "n1")

    async def host() -> None:
        loop = asyncio.get_running_loop()
        loop.set_exception_handler(lambda _, context: errors.append(type(context["exception"])))
        before = footprint()
        async with (
            serve(KeyValueStore, name="n1", peers={"n1": one}, data=tmp_path / "n1"),
            serve(KeyValueStore, name=n2, peers={n2: two}, data=tmp_path / n2, join=one) as joined,
            connect(KeyValueStore, one, timeout=60) as store,
        ):
            loop.call_soon(lambda: 1 / 0)
            await store.call(Put("x", "1"))
            await store.change(ConfChange(learners=frozenset({n2}), addresses=((n2, two),)))
            await until(lambda: joined.status().leader == "n1")
            assert await store.call(Get("x")) == "1"
        assert footprint() == before

    asyncio.run(host())
    assert errors == [ZeroDivisionError]


@pytest.mark.thorough
def test_a_failure_reaches_the_host(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (at,) = free_addresses(1)
    init_cluster(KeyValueStore, name="n1", peers={"n1": at}, data=tmp_path)

    def fail(_: int) -> None:
        raise OSError(EIO, "broken")

    async def host() -> None:
        async with serve(KeyValueStore, name="n1", peers={"n1": at}, data=tmp_path) as node:
            monkeypatch.setattr(disk, "sync", fail)
            await node.wait()

    with pytest.raises(OSError, match="broken"):
        asyncio.run(host())


@pytest.mark.parametrize(
    ("peers", "reason"),
    [
        ({"n2": "127.0.0.1:1"}, "the address of this node, n1"),
        ({"n1": "127.0.0.1:1", "n2": "there"}, "'there' is not an address"),
        ({"n1": "127.0.0.1:1", "n2": "a..example:1"}, "is not an address"),
        ({"n1": "a.example:1"}, "pass certificates= or insecure=True"),
    ],
)
def test_bad_arguments_are_rejected(tmp_path: Path, peers: dict[str, str], reason: str) -> None:
    async def host() -> None:
        async with serve(KeyValueStore, name="n1", peers=peers, data=tmp_path / "n1"):
            pass

    with pytest.raises(RefusedError, match=reason):
        asyncio.run(host())
    assert not (tmp_path / "n1").exists()


@pytest.mark.parametrize("own", ["0.0.0.0:7004", "[::]:7004"])
def test_a_joining_node_needs_an_address_that_others_can_dial(tmp_path: Path, own: str) -> None:
    async def host() -> None:
        async with serve(
            KeyValueStore,
            name="n4",
            peers={"n4": own},
            data=tmp_path,
            join="[::1]:1",
            insecure=True,
        ):
            pass

    with pytest.raises(RefusedError, match="other nodes cannot reach n4"):
        asyncio.run(host())


def test_the_command_line_accepts_the_data_of_an_embedded_node(paxiom: Run) -> None:
    Path("tally.py").write_text(
        "class Tally:\n    initial = 0\n    def apply(self, state, n): return state + n, state\n"
    )
    (at,) = free_addresses(1)
    assert (
        paxiom("cluster", "init", "tally.py", "--name=n1", f"--listen={at}", "--data=d").code == 0
    )

    async def host() -> None:
        async with serve(
            import_file(Path("tally.py")).Tally, name="n1", peers={"n1": at}, data="d"
        ):
            pass

    asyncio.run(host())
    assert (
        paxiom(
            "cluster", "recover", "tally.py:Tally", "--name=n1", f"--listen={at}", "--data=d"
        ).code
        == 0
    )


def test_a_restart_may_name_the_current_members_instead_of_the_founders(tmp_path: Path) -> None:
    here, gone, new = free_addresses(3)
    init_cluster(KeyValueStore, name="n1", peers={"n1": here, "n2": gone}, data=tmp_path)

    async def host(other: str, at: str) -> None:
        async with serve(KeyValueStore, name="n1", peers={"n1": here, other: at}, data=tmp_path):
            pass

    asyncio.run(host("n2", gone))
    asyncio.run(host("n3", new))
    assert require_identity(tmp_path, NodeId("n1")).initial_members == ("n1", "n2")
