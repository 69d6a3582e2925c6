"""Records of proofs and chains: the JSON of ``paxiom prove`` and ``paxiom verify``.

Nothing here imports :mod:`paxiom.proofs`, so that a report can be shown without loading a solver.
"""

from collections.abc import Iterable
from enum import StrEnum
from typing import TypeVar

from msgspec import Struct

from paxiom.model_check.analyses.record import ResultRecord
from paxiom.model_check.report.trace.format import VERSION, TraceDocument, paxiom_version


class ProofVerdict(StrEnum):
    """The verdict on a proof, a spec or a theorem. Members are listed from worst to best."""

    UNSAFE = "unsafe"  # inference found a trace that violates the spec
    REFUTED = "refuted"
    VACUOUS = "vacuous"  # proved, but only vacuously
    AUDIT_DIFFERS = "audit differs"  # the audit contradicts what the spec declares as needed
    NOT_TIGHT = "not tight"  # a theorem still holds with a weakened hypothesis
    INTERRUPTED = "interrupted"
    NOT_FOUND = "not found"  # inference found neither a proof nor a trace
    UNKNOWN = "unknown"
    PROVED = "proved"


class ChainVerdict(StrEnum):
    """The verdict on a chain or one of its links. Members are listed from worst to best."""

    FAILED = "FAILED"
    INTERRUPTED = "INTERRUPTED"
    INCOMPLETE = "INCOMPLETE"
    ASSUMED = "ASSUMED"  # an axiom is unproved, which makes the chain incomplete
    HOLDS = "HOLDS"


AnyVerdict = TypeVar("AnyVerdict", ProofVerdict, ChainVerdict)


def worst(verdicts: Iterable[AnyVerdict]) -> AnyVerdict:
    """Return the worst of ``verdicts``."""
    return min(verdicts, key=lambda each: list(each.__class__.__members__).index(each.name))


# --- specs -------------------------------------------------------------------------------------


class ProofRecord(Struct, frozen=True, kw_only=True):
    """The outcome of proving one obligation."""

    name: str
    verdict: ProofVerdict
    cross_check: ProofVerdict | None  # cvc5's result, if it was used
    seconds: float
    resources: int  # units of Z3's rlimit
    seeds: int  # the number of additional solver seeds with which it was proved
    reason: str  # why the solver returned unknown
    cycle: list[str]  # a cycle in the quantifier alternation graph; empty for an EPR obligation
    counterexample: list[tuple[str, str]]  # (label, text) rows

    @property
    def holds(self) -> bool:
        """Whether every solver that was used proves it."""
        return self.verdict is ProofVerdict.PROVED and self.cross_check in (
            None,
            ProofVerdict.PROVED,
        )


class VacuityRecord(Struct, frozen=True, kw_only=True):
    """A vacuity check: a formula that must be satisfiable for the proofs to be meaningful."""

    name: str
    possible: bool | None  # None if the solver returned unknown
    trace: list[str]
    reason: str = ""  # the likely cause of a failure


class OmissionRecord(Struct, frozen=True, kw_only=True):
    """An omitted guard, axiom or invariant, and the first proof that fails without it."""

    kind: str
    name: str
    formula: str
    needed: bool | None  # None if the solver returned unknown
    as_declared: bool
    breaks: str


class SpecProofs(Struct, frozen=True, kw_only=True):
    """The results of all proofs and checks of a spec."""

    name: str
    verdict: ProofVerdict
    obligations: int
    proved: int
    seconds: float
    seeds: int
    cross_check: bool  # whether cvc5 was used
    complete: bool  # not interrupted
    proofs: list[ProofRecord]
    checks: list[VacuityRecord] = []
    audit: list[OmissionRecord] = []
    actions: list[str] = []
    guards: list[str] = []  # of initial(); like the axioms, they are assumed
    warnings: list[str] = []


class LemmaRecord(Struct, frozen=True, kw_only=True):
    """An inferred lemma."""

    name: str
    formula: str
    source: str  # an @invariant method, indented for a class body


class InferenceRecord(Struct, frozen=True, kw_only=True):
    """The output of ``paxiom prove --infer --json``."""

    format: str = "paxiom inference"
    version: int = VERSION
    paxiom: str = paxiom_version()
    name: str
    verdict: ProofVerdict
    seed: int
    max_seconds: float
    seconds: float  # of the inference, without ``proofs``
    lemmas: list[LemmaRecord]
    imports: list[str]  # the statements that the spec's file lacks for the lemmas
    proofs: SpecProofs | None  # of the spec with its lemmas, if they are inductive
    trace: TraceDocument | None  # if the spec is unsafe
    violates_safety: bool  # whether the trace violates a safety property, not just an invariant
    stopped: str | None  # why no proof was found
    counterexample: list[tuple[str, str]]  # the remaining CTI, as (label, text) rows
    cycle: list[str]  # the quantifier alternations that put the proof outside EPR
    advice: list[str]  # what to try next

    @property
    def source(self) -> str:
        """The imports and the methods, as text to paste."""
        blocks = ("\n".join(self.imports), *(each.source for each in self.lemmas))
        return "\n\n".join(each for each in blocks if each)


# --- quorums -----------------------------------------------------------------------------------


class WeakenedTheorem(Struct, frozen=True, kw_only=True):
    """A variant of a theorem with one hypothesis weakened; it should have a counterexample."""

    rule: str
    loosened: str
    outcome: ProofVerdict
    counterexample: str


class Theorem(Struct, frozen=True, kw_only=True):
    """A theorem about quorums of any number of nodes."""

    name: str
    description: str
    statement: str
    source: str
    outcome: ProofVerdict  # Z3's result
    verdict: ProofVerdict  # combines the results for the theorem and its weakened variants
    cross_check: ProofVerdict | None  # cvc5's result, if it was used
    seconds: float
    counterexample: str
    looser: list[WeakenedTheorem]

    @property
    def tight(self) -> bool:
        """Whether weakening any one hypothesis yields a counterexample."""
        return all(each.outcome is ProofVerdict.REFUTED for each in self.looser)


class QuorumProofs(Struct, frozen=True, kw_only=True):
    """The results for the quorum theorems. There are fewer than ``expected`` after Ctrl-C."""

    name: str
    verdict: ProofVerdict
    expected: int
    seconds: float
    cross_check: bool
    complete: bool
    theorems: list[Theorem]


class ProofsRecord(Struct, frozen=True, kw_only=True):
    """The output of ``paxiom prove --json``."""

    format: str = "paxiom proofs"
    version: int = VERSION
    paxiom: str = paxiom_version()
    specs: list[SpecProofs]
    quorums: QuorumProofs | None


# --- chains ------------------------------------------------------------------------------------


class Axiom(Struct, frozen=True, kw_only=True):
    """An axiom of a spec, and the theorem that it follows from."""

    name: str
    formula: str
    because: str
    theorem: Theorem | None
    unproved: str | None  # why the axiom is only assumed
    verdict: ChainVerdict


class ChainLink(Struct, frozen=True, kw_only=True):
    """A claim, its assumptions, and the evidence for or against it."""

    title: str
    claim: str
    scope: str
    assumed: list[str]
    verdict: ChainVerdict
    seconds: float
    failure: str = ""
    search: ResultRecord | None = None
    proofs: SpecProofs | None = None
    axioms: list[Axiom] = []
    definitions: list[str] = []  # the definitions of the abstract spec's relations


class ChainRecord(Struct, frozen=True, kw_only=True):
    """The output of ``paxiom verify --json``."""

    format: str = "paxiom chain"
    version: int = VERSION
    paxiom: str = paxiom_version()
    name: str
    spec: str
    verdict: ChainVerdict
    links: list[ChainLink]

    @property
    def warnings(self) -> list[str]:
        """The warnings of all searches and proofs, without duplicates."""
        results = filter(None, (link.search or link.proofs for link in self.links))
        return list(dict.fromkeys(text for each in results for text in each.warnings))
