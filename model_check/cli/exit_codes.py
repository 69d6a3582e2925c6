"""The exit codes of ``paxiom``."""

SUCCESS, VIOLATED, USAGE, INCOMPLETE = 0, 1, 2, 3
INTERNAL_ERROR, INTERRUPTED, BROKEN_PIPE = 70, 130, 141

VERDICTS = {
    **dict.fromkeys(("holds", "passed", "proved"), SUCCESS),
    **dict.fromkeys(("incomplete", "inconclusive", "unknown", "not found"), INCOMPLETE),
    "interrupted": INTERRUPTED,
}


def exit_code(verdict: str, stopped: str | None = None) -> int:
    """Return the exit code for a verdict. ``stopped`` is the reason why the search ended early."""
    code = VERDICTS.get(verdict.lower(), VIOLATED)
    return INTERRUPTED if code == INCOMPLETE and stopped == "interrupted" else code
