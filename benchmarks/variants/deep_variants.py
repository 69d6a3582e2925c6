"""Held-out variants that break a guarantee only in a large configuration.

Each needs five nodes, four terms (or views, or ballots), or four log entries. The sizes assume the
default quorums, and a rule of the implementation may break earlier. The variants are
model-written, without random testing. Each takes its idea from a public report, but need not be a
bug that any system has had.
"""

# The docstring of a variant describes its methods.
# ruff: noqa: D102

from collections.abc import Hashable
from dataclasses import dataclass, replace
from statistics import multimode

from paxiom.impl.byzantine.hotstuff import Block, HotStuff, Replica
from paxiom.impl.multi_paxos import core as paxos
from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Step
from paxiom.impl.raft import core as raft
from paxiom.impl.raft.membership import Membership
from paxiom.impl.raft.reads import ReadIndexRaft, as_read_server
from paxiom.impl.raft.snapshots import SnapshotRaft
from paxiom.impl.vr import ViewstampedReplication
from paxiom.impl.vr import core as vr
from paxiom.impl.zab import core as zab


class CommitsCommonestMatch(raft.Raft):
    """A leader commits the most common match index instead of the median.

    The leader counts its own log, and takes the lowest index in a tie.

    It needs five nodes and three entries. An index above the lowest wins only if two servers have
    it, and two of at most four meet every majority. Among five, the other three must all differ.
    """

    def is_stored(self, server: raft.Server, peers: frozenset[raft.Peer], index: int) -> bool:
        return index <= min(multimode([server.last_index, *(peer.match for peer in peers)]))


class KeepsConfirmationsWhenDeposed(ReadIndexRaft):
    """A deposed leader resets its round number, but keeps the rounds that peers have confirmed.

    Only the leader's table outlives the term.

    It needs four terms: the server leads in one, is deposed by the second, and leads in the third.
    Its read is stale only if a leader of the fourth has written. A crash would erase the table.
    """

    def step_down(self, server: raft.Server) -> raft.Server:
        follower = as_read_server(super().step_down(server))
        return replace(follower, confirmed=as_read_server(server).confirmed)


class LeavesInheritedJointAtOnce(Membership):
    """A new leader that finds a joint configuration in its log appends the final one at once.

    This is harmless if each change affects one member. Unlike in LeavesJointConsensusEarly, the
    leader that began the change does wait.

    It needs four entries: a no-op, the joint configuration, the next leader's no-op, and the final
    configuration. The change must affect several voters.
    """

    def may_leave_joint(self, server: raft.Server) -> bool:
        if self.has_committed_in_term(server):
            return super().may_leave_joint(server)
        return bool(self.members_of(server).outgoing)


class ExcludesSnapshotReceivers(SnapshotRaft):
    """A leader commits with a majority of the servers that are not waiting for a snapshot.

    It does so in a cluster of any size, with the safeguard that a quorum must remain.

    It needs five nodes. The safeguard leaves at least two copies of an entry, and two of at most
    four servers meet every majority.
    """

    def is_stored(self, server: raft.Server, peers: frozenset[raft.Peer], index: int) -> bool:
        counted = [peer for peer in peers if not self.needs_snapshot(server.log, peer)]
        remaining = {server.id, *(peer.node for peer in counted)}
        copies = 1 + sum(peer.match >= index for peer in counted)
        return self.quorum.is_quorum(remaining) and 2 * copies > len(remaining)


class ComparesVotesWithFirstReport(paxos.MultiPaxos):
    """A new leader compares each reported vote with the first report, not with the best so far.

    It needs five nodes and three ballots. The reports must hold a low baseline, the decided vote
    and an older vote. Among four nodes, two of any three reports have the decided command.
    """

    def votes_in_slot(self, candidate: paxos.Candidate, slot: int) -> paxos.Votes:
        promises = sorted(candidate.promises, key=lambda promise: promise[0])
        reports = [frozenset(vote for vote in votes if vote.slot == slot) for _, votes in promises]
        first = reports[0]
        best = first
        for report in reports[1:]:
            if report and all(new.ballot > old.ballot for new in report for old in first):
                best = report
        return best


class DecidesOnMatchingPromises(paxos.MultiPaxos):
    """A new leader skips phase 2 if a quorum reports the same command, in whichever ballots.

    Learners are correct. The mistake is in a shortcut of phase 1, which only this variant has.

    It needs five ballots. The first and third leave votes for one command, and the second leaves a
    vote for another. The fourth takes the shortcut, and the fifth adopts the vote of the second.
    """

    def become_leader(self, server: paxos.Server, candidate: paxos.Candidate) -> Step[paxos.Server]:
        for slot in sorted(self.slots_to_fill(server, candidate)):
            command = self.command_to_propose(self.votes_in_slot(candidate, slot))
            voters = {
                node
                for node, votes in candidate.promises
                if any(vote.slot == slot and vote.command == command for vote in votes)
            }
            if self.phase2.is_quorum(voters):
                learned = self.learn(server, paxos.Vote(slot, candidate.ballot, command))
                assert learned is not None
                server = learned.state
        return super().become_leader(server, candidate)


class KeepsLogsOfFailedViewChange(ViewstampedReplication):
    """A replica whose view change fails keeps the DoViewChange messages that it has collected.

    The partial quorum is not cleared, so a later view change can complete it.

    It needs five views on three nodes. Only the primary of a view collects logs, so the replica
    that fails to start view 1 cannot use them before view 4.
    """

    def change_view(self, replica: vr.Replica, view: int) -> Step[vr.Replica]:
        step = super().change_view(replica, view)
        if not isinstance(replica.status, vr.ViewChange):
            return step
        status = vr.ViewChange(logs=replica.status.logs)
        return Step(replace(step.state, status=status), step.effects)


class ChecksPrimaryInsteadOfView(ViewstampedReplication):
    """A backup accepts any Prepare from its primary, even one of an earlier or later view.

    It thus goes on replicating from a re-elected primary under the wrong view.

    It needs four views, because the primary of view 0 leads again in view 3. Among two nodes it
    returns earlier, but then both take part in every view change, and no request is dropped.
    """

    def may_prepare(self, replica: vr.Replica, prepare: vr.Prepare) -> bool:
        is_from_primary = self.primary(prepare.view) == self.primary(replica.view)
        return isinstance(replica.status, vr.Normal) and is_from_primary


@dataclass(frozen=True, slots=True)
class SessionServer(zab.Server):
    """A follower knows whom it has ``synced_with``, and a leader keeps the ``old_sessions``."""

    synced_with: NodeId | None = None
    old_sessions: frozenset[zab.Peer] = frozenset()


class _WithSessions(zab.Zab):
    """Zab with a SessionServer, whose fields last until the node adopts a history or crashes."""

    def start(self, node: NodeId) -> Step[zab.Server]:
        return Step(SessionServer(node), super().start(node).effects)

    def recover(self, node: NodeId, record: Hashable) -> Step[zab.Server]:
        server = super().recover(node, record).state
        return Step(SessionServer(node, server.stable, server.role))

    def adopt(self, server: zab.Server, epoch: int, history: zab.History) -> zab.Server:
        assert isinstance(server, SessionServer)
        cleared = replace(server, synced_with=None, old_sessions=frozenset())
        return super().adopt(cleared, epoch, history)


class SkipsTruncationForSameLeader(_WithSessions):
    """A follower that rejoins its last leader keeps its history, and only appends what follows.

    It needs five nodes and three epochs. The second epoch must drop a transaction that both the
    leader and the follower store, so it needs a majority without these two.
    """

    def history_to_adopt(self, server: zab.Server, history: zab.History) -> zab.History:
        assert isinstance(server, SessionServer)
        if server.synced_with != self.leader_hint(server):
            return history
        return server.history + history[len(server.history) :]

    def on_new_leader(
        self, server: zab.Server, leader: NodeId, message: zab.NewLeader
    ) -> Step[zab.Server]:
        step = super().on_new_leader(server, leader, message)
        if not self.may_join(server, message.epoch):
            return step
        assert isinstance(step.state, SessionServer)
        return Step(replace(step.state, synced_with=leader), step.effects)


class CountsRejoinedFollowerTwice(_WithSessions):
    """A leader counts what a follower acknowledged before it rejoined, and again afterwards.

    It counts responses instead of their senders. Zab's channels duplicate nothing, so the second
    response is a follower's new ACK-LD.

    It needs five nodes. A committed transaction is still on two nodes, and two of at most four meet
    every majority.
    """

    def on_ack_leader(
        self, server: zab.Server, source: NodeId, ack: zab.AckLeader
    ) -> Step[zab.Server] | None:
        assert isinstance(server, SessionServer)
        if isinstance(server.role, zab.Leader):
            old = {peer for peer in server.role.peers if peer.node == source and peer.acked}
            server = replace(server, old_sessions=server.old_sessions | old)
        return super().on_ack_leader(server, source, ack)

    def is_committed(self, server: zab.Server, leader: zab.Leader, index: int) -> bool:
        assert isinstance(server, SessionServer)
        sessions = (*leader.peers, *server.old_sessions)
        copies = 1 + sum((peer.acked or 0) >= index for peer in sessions)
        return 2 * copies > len(self.nodes)


class AssumesThreeFPlusOne(HotStuff):
    """A certificate needs 2f+1 signatures, even if there are more than 3f+1 replicas.

    It also requires a majority, so that a single replica is no quorum where f is 0.

    It needs five nodes, the smallest number with a Byzantine replica that is not 3f+1. Two
    certificates may then share only that replica.
    """

    def is_certificate(self, signers: tuple[NodeId, ...]) -> bool:
        count = len(set(signers))
        return count > 2 * self.tolerates and 2 * count > len(self.nodes)


class UnlocksForLongerBranch(HotStuff):
    """A replica overrides its lock for a certificate on a longer branch, not from a later view.

    The preference for length is taken from the mutant zyzzyva.PrefersLongHistories.

    It needs four views: two prepare a branch of two blocks, the third decides a conflicting block,
    and the fourth extends the longer branch.
    """

    def is_above_lock(self, replica: Replica, block: Block) -> bool:
        return len(block.below(1).branch) > len(replica.locked.branch)


MODEL_OF: dict[type, str] = {
    CommitsCommonestMatch: "raft",
    KeepsConfirmationsWhenDeposed: "raft-reads",
    LeavesInheritedJointAtOnce: "raft-membership",
    ExcludesSnapshotReceivers: "raft-snapshots",
    ComparesVotesWithFirstReport: "multi-paxos",
    DecidesOnMatchingPromises: "multi-paxos",
    KeepsLogsOfFailedViewChange: "vr",
    ChecksPrimaryInsteadOfView: "vr",
    SkipsTruncationForSameLeader: "zab",
    CountsRejoinedFollowerTwice: "zab",
    AssumesThreeFPlusOne: "hotstuff",
    UnlocksForLongerBranch: "hotstuff",
}
