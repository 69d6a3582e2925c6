"""Raft's properties, for nodes that only say how to read their term, role, log and commit index."""

from typing import Any

import pytest

from paxiom import Faults, Model, ModelError, Node, Objects, RaftMonitor, Verdict, check, node_ids
from paxiom.model_check.explore.check import search
from paxiom.spec.properties import raft
from paxiom.spec.properties.raft import commits_in_own_term, raft_replica
from paxiom.spec.properties.replicated_log import (
    durability,
    election_safety,
    some_commit,
    state_machine_safety,
)
from paxiom.spec.property import Property


class Dictator(Node):
    """Leads term 1 without an election, and commits its own name."""

    def __init__(self, name: Any, nodes: object, disk: Any) -> None:
        self.name, self.log, self.leads = name, disk or [], False

    def timers(self) -> list[str]:
        return [] if self.log else ["seize"]

    def fire(self, timer: object) -> None:
        self.log, self.leads = [(1, self.name)], True
        self.save()

    def save(self) -> None:
        self.persist(self.log)


class Forgetful(Dictator):
    """Never persists its log."""

    def save(self) -> None:
        pass


def observe(node: Dictator) -> raft.RaftReplica:
    return raft_replica(term=len(node.log), leads=node.leads, log=node.log, commit=len(node.log))


def model(node: type[Node], nodes: int, *properties: Property, **options: Any) -> Model:
    options = {"observe": observe, "monitor": RaftMonitor(), **options}
    return Model(protocol=Objects(node, node_ids(nodes)), properties=properties, **options)


@pytest.mark.parametrize("prop", [election_safety, state_machine_safety])
def test_the_history_comes_from_observations(prop: Property) -> None:
    violation = search(model(Dictator, 2, prop)).violation

    assert violation
    assert len(violation.trace) == 2


def test_a_commit_counts_only_once_its_step_is_complete() -> None:
    """A crash before the write loses an entry that nobody has heard of."""
    crash = Faults(crashes=1)
    safety = [each for each in raft.SAFETY if each is not raft.log_validity]
    assert check(model(Dictator, 1, *safety, some_commit, faults=crash)).verdict is Verdict.PASSED

    violation = search(model(Forgetful, 1, durability, faults=crash)).violation
    assert violation
    assert [each.outcome.action for each in violation.trace.steps] == [
        "fire seize",
        "crash",
        "recover",
    ]


def test_the_monitor_needs_an_observation() -> None:
    bare = Model(
        protocol=Objects(Dictator, node_ids(1)), properties=(some_commit,), monitor=RaftMonitor()
    )
    with pytest.raises(ModelError, match="pass observe="):
        check(bare)
    with pytest.raises(ModelError, match="must return raft_replica"):
        check(model(Dictator, 1, some_commit, observe=lambda node: node.leads))


@pytest.mark.parametrize(
    ("leads", "commit", "holds"),
    [(True, 0, True), (True, 1, False), (True, 2, True), (True, 3, False), (False, 1, True)],
)
def test_a_leader_commits_only_in_its_own_term(*, leads: bool, commit: int, holds: bool) -> None:
    before, after = (
        raft_replica(term=2, leads=leads, log=[(1, "a"), (2, None)], commit=each)
        for each in (0, commit)
    )

    assert commits_in_own_term(before, after) is holds
