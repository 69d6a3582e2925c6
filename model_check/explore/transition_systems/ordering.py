"""Orders states in a way that no hash seed affects.

An action that iterates over a set yields its successors in an order that changes from one process
to the next. Whatever picks one of them, for a trace or in a random walk, must sort them first.
"""

from collections.abc import Iterable, Mapping
from dataclasses import fields, is_dataclass
from functools import cmp_to_key, lru_cache
from typing import Any

from paxiom.model_check.base.json_values import sort_key, to_json


@lru_cache(maxsize=4096, typed=True)
def _json_order(value: object) -> tuple[Any, ...]:
    return sort_key(to_json(value))


def _compare(first: Any, second: Any) -> int:
    """Return -1, 0 or 1, as the JSON forms of two values compare.

    The successors of a state differ in few of their parts, and converting all other parts to JSON
    would take most of the time of a walk. So only the first parts that differ are converted.
    """
    for first_part, second_part in _corresponding_parts(first, second):
        if first_part != second_part:
            return _compare(first_part, second_part)
    first_key = _json_order(first)
    second_key = _json_order(second)
    if first_key == second_key:
        return 0
    return -1 if first_key < second_key else 1


def _corresponding_parts(first: Any, second: Any) -> Iterable[tuple[Any, Any]]:
    """Pair the parts of two values of the same shape, in the order of their JSON forms."""
    if type(first) is not type(second):
        return ()
    if isinstance(first, tuple):
        return zip(first, second, strict=False)
    if is_dataclass(first):
        names = (field.name for field in fields(first))
        return ((getattr(first, name), getattr(second, name)) for name in names)
    if isinstance(first, Mapping) and first.keys() == second.keys():
        changed = [key for key in first if first[key] != second[key]]
        return ((first[key], second[key]) for key in sorted(changed, key=_json_order))
    return ()


state_order = cmp_to_key(_compare)
