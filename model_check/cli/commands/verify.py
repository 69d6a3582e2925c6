"""The command ``paxiom verify``."""

from collections.abc import Sequence
from itertools import product
from typing import Annotated

from cyclopts import Parameter

from paxiom.model_check.analyses.chain.chain import (
    Sizes,
    chain_of,
    missing_properties,
    no_instance_link,
    properties_link,
    proved_links,
    refinement_link,
)
from paxiom.model_check.analyses.chain.records import ChainRecord, ChainVerdict
from paxiom.model_check.cli.exit_codes import SUCCESS, VIOLATED, exit_code
from paxiom.model_check.cli.options import (
    AsJson,
    ModelArgs,
    Quiet,
    TraceOptions,
    require_model,
)
from paxiom.model_check.cli.output import save_trace, search, show_result, view_of
from paxiom.model_check.cli.reports import ReportOptions, Strict
from paxiom.model_check.model.errors import NoInstanceError, UserError
from paxiom.model_check.model.options import parse_options
from paxiom.model_check.refinement.instance import set_sorts
from paxiom.model_check.report.layout import count
from paxiom.model_check.report.progress import counting
from paxiom.model_check.report.viewer.page import page_of
from paxiom.model_check.targets.models import Target, built_in
from paxiom.model_check.targets.search import SearchOptions, find, make
from paxiom.model_check.view.reports.suites import suite_of_chain
from paxiom.model_check.view.text.chain import chain_lines
from paxiom.proofs.cross_check import Cvc5MissingError, require_cvc5
from paxiom.proofs.prove import Options
from paxiom.spec.logic.structure import Scope

REFINEMENT_FLAG = "--refinement"  # the model option that enables refinement checking


def verify(
    *model: ModelArgs,
    cross_check: Annotated[bool | None, Parameter(negative="--no-cross-check")] = None,
    options: SearchOptions = SearchOptions(),
    output: TraceOptions = TraceOptions(),
    reports: ReportOptions = ReportOptions(),
    strict: Strict = False,
    as_json: AsJson = False,
    quiet: Quiet = False,
) -> int:
    """Check that the code of MODEL refines a spec, and prove the spec for any number of nodes.

    The result is a chain of checks and proofs. Link 1 checks the refinement within the bounds of
    MODEL. Link 2 proves the spec's invariants for any number of nodes. Link 3 proves its axioms for
    the quorums of MODEL, also at the next two values of --nodes. Where applicable, link 4 proves
    that the spec refines consensus or a replicated log. The last link checks MODEL's own
    properties, within its bounds.

    MODEL must have the option --refinement, or be built with paxiom.logic.refined.

    Exit codes: 0 every link holds; 1 a link failed, or --strict is set and there is a warning;
    2 invalid command or model; 3 a link is incomplete (a search reached a limit, a solver gave up,
    or an axiom is not an instance of the theorem that it names); 130 interrupted.

    :param cross_check: Check each proof with cvc5 as well; default: on if cvc5 is installed.
    """
    name, args = require_model(model)
    proof_options = Options(cross_check=_use_cvc5(requested=cross_check), workers=options.workers)
    chain = _chain(name, args, options, proof_options, quiet=quiet)
    traces = (link.search.trace for link in chain.links if link.search is not None)
    save_trace(output, next(filter(None, traces), None), page_of)
    suite = suite_of_chain(chain)
    reports.publish([suite.strict() if strict else suite])
    show_result(
        chain, lambda width: chain_lines(chain, width, view_of(output.detail)), as_json=as_json
    )
    code = exit_code(chain.verdict)
    return VIOLATED if code == SUCCESS and strict and suite.warnings else code


def _use_cvc5(*, requested: bool | None) -> bool:
    if requested is False:
        return False
    try:
        require_cvc5()
    except Cvc5MissingError as error:
        if requested:
            raise UserError(str(error)) from None
        return False
    return True


def _chain(
    name: str, args: Sequence[str], options: SearchOptions, proof_options: Options, *, quiet: bool
) -> ChainRecord:
    """Verify every link, even after a failure; on Ctrl-C, return the links finished so far."""
    target, args = find(name).with_mutant(args)
    refining = [*args, *([REFINEMENT_FLAG] if _supports_refinement(target) else [])]
    try:
        model = make(target, refining)
    except NoInstanceError as error:
        system, sizes, unrefined = error.scope.system, _sizes(target, refining, error.scope), None
        links = [no_instance_link(name, system, str(error))]
    else:
        if model._refines is None:
            raise UserError(_no_refinement_message(name))
        system, sizes = model._refines.system, _sizes(target, refining, model._refines)
        unrefined = make(target, [arg for arg in args if arg != REFINEMENT_FLAG]).unrefined()
        if missing := missing_properties(model, system):
            raise UserError(f"{name} refines {system.name}, but lacks the property {missing[0]}")
        links = [refinement_link(model, search(model, options, quiet=quiet, target=target))]
    if links[0].verdict is not ChainVerdict.INTERRUPTED:
        with counting(quiet=quiet) as watch:
            links += proved_links(system, sizes, proof_options, watch)
    if unrefined and unrefined.properties and links[-1].verdict is not ChainVerdict.INTERRUPTED:
        links.append(
            properties_link(unrefined, search(unrefined, options, quiet=quiet, target=target))
        )
    return chain_of(name, system, links)


def _sizes(target: Target, args: Sequence[str], scope: Scope) -> Sizes:
    """Return the model's own instance ``scope``, and those with the next two numbers of nodes."""
    given = parse_options(target.name, target.options(), args)
    nodes = next((given.get(x, x.default) for x in target.options() if x.name == "nodes"), None)
    if not isinstance(nodes, int):
        return {"the model's own nodes": scope, "more": "it has no option --nodes"}

    members = [each.name for each in set_sorts(scope.system).values()]
    numbers = {
        x: n for x, n in given.items() if type(n) is int and n != x.default and x.name != "nodes"
    }

    def instance(*changes: str) -> Scope | str:
        try:
            other = make(target, [*args, *changes])._refines
        except NoInstanceError as error:
            other = error.scope
        except UserError as error:
            return f"the model rejects that ({error})"
        is_same_spec = other and other.system.theorems == scope.system.theorems
        return other if other and is_same_spec else "the model then refines another spec, or none"

    def larger(size: int) -> Scope | str:
        found = instance(f"--nodes={size}")
        for (option, value), change in product(numbers.items(), (-1, 1)):
            varied = instance(f"--nodes={size}", f"{option}={value + change}")
            if (
                isinstance(found, Scope)
                and isinstance(varied, Scope)
                and any(found.rigid.get(each) != varied.rigid.get(each) for each in members)
            ):
                return f"{option} fixes the quorums"
        return found

    return {count(nodes, "node"): scope} | {f"{x} nodes": larger(x) for x in (nodes + 1, nodes + 2)}


def _supports_refinement(target: Target) -> bool:
    return REFINEMENT_FLAG in map(str, target.options())


def _no_refinement_message(name: str) -> str:
    refining = [
        each for each, factory in built_in().items() if _supports_refinement(Target(each, factory))
    ]
    return (
        f"{name} refines no spec; the built-in models that do are {', '.join(refining)}. To make "
        "one of your own, use paxiom.logic.refined"
    )
