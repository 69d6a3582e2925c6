"""A trial is the search or the random walks of one row. Workers run trials concurrently."""

from _thread import interrupt_main
from collections.abc import Callable, Collection, Iterator, Sequence
from concurrent.futures import FIRST_COMPLETED, Future, wait
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

import msgspec

from paxiom.model_check.explore.check import search, search_then_fair_runs
from paxiom.model_check.explore.limits import Limit, Reason
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.progress import Progress, ProgressCallback
from paxiom.model_check.explore.rerun import Counterexample, Rerun, rerun, start_of, steps_of
from paxiom.model_check.explore.result import Result
from paxiom.model_check.explore.walks.simulate import simulate
from paxiom.model_check.explore.watch import REPORT_SECONDS, Watch
from paxiom.model_check.explore.workers import require_ray
from paxiom.model_check.explore.workers.loading import NotSentError, Parcel
from paxiom.model_check.explore.workers.processes import (
    in_worker,
    local_tasks,
    spare_memory,
    starting_workers,
)
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.selection import Selection
from paxiom.model_check.parameters.options import instantiate
from paxiom.model_check.parameters.ranges import ModelFunction, Setting
from paxiom.model_check.semantics.adapter import adapters

NOT_REPLAYED = Reason("a counterexample has yet to be replayed")
OUT_OF_WORK = Limit("reached its share of the work")

Explore = Callable[[Model], Result]


@dataclass(frozen=True, slots=True)
class Configuration:
    """What a worker needs to build and explore one model."""

    function: ModelFunction
    setting: Setting
    selection: Selection
    walks: int = 0  # if positive, the model is sampled and not exhausted
    work: int = 0  # if positive, a limit in the unit of ``Walk.work``
    has_fair_runs: bool = False  # whether they follow a search that does not end
    has_side_walks: bool = False  # whether a large search takes them, if the options allow that

    def model(self) -> Model:
        """Build the model, which is known to be valid."""
        return self.selection.applied_to(instantiate(self.function, self.setting))


@dataclass(frozen=True, slots=True)
class Trial:
    """The exploration of the configuration at a position, on one thread."""

    position: int
    options: Options


@dataclass(frozen=True, slots=True)
class TrialOutcome:
    """The result of a trial. It contains no value of the user's model, so any process can load it.

    Attributes:
        result: The result, without its traces.
        counterexample: The violation, if any.
        undecided: Given the model, replays the undecided run or the trace that leaves the bounds.
    """

    result: Result
    counterexample: Counterexample | None
    undecided: Callable[[Model], Rerun] | None = None


# A worker returns an outcome, or leaves the trial to its caller, with the text of any error.
Reply = TrialOutcome | str


@dataclass(frozen=True, slots=True)
class Runner:
    """Runs trials; ``run`` is given an explorer and its model."""

    configurations: Sequence[Configuration]
    run: Callable[[Explore, Model], Result]

    def result(
        self, trial: Trial, model: Model, on_progress: ProgressCallback | None = None
    ) -> Result:
        """Run a trial on the model of its configuration."""
        configuration = self.configurations[trial.position]
        work = configuration.work
        options = replace(
            trial.options,
            on_progress=on_progress,
            side_walks=trial.options.side_walks and configuration.has_side_walks,
            plain_first=trial.options.plain_first and not work,  # it takes longer than a share
        ).started()
        explore: Callable[..., Result]
        if configuration.walks:
            explore = partial(simulate, walks=configuration.walks, max_work=work or None)
        else:
            explore = search_then_fair_runs if configuration.has_fair_runs else search
            if work:
                options = replace(
                    options, on_work=lambda done: OUT_OF_WORK if done > work else None
                )
        return self.run(partial(explore, options=options), model)

    def outcome(self, trial: Trial, on_progress: ProgressCallback | None = None) -> TrialOutcome:
        """Run a trial, and return its outcome."""
        model = self.configurations[trial.position].model()
        result = self.result(trial, model, on_progress)
        liveness = replace(result.liveness, exit=None) if result.liveness else None
        replay = None
        trace = result.undecided_trace
        if trace is not None:
            start = start_of(model, trace)
            replay = partial(rerun, schedule=steps_of(trace), gst=trace.gst, start=start)
        counterexample = None
        if result.violation:
            counterexample = Counterexample.of(model, result.violation)
            result = replace(result, stopped=NOT_REPLAYED)
        without_traces = replace(result, violation=None, liveness=liveness, undecided=None)
        return TrialOutcome(without_traces, counterexample, replay)


def wait_for_some(running: Collection[Future[Reply]]) -> list[Future[Reply]]:
    """Wait briefly, and return the trials that have ended. Those whose worker died come last."""
    done = wait(running, REPORT_SECONDS, FIRST_COMPLETED).done
    in_order = [future for future in running if future in done]
    return sorted(in_order, key=lambda future: future.exception() is not None)


@dataclass(frozen=True, slots=True)
class Workers:
    """Processes that run trials.

    Attributes:
        max_memory: The limit of each process, in bytes.
        interrupt: Asks the trials to stop as after Ctrl-C. The workers on Ray cannot be asked.
        notices: Returns all notices that the trials have given so far.
    """

    count: int
    max_memory: int | None
    submit: Callable[[Trial], Future[Reply]]
    interrupt: Callable[[], None] = lambda: None
    notices: Callable[[], list[Progress]] = list


@contextmanager
def no_workers(max_memory: int | None) -> Iterator[Workers]:
    """Yield one worker that leaves every trial to its caller."""

    def submit(_trial: Trial) -> Future[Reply]:
        future = Future[Reply]()
        future.set_result("")
        return future

    yield Workers(1, max_memory, submit)


@contextmanager
def local_workers(runner: Runner, count: int, watch: Watch) -> Iterator[Workers]:
    """Start ``count`` processes, which share the limit on memory with this process."""
    first = runner.configurations[0]
    parcel = Parcel.of(runner, importing=first.function if adapters(first.model()) else None)
    with ExitStack() as stack:
        with starting_workers():
            directory = stack.enter_context(TemporaryDirectory())
            flag = Path(directory, "interrupted")
            notices = Path(directory, "notices")
            notices.touch()
        submit = stack.enter_context(local_tasks(_run_locally, count, watch))
        yield Workers(
            count,
            spare_memory(watch) // count,
            partial(submit, parcel, flag, notices),
            flag.touch,
            partial(_read_notices, notices),
        )


def _read_notices(path: Path) -> list[Progress]:
    *lines, _unfinished = path.read_bytes().split(b"\n")  # a worker may be writing
    return [msgspec.json.decode(line, type=Progress) for line in lines]


@contextmanager
def ray_workers(runner: Runner, address: str, max_memory: int | None) -> Iterator[Workers]:
    """Use every core of a Ray cluster; ``max_memory`` is the limit for each machine."""
    require_ray()
    from paxiom.model_check.explore.workers import ray_cluster  # noqa: PLC0415 - an extra

    parcel = Parcel.of(runner)
    with ray_cluster.tasks(run_pickled, address or None) as (cores, submit):
        per_worker = max_memory // max(cores) if max_memory else None
        yield Workers(sum(cores), per_worker, partial(submit, parcel))


class _NotCompiledError(NotSentError):
    """A trial needs a part of the kernel that is not cached. This has no text for the user."""


def _run_locally(parcel: Parcel, flag: Path, notices: Path, trial: Trial) -> Reply:
    """Run a trial in a local worker, which acts as after Ctrl-C once the file ``flag`` exists."""
    is_interrupted = False

    def on_progress(progress: Progress) -> None:
        nonlocal is_interrupted
        if progress.phase == "compiling":  # the parent compiles once for all workers, and says so
            raise _NotCompiledError
        if progress.notice:
            with notices.open("ab") as file:
                file.write(msgspec.json.encode(progress) + b"\n")
        if not is_interrupted and flag.exists():
            is_interrupted = True
            interrupt_main()

    return run_pickled(parcel, trial, on_progress)


def run_pickled(parcel: Parcel, trial: Trial, on_progress: ProgressCallback | None = None) -> Reply:
    """Run a trial in a worker.

    After an exception, the caller repeats the trial itself, to get the error with its traceback.
    """
    try:
        with in_worker(), parcel.opened() as runner:
            outcome: TrialOutcome = runner.outcome(trial, on_progress)
    except NotSentError as error:
        return str(error)
    return outcome
