"""A shortest counterexample for each mutant, replayed from a recorded schedule.

The schedules in recorded_counterexamples.json are replayed through the current handlers. A mutant
without one is found by a search. To record some again, run this in tests/::

    python -m support.helpers.recorded_counterexamples MODEL.CLASS...

Without names it records all, which takes minutes.
"""

import json
import sys
from functools import cache
from pathlib import Path
from typing import Any

from paxiom.model_check.explore.rerun import ScheduledStep, rerun, steps_of
from paxiom.model_check.explore.result import Violation
from paxiom.model_check.report.trace.files import dumps
from paxiom.model_check.report.trace.recording import trace_document
from support.models.mutants import KILLED, explore, mutant_named

SCHEDULES = Path(__file__).with_suffix(".json")
# For tests of trace formats and tools: the first mutant of each model, and ReadsCompactedEntry,
# whose handler raises.
SAMPLE = sorted(
    {
        *{mutant.model: mutant.name for mutant in reversed(KILLED)}.values(),
        "raft-snapshots.ReadsCompactedEntry",
    }
)


@cache
def counterexample(name: str) -> Violation:
    """Search for a mutant's shortest counterexample, once per process."""
    violation = explore(mutant_named(name).mutant_model(), shortest=True).violation
    assert violation is not None
    return violation


@cache
def schedules() -> dict[str, list[ScheduledStep]]:
    """Return the recorded schedules by the name of the mutant."""
    kept = json.loads(SCHEDULES.read_text())
    return {
        number: [ScheduledStep(**step) for step in each["steps"]] for number, each in kept.items()
    }


@cache
def known_violation(name: str) -> Violation:
    """Replay a mutant's recorded schedule, or search if it has none."""
    mutant = mutant_named(name)
    if schedule := schedules().get(name):
        violation = rerun(mutant.mutant_model(), schedule, mutant.violates, exactly=True).violation
    else:
        violation = counterexample(name)
    assert violation is not None
    return violation


@cache
def _written(name: str) -> bytes:
    return dumps(trace_document(mutant_named(name).mutant_model(), known_violation(name))).encode()


def mutant_trace(name: str) -> dict[str, Any]:
    """Return a mutant's counterexample as the JSON of a trace file."""
    found: dict[str, Any] = json.loads(_written(name))
    return found


def _schedule(name: str) -> dict[str, Any]:
    violation = counterexample(name)
    steps = [step._asdict() for step in steps_of(violation.trace)]
    return {"property": {"name": violation.name}, "steps": steps}


if __name__ == "__main__":
    names = [mutant.name for mutant in KILLED]
    runs = json.loads(SCHEDULES.read_text())
    runs |= {name: _schedule(name) for name in sys.argv[1:] or names}
    lines = [f"{json.dumps(name)}: {json.dumps(runs[name])}" for name in runs if name in names]
    SCHEDULES.write_text("{\n" + ",\n".join(lines) + "\n}\n")
