"""A search on a cluster of Ray (https://docs.ray.io), with a part on each machine.

A part is an actor that runs the engine. What the parts have to tell each other goes through Ray's
object store. If one of them is lost, all go back to the last checkpoint, or to the start.
"""

import asyncio
import os
import pickle
import sys
import sysconfig
import time
from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from logging import ERROR
from pathlib import Path
from subprocess import CalledProcessError, TimeoutExpired, run
from types import ModuleType
from typing import Any

import ray
from ray import cloudpickle
from ray.exceptions import RayActorError, RayTaskError
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy

from paxiom.model_check.explore.engine import explore as explore_part
from paxiom.model_check.explore.engine.checkpoint import ENGINE
from paxiom.model_check.explore.engine.communicator import Communicator
from paxiom.model_check.explore.engine.explorer import interruptible
from paxiom.model_check.explore.progress import Progress, Watch
from paxiom.model_check.explore.result import MANIFEST, Result
from paxiom.model_check.model.model import Model, ModelError, UserError

PATIENCE = 20.0  # seconds, for an address to answer
WATCH_SECONDS = 0.3
SMALL = 100_000  # bytes
MOST_LOSSES = 10  # of parts: then something is wrong with the search, not with a machine


class Exchange:
    """Where the parts meet: each leaves an item for every other, and takes what is there for it."""

    def __init__(self, parts: int) -> None:
        self.parts = parts
        self.given: dict[int, dict[int, Sequence[Any]]] = defaultdict(dict)
        self.complete: dict[int, asyncio.Event] = defaultdict(asyncio.Event)

    async def swap(self, turn: int, rank: int, given: Sequence[Any]) -> list[Any]:
        """Wait until all parts have given their items for this turn."""
        items, complete = self.given[turn], self.complete[turn]
        items[rank] = given
        if len(items) == self.parts:  # so everybody has taken those of the last turn
            self.given.pop(turn - 1, None)
            self.complete.pop(turn - 1, None)
            complete.set()
        await complete.wait()
        return [items[each][rank] for each in range(self.parts)]


class Others(Communicator):
    """The other parts, reached over Ray."""

    def __init__(self, rank: int, count: int, exchange: Any) -> None:
        super().__init__(rank, count)
        self._exchange, self._turn = exchange, 0

    def swap(self, given: Sequence[Any]) -> Sequence[Any]:
        """Give small items to the exchange; leave others in the object store, and say where."""
        self._turn += 1
        pickled = {id(item): pickle.dumps(item, pickle.HIGHEST_PROTOCOL) for item in given}
        items = [pickled[id(item)] for item in given]
        places = [ray.put(each) if len(each) > SMALL else each for each in items]
        taken = ray.get(self._exchange.swap.remote(self._turn, self.rank, places))
        return [
            pickle.loads(each if isinstance(each, bytes) else ray.get(each))  # noqa: S301 - our own
            for each in taken
        ]


class Part:
    """The part of a search that one machine has."""

    def __init__(self, rank: int, count: int, exchange: Any) -> None:
        self.communicator, self.latest = Others(rank, count, exchange), Progress("starting")

    def explore(self, model: bytes, how: dict[str, Any]) -> Result:
        """Search; all parts return the same, but for what they have warned of."""
        if len(set(self.communicator.all_gather(ENGINE))) > 1:
            raise UserError("the machines have different versions of paxiom")

        def on_progress(progress: Progress) -> None:
            self.latest = progress

        return explore_part(
            cloudpickle.loads(model), communicator=self.communicator, on_progress=on_progress, **how
        )

    def progress(self) -> Progress:
        """Return the latest progress."""
        return self.latest

    def interrupt(self) -> None:
        """End the search after this round."""
        self.communicator.interrupted = True


@dataclass
class _Parts:
    """All parts, from the driver's side."""

    actors: list[Any]
    exchange: Any
    interrupted: bool = False

    @classmethod
    def on(cls, machines: Sequence[dict[str, Any]], count: int) -> "_Parts":
        """Start ``count`` parts on these machines."""
        exchange = ray.remote(Exchange).options(num_cpus=0).remote(count)
        actors = []
        for rank in range(count):
            node = machines[rank % len(machines)]["NodeID"]
            where = NodeAffinitySchedulingStrategy(node, soft=False)
            part = ray.remote(Part).options(
                num_cpus=0, max_concurrency=2, scheduling_strategy=where
            )
            actors.append(part.remote(rank, count, exchange))
        return cls(actors, exchange)

    def explore(
        self, model: bytes, hows: list[dict[str, Any]], on_progress: Watch | None
    ) -> Result:
        """Wait for the result."""
        waiting = [
            actor.explore.remote(model, how) for actor, how in zip(self.actors, hows, strict=True)
        ]
        results = list[Result]()
        with interruptible(self):
            told = False
            while waiting:
                done, waiting = ray.wait(waiting, timeout=WATCH_SECONDS)
                results += ray.get(done)
                if self.interrupted and not told:
                    told = True
                    ray.get([actor.interrupt.remote() for actor in self.actors])
                if on_progress and waiting:
                    on_progress(ray.get(self.actors[0].progress.remote()))
        warnings = [set(each.warnings) for each in results]
        common = (each for each in results[0].warnings if all(each in own for own in warnings))
        return replace(results[0], warnings=tuple(common))

    def stop(self) -> None:
        """End all processes."""
        for actor in (*self.actors, self.exchange):
            ray.kill(actor)


def explore(
    model: Model,
    address: str | None = None,
    *,
    on_progress: Watch | None = None,
    checkpoint: Path | None = None,
    resume: Path | None = None,
    workers: int | None = None,
    **how: Any,
) -> Result:
    """Visit every reachable state of ``model``, on all machines of the cluster at ``address``.

    The result is that of :func:`paxiom.model_check.explore.engine.explore`, which has the other
    parameters. Without an address, a cluster of this machine alone is started.
    """
    if model.temporal_properties or model.after_gst:
        what = (
            model.temporal_properties[0].name
            if model.temporal_properties
            else "a network that becomes calm"
        )
        raise UserError(f"{what!r} needs all states on one machine: leave out --ray")
    began, seconds, saved = time.monotonic(), how.pop("max_seconds", None), resume or checkpoint
    with _connected(address):
        content, count = _pickled(model), len(_machines())
        for losses in range(1, MOST_LOSSES + 1):
            how["max_seconds"] = seconds and max(seconds - (time.monotonic() - began), 0.1)
            is_saved = saved and (saved / MANIFEST).exists()
            resumed = resume if losses == 1 else saved if is_saved else None
            hows = [
                {
                    **how,
                    "checkpoint": None if saved is resumed else _folder(saved, rank),
                    "resume": _folder(resumed, rank),
                    "workers": workers,
                }
                for rank in range(count)
            ]
            parts = _Parts.on(_machines(), count)
            try:
                return parts.explore(content, hows, on_progress)
            except RayActorError:
                if on_progress:
                    on_progress(Progress("a machine is lost: going back"))
            except RayTaskError as error:
                raise error.cause from None
            finally:
                parts.stop()
    raise ModelError(f"parts of the search were lost {losses} times")


def _folder(directory: Path | None, rank: int) -> Path | None:
    """Return where a part is saved."""
    return directory and (directory / f"part-{rank}" if rank else directory)


def _machines() -> list[dict[str, Any]]:
    """Return the machines that are up and have processors to offer."""
    nodes: list[dict[str, Any]] = ray.nodes()
    return [each for each in nodes if each["Alive"] and each["Resources"].get("CPU")]


@contextmanager
def _connected(address: str | None) -> Iterator[None]:
    """Connect to a cluster, unless that has been done."""
    if ray.is_initialized():
        yield
        return
    os.environ.setdefault("RAY_USAGE_STATS_ENABLED", "0")
    if address:
        _require_answer(address)
    ray.init(address or "local", log_to_driver=False, logging_level=ERROR, include_dashboard=False)
    try:
        yield
    finally:
        ray.shutdown()


def _require_answer(address: str) -> None:
    """Refuse an address at which no cluster answers. A process tries it: Ray waits for minutes."""
    try:
        trial = [sys.executable, "-c", f"import ray; ray.init({address!r})"]
        run(trial, timeout=PATIENCE, check=True, capture_output=True)  # noqa: S603 - ourselves
    except (CalledProcessError, TimeoutExpired):
        raise UserError(
            f"no Ray cluster answers at {address}; on its first machine, 'ray start --head' tells "
            "the address"
        ) from None


def _pickled(model: Model) -> bytes:
    """Return a model with the code of all modules that the other machines may not have."""
    for module in _not_installed():
        cloudpickle.register_pickle_by_value(module)
    content: bytes = cloudpickle.dumps(model)
    return content


def _not_installed() -> Iterator[ModuleType]:
    """Yield the modules that were imported from elsewhere than the installed packages."""
    installed = tuple(map(os.path.realpath, sysconfig.get_paths().values()))
    for name, module in [*sys.modules.items()]:
        file = os.path.realpath(getattr(module, "__file__", None) or installed[0])
        own = name.split(".")[0] in ("paxiom", "__main__", "__mp_main__")
        if not (own or file.startswith(installed)):
            yield module
