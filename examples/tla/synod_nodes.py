"""Single-decree Paxos as nodes: paxiom check examples/tla/synod_nodes.py.

This is the design of synod.py. Each ballot has a leader, which receives its promises one at a time.
"""
# ruff: noqa: D102 - handlers are documented in Protocol

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Literal

from paxiom import (
    Delivery,
    Model,
    Network,
    NodeId,
    Protocol,
    Roles,
    Send,
    Step,
    Subject,
    Value,
    always,
    broadcast,
    node_ids,
    reachable,
)

VALUES = Value("x"), Value("y")


@dataclass(frozen=True)
class Prepare:
    """The message of phase 1a."""

    ballot: int


@dataclass(frozen=True)
class Promise:
    """The message of phase 1b: the ballot and the value of the sender's last vote."""

    voted: int = -1
    value: Value | None = None


@dataclass(frozen=True)
class Proposal:
    """The message of phase 2a."""

    ballot: int
    value: Value


@dataclass(frozen=True)
class Acceptor:
    """An acceptor's promise, and its votes, which stand for the messages of phase 2b."""

    promised: int = -1
    votes: tuple[Proposal, ...] = ()


@dataclass(frozen=True)
class Leader:
    """The leader of one ballot, with the promises that it has received."""

    ballot: int
    phase: Literal["idle", "preparing", "done"] = "idle"
    heard: frozenset[NodeId] = frozenset()
    latest: Promise = Promise()


@dataclass(frozen=True)
class Acceptors(Protocol[Acceptor, Prepare | Proposal]):
    """Phases 1b and 2b."""

    nodes: tuple[NodeId, ...]

    def start(self, node: NodeId) -> Step[Acceptor]:
        return Step(Acceptor())

    def receive(
        self, state: Acceptor, source: NodeId, message: Prepare | Proposal
    ) -> Step[Acceptor] | None:
        match message:
            case Prepare(ballot) if ballot > state.promised:
                reply = Promise()
                if state.votes:
                    reply = Promise(state.votes[-1].ballot, state.votes[-1].value)
                return Step(replace(state, promised=ballot), [Send(source, reply)])
            case Proposal(ballot) if ballot >= state.promised and message not in state.votes:
                return Step(Acceptor(ballot, (*state.votes, message)))
            case _:
                return None


@dataclass(frozen=True)
class Leaders(Protocol[Leader, Promise]):
    """Phases 1a and 2a."""

    nodes: tuple[NodeId, ...]
    acceptors: tuple[NodeId, ...]

    def start(self, node: NodeId) -> Step[Leader]:
        return Step(Leader(self.nodes.index(node)))

    def timers(self, state: Leader) -> tuple[str, ...]:
        return ("prepare",) if state.phase == "idle" else ()

    def fire(self, state: Leader, timer: str) -> Step[Leader]:
        messages = broadcast(self.acceptors, Prepare(state.ballot))
        return Step(replace(state, phase="preparing"), messages)

    def receive(self, state: Leader, source: NodeId, message: Promise) -> Iterator[Step[Leader]]:
        """Phase 2a: propose the value of a majority's latest vote, or any value if it has none."""
        if state.phase != "preparing":
            return
        heard = state.heard | {source}
        latest = max(state.latest, message, key=lambda reply: reply.voted)
        if 2 * len(heard) <= len(self.acceptors):
            yield Step(replace(state, heard=heard, latest=latest))
            return
        for value in VALUES:
            if latest.value in (None, value):
                messages = broadcast(self.acceptors, Proposal(state.ballot, value))
                yield Step(Leader(state.ballot, "done"), messages)


def chosen(acceptors: tuple[Acceptor, ...]) -> set[Value]:
    """Return the values for which a majority has voted in one ballot."""
    tally = Counter(vote for acceptor in acceptors for vote in acceptor.votes)
    return {proposal.value for proposal, votes in tally.items() if 2 * votes > len(acceptors)}


@always(Subject.NODES, role="acceptor")
def agreement(acceptors: tuple[Acceptor, ...]) -> bool:
    """At most one value is chosen."""
    return len(chosen(acceptors)) <= 1


@reachable(Subject.NODES, role="acceptor")
def some_choice(acceptors: tuple[Acceptor, ...]) -> bool:
    """A value is chosen."""
    return bool(chosen(acceptors))


def model(*, acceptors: int = 3, ballots: int = 3) -> Model:
    """Check interchangeable acceptors and two interchangeable values."""
    names = node_ids(acceptors)
    leaders = tuple(NodeId(f"leader{ballot}") for ballot in range(ballots))
    return Model(
        name="synod",
        protocol=Roles(acceptor=Acceptors(names), leader=Leaders(leaders, names)),
        properties=(agreement, some_choice),
        network=Network(delivery=Delivery.DUPLICATING),
        symmetry=(names, VALUES),
    )
