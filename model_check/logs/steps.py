"""The steps of a model, each with what the user's function says that it logs.

They form a graph, which is built as far as a search asks for it. An edge logs at most one *entry*,
so a step that logs several becomes a chain of edges.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, fields
from typing import Any, NamedTuple

from frozendict import frozendict

from paxiom.impl.protocol import Effect
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.base.json_values import Json, short, to_json, unwrapped
from paxiom.model_check.explore.transition_systems.actions import RAISES, Actions, move_order
from paxiom.model_check.logs.entries import as_entry
from paxiom.model_check.model.environment import Status
from paxiom.model_check.model.model import Model, kind_name
from paxiom.model_check.semantics.adapter import Adapter
from paxiom.model_check.semantics.declarations import Deliver, Event, LocalState, Lose
from paxiom.model_check.semantics.global_state import initial_states, successors
from paxiom.model_check.semantics.purity.calls import call_user_code
from paxiom.model_check.semantics.trace import Trace


@dataclass(frozen=True, slots=True)
class TakenStep:
    """A step of a model, as the function ``logged`` of :func:`paxiom.replay` receives it.

    Attributes:
        action: The name of the action. For a node, it is the name in action coverage, such as
            "receive Vote", "discard Vote", "fire election" or "fire election, crash".
        arguments: The action's parameters, by name. For a node, they are "source" and "message",
            "timer", "command", "peer", or the "label" of a fault.
        node: The node that takes the step; for a lost message, the receiver.
        before: The shared variables, or the state of the node. It is None if the node is not up.
        after: The same after the step.
        effects: The effects that the node has executed.
    """

    action: str
    arguments: Mapping[str, Any]
    node: str
    before: Any
    after: Any
    effects: tuple[Effect, ...] = ()


Logged = Callable[[TakenStep], Mapping[str, Any] | Iterable[Mapping[str, Any]] | None]


class Vertex:
    """A state of the model, or a point between two entries of one step."""

    __slots__ = ("edges", "is_within_step", "state")

    def __init__(self, state: Any, edges: list[Edge] | None = None) -> None:
        self.state = state
        self.edges = edges
        self.is_within_step = edges is not None


class Edge(NamedTuple):
    """``step`` is None after the first edge of a chain, and ``target`` if the step raises."""

    step: Any
    entry: Json
    target: Vertex | None


class Graph:
    """The steps of a model with nodes, in the reference semantics."""

    def __init__(self, model: Model, logged: Logged) -> None:
        self.model = model
        self._logged = logged
        self._vertices: dict[Any, Vertex] = {}

    def starts(self) -> Iterator[Vertex]:
        """Yield the initial states."""
        return map(self._vertex, initial_states(self.model))

    def edges(self, vertex: Vertex) -> list[Edge]:
        """Return the edges from a vertex, in an order that no hash seed affects."""
        if vertex.edges is None:
            vertex.edges = list(self._edges_from(vertex.state))
        return vertex.edges

    def trace(self, start: Vertex, steps: list[Any]) -> Trace:
        """Return the behaviour with the steps of some edges."""
        return Trace(start.state, tuple(steps))

    def _edges_from(self, state: Any) -> Iterator[Edge]:
        for step in successors(self.model, state):
            if step.target is None:
                yield Edge(step, None, None)
                continue
            locals_ = state.locals[self.model.nodes.index(step.node)], step.outcome.local
            before, after = map(self._visible, locals_)
            arguments = _arguments(step.event)
            effects = step.outcome.executed_effects
            taken = TakenStep(step.outcome.action, arguments, step.node, before, after, effects)
            yield self._chain(step, taken, step.target)

    def _visible(self, local: LocalState) -> Any:
        if local.status is not Status.UP:
            return None
        protocol = self.model.protocols[local.role]
        state = unwrapped(local.state)
        return protocol.view(state) if isinstance(protocol, Adapter) else state

    def _vertex(self, state: Any) -> Vertex:
        return self._vertices.setdefault(state, Vertex(state))

    def _chain(self, step: Any, taken: TakenStep, state: Any) -> Edge:
        def where() -> str:
            arguments = ", ".join(short(to_json(value)) for value in taken.arguments.values())
            name = getattr(self._logged, "__name__", "logged")
            return f"for the step {taken.action}({arguments}), {name}()"

        first, *later = call_user_code(where, _entries, self._logged, taken, where) or [None]
        target = self._vertex(state)
        for entry in reversed(later):
            target = Vertex(None, [Edge(None, entry, target)])
        return Edge(step, first, target)


class SystemGraph(Graph):
    """The steps of a transition system, by plain calls. The reference semantics repeats a run."""

    def __init__(self, model: Model, logged: Logged) -> None:
        super().__init__(model, logged)
        self._actions = Actions(model)
        timers = [event.timer for event in self._actions.events]
        self._instances = [(kind_name(timer), frozendict(_fields(timer))) for timer in timers]

    def starts(self) -> Iterator[Vertex]:
        """Yield the initial states."""
        return (self._vertex(start.locals[0].state) for start in initial_states(self.model))

    def trace(self, start: Vertex, steps: list[Any]) -> Trace:
        """Return the behaviour with the steps of some edges."""
        return self._actions.retrace(start.state, steps)

    def _edges_from(self, state: Any) -> Iterator[Edge]:
        (node,) = self.model.nodes
        moves = self._actions.moves(state)
        if len({number for number, _ in moves}) < len(moves):  # an action may iterate over a set
            moves.sort(key=move_order)
        for move in moves:
            number, after = move
            if after is RAISES:
                yield Edge(move, None, None)
                continue
            action, arguments = self._instances[number]
            try:
                yield self._chain(move, TakenStep(action, arguments, node, state, after), after)
            except TypeError as error:  # the state may be mutable
                self._actions.reject(state, error)


def graph_of(model: Model, logged: Logged) -> Graph:
    """Return the graph of a model without bounds."""
    kind = SystemGraph if model.has_shared_variables else Graph
    return kind(model, logged)


def _arguments(event: Event) -> dict[str, Any]:
    if isinstance(event, Deliver | Lose):
        return {"source": event.envelope.source, "message": event.envelope.message}
    return _fields(event)


def _fields(record: Any) -> dict[str, Any]:
    return {field.name: getattr(record, field.name) for field in fields(record)}


def _entries(logged: Logged, step: TakenStep, where: Callable[[], str]) -> list[Json]:
    """Return what a step logs, as JSON."""
    result: Any = logged(step)
    if result is None:
        return []
    is_several = isinstance(result, list | tuple | Iterator)
    entries = list(result) if is_several else [result]
    for entry in entries:
        if not (isinstance(entry, Mapping) and entry):
            raise ModelError(
                f"{where()} gave {entry!r}: return a dict with the keys that a line must have, a "
                "list of such dicts, or None if the step logs nothing"
            )
    return [as_entry(dict(entry)) for entry in entries]
