"""Stateful testing with Hypothesis: many configurations, long runs, many faults.

Most steps come from a :mod:`~paxiom.model_check.explore.walks.schedule`, for which Hypothesis draws
only a seed. Drawing a step costs more than taking it, and single steps find few bugs.

Hypothesis lets no rule run before all others or after all others, so a machine uses the context of
its example (``hypothesis.control``) to draw its configuration and to report a failure, and the
collector of statistics to learn that the test is over.
"""

import os
import shlex
import sys
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from random import Random
from typing import Any, ClassVar
from warnings import warn
from weakref import WeakKeyDictionary

from hypothesis import Phase, event, reject, settings
from hypothesis import strategies as st
from hypothesis.control import cleanup, current_build_context
from hypothesis.errors import DeadlineExceeded, StopTest, UnsatisfiedAssumption
from hypothesis.stateful import RuleBasedStateMachine, precondition, rule
from hypothesis.statistics import collector

from paxiom.model_check.explore.diagnostics.confirmation import confirm
from paxiom.model_check.explore.rerun import require_pure_steps, shrink_violation
from paxiom.model_check.explore.walks.fair import Evidence, FairRuns, require_sampled
from paxiom.model_check.explore.walks.schedule import Schedule
from paxiom.model_check.load import name_of_model, recorded_name
from paxiom.model_check.model.errors import ModelCheckWarning, ModelError, UserError
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.options import omitted, option_values
from paxiom.model_check.model.ranges import NothingToVaryError, Point, Space
from paxiom.model_check.model.unbounded import unbounded
from paxiom.model_check.report.layout import WIDTH_PIPED, as_text
from paxiom.model_check.report.trace import files
from paxiom.model_check.report.trace.format import TraceDocument
from paxiom.model_check.report.trace.recording import behaviour_document, trace_document
from paxiom.model_check.report.trace.text import trace_lines
from paxiom.model_check.run import EnabledStep, Run, Violated
from paxiom.model_check.semantics.cursor import Cursor
from paxiom.model_check.semantics.declarations import Deliver
from paxiom.model_check.semantics.global_state import Transition, satisfied
from paxiom.model_check.semantics.outcomes import all_boots
from paxiom.model_check.target import Target
from paxiom.model_check.testing.pool import Kept, Pool
from paxiom.model_check.testing.saving import not_saved_note, save_trace, saved_note
from paxiom.spec.property import Kind

__tracebackhide__ = True  # pytest shows no frame of this module

BRANCHES = 20  # for each call of the rule
MAX_BRANCHINGS = 3  # calls of that rule in one example
MAX_BURST = 30
SEEDS = st.binary(min_size=3, max_size=3).map(int.from_bytes)  # integers() favours small values


@dataclass
class _Test:
    """What the examples of one execution of a test share.

    It saves work, but an example that is repeated must still have the same outcome.
    """

    models: Model | Space
    seen: set[int] = field(default_factory=set)
    bursts: dict[int, set[tuple[int, int]]] = field(default_factory=dict)  # seed -> start, length
    blamed: set[int] | None = None  # None until an example fails
    is_violated: bool = False  # the first failure was that of one of the model's properties
    evidence: Evidence = field(default_factory=Evidence)
    pool: Pool = field(default_factory=Pool)
    goals: dict[str, bool] = field(default_factory=dict)  # whether each has been reached
    impurity: ModelError | None = None
    model: Model | None = None  # of the last example

    @contextmanager
    def noting_impurity(self) -> Iterator[None]:
        """Keep a ModelError for the end of the test, since its example would not repeat it."""
        try:
            yield
        except ModelError as error:
            self.impurity = self.impurity or error

    def conclude(self, directory: Path | str | None) -> None:
        """After the last example, repeat the calls of all, and say what they have not shown."""
        if self.impurity:
            raise self.impurity
        if self.blamed is not None or self.model is None:
            return
        self.pool.trim(is_final=True)
        advice = "run more or longer examples, or raise the bounds"
        doubts = [f"no example reached {x!r}: {advice}" for x in self.goals if not self.goals[x]]
        doubt, run = self.evidence.doubt(self.model)
        if run and directory is not None:
            require_pure_steps(run.model, run.trace)
            _, note = _try_to_save(run.model, behaviour_document(run.model, run.trace), directory)
            doubt = f"{doubt}. {note}"
        if doubt and self.evidence.runs:
            doubts.append(doubt)
        for doubt in doubts:
            warn(f"{self.model.name}: {doubt}", ModelCheckWarning, stacklevel=1)

    def reach(self, names: Iterable[str]) -> None:
        """Record ``reachable`` properties that a state has satisfied."""
        for name in sorted(names):
            self.goals[name] = True
            event(f"reached: {name}")

    def may_burst(self, seed: int, start: int, length: int) -> bool:
        """After a failure, allow no new seed; and no new burst, if paxiom shrinks the trace."""
        if self.blamed is None:
            self.bursts.setdefault(seed, set()).add((start, length))
        return (
            (start, length) in self.bursts.get(seed, ())
            if self.is_violated
            else seed in self.bursts
        )

    def may_branch(self, seed: int) -> bool:
        """Try a seed once, since most examples are mutations of earlier ones.

        After a failure, try only the seeds to blame. They were new, so no example has skipped them.
        """
        is_new = seed not in self.seen
        self.seen.add(seed)
        return is_new if self.blamed is None else seed in self.blamed


_tests = WeakKeyDictionary[object, _Test]()


class _WatchedRun(Run):
    """A run that calls ``watch`` with itself after each step."""

    watch: Callable[[Run], None] | None = None
    skipped = ""  # about the last delivery that a bound has prevented
    _shares_caches = True  # the pool keeps them between examples, and checks them

    def _move(self, cursor: Cursor) -> None:
        super()._move(cursor)
        if self.watch:
            self.watch(self)

    def _exceed(self, step: Transition) -> None:
        if not isinstance(step.event, Deliver):
            super()._exceed(step)
        self.skipped = f"a delivery was left out, since it exceeds the bound {step.pruned_by!r}"
        event(self.skipped)


class ProtocolMachine(RuleBasedStateMachine):
    """A Hypothesis state machine that tests a model on random behaviours. Passing is no proof.

    Subclass it, set ``model``, and add any rules, invariants and bundles. Each example extends one
    behaviour, :attr:`run`. The model's properties and your invariants are checked after each of its
    steps, also within a rule. To turn off a built-in rule, set its name to None.

    With temporal properties or GST, each example ends with a fair run, as in
    :func:`~paxiom.simulate`. Your rules and invariants do not see its steps.

    A failure shows the trace, and a command that replays it. After the last example, there is a
    warning for each ``reachable`` property that none has satisfied, and one with a saved trace if a
    fair run ended undecided with a property pending.

    Attributes:
        model: A model, or a function that returns one. Each example draws a configuration from the
            function's ranges (see :class:`~paxiom.Vary`), or calls it with its defaults if it has
            none.
        max_steps: The built-in rules extend no behaviour beyond this many steps.
        bounded: If false, lift the model's bounds and limits, as for :class:`~paxiom.Run`. A
            refinement check keeps them even then, since they size its spec.
        directory: Where to save the trace of a failure; None to save nothing.
        configuration: The options that this example drew, as on the command line.

    Example:
        >>> from hypothesis import settings
        >>> from paxiom.protocols import paxos
        >>> from paxiom.testing import ProtocolMachine
        >>> @settings(max_examples=10, deadline=None, derandomize=True)
        ... class PaxosMachine(ProtocolMachine):
        ...     model = paxos(ballots=1)
        >>> TestPaxos = PaxosMachine.TestCase
        >>> TestPaxos().runTest()
    """

    model: ClassVar[Any] = None
    max_steps: ClassVar[int] = 100
    bounded: ClassVar[bool] = True
    directory: ClassVar[Path | str | None] = ".paxiom"

    def __init__(self) -> None:
        super().__init__()
        context = current_build_context()
        key = getattr(context, "wrapped_test", context)  # an older Hypothesis is merely slower
        if key not in _tests:
            _tests[key] = _Test(_models(type(self)))
            _after_last_example(partial(_tests[key].conclude, self.directory))
        self.__test = _tests[key]
        self.__is_initialized = False
        self.__branchings = 0
        self.__tried: set[int] = set()  # the seeds of those that were not skipped
        self.__culprits: set[int] = set()
        self.configuration = ""
        self.__phases = settings().phases
        self.__kept = kept = self.__draw_model(context.data.draw)
        self.__model = self.__test.model = model = kept.model
        require_sampled(model)
        for prop in model.all_properties:
            if prop.kind is Kind.REACHABLE:
                self.__test.goals.setdefault(prop.name, False)
        if model.has_liveness:  # a subclass's teardown need not call the base method
            seed = context.data.draw(SEEDS)
            teardown = self.teardown
            vars(self)["teardown"] = partial(self.__end_fairly, seed, teardown, sys.exception())
        purity = ExitStack()
        purity.enter_context(kept.requiring_purity())
        cleanup(partial(self.__finish, purity, sys.exception(), is_final=context.is_final))
        start: dict[str, int] = {}
        for node in model.nodes:
            if numbers := [x.alternative.number for x in all_boots(model, node) if x.alternative]:
                start[node] = context.data.draw(st.sampled_from(numbers))
        self.__run = _WatchedRun(model, start=start)
        self.__run.watch = self.__check
        self.__look_for_goals(self.__run)

    @property
    def run(self) -> Run:
        """The behaviour of this example. It only grows."""
        return self.__run

    def _can_step(self) -> bool:
        steps = self.run._cursor.steps()
        return len(self.run) < self.max_steps and any(not each.pruned_by for each in steps)

    @precondition(_can_step)
    @rule(step=st.runner().flatmap(lambda machine: st.sampled_from(machine.run.enabled)))
    def step(self, step: EnabledStep) -> None:
        """Take one enabled step."""
        self.run.take(step)

    @rule(seed=SEEDS, steps=st.integers(1, MAX_BURST))
    def burst(self, seed: int, steps: int) -> None:
        """Take up to ``steps`` random steps, with partitions and long delays; none after GST."""
        run = self.run
        length = min(steps, self.max_steps - len(self.run))
        if length <= 0 or run._cursor.synchronous:
            return
        if not self.__test.may_burst(seed, len(run), length):
            reject()
        schedule = Schedule(run._cursor, Random(seed), length)  # noqa: S311 - no secrets
        for cursor in schedule:
            run._cursor = cursor  # the schedule checks the properties, faster than the run would
            run._fail(schedule.violation if cursor is schedule.cursor else None)  # noqa: SLF001
            self.__check(run)
        self.__test.reach(schedule.reached)

    @rule(seed=SEEDS)
    def branch(self, seed: int) -> None:
        """Try 20 other behaviours, each of which shares some of its first steps with :attr:`run`.

        They check only the model's properties. Your rules and invariants never see them, because
        any state that those keep could not be rewound. Only the first three calls in an example do
        anything.
        """
        self.__branchings += 1
        is_due = self.__branchings <= MAX_BRANCHINGS and seed not in self.__tried
        if not (is_due and self.__test.may_branch(seed)):
            return
        self.__tried.add(seed)
        for number in range(BRANCHES):
            rng = Random(seed * BRANCHES + number)  # noqa: S311 - no secrets
            shared = int(max(0, rng.uniform(-1, 1)) * (len(self.run) + 1))  # none in half of them
            start = self.run.fork(shared)._cursor if shared else self.__model
            self.__culprits = {seed}
            if isinstance(start, Cursor) and start.synchronous:  # a schedule is asynchronous
                cursors = [start]
            else:
                schedule = Schedule(start, rng, max(0, self.max_steps - shared))
                cursors = [schedule.cursor, *schedule]
                self.__test.reach(schedule.reached)
                self.run._fail(schedule.violation)  # noqa: SLF001
            self.__continue_fairly(rng.choice(cursors), rng)
            self.__culprits = set()

    def __continue_fairly(self, cursor: Cursor, rng: Random) -> None:
        """Raise Violated if a fair run from ``cursor`` violates a property."""
        model = self.__model
        test = self.__test
        if not model.has_liveness or cursor.has_raised:
            return
        fair = FairRuns(model)
        for run in fair.continuing(cursor, rng):
            if run.violation:
                raise Violated(model, run.violation)
            event(f"fair run: {'decided' if run.is_decided else 'undecided'}")
            test.evidence.add(run)
        test.reach(fair.reached)

    def check_invariants(self, *args: Any, **kwargs: Any) -> None:
        """Hypothesis calls this between rules.

        :meta private:
        """
        self.__is_initialized = not self._initialize_rules_to_run
        self.__watch_variables()
        super().check_invariants(*args, **kwargs)

    def __watch_variables(self) -> None:
        with self.__test.noting_impurity():
            self.__test.pool.watch(self.__kept)

    def __check(self, run: Run) -> None:
        """Check the invariants after a step, unless a fork took it."""
        self.__watch_variables()
        self.__look_for_goals(run)
        if run is not self.run:
            return
        for each in self.invariants:
            is_due = self.__is_initialized or each.check_during_init
            if is_due and all(condition(self) for condition in each.preconditions):
                each.function(self)

    def __look_for_goals(self, run: Run) -> None:
        phase = run._cursor.synchronous or run._cursor
        goals = self.__test.goals
        sought = (x for x in phase.model.properties if not goals.get(x.name, True))
        self.__test.reach(x.name for x in sought if satisfied(phase.model, phase.state, x))

    def __draw_model(self, draw: Callable[[st.SearchStrategy[int]], int]) -> Kept:
        models = self.__test.models
        point = tuple[int, ...]()
        if isinstance(models, Space):
            point = tuple(draw(st.sampled_from(indexes)) for indexes in models.samples)
            self.configuration = models.flags(point)
        return self.__test.pool.get(self.configuration, partial(self.__build_model, point))

    def __build_model(self, point: Point) -> Model:
        model = self.__test.models
        origin = dict[str, Any]()
        if isinstance(space := model, Space):
            model = space.model(point) or reject()
            setting = space.setting(point)
            origin["options"] = option_values(setting)
            origin["defaults"] = omitted(space.function, setting)
        assert isinstance(model, Model)
        name = _name_of_model(type(self))
        model = replace(model, _origin={"target": name and recorded_name(name), **origin})
        is_refined = model.unrefined() is not model  # its bounds fix the spec's finite domains
        return model if self.bounded or is_refined else unbounded(model, self.max_steps)

    def __finish(self, purity: ExitStack, outer: BaseException | None, *, is_final: bool) -> None:
        """End an example. ``outer`` is any exception that was being handled when it began."""
        error = None if sys.exception() is outer else sys.exception()
        test = self.__test
        is_discarded = isinstance(error, StopTest | UnsatisfiedAssumption)
        with test.noting_impurity():
            if error and not is_discarded:
                purity.__exit__(*sys.exc_info())
            else:
                with purity:
                    test.pool.watch(self.__kept)
                test.pool.trim()
        if is_discarded:
            return
        if error and test.blamed is None:
            test.blamed = self.__culprits
            test.is_violated = isinstance(error, Violated)
        if test.impurity and is_final:
            raise test.impurity
        if isinstance(error, Violated):
            confirm(error.model, error.violation)
        if error and is_final:
            self.__explain(error)

    def __end_fairly(
        self, seed: int, teardown: Callable[[], None], outer: BaseException | None
    ) -> None:
        """Continue an example that has passed by a fair run, and then tear it down."""
        try:
            if sys.exception() is outer:
                self.__continue_fairly(self.run._cursor, Random(seed))  # noqa: S311
        finally:
            teardown()

    def __explain(self, error: BaseException) -> None:
        """Add the trace to an error, with the commands that show and replay it."""
        model = self.__model
        lines = []
        replay = "Replay"
        if isinstance(self.__test.models, Space):
            lines.append(f"Configuration: {self.configuration or 'the defaults'}")
        if isinstance(error, Violated) and error.model is model:
            if Phase.shrink in self.__phases:
                error.violation = shrink_violation(model, error.violation)
                confirm(model, error.violation)
            require_pure_steps(model, error.violation.trace, error.violation.name)
            document = trace_document(model, error.violation, shortest=False)
        elif isinstance(error, DeadlineExceeded):
            document = None
            lines.append(
                "No property failed, but a burst of steps was slow: use @settings(deadline=None)."
            )
        elif isinstance(error, ModelError) or not hasattr(self, "run"):
            document = None
        else:
            require_pure_steps(model, self.run._cursor.trace)
            document = behaviour_document(model, self.run._cursor.trace)
            lines.insert(0, as_text(trace_lines(document, WIDTH_PIPED)))
            replay = "Replay, without this test's own checks"
            if self.__run.skipped:
                lines.append(f"Note: {self.__run.skipped}.")
        if document and self.directory is not None:
            path, note = _try_to_save(model, document, self.directory)
            lines.append(note)
            if path:
                lines.append(self.__replay_note(path, replay))
        error.add_note("\n".join(["", *lines, ""]))

    def __replay_note(self, path: Path, label: str) -> str:
        name = _name_of_model(type(self))
        if not name:
            return "For a replay command, define the machine at the top level of a file."
        words = shlex.join([str(path), name])
        return f"{label}: paxiom replay {words} {self.configuration}".rstrip()


def _try_to_save(
    model: Model, document: TraceDocument, directory: Path | str
) -> tuple[Path | None, str]:
    """Save a trace. Return its file, if that could be written, and a note for the user."""
    path = Path(directory, f"{files.file_stem(model.name, files.dumps(document))}.json")
    try:
        save_trace(document, path)
    except OSError as error:
        return None, not_saved_note(error)
    return path, saved_note(path)


def _after_last_example(function: Callable[[], None]) -> None:
    """Call a function when Hypothesis reports the statistics of the running test."""
    hook: Any = collector
    report = hook.value

    def conclude(statistics: Any) -> None:
        hook.value = report
        if report:
            report(statistics)
        function()

    hook.value = conclude


def _models(machine: type[ProtocolMachine]) -> Model | Space:
    """Return the configurations of a machine's model, or its only one."""
    if machine.model is None:
        raise UserError(
            f"{machine.__name__} has no model: in the body of the class, set `model` to a Model or "
            "to a function that returns one"
        )
    target = Target.of(machine.model)
    with suppress(NothingToVaryError):
        return target.source if isinstance(target.source, Model) else Space(target.source)
    return target.model()


def _name_of_model(machine: type[ProtocolMachine]) -> str | None:
    """Return the name of a machine's model on the command line, if it has one."""
    model = machine.model
    if name := name_of_model(model):
        return name
    for owner in (each for each in machine.__mro__ if getattr(each, "model", None) is model):
        file = getattr(sys.modules.get(owner.__module__), "__file__", None)
        if file and "<" not in owner.__qualname__:
            return f"{os.path.relpath(file)}:{owner.__qualname__}.model"
    return None
