"""Mutants: protocols with one rule broken, and the bounds at which a search shows the effect."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, is_dataclass
from importlib import import_module
from inspect import isabstract
from pathlib import Path
from typing import Any

from paxiom.model_check import protocols
from paxiom.model_check.base.errors import UserError
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.source import is_ours
from paxiom.model_check.protocols import MODELS_BY_CLASS


@dataclass(frozen=True)
class Mutant:
    """A class, and what :func:`mutant` declares about it."""

    protocol: type
    model: Callable[..., Model]
    violates: str | None
    arguments: Mapping[str, Any]

    @property
    def model_name(self) -> str:
        """The name of its model on the command line, if that is built in."""
        return self.model.__name__.replace("_", "-")


MUTANTS: dict[type[Any], Mutant] = {}


def mutant[Class: type[Any], **Arguments](
    model: Callable[Arguments, Model],
    violates: str | None,
    /,
    *positional: Arguments.args,
    **arguments: Arguments.kwargs,
) -> Callable[[Class], Class]:
    """Declare a subclass of a protocol as a mutant, for ``paxiom check MODEL --mutant CLASS``.

    A class that overrides nothing is a misconfiguration: the fault is in ``arguments``.

    Args:
        model: The model function. It receives the class as its parameter ``protocol``.
        violates: The name of the property that the mutant violates, or None if it survives.
        *positional: Must be empty.
        **arguments: The arguments of ``model`` at which it does. They replace the defaults.
    """
    if positional:
        raise TypeError("give the arguments of a mutant's model by keyword")

    def register(protocol: Class) -> Class:
        MUTANTS[protocol] = Mutant(protocol, model, violates, arguments)
        return protocol

    return register


def built_in_base(kind: type) -> type | None:
    """Return the protocol that a mutant, or a user's subclass of a built-in protocol, changes."""

    def is_original(candidate: type) -> bool:
        is_built_in = candidate.__module__.startswith(("paxiom.impl.", protocols.__name__))
        return candidate not in MUTANTS and (is_built_in or kind in MUTANTS)

    base = next(filter(is_original, kind.__mro__), kind)
    return base if base is not kind and is_dataclass(base) and not isabstract(base) else None


def all_mutants() -> list[Mutant]:
    """Import the built-in mutants, and return every mutant that has been declared."""
    for root in protocols.__path__:
        for file in sorted(Path(root).glob("*/**/[!_]*.py")):
            module = ".".join(file.relative_to(root).with_suffix("").parts)
            if "mutants" in module:
                import_module(f"{protocols.__name__}.{module}")
    return list(MUTANTS.values())


def require_checkable(model: str, kind: type, default: type) -> None:
    """Raise UserError if a built-in model, whose own class is ``default``, cannot check a class."""
    ours = (ancestor for ancestor in kind.__mro__ if is_ours(ancestor))
    base = next((ancestor for ancestor in ours if ancestor.__name__ in MODELS_BY_CLASS), None)
    if base is None or model in MODELS_BY_CLASS[base.__name__]:
        return
    name = kind.__name__
    remedy = f"use the model {MODELS_BY_CLASS[base.__name__][0]}"
    if kind is not base:
        name += f", which is derived from {base.__name__}"
        if issubclass(default, base):
            remedy += f", or derive a class from {kind.__name__} and {default.__name__}"
    raise UserError(f"{model} cannot check {name}: {remedy}")
