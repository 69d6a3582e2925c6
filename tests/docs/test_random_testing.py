"""A stateful test of each protocol, against the properties that the explorer checks."""

# ruff: noqa: D101

import re
from functools import partial
from typing import Any

import pytest
from hypothesis import settings

from paxiom import protocols
from paxiom.testing import ProtocolMachine
from support.checkout import SOURCE

pytestmark = pytest.mark.thorough
# An example has up to 31 behaviours, so take a tenth of the profile's examples.
few = partial(settings, max_examples=settings().max_examples // 10 + 1, stateful_step_count=8)


@few()
class PaxosMachine(ProtocolMachine):
    model = protocols.paxos


@few()
class MultiPaxosMachine(ProtocolMachine):
    model = protocols.multi_paxos


@few()
class ZabMachine(ProtocolMachine):
    model = protocols.zab


@few()
class VrMachine(ProtocolMachine):
    model = protocols.vr


@few()
class PbftMachine(ProtocolMachine):
    model = protocols.pbft
    max_steps = 25


def documented_machine() -> Any:
    """Return the machine for Raft, which is the example for users."""
    page, names = (SOURCE / "docs/how-to/random-testing.md").read_text(), {"__name__": "a_page"}
    exec(re.findall(r"```python\n(.*?)```", page, re.DOTALL)[0], names)  # noqa: S102 - our own page
    machine: Any = names["RaftMachine"]
    machine.max_steps = 30
    return machine


TestPaxos = PaxosMachine.TestCase
TestMultiPaxos = MultiPaxosMachine.TestCase
TestRaft = few(stateful_step_count=20)(documented_machine()).TestCase
TestZab = ZabMachine.TestCase
TestVr = VrMachine.TestCase
TestPbft = PbftMachine.TestCase
