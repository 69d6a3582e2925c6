"""Mutants of membership changes in Raft."""

from paxiom.impl.names import NodeId
from paxiom.impl.quorum import QuorumSystem, majority
from paxiom.impl.raft import Candidate, RequestVote, Server
from paxiom.impl.raft.membership import Configuration, Membership
from paxiom.impl.requests import Nodes
from paxiom.model_check.model.environment import Delivery, Faults, Network
from paxiom.model_check.protocols.bug import Bugs
from paxiom.model_check.protocols.raft.extensions.membership import raft_membership

ONE_AT_A_TIME = Network(delivery=Delivery.FIFO, lossy=True, capacity=1)
REMOVALS = {"nodes": 3, "spare": 0, "add": 0, "remove": 1}
SWAP = {"nodes": 1, "spare": 1, "add": 1, "remove": 1}
ENTRIES_STAY = "electable nodes are complete"

bugs = Bugs(
    raft_membership,
    omitted={
        "J08": "etcd-io/etcd#12359: no leader can be elected, because a configuration takes "
        "effect only when it is applied. Mutant J06 has the same defect.",
        "J10": "etcd-io/raft, commit bd3c759: a leader repeatedly proposes to leave joint "
        "consensus. Here the leader uses the latest configuration in its log, so its first "
        "proposal to leave takes effect at once.",
        "J11": "etcd-io/etcd#10563: in a cluster of two servers, the leader removes itself, and "
        "the other server never learns that it is the only voter. Here a configuration takes "
        "effect once it is in the log.",
        "J13": "camunda/camunda#63163: a server restarts with a stale configuration, stored "
        "separately from the log. Here the configuration is in the log.",
        "J15": "Jepsen's tests of RethinkDB: a partitioned server is reconfigured outside the "
        "log. Here that is not possible.",
    },
)


@bugs.add(
    "J01",
    violates=ENTRIES_STAY,
    length=23,
    found_at={**REMOVALS, "nodes": 4, "terms": 2, "max_log": 2, "network": ONE_AT_A_TIME},
    missed_at={"nodes": 3},
    source="Ongaro, raft-dev mailing list, 2015: the published algorithm",
    note="Two leaders each remove the other from the configuration. Neither leader's majority "
    "knows of both changes.",
    slow=True,
)
class ReconfiguresBeforeFirstCommit(Membership):
    """A leader changes the configuration before it has committed an entry of its own term."""

    def has_committed_in_term(self, server: Server) -> bool:
        return True


@bugs.add(
    "J02",
    violates=ENTRIES_STAY,
    length=7,
    found_at={**REMOVALS, "terms": 1, "max_log": 3, "requests": 2},
    missed_at={"requests": 1},
    source="Ongaro's thesis, section 4.1, states the rule",
)
class OverlapsChanges(Membership):
    """A leader begins a configuration change before the previous change is committed."""

    def is_configuration_committed(self, server: Server) -> bool:
        return True


@bugs.add(
    "J03",
    violates=ENTRIES_STAY,
    length=6,
    found_at={**REMOVALS, "remove": 2, "terms": 1, "max_log": 2},
    missed_at={"remove": 1},
    source="RAFT, section 6 and Figure 10",
)
class SkipsJointConsensus(Membership):
    """A leader replaces several voters at once, without joint consensus."""

    def may_skip_joint_consensus(self, old: Nodes, new: Nodes) -> bool:
        return True


@bugs.add(
    "J04",
    violates="leader completeness",
    length=11,
    found_at={**REMOVALS, "remove": 2, "terms": 2, "max_log": 3},
    missed_at={"terms": 1},
    source="microsoft/CCF#3948",
)
class UsesMajorityOfUnion(Membership):
    """Joint consensus uses one majority of the old and new voters together, not one of each."""

    def quorum_of(self, server: Server) -> QuorumSystem:
        members = self.members_of(server)
        return majority(tuple(members.voters | members.outgoing))


@bugs.add(
    "J05",
    violates="election safety",
    length=9,
    found_at={**SWAP, "terms": 2, "max_log": 3, "faults": Faults(crashes=1)},
    missed_at={"faults": Faults()},
    source="microsoft/CCF#5929",
)
class CountsNonVoters(Membership):
    """A candidate counts votes of servers that are not among the voters."""

    def wins(self, server: Server, candidate: Candidate) -> bool:
        members = self.members_of(server)
        sets = members.voters, members.outgoing
        return all(2 * len(candidate.votes) > len(voters) for voters in sets)


@bugs.add(
    "J06",
    violates=ENTRIES_STAY,
    length=19,
    found_at={**REMOVALS, "terms": 2, "max_log": 3, "requests": 2, "network": ONE_AT_A_TIME},
    missed_at={"requests": 1},
    source="etcd-io/etcd#7280; etcd-io/etcd#11284",
)
class UsesAppliedConfiguration(Membership):
    """A server uses the last applied configuration, not the latest one in its log."""

    def members_of(self, server: Server) -> Configuration:
        return self.applied_configuration(server)


@bugs.add(
    "J07",
    violates="reconfiguration completes",
    length=27,
    found_at={
        "nodes": 3,
        "terms": 1,
        "max_log": 2,
        "liveness": True,
        "faults": Faults(crash_stops=1),
        "network": Network(delivery=Delivery.FIFO, capacity=2),
    },
    missed_at={"faults": Faults()},
    source="etcd-io/etcd#10998",
    note="After a fourth server is added, one of the original three crashes permanently, so the "
    "new server's vote is needed.",
)
class NewServerDoesNotVote(Membership):
    """A server does not vote until its own log shows that it is a voter."""

    def may_grant_vote(self, server: Server, candidate: NodeId, request: RequestVote) -> bool:
        return self.may_campaign(server) and super().may_grant_vote(server, candidate, request)


@bugs.add(
    "J09",
    violates="reconfiguration completes",
    length=15,
    found_at={**SWAP, "terms": 2, "max_log": 4, "liveness": True},
    missed_at={"terms": 1},
    source="etcd-io/etcd#12136",
)
class StaysInInheritedJointConsensus(Membership):
    """A new leader does not leave a joint configuration that an earlier leader entered."""

    def may_leave_joint(self, server: Server) -> bool:
        changes = [each for each in server.log if isinstance(each.command, Configuration)]
        return super().may_leave_joint(server) and changes[-1].term == server.term


@bugs.add(
    "J12",
    violates="reconfiguration completes",
    length=11,
    found_at={**REMOVALS, "nodes": 2, "terms": 2, "max_log": 2, "liveness": True},
    missed_at={"terms": 1},
    source="microsoft/CCF#5919; Ongaro's thesis, Figure 4.6",
)
class StopsCampaigningEarly(Membership):
    """A server stops campaigning as soon as its log contains its removal, even if uncommitted."""

    def may_campaign(self, server: Server) -> bool:
        return server.id in self.members_of(server).voters


@bugs.add(
    "J14",
    violates="no disruptive server",
    length=7,
    found_at={**REMOVALS, "nodes": 2, "terms": 1, "max_log": 2, "liveness": True},
    missed_at={"remove": 0},
    source="braft, found by Specula (CA-6); RAFT, section 6",
)
class DropsRemovedPeers(Membership):
    """A leader stops replicating to a removed server at once, so that server keeps campaigning."""

    def peers_of(self, server: Server) -> tuple[NodeId, ...]:
        return tuple(sorted(self.members_of(server).all_members - {server.id}))


@bugs.add(
    "J16",
    violates=ENTRIES_STAY,
    length=6,
    found_at={**REMOVALS, "remove": 2, "terms": 1, "max_log": 3},
    missed_at={"remove": 1},
)
class LeavesJointConsensusEarly(Membership):
    """A leader leaves joint consensus before the joint configuration is committed."""

    def may_leave_joint(self, server: Server) -> bool:
        return bool(self.members_of(server).outgoing)


@bugs.add(
    "J17",
    violates="reconfiguration completes",
    length=13,
    found_at={**REMOVALS, "nodes": 2, "terms": 1, "max_log": 2, "liveness": True},
    missed_at={"remove": 0},
    source="etcd-io/etcd#11038",
)
class RemovedLeaderStays(Membership):
    """A leader that has been removed does not step down."""

    def is_removed(self, server: Server) -> bool:
        return False
