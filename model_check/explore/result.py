"""Verdicts, counterexamples and statistics of a search."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import Enum
from typing import Protocol

from paxiom.impl.protocol import Fairness
from paxiom.model_check.semantics.trace import Trace
from paxiom.spec.property import Property

RAISED = "no handler raises"  # the implicit property of every model
MANIFEST = "manifest.json"  # when a checkpoint is saved, this file is written last
DIRECT = "direct"  # the explorer of transition systems, which checks purity only on a sample
INTERRUPTED = "interrupted"  # the value of ``Result.stopped`` after Ctrl-C


class Verdict(Enum):
    """The conclusion of a search or a simulation.

    Attributes:
        HOLDS: Every property holds in every reachable state within the bounds. Only an exhaustive
            search returns this.
        PASSED: Random walks or a sweep found no violation. This proves nothing about the states
            and configurations that they did not visit. It is also the best verdict of a search
            whose stored states were inexact: see ``Result.inexact``.
        INCONCLUSIVE: A behaviour leaves the bounds while a temporal property is pending.
        UNREACHED: No property is violated, but some ``@reachable`` property holds in no state.
        VIOLATED: A property is violated, or a handler raised an exception.
        INCOMPLETE: The search reached a limit or was interrupted.

    Example:
        >>> Verdict("HOLDS") is Verdict.HOLDS
        True
    """

    HOLDS = "HOLDS"
    PASSED = "PASSED"
    INCONCLUSIVE = "INCONCLUSIVE"
    UNREACHED = "UNREACHED"
    VIOLATED = "VIOLATED"
    INCOMPLETE = "INCOMPLETE"


@dataclass(frozen=True, slots=True)
class Violation:
    """A violated property and its counterexample.

    Attributes:
        name: The name of the property, or ``"no handler raises"``.
        description: The property's description, or the exception that the handler raised.
        trace: The counterexample. For a safety property, an exhaustive search returns a shortest
            trace, unless ``Result.covering`` is true. For a liveness property, it is a lasso.

    Example:
        >>> from paxiom import check
        >>> from paxiom.protocols import raft_elections
        >>> check(raft_elections(nodes=2)).violation.name
        'leader exists'

    """

    name: str
    description: str
    trace: Trace

    @classmethod
    def of(cls, prop: Property | None, trace: Trace) -> "Violation":
        """Return the violation of ``prop`` by ``trace``; if ``prop`` is None, a handler raised."""
        if prop is None:
            return cls(RAISED, str(trace.steps[-1].outcome.error), trace)
        return cls(prop.name, prop.description, trace)


@dataclass(frozen=True, slots=True)
class TemporalResult:
    """The verdict on one temporal property."""

    verdict: Verdict
    pending: int  # the number of states in which the property was still pending


@dataclass(frozen=True, slots=True)
class LivenessResult:
    """The results for all temporal properties of a model."""

    properties: dict[str, TemporalResult]  # by property name
    exit: Trace | None  # a trace that leaves the bounds while a property is pending
    has_fair_behaviour: bool  # whether any fair behaviour stays within the bounds
    timers: dict[str, Fairness]  # the timers that are not weakly fair, by name


def verdict_of(
    violation: Violation | None,
    stopped: str | None,
    examples: Mapping[str, bool],
    liveness: LivenessResult | None = None,
) -> Verdict:
    """Return the strongest verdict that the outcome of a search justifies."""
    if violation:
        return Verdict.VIOLATED
    if stopped:
        return Verdict.INCOMPLETE
    if liveness and any(
        each.verdict is Verdict.INCONCLUSIVE for each in liveness.properties.values()
    ):
        return Verdict.INCONCLUSIVE
    return Verdict.HOLDS if all(examples.values()) else Verdict.UNREACHED


class Display(Protocol):
    """Renders a result. The view layer implements this, but cannot be imported from here."""

    def text(self, result: "Result") -> str:
        """Return the result as plain text."""

    def html(self, result: "Result") -> str:
        """Return the result as an HTML fragment."""


@dataclass(frozen=True, kw_only=True, repr=False)
class Result:
    """The result of a search. It is truthy if the search was complete, and nothing failed.

    A search that finds a violation completes its current level, so the counts are deterministic.

    Attributes:
        model: The name of the model.
        explorer: The name of the explorer that ran the search.
        verdict: The conclusion.
        states: The number of distinct states visited, up to symmetry.
        transitions: The number of steps taken.
        depth: The distance in steps to the farthest state visited.
        violation: The violated property and its counterexample, if any.
        stopped: Why an incomplete search stopped.
        examples: For each ``@reachable`` property, whether some state satisfies it.
        liveness: The results for any temporal properties, if all states were visited.
        actions: Action coverage: how often each action was taken.
        pruned: The number of steps that each bound pruned.
        deadlocks: The number of states without a successor, if all states were visited and no
            timer has a budget.
        deadlock: A shortest trace to a state without a successor, if requested.
        max_multiplicity: The largest number of copies of one message in flight. On a FIFO
            network, the length of the longest queue.
        warnings: Coverage warnings, and signs of an infinite state space.
        states_after_gst: The number of states visited by the search after GST.
        reduced: Whether state-space reduction was used; see docs/explanation/reduction.md.
        covering: Whether the result is that of the covering search, which starts when a reduced
            search grows large. A counterexample may then not be a shortest one, and ``depth``
            counts the steps of that search, each of which stands for several of the model.
        unreduced_reason: Why the engine could not use the requested reduction, or a part of it.
        symmetry: The order of the symmetry group.
        machines: The number of machines used.
        workers: The number of workers on all machines.
        seconds: The duration of the search, excluding compilation.
        compile_seconds: The time spent compiling before the search.
        memory: The size of the visited set, in bytes.
        disk: The part of the visited set that is stored in files, in bytes.
        tables: The size of the engine's transition tables, in bytes.
        handler_calls: The number of handler calls.
        evaluations: The number of evaluations of properties other than temporal ones.
        local_states: The number of distinct local states.
        components: The number of distinct components of global states.
        audit_checks: The number of checks for hidden state in existing code, all of which passed.
            It is None unless the model has an adapter and every state was visited.
        inexact: Why the stored states of existing code left something out, if they did. The verdict
            is then PASSED in place of HOLDS.
        gaps: For each coverage warning that could apply, whether it does. A sweep combines these.
        display: Renders the result for ``print`` and for notebooks.

    Example:
        >>> from paxiom import check
        >>> from paxiom.protocols import paxos
        >>> result = check(paxos(nodes=2, ballots=1), reference=True)
        >>> result.verdict, result.violation
        (<Verdict.HOLDS: 'HOLDS'>, None)
    """

    model: str
    explorer: str
    verdict: Verdict
    states: int
    transitions: int
    depth: int
    violation: Violation | None = None
    stopped: str | None = None
    examples: dict[str, bool] = field(default_factory=dict)
    liveness: LivenessResult | None = None
    actions: dict[str, int] = field(default_factory=dict)
    pruned: dict[str, int] = field(default_factory=dict)
    deadlocks: int = 0
    deadlock: Trace | None = None
    max_multiplicity: int = 0
    warnings: tuple[str, ...] = ()
    states_after_gst: int = 0
    reduced: bool = False
    covering: bool = False
    unreduced_reason: str = ""
    symmetry: int = 1
    machines: int = 1
    workers: int = 1
    seconds: float = 0.0
    compile_seconds: float = 0.0
    memory: int = 0
    disk: int = 0
    tables: int = 0
    handler_calls: int = 0
    evaluations: int = 0
    local_states: int = 0
    components: int = 0
    audit_checks: int | None = None
    inexact: str = ""
    gaps: dict[str, bool] = field(default_factory=dict, compare=False)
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
        """Whether the search succeeded, so that ``assert check(model)`` checks the model."""
        return self.verdict is (Verdict.PASSED if self.inexact else Verdict.HOLDS)
