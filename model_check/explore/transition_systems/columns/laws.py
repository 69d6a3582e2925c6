"""Decides what the evaluator may assume about an object.

To sort a list in each lane, the evaluator sorts the items of all lanes together. That relies on a
*law*: the order is transitive. Integers obey it, but serial numbers that wrap around do not, and
paxiom cannot tell which laws a ``__lt__`` of the user's obeys. So there is one rule:

    The evaluator takes a value apart, or relies on a law, only in an operation that is *built in*
    for the value and for all parts that the operation reaches. A built-in operation is that of one
    of Python's own classes, or one that ``dataclass`` has generated.

Any other operation gets the objects of one lane, as in a plain call, or the evaluator gives up.
:func:`is_built_in` decides on a class, and :func:`traits_of` on a real object with all its parts.
"""

from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Callable, Iterable
from enum import Enum, EnumType, Flag
from functools import cache
from itertools import chain
from math import isnan
from types import MethodType, NoneType
from typing import Any

from paxiom.impl.interruptions import reraise_interruption
from paxiom.impl.protocol import Protocol
from paxiom.model_check.explore.transition_systems.codes import MAPPINGS
from paxiom.model_check.explore.transition_systems.columns.values import SETS, VIEWS
from paxiom.model_check.semantics.values import field_names, is_generated

# An operation is listed as the special methods that may take part in it.
Operation = tuple[str, ...]
ATTRIBUTES = "__getattribute__", "__class__"
TRUTH = "__bool__", "__len__"
EQUALITY = *ATTRIBUTES, "__eq__", "__ne__", "__hash__"
ORDER = "__lt__", "__le__", "__gt__", "__ge__"
ITERATION = "__iter__", "__next__", "__reversed__", "__getitem__", "__len__", "__length_hint__"
SEQUENCE = *ITERATION, "__contains__", "__add__", "__radd__", "__iadd__"

CONTAINERS: tuple[Any, ...] = tuple, list, *SETS, deque
BUILT_IN_CLASSES = frozenset(
    {object, type, NoneType, bool, int, float, str, bytes, range, Enum, Flag, EnumType}
    | {*CONTAINERS, dict, *MAPPINGS, Counter, OrderedDict, defaultdict, *VIEWS.values()}
)

# The *traits* of an object are bits. It has those of all its parts.
OWN_EQUALITY = 1  # == may not be reflexive, symmetric or transitive; this includes NaN
OWN_ORDER = 2
HOLDS_SET = 4  # with several members, so that a loop over it has several orders


def member_of(kind: Any, name: str) -> Any:
    """Return what the instances of a class inherit under a name, or None."""
    return next((vars(base)[name] for base in kind.__mro__ if name in vars(base)), None)


@cache
def is_built_in(kind: Any, operation: Operation) -> bool:
    """Whether an operation on an instance runs no code of the user's, except for its parts."""
    for name in operation:
        owner = next((base for base in kind.__mro__ if name in vars(base)), object)
        if owner not in BUILT_IN_CLASSES and not is_generated(vars(owner)[name]):
            return False
    return True


@cache
def traits_of_class(kind: Any) -> int:
    """Return the traits that all instances of a class have."""
    equality = 0 if is_built_in(kind, EQUALITY) else OWN_EQUALITY
    return equality | (0 if is_built_in(kind, ORDER) else OWN_ORDER)


def traits_of(value: Any, of_part: Callable[[Any], int]) -> int:
    """Return the traits of a real object, given a function that returns those of a part."""
    kind: Any = type(value)
    if issubclass(kind, Protocol):
        # Its parts may be large, and its sets are the same in all states, so audits see them.
        return OWN_EQUALITY | OWN_ORDER
    traits = traits_of_class(kind)
    if issubclass(kind, float) and isnan(value):
        traits |= OWN_EQUALITY
    if is_set(value) and len(value) > 1:
        traits |= HOLDS_SET
    for part in _parts(value):
        traits |= of_part(part)
    return traits


def _parts(value: Any) -> Iterable[Any]:
    """Return the parts that a built-in operation may reach."""
    kind: Any = type(value)
    if kind is MethodType:
        return (value.__self__,)
    parts = [base.__iter__(value) for base in CONTAINERS if issubclass(kind, base)]
    mappings: list[Any] = [base for base in (dict, *MAPPINGS) if issubclass(kind, base)]
    if mappings:
        parts += mappings[0].keys(value), mappings[0].values(value)
    elif kind in VIEWS.values():
        parts.append(value)
    if is_generated(kind.__eq__) or is_generated(kind.__lt__):
        parts.append(getattr(value, name, None) for name in field_names(kind))
    return chain.from_iterable(parts)


def is_set(value: Any) -> bool:
    """Whether a real object iterates in the order of its hashes."""
    kind: Any = type(value)
    return issubclass(kind, SETS) and is_built_in(kind, ITERATION)


def equals_itself(value: Any) -> bool:
    """Whether ``value == value`` is True. Python is asked only where no law says so."""
    kind: Any = type(value)
    if is_built_in(kind, EQUALITY) and not issubclass(kind, float):
        return True
    try:
        return (value == value) is True  # noqa: PLR0124 - that is the question
    except Exception as error:  # noqa: BLE001 - the model may never make this comparison
        reraise_interruption(error)
        return False
