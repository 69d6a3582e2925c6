"""Searches on a Ray cluster, with two simulated machines."""

import os
import sys
import time
from collections.abc import Iterator
from dataclasses import replace
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path
from subprocess import CalledProcessError
from types import ModuleType
from typing import Annotated, Any
from unittest.mock import Mock

import psutil
import pytest

from paxiom import Model, Vary, check, suite
from paxiom.impl.paxos import Paxos, Proposer
from paxiom.model_check.base.errors import UserError
from paxiom.model_check.explore.check import search
from paxiom.model_check.explore.diagnostics.confirmation import confirm
from paxiom.model_check.explore.engine import explore, handover
from paxiom.model_check.explore.engine.covering.search import CoveringSearch
from paxiom.model_check.explore.engine.covering.steps import GiveUp
from paxiom.model_check.explore.limits import OutOfTime
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.progress import Progress
from paxiom.model_check.explore.transition_systems import batched
from paxiom.model_check.model.deadlock import with_deadlock_freedom
from paxiom.model_check.suites.trials import Runner
from paxiom.model_check.traces.recording import trace_document
from support.helpers.command import COMMAND, refused, spawn
from support.helpers.partitioned_search import comparable
from support.helpers.tools import missing
from support.models.adapted_voters import election
from support.models.fault_free import paxos, raft
from support.models.from_functions import Scripted, model_of
from support.models.random.meetings import meetings
from support.oracles.compare_explorers import summary

pytestmark = pytest.mark.thorough

RAY_CLUSTER = "paxiom.model_check.explore.workers.ray_cluster"


class Forgetful(Paxos):
    """A proposer that ignores earlier votes; its code is sent to the machines with the model."""

    def value_to_propose(self, proposer: Proposer) -> Any:
        return proposer.value


@pytest.fixture(scope="module")
def cluster() -> Iterator[Any]:
    """Start two simulated machines on this host."""
    os.environ["RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER"] = "0"  # keeps Ray on 127.0.0.1; else it hangs
    os.environ["RAY_USAGE_STATS_ENABLED"] = "0"
    try:
        import ray  # noqa: PLC0415 - an extra
        from ray.cluster_utils import Cluster  # noqa: PLC0415 - as above
    except ModuleNotFoundError:
        missing("Ray is not installed")
    from paxiom.model_check.explore.engine import on_ray as cluster  # noqa: PLC0415 - as above

    machine = {"num_cpus": 1, "object_store_memory": 100_000_000}
    machines = Cluster(initialize_head=True, head_node_args={**machine, "include_dashboard": False})
    machines.add_node(**machine)
    ray.init(machines.address, log_to_driver=False)
    yield cluster
    ray.shutdown()
    machines.shutdown()


@pytest.mark.parametrize(
    "model",
    [
        raft(terms=1),
        pytest.param(paxos(protocol=Forgetful, nodes=2, ballots=2), marks=pytest.mark.slow),
    ],
    ids=["holds", "violated"],
)
def test_a_cluster_has_the_result_of_one_machine(cluster: Any, model: Any) -> None:
    """Counts, traces and warnings."""
    result = cluster.explore(model, Options(workers=1))

    assert result.machines == 2
    assert comparable(result) == comparable(explore(model))


@pytest.mark.slow
def test_the_first_machine_takes_the_side_walks(cluster: Any) -> None:
    def with_early_walks(*arguments: Any, **options: Any) -> Any:
        from paxiom.model_check.explore.walks import side  # noqa: PLC0415 - on that machine

        side.FIRST_WALKS = 300
        return side.with_side_walks(*arguments, **options)

    model = paxos(protocol=Forgetful, nodes=2, ballots=2)
    result = cluster.explore(model, Options(workers=1, side_walks=True), with_early_walks)

    assert result.violation.name == "agreement"
    assert result.is_found_by_walk


@pytest.mark.slow
@pytest.mark.usefixtures("cluster")
def test_a_cluster_is_used_only_if_the_covering_search_gives_up(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    model = raft(nodes=2, terms=1)
    monkeypatch.setattr(handover, "BUDGET", 0)
    covered = search(model, Options(ray=""))
    assert (covered.covering, covered.machines) == (True, 1)
    assert comparable(covered) == comparable(search(model))

    monkeypatch.setattr(CoveringSearch, "run", Mock(side_effect=GiveUp("tired")))
    result = search(model, Options(ray="", checkpoint=tmp_path))
    assert (result.unreduced_reason, result.machines) == ("the covering search gave up: tired", 2)
    assert summary(result) == summary(search(model))


@pytest.mark.usefixtures("cluster")
def test_a_task_fails_with_its_own_error() -> None:
    with import_module(RAY_CLUSTER).tasks(lambda x: 1 // x, None) as (_, submit):
        assert submit(1).result() == 1
        assert type(submit(0).exception()) is ZeroDivisionError


@pytest.mark.parametrize(
    ("output", "remedy"),
    [
        ("ray.exceptions.AuthenticationError: Token authentication is enabled", "get-auth-token"),
        ("RuntimeError: Version mismatch: The cluster was started with:", "the same versions"),
        ("RuntimeError: No node info found matching attributes: ''", "on one of its nodes"),
        ("Traceback\nValueError: something else", "ValueError: something else"),
    ],
)
@pytest.mark.usefixtures("cluster")
def test_a_failure_to_connect_has_a_remedy(
    output: str, remedy: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """It is reported even if the covering search would make the cluster unnecessary."""
    failure = CalledProcessError(1, "probe", stderr=output.encode())
    monkeypatch.setattr(f"{RAY_CLUSTER}.run", Mock(side_effect=failure))
    monkeypatch.setattr("ray.is_initialized", lambda: False)

    with pytest.raises(UserError, match=remedy):
        check(raft(nodes=2, terms=1), ray="10.0.0.1:6379")


@pytest.mark.usefixtures("cluster")
@pytest.mark.parametrize("sweep", [False, True])
def test_a_machine_with_another_file_is_refused(
    *, sweep: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    read = Path.read_bytes
    monkeypatch.setattr(
        Path, "read_bytes", lambda x: b"edited" if x.name == "ballots.py" else read(x)
    )

    with pytest.raises(UserError, match=r"machine \d+\.\d+.* paxiom/impl/ballots\.py"):
        check(paxos, sweep=sweep, ray="")


@pytest.mark.usefixtures("cluster")
def test_a_machine_that_cannot_read_its_files_says_why(monkeypatch: pytest.MonkeyPatch) -> None:
    driver = os.getpid()

    def file_digests(_packages: list[str]) -> dict[str, str]:
        if os.getpid() != driver:
            raise PermissionError("ballots.py is private")
        return {"ballots.py": "digest"}

    monkeypatch.setattr(f"{RAY_CLUSTER}.file_digests", file_digests)

    with pytest.raises(UserError, match=r"PermissionError: ballots\.py is private") as raised:
        import_module(RAY_CLUSTER).require_same_files()
    assert isinstance(raised.value.__cause__, PermissionError)


@pytest.mark.slow
def test_a_machine_without_our_patch_is_refused(
    cluster: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(Paxos, "value_to_propose", Forgetful.value_to_propose)

    with pytest.raises(UserError, match=r"Paxos\.value_to_propose"):
        cluster.explore(paxos(nodes=2, ballots=2), Options())


@pytest.mark.slow
def test_a_module_that_a_machine_lacks_is_no_violation(
    cluster: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(sys.modules, "only_here", ModuleType("only_here"))
    model = model_of(Scripted(lambda *_: import_module("only_here").__name__))

    with pytest.raises(UserError, match="only_here"):
        cluster.explore(model, Options())


@pytest.mark.slow
def test_a_cluster_stops_while_it_fills_its_tables(cluster: Any) -> None:
    model = model_of(Scripted(lambda *_: time.sleep(0.01), choices=tuple(range(10_000))))
    result = cluster.explore(model, Options(max_seconds=0.5))

    assert isinstance(result.stopped, OutOfTime)
    assert not result.transitions


@pytest.mark.slow
def test_a_lost_machine_costs_the_time_since_the_last_checkpoint(
    cluster: Any, tmp_path: Path
) -> None:
    """One of the two processes is killed in the middle of the search."""
    model, phases = paxos(ballots=2), list[str]()

    def watch(progress: Progress) -> None:
        phases.append(progress.phase)
        if progress.states > 1_000 and not any("lost" in phase for phase in phases):
            actors = [
                each for each in psutil.Process().children(recursive=True) if "Part" in each.name()
            ]
            actors[-1].kill()

    saved = tmp_path / "saved"
    options = Options(reduce=False, checkpoint=saved, checkpoint_seconds=0, on_progress=watch)
    result = cluster.explore(model, options)

    assert any("lost" in phase for phase in phases)
    alone = comparable(explore(model, Options(reduce=False)))
    assert replace(comparable(result), handler_calls=alone.handler_calls) == alone


@pytest.mark.slow
@pytest.mark.usefixtures("cluster")
def test_a_sweep_runs_its_trials_on_the_cluster(monkeypatch: pytest.MonkeyPatch) -> None:
    def model(ballots: Annotated[int, Vary(1, 2)] = 1) -> Model:
        return paxos(protocol=Forgetful, nodes=2, ballots=ballots)

    monkeypatch.delattr(Runner, "outcome")  # so that this process cannot step in for a worker

    result = check(model, sweep=True, ray="")

    assert result.suite
    assert result.suite.failed == "--ballots 2"


@pytest.mark.slow
@pytest.mark.usefixtures("cluster")
def test_a_suite_runs_its_rows_on_the_cluster(monkeypatch: pytest.MonkeyPatch) -> None:
    @suite("", "--ballots 2")
    def model(ballots: int = 1) -> Model:
        return paxos(protocol=Forgetful, nodes=2, ballots=ballots)

    monkeypatch.delattr(Runner, "result")  # so that this process cannot step in for a worker

    report = check(model, suite=True, ray="")

    assert [part.violated for part in report.parts] == [None, "agreement"]


@pytest.mark.usefixtures("cluster")
def test_a_transition_system_has_the_result_of_one_core(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(batched, "MIN_BATCH", 3)
    monkeypatch.setattr(batched, "STATES_PER_LESSON", 0)
    here = search(meetings(7), Options(workers=1))
    there = search(meetings(7), Options(ray=""))

    assert max(here.levels) > batched.MIN_BATCH
    assert there.machines > 1
    assert replace(there, machines=1, workers=1, seconds=here.seconds) == here


@pytest.mark.usefixtures("cluster")
def test_a_transition_system_outlives_an_owner_of_its_states(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(batched, "MIN_BATCH", 3)
    here = search(meetings(7), Options(workers=1))
    killed = []

    def kill_an_owner(work: int) -> None:
        if work and not killed:
            processes = psutil.Process().children(recursive=True)
            killed.extend(process for process in processes if "Owner" in process.name())
            killed[-1].kill()

    there = search(meetings(7), Options(ray="", on_work=kill_an_owner))

    assert len(killed) == there.machines > 1
    assert replace(there, machines=1, workers=1, seconds=here.seconds) == here


@pytest.mark.usefixtures("cluster")
def test_a_deadlock_of_a_transition_system_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(batched, "MIN_BATCH", 3)
    monkeypatch.setattr(batched, "STATES_PER_LESSON", 0)
    model = with_deadlock_freedom(replace(meetings(9), properties=()))
    here = search(model, Options(workers=1))
    there = search(model, Options(ray=""))

    assert max(here.levels) > batched.MIN_BATCH
    assert there.machines > 1
    assert there.symmetry > 1
    assert there.violation
    assert there.violation == here.violation


@pytest.mark.usefixtures("cluster")
def test_temporal_properties_are_rejected() -> None:
    """They need all states on one machine."""
    with pytest.raises(UserError, match="leave out --ray"):
        check(raft(liveness=True), ray="")


@pytest.mark.slow
def test_an_unreachable_address_is_rejected(tmp_path: Path) -> None:
    """The error comes before Ray's own timeout of two minutes."""
    if not find_spec("ray"):
        missing("Ray is not installed")
    impatient = f"import {RAY_CLUSTER} as x; x.CONNECT_TIMEOUT = 1\n"
    command = *COMMAND[:-1], impatient + COMMAND[-1]
    (tmp_path / "ray.py").write_text("init = print")  # if the probe ran this, it would succeed
    ran = spawn("check", "paxos", "--ray", "127.0.0.1:1", cwd=tmp_path, command=command)

    assert "no Ray cluster answers at 127.0.0.1:1" in refused(ran)


@pytest.mark.parametrize(
    "adapter",
    [
        pytest.param("objects", marks=pytest.mark.slow),
        pytest.param("processes", marks=pytest.mark.slow),
    ],
)
def test_existing_code_is_confirmed_and_audited(cluster: Any, adapter: str) -> None:
    """The driver, which has run no handler, can also confirm and print the counterexample."""
    model = election(adapter=adapter)
    violation = cluster.explore(model, Options(workers=1)).violation
    confirm(model, violation)
    assert trace_document(model, violation).confirmed is True

    result = cluster.explore(election(adapter=adapter, holds=True), Options(workers=1))
    assert result
    assert result.audit_checks
