"""Compare a command's output with the output shown in the documentation."""

import re

# Timings, the slowest obligation, and source line numbers.
VARIES = re.compile(r"\w+: [^:]+ \(\d+\.\d+ s\)|\d+\.\d+ s|(?<=\.py:)\d+")
ROOT = re.compile(r"\S*/(?=impl/)")


def require_shown(told: str, out: str) -> None:
    """Compare lines in order; "..." matches any lines. Timings and locations are ignored."""
    came = [_said(line) for line in out.splitlines()]
    at, gap = 0, False
    for line in map(_said, told.splitlines()):
        if line == "...":
            gap = True
            continue
        found = came.index(line, at) if gap and line in came[at:] else at
        assert came[found : found + 1] == [line]
        at, gap = found + 1, False

    assert told.strip()
    assert gap or at == len(came)


def _said(line: str) -> str:
    return " ".join(VARIES.sub("*", ROOT.sub("", line)).split())
