"""Each stand-in gives the result and the effect of its original, or else raises an exception."""

import math
import re
from collections.abc import Callable, Iterator
from copy import deepcopy
from itertools import product
from types import FunctionType
from typing import Any

import pytest
from frozendict import frozendict

from paxiom.model_check.explore.transition_systems.columns import stand_ins
from support.helpers.lanes import spelled

RAISES = "raises"
CONTENTS: list[Any] = [(), (1, 2), (2, True, 1, 1.0, 0)]
ARGUMENTS: list[Any] = [
    *(None, 0, True, 1.0, 2, math.nan, "ba", abs, (), (2, 0, -2), [1.0, 3, True], {True, 3, 4}),
    *({2: "x", True: "y"}, [(1.0, "x"), (3, "y")], [(1,), (0, 2)], [0.1] * 10, [[1], [2]]),
    max,
    iter([True, 2, 0]),
    iter([(2, "x"), (5, "y")]),
]
KEYWORDS: list[dict[str, Any]] = [
    *({}, {"key": abs}, {"key": None, "default": 7}, {"key": abs, "reverse": True}),
    *({"start": True}, {"default": None}),
]
METHODS = [
    pytest.param(kind, name, id=f"{kind.__module__}.{kind.__name__}.{name}")
    for kind, methods in stand_ins.METHODS.items()
    for name, method in methods.items()
    if isinstance(method, FunctionType)
]


def outcome(function: Callable[..., Any], arguments: tuple[Any, ...], **keywords: Any) -> str:
    """Return the result of a call, and its arguments. The evaluator uses no iterator twice."""
    arguments = tuple(map(deepcopy, arguments))
    try:
        result = function(*arguments, **keywords)
        items = ("iterator", *result) if isinstance(result, Iterator) else result
        return re.sub("0x[0-9a-f]+", "", spelled([items, *arguments]))
    except Exception:  # noqa: BLE001 - any exception makes the evaluator give up
        return RAISES


def is_compared(stand_in: Any, original: Any, arguments: tuple[Any, ...], **keywords: Any) -> bool:
    found = outcome(stand_in, arguments, **keywords)
    if found != RAISES:
        assert found == outcome(original, arguments, **keywords), (arguments, keywords)
    return found != RAISES


def argument_lists() -> Iterator[tuple[Any, ...]]:
    return (arguments for length in range(3) for arguments in product(ARGUMENTS, repeat=length))


@pytest.mark.parametrize("original", stand_ins.FUNCTIONS, ids=lambda original: original.__name__)
def test_a_function_agrees_with_its_original(original: Any) -> None:
    stand_in = stand_ins.FUNCTIONS[original]
    calls = product(argument_lists(), KEYWORDS)
    assert sum(is_compared(stand_in, original, given, **named) for given, named in calls) >= 4


@pytest.mark.parametrize(("kind", "name"), METHODS)
def test_a_method_agrees_with_its_original(kind: Any, name: str) -> None:
    is_mapping = issubclass(kind, dict | frozendict)
    owners = [kind(dict.fromkeys(items, "v") if is_mapping else items) for items in CONTENTS]
    stand_in, original = stand_ins.METHODS[kind][name], getattr(kind, name)
    calls = product(owners, argument_lists())
    assert sum(is_compared(stand_in, original, (owner, *given)) for owner, given in calls) >= 3
