"""How the facts of a public surface are written down, and which changes to them are breaks.

A *surface* maps each thing that is public to a description, which may be empty. A *fact* is one
entry, written as a line. These are the descriptions, and the changes that each allows:

    paxiom.node_ids: def(count)             any signature that accepts the same calls
    paxiom.Node.fire: overridable(timer)    none: paxiom would pass more than an override takes
    paxiom.Send: class(paxiom.Effect)       further base classes
    paxiom show needs: only(argument 1)     fewer items
    paxiom.Send.to                          any, as long as the thing exists
    paxiom check --detail: = 'relevant'     none, as with every other description

The surface of the current code is complete: each class has all its members and ancestors, under
each of its names. A committed list is *abridged*, and leaves out what a class inherits. It is
completed again before a comparison, so it does not matter which class defines a method today.
"""

import ast
from collections import defaultdict
from collections.abc import Iterator
from functools import cache
from inspect import Parameter

Surface = dict[str, str]
ANY_DEFAULT = "..."  # stands for a default that has no public name, such as a lambda
VARIADIC = (Parameter.VAR_POSITIONAL, Parameter.VAR_KEYWORD)


def fact_of(name: str, description: str) -> str:
    """Return the line for an entry of a surface."""
    return f"{name}: {description}" if description else name


def text_of(surface: Surface) -> str:
    """Return the abridged list of a complete surface."""
    return "".join(f"{fact_of(*entry)}\n" for entry in sorted(_abridged(surface).items()))


def parsed(text: str) -> Surface:
    """Return the surface that an abridged list describes, with all inherited members."""
    lines = (line.partition(": ") for line in text.splitlines() if not line.startswith("#"))
    listed = {name: description for name, _, description in lines}
    bases, own = _bases(listed), _members(listed)

    @cache
    def members_of(name: str) -> Surface:
        inherited: Surface = {}
        for base in reversed(bases.get(name, [])):
            inherited |= members_of(base)
        return inherited | own[name]

    return listed | {
        f"{name}.{member}": description
        for name in bases
        for member, description in members_of(name).items()
    }


def breaks(released: Surface, current: Surface) -> dict[str, str]:
    """Return the released facts that no longer hold, each with what is true now.

    One change is reported once. If a class is gone, its members are not reported as well, and a
    change to a method is not repeated for each subclass that inherits it.
    """
    changed = {
        name: current.get(name)
        for name, description in released.items()
        if name not in current or not _is_kept(description, current[name])
    }
    bases = _bases(released)

    def follows_from_another(name: str) -> bool:
        owner, _, member = name.rpartition(".")
        if owner in bases and owner not in current:
            return True
        return any(
            inherited in changed and released[inherited] == released[name]
            for inherited in (f"{base}.{member}" for base in bases.get(owner, []))
        )

    return {
        fact_of(name, released[name]): "is gone" if now is None else f"is now {fact_of(name, now)}"
        for name, now in sorted(changed.items())
        if not follows_from_another(name)
    }


def _is_kept(old: str, new: str) -> bool:
    if old in (new, ""):
        return True
    kind = old.partition("(")[0]
    if not new.startswith(f"{kind}("):
        return False
    if kind == "class":
        return set(_items(old)) <= set(_items(new))
    if kind == "only":
        return set(_items(new)) <= set(_items(old))
    if kind.endswith("overridable"):
        return _accepts_calls(old, new) and _accepts_calls(new, old)
    return kind.endswith("def") and _accepts_calls(old, new)


def _items(description: str) -> list[str]:
    """Return ``["a", "b"]`` for ``class(a, b)``."""
    inside = description.partition("(")[2].removesuffix(")")
    return inside.split(", ") if inside else []


# Signatures.


def _accepts_calls(old: str, new: str) -> bool:
    """Whether every call that fits the signature ``old`` means the same with ``new``."""
    before, after = list(_parameters(old)), list(_parameters(new))
    matched = []
    for position, parameter in enumerate(before):
        successor = _successor(parameter, position, after)
        if successor is None or not _keeps_default(parameter, successor):
            return False
        matched.append(successor)
    added = [parameter for parameter in after if parameter not in matched]
    return all(
        parameter.default is not Parameter.empty or parameter.kind in VARIADIC
        for parameter in added
    )


def _successor(old: Parameter, position: int, parameters: list[Parameter]) -> Parameter | None:
    """Return the parameter that takes what callers have passed for ``old``, in whatever way."""
    for new_position, new in enumerate(parameters):
        if new.kind not in (old.kind, Parameter.POSITIONAL_OR_KEYWORD):
            continue
        has_name, has_position = new.name == old.name, new_position == position
        takes_it = {
            Parameter.POSITIONAL_ONLY: has_position,
            Parameter.POSITIONAL_OR_KEYWORD: has_position and has_name,
            Parameter.VAR_POSITIONAL: has_position and new.kind is old.kind,
            Parameter.KEYWORD_ONLY: has_name,
            Parameter.VAR_KEYWORD: new.kind is old.kind,
        }
        if takes_it[old.kind]:
            return new
    return None


def _keeps_default(old: Parameter, new: Parameter) -> bool:
    if old.default == ANY_DEFAULT:
        return new.default is not Parameter.empty
    return old.default in (Parameter.empty, new.default)


def _parameters(description: str) -> Iterator[Parameter]:
    """Parse a description such as ``def(a, *, b=1)``. A default stays text."""
    (function,) = ast.parse(f"def function({description.partition('(')[2]}: pass").body
    assert isinstance(function, ast.FunctionDef)
    given = function.args
    positional = given.posonlyargs + given.args
    defaults = dict(zip(reversed(positional), reversed(given.defaults), strict=False))
    keyword_defaults = dict(zip(given.kwonlyargs, given.kw_defaults, strict=True))
    for kind, arguments in (
        (Parameter.POSITIONAL_ONLY, given.posonlyargs),
        (Parameter.POSITIONAL_OR_KEYWORD, given.args),
        (Parameter.VAR_POSITIONAL, [given.vararg] if given.vararg else []),
        (Parameter.KEYWORD_ONLY, given.kwonlyargs),
        (Parameter.VAR_KEYWORD, [given.kwarg] if given.kwarg else []),
    ):
        for argument in arguments:
            default = defaults.get(argument) or keyword_defaults.get(argument)
            text = ast.unparse(default) if default else Parameter.empty
            yield Parameter(argument.arg, kind, default=text)


# Inheritance.


def _bases(surface: Surface) -> dict[str, list[str]]:
    return {name: _items(text) for name, text in surface.items() if text.startswith("class(")}


def _members(surface: Surface) -> defaultdict[str, Surface]:
    members = defaultdict[str, Surface](dict)
    for name, description in surface.items():
        owner, _, member = name.rpartition(".")
        members[owner][member] = description
    return members


def _abridged(surface: Surface) -> Surface:
    """Leave out the members that a class inherits, and the ancestors that its bases imply.

    A class with two names has each as an ancestor of the other. It is listed in full under the
    shorter name, from which the longer one then inherits everything.
    """
    ancestors, members = _bases(surface), _members(surface)

    def shortest_name(name: str) -> str:
        aliases = [other for other in ancestors.get(name, []) if name in ancestors.get(other, [])]
        return min([name, *aliases], key=lambda alias: (len(alias), alias))

    abridged = dict(surface)
    for name, all_bases in ancestors.items():
        above = [base for base in all_bases if base == shortest_name(base)]
        implied = {base for other in above for base in ancestors.get(other, [])}
        bases = [base for base in above if base not in implied]
        abridged[name] = f"class({', '.join(bases)})"
        inherited: Surface = {}
        for base in reversed(bases):
            inherited |= members[base]
        for member, _ in members[name].items() & inherited.items():
            del abridged[f"{name}.{member}"]
    return abridged
