"""A lasso or a deadlock of existing code is VIOLATED, unless real nodes might leave it."""

import asyncio
import time
from pathlib import Path
from typing import Annotated, Any

import pytest

from paxiom import FakeClock, Model, Node, Subject, ThreadedNode, Vary, Verdict, check, eventually
from support.helpers.explorers import Explore, both_explorers
from support.models.waiting_nodes import model_of, node_of

DONE = eventually(Subject.NODE)(bool)


class Blinker(Node):
    """Renews a deadline forever."""

    def __init__(self, *_: object) -> None:
        self.is_on, self.deadline = False, FakeClock.monotonic() + 1

    def timers(self) -> list[str]:
        return ["blink"]

    def fire(self, timer: str) -> None:
        FakeClock.sleep(1)
        self.is_on, self.deadline = not self.is_on, FakeClock.monotonic() + 1


async def waits_forever(_: object) -> None:
    await asyncio.sleep(1)
    await asyncio.Event().wait()


@both_explorers
@pytest.mark.parametrize("kind", [Blinker, node_of(waits_forever)])
def test_what_never_ends_is_violated(kind: type, explore: Explore) -> None:
    assert explore(model_of(kind, properties=(DONE,))).verdict is Verdict.VIOLATED


class Retrying(ThreadedNode):
    """Counts on its operand stack, which cannot be read."""

    def main(self, disk: Any) -> None:
        for delay in (1 for _ in range(9)):
            time.sleep(delay)
        self.outcome = True


class Buffering(Node):
    """Counts in the buffer of a file."""

    def __init__(self, *_: object) -> None:
        self.is_odd, self.file = False, Path("log").open("wb", buffering=9)  # noqa: SIM115

    def timers(self) -> list[str]:
        return ["write"]

    def fire(self, timer: str) -> None:
        self.file.write(b"x")
        self.is_odd, self.outcome = not self.is_odd, Path("log").stat().st_size > 0


@pytest.mark.parametrize("kind", [Retrying, Buffering])
def test_a_cycle_of_merged_states_is_no_counterexample(kind: type) -> None:
    report = check(model_of(kind, files="written", properties=(DONE,)), reference=True)

    assert report.verdict is Verdict.INCOMPLETE
    assert "may not be real" in str(report.stopped)


class Finishing(ThreadedNode):
    """Finishes after one delay."""

    def main(self, disk: Any) -> None:
        time.sleep(1)
        self.outcome = True


@pytest.mark.thorough
@pytest.mark.parametrize("doubtful", [1, 2])
def test_a_sweep_keeps_a_counterexample_that_may_not_be_real(doubtful: int) -> None:
    def model(size: Annotated[int, Vary(1, 2)] = 1) -> Model:
        kind = Retrying if size == doubtful else Finishing
        return model_of(kind, files="written", properties=(DONE,))

    report = check(model, sweep=True, workers=1)

    assert report.verdict is Verdict.INCOMPLETE
    assert "may not be real" in str(report.stopped)
