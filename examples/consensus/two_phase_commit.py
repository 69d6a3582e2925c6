"""Two-phase commit: paxiom check examples/consensus/two_phase_commit.py:model (or :broken)."""
# ruff: noqa: D102 - handlers are documented in Protocol

from dataclasses import dataclass, replace

from paxiom import Model, NodeId, Protocol, Roles, Step, Subject, always, broadcast, reachable, step

VOTERS = NodeId("n2"), NodeId("n3"), NodeId("n4")
State = str | frozenset[NodeId]  # a node's stage, or the voters that the coordinator awaits


@dataclass(frozen=True)
class Coordinator(Protocol[State, str]):
    """Commits once every voter has said yes, unless a timeout aborts it first."""

    nodes: tuple[NodeId, ...] = (NodeId("n1"),)

    def start(self, node: NodeId) -> Step[State]:
        return Step("idle")

    def receive(self, state: State, source: NodeId, message: str) -> Step[State] | None:
        if isinstance(state, str):
            return None
        left = state - {source}
        return Step(left) if left else Step("committed", broadcast(VOTERS, "committed"))

    def timers(self, state: State) -> tuple[str, ...]:
        if state == "idle":
            return ("begin",)
        return () if isinstance(state, str) else ("timeout",)

    def fire(self, state: State, timer: object) -> Step[State]:
        if timer == "begin":
            return Step(frozenset(VOTERS), broadcast(VOTERS, "prepare"))
        return Step("aborted", broadcast(VOTERS, "aborted"))


@dataclass(frozen=True)
class Voter(Protocol[str, str]):
    """Says yes and adopts the decision. A timeout aborts it in the ``impatient`` stages."""

    nodes: tuple[NodeId, ...] = VOTERS
    impatient: tuple[str, ...] = ("working",)

    def start(self, node: NodeId) -> Step[str]:
        return Step("working")

    def receive(self, state: str, source: NodeId, message: str) -> Step[str] | None:
        if message == "prepare":
            return Step("prepared", broadcast([source], "yes")) if state == "working" else None
        return Step(message) if state in ("working", "prepared") else None

    def timers(self, state: str) -> tuple[str, ...]:
        return ("timeout",) if state in self.impatient else ()

    def fire(self, state: str, timer: object) -> Step[str]:
        return Step("aborted")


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
    return set(states) == {"committed"}


roles = Roles(coordinator=Coordinator(), voter=Voter())
model = Model(name="2PC", protocol=roles, properties=(atomicity, finality, commitment))
impatient = Voter(impatient=("working", "prepared"))
broken = replace(model, protocol=Roles(coordinator=Coordinator(), voter=impatient))
