"""Each kind of long computation can be cancelled; otherwise these tests would hang."""

import threading
from collections.abc import Callable
from itertools import combinations, count

import numpy as np
import pytest
import z3

from paxiom.proofs.inference import cancellation, kernels
from paxiom.proofs.inference.cancellation import cancellation_flag, run_cancellable
from paxiom.proofs.inference.circuit import Circuit
from paxiom.proofs.inference.result import StopReason
from paxiom.proofs.solving import check_sat
from support.models.broken_specs import Lock, Member

HOLES = 20  # refuting the pigeonhole principle of this size would take years


def pigeons_in_cadical() -> None:
    circuit = Circuit(Lock().system, {Member: 1})
    for hole in circuit.fresh((HOLES + 1, HOLES), one_hot=True)[..., 0].T.tolist():
        for a, b in combinations(hole, 2):
            circuit.require(~a, ~b)
    circuit.solve()


def pigeons_in_z3() -> None:
    solver = z3.SimpleSolver(ctx=z3.Context())
    solver.set("ctrl_c", False)  # noqa: FBT003 - Z3 takes a name and a value
    pigeons = [[z3.FreshBool(ctx=solver.ctx) for _ in range(HOLES)] for _ in range(HOLES + 1)]
    solver.add([z3.Or(each) for each in pigeons])
    for hole in zip(*pigeons, strict=True):
        solver.add([z3.Not(z3.And(a, b)) for a, b in combinations(hole, 2)])
    check_sat(solver)


def hitting_sets_in_numba() -> None:
    """Try to hit 41 disjoint sets of 64 facts with 40 facts."""
    number = 41
    facts = np.zeros((64 * number, kernels.ARGUMENTS), np.int64)
    facts[:, kernels.COST] = 1
    sets, counters = -np.eye(number + 1, number, dtype=np.int64), np.array([number, 1 << 62])
    samples = np.zeros(1, np.int64), np.zeros((1, 1), np.int64), np.ones((1, 1), np.int64)
    kernels.find_cube(facts, 0, number - 1, sets, counters, *samples, 0, cancellation_flag())


@pytest.mark.thorough
@pytest.mark.parametrize("task", [pigeons_in_cadical, pigeons_in_z3, hitting_sets_in_numba])
def test_the_time_limit_stops_native_code(task: Callable[[], None]) -> None:
    kernels.compile_kernels()
    assert run_cancellable(task, 0.5, lambda: None) is StopReason.TIME_LIMIT


def test_a_second_ctrl_c_does_not_end_the_interrupts(monkeypatch: pytest.MonkeyPatch) -> None:
    ticks, interrupts, interrupted = count(), count(), threading.Event()

    def press_once_the_task_runs() -> None:
        if next(ticks):
            raise KeyboardInterrupt

    def press_before_the_first_interrupt() -> None:
        if not next(interrupts):
            raise KeyboardInterrupt
        interrupted.set()

    monkeypatch.setattr(cancellation, "interrupt_solvers", press_before_the_first_interrupt)
    reason = run_cancellable(interrupted.wait, None, press_once_the_task_runs)
    assert reason is StopReason.INTERRUPTED
