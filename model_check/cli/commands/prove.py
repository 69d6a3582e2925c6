"""The command ``paxiom prove``."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Annotated

from cyclopts import Group, Parameter
from rich.text import Text

from paxiom.model_check.analyses.chain.inference import DEFAULT_SECONDS, infer_spec
from paxiom.model_check.analyses.chain.quorums import (
    QUORUM,
    prove_quorums,
    theorem_lines,
)
from paxiom.model_check.analyses.chain.records import (
    InferenceRecord,
    ProofsRecord,
    SpecProofs,
    worst,
)
from paxiom.model_check.analyses.chain.specs import prove_spec
from paxiom.model_check.cli.exit_codes import SUCCESS, exit_code
from paxiom.model_check.cli.options import AsJson, Quiet, TraceOptions
from paxiom.model_check.cli.output import save_trace, show_result, view_of
from paxiom.model_check.cli.reports import ReportOptions
from paxiom.model_check.model.errors import UserError
from paxiom.model_check.report.progress import counting, inferring
from paxiom.model_check.report.viewer.page import page_of
from paxiom.model_check.targets.search import Limits, Workers, within
from paxiom.model_check.targets.specs import find, find_spec
from paxiom.model_check.view.reports.suites import (
    suite_of_inference,
    suite_of_quorums,
    suite_of_spec,
)
from paxiom.model_check.view.text.inference import inference_lines, suggestion_lines
from paxiom.model_check.view.text.proofs import formula_lines, quorums_lines, specs_lines
from paxiom.proofs.cross_check import Cvc5MissingError, require_cvc5
from paxiom.proofs.prove import Options
from paxiom.spec.abstract import SPECS
from paxiom.spec.logic.formulas import LogicError
from paxiom.spec.logic.system import System
from paxiom.spec.logic.text import system_lines

INFERENCE = Parameter(group=Group("Inference", sort_key=0))


@Parameter(name="*")
@dataclass(frozen=True, slots=True, kw_only=True)
class InferenceOptions:
    """Whether and how to infer invariants."""

    infer: Annotated[bool, INFERENCE] = False
    """Search for the invariants that one SPEC lacks, or for a trace that violates it."""
    max_seconds: Annotated[float, INFERENCE] = DEFAULT_SECONDS
    """Stop the search after this many seconds."""
    seed: Annotated[int, within(0, 2**32 - 1), INFERENCE] = 0
    """Seed of the search's random choices."""

    def __post_init__(self) -> None:
        Limits(max_seconds=self.max_seconds)  # rejects an invalid limit


def prove(
    *names: Annotated[str, Parameter(name="SPEC")],
    inference: InferenceOptions = InferenceOptions(),
    cross_check: bool = False,
    seeds: Annotated[int, within(0, 1_000)] = 0,
    audit: bool = False,
    show: bool = False,
    workers: Workers | None = None,
    output: TraceOptions = TraceOptions(),
    reports: ReportOptions = ReportOptions(),
    as_json: AsJson = False,
    quiet: Quiet = False,
) -> int:
    """Prove that the invariants of each SPEC are inductive, for any number of nodes.

    With --infer, the spec needs only its safety properties. The result is a proof with lemmas to
    paste into the spec, a trace that violates the spec, or a report of how far the search got.

    Exit codes: 0 everything is proved, and not vacuously; 1 a counterexample to induction, an
    unsafe spec, a vacuous proof, a failed audit, or a theorem that is false or not tight; 2 invalid
    command or spec; 3 a solver gave up, or --infer found no proof; 130 interrupted.

    :param names: A built-in spec, FILE.py:CLASS, or the word "quorum", which selects the theorems
        that justify the specs' quorum axioms; default: all built-in specs and theorems.
    :param cross_check: Check each proof with cvc5 as well.
    :param seeds: Repeat each proof with this many additional random seeds for the solver.
    :param audit: Omit each guard, axiom and invariant in turn, and report which are needed.
    :param show: Print the specs as formulas instead of proving them.
    """
    selected = tuple(dict.fromkeys(names)) or (*SPECS, QUORUM)
    _require_compatible(selected, inference, output, show=show)
    if cross_check and not show:
        try:
            require_cvc5()
        except Cvc5MissingError as error:
            raise UserError(str(error)) from None
    options = Options(cross_check=cross_check, seeds=seeds, workers=workers)
    if inference.infer:
        record = _infer(selected[0], inference, options, audit=audit, quiet=quiet)
        save_trace(output, record.trace, page_of)
        reports.publish([suite_of_inference(record)])
        view = view_of(output.detail)
        show_result(record, lambda width: inference_lines(record, width, view), as_json=as_json)
        return exit_code(record.verdict, record.stopped)
    systems = {name: find(name, other_names=(QUORUM,)) for name in selected if name != QUORUM}
    if show:
        _show(selected, systems, as_json=as_json)
        return SUCCESS
    specs: list[SpecProofs] = []
    quorums = None
    with counting(quiet=quiet) as watch:
        for name, system in systems.items():
            specs.append(prove_spec(name, system, options, watch, audit=audit))
            if not specs[-1].complete:
                break
        if QUORUM in selected and all(each.complete for each in specs):
            quorums = prove_quorums(
                watch(QUORUM, "theorems"), cross_check=cross_check, workers=workers
            )
    suites = [*map(suite_of_spec, specs), *([suite_of_quorums(quorums)] if quorums else [])]
    reports.publish(suites)

    def lines(width: int) -> Iterator[Text]:
        if specs:
            yield from specs_lines(specs, width)
            yield from suggestion_lines(specs, width)
        if specs and quorums:
            yield Text()
        if quorums:
            yield from quorums_lines(quorums, width, details=not specs)

    show_result(ProofsRecord(specs=specs, quorums=quorums), lines, as_json=as_json)
    return exit_code(worst(each.verdict for each in (*specs, quorums) if each))


def _require_compatible(
    names: Sequence[str], inference: InferenceOptions, output: TraceOptions, *, show: bool
) -> None:
    """Reject options that would be ignored."""
    if not inference.infer:
        if inference != InferenceOptions():
            raise UserError("--max-seconds and --seed apply only to --infer")
        if output != TraceOptions():
            raise UserError("--trace, --html and --detail apply only to --infer")
    elif show:
        raise UserError("--show proves nothing, so it cannot be combined with --infer")
    elif len(names) != 1 or QUORUM in names:
        raise UserError("--infer takes one spec, as in: paxiom prove my_spec.py:MySpec --infer")


def _infer(
    name: str, inference: InferenceOptions, options: Options, *, audit: bool, quiet: bool
) -> InferenceRecord:
    spec = find_spec(name)
    try:
        with inferring(quiet=quiet) as watch:
            return infer_spec(
                name,
                spec,
                max_seconds=inference.max_seconds,
                seed=inference.seed,
                on_progress=watch,
                options=options,
                audit=audit,
            )
    except LogicError as error:
        raise UserError(str(error)) from None


def _show(names: Sequence[str], systems: Mapping[str, System], *, as_json: bool) -> None:
    texts = {
        name: theorem_lines() if name == QUORUM else list(system_lines(systems[name]))
        for name in names
    }
    show_result({"specs": texts}, lambda _: formula_lines(texts), as_json=as_json)
