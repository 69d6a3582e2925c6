"""A node as ``paxiom cluster start`` runs it, on a disk and with a clock that can fail.

What is wrong is in the file ``fault`` beside the node's data: see :class:`Fault`.
"""

import os
import signal
import sys
import time
from errno import ENOSPC
from pathlib import Path

import msgspec

from paxiom.impl.runtime import node, upgrade
from paxiom.impl.runtime.disk.disk import FileDisk
from paxiom.impl.runtime.node import LoopClock
from paxiom.model_check.chaos.live.flight_recorder import FlightRecorder
from paxiom.model_check.chaos.short_logs import ShortJournal


class Fault(msgspec.Struct, frozen=True, omit_defaults=True):
    """A machine's fault, which lasts while its file exists."""

    stall: float = 0  # extra seconds per write
    full: bool = False
    torn: bool = False  # the power is cut in the middle of the next write
    ahead: float = 0  # clock skew, in seconds

    def write(self, folder: Path) -> None:
        """Inject the fault into the node with this data directory."""
        new = folder / "fault.new"
        new.write_bytes(msgspec.json.encode(self))
        new.replace(folder / "fault")

    @staticmethod
    def read(folder: Path) -> "Fault":
        """Return the current fault."""
        try:
            return msgspec.json.decode((folder / "fault").read_bytes(), type=Fault)
        except FileNotFoundError:
            return Fault()


class FaultyDisk(FileDisk):
    """A disk that is slow or full, or loses its power in the middle of a write."""

    def append_now(self, content: bytes) -> None:
        """Append ``content``, subject to the current fault."""
        fault = Fault.read(self.folder)
        time.sleep(fault.stall)
        if fault.torn:
            (self.folder / "fault").unlink()
            os.write(self.file, content[: len(content) // 2])
            os.kill(os.getpid(), signal.SIGKILL)
        if fault.full:
            raise OSError(ENOSPC, os.strerror(ENOSPC))
        super().append_now(content)

    def has_room(self) -> bool:
        """Return whether there is free space."""
        return not Fault.read(self.folder).full and super().has_room()


class FaultyClock(LoopClock):
    """A wall clock with skew."""

    folder = Path()

    def date(self) -> float:
        """Return the skewed wall-clock time."""
        return super().date() + Fault.read(self.folder).ahead


def install() -> None:
    """Give this process's node the faulty disk and clock, early compaction and a recorder."""
    FaultyClock.folder = Path(sys.argv[sys.argv.index("--data") + 1])
    own = {"FileDisk": FaultyDisk, "LoopClock": FaultyClock}
    vars(node).update(own, Server=FlightRecorder)
    vars(upgrade).update(Journal=ShortJournal)
