"""Saved traces as regression tests."""

from pathlib import Path
from warnings import warn

from paxiom.model_check import api
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.model.errors import ModelCheckWarning
from paxiom.model_check.report.trace.files import parse
from paxiom.model_check.target import recorded_target, split_mutant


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
    """
    __tracebackhide__ = True  # for pytest: the trace is more useful than this frame
    document = parse(trace.name, trace.read_bytes())
    mutant, args = split_mutant(options)
    args += [f"--mutant={_near(trace, mutant)}"] if mutant else []
    recorded = recorded_target(document.origin, [_near(trace, target), *args] if target else args)
    report = api.replay(recorded, document, skip_disabled=True, diverges_at=diverges_at)
    if report.verdict is Verdict.VIOLATED:
        raise AssertionError(str(report))
    for warning in report.warnings:
        warn(warning, ModelCheckWarning, stacklevel=2)


def _near(trace: Path, name: str) -> str:
    """Resolve ``FILE.py:NAME`` against the closest directory above ``trace`` that has the file."""
    candidates = (directory / name for directory in trace.absolute().parents)
    found = (each for each in candidates if each.with_name(each.name.partition(":")[0]).is_file())
    return str(next(found, name))
