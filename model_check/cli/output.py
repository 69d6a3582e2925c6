"""Write reports to the terminal and to files."""

import sys
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager, redirect_stdout
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Annotated

from cyclopts import Parameter
from rich.console import Console
from rich.text import Text

from paxiom.model_check.base.files import FileError, is_stream, require_writable, write_file
from paxiom.model_check.base.json_values import plain
from paxiom.model_check.base.layout import width_of, write
from paxiom.model_check.cli import promises
from paxiom.model_check.cli.options import CI, OUTPUT, DetailOption, OutputFile
from paxiom.model_check.explore.progress import ProgressCallback
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.report import github, github_format
from paxiom.model_check.report.examples import advice_on_examples
from paxiom.model_check.report.exit_codes import USAGE
from paxiom.model_check.report.junit import junit
from paxiom.model_check.report.progress import progress
from paxiom.model_check.report.report import Report, lines
from paxiom.model_check.traces import files, stale
from paxiom.model_check.traces.format import TraceDocument
from paxiom.model_check.traces.view import Detail, View, glyphs_for


def _validate_summary(_: object, is_wanted: bool) -> None:  # noqa: FBT001 - cyclopts calls it
    """Refuse a job summary that cannot be written, so that a command fails before it searches."""
    if is_wanted and (path := github_format.summary_path()):
        require_writable(path)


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
    github: Annotated[bool, Parameter(validator=_validate_summary), CI] = False
    """In GitHub Actions, annotate the source code and add the report to the job summary."""
    strict: Annotated[bool, CI] = False
    """Exit with 1 if there are warnings."""

    @contextmanager
    def working(self) -> Iterator[ProgressCallback]:
        """Show progress. Whatever the user's code prints meanwhile goes to standard error."""
        with progress(quiet=self.quiet) as watch, redirect_stdout(sys.stderr):
            yield watch

    def publish(self, report: Report, title: str = "", inputs: Sequence[Path] = ()) -> int:
        """Write the files, print the report, and return the exit code.

        Printing comes last, since it ends the command if the reader of a pipe exits early, as
        ``head`` does. In CI systems, ``title`` tells several checks of one model apart.
        ``inputs`` are the traces that the command has read, which it must not remove.
        """
        report = report.strict() if self.strict else report
        code = report.exit_code
        titled = report.replace(name=title or report.name)
        for write_one in self._writers(report, titled, inputs):
            try:
                write_one()
            except FileError as error:  # the other files and the verdict are still of use
                notify(f"error: {error}")
                code = code or USAGE
        promises.mark_as_kept()
        if self.json:
            text = report.json()
            try:
                files.require_readable(report, text)
            except FileError as error:
                notify(f"error: {error}")
                text = _without_traces(report).json()
                code = code or USAGE
            is_inert = self.github or github_format.is_running()
            sys.stdout.write(github_format.inert_json(text) if is_inert else text)
        else:
            view = view_of(self.detail)
            show(lambda width: lines(report, width, view, verbose=self.verbose), inert=self.github)
        return code

    def _writers(
        self, report: Report, titled: Report, inputs: Sequence[Path]
    ) -> Iterator[Callable[[], None]]:
        """Yield a function for each file, which writes it or says why it is not written."""
        trace = next((part.trace for part in report.walk() if part.trace), None)
        for path, save in ((self.trace, files.save), (self.html, _save_page)):
            if path and trace:
                yield partial(_save_trace, report, path, partial(save, trace, path))
            elif path:
                yield partial(_explain_no_trace, report, path, inputs)
        if (self.trace or self.html) and not trace and (advice := advice_on_examples(report)):
            notify(advice)
        if self.junit:
            yield partial(write_file, self.junit, junit(titled))
        if self.github:
            sys.stderr.writelines(f"{line}\n" for line in github.annotations(titled))
            yield partial(github_format.append_summary, partial(github.summary, titled))


def _save_trace(report: Report, path: Path, save: Callable[[], None]) -> None:
    """Save a trace, unless an undecided run would take the place of a counterexample."""
    is_decided = bool(report) or report.verdict is Verdict.VIOLATED
    if not is_decided and stale.is_counterexample(path):
        notify(f"{stale.kept_note(path)}. To save the trace of this run, name another file")
        return
    try:
        save()
    except FileError as error:
        if stale.is_saved_trace(path):
            raise FileError(f"{error}; {path} is from an earlier run") from None
        raise


def _explain_no_trace(report: Report, path: Path, inputs: Sequence[Path]) -> None:
    """Say what becomes of a file for which there is no trace. Only a pass removes an old one."""
    if not stale.is_saved_trace(path):
        is_foreign = path.is_file() and not is_stream(path)
        outcome = f"{path} was not written" + (", and stays as it was" if is_foreign else "")
    elif any(_may_be_read_from(path, source) for source in inputs):
        outcome = f"{path} was not written, and is kept, since it may be the input"
    elif report:
        outcome = stale.remove(path)
    else:
        outcome = stale.kept_note(path)
    notify(f"no counterexample: {outcome}")


def _may_be_read_from(path: Path, source: Path) -> bool:
    """Whether ``source`` is that file, or a stream, as in ``cat t.json | paxiom replay -``."""
    if str(source) == "-" or is_stream(source):
        return not stale.is_page(path)
    return source.exists() and path.samefile(source)


def _without_traces(report: Report) -> Report:
    return report.replace(trace=None, parts=tuple(map(_without_traces, report.parts)))


def _save_page(trace: TraceDocument, path: Path) -> None:
    from paxiom.model_check.traces.viewer.page import page_of  # noqa: PLC0415

    write_file(path, page_of(trace))


def notify(message: str) -> None:
    """Write a message to standard error, without control characters."""
    texts = map(plain, message.splitlines())
    shown = map(github_format.inert, texts) if github_format.is_running() else texts
    sys.stderr.write("".join(f"{line}\n" for line in shown))


def show(render: Callable[[int], Iterable[Text]], *, inert: bool = False) -> None:
    """Print the lines that ``render`` returns for the terminal's width."""
    console = Console(highlight=False, markup=False, emoji=False)
    rendered = render(width_of(console))
    if inert or github_format.is_running():
        rendered = (
            line if (text := github_format.inert(line.plain)) == line.plain else Text(text)
            for line in rendered
        )
    write(console, rendered)


def view_of(detail: Detail) -> View:
    """Return the settings for showing a trace; use ASCII unless standard output is Unicode."""
    return View(detail, glyphs=glyphs_for(sys.stdout))


def write_out(content: bytes, path: Path | None) -> None:
    """Write exported content to a file, or to standard output."""
    if path:
        write_file(path, content)
    else:
        sys.stdout.flush()
        sys.stdout.buffer.write(content)
