"""The state graph of a small model, as DOT and as GraphML.

Vertices are states, numbered in breadth-first order. The attributes of a vertex are its ``depth``,
every node's observation, the history variable, and the properties that the state ``violates``.
Edges are transitions, each with its ``action``, the ``step`` with its arguments, and the properties
that it ``violates``. A transition whose handler raises leads to a separate vertex without a depth,
and so does one that violates a property beyond a bound.
"""

import itertools
from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from functools import cache, partial
from io import BytesIO

import networkx as nx

from paxiom.model_check.base.errors import UserError
from paxiom.model_check.base.json_values import plain, short, to_json
from paxiom.model_check.base.layout import count
from paxiom.model_check.model.environment import Status
from paxiom.model_check.model.model import RAISED, Model
from paxiom.model_check.semantics.declarations import (
    NOTICE,
    RESET,
    ClientRequest,
    Deliver,
    Fire,
    Lose,
    Notice,
    Reset,
)
from paxiom.model_check.semantics.evaluation import shown, violated_by_state, violated_by_step
from paxiom.model_check.semantics.global_state import initial_states, successors
from paxiom.model_check.semantics.states import GlobalState, Transition
from paxiom.model_check.semantics.values import cached_by_identity
from paxiom.spec.property import Property

MAX_STATES = 2000  # a larger picture is unreadable
OWN_ATTRIBUTES = "depth", "violates", "history"
MAX_QUOTED = 3000  # characters; Graphviz reads at most 16 kB between two quotes
MAX_LINE = 1000  # characters; Graphviz lays out no node that is wider than 65,535 points
ALERT = "#b00020"

# Many states and steps share one observation or message.
_text = cached_by_identity(lambda value: short(to_json(value)))


def state_graph(model: Model, limit: int = MAX_STATES) -> nx.MultiDiGraph:
    """Return the unreduced state graph of ``model``; raise UserError if it exceeds ``limit``."""
    numbers: dict[GlobalState, int] = {}
    graph = nx.MultiDiGraph(name=plain(model.name))
    queue: list[GlobalState] = []
    attributes = cache(partial(_attributes, model))
    edge_ids = map("e{}".format, itertools.count())  # a reader of GraphML keeps one edge for each

    def visit(state: GlobalState, depth: int) -> int:
        """Add a state if it is new, and return its number."""
        if state not in numbers:
            if len(numbers) == limit:
                raise UserError(_too_many(model, limit))
            numbers[state] = len(numbers)
            # Many states differ only in their messages, which most properties do not read.
            relevant = state if model.message_properties else replace(state, flight=frozenset())
            graph.add_nodes_from([(numbers[state], {"depth": depth, **attributes(relevant)})])
            queue.append(state)
        return numbers[state]

    for start in initial_states(model):
        visit(start, depth=0)
    for number, state in enumerate(queue):  # the queue grows while it is being iterated
        for step in successors(model, state):
            if step.pruned_by:
                continue
            if step.target is None:
                target: int | str = f"{number} raises {graph.out_degree(number)}"
                graph.add_node(target, violates=RAISED)
            elif step.violates_beyond:  # such a state is not expanded
                target = f"{number} exceeds a bound {graph.out_degree(number)}"
                graph.add_node(target, violates=_names(step.violates_beyond))
            else:
                target = visit(step.target, depth=graph.nodes[number]["depth"] + 1)
            graph.add_edge(number, target, next(edge_ids), **_labels(model, state, step))
    return graph


def _names(properties: Iterable[Property]) -> str:
    return ", ".join(plain(prop.name) for prop in properties)


def _too_many(model: Model, limit: int) -> str:
    return (
        f"{plain(model.name)} has more than {count(limit, 'state')} within its bounds, too many "
        "to draw: give it fewer nodes or tighter bounds, or allow more with --max-states"
    )


def _attributes(model: Model, state: GlobalState) -> dict[str, str]:
    """Return a state's attributes: the observations, the history and the violated properties."""
    attributes = {}
    for node, local in zip(model.nodes, state.locals, strict=True):
        is_up = local.status is Status.UP
        text = _text(shown(model, local)) if is_up else local.status.value
        attributes[_attribute_of(node)] = text
    if state.history is not None:
        attributes["history"] = short(to_json(state.history))
    violated = _names(violated_by_state(model, state))
    return {"violates": violated, **attributes}


def _attribute_of(node: str) -> str:
    """Return a name that neither another node nor one of our own attributes has."""
    return plain(f"node {node}" if node in OWN_ATTRIBUTES or node.startswith("node ") else node)


def _labels(model: Model, before: GlobalState, step: Transition) -> dict[str, str]:
    violated = _names(violated_by_step(model, before, step))
    action = f"{plain(step.node)}: {plain(step.outcome.action)}"
    error = {"error": plain(step.outcome.error)} if step.outcome.error else {}
    return {"action": action, "step": _with_arguments(model, step), "violates": violated, **error}


def _with_arguments(model: Model, step: Transition) -> str:
    """Describe a step as ``mkdir(c1)``, or as ``n2: receive Vote(1) from n1``."""
    verb, _, _ = step.outcome.action.partition(" ")
    match step.event:
        case Fire(timer) if model.has_shared_variables:
            return short(to_json(timer))
        case Deliver(envelope) | Lose(envelope):
            source = f" from {envelope.source}" if envelope.source else ""
            text = f"{verb} {_text(envelope.message)}{source}"
        case Fire(value) | ClientRequest(value):
            text = f"{verb.rstrip(',')} {short(to_json(value))}"
        case Reset(peer) | Notice(peer):
            text = f"{RESET if isinstance(step.event, Reset) else NOTICE} to {peer}"
        case _:
            return plain(f"{step.node}: {step.outcome.action}")
    fault = f", {step.outcome.fault.label}" if step.outcome.fault else ""
    return plain(f"{step.node}: {text}{fault}")


# --- writing -----------------------------------------------------------------------------------


def to_graphml(graph: nx.MultiDiGraph) -> bytes:
    """Return the graph as GraphML."""
    buffer = BytesIO()
    nx.write_graphml_xml(graph, buffer)
    return buffer.getvalue()


def to_dot(graph: nx.MultiDiGraph) -> bytes:
    """Return the graph as DOT, with labels for Graphviz to draw."""
    statements = ["node [shape=box];"]
    for number, state in graph.nodes(data=True):
        lines = [str(number)]
        for name, value in state.items():
            if name not in ("depth", "violates") and value != "None":
                lines.append(f"{name}: {value}")
        statements.append(f"{_quoted(str(number))} [{_styled(lines, state['violates'])}];")
    for source, target, step in graph.edges(data=True):
        lines = [step["step"]]
        if "error" in step:
            lines.append(step["error"])
        edge = f"{_quoted(str(source))} -> {_quoted(str(target))}"
        statements.append(f"{edge} [{_styled(lines, step['violates'])}];")
    return "\n".join([f"digraph {_quoted(graph.name)} {{", *statements, "}\n"]).encode()


def _styled(lines: list[str], violates: str) -> str:
    """Return the attributes for a label; violations are red and bold."""
    if not violates:
        return f"label={_label(lines)}"
    label = _label([*lines, f"VIOLATES {violates}"])
    return f'label={label}, color="{ALERT}", fontcolor="{ALERT}", style=bold'


def _label(lines: list[str]) -> str:
    """Quote lines as one label, and break those that are too wide to draw."""
    parts = (part for line in lines for part in itertools.batched(line, MAX_LINE, strict=False))
    return _quoted("\n".join(map("".join, parts)))


def _quoted(text: str) -> str:
    """Quote text so that DOT displays it literally; only newlines become escape sequences."""
    if len(text) > MAX_QUOTED:
        starts = range(0, len(text), MAX_QUOTED)
        return " + ".join(_quoted(text[start : start + MAX_QUOTED]) for start in starts)
    escaped = text.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n")
    escaped = escaped.replace("&", "&amp;")  # Graphviz decodes the entities of HTML
    return f'"{escaped}"'


FORMATS: Mapping[str, Callable[[nx.MultiDiGraph], bytes]] = {"dot": to_dot, "graphml": to_graphml}
