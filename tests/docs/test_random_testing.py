"""The stateful tests that the guide shows."""

import re
from dataclasses import replace
from typing import Any

import pytest
from hypothesis import Phase, settings

from paxiom import Faults
from paxiom.model_check.protocols.raft.mutants.elections import ForgetsVote
from paxiom.protocols import raft
from support.helpers.checkout import SOURCE
from support.helpers.random_behaviours import run_machine

pytestmark = pytest.mark.thorough


def documented_machine(name: str) -> Any:
    """Return one of the machines for Raft, which are the examples for users."""
    page, names = (SOURCE / "docs/checking/random-testing.md").read_text(), {"__name__": "a_page"}
    blocks = re.findall(r"```python\n(.*?)```", page, re.DOTALL)
    (block,) = (each for each in blocks if f"class {name}(" in each)
    exec(block, names)  # noqa: S102 - our own page
    machine: Any = names[name]
    machine.max_steps = 30
    machine.directory = None
    return machine


TestRaft = settings(stateful_step_count=20)(documented_machine("RaftMachine")).TestCase


def test_the_machine_with_a_database_tells_raft_from_a_mutant() -> None:
    machine = documented_machine("Votes")
    run_machine(machine, 3)

    machine.model = replace(raft(protocol=ForgetsVote, faults=Faults(crashes=1)), properties=())
    with pytest.raises(AssertionError, match="voted twice"):
        run_machine(machine, 100, phases=[Phase.generate], report_multiple_bugs=False)
