"""Simulated time, and the clocks, links and disks of machines."""

from collections.abc import Callable
from dataclasses import dataclass, field
from errno import EIO, ENOSPC
from functools import partial
from heapq import heappop, heappush
from itertools import count
from random import Random

from paxiom.impl.interruptions import reraise_interruption
from paxiom.impl.runtime.ports import Done

Action = Callable[[], object]

EPOCH = 1_800_000_000.0  # the Unix time at which the simulator starts
TICK = 1e-6  # seconds added to a deadline, to compensate for rounding
STALL = 3.0  # extra seconds per write on a slow disk


class World:
    """The event queue of a discrete-event simulator.

    Time advances only between actions. ``random`` is the only source of nondeterminism.
    """

    def __init__(self, random: Random) -> None:
        self.random = random
        self.now = 0.0
        self.epoch = EPOCH
        self.actions: list[tuple[float, int, Action]] = []  # a heap, by time and then number
        self.numbers = count()

    def call_at(self, when: float, action: Action) -> None:
        """Run ``action`` at ``when``, after the actions already scheduled for that time."""
        heappush(self.actions, (max(when, self.now), next(self.numbers), action))

    def run(self, seconds: float) -> None:
        """Run all actions that are due within ``seconds``."""
        end = self.now + seconds
        while self.actions:
            when, _, action = self.actions[0]
            if when > end:
                break
            heappop(self.actions)
            self.now = when
            action()
        self.now = end


@dataclass
class Process:
    """A process on a machine. It implements :class:`~paxiom.impl.runtime.ports.Clock`.

    Its clock has the offset ``ahead``, and runs ``rate`` times as fast as simulated time. If the
    process is paused, its actions are deferred until it resumes.
    """

    world: World
    ahead: float
    rate: float
    on_error: Callable[[Exception], object]
    clock_offset: float = 0  # an additional offset of the wall clock, in seconds
    is_alive: bool = True
    is_paused: bool = False
    deferred: list[Action] = field(default_factory=list)

    def now(self) -> float:
        """Return the time on this process's monotonic clock."""
        return self.ahead + self.rate * self.world.now

    def date(self) -> float:
        """Return the wall-clock time, as Unix time."""
        return self.world.epoch + self.now() + self.clock_offset

    def call_at(self, when: float, action: Action) -> None:
        """Run ``action`` at ``when``, if the process is still alive."""
        world_time = (when - self.ahead) / self.rate
        # Add TICK so that a rounding error cannot make the action run early.
        self.world.call_at(world_time + TICK, partial(self.do, action))

    def do(self, action: Action) -> None:
        """Run ``action`` now, or defer it if the process is paused."""
        if self.is_paused:
            self.deferred.append(action)
        elif self.is_alive:
            try:
                action()
            except Exception as error:  # noqa: BLE001 - a real node would exit too
                reraise_interruption(error)
                self.is_alive = False
                self.on_error(error)

    def pause(self) -> None:
        """Suspend the process."""
        self.is_paused = True

    def resume(self) -> None:
        """Run the actions that became due during the pause."""
        self.is_paused = False
        deferred = self.deferred
        self.deferred = []
        for action in deferred:
            self.do(action)


@dataclass
class SlowLink:
    """A one-way FIFO link. ``bandwidth`` is in bytes per second, and ``latency`` in seconds."""

    bandwidth: float
    latency: float
    busy_until: float = 0
    sent: int = 0  # bytes

    def transmit(self, now: float, size: int) -> float:
        """Queue ``size`` bytes, and return their arrival time."""
        self.sent += size
        self.busy_until = max(now, self.busy_until) + size / self.bandwidth
        return self.busy_until + self.latency


class SimulatedDisk:
    """The :class:`~paxiom.impl.runtime.ports.Disk` of a machine, used by ``process``.

    ``content`` is durable; a power cut may also leave a prefix of the pending write. ``versions``
    lists the content after each write. The callback ``replaced`` runs after the file has been
    replaced and synced; the new file begins with a snapshot.
    """

    process: Process

    def __init__(self, world: World, seconds: float) -> None:
        self.world = world
        self.seconds = seconds  # the mean duration of a write
        self.content = b""  # before the pending write
        self.pending_content = b""  # after the pending write
        self.is_slow = False
        self.is_full = False
        self.is_broken = False
        self.has_reserve = True  # space set aside, which is released when the disk fills up
        self.versions: list[bytes] = []
        self.replaced: Action | None = None

    def read(self) -> bytes:
        """Return the content."""
        return self.content

    def has_space(self) -> bool:
        """Return whether there is free space; if so, reserve space for a later write."""
        self.has_reserve = not self.is_full
        return self.has_reserve

    def append(self, content: bytes, done: Done) -> None:
        """Append ``content``."""
        self.write(self.content + content, done)

    def replace(self, content: bytes, done: Done) -> None:
        """Replace the file."""

        def synced(error: OSError | None) -> None:
            done(error)
            if self.replaced and not error:
                self.world.call_at(self.world.now, self.replaced)

        self.write(content, synced)

    def write(self, content: bytes, done: Done) -> None:
        """Start to write and sync ``content``. The write may fail if the disk is broken or full."""
        error = None
        if self.is_broken:
            error = OSError(EIO, "the disk is broken")
        elif self.is_full and self.has_reserve:
            error = OSError(ENOSPC, "the disk is full")
            self.has_reserve = False
        else:
            self.pending_content = content
        wait = self.world.random.expovariate(1 / self.seconds) + (STALL if self.is_slow else 0)
        finish = partial(self.finish, self.process, content, partial(done, error))
        self.world.call_at(self.world.now + wait, finish)

    def finish(self, process: Process, content: bytes, done: Action) -> None:
        """Complete a write, unless a power cut has interrupted it."""
        if content is self.pending_content:
            self.content = content
            self.versions.append(content)
        process.do(done)

    def overwrite(self, content: bytes) -> None:
        """Change the content at once, while no process uses the disk."""
        self.content = content
        self.pending_content = content

    def heal(self) -> None:
        """Let writes succeed at their usual speed, and cancel the callback ``replaced``."""
        self.is_slow = False
        self.is_full = False
        self.is_broken = False
        self.replaced = None

    def cut_power(self) -> None:
        """Simulate a power cut, which may tear a pending append but not a pending replacement."""
        if self.pending_content.startswith(self.content):
            end = self.world.random.randint(len(self.content), len(self.pending_content))
            self.content = self.pending_content[:end]
        else:
            self.content = self.world.random.choice([self.content, self.pending_content])
        self.pending_content = self.content
