"""Mutants of Paxos.

The ``note`` of a mutant derives the length of its counterexample by hand. With three acceptors, it
takes nine steps to decide a value in one ballot: one client request, and then eight deliveries (two
prepares, two promises, two accepts and two votes). A ballot that gets only one vote takes six
steps, because it stops after the delivery of its first accept.
"""

from paxiom.impl.ballots import Ballot
from paxiom.impl.names import NodeId, Value
from paxiom.impl.paxos import Acceptor, Paxos, Promise, Proposer, Server, Stable, Vote
from paxiom.impl.quorum import minimal_quorums
from paxiom.model_check.model.environment import Delivery, Faults, Network
from paxiom.model_check.protocols.bug import Bugs
from paxiom.model_check.protocols.paxos.model import paxos

DUPLICATING = Network(delivery=Delivery.DUPLICATING)
CRASH, NO_FAULT = Faults(crashes=1), Faults()

bugs = Bugs(
    paxos,
    base={"faults": Faults()},
    violates="agreement",
    omitted={
        "P10": "If an acceptor stores a single ballot for both its promise and its vote, the "
        "reported votes cannot be ordered. The value to propose then depends on the iteration "
        "order of a set, so the handler is not deterministic.",
        "P18": "The bug needs EPaxos, which tracks dependencies between commands.",
    },
)


@bugs.add(
    "P01",
    length=18,
    found_at={"ballots": 2},
    missed_at={"ballots": 1},
    source="a classic error",
    note="Two ballots decide.",
)
class IgnoresReportedVotes(Paxos):
    """A proposer always proposes its own value, whatever votes the acceptors report."""

    def value_to_propose(self, proposer: Proposer) -> Value:
        return proposer.value


@bugs.add(
    "P02",
    length=24,
    found_at={"ballots": 3},
    missed_at={"ballots": 2},
    source="a classic error",
    note="Two ballots decide, and a lower ballot gets one vote (9 + 9 + 6 steps).",
)
class AdoptsLowestVote(Paxos):
    """A proposer adopts the value of the lowest vote reported, not of the highest."""

    def value_to_propose(self, proposer: Proposer) -> Value:
        votes = [vote for _, vote in proposer.promises if vote is not None]
        return min(votes, key=lambda vote: vote.ballot).value if votes else proposer.value


@bugs.add(
    "P03",
    length=18,
    found_at={"ballots": 2},
    missed_at={"ballots": 1},
    source="a classic error",
    note="Two ballots decide.",
)
class VotesDespitePromise(Paxos):
    """An acceptor votes without checking its promise."""

    def may_vote(self, acceptor: Acceptor, ballot: Ballot) -> bool:
        return True


@bugs.add(
    "P04",
    length=24,
    found_at={"ballots": 3},
    missed_at={"ballots": 2},
    source="Brooker 2021, via apache/cassandra CASSANDRA-17162",
    note="Two ballots decide, and a third ballot, between or above them, gets one vote.",
)
class VotesWithoutPromising(Paxos):
    """An acceptor that votes does not raise its promise."""

    def promise_after_vote(self, acceptor: Acceptor, ballot: Ballot) -> Ballot | None:
        return acceptor.promised


@bugs.add(
    "P05",
    length=19,
    found_at={"ballots": 2, "faults": CRASH},
    missed_at={"faults": NO_FAULT},
    source="a classic error",
    note="Two ballots decide. Meanwhile, an acceptor crashes during a step and recovers.",
)
class ForgetsPromises(Paxos):
    """An acceptor does not persist its promise."""

    def stable(self, server: Server) -> Stable:
        accepted = server.acceptor.accepted if server.acceptor else None
        return Stable(Acceptor(None, accepted), server.used)


@bugs.add(
    "P06",
    length=20,
    found_at={"ballots": 2, "faults": CRASH},
    missed_at={"faults": NO_FAULT},
    source="a classic error",
    note="Two ballots decide. Meanwhile, an acceptor sends its vote, crashes and recovers.",
)
class ForgetsVotes(Paxos):
    """An acceptor does not persist its vote."""

    def stable(self, server: Server) -> Stable:
        promised = server.acceptor.promised if server.acceptor else None
        return Stable(Acceptor(promised, None), server.used)


@bugs.add(
    "P07",
    length=19,
    found_at={"ballots": 2, "faults": Faults(disk_losses=1)},
    missed_at={"faults": NO_FAULT},
    source="Michael et al., Recovering Shared Objects Without Stable Storage, DISC 2017",
    note="Two ballots decide. Meanwhile, an acceptor loses its disk during a step and recovers.",
)
class RejoinsEmpty(Paxos):
    """A node that has lost its disk participates as if it had never voted."""

    def acceptor_after_disk_loss(self) -> Acceptor | None:
        return Acceptor()


@bugs.add(
    "P08",
    length=18,
    found_at={"ballots": 1, "requests": 2, "faults": CRASH, "network": DUPLICATING},
    missed_at={"faults": NO_FAULT},
    source="phxpaxos#145",
    note="A ballot decides (9 steps). Its proposer crashes and recovers (2). The same ballot "
    "decides again, using duplicates of the old promises (7).",
)
class ReusesBallots(Paxos):
    """A proposer forgets its ballots in a crash, and reuses one.

    It would be safe here for two different proposers to use the same ballot. An acceptor promises
    each ballot only once, so at most one of them would get promises from a majority.
    """

    def stable(self, server: Server) -> Stable:
        return Stable(server.acceptor or Acceptor(), None)


@bugs.add(
    "P09",
    length=19,
    found_at={"ballots": 3, "proposers": 2},
    missed_at={"ballots": 2},
    source="luohaha/MyPaxos#18",
    note="Two ballots decide. One of them is a retry, in which the proposer counts a promise that "
    "was made for its first attempt.",
)
class CountsOldPromises(Paxos):
    """A proposer counts promises for an earlier ballot."""

    def is_current_promise(self, proposer: Proposer, promise: Promise) -> bool:
        return promise.ballot <= proposer.ballot


@bugs.add(
    "P11",
    length=28,
    found_at={"ballots": 4, "proposers": 2},
    missed_at={"ballots": 3},
    source="booth#47",
    note="Two proposers run two ballots each. Each proposer then counts the votes from both of its "
    "ballots towards one quorum.",
)
class CountsVotesAcrossBallots(Paxos):
    """A learner adds up votes for a value from different ballots."""

    def is_chosen(self, votes: frozenset[tuple[NodeId, Vote]], vote: Vote) -> bool:
        return self.phase2.is_quorum({node for node, cast in votes if cast.value == vote.value})


@bugs.add(
    "P12",
    length=10,
    found_at={"nodes": 2, "acceptors": 1},
    missed_at={"acceptors": 2},
    source="n2paxos, found by Specula (specula-org/specula-case-studies)",
    note="Two ballots decide, each with one promise and one vote. One of the two votes comes from "
    "a node that is not an acceptor.",
)
class CountsNonAcceptors(Paxos):
    """A learner counts votes of nodes that are not acceptors."""

    def is_chosen(self, votes: frozenset[tuple[NodeId, Vote]], vote: Vote) -> bool:
        quorum_size = min(map(len, minimal_quorums(self.phase2)))
        return len({node for node, cast in votes if cast == vote}) >= quorum_size


@bugs.add(
    "P13",
    length=14,
    misconfiguration={"phase1": 1},
    found_at={"ballots": 2},
    missed_at={"ballots": 1},
    source="Whittaker et al. 2021, reporting a bug in DPaxos",
    note="Two ballots decide, each with one prepare and one promise fewer than usual.",
)
class DisjointQuorums(Paxos):
    """Quorums of the two phases need not intersect."""
