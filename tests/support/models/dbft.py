"""dBFT as specified in dbft.tla: one step per action, under the same name.

Source: github.com/nspcc-dev/dbft at 0ff31fd, formal-models/dbft/dbft.tla. Every guard reads all
messages ever sent, to any node; no message is received. So the whole system is one node, and its
actions are timers.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, Literal, Never

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Protocol, Step
from paxiom.model_check.model.environment import Bound
from paxiom.model_check.model.model import Model
from paxiom.spec.property import Subject, always, reachable

Phase = Literal["initialized", "prepareSent", "commitSent", "cv", "blockAccepted", "bad", "dead"]
Kind = Literal["PrepareRequest", "PrepareResponse", "Commit", "ChangeView"]
Local = tuple[Phase, int]  # with the view
Message = tuple[Kind, int, int]  # with its sender and the sender's view
Sent = tuple[Message, ...]  # sorted: a frozenset would be slower to explore
Action = tuple[str, int, Local, Message | None]  # a node, its new state, and what it sends


@dataclass(frozen=True, slots=True)
class System:
    """The variables of the specification: rmState, from node 0 on, and msgs."""

    nodes: tuple[Local, ...]
    sent: Sent = ()

    def count(self, *phases: Phase) -> int:
        """Count the nodes in the given phases."""
        return sum(phase in phases for phase, _ in self.nodes)


@dataclass(frozen=True, slots=True)
class Dbft(Protocol[System, Never]):
    """The specification and its constants, except MaxView."""

    size: int  # of RM, whose nodes are numbered from 0
    faulty: frozenset[int]
    dead: frozenset[int]
    nodes: tuple[NodeId, ...] = (NodeId("dbft.tla"),)

    def __post_init__(self) -> None:
        """Check the specification's assumptions."""
        assert self.size >= 4
        assert self.faulty | self.dead <= set(range(self.size))
        assert len(self.faulty | self.dead) <= self.max_faulty

    @property
    def max_faulty(self) -> int:
        """F."""
        return (self.size - 1) // 3

    @property
    def quorum(self) -> int:
        """M."""
        return self.size - self.max_faulty

    def start(self, node: NodeId) -> Step[System]:
        """Init."""
        return Step(System((("initialized", 0),) * self.size))

    def receive(self, state: System, source: NodeId, message: Never) -> None:
        """Nothing is ever sent through our network."""

    def timers(self, state: System) -> Iterator[Action]:
        """Next: the actions that are enabled."""
        if state.count("blockAccepted") >= self.quorum:
            yield "Terminating", 0, state.nodes[0], None
        for node, (phase, view) in enumerate(state.nodes):
            if phase == "bad":
                yield from self.misbehave(state.sent, node, view)
            elif phase != "dead":
                yield from self.prepare(state.sent, node, phase, view)
                yield from self.decide(state.sent, node, phase, view)
            if node in self.dead and state.count("dead") < self.max_faulty:
                yield "RMDie", node, ("dead", view), None
            if node in self.faulty and state.count("bad") < self.max_faulty:
                yield "RMBeBad", node, ("bad", view), None

    def fire(self, state: System, timer: Any) -> Step[System]:
        """Execute one action."""
        _, node, local, message = timer
        nodes = (*state.nodes[:node], local, *state.nodes[node + 1 :])
        sent = {*state.sent, message} if message else state.sent
        return Step(System(nodes, tuple(sorted(sent))))

    def prepare(self, sent: Sent, node: int, phase: Phase, view: int) -> Iterator[Action]:
        """Propose, accept a proposal, or ask for the next view."""
        primary = view % self.size == node
        if phase == "initialized" and primary:
            message: Message = ("PrepareRequest", node, view)
            yield "RMSendPrepareRequest", node, ("prepareSent", view), message
        ready = phase == "initialized" or self.may_return(sent, phase)
        if ready and not primary and self.proposed(sent, view):
            message = ("PrepareResponse", node, view)
            yield "RMSendPrepareResponse", node, ("prepareSent", view), message
        message = ("ChangeView", node, view)
        impatient = phase == "prepareSent" or (phase == "initialized" and not primary)
        if impatient and message not in sent:
            yield "RMSendChangeView", node, ("cv", view), message

    def decide(self, sent: Sent, node: int, phase: Phase, view: int) -> Iterator[Action]:
        """Commit, accept the block, or go to the next view."""
        kinds = [kind for kind, _, at in sent if at == view]
        prepared = kinds.count("PrepareRequest") + kinds.count("PrepareResponse")
        ready = phase == "prepareSent" or self.may_return(sent, phase)
        if ready and prepared >= self.quorum and self.proposed(sent, view):
            yield "RMSendCommit", node, ("commitSent", view), ("Commit", node, view)
        if kinds.count("Commit") >= self.quorum and self.proposed(sent, view):
            yield "RMAcceptBlock", node, ("blockAccepted", view), None
        leaving = {source for kind, source, at in sent if kind == "ChangeView" and at >= view}
        if phase not in ("commitSent", "blockAccepted") and len(leaving) >= self.quorum:
            yield "RMReceiveChangeView", node, ("initialized", view + 1), None

    def may_return(self, sent: Sent, phase: Phase) -> bool:
        """Whether a node that requested a view change may resume its view: more than F commit."""
        committed = {source for kind, source, _ in sent if kind == "Commit"}
        return phase == "cv" and len(committed) > self.max_faulty

    def proposed(self, sent: Sent, view: int) -> bool:
        """PrepareRequestSentOrReceived."""
        return ("PrepareRequest", view % self.size, view) in sent

    def misbehave(self, sent: Sent, node: int, view: int) -> Iterator[Action]:
        """Send any message not yet sent, or move to the next view."""
        primary = view % self.size == node
        messages: tuple[tuple[str, Message], ...] = (
            ("RMFaultySendCV", ("ChangeView", node, view)),
            ("RMFaultySendCommit", ("Commit", node, view)),
            ("RMFaultySendPReq", ("PrepareRequest", node, view))
            if primary
            else ("RMFaultySendPResp", ("PrepareResponse", node, view)),
        )
        for name, message in messages:
            if message not in sent:
                yield name, node, ("bad", view), message
        yield "RMFaultyDoCV", node, ("bad", view + 1), None


@always(Subject.NODE)
def one_view_accepts(state: System) -> bool:
    """InvTwoBlocksAccepted: blocks are accepted in one view only."""
    return len({view for phase, view in state.nodes if phase == "blockAccepted"}) <= 1


@always(Subject.NODE)
def few_are_faulty(state: System) -> bool:
    """InvFaultNodesCount: at most F nodes are faulty or dead."""
    return state.count("bad", "dead") <= (len(state.nodes) - 1) // 3


@reachable(Subject.NODE)
def all_accept(state: System) -> bool:
    """Every node accepts a block."""
    return state.count("blockAccepted") == len(state.nodes)


def dbft(
    *,
    size: int = 4,
    max_view: int = 0,
    faulty: frozenset[int] = frozenset(),
    dead: frozenset[int] = frozenset(),
) -> Model:
    """Model what TLC searches with these constants: RM, MaxView, RMFault and RMDead."""
    return Model(
        name="dbft.tla",
        protocol=Dbft(size, faulty, dead),
        properties=(one_view_accepts, few_are_faulty, all_accept),
        observe=lambda state: state,
        bounds=(
            Bound(
                f"view <= {max_view}",  # also bounds messages, which carry their sender's view
                lambda state: all(view <= max_view for _, view in state.nodes),
            ),
        ),
    )
