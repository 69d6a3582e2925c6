"""Write reports to the terminal and to files."""

import os
import sys
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, redirect_stdout
from dataclasses import dataclass
from pathlib import Path
from typing import Annotated

from cyclopts import Parameter
from rich.console import Console
from rich.text import Text

from paxiom.model_check.cli.options import CI, OUTPUT, DetailOption, OutputFile
from paxiom.model_check.explore.progress import ProgressCallback
from paxiom.model_check.base.json_values import plain
from paxiom.model_check.report import github
from paxiom.model_check.report.examples import advice_on_examples
from paxiom.model_check.report.junit import junit
from paxiom.model_check.base.layout import width_of, write
from paxiom.model_check.report.progress import progress
from paxiom.model_check.report.report import Report, lines
from paxiom.model_check.traces.files import dumps
from paxiom.model_check.traces.lanes import glyphs_for
from paxiom.model_check.traces.text import Detail, View
from paxiom.model_check.traces.viewer.page import page_of


@Parameter(name="*")
@dataclass(frozen=True, slots=True, kw_only=True)
class Output:
    """How a command shows its report, and where it saves it."""

    verbose: Annotated[bool, Parameter(alias="-v"), OUTPUT] = False
    """Also list every property or proof, the action coverage and the statistics."""
    detail: DetailOption = Detail.RELEVANT
    trace: Annotated[OutputFile | None, OUTPUT] = None
    """Save the trace to this file as JSON."""
    html: Annotated[OutputFile | None, OUTPUT] = None
    """Save the trace to this file as an interactive HTML page."""
    json: Annotated[bool, OUTPUT] = False
    """Print the report as JSON."""
    quiet: Annotated[bool, Parameter(alias="-q"), OUTPUT] = False
    """Show no progress."""
    junit: Annotated[OutputFile | None, CI] = None
    """Write a JUnit report to this file, with one test case per property or proof."""
    github: Annotated[bool, CI] = False
    """In GitHub Actions, annotate the source code and add the report to the job summary."""
    strict: Annotated[bool, CI] = False
    """Exit with 1 if there are warnings."""

    @contextmanager
    def working(self) -> Iterator[ProgressCallback]:
        """Show progress. Whatever the user's code prints meanwhile goes to standard error."""
        with progress(quiet=self.quiet) as watch, redirect_stdout(sys.stderr):
            yield watch

    def publish(self, report: Report, title: str = "") -> int:
        """Write the files, print the report, and return the exit code.

        Printing comes last, since it ends the command if the reader of a pipe exits early, as
        ``head`` does. In CI systems, ``title`` tells several checks of one model apart.
        """
        report = report.strict() if self.strict else report
        self._save_trace(report)
        self._write_for_ci(report.replace(name=title or report.name))
        if self.json:
            sys.stdout.write(report.json())
        else:
            show(lambda width: lines(report, width, view_of(self.detail), verbose=self.verbose))
        return report.exit_code

    def _save_trace(self, report: Report) -> None:
        trace = next((part.trace for part in report.walk() if part.trace), None)
        for path, render in ((self.trace, dumps), (self.html, page_of)):
            if path and trace:
                save(path, render(trace))
            elif path:
                notify(f"no counterexample: {path} was not written")
        if (self.trace or self.html) and not trace and (advice := advice_on_examples(report)):
            notify(advice)

    def _write_for_ci(self, report: Report) -> None:
        if self.junit:
            save(self.junit, junit(report))
        if self.github:
            sys.stderr.writelines(f"{line}\n" for line in github.annotations(report))
            if summary := os.environ.get("GITHUB_STEP_SUMMARY"):
                _append_summary(report, Path(summary))


def _append_summary(report: Report, path: Path) -> None:
    """Append to the job summary, whose size limit is shared with earlier commands."""
    try:
        remaining = github.SUMMARY_MAX - (path.stat().st_size if path.exists() else 0)
        with path.open("a", encoding="utf-8") as file:
            file.write(github.summary(report, remaining))
    except OSError as error:
        notify(f"error: cannot write {path}: {error.strerror}")


def notify(message: str) -> None:
    """Write a message to standard error, without control characters."""
    sys.stderr.write("".join(f"{plain(line)}\n" for line in message.splitlines()))


def show(render: Callable[[int], Iterable[Text]]) -> None:
    """Print the lines that ``render`` returns for the terminal's width."""
    console = Console(highlight=False, markup=False, emoji=False)
    write(console, render(width_of(console)))


def view_of(detail: Detail) -> View:
    """Return the settings for showing a trace; use ASCII unless standard output is Unicode."""
    return View(detail, glyphs=glyphs_for(sys.stdout))


def write_out(content: bytes, path: Path | None) -> None:
    """Write exported content to a file, or to standard output."""
    if path:
        save(path, content)
    else:
        sys.stdout.flush()
        sys.stdout.buffer.write(content)


def save(path: Path, content: str | bytes) -> None:
    """Write a file. A failure is reported but not raised, so that the result is still printed."""
    try:
        path.write_bytes(content if isinstance(content, bytes) else content.encode())
    except OSError as error:
        notify(f"error: cannot write {path}: {error.strerror}")
