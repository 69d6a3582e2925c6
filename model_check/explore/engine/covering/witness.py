"""Turns the steps of a covering search into moves with real names and real messages."""

from collections.abc import Iterable, Sequence

from paxiom.model_check.explore.engine.covering.classes import MessageClasses
from paxiom.model_check.explore.engine.covering.closures import Closure, Components
from paxiom.model_check.explore.engine.covering.path import Move
from paxiom.model_check.explore.engine.covering.steps import (
    LOST,
    RAISED,
    LocalSteps,
    Record,
    decoded,
)
from paxiom.model_check.explore.engine.tables.outcomes import LOCAL_EVENTS
from paxiom.model_check.semantics.environment import (
    Deliver,
    Event,
    Lose,
    Outcome,
    cached_outcomes,
    local_events,
)


class Witness:
    """Follows a path of stored states, and keeps the messages that are really in flight."""

    def __init__(
        self,
        steps: LocalSteps,
        classes: MessageClasses,
        components: Components,
        starts: Sequence[Outcome],
    ) -> None:
        self._steps, self._classes, self._components = steps, classes, components
        self.moves = list[Move]()
        self._flight = [envelope for boot in starts for envelope in boot.sent]
        self._permutations = [*steps.elements]
        self._to_real = 0  # the element that maps the current stored state to the real one

    def rename(self, element: int) -> None:
        """Account for the search's having replaced the current state by one of its images."""
        pairs = zip(self._permutations[element], self._permutations[self._to_real], strict=True)
        self._to_real = self._steps.elements[tuple(real for _, real in sorted(pairs))]

    def take(self, closure: Closure, member: int, last: Record | None = None) -> None:
        """Take the silent steps that lead to a member of a closure, and then ``last``."""
        edges = [(member, last)] if last else []
        while edge := closure.members[member]:
            edges.append(edge)
            member = edge[0]
        for source, record in reversed(edges):
            self._step(self._components.local_of(source), record)

    def _step(self, local: int, record: Record) -> None:
        steps, element = self._steps, self._to_real
        local = steps.local_images[local][element]
        node, state = steps.model.nodes[steps.objects.locals[local][0]], steps.state(local)
        events: Iterable[Event] = ()
        if record.event == LOCAL_EVENTS:
            events = local_events(steps.model, state)
        else:
            message = self._real_message(local, steps.message_images[record.event][element])
            events = [(Lose if record.flags & LOST else Deliver)(steps.objects.envelopes[message])]
        target = (
            record.target if record.flags & RAISED else steps.local_images[record.target][element]
        )
        words = {steps.operation_images[each][element] for each in record.operations}
        for event in events:
            for outcome in cached_outcomes(steps.model, node, state, event):
                real = decoded(record.event, steps.tables.encoder.encode(local, event, outcome))
                if (real.target, real.flags, set(real.operations)) == (target, record.flags, words):
                    self.moves.append(Move(node, event, outcome))
                    self._flight += outcome.sent
                    return
        raise AssertionError(f"{node} has no step like {record} in {state}")

    def _real_message(self, local: int, representative: int) -> int:
        """Receive a message in flight that is equivalent to ``representative``."""
        steps, future = self._steps, self._classes.future
        wanted = steps.objects.envelopes[representative]
        for envelope in [each for each in self._flight if each.to == wanted.to]:
            if steps.is_fifo and envelope.source != wanted.source:
                continue
            message = steps.objects.envelope(envelope)
            if future(local, message) == future(local, representative):
                if not self._components.duplicates:
                    self._flight.remove(envelope)
                return message
            if steps.is_fifo:  # the search has dropped this message as dead
                event = Deliver(envelope)
                discarded = cached_outcomes(steps.model, wanted.to, steps.state(local), event)[0]
                self.moves.append(Move(wanted.to, event, discarded))
                self._flight.remove(envelope)
        raise AssertionError(f"no message like {wanted} is in flight")
