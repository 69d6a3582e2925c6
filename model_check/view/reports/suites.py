"""Results as test suites, the form that CI systems expect.

There is one test case for each property in a search, each proof obligation of a spec, and each link
of a refinement chain. :mod:`.junit` and :mod:`.github` write the suites.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from enum import Enum

from paxiom.model_check.analyses.chain.records import (
    ChainRecord,
    ChainVerdict,
    InferenceRecord,
    ProofVerdict,
    QuorumProofs,
    SpecProofs,
)
from paxiom.model_check.analyses.record import ResultRecord, SearchCounts
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.model.errors import UserError
from paxiom.model_check.model.source import SourceLocation
from paxiom.model_check.report.layout import WIDTH_PIPED, as_text, count
from paxiom.model_check.report.trace.text import trace_lines
from paxiom.model_check.view.text.chain import link_lines
from paxiom.model_check.view.text.inference import finding_lines, summary_of
from paxiom.model_check.view.text.proofs import failure_lines, theorem_lines
from paxiom.model_check.view.text.result import adapter_rows, checked, visited
from paxiom.model_check.view.text.sweep import sections


class ReportError(UserError):
    """A report cannot be written, or a baseline cannot be read."""


class CaseOutcome(Enum):
    """How a case ended."""

    PASSED = "passed"
    FAILED = "failed"
    UNKNOWN = "unknown"  # the search was incomplete, or a solver gave up
    SKIPPED = "skipped"  # not decided, because another case failed first


@dataclass(frozen=True, slots=True, kw_only=True)
class Case:
    """A test case: one property, proof obligation or link."""

    name: str
    outcome: CaseOutcome
    verdict: str  # as reported by the checker or prover
    description: str = ""
    detail: str = ""  # a counterexample, line by line
    seconds: float | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Suite:
    """The cases of one search or proof; ``name`` identifies the model, spec or test."""

    name: str
    verdict: str
    summary: str
    cases: tuple[Case, ...]
    metadata: Mapping[str, str]
    warnings: tuple[str, ...] = ()
    seconds: float = 0.0
    location: SourceLocation | None = None

    def with_outcome(self, outcome: CaseOutcome) -> tuple[Case, ...]:
        """Return the cases with the given ``outcome``."""
        return tuple(case for case in self.cases if case.outcome is outcome)

    def strict(self) -> "Suite":
        """Return this suite with an additional case, which fails if there is any warning."""
        case = Case(
            name="no warnings",
            outcome=CaseOutcome.FAILED if self.warnings else CaseOutcome.PASSED,
            verdict=count(len(self.warnings), "warning"),
            description="There are no warnings (--strict).",
            detail="\n".join(self.warnings),
        )
        return replace(self, cases=(*self.cases, case))


PROPERTY_OUTCOMES = {
    "holds": CaseOutcome.PASSED,
    "passed": CaseOutcome.PASSED,
    "reached": CaseOutcome.PASSED,
    "violated": CaseOutcome.FAILED,
    "never reached": CaseOutcome.FAILED,
}


def suite_of(name: str, result: ResultRecord, location: SourceLocation | None = None) -> Suite:
    """Convert a search result to a suite."""
    default_outcome = (
        CaseOutcome.UNKNOWN if result.verdict is Verdict.INCOMPLETE else CaseOutcome.SKIPPED
    )
    trace = as_text(trace_lines(result.trace, WIDTH_PIPED)) if result.trace else ""
    stopped = f"; stopped: {result.stopped}" if result.stopped else ""
    return Suite(
        name=name,
        verdict=result.verdict.value,
        summary=visited(result) + stopped,
        cases=tuple(
            Case(
                name=each.name,
                outcome=PROPERTY_OUTCOMES.get(each.verdict, default_outcome),
                verdict=each.verdict,
                description=each.description,
                detail=trace if each.verdict == "violated" else "",
            )
            for each in result.properties
        ),
        metadata=_metadata(result, location),
        warnings=tuple(result.warnings),
        seconds=result.seconds,
        location=location,
    )


def _metadata(result: ResultRecord, location: SourceLocation | None) -> dict[str, str]:
    """Describe the model, and the search statistics."""
    metadata = {"model": result.model.name, "verdict": result.verdict.value}
    counts = {name: getattr(result, name) for name in SearchCounts.__struct_fields__}
    metadata |= {name: str(each) for name, each in counts.items() if isinstance(each, int | str)}
    if sweep := result.sweep:
        metadata |= {f"range of {name}": ", ".join(each) for name, each in sweep.ranges.items()}
        for title, body in sections(sweep):
            kind, _, total = title.partition(": ")
            metadata[kind.lower()] = "\n".join([total, *(f"{options}" for _, options in body)])
        metadata |= {"reproduce": sweep.command} if sweep.command else {}
    for label, text in adapter_rows(result) if sweep and not result.trace else checked(result):
        previous = metadata.get(f"{label}") if label in {"bound", "scope"} else None
        metadata[f"{label}"] = f"{previous}; {text}" if previous else f"{text}"
    if result.stopped:
        metadata["stopped"] = result.stopped
    if location:
        metadata["source"] = f"{location.file}:{location.line}"
    return metadata


# --- proofs and chains -------------------------------------------------------------------------

PROOF_OUTCOMES = {
    ProofVerdict.PROVED: CaseOutcome.PASSED,
    ProofVerdict.UNKNOWN: CaseOutcome.UNKNOWN,
    ProofVerdict.NOT_FOUND: CaseOutcome.UNKNOWN,
    ProofVerdict.INTERRUPTED: CaseOutcome.UNKNOWN,
}  # every other verdict is a failure
BOOLEAN_OUTCOMES = {True: CaseOutcome.PASSED, False: CaseOutcome.FAILED, None: CaseOutcome.UNKNOWN}
LINK_OUTCOMES = {ChainVerdict.HOLDS: CaseOutcome.PASSED, ChainVerdict.FAILED: CaseOutcome.FAILED}
REMAINING_CASES = Case(name="the rest", outcome=CaseOutcome.UNKNOWN, verdict="interrupted")


def suite_of_spec(spec: SpecProofs) -> Suite:
    """Convert a spec's proofs to a suite."""
    return Suite(
        name=spec.name,
        verdict=spec.verdict,
        summary=f"{spec.proved} of {count(spec.obligations, 'obligation')} proved",
        cases=(*_spec_cases(spec), *(() if spec.complete else (REMAINING_CASES,))),
        metadata={name: str(getattr(spec, name)) for name in ("verdict", "obligations", "proved")},
        warnings=tuple(spec.warnings),
        seconds=spec.seconds,
    )


def _spec_cases(spec: SpecProofs) -> Iterator[Case]:
    for proof in spec.proofs:
        solvers_agree = proof.holds or proof.verdict is not ProofVerdict.PROVED
        verdict = proof.verdict if solvers_agree or proof.cross_check is None else proof.cross_check
        yield Case(
            name=proof.name,
            outcome=PROOF_OUTCOMES.get(verdict, CaseOutcome.FAILED),
            verdict=proof.verdict
            if solvers_agree
            else f"proved, but cvc5 reports {proof.cross_check}",
            detail=as_text(failure_lines(proof, WIDTH_PIPED)).strip("\n"),
            seconds=proof.seconds,
        )
    for check in spec.checks:
        labels = {True: "possible", False: "impossible", None: "unknown"}
        yield Case(
            name=f"possible: {check.name}",
            outcome=BOOLEAN_OUTCOMES[check.possible],
            verdict=labels[check.possible],
        )
    for each in spec.audit:
        labels = {True: "needed", False: "not needed", None: "unknown"}
        yield Case(
            name=f"without {each.kind} {each.name}: {each.formula}",
            outcome=BOOLEAN_OUTCOMES[None if each.needed is None else each.as_declared],
            verdict=labels[each.needed] + ("" if each.as_declared else ", not as declared"),
        )


def suite_of_inference(inference: InferenceRecord) -> Suite:
    """Convert an inference to a suite: a case for its outcome, then the cases of its proofs."""
    proofs = suite_of_spec(inference.proofs) if inference.proofs else None
    verdict = ProofVerdict.PROVED if proofs else inference.verdict
    case = Case(
        name="inference",
        outcome=PROOF_OUTCOMES.get(verdict, CaseOutcome.FAILED),
        verdict=verdict,
        description=summary_of(inference),
        detail=as_text(finding_lines(inference, WIDTH_PIPED)),
        seconds=inference.seconds,
    )
    metadata = {name: str(getattr(inference, name)) for name in ("verdict", "seed", "max_seconds")}
    return Suite(
        name=inference.name,
        verdict=inference.verdict,
        summary="; ".join([case.description, *([proofs.summary] if proofs else [])]),
        cases=(case, *(proofs.cases if proofs else ())),
        metadata={**(proofs.metadata if proofs else {}), **metadata},
        warnings=proofs.warnings if proofs else (),
        seconds=inference.seconds + (proofs.seconds if proofs else 0),
    )


def suite_of_quorums(quorums: QuorumProofs) -> Suite:
    """Convert the quorum theorems to a suite."""
    proved = sum(each.verdict is ProofVerdict.PROVED for each in quorums.theorems)
    cases = [
        Case(
            name=each.name,
            outcome=PROOF_OUTCOMES.get(each.verdict, CaseOutcome.FAILED),
            verdict=each.outcome if each.verdict is ProofVerdict.PROVED else each.verdict,
            description=each.description,
            detail=""
            if each.verdict is ProofVerdict.PROVED
            else as_text(theorem_lines(each, WIDTH_PIPED)),
            seconds=each.seconds,
        )
        for each in quorums.theorems
    ]
    return Suite(
        name=quorums.name,
        verdict=quorums.verdict,
        summary=f"{proved} of {count(quorums.expected, 'theorem')} proved",
        cases=(*cases, *(() if quorums.complete else (REMAINING_CASES,))),
        metadata={"verdict": quorums.verdict, "theorems": str(quorums.expected)},
        seconds=quorums.seconds,
    )


def suite_of_chain(chain: ChainRecord) -> Suite:
    """Convert a refinement chain to a suite with one case per link."""
    links_holding = sum(each.verdict is ChainVerdict.HOLDS for each in chain.links)
    return Suite(
        name=chain.name,
        verdict=chain.verdict,
        summary=f"{links_holding} of {count(len(chain.links), 'link')} hold",
        cases=tuple(
            Case(
                name=link.title,
                outcome=LINK_OUTCOMES.get(link.verdict, CaseOutcome.UNKNOWN),
                verdict=link.verdict,
                description=link.claim,
                detail=""
                if link.verdict is ChainVerdict.HOLDS
                else as_text(link_lines(link, WIDTH_PIPED)),
                seconds=link.seconds,
            )
            for link in chain.links
        ),
        metadata={name: getattr(chain, name) for name in ("paxiom", "spec", "verdict")},
        warnings=tuple(chain.warnings),
        seconds=sum(each.seconds for each in chain.links),
    )
