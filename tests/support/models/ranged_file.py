"""A user's model file with ranges. One node counts from 0 to ``top``, in ``top + 1`` states."""

from runpy import run_path
from typing import Any

from support.helpers.command import write

RANGED = """
import os, random, signal
from dataclasses import dataclass, replace
from typing import Annotated
from paxiom import Faults, Model, Network, Protocol, Step, Subject, Vary, node_ids
from paxiom import Bound, always, eventually, reachable

@dataclass(frozen=True)
class Count(Protocol):
    top: int
    nodes: tuple = node_ids(1)

    def start(self, node):
        return Step(0)

    def receive(self, count, source, message):
        return None

    def timers(self, count):
        return ("tick",) if count < self.top else ()

    def fire(self, count, timer):
        return Step(count + 1)

def below(limit):
    @always(Subject.NODE)
    def small(count):
        "The count is below the limit."
        return count < limit
    return small

@reachable(Subject.NODE)
def three(count):
    "The count gets to 3."
    return count == 3

@eventually(Subject.NODE)
def two(count):
    "The count must get to 2."
    return count == 2

SPARE = {three, two}  # for the tests that add to this file

def counter(top, *properties, protocol=Count, **more):
    return Model(name="count", protocol=protocol(top), properties=properties or (below(99),),
                 observe=lambda count: count, **more)

Top = Annotated[int, Vary(1, 2, 3)]

def model(top: Top = 1, spare: Annotated[bool, Vary(False, True)] = False, limit: int = 99):
    return counter(top, below(limit), assumptions=("a spare",) * spare)
"""


def ranged(more: str = "") -> str:
    """Write the file with ``more`` appended, in the working directory; return its path."""
    return write("ranged.py", RANGED + more)


def functions(more: str = "") -> dict[str, Any]:
    """Return the names that the file defines."""
    return run_path(ranged(more))
