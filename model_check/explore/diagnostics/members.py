"""Finds the members of a user's classes that are meant to have an effect, but that no code reads.

In ``class VotesTwice(Election): def may_vot(...)``, the rule is called ``may_vote``, so a check of
that class is a check of ``Election``. A class may also have spare helpers, which are harmless. So a
member is first a *suspect* for what it looks like, and then a finding if no code reads its name.
"""

import ast
import re
from collections.abc import Iterable, Iterator
from dataclasses import is_dataclass
from functools import cache
from inspect import isabstract, isfunction, isgeneratorfunction, unwrap
from typing import Any, NamedTuple, TypeGuard

from paxiom.impl.hints import own_annotations
from paxiom.impl.protocol import Protocol
from paxiom.impl.transition_system import TransitionSystem, actions_of
from paxiom.model_check.base.errors import suggestion
from paxiom.model_check.explore.diagnostics.sources import (
    further_trees,
    name_read_by,
    nearest_trees,
    nodes_in,
    text_of,
)
from paxiom.model_check.model.caveats import Finding
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.source import function_of, is_layer_class, is_ours, layers
from paxiom.model_check.semantics.adapter import Adapter
from paxiom.model_check.semantics.purity.user_code import GENERATED, is_user_defined
from paxiom.model_check.semantics.values import field_names
from paxiom.spec.logic.usage import names_in

WORD_ENDINGS = "er", "r", "ed", "d", "ing"
PLAIN_DECORATORS = {
    *("property", "cached_property", "staticmethod", "classmethod"),
    *("override", "equivalent", "cache", "lru_cache"),
}
LOOKUPS = {"getattr", "attrgetter", "methodcaller", "vars", "__dict__", "asdict", "astuple"}


def unused_members(model: Model) -> Iterator[Finding]:
    """Yield the members of the user's classes that are meant to change a rule, but cannot."""
    words = cache(lambda: _words_in([*nearest_trees(model), *further_trees(model)]))
    for kind in dict.fromkeys(_classes_of(model)):
        own = list(filter(is_user_defined, kind.__mro__))
        base = next((parent for parent in kind.__mro__ if parent not in own), object)
        is_variant = own and is_ours(base) and is_dataclass(base) and _is_complete(base)
        if is_variant and all(map(_is_empty, own)):
            problem = f"{kind.__name__} is empty, so this is a check of {base.__name__} itself"
            yield Finding(f"empty {kind.__name__}", problem)
        read = {
            other
            for owner in own
            for name, member in vars(owner).items()
            # A misspelt override may mention its own name, in a call of super().
            if _is_written(member)
            for other in names_in(member) - {name}
        }
        for owner in own:
            for name, problem in _suspects(owner, kind):
                if name not in read and not _is_named(name, kind, words()):
                    yield Finding(f"unused {owner.__name__}.{name}", problem)


def _classes_of(model: Model) -> Iterator[type]:
    """Yield the classes of the protocol's layers, and those of the existing code that they run."""
    for phase in model.phases:
        for layer in layers(phase.protocol):
            yield type(layer)
            if isinstance(layer, Adapter):
                values = vars(layer).values()
                yield from (value for value in values if isinstance(value, type))


def _is_empty(kind: type) -> bool:
    """Whether the user has written no member in the body of a class."""
    return not any(
        not name.startswith("_") or (is_user_defined(member) and _is_written(member))
        for name, member in vars(kind).items()
    )


def _is_complete(kind: Any) -> bool:
    return is_layer_class(kind) and not isabstract(kind)


def _suspects(owner: Any, kind: Any) -> Iterator[tuple[str, str]]:
    """Yield the members of ``owner`` that are mistakes if no code reads them, with the problem."""
    others = [parent for parent in kind.__mro__ if owner not in parent.__mro__]
    inherited = {name for parent in others for name in (*vars(parent), *own_annotations(parent))}
    is_system = issubclass(kind, TransitionSystem)
    actions = actions_of(kind) if is_system else {}
    declared = [name for name in own_annotations(owner) if name in field_names(owner)]
    members = {
        name: member
        for name, member in (dict.fromkeys(declared) | vars(owner)).items()
        if not name.startswith("_") or (isfunction(member) and not name.endswith("__"))
    }
    base = next(filter(_is_complete, [*owner.__mro__[1:], *others]), owner.__mro__[1])
    changes_nothing = _is_complete(base) and (inherited | set(actions)).isdisjoint(members)
    for name, member in members.items():
        label = f"{owner.__name__}.{name}"
        noun = "method" if isfunction(function_of(member)) else "attribute"
        if name in actions:
            continue
        if name in inherited:
            originals = (
                parent for parent in others if name in (*dir(parent), *own_annotations(parent))
            )
            if issubclass(kind, Protocol) and all(map(is_user_defined, originals)):
                yield name, f"{label} is an override that no code reads"
        elif (hint := _hint(name, inherited)) or changes_nothing:
            yield name, f"{label} overrides no {noun} of {base.__name__}{hint}"
        elif is_system and isgeneratorfunction(member):
            yield name, f"{label} has no @action, and no code calls it"
        elif name in declared and issubclass(kind, Protocol):
            yield name, f"{label} is a field that no code reads"


def _hint(name: str, inherited: set[str]) -> str:
    """Suggest the name that was meant. A longer word, as ``sender`` is of ``send``, is no typo."""
    is_private = name.startswith("_")
    candidates = [
        other
        for other in sorted(inherited)
        if other.startswith("_") == is_private and not other.endswith("__")
        if not (name.startswith(other) and name.removeprefix(other) in WORD_ENDINGS)
    ]
    return suggestion(name, candidates)


def _is_written(member: object) -> bool:
    """Whether a member is no method that a dataclass has generated, which mentions each field."""
    function = unwrap(member) if isfunction(member) else None
    return not (isfunction(function) and function.__code__.co_filename == GENERATED)


class _Words(NamedTuple):
    """The members that some code reads, its other names, and its strings."""

    members: set[str]
    names: set[str]
    strings: set[str]


def _words_in(trees: list[ast.Module]) -> _Words:
    """Collect the words of some files. A method that only mentions itself does not count."""
    nodes = {node for tree in trees for node in nodes_in(tree)}
    members = {node.name for node in nodes if _is_registered(node)}
    for node in list(nodes):
        if isinstance(node, ast.FunctionDef):
            nodes -= {inner for inner in nodes_in(node) if name_read_by(inner) == node.name}
        elif isinstance(node, ast.MatchClass):
            members.update(node.kwd_attrs)
        elif isinstance(node, ast.ClassDef):  # its body reads its members without self
            parts = (getattr(part, "decorator_list", [part]) for part in node.body)
            members.update(*(_names_in(nodes_in(item)) for items in parts for item in items))
    members |= _names_in(node for node in nodes if isinstance(node, ast.Attribute))
    return _Words(members, _names_in(nodes), set(filter(None, map(text_of, nodes))))


def _names_in(nodes: Iterable[ast.AST]) -> set[str]:
    return set(filter(None, map(name_read_by, nodes)))


def _is_registered(node: ast.AST) -> TypeGuard[ast.FunctionDef]:
    """Whether a decorator may store a method for others to call, as ``@receive.register`` does."""
    decorators = node.decorator_list if isinstance(node, ast.FunctionDef) else []
    names = (name_read_by(getattr(decorator, "func", decorator)) for decorator in decorators)
    return not PLAIN_DECORATORS.issuperset(names)


def _is_named(name: str, kind: type, words: _Words) -> bool:
    """Whether code reads a member of a class, or could look it up, as with ``f"on_{message}"``.

    A library may look up the methods of existing code, given only their names.
    """
    members, names, strings = words
    if name in members:
        return True
    if LOOKUPS.isdisjoint(names) and is_layer_class(kind):
        return False
    folded = {"", *map(_folded, names | strings)}
    prefixes = (re.split("[{%]", text)[0] for text in strings)
    rests = (name.removeprefix(prefix) for prefix in prefixes if prefix and name.startswith(prefix))
    return any(_folded(rest) in folded for rest in rests)


def _folded(word: str) -> str:
    return word.replace("_", "").lower()
