"""The Raft node of oxidedb 0.1.0, unmodified, with its threads and locks. See README.md."""

from types import SimpleNamespace

from oxidedb.raft import node as library

from paxiom import Bound, Model, Objects, RaftMonitor, ThreadedNode, node_ids
from paxiom.spec.properties.raft import SAFETY, raft_replica
from paxiom.spec.properties.replicated_log import some_leader

# An election timeout of 50 ms, which is one sleep of the ticker.
library.random = SimpleNamespace(randint=lambda _low, _high: 50)


class Server(ThreadedNode):
    """Holds a Raft node, and stands in for its gRPC client and server."""

    def main(self, disk):
        peers = [node for node in self.nodes if node != self.name]
        self.raft = library.MemoryRaftNode(self.name, peers, None, network_client=self)

    def request_vote(self, peer, request):
        return self.call(peer, request)

    def append_entries(self, peer, request):
        return self.call(peer, request)

    def serve(self, source, message):
        if isinstance(message, library.RequestVoteRequest):
            return self.raft.request_vote(message)
        return self.raft.append_entries(message)

    def replica(self):
        """Return what the properties observe. The public accessors would take a lock."""
        raft = self.raft
        return raft_replica(
            term=raft._current_term,
            leads=raft._state is library.NodeState.LEADER,
            log=[(entry.term, entry.command or None) for entry in raft._log],  # None is a no-op
            commit=raft._commit_index,
        )


def model(*, nodes: int = 3, terms: int = 2, ticks: int = 2) -> Model:
    """Elections in oxidedb, and the replication of each leader's empty entry.

    Args:
        nodes: Number of nodes.
        terms: Maximum number of terms.
        ticks: Maximum number of election timeouts and heartbeats per node.
    """
    return Model(
        name="oxidedb",
        protocol=Objects(Server, node_ids(nodes), horizon=0),
        properties=(*SAFETY, some_leader),
        monitor=RaftMonitor(),
        observe=Server.replica,
        bounds=(Bound(f"terms <= {terms}", lambda node: node.raft._current_term <= terms),),
        timer_budgets={"tick": ticks, "time passes": 0},
    )
