"""Taking one step at a time. Runs, replays, random schedules and ``explore`` all step this way."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace

from paxiom.impl.names import NodeId
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.unbounded import LONG, unbounded
from paxiom.model_check.semantics.declarations import Event, Outcome
from paxiom.model_check.semantics.evaluation import satisfied, violated_by_step
from paxiom.model_check.semantics.global_state import booted, steps_at
from paxiom.model_check.semantics.gst import allows_gst, reconnected, state_at_gst
from paxiom.model_check.semantics.states import GlobalState, Transition
from paxiom.model_check.semantics.trace import Trace, same_step
from paxiom.spec.property import Kind, Property


@dataclass(frozen=True, slots=True)
class Synchronous:
    """The phase after GST, and its state at a cursor.

    After GST, a cursor takes its steps in ``Model.reconnected``, which knows nothing of synchrony.
    It offers a step only if ``model`` allows the same step in ``state``.
    """

    model: Model
    state: GlobalState


@dataclass(frozen=True, slots=True, eq=False)
class Cursor:
    """A trace, and what may follow it. It is immutable, so branching costs nothing.

    Attributes:
        model: The model whose steps are taken; after GST, that is ``Model.reconnected``.
        trace: The steps so far.
        state: The last state; if a handler raised, the state in which it was called.
        previous: The cursor before the last step, or before GST if that came last.
        synchronous: From GST on, ``Model.after_gst`` with its state; before GST, None.
    """

    model: Model
    trace: Trace
    state: GlobalState
    previous: Cursor | None = None
    synchronous: Synchronous | None = None

    @classmethod
    def start(cls, model: Model, boots: Sequence[Outcome]) -> Cursor:
        """Return the cursor after one outcome of ``start`` for each node."""
        state = booted(model, boots)
        return cls(model, Trace(state, ()), state)

    @property
    def has_raised(self) -> bool:
        """Whether the last handler raised, so that no step follows."""
        return bool(self.trace.steps) and self.trace.steps[-1].target is None

    @property
    def is_beyond_bounds(self) -> bool:
        """Whether the last step violates a property beyond a bound, so that no step follows."""
        return bool(self.trace.steps and self.trace.steps[-1].violates_beyond)

    def steps(
        self, node: NodeId | None = None, only: Callable[[Event], bool] | None = None
    ) -> Iterator[Transition]:
        """Yield the enabled steps of one node or of all, and those that a bound prunes."""
        if self.has_raised or self.is_beyond_bounds:
            return
        for position, candidate in enumerate(self.model.nodes):
            if node in (None, candidate):
                for step in steps_at(self.model, self.state, position, only):
                    if self.synchronous is None or self._synchronous_step(step):
                        yield step

    def after(self, step: Transition) -> Cursor:
        """Take one of ``steps`` that is not pruned."""
        trace = replace(self.trace, steps=(*self.trace.steps, step))
        synchronous = self.synchronous
        if synchronous:
            counterpart = self._synchronous_step(step)
            if counterpart and counterpart.target:
                synchronous = Synchronous(synchronous.model, counterpart.target)
        return Cursor(self.model, trace, step.target or self.state, self, synchronous)

    def stabilized(self) -> Cursor | None:
        """Let GST occur now; return None if the model does not allow that."""
        model = self.model
        state = self.state
        if not model.after_gst or self.synchronous or self.has_raised or self.is_beyond_bounds:
            return None
        if not allows_gst(model, state):
            return None
        return Cursor(
            unbounded(model.reconnected, LONG),
            replace(self.trace, gst=len(self.trace)),
            reconnected(model, state),
            self,
            Synchronous(unbounded(model.after_gst, LONG), state_at_gst(model, state)),
        )

    def violated(self, is_chosen: Callable[[str], bool] = lambda _: True) -> list[Property]:
        """Return the chosen invariants that the last state violates, then the action properties."""
        if self.has_raised:
            return []
        model = self.synchronous.model if self.synchronous else self.model
        chosen = [prop for prop in model.properties if is_chosen(prop.name)]
        if self.is_beyond_bounds:
            return [prop for prop in chosen if prop in self.trace.steps[-1].violates_beyond]
        violated = [
            prop
            for prop in chosen
            if prop.kind is Kind.ALWAYS and not satisfied(model, self.state, prop)
        ]
        previous = self.previous
        reads_steps = any(prop.kind is Kind.STEP for prop in chosen)
        if reads_steps and previous and len(previous.trace) < len(self.trace):
            by_step = violated_by_step(model, previous.state, self.trace.steps[-1])
            violated += [prop for prop in by_step if prop in chosen]
        return violated

    def _synchronous_step(self, step: Transition) -> Transition | None:
        assert self.synchronous
        return same_step(self.synchronous.model, self.synchronous.state, step)
