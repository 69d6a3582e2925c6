"""Model functions that can be extended: a class declares the parameters, and builds the model."""

import dis
import inspect
import re
from abc import ABC, abstractmethod
from collections.abc import Callable, Collection
from dataclasses import dataclass, field, fields, replace
from itertools import pairwise
from types import CodeType
from typing import Annotated, Any, dataclass_transform, final

from paxiom.impl.hints import unaliased
from paxiom.model_check.base.errors import (
    ModelError,
    UserError,
    not_a_tuple,
    require_counts,
    suggestion,
)
from paxiom.model_check.model.model import Model
from paxiom.model_check.parameters.options import SPELLINGS, Limits, metadata
from paxiom.model_check.parameters.rows import ATTRIBUTE, suite_of


@dataclass_transform(frozen_default=True, kw_only_default=True)
@dataclass(frozen=True, kw_only=True)
class Parameters(ABC):
    """The parameters of a model. Each subclass is a frozen, keyword-only dataclass.

    A field's :data:`typing.Annotated` metadata may hold its help text, its :class:`Limits` and its
    range (:class:`Vary`). A subclass that declares the field again keeps those that it does not
    give. In ``class Variant(Base, fixed=("liveness",))``, ``liveness`` always has its default: it
    is no longer an argument or an option. :func:`model_function` makes the class usable as a model.
    """

    def __init_subclass__(cls, fixed: Collection[str] = ()) -> None:
        """Make the subclass a dataclass, and merge its declarations with the inherited ones."""
        owner = cls.__name__
        inherited = cls.__dataclass_fields__
        if len(cls.__bases__) > 1:
            raise UserError(f"{owner} has several base classes, whose defaults may clash: keep one")
        if "__post_init__" in vars(cls):
            raise UserError(f"{owner} overrides __post_init__: check its parameters in build()")
        if isinstance(fixed, str):
            raise UserError(f"{owner}: fixed= {not_a_tuple(fixed)}")
        hints = _merged_annotations(cls, fixed)
        for name in fixed:
            if name not in hints or not hasattr(cls, name):
                problem = f"it is not a parameter with a default{suggestion(name, inherited)}"
                raise UserError(f"{owner} cannot fix {name!r}: {problem}")
            setattr(cls, name, field(default=getattr(cls, name), init=False))
        rows = tuple(replace(row, is_inherited=True) for row in suite_of(cls) if not row.mutant)
        setattr(cls, ATTRIBUTE, () if fixed else rows)  # the rows may set a fixed parameter
        cls.__annotations__ = hints
        doc = cls.__doc__
        dataclass(frozen=True, kw_only=True)(cls)
        cls.__doc__ = doc  # dataclass() replaces a missing docstring with the signature

    @final
    def __post_init__(self) -> None:
        """Raise ModelError if a parameter is outside its limits."""
        for parameter in fields(self):
            count = {SPELLINGS.get(parameter.name, parameter.name): getattr(self, parameter.name)}
            if declared := metadata(parameter.type, Limits):
                limits = declared[-1]  # the last overrides those of an alias
                require_counts(self.model_name, limits.minimum, limits.maximum, **count)
        self._validate()

    def _validate(self) -> None:  # noqa: B027 - most models have nothing more to check
        """Raise UserError if the model cannot be built from these parameters."""

    @property
    def model_name(self) -> str:
        """A name for the model: that of ``RaftPreVoteModel`` is ``raft-pre-vote``."""
        return _snake_case(type(self)).replace("_", "-")

    @abstractmethod
    def build(self) -> Model:
        """Return the model. A variant changes the result of ``super().build()``."""


def model_function[**P](cls: Callable[P, Parameters]) -> Callable[P, Model]:
    """Return a function that takes the parameters of the class ``cls``, and builds its model.

    Raises:
        UserError: ``build`` never uses one of the parameters, or a public name that ``cls``
            defines. The usual causes are a misspelt override and a missing ``super()`` call.
    """
    if not (isinstance(cls, type) and issubclass(cls, Parameters)) or inspect.isabstract(cls):
        raise UserError(f"model_function takes a subclass of Parameters with build(), not {cls!r}")
    _reject_unused_names(cls)

    def function(*args: P.args, **kwargs: P.kwargs) -> Model:
        model: object = cls(*args, **kwargs).build()
        if not isinstance(model, Model):
            raise ModelError(f"{cls.__name__}.build() returned {model!r}, not a Model")
        return model

    function.__name__ = function.__qualname__ = _snake_case(cls)
    function.__module__ = cls.__module__
    function.__doc__ = cls.__doc__
    function.__annotations__ = {
        parameter.name: parameter.type for parameter in fields(cls) if parameter.init
    }
    signature = inspect.signature(cls).replace(return_annotation=Model)
    vars(function).update(__signature__=signature, checks_limits=True)
    setattr(function, ATTRIBUTE, suite_of(cls))
    return function


def _snake_case(cls: type) -> str:
    return re.sub(r"(?<=[a-z\d])(?=[A-Z])", "_", cls.__name__).lower().removesuffix("_model")


def _merged_annotations(cls: type[Parameters], fixed: Collection[str]) -> dict[str, Any]:
    """Return the annotations of the parameters that a new subclass adds, changes or fixes."""
    owner = cls.__name__
    inherited = cls.__dataclass_fields__
    try:
        written = inspect.get_annotations(cls, eval_str=True)
    except NameError as error:
        raise UserError(
            f"{owner}: annotations may use only global names that are defined earlier: {error}"
        ) from None
    hints = {name: unaliased(hint, include_extras=True) for name, hint in written.items()}
    for name, old in inherited.items():
        if name in hints or name in vars(cls) or name in fixed:
            if not old.init:
                raise UserError(f"{owner} cannot change {name}, which its base class fixes")
            hints[name] = _merged(hints.get(name, old.type), old.type)
    return hints


def _merged(hint: Any, inherited: Any) -> Any:
    """Add to ``hint`` the inherited metadata of each type that it lacks."""
    kept = [
        annotation
        for annotation in metadata(inherited, object)
        if not metadata(hint, type(annotation))
    ]
    return Annotated[(hint, *kept)] if kept else hint


def _used_names(cls: type[Parameters]) -> set[str]:
    """Return the attributes that ``build`` reads, directly or through other methods."""
    used: set[str] = set()
    pending = {"build"}
    while pending:
        name = pending.pop()
        used.add(name)
        definitions = [vars(base)[name] for base in cls.__mro__ if name in vars(base)]
        for definition in definitions:
            mentioned = _names_in(definition)
            pending |= mentioned - used
            if name not in mentioned:  # it does not call the method that it overrides
                break
    return used


def _reject_unused_names(cls: type[Parameters]) -> None:
    """Raise UserError for a name that neither ``build`` nor a method that it uses reads."""
    used = _used_names(cls)
    own = {name for name in vars(cls) if not name.startswith("_")}
    fixed = {parameter.name for parameter in fields(cls) if not parameter.init}
    if unused := sorted((own | cls.__dataclass_fields__.keys()) - fixed - used):
        hint = suggestion(unused[0], used.intersection(dir(cls))) if unused[0] in own else ""
        raise UserError(
            f"{cls.__name__}.build() never uses {', '.join(unused)}{hint}. Check the spelling, "
            "read each parameter as self.NAME, and call super() in each overriding method"
        )


def _names_in(member: Any) -> set[str]:
    """Return each ``name`` for which a method or property has ``self.name`` or ``super().name``."""
    if isinstance(member, CodeType):
        names = {
            load.argval
            for owner, load in pairwise(dis.get_instructions(member))
            if load.opcode in dis.hasname
            and (owner.argrepr.endswith("self") or owner.opname == "CALL")
        }
        return names.union(*map(_names_in, member.co_consts))
    parts = (
        getattr(member, attribute, None)
        for attribute in ("__code__", "__wrapped__", "fget", "func")
    )
    return set().union(*map(_names_in, filter(None, parts)))
