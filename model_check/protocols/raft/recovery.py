"""Raft after the loss of quorum: a surviving server restarts as a single-member cluster."""

from collections.abc import Hashable, Iterable
from dataclasses import dataclass, replace
from typing import Annotated

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Step
from paxiom.impl.raft import Leader, Server, Timer
from paxiom.impl.raft.core import Message
from paxiom.impl.raft.membership import Membership
from paxiom.model_check.model.environment import Delivery, Network, Requests
from paxiom.model_check.model.errors import require_counts
from paxiom.model_check.model.model import Model, extended
from paxiom.model_check.model.ranges import Vary
from paxiom.model_check.protocols.parameters import (
    AnyNetwork,
    OneToThree,
)
from paxiom.model_check.protocols.raft.extensions.membership import raft_membership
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


def raft_recovery(
    *,
    protocol: type[RecoveringRaft] = RecoveringRaft,
    nodes: Annotated[int, Vary(3, 2, 4, 5)] = 4,
    lost: Annotated[int, Vary(2, 1, 3)] = 2,
    terms: OneToThree = 2,
    max_log: OneToThree = 2,
    network: AnyNetwork = Network(delivery=Delivery.DUPLICATING),
) -> Model:
    """Raft after the loss of quorum: forcing a new cluster.

    An operator asks the first server to restart as a single-member cluster, like etcd's
    force-new-cluster. An entry may disappear if it was stored only on the lost servers, but state
    machines must not diverge.

    Args:
        protocol: The protocol class. Pass a subclass to check a variant or a mutant.
        nodes: Number of nodes.
        lost: Number of servers that are permanently lost.
        terms: Maximum number of terms.
        max_log: Maximum number of log entries.
        network: Delivery guarantees, message loss and capacity.

    Returns:
        The model, to pass to :func:`paxiom.check`.

    Raises:
        ModelError: An argument is out of range.

    Example:
        >>> from paxiom import check
        >>> from paxiom.protocols import raft_recovery
        >>> check(raft_recovery()).verdict.name
        'HOLDS'
    """
    require_counts("raft-recovery", 0, nodes - 1, lost=lost)
    base_model = raft_membership(
        nodes=nodes, spare=0, add=0, terms=terms, max_log=max_log, network=network
    )
    model = extended(base_model, protocol, lost=frozenset(base_model.nodes[nodes - lost :]))
    requests = Requests(nodes=base_model.nodes[:1], commands=(ForceNewCluster(),))
    return replace(
        model,
        name="raft-recovery",
        properties=(state_machine_safety, applied_in_order, some_leader, some_commit),
        requests=requests,
        symmetry=(),
    )
