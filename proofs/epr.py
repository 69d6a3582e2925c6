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

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from functools import lru_cache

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


def alternations(system: System, obligation: Obligation) -> nx.DiGraph[str]:
    """Return the quantifier alternation graph."""
    graph: nx.DiGraph[str] = nx.DiGraph()
    graph.add_nodes_from(sort.__name__ for sort in system.sorts)
    chosen = (symbol for symbol in obligation.symbols if isinstance(symbol, Function))
    for function in (*system.functions.values(), *system.variables.values(), *chosen):
        for sort in function.sorts:
            _add(graph, Edge(sort.__name__, function.result.__name__, f"function {function.name}"))
    for because, formula in zip(obligation.sources, obligation.given, strict=True):
        for source, target in _edges(formula, positive=True):
            _add(graph, Edge(source, target, because))
    for source, target in _edges(obligation.goal, positive=False):
        _add(graph, Edge(source, target, "the negated goal"))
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


def _add(graph: nx.DiGraph[str], edge: Edge) -> None:
    if not graph.has_edge(edge.source, edge.target):  # keep the first reason
        graph.add_edge(edge.source, edge.target, because=edge.because)


@lru_cache(maxsize=1024)  # most formulas occur in many obligations
def _edges(formula: Formula, *, positive: bool) -> tuple[tuple[str, str], ...]:
    """Return the alternations of a formula, whose free variables are constants."""
    constants: Dependence = dict.fromkeys(free_variables(formula), frozenset())
    return tuple(dict.fromkeys(_walk(formula, constants, positive=positive)))


def _walk(formula: Formula, dependence: Dependence, *, positive: bool) -> Iterator[tuple[str, str]]:
    """Yield the alternations of a formula that occurs with the given polarity."""
    match formula:
        case Not(body):
            yield from _walk(body, dependence, positive=not positive)
        case Implies(left, right):
            yield from _walk(left, dependence, positive=not positive)
            yield from _walk(right, dependence, positive=positive)
        case Iff(left, right):
            for part in (left, right):
                yield from _walk(part, dependence, positive=positive)
                yield from _walk(part, dependence, positive=not positive)
        case ForAll(variables, body) | Exists(variables, body):
            if isinstance(formula, ForAll) is positive:
                bound = {variable: frozenset([type(variable)]) for variable in variables}
            else:
                skolem_argument_sorts = frozenset[type[Sort]]().union(
                    *(dependence[variable] for variable in free_variables(formula))
                )
                for universal_sort in sorted(sort.__name__ for sort in skolem_argument_sorts):
                    yield from ((universal_sort, type(variable).__name__) for variable in variables)
                bound = dict.fromkeys(variables, skolem_argument_sorts)
            yield from _walk(body, {**dependence, **bound}, positive=positive)
        case _:
            for part in subformulas(formula):
                yield from _walk(part, dependence, positive=positive)
