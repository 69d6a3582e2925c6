"""Timer durations and flow control for a protocol.

The model checker fires each enabled timer at any time, so any setting is safe. A bad setting costs
availability: an election timeout shorter than the heartbeat interval disrupts healthy leaders.
"""

from collections.abc import Callable, Hashable
from dataclasses import dataclass
from math import inf
from typing import Any

from paxiom.impl.runtime.ports import Random


@dataclass(frozen=True, slots=True, kw_only=True)
class Timing:
    """Timers in ``regular`` fire every ``interval``, the others after the election timeout.

    Each message from the leader resets the election timeout, except ``non_heartbeats``, which only
    a former leader sends. The timeout is randomized to avoid split votes (RAFT §5.2). All times are
    in seconds.

    Flow control is stop-and-wait. A message of a type in ``cumulative`` supersedes earlier ones to
    the same node, so only the latest is sent, once that node has responded to the previous one with
    one of the ``acknowledgements``. The protocol must tolerate message loss. ``has_data`` returns
    whether a cumulative message carries data, unlike a heartbeat. When such a message is
    acknowledged, the protocol must send any remaining data.

    Protocols that measure time count ticks, which occur every ``tick`` seconds.
    """

    regular: frozenset[Hashable]
    non_heartbeats: tuple[type, ...] = ()
    cumulative: tuple[type, ...] = ()
    acknowledgements: tuple[type, ...] = ()
    has_data: Callable[[Any], bool] = lambda _: False
    interval: float = 0.1
    election_timeout: tuple[float, float] = (0.75, 1.5)
    tick: float = inf

    def duration(self, timer: Hashable, random: Random) -> float:
        """Return how long ``timer`` runs this time."""
        return self.interval if timer in self.regular else random.uniform(*self.election_timeout)
