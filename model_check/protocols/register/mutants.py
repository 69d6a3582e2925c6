"""Mutants of quorum registers."""

from paxiom.impl.register import Querying, QuorumRegister, Responses, Server, Stamp, Stamped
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


@mutant(register, "linearizability", clients=2, read_quorum=3, write_quorum=1)
class QueriesOneReplica(QuorumRegister):
    """A call trusts the first response to its query."""

    def has_queried(self, call: Querying) -> bool:
        return True


@mutant(register, "linearizability", nodes=2, value_count=2, requests=2)
class CountsOwnCalls(QuorumRegister):
    """A writer takes its timestamps from its own counter, as if it were the only writer."""

    def next_stamp(self, server: Server, responses: Responses) -> Stamp:
        return Stamp(server.calls, server.id)


@mutant(register, "linearizability", nodes=2, value_count=2, requests=2)
class KeepsLastArrival(QuorumRegister):
    """A replica stores every value that arrives, whatever its timestamp."""

    def value_to_keep(self, stored: Stamped, stamped: Stamped) -> Stamped:
        return stamped
