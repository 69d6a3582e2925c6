"""Egalitarian Paxos, in which every replica leads its own commands, and the flaw in its recovery.

Replicas agree on the dependencies of each command, which are the commands to be ordered with it.
The published protocol keeps one ballot for an instance. A replica that joins a recovery then
reports its old vote as a new one, and a later recovery overturns what was committed:

    paxiom check examples/consensus/epaxos.py
    paxiom simulate examples/consensus/epaxos.py --two-ballots

Sources: Moraru, Andersen and Kaminsky, "There Is More Consensus in Egalitarian Parliaments"
(SOSP 2013), Figures 2 and 3; Sutra, "On the correctness of Egalitarian Paxos" (2019). This is the
basic protocol. All commands conflict, and the model leaves out their sequence numbers.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from enum import Enum, auto
from itertools import combinations
from typing import Annotated, NamedTuple

from frozendict import frozendict

from paxiom import (
    Model,
    NodeId,
    Protocol,
    Send,
    Step,
    Subject,
    Vary,
    always,
    broadcast,
    node_ids,
    reachable,
)

Instance = NodeId  # each replica proposes at most one command
Ballot = tuple[int, str]  # a round, and the replica that recovers the instance in that round
FIRST: Ballot = (0, "")  # the ballot of the command's own leader


class Phase(Enum):
    """What a leader asks of the replicas, and what a replica has done for an instance."""

    PREPARE = auto()
    PRE_ACCEPT = auto()
    ACCEPT = auto()
    COMMIT = auto()


class Value(NamedTuple):
    """What the replicas agree on. A recovery may replace a lost command by a no-op."""

    deps: frozenset[Instance]
    is_noop: bool = False


class Vote(NamedTuple):
    """A value that a replica has pre-accepted, accepted or committed."""

    phase: Phase
    ballot: Ballot
    value: Value


@dataclass(frozen=True)
class Request:
    """Asks a replica to join a ballot and, unless the phase is PREPARE, to vote for a value."""

    phase: Phase
    instance: Instance
    ballot: Ballot
    value: Value | None = None


@dataclass(frozen=True)
class Response:
    """Answers a request with the replica's latest vote."""

    phase: Phase
    instance: Instance
    ballot: Ballot
    vote: Vote | None


@dataclass(frozen=True)
class Slot:
    """What a replica knows of one instance. While it leads a phase, it collects ``replies``."""

    joined: Ballot = FIRST
    vote: Vote | None = None
    leads: Phase | None = None
    replies: frozendict[NodeId, Vote | None] = frozendict()

    @property
    def committed(self) -> Value | None:
        """The value, once it is committed."""
        return self.vote.value if self.vote and self.vote.phase is Phase.COMMIT else None


@dataclass(frozen=True)
class Replica:
    """The state of a node."""

    id: NodeId
    log: frozendict[Instance, Slot] = frozendict()


@dataclass(frozen=True)
class EPaxos(Protocol[Replica, Request | Response]):
    """The first ``commands`` replicas propose. An instance is recovered up to ``rounds`` times."""

    nodes: tuple[NodeId, ...]
    commands: int
    rounds: int
    has_two_ballots: bool

    def start(self, node: NodeId) -> Step[Replica]:
        """Start with an empty log."""
        return Step(Replica(node))

    def timers(self, state: Replica) -> Iterator[tuple[str, Instance]]:
        """Propose once, or recover any instance that is known but not committed."""
        if state.id in self.nodes[: self.commands] and state.id not in state.log:
            yield "propose", state.id
        deps = (slot.vote.value.deps for slot in state.log.values() if slot.vote)
        for instance in sorted(frozenset(state.log).union(*deps)):
            slot = state.log.get(instance, Slot())
            if not slot.committed and slot.joined[0] < self.rounds:
                yield "recover", instance

    def fire(self, state: Replica, timer: tuple[str, Instance]) -> Iterator[Step[Replica]]:
        """Send a command to any fast quorum, which has all replicas but one; or recover."""
        action, instance = timer
        others = self.others(state.id)
        if action == "propose":
            for quorum in combinations(others, len(others) - 1):
                request = Request(Phase.PRE_ACCEPT, instance, FIRST, Value(frozenset()))
                yield self.lead(state, request, quorum)
        else:
            ballot = state.log.get(instance, Slot()).joined[0] + 1, state.id
            yield self.lead(state, Request(Phase.PREPARE, instance, ballot), others)

    def receive(
        self, state: Replica, source: NodeId, message: Request | Response
    ) -> Step[Replica] | None:
        """Answer a request, or count a response to the phase that this replica leads."""
        instance = message.instance
        slot = state.log.get(instance, Slot())
        if slot.committed:
            commit = Request(Phase.COMMIT, instance, FIRST, slot.committed)
            is_asked = isinstance(message, Request) and message.phase is Phase.PREPARE
            return Step(state, [Send(source, commit)]) if is_asked else None
        if isinstance(message, Response):
            if (message.phase, message.ballot) != (slot.leads, slot.joined):
                return None
            slot = replace(slot, replies=slot.replies.set(source, message.vote))
            return self.conclude(replace(state, log=state.log.set(instance, slot)), instance)
        if message.phase is not Phase.COMMIT and not self.may_follow(slot, message):
            return None
        slot = self.follow(state, message)
        response = Response(message.phase, instance, message.ballot, slot.vote)
        effects = [] if slot.committed else [Send(source, response)]
        return Step(replace(state, log=state.log.set(instance, slot)), effects)

    def may_follow(self, slot: Slot, request: Request) -> bool:
        """Ignore a lower ballot, and a request that an Accept of its ballot has overtaken."""
        is_overtaken = slot.vote and slot.vote[:2] == (Phase.ACCEPT, request.ballot)
        if is_overtaken and request.phase is not Phase.ACCEPT:
            return False
        return request.ballot >= slot.joined

    def follow(self, state: Replica, request: Request) -> Slot:
        """Return the slot after a request. With one ballot, joining also renews the last vote."""
        value = request.value
        if value is None:
            vote = state.log.get(request.instance, Slot()).vote
            if vote and not self.has_two_ballots:
                vote = vote._replace(ballot=request.ballot)
            return Slot(request.ballot, vote)
        if request.phase is Phase.PRE_ACCEPT and not value.is_noop:
            conflicts = {seen for seen, slot in state.log.items() if slot.vote} - {request.instance}
            value = Value(value.deps | conflicts)
        return Slot(request.ballot, Vote(request.phase, request.ballot, value))

    def lead(self, state: Replica, request: Request, to: Iterable[NodeId]) -> Step[Replica]:
        """Follow the replica's own request, and send it on with the value that this gives."""
        slot = self.follow(state, request)
        if request.value and slot.vote:
            request = replace(request, value=slot.vote.value)
        if not slot.committed:
            slot = replace(slot, leads=request.phase, replies=frozendict({state.id: slot.vote}))
        log = state.log.set(request.instance, slot)
        return Step(replace(state, log=log), broadcast(to, request))

    def conclude(self, state: Replica, instance: Instance) -> Step[Replica]:
        """Begin the next phase, once a quorum has replied."""
        slot = state.log[instance]
        is_fast = slot.leads is Phase.PRE_ACCEPT and slot.joined == FIRST
        if len(slot.replies) < (len(self.nodes) - 1 if is_fast else len(self.nodes) // 2 + 1):
            return Step(state)
        if slot.leads is Phase.PREPARE:
            phase, value = self.recovered(slot, instance)
        else:
            values = {
                vote.value for node, vote in slot.replies.items() if vote and node != state.id
            }
            deps = frozenset[Instance]().union(*(reported.deps for reported in values))
            value = Value(deps, any(reported.is_noop for reported in values))
            is_chosen = slot.leads is Phase.ACCEPT or (is_fast and len(values) == 1)
            phase = Phase.COMMIT if is_chosen else Phase.ACCEPT
        ballot = FIRST if phase is Phase.COMMIT else slot.joined  # a commit needs no ballot
        return self.lead(state, Request(phase, instance, ballot, value), self.others(state.id))

    def recovered(self, slot: Slot, instance: Instance) -> tuple[Phase, Value]:
        """Choose how to go on from the votes of the highest ballot (Figure 3)."""
        votes = [vote for _, vote in sorted(slot.replies.items()) if vote]
        highest = max((vote.ballot for vote in votes), default=None)
        latest = [vote for vote in votes if vote.ballot == highest]
        for vote in latest:
            if vote.phase is Phase.ACCEPT:
                return Phase.ACCEPT, vote.value
        for vote in latest:  # it may have been committed on the fast path
            is_common = latest.count(vote) >= len(self.nodes) // 2
            if highest == FIRST and is_common and instance not in slot.replies:
                return Phase.ACCEPT, vote.value
        return Phase.PRE_ACCEPT, Value(frozenset(), all(vote.value.is_noop for vote in latest))


Committed = frozendict[Instance, Value]


def committed(state: Replica) -> Committed:
    """Return the part of a replica that the properties observe."""
    return frozendict(
        {instance: slot.committed for instance, slot in state.log.items() if slot.committed}
    )


@always(Subject.PAIR)
def agreement(a: Committed, b: Committed) -> bool:
    """An instance is committed with the same command and dependencies everywhere."""
    return all(a[instance] == b[instance] for instance in a.keys() & b.keys())


@reachable(Subject.NODE)
def some_commit(a: Committed) -> bool:
    """Some command is committed."""
    return bool(a)


def model(
    *,
    nodes: Annotated[int, Vary(3, 5)] = 3,
    commands: Annotated[int, Vary(1, 2, 3)] = 2,
    rounds: Annotated[int, Vary(1, 2, 3, 5)] = 2,
    two_ballots: bool = False,
) -> Model:
    """Return the protocol on a network that may delay any message forever.

    Args:
        nodes: The number of replicas.
        commands: The number of replicas that propose a command.
        rounds: The highest round of a recovery.
        two_ballots: The repair: a vote keeps its own ballot when its replica joins a higher one.
    """
    return Model(
        protocol=EPaxos(node_ids(nodes), commands, rounds, two_ballots),
        properties=(agreement, some_commit),
        observe=committed,
    )
