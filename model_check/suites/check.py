"""Runs the suite of a model: many configurations, with one verdict for all of them.

A search covers one configuration, and a bug may need another. So a model function lists *rows*,
each of which is a string of its options::

    @suite("--nodes 2", "--crashes 1", "--walks 60 --draws 3 --nodes 5", costly=["--ballots 2"])

The user's class and options apply to every row. With ``--suite --crashes 0``, the first row becomes
``--nodes 2 --crashes 0``. The second contradicts the user, so it is *left out*: the report names
it, and claims nothing about it. These two are the *cheap* rows, which run first. The third is
*sampled*: it gets random walks in place of a search, in three *draws*, whose other options are
chosen at random. The *costly* rows follow. A sweep uses this module too. It starts with the cheap
and the sampled rows, adds rows of its own, and gives them a limit on ``work``. Both also run the
rows of every weaker command, such as the defaults: see weaker.py.

A *variant* is the user's subclass of a built-in protocol. It may keep every *guarantee*, such as
agreement, and yet break a *rule* of our implementation, or not fit a check of refinement or
liveness. The suite then fails in any case, but continues with a *waiver*: the option that leaves
out that rule or check, such as ``--no-refinement``. For a limited time, it thus looks for a
violated guarantee, and for further waivers that the variant needs. A *stall*, which is a violated
temporal property, may be only the symptom of a lost write. So after one, the suite likewise
continues in search of a violated guarantee of safety.

Start at :func:`check_suite`. instances.py turns each row into an *instance*, or leaves it out.
:class:`Suite` runs the instances, and appends each result to its *account*, the list from which the
report is derived. docs/checking/suites.md states the rules for users.
"""

import shlex
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from paxiom.model_check.base.errors import ModelError, UserError
from paxiom.model_check.base.layout import bulleted
from paxiom.model_check.checking import report_of
from paxiom.model_check.explore.diagnostics.gaps import all_gaps
from paxiom.model_check.explore.limits import INTERRUPTED, Limit, Reason
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.result import Gap, MissedGoal, Result
from paxiom.model_check.explore.walks.fair import NO_DECIDED_RUN, NO_GST
from paxiom.model_check.explore.walks.result import RandomWalkResult
from paxiom.model_check.explore.watch import diagnosing
from paxiom.model_check.model.caveats import NO_PROPERTY
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.selection import Select, Selection
from paxiom.model_check.parameters.check_options import changed_flags
from paxiom.model_check.parameters.options import REFINEMENT, option_values
from paxiom.model_check.parameters.rows import HOW_TO_DECLARE, SuiteRow
from paxiom.model_check.report.acceptance import with_accepted
from paxiom.model_check.report.report import TO_REPRODUCE, Report
from paxiom.model_check.report.steps_to_error import showing_steps_to_error
from paxiom.model_check.suites.account import (
    Finished,
    LeftOut,
    Refused,
    finished_in,
    is_covered,
    waivers_in,
)
from paxiom.model_check.suites.instances import (
    Built,
    DeclaredRows,
    Instance,
    configurations_in,
    instances_among,
    option_to_skip,
    require_check,
    require_checked,
)
from paxiom.model_check.suites.report import option_rows, suite_report, unless_nothing_ran
from paxiom.model_check.suites.schedule import Explored, SuiteSearch
from paxiom.model_check.suites.sweep_report import with_rejections
from paxiom.model_check.suites.trials import Configuration
from paxiom.model_check.suites.weaker import (
    fixed_options,
    given_checks,
    with_checks_as_args,
    with_defaults,
    with_twins,
)
from paxiom.model_check.targets.target import Target
from paxiom.model_check.targets.variants import (
    NO_LIVENESS,
    NO_REFINEMENT,
    variant_in,
    waiver,
    with_waivers,
)

# Like a limit, these say only that a row was cut short: more fair runs could have decided.
CUT_SHORT = INTERRUPTED, NO_DECIDED_RUN, NO_GST
MARKS = NO_LIVENESS, NO_REFINEMENT  # a row with one is a poor example of what the user asked for
CONTINUED_SECONDS = 20  # how long a suite that has failed goes on, unless the user sets a limit
UNFINISHED_DEFAULTS = (
    "The defaults are always a row, which must end. Lower the defaults, give options that make the "
    "model smaller, or raise the limit."
)


def check_suite(
    target: Target,
    rows: Sequence[SuiteRow],
    select: Select,
    options: Options,
    *,
    adds_defaults: bool = True,
) -> Report:
    """Check the rows in order, up to the first that violates a guarantee.

    A caller that searches the defaults itself, as ``verify`` does, turns off ``adds_defaults``.

    Raises:
        UserError: If a row is invalid, or no row applies.
    """
    if isinstance(target.source, Model):
        raise UserError(
            "only a model function has a suite, so give the function without calling it. To give "
            "it a variant, write functools.partial(function, protocol=Variant)"
        )
    if not rows:
        raise UserError(f"{target.label} declares no suite. {HOW_TO_DECLARE}")
    with target.locating_errors():
        target = with_checks_as_args(target)
        all_rows = with_defaults(rows, target) if adds_defaults else with_twins(rows, target)
        return _check_rows(target, DeclaredRows(target, all_rows), select, options)


def _check_rows(target: Target, declared: DeclaredRows, select: Select, options: Options) -> Report:
    applying = instances_among(declared.built())
    # Without any row of its own, the suite would only repeat the check of the defaults.
    first = next((built for built in applying if built.row.is_declared), None)
    if first is None:
        left_out = (built for built in declared.built() if isinstance(built, LeftOut))
        example = min(left_out, key=lambda row: any(mark in row.name for mark in MARKS))
        raise UserError(
            f"no row of the suite applies. For example, {example.name}: {example.reason}"
        )
    for option in given_checks(target):
        require_check(option.name, declared.built())
    selection = select(instance.model for instance in instances_among(declared.built()))
    require_checked(selection, declared.built(), "the suite")
    suite = Suite(target, selection, options)
    # batches() removes rows from declared.waiting, so afterwards it has those that never started.
    not_searched = suite.run(declared.batches(), declared.waiting) + declared.waiting
    # A limit does not matter once every row has ended.
    stopped = suite.stopped if not_searched or suite.stopped == INTERRUPTED else None
    suite.keep_caveats(declared.without_new_draws())
    report = with_accepted(suite.report(first.model, not_searched, stopped), suite.accept)
    # Rejected draws only narrow what a success covers, so they would distract from a violation.
    return report if report.violated else with_rejections(report, declared.rejections)


class Suite:
    """Runs rows, whether a model function has declared them or a sweep has chosen them.

    Attributes:
        account: What has become of each row so far.
        accept: The caveats that the models of those rows accept.
    """

    def __init__(self, target: Target, selection: Selection, options: Options) -> None:
        self.account: list[Finished | LeftOut | Refused] = []
        self.accept: set[str] = set()
        self._target = target
        self._selection = selection
        self._max_seconds = options.max_seconds
        self._searches = SuiteSearch(options, showing_steps_to_error)

    @property
    def stopped(self) -> Reason | None:
        """Why no further row can run, such as the limit on time."""
        return self._searches.watch.stopped

    @property
    def _violates_guarantee(self) -> bool:
        return any(entry.violates_guarantee for entry in finished_in(self.account))

    @property
    def _has_ended(self) -> bool:
        return bool(self.stopped) or any(entry.ends_search for entry in finished_in(self.account))

    def run(
        self, batches: Iterator[Sequence[Built]], waiting: Sequence[SuiteRow] = ()
    ) -> list[SuiteRow]:
        """Run batches until a row violates a guarantee. The rows of one batch run side by side.

        ``waiting`` has the rows of the later batches, if they are known, for the line of progress.

        Returns:
            The rows that it was given, but has not searched.
        """
        not_searched: list[SuiteRow] = []
        self._searches.total = configurations_in(waiting)
        while not self._has_ended:
            batch = None  # stays None if the time runs out while the batch is being built
            with self._searches.preparing():
                batch = next(batches, None)
            if batch is None:
                break
            start = len(self.account)
            instances = self._admit(batch)
            self._run_batch(instances, configurations_in(waiting))
            searched = {entry.key for entry in finished_in(self.account[start:])}
            not_searched += [instance.row for instance in instances if instance.key not in searched]
        return not_searched

    def keep_caveats(self, rows: Iterable[Built]) -> None:
        """If a limit has ended the suite, add the caveats of the rows that it did not reach.

        A row that the model function rejects may point to a mistake, which no limit should hide.
        """
        if not isinstance(self.stopped, Limit) or self._violates_guarantee:
            return
        with diagnosing():
            for built in rows:
                if isinstance(built, LeftOut) and built.caveat and built not in self.account:
                    self.account.append(built)

    def _admit(self, batch: Sequence[Built]) -> list[Instance]:
        """Return the rows that have something to check, and record the others as left out."""
        instances = []
        for built in batch:
            if isinstance(built, LeftOut):
                self.account.append(built)
            elif names := built.checks(self._selection):
                is_optional = built.row.is_defaults and not built.row.is_declared
                if not (is_optional and is_covered(self.account, built.configuration, names)):
                    instances.append(built)
            elif built.row.is_declared and not built.row.is_twin:
                self.account.append(LeftOut(built.row.name, "it has none of the chosen properties"))
        return instances

    def _run_batch(self, instances: list[Instance], later: int) -> None:
        """Run rows side by side. If one needs a waiver, start again from that row with the waiver.

        ``later`` is the number of configurations in later batches, for the line of progress.
        """
        while instances and not self._has_ended:
            waivers = waivers_in(self.account)
            started = [
                instance
                for instance in instances
                if not _is_waived(instance, waivers) and self._can_add_to_stall(instance)
            ]
            configurations = list(map(self._configuration_of, started))
            instances = []
            for position, outcome in self._searches.run(configurations, later).items():
                entry: Finished | Refused
                if isinstance(outcome, ModelError):
                    if self._violates_guarantee:  # an error must not hide the stall
                        instances = started[position + 1 :]
                        continue
                    entry = _refused(started[position], outcome)
                else:
                    selection = configurations[position].selection
                    entry = self._finished(started[position], selection, outcome)
                self.account.append(entry)
                if entry.waiver or (isinstance(entry, Finished) and entry.is_stall):
                    instances = started[position:]
                    if entry.waiver == NO_REFINEMENT and isinstance(entry, Finished):
                        instances = self._without_refinement(entry.row) + instances
                    self._continue_after(entry, waivers)

    def _without_refinement(self, row: SuiteRow) -> list[Instance]:
        """A row that has shown a flaw is the likeliest to show its harm, so it runs once more."""
        args = tuple(arg for arg in row.args if arg != f"--{REFINEMENT}")
        if args == row.args:  # the user has given that option, so the row's twin has run
            return []
        twin = row.rewritten(args=args, is_twin=True)
        return self._admit(list(DeclaredRows(self._target, [twin]).built()))

    def _continue_after(self, entry: Finished | Refused, waivers: Iterable[str]) -> None:
        """Limit the time that is left after a failure, and say at once that there was one."""
        if self._has_ended:
            return
        # After an error there is no verdict yet, which the time must not decide.
        if isinstance(entry, Finished) and not entry.row.is_in_sweep:
            self._searches.limit_time(CONTINUED_SECONDS)
        failure = f"the suite has failed in the row {entry.name}, and continues"
        if not entry.waiver:
            self._searches.notify(f"{failure} in search of a violated guarantee of safety")
        elif entry.waiver not in waivers:  # the report may be minutes away
            self._searches.notify(
                f"{failure} with {entry.waiver} in search of a violated guarantee"
            )

    def _can_add_to_stall(self, instance: Instance) -> bool:
        """After a stall, whether a row has a property of safety to check."""
        if not self._violates_guarantee:
            return True
        safety = (prop.name for prop in instance.model.properties if prop.kind.is_safety)
        return not instance.checks(self._selection).isdisjoint(safety)

    def _configuration_of(self, instance: Instance) -> Configuration:
        """Return the task of a worker, without the rules that a variant is known to break."""
        row = instance.row
        earlier = finished_in(self.account)
        # A sampled row still checks the rules that other rows have broken. A walk that breaks one
        # is extended in search of a violated guarantee, unless the model has liveness or only one
        # node: see explore/walks/harm.py.
        if row.walks:
            earlier = [entry for entry in earlier if entry.key == instance.key]
        broken_rules = filter(None, (entry.report.violated for entry in earlier))
        selection = instance.selection(self._selection).excluding(broken_rules)
        if self._violates_guarantee:  # by a stall
            others = (prop for prop in instance.model.all_properties if not prop.kind.is_safety)
            selection = replace(selection.excluding(prop.name for prop in others), deadlock=False)
        # A large check of liveness starts with a few random fair runs. A sweep skips that start, so
        # a cheap row takes the runs afterwards, if its search has not ended.
        has_fair_runs = row.is_in_sweep and row.is_cheap
        return Configuration(
            instance.function,
            instance.setting,
            selection,
            row.walks,
            row.work,
            has_fair_runs,
            has_side_walks=row.is_defaults and not row.is_in_sweep,
        )

    def _finished(self, instance: Instance, selection: Selection, explored: Explored) -> Finished:
        """Describe the result of a row. A failure gets the command that repeats it."""
        row = instance.row
        result = explored.result
        # A draw, or a row of a sweep, may miss a @reachable goal, as long as another reaches it.
        if row.shares_goals and not result.violation:
            selection = selection.excluding(
                goal for goal in result.examples if not result.examples[goal]
            )
            result = _without_missed_goals(result)
        options = shlex.split(instance.target.flags_for(instance.function, instance.setting))
        left_out = selection.left_out(instance.model)
        if explored.traced:  # another build of the model need not accept the trace
            model = explored.traced.without(left_out)
        else:
            model = selection.applied_to(instance.model)
        model = instance.target.as_configuration(model, options)
        self.accept.update(model.accept)
        gaps = all_gaps(model, result)
        report = report_of(model, result, left_out, self._max_seconds).replace(snippet="")
        if explored.result.examples:  # the row has goals, even if it has missed them all
            gaps = [Gap(NO_PROPERTY, is_open=False), *gaps]
        if not report:
            report = _with_advice(report, instance, selection, options, self._searches.options)
        walks = result.walks if isinstance(result, RandomWalkResult) else 0
        is_cut_short = isinstance(report.stopped, Limit) or report.stopped in CUT_SHORT
        shown = row
        # A sweep prints its rows as a suite to paste, so each must state what was really checked.
        if row.is_in_sweep and not result.violation:
            without = row.without if is_cut_short else selection.without - self._selection.without
            shown = row.rewritten(walks=walks or row.walks, without=tuple(sorted(without)))
        return Finished(
            name=shown.name,
            row=row,
            configuration=instance.configuration,
            report=report,
            properties=tuple(self._selection.names_in(instance.model)),
            wanted=instance.wanted(self._selection),
            goals=frozenset(explored.result.examples),
            gaps=gaps,
            overrides=result.overrides,
            walks=walks,
            is_unfinished=row.is_in_sweep and is_cut_short,
            waiver=waiver(instance.model, report.violated, is_mutant=bool(self._target.mutant)),
            is_stall=any(
                prop.name == report.violated and prop.kind.is_temporal
                for prop in model.all_properties
            ),
        )

    def report(
        self, model: Model, not_searched: Sequence[SuiteRow], stopped: Reason | None
    ) -> Report:
        """Report on the account, under the name of ``model``.

        Raises:
            ModelError: If a check does not fit a variant, and no guarantee is violated.
        """
        waivers = waivers_in(self.account)
        errors = [entry.error for entry in self.account if isinstance(entry, Refused)]
        if errors and not self._violates_guarantee:
            advice = f"If you cannot fix that, check the rest with: {' '.join(waivers)}"
            raise ModelError(f"{errors[0]}\n{advice}") from errors[0].__cause__
        report = suite_report(_name_of(model, self._target), self.account, not_searched, stopped)
        if not self._violates_guarantee:
            report = with_waivers(report, waivers)
        checks = [option.name for option in given_checks(self._target)]
        report = unless_nothing_ran(report, finished_in(self.account), checks)
        assert report.suite
        rows = list(report.overview)
        if not report.suite.failed:  # the report of a failure states the user's options
            fixed = option_values(fixed_options(self._target.without_mutant_bounds()))
            rows += option_rows(fixed, finished_in(self.account))
        rows += bulleted(
            "continued", [f"with {option}, after {row}" for option, row in waivers.items()]
        )
        if failure := self._searches.worker_failure:
            rows.append(("workers", f"searches ran on one core, because {failure}"))
        return report.replace(overview=tuple(rows), seconds=self._searches.watch.seconds)


def _is_waived(instance: Instance, waivers: Iterable[str]) -> bool:
    """Whether a row has a check that the variant is known to fail."""
    option = NO_REFINEMENT if instance.model.refinement else ""
    return option in waivers or option_to_skip(instance.row) in waivers


def _refused(instance: Instance, error: ModelError) -> Refused:
    """Return the entry for a row whose check of refinement or liveness has rejected a variant.

    Raise the error if there is no variant or no such check, since no waiver would then help.
    """
    named = ModelError(f"with {instance.row.name}: {error}")
    named.__cause__ = error.__cause__ or error
    option = option_to_skip(instance.row)
    if not (option and variant_in(instance.model)):
        raise named
    return Refused(instance.row.name, named, option)


def _without_missed_goals(result: Result) -> Result:
    stopped = result.stopped
    if isinstance(stopped, MissedGoal):
        # A search stops for this reason only if it has met a limit too, so it stays unfinished.
        stopped = Limit(stopped) if result.is_exhaustive else None
    reached = {goal: True for goal, is_reached in result.examples.items() if is_reached}
    return replace(result, examples=reached, stopped=stopped)


def _name_of(model: Model, target: Target) -> str:
    kind = target.mutant.protocol if target.mutant else variant_in(model)
    if kind is None or kind.__name__ in model.name:
        return model.name
    return f"{kind.__name__} ({model.name})"


def _with_advice(
    report: Report, instance: Instance, selection: Selection, options: list[str], search: Options
) -> Report:
    """Give a row that has not succeeded the command that searches it in the same way, if any."""
    row = instance.row
    words = selection.words(instance.model)
    if row.walks:
        words += "--walks", str(row.walks)
    else:
        words += changed_flags(search, lambda option: option.changes_findings)
        # A violation needs no limit, and another explorer might count more states on the way there.
        if not report.violated:
            words += changed_flags(search, lambda option: option.name == "max_states")
    if row.is_defaults and isinstance(report.stopped, Limit):
        report = report.replace(description=f"{report.description} {UNFINISHED_DEFAULTS}".strip())
    verb = "simulate" if row.walks else "check"
    command = instance.target.command(*words, options=options, verb=verb)
    return report.replace(snippet=f"{TO_REPRODUCE}\n  {command}" if command else "")
