"""Twelve held-out liveness mutants, each adapted from a public report.

They are model-written, without sight of the sweep, and are not built in. For each, a script in
tests/benchmarks/test_held_out_liveness.py reaches a stall within the ranges of its model.
"""

# The docstring of a mutant describes its methods.
# ruff: noqa: D102

from collections.abc import Callable, Hashable, Iterable
from dataclasses import replace
from typing import Any

from paxiom import Faults, Model, NodeId, Persist, Send, Step, broadcast, protocols
from paxiom.impl import multi_paxos, raft, vr, zab
from paxiom.impl.byzantine import pbft
from paxiom.impl.multi_paxos.catch_up import CatchUpPaxos
from paxiom.impl.raft.full import FullRaft
from paxiom.impl.raft.membership import Membership
from paxiom.impl.raft.snapshots import (
    InstallSnapshot,
    InstallSnapshotResponse,
    SnapshotRaft,
    SnapshotServer,
    compacted,
)
from paxiom.model_check.protocols.mutant import Mutant

HELD_OUT_LIVENESS: list[Mutant] = []
NO_FAULTS = Faults()
CRASH = Faults(crashes=1)


def stalls[Class: type[Any]](
    model: Callable[..., Model], **arguments: Any
) -> Callable[[Class], Class]:
    """Declare a mutant. With ``mutant``, the tests of the built-in mutants would pick it up."""

    def register(protocol: Class) -> Class:
        with_liveness = {"liveness": True, **arguments}
        HELD_OUT_LIVENESS.append(Mutant(protocol, model, "termination", with_liveness))
        return protocol

    return register


@stalls(protocols.raft_snapshots)
class CampaignsWithoutSnapshotTerm(SnapshotRaft):
    """A candidate whose whole log is compacted sends 0 as its last term (RedisLabs/raft#2)."""

    def request_votes(
        self, server: raft.Server, request: type[raft.RequestVote]
    ) -> tuple[Send, ...]:
        if compacted(server.log).entries:
            return super().request_votes(server, request)
        return broadcast(self.peers_of(server), request(server.term, server.last_index, 0))


@stalls(protocols.raft_snapshots)
class RejectsRestartedTransfer(SnapshotRaft):
    """An interrupted transfer starts over, but the follower still expects the next chunk.

    Source: camunda/camunda#10180.
    """

    def receive_chunk(
        self, server: SnapshotServer, source: NodeId, install: InstallSnapshot
    ) -> Step[raft.Server]:
        step = super().receive_chunk(server, source, install)
        if install.number is not None:
            return step
        start_over = InstallSnapshotResponse(server.term, install.index, 0)
        return Step(step.state, (Send(source, start_over),))


@stalls(protocols.raft_snapshots, requests=1)
class SendsSnapshotForever(SnapshotRaft):
    """A leader never learns that its snapshot is installed (willemt/raft#91)."""

    def on_install_snapshot(
        self, server: raft.Server, source: NodeId, install: InstallSnapshot
    ) -> Step[raft.Server] | None:
        step = super().on_install_snapshot(server, source, install)
        if step is None or install.term < server.term or self.is_needed(step.state, install):
            return step
        return Step(step.state, tuple(each for each in step.effects if not isinstance(each, Send)))


@stalls(protocols.raft_membership, nodes=1, add=1, remove=0, learners=True, faults=CRASH)
class ForgetsAbsentLearner(Membership):
    """A leader never replicates to a learner that it did not reach during its election.

    Source: sofastack/sofa-jraft#385.
    """

    def become_leader(self, server: raft.Server) -> Step[raft.Server]:
        assert isinstance(server.role, raft.Candidate)
        absent = self.members_of(server).learners - server.role.votes
        step = super().become_leader(server)
        assert isinstance(step.state.role, raft.Leader)
        peers = frozenset(peer for peer in step.state.role.peers if peer.node not in absent)
        effects = (x for x in step.effects if not (isinstance(x, Send) and x.to in absent))
        return Step(replace(step.state, role=raft.Leader(peers)), tuple(effects))

    def peers_of(self, server: raft.Server) -> tuple[NodeId, ...]:
        peers = super().peers_of(server)
        if isinstance(server.role, raft.Leader):
            return tuple(filter(server.role.peer, peers))
        return peers


@stalls(protocols.raft_full)
class VotesOnlyForAppliedVoters(FullRaft):
    """A server ignores a candidate until it has applied the change that adds the candidate.

    Source: the review of Mininglamp-OSS/octo-im#43.
    """

    def is_disruptive(
        self, server: raft.Server, candidate: NodeId, request: raft.RequestVote
    ) -> bool:
        is_voter = self.applied_configuration(server).has_voter(candidate)
        return not is_voter or super().is_disruptive(server, candidate, request)


@stalls(protocols.raft, nodes=1, terms=1, faults=NO_FAULTS)
class CountsVotesOnlyOnResponse(raft.Raft):
    """A candidate checks for a quorum only when a vote arrives (andreev-io/little-raft#17)."""

    def wins(self, server: raft.Server, candidate: raft.Candidate) -> bool:
        return candidate.votes != {server.id} and super().wins(server, candidate)


@stalls(protocols.raft, terms=3, max_log=3, requests=1, value_count=1, batch=1)
class NeverReachesConflict(raft.Raft):
    """A follower with a stale tail reports no progress for entries that it already has.

    The leader keeps sending a batch that ends before the conflict (yugabyte/yugabyte-db#32876).
    """

    def acknowledged_index(self, log: raft.Log, append: raft.AppendEntries) -> int:
        index = super().acknowledged_index(log, append)
        has_stale_tail = index < len(log) and log[-1].term < append.term
        return append.prev_index if has_stale_tail else index


@stalls(protocols.multi_paxos, leaders=2, slots=2, value_count=1)
class PreparesOnce(CatchUpPaxos):
    """A candidate whose Prepare is lost never tries again (review of haraldng/omnipaxos#101)."""

    def timers(self, state: multi_paxos.Server) -> Iterable[Hashable]:
        return () if isinstance(state.role, multi_paxos.Candidate) else super().timers(state)


@stalls(protocols.vr, nodes=2, faults=NO_FAULTS)
class NeverRequestsStartView(vr.ViewstampedReplication):
    """A backup that has missed StartView does not ask for it (tigerbeetle/tigerbeetle#494).

    Here the primary's heartbeats keep the backup from moving on to the next view.
    """

    def request_state(self, replica: vr.Replica, view: int) -> Step[vr.Replica] | None:
        if isinstance(replica.status, vr.ViewChange) and view == replica.view:
            return None
        return super().request_state(replica, view)

    def is_heartbeat(self, state: vr.Replica, source: NodeId, message: vr.Message) -> bool:
        is_current = isinstance(message, vr.Prepare | vr.Commit) and message.view == state.view
        return is_current or super().is_heartbeat(state, source, message)


@stalls(protocols.zab, leaders=1, faults=CRASH)
class RefusesHistoryAheadOfEpoch(zab.Zab):
    """A node writes a newer history before its epoch, and cannot start after a crash in between.

    Source: ZOOKEEPER-2354 (apache/zookeeper#1109).
    """

    def is_inconsistent(self, stable: zab.Stable) -> bool:
        return zab.last_zxid(stable.history).epoch > stable.current

    def persist(self, before: zab.Stable, after: zab.Stable) -> tuple[Persist, ...]:
        history_only = replace(after, current=before.current)
        if self.is_inconsistent(history_only):
            return Persist(history_only), Persist(after)
        return super().persist(before, after)

    def timers(self, state: zab.Server) -> Iterable[zab.Trust | zab.Timer]:
        return () if self.is_inconsistent(state.stable) else super().timers(state)


@stalls(protocols.pbft, views=2)
class NoTimerBetweenViews(pbft.Pbft):
    """A replica that has sent VIEW-CHANGE neither sends it again nor moves on to the next view.

    Sources: hyperledger-archives/fabric#1917; hyperledger-labs/minbft#180.
    """

    def timers(self, state: pbft.Replica) -> Iterable[pbft.Timer]:
        return super().timers(state) if state.active else ()


@stalls(protocols.pbft, views=2, requests=2, interval=1, empty_at_gst=False)
class NeedsMatchingCheckpoints(pbft.Pbft):
    """A view starts only if 2f+1 reports have the same stable checkpoint.

    Source: hyperledger-archives/fabric#1111.
    """

    def start_view(self, replica: pbft.Replica) -> Step[pbft.Replica]:
        for _, report in replica.reports:
            matching = {node for node, other in replica.reports if other.stable == report.stable}
            if self.quorum.is_quorum(matching):
                return super().start_view(replica)
        return Step(replica)
