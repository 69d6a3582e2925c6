"""Quorum systems."""

from collections.abc import Callable
from itertools import combinations, product

import pytest

from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.quorum import (
    EachLine,
    FullLine,
    Joint,
    Nodes,
    QuorumError,
    QuorumPair,
    QuorumSystem,
    Threshold,
    Weighted,
    byzantine,
    flexible,
    grid_protocol,
    majorities,
    majority,
    max_byzantine,
    minimal_quorums,
    row_and_column,
    tolerates,
    weighted_majorities,
    with_witnesses,
)

STRANGER = NodeId("stranger")


def grid(rows: int, wide: int) -> tuple[Nodes, ...]:
    names = node_ids(rows * wide)
    return tuple(names[row * wide : (row + 1) * wide] for row in range(rows))


SYSTEMS: dict[str, QuorumSystem] = {
    "threshold": Threshold(node_ids(4), 2),
    "weighted": Weighted(tuple(zip(node_ids(4), (0, 1, 2, 3), strict=True)), 3),
    "a whole row": FullLine(grid(2, 3)),
    "one of each row": EachLine(grid(2, 3)),
    "both": Joint(EachLine(grid(2, 3)), Threshold(node_ids(6), 3)),
}
each_system = pytest.mark.parametrize("system", SYSTEMS.values(), ids=SYSTEMS)


def all_sets(members: Nodes) -> list[set[NodeId]]:
    return [set(each) for size in range(len(members) + 1) for each in combinations(members, size)]


@pytest.mark.parametrize(("members", "least"), [(1, 1), (2, 2), (3, 2), (4, 3), (5, 3), (6, 4)])
def test_a_majority_is_more_than_half(members: int, least: int) -> None:
    names = node_ids(members)

    assert majority(names).is_quorum(set(names[:least]))
    assert not majority(names).is_quorum(set(names[: least - 1]))


@pytest.mark.parametrize("members", range(1, 7))
def test_any_two_majorities_share_a_node(members: int) -> None:
    names = node_ids(members)
    quorums = [each for each in all_sets(names) if majority(names).is_quorum(each)]

    assert all(one & other for one in quorums for other in quorums)
    assert majorities(names).mismatch() is None


@each_system
def test_only_members_count(system: QuorumSystem) -> None:
    for each in all_sets(system.members):
        assert system.is_quorum(each | {STRANGER}) == system.is_quorum(each)


@each_system
def test_supersets_of_quorums_are_quorums(system: QuorumSystem) -> None:
    sets = all_sets(system.members)
    quorums = [each for each in sets if system.is_quorum(each)]

    assert all(system.is_quorum(more) for less in quorums for more in sets if less <= more)
    assert 0 < len(quorums) < len(sets)


@each_system
def test_a_set_is_a_quorum_if_it_contains_a_minimal_one(system: QuorumSystem) -> None:
    minimal = minimal_quorums(system)

    assert all(not one < other for one in minimal for other in minimal)
    for each in all_sets(system.members):
        assert system.is_quorum(each) == any(each >= less for less in minimal)


@pytest.mark.parametrize("size", [0, -1, 4])
def test_a_threshold_must_leave_a_choice(size: int) -> None:
    with pytest.raises(ValueError, match=f"a quorum of {size} out of 3 nodes: choose 1 to 3"):
        Threshold(node_ids(3), size)


def test_a_weight_is_not_negative() -> None:
    with pytest.raises(ValueError, match="n2 has a negative weight"):
        Weighted(tuple(zip(node_ids(2), (3, -1), strict=True)), 1)


@pytest.mark.parametrize(("weights", "least"), [((1, 1), 0), ((1, 1), 3), ((0, 0), 1)])
def test_a_weight_must_leave_a_choice(weights: tuple[int, ...], least: int) -> None:
    with pytest.raises(ValueError, match=f"a quorum of weight {least} out of {sum(weights)}"):
        Weighted(tuple(zip(node_ids(2), weights, strict=True)), least)


# --- pairs --------------------------------------------------------------------------------------


def test_half_is_not_enough() -> None:
    """The two halves of four nodes: a smallest pair of quorums without a common node."""
    pair = flexible(node_ids(4), 2, 2).mismatch()

    assert pair == (frozenset(node_ids(4)[:2]), frozenset(node_ids(4)[2:]))


def test_the_error_names_two_quorums_that_do_not_intersect() -> None:
    with pytest.raises(
        QuorumError, match=r"\{n1, n2\} and \{n3, n4\} share no node, not 1 of \{n1, n2, n3, n4\}"
    ):
        flexible(node_ids(4), 2, 2).require_intersection()


def test_two_quorums_must_share_a_data_node() -> None:
    """With two nodes and a witness, two quorums may share only the witness, which has no data."""
    n1, n2, n3 = node_ids(3)
    with pytest.raises(
        QuorumError, match=r"\{n1, n3\} and \{n2, n3\} share only \{n3\}, not 1 of \{n1, n2\}"
    ):
        with_witnesses((n1, n2), (n3,)).require_intersection()


def test_two_quorums_must_share_a_correct_node() -> None:
    members = node_ids(4)
    pair = QuorumPair(Threshold(members, 3), Threshold(members, 2), Threshold(members, 2))

    assert pair.mismatch() == (frozenset(members[:3]), frozenset({members[0], members[3]}))
    byzantine(members).require_intersection()


def met(pair: QuorumPair, enough: Callable[[set[NodeId]], bool]) -> bool:
    """Check by brute force over all sets what ``mismatch`` checks for minimal quorums."""
    sets = all_sets(pair.members)
    first = [each for each in sets if pair.first.is_quorum(each)]
    second = [each for each in sets if pair.second.is_quorum(each)]
    return all(enough(one & other) for one, other in product(first, second))


@pytest.mark.parametrize("members", range(1, 8))
def test_flexible_quorums_intersect_iff_their_sizes_exceed_the_members(members: int) -> None:
    """Howard, Malkhi and Spiegelman, "Flexible Paxos" (2016): sizes q1 + q2 > n."""
    names = node_ids(members)
    for one, other in product(range(1, members + 1), repeat=2):
        assert (flexible(names, one, other).mismatch() is None) == (one + other > members)


@pytest.mark.parametrize("members", range(1, 8))
def test_byzantine_quorums_intersect_in_more_than_f_nodes(members: int) -> None:
    pair, faulty = byzantine(node_ids(members)), max_byzantine(members)

    assert pair.mismatch() is None
    assert met(pair, lambda common: len(common) > faulty)
    liars_alone = set(pair.members[:faulty])
    assert not pair.shared.is_quorum(liars_alone), "quorums that share only these would do"
    if members == 3 * faulty + 1:
        assert {len(each) for each in minimal_quorums(pair.first)} == {2 * faulty + 1}


@pytest.mark.parametrize(
    ("members", "witnesses"), [(n, w) for n in range(2, 8) for w in (1, 2) if w < n]
)
def test_majorities_share_a_data_node_if_there_are_few_witnesses(
    members: int, witnesses: int
) -> None:
    """Twice a majority must exceed the nodes, witnesses twice: one is enough for even numbers."""
    names = node_ids(members)
    data = names[witnesses:]
    pair = with_witnesses(data, names[:witnesses])

    shares = met(pair, lambda common: bool(common & set(data)))
    assert (pair.mismatch() is None) == shares
    if members > 2 * witnesses:  # else a majority of witnesses is no quorum, as it has no data
        assert shares == (2 * (members // 2 + 1) > members + witnesses)


@pytest.mark.parametrize(("rows", "wide"), [(1, 3), (2, 2), (2, 3), (3, 2), (3, 3)])
def test_rows_cross_columns(rows: int, wide: int) -> None:
    crossing, covering = row_and_column(grid(rows, wide)), grid_protocol(grid(rows, wide))

    assert crossing.mismatch() is None
    assert covering.mismatch() is None
    assert {len(each) for each in minimal_quorums(crossing.first)} == {wide}
    assert {len(each) for each in minimal_quorums(crossing.second)} == {rows}
    assert {len(each) for each in minimal_quorums(covering.second)} == {rows + wide - 1}
    # Two rows need not intersect; two write quorums of the grid protocol must, and do.
    two_rows = QuorumPair(crossing.first, crossing.first, crossing.shared)
    two_writes = QuorumPair(covering.second, covering.second, covering.shared)
    assert (two_rows.mismatch() is None) == (rows == 1)
    assert two_writes.mismatch() is None


@pytest.mark.parametrize("weights", [(1, 1, 1), (3, 1, 1), (2, 1, 1, 0), (3, 2, 2, 1, 1)])
def test_weighted_majorities_intersect(weights: tuple[int, ...]) -> None:
    pair = weighted_majorities(tuple(zip(node_ids(len(weights)), weights, strict=True)))

    assert pair.mismatch() is None
    assert met(pair, bool)


# --- availability -------------------------------------------------------------------------------


def test_the_number_of_crash_stops_that_each_system_tolerates() -> None:
    """The expected numbers follow from the definitions, and not from the code."""
    assert [majorities(node_ids(n)).tolerates() for n in range(1, 10)] == [
        *(0, 0, 1, 1, 2, 2, 3, 3, 4)
    ]
    assert [byzantine(node_ids(n)).tolerates() for n in range(1, 10)] == [
        *(0, 0, 1, 1, 1, 2, 2, 2, 3)
    ]


@pytest.mark.parametrize("members", range(1, 8))
def test_a_threshold_tolerates_the_loss_of_the_other_nodes(members: int) -> None:
    names = node_ids(members)
    for size in range(1, members + 1):
        assert tolerates(Threshold(names, size)) == members - size


def test_a_grid_is_as_available_as_its_weaker_part() -> None:
    """Losing a node of each row leaves no complete row; losing a column leaves no cover."""
    rows = grid(2, 3)
    assert tolerates(row_and_column(rows).first) == 1
    assert tolerates(row_and_column(rows).second) == 2
    assert tolerates(grid_protocol(rows).first) == 1
    assert grid_protocol(rows).tolerates() == 1


def test_losing_a_heavy_member_counts_more() -> None:
    weights = tuple(zip(node_ids(4), (3, 1, 1, 1), strict=True))
    assert weighted_majorities(weights).tolerates() == 0  # without n1, half of the weight is left
    weights = tuple(zip(node_ids(4), (2, 1, 1, 1), strict=True))
    assert weighted_majorities(weights).tolerates() == 1


@pytest.mark.parametrize("members", range(2, 8))
def test_one_witness_among_an_even_number_of_nodes_adds_no_tolerance(members: int) -> None:
    """Among 2m nodes, one witness tolerates as many crash-stops as one node fewer."""
    *data, witness = node_ids(members)
    pair = with_witnesses(tuple(data), (witness,))
    if pair.mismatch() is None:
        assert pair.tolerates() == majorities(tuple(data)).tolerates()
