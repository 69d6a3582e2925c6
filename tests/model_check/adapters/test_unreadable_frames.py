"""On a Python whose frames cannot be read, suspended code gets random walks, never a search."""

import asyncio
import time
from itertools import count
from typing import Any

import pytest
from hypothesis import settings
from hypothesis.stateful import run_state_machine_as_test

from paxiom import (
    AsyncNode,
    Model,
    Node,
    Objects,
    Run,
    Subject,
    ThreadedNode,
    always,
    check,
    eventually,
    node_ids,
)
from paxiom.model_check import api
from paxiom.model_check.adapters.states import frames
from paxiom.model_check.adapters.states.frames import UNREADABLE
from paxiom.model_check.explore.walks import uniform as walks
from paxiom.model_check.model.errors import UserError
from paxiom.testing import ProtocolMachine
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
class TestSuspendedCode:
    """Both kinds of node."""

    def test_check_walks_and_says_why(self, kind: type[Node]) -> None:
        report = check(model(kind))

        assert report.verdict.name == "PASSED"
        assert "random walks" in report.summary
        assert UNREADABLE in dict(report.overview)["inexact"]

    def test_a_violation_is_confirmed(self, kind: type[Node]) -> None:
        report = check(model(kind, never_done))

        assert report.violated == "never done"
        assert "confirmed" in dict(report.overview)
        assert UNREADABLE in dict(report.overview)["inexact"]

    def test_a_run_and_the_state_machine_work(self, kind: type[Node]) -> None:
        run = Run(model(kind))
        for _ in range(3):
            run.fire("n1", "main")
        assert run.nodes["n1"].is_done

        machine = type("Machine", (ProtocolMachine,), {"model": model(kind, never_done)})
        with pytest.raises(AssertionError, match="never done"):
            run_state_machine_as_test(machine, settings=settings(database=None))


@pytest.mark.usefixtures("unreadable")
def test_what_walks_cannot_do_is_rejected() -> None:
    @eventually(Subject.NODES)
    def ends(nodes: Any) -> bool:
        """The loop ends."""
        return bool(nodes[0].is_done)

    with pytest.raises(UserError, match=r"cannot be read.*leave out 'ends', 'deadlock freedom'"):
        check(Model(protocol=Objects(Awaiting, node_ids(1)), properties=(ends,)), deadlock=True)


@pytest.mark.slow
@pytest.mark.usefixtures("unreadable")
def test_walks_that_run_out_of_time_pass(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(api, "WALKS", 10**9)
    monkeypatch.setattr(walks, "now", count().__next__)

    assert check(model(Awaiting), max_seconds=500).verdict.name == "PASSED"


@pytest.mark.usefixtures("unreadable")
def test_nodes_without_suspended_code_are_searched() -> None:
    assert "complete search" in check(election(holds=True)).summary
    trace = check(election(), shortest=True).trace
    assert trace
    assert trace.shortest
