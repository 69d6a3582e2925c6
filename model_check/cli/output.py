"""Write results to the terminal and to files."""

import sys
from collections.abc import Callable, Iterable
from pathlib import Path

from msgspec import to_builtins
from rich.console import Console
from rich.text import Text

from paxiom.model_check.cli.options import TraceOptions
from paxiom.model_check.explore.result import Result
from paxiom.model_check.model.json_values import plain
from paxiom.model_check.model.model import Model
from paxiom.model_check.report.layout import width_of, write
from paxiom.model_check.report.progress import progress
from paxiom.model_check.report.trace.files import dumps
from paxiom.model_check.report.trace.format import TraceDocument
from paxiom.model_check.report.trace.lanes import ASCII, UNICODE
from paxiom.model_check.report.trace.text import Detail, View
from paxiom.model_check.targets import search as searches
from paxiom.model_check.targets.models import Target


def search(
    model: Model,
    options: searches.SearchOptions | searches.SimulationOptions,
    *,
    quiet: bool,
    target: Target | None = None,
) -> Result:
    """Search a model and show progress."""
    with progress(quiet=quiet) as watch:
        return searches.search(model, options, watch, target)


def notify(message: str) -> None:
    """Write a message to standard error, without control characters."""
    sys.stderr.write("".join(f"{plain(line)}\n" for line in message.splitlines()))


def show(lines: Callable[[int], Iterable[Text]]) -> None:
    """Print the lines that ``lines`` renders for the terminal's width."""
    console = Console(highlight=False, markup=False, emoji=False)
    write(console, lines(width_of(console)))


def show_result(result: object, lines: Callable[[int], Iterable[Text]], *, as_json: bool) -> None:
    """Print a result, as JSON or as text."""
    if as_json:
        sys.stdout.write(dumps(to_builtins(result)))
    else:
        show(lines)


def view_of(detail: Detail) -> View:
    """Return the settings for showing a trace; use ASCII unless standard output is Unicode."""
    unicode = (sys.stdout.encoding or "").lower().replace("-", "").startswith("utf")
    return View(detail, glyphs=UNICODE if unicode else ASCII)


def save_trace(
    options: TraceOptions, trace: TraceDocument | None, page: Callable[[TraceDocument], str]
) -> None:
    """Save a counterexample to the files given by --trace and --html.

    Call this before printing the result. If the reader of a pipe exits early, as ``head`` does,
    printing ends the command and the files would never be written.
    """
    formats = {options.trace: dumps, options.html: page}
    for path, content in formats.items():
        if path and trace is None:
            notify(f"no counterexample: {path} was not written")
        elif path and trace:
            save(path, content(trace))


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
