"""A reported counterexample has no step and no fault that it can do without."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any

import pytest

from paxiom import Faults, Model, Run, Step, check
from paxiom.impl.raft.core import Leader, Raft, Server
from paxiom.model_check.explore.check import search
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.rerun import shrink_violation
from paxiom.model_check.explore.result import Violation
from paxiom.model_check.explore.watch import Watch, WatchOptions
from paxiom.model_check.semantics.cursor import Cursor
from paxiom.model_check.semantics.declarations import Fail
from paxiom.model_check.semantics.evaluation import violated_by_state, violated_by_step
from paxiom.model_check.semantics.global_state import boot_combinations, successors
from paxiom.model_check.semantics.states import Transition
from paxiom.model_check.semantics.trace import Trace, gst_suffix
from paxiom.protocols import raft
from support.models.random.descriptions import Dice, describe
from support.models.random.renderings import render
from support.oracles.brute_force_liveness import is_fair_violation

pytestmark = pytest.mark.thorough


class ClearsVote(Raft):
    """A leader may resign, and then forgets its vote (nats-io/nats-server#7698)."""

    def timers(self, state: Server) -> Any:
        return (*super().timers(state), *["resign"] * isinstance(state.role, Leader))

    def fire(self, state: Server, timer: Any) -> Any:
        if timer != "resign":
            return super().fire(state, timer)
        cleared = replace(state, stable=replace(state.stable, vote=None))
        return self.finish_step(state, Step(self.step_down(cleared)))


class Rejoins(Raft):
    """A server that has lost its disk rejoins under its old name (nats-io/nats-server#7038)."""

    def after_disk_loss(self, node: Any) -> Any:
        return self.state(node)


def identity(step: Transition, *, whole: bool = False) -> tuple[object, ...]:
    fault = None if whole else step.outcome.fault
    effects = fault and step.outcome.executed_effects
    return step.node, step.event, step.outcome.alternative, fault, effects


def simpler(steps: Sequence[Transition]) -> Iterator[list[object]]:
    """Yield the schedules that lack one step, or the fault that interrupts one."""
    ids: list[object] = [*map(identity, steps)]
    for at, step in enumerate(steps):
        yield [*ids[:at], *ids[at + 1 :]]
        if step.outcome.fault and not isinstance(step.event, Fail):
            yield [*ids[:at], identity(step, whole=True), *ids[at + 1 :]]


def violates(model: Model, violation: Violation, schedule: list[object]) -> bool:
    """Take the enabled steps of a schedule, without the code that the shrinker uses."""
    state = violation.trace.initial
    for wanted in schedule:
        step = next((x for x in successors(model, state) if identity(x) == wanted), None)
        if step and step.target:
            broken = violated_by_state(model, step.target) + violated_by_step(model, state, step)
            if violation.name in [each.name for each in broken]:
                return True
            state = step.target
    return False


def is_behaviour(model: Model, trace: Trace) -> bool:
    state = trace.initial
    for step in trace.steps:
        same = (x for x in successors(model, state) if identity(x) == identity(step))
        if not (target := next((x.target for x in same if x.target), None)):
            return False
        state = target
    return True


def violating_walk(model: Model, dice: Dice) -> Violation | None:
    cursor = Cursor.start(model, next(boot_combinations(model)))
    while len(cursor.trace) < 12 and not cursor.violated():
        if not (steps := [each for each in cursor.steps() if each.target]):
            return None
        cursor = cursor.after(dice.choice(steps))
    return next(
        (Violation.of(cursor.model, each, cursor.trace) for each in cursor.violated()), None
    )


def test_no_step_or_fault_of_a_shrunk_walk_is_needless() -> None:
    lost_faults = 0
    for seed in range(80):
        model = render(describe(seed))
        if not (found := violating_walk(model, Dice(seed))) or not found.trace.steps:
            continue
        shrunk = shrink_violation(model, found)
        steps = shrunk.trace.steps

        assert shrunk.name == found.name
        assert violates(model, shrunk, [*map(identity, steps)]), seed
        assert not any(violates(model, shrunk, each) for each in simpler(steps)), seed
        faults = [sum(bool(x.outcome.fault) for x in each) for each in (found.trace.steps, steps)]
        lost_faults += faults[0] - faults[1]

    assert lost_faults


def test_a_shrunk_lasso_is_a_fair_violation_within_the_bounds() -> None:
    changed = 0
    for seed in (47, 95, *range(160, 166)):
        model = render(describe(seed))
        found = search(model, Options(reference=True, max_states=100)).violation
        if not found or found.trace.cycle_start is None or model.rounds:
            continue
        shrunk = shrink_violation(model, found)
        phase, suffix = gst_suffix(model, shrunk.trace)

        assert is_behaviour(phase, suffix), seed
        assert is_fair_violation(phase, replace(shrunk, trace=suffix)), seed
        changed += shrunk is not found

    assert changed


def test_a_needless_crash_is_not_reported() -> None:
    model = raft(protocol=ClearsVote, terms=1, value_count=1)
    trace = check(model).trace

    assert trace
    assert [step.fault for step in trace.steps] == [None] * 7


def test_a_fault_that_is_needed_stays() -> None:
    model = raft(protocol=Rejoins, terms=1, faults=Faults(disk_losses=1, crashes=1), value_count=1)
    trace = check(model, properties=["election safety"]).trace

    assert trace
    assert [step.fault for step in trace.steps if step.fault] == ["crashes and loses its disk"]


def test_the_steps_of_a_run_are_kept() -> None:
    run = Run(raft(protocol=ClearsVote, terms=1, value_count=1))
    run.fire("n1", "election")
    run.deliver("n1", "n2")
    run.deliver("n2", "n1")
    run.fire("n3", "election")
    run.fire("n1", "resign")
    run.deliver("n1", "n2", "RequestVote", crash_after=0)  # a needless crash
    trace = check(run).trace

    assert trace
    assert trace.steps[5].fault == "crashes"


def test_an_interrupt_keeps_the_counterexample() -> None:
    def interrupt() -> None:
        raise KeyboardInterrupt

    model = raft(protocol=ClearsVote, terms=1, value_count=1)
    violation = search(model).violation

    assert violation
    assert (
        shrink_violation(model, violation, Watch(WatchOptions(on_progress=print), interrupt))
        is violation
    )
