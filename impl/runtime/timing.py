"""How long the timers of a protocol run, and which messages need not be sent.

A protocol says which timers may fire, and the checker fires each at any time, so every choice made
here is safe. A bad one costs availability: patience that ends before a heartbeat arrives deposes
leaders that work.
"""

from collections.abc import Callable, Hashable
from dataclasses import dataclass
from math import inf
from typing import Any

from paxiom.impl.runtime.ports import Random


@dataclass(frozen=True, slots=True, kw_only=True)
class Timing:
    """Timers in ``regular`` fire at every ``interval``, the others when patience ends.

    Patience starts anew with each message from the leader, except ``non_heartbeats``, which it
    sends when it no longer leads. It is drawn at random, so that nodes seldom run for leader at the
    same time (RAFT §5.2). All times are in seconds.

    Flow control is stop-and-wait. A message of a type in ``cumulative`` supersedes earlier ones to
    the same node, so only the latest is sent, once the node has returned one of the
    ``acknowledgements``; the protocol must tolerate message loss. ``has_data`` says whether such a
    message is more than a heartbeat: then the protocol sends what follows when it is acknowledged.

    Protocols that count time do so in ticks, one at every ``tick``.
    """

    regular: frozenset[Hashable]
    non_heartbeats: tuple[type, ...] = ()
    cumulative: tuple[type, ...] = ()
    acknowledgements: tuple[type, ...] = ()
    has_data: Callable[[Any], bool] = lambda _: False
    interval: float = 0.1
    patience: tuple[float, float] = (0.75, 1.5)
    tick: float = inf

    def duration(self, timer: Hashable, random: Random) -> float:
        """Return how long ``timer`` runs this time."""
        return self.interval if timer in self.regular else random.uniform(*self.patience)
