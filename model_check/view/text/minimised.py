"""What ``paxiom trace shrink`` prints."""

from collections.abc import Iterator
from enum import Enum

from rich.text import Text

from paxiom.model_check.analyses.minimise_bounds import Attempt, Shrinker
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.model.json_values import plain
from paxiom.model_check.view.text.layout import count, hang

DIM = "dim"
VERDICTS = {Verdict.HOLDS: "holds", Verdict.INCOMPLETE: "unknown"}


def shrink_lines(shrinker: Shrinker, recorded_length: int, width: int) -> Iterator[Text]:
    """List the smallest bounds found, and the verdicts at smaller values."""
    name, steps = plain(shrinker.violation.name), len(shrinker.violation.trace)
    summary = f" is violated after {count(steps, 'step')} (recorded trace: {recorded_length})"
    yield from hang("", Text.assemble((name, "bold"), summary), width)
    rows = list(_rows(shrinker))
    column = max((len(name) for name, _, _ in rows), default=0)
    for name, change, smaller_values in rows:
        head = Text.assemble(f"  {name:<{column}}  ", (f"{change:<12}", "bold"), "  ")
        yield from hang(head, Text(smaller_values, DIM), width)
    yield from hang("", Text(_verdict(shrinker)), width)


def _rows(shrinker: Shrinker) -> Iterator[tuple[str, str, str]]:
    """Yield each bound's name, its old and new value, and the verdicts at smaller values."""
    for option in shrinker.values:
        old, new = (
            _format_value(shrinker.family.values[option]),
            _format_value(shrinker.values[option]),
        )
        attempts = [
            each for each in shrinker.attempts.get(option.name, ()) if each.verdict in VERDICTS
        ]
        if attempts or old != new:
            smaller_values = "; ".join(map(_format_attempt, attempts)) or "no smaller value"
            yield option.name, new if old == new else f"{old} -> {new}", smaller_values


def _format_attempt(attempt: Attempt) -> str:
    note = f" ({attempt.note})" if attempt.note else ""
    verdict = VERDICTS[attempt.verdict] if attempt.verdict else ""
    return f"{_format_value(attempt.value)}: {verdict}{plain(note)}"


def _verdict(shrinker: Shrinker) -> str:
    if not shrinker.attempts:
        return "Only the trace was shortened. Use --only to specify which options to lower."
    if shrinker.is_minimal:
        return "Lowering any bound listed above hides the violation (searched exhaustively)."
    return "Smaller bounds may reproduce it too: some searches were incomplete."


def _format_value(value: object) -> str:
    match value:
        case None:
            return "none"
        case bool():
            return "yes" if value else "no"
        case Enum():
            return str(value.value)
        case _:
            return str(value)
