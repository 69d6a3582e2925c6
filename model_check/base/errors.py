"""Errors that the user can correct."""

from collections.abc import Callable, Iterable
from difflib import get_close_matches
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from paxiom.spec.logic.structure import Scope


MAX_COUNT = 1_000_000  # the limit on a model's numeric options; far more than any search needs
COUNTERS_ADVICE = 'see "Counters that grow" in docs/liveness/fairness.md'
RESEND_ADVICE = 'see "Timers that resend" in docs/liveness/fairness.md'
RESEND_REMEDY = (
    "Limit the timer with timer_budgets=, and check progress in "
    f"after_gst(..., backlog=1, empty_at_gst=True): {RESEND_ADVICE}"
)
GST_ADVICE = 'see "Partial synchrony" in docs/liveness/partial-synchrony.md'
SETTLE_ADVICE = 'To test progress with Run.settle, see "Test progress" in docs/liveness/fairness.md'


class UserError(Exception):
    """An error that the user can correct. The message states the problem and a remedy."""


class ModelError(UserError):
    """The model is invalid, or its protocol breaks a rule of the checker, such as purity."""


class UnknownPropertyError(UserError):
    """A property was chosen or left out by a name that the model does not have."""

    name: str


class MissingFeatureError(ModelError):
    """An option checks a feature that the given class lacks, such as leases.

    Nothing of that class goes unchecked, so a suite or a sweep skips the option without a finding.
    """


class AsymmetryError(ModelError):
    """The model does not have the symmetry that it declares."""


class StartError(ModelError):
    """The nodes of a model do not start, or not in an initial state of the spec."""


class VocabularyError(ModelError):
    """The elements or tables of a Refinement do not fit the vocabulary of its spec."""


class WrongResultError(Exception):
    """A function of the user's has returned something wrong. A trace blames that ``function``."""

    def __init__(self, function: Callable[..., object], message: str) -> None:
        super().__init__(message)
        self.function = function


class ModelCheckWarning(UserWarning):
    """A model or a test passes, but the result is weaker than it appears."""


class NoInstanceError(ModelError):
    """The model violates an axiom of the spec, such as quorum intersection."""

    def __init__(self, message: str, scope: Scope) -> None:
        super().__init__(message)
        self.scope = scope


def require_counts(owner: str, minimum: int, maximum: int = MAX_COUNT, **counts: object) -> None:
    """Raise ModelError if a count is out of range. None is always accepted."""
    for name, count in counts.items():
        if count is not None and not (isinstance(count, int) and minimum <= count <= maximum):
            raise ModelError(f"{owner}: {name} must be {minimum} to {maximum:,}, not {count!r}")


def not_a_tuple(value: object) -> str:
    """Return the error message for a single value given in place of a tuple."""
    return f"takes a tuple, not a {type(value).__name__}: write (x,) for one item"


def suggestion(name: str, known: Iterable[str], prefix: str = "") -> str:
    """Suggest the closest of the ``known`` names that start with ``prefix``, if any is close."""
    # The prefix is left out of the comparison, since it would make any two names alike.
    stems = [candidate.removeprefix(prefix) for candidate in known if candidate.startswith(prefix)]
    matches = get_close_matches(name.removeprefix(prefix), stems, n=1)
    return f" (did you mean {prefix}{matches[0]}?)" if matches else ""
