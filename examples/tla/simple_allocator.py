"""An allocator that needs strong fairness: paxiom check examples/tla/simple_allocator.py:model.

Stephan Merz, "The Specification Language TLA+", in Logics of Specification Languages, 2008. Its
steps are those of the TLA+ module SimpleAllocator in tlaplus/Examples. Under weak fairness a client
starves: check ``simple_allocator.py:weak``. allocator.py adds a queue and messages.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import combinations

from frozendict import frozendict

from paxiom import Fairness, Model, Property, TransitionSystem, action, always, always_eventually

Resources = frozenset[int]
CLIENTS = ("p", "q", "r")
RESOURCES = frozenset({0, 1})


def parts(resources: Resources) -> Iterator[Resources]:
    """Yield the nonempty subsets of ``resources``."""
    for size in range(1, len(resources) + 1):
        yield from map(frozenset, combinations(sorted(resources), size))


@dataclass(frozen=True)
class Books:
    """What each client still wants, and what it holds."""

    wants: frozendict[str, Resources]
    holds: frozendict[str, Resources]


@dataclass(frozen=True)
class Allocator(TransitionSystem[Books]):
    """Any free resource may go to any client that wants it."""

    def initial(self) -> Iterator[Books]:
        """Nobody wants or holds anything."""
        nothing = frozendict({client: Resources() for client in CLIENTS})
        yield Books(nothing, nothing)

    @action(client=CLIENTS, fairness=Fairness.NONE)
    def ask(self, books: Books, client: str) -> Iterator[Books]:
        """An idle client may ask for resources."""
        if not books.wants[client] and not books.holds[client]:
            for part in parts(RESOURCES):
                yield replace(books, wants=books.wants.set(client, part))

    @action(client=CLIENTS, fairness=Fairness.STRONG)
    def grant(self, books: Books, client: str) -> Iterator[Books]:
        """A client gets some of the free resources that it wants."""
        wants = books.wants[client]
        holds = books.holds[client]
        for part in parts(wants.difference(*books.holds.values())):
            yield Books(
                books.wants.set(client, wants - part), books.holds.set(client, holds | part)
            )

    @action(client=CLIENTS, fairness=Fairness.NONE)
    def release_some(self, books: Books, client: str) -> Iterator[Books]:
        """A client may release some of its resources, and keep the others."""
        for kept in parts(books.holds[client]):
            if kept != books.holds[client]:
                yield replace(books, holds=books.holds.set(client, kept))

    @action(client=CLIENTS)
    def release_all(self, books: Books, client: str) -> Iterator[Books]:
        """A client must eventually release everything, even if it still wants more."""
        if books.holds[client]:
            yield replace(books, holds=books.holds.set(client, Resources()))


class WeakAllocator(Allocator):
    """Only a grant that stays possible has to happen."""

    @action(client=CLIENTS, fairness=Fairness.WEAK)
    def grant(self, books: Books, client: str) -> Iterator[Books]:
        """Take the same steps, with weaker fairness."""
        yield from super().grant(books, client)


@always
def mutual_exclusion(books: Books) -> bool:
    """No two clients hold the same resource."""
    return not any(one & other for one, other in combinations(books.holds.values(), 2))


def never_starves(client: str) -> Property:
    """Return the liveness property of ``client``."""

    @always_eventually
    def served(books: Books) -> bool:
        """Every request of the client is eventually met in full."""
        return not books.wants[client]

    return replace(served, name=f"{client} is served")


PROPERTIES = (mutual_exclusion, *map(never_starves, CLIENTS))
model = Model(protocol=Allocator(), properties=PROPERTIES)
weak = Model(protocol=WeakAllocator(), properties=PROPERTIES)
