"""Checks the fields that are annotated with a ``Literal`` or an enum, as ``TypeOK`` does in TLA+.

A misspelt label strands its process, and so hides the bugs that need that process. With
``pc: Literal["idle", "held"]``, a step that builds ``Client(pc="hled")`` counts as raising
TypeError instead. Every search, walk and replay already reports such a step, with its trace.

The annotation may be part of a union, or the type of the items, keys or values of a collection.
No other annotation is checked, since Python programs are often loose about those. A name that only
a type checker imports is imported here too. If that fails, its field is :func:`unchecked`.
"""

import sys
from annotationlib import Format, ForwardRef
from collections.abc import Iterator, Mapping
from collections.abc import Set as AbstractSet
from contextlib import suppress
from enum import Enum, EnumType
from functools import cache
from itertools import repeat
from types import NoneType, SimpleNamespace
from typing import Any, Final, Literal, NamedTuple, Union, get_args, get_origin

from paxiom.impl.hints import is_alias, own_annotations, type_hints, unaliased
from paxiom.model_check.base.errors import suggestion
from paxiom.model_check.semantics.purity.user_code import is_user_module
from paxiom.model_check.semantics.shapes import ATOMS, names_of, parts_of
from paxiom.model_check.semantics.typing_imports import hidden_values

MAX_DEPTH = 8  # of nested collections; an alias may be recursive
MAX_REMEMBERED = 4096


class _Type(NamedTuple):
    """What an annotation allows.

    Attributes:
        literals: The values in its ``Literal``.
        classes: Its other alternatives. Unless it has a ``Literal`` or an enum, that is ``object``.
        parts: If its collections have one shape, their types: of the keys and the values, of each
            position of a tuple, or of all items. None stands for a part that is not checked.
    """

    literals: tuple[Any, ...]
    classes: tuple[type, ...]
    parts: tuple[_Type | None, ...]

    def allows(self, value: object) -> bool:
        """Whether the value is allowed, whatever its parts are. True is not the literal 1."""
        if isinstance(value, self.classes) or any(
            value == literal and isinstance(value, bool) == isinstance(literal, bool)
            for literal in self.literals
        ):
            return True
        # A worker has copies of a script's classes, but an annotation may import the script itself.
        kind = type(value)
        return kind.__module__ == "__main__" and any(
            other.__module__ != "__main__" and other.__qualname__ == kind.__qualname__
            for other in self.classes
        )

    def typed_parts(self, value: object) -> Iterator[tuple[object, _Type | None]]:
        """Pair the parts of a collection with their types."""
        match self.parts, value:
            case (keys, values), Mapping():
                yield from zip(value, repeat(keys))
                yield from zip(value.values(), repeat(values))
            case (items,), tuple() | AbstractSet():
                yield from zip(value, repeat(items))
            case positions, tuple():
                yield from zip(value, positions, strict=False)
            case _:
                pass


# Values without an error at any depth, by id(). A state shares most parts with the one before it.
_WELL_TYPED: dict[int, object] = {}


def type_error(value: object) -> str:
    """Describe a field at any depth of a value that its annotation does not allow, if any."""
    errors: list[str] = []
    seen: dict[int, object] = {}
    parts: list[Any] = [value]
    for part in parts:  # the list grows; a value may be too deep for recursion
        kind: type = type(part)
        if kind in ATOMS or id(part) in _WELL_TYPED or id(part) in seen:
            continue
        seen[id(part)] = part
        names, types = _fields_of(kind)
        for name, declared in types.items():
            errors += _misfits(f"{kind.__name__}.{name}", getattr(part, name), declared)
        parts += [getattr(part, name, None) for name in names] if names else parts_of(part)
    if errors:
        return min(errors)  # the order of a set must not matter
    if len(_WELL_TYPED) > MAX_REMEMBERED:
        _WELL_TYPED.clear()
    seen.pop(id(value), None)  # a whole state seldom recurs, and may be large
    _WELL_TYPED.update(seen)
    return ""


def _misfits(field: str, value: object, declared: _Type | None, verb: str = "is") -> Iterator[str]:
    if declared is None:
        return
    if not declared.allows(value):
        allowed = [*map(repr, declared.literals), *map(_name_of, declared.classes)]
        labels = [literal for literal in declared.literals if isinstance(literal, str)]
        hint = suggestion(value, labels) if isinstance(value, str) else ""
        yield (
            f"TypeError: {field} {verb} {value!r}{hint}, but its annotation allows only "
            f"{', '.join(allowed)}"
        )
    for part, inner in declared.typed_parts(value):
        yield from _misfits(field, part, inner, "holds")


def _name_of(kind: type) -> str:
    return "None" if kind is NoneType else f"any {kind.__name__}"


# --- reading annotations -----------------------------------------------------------------------


_UNCHECKED: dict[type, dict[str, str]] = {}


def unchecked() -> Mapping[type, Mapping[str, str]]:
    """Return the classes so far whose fields have undefined annotations, with each field's text."""
    return _UNCHECKED


@cache
def _fields_of(kind: type) -> tuple[tuple[str, ...], dict[str, _Type]]:
    """Return the fields of a record's class, and the types of those that are checked."""
    names = names_of(kind) or getattr(kind, "__match_args__", ())  # a plain class may have these
    if not names or issubclass(kind, Enum):
        return (), {}
    types: dict[str, _Type | None] = {}
    for base in reversed(kind.__mro__):
        for name, annotation in own_annotations(base).items():
            hint = evaluated(annotation, base)
            types[name] = _type_of(hint, MAX_DEPTH)
            if name in names and (undefined := next(_references_in(hint), None)):
                text = undefined.evaluate(format=Format.STRING)
                _UNCHECKED.setdefault(base, {})[name] = str(text)
    return names, {name: declared for name in names if (declared := types.get(name))}


def evaluated(annotation: object, owner: type) -> object:
    """Resolve the strings in an annotation. What it cannot resolve becomes a ``ForwardRef``."""
    scope = {**vars(owner), **_variables_around(owner)}
    with suppress(Exception):
        holder = SimpleNamespace(__annotations__={"field": annotation})
        return _with_hidden_names(type_hints(holder, scope, allow_undefined=True)["field"], owner)
    return ForwardRef(str(annotation))


def _with_hidden_names(hint: Any, owner: type, enclosing: tuple[str, ...] = ()) -> object:
    """Replace each forward reference by its value, if a type checker could find that."""
    if not isinstance(hint, ForwardRef):
        parts = tuple(_with_hidden_names(part, owner, enclosing) for part in get_args(hint))
        if parts == get_args(hint):
            return hint
        return get_origin(hint)[parts if len(parts) > 1 else parts[0]]
    if hint.__forward_arg__ in enclosing:  # an alias is recursive
        return Any
    alias = getattr(hint, "__owner__", None)
    home: Any = alias if is_alias(alias) else owner
    variables = _variables_around(home)
    scope = {**vars(owner), **variables}
    if is_user_module(home.__module__):
        scope |= hidden_values(hint.__forward_arg__, variables)
    with suppress(Exception):
        value = unaliased(hint.evaluate(globals=variables, locals=scope))
        return _with_hidden_names(value, owner, (*enclosing, hint.__forward_arg__))
    return hint


def _variables_around(definition: Any) -> dict[str, Any]:
    return getattr(sys.modules.get(definition.__module__), "__dict__", {})


def _references_in(hint: object) -> Iterator[ForwardRef]:
    if isinstance(hint, ForwardRef):
        yield hint
    for part in get_args(hint):
        yield from _references_in(part)


def _type_of(annotation: object, depth: int) -> _Type | None:
    """Return what an annotation allows, or None if it has no ``Literal`` and no enum."""
    literals: list[Any] = []
    classes: list[type] = []
    collections = []
    for alternative in alternatives_of(annotation):
        kind = get_origin(alternative) or alternative
        if kind is Literal and not any(_references_in(alternative)):
            literals += get_args(alternative)
            continue
        is_class = isinstance(kind, type) and kind is not Any
        if not is_class or getattr(kind, "_is_protocol", False):
            return None  # a type variable, for example, may stand for anything
        classes += (float, int) if kind is float else (kind,)  # as type checkers have it
        is_collection = hasattr(kind, "__iter__") and not hasattr(kind, "__match_args__")
        if is_collection and get_args(alternative):
            collections.append(shape_and_parts(alternative))
    parts: tuple[_Type | None, ...] = ()
    # Tuples of several forms are checked position by position, so a wrong value is a new fact.
    if len({shape for shape, _ in collections}) == 1 and depth:
        positions = zip(*(types for _, types in collections), strict=False)
        parts = tuple(_type_of(Union[types], depth - 1) for types in positions)  # noqa: UP007
    if literals or any(isinstance(kind, EnumType) for kind in classes):
        return _Type(tuple(literals), tuple(classes), parts)
    return _Type((), (object,), parts) if any(parts) else None


def shape_and_parts(collection: object) -> tuple[object, tuple[Any, ...]]:
    """Return the shape of a collection, and the annotations of its parts."""
    kind = get_origin(collection)
    parts = get_args(collection)
    if kind is tuple and ... not in parts:
        return "positions", (*parts, Any)  # one position alone would stand for all items
    return kind, tuple(part for part in parts if part is not ...)


def alternatives_of(annotation: Any) -> Iterator[Any]:
    """Take a union apart, and replace aliases by their meanings."""
    if get_origin(annotation) in (Union, Final):
        for alternative in get_args(annotation):
            yield from alternatives_of(alternative)
    elif hasattr(annotation, "__supertype__"):  # a NewType
        yield from alternatives_of(annotation.__supertype__)
    elif is_alias(annotation):  # a recursive one
        yield from alternatives_of(unaliased(annotation))
    else:
        yield NoneType if annotation is None else annotation
