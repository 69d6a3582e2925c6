"""Real processes under real faults: the clients' history is linearizable."""

import asyncio
import socket
from dataclasses import replace
from pathlib import Path
from random import Random
from typing import Any

import pytest

from paxiom.impl.names import node_ids
from paxiom.impl.runtime.deploy.presets import cluster
from paxiom.impl.runtime.disk.journal import Journal
from paxiom.impl.services.kv import Get, KeyValueStore
from paxiom.model_check.chaos.live import cluster as live
from paxiom.model_check.chaos.live.cluster import Chaos, ChaosResult
from paxiom.model_check.chaos.live.flight_recorder import replay_recordings
from paxiom.model_check.chaos.workloads import calls_of
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.model.model import UserError
from paxiom.spec.properties.linearizability import Returned
from support.fake_world import FakeWorld
from support.running import configs, with_short_timeouts
from support.running import running as running_nodes


def chaos(directory: Path, seconds: float) -> tuple[Chaos, ChaosResult]:
    service, random = KeyValueStore(), Random(2)  # noqa: S311 - the same calls every time
    running = cluster(service, "kv", node_ids(3))
    chaos = Chaos(running, ["kv"], directory, seed=2, report=print)
    return chaos, asyncio.run(chaos.run(seconds, calls_of(service, random)))


@pytest.mark.thorough
def test_the_history_of_a_live_cluster_is_linearizable(tmp_path: Path) -> None:
    running, found = chaos(tmp_path, 5)

    assert found.completed_calls > 0
    assert found.verdict is not Verdict.VIOLATED
    assert_replayable(running)
    assert_violation_has_a_trace(running)


def assert_replayable(running: Chaos) -> None:
    """They end in the state of the snapshot that a clean stop leaves on their disks."""
    moments = replay_recordings(running.cluster, running.processes.data, [])
    for node in running.addresses:
        content = (running.processes.data / node / "journal").read_bytes()
        journal = Journal(FakeWorld(content=content), running.cluster.codec, Random(1))  # noqa: S311 - not needed
        state: Any = [each.local.state for each in moments if each.node == node][-1]
        assert journal.record.log.snapshot.machine == state.machine
        assert (journal.record.term, len(journal.record.log)) == (
            state.server.term,
            len(state.server.log),
        )


def assert_violation_has_a_trace(running: Chaos) -> None:
    """A client claims to have read what nobody has written."""
    calls = running.outcome.recorder.calls
    last = max(
        number for number, call in calls.items() if call.result and isinstance(call.operation, Get)
    )
    calls[last] = replace(calls[last], result=Returned("never written"))

    document = running.trace()

    assert document.steps[-1].violates == ["linearizability"]
    assert document.steps[-1].number > 100
    assert not any(step.violates for step in document.steps[:-1])


@pytest.mark.thorough
def test_a_port_in_use_is_an_error_even_if_a_cluster_answers_there(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    others = configs(tmp_path / "others")
    ports = [int(each.listen.rpartition(":")[2]) for each in others]
    monkeypatch.setattr(live, "free_ports", lambda _: ports)

    async def run() -> None:
        async with running_nodes(with_short_timeouts(node_ids(3)), *others):
            await asyncio.to_thread(chaos, tmp_path, 1)

    with pytest.raises(UserError, match=r"cannot start: n. has exited with code 2.*Run the comm"):
        asyncio.run(run())
    assert "cannot listen on 127.0.0.1" in capfd.readouterr().err


@pytest.mark.parametrize(
    ("module", "name", "message"),
    [(socket, "create_server", "cannot listen on 3 ports"), (asyncio, "start_server", "denied")],
)
def test_a_machine_that_cannot_listen_is_an_error(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, module: object, name: str, message: str
) -> None:
    def deny(*_: object) -> None:
        raise PermissionError("denied")

    monkeypatch.setattr(module, name, deny)
    with pytest.raises(UserError, match=f"{message}.*--deterministic"):
        chaos(tmp_path, 1)


@pytest.mark.slow
def test_a_minute_of_ten_faults_of_five_kinds(tmp_path: Path) -> None:
    _, found = chaos(tmp_path, 60)

    assert len(found.faults) >= 10
    assert len({kind for _, kind, _ in found.faults}) >= 5
    assert found.verdict is Verdict.PASSED
