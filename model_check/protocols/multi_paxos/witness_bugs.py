"""Mutants of witnesses in Multi-Paxos. None of these bugs has a published report."""

from collections.abc import Hashable

from paxiom.impl.multi_paxos import Candidate, MultiPaxos, Server, Vote
from paxiom.impl.multi_paxos.witness import WitnessedMultiPaxos, has_command
from paxiom.model_check.protocols.bug import Bugs
from paxiom.model_check.protocols.multi_paxos.witness import multi_paxos_witness

Votes = frozenset[Vote]
SAFETY = "state machine safety"

bugs = Bugs(multi_paxos_witness)


@bugs.add("WN01", violates=SAFETY, length=19, found_at={"nodes": 3}, missed_at={"nodes": 4})
class CountsWitnessAsDataNode(WitnessedMultiPaxos):
    """A leader proceeds without learning the command of a vote that only witnesses reported.

    This is safe if every two quorums have a data node in common, as they do in a cluster of three
    data nodes and one witness.
    """

    def knows_commands(self, candidate: Candidate) -> bool:
        return True


@bugs.add(
    "WN02", violates=SAFETY, length=20, found_at={"value_count": 2}, missed_at={"value_count": 1}
)
class WitnessForgetsVote(WitnessedMultiPaxos):
    """A witness forgets its vote."""

    def kept_vote(self, vote: Vote) -> Votes:
        return frozenset()


@bugs.add(
    "WN03",
    violates="applied was requested",
    length=17,
    found_at={"ballots": 2},
    missed_at={"ballots": 1},
)
class ProposesWithheldCommand(WitnessedMultiPaxos):
    """A leader proposes the placeholder that a witness reports instead of a command."""

    def command_to_propose(self, votes: Votes) -> Hashable:
        withheld = frozenset(vote for vote in votes if not has_command(vote))
        return MultiPaxos.command_to_propose(self, withheld or votes)


@bugs.survivor("WNC1")
class WitnessLearns(WitnessedMultiPaxos):
    """A witness learns decisions, as other nodes do."""

    def may_learn(self, server: Server) -> bool:
        return True
