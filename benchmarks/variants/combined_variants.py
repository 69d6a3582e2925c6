"""Flawed variants that need two features of Raft together, or a Byzantine node.

They are model-written, without sight of the rows of the suites.
tests/benchmarks/test_combined_variants.py shows the harm of each.
"""

from dataclasses import replace
from typing import Any

from paxiom.impl.byzantine import hotstuff, pbft, zyzzyva
from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Step
from paxiom.impl.raft.core import Follower, Leader, Server
from paxiom.impl.raft.full import FullLeaseRaft, FullRaft
from paxiom.impl.raft.membership import Configuration
from paxiom.impl.raft.reads import PendingRead, ReadServer, as_read_server
from paxiom.impl.raft.snapshots import Snapshot, SnapshotServer
from paxiom.impl.raft.transfer import TimeoutNow
from paxiom.impl.requests import ConfChange


class SnapshotReleasesReads(FullRaft):
    """A follower that installs a snapshot takes its index for the reads that still lack one."""

    def install(self, server: SnapshotServer, source: NodeId, snapshot: Snapshot) -> Step[Server]:
        """Install the snapshot, and wake the waiting reads."""
        step = super().install(server, source, snapshot)
        after = as_read_server(step.state)
        reads = tuple(
            replace(read, index=snapshot.index) if read.index is None else read
            for read in after.reads
        )
        return Step(replace(after, reads=reads), step.effects)


class ObeysOldTimeoutNow(FullLeaseRaft):
    """A follower obeys a TimeoutNow of an earlier term, and so overrides a later leader's lease."""

    def dispatch(self, server: Server, source: NodeId, message: Any) -> Step[Server] | None:
        """Check only the role before taking over."""
        if isinstance(message, TimeoutNow) and isinstance(server.role, Follower):
            return self.take_over(server)
        return super().dispatch(server, source, message)


class KeepsPreVoteRunning(FullLeaseRaft):
    """A pre-candidate that hears from the leader notes who leads, but stays a pre-candidate.

    A late pre-vote then starts an election although the server has granted a lease meanwhile.
    """

    def follow(self, server: Server, leader: NodeId) -> Server:
        """Change the role only if the server is no follower yet."""
        if isinstance(server.role, Follower):
            return replace(server, role=replace(server.role, leader=leader))
        return super().follow(server, leader)


class SnapshotListsLearnersAsVoters(FullRaft):
    """A snapshot has one list of members, so learners return as voters (cf. lni/dragonboat#94)."""

    def members_for_snapshot(self, server: Server) -> Configuration | None:
        """Store the members without their roles."""
        members = self.applied_configuration(server)
        return replace(members, voters=members.voters | members.learners, learners=frozenset())


class SkipsRoundForSingleVoter(FullRaft):
    """A leader confirms no read if there is a single voter, even if that is another server."""

    def is_confirmed(self, server: ReadServer, read: PendingRead) -> bool:
        """Take the shortcut for a cluster of one."""
        members = self.members_of(server)
        is_singleton = len(members.voters) == 1 and not members.outgoing
        is_leader = isinstance(server.role, Leader)
        return (is_leader and is_singleton) or super().is_confirmed(server, read)


class PromotesLearnersAtOnce(FullRaft):
    """Promoted learners are members already, so they do not count towards the size of a change."""

    def next_members(self, server: Server, change: ConfChange) -> Configuration:
        """Use joint consensus only if several servers join or leave."""
        old = self.members_of(server)
        new = old.after(change)
        if self.may_skip_joint_consensus(old.voters, new.voters - old.learners):
            return new
        return super().next_members(server, change)


class EntersViewWithoutCheckpoint(pbft.Pbft):
    """A replica enters a view without adopting the checkpoint after which its proposals start."""

    def enter_view(self, replica: pbft.Replica, message: pbft.NewView) -> Step[pbft.Replica]:
        """Accept the proposals, and keep the replica's own stable checkpoint."""
        own = frozenset(
            (node, replace(report, stable=replica.stable)) for node, report in message.reports
        )
        return pbft.Pbft.enter_view(self, replica, replace(message, reports=own))


class CountsVotesOfEarlierViews(pbft.Pbft):
    """A PREPARE or COMMIT of an earlier view counts if its slot and digest match."""

    def entry_in_current_view(
        self, replica: pbft.Replica, message: pbft.Prepare | pbft.Commit
    ) -> pbft.Entry | None:
        """Set aside only the messages of future views."""
        entry = pbft.entry_at(replica, message.slot)
        if entry is None or message.view > entry.view:
            return None
        return entry if self.takes_part_in(replica, entry.view) else None


class LockStaysOnItsBranch(hotstuff.HotStuff):
    """A lock moves only to a descendant, so it stays behind when another branch takes over."""

    def lock(self, replica: hotstuff.Replica, block: hotstuff.Block) -> hotstuff.Block:
        """Never replace the lock by a block that conflicts with it."""
        return block if block.extends(replica.locked) else replica.locked


class MatchesOrdersByView(zyzzyva.Zyzzyva):
    """A view change needs f+1 identical orders, so a request that some re-executed is dropped."""

    def common_order(self, orders: zyzzyva.Orders) -> zyzzyva.OrderRequest | None:
        """Compare whole orders, including their views."""
        for _, order in sorted(orders, key=lambda each: (-each[1].view, each[0])):
            if self.weak.is_quorum({node for node, other in orders if other == order}):
                return order
        return None


MODEL_OF: dict[type, str] = {
    SnapshotReleasesReads: "raft-full",
    ObeysOldTimeoutNow: "raft-full",
    KeepsPreVoteRunning: "raft-full",
    SnapshotListsLearnersAsVoters: "raft-full",
    SkipsRoundForSingleVoter: "raft-full",
    PromotesLearnersAtOnce: "raft-full",
    EntersViewWithoutCheckpoint: "pbft",
    CountsVotesOfEarlierViews: "pbft",
    LockStaysOnItsBranch: "hotstuff",
    MatchesOrdersByView: "zyzzyva",
}
