"""Shares equal values within one model, and sorts values regardless of the hash seed.

A search meets the same local state or message millions of times, and hashing or comparing a large
value is slow. To *intern* a value is to replace it by the first equal value that was seen, so that
Python can compare the two by identity.

A search must also visit its states in the same order on every machine, although the order of a set
changes with the hash seed. :func:`in_order` therefore sorts values of any kind.

Nothing in this module changes what a step means.
"""

from collections.abc import Callable, Hashable, Iterable
from functools import partial, update_wrapper
from typing import Any

from paxiom.impl.protocol import Step
from paxiom.model_check.base.json_values import sort_key, to_json
from paxiom.model_check.model.environment import Status
from paxiom.model_check.model.model import Cache, Model
from paxiom.model_check.semantics.declarations import LocalState

_CANONICAL = Cache[Hashable, Any]()
_SORT_KEYS = Cache[object, tuple[Any, ...]]()
_LOCAL_STATES = Cache[tuple[int, ...], LocalState]()


def memoized[*Arguments, Value: Hashable](
    generate: Callable[[Model, *Arguments], Iterable[Value]],
) -> Callable[[Model, *Arguments], tuple[Value, ...]]:
    """Decorate a generator function to cache its results per model and arguments."""
    cache = Cache[Hashable, tuple[Value, ...]]()

    def find(model: Model, *arguments: *Arguments) -> tuple[Value, ...]:
        cached = cache.of(model)
        if (found := cached.get(arguments)) is None:
            found = cached[arguments] = tuple(generate(model, *arguments))
        return found

    update_wrapper(find, generate)
    return find


def canonical[Value: Hashable](model: Model, value: Value) -> Value:
    """Intern a part of a global state: return the first value seen that equals it.

    Explorers compare global states very often, and comparing an object with itself takes constant
    time.
    """
    first: Value = _CANONICAL.of(model).setdefault(value, value)
    return first


def local_state(
    model: Model, status: Status, state: Hashable, disk: Hashable, applied: int, role: int
) -> LocalState:
    """Return the same object for the same interned parts, so that it is hashed only once."""
    # The cache is keyed by id(). Each entry holds a reference to its parts, so the ids stay valid.
    cache = _LOCAL_STATES.of(model)
    key = id(status), id(state), id(disk), applied, role
    if key not in cache:
        cache[key] = LocalState(status, state, disk, applied, role)
    return cache[key]


def known_locals(model: Model) -> list[LocalState]:
    """Return the local states that a search has met, the earliest first."""
    return list(_LOCAL_STATES.of(model).values())


def in_order[Value: Hashable](model: Model, values: Iterable[Value]) -> list[Value]:
    """Sort values of any kind in an order that does not depend on the hash seed."""
    return sorted(values, key=partial(_sort_key, model))


def sorted_alternatives(model: Model, steps: Iterable[Step[Any]]) -> list[Step[Any]]:
    """Sort the steps that a handler offers, so that a trace can refer to one by its number."""

    def key(step: Step[Any]) -> tuple[object, ...]:
        effects = [_sort_key(model, effect) for effect in step.effects]
        # The order of the effects may be the order of a set, so it only breaks ties.
        return _sort_key(model, step.state), sorted(effects), effects

    return sorted(steps, key=key)


def _sort_key(model: Model, value: object) -> tuple[Any, ...]:
    cache = _SORT_KEYS.of(model)
    key = cache.get(value)
    if key is None:
        key = sort_key(to_json(value))
        cache[value] = key
    return key
