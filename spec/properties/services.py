"""Replicated services: replicas agree, and retried requests take effect exactly once.

Source: Diego Ongaro, "Consensus: Bridging Theory and Practice", PhD thesis, Stanford, 2014, chapter
6. The service is a :class:`Queue`, whose state and responses reveal every operation applied.
"""

from collections.abc import Hashable
from dataclasses import dataclass

from paxiom.spec.property import Explanation, Subject, always, reachable

Names = tuple[Hashable, ...]  # the nodes that a property was evaluated on


@dataclass(frozen=True, slots=True)
class Queue:
    """A service that appends each operation to a queue and returns the operation's position."""

    initial: Hashable = ()

    def apply(self, state: Hashable, operation: Hashable) -> tuple[Hashable, Hashable]:
        """Add an operation at the end."""
        assert isinstance(state, tuple)
        return (*state, operation), len(state) + 1


@dataclass(frozen=True, slots=True)
class Sent:
    """The ``number``-th request of a client; no two requests have the same operation."""

    client: Hashable
    number: int
    operation: Hashable


@dataclass(frozen=True, slots=True)
class ServiceReplica:
    """The observation of a node: the ``state`` of its service after ``index`` log entries.

    ``requests`` lists the requests in those entries. ``queue`` lists the operations that took
    effect.
    """

    index: int
    state: Hashable
    queue: tuple[Hashable, ...]
    requests: tuple[Sent, ...]


def _applied_twice(names: Names, replica: ServiceReplica) -> Explanation:
    duplicate = next(value for at, value in enumerate(replica.queue) if value in replica.queue[:at])
    return Explanation(
        f"{duplicate} took effect {replica.queue.count(duplicate)} times at {names[0]}."
    )


@always(Subject.NODE, explain=_applied_twice)
def at_most_once(replica: ServiceReplica) -> bool:
    """No request takes effect twice."""
    return len(set(replica.queue)) == len(replica.queue)


def latest(replica: ServiceReplica) -> set[Sent]:
    """Return each client's highest-numbered request."""
    by_client = {
        request.client: request
        for request in sorted(replica.requests, key=lambda request: request.number)
    }
    return set(by_client.values())


def _without_effect(names: Names, replica: ServiceReplica) -> Explanation:
    lost = min(
        (request for request in latest(replica) if request.operation not in replica.queue), key=str
    )
    return Explanation(f"{names[0]} has applied {lost.operation}, without effect.")


@always(Subject.NODE, explain=_without_effect)
def latest_takes_effect(replica: ServiceReplica) -> bool:
    """Each client's latest request takes effect, even if earlier ones did not."""
    return {request.operation for request in latest(replica)} <= set(replica.queue)


def _replicas_differ(names: Names, one: ServiceReplica, other: ServiceReplica) -> Explanation:
    return Explanation(
        f"After log entry {one.index} the service is {one.state} at {names[0]} and {other.state} "
        f"at {names[1]}."
    )


@always(Subject.PAIR, explain=_replicas_differ)
def replicas_agree(one: ServiceReplica, other: ServiceReplica) -> bool:
    """Two replicas with the same applied index have the same state."""
    return one.index != other.index or one.state == other.state


@reachable(Subject.NODE)
def some_duplicate_request(replica: ServiceReplica) -> bool:
    """A request is in the log twice."""
    return len(set(replica.requests)) < len(replica.requests)


@reachable(Subject.NODE)
def some_session_expires(replica: ServiceReplica) -> bool:
    """A client's session expires before its latest request is applied."""
    return not latest_takes_effect(replica)
