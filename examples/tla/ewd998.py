"""Safra's termination detection on a ring: paxiom check examples/tla/ewd998.py.

E. W. Dijkstra, "Shmuel Safra's version of termination detection", EWD 998, 1987. Its steps are
those of the TLA+ module EWD998PCal in tlaplus/Examples, whose messages do not name their senders.
"""
# ruff: noqa: D102 - handlers are documented in Protocol

from collections.abc import Hashable
from dataclasses import dataclass, replace
from typing import Annotated

from paxiom import (
    Bound,
    Emitted,
    Model,
    Monitor,
    Network,
    NodeId,
    Protocol,
    Send,
    Step,
    Subject,
    Vary,
    always,
    node_ids,
    reachable,
)


@dataclass(frozen=True)
class Node:
    """The state of a node; ``balance`` is messages sent minus messages received."""

    name: NodeId
    active: bool = True
    black: bool = True
    balance: int = 0


@dataclass(frozen=True)
class Token:
    """The token, with the sum of the balances of the nodes it has visited."""

    black: bool = True
    balance: int = 0


@dataclass(frozen=True)
class Ring(Protocol[Node, Token | str]):
    """The token travels from the last node to the first, which then starts a new probe."""

    nodes: tuple[NodeId, ...]

    def start(self, node: NodeId) -> Step[Node]:
        return Step(Node(node), (Send(node, Token()),) if node == self.nodes[0] else ())

    def receive(self, state: Node, source: object, message: Token | str) -> Step[Node] | None:
        if message == "work":
            return Step(replace(state, active=True, black=True, balance=state.balance - 1))
        assert isinstance(message, Token)
        position = self.nodes.index(state.name)
        if terminated(state, message) if position == 0 else state.active:
            return None  # the token stays here
        black = state.black or message.black
        balance = state.balance + message.balance
        passed = Token(black, balance) if position else Token(black=False)
        return Step(replace(state, black=False), (Send(self.nodes[position - 1], passed),))

    def timers(self, state: Node) -> tuple[Hashable, ...]:
        return ("finish", *self.others(state.name)) if state.active else ()

    def fire(self, state: Node, timer: Hashable) -> Step[Node]:
        if timer == "finish":
            return Step(replace(state, active=False))
        assert isinstance(timer, NodeId)
        return Step(replace(state, balance=state.balance + 1), (Send(timer, "work"),))


def terminated(first: Node, token: Token) -> bool:
    """Whether the token proves to the first node that all nodes have terminated."""
    return not first.black and not token.black and first.balance + token.balance == 0


class TokenMonitor(Monitor):
    """Records where the token was last sent: properties see nodes, but not messages in flight."""

    def initial(self) -> None:
        return None

    def watches(self, event: object) -> bool:
        return self.record(None, event) is not None

    def record(self, history: Hashable, event: object) -> Hashable:
        match event:
            case Emitted(_, Send(to, Token() as token)):
                return to, token
            case _:
                return history


@reachable(Subject.ALL)
def termination(nodes: tuple[Node, ...], last_sent: tuple[NodeId, Token]) -> bool:
    """The first node detects termination."""
    first = nodes[0]
    holder, token = last_sent
    return holder == first.name and not first.active and terminated(first, token)


@always(Subject.ALL)
def detection(nodes: tuple[Node, ...], last_sent: tuple[NodeId, Token]) -> bool:
    """If the first node detects termination, no node is active and no message is in flight."""
    quiet = not any(node.active for node in nodes) and sum(node.balance for node in nodes) == 0
    return quiet or not termination(nodes, last_sent)


def model(
    *,
    nodes: Annotated[int, Vary(3, 2)] = 3,
    surplus: Annotated[int, Vary(1, 2)] = 2,
    senders: bool = False,
) -> Model:
    """Check nodes that send up to ``surplus`` messages more than they receive."""
    return Model(
        name="EWD 998",
        protocol=Ring(node_ids(nodes)),
        properties=(detection, termination),
        network=Network(senders=senders, keeps_ignored=True),
        monitor=TokenMonitor(),
        bounds=(Bound(f"balances <= {surplus}", lambda node: node.balance <= surplus),),
    )
