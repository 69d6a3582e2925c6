"""Test suites reported to GitHub Actions: annotations, and a summary in Markdown.

Annotations are workflow commands on standard error, one per line:
``::error file=F,line=N,title=T::MESSAGE``. They are escaped as in actions/toolkit
(packages/core/src/command.ts). A workflow step may have at most ten annotations of each kind, and
each is truncated at 4,096 characters (actions/runner, ExecutionContext.cs). The summary of a step
is limited to 1 MiB.
"""

import re
import string
from collections.abc import Iterable, Iterator, Mapping, Sequence
from html import escape

from paxiom.model_check.model.json_values import plain, plain_lines
from paxiom.model_check.view.reports.suites import Case, CaseOutcome, Suite

MESSAGE_MAX = 4096
SUMMARY_MAX = 2**20
MESSAGE_ESCAPES = {"%": "%25", "\n": "%0A"}  # plain_lines has escaped all other control characters
PROPERTY_ESCAPES = MESSAGE_ESCAPES | {":": "%3A", ",": "%2C"}
MARKDOWN_ESCAPES = str.maketrans({mark: f"\\{mark}" for mark in string.punctuation})


def annotations(suites: Iterable[Suite]) -> Iterator[str]:
    """Annotate failed cases, unknown cases and warnings; a suite with no errors gets a notice."""
    for suite in suites:
        failed, unknown = (
            suite.with_outcome(CaseOutcome.FAILED),
            suite.with_outcome(CaseOutcome.UNKNOWN),
        )
        for case in failed:
            yield _command("error", suite, f"{case.name}: {case.verdict}", _message(case))
        if unknown:
            names = ", ".join(case.name for case in unknown)
            yield _command("error", suite, suite.verdict, f"{suite.summary}\nUnknown: {names}")
        for warning in suite.warnings:
            yield _command("warning", suite, suite.verdict, warning)
        if not failed and not unknown:
            yield _command("notice", suite, suite.verdict, suite.summary)


def _message(case: Case) -> str:
    """Return a counterexample; if it is too long, keep the end, which explains the violation."""
    text = case.detail or case.description
    if len(text) <= MESSAGE_MAX:
        return text
    _, _, end = text[-(MESSAGE_MAX - len("...\n")) :].partition("\n")
    return f"...\n{end}"


def _command(kind: str, suite: Suite, title: str, message: str) -> str:
    parts = {"title": f"{suite.name}: {title}"}
    if suite.location and not suite.location.file.is_absolute():
        parts = {"file": str(suite.location.file), "line": str(suite.location.line)} | parts
    return _line(kind, parts, message)


def usage_error(message: str) -> str:
    """Return the annotation for a usage error that prevented any check."""
    return _line("error", {"title": "paxiom: nothing was checked"}, message)


def _line(kind: str, properties: Mapping[str, str], message: str) -> str:
    property_list = ",".join(
        f"{name}={_escaped(each, PROPERTY_ESCAPES)}" for name, each in properties.items()
    )
    return f"::{kind} {property_list}::{_escaped(message, MESSAGE_ESCAPES)}"


def _escaped(text: str, escapes: dict[str, str]) -> str:
    return "".join(escapes.get(each, each) for each in plain_lines(text))


# --- the summary -------------------------------------------------------------------------------


def summary(suites: Sequence[Suite], max_bytes: int = SUMMARY_MAX) -> str:
    """Return a Markdown summary of at most ``max_bytes``.

    GitHub drops a step's whole summary if it exceeds the size limit. So counterexamples are omitted
    if they do not fit, and if the summary is still too large, the result is empty.
    """
    for with_details in (True, False):
        text = "".join(
            line + "\n" for suite in suites for line in _suite(suite, with_details=with_details)
        )
        if len(text.encode()) <= max_bytes:
            return text
    return ""


def _suite(suite: Suite, *, with_details: bool) -> Iterator[str]:
    yield f"### {_markdown(suite.name)}: {_markdown(suite.verdict)}"
    yield f"\n{_markdown(suite.summary)}\n"
    for warning in suite.warnings:
        yield f"- warning: {_markdown(warning)}"
    yield "\n| | | |\n| --- | --- | --- |"
    for case in suite.cases:
        cells = map(_markdown, (case.name, case.verdict, case.description))
        yield f"| {' | '.join(cells)} |"
    yield ""
    for case in suite.cases:
        if case.detail and with_details:
            yield _collapsible(case.name, case.detail)
    metadata = [f"{name}: {value}" for name, value in suite.metadata.items()]
    yield _collapsible("What was checked", "\n".join(metadata))


def _collapsible(title: str, text: str) -> str:
    """Return a collapsible section; its title is HTML, where Markdown escapes do not apply."""
    return f"<details><summary>{escape(plain(title))}</summary>\n\n{_fenced(text)}\n</details>\n"


def _markdown(text: str) -> str:
    """Backslash-escape all ASCII punctuation, as Markdown allows."""
    return plain(" ".join(text.split())).translate(MARKDOWN_ESCAPES)


def _fenced(text: str) -> str:
    longest = max(map(len, re.findall("`+", text)), default=0)
    fence = "`" * max(3, longest + 1)
    return f"{fence}text\n{plain_lines(text)}\n{fence}"
