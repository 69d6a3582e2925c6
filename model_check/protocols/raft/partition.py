"""Raft in a network partition that separates the leader from the majority."""

from dataclasses import dataclass, replace
from functools import partial
from typing import Annotated

from paxiom.impl.names import MAX_LABELS, NodeId
from paxiom.impl.protocol import Step
from paxiom.impl.raft import Follower, Log, Server, Stable
from paxiom.impl.raft.witness import WitnessedRaft
from paxiom.model_check.base.errors import require_counts
from paxiom.model_check.model.environment import Delivery, Faults, Network, UnboundedRounds
from paxiom.model_check.model.model import Model, extended
from paxiom.model_check.model.wording import worded
from paxiom.model_check.parameters.functions import model_function
from paxiom.model_check.parameters.options import Limits
from paxiom.model_check.parameters.ranges import Vary
from paxiom.model_check.parameters.rows import suite
from paxiom.model_check.protocols.assumptions import NO_REQUESTS_AFTER_GST, assuming
from paxiom.model_check.protocols.parameters import ProtocolModel, Terms
from paxiom.model_check.protocols.raft.extensions.witness import Witnesses, observe_data_replica
from paxiom.model_check.protocols.raft.model import raft, raft_after_gst
from paxiom.model_check.protocols.raft.quorums import with_declared_quorums
from paxiom.spec.properties.raft_partition import (
    commits_agree,
    cut_off_write,
    majority_side_commits,
    one_history,
    two_leaders,
)
from paxiom.spec.properties.replicated_log import (
    applied_in_order,
    state_machine_safety,
    termination,
)


@dataclass(frozen=True, kw_only=True)
class PreElectedRaft(WitnessedRaft):
    """Raft that starts with the first server already elected."""

    def log_at_election(self, server: Server) -> Log:
        """Append a no-op only if there are entries to commit with it (RAFT §8)."""
        has_backlog = server.commit < server.last_index
        return super().log_at_election(server) if has_backlog else server.log

    def start(self, node: NodeId) -> Step[Server]:
        """Start as the leader or a follower of term 1."""
        first = self.nodes[0]
        server = self.state(node, Stable(term=1, vote=first), Follower(first))
        step = self.become_leader(server) if node == first else Step(server)
        return self.finish_step(self.state(node), step)


@suite(
    "--nodes 3 --partition-size 1",
    "",
    "--witnesses 1",
    "--liveness",
    "--nodes 3 --terms 4 --no-liveness",  # a server of the majority leads terms 2 and 4
    costly=(
        "--walks 1500 --nodes 7 --terms 8 --no-liveness",  # few walks commit on the majority side
        "--walks 320 --draws 16 --liveness",
    ),
)
class RaftPartitionModel(ProtocolModel):
    """Raft in a network partition that isolates the leader.

    The first server starts as the leader of term 1, on the side without a majority. Each server may
    receive one client request. Checks that the two sides never commit conflicting entries.
    """

    protocol: type[PreElectedRaft] = PreElectedRaft
    nodes: Annotated[
        int | None,
        "Number of nodes (default: 5, or 3 with ``liveness``).",
        Limits(2, MAX_LABELS),
        Vary(5, 3, 4),
    ] = None  # type: ignore[assignment]  # this model does not use ``names``
    partition_size: Annotated[
        int | None,
        "Number of servers on the leader's side of the partition: at most half of the nodes, which "
        "is the default.",
        Vary(1, 2),
    ] = None
    witnesses: Annotated[Witnesses, Vary(0, 1)] = 0
    terms: Terms = 2
    liveness: Annotated[
        bool,
        "Heal the partition at the global stabilization time (GST), and also check termination.",
    ] = False

    def build(self) -> Model:
        """Return the model."""
        nodes = self.nodes or (3 if self.liveness else 5)
        witnesses = self.witnesses
        partition_size = nodes // 2 if self.partition_size is None else self.partition_size
        require_counts(self.model_name, 1, nodes // 2, partition_size=partition_size)
        require_counts(self.model_name, 0, nodes - partition_size, witnesses=witnesses)
        base_model = raft(
            nodes=nodes,
            terms=self.terms,
            max_log=self.terms,
            requests=1,
            value_count=2,
            noop=True,
            faults=Faults(),
        )
        leader_side = base_model.nodes[:partition_size]
        other_side = base_model.nodes[partition_size:]
        data_nodes = other_side[: nodes - partition_size - witnesses]
        witness_nodes = base_model.nodes[nodes - witnesses :]
        cut_links = tuple((one, other) for one in leader_side for other in other_side)
        model = replace(
            extended(base_model, self.protocol, witnesses=witness_nodes, **self.extra_fields()),
            name=self.model_name,
            properties=(
                state_machine_safety,
                applied_in_order,
                cut_off_write(partition_size),
                two_leaders,
                majority_side_commits,
            ),
            network=Network(delivery=Delivery.DUPLICATING, partitioned=cut_links),
            observe=partial(observe_data_replica, frozenset(witness_nodes)),
            symmetry=(
                *(
                    group
                    for group in (leader_side[1:], data_nodes, witness_nodes)
                    if len(group) > 1
                ),
                *base_model.symmetry[1:],
            ),
        )
        assert isinstance(model.protocol, PreElectedRaft)
        model = with_declared_quorums(model, model.protocol)
        start = f"{leader_side[0]} starts as the leader, cut off from a majority; no server fails"
        model = assuming(model, worded(start, f"first_leader={leader_side[0]}"))
        if witnesses:
            model = assuming(
                model, worded("to properties, a witness counts as down", "witnesses_are_down")
            )
        if not self.liveness:
            return model
        rounds = UnboundedRounds(
            current=lambda server: None if server.id in witness_nodes else server.term,
            max_gap=self.terms + nodes,
        )
        model = assuming(model, NO_REQUESTS_AFTER_GST)
        properties = commits_agree, one_history, termination
        return raft_after_gst(model, *properties, rounds=rounds, requests=None)


raft_partition = model_function(RaftPartitionModel)
