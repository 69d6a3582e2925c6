"""Throughput and latency of a replicated key-value store, compared with etcd and PySyncObj.

    python benchmarks/service.py              durable writes; etcd and PySyncObj if installed
    python benchmarks/service.py --reads      linearizable reads, by ReadIndex and with leases
    python benchmarks/service.py --groups     writes, with the keys in one group or in several
    python benchmarks/service.py --failover   write unavailability after the leader is killed

Three nodes and the clients run on this machine. Each client has one call in flight at a time.
Compare the CPU time per call, of all nodes and clients together: it depends least on the
machine's other load.
"""

import argparse
import asyncio
import shutil
import subprocess
import sys
import time
import urllib.request
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass
from importlib.util import find_spec
from pathlib import Path
from statistics import median, quantiles
from tempfile import TemporaryDirectory
from typing import Any

import psutil
from etcd import Etcd
from rich.console import Console
from rich.table import Table

from paxiom.impl.names import node_ids
from paxiom.impl.runtime.client import AsyncClient, connect
from paxiom.impl.runtime.deploy.local import Processes, command
from paxiom.impl.runtime.node import new_event_loop
from paxiom.impl.services.kv import Get, KeyValueStore, Put

CLIENTS = 1, 16, 64, 256
VALUE = "v" * 32
PORT = 7201
KILLS = 20

Call = Callable[[str], Awaitable[object]]  # reads or writes the given key


@dataclass(frozen=True)
class Load:
    """The measurements for one number of clients."""

    clients: int
    times: list[float]  # the latency of each call, in seconds
    seconds: float
    cpu: float  # seconds

    def row(self) -> tuple[str, ...]:
        """Return the cells of a table row."""
        count, points = len(self.times), quantiles(self.times, n=100)
        return (
            str(self.clients),
            f"{count / self.seconds:,.0f}",
            f"{points[49] * 1000:.1f}",
            f"{points[98] * 1000:.1f}",
            f"{self.cpu / count * 1e6:,.0f}",
        )


async def load(clients: int, seconds: float, call: Call, nodes: Sequence[int]) -> Load:
    """Run ``clients`` closed-loop clients for ``seconds``; ``nodes`` are process IDs."""
    times: list[float] = []
    end = time.perf_counter() + seconds

    async def client(number: int) -> None:
        while (start := time.perf_counter()) < end:
            await call(f"k{number:05}")
            times.append(time.perf_counter() - start)

    def cpu() -> float:
        spent = [psutil.Process(each).cpu_times() for each in nodes]
        return time.process_time() + sum(each.user + each.system for each in spent)

    before, start = cpu(), time.perf_counter()
    await asyncio.gather(*map(client, range(clients)))
    return Load(clients, times, time.perf_counter() - start, cpu() - before)


# --- paxiom-------------------------------------------------------------------------------------


@asynccontextmanager
async def paxiom(
    *args: str, follower_reads: bool = False
) -> AsyncIterator[tuple[AsyncClient, Processes]]:
    """Run a key-value store with these arguments for ``paxiom cluster start``."""
    addresses = {node: f"127.0.0.1:{PORT + at}" for at, node in enumerate(node_ids(3))}
    with TemporaryDirectory() as directory:
        init = command("cluster", "init", "kv", *args, "--port", str(PORT), "--data", directory)
        await (await asyncio.create_subprocess_exec(*init)).wait()
        nodes = Processes(["kv", *args], addresses, Path(directory))
        try:
            for node in addresses:
                nodes.start(node)
            client = connect(
                KeyValueStore, *addresses.values(), timeout=60, follower_reads=follower_reads
            )
            async with client as store:
                await store.call(Put("first", VALUE))
                yield store, nodes
        finally:
            nodes.stop()


async def measure_paxiom(
    args: Sequence[str], seconds: float, *, reads: bool = False, follower_reads: bool = False
) -> list[Load]:
    """Measure paxiom."""
    async with paxiom(*args, follower_reads=follower_reads) as (store, nodes):
        pids = [process.pid for process in nodes.running.values()]

        async def call(key: str) -> None:
            await store.call(Get(key) if reads else Put(key, VALUE))

        return [await load(clients, seconds, call, pids) for clients in CLIENTS]


async def failover() -> None:
    """Kill the leader repeatedly, and time the next successful write."""
    outages = []
    async with paxiom() as (store, nodes):
        for number in range(KILLS):
            await asyncio.sleep(2)  # until the previous leader has restarted
            status = await store.status()
            leader = next(each.leader for each in status.values() if each and each.leader)
            nodes.running[leader].kill()
            start = time.perf_counter()
            await store.call(Put("k", str(number)))
            outages.append(time.perf_counter() - start)
            nodes.running[leader].wait()
            nodes.start(leader)
    print(
        f"seconds of unavailability in {KILLS} failovers: median {median(outages):.2f}, "
        f"min {min(outages):.2f}, max {max(outages):.2f}"
    )


# --- etcd ---------------------------------------------------------------------------------------


async def measure_etcd(program: str, seconds: float, *, reads: bool) -> list[Load]:
    """Measure etcd, through its leader."""
    peers = {f"e{at}": f"http://127.0.0.1:{PORT + 10 + at}" for at in range(3)}
    ports = range(PORT + 20, PORT + 23)
    clients = {name: f"http://127.0.0.1:{port}" for name, port in zip(peers, ports, strict=True)}
    members = ",".join(f"{name}={address}" for name, address in peers.items())
    with TemporaryDirectory() as directory:
        nodes = [
            subprocess.Popen(  # noqa: ASYNC220, S603 - before anything is measured
                [
                    *(program, "--name", name, "--data-dir", f"{directory}/{name}"),
                    *("--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer),
                    *("--listen-client-urls", clients[name], "--advertise-client-urls"),
                    *(clients[name], "--initial-cluster", members),
                ],
                stderr=subprocess.DEVNULL,
            )
            for name, peer in peers.items()
        ]
        try:
            await asyncio.sleep(5)  # until it has a leader
            (leader,) = (port for port in ports if b"is_leader 1" in metrics(port))
            loop = asyncio.get_running_loop()
            _, connection = await loop.create_connection(Etcd, "127.0.0.1", leader)
            pids = [node.pid for node in nodes]

            async def call(key: str) -> None:
                await (connection.get(key) if reads else connection.put(key, VALUE))

            return [await load(each, seconds, call, pids) for each in CLIENTS]
        finally:
            for node in nodes:
                node.terminate()
                node.wait()


def metrics(port: int) -> bytes:
    """Return the Prometheus metrics of an etcd node."""
    with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics") as response:
        content: bytes = response.read()
        return content


# --- PySyncObj ----------------------------------------------------------------------------------

# PySyncObj writes a journal, but never syncs it. Its clients run inside the leader's process.
NODE = """
import sys
from pysyncobj import SyncObj, SyncObjConf
from pysyncobj.batteries import ReplDict

def node(own, others, journal, timeout):
    conf = SyncObjConf(appendEntriesUseBatch=False, journalFile=journal,
                       raftMinTimeout=timeout, raftMaxTimeout=timeout + 0.5,
                       connectionTimeout=6)
    data = ReplDict()
    return SyncObj(own, others, conf, [data]), data
"""


async def measure_pysyncobj(seconds: float) -> list[Load]:
    """Measure PySyncObj."""
    names: dict[str, Any] = {}
    exec(NODE, names)  # noqa: S102 - all three nodes run this code
    local, *others = addresses = [f"127.0.0.1:{PORT + 30 + at}" for at in range(3)]
    loop = asyncio.get_running_loop()
    with TemporaryDirectory() as directory:
        nodes = []
        for at, each in enumerate(others):
            rest = [address for address in addresses if address != each]
            code = f"{NODE}\nimport time\nrun = node({each!r}, {rest}, '{directory}/{at}', 5)\n"
            command = [sys.executable, "-c", f"{code}time.sleep(10**6)"]
            nodes.append(subprocess.Popen(command))  # noqa: ASYNC220, S603 - before the measurement
        running, data = names["node"](local, others, f"{directory}/own", 0.5)
        try:
            while not (running.isReady() and running._isLeader()):  # noqa: ASYNC110, SLF001 - its API
                await asyncio.sleep(0.1)

            async def write(key: str) -> None:
                done = loop.create_future()
                data.set(
                    key, VALUE, callback=lambda *_: loop.call_soon_threadsafe(done.set_result, None)
                )
                await done

            return [await load(each, seconds, write, [n.pid for n in nodes]) for each in CLIENTS]
        finally:
            running.destroy()
            for node in nodes:
                node.kill()
                node.wait()


def main() -> None:
    """Measure, and print a table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=3, help="duration of each measurement")
    parser.add_argument("--failover", action="store_true")
    parser.add_argument("--reads", action="store_true")
    parser.add_argument("--groups", action="store_true")
    options = parser.parse_args()
    with asyncio.Runner(loop_factory=new_event_loop) as runner:
        if options.failover:
            runner.run(failover())
            return
        seconds, reads = options.seconds, options.reads
        if options.groups:
            measured = {
                f"--groups {groups}": measure_paxiom(["--groups", str(groups)], seconds)
                for groups in (1, 4, 16)
            }
        elif reads:
            measured = {
                "ReadIndex": measure_paxiom([], seconds, reads=True),
                "ReadIndex, follower reads": measure_paxiom(
                    [], seconds, reads=True, follower_reads=True
                ),
                "leases": measure_paxiom(["--protocol", "raft-leases"], seconds, reads=True),
            }
        else:
            measured = {"raft": measure_paxiom([], seconds)}
        if (etcd := shutil.which("etcd")) and not options.groups:
            measured["etcd"] = measure_etcd(etcd, seconds, reads=reads)
        if find_spec("pysyncobj") and not (reads or options.groups):
            measured["PySyncObj"] = measure_pysyncobj(seconds)
        table = Table("", "clients", "calls/s", "p50 ms", "p99 ms", "CPU µs per call")
        for name, loads in measured.items():
            for each in runner.run(loads):
                table.add_row(name, *each.row())
    Console().print(table)


if __name__ == "__main__":
    main()
