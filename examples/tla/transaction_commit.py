"""Two-phase commit as Lamport specifies it: paxiom check examples/tla/transaction_commit.py.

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
    Roles,
    Send,
    Step,
    Subject,
    Vary,
    always,
    broadcast,
    reachable,
)

TM = NodeId("tm")


@dataclass(frozen=True)
class Manager:
    """The state of the transaction manager: the prepared resource managers, and its decision."""

    prepared: frozenset[NodeId] = frozenset()
    decision: str | None = None


@dataclass(frozen=True)
class TransactionManager(Protocol[Manager, str]):
    """Commits once all resource managers have prepared, or aborts at any time."""

    participants: tuple[NodeId, ...]
    nodes: tuple[NodeId, ...] = (TM,)

    def start(self, node: NodeId) -> Step[Manager]:
        return Step(Manager())

    def timers(self, state: Manager) -> tuple[str, ...]:
        if state.decision:
            return ()
        return (
            ("committed", "aborted") if state.prepared == set(self.participants) else ("aborted",)
        )

    def fire(self, state: Manager, timer: Hashable) -> Step[Manager]:
        return Step(replace(state, decision=str(timer)), broadcast(self.participants, timer))

    def receive(self, state: Manager, source: NodeId, message: str) -> Step[Manager] | None:
        return None if state.decision else Step(replace(state, prepared=state.prepared | {source}))


@dataclass(frozen=True)
class ResourceManager(Protocol[str, str]):
    """A resource manager is working, prepared, committed or aborted."""

    nodes: tuple[NodeId, ...]

    def start(self, node: NodeId) -> Step[str]:
        return Step("working")

    def timers(self, state: str) -> tuple[str, ...]:
        return ("prepare", "choose to abort") if state == "working" else ()

    def fire(self, state: str, timer: Hashable) -> Step[str]:
        return Step("prepared", (Send(TM, "prepared"),)) if timer == "prepare" else Step("aborted")

    def receive(self, state: str, source: NodeId, message: str) -> Step[str]:
        return Step(message)


@always(Subject.PAIR, role="rm")
def consistent(one: str, other: str) -> bool:
    """No resource manager commits while another aborts."""
    return {one, other} != {"committed", "aborted"}


@reachable(Subject.NODES, role="rm")
def all_commit(phases: tuple[str, ...]) -> bool:
    """All resource managers commit."""
    return set(phases) == {"committed"}


@reachable(Subject.NODES, role="rm")
def all_abort(phases: tuple[str, ...]) -> bool:
    """All resource managers abort."""
    return set(phases) == {"aborted"}


def model(*, managers: Annotated[int, Vary(3, 1, 2, 5)] = 3) -> Model:
    """Check a transaction among ``managers`` interchangeable resource managers."""
    names = tuple(NodeId(f"rm{number}") for number in range(1, managers + 1))
    return Model(
        name="two-phase commit",
        protocol=Roles(tm=TransactionManager(names), rm=ResourceManager(names)),
        properties=(consistent, all_commit, all_abort),
        network=Network(delivery=Delivery.DUPLICATING, keeps_ignored=True),
        symmetry=("rm",),
    )
