"""The codec round-trips every value of a closed set of types, and rejects all others."""

from collections.abc import Hashable, Mapping
from dataclasses import InitVar, dataclass, field
from enum import Enum
from typing import Any, Literal

import pytest
from frozendict import frozendict
from hypothesis import given
from hypothesis import strategies as st
from msgspec import msgpack

from paxiom.impl import multi_paxos, raft, vr
from paxiom.impl.ballots import Ballot
from paxiom.impl.maps import Map
from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.raft import AppendEntries, Entry, Leader, Peer, Server, Stable
from paxiom.impl.requests import Client, Request
from paxiom.impl.runtime.encoding.codec import Codec, MalformedError, UnsupportedTypeError
from support.helpers.sample_sizes import fewer_examples


class Colour(Enum):
    """An enum, which is encoded by member name."""

    RED = object()  # a value that no file could have


@dataclass(frozen=True, slots=True, kw_only=True)
class Leaf:
    """A dataclass with keyword-only fields."""

    colour: Colour | None = None
    size: int = 0


@dataclass(frozen=True, slots=True)
class Tree:
    """A recursive type with a field of every kind."""

    name: NodeId | None
    weight: float
    content: Hashable
    pair: tuple[int, str]
    children: tuple[Tree, ...] = ()
    leaves: frozenset[Leaf] = frozenset()
    marks: frozendict[NodeId, bytes] | None = None


codec = Codec(Tree)
numbers = st.integers() | st.sampled_from([2**63, 2**64 - 1, 2**64, -(2**63), -(2**63) - 1])
leaves = st.builds(Leaf, colour=st.sampled_from([None, Colour.RED]), size=numbers)
names = st.none() | st.builds(NodeId, st.text())
scalars = st.none() | st.booleans() | numbers | st.floats(allow_nan=False) | st.text() | st.binary()
contents: st.SearchStrategy[Any] = st.recursive(
    scalars | leaves | st.builds(NodeId, st.text()),
    lambda inner: (
        st.lists(inner).map(tuple)
        | st.frozensets(inner)
        | st.dictionaries(inner, inner).map(frozendict)
        | st.dictionaries(inner, inner).map(Map)
    ),
    max_leaves=5,
)


def trees(children: st.SearchStrategy[tuple[Tree, ...]]) -> st.SearchStrategy[Tree]:
    return st.builds(
        Tree,
        names,
        st.floats(allow_nan=False) | numbers,
        contents,
        st.tuples(numbers, st.text()),
        children,
        st.frozensets(leaves, max_size=2),
        st.dictionaries(st.builds(NodeId, st.text()), st.binary(), max_size=2).map(frozendict),
    )


@pytest.mark.thorough
@fewer_examples
@given(trees(st.lists(trees(st.just(())), max_size=2).map(tuple)))
def test_every_value_round_trips(tree: Tree) -> None:
    assert codec.decoder(Tree)(codec.encode(tree)) == tree


@pytest.mark.thorough
@given(st.binary() | contents.map(codec.encode))
def test_a_value_of_another_type_is_rejected(content: bytes) -> None:
    with pytest.raises(MalformedError):
        codec.decoder(Tree)(content)


def test_messages_of_protocols() -> None:
    put = Request(Client("c1"), 3, ("put", "x", 1))
    n1, n2 = node_ids(2)
    ballot = Ballot(2, n1)
    for protocol, messages in {
        raft: (
            AppendEntries(3, 1, 2, (Entry(3, put), Entry(3)), 1),
            raft.RequestVoteResponse(2, granted=True),
        ),
        vr: (vr.Prepare(1, 2, put, 1), vr.RecoveryResponse(1, 2, vr.State((put,), 1))),
        multi_paxos: (multi_paxos.Promise(ballot, frozenset({multi_paxos.Vote(1, ballot, put)})),),
    }.items():
        own = Codec(protocol.Message, Request)
        for message in messages:
            assert own.decoder(protocol.Message)(own.encode(message)) == message
    server = Server(n1, Stable(3, n2, (Entry(3, put),)), Leader(frozenset({Peer(n2, 1)})))
    own = Codec(Server, Request)
    assert own.decoder(Server)(own.encode(server)) == server


def test_a_type_that_no_hint_names_is_rejected() -> None:
    raft_only = Codec(raft.Message)
    with pytest.raises(UnsupportedTypeError, match="type Request cannot be sent"):
        raft_only.encode(Entry(1, Request(Client("c1"), 1)))
    foreign = Codec(raft.Message, Request).encode(Entry(1, Request(Client("c1"), 1)))
    with pytest.raises(MalformedError):
        raft_only.decoder(Entry)(foreign)
    with pytest.raises(MalformedError):  # known, but not a message
        raft_only.decoder(raft.Message)(raft_only.encode(Entry(1)))


def test_a_field_of_the_wrong_type_is_rejected() -> None:
    tag = "RequestVoteResponse"
    for wrong in ([tag, "1", True], [tag, 1, 1], [tag, 1], [tag, 1, True, 2], [tag]):
        with pytest.raises(MalformedError):
            Codec(raft.Message).decoder(raft.Message)(msgpack.encode(wrong))


def test_fields_with_defaults_may_be_missing() -> None:
    old = msgpack.encode([".Tree", None, 1.5, 3, ["()", 1, "a"]])
    assert codec.decoder(Tree)(old) == Tree(None, 1.5, 3, (1, "a"))


def test_hints_of_mutable_types_are_rejected() -> None:
    with pytest.raises(UnsupportedTypeError, match=r"list\[int\] cannot be sent or stored"):
        Codec(tuple[list[int], ...])


def test_two_types_of_one_name_are_rejected() -> None:
    other: type = dataclass(frozen=True)(type("Leaf", (), {}))
    other.__module__ = Leaf.__module__
    with pytest.raises(TypeError, match="two types called Leaf"):
        Codec(Leaf, other)


def test_the_maps_of_one_type_do_not_restrict_others() -> None:
    """Where anything is allowed, so is a map with keys of another type than a hint names."""
    codec = Codec(Mapping[str, str], tuple[int, int], Request)
    value = (Map({Client("c1"): 1}), "a", 3.5)
    assert codec.decoder(Any)(codec.encode(value)) == value


def test_none_is_a_hint_and_a_mismatch_names_what_was_found() -> None:
    codec = Codec(tuple[int, None])
    decode = codec.decoder(tuple[int, None])
    assert decode(codec.encode((1, None))) == (1, None)
    with pytest.raises(MalformedError, match="unexpected 'str'"):
        decode(codec.encode((1, "x")))


def test_literals_allow_only_their_values() -> None:
    hint = Literal["up", 1, Colour.RED]
    codec = Codec(hint)
    assert [codec.decoder(hint)(codec.encode(each)) for each in ("up", 1)] == ["up", 1]
    assert codec.decoder(hint)(codec.encode(Colour.RED)) is Colour.RED
    for other in ("down", 2, True):
        with pytest.raises(MalformedError):
            codec.decoder(hint)(codec.encode(other))


@dataclass
class Mutable:
    """Not frozen."""

    count: int


@dataclass(frozen=True, eq=False)
class ByIdentity:
    """A decoded copy would not equal it."""


@dataclass(frozen=True)
class Derived:
    """Its constructor does not take its field."""

    total: int = field(init=False, default=0)


@dataclass(frozen=True)
class Seeded:
    """Its constructor takes more than its fields."""

    seed: InitVar[int]


class Undecorated(Leaf):
    """Its attributes can be assigned."""


@dataclass(frozen=True)
class Caseless:
    """Two keys of a Map would become one when it is decoded."""

    name: str

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Caseless) and self.name.lower() == other.name.lower()

    def __hash__(self) -> int:
        return hash(self.name.lower())


@pytest.mark.parametrize("cls", [Mutable, ByIdentity, Derived, Seeded, Undecorated, Caseless])
def test_classes_that_are_not_plain_values_are_rejected(cls: type) -> None:
    with pytest.raises(UnsupportedTypeError, match=f"^{cls.__name__} cannot be sent or stored"):
        Codec(unchecked=[Map[str, tuple[cls, ...]]])
