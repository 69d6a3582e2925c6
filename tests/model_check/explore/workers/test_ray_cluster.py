"""How Ray is imported, and what becomes of a worker that its monitor of memory has killed."""

import os
import sys
from contextlib import nullcontext
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest

from paxiom.impl.interruptions import exhaustion
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.progress import Progress
from paxiom.model_check.explore.workers import require_ray
from support.helpers.tools import missing
from support.models.fault_free import paxos

UV_HOOK = "RAY_ENABLE_UV_RUN_RUNTIME_ENV"


@pytest.mark.parametrize(("users", "seen"), [({}, "0"), ({UV_HOOK: "1"}, "1")])
def test_the_hook_for_uv_is_off_by_default_when_ray_is_imported(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, users: dict[str, str], seen: str
) -> None:
    (tmp_path / "ray.py").write_text(f"import os; SEEN = os.environ.get({UV_HOOK!r})")
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.delitem(sys.modules, "ray", raising=False)
    monkeypatch.setattr(os, "environ", dict(users))

    require_ray()

    assert seen == sys.modules.pop("ray").SEEN


@pytest.fixture
def on_ray() -> Any:
    if not find_spec("ray"):
        missing("Ray is not installed")
    return import_module("paxiom.model_check.explore.engine.on_ray")


@pytest.mark.thorough
@pytest.mark.parametrize("witness", ["driver", "partition"])
def test_a_partition_that_is_killed_for_its_memory_ends_the_search(
    monkeypatch: pytest.MonkeyPatch, on_ray: Any, witness: str
) -> None:
    """Either the driver or another partition is the first to get Ray's error."""
    failure = on_ray.OutOfMemoryError("the node is low on memory")
    if witness == "partition":
        communicator = on_ray.RayCommunicator(0, 2, "attempt")
        communicator.actors = Mock(), Mock()
        monkeypatch.setattr(on_ray.ray, "get", Mock(side_effect=failure))
        with pytest.raises(Exception) as raised:  # noqa: PT011 - whatever it tells the driver
            communicator.swap(["own", "other"])
        failure = on_ray.RayTaskError("explore", "", raised.value)
    partitions = on_ray._Partitions([Mock()])  # noqa: SLF001 - they are never started
    answers: tuple[object, ...] = [], Progress("exploring", states=12), failure
    monkeypatch.setattr(on_ray.ray, "get", Mock(side_effect=answers))
    monkeypatch.setattr(on_ray.ray, "wait", lambda pending, **_: ([], pending))
    monkeypatch.setattr(on_ray.ray, "kill", Mock())
    monkeypatch.setattr(type(partitions), "start_on", Mock(side_effect=[partitions]))
    monkeypatch.setattr(on_ray, "ray_cluster", Mock(connected=nullcontext, machines=list))

    result = on_ray.explore(paxos(), Options())

    assert (result.stopped, result.states) == ("out of memory", 12)


@pytest.mark.thorough
def test_a_task_that_is_killed_for_its_memory_is_an_exhaustion(on_ray: Any) -> None:
    killed = on_ray.OutOfMemoryError("the node is low on memory")
    error = on_ray.ray_cluster._own_error(killed)  # noqa: SLF001 - no cluster is started

    assert exhaustion(error) == "out of memory"
