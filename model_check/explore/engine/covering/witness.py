"""Replays the steps of a covering search on global states, with real names and real messages."""

from collections import defaultdict

from paxiom.model_check.explore.engine.covering.classes import MessageClasses
from paxiom.model_check.explore.engine.covering.closures import Closure, Components
from paxiom.model_check.explore.engine.covering.steps import RAISED, LocalSteps, Record, decoded
from paxiom.model_check.explore.engine.tables.outcomes import LOCAL_EVENTS
from paxiom.model_check.explore.result import Violation
from paxiom.model_check.semantics.environment import Deliver, Envelope, Lose
from paxiom.model_check.semantics.global_state import (
    GlobalState,
    Transition,
    observation,
    steps_at,
    violated_by_state,
    violated_by_step,
)
from paxiom.model_check.semantics.trace import ReplayError, Trace


class Witness:
    """Follows a path of stored states with steps of the reference semantics.

    The search only selects among the enabled steps, so no fault in it can produce a false trace.
    """

    def __init__(
        self,
        steps: LocalSteps,
        classes: MessageClasses,
        components: Components,
        initial: GlobalState,
    ) -> None:
        self._steps, self._classes, self._components = steps, classes, components
        self._initial = self._before = self._state = initial
        self._taken = list[Transition]()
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
        """Take the real step that corresponds to ``record``."""
        steps, element = self._steps, self._to_real
        local = steps.local_images[local][element]
        target = (
            record.target if record.flags & RAISED else steps.local_images[record.target][element]
        )
        words = {steps.operation_images[each][element] for each in record.operations}
        if record.event == LOCAL_EVENTS:
            candidates = self._enabled(local)[None]
        else:
            candidates = self._receptions(local, steps.message_images[record.event][element])
        for step in candidates:
            real = decoded(0, steps.tables.encoder.encode(local, step.event, step.outcome))
            if (real.target, real.flags, set(real.operations)) == (target, record.flags, words):
                self._append(step)
                return
        raise ReplayError(f"{steps.model.name}: cannot reproduce step {len(self._taken) + 1}")

    def _enabled(self, local: int) -> defaultdict[Envelope | None, list[Transition]]:
        """Return the enabled steps of a node, by the message that they deliver or lose."""
        enabled = defaultdict[Envelope | None, list[Transition]](list)
        for step in steps_at(self._steps.model, self._state, self._steps.objects.locals[local][0]):
            envelope = step.event.envelope if isinstance(step.event, Deliver | Lose) else None
            enabled[envelope].append(step)
        return enabled

    def _receptions(self, local: int, representative: int) -> list[Transition]:
        """Return the steps of a real message that is equivalent to ``representative``."""
        objects, future, is_fifo = self._steps.objects, self._classes.future, self._steps.is_fifo
        source = objects.envelopes[representative].source
        while True:
            for envelope, found in self._enabled(local).items():
                if envelope is None or (is_fifo and envelope.source != source):
                    continue
                if future(local, objects.envelope(envelope)) == future(local, representative):
                    return found
                if is_fifo:  # the search has dropped this message as dead
                    self._append(found[0])
                    break
            else:
                return []

    def _append(self, step: Transition) -> None:
        if step.pruned_by:
            raise ReplayError(f"{self._steps.model.name}: a step exceeds {step.pruned_by!r}")
        self._taken.append(step)
        self._before, self._state = self._state, step.target or self._state

    def violation(self) -> Violation:
        """Return the violation that the steps end in; raise ReplayError if there is none."""
        model, trace = self._steps.model, Trace(self._initial, tuple(self._taken))
        violated = []
        for last in trace.steps[-1:]:
            if last.outcome.error:
                return Violation.of(None, trace)
            observation(model, last.outcome.local)  # the search has deferred any error in it
            violated += violated_by_step(model, self._before, last)
        if violated := violated or violated_by_state(model, self._state):
            return Violation.of(violated[0], trace)
        raise ReplayError(f"{model.name}: the path of the covering search violates no property")
