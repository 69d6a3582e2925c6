"""Runs a cluster of real processes and its clients, and injects faults chosen by a seed."""

import asyncio
import signal
import socket
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from random import Random, SystemRandom
from typing import Any
from unittest.mock import patch

from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.runtime.client import OperationError, connect
from paxiom.impl.runtime.client_core import UnknownOutcome
from paxiom.impl.runtime.cluster import Cluster
from paxiom.impl.runtime.deploy.founding import found
from paxiom.impl.runtime.deploy.local import MAIN, Processes
from paxiom.impl.runtime.disk.data_dir import require_identity
from paxiom.model_check.base.errors import UserError
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.simulator.recorder import Recorder
from paxiom.spec.properties.histories import LinearizabilityResult, overlap
from support.cluster.live.faulty_node import MachineFault
from support.cluster.live.proxies import HOST, Proxies

PORTS = range(20_000, 32_768)  # by default, ephemeral ports start at 32,768 or above
CLIENTS = 5
TIMEOUT = 3.0  # seconds until a client gives up
PAUSE = 0.0, 0.1  # the range of the delay between two calls of a client, in seconds
QUIET = 1.0, 3.0  # the range of the delay between two faults, in seconds
DURATION = 0.5, 4.0  # the range of a fault's duration, in seconds
POLL_SECONDS = 0.2  # seconds between two status polls
START_TIMEOUT = 30.0  # seconds to wait for the first leader
PRELUDE = (  # each node runs this first
    f"import sys; sys.path.append({str(Path(__file__).parents[3])!r}); "
    "from support.cluster.live.faulty_node import install; install(); "
)


@dataclass
class ChaosResult:
    """The faults injected, the leaders seen, and the result of checking the history."""

    recorder: Recorder
    faults: list[tuple[float, str, NodeId]] = field(default_factory=list)
    leaders: dict[int, NodeId] = field(default_factory=dict)  # by term
    completed_calls: int = 0
    linearizability: LinearizabilityResult = field(default_factory=LinearizabilityResult)
    exited_node: NodeId | None = None  # a node that has exited on its own

    @property
    def verdict(self) -> Verdict:
        """The verdict. PASSED requires at least one failover and some concurrent calls."""
        if self.linearizability.violation or self.exited_node:
            return Verdict.VIOLATED
        is_conclusive = len(self.leaders) > 1 and overlap(self.recorder.calls.values())
        return (
            Verdict.PASSED
            if is_conclusive and not self.linearizability.undecided
            else Verdict.INCOMPLETE
        )


class Chaos:
    """Starts ``cluster`` with the command-line ``args``, and injects faults.

    ``report`` is called with a one-line description of each injected fault.
    """

    def __init__(
        self,
        cluster: Cluster,
        args: Sequence[str],
        data: Path,
        seed: int,
        report: Callable[[str], object],
    ) -> None:
        self.cluster, self.service = cluster, cluster.service
        self.random = Random(seed)  # noqa: S311 - must be reproducible
        self.addresses = {
            node: f"{HOST}:{port}" for node, port in zip(node_ids(3), free_ports(3), strict=True)
        }
        self.report = report
        self.processes = Processes([*args, "--insecure"], self.addresses, data)  # for the proxies
        self.proxies = Proxies(self.addresses)
        self.outcome = ChaosResult(Recorder(self.service, cluster.codec_of_service))
        self.start_time = time.monotonic()

    async def run(self, seconds: float, operations: Iterator[Any]) -> ChaosResult:
        """Run clients and inject faults for ``seconds``; then heal, and let all calls finish."""
        try:
            await self.start()
            self.start_time = time.monotonic()
            async with asyncio.TaskGroup() as tasks:
                for number in range(CLIENTS):
                    tasks.create_task(self.call(number, operations, seconds))
                watcher = tasks.create_task(self.watch())
                await self.inject_faults(seconds)
                await asyncio.sleep(2 * TIMEOUT)
                watcher.cancel()
        finally:
            self.processes.stop()
            await self.proxies.close()
        self.outcome.linearizability = self.outcome.recorder.check()
        return self.outcome

    async def start(self) -> None:
        """Start the cluster. A failure raises UserError, since nothing has been tested yet."""
        try:
            self.peers = await self.proxies.open()
            directories = {node: self.processes.data / node for node in self.addresses}
            found(self.cluster, self.addresses, directories)
            for node in self.addresses:
                self.start_node(node)
            async with asyncio.timeout(START_TIMEOUT):
                while not all(map(self.is_listening, self.addresses)):  # noqa: ASYNC110 - no event
                    await asyncio.sleep(POLL_SECONDS)
                await self.wait_for_leader()
        except OSError as error:  # includes TimeoutError
            reason = str(error) or f"it has no leader after {START_TIMEOUT:g} s"
            raise UserError(f"the cluster cannot start: {reason}") from None

    def start_node(self, node: NodeId) -> None:
        """Start a node with a faulty disk and clock, which reaches its peers through proxies."""
        with patch("paxiom.impl.runtime.deploy.local.MAIN", PRELUDE + MAIN):
            replace(self.processes, addresses=self.addresses | self.peers[node]).start(node)

    def is_listening(self, node: NodeId) -> bool:
        """Return whether a node has bound its port; raise OSError if it has exited.

        Another process may answer at the port, but a node stores its code once it listens.
        """
        if (code := self.processes.running[node].poll()) is not None:
            raise ChildProcessError(f"{node} has exited with code {code}; see its error above")
        return bool(require_identity(self.processes.data / node, node).code)

    async def wait_for_leader(self) -> None:
        """Wait until all nodes are up and there is a leader."""
        async with connect(self.service, *self.addresses.values(), insecure=True) as service:
            while True:
                with suppress(OSError):
                    statuses = await service.status()
                    if all(statuses.values()) and any(
                        each and each.leader for each in statuses.values()
                    ):
                        return
                await asyncio.sleep(POLL_SECONDS)

    @property
    def now(self) -> float:
        """Seconds since the first call."""
        return time.monotonic() - self.start_time

    # Clients.

    async def call(self, process: int, operations: Iterator[Any], seconds: float) -> None:
        """Run one client. As in Jepsen, it gets a new process number after an unknown outcome."""
        recorder, outcome = self.outcome.recorder, self.outcome
        client = connect(self.service, *self.addresses.values(), timeout=TIMEOUT, insecure=True)
        async with client as service:
            while self.now < seconds + TIMEOUT:
                operation = next(operations)
                call = recorder.call(process, operation, self.now)
                try:
                    result = await service.call(operation)
                except OperationError as error:
                    result = error.failure
                except UnknownOutcome, OSError:
                    process += CLIENTS
                    continue
                recorder.complete(call, result, self.now)
                outcome.completed_calls += 1
                await asyncio.sleep(self.random.uniform(*PAUSE))

    async def watch(self) -> None:
        """Record the leaders, and any node that exits on its own."""
        async with connect(
            self.service, *self.addresses.values(), timeout=1, insecure=True
        ) as service:
            while True:
                with suppress(OSError, UnknownOutcome):
                    for status in (await service.status()).values():
                        if status and status.leader == status.node:
                            self.outcome.leaders[status.term] = status.node
                for node, process in self.processes.running.items():
                    if (process.poll() or 0) > 0:
                        self.outcome.exited_node = node
                await asyncio.sleep(POLL_SECONDS)

    # Faults.

    async def inject_faults(self, seconds: float) -> None:
        """Inject faults one at a time, targeting the leader more often than the other nodes."""
        faults = self.faults()
        order: list[str] = []
        while self.now < seconds:
            order = order or self.random.sample(sorted(faults), len(faults))
            name, duration = order.pop(), self.random.uniform(*DURATION)
            node = self.random.choice(list(self.addresses))
            if self.outcome.leaders and self.random.random() < 1 / 2:
                node = self.outcome.leaders[max(self.outcome.leaders)]
            self.outcome.faults.append((self.now, name, node))
            self.report(f"{self.now:5.1f} s  {name}: {node}")
            begin, end = faults[name]
            begin(node)
            await asyncio.sleep(duration)
            end(node)
            await asyncio.sleep(self.random.uniform(*QUIET))

    def faults(self) -> dict[str, tuple[Callable[[NodeId], object], Callable[[NodeId], object]]]:
        """Return the functions that start and end each kind of fault."""
        pause, resume = (partial(self.send, each) for each in (signal.SIGSTOP, signal.SIGCONT))
        partitions = {
            "partition": lambda source, to, node: node in (source, to),
            "outbound partition": lambda source, _, node: node == source,
            "inbound partition": lambda _, to, node: node == to,
        }
        machine_faults = {
            "slow disk": MachineFault(stall=1),
            "full disk": MachineFault(full=True),
            "torn write": MachineFault(torn=True),
            "clock skew": MachineFault(ahead=7_200),
        }
        return {
            "kill -9": (partial(self.send, signal.SIGKILL), self.restart),
            "pause": (pause, resume),
            "slow links": (self.slow_down, lambda _: self.proxies.heal()),
            **{
                name: (partial(self.cut, selects), lambda _: self.proxies.heal())
                for name, selects in partitions.items()
            },
            **{
                name: (partial(self.break_machine, fault), self.repair)
                for name, fault in machine_faults.items()
            },
        }

    def send(self, signal_number: signal.Signals, node: NodeId) -> None:
        """Send a signal to a node."""
        self.processes.running[node].send_signal(signal_number)

    def restart(self, node: NodeId) -> None:
        """Start a node again if it was killed."""
        if self.processes.running[node].poll() is not None:
            self.start_node(node)

    def cut(self, selects: Callable[[NodeId, NodeId, NodeId], bool], node: NodeId) -> None:
        """Cut each connection for which ``selects(source, destination, node)`` is true."""
        for (source, to), proxy in self.proxies.between.items():
            if selects(source, to, node):
                proxy.cut()

    def slow_down(self, node: NodeId) -> None:
        """Delay the messages from a node."""
        for (source, _), proxy in self.proxies.between.items():
            proxy.delay = 0.2 if source == node else 0.0

    def break_machine(self, fault: MachineFault, node: NodeId) -> None:
        """Inject a disk or clock fault."""
        fault.write(self.processes.data / node)

    def repair(self, node: NodeId) -> None:
        """Repair the disk and the clock, and restart the node if it has crashed."""
        (self.processes.data / node / "fault").unlink(missing_ok=True)
        self.restart(node)


def free_ports(count: int) -> list[int]:
    """Return unused ports below the ephemeral range.

    The kernel could give an ephemeral port to a proxy or a connection before its node listens.
    """
    ports = list[int]()
    for port in SystemRandom().sample(PORTS, len(PORTS)):
        with suppress(OSError), socket.create_server((HOST, port)):
            ports.append(port)
        if len(ports) == count:
            return ports
    raise UserError(f"cannot listen on {count} ports of {HOST}")
