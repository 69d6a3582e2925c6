"""Compare a command's output with the output shown in the documentation, or update that."""

import os
import re
from difflib import SequenceMatcher, get_close_matches

from paxiom import Verdict
from support.helpers.checkout import SOURCE

# Timings, the slowest obligation, and source line numbers.
VARIES = re.compile(r"\w+: [^:]+ \(\d+\.\d+ s\)|\d+\.\d+ s|(?<=\.py:)\d+")
ROOT = re.compile(r"\S*/(?=impl/)")
VERDICT = re.compile("|".join(each.name for each in Verdict))
GAP = "..."
INDENT = "    "


def require_shown(told: str, out: str) -> None:
    """Compare lines in order; "..." matches any lines. Timings and locations are ignored.

    Under ``make snapshots``, first rewrite the pages that show ``told``, unless a verdict differs.
    """
    assert told.strip()
    if os.environ.get("PAXIOM_UPDATE_PAGES") and _mismatch(told, out):
        told = _rewrite_pages(told, updated(told, out))
    problem = _mismatch(told, out)

    assert not problem, f"{problem}. If only the wording has changed, run make snapshots.\n{out}"


def updated(told: str, out: str) -> str:
    """Return the lines of ``out`` that take the place of ``told``, with the same gaps."""
    old = told.splitlines()
    new = [(INDENT + ROOT.sub("", line)).rstrip() for line in out.splitlines()]
    matcher = SequenceMatcher(a=[*map(_said, old)], b=[*map(_said, new)], autojunk=False)
    lines = []
    for change, start, end, new_start, new_end in matcher.get_opcodes():
        before = old[start:end]
        after = new[new_start:new_end]
        if change == "equal":
            lines += before
        elif GAP in map(_said, before):
            lines += (_most_similar(line, after) for line in before)
        else:
            lines += after
    return "\n".join(lines) + ("\n" if told.endswith("\n") else "")


def _most_similar(line: str, candidates: list[str]) -> str:
    matches = get_close_matches(line, candidates, n=1)
    return matches[0] if matches and _said(line) != GAP else line


def _rewrite_pages(old: str, new: str) -> str:
    """Replace a block of output in every page; return the block that the pages now show."""
    assert VERDICT.findall(new) == VERDICT.findall(old), "edit a verdict by hand"
    pages = SOURCE / "README.md", *SOURCE.glob("docs/**/*.md")
    showing = [page for page in pages if old in page.read_text()]
    for page in showing:
        page.write_text(page.read_text().replace(old, new))
    return new if showing else old


def _mismatch(told: str, out: str) -> str | None:
    came = [_said(line) for line in out.splitlines()]
    at = 0
    is_in_gap = False
    for line in map(_said, told.splitlines()):
        if line == GAP:
            is_in_gap = True
            continue
        found = came.index(line, at) if is_in_gap and line in came[at:] else at
        if came[found : found + 1] != [line]:
            return f"the page shows {line!r} where the output does not"
        at = found + 1
        is_in_gap = False
    return None if is_in_gap or at == len(came) else f"the page lacks {came[at]!r}"


def _said(line: str) -> str:
    return " ".join(VARIES.sub("*", ROOT.sub("", line)).split())
