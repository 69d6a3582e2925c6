"""Flawed variants whose counterexamples need five nodes, many terms or long logs.

They are model-written. Runs in phases were tuned on these, unlike those of deep_variants.py.
"""

# The docstring of a variant describes its methods.
# ruff: noqa: D102

from collections.abc import Hashable
from dataclasses import dataclass, replace

from paxiom.impl import multi_paxos as mp
from paxiom.impl import raft, vr
from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Send, Step
from paxiom.impl.raft import membership, reads


@dataclass(frozen=True, slots=True)
class MatchingServer(raft.Server):
    """The server keeps the match indexes of its last term as leader."""

    matched: frozenset[tuple[NodeId, int]] = frozenset()


class KeepsMatchAcrossTerms(raft.Raft):
    """raft: a server that leads again does not reset matchIndex (atomix/copycat#29)."""

    state = MatchingServer

    def step_down(self, server: MatchingServer) -> raft.Server:
        if isinstance(server.role, raft.Leader):
            matched = frozenset((p.node, p.match) for p in server.role.peers if p.match)
            server = replace(server, matched=matched)
        return super().step_down(server)

    def become_leader(self, server: MatchingServer) -> Step[raft.Server]:
        step = super().become_leader(replace(server, matched=frozenset()))
        old = dict(server.matched)
        peers = frozenset(self.after_success(p, old.get(p.node, 0)) for p in step.state.role.peers)
        return Step(replace(step.state, role=raft.Leader(peers)), step.effects)


@dataclass(frozen=True)
class CachingMember(membership.MemberServer):
    """The server still uses ``stale``, although that configuration has left its log."""

    stale: membership.Configuration | None = None


class KeepsTruncatedConfiguration(membership.Membership):
    """raft-membership: truncation does not undo a configuration (camunda/camunda#57393)."""

    state = CachingMember

    def members_of(self, server: CachingMember) -> membership.Configuration:
        return server.stale or super().members_of(server)

    def append(self, server: CachingMember, command: Hashable) -> Step[raft.Server]:
        if isinstance(command, membership.Configuration):
            server = replace(server, stale=None)
        return super().append(server, command)

    def on_append_entries(
        self, server: CachingMember, source: NodeId, append: raft.AppendEntries
    ) -> Step[raft.Server] | None:
        step = super().on_append_entries(server, source, append)
        if step is None or step.state.log == server.log:
            return step
        after = replace(step.state, stale=None)
        new = (each.command for each in after.log if each not in server.log)
        is_configured = any(isinstance(each, membership.Configuration) for each in new)
        if not is_configured and self.members_of(after) != self.members_of(server):
            after = replace(after, stale=self.members_of(server))
        return Step(after, step.effects)


class SplicesLastRequest(vr.ViewstampedReplication):
    """vr: a new primary that lacks at most one request takes only the last of the best log.

    This is VRR 5.3 (vmware-archive/haret#93), without a check that the earlier requests match.
    """

    def start_view(self, replica: vr.Replica, status: vr.ViewChange) -> Step[vr.Replica]:
        def spliced(sent: vr.DoViewChange) -> vr.DoViewChange:
            if not sent.log or len(sent.log) > replica.op + 1:
                return sent
            return replace(sent, log=replica.log[: len(sent.log) - 1] + sent.log[-1:])

        logs = frozenset((node, spliced(sent)) for node, sent in status.logs)
        return super().start_view(replica, replace(status, logs=logs))


class KeepsBallotOfSameCommand(mp.MultiPaxos):
    """multi-paxos: an acceptor does not rewrite a vote whose command is unchanged."""

    def votes_to_keep(self, acceptor: mp.Acceptor, vote: mp.Vote) -> frozenset[mp.Vote]:
        if any((old.slot, old.command) == (vote.slot, vote.command) for old in acceptor.votes):
            return acceptor.votes
        return super().votes_to_keep(acceptor, vote)


class OnePeerConfirms(reads.ReadIndexRaft):
    """raft-reads: one confirmation is a quorum with three nodes, but not with five."""

    def is_confirmed(self, server: reads.ReadServer, read: reads.PendingRead) -> bool:
        has_one = any(number >= read.number for _, number in server.confirmed)
        return has_one or super().is_confirmed(server, read)


class ReplicatesWithHeartbeats(KeepsMatchAcrossTerms):
    """The same flaw, in a leader that sends a new entry only with its next heartbeat."""

    def request(self, state: raft.Server, command: Hashable) -> Step[raft.Server] | None:
        step = super().request(state, command)
        if step is None:
            return None
        return Step(step.state, tuple(each for each in step.effects if not isinstance(each, Send)))
