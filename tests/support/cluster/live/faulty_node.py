"""A node as ``paxiom cluster start`` runs it, but with injectable disk and clock faults.

The current fault is read from the file ``fault`` in the data directory: see :class:`MachineFault`.
"""

import os
import signal
import sys
import time
from errno import ENOSPC
from pathlib import Path
from typing import Any

import msgspec

from paxiom.impl.runtime import node, upgrade
from paxiom.impl.runtime.disk.disk import FileDisk
from paxiom.impl.runtime.node import LoopClock
from paxiom.impl.runtime.server import Server
from paxiom.model_check.simulator.short_logs import ShortJournal, with_short_log


class MachineFault(msgspec.Struct, frozen=True, omit_defaults=True):
    """A disk or clock fault, which lasts as long as the file ``fault`` exists."""

    stall: float = 0  # extra seconds per write
    full: bool = False
    torn: bool = False  # the power is cut in the middle of the next write
    ahead: float = 0  # clock skew, in seconds

    def write(self, directory: Path) -> None:
        """Inject the fault into the node with this data directory."""
        new = directory / "fault.new"
        new.write_bytes(msgspec.json.encode(self))
        new.replace(directory / "fault")

    @staticmethod
    def read(directory: Path) -> MachineFault:
        """Return the current fault."""
        try:
            return msgspec.json.decode((directory / "fault").read_bytes(), type=MachineFault)
        except FileNotFoundError:
            return MachineFault()


class FaultyDisk(FileDisk):
    """A disk that is slow or full, or loses its power in the middle of a write."""

    def append_now(self, content: bytes) -> None:
        """Append ``content``, subject to the current fault."""
        fault = MachineFault.read(self.directory)
        time.sleep(fault.stall)
        if fault.torn:
            (self.directory / "fault").unlink()
            os.write(self.file, content[: len(content) // 2])
            os.kill(os.getpid(), signal.SIGKILL)
        if fault.full:
            raise OSError(ENOSPC, os.strerror(ENOSPC))
        super().append_now(content)

    def has_space(self) -> bool:
        """Return whether there is free space."""
        return not MachineFault.read(self.directory).full and super().has_space()


class FaultyClock(LoopClock):
    """A wall clock with skew."""

    directory = Path()

    def date(self) -> float:
        """Return the skewed wall-clock time."""
        return super().date() + MachineFault.read(self.directory).ahead


class ShortLogServer(Server):
    """A server that keeps few entries after a snapshot."""

    def __init__(self, cluster: Any, *arguments: Any, **ports: Any) -> None:
        shortened: Any = with_short_log(cluster)
        super().__init__(shortened, *arguments, **ports)


def install() -> None:
    """Patch the runtime to use the faulty disk and clock, and early compaction."""
    FaultyClock.directory = Path(sys.argv[sys.argv.index("--data") + 1])
    replacements = {"FileDisk": FaultyDisk, "LoopClock": FaultyClock}
    vars(node).update(replacements, Server=ShortLogServer)
    vars(upgrade).update(Journal=ShortJournal)
