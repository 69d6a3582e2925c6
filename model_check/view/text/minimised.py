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


def shrink_lines(done: Shrinker, before: int, width: int) -> Iterator[Text]:
    """List the smallest bounds found, and the verdicts at smaller values."""
    name, steps = plain(done.violation.name), len(done.violation.trace)
    summary = f" is violated after {count(steps, 'step')} (recorded trace: {before})"
    yield from hang("", Text.assemble((name, "bold"), summary), width)
    rows = list(_rows(done))
    column = max((len(name) for name, _, _ in rows), default=0)
    for name, change, below in rows:
        head = Text.assemble(f"  {name:<{column}}  ", (f"{change:<12}", "bold"), "  ")
        yield from hang(head, Text(below, DIM), width)
    yield from hang("", Text(_verdict(done)), width)


def _rows(done: Shrinker) -> Iterator[tuple[str, str, str]]:
    """Yield the name of an axis, its change, and the verdicts at smaller values."""
    for option in done.values:
        old, new = _spelled(done.family.values[option]), _spelled(done.values[option])
        tried = [each for each in done.tried.get(option.name, ()) if each.verdict in VERDICTS]
        if tried or old != new:
            below = "; ".join(map(_below, tried)) or "nothing below"
            yield option.name, new if old == new else f"{old} -> {new}", below


def _below(tried: Attempt) -> str:
    more = f" ({tried.note})" if tried.note else ""
    verdict = VERDICTS[tried.verdict] if tried.verdict else ""
    return f"{_spelled(tried.value)}: {verdict}{plain(more)}"


def _verdict(done: Shrinker) -> str:
    if not done.tried:
        return "The model has no bounds to lower: only the trace was shortened."
    if done.is_minimal:
        return "Lowering any one bound hides the violation: those searches were exhaustive."
    return "Smaller bounds may reproduce it too: some searches were incomplete."


def _spelled(value: object) -> str:
    match value:
        case None:
            return "none"
        case bool():
            return "yes" if value else "no"
        case Enum():
            return str(value.value)
        case _:
            return str(value)
