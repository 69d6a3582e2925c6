"""Distributed search on a Ray cluster (https://docs.ray.io), with one partition per machine.

Each partition is an actor that runs the engine. Partitions exchange data through Ray's object
store. If a partition fails, all partitions roll back to the last checkpoint, or to the start if
there is none.
"""

import asyncio
import os
import pickle
import sys
import time
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future
from contextlib import contextmanager
from dataclasses import dataclass, replace
from logging import ERROR
from pathlib import Path
from subprocess import CalledProcessError, TimeoutExpired, run
from typing import Any

import ray
from ray.exceptions import RayActorError, RayTaskError
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy

from paxiom.model_check.explore.distributed.loading import pickled
from paxiom.model_check.explore.engine import explore as explore_partition
from paxiom.model_check.explore.engine.checkpoint import ENGINE
from paxiom.model_check.explore.engine.communicator import Communicator
from paxiom.model_check.explore.engine.limits import interruptible
from paxiom.model_check.explore.progress import Progress, ProgressCallback
from paxiom.model_check.explore.rerun import ScheduledStep, rerun, start_of, steps_of
from paxiom.model_check.explore.result import MANIFEST, Result
from paxiom.model_check.model.errors import ModelError, UserError
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.adapter import AdapterError, adapters

CONNECT_TIMEOUT = 20.0  # seconds
POLL_SECONDS = 0.3
MAX_INLINE_BYTES = 100_000  # larger items go through the object store
MAX_FAILURES = 10  # after this many failures, the search itself is the likely cause

Start = list[ScheduledStep]  # the steps that give the initial state of a trace


class Exchange:
    """The rendezvous actor for all-to-all exchanges between partitions."""

    def __init__(self, partitions: int) -> None:
        self.partitions = partitions
        self.outgoing: dict[int, dict[int, Sequence[Any]]] = defaultdict(dict)
        self.complete: dict[int, asyncio.Event] = defaultdict(asyncio.Event)

    async def swap(self, sequence: int, rank: int, outgoing: Sequence[Any]) -> list[Any]:
        """Wait until every partition has sent its items; return the items addressed to ``rank``."""
        items, complete = self.outgoing[sequence], self.complete[sequence]
        items[rank] = outgoing
        if len(items) == self.partitions:  # every partition has finished the previous exchange
            self.outgoing.pop(sequence - 1, None)
            self.complete.pop(sequence - 1, None)
            complete.set()
        await complete.wait()
        return [items[each][rank] for each in range(self.partitions)]


class RayCommunicator(Communicator):
    """Communicates with the other partitions through Ray."""

    def __init__(self, rank: int, count: int, exchange: Any) -> None:
        super().__init__(rank, count)
        self._exchange, self._sequence = exchange, 0

    def swap(self, outgoing: Sequence[Any]) -> Sequence[Any]:
        """Send small items directly, and large ones by reference to the object store."""
        self._sequence += 1
        encoded = {id(item): pickle.dumps(item, pickle.HIGHEST_PROTOCOL) for item in outgoing}
        items = [encoded[id(item)] for item in outgoing]
        payloads = [ray.put(each) if len(each) > MAX_INLINE_BYTES else each for each in items]
        received = ray.get(self._exchange.swap.remote(self._sequence, self.rank, payloads))
        return [
            pickle.loads(each if isinstance(each, bytes) else ray.get(each))  # noqa: S301 - trusted
            for each in received
        ]


class Partition:
    """The actor that searches one partition."""

    def __init__(self, rank: int, count: int, exchange: Any) -> None:
        self.communicator, self.latest = (
            RayCommunicator(rank, count, exchange),
            Progress("starting"),
        )

    def explore(self, model: bytes, options: dict[str, Any]) -> tuple[Result, Start]:
        """Run the search. The partitions' results differ only in warnings.

        Also return how the trace starts, if there is one.
        """
        if len(set(self.communicator.all_gather(ENGINE))) > 1:
            raise UserError("the machines have different versions of paxiom: install the same one")

        def on_progress(progress: Progress) -> None:
            self.latest = progress

        loaded = pickle.loads(model)  # noqa: S301 - our own
        result = explore_partition(
            loaded, communicator=self.communicator, on_progress=on_progress, **options
        )
        return result, start_of(loaded, result.violation.trace) if result.violation else []

    def progress(self) -> Progress:
        """Return the latest progress report."""
        return self.latest

    def interrupt(self) -> None:
        """Stop the search after this superstep."""
        self.communicator.interrupted = True


@dataclass
class _Partitions:
    """The driver's handles to all actors."""

    actors: list[Any]
    exchange: Any
    interrupted: bool = False

    @classmethod
    def on(cls, machines: Sequence[dict[str, Any]], count: int) -> "_Partitions":
        """Start ``count`` partitions on these machines."""
        exchange = ray.remote(Exchange).options(num_cpus=0).remote(count)
        actors = []
        for rank in range(count):
            node = machines[rank % len(machines)]["NodeID"]
            strategy = NodeAffinitySchedulingStrategy(node, soft=False)
            partition = ray.remote(Partition).options(
                num_cpus=0, max_concurrency=2, scheduling_strategy=strategy
            )
            actors.append(partition.remote(rank, count, exchange))
        return cls(actors, exchange)

    def explore(
        self, model: bytes, per_rank: list[dict[str, Any]], on_progress: ProgressCallback | None
    ) -> tuple[Result, Start]:
        """Run the search on all partitions, and wait for the result."""
        pending = [
            actor.explore.remote(model, options)
            for actor, options in zip(self.actors, per_rank, strict=True)
        ]
        results = list[tuple[Result, Start]]()
        with interruptible(self):
            notified = False
            while pending:
                done, pending = ray.wait(pending, timeout=POLL_SECONDS)
                results += ray.get(done)
                if self.interrupted and not notified:
                    notified = True
                    ray.get([actor.interrupt.remote() for actor in self.actors])
                if on_progress and pending:
                    on_progress(ray.get(self.actors[0].progress.remote()))
        first, start = results[0]
        warnings = [set(result.warnings) for result, _ in results]
        common = (each for each in first.warnings if all(each in reported for reported in warnings))
        return replace(first, warnings=tuple(common)), start

    def stop(self) -> None:
        """Kill all actors."""
        for actor in (*self.actors, self.exchange):
            ray.kill(actor)


def explore(
    model: Model,
    address: str | None = None,
    *,
    on_progress: ProgressCallback | None = None,
    checkpoint: Path | str | None = None,
    resume: Path | str | None = None,
    workers: int | None = None,
    **options: Any,
) -> Result:
    """Check ``model`` exhaustively, on all machines of the Ray cluster at ``address``.

    The other parameters and the result are the same as for
    :func:`paxiom.model_check.explore.engine.explore`. Without an address, a single-machine cluster
    is started.
    """
    start_time, seconds = time.monotonic(), options.pop("max_seconds", None)
    resume, checkpoint = (Path(at) if at else None for at in (resume, checkpoint))
    saved = resume or checkpoint
    with _connected(address):
        content, count = pickled(model), len(_machines())
        for attempt in range(1, MAX_FAILURES + 1):
            options["max_seconds"] = seconds and max(seconds - (time.monotonic() - start_time), 0.1)
            is_saved = saved and (saved / MANIFEST).exists()
            resumed = resume if attempt == 1 else saved if is_saved else None
            per_rank = [
                {
                    **options,
                    "checkpoint": None if saved is resumed else _directory(saved, rank),
                    "resume": _directory(resumed, rank),
                    "workers": workers,
                }
                for rank in range(count)
            ]
            partitions = _Partitions.on(_machines(), count)
            try:
                return _rerun_here(model, *partitions.explore(content, per_rank, on_progress))
            except RayActorError:
                if on_progress:
                    on_progress(Progress("a machine was lost: rolling back"))
            except RayTaskError as error:
                raise error.cause from None
            finally:
                partitions.stop()
    raise ModelError(f"the search lost a machine {attempt} times; giving up")


def _rerun_here(model: Model, result: Result, start: Start) -> Result:
    """Rebuild the trace of an adapter, whose stored states refer to classes of their process."""
    violation = result.violation
    if violation is None or not adapters(model):
        return result
    again = rerun(model, steps_of(violation.trace), violation.name, exactly=True, start=start)
    if len(again.trace) < len(violation.trace) or not again.violation:
        raise AdapterError(
            f"model {model.name!r}: this machine cannot reproduce the trace that the cluster "
            "found: install the same version of the nodes' code on all machines"
        )
    return replace(result, violation=again.violation)


@contextmanager
def tasks(
    function: Callable[..., Any], address: str | None
) -> Iterator[tuple[list[int], Callable[..., Future[Any]]]]:
    """Yield the number of cores of each machine, and a function that runs ``function`` on one.

    Ray retries a task whose machine is lost. Tasks that are still running at the end are killed.
    """
    with _connected(address):
        remote, references = ray.remote(function), []

        def submit(*arguments: object) -> Future[Any]:
            references.append(remote.remote(*arguments))
            future: Future[Any] = references[-1].future()
            return future

        try:
            yield [max(1, int(each["Resources"]["CPU"])) for each in _machines()], submit
        finally:
            for reference in references:
                ray.cancel(reference, force=True)


def _directory(directory: Path | None, rank: int) -> Path | None:
    """Return a partition's checkpoint directory. Partition 0 uses ``directory`` itself."""
    return directory and (directory / f"partition-{rank}" if rank else directory)


def _machines() -> list[dict[str, Any]]:
    """Return the machines that are alive and offer CPUs."""
    nodes: list[dict[str, Any]] = ray.nodes()
    return [each for each in nodes if each["Alive"] and each["Resources"].get("CPU")]


@contextmanager
def _connected(address: str | None) -> Iterator[None]:
    """Connect to a Ray cluster, unless already connected."""
    if ray.is_initialized():
        yield
        return
    os.environ.setdefault("RAY_USAGE_STATS_ENABLED", "0")
    if address:
        _require_reachable(address)
    ray.init(address or "local", log_to_driver=False, logging_level=ERROR, include_dashboard=False)
    try:
        yield
    finally:
        ray.shutdown()


def _require_reachable(address: str) -> None:
    """Probe the address in a subprocess with a timeout, because Ray would retry for minutes."""
    try:
        probe = [sys.executable, "-c", f"import ray; ray.init({address!r})"]
        run(probe, timeout=CONNECT_TIMEOUT, check=True, capture_output=True)  # noqa: S603 - runs our own interpreter
    except (CalledProcessError, TimeoutExpired):
        raise UserError(
            f"no Ray cluster answers at {address}; on the head node, 'ray start --head' prints "
            "the address"
        ) from None
