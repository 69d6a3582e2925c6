"""Lanes: a sequence diagram to the left of a trace's text, with one column per node.

A transition system has a column for each of its processes instead: see :mod:`.processes`.
A message is drawn at the step that delivers it, as an arrow from the sender's lane.
"""

from collections.abc import Iterable, Iterator

from rich.text import Text

from paxiom.model_check.base.json_values import plain, sort_key
from paxiom.model_check.base.layout import hang
from paxiom.model_check.model.environment import Status
from paxiom.model_check.traces.format import StepRecord, TraceDocument
from paxiom.model_check.traces.view import Glyphs

Cell = tuple[str, str]  # a character and its style

SPACING_MIN = 4
SPACING_MAX = 10
SHARE_MAX = 0.55  # the largest fraction of a line that lanes may take
NAME_GAP = 3  # the spaces after the longest name, if there is room
TEXT_GAP = 2  # the spaces between the last lane and the text
INDENT = "  "
LANE = "cyan"
NAME = "bold cyan"
FAULT = "bold red"
NO_PROCESS = "system"  # the lane for the other steps of a transition system


def lane_of(document: TraceDocument, step: StepRecord) -> str:
    """Name the lane of a step."""
    return step.process or NO_PROCESS if document.model.transition_system else step.node


def lanes_of(document: TraceDocument) -> list[str]:
    """Name the lanes of a trace. An older file of a transition system has only those that act."""
    actors = [lane_of(document, step) for step in document.steps]
    if document.model.transition_system:
        lanes = {*(document.lanes or ()), *actors} or {NO_PROCESS}
        return sorted(lanes, key=lambda name: (name == NO_PROCESS, sort_key(name)))
    senders = [step.source for step in document.steps if step.source]
    return list(dict.fromkeys([*(node.node for node in document.initial.nodes), *actors, *senders]))


class Lanes:
    """The lanes of a trace, drawn step by step."""

    def __init__(self, document: TraceDocument, width: int, glyphs: Glyphs) -> None:
        """Assign a lane to each node; ``fits`` is False if too little width is left for text."""
        self.document = document
        self.columns = {name: column for column, name in enumerate(lanes_of(document))}
        self.names = [plain(name) for name in self.columns]
        self.up = {node.node: node.status is Status.UP for node in document.initial.nodes}
        self.glyphs = glyphs
        self.margin = len(f"{len(document.steps)}. ")  # the width of the steps' numbers
        name_width = max((len(name) for name in self.names), default=0)
        available = int(width * SHARE_MAX) - self.margin
        max_spacing = available // max(len(self.names), 1)
        self.spacing = max(SPACING_MIN, min(name_width + NAME_GAP, SPACING_MAX, max_spacing))
        self.fits = max_spacing >= SPACING_MIN
        self.width = width

    @property
    def text_width(self) -> int:
        """The width available beside the lanes for a step's indented detail lines."""
        return self.width - self.margin - len(self._idle()) - len(INDENT)

    def heading(self) -> Iterator[Text]:
        """Yield the node names, then the first row of the lanes."""
        if all(len(name) < self.spacing for name in self.names):
            names = self._blank_margin()
            for name in self.names:
                names.append(name.ljust(self.spacing), NAME)
            names.rstrip()
            yield names
        else:  # clipped names could look equal, so each gets a row
            for column, name in enumerate(self.names):
                earlier = self._row(self._blank_margin(), self._idle()[: column * self.spacing])
                yield from hang(earlier, Text(name, NAME), self.width)
        line = self._row(self._blank_margin(), self._idle())
        line.rstrip()
        yield line

    def step(self, step: StepRecord, text: Iterable[Text]) -> Iterator[Text]:
        """Draw a step beside its text, and remember whether its node is up."""
        step_cells = self._draw(step)
        if step.after:
            self.up[step.node] = step.after.status is Status.UP
        head = Text(f"{step.number}. ".rjust(self.margin), "bold")
        yield from self._beside(head, step_cells, text)

    def note(self, text: Text) -> Iterator[Text]:
        """Write a note between two steps."""
        cells = [(self.glyphs.skipped, "dim") for _ in self.names]
        yield from self._beside(self._blank_margin(), self._spread(cells), [text])

    def _beside(self, head: Text, step_cells: list[Cell], text: Iterable[Text]) -> Iterator[Text]:
        """Put ``head`` and ``step_cells`` before the first line, and idle lanes before the rest."""
        available = self.text_width + len(INDENT)
        prefix = self._row(head, step_cells)
        for number, line in enumerate(text):
            indent = INDENT if number else ""
            for wrapped in hang(indent, line, available):
                yield prefix + wrapped
                prefix = self._row(self._blank_margin(), self._idle())

    def _blank_margin(self) -> Text:
        return Text(" " * self.margin)

    def _row(self, head: Text, cells: list[Cell]) -> Text:
        return Text.assemble(head, *cells)  # head.copy() would apply its style to the whole row

    def _spread(self, marks: list[Cell]) -> list[Cell]:
        """Return a row with one mark in each lane."""
        blank = (" ", "")
        *others, last = marks
        cells: list[Cell] = []
        for mark in others:
            cells += [mark, *[blank] * (self.spacing - 1)]
        return [*cells, last, *[blank] * TEXT_GAP]

    def _idle(self) -> list[Cell]:
        shapes = (
            self.glyphs.up if self.up.get(name, True) else self.glyphs.down for name in self.columns
        )
        return self._spread([(shape, "dim") for shape in shapes])

    def _draw(self, step: StepRecord) -> list[Cell]:
        """Draw the arrow of a step and the mark of its node."""
        cells = self._idle()
        glyphs = self.glyphs
        column = self.columns[lane_of(self.document, step)] * self.spacing
        kind = step.event.get("$")
        lost = kind == "Lose"
        if step.source in self.columns and kind in ("Deliver", "Lose"):
            self._draw_arrow(cells, self.columns[step.source] * self.spacing, column, lost=lost)
        if step.fault is not None or step.error is not None or kind == "Reset":
            cells[column] = glyphs.fault, FAULT
        elif kind == "Recover":
            cells[column] = glyphs.restart, LANE
        elif not lost and not step.discards:
            cells[column] = glyphs.step, LANE
        return cells

    def _draw_arrow(self, cells: list[Cell], source: int, to: int, *, lost: bool) -> None:
        glyphs = self.glyphs
        leftward = to < source
        if source == to:
            if lost:
                cells[to + 1] = glyphs.fault, FAULT
            return
        style = FAULT if lost else LANE
        first = min(source, to)
        last = max(source, to)
        for column in range(first + 1, last):
            cells[column] = (glyphs.shaft if column % self.spacing else glyphs.crossing), style
        tail, head = glyphs.leftward if leftward else glyphs.rightward
        tip = to + 1 if leftward else to - 1
        cells[source] = tail, style
        cells[tip] = (glyphs.fault if lost else head), style
