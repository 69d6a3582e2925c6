"""The recipes of your-raft.md, on a toy library. test_etcd_raft.py has them on a real one."""

import sys
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from paxiom import (
    Apply,
    Bound,
    Effect,
    Faults,
    Lead,
    LogMonitor,
    Model,
    ModelError,
    NodeId,
    Persist,
    Processes,
    Requests,
    Run,
    Send,
    Value,
    Verdict,
    Violated,
    check,
    node_ids,
    protocols,
    simulate,
)
from paxiom.impl.raft import AppendEntriesResponse, Entry, Raft, RequestVoteResponse, Stable
from paxiom.logic import refined_raft
from paxiom.spec.properties import raft, raft_members
from paxiom.spec.properties.replicated_log import election_safety, some_commit, some_leader

pytestmark = pytest.mark.thorough

NODE = Path(__file__).parents[1] / "support" / "models" / "toy_raft" / "node.py"
TERMS = 6
LOG = 6


def toy(
    *habits: str,
    nodes: int = 3,
    voters: int = 3,
    commands: str = "a",
    voters_of: Callable[[Any], Any] = lambda node: node.voters,
) -> Model:
    def replica(node: Any) -> raft.RaftReplica:
        return raft.raft_replica(
            term=node.term,
            leads=node.role == "leader",
            log=node.log,
            commit=node.commit,
            applied=node.applied,
            voters=voters_of(node),
        )

    names = node_ids(nodes)
    return Model(
        protocol=Processes([sys.executable, "-S", NODE, str(voters), *habits], names),
        properties=(*raft_members.SAFETY, some_commit),
        requests=Requests(nodes=names, commands=(*map(Value, commands.split(",")),), per_node=3),
        monitor=LogMonitor(lambda pair: raft.Entry(*pair)),
        observe=replica,
        bounds=(
            Bound("terms", lambda node: node.term <= TERMS),
            Bound("log", lambda node: len(node.log) <= LOG),
        ),
    )


def entry(pair: Any) -> Entry:
    term, command = pair
    return Entry(term, Value(command) if command else None)


def translate(effect: Effect) -> Effect:
    match effect:
        case Persist():
            disk: Any = effect.record
            vote = NodeId(disk.vote) if disk.vote else None
            return Persist(Stable(disk.term, vote, tuple(map(entry, disk.log))))
        case Apply(index, pair, term):
            return Apply(index, entry(pair), term)
        case Send(to):
            return Send(to, translate_message(effect.message))
        case _:
            return effect


def translate_message(body: Any) -> Any:
    if body.type == "Voted":
        return RequestVoteResponse(body.term, granted=True)
    if body.type == "Appended":
        return AppendEntriesResponse(body.term, body.ok, body.index)
    return body


def refined(model: Model) -> Model:
    return refined_raft(model, translate, terms=TERMS, max_log=LOG)


def elect(run: Run, leader: str, voter: str) -> None:
    run.fire(leader, "election")
    run.deliver(leader, voter, "Vote", term=run.nodes[leader].term)
    run.deliver(voter, leader, "Voted", term=run.nodes[leader].term)


def before_mismatch(model: Model) -> Run:
    """n1 has a second entry of term 1, and is about to hear of one of term 2 from n2."""
    run = Run(model)
    elect(run, "n1", "n2")
    run.deliver("n1", "n2", "Append")
    run.request("n1", "a")
    elect(run, "n2", "n3")
    run.request("n2", "a")
    return run


def test_a_follower_may_delete_a_mismatch_without_appending() -> None:
    run = before_mismatch(refined(toy("deletes-on-mismatch")))
    run.deliver("n2", "n1", "Append", prev=2)

    assert len(run.nodes["n1"].log) == 1


def test_it_may_not_delete_an_entry_that_the_leader_has() -> None:
    run = before_mismatch(refined(toy("deletes-too-much")))

    with pytest.raises(Violated, match=r"truncate\("):
        run.deliver("n2", "n1", "Append", prev=2)


@pytest.mark.parametrize("is_refined", [False, True])
def test_snapshots_need_only_the_harness(*, is_refined: bool) -> None:
    model = replace(toy("snapshots", "deletes-on-mismatch"), faults=Faults(crashes=2))
    report = simulate(refined(model) if is_refined else model, walks=12, workers=1)

    assert report
    assert report.counts
    assert "receive Snapshot" in report.counts.actions


def test_spare_nodes_and_changes_of_members_raise_no_alarm() -> None:
    assert simulate(toy(nodes=5, commands="+n4,+n5,-n1"), walks=12, workers=1)


def test_a_wrong_change_of_members_is_found() -> None:
    model = toy("changes-at-will", commands="-n2,-n3")
    name = "electable nodes are complete"

    assert simulate(model, properties=[name], walks=200, workers=1).violated == name


def test_durability_says_what_to_check_if_some_node_is_no_voter() -> None:
    model = replace(toy(nodes=2, voters=1), properties=raft.SAFETY)
    report = simulate(model, properties=["durability"], walks=200, workers=1)

    assert report.violated == "durability"
    assert "check raft_members.SAFETY instead" in " ".join(str(report).split())


@pytest.mark.parametrize("voters", [(1, 2, 3), ("1", "2", "3"), "n1"])
def test_voters_that_are_no_nodes_are_not_ignored(voters: Any) -> None:
    report = simulate(toy(voters_of=lambda _: voters), walks=200, workers=1)

    assert report.violated == "electable nodes are complete (raised ValueError)"


def test_voters_of_none_are_refused() -> None:
    with pytest.raises(ModelError, match=r"give \(\) for no voters"):
        simulate(toy(voters_of=lambda _: None), walks=1, workers=1)


def test_only_the_voters_of_the_latest_log_decide_whether_a_leader_is_due() -> None:
    """n2 has appended the addition of n4, and would not vote for n3, which has not."""
    nodes = frozenset({"n1", "n2", "n3", "n4"})
    ahead = raft.raft_replica(term=1, leads=False, log=[(1, "+n4")], commit=0, voters=nodes)
    behind = raft.raft_replica(term=1, leads=False, log=[], commit=0, voters=nodes - {"n4"})
    group = {"n2": ahead, "n3": behind}

    assert not any(each.is_electable(group, nodes) for each in group.values())
    assert ahead.is_electable(group | {"n1": behind}, nodes)


def test_a_failed_assertion_gives_a_trace() -> None:
    report = simulate(toy("aborts"), walks=200, workers=1)
    text = " ".join(str(report).split())

    assert report.violated == "no handler raises"
    assert "died of SIGABRT; stderr: toy.c:1: Assertion `no_conflict' failed." in text
    assert "confirmed on fresh live nodes" in text


class ReportsNoLeader(Raft):
    """It stands for a harness that forgets ``Lead``, around a library with two leaders."""

    def wins(self, server: Any, candidate: Any) -> bool:
        return True

    def become_leader(self, *arguments: Any) -> Any:
        step = super().become_leader(*arguments)
        effects = tuple(effect for effect in step.effects if not isinstance(effect, Lead))
        return replace(step, effects=effects)


def test_only_the_goals_notice_a_harness_that_reports_no_leader() -> None:
    model = protocols.raft(protocol=ReportsNoLeader, nodes=2, terms=1, max_log=1, noop=False)
    with_goal = replace(model, properties=(election_safety, some_leader))

    assert check(with_goal.without([some_leader.name])).verdict is Verdict.HOLDS
    assert check(with_goal).verdict is Verdict.VACUOUS
