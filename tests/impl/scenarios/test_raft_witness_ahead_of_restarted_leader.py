"""A leader crashes just before it writes an entry, while the other data server is down.

If the witness already had the entry, it would deny its vote to the restarted leader, although that
server has every acknowledged write.
"""

from itertools import takewhile

import pytest

from paxiom.impl.names import node_ids
from paxiom.impl.protocol import Persist, Step
from paxiom.impl.quorum import majority
from paxiom.impl.raft import Candidate, Leader, Timer
from paxiom.impl.raft.witness import WitnessedRaft
from paxiom.model_check.protocols.raft.mutants.witness import SendsToWitnessBeforeWriting
from support.cluster.scripted_cluster import Cluster


@pytest.mark.parametrize(("nodes", "witnesses"), [(3, 1), (2, 1), (5, 2)])
@pytest.mark.parametrize(
    ("protocol", "role"), [(WitnessedRaft, Leader), (SendsToWitnessBeforeWriting, Candidate)]
)
def test_the_restarted_leader_is_elected_again(
    protocol: type[WitnessedRaft], role: type, nodes: int, witnesses: int
) -> None:
    names = node_ids(nodes)
    leader, *followers = names[:-witnesses]
    cluster = Cluster(protocol(nodes=names, quorum=majority(names), witnesses=names[-witnesses:]))
    cluster.fire(leader, Timer.ELECTION)
    for follower in followers:
        cluster.stop(follower)

    step = cluster.protocol.request(cluster.nodes[leader], "x")
    before_write = takewhile(lambda effect: not isinstance(effect, Persist), step.effects)
    with cluster.delaying(lambda packet: packet.to == leader):
        cluster.take(leader, Step(step.state, tuple(before_write)))
    cluster.restart(leader)
    cluster.fire(leader, Timer.ELECTION)

    assert isinstance(cluster.nodes[leader].role, role)
