"""Lamport's mutual exclusion by timestamps: paxiom check examples/tla/lamport_mutex.py.

Leslie Lamport, "Time, Clocks, and the Ordering of Events in a Distributed System", CACM 21(7),
1978. Its steps are those of the TLA+ module LamportMutex in tlaplus/Examples.
"""
# ruff: noqa: D102 - handlers are documented in Protocol

from dataclasses import dataclass, replace
from typing import Annotated

from paxiom import (
    Bound,
    Delivery,
    Model,
    Network,
    NodeId,
    Protocol,
    Send,
    Step,
    Subject,
    Vary,
    always,
    broadcast,
    node_ids,
    reachable,
)


@dataclass(frozen=True, order=True)
class Request:
    """A request to enter; the earliest comes first, and the names of nodes break ties."""

    clock: int
    node: NodeId


@dataclass(frozen=True)
class Process:
    """The state of a process; ``acks`` holds the processes that acknowledged its request."""

    name: NodeId
    clock: int = 1
    queue: frozenset[Request] = frozenset()
    acks: frozenset[NodeId] = frozenset()
    inside: bool = False


@dataclass(frozen=True)
class Mutex(Protocol[Process, Request | str]):
    """Enter when all other processes have acknowledged the request and no earlier one is known."""

    nodes: tuple[NodeId, ...]

    def start(self, node: NodeId) -> Step[Process]:
        return Step(Process(node))

    def receive(self, state: Process, source: NodeId, message: Request | str) -> Step[Process]:
        match message:
            case Request(clock):
                later = max(state.clock, clock) + 1
                queued = replace(state, clock=later, queue=state.queue | {message})
                return Step(queued, (Send(source, "acknowledge"),))
            case "acknowledge":
                return Step(replace(state, acks=state.acks | {source}))
            case _:
                return Step(replace(state, queue=without(state.queue, source)))

    def timers(self, state: Process) -> tuple[str, ...]:
        if state.inside:
            return ("leave",)
        if not state.acks:
            return ("request",)
        first = min(state.queue).node == state.name
        return ("enter",) if first and state.acks == set(self.nodes) else ()

    def fire(self, state: Process, timer: object) -> Step[Process]:
        me = state.name
        others = self.others(state.name)
        if timer == "enter":
            return Step(replace(state, inside=True))
        if timer == "leave":
            left = replace(state, inside=False, acks=frozenset(), queue=without(state.queue, me))
            return Step(left, broadcast(others, "release"))
        request = Request(state.clock, me)
        asking = replace(state, acks=frozenset({me}), queue=state.queue | {request})
        return Step(asking, broadcast(others, request))


def without(queue: frozenset[Request], node: NodeId) -> frozenset[Request]:
    """Remove the request of ``node``."""
    return frozenset(request for request in queue if request.node != node)


@always(Subject.PAIR)
def mutual_exclusion(one: bool, other: bool) -> bool:  # noqa: FBT001 - observations
    """No two processes are in the critical section."""
    return not (one and other)


@reachable(Subject.NODES)
def last_process_enters(inside: tuple[bool, ...]) -> bool:
    """The process that loses all ties enters the critical section."""
    return inside[-1]


def model(
    *, nodes: Annotated[int, Vary(3, 2)] = 3, clock: Annotated[int, Vary(4, 6, 8)] = 6
) -> Model:
    """Check ``nodes`` processes whose clocks go up to ``clock``."""
    return Model(
        name="Lamport's mutual exclusion",
        protocol=Mutex(node_ids(nodes)),
        properties=(mutual_exclusion, last_process_enters),
        network=Network(delivery=Delivery.FIFO),
        observe=lambda state: state.inside,
        bounds=(Bound(f"clocks <= {clock}", lambda state: state.clock <= clock),),
    )
