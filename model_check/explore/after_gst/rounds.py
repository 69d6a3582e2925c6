"""Renumbers unbounded rounds in codes, and tests that the model depends only on their order.

reduction/unbounded_rounds.py has the argument. It compares each global state with its
representative. But a step reads only one node, so that comparison succeeds if it succeeds for each
node alone, if no step lowers the lowest current round, and if the properties agree. This module
tests those conditions, once for each distinct input. Where one fails, it leaves the decision and
the message to the comparison of global states. The probes of higher rounds likewise run once for
each input.
"""

from collections.abc import Hashable, Iterable
from functools import cache, partial
from typing import Any, NamedTuple

from paxiom.model_check.explore.after_gst.behaviour import behaviour
from paxiom.model_check.explore.after_gst.tables import (
    BUDGETS,
    DEFERRED,
    HISTORY,
    NODES,
    Code,
    Move,
    Numbering,
    Tables,
)
from paxiom.model_check.explore.after_gst.views import Case, Reading, Views
from paxiom.model_check.explore.reduction.round_probes import Probes
from paxiom.model_check.explore.reduction.unbounded_rounds import Images, States, new_rounds
from paxiom.model_check.semantics.declarations import Event
from paxiom.model_check.semantics.interning import canonical
from paxiom.model_check.semantics.outcomes import cached_outcomes
from paxiom.model_check.semantics.queries import current_round
from paxiom.model_check.semantics.rounds import rounds_in, with_rounds


class Spread(NamedTuple):
    """What the rounds of a state imply. ``renumbering`` stands for its images and ``lowest``."""

    lowest: int | None  # the lowest current round of any running node
    is_beyond: bool  # whether they are further apart than max_gap allows
    renumbering: int


class Rounds:
    """Normalizes the codes of a model with ``rounds=``."""

    def __init__(self, tables: Tables, views: Views, states: States) -> None:
        assert tables.model.rounds
        self.model = tables.model
        self._rounds = tables.model.rounds
        self._tables = tables
        self._views = views
        self._states = states
        self._probes = Probes(self.model, self._rounds)
        self._probed: set[Hashable] = set()
        self._renumberings = Numbering[tuple[Images, int | None]]()
        self._rounds_in = cache(rounds_in)
        self._with_rounds = cache(self._find_with_rounds)
        self._in_part = cache(self._find_in_part)
        self._in_messages = cache(self._find_in_messages)
        self._spread = cache(self._find_spread)
        self._part = cache(self._renumbered_part)
        self._messages = cache(self._renumbered_messages)
        self._has_equal_values = cache(self._find_has_equal_values)
        self._delivers_alike = cache(self._find_delivers_alike)
        self._is_alike = cache(self._find_is_alike)
        self._probe_part = cache(self._find_probe_part)
        self._hides_rounds = cache(self._find_hides_rounds)

    def spread(self, code: Code) -> Spread:
        """Return what the rounds of a state imply."""
        return self._spread(self._in_messages(code[DEFERRED]), *map(self._in_part, code[NODES]))

    def _find_in_messages(self, messages: int) -> frozenset[int]:
        return frozenset[int]().union(*map(self._rounds_in, self._tables.envelopes_in(messages)))

    def _find_in_part(self, part: int) -> tuple[frozenset[int], int | None]:
        """Return the rounds in a part, and the current round of its node."""
        number, inbox = self._tables.parts.by_number[part]
        local = self._tables.local_state(number)
        return self._rounds_in(local) | self._in_messages(inbox), current_round(self.model, local)

    def _find_spread(
        self, deferred: frozenset[int], *parts: tuple[frozenset[int], int | None]
    ) -> Spread:
        rounds = deferred.union(*(rounds for rounds, _ in parts))
        lowest = min((current for _, current in parts if current is not None), default=None)
        is_beyond = lowest is not None and max(rounds, default=0) - lowest > self._rounds.max_gap
        images = new_rounds(rounds, lowest, self._rounds.period)
        return Spread(lowest, is_beyond, self._renumberings[images, lowest])

    # Renumbering.

    def checked_representative(self, code: Code, view: int) -> Code:
        """Return the representative of a state; raise ModelError unless the two behave alike."""
        renumbering = self.spread(code).renumbering
        image = (
            *[self._part(part, renumbering) for part in code[NODES]],
            code[HISTORY],
            code[BUDGETS],
            self._messages(code[DEFERRED], renumbering),
        )
        if image != code and not (
            self._has_equal_values(view, self._views.of(image))
            and self._steps_alike(code, image, renumbering)
        ):
            self._states.checked_representative(self._tables.decode(code))
        return image

    def _renumbered(self, renumbering: int, value: Any) -> Any:
        """Renumber a value of a state or of its successors, and raise KeyError if it cannot be.

        A step may start a round above the lowest current one, which is shifted as that one is.
        """
        images, lowest = self._renumberings.by_number[renumbering]
        known = {0: 0} | dict(images)

        def image(number: int) -> int:
            if number in known or lowest is None or number < lowest:
                return known[number]
            return number + known[lowest] - lowest

        return self._with_rounds(
            value, tuple([(old, image(old)) for old in self._rounds_in(value)])
        )

    def _without_tallies(self, value: Any) -> Any:
        return self._with_rounds(value, tuple([(same, same) for same in self._rounds_in(value)]))

    def _find_with_rounds(self, value: Hashable, images: Images) -> Any:
        return canonical(self.model, with_rounds(value, dict(images).__getitem__))

    def _renumbered_messages(self, messages: int, renumbering: int) -> int:
        tables = self._tables
        renumbered = map(partial(self._renumbered, renumbering), tables.envelopes_in(messages))
        return tables.message_list(map(tables.envelopes.__getitem__, renumbered))

    def _renumbered_part(self, part: int, renumbering: int) -> int:
        tables = self._tables
        number, inbox = tables.parts.by_number[part]
        position, local = tables.locals.by_number[number]
        image = tables.local(position, self._renumbered(renumbering, local))
        return tables.parts[image, self._messages(inbox, renumbering)]

    # Comparing a state with its representative.

    def _find_has_equal_values(self, view: int, other: int) -> bool:
        views = self._views
        first = views.numbers.by_number[view]
        second = views.numbers.by_number[other]
        return all(case.value(first) == case.value(second) for case in views.cases)

    def _steps_alike(self, code: Code, image: Code, renumbering: int) -> bool:
        """Whether the steps of each node are those of the representative, once renumbered."""
        tables = self._tables
        if self.model.drops_only_stale:  # a step then also reads the nodes that it sends to
            return False
        if not all(self._delivers_alike(part, renumbering) for part in code[NODES]):
            return False
        if any(map(tables.deliveries, code[NODES])):
            return True
        events = tables.idle_events(tables.idle_code(code))
        expected = tables.idle_events(tables.idle_code(image))
        return all(
            self._are_alike(tables.local_of(part), own, renumbering)
            and set(map(partial(self._renumbered, renumbering), own)) == set(theirs)
            for part, own, theirs in zip(code[NODES], events, expected, strict=True)
        )

    def _find_delivers_alike(self, part: int, renumbering: int) -> bool:
        tables = self._tables
        local = tables.local_state(tables.local_of(part))
        current = current_round(self.model, local)
        images, _ = self._renumberings.by_number[renumbering]
        expected = current and dict(images).get(current, -1)
        if current_round(self.model, self._renumbered(renumbering, local)) != expected:
            return False
        return self._are_alike(tables.local_of(part), tables.network_events(part), renumbering)

    def _are_alike(self, local: int, events: Iterable[Event], renumbering: int) -> bool:
        try:
            return all(self._is_alike(local, event, renumbering) for event in events)
        except KeyError:  # a new round lies in a gap that was closed
            return False

    def _find_is_alike(self, number: int, event: Event, renumbering: int) -> bool:
        """Whether an event commutes with a renumbering, and does not lower the lowest round."""
        model = self.model
        position, local = self._tables.locals.by_number[number]
        node = model.nodes[position]
        _, lowest = self._renumberings.by_number[renumbering]
        for outcome in cached_outcomes(model, node, local, event):
            current = current_round(model, outcome.local)
            if current is not None and (lowest is None or current < lowest):
                return False
        renumbered = partial(self._renumbered, renumbering)
        got = behaviour(model, node, renumbered(local), renumbered(event), self._without_tallies)
        return behaviour(model, node, local, event, renumbered) == got

    # Probing higher rounds.

    def probe_state(self, code: Code, view: int) -> None:
        """Raise ModelError unless all the states that a state represents behave alike."""
        tables = self._tables
        if any(map(self._hides_rounds, code[NODES])):
            self._states.probe(tables.decode(code))  # this raises the error
        lowest = self.spread(code).lowest
        if lowest == 0:  # the state represents only itself
            return
        for part in code[NODES]:
            self._probe_part(part, lowest)
        if not any(map(tables.deliveries, code[NODES])):
            idle_code = tables.idle_code(code)
            if self._is_new(idle_code):
                for part, events in zip(code[NODES], tables.idle_events(idle_code), strict=True):
                    self._probe_events(part, events, lowest)
        if self._is_new(view, lowest):
            numbers = self._views.numbers.by_number[view]
            for case in self._views.cases:
                self._probe_case(case, case.read(numbers), lowest, code)

    def probe_step(self, move: Move, codes: tuple[Code, Code], views: tuple[int, int]) -> None:
        """Do the same for the action properties and the monitor, in a step between two states."""
        if move.record is not None and self._rounds_in(move.step.outcome.monitor_events):
            self._states.successors(self._tables.decode(codes[0]))  # this raises the error
        cases = self._views.step_cases[move.position]
        lowest = self.spread(codes[0]).lowest if cases else 0
        if lowest != 0 and self._is_new(views, move.position, lowest):
            before, after = map(self._views.numbers.by_number.__getitem__, views)
            for case in cases:
                self._probe_case(case, case.read(before) + case.read(after), lowest, *codes)

    def _find_hides_rounds(self, part: int) -> bool:
        local = self._tables.local_state(self._tables.local_of(part))
        return bool(current_round(self.model, local)) and not self._rounds_in(local)

    def _find_probe_part(self, part: int, lowest: int | None) -> None:
        self._probe_events(part, self._tables.network_events(part), lowest)

    def _probe_events(self, part: int, events: Iterable[Event], lowest: int | None) -> None:
        position, local = self._tables.locals.by_number[self._tables.local_of(part)]
        self._probes.check_node(self.model.nodes[position], local, events, lowest)

    def _probe_case(self, case: Case, reading: Reading, lowest: int | None, *codes: Code) -> None:
        if self._is_new(id(case.prop), reading, lowest, None):
            tables = self._tables
            parts = (code[position] for code in codes for position in case.group)
            nodes = [tables.local_state(tables.local_of(part)) for part in parts]
            history = tables.histories.by_number[codes[0][HISTORY]]
            self._probes.check_property(case.prop, nodes, history, lowest)

    def _is_new(self, *key: Hashable) -> bool:
        """Record that an input is probed, and return whether that is new."""
        if key in self._probed:
            return False
        self._probed.add(key)
        return True
