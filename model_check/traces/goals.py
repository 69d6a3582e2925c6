"""Turn the search for a state into the search for a violation, which every explorer can trace.

No search keeps the way to a ``@reachable`` property. For an example (report/examples.py), a second
search therefore treats that goal as a violation.
"""

from dataclasses import replace

from paxiom.model_check.model.model import Model
from paxiom.spec.property import Kind, Property


def seeking(model: Model, prop: Property | None) -> Model:
    """Return the model with only one property, which is violated in the states that are sought.

    These are the states that satisfy a ``reachable`` property, or that violate any other property.
    If ``prop`` is None, only an exception in a handler is a violation.
    """
    sought = (_violated_when_found(prop),) if prop else ()
    # ``after_gst`` stays in any case, since it also affects the states before GST.
    kept = tuple(other for other in model.last_phase.properties if other == prop)
    return model.with_later_phase(lambda after: replace(after, properties=kept), properties=sought)


def _violated_when_found(prop: Property) -> Property:
    if prop.kind is not Kind.REACHABLE:
        return prop
    return replace(prop, kind=Kind.ALWAYS, predicate=lambda *observed: not prop(*observed))
