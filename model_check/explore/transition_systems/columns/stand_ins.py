"""Built-in functions and methods, written in the Python that the evaluator follows.

Each gives the result of the original, or else raises an exception, after which plain calls decide.
They are never called, except by the tests that compare them with the originals.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping
from functools import reduce
from itertools import accumulate, chain
from operator import add, index, itemgetter
from typing import Any

from paxiom.model_check.explore.transition_systems.codes import MAPPINGS

MISSING: Any = object()


def _any(items: Any, /) -> bool:
    for item in items:  # noqa: SIM110 - this is any()
        if item:
            return True
    return False


def _all(items: Any, /) -> bool:
    for item in items:  # noqa: SIM110 - this is all()
        if not item:
            return False
    return True


def commuting(items: Any, /) -> Any:
    """Mark items whose order has no effect if they are atoms of one class. This has a rule."""
    return items


def _sum(items: Any, /, start: Any = 0) -> Any:
    total = _exact(start)
    if type(start) is int:
        items = commuting(items)
    for item in items:
        total = _exact(total + item)
    return total


def _exact(total: Any) -> Any:
    if isinstance(total, (float, complex, str, bytes, bytearray)):
        raise TypeError  # sum() rounds floats better, and refuses strings
    return total


def _min(*arguments: Any, key: Any = None, default: Any = MISSING) -> Any:
    return _best(arguments, key, default, lambda rank, best: rank < best)


def _max(*arguments: Any, key: Any = None, default: Any = MISSING) -> Any:
    return _best(arguments, key, default, lambda rank, best: rank > best)


def _best(arguments: Any, key: Any, default: Any, is_better: Any) -> Any:
    if len(arguments) == 1:
        (arguments,) = arguments
        if key is None:
            arguments = commuting(arguments)
    elif default is not MISSING:
        raise TypeError
    best = default
    best_rank = MISSING
    for item in arguments:
        rank = item if key is None else key(item)
        if best_rank is MISSING or is_better(rank, best_rank):
            best = item
            best_rank = rank
    if best is MISSING:
        raise ValueError
    return best


def _sorted(iterable: Any, /, *, key: Any = None, reverse: bool = False) -> list[Any]:
    items = list(commuting(iterable) if key is None else iterable)
    return by_rank([(item if key is None else key(item), item) for item in items], reverse)


def by_rank(pairs: list[tuple[Any, Any]], reverse: Any) -> list[Any]:
    """Sort items, each of which comes after its rank. This function has a rule."""
    return [item for _, item in sorted(pairs, key=itemgetter(0), reverse=reverse)]


def _enumerate(iterable: Any, start: int = 0) -> Iterator[Any]:
    return _numbered(iter(iterable), index(start))


def _numbered(items: Any, number: int) -> Iterator[Any]:
    for item in items:
        yield number, item
        number += 1


def _map(function: Any, items: Any, /) -> Iterator[Any]:
    return (function(item) for item in items)


def _filter(function: Any, items: Any, /) -> Iterator[Any]:
    return (item for item in items if (item if function is None else function(item)))


def _chain(*iterables: Any) -> Iterator[Any]:
    return (item for iterable in iterables for item in iterable)


def _flattened(iterables: Any, /) -> Iterator[Any]:
    return (item for iterable in iterables for item in iterable)


def _accumulate(iterable: Any, func: Any = None) -> Iterator[Any]:
    return _running(iter(iterable), add if func is None else func)


def _running(items: Any, function: Any) -> Iterator[Any]:
    total = MISSING
    for item in items:
        total = item if total is MISSING else function(total, item)
        yield total


def _reduce(function: Any, items: Any, /, initial: Any = MISSING) -> Any:
    total = initial
    for item in items:
        total = item if total is MISSING else function(total, item)
    if total is MISSING:
        raise TypeError
    return total


def _counter(items: Any, /) -> Any:
    if isinstance(items, Mapping):
        raise TypeError
    counts: Any = Counter()
    for item in items:
        counts[item] += 1
    return counts


# --- methods -----------------------------------------------------------------------------------


def _count(items: Any, wanted: Any, /) -> int:
    return sum(wanted in (item,) for item in items)  # noqa: FURB171 - it tries 'is' first


def _extend(items: Any, more: Any, /) -> None:
    for item in more:
        items.append(item)


def _add_all(members: Any, /, *others: Any) -> None:
    for item in chain(*others):
        members.add(item)


def _remove(members: Any, member: Any, /) -> None:
    if member not in members:
        raise KeyError
    members.discard(member)


def _union(members: Any, /, *others: Any) -> Any:
    return members | set(chain(*others))


def _difference(members: Any, /, *others: Any) -> Any:
    return members - set(chain(*others))


def _intersection(members: Any, /, *others: Any) -> Any:
    common = members - set()
    for other in others:
        if isinstance(other, set | frozenset):
            common = common & set(other)  # a subclass may have its own &
        else:
            common = type(common)(_found_in(other, set(common)))
    return common


def _found_in(items: Any, wanted: set[Any]) -> Iterator[Any]:
    """Of equal members, Python keeps that of the iterable. It stops when it has found all."""
    for item in items:
        if item in wanted:
            yield item
            wanted.discard(item)
            if not wanted:
                return


def _isdisjoint(members: Any, other: Any, /) -> bool:
    return not any(item in members for item in other)


def _issubset(members: Any, other: Any, /) -> Any:
    is_set = isinstance(other, set | frozenset)
    return members <= (set(other) if is_set else _intersection(members, other))


def _issuperset(members: Any, other: Any, /) -> bool:
    return all(item in members for item in other)


def _copy(collection: Any, /) -> Any:
    return type(collection)(collection)


def _update(mapping: Any, other: Any, /) -> None:
    if iter(other) is other:  # a generator may read the entries that it has added
        for key, value in other:
            mapping[key] = value
    else:
        mapping |= dict(other)


def _pop(mapping: Any, key: Any, default: Any = MISSING, /) -> Any:
    if default is not MISSING and key not in mapping:
        return default
    value = mapping[key]
    del mapping[key]
    return value


def _setdefault(mapping: Any, key: Any, default: Any = None, /) -> Any:
    if key not in mapping:
        mapping[key] = default
    return mapping[key]


def _set(mapping: Any, key: Any, value: Any, /) -> Any:
    return mapping | {key: value}


def _delete(mapping: Any, key: Any, /) -> Any:
    rest = dict(mapping)
    del rest[key]
    return type(mapping)(rest)


FUNCTIONS: dict[Any, Any] = {
    any: _any,
    all: _all,
    sum: _sum,
    min: _min,
    max: _max,
    sorted: _sorted,
    enumerate: _enumerate,
    map: _map,
    filter: _filter,
    chain: _chain,
    chain.from_iterable: _flattened,
    accumulate: _accumulate,
    reduce: _reduce,
    Counter: _counter,
}
_OF_SETS = {
    "union": _union,
    "difference": _difference,
    "intersection": _intersection,
    "isdisjoint": _isdisjoint,
    "issubset": _issubset,
    "issuperset": _issuperset,
}
_OF_MAPPINGS = {"get": dict.get, "keys": dict.keys, "values": dict.values, "items": dict.items}
# The methods of each opened class. The built-in ones among them have rules: see rules.py.
METHODS: dict[Any, dict[str, Any]] = {
    tuple: {"count": _count},
    list: {
        "append": list.append,
        "insert": list.insert,
        "pop": list.pop,
        "extend": _extend,
        "count": _count,
        "copy": _copy,
    },
    frozenset: _OF_SETS,
    set: _OF_SETS
    | {
        "add": set.add,
        "discard": set.discard,
        "remove": _remove,
        "update": _add_all,
        "copy": _copy,
    },
    dict: _OF_MAPPINGS | {"update": _update, "pop": _pop, "setdefault": _setdefault, "copy": _copy},
    **dict.fromkeys((*MAPPINGS, Counter, defaultdict), _OF_MAPPINGS),
    MAPPINGS[0]: _OF_MAPPINGS | {"set": _set, "delete": _delete},
}
