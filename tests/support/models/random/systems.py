"""Random transition systems on a few integers, with random fairness, bounds and properties."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from random import Random

from paxiom import Bound, Fairness, Model, Property, Subject, TransitionSystem, action
from paxiom.spec.property import Kind

SIZE = 6  # the number of states
Table = tuple[tuple[int, ...], ...]  # the successors of each state


@dataclass(frozen=True)
class Tabled(TransitionSystem[int]):
    """Four action instances, each with a table of successors."""

    starts: tuple[int, ...]
    tables: tuple[Table, ...]

    def initial(self) -> Iterator[int]:
        yield from self.starts

    @action(i=range(2))
    def weak(self, state: int, i: int) -> Iterator[int]:
        yield from self.tables[i][state]

    @action(fairness=Fairness.STRONG)
    def strong(self, state: int) -> Iterator[int]:
        yield from self.tables[2][state]

    @action(fairness=Fairness.NONE)
    def unfair(self, state: int) -> Iterator[int]:
        yield from self.tables[3][state]


def random_system(seed: int, kind: Kind, *, reverse: bool = False) -> Model:
    """Return a model with a property of a kind, or for every fourth seed with two such properties.

    Every third seed has a bound, and every sixth has two. ``reverse`` yields the same states in the
    other order.
    """
    rng, direction = Random(seed), -1 if reverse else 1  # noqa: S311 - reproducible

    def some(*sizes: int) -> tuple[int, ...]:
        return tuple(rng.choices(range(SIZE), k=rng.choice(sizes)))[::direction]

    def random_property(name: str) -> Property:
        chosen = frozenset(some(1, 2, 4))
        premise = frozenset(some(2, 3))
        forbidden = rng.randrange(SIZE), rng.randrange(SIZE)
        prop = Property(name, "", kind, Subject.NODE, lambda state: state in chosen)
        if kind is Kind.ALWAYS:
            return replace(prop, predicate=lambda state: state != forbidden[0])
        if kind is Kind.STEP:
            return replace(prop, predicate=lambda *step: step != forbidden)
        if kind is Kind.LEADS_TO:
            return replace(prop, after=lambda state: state in premise)
        return prop

    starts = some(1, 2)
    tables = tuple(tuple(some(0, 0, 0, 1, 1, 2) for _ in range(SIZE)) for _ in range(4))
    properties = [random_property("p")]
    if seed % 4 == 0:
        properties.append(random_property("q"))
    later_states = [state for state in range(SIZE) if state not in starts]
    bounds = []
    if seed % 3 == 0:
        bounds.append(Bound("inside", lambda state: state != later_states[0]))
    if seed % 6 == 0:
        bounds.append(Bound("also inside", lambda state: state != later_states[-1]))
    return Model(
        protocol=Tabled(starts, tables), properties=tuple(properties), bounds=tuple(bounds)
    )
