"""Twenty held-out variants of the protocols, model-written without running any search on them.

Those in ``LATE`` mishandle a late or repeated message. Those in ``OTHER`` have some other flaw:
six are unsafe, and the last four stall. Each is paired with the name of its model. The runs in the
docstrings have three nodes and majority quorums; those of PBFT have four nodes, all of them honest.
"""

# The docstring of a variant describes its methods.
# ruff: noqa: D102

from dataclasses import replace
from typing import Any

from paxiom.impl import multi_paxos, paxos, raft, vr, zab
from paxiom.impl.byzantine import pbft
from paxiom.impl.multi_paxos.catch_up import CatchUpPaxos
from paxiom.impl.multi_paxos.lease import LeasedMultiPaxos, LeasedServer
from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Effect, Reply, Restore, Send, Step
from paxiom.impl.raft.full import FullRaft
from paxiom.impl.raft.lease import LeaseTransferRaft, leased
from paxiom.impl.raft.membership import Configuration, Membership, latest_configuration
from paxiom.impl.raft.pre_vote import PreVote, PreVoteRaft
from paxiom.impl.raft.reads import ReadIndexRaft, as_read_server
from paxiom.impl.raft.snapshots import CompactedLog, Snapshot, SnapshotRaft, compacted
from paxiom.impl.raft.transfer import PermittedRequestVote, TransferRaft, as_transfer_server

# --- late or repeated messages ----------------------------------------------------------------


class AsksStragglerForItsVote(paxos.Paxos):
    """A promise that arrives in phase 2 is answered with an Accept whose value is picked again.

    n1 decides a in ballot (1, n1), with the votes of n1 and n2. n3 wants b, gets their promises for
    (1, n3), and asks for votes for a; these requests are lost. Its own promise, which reports no
    vote, arrives last, so it asks itself to vote for b, and does. n2 then prepares (2, n2) with n2
    and n3, finds b in the highest vote, and decides b.
    """

    def on_promise(
        self, server: paxos.Server, source: NodeId, promise: paxos.Promise
    ) -> Step[paxos.Server] | None:
        proposer = server.proposer
        if not (
            proposer and proposer.asked_for_votes and self.is_current_promise(proposer, promise)
        ):
            return super().on_promise(server, source, promise)
        informed = replace(proposer, promises=proposer.promises | {(source, promise.accepted)})
        accept = paxos.Accept(proposer.ballot, self.value_to_propose(informed))
        return Step(server, (Send(source, accept),))


class ContinuesAfterAnnouncedSlot(multi_paxos.MultiPaxos):
    """A leader that is told of another's decision continues in the next slot, even if it is past.

    n1 decides a in slot 1, and its Decided to n2 is delayed. n2 is elected in (1, n2), proposes a
    again, and b in slot 2. The late Decided sets its next slot back to 2, where it proposes c in
    the same ballot. n2 and n3 vote for b, and n2 applies it. n3 then replaces its vote by one for
    c, is elected with n1, and applies c in slot 2.
    """

    def learn(
        self, server: multi_paxos.Server, vote: multi_paxos.Vote
    ) -> Step[multi_paxos.Server] | None:
        step = super().learn(server, vote)
        if step is None:
            return None
        leader = step.state.role
        if not isinstance(leader, multi_paxos.Leader) or leader.ballot == vote.ballot:
            return step
        return Step(replace(step.state, role=replace(leader, next=vote.slot + 1)), step.effects)


class AcknowledgesOldRetransmission(raft.Raft):
    """Entries that are already stored are acknowledged again, even if the message's term is over.

    n1 leads term 1, sends entry 2 to n2, and crashes before its own write. n3 elects it in term 2,
    and its no-op takes index 2. n2 learns of term 2 from the vote request, and then gets a copy of
    the old message. It acknowledges index 2, in term 2, so n1 commits a no-op that it alone has. n3
    elects n2 in term 3, which commits the old entry 2.
    """

    def on_append_entries(
        self, server: raft.Server, source: NodeId, append: raft.AppendEntries
    ) -> Step[raft.Server] | None:
        is_repeated = (
            bool(append.entries)
            and self.has_previous_entry(server.log, append)
            and self.merge(server.log, append) == server.log
        )
        if not is_repeated or self.is_current_leader(server, append):
            return super().on_append_entries(server, source, append)
        index = self.acknowledged_index(server.log, append)
        response = raft.AppendEntriesResponse(server.term, success=True, index=index)
        return Step(server, (Send(source, response),))


class TalliesPreVoteAsVote(PreVoteRaft):
    """Both phases share a tally, so a pre-vote that arrives after the election began is a vote.

    n1 asks for pre-votes in term 0. n2 and n3 grant them, but that of n3 is delayed, and n1 becomes
    a candidate of term 1. n2 is elected in term 1 by n3, and commits a command. The pre-vote of n3
    now makes n1 a second leader of term 1. n1 appends another command at the same index; n3 takes
    it for the one that it has and acknowledges it, and n1 applies it.
    """

    def on_pre_vote(
        self, server: raft.Server, source: NodeId, vote: PreVote
    ) -> Step[raft.Server] | None:
        if isinstance(server.role, raft.Candidate):
            return self.on_vote(server, source, raft.RequestVoteResponse(server.term, vote.granted))
        return super().on_pre_vote(server, source, vote)


class RenumbersRoundsWhenIdle(ReadIndexRaft):
    """A leader frees its record of rounds after the last pending read, and counts from 1 again.

    n1 leads term 1 and serves a read in round 1, which n2 confirms; the confirmation of n3 is
    delayed. n3 elects n2 in term 2, and n2 completes a write. A second read at n1 gets round 1
    again. The old confirmation arrives, and n1 serves that read without the write.
    """

    def finish_step(self, before: raft.Server, step: Step[raft.Server]) -> Step[raft.Server]:
        step = super().finish_step(before, step)
        server = as_read_server(step.state)
        if server.reads or not as_read_server(before).reads:
            return step
        return Step(replace(server, rounds=0, confirmed=frozenset()), step.effects)


class PermissionCancelsGrant(LeaseTransferRaft):
    """A transferee's vote request cancels the lease grant, even if the election is over.

    n1 hands over to n2 and elects it in term 2; the vote request to n3 is delayed. n3 confirms a
    round of n2, which now holds a lease. The old request arrives and cancels the grant of n3. With
    no tick of any clock, n1 and n3 time out, and n3 is elected in term 3 and completes a write. n2
    still serves reads under its lease, without that write.
    """

    def on_request_vote(
        self, server: raft.Server, source: NodeId, request: raft.RequestVote
    ) -> Step[raft.Server] | None:
        if not isinstance(request, PermittedRequestVote):
            return super().on_request_vote(server, source, request)
        released = replace(leased(server), grant=0)
        return super().on_request_vote(released, source, request) or Step(released)


class SnapshotReplacesWholeLog(SnapshotRaft):
    """A follower assumes that a snapshot is ahead of its log, although entries may overtake it.

    n1 leads term 1 and sends n2 entries 1 and 2, which are delayed. It commits entry 1 with n3,
    compacts it, and sends n2 the snapshot. The entries arrive first, with commit index 0; n2
    acknowledges them, and n1 commits entry 2. The snapshot then empties the log of n2. n2 elects n3
    in term 2, which commits its no-op at index 2.
    """

    def log_after_install(self, log: raft.Log, snapshot: Snapshot) -> CompactedLog:
        return CompactedLog(snapshot.index, snapshot.term, (), snapshot)


class AppendsStateAtEndOfLog(vr.ViewstampedReplication):
    """Within a view, a backup appends transferred requests to its log, whatever it got meanwhile.

    In view 0, n1 commits a with n3. n2 sees the commit-number, and asks for the log after op 0. The
    delayed Prepare for a arrives, and then the NewState, so the log of n2 is a, a. It takes the
    Prepare for b, op 2, for a repetition, and acknowledges it. n1 executes b as op 2, and n2
    executes a for the second time.
    """

    def on_new_state(self, replica: vr.Replica, new: vr.NewState) -> Step[vr.Replica] | None:
        if self.is_normal_in(replica, new.view) and new.op <= replica.op:
            new = replace(new, op=replica.op)
        return super().on_new_state(replica, new)


class CreditsLateReport(zab.Zab):
    """A follower whose ACK-E comes late is credited with as many transactions as it reports.

    n1 leads epoch 1, and it alone stores a. n2 proposes epoch 2 to n1 and n3, and establishes it
    with n3 and an empty history. The ACK-E of n1 arrives afterwards, and n2 records that n1 stores
    one transaction. So n2 delivers b as soon as it has stored it itself. n3 establishes epoch 3
    with n1 and an empty history, and delivers c in the place of b.
    """

    def on_ack_epoch(
        self, server: zab.Server, source: NodeId, ack: zab.AckEpoch
    ) -> Step[zab.Server] | None:
        step = super().on_ack_epoch(server, source, ack)
        before = server.role
        if step is None or not isinstance(before, zab.Leader):
            return step
        if not self.is_established(server, before):
            return step
        assert isinstance(step.state.role, zab.Leader)
        leader = zab.with_ack(step.state.role, source, len(ack.history))
        return Step(replace(step.state, role=leader), step.effects)


class InstallsOvertakenAnswer(pbft.Pbft):
    """A replica between views takes the state of any certified answer, even one that it is past.

    n1, n2 and n3 execute a in view 0. n4 times out alone, and the answer of n1, with slot 1, is
    delayed. The three execute b, and n2 answers the same report with both slots, which n4 executes.
    The answer of n1 then takes n4 back to slot 1. It has undone b, and no longer waits for it.
    """

    def on_executed(
        self, replica: pbft.Replica, answer: pbft.Executed
    ) -> Step[pbft.Replica] | None:
        stable = answer.stable
        last = max([stable.slot, *(proof.slot for proof in answer.committed)])
        if replica.active or not self.may_catch_up(answer) or last >= replica.executed:
            return super().on_executed(replica, answer)
        base = replace(
            replica, stable=stable, executed=stable.slot, state=stable.state, committed=frozenset()
        )
        after = (super().on_executed(base, answer) or Step(base)).state
        return Step(after, (Restore(after.executed, after.state),))


# --- other flaws: safety ----------------------------------------------------------------------


class DiscardsVoteOnceDecided(paxos.Paxos):
    """A node that learns the decision frees its vote, but goes on answering as an acceptor.

    n1 and n2 vote for a in ballot (1, n1), and n1 decides a. n3 prepares (1, n3) with n1 and
    itself. Neither reports a vote, so n3 proposes b, both vote for it, and n3 decides b.
    """

    def on_accepted(
        self, server: paxos.Server, source: NodeId, vote: paxos.Vote
    ) -> Step[paxos.Server] | None:
        step = super().on_accepted(server, source, vote)
        if step is None or step.state.decided is None or step.state.acceptor is None:
            return step
        freed = replace(step.state, acceptor=replace(step.state.acceptor, accepted=None))
        return self.persist_then(freed, *step.effects[1:])


class CompletesWriteBySlot(LeasedMultiPaxos):
    """A write is reported as done when its slot is applied, whichever proposal won that slot.

    n1 leads (1, n1) and proposes a in slot 1, for which nobody votes. n2 is elected by n2 and n3,
    and decides b in slot 1. Of its messages, only Decided reaches n1, which therefore has not
    stepped down. n1 applies b and tells its client that a is written, but no read ever returns a.
    """

    def apply_decided(
        self, server: multi_paxos.Server
    ) -> tuple[multi_paxos.Server, tuple[Effect, ...]]:
        after, effects = super().apply_decided(server)
        assert isinstance(server, LeasedServer)
        slot = server.pending_write_slot
        if slot is None or after.applied < slot or Reply(None) in effects:
            return after, effects
        return after, (*effects, Reply(None))


class KeepsTruncatedConfiguration(Membership):
    """A configuration is cached when it is appended, and stays in force if its entry is truncated.

    n1 leads term 1, and it alone appends a joint configuration that removes n2 and n3. n2 leads
    term 2 and overwrites that entry. n1 is elected in term 3, commits its no-op with n2, and leaves
    a joint consensus that is in no log: as the sole voter, it commits the new configuration alone.
    n3 elects n2 in term 4, which commits its no-op at the same index.
    """

    def finish_step(self, before: raft.Server, step: Step[raft.Server]) -> Step[raft.Server]:
        step = super().finish_step(before, step)
        server = step.state
        members = latest_configuration(server.log, server.applied, server.last_index)
        return Step(self.with_members(server, members), step.effects) if members else step


class SecondSnapshotLosesMembers(FullRaft):
    """A snapshot takes its configuration from the entries that it replaces, not its predecessor.

    n1 leads term 1, and removes n2 and n3 with the help of n2. n2 takes a snapshot, applies a
    command, and takes another, which has no configuration. After a restart it is back in the
    initial one, and n3, which has missed everything, elects it in term 2. n1 as the sole voter, and
    n2 with n3, commit different entries at the next index.
    """

    def members_for_snapshot(self, server: raft.Server) -> Configuration | None:
        covered = compacted(server.log).snapshot.index
        return latest_configuration(server.log, covered, server.applied)


class SkipsAdoptingOwnHistory(zab.Zab):
    """A new leader that already has the best history skips adopting it, and so its new epoch too.

    n1 establishes epoch 1 with the empty history, and n2 and n3 join; n1 still has 0 as its current
    epoch. It delivers a, which n2 has stored and n3 has not. n3 starts epoch 2 with n1, prefers its
    own empty history of epoch 1 to that of n1, and delivers b in the place of a.
    """

    def begin_epoch(self, server: zab.Server, prospective: zab.Prospective) -> Step[zab.Server]:
        step = super().begin_epoch(server, prospective)
        if step.state.history != server.history:
            return step
        return Step(replace(step.state, stable=server.stable), step.effects)


class NewViewClearsCertificates(pbft.Pbft):
    """A replica that enters a view drops its prepared certificates, as if the view replaced them.

    n1, n2 and n3 prepare a for slot 1 in view 0, and only n1 executes it. n2, n3 and n4 enter view
    1, which proposes a again, but they time out before it is prepared. Their reports for view 2 are
    empty, so n3 gives slot 1 to b, and the three execute b there.
    """

    def enter_view(self, replica: pbft.Replica, message: pbft.NewView) -> Step[pbft.Replica]:
        return super().enter_view(replace(replica, prepared=frozenset()), message)


# --- other flaws: stalls ----------------------------------------------------------------------


class CatchUpOmitsNoOps(CatchUpPaxos):
    """A node that is behind is sent only the decisions that have a command to execute.

    n1 proposes a and b in slots 1 and 2, and only b gets a vote, from n2. n2 is elected with n3,
    and decides a no-op and b; the Decided for slot 1 is lost on its way to n3. From then on every
    heartbeat brings n3 slot 2 again, and never slot 1. It hears its leader, and applies nothing.
    """

    def decisions_to_send(self, server: multi_paxos.Server, applied: int) -> list[multi_paxos.Vote]:
        decisions = super().decisions_to_send(server, applied)
        return [vote for vote in decisions if vote.command is not multi_paxos.NOOP]


class TrustsConflictHint(raft.Raft):
    """A leader takes a conflict hint as proof that the follower's log matches before that index.

    n1 has one entry, of term 1. n2 appends two entries in term 2, and is elected again in term 3;
    n3 stops. n1 rejects the first message because its log is too short, with the hint 2, and n2
    records a match at index 1. n1 rejects every further message, but n2 never backs up below that
    match. n1 hears its leader and does not campaign, and nothing is ever committed.
    """

    def after_rejection(self, peer: raft.Peer, index: int) -> raft.Peer:
        peer = super().after_rejection(peer, index)
        return replace(peer, match=peer.next - 1)


class WaitsForTransfereeForever(TransferRaft):
    """After TimeoutNow a leader neither resumes nor steps down, but waits to be deposed.

    n1 leads term 1, starts a transfer, and chooses n2, which stops before it campaigns. n3
    answers the heartbeats, so n1 passes each quorum check and n3 never times out. n1 may choose no
    other transferee, and refuses every request from then on.
    """

    def check_quorum(self, server: raft.Server) -> Step[raft.Server]:
        if self.may_resume(as_transfer_server(server)):
            return super().check_quorum(server)
        return PreVoteRaft.check_quorum(self, server)


class RetriesOnlySilentReplicas(vr.ViewstampedReplication):
    """A recovering replica repeats its request only to those that have not responded yet.

    n3 restarts in view 0, and n2 responds as a backup, without a state. n1 and n2 move to view 1,
    whose primary is n2. n1 now responds, also as a backup. n3 needs the state of n2 but never asks
    for it again, so it stays in recovery and executes nothing, however timely the network is.
    """

    def request_recovery(self, replica: vr.Replica) -> tuple[Send, ...]:
        assert isinstance(replica.status, vr.Recovering)
        responded = {node for node, _ in replica.status.responses}
        return tuple(send for send in super().request_recovery(replica) if send.to not in responded)


Variants = tuple[tuple[str, type[Any]], ...]

LATE: Variants = (
    ("paxos", AsksStragglerForItsVote),
    ("multi-paxos", ContinuesAfterAnnouncedSlot),
    ("raft", AcknowledgesOldRetransmission),
    ("raft-pre-vote", TalliesPreVoteAsVote),
    ("raft-reads", RenumbersRoundsWhenIdle),
    ("raft-leases", PermissionCancelsGrant),
    ("raft-snapshots", SnapshotReplacesWholeLog),
    ("vr", AppendsStateAtEndOfLog),
    ("zab", CreditsLateReport),
    ("pbft", InstallsOvertakenAnswer),
)
OTHER: Variants = (
    ("paxos", DiscardsVoteOnceDecided),
    ("multi-paxos-lease", CompletesWriteBySlot),
    ("raft-membership", KeepsTruncatedConfiguration),
    ("raft-full", SecondSnapshotLosesMembers),
    ("zab", SkipsAdoptingOwnHistory),
    ("pbft", NewViewClearsCertificates),
    ("multi-paxos", CatchUpOmitsNoOps),
    ("raft", TrustsConflictHint),
    ("raft-transfer", WaitsForTransfereeForever),
    ("vr", RetriesOnlySilentReplicas),
)
