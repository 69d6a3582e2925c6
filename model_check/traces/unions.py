"""Finds where the annotations of a model's records have unions, whose members ITF must tag.

A value does not show that its field could hold something else. After ``vote: str | None``, a typed
reader expects ``{"tag": "Some", "value": "n1"}``, whereas after ``vote: str`` it expects ``"n1"``.
A saved trace is exported without its model, so it keeps these parts of the annotations.
"""

import re
from annotationlib import ForwardRef
from collections.abc import Iterable
from dataclasses import fields, is_dataclass
from enum import EnumType
from functools import cache
from itertools import chain, zip_longest
from types import NoneType
from typing import Any, Literal, Union, get_args, get_origin

from msgspec.structs import replace

from paxiom.impl.hints import own_annotations
from paxiom.model_check.semantics.annotations import (
    MAX_DEPTH,
    alternatives_of,
    evaluated,
    shape_and_parts,
)
from paxiom.model_check.semantics.shapes import ATOMS, all_parts, names_of
from paxiom.model_check.semantics.trace import Trace
from paxiom.model_check.traces.format import ClassRecord, TypeRecord

PLAIN = TypeRecord()  # has no union at any depth
OPTIONAL = re.compile(r"^Optional\[|^None *\||\| *None$")  # in an annotation that is only text
SEMANTICS = "paxiom.model_check.semantics."  # its records only hold the values of a model


def unions_of(trace: Trace) -> list[ClassRecord]:
    """Describe the classes with unions that occur in the states, events and effects of a trace."""
    by_step = (
        (
            step.event,
            step.outcome.local,
            step.outcome.executed_effects,
            step.target and step.target.history,
        )
        for step in trace.steps
    )
    return unions_in(chain([trace.initial], chain.from_iterable(by_step)))


def unions_in(values: Iterable[object]) -> list[ClassRecord]:
    """Describe the classes with unions that occur at any depth of some values."""
    seen: dict[int, object] = {}
    kinds: set[type] = {type(part) for value in values for part in all_parts(value, seen)}
    return sorted(filter(None, map(_class_record, kinds)), key=repr)


@cache
def _class_record(kind: type) -> ClassRecord | None:
    if not names_of(kind) or kind.__module__.startswith(SEMANTICS):
        return None
    hints = {
        name: evaluated(annotation, base)
        for base in reversed(kind.__mro__)
        for name, annotation in own_annotations(base).items()
    }
    types = {name: _type_record(hints.get(name, object), MAX_DEPTH) for name in names_of(kind)}
    for name in _none_by_default(kind):  # as in ``command: Hashable = None``
        types[name] = replace(types[name], optional=True)
    has_union = any(declared != PLAIN for declared in types.values())
    return ClassRecord(name=kind.__name__, fields=types) if has_union else None


def _none_by_default(kind: type) -> list[str]:
    if not is_dataclass(kind):
        return []
    return [field.name for field in fields(kind) if field.default is None]


def _written_as(kind: object) -> object:
    """Return the type that a trace shows for the values of a class: a NodeId is a string."""
    bases = () if isinstance(kind, EnumType) else getattr(kind, "__mro__", ())
    return next((base for base in bases if base in ATOMS), kind)


def _type_record(annotation: object, depth: int) -> TypeRecord:
    members: list[object] = []  # a name that could not be resolved is not hashable
    collections = []
    for alternative in alternatives_of(annotation):
        kind = get_origin(alternative) or alternative
        if kind is Literal:
            members += map(type, get_args(alternative))
            continue
        members.append(_written_as(kind))
        if isinstance(kind, ForwardRef) and OPTIONAL.search(kind.__forward_arg__):
            members.append(NoneType)
        if get_args(alternative):
            collections.append(shape_and_parts(alternative))
    parts = _parts_of(collections, depth) if depth else []
    kinds = [kind for index, kind in enumerate(members) if kind not in members[:index]]
    return TypeRecord(
        members=max(sum(kind is not NoneType for kind in kinds), 1),
        optional=NoneType in kinds,
        parts=parts if any(part != PLAIN for part in parts) else [],
    )


def _parts_of(collections: list[tuple[object, tuple[Any, ...]]], depth: int) -> list[TypeRecord]:
    """Join the parts of collections of one shape. Tuples of several forms join by position."""
    if len({shape for shape, _ in collections}) != 1:
        return []
    parts = []
    for position in zip_longest(*(types for _, types in collections), fillvalue=Any):
        known = tuple(part for part in position if part is not Any)
        parts.append(_type_record(Union[known], depth - 1) if known else PLAIN)  # noqa: UP007
    return parts
