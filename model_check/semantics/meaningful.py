"""What every search and every random walk requires of a model, before it takes a step."""

from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.atomic_start import require_harmless_start
from paxiom.model_check.semantics.budgets import initial_budgets


def require_meaningful(model: Model) -> None:
    """Raise ModelError if a model declares behaviours that its steps would never produce."""
    require_harmless_start(model)
    if model.after_gst and not initial_budgets(model.after_gst).left <= initial_budgets(model).left:
        raise ModelError(
            f"model {model.name!r}: the budgets of faults, losses and requests continue at GST, so "
            "after_gst() cannot change them. Give after_gst() the same limits as before GST, or "
            "leave the limits out"
        )
