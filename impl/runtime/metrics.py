"""A node's metrics, in the Prometheus exposition format."""

from bisect import bisect_left
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import accumulate
from operator import attrgetter

from paxiom.impl.runtime.messages import Status

BUCKET_BOUNDS = 0.001, 0.0025, 0.01, 0.025, 0.1, 0.25, 1.0, 2.5  # seconds

GAUGES = {
    "term": "The latest term (view, round) in which this node knows that a leader was elected.",
    "applied": "The index of the last entry of the log that this node has applied.",
    "waiting": "Pending requests.",
}
COUNTERS = {
    "completed_requests": "Requests that this node has applied or redirected.",
    "elections_won": "Elections that this node has won.",
    "leader_changes": "Leader changes that this node has seen.",
    "lost_messages": "Messages to nodes that could not be reached.",
    "busy": "Seconds spent handling events.",
}


@dataclass
class Histogram:
    """A histogram of durations."""

    seconds: float = 0
    counts: list[int] = field(default_factory=lambda: [0] * (len(BUCKET_BOUNDS) + 1))

    def observe(self, duration: float) -> None:
        """Record a duration."""
        self.seconds += duration
        self.counts[bisect_left(BUCKET_BOUNDS, duration)] += 1

    def lines(self, name: str) -> Iterator[str]:
        """Yield the samples, with cumulative buckets."""
        totals = list(accumulate(self.counts))
        for limit, count in zip((*BUCKET_BOUNDS, "+Inf"), totals, strict=True):
            yield f'{name}_bucket{{le="{limit}"}} {count}'
        yield f"{name}_sum {self.seconds}"
        yield f"{name}_count {totals[-1]}"


def exposition(groups: Sequence[Status], syncs: Histogram) -> str:
    """Return the metrics of a node, with a group label if it has several groups."""
    lines: list[str] = []

    def describe(name: str, kind: str, text: str) -> None:
        lines.extend((f"# HELP {name} {text}", f"# TYPE {name} {kind}"))

    def sample(name: str, value: Callable[[Status], float]) -> None:
        for group, status in enumerate(groups):
            label = f'{{group="{group}"}}' if len(groups) > 1 else ""
            lines.append(f"{name}{label} {value(status)}")

    describe("paxiom_leads", "gauge", "Whether this node is the leader.")
    sample("paxiom_leads", lambda status: int(status.leader == status.node))
    for gauge, text in GAUGES.items():
        describe(f"paxiom_{gauge}", "gauge", text)
        sample(f"paxiom_{gauge}", attrgetter(gauge))
    for counter, text in COUNTERS.items():
        describe(f"paxiom_{counter}_total", "counter", text)
        sample(f"paxiom_{counter}_total", attrgetter(counter))
    describe("paxiom_sync_seconds", "histogram", "How long writes to disk take.")
    return "\n".join([*lines, *syncs.lines("paxiom_sync_seconds"), ""])
