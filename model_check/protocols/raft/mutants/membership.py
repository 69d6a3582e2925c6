"""Mutants of membership changes in Raft."""

from dataclasses import replace

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Step
from paxiom.impl.quorum import QuorumSystem, majority
from paxiom.impl.raft import AppendEntries, Candidate, Peer, RequestVote, Server
from paxiom.impl.raft.full import FullRaft
from paxiom.impl.raft.membership import Configuration, Membership
from paxiom.impl.requests import Nodes
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.protocols.mutant import mutant
from paxiom.model_check.protocols.parameters import LOW_CAPACITY
from paxiom.model_check.protocols.raft.extensions.full import raft_full
from paxiom.model_check.protocols.raft.extensions.membership import raft_membership
from paxiom.model_check.protocols.raft.mutants.elections import CRASH


@mutant(
    raft_membership,
    "electable nodes are complete",
    nodes=4,
    spare=0,
    add=0,
    remove=1,
    network=LOW_CAPACITY,
)
class ReconfiguresBeforeFirstCommit(Membership):
    """A leader changes the configuration before it has committed an entry of its own term.

    (Ongaro, raft-dev mailing list, 2015: the published algorithm)
    """

    def has_committed_in_term(self, server: Server) -> bool:
        return True


@mutant(
    raft_membership,
    "electable nodes are complete",
    spare=0,
    add=0,
    remove=1,
    terms=1,
    max_log=3,
    requests=2,
)
class OverlapsChanges(Membership):
    """A leader begins a configuration change before the previous change is committed.

    (Ongaro's thesis, section 4.1, states the rule)
    """

    def is_configuration_committed(self, server: Server) -> bool:
        return True


@mutant(raft_membership, "electable nodes are complete", spare=0, add=0, remove=2, terms=1)
class SkipsJointConsensus(Membership):
    """A leader replaces several voters at once, without joint consensus.

    (RAFT, section 6 and Figure 10)
    """

    def may_skip_joint_consensus(self, old: Nodes, new: Nodes) -> bool:
        return True


@mutant(raft_membership, "leader completeness", spare=0, add=0, remove=2, max_log=3)
class UsesMajorityOfUnion(Membership):
    """Joint consensus uses one majority of the old and new voters together, not one of each.

    (microsoft/CCF#3948)
    """

    def quorum_of(self, server: Server) -> QuorumSystem:
        members = self.members_of(server)
        return majority(tuple(members.voters | members.outgoing))


@mutant(raft_membership, "election safety", nodes=1, remove=1, max_log=3, faults=Faults(crashes=1))
class CountsNonVoters(Membership):
    """A candidate counts votes of servers that are not among the voters (microsoft/CCF#5929)."""

    def wins(self, server: Server, candidate: Candidate) -> bool:
        members = self.members_of(server)
        sets = members.voters, members.outgoing
        return all(2 * len(candidate.votes) > len(voters) for voters in sets)


@mutant(
    raft_membership,
    "some server is electable",
    spare=0,
    add=0,
    remove=1,
    max_log=3,
    requests=2,
    network=LOW_CAPACITY,
)
class UsesAppliedConfiguration(Membership):
    """A server uses the last applied configuration, not the latest one in its log.

    (etcd-io/etcd#7280; etcd-io/etcd#11284)
    """

    def members_of(self, server: Server) -> Configuration:
        return self.applied_configuration(server)


@mutant(
    raft_membership,
    "termination",
    nodes=1,
    add=1,
    remove=0,
    faults=Faults(crashes=1),
    liveness=True,
)
class NewServerDoesNotVote(Membership):
    """A server does not vote until its own log shows that it is a voter (etcd-io/etcd#10998)."""

    def may_grant_vote(self, server: Server, candidate: NodeId, request: RequestVote) -> bool:
        return self.may_campaign(server) and super().may_grant_vote(server, candidate, request)


@mutant(
    raft_membership,
    "termination",
    nodes=1,
    add=1,
    terms=2,
    max_log=4,
    faults=Faults(),
    liveness=True,
)
class StaysInInheritedJointConsensus(Membership):
    """A new leader does not leave a joint configuration that an earlier leader entered.

    (etcd-io/etcd#12136)
    """

    def may_leave_joint(self, server: Server) -> bool:
        changes = [entry for entry in server.log if isinstance(entry.command, Configuration)]
        return super().may_leave_joint(server) and changes[-1].term == server.term


@mutant(raft_membership, "some server is electable", nodes=2, spare=0, add=0, remove=1, terms=1)
class StopsCampaigningEarly(Membership):
    """A server stops campaigning as soon as its log contains its removal, even if uncommitted.

    (microsoft/CCF#5919; Ongaro's thesis, Figure 4.6)
    """

    def may_campaign(self, server: Server) -> bool:
        return server.id in self.members_of(server).voters


@mutant(
    raft_membership,
    "some server is electable",
    learners=True,
    max_log=3,
    requests=2,
    network=LOW_CAPACITY,
)
class SendsToLearnersAtOnce(Membership):
    """A new leader sends entries to a learner before its first commit, which can block elections.

    The learner's log then has a later term, so it denies its vote to a rival that needs it.
    """

    def may_send_entries(self, server: Server, peer: Peer) -> bool:
        return True


@mutant(raft_membership, "no disruptive server", nodes=2, spare=0, faults=Faults(), liveness=True)
class DropsRemovedPeers(Membership):
    """A leader stops replicating to a removed server at once, so that server keeps campaigning.

    (braft, found by Specula, CA-6; RAFT, section 6)
    """

    def peers_of(self, server: Server) -> tuple[NodeId, ...]:
        return tuple(sorted(self.members_of(server).all_members - {server.id}))


@mutant(
    raft_membership, "electable nodes are complete", spare=0, add=0, remove=2, terms=1, max_log=3
)
class LeavesJointConsensusEarly(Membership):
    """A leader leaves joint consensus before the joint configuration is committed."""

    def may_leave_joint(self, server: Server) -> bool:
        return bool(self.members_of(server).outgoing)


@mutant(raft_membership, "termination", nodes=2, spare=0, faults=Faults(), liveness=True)
class RemovedLeaderStays(Membership):
    """A leader that has been removed does not step down (etcd-io/etcd#11038)."""

    def is_removed(self, server: Server) -> bool:
        return False


@mutant(raft_membership, "termination", nodes=1, add=1, faults=Faults(crashes=1), liveness=True)
class OutgoingVoterOmitsOwnVote(Membership):
    """During joint consensus, a candidate that is only an old voter does not count its own vote.

    (scylladb/scylladb#10618)
    """

    def wins(self, server: Server, candidate: Candidate) -> bool:
        if server.id in self.members_of(server).voters:
            return super().wins(server, candidate)
        return super().wins(server, Candidate(candidate.votes - {server.id}))


@mutant(raft_full, "termination", snapshot_every=3, liveness=True)
class FollowsDeadLeader(FullRaft):
    """A server that may not campaign never times out, so it ignores a failed leader's successors.

    Only a timeout would end its stickiness to that leader.
    """

    def forgets_silent_leader(self, server: Server) -> bool:
        return False


@mutant(raft_full, "termination", snapshot_every=3, liveness=True)
class FollowsOnlyKnownMembers(FullRaft):
    """A server takes no entries from a leader that its configuration lacks (against OD §4.1)."""

    def on_append_entries(
        self, server: Server, source: NodeId, append: AppendEntries
    ) -> Step[Server] | None:
        if not self.members_of(server).has_voter(source):
            append = replace(append, entries=())
        return super().on_append_entries(server, source, append)


@mutant(
    raft_membership,
    "electable nodes are complete",
    nodes=1,
    spare=2,
    learners=True,
    terms=1,
    max_log=3,
    requests=2,
    faults=CRASH,
)
class AlwaysSendsBeforeWriting(Membership):
    """A leader sends AppendEntries before its write, even if it commits by that write alone.

    A learner then applies an entry that the sole voter may lose.
    """

    def may_send_before_write(self, before: Server, after: Server) -> bool:
        return True


@mutant(
    raft_full, "uses latest configuration", nodes=1, remove=1, max_log=3, faults=Faults(crashes=1)
)
class SnapshotWithoutMembers(FullRaft):
    """A snapshot does not contain the configuration.

    (async-raft#133; moby/swarmkit#238; databendlabs/openraft#1808)
    """

    def members_for_snapshot(self, server: Server) -> Configuration | None:
        return None


@mutant(raft_full, "uses latest configuration")
class SnapshotWithLatestMembers(FullRaft):
    """A snapshot contains a configuration that is not yet committed.

    (canonical/raft#250; ClickHouse/ClickHouse#105784)
    """

    def members_for_snapshot(self, server: Server) -> Configuration | None:
        return self.members_of(server)


@mutant(raft_membership, "electable nodes are complete", learners=True, remove=0, terms=1)
class CommitsWithLearners(Membership):
    """A leader counts the acknowledgements of learners as if they were those of voters.

    (similar to rabbitmq/ra#427)
    """

    def is_stored(self, server: Server, peers: frozenset[Peer], index: int) -> bool:
        members = self.members_of(server)
        stored = {server.id, *(peer.node for peer in peers if peer.match >= index)}
        return all(
            2 * len(stored & (voters | members.learners)) > len(voters)
            for voters in (members.voters, members.outgoing)
            if voters
        )


@mutant(
    raft_membership,
    "termination",
    liveness=True,
    nodes=1,
    add=1,
    remove=0,
    learners=True,
    faults=CRASH,
)
class LearnersInflateQuorum(Membership):
    """Learners raise the size of an election's majority, although their votes do not count.

    One voter with one learner never leads again after a restart. (camunda/camunda#57387)
    """

    def wins(self, server: Server, candidate: Candidate) -> bool:
        members = self.members_of(server)
        votes = list(filter(members.has_voter, candidate.votes))
        has_enough = 2 * len(votes) > len(members.voters | members.learners)
        return has_enough and super().wins(server, candidate)
