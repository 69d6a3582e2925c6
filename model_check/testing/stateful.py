"""Stateful testing of a model with Hypothesis: long behaviours, large clusters, many faults.

The steps, faults and properties are the same as in model checking. Hypothesis only chooses among
the enabled steps, so it can reproduce a failure.

A single Hypothesis rule draws every move. With one rule per move, Hypothesis would choose uniformly
and disable about half of the rules in each example, and an example that delivers no messages tests
little. Instead, each example first draws a weight for each kind of fault, as in swarm testing, and
then draws moves with those weights. Smaller numbers select simpler choices: 0 selects a
delivery, the first node or the newest message.
"""

import re
from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path
from random import Random
from typing import Any, ClassVar

from hypothesis import HealthCheck, Phase, Verbosity, event, settings
from hypothesis import seed as with_seed
from hypothesis import strategies as st
from hypothesis.stateful import (
    RuleBasedStateMachine,
    initialize,
    invariant,
    rule,
    run_state_machine_as_test,
)

from paxiom.model_check.explore.rerun import shrink_violation
from paxiom.model_check.explore.result import Violation
from paxiom.model_check.model.model import BYZANTINE, FAULTS, Model
from paxiom.model_check.model.unbounded import unbounded
from paxiom.model_check.semantics.environment import LocalState
from paxiom.model_check.semantics.hidden_state import requiring_purity
from paxiom.model_check.testing.schedule import Move, Outcomes, Schedule
from paxiom.model_check.traces import files as trace_file
from paxiom.model_check.traces.format import TraceDocument
from paxiom.model_check.traces.recording import trace_document
from paxiom.model_check.view.text.layout import WIDTH_PIPED, as_text
from paxiom.model_check.view.text.trace import trace_lines

DRAWS = 100  # a move is drawn as a number below this
MIX_DRAWS = 2  # this many of the DRAWS values select a new fault mix instead of a move
# The weight of each move out of DRAWS; the remainder goes to deliveries. A fault mix scales each
# weight by one of INTENSITIES, so that some runs have no crashes and others have many.
WEIGHTS: dict[str, int] = {
    Move.TIMER: 3,
    Move.REQUEST: 4,
    Move.RECOVER: 4,
    Move.HEAL: 3,
    Move.DUPLICATE: 4,
    Move.DROP: 4,
    **{fault.label: 2 if fault.keeps_disk else 1 for fault in FAULTS if fault != BYZANTINE},
    Move.DELAY: 3,
    Move.PARTITION: 2,
}
IN_EVERY_MIX = (Move.REQUEST, Move.RECOVER, Move.HEAL)
INTENSITIES = (0, 1, 3)
FAULT_FREE_ONE_IN = 4  # one mix in four has no faults
WHEN_IDLE = (Move.TIMER, Move.REQUEST, Move.RECOVER)  # tried when no message is deliverable
MAX_PICK = 119  # 120 values, which divide evenly among 1 to 6 choices


class Violated(AssertionError):  # noqa: N818 - named after the verdict
    """A random test found a violation. The message shows the trace."""

    def __init__(self, model: Model, violation: Violation, path: Path | None) -> None:
        super().__init__(model, violation)
        self.model = model
        self.violation = violation
        self.path = path  # where the counterexample is saved

    def document(self) -> TraceDocument:
        """Return the counterexample as a trace document."""
        return trace_document(self.model, self.violation, shortest=False)

    def __str__(self) -> str:
        text = as_text(trace_lines(self.document(), WIDTH_PIPED))
        saved = f"\n\nSaved: paxiom trace show {self.path}" if self.path else ""
        return f"\n{text}{saved}"


@dataclass
class RunStats:
    """Coverage statistics over all runs of one state machine."""

    runs: int = 0
    steps: int = 0
    moves: Counter[str] = field(default_factory=Counter)
    actions: Counter[str] = field(default_factory=Counter)  # action -> times taken
    reached: Counter[str] = field(default_factory=Counter)  # reachable property -> runs

    def share(self, name: str) -> float:
        """Return the fraction of runs that satisfied a ``reachable`` property."""
        return self.reached[name] / self.runs if self.runs else 0.0


@dataclass
class SharedState:
    """The state shared by all runs of one state machine."""

    model: Model
    directory: Path | None
    stats: RunStats = field(default_factory=RunStats)
    cache: dict[tuple[int, LocalState], Outcomes] = field(default_factory=dict)
    failures: list[tuple[Violation, Violated]] = field(default_factory=list)

    def failure(self, violation: Violation) -> Violated:
        """Shrink and save a counterexample; reuse the result when Hypothesis replays it."""
        for known_violation, failure in self.failures:
            if known_violation == violation:
                return failure
        name = re.sub(r"[^\w.-]+", "-", self.model.name).strip("-.") or "model"
        path = self.directory / f"{name}.json" if self.directory else None
        failure = Violated(self.model, shrink_violation(self.model, violation), path)
        if path:
            path.parent.mkdir(parents=True, exist_ok=True)
            trace_file.save(failure.document(), path)
        self.failures.append((violation, failure))
        return failure


class ProtocolMachine(RuleBasedStateMachine):
    """One Hypothesis example. :func:`machine` creates a subclass for each model."""

    shared: ClassVar[SharedState]

    def __init__(self) -> None:
        super().__init__()
        self.schedule = Schedule(self.shared.model, self.shared.cache)
        self.weighted_moves: tuple[str, ...] = ()
        self.moves: Counter[str] = Counter()
        self.reached: set[str] = set()
        self.checked = -1  # steps checked so far; -1 before the initial state is checked

    @initialize(mix=st.integers(0, MAX_PICK))
    def set_fault_mix(self, mix: int) -> None:
        """Choose a weight for each kind of fault; at the start of a run, choose Byzantine nodes."""
        rng = Random(mix)  # noqa: S311 - the same number gives the same mix
        for _ in range(self.shared.model.faults.byzantine if mix % FAULT_FREE_ONE_IN else 0):
            self.schedule.make(BYZANTINE.label, rng.randrange(MAX_PICK), 0)
        moves: list[str] = []
        for move, weight in WEIGHTS.items():
            intensity = 1
            if move not in IN_EVERY_MIX:
                intensity = rng.choice(INTENSITIES) if mix % FAULT_FREE_ONE_IN else 0
            moves += [move] * (weight * intensity)
        deliveries = max(DRAWS - len(moves), DRAWS // 4)
        self.weighted_moves = (Move.DELIVER,) * deliveries + tuple(moves)

    def step(self, index: int, pick: int, roll: int) -> None:
        """Make the move that ``roll`` selects, or a fallback move if that one is not enabled."""
        if roll >= DRAWS - MIX_DRAWS:
            self.set_fault_mix(pick)
            return
        drawn_move = self.weighted_moves[roll * len(self.weighted_moves) // DRAWS]
        rotation = pick % len(WHEN_IDLE)
        for move in (drawn_move, Move.DELIVER, *WHEN_IDLE[rotation:], *WHEN_IDLE[:rotation]):
            if self.schedule.make(move, index, pick):
                self.moves[move] += 1
                return

    @invariant(check_during_init=True)
    def properties_hold(self) -> None:
        """Check the last step and the current state."""
        if self.checked == len(self.schedule.steps):
            return
        self.checked = len(self.schedule.steps)
        if violation := self.schedule.violation():
            raise self.shared.failure(violation)
        self.reached |= self.schedule.reached()

    def teardown(self) -> None:
        """Add this run to the statistics."""
        stats = self.shared.stats
        stats.runs += 1
        stats.steps += len(self.schedule.steps)
        stats.moves.update(self.moves)
        stats.actions.update(step.outcome.action for step in self.schedule.steps)
        stats.reached.update(self.reached)
        for name in sorted(self.reached):
            event(f"reached: {name}")


def machine(
    model: Model,
    *,
    steps: int = 100,
    runs: int | None = None,
    bounded: bool = False,
    directory: Path | str | None = ".paxiom",
) -> type[ProtocolMachine]:
    """Return a Hypothesis state machine that tests ``model`` on random behaviours.

    Use it for models that are too large to check exhaustively. Passing proves nothing. Hypothesis
    saves a failure in its example database, and replays it first in the next test session.

    Args:
        model: The model to test.
        steps: The maximum number of moves in a run.
        runs: The number of runs; by default, ``max_examples`` of the Hypothesis profile.
        bounded: Keep the model's bounds. By default, the state constraints and the network capacity
            are lifted, as are the limits on requests, message loss and crash-recovery faults.
        directory: Where to save a counterexample; None to save nothing.

    Returns:
        A ``RuleBasedStateMachine`` subclass. pytest and unittest collect its ``TestCase``, which
        raises ModelError if the model has temporal properties.

    Example:
        >>> from paxiom.protocols import paxos
        >>> from paxiom.testing import machine
        >>> TestPaxos = machine(paxos(), steps=20, runs=3).TestCase
        >>> TestPaxos().runTest()

    """

    class Machine(ProtocolMachine):
        """The machine of one model."""

        shared = SharedState(
            model=model if bounded else unbounded(model, steps),
            directory=None if directory is None else Path(directory),
        )
        step = rule(
            index=st.integers(0, len(model.nodes) - 1),
            pick=st.integers(0, MAX_PICK),
            roll=st.integers(0, DRAWS - 1),
        )(ProtocolMachine.step)

    Machine.TestCase.settings = settings(
        deadline=None,  # a handler call may trigger a slow import
        stateful_step_count=steps,
        max_examples=runs or settings().max_examples,
        suppress_health_check=list(HealthCheck),
        phases=[
            each for each in settings().phases if each not in (Phase.shrink, Phase.explain)
        ],  # paxiom's own shrinker is faster
        report_multiple_bugs=False,
        verbosity=Verbosity.quiet,  # the trace is more useful than Hypothesis's draws
    )
    test_case: Any = Machine.TestCase
    test_case.runTest = requiring_purity(model)(test_case.runTest)
    return Machine


def run(model: Model, *, runs: int = 100, seed: int | None = None, **options: Any) -> RunStats:
    """Test ``model`` on random behaviours and return their statistics, or raise Violated.

    ``options`` are those of :func:`machine`, but a counterexample is saved only if ``directory`` is
    given. A ``seed`` reproduces the runs if the same modules are imported: Hypothesis also draws
    constants that it finds in code outside site-packages.
    """
    options.setdefault("directory", None)
    machine_class = machine(model, runs=runs, **options)
    if seed is not None:
        with_seed(seed)(machine_class)
    with requiring_purity(model):
        run_state_machine_as_test(
            machine_class, settings=settings(machine_class.TestCase.settings, database=None)
        )
    return machine_class.shared.stats
