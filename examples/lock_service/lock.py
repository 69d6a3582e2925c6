"""A directory as a lock, which others reclaim when its holder has died.

    paxiom check examples/lock_service/lock.py --no-guarded    # two clients hold the lock
    paxiom check examples/lock_service/lock.py                 # the repair

Whoever creates the directory holds the lock. If the holder dies, the directory becomes stale, and
any client may remove it. In the repaired design, a client first creates a second directory, the
guard, so that only one reclaims at a time. Only holders die, and a live holder never looks stale.

docs/existing-code/real-systems.md ties this model to a proof, and to the processes of service.py.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Any, Literal

from frozendict import frozendict

from paxiom import Model, TakenStep, TransitionSystem, action, always, node_ids, reachable

# A client that neither holds the lock nor is dead has its next action as its program counter.
Pc = Literal["acquire", "guard", "inspect", "remove", "unguard", "holding", "dead"]


@dataclass(frozen=True)
class State:
    """The program counter of each client, and the two directories."""

    pc: frozendict[str, Pc]
    lock: Literal["absent", "fresh", "stale"] = "absent"
    has_guard: bool = False

    def goto(self, client: str, pc: Pc, **changes: Any) -> State:
        """Return the state after a step of one client."""
        return replace(self, pc=self.pc | {client: pc}, **changes)


@dataclass(frozen=True)
class Lock(TransitionSystem[State]):
    """Each action is one system call of one client."""

    clients: tuple[str, ...]
    guarded: bool

    def initial(self) -> Iterator[State]:
        """Every client wants the lock."""
        yield State(frozendict(dict.fromkeys(self.clients, "acquire")))

    @action(client=lambda self: self.clients)
    def acquire(self, state: State, client: str) -> Iterator[State]:
        """Create the lock. If it exists, begin to reclaim it."""
        if state.pc[client] == "acquire":
            if state.lock == "absent":
                yield state.goto(client, "holding", lock="fresh")
            else:
                yield state.goto(client, "guard" if self.guarded else "inspect")

    @action(client=lambda self: self.clients)
    def release(self, state: State, client: str) -> Iterator[State]:
        """Remove the client's own lock."""
        if state.pc[client] == "holding":
            yield state.goto(client, "acquire", lock="absent")

    @action(client=lambda self: self.clients)
    def die(self, state: State, client: str) -> Iterator[State]:
        """Leave the lock behind."""
        if state.pc[client] == "holding":
            yield state.goto(client, "dead", lock="stale")

    @action(client=lambda self: self.clients)
    def guard(self, state: State, client: str) -> Iterator[State]:
        """Create the guard. If it exists, start over."""
        if state.pc[client] == "guard":
            yield state.goto(client, "acquire" if state.has_guard else "inspect", has_guard=True)

    @action(client=lambda self: self.clients)
    def inspect(self, state: State, client: str) -> Iterator[State]:
        """Read the age of the lock."""
        if state.pc[client] == "inspect":
            yield state.goto(client, "remove" if state.lock == "stale" else self.after_reclaiming)

    @action(client=lambda self: self.clients)
    def remove(self, state: State, client: str) -> Iterator[State]:
        """Remove whichever lock is there now."""
        if state.pc[client] == "remove":
            yield state.goto(client, self.after_reclaiming, lock="absent")

    @action(client=lambda self: self.clients)
    def unguard(self, state: State, client: str) -> Iterator[State]:
        """Remove the guard."""
        if state.pc[client] == "unguard":
            yield state.goto(client, "acquire", has_guard=False)

    @property
    def after_reclaiming(self) -> Pc:
        """Where a client goes on, whether or not it has removed the lock."""
        return "unguard" if self.guarded else "acquire"


class UnguardsEarly(Lock):
    """A seeded bug: the guard covers the inspection, but not the removal."""

    def inspect(self, state: State, client: str) -> Iterator[State]:
        """Read the age of the lock, and remove the guard."""
        for after in super().inspect(state, client):
            yield replace(after, has_guard=False)


@always
def one_holder(state: State) -> bool:
    """At most one client holds the lock."""
    return sum(pc == "holding" for pc in state.pc.values()) <= 1


@reachable
def reclaimed(state: State) -> bool:
    """A client holds the lock after another has died with it."""
    return {"holding", "dead"} <= set(state.pc.values())


def model(*, nodes: int = 3, guarded: bool = True, protocol: type[Lock] = Lock) -> Model:
    """Return the lock with ``nodes`` clients."""
    return Model(protocol=protocol(node_ids(nodes), guarded), properties=(one_holder, reclaimed))


def logged(step: TakenStep) -> dict[str, str] | None:
    """Return what service.py logs for a step, if anything."""
    client = step.arguments["client"]
    has_acquired = step.after.pc[client] == "holding"
    if has_acquired or step.action in ("release", "die", "remove"):
        return {"client": client, "event": step.action}
    return None
