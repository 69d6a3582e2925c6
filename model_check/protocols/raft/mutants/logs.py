"""Mutants of Raft that affect replication, commitment and the persistence of logs.

The ``note`` of a mutant derives the length of its counterexample by hand. An election takes three
steps: the candidate times out, one server votes, and the candidate counts that vote. A follower
stores an entry in one step, and the leader commits it in another, when the response arrives.
"""

from collections.abc import Hashable
from dataclasses import replace
from itertools import takewhile

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Apply, Effect, Send, Step
from paxiom.impl.raft import (
    AppendEntries,
    AppendEntriesResponse,
    Entry,
    Leader,
    Log,
    Message,
    Peer,
    Raft,
    Server,
    Stable,
    Timer,
    term_at,
)
from paxiom.impl.raft.core import with_log
from paxiom.model_check.model.environment import Delivery, Faults, Network
from paxiom.model_check.protocols.bug import Bugs
from paxiom.model_check.protocols.parameters import LOW_CAPACITY
from paxiom.model_check.protocols.raft.model import raft
from paxiom.model_check.protocols.raft.mutants.elections import CRASH, NO_FAULT

Effects = tuple[Effect, ...]
IN_ORDER = Network(delivery=Delivery.FIFO, capacity=2)
ONE_ENTRY = {"nodes": 2, "terms": 1, "max_log": 1}
ONE_COMMAND = {**ONE_ENTRY, "noop": False, "requests": 1}
RESTART = {**ONE_ENTRY, "requests": 1, "noop": True, "faults": CRASH}
FIGURE_8 = {"nodes": 3, "max_log": 2, "batch": 1, "network": LOW_CAPACITY}
OLD_LOGS = {**ONE_COMMAND, "nodes": 3, "terms": 2}
STALE_TAIL = {"nodes": 3, "terms": 2, "max_log": 1}
SHORT_MESSAGES = {"nodes": 3, "terms": 1, "max_log": 2, "requests": 1, "batch": 1}
THREE_TERMS = {"nodes": 2, "terms": 3, "max_log": 2}
FAR_BEHIND = {**THREE_TERMS, "noop": False, "requests": 2}
ONLY_VIOLATION = "No other property is violated within these bounds."

bugs = Bugs(
    raft,
    base={"max_log": 2, "requests": 0, "faults": Faults()},
    omitted={
        "R28": "A leader fails to step down. Without leases, that affects only liveness.",
        "R30": "The report combines two bugs. One is R29; the other needs reads and a persisted "
        "commit index.",
    },
)


def resumed(protocol: Raft, node: NodeId, stable: Stable, log: Log) -> Server:
    """Return a restarted server, which resumes leading with ``log`` if it was the leader.

    The cluster must have two nodes. A node that has voted for itself and has an entry of its
    current term must then have been the leader of that term.
    """
    if stable.vote != node or term_at(stable.log, len(stable.log)) != stable.term:
        return Server(node, stable)
    peers = {Peer(other, len(log) + 1) for other in protocol.nodes if other != node}
    return Server(node, replace(stable, log=log), Leader(frozenset(peers)))


def is_response(effect: Effect) -> bool:
    """Return whether ``effect`` sends an AppendEntriesResponse."""
    return isinstance(effect, Send) and isinstance(effect.message, AppendEntriesResponse)


@bugs.add(
    "R01",
    violates="leader completeness",
    length=26,
    found_at={**FIGURE_8, "terms": 4},
    missed_at={"terms": 3},
    source="logcabin#44; PySyncObj#169; async-raft#108; canonical/raft#220; nats-server#7955",
    note="The trace has 18 steps, plus 8 more whose only purpose is to keep the network within its "
    "capacity. With larger batches, the new leader's no-op is sent together with the old entry, "
    "and committing both is then correct.",
)
class CommitsOldTerms(Raft):
    """A leader commits entries of earlier terms by counting replicas (RAFT Figure 8)."""

    def is_of_current_term(self, server: Server, index: int) -> bool:
        return True


@bugs.add(
    "R13b",
    violates="durability",
    length=6,
    found_at={**ONE_ENTRY, "faults": CRASH},
    missed_at={"faults": NO_FAULT},
    source="a classic error",
    note="A leader is elected (3 steps). A follower acknowledges an entry and crashes before "
    "persisting it, the leader commits the entry, and the follower recovers (3). R13 is the "
    "same bug for votes.",
)
class AcknowledgesBeforePersisting(Raft):
    """A follower acknowledges entries before it persists them."""

    def order_effects(self, durable: Effects, others: Effects) -> Effects:
        return (*sorted((*durable, *others), key=lambda each: not is_response(each)),)


@bugs.add(
    "R02",
    violates="a leader commits its log",
    length=12,
    found_at={"nodes": 2, "terms": 2, "max_log": 2, "liveness": True},
    missed_at={"terms": 1},
    source="zhebrak/raftos#30",
    note="The second leader holds an entry from the first leader's term, which it may commit only "
    "together with an entry of its own term. Its commit index never passes the old entry, "
    "and it sends heartbeats forever.",
)
class StopsAtOldTerms(Raft):
    """A leader stops advancing its commit index at the first entry of an earlier term."""

    def advance_commit_index(self, server: Server) -> Server:
        assert isinstance(server.role, Leader)
        uncommitted, peers = range(server.commit + 1, server.last_index + 1), server.role.peers
        committable = takewhile(lambda index: self.may_commit(server, peers, index), uncommitted)
        return replace(server, commit=max((server.commit, *committable)))


@bugs.survivor("R14b", found_at={**RESTART, "max_log": 2}, source="part of KAFKA-10527")
class ResumesLeading(Raft):
    """A leader that restarts continues to lead its term."""

    def after_restart(self, node: NodeId, stable: Stable) -> Server:
        return resumed(self, node, stable, stable.log)


@bugs.add(
    "R14",
    violates="log matching",
    length=7,
    found_at=RESTART,
    missed_at={"faults": NO_FAULT},
    source="KAFKA-10527 (apache/kafka#9348)",
    note="A leader is elected (3 steps), and a follower stores its entry (1). The leader crashes, "
    "recovers without the entry, and appends a client request at the same index (3). "
    "Resuming with an intact log is safe: see R14b.",
)
class ResumesWithoutTail(Raft):
    """A leader that restarts without the end of its log continues to lead its term."""

    def after_restart(self, node: NodeId, stable: Stable) -> Server:
        return resumed(self, node, stable, stable.log[:-1])


@bugs.add(
    "R15",
    violates="log matching",
    length=8,
    found_at=OLD_LOGS,
    missed_at={"nodes": 2},
    source="hashicorp/raft#695; camunda/camunda#5360",
    note="The entry that is about to be appended is a no-op.",
)
class AppendsWithNewTermWhenDeposed(Raft):
    """A deposed leader appends a pending entry with the new term instead of its own."""

    def receive(self, state: Server, source: NodeId, message: Message) -> Step[Server] | None:
        if isinstance(state.role, Leader) and self.is_deposed_by(state, message.term):
            state = with_log(state, (*state.log, Entry(message.term)))
        return super().receive(state, source, message)


@bugs.add(
    "R18",
    violates="durability",
    length=7,
    found_at=ONE_COMMAND,
    missed_at={"network": IN_ORDER},
    source="ktoso/akka-raft#66; zhebrak/raftos#26; willemt/raft#37; microsoft/CCF#5991, #6016",
    note="A leader is elected and commits a client's entry. A delayed heartbeat then deletes the "
    "entry from the follower's log.",
)
class AlwaysTruncates(Raft):
    """A follower deletes all entries after those of a message, even without a conflict."""

    def merge(self, log: Log, append: AppendEntries) -> Log:
        return log[: append.prev_index] + append.entries


@bugs.survivor("Figure2", found_at=STALE_TAIL, source="RAFT Figure 2: heartbeats are empty")
class EmptyHeartbeats(Raft):
    """Raft with the empty heartbeats of Figure 2.

    Lost entries are not resent until a peer rejects a heartbeat.
    """

    def fire(self, state: Server, timer: Hashable) -> Step[Server]:
        if timer is not Timer.HEARTBEAT:
            return super().fire(state, timer)
        appends = ((send.to, send.message) for send in self.replicate(state))
        beats = ((to, replace(m, entries=())) for to, m in appends if isinstance(m, AppendEntries))
        return Step(state, tuple(Send(to, beat) for to, beat in beats))


@bugs.add(
    "R19",
    violates="state machine safety",
    length=10,
    found_at=STALE_TAIL,
    missed_at={"terms": 1},
    source="copycat#265; scylladb#9965; rabbitmq/ra#508; etcd#1203",
    note="The bug needs empty heartbeats. If a heartbeat carries the entries that a follower is "
    "missing, the follower deletes its stale entries before it advances its commit index.",
)
class CommitsToEndOfLog(EmptyHeartbeats):
    """A follower commits up to the end of its log, not up to the last new entry."""

    def follower_commit_index(self, server: Server, append: AppendEntries) -> int:
        return max(server.commit, min(append.commit, server.last_index))


@bugs.add(
    "R20",
    violates="commit within log",
    length=10,
    found_at=SHORT_MESSAGES,
    missed_at={"batch": 2},
    source="camunda/camunda#30354; eliben/raft#19 asks why it matters",
    note="A follower has received one of two entries when it learns that both are committed.",
)
class TrustsLeaderCommit(Raft):
    """A follower adopts the leader's commit index without checking its own log."""

    def follower_commit_index(self, server: Server, append: AppendEntries) -> int:
        return max(server.commit, append.commit)


@bugs.add(
    "R21",
    violates="monotone commit",
    length=8,
    found_at=ONE_ENTRY,
    missed_at={"network": IN_ORDER},
    source="bakwc/PySyncObj#166, found by SandTable (EuroSys 2024)",
    note="A leader is elected (3 steps) and commits an entry (2). A heartbeat delivers the new "
    "commit index (2), and then an older message arrives (1). No other property is violated.",
)
class CommitDecreases(Raft):
    """A late message decreases a follower's commit index."""

    def follower_commit_index(self, server: Server, append: AppendEntries) -> int:
        return min(append.commit, self.acknowledged_index(server.log, append))


@bugs.add(
    "R22",
    violates="monotone match",
    length=8,
    found_at=ONE_COMMAND,
    missed_at={"network": IN_ORDER},
    source="zhebrak/raftos#25; bakwc/PySyncObj#167; found by SandTable (EuroSys 2024)",
    note=ONLY_VIOLATION,
)
class MatchDecreases(Raft):
    """A late response decreases a peer's match index."""

    def after_success(self, peer: Peer, index: int) -> Peer:
        return replace(peer, match=index, next=max(peer.next, index + 1))


@bugs.add(
    "R23",
    violates="next above match",
    length=5,
    found_at=ONE_ENTRY,
    missed_at={"nodes": 1},
    source="bakwc/PySyncObj#167; WRaft#7; found by SandTable (EuroSys 2024)",
    note=f"A leader is elected and commits an entry. {ONLY_VIOLATION}",
)
class NextStaysBehind(Raft):
    """A response increases a peer's match index, but not its next index."""

    def after_success(self, peer: Peer, index: int) -> Peer:
        return replace(peer, match=max(peer.match, index))


@bugs.add(
    "R24",
    violates="durability",
    length=10,
    found_at=OLD_LOGS,
    missed_at={"terms": 1},
    source="microsoft/CCF#6001, #6016",
    note="The bug is masked if a new leader appends a no-op, because the leader's first message "
    "then deletes the stale entries.",
)
class AcknowledgesFullLog(Raft):
    """A follower acknowledges its entire log, not only what the message covers."""

    def acknowledged_index(self, log: Log, append: AppendEntries) -> int:
        return len(log)


@bugs.add(
    "R25",
    violates="next above match",
    length=10,
    found_at=THREE_TERMS,
    missed_at={"terms": 2},
    source="microsoft/CCF#5927, #5991",
    note=f"{ONLY_VIOLATION} If this bug is combined with R18, resending the entries causes data "
    "loss.",
)
class RejectionRewinds(Raft):
    """A late rejection decreases a peer's next index to its match index."""

    def after_rejection(self, peer: Peer, index: int) -> Peer:
        return replace(peer, next=min(peer.next, index))


@bugs.survivor("NoHint", found_at=FAR_BEHIND, source="RAFT §5.3: the hint is an optimization")
class RejectsWithoutHint(Raft):
    """A follower sends no conflict hint, so the leader backs up one entry per round trip."""

    def conflict_hint(self, server: Server, append: AppendEntries) -> int:
        return append.prev_index


@bugs.add(
    "R26",
    violates="leader completeness",
    length=8,
    found_at={**ONE_ENTRY, "terms": 2},
    missed_at={"terms": 1},
    source="microsoft/CCF#5674, #5676",
    note="A leader is elected (3 steps) and commits an entry (2). The follower, which does not "
    "yet know that the entry is committed, is then elected (3).",
)
class KeepsOnlyCommitted(Raft):
    """A new leader deletes entries that it does not know to be committed."""

    def log_at_election(self, server: Server) -> Log:
        return super().log_at_election(with_log(server, server.log[: server.commit]))


@bugs.add(
    "R27",
    violates="durability",
    length=10,
    found_at=THREE_TERMS,
    missed_at={"terms": 2},
    source="oxia-db/oxia#1239",
)
class AcceptsGapWhenEmpty(Raft):
    """A follower with an empty log accepts any entries."""

    def has_previous_entry(self, log: Log, append: AppendEntries) -> bool:
        return not log or super().has_previous_entry(log, append)


@bugs.add(
    "R29",
    violates="durability",
    length=2,
    found_at={**ONE_ENTRY, "nodes": 1, "faults": CRASH},
    missed_at={"faults": NO_FAULT},
    source="etcd#14370; for followers etcd-io/raft#105",
    note="The only node elects itself, applies its no-op, crashes and recovers.",
)
class AppliesBeforePersisting(Raft):
    """A server applies entries and responds to clients before it persists them."""

    def order_effects(self, durable: Effects, others: Effects) -> Effects:
        return (*sorted((*durable, *others), key=lambda each: not isinstance(each, Apply)),)
