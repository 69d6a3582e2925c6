"""Variations of the built-in models of Raft, as evidence for docs/explanation/claims.md.

paxiom check examples/raft_claims.py:witness --no-disk
"""

from paxiom import Faults, Model, NodeId
from paxiom.impl.raft import Server, Stable
from paxiom.impl.raft.witness import WitnessedRaft
from paxiom.protocols import raft_witness


class DisklessWitness(WitnessedRaft):
    """A witness that keeps its term, vote and log only in memory."""

    def after_restart(self, node: NodeId, stable: Stable) -> Server:
        """A witness restarts with nothing."""
        return super().after_restart(node, Stable() if node in self.witnesses else stable)


def witness(*, disk: bool = True) -> Model:
    """One election among two servers and a witness, any of which may restart."""
    protocol = WitnessedRaft if disk else DisklessWitness
    return raft_witness(protocol=protocol, terms=1, max_log=1, requests=0, faults=Faults(crashes=1))
