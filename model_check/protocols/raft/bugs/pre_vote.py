"""Mutants of pre-vote and check-quorum in Raft: no leader, or none that stays."""

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Step
from paxiom.impl.raft import Candidate, Leader, RequestVote, Server
from paxiom.impl.raft.pre_vote import Message, PreVote, PreVoteRaft, RequestPreVote
from paxiom.model_check.protocols.bug import Bugs
from paxiom.model_check.protocols.raft.extensions.pre_vote import raft_pre_vote

HOWARD = "Howard and Abraham, Raft does not Guarantee Liveness in the face of Network Faults (2020)"
# Only elections: no entry is ever created.
ELECTIONS = {"terms": 1, "max_log": 0, "noop": False}
LIVENESS = {**ELECTIONS, "liveness": True}
TWO = {**LIVENESS, "nodes": 2}

bugs = Bugs(
    raft_pre_vote,
    omitted={
        "V02": "etcd-io/etcd#8501: only some servers ask for pre-votes. The deadlock is that of "
        "V03; here all servers run the same protocol.",
        "V05": "hashicorp/raft#609: a pre-vote restarts the election timeout of the voter. Here "
        "timeouts are no part of the protocol: the driver restarts them for the leader alone.",
    },
)


@bugs.add(
    "V01",
    violates="a leader commits its log",
    length=7,
    found_at=TWO,
    missed_at={"nodes": 1},
    source="etcd-io/etcd#8243; canonical/raft#279",
)
class IgnoresOtherTerms(PreVoteRaft):
    """A server ignores pre-votes and requests for them if they are not of its own term."""

    def receive(self, state: Server, source: NodeId, message: Message) -> Step[Server] | None:
        if isinstance(message, RequestPreVote | PreVote) and message.term != state.term:
            return None
        return super().receive(state, source, message)


@bugs.add(
    "V03",
    violates="a leader commits its log",
    length=8,
    found_at=TWO,
    missed_at={"nodes": 1},
    source="databendlabs/openraft#1796",
)
class LearnsNoTerm(PreVoteRaft):
    """A server learns of no higher term from pre-votes, though it answers."""

    def adopt_term(self, server: Server, message: Message) -> Server:
        if isinstance(message, RequestPreVote | PreVote):
            return server
        return super().adopt_term(server, message)


@bugs.survivor("V04", found_at=TWO, source="hashicorp/raft#606")
class IgnoresFormerLeader(PreVoteRaft):
    """A server ignores its leader, too, when that has stepped down and asks for votes.

    There, the former leader was kept waiting as long as the other server sent it heartbeats. Here
    followers send none, and their own timeouts end it.
    """

    def is_disruptive(self, server: Server, candidate: NodeId, request: RequestVote) -> bool:
        return self.leader_hint(server) is not None


@bugs.add(
    "V06",
    violates="terms stay together",
    length=7,
    found_at={**ELECTIONS, "terms": 2},
    missed_at={"terms": 1},
    source="canonical/raft#196",
)
class StaysCandidate(PreVoteRaft):
    """A candidate that was not elected starts the next term without asking again."""

    def needs_pre_votes(self, server: Server) -> bool:
        return not isinstance(server.role, Candidate)


@bugs.add(
    "V06b",
    violates="a leader keeps its term",
    length=9,
    found_at={**LIVENESS, "terms": 2, "isolated": True},
    missed_at={"terms": 1},
    source="Ongaro's thesis, section 9.6",
)
class SkipsPreVote(PreVoteRaft):
    """A server starts an election without a pre-vote: one that was isolated deposes the leader."""

    def needs_pre_votes(self, server: Server) -> bool:
        return False


@bugs.survivor("V06c", found_at={**TWO, "max_log": 1, "noop": True}, source="ClickHouse/NuRaft#134")
class IgnoresLogOfPreCandidate(PreVoteRaft):
    """A server grants a pre-vote to a candidate for which it would not vote.

    An election fails for it, but others get their turn.
    """

    def may_grant_pre_vote(self, server: Server, request: RequestPreVote) -> bool:
        return request.term == server.term


@bugs.survivor("V09", found_at=TWO, source="daos-stack/raft#70; baidu/braft#365")
class LeaderGrantsPreVote(PreVoteRaft):
    """A leader grants pre-votes.

    There, it then fails an assertion. Here it loses the lead to a server that a heartbeat has
    reached too late, which may happen in any case.
    """

    def is_disruptive(self, server: Server, candidate: NodeId, request: RequestVote) -> bool:
        return not isinstance(server.role, Leader) and super().is_disruptive(
            server, candidate, request
        )


@bugs.add(
    "V10",
    violates="one leader stays",
    length=30,
    found_at={**LIVENESS, "reachable_peers": 1},
    missed_at={"reachable_peers": 2},
    source=f"Cloudflare, 2 November 2020; {HOWARD}",
)
class VotesAgainstItsLeader(PreVoteRaft):
    """A server grants votes though it hears from its leader, and one broken link is enough.

    The two servers that it separates depose each other for ever.
    """

    def is_disruptive(self, server: Server, candidate: NodeId, request: RequestVote) -> bool:
        return False


@bugs.add(
    "V11",
    violates="a leader commits its log",
    length=25,
    found_at={"terms": 1, "max_log": 1, "liveness": True, "nodes": 4, "reachable_peers": 1},
    missed_at={"nodes": 3},
    source=HOWARD,
)
class SkipsCheckQuorum(PreVoteRaft):
    """A leader that hears from no quorum goes on, and those who still hear it elect no other."""

    def hears_quorum(self, server: Server) -> bool:
        return True
