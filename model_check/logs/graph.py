"""The states of the whole system, and the runs through them that explain some lines.

A state here has no history variable, since no step depends on that. The properties are checked
afterwards, when the reference semantics repeats the run that was found.
"""

from abc import ABC, abstractmethod
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import cache, cached_property
from itertools import count, takewhile
from typing import Any, NamedTuple

from paxiom.model_check.explore.transition_systems.actions import RAISES
from paxiom.model_check.logs.order import Logs, Positions
from paxiom.model_check.logs.reading import Line
from paxiom.model_check.logs.steps import Local, Move, NodeSteps, Steps, SystemSteps
from paxiom.model_check.model.environment import Delivery
from paxiom.model_check.semantics.budgets import Budgets
from paxiom.model_check.semantics.channels import add_messages, channels_of, consume, envelopes_of
from paxiom.model_check.semantics.declarations import Deliver, Envelope, Lose
from paxiom.model_check.semantics.global_state import initial_states, transition
from paxiom.model_check.semantics.interning import in_order
from paxiom.model_check.semantics.purity.calls import polled
from paxiom.model_check.semantics.states import Flight, GlobalState, Transition
from paxiom.model_check.semantics.timing import without_discarded

MAX_FLIGHT = 32  # messages; beyond that, a run forgets the old ones
RECENT = 10  # the lines whose messages it then keeps
NEWEST = 6  # the messages that it keeps during a long repetition
MAX_WHOLE = 200  # steps; a longer trace has only the messages that it delivers


@dataclass(slots=True, eq=False)
class Point:
    """The end of a run, with the way there.

    Attributes:
        state: The last state, or None if the run ends within a step, or with an exception.
        level: The number of lines that the run explains, in all logs together.
        move: The last step, or None if the run has none.
        lines: The lines that this step explains.
    """

    state: Any
    positions: Positions
    level: int = 0
    previous: Point | None = field(default=None, repr=False)
    move: Move | None = None
    lines: tuple[Line, ...] = ()

    @property
    def rank(self) -> tuple[int, bool]:
        """A key that is higher if a run explains more lines, or as many and can go on."""
        return self.level, self.state is not None

    def backwards(self) -> Iterator[Point]:
        """Yield the points of the run, from this one to the initial state."""
        point: Point | None = self
        while point:
            yield point
            point = point.previous

    def last_advance(self, log: int) -> Point:
        """Return the point after the run's last line in a log, or else its first point."""
        return next(
            point
            for point in self.backwards()
            if not point.previous or point.previous.positions[log] < self.positions[log]
        )

    def raising(self, move: Move) -> Point:
        """Return the run that ends with a move that raises an exception."""
        return Point(None, self.positions, self.level, self, move)

    def moves(self) -> Iterator[Move]:
        """Yield the moves of the run, from the last to the first."""
        return (point.move for point in self.backwards() if point.move)

    def run(self) -> list[Point]:
        """Return the points of the run, from the initial state to this one."""
        return list(self.backwards())[::-1]


class Graph(ABC):
    """The states of a model without bounds, and the moves between them."""

    def __init__(self, steps: Steps) -> None:
        self.steps = steps
        self.model = steps.model

    @cached_property
    def initial(self) -> dict[Any, GlobalState]:
        """The distinct initial states, each with its form in the reference semantics."""
        return {self._state_of(start): start for start in polled(initial_states(self.model))}

    @abstractmethod
    def _state_of(self, start: GlobalState) -> Any:
        """Convert an initial state."""

    @abstractmethod
    def moves(self, state: Any) -> Iterable[Move]:
        """Return the enabled moves, in an order that no hash seed affects."""

    @abstractmethod
    def after(self, state: Any, move: Move) -> Any:
        """Return the state after a move that does not raise."""

    @abstractmethod
    def repeated(self, initial: GlobalState, moves: list[Move]) -> Iterator[Transition]:
        """Yield the steps of a run in the reference semantics."""

    def moves_at(self, state: Any, node: int, event: Any) -> Iterable[Move]:
        """Return the enabled moves of one event, at the node with some position."""
        return (move for move in self.moves(state) if move.event == event)

    def owes(self, point: Point) -> bool:
        """Whether a run has a fault that no line has shown yet."""
        return False

    def forgetful(self, point: Point) -> Point:
        """Return the point without its old messages, if it has many and they block no others."""
        return point

    def mindful(self, point: Point, lines: int) -> Point:
        """Return the point with the messages that it has forgotten during its last ``lines``."""
        return point

    def quiet(self, point: Point) -> Point:
        """Return the point with only its newest messages, if it has many that block no others."""
        return point

    def starts(self, logs: Logs) -> list[Point]:
        """Return the runs without a step."""
        return [Point(state, logs.start) for state in self.initial]

    def taking(self, point: Point, move: Move, logs: Logs, due: Sequence[int]) -> Iterator[Point]:
        """Yield the points to which a move leads, if its first line is in one of the logs ``due``.

        A step that logs several lines also leads to a point after each of the first ones.
        """
        entries = move.entries
        ways = (
            logs.explained_by(entries, point.positions, due) if entries else [(point.positions, ())]
        )
        for positions, lines in ways:
            if self.has_signs(point, move, logs, positions, len(lines)):
                state = self.after(point.state, move) if len(lines) == len(entries) else None
                yield Point(state, positions, point.level + len(lines), point, move, lines)

    def has_signs(
        self, point: Point, move: Move, logs: Logs, positions: Positions, done: int
    ) -> bool:
        """Whether the lines from ``positions`` on may show each fault, after ``done`` entries."""
        return True


class SystemGraph(Graph):
    """The graph of a transition system. A state is a :class:`Local`."""

    steps: SystemSteps

    def _state_of(self, start: GlobalState) -> Local:
        return self.steps.local(0, start.locals[0].state, self.steps.limits)

    def moves(self, state: Local) -> Iterable[Move]:
        """Return the enabled moves."""
        return self.steps.own(state)

    def after(self, state: Local, move: Move) -> Local | None:
        """Return the target of a move."""
        return move.target

    def repeated(self, initial: GlobalState, moves: list[Move]) -> Iterator[Transition]:
        """Yield the steps of a run in the reference semantics. Each distinct move is taken once."""

        @cache
        def repeat(move: Move) -> Transition:
            after = move.target.state if move.target else RAISES
            (step,) = self.steps.actions.retrace(move.source.state, [(move.event, after)]).steps
            return step

        return map(repeat, moves)


class State(NamedTuple):
    """A state of a model with nodes."""

    locals: tuple[Local, ...]
    flight: Flight
    budgets: Budgets
    heartbeats: frozenset[Envelope] = frozenset()  # only heartbeats.py has any


class NodeGraph(Graph):
    """The graph of a model with nodes. A state is a :class:`State`.

    Most messages of a long run are never delivered, or may be delivered again at any time. With all
    of them in flight, each step would cost more than the one before. An unordered network may delay
    a message forever, so a run can leave out the old ones, and is still a run of the model.
    """

    steps: NodeSteps

    def __init__(self, steps: NodeSteps) -> None:
        super().__init__(steps)
        self.is_ordered = self.model.network.delivery is Delivery.FIFO
        self._channels = channels_of(self.model)
        self._ages: dict[Envelope, int] = {}  # the lower, the later it was first seen
        self._counter = count()

    def _state_of(self, start: GlobalState) -> State:
        steps = self.steps
        locals_ = (steps.local(*pair, steps.limits) for pair in enumerate(start.locals))
        return State(tuple(locals_), start.flight, start.budgets)

    def moves(self, state: State) -> Iterator[Move]:
        """Yield the enabled moves. The newest messages come first, as the likeliest ones."""
        nodes = self.model.nodes
        waiting = [sent for node in nodes for sent in self._channels.next_to(state.flight, node)]
        for envelope in self.newest_first(waiting):
            for move in self._received(state, envelope):
                if self._is_useful(state, move):
                    yield move
        for local in state.locals:
            for move in self.steps.own(local):
                if self._is_useful(state, move):
                    yield move

    def moves_at(self, state: State, node: int, event: Any) -> Iterable[Move]:
        """Return the enabled moves of one event, at the node with some position."""
        moves: Iterable[Move] = ()
        if not isinstance(event, Deliver | Lose):
            moves = self.steps.own(state.locals[node])
        elif self._channels.is_next(state.flight, event.envelope):
            moves = self._received(state, event.envelope)
        return (move for move in moves if move.event == event and self._is_useful(state, move))

    def _received(self, state: State, envelope: Envelope) -> tuple[Move, ...]:
        return self.steps.received(state.locals[self.model.nodes.index(envelope.to)], envelope)

    def newest_first(self, envelopes: Sequence[Envelope]) -> list[Envelope]:
        """Sort messages by when a search first met them."""
        if new := [envelope for envelope in envelopes if envelope not in self._ages]:
            for envelope in reversed(in_order(self.model, new)):
                self._ages[envelope] = -next(self._counter)
        return sorted(envelopes, key=self._ages.__getitem__)

    def _is_useful(self, state: State, move: Move) -> bool:
        """Whether a move is enabled, and does more than take a message that blocks no other."""
        if move.outcome.budget_ops:
            return state.budgets.spend(move.outcome.budget_ops) is not None
        return self.is_ordered or move.target is not move.source or bool(move.entries or move.sent)

    def after(self, state: State, move: Move) -> State:
        """Return the state after a move that does not raise."""
        budgets = state.budgets.spend(move.outcome.budget_ops)
        assert budgets
        locals_ = _locals_after(state, move)
        flight = self._flight_after(state.flight, move)
        if self.model.rounds:
            states = tuple(local.state for local in locals_)
            flight = without_discarded(
                self.model, GlobalState(states, flight, None, budgets)
            ).flight
        return State(locals_, flight, budgets)

    def _flight_after(self, flight: Flight, move: Move) -> Flight:
        if move.taken and self._channels.is_next(flight, move.taken):  # it may be forgotten
            flight = consume(self.model, flight, move.event, move.outcome)
        return add_messages(self.model, flight, move.sent)

    def owes(self, point: Point) -> bool:
        """Whether a run has a fault that no line has shown yet."""
        return any(local.owes for local in _locals_at(point))

    def has_signs(
        self, point: Point, move: Move, logs: Logs, positions: Positions, done: int
    ) -> bool:
        """Whether the lines from ``positions`` on may show each fault, after ``done`` entries."""
        signs = [local.owes for local in _locals_after(point.state, move) if local.owes]
        signs += ((move.entries[at],) for at in move.signs if at >= done)
        return all(logs.may_show(sign, positions) for sign in signs)

    def forgetful(self, point: Point) -> Point:
        """Keep only the messages of the last lines, if there are many."""
        if len(point.state.flight) <= MAX_FLIGHT:
            return point
        return self._with_flight(point, RECENT, keeps_earlier=False)

    def mindful(self, point: Point, lines: int) -> Point:
        """Return the point with the messages that it has forgotten during its last ``lines``."""
        return self._with_flight(point, lines, keeps_earlier=True)

    def quiet(self, point: Point) -> Point:
        """Return the point with only its newest messages, if it has many that block no others."""
        newest = set(self.newest_first(envelopes_of(self.model, point.state.flight))[:NEWEST])
        flight = self._channels.narrowed(point.state.flight, newest.__contains__)
        return replace(point, state=point.state._replace(flight=flight))

    def _with_flight(self, point: Point, lines: int, *, keeps_earlier: bool) -> Point:
        if self.is_ordered or self.model.rounds:
            return point
        level = point.level - lines
        *later, first = takewhile(lambda earlier: earlier.level >= level, point.backwards())
        flight = first.state.flight if keeps_earlier or not first.previous else frozenset()
        for step in reversed(later):
            assert step.move
            flight = self._flight_after(flight, step.move)
        return replace(point, state=point.state._replace(flight=flight))

    def repeated(self, initial: GlobalState, moves: list[Move]) -> Iterator[Transition]:
        """Yield the steps of a run in the reference semantics."""
        model = self.model
        state = initial
        last_uses = {move.taken: number for number, move in enumerate(moves)}
        is_whole = len(moves) <= MAX_WHOLE or bool(model.message_properties)
        for number, move in enumerate(moves):
            budgets = state.budgets.spend(move.outcome.budget_ops)
            assert budgets
            assert state.locals[move.source.position] == move.source.state
            assert not move.taken or self._channels.is_next(state.flight, move.taken)
            step = transition(model, state, move.source.position, move.event, move.outcome, budgets)
            if step.target:
                state = step.target
                if not is_whole:
                    flight = envelopes_of(model, state.flight)
                    used = {sent for sent in flight if last_uses.get(sent, 0) > number}
                    state = replace(
                        state, flight=self._channels.narrowed(state.flight, used.__contains__)
                    )
                    step = replace(step, target=state)
            yield step


def _locals_after(state: State, move: Move) -> tuple[Local, ...]:
    assert move.target
    position = move.source.position
    return *state.locals[:position], move.target, *state.locals[position + 1 :]


def _locals_at(point: Point) -> tuple[Local, ...]:
    if point.previous and point.move:  # the run may end within this step
        return _locals_after(point.previous.state, point.move)
    state: State = point.state
    return state.locals
