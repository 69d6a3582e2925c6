"""The property for which ``--deadlock`` is short: no state is terminal, as in TLC."""

from dataclasses import replace
from functools import partial

from paxiom.model_check.model.model import Model
from paxiom.spec.property import Subject, at_terminal_states


def deadlock_freedom(_nodes: object) -> bool:
    """A timer, a request or a fair step can change every reachable state."""
    return False  # evaluated only in terminal states, each of which is a deadlock


# The function keeps its own name, so that it is the same object in a model that was pickled.
BEFORE_GST = at_terminal_states(Subject.NODES)(deadlock_freedom)
AFTER_GST = replace(BEFORE_GST, name="deadlock freedom after GST")
NAMES = frozenset({BEFORE_GST.name, AFTER_GST.name})


def names_for(model: Model) -> list[str]:
    """Return the names under which a model gains the property: one for each of its phases."""
    return [BEFORE_GST.name, AFTER_GST.name] if model.after_gst else [BEFORE_GST.name]


def with_deadlock_freedom(model: Model, names: frozenset[str] = NAMES) -> Model:
    """Add the property to each phase of a model, if its name there is one of ``names``."""
    added = names.intersection(names_for(model))
    properties = model.properties
    if BEFORE_GST.name in added:
        prop = at_terminal_states(deadlock_freedom) if model.has_shared_variables else BEFORE_GST
        properties = (*properties, prop)
    if AFTER_GST.name not in added:
        return replace(model, properties=properties)
    later = (*model.last_phase.properties, AFTER_GST)
    return model.with_later_phase(partial(replace, properties=later), properties=properties)


def with_deadlock_freedom_if_named(model: Model, name: str) -> Model:
    """Add deadlock freedom to the model if ``name`` refers to it, and the model lacks it."""
    missing = NAMES - {prop.name for prop in model.all_properties}
    return with_deadlock_freedom(model, missing) if name in missing else model
