"""Read the annotations of a user's code.

Python evaluates an annotation only when something asks for it. An annotation may therefore name a
class that is defined later, or that is imported only for a type checker. ``inspect`` raises
NameError for such a name by default, whereas these functions can keep it as a forward reference.

``typing`` does not look into an alias that a ``type`` statement has made. These functions replace
each alias by its value, so their callers need not know how a hint was spelled.
"""

import inspect
from annotationlib import Format, call_evaluate_function, get_annotations
from collections.abc import Callable, Mapping
from typing import Annotated, Any, TypeAliasType, TypeVar, get_args, get_origin, get_type_hints


def signature(function: Callable[..., Any], *, follow_wrapped: bool = True) -> inspect.Signature:
    """Return the signature of a function or a class."""
    return inspect.signature(
        function, follow_wrapped=follow_wrapped, annotation_format=Format.FORWARDREF
    )


def own_annotations(cls: type) -> dict[str, Any]:
    """Return the annotations in the body of a class, without those that it inherits."""
    return get_annotations(cls, format=Format.FORWARDREF)


def type_hints(
    owner: object,
    scope: Mapping[str, Any] | None = None,
    *,
    include_extras: bool = False,
    allow_undefined: bool = False,
) -> dict[str, Any]:
    """Return the hints of a function or a class, as ``get_type_hints`` does, but :func:`unaliased`.

    Args:
        owner: The function or the class.
        scope: Names that quoted annotations may use, besides those of the module.
        include_extras: Whether to keep the metadata of ``Annotated``.
        allow_undefined: Whether an undefined name becomes a ``ForwardRef``, or raises NameError.
    """
    form = Format.FORWARDREF if allow_undefined else Format.VALUE
    hints = get_type_hints(owner, localns=scope, include_extras=True, format=form)
    return {name: unaliased(hint, include_extras=include_extras) for name, hint in hints.items()}


def is_alias(hint: object) -> bool:
    """Whether a ``type`` statement has made the hint, which may have arguments."""
    return isinstance(get_origin(hint) or hint, TypeAliasType)


def unaliased(hint: Any, *, include_extras: bool = False) -> Any:
    """Replace the aliases at any depth of a hint by their values.

    After ``type Maybe[T] = T | None``, ``tuple[Maybe[int]]`` becomes ``tuple[int | None]``. A
    recursive alias remains where it occurs in its own value.
    """

    def expand(part: Any, bound: Mapping[object, object], enclosing: tuple[object, ...]) -> Any:
        origin = get_origin(part) or part
        if isinstance(part, TypeVar):
            return bound.get(part, part)
        if get_origin(part) is Annotated:
            inner = expand(part.__origin__, bound, enclosing)
            return Annotated[inner, *part.__metadata__] if include_extras else inner
        written = get_args(part)
        arguments = tuple(expand(argument, bound, enclosing) for argument in written)
        if is_alias(part) and origin not in enclosing:
            value = call_evaluate_function(origin.evaluate_value, Format.FORWARDREF, owner=origin)
            parameters = dict(zip(origin.__type_params__, arguments, strict=False))
            return expand(value, parameters, (*enclosing, origin))
        if arguments == written:
            return part
        return origin[arguments if len(arguments) > 1 else arguments[0]]

    return expand(hint, {}, ())
