"""Samples of states, from random walks that run 64 to a machine word."""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import reduce
from math import prod
from typing import NamedTuple

import numpy as np

from paxiom.proofs.inference.cancellation import checkpoint
from paxiom.proofs.inference.circuit import Circuit
from paxiom.proofs.inference.tables import (
    FALSE,
    TRUE,
    WORD,
    Sizes,
    States,
    Table,
    Tables,
    all_symbols,
    bits_at,
    concatenate,
    first_states,
    names_in,
    pack,
    random_table,
    shape_of,
)
from paxiom.proofs.inference.traces import ActionInstance, Schedule, scope_of
from paxiom.spec.logic.formulas import And, ForAll, Formula, Function, Ordered, Terms, conjunction
from paxiom.spec.logic.system import Action, System

ROUNDS = 20  # of a walk; in each round, each action gets one chance
MIN_WIDTH = 4  # the fewest words of walks that run together
MAX_WIDTH = 64  # the most such words
WORDS_PER_STEP = 64_000  # the width is chosen so that the walks' current states fit in these
WORDS_PER_ACTION = 1_000_000  # and so that the table of an action's parameters fits in these
INITIAL_MODELS = 128  # interpretations of the immutable symbols that the SAT solver draws
DENSITIES = (0.0, 0.5, 0.7, 0.9)  # of an immutable relation, as far as the axioms permit
WALKS_PER_RARE_STATE = 8
RARE_TUPLES = (2, 6)  # the least and the most tuples that a rare state must combine
ALWAYS_OPEN = 2  # the lowest elements of an ordered sort, which a walk may use from the start


class Move(NamedTuple):
    """One chance for an action: the walks that took it, and what they chose."""

    action: Action
    taken: Table
    choices: Tables


@dataclass(frozen=True, eq=False)
class Walks:
    """Random walks, with the history from which a trace to any of their states can be rebuilt.

    Attributes:
        states: Snapshots of all walks, one after the other.
        moves: All moves, in order.
        lengths: For each snapshot, the number of moves before it.
        parents: The walks from whose states these started; empty for initial states.
        origins: For each walk, the number of its first state among those of ``parents``.
    """

    states: States
    moves: Sequence[Move]
    lengths: Sequence[int]
    parents: Sequence[Walks]
    origins: Table

    def schedule(self, system: System, number: int) -> Schedule:
        """Return the steps to a state, if the first ancestors began in initial states."""
        snapshot, walk = divmod(number, len(self.states) // len(self.lengths))
        steps = [
            ActionInstance.decode(move.action, move.choices, walk)
            for move in self.moves[: self.lengths[snapshot]]
            if bits_at(move.taken, walk)
        ]
        if not self.parents:
            initial = ActionInstance.decode(system.initial, self.states.tables, walk)
            return Schedule(scope_of(system, self.states, walk), (initial, *steps))
        origin = int(self.origins[walk])
        for parent in self.parents:
            if origin < len(parent.states):
                return parent.schedule(system, origin).extended(steps)
            origin -= len(parent.states)
        raise AssertionError("the origin of a walk is not among the states of its parents")


class Sampler:
    """Draws reachable states of one instance size.

    Each state also keeps the choices of the initial action from which it descends.
    """

    def __init__(self, system: System, sizes: Sizes, rng: np.random.Generator) -> None:
        self.system = system
        self.sizes = sizes
        self.rng = rng
        self.history: list[Walks] = []
        self._circuit = circuit = Circuit(system, sizes)
        circuit.tables |= circuit.declare(system.initial.inputs)
        circuit.require(circuit.literal(conjunction(*system.initial.guards)))
        cells = sum(prod(shape_of(symbol, sizes)) for symbol in all_symbols(system).values())
        rows = [
            prod(sizes[type(p)] for p in action.parameters) for action in system.actions.values()
        ]
        width = min(WORDS_PER_STEP // max(cells, 1), WORDS_PER_ACTION // max(rows, default=1))
        self.width = min(max(width, MIN_WIDTH), MAX_WIDTH)

    def has_initial_state(self) -> bool:
        """Return whether the axioms and the initial conditions have a model of this size."""
        return bool(self._circuit.solve())

    def from_initial_states(self, start: States | None = None) -> Walks:
        """Walk from the given initial states, or from random ones."""
        self.history.append(walk(self.system, start or self._initial_states(), self.rng))
        return self.history[-1]

    def from_rare_states(self) -> Walks:
        """Walk on from the earliest states that have random combinations of tuples."""
        states = concatenate([walks.states for walks in self.history])
        tables = [states.tables[key].reshape(-1, states.width) for key in self.system.state]
        tables = [table[table.any(1)] for table in tables if table.any()]
        origins: list[int] = []
        least, most = RARE_TUPLES
        shape = WORD * self.width // WALKS_PER_RARE_STATE, most, 2
        for draws in self.rng.integers(1 << 30, size=shape).tolist():
            alive = np.full(states.width, TRUE)
            if tables:
                for symbol, row in draws[: least + draws[0][1] % (most - least + 1)]:
                    table = tables[symbol % len(tables)]
                    if (remaining := alive & table[row % len(table)]).any():
                        alive = remaining
            positions = np.resize(np.flatnonzero(alive), WALKS_PER_RARE_STATE)
            origins += first_states(positions, alive[positions])
        start = np.array(origins)
        parents = tuple(self.history)
        self.history.append(walk(self.system, states.select(start), self.rng, parents, start))
        return self.history[-1]

    def from_last_states(self) -> Walks:
        """Continue the latest walks."""
        last = self.history[-1]
        end = len(last.states)
        start = np.arange(end - end // len(last.lengths), end)
        self.history.append(walk(self.system, last.states.select(start), self.rng, [last], start))
        return self.history[-1]

    def _initial_states(self) -> States:
        circuit = self._circuit
        models = []
        for _ in range(INITIAL_MODELS if circuit.tables else 1):
            preferences: list[int] = []
            for table in circuit.tables.values():
                is_true = self.rng.random(table.shape) < self.rng.choice(DENSITIES)
                preferences += np.where(is_true, table, ~table).ravel().tolist()
            circuit.solve()
            models.append(
                circuit.decode(circuit.model((), self.rng.permutation(preferences).tolist()))
            )
        numbers = self.rng.integers(WORD * len(models), size=WORD * self.width)
        states = concatenate(models).select(numbers)
        states.tables |= states.updated(self.system.initial)
        return states


def walk(
    system: System,
    start: States,
    rng: np.random.Generator,
    parents: Sequence[Walks] = (),
    origins: Table | None = None,
) -> Walks:
    """Run one random walk from each state, and take a snapshot after every second round.

    Each walk has its own rate for each action, as in swarm testing. It also has a slowly rising
    ceiling for parameters of each ordered sort; otherwise a high ballot would soon disable all
    lower ones.
    """
    walker = _Walker(start, rng)
    actions = list(system.actions.values())
    rates = [(walker.coin() | walker.coin(), walker.coin() | walker.coin()) for _ in actions]
    opening_times = {}
    for sort in (sort for sort in start.sizes if issubclass(sort, Ordered)):
        times = (
            np.sort(rng.random((start.sizes[sort], len(start))), 0) - rng.random(len(start)) ** 2
        )
        times[:ALWAYS_OPEN] = 0
        opening_times[sort] = times
    moves = []
    snapshots = [start]
    lengths = [0]
    for number in range(ROUNDS):
        is_open = {sort: pack(times <= number / ROUNDS) for sort, times in opening_times.items()}
        for index in rng.permutation(len(actions)):
            parameters = actions[index].parameters
            allowed = walker.willing(*rates[index])
            for position, parameter in enumerate(parameters):
                if type(parameter) in is_open:
                    later_axes = [1] * (len(parameters) - position - 1)
                    allowed = allowed & is_open[type(parameter)].reshape(
                        -1, *later_axes, start.width
                    )
            moves.append(walker.move(actions[index], allowed))
        if number % 2:
            snapshots.append(walker.states)
            lengths.append(len(moves))
    origins = np.arange(0) if origins is None else origins
    return Walks(concatenate(snapshots), moves, lengths, parents, origins)


class _Walker:
    """The current states of walks. A *mask* is a table without arguments: a set of walks."""

    def __init__(self, start: States, rng: np.random.Generator) -> None:
        self.states = start
        self.rng = rng

    def coin(self) -> Table:
        """Return a mask with each walk with probability 1/2."""
        return self.rng.bit_generator.random_raw(self.states.width).view(np.int64)

    def willing(self, first: Table, second: Table) -> Table:
        """Return a mask of probability 3/4, times 1/4 outside ``first``, 1/8 outside ``second``."""
        coin = self.coin
        return (coin() | coin()) & (first | coin() & coin()) & (second | coin() & coin() & coin())

    def move(self, action: Action, allowed: Table) -> Move:
        """Take an action wherever it is enabled with parameters that are ``allowed``."""
        states = self.states
        names = {symbol.name for symbol in action.symbols}
        constraints = [guard for guard in action.guards if names & names_in(guard)]
        plain = [guard for guard in action.guards if not names & names_in(guard)]
        enabled = states.table(And(tuple(plain)), action.parameters) & allowed
        choices: Tables = {}
        for parameter in action.parameters:
            possible = np.bitwise_or.reduce(enabled.reshape(len(enabled), -1, states.width), 1)
            choices[parameter] = self._one_of(possible)
            enabled = reduce(np.bitwise_or, map(np.bitwise_and, enabled, choices[parameter]))
        if not enabled.any():
            return Move(action, enabled, choices)
        for symbol in action.symbols:
            choices[symbol.name] = random_table(symbol, states.sizes, states.width, self.rng)
        if constraints:
            enabled = self._repair(action, constraints, choices, enabled)
        tables = {
            key: new & enabled | states.tables[key] & ~enabled
            for key, new in states.updated(action, choices).items()
        }
        self.states = States(states.sizes, states.tables | tables, states.width)
        return Move(action, enabled, choices)

    def _one_of(self, possible: Table) -> Table:
        """Keep one random element of a unary table, in each walk in which it has any."""
        chosen = np.zeros_like(possible)
        done = np.full(self.states.width, FALSE)
        for must_choose in (False, True):
            for element in self.rng.permutation(len(possible)):
                chosen[element] |= (
                    possible[element] & ~done & (TRUE if must_choose else self.coin())
                )
                done |= chosen[element]
        return chosen

    def _repair(self, action: Action, guards: list[Formula], choices: Tables, mask: Table) -> Table:
        """Change the chosen symbols to satisfy the guards; return the walks where that succeeds.

        This is one pass of local search: a change of one entry is kept if it satisfies some ground
        instance of a guard and violates none.
        """
        clauses = [clause for guard in guards for clause in _clauses(guard, ())]

        def evaluate(tables: Tables) -> Table:
            parts = (self.states.table(body, variables, tables) for variables, body in clauses)
            return np.concatenate([part.reshape(-1, self.states.width) for part in parts])

        satisfied = evaluate(choices)
        for symbol in action.symbols:
            cells = list(np.ndindex(choices[symbol.name].shape[:-1]))
            for cell in (cells[index] for index in self.rng.permutation(len(cells))):
                checkpoint()
                if not (mask & ~satisfied).any():
                    return mask
                old = choices[symbol.name]
                new = choices[symbol.name].copy()
                if isinstance(symbol, Function):
                    new[cell[:-1]] = FALSE
                new[cell] = ~new[cell]
                after = evaluate(choices | {symbol.name: new})
                keep = np.bitwise_or.reduce(after & ~satisfied) & np.bitwise_and.reduce(
                    after | ~satisfied
                )
                choices[symbol.name] = new & keep | old & ~keep
                satisfied = after & keep | satisfied & ~keep
        repaired: Table = mask & np.bitwise_and.reduce(satisfied)
        return repaired


def _clauses(formula: Formula, variables: Terms) -> list[tuple[Terms, Formula]]:
    """Split a formula at its outer conjunctions and universal quantifiers."""
    match formula:
        case And(parts):
            return [clause for part in parts for clause in _clauses(part, variables)]
        case ForAll(bound, body):
            return _clauses(body, (*variables, *bound))
        case _:
            return [(variables, formula)]
