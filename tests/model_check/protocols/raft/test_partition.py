"""Raft in a network partition: only a side with a majority makes progress."""

from dataclasses import replace

import pytest

from paxiom import Model, Property
from paxiom.impl.raft import Leader, Server
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.protocols.raft.partition import raft_partition
from paxiom.model_check.semantics.gst import state_at_gst
from paxiom.model_check.semantics.states import GlobalState
from paxiom.model_check.traces.viewer.find import nearest
from paxiom.spec.properties.raft_partition import cut_off_write, majority_side_commits, one_history
from support.models.mutants import explore
from support.oracles.compare_explorers import both_hold


@pytest.mark.parametrize("nodes", [2, 4])
def test_an_even_split_makes_no_progress(nodes: int) -> None:
    result = explore(raft_partition(nodes=nodes, partition_size=nodes // 2))

    assert result.verdict is Verdict.VACUOUS
    assert [name for name, reached in result.examples.items() if reached] == ["a write is stuck"]


@pytest.mark.thorough
def test_engine_and_reference_agree() -> None:
    both_hold(raft_partition(nodes=3, partition_size=1))


@pytest.mark.thorough
def test_the_old_leader_cannot_commit_and_then_follows() -> None:
    """The story in docs/cases/split-brain.md: the leader reaches one of four followers."""
    model = raft_partition(nodes=5, liveness=True)
    partitioned = replace(model, after_gst=None)
    stuck = reach(partitioned, cut_off_write(2), None)
    apart = reach(partitioned, majority_side_commits, stuck)
    assert model.after_gst
    healed = reach(model.after_gst, one_history, state_at_gst(model, apart))

    old, new = [("a", 1)], [("b", 2)]
    assert seen(apart) == [(True, old, 0), (False, old, 0), (True, new, 1), *[(False, new, 0)] * 2]
    assert seen(healed) == [(node == 2, new, 1) for node in range(5)]


def reach(model: Model, goal: Property, start: GlobalState | None) -> GlobalState:
    """Return the nearest state that satisfies ``goal``."""
    found = nearest(model, goal, start).violation
    assert found
    return found.trace.end


def seen(state: GlobalState) -> list[tuple[bool, list[tuple[object, int]], int]]:
    """Return each server's leadership, log and commit index."""
    servers = [each.state for each in state.locals]
    return [
        (isinstance(each.role, Leader), [(e.command, e.term) for e in each.log], each.commit)
        for each in servers
        if isinstance(each, Server)
    ]
