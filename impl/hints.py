"""Read the annotations of a user's code.

Python evaluates an annotation only when something asks for it. An annotation may therefore name a
class that is defined later, or that is imported only for a type checker. ``inspect`` raises
NameError for such a name by default, whereas these functions keep it as a forward reference.
"""

import inspect
from annotationlib import Format, call_evaluate_function, get_annotations
from collections.abc import Callable
from types import SimpleNamespace
from typing import Any, TypeAliasType, get_type_hints


def signature(function: Callable[..., Any], *, follow_wrapped: bool = True) -> inspect.Signature:
    """Return the signature of a function or a class."""
    return inspect.signature(
        function, follow_wrapped=follow_wrapped, annotation_format=Format.FORWARDREF
    )


def own_annotations(cls: type) -> dict[str, Any]:
    """Return the annotations in the body of a class, without those that it inherits."""
    return get_annotations(cls, format=Format.FORWARDREF)


def evaluated(annotation: object, scope: dict[str, Any], *, include_extras: bool = False) -> Any:
    """Return the type that one annotation stands for, or None if it names something undefined."""
    holder = SimpleNamespace(__annotations__={"hint": unaliased(annotation)})
    try:
        return get_type_hints(holder, scope, include_extras=include_extras)["hint"]
    except Exception:  # noqa: BLE001 - an annotation may be any expression
        return None


def unaliased(hint: Any) -> Any:
    """Return what a hint stands for, if a ``type`` statement has named it."""
    while isinstance(hint, TypeAliasType):
        hint = call_evaluate_function(hint.evaluate_value, Format.FORWARDREF, owner=hint)
    return hint
