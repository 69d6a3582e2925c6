"""Distributed search on a Ray cluster (https://docs.ray.io), with one partition per machine.

Each partition is an actor that runs the engine. Partitions send data straight to each other.
If a partition fails, the remaining machines divide the shards again, and roll back to the
last checkpoint, or to the start if there is none. But if Ray kills a partition because its machine
is short of memory, the search ends, since another attempt would need as much.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from operator import call
from queue import SimpleQueue
from secrets import token_hex
from typing import Any, NamedTuple

import ray
from ray.exceptions import OutOfMemoryError, RayError, RayTaskError

from paxiom.impl.interruptions import OUT_OF_MEMORY
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.explore.checkpoints import MANIFEST
from paxiom.model_check.explore.engine import explore as explore_partition
from paxiom.model_check.explore.engine.checkpoint import Checkpoint
from paxiom.model_check.explore.engine.communicator import Communicator
from paxiom.model_check.explore.engine.kernel.states import SHARDS
from paxiom.model_check.explore.limits import Reason, reason_for
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.progress import Progress, ProgressCallback
from paxiom.model_check.explore.rerun import Counterexample
from paxiom.model_check.explore.result import Result, gravity
from paxiom.model_check.explore.verdict_checks import RunSearch
from paxiom.model_check.explore.watch import Clock, Watch
from paxiom.model_check.explore.workers import ray_cluster
from paxiom.model_check.explore.workers.loading import Parcel
from paxiom.model_check.model.model import RAISED, Model
from paxiom.model_check.semantics.purity.hidden_state import dependencies_of

POLL_SECONDS = 0.3
MAX_FAILURES = 10  # after this many failures, the search itself is the likely cause


class Ending(NamedTuple):
    """The result of a partition, with the schedule of its violation in place of the trace."""

    result: Result
    counterexample: Counterexample | None


class _AbandonedError(Exception):
    """A partition gave up within a superstep. The arguments are its reason and its progress."""


class _LostError(Exception):
    """A partition cannot reach another."""


class _EvictedError(Exception):
    """A partition has found that Ray killed another to free memory."""


class RayCommunicator(Communicator):
    """Communicates with the other partitions by calling their actors."""

    def __init__(self, rank: int, count: int, attempt: str) -> None:
        super().__init__(rank, count, attempt)
        self.actors: Sequence[Any] = ()
        self.inboxes = [SimpleQueue[Any]() for _ in range(count)]  # by the sender's rank

    def swap(self, outgoing: Sequence[Any]) -> Sequence[Any]:
        """Exchange items. Ray passes large arrays through its object store, without pickling."""
        self.inboxes[self.rank].put(outgoing[self.rank])
        sent = [
            actor.receive.remote(self.rank, outgoing[rank])
            for rank, actor in enumerate(self.actors)
            if rank != self.rank
        ]
        try:
            ray.get(sent)  # so that no later item overtakes these
        except OutOfMemoryError:
            raise _EvictedError from None
        except RayError:
            raise _LostError from None
        return [inbox.get() for inbox in self.inboxes]


class Partition:
    """The actor that searches one partition. A second thread answers calls during the search."""

    def __init__(self, rank: int, count: int, attempt: str, seconds_spent: float) -> None:
        self.clock = Clock(seconds_spent)
        self.communicator = RayCommunicator(rank, count, attempt)
        self.latest = Progress("starting")
        self.notices: list[Progress] = []  # those that the driver has yet to show

    def explore(
        self,
        model: Parcel,
        actors: Sequence[Any],
        options: Options,
        run: RunSearch,
    ) -> Ending:
        """Run the search. The partitions' results differ only in warnings, unless one stops.

        A violation is returned as a schedule, and ``stopped`` names it, or the error of a handler.
        """

        def on_progress(progress: Progress) -> None:
            if progress.notice:
                self.notices.append(progress)
            else:
                self.latest = progress

        self.communicator.actors = actors
        options = replace(options, on_progress=on_progress, clock=self.clock)
        try:
            with model.opened() as loaded:
                explore_here = partial(explore_partition, communicator=self.communicator)
                result = run(explore_here, loaded, options)
        except BaseException as error:  # noqa: BLE001 - any other is raised again
            raise _AbandonedError(reason_for(error), self.latest) from None
        violation = result.violation
        if violation is None:
            return Ending(result, None)
        found = Reason(violation.description if violation.name == RAISED else violation.name)
        counterexample = Counterexample.of(loaded, violation)
        return Ending(replace(result, violation=None, stopped=found), counterexample)

    def receive(self, sender: int, item: object) -> None:
        """Accept an item from another partition."""
        self.communicator.inboxes[sender].put(item)

    def progress(self) -> Progress:
        """Return the next notice, or else the latest progress report."""
        return self.notices.pop(0) if self.notices else self.latest

    def interrupt(self) -> None:
        """Stop the search after this superstep."""
        # Clock.interrupt would raise during a compilation, and this is not the search's thread.
        self.clock.interrupted_at = self.clock.seconds


@dataclass
class _Partitions:
    """The driver's handles to all actors."""

    actors: list[Any]
    latest: Progress = field(default_factory=partial(Progress, "starting"))

    @classmethod
    def start_on(
        cls, machines: Sequence[ray_cluster.Machine], attempt: str, seconds_spent: float
    ) -> _Partitions:
        """Start a partition on each machine."""
        count = len(machines)
        actors = []
        for rank, machine in enumerate(machines):
            partition = ray.remote(Partition).options(
                max_concurrency=2, **ray_cluster.placed_on(machine)
            )
            actors.append(partition.remote(rank, count, attempt, seconds_spent))
        return cls(actors)

    def explore(
        self, model: Parcel, options: Options, run_first: RunSearch, watch: Watch
    ) -> Ending:
        """Run the search on all partitions, and wait for the result."""
        pending = [
            actor.explore.remote(model, self.actors, options, call if rank else run_first)
            for rank, actor in enumerate(self.actors)
        ]
        endings: list[Ending] = []
        with watch.deferring_interrupt():
            notified = False
            while pending:
                done, pending = ray.wait(pending, timeout=POLL_SECONDS)
                endings += ray.get(done)
                if watch.interrupted and not notified:
                    notified = True
                    ray.get([actor.interrupt.remote() for actor in self.actors])
                if pending:
                    self._poll(watch.on_progress)
        violating = [ending for ending in endings if ending.counterexample]
        first, counterexample = max(
            violating or endings, key=lambda ending: gravity(ending.result.stopped)
        )
        problems = ({caveat.problem for caveat in result.warnings} for result, _ in endings)
        everywhere = set.intersection(*problems)
        common = (caveat for caveat in first.warnings if caveat.problem in everywhere)
        side_walks = sum(result.side_walks for result, _ in endings)
        merged = replace(first, warnings=tuple(common), side_walks=side_walks)
        return Ending(merged, counterexample)

    def _poll(self, on_progress: ProgressCallback | None) -> None:
        """Pass on the progress, and keep it, in case the partitions die."""
        progress = ray.get(self.actors[0].progress.remote())
        if not progress.notice:
            self.latest = progress
        if on_progress:
            on_progress(progress)

    def stop(self) -> None:
        """Kill all actors."""
        for actor in self.actors:
            ray.kill(actor)


def explore(model: Model, options: Options, run_first: RunSearch = call) -> Result:
    """Check ``model`` exhaustively, on all machines of the Ray cluster at ``options.ray``.

    The result is the same as that of :func:`paxiom.model_check.explore.engine.explore`. Without an
    address, a single-machine cluster is started. On the first machine, ``run_first`` is called with
    the search and its arguments.
    """
    address = options.ray or None
    watch = Watch(options)
    # Each partition gets these options, and adds its own clock and callback.
    options = replace(options, ray=None, on_progress=None, clock=None)
    with Checkpoint.locking(options) as (reader, writer), ray_cluster.connected(address):
        dependencies_of(model)  # imports the modules that the handlers import
        parcel = Parcel.of(model)
        for _ in range(MAX_FAILURES):
            attempt = token_hex(4)
            if writer:
                writer.admit(attempt)
                options = _continuing(options, reader, writer)
            ray_cluster.require_same_files()
            partitions = _Partitions.start_on(
                ray_cluster.machines()[:SHARDS], attempt, watch.seconds
            )
            try:
                ending = partitions.explore(parcel, options, run_first, watch)
                return _rerun_here(model, *ending)
            except RayError as error:
                cause = error.cause if isinstance(error, RayTaskError) else error
                if isinstance(cause, _AbandonedError):
                    return _abandoned(model, *cause.args)
                if isinstance(cause, OutOfMemoryError | _EvictedError):
                    return _abandoned(model, Reason(OUT_OF_MEMORY), partitions.latest)
                if isinstance(error, RayTaskError) and not isinstance(cause, _LostError):
                    raise cause from None
                # Otherwise a partition has died, or could not start.
            finally:
                partitions.stop()
            watch.announce("a machine was lost: rolling back")
    raise ModelError(f"the search lost a machine {MAX_FAILURES} times; giving up")


def _abandoned(model: Model, reason: Reason, last: Progress) -> Result:
    return Result.abandoned(model, reason, explorer="engine", states=last.states, depth=last.depth)


def _rerun_here(model: Model, result: Result, counterexample: Counterexample | None) -> Result:
    """Confirm a counterexample on the user's own model, of which the cluster has only a copy."""
    if counterexample is None:
        return result
    if violation := counterexample.reproduced(model):
        return replace(result, violation=violation, stopped=None)
    raise ModelError(
        f"model {model.name!r}: this machine cannot reproduce what the cluster found "
        f"({result.stopped}): install the same packages on all machines"
    )


def _continuing(options: Options, reader: Checkpoint | None, writer: Checkpoint) -> Options:
    """Return the options with which the partitions continue from the latest checkpoint."""
    target = writer.directory.absolute()
    if writer is reader or (target / MANIFEST).exists():
        return replace(options, resume=target, checkpoint=None)
    resume = reader.directory.absolute() if reader else None
    return replace(options, resume=resume, checkpoint=target)
