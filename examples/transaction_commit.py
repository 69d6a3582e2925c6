"""Two-phase commit as Lamport specifies it: paxiom check examples/transaction_commit.py.

Jim Gray and Leslie Lamport, "Consensus on Transaction Commit", ACM TODS 31(1), 2006, appendix A.2.
Its steps are those of the TLA+ module TwoPhase in tlaplus/Examples: a message once sent can be
received at any time, any number of times.
"""
# ruff: noqa: D102 - handlers are documented in Protocol

from collections.abc import Hashable
from dataclasses import dataclass, replace
from typing import Annotated

from paxiom import (
    Delivery,
    Model,
    Network,
    NodeId,
    Protocol,
    Send,
    Step,
    Subject,
    Vary,
    always,
    broadcast,
    reachable,
)


@dataclass(frozen=True)
class Manager:
    """The state of the transaction manager: the prepared resource managers, and its decision."""

    prepared: frozenset[NodeId] = frozenset()
    decision: str | None = None


State = Manager | str  # a resource manager is working, prepared, committed or aborted


@dataclass(frozen=True)
class TwoPhase(Protocol[State, str]):
    """The transaction manager is the first node, the others are resource managers."""

    nodes: tuple[NodeId, ...]

    def start(self, node: NodeId) -> Step[State]:
        return Step(Manager() if node == self.nodes[0] else "working")

    def timers(self, state: State) -> tuple[str, ...]:
        match state:
            case "working":
                return ("prepare", "choose to abort")
            case Manager(prepared, None):
                return ("committed", "aborted") if prepared == {*self.nodes[1:]} else ("aborted",)
            case _:
                return ()

    def fire(self, state: State, timer: Hashable) -> Step[State]:
        if isinstance(state, Manager):
            decided = replace(state, decision=str(timer))
            return Step(decided, broadcast(self.nodes[1:], timer))
        if timer == "prepare":
            return Step("prepared", (Send(self.nodes[0], "prepared"),))
        return Step("aborted")

    def receive(self, state: State, source: NodeId, message: str) -> Step[State] | None:
        if not isinstance(state, Manager):
            return Step(message)
        if state.decision:
            return None
        return Step(replace(state, prepared=state.prepared | {source}))


@always(Subject.PAIR)
def consistent(one: str, other: str) -> bool:
    """No resource manager commits while another aborts."""
    return {one, other} != {"committed", "aborted"}


@reachable(Subject.NODES)
def all_commit(phases: tuple[str | None, ...]) -> bool:
    """All resource managers commit."""
    return {*phases[1:]} == {"committed"}


@reachable(Subject.NODES)
def all_abort(phases: tuple[str | None, ...]) -> bool:
    """All resource managers abort."""
    return {*phases[1:]} == {"aborted"}


def model(*, managers: Annotated[int, Vary(3, 1, 2, 5)] = 3) -> Model:
    """Check a transaction among ``managers`` interchangeable resource managers."""
    names = tuple(NodeId(f"rm{number}") for number in range(1, managers + 1))
    return Model(
        name="two-phase commit",
        protocol=TwoPhase((NodeId("tm"), *names)),
        properties=(consistent, all_commit, all_abort),
        network=Network(delivery=Delivery.DUPLICATING),
        observe=lambda state: state if isinstance(state, str) else None,
        symmetry=(names,),
    )
