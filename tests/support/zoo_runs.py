"""A shortest counterexample for each mutant, replayed from a recorded schedule.

The schedules in zoo_runs.json are replayed through the current handlers. A mutant without one is
found by a search. To record them all again, which takes minutes, run ``python -m support.zoo_runs``
in tests/.
"""

import json
from functools import cache
from pathlib import Path
from typing import Any

import pytest

from paxiom.model_check.explore.rerun import ScheduledStep, rerun, steps_of
from paxiom.model_check.explore.result import Violation
from paxiom.model_check.protocols import zoo
from paxiom.model_check.report.trace.files import dumps
from paxiom.model_check.report.trace.recording import trace_document
from support.mutants import explore

SCHEDULES = Path(__file__).with_suffix(".json")
# The first mutant of each model, and S15, whose handler raises.
SAMPLE = sorted({*{bug.model: bug.number for bug in reversed(zoo.BUGS)}.values(), "S15"})
# For tests of trace formats and tools: CI runs the sample, and the slow tests the rest.
EACH_BUG = [
    pytest.param(bug.number, marks=[] if bug.number in SAMPLE else pytest.mark.slow)
    for bug in zoo.BUGS
]
SAMPLE_THEN_ALL = [
    pytest.param(SAMPLE, id="sample"),
    pytest.param([bug.number for bug in zoo.BUGS], id="all", marks=pytest.mark.slow),
]


@cache
def counterexample(number: str) -> Violation:
    """Search for a mutant's shortest counterexample, once per process."""
    violation = explore(zoo.bug(number).mutant_model(), shortest=True).violation
    assert violation is not None
    return violation


@cache
def schedules() -> dict[str, list[ScheduledStep]]:
    """Return the recorded schedules by mutant number."""
    kept = json.loads(SCHEDULES.read_text())
    return {
        number: [ScheduledStep(**step) for step in each["steps"]] for number, each in kept.items()
    }


@cache
def _written(number: str) -> bytes:
    bug = zoo.bug(number)
    if schedule := schedules().get(number):
        violation = rerun(bug.mutant_model(), schedule, bug.violates, exactly=True).violation
    else:
        violation = counterexample(number)
    assert violation is not None
    return dumps(trace_document(bug.mutant_model(), violation)).encode()


def zoo_run(number: str) -> dict[str, Any]:
    """Return a mutant's counterexample as the JSON of a trace file."""
    found: dict[str, Any] = json.loads(_written(number))
    return found


def _schedule(number: str) -> str:
    violation = counterexample(number)
    steps = [step._asdict() for step in steps_of(violation.trace)]
    return json.dumps({"property": {"name": violation.name}, "steps": steps})


if __name__ == "__main__":
    runs = [f"{json.dumps(bug.number)}: {_schedule(bug.number)}" for bug in zoo.BUGS]
    SCHEDULES.write_text("{\n" + ",\n".join(runs) + "\n}\n")
