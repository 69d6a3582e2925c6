"""The formats of GitHub Actions: annotations, and a summary in Markdown.

Annotations are workflow commands on standard error, one per line:
``::error file=F,line=N,title=T::MESSAGE``. They are escaped as in actions/toolkit
(packages/core/src/command.ts). A workflow step may have at most ten annotations of each kind, and
each is truncated at 4,096 characters (actions/runner, ExecutionContext.cs). The summary of a step
is limited to 1 MiB.

This module knows nothing of reports, since an error may come before the checker is imported.
"""

import os
import re
import string
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

from paxiom.model_check.base.files import write_file
from paxiom.model_check.base.json_values import plain, plain_lines

SUMMARY_MAX = 2**20
MESSAGE_ESCAPES = {"%": "%25", "\n": "%0A"}  # plain_lines has escaped all other control characters
PROPERTY_ESCAPES = MESSAGE_ESCAPES | {":": "%3A", ",": "%2C"}
MARKDOWN_ESCAPES = str.maketrans({mark: f"\\{mark}" for mark in string.punctuation})


def annotation(kind: str, properties: Mapping[str, str], message: str) -> str:
    """Return the workflow command for an error, a warning or a notice."""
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


def summary_path() -> Path | None:
    """Return the file of the job summary, if there is one."""
    name = os.environ.get("GITHUB_STEP_SUMMARY")
    return Path(name) if name else None


def append_summary(render: Callable[[int], str]) -> None:
    """Append to the job summary, if there is one. ``render`` is given the bytes that are left.

    Earlier commands, and those beside this one, share the file.
    """
    if path := summary_path():
        used = path.stat().st_size if path.exists() else 0
        write_file(path, render(SUMMARY_MAX - used), append=True)


def fitting(sections: Sequence[str], max_bytes: int) -> str:
    """Join the first sections that fit, since GitHub drops a summary that is too large."""
    kept = list(sections)
    while kept and len("".join(kept).encode()) > max_bytes:
        kept.pop()
    return "".join(kept)


def heading(text: str) -> str:
    """Return a heading. All ASCII punctuation is escaped by a backslash, as Markdown allows."""
    return f"### {plain(' '.join(text.split())).translate(MARKDOWN_ESCAPES)}\n\n"


def fenced(text: str) -> str:
    """Return a block that shows a text as it is."""
    longest = max(map(len, re.findall("`+", text)), default=0)
    fence = "`" * max(3, longest + 1)
    return f"{fence}text\n{plain_lines(text)}\n{fence}"
