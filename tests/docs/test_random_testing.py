"""The stateful test that the guide shows."""

import re
from typing import Any

import pytest
from hypothesis import settings

from support.helpers.checkout import SOURCE

pytestmark = pytest.mark.thorough


def documented_machine() -> Any:
    """Return the machine for Raft, which is the example for users."""
    page, names = (SOURCE / "docs/how-to/random-testing.md").read_text(), {"__name__": "a_page"}
    exec(re.findall(r"```python\n(.*?)```", page, re.DOTALL)[0], names)  # noqa: S102 - our own page
    machine: Any = names["RaftMachine"]
    machine.max_steps = 30
    return machine


TestRaft = settings(stateful_step_count=20)(documented_machine()).TestCase
