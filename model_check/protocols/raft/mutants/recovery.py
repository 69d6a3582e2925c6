"""Mutants of Raft's disaster recovery, which forces a new cluster after the loss of quorum."""

from paxiom.impl.raft import Server
from paxiom.model_check.protocols.bug import Bugs
from paxiom.model_check.protocols.raft.recovery import RecoveringRaft, raft_recovery

bugs = Bugs(
    raft_recovery,
    omitted={
        "F02": "tikv/tikv#11932: the surviving server may lack committed entries. That cannot be "
        "prevented, so `paxiom cluster recover` reports where the server's log ends.",
        "F03": "etcd-io/etcd#15548: a consistency check compares the data of two different "
        "clusters. Here clusters do not communicate.",
    },
)


@bugs.add(
    "F01",
    violates="state machine safety",
    length=7,
    found_at={"nodes": 3, "lost": 0, "terms": 2, "max_log": 2},
    missed_at={"lost": 1},
    source="etcd-io/etcd#14009; etcd-io/etcd#2331",
    note="One server forms a new cluster while the other two continue in the old one, so their "
    "logs diverge.",
)
class ForcesNewClusterDespiteQuorum(RecoveringRaft):
    """A server forces a new cluster although the old one still has a quorum."""

    def may_force_new_cluster(self, server: Server) -> bool:
        return True
