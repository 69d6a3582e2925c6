"""A failing simulation can be inspected as a trace."""

from dataclasses import replace
from pathlib import Path

import pytest

from paxiom.impl.names import node_ids
from paxiom.impl.runtime.deploy.presets import cluster
from paxiom.impl.services.kv import Get, KeyValueStore, Put
from paxiom.model_check.chaos.simulated.schedules import ScheduledCall, shrink_schedule
from paxiom.model_check.chaos.simulated.traced import TracedSimulation
from paxiom.model_check.chaos.tracing import trace_of
from paxiom.model_check.protocols.raft.bugs.elections import RespondsBeforePersisting
from paxiom.model_check.traces import files
from paxiom.spec.properties.linearizability import Returned
from support.command import Run


@pytest.mark.thorough
def test_a_lost_write_becomes_a_trace(tmp_path: Path) -> None:
    """All nodes lose power after a client gets its response, but before their writes finish."""
    running = cluster(KeyValueStore(), "kv", node_ids(3), mutant=("R13", RespondsBeforePersisting))
    simulation = TracedSimulation(running, seed=1, clients=1)
    simulation.wait_for_leaders()
    simulation.call(0, Get("x"))
    simulation.heal()
    for machine in simulation.machines.values():
        machine.disk.seconds = 5
    machines = [each for each in simulation.machines.values() if each is not simulation.leader]
    simulation.leader.disk.seconds = 0.001
    simulation.call(0, Put("x", "lost"))
    for machine in simulation.machines.values():
        simulation.at_next_response(machine.cut_power)
    simulation.world.run(3)
    for machine in machines:  # the leader stays down, with the only copy
        machine.disk.seconds = 0.001
        machine.heal()
    simulation.world.run(5)
    simulation.call(0, Get("x"))
    simulation.world.run(5)

    document = trace_of(running, simulation.recorder, simulation.node_steps)

    files.save(document, tmp_path / "run.json")
    assert files.load(tmp_path / "run.json", None) == document  # type: ignore[arg-type]
    assert document.steps[-1].violates == ["linearizability"]
    assert [step.action for step in document.steps].count("crash") == 3
    assert document.property
    assert "Get(x) returns nothing, which is impossible" in str(document.property.explanation)


def test_a_trace_ends_with_the_first_non_linearizable_response() -> None:
    """Even though another call on the same key was in progress, and returned later."""
    running = cluster(KeyValueStore(), "kv", node_ids(3))
    simulation = TracedSimulation(running, seed=6, clients=2)
    simulation.wait_for_leaders()
    for client in (0, 1):  # which opens their sessions
        simulation.call(client, Get("x"))
    simulation.heal()
    for machine in simulation.machines.values():
        machine.disk.seconds = 0.1
    simulation.call(0, Put("x", "late"))
    simulation.call(1, Get("x"))
    simulation.heal()
    calls = simulation.recorder.calls
    write, read = list(calls)[-2:]
    assert calls[read].returned < calls[write].returned
    calls[read] = replace(calls[read], result=Returned("never written"))

    document = trace_of(running, simulation.recorder, simulation.node_steps)

    assert [step.number for step in document.steps if step.violates] == [document.steps[-1].number]


def test_a_schedule_is_shrunk() -> None:
    """Only the necessary elements remain, here 3 and 17."""
    calls = tuple(ScheduledCall(number, 0, None) for number in range(40))
    needed = calls[3], calls[17]

    assert shrink_schedule(calls, lambda rest: set(needed) <= set(rest)) == needed


@pytest.mark.slow
def test_the_command_shows_the_run(paxiom: Run) -> None:
    ran = paxiom(
        "cluster",
        "chaos",
        "kv",
        "--deterministic",
        "--runs",
        "50",
        "--mutant",
        "X01",
        "--html",
        "run.html",
    )

    assert ran.code == 1
    assert ran.out.startswith("Counterexample to linearizability: ")
    assert "which is impossible" in " ".join(ran.out.split())
    assert Path("run.html").stat().st_size > 100_000


@pytest.mark.thorough
def test_the_command_reports_the_runs_that_passed(paxiom: Run) -> None:
    ran = paxiom("cluster", "chaos", "kv", "--deterministic", "--runs", "2")

    assert ran.code == 0
    assert " ".join(ran.out.split()) == (
        "PASSED 2 simulated runs, 420 calls, 14 faults, "
        "2 with a leader failure and concurrent calls"
    )
