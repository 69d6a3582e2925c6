"""Replication of one Kafka partition, and three of its published flaws.

    paxiom check examples/consensus/kafka.py --truncate hw --epochs 4     # before KIP-101
    paxiom check examples/consensus/kafka.py --truncate kip101            # before KIP-279
    paxiom check examples/consensus/kafka.py --no-fenced --brokers 3      # before KIP-320

The controller elects leaders from the in-sync replicas (ISR), a set that never grows here.
A record is represented by the epoch in which it was written.
"""
# ruff: noqa: D102 - handlers are documented in Protocol

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Any, Literal

from frozendict import frozendict

from paxiom import Model, NodeId, Protocol, Roles, Send, Step, Subject, always, broadcast, reachable

RECORDS = 2
Log = tuple[int, ...]
Truncation = Literal["hw", "kip101", "kip279"]


@dataclass(frozen=True)
class View:
    """The controller's state, which it announces to the brokers."""

    epoch: int
    leader: NodeId | None
    isr: frozenset[NodeId]


@dataclass(frozen=True)
class Controller(Protocol[View, Any]):
    """Elects another in-sync replica at any time, and may drop the old leader from the ISR."""

    nodes: tuple[NodeId, ...]
    brokers: tuple[NodeId, ...]
    epochs: int

    def start(self, node: NodeId) -> Step[View]:
        return Step(View(0, None, frozenset(self.brokers)))

    def timers(self, view: View) -> tuple[str, ...]:
        return ("elect",) if view.epoch < self.epochs else ()

    def fire(self, view: View, timer: object) -> Iterator[Step[View]]:
        for leader in (others := view.isr - {view.leader}):
            for isr in (view.isr, others):
                new = View(view.epoch + 1, leader, isr)
                yield Step(new, broadcast(self.brokers, ("view", new.epoch, new)))


@dataclass(frozen=True)
class Replica:
    """A broker's state."""

    me: NodeId
    view: View
    log: Log = ()
    hw: int = 0  # the high watermark
    fetched: frozendict[NodeId, int] = frozendict()  # each follower's last offset, at a leader
    acked: frozenset[tuple[int, Log]] = frozenset()  # ghost: what it acknowledged in which epoch


def end_of(log: Log, epoch: int) -> int:
    """Return the offset at which ``epoch`` ends."""
    return sum(record <= epoch for record in log)


@dataclass(frozen=True)
class Broker(Protocol[Replica, Any]):
    """A follower truncates its log when the leader changes, and then fetches from the leader."""

    nodes: tuple[NodeId, ...]
    truncate: Truncation
    fenced: bool

    def start(self, node: NodeId) -> Step[Replica]:
        return Step(Replica(node, View(0, None, frozenset(self.nodes))))

    def timers(self, state: Replica) -> tuple[str, ...]:
        return ("produce",) if state.view.leader == state.me and len(state.log) < RECORDS else ()

    def fire(self, state: Replica, timer: object) -> Step[Replica]:
        return Step(self.advance(replace(state, log=(*state.log, state.view.epoch))))

    def receive(self, state: Replica, source: NodeId, message: Any) -> Step[Replica] | None:
        current = message[1] == state.view.epoch
        serves = state.view.leader == state.me and (current or not self.fenced)  # KIP-320
        match message:
            case "view", epoch, view if epoch > state.view.epoch:
                state = replace(state, view=view, fetched=frozendict())
                if view.leader == state.me:
                    return Step(self.advance(state))
                if self.truncate == "hw":
                    return self.follow(state, state.hw)
                return self.follow(state, len(state.log), ask=True)  # KIP-101
            case "end of", epoch, asked if serves:
                end = end_of(state.log, asked)
                found = max(state.log[:end], default=0)
                return Step(state, (Send(source, ("end", epoch, found, end)),))
            case "end", _, found, end if current:
                if self.truncate == "kip101":
                    return self.follow(state, end)
                keep = min(end, end_of(state.log, found))  # KIP-279
                return self.follow(state, keep, ask=found not in state.log)
            case "fetch", epoch, offset if serves and offset <= len(state.log):
                state = self.advance(replace(state, fetched=state.fetched | {source: offset}))
                records = "records", epoch, offset, state.log[offset : offset + 1], state.hw
                return Step(state, (Send(source, records),))
            case "records", _, _, records, hw if current:
                log = state.log + records
                return self.follow(replace(state, log=log, hw=hw), len(log))
        return None

    def advance(self, state: Replica) -> Replica:
        """Acknowledge the records that the whole ISR has fetched."""
        followers = state.view.isr - {state.me}
        hw = min([len(state.log), *(state.fetched.get(node, 0) for node in followers)])
        acked = state.acked | {(state.view.epoch, state.log[:hw])}
        return replace(state, hw=hw, acked=acked) if hw > state.hw else state

    def follow(self, state: Replica, keep: int, *, ask: bool = False) -> Step[Replica]:
        """Keep a prefix of the log; then fetch, or ``ask`` where the log's last epoch ends."""
        state = replace(state, log=state.log[:keep], hw=min(state.hw, keep))
        epoch = state.view.epoch
        log = state.log
        request = ("end of", epoch, log[-1]) if ask and log else ("fetch", epoch, len(log))
        assert state.view.leader
        return Step(state, (Send(state.view.leader, request),))


@always(Subject.PAIR, role=("broker", "broker"))
def no_loss(leader: Replica, other: Replica) -> bool:
    """A leader has all records that were acknowledged in its epoch or before."""
    acked = (log for epoch, log in leader.acked | other.acked if epoch <= leader.view.epoch)
    return leader.view.leader != leader.me or all(leader.log[: len(log)] == log for log in acked)


@always(Subject.PAIR, role=("broker", "broker"))
def no_divergence(one: Replica, other: Replica) -> bool:
    """Logs agree below both high watermarks."""
    return one.log[: (hw := min(one.hw, other.hw))] == other.log[:hw]


@reachable(Subject.NODE, role="broker")
def acknowledged(broker: Replica) -> bool:
    """A record is acknowledged."""
    return bool(broker.acked)


def model(
    *, brokers: int = 2, epochs: int = 3, truncate: Truncation = "kip279", fenced: bool = True
) -> Model:
    """Check a partition with two records; by default with all three fixes."""
    names = tuple(NodeId(f"b{number + 1}") for number in range(brokers))
    controller = Controller((NodeId("ctl"),), names, epochs)
    return Model(
        protocol=Roles(controller=controller, broker=Broker(names, truncate, fenced)),
        properties=(no_loss, no_divergence, acknowledged),
        symmetry=("broker",),
    )
