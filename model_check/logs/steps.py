"""The steps of a model, each with what the user's function says that it logs.

They form a graph, which is built as far as a search asks for it. An edge logs at most one *entry*,
so a step that logs several becomes a chain of edges.

A fault that nothing in the log shows could explain almost anything: a node votes, and crashes
before it logs that. So a fault of a node needs a *sign*, which is one of these entries:

- Any entry of a fault between two steps, or of the reset of a connection.
- For a fault within a step, an entry that says more than each entry of the complete step, and not
  merely because there are fewer effects. The step's ordinary line is thus no sign.
- An entry of the restart that follows the fault.

After a fault without a sign of its own, the node *owes* that of its restart. A vertex *awaits* the
signs that are still to come, and the search enters it only if the logs have such lines left.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, fields, replace
from typing import Any, NamedTuple

from frozendict import frozendict

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Effect
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.base.json_values import Json, short, to_json, unwrapped
from paxiom.model_check.explore.transition_systems.actions import RAISES, Actions, move_order
from paxiom.model_check.logs.entries import as_entry, matches
from paxiom.model_check.model.environment import Status
from paxiom.model_check.model.model import Model, kind_name
from paxiom.model_check.semantics.adapter import Adapter
from paxiom.model_check.semantics.declarations import (
    Deliver,
    Event,
    Fail,
    LocalState,
    Lose,
    Outcome,
    Recover,
    Reset,
)
from paxiom.model_check.semantics.global_state import initial_states, successors
from paxiom.model_check.semantics.outcomes import cached_outcomes
from paxiom.model_check.semantics.purity.calls import call_user_code, poll, polled
from paxiom.model_check.semantics.states import Transition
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


@dataclass(frozen=True, slots=True, eq=False)
class Sign:
    """The entries of which any one would show a fault."""

    entries: tuple[Json, ...]


class Vertex:
    """A state of the model, or a point between two entries of one step."""

    __slots__ = ("awaits", "edges", "is_within_step", "owing", "state")

    def __init__(
        self,
        state: Any,
        edges: list[Edge] | None = None,
        owing: frozenset[NodeId] = frozenset(),
        awaits: tuple[Sign, ...] = (),
    ) -> None:
        self.state = state
        self.owing = owing
        self.awaits = awaits
        self.edges = edges
        self.is_within_step = edges is not None


class Edge(NamedTuple):
    """``step`` is None after the first edge of a chain, and ``target`` if the step raises."""

    step: Any
    entry: Json
    target: Vertex | None


class Graph:
    """The steps of a model with nodes, in the reference semantics."""

    def __init__(self, model: Model, logged: Logged, *, silent_faults: bool = False) -> None:
        self.model = model
        self.silent_faults = silent_faults
        self._logged = logged
        self._vertices: dict[Any, Vertex] = {}
        self._restarts: dict[tuple[NodeId, LocalState], Sign] = {}
        self._signs: dict[str, Sign] = {}  # by their text, since the search looks for each once

    def starts(self) -> Iterator[Vertex]:
        """Yield the initial states."""
        return map(self._vertex, polled(initial_states(self.model)))

    def edges(self, vertex: Vertex) -> list[Edge]:
        """Return the edges from a vertex, in an order that no hash seed affects."""
        if vertex.edges is None:
            vertex.edges = list(self._edges_from(vertex))
        return vertex.edges

    def trace(self, start: Vertex, steps: list[Any]) -> Trace:
        """Return the behaviour with the steps of some edges."""
        return Trace(start.state, tuple(steps))

    def _edges_from(self, vertex: Vertex) -> Iterator[Edge]:
        complete = None  # a step precedes the ways in which a fault can interrupt it
        for step in successors(self.model, vertex.state):
            if step.target is None:
                yield Edge(step, None, None)
                continue
            local = vertex.state.locals[self.model.nodes.index(step.node)]
            taken = self._taken(step.node, local, step.event, step.outcome)
            entries = self._entries(taken)
            signs = []
            if not step.outcome.fault:
                complete = taken
            elif isinstance(step.event, Fail):
                signs = entries
            elif entries and not self.silent_faults:
                assert complete
                signs = self._signs_of_interruption(complete, taken)
            if self.silent_faults:
                yield _chain(step, entries, self._vertex(step.target))
            elif edge := self._edge_with_signs(vertex.owing, step, entries, signs):
                yield edge

    def _signs_of_interruption(self, complete: TakenStep, interrupted: TakenStep) -> list[Json]:
        """Return the entries that a step has because a fault interrupts it."""
        ordinary = self._entries(complete)

        def unusual(step: TakenStep) -> list[Json]:
            return [
                entry
                for entry in self._entries(step)
                if not any(matches(entry, line) for line in ordinary)
            ]

        # With equal effects, only the fault differs. So {"replied": false} is no sign, and
        # {"crashed": true, "replied": false} is one.
        of_fault = unusual(replace(interrupted, effects=complete.effects))
        found = unusual(interrupted) if of_fault else []
        return [entry for entry in found if entry in of_fault] or found

    def _edge_with_signs(
        self, owing: frozenset[NodeId], step: Transition, entries: list[Json], signs: list[Json]
    ) -> Edge | None:
        """Return the edge of a step, or None if it leaves a fault that can have no sign."""
        needed = []  # the positions of the entries before which the logs may not end
        if isinstance(step.event, Reset) or (
            isinstance(step.event, Recover) and step.node in owing
        ):
            needed += [at for at, entry in enumerate(entries) if entry not in signs][:1]
            if not needed:
                return None
            if isinstance(step.event, Recover):
                owing -= {step.node}
        if step.outcome.fault:
            shown = [at for at, entry in enumerate(entries) if entry in signs][:1]
            needed += shown
            if not shown:
                if not self._restart_sign(step.node, step.outcome.local).entries:
                    return None
                owing |= {step.node}
        target = self._vertex(step.target, owing)
        return _chain(step, entries, target, {at: self._sign([entries[at]]) for at in needed if at})

    def _restart_sign(self, node: NodeId, local: LocalState) -> Sign:
        """Return what a node that has just failed may log when it restarts."""
        if (node, local) not in self._restarts:
            is_down = local.status is Status.DOWN
            outcomes = cached_outcomes(self.model, node, local, Recover()) if is_down else ()
            self._restarts[node, local] = self._sign(
                entry
                for outcome in outcomes
                if not outcome.error
                for entry in self._entries(self._taken(node, local, Recover(), outcome))
            )
        return self._restarts[node, local]

    def _sign(self, entries: Iterable[Json]) -> Sign:
        sign = Sign(tuple(entries))
        return self._signs.setdefault(repr(sign), sign)

    def _taken(self, node: NodeId, local: LocalState, event: Event, outcome: Outcome) -> TakenStep:
        before, after = map(self._visible, (local, outcome.local))
        effects = outcome.executed_effects
        return TakenStep(outcome.action, _arguments(event), node, before, after, effects)

    def _visible(self, local: LocalState) -> Any:
        if local.status is not Status.UP:
            return None
        protocol = self.model.protocols[local.role]
        state = unwrapped(local.state)
        return protocol.view(state) if isinstance(protocol, Adapter) else state

    def _vertex(self, state: Any, owing: frozenset[NodeId] = frozenset()) -> Vertex:
        if not owing:
            return self._vertices.setdefault(state, Vertex(state))
        nodes = zip(self.model.nodes, state.locals, strict=True)
        awaits = tuple(self._restart_sign(node, local) for node, local in nodes if node in owing)
        return self._vertices.setdefault((state, owing), Vertex(state, None, owing, awaits))

    def _entries(self, taken: TakenStep) -> list[Json]:
        def where() -> str:
            arguments = ", ".join(short(to_json(value)) for value in taken.arguments.values())
            name = getattr(self._logged, "__name__", "logged")
            return f"for the step {taken.action}({arguments}), {name}()"

        poll()
        return call_user_code(where, _entries, self._logged, taken, where)


class SystemGraph(Graph):
    """The steps of a transition system, by plain calls. The reference semantics repeats a run."""

    def __init__(self, model: Model, logged: Logged) -> None:
        super().__init__(model, logged)
        self._actions = Actions(model)
        timers = [event.timer for event in self._actions.events]
        self._instances = [(kind_name(timer), frozendict(_fields(timer))) for timer in timers]

    def starts(self) -> Iterator[Vertex]:
        """Yield the initial states."""
        return (self._vertex(start.locals[0].state) for start in polled(initial_states(self.model)))

    def trace(self, start: Vertex, steps: list[Any]) -> Trace:
        """Return the behaviour with the steps of some edges."""
        return self._actions.retrace(start.state, steps)

    def _edges_from(self, vertex: Vertex) -> Iterator[Edge]:
        state = vertex.state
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
                entries = self._entries(TakenStep(action, arguments, node, state, after))
                yield _chain(move, entries, self._vertex(after))
            except TypeError as error:  # the state may be mutable
                self._actions.reject(state, error)


def graph_of(model: Model, logged: Logged, *, silent_faults: bool) -> Graph:
    """Return the graph of a model without bounds. With ``silent_faults``, no fault needs a sign."""
    if model.has_shared_variables:
        return SystemGraph(model, logged)
    return Graph(model, logged, silent_faults=silent_faults)


def _chain(
    step: Any, entries: list[Json], target: Vertex, signs: Mapping[int, Sign] = frozendict()
) -> Edge:
    """Return the first edge of a step. ``signs`` are those among its entries, by position."""
    for at in range(len(entries) - 1, 0, -1):
        awaits = (*target.awaits, signs[at]) if at in signs else target.awaits
        target = Vertex(None, [Edge(None, entries[at], target)], awaits=awaits)
    return Edge(step, entries[0] if entries else None, target)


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
