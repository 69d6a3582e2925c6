"""Atomic commitment with crashes: paxiom check examples/consensus/atomic_commitment.py.

Ozalp Babaoglu and Sam Toueg, "Non-Blocking Atomic Commitment", in Distributed Systems, 2nd edition,
1993: the protocol with simple broadcast. Its steps are those of the TLA+ module ACP_SB in
tlaplus/Examples. Failure detection is perfect, so a crash is a step of the protocol and not one of
``Faults``: the node leaves the message "crashed" for those that still wait for its first message.
"""
# ruff: noqa: D102 - handlers are documented in Protocol

from collections.abc import Hashable, Iterator
from dataclasses import dataclass, replace

from frozendict import frozendict

from paxiom import (
    Delivery,
    Fairness,
    Model,
    Network,
    NodeId,
    Protocol,
    Roles,
    Send,
    Step,
    Subject,
    always,
    broadcast,
    eventually,
    node_ids,
)

COORDINATOR = NodeId("c")


@dataclass(frozen=True)
class Tally:
    """The coordinator's state: the votes so far, whom it has asked, and whom it has told."""

    votes: frozendict[NodeId, str]
    asked: frozenset[NodeId] = frozenset()
    told: frozenset[NodeId] = frozenset()
    decision: str | None = None
    crashed: bool = False


@dataclass(frozen=True)
class Ballot:
    """A participant's state."""

    vote: str
    voted: bool = False
    decision: str | None = None
    crashed: bool = False


@dataclass(frozen=True)
class Coordinator(Protocol[Tally, str]):
    """Asks for the votes, decides, and tells the participants one at a time."""

    nodes: tuple[NodeId, ...]
    participants: tuple[NodeId, ...]
    progress: Fairness

    def start(self, node: NodeId) -> Step[Tally]:
        return Step(Tally(votes=frozendict()))

    def timers(self, state: Tally) -> tuple[str, ...]:
        return () if state.crashed else ("ask", "decide", "tell", "crash")

    def fairness(self, timer: Hashable) -> Fairness:
        return Fairness.NONE if timer == "crash" else self.progress

    def fire(self, state: Tally, timer: Hashable) -> Iterator[Step[Tally]]:
        unasked = [
            participant for participant in self.participants if participant not in state.asked
        ]
        untold = [participant for participant in self.participants if participant not in state.told]
        match timer:
            case "ask":
                for participant in unasked:
                    yield Step(
                        replace(state, asked=state.asked | {participant}),
                        (Send(participant, "vote"),),
                    )
            case "decide" if not state.decision and len(state.votes) == len(self.participants):
                decision = "abort" if "no" in state.votes.values() else "commit"
                yield Step(replace(state, decision=decision))
            case "tell" if state.decision:
                for participant in untold:
                    told = replace(state, told=state.told | {participant})
                    yield Step(told, (Send(participant, state.decision),))
            case "crash":
                yield Step(replace(state, crashed=True), broadcast(unasked, "crashed"))
            case _:
                return

    def receive(self, state: Tally, source: NodeId, message: str) -> Step[Tally] | None:
        if state.crashed or state.decision or state.asked != set(self.participants):
            return None
        if message == "crashed":
            return Step(replace(state, decision="abort"))
        return Step(replace(state, votes=state.votes.set(source, message)))


@dataclass(frozen=True)
class Participant(Protocol[Ballot, str]):
    """Starts with either vote, and sends it when asked. After voting no, it may abort at once."""

    nodes: tuple[NodeId, ...]

    def start(self, node: NodeId) -> Iterator[Step[Ballot]]:
        yield Step(Ballot("yes"))
        yield Step(Ballot("no"))

    def timers(self, state: Ballot) -> tuple[str, ...]:
        return () if state.crashed else ("abort", "crash")

    def fairness(self, timer: Hashable) -> Fairness:
        return Fairness.NONE if timer == "crash" else Fairness.WEAK

    def fire(self, state: Ballot, timer: Hashable) -> Iterator[Step[Ballot]]:
        if timer == "crash":
            notice = () if state.voted else (Send(COORDINATOR, "crashed"),)
            yield Step(replace(state, crashed=True), notice)
        elif state.voted and state.vote == "no" and not state.decision:
            yield Step(replace(state, decision="abort"))

    def receive(self, state: Ballot, source: NodeId, message: str) -> Step[Ballot] | None:
        if state.crashed or state.decision:
            return None
        if message == "vote":
            return Step(replace(state, voted=True), (Send(source, state.vote),))
        return Step(replace(state, decision="abort" if message == "crashed" else message))


@always(Subject.PAIR, role="participant")
def agreement(one: Ballot, other: Ballot) -> bool:
    """No participant commits while another aborts."""
    return {one.decision, other.decision} != {"commit", "abort"}


@always(Subject.MESSAGE, role=("coordinator", "participant"))
def commit_is_justified(sender: Tally, receiver: Ballot, message: str) -> bool:
    """A commit message goes only to a participant that has voted yes and has not aborted."""
    in_favour = receiver.voted and receiver.vote == "yes" and receiver.decision != "abort"
    return message != "commit" or (in_favour and sender.decision == "commit")


@always(Subject.MESSAGE)
def accurate_detection(sender: Tally | Ballot, _receiver: object, message: str) -> bool:
    """Only a node that has crashed is reported as crashed."""
    return message != "crashed" or sender.crashed


@eventually(Subject.NODES)
def termination(nodes: tuple[Tally | Ballot, ...]) -> bool:
    """All nodes decide, unless one crashes."""
    return all(node.decision for node in nodes) or any(node.crashed for node in nodes)


def model(
    *, participants: int = 3, liveness: bool = False, fairness: Fairness = Fairness.WEAK
) -> Model:
    """Check one transaction; with ``liveness``, under the coordinator's ``fairness``."""
    names = node_ids(participants)
    invariants = (agreement, commit_is_justified, accurate_detection)
    return Model(
        name="atomic commitment",
        protocol=Roles(
            coordinator=Coordinator((COORDINATOR,), names, fairness),
            participant=Participant(names),
        ),
        properties=(*invariants, termination) if liveness else invariants,
        network=Network(delivery=Delivery.DUPLICATING, keeps_ignored=True),
        symmetry=("participant",),
    )
