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
    if isinstance(model.protocol, TransitionSystem):  # its properties have no subject
        prop = at_terminal_states(prop.predicate)
    after = model.after_gst
    if after:
        after = replace(after, properties=(*after.properties, AFTER_GST))
    return replace(model, properties=(*model.properties, prop), after_gst=after)


def checking(model: Model, name: str) -> Model:
    """Add deadlock freedom to the model if ``name`` refers to it, and the model lacks it."""
    is_missing = name in NAMES and all(each.name != name for each in model.all_properties)
    return with_deadlock_freedom(model) if is_missing else model
