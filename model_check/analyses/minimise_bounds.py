"""Shrink a counterexample to locally minimal bounds: fewer nodes, terms, crashes and messages.

Each bound of the model (``axis`` in the code) is lowered in turn. Its smaller values are tried in
ascending order until one reproduces the violation, either when the known trace is replayed or in a
new search. Shrinking ends when no bound can be lowered. For each value below a bound's final value,
the outcome is recorded: the property holds, the search was incomplete, or the model is invalid.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field, replace

from paxiom.model_check.explore.rerun import rerun, start_of, steps_of
from paxiom.model_check.explore.result import Result, Verdict, Violation
from paxiom.model_check.model.model import FAULTS, Model, UserError
from paxiom.model_check.model.options import Option
from paxiom.model_check.semantics.environment import Lose
from paxiom.model_check.semantics.global_state import longest_inbox
from paxiom.model_check.semantics.trace import Trace

# The options that are bounds, in the order in which they are lowered: the most expensive first.
AXES = (
    *("nodes", "ballots", "terms", "views", "rounds", "max-log", "values", "requests"),
    *("proposers", "learners", *(fault.plural.replace("_", "-") for fault in FAULTS)),
    *("lossy", "drops", "resets", "capacity"),
)
MAX_VALUES = 20  # per bound

Values = dict[Option, object]


class ShrinkError(UserError):
    """Shrinking cannot start; the message explains why."""


@dataclass(frozen=True, slots=True)
class Attempt:
    """A value tried for a bound. ``verdict`` is None if the value gives no valid model."""

    value: object
    verdict: Verdict | None
    note: str = ""


@dataclass(frozen=True)
class Family:
    """Models that differ only in their options; ``values`` are the options to start from."""

    values: Values
    make: Callable[[Values], Model]
    fixed: frozenset[str] = frozenset()  # parameters that define the mutant, and are not bounds


@dataclass
class Shrinker:
    """The search for smaller bounds; ``search`` explores one model."""

    family: Family
    search: Callable[[Model], Result]
    violation: Violation
    axes: tuple[str, ...] = AXES
    attempts: dict[str, list[Attempt]] = field(default_factory=dict)

    def __post_init__(self) -> None:
        self.values = dict(self.family.values)
        self.is_shortest = False  # true once a search has confirmed that the trace is shortest

    def run(self) -> None:
        """Lower the bounds until none can be lowered: first by replay alone, then by search.

        Raises:
            ShrinkError: The property is not violated within the initial bounds.
        """
        initial = self._try(self.values, None, searching=True)
        if initial.verdict is not Verdict.VIOLATED:
            outcome = "holds" if initial.verdict is Verdict.HOLDS else "was not seen to fail"
            raise ShrinkError(
                f"{self.violation.name} {outcome} within the bounds of this model "
                f"({initial.note}); start from larger bounds"
            )
        for searching in (False, True):
            while self._lower_all(searching=searching):
                pass
        result = self.search(self._model(self.values))
        if result.violation and result.violation.name == self.violation.name:
            self.violation, self.is_shortest = result.violation, not result.covering

    @property
    def is_minimal(self) -> bool:
        """Whether the result is locally minimal: lowering any one bound removes the violation."""
        attempts = (each for values in self.attempts.values() for each in values)
        return all(each.verdict in (Verdict.HOLDS, None) for each in attempts)

    def model(self) -> Model:
        """Return the model with the smallest bounds found, and all its properties."""
        return self.family.make(self.values)

    def _lower_all(self, *, searching: bool) -> bool:
        """Try every bound once; return whether any was lowered."""
        lowered = [self._lower(axis, searching=searching) for axis in self._options()]
        return any(lowered)

    def _options(self) -> list[Option]:
        options = {option.name: option for option in self.values}
        return [
            options[name]
            for name in self.axes
            if name in options and options[name].parameter not in self.family.fixed
        ]

    def _lower(self, axis: Option, *, searching: bool) -> bool:
        """Lower a bound to the smallest value that reproduces the violation, if there is one."""
        attempts: list[Attempt] = []
        for value in smaller_values(axis, self.values[axis], self.violation.trace):
            attempt = self._try({**self.values, axis: value}, value, searching=searching)
            attempts.append(attempt)
            if attempt.verdict is Verdict.VIOLATED:
                self.values = {**self.values, axis: value}
                self.attempts[axis.name] = attempts[:-1]
                return True
        self.attempts[axis.name] = attempts
        return False

    def _try(self, values: Values, value: object, *, searching: bool) -> Attempt:
        """Check whether the property is violated with the given option values."""
        try:
            model = self._model(values)
        except (UserError, ValueError) as error:
            return Attempt(value, None, str(error))
        trace = self.violation.trace
        start = start_of(self._model(self.values), trace)
        try:
            violation = rerun(model, steps_of(trace), self.violation.name, start=start).violation
        except UserError as error:  # for example, the initial messages exceed the capacity
            return Attempt(value, None, str(error))
        if violation and violation.name == self.violation.name:
            self.violation = violation
            return Attempt(value, Verdict.VIOLATED)
        if not searching:
            return Attempt(value, Verdict.INCOMPLETE)
        try:
            result = self.search(model)
        except UserError as error:  # for example, the bounds are too small for the property
            return Attempt(value, None, str(error))
        if result.verdict is Verdict.HOLDS:
            return Attempt(value, Verdict.HOLDS, f"{result.states:,} visited")
        if result.violation and result.violation.name == self.violation.name:
            self.violation = result.violation
            return Attempt(value, Verdict.VIOLATED)
        reason = (
            "a trace leaves the bounds"
            if result.verdict is Verdict.INCONCLUSIVE
            else "a handler raises an exception"
        )
        return Attempt(value, Verdict.INCOMPLETE, result.stopped or result.inexact or reason)

    def _model(self, values: Values) -> Model:
        """Return the model with only the violated property."""
        model = self.family.make(values)
        kept = tuple(prop for prop in model.properties if prop.name == self.violation.name)
        return replace(model, properties=kept)


def require_axes(family: Family, names: Sequence[str]) -> None:
    """Raise ShrinkError if one of ``names`` is not a bound of the family."""
    options = [option.name for option in family.values if option.parameter not in family.fixed]
    for name in names:
        if name not in options:
            available = ", ".join(options) or "no options"
            raise ShrinkError(f"there is no bound {name!r}; the model has {available}")


def smaller_values(axis: Option, value: object, trace: Trace) -> Iterator[object]:
    """Yield the values of a bound below ``value``, in ascending order.

    If ``value`` is None (unlimited), yield values up to the limit that ``trace`` needs.
    """
    match value:
        case bool():
            yield from [False] if value else []
        case int():
            yield from range(min(value, MAX_VALUES))
        case None if axis.name == "capacity":
            yield from range(1, _max_inbox(trace) + 1)
        case None if axis.name == "drops":
            losses = sum(isinstance(step.event, Lose) for step in trace.steps)
            yield from range(losses + 1)
        case _:
            pass


def _max_inbox(trace: Trace) -> int:
    """Return the largest number of messages in flight to one node."""
    global_states = [trace.initial, *(step.target for step in trace.steps if step.target)]
    return max(longest_inbox(state.flight) for state in global_states)
