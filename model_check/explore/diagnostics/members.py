"""Finds the members of a user's classes that are meant to have an effect, but that no code reads.

In ``class VotesTwice(Election): def may_vot(...)``, the rule is called ``may_vote``, so a check of
that class is a check of ``Election``. But a class may also have members for a server or for tests,
whose code no check sees. So a member that the model never reads is a finding only if it shows that
it was meant for the model. If it merely could have been, it is a warning.
"""

import ast
import re
from collections.abc import Collection, Iterable, Iterator
from dataclasses import fields, is_dataclass
from functools import cache
from inspect import getattr_static, isabstract, isfunction, isgeneratorfunction, unwrap
from typing import Any, NamedTuple, TypeGuard

from paxiom.impl.hints import own_annotations, signature
from paxiom.impl.protocol import Protocol
from paxiom.impl.transition_system import TransitionSystem, actions_of
from paxiom.model_check.base.errors import suggestion
from paxiom.model_check.explore.diagnostics.sources import (
    folded,
    further_trees,
    misspelt_word,
    name_read_by,
    nearest_trees,
    nodes_in,
    text_of,
)
from paxiom.model_check.model.caveats import Caveat, Finding
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.source import function_of, is_layer_class, is_ours, layers
from paxiom.model_check.semantics.adapter import Adapter
from paxiom.model_check.semantics.purity.hidden_state import dependencies_of
from paxiom.model_check.semantics.purity.user_code import definition, is_user_defined
from paxiom.model_check.semantics.values import field_names, is_generated
from paxiom.spec.mentions import names_in

WORD_ENDINGS = "er", "r", "ed", "d", "ing"
PLAIN_DECORATORS = {
    *("property", "cached_property", "staticmethod", "classmethod"),
    *("override", "equivalent", "cache", "lru_cache"),
}
LOOKUPS = {"getattr", "attrgetter", "methodcaller", "vars", "__dict__", "asdict", "astuple"}


def unused_members(model: Model, parameters: Collection[str]) -> Iterator[Caveat]:
    """Yield the members of the user's classes that may be meant to change a rule, but cannot.

    ``parameters`` are those that the model function reads only once, perhaps to set a field.
    """
    words = cache(lambda: _words_in([*nearest_trees(model), *further_trees(model)]))
    for kind, changed in dict(_classes_of(model)).items():
        own = list(filter(is_user_defined, kind.__mro__))
        base = next((parent for parent in kind.__mro__ if parent not in own), object)
        is_variant = own and is_ours(base) and is_dataclass(base) and _is_complete(base)
        if is_variant and all(map(_is_empty, own)):
            problem = f"{kind.__name__} is empty, so this is a check of {base.__name__} itself"
            yield Caveat(f"empty {kind.__name__}", problem)
        read = {
            other
            for owner in own
            for name, member in vars(owner).items()
            # A misspelt override may mention its own name, in a call of super().
            if _is_written(member)
            for other in names_in(member) - {name}
        }
        for owner in own:
            for name, grade, problem in _suspects(owner, kind, changed, parameters):
                is_read = name in read or _is_named(name, kind, words())
                if not (is_read or _is_read_without_source(name, model)):
                    label = f"{owner.__name__}.{name}"
                    yield grade(f"unused {label}", f"{label} {problem}")


def _classes_of(model: Model) -> Iterator[tuple[type, set[str]]]:
    """Yield the classes of the protocol's layers, and those of the existing code that they run.

    Each comes with the fields whose values are not their defaults.
    """
    for phase in model.phases:
        for layer in layers(phase.protocol):
            declared = fields(layer) if is_dataclass(layer) else ()
            given = (item for item in declared if getattr(layer, item.name, ()) is not item.default)
            yield type(layer), {item.name for item in given}
            if isinstance(layer, Adapter):
                values = vars(layer).values()
                yield from ((value, set()) for value in values if isinstance(value, type))


def _is_empty(kind: type) -> bool:
    """Whether the user has written no member in the body of a class."""
    return not any(
        not name.startswith("_") or (is_user_defined(member) and _is_written(member))
        for name, member in vars(kind).items()
    )


def _is_complete(kind: Any) -> bool:
    return is_layer_class(kind) and not isabstract(kind)


def _suspects(
    owner: Any, kind: Any, changed: set[str], parameters: Collection[str]
) -> Iterator[tuple[str, type[Caveat], str]]:
    """Yield the members of ``owner`` that get a caveat if no code reads them, with that caveat."""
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
        is_field = name in declared and issubclass(kind, Protocol)
        if name in actions:
            continue
        if name in inherited:
            originals = (
                parent for parent in others if name in (*dir(parent), *own_annotations(parent))
            )
            if issubclass(kind, Protocol) and all(map(is_user_defined, originals)):
                yield name, Caveat, "is an override that the model never reads"
            continue
        similar = _like(name, member, kind, inherited - members.keys())
        hint = suggestion(name, similar)
        noun = "method" if isfunction(function_of(member)) else "attribute"
        overrides_nothing = f"overrides no {noun} of {base.__name__}{hint}"
        if misspelt_word(name, similar) or _says_that_it_overrides(name, member):
            yield name, Finding, overrides_nothing
        elif is_system and isgeneratorfunction(member):
            grade = Finding if _is_like_an_action(member, kind) else Caveat
            yield name, grade, "has no @action, and the model never calls it"
        elif is_field and name in parameters:
            yield name, Finding, f"is never read, so the parameter {name} has no effect"
        elif hint or changes_nothing:
            yield name, Caveat, overrides_nothing
        elif is_field and name in changed:
            yield name, Caveat, "is a field that the model sets, but never reads"


def _like(name: str, member: object, kind: type, inherited: set[str]) -> list[str]:
    """Return the inherited names that a member could stand in for.

    A longer word, as ``sender`` is of ``send``, is no typo.
    """
    return [
        other
        for other in sorted(inherited)
        if other.startswith("_") == name.startswith("_") and not other.endswith("__")
        if not (name.startswith(other) and name.removeprefix(other) in WORD_ENDINGS)
        if _fits(member, getattr_static(kind, other, None))
    ]


def _fits(member: object, original: object) -> bool:
    """Whether both are data, or both are methods that take the same number of arguments."""
    if not (isfunction(member) and isfunction(original)):
        return _is_method(member) == _is_method(original)
    try:
        signature(member).bind(*range(unwrap(original).__code__.co_argcount))
    except TypeError:
        return False
    return True


def _is_method(member: object) -> bool:
    return callable(member) or isinstance(member, classmethod)


def _says_that_it_overrides(name: str, member: object) -> bool:
    """Whether a member has ``@override``, or reads its own name from ``super()``."""
    return hasattr(function_of(member), "__override__") or {"super", name} <= names_in(member)


def _is_like_an_action(generator: Any, system: Any) -> bool:
    """Whether a public generator takes a state, under the name that an action uses for it."""

    def state_of(method: Any) -> list[str]:
        return [name.strip("_") for name in list(signature(method).parameters)[1:2]]

    states = [state_of(action.method) for action in system.actions.values()]
    is_public = not generator.__name__.startswith("_")
    return is_public and (state_of(generator) in states or not states)


def _is_written(member: object) -> bool:
    """Whether a member is no method that a dataclass has generated, which mentions each field."""
    return not (isfunction(member) and is_generated(unwrap(member)))


def _is_read_without_source(name: str, model: Model) -> bool:
    """Whether a function whose source is missing reads a name, or may look it up."""
    return any(
        not names_in(function).isdisjoint({name, *LOOKUPS})
        for function in dependencies_of(model).functions
        if _is_written(function) and not definition(function.__code__)
    )


class _Words(NamedTuple):
    """The members that some code reads, its other names, and its strings.

    ``matched`` has the classes whose fields a pattern reads by position, as ``case Queue(size)``.
    """

    members: set[str]
    names: set[str]
    strings: set[str]
    matched: set[str]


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
    patterns = (node for node in nodes if isinstance(node, ast.MatchClass) and node.patterns)
    matched = _names_in(pattern.cls for pattern in patterns)
    return _Words(members, _names_in(nodes), set(filter(None, map(text_of, nodes))), matched)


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
    members, names, strings, matched = words
    owners = (base for base in kind.__mro__ if base.__name__ in matched)
    if name in members or any(name in getattr(base, "__match_args__", ()) for base in owners):
        return True
    if LOOKUPS.isdisjoint(names) and is_layer_class(kind):
        return False
    known = {"", *map(folded, names | strings)}
    prefixes = (re.split("[{%]", text)[0] for text in strings)
    rests = (name.removeprefix(prefix) for prefix in prefixes if prefix and name.startswith(prefix))
    return any(folded(rest) in known for rest in rests)
