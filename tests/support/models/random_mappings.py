"""Refinement mappings to random specs, and random protocols whose effects they record.

The oracle numbers the elements of a sort, and a mapping names them. The elements of ``Red`` are
nodes, of which the first is the spec's constant ``a``.

In a protocol of this module, each of three nodes follows a script, and the scripts interleave
freely. A line of a script is one step, which emits some edits of the spec's state, such as "add
p(me)". Two of the nodes are *twins*: they have the same script, and so are interchangeable. The
runs are simple enough for ``Scripts.steps`` to list without any explorer.
"""

from collections.abc import Hashable, Iterator
from dataclasses import dataclass, replace
from random import Random
from typing import Any

from paxiom import Decide, Emitted, Model, Monitor, NodeId, Protocol, Step, node_ids
from paxiom.logic import Fact, Refinement, Sort, Variable, refined
from support.models.random.logic import Rank, Red
from support.oracles.plain_refinement import Atoms, PlainRefinement

NODES = node_ids(3)
# The ranks are not in alphabetical order, because only their order in this list may count.
ELEMENTS: dict[type[Sort], tuple[Hashable, ...]] = {Red: NODES, Rank: ("low", "high")}
ME = -1  # in an edit, the node that emits it
MAX_LINES = 2  # in a script that is drawn to be correct
ATTEMPTS = 12  # to find those lines


def mapping_like(oracle: PlainRefinement) -> Refinement:
    """Return a new mapping with the spec, the instance and the options of an oracle."""
    scope = oracle.scope
    return Refinement(
        oracle.spec.system,
        {sort: ELEMENTS[sort][:size] for sort, size in scope.sizes.items()},
        functions={
            "a": {(): ELEMENTS[Red][scope.functions["a"][()]]},
            "k": {(): ELEMENTS[Rank][scope.functions["k"][()]]},
        },
        steps=oracle.steps,
        non_monotonic=oracle.non_monotonic,
    )


def facts_of(oracle: PlainRefinement, state: Atoms) -> frozenset[Fact]:
    """Return a state as a monitor would record it."""
    facts = set()
    for name, row in state:
        columns = zip(oracle.spec.system.state[name].columns, row, strict=True)
        facts.add(Fact(name, tuple(ELEMENTS[sort][number] for sort, number in columns)))
    return frozenset(facts)


@dataclass(frozen=True)
class Edit:
    """Add or remove a tuple of a relation, or set a variable to the last element of ``row``."""

    verb: str
    symbol: str
    row: tuple[int, ...]

    def applied(self, state: Atoms, node: int) -> Atoms:
        """Return the state after a node has emitted this edit."""
        edited = tuple(node if number == ME else number for number in self.row)
        if self.verb == "remove":
            return state - {(self.symbol, edited)}
        if self.verb == "set":
            state -= {
                (name, row) for name, row in state if (name, row[:-1]) == (self.symbol, edited[:-1])
            }
        return state | {(self.symbol, edited)}


Line = tuple[Edit, ...]


@dataclass(frozen=True)
class Scripts:
    """The state in which the monitor starts, and the lines of each node, by its number."""

    start: Atoms
    twins: tuple[int, int]
    lines: tuple[tuple[Line, ...], ...] = ((), (), ())

    def steps(self) -> Iterator[tuple[Atoms, Atoms]]:
        """Yield the spec's state before and after each step of each interleaving."""
        pending: list[tuple[tuple[int, ...], Atoms]] = [((0, 0, 0), self.start)]
        seen = set(pending)
        while pending:
            positions, before = pending.pop()
            for node, position in enumerate(positions):
                if position == len(self.lines[node]):
                    continue
                after = before
                for edit in self.lines[node][position]:
                    after = edit.applied(after, node)
                yield before, after
                advanced = (*positions[:node], position + 1, *positions[node + 1 :])
                if (advanced, after) not in seen:
                    seen.add((advanced, after))
                    pending.append((advanced, after))

    def extended(self, oracle: PlainRefinement, random: Random) -> Scripts:
        """Draw one more line, either for both twins or for the third node."""
        (third,) = set(range(len(NODES))) - set(self.twins)
        numbers = {Red: (ME, ME, third), Rank: (0, 1)}
        edits = []
        for symbol in random.choices(oracle.spec.symbols, k=random.randint(1, 2)):
            verbs = ("set",) if isinstance(symbol, Variable) else ("add", "add", "remove")
            row = tuple(random.choice(numbers[sort]) for sort in symbol.columns)
            edits.append(Edit(random.choice(verbs), symbol.name, row))
        lines = list(self.lines)
        for node in random.choice((self.twins, self.twins, (third,))):
            lines[node] += (tuple(edits),)
        return replace(self, lines=tuple(lines))


def mirrored(oracle: PlainRefinement, state: Atoms, twins: tuple[int, int]) -> Atoms:
    """Return a state with the twins exchanged."""
    one, other = twins
    images: dict[tuple[type[Sort], int], int] = {(Red, one): other, (Red, other): one}
    atoms = set()
    for name, row in state:
        columns = zip(oracle.spec.system.state[name].columns, row, strict=True)
        atoms.add((name, tuple(images.get((sort, number), number) for sort, number in columns)))
    return frozenset(atoms)


def symmetric_states(oracle: PlainRefinement, twins: tuple[int, int]) -> list[Atoms]:
    """List the states that stay the same if the twins are exchanged."""
    return [state for state in oracle.states if mirrored(oracle, state, twins) == state]


def correct_scripts(oracle: PlainRefinement, empty: Scripts, random: Random) -> Scripts:
    """Add random lines, but only those with which the spec allows every step.

    Lines that are drawn blindly would nearly always be rejected at the first step.
    """
    scripts = empty
    for _ in range(ATTEMPTS):
        longer = scripts.extended(oracle, random)
        is_short = max(map(len, longer.lines)) <= MAX_LINES
        if is_short and all(oracle.allows(*step) for step in longer.steps()):
            scripts = longer
    return scripts


@dataclass(frozen=True)
class Scripted(Protocol[tuple[Line, ...], str]):
    """Each node emits its next line when its timer fires. Its state is the rest of its script."""

    lines: tuple[tuple[Line, ...], ...]
    nodes: tuple[NodeId, ...] = NODES

    def start(self, node: NodeId) -> Step[tuple[Line, ...]]:
        return Step(self.lines[self.nodes.index(node)])

    def receive(self, state: tuple[Line, ...], source: NodeId, message: str) -> None:
        return None

    def timers(self, state: tuple[Line, ...]) -> tuple[str, ...]:
        return ("next",) if state else ()

    def fire(self, state: tuple[Line, ...], timer: Hashable) -> Step[tuple[Line, ...]]:
        return Step(state[1:], tuple(map(Decide, state[0])))


class Edits(Monitor):
    """Applies each edit that a node emits to the facts."""

    def __init__(self, oracle: PlainRefinement, start: Atoms) -> None:
        self._start = start
        self._facts = {state: facts_of(oracle, state) for state in oracle.states}
        self._states = {facts: state for state, facts in self._facts.items()}

    def initial(self) -> frozenset[Fact]:
        return self._facts[self._start]

    def watches(self, event: object) -> bool:
        return isinstance(event, Emitted)

    def record(self, history: Any, event: Any) -> frozenset[Fact]:
        edit = event.effect.value
        return self._facts[edit.applied(self._states[history], NODES.index(event.node))]


def refining_model(oracle: PlainRefinement, scripts: Scripts) -> Model:
    """Return the model that checks whether the scripts refine the oracle's spec."""
    twins = tuple(NODES[node] for node in scripts.twins)
    model = Model(protocol=Scripted(scripts.lines), properties=(), symmetry=(twins,))
    return refined(model, Edits(oracle, scripts.start), mapping_like(oracle))
