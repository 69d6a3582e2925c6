"""Mutants of quorum registers."""

from paxiom.impl.register import QuorumRegister, Responses
from paxiom.model_check.protocols.bug import Bugs
from paxiom.model_check.protocols.register.model import register

bugs = Bugs(register)


@bugs.add(
    "P16",
    violates="linearizability",
    length=16,
    found_at={"clients": 3, "writers": 1},
    missed_at={"clients": 2},
    source="apache/cassandra CASSANDRA-12126; Attiya, Bar-Noy, Dolev, JACM 1995",
    note="A write has reached one replica. One read returns the new value, and a later read "
    "returns the old one.",
)
class ReadsWithoutWritingBack(QuorumRegister):
    """A read does not write back a value that is not yet on a quorum.

    In Cassandra, which decides values by Paxos, the equivalent of writing back is to complete a
    pending proposal.
    """

    def must_write_back(self, responses: Responses) -> bool:
        return False
