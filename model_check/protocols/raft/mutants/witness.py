"""Mutants of witnesses in Raft."""

from paxiom.impl.names import NodeId
from paxiom.impl.raft import AppendEntries, Entry, Raft, RequestVote, Server, term_at
from paxiom.impl.raft.witness import WitnessedRaft
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.protocols.mutant import mutant
from paxiom.model_check.protocols.raft.extensions.witness import raft_witness


@mutant(raft_witness, "leader completeness")
class WitnessIgnoresLogLength(WitnessedRaft):
    """A witness votes for a candidate with a shorter log, if its last term is the same.

    (tikv/rfcs#31, which explains why this is unsafe)
    """

    def may_grant_vote(self, server: Server, candidate: NodeId, request: RequestVote) -> bool:
        last_term = term_at(server.log, len(server.log))
        if server.id in self.witnesses and request.last_term == last_term:
            return request.term == server.term and server.stable.vote in (None, candidate)
        return super().may_grant_vote(server, candidate, request)


@mutant(raft_witness, "durability", max_log=3)
class WitnessLeads(WitnessedRaft):
    """A witness campaigns for leadership (tikv/tikv#14118; tikv/tikv#14268)."""

    def may_campaign(self, server: Server) -> bool:
        return True


@mutant(raft_witness, "some server is electable", nodes=2, terms=1, faults=Faults(crashes=1))
class SendsToWitnessBeforeWriting(WitnessedRaft):
    """A leader sends an entry to a witness while it writes the entry.

    A crash can then leave the entry only at the witness, which denies every vote.
    """

    def may_send_before_write(self, before: Server, after: Server) -> bool:
        return Raft.may_send_before_write(self, before, after)


@mutant(raft_witness, "leader completeness")
class WitnessKeepsNoTerms(WitnessedRaft):
    """A witness gets neither the command nor the term of an entry."""

    def kept_by_witness(self, entry: Entry) -> Entry:
        return Entry(0)


@mutant(raft_witness, "state machine safety", nodes=2, terms=1)
class WitnessApplies(WitnessedRaft):
    """A witness applies its entries, although they have no commands."""

    def follower_commit_index(self, server: Server, append: AppendEntries) -> int:
        return Raft.follower_commit_index(self, server, append)
