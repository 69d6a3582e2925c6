"""The command ``paxiom replay``."""

import re
import sys
from contextlib import redirect_stdout
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Annotated, Any

from cyclopts import Parameter

from paxiom.model_check import api
from paxiom.model_check.base.errors import UserError
from paxiom.model_check.cli.commands.show import TraceFile, read_trace
from paxiom.model_check.cli.options import (
    LIMITS,
    SEARCH,
    Accepted,
    ModelArgs,
    Quantity,
    require_model,
)
from paxiom.model_check.cli.output import Output
from paxiom.model_check.targets import load
from paxiom.model_check.targets.lookup import recorded_target
from paxiom.model_check.traces.loaded import sources_as_loaded

LOG_SUFFIXES = ".jsonl", ".ndjson", ".log"


@Parameter(name="*")
@dataclass(frozen=True, slots=True, kw_only=True)
class LogOptions:
    """Options of the search for a run that explains a log."""

    time_key: Annotated[str | None, SEARCH] = None
    """Order the lines of several logs by this key, whose values are numbers or ISO 8601."""
    max_skew: Annotated[float | None, SEARCH] = None
    """Let lines swap whose times differ by at most this much; for ISO 8601, in seconds."""
    process_key: Annotated[str | None, SEARCH] = None
    """Split a log by this key, so that only the lines of one process keep their order."""
    only_lines: Annotated[str | None, SEARCH] = None
    """Leave out the lines of a log in which this regular expression finds no match."""
    silent_faults: Annotated[bool, SEARCH] = False
    """Let the run have faults of which the log shows no sign, such as an unlogged crash."""
    max_silent: Annotated[tuple[str, ...], SEARCH] = ()
    """Let each node take at most N silent steps of an action, given as ACTION=N; may be
    repeated."""
    without: Annotated[tuple[str, ...], SEARCH] = ()
    """Leave out the property with this name; may be repeated."""
    accept: Accepted = ()
    max_states: Annotated[Quantity | None, LIMITS] = None
    """Give up after this many states that explain no further line of a log."""
    max_seconds: Annotated[float | None, LIMITS] = None
    """Give up on a log after this many seconds on the clock."""

    def arguments(self) -> dict[str, Any]:
        """Return the options as :func:`paxiom.replay` takes them."""
        return asdict(self) | {"max_silent": dict(map(_limit, self.max_silent))}


def _limit(text: str) -> tuple[str, int]:
    if not (match := re.fullmatch(r"(.+)=([0-9]{1,9})", text)):
        raise UserError(
            f"--max-silent takes an action and a number, such as request=2, not {text!r}"
        )
    return match[1], int(match[2])


def replay(
    file: TraceFile,
    /,
    *model: ModelArgs,
    pdb: int | None = None,
    logged: str | None = None,
    options: LogOptions = LogOptions(),
    output: Output = Output(),
) -> int:
    """Replay the steps in FILE on the current model, or check the log of a real system.

    If the model is in a file of your own, name the model after FILE, in the form that "paxiom
    check" accepts. The model's bounds are ignored. If the replay diverges from the recording, the
    first difference is shown.

    With --logged, FILE is a log of JSON lines, or - for standard input. The logs of further
    processes, and older parts of each log, may follow it. paxiom searches for a run of the model
    that logs these lines.

    Exit codes: 0 the properties hold on this trace; 1 one is violated, or no run explains the log;
    2 a step is no longer enabled, the lasso is no longer a fair cycle, or the log is broken; 3 a
    liveness property is still pending, the default of an option has changed, neither FILE nor the
    command states any of the options, a limit was reached, or FILE is a run that did not explain
    its log.

    Args:
        file: A trace, a report that was saved with --json, or a log.
        model: The model and its options; by default, the built-in model that FILE names.
        pdb: Stop in the debugger at the start of the handler of the step with this number.
        logged: The function that says what a step logs: a NAME in the model's file, or
            FILE.py:NAME.
        options: The options for a log.
        output: How to show the report.
    """
    if logged is not None:
        logs, args = _split_logs(model)
        with output.working() as watch, sources_as_loaded():
            target = require_model(args)
            function = load.named_function(logged, target.path)
            files = [file, *logs]
            report = api.replay(
                target, files, pdb=pdb, logged=function, on_progress=watch, **options.arguments()
            )
        return output.publish(report, inputs=files)
    try:
        document = read_trace(file)
    except UserError as error:
        if file.suffix in LOG_SUFFIXES:
            error.args = (f"{error}. To check a log, give --logged FUNCTION",)
        raise
    # A spinner would overwrite the debugger's prompt, and the prompt must stay out of any JSON.
    debugging = redirect_stdout(sys.stderr if output.json else sys.stdout)
    with output.working() if pdb is None else debugging:
        target = recorded_target(document.origin, model)
        report = api.replay(target, document, pdb=pdb, **options.arguments())
    return output.publish(report, inputs=[file])


def _split_logs(words: tuple[str, ...]) -> tuple[list[Path], tuple[str, ...]]:
    """Return the further logs, and the model with its options. The model precedes any option."""
    first_option = next((at for at, word in enumerate(words) if re.match("-.", word)), len(words))
    position = max(first_option - 1, 0)
    return list(map(Path, words[:position])), words[position:]
