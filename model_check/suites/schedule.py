"""Exhausts or samples a list of configurations, with one trial for each.

A *trial* is the search or the random walks of one configuration; see :mod:`.trials`.

The trials start in order, and a violation ends only the trials that follow it. So the result does
not depend on the number of workers, unless a limit is reached.
"""

from collections import deque
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future, wait
from contextlib import AbstractContextManager, contextmanager
from dataclasses import replace
from math import ceil
from typing import NamedTuple

from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.explore.limits import INTERRUPTED, OutOfTime, Overdue, Reason
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.progress import Progress
from paxiom.model_check.explore.result import Result, gravest
from paxiom.model_check.explore.watch import Watch, unwatched
from paxiom.model_check.explore.workers.loading import NotSentError
from paxiom.model_check.explore.workers.processes import affordable, awaited
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.purity.calls import polling_with
from paxiom.model_check.suites.trials import (
    Configuration,
    Explore,
    Reply,
    Runner,
    Trial,
    TrialOutcome,
    Workers,
    local_workers,
    no_workers,
    ray_workers,
    wait_for_some,
)

ONLY_IN_WORKER = "a counterexample occurred only in a worker, which may lack a module"
GRACE_SECONDS = 2.5  # after Ctrl-C, how long the workers have to report
MIN_SECONDS = 0.01  # a limit of 0 would mean no limit


class Explored(NamedTuple):
    """The result of a trial, and the model that produced its trace, if it has a trace.

    A model function may define classes, so another build of the model need not accept that trace.
    The model of a result without a trace is not kept, since its adapter may hold many states.
    """

    result: Result
    traced: Model | None


class SuiteSearch:
    """The searches of a suite, which share a clock.

    Args:
        options: Those of each search, but the limits on time and on memory apply to all together.
        run: As for :class:`Runner`.

    Attributes:
        watch: Its ``stopped`` says why some configurations that were needed have no outcome.
        worker_failure: If the workers could not run some trials, the first reason.
        total: The number of configurations for the line of progress, or 0 if it is not known.
    """

    def __init__(self, options: Options, run: Callable[[Explore, Model], Result]) -> None:
        self.options = options
        self.watch = Watch(options)
        self.worker_failure = ""
        self.total = 0
        self._runner = Runner((), run)
        self._on_progress = options.on_progress or (lambda _: None)
        self._shown: set[str] = set()  # the notices of the searches
        self._done = 0  # the number of configurations in earlier calls of run()
        self._later = 0  # the number of those in later calls
        self._outcomes: dict[int, Explored | ModelError] = {}
        self._needed = 0  # the length of the prefix that decides the verdict
        self._running: dict[Future[Reply], Trial] = {}

    @contextmanager
    def preparing(self) -> Iterator[None]:
        """End the block, and stop all searches, once the time is up or after Ctrl-C."""
        with self.watch.guarding(), polling_with(self._require_time):
            yield

    def _out_of_time(self) -> Reason | None:
        """A row that runs out of memory or of states ends alone, so only the time ends them all."""
        return self.options.reached(seconds=self.watch.seconds)

    def _require_time(self) -> None:
        if self._done:
            self._show_progress()
        else:
            self._on_progress(Progress("starting"))
        if reason := self._out_of_time():
            raise Overdue(reason)

    def run(
        self, configurations: Sequence[Configuration], later: int
    ) -> dict[int, Explored | ModelError]:
        """Search valid configurations, up to the first violation or error, or a reason to stop.

        ``later`` is the number of configurations that follow them, for the line of progress.

        Returns:
            By position, the result of each search, or the error that rejected its model.
        """
        if not configurations:
            return {}
        self._runner = replace(self._runner, configurations=configurations)
        self._later = later
        self._outcomes = {}
        self._needed = len(configurations)
        with self.watch.guarding(), unwatched():  # each trial has a watch of its own
            try:
                self._run_on(self._workers())
            except NotSentError as error:
                if self.options.ray is not None:
                    raise
                self.worker_failure = str(error)
                self._run_on(no_workers(self.options.max_memory))
        positions = [position for position in range(self._needed) if position in self._outcomes]
        self._done += len(positions)
        return {position: self._outcomes[position] for position in positions}

    def limit_time(self, seconds: int) -> None:
        """Stop all searches after this much more time, unless they already have a limit."""
        if not self.options.max_seconds:
            self.options = replace(self.options, max_seconds=ceil(self.watch.seconds) + seconds)

    def notify(self, notice: str) -> None:
        """Show a sentence at once, among the lines of progress."""
        self._on_progress(Progress("", notice=notice))

    def _workers(self) -> AbstractContextManager[Workers]:
        options = self.options
        if options.ray is not None:
            return ray_workers(self._runner, options.ray, options.max_memory)
        rows = len(self._runner.configurations)
        count = min(affordable(options.workers, self.watch), rows) if rows > 1 else 1
        if count > 1:
            return local_workers(self._runner, count, self.watch)
        return no_workers(options.max_memory)

    def _run_on(self, started: AbstractContextManager[Workers]) -> None:
        """Run the trials that have no outcome yet."""
        self._running = {}
        with started as workers:
            try:
                self._drive(workers)
            except KeyboardInterrupt:
                self._collect_running_trials(workers)
                raise

    def _drive(self, workers: Workers) -> None:
        """Keep the workers busy. Each trial stops itself in time, and reports what it has found."""
        waiting = deque(sorted(set(range(self._needed)) - self._outcomes.keys()))
        running = self._running
        while any(position not in self._outcomes for position in range(self._needed)):
            if self.watch.stopped == INTERRUPTED:  # during a trial in this process
                raise KeyboardInterrupt
            self.watch.stopped = self.watch.stopped or self._out_of_time()
            if self.watch.stopped:
                waiting.clear()
                if not running:
                    return
            while waiting and waiting[0] < self._needed and len(running) < workers.count:
                trial = self._next_trial(waiting.popleft(), workers.max_memory)
                running[workers.submit(trial)] = trial
            for notice in workers.notices():
                self._show_progress(notice)
            self._show_progress()
            for future in wait_for_some(running):
                self._finish(running.pop(future), awaited(future))

    def _collect_running_trials(self, workers: Workers) -> None:
        """After Ctrl-C, keep what the workers have found so far, and their warnings."""
        workers.interrupt()
        wait(self._running, GRACE_SECONDS)
        for future, trial in self._running.items():
            reply = future.result() if future.done() and not future.exception() else None
            if isinstance(reply, TrialOutcome):
                self._finish(trial, reply)

    def _finish(self, trial: Trial, reply: Reply) -> None:
        position = trial.position
        if position >= self._needed:
            return
        try:
            model = self._runner.configurations[position].model()
            result = self._accept_or_repeat(trial, model, reply)
        except ModelError as error:
            self._outcomes[position] = error
            self._needed = position + 1
            return
        if isinstance(result.stopped, OutOfTime):  # it names only the time that was left
            result = replace(result, stopped=self.options.reached(seconds=float("inf")))
        if isinstance(result.stopped, OutOfTime) or result.stopped == INTERRUPTED:
            self.watch.stopped = gravest(self.watch.stopped, result.stopped)
        has_trace = result.violation or result.undecided_trace is not None
        self._outcomes[position] = Explored(result, model if has_trace else None)
        if result.violation:
            self._needed = position + 1

    def _accept_or_repeat(self, trial: Trial, model: Model, reply: Reply) -> Result:
        """Return a worker's result if its trace replays, and otherwise run the trial here."""
        if not isinstance(reply, TrialOutcome):
            again = self._next_trial(trial.position, trial.options.max_memory)
            result = self._run_here(again, model)
            self.worker_failure = self.worker_failure or reply
            return result
        if reply.counterexample is None:
            return _with_undecided_trace(reply, model)
        if violation := reply.counterexample.reproduced(model):
            return replace(reply.result, violation=violation, stopped=None)
        # The replay has failed. It always does for @stays_reachable, since no steps can show that a
        # goal is out of reach. Repeat the trial, in the time that it had.
        result = self._run_here(trial, model)
        if result.violation:
            return result
        if result and reply.counterexample.is_exception:
            self.worker_failure = self.worker_failure or ONLY_IN_WORKER
            return result
        cause = f" ({result.stopped})" if result.stopped else ""
        unreproduced = Reason(f"a counterexample could not be reproduced{cause}")
        return replace(result, stopped=gravest(unreproduced, result.stopped))

    def _run_here(self, trial: Trial, model: Model) -> Result:
        """Run a trial in this process."""
        result = self._runner.result(trial, model, self._show_progress)
        self.watch.clock.compile_seconds += result.compile_seconds
        return result

    def _next_trial(self, position: int, max_memory: int | None) -> Trial:
        """Return a trial that has the time which is left."""
        total = self.options.max_seconds
        seconds = max(total - self.watch.seconds, MIN_SECONDS) if total else None
        options = replace(self.options, max_seconds=seconds, max_memory=max_memory)
        return Trial(position, replace(options, workers=1, ray=None, on_progress=None))

    def _show_progress(self, search: Progress | None = None) -> None:
        if search and search.phase == "compiling":
            self._on_progress(search)
        elif search and search.notice:
            if search.notice not in self._shown:
                self._shown.add(search.notice)
                self._on_progress(search)
        elif self.total:  # a row that is left out counts as done, so that the total never moves
            left = len(self._runner.configurations) - len(self._outcomes) + self._later
            done = max(self.total - left, 0)
            self._on_progress(Progress(f"configurations done: {done:,} of {self.total:,}"))
        else:
            done = self._done + len(self._outcomes)
            self._on_progress(Progress(f"configurations done: {done:,}"))


def _with_undecided_trace(outcome: TrialOutcome, model: Model) -> Result:
    """Return the result of a trial without a violation, with its trace if it has one."""
    result = outcome.result
    if outcome.undecided and result.liveness:
        liveness = replace(result.liveness, exit=outcome.undecided(model).trace)
        return replace(result, liveness=liveness)
    if outcome.undecided:
        return replace(result, undecided=outcome.undecided(model).trace)
    return result
