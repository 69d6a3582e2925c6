"""The safety argument for an implementation, as a chain of five links.

1. The code refines a spec: by model checking, within bounds.
2. The spec is safe: by SMT solvers, for any number of nodes.
3. The spec's axioms hold: by cardinality theorems, whose hypotheses are checked at a few sizes.
4. The spec refines consensus or a replicated log: by SMT solvers, for any number of nodes. This
   link is included only for an unmodified built-in spec that has such a refinement mapping.
5. The model's own properties hold: by a second search, within bounds.

Each link states its claim and its assumptions. The chain holds if every link does.
"""

import time
from collections.abc import Iterator, Mapping
from typing import Final

from paxiom.model_check.analyses.chain.quorums import prove_one
from paxiom.model_check.analyses.chain.records import (
    Axiom,
    ChainLink,
    ChainRecord,
    ChainVerdict,
    ProofVerdict,
    worst,
)
from paxiom.model_check.analyses.chain.specs import prove_spec
from paxiom.model_check.analyses.record import ResultRecord, record_of
from paxiom.model_check.explore.progress import CounterFactory
from paxiom.model_check.explore.result import INTERRUPTED, Result
from paxiom.model_check.explore.result import Verdict as SearchVerdict
from paxiom.model_check.model.model import Model
from paxiom.model_check.refinement.facts import OUTPUT_HINT
from paxiom.model_check.refinement.refinement import must_be_non_empty, non_empty_name, required
from paxiom.proofs.axioms import has_initial_state, order_mismatch, quorum_mismatch
from paxiom.proofs.prove import Options
from paxiom.proofs.quorum import THEOREMS
from paxiom.spec.abstract import SPECS
from paxiom.spec.abstract.abstractions import ABSTRACTIONS
from paxiom.spec.logic.abstraction import Abstraction
from paxiom.spec.logic.structure import Scope
from paxiom.spec.logic.system import ORDER, System
from paxiom.spec.logic.text import system_lines, text, update_line

BOUNDS: Final = "the bounds hide no violation"
ATOMIC: Final = "handlers are atomic, except for faults between two effects"
INDUCTION: Final = "induction over steps, which is done outside the solver"
SOLVERS: Final = "the solvers and our SMT encoding are sound"
FROM_SEARCH: Final = {
    SearchVerdict.HOLDS: ChainVerdict.HOLDS,
    SearchVerdict.VIOLATED: ChainVerdict.FAILED,
    SearchVerdict.UNREACHED: ChainVerdict.FAILED,
}
FROM_PROOF: Final = {
    ProofVerdict.PROVED: ChainVerdict.HOLDS,
    ProofVerdict.NOT_TIGHT: ChainVerdict.HOLDS,
    ProofVerdict.UNKNOWN: ChainVerdict.INCOMPLETE,
    ProofVerdict.INTERRUPTED: ChainVerdict.INTERRUPTED,
}

# For each size of a model, such as "4 nodes": its instance of the spec, or why it was not checked.
Sizes = Mapping[str, Scope | str]


def chain_of(name: str, system: System, links: list[ChainLink]) -> ChainRecord:
    """Combine links into a chain, whose verdict is the worst of theirs."""
    verdict = worst(each.verdict for each in links)
    if verdict is ChainVerdict.ASSUMED:
        verdict = ChainVerdict.INCOMPLETE
    return ChainRecord(name=name, spec=system.name, verdict=verdict, links=links)


# --- 1 and 5: searches -------------------------------------------------------------------------


def missing_properties(model: Model, system: System) -> list[str]:
    """Return the properties that a refinement requires but ``model`` lacks."""
    names = {each.name for each in model.properties}
    return [each for each in required(system) if each not in names]


def refinement_link(model: Model, result: Result) -> ChainLink:
    """Return the link for the ``result`` of searching a ``model`` that refines a spec."""
    assert model._refines is not None
    protocol, system = model.protocol_name, model._refines.system
    link = properties_link(model, result)
    failure = link.failure
    relations = must_be_non_empty(system)
    unreached = [each for each in relations if not result.examples.get(non_empty_name(each))]
    if result.verdict is SearchVerdict.UNREACHED and unreached:
        failure = (
            "The check may be vacuous, because these relations are empty in every state: "
            f"{', '.join(unreached)}. Either the bounds "
            f"are too small, or the monitor does not record them for {protocol} ({OUTPUT_HINT})."
        )
    return _refinement(protocol, system, link.scope, link.verdict, failure, link.search)


def properties_link(model: Model, result: Result) -> ChainLink:
    """Return the link for the ``result`` of checking the properties of ``model``."""
    record = record_of(model, result)
    verdict = FROM_SEARCH.get(result.verdict, ChainVerdict.INCOMPLETE)
    failure = ""
    if result.violation and record.trace and (prop := record.trace.property):
        failure = " ".join(filter(None, (prop.description, prop.explanation)))
    elif result.verdict is SearchVerdict.UNREACHED:
        unreached = (name for name, reached in result.examples.items() if not reached)
        failure = f"Never reached: {', '.join(unreached)}."
    names = ", ".join(each.name for each in model.all_properties)
    visited = "the states visited" if result.stopped or result.inexact else "every reachable state"
    return ChainLink(
        title="the model's own properties hold",
        claim=f"{model.protocol_name} satisfies {names}.",
        scope=f"{visited} within these bounds",
        assumed=[BOUNDS, ATOMIC],
        verdict=ChainVerdict.INTERRUPTED if result.stopped == INTERRUPTED else verdict,
        seconds=record.seconds,
        failure=failure,
        search=record,
    )


def no_instance_link(name: str, system: System, message: str) -> ChainLink:
    """Return the failed link of a model that is not an instance of the spec."""
    scope = "none: the model is not an instance of the spec"
    return _refinement(name, system, scope, ChainVerdict.FAILED, message)


def _refinement(
    protocol: str,
    system: System,
    scope: str,
    verdict: ChainVerdict,
    failure: str,
    search: ResultRecord | None = None,
) -> ChainLink:
    return ChainLink(
        title="the code refines the spec",
        claim=f"Every step of {protocol} is an action of the spec {system.name} or a "
        "stuttering step, and every state satisfies the invariants that link 2 proves.",
        scope=scope,
        assumed=[
            BOUNDS,
            "the refinement mapping gives the spec's relations their intended meaning",
            ATOMIC,
        ],
        verdict=verdict,
        seconds=search.seconds if search else 0.0,
        failure=failure,
        search=search,
    )


# --- 2 to 4: proofs of the spec, its axioms and refinement ---------------------------------------


def proved_links(
    system: System, sizes: Sizes, options: Options, progress: CounterFactory
) -> Iterator[ChainLink]:
    """Prove links 2 to 4 in order, stopping if one is interrupted."""
    assumed = (
        "axioms and the guards of initial()" if system.initial.guards else "axioms of the spec"
    )
    proofs = prove_spec(system.name, system, options, progress)
    safety = "; ".join(f"{name}: {text(formula)}" for name, formula in system.safety.items())
    yield ChainLink(
        title="the spec is safe",
        claim=f"In every state that {system.name} reaches, {safety}",
        scope=_unbounded_scope(system),
        assumed=[f"the {assumed} (link 3)", INDUCTION, SOLVERS],
        verdict=FROM_PROOF.get(proofs.verdict, ChainVerdict.FAILED),
        seconds=proofs.seconds,
        proofs=proofs,
    )
    if not proofs.complete:
        return
    link = _axioms_link(system, sizes, progress, cross_check=options.cross_check)
    yield link
    abstraction = _abstraction_of(system)
    if abstraction and link.verdict is not ChainVerdict.INTERRUPTED:
        yield _abstraction_link(system, abstraction, options, progress)


def _unbounded_scope(system: System) -> str:
    return f"domains of any size for the sorts {', '.join(sort.__name__ for sort in system.sorts)}"


def _axioms_link(
    system: System, sizes: Sizes, progress: CounterFactory, *, cross_check: bool
) -> ChainLink:
    """Check that each axiom is an instance of its theorem, and prove that theorem."""
    scopes = {size: each for size, each in sizes.items() if isinstance(each, Scope)}
    skipped = (
        f"not with {size}, because {why}" for size, why in sizes.items() if size not in scopes
    )
    start, count = time.perf_counter(), progress("quorums", "axioms")
    axioms: list[Axiom] = []
    completion = ChainVerdict.HOLDS
    try:
        for name in system.axioms:
            axioms.append(_axiom(system, scopes, name, cross_check=cross_check))
            count(len(axioms))
        axioms += _guards(system)
    except KeyboardInterrupt:
        completion = ChainVerdict.INTERRUPTED
    return ChainLink(
        title="the axioms of the spec hold",
        claim=f"The axioms of {system.name} hold for the quorums that the model gives Refinement.",
        scope="; ".join([f"checked with {', '.join(scopes)}", *skipped]),
        assumed=[
            "at other sizes than in link 1, the code uses these quorums",
            "the theorems' hypotheses also hold at the sizes that were not checked",
            SOLVERS,
        ],
        verdict=worst([completion, *(each.verdict for each in axioms)]),
        seconds=round(time.perf_counter() - start, 3),
        axioms=axioms,
    )


def _guards(system: System) -> Iterator[Axiom]:
    """Yield the guards of ``initial``, which all hold only if they exclude no instance."""
    holds = not system.initial.guards or has_initial_state(system)
    unproved = (
        "initial() may have no state in some model of the axioms; state what it assumes as an "
        "@axiom(because=...), and give initial values by updates"
    )
    for index, guard in enumerate(system.initial.guards):
        yield Axiom(
            name=f"guard {index} of initial()",
            formula=text(guard),
            because="Z3 proves that every instance has an initial state" if holds else "",
            theorem=None,
            unproved=None if holds else unproved,
            verdict=ChainVerdict.HOLDS if holds else ChainVerdict.ASSUMED,
        )


def _mismatch(scopes: Mapping[str, Scope], name: str, reason: str) -> str | None:
    """Explain the first size at which the axiom ``name`` does not follow from ``reason``."""
    for size, scope in scopes.items():
        formula = scope.system.axioms[name]
        if reason == ORDER:
            problem = order_mismatch(formula, scope)
        else:
            problem = quorum_mismatch(formula, THEOREMS[reason], scope)
        if problem:
            return f"with {size}, {problem}"
    return None


def _axiom(system: System, scopes: Mapping[str, Scope], name: str, *, cross_check: bool) -> Axiom:
    formula, reason = system.axioms[name], system.theorems[name]
    if reason == ORDER or reason in THEOREMS:
        unproved = _mismatch(scopes, name, reason)
    else:
        problem = f"no theorem is called {reason!r}" if reason else "it names no theorem"
        unproved = (
            f"{problem}; `paxiom prove quorum --show` lists the names for @axiom(because=...)"
        )
    theorem, verdict = None, ChainVerdict.ASSUMED if unproved else ChainVerdict.HOLDS
    if reason in THEOREMS and not unproved:
        theorem = prove_one(THEOREMS[reason], cross_check=cross_check)
        verdict = FROM_PROOF.get(theorem.verdict, ChainVerdict.FAILED)
    return Axiom(
        name=name,
        formula=text(formula),
        because=reason,
        theorem=theorem,
        unproved=unproved,
        verdict=verdict,
    )


def _abstraction_of(system: System) -> Abstraction | None:
    """Return the abstraction that ``system`` refines, if it is an unmodified built-in spec."""
    lines = list(system_lines(system))
    for name, abstraction in ABSTRACTIONS.items():
        if list(system_lines(SPECS[name]().system)) == lines:
            return abstraction()
    return None


def _abstraction_link(
    system: System, abstraction: Abstraction, options: Options, progress: CounterFactory
) -> ChainLink:
    name = abstraction.abstract.name
    proofs = prove_spec(name, system, options, progress, abstraction=abstraction)
    return ChainLink(
        title=f"the spec refines {name}",
        claim=f"Every initial state of {system.name} is an initial state of {name}, and each of "
        f"its steps is a step of {name} or a stuttering step.",
        scope=_unbounded_scope(system),
        assumed=["the invariants of the spec (link 2)", INDUCTION, SOLVERS],
        verdict=FROM_PROOF.get(proofs.verdict, ChainVerdict.FAILED),
        seconds=proofs.seconds,
        proofs=proofs,
        definitions=list(map(update_line, abstraction.relations)),
    )
