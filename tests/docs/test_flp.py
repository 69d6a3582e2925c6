"""examples/consensus/flp.py: the FLP theorem, on Ben-Or's protocol with and without its coin."""

import re
from typing import Any

import networkx as nx
import pytest

from flp import NODES, can_decide, explore, is_stale, reaching, stays_within, trap
from paxiom import NodeId, Send, Step
from paxiom.impl.ben_or import ONE, VALUES, ZERO, BenOr, Node, Proposal, Report, WithoutCoin
from support.helpers.command import script
from support.models import unbounded_ben_or

pytestmark = pytest.mark.thorough


@pytest.fixture(scope="module")
def graph() -> nx.DiGraph:
    """The states that follow the inputs 0, 1 and 1."""
    return explore("011")


def bivalent(graph: nx.DiGraph) -> set[Any]:
    return can_decide(graph, ZERO) & can_decide(graph, ONE)


def test_valency_matches_its_definition(graph: nx.DiGraph) -> None:
    numbered = nx.convert_node_labels_to_integers(graph)
    states, possible = list(graph), {value: can_decide(graph, value) for value in VALUES}

    for state in graph.graph["undecided"]:
        later = nx.descendants(numbered, states.index(state))
        decided = {node.decided for each in later for node in states[each][0]} - {None}
        assert {value for value in VALUES if state in possible[value]} == decided


def test_some_initial_state_is_bivalent() -> None:
    """Lemma 2. Nodes that agree from the start decide that value: validity."""
    valency = re.findall(
        r"inputs (\d+): .* can decide (.*)", script("examples/consensus/flp.py").out
    )

    assert dict(valency) == {"000": "0", "001": "0", "011": "0 or 1", "111": "1"}


def test_both_values_stay_possible_whoever_must_move(graph: nx.DiGraph) -> None:
    """Lemma 3, whose premise is that a decision does not depend on any single node."""
    undecided = graph.graph["undecided"]

    assert undecided[0] in bivalent(graph)
    for node in NODES:
        assert can_decide(graph, ZERO, node) | can_decide(graph, ONE, node) == set(undecided)
        assert stays_within(graph, bivalent(graph), node) == bivalent(graph)


def test_the_script_counts_the_states_that_the_page_names() -> None:
    """The figures were first computed with the model checker's own semantics."""
    out = script("examples/consensus/flp.py").out

    assert "without the third in 698 of 698 states" in out
    assert "216 states are bivalent\n  216 of them can stay bivalent" in out
    assert "states       1,452\n  will decide  1,452 of them" in out


def test_without_the_coin_the_network_can_prevent_a_decision_forever(graph: nx.DiGraph) -> None:
    assert bivalent(graph) <= trap(graph, set(graph.graph["undecided"]))


def test_the_protocol_follows_the_printed_cycle() -> None:
    """Replay it three times through the handlers; leftover messages are stale."""
    cycle = re.findall(r"\d\. (n\d) hears that (n\d)", script("examples/consensus/flp.py").out)
    protocol = WithoutCoin(nodes=NODES, stops=1)
    states, flight = dict[NodeId, Node](), list[tuple[NodeId, NodeId, Report | Proposal]]()

    def carry_out(node: NodeId, step: Step[Node] | None) -> None:
        assert step is not None
        states[node] = step.state
        for effect in step.effects:
            assert isinstance(effect, Send)  # and not Decide
            assert isinstance(effect.message, Report | Proposal)
            flight.append((node, effect.to, effect.message))

    def is_handled(source: NodeId, to: NodeId, message: Report | Proposal) -> bool:
        return protocol.receive(states[to], source, message) is not None

    for node, value in zip(NODES, (ZERO, ONE, ONE), strict=True):
        carry_out(node, protocol.request(protocol.start(node).state, value))
    for ends in cycle * 3:
        (arriving,) = (each for each in flight if is_handled(*each) and (each[1], each[0]) == ends)
        flight.remove(arriving)
        source, to, message = arriving
        carry_out(to, protocol.receive(states[to], source, message))
        stale = [
            each
            for each in flight
            if not is_handled(*each) and unbounded_ben_or.is_stale(states[each[1]], each[2])
        ]
        assert stale == [each for each in flight if is_stale(states[each[1]], each[2])]
        flight = [each for each in flight if each not in stale]

    assert len(cycle) == 6  # each node ends a round, which takes it two steps
    assert [state.round for state in states.values()] == [4, 4, 4]
    assert {message.round for _, _, message in flight} == {4}


def test_with_the_coin_no_schedule_prevents_a_decision_forever() -> None:
    graph = explore("011", BenOr, max_gap=1)
    undecided = set(graph.graph["undecided"])

    assert not nx.is_directed_acyclic_graph(graph)
    assert can_decide(graph, ZERO) | can_decide(graph, ONE) == undecided
    assert reaching(graph, trap(graph, undecided)) == set()


class WaitsForAll(WithoutCoin):
    """A node that waits for all three: it decides, unless one of them is silent."""

    def has_heard_enough(self, node: Node) -> bool:
        return len(node.heard) == len(self.nodes)


def test_a_protocol_that_waits_for_all_escapes_and_does_not_tolerate_a_crash() -> None:
    graph = explore("011", WaitsForAll)
    start = graph.graph["undecided"][0]

    assert bivalent(graph) == set()
    assert nx.is_directed_acyclic_graph(graph)
    assert start in can_decide(graph, ONE)
    assert not any(start in can_decide(graph, value, node) for value in VALUES for node in NODES)


@pytest.mark.parametrize(
    ("ends", "kept"), [((1, 2), {0, 1, 2}), ((1, 3), set()), ((3, 1), set()), ((3, 3), set())]
)
def test_a_schedule_does_not_choose_what_a_coin_shows(
    ends: tuple[int, int], kept: set[Any]
) -> None:
    """A coin is tossed in state 0, with one end for each value; 1 and 2 lead back."""
    graph = nx.DiGraph()
    graph.add_edges_from([(0, end) for end in ends], move="toss")
    graph.add_edges_from([(1, 0), (2, 0)], move="back")
    region: set[Any] = {0, 1, 2}

    assert trap(graph, region) == kept
