"""Raft in a partition: majority side commits, if it is large enough."""

import pytest

from paxiom.impl.raft import Leader, Server
from paxiom.model_check.analyses.example_trace import example_trace
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.protocols.raft.partition import raft_partition
from paxiom.model_check.semantics.global_state import GlobalState
from paxiom.model_check.semantics.trace import Trace
from support.agreement import both_hold
from support.mutants import assert_holds, explore


@pytest.mark.thorough
@pytest.mark.parametrize(("nodes", "witnesses"), [(5, 0), (5, 1), (3, 1)])
def test_the_larger_side_goes_on(nodes: int, witnesses: int) -> None:
    assert_holds(raft_partition(nodes=nodes, partition_size=nodes // 2, witnesses=witnesses))


@pytest.mark.parametrize("nodes", [2, 4])
def test_neither_half_goes_on(nodes: int) -> None:
    result = explore(raft_partition(nodes=nodes, partition_size=nodes // 2))

    assert result.verdict is Verdict.UNREACHED
    assert [name for name, reached in result.examples.items() if reached] == ["a write is stuck"]


@pytest.mark.thorough
def test_what_was_committed_in_the_partition_stays_when_it_heals() -> None:
    assert_holds(raft_partition(liveness=True))


@pytest.mark.thorough
def test_engine_and_oracle_agree() -> None:
    both_hold(raft_partition(nodes=3, partition_size=1))


@pytest.mark.thorough
def test_the_old_leader_cannot_commit_and_then_follows() -> None:
    """The run of docs/explanation/split-brain.md: five servers, of which the leader reaches one."""
    trace = example_trace(raft_partition(liveness=True)).trace
    assert trace.gst is not None
    apart = Trace(trace.initial, trace.steps[: trace.gst]).end

    old, new = [("a", 1)], [("b", 2)]
    assert seen(apart) == [(True, old, 0), (False, old, 0), (True, new, 1), *[(False, new, 0)] * 2]
    assert seen(trace.end) == [(node == 2, new, 1) for node in range(5)]


def seen(state: GlobalState) -> list[tuple[bool, list[tuple[object, int]], int]]:
    """Of each server: whether it leads, its log, how much of it is committed."""
    servers = [each.state for each in state.locals]
    return [
        (isinstance(each.role, Leader), [(e.command, e.term) for e in each.log], each.commit)
        for each in servers
        if isinstance(each, Server)
    ]
