"""The Multi-Paxos that a cluster runs is safe, keeps its leader, and brings nodes up to date."""

import pytest

from paxiom.impl.names import node_ids
from paxiom.impl.runtime.deploy.presets import cluster
from paxiom.impl.services.kv import KeyValueStore, Put
from paxiom.model_check.simulator.cluster import Simulator


@pytest.fixture
def simulation() -> Simulator:
    started = Simulator(cluster(KeyValueStore(), "kv", node_ids(3), "multi-paxos"), 1, clients=1)
    started.wait_for_leaders()
    return started


def test_an_idle_cluster_keeps_its_leader(simulation: Simulator) -> None:
    elections = len(simulation.elections)
    simulation.world.run(5)

    assert len(simulation.elections) == elections


def test_a_restarted_node_learns_the_decisions_of_an_earlier_leader(simulation: Simulator) -> None:
    simulation.call(0, Put("x", "a"))
    simulation.world.run(1)
    old = simulation.leader
    applied = old.servers[0].driver.state.server.applied
    old.cut_power()
    simulation.world.run(4)
    old.heal()
    simulation.world.run(0.5)

    assert simulation.leader is not old
    assert old.servers[0].driver.state.server.applied >= applied > 0
