"""The quorum theorems apply to the specs' axioms and to the implemented quorum systems."""

from collections.abc import Iterator, Mapping
from inspect import getmembers, isclass
from itertools import chain, combinations, product

import pytest

from paxiom.impl import quorum
from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.quorum import (
    FullLine,
    Joint,
    QuorumPair,
    QuorumSystem,
    Threshold,
    byzantine,
    grid_protocol,
    majorities,
    majority,
    max_byzantine,
    row_and_column,
    tolerates,
    weighted_majorities,
    with_witnesses,
)
from paxiom.proofs.quorum import THEOREMS, prove
from paxiom.proofs.quorum.counting import Instance, Statement
from paxiom.spec.logic.formulas import LogicError, Rigid
from paxiom.spec.logic.structure import Scope
from paxiom.spec.logic.system import System
from support.models.built_in_specs import SPECS

pytestmark = pytest.mark.thorough

SYSTEMS: Mapping[str, System] = {name: spec().system for name, spec in SPECS.items()}
QUORUMS_MEET = [name for name, system in SYSTEMS.items() if "promises" in system.rigid]
Sets = list[frozenset[int]]


@pytest.mark.parametrize("name", SPECS)
def test_each_axiom_is_an_order_or_follows_from_a_theorem(name: str) -> None:
    system = SYSTEMS[name]

    assert list(system.theorems) == list(system.axioms)
    for axiom, reason in system.theorems.items():
        if not reason:
            assert axiom.endswith(("is ordered", "before the first", "are ordered by term"))
        else:
            assert prove(THEOREMS[reason], cross_check=True).holds


def subsets(n: int) -> Sets:
    sizes = (combinations(range(1, n + 1), size) for size in range(n + 1))
    return [frozenset(each) for each in chain.from_iterable(sizes)]


def kinds(system: System) -> list[Rigid[object]]:
    """Return the quorum membership relations: one for Paxos, two for Flexible Paxos."""
    return [system.rigid[name] for name in ("promises", "votes") if name in system.rigid]


def axioms_hold(system: System, n: int, quorums: tuple[Sets, Sets]) -> bool:
    """Whether all axioms hold for these phase 1 and phase 2 quorums."""
    chosen = dict(zip(kinds(system), quorums, strict=False))
    sizes = dict.fromkeys(system.sorts, 1) | {kinds(system)[0].sorts[0]: n}
    sizes |= {kind.sorts[1]: len(sets) for kind, sets in chosen.items()}
    rigid = {
        kind.name: frozenset((node - 1, at) for at, each in enumerate(sets) for node in each)
        for kind, sets in chosen.items()
    }
    try:
        Scope(system, sizes, rigid, {name: {(): 0} for name in system.functions})
    except LogicError as error:
        assert "violates the axiom 'quorums intersect'" in str(error)  # noqa: PT017 - or none is raised
        return False
    return True


def theorem_for(system: System) -> Statement:
    return THEOREMS[system.theorems["quorums intersect"]]


def pairs(system: System, quorums: tuple[Sets, Sets]) -> Iterator[dict[str, frozenset[int]]]:
    """What A and B stand for: any two quorums, or one of each kind."""
    one, other = quorums if len(kinds(system)) > 1 else (quorums[0], quorums[0])
    yield from ({"A": a, "B": b} for a, b in product(one, other))


@pytest.mark.parametrize("name", QUORUMS_MEET)
def test_the_axiom_says_what_the_theorem_concludes(name: str) -> None:
    system = SYSTEMS[name]
    goals = theorem_for(system).goals
    verdicts = set()
    for a, b in product(subsets(3), repeat=2):
        both = ([a], [b]) if len(kinds(system)) > 1 else ([a, b], [])
        meet = all(Instance(3, sets).satisfies(goals) for sets in pairs(system, both))
        assert axioms_hold(system, 3, both) == meet
        verdicts.add(meet)

    assert verdicts == {True, False}


def test_no_quorum_system_is_left_out_here() -> None:
    """The tests below cover every quorum system of paxiom.impl.quorum."""
    systems = {
        name
        for name, each in getmembers(quorum, isclass)
        if hasattr(each, "is_quorum") and each is not QuorumSystem
    }

    assert systems == {"Threshold", "Weighted", "FullLine", "EachLine", "Joint"}


def quorums_of(implemented: QuorumSystem, members: tuple[NodeId, ...]) -> Sets:
    """Return all quorums, with nodes numbered from 1."""
    n = len(members)
    return [s for s in subsets(n) if implemented.is_quorum({members[node - 1] for node in s})]


@pytest.mark.parametrize("n", range(1, 7))
@pytest.mark.parametrize("name", ["paxos", "multi-paxos"])
def test_thresholds_are_those_of_the_theorem(name: str, n: int) -> None:
    """If the sizes are too small for the theorem, the axiom is false."""
    system, members = SYSTEMS[name], node_ids(n)
    theorem = theorem_for(system)
    for q1, q2 in product(range(1, n + 1), repeat=2):
        quorums = (
            quorums_of(Threshold(members, q1), members),
            quorums_of(Threshold(members, q2), members),
        )
        made = [Instance(n, sets, {"q1": q1, "q2": q2}) for sets in pairs(system, quorums)]
        applies = all(each.satisfies(theorem.given) for each in made)
        assert made
        assert applies == (q1 + q2 > n)
        assert axioms_hold(system, n, quorums) == applies


def both_kinds(pair: QuorumPair) -> Iterator[dict[str, frozenset[int]]]:
    """Yield each pair A, B with one quorum of each kind, with nodes numbered from 1."""
    first, second = (quorums_of(each, pair.members) for each in (pair.first, pair.second))
    assert first
    assert second
    yield from ({"A": a, "B": b} for a, b in product(first, second))


def follows(name: str, made: Instance) -> None:
    """Check that an instance satisfies a theorem's hypotheses and goals."""
    assert made.satisfies(THEOREMS[name].given)
    assert made.satisfies(THEOREMS[name].goals)


@pytest.mark.parametrize("n", range(1, 7))
def test_majorities_are_those_of_the_theorem(n: int) -> None:
    members = node_ids(n)
    quorums = quorums_of(majority(members), members)

    assert quorums
    for a, b in product(quorums, repeat=2):
        follows("majorities intersect", Instance(n, {"A": a, "B": b}))


@pytest.mark.parametrize("weights", [(1,), (3, 1, 1), (2, 1, 1, 0), (3, 2, 2, 1, 1)])
def test_weighted_majorities_are_those_of_the_theorem(weights: tuple[int, ...]) -> None:
    n = len(weights)
    pair = weighted_majorities(tuple(zip(node_ids(n), weights, strict=True)))
    for sets in both_kinds(pair):
        numbered = dict(enumerate(weights, start=1))
        follows("weighted majorities intersect", Instance(n, sets, weights=numbered))


def lines(system: QuorumSystem, members: tuple[NodeId, ...]) -> Sets:
    assert isinstance(system, FullLine)
    return [frozenset(members.index(node) + 1 for node in line) for line in system.lines]


GRIDS = [(1, 3), (2, 2), (2, 3), (3, 2)]


@pytest.mark.parametrize(("rows", "wide"), GRIDS)
def test_a_row_and_a_column_are_those_of_the_theorem(rows: int, wide: int) -> None:
    """Each phase 1 quorum contains a row, and each phase 2 quorum a column."""
    members = node_ids(rows * wide)
    pair = row_and_column(tuple(members[at * wide : (at + 1) * wide] for at in range(rows)))
    for sets in both_kinds(pair):
        row = next(line for line in lines(pair.first, members) if line <= sets["A"])
        column = next(line for line in lines(pair.second, members) if line <= sets["B"])
        made = Instance(len(members), {**sets, "Row": row, "Column": column})
        follows("grid: a row intersects a column", made)


@pytest.mark.parametrize(("rows", "wide"), GRIDS)
def test_a_cover_and_a_column_are_those_of_the_theorem(rows: int, wide: int) -> None:
    """Each read quorum has a node of every column, and each write quorum a full column."""
    members = node_ids(rows * wide)
    pair = grid_protocol(tuple(members[at * wide : (at + 1) * wide] for at in range(rows)))
    assert isinstance(pair.second, Joint)
    for sets in both_kinds(pair):
        known = lines(pair.second.other, pair.members)
        column = next(line for line in known if line <= sets["B"])
        follows(
            "grid: a cover intersects a column", Instance(len(members), {**sets, "Column": column})
        )


@pytest.mark.parametrize("n", range(1, 7))
def test_byzantine_quorums_are_those_of_the_theorem(n: int) -> None:
    members, f = node_ids(n), max_byzantine(n)
    for sets, lying in product(both_kinds(byzantine(members)), combinations(range(1, n + 1), f)):
        made = Instance(n, {**sets, "F": frozenset(lying)}, {"f": f})
        follows("⌈(n+f+1)/2⌉ share an honest node", made)


@pytest.mark.parametrize(
    ("n", "witnesses"), [(n, w) for n in range(3, 7) for w in (1, 2) if 2 * w < n]
)
def test_quorums_with_witnesses_are_those_of_the_theorem(n: int, witnesses: int) -> None:
    """Where the theorem does not apply to minimal majorities, two of them share no data node."""
    members = node_ids(n)
    pair = with_witnesses(members[witnesses:], members[:witnesses])
    theorem, places = THEOREMS["witnesses: quorums share data"], range(1, n + 1)
    store_nothing = frozenset(
        place for place in places if pair.members[place - 1] in members[:witnesses]
    )
    cases = [Instance(n, {**sets, "Witnesses": store_nothing}) for sets in both_kinds(pair)]
    for made in cases:
        assert made.satisfies(theorem.goals) or not made.satisfies(theorem.given)
    assert (pair.mismatch() is None) == all(each.satisfies(theorem.given) for each in cases)


@pytest.mark.parametrize("n", range(1, 8))
def test_fault_tolerance_matches_the_theorems(n: int) -> None:
    """2f+1 or 2f+2 nodes tolerate f crashes; more than 3f tolerate f silent Byzantine nodes."""
    members = node_ids(n)
    available, even = THEOREMS["crash availability"], THEOREMS["even clusters"]
    for f in range(n + 1):
        lost = frozenset(range(1, f + 1))
        made = Instance(n, {"F": lost}, {"f": f, "m": (n + 1) // 2})
        survives = f <= majorities(members).tolerates()
        assert made.satisfies(available.given) == survives
        assert made.satisfies(available.goals) == survives
        assert made.satisfies(even.given) == survives
        assert made.satisfies(even.goals) or not survives

    assert tolerates(byzantine(members).first) >= max_byzantine(n)
