"""Finite instances as propositional circuits in an incremental SAT solver.

A literal is the number of a variable, or its bitwise complement; variable 0 is false. Gates are
shared, and defined by the Tseitin encoding, so a formula constrains nothing until it is assumed.

The solver is CaDiCaL. With Z3's SAT solver, reading its models into Python dominated the time.
"""

from collections.abc import Iterable, Sequence
from itertools import combinations, count

import numpy as np
from pysat.solvers import Cadical153

from paxiom.proofs.inference.cancellation import checkpoint
from paxiom.proofs.inference.tables import (
    FALSE,
    TRUE,
    Evaluator,
    Sizes,
    States,
    Table,
    Tables,
    immutable_symbols,
    shape_of,
)
from paxiom.spec.logic.formulas import AnySymbol, Formula, Function, Sort, conjunction
from paxiom.spec.logic.system import System

CONFLICTS_PER_CALL = 1000  # CaDiCaL cannot be interrupted, so it is called for short periods
GATES_PER_CHECKPOINT = 4096


def _dimacs(literals: Iterable[int]) -> list[int]:
    return [literal + (literal >= 0) for literal in literals]


class Circuit(Evaluator):
    """All interpretations of a spec's immutable symbols that satisfy its axioms, at one size."""

    def __init__(self, system: System, sizes: Sizes) -> None:
        super().__init__(sizes, {}, width=1)
        self.system = system
        self._solver = Cadical153()
        self._variables = 1
        self._gates: dict[frozenset[int], int] = {}
        self.require(TRUE)
        self.tables |= self.declare(immutable_symbols(system).values())
        self.require(self.literal(conjunction(*system.axioms.values())))

    # --- building ------------------------------------------------------------------------------

    def require(self, *clause: int) -> None:
        """Add a clause permanently."""
        self._solver.add_clause(_dimacs(clause))

    def fresh(self, shape: tuple[int, ...], *, one_hot: bool) -> Table:
        """Return a table of new variables; if ``one_hot``, each row has exactly one true entry."""
        table = self._variables + np.arange(np.prod(shape, dtype=int)).reshape(*shape, 1)
        self._variables += table.size
        self.require(self._variables - 1, TRUE)  # so that models include the new variables
        if one_hot:
            for row in table.reshape(-1, shape[-1]).tolist():
                self.require(*row)
                for a, b in combinations(row, 2):
                    self.require(~a, ~b)
        return table

    def declare(self, inputs: Iterable[AnySymbol | Sort]) -> Tables:
        """Return tables that stand for any interpretation of symbols and parameters."""
        tables: Tables = {}
        for declared in inputs:
            if isinstance(declared, Sort):
                tables[declared] = self.fresh((self.sizes[type(declared)],), one_hot=True)
            else:
                shape = shape_of(declared, self.sizes)
                tables[declared.name] = self.fresh(shape, one_hot=isinstance(declared, Function))
        return tables

    def literal(self, formula: Formula, extra: Tables | None = None) -> int:
        """Return the literal that is equivalent to a closed formula."""
        return int(self.table(formula, (), extra)[0])

    def conjoin(self, parts: Sequence[Table]) -> Table:
        """Return a table of AND gates."""
        inputs = np.stack(np.broadcast_arrays(*parts), -1)
        gates = [self._gate(row) for row in inputs.reshape(-1, len(parts)).tolist()]
        return np.array(gates).reshape(inputs.shape[:-1])

    def _gate(self, row: list[int]) -> int:
        if FALSE in row:
            return FALSE
        inputs = frozenset(row) - {TRUE}
        if len(inputs) <= 1:
            return next(iter(inputs), TRUE)
        if inputs not in self._gates:
            if len(self._gates) % GATES_PER_CHECKPOINT == 0:
                checkpoint()
            self._gates[inputs] = self._variables
            self._variables += 1
            output = self._variables
            literals = _dimacs(inputs)
            self._solver.add_clause([output, *(-literal for literal in literals)])
            for literal in literals:
                self._solver.add_clause([-output, literal])
        return self._gates[inputs]

    # --- solving -------------------------------------------------------------------------------

    def solve(self, assumptions: Sequence[int] = (), conflicts: int | None = None) -> bool | None:
        """Decide satisfiability, or return None after about ``conflicts`` conflicts."""
        literals = _dimacs(assumptions)
        calls = count() if conflicts is None else range(0, conflicts, CONFLICTS_PER_CALL)
        for _ in calls:
            checkpoint()
            self._solver.conf_budget(CONFLICTS_PER_CALL)
            if (answer := self._solver.solve_limited(literals)) is not None:
                return bool(answer)
        return None

    def core(self) -> set[int]:
        """Return the assumptions that made the last query unsatisfiable."""
        return {literal - (literal > 0) for literal in self._solver.get_core() or ()}

    def model(self, assumptions: Sequence[int] = (), preferences: Iterable[int] = ()) -> Table:
        """Return the value of each variable, after a satisfiable query with ``assumptions``.

        Each literal in ``preferences`` is true unless that contradicts the earlier ones.
        """
        model = self._solver.get_model()
        fixed = list(assumptions)
        for literal in preferences:
            is_true = model[literal] > 0 if literal >= 0 else model[~literal] < 0
            if is_true:
                fixed.append(literal)
            elif self.solve([*fixed, literal]):
                fixed.append(literal)
                model = self._solver.get_model()
        return np.where(np.array(model) > 0, TRUE, FALSE)

    def decode(self, model: Table, extra: Tables | None = None) -> States:
        """Return a word of copies of the state in a model; ``extra`` overrides tables."""
        tables = self.tables | (extra or {})
        return States(self.sizes, {key: values(model, t) for key, t in tables.items()}, width=1)


def values(model: Table, literals: Table) -> Table:
    """Return the values of literals in a model."""
    negated = literals < 0
    value = model[np.where(negated, ~literals, literals)]
    return np.where(negated, ~value, value)
