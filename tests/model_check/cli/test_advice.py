"""A report advises only what its model accepts, whether or not that has options or ranges."""

import re
from pathlib import Path

import pytest

from support.helpers.command import Run

MINE = """
from dataclasses import dataclass
from typing import Annotated
from paxiom import Faults, Model, Protocol, Step, Subject, Vary, always

@dataclass(frozen=True)
class Base(Protocol):
    nodes: tuple = ("a", "b")
    def start(self, node):
        return Step(0)
    def recover(self, node, record):
        return Step(self.first())
    def disconnected(self, state, peer):
        return None
    def first(self):
        return 0

class Changed(Base):
    def first(self):
        return 1

@always(Subject.NODE)
def small(state):
    return state < 2

ACCEPTED = "unused size", "no step"

def without_ranges(size: int = 1):
    return Model(protocol=Changed(), properties=(small,), faults=FAULTS, accept=ACCEPTED)

def with_ranges(size: Annotated[int, Vary(1, 2)] = 1):
    return without_ranges(size)

plain = without_ranges()
"""


@pytest.mark.parametrize("name", ["plain", "without_ranges", "with_ranges"])
def test_advice_on_faults_names_no_flag_and_works(paxiom: Run, name: str) -> None:
    def report(faults: str) -> str:
        Path("mine.py").write_text(MINE.replace("FAULTS", faults))
        ran = paxiom("check", f"mine.py:{name}")
        assert ran.code == 0
        return " ".join(ran.out.split())

    before, after = report("Faults()"), report("Faults(crashes=1)")

    assert "first was never called: allow more faults (crashes=, disk_losses= in Faults)" in before
    assert not re.search("--[a-z]", before)
    assert "first was never called" not in after
