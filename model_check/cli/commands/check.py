"""The command ``paxiom check``."""

import os
import shlex
import textwrap
from dataclasses import replace
from pathlib import Path
from typing import Annotated

from msgspec import structs, to_builtins

from paxiom.model_check.analyses.record import ResultRecord, record_of
from paxiom.model_check.cli.app import app
from paxiom.model_check.cli.exit_codes import SUCCESS, VIOLATED, exit_code
from paxiom.model_check.cli.options import (
    AsJson,
    ModelArgs,
    Quiet,
    TraceOptions,
    require_model,
    require_writable,
)
from paxiom.model_check.cli.output import notify, save_trace, search, show_result, view_of
from paxiom.model_check.cli.reports import ReportOptions, Strict
from paxiom.model_check.explore.result import MANIFEST, Result, Verdict
from paxiom.model_check.explore.sweep.result import SweepResult
from paxiom.model_check.model.model import Model
from paxiom.model_check.model.source import location_of_rules, overriding_layer
from paxiom.model_check.report.progress import progress
from paxiom.model_check.report.viewer.page import page_of
from paxiom.model_check.targets.models import Target, shortest_name, split_mutant
from paxiom.model_check.targets.search import CI, CheckOptions, find, make, sweep
from paxiom.model_check.view.reports import baseline as baselines
from paxiom.model_check.view.reports.suites import Case, CaseOutcome, ReportError, suite_of
from paxiom.model_check.view.text.result import result_lines

SWEEP_TRACE = Path("sweep-trace.json")  # unless --trace names another file


def check(
    *model: ModelArgs,
    options: CheckOptions = CheckOptions(),
    output: TraceOptions = TraceOptions(),
    reports: ReportOptions = ReportOptions(),
    baseline: Annotated[Path | None, CI] = None,
    update_baseline: Annotated[bool, CI] = False,
    strict: Strict = False,
    as_json: AsJson = False,
    quiet: Quiet = False,
) -> int:
    """Check the properties of MODEL in every reachable state.

    MODEL takes its own options, such as --nodes 3; run "paxiom models MODEL" to list them. MODEL
    can also be a spec, such as spec:paxos. If you do not know which bounds to check, use --sweep.

    Exit codes: 0 HOLDS or PASSED; 1 VIOLATED, UNREACHED, a changed or missing baseline, or (with
    --strict) a warning; 2 invalid command or model; 3 INCOMPLETE or INCONCLUSIVE; 130 interrupted.

    :param baseline: Exit with 1 if a count, such as the number of states, differs from the one
        recorded in this file. With --sweep, repeat exactly the recorded configurations.
    :param update_baseline: Record the counts in the baseline.
    """
    model_name, args = require_model(model)
    name = shlex.join([shortest_name(model_name), *args, *["--sweep"] * options.sweep])
    if update_baseline and not baseline:
        raise ReportError("--update-baseline needs --baseline FILE")
    if baseline:
        if update_baseline:
            require_writable(None, baseline)
        baselines.require_usable(baseline)
    target = find(model_name)
    result: Result
    if options.sweep:
        repeat = (
            baselines.configurations(baseline, name) if baseline and not update_baseline else None
        )
        with progress(quiet=quiet) as watch:
            result = sweep(target, args, options, watch, repeat)
        instance, result, output = _with_reproduction(model_name, target, result, output)
    else:
        instance = make(target, args)
        result = search(instance, options, quiet=quiet, target=target)
    record = record_of(instance, result)
    save_trace(output, record.trace, page_of)
    suite = suite_of(
        name, record, location_of_rules(type(overriding_layer(instance.protocol)), _workspace())
    )
    suite = suite.strict() if strict else suite
    if baseline and (case := _baseline_case(baseline, name, record, update=update_baseline)):
        suite = replace(suite, cases=(*suite.cases, case))
    reports.publish([suite])
    show_result(
        to_builtins(record),
        lambda width: result_lines(record, width, view_of(output.detail)),
        as_json=as_json,
    )
    code = exit_code(result.verdict.value, result.stopped)
    checkpoints = (
        each for each in (options.checkpoint, options.resume) if each and (each / MANIFEST).exists()
    )
    if result.verdict is Verdict.INCOMPLETE and (directory := next(checkpoints, None)):
        notify(f"the search is saved: resume it with --resume {directory}")
    return VIOLATED if code == SUCCESS and suite.with_outcome(CaseOutcome.FAILED) else code


def _with_reproduction(
    name: str, target: Target, result: SweepResult, output: TraceOptions
) -> tuple[Model, SweepResult, TraceOptions]:
    """Add the command that reproduces a sweep's violation; return the model that traces record.

    If the configuration is too large to search, the command replays the trace, so it is saved.
    """
    if result.sweep.violating is None:
        return result.instance, result, output
    args = shlex.split(result.sweep.violating)
    own = {flag for each in app["check"].assemble_argument_collection() for flag in each.names}
    is_ambiguous = any(arg.partition("=")[0] in own for arg in args)  # as with a model's --workers
    words = ["check", name, *["--"] * is_ambiguous, *args]
    if not result.sweep.is_reproduced:
        output = replace(output, trace=output.trace or SWEEP_TRACE)
        mutant, _ = split_mutant(args)
        words = ["replay", str(output.trace), name, *(["--mutant", mutant] if mutant else [])]
    summary = structs.replace(result.sweep, command=shlex.join(["paxiom", *words]))
    return make(target, args), replace(result, sweep=summary), output


def _workspace() -> Path:
    """Return the base directory for paths in reports. In GitHub Actions, it is the checkout."""
    return Path(os.environ.get("GITHUB_WORKSPACE") or Path.cwd())


def _baseline_case(path: Path, name: str, record: ResultRecord, *, update: bool) -> Case | None:
    """Compare the counts with the baseline, or record them there."""
    if record.verdict in (Verdict.VIOLATED, Verdict.INCOMPLETE):
        notify(f"{path}: not compared: the search was incomplete")
        return None
    case = baselines.compare(path, name, record, update=update)
    notify(f"{path}: {name}: {case.verdict}")
    notify(textwrap.indent(case.detail, "  "))
    return case
