"""The driver executes effects in order, and only once the state they depend on is durable."""

from collections.abc import Hashable, Iterable
from dataclasses import dataclass
from errno import EIO, ENOSPC
from random import Random
from typing import Any

import pytest

from paxiom.impl.log_protocol import LogProtocol
from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.protocol import SNAPSHOT, ChoiceError, Effect, Persist, Reply, Send, Step
from paxiom.impl.runtime.disk.journal import Journal
from paxiom.impl.runtime.driver import (
    ClientCommand,
    Driver,
    Ignored,
    LeaderChanged,
    Receive,
    TimerFired,
)
from paxiom.impl.runtime.encoding.codec import Codec
from paxiom.impl.runtime.encoding.differences import Difference
from paxiom.impl.runtime.timing import Timing
from support.cluster.fake_world import FakeWorld

N1, N2 = node_ids(2)


@dataclass(frozen=True, slots=True)
class Scripted(LogProtocol[int, tuple[Effect, ...]]):
    """Each message lists the effects for its receiver to emit; nodes count messages."""

    nodes: tuple[NodeId, ...] = (N1, N2)

    def start(self, node: NodeId) -> Step[int]:
        return Step(0, (Persist("started"),))

    def recover(self, node: NodeId, record: Hashable) -> Step[int]:
        return Step(0, (Reply(f"recovered {record}"),))

    def receive(self, state: int, source: NodeId, message: Any) -> Step[int] | None:
        return Step(state + 1, message) if message else None

    def request(self, state: int, command: Hashable) -> Step[int] | None:
        return None if command is None else Step(state, (Reply(command),))

    def timers(self, state: int) -> Iterable[Hashable]:
        return ("beat", "wait")

    def fire(self, state: int, timer: Hashable) -> Step[int]:
        return Step(state, (Reply(timer),))

    def tick(self, state: int) -> Step[int]:
        return Step(state, (Reply("tick"),))

    def leader_hint(self, state: int) -> NodeId | None:
        return N2


def driver_in(
    world: FakeWorld, protocol: LogProtocol[int, Any] = Scripted(), **options: Any
) -> Driver[int]:
    timing = Timing(
        regular=frozenset({"beat"}), cumulative=(str,), election_timeout=(1, 2), **options
    )
    random = Random(1)  # noqa: S311 - it shall not be random
    return Driver(
        protocol,
        N1,
        timing,
        clock=world,
        network=world,
        journal=Journal(world, Codec(Difference), random),
        random=random,
        perform=world.outputs.append,
    )


@pytest.fixture
def world() -> FakeWorld:
    return FakeWorld()


@pytest.fixture
def driver(world: FakeWorld) -> Driver[int]:
    driver = driver_in(world)
    world.sync()
    assert world.take_outputs() == [LeaderChanged(N2)]
    return driver


def test_effects_wait_for_what_was_persisted_before_them(
    world: FakeWorld, driver: Driver[int]
) -> None:
    driver.add(Receive(N2, (Reply(1), Persist("a"), Reply(2))))
    driver.add(Receive(N2, (Reply(3), Persist("b"), Send(N2, 4))))
    world.advance(0)
    assert world.take_outputs() == [Reply(1)]
    assert len(world.writes) == 1, "one write for the turn"
    driver.add(Receive(N2, (Reply(5), Persist("c"), Reply(6))))
    world.advance(0)
    assert world.take_outputs() == []
    world.sync()
    assert world.take_outputs() == [Reply(2), Reply(3), (N2, 4), Reply(5)]
    assert driver.journal.record == "b"
    world.sync()
    assert world.take_outputs() == [Reply(6)]
    assert driver.state == 3
    assert not world.writes


def test_all_records_of_one_step_are_written(world: FakeWorld, driver: Driver[int]) -> None:
    """Otherwise a protocol that persists its record in two parts would look safer than it is."""
    driver.add(Receive(N2, (Persist("a"), Reply(1), Persist("b"), Reply(2))))
    world.advance(0)
    world.sync()
    assert driver.journal.record == "a"
    assert world.take_outputs() == [Reply(1)]
    driver.add(Receive(N2, (Persist("c"),)))  # the write of b is in progress
    world.advance(0)
    world.sync()
    assert world.take_outputs() == [Reply(2)]
    world.sync()
    assert driver.journal.record == "c"


def test_the_log_is_compacted_when_its_file_is_full(
    world: FakeWorld, driver: Driver[int], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(Scripted, "timers", lambda *_: (SNAPSHOT,))
    monkeypatch.setattr(Scripted, "fire", lambda _, state, timer: Step(state, (Persist(timer),)))
    driver.add(Receive(N2, (Persist("a" * 3 * Journal.min_size),)))
    world.advance(99)
    world.sync()
    assert driver.journal.record == "a" * 3 * Journal.min_size
    driver.add(Receive(N2, (Persist("b"),)))
    world.advance(0)
    world.sync()
    assert driver.journal.record == SNAPSHOT


def test_a_node_receives_its_messages_to_itself(world: FakeWorld, driver: Driver[int]) -> None:
    driver.add(Receive(N2, (Persist("a"), Send(N1, (Reply("myself"),)))))
    world.advance(0)
    world.sync()
    world.advance(0)
    assert world.take_outputs() == [Reply("myself")]


def test_a_superseded_message_is_not_sent(world: FakeWorld, driver: Driver[int]) -> None:
    sends = Send(N2, "old"), Send(N2, 1), Send(N2, "new"), Send(N2, 2)
    driver.add(Receive(N2, sends))
    world.advance(0)
    assert world.take_outputs() == [(N2, 1), (N2, 2), (N2, "new")]


def test_timers(world: FakeWorld, driver: Driver[int]) -> None:
    world.advance(0.95)
    assert world.take_outputs() == [Reply("beat")] * 9
    for _ in range(30):  # hearing from the leader resets the election timeout
        driver.add(Receive(N2, ()))
        world.advance(0.5)
    assert Reply("wait") not in world.take_outputs()
    world.advance(1.5)
    assert world.take_outputs().count(Reply("wait")) == 1


def test_a_timer_restarted_in_the_same_batch_does_not_fire(
    world: FakeWorld, driver: Driver[int]
) -> None:
    """As after a pause, in which both the heartbeat and the deadline have passed."""
    world.time = 10
    driver.add(Receive(N2, ()))
    driver.add(TimerFired("wait"))
    world.advance(0)
    assert Reply("wait") not in world.take_outputs()


def test_ignored_commands_are_reported(world: FakeWorld, driver: Driver[int]) -> None:
    driver.add(ClientCommand(None))
    driver.add(ClientCommand("x"))
    world.advance(0)
    assert world.take_outputs() == [Ignored(None), Reply("x")]


def test_a_restart_finds_the_last_record(world: FakeWorld, driver: Driver[int]) -> None:
    driver.add(Receive(N2, (Persist("a"),)))
    world.advance(0)
    world.sync()
    driver.add(Receive(N2, (Persist("b"), Reply("b"))))
    world.advance(0)
    world.outputs.clear()
    driver_in(world)
    assert world.take_outputs() == [Reply("recovered a"), LeaderChanged(N2)]


def test_a_node_stops_when_its_disk_fails(world: FakeWorld, driver: Driver[int]) -> None:
    driver.add(Receive(N2, (Persist("a"), Reply("a"))))
    world.advance(0)
    with pytest.raises(OSError, match="broken"):
        world.sync(OSError(EIO, "broken"))
    assert world.take_outputs() == []


def test_on_a_full_disk_a_node_only_votes(world: FakeWorld, driver: Driver[int]) -> None:
    world.has_free_space = False
    driver.add(Receive(N2, (Persist("a" * 1000), Reply("large"))))
    world.advance(0)
    world.sync(OSError(ENOSPC, "full"))
    assert world.take_outputs() == [Reply("recovered started")]
    driver.add(Receive(N2, (Persist("b" * 1000), Reply("large"))))
    driver.add(Receive(N2, (Persist("c"), Reply("small"))))
    driver.add(ClientCommand("x"))
    world.advance(10)
    world.sync()
    assert world.take_outputs() == [Reply("small"), Ignored("x")], "and no timer has fired"
    world.has_free_space = True
    world.advance(1.5)
    assert Reply("beat") in world.take_outputs()


def test_after_a_pause_all_ticks_come_before_anything_else(world: FakeWorld) -> None:
    """Otherwise a leader could serve reads under an expired lease."""
    driver = driver_in(world, tick=0.01)
    world.sync()
    world.advance(0.02)
    assert world.take_outputs().count(Reply("tick")) == 2
    driver.add(ClientCommand("read"))
    world.time += 0.03  # in which nothing is done
    driver.run_batch()
    assert world.take_outputs() == [*[Reply("tick")] * 3, Reply("read")]


class Terse(LogProtocol[int, Any]):
    """Has no receive(), and returns a list of effects and None wherever it may."""

    nodes = (N1, N2)

    def start(self, node: NodeId) -> Step[int]:
        return Step(0)

    def request(self, state: int, command: Hashable) -> Step[int]:
        return Step(state + 1)

    def timers(self, state: int) -> Iterable[Hashable] | None:
        return ["beat"] if state < 2 else None

    def fire(self, state: int, timer: Hashable) -> Step[int] | None:
        return Step(2, [Reply(timer)]) if state == 1 else None


def test_the_driver_accepts_the_same_forms_as_the_checker(world: FakeWorld) -> None:
    driver = driver_in(world, Terse())
    driver.add(Receive(N2, "ignored"))
    world.advance(5)
    assert (driver.state, world.take_outputs()) == (0, [])
    driver.add(ClientCommand("enable the timer"))
    world.advance(5)
    assert (driver.state, world.take_outputs()) == (2, [Reply("beat")])
    assert not driver.deadlines


def test_a_node_may_yield_one_step_but_not_two(world: FakeWorld) -> None:
    @dataclass(frozen=True)
    class Yielding(Scripted):
        def request(self, state: int, command: Any) -> Any:
            yield from map(Step, command)

    driver = driver_in(world, Yielding())
    driver.process(ClientCommand((7,)))

    assert driver.state == 7
    with pytest.raises(ChoiceError, match=r"must be deterministic.* offers both Step\(state=8"):
        driver.process(ClientCommand((8, 9)))
