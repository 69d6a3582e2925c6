"""Timer durations and flow control for a protocol.

The model checker allows each enabled timer to fire at any time, so any timeout is safe. A bad
setting only reduces availability: an election timeout shorter than the heartbeat interval disrupts
healthy leaders.
"""

from collections.abc import Callable, Hashable
from dataclasses import dataclass
from math import inf
from typing import Any

from paxiom.impl.runtime.ports import Random


@dataclass(frozen=True, slots=True, kw_only=True)
class Timing:
    """Timers in ``regular`` fire every ``interval``; all others use the election timeout.

    The protocol's ``is_heartbeat`` says which messages reset the election timeout. The timeout is
    randomized to avoid split votes (RAFT §5.2). All times are in seconds.

    Flow control is stop-and-wait. A message of a type in ``cumulative`` supersedes earlier ones to
    the same node, so only the latest one is kept. It is sent once that node has acknowledged the
    previous message with a type in ``acknowledgements``. The protocol must tolerate message loss.
    ``has_data`` returns whether a cumulative message carries data, as opposed to being a heartbeat.
    When a message with data is acknowledged, the protocol must send any remaining data.

    A protocol that needs a clock receives a tick every ``tick`` seconds.
    """

    regular: frozenset[Hashable]
    cumulative: tuple[type, ...] = ()
    acknowledgements: tuple[type, ...] = ()
    has_data: Callable[[Any], bool] = lambda _: False
    interval: float = 0.1
    election_timeout: tuple[float, float] = (0.75, 1.5)
    tick: float = inf

    def duration(self, timer: Hashable, random: Random) -> float:
        """Return a duration for ``timer``; an election timeout is drawn at random on each call."""
        return self.interval if timer in self.regular else random.uniform(*self.election_timeout)
