"""Raft after the loss of a majority: a server that is left goes on alone."""

from collections.abc import Hashable, Iterable
from dataclasses import dataclass, replace

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Step
from paxiom.impl.raft import Server
from paxiom.impl.raft.core import Message
from paxiom.impl.raft.membership import Membership
from paxiom.model_check.model.model import (
    Delivery,
    Model,
    Network,
    Requests,
    extended,
    require_counts,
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
    """What an operator asks of a server that is left: see :meth:`Membership.alone`."""


@dataclass(frozen=True, kw_only=True)
class RecoveringRaft(Membership):
    """Raft in which the servers ``lost`` do nothing, and others may be told to go on alone."""

    lost: frozenset[NodeId]

    # Rules.

    def may_force_new_cluster(self, server: Server) -> bool:
        """Refuse this while a majority answers (etcd calls it force-new-cluster)."""
        return not self.quorum.is_quorum(set(self.nodes) - self.lost)

    # Events.

    def timers(self, state: Server) -> Iterable[Hashable]:
        """What is lost does nothing."""
        return () if state.id in self.lost else super().timers(state)

    def receive(self, state: Server, source: NodeId, message: Message) -> Step[Server] | None:
        """What is lost receives nothing."""
        return None if state.id in self.lost else super().receive(state, source, message)

    def request(self, state: Server, command: Hashable) -> Step[Server] | None:
        """Restart as the only member, or handle another request."""
        if not isinstance(command, ForceNewCluster):
            return super().request(state, command)
        if state.id in self.lost or not self.may_force_new_cluster(state):
            return None
        alone = self.alone(state.id, state.stable)
        return self.finish_step(state, Step(self.after_restart(state.id, alone)))


def raft_recovery(
    *,
    protocol: type[RecoveringRaft] = RecoveringRaft,
    nodes: int = 3,
    lost: int = 2,
    terms: int = 2,
    max_log: int = 2,
    network: Network = Network(delivery=Delivery.DUPLICATING),
) -> Model:
    """Raft whose last ``lost`` servers are lost, and whose first is told to go on alone.

    What others had may be gone, but there must be one history. Otherwise it is like raft.
    """
    require_counts("raft-recovery", 0, nodes - 1, lost=lost)
    plain = raft_membership(
        nodes=nodes, spare=0, add=0, terms=terms, max_log=max_log, network=network
    )
    model = extended(plain, protocol, lost=frozenset(plain.nodes[nodes - lost :]))
    asked = Requests(nodes=plain.nodes[:1], commands=(ForceNewCluster(),))
    return replace(
        model,
        name="raft-recovery",
        properties=(state_machine_safety, applied_in_order, some_leader, some_commit),
        requests=asked,
        symmetry=(),
    )
