"""A user's fully typed protocols and monitors, which must pass mypy --strict.

Each override narrows or renames parameters as a user would. The file also passes pyright.
"""

import sys
from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Annotated, Literal, assert_type

import pytest

from paxiom import (
    Apply,
    Bound,
    ByzantineProtocol,
    ConsensusMonitor,
    Decide,
    Emitted,
    Fairness,
    Faults,
    LogMonitor,
    LogProtocol,
    Model,
    Monitor,
    MonitorEvent,
    Node,
    NodeId,
    Persist,
    Protocol,
    Requests,
    Roles,
    Send,
    Step,
    Subject,
    TransitionSystem,
    Vary,
    action,
    always,
    check,
    leads_to,
    node_ids,
    reachable,
    step,
)
from paxiom.impl.service import Service
from paxiom.spec.properties.consensus import ConsensusHistory
from paxiom.spec.properties.replicated_log import LogHistory
from support.helpers.checkout import SOURCE
from support.helpers.command import spawn

STORE = NodeId("store")


@dataclass(frozen=True)
class Put:
    """A command, a message and a log entry."""

    value: int


@dataclass(frozen=True)
class Disk:
    """A state and a record."""

    value: int = 0


@dataclass(frozen=True)
class Store(Protocol[Disk, Put]):
    """Overrides every handler."""

    nodes: tuple[NodeId, ...] = (STORE,)

    def start(self, me: NodeId) -> Step[Disk]:
        return Step(Disk())

    def receive(self, disk: Disk, sender: NodeId, put: Put) -> Step[Disk] | None:
        return Step(Disk(put.value), [Persist(Disk(put.value)), Decide(put.value)])

    def timers(self, disk: Disk) -> tuple[str, ...]:
        return ("clear",) if disk.value else ()

    def fire(self, disk: Disk, timer: str) -> Iterator[Step[Disk]]:
        yield Step(Disk())
        yield Step(replace(disk, value=disk.value - 1))

    def fairness(self, timer: Literal["clear"]) -> Fairness:
        return Fairness.STRONG

    def is_heartbeat(self, disk: Disk, sender: NodeId, put: Put) -> bool:
        return not put.value

    def request(self, disk: Disk, command: Put) -> list[Step[Disk]]:
        return [Step(Disk(command.value))]

    def tick(self, disk: Disk) -> Step[Disk]:
        return Step(disk)

    def recover(self, me: NodeId, record: Disk | None) -> Step[Disk]:
        return Step(record or Disk())

    def disconnected(self, disk: Disk, other: NodeId) -> None:
        return None


@dataclass(frozen=True, slots=True, kw_only=True)
class Client(ByzantineProtocol[int, Put]):
    """Has its own type for what a Byzantine node collects."""

    nodes: tuple[NodeId, ...]

    def start(self, node: NodeId) -> Iterator[Step[int]]:
        yield Step(0)

    def request(self, sent: int, put: Put) -> Step[int]:
        return Step(sent + 1, [Send(STORE, put)])

    @property
    def tolerates(self) -> int:
        return 1

    def byzantine_messages(self, faulty: NodeId) -> list[Put]:
        return [Put(0)]

    def byzantine_receive(
        self, seen: frozenset[Put] | None, faulty: NodeId, sender: NodeId, put: Put
    ) -> Step[frozenset[Put]]:
        return Step(frozenset([put, *(seen or ())]))


@dataclass(frozen=True)
class Log(LogProtocol[int, None]):
    """Has its own types for commands, entries and snapshots."""

    nodes: tuple[NodeId, ...]

    def start(self, node: NodeId) -> Step[int]:
        return Step(0)

    def read(self, length: int, put: Put) -> Step[int]:
        return Step(length + 1, [Apply(length + 1, (0, put), 0)])

    def command(self, pair: tuple[int, Put]) -> Put:
        return pair[1]

    def compact(self, length: int, machine: Disk) -> Step[int]:
        return Step(length, [Persist(machine)])

    def leader_hint(self, length: int) -> NodeId:
        return self.nodes[0]


@dataclass(frozen=True)
class Register(Service):
    """A service."""

    @property
    def initial(self) -> Disk:
        return Disk()

    def apply(self, disk: Disk, put: Put) -> tuple[Disk, int]:
        return Disk(put.value), disk.value


class Echo(Node):
    """Existing code."""

    def receive(self, sender: NodeId, put: Put) -> None:
        self.send(sender, put)

    def fire(self, name: str) -> None:
        self.persist(name)


@dataclass(frozen=True)
class Counter(TransitionSystem[int]):
    """A transition system."""

    limit: int

    def initial(self) -> Iterator[int]:
        yield 0

    @action(amount=(1, 2), fairness=Fairness.STRONG)
    def add(self, total: int, amount: int) -> Iterator[int]:
        if total + amount <= self.limit:
            yield total + amount

    @action
    def reset(self, total: int) -> Iterator[int]:
        yield total - total


class Deciders(Monitor[frozenset[NodeId]]):
    """Records only the kind of event that it watches."""

    def initial(self) -> frozenset[NodeId]:
        return frozenset()

    def watches(self, happened: MonitorEvent) -> bool:
        return isinstance(happened, Emitted) and isinstance(happened.effect, Decide)

    def record(self, deciders: frozenset[NodeId], emitted: Emitted) -> frozenset[NodeId]:
        return deciders | {emitted.node}


class Bare(Monitor):
    """Gives no type argument."""

    def initial(self) -> bool:
        return False

    def watches(self, event: MonitorEvent) -> bool:
        return True

    def record(self, history: bool, event: MonitorEvent) -> bool:  # noqa: FBT001
        return True


class FirstDecision(ConsensusMonitor):
    """Extends a built-in monitor."""

    def record(self, so_far: ConsensusHistory, event: MonitorEvent) -> ConsensusHistory:
        return super().record(so_far, event) if so_far == self.initial() else so_far


class FirstEntry(LogMonitor):
    """Extends another."""

    def record(self, so_far: LogHistory, event: MonitorEvent) -> LogHistory:
        return super().record(so_far, event) if so_far == self.initial() else so_far


@always(Subject.HISTORY)
def only_the_store_decides(deciders: frozenset[NodeId]) -> bool:
    return deciders <= {STORE}


@reachable(Subject.NODE, role="store")
def stores(disk: Disk) -> bool:
    return disk.value > 0


@step(Subject.NODE, role="client")
def counts_up(before: int, after: int) -> bool:
    return before <= after


def is_empty(total: int) -> bool:
    return total == 0


@leads_to(after=is_empty)
def fills(total: int) -> bool:
    return total > 0


def stored(*, clients: Annotated[int, Vary(1, 2)] = 1) -> Model:
    return Model(
        protocol=Roles(store=Store(), client=Client(nodes=node_ids(clients))),
        properties=(only_the_store_decides, stores, counts_up),
        monitor=Deciders(),
        faults=Faults(crashes=1, nodes="store"),
        requests=Requests(nodes="client", commands=(Put(1),)),
        bounds=(Bound("small", lambda disk: disk.value <= 1, role="store"),),
        skew=None,
    )


@pytest.mark.parametrize("model", [stored(), Model(protocol=Counter(2), properties=(fills,))])
def test_a_typed_model_runs(model: Model) -> None:
    assert check(model, reference=True)


def test_a_monitor_is_generic_in_its_history() -> None:
    def first(monitor: Monitor[frozenset[NodeId]]) -> frozenset[NodeId]:
        return assert_type(monitor.initial(), frozenset[NodeId])

    assert first(Deciders()) == frozenset()


def wrong_options() -> None:
    """Misuse two decorators. mypy reports an ignore that is not needed, so each one is a test."""
    reachable(Subject.NODE, explain=None)  # type: ignore[call-overload]
    leads_to(Subject.NODE)  # type: ignore[call-overload]


@pytest.mark.slow
def test_the_public_types_accept_this_project() -> None:
    pytest.importorskip("mypy")

    mypy = sys.executable, "-m", "mypy", "--follow-imports=silent"
    ran = spawn(__file__, cwd=SOURCE, command=mypy, MYPYPATH=str(SOURCE / "tests"))

    assert ran.code == 0, ran.out
