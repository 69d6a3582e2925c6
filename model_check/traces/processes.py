"""Infers which process takes each step of a transition system, so that a trace can have lanes.

A transition system declares no processes, but most of its actions name one, as ``mkdir(c1)`` does.
The values of a parameter are taken to be processes if each has its own part of the state: they are
the keys of a mapping, or the indexes of a tuple. If no parameter is like that, any names will do.

``put(client, key)`` may have two such parameters. The one that more actions have is the process, or
else the first, and the other is data in all actions. So is a parameter that few actions have. In
``deliver(source, to)``, both are processes, so the step belongs to the one whose part of the state
changes.
"""

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Mapping
from dataclasses import fields, is_dataclass
from enum import Enum
from typing import Any

from paxiom.model_check.base.json_values import Change, short, to_json
from paxiom.model_check.model.model import kind_name
from paxiom.model_check.traces.lanes import NO_PROCESS

Domain = frozenset[Hashable]
FEW = 3  # values are data if other processes have this many times their actions


class Processes:
    """The parameters of each action whose values are processes."""

    def __init__(self, instances: Iterable[Any], state: object) -> None:
        domains: dict[str, dict[str, set[Hashable]]] = defaultdict(lambda: defaultdict(set))
        for instance in instances:
            for parameter in instance.__match_args__:
                domains[kind_name(instance)][parameter].update(_values(instance, parameter))
        by_action = [list(map(frozenset, parameters.values())) for parameters in domains.values()]
        chosen = _without_data(_candidates(by_action, list(_indexes_in(state))), by_action)
        self._parameters = {
            action: [name for name, values in parameters.items() if frozenset(values) in chosen]
            for action, parameters in domains.items()
        }

    def of(self, instance: Any, changes: list[Change]) -> str | None:
        """Name the process that takes an action instance with these changes, if that is clear."""
        names = {}
        for parameter in self._parameters.get(kind_name(instance), ()):
            for value in _values(instance, parameter):
                text = short(to_json(value))
                name = repr(text) if text == NO_PROCESS else text
                # Reader 0 is not writer 0.
                names[text] = f"{parameter}={text}" if type(value) is int else name
        if len(names) > 1:
            paths = "".join(change["path"] for change in changes)
            names = {text: name for text, name in names.items() if f"[{text}]" in paths}
        return next(iter(names.values())) if len(names) == 1 else None


def _values(instance: Any, parameter: str) -> tuple[Hashable, ...]:
    """Return the value of a parameter, or its items: it may be a pair of processes."""
    value = getattr(instance, parameter)
    return value if type(value) is tuple else (value,)


def _candidates(by_action: list[list[Domain]], indexes: list[Domain]) -> set[Domain]:
    domains = {domain for action in by_action for domain in action}
    names = {domain for domain in domains if all(isinstance(name, str | Enum) for name in domain)}
    # A few small numbers are part of many an index by accident.
    known = {index for index in indexes if index in domains or any(name <= index for name in names)}
    return {domain for domain in domains if any(domain <= index for index in known)} or names


def _without_data(candidates: set[Domain], by_action: list[list[Domain]]) -> set[Domain]:
    """Drop the candidates that some action has beside a likelier one."""

    def actions_with(domain: Domain) -> int:
        return sum(any(domain & other for other in action) for action in by_action)

    most = max(map(actions_with, candidates), default=0)
    data = {domain for domain in candidates if FEW * actions_with(domain) <= most}
    for action in by_action:
        rivals = [domain for domain in action if domain in candidates]
        best = max(rivals, key=actions_with, default=frozenset())
        data |= {domain for domain in rivals if not domain & best}
    return candidates - data


def _indexes_in(value: Any) -> Iterator[Domain]:
    """Yield the keys of each mapping in a state, and the indexes of each tuple."""
    parts: Iterable[Any] = ()
    if is_dataclass(value):
        parts = (getattr(value, field.name) for field in fields(value))
    elif isinstance(value, Mapping):
        yield frozenset(value)
        parts = value.values()
    elif isinstance(value, tuple):
        if not hasattr(value, "_fields"):
            yield frozenset(range(len(value)))
        parts = value
    for part in parts:
        yield from _indexes_in(part)
