"""A report for GitHub Actions: annotations, and a summary in Markdown.

Annotations are workflow commands on standard error, one per line:
``::error file=F,line=N,title=T::MESSAGE``. They are escaped as in actions/toolkit
(packages/core/src/command.ts). A workflow step may have at most ten annotations of each kind, and
each is truncated at 4,096 characters (actions/runner, ExecutionContext.cs). The summary of a step
is limited to 1 MiB.
"""

import os
import re
import string
from collections.abc import Iterator, Mapping
from pathlib import Path

from paxiom.model_check.base.json_values import plain, plain_lines
from paxiom.model_check.report.junit import suites
from paxiom.model_check.report.report import Report

MESSAGE_MAX = 4096
SUMMARY_MAX = 2**20
MESSAGE_ESCAPES = {"%": "%25", "\n": "%0A"}  # plain_lines has escaped all other control characters
PROPERTY_ESCAPES = MESSAGE_ESCAPES | {":": "%3A", ",": "%2C"}
MARKDOWN_ESCAPES = str.maketrans({mark: f"\\{mark}" for mark in string.punctuation})


def annotations(report: Report) -> Iterator[str]:
    """Annotate each search or proof with its text, and each warning."""
    for suite in suites(report):
        where = _place(suite)
        text = _shortened(str(suite.replace(warnings=())))
        yield _line("notice" if suite else "error", where | {"title": suite.headline}, text)
        for warning in suite.warnings:
            yield _line("warning", where | {"title": suite.name}, warning)


def _place(report: Report) -> dict[str, str]:
    """Return the file and line to annotate, if they are in the checkout."""
    workspace = Path(os.environ.get("GITHUB_WORKSPACE") or Path.cwd()).resolve()
    if report.location is None:
        return {}
    file = Path(report.location.file).resolve()
    if not file.is_relative_to(workspace):
        return {}
    return {"file": file.relative_to(workspace).as_posix(), "line": str(report.location.line)}


def _shortened(text: str) -> str:
    """If a text is too long, keep the end, which explains a violation."""
    if len(text) <= MESSAGE_MAX:
        return text
    _, _, end = text[-(MESSAGE_MAX - len("...\n")) :].partition("\n")
    return f"...\n{end}"


def usage_error(message: str) -> str:
    """Return the annotation for a usage error that prevented any check."""
    return _line("error", {"title": "paxiom: nothing was checked"}, message)


def _line(kind: str, properties: Mapping[str, str], message: str) -> str:
    property_list = ",".join(
        f"{name}={_escaped(value, PROPERTY_ESCAPES)}" for name, value in properties.items()
    )
    return f"::{kind} {property_list}::{_escaped(message, MESSAGE_ESCAPES)}"


def _escaped(text: str, escapes: dict[str, str]) -> str:
    return "".join(escapes.get(character, character) for character in plain_lines(text))


def is_running() -> bool:
    """Whether GitHub Actions reads the output of this process."""
    return os.environ.get("GITHUB_ACTIONS") == "true"


def inert(line: str) -> str:
    """Break up what a runner would take for a command, with a character that has no width.

    A command begins with ``::`` after any spaces, or in its older form with ``##[`` anywhere.
    """
    return re.sub(r"^\s*:(?=:)|##(?=\[)", "\\g<0>\N{ZERO WIDTH SPACE}", line)


def inert_json(text: str) -> str:
    """Return equal JSON without a command. No line of it can begin with a colon."""
    return text.replace("##[", r"#\u0023[")


# --- the summary -------------------------------------------------------------------------------


def summary(report: Report, max_bytes: int = SUMMARY_MAX) -> str:
    """Return a Markdown summary of at most ``max_bytes``.

    GitHub drops a step's whole summary if it exceeds the size limit. So the details are omitted if
    they do not fit, then all but the headline, and then everything.
    """
    details = _fenced(report.replace(trace=None).text(verbose=True))
    sections = [
        f"### {_markdown(report.headline)}\n\n",
        f"{_fenced(report.text())}\n\n",
        f"<details><summary>Details</summary>\n\n{details}\n</details>\n\n",
    ]
    while sections and len("".join(sections).encode()) > max_bytes:
        sections.pop()
    return "".join(sections)


def _markdown(text: str) -> str:
    """Backslash-escape all ASCII punctuation, as Markdown allows."""
    return plain(" ".join(text.split())).translate(MARKDOWN_ESCAPES)


def _fenced(text: str) -> str:
    longest = max(map(len, re.findall("`+", text)), default=0)
    fence = "`" * max(3, longest + 1)
    return f"{fence}text\n{plain_lines(text)}\n{fence}"
