"""The range of a parameter of a model function, and the axes that such ranges declare.

An *axis* is a parameter, or a field of one, with the values that it may take. For example,
``faults: Annotated[Faults, Vary(crashes=(0, 1))]`` gives the axis ``crashes``, whose values are the
*settings* ``--crashes 0`` and ``--crashes 1``. space.py combines the axes into configurations.
"""

import inspect
from annotationlib import ForwardRef
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, fields
from functools import cached_property, partial
from itertools import chain
from typing import Any

from paxiom.impl.hints import signature, unaliased
from paxiom.model_check.base.command_line import flags
from paxiom.model_check.base.errors import UserError, suggestion
from paxiom.model_check.model.model import Model
from paxiom.model_check.parameters.options import (
    LIVENESS,
    REFINEMENT,
    Option,
    members,
    metadata,
    option_values,
    options_of,
    parameter_hints,
    spelling,
)

ModelFunction = Callable[..., Model]
UNSET = -1  # in place of an index: the default, which is not in the range
Setting = Mapping[Option, object]
Constraint = Callable[[Model], bool]
HOW_TO_DECLARE = """Declare a range on a parameter of the model function:

    from typing import Annotated
    from paxiom import Faults, Vary

    def model(
        nodes: Annotated[int, Vary(3, 2, 4, 5)] = 3,
        faults: Annotated[Faults, Vary(crashes=range(3))] = Faults(),
    ): ..."""


class Vary:
    """The range of a parameter of a model function, for sweeps, draws and Hypothesis tests.

    Write it as the metadata of :data:`typing.Annotated`. It does not restrict the parameter or
    change its default. The protocol should be safe for every combination of values from the ranges,
    since a violation in any combination is reported.

    A sweep searches the values near the default first. A Hypothesis test prefers the higher of
    ascending integers, which it takes for a bound, and the first of any other values.

    Args:
        *values: The values of the parameter, or one ``range``, list or tuple of them.
        where: A predicate on the model. A configuration is skipped if the predicate is false. The
            predicate is ignored if the parameter is fixed, unless the range is ``for_liveness``
            and a row with ``--draws`` chooses the configuration.
        for_liveness: The range applies only if the function's parameter ``liveness`` is true, and
            then replaces those that are written before it.
        **field_values: For a dataclass such as :class:`Faults`, the values of each field.

    Example:
        >>> from typing import Annotated
        >>> from paxiom import Faults, Vary, check
        >>> from paxiom.protocols import paxos
        >>> def small_paxos(
        ...     nodes: Annotated[int, Vary(1, 2)] = 2,
        ...     faults: Annotated[Faults, Vary(crashes=range(2))] = Faults(),
        ... ):
        ...     return paxos(nodes=nodes, ballots=1, faults=faults)
        >>> len(check(small_paxos, sweep=True).suite.searched)
        4

    """

    def __init__(
        self,
        *values: object,
        where: Constraint | None = None,
        for_liveness: bool = False,
        **field_values: Iterable[object],
    ) -> None:
        self.values = _as_tuple(values[0]) if len(values) == 1 else values
        self.field_values = {name: _as_tuple(given) for name, given in field_values.items()}
        self.where = where
        self.for_liveness = for_liveness

    def __repr__(self) -> str:
        named = (f"{name}={values}" for name, values in self.field_values.items())
        return f"Vary({', '.join([*map(repr, self.values), *named])})"


def _as_tuple(values: object) -> tuple[object, ...]:
    return tuple(values) if isinstance(values, range | list | tuple) else (values,)


@dataclass(frozen=True)
class Axis:
    """A parameter or field that varies. Each value is a setting of command-line options."""

    name: str
    settings: tuple[Setting, ...]
    where: Constraint | None = None

    @cached_property
    def is_ordered(self) -> bool:
        """Whether the values are ascending integers, like those of a bound."""
        return bool(self.numbers) and self.numbers == sorted(self.numbers)

    @property
    def labels(self) -> list[str]:
        """The values as text.

        A dataclass is written as command-line options, omitting those that are constant or unset.
        """
        if len(self.settings[0]) == 1:
            return [str(*option_values(setting).values()) for setting in self.settings]
        varying = [
            option
            for option in self.settings[0]
            if len({setting[option] for setting in self.settings}) > 1
        ]
        labels = []
        for setting in self.settings:
            shown = {option: setting[option] for option in varying if _is_set(setting[option])}
            labels.append(f"({flags(option_values(shown))})")
        return labels

    @property
    def constraint(self) -> str:
        """How a report describes ``where``: by its name and the first line of its docstring."""
        where = self.where.func if isinstance(self.where, partial) else self.where
        name = getattr(where, "__name__", type(where).__name__)
        return ": ".join([name, *(inspect.getdoc(where) or "").splitlines()[:1]])

    def index_in(self, values: Setting) -> int:
        """Return the index of the first setting that agrees with ``values``, or else UNSET."""
        for index, setting in enumerate(self.settings):
            if setting.items() <= values.items():
                return index
        return UNSET

    def in_place_of_default(self) -> int:
        """Return the index at which a sweep starts if the default is outside the range.

        It is that of the nearest integer, or else of the first value. But a default of None lets
        the model function choose a value, so the sweep keeps that default: the index is UNSET.
        """
        option = next(iter(self.settings[0]))
        if option.is_default_computed or (option.field is None and option.default is None):
            return UNSET
        default = option.default
        if self.numbers and isinstance(default, int):
            return min(self.ascending, key=lambda index: abs(self.numbers[index] - default))
        return 0

    @cached_property
    def ascending(self) -> list[int]:
        """The indexes, by value on an axis of integers, and otherwise as they were written."""
        indexes = range(len(self.settings))
        return sorted(indexes, key=self.numbers.__getitem__) if self.numbers else list(indexes)

    def neighbours(self, index: int) -> list[int]:
        """Return the indexes of the next lower and higher integer, or else of all other values."""
        if index == UNSET or not self.numbers:
            return [other for other in range(len(self.settings)) if other != index]
        rank = self.ascending.index(index)
        return [other for place, other in enumerate(self.ascending) if abs(place - rank) == 1]

    @cached_property
    def numbers(self) -> list[int]:
        """The values if they are all integers, and otherwise an empty list."""
        values: list[Any] = [value for setting in self.settings for value in setting.values()]
        return (
            values if len(values) == len(self.settings) and set(map(type, values)) == {int} else []
        )


def _is_set(value: object) -> bool:
    return value is not None and value is not False


def checks_liveness(options: Sequence[Option], setting: Setting) -> bool:
    """Whether a setting, or else the default, makes the model check liveness."""
    return any(setting.get(option, option.default) for option in options if option.name == LIVENESS)


def declared_ranges(
    function: ModelFunction, options: Sequence[Option], fixed: Setting
) -> dict[str, Vary]:
    """Return the range of each parameter that has one."""
    hints = parameter_hints(function, include_extras=True)
    declared = {}
    is_liveness = checks_liveness(options, fixed)
    for name, parameter in signature(function).parameters.items():
        hint: Any = hints.get(name)
        if isinstance(hint, Vary) or isinstance(parameter.default, Vary):
            raise UserError(f"the range of {name} belongs inside Annotated. {HOW_TO_DECLARE}")
        # A default such as a tuple or a function shows that the parameter cannot vary.
        may_vary = parameter.default is None or any(option.parameter == name for option in options)
        if may_vary and (undefined := _undefined_parts(hint)):
            raise UserError(
                f"the range of {name} cannot be read, because {undefined[0]} is not defined at "
                "run time: check the spelling, import it outside 'if TYPE_CHECKING', or if it is "
                "local, remove 'from __future__ import annotations'"
            )
        for vary in metadata(hint, Vary):
            if name == LIVENESS:
                raise UserError(
                    f"{name} cannot have a range, because it chooses among the other ranges: "
                    f"remove its Vary, and sweep once with --{name} and once with --no-{name}"
                )
            if is_liveness or not vary.for_liveness:
                declared[name] = vary
    can_refine = any(option.name == REFINEMENT and option.kind is bool for option in options)
    # Refinement varies even without a range, except with liveness: building the instances of the
    # specs took more than half of the time of such a sweep.
    if declared and can_refine and not is_liveness:
        declared.setdefault(REFINEMENT, Vary((False, True)))
    return declared


def _undefined_parts(hint: object) -> list[str]:
    """Return the undefined expressions in a hint that may be an alias with a range, or a value."""
    parts = list(members(unaliased(hint)))
    for vary in metadata(hint, Vary):
        parts += chain([vary.where], vary.values, *vary.field_values.values())
    return [part.__forward_arg__ for part in parts if isinstance(part, ForwardRef)]


def open_axes(function: ModelFunction, fixed: Setting) -> tuple[Axis, ...]:
    """Return the axes of the ranges that neither ``fixed`` nor a partial function has fixed."""
    options = options_of(function)
    bound = function.keywords if isinstance(function, partial) else {}
    return tuple(
        axis
        for parameter, vary in declared_ranges(function, options, fixed).items()
        for axis in _axes(parameter, vary, options)
        if parameter not in bound and fixed.keys().isdisjoint(axis.settings[0])
    )


def _axes(parameter: str, vary: Vary, options: Sequence[Option]) -> Iterator[Axis]:
    """Yield the axes that a range declares: one for the parameter, or one for each field."""
    by_field = {option.field: option for option in options if option.parameter == parameter}
    if not by_field:
        raise UserError(
            f"{parameter} cannot vary, because no command-line option could set it: use an int, "
            "float, bool, str or Enum, or a dataclass of these with a default"
        )
    if vary.values and vary.field_values:
        raise UserError(f"the range of {parameter} has both values and fields. {HOW_TO_DECLARE}")
    # As in Option.field, None stands for the whole parameter.
    ranges: Mapping[Any, tuple[object, ...]] = vary.field_values or {None: vary.values}
    for name, values in ranges.items():
        if not values:
            raise UserError(f"the range of {name or parameter} is empty. {HOW_TO_DECLARE}")
        settings: list[Setting]
        if name in by_field:
            for value in values:
                _require_settable(by_field[name], value)
            settings = [{by_field[name]: value} for value in values]
        elif name is None:
            settings = [_setting_of(record, list(by_field.values())) for record in values]
        else:
            hint = suggestion(name, filter(None, by_field))
            raise UserError(
                f"{parameter} has no field {name!r} that can vary{hint}. {HOW_TO_DECLARE}"
            )
        distinct = [item for index, item in enumerate(settings) if item not in settings[:index]]
        yield Axis(spelling(name or parameter), tuple(distinct), vary.where)


def _setting_of(record: Any, options: Sequence[Option]) -> Setting:
    """Return the options that turn the default of a dataclass parameter into ``record``."""
    parameter = options[0].parameter
    default = options[0].record
    if type(record) is not type(default):
        kind = type(default).__name__
        example = f"Vary({kind}(...), {kind}(...)) or Vary({options[0].field}=(...))"
        raise UserError(f"the range of {parameter} contains {record!r}: write {example}")
    settable = {option.field for option in options}
    for field in fields(default):
        if field.name in settable:
            continue
        if getattr(record, field.name) != getattr(default, field.name):
            raise UserError(
                f"{parameter}.{field.name} cannot vary, because no command-line option could set "
                "it: give it the same value as in the parameter's default"
            )
    return {option: getattr(record, option.field or "") for option in options}


def _require_settable(option: Option, value: object) -> None:
    """Raise UserError unless the command line can give ``value`` to ``option``."""
    kinds = (int, float) if option.kind is float else (option.kind,)
    if type(value) not in kinds and not option.accepts(value):
        name = option.field or option.parameter
        raise UserError(
            f"the range of {name} contains {value!r}: "
            f"write only values of type {option.kind.__name__}"
        )
