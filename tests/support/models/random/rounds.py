"""Random small protocols whose nodes compare, remember and start rounds.

A node's reaction depends on how the message's round compares with its current round and with a
remembered one. This exposes any dependence on the gaps between rounds.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace

from hypothesis import strategies as st

from paxiom.impl.names import NodeId, Round, node_ids
from paxiom.impl.protocol import Protocol, Send, Step
from paxiom.model_check.model.environment import UnboundedRounds
from paxiom.model_check.model.model import Model
from paxiom.spec.property import Subject, always_eventually, eventually

Order = int  # how one round compares with another: -1, 0 or 1


@dataclass(frozen=True, slots=True)
class Call:
    """A message about a round."""

    round: Round


@dataclass(frozen=True, slots=True)
class Node:
    """A node in a round, which remembers another one."""

    id: NodeId
    round: Round = 0
    kept: Round = 0
    mark: bool = False


@dataclass(frozen=True, slots=True)
class Reaction:
    """A reaction to a message: enter its round, remember it or the current one, reply."""

    enter: bool
    keep: bool
    mark: bool
    answer: bool


Table = Mapping[tuple[Order, Order], Reaction | None]


@dataclass(frozen=True, slots=True, kw_only=True)
class Counting(Protocol[Node, Call]):
    """Nodes driven by a table that is indexed by the order of rounds."""

    table: Table
    nodes: tuple[NodeId, ...] = node_ids(2)

    def start(self, node: NodeId) -> Step[Node]:
        """Begin before the first round."""
        return Step(Node(node))

    def timers(self, state: Node) -> tuple[str, ...]:
        """Start a round at any time."""
        return ("next",)

    def fire(self, state: Node, timer: object) -> Step[Node]:
        """Start the next round."""
        after = replace(state, round=state.round + 1)
        return Step(after, tuple(Send(to, Call(after.round)) for to in self.others(state.id)))

    def receive(self, state: Node, source: NodeId, message: Call) -> Step[Node] | None:
        """Look up the reaction."""
        reaction = self.table[
            compared(message.round, state.round), compared(message.round, state.kept)
        ]
        if reaction is None:
            return None
        after = replace(
            state,
            round=max(state.round, message.round) if reaction.enter else state.round,
            kept=message.round if reaction.keep else state.kept,
            mark=reaction.mark,
        )
        return Step(after, (Send(source, Call(state.round)),) if reaction.answer else ())


def compared(one: int, other: int) -> Order:
    """Compare two rounds."""
    return (one > other) - (one < other)


@always_eventually(Subject.NODES)
def both_are_marked(marks: tuple[bool, ...]) -> bool:
    """Both nodes are marked."""
    return all(marks)


@eventually(Subject.NODES)
def one_is_marked(marks: tuple[bool, ...]) -> bool:
    """Some node is marked."""
    return any(marks)


def counting_models() -> st.SearchStrategy[Model]:
    """Draw a protocol with unbounded rounds."""
    reaction = st.builds(Reaction, st.booleans(), st.booleans(), st.booleans(), st.booleans())
    orders = [(one, other) for one in (-1, 0, 1) for other in (-1, 0, 1)]
    tables = st.fixed_dictionaries(dict.fromkeys(orders, st.none() | reaction))
    return st.builds(
        lambda table, apart: Model(
            name="counting",
            protocol=Counting(table=table),
            properties=(one_is_marked, both_are_marked),
            observe=lambda node: node.mark,
            rounds=UnboundedRounds(current=lambda node: node.round, max_gap=apart),
        ),
        tables,
        st.integers(1, 3),
    )
