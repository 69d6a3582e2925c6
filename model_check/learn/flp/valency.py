"""The FLP valency argument, computed on Ben-Or's protocol without its coin.

Source: Fischer, Lynch and Paterson, "Impossibility of Distributed Consensus with One Faulty
Process", JACM 1985 (cited as FLP). A state is *bivalent* if both decisions are still reachable.
Some initial state is bivalent (lemma 2), and from a bivalent state, any message can be delivered,
possibly after other steps, in such a way that the resulting state is bivalent again (lemma 3).
Hence some behaviour delivers every message and never decides.

There are three nodes, and behaviours are explored up to the first decision. Without the coin, no
other bound is needed. With the coin, two nodes may keep tossing it forever while the third is
silent, so states in which a node is more than one round ahead are pruned.
"""

from collections.abc import Sequence
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any

from paxiom.impl.ben_or import VALUES, Awaited, BenOr, Node, Proposal, Report, WithoutCoin
from paxiom.impl.names import NodeId, Value
from paxiom.model_check.explore.liveness import graph as graphs
from paxiom.model_check.explore.liveness.check import graph_of
from paxiom.model_check.explore.liveness.graph import Behaviour, Graph
from paxiom.model_check.explore.unbounded_rounds import States
from paxiom.model_check.model.model import Bound, Model, UnboundedRounds
from paxiom.model_check.protocols.ben_or.model import ben_or
from paxiom.model_check.semantics.environment import ClientRequest, Fire
from paxiom.model_check.semantics.global_state import GlobalState, initial_states, steps_at

Inputs = tuple[Value, ...]
ZERO, ONE = VALUES
INPUTS = [(ZERO,) * (3 - ones) + (ONE,) * ones for ones in range(4)]  # up to symmetry


@dataclass(frozen=True)
class ValencyMap:
    """The state graph reachable from ``inputs``, up to the first decision.

    State 0 is the initial state.
    """

    inputs: Inputs
    global_states: Sequence[GlobalState]
    graph: Graph

    @property
    def nodes(self) -> list[NodeId]:
        """The three nodes."""
        return [local.state.id for local in self.global_states[0].locals]

    @cached_property
    def decisions(self) -> list[set[Value]]:
        """The values decided in each state."""
        per_state = [
            {local.state.decided for local in state.locals} for state in self.global_states
        ]
        return [{value for value in VALUES if value in decided} for decided in per_state]

    @cached_property
    def decided(self) -> frozenset[int]:
        """The states in which a node has decided."""
        return frozenset(state for state, values in enumerate(self.decisions) if values)

    @property
    def pruned(self) -> frozenset[int]:
        """The states that were not expanded because a node is too far ahead."""
        return self.graph.beyond - self.decided

    @cached_property
    def undecided(self) -> frozenset[int]:
        """The expanded states in which no node has decided."""
        return frozenset(range(len(self.global_states))) - self.decided - self.graph.beyond

    @cached_property
    def possible(self) -> list[tuple[Value, ...]]:
        """The valency of each state: the values that can still be decided."""
        can_reach = {
            value: graphs.states_reaching(
                self.graph, {state for state in self.decided if value in self.decisions[state]}
            )
            for value in VALUES
        }
        return [
            tuple(value for value in VALUES if state in can_reach[value])
            for state in range(len(self.global_states))
        ]

    @cached_property
    def bivalent(self) -> frozenset[int]:
        """The states from which either value can be decided."""
        return frozenset(state for state in self.undecided if self.possible[state] == VALUES)

    def stays_bivalent(self, node: NodeId) -> frozenset[int]:
        """Return the bivalent states from which a step of ``node`` can preserve bivalence.

        Other nodes may take steps first. Considering the steps of ``node`` covers every message
        that ``node`` could receive (FLP, lemma 3): either the message triggers the step, or it
        arrives later and has no effect.
        """
        predecessors = {
            state
            for state, steps in enumerate(self.graph.steps)
            if any(acting_node(action) == node and to in self.bivalent for to, action in steps)
        }
        return self.bivalent & graphs.states_reaching(self._without(node), predecessors)

    def stuck_without(self, node: NodeId) -> frozenset[int]:
        """Return the states from which the other nodes can never decide if ``node`` is silent."""
        return self.undecided - graphs.states_reaching(self._without(node), self.decided)

    def _without(self, node: NodeId) -> Graph:
        """Return the graph without the steps of ``node``, and with every state as initial."""
        steps = [
            [step for step in steps if acting_node(step[1]) != node] for steps in self.graph.steps
        ]
        return replace(self.graph, steps=steps, initial=tuple(range(len(steps))))

    def nondeciding_lasso(self) -> Behaviour | None:
        """Return a shortest fair lasso that never decides, if there is one."""
        return graphs.leads_to(self.graph, self.undecided, self.decided).behaviour

    @cached_property
    def can_decide(self) -> frozenset[int]:
        """The undecided states from which a decision is reachable."""
        return self.undecided & graphs.states_reaching(self.graph, self.decided)

    @cached_property
    def will_decide(self) -> frozenset[int]:
        """The undecided states that lead to a decision with probability 1 under fair scheduling."""
        trapped = set[int]().union(*fair_end_components(self.graph, self.undecided))
        return self.undecided - graphs.states_reaching(self.graph, trapped)


def acting_node(action: Any) -> NodeId:
    """Return the node that takes ``action``.

    An action is either a tuple (source, node, message) or a tuple (node, event).
    """
    node: NodeId = action[1] if isinstance(action[1], NodeId) else action[0]
    return node


def fair_end_components(graph: Graph, region: AbstractSet[int]) -> list[set[int]]:
    """Return the fair end components of ``region``: SCCs that a fair scheduler can stay in.

    The scheduler chooses who tosses a coin, but not the outcome. A toss that may leave its SCC
    therefore cannot be used to stay in it, and such tosses are removed until a fixed point is
    reached. If no SCC remains, every fair scheduler leaves the region with probability 1.
    """
    outside = len(graph.steps)
    while True:
        sccs = list(graphs.fair_sccs(graph, region))
        scc_of = {state: number for number, states in enumerate(sccs) for state in states}
        steps = list(graph.steps)
        for state, number in scc_of.items():
            escaping = {
                acting_node(action)
                for to, action in steps[state]
                if is_toss(action) and scc_of.get(to) != number
            }
            steps[state] = [
                (outside if is_toss(action) and acting_node(action) in escaping else to, action)
                for to, action in steps[state]
            ]
        if steps == graph.steps:
            return sccs
        graph, region = replace(graph, steps=steps), scc_of.keys()


def is_toss(action: Any) -> bool:
    """Whether ``action`` is a coin toss."""
    return isinstance(action[1], Fire)


# --- exploring ---------------------------------------------------------------------------------


def explore(inputs: Inputs, protocol: type[BenOr] = WithoutCoin, *, max_gap: int = 2) -> ValencyMap:
    """Explore up to the first decision, with nodes at most ``max_gap`` rounds apart."""
    model = until_decided(protocol, max_gap=max_gap)
    start = next(initial_states(model))
    for position, value in enumerate(inputs):
        steps = steps_at(model, start, position)
        start = next(
            step.target for step in steps if step.target and step.event == ClientRequest(value)
        )
    states = States(replace(model, requests=None))
    global_states = [states.begin(start)]
    return ValencyMap(inputs, global_states, graph_of(states, global_states))


def until_decided(protocol: type[BenOr], *, max_gap: int) -> Model:
    """Return a three-node model with unbounded rounds, cut off at the first decision."""
    return replace(
        ben_or(protocol=protocol),
        symmetry=(),
        rounds=UnboundedRounds(current=lambda node: node.round, max_gap=max_gap, is_stale=is_stale),
        bounds=(Bound("no decision yet", lambda node: node.decided is None),),
    )


def is_stale(node: Node, message: Report | Proposal) -> bool:
    """Whether ``node`` has finished the phase that ``message`` belongs to."""
    return message.round < node.round or (
        message.round == node.round and node.awaits is not Awaited.REPORTS
    )
