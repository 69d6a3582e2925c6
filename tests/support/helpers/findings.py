"""The findings of a report, and the verdict that it has apart from them.

A random model often has a finding, such as a comparison that never runs. An oracle knows nothing of
findings, so tests compare its answer with :func:`verdict_apart_from_findings`.
"""

import shlex
from collections.abc import Callable
from typing import Any

from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.report.report import Report


def findings_of(report: Report) -> dict[str, str]:
    """Return the text of each finding that has failed a report, by its name."""
    lines = (line for line in report.snippet.splitlines() if line.startswith("  --accept "))
    names = {shlex.split(line)[1] for line in lines}
    return {
        part.name: f"{part.summary}. {part.description}".strip()
        for part in report.parts
        if part.name in names
    }


def verdict_apart_from_findings(report: Report) -> Verdict:
    """Return the verdict that a report would have if its findings were accepted.

    A violation, a limit and a ``@reachable`` goal that was missed are no findings, so they count.
    """
    if not findings_of(report):
        return report.verdict
    otherwise = next(text for label, text in report.overview if label == "otherwise")
    return Verdict[otherwise.partition(":")[0]]


def accepting_findings(run: Callable[..., Report], *arguments: Any, **options: Any) -> Report:
    """Run a check and, if it has findings, run it again and accept them.

    This is for tests that need more than the verdict, such as the example or the summary.
    """
    report = run(*arguments, **options)
    names = list(findings_of(report))
    return run(*arguments, **options, accept=names) if names else report
