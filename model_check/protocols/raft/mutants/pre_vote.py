"""Mutants of PreVote and CheckQuorum in Raft: no leader is elected, or no leader lasts."""

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Step
from paxiom.impl.raft import Candidate, Leader, RequestVote, Server
from paxiom.impl.raft.pre_vote import Message, PreVote, PreVoteRaft, RequestPreVote
from paxiom.model_check.protocols.mutant import mutant
from paxiom.model_check.protocols.raft.extensions.pre_vote import raft_pre_vote


@mutant(
    raft_pre_vote,
    "a leader commits its log",
    terms=1,
    max_log=0,
    noop=False,
    liveness=True,
    nodes=2,
)
class IgnoresOtherTerms(PreVoteRaft):
    """A server ignores pre-vote requests and responses from other terms.

    (etcd-io/etcd#8243; canonical/raft#279)
    """

    def receive(self, state: Server, source: NodeId, message: Message) -> Step[Server] | None:
        if isinstance(message, RequestPreVote | PreVote) and message.term != state.term:
            return None
        return super().receive(state, source, message)


@mutant(
    raft_pre_vote,
    "a leader commits its log",
    terms=1,
    max_log=0,
    noop=False,
    liveness=True,
    nodes=2,
)
class IgnoresTermOfPreVote(PreVoteRaft):
    """A server responds to pre-votes, but does not adopt a higher term from them.

    (databendlabs/openraft#1796)
    """

    def adopt_term(self, server: Server, message: Message) -> Server:
        if isinstance(message, RequestPreVote | PreVote):
            return server
        return super().adopt_term(server, message)


@mutant(raft_pre_vote, None, terms=1, max_log=0, noop=False, liveness=True, nodes=2)
class IgnoresFormerLeader(PreVoteRaft):
    """A server ignores vote requests even from its former leader, which has stepped down.

    In the bug report, the former leader could not be elected for as long as the other server sent
    it heartbeats. Here followers send no heartbeats, and the server stops ignoring vote requests
    after an election timeout. (hashicorp/raft#606)
    """

    def is_disruptive(self, server: Server, candidate: NodeId, request: RequestVote) -> bool:
        return self.leader_hint(server) is not None


@mutant(raft_pre_vote, "bounded term gap", max_log=0, noop=False)
class StaysCandidate(PreVoteRaft):
    """A candidate that loses an election starts the next term without a new pre-vote.

    (canonical/raft#196)
    """

    def needs_pre_votes(self, server: Server) -> bool:
        return not isinstance(server.role, Candidate)


@mutant(
    raft_pre_vote, "a leader keeps its term", max_log=0, noop=False, liveness=True, isolated=True
)
class SkipsPreVote(PreVoteRaft):
    """A server campaigns without a pre-vote, so one that was isolated disrupts the leader.

    (Ongaro's thesis, section 9.6)
    """

    def needs_pre_votes(self, server: Server) -> bool:
        return False


@mutant(raft_pre_vote, None, terms=1, liveness=True, nodes=2)
class IgnoresLogOfPreCandidate(PreVoteRaft):
    """A server grants a pre-vote to a candidate whose log is not up-to-date.

    That candidate loses the election, but another candidate can still win. (ClickHouse/NuRaft#134)
    """

    def may_grant_pre_vote(self, server: Server, request: RequestPreVote) -> bool:
        return request.term == server.term


@mutant(raft_pre_vote, None, terms=1, max_log=0, noop=False, liveness=True, nodes=2)
class LeaderGrantsPreVote(PreVoteRaft):
    """A leader grants pre-votes.

    In the bug report, the leader then fails an assertion. Here the leader is merely deposed by a
    server that received a heartbeat too late. That can also happen without the bug.
    (daos-stack/raft#70; baidu/braft#365)
    """

    def is_disruptive(self, server: Server, candidate: NodeId, request: RequestVote) -> bool:
        return not isinstance(server.role, Leader) and super().is_disruptive(
            server, candidate, request
        )


@mutant(
    raft_pre_vote,
    "stable leadership",
    terms=1,
    max_log=0,
    noop=False,
    liveness=True,
    reachable_peers=1,
)
class NoLeaderStickiness(PreVoteRaft):
    """A server grants votes although it has a live leader (no leader stickiness).

    One broken link is then enough to cause a livelock: the servers at its two ends depose each
    other forever. (Cloudflare, 2 November 2020; Howard and Abraham, Raft does not Guarantee
    Liveness in the face of Network Faults, 2020)
    """

    def is_disruptive(self, server: Server, candidate: NodeId, request: RequestVote) -> bool:
        return False


@mutant(
    raft_pre_vote, "a leader commits its log", terms=1, liveness=True, nodes=4, reachable_peers=1
)
class SkipsCheckQuorum(PreVoteRaft):
    """A leader without a quorum does not step down, and its followers block any election.

    (Howard and Abraham, Raft does not Guarantee Liveness in the face of Network Faults, 2020)
    """

    def hears_quorum(self, server: Server) -> bool:
        return True
