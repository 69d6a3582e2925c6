"""Mutants of quorum registers."""

from paxiom.impl.register import QuorumRegister, Responses
from paxiom.model_check.protocols.mutant import mutant
from paxiom.model_check.protocols.register.model import register


@mutant(register, "linearizability", clients=3, writers=1)
class ReadsWithoutWritingBack(QuorumRegister):
    """A read does not write back a value that is not yet on a quorum.

    In Cassandra, which decides values by Paxos, the equivalent of writing back is to complete a
    pending proposal. (apache/cassandra CASSANDRA-12126; Attiya, Bar-Noy, Dolev, JACM 1995)
    """

    def must_write_back(self, responses: Responses) -> bool:
        return False
