"""PBFT's properties, over the sequence of requests that each replica has executed.

Source: Castro and Liskov, "Practical Byzantine Fault Tolerance", OSDI 1999, section 3. Honest
replicas execute the same requests in the same order, each exactly once.
"""

from collections.abc import Hashable, Iterable

from paxiom.spec.properties.replicated_log import (
    acknowledged_was_committed,
    applied_in_order,
    applied_was_requested,
    some_commit,
    state_machine_safety,
)
from paxiom.spec.property import (
    Explanation,
    Property,
    Subject,
    always,
    eventually,
    implementation_rule,
    step,
)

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


@step(Subject.NODE)
def execution_is_final(before: Executed | None, after: Executed | None) -> bool:
    """No honest replica undoes a request that it has executed."""
    return before is None or after is None or after[: len(before)] == before


def termination_of(requests: Iterable[Hashable]) -> Property:
    """Return the liveness property for ``requests``, which clients have sent to all replicas."""
    expected = frozenset(requests)

    def explain(names: tuple[str], executed: Executed) -> Explanation:
        count = len(expected.intersection(executed))
        noun = "request" if len(expected) == 1 else "requests"
        return Explanation(f"{names[0]} has executed {count} of {len(expected)} {noun}.")

    @eventually(Subject.NODE, explain=explain)
    def termination(executed: Executed) -> bool:
        """Every correct replica executes every request."""
        return expected <= frozenset(executed)

    return termination


PROPERTIES = (
    state_machine_safety,
    same_order,
    executed_once,
    execution_is_final,
    applied_was_requested,
    applied_in_order,
    # An earlier reply is safe if clients wait for 2f+1 of them (section 5.1).
    implementation_rule(acknowledged_was_committed),
    some_commit,
)
