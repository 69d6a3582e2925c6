"""Random testing of any model with Hypothesis: long runs, large clusters, many faults.

In a file of tests::

    class TestMyProtocol(machine(my_model).TestCase):
        pass

Steps, faults and properties are those of the explorers; Hypothesis only chooses among them, so that
it can repeat a failing run. Runs that pass prove nothing: each is one path among many.

Every move is drawn by one rule. Hypothesis would choose among rules evenly, and forbid about half
of them in each run; a run in which nothing is delivered tests little. So a run first draws how
often each kind of fault happens, from never to often, and then one move after another from a table
with these weights. Smaller numbers mean less: deliver rather than crash, the first node, the latest
message.
"""

import re
from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path
from random import Random
from typing import Any, ClassVar

from hypothesis import HealthCheck, Phase, Verbosity, event, settings
from hypothesis import seed as seeded
from hypothesis import strategies as st
from hypothesis.stateful import (
    RuleBasedStateMachine,
    initialize,
    invariant,
    rule,
    run_state_machine_as_test,
)

from paxiom.model_check.explore.rerun import shortened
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
MIX_DRAWS = 2  # of these, how many change the mix of faults
# Of DRAWS, how many choose a move; the rest deliver. A mix multiplies each by one of INTENSITIES,
# so that some runs have no crash and some have hardly anything else.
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
FAULTLESS = 4  # every fourth mix has no faults
WHEN_IDLE = (Move.TIMER, Move.REQUEST, Move.RECOVER)  # what happens when no message can arrive
PICK_MAX = 119  # divisible by 1 to 6 when 0 is counted; few enough to shrink fast


class Violated(AssertionError):  # noqa: N818 - as a result calls it
    """A run that violates a property, or in which a handler raises; shown step by step."""

    def __init__(self, model: Model, violation: Violation, path: Path | None) -> None:
        super().__init__(model, violation)
        self.model = model
        self.violation = violation
        self.path = path  # where it is saved

    def document(self) -> TraceDocument:
        """Return the run as a trace document."""
        return trace_document(self.model, self.violation, shortest=False)

    def __str__(self) -> str:
        text = as_text(trace_lines(self.document(), WIDTH_PIPED))
        saved = f"\n\nSaved: paxiom trace show {self.path}" if self.path else ""
        return f"\n{text}{saved}"


@dataclass
class RunStats:
    """What the runs of one machine have reached."""

    runs: int = 0
    steps: int = 0
    moves: Counter[str] = field(default_factory=Counter)
    actions: Counter[str] = field(default_factory=Counter)  # kind of step -> times taken
    reached: Counter[str] = field(default_factory=Counter)  # reachable property -> runs

    def share(self, name: str) -> float:
        """Return the share of runs that reached a property."""
        return self.reached[name] / self.runs if self.runs else 0.0


@dataclass
class Plan:
    """What the runs of one machine have in common."""

    model: Model
    directory: Path | None
    tally: RunStats = field(default_factory=RunStats)
    cache: dict[tuple[int, LocalState], Outcomes] = field(default_factory=dict)
    failures: list[tuple[Violation, Violated]] = field(default_factory=list)

    def failure(self, violation: Violation) -> Violated:
        """Shorten a failing run and save it, once: Hypothesis takes it a second time."""
        for known, failure in self.failures:
            if known == violation:
                return failure
        name = re.sub(r"[^\w.-]+", "-", self.model.name).strip("-.") or "model"
        path = self.directory / f"{name}.json" if self.directory else None
        failure = Violated(self.model, shortened(self.model, violation), path)
        if path:
            path.parent.mkdir(parents=True, exist_ok=True)
            trace_file.save(failure.document(), path)
        self.failures.append((violation, failure))
        return failure


class ProtocolMachine(RuleBasedStateMachine):
    """One run; :func:`machine` makes the class for a model."""

    plan: ClassVar[Plan]

    def __init__(self) -> None:
        super().__init__()
        self.schedule = Schedule(self.plan.model, self.plan.cache)
        self.table: tuple[str, ...] = ()
        self.moves: Counter[str] = Counter()
        self.reached: set[str] = set()
        self.judged = -1  # steps judged so far; -1: not even the initial state

    @initialize(mix=st.integers(0, PICK_MAX))
    def set_fault_mix(self, mix: int) -> None:
        """Choose how often each kind of fault happens from now on, and at first who is faulty."""
        chance = Random(mix)  # noqa: S311 - the same number gives the same mix
        for _ in range(self.plan.model.faults.byzantine if mix % FAULTLESS else 0):
            self.schedule.make(BYZANTINE.label, chance.randrange(PICK_MAX), 0)
        moves: list[str] = []
        for move, weight in WEIGHTS.items():
            intensity = 1
            if move not in IN_EVERY_MIX:
                intensity = chance.choice(INTENSITIES) if mix % FAULTLESS else 0
            moves += [move] * (weight * intensity)
        delivered = max(DRAWS - len(moves), DRAWS // 4)
        self.table = (Move.DELIVER,) * delivered + tuple(moves)

    def step(self, place: int, pick: int, roll: int) -> None:
        """Make the move that ``roll`` stands for, or else one that is possible."""
        if roll >= DRAWS - MIX_DRAWS:
            self.set_fault_mix(pick)
            return
        drawn = self.table[roll * len(self.table) // DRAWS]
        turn = pick % len(WHEN_IDLE)
        for move in (drawn, Move.DELIVER, *WHEN_IDLE[turn:], *WHEN_IDLE[:turn]):
            if self.schedule.make(move, place, pick):
                self.moves[move] += 1
                return

    @invariant(check_during_init=True)
    def properties_hold(self) -> None:
        """Judge the step just taken and the state it leads to."""
        if self.judged == len(self.schedule.steps):
            return
        self.judged = len(self.schedule.steps)
        if violation := self.schedule.violation():
            raise self.plan.failure(violation)
        self.reached |= self.schedule.reached()

    def teardown(self) -> None:
        """Count what this run has reached."""
        tally = self.plan.tally
        tally.runs += 1
        tally.steps += len(self.schedule.steps)
        tally.moves.update(self.moves)
        tally.actions.update(step.outcome.action for step in self.schedule.steps)
        tally.reached.update(self.reached)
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
    """Make the state machine of ``model``, for ``runs`` of at most ``steps`` moves.

    Its ``TestCase`` is what pytest and unittest run. Without ``runs``, Hypothesis's profile
    decides: usually 100. A failing run is saved in ``directory``, and Hypothesis's example database
    repeats it first next time. Unless ``bounded``, the model's bounds are ignored, since they are
    made for exhaustive search: see ``model.unbounded``.
    """

    class Machine(ProtocolMachine):
        """The machine of one model."""

        plan = Plan(
            model=model if bounded else unbounded(model, steps),
            directory=None if directory is None else Path(directory),
        )
        step = rule(
            place=st.integers(0, len(model.nodes) - 1),
            pick=st.integers(0, PICK_MAX),
            roll=st.integers(0, DRAWS - 1),
        )(ProtocolMachine.step)

    Machine.TestCase.settings = settings(
        deadline=None,  # a call of a handler may import something
        stateful_step_count=steps,
        max_examples=runs or settings().max_examples,
        suppress_health_check=list(HealthCheck),
        phases=[
            each for each in settings().phases if each not in (Phase.shrink, Phase.explain)
        ],  # steps are left out instead, which is quicker
        report_multiple_bugs=False,
        verbosity=Verbosity.quiet,  # the trace says more than Hypothesis's draws
    )
    test_case: Any = Machine.TestCase
    test_case.runTest = requiring_purity(model)(test_case.runTest)
    return Machine


def run(model: Model, *, runs: int = 100, seed: int | None = None, **options: Any) -> RunStats:
    """Test ``model`` at random and count what the runs reached; raise Violated if one fails.

    ``options`` are those of :func:`machine`. The same ``seed`` gives the same runs, where the
    same modules are imported: Hypothesis also draws constants that it finds in code outside
    site-packages. A failing run is saved only if ``directory`` is given.
    """
    options.setdefault("directory", None)
    made = machine(model, runs=runs, **options)
    if seed is not None:
        seeded(seed)(made)
    with requiring_purity(model):
        run_state_machine_as_test(made, settings=settings(made.TestCase.settings, database=None))
    return made.plan.tally
