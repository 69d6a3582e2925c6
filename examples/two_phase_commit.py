"""Two-phase commit with timeouts: paxiom check examples/two_phase_commit.py:model (or :broken)."""
# ruff: noqa: D102 - handlers are documented in Protocol

from dataclasses import dataclass, replace

from paxiom import (
    Model,
    NodeId,
    Protocol,
    Send,
    Step,
    Subject,
    always,
    broadcast,
    node_ids,
    reachable,
    step,
)

COORDINATOR, *VOTERS = NODES = node_ids(4)
State = str | frozenset[NodeId]  # a voter's stage, or the voters the coordinator awaits


@dataclass(frozen=True)
class TwoPhaseCommit(Protocol[State, str]):
    """A timeout aborts the waiting coordinator, or a voter in one of the ``impatient`` stages."""

    nodes: tuple[NodeId, ...] = NODES
    impatient: tuple[str, ...] = ("working",)

    def start(self, node: NodeId) -> Step[State]:
        asking = Step(frozenset(VOTERS), broadcast(VOTERS, "prepare"))
        return asking if node == COORDINATOR else Step("working")

    def receive(self, state: State, source: NodeId, message: str) -> Step[State] | None:
        match state, message:
            case "working", "prepare":
                return Step("prepared", (Send(COORDINATOR, "yes"),))
            case frozenset(), "yes":
                left = state - {source}
                return Step(left) if left else Step("committed", broadcast(VOTERS, "committed"))
            case "working" | "prepared", "committed" | "aborted":
                return Step(message)
        return None

    def timers(self, state: State) -> tuple[str, ...]:
        return ("timeout",) if state in self.impatient or isinstance(state, frozenset) else ()

    def fire(self, state: State, timer: object) -> Step[State]:
        return Step("aborted", () if isinstance(state, str) else broadcast(VOTERS, "aborted"))


@always(Subject.PAIR)
def atomicity(one: State, other: State) -> bool:
    """No node commits while another aborts."""
    return {one, other} != {"committed", "aborted"}


@step(Subject.NODE)
def finality(before: State, after: State) -> bool:
    """A node never changes its decision to commit or abort."""
    return before not in ("committed", "aborted") or after == before


@reachable(Subject.NODES)
def commitment(states: tuple[State, ...]) -> bool:
    """All nodes commit."""
    return {*states} == {"committed"}


model = Model(
    name="2PC",
    protocol=TwoPhaseCommit(),
    properties=(atomicity, finality, commitment),
    observe=lambda state: state,
)
broken = replace(model, protocol=TwoPhaseCommit(impatient=("working", "prepared")))
