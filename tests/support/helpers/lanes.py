"""Compares the evaluator of columns with plain calls, in every lane."""

import linecache
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from dataclasses import fields, is_dataclass
from itertools import count
from typing import Any

from paxiom.model_check.explore.transition_systems.code_arrays import as_array
from paxiom.model_check.explore.transition_systems.codes import MAPPINGS, Codes, record_fields
from paxiom.model_check.explore.transition_systems.columns.blocks import Block
from paxiom.model_check.explore.transition_systems.columns.evaluator import Evaluator
from paxiom.model_check.explore.transition_systems.columns.values import (
    Collection,
    Column,
    NotFollowed,
    Record,
)
from paxiom.model_check.semantics.values import difference

WORK = 300_000
ASKED: set[tuple[Any, ...]] = set()
_numbers = count()


def asked(*operands: Any) -> None:
    """Note that some code of the user's has run with these numbers and strings."""
    ASKED.add(operands)


def defined(source: str, scope: Mapping[str, Any]) -> dict[str, Any]:
    """Run source text so that its functions can be followed, and return its variables."""
    name = f"<program {next(_numbers)}>"
    linecache.cache[name] = len(source), None, source.splitlines(keepends=True), name
    variables = dict(scope)
    exec(compile(source, name, "exec", dont_inherit=True), variables)  # noqa: S102
    return variables


def spelled(value: Any) -> str:
    """Return a ``repr`` that shows every order, except that of a set or a frozendict."""
    kind = type(value)
    if is_dataclass(kind):
        parts = [spelled(getattr(value, field.name)) for field in fields(kind)]
    elif isinstance(value, Mapping):
        parts = [f"{spelled(key)}: {spelled(part)}" for key, part in value.items()]
    elif isinstance(value, tuple | list | set | frozenset):
        parts = list(map(spelled, value))
    else:
        return repr(value)
    if kind in (set, frozenset, *MAPPINGS):
        parts.sort()
    return f"{kind.__name__}({', '.join(parts)})"


def in_lane(value: Any, lane: int) -> Any:
    """Build the real object that a value has in one lane, without the evaluator's help."""
    if type(value) is Column:
        (shape,) = (shape for lanes, shape in value.cases if lanes >> lane & 1)
        return in_lane(shape, lane)
    if type(value) is Record:
        parts = [in_lane(part, lane) for part in value.parts]
        if issubclass(value.kind, tuple):
            return tuple.__new__(value.kind, parts)
        record = object.__new__(value.kind)
        for name, part in zip(record_fields(value.kind) or (), parts, strict=True):
            object.__setattr__(record, name, part)
        return record
    if type(value) is not Collection:
        return value
    entries = [entry for entry in value.entries if entry.lanes >> lane & 1]
    if value.kind is list:
        return [in_lane(entry.value, lane) for entry in entries]
    mapping = {entry.key: in_lane(entry.value, lane) for entry in entries}
    assert len(mapping) == len(entries), "a lane has a key twice"
    if value.kind is type(mapping.keys()):
        return mapping.keys()
    return defaultdict(None, mapping) if value.kind is defaultdict else value.kind(mapping)


class Bench:
    """Some states, one in each lane. As in a search, one evaluator serves many functions."""

    def __init__(self, states: Iterable[Any], evaluator: Evaluator | None = None) -> None:
        states = list(states)
        self.evaluator = evaluator or Evaluator(())
        self._numbering = numbering = Codes(None, ())
        numbering.learn(states)
        codes = list(map(numbering.code_of, states))
        self._codes = as_array(codes, numbering.width)
        self.states = list(map(numbering.decode, codes))

    def follows(self, function: Callable[[Any], Any]) -> bool:
        """Return whether the evaluator has a result, which must be that of Python in each lane.

        Even if it gives up, it must have :func:`asked` for nothing that plain calls do not.
        """
        ASKED.clear()
        self.evaluator.limit_memory()
        block = Block(self._numbering, self._codes, self.evaluator)
        self.evaluator.begin(WORK, set())
        results = []
        with suppress(NotFollowed, Exception):
            results.append(self.evaluator.follow(function, [block.value], block.lanes))
        if by_columns := set(ASKED):
            ASKED.clear()
            for state in self.states:
                with suppress(Exception):
                    function(state)
            assert not by_columns - ASKED, f"Python never asks for {min(by_columns - ASKED)}"
        if not results:
            return False
        for lane, state in enumerate(self.states):
            found = in_lane(results[0], lane)
            try:
                expected = function(state)
            except Exception as error:
                raise AssertionError(f"Python raises {error!r} for {state}") from error
            if spelled(found) != spelled(expected) or difference(found, expected):
                raise AssertionError(f"{found!r} in place of {expected!r} for {state}")
        return True
