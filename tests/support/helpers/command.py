"""Helpers for running the ``paxiom`` command and the example scripts in tests."""

import os
import subprocess
import sys
from collections.abc import Callable, Sequence
from functools import cache
from pathlib import Path
from typing import NamedTuple

from support.helpers.checkout import SOURCE

COMMAND = (sys.executable, "-P", "-c", "from paxiom.model_check.cli.main import main; main()")
# Code that does for a subprocess what the fixture ``compiled`` does, and the command after it.
COMPILED = "from paxiom.model_check.explore.reference import plain; plain.MAX_WORK = 0\n"
COMPILED_COMMAND = (*COMMAND[:-1], COMPILED + COMMAND[-1])

SMALL = ("paxos", "--nodes", "2", "--ballots", "2", "--crashes", "0", "--reference")

# A model with infinitely many states, which interrupts the process that searches it.
ENDLESS = """
import os, signal
from paxiom.impl.names import node_ids
from paxiom.impl.protocol import Protocol, Step
from paxiom.model_check.model.model import Model

class Endless(Protocol):
    nodes = node_ids(1)

    def start(self, node):
        return Step(0)

    def receive(self, state, source, message):
        return None

    def timers(self, state):
        return ("tick",)

    def fire(self, state, timer):
        if state == 500:
            os.kill(os.getpid(), signal.SIGINT)
        return Step(state + 1)

model = Model(name="endless", protocol=Endless(), properties=())
"""

# Paxos with a bug, beside names that are not models.
STUBBORN = """
from paxiom.impl.paxos import Paxos
from paxiom.model_check.model.environment import Faults, Network
from paxiom.model_check.protocols.paxos.model import paxos

class Stubborn(Paxos):
    def value_to_propose(self, proposer):
        return proposer.value

def model(*, nodes: int = 2, ballots=2, name: str | None = None, faults: Faults = Faults()):
    '''Paxos without P2c.'''
    return paxos(protocol=Stubborn, nodes=nodes, ballots=ballots, faults=faults)

made = model()
needy_default = 3

def needy(*, size: int):
    return paxos(nodes=size)

def wrong():
    return 7
"""


class CommandResult(NamedTuple):
    """The exit status and output of a command."""

    code: int
    out: str
    err: str


Run = Callable[..., CommandResult]


def spawn(
    *words: str, cwd: Path, command: Sequence[str] = COMMAND, **variables: str
) -> CommandResult:
    """Run the command in a subprocess."""
    ran = subprocess.run(  # noqa: S603 - our own command
        [*command, *words],
        cwd=cwd,
        env=os.environ | variables,
        capture_output=True,
        text=True,
        check=False,
    )
    return CommandResult(ran.returncode, ran.stdout, ran.stderr)


@cache
def script(command: str) -> CommandResult:
    """Run a script of the checkout, such as ``examples/consensus/generals.py --signed``, once."""
    ran = subprocess.run(  # noqa: S603 - our own examples
        [sys.executable, "-X", "utf8", *command.split()],
        cwd=SOURCE,
        capture_output=True,
        encoding="utf-8",
        check=False,
    )
    assert "Traceback" not in ran.stderr, ran.stderr
    return CommandResult(ran.returncode, ran.stdout, ran.stderr)


def refused(ran: CommandResult) -> str:
    """Assert that the command was rejected cleanly, and return its error message."""
    assert ran.code == 2
    assert ran.out == ""
    assert "Traceback" not in ran.err
    return " ".join(ran.err.split())


def write(path: str, text: str) -> str:
    """Write a file in the command's working directory, and return its path."""
    Path(path).write_text(text)
    return path
