"""Ten mutants: two each of Paxos, Multi-Paxos, Raft, Zab and Viewstamped Replication.

They are model-written, without sight of the sweep, and are not built in. The sweep was designed
with them in view, so they give no estimate for unseen bugs. Their bounds were derived by reasoning
and confirmed with a plain search. They need not be the smallest.
"""

# The docstring of a mutant describes its only method.
# ruff: noqa: D102

from collections.abc import Hashable
from dataclasses import replace

from paxiom.impl import multi_paxos as mp
from paxiom.impl import paxos, raft, vr, zab
from paxiom.impl.ballots import Ballot
from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Persist, Send, Step
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.protocols.multi_paxos.model import multi_paxos as multi_paxos_model
from paxiom.model_check.protocols.mutant import MUTANTS, mutant
from paxiom.model_check.protocols.paxos.model import paxos as paxos_model
from paxiom.model_check.protocols.raft.model import raft as raft_model
from paxiom.model_check.protocols.vr.model import vr as vr_model
from paxiom.model_check.protocols.zab.model import zab as zab_model

CRASH = Faults(crashes=1)


@mutant(paxos_model, "agreement", faults=Faults())
class ComparesRoundsOnly(paxos.Paxos):
    """An acceptor that votes compares only rounds, and ignores the proposer that breaks ties."""

    def may_vote(self, acceptor: paxos.Acceptor, ballot: Ballot) -> bool:
        return acceptor.promised is None or ballot.round >= acceptor.promised.round


@mutant(paxos_model, "agreement", ballots=3, proposers=3, faults=Faults())
class PromiseErasesVote(paxos.Paxos):
    """An acceptor reports its vote, then starts a blank record for the ballot that it promises."""

    def on_prepare(
        self, server: paxos.Server, source: NodeId, prepare: paxos.Prepare
    ) -> Step[paxos.Server] | None:
        acceptor = server.acceptor
        if acceptor is None or not self.may_promise(acceptor, prepare.ballot):
            return None
        promise = Send(source, paxos.Promise(prepare.ballot, acceptor.accepted))
        return self.persist_then(replace(server, acceptor=paxos.Acceptor(prepare.ballot)), promise)


@mutant(
    multi_paxos_model,
    "leader has applied commands",
    leaders=2,
    ballots=3,
    slots=1,
    value_count=2,
    faults=Faults(),
)
class KeepsFirstVote(mp.MultiPaxos):
    """An acceptor stores a vote only if the slot is empty, but acknowledges it in any case."""

    def votes_to_keep(self, acceptor: mp.Acceptor, vote: mp.Vote) -> frozenset[mp.Vote]:
        is_taken = any(old.slot == vote.slot for old in acceptor.votes)
        return acceptor.votes if is_taken else acceptor.votes | {vote}


@mutant(
    multi_paxos_model,
    "leader has applied commands",
    ballots=1,
    slots=1,
    requests=2,
    value_count=2,
    faults=CRASH,
)
class ResumesOwnBallot(mp.MultiPaxos):
    """A node that restarts with a promise to its own ballot leads again, without phase 1."""

    def recover(self, node: NodeId, record: Hashable) -> Step[mp.Server]:
        step = super().recover(node, record)
        server = step.state
        ballot = server.stable.used
        if ballot is None or ballot != server.acceptor.promised:
            return step
        last = max((vote.slot for vote in server.acceptor.votes), default=0)
        proposals = frozenset(mp.Accept(v.slot, ballot, v.command) for v in server.acceptor.votes)
        return Step(replace(server, role=mp.Leader(ballot, last + 1, proposals)))


@mutant(raft_model, "durability", nodes=4, terms=1, requests=0, faults=Faults())
class CommitsUpperMedian(raft.Raft):
    """A leader commits the median match index, and takes the upper one of an even number."""

    def is_stored(self, server: raft.Server, peers: frozenset[raft.Peer], index: int) -> bool:
        matches = sorted((server.last_index, *(peer.match for peer in peers)))
        return matches[len(matches) // 2] >= index


@mutant(raft_model, "durability", requests=0, faults=CRASH)
class WritesLogIfLengthChanged(raft.Raft):
    """A server writes its log only if the last index changed, and so misses a replaced entry."""

    def persist(self, before: raft.Stable, after: raft.Stable) -> tuple[Persist, ...]:
        log = after.log if len(after.log) != len(before.log) else before.log
        return super().persist(before, replace(after, log=log))


@mutant(zab_model, "durability", leaders=1, epochs=1, elections=1, requests=2, faults=Faults())
class SyncsOnlyCommitted(zab.Zab):
    """A leader sends a late follower the committed history, but not the outstanding proposals."""

    def admit(self, server: zab.Server, leader: zab.Leader, node: NodeId) -> Step[zab.Server]:
        step = super().admit(server, leader, node)
        if not self.is_established(server, leader):
            return step
        committed = server.history[: server.delivered]
        return Step(step.state, (Send(node, zab.NewLeader(leader.epoch, committed)),))


@mutant(zab_model, "durability", elections=2, faults=Faults())
class SkipsSyncAtSameLength(zab.Zab):
    """A follower takes its history to be up to date if it is as long as the leader's."""

    def history_to_adopt(self, server: zab.Server, history: zab.History) -> zab.History:
        return server.history if len(server.history) == len(history) else history


@mutant(vr_model, "durability", faults=Faults())
class RestartsCurrentView(vr.ViewstampedReplication):
    """A backup adopts the log of a late StartView for the view in which it is already normal."""

    def on_start_view(self, replica: vr.Replica, start: vr.StartView) -> Step[vr.Replica] | None:
        if start.view < replica.view:
            return None
        return self.enter_view(replica, start.view, start.log, start.commit)


@mutant(vr_model, "durability", views=1, faults=CRASH)
class RecoversOnlyCommitted(vr.ViewstampedReplication):
    """A primary sends a recovering replica only the committed part of its log."""

    def on_recovery(
        self, replica: vr.Replica, source: NodeId, recovery: vr.Recovery
    ) -> Step[vr.Replica] | None:
        committed = replace(replica, log=replica.log[: replica.commit])
        step = super().on_recovery(committed, source, recovery)
        return step and Step(replica, step.effects)


HELD_OUT = [each for each in MUTANTS.values() if each.protocol.__module__ == __name__]
