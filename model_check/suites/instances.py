"""Build the model of each row of a suite, with the user's class and options.

A row that applies becomes an :class:`Instance`, which is ready to run. A row that contradicts what
the user has given is *left out*, with the reason. check.py explains the kinds of rows.
"""

from collections.abc import Callable, Hashable, Iterable, Iterator
from dataclasses import dataclass, replace
from functools import cache, cached_property
from itertools import takewhile

from paxiom.model_check.base.command_line import flags
from paxiom.model_check.base.errors import (
    MissingFeatureError,
    ModelError,
    UnknownPropertyError,
    UserError,
)
from paxiom.model_check.explore.walks.fair import why_not_sampled
from paxiom.model_check.model.caveats import Finding
from paxiom.model_check.model.deadlock import NAMES
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.selection import Selection
from paxiom.model_check.parameters.options import (
    LIVENESS,
    REFINEMENT,
    instantiate,
    option_values,
    parse_options,
    without_defaults,
)
from paxiom.model_check.parameters.ranges import ModelFunction, Setting
from paxiom.model_check.parameters.rows import SuiteRow
from paxiom.model_check.parameters.space import Rejection, drawn_rows, row_conflicts
from paxiom.model_check.semantics.purity.calls import poll
from paxiom.model_check.suites.account import ConfigurationKey, LeftOut, row_key
from paxiom.model_check.suites.weaker import fixed_options, without_checks
from paxiom.model_check.targets import load
from paxiom.model_check.targets.target import Target
from paxiom.model_check.targets.variants import NO_LIVENESS, NO_REFINEMENT


@dataclass(frozen=True)
class Instance:
    """A row that is ready to run: its model has been built, with the user's class and options.

    Attributes:
        row: The row. Its ``without`` has the exact names of the properties.
        target: The user's target, or that of the safe variant which the row names. It lacks the
            checks that the row drops.
        setting: The options of ``function``, including those that the user gave.
        model: The model, with all its properties.
    """

    row: SuiteRow
    target: Target
    function: ModelFunction
    setting: Setting
    model: Model

    @cached_property
    def configuration(self) -> ConfigurationKey:
        """Identifies the model. Rows that differ only in ``--without`` or ``--walks`` share it."""
        changed = without_defaults(self.function, self.setting)
        return ConfigurationKey(
            self.target.mutant_name, frozenset(changed.items()), self.row.has_mutant_bounds
        )

    @property
    def key(self) -> Hashable:
        """A value that two rows share if the user's options have made them the same."""
        return row_key(self.row, self.configuration)

    def selection(self, asked: Selection) -> Selection:
        """Return the properties that this row checks, of those that the user has asked for.

        Walks cannot check every property. A sweep leaves such a property to its searches, whereas a
        suite's walks raise an error, as ``simulate`` does.
        """
        selection = asked.excluding(self.row.without)
        if self.row.walks and self.row.is_in_sweep:
            selection = selection.excluding(why_not_sampled(self.model))
        # Only a search looks for deadlocks, and it has to assume that crashes end.
        if self.row.walks or self.model.faults.has_unlimited_crashes:
            selection = replace(selection, deadlock=False)
        return selection

    def checks(self, asked: Selection) -> frozenset[str]:
        """Return the names of the properties in :meth:`selection`."""
        return self.selection(asked).chosen_in(self.model)

    def wanted(self, asked: Selection) -> frozenset[str]:
        """Return the properties that this row or another must decide; a report names any gap.

        ``--deadlock`` adds "deadlock freedom" to each model, and "deadlock freedom after GST" to a
        model with GST. Walks can check neither. A sampled row may be the only row with GST, and no
        search could then decide the second property. So of these two, a sampled row wants only
        what ``asked.required`` has, which is normally the first.
        """
        wanted = asked.excluding(self.row.without).chosen_in(self.model)
        if self.row.walks and asked.deadlock:
            wanted -= NAMES - asked.required
        return wanted


Built = Instance | LeftOut


def instances_among(rows: Iterable[Built]) -> Iterator[Instance]:
    """Yield the rows that apply."""
    return (built for built in rows if isinstance(built, Instance))


def require_checked(selection: Selection, rows: Iterable[Built], place: str) -> None:
    """Raise UserError unless some row checks each property that the user has asked for."""
    missing = selection.required
    examples = []
    for built in rows:
        if isinstance(built, LeftOut):
            examples.append(f"{built.name} is left out: {built.reason}")
            continue
        missing -= built.checks(selection)
        if not missing:
            return
    name = min(missing)
    need = "a limited number of crashes" if name in NAMES else "that property"
    problem = f"no row checks {name!r}: add a search with {need} to {place}"
    raise UserError("\n".join([problem, *examples[:1]]))


def require_check(name: str, rows: Iterable[Built]) -> None:
    """Raise UserError unless some row has a check that the user has given, such as "liveness"."""
    mark = f"--no-{name}"
    examples = []
    for built in rows:
        if isinstance(built, Instance) and name not in built.row.dropped:
            return
        if isinstance(built, LeftOut) and mark not in built.name.split():
            examples.append(f"{built.name} is left out: {built.reason}")
    example = examples[0] if examples else f"Each has {mark}."
    raise UserError(f"no row can be checked with --{name}\n{example}")


class DeclaredRows:
    """Builds the models of the rows that a model function declares.

    Building a model may take a second, and a row with ``--draws`` builds many. So a row is built
    only when it is first needed.

    Args:
        target: The model function, with the user's class and options.
        rows: Rows of its suite, and those that weaker.py has added.
        is_lenient: Whether any rejection of a row leaves it out, as in the ranges of a sweep.

    Attributes:
        waiting: The rows that :meth:`batches` has yet to yield.
        rejections: Why the model function has rejected the candidates for draws.
    """

    def __init__(
        self, target: Target, rows: Iterable[SuiteRow], *, is_lenient: bool = False
    ) -> None:
        self.waiting = list(dict.fromkeys(rows))
        self._built_so_far: list[Built] = []
        self.rejections: list[Rejection] = []
        self._target = target
        self._is_lenient = is_lenient
        self._built = cache(self._build_draws)
        known = target.options()
        for row in self.waiting:
            row.setting(known)  # a misspelt option in a late row is an error at once

    def built(self) -> Iterator[Built]:
        """Yield each waiting row, or its draws."""
        for row in self.waiting:
            yield from self._built(row)

    def without_new_draws(self) -> Iterator[Built]:
        """Yield all rows, except for the draws that have not been built yet.

        This serves a suite that has reached its limit, and has no time to draw.
        """
        yield from self._built_so_far
        for row in self.waiting:
            if not row.draws:
                yield from self._built(row)

    def batches(self) -> Iterator[list[Built]]:
        """Yield the rows in batches, and build each batch only when it is asked for.

        A new batch starts after the cheap rows, and at each row with draws. So if a cheap row
        violates a guarantee, the suite ends without waiting for the later rows to be built.
        """
        first_names: dict[Hashable, str] = {}
        while self.waiting:
            first, *later = self.waiting
            rows = [first, *takewhile(_runs_beside(first), later)]
            batch = [built for row in rows for built in self._built(row)]
            # If the user gave --nodes 2, then the rows "" and "--nodes 2" are the same search.
            distinct: list[Built] = []
            for built in batch:
                if isinstance(built, LeftOut) or built.key not in first_names:
                    distinct.append(built)
                elif not built.row.is_added and first_names[built.key] != built.row.name:
                    reason = f"it is the same as {first_names[built.key]}"
                    distinct.append(LeftOut(built.row.name, reason))
                if isinstance(built, Instance):
                    first_names.setdefault(built.key, built.row.name)
            del self.waiting[: len(rows)]
            yield distinct

    def _build_draws(self, declared: SuiteRow) -> list[Built]:
        draws = draws_of(declared, self._target, on_rejections=self.rejections.extend)
        built = list(map(self._build, draws))
        # If no draw is valid, draws_of() returns the row itself, which still has --draws.
        if isinstance(built[0], Instance) and built[0].row.draws:
            if self._is_lenient or declared.is_twin:
                return [LeftOut(declared.name, "it has no valid draw")]
            if not self._asked(declared).is_changed:
                raise UserError(
                    f"the suite's row {declared.text!r} has no valid draw: widen the ranges"
                )
            return [self._rejected(declared, "no draw is valid with your class and options")]
        self._built_so_far += built
        return built

    def _build(self, row: SuiteRow) -> Built:
        poll()
        target = _with_class_of(row, self._asked(row))
        if isinstance(target, LeftOut):
            return target
        plain = target if row.has_mutant_bounds else target.without_mutant_bounds()
        function = plain.function()
        if conflict := row_conflicts(row, function, fixed_options(plain)):
            return LeftOut(row.name, f"you gave {flags(option_values(conflict))}")
        setting = parse_options(plain.label, plain.options(), (*row.args, *row.marks, *plain.args))
        try:
            model: object = instantiate(function, setting)
        except MissingFeatureError as error:
            return LeftOut(row.name, str(error))
        except (ModelError, ValueError) as error:
            # In a suite, only a plain ModelError means that the user's class or options do not fit
            # this row. A ValueError or a StartError may be a bug in that class, so it is raised. A
            # sweep is lenient: it leaves out the row for any of these errors, with a caveat. So
            # does a suite with a row that it has added, since the user cannot remove that row.
            is_unfit = self._asked(row).is_changed and type(error) is ModelError
            if self._is_lenient or is_unfit or row.is_added:
                return self._rejected(
                    row, str(error), may_be_bug=not (self._is_lenient or is_unfit)
                )
            problem = f"in the suite's row {row.text!r}: {error}"
            if row.drawn_from:
                problem += (
                    f"\nEvery draw of {row.drawn_from!r} with one of these values was rejected. If "
                    "that value does not fit the row, give its option another value in the row."
                )
            raise ModelError(problem) from error
        if not isinstance(model, Model):
            raise UserError(f"{target.label} returned {load.describe_value(model)}, not a Model")
        try:
            without = sorted(Selection.of([model], (), row.without).without)
        except UnknownPropertyError as error:
            if not (self._asked(row).is_changed or row.is_twin):
                raise UserError(f"in the suite's row {row.text!r}: {error}") from None
            # The user's options may have removed the property, or its name may be misspelt.
            return self._rejected(
                row, f"with your options, the model has no property {error.name!r}"
            )
        return Instance(replace(row, without=tuple(without)), target, function, setting, model)

    def _asked(self, row: SuiteRow) -> Target:
        """Return the user's target, without the checks that a row drops."""
        return without_checks(self._target, row.dropped)

    def _rejected(self, row: SuiteRow, reason: str, *, may_be_bug: bool = False) -> LeftOut:
        """Leave out a row with a caveat, since the user may not have meant to lose it.

        A twin has no caveat. Its options may make sense only with the check that it drops, and the
        row that has this check either runs or gets the caveat.
        """
        if row.is_twin:
            return LeftOut(row.name, reason)
        option = option_to_skip(row)
        remedy = f". To leave out all such rows, give {option}" if option else ""
        finding = Finding(f"rejected {row.name}", f"some rows were left out: {reason}", remedy)
        if row.is_added:
            finding = rejected_defaults(reason)
        caveat = finding if may_be_bug else self._asked(row).omission(finding)
        return LeftOut(row.name, reason, caveat)


def rejected_defaults(reason: str) -> Finding:
    """Return the finding for a model function that rejects its own defaults."""
    return Finding("rejected defaults", f"the defaults were left out: {reason}")


def configurations_in(rows: Iterable[SuiteRow]) -> int:
    """Count the configurations of some rows: each draw is one."""
    return sum(row.draws or 1 for row in rows)


def _runs_beside(first: SuiteRow) -> Callable[[SuiteRow], bool]:
    return lambda row: not row.draws and row.is_cheap == first.is_cheap


def draws_of(
    row: SuiteRow,
    given: Target,
    seed: int = 0,
    on_rejections: Callable[[list[Rejection]], None] = lambda _: None,
) -> list[SuiteRow]:
    """Return a row's draws; the row itself if it has none, or conflicts with what the user gave."""
    target = _with_class_of(row, without_checks(given, row.dropped))
    if isinstance(target, LeftOut):
        return [row]
    target = target.without_mutant_bounds()
    if row_conflicts(row, target.function(), fixed_options(target)):
        return [row]
    return drawn_rows(row, target.function(), fixed_options(target), seed, poll, on_rejections)


def option_to_skip(row: SuiteRow) -> str:
    """Return the option that leaves out a row of refinement or of liveness, or else ""."""
    if f"--{REFINEMENT}" in row.args:
        return NO_REFINEMENT
    return NO_LIVENESS if f"--{LIVENESS}" in row.args else ""


def _with_class_of(row: SuiteRow, target: Target) -> Target | LeftOut:
    """Choose the user's class if there is one, and otherwise the row's.

    A row with ``--mutant Fast`` is about that class, so the user's class must derive from it.
    """
    if not row.mutant:
        return target
    variant = target.with_variant(row.mutant)
    given = target.given_protocol
    if given is None:
        return variant
    assert variant.mutant
    if isinstance(given, type) and issubclass(given, variant.mutant.protocol):
        return target
    return LeftOut(row.name, f"it needs a subclass of {variant.mutant.protocol.__name__}")
