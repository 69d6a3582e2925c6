"""What the examples of one stateful test share, and whether together they have shown enough.

stateful.py explains the terms. A single example can only find a violation. A missed goal or a
finding concerns all of them, so it fails the test after the last one.
"""

import sys
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any
from warnings import warn

from hypothesis import event
from hypothesis.statistics import collector

from paxiom.model_check.base.errors import ModelCheckWarning, ModelError
from paxiom.model_check.explore.rerun import require_pure_steps
from paxiom.model_check.explore.walks.fair import Evidence, require_sampled
from paxiom.model_check.model.caveats import NO_PROPERTY, Caveat, Finding, Missed, as_names
from paxiom.model_check.model.model import Model
from paxiom.model_check.parameters.space import Space
from paxiom.model_check.report.report import how_to_accept
from paxiom.model_check.semantics.cursor import Cursor
from paxiom.model_check.semantics.evaluation import satisfied
from paxiom.model_check.targets.target import Target
from paxiom.model_check.testing.exercise import Exercise
from paxiom.model_check.testing.pool import Pool
from paxiom.model_check.testing.saving import MachineTraces
from paxiom.model_check.testing.seeds import Seeds
from paxiom.model_check.traces.recording import behaviour_document
from paxiom.spec.property import Kind

__tracebackhide__ = True  # pytest shows no frame of this module


@dataclass
class Examples:
    """What the examples of one execution of a test share.

    It saves work, but an example that is repeated must still have the same outcome.
    """

    name: str  # of the machine's class
    given_model: Any  # the class's ``model``, which may be a function
    accepted_findings: tuple[str, ...]
    models: Model | Space
    has_own_checks: bool  # whether the machine adds a rule, an invariant or a teardown
    traces: MachineTraces
    seeds: Seeds = field(default_factory=Seeds)
    evidence: Evidence = field(default_factory=Evidence)
    pool: Pool = field(default_factory=Pool)
    goals: dict[str, bool] = field(default_factory=dict)  # whether each has been reached
    exercise: Exercise = field(default_factory=Exercise)
    impurity: ModelError | None = None
    last_model: Model | None = None
    is_in_example: bool = False  # it stays true if an interruption ends the test

    def begin_example(self, model: Model) -> None:
        """Start an example; raise ModelError if random runs cannot check its model."""
        self.seeds.begin_example()
        self.last_model = model
        require_sampled(model)
        for prop in model.all_properties:
            if prop.kind is Kind.REACHABLE:
                self.goals.setdefault(prop.name, False)

    @contextmanager
    def noting_impurity(self) -> Iterator[None]:
        """Keep a ModelError for the end of the test, since its example would not repeat it."""
        try:
            yield
        except ModelError as error:
            self.impurity = self.impurity or error

    def conclude(self, directory: Path | str | None, statuses: set[str]) -> None:
        """After the last example, check purity once more, and fail if the examples show too little.

        A test thus fails wherever ``simulate`` would be INCOMPLETE or VACUOUS. If it passes, the
        traces of its earlier failures are removed.
        """
        if self.impurity:
            raise self.impurity
        if self.seeds.has_failure or self.is_in_example or self.last_model is None:
            return
        self.pool.trim(is_final=True)
        self.evidence.require_assumptions()
        caveats = [
            *self.exercise.caveats(self.goals, self.evidence),
            *self._doubts(directory),
        ]
        accept = *self.exercise.accept, *as_names(self.accepted_findings)
        caveats = [caveat for caveat in caveats if not caveat.is_among(accept)]
        name = self.last_model.name
        if findings := [caveat for caveat in caveats if isinstance(caveat, Finding)]:
            lines = (f"{name}: {finding}" for finding in findings)
            raise AssertionError("\n".join([*lines, how_to_accept(findings, self.name)]))
        for caveat in caveats:
            warn(f"{name}: {caveat}", ModelCheckWarning, stacklevel=1)
        # Hypothesis also fails a test if it has rejected all examples, or could not set one up.
        if directory is not None and "valid" in statuses and "interesting" not in statuses:
            sys.stderr.writelines(f"{note}\n" for note in self.traces.remove_earlier(directory))

    def _doubts(self, directory: Path | str | None) -> Iterator[Caveat]:
        """Yield the findings about the machine as a whole, its ranges and its fair runs."""
        assert self.last_model
        if not (self.last_model.all_properties or self.has_own_checks):
            yield NO_PROPERTY
        if isinstance(self.models, Space):
            self.models.retry_rejected_values()
            yield from map(Target.of(self.given_model).omission, self.models.findings())
        doubt, run = self.evidence.doubt(self.last_model)
        saved = ""
        if run and directory is not None:
            require_pure_steps(run.model, run.trace)
            document = behaviour_document(run.model, run.trace)
            _, note = self.traces.try_to_save(run.model, document, directory)
            saved = f". {note}"
        if doubt and self.evidence.runs:
            yield Missed("undecided liveness", doubt, saved)

    def reach(self, names: Iterable[str]) -> None:
        """Record ``reachable`` properties that a state has satisfied."""
        for name in sorted(names):
            self.goals[name] = True
            event(f"reached: {name}")

    def look_for_goals(self, cursor: Cursor) -> None:
        """Record the goals that the state of ``cursor`` is the first to satisfy."""
        phase = cursor.synchronous or cursor
        sought = (prop for prop in phase.model.properties if not self.goals.get(prop.name, True))
        self.reach(prop.name for prop in sought if satisfied(phase.model, phase.state, prop))


def after_last_example(function: Callable[[set[str]], None]) -> None:
    """Call a function when Hypothesis reports the statistics of the running test.

    It is given the statuses of the examples: "valid" if one passed, "interesting" if one failed.
    """
    hook: Any = collector
    report = hook.value

    def conclude(statistics: Any) -> None:
        hook.value = report
        if report:
            report(statistics)
        phases = (phase for name, phase in statistics.items() if name.endswith("-phase"))
        function({case["status"] for phase in phases for case in phase["test-cases"]})

    hook.value = conclude
