"""The nodes of a cluster, as processes on this machine."""

import asyncio
import os
import signal
import subprocess
import sys
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from paxiom.impl.names import NodeId

MAIN = "from paxiom.model_check.cli.main import main; main()"
FIXED_ORDER = {"PYTHONHASHSEED": "0"}  # of sets, in all processes: a service may depend on it
PARENT = "PAXIOM_PARENT"  # the process without which a node ends
GRACE = 5.0  # seconds


@dataclass
class Processes:
    """Runs ``paxiom cluster start`` with these ``words`` for each node, at its address.

    The folders of the nodes are in ``data``. Each process runs the Python code ``first``.
    """

    words: Sequence[str]
    addresses: Mapping[NodeId, str]
    data: Path
    first: str = ""
    running: dict[NodeId, subprocess.Popen[bytes]] = field(default_factory=dict)

    def start(self, node: NodeId, peers: Mapping[NodeId, str] = {}) -> None:
        """Start a node, which finds the others at their addresses, or at those in ``peers``."""
        others = {**self.addresses, **peers}
        words = [
            *self.words,
            *("--name", node, "--listen", self.addresses[node], "--data", str(self.data / node)),
            *("--peers", ",".join(f"{name}={address}" for name, address in others.items())),
        ]
        environment = {**os.environ, **FIXED_ORDER, PARENT: str(os.getpid())}
        words = command("cluster", "start", *words, first=self.first)
        self.running[node] = subprocess.Popen(words, env=environment)  # noqa: S603 - it is paxiom

    def stop(self) -> None:
        """End all nodes, and wait for them."""
        for process in self.running.values():
            process.send_signal(signal.SIGINT)  # at SIGTERM, leaders would hand over
        for process in self.running.values():
            try:
                process.wait(GRACE)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()


def command(*words: str, first: str = "") -> list[str]:
    """Return the command ``paxiom`` with these words, as a new process runs it."""
    return [sys.executable, "-c", first + MAIN, *words]


async def parent_is_gone() -> None:
    """Wait until the process that has started this node has ended, without a chance to stop it."""
    parent = os.environ.get(PARENT)
    while parent in (None, str(os.getppid())):  # noqa: ASYNC110 - nothing tells
        await asyncio.sleep(GRACE)
