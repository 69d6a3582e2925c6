"""Prove statements for any number of nodes by reduction to linear integer arithmetic.

The named sets partition the nodes into Venn regions. The size of any set is a sum of region sizes,
so a statement about all finite sets reduces to a statement about natural numbers.
"""

import time
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from functools import reduce
from itertools import product
from operator import add
from typing import Any, Final

import z3

from paxiom.proofs.cross_check import by_cvc5
from paxiom.proofs.prove import ProofOutcome
from paxiom.proofs.quorum.counting import (
    AllNodes,
    Atom,
    Comparison,
    Instance,
    Measure,
    NamedSet,
    Statement,
    members,
)
from paxiom.proofs.solving import LIMITS, SatResult, check_sat

Region = tuple[bool, ...]  # for each named set, whether the region lies in it


class Regions:
    """The Venn regions of a statement's sets, each with a size and a weight."""

    def __init__(self, statement: Statement, context: z3.Context) -> None:
        self.statement = statement
        self.context = context
        # The order of the regions determines how the nodes of a counterexample are numbered.
        self.all: tuple[Region, ...] = tuple(
            product((True, False), repeat=len(statement.sets)),
        )
        self.sizes = {region: z3.Int(f"size {self.label(region)}", context) for region in self.all}
        self.weights = {
            region: z3.Int(f"weight {self.label(region)}", context)
            for region in self.all
            if statement.weighted
        }
        self.numbers = {number: z3.Int(number, context) for number in statement.numbers}

    def label(self, region: Region) -> str:
        """Return the names of the sets that a region lies in."""
        names = zip(self.statement.sets, region, strict=True)
        return " ".join(name for name, inside in names if inside) or "none"

    def within(self, atom: Measure) -> Sequence[Region]:
        """Return the regions that make up a set."""
        sets = {
            name: frozenset(region for region in self.all if region[index])
            for index, name in enumerate(self.statement.sets)
        }
        regions = members(atom.nodes, sets, frozenset(self.all))
        return [region for region in self.all if region in regions]

    def measure(self, atom: Atom) -> Any:
        """Return the Z3 term for an integer parameter, or for the size or weight of a set."""
        if isinstance(atom, str):
            return self.numbers[atom]
        kind = self.sizes if atom.kind == "size" else self.weights
        return total(kind[region] for region in self.within(atom))

    def domain_constraints(self) -> list[Any]:
        """Return the domain constraints.

        All variables are non-negative, there is at least one node, and empty regions have weight 0.
        """
        numbers = [*self.sizes.values(), *self.weights.values(), *self.numbers.values()]
        weightless = [
            z3.Implies(self.sizes[region] == 0, weight == 0)
            for region, weight in self.weights.items()
        ]
        nonempty = self.measure(Measure("size", AllNodes())) >= 1
        return [nonempty, *(number >= 0 for number in numbers), *weightless]

    def counterexample(self) -> list[Any]:
        """Return the constraints on a counterexample."""
        negated_goals = [z3.Not(self.holds(goal)) for goal in self.statement.goals]
        return [
            *self.domain_constraints(),
            *map(self.holds, self.statement.given),
            z3.Or(negated_goals),
        ]

    def holds(self, comparison: Comparison) -> Any:
        """Return a comparison as a formula."""
        return comparison.slack.value(self.measure) >= 0

    def instance(self, model: Any) -> Instance:
        """Build finite sets of the sizes in ``model``, numbering nodes region by region."""
        sets: dict[str, set[int]] = {name: set() for name in self.statement.sets}
        weights: dict[int, int] = {}
        n = 0
        for region in self.all:
            size = _value(model, self.sizes[region])
            nodes = range(n + 1, n + size + 1)
            n += size
            for name, inside in zip(self.statement.sets, region, strict=True):
                sets[name] |= set(nodes) if inside else set()
            if self.weights and size:  # the first node gets all the weight
                weights |= dict.fromkeys(nodes, 0)
                weights[nodes[0]] = _value(model, self.weights[region])
        numbers = {name: _value(model, number) for name, number in self.numbers.items()}
        frozen = {name: frozenset(nodes) for name, nodes in sets.items()}
        return Instance(n, frozen, numbers, weights)


def total(terms: Iterable[Any]) -> Any:
    """Add terms without z3.Sum, which produces invalid SMT-LIB for a single term."""
    return reduce(add, terms)


def _value(model: Any, number: Any) -> int:
    return int(model.eval(number, model_completion=True).as_long())


@dataclass(frozen=True)
class Attempt:
    """An attempt to prove a statement."""

    statement: Statement
    outcome: ProofOutcome
    seconds: float
    counterexample: Instance | None = None  # with the fewest nodes
    cross_check: SatResult | None = None  # cvc5's result, if it was used

    @property
    def holds(self) -> bool:
        """Whether every solver that was used proved the statement."""
        return self.outcome is ProofOutcome.PROVED and self.cross_check in {None, SatResult.UNSAT}


def prove(statement: Statement, *, cross_check: bool = False) -> Attempt:
    """Prove a statement, or find a counterexample and confirm it by direct evaluation."""
    start = time.perf_counter()
    regions = Regions(statement, z3.Context())
    formulas = regions.counterexample()
    answer = satisfiability(formulas, regions.context)
    instance = smallest(regions) if answer is SatResult.SAT else None
    if instance and not instance.refutes(statement):
        raise AssertionError(
            f"evaluation does not confirm Z3's counterexample {instance}: {statement}"
        )
    needs_cvc5 = cross_check and answer is SatResult.UNSAT
    cvc5_result = by_cvc5(smt_lib(formulas, regions.context)) if needs_cvc5 else None
    return Attempt(statement, OUTCOMES[answer], time.perf_counter() - start, instance, cvc5_result)


OUTCOMES: Final = {
    SatResult.UNSAT: ProofOutcome.PROVED,
    SatResult.SAT: ProofOutcome.REFUTED,
    SatResult.UNKNOWN: ProofOutcome.UNKNOWN,
}


def satisfiability(formulas: Sequence[Any], context: z3.Context) -> SatResult:
    """Check the satisfiability of ``formulas`` with Z3."""
    return check_sat(_solver(formulas, context)).answer


def smt_lib(formulas: Sequence[Any], context: z3.Context) -> str:
    """Return the satisfiability query for ``formulas`` in SMT-LIB."""
    return f"(set-logic ALL)\n{_solver(formulas, context).to_smt2()}"


def _solver(formulas: Sequence[Any], context: z3.Context) -> Any:
    solver = z3.Solver(ctx=context)
    solver.set("rlimit", LIMITS.resources)
    solver.set("ctrl_c", False)  # noqa: FBT003 - name and value
    solver.add(*formulas)
    return solver


def smallest(regions: Regions) -> Instance | None:
    """Find a counterexample with the fewest nodes, then with small parameters, weights and sets."""
    optimize = z3.Optimize(ctx=regions.context)
    optimize.set("rlimit", LIMITS.resources)
    optimize.add(*regions.counterexample(), *map(regions.holds, regions.statement.nontrivial))
    optimize.minimize(regions.measure(Measure("size", AllNodes())))
    for unknowns in (regions.numbers, regions.weights):
        if unknowns:
            optimize.minimize(total(unknowns.values()))
    sets = (Measure("size", NamedSet(name)) for name in regions.statement.sets)
    optimize.minimize(total(map(regions.measure, sets)))
    return regions.instance(optimize.model()) if optimize.check() == z3.sat else None
