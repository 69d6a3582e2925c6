"""Simulated clusters lose no data, and the simulation catches mutants that do."""

import os
import re
import subprocess
import sys
from collections.abc import Hashable
from dataclasses import replace
from typing import Any

import pytest
from hypothesis import Phase, settings
from hypothesis import strategies as st
from hypothesis.stateful import run_state_machine_as_test
from inline_snapshot import snapshot

from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.protocol import Persist
from paxiom.impl.raft.core import Stable
from paxiom.impl.raft.snapshots import SnapshotRaft, compacted
from paxiom.impl.raft.transfer import TransferLeadership
from paxiom.impl.requests import Request
from paxiom.impl.runtime import driver
from paxiom.impl.runtime.cluster import Cluster
from paxiom.impl.runtime.deploy.presets import PROTOCOLS, AnyProtocol, cluster
from paxiom.impl.runtime.server import Server
from paxiom.impl.service import Response
from paxiom.impl.services.kv import Cas, Get, KeyValueStore, Put
from paxiom.model_check.protocols.raft.mutants.elections import RespondsBeforePersisting
from paxiom.model_check.protocols.raft.mutants.logs import AppliesBeforePersisting
from paxiom.model_check.protocols.raft.mutants.pre_vote import SkipsCheckQuorum
from paxiom.model_check.protocols.raft.mutants.sessions import ExecutesDuplicates
from paxiom.model_check.simulator.cluster import Machine, Simulator
from paxiom.model_check.simulator.recorder import NotLinearizableError
from paxiom.model_check.simulator.schedules import RECOVERY, SECONDS, ScheduledCall, run
from paxiom.model_check.simulator.stateful import simulated
from paxiom.model_check.simulator.workloads import KEYS
from paxiom.spec.properties.histories import LinearizabilityResult
from support.helpers.command import Run
from support.helpers.seeds import MANY_SEEDS


def kv(nodes: int = 3, protocol: AnyProtocol | None = None, **options: Any) -> Cluster:
    mutant = ("a rule", protocol) if protocol else None
    return cluster(KeyValueStore(), "kv", node_ids(nodes), mutant=mutant, **options)


class ReadsItsOwnState(Server):
    """A node that believes it is the leader serves reads from its local state."""

    def request(self, request: Request, connection: Any, size: int = 0) -> None:
        if isinstance(request.operation, Get) and self.leader == self.node:
            value = self.read_stale(request.operation)
            self.respond(connection, Response(request.client, request.number, value))
        else:
            super().request(request, connection, size)


# --- schedules ----------------------------------------------------------------------------------


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("protocol", "seed"),
    [(name, seed) for name in PROTOCOLS for seed in range(8 if name == "raft" else 3)],
)
def test_the_history_is_linearizable(protocol: str, seed: int) -> None:
    """Each schedule has 200 calls and 7 faults, and ends with a read of every key."""
    ran = run(cluster(KeyValueStore(), "kv", node_ids(3), protocol), seed)

    assert ran.linearizability == LinearizabilityResult()
    assert ran.simulator.failures == []
    assert {call.operation for call in ran.final if call.result} == set(map(Get, KEYS))
    if protocol != "vr":  # which is spared a crash while another node is down
        assert ran.has_failover_and_concurrency
        assert len(ran.faults) == 7


@pytest.mark.slow
@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_many_schedules(protocol: str, paxiom: Run) -> None:
    runs = "120" if protocol == "raft" else "40"

    assert paxiom("cluster", "simulate", "kv", "--runs", runs, "--protocol", protocol).code == 0


@pytest.mark.thorough
def test_the_command_reports_the_runs_that_passed(paxiom: Run) -> None:
    ran = paxiom("cluster", "simulate", "kv", "--runs", "2")

    assert ran.code == 0
    assert ran.out.startswith("PASSED")
    assert ran.out == snapshot("""\
PASSED  kv: 2 simulated runs, 426 calls, 14 faults, 2 runs with a leader failure
        and concurrent calls
""")


RAISING = """
class Counter:
    initial = 0

    def apply(self, state: int, amount: int) -> tuple[int, int]:
        if amount > {largest}:
            raise ValueError("too much")
        return state + amount, state
"""


@pytest.mark.parametrize(
    ("largest", "code", "words"),
    [(0, 3, "every call raised an exception"), (2, 0, "calls raised an exception")],
)
def test_calls_that_raise_are_counted_and_do_not_suffice(largest, code, words, paxiom, tmp_path):
    path = tmp_path / f"counter_{largest}.py"
    path.write_text(RAISING.format(largest=largest))

    ran = paxiom("cluster", "simulate", f"{path}:Counter", "--runs", "1")

    assert ran.code == code
    assert words in " ".join(ran.out.split())


@pytest.mark.thorough
def test_a_failure_is_repeated_by_its_seed(paxiom: Run) -> None:
    command = "cluster", "simulate", "kv", "--mutant", "ExecutesDuplicates"
    ran = paxiom(*command, "--seed", "2", "--runs", "1000")
    title, _, options = ran.out.splitlines()[0].partition("; repeat it with ")

    assert ran.code == 1
    assert title.startswith("VIOLATED  kv: seed ")
    assert "which is impossible" in " ".join(ran.out.split())
    assert paxiom(*command, *options.split()).out == ran.out


class IgnoresReads(Server):
    """No read is ever answered, so none is wrong."""

    def request(self, request: Request, connection: Any, size: int = 0) -> None:
        if not isinstance(request.operation, Get):
            super().request(request, connection, size)


def test_a_run_fails_if_a_final_read_is_not_answered() -> None:
    calls = (
        ScheduledCall(SECONDS + RECOVERY, 0, Put("x", "a")),
        ScheduledCall(SECONDS + RECOVERY, 1, Get("x")),
    )
    ran = run(kv(nodes=1), 0, calls, IgnoresReads)

    assert ran.linearizability == LinearizabilityResult()
    assert ran.has_failed


RUN_ONCE = """
from paxiom.impl.runtime.deploy.presets import cluster
from paxiom.impl.names import node_ids
from paxiom.impl.services.kv import KeyValueStore
from paxiom.model_check.simulator.schedules import run

recorder = run(cluster(KeyValueStore(), "kv", node_ids(3)), 7).simulator.recorder
print(recorder.calls, recorder.times)
"""


@pytest.mark.thorough
def test_a_seed_gives_the_same_run_in_every_process() -> None:
    """Even in a process that iterates over sets in another order."""
    runs = [
        subprocess.run(  # noqa: S603 - our own code
            [sys.executable, "-c", RUN_ONCE],
            env=os.environ | {"PYTHONHASHSEED": order},
            capture_output=True,
            check=True,
        ).stdout
        for order in ("1", "2")
    ]

    assert len(runs[0]) > 10_000
    assert runs[0] == runs[1]


class SavesItsSnapshotLater(SnapshotRaft):
    """A server discards entries on disk, and saves the snapshot with the next change.

    The mutant TruncatesBeforeSnapshot does both in one step, of which a driver writes only the end.
    """

    def persist(self, before: Stable, after: Stable) -> tuple[Persist, ...]:
        if compacted(after.log).snapshot != compacted(before.log).snapshot:
            log = replace(compacted(after.log), snapshot=compacted(before.log).snapshot)
            after = replace(after, log=log)
        return super().persist(before, after)


WITHOUT_A_RULE: dict[str, tuple[Cluster, type[Server]]] = {
    "RespondsBeforePersisting": (kv(protocol=RespondsBeforePersisting), Server),
    "AppliesBeforePersisting": (kv(nodes=1, protocol=AppliesBeforePersisting), Server),
    "TruncatesBeforeSnapshot": (kv(protocol=SavesItsSnapshotLater), Server),
    "ExecutesDuplicates": (replace(kv(), sessions=ExecutesDuplicates), Server),
    "reads": (kv(), ReadsItsOwnState),
}


@pytest.mark.thorough
@pytest.mark.parametrize("rule", WITHOUT_A_RULE)
def test_a_missing_rule_is_detected(rule: str) -> None:
    running, server = WITHOUT_A_RULE[rule]

    assert any(run(running, seed, server=server).has_failed for seed in MANY_SEEDS)


# --- scripted, and drawn by Hypothesis ----------------------------------------------------------


@pytest.mark.parametrize("link", [("0", "n1"), ("n1", "0")], ids=["request", "response"])
def test_a_client_recovers_from_a_lost_message(link: tuple[str, str]) -> None:
    """It repeats nothing on an open connection, so the loss must end the connection."""
    simulation = Simulator(kv(nodes=1), seed=1)
    simulation.wait_for_leaders()
    simulation.cuts.add(link)
    simulation.call(0, Get("x"))
    simulation.world.run(0.5)
    simulation.heal()

    assert [bool(call.result) for call in simulation.recorder.calls.values()] == [True]


def test_a_write_waits_for_one_sync_not_two_in_a_row(monkeypatch: pytest.MonkeyPatch) -> None:
    """The leader and its followers sync at the same time."""
    sync = 0.1
    monkeypatch.setattr("paxiom.model_check.simulator.world.STALL", sync)
    monkeypatch.setattr("paxiom.model_check.simulator.cluster.LOSS_RATE", 0)
    simulation = Simulator(kv(), seed=1, clients=1)
    simulation.wait_for_leaders()
    simulation.call(0, Put("x", "a"))  # opens the session
    simulation.world.run(1)
    simulation.delay = sync / 1000
    for machine in simulation.machines.values():
        machine.disk.seconds, machine.disk.is_slow = sync / 1000, True
    simulation.call(0, Put("x", "b"))

    simulation.world.run(0.9 * sync)
    assert not simulation.is_free(0)
    simulation.world.run(0.6 * sync)
    assert [bool(call.result) for call in simulation.recorder.calls.values()] == [True, True]


@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_a_write_whose_messages_are_lost_takes_under_a_second(protocol: str) -> None:
    """Heartbeats keep the leader in place, so it must resend the write itself."""
    simulation = Simulator(cluster(KeyValueStore(), "kv", node_ids(3), protocol), seed=0)
    simulation.wait_for_leaders()
    simulation.call(0, Put("x", "a"), 30.0)
    simulation.world.run(2)
    leader = simulation.leader
    leader.drop_outbound()
    simulation.call(0, Put("x", "b"), 30.0)
    simulation.world.run(0.05)
    assert not simulation.is_free(0)
    leader.heal()
    simulation.world.run(0.9)

    assert [bool(call.result) for call in simulation.recorder.calls.values()] == [True, True]


def test_a_vr_primary_that_restarts_at_once_is_replaced() -> None:
    """Its Recovery messages must not reset the backups' timers: it waits for a new primary."""
    simulation = Simulator(cluster(KeyValueStore(), "kv", node_ids(3), "vr"), seed=1)
    simulation.wait_for_leaders()
    old = simulation.leader
    old.cut_power()
    old.start()
    simulation.world.run(5)

    assert simulation.leader is not old
    assert old.keeps_log


def test_a_vr_view_change_times_out_despite_heartbeats_of_an_older_view() -> None:
    """n1 is the primary of views 0 and 3, and has missed that n2 started the change to view 3."""
    simulation = Simulator(cluster(KeyValueStore(), "kv", node_ids(3), "vr"), seed=1)
    simulation.wait_for_leaders()
    n1, n2, n3 = simulation.machines.values()
    n3.cut_power()
    n2.isolate()
    while n2.servers[0].driver.state.server.view < 3:
        simulation.world.run(0.1)
    n2.heal()
    simulation.call(0, Put("x", "a"))
    simulation.world.run(5)

    assert n1.servers[0].driver.state.server.view > 3
    assert [bool(call.result) for call in simulation.recorder.calls.values()] == [True]


def test_a_stale_read_is_shown() -> None:
    """The old leader is partitioned, and does not know that there is a new one."""
    simulation = Simulator(
        kv(protocol=SkipsCheckQuorum), seed=1, clients=2, server=ReadsItsOwnState
    )
    simulation.world.run(3)
    simulation.call(0, Put("x", "a"))
    simulation.call(1, Put("x", "a"))
    simulation.world.run(1)
    simulation.leader.isolate()
    simulation.world.run(3)
    simulation.call(0, Put("x", "c"))
    simulation.world.run(3)
    simulation.call(1, Get("x"))
    simulation.world.run(3)

    with pytest.raises(NotLinearizableError) as found:
        simulation.recorder.require_linearizable()

    shown = " ".join(re.sub(r"[\d.]+-[\d.]+ s", "later", str(found.value)).split())
    assert "Get(x) returns a" in shown
    assert shown == snapshot(
        "history These calls on x are not linearizable before the value is {x: c} later process 1: Get(x) returns a, which is impossible"
    )


class OnTheWire(Machine):
    """Its messages are serialized, as on a real network."""

    def send(self, to: NodeId, message: Hashable, group: int) -> None:
        cluster = self.simulator.cluster
        sent = cluster.codec.encode(message)
        super().send(to, cluster.codec.decoder(cluster.message)(sent), group)


class OverWires(Simulator):
    """Machines that serialize their messages."""

    machine = OnTheWire


def test_a_leadership_transfer_completes_before_any_election_timeout() -> None:
    simulation = OverWires(kv(), seed=1)
    simulation.world.run(3)
    old = simulation.leader
    old.do(lambda server: server.driver.add(driver.ClientCommand(TransferLeadership())))
    simulation.world.run(simulation.cluster.timing.election_timeout[0] / 2)

    assert simulation.leader is not old
    assert simulation.leader.servers[0].leader == simulation.leader.name


keys, values = st.sampled_from("xy"), st.sampled_from("ab")
operations = (
    st.builds(Get, keys) | st.builds(Put, keys, values) | st.builds(Cas, keys, values, values)
)


@pytest.mark.thorough
class TestStore(simulated(KeyValueStore(), operations).TestCase):
    """Hypothesis chooses the clients' calls and the faults."""


class ReadsNothing(Server):
    """Every read finds no value."""

    def request(self, request: Request, connection: Any, size: int = 0) -> None:
        if isinstance(request.operation, Get):
            self.respond(connection, Response(request.client, request.number, None))
        else:
            super().request(request, connection, size)


@pytest.mark.thorough
def test_hypothesis_finds_a_wrong_read() -> None:
    """It takes a write, some time, and a read: one of a few examples has them."""
    machine = simulated(KeyValueStore(), operations, server=ReadsNothing)

    with pytest.raises(
        NotLinearizableError, match=r"Get\(.\) returns nothing, which is impossible"
    ):
        run_state_machine_as_test(
            machine, settings=settings(phases=[Phase.generate], max_examples=200)
        )
