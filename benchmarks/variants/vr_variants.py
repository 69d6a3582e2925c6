"""Held-out variants of Viewstamped Replication, model-written without running any search."""

# The docstring of a variant describes its methods.
# ruff: noqa: D102

from collections.abc import Hashable
from dataclasses import dataclass, replace

from paxiom.impl import vr
from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Send, Step


@dataclass(frozen=True, slots=True)
class PipelinedReplica(vr.Replica):
    """The replica remembers which backup acknowledged which log, while that was uncommitted."""

    pipeline: frozenset[tuple[NodeId, vr.Log]] = frozenset()


def _with_pipeline(step: Step[vr.Replica]) -> Step[vr.Replica]:
    state = step.state
    return Step(PipelinedReplica(state.id, state.stable, state.status), step.effects)


class ReusesPipelineAcks(vr.ViewstampedReplication):
    """A primary that leads again counts the acknowledgements left in its pipeline.

    The backups may have dropped those requests meanwhile (tigerbeetle/tigerbeetle#145).
    """

    def start(self, node: NodeId) -> Step[vr.Replica]:
        return _with_pipeline(super().start(node))

    def recover(self, node: NodeId, record: Hashable) -> Step[vr.Replica]:
        return _with_pipeline(super().recover(node, record))

    def advance_commit_number(self, replica: vr.Replica) -> vr.Replica:
        after = super().advance_commit_number(replica)
        assert isinstance(after, PipelinedReplica)
        assert isinstance(after.status, vr.Normal)
        acks = after.pipeline | {(node, after.log[:op]) for node, op in after.status.prepared}
        return replace(
            after, pipeline=frozenset((n, log) for n, log in acks if len(log) > after.commit)
        )

    def is_committed(self, replica: vr.Replica, status: vr.Normal, op: int) -> bool:
        assert isinstance(replica, PipelinedReplica)
        kept = {(node, op) for node, log in replica.pipeline if log[:op] == replica.log[:op]}
        return super().is_committed(replica, vr.Normal(status.prepared | kept), op)


class ExecutesOnLaterHeartbeat(vr.ViewstampedReplication):
    """A replica applies the commit-number of a view that it has missed to its own old log.

    This is transplanted from Raft (talent-plan/tinykv#191).
    """

    def on_commit(self, replica: vr.Replica, message: vr.Commit) -> Step[vr.Replica] | None:
        if self.is_behind(replica, message.view):
            commit = self.backup_commit(replica, min(message.commit, replica.op))
            replica = replace(replica, commit=commit)
        return super().on_commit(replica, message)


class RecoversWithStaleLogView(vr.ViewstampedReplication):
    """A replica recovers its log, but not the number of the view that the log belongs to.

    This adapts tigerbeetle/tigerbeetle#768, where a crash could undo an update of that number after
    an acknowledgement, to recovery without a log on disk.
    """

    def rejoin(self, replica: vr.Replica, view: int, state: vr.State) -> Step[vr.Replica]:
        step = super().rejoin(replica, view, state)
        return Step(replace(step.state, normal=replica.normal), step.effects)


class AcknowledgesCommitted(vr.ViewstampedReplication):
    """A backup that enters a view acknowledges even requests that it knows to be committed.

    The new primary may not know that yet (tigerbeetle/tigerbeetle#751). This is safe because the
    acknowledgement is true: the backup is normal in the view, and holds its log up to there.
    """

    def enter_view(
        self, replica: vr.Replica, view: int, log: vr.Log, commit: int
    ) -> Step[vr.Replica]:
        step = super().enter_view(replica, view, log, commit)
        ok = Send(self.primary(view), vr.PrepareOk(view, len(log)))
        return Step(step.state, (ok,)) if log else step


FLAWED = (ReusesPipelineAcks, ExecutesOnLaterHeartbeat, RecoversWithStaleLogView)
CORRECT = (AcknowledgesCommitted,)
