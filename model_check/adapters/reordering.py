"""Give the sets and dicts of a live node the order of the current rotation, even for C code.

See :mod:`..purity.iteration_order` for the rotations, and for the sets that a function builds.
"""

from collections import OrderedDict
from collections.abc import Iterable, Iterator
from typing import Any

from paxiom.model_check.semantics.purity.iteration_order import (
    rotate_argument,
    rotated_members,
    rotation,
)


class _Reordered:
    def __iter__(self: Any) -> Iterator[Any]:
        yield from rotated_members({*STANDS_FOR[type(self)].__iter__(self)})

    def __repr__(self: Any) -> str:
        plain = repr(STANDS_FOR[type(self)]([None]) if self else STANDS_FOR[type(self)]())
        return plain.replace("None", ", ".join(map(repr, self)))


STAND_INS = {kind: type(kind.__name__, (_Reordered, kind), {}) for kind in (set, frozenset)}
STANDS_FOR: dict[type, Any] = {stand_in: kind for kind, stand_in in STAND_INS.items()}


def reorder(objects: Iterable[Any], *, sets: bool) -> None:
    """Rotate the dicts among mutable ``objects``, if their order is not part of the state.

    With ``sets``, also put a stand-in in place of each set that is a value or an attribute.
    """
    made, rotation.collections = dict[int, Any](), 0
    for each in objects:
        is_dict = isinstance(each, dict) and not isinstance(each, OrderedDict)
        if rotation.dicts and is_dict and len(each) > 1:
            items = rotate_argument([*dict.items(each)])
            dict.clear(each)
            dict.update(each, items)
        values = each if is_dict else getattr(each, "__dict__", {})
        for key, value in dict.items(values) if sets else ():
            if type(value) in STAND_INS and len(value) > 1:
                stand_in, _ = made.setdefault(id(value), (STAND_INS[type(value)](value), value))
                dict.__setitem__(values, key, stand_in)
