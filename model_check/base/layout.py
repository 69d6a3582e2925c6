"""Lines of styled text: labels, tables, hanging indents, and numbers.

Markup is never parsed, so untrusted text cannot inject styles. Lines are never padded, so piped
output has no trailing spaces.
"""

import os
from collections.abc import Iterable, Iterator, Sequence

from rich import filesize
from rich.console import Console
from rich.text import Text

from paxiom.model_check.base.json_values import plain

WIDTH_MAX = 120  # longer lines are hard to read
WIDTH_MIN = 60
WIDTH_PIPED = 80
BODY_MIN = 20  # minimum width of the text beside a label
COLUMN = 14  # width of a column of labels
INDENT = "  "
GAP = 2  # the fewest spaces between a label and its text
BULLET = "- "
COMMANDS = "paxiom check ", "paxiom prove "  # a row that begins so is not wrapped, but pasted
HEAD = "bold"
DIM = "dim"
BAD = "bold red"

Row = tuple[Text | str, Text | str]  # a label and its text

_MEASURE = Console(width=WIDTH_MAX, height=1)  # Text.wrap needs a console, for tab stops


def width_of(console: Console) -> int:
    """Return the line width. For piped output, it does not depend on the size of the terminal."""
    columns = os.environ.get("COLUMNS", "")
    piped = int(columns) if columns.isdecimal() else WIDTH_PIPED
    width = console.width if console.is_terminal else piped
    return min(max(width, WIDTH_MIN), WIDTH_MAX)


def hang(head: Text | str, body: Text | str, width: int) -> Iterator[Text]:
    """Wrap ``body`` after ``head`` with a hanging indent."""
    head = Text(head) if isinstance(head, str) else head
    body = Text(body) if isinstance(body, str) else body
    available = max(width - head.cell_len, BODY_MIN)
    indent = Text(" " * head.cell_len)
    for number, line in enumerate(body.wrap(_MEASURE, available) or [Text()]):
        line.rstrip()
        joined = (indent if number else head) + line
        joined.rstrip()
        yield joined


def row(label: Text | str, body: Text | str, width: int, column: int = COLUMN) -> Iterator[Text]:
    """Render a label and its text; if ``body`` is a string, escape its control characters."""
    head = Text(INDENT) + (Text(label, DIM) if isinstance(label, str) else label)
    head.pad_right(max(len(INDENT) + column - head.cell_len, GAP))
    if isinstance(body, str) and body.startswith(COMMANDS):
        return iter([head + plain(body)])
    if isinstance(body, str) and body.startswith(BULLET):
        head = head + BULLET
        body = body.removeprefix(BULLET)
    return hang(head, plain(body) if isinstance(body, str) else body, width)


def bulleted(label: str, items: Sequence[str]) -> list[tuple[str, str]]:
    """Return a row for each item, under one label. A single item gets no bullet."""
    bullet = BULLET if len(items) > 1 else ""
    return [("" if index else label, bullet + item) for index, item in enumerate(items)]


def rows(pairs: Iterable[Row], width: int) -> Iterator[Text]:
    """Render labels in one column and their texts in another."""
    pairs = list(pairs)
    column = max([COLUMN, *(Text(str(label)).cell_len + GAP for label, _ in pairs)])
    for label, body in pairs:
        yield from row(label, body, width, column)


def table(
    heads: tuple[str, ...], lines: Sequence[tuple[str, ...]], good: Sequence[bool] | None = None
) -> Iterator[Text]:
    """Render a table; rows whose entry in ``good`` is False are red."""
    body = [tuple(map(plain, line)) for line in lines]
    widths = [max(map(len, column)) for column in zip(heads, *body, strict=True)]

    def aligned(cells: tuple[str, ...]) -> str:
        padded = (cell.ljust(width) for cell, width in zip(cells, widths, strict=True))
        return "  ".join(padded).rstrip()

    yield Text(aligned(heads), DIM)
    for index, cells in enumerate(body):
        yield Text(aligned(cells), BAD if good and not good[index] else "")


def packed(parts: Iterable[Text], width: int) -> Iterator[Text]:
    """Join short texts with commas, as many per line as fit."""
    line = Text()
    for part in parts:
        if line and line.cell_len + len(", ") + part.cell_len > width:
            yield line
            line = Text()
        line = Text.assemble(line, ", ", part) if line else part
    if line:
        yield line


def write(console: Console, lines: Iterable[Text]) -> None:
    """Print lines without wrapping them again."""
    for line in lines:
        console.print(line, soft_wrap=True)


def as_text(lines: Iterable[Text]) -> str:
    """Join lines without their styles."""
    return "\n".join(line.plain for line in lines)


def abridged(names: Sequence[str], lines: int) -> str:
    """Join as many names as fit in some lines of a row, but at least one: a, b and 12 more."""
    text = ", ".join(names)
    for shown in range(len(names) - 1, 0, -1):
        if len(list(row("", text, WIDTH_PIPED))) <= lines:
            break
        text = f"{', '.join(names[:shown])} and {len(names) - shown:,} more"
    return text


def quoted_name(name: str) -> str:
    """Return the name of a property for use in a sentence, in quotes if it has several words."""
    return f'"{plain(name)}"' if " " in name else plain(name)


def count(number: int, noun: str, plural: str | None = None) -> str:
    """Format a number with its noun: 1 state, 1,225 states."""
    plural = plural or f"{noun}s"
    return f"{number:,} {noun if number == 1 else plural}"


def size(number: float) -> str:
    """Format a number of bytes: 62.1 MB."""
    return filesize.decimal(round(number))


def rate(number: float, noun: str) -> str:
    """Format a rate: 1.3k states/s."""
    unit, suffix = filesize.pick_unit_and_suffix(round(number), ["", "k", "M", "G"], 1000)
    return f"{round(number / unit, 1):g}{suffix} {noun}/s"


def duration(seconds: float) -> str:
    """Format a duration: 0.49 s, 12.3 s, 2 min 05 s, 3 h 07 min."""
    if round(seconds, 1) < 60:  # noqa: PLR2004 - a minute
        return f"{seconds:.2f} s" if seconds < 10 else f"{seconds:.1f} s"  # noqa: PLR2004
    minutes, rest = divmod(round(seconds), 60)
    if minutes < 60:  # noqa: PLR2004 - an hour
        return f"{minutes} min {rest:02} s"
    hours, minutes = divmod(minutes, 60)
    return f"{hours} h {minutes:02} min"
