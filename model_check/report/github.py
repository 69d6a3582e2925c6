"""A report for GitHub Actions: annotations, and a summary. github_format.py has their syntax."""

import os
from collections.abc import Iterator
from pathlib import Path

from paxiom.model_check.report.github_format import (
    SUMMARY_MAX,
    annotation,
    fenced,
    fitting,
    heading,
)
from paxiom.model_check.report.junit import suites
from paxiom.model_check.report.report import Report

MESSAGE_MAX = 4096


def annotations(report: Report) -> Iterator[str]:
    """Annotate each search or proof with its text, and each warning."""
    for suite in suites(report):
        where = _place(suite)
        text = _shortened(str(suite.replace(warnings=())))
        yield annotation("notice" if suite else "error", where | {"title": suite.headline}, text)
        for warning in suite.warnings:
            yield annotation("warning", where | {"title": suite.name}, warning)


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


def summary(report: Report, max_bytes: int = SUMMARY_MAX) -> str:
    """Return a Markdown summary of at most ``max_bytes``.

    The details are omitted if they do not fit, then all but the headline, and then everything.
    """
    details = fenced(report.replace(trace=None).text(verbose=True))
    sections = [
        heading(report.headline),
        f"{fenced(report.text())}\n\n",
        f"<details><summary>Details</summary>\n\n{details}\n</details>\n\n",
    ]
    return fitting(sections, max_bytes)
