"""Clusters in subprocesses, started by ``paxiom cluster start``."""

import os
import signal
import socket
import subprocess
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from support.helpers.command import COMMAND, CommandResult


@contextmanager
def cluster(folder: Path, *words: str) -> Iterator[subprocess.Popen[str]]:
    """Run a cluster, and stop it as a service manager would."""
    command = [*COMMAND, "cluster", "start", *words]
    with subprocess.Popen(command, cwd=folder, stderr=subprocess.PIPE, text=True) as process:  # noqa: S603 - ours
        try:
            yield process
        finally:  # otherwise a failing test waits forever
            process.send_signal(signal.SIGTERM)


def port_of_three() -> int:
    """Return the first of three free ports, in a range that no other xdist worker uses."""
    worker = int(os.environ.get("PYTEST_XDIST_WORKER", "gw0").removeprefix("gw"))
    first = 17_001 + 200 * worker
    for port in range(first, first + 200, 10):
        try:
            sockets = [socket.create_server(("127.0.0.1", port + each)) for each in range(3)]
        except OSError:
            continue
        for each in sockets:
            each.close()
        return port
    raise AssertionError("all ports are in use")


def retry_until_up(command: Callable[[], CommandResult]) -> CommandResult:
    """Retry a command until the nodes that it needs have started."""
    while (ran := command()).code == 2:
        assert "no node responds" in ran.err
    return ran
