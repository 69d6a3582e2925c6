"""Exploring a model: from a model to a result."""

import signal
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Protocol

import numpy as np
import psutil
from numpy.typing import NDArray

from paxiom.model_check.explore.coverage import covered
from paxiom.model_check.explore.engine.checkpoint import Checkpoint
from paxiom.model_check.explore.engine.communicator import Communicator
from paxiom.model_check.explore.engine.compiling import LARGE_GROUPS, TEMPORAL, prepare
from paxiom.model_check.explore.engine.limits import Limits, Watch
from paxiom.model_check.explore.engine.liveness import check_liveness
from paxiom.model_check.explore.engine.memory import folder, rarely_collecting
from paxiom.model_check.explore.engine.search import Search, ViolationSite, new_search
from paxiom.model_check.explore.engine.state_graph import graph_size
from paxiom.model_check.explore.engine.tables.images import is_small
from paxiom.model_check.explore.engine.tracing import states_at_gst, trace_of
from paxiom.model_check.explore.gst import continued
from paxiom.model_check.explore.progress import Progress
from paxiom.model_check.explore.result import LivenessResult, Result, Violation, verdict_of
from paxiom.model_check.explore.symmetry import Symmetry
from paxiom.model_check.model.model import Model, ModelError
from paxiom.model_check.semantics.global_state import GlobalState
from paxiom.model_check.semantics.trace import Trace

MOST_MEMORY = 0.9  # of the machine's: better to stop than to be killed


@covered
def explore(
    model: Model,
    *,
    workers: int | None = None,
    symmetry: bool = True,
    max_states: int | None = None,
    max_seconds: float | None = None,
    max_memory: int | None = None,
    on_progress: Callable[[Progress], None] | None = None,
    checkpoint: Path | None = None,
    checkpoint_seconds: float = 60.0,
    resume: Path | None = None,
    deadlock: bool = False,
    reduce: bool = True,
    communicator: Communicator | None = None,
) -> Result:
    """Visit every reachable state of ``model``, or enough of them to tell what holds in all.

    With ``reduce``, steps that only their own node can tell are merged with the next one, and
    messages without a future are dropped: the verdict, the properties and the shortest runs are the
    same, in far fewer states. Where that is not so, the engine visits all states, and the result
    says why.

    ``workers`` is the number of threads (default: all cores); it does not affect the result. The
    search ends early, as INCOMPLETE, at a limit on distinct states, seconds or bytes of resident
    memory (by default nine tenths of the machine's), and on Ctrl-C (``stopped`` is then
    "interrupted"). ``on_progress`` receives the progress a few times per second. A resumed search keeps
    saving to the same directory, unless ``checkpoint`` names another. ``deadlock`` requests a
    shortest run to a state without a next step. Each part of a search on several machines is
    called with its ``communicator``, and returns the same result.

    Raises ModelError if the model or its protocol breaks a rule of the checker.
    """
    if model.rounds:
        raise ModelError(
            f"model {model.name!r}: only the reference explorer supports rounds=: use paxiom.check"
        )
    places = _directories(resume, checkpoint, checkpoint_seconds)
    with rarely_collecting(), places as (old, saved):
        group = (
            Symmetry.of(model)
            if symmetry and not (model.temporal_properties or model.after_gst)
            else None
        )
        many = not is_small(group)
        began = time.monotonic()
        features = [LARGE_GROUPS] * many + [TEMPORAL] * bool(model.temporal_properties)
        prepare(
            lambda: on_progress(Progress("compiling")) if on_progress else None, features=features
        )
        compiled = time.monotonic() - began
        reason = _reason_for_all(model, deadlock=deadlock) if reduce else ""
        reduced = reduce and not reason
        used = group if group and group.order > 1 else None
        search = new_search(model, used, workers, reduced=reduced, communicator=communicator)
        search.tables.reduction.unreduced_reason = reason
        memory = max_memory or int(psutil.virtual_memory().total * MOST_MEMORY)
        limits = Limits(states=max_states, seconds=max_seconds, memory=memory)
        watcher = Watch(search, limits, on_progress)
        if search.communicator.count == 1:  # partitions must all stop after the same superstep
            search.memory_limit = watcher.over_memory
        with closing(search):
            with interruptible(watcher):
                try:
                    _run(search, lambda: _must_stop(search, watcher, saved), old)
                except OSError as error:
                    search.communicator.abort(error)
                    search.stopped = f"no room for more states in {folder()}: {error.strerror}"
                    search.violations, search.lost_successors = [], True
                runs, violation = None, None
                if model.temporal_properties and not (search.violations or search.stopped):
                    search.stopped = watcher.over_memory(graph_size(search.store))
                if model.temporal_properties and not (search.violations or search.stopped):
                    watcher.limits, watcher.phase = replace(limits, states=None), "judging"
                    runs, violation = check_liveness(search, watcher)
                if search.stopped and saved and not search.lost_successors:
                    search.stopped = _save(search, saved) or search.stopped
                count, nearest = (0, None) if violation else search.deadlocks()
            run = None
            if deadlock and nearest is not None:
                run = trace_of(search, ViolationSite(0, nearest))
            result = _result(search, watcher, compiled, runs, violation)
            result = replace(result, deadlocks=count, deadlock=run)
            if not model.after_gst or result.violation or result.stopped:
                return result
            return _once_calm(search, result, limits)


def _once_calm(search: Search, result: Result, limits: Limits) -> Result:
    """Go on with a calm network, in every state that was reached."""
    reached: dict[GlobalState, int] = {}

    def starts() -> Iterator[GlobalState]:  # lazily, so that the limits apply
        for start, state in states_at_gst(search):
            reached.setdefault(start, state)
            yield start

    def path_to(state: GlobalState) -> Trace:
        return trace_of(search, ViolationSite(0, reached[state]))

    return continued(
        result, search.model, starts(), path_to, limits.states, limits.seconds, limits.memory
    )


@contextmanager
def _directories(
    resume: Path | None, checkpoint: Path | None, seconds: float
) -> Iterator[tuple[Checkpoint | None, Checkpoint | None]]:
    """Lock the directory to resume from and the one to save in; by default they are the same."""
    with ExitStack() as stack:
        old = stack.enter_context(closing(Checkpoint(resume, seconds))) if resume else None
        saved = old
        if checkpoint and not (resume and checkpoint.resolve() == resume.resolve()):
            saved = stack.enter_context(closing(Checkpoint(checkpoint, seconds)))
            saved.claim()
        yield old, saved


def _must_stop(search: Search, watcher: Watch, saved: Checkpoint | None) -> str | None:
    """Return why all parts of the search must stop, if they must; save it if it is time."""
    told = search.communicator.all_gather((watcher(), bool(saved and saved.due())))
    reason = next((reason for reason, _ in told if reason), None)
    if saved and not reason and any(due for _, due in told):
        return _save(search, saved)
    return reason


def _save(search: Search, saved: Checkpoint) -> str | None:
    """Save the search; return why it could not be saved, if so."""
    try:
        saved.write(search)
    except OSError as error:
        return f"cannot save the search in {saved.directory}: {error.strerror or error}"
    return None


def _run(search: Search, must_stop: Callable[[], str | None], old: Checkpoint | None) -> None:
    """Search level by level, until all states are visited, one violates, or a limit is hit."""
    if old:
        old.read(search)
        if search.check_saved() and not search.must_restart:
            return
    else:
        search.begin()
    while not search.stopped:
        if search.must_restart:
            search.restart()
        if search.level_is_done() and (search.violations or not search.next_level()):
            if search.violations or not search.tables.handlers.confirm_speculation():
                return
            search.restart()
            continue
        search.finish_level(must_stop)
        if search.frontier and not (search.violations or search.stopped):
            search.stopped = must_stop()
    if search.violations and search.must_restart:  # their paths are not in the tables any more
        search.restart()


def _reason_for_all(model: Model, *, deadlock: bool) -> str:
    """Say why a reduced search would not do, if so."""
    if model.temporal_properties:
        return f"{model.temporal_properties[0].name!r} is about whole runs"
    if deadlock:
        return "a dead end is wanted"
    if model.after_gst:
        return "each of them may be the one in which the network becomes calm"
    if not model.network.can_defer_delivery:
        return f"the bound {model.network.bound!r} counts messages that could be left waiting"
    return ""


class Interruptible(Protocol):
    """An object that polls its ``interrupted`` flag."""

    interrupted: bool


@contextmanager
def interruptible(watcher: Interruptible) -> Iterator[None]:
    """Let Ctrl-C end the search after the current round; a second one ends it at once."""
    if threading.current_thread() is not threading.main_thread():
        yield
        return

    def interrupt(number: int, frame: object) -> None:  # noqa: ARG001 - a signal handler's form
        watcher.interrupted = True
        signal.signal(signal.SIGINT, before)

    before = signal.signal(signal.SIGINT, interrupt)
    try:
        yield
    finally:
        signal.signal(signal.SIGINT, before)


def _result(
    search: Search,
    watcher: Watch,
    compiled: float,
    runs: LivenessResult | None,
    violation: Violation | None,
) -> Result:
    model, store, tables = search.model, search.store, search.tables
    components = sum(tables.native.component_counts)  # a trace makes more
    finding = min(search.violations, key=lambda each: _order(search, each), default=None)
    if finding and watcher.tell:
        watcher.tell(watcher.progress("tracing"))
    if finding:
        prop = model.properties[finding.rank] if finding.rank >= 0 else None
        violation = Violation.of(prop, trace_of(search, finding))
    parts = search.communicator.all_gather(_Counts.of(search))
    actions = np.sum([each.actions for each in parts], axis=0)
    cuts = np.sum([each.cuts for each in parts], axis=0)
    examples = {name: any(each.examples[name] for each in parts) for name in parts[0].examples}
    if tables.reduction.enabled:
        for counts, more in zip(
            (actions, cuts), tables.outcomes.coverage(tables.objects, tables.reduction), strict=True
        ):
            counts[: len(more)] += more
    return Result(
        model=model.name,
        explorer="engine",
        verdict=verdict_of(violation, search.stopped, examples, runs),
        states=store.count,
        transitions=search.transitions,
        depth=search.deepest,
        violation=violation,
        stopped=search.stopped if not violation else None,
        examples=examples,
        liveness=runs,
        actions=_named(tables.objects.actions, actions),
        pruned={
            name: int(cuts[number]) for number, name in enumerate(model.bound_names) if cuts[number]
        },
        reduced=tables.reduction.enabled,
        unreduced_reason=tables.reduction.unreduced_reason,
        symmetry=tables.symmetry.order if tables.symmetry else 1,
        machines=search.communicator.count,
        workers=sum(each.workers for each in parts),
        seconds=watcher.seconds,
        compile_seconds=compiled,
        copies=tables.native.max_multiplicity(tables.delivery),
        memory=sum(each.memory for each in parts),
        disk=sum(each.disk for each in parts),
        tables=tables.memory,
        handler_calls=tables.handlers.count,
        evaluations=sum(each.evaluations for each in parts),
        local_states=len(tables.objects.locals),
        components=components,
    )


@dataclass(frozen=True, slots=True)
class _Counts:
    """What each part of a search counts for itself."""

    actions: NDArray[np.int64]
    cuts: NDArray[np.int64]
    examples: dict[str, bool]
    workers: int
    memory: int
    disk: int
    evaluations: int

    @classmethod
    def of(cls, search: Search) -> "_Counts":
        """Count for one part."""
        return cls(
            actions=search.actions.sum(axis=0),
            cuts=search.pruned.sum(axis=0),
            examples=search.checker.examples,
            workers=search.workers,
            memory=search.store.memory,
            disk=search.store.disk,
            evaluations=search.tables.evaluations.count,
        )


def _order(search: Search, finding: ViolationSite) -> tuple[int, int]:
    """Prefer the first property, and then a state whose parts were found early: it is simpler."""
    return finding.rank, int(search.ids(finding.state).sum())


def _named(names: list[str], counts: NDArray[np.int64]) -> dict[str, int]:
    """Add up what was counted under each name."""
    found = Counter[str]()
    for name, count in zip(names, counts.tolist(), strict=False):
        found[name] += count
    return dict(+found)
