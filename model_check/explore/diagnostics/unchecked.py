"""Warns of the fields whose annotations may hide a ``Literal`` or an enum from the check."""

from collections.abc import Iterator

from paxiom.model_check.model.caveats import Caveat
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.annotations import unchecked
from paxiom.model_check.semantics.purity.hidden_state import dependencies_of
from paxiom.model_check.semantics.purity.user_code import is_user_defined

ADVICE = ": if that is a Literal or an enum, define it or import it at the top level of the module"


def unchecked_fields(model: Model) -> Iterator[Caveat]:
    """Yield a warning for each such field in the classes of a model, after a search of it."""
    classes = list(filter(is_user_defined, unchecked()))
    if not classes:
        return
    values = (value for _, value in dependencies_of(model).values)
    kinds = (value if isinstance(value, type) else type(value) for value in values)
    reached = {base for kind in kinds for base in kind.__mro__}
    for kind in sorted(reached.intersection(classes), key=lambda kind: kind.__name__):
        for name, text in unchecked()[kind].items():
            field = f"{kind.__name__}.{name}"
            problem = f"the values of {field} are not checked, since {text} is not defined"
            yield Caveat(f"unchecked {field}", problem, ADVICE)
