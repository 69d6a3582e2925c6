"""Variations of the built-in models of Raft, as evidence for docs/cases/claims.md.

paxiom check examples/consensus/raft_claims.py:witness --no-disk
paxiom check examples/consensus/raft_claims.py:best_log
paxiom check examples/consensus/raft_claims.py:side_effect
"""

from dataclasses import replace

from paxiom import Faults, Model, NodeId, Subject, always
from paxiom.impl.raft import Server, Stable
from paxiom.impl.raft.witness import WitnessedRaft
from paxiom.protocols import raft, raft_witness
from paxiom.spec.properties.raft import RaftReplica


class DisklessWitness(WitnessedRaft):
    """A witness that keeps its term, vote and log only in memory."""

    def after_restart(self, node: NodeId, stable: Stable) -> Server:
        """A witness restarts with nothing."""
        return super().after_restart(node, Stable() if node in self.witnesses else stable)


def witness(*, disk: bool = True) -> Model:
    """One election among two servers and a witness, any of which may restart."""
    protocol = WitnessedRaft if disk else DisklessWitness
    return raft_witness(protocol=protocol, terms=1, max_log=1, requests=0, faults=Faults(crashes=1))


def last_entry(server: RaftReplica) -> tuple[int, int]:
    """Return the term and index of the last entry, by which Raft compares logs."""
    return server.log[-1].term if server.log else 0, len(server.log)


@always(Subject.NODES)
def leader_has_the_best_log(servers: tuple[RaftReplica, ...]) -> bool:
    """No log is more up-to-date than that of a leader in the latest term."""
    term = max(server.term for server in servers)
    best = max(map(last_entry, servers))
    return all(
        last_entry(server) == best for server in servers if server.leads and server.term == term
    )


def best_log(*, nodes: int = 3) -> Model:
    """Two elections and a write. With two nodes, a majority is all of them."""
    model = raft(
        nodes=nodes, terms=2, max_log=1, requests=1, noop=False, faults=Faults(), value_count=1
    )
    return replace(model, properties=(leader_has_the_best_log,))


@always(Subject.NODES)
def one_server_applies(servers: tuple[RaftReplica, ...]) -> bool:
    """At most one server applies the entry, so its side effect happens once."""
    return sum(server.applied for server in servers) <= 1


def side_effect(*, nodes: int = 3) -> Model:
    """One election and a write."""
    model = raft(
        nodes=nodes, terms=1, max_log=1, requests=1, noop=False, faults=Faults(), value_count=1
    )
    return replace(model, properties=(one_server_applies,))
