"""Mutants of PreVote and CheckQuorum in Raft: no leader is elected, or no leader lasts."""

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Step
from paxiom.impl.raft import Candidate, Leader, RequestVote, Server
from paxiom.impl.raft.pre_vote import Message, PreVote, PreVoteRaft, RequestPreVote
from paxiom.model_check.protocols.bug import Bugs
from paxiom.model_check.protocols.raft.extensions.pre_vote import raft_pre_vote

HOWARD = "Howard and Abraham, Raft does not Guarantee Liveness in the face of Network Faults (2020)"
# These bounds allow only elections: no log entry is ever created.
ELECTIONS = {"terms": 1, "max_log": 0, "noop": False}
LIVENESS = {**ELECTIONS, "liveness": True}
TWO_NODES = {**LIVENESS, "nodes": 2}

bugs = Bugs(
    raft_pre_vote,
    omitted={
        "V02": "etcd-io/etcd#8501: only some servers use PreVote. Here all servers run the same "
        "protocol. V03 shows the same deadlock.",
        "V05": "hashicorp/raft#609: a pre-vote resets the voter's election timeout. Here timeouts "
        "are not part of the protocol, and the driver resets them only on a message from the "
        "leader.",
    },
)


@bugs.add(
    "V01",
    violates="a leader commits its log",
    length=9,
    found_at=TWO_NODES,
    missed_at={"nodes": 1},
    source="etcd-io/etcd#8243; canonical/raft#279",
)
class IgnoresOtherTerms(PreVoteRaft):
    """A server ignores pre-vote requests and responses from other terms."""

    def receive(self, state: Server, source: NodeId, message: Message) -> Step[Server] | None:
        if isinstance(message, RequestPreVote | PreVote) and message.term != state.term:
            return None
        return super().receive(state, source, message)


@bugs.add(
    "V03",
    violates="a leader commits its log",
    length=10,
    found_at=TWO_NODES,
    missed_at={"nodes": 1},
    source="databendlabs/openraft#1796",
)
class IgnoresTermOfPreVote(PreVoteRaft):
    """A server responds to pre-votes, but does not adopt a higher term from them."""

    def adopt_term(self, server: Server, message: Message) -> Server:
        if isinstance(message, RequestPreVote | PreVote):
            return server
        return super().adopt_term(server, message)


@bugs.survivor("V04", found_at=TWO_NODES, source="hashicorp/raft#606")
class IgnoresFormerLeader(PreVoteRaft):
    """A server ignores vote requests even from its former leader, which has stepped down.

    In the bug report, the former leader could not be elected for as long as the other server sent
    it heartbeats. Here followers send no heartbeats, and the server stops ignoring vote requests
    after an election timeout.
    """

    def is_disruptive(self, server: Server, candidate: NodeId, request: RequestVote) -> bool:
        return self.leader_hint(server) is not None


@bugs.add(
    "V06",
    violates="bounded term gap",
    length=7,
    found_at={**ELECTIONS, "terms": 2},
    missed_at={"terms": 1},
    source="canonical/raft#196",
)
class StaysCandidate(PreVoteRaft):
    """A candidate that loses an election starts the next term without a new pre-vote."""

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
    """A server campaigns without a pre-vote, so one that was isolated disrupts the leader."""

    def needs_pre_votes(self, server: Server) -> bool:
        return False


@bugs.survivor(
    "V06c", found_at={**TWO_NODES, "max_log": 1, "noop": True}, source="ClickHouse/NuRaft#134"
)
class IgnoresLogOfPreCandidate(PreVoteRaft):
    """A server grants a pre-vote to a candidate whose log is not up-to-date.

    That candidate loses the election, but another candidate can still win.
    """

    def may_grant_pre_vote(self, server: Server, request: RequestPreVote) -> bool:
        return request.term == server.term


@bugs.survivor("V09", found_at=TWO_NODES, source="daos-stack/raft#70; baidu/braft#365")
class LeaderGrantsPreVote(PreVoteRaft):
    """A leader grants pre-votes.

    In the bug report, the leader then fails an assertion. Here the leader is merely deposed by a
    server that received a heartbeat too late. That can also happen without the bug.
    """

    def is_disruptive(self, server: Server, candidate: NodeId, request: RequestVote) -> bool:
        return not isinstance(server.role, Leader) and super().is_disruptive(
            server, candidate, request
        )


@bugs.add(
    "V10",
    violates="stable leadership",
    length=34,
    found_at={**LIVENESS, "reachable_peers": 1},
    missed_at={"reachable_peers": 2},
    source=f"Cloudflare, 2 November 2020; {HOWARD}",
)
class NoLeaderStickiness(PreVoteRaft):
    """A server grants votes although it has a live leader (no leader stickiness).

    One broken link is then enough to cause a livelock: the servers at its two ends depose each
    other forever.
    """

    def is_disruptive(self, server: Server, candidate: NodeId, request: RequestVote) -> bool:
        return False


@bugs.add(
    "V11",
    violates="a leader commits its log",
    length=30,
    found_at={"terms": 1, "max_log": 1, "liveness": True, "nodes": 4, "reachable_peers": 1},
    missed_at={"nodes": 3},
    source=HOWARD,
)
class SkipsCheckQuorum(PreVoteRaft):
    """A leader without a quorum does not step down, and its followers block any election."""

    def hears_quorum(self, server: Server) -> bool:
        return True
