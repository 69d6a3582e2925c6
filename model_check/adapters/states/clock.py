"""A fake clock for mutable nodes. Stored states hold its readings relative to the current time."""

import time
from dataclasses import dataclass
from typing import NoReturn

from paxiom.model_check.adapters.running import now, reject

DIGITS = 6  # times are rounded to microseconds, so that their sums do not depend on the epoch


class Instant(float):
    """A reading of the fake clock. Adding or subtracting a duration gives a :class:`Deadline`."""

    __slots__ = ()

    def __add__(self, seconds: float) -> float:
        return Deadline(round(float(self) + float(seconds), DIGITS))

    __radd__ = __add__

    def __sub__(self, other: float) -> float:
        result = round(float(self) - float(other), DIGITS)
        return result if isinstance(other, Instant) else Deadline(result)


class Deadline(Instant):
    """A time that was computed from a reading of the fake clock."""

    __slots__ = ()


@dataclass(frozen=True, slots=True)
class RelativeTime:
    """The stored form of an :class:`Instant`: its distance from the current time."""

    seconds: float
    is_deadline: bool

    @classmethod
    def of(cls, instant: Instant, horizon: float) -> RelativeTime:
        """Store an instant, as at most ``horizon`` seconds old.

        A deadline may be a microsecond older, so that it stays expired even with a horizon of 0.
        """
        is_deadline = isinstance(instant, Deadline)
        oldest = -horizon - 10**-DIGITS if is_deadline else -horizon
        seconds = max(float(instant) - now.seconds, oldest)
        return cls(round(seconds, DIGITS) + 0.0, is_deadline)  # -0.0 + 0.0 is 0.0

    def __str__(self) -> str:
        return f"now{self.seconds:+g}" if self.seconds else "now"


class _Incomplete(type):
    """Rejects what the fake clock lacks: that is a failure of the harness, and not of the node."""

    def __getattr__(cls, name: str) -> NoReturn:
        if now.node and not name.startswith("_") and hasattr(time, name):
            reject(
                f"uses time.{name}, which FakeClock lacks: define it in a subclass, or replace the "
                "function that uses it"
            )
        raise AttributeError(f"FakeClock has no attribute {name!r}")


class FakeClock(metaclass=_Incomplete):
    """A stand-in for the module ``time``, for the code inside a :class:`~paxiom.Node`.

    Each node has its own time, which passes only when the node calls :meth:`sleep`, typically in
    ``fire``. A node may keep readings, add durations to them, and subtract or compare them. They
    are stored relative to the current time, so nodes that differ only in their age are equal.

    Install it in a library with ``library.time = FakeClock`` or
    ``library.monotonic = FakeClock.monotonic``, once, when the model is imported. In an
    :class:`~paxiom.AsyncNode` or a :class:`~paxiom.ThreadedNode`, ``time`` is already fake.
    """

    @staticmethod
    def monotonic() -> float:
        """Return the node's current time, in seconds."""
        return Instant(now.seconds)

    time = perf_counter = monotonic

    @staticmethod
    def sleep(seconds: float) -> None:
        """Advance the node's time, or block a simulated thread; raise ValueError if negative."""
        if seconds < 0:
            raise ValueError("sleep length must be non-negative")
        if now.thread:
            now.thread.block([], Instant(now.seconds) + seconds)
        else:
            now.seconds = round(now.seconds + seconds, DIGITS)
