"""The point of no return: the step after which no continuation can make a violation unreachable.

A state is *doomed* if a violation remains reachable whatever steps follow (in CTL, ``AG EF
violation``). The violation need not be inevitable (``AF violation``). Every successor of a doomed
state is doomed; the point of no return is the step into the first doomed state of the trace. Its
analogue for liveness is the *critical transition* of MaceMC (Killian, Anderson, Jhala and Vahdat,
NSDI 2007).

The analysis stays within the model's bounds: a pruned step does not count as a way to avoid the
violation. Violating states are treated as terminal.
"""

from dataclasses import dataclass, replace
from typing import Any

from paxiom.model_check.explore.rerun import violation_at_end
from paxiom.model_check.explore.result import Violation
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.global_state import GlobalState, successors
from paxiom.model_check.semantics.trace import Trace

MAX_STATES = 20_000
VIOLATION = -1


@dataclass(frozen=True, slots=True)
class PointOfNoReturn:
    """The result of :func:`find_point_of_no_return`.

    Attributes:
        step: The step into the first doomed state (0 if the initial state is doomed), or None if
            the state limit was reached first.
        doomed: The earliest step known to lead to a doomed state; it equals ``step`` unless
            ``step`` is None.
        states: The number of states visited.
    """

    step: int | None
    doomed: int
    states: int


def find_point_of_no_return(
    model: Model, violation: Violation, limit: int = MAX_STATES
) -> PointOfNoReturn:
    """Find the point of no return of a counterexample, visiting at most ``limit`` states.

    The trace is examined backwards, so that states already found to be doomed are not revisited.
    """
    violated = tuple(prop for prop in model.properties if prop.name == violation.name)
    graph = _Graph(replace(model, properties=violated), violation.name, limit)
    global_states = [violation.trace.initial, *(step.target for step in violation.trace.steps)]
    for doomed in range(len(global_states) - 1, 0, -1):
        before = global_states[doomed - 1]
        assert before is not None, "only the last step of a trace can lack a successor"
        is_doomed = graph.is_doomed(before)
        if not is_doomed:
            return PointOfNoReturn(None if is_doomed is None else doomed, doomed, graph.visited)
    return PointOfNoReturn(0, 0, graph.visited)


class _Graph:
    """The states found so far, by number. An edge to ``VIOLATION`` is a violating step.

    An unexpanded state is assumed to reach a violation, so it has such an edge too.
    """

    def __init__(self, model: Model, name: str, limit: int) -> None:
        import networkx as nx  # noqa: PLC0415 - takes half a second

        self.model, self.name, self.limit = model, name, limit
        self.ids: dict[GlobalState, int] = {}
        self.edges: Any = nx.DiGraph()
        self.ancestors = nx.ancestors
        self.visited = 0

    def is_doomed(self, start: GlobalState) -> bool | None:
        """Whether ``start`` is doomed, or None if the state limit is reached.

        States are visited depth-first. Whenever the graph has grown by a fifth, it is checked for a
        state that cannot reach a violation, so that the search can end early.
        """
        stack, next_check = self._add(start), self.visited + 1
        while stack:
            if self.visited == self.limit:
                return None
            stack += self._visit(stack.pop())
            if self.visited >= next_check or not stack:
                if len(self.ancestors(self.edges, VIOLATION)) < len(self.ids):
                    return False
                next_check = self.visited + self.visited // 5 + 1
        return True

    def _add(self, state: GlobalState) -> list[GlobalState]:
        """Add a state; return ``[state]`` if it is new, and otherwise an empty list."""
        if state in self.ids:
            return []
        self.ids[state] = len(self.ids)
        self.edges.add_edge(self.ids[state], VIOLATION)
        return [state]

    def _visit(self, state: GlobalState) -> list[GlobalState]:
        """Add the steps from a state; return the new states."""
        self.visited += 1
        source, new = self.ids[state], list[GlobalState]()
        self.edges.remove_edge(source, VIOLATION)
        for step in successors(self.model, state):
            if step.pruned_by:
                continue
            if violation_at_end(self.model, state, Trace(state, (step,)), self.name):
                self.edges.add_edge(source, VIOLATION)
            elif step.target:
                new += self._add(step.target)
                self.edges.add_edge(source, self.ids[step.target])
        return new
