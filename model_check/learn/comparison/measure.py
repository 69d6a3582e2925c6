"""Measure each protocol's fault tolerance, and the cost of a decision and of an election."""

import re
from collections.abc import Callable, Iterable, Mapping

import numpy as np
from msgspec import Struct

from paxiom.model_check.learn.comparison.protocols import PROTOCOLS, ComparedProtocol
from paxiom.model_check.learn.comparison.rounds import Measurement

SIZES = range(3, 16)  # cluster sizes to measure
MAX_FAULTS = 3


class MeasuredCost(Struct, frozen=True):
    """The cost of an operation, measured at several cluster sizes.

    ``delays`` lists the distinct numbers of message delays that were measured. ``messages`` is the
    number of messages, as a polynomial in the cluster size n.
    """

    delays: list[int | None]
    messages: str


class ProtocolRecord(Struct, frozen=True, kw_only=True):
    """The measurements of one protocol, for ``paxiom learn compare``."""

    name: str
    fault: str
    nodes_for_faults: list[int | None]  # the fewest nodes that tolerate 1, 2 and 3 faults
    value: MeasuredCost  # deciding one value
    leader: MeasuredCost | None  # an election, if the protocol has leaders
    change: MeasuredCost | None  # failover: from a leader's crash to the next decision
    concepts: Mapping[str, str]


def polynomial(points: Mapping[int, int]) -> str:
    """Format the quadratic that fits all points, as in "n²+3n-7".

    Returns "irregular" if there is no such polynomial.
    """
    sizes, counts = list(points), list(points.values())
    coefficients = np.polyfit(sizes, counts, 2).round(6)
    if not np.allclose(np.polyval(coefficients, sizes), counts):
        return "irregular"
    terms = zip(coefficients, ("n²", "n", ""), strict=True)
    text = "".join(f"{coefficient:+g}{power}" for coefficient, power in terms if coefficient)
    return re.sub(r"(?<![\d.])1n", "n", text.removeprefix("+")) or "0"


def measure_all() -> list[ProtocolRecord]:
    """Measure every protocol."""
    return [_measure(name, entry) for name, entry in PROTOCOLS.items()]


def _measure(name: str, entry: ComparedProtocol) -> ProtocolRecord:
    tolerance = {count: entry.tolerated_faults(count) for count in range(2, 3 * MAX_FAULTS + 2)}
    has_leader = entry.election_timers is not None
    sizes = [count for count in SIZES if not entry.is_byzantine or entry.tolerated_faults(count)]
    return ProtocolRecord(
        name=name,
        fault=entry.fault,
        nodes_for_faults=[
            next((count for count, tolerated in tolerance.items() if tolerated >= faults), None)
            for faults in range(1, MAX_FAULTS + 1)
        ],
        value=cost(entry.decide, sizes),
        leader=cost(lambda count: entry.elect(count)[1], sizes) if has_leader else None,
        change=cost(entry.failover, sizes) if has_leader else None,
        concepts=entry.concepts,
    )


def cost(measure: Callable[[int], Measurement], sizes: Iterable[int]) -> MeasuredCost:
    """Measure a cost for several numbers of nodes."""
    measurements = {count: measure(count) for count in sizes}
    messages = polynomial(
        {count: measurement.messages for count, measurement in measurements.items()}
    )
    return MeasuredCost(
        sorted({measurement.delays for measurement in measurements.values()}, key=str), messages
    )
