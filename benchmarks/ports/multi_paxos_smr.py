"""Multi-Paxos as a replicated state machine, whose clients write one register and read it.

Its states are those of the TLA+ module MultiPaxos_MC in tlaplus/Examples, by Guanzhou Hu, with the
configuration MultiPaxos_MC_small. The replicas are interchangeable, and TLC counts 343,796 states
with that symmetry. A message is never removed, so it may arrive late, twice or not at all.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import combinations, permutations
from typing import Literal

from frozendict import frozendict

from paxiom import Model, TransitionSystem, Value, action, always, values

Command = Literal["write", "read"]
COMMANDS: tuple[Command, ...] = "write", "read"  # a write stores its own name in the register


@dataclass(frozen=True)
class Vote:
    """The last command that a replica has accepted for a slot. Ballots begin at 1."""

    ballot: int = 0
    command: Command | None = None


@dataclass(frozen=True)
class Instance:
    """What a replica knows of one slot of the log."""

    status: Literal["empty", "preparing", "accepting", "committed"] = "empty"
    command: Command | None = None
    vote: Vote = Vote()


@dataclass(frozen=True)
class Replica:
    """An acceptor with a copy of the register. It may also lead."""

    leader: Value | None = None
    ballot: int = 0  # the highest that it knows of
    prepared: int = 0  # the ballot in which it has finished phase 1 as the leader
    log: tuple[Instance, ...] = (Instance(),) * len(COMMANDS)
    committed: int = 0  # the number of slots that it has applied
    register: Command | None = None
    has_stopped: bool = False

    def votes(self) -> tuple[Vote, ...]:
        """Return the vote in each slot."""
        return tuple(instance.vote for instance in self.log)

    def awaits_commit(self) -> bool:
        """Whether the first slot that is not applied is in phase 2."""
        return self.committed < len(self.log) and self.log[self.committed].status == "accepting"

    def follow(self, leader: Value, ballot: int) -> Replica:
        """Join a ballot, which sends the slots in phase 2 back to phase 1."""
        log = tuple(
            replace(instance, status="preparing") if instance.status == "accepting" else instance
            for instance in self.log
        )
        return replace(self, leader=leader, ballot=ballot, log=log)

    def store(self, slot: int, instance: Instance) -> Replica:
        """Replace one slot of the log."""
        return replace(self, log=(*self.log[:slot], instance, *self.log[slot + 1 :]))

    def accept(self, slot: int, command: Command | None) -> Replica:
        """Vote for a command in the current ballot."""
        return self.store(slot, Instance("accepting", command, Vote(self.ballot, command)))

    def commit(self) -> Replica:
        """Apply the next slot."""
        instance = self.log[self.committed]
        return replace(
            self.store(self.committed, replace(instance, status="committed")),
            committed=self.committed + 1,
            register="write" if instance.command == "write" else self.register,
        )


@dataclass(frozen=True)
class Prepare:
    """Phase 1a, for all slots."""

    sender: Value
    ballot: int


@dataclass(frozen=True)
class Promise:
    """Phase 1b, with the sender's vote in each slot."""

    sender: Value
    ballot: int
    votes: tuple[Vote, ...]


@dataclass(frozen=True)
class Accept:
    """Phase 2a."""

    sender: Value
    ballot: int
    slot: int
    command: Command | None


@dataclass(frozen=True)
class Accepted:
    """Phase 2b."""

    sender: Value
    ballot: int
    slot: int


@dataclass(frozen=True)
class Commit:
    """A leader has committed a slot."""

    slot: int


Message = Prepare | Promise | Accept | Accepted | Commit


@dataclass(frozen=True)
class Event:
    """What a client observes. A reply has the value of the register before its command."""

    kind: Literal["request", "reply"]
    command: Command | None
    value: Command | None = None


@dataclass(frozen=True)
class State:
    """The variables node, msgs, pending and observed."""

    replicas: frozendict[Value, Replica]
    sent: frozenset[Message] = frozenset()
    pending: tuple[Command, ...] = COMMANDS  # those that have no reply yet
    history: tuple[Event, ...] = ()

    def after(self, name: Value, replica: Replica, *messages: Message) -> State:
        """Change one replica, and send its messages."""
        replicas = self.replicas.set(name, replica)
        return replace(self, replicas=replicas, sent=self.sent.union(messages))

    def observe(self, event: Event) -> State:
        """Add an event to the history, unless another leader has already caused it."""
        return self if event in self.history else replace(self, history=(*self.history, event))


@dataclass(frozen=True)
class MultiPaxos(TransitionSystem[State]):
    """Each replica is a loop that takes any enabled step, until all commands have their replies."""

    names: tuple[Value, ...]
    ballots: int

    def is_quorum(self, count: int) -> bool:
        """Whether that many replicas are a majority."""
        return 2 * count > len(self.names)

    def initial(self) -> Iterator[State]:
        """There is no leader, and all logs are empty."""
        yield State(frozendict(dict.fromkeys(self.names, Replica())))

    @action(name=lambda self: self.names)
    def step(self, state: State, name: Value) -> Iterator[State]:
        """A replica goes once through its loop, or leaves it."""
        replica = state.replicas[name]
        if not state.pending:
            if not replica.has_stopped:
                yield state.after(name, replace(replica, has_stopped=True))
            return
        yield from self.receive(state, name, replica)
        if replica.leader != name:
            yield from self.become_leader(state, name, replica)
            if replica.awaits_commit() and Commit(replica.committed) in state.sent:
                yield state.after(name, replica.commit())
        elif not replica.prepared:
            yield from self.finish_phase_1(state, name, replica)
        elif replica.prepared == replica.ballot:
            yield from self.propose(state, name, replica)
            yield from self.reply(state, name, replica)

    def receive(self, state: State, name: Value, replica: Replica) -> Iterator[State]:
        """Answer a message of phase 1a or 2a."""
        for message in state.sent:
            match message:
                case Prepare(sender, ballot) if ballot > replica.ballot:
                    promise = Promise(name, ballot, replica.votes())
                    yield state.after(name, replica.follow(sender, ballot), promise)
                case Accept(sender, ballot, slot, command) if (
                    ballot >= replica.ballot and ballot > replica.log[slot].vote.ballot
                ):
                    follower = replace(replica, leader=sender, ballot=ballot).accept(slot, command)
                    yield state.after(name, follower, Accepted(name, ballot, slot))

    def become_leader(self, state: State, name: Value, replica: Replica) -> Iterator[State]:
        """Start a higher ballot that no other replica has used."""
        used = {message.ballot for message in state.sent if isinstance(message, Prepare)}
        for ballot in range(1, self.ballots + 1):
            if ballot > replica.ballot and ballot not in used:
                leader = replace(replica.follow(name, ballot), prepared=0)
                promise = Promise(name, ballot, replica.votes())
                yield state.after(name, leader, Prepare(name, ballot), promise)

    def finish_phase_1(self, state: State, name: Value, leader: Replica) -> Iterator[State]:
        """With the promises of a quorum, propose the command of the latest vote in each slot."""
        promises = [
            message
            for message in state.sent
            if isinstance(message, Promise) and message.ballot == leader.ballot
        ]
        if not self.is_quorum(len(promises)):
            return
        log = []
        accepts = []
        for slot, instance in enumerate(leader.log):
            votes = [promise.votes[slot] for promise in promises]
            command = max(votes, key=lambda vote: vote.ballot).command
            status = instance.status
            if status == "preparing" or (status == "empty" and command):
                status = "accepting"
            log.append(replace(instance, status=status, command=command))
            if status == "accepting":
                accepts.append(Accept(name, leader.ballot, slot, command))
        yield state.after(name, replace(leader, prepared=leader.ballot, log=tuple(log)), *accepts)

    def propose(self, state: State, name: Value, leader: Replica) -> Iterator[State]:
        """Put the first pending command that the log lacks into the first empty slot."""
        empty = [slot for slot, instance in enumerate(leader.log) if instance.status == "empty"]
        logged = {instance.command for instance in leader.log}
        missing = [command for command in state.pending if command not in logged]
        if empty and missing:
            slot, command = empty[0], missing[0]
            sent = Accept(name, leader.ballot, slot, command), Accepted(name, leader.ballot, slot)
            proposed = state.after(name, leader.accept(slot, command), *sent)
            yield proposed.observe(Event("request", command))

    def reply(self, state: State, name: Value, leader: Replica) -> Iterator[State]:
        """Commit the next slot once a quorum has accepted it, and reply to its client."""
        if not leader.awaits_commit():
            return
        slot = leader.committed
        votes = sum(Accepted(voter, leader.ballot, slot) in state.sent for voter in self.names)
        if self.is_quorum(votes):
            command = leader.log[slot].command
            pending = tuple(other for other in state.pending if other != command)
            committed = replace(state.after(name, leader.commit(), Commit(slot)), pending=pending)
            yield committed.observe(Event("reply", command, leader.register))


def is_linearization(order: tuple[Command, ...], history: tuple[Event, ...]) -> bool:
    """Whether this order of the commands explains their replies, and respects real time."""
    events = [(event.kind, event.command) for event in history]
    register = None
    for command in order:
        if history[events.index(("reply", command))].value != register:
            return False
        if command == "write":
            register = command
    return all(
        events.index(("request", earlier)) < events.index(("reply", later))
        for earlier, later in combinations(order, 2)
    )


@always
def linearizability(state: State) -> bool:
    """Once all commands have their replies, the history is linearizable."""
    if state.pending:
        return True
    return any(is_linearization(order, state.history) for order in permutations(COMMANDS))


def model(*, replicas: int = 3, ballots: int = 2) -> Model:
    """Check one write and one read on interchangeable replicas."""
    names = values(replicas)
    return Model(
        protocol=MultiPaxos(names, ballots), properties=(linearizability,), symmetry=(names,)
    )
