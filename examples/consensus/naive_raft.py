"""A naive Raft, and the usual first mistakes: paxiom check examples/consensus/naive_raft.py.

NaiveRaft is correct, but has no clients: a leader appends one entry when it is elected, and sends
its whole log with every heartbeat. Each subclass overrides one rule to make one mistake; try
--mistake CountsStaleVotes. docs/cases/naive-raft.md has the options that expose the others.

Section numbers refer to Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm
(Extended Version)", 2014.
"""
# ruff: noqa: D102 - handlers are documented in Protocol, and overrides by their class

from dataclasses import dataclass, replace
from typing import Annotated, Literal

from paxiom import (
    Bound,
    Delivery,
    Faults,
    Model,
    Network,
    NodeId,
    Persist,
    Protocol,
    Round,
    Send,
    Step,
    Subject,
    UnboundedRounds,
    Vary,
    after_gst,
    always,
    broadcast,
    eventually,
    node_ids,
    reachable,
    step,
)

Log = tuple[Round, ...]  # an entry is just the term in which it was appended
Role = Literal["follower", "candidate", "leader"]


@dataclass(frozen=True)
class RequestVote:
    """Candidate to peer: vote for me, if my log is up-to-date."""

    term: Round
    log: Log


@dataclass(frozen=True)
class Vote:
    """The response to RequestVote."""

    term: Round
    granted: bool


@dataclass(frozen=True)
class Replicate:
    """Leader to follower: replace your log with mine."""

    term: Round
    log: Log


@dataclass(frozen=True)
class Ack:
    """The response to Replicate."""

    term: Round


@dataclass(frozen=True)
class Commit:
    """Leader to follower: my log is committed up to ``index``."""

    term: Round
    index: int


Message = RequestVote | Vote | Replicate | Ack | Commit


@dataclass(frozen=True)
class Server:
    """The state of one server."""

    id: NodeId
    term: Round = 0
    voted_for: NodeId | None = None
    log: Log = ()
    commit: int = 0
    role: Role = "follower"
    votes: frozenset[NodeId] = frozenset()
    denials: frozenset[NodeId] = frozenset()
    acks: frozenset[NodeId] = frozenset()


@dataclass(frozen=True)
class NaiveRaft(Protocol[Server, Message]):
    """Leader election, replication and commitment, with a method for each rule."""

    nodes: tuple[NodeId, ...]

    # Rules.

    def may_time_out(self, server: Server) -> bool:
        """Only followers and candidates have an election timeout (§5.2)."""
        return server.role != "leader"

    def peers_to_ask(self, server: Server) -> tuple[NodeId, ...]:
        """Request every vote at the start, before any response has arrived (§5.2)."""
        return self.others(server.id) if server.votes | server.denials == {server.id} else ()

    def is_up_to_date(self, theirs: Log, ours: Log) -> bool:
        """Compare logs by their last terms, then by their lengths (§5.4.1)."""
        return (theirs[-1:], len(theirs)) >= (ours[-1:], len(ours))

    def counts(self, server: Server, vote: Vote) -> bool:
        """A vote is valid only in the election that requested it (§5.2)."""
        return server.role == "candidate" and vote.term == server.term

    def on_denial(self, server: Server, voter: NodeId) -> Step[Server]:
        """Keep waiting: only the randomized timeout starts another election (§5.2)."""
        return self.tally(replace(server, denials=server.denials | {voter}))

    def wins(self, server: Server) -> bool:
        """A candidate wins as soon as a majority has voted for it (§5.2)."""
        return 2 * len(server.votes) > len(self.nodes)

    def enter_term(self, server: Server, term: Round) -> Server:
        """Enter a term as a follower, without votes or acknowledgements (§5.1, Figure 2)."""
        return Server(server.id, term, log=server.log, commit=server.commit)

    def follower_commit(self, server: Server, index: int) -> int:
        """Adopt the leader's commit index only if the log matches the leader's (Figure 2)."""
        return index if server.log[-1:] == (server.term,) else server.commit

    def durable(self, server: Server) -> Server:
        """The term, the vote and the log survive a crash (Figure 2)."""
        return Server(server.id, server.term, server.voted_for, server.log)

    # Handlers.

    def start(self, node: NodeId) -> Step[Server]:
        return Step(Server(node))

    def recover(self, node: NodeId, record: object) -> Step[Server]:
        return Step(record if isinstance(record, Server) else Server(node))

    def timers(self, state: Server) -> tuple[str, ...]:
        election = ("election",) if self.may_time_out(state) else ()
        return (*election, "heartbeat") if state.role == "leader" else election

    def fire(self, state: Server, timer: object) -> Step[Server]:
        if timer == "heartbeat":
            return Step(state, broadcast(self.others(state.id), Replicate(state.term, state.log)))
        return self.persist_first(state, self.campaign(state))

    def receive(self, state: Server, source: NodeId, message: Message) -> Step[Server] | None:
        server = self.enter_term(state, message.term) if message.term > state.term else state
        result = self.handle(server, source, message)
        return None if result is None else self.persist_first(state, result)

    def handle(self, server: Server, source: NodeId, message: Message) -> Step[Server] | None:
        """Handle a message; the pattern ``server.term`` matches only the current term."""
        match message:
            case RequestVote(server.term, log):
                granted = server.voted_for in (None, source) and self.is_up_to_date(log, server.log)
                server = replace(server, voted_for=source) if granted else server
                return Step(server, (Send(source, Vote(server.term, granted)),))
            case Vote(granted=True) if self.counts(server, message):
                return self.tally(replace(server, votes=server.votes | {source}))
            case Vote(granted=False) if self.counts(server, message):
                return self.on_denial(server, source)
            case Replicate(server.term, log):
                server = replace(server, role="follower", log=log)
                return Step(server, (Send(source, Ack(server.term)),))
            case Ack(server.term) if server.role == "leader" and server.commit < len(server.log):
                return self.count_ack(server, source)
            case Commit(server.term, index):
                return Step(replace(server, commit=self.follower_commit(server, index)))
            case _:
                return None

    def campaign(self, server: Server) -> Step[Server]:
        """Start an election in the next term."""
        server = self.enter_term(server, server.term + 1)
        votes = frozenset({server.id})
        return self.tally(replace(server, role="candidate", voted_for=server.id, votes=votes))

    def tally(self, server: Server) -> Step[Server]:
        """Request votes until the election is won; then lead, and append an entry."""
        if not self.wins(server):
            request = RequestVote(server.term, server.log)
            return Step(server, broadcast(self.peers_to_ask(server), request))
        leader = replace(server, role="leader", log=(*server.log, server.term))
        return self.count_ack(leader, leader.id)

    def count_ack(self, leader: Server, source: NodeId) -> Step[Server]:
        """Commit the log once a majority stores it."""
        leader = replace(leader, acks=leader.acks | {source})
        if 2 * len(leader.acks) <= len(self.nodes):
            return Step(leader)
        leader = replace(leader, commit=len(leader.log))
        return Step(leader, broadcast(self.others(leader.id), Commit(leader.term, leader.commit)))

    def persist_first(self, before: Server, result: Step[Server]) -> Step[Server]:
        """Write any change of the durable state before a message leaves."""
        record = self.durable(result.state)
        if record == self.durable(before):
            return result
        return Step(result.state, (Persist(record), *result.effects))


# --- mistakes ---------------------------------------------------------------------------------


class AssumesVotes(NaiveRaft):
    """A candidate takes its peers' votes for granted."""

    def wins(self, server: Server) -> bool:
        return True


class WinsWithHalf(NaiveRaft):
    """Exactly half of the votes elect a leader, although two halves need not intersect."""

    def wins(self, server: Server) -> bool:
        return 2 * len(server.votes) >= len(self.nodes)


class CountsDenials(NaiveRaft):
    """Every response counts as a vote."""

    def wins(self, server: Server) -> bool:
        return 2 * len(server.votes | server.denials) > len(self.nodes)


class CountsStaleVotes(NaiveRaft):
    """A vote counts although the term has changed since it was requested."""

    def counts(self, server: Server, vote: Vote) -> bool:
        return server.role == "candidate"


class NeverStepsDown(NaiveRaft):
    """A server adopts a higher term, but keeps its role."""

    def enter_term(self, server: Server, term: Round) -> Server:
        return replace(super().enter_term(server, term), role=server.role)


class PersistsNothing(NaiveRaft):
    """All state is in memory."""

    def durable(self, server: Server) -> Server:
        return Server(server.id)


class ForgetsVote(NaiveRaft):
    """The term and the log are on disk, but the vote is not."""

    def durable(self, server: Server) -> Server:
        return Server(server.id, server.term, log=server.log)


class IgnoresLogs(NaiveRaft):
    """A voter does not look at the candidate's log."""

    def is_up_to_date(self, theirs: Log, ours: Log) -> bool:
        return True


class CommitsOwnLog(NaiveRaft):
    """A follower applies the leader's commit index to whatever log it has."""

    def follower_commit(self, server: Server, index: int) -> int:
        return len(server.log[:index])


class KeepsAcks(NaiveRaft):
    """A re-elected leader still counts the acknowledgements of its earlier term."""

    def enter_term(self, server: Server, term: Round) -> Server:
        return replace(super().enter_term(server, term), acks=server.acks)


class LeaderTimesOut(NaiveRaft):
    """The election timer keeps running on the leader."""

    def may_time_out(self, server: Server) -> bool:
        return True


class AsksInTurn(NaiveRaft):
    """A candidate waits for each peer's response before it asks the next."""

    def peers_to_ask(self, server: Server) -> tuple[NodeId, ...]:
        return tuple(node for node in self.nodes if node not in server.votes | server.denials)[:1]


class WaitsForAll(NaiveRaft):
    """A candidate counts the votes only when every peer has responded."""

    def wins(self, server: Server) -> bool:
        return server.votes | server.denials == set(self.nodes) and super().wins(server)


class RetriesAtOnce(NaiveRaft):
    """A candidate that is denied a vote starts the next election immediately."""

    def on_denial(self, server: Server, voter: NodeId) -> Step[Server]:
        return self.campaign(server)


MISTAKES = {mistake.__name__: mistake for mistake in NaiveRaft.__subclasses__()}


# --- properties -------------------------------------------------------------------------------


@dataclass(frozen=True)
class Observed:
    """What properties see of a server."""

    role: Role
    term: Round
    log: Log
    committed: Log

    def stores(self, prefix: Log) -> bool:
        """Return whether the log starts with ``prefix``."""
        return self.log[: len(prefix)] == prefix


@always(Subject.PAIR)
def election_safety(one: Observed, other: Observed) -> bool:
    """No two servers lead the same term."""
    return not (one.term == other.term and one.role == other.role == "leader")


@always(Subject.PAIR)
def leader_completeness(one: Observed, other: Observed) -> bool:
    """A leader stores every entry that a server in an earlier term has committed."""
    return one.role != "leader" or one.term <= other.term or one.stores(other.committed)


@always(Subject.NODES)
def durability(servers: tuple[Observed | None, ...]) -> bool:
    """A majority stores every committed entry, counting the servers that are down."""
    up = [server for server in servers if server]
    return all(
        2 * sum(not other.stores(one.committed) for other in up) < len(servers) for one in up
    )


@step(Subject.NODE)
def leader_stability(before: Observed | None, after: Observed | None) -> bool:
    """A leader does not start an election."""
    return not (before and after and before.role == "leader" and after.role == "candidate")


@reachable(Subject.NODE)
def some_commit(server: Observed) -> bool:
    """A leader is elected and commits an entry."""
    return bool(server.committed)


@eventually(Subject.NODES)
def election_ends(servers: tuple[Observed | None, ...]) -> bool:
    """Some server becomes leader."""
    return any(server and server.role == "leader" for server in servers)


SAFETY = election_safety, leader_completeness, durability, leader_stability


def model(
    *,
    mistake: str | None = None,
    nodes: Annotated[int, Vary(3, 2, 4, 5)] = 3,
    terms: Annotated[int, Vary(1, 2, 3, 4)] = 2,
    crashes: Annotated[int, Vary(0, 1, 2)] = 0,
    isolated: bool = False,
    liveness: bool = False,
) -> Model:
    """NaiveRaft, or its subclass named ``mistake``, on ``nodes`` servers for ``terms`` terms.

    With ``isolated``, the first server is unreachable. With ``liveness``, a leader must be elected
    after the global stabilization time (GST).
    """
    if mistake and mistake not in MISTAKES:
        raise ValueError(f"unknown mistake {mistake!r}; choose from {', '.join(MISTAKES)}")
    first, *rest = names = node_ids(nodes)
    cut = tuple((first, node) for node in rest if isolated)
    safety = Model(
        name="naive-raft",
        protocol=MISTAKES[mistake](names) if mistake else NaiveRaft(names),
        properties=(*SAFETY, some_commit),
        network=Network(delivery=Delivery.DUPLICATING, partitioned=cut),
        faults=Faults(crashes=crashes),
        bounds=(Bound(f"terms <= {terms}", lambda server: server.term <= terms),),
        observe=lambda s: Observed(s.role, s.term, s.log, s.log[: s.commit]),
        symmetry=() if isolated else (names,),
    )
    if not liveness:
        return safety
    rounds = UnboundedRounds(current=lambda server: server.term, max_gap=terms + 1)
    return after_gst(
        safety,
        election_ends,
        election_timers=("election",),
        heartbeats=lambda server, _, message: (
            isinstance(message, Replicate) and message.term == server.term
        ),
        rounds=rounds,
    )
