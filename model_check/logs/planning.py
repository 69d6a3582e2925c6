"""Asks Z3 for *plans*: solutions of the formula of a window that explain one more line.

A plan may still violate a budget, or leave a message that blocks a queue, so windows.py has to try
it. Since no verdict rests on a plan, these constraints may demand more than a run needs. Besides
the constants of formula.py, those on queues have these::

    S<n>  the time at which the message of the edge n was sent
    Q<n>_<peer>  the least such time for the next message of a peer, on entering the component n
    R<n>_<peer>  the same on leaving it
    F<n>  the time of the node's first fault after it has entered that component
"""

from collections import defaultdict
from collections.abc import Iterator
from typing import NamedTuple

import z3

from paxiom.model_check.logs.formula import Formula, all_of, any_of, relevant
from paxiom.model_check.logs.graph import Point
from paxiom.model_check.logs.order import Positions
from paxiom.model_check.logs.relaxation import Edge
from paxiom.model_check.semantics.channels import envelopes_of
from paxiom.model_check.semantics.declarations import Envelope


class Plan(NamedTuple):
    """A start, and the edges to take from there, in order."""

    start: Point
    edges: list[Edge]


class Planner(Formula):
    """The formula of a window."""

    def plans(self, positions: Positions) -> Iterator[Plan]:
        """Yield plans that explain the lines before some positions, and one more."""
        self._add([self._explained(positions), any_of(map(self._line, enumerate(positions)))])
        self._add(self._completeness())
        if self._relaxation.graph.is_ordered:
            self._add([*self._receptions(), *self._queues()])
        while self._solver.check() == z3.sat:
            start, numbers = self._solution()
            yield Plan(start, [self._edges[number] for number in numbers])
            self._add([f"(not {all_of(f'e{number}' for number in numbers)})"])

    def _solution(self) -> tuple[Point, list[int]]:
        """Return the start of the last solution, and the numbers of the edges that it needs."""
        model = self._solver.model()

        def time(number: int) -> int:
            value = model.eval(z3.Int(f"t{number}", model.ctx), model_completion=True)
            return int(value.as_long())

        true = {constant.name() for constant in model if z3.is_true(model[constant])}
        starts = enumerate(self._relaxation.starts)
        taken = {edge: number for number, edge in enumerate(self._edges) if f"e{number}" in true}
        needed = sorted((taken[edge] for edge in relevant(list(taken))), key=time)
        return next(start for number, start in starts if f"s{number}" in true), needed

    def _completeness(self) -> Iterator[str]:
        """Each step logs all its lines, and a node that owes a sign goes on until it shows it."""
        for number, edge in enumerate(self._edges):
            if not edge.target:
                yield f"(not e{number})"
            elif edge.target.local.owes:
                yield f"(=> e{number} {any_of(self._exits[self._components[edge.target]])})"

    def _receptions(self) -> Iterator[str]:
        """A message arrives after the earlier ones of its queue, and before its sender's fault.

        The messages of a start count as sent at time 0.
        """
        model = self._relaxation.graph.model
        components = self._components
        sends: dict[Envelope, list[tuple[str, str, int]]] = defaultdict(list)
        for number, start in enumerate(self._relaxation.starts):
            facts = dict(zip(model.nodes, self._relaxation.facts_of(start), strict=True))
            for envelope in envelopes_of(model, start.state.flight):
                sends[envelope].append((f"s{number}", "0", components[facts[envelope.source]]))
        for number, (_, move, _, target) in enumerate(self._edges):
            if target:
                for envelope in move.sent:
                    sends[envelope].append((f"e{number}", f"t{number}", components[target]))
        for number, edge in enumerate(self._edges):
            if taken := edge.move.taken:
                queue = f"{components[edge.source]}_{model.nodes.index(taken.source)}"
                is_sent = any_of(
                    f"(and {cause} (= S{number} {time}) (< S{number} t{number} F{sender}))"
                    for cause, time, sender in sends[taken]
                )
                yield f"(=> e{number} (and {is_sent} (<= Q{queue} S{number} R{queue})))"

    def _queues(self) -> Iterator[str]:
        """Pass those times on along a path. With connections, a fault empties the queues."""
        model = self._relaxation.graph.model
        for number, edge in enumerate(self._edges):
            terms = [f"(< 0 t{number})"]
            if edge.target and not self._is_internal(edge):
                source, target = self._components[edge.source], self._components[edge.target]
                breaks = edge.move.outcome.fault and model.network.resets is not None
                terms.append(f"(<= F{source} t{number})" if breaks else f"(<= F{source} F{target})")
                for peer in range(len(model.nodes)):
                    terms.append(f"(<= Q{source}_{peer} R{source}_{peer} Q{target}_{peer})")
                    if breaks:
                        terms.append(f"(< t{number} Q{target}_{peer})")
            yield f"(=> e{number} {all_of(terms)})"
