"""A witness in a simulated cluster: it votes, has no data, and nothing is lost."""

import pytest

from paxiom.impl.names import node_ids
from paxiom.impl.runtime.deploy.presets import cluster
from paxiom.impl.services.kv import KeyValueStore
from paxiom.model_check.simulator.schedules import run

*_, LAST = NODES = node_ids(3)
STORE = cluster(KeyValueStore(), "kv", NODES, witnesses=(LAST,))


@pytest.mark.thorough
@pytest.mark.parametrize("seed", range(3))
def test_the_history_is_linearizable(seed: int) -> None:
    ran = run(STORE, seed)

    assert not ran.has_failed
    assert ran.has_failover_and_concurrency
    log = ran.simulator.machines[LAST].servers[0].driver.state.server.log
    assert len(log) > 100
    assert {entry.command for entry in log.entries} == {None}
    assert log.snapshot.machine is None or not log.snapshot.machine.machine
