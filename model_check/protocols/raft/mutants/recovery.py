"""Mutants of the recovery of Raft after the loss of quorum."""

from dataclasses import replace

from paxiom.impl.names import NodeId
from paxiom.impl.raft import Entry, Server, Stable
from paxiom.impl.raft.core import extended
from paxiom.impl.raft.membership import Configuration, latest_configuration
from paxiom.impl.raft.snapshots import compacted
from paxiom.model_check.protocols.mutant import mutant
from paxiom.model_check.protocols.raft.recovery import RecoveringRaft, raft_recovery


@mutant(
    raft_recovery,
    "state machine safety",
    others_run=True,
    nodes=3,
    max_log=1,
    writers=0,
    requests=0,
    snapshot_every=3,
)
class ForcesNewClusterDespiteQuorum(RecoveringRaft):
    """A server forces a new cluster although the old one still has a quorum.

    (etcd-io/etcd#14009; etcd-io/etcd#2331)
    """

    def may_force_new_cluster(self, server: Server) -> bool:
        return True


@mutant(raft_recovery, "survivor keeps its log")
class ForcesEmptyLog(RecoveringRaft):
    """Forcing a new cluster discards the survivor's whole log."""

    def force_new_cluster(self, node: NodeId, stable: Stable) -> Stable:
        return super().force_new_cluster(node, replace(stable, log=()))


@mutant(raft_recovery, "survivor keeps its log")
class ForcesLogWithoutSnapshot(RecoveringRaft):
    """Forcing a new cluster copies only the entries that follow the snapshot."""

    def force_new_cluster(self, node: NodeId, stable: Stable) -> Stable:
        return super().force_new_cluster(node, replace(stable, log=compacted(stable.log).entries))


@mutant(raft_recovery, "survivor keeps its log", remove=1, writers=0)
class ForcesLogWithoutLastChange(RecoveringRaft):
    """Forcing a new cluster drops a change of members at the end of the log, as if unfinished."""

    def force_new_cluster(self, node: NodeId, stable: Stable) -> Stable:
        log = stable.log
        if latest_configuration(log, max(0, len(log) - 1), len(log)):
            log = log[: len(log) - 1]
        return super().force_new_cluster(node, replace(stable, log=log))


@mutant(
    raft_recovery,
    "survivor can elect itself",
    nodes=1,
    spare=1,
    add=1,
    remove=1,
    writers=0,
    max_log=3,
    survivor=2,
)
class ForcesJointConfiguration(RecoveringRaft):
    """Forcing a new cluster replaces the voters, but keeps the outgoing ones of joint consensus."""

    def force_new_cluster(self, node: NodeId, stable: Stable) -> Stable:
        old = latest_configuration(stable.log, 0, len(stable.log))
        members = Configuration(frozenset({node}), outgoing=old.outgoing if old else frozenset())
        entry = Entry(stable.term + 1, members)
        return replace(stable, term=entry.term, vote=None, log=extended(stable.log, entry))
