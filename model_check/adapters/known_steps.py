"""The steps that an adapter has computed, and the order in which an audit repeats them."""

from collections.abc import Hashable, Iterator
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
        if isinstance(result, Step) and result.state not in self.results:
            self.histories[result.state] = (*self.histories[state], event)
            self.results[result.state] = {}

    def checks(self) -> Iterator[tuple[tuple[Event, ...], Any, Event]]:
        """Yield each known step followed by each known event: a history, its state, and the event.

        Where several steps lead to one state, the search has merged their nodes, and these checks
        test that they behave alike. After the step that first led to a state, they test
        determinism. Every step gets one check before any gets a second, in a fixed pseudorandom
        order, so that a prefix of the checks is a fair sample.
        """
        rng = Random(0)  # noqa: S311 - not for cryptography
        events = {state: rng.sample([*row], len(row)) for state, row in self.results.items()}
        steps = [
            ((*self.histories[state], event), result.state, rng.randrange(len(later)), later)
            for state, row in self.results.items()
            for event, result in row.items()
            if isinstance(result, Step) and (later := events[result.state])
        ]
        rng.shuffle(steps)
        for turn in range(max(map(len, events.values()))):
            for history, state, offset, later in steps:
                if turn < len(later):
                    yield history, state, later[(offset + turn) % len(later)]
