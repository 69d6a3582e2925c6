"""Clusters in subprocesses, started by ``paxiom cluster start``."""

import os
import signal
import socket
import subprocess
import warnings
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from support.helpers.command import COMMAND, CommandResult, spawn


def init(folder: Path, *words: str) -> None:
    """Found a cluster."""
    ran = spawn("cluster", "init", *words, cwd=folder)
    assert ran.code == 0, ran.err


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


def in_a_child(*actions: Callable[[], object]) -> None:
    """Fork, and require that the child completes the actions."""
    with warnings.catch_warnings(action="ignore"):  # pytest has threads
        child = os.fork()
    if not child:
        try:
            for action in actions:
                action()
            os._exit(0)
        finally:
            os._exit(1)
    assert os.waitpid(child, 0)[1] == 0
