"""Hypothesis tests of replicated services, in the deterministic simulator."""

import sys
from typing import Any

from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, rule

from paxiom.impl.interruptions import reraise_interruption
from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.runtime.cluster import Cluster, hints_of
from paxiom.impl.runtime.deploy import presets
from paxiom.impl.runtime.server import Server
from paxiom.impl.service import Service
from paxiom.model_check.base.stopping import stopping_at_interruption
from paxiom.model_check.simulator.cluster import FAULTS, Simulator

CLIENTS = 3
NODES = 3


def simulated(
    service: Service,
    operations: st.SearchStrategy[Any] | None = None,
    *,
    cluster: Cluster | None = None,
    server: type[Server] = Server,
) -> type[RuleBasedStateMachine]:
    """Return a Hypothesis state machine that tests ``service`` in the deterministic simulator.

    Hypothesis chooses the calls and the faults. An example fails if its history is not
    linearizable, or if a node stops with an error.

    Args:
        service: The service.
        operations: A strategy that generates its operations. By default, it is derived from the
            type hint of ``apply``.
        cluster: The cluster to simulate; by default three Raft nodes.
        server: The class of the cluster's servers.

    Example:
        >>> from paxiom.impl.services.kv import KeyValueStore
        >>> class TestStore(simulated(KeyValueStore()).TestCase):
        ...     pass
    """
    target = cluster or presets.cluster(service, type(service).__name__, node_ids(NODES))
    if operations is None:
        operation_type, *_ = hints_of(service)
        strategy = st.from_type(operation_type)
    else:
        strategy = operations
    nodes = st.sampled_from(target.log.nodes)

    class SimulatedCluster(RuleBasedStateMachine):
        """A cluster under test. Each example begins by waiting for a leader."""

        @initialize(seed=st.integers(0, 1_000))
        def start(self, seed: int) -> None:
            self.simulator = Simulator(target, seed, clients=CLIENTS, server=server)
            self.simulator.wait_for_leaders()

        @rule(client=st.integers(0, CLIENTS - 1), operation=strategy)
        def call(self, client: int, operation: Any) -> None:
            self.simulator.call(client, operation)

        @rule(fault=st.sampled_from(list(FAULTS)), node=st.none() | nodes)
        def inject_fault(self, fault: str, node: NodeId | None) -> None:
            """Inject a fault at ``node``, or at the leader if ``node`` is None."""
            machines = self.simulator.machines
            self.simulator.inject(fault, machines[node] if node else self.simulator.leader)

        @rule(node=nodes)
        def repair(self, node: NodeId) -> None:
            self.simulator.machines[node].heal()

        @rule(seconds=st.sampled_from([0.001, 0.01, 0.1, 1, 3]))
        def wait(self, seconds: float) -> None:
            self.simulator.world.run(seconds)

        @stopping_at_interruption()
        def teardown(self) -> None:
            """Heal all faults, wait for pending calls, and check the history."""
            reraise_interruption(sys.exception())  # healing would call the service again
            if hasattr(self, "simulator"):
                self.simulator.heal()
                self.simulator.recorder.require_linearizable()
                if self.simulator.failures:
                    node, error = self.simulator.failures[0]
                    raise AssertionError(f"{node} has stopped") from error

    return SimulatedCluster
