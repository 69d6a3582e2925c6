"""Workloads: the operations that clients invoke during a test."""

from collections.abc import Iterator
from dataclasses import fields, is_dataclass
from enum import Enum
from itertools import count
from random import Random
from types import NoneType
from typing import Any, Literal, Union, get_args, get_origin

from paxiom.impl.hints import type_hints
from paxiom.impl.runtime.cluster import hints_of
from paxiom.impl.service import Service
from paxiom.impl.services.kv import Cas, Delete, Get, KeyValueStore, Put
from paxiom.model_check.base.errors import UserError

EXAMPLES: dict[Any, tuple[Any, ...]] = {
    str: ("a", "b", "c"),
    int: (1, 2, 3),
    float: (0.5, 1.5),
    bool: (False, True),
    NoneType: (None,),
}
KEYS = tuple(f"k{number}" for number in range(10))


def kv_calls(random: Random) -> Iterator[Any]:
    """Generate operations for the key-value store, with a unique value for each write."""
    written: dict[str, str] = {}
    for number in count():
        key = random.choice(KEYS)
        value = f"v{number}"
        (kind,) = random.choices([Get, Put, Cas, Delete], weights=[50, 30, 18, 2])
        if kind in (Put, Cas):
            old = written.get(key)
            written[key] = value
            yield Put(key, value) if kind is Put else Cas(key, old, value)
        else:
            yield kind(key)


def calls_of(service: Service, random: Random) -> Iterator[Any]:
    """Generate operations for any service, from the type hints of ``apply``."""
    if isinstance(service, KeyValueStore):
        yield from kv_calls(random)
    operation, *_ = hints_of(service)
    while True:
        yield example_of(operation, random)


def example_of(hint: Any, random: Random) -> Any:
    """Return a value of type ``hint`` from a small domain, so that operations conflict."""
    if get_origin(hint) in (Union, Literal):
        chosen = random.choice(get_args(hint))
        return chosen if get_origin(hint) is Literal else example_of(chosen, random)
    if hint in EXAMPLES:
        return random.choice(EXAMPLES[hint])
    if isinstance(hint, type) and issubclass(hint, Enum):
        return random.choice(list(hint))
    if is_dataclass(hint) and isinstance(hint, type):
        hints = type_hints(hint)
        return hint(**{field.name: example_of(hints[field.name], random) for field in fields(hint)})
    raise UserError(
        f"cannot generate operations: {hint} is not a number, string, enum or dataclass of these"
    )
