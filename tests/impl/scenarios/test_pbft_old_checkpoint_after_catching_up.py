"""A replica catches up to slot 3, and then a new view brings the stable checkpoint of slot 2.

A Byzantine replica answers first. If it could make the replica take the state of slot 3 for that
of slot 1, the checkpoint would look newer, and would undo the third request.
"""

import pytest

from paxiom.impl.byzantine.pbft import Checkpoint, Commit, Committed, Executed, Stable, ViewChange
from support.cluster.scripted_cluster import of_type
from support.cluster.scripted_pbft import N1, N2, N3, N4, A, B, C, PbftCluster

ANSWERS = {
    "a state with too low a slot": Executed(Stable(1, (A, B, C), complete=False), frozenset()),
    "only the first slot": Executed(Stable(), frozenset({Committed(0, 1, A)})),
    "only the last slot": Executed(Stable(), frozenset({Committed(0, 3, C)})),
}


@pytest.mark.parametrize("answer", ANSWERS.values(), ids=list(ANSWERS))
def test_no_request_is_undone(answer: Executed) -> None:
    cluster = PbftCluster(A, B, C, byzantine=[N1], interval=2)
    cluster.commit_without_n4(A, B, C)
    with cluster.delaying(of_type(Executed)) as correct_answers:
        cluster.time_out(N4)
    cluster.send(N1, [N4], answer)
    cluster.deliver(*correct_answers)
    cluster.send(N1, (N2, N3), Checkpoint(2, (A, B)))
    assert (cluster.nodes[N4].stable.slot, cluster.nodes[N4].state) == (0, (A, B, C))

    with cluster.delaying(of_type(Commit)):
        cluster.send(N1, (N2, N3), ViewChange(1, Stable(), frozenset()))
        cluster.send(N1, [N2], ViewChange(1, Stable(), frozenset()))

    assert (cluster.nodes[N4].stable.slot, cluster.nodes[N4].state) == (2, (A, B, C))
