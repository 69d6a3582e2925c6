"""Asks Z3 whether some edges of a relaxation fit together as one run.

The formula says that each node takes one path through its facts, and that each edge happens at a
time: after its message was sent, and after the lines that precede its own. Unless the network
duplicates, a message is received no more often than it is sent. Silent cycles may be taken any
number of times, so the facts of a cycle form one *component*, within which each edge is optional.

Every run satisfies the formula, so if nothing does, there is no run.

The formula is written as SMT-LIB text, which Z3 parses far faster than Python could build it. It
has these constants for the edge, message or component n, and for the line n of a log::

    e<n>  the edge is taken, first at the time t<n>
    m<n>  the message is sent, first at the time M<n>
    c<n>  the component is entered, at the time C<n>, and left at the time D<n>
    l<log>_<n>  the line is explained, at the time L<log>_<n>
    s<n>  the run begins at the start n
"""

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence

import networkx as nx
import z3

from paxiom.model_check.logs.order import Place, Positions
from paxiom.model_check.logs.relaxation import Edge, Fact, Relaxation
from paxiom.model_check.model.environment import Delivery
from paxiom.model_check.semantics.channels import envelopes_of
from paxiom.model_check.semantics.declarations import Envelope

MAX_WORK = 5_000_000  # of one query, in Z3's units, which are the same on every machine
CONSTANT = re.compile(r"\b(?:([emcls])|[tA-Z])\d\w*")  # the group is set for a Boolean


class Formula:
    """The formula of some edges of a relaxation."""

    def __init__(self, relaxation: Relaxation, edges: Sequence[Edge]) -> None:
        self._relaxation = relaxation
        self._base = relaxation.starts[0].positions
        self._edges = relevant(edges)
        self._components = _components(relaxation, self._edges)
        self._explainers: dict[Place, list[str]] = defaultdict(list)
        self._exits: dict[int, list[str]] = defaultdict(list)  # of each component
        self._solver = z3.SimpleSolver(ctx=z3.Context())
        self._solver.set(rlimit=MAX_WORK, ctrl_c=False)
        self._add([*self._paths(), *self._messages(), *self._lines()])

    def __len__(self) -> int:
        return len(self._edges)

    def allows(self, positions: Positions) -> bool:
        """Whether a run may explain the lines before some positions. It is True if Z3 gives up."""
        self._solver.push()
        self._add([self._explained(positions)])
        result = self._solver.check()
        self._solver.pop()
        return bool(result != z3.unsat)

    def _add(self, assertions: Iterable[str]) -> None:
        text = "".join(f"(assert {assertion})" for assertion in assertions)
        sorts = {found[0]: "Bool" if found[1] else "Int" for found in CONSTANT.finditer(text)}
        declarations = "".join(f"(declare-const {name} {sort})" for name, sort in sorts.items())
        self._solver.add(z3.parse_smt2_string(declarations + text, ctx=self._solver.ctx))

    def _is_internal(self, edge: Edge) -> bool:
        components = self._components
        return edge.target is not None and components[edge.source] == components[edge.target]

    def _paths(self) -> Iterator[str]:
        """Each node enters a component by one edge, and leaves it by at most one."""
        components = self._components
        entries: dict[int, list[str]] = defaultdict(list)
        exits = self._exits
        starts = [f"s{number}" for number, _ in enumerate(self._relaxation.starts)]
        for name, start in zip(starts, self._relaxation.starts, strict=True):
            for fact in self._relaxation.facts_of(start):
                entries[components[fact]].append(name)
        for number, edge in enumerate(self._edges):
            source = components[edge.source]
            relation = "<" if self._is_internal(edge) else "="
            yield (
                f"(=> e{number} (and c{source} (< C{source} t{number}) "
                f"({relation} t{number} D{source})))"
            )
            if not self._is_internal(edge):
                exits[source].append(f"e{number}")
                if edge.target:
                    target = components[edge.target]
                    entries[target].append(f"e{number}")
                    yield f"(=> e{number} (and c{target} (= t{number} C{target})))"
        for component in dict.fromkeys(components.values()):
            yield f"(=> c{component} {any_of(entries[component])})"
            yield _at_most_one(exits[component])
        yield any_of(starts)
        yield _at_most_one(starts)
        yield _at_most_one([f"e{at}" for at, edge in enumerate(self._edges) if not edge.target])

    def _messages(self) -> Iterator[str]:
        """A message is sent before it is received, and without duplication as often."""
        model = self._relaxation.graph.model
        receivers: dict[Envelope, list[int]] = defaultdict(list)
        senders: dict[Envelope, list[int]] = defaultdict(list)
        initial: dict[Envelope, list[str]] = defaultdict(list)
        for number, start in enumerate(self._relaxation.starts):
            for envelope in envelopes_of(model, start.state.flight):
                initial[envelope].append(f"s{number}")
        for number, edge in enumerate(self._edges):
            if edge.move.taken:
                receivers[edge.move.taken].append(number)
            for envelope in edge.sent:
                senders[envelope].append(number)
        for message, (envelope, receptions) in enumerate(receivers.items()):
            for number in receptions:
                yield f"(=> e{number} (and m{message} (< M{message} t{number})))"
            sends = [f"(and e{number} (<= t{number} M{message}))" for number in senders[envelope]]
            yield f"(=> m{message} {any_of([*initial[envelope], *sends])})"
            is_repeated = any(self._is_internal(self._edges[at]) for at in senders[envelope])
            if model.network.delivery is not Delivery.DUPLICATING and not is_repeated:
                copies = [*initial[envelope], *(f"e{number}" for number in senders[envelope])]
                terms = [
                    *(f"e{number}" for number in receptions),
                    *(f"(not {copy})" for copy in copies),
                ]
                yield f"((_ at-most {len(copies)}) {' '.join(terms)})"

    def _lines(self) -> Iterator[str]:
        """One edge explains a line, after the line before it, and after those that are older."""
        for number, edge in enumerate(self._edges):
            for offset, place in enumerate(edge.places):
                self._explainers[place].append(f"e{number}")
                name = _name(place)
                yield f"(=> e{number} (and l{name} (= L{name} (+ t{number} {offset}))))"
        for number, edge in enumerate(self._edges):
            if edge.places:
                for older in self._relaxation.logs.before(edge.places[0]):
                    yield f"(=> e{number} {self._precedes(older, f't{number}')})"
        for (log, index), explainers in self._explainers.items():
            name = _name((log, index))
            previous = self._precedes((log, index - 1), f"L{name}")
            yield f"(=> l{name} (and {any_of(explainers)} {previous}))"
            yield _at_most_one(explainers)

    def _line(self, place: Place) -> str:
        """Say that a line is explained."""
        log, index = place
        if index < self._base[log]:
            return "true"
        return f"l{_name(place)}" if place in self._explainers else "false"

    def _precedes(self, place: Place, time: str) -> str:
        return f"(and {self._line(place)} (< L{_name(place)} {time}))"

    def _explained(self, positions: Positions) -> str:
        return all_of(self._line((log, position - 1)) for log, position in enumerate(positions))


def relevant(edges: Sequence[Edge]) -> list[Edge]:
    """Return the edges that explain a line, and those on which such an edge may depend."""
    causes: dict[Fact | Envelope, list[Edge]] = defaultdict(list)
    for edge in edges:
        if edge.target and edge.target != edge.source:
            causes[edge.target].append(edge)
        for envelope in edge.sent:
            causes[envelope].append(edge)
    stack = [edge for edge in edges if edge.places]
    found = set(stack)
    while stack:
        edge = stack.pop()
        for need in edge.source, edge.move.taken:
            new = [cause for cause in causes.pop(need, ()) if cause not in found] if need else []
            found.update(new)
            stack += new
    return [edge for edge in edges if edge in found]


def _components(relaxation: Relaxation, edges: Sequence[Edge]) -> dict[Fact, int]:
    """Number the strongly connected components, in an order that no hash seed affects."""
    graph = nx.DiGraph()
    graph.add_nodes_from(fact for start in relaxation.starts for fact in relaxation.facts_of(start))
    graph.add_edges_from((edge.source, edge.target or edge.source) for edge in edges)
    components = enumerate(nx.strongly_connected_components(graph))
    numbers = {fact: number for number, facts in components for fact in facts}
    return {fact: numbers[fact] for fact in graph}


def _name(place: Place) -> str:
    log, index = place
    return f"{log}_{index + 1}"


def any_of(terms: Iterable[str]) -> str:
    """Return the disjunction of some terms, of which there may be none."""
    return f"(or false {' '.join(terms)})"


def all_of(terms: Iterable[str]) -> str:
    """Return their conjunction."""
    return f"(and true {' '.join(terms)})"


def _at_most_one(terms: Sequence[str]) -> str:
    return f"((_ at-most 1) {' '.join(terms)})" if len(terms) > 1 else "true"
