"""Raft after the loss of quorum: a surviving server restarts as a single-member cluster."""

from collections.abc import Hashable, Iterable
from dataclasses import dataclass, replace
from typing import Annotated, Any

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Step
from paxiom.impl.raft import Leader, Server, Timer
from paxiom.impl.raft.core import Message
from paxiom.impl.raft.membership import Membership
from paxiom.model_check.model.environment import Requests
from paxiom.model_check.model.errors import require_counts
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.parameters import model_function
from paxiom.model_check.model.ranges import Vary
from paxiom.model_check.model.suite import suite
from paxiom.model_check.model.wording import worded
from paxiom.model_check.protocols.raft.extensions.membership import RaftMembershipModel
from paxiom.spec.properties.replicated_log import (
    applied_in_order,
    some_commit,
    some_leader,
    state_machine_safety,
)


@dataclass(frozen=True, slots=True)
class ForceNewCluster:
    """An operator's request that a surviving server restart as a single-member cluster."""


@dataclass(frozen=True, kw_only=True)
class RecoveringRaft(Membership):
    """Raft in which the ``lost`` servers take no steps, and the others accept ForceNewCluster."""

    lost: frozenset[NodeId]

    # Rules.

    def may_force_new_cluster(self, server: Server) -> bool:
        """Force a new cluster only if quorum is lost (etcd's force-new-cluster)."""
        return not self.quorum.is_quorum(set(self.nodes) - self.lost)

    # Events.

    def timers(self, state: Server) -> Iterable[Hashable]:
        """A lost server has no timers, and a leader without followers sends no heartbeats."""
        if state.id in self.lost:
            return ()
        is_alone = isinstance(state.role, Leader) and not state.role.peers
        return [each for each in super().timers(state) if not is_alone or each != Timer.HEARTBEAT]

    def receive(self, state: Server, source: NodeId, message: Message) -> Step[Server] | None:
        """A lost server receives no messages."""
        return None if state.id in self.lost else super().receive(state, source, message)

    def request(self, state: Server, command: Hashable) -> Step[Server] | None:
        """On ForceNewCluster, restart as the only member. Handle other requests as usual."""
        if not isinstance(command, ForceNewCluster):
            return super().request(state, command)
        if state.id in self.lost or not self.may_force_new_cluster(state):
            return None
        stable = self.force_new_cluster(state.id, state.stable)
        return self.finish_step(state, Step(self.after_restart(state.id, stable)))


@suite(
    "",
    "--nodes 3 --lost 0",
    "--walks 200 --nodes 5 --terms 8 --max-log 8",
)
class RaftRecoveryModel(
    RaftMembershipModel,
    fixed=(
        "spare",
        "add",
        "remove",
        "learners",
        "reversible",
        "requests",
        "batch",
        "noop",
        "faults",
        "liveness",
        "refinement",
    ),
):
    """Raft after the loss of quorum: forcing a new cluster.

    An operator asks the first server to restart as a single-member cluster, like etcd's
    force-new-cluster. An entry may disappear if it was stored only on the lost servers, but state
    machines must not diverge.
    """

    protocol: type[RecoveringRaft] = RecoveringRaft
    nodes: Annotated[int, "Number of nodes.", Vary(3, 2, 4, 5)] = 4
    lost: Annotated[int, "Number of servers that are permanently lost.", Vary(2, 1, 3)] = 2
    max_log: Annotated[int, Vary(1, 2, 3)] = 2
    spare: int = 0
    add: int = 0

    def extra_fields(self) -> dict[str, Any]:
        """Name the lost servers."""
        require_counts(self.model_name, 0, self.nodes - 1, lost=self.lost)
        return super().extra_fields() | {"lost": frozenset(self.names[self.nodes - self.lost :])}

    def safety_model(self) -> Model:
        """Make the operator's request the only one."""
        return replace(
            super().safety_model(),
            properties=(state_machine_safety, applied_in_order, some_leader, some_commit),
            requests=Requests(nodes=self.names[:1], commands=(ForceNewCluster(),)),
            symmetry=(),
            assumptions=(
                worded(
                    f"the cluster has lost {self.lost} of its {self.nodes} servers",
                    f"lost={self.lost}",
                ),
            ),
        )


raft_recovery = model_function(RaftRecoveryModel)
