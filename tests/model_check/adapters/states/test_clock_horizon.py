"""What a horizon hides, and what a search then says."""

import asyncio
import json
import math
from dataclasses import replace
from pathlib import Path
from typing import Annotated, Any

import pytest

from paxiom import (
    AdapterError,
    AsyncNode,
    Bound,
    Delivery,
    FakeClock,
    Faults,
    Model,
    Network,
    Node,
    NodeId,
    Objects,
    Report,
    Subject,
    Vary,
    Verdict,
    after_gst,
    always,
    at_terminal_states,
    check,
    eventually,
    node_ids,
    reachable,
)
from paxiom.model_check.explore.diagnostics.confirmation import INEXACT
from paxiom.model_check.report.search import search_report
from paxiom.model_check.verification.chain import _link
from support.helpers.command import Run
from support.helpers.explorers import Explore, both_explorers

TICKS = 4


class Watchdog(Node):
    """Counts its first ticks, and barks after nine seconds, which is too late for the audit."""

    def __init__(self, name: NodeId, nodes: tuple[NodeId, ...], disk: Any) -> None:
        self.ticks, self.barks, self.times = 0, False, {"fed": [self.stamp()]}

    def stamp(self) -> float:
        return FakeClock.monotonic()

    def timers(self) -> list[str]:
        return ["tick"]

    def fire(self, timer: str) -> None:
        FakeClock.sleep(1)
        self.ticks = min(self.ticks + 1, TICKS)
        self.barks = FakeClock.monotonic() - self.times["fed"][0] > 9


class Overdue(Watchdog):
    """Measures the time since a deadline."""

    def stamp(self) -> float:
        return FakeClock.monotonic() + 0.5


class Fed(Watchdog):
    """Its timestamp is never over a second old."""

    def fire(self, timer: str) -> None:
        self.times["fed"] = [self.stamp()]
        super().fire(timer)


@always(Subject.NODE)
def quiet(dog: tuple[int, bool]) -> bool:
    return not dog[1]


@reachable(Subject.NODE)
def barks(dog: tuple[int, bool]) -> bool:
    return dog[1]


@eventually(Subject.NODES)
def finishes(dogs: tuple[tuple[int, bool], ...]) -> bool:
    return dogs[0][0] == TICKS


def watchdog(horizon: Annotated[int, Vary(1, 2)] = 1, *, kind: type[Node] = Watchdog) -> Model:
    return Model(
        protocol=Objects(kind, node_ids(1), horizon=horizon),
        properties=(quiet,),
        observe=lambda dog: (dog.ticks, dog.barks),
    )


def verdicts(model: Model, explore: Explore) -> set[str]:
    return {each.verdict.name for each in search_report(model, explore(model)).parts}


@both_explorers
@pytest.mark.parametrize("kind", [Watchdog, Overdue])
def test_a_hidden_timeout_is_passed(explore: Explore, kind: type[Node]) -> None:
    result = explore(watchdog(1, kind=kind))

    assert explore(watchdog(10, kind=kind)).verdict is Verdict.VIOLATED
    assert result.verdict is Verdict.PASSED
    assert result


@both_explorers
def test_a_lasso_over_clamped_times_is_no_counterexample(explore: Explore) -> None:
    barking = eventually(Subject.NODE)(barks.predicate)
    result = explore(replace(watchdog(1), properties=(barking,)))

    assert result.verdict is Verdict.INCOMPLETE
    assert "may not be real" in (result.stopped or "")


@both_explorers
def test_no_property_holds(explore: Explore) -> None:
    model = watchdog()

    assert verdicts(replace(model, properties=(quiet, finishes)), explore) == {"PASSED"}
    assert verdicts(replace(model, properties=(quiet, barks)), explore) == {"PASSED", "VACUOUS"}
    assert not explore(replace(model, properties=(barks,)))


@both_explorers
def test_no_property_holds_after_gst(explore: Explore) -> None:
    # Before GST, the second tick is pruned, and the third would clamp.
    model = replace(watchdog(2), bounds=(Bound("one tick", lambda dog: dog.ticks <= 1),))
    model = after_gst(model, finishes, election_timers=())

    assert verdicts(model, explore) == {"PASSED"}


def test_another_adapter_after_gst_is_rejected() -> None:
    other = Objects(Fed, node_ids(1), horizon=0)
    model = after_gst(watchdog(kind=Fed), finishes, election_timers=(), protocol=other)

    with pytest.raises(AdapterError, match=r"give after_gst\(\) no other protocol="):
        check(model, reference=True)


def test_a_chain_does_not_hold() -> None:
    assert _link("properties", check(watchdog(), reference=True)).verdict is Verdict.INCOMPLETE


@pytest.mark.thorough
def test_a_sweep_counts_the_configurations_as_exhausted() -> None:
    result = check(watchdog, sweep=True, workers=1, reference=True)

    assert result
    assert result.suite
    assert (len(result.suite.searched), result.suite.sampled) == (2, [])
    assert dict(result.overview)["inexact"] == INEXACT


@pytest.mark.thorough
def test_the_command_gives_the_reason(paxiom: Run, tmp_path: Path) -> None:
    command = "check", f"{__file__}:watchdog", "--reference", "--strict"
    ran = paxiom(*command, "--junit", str(tmp_path / "junit.xml"))
    record = json.loads(paxiom(*command, "--json").out)

    assert ran.code == 0
    assert ran.out.startswith("PASSED")
    assert "holds" not in ran.out.lower()
    assert "in a complete search" in " ".join(ran.out.split())
    assert (record["verdict"], dict(record["overview"])["inexact"]) == ("PASSED", INEXACT)
    assert INEXACT in (tmp_path / "junit.xml").read_text()


@pytest.mark.thorough
def test_retries_to_a_node_that_is_down_after_gst_need_a_fifo_network() -> None:
    class Retrying(AsyncNode):
        is_answered = False

        async def main(self, disk: Any) -> None:
            while self.name == "n1" and not self.is_answered:
                self.send(self.nodes[1], "ping")
                await asyncio.sleep(1)

        def receive(self, source: NodeId, message: str) -> None:
            self.is_answered = True
            if message == "ping":
                self.send(source, "pong")

    def checked(delivery: Delivery) -> Report:
        model = Model(
            protocol=Objects(Retrying, node_ids(2)),
            observe=lambda node: node.is_answered,
            properties=(),
            network=Network(delivery=delivery, capacity=1),
            faults=Faults(crashes=1),
        )
        model = after_gst(model, eventually(Subject.NODES)(any), heartbeats=())
        return check(model, max_states=500, workers=1)

    assert "use a FIFO network" in " ".join(str(checked(Delivery.ONCE)).split())
    assert checked(Delivery.FIFO).verdict is Verdict.PASSED


def patient(seconds: float, horizon: float) -> Model:
    """Return a model whose node is done only after a timer that the harness sets so late."""

    class Patient(AsyncNode):
        is_done = False

        def main(self, disk: Any) -> None:
            self.since = FakeClock.monotonic()

        def timers(self) -> list[str]:
            return ["wake"] * (not self.is_done and FakeClock.monotonic() - self.since > seconds)

        def fire(self, timer: str) -> None:
            self.is_done = True

    return Model(
        protocol=Objects(Patient, node_ids(1), horizon=horizon),
        observe=lambda node: node.is_done,
        properties=(at_terminal_states(Subject.NODE)(bool),),
    )


@pytest.mark.thorough
@pytest.mark.parametrize(("seconds", "horizon"), [(5, 0), (8_000, 1), (86_400, 3_600)])
def test_a_node_that_waits_beyond_the_horizon_is_no_deadlock(seconds: int, horizon: int) -> None:
    with pytest.raises(AdapterError, match=r"n1 has the timer 'wake' after .* Raise horizon="):
        check(patient(seconds, horizon), reference=True)


@pytest.mark.thorough
def test_a_longer_horizon_tells_waiting_from_a_deadlock() -> None:
    assert check(patient(86_400, 90_000), reference=True).verdict is Verdict.PASSED
    assert check(patient(math.inf, 0), reference=True).verdict is Verdict.VIOLATED


@pytest.mark.thorough
@pytest.mark.parametrize("liveness", [eventually, at_terminal_states])
@pytest.mark.parametrize("nodes", [2, 3])
def test_a_deadlock_of_several_nodes_is_confirmed(nodes: int, liveness: Any) -> None:
    class Locking(AsyncNode):
        is_done = False

        async def main(self, disk: Any) -> None:
            self.lock = asyncio.Lock()
            async with self.lock:
                await self.call(self.nodes[self.nodes.index(self.name) - 1], "hello")
            self.is_done = True

        async def serve(self, source: NodeId, message: str) -> None:
            await self.lock.acquire()

    model = Model(
        protocol=Objects(Locking, node_ids(nodes)),
        observe=lambda node: node.is_done,
        properties=(liveness(Subject.NODE)(bool),),
    )

    assert check(model, reference=True).verdict is Verdict.VIOLATED


def test_an_observation_that_changes_beyond_the_horizon_is_no_deadlock() -> None:
    model = replace(
        patient(math.inf, 0), observe=lambda node: FakeClock.monotonic() - node.since > 5_000
    )

    with pytest.raises(AdapterError, match=r"property holds on the live nodes.*horizon="):
        check(model, reference=True)
