"""Raft in a partitioned network, which cuts the leader off from most servers."""

from dataclasses import dataclass, replace
from functools import partial

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Step
from paxiom.impl.raft import Follower, Server, Stable, Timer
from paxiom.impl.raft.witness import WitnessedRaft
from paxiom.model_check.model.model import (
    Delivery,
    Model,
    Network,
    after_gst,
    extended,
    require_counts,
)
from paxiom.model_check.protocols.raft.extensions.witness import replica_with_data
from paxiom.model_check.protocols.raft.model import raft
from paxiom.spec.properties.raft_partition import (
    commits_agree,
    cut_off_write,
    majority_side_commits,
    one_history,
    two_leaders,
)
from paxiom.spec.properties.replicated_log import applied_in_order, state_machine_safety


@dataclass(frozen=True, kw_only=True)
class PreElectedRaft(WitnessedRaft):
    """Raft in which everybody has elected the first server, before anything else happens."""

    def start(self, node: NodeId) -> Step[Server]:
        """Lead term 1, or follow."""
        first = self.nodes[0]
        server = self.state(node, Stable(term=1, vote=first), Follower(first))
        step = self.become_leader(server) if node == first else Step(server)
        return self.finish_step(self.state(node), step)


def raft_partition(
    *,
    protocol: type[PreElectedRaft] = PreElectedRaft,
    nodes: int = 5,
    partition_size: int = 2,
    witnesses: int = 0,
    terms: int = 2,
    liveness: bool = False,
) -> Model:
    """Raft whose leader and ``apart`` - 1 others are cut off from the rest.

    Each server may receive one client request. The last ``witnesses`` vote but store no commands,
    and never lead. With ``calm``, the partition heals at some time.
    """
    require_counts("raft-partition", 2, nodes=nodes)
    require_counts("raft-partition", 1, nodes // 2, partition_size=partition_size)
    require_counts("raft-partition", 0, nodes - partition_size, witnesses=witnesses)
    plain = raft(nodes=nodes, terms=terms, max_log=terms, requests=1, value_count=2, noop=False)
    ours, theirs = plain.nodes[:partition_size], plain.nodes[partition_size:]
    data, last = theirs[: nodes - partition_size - witnesses], plain.nodes[nodes - witnesses :]
    broken = tuple((one, other) for one in ours for other in theirs)
    model = replace(
        extended(plain, protocol, witnesses=last),
        name="raft-partition",
        properties=(
            state_machine_safety,
            applied_in_order,
            cut_off_write(partition_size),
            two_leaders,
            majority_side_commits,
        ),
        network=Network(delivery=Delivery.DUPLICATING, partitioned=broken),
        observe=partial(replica_with_data, frozenset(last)),
        symmetry=(*(each for each in (ours[1:], data, last) if len(each) > 1), *plain.symmetry[1:]),
    )
    if not liveness:
        return model
    return after_gst(
        model,
        commits_agree,
        one_history,
        election_timers=(Timer.ELECTION,),
        bounds=plain.bounds,
        empty_at_gst=True,
    )
