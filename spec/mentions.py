"""The names that code mentions, for the checks that no part of a spec or a model is ignored."""

from inspect import iscode, unwrap
from typing import Any


def names_in(member: Any) -> set[str]:
    """Return the global and attribute names in a function or property, and in its lambdas."""
    function = getattr(member, "fget", None) or getattr(member, "func", member)
    code = member if iscode(member) else getattr(unwrap(function), "__code__", None)
    if not iscode(code):
        return set()
    return set(code.co_names).union(*map(names_in, filter(iscode, code.co_consts)))
