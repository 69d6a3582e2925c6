"""The memory limit covers buffers and tables, not only the visited set."""

import os
import subprocess
import sys

import pytest

from support.helpers.command import COMPILED, Run

SEARCH = """
import psutil
from paxiom import check
from paxiom.model_check.explore.limits import used_memory
from support.models.from_functions import Scripted, model_of

check(model_of(Scripted(lambda state, timer: timer)))
libraries = psutil.Process().memory_info().shared  # in the peak, but not in the limit
limit = used_memory() + 200_000_000

class Wide(Scripted):
    def timers(self, state):
        return range({width}) if state == "idle" else range({depth})

result = check(model_of(Wide(lambda state, timer: {state}), observe=bool), max_memory=limit)
peak = 1024 * int(open("/proc/self/status").read().split("VmHWM:")[1].split()[0])
print(result.verdict.name, peak / (libraries + limit))
"""


@pytest.mark.thorough
@pytest.mark.skipif(sys.platform != "linux", reason="reads the peak memory from /proc")
@pytest.mark.parametrize(
    ("shape", "verdict"),
    [
        ({"width": 6000, "depth": 0, "state": "timer"}, "HOLDS"),
        pytest.param(
            {"width": 20000, "depth": 1, "state": "timer if state == 'idle' else f'{state:30000}'"},
            "INCOMPLETE",
            marks=pytest.mark.slow,
        ),
    ],
    ids=["many successors of one state", "large local states"],
)
def test_peak_memory_stays_near_the_limit(shape: dict[str, object], verdict: str) -> None:
    found, share = subprocess.check_output(  # noqa: S603 - our own interpreter
        [sys.executable, "-P", "-c", COMPILED + SEARCH.format(**shape)],
        env=os.environ | {"PYTHONPATH": os.pathsep.join(sys.path)},
        text=True,
    ).split()

    assert found == verdict
    assert float(share) < 1.1


@pytest.mark.thorough
@pytest.mark.parametrize("search", ["paxos --reference", "raft-elections --nodes 4"])
def test_the_reference_explorer_respects_the_memory_limit(paxiom: Run, search: str) -> None:
    ran = paxiom("check", *search.split(), "--max-memory", "10MB")

    assert ran.code == 3
    assert "0.01 GB of memory" in ran.out
