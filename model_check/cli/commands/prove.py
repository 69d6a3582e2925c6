"""The command ``paxiom prove``."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Annotated

from cyclopts import Parameter
from rich.text import Text

from paxiom.model_check.analyses.chain.quorums import (
    QUORUM,
    prove_quorums,
    theorem_lines,
)
from paxiom.model_check.analyses.chain.records import ProofsRecord, SpecProofs, worst
from paxiom.model_check.analyses.chain.specs import prove_spec
from paxiom.model_check.cli.exit_codes import SUCCESS, exit_code
from paxiom.model_check.cli.options import AsJson, Quiet
from paxiom.model_check.cli.output import show_result
from paxiom.model_check.cli.reports import ReportOptions
from paxiom.model_check.model.model import UserError
from paxiom.model_check.targets.search import Workers, within
from paxiom.model_check.targets.specs import find
from paxiom.model_check.view.reports.suites import suite_of_quorums, suite_of_spec
from paxiom.model_check.view.text.progress import counting
from paxiom.model_check.view.text.proofs import formula_lines, quorums_lines, specs_lines
from paxiom.proofs.cross_check import Cvc5MissingError, require_cvc5
from paxiom.proofs.prove import Options
from paxiom.spec.abstract import SPECS
from paxiom.spec.logic.system import System
from paxiom.spec.logic.text import system_lines


def prove(
    *names: Annotated[str, Parameter(name="SPEC")],
    cross_check: bool = False,
    seeds: Annotated[int, within(0, 1_000)] = 0,
    audit: bool = False,
    show: bool = False,
    workers: Workers | None = None,
    reports: ReportOptions = ReportOptions(),
    as_json: AsJson = False,
    quiet: Quiet = False,
) -> int:
    """Prove that the invariants of each SPEC are inductive, for any number of nodes.

    Exit codes: 0 everything is proved, and not vacuously; 1 a counterexample to induction, a
    vacuous proof, a failed audit, or a theorem that is false or not tight; 2 invalid command or
    spec; 3 a solver gave up; 130 interrupted.

    :param names: A built-in spec, FILE.py:CLASS, or the word "quorum", which selects the theorems
        that justify the specs' quorum axioms; default: all built-in specs and theorems.
    :param cross_check: Check each proof with cvc5 as well.
    :param seeds: Repeat each proof with this many additional random seeds for the solver.
    :param audit: Omit each guard, axiom and invariant in turn, and report which are needed.
    :param show: Print the specs as formulas instead of proving them.
    """
    selected = tuple(dict.fromkeys(names)) or (*SPECS, QUORUM)
    systems = {name: find(name, other_names=(QUORUM,)) for name in selected if name != QUORUM}
    if show:
        _show(selected, systems, as_json=as_json)
        return SUCCESS
    if cross_check:
        try:
            require_cvc5()
        except Cvc5MissingError as error:
            raise UserError(str(error)) from None
    options = Options(cross_check=cross_check, seeds=seeds, workers=workers)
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
        if specs and quorums:
            yield Text()
        if quorums:
            yield from quorums_lines(quorums, width, details=not specs)

    show_result(ProofsRecord(specs=specs, quorums=quorums), lines, as_json=as_json)
    return exit_code(worst(each.verdict for each in (*specs, quorums) if each))


def _show(names: Sequence[str], systems: Mapping[str, System], *, as_json: bool) -> None:
    texts = {
        name: theorem_lines() if name == QUORUM else list(system_lines(systems[name]))
        for name in names
    }
    show_result({"specs": texts}, lambda _: formula_lines(texts), as_json=as_json)
