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
from paxiom.impl.runtime.imports import safe_path_options

MAIN = "from paxiom.model_check.cli.main import main; main()"
FIXED_HASH_SEED = {"PYTHONHASHSEED": "0"}  # fixes the iteration order of sets across replicas
PARENT = "PAXIOM_PARENT"  # the variable with the parent's PID; a node exits when its parent does
# Seconds to wait for a node to stop before killing it; also the interval at which a node checks
# that its parent is alive.
GRACE_PERIOD = 5.0


@dataclass
class Processes:
    """Runs ``paxiom cluster start`` with ``args`` once per node, on that node's address.

    The nodes' directories are in ``data``.
    """

    args: Sequence[str]
    addresses: Mapping[NodeId, str]
    data: Path
    running: dict[NodeId, subprocess.Popen[bytes]] = field(default_factory=dict)

    def start(self, node: NodeId) -> None:
        """Start a node."""
        args = [
            *self.args,
            *("--name", node, "--listen", self.addresses[node], "--data", str(self.data / node)),
            *("--peers", ",".join(f"{name}={at}" for name, at in self.addresses.items())),
        ]
        environment = {**os.environ, **FIXED_HASH_SEED, PARENT: str(os.getpid())}
        args = command("cluster", "start", *args)
        self.running[node] = subprocess.Popen(args, env=environment)  # noqa: S603 - it is paxiom

    def stop(self) -> None:
        """Stop all nodes, and wait for them."""
        for process in self.running.values():
            process.send_signal(signal.SIGINT)  # SIGTERM would start leadership transfers
        for process in self.running.values():
            try:
                process.wait(GRACE_PERIOD)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()


def command(*args: str) -> list[str]:
    """Return the command line that runs ``paxiom`` with ``args`` in a new process."""
    return [sys.executable, *safe_path_options("paxiom"), "-c", MAIN, *args]


async def wait_for_parent_exit() -> None:
    """Wait until the parent process has died without stopping this node."""
    parent = os.environ.get(PARENT)
    while parent in (None, str(os.getppid())):  # noqa: ASYNC110 - no event signals this
        await asyncio.sleep(GRACE_PERIOD)
