"""Mutants of recovery after the loss of a majority in Raft."""

from paxiom.impl.raft import Server
from paxiom.model_check.protocols.bug import Bugs
from paxiom.model_check.protocols.raft.recovery import RecoveringRaft, raft_recovery

bugs = Bugs(
    raft_recovery,
    omitted={
        "F02": "tikv/tikv#11932: the server that goes on may lack what was committed. That cannot "
        "be ruled out: paxiom cluster recover says where its log ends.",
        "F03": "etcd-io/etcd#15548: a check compares the data of two clusters. Here clusters do "
        "not speak to each other.",
    },
)


@bugs.add(
    "F01",
    violates="state machine safety",
    length=7,
    found_at={"lost": 0, "terms": 2, "max_log": 2},
    missed_at={"lost": 1},
    source="etcd-io/etcd#14009; etcd-io/etcd#2331",
    note="One server goes on alone, and so do the two others: two histories.",
)
class ForcesNewClusterDespiteQuorum(RecoveringRaft):
    """A server goes on alone although the others are there."""

    def may_force_new_cluster(self, server: Server) -> bool:
        return True
