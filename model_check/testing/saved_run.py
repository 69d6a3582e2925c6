"""Saved traces as regression tests."""

from collections.abc import Iterable
from itertools import islice
from pathlib import Path
from warnings import warn

from paxiom.model_check.analyses.record import ModelCheckWarning
from paxiom.model_check.analyses.saved_model import as_recorded, model_of
from paxiom.model_check.explore.coverage import declared
from paxiom.model_check.explore.rerun import TraceMismatchError
from paxiom.model_check.model.json_values import Json, to_json
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.unbounded import unbounded
from paxiom.model_check.report.layout import WIDTH_PIPED, as_text, count
from paxiom.model_check.report.trace.files import parse
from paxiom.model_check.report.trace.format import TraceDocument
from paxiom.model_check.report.trace.recording import trace_document
from paxiom.model_check.report.trace.replay import rerun_recorded
from paxiom.model_check.report.trace.text import trace_lines
from paxiom.model_check.semantics.global_state import network_events, successors
from paxiom.model_check.semantics.trace import Trace
from paxiom.model_check.targets.models import split_mutant

NEARBY_STATES = 2000  # states to search for a message that the replay does not send


def check_saved_run(
    trace: Path, target: str | None = None, *options: str, diverges_at: int | None = None
) -> None:
    """Replay a saved trace, and fail if it still violates its property.

    After a fix, some recorded steps may no longer be enabled. They are skipped with a warning, and
    the rest are replayed.

    Args:
        trace: The JSON file of the trace.
        target: The model, named as for ``paxiom check``; by default, the one recorded in the trace.
            The file of a model or mutant is looked up in the trace's directory, then its parents.
        options: The model's command-line options.
        diverges_at: The step at which the replay is known to diverge, to silence the warning.

    Raises:
        AssertionError: If the property is still violated.
        UserError: If the trace no longer tests anything, because none of its steps is enabled or
            the protocol no longer sends its messages.

    Example:
        >>> import subprocess, sys
        >>> from pathlib import Path
        >>> from paxiom.testing import check_saved_run
        >>> command = "paxiom check paxos --phase1 1 --trace bug.json".split()
        >>> subprocess.run([sys.executable, "-m", *command], capture_output=True).returncode
        1
        >>> check_saved_run(Path("bug.json"))  # doctest: +IGNORE_EXCEPTION_DETAIL
        Traceback (most recent call last):
        AssertionError: the counterexample

    """
    __tracebackhide__ = True  # for pytest: the trace is more useful than this frame
    document = parse(trace.name, trace.read_bytes())
    mutant, args = split_mutant(options)
    args += [f"--mutant={_near(trace, mutant)}"] if mutant else []
    with model_of(document.origin, [_near(trace, target), *args] if target else args) as model:
        require_holds(model, document, diverges_at=diverges_at)


def require_holds(model: Model, document: TraceDocument, *, diverges_at: int | None = None) -> None:
    """Fail if a saved trace still violates its property in ``model``, with the bounds lifted."""
    __tracebackhide__ = True
    steps = len(document.steps)
    relaxed = unbounded(as_recorded(model, document), steps)
    replay = rerun_recorded(relaxed, document, exactly=False)
    if replay.violation:
        counterexample = trace_document(relaxed, replay.violation, shortest=False)
        raise AssertionError(as_text(trace_lines(counterexample, WIDTH_PIPED)))
    if steps and not replay.taken:
        raise TraceMismatchError(
            f"none of {count(steps, 'step')} is enabled in {model.name}: record the trace again"
        )
    if kinds := _never_sent(relaxed, replay.trace, document):
        raise TraceMismatchError(
            f"{model.name} no longer sends {', '.join(kinds)}: record the trace again"
        )
    if replay.first_skipped not in (None, diverges_at):
        warn(
            f"step {replay.first_skipped} of {steps} is no longer enabled. If that is the fix, add "
            f"diverges_at={replay.first_skipped}; if not, record the trace again",
            ModelCheckWarning,
            stacklevel=3,
        )


def _never_sent(model: Model, trace: Trace, document: TraceDocument) -> list[str]:
    """List the recorded message types that are never in flight in ``trace`` or nearby states.

    A fix may stop a message from being sent in the trace itself, but seldom in every behaviour that
    branches off the trace.
    """
    missing = _kinds(step.event for step in document.steps) - {
        kind for each in model.protocols for kind in declared(type(each))
    }
    queue = [trace.initial, *(step.target for step in trace.steps if step.target)]
    visited = set(queue)
    for state in islice(queue, NEARBY_STATES):  # the list grows during the loop
        events = (
            each for node in model.nodes for each in network_events(model, state.flight, node)
        )
        missing -= _kinds(map(to_json, events))
        if not missing:
            break
        for step in successors(model, state):
            if step.target and step.target not in visited:
                visited.add(step.target)
                queue.append(step.target)
    return sorted(missing)


def _kinds(events: Iterable[Json]) -> set[str]:
    return {_kind(event["envelope"]["message"]) for event in events if "envelope" in event}


def _kind(message: Json) -> str:
    """Name the kind of a message like ``model.model.kind_name``, but from its JSON."""
    match message:
        case {"$": str(name)} | {"$enum": _, "name": str(name)} | str(name):
            return name
        case [first, *_]:
            return _kind(first)
        case _:
            return type(message).__name__


def _near(trace: Path, name: str) -> str:
    """Resolve ``FILE.py:NAME`` against the closest directory above ``trace`` that has the file."""
    candidates = (directory / name for directory in trace.absolute().parents)
    found = (each for each in candidates if each.with_name(each.name.partition(":")[0]).is_file())
    return str(next(found, name))
