"""A model's command-line options, derived from the signature of its factory function.

A parameter that is a number, a boolean, a string, a Literal of strings or an enum becomes an option
of the same name. A dataclass with fields of these types, such as Network or Faults, becomes one
option per field, which changes only that field of the default. If such a parameter defaults to
None, its default is the value that the function chooses.
"""

import inspect
from annotationlib import ForwardRef
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextvars import ContextVar
from dataclasses import dataclass, fields, is_dataclass, replace
from enum import Enum
from functools import lru_cache, partial
from types import NoneType
from typing import Any, Literal, NamedTuple, Union, get_args, get_origin

from paxiom.impl.hints import signature, type_hints
from paxiom.impl.interruptions import reraise_interruption
from paxiom.model_check.base.errors import MAX_COUNT, ModelError, UserError, suggestion
from paxiom.model_check.model.builders import builders_of
from paxiom.model_check.model.caveats import Finding
from paxiom.model_check.model.derivation import noted
from paxiom.model_check.model.inheritance import require_variant_in
from paxiom.model_check.model.model import Model

# Options whose name differs from that of their field or parameter.
SPELLINGS = {"delivery": "network", "value_count": "values", "view": "views"}
BOOLEANS = {"true": True, "yes": True, "on": True, "false": False, "no": False, "off": False}
TYPE_DESCRIPTIONS = {int: "an integer", float: "a number", bool: "true or false", str: "text"}
REFINEMENT = "refinement"  # name of the parameter that turns on a model's refinement check
LIVENESS = "liveness"  # name of the parameter that turns on its liveness check
CHECKS = LIVENESS, REFINEMENT
REQUIRED = inspect.Parameter.empty
# The options that the running command took for itself, from a command line without "--".
taken_by_command = ContextVar[Sequence[str]]("taken_by_command", default=())
NO_OPTIONS = (
    "none of its own. Options are the keyword parameters of a function that returns a Model"
)


class UnknownOptionError(UserError):
    """The model has no such option."""

    def __init__(self, owner: str, name: str, known: Iterable[str]) -> None:
        super().__init__(owner, name)
        self.owner = owner
        self.name = f"--{name}"
        self.known = [f"--{option}" for option in known]

    def __str__(self) -> str:
        return self.describe(())

    def among(self, options: Iterable[Option]) -> UnknownOptionError:
        """Return the same error, but let it list only these options."""
        name = self.name.removeprefix("--")
        return UnknownOptionError(self.owner, name, [option.name for option in options])

    def describe(self, command_options: Iterable[str]) -> str:
        """Return the error message; it may suggest one of the command's own options."""
        hint = suggestion(self.name, (*self.known, *command_options), prefix="--")
        available = ", ".join(self.known) or NO_OPTIONS
        return f"{self.owner} has no option {self.name}{hint}; it has {available}"


@dataclass(frozen=True, slots=True)
class Limits:
    """The lowest and highest value of an integer field of :class:`Parameters`. None is allowed."""

    minimum: int
    maximum: int = MAX_COUNT


@dataclass(frozen=True, slots=True)
class Option:
    """A command-line option that sets one parameter of a model's factory function.

    If the parameter is a dataclass, the option sets only its field ``field``, and ``record`` is the
    parameter's default value. If the default is None, ``is_default_computed`` is true, and
    ``record`` has the defaults of the dataclass.
    """

    name: str
    parameter: str
    kind: type[Any]
    nullable: bool
    default: object
    field: str | None = None
    record: Any = None
    is_default_computed: bool = False
    literals: tuple[str, ...] = ()  # the values of a Literal, which an int may have besides

    def __hash__(self) -> int:
        return hash((self.parameter, self.field))  # ``record`` need not be hashable

    def __str__(self) -> str:
        return f"--{self.name}"

    @property
    def path(self) -> str:
        """What it sets, such as ``nodes`` or ``faults.crashes``."""
        return f"{self.parameter}.{self.field}" if self.field else self.parameter

    @property
    def choices(self) -> dict[str, object]:
        """The values of an enum or a Literal, by their spelling; empty for any other type."""
        if issubclass(self.kind, Enum):
            return {str(member.value): member for member in self.kind}
        return {literal: literal for literal in self.literals} if self.kind is str else {}

    def is_spelled(self, name: str) -> bool:
        """Whether ``--name`` sets this option."""
        spelled = name.replace("_", "-")
        return spelled == self.name or (self.kind is bool and spelled == f"no-{self.name}")

    def usage(self) -> str:
        """Describe the option: its name, the values that it accepts and its default."""
        if self.kind is bool:
            return f"{self} / --no-{self.name}" if self.default in (True, None) else str(self)
        metavar = "|".join(self.choices or (self.kind.__name__.upper(), *self.literals))
        if self.default is REQUIRED:
            return f"{self} {metavar} (required)"
        default = self.default.value if isinstance(self.default, Enum) else self.default
        if default is None or self.is_default_computed:
            return f"{self} {metavar}"
        return f"{self} {metavar} = {default}"

    def accepts(self, value: object) -> bool:
        """Whether :meth:`convert` can return ``value``."""
        if value is None:
            return self.nullable
        if self.choices:
            return value in self.choices.values()
        if value in self.literals:
            return True
        return type(value) is self.kind or (self.kind is float and type(value) is int)

    def convert(self, text: str) -> object:
        """Parse a value of this option."""
        if self.nullable and text.lower() == "none":
            return None
        if members := {name.lower(): value for name, value in self.choices.items()}:
            if text.lower() in members:
                return members[text.lower()]
            raise UserError(f"{self} must be one of {', '.join(members)}, not {text!r}")
        if text in self.literals:
            return text
        try:
            return BOOLEANS[text.lower()] if self.kind is bool else self.kind(text)
        except KeyError, ValueError:
            expected = " or ".join([TYPE_DESCRIPTIONS[self.kind], *map(repr, self.literals)])
            raise UserError(f"{self} takes {expected}, not {text!r}") from None


# --- from a signature --------------------------------------------------------------------------


def options_of(factory: Callable[..., Any]) -> tuple[Option, ...]:
    """List the options of ``factory``."""
    hints = parameter_hints(factory)
    _reject_unchecked_limits(factory)
    options: list[Option] = []
    for name, parameter in signature(factory).parameters.items():
        if parameter.kind in (parameter.KEYWORD_ONLY, parameter.POSITIONAL_OR_KEYWORD):
            options += _parameter_options(name, hints.get(name), parameter.default)
    return tuple(options)


def _reject_unchecked_limits(factory: Callable[..., Any]) -> None:
    if inspect.isfunction(factory) and not hasattr(factory, "checks_limits"):
        for name, hint in parameter_hints(factory, include_extras=True).items():
            if metadata(hint, Limits):
                raise UserError(f"the Limits of {name!r} work only in a subclass of Parameters")


def _parameter_options(name: str, hint: object, default: object) -> list[Option]:
    """Return the option for a parameter, or for a dataclass, the options for its fields."""
    kind, nullable, literals = _option_type(hint, default)
    if kind is not None and not is_dataclass(kind):
        return [Option(spelling(name), name, kind, nullable, default, literals=literals)]
    if default is REQUIRED:
        raise UserError(
            f"its parameter {name!r} has no default, and its type cannot be set from the "
            "command line: give it a default, or make it an int, float, bool, str or Enum"
        )
    if kind is None:
        return []
    return _computed_field_options(name, kind) if default is None else _field_options(name, default)


def _computed_field_options(parameter: str, kind: type) -> list[Option]:
    """Return the options for a dataclass parameter whose default the function chooses."""
    try:
        options = _field_options(parameter, kind())
    except TypeError:  # a field has no default
        return []
    return [replace(option, is_default_computed=True) for option in options]


def parameter_hints(factory: Callable[..., Any], *, include_extras: bool = False) -> dict[str, Any]:
    """Return the annotations of a function, a class, or the function in a ``functools.partial``."""
    while isinstance(factory, partial):
        factory = factory.func
    return type_hints(factory, include_extras=include_extras, allow_undefined=True)


def metadata[T](hint: object, kind: type[T]) -> list[T]:
    """Return the ``Annotated`` metadata of type ``kind`` in ``hint``, with the outermost last."""
    inner = [item for part in get_args(hint) for item in metadata(part, kind)]
    return inner + [item for item in getattr(hint, "__metadata__", ()) if isinstance(item, kind)]


def members(hint: object) -> tuple[object, ...]:
    """Return the members of a union, or else the type itself."""
    return get_args(hint) if get_origin(hint) is Union else (hint,)


def _field_options(parameter: str, record: Any) -> list[Option]:
    hints = parameter_hints(type(record))
    options = []
    for field in fields(record):
        default = getattr(record, field.name)
        kind, nullable, literals = _option_type(hints[field.name], default)
        if kind is not None and not is_dataclass(kind):
            name = spelling(field.name)
            option = Option(name, parameter, kind, nullable, default, field.name, record)
            options.append(replace(option, literals=literals))
    return options


def spelling(name: str) -> str:
    """Return the name of the option for a parameter or field."""
    return SPELLINGS.get(name, name).replace("_", "-")


class _OptionType(NamedTuple):
    kind: type | None  # None if no option can have this type
    nullable: bool
    literals: tuple[str, ...] = ()


def _option_type(hint: object, default: object) -> _OptionType:
    """Return the type of an option, from its annotation or else from its default."""
    kinds = members(hint)
    if hint is None or any(isinstance(kind, ForwardRef) for kind in kinds):
        if default is not REQUIRED and default is not None:
            return _single_type(type(default), nullable=False)
        return _OptionType(str if hint is None else None, nullable=False)
    nullable = NoneType in kinds
    match [kind for kind in kinds if kind is not NoneType]:
        case [only]:
            return _single_type(only, nullable=nullable)
        case [number, words] if number is int and _literals(words):
            return _OptionType(int, nullable, _literals(words))
        case _:
            return _OptionType(None, nullable)


def _single_type(hint: object, *, nullable: bool) -> _OptionType:
    """Return the type of an option for an annotation that is not a union."""
    kind = getattr(hint, "__supertype__", hint)  # a NewType, such as Round
    if literals := _literals(kind):
        return _OptionType(str, nullable, literals)
    if not isinstance(kind, type) or get_origin(kind):
        return _OptionType(None, nullable)
    is_supported = kind in TYPE_DESCRIPTIONS or issubclass(kind, Enum) or is_dataclass(kind)
    return _OptionType(kind if is_supported else None, nullable)


def _literals(hint: object) -> tuple[str, ...]:
    """Return the values of a Literal of strings, or () for any other type."""
    values = get_args(hint) if get_origin(hint) is Literal else ()
    return values if all(isinstance(value, str) for value in values) else ()


# --- from the command line ---------------------------------------------------------------------


def parse_options(
    owner: str, options: Sequence[Option], args: Sequence[str], *, allow_missing: bool = False
) -> dict[Option, object]:
    """Parse the options of a model; ``owner`` names the model in error messages."""
    _reject_shared_flags(owner, options)
    values: dict[Option, object] = {}
    remaining = list(args)
    while remaining:
        arg = remaining.pop(0)
        if not arg.startswith("--"):
            raise UserError(f"unexpected argument {arg!r}: options of {owner} start with --")
        name, equals, text = arg.removeprefix("--").partition("=")
        option = _find_option(owner, options, name)
        is_negated = name.replace("_", "-") != option.name  # it is spelled --no-NAME
        takes_word = option.kind is not bool or option.nullable  # a flag may be "none"
        if is_negated and equals:
            raise UserError(f"{option} takes no value: {option.usage()}")
        if is_negated:
            values[option] = False
        elif equals:
            values[option] = option.convert(text)
        elif takes_word and remaining and not remaining[0].startswith("--"):
            values[option] = option.convert(remaining.pop(0))
        elif option.kind is bool:
            values[option] = True
        else:
            raise UserError(f"{option} needs a value: {option.usage()}")
    for option in options:
        if option.default is REQUIRED and option not in values and not allow_missing:
            raise UserError(f"{owner} needs {option.usage()}")
    return values


def _reject_shared_flags(owner: str, options: Sequence[Option]) -> None:
    """Raise UserError if the command has taken a flag that may have been meant for the model."""
    for flag in taken_by_command.get():
        if any(option.is_spelled(flag.removeprefix("--")) for option in options):
            raise UserError(
                f"{flag} is an option of both the command and {owner}. Add -- to separate them: "
                f"write '{flag} ... --' for the command's option, or '-- {flag} ...' for the "
                "model's option"
            )


def _find_option(owner: str, options: Sequence[Option], name: str) -> Option:
    """Return the only option that ``--name`` sets."""
    matching = [option for option in options if option.is_spelled(name)]
    if not matching:
        raise UnknownOptionError(owner, name, [option.name for option in options])
    if len(matching) > 1:
        twins = " or ".join(option.path for option in matching)
        raise UserError(f"--{name} of {owner} could set {twins}: rename or remove one of them")
    return matching[0]


def arguments(values: Mapping[Option, object]) -> dict[str, object]:
    """Return the keyword arguments for the model's factory function."""
    keywords: dict[str, object] = {}
    changed: dict[str, tuple[Any, dict[str, object]]] = {}  # parameter -> (default, overrides)
    for option, value in values.items():
        if option.field is None:
            keywords[option.parameter] = value
        else:
            _, overrides = changed.setdefault(option.parameter, (option.record, {}))
            overrides[option.field] = value
    return keywords | {name: replace(record, **new) for name, (record, new) in changed.items()}


def _ignored_checks(
    model: Model, factory: Callable[..., Any], keywords: Mapping[str, object]
) -> Iterator[Finding]:
    """Yield a finding if the model lacks the check of ``--refinement`` or ``--liveness``."""
    parameters = signature(factory).parameters

    def is_on(name: str) -> bool:
        return name in parameters and keywords.get(name, parameters[name].default) is True

    if is_on(REFINEMENT) and not model.refinement:
        problem = f"--{REFINEMENT} is on, but the model refines no spec"
        yield Finding(f"unused {REFINEMENT}", problem, ": return refined(...)")
    if is_on(LIVENESS) and not model.has_liveness:
        problem = f"--{LIVENESS} is on, but the model has no temporal property"
        yield Finding(f"unused {LIVENESS}", problem, ": add one to properties=, or use after_gst()")


def instantiate(factory: Callable[..., Any], values: Mapping[Option, object]) -> Any:
    """Call a model's factory function with these options. Each changes only what it names."""
    rebased = {}
    for option, value in values.items():
        base = _base(factory, values, option)
        rebased[option if base is None else replace(option, record=base)] = value
    keywords = arguments(rebased)
    model = factory(**keywords)  # its own errors come first
    if isinstance(model, Model):
        for phase in model.phases:
            require_variant_in(phase.protocol, factory)
        findings = tuple(_ignored_checks(model, factory, keywords))
        known = model.provenance
        builders = tuple(
            builder for builder in builders_of(factory) if builder not in known.builders
        )
        if findings or builders:
            model = noted(
                model, findings=known.findings + findings, builders=known.builders + builders
            )
    for option in values:
        if option.is_default_computed and _base(factory, values, option) is None:
            siblings = (
                other for other in options_of(factory) if other.parameter == option.parameter
            )
            if missing := ", ".join(str(sibling) for sibling in siblings if sibling not in values):
                raise ModelError(
                    f"cannot tell what the model function chooses if {option.parameter} is None: "
                    f"write that default in its signature, or give {missing} as well as {option}"
                )
    return model


def _base(factory: Callable[..., Any], values: Mapping[Option, object], option: Option) -> Any:
    """Return the record in which ``option`` sets a field, or None if that is unknown."""
    if not option.is_default_computed:
        return option.record
    others = frozenset(
        (other, value) for other, value in values.items() if other.parameter != option.parameter
    )
    kind: type = type(option.record)
    return _chosen_record(factory, option.parameter, kind, others)


@lru_cache(maxsize=4096)  # a sweep asks repeatedly, and a model may be slow to build
def _chosen_record(
    factory: Callable[..., Any], name: str, kind: type, others: frozenset[tuple[Option, object]]
) -> Any:
    """Return the dataclass that the function uses if its parameter ``name`` is None.

    Given ``faults: Faults | None = None``, the option ``--crashes`` must change one field of the
    Faults that the function would choose. To find those, build the model with the ``others``
    options, and take its only field of type ``kind``. The result is None unless passing that value
    as ``name`` leaves the field unchanged.
    """
    try:
        model = instantiate(factory, dict(others))
        (field,) = (
            declared.name
            for declared in fields(model)
            if isinstance(getattr(model, declared.name), kind)
        )
        record = getattr(model, field)
        again = instantiate(partial(factory, **{name: record}), dict(others))
        phases = (model, again), (model.last_phase, again.last_phase)
        if all(getattr(old, field) == getattr(new, field) for old, new in phases):
            return record
    except Exception as error:  # noqa: BLE001 - the default need not suit the other options
        reraise_interruption(error)
    return None


def defaults(factory: Callable[..., Any], values: Mapping[Option, object]) -> dict[Option, object]:
    """Return the value that each option has if it is left out of ``values``, where it is known."""
    known = {}
    for option in options_of(factory):
        if option.field is None:
            known[option] = option.default
        elif (record := _base(factory, values, option)) is not None:
            known[option] = getattr(record, option.field)
    return known


def omitted(factory: Callable[..., Any], values: Mapping[Option, object]) -> dict[str, Any]:
    """Return the options that ``values`` leaves out, as :func:`option_values` would.

    A default that no command line could give, such as None for a ``str``, is not among them.
    """
    known = defaults(factory, values)
    names = Counter(option.name for option in known)
    return option_values(
        {
            option: value
            for option, value in known.items()
            if option not in values and names[option.name] == 1 and option.accepts(value)
        }
    )


def without_defaults(
    factory: Callable[..., Any], values: Mapping[Option, object]
) -> dict[Option, object]:
    """Omit the options that have their default value, unless the function chooses another one."""
    # If there are several records, the function may choose each by the others.
    is_entangled = len({option.parameter for option in values if option.is_default_computed}) > 1
    known = {} if is_entangled else defaults(factory, values)
    return {
        option: value
        for option, value in values.items()
        if value != option.default
        or (option.is_default_computed and value != known.get(option, REQUIRED))
    }


def option_values(values: Mapping[Option, object]) -> dict[str, Any]:
    """Return the options' values as JSON, keyed by their command-line names."""
    return {
        option.name: value.value if isinstance(value, Enum) else value
        for option, value in values.items()
    }


def option_args(options: Mapping[str, object]) -> list[str]:
    """Convert the result of :func:`option_values` back to command-line arguments."""
    args = []
    for name, value in options.items():
        is_keyword = value is None or isinstance(value, bool)
        args.append(f"--{name}={str(value).lower() if is_keyword else value}")
    return args
