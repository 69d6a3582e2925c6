"""Continues a run that has broken a rule of our implementation, to show the harm of that."""

from collections.abc import Callable
from random import Random

from paxiom.model_check.explore.limits import unless_exhausted
from paxiom.model_check.explore.result import Violation
from paxiom.model_check.explore.walks.phases import MAX_STEPS, Phases, draw_seeds, why_no_phases
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.cursor import Cursor

CONTINUATIONS = 40
FURTHER_PHASES = 2  # in each continuation


def breaks_only_rule(model: Model, violation: Violation) -> bool:
    """Whether the violated property is a rule of the implementation, and not a guarantee."""
    return any(
        prop.is_implementation_rule and prop.name == violation.name for prop in model.properties
    )


def with_harm(
    model: Model, violation: Violation, must_stop: Callable[[], object] = lambda: None
) -> Violation:
    """Return a longer trace that violates a guarantee, or else the given violation."""
    guarantees = [prop for prop in model.properties if not prop.is_implementation_rule]
    can_fail = any(prop.kind.is_safety for prop in guarantees)
    if why_no_phases(model) or not (can_fail and breaks_only_rule(model, violation)):
        return violation
    # Walks cache results by the identity of a history, so no cache may outlive this trace.
    start = Cursor(model.without_caches(), violation.trace, violation.trace.end)
    if start.is_beyond_bounds:
        return violation
    for number in range(CONTINUATIONS):
        if must_stop():
            break
        seeds = draw_seeds(Random(number), FURTHER_PHASES)  # noqa: S311 - no secrets
        with unless_exhausted():
            if harm := Phases(start, number, MAX_STEPS, seeds, guarantees).finish().violation:
                return harm
    return violation
