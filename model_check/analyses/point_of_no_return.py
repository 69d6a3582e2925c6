"""The point of no return: the step of a counterexample after which it is too late.

A state is *doomed* if every state that can be reached from it can still reach a violation. Once a
run is doomed it stays so; the point of no return is the first of its states that is.

All of this is within the model's bounds: a step outside of them does not count as a way out. A
state that violates the property is not left again.
"""

from dataclasses import dataclass, replace
from typing import Any

from paxiom.model_check.explore.rerun import violation_at_end
from paxiom.model_check.explore.result import Violation
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.global_state import GlobalState, successors
from paxiom.model_check.semantics.trace import Trace

STATES_MAX = 20_000
VIOLATION = -1


@dataclass(frozen=True, slots=True)
class PointOfNoReturn:
    """``step`` is the first after which the violation is inevitable; None if that is unknown.

    0 is the initial state. ``doomed`` is the earliest step known to be too late: the same, or a
    later one. ``states`` is how many were visited.
    """

    step: int | None
    doomed: int
    states: int


def no_return(model: Model, violation: Violation, limit: int = STATES_MAX) -> PointOfNoReturn:
    """Find the point of no return of a counterexample, visiting at most ``limit`` states.

    The states of the run are examined from the last backwards: what is found doomed stays so.
    """
    violated = tuple(prop for prop in model.properties if prop.name == violation.name)
    graph = _Graph(replace(model, properties=violated), violation.name, limit)
    global_states = [violation.trace.initial, *(step.target for step in violation.trace.steps)]
    for doomed in range(len(global_states) - 1, 0, -1):
        before = global_states[doomed - 1]
        assert before is not None, "only the last step of a run leads nowhere"
        is_doomed = graph.is_doomed(before)
        if not is_doomed:
            return PointOfNoReturn(None if is_doomed is None else doomed, doomed, graph.visited)
    return PointOfNoReturn(0, 0, graph.visited)


class _Graph:
    """The states found so far, by number. An edge to VIOLATION is a step that violates.

    A state that is not visited yet has such an edge too, for it may have such a step.
    """

    def __init__(self, model: Model, name: str, limit: int) -> None:
        import networkx as nx  # noqa: PLC0415 - takes half a second

        self.model, self.name, self.limit = model, name, limit
        self.numbers: dict[GlobalState, int] = {}
        self.edges: Any = nx.DiGraph()
        self.ancestors = nx.ancestors
        self.visited = 0

    def is_doomed(self, start: GlobalState) -> bool | None:
        """Whether all that can be reached from ``start`` can reach a violation; None: unknown.

        The states are visited depth first. Whether one of them is a way out is examined each time
        that they are a fifth more, so that it is found without visiting the rest.
        """
        waiting, next_check = self._found(start), self.visited + 1
        while waiting:
            if self.visited == self.limit:
                return None
            waiting += self._visit(waiting.pop())
            if self.visited >= next_check or not waiting:
                if len(self.ancestors(self.edges, VIOLATION)) < len(self.numbers):
                    return False
                next_check = self.visited + self.visited // 5 + 1
        return True

    def _found(self, state: GlobalState) -> list[GlobalState]:
        """Add a state; return it if it is new."""
        if state in self.numbers:
            return []
        self.numbers[state] = len(self.numbers)
        self.edges.add_edge(self.numbers[state], VIOLATION)
        return [state]

    def _visit(self, state: GlobalState) -> list[GlobalState]:
        """Add the steps from a state; return the new states."""
        self.visited += 1
        here, new = self.numbers[state], list[GlobalState]()
        self.edges.remove_edge(here, VIOLATION)
        for step in successors(self.model, state):
            if step.pruned_by:
                continue
            if violation_at_end(self.model, state, Trace(state, (step,)), self.name):
                self.edges.add_edge(here, VIOLATION)
            elif step.target:
                new += self._found(step.target)
                self.edges.add_edge(here, self.numbers[step.target])
        return new
