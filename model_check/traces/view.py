"""The settings for showing a trace as text."""

import sys
from dataclasses import dataclass, field
from enum import Enum
from typing import TextIO


@dataclass(frozen=True, slots=True)
class Glyphs:
    """The characters that lanes are drawn with."""

    up: str = "│"
    down: str = "┆"
    shaft: str = "─"
    crossing: str = "┼"
    rightward: tuple[str, str] = ("├", "►")  # an arrow's tail and head
    leftward: tuple[str, str] = ("┤", "◄")
    step: str = "●"
    fault: str = "✗"  # a fault or a lost message
    restart: str = "○"
    skipped: str = "⋮"


UNICODE = Glyphs()
ASCII = Glyphs(
    up="|",
    down=":",
    shaft="-",
    crossing="+",
    rightward=("+", ">"),
    leftward=("+", "<"),
    step="*",
    fault="x",
    restart="o",
    skipped=":",
)


def glyphs_for(stream: TextIO | None) -> Glyphs:
    """Return ASCII, unless the stream's encoding is Unicode."""
    encoding = getattr(stream, "encoding", None) or ""
    return UNICODE if encoding.lower().startswith("utf") else ASCII


class Detail(Enum):
    """How much of a trace to show."""

    RELEVANT = "relevant"  # the steps that the violation depends on, with their state changes
    ALL = "all"  # every step
    FULL = "full"  # no lanes, but the initial states and every effect


@dataclass(frozen=True, slots=True)
class View:
    """How to show a trace."""

    detail: Detail = Detail.RELEVANT
    # Under pytest, sys.stdout is a capture, which accepts any character.
    glyphs: Glyphs = field(default_factory=lambda: glyphs_for(sys.__stdout__))


DEFAULT = View()
