"""Evaluation of formulas on a finite instance, for many states at once.

A *table* is an array of int64 with one axis for each argument of a symbol or variable of a formula,
and a last axis of words. In :class:`States` a word holds one truth value for each of 64 states. In
a :class:`~paxiom.proofs.inference.circuit.Circuit` there is a single word, which is a literal. In
both, 0 is false, -1 is true and ``~`` negates, so they share one evaluator.

Functions, constants and parameters are represented by the tables of their graphs. The order of an
ordered sort is that of its element numbers, and has no table.
"""

from abc import ABC, abstractmethod
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import reduce
from math import prod
from typing import Any

import numpy as np
from numpy.typing import NDArray

from paxiom.proofs.inference.cancellation import checkpoint
from paxiom.spec.logic.formulas import (
    LE,
    And,
    AnySymbol,
    Equal,
    Exists,
    ForAll,
    Formula,
    Function,
    Holds,
    Iff,
    Implies,
    LogicError,
    Not,
    Or,
    Sort,
    Terms,
)
from paxiom.spec.logic.rewriting import free_variables, vocabulary, walk
from paxiom.spec.logic.structure import Rows
from paxiom.spec.logic.system import Action, System

Table = NDArray[np.int64]
Key = str | Sort  # the name of a symbol, or a parameter
Tables = dict[Key, Table]
Sizes = Mapping[type[Sort], int]
Axes = Mapping[Sort, Table]  # for each bound variable, its element numbers along its own axis

WORD = 64  # bits
FALSE = 0
TRUE = -1
EQUALS = "="
# The most cells in a table that is built for many words of states, and in one for a single word.
MAX_CELLS = 250_000
MAX_CELLS_OF_A_PROPERTY = 4_000_000


def shape_of(symbol: AnySymbol, sizes: Sizes) -> tuple[int, ...]:
    """Return the shape of a symbol's table, without the axis of words."""
    return tuple(sizes[sort] for sort in symbol.columns)


def immutable_symbols(system: System) -> dict[str, AnySymbol]:
    """Return the rigid relations, except orders, and the immutable functions."""
    symbols: dict[str, AnySymbol] = {**system.rigid, **system.functions}
    return {name: symbol for name, symbol in symbols.items() if not name.endswith(LE)}


def all_symbols(system: System) -> dict[str, AnySymbol]:
    """Return the symbols that have tables: those of the state, then the immutable ones."""
    return {**system.state, **immutable_symbols(system)}


def names_in(formula: Formula) -> set[str]:
    """Return the names of the symbols that a formula mentions."""
    return {used[0] for used in vocabulary(formula) if isinstance(used, tuple)}


def fitted(system: System, sizes: Sizes, least: Sizes) -> Sizes | None:
    """Shrink the largest sorts until all tables fit into memory; None if ``least`` is too large."""
    smaller = dict(sizes)
    for sorts, limit in _tables_of(system):
        while prod(smaller[sort] for sort in sorts) > limit:
            if not (reducible := [sort for sort in sorts if smaller[sort] > least[sort]]):
                return None
            smaller[max(reducible, key=smaller.__getitem__)] -= 1
    return smaller


def _tables_of(system: System) -> Iterator[tuple[Sequence[type[Sort]], int]]:
    """Yield the axes of each table that evaluating the spec builds, and the limit on its cells."""

    def axes(formulas: Iterable[Formula], fixed: Terms = ()) -> Iterator[list[type[Sort]]]:
        for part in (part for formula in formulas for part in walk(formula)):
            yield [type(variable) for variable in dict.fromkeys(free_variables(part, fixed))]

    yield from ((symbol.columns, MAX_CELLS) for symbol in all_symbols(system).values())
    for action in (system.initial, *system.actions.values()):
        updates = axes((update.body for update in action.updates.values()), action.parameters)
        symbols = (symbol.columns for symbol in action.symbols)
        parameters = [type(parameter) for parameter in action.parameters]
        yield from (
            (sorts, MAX_CELLS) for sorts in (parameters, *symbols, *axes(action.guards), *updates)
        )
    properties = (*system.axioms.values(), *system.inductive.values())
    yield from ((sorts, MAX_CELLS_OF_A_PROPERTY) for sorts in axes(properties))


class Evaluator(ABC):
    """An interpretation of symbols as tables of ``width`` words."""

    def __init__(self, sizes: Sizes, tables: Tables, width: int) -> None:
        self.sizes = sizes
        self.tables = tables
        self.width = width

    @abstractmethod
    def conjoin(self, parts: Sequence[Table]) -> Table:
        """Return the elementwise conjunction of one or more tables, with broadcasting."""

    def disjoin(self, parts: Sequence[Table]) -> Table:
        """Return the elementwise disjunction of one or more tables, with broadcasting."""
        return ~self.conjoin([~part for part in parts])

    def table(self, formula: Formula, variables: Terms = (), extra: Tables | None = None) -> Table:
        """Evaluate a formula for all values of ``variables``; ``extra`` overrides tables."""
        checkpoint()
        axes = {
            variable: self._axis(variable, depth)
            for depth, variable in enumerate(reversed(variables))
        }
        value = self._value(formula, axes, len(variables), self.tables | (extra or {}))
        return np.broadcast_to(value, (*(self.sizes[type(v)] for v in variables), self.width))

    def updated(self, action: Action, extra: Tables | None = None) -> Tables:
        """Return the new tables of the symbols that an action updates, ignoring its guards."""
        return {name: self.table(u.body, u.variables, extra) for name, u in action.updates.items()}

    def _axis(self, variable: Sort, depth: int) -> Table:
        """Each new variable gets a new first axis, so that broadcasting aligns the older ones."""
        return np.arange(self.sizes[type(variable)]).reshape(-1, *[1] * depth)

    def _for_all(self, value: Table, depth: int) -> Table:
        """Eliminate the axes of all variables but the outermost ``depth``."""
        if value.ndim <= depth + 1:
            return value
        return self.conjoin(list(value.reshape(-1, *value.shape[-depth - 1 :])))

    def _value(self, formula: Formula, axes: Axes, depth: int, tables: Tables) -> Table:
        def value(part: Formula) -> Table:
            return self._value(part, axes, depth, tables)

        match formula:
            case Holds(symbol, terms):
                return self._atom(symbol.name, terms, axes, depth, tables)
            case Equal(left, right):
                term, other = (right, left) if left in axes else (left, right)
                graph = (EQUALS, (term,)) if term in axes else _graph(term)
                return self._atom(graph[0], (*graph[1], other), axes, depth, tables)
            case Not(body):
                return ~value(body)
            case And(parts):
                return self.conjoin(list(map(value, parts))) if parts else np.array([TRUE])
            case Or(parts):
                return self.disjoin(list(map(value, parts))) if parts else np.array([FALSE])
            case Implies(left, right):
                return self.disjoin([~value(left), value(right)])
            case Iff(left, right):
                a = value(left)
                b = value(right)
                return self.conjoin([self.disjoin([~a, b]), self.disjoin([a, ~b])])
            case ForAll(variables, body) | Exists(variables, body):
                inner = {**axes, **{v: self._axis(v, depth + i) for i, v in enumerate(variables)}}
                table = self._value(body, inner, depth + len(variables), tables)
                if isinstance(formula, ForAll):
                    return self._for_all(table, depth)
                return ~self._for_all(~table, depth)
            case _:
                raise LogicError(f"unknown kind of formula: {formula!r}")

    def _atom(self, key: Key, terms: Terms, axes: Axes, depth: int, tables: Tables) -> Table:
        for index, term in enumerate(terms):
            if term not in axes:  # r(f(x)) is evaluated as ∃ y. f(x) = y ∧ r(y)
                y = type(term)("y")
                inner = {**axes, y: self._axis(y, depth)}, depth + 1, tables
                function, arguments = _graph(term)
                is_y = self._atom(function, (*arguments, y), *inner)
                holds = self._atom(key, (*terms[:index], y, *terms[index + 1 :]), *inner)
                return ~self._for_all(~self.conjoin([is_y, holds]), depth)
        at = tuple(axes[term] for term in terms)
        if key in tables:
            return tables[key][at]
        related = at[0] == at[1] if key == EQUALS else at[0] <= at[1]
        return np.where(related, TRUE, FALSE)[..., None]


def _graph(term: Sort) -> tuple[Key, Terms]:
    """Return the key of the table and the arguments of a parameter or a function application."""
    return (term, ()) if term.arguments is None else (term.name, term.arguments)


class States(Evaluator):
    """``WORD * width`` states of one instance size, each with its own immutable symbols."""

    def __len__(self) -> int:
        return WORD * self.width

    def conjoin(self, parts: Sequence[Table]) -> Table:
        """Return the bitwise conjunction."""
        return reduce(np.bitwise_and, parts)

    def _for_all(self, value: Table, depth: int) -> Table:
        if value.ndim <= depth + 1:
            return value
        reduced: Table = np.bitwise_and.reduce(value, tuple(range(value.ndim - depth - 1)))
        return reduced

    def select(self, numbers: Table) -> States:
        """Return the states with the given numbers, of which there must be a multiple of WORD."""
        tables = {key: pack(bits_at(table, numbers)) for key, table in self.tables.items()}
        return States(self.sizes, tables, len(numbers) // WORD)

    def every(self, step: int) -> States:
        """Return every ``step``-th word of states, starting with the first."""
        tables = {key: table[..., ::step] for key, table in self.tables.items()}
        return States(self.sizes, tables, len(range(0, self.width, step)))


def concatenate(parts: Sequence[States]) -> States:
    """Join states of the same instance size."""
    tables = {key: np.concatenate([p.tables[key] for p in parts], -1) for key in parts[0].tables}
    return States(parts[0].sizes, tables, sum(part.width for part in parts))


def pack(flags: NDArray[Any]) -> Table:
    """Pack the last axis of an array of truth values into words."""
    return np.ascontiguousarray(np.packbits(flags, axis=-1, bitorder="little")).view(np.int64)


def bits_at(table: Table, numbers: Table | int) -> Table:
    """Return the entries of a table, as 0 or 1, in the states with the given numbers."""
    return table[..., numbers // WORD] >> numbers % WORD & 1


def rows_at(table: Table, number: int) -> Rows:
    """Return the tuples of a table in one state."""
    return frozenset(map(tuple, np.argwhere(bits_at(table, number)).tolist()))


def first_states(positions: Iterable[int], words: Iterable[int]) -> list[int]:
    """Return the number of the first state in each non-zero word, given the words' positions."""
    pairs = zip(map(int, positions), map(int, words), strict=True)
    return [WORD * position + (word & -word).bit_length() - 1 for position, word in pairs]


def random_table(symbol: AnySymbol, sizes: Sizes, width: int, rng: np.random.Generator) -> Table:
    """Draw a function, or a relation whose density differs from state to state."""
    noise = rng.random((*shape_of(symbol, sizes), WORD * width))
    if isinstance(symbol, Function):
        return pack(noise.argmax(-2)[..., None, :] == np.arange(noise.shape[-2])[:, None])
    return pack(noise < rng.random(WORD * width))
