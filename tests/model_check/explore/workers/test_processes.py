"""The worker processes that suites, sweeps, simulations and transition systems share."""

import errno
import os
from importlib import import_module

import pytest
from loky import process_executor
from loky.backend import popen_loky_posix

from paxiom import Model, TransitionSystem, action, always, check, simulate, suite
from paxiom.model_check.explore.transition_systems import batched
from paxiom.model_check.explore.walks import series
from paxiom.model_check.explore.watch import Watch, WatchOptions
from paxiom.model_check.explore.workers import processes
from paxiom.model_check.explore.workers.processes import local_tasks
from support.models.fault_free import paxos


@pytest.mark.thorough
def test_a_worker_that_has_grown_is_replaced_without_a_warning(
    recwarn: pytest.WarningsRecorder,
) -> None:
    """If warnings are errors, as in many projects' tests, that warning would end the pool."""

    def seem_to_grow() -> int:
        vars(process_executor).update(_MAX_MEMORY_LEAK_SIZE=-1e12, _MEMORY_LEAK_CHECK_DELAY=-1)
        return os.getpid()

    with local_tasks(seem_to_grow, 1, Watch(WatchOptions())) as submit:
        tasks = [submit() for _ in range(3)]
        first, _, last = (task.result(timeout=60) for task in tasks)

    assert first != last
    assert [str(each.message) for each in recwarn] == []


def read_only(*_, **__):
    raise OSError(errno.EROFS, os.strerror(errno.EROFS))


def without_locks(monkeypatch):
    monkeypatch.setattr(import_module("loky.backend.synchronize"), "_SemLock", read_only)


def without_processes(monkeypatch):
    monkeypatch.setattr(popen_loky_posix.Popen, "_launch", read_only)


def with_dying_workers(monkeypatch):
    monkeypatch.setattr(processes, "_start_worker", lambda *_: os._exit(1))


def with_little_memory(monkeypatch):
    monkeypatch.setattr(processes, "spare_memory", lambda _: 300_000_000)


class Switches(TransitionSystem):
    """Ten switches are turned on in any order."""

    def initial(self):
        yield frozenset()

    @action(switch=range(10))
    def turn_on(self, state, switch):
        yield state | {switch}


@suite("--most 11", "--most 12")
def switches(most: int = 10):
    return Model(protocol=Switches(), properties=(always(lambda state: len(state) <= most),))


USES = {
    "batches": lambda **options: check(switches(), **options),
    "walks": lambda **options: simulate(paxos(nodes=2), walks=200, **options),
    "rows": lambda **options: check(switches, suite=True, **options),
}


@pytest.mark.parametrize("use", USES)
@pytest.mark.parametrize(
    ("arrange", "reason"),
    [
        (without_locks, "no worker could be started (OSError: [Errno 30] Read-only file system)"),
        (with_little_memory, "two workers would not fit in --max-memory"),
        pytest.param(without_processes, "no worker could be started", marks=pytest.mark.thorough),
        pytest.param(with_dying_workers, "a worker process died", marks=pytest.mark.thorough),
    ],
)
def test_without_workers_a_check_uses_one_process_and_says_why(monkeypatch, use, arrange, reason):
    monkeypatch.setattr(batched, "START_SECONDS", 0)
    monkeypatch.setattr(series, "SERIAL_SECONDS", 0)
    alone = USES[use](workers=1)
    arrange(monkeypatch)
    report = USES[use](workers=2)

    assert alone
    assert report.verdict is alone.verdict
    assert [row for row in report.overview if row[0] != "workers"] == list(alone.overview)
    assert f"one core, because {reason}" in dict(report.overview)["workers"]
