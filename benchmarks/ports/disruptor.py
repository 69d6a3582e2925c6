"""The Disruptor: a ring buffer without locks, in which every reader sees what every writer puts.

Its states are those of the TLA+ module MCDisruptor_MPMC in tlaplus/Examples, by Nicholas
Schultz-Møller. With the defaults, TLC counts 112,929 of them. They lie in 81 levels of the
breadth-first search, so this model shows what a search costs for each level.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace

from frozendict import frozendict

from paxiom import Bound, Fairness, Model, TransitionSystem, action, always


@dataclass(frozen=True)
class Slot:
    """A place in the ring, with the threads that are accessing it."""

    value: int | None = None
    readers: frozenset[str] = frozenset()
    writers: frozenset[str] = frozenset()
    flag: bool = False  # flips each time that the slot is published


@dataclass(frozen=True)
class Ring:
    """Each event has a sequence number, which is also its value."""

    slots: tuple[Slot, ...]
    claimed: frozendict[str, int]  # the last number that each writer has claimed
    read: frozendict[str, int]  # the last number that each reader has finished with
    consumed: frozendict[str, tuple[int | None, ...]]  # the values that each reader has seen
    accessing: frozenset[str] = frozenset()  # the threads that are inside a slot
    next_sequence: int = 0

    def slot(self, sequence: int) -> Slot:
        """Return the slot of a sequence number."""
        return self.slots[sequence % len(self.slots)]

    def slots_with(self, sequence: int, slot: Slot) -> tuple[Slot, ...]:
        """Return the slots, with that of a sequence number replaced."""
        index = sequence % len(self.slots)
        return (*self.slots[:index], slot, *self.slots[index + 1 :])


@dataclass(frozen=True)
class Disruptor(TransitionSystem[Ring]):
    """An access takes two steps, so that a data race is a state."""

    writers: tuple[str, ...]
    readers: tuple[str, ...]
    size: int

    def is_free(self, ring: Ring, sequence: int) -> bool:
        """Whether all readers have finished with what the slot held one lap earlier."""
        return min(ring.read.values()) >= sequence - self.size

    def is_published(self, ring: Ring, sequence: int) -> bool:
        """Whether the slot's flag is that of this lap: set in even laps, and clear in odd ones."""
        lap = sequence // self.size
        return ring.slot(sequence).flag == (lap % 2 == 0)

    def initial(self) -> Iterator[Ring]:
        """The ring is empty."""
        yield Ring(
            slots=(Slot(),) * self.size,
            claimed=frozendict(dict.fromkeys(self.writers, -1)),
            read=frozendict(dict.fromkeys(self.readers, -1)),
            consumed=frozendict(dict.fromkeys(self.readers, ())),
        )

    @action(writer=lambda self: self.writers, fairness=Fairness.NONE)
    def begin_write(self, ring: Ring, writer: str) -> Iterator[Ring]:
        """A writer claims the next sequence number, and enters its slot."""
        sequence = ring.next_sequence
        if writer not in ring.accessing and self.is_free(ring, sequence):
            slot = ring.slot(sequence)
            slot = replace(slot, value=sequence, writers=slot.writers | {writer})
            yield replace(
                ring,
                slots=ring.slots_with(sequence, slot),
                claimed=ring.claimed.set(writer, sequence),
                accessing=ring.accessing | {writer},
                next_sequence=sequence + 1,
            )

    @action(writer=lambda self: self.writers, fairness=Fairness.NONE)
    def end_write(self, ring: Ring, writer: str) -> Iterator[Ring]:
        """A writer leaves its slot, and publishes it."""
        if writer in ring.accessing:
            sequence = ring.claimed[writer]
            slot = ring.slot(sequence)
            slot = replace(slot, writers=slot.writers - {writer}, flag=not slot.flag)
            yield replace(
                ring, slots=ring.slots_with(sequence, slot), accessing=ring.accessing - {writer}
            )

    @action(reader=lambda self: self.readers)
    def begin_read(self, ring: Ring, reader: str) -> Iterator[Ring]:
        """A reader enters its next slot, once that is published."""
        sequence = ring.read[reader] + 1
        if reader not in ring.accessing and self.is_published(ring, sequence):
            slot = ring.slot(sequence)
            yield replace(
                ring,
                slots=ring.slots_with(sequence, replace(slot, readers=slot.readers | {reader})),
                consumed=ring.consumed.set(reader, (*ring.consumed[reader], slot.value)),
                accessing=ring.accessing | {reader},
            )

    @action(reader=lambda self: self.readers)
    def end_read(self, ring: Ring, reader: str) -> Iterator[Ring]:
        """A reader leaves its slot, and lets the writers know."""
        if reader in ring.accessing:
            sequence = ring.read[reader] + 1
            slot = ring.slot(sequence)
            yield replace(
                ring,
                slots=ring.slots_with(sequence, replace(slot, readers=slot.readers - {reader})),
                read=ring.read.set(reader, sequence),
                accessing=ring.accessing - {reader},
            )


@always
def no_data_races(ring: Ring) -> bool:
    """A writer is alone in its slot."""
    return all(
        len(slot.writers) <= 1 and not (slot.readers and slot.writers) for slot in ring.slots
    )


def model(*, writers: int = 2, readers: int = 3, size: int = 4, events: int = 10) -> Model:
    """Check a ring of ``size`` slots, until the writers have claimed that many ``events``."""
    disruptor = Disruptor(
        writers=tuple(f"w{number}" for number in range(1, writers + 1)),
        readers=tuple(f"r{number}" for number in range(1, readers + 1)),
        size=size,
    )
    return Model(
        protocol=disruptor,
        properties=(no_data_races,),
        bounds=(Bound(f"events <= {events}", lambda ring: ring.next_sequence <= events),),
    )
