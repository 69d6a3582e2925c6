"""Finds where the annotations of a model's records have unions, whose members ITF must tag.

A value does not show that its field could hold something else. After ``vote: str | None``, a typed
reader expects ``{"tag": "Some", "value": "n1"}``, whereas after ``vote: str`` it expects ``"n1"``.
A saved trace is exported without its model, so it keeps these parts of the annotations.
"""

from collections.abc import Iterable
from enum import EnumType
from functools import cache
from itertools import chain
from types import NoneType
from typing import Literal, Union, get_args, get_origin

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
    fields = {name: _type_record(hints.get(name, object), MAX_DEPTH) for name in names_of(kind)}
    has_union = any(field != PLAIN for field in fields.values())
    return ClassRecord(name=kind.__name__, fields=fields) if has_union else None


def _written_as(kind: object) -> object:
    """Return the type that a trace shows for the values of a class: a NodeId is a string."""
    bases = () if isinstance(kind, EnumType) else getattr(kind, "__mro__", ())
    return next((base for base in bases if base in ATOMS), kind)


def _type_record(annotation: object, depth: int) -> TypeRecord:
    members: set[object] = set()
    collections = []
    for alternative in alternatives_of(annotation):
        kind = get_origin(alternative) or alternative
        if kind is Literal:
            members.update(map(type, get_args(alternative)))
            continue
        members.add(_written_as(kind))
        if get_args(alternative):
            collections.append(shape_and_parts(alternative))
    parts = []
    if len({shape for shape, _ in collections}) == 1 and depth:
        positions = zip(*(types for _, types in collections), strict=False)
        parts = [_type_record(Union[types], depth - 1) for types in positions]  # noqa: UP007
    return TypeRecord(
        members=max(len(members - {NoneType}), 1),
        optional=NoneType in members,
        parts=parts if any(part != PLAIN for part in parts) else [],
    )
