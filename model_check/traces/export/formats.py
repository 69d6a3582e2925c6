"""The formats that a trace can be written in.

To add a format, add an entry to ``FORMATS``.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path

from paxiom.model_check.base.errors import UserError
from paxiom.model_check.base.layout import WIDTH_PIPED, as_text
from paxiom.model_check.traces.export.itf import to_itf
from paxiom.model_check.traces.export.mermaid import to_mermaid
from paxiom.model_check.traces.export.pytest_file import to_pytest
from paxiom.model_check.traces.files import dumps, trace_file
from paxiom.model_check.traces.format import TraceDocument
from paxiom.model_check.traces.text import trace_lines
from paxiom.model_check.traces.view import DEFAULT, View
from paxiom.model_check.traces.viewer.page import page_of


class ExportError(UserError):
    """A trace or graph cannot be written in the requested format."""


@dataclass(frozen=True, slots=True)
class Format:
    """A format: the suffix of its files, and the function that writes it."""

    suffix: str
    write: Callable[[TraceDocument], bytes]


def to_text(trace: TraceDocument, view: View = DEFAULT) -> bytes:
    """Write a trace as the terminal shows it, without colours."""
    return f"{as_text(trace_lines(trace, WIDTH_PIPED, view))}\n".encode()


FORMATS: Mapping[str, Format] = {
    "text": Format(".txt", to_text),
    "html": Format(".html", lambda trace: page_of(trace).encode()),
    "test": Format(".py", to_pytest),
    "json": Format(".json", trace_file),
    "mermaid": Format(".mmd", to_mermaid),
    "itf": Format(".itf.json", lambda trace: dumps(to_itf(trace)).encode()),
}


def choose(name: str | None, out: Path | None, suffixes: Mapping[str, str]) -> str:
    """Return the format called ``name``, or else the one with the suffix of ``out``."""
    known = ", ".join(suffixes)
    if name is not None:
        if name.lower() not in suffixes:
            raise ExportError(f"there is no format {name!r}; choose from {known}")
        return name.lower()
    if out is None:
        raise ExportError(
            f"no format given: use --format with one of {known}, or -o with a file name"
        )
    # Longer suffixes come first, so that .itf.json is not taken for .json.
    for candidate in sorted(suffixes, key=lambda candidate: -len(suffixes[candidate])):
        if out.name.lower().endswith(suffixes[candidate]):
            return candidate
    raise ExportError(f"no format has the suffix of {out}; give --format with one of {known}")
