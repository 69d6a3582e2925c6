"""Separation: the cheapest lemma that holds in all sampled states, and not in a given state.

Such a lemma is a cube of the given state's facts that occurs in no sample, under any mapping of its
elements. This is an implicit hitting set problem. Wherever a candidate cube occurs in a sample, the
facts that fail there form a set, and each solution must contain one of them. The search tries the
cheapest hitting set of the sets known so far, until one occurs nowhere.

The search runs on a small *working set* of states, on which all predicates are tabulated. Only its
solutions are tested on all samples, and the states that refute them join the working set.

Source: the problem is that of Koenig, Padon, Immerman, Aiken, "First-Order Quantified Separators",
PLDI 2020; the method is that of Moreno-Centeno, Karp, "The Implicit Hitting Set Approach", 2013.
"""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

import numpy as np

from paxiom.proofs.inference import kernels
from paxiom.proofs.inference.cancellation import cancellation_flag, checkpoint
from paxiom.proofs.inference.kernels import ARGUMENTS, ARITY, COST, PREDICATE, SIGN
from paxiom.proofs.inference.predicates import (
    EQUALITY,
    Cube,
    Edges,
    Element,
    Fact,
    Predicate,
    Tier,
    elements_of,
    is_stratified,
    subsets,
)
from paxiom.proofs.inference.tables import (
    FALSE,
    TRUE,
    WORD,
    Sizes,
    States,
    Table,
    Tables,
    all_symbols,
    first_states,
    random_table,
)
from paxiom.spec.logic.system import System

MAX_SETS = 4000  # of one hitting set problem
CACHED_TABLES = 24  # predicates whose tables a sample keeps
FINGERPRINT_WIDTH = 8  # words of random states on which equivalent predicates are recognized
SEED_WIDTH = 6  # words of each sample in the first working set
MAX_SPLIT = 2  # occurrences of an element that generalization gives a new variable at once
MAX_SEED = 1 << 30


class Blocks(NamedTuple):
    """Tables of predicates in the layout of :mod:`~paxiom.proofs.inference.kernels`."""

    bits: Table
    starts: Table

    @classmethod
    def of(cls, tables: Sequence[Table]) -> Blocks:
        """Lay out tables of the shape (blocks, cells)."""
        blocks = len(tables[0])
        cells = np.array([table.shape[1] for table in tables])
        starts = (np.cumsum(cells) - cells) * blocks + np.arange(blocks)[:, None] * cells
        return cls(np.concatenate([table.ravel() for table in tables]), starts)


def _by_block(states: States, predicate: Predicate) -> Table:
    table = states.table(predicate.body, predicate.variables)
    return np.ascontiguousarray(table.reshape(-1, states.width).T)


class Sample:
    """States in which all lemmas must hold."""

    def __init__(self, states: States) -> None:
        self.states = states
        self._tables: dict[Predicate, Table] = {}  # the least recently used is first

    def occurrences(self, cube: Cube, limit: int = 1, seed: int = 0) -> list[int]:
        """Return the numbers of up to ``limit`` states in which the cube occurs."""
        checkpoint()
        predicates = list(dict.fromkeys(f.predicate for f in cube))
        elements = elements_of(cube)
        facts = np.zeros((len(cube), ARGUMENTS + max(len(f.elements) for f in cube)), np.int64)
        # Relations are sparse, so testing them first prunes the most.
        ordered = sorted(cube, key=lambda f: (f.negated, f.cost == 1, len(f.elements)))
        for row, fact in zip(facts, ordered, strict=True):
            row[PREDICATE] = predicates.index(fact.predicate)
            row[SIGN] = -fact.negated
            row[ARITY] = len(fact.elements)
            row[ARGUMENTS:][: row[ARITY]] = [elements.index(element) for element in fact.elements]
        blocks = Blocks.of([self._table(predicate) for predicate in predicates])
        sizes = np.tile(_sizes_of(elements, self.states.sizes), (self.states.width, 1))
        matches = kernels.find_matches(facts, *blocks, sizes, limit, seed)
        return first_states(matches[:, kernels.BLOCK], matches[:, kernels.STATES])

    def _table(self, predicate: Predicate) -> Table:
        table = self._tables.pop(predicate, None)
        self._tables[predicate] = _by_block(self.states, predicate) if table is None else table
        if len(self._tables) > CACHED_TABLES:
            del self._tables[next(iter(self._tables))]
        return self._tables[predicate]


def _sizes_of(elements: Sequence[Element], sizes: Sizes) -> Table:
    return np.array([sizes[sort] for sort, _ in elements], np.int64)


def distinct(
    system: System, predicates: Iterable[Predicate], sizes: Sizes, rng: np.random.Generator
) -> list[Predicate]:
    """Keep the first of any predicates that agree on random states."""
    symbols = all_symbols(system)
    tables: Tables = {
        k: random_table(symbol, sizes, FINGERPRINT_WIDTH, rng) for k, symbol in symbols.items()
    }
    noise = States(sizes, tables, FINGERPRINT_WIDTH)
    kept: dict[object, Predicate] = {}
    for predicate in predicates:
        variables = tuple(sorted(predicate.variables, key=lambda v: type(v).__name__))
        kept.setdefault(
            (*map(type, variables), noise.table(predicate.body, variables).tobytes()), predicate
        )
    return list(kept.values())


class Separator:
    """Finds cubes of ``predicates`` that occur in none of ``samples``, a list that may grow."""

    def __init__(
        self, predicates: list[Predicate], samples: list[Sample], rng: np.random.Generator
    ) -> None:
        kernels.compile_kernels()
        self.predicates = predicates
        self.samples = samples
        self.rng = rng
        self._working = Blocks(np.zeros(0, np.int64), np.zeros((0, len(predicates)), np.int64))
        self._sizes: list[Sizes] = []  # of each block of the working set
        for states in (sample.states for sample in samples):
            self._add(states.select(rng.integers(len(states), size=WORD * SEED_WIDTH)))

    def separate(self, state: States, max_cost: int, work: int, edges: Edges | None) -> Cube | None:
        """Return a cheapest cube that occurs in ``state`` and in no sample, if one is found.

        Args:
            state: A word of copies of the state.
            max_cost: The highest cost of the cube.
            work: The number of word operations after which the search gives up.
            edges: If given, no predicate of the cube may close a cycle with these alternations.
        """
        elements = [(sort, number) for sort, size in state.sizes.items() for number in range(size)]
        facts = self._facts(state, elements, edges)
        atoms = sum(
            self.predicates[index].tier is Tier.ATOM for index in facts[:, PREDICATE].tolist()
        )
        sets = np.zeros((MAX_SETS, len(facts) // WORD + 1), np.int64)
        counters = np.array([0, work])
        cost = 1
        while cost <= max_cost and counters[kernels.WORK] > 0 and counters[kernels.SETS] < MAX_SETS:
            sizes = np.array(
                [_sizes_of(elements, instance_sizes) for instance_sizes in self._sizes]
            )
            seed = int(self.rng.integers(MAX_SEED))
            found = kernels.find_cube(
                facts, atoms, cost, sets, counters, *self._working, sizes, seed, cancellation_flag()
            )
            checkpoint()
            cube = tuple(self._decode(facts[index], elements) for index in sorted(found))
            if not cube:
                cost += 1
            elif not self._learn_from(cube):
                return self._generalize(cube)
        return None

    def _facts(self, state: States, elements: list[Element], edges: Edges | None) -> Table:
        """Return the facts of a state, cheapest first, as the kernels expect them."""
        alternations = dict.fromkeys(predicate.edges for predicate in self.predicates)
        allowed = {edge for edge in alternations if edges is None or is_stratified(edges, edge)}
        columns = ARGUMENTS + max(len(predicate.variables) for predicate in self.predicates)
        parts = []
        for number, predicate in enumerate(self.predicates):
            if predicate.edges not in allowed:
                continue
            table = state.table(predicate.body, predicate.variables)[..., 0]
            offsets = [elements.index((type(variable), 0)) for variable in predicate.variables]
            for value, cost in zip((TRUE, FALSE), predicate.costs, strict=True):
                if cost is not None:
                    cells = np.argwhere(table == value)
                    if predicate.costs is EQUALITY:  # which is symmetric
                        cells = cells[cells[:, 0] < cells[:, 1]]
                    rows = np.zeros((len(cells), columns), np.int64)
                    rows[:, [PREDICATE, SIGN, COST, ARITY]] = number, ~value, cost, len(offsets)
                    rows[:, ARGUMENTS : ARGUMENTS + len(offsets)] = cells + offsets
                    parts.append(rows)
        facts = np.concatenate(parts)
        return facts[np.argsort(facts[:, COST], kind="stable")]

    def _decode(self, row: Table, elements: list[Element]) -> Fact:
        arguments = tuple(elements[index] for index in row[ARGUMENTS:][: row[ARITY]])
        return Fact(self.predicates[row[PREDICATE]], bool(row[SIGN]), arguments)

    def _learn_from(self, cube: Cube) -> bool:
        """Add sampled states in which the cube occurs to the working set, if there are any."""
        for sample in self.samples:
            if numbers := sample.occurrences(cube, WORD, int(self.rng.integers(MAX_SEED))):
                self._add(sample.states.select(np.resize(numbers, WORD)))
                return True
        return False

    def _add(self, states: States) -> None:
        old = self._working
        new = Blocks.of([_by_block(states, predicate) for predicate in self.predicates])
        starts = np.concatenate([old.starts, new.starts + len(old.bits)])
        self._working = Blocks(np.concatenate([old.bits, new.bits]), starts)
        self._sizes += [states.sizes] * states.width

    def _generalize(self, cube: Cube) -> Cube:
        """Split variables that were the same element of the state only by coincidence."""
        elements = elements_of(cube)
        if len(elements) > kernels.MAX_VARIABLES:
            return cube
        for element in elements:
            fresh = element[0], -len(elements)
            places = [
                (i, j) for i, f in enumerate(cube) for j, e in enumerate(f.elements) if e == element
            ]
            for moved in subsets(places, min(MAX_SPLIT, len(places) // 2)):
                arguments = [list(fact.elements) for fact in cube]
                for i, j in moved:
                    arguments[i][j] = fresh
                pairs = zip(cube, arguments, strict=True)
                wider = tuple(fact._replace(elements=tuple(new)) for fact, new in pairs)
                if not any(sample.occurrences(wider) for sample in self.samples):
                    return self._generalize(wider)
        return cube
