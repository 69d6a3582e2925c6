"""Random behaviours of a model: from schedules, with statistics, or from a Hypothesis test."""

from collections import Counter
from dataclasses import dataclass, field
from random import Random
from typing import Any

import hypothesis
from hypothesis.stateful import run_state_machine_as_test

from paxiom import Model
from paxiom.model_check.explore.walks.schedule import Schedule
from paxiom.model_check.model.unbounded import unbounded
from paxiom.model_check.run import BehaviourError, error_for
from paxiom.testing import ProtocolMachine


@dataclass
class Tally:
    """What happened in some schedules."""

    runs: int
    steps: int = 0
    moves: Counter[str] = field(default_factory=Counter)
    actions: Counter[str] = field(default_factory=Counter)
    reached: Counter[str] = field(default_factory=Counter)

    def share(self, name: str) -> float:
        """Return the fraction of runs that satisfied a ``reachable`` property."""
        return self.reached[name] / self.runs


def finished(model: Model, seed: int, steps: int) -> Schedule:
    """Return a random schedule that has taken all its steps."""
    schedule = Schedule(model, Random(seed), steps)  # noqa: S311 - no secrets
    for _ in schedule:
        pass
    return schedule


def sample(model: Model, *, runs: int, steps: int = 100, bounded: bool = False) -> Tally:
    """Count what happens in random schedules, or raise Violated."""
    model, tally = model if bounded else unbounded(model, steps), Tally(runs)
    for seed in range(runs):
        schedule = finished(model, seed, steps)
        if schedule.violation:
            raise error_for(model, schedule.violation)
        tally.steps += len(schedule.cursor.trace)
        tally.moves.update(schedule.moves)
        tally.actions.update(step.outcome.action for step in schedule.cursor.trace.steps)
        tally.reached.update(schedule.reached)
    return tally


def machine_of(model: object, **attributes: object) -> type[ProtocolMachine]:
    """Return a machine with these class attributes, which by default saves nothing."""

    class Machine(ProtocolMachine):
        directory = None

    for name, value in {"model": model, **attributes}.items():
        setattr(Machine, name, value)
    return Machine


def run_machine(machine: type[ProtocolMachine], examples: int = 20, **options: Any) -> None:
    """Run a machine on the same examples in every profile, and by default with few rules each."""
    options = {"derandomize": True, "database": None, "stateful_step_count": 10} | options
    chosen = hypothesis.settings(machine.TestCase.settings, max_examples=examples, **options)
    run_state_machine_as_test(machine, settings=chosen)


def fails(machine: type[ProtocolMachine], other: Model) -> bool:
    """Whether a machine fails on another model, given enough examples to need no luck."""

    class Machine(machine):
        model, directory = other, None

    chosen = hypothesis.settings(machine.TestCase.settings, phases=[hypothesis.Phase.generate])
    try:
        run_state_machine_as_test(
            Machine,
            settings=hypothesis.settings(chosen, max_examples=500, report_multiple_bugs=False),
        )
    except AssertionError as error:
        if type(error) is BehaviourError:  # a property raised, perhaps because of a typo
            raise
        return "accepted_findings" not in str(error)  # examples that show too little found no bug
    return False
