"""The property for which ``--deadlock`` is short: no state is terminal, as in TLC."""

from dataclasses import replace

from paxiom.impl.transition_system import TransitionSystem
from paxiom.model_check.model.model import Model
from paxiom.spec.property import Subject, at_terminal_states


@at_terminal_states(Subject.NODES)
def deadlock_freedom(_nodes: object) -> bool:
    """A timer, a request or a fair step can change every reachable state."""
    return False


AFTER_GST = replace(deadlock_freedom, name="deadlock freedom after GST")
NAMES = frozenset({deadlock_freedom.name, AFTER_GST.name})


def with_deadlock_freedom(model: Model) -> Model:
    """Add the property to a model, and under a second name to its phase after GST."""
    prop = deadlock_freedom
    after = model.after_gst
    if isinstance(model.protocol, TransitionSystem):  # its properties have no subject
        prop = at_terminal_states(prop.predicate)
    return replace(
        model,
        properties=(*model.properties, prop),
        after_gst=after and replace(after, properties=(*after.properties, AFTER_GST)),
    )


def checking(model: Model, name: str) -> Model:
    """Return the model with deadlock freedom, if that is how it can have the property ``name``."""
    is_missing = name in NAMES and all(each.name != name for each in model.all_properties)
    return with_deadlock_freedom(model) if is_missing else model
