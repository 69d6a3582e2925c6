"""Nodes that use time and modules as libraries for leases do."""

import asyncio
import time
from types import ModuleType
from typing import Any

import pytest

from paxiom import (
    AdapterError,
    AsyncNode,
    FakeClock,
    Model,
    ModelError,
    Node,
    NodeId,
    Objects,
    Protocol,
    Roles,
    Step,
    Verdict,
    check,
)
from support.models.waiting_nodes import N1, N2, model_of, never, node_of, outcome


async def granted(*_: object) -> bool:
    return True


@pytest.mark.parametrize(
    ("seconds", "horizon"),
    [(10, 3_600), (0.5, 3_600), (1_800, 3_600), (10, 7_200), (86_400, 100_000)],
)
def test_a_lease_that_counts_from_its_request_passes_the_audit(
    seconds: float, horizon: float
) -> None:
    async def acquire(node: Any) -> str:
        asked = time.monotonic()
        await node.call(N2, "lock")
        node.expiry = asked + seconds
        return "answered"

    nodes = Objects(node_of(acquire, serve=granted), (N1, N2), horizon=horizon)
    model = Model(protocol=nodes, observe=outcome, properties=(), accept=("no property",))

    assert check(model, reference=True).verdict is Verdict.PASSED


@pytest.mark.parametrize(("delays", "violated"), [((0.01,), None), ((0.01, 5), "never")])
def test_a_report_says_which_delays_were_tried(
    delays: tuple[float, ...], violated: str | None
) -> None:
    async def acquire(node: Any) -> bool:
        asked = time.monotonic()
        await node.call(N2, "lock")
        await asyncio.sleep(AsyncNode.choose(delays))
        return 4 < time.monotonic() - asked < 10

    model = model_of(node_of(acquire, serve=granted), (N1, N2), properties=(never(bad=True),))
    report = check(model, reference=True)

    assert report.violated == violated
    assert "a message takes no time, lasts until" in dict(report.overview)["assumed"]


class Timed(Node):
    """Notes when it has booted."""

    def __init__(self, name: str, nodes: Any, disk: Any) -> None:
        self.booted = FakeClock.monotonic()


def test_an_observation_that_reads_the_clock_gets_advice_that_works() -> None:
    def timed(observe: Any) -> Model:
        return Model(protocol=Objects(Timed, (N1,)), observe=observe, properties=(never(bad=True),))

    with pytest.raises(ModelError, match=r"call paxiom\.FakeClock\.monotonic\(\)$") as refused:
        check(timed(lambda node: time.monotonic() > node.booted + 1), reference=True)

    assert "skew=" not in str(refused.value)
    advised = timed(lambda node: FakeClock.monotonic() > node.booted + 1)
    assert check(advised, reference=True, accept=["no step"])


class Plain(Protocol[int, str]):
    """Reads the real clock."""

    nodes = (N2,)

    def start(self, node: NodeId) -> Step[int]:
        return Step(int(time.time()))


def test_a_plain_role_beside_existing_code_is_not_sent_to_the_fake_clock() -> None:
    roles = Roles(timed=Objects(Timed, (N1,)), plain=Plain())

    with pytest.raises(ModelError, match="skew="):
        check(Model(protocol=roles, properties=(never(bad=True),)), reference=True)


LIBRARIES = {
    "a new variable": "def use():\n    globals()['loaded'] = 1",
    "a changed variable": "uses = 0\ndef use():\n    global uses\n    uses += 1",
    "a container": "uses = []\ndef use():\n    uses.append(1)",
}
library = ModuleType("library")


@pytest.mark.parametrize("name", LIBRARIES)
def test_caches_takes_a_module(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(globals(), "library", ModuleType("library"))
    exec(LIBRARIES[name], vars(library))  # noqa: S102 - our own code

    async def use(_: object) -> str:
        library.use()
        return "done"

    with pytest.raises(AdapterError, match="its class or its module in caches="):
        check(model_of(node_of(use)), reference=True)
    vars(library).pop("loaded", None)
    assert check(
        model_of(node_of(use), caches=[library]), reference=True, accept=["no property", "no step"]
    )
