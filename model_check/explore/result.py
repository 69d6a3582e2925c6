"""What a search may claim."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import Enum
from typing import Protocol

from paxiom.model_check.semantics.trace import Trace
from paxiom.spec.property import Property

RAISED = "no handler raises"  # the property that every model has
MANIFEST = "manifest.json"  # in the directory of a saved search, written last
INTERRUPTED = "interrupted"  # why a search stopped: Ctrl-C


class Verdict(Enum):
    """HOLDS is reserved for a search that asked about every reachable state within its bounds."""

    HOLDS = "HOLDS"
    PASSED = "PASSED"  # random runs found no violation, which proves nothing
    INCONCLUSIVE = (
        "INCONCLUSIVE"  # a run leaves the bounds before it does what every fair run must do
    )
    UNREACHED = "UNREACHED"  # as HOLDS, but no state satisfies some reachable property
    VIOLATED = "VIOLATED"
    INCOMPLETE = "INCOMPLETE"


@dataclass(frozen=True, slots=True)
class Violation:
    """A property that does not hold, and a shortest trace that shows it."""

    name: str
    description: str
    trace: Trace

    @classmethod
    def of(cls, prop: Property | None, trace: Trace) -> "Violation":
        """Return the violation of ``prop`` by the last state or step; if None, a handler raised."""
        if prop is None:
            return cls(RAISED, str(trace.steps[-1].outcome.error), trace)
        return cls(prop.name, prop.description, trace)


@dataclass(frozen=True, slots=True)
class TemporalResult:
    """What a search says of a property of whole runs."""

    verdict: Verdict
    pending: int  # states in which it was still to be satisfied


@dataclass(frozen=True, slots=True)
class LivenessResult:
    """What a search says of infinite runs."""

    properties: dict[str, TemporalResult]  # of each property
    exit: Trace | None  # a run that leaves the bounds while something is owed
    has_fair_behaviour: bool  # whether any fair run stays within the bounds


def verdict_of(
    violation: Violation | None,
    stopped: str | None,
    examples: Mapping[str, bool],
    runs: LivenessResult | None = None,
) -> Verdict:
    """Return the verdict that the outcome of a search allows."""
    if violation:
        return Verdict.VIOLATED
    if stopped:
        return Verdict.INCOMPLETE
    if runs and any(each.verdict is Verdict.INCONCLUSIVE for each in runs.properties.values()):
        return Verdict.INCONCLUSIVE
    return Verdict.HOLDS if all(examples.values()) else Verdict.UNREACHED


class Display(Protocol):
    """Renders a result. The implementation is in the view layer, which this one cannot import."""

    def text(self, result: "Result") -> str:
        """Return the result as plain text."""

    def html(self, result: "Result") -> str:
        """Return the result as an HTML fragment."""


@dataclass(frozen=True, kw_only=True, repr=False)
class Result:
    """The outcome of a search. Both explorers return the same kind.

    ``depth`` is the number of steps to the farthest state visited. A search that finds a
    violation completes the level it is in, so that its counts do not depend on luck.
    """

    model: str
    explorer: str
    verdict: Verdict
    states: int
    transitions: int
    depth: int
    violation: Violation | None = None
    stopped: str | None = None  # why an incomplete search stopped
    examples: dict[str, bool] = field(default_factory=dict)  # reachable property -> seen
    liveness: LivenessResult | None = (
        None  # if a property is about them, and every state was visited
    )
    actions: dict[str, int] = field(default_factory=dict)  # kind of step -> times taken
    pruned: dict[str, int] = field(default_factory=dict)  # bound -> steps cut off
    deadlocks: int = 0  # states without a next step, if every state was visited
    deadlock: Trace | None = None  # a shortest run to one, on request
    copies: int = 0  # of one message in flight at once; if FIFO, messages in one queue
    warnings: tuple[str, ...] = ()  # of what made no difference or may never end: see covered()
    states_after_gst: int = 0  # visited after the network became calm
    reduced: bool = False  # each state stands for many: see docs/explanation/reduction.md
    unreduced_reason: str = (
        ""  # why the engine did not reduce the search, unless it was asked not to
    )
    symmetry: int = 1  # size of the group; states are then orbits
    machines: int = 1
    workers: int = 1  # on all of them
    seconds: float = 0.0
    compile_seconds: float = 0.0  # spent before the search; not in seconds
    memory: int = 0  # bytes for the visited set
    disk: int = 0  # bytes of it in files
    tables: int = 0  # bytes for all that is known of the protocol
    handler_calls: int = 0
    evaluations: int = 0  # of properties
    local_states: int = 0
    components: int = 0
    display: Display | None = field(default=None, compare=False)

    def __repr__(self) -> str:
        violated = f" ({self.violation.name})" if self.violation else ""
        return f"<{self.model}: {self.verdict.value}{violated}, {self.states:,} states>"

    def __str__(self) -> str:
        return self.display.text(self) if self.display else repr(self)

    def _repr_html_(self) -> str | None:
        """Show the trace viewer in a notebook."""
        return self.display.html(self) if self.display else None

    def __bool__(self) -> bool:
        """Whether the verdict is HOLDS, so that ``assert check(model)`` means what it says."""
        return self.verdict is Verdict.HOLDS
