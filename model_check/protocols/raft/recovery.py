"""Raft after the loss of quorum: a surviving server restarts as a single-member cluster.

The operator's request is the moment at which the other servers are lost. A handler changes only
its own node, so nothing can stop them. Instead the survivor rejects their messages, as in a real
cluster, and the properties ignore whatever they do afterwards.
"""

from collections.abc import Hashable
from dataclasses import dataclass, replace
from functools import partial
from typing import Annotated, Any

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import SNAPSHOT, Apply, Persist, Restore, Step
from paxiom.impl.raft import Log, Server
from paxiom.impl.raft.full import FullRaft, Message
from paxiom.impl.raft.membership import Membership
from paxiom.impl.raft.snapshots import CompactedLog, CompactedStable
from paxiom.impl.requests import ConfChange
from paxiom.impl.service import Replica
from paxiom.model_check.base.errors import require_counts
from paxiom.model_check.model.environment import Bound, Requests
from paxiom.model_check.model.events import Emitted, MonitorEvent, OutOfOrder
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.monitors import LogMonitor
from paxiom.model_check.model.wording import worded
from paxiom.model_check.parameters.functions import model_function
from paxiom.model_check.parameters.options import Limits
from paxiom.model_check.parameters.ranges import Vary
from paxiom.model_check.parameters.rows import suite
from paxiom.model_check.protocols.assumptions import assuming, unread
from paxiom.model_check.protocols.parameters import LOW_CAPACITY, LowCapacityFirst
from paxiom.model_check.protocols.raft.extensions.full import RaftFullModel, observe_replica
from paxiom.model_check.protocols.raft.extensions.membership import observe_entry
from paxiom.model_check.protocols.raft.extensions.snapshots import uncompacted
from paxiom.model_check.protocols.raft.model import with_fields
from paxiom.spec.properties import raft_recovery as spec
from paxiom.spec.properties.raft import monotone_log_terms, state_machine_matches_log
from paxiom.spec.properties.replicated_log import (
    LogHistory,
    applied_in_order,
    some_commit,
    state_machine_safety,
)
from paxiom.spec.property import DOWN, Down

# The forced configuration and the survivor's election each take a term and an entry.
ROOM_TO_RECOVER = 2


@dataclass(frozen=True, slots=True)
class ForceNewCluster:
    """An operator's request that a surviving server restart as a single-member cluster."""


@dataclass(frozen=True, slots=True)
class RecoveredStable(CompactedStable):
    """The persistent state in the new cluster. Only properties read ``log_at_loss``."""

    log_at_loss: Log = ()


def is_recovered(server: Server) -> bool:
    """Whether a server has forced a new cluster."""
    return isinstance(server.stable, RecoveredStable)


@dataclass(frozen=True, kw_only=True)
class RecoveringRaft(FullRaft):
    """FullRaft, in which ForceNewCluster does what ``paxiom cluster recover`` does.

    The operator waits until the server has ``min_log`` entries. With ``others_run``, the other
    servers are never lost.
    """

    others_run: bool = False
    min_log: int = 0

    # Rules.

    def may_force_new_cluster(self, server: Server) -> bool:
        """Force a new cluster only if quorum is lost (etcd's force-new-cluster)."""
        return not self.others_run

    # Events.

    def receive(self, state: Server, source: NodeId, message: Message) -> Step[Server] | None:
        """The new cluster rejects the old servers."""
        return None if is_recovered(state) else super().receive(state, source, message)

    def request(self, state: Server, command: Hashable) -> Step[Server] | None:
        """Force a new cluster once. It keeps its only member, and serves clients as usual."""
        if is_recovered(state) and isinstance(command, ForceNewCluster | ConfChange):
            return None
        if not isinstance(command, ForceNewCluster):
            return super().request(state, command)
        if state.last_index < self.min_log or not self.may_force_new_cluster(state):
            return None
        return self.restart_alone(state)

    def restart_alone(self, server: Server) -> Step[Server]:
        """Rewrite the persistent state, and restart from it with an empty state machine."""
        assert isinstance(server.stable, CompactedStable)
        forced = self.force_new_cluster(server.id, server.stable)
        log: Log | CompactedLog = forced.log
        if isinstance(log, tuple):  # a variant has built a log without a snapshot
            log = CompactedLog(entries=log)
        stable = RecoveredStable(forced.term, forced.vote, log, uncompacted(server.stable).log)
        restart = self.recover(server.id, stable)
        return Step(restart.state, (Persist(stable), Restore(0, ()), *restart.effects))


class LossMonitor(LogMonitor):
    """Records the applied entries. From the loss on, it records only those of the survivor."""

    def __init__(self, *, others_run: bool) -> None:
        super().__init__(observe_entry)
        self.others_run = others_run

    def initial(self) -> spec.RecoveryHistory:
        """Return the empty history."""
        return spec.RecoveryHistory()

    def watches(self, event: MonitorEvent, /) -> bool:
        """Watch the applied entries, and the writes of the new cluster."""
        match event:
            case Emitted(effect=Persist(RecoveredStable())):
                return not self.others_run
            case _:
                return isinstance(event, Emitted) and isinstance(event.effect, Apply | OutOfOrder)

    def record(self, history: Any, event: MonitorEvent, /) -> LogHistory:
        """Return the history after ``event``."""
        assert isinstance(history, spec.RecoveryHistory)
        assert isinstance(event, Emitted)
        if history.survivor not in (None, event.node):
            return history
        match event.effect:
            case Persist(RecoveredStable(log_at_loss=log)) if history.survivor is None:
                return history.lose_all_but(event.node, tuple(map(observe_entry, log)))
            case Apply(index) if index <= history.last_kept:
                return super().record(replace(history, has_reapplied=True), event)
            case _:
                return super().record(history, event)


def observe_survivor(protocol: Membership, node: Replica) -> spec.Survivor | Down:
    """Observe only a server that has forced a new cluster. raft-full checks the others."""
    stable = node.server.stable
    if not isinstance(stable, RecoveredStable):
        return DOWN
    log_at_loss = tuple(map(observe_entry, stable.log_at_loss))
    return with_fields(observe_replica(protocol, node), spec.Survivor, log_at_loss=log_at_loss)


def with_room_to_recover(name: str, limit: int, attribute: str) -> Bound:
    """Return a bound on an attribute of a server, which is higher in the new cluster."""
    higher = limit + ROOM_TO_RECOVER

    def within(node: Replica) -> bool:
        value: int = getattr(node.server, attribute)
        return value <= (higher if is_recovered(node.server) else limit)

    return Bound(
        worded(f"{name} <= {limit}, or {higher} after the loss", f"{name}={limit},{higher}"), within
    )


@suite(
    "--network duplicating --no-lossy --capacity none",
    "",
    "--others-run --nodes 3 --max-log 1 --writers 0 --requests 0 --snapshot-every 3",
    "--nodes 1 --spare 1 --add 1 --remove 1 --writers 0 --max-log 3 --survivor 2",
    "--writers 0 --remove 1 --crashes 1",
    costly=(
        # With three servers, an entry can be committed without the survivor.
        "--nodes 3 --max-log 1 --writers 0 --requests 0 --snapshot-every 3",
        (
            "--walks 60 --nodes 3 --spare 2 --add 1 --remove 1 --learners --reversible --terms 8 "
            "--max-log 12 --min-log 4 --requests 8 --writers 3 --snapshot-every 2 --crashes 2 "
            "--network duplicating --no-lossy --capacity none"
        ),
    ),
)
class RaftRecoveryModel(
    RaftFullModel, fixed=("readers", "leases", "broken_links", "liveness", "refinement")
):
    """Raft after the loss of quorum: forcing a new cluster.

    The cluster of raft-full runs until all servers but one are lost. An operator restarts the
    survivor as a single-member cluster, like etcd's force-new-cluster. Checks that the survivor
    keeps its log, and can elect itself. An entry may disappear if it was stored only on the lost
    servers, but otherwise state machines must not diverge. To check a variant of FullRaft, derive a
    class from that variant and from RecoveringRaft.
    """

    protocol: type[RecoveringRaft] = RecoveringRaft
    nodes: Annotated[int, Vary(2, 3, 4, 5)] = 2
    spare: Annotated[int, Vary(0, 1, 2)] = 0
    add: Annotated[int, Vary(0, 1, 2)] = 0
    snapshot_every: Annotated[
        int | None,
        "Number of newly applied entries after which a node may take a snapshot (default: 1).",
    ] = None
    writers: Annotated[int, Vary(1, 0, 2)] = 1
    network: LowCapacityFirst = LOW_CAPACITY
    survivor: Annotated[
        int,
        "Number of the server that survives. The spare servers follow the initial voters.",
        Vary(1, 3, 4),
    ] = 1
    min_log: Annotated[
        int,
        "Number of entries that the survivor has at least, before the others are lost. It keeps "
        "random walks from losing the servers at once.",
        Limits(0),
    ] = 0
    others_run: Annotated[
        bool, "The other servers are never lost, so the operator must not force a new cluster."
    ] = False

    def extra_fields(self) -> dict[str, Any]:
        """Say when the operator may force a new cluster."""
        require_counts(self.model_name, 0, self.max_log, min_log=self.min_log)
        return super().extra_fields() | {"others_run": self.others_run, "min_log": self.min_log}

    def safety_model(self) -> Model:
        """Let the operator send one more request to the survivor."""
        model = super().safety_model()
        require_counts(self.model_name, 1, len(self.names), survivor=self.survivor)
        survivor = self.names[self.survivor - 1]
        others = tuple(node for node in self.names if node != survivor)
        commands = (*model.commands, ForceNewCluster())
        workloads = [Requests(nodes=(survivor,), commands=commands, per_node=self.requests + 1)]
        if others:
            workloads += (replace(workload, nodes=others) for workload in model.workloads)
        groups = (
            tuple(node for node in group if node != survivor) for group in model.symmetry_sets
        )
        model = replace(
            model,
            properties=(
                spec.survivor_keeps_its_log,
                spec.survivor_can_elect_itself,
                state_machine_safety,
                state_machine_matches_log,
                monotone_log_terms,
                applied_in_order,
                some_commit if self.others_run else spec.some_entry_is_recovered,
            ),
            requests=tuple(workloads),
            monitor=LossMonitor(others_run=self.others_run),
            observe=partial(observe_survivor, self.server()),
            bounds=(
                with_room_to_recover("terms", self.max_term, "term"),
                with_room_to_recover("log", self.max_log, "last_index"),
            ),
            symmetry=tuple(filter(None, groups)),
            expected_actions=(f"fire {SNAPSHOT}",),
        )
        if self.writers:
            model = assuming(model, unread("the replies to writes", "Response(NoneType)"))
        return assuming(model, *self.loss_assumptions(survivor))

    def loss_assumptions(self, survivor: NodeId) -> list[str]:
        """Say what the operator promises, and what the model leaves out."""
        if self.others_run:
            return [worded("no server is lost", "lost=0")]
        promise = f"once {survivor} forces a new cluster, no other server runs or joins it"
        assumptions = [worded(promise, f"survivor={survivor}")]
        if self.min_log:
            text = f"the survivor's log >= {self.min_log} at the loss"
            assumptions.append(worded(text, f"min_log={self.min_log}"))
        return assumptions


raft_recovery = model_function(RaftRecoveryModel)
