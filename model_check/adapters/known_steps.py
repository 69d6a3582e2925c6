"""The steps that an adapter has computed, and the order in which an audit repeats them."""

from collections import defaultdict
from collections.abc import Hashable, Iterator
from itertools import zip_longest
from random import Random
from typing import Any, Generic, TypeVar

from paxiom.impl.protocol import Step

Event = TypeVar("Event", bound=Hashable)


class KnownSteps(Generic[Event]):
    """The result of each event in each stored state. The state None is a node before its boot.

    Attributes:
        results: For each state and event, a Step, or any other value if no state follows.
        histories: For each state, the events that first led to it, beginning with a boot.
    """

    def __init__(self) -> None:
        self.results: dict[Any, dict[Event, object]] = {None: {}}
        self.histories: dict[Any, tuple[Event, ...]] = {None: ()}

    def add(self, state: Any, event: Event, result: object) -> None:
        """Record the result of an event, including its choices, in a known state."""
        self.results[state][event] = result
        if isinstance(result, Step):
            self.enter(result.state, (*self.histories[state], event))

    def enter(self, state: Any, history: tuple[Event, ...]) -> None:
        """Record a state, unless it is known."""
        if state not in self.results:
            self.histories[state] = history
            self.results[state] = {}

    def checks(self) -> Iterator[tuple[tuple[Event, ...], Any, Event]]:
        """Yield each known step followed by each known event: a history, its state, and the event.

        Where several steps lead to one state, the search has merged their nodes, and these checks
        test that they behave alike. After the step that first led to a state, they test
        determinism.

        An audit runs only the first checks, so their order is a stratified sample with a fixed
        seed. Most events are ignored, and would crowd out the rest of a uniform sample. There is
        a stratum for each pair of a step's :func:`_shape` and the next event's.
        """
        rng = Random(0)  # noqa: S311 - not for cryptography
        by_shape = {state: defaultdict[Hashable, list[Event]](list) for state in self.results}
        for state, row in self.results.items():
            for event in rng.sample([*row], len(row)):
                by_shape[state][_shape(state, row[event])].append(event)
        strata = defaultdict[Hashable, list[tuple[Any, Event, Any, list[Event]]]](list)
        for state, shapes in by_shape.items():
            for shape, events in shapes.items():
                for event in events:
                    if isinstance(step := self.results[state][event], Step):
                        for later_shape, later in by_shape[step.state].items():
                            strata[shape, later_shape].append((state, event, step.state, later))
        for checks in zip_longest(*(self._sample(each, rng) for each in strata.values())):
            yield from filter(None, checks)

    def _sample(
        self, steps: list[tuple[Any, Event, Any, list[Event]]], rng: Random
    ) -> Iterator[tuple[tuple[Event, ...], Any, Event]]:
        """Yield the checks of a stratum. Every step gets one before any gets a second."""
        rng.shuffle(steps)
        for turn in range(max(len(later) for *_, later in steps)):
            for offset, (before, event, after, later) in enumerate(steps):
                if turn < len(later):
                    history = *self.histories[before], event
                    yield history, after, later[(offset + turn) % len(later)]


def _shape(state: Any, result: object) -> Hashable:
    """Classify a result by whether it changes the state, and by the classes of its effects."""
    if not isinstance(result, Step):
        return None
    return result.state == state, *map(type, result.effects)
