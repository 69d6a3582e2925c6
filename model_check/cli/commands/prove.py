"""The command ``paxiom prove``."""

from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass
from typing import Annotated

from cyclopts import Group, Parameter
from rich.text import Text

from paxiom.model_check import api
from paxiom.model_check.base.errors import UserError
from paxiom.model_check.base.json_values import plain
from paxiom.model_check.base.layout import HEAD
from paxiom.model_check.cli import output as terminal
from paxiom.model_check.cli.options import Accepted, Workers, within
from paxiom.model_check.cli.output import Output
from paxiom.model_check.report.exit_codes import SUCCESS
from paxiom.model_check.targets.specs import named_spec
from paxiom.model_check.traces.view import Detail
from paxiom.proofs.inference.infer import DEFAULT_SECONDS
from paxiom.proofs.quorum import THEOREMS
from paxiom.spec.abstract import SPECS
from paxiom.spec.logic.text import system_lines

INFERENCE = Parameter(group=Group("Inference", sort_key=0))


@Parameter(name="*")
@dataclass(frozen=True, slots=True, kw_only=True)
class ProofOptions:
    """What to prove, and how."""

    infer: Annotated[bool, INFERENCE] = False
    """Search for the invariants that one SPEC lacks, or for a trace that violates it."""
    max_seconds: Annotated[
        float | None,
        INFERENCE,
        Parameter(help=f"Stop the search after this many seconds; default: {DEFAULT_SECONDS:g}."),
    ] = None
    seed: Annotated[int, within(0, 2**32 - 1), INFERENCE] = 0
    """Seed of the search's random choices."""
    cross_check: bool = False
    """Check each proof with cvc5 as well."""
    repeats: Annotated[int, within(0, 1_000)] = 0
    """Repeat each proof this many times, each time with another random seed for the solver."""
    audit: bool = False
    """Omit each guard, axiom and invariant in turn, and report which are needed."""
    workers: Workers | None = None
    accept: Accepted = ()


def prove(
    *names: Annotated[str, Parameter(name="SPEC")],
    options: ProofOptions = ProofOptions(),
    show: bool = False,
    output: Output = Output(),
) -> int:
    """Prove that the invariants of each SPEC are inductive, for any number of nodes.

    With --infer, the spec needs only its safety properties. The result is a proof with lemmas to
    paste into the spec, a trace that violates the spec, or a report of how far the search got.

    Exit codes: 0 everything is proved, and not vacuously; 1 a counterexample to induction, an
    unsafe spec, a vacuous proof, a failed audit, or a theorem that is false or not tight; 2 invalid
    command or spec; 3 a solver gave up, or --infer found no proof; 130 interrupted.

    :param names: A built-in spec, FILE.py:CLASS, or the word "quorum", which selects the theorems
        that justify the specs' quorum axioms; default: all built-in specs and theorems.
    :param show: Print the specs as formulas instead of proving them.
    """
    if show:
        if options != ProofOptions() or output != Output(quiet=output.quiet):
            raise UserError("--show proves nothing, so it takes no other option")
        with output.working():
            lines = list(_formulas(names or (*SPECS, api.QUORUM)))
        terminal.show(lambda _: lines[1:])  # no blank line precedes the first title
        return SUCCESS
    if not options.infer and (output.trace or output.html or output.detail is not Detail.RELEVANT):
        raise UserError("--trace, --html and --detail apply only to --infer")
    with output.working() as watch:
        report = api.prove(*names, **asdict(options), on_progress=watch)
    return output.publish(report)


def _formulas(names: Sequence[str]) -> Iterator[Text]:
    for name in dict.fromkeys(names):
        if name == api.QUORUM:
            title = name
            lines = ["", *(f"  {key}: {theorem}" for key, theorem in THEOREMS.items())]
        else:
            _, spec = named_spec(name, other_names=(api.QUORUM,))
            title, *lines = system_lines(spec.system)
        yield from (Text(), Text(plain(title), HEAD), *(Text(plain(line)) for line in lines))
