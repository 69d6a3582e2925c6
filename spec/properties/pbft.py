"""PBFT's properties, over the sequence of requests that each replica has executed.

Source: Castro and Liskov, "Practical Byzantine Fault Tolerance", OSDI 1999, section 3. Honest
replicas execute the same requests in the same order, each exactly once.
"""

from collections import Counter
from collections.abc import Hashable, Sequence

from paxiom.spec.properties.replicated_log import (
    applied_in_order,
    applied_was_requested,
    some_commit,
    state_machine_safety,
)
from paxiom.spec.property import Subject, always, always_eventually

Executed = tuple[Hashable, ...]


@always(Subject.PAIR)
def same_order(one: Executed, other: Executed) -> bool:
    """For any two honest replicas, one's executed requests are a prefix of the other's."""
    common = min(len(one), len(other))
    return one[:common] == other[:common]


@always(Subject.NODE)
def executed_once(executed: Executed) -> bool:
    """No honest replica executes a request twice."""
    return len(set(executed)) == len(executed)


@always_eventually(Subject.NODES)
def some_result_is_accepted(replicas: Sequence[Executed | None]) -> bool:
    """A client accepts a result: more than a third of the replicas have executed its request."""
    executed = Counter(request for each in replicas for request in each or ())
    return any(3 * count > len(replicas) for count in executed.values())


PROPERTIES = (
    state_machine_safety,
    same_order,
    executed_once,
    applied_was_requested,
    applied_in_order,
    some_commit,
)
