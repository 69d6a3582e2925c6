"""Paxos Commit: a transaction in which one instance of Paxos decides each manager's vote.

Jim Gray and Leslie Lamport, "Consensus on transaction commit", 2006. Its states are those of the
TLA+ module PaxosCommit in tlaplus/Examples. With the defaults, TLC counts 1,321,761 of them. There
are no leaders: any action may read all messages that were ever sent.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import combinations
from typing import Literal

from frozendict import frozendict

from paxiom import Model, TransitionSystem, action, always

Phase = Literal["working", "prepared", "committed", "aborted"]
Vote = Literal["prepared", "aborted"]


@dataclass(frozen=True)
class Acceptor:
    """What an acceptor knows of one instance: its promise, and what it has accepted last."""

    promised: int = 0
    accepted: int = -1
    vote: Vote | None = None


@dataclass(frozen=True)
class Message:
    """A message in the instance of a resource manager. Phase 1b reports what was accepted last."""

    phase: Literal["1a", "1b", "2a", "2b"]
    manager: str
    ballot: int
    vote: Vote | None = None
    sender: str | None = None
    accepted: int = -1


@dataclass(frozen=True)
class State:
    """The variables rmState, aState and msgs. Commit and Abort are kept apart as ``outcomes``."""

    phases: frozendict[str, Phase]
    instances: frozendict[str, frozendict[str, Acceptor]]  # by manager, and then by acceptor
    sent: frozenset[Message] = frozenset()
    outcomes: frozenset[Phase] = frozenset()

    def messages(self, phase: str, manager: str, ballot: int) -> list[Message]:
        """Return what was sent in one phase of a ballot."""
        return [
            message
            for message in self.sent
            if message.phase == phase and message.manager == manager and message.ballot == ballot
        ]

    def send(self, message: Message) -> State:
        """Add a message."""
        return replace(self, sent=self.sent | {message})

    def with_acceptor(self, manager: str, name: str, acceptor: Acceptor) -> State:
        """Change one acceptor in the instance of a resource manager."""
        instance = self.instances[manager].set(name, acceptor)
        return replace(self, instances=self.instances.set(manager, instance))


@dataclass(frozen=True)
class PaxosCommit(TransitionSystem[State]):
    """Ballot 0 belongs to the resource manager. A later ballot aborts unless it finds a vote."""

    managers: tuple[str, ...]
    acceptors: tuple[str, ...]
    ballots: int

    def quorums(self) -> list[tuple[str, ...]]:
        """Return the smallest majorities of the acceptors."""
        return list(combinations(self.acceptors, len(self.acceptors) // 2 + 1))

    def later_ballots(self) -> range:
        """Return the ballots that need phase 1."""
        return range(1, self.ballots)

    def vote_to_propose(self, promises: list[Message]) -> Vote:
        """Return the vote that a quorum has accepted last, or else abort."""
        return max(promises, key=lambda promise: promise.accepted).vote or "aborted"

    def is_chosen(self, state: State, manager: str, vote: Vote) -> bool:
        """Whether a quorum has accepted this vote in one ballot."""
        return any(
            all(Message("2b", manager, ballot, vote, name) in state.sent for name in quorum)
            for ballot in range(self.ballots)
            for quorum in self.quorums()
        )

    def initial(self) -> Iterator[State]:
        """All resource managers are at work."""
        instance = frozendict(dict.fromkeys(self.acceptors, Acceptor()))
        yield State(
            phases=frozendict(dict.fromkeys(self.managers, "working")),
            instances=frozendict(dict.fromkeys(self.managers, instance)),
        )

    @action(manager=lambda self: self.managers, vote=("prepared", "aborted"))
    def vote(self, state: State, manager: str, vote: Vote) -> Iterator[State]:
        """A resource manager prepares or aborts, and proposes that in ballot 0."""
        if state.phases[manager] == "working":
            voted = replace(state, phases=state.phases.set(manager, vote))
            yield voted.send(Message("2a", manager, 0, vote))

    @action(manager=lambda self: self.managers, ballot=later_ballots)
    def prepare(self, state: State, manager: str, ballot: int) -> Iterator[State]:
        """Phase 1a: start a ballot."""
        yield state.send(Message("1a", manager, ballot))

    @action(name=lambda self: self.acceptors)
    def promise(self, state: State, name: str) -> Iterator[State]:
        """Phase 1b: join a higher ballot, and report what was accepted last."""
        for message in state.sent:
            manager, ballot = message.manager, message.ballot
            if message.phase == "1a" and ballot > state.instances[manager][name].promised:
                acceptor = state.instances[manager][name]
                joined = state.with_acceptor(manager, name, replace(acceptor, promised=ballot))
                reply = Message("1b", manager, ballot, acceptor.vote, name, acceptor.accepted)
                yield joined.send(reply)

    @action(manager=lambda self: self.managers, ballot=later_ballots)
    def propose(self, state: State, manager: str, ballot: int) -> Iterator[State]:
        """Phase 2a: propose a vote, once a quorum has promised."""
        if state.messages("2a", manager, ballot):
            return
        replies = state.messages("1b", manager, ballot)
        for quorum in self.quorums():
            promises = [reply for reply in replies if reply.sender in quorum]
            if len(promises) == len(quorum):
                yield state.send(Message("2a", manager, ballot, self.vote_to_propose(promises)))

    @action(name=lambda self: self.acceptors)
    def accept(self, state: State, name: str) -> Iterator[State]:
        """Phase 2b: accept a proposal, unless that breaks a promise."""
        for message in state.sent:
            manager, ballot = message.manager, message.ballot
            if message.phase == "2a" and ballot >= state.instances[manager][name].promised:
                acceptor = Acceptor(promised=ballot, accepted=ballot, vote=message.vote)
                reply = Message("2b", manager, ballot, message.vote, name)
                yield state.with_acceptor(manager, name, acceptor).send(reply)

    @action
    def decide(self, state: State) -> Iterator[State]:
        """Announce a commit if all instances chose "prepared", or an abort if one chose that."""
        if all(self.is_chosen(state, manager, "prepared") for manager in self.managers):
            yield replace(state, outcomes=state.outcomes | {"committed"})
        if any(self.is_chosen(state, manager, "aborted") for manager in self.managers):
            yield replace(state, outcomes=state.outcomes | {"aborted"})

    @action(manager=lambda self: self.managers)
    def learn(self, state: State, manager: str) -> Iterator[State]:
        """A resource manager follows an announcement."""
        for outcome in state.outcomes:
            yield replace(state, phases=state.phases.set(manager, outcome))


@always
def consistency(state: State) -> bool:
    """No resource manager commits while another aborts."""
    phases = state.phases.values()
    return not ("committed" in phases and "aborted" in phases)


def model(*, managers: int = 2, acceptors: int = 3, ballots: int = 2) -> Model:
    """Check one transaction."""
    protocol = PaxosCommit(
        managers=tuple(f"r{number}" for number in range(1, managers + 1)),
        acceptors=tuple(f"a{number}" for number in range(1, acceptors + 1)),
        ballots=ballots,
    )
    return Model(protocol=protocol, properties=(consistency,))
