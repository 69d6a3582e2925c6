"""What a refinement mapping to a random spec must answer, by the plain meaning of that spec.

The engine and the reference explorer ask the same ``Refinement`` whether a step is allowed, so a
comparison of the two cannot reveal its mistakes. This oracle answers the same questions from the
successors and truth values that ``RandomSpec`` computes itself. It compiles no formula, and tries
sequences of actions one by one. It uses a ``Scope`` only as a record of sizes and constants.

An *atom* is the name of a symbol with one of its tuples, such as ``("p", (0,))``. A state is a set
of atoms, and the *change* of an action is the set of atoms that it adds or removes.
"""

from collections.abc import Collection, Iterable
from functools import cached_property

from paxiom.logic import Variable
from paxiom.spec.logic.fixed import fixed_symbols
from paxiom.spec.logic.structure import Row, Scope, State
from support.models.random.specs import ACTIONS, RandomSpec

Atoms = frozenset[tuple[str, Row]]


class PlainRefinement:
    """The meaning of ``Refinement(steps=steps, non_monotonic=non_monotonic)`` in one instance."""

    def __init__(
        self, spec: RandomSpec, scope: Scope, *, steps: int, non_monotonic: Collection[str] = ()
    ) -> None:
        self.spec = spec
        self.scope = scope
        self.steps = steps
        self.non_monotonic = non_monotonic
        self._states = {self._atoms(state): state for state in spec.states(scope)}
        self.states = list(self._states)
        self._initial_states = list(map(self._atoms, spec.initial_states(scope)))
        self._successors: dict[Atoms, set[Atoms]] = {}

    def allows(self, before: Atoms, after: Atoms) -> bool:
        """Whether at most ``steps`` actions lead from one state to the other, under two rules.

        No action changes an atom that an earlier one has changed, unless its symbol is
        ``non_monotonic``. And each action gives some atom the value that it has in the end.
        """
        return self._leads_to(before, after, self.steps, frozenset())

    def is_initial(self, state: Atoms) -> bool:
        """Whether the nodes may start in a state: their first effects count as one step."""
        return any(self.allows(start, state) for start in self._initial_states)

    def violated(self, state: Atoms) -> set[str]:
        """Return the names of the safety properties that are false in a state."""
        return self.spec.violated(self.scope, self._states[state])

    def goals(self, starts: Iterable[Atoms], state: Atoms) -> dict[str, bool]:
        """Return each goal against a vacuous mapping, and whether a state reaches it.

        A symbol that need not start empty must vary, if an action updates it. Every other relation
        must become non-empty, unless nothing ever updates it. Neither holds of a fixed symbol.
        """
        updated = {name for action in ACTIONS for name in self.spec.updated_by(action)}
        seen = [self._states[atoms] for atoms in (*starts, state)]
        goals = {}
        for position, symbol in enumerate(self.spec.symbols):
            if symbol.name in self._fixed:
                continue
            is_relation = not isinstance(symbol, Variable)
            starts_empty = is_relation and symbol.name not in self.spec.updated_by("initial")
            if symbol.name in updated and not starts_empty:
                goals[f"{symbol.name} varies"] = len({rows[position] for rows in seen}) > 1
            elif is_relation and (symbol.name in updated or not starts_empty):
                goals[f"some {symbol.name}"] = any(name == symbol.name for name, _ in state)
        return goals

    @cached_property
    def _fixed(self) -> set[str]:
        """The symbols that paxiom takes for fixed. It may miss one, but must name no other."""
        names = fixed_symbols(self.spec.system)
        safe = [rows for atoms, rows in self._states.items() if not self.violated(atoms)]
        for position, symbol in enumerate(self.spec.symbols):
            assert symbol.name not in names or len({rows[position] for rows in safe}) <= 1
        return names

    def successors(self, state: Atoms) -> set[Atoms]:
        """Return the states to which one action leads."""
        if state not in self._successors:
            self._successors[state] = {
                self._atoms(after)
                for action in ACTIONS
                for after in self.spec.successors(self.scope, self._states[state], action)
            }
        return self._successors[state]

    def _leads_to(self, state: Atoms, target: Atoms, steps: int, settled: Atoms) -> bool:
        """Whether ``steps`` further actions suffice, if none of them changes a ``settled`` atom."""
        if state == target:
            return True
        if steps == 0 or settled & (state ^ target):
            return False
        for after in self.successors(state):
            change = state ^ after
            if change & settled or not change & (state ^ target):
                continue
            final = {(name, row) for name, row in change if name not in self.non_monotonic}
            if self._leads_to(after, target, steps - 1, settled | final):
                return True
        return False

    def _atoms(self, state: State) -> Atoms:
        symbols = zip(self.spec.symbols, state, strict=True)
        return frozenset((symbol.name, row) for symbol, rows in symbols for row in rows)
