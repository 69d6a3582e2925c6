"""A sweep is a suite whose rows paxiom chooses from the ranges of a model function.

A bug may need one more node or crash than the user has thought of. A sweep tries many
configurations without knowing which are small enough to search, so it limits each row to a *share*
of work. A search that uses up its share is *unfinished*, which is no failure.

A sweep takes the cheap rows of the model's suite, the defaults, and the sampled rows. Searches of
the configurations nearest to the defaults then alternate with random walks in drawn configurations.
If a search does not end, its configuration gets walks too. Work is counted and not timed, so a
sweep does the same on every machine. Beyond their share, unfinished defaults and cheap rows get the
fair runs with which a large check of liveness starts outside a sweep.

For example, take Paxos without a suite, with ``nodes`` in 1..3 (default 2) and ``ballots`` in 1..2
(default 1). All six configurations are near the defaults, so no draw adds one. The sweep has::

    rows                                          share of each   result
    the defaults                                  200,000         HOLDS
    --nodes 1; --nodes 3; --nodes 1 --ballots 2   3,000           HOLDS
    --ballots 2; --nodes 3 --ballots 2            3,000           unfinished
    the last two again, with --walks              60,000          PASSED

These rows are the first *lap*. Unless the defaults have ended in it and reached every goal, they
are then checked as without a sweep, with no limit on work. With a time limit, a sweep goes on in
further laps. Each has twice as many rows as the last, and gives each row twice the work: its
``scale`` is 2, 4, 8 and so on. With ``--liveness`` or ``--refinement``, each lap also has the rows
of a sweep without that check: see weaker.py.

Read :func:`check_sweep`, :meth:`Sweep._lap` and :func:`_shares`. The terms for rows are those of
check.py, which runs them. The configurations come from the ``Space`` of parameters/space.py.
"""

from collections.abc import Generator, Hashable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cache, partial
from itertools import chain, islice, zip_longest
from random import Random

from paxiom.model_check.base.errors import UserError
from paxiom.model_check.explore.limits import OutOfTime
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.model.selection import Select
from paxiom.model_check.parameters.options import REQUIRED
from paxiom.model_check.parameters.rows import DEFAULTS, MUTANT_BOUNDS, OF_ROWS, SuiteRow, suite_of
from paxiom.model_check.parameters.space import Point, row_args
from paxiom.model_check.report.acceptance import with_accepted
from paxiom.model_check.report.report import Report
from paxiom.model_check.semantics.adapter import adapters
from paxiom.model_check.semantics.purity.calls import poll
from paxiom.model_check.suites.account import (
    Account,
    LeftOut,
    finished_in,
    waivers_in,
    worst_failure,
)
from paxiom.model_check.suites.check import Suite
from paxiom.model_check.suites.instances import (
    Built,
    DeclaredRows,
    Instance,
    instances_among,
    rejected_defaults,
    require_check,
    require_checked,
)
from paxiom.model_check.suites.sweep_report import as_sweep, with_rejections, with_shortfall
from paxiom.model_check.suites.weaker import (
    defaults_rows,
    droppable,
    given_checks,
    with_checks_as_args,
    with_twins,
    without_checks,
)
from paxiom.model_check.targets.target import Target

NEAREST = 16  # the configurations near the defaults that are searched
MAX_NEAREST = 64  # the same, as long as all their searches end
DRAWS = 16  # the configurations that are drawn for walks
MAX_WALKS = 10_000  # in one configuration
MAX_VISITED = 2_000  # the configurations, valid or not, among which the nearest are chosen
MAX_PROBED = 200  # the configurations in which the names of properties are looked up
# The shares of work, in the unit of Walk.work.
SUITE_WORK = 200_000  # for the defaults and each row of the suite, which are expected to end
NEAR_WORK = 3_000  # for any other search
DRAW_WORK = 15_000  # for the walks of a drawn configuration, or of unfinished defaults
LAST_WORK = 120_000  # for the walks of the other unfinished configurations together
COSTLY_FACTOR = 5  # existing code and fair runs take about this many times as long for their work
# The row of any configuration that the sweep chooses, until _shares() writes its options into it.
PLAIN_ROW = SuiteRow("", is_cheap=False, args=(), mutant="", without=())


def check_sweep(target: Target, select: Select, options: Options) -> Report:
    """Run the rows of a sweep as a suite.

    Raises:
        UserError: If the target has no ranges, or no valid configuration.
    """
    target = with_checks_as_args(target)
    sweep = Sweep(target, select)
    suite = Suite(target, sweep.selection, options)
    not_searched = suite.run(sweep.batches(suite.account, has_laps=bool(options.max_seconds)))
    stopped = suite.stopped
    if sweep.has_run_usual_rows and isinstance(stopped, OutOfTime):  # the normal end of the laps
        stopped = None
        not_searched = []
    finished = finished_in(suite.account)
    own = sweep.ranges[-1]
    suite.keep_caveats(
        chain(sweep.cheap.without_new_draws(), [own.defaults], sweep.sampled.without_new_draws())
    )
    report = suite.report(sweep.first.model, not_searched, stopped)
    if worst_failure(finished):
        return with_accepted(report, suite.accept)
    caveats = *report.warnings, *map(target.omission, own.space.findings())
    report = with_accepted(report.replace(warnings=caveats), suite.accept)
    report = as_sweep(report, finished, own.space)
    rejections = [rejection for ranges in sweep.ranges for rejection in ranges.space.rejections]
    report = with_rejections(report, [*rejections, *sweep.sampled.rejections])
    if not report:
        return report
    defaults = own.defaults.configuration if isinstance(own.defaults, Instance) else None
    required = sweep.selection.required
    return with_shortfall(report, finished, required, defaults, is_exhaustive=sweep.is_exhaustive)


class Ranges:
    """Builds the configurations in the ranges of a target, without the ``dropped`` checks.

    A model may have other ranges with ``--liveness``, so each weaker command has its own.

    Attributes:
        defaults: The configuration with only the user's options.
    """

    def __init__(self, target: Target, dropped: tuple[str, ...] = ()) -> None:
        self._target = without_checks(target, dropped)
        self._dropped = dropped
        self.space = self._target.space()
        if names := {option.name for option in self.space.varied(self.space.origin)} & OF_ROWS:
            raise UserError(f"--{min(names)} has another meaning in a row: rename that parameter")
        self._instance_at = cache(self._build)
        self.defaults = self._build_defaults()

    def valid(self, points: Iterable[Point]) -> Iterator[Instance]:
        """Yield the search of each configuration that is valid."""
        for point in points:
            poll()
            if instance := self._instance_at(point):
                yield instance

    def probed(self) -> Iterator[Built]:
        """Yield the defaults, and the valid configurations that are nearest to them."""
        yield self.defaults
        yield from islice(self.valid(islice(self.space.nearest_first(), MAX_VISITED)), MAX_PROBED)

    def _build_defaults(self) -> Built:
        """Build the defaults, which get a share of work before they are searched to their end.

        A check without ``--sweep`` ignores the ``where`` of each range, and so does this row. But a
        parameter without a default takes the first value of its range, and then ``where`` applies.
        """
        space = self.space
        needs_range = any(option.default is REQUIRED for option in space.varied(space.default))
        instance = self._build(space.default, is_constrained=needs_range)
        if instance is None:
            reason = space.rejected[space.default]
            # A ``where`` excludes a configuration on purpose, whereas an error may be a mistake.
            fails_only_where = needs_range and self._build(space.default, is_constrained=False)
            is_intended = fails_only_where or self._dropped  # see DeclaredRows._rejected
            caveat = None if is_intended else self._target.omission(rejected_defaults(reason))
            marks = (f"--no-{name}" for name in self._dropped)
            name = " ".join(filter(None, [space.flags(space.default), *marks]))
            return LeftOut(name or DEFAULTS, reason, caveat)
        return replace(instance, row=replace(instance.row, is_cheap=True))  # so it gets fair runs

    def _build(self, point: Point, *, is_constrained: bool = True) -> Instance | None:
        model = self.space.model(point, is_constrained=is_constrained)
        if model is None:
            return None
        setting = self.space.setting(point)
        # Unless the user gives --refinement, it is one of the options that vary.
        turned_on = {option.name for option, value in setting.items() if value is True}
        dropped = tuple(name for name in self._dropped if name not in turned_on)
        row = replace(PLAIN_ROW, dropped=dropped)
        return Instance(row, self._target, self.space.function, setting, model)


def _weaker_ranges(target: Target) -> Iterator[Ranges]:
    """Yield the ranges of each sweep with fewer checks, if there is such a sweep."""
    for dropped in filter(None, droppable(given_checks(target.without_mutant_bounds()))):
        try:
            without_checks(target, dropped).space()
        except UserError:  # the function may have ranges only for liveness
            continue
        yield Ranges(target, dropped)


class Sweep:
    """Chooses rows for a target. It runs none, and only reads the account of those that have run.

    Attributes:
        cheap: The cheap rows of the suite.
        sampled: Its sampled rows.
        ranges: Those of each sweep with fewer checks, and lastly those of the target itself.
        first: The first valid row.
        selection: The properties that the user has asked for.
        has_run_usual_rows: Whether the first lap and the search of the defaults are over.
        is_exhaustive: Whether the search of every valid configuration has ended.
    """

    def __init__(self, target: Target, select: Select) -> None:
        own = Ranges(target)
        self.ranges = [*_weaker_ranges(target), own]
        rows = suite_of(target.source)
        declared = partial(DeclaredRows, target, is_lenient=True)
        self.cheap = declared(with_twins((row for row in rows if row.is_cheap), target))
        self.sampled = declared(with_twins((row for row in rows if row.walks), target))
        self._defaults = declared(defaults_rows(target))
        first = next(instances_among(self._probed()), None)
        if first is None:
            point, reason = next(iter(own.space.rejected.items()))
            example = f"{own.space.describe(point)}: {reason}"
            raise UserError(f"no configuration in the ranges is valid; {example}")
        self.first = first
        for option in given_checks(target):
            require_check(option.name, self._probed())
        self.selection = select(instance.model for instance in instances_among(self._probed()))
        require_checked(self.selection, self._probed(), "the ranges or the suite")
        self.has_run_usual_rows = False
        self.is_exhaustive = False

    def batches(self, account: Account, *, has_laps: bool) -> Iterator[Sequence[Built]]:
        """Yield the rows. Each batch must be in the account before the next is asked for."""
        scale = 1
        yield from self._lap(account, scale)
        # After a waiver the sweep fails in any case, so it does not use up its time.
        if waivers_in(account):
            return
        # The defaults may be huge, so they have not kept the first lap from finding a bug. If the
        # function rejects them, that lap has said so, except with the bounds of a mutant.
        yield [
            built
            for built in self._defaults.built()
            if isinstance(built, Instance) or built.name.startswith(MUTANT_BOUNDS)
        ]
        self.has_run_usual_rows = True
        while has_laps and not self.is_exhaustive:
            if worst_failure(finished_in(account)) or waivers_in(account):
                return
            scale *= 2
            yield from self._lap(account, scale)

    def _lap(self, account: Account, scale: int) -> Iterator[Sequence[Built]]:
        """Yield the batches of one lap. After each ``yield``, ``account`` has the new results."""
        defaults = (ranges.defaults for ranges in self.ranges)
        first = list(self.cheap.built())
        first += (row for row in defaults if isinstance(row, LeftOut) or row.checks(self.selection))
        yield _shares(account, first, scale * SUITE_WORK)
        yield _shares(account, self.sampled.built(), scale * SUITE_WORK)
        is_exhaustive = True
        for ranges in self.ranges:
            is_exhaustive &= yield from self._chosen(account, ranges, first, scale)
        self.is_exhaustive = is_exhaustive

    def _chosen(
        self, account: Account, ranges: Ranges, first: Sequence[Built], scale: int
    ) -> Generator[Sequence[Built], None, bool]:
        """Yield the batches that a lap chooses from some ranges; return whether they are exhausted.

        ``first`` has the searches with which the lap has begun.
        """
        space = ranges.space
        candidates = list(islice(space.nearest_first(), scale * MAX_VISITED))
        taken = {instance.key for instance in instances_among(first)}
        valid = self._checking(ranges.valid(candidates))
        others = (instance for instance in valid if instance.key not in taken)
        near = list(islice(others, scale * NEAREST))
        draws = space.draws(scale * DRAWS, Random(scale), poll)  # noqa: S311 - no secrets
        near_keys = {instance.key for instance in near}
        drawn = [instance for instance in ranges.valid(draws) if instance.key not in near_keys]
        searches = _shares(account, near, scale * NEAR_WORK)
        walks = self._walks(account, [*instances_among(first), *drawn], scale * DRAW_WORK, scale)
        # Walks and searches alternate, so that a limit on time cuts both short, and not one alone.
        yield list(filter(None, chain.from_iterable(zip_longest(walks, searches))))

        # As long as every search near the defaults has ended, go further from the defaults.
        further = near
        while further and not self._open(account, near) and len(near) < scale * MAX_NEAREST:
            further = list(islice(others, scale * NEAREST))
            near = [*near, *further]
            yield _shares(account, further, scale * NEAR_WORK)

        has_all = len(candidates) < scale * MAX_VISITED and next(others, None) is None
        if unfinished := self._open(account, near):
            # The scale is squared, since it multiplies both the rows and the work of each.
            yield self._walks(account, unfinished, scale**2 * LAST_WORK // len(unfinished), scale)
        return has_all and not self._open(account, [*instances_among(first), *near])

    def _checking(self, searches: Iterable[Instance]) -> Iterator[Instance]:
        """Yield the searches that have a chosen property."""
        return (search for search in searches if search.checks(self.selection))

    def _open(self, account: Account, searches: Iterable[Instance]) -> list[Instance]:
        """Return the searches that have something to check, and have not ended."""
        ended = {entry.key for entry in finished_in(account) if entry.is_exhausted}
        return [search for search in self._checking(searches) if search.key not in ended]

    def _walks(
        self, account: Account, searches: Iterable[Instance], work: int, scale: int
    ) -> list[Built]:
        """Return rows of walks for those of these searches that have not ended."""
        walks = [
            replace(search, row=replace(search.row, walks=scale * MAX_WALKS))
            for search in self._open(account, searches)
        ]
        # Nothing is left to check if the user has chosen only properties that need a search.
        return list(self._checking(instances_among(_shares(account, walks, work))))

    def _probed(self) -> Iterator[Built]:
        """Yield the rows in which to look up the names that ``--property`` and ``--without`` give.

        The defaults do not suffice, because a model may have a property only with certain options,
        such as ``--refinement``. Each caller stops as soon as it has found what it needs.
        """
        yield from self.cheap.built()
        for ranges in reversed(self.ranges):
            yield from ranges.probed()
        yield from self.sampled.built()
        yield from self._defaults.built()


def _shares(account: Account, rows: Iterable[Built], work: int) -> list[Built]:
    """Give each row its share of work. Omit a row that would only repeat another.

    A later lap offers the rows of the earlier laps again. A search is repeated only if it was
    unfinished. A sampled row is also repeated if it asks for more walks than it has taken.
    """
    done: dict[Hashable, int] = {}  # for each row that has ended, its greatest number of walks
    for entry in finished_in(account):
        if not entry.is_unfinished:
            done[entry.key] = max(entry.walks, done.get(entry.key, 0))
    batch: list[Built] = []
    for built in rows:
        if isinstance(built, LeftOut):
            batch.append(built)
            continue
        is_costly = adapters(built.model) or (built.row.walks and built.model.has_liveness)
        row = built.row.rewritten(
            args=row_args(built.function, built.setting),
            drawn_from="",  # in a sweep, a draw is reported as a row of its own
            work=max(work // COSTLY_FACTOR if is_costly else work, 1),
        )
        share = replace(built, row=row)
        if share.key not in done or done[share.key] < row.walks:
            batch.append(share)
            done[share.key] = row.walks
    return batch
