"""Reads for Raft that are not written into the log: ReadIndex, also for followers.

Source: Diego Ongaro, "Consensus: Bridging Theory and Practice", PhD thesis, Stanford, 2014, section
6.4 (cited as OD).

A read must see all that was answered before it was asked. A leader may lack some of that: because
there is a later leader, or because this one does not know yet what is committed. So it notes how
far its state machine has to be, and has a quorum confirm that it still leads. When both is so, it
answers. The log and the disk have no part in that.

Why it is linearizable: a server that confirms a round is still in the leader's term. So no later
leader could have committed anything when the round began. And an entry that an earlier leader has
committed is in the log of this one, before the first of its own.

Departures. A leader that has committed nothing in its term does not wait for that: it has the read
wait for the whole log. Rounds are messages of their own, not heartbeats. Each has a number: a late
confirmation would otherwise count for a later read.
"""

from collections.abc import Hashable
from dataclasses import dataclass, replace
from typing import Any, ClassVar

from paxiom.impl.names import NodeId, Round
from paxiom.impl.protocol import Effect, Reply, Send, Step
from paxiom.impl.raft import core
from paxiom.impl.raft.core import Leader, Raft, RequestVote, Server, Timer

# --- messages ---------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Confirm:
    """Leader to all: the question whether there is a later leader, in the round ``number``."""

    term: Round
    number: int


@dataclass(frozen=True, slots=True)
class Confirmed:
    """The answer to Confirm: a later term says that there may be one."""

    term: Round
    number: int


@dataclass(frozen=True, slots=True)
class ReadIndex:
    """Follower to leader: the question what its read ``number`` has to see."""

    term: Round
    number: int


@dataclass(frozen=True, slots=True)
class ReadIndexResponse:
    """The answer to ReadIndex: all up to ``index``."""

    term: Round
    number: int
    index: int


Message = core.Message | Confirm | Confirmed


# --- state ------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class PendingRead:
    """A read to be answered when round ``number`` is confirmed, and all up to ``index`` applied.

    A follower does not know the index at first.
    """

    command: Hashable
    number: int
    index: int | None = None


@dataclass(frozen=True)
class ReadServer(Server):
    """One server; as a leader, it has begun so many ``rounds`` for the ``reads`` that wait.

    ``confirmed`` has the last round that each server has confirmed.
    """

    rounds: int = 0
    confirmed: frozenset[tuple[NodeId, int]] = frozenset()
    reads: tuple[PendingRead, ...] = ()


# --- the protocol -----------------------------------------------------------------------------


@dataclass(frozen=True, kw_only=True)  # no slots: they make a new class, which super() misses
class ReadIndexRaft(Raft):
    """Raft whose leaders answer reads from their own state, when that is known to be the latest."""

    state: ClassVar[type[Server]] = ReadServer

    # Rules.

    def read_index(self, server: Server) -> int:
        """Read what is committed: before a commit in this term, perhaps the whole log (OD §6.4)."""
        committed = self.is_of_current_term(server, server.commit)
        return server.commit if committed else server.last_index

    def is_confirmed(self, server: ReadServer, read: PendingRead) -> bool:
        """A quorum has confirmed this round, or a later one, since the read was asked (OD §6.4)."""
        loyal = {node for node, number in server.confirmed if number >= read.number}
        return self.quorum_of(server).is_quorum({server.id, *loyal})

    def is_applied(self, server: Server, read: PendingRead) -> bool:
        """The state machine has applied all that the read must see (OD §6.4)."""
        return read.index is not None and server.applied >= read.index

    # Events.

    def read(self, state: Server, command: Hashable) -> Step[Server] | None:
        """Leader: begin a round for a read; others ignore it."""
        if not isinstance(state.role, Leader):
            return None
        return self.finish_step(state, self.begin(state, command, self.read_index(state)))

    def begin(self, server: Server, command: Hashable, index: int) -> Step[Server]:
        """Leader: have a round confirmed for a read."""
        server = with_read(server, command, index)
        return Step(server, self.ask_to_confirm(server))

    def fire(self, state: Server, timer: Hashable) -> Step[Server]:
        """Repeat the last round with each heartbeat if reads still wait."""
        step = super().fire(state, timer)
        if timer is not Timer.HEARTBEAT or not reading(state).reads:
            return step
        return Step(step.state, (*step.effects, *self.ask_to_confirm(reading(state))))

    def receive(self, state: Server, source: NodeId, message: Message) -> Step[Server] | None:
        """Adopt a higher term, then handle the message."""
        return super().receive(state, source, message)  # type: ignore[arg-type]  # reads its term

    def dispatch(self, server: Server, source: NodeId, message: Any) -> Step[Server] | None:
        """Call the handler of a message."""
        match message:
            case Confirm():
                return self.on_confirm(server, source, message)
            case Confirmed():
                return self.on_confirmed(server, source, message)
            case _:
                return super().dispatch(server, source, message)

    def finish_step(self, before: Server, step: Step[Server]) -> Step[Server]:
        """Answer the reads that need not wait any longer."""
        step = super().finish_step(before, step)
        server = reading(step.state)
        ready = [
            r for r in server.reads if self.is_confirmed(server, r) and self.is_applied(server, r)
        ]
        if not ready:
            return step
        waiting = tuple(each for each in server.reads if each not in ready)
        answers = tuple(self.answer(server, each) for each in ready)
        return Step(replace(server, reads=waiting), (*step.effects, *answers))

    def answer(self, server: Server, read: PendingRead) -> Effect:
        """Have the state machine answer."""
        return Reply(read.command)

    def step_down(self, server: Server) -> Server:
        """Give up the reads that wait: clients ask the next leader."""
        return replace(
            reading(super().step_down(server)), rounds=0, confirmed=frozenset(), reads=()
        )

    # Rounds.

    def ask_to_confirm(self, server: ReadServer) -> tuple[Send, ...]:
        """Ask all whether this server still leads (OD §6.4)."""
        question = Confirm(server.term, server.rounds)
        return tuple(Send(node, question) for node in self.peers_of(server))

    def on_confirm(self, server: Server, source: NodeId, question: Confirm) -> Step[Server]:
        """Follow the leader of the current term, as after a heartbeat; tell others of that term."""
        if question.term == server.term:
            server = self.follow(server, source)
        return Step(server, (Send(source, Confirmed(server.term, question.number)),))

    def on_confirmed(
        self, server: Server, source: NodeId, answer: Confirmed
    ) -> Step[Server] | None:
        """Leader: note the last round that a server has confirmed."""
        if not isinstance(server.role, Leader) or answer.term != server.term:
            return None
        leader = reading(server)
        known = dict(leader.confirmed)
        if answer.number <= known.get(source, 0):
            return None
        known[source] = answer.number
        return Step(replace(leader, confirmed=frozenset(known.items())))


@dataclass(frozen=True, slots=True)
class Question:
    """Stands for a read of another server at the leader, which tells it the index."""

    source: NodeId
    number: int


@dataclass(frozen=True, kw_only=True)  # no slots: they make a new class, which super() misses
class FollowerReadRaft(ReadIndexRaft):
    """Raft whose followers answer reads, too, after they have asked the leader for the index.

    If a message is lost, the answer to a later question does for both; or the client asks again.
    """

    def read(self, state: Server, command: Hashable) -> Step[Server] | None:
        """Follower: ask the leader what a read has to see (OD §6.4)."""
        leader = self.leader_hint(state)
        if leader in (None, state.id):
            return super().read(state, command)
        server = with_read(state, command, None)
        return Step(server, (Send(leader, ReadIndex(server.term, server.rounds)),))

    def is_confirmed(self, server: ReadServer, read: PendingRead) -> bool:
        """The leader has confirmed what it tells a follower."""
        return not isinstance(server.role, Leader) or super().is_confirmed(server, read)

    def is_told(self, read: PendingRead, answer: ReadIndexResponse) -> bool:
        """An answer counts for all reads that were asked before its question."""
        return read.index is None and read.number <= answer.number

    def receive(
        self, state: Server, source: NodeId, message: Message | ReadIndex | ReadIndexResponse
    ) -> Step[Server] | None:
        """Adopt a higher term, then handle the message."""
        return super().receive(state, source, message)  # type: ignore[arg-type]  # reads its term

    def dispatch(self, server: Server, source: NodeId, message: Any) -> Step[Server] | None:
        """Call the handler of a message."""
        if not isinstance(message, ReadIndex | ReadIndexResponse):
            return super().dispatch(server, source, message)
        if message.term != server.term or isinstance(message, ReadIndex) != isinstance(
            server.role, Leader
        ):
            return None
        if isinstance(message, ReadIndex):
            question = Question(source, message.number)
            return self.begin(server, question, self.read_index(server))
        reads = tuple(
            replace(each, index=message.index) if self.is_told(each, message) else each
            for each in reading(server).reads
        )
        return Step(replace(reading(server), reads=reads))

    def answer(self, server: Server, read: PendingRead) -> Effect:
        """Answer the client, or the server that has asked."""
        if not isinstance(read.command, Question):
            return super().answer(server, read)
        assert read.index is not None
        source, number = read.command.source, read.command.number
        return Send(source, ReadIndexResponse(server.term, number, read.index))

    def start_election(
        self, server: Server, request: type[RequestVote] = RequestVote
    ) -> Step[Server]:
        """Give up the reads of a follower."""
        return super().start_election(self.step_down(server), request)


def with_read(server: Server, command: Hashable, index: int | None) -> ReadServer:
    """Return ``server`` with one more read that waits, in a round of its own."""
    before = reading(server)
    read = PendingRead(command, before.rounds + 1, index)
    return replace(before, rounds=read.number, reads=(*before.reads, read))


def reading(server: Server) -> ReadServer:
    """Narrow the type of ``server``."""
    assert isinstance(server, ReadServer), f"{server.id} is no ReadServer"
    return server
