"""A resource allocator and its clients: paxiom check examples/tla/allocator.py.

Stephan Merz, "The Specification Language TLA+", in Logics of Specification Languages, 2008. Its
steps are those of the TLA+ module AllocatorImplementation in tlaplus/Examples. A client may keep
what it holds until its whole request is met, so the allocator avoids deadlock with a queue.
"""
# ruff: noqa: D102 - handlers are documented in Protocol

from collections.abc import Hashable, Iterator
from dataclasses import dataclass, replace
from itertools import combinations, permutations
from typing import Any

from frozendict import frozendict

from paxiom import (
    Fairness,
    Model,
    Network,
    NodeId,
    Protocol,
    Roles,
    Send,
    Step,
    Subject,
    always,
    always_eventually,
    node_ids,
)

SERVER = NodeId("server")
Resources = frozenset[int]
Message = tuple[str, Resources]  # request, grant or release


def parts(resources: Resources) -> Iterator[Resources]:
    """Yield the nonempty subsets of ``resources``."""
    for size in range(1, len(resources) + 1):
        yield from map(frozenset, combinations(sorted(resources), size))


@dataclass(frozen=True)
class Account:
    """What a client still wants and what it holds, as the client or the allocator sees it."""

    wants: Resources = frozenset()
    holds: Resources = frozenset()

    def granted(self, resources: Resources) -> Account:
        """Return the account after the client gets ``resources``."""
        return Account(self.wants - resources, self.holds | resources)


@dataclass(frozen=True)
class Books:
    """The allocator's state: each client's account, and the order in which they are served."""

    accounts: frozendict[NodeId, Account]
    queue: tuple[NodeId, ...] = ()

    def with_account(self, client: NodeId, account: Account) -> Books:
        """Replace one account. A client that wants nothing more leaves the queue."""
        queue = tuple(other for other in self.queue if other != client or account.wants)
        return Books(self.accounts.set(client, account), queue)


@dataclass(frozen=True)
class Client(Protocol[Account, Message]):
    """May release anything at any time, and must release everything once it is satisfied."""

    nodes: tuple[NodeId, ...]
    resources: Resources
    finishing: Fairness

    def start(self, node: NodeId) -> Step[Account]:
        return Step(Account())

    def timers(self, state: Account) -> tuple[str, ...]:
        if not state.holds:
            return () if state.wants else ("request",)
        return ("release",) if state.wants else ("release", "finish")

    def fairness(self, timer: Hashable) -> Fairness:
        return self.finishing if timer == "finish" else Fairness.NONE

    def fire(self, state: Account, timer: Hashable) -> Iterator[Step[Account]]:
        if timer == "request":
            for part in parts(self.resources):
                yield Step(Account(wants=part), (Send(SERVER, ("request", part)),))
        else:
            releasable = parts(state.holds) if timer == "release" else [state.holds]
            for part in releasable:
                rest = replace(state, holds=state.holds - part)
                yield Step(rest, (Send(SERVER, ("release", part)),))

    def receive(self, state: Account, source: NodeId, message: Message) -> Step[Account]:
        return Step(state.granted(message[1]))


@dataclass(frozen=True)
class Allocator(Protocol[Books, Message]):
    """Queues new requests in any order, and grants what nobody holds or awaits further ahead."""

    nodes: tuple[NodeId, ...]
    clients: tuple[NodeId, ...]

    def start(self, node: NodeId) -> Step[Books]:
        return Step(Books(frozendict.fromkeys(self.clients, Account())))

    def timers(self, state: Books) -> Iterator[Hashable]:
        yield "enqueue"
        yield from (("grant", client) for client in state.queue)

    def fire(self, state: Books, timer: Any) -> Iterator[Step[Books]]:
        accounts = state.accounts
        queue = state.queue
        if timer == "enqueue":
            new = [other for other in self.clients if accounts[other].wants and other not in queue]
            if new:
                for order in permutations(new):
                    yield Step(replace(state, queue=queue + order))
        else:
            _, client = timer
            held = [account.holds for account in accounts.values()]
            awaited = [accounts[other].wants for other in queue[: queue.index(client)]]
            for part in parts(accounts[client].wants.difference(*held, *awaited)):
                books = state.with_account(client, accounts[client].granted(part))
                yield Step(books, (Send(client, ("grant", part)),))

    def receive(self, state: Books, source: NodeId, message: Message) -> Step[Books] | None:
        kind, part = message
        account = state.accounts[source]
        if kind == "release":
            return Step(state.with_account(source, replace(account, holds=account.holds - part)))
        if account.holds:  # the request has overtaken a release
            return None
        return Step(state.with_account(source, Account(wants=part)))


@always(Subject.PAIR, role="client")
def mutual_exclusion(one: Account, other: Account) -> bool:
    """No two clients hold the same resource."""
    return not one.holds & other.holds


@always(Subject.MESSAGE, role=("allocator", "client"))
def grants_are_booked(books: Books, client: Account, message: Message) -> bool:
    """What is on its way to a client is booked as held, and the client still wants it."""
    _, part = message
    return part <= client.wants and any(
        part <= account.holds for account in books.accounts.values()
    )


@always_eventually(Subject.NODE, role="client")
def no_starvation(client: Account) -> bool:
    """Every request is eventually met in full."""
    return not client.wants


def model(*, clients: int = 3, resources: int = 2, fairness: Fairness = Fairness.WEAK) -> Model:
    """Check ``clients`` clients, which finish with the given ``fairness`` once satisfied."""
    names = node_ids(clients)
    return Model(
        name="allocator",
        protocol=Roles(
            allocator=Allocator((SERVER,), names),
            client=Client(names, frozenset(range(resources)), fairness),
        ),
        properties=(mutual_exclusion, grants_are_booked, no_starvation),
        network=Network(keeps_ignored=True),
    )
