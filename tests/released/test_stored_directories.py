"""Nodes start on the data directories that each release wrote, and have the same data.

A data directory is often the only copy of a user's data, so every later release must open it. The
option ``--upgrade`` is for a change to the user's service, and is never needed for a new paxiom.
Only a directory from a newer release is refused, and it is left untouched.

These directories are in each folder of stored/. Their nodes were killed, so all have entries in
their log, and all but ``groups`` have a snapshot before these entries.

- ``kv``: the built-in store. After its snapshot, n4 replaced n1 as a member beside n2 and n3.
- ``groups``: the built-in store, on one node with two groups.
- ``lock``: the built-in locks, on Raft with leases.
- ``shards``: a service in four groups, whose keys are integers and bytes.
- ``ledger``: a service whose state has a value of every type that can be stored.
- ``stock``: a service in the package ``shop``, whose ``apply`` reads constants of two modules.
- ``tally``: a service that is defined in ``__main__`` of a script, which calls ``serve``.
- ``seats_crashed``, since 0.2.0: a service with a set and a frozendict in its state, whose ``apply``
  loops over a constant dict. ``seats_stopped`` has the same data after a clean stop, with no entry.

Each test works in a copy; test_stored_folders.py has the rules for the originals. No test here has
a tier, whatever it costs, so that the gate runs them all. The wire format is not stored, so the
tests talk to nodes only through the current client.
"""

import asyncio
import json
import os
import socket
import subprocess
import sys
import time
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any

import pytest

from paxiom.impl.requests import Client
from paxiom.impl.runtime.client import AsyncClient, connect
from paxiom.impl.runtime.client_core import ClientSession
from paxiom.impl.runtime.deploy.local import FIXED_HASH_SEED, MAIN
from paxiom.impl.runtime.disk import data_dir
from paxiom.impl.runtime.network.addresses import parse
from paxiom.impl.services.kv import Get, KeyValueStore, Put
from paxiom.impl.services.lock import Acquire, Held, LockService
from paxiom.model_check.targets.load import import_file
from support.cluster.live.cluster import free_ports
from support.helpers.command import Run
from support.helpers.stored import checksums, latest_release, load, save, since

pytestmark = pytest.mark.usefixtures("release")

TIMEOUT = 120.0  # seconds; only a test that fails waits so long
# A session expires an hour after its last request, so those of stock/ would expire at the first
# write. These nodes believe that it is 1970, and since the time in a log never goes back, no time
# passes for them.
STOP_THE_CALENDAR = """
from unittest.mock import patch
patch("paxiom.impl.runtime.node.LoopClock.date", lambda _: 0.0).start()
"""
PAXIOM = sys.executable, "-P", "-c", STOP_THE_CALENDAR + MAIN
SESSIONS_OF_0_1_0 = {  # later releases have theirs in expected.json
    "ledger snapshot": "9d58c6595b081305e84e31786eac9f321",
    "stock snapshot": "6f73d5bdbed0ac19172700131315edbc1",
    "stock log": "d490e132d53d06abf63e30139af0bca62",
}


class Nodes:
    """Starts nodes on the stored directories, and gives them new addresses.

    The directories name ports that may be anybody's by now. A node dials even its former peers, so
    each name gets a new port, which is held and refuses connections until that node starts.
    """

    def __init__(self, resources: ExitStack) -> None:
        self.resources = resources
        self.addresses: dict[str, str] = {}
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.held: dict[str, socket.socket] = {}
        for name, port in zip(("n1", "n2", "n3", "n4"), free_ports(4), strict=True):
            self.addresses[name] = f"127.0.0.1:{port}"
            self.held[name] = resources.enter_context(socket.socket())
            self.held[name].bind(("127.0.0.1", port))

    def peers(self, data: str) -> dict[str, str]:
        """Return a new address for the owner of a directory, and for each node that it names."""
        owner = load(f"{data}/owner.json")
        return {name: self.addresses[name] for name in sorted({owner["node"], *owner["addresses"]})}

    def options(self, data: str) -> list[str]:
        """Return the options that describe the node of a directory, such as ``kv/n2``."""
        peers = ",".join(f"{name}={address}" for name, address in self.peers(data).items())
        return ["--name", Path(data).name, "--data", data, "--peers", peers]

    def start(self, service: str, data: str, *options: str) -> int | None:
        """Run ``paxiom cluster start``; see ``spawn``."""
        words = "cluster", "start", service, *self.options(data), *options
        return self.spawn(Path(data).name, *PAXIOM, *words)

    def start_script(self, script: str, data: str) -> int | None:
        """Run a script that passes its argument on to ``serve``; see ``spawn``."""
        name = Path(data).name
        arguments = {"name": name, "data": data, "peers": self.peers(data)}
        return self.spawn(name, sys.executable, script, json.dumps(arguments))

    def spawn(self, name: str, *command: str) -> int | None:
        """Start a node. Return None once it listens, or its exit code if it ends before that."""
        self.held[name].close()
        process = subprocess.Popen(command, env=os.environ | FIXED_HASH_SEED)  # noqa: S603 - ours
        self.processes[name] = self.resources.enter_context(process)
        self.resources.callback(process.kill)
        deadline = time.monotonic() + TIMEOUT
        while process.poll() is None:
            with suppress(OSError), socket.create_connection(parse(self.addresses[name])):
                return None
            assert time.monotonic() < deadline, f"{name} neither listens nor ends"
            time.sleep(0.02)
        return process.returncode

    def stop_cleanly(self, name: str) -> None:
        """Stop a node so that it leaves a snapshot."""
        self.processes[name].terminate()
        assert self.processes[name].wait(TIMEOUT) == 0

    def client(self, service: Any, name: str = "n1") -> AsyncClient:
        """Return a client that begins at a node."""
        return connect(service, self.addresses[name], timeout=TIMEOUT)


@pytest.fixture
def nodes() -> Iterator[Nodes]:
    with ExitStack() as resources:
        yield Nodes(resources)


def stored_session(place: str) -> str:
    """Return the ID of the session that wrote a part of a directory, such as "stock log"."""
    return load("expected.json").get("sessions", SESSIONS_OF_0_1_0)[place]


async def retry(client: AsyncClient, session: str, number: int, operation: Any) -> Any:
    """Send a session's request again, as its client would if the response had been lost."""
    async with client:
        core = client.channel().core
        core.idle_sessions.append(ClientSession(Client(session), core.clock.now(), number - 1))
        return await client.call(operation)


async def members(client: AsyncClient) -> set[str]:
    async with client:
        return set(await client.status())


async def own_values(client: AsyncClient, keys: Iterable[str]) -> dict[str, str | None]:
    """Read from the client's first node, and not from the leader, once it has the key "later"."""
    async with client, asyncio.timeout(TIMEOUT):
        while await client.call(Get("later"), stale=True) is None:  # noqa: ASYNC110 - no event
            await asyncio.sleep(0.02)
        return {key: await client.call(Get(key), stale=True) for key in keys}


def test_a_store_keeps_its_snapshot_its_log_and_its_change_of_members(nodes: Nodes) -> None:
    # old2 to old19 are only in the snapshot. The log deletes old0, swaps old1, and adds the rest.
    expected = load("expected.json")["kv"]

    def assert_is_complete(name: str) -> None:
        assert asyncio.run(own_values(nodes.client(KeyValueStore, name), expected)) == expected
        assert asyncio.run(members(nodes.client(KeyValueStore, name))) == {"n2", "n3", "n4"}

    # n2 and n4 are a majority of the new members, but not of the founders n1, n2 and n3.
    assert nodes.start("kv", "kv/n2") is None
    assert nodes.start("kv", "kv/n4") is None
    with nodes.client(KeyValueStore, "n2") as store:
        store.call(Put("later", "write"))
    assert_is_complete("n2")
    assert_is_complete("n4")
    assert nodes.start("kv", "kv/n3") is None
    assert_is_complete("n3")


def test_a_store_in_two_groups_finds_each_key_in_its_group(nodes: Nodes) -> None:
    expected = load("expected.json")["groups"]  # a, b and c are in one group; d, e and f are not

    assert nodes.start("kv", "groups/n1", "--groups", "2") is None

    with nodes.client(KeyValueStore) as store:
        assert {key: store.call(Get(key)) for key in expected} == expected


def test_integers_and_bytes_find_their_groups(nodes: Nodes) -> None:
    in_snapshot, in_log = [-7, 0, 1, 2, b"", b"a"], [1000, 2**70, b"\xff", b"key"]

    assert nodes.start("shards.py:Shards", "shards/n1", "--groups", "4") is None

    with nodes.client(import_file(Path("shards.py")).Shards) as shards:
        assert {shards.call(key) for key in in_snapshot + in_log} == {2}, "each was counted once"


def test_locks_keep_their_holders_and_their_tokens(nodes: Nodes) -> None:
    assert nodes.start("lock", "lock/n1", "--protocol", "raft-leases") is None

    with nodes.client(LockService) as locks:
        holders = [locks.call(Acquire(lock, "cy")) for lock in ("door", "gate", "new")]
    assert holders == [Held("ann", 1), Held("bob", 2), Held("cy", 3)]


def assert_ledger_is_complete(nodes: Nodes) -> None:
    """Ann's ticket is only in the snapshot, and Bob's only in the log."""
    ledger = import_file(Path("ledger.py"))
    with nodes.client(ledger.Ledger) as client:
        assert repr(client.call(ledger.Dump())) == load("expected.json")["ledger"]


def test_a_service_keeps_values_of_every_type_and_the_session_in_its_snapshot(nodes: Nodes) -> None:
    ledger = import_file(Path("ledger.py"))
    purchase = ledger.Buy(1, "ann")
    session = stored_session("ledger snapshot")

    assert nodes.start("ledger.py:Ledger", "ledger/n1") is None

    assert_ledger_is_complete(nodes)
    assert asyncio.run(retry(nodes.client(ledger.Ledger), session, 1, purchase)) == "sold"
    with nodes.client(ledger.Ledger) as client:
        assert client.call(purchase) == "taken"  # what the retry would get if it were applied


def test_a_service_can_be_moved_and_renamed(nodes: Nodes) -> None:
    source = Path("ledger.py").read_text().replace("Ticket", "Seat").replace("Ledger", "Theatre")
    Path("theatre.py").write_text(source)
    theatre = import_file(Path("theatre.py"))
    hint = "--upgrade", "--renamed", "Ledger=Theatre, Ticket=Seat"
    assert nodes.start("theatre.py:Theatre", "ledger/n1", *hint) == 2, "its log has operations"
    assert nodes.start("ledger.py:Ledger", "ledger/n1") is None
    assert_ledger_is_complete(nodes)
    nodes.stop_cleanly("n1")

    assert nodes.start("theatre.py:Theatre", "ledger/n1", *hint) is None

    with nodes.client(theatre.Theatre) as client:
        assert repr(client.call(theatre.Dump())) == load("expected.json")["ledger"]


def test_a_backup_can_be_recovered(nodes: Nodes, paxiom: Run) -> None:
    ran = paxiom("cluster", "recover", "ledger.py:Ledger", *nodes.options("ledger/n1"))

    assert ran.code == 0, ran.err
    assert nodes.start("ledger.py:Ledger", "ledger/n1") is None
    assert_ledger_is_complete(nodes)


def test_a_service_in_a_package_keeps_its_state_and_its_sessions(nodes: Nodes) -> None:
    stock = import_file(Path("shop/stock.py"))
    apples = stock.Shelf(stock.Grade.FINE, 8)  # from the snapshot
    pears = stock.Shelf(stock.Grade.FINE, 15)  # from the log, by the constants of both modules
    in_snapshot = stored_session("stock snapshot"), 2, stock.Order("apple", 2)
    in_log = stored_session("stock log"), 4, stock.Order("pear", 9)

    assert nodes.start("shop.stock:Stock", "stock/n1") is None

    assert asyncio.run(retry(nodes.client(stock.Stock), *in_snapshot)) == apples
    assert asyncio.run(retry(nodes.client(stock.Stock), *in_log)) == pears
    with nodes.client(stock.Stock) as client:  # neither order has been applied twice
        assert client.call(stock.Look("apple")) == apples
        assert client.call(stock.Look("pear")) == pears
        assert client.call(stock.Look("plum")) is None


@pytest.mark.parametrize("opened_by", ["script", "command"])
def test_a_service_from_the_main_module_keeps_its_state(nodes: Nodes, opened_by: str) -> None:
    tally = import_file(Path("tally.py"))

    if opened_by == "script":
        assert nodes.start_script("tally.py", "tally/n1") is None
    else:
        assert nodes.start("tally.py:Tally", "tally/n1") is None

    with nodes.client(tally.Tally) as client:
        marks = client.call(tally.Add("eve", 5))
    assert marks == (
        *(tally.Mark("ann", 10), tally.Mark("bob", 30)),  # from the snapshot
        *(tally.Mark("cy", 60), tally.Mark("di", 100)),  # from the log
        tally.Mark("eve", 150),
    )


def assert_seats_are_kept(nodes: Nodes, next_seat: str) -> None:
    seats = import_file(Path("seats.py"))
    with nodes.client(seats.Seats) as client:
        plan = client.call(seats.Plan())
        assert plan == "ann: gallery 1, bob: stalls 2, cy: circle 1, di: stalls 1"
        assert client.call(seats.Book("eve")) == next_seat


@since("0.2.0")
@pytest.mark.parametrize("data", ["seats_crashed/n1", "seats_stopped/n1"])
def test_a_service_that_loops_over_a_constant_keeps_its_state(nodes: Nodes, data: str) -> None:
    assert nodes.start("seats.py:Seats", data) is None

    assert_seats_are_kept(nodes, "gallery 2")


@since("0.2.0")
def test_the_stored_digest_of_a_constant_is_compared(nodes: Nodes) -> None:
    """Otherwise, a release could take the digests of an earlier one for absent."""
    owner = "seats_crashed/n1/owner.json"
    content = load(owner)
    content["constants"]["ROWS"] = content["constants"]["ROWS"][::-1]
    save(owner, content)

    assert nodes.start("seats.py:Seats", "seats_crashed/n1") == 2


@since("0.2.0")
def test_a_changed_constant_needs_a_clean_stop_and_an_upgrade(nodes: Nodes) -> None:
    source = Path("seats.py")
    source.write_text(source.read_text().replace('"stalls": 2', '"stalls": 3'))

    assert nodes.start("seats.py:Seats", "seats_crashed/n1", "--upgrade") == 2
    assert nodes.start("seats.py:Seats", "seats_stopped/n1") == 2
    assert nodes.start("seats.py:Seats", "seats_stopped/n1", "--upgrade") is None
    assert_seats_are_kept(nodes, "stalls 3")


@latest_release
@pytest.mark.parametrize("command", ["start", "start --upgrade", "recover"])
def test_a_newer_directory_is_refused_and_left_untouched(
    nodes: Nodes, paxiom: Run, command: str
) -> None:
    owner = "ledger/n1/owner.json"
    save(owner, load(owner) | {"format": data_dir.FORMAT + 1})
    before = checksums("ledger")
    verb, *options = command.split()

    if verb == "start":
        code = nodes.start("ledger.py:Ledger", "ledger/n1", *options)
    else:
        code = paxiom("cluster", verb, "ledger.py:Ledger", *nodes.options("ledger/n1")).code

    assert code == 2
    assert checksums("ledger") == before
