"""Reports for CI systems: the options that request them, and the code that writes them."""

import os
import sys
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Annotated

from cyclopts import Parameter

from paxiom.model_check.cli.options import OutputFile
from paxiom.model_check.cli.output import notify, save
from paxiom.model_check.targets.search import CI
from paxiom.model_check.view.reports.github import SUMMARY_MAX, annotations, summary
from paxiom.model_check.view.reports.junit import junit
from paxiom.model_check.view.reports.suites import Suite

Strict = Annotated[bool, CI, Parameter(help="Exit with 1 if there are warnings.")]


@Parameter(name="*")
@dataclass(frozen=True, slots=True, kw_only=True)
class ReportOptions:
    """Which reports to write."""

    junit: Annotated[OutputFile | None, CI] = None
    """Write a JUnit report to this file, with one test case per property."""
    github: Annotated[bool, CI] = False
    """In GitHub Actions, annotate the source code and add the results to the job summary."""

    def publish(self, suites: Sequence[Suite]) -> None:
        """Write the reports."""
        if self.junit:
            save(self.junit, junit(suites))
        if self.github:
            sys.stderr.writelines(f"{line}\n" for line in annotations(suites))
            if path := os.environ.get("GITHUB_STEP_SUMMARY"):
                _append_summary(suites, Path(path))


def _append_summary(suites: Sequence[Suite], path: Path) -> None:
    """Append to the job summary, whose size limit is shared with earlier commands."""
    try:
        remaining = SUMMARY_MAX - (path.stat().st_size if path.exists() else 0)
        with path.open("a", encoding="utf-8") as file:
            file.write(summary(suites, remaining))
    except OSError as error:
        notify(f"error: cannot write {path}: {error.strerror}")
