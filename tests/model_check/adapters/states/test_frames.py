"""On a Python whose frames cannot be read, suspended code is refused."""

import asyncio
import time
from collections.abc import Callable
from typing import Any

import pytest

from paxiom import (
    AdapterError,
    AsyncNode,
    Model,
    Node,
    Objects,
    Run,
    Subject,
    ThreadedNode,
    always,
    check,
    node_ids,
    simulate,
)
from paxiom.model_check.adapters.states import frames
from support.models.adapted_voters import election

pytestmark = pytest.mark.thorough


class Awaiting(AsyncNode):
    """Two of its states differ only in an operand stack."""

    async def main(self, disk: Any) -> None:
        self.waiting, self.is_done = 0, False  # a name that stored states also use
        for _ in range(3):
            await asyncio.sleep(1)
        self.is_done = True


class Blocking(ThreadedNode):
    """The same in a thread."""

    def main(self, disk: Any) -> None:
        self.is_done = False
        for _ in range(3):
            time.sleep(1)
        self.is_done = True


@always(Subject.NODE)
def never_done(node: Any) -> bool:
    """The loop does not end."""
    return not node.is_done


def model(kind: type[Node], *properties: Any) -> Model:
    protocol = Objects(kind, node_ids(1))
    return Model(protocol=protocol, properties=properties, timer_budgets={"time passes": 0})


@pytest.fixture
def unreadable(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(frames, "NEWEST", (3, 0))


@pytest.mark.usefixtures("unreadable")
@pytest.mark.parametrize("kind", [Awaiting, Blocking])
@pytest.mark.parametrize("use", [check, simulate, Run])
def test_suspended_code_is_refused(kind: type[Node], use: Callable[[Model], object]) -> None:
    with pytest.raises(AdapterError, match="cannot be read"):
        use(model(kind, never_done))


@pytest.mark.usefixtures("unreadable")
def test_nodes_without_suspended_code_are_searched() -> None:
    assert "complete search" in check(election(holds=True)).summary
    trace = check(election(), shortest=True).trace
    assert trace
    assert trace.shortest
