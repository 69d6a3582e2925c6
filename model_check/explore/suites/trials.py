"""A trial is one search or simulation of one configuration. Workers run trials concurrently."""

import sys
from _thread import interrupt_main
from collections.abc import Callable, Collection, Iterator
from concurrent.futures import FIRST_COMPLETED, Future, wait
from contextlib import AbstractContextManager, contextmanager, redirect_stdout
from dataclasses import dataclass, replace
from enum import Enum, auto
from functools import partial
from operator import call
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Protocol

from paxiom.model_check.explore.clock import counting_cpu, now
from paxiom.model_check.explore.distributed.loading import Parcel
from paxiom.model_check.explore.distributed.processes import local_tasks, spare_memory
from paxiom.model_check.explore.limits import POLL_SECONDS, Reason, ResourceLimits
from paxiom.model_check.explore.progress import Progress, ProgressCallback
from paxiom.model_check.explore.rerun import Counterexample, Rerun, rerun, start_of, steps_of
from paxiom.model_check.explore.result import Result, gravest
from paxiom.model_check.explore.walks.fair import sampled_part
from paxiom.model_check.explore.walks.result import Walks
from paxiom.model_check.explore.walks.simulate import FAULT_ONE_IN, simulate
from paxiom.model_check.explore.walks.weighted import weighted_walks
from paxiom.model_check.model.errors import UserError
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.packages import require
from paxiom.model_check.model.ranges import ModelFunction, Point
from paxiom.model_check.semantics.adapter import adapters
from paxiom.model_check.semantics.purity.calls import describe_error

WALK_STEPS = 100
NOT_REPLAYED = Reason("a counterexample has yet to be replayed")


class Method(Enum):
    """How a trial explores its configuration."""

    SEARCH = auto()  # exhaustive
    MIXED = auto()  # the walks of ``simulate``, most of which are in phases
    SIMULATION = auto()  # uniform random walks; fast once the handlers' results are cached
    SWARM = auto()  # weighted random walks, and fair runs; far slower, but they reach deeper states


@dataclass(frozen=True, slots=True)
class Trial:
    """One exploration of a configuration by one method."""

    point: Point
    limits: ResourceLimits
    method: Method = Method.SEARCH
    seed: int = 0
    walks: int = sys.maxsize


@dataclass(frozen=True, slots=True)
class TrialOutcome:
    """The result of a trial. It contains no value of the user's model, so any process can load it.

    Attributes:
        result: The result, without its traces.
        seconds: The time on the runner's clock, excluding compilation. A sweep counts CPU time.
        counterexample: The violation, if any.
        undecided: Given the model, replays the undecided run or the trace that leaves the bounds.
    """

    result: Result
    seconds: float
    counterexample: Counterexample | None
    undecided: Callable[[Model], Rerun] | None = None


# A worker returns an outcome, the text of its error, or None to leave the trial to its caller.
Reply = TrialOutcome | str | None


class Configurations(Protocol):
    """The configurations of a sweep or of a suite."""

    @property
    def function(self) -> ModelFunction:
        """The model function."""

    @property
    def origin(self) -> Point:
        """The first configuration."""

    def model(self, point: Point) -> Model | None:
        """Build the model of a configuration; return None if the configuration is invalid."""

    def valid_model(self, point: Point) -> Model:
        """Build the model of a configuration that is known to be valid."""


@dataclass(frozen=True, slots=True)
class Runner:
    """Runs trials; ``search`` is ``paxiom.check`` with the user's options."""

    space: Configurations
    search: Callable[..., Result]
    run_walks: Callable[..., Result] = call  # receives a function of random walks and its arguments
    clock: Callable[[], AbstractContextManager[None]] = counting_cpu  # of the time limits

    def result(self, trial: Trial, on_progress: ProgressCallback | None = None) -> Result:
        """Run a trial on one thread."""
        model = self.space.valid_model(trial.point)
        limits = {name: limit for name, limit in vars(trial.limits).items() if limit is not None}
        if trial.method is Method.SEARCH:
            return self.search(model, workers=1, on_progress=on_progress, **limits)
        if trial.method is Method.MIXED:
            options = {"walks": trial.walks, "seed": trial.seed, **limits}
            return self.run_walks(simulate, model, workers=1, on_progress=on_progress, **options)
        model = sampled_part(model)
        if trial.method is Method.SWARM or model.has_liveness:
            walks = Walks(walks=sys.maxsize, depth=WALK_STEPS, seed=trial.seed, **limits)
            return self.run_walks(weighted_walks, model, walks, on_progress)
        return self.run_walks(
            simulate,
            model,
            walks=sys.maxsize,
            depth=WALK_STEPS // 2,
            seed=trial.seed,
            fault_one_in=FAULT_ONE_IN,
            workers=1,
            on_progress=on_progress,
            **limits,
        )

    def outcome(self, trial: Trial, on_progress: ProgressCallback | None = None) -> TrialOutcome:
        """Run a trial, and return its outcome."""
        with self.clock():
            start_time = now()
            result = self.result(trial, on_progress)
            seconds = now() - start_time - result.compile_seconds
        liveness = replace(result.liveness, exit=None) if result.liveness else None
        replay = None
        trace = result.liveness.exit if result.liveness else result.undecided
        if trace is not None:
            start = start_of(self.space.valid_model(trial.point), trace)
            replay = partial(rerun, schedule=steps_of(trace), gst=trace.gst, start=start)
        counterexample = None
        if result.violation:
            model = self.space.valid_model(trial.point)
            counterexample = Counterexample.of(model, result.violation)
            result = replace(result, stopped=NOT_REPLAYED)
        without_traces = replace(result, violation=None, liveness=liveness, undecided=None)
        return TrialOutcome(without_traces, seconds, counterexample, replay)


def unreproduced(repeated: Result) -> Reason | None:
    """Return the reason to report if a trial found a violation, but its repetition did not."""
    cause = f" ({repeated.stopped})" if repeated.stopped else ""
    return gravest(Reason(f"a counterexample could not be reproduced{cause}"), repeated.stopped)


def wait_for_some(running: Collection[Future[Reply]]) -> list[Future[Reply]]:
    """Wait briefly, and return the trials that have ended. Those whose worker died come last."""
    done = wait(running, POLL_SECONDS, FIRST_COMPLETED).done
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
    notices: Callable[[], list[str]] = list


def no_workers(max_memory: int | None) -> Workers:
    """Return one worker that leaves every trial to its caller."""

    def submit(_trial: Trial) -> Future[Reply]:
        future = Future[Reply]()
        future.set_result(None)
        return future

    return Workers(1, max_memory, submit)


@contextmanager
def local_workers(runner: Runner, count: int, max_memory: int | None) -> Iterator[Workers]:
    """Start ``count`` processes, which share ``max_memory`` bytes with this process."""
    first = runner.space.model(runner.space.origin)
    is_harness = first and adapters(first)
    parcel = Parcel.of(runner, importing=runner.space.function if is_harness else None)
    with TemporaryDirectory() as directory, local_tasks(_run_locally, count) as submit:
        flag = Path(directory, "interrupted")
        notices = Path(directory, "notices")
        notices.touch()
        yield Workers(
            count,
            spare_memory(max_memory) // count,
            partial(submit, parcel, flag, notices),
            flag.touch,
            lambda: notices.read_text(encoding="utf-8").splitlines(),
        )


@contextmanager
def ray_workers(runner: Runner, address: str, max_memory: int | None) -> Iterator[Workers]:
    """Use every core of a Ray cluster; ``max_memory`` is the limit for each machine."""
    require("ray", "--ray")
    from paxiom.model_check.explore.distributed import ray_cluster  # noqa: PLC0415 - an extra

    parcel = Parcel.of(runner)
    with ray_cluster.tasks(run_pickled, address or None) as (cores, submit):
        per_worker = max_memory // max(cores) if max_memory else None
        yield Workers(sum(cores), per_worker, partial(submit, parcel))


class _NotCompiledError(Exception):
    """A trial needs a part of the kernel that is not cached."""


def _run_locally(parcel: Parcel, flag: Path, notices: Path, trial: Trial) -> Reply:
    """Run a trial in a local worker, which acts as after Ctrl-C once the file ``flag`` exists."""
    is_interrupted = False

    def on_progress(progress: Progress) -> None:
        nonlocal is_interrupted
        if progress.phase == "compiling":  # the parent compiles once for all workers, and says so
            raise _NotCompiledError
        if progress.notice:
            with notices.open("a", encoding="utf-8") as file:
                file.write(f"{progress.notice}\n")
        if not is_interrupted and flag.exists():
            is_interrupted = True
            interrupt_main()

    return run_pickled(parcel, trial, on_progress)


def run_pickled(parcel: Parcel, trial: Trial, on_progress: ProgressCallback | None = None) -> Reply:
    """Run a trial in a worker.

    After an exception, the caller repeats the trial itself, to get the error with its traceback.
    """
    try:
        with redirect_stdout(sys.stderr), parcel.opened() as runner:
            outcome: TrialOutcome = runner.outcome(trial, on_progress)
    except _NotCompiledError:
        return None
    except UserError as error:
        return str(error)
    except Exception as error:  # noqa: BLE001 - an exception loses its traceback between processes
        return describe_error(error)
    return outcome
