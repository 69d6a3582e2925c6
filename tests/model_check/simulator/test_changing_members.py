"""Simulated clusters lose no data under continual membership changes."""

from dataclasses import replace
from functools import partial
from typing import Any

import pytest

from paxiom.impl.names import node_ids
from paxiom.impl.quorum import majority
from paxiom.impl.raft.full import FullRaft
from paxiom.impl.raft.membership import Membership
from paxiom.impl.raft.transfer import TransferLeadership
from paxiom.impl.requests import ConfChange
from paxiom.impl.runtime import driver
from paxiom.impl.runtime.cluster import Cluster
from paxiom.impl.runtime.deploy.presets import cluster
from paxiom.impl.runtime.server import Server
from paxiom.impl.services.kv import KeyValueStore
from paxiom.model_check.protocols.raft.mutants.membership import (
    SnapshotWithoutMembers,
    UsesAppliedConfiguration,
)
from paxiom.model_check.simulator.cluster import Simulator
from paxiom.model_check.simulator.schedules import FaultEvent, SimulatorResult, run, schedule
from support.helpers.seeds import MANY_SEEDS

NODES = node_ids(5)


class Reconfiguring(Simulator):
    """Changes up to four of the members, or their leader, every half second or so."""

    def __init__(self, *arguments: Any, **options: Any) -> None:
        super().__init__(*arguments, **options)
        self.changes = 0
        self.world.call_at(1, self.reconfigure)

    def reconfigure(self) -> None:
        for machine in self.machines.values():
            machine.do(self.change)
        self.world.call_at(self.world.now + self.world.random.uniform(0.1, 1), self.reconfigure)

    def change(self, server: Server) -> None:
        if server.leader != server.node:
            return
        random = self.world.random
        members = [node for node, _ in server.driver.members]
        others = [node for node in NODES if node not in members]
        new = frozenset(random.sample(others, random.randint(0, min(2, len(others)))))
        old = frozenset(random.sample(members, random.randint(0, min(2, len(members)))))
        what = random.random()
        if what < 0.2:
            server.driver.add(driver.ClientCommand(TransferLeadership()))
        else:
            change = ConfChange(learners=new) if what < 0.4 else ConfChange(add=new, remove=old)
            self.request(change, server)

    def request(self, change: ConfChange, server: Server) -> None:
        """The leader rejects a change until the new voters respond, so retry as clients do."""
        response = server.change(change)
        self.changes += response.leader == server.node and response.rejection is None
        if response.rejection and response.rejection.retryable and change in server.changes:
            server.clock.call_at(server.clock.now() + 0.1, partial(self.request, change, server))


def kv(protocol: type[Membership] = FullRaft) -> Cluster:
    """Return a cluster that begins with three of five nodes."""
    made = cluster(KeyValueStore(), "kv", NODES, mutant=("a rule", protocol))
    assert isinstance(made.log, FullRaft)
    return replace(made, log=replace(made.log, quorum=majority(NODES[:3])))


def reconfiguring(seed: int, protocol: type[Membership] = FullRaft) -> SimulatorResult:
    """No restores: in an old backup's configuration, the node alone may be a quorum."""
    drawn = schedule(KeyValueStore(), seed)
    given = (
        each for each in drawn if not (isinstance(each, FaultEvent) and each.fault == "restore")
    )
    return run(kv(protocol), seed, tuple(given), simulator_class=Reconfiguring)


@pytest.mark.thorough
@pytest.mark.parametrize("seed", range(8))
def test_the_history_is_linearizable_across_membership_changes(seed: int) -> None:
    ran = reconfiguring(seed)

    assert not ran.has_failed
    assert isinstance(ran.simulator, Reconfiguring)
    assert ran.simulator.changes > 5


@pytest.mark.slow
def test_60_schedules() -> None:
    assert not [seed for seed in range(60) if reconfiguring(seed).has_failed]


@pytest.mark.thorough
@pytest.mark.parametrize(
    "protocol",
    [UsesAppliedConfiguration, pytest.param(SnapshotWithoutMembers, marks=pytest.mark.slow)],
)
def test_a_missing_rule_is_detected(protocol: type[Membership]) -> None:
    assert any(reconfiguring(seed, protocol).has_failed for seed in MANY_SEEDS)
