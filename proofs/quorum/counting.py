"""The language of statements about quorums.

A statement is about sets of nodes (``A & B``, ``A - F``), their sizes and weights, and
natural-number parameters such as f. Its hypotheses and goals are linear inequalities over the
sizes, weights and parameters. This module evaluates statements on concrete finite sets;
:mod:`paxiom.proofs.quorum.solving` proves them for every size.
"""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from functools import reduce
from operator import and_, sub, xor
from typing import Any, Final, Literal

OPERATIONS: Final[Mapping[str, Callable[[Any, Any], Any]]] = {
    "∩": and_,
    "-": sub,
    "^": xor,  # symmetric difference
}


class Nodes:
    """A set of nodes."""

    def __and__(self, other: Nodes) -> Nodes:
        return Combined("∩", self, other)

    def __sub__(self, other: Nodes) -> Nodes:
        return Combined("-", self, other)

    def __xor__(self, other: Nodes) -> Nodes:
        return Combined("^", self, other)

    @property
    def size(self) -> LinearExpression:
        """The number of nodes."""
        return LinearExpression(((Measure("size", self), 1),))

    @property
    def weight(self) -> LinearExpression:
        """The total weight; the weight of a node is a natural number."""
        return LinearExpression(((Measure("weight", self), 1),))


@dataclass(frozen=True)
class NamedSet(Nodes):
    """A named set."""

    name: str

    def __str__(self) -> str:
        return self.name


@dataclass(frozen=True)
class AllNodes(Nodes):
    """All n nodes."""

    def __str__(self) -> str:
        return "all"


@dataclass(frozen=True)
class Combined(Nodes):
    """The result of a set operation."""

    operation: str
    one: Nodes
    other: Nodes

    def __str__(self) -> str:
        """Parenthesize only the right operand, since the operations are left-associative."""
        right = f"({self.other})" if isinstance(self.other, Combined) else f"{self.other}"
        return f"{self.one} {self.operation} {right}"


def members[Element](
    nodes: Nodes, sets: Mapping[str, frozenset[Element]], all_nodes: frozenset[Element]
) -> frozenset[Element]:
    """Evaluate a set expression, given the members of the named sets."""
    match nodes:
        case NamedSet(name):
            return sets[name]
        case Combined(operation, one, other):
            left, right = (members(operand, sets, all_nodes) for operand in (one, other))
            result: frozenset[Element] = OPERATIONS[operation](left, right)
            return result
        case _:
            return all_nodes


def names_in(nodes: Nodes) -> Iterator[str]:
    """Yield the names of the sets in a set expression, possibly more than once."""
    match nodes:
        case NamedSet(name):
            yield name
        case Combined(_, one, other):
            yield from names_in(one)
            yield from names_in(other)
        case _:  # all nodes
            return


@dataclass(frozen=True)
class Measure:
    """The size or the weight of a set."""

    kind: Literal["size", "weight"]
    nodes: Nodes

    def __str__(self) -> str:
        if self.kind == "weight":
            return f"w({self.nodes})"
        return "n" if self.nodes == AllNodes() else f"|{self.nodes}|"


Atom = Measure | str  # a string is the name of a natural-number parameter


@dataclass(frozen=True)
class LinearExpression:
    """A linear combination of measures and parameters, plus a constant."""

    terms: tuple[tuple[Atom, int], ...] = ()
    constant: int = 0

    def __add__(self, other: LinearExpression | int) -> LinearExpression:
        addend = other if isinstance(other, LinearExpression) else LinearExpression((), other)
        return LinearExpression(self.terms + addend.terms, self.constant + addend.constant)

    def __sub__(self, other: LinearExpression | int) -> LinearExpression:
        return self + other * -1

    def __mul__(self, coefficient: int) -> LinearExpression:
        return LinearExpression(
            tuple((atom, c * coefficient) for atom, c in self.terms), self.constant * coefficient
        )

    __rmul__ = __mul__

    def __gt__(self, other: LinearExpression | int) -> Comparison:
        return Comparison(
            self, ">", other if isinstance(other, LinearExpression) else LinearExpression((), other)
        )

    def __ge__(self, other: LinearExpression | int) -> Comparison:
        return Comparison(
            self, "≥", other if isinstance(other, LinearExpression) else LinearExpression((), other)
        )

    def __le__(self, other: LinearExpression | int) -> Comparison:
        return Comparison(
            self, "≤", other if isinstance(other, LinearExpression) else LinearExpression((), other)
        )

    def value(self, of: Callable[[Atom], Any]) -> Any:
        """Evaluate the sum, given the value of each atom."""
        return reduce(lambda sum_, term: sum_ + term[1] * of(term[0]), self.terms, self.constant)

    def __str__(self) -> str:
        text = ""
        for atom, coefficient in self.terms:
            sign = ("-" if not text else " - ") if coefficient < 0 else (" + " if text else "")
            text += f"{sign}{abs(coefficient) if abs(coefficient) != 1 else ''}{atom}"
        if not text:
            return str(self.constant)
        if self.constant:
            text += f" {'-' if self.constant < 0 else '+'} {abs(self.constant)}"
        return text


N: Final = AllNodes().size


def number(name: str) -> LinearExpression:
    """Return the natural-number parameter called ``name``."""
    return LinearExpression(((name, 1),))


@dataclass(frozen=True)
class Comparison:
    """An inequality between two linear expressions."""

    left: LinearExpression
    sign: Literal[">", "≥", "≤"]
    right: LinearExpression

    @property
    def slack(self) -> LinearExpression:
        """An expression that is non-negative if and only if the inequality holds."""
        if self.sign == "≤":
            return self.right - self.left
        return self.left - self.right - (1 if self.sign == ">" else 0)

    def weakened(self) -> Comparison:
        """Return the inequality weakened by one."""
        if self.sign == ">":
            return replace(self, sign="≥")
        return replace(self, right=self.right + (1 if self.sign == "≤" else -1))

    def __str__(self) -> str:
        return f"{self.left} {self.sign} {self.right}"


# One assumption, stated for each set that it applies to: for example, A and B are both majorities.
Hypothesis = tuple[Comparison, ...]


@dataclass(frozen=True)
class Statement:
    """A claim that hypotheses entail goals, for every positive number of nodes."""

    name: str
    description: str
    hypotheses: tuple[Hypothesis, ...]
    goals: tuple[Comparison, ...]
    source: str
    nontrivial: tuple[Comparison, ...] = ()  # rules out degenerate counterexamples

    @property
    def given(self) -> tuple[Comparison, ...]:
        """All hypotheses."""
        return tuple(comparison for hypothesis in self.hypotheses for comparison in hypothesis)

    @property
    def atoms(self) -> tuple[Atom, ...]:
        """The distinct measures and parameters that occur in the statement."""
        comparisons = (*self.given, *self.goals, *self.nontrivial)
        amounts = (
            amount for comparison in comparisons for amount in (comparison.left, comparison.right)
        )
        return tuple(dict.fromkeys(atom for amount in amounts for atom, _ in amount.terms))

    @property
    def sets(self) -> tuple[str, ...]:
        """The names of the sets that occur in the statement."""
        measured = (atom.nodes for atom in self.atoms if isinstance(atom, Measure))
        return tuple(sorted({name for nodes in measured for name in names_in(nodes)}))

    @property
    def numbers(self) -> tuple[str, ...]:
        """The names of the parameters that occur in the statement."""
        return tuple(sorted(atom for atom in self.atoms if isinstance(atom, str)))

    @property
    def weighted(self) -> bool:
        """Whether the statement is about weights."""
        return any(isinstance(atom, Measure) and atom.kind == "weight" for atom in self.atoms)

    def weakened(self, index: int) -> Statement:
        """Return the statement with the hypothesis at ``index`` weakened by one."""
        hypotheses = list(self.hypotheses)
        hypotheses[index] = tuple(comparison.weakened() for comparison in hypotheses[index])
        new, old = map(format_conjunction, (hypotheses[index], self.hypotheses[index]))
        name = f"{self.name}, with {new} instead of {old}"
        return replace(self, name=name, hypotheses=tuple(hypotheses))

    def __str__(self) -> str:
        return f"{format_conjunction(self.given)} → {format_conjunction(self.goals)}"


def format_conjunction(comparisons: tuple[Comparison, ...]) -> str:
    """Format a conjunction."""
    return " ∧ ".join(map(str, comparisons)) or "true"


@dataclass(frozen=True)
class Instance:
    """Concrete values for the sets, parameters and weights of a statement, over nodes 1 to n."""

    n: int
    sets: Mapping[str, frozenset[int]]
    numbers: Mapping[str, int] = field(default_factory=dict)
    weights: Mapping[int, int] = field(default_factory=dict)

    def measure(self, atom: Atom) -> int:
        """Evaluate a parameter, a size or a weight."""
        if isinstance(atom, str):
            return self.numbers[atom]
        nodes = members(atom.nodes, self.sets, frozenset(range(1, self.n + 1)))
        return len(nodes) if atom.kind == "size" else sum(self.weights[node] for node in nodes)

    def satisfies(self, comparisons: tuple[Comparison, ...]) -> bool:
        """Whether all comparisons hold."""
        return all(comparison.slack.value(self.measure) >= 0 for comparison in comparisons)

    def refutes(self, statement: Statement) -> bool:
        """Whether this is a non-degenerate counterexample to ``statement``."""
        given = (*statement.given, *statement.nontrivial)
        return self.satisfies(given) and not self.satisfies(statement.goals)

    def __str__(self) -> str:
        parts = [f"n={self.n}", *(f"{name}={value}" for name, value in self.numbers.items())]
        parts += [f"{name}={{{','.join(map(str, sorted(s)))}}}" for name, s in self.sets.items()]
        if self.weights:
            parts.append("weights " + ",".join(str(self.weights[i + 1]) for i in range(self.n)))
        return ", ".join(parts)
