"""Dijkstra's self-stabilizing token ring: paxiom check examples/tla/token_ring.py.

E. W. Dijkstra, "Self-stabilizing systems in spite of distributed control", EWD 426, 1974. Its steps
are those of the TLA+ module TokenRing in tlaplus/Examples. With two values fewer than machines, the
ring need not stabilize.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import product

from paxiom import Model, TransitionSystem, action, eventually_always

Counters = tuple[int, ...]


def has_token(counters: Counters, i: int) -> bool:
    """Machine 0 has a token if it agrees with its predecessor; any other one, if it differs."""
    return (counters[i] == counters[i - 1]) == (i == 0)


@dataclass(frozen=True)
class Ring(TransitionSystem[Counters]):
    """Each machine has a counter, and reads that of its predecessor."""

    machines: int
    values: int

    def initial(self) -> Iterator[Counters]:
        """The counters start with any values."""
        yield from product(range(self.values), repeat=self.machines)

    @action(i=lambda self: range(self.machines))
    def move(self, counters: Counters, i: int) -> Iterator[Counters]:
        """Machine 0 increments its counter; any other one copies its predecessor's."""
        if has_token(counters, i):
            value = counters[i - 1] if i else (counters[0] + 1) % self.values
            yield (*counters[:i], value, *counters[i + 1 :])


@eventually_always
def one_token(counters: Counters) -> bool:
    """From some time on, exactly one machine has a token."""
    return sum(has_token(counters, i) for i in range(len(counters))) == 1


def model(*, machines: int = 4, values: int = 4) -> Model:
    """Check a ring of ``machines``, whose counters have ``values`` values."""
    return Model(protocol=Ring(machines, values), properties=(one_token,))
