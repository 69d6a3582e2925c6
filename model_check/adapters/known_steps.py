"""The steps that an adapter has computed, and the order in which an audit repeats them.

A search merges nodes whose stored states are equal. The *audit* tests afterwards that such nodes
behave alike: see ``Adapter.audit``.
"""

from collections import defaultdict
from collections.abc import Hashable, Iterator
from itertools import zip_longest
from random import Random
from typing import Any, NamedTuple

from paxiom.impl.protocol import Step


class _Transition[Event: Hashable](NamedTuple):
    """A known step, and the events that an audit may run after it."""

    before: Any
    event: Event
    after: Any
    next_events: list[Event]


class KnownSteps[Event: Hashable]:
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
        samples = [self._sample(stratum, rng) for stratum in self._strata(rng)]
        for checks in zip_longest(*samples):
            yield from filter(None, checks)

    def _events_by_shape(self, state: Any, rng: Random) -> dict[Hashable, list[Event]]:
        """Group the known events of a state, in random order, by the shapes of their results."""
        results = self.results[state]
        groups = defaultdict[Hashable, list[Event]](list)
        for event in rng.sample(list(results), len(results)):
            groups[_shape(state, results[event])].append(event)
        return groups

    def _strata(self, rng: Random) -> list[list[_Transition[Event]]]:
        """Group the known steps by their shape and that of the next event."""
        by_shape = {state: self._events_by_shape(state, rng) for state in self.results}
        strata = defaultdict[Hashable, list[_Transition[Event]]](list)
        for state, groups in by_shape.items():
            for shape, events in groups.items():
                for event in events:
                    step = self.results[state][event]
                    if not isinstance(step, Step):
                        continue
                    for next_shape, next_events in by_shape[step.state].items():
                        transition = _Transition(state, event, step.state, next_events)
                        strata[shape, next_shape].append(transition)
        return list(strata.values())

    def _sample(
        self, stratum: list[_Transition[Event]], rng: Random
    ) -> Iterator[tuple[tuple[Event, ...], Any, Event]]:
        """Yield the checks of a stratum. Every step gets one before any gets a second."""
        rng.shuffle(stratum)
        for turn in range(max(len(transition.next_events) for transition in stratum)):
            for offset, (before, event, after, next_events) in enumerate(stratum):
                if turn < len(next_events):
                    history = *self.histories[before], event
                    yield history, after, next_events[(offset + turn) % len(next_events)]


def _shape(state: Any, result: object) -> Hashable:
    """Classify a result by whether it changes the state, and by the classes of its effects."""
    if not isinstance(result, Step):
        return None
    return result.state == state, *map(type, result.effects)
