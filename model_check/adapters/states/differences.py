"""Say how two results of an event differ, in the names of the node's attributes."""

from collections.abc import Iterable, Mapping
from dataclasses import fields, is_dataclass
from typing import Any

from paxiom.impl.protocol import Step
from paxiom.model_check.base.json_values import changes, short, to_json
from paxiom.model_check.semantics.purity.calls import Raised, describe_error


def difference(actual: Any, expected: Any) -> str | None:
    """Describe how two results of an event differ, if they do."""
    if actual == expected:
        return None
    if isinstance(actual, Raised) or isinstance(expected, Raised):
        return f"it {_ending(actual)}, but in the search it {_ending(expected)}"
    if not isinstance(actual, Step):
        return _value_difference(actual, expected, "timers()")
    if actual.state != expected.state:
        return _value_difference(actual.state, expected.state, "")
    return _value_difference(actual.effects, expected.effects, "effects")


def _ending(result: object) -> str:
    return f"raises {describe_error(result.error)}" if isinstance(result, Raised) else "returns"


def _value_difference(new: Any, old: Any, root: str) -> str:
    """Describe the first difference between two frozen values, whose paths begin with ``root``."""
    if visible := changes(to_json(old), to_json(new), root):
        return _describe_change(visible[0])
    path = _innermost_difference(new, old, root) or "the node"
    if path.startswith("waiting"):
        return "a timer, or a variable of a suspended task or thread, differs"
    return f"the order of a dict, or the class of a collection, differs at {path}"


def _describe_change(change: Mapping[str, Any]) -> str:
    path = change["path"] or "the node"
    if "added" in change:
        extra = short(change["added"])
        missing = short(change["removed"])
        return f"{path} has {extra} where the search has {missing}"
    after = short(change.get("after", "absent"))
    before = short(change.get("before", "absent"))
    return f"{path} is {after}, but the search has {before}"


def _innermost_difference(new: Any, old: Any, path: str) -> str:
    """Locate a difference between two frozen values that their JSON forms do not show."""
    parts: Iterable[tuple[str, Any, Any]] = ()
    if type(new) is not type(old):
        return path
    if is_dataclass(new):
        names = (field.name for field in fields(new))
        parts = ((f".{name}", getattr(new, name), getattr(old, name)) for name in names)
    elif isinstance(new, dict) and list(new) == list(old):
        parts = ((f"[{short(to_json(key))}]", new[key], old[key]) for key in new)
    elif isinstance(new, tuple):
        parts = ((f"[{n}]", *pair) for n, pair in enumerate(zip(new, old, strict=False)))
    for step, one, other in parts:
        if one != other:
            return _innermost_difference(one, other, (path + step).lstrip("."))
    return path
