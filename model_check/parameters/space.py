"""The configurations that the ranges of a model function span.

Sweeps, rows with ``--draws`` and Hypothesis tests choose configurations by themselves. They need to
know which values each parameter may take, and there are usually too many combinations to try all.
Suppose that a model function declares these ranges::

    nodes: Annotated[int, Vary(1, 2, 3)] = 2
    faults: Annotated[Faults, Vary(crashes=(0, 1))] = Faults()

Its :class:`Space` then has two *axes*, ``nodes`` and ``crashes``, and six configurations. A *point*
names one of them by an index on each axis: the defaults are (1, 0), and (2, 1) stands for
``--nodes 3 --crashes 1``. A *setting* maps such options to their values. An option that the user
has given is *fixed*, and has no axis. A point is *invalid* if the model function *rejects* it by
raising ModelError or ValueError, or if it fails a *constraint*, the predicate ``where`` of a range.

There are three ways to choose points. :meth:`Space.nearest_first` orders them for the searches of a
sweep: here (1, 0), (0, 0), (2, 0), (1, 1) and so on. :meth:`Space.draws` picks a few that differ
widely, for random walks. :attr:`Space.samples` gives the weights with which a Hypothesis test
draws. Read :meth:`Space.setting` and :meth:`Space.model` first, then those three, and then
:func:`drawn_rows`. ranges.py turns the annotations into axes.
"""

import shlex
from collections import deque
from collections.abc import Callable, Hashable, Iterator, Mapping
from functools import cached_property
from itertools import combinations_with_replacement
from math import ceil
from random import Random
from typing import NamedTuple

from paxiom.impl.interruptions import reraise_interruption
from paxiom.model_check.base.command_line import flags
from paxiom.model_check.base.errors import (
    MissingFeatureError,
    ModelError,
    NoInstanceError,
    UserError,
)
from paxiom.model_check.model.caveats import Finding
from paxiom.model_check.model.model import Model
from paxiom.model_check.parameters.options import (
    LIVENESS,
    REFINEMENT,
    REQUIRED,
    Option,
    defaults,
    instantiate,
    metadata,
    option_values,
    options_of,
    parameter_hints,
    without_defaults,
)
from paxiom.model_check.parameters.ranges import (
    HOW_TO_DECLARE,
    UNSET,
    Axis,
    Constraint,
    ModelFunction,
    Setting,
    Vary,
    checks_liveness,
    declared_ranges,
    open_axes,
)
from paxiom.model_check.parameters.rows import SuiteRow, bound_options, suite_of

# A configuration: for each axis, the index of its value. A sampled row of the suite may have values
# that the ranges lack. Its point then ends with one more index, into Space._outside. In the example
# above, the first such row is (UNSET, 0, 0) if it has --nodes 5.
Point = tuple[int, ...]
NODES = "nodes"  # name of the parameter that sets the number of nodes
BOUND_WEIGHTS = (1, 4, 16, 64)  # how often a bound's values are drawn; the last weight repeats
CANDIDATES_PER_DRAW = 4  # the draws of a row are chosen among this many valid configurations each
ATTEMPTS_PER_CANDIDATE = 20  # most combinations of values may be invalid
ATTEMPTS_FOR_RARE_VALUES = 1_000  # until a value counts as always rejected


class Rejection(NamedTuple):
    """The error that a model function has raised for the configuration with these flags."""

    flags: str
    reason: str


class Space:
    """The configurations of a model function: every combination of the values in its ranges.

    Args:
        function: The model function. If it is a :func:`functools.partial`, the parameters that it
            binds by keyword do not vary.
        fixed: Options that keep the given value in every configuration.
        premises: Constraints by name, which apply beside those of the axes.

    Raises:
        UserError: If a range is empty or has a value of the wrong type.

    """

    def __init__(
        self,
        function: ModelFunction | Model,
        fixed: Setting | None = None,
        premises: Mapping[str, Constraint] | None = None,
    ) -> None:
        if isinstance(function, Model) or not callable(function):
            raise UserError(
                "only a model function has parameters to vary, so give the function that builds "
                f"the model, without calling it. {HOW_TO_DECLARE}"
            )
        self.function = function
        self.fixed = fixed or {}
        self.options = options_of(function)
        self.axes = open_axes(function, self.fixed)
        self._constraints = {axis.name: axis.where for axis in self.axes if axis.where}
        self._constraints.update(premises or {})
        self._outside: list[Setting] = []  # the rows of the suite that lie outside the ranges
        self._named: set[Point] = set()  # the sampled rows, to which no constraint applies
        self._require_selectable()
        # The ``values`` that the function has accepted.
        self._accepted: set[tuple[int, int]] = set()
        self._has_tried_rare_values = False
        self._has_met_false_axiom = False
        self.rejected: dict[Point, str] = {}  # why each invalid configuration was rejected
        self._lacking: set[Point] = set()  # those that need a feature which the class lacks
        self.rejections: list[Rejection] = []  # those that the model function itself has rejected
        self.constrained: set[str] = set()  # the axes whose ``where`` has been false
        self.false_axioms: list[str] = []  # describes the rejected ones that violate a spec's axiom

    def require_ranges(self) -> None:
        """Raise UserError unless some parameter varies."""
        if not self.axes:
            problem = f"it has no ranges. {HOW_TO_DECLARE}"
            if declared := declared_ranges(self.function, self.options, self.fixed):
                problem = (
                    "every parameter with a range is fixed. Leave one of them unset "
                    f"({', '.join(declared)}), or check the model without a sweep"
                )
            raise UserError(f"the model has nothing to vary: {problem}")

    def _require_selectable(self) -> None:
        """Raise UserError if a configuration would have an ambiguous option, or lack one."""
        for option in self.options:
            twins = [other.parameter for other in self.options if other.name == option.name]
            if len(twins) > 1 and option in self.setting(self.origin):
                raise UserError(
                    f"{option} could set any of the parameters {', '.join(twins)}, so no command "
                    "could select a configuration: rename one, or replace it with plain parameters"
                )
            if option.default is REQUIRED and option not in self.setting(self.origin):
                raise UserError(f"{option.parameter} has no default and no range. {HOW_TO_DECLARE}")

    @property
    def shape(self) -> tuple[int, ...]:
        """The number of values on each axis."""
        return tuple(len(axis.settings) for axis in self.axes)

    @cached_property
    def values(self) -> list[tuple[int, int]]:
        """Every value of every range, as the position of its axis and its index."""
        return [
            (position, index) for position, size in enumerate(self.shape) for index in range(size)
        ]

    @property
    def origin(self) -> Point:
        """The configuration with the first value of each range."""
        return (0,) * len(self.axes)

    @cached_property
    def default(self) -> Point:
        """The configuration with only the fixed options. It may lie outside the ranges."""
        return self.point_of({})

    @cached_property
    def sampled_rows(self) -> list[Point]:
        """The sampled rows of the suite that agree with the fixed options, or their draws.

        A Hypothesis test takes these in some of its examples, since they may be far larger than
        the ranges allow. A point cannot express ``--without`` or ``--mutant``.
        """
        fixed = {**bound_options(self.function), **self.fixed}
        is_liveness = checks_liveness(self.options, fixed)
        rows = [
            row for row in suite_of(self.function) if row.walks and not (row.without or row.mutant)
        ]
        points: list[Point] = []
        for row in rows:
            setting = {**fixed, **row.setting(self.options)}
            is_same_kind = checks_liveness(self.options, setting) == is_liveness
            if is_same_kind and not row_conflicts(row, self.function, fixed):
                points += map(self._add_row, drawn_rows(row, self.function, fixed))
        return list(dict.fromkeys(points))

    def _add_row(self, row: SuiteRow) -> Point:
        """Return the point of a row. If the axes cannot express its options, store those too."""
        setting = row.setting(self.options)
        point = self.point_of(setting)
        changed = without_defaults(self.function, {**self.setting(point), **setting})
        if not changed.items() <= self.setting(point).items():
            point = (*point, len(self._outside))
            self._outside.append(setting)
        self._named.add(point)
        return point

    def is_in_ranges(self, point: Point) -> bool:
        """Whether a configuration is a combination of values from the ranges."""
        return len(point) == len(self.axes) and UNSET not in point

    def point_of(self, setting: Setting) -> Point:
        """Return the indexes of the values that the axes have with these options."""
        first = self.setting(self.origin)
        required = {option: value for option, value in first.items() if option.default is REQUIRED}
        given = {**required, **self.fixed, **setting}
        values = defaults(self.function, given) | given
        return tuple(axis.index_in(values) for axis in self.axes)

    @cached_property
    def samples(self) -> list[list[int]]:
        """For each axis, the indexes from which a random run draws one, smallest value first.

        An index is repeated to make it more likely: ``crashes`` in (0, 1) gives [0, 1, 1, 1, 1].
        Ascending integers are taken for a bound. Its higher values are far more likely, since a run
        under a high bound may still stay below a low one. Most draws have the first value on all
        other axes, since few bugs need another, and some values hide bugs. The exception is
        ``refinement``, which is on in about half of these draws. A suite's row never draws it.
        """
        others = sum(len(axis.settings) - 1 for axis in self.axes if not axis.is_ordered)

        def weight(axis: Axis, index: int) -> int:
            if axis.is_ordered:
                return BOUND_WEIGHTS[min(index, len(BOUND_WEIGHTS) - 1)]
            return 1 if index or axis.name == REFINEMENT else max(2 * others, 1)

        return [
            [index for index in axis.ascending for _ in range(weight(axis, index))]
            for axis in self.axes
        ]

    def draws(self, count: int, rng: Random, poll: Callable[[], None]) -> list[Point]:
        """Draw up to ``count`` valid configurations; ``poll`` is called before each model is built.

        Each draw is the candidate in which the most pairs of values meet for the first time, as in
        pairwise testing (Cohen et al., The AETG System, IEEE TSE 1997).
        """
        candidates = self._candidates(CANDIDATES_PER_DRAW * count, rng, poll)
        pairs = {point: _pairs_in(self.varied(point)) for point in candidates}
        chosen: list[Point] = []
        met: set[Hashable] = set()
        while pairs and len(chosen) < count:
            best = max(pairs, key=lambda point: len(pairs[point] - met))
            chosen.append(best)
            met |= pairs.pop(best)
        return chosen

    def _candidates(self, count: int, rng: Random, poll: Callable[[], None]) -> list[Point]:
        """Draw up to ``count`` valid configurations, and go on until each value is in one.

        A value may be valid in only a few combinations. Without the further attempts, it could be
        missed by chance, and then be reported as always rejected. The further valid configurations
        are returned too, since one may be the only candidate with its value.
        """
        missing = set(self.values)
        tried: set[Point] = set()
        valid: list[Point] = []
        usual_attempts = ATTEMPTS_PER_CANDIDATE * count
        for attempt in range(max(usual_attempts, ATTEMPTS_FOR_RARE_VALUES)):
            has_enough = len(valid) >= count or attempt >= usual_attempts
            if has_enough and not missing:
                break
            point = tuple(map(rng.randrange, self.shape))
            poll()
            if len(valid) >= count and missing.isdisjoint(enumerate(point)):
                continue  # its model would show nothing new, and may take a second to build
            if point not in tried and self.model(point):
                valid.append(point)
                missing.difference_update(enumerate(point))
            tried.add(point)
        self._has_tried_rare_values = True
        return valid

    def varied(self, point: Point) -> dict[Option, object]:
        """Return the options that the axes have in a configuration."""
        setting: dict[Option, object] = {}
        for axis, index in zip(self.axes, point, strict=False):
            if index != UNSET:
                setting |= axis.settings[index]
        return setting

    def setting(self, point: Point) -> dict[Option, object]:
        """Return the options of a configuration, including the fixed ones."""
        row = self._outside[point[-1]] if len(point) > len(self.axes) else {}
        return {**self.fixed, **row, **self.varied(point)}

    def flags(self, point: Point) -> str:
        """Return the command-line options that select a configuration, omitting defaults."""
        return flags(option_values(without_defaults(self.function, self.setting(point))))

    def describe(self, point: Point) -> str:
        """Return a phrase that identifies a configuration in an error message."""
        return f"with {self.flags(point) or 'the default options'}"

    def _is_wanted(self, point: Point) -> bool:
        """Whether a configuration passes each ``where``, as its unrefined model shows."""
        unrefined = {option: False for option in self.options if option.name == REFINEMENT}
        try:
            model = instantiate(self.function, {**self.setting(point), **unrefined})
        except ModelError, ValueError:
            return True
        return all(where(model) for where in self._constraints.values())

    def model(self, point: Point, *, is_constrained: bool = True) -> Model | None:
        """Build the model of a configuration; return None if the configuration is invalid.

        The model function rejects a configuration by raising ModelError or ValueError. The reason
        for each rejection is recorded in ``rejected``. Unless ``is_constrained``, the predicates
        ``where`` are ignored.
        """
        try:
            model: object = instantiate(self.function, self.setting(point))
        except (ModelError, ValueError) as error:
            self.rejected[point] = str(error)
            if isinstance(error, MissingFeatureError):
                self._lacking.add(point)
            # A report lists each distinct reason. The error for a false axiom names the elements at
            # which it fails, and those vary with the configuration, so only the first is kept.
            if not (isinstance(error, NoInstanceError) and self._has_met_false_axiom):
                self.rejections.append(Rejection(self.flags(point), str(error)))
            self._has_met_false_axiom |= isinstance(error, NoInstanceError)
            if isinstance(error, NoInstanceError) and self._is_wanted(point):
                self.false_axioms.append(f"{self.describe(point)}: {error}")
            return None
        except UserError:
            raise
        except Exception as error:
            reraise_interruption(error)
            problem = f"the model function raised {error!r}"
            raise ModelError(f"{self.describe(point)}: {problem}") from error
        if not isinstance(model, Model):
            raise UserError(f"the model function returned {type(model).__name__}, not a Model")
        # This precedes the constraints, since a value that only they exclude deserves no warning.
        self._accepted.update(enumerate(point))
        failed = [name for name, where in self._constraints.items() if not where(model)]
        if failed and is_constrained and point not in self._named:
            self.rejected[point] = f"the constraint on {failed[0]} is false"
            self.constrained.update(failed)
            return None
        return model

    def always_rejected(self) -> dict[tuple[int, int], str]:
        """Return the ``values`` that the function has rejected and never accepted, and why.

        It is normal to reject a combination. But a value that is always rejected is never tested,
        although its range suggests that it is, so the user has to be told.
        """
        reasons = {
            value: why
            for point, why in reversed(self.rejected.items())
            if point not in self._lacking
            for value in enumerate(point)
        }
        return {
            value: reasons[value]
            for value in self.values
            if value in reasons and value not in self._accepted
        }

    def retry_rejected_values(self) -> None:
        """Try each value that was always rejected in many further configurations."""
        if self.always_rejected():
            self._candidates(0, Random(0), lambda: None)  # noqa: S311 - no secrets

    def findings(self) -> Iterator[Finding]:
        """Yield what the ranges promise, but no check can cover.

        That is a configuration that violates an axiom of the spec, or a value that was always
        rejected, once ``draws`` or ``retry_rejected_values`` has tried many configurations with it.
        """
        yield from (Finding("false axiom", text) for text in self.false_axioms[:1])
        if not self._has_tried_rare_values:
            return
        for (position, index), reason in self.always_rejected().items():
            axis = self.axes[position]
            value = f"{axis.name} {axis.labels[index]}"
            yield Finding(f"rejected {value}", f"no valid configuration has {value}: {reason}")

    def nearest_first(self) -> Iterator[Point]:
        """Yield all combinations of the ranges, in the order of their distance from the defaults.

        One step changes the value on one axis to a neighbour. A default outside its range may be
        unsafe with the other ranges, so the nearest value stands in for it. Only a default of None,
        with which the function chooses a value itself, counts as a part of every range.
        """
        start = tuple(
            axis.in_place_of_default() if index == UNSET else index
            for axis, index in zip(self.axes, self.default, strict=True)
        )
        queue = deque([start])
        seen = {start}
        while queue:
            point = queue.popleft()
            yield point
            for position, axis in enumerate(self.axes):
                for index in axis.neighbours(point[position]):
                    successor = (*point[:position], index, *point[position + 1 :])
                    if successor not in seen:
                        seen.add(successor)
                        queue.append(successor)


def row_conflicts(row: SuiteRow, function: ModelFunction, fixed: Setting) -> Setting:
    """Return the fixed options to which a row of a function's suite gives other values."""
    setting = row.setting(options_of(function))
    return {option: value for option, value in fixed.items() if setting.get(option, value) != value}


def row_args(function: ModelFunction, setting: Setting) -> tuple[str, ...]:
    """Write the options of a row that a sweep prints, for the user to paste into a suite.

    Defaults are omitted. But ``--liveness`` and ``--refinement`` are written whenever they are on,
    since ``function`` may be a partial function that has turned them on.
    """
    checks = (option for option in options_of(function) if option.name in (LIVENESS, REFINEMENT))
    asked = {option: True for option in checks if setting.get(option, option.default) is True}
    return tuple(shlex.split(flags(option_values(without_defaults(function, setting) | asked))))


def drawn_rows(
    row: SuiteRow,
    function: ModelFunction,
    fixed: Setting,
    seed: int = 0,
    poll: Callable[[], None] = lambda: None,
    on_rejections: Callable[[list[Rejection]], None] = lambda _: None,
) -> list[SuiteRow]:
    """Return the rows that a row with ``--draws`` stands for. Any other row stands for itself.

    There are fewer draws if the ranges have fewer valid configurations. If the function rejects a
    value in every configuration that is tried, one with that value follows the draws, and fails or
    is left out like any row.

    ``poll`` is called before each model is built, and may raise an exception. ``on_rejections``
    is told why the function has rejected the configurations that were skipped.
    """
    if not row.draws:
        return [row]
    options = options_of(function)
    given = {**row.setting(options), **fixed}
    declared = declared_ranges(function, options, given)
    if not declared:
        raise UserError(f"the suite's row {row.text!r} has nothing to draw. {HOW_TO_DECLARE}")
    rng = Random(f"{seed} {row.args}")  # noqa: S311 - no secrets
    # A check of refinement changes no step, so a draw that differs only in it explores nothing new.
    undrawn = {option: option.default for option in options if option.name == REFINEMENT}
    # The premises of progress also hold for a fixed option. Raft with --no-noop, for example, must
    # not be drawn with requests, since it would wait for a further request to commit them.
    premises = {
        name: vary.where for name, vary in declared.items() if vary.for_liveness and vary.where
    }
    space = Space(function, undrawn | given, premises)
    chosen = list(map(space.varied, space.draws(row.draws, rng, poll)))
    on_rejections(space.rejections)
    if not chosen:  # the row's own configuration will show why
        return [row]
    walks = ceil(row.walks / len(chosen))
    for position, index in space.always_rejected():
        chosen.append({**chosen[0], **space.axes[position].settings[index]})
    return [row.drawn(flags(option_values(setting)), walks) for setting in chosen]


def _pairs_in(setting: Setting) -> set[Hashable]:
    """Return each two values that a setting has together, and each value paired with itself."""
    values = [(option.name, value) for option, value in setting.items()]
    return set(combinations_with_replacement(values, 2))


def options_off(function: ModelFunction, setting: Setting) -> tuple[str, ...]:
    """Return the options that are zero or off, or are None and may stand for that.

    If a search leaves a part of the model unused, its warning suggests turning these options on.
    None counts as off if the option's range has 0. The fields of a dataclass are left out, and so
    is ``refinement``, which changes no step.
    """
    hints = parameter_hints(function, include_extras=True)

    def is_off(option: Option) -> bool:
        value = setting.get(option, option.default)
        if value is None:
            return any(0 in vary.values for vary in metadata(hints.get(option.parameter), Vary))
        return option.kind in (int, bool) and value == 0

    plain = (
        option
        for option in options_of(function)
        if option.field is None and option.name != REFINEMENT
    )
    return tuple(str(option) for option in plain if is_off(option))
