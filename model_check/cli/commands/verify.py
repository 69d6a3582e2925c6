"""The command ``paxiom verify``."""

from dataclasses import asdict
from typing import Annotated

from cyclopts import Parameter

from paxiom.model_check import api
from paxiom.model_check.cli.options import ModelArgs, SearchOptions, require_model
from paxiom.model_check.cli.output import Output


def verify(
    *model: ModelArgs,
    cross_check: Annotated[bool | None, Parameter(negative="--no-cross-check")] = None,
    options: SearchOptions = SearchOptions(),
    output: Output = Output(),
) -> int:
    """Check that the code of MODEL refines a spec, and prove the spec for any number of nodes.

    The result is a chain of checks and proofs. Link 1 checks the refinement within the bounds of
    MODEL. Link 2 proves the spec's invariants for any number of nodes. Link 3 proves any axioms for
    the quorums of MODEL, also at the next two values of --nodes. Where applicable, link 4 proves
    that the spec refines consensus or a replicated log. The last link checks MODEL's own
    properties, within its bounds.

    MODEL must have the option --refinement, or be built with paxiom.logic.refined.

    Exit codes: 0 every link holds; 1 a link failed, or --strict is set and there is a warning;
    2 invalid command or model; 3 a link is incomplete (a search reached a limit, a solver gave up,
    or an axiom is not an instance of the theorem that it names); 130 interrupted.

    :param cross_check: Check each proof with cvc5 as well; default: on if cvc5 is installed.
    """
    with output.working() as watch:
        target = require_model(model)
        report = api.verify(target, cross_check=cross_check, **asdict(options), on_progress=watch)
    return output.publish(report)
