"""A sweep is a suite whose rows paxiom chooses from the ranges of a model function.

It searches the cheap rows of the model's suite, and the defaults. Searches of the configurations
nearest to the defaults then alternate with random walks in drawn configurations. If a search does
not end, its configuration gets walks too. Every row has a share of work, which is counted and not
timed, so a sweep does the same on every machine.

With a time limit, a sweep goes on in further *laps*. Each has twice as many rows as the last, and
gives each row twice the work.
"""

import shlex
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import chain, islice, zip_longest
from random import Random

from paxiom.model_check.explore.limits import Limit, OutOfTime, Reason
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.result import INTERRUPTED, MissedGoal, Result, Verdict
from paxiom.model_check.explore.walks.fair import NO_DECIDED_RUN, NO_GST, why_not_sampled
from paxiom.model_check.explore.walks.result import RandomWalkResult
from paxiom.model_check.model.errors import UserError
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.ranges import Point
from paxiom.model_check.model.selection import Select, Selection
from paxiom.model_check.model.suite import DEFAULTS, OF_ROWS, SuiteRow
from paxiom.model_check.report.report import Report
from paxiom.model_check.report.suite import Finished
from paxiom.model_check.report.sweep import as_sweep
from paxiom.model_check.semantics.adapter import adapters
from paxiom.model_check.semantics.purity.calls import poll
from paxiom.model_check.suite import Describe, Instance, Suite
from paxiom.model_check.target import Target

NEAREST = 16  # the configurations near the defaults that are searched
MAX_NEAREST = 64  # the same, as long as all their searches end
DRAWS = 16  # the configurations that are drawn for walks
MAX_WALKS = 10_000  # in one configuration
MAX_VISITED = 2_000  # the configurations, valid or not, among which the nearest are chosen
MAX_PROBED = 200  # the configurations in which the names of properties are looked up
# The shares of work, in the unit of Walk.work.
SUITE_WORK = 200_000  # for each cheap row and the defaults, which a suite expects to end
FIRST_WORK = 20_000  # for the defaults of a model without cheap rows
NEAR_WORK = 3_000  # for any other search
DRAW_WORK = 15_000  # for the walks of a drawn configuration, or of unfinished defaults
LAST_WORK = 120_000  # for the walks of the other unfinished configurations together
COSTLY_FACTOR = 5  # existing code and fair runs take about this many times as long for their work
# Like a limit, these say only that a row was cut short: more fair runs could have decided.
UNFINISHED = INTERRUPTED, NO_DECIDED_RUN, NO_GST


class Sweep(Suite):
    """The rows that paxiom chooses for a target.

    Raises:
        UserError: If the target has no ranges, or no valid configuration.
    """

    def __init__(
        self, target: Target, select: Select, describe: Describe, options: Options
    ) -> None:
        self._space = target.space()
        self._points: dict[str, Point] = {}  # the configuration of each row, by its name
        self._ended = set[Point]()  # the configurations whose searches have ended or were left out
        self._is_exhaustive = False  # whether that is every valid configuration
        self._settled = defaultdict[str, bool](bool)  # whether a row that ended has each property
        self._differed = defaultdict[str, bool](bool)  # whether each override has changed a result
        self._selection = Selection()  # until the names have been looked up
        if names := {option.name for option in self._space.varied(self._space.origin)} & OF_ROWS:
            raise UserError(f"--{min(names)} has another meaning in a row: rename that parameter")
        # A first attempt in plain Python would take longer than a row's share of work.
        super().__init__(target, (), select, describe, replace(options, plain_first=False))

    # --- choosing rows ----------------------------------------------------------------------------

    def _batches(self, scale: int) -> Iterator[list[SuiteRow]]:
        """Yield the rows of a lap. Each batch must have run before the next is asked for."""
        space = self._space
        first = [*self._valid(dict.fromkeys([*space.cheap_rows, space.default]))]
        yield self._searched_rows(first, scale * (SUITE_WORK if space.cheap_rows else FIRST_WORK))

        candidates = [*islice(space.nearest_first(), scale * MAX_VISITED)]
        others = self._valid(point for point in candidates if point not in first)
        near = [*islice(others, scale * NEAREST)]
        draws = space.draws(scale * DRAWS, Random(scale), poll)  # noqa: S311 - no secrets
        sampled = [x for x in (*first, *self._valid(draws)) if x not in (*self._ended, *near)]
        searches = self._searched_rows(near, scale * NEAR_WORK)
        walks = self._sampled_rows(dict.fromkeys(sampled), scale * DRAW_WORK, scale)
        yield [*filter(None, chain.from_iterable(zip_longest(walks, searches)))]

        further = near
        while further and self._ended.issuperset(near) and len(near) < scale * MAX_NEAREST:
            further = [*islice(others, scale * NEAREST)]
            near = [*near, *further]
            yield self._searched_rows(further, scale * NEAR_WORK)

        has_all = len(candidates) < scale * MAX_VISITED and next(others, None) is None
        self._is_exhaustive = has_all and self._ended.issuperset([*first, *near])
        if unfinished := [point for point in near if point not in self._ended]:
            yield self._sampled_rows(unfinished, scale**2 * LAST_WORK // len(unfinished), scale)

    def _valid(self, points: Iterable[Point]) -> Iterator[Point]:
        """Yield each configuration that is valid, and has a chosen property."""
        for point in points:
            poll()
            model = self._space.model(point)
            if model and self._selection.fitted_to(model).chosen_in(model):
                yield point

    def _searched_rows(self, points: Iterable[Point], work: int) -> list[SuiteRow]:
        return [self._row(point, work) for point in points if point not in self._ended]

    def _sampled_rows(self, points: Iterable[Point], work: int, scale: int) -> list[SuiteRow]:
        return [self._row(point, work, scale * MAX_WALKS) for point in points]

    def _row(self, point: Point, work: int, walks: int = 0) -> SuiteRow:
        """Return a search, or a row of walks without what only a search can check."""
        model = self._model(point)
        options = shlex.split(self._space.row_flags(point))
        without = [*self._space.cheap_rows.get(point, ())]
        if walks:
            without += why_not_sampled(model)
        row = SuiteRow.parse(_text(options, walks, without), is_cheap=False)
        self._points[row.name] = point
        is_costly = adapters(model) or (walks and model.has_liveness)
        return replace(row, work=work // COSTLY_FACTOR if is_costly else work)

    def _model(self, point: Point) -> Model:
        model = self._space.model(point)
        assert model is not None
        return model

    def _models(self) -> Iterator[Model]:
        points = chain(self._space.cheap_rows, islice(self._space.nearest_first(), MAX_VISITED))
        return map(self._model, islice(self._valid(points), MAX_PROBED))

    def _no_row_error(self) -> UserError:
        point, reason = next(iter(self._space.rejected.items()))
        example = f"{self._space.describe(point)}: {reason}"
        return UserError(f"no configuration in the ranges is valid; {example}")

    # --- running them -----------------------------------------------------------------------------

    def _run(self) -> None:
        searches = self._searches
        scale = 1
        self._run_lap(scale)
        if searches.stopped or not searches.options.max_seconds:
            return
        while not (
            self._has_ended or self._is_exhaustive or self._worst_failure() or self._waivers
        ):
            scale *= 2
            self._run_lap(scale)
        if isinstance(searches.stopped, OutOfTime):  # that is how the further laps are meant to end
            searches.stopped = None
            self._waiting = []
            self._instances = {name: self._instances[name] for name in self._finished}

    def _run_lap(self, scale: int) -> None:
        batches = self._batches(scale)
        while not self._has_ended:
            with self._searches.preparing():
                rows = next(batches, None)
                if rows is None:
                    return
                self._waiting = [*rows]
            super()._run()
            left_out = [row for row in rows if row.name in self._left_out and not row.walks]
            self._ended |= {self._points[row.name] for row in left_out}

    def _describe_row(self, instance: Instance, result: Result) -> Finished:
        """Describe a row as it is to be pasted, with the number of walks that it took.

        The goals that it has missed are left out, since another row may reach them.
        """
        if result.violation:
            return super()._describe_row(instance, result)
        reached = {goal: True for goal, is_reached in result.examples.items() if is_reached}
        instance = instance.without(*result.examples.keys() - reached)
        stopped = result.stopped
        if isinstance(stopped, MissedGoal):  # a search gives this reason only in place of a limit
            stopped = Limit(stopped) if result.is_exhaustive else None
        result = replace(result, examples=reached, stopped=stopped)
        finished = super()._describe_row(instance, result)
        reason = finished.report.stopped
        is_unfinished = isinstance(reason, Limit) or reason in UNFINISHED
        without = sorted(instance.configuration.selection.without - self._selection.without)
        walks = result.walks if isinstance(result, RandomWalkResult) else 0
        text = _text(instance.row.args, walks, () if is_unfinished else without) or DEFAULTS
        finished = finished._replace(name=text, walks=walks, is_unfinished=is_unfinished)

        # Record what it has covered.
        if finished.is_exhausted:
            self._ended.add(self._points[instance.row.name])
        for name in (*finished.report, *filter(self._selection.is_chosen, without)):
            self._settled[name] |= not (is_unfinished or name in without)
        for name, differed in result.overrides.items():
            self._differed[name] |= differed
        return finished

    # --- the report -------------------------------------------------------------------------------

    def _finished_rows(self) -> list[Finished]:
        """Return the rows. Later walks of a configuration repeat the earlier, and replace them."""
        rows = {}
        for name, row in self._finished.items():
            rows[self._points[name], bool(row.walks), row.report.verdict, row.is_unfinished] = row
        return [*rows.values()]

    def _report(self) -> Report:
        if all(row.is_unfinished for row in self._finished.values()):
            self._searches.stopped = self._searches.stopped or Limit("every row is unfinished")
        report = super()._report()
        assert report.suite
        if report.suite.failed:
            return report
        if report:
            report = self._with_shortfall(report)
        return as_sweep(report, self._space, {self._points[name] for name in self._finished})

    def _with_shortfall(self, report: Report) -> Report:
        """Fail a sweep whose rows have all succeeded, if they have left something untested."""
        unsettled = [repr(name) for name, is_settled in self._settled.items() if not is_settled]
        inert = [name for name, differed in self._differed.items() if not differed]
        advice = "Widen the ranges." if self._is_exhaustive else "Give more time, or wider ranges."
        if self._searches.stopped:
            reason = self._searches.stopped
        elif unsettled:
            reason = Reason(f"no finished row reached or decided {', '.join(unsettled)}")
        elif inert:
            reason = Reason(f"{', '.join(inert)} never differed from the base class")
            advice += " If an override is meant to change nothing, mark it with @paxiom.equivalent."
        else:
            return report
        report = report.replace(summary=str(reason), description=advice)
        if unsettled and self._is_exhaustive:
            return report.replace(verdict=Verdict.VACUOUS)
        return report.replace(verdict=Verdict.INCOMPLETE, stopped=reason)


def _text(options: Sequence[str], walks: int, without: Sequence[str]) -> str:
    """Write a row of a suite."""
    words = ["--walks", str(walks), *options] if walks else [*options]
    for name in without:
        words += "--without", name
    return shlex.join(words)
