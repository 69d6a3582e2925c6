"""The graph of a model's states: against the reference explorer, and read back by other tools."""

import json
import re
from dataclasses import replace
from io import BytesIO
from pathlib import Path
from typing import Any

import networkx as nx
import pytest

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Protocol, Step
from paxiom.model_check.base.errors import UserError
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.model.environment import Faults, Network
from paxiom.model_check.model.model import RAISED, Model
from paxiom.model_check.traces.export.state_graph import state_graph, to_dot, to_graphml
from paxiom.spec.property import Subject, always
from support.helpers.command import Run, refused, write
from support.helpers.sample_sizes import thorough_except
from support.helpers.tools import tool
from support.models.fault_free import paxos, raft
from support.models.logged_lock import LOCK
from support.models.mutants import mutant_named
from support.models.transition_tables import Automata, to

HOSTILE = 'a"b\\N\\"c;{}|<b>--> end\n\x1b[2J\0\ud800é\\'


class Rude(Protocol[str, str]):
    """Exposes text that a format might parse as syntax; its second timer raises."""

    nodes = (NodeId("n1"), NodeId('n"2 <x>'))

    def start(self, node: NodeId) -> Step[str]:
        return Step("calm")

    def receive(self, state: str, source: NodeId, message: str) -> None:
        return None

    def timers(self, state: str) -> tuple[str, ...]:
        return ("tick", HOSTILE) if state == "calm" else ()

    def fire(self, state: str, timer: object) -> Step[str]:
        if timer == "tick":
            return Step(HOSTILE)
        raise ValueError(HOSTILE)


@always(Subject.NODE)
def peace(state: str) -> bool:
    """All is well."""
    return state == "calm"


RUDE = Model(name=HOSTILE, protocol=Rude(), properties=(peace,), observe=str)
MODELS = {
    "paxos": paxos(nodes=2, ballots=1),
    "paxos, lossy": paxos(nodes=1, ballots=2, network=Network(lossy=True)),
    "raft": raft(nodes=2, terms=1, max_log=1),
    "raft, crashes": raft(nodes=2, terms=1, max_log=0, faults=Faults(crashes=1)),
    "rude": RUDE,
}


@pytest.mark.parametrize(
    "name", thorough_except("paxos", ["paxos", "paxos, lossy", "raft", "raft, crashes"])
)
def test_the_graph_has_the_states_and_steps_that_the_reference_explorer_visits(name: str) -> None:
    result = reference.explore(MODELS[name])
    graph = state_graph(MODELS[name])

    assert (len(graph), graph.size()) == (result.states, result.transitions)
    assert max(depth for _, depth in graph.nodes(data="depth")) == result.depth
    assert nx.single_source_shortest_path_length(graph, 0) == dict(graph.nodes(data="depth"))
    assert not any(told["violates"] for _, told in graph.nodes(data=True))


@pytest.mark.thorough
@pytest.mark.parametrize("name", ["raft.AppliesBeforePersisting", "raft.WinsWithHalfTheVotes"])
def test_violations_are_at_the_depth_recorded_for_the_mutant(name: str) -> None:
    """A step that violates a property, or a state."""
    mutant = mutant_named(name)
    graph = state_graph(mutant.mutant_model())
    states = [
        told["depth"] for _, told in graph.nodes(data=True) if mutant.violates in told["violates"]
    ]
    steps = [
        graph.nodes[source]["depth"] + 1
        for source, _, told in graph.edges(data=True)
        if mutant.violates in told["violates"]
    ]

    assert min([*states, *steps]) == mutant.length


@pytest.mark.thorough
def test_a_handler_that_raises_leads_to_a_node_of_its_own() -> None:
    """From the initial state at both nodes, and from the two where one timer has fired."""
    graph = state_graph(RUDE)
    raised = [number for number, told in graph.nodes(data=True) if told["violates"] == RAISED]

    assert len(raised) == 4
    assert len(graph) == 4 + 4
    assert all("ValueError" in told["error"] for _, _, told in graph.in_edges(raised, data=True))


@pytest.mark.thorough
def test_a_graph_that_is_too_large_is_rejected() -> None:
    count = len(state_graph(MODELS["paxos"]))

    assert len(state_graph(MODELS["paxos"], count)) == count
    with pytest.raises(UserError, match=f"paxos has more than {count - 1} states within"):
        state_graph(MODELS["paxos"], count - 1)


def test_an_edge_names_the_node_and_the_message_with_its_sender() -> None:
    protocol = Automata(
        (to("idle"), to("waiting")),
        {"idle": to("sent", n2="ping")},
        {("waiting", "ping"): to("pinged")},
    )
    graph = state_graph(Model(protocol=protocol, properties=(), network=Network(lossy=True)))

    assert sorted((edge["action"], edge["step"]) for _, _, edge in graph.edges(data=True)) == [
        ("n1: fire timer", "n1: fire timer"),
        ("n2: lose ping", "n2: lose ping from n1"),
        ("n2: receive ping", "n2: receive ping from n1"),
    ]


def test_the_edges_of_both_formats_have_the_arguments_of_an_action(paxiom: Run) -> None:
    write("lock.py", LOCK)
    paxiom("graph", "lock.py", "-o", "lock.graphml")
    in_graphml = {step for _, _, step in nx.read_graphml("lock.graphml").edges(data="step")}
    in_dot = re.findall(r'-> .*label="([^"\\]*)', paxiom("graph", "lock.py").out)

    actions, clients = ("ask", "acquire", "release"), ("ann", "bob")
    assert in_graphml == {f"{action}({client})" for action in actions for client in clients}
    assert set(in_dot) == in_graphml


# --- read by others ----------------------------------------------------------------------------


def facts(graph: Any) -> tuple[Any, Any]:
    """Everything in a graph, its names as text."""
    nodes = {str(number): told for number, told in graph.nodes(data=True)}
    edges = sorted(
        (str(source), str(goal), sorted(told.items()))
        for source, goal, told in graph.edges(data=True)
    )
    return nodes, edges


@pytest.mark.thorough
@pytest.mark.parametrize("name", MODELS)
def test_graphml_is_read_back_by_networkx(name: str) -> None:
    graph = state_graph(MODELS[name])

    assert facts(nx.read_graphml(BytesIO(to_graphml(graph)), force_multigraph=True)) == facts(graph)


@pytest.mark.thorough
@pytest.mark.parametrize("name", MODELS)
def test_dot_is_read_by_graphviz(name: str) -> None:
    """Graphviz recovers each label exactly."""
    graph = state_graph(MODELS[name])
    drawn = json.loads(tool("dot", "-Tdot_json", stdin=to_dot(graph)))
    labels = {each["name"]: each["label"] for each in drawn["objects"]}
    names = [each["name"] for each in drawn["objects"]]
    edges = sorted((names[edge["tail"]], names[edge["head"]]) for edge in drawn["edges"])

    assert edges == sorted((str(source), str(target)) for source, target in graph.edges())
    assert labels.keys() == {str(number) for number in graph}
    for number, told in graph.nodes(data=True):
        shows = [value for name, value in told.items() if name.startswith("n")]
        for text in shows:
            assert text == "None" or text.replace("\\", "\\\\") in labels[str(number)]
        assert ("VIOLATES" in labels[str(number)]) == bool(told["violates"])


@pytest.mark.thorough
@pytest.mark.parametrize("place", ["value", "violates", "step"])
def test_graphviz_draws_a_label_of_any_length(place: str) -> None:
    texts = {"value": "", "violates": "", "step": "move"} | {place: "long " * 4_000}
    graph = nx.MultiDiGraph(name="wide")
    graph.add_nodes_from(range(3), value=texts["value"], violates=texts["violates"])
    graph.add_edges_from([(0, 1), (0, 2)], step=texts["step"], violates="")

    lines = re.findall(rb"<text[^>]*>([^<]*)</text>", tool("dot", "-Tsvg", stdin=to_dot(graph)))

    assert b"long " * 4_000 in b"".join(lines)


# --- the command -------------------------------------------------------------------------------


def test_the_command_writes_either_format(paxiom: Run) -> None:
    words = ["graph", "paxos", "--nodes=1", "--ballots=1", "--crashes=0", "--network=once"]
    graph = state_graph(paxos(nodes=1, ballots=1))
    shown = paxiom(*words)

    assert (shown.code, shown.out.encode()) == (0, to_dot(graph))
    assert paxiom(*words, "-o", "states.graphml").code == 0
    assert Path("states.graphml").read_bytes() == to_graphml(graph)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("words", "reason"),
    [
        (
            ["paxos", "--nodes=1", "--format=svg"],
            "there is no format 'svg'; choose from dot, graphml",
        ),
        (["paxos", "--nodes=1", "-o", "a.txt"], "no format has the suffix of a.txt"),
        (
            ["paxos", "--nodes=1", "-o", "no/a.dot"],
            "cannot write to no/a.dot: there is no directory no",
        ),
        (["paxos", "--format=dot"], "paxos has more than 2,000 states within its bounds"),
        (["paxos", "--format=dot", "--max-states=many"], "--max-states: expected a positive"),
        (["--format=dot"], "no model given: specify one of"),
        (["paxos", "--format=dot", "--terms=2"], "paxos has no option --terms"),
    ],
)
def test_the_command_rejects_invalid_arguments(paxiom: Run, words: list[str], reason: str) -> None:
    assert reason in refused(paxiom("graph", *words))


@pytest.mark.thorough
def test_symmetry_makes_no_difference() -> None:
    model = MODELS["raft"]

    assert len(state_graph(model)) == len(state_graph(replace(model, symmetry=())))
