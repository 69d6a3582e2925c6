"""Check that an obligation is in EPR, a decidable fragment with the finite model property.

An obligation is proved by showing that its assumptions and its negated goal are together
unsatisfiable. The quantifier alternation graph of these formulas has an edge from sort A to sort B
for each alternation "∀ a: A. ∃ b: B" and for each function from A to B, be it immutable, a state
variable or a parameter of the action. If the graph is acyclic, the obligation is in (extended) EPR,
the effectively propositional fragment of first-order logic.

An existential variable depends only on the universal variables that occur free in its formula,
since only those variables are arguments of its Skolem function. Specs should therefore push
quantifiers as far inward as possible.

Source: Padon, Losa, Sagiv, Shoham, "Paxos Made EPR", OOPSLA 2017, section 3.3.
"""

from collections.abc import Mapping
from dataclasses import dataclass

import networkx as nx

from paxiom.proofs.obligations import Obligation
from paxiom.spec.logic.formulas import Exists, ForAll, Formula, Function, Iff, Implies, Not, Sort
from paxiom.spec.logic.rewriting import free_variables, subformulas
from paxiom.spec.logic.system import System


@dataclass(frozen=True)
class Edge:
    """An edge of the quantifier alternation graph, with the formula that causes it."""

    source: str
    target: str
    because: str

    def __str__(self) -> str:
        return f"{self.source} → {self.target} ({self.because})"


# Maps each variable to the sorts of the universally quantified variables that it depends on.
Dependence = Mapping[Sort, frozenset[type[Sort]]]


def alternations(system: System, obligation: Obligation) -> "nx.DiGraph[str]":
    """Return the quantifier alternation graph."""
    graph: nx.DiGraph[str] = nx.DiGraph()
    graph.add_nodes_from(sort.__name__ for sort in system.sorts)
    chosen = (each for each in obligation.symbols if isinstance(each, Function))
    for function in (*system.functions.values(), *system.variables.values(), *chosen):
        for sort in function.sorts:
            _add(graph, Edge(sort.__name__, function.result.__name__, f"function {function.name}"))
    constants: Dependence = dict.fromkeys(obligation.parameters, frozenset())
    for source, formula in zip(obligation.sources, obligation.given, strict=True):
        _walk(graph, formula, constants, positive=True, because=source)
    _walk(graph, obligation.goal, constants, positive=False, because="the negated goal")
    return graph


def cycle(system: System, obligation: Obligation) -> tuple[Edge, ...]:
    """Return a shortest cycle of the quantifier alternation graph, or () if there is none."""
    graph = alternations(system, obligation)
    cycles = [
        nx.shortest_path(graph, target, source)
        for source, target in graph.edges
        if nx.has_path(graph, target, source)
    ]
    if not cycles:
        return ()
    path = min(cycles, key=len)
    edges = zip(path, (*path[1:], path[0]), strict=True)
    return tuple(Edge(a, b, graph.edges[a, b]["because"]) for a, b in edges)


def _add(graph: "nx.DiGraph[str]", edge: Edge) -> None:
    if not graph.has_edge(edge.source, edge.target):  # keep the first reason
        graph.add_edge(edge.source, edge.target, because=edge.because)


def _walk(
    graph: "nx.DiGraph[str]",
    formula: Formula,
    dependence: Dependence,
    *,
    positive: bool,
    because: str,
) -> None:
    """Add the edges of a formula that occurs with the given polarity."""

    def visit(part: Formula, *, same_polarity: bool = True, scope: Dependence = dependence) -> None:
        _walk(graph, part, scope, positive=positive is same_polarity, because=because)

    match formula:
        case Not(body):
            visit(body, same_polarity=False)
        case Implies(left, right):
            visit(left, same_polarity=False)
            visit(right)
        case Iff(left, right):
            for part in (left, right):
                visit(part)
                visit(part, same_polarity=False)
        case ForAll(variables, body) | Exists(variables, body):
            if isinstance(formula, ForAll) is positive:
                visit(body, scope={**dependence, **{v: frozenset([type(v)]) for v in variables}})
                return
            skolem_argument_sorts = frozenset[type[Sort]]().union(
                *(dependence[v] for v in free_variables(formula))
            )
            for universal_sort in sorted(skolem_argument_sorts, key=lambda sort: sort.__name__):
                for each in variables:
                    _add(graph, Edge(universal_sort.__name__, type(each).__name__, because))
            visit(body, scope={**dependence, **dict.fromkeys(variables, skolem_argument_sorts)})
        case _:
            for part in subformulas(formula):
                visit(part)
