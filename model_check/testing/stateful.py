"""Testing a model with Hypothesis: many configurations, long runs, many faults.

The steps, faults and properties are the same as in model checking. A Hypothesis example consists of
a seed and a configuration, from which :mod:`~paxiom.model_check.explore.walks.schedule` derives a
batch of runs. Hypothesis does not draw the individual steps. Drawing a step costs more than
executing it, and most runs would be repetitions, because Hypothesis builds most examples by
mutating earlier ones.
"""

import inspect
import re
import shlex
import time
import unittest
from collections import Counter
from contextlib import suppress
from dataclasses import dataclass, field, replace
from math import ceil, inf
from pathlib import Path
from random import Random
from typing import Any

import hypothesis
from hypothesis import HealthCheck, Phase, event, given, reject, settings
from hypothesis import strategies as st

from paxiom.model_check.explore.confirmation import confirm
from paxiom.model_check.explore.rerun import shrink_violation
from paxiom.model_check.explore.result import Violation
from paxiom.model_check.explore.walks.schedule import Schedule
from paxiom.model_check.load import describe_value, recorded_name
from paxiom.model_check.model.errors import ModelError, UserError
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.options import option_values
from paxiom.model_check.model.ranges import Axis, ModelFunction, NothingToVaryError, Point, Space
from paxiom.model_check.model.unbounded import unbounded
from paxiom.model_check.protocols import MODELS
from paxiom.model_check.report.layout import WIDTH_PIPED, as_text
from paxiom.model_check.report.trace import files as trace_file
from paxiom.model_check.report.trace.format import TraceDocument
from paxiom.model_check.report.trace.recording import trace_document
from paxiom.model_check.report.trace.text import trace_lines
from paxiom.model_check.semantics.purity.hidden_state import requiring_purity
from paxiom.model_check.target import find

RUNS_PER_EXAMPLE = 20  # these runs share a model, and therefore its handler cache
MAX_SHRINKS = 50  # maximum number of configurations to test after the first failure
SEEDS = st.binary(min_size=8, max_size=8)  # integers() would favour small and special values


class Violated(AssertionError):  # noqa: N818 - named after the verdict
    """A random test found a violation. The message shows the trace."""

    def __init__(self, model: Model, violation: Violation) -> None:
        super().__init__(model, violation)
        self.model = model
        self.violation = violation
        self.path: Path | None = None  # where the counterexample is saved
        self.flags: str | None = None  # the options of the configuration, if one was drawn

    def document(self) -> TraceDocument:
        """Return the counterexample as a trace document."""
        return trace_document(self.model, self.violation, shortest=False)

    def __str__(self) -> str:
        document = self.document()
        lines = ["", as_text(trace_lines(document, WIDTH_PIPED)), ""]
        if self.flags is not None:
            lines.append(f"Configuration: {self.flags or 'the defaults'}")
        if self.path:
            lines.append(f"Saved: paxiom show {shlex.quote(str(self.path))}")
        if self.path and self.flags is not None:
            target = document.origin and document.origin.target
            words = shlex.join([str(self.path), target or "FILE.py:NAME"])
            lines.append(f"Replay: paxiom replay {words} {self.flags}")
            if not target:
                lines.append(
                    "  (NAME is a variable in FILE.py that holds what machine() was given)"
                )
        return "\n".join(lines).rstrip()


@dataclass
class RunStats:
    """Coverage statistics over all runs of one test."""

    runs: int = 0
    steps: int = 0
    moves: Counter[str] = field(default_factory=Counter)
    actions: Counter[str] = field(default_factory=Counter)  # action -> times taken
    # For each reachability property, the number of runs that satisfied it.
    reached: Counter[str] = field(default_factory=Counter)

    def add(self, schedule: Schedule) -> None:
        """Count a run."""
        self.runs += 1
        self.steps += len(schedule.steps)
        self.moves.update(schedule.moves)
        self.actions.update(step.outcome.action for step in schedule.steps)
        self.reached.update(schedule.reached)

    def share(self, name: str) -> float:
        """Return the fraction of runs that satisfied a ``reachable`` property."""
        return self.reached[name] / self.runs if self.runs else 0.0


class ExampleFailedError(Exception):
    """Tells Hypothesis that an example failed; the argument is the error to report."""


class OutOfTime(BaseException):
    """Ends a test. Hypothesis would treat an Exception as the failure of an example."""


class Machine:
    """The Hypothesis test of one model or model function; see :func:`machine`."""

    def __init__(
        self,
        source: Model | ModelFunction,
        steps: int,
        runs: int | None,
        directory: Path | None,
        *,
        bounded: bool,
    ) -> None:
        self.steps, self.directory, self.stats = steps, directory, RunStats()
        self.models = _models(source, None if bounded else steps)
        self.deadline = inf  # in CPU seconds of this process
        owner = self

        class TestCase(unittest.TestCase):
            """A test case with ``settings``, like that of a Hypothesis state machine."""

            settings = hypothesis.settings(
                max_examples=ceil(runs / RUNS_PER_EXAMPLE)
                if runs
                else hypothesis.settings().max_examples,
                deadline=None,  # an example consists of many runs
                suppress_health_check=list(HealthCheck),
            )

            def runTest(self) -> None:  # noqa: N802 - the name that unittest looks for
                owner.test(self.settings, name=self.id())

        self.TestCase: Any = TestCase

    def test(self, options: settings, *, name: str = "", seed: int | None = None) -> None:
        """Run the test; raise Violated if it fails.

        ``name`` is part of the test's key in the example database.
        """
        space = self.models if isinstance(self.models, Space) else None
        # The outcomes of the first failing example and of those tested after it.
        tested: dict[tuple[bytes, Point], Exception | None] = {}
        seeds: set[bytes] = set()

        def example(seed: bytes, point: Point) -> None:
            if seed in seeds and not tested:
                reject()  # a mutation of an earlier example would repeat most of its runs
            seeds.add(seed)
            if (seed, point) in tested:
                error = tested[seed, point]
            elif tested and (seed != next(iter(tested))[0] or len(tested) > MAX_SHRINKS):
                return  # another seed is no simpler, so only the configuration shrinks
            elif (error := self._example(seed, point)) or tested:
                tested[seed, point] = error
            if error:
                raise ExampleFailedError(error)

        # Like the pytest plugin of Hypothesis, give tests with the same source different keys.
        vars(example)["_hypothesis_internal_add_digest"] = f"{name} {_name(self.models)}".encode()
        phases = [each for each in options.phases if each is not Phase.explain]
        test = given(SEEDS, st.tuples(*map(_indexes, space.axes if space else ())))(example)
        test = settings(options, phases=phases, report_multiple_bugs=False)(test)
        try:
            (test if seed is None else hypothesis.seed(seed)(test))()
        except ExampleFailedError as failure:
            (error,) = failure.args
            if isinstance(error, Violated):
                self._finish(error, name, shrink=Phase.shrink in phases)
            raise error from None

    def _example(self, seed: bytes, point: Point) -> Violated | ModelError | None:
        """Execute the runs of one example, and return the first error."""
        model = self._model(point)
        rng, reached = Random(seed), set[str]()  # noqa: S311 - no secrets
        try:
            with requiring_purity(model):
                for _ in range(RUNS_PER_EXAMPLE):
                    if time.process_time() > self.deadline:
                        raise OutOfTime
                    schedule = Schedule(model, Random(rng.random()), self.steps)  # noqa: S311
                    self.stats.add(schedule)
                    reached |= schedule.reached
                    if schedule.violation:
                        violated = Violated(model, schedule.violation)
                        if isinstance(self.models, Space):
                            violated.flags = self.models.flags(point)
                        return violated
        except ModelError as error:
            return error
        for name in sorted(reached):
            event(f"reached: {name}")
        return None

    def _model(self, point: Point) -> Model:
        """Return a fresh model for a configuration. Its caches start empty, which bounds memory."""
        if isinstance(self.models, Model):
            return replace(self.models)
        model = self.models.model(point) or reject()
        options = option_values(self.models.setting(point))
        return replace(model, _origin={"target": _target(self.models.function), "options": options})

    def _finish(self, failure: Violated, test: str, *, shrink: bool) -> None:
        """Shrink the trace of the final failure, and save it under a name unique to ``test``."""
        if shrink:
            failure.violation = shrink_violation(failure.model, failure.violation)
        confirm(failure.model, failure.violation)
        if self.directory:
            stem = trace_file.file_stem(failure.model.name, f"{test} {_name(self.models)}")
            failure.path = self.directory / f"{stem}.json"
            self.directory.mkdir(parents=True, exist_ok=True)
            trace_file.save(failure.document(), failure.path)


def _models(source: Model | ModelFunction, steps: int | None) -> Model | Space:
    """Return the configurations of ``source``, or its only model.

    If ``steps`` is given, lift that model's bounds for runs of that length.
    """
    model: object = source
    if callable(source):
        with suppress(NothingToVaryError):
            return Space(source)
        model = source()
    if not isinstance(model, Model):
        raise UserError(f"expected a Model or a function that returns one: {describe_value(model)}")
    # A refinement check keeps its bounds, because they fix the spec's finite domains.
    is_refined = model.unrefined() is not model
    return model if steps is None or is_refined else unbounded(model, steps)


def _indexes(axis: Axis) -> st.SearchStrategy[int]:
    """Draw the index of a value of ``axis``.

    Favour large values if the axis is ordered, and the values listed first if it is not.
    """
    count = len(axis.settings)
    choices = [
        index
        for index in sorted(range(count), key=lambda index: len(axis.smaller(index)))
        for _ in range(index + 1 if axis.is_ordered else ceil(16 / 2**index))
    ]
    return st.sampled_from(choices)


def _name(models: Model | Space) -> str:
    """Return a name that is the same in every session."""
    if isinstance(models, Model):
        return f"{models.name} {models.protocol_name} {len(models.nodes)}"
    return re.sub(r" at 0x\w+", "", repr(models.function))


def _target(function: ModelFunction) -> str | None:
    """Return the name of ``function`` on the command line, if it is known to have one."""
    if not inspect.isfunction(function) or not function.__qualname__.isidentifier():
        return None
    name = function.__name__.replace("_", "-")
    if name in MODELS and find(name).source is function:
        return name
    return recorded_name(f"{inspect.getfile(function)}:{function.__name__}")


def machine(
    model: Model | ModelFunction,
    *,
    steps: int = 100,
    runs: int | None = None,
    bounded: bool = False,
    directory: Path | str | None = ".paxiom",
) -> Machine:
    """Return a Hypothesis test of ``model`` on random behaviours.

    Use it for models that are too large to check exhaustively. A passing test is not a proof.
    Hypothesis saves a failure in its example database, and replays it first in the next test
    session.

    Args:
        model: A model, or a function that returns one. Each example draws a configuration from the
            function's ranges (see :class:`~paxiom.Vary`). A function without ranges is called with
            its defaults.
        steps: The maximum number of steps in a run.
        runs: The number of runs, rounded up to whole examples of 20 runs. By default, there are
            ``max_examples`` examples, as set by the Hypothesis profile.
        bounded: Keep the model's bounds. By default, the state constraints and the network capacity
            are lifted, as are the limits on requests, message loss and crash-recovery faults.
            The bounds are always kept in a refinement check, and in a configuration drawn from
            ranges.
        directory: Where to save a counterexample; None to save nothing.

    Returns:
        An object whose ``TestCase`` pytest and unittest can collect. To change the Hypothesis
        settings, assign to ``TestCase.settings``. The test raises ModelError if the model has
        temporal properties.

    Example:
        >>> from paxiom.protocols import paxos
        >>> from paxiom.testing import machine
        >>> TestPaxos = machine(paxos, steps=20, runs=40).TestCase
        >>> TestPaxos().runTest()

    """
    path = None if directory is None else Path(directory)
    return Machine(model, steps, runs, path, bounded=bounded)


def run(
    model: Model | ModelFunction,
    *,
    runs: int = 100,
    seed: int | None = None,
    cpu_seconds: float | None = None,
    **options: Any,
) -> RunStats:
    """Test ``model`` on random behaviours and return their statistics, or raise Violated.

    ``options`` are those of :func:`machine`, but a counterexample is saved only if ``directory`` is
    given. A ``seed`` reproduces the runs if the same modules are imported: Hypothesis also draws
    constants that it finds in code outside site-packages.

    ``cpu_seconds`` is for benchmarks: the test ends after that time, and does not shrink a failure.
    """
    options.setdefault("directory", None)
    made = machine(model, runs=runs, **options)
    phases = [Phase.generate, Phase.shrink]
    if cpu_seconds is not None:
        made.deadline, phases = time.process_time() + cpu_seconds, [Phase.generate]
    with suppress(OutOfTime):
        made.test(settings(made.TestCase.settings, database=None, phases=phases), seed=seed)
    return made.stats
