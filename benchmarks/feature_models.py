"""The models that features.py times. Each has an option that sets its size."""

from collections.abc import Hashable, Iterator
from dataclasses import dataclass, replace
from typing import Any, NamedTuple

from paxiom import (
    CallMonitor,
    Effect,
    Emitted,
    Model,
    Monitor,
    MonitorEvent,
    NodeId,
    Protocol,
    Reply,
    Requests,
    Send,
    Step,
    Subject,
    TakenStep,
    after_gst,
    always,
    broadcast,
    eventually,
    linearizable,
    node_ids,
    reachable,
)
from paxiom.logic import (
    Action,
    Fact,
    Formula,
    Refinement,
    Relation,
    Sort,
    Spec,
    action,
    forall,
    implies,
    refined,
    safety,
    when,
)

# --- a barrier: safety, liveness, refinement, graphs -------------------------------------------


@dataclass(frozen=True)
class Reached(Effect):
    """A node has ``"arrived"`` at the barrier, or has ``"passed"`` it."""

    stage: str


class Worker(NamedTuple):
    """A node, with the nodes that it knows to have arrived."""

    name: NodeId
    stage: str = "working"
    heard: frozenset[NodeId] = frozenset()


@dataclass(frozen=True)
class Barrier(Protocol[Worker, str]):
    """The first node collects the arrivals, and then lets all pass. It may also call them off."""

    nodes: tuple[NodeId, ...]

    def start(self, node: NodeId) -> Step[Worker]:
        """Begin to work."""
        return Step(Worker(node))

    def timers(self, state: Worker) -> Iterator[str]:
        """Work ends some time, and so does the patience of the first node."""
        if state.stage == "working":
            yield "done"
        if state.stage == "arrived" and state.name == self.nodes[0]:
            yield "patience"

    def fire(self, state: Worker, timer: Hashable) -> Step[Worker]:
        """Arrive, or call the barrier off."""
        if timer == "patience":
            return Step(Worker(state.name, "cancelled"), broadcast(self.nodes[1:], "cancelled"))
        effects = Reached("arrived"), Send(self.nodes[0], "here")
        return Step(state._replace(stage="arrived"), effects)

    def receive(self, state: Worker, source: NodeId, message: str) -> Step[Worker]:
        """Count an arrival, or follow the first node."""
        if state.stage == "cancelled":
            return Step(state)
        if message != "here":
            effects = [Reached(message)] if message == "passed" else []
            return Step(state._replace(stage=message), effects)
        heard = state.heard | {source}
        if len(heard) < len(self.nodes):
            return Step(state._replace(heard=heard))
        passed = Worker(state.name, "passed")
        return Step(passed, (Reached("passed"), *broadcast(self.nodes[1:], "passed")))


@always(Subject.PAIR)
def nobody_is_left_behind(one: Worker, other: Worker) -> bool:
    """If a node has passed, every other has arrived and has not given up."""
    return one.stage != "passed" or other.stage in ("arrived", "passed")


@reachable(Subject.NODE)
def somebody_passes(worker: Worker) -> bool:
    """A node passes the barrier."""
    return worker.stage == "passed"


@eventually(Subject.NODE)
def nobody_waits_forever(worker: Worker) -> bool:
    """Each node passes, or learns that it need not."""
    return worker.stage in ("passed", "cancelled")


def barrier(*, size: int = 3) -> Model:
    """Check the safety of a barrier for ``size`` nodes."""
    properties = nobody_is_left_behind, somebody_passes
    return Model(protocol=Barrier(node_ids(size)), properties=properties)


def live_barrier(*, size: int = 3) -> Model:
    """Add a temporal property."""
    safe = barrier(size=size)
    return replace(safe, properties=(*safe.properties, nobody_waits_forever))


def barrier_after_gst(*, size: int = 3) -> Model:
    """Check the same property under partial synchrony."""
    return after_gst(barrier(size=size), nobody_waits_forever)


class Member(Sort):
    """A node of the barrier."""


class BarrierSpec(Spec):
    """A barrier for any number of nodes."""

    arrived: Relation[Member]
    passed: Relation[Member]

    @action
    def arrive(self, n: Member) -> Action:
        """Arrive once."""
        return when(~self.arrived(n)).then(self.arrived.add(n))

    @action
    def leave(self, n: Member) -> Action:
        """Pass once all have arrived."""
        return when(forall(Member, self.arrived)).then(self.passed.add(n))

    @safety
    def all_have_arrived(self, n: Member, other: Member) -> Formula:
        """Nobody passes early."""
        return implies(self.passed(n), self.arrived(other))


class Stages(Monitor):
    """Maps the barrier to its spec."""

    def initial(self) -> frozenset[Fact]:
        """Nobody has arrived."""
        return frozenset()

    def watches(self, event: MonitorEvent, /) -> bool:
        """Watch the stages."""
        return isinstance(event, Emitted) and isinstance(event.effect, Reached)

    def record(self, history: Any, event: Any, /) -> Any:
        """Add a fact, whose relation is named after the stage."""
        return history | {Fact(event.effect.stage, (event.node,))}


def refined_barrier(*, size: int = 3) -> Model:
    """Check that the barrier refines its spec."""
    refinement = Refinement(BarrierSpec().system, {Member: node_ids(size)})
    return refined(barrier(size=size), Stages(), refinement)


# --- a remote switch: linearizability ----------------------------------------------------------


class Switch:
    """The sequential specification: both operations return the position that they leave."""

    initial = "off"

    def apply(self, state: str, operation: str) -> tuple[str, str]:
        """Flip the switch, or only look at it."""
        after = {"on": "off", "off": "on"}[state] if operation == "flip" else state
        return after, after


class RemoteSwitch(Protocol[str, str]):
    """Two clients call the switch on a server."""

    nodes = node_ids(3)

    def start(self, node: NodeId) -> Step[str]:
        """The first node is the server."""
        return Step(Switch.initial if node == self.nodes[0] else "idle")

    def request(self, state: str, command: Any) -> Step[str] | None:
        """Pass a call on."""
        return Step("busy", [Send(self.nodes[0], command)]) if state == "idle" else None

    def receive(self, state: str, source: NodeId, message: str) -> Step[str]:
        """Execute a call, or return its result."""
        if state == "busy":
            return Step("idle", [Reply(message)])
        after, result = Switch().apply(state, message)
        return Step(after, [Send(source, result)])


def switch(*, size: int = 2) -> Model:
    """Check all histories in which each client makes ``size`` calls."""
    return Model(
        protocol=RemoteSwitch(),
        monitor=CallMonitor(),
        properties=(linearizable(Switch()),),
        requests=Requests(nodes=RemoteSwitch.nodes[1:], commands=("flip", "look"), per_node=size),
    )


# --- a token ring: walks, logs, and a long counterexample --------------------------------------


@dataclass(frozen=True)
class Ring(Protocol[tuple[int, int], int]):
    """A token counts its hops around a ring. A node keeps its position and the last count."""

    nodes: tuple[NodeId, ...] = node_ids(3)
    modulus: int = 1_000

    def start(self, node: NodeId) -> Step[tuple[int, int]]:
        """The last node sends the token."""
        effects = [Send(self.nodes[0], 1)] if node == self.nodes[-1] else []
        return Step((self.nodes.index(node), 0), effects)

    def timers(self, state: tuple[int, int]) -> Iterator[str]:
        """A node may forget its count, which is a step that no counterexample needs."""
        if state[1]:
            yield "forget"

    def fire(self, state: tuple[int, int], _timer: Hashable) -> Step[tuple[int, int]]:
        """Forget the count."""
        return Step((state[0], 0))

    def receive(self, state: tuple[int, int], _source: NodeId, message: int) -> Step[Any]:
        """Pass the token on."""
        following = self.nodes[(state[0] + 1) % len(self.nodes)]
        return Step((state[0], message), [Send(following, message % self.modulus + 1)])


def ring(*, size: int = 1_000) -> Model:
    """Claim that no count reaches ``size``. That is false unless ``size`` exceeds 1,000."""

    @always(Subject.NODE)
    def few_hops(state: tuple[int, int]) -> bool:
        """The count stays low."""
        return state[1] < size

    return Model(protocol=Ring(), properties=(few_hops,))


def endless_ring() -> Model:
    """Return a ring that is safe, and whose walks never end."""
    return ring(size=Ring.modulus + 1)


def logged(step: TakenStep) -> dict[str, int] | None:
    """Log each hop of the token. To forget is a silent step."""
    return {"count": step.arguments["message"]} if "message" in step.arguments else None
