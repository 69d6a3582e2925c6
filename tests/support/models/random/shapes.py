"""Random transition systems whose variables change their shape, and a bare search of any system."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from random import Random
from typing import Any, NamedTuple

from frozendict import frozendict

from paxiom import Model, TransitionSystem, action
from paxiom.spec.property import Kind

MAX_ITEMS = 2


@dataclass(frozen=True)
class Pair:
    """Two variables."""

    left: Any = frozenset()
    right: Any = frozendict()


@dataclass(frozen=True)
class Twin(Pair):
    """Another class with the same fields."""


class Tagged(NamedTuple):
    """It equals no plain tuple of these systems."""

    tag: str
    content: Any


def toggled(value: Any, item: Any) -> Any:
    """Add an item to a collection, or remove it."""
    if type(value) is frozenset:
        return value ^ {item}
    if type(value) is frozendict:
        return value.delete(item) if item in value else value.set(item, frozenset([item]))
    return (*value, item)[-MAX_ITEMS:] if type(value) is tuple else value


CHANGES: tuple[Callable[[Any, Any], Any], ...] = (
    *(toggled,) * 5,
    lambda _, item: item,
    lambda _, item: Pair(item, None),
    lambda _, item: Tagged("tag", item),
    lambda *_: (),
    lambda *_: frozendict(),
    lambda *_: frozenset(),
)


@dataclass(frozen=True)
class Reshaping(TransitionSystem[Pair]):
    """Each rule names a variable, a change, and an item."""

    rules: tuple[tuple[str, int, Any], ...]

    def initial(self) -> Iterator[Pair]:
        yield Pair()

    @action
    def change(self, state: Pair) -> Iterator[Pair]:
        for name, how, item in self.rules:
            yield replace(state, **{name: CHANGES[how](getattr(state, name), item)})

    @action
    def copy(self, state: Pair) -> Iterator[Pair]:
        yield Twin(state.right, state.right)


def reshaping(seed: int) -> Model:
    """Return a model without properties."""
    rng = Random(seed)  # noqa: S311 - reproducible
    items = None, 1_000, "text", frozenset("ab")
    rules = tuple(
        (rng.choice(["left", "right"]), rng.randrange(len(CHANGES)), rng.choice(items))
        for _ in range(rng.randint(6, 10))
    )
    return Model(protocol=Reshaping(rules), properties=())


class Bare(NamedTuple):
    """The counts of the whole graph, and whether every property is true of it."""

    states: int
    transitions: int
    holds: bool


def bare_search(model: Model) -> Bare:
    """Visit the states within the bounds, with nothing but a set."""
    system: Any = model.protocol
    states = set(system.initial())
    pending = [*states]
    steps = set()
    while pending:
        state = pending.pop()
        for instance in system.timers(state):
            for step in system.fire(state, instance):
                if all(bound.within(step.state) for bound in model.bounds):
                    steps.add((state, instance, step.state))
                    pending += {step.state} - states
                    states.add(step.state)
    holds = True
    for prop in model.properties:
        if prop.kind is Kind.STEP:
            holds &= all(prop.predicate(before, after) for before, _, after in steps)
        else:
            holds &= (all if prop.kind is Kind.ALWAYS else any)(map(prop.predicate, states))
    return Bare(len(states), len(steps), holds)
