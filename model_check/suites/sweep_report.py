"""The report of a sweep: that of its suite, with the ranges, and the suite as text to paste."""

import json
import re
from collections.abc import Iterable, Iterator, Sequence
from math import prod

from paxiom.model_check.base.layout import count
from paxiom.model_check.explore.limits import OutOfMemory, OutOfStates, Reason
from paxiom.model_check.explore.result import Verdict, worst
from paxiom.model_check.parameters.rows import DEFAULTS, MUTANT_BOUNDS
from paxiom.model_check.parameters.space import Rejection, Space
from paxiom.model_check.report.conditions import Condition, merged_rows
from paxiom.model_check.report.report import Report, Row
from paxiom.model_check.suites.account import (
    ConfigurationKey,
    Finished,
    decided_by,
    goals_in,
    inert_overrides,
    undecided_in,
)

LIMIT_FLAGS = {OutOfStates: "--max-states", OutOfMemory: "--max-memory"}


def with_shortfall(
    report: Report,
    finished: Sequence[Finished],
    required: frozenset[str],
    defaults: ConfigurationKey | None,
    *,
    is_exhaustive: bool,
) -> Report:
    """Fail a sweep whose rows have all succeeded, if they have left something untested.

    Args:
        report: The report of the sweep.
        finished: The entries of its account.
        required: The properties that the user has asked for by name.
        defaults: The configuration of a check without a sweep, if it is valid.
        is_exhaustive: Whether every valid configuration was searched to its end.
    """
    goals = goals_in(finished)
    undecided = sorted({*undecided_in(finished), *required.difference(decided_by(finished))})
    # It is enough if any row reaches a ``@reachable`` property. Any other property must be decided
    # for the defaults too, because a smaller configuration says nothing about the defaults.
    of_defaults = [entry for entry in finished if entry.configuration == defaults]
    open_in_defaults = [name for name in undecided_in(of_defaults) if name not in goals]
    more = _remedy(finished)
    advice = "Widen the ranges." if is_exhaustive else f"{more}, or widen the ranges."
    if undecided:
        reason = Reason(f"no finished row reached or decided {', '.join(map(repr, undecided))}")
    elif open_in_defaults:
        names = ", ".join(map(repr, open_in_defaults))
        reason = Reason(f"no finished row decided {names} for the defaults")
        advice = f"{_remedy(of_defaults)}, or lower the defaults."
        if any(
            entry.is_exhausted and entry.wanted.difference(entry.report) for entry in of_defaults
        ):
            advice = "A search with unlimited crashes looks for no deadlocks, so limit the crashes."
        # What the other rows have checked, and a suite of those rows, would only mislead.
        rows = tuple((label, text) for label, text in report.overview if label != "properties")
        report = report.replace(overview=rows, snippet="")
    elif inert := inert_overrides(finished):
        reason = Reason(f"{', '.join(inert)} never differed from the base class")
        advice += " If an override is meant to change nothing, mark it with @paxiom.equivalent."
    else:
        return report
    report = report.replace(summary=str(reason), description=advice)
    if is_exhaustive and goals.intersection(undecided):
        return report.replace(verdict=Verdict.VACUOUS)
    return report.replace(verdict=Verdict.INCOMPLETE, stopped=reason)


def _remedy(finished: Iterable[Finished]) -> str:
    """Say what lets unfinished rows go further. Time helps only those that used up their work."""
    reasons = {type(entry.report.stopped) for entry in finished if entry.is_unfinished}
    limits = [flag for kind, flag in LIMIT_FLAGS.items() if kind in reasons]
    if not limits:
        return "Give more time"
    further = " and give more time" if reasons - LIMIT_FLAGS.keys() else ""
    return f"Raise {' and '.join(limits)}{further}"


def as_sweep(report: Report, finished: Sequence[Finished], space: Space) -> Report:
    """Rewrite the report of a suite in which no row has failed.

    The text to paste lists the rows, so the parts are shown only with ``--verbose``.
    """
    parts = [
        part.replace(brief="", overview=(), details=(*part.overview, *part.details))
        for part in report.parts
    ]
    tried = {
        entry.configuration
        for entry in finished
        if not (entry.row.dropped or entry.row.has_mutant_bounds)  # those have other ranges
    }
    return report.replace(
        verdict=worst(report.verdict, Verdict.PASSED),  # it has chosen only some configurations
        overview=(*report.overview, *range_rows(space), *_omissions(space, tried)),
        parts=tuple(parts),
        snippet="\n".join(_suite_lines(report)) if parts else "",
    )


def with_rejections(report: Report, rejections: Iterable[Rejection]) -> Report:
    """List why the model function has rejected configurations, since a reason may be a mistake.

    The shortest example stands for all reasons that differ only in their numbers.
    """
    examples: dict[str, Rejection] = {}
    for rejection in sorted(rejections, key=lambda rejection: len(rejection.flags)):
        examples.setdefault(re.sub(r"\b\d+\b", "0", rejection.reason), rejection)
    conditions = [
        Condition(
            "rejected",
            f"{rejection.reason} (for example, {rejection.flags or 'the defaults'})",
            is_notice=True,
        )
        for rejection in examples.values()
    ]
    return report.replace(
        overview=(*report.overview, *merged_rows([conditions])),
        conditions=(*report.conditions, *conditions),
    )


def range_rows(space: Space) -> list[Row]:
    """List the values of each option that varies."""
    return [(f"--{axis.name}", ", ".join(axis.labels)) for axis in space.axes]


def _omissions(space: Space, tried: set[ConfigurationKey]) -> Iterator[Row]:
    combinations = count(prod(space.shape), "combination")
    yield "chosen", f"{count(len(tried), 'configuration')}; the ranges have {combinations}"
    points = [space.point_of(dict(configuration.options)) for configuration in tried]
    for position, axis in enumerate(space.axes):
        indexes = {point[position] for point in points}
        if labels := [label for index, label in enumerate(axis.labels) if index not in indexes]:
            yield "not tried", f"--{axis.name} {', '.join(labels)}"
    constrained = [axis for axis in space.axes if axis.name in space.constrained]
    for constraint in dict.fromkeys(axis.constraint for axis in constrained):
        options = ", ".join(
            f"--{axis.name}" for axis in constrained if axis.constraint == constraint
        )
        yield "left out", f"combinations with {options} that fail the test {constraint}"


def _suite_lines(report: Report) -> Iterator[str]:
    assert report.suite
    yield "To repeat these rows in CI, put this above the model function, or add them to its suite."
    yield "Import suite from paxiom, and give --suite in place of --sweep."
    yield "@suite("
    for part in report.parts:
        if part.name.startswith(MUTANT_BOUNDS):  # no row can say that, and a suite adds it too
            continue
        text = json.dumps("" if part.name == DEFAULTS else part.name, ensure_ascii=False)
        states = "" if part.name in report.suite.sampled else f"  # {part.brief}"
        yield f"    {text},{states}"
    yield ")"
