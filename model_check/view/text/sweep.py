"""Renders the ranges and configurations of a sweep's result as text."""

from collections.abc import Iterator, Mapping, Sequence

from rich.text import Text

from paxiom.model_check.explore.sweep.result import Searched, SweepSummary
from paxiom.model_check.model.json_values import plain
from paxiom.model_check.report.layout import HEAD, Row, count, rows

MAX_ROWS = 3  # per section of configurations
DEFAULTS = "(the defaults)"


def sweep_lines(sweep: SweepSummary, width: int) -> list[Text]:
    """Render the ranges, and the configurations that were and were not searched."""
    lines = [Text("Ranges", HEAD), *range_lines(sweep.ranges, width)]
    for title, body in sections(sweep, MAX_ROWS):
        lines += [Text(), Text(title, HEAD), *(rows(body, width) if body else ())]
    return lines


def range_lines(ranges: Mapping[str, list[str]], width: int) -> list[Text]:
    """Render the values of each option that varies."""
    return [*rows(((f"--{plain(name)}", ", ".join(each)) for name, each in ranges.items()), width)]


def sections(sweep: SweepSummary, limit: int | None = None) -> Iterator[tuple[str, list[Row]]]:
    """Yield a title and at most ``limit`` rows for each kind of configuration."""
    inconclusive = {"Inconclusive": sweep.inconclusive} if sweep.inconclusive else {}
    kinds = {"Exhausted": sweep.exhausted, **inconclusive, "Only sampled": sweep.sampled}
    for kind, searched in kinds.items():
        maximal = [each for each in searched if each.maximal]
        shown = maximal[:limit]
        which = "" if shown == maximal else f", the largest {len(shown)} shown"
        title = f"{kind}: {count(len(searched), 'configuration')}"
        yield f"{title} ({len(maximal):,} maximal{which})" if maximal else title, _rows(shown)
    smallest = sweep.smallest_not_reached[:limit]
    title = f"Not reached: {count(sweep.not_reached, 'configuration')}"
    yield (
        f"{title} (some may be invalid; the smallest shown)" if smallest else title,
        [("", options or DEFAULTS) for options in smallest],
    )
    if untried := sweep.untried:
        yield (
            f"Not tried: {count(sum(map(len, untried.values())), 'value')}",
            [("", f"--{plain(name)} {', '.join(each)}") for name, each in untried.items()],
        )
    if errors := [*sweep.invalid.items()]:
        yield (
            f"Invalid: the model function raised {count(len(errors), 'distinct error')}",
            [("", f"{options or DEFAULTS}: {error}") for error, options in errors[:limit]],
        )


def _rows(searched: Sequence[Searched]) -> list[Row]:
    return [(count(each.states, "state"), each.options or DEFAULTS) for each in searched]


def totals(sweep: SweepSummary) -> str:
    """Return a phrase with the numbers of exhausted and sampled configurations."""
    exhausted, sampled = len(sweep.exhausted), len(sweep.sampled)
    total = count(exhausted + len(sweep.inconclusive) + sampled, "configuration")
    return f"{total} ({exhausted:,} exhausted, {sampled:,} sampled)"


def reproduction_lines(sweep: SweepSummary) -> list[Text]:
    """Render the command that reproduces a violation, or else the violating configuration.

    The line is never wrapped, so that it can be copied.
    """
    title = "To reproduce it" if sweep.command else "Configuration"
    return [Text(title, HEAD), Text(f"  {plain(sweep.command or sweep.violating or DEFAULTS)}")]
