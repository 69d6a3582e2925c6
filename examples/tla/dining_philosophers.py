"""The hygienic dining philosophers: paxiom check examples/tla/dining_philosophers.py.

K. M. Chandy and J. Misra, "The Drinking Philosophers Problem", ACM TOPLAS 6(4), 1984, section 4.
Its steps are those of the TLA+ module DiningPhilosophers in tlaplus/Examples: a philosopher passes
a dirty fork on without being asked for it.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Literal

from frozendict import frozendict

from paxiom import Model, Property, TransitionSystem, action, always, always_eventually


@dataclass(frozen=True)
class Table:
    """Each philosopher's phase, and each fork's holder. Fork ``p`` is on the left of ``p``."""

    phase: frozendict[int, Literal["hungry", "eating", "fed", "thinking"]]
    holder: frozendict[int, int]
    clean: frozenset[int] = frozenset()


@dataclass(frozen=True)
class Dinner(TransitionSystem[Table]):
    """Eating dirties both forks. A dirty fork is cleaned and handed to the neighbour."""

    seats: int

    def initial(self) -> Iterator[Table]:
        """Philosopher 0 has both forks and philosopher 1 has none, which breaks the cycle."""
        seats = range(self.seats)
        yield Table(
            phase=frozendict(dict.fromkeys(seats, "hungry")),
            holder=frozendict({fork: 0 if fork == 1 else fork for fork in seats}),
        )

    @action(p=lambda self: range(self.seats))
    def proceed(self, table: Table, p: int) -> Iterator[Table]:
        """Take the next step of philosopher ``p``."""
        left = p
        right = (p + 1) % self.seats
        held = [fork for fork in (left, right) if table.holder[fork] == p]
        dirty = [fork for fork in held if fork not in table.clean]
        phase = table.phase[p]
        holder = table.holder
        clean = table.clean
        if phase == "eating":
            phase = "fed"
            clean = clean - {left, right}
        elif phase == "thinking":
            phase = "hungry"
        else:
            if dirty:
                neighbour = (p - 1) % self.seats if dirty[0] == left else right
                holder = holder.set(dirty[0], neighbour)
                clean = clean | {dirty[0]}
            if phase == "fed":
                phase = "thinking"
            elif held == [left, right] and not dirty:
                phase = "eating"
        yield Table(table.phase.set(p, phase), holder, clean)


@always
def mutual_exclusion(table: Table) -> bool:
    """Neighbours never eat at the same time."""
    eating = {p for p, phase in table.phase.items() if phase == "eating"}
    return not any((p + 1) % len(table.phase) in eating for p in eating)


def never_starves(p: int) -> Property:
    """Return the liveness property of philosopher ``p``."""

    @always_eventually
    def eats(table: Table) -> bool:
        """The philosopher eats infinitely often."""
        return table.phase[p] == "eating"

    return replace(eats, name=f"philosopher {p} eats")


def model(*, seats: int = 5) -> Model:
    """Check a table with ``seats`` philosophers."""
    return Model(
        name="dining philosophers",
        protocol=Dinner(seats),
        properties=(mutual_exclusion, *map(never_starves, range(seats))),
    )
