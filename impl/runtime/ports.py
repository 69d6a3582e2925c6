"""The ports through which a node reaches its environment: clock, network, disk and randomness.

A :class:`~paxiom.impl.runtime.driver.Driver` uses nothing else, so the same code runs in the
deterministic simulator.
"""

from collections.abc import Callable, Hashable
from errno import EDQUOT, ENOSPC
from typing import Protocol

from paxiom.impl.names import NodeId


class Clock(Protocol):
    """Monotonic time and wall-clock time, in seconds."""

    def now(self) -> float:
        """Return the monotonic time, which also advances while the machine is suspended."""
        ...

    def date(self) -> float:
        """Return the wall-clock time as Unix time. Unlike ``now``, it may jump."""
        ...

    def call_at(self, when: float, action: Callable[[], object]) -> None:
        """Schedule ``action`` for ``when``. It never runs synchronously, even if already due."""
        ...


class Network(Protocol):
    """Connections to the other nodes."""

    def send(self, to: NodeId, message: Hashable) -> None:
        """Send ``message`` to another node; it may be delayed or lost."""
        ...


Done = Callable[[OSError | None], object]  # called asynchronously
NO_SPACE = ENOSPC, EDQUOT  # the errors of a full disk, and of a quota that is used up


class Disk(Protocol):
    """One append-only file, which can also be replaced.

    At most one write is in progress. ``done(None)`` means that the write is durable. After
    ``done(error)`` its outcome is unknown, except that an error in ``NO_SPACE`` leaves the file
    unchanged.
    """

    def read(self) -> bytes:
        """Return the content of the file, which is empty when the node first starts."""
        ...

    def has_space(self) -> bool:
        """Return whether there is free space beyond a small reserve."""
        ...

    def append(self, content: bytes, done: Done) -> None:
        """Append ``content``; a crash may leave any prefix of it."""
        ...

    def replace(self, content: bytes, done: Done) -> None:
        """Replace the file atomically."""
        ...


class Random(Protocol):
    """Random numbers; :class:`random.Random` is one such source."""

    def uniform(self, a: float, b: float, /) -> float:
        """Return a number between ``a`` and ``b``."""
        ...
