"""Replaying a recorded trace within a model's bounds, which ``paxiom.replay`` would lift."""

from paxiom import Model
from paxiom.model_check.explore.diagnostics.confirmation import confirm
from paxiom.model_check.explore.result import Violation
from paxiom.model_check.traces.format import TraceDocument
from paxiom.model_check.traces.replay import rerun_exactly


def replay(model: Model, recorded: TraceDocument) -> Violation | None:
    """Return the violation, if any; raise TraceMismatchError if a step is not enabled."""
    violation = rerun_exactly(model, recorded).violation
    confirm(model, violation)
    return violation
