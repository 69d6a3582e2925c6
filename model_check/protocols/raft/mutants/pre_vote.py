"""Mutants of PreVote and CheckQuorum in Raft: no leader is elected, or no leader lasts."""

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Step
from paxiom.impl.raft import (
    AppendEntriesResponse,
    Candidate,
    Leader,
    RequestVote,
    RequestVoteResponse,
    Server,
)
from paxiom.impl.raft.pre_vote import Message, PreVote, PreVoteRaft, RequestPreVote
from paxiom.impl.raft.transfer import TransferRaft
from paxiom.model_check.model.environment import Faults, Network
from paxiom.model_check.protocols.mutant import mutant
from paxiom.model_check.protocols.raft.extensions.pre_vote import raft_pre_vote


@mutant(
    raft_pre_vote, "termination", max_log=0, noop=False, faults=Faults(), liveness=True, nodes=2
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
    raft_pre_vote, "termination", max_log=0, noop=False, faults=Faults(), liveness=True, nodes=2
)
class IgnoresTermOfPreVote(PreVoteRaft):
    """A server responds to pre-votes, but does not adopt a higher term from them.

    (databendlabs/openraft#1796)
    """

    def adopt_term(self, server: Server, message: Message) -> Server:
        if isinstance(message, RequestPreVote | PreVote):
            return server
        return super().adopt_term(server, message)


@mutant(
    raft_pre_vote,
    "termination",
    nodes=2,
    terms=2,
    network=Network(capacity=2),
    faults=Faults(),
    liveness=True,
)
class IgnoresTermOfResponse(PreVoteRaft):
    """A leader ignores a higher term in a response, and keeps sending what the follower rejects.

    Because of stickiness, the follower's requests for pre-votes do not depose it either.
    """

    def adopt_term(self, server: Server, message: Message) -> Server:
        if isinstance(message, AppendEntriesResponse):
            return server
        return super().adopt_term(server, message)  # type: ignore[arg-type]


@mutant(raft_pre_vote, None, max_log=0, noop=False, faults=Faults(), liveness=True, nodes=2)
class IgnoresFormerLeader(PreVoteRaft):
    """A server ignores vote requests even from its former leader, which has stepped down.

    Safe: the network could have lost the requests. In the bug report, the former leader could not
    be elected for as long as the other server sent it heartbeats. Here followers send no
    heartbeats, so the election is delayed only until the server times out. (hashicorp/raft#606)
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


@mutant(raft_pre_vote, "bounded term gap", max_log=0, noop=False)
class SkipsPreVote(PreVoteRaft):
    """A server campaigns without a pre-vote, so one that is isolated runs ahead in its term.

    It then deposes the leader when it rejoins. (Ongaro's thesis, section 9.6)
    """

    def needs_pre_votes(self, server: Server) -> bool:
        return False


@mutant(raft_pre_vote, None, faults=Faults(), liveness=True, nodes=2, terms=2)
class IgnoresLogOfPreCandidate(PreVoteRaft):
    """A server grants a pre-vote to a candidate whose log is not up-to-date.

    Safe: a pre-vote only lets a server start an election, which core Raft allows at any time. The
    real vote still compares the logs. The candidate may lose and waste a term, but another
    candidate can still win. (ClickHouse/NuRaft#134)
    """

    def may_grant_pre_vote(self, server: Server, request: RequestPreVote) -> bool:
        return request.term == server.term


@mutant(
    raft_pre_vote, None, max_log=0, noop=False, faults=Faults(), liveness=True, nodes=2, terms=2
)
class LeaderGrantsPreVote(PreVoteRaft):
    """A leader grants pre-votes.

    Safe: a pre-vote only lets a server start an election, and the leader then handles the vote
    request as in core Raft. The cost is that a server that misses the heartbeats, but can reach the
    leader, may depose it. Our models break links only in both directions, so they do not show this.
    In the bug report, the leader fails an assertion. (daos-stack/raft#70; baidu/braft#365)
    """

    def is_disruptive(self, server: Server, candidate: NodeId, request: RequestVote) -> bool:
        return not isinstance(server.role, Leader) and super().is_disruptive(
            server, candidate, request
        )


@mutant(
    raft_pre_vote,
    "termination",
    max_log=0,
    noop=False,
    liveness=True,
    faults=Faults(),
    broken_links="n1-n3",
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
    raft_pre_vote,
    "termination",
    max_log=0,
    noop=False,
    faults=Faults(),
    liveness=True,
    nodes=4,
    broken_links="n1-n3,n1-n4",
)
class SkipsCheckQuorum(PreVoteRaft):
    """A leader without a quorum does not step down, and its followers block any election.

    (Howard and Abraham, Raft does not Guarantee Liveness in the face of Network Faults, 2020)
    """

    def hears_quorum(self, server: Server) -> bool:
        return True


@mutant(
    raft_pre_vote,
    "bounded term gap",
    max_log=0,
    noop=False,
    faults=Faults(),
    liveness=True,
    broken_links="n1-n3",
)
class WithoutPreVote(TransferRaft):
    """Every election is forced, like a transferee's: there is neither pre-vote nor stickiness.

    A server behind one broken link then raises its term without a majority, and deposes every
    leader, which also violates termination. (Cloudflare, 2 November 2020)
    """

    def time_out(self, server: Server) -> Step[Server]:
        return self.take_over(server)


@mutant(raft_pre_vote, "election safety", max_log=0, noop=False, terms=1, faults=Faults())
class CountsPreVotesAsVotes(PreVoteRaft):
    """A candidate takes a late pre-vote for its term as a vote.

    (discussed in canonical/raft#196)
    """

    def on_pre_vote(self, server: Server, source: NodeId, vote: PreVote) -> Step[Server] | None:
        if isinstance(server.role, Candidate):
            return self.on_vote(server, source, RequestVoteResponse(vote.term + 1, vote.granted))
        return super().on_pre_vote(server, source, vote)
