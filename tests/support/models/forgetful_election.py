"""The source of an election that is unsafe after a crash, for tests that append a mistake to it."""

from pathlib import Path
from textwrap import dedent
from types import ModuleType

from paxiom.model_check.targets.load import import_file

PROTOCOL = """
from dataclasses import dataclass, replace
from enum import Enum, StrEnum

import paxiom
from paxiom import *


@dataclass(frozen=True)
class Election(Protocol):
    nodes: tuple = node_ids(3)

    def may_vote(self, state):
        return state == "idle"

    def start(self, node):
        return Step("idle")

    def timers(self, state):
        return ("campaign",) if state == "idle" else ()

    def fire(self, state, timer):
        return Step("candidate", broadcast(self.nodes, "request"))

    def receive(self, state, source, message):
        if message == "request" and self.may_vote(state):
            return Step("voted", [Send(source, "vote")])
        if message == "vote" and state == "candidate":
            return Step("leader")

    def recover(self, node, record):
        return Step("idle")
"""
ONE_LEADER = """
@always(Subject.PAIR)
def one_leader(a, b):
    return not a == b == "leader"
"""


def write(*parts: str, name: str = "design.py") -> str:
    """Write the protocol and some further source to a file in the working directory."""
    Path(name).write_text("\n".join(map(dedent, (PROTOCOL, *parts))))
    return name


def load(*parts: str) -> ModuleType:
    """Write such a file, and import it."""
    return import_file(Path(write(*parts)))
