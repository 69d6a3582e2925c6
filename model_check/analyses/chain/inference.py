"""Infer the invariants of a spec, and hand the result to the prover or to the model checker."""

import shlex
from collections.abc import Callable, Iterator
from dataclasses import replace

from paxiom.model_check.analyses.chain.records import InferenceRecord, LemmaRecord, ProofVerdict
from paxiom.model_check.analyses.chain.specs import prove_spec
from paxiom.model_check.refinement.spec_model import enumerable, replayed
from paxiom.model_check.report.trace.format import TraceDocument
from paxiom.model_check.report.trace.recording import trace_document
from paxiom.model_check.targets.specs import PREFIX, with_origin
from paxiom.proofs.counterexample import rows_of
from paxiom.proofs.inference.infer import DEFAULT_SECONDS, infer
from paxiom.proofs.inference.result import (
    Inference,
    InferenceOutcome,
    InferenceProgress,
    StopReason,
    Violation,
)
from paxiom.proofs.prove import Options
from paxiom.spec.logic.source import lemma_source
from paxiom.spec.logic.system import Spec
from paxiom.spec.logic.text import text

__all__ = ["DEFAULT_SECONDS", "Options", "infer_spec"]

TUTORIAL = "docs/tutorial/inference.md"


def infer_spec(
    name: str,
    spec: Spec,
    *,
    max_seconds: float,
    seed: int,
    on_progress: Callable[[InferenceProgress], None],
    options: Options,
    audit: bool = False,
) -> InferenceRecord:
    """Infer lemmas for ``spec``. If they are inductive, the ordinary prover gives the verdict.

    Raises:
        LogicError: If the spec has no safety property, contradictory axioms or no initial state.
    """
    latest = InferenceProgress("starting", seconds=0.0, states=0, ctis=0, lemmas=0)

    def report(progress: InferenceProgress) -> None:
        nonlocal latest
        latest = progress
        on_progress(progress)

    def counter(_: str, noun: str) -> Callable[[int], None]:
        return lambda number: report(replace(latest, activity=f"final proof: {number} {noun}"))

    inference = infer(spec.system, seconds=max_seconds, seed=seed, on_progress=report)
    source, violation = lemma_source(spec, inference.lemmas), inference.violation
    names = (each.replace("_", " ") for each in source.methods)
    lemmas = dict(zip(names, inference.lemmas, strict=True))
    proofs = None
    if inference:
        system = replace(spec.system, invariants={**spec.system.invariants, **lemmas})
        proofs = prove_spec(name, system, options, counter, audit=audit)
    return InferenceRecord(
        name=name,
        verdict=proofs.verdict if proofs else ProofVerdict(inference.outcome),
        seed=seed,
        max_seconds=max_seconds,
        seconds=round(inference.seconds, 3),
        lemmas=[
            LemmaRecord(name=title, formula=text(lemma), source=method)
            for (title, lemma), method in zip(lemmas.items(), source.methods.values(), strict=True)
        ],
        imports=list(source.imports),
        proofs=proofs,
        trace=_trace(PREFIX + name, violation) if violation else None,
        violates_safety=violation is not None and violation.name in spec.system.safety,
        stopped=inference.reason and inference.reason.value,
        counterexample=list(rows_of(inference.cti)) if inference.cti else [],
        cycle=[str(edge) for edge in inference.alternation],
        advice=list(_advice(name, inference, max_seconds)),
    )


def _trace(name: str, violation: Violation) -> TraceDocument:
    """Record a violation as a trace of the model ``name``."""
    steps = [(each.action, each.inputs) for each in violation.steps]
    scope, initial = enumerable(violation.scope, steps), violation.steps[0].state
    model, in_model = replayed(scope, name, initial, steps[1:], violation.name)
    return trace_document(with_origin(model, scope), in_model, shortest=False)


def _advice(name: str, inference: Inference, max_seconds: float) -> Iterator[str]:
    """Suggest what to try next, starting with what is most likely to help."""
    if inference.violation and inference.violation.name not in inference.system.safety:
        yield "Correct or remove this invariant. The safety properties may still hold."
    if inference.outcome is not InferenceOutcome.NOT_FOUND:
        return
    if inference.reason is StopReason.NO_INSTANCE:
        yield "Weaken the axioms or initial() so that they allow a few elements of each sort."
        return
    if inference.reason is StopReason.TOO_LARGE:
        yield "Split the relations, actions and formulas that have the most arguments or variables."
        return
    if inference.reason is StopReason.INTERRUPTED:
        yield "Let the search run to its end."
    if inference.alternation:
        yield "Break the cycle: replace one of its functions or quantified formulas by a relation."
    yield (
        "If an action overwrites or removes state, record its history in a relation that only "
        f"grows. {TUTORIAL} has an example."
    )
    if inference.cti:
        yield "Add an @invariant that excludes the state before the step. It also serves as a hint."
    if inference.reason is StopReason.TIME_LIMIT:
        yield f"Allow more time than --max-seconds {max_seconds:g}, or try another --seed."
    yield (
        "The spec may be unsafe on a larger instance, or after more steps. Search with: "
        f"paxiom check {shlex.quote(PREFIX + name)}"
    )
