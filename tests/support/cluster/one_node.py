"""A cluster of one node, run by the real commands, for tests that stop it and start it again."""

import os
import signal
import socket
import subprocess
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

from paxiom.impl.runtime.deploy.local import FIXED_HASH_SEED
from paxiom.impl.runtime.network.addresses import parse
from support.cluster.in_process import free_addresses
from support.helpers.command import COMMAND, CommandResult, spawn

TIMEOUT = 120  # seconds; only a test that fails waits so long


class OneNode:
    """The node n1, whose commands run in ``folder``, with its data in ``folder/data``."""

    def __init__(self, folder: Path) -> None:
        folder.mkdir(exist_ok=True)
        self.folder = folder
        (self.address,) = free_addresses(1)

    def words(self, verb: str, service: str, *options: str) -> list[str]:
        node = "--name", "n1", "--listen", self.address, "--data", "data"
        return ["cluster", verb, service, *node, *options]

    def run(self, verb: str, service: str, *options: str, **variables: str) -> CommandResult:
        """Run a command to its end."""
        return spawn(*self.words(verb, service, *options), cwd=self.folder, **variables)

    def init(self, service: str) -> None:
        ran = self.run("init", service)
        assert ran.code == 0, ran.err

    @contextmanager
    def running(
        self,
        service: str,
        *options: str,
        end: signal.Signals = signal.SIGKILL,
        command: Sequence[str] = COMMAND,
        **variables: str,
    ) -> Iterator[None]:
        """Enter the context once the node listens, and then send it the signal ``end``."""
        words = [*command, *self.words("start", service, *options)]
        environment = os.environ | FIXED_HASH_SEED | variables
        with subprocess.Popen(words, cwd=self.folder, env=environment) as process:  # noqa: S603 - ours
            try:
                while not self.is_listening():
                    assert process.poll() is None, "the node has exited"
                    time.sleep(0.02)
                yield
            finally:
                process.send_signal(end)

    def is_listening(self) -> bool:
        with suppress(OSError), socket.create_connection(parse(self.address)):
            return True
        return False

    def call(self, operation: str) -> str:
        """Return what ``paxiom cluster call`` prints."""
        options = "--endpoints", self.address, "--timeout", str(TIMEOUT)
        ran = spawn("cluster", "call", operation, *options, cwd=self.folder)
        assert ran.code == 0, ran.err
        return ran.out.strip()

    def files(self) -> dict[str, bytes]:
        """Return the content of the data directory."""
        return {file.name: file.read_bytes() for file in (self.folder / "data").iterdir()}
