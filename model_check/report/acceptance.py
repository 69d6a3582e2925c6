"""Turns the caveats of a report into its verdict, unless the user has accepted them.

While a check runs, ``Report.warnings`` collects all caveats, also the findings: another row of a
suite may still refute one. The functions of api.py end with :func:`concluded`, which leaves only
the warnings there. model/caveats.py defines the terms.
"""

from collections.abc import Iterable

from paxiom.model_check.base.layout import count
from paxiom.model_check.explore.result import MissedGoal, Verdict, worst
from paxiom.model_check.model.caveats import Caveat, Finding, Missed, as_names, is_certain
from paxiom.model_check.report import exit_codes
from paxiom.model_check.report.conditions import Condition
from paxiom.model_check.report.report import Report, how_to_accept

ACCEPTED = "accepted"  # the label of a condition


def with_accepted(report: Report, names: Iterable[str] | str) -> Report:
    """Move the caveats with these names from the warnings of a report to its conditions."""
    names = as_names(names)
    accepted = [
        caveat
        for caveat in report.warnings
        if isinstance(caveat, Caveat) and caveat.is_among(names)
    ]
    conditions = dict.fromkeys(Condition(ACCEPTED, caveat.name) for caveat in accepted)
    remaining = tuple(caveat for caveat in report.warnings if caveat not in accepted)
    new = (condition for condition in conditions if condition not in report.conditions)
    return report.replace(warnings=remaining).with_conditions(*new)


def concluded(report: Report, accept: Iterable[str] | str = ()) -> Report:
    """Fail a report that has findings, and give it a part for each.

    A report that has failed for another reason keeps its verdict, and lists its findings among the
    warnings. But a finding that needs no search outweighs INCOMPLETE, which a test may excuse.
    """
    report = with_accepted(report, accept)
    findings = [caveat for caveat in dict.fromkeys(report.warnings) if isinstance(caveat, Finding)]
    if not report:
        is_incomplete = report.exit_code == exit_codes.INCOMPLETE
        findings = [finding for finding in findings if is_incomplete and is_certain(finding)]
    if not findings:
        return report
    findings.sort(key=lambda finding: isinstance(finding, Missed))
    first, *others = findings
    verdict = worst(*map(_verdict_of, findings))
    further = f", and {count(len(others), 'more finding')}" if others else ""
    otherwise = "otherwise", f"{report.verdict.name}: {report.summary}"
    parts = {finding.name: _part(finding) for finding in findings}
    failed = report.replace(
        verdict=verdict,
        summary=first.place + first.problem + further,
        description=_sentence(first.advice),
        overview=(*(("finding", str(other)) for other in others), otherwise, *report.overview),
        warnings=tuple(caveat for caveat in report.warnings if caveat not in findings),
        parts=(*report.parts, *parts.values()),
        stopped=MissedGoal(first.place + first.problem) if verdict is Verdict.INCOMPLETE else None,
        trace=None,  # below a failure, a run to a goal would be mistaken for a counterexample
    )
    return failed.with_snippet(how_to_accept(findings))


def _verdict_of(finding: Finding) -> Verdict:
    return Verdict.INCOMPLETE if isinstance(finding, Missed) else Verdict.VACUOUS


def _part(finding: Finding) -> Report:
    return Report(
        name=finding.name,
        verdict=_verdict_of(finding),
        summary=finding.place + finding.problem,
        description=_sentence(finding.advice),
    )


def _sentence(advice: str) -> str:
    """Turn ": check its spelling" into "Check its spelling."."""
    text = advice.lstrip(":;. ")
    return text[:1].upper() + text[1:] + ("." if text and not text.endswith(("?", "?)")) else "")
