"""Read the annotations of a user's code.

Python evaluates an annotation only when something asks for it. An annotation may therefore name a
class that is defined later, or that is imported only for a type checker. ``inspect`` raises
NameError for such a name by default, whereas these functions keep it as a forward reference.
"""

import inspect
from annotationlib import Format, get_annotations
from collections.abc import Callable
from typing import Any, TypeAliasType


def signature(function: Callable[..., Any], *, follow_wrapped: bool = True) -> inspect.Signature:
    """Return the signature of a function or a class."""
    return inspect.signature(
        function, follow_wrapped=follow_wrapped, annotation_format=Format.FORWARDREF
    )


def own_annotations(cls: type) -> dict[str, Any]:
    """Return the annotations in the body of a class, without those that it inherits."""
    return get_annotations(cls, format=Format.FORWARDREF)


def unaliased(hint: Any) -> Any:
    """Return what a hint stands for, if a ``type`` statement has named it."""
    while isinstance(hint, TypeAliasType):
        hint = hint.__value__
    return hint
