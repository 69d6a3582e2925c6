"""The safekeeper protocol, with which Neon replicates the write-ahead log of Postgres.

A proposer has no disk. It wins a term with the votes of a majority of acceptors, adopts the most
recent of their logs, and appends to it. Unlike in Raft, a log records where each term begins, so a
term takes effect without an entry. As in Raft, counting copies must not commit an earlier term:

    paxiom check examples/consensus/safekeepers.py --proposers 1 --terms 4 --counts-old-entries

Source: https://github.com/neondatabase/neon, docs/safekeeper-protocol.md and safekeeper/spec/.
docs/checking/large-searches.md shows how this model was made small enough to exhaust.
"""

from dataclasses import dataclass, replace
from typing import Annotated, NamedTuple

from frozendict import frozendict

from paxiom import (
    Bound,
    Decide,
    Emitted,
    Model,
    Monitor,
    MonitorEvent,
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

Starts = tuple[tuple[int, int], ...]  # each term, with the length of the log when it began


class Log(NamedTuple):
    """Entries, each of which is just its term, and the starts of terms."""

    starts: Starts = ((0, 0),)
    entries: tuple[int, ...] = ()

    def reached(self) -> Log:
        """Return the log without the terms that begin beyond its end."""
        return Log(
            tuple(start for start in self.starts if start[1] <= len(self.entries)), self.entries
        )

    def rank(self) -> tuple[int, int]:
        """Order logs by the last term that they have reached, and then by length."""
        return self.reached().starts[-1][0], len(self.entries)

    def following(self, starts: Starts) -> Log:
        """Adopt the starts of a proposer, and drop the entries after the last common term."""
        own = self.reached().starts
        common = sum(ours == theirs for ours, theirs in zip(own, starts, strict=False))
        ends = [terms[common][1] for terms in (own, starts) if common < len(terms)]
        return Log(starts, self.entries[: min([len(self.entries), *ends])])


@dataclass(frozen=True)
class RequestVote:
    """A proposer begins a term."""

    term: int


@dataclass(frozen=True)
class Vote:
    """An acceptor enters the term, and reports its log."""

    term: int
    log: Log


@dataclass(frozen=True)
class Elected:
    """The winner announces where each term of its log begins."""

    term: int
    starts: Starts


@dataclass(frozen=True)
class Append:
    """The next entry for an acceptor."""

    term: int
    index: int
    entry: int


@dataclass(frozen=True)
class Flushed:
    """An acceptor has this much of the proposer's log."""

    term: int
    length: int


Message = RequestVote | Vote | Elected | Append | Flushed


@dataclass(frozen=True)
class Keeper:
    """The state of an acceptor, all of which is on its disk."""

    term: int = 0
    log: Log = Log()  # noqa: RUF009 - a tuple


@dataclass(frozen=True)
class Acceptor(Protocol[Keeper, Message]):
    """Votes once in each term, and copies the log of that term's proposer."""

    nodes: tuple[NodeId, ...]

    def start(self, node: NodeId) -> Step[Keeper]:
        return Step(Keeper())

    def receive(self, state: Keeper, source: NodeId, message: Message) -> Step[Keeper] | None:
        term = message.term
        log = state.log
        match message:
            case RequestVote() if term > state.term:
                return Step(Keeper(term, log), (Send(source, Vote(term, log.reached())),))
            case Elected(starts=starts) if term >= state.term:
                log = log.following(starts)
            case Append(state.term, index, entry) if index == len(log.entries):
                log = Log(log.starts, (*log.entries, entry))
            case _:
                return None
        return Step(Keeper(term, log), (Send(source, Flushed(term, len(log.entries))),))


@dataclass(frozen=True)
class Writer:
    """The state of a proposer, which has a ``log`` once it is elected."""

    term: int = 0
    votes: frozendict[NodeId, Log] = frozendict()
    log: Log | None = None
    flushed: frozendict[NodeId, int] = frozendict()  # the length of each acceptor's copy
    commit: int = 0


@dataclass(frozen=True)
class Proposer(Protocol[Writer, Message]):
    """Restarts in a new term at any time, and writes entries once it is elected."""

    nodes: tuple[NodeId, ...]
    acceptors: tuple[NodeId, ...]
    counts_old_entries: bool
    keeps_votes: bool

    def may_commit(self, log: Log, length: int) -> bool:
        """Commit nothing until a majority has reached the start of this term."""
        return self.counts_old_entries or length >= log.starts[-1][1]

    def start(self, node: NodeId) -> Step[Writer]:
        return Step(Writer())

    def timers(self, state: Writer) -> tuple[str, ...]:
        return ("restart", "write") if state.log else ("restart",)

    def fire(self, state: Writer, timer: str) -> Step[Writer]:
        if timer == "restart" or state.log is None:
            term = state.term + 1
            return Step(Writer(term), broadcast(self.acceptors, RequestVote(term)))
        starts, entries = state.log
        waiting = [node for node, length in state.flushed.items() if length == len(entries)]
        sends = broadcast(waiting, Append(state.term, len(entries), state.term))
        return Step(replace(state, log=Log(starts, (*entries, state.term))), sends)

    def receive(self, state: Writer, source: NodeId, message: Message) -> Step[Writer] | None:
        match message:
            case Vote(state.term, log) if state.log is None:
                return self.on_vote(replace(state, votes=state.votes.set(source, log)))
            case Flushed(state.term, length) if state.log:
                state = replace(state, flushed=state.flushed.set(source, length))
                return self.on_flushed(state, source)
            case _:
                return None

    def on_vote(self, state: Writer) -> Step[Writer]:
        if 2 * len(state.votes) <= len(self.acceptors):
            return Step(state)
        starts, entries = max(state.votes.values(), key=Log.rank)
        log = Log((*starts, (state.term, len(entries))), entries)
        votes = state.votes if self.keeps_votes else frozendict()  # they are never read again
        sends = broadcast(self.acceptors, Elected(state.term, log.starts))
        return Step(replace(state, votes=votes, log=log), sends)

    def on_flushed(self, state: Writer, source: NodeId) -> Step[Writer]:
        assert state.log
        entries = state.log.entries
        index = state.flushed[source]
        sends: list[Send] = []
        if index < len(entries):
            sends.append(Send(source, Append(state.term, index, entries[index])))
        lengths = sorted(state.flushed.get(node, 0) for node in self.acceptors)
        commit = lengths[(len(lengths) - 1) // 2]  # what a majority has
        if commit > state.commit and self.may_commit(state.log, commit):
            return Step(replace(state, commit=commit), (Decide(entries[:commit]), *sends))
        return Step(state, tuple(sends))


Committed = frozenset[tuple[int, int]]  # each entry with its index


class Commits(Monitor[Committed]):
    """Records every entry that a proposer has committed."""

    def initial(self) -> Committed:
        return frozenset()

    def watches(self, event: MonitorEvent) -> bool:
        return isinstance(event, Emitted) and isinstance(event.effect, Decide)

    def record(self, history: Committed, event: Emitted) -> Committed:
        assert isinstance(event.effect, Decide)
        return history | set(enumerate(event.effect.value))


@always(Subject.HISTORY)
def agreement(committed: Committed) -> bool:
    """No two different entries are committed at one index."""
    return len(dict(committed)) == len(committed)


@reachable(Subject.HISTORY)
def some_commit(committed: Committed) -> bool:
    """An entry is committed."""
    return bool(committed)


def model(
    *,
    proposers: Annotated[int, Vary(1, 2)] = 2,
    terms: Annotated[int, Vary(2, 3, 4)] = 2,
    entries: Annotated[int, Vary(1, 2, 3)] = 2,
    counts_old_entries: bool = False,
    keeps_votes: bool = False,
) -> Model:
    """Return the protocol on three acceptors, with bounds on the terms and on the log.

    Args:
        proposers: The number of proposers.
        terms: The highest term.
        entries: The length of the longest log.
        counts_old_entries: The flaw: a proposer commits whatever a majority has.
        keeps_votes: An elected proposer keeps its votes, which only multiplies the states.
    """
    writers = tuple(NodeId(f"p{number + 1}") for number in range(proposers))
    keepers = NodeId("a1"), NodeId("a2"), NodeId("a3")

    def has_short_log(state: Writer) -> bool:
        return state.log is None or len(state.log.entries) <= entries

    return Model(
        name="safekeepers",
        protocol=Roles(
            proposer=Proposer(writers, keepers, counts_old_entries, keeps_votes),
            acceptor=Acceptor(keepers),
        ),
        properties=(agreement, some_commit),
        monitor=Commits(),
        bounds=(
            Bound(f"terms <= {terms}", lambda state: state.term <= terms, role="proposer"),
            Bound(f"entries <= {entries}", has_short_log, role="proposer"),
        ),
        symmetry=("proposer", "acceptor"),
    )
