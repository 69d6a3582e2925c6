"""Renaming labels inside values, and values that cannot be renamed."""

from collections import namedtuple
from collections.abc import Hashable
from dataclasses import InitVar, dataclass, field, replace
from enum import Enum
from fractions import Fraction

import pytest
from frozendict import frozendict
from hypothesis import given
from hypothesis import strategies as st

from paxiom.impl.ballots import Ballot
from paxiom.impl.names import NodeId, Value, node_ids, values
from paxiom.impl.paxos import Accepted, Vote
from paxiom.impl.protocol import Send
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.explore.reduction.renaming import Renaming, key
from paxiom.model_check.explore.reduction.symmetry import Symmetry
from paxiom.model_check.model.environment import Status
from paxiom.model_check.model.events import Emitted, Received
from paxiom.model_check.semantics.budgets import Budgets, Loss, Submission
from paxiom.model_check.semantics.declarations import Deliver, Envelope, LocalState
from paxiom.spec.properties.consensus import ConsensusHistory, Decision
from support.models.fault_free import paxos
from support.models.gossip import Announce, GossipState, SendTo, gossip
from support.oracles.brute_force_symmetry import renaming, renamings

N1, N2, N3 = node_ids(3)
A, B = values(2)
REMEDY = "Remove symmetry= from the model or run with --no-symmetry"
SWAP_NODES = "n1 to n2 and n2 to n1"
SWAP_BOTH = "n1 to n2, n2 to n1, a to b and b to a"


class Colour(Enum):
    """An atom."""

    RED = "red"


@dataclass(frozen=True)
class Plain:
    """Without slots; keeps its members sorted."""

    members: tuple[NodeId, ...]
    size: int = field(init=False)

    def __post_init__(self) -> None:
        object.__setattr__(self, "members", tuple(sorted(self.members)))
        object.__setattr__(self, "size", len(self.members))


@dataclass(frozen=True, slots=True, kw_only=True)
class Normal:
    """Keeps its members sorted."""

    members: tuple[NodeId, ...]

    def __post_init__(self) -> None:
        object.__setattr__(self, "members", tuple(sorted(self.members)))


@dataclass(frozen=True, slots=True)
class Built:
    """Its constructor does not take its fields."""

    holder: NodeId = field(init=False)
    text: InitVar[str]

    def __post_init__(self, text: str) -> None:
        object.__setattr__(self, "holder", NodeId(text))


Pair = namedtuple("Pair", "left right")  # noqa: PYI024 - as users may write it


@pytest.mark.parametrize(
    ("value", "renamed"),
    [
        (N1, N2),
        ((N1, (A, 7)), (N2, (B, 7))),
        (frozenset({(N1, A), (N2, A)}), frozenset({(N2, B), (N1, B)})),
        (Pair(N1, b"n1"), Pair(N2, b"n1")),
        (frozendict({N1: A, N3: (N2,)}), frozendict({N2: B, N3: (N1,)})),
        (
            LocalState(Status.UP, GossipState(N1, A, frozenset({N2}), frozenset({(N2, B)})), A),
            LocalState(Status.UP, GossipState(N2, B, frozenset({N1}), frozenset({(N1, A)})), B),
        ),
        (Deliver(Envelope(N1, N2, Announce(A))), Deliver(Envelope(N2, N1, Announce(B)))),
        (
            Envelope(N1, N1, Accepted(Vote(Ballot(1, N3), A))),
            Envelope(N2, N2, Accepted(Vote(Ballot(1, N3), B))),
        ),
        (
            Budgets(frozenset({(Loss(), 1), (Submission(N1), 2), (Submission(N2), 1)})),
            Budgets(frozenset({(Loss(), 1), (Submission(N2), 2), (Submission(N1), 1)})),
        ),
        (
            ConsensusHistory(frozenset({A}), frozenset({Decision(N1, A)})),
            ConsensusHistory(frozenset({B}), frozenset({Decision(N2, B)})),
        ),
        ((Received(N1, N2, Announce(A)), SendTo(N1)), (Received(N2, N1, Announce(B)), SendTo(N2))),
        ((Emitted(N1, Send(N2, A)), Loss()), (Emitted(N2, Send(N1, B)), Loss())),
        (Normal(members=(N1, N3)), Normal(members=(N2, N3))),
    ],
    ids=lambda value: type(value).__name__,
)
def test_labels_are_renamed_everywhere(value: object, renamed: object) -> None:
    rename = renaming(gossip(2), SWAP_BOTH)

    found = rename(value)

    assert (found, type(found)) == (renamed, type(renamed))
    assert rename(found) == value


@pytest.mark.parametrize(
    "value",
    [
        N3,
        Value("n1"),  # a value, though it has the text of a node
        ("other", None, True, 1.5, Colour.RED, (N3, Vote(Ballot(2, N3), Value("c")))),
        (frozenset({N1, N2}), frozenset({Announce(A), Announce(B)})),
        frozendict({N1: 1, N2: 1}),
    ],
)
def test_an_unchanged_value_is_the_same_object(value: object) -> None:
    assert renaming(gossip(2), SWAP_BOTH)(value) is value


def test_equal_parts_with_labels_of_different_classes_are_distinguished() -> None:
    node, value = NodeId("a"), Value("a")
    exchange = Renaming("nodes a and b", {key(node): NodeId("b"), key(NodeId("b")): node})

    assert len({(value, 1), (node, 1)}) == 1
    assert exchange(((value, 1), (node, 1))) == (("a", 1), ("b", 1))


def test_records_with_another_constructor_are_renamed_field_by_field() -> None:
    swap = renaming(gossip(2), SWAP_NODES)

    assert swap(Built("n1")) == Built("n2")
    assert swap(Plain((N3, N1))).members == (N2, N3)
    assert swap(Plain((N3, N1))).size == 2


labels = st.sampled_from([N1, N2, N3, A, B, Value("c")])
nested = st.recursive(
    labels | st.integers() | st.none() | st.sampled_from(Colour),
    lambda parts: (
        st.lists(parts, max_size=3).map(tuple)
        | st.frozensets(parts, max_size=3)
        | st.builds(Pair, parts, parts)
        | st.builds(Decision, parts, parts)
        | st.builds(LocalState, st.sampled_from(Status), parts, parts)
    ),
    max_leaves=12,
)


@given(nested, st.integers(0, 11))
def test_every_renaming_has_an_inverse(value: Hashable, number: int) -> None:
    group = renamings(gossip(3))
    there = group[number]
    back = next(each for each in group if each(there((N1, N2, N3, A, B))) == (N1, N2, N3, A, B))

    assert back(there(value)) == value


@dataclass
class Mutable:
    """Not frozen."""

    node: NodeId

    __hash__ = object.__hash__


@dataclass(frozen=True, order=True)
class Entry:
    """Ordered."""

    index: int
    command: Hashable


@dataclass(frozen=True)
class Earlier:
    """Ordered by ``<`` alone."""

    node: NodeId

    def __lt__(self, other: Earlier) -> bool:
        return self.node < other.node


@dataclass(frozen=True)
class Later:
    """Ordered by ``>`` alone."""

    node: NodeId

    def __gt__(self, other: Later) -> bool:
        return self.node > other.node


class Quorum(frozenset[NodeId]):
    """It may have attributes besides its members."""


class Route(tuple[NodeId, ...]):  # noqa: SLOT001 - as users may write it
    """It may have attributes besides its items."""


@dataclass(frozen=True)
class Choosy:
    """Allows only some orders of its fields."""

    low: NodeId
    high: NodeId

    def __post_init__(self) -> None:
        if self.low > self.high:
            raise ValueError("low must be below high")


@pytest.mark.parametrize(
    ("value", "complaint"),
    [
        (("x", Fraction(1, 2)), "symmetry cannot look inside Fraction values"),
        (Mutable(N1), "symmetry cannot look inside Mutable values"),
        (range(2), "symmetry cannot look inside range values"),
        (("x", ["y"]), "symmetry cannot look inside list values"),
        (Quorum(), "symmetry cannot look inside Quorum values"),
        (Route(), "symmetry cannot look inside Route values"),
        (Earlier(N1), "Earlier values are ordered"),
        (Later(N1), "Later values are ordered"),
        (("vote", "a"), "the text 'a' equals the interchangeable label a"),
        (
            Entry(1, A),
            r"Entry values are ordered, .*interchangeable: renaming .* changes Entry\(.*1, .*a\)",
        ),
        (Choosy(N1, N2), "cannot be renamed: ValueError: low must be below high"),
    ],
)
def test_values_that_cannot_be_renamed_are_rejected(value: object, complaint: str) -> None:
    with pytest.raises(ModelError, match=complaint) as refused:
        renaming(gossip(2), SWAP_BOTH)(value)

    assert REMEDY in str(refused.value) or "frozen dataclasses" in str(refused.value)


def test_ordered_classes_may_hold_labels_that_are_not_renamed() -> None:
    assert renaming(gossip(2), SWAP_NODES)((Entry(1, A), N1)) == (Entry(1, A), N2)


def test_paxos_is_not_symmetric_in_its_nodes() -> None:
    model = replace(paxos(nodes=2, ballots=1), symmetry=(node_ids(2),))

    with pytest.raises(ModelError, match=rf"'paxos': Ballot values are ordered.*NodeId\. {REMEDY}"):
        Symmetry.of(model)


def test_paxos_is_not_symmetric_in_some_proposers() -> None:
    """The types do not determine whose ballots exist, but the first ballot found does."""
    model = replace(paxos(nodes=3, ballots=3), symmetry=((N2, N3),))
    (exchange,) = Symmetry.of(model).generators

    with pytest.raises(ModelError, match=r"Ballot values are ordered.* changes Ballot\(.*n2\)"):
        exchange(Vote(Ballot(1, N2), A))
