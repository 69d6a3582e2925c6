"""The report of a suite: one verdict, and a part for each configuration that was searched.

The report is derived from the suite's *account*, which has an entry for each result of a row (see
account.py). A row with ``--draws 3`` runs as three *draws*: random configurations that share its
walks. If all of them pass, the report shows them as one row again.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from paxiom.model_check.base.command_line import flags
from paxiom.model_check.base.layout import abridged, bulleted, count
from paxiom.model_check.explore.limits import Limit, Reason
from paxiom.model_check.explore.result import Verdict, gravest, worst
from paxiom.model_check.explore.walks.result import missing_examples
from paxiom.model_check.model import deadlock
from paxiom.model_check.model.caveats import Finding, is_certain
from paxiom.model_check.parameters.rows import SuiteRow
from paxiom.model_check.report.conditions import (
    Condition,
    Conditions,
    beyond,
    merged_rows,
    passed_on,
    union,
)
from paxiom.model_check.report.report import Report, Row, SuiteSummary, vacuous_in_all
from paxiom.model_check.suites.account import (
    Account,
    Finished,
    LeftOut,
    caveats_in,
    decided_by,
    extents_in,
    finished_in,
    goals_in,
    one_for_each_row,
    worst_failure,
)


def suite_report(
    name: str, account: Account, not_searched: Sequence[SuiteRow], stopped: Reason | None
) -> Report:
    """Report on an account; ``stopped`` is why the suite cannot succeed, if it cannot."""
    finished = finished_in(account)
    rows = one_for_each_row(finished)
    ended = [entry for entry in rows if not entry.is_unfinished]
    shown = _with_draws_joined(ended, not_searched)
    failed = worst_failure(shown)
    left_out = [entry for entry in account if isinstance(entry, LeftOut)]
    summary = SuiteSummary(
        searched=[entry.name for entry in shown],
        sampled=[entry.name for entry in shown if entry.row.walks],
        unfinished=[entry.name for entry in rows if entry.is_unfinished],
        not_searched=[row.name for row in not_searched],
        left_out={entry.name: entry.reason for entry in left_out},
        rejections=list(dict.fromkeys(entry.caveat for entry in left_out if entry.caveat)),
        failed=failed.name if failed else None,
    )
    parts = tuple(map(_part, shown))
    omissions = tuple(_omissions(summary, stopped))
    caveats = caveats_in(finished)
    # Unless all rows have succeeded, one that is missing might refute that something never happens.
    certain = *filter(is_certain, caveats), *summary.rejections
    if failed:
        report = failed.report
        others: list[Conditions] = []
        # A test with allow_incomplete=True accepts a suite that has stopped at a limit. It then
        # relies on the rows that have succeeded, so their conditions are stated too.
        if not report.violated:
            succeeded = [passed_on(entry.report.conditions) for entry in ended if entry.report]
            others = beyond([passed_on(report.conditions)], succeeded, "in other rows")
        own = (caveat for caveat in report.warnings if not isinstance(caveat, Finding))
        return report.replace(
            parts=parts,
            overview=(
                ("configuration", failed.name),
                *report.overview,
                *merged_rows(others),
                *omissions,
            ),
            conditions=union([report.conditions, *others]),
            warnings=tuple(dict.fromkeys((*own, *certain))),
            suite=summary,
            stopped=gravest(report.stopped, stopped) if report.stopped else None,
        )
    conditions = [*_conditions(ended), _not_checked(finished)]
    whole = Report(
        name=name,
        verdict=Verdict.INCOMPLETE,
        overview=(*merged_rows(conditions), *omissions),
        conditions=union(conditions),
        warnings=certain,
        parts=parts,
        suite=summary,
    )
    if not (ended or stopped):
        stopped = Limit("every row is unfinished") if rows else Reason("every row was left out")
    if stopped:
        claim = f"{stopped}; nothing is claimed about the configurations not searched"
        return whole.replace(summary=claim, stopped=stopped)
    return _with_claim(whole, ended).replace(warnings=(*caveats, *summary.rejections))


def unless_nothing_ran(
    report: Report, finished: Sequence[Finished], checks: Iterable[str]
) -> Report:
    """Fail a report if no row has run, or none with one of the ``checks`` that the user gave.

    A test may excuse a limit, since a partial search has checked something. That is not so here, so
    the reason is no :class:`Limit`.
    """
    if not (report or isinstance(report.stopped, Limit)):
        return report
    # After a limit, a row that has merely started counts. A success rests on the rows that ended.
    rows = [entry.row for entry in finished if entry.report or not report]
    unchecked = [f"--{name}" for name in checks if all(name in row.dropped for row in rows)]
    if rows and not unchecked:
        return report
    problem = f"no row was checked with {' or with '.join(unchecked)}" if rows else "no row has run"
    reason = Reason(f"{report.stopped}, and {problem}" if report.stopped else problem)
    advice = "Raise the limit." if report.stopped else "Add a row that can end with that option."
    return report.replace(
        verdict=Verdict.INCOMPLETE, summary=str(reason), description=advice, stopped=reason
    )


def option_rows(fixed: Mapping[str, object], finished: Sequence[Finished]) -> Iterator[Row]:
    """Say which rows had the options that the user gave, since a row may drop a check."""
    dropped = {name for entry in finished for name in entry.row.dropped}
    if common := flags({name: value for name, value in fixed.items() if name not in dropped}):
        yield "in every row", common
    ended = [entry for entry in finished if not entry.is_unfinished]
    total = count(len({entry.configuration for entry in ended}), "configuration")
    for name in sorted(dropped):
        having = {entry.configuration for entry in ended if name not in entry.row.dropped}
        yield f"--{name}", f"in {len(having)} of {total}; not in the rows with --no-{name}"


def _with_draws_joined(
    ended: Sequence[Finished], not_searched: Sequence[SuiteRow]
) -> list[Finished]:
    """Replace the draws of a row by that row, if they have all passed."""
    entries_by_row = defaultdict[str, list[Finished]](list)
    for entry in ended:
        entries_by_row[entry.row.drawn_from or entry.name].append(entry)
    incomplete = {row.drawn_from for row in not_searched}
    joined = []
    for name, entries in entries_by_row.items():
        if entries[0].row.drawn_from and name not in incomplete and not worst_failure(entries):
            joined.append(_as_one_row(name, entries))
        else:
            joined += entries
    return joined


def _as_one_row(name: str, draws: Sequence[Finished]) -> Finished:
    """Combine the draws of a row, which must have reached each goal between them."""
    first = draws[0]
    reports = [draw.report for draw in draws]
    walks = sum(draw.walks for draw in draws)
    extent = f"{count(walks, 'random walk')} of {count(len(draws), 'configuration')}"
    parts = {part.name: part for report in reports for part in report.parts}
    conditions = [*(passed_on(report.conditions) for report in reports), vacuous_in_all(reports)]
    report = first.report.replace(
        summary=f"no violation in {extent}",
        brief=extent,
        overview=tuple(bulleted("draws", [draw.name for draw in draws])),
        conditions=union(conditions),
        details=(),
        warnings=tuple(dict.fromkeys(text for report in reports for text in report.warnings)),
        parts=tuple(parts.values()),
        seconds=sum(report.seconds for report in reports),
    )
    if missed := missing_examples({goal: goal in parts for goal in sorted(goals_in(draws))}):
        report = report.replace(
            verdict=Verdict.INCOMPLETE, summary=str(missed), brief="", stopped=missed
        )
    return replace(first, name=name, report=report, walks=walks)


def _with_claim(whole: Report, ended: Sequence[Finished]) -> Report:
    """Add the verdict and the claim of a suite whose rows have all succeeded."""
    exhausted = [entry for entry in ended if entry.is_exhausted]
    sampled = [entry for entry in ended if entry.row.walks]
    claimed = exhausted or sampled
    verdict = worst(*(entry.report.verdict for entry in claimed))
    extents = extents_in(claimed)
    names = [name for name, extent in extents.items() if extent.decided == extent.possible]
    searched = {entry.configuration for entry in exhausted}
    claim = f"no violation in a complete search of {count(len(searched), 'configuration')}"
    if verdict is Verdict.HOLDS:
        properties = count(len(names), "property", "properties")
        claim = f"{properties}, in every reachable state of {count(len(searched), 'configuration')}"
    if further := [entry for entry in sampled if entry.configuration not in searched]:
        walks = count(sum(entry.walks for entry in further), "random walk")
        configurations = len({entry.configuration for entry in further})
        if exhausted:
            claim += f"; no violation in {walks} of {configurations} more"
        else:
            claim = f"no violation in {walks} of {count(configurations, 'configuration')}"
            claim += "; none was exhausted"
    partly = [
        f"{name}, in {extent.decided} of {extent.possible} configurations"
        for name, extent in extents.items()
        if name not in names
    ]
    if exhausted:
        partly += [f"{name}, only in walks" for name in extents_in(sampled) if name not in extents]
    rows = (
        ("properties", abridged(names, lines=2)),
        *bulleted("also checked", partly),
        ("options", "the model's defaults, apart from those of each row (details with --verbose)"),
        *whole.overview,
    )
    return whole.replace(
        verdict=verdict, summary=claim, overview=rows, location=whole.parts[0].location
    )


def _part(finished: Finished) -> Report:
    """Return the part for a row. Its warnings become details, since the suite gives its own."""
    report = finished.report
    brief = report.summary
    if report and finished.row.walks:
        brief = report.brief or count(finished.walks, "random walk")
    elif report and report.counts:
        brief = count(report.counts.states, "state")
    details = *report.details, *(("on its own", warning) for warning in report.warnings)
    return report.replace(name=finished.name, brief=brief, details=details, warnings=())


def _not_checked(finished: Sequence[Finished]) -> Conditions:
    """Name the properties that some row has, and that no row has decided."""
    decided = decided_by(finished)
    names = [name for entry in finished for name in entry.properties if name not in decided]
    if any(
        deadlock.NAMES.intersection(entry.wanted).difference(entry.report) for entry in finished
    ):
        names.append("deadlock freedom in rows with walks or unlimited crashes")
    return [Condition("not checked", ", ".join(dict.fromkeys(names)))] if names else []


def _conditions(ended: Sequence[Finished]) -> list[Conditions]:
    """Return the conditions of each row, apart from those that its options imply."""
    searches = [entry.report for entry in ended if not entry.row.walks]
    walks = [entry.report for entry in ended if entry.row.walks]
    of_searches = [passed_on(report.conditions) for report in searches]
    of_walks = [passed_on(report.conditions) for report in walks]
    if searches:
        of_walks = beyond(of_searches, of_walks, "in walks")
    return [*of_searches, *of_walks, vacuous_in_all(searches or walks)]


def _omissions(summary: SuiteSummary, stopped: Reason | None) -> Iterator[Row]:
    yield from bulleted("left out", [f"{row}: {why}" for row, why in summary.left_out.items()])
    if summary.unfinished and not summary.failed:
        yield "unfinished", "; ".join(summary.unfinished)
    if summary.not_searched:
        reason = f" ({stopped})" if stopped else ""
        yield "not searched", count(len(summary.not_searched), "configuration") + reason
