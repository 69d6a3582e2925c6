"""What ``paxiom prove`` prints: tables of specs and of theorems about quorums, and what failed."""

from collections.abc import Iterator, Mapping, Sequence

from rich.text import Text

from paxiom.model_check.analyses.chain.records import (
    OmissionRecord,
    ProofRecord,
    ProofVerdict,
    QuorumProofs,
    SpecProofs,
    Theorem,
)
from paxiom.model_check.model.json_values import plain
from paxiom.model_check.report.layout import BAD, DIM, HEAD, count, duration, hang, row, table
from paxiom.spec.logic.system import INITIALLY

PROVED = Text.assemble(("PROVED", "bold green"), "  ")
ASSUMED = (
    "Assumed: the axioms; {}induction over steps, which is done outside the solver; the solver and "
    "our SMT encoding."
)
ASSUMED_OF_QUORUMS = "Assumed: the solver and our SMT encoding."
UNREACHABLE = (
    "Possibly unreachable: this is a counterexample to induction, whose pre-state need only "
    "satisfy the axioms and invariants. Either the protocol is wrong or an invariant is missing."
)
FALSE_INITIALLY = (
    "This is an initial state, so no further invariant can help. Correct the formula, the axioms "
    "or initial(), in which a variable without an update starts arbitrary."
)


def formula_lines(texts: Mapping[str, Sequence[str]]) -> Iterator[Text]:
    """Render specs as logical formulas."""
    for number, lines in enumerate(texts.values()):
        if number:
            yield Text()
        for index, line in enumerate(lines):
            yield Text(plain(line), "" if index else HEAD)


# --- specs -------------------------------------------------------------------------------------


def specs_lines(specs: Sequence[SpecProofs], width: int) -> Iterator[Text]:
    """Render a table of specs, what failed, and what is assumed."""
    heads = ("spec", "obligations", "proved", "time", "EPR", "cvc5", "checks", "slowest")
    cells = [*map(_cells, specs), *([_total(specs)] if len(specs) > 1 else [])]
    yield from table(heads, cells, [*(each.verdict is ProofVerdict.PROVED for each in specs), True])
    yield Text()
    for spec in specs:
        yield from hang("", plain(f"Actions of {spec.name}: {', '.join(spec.actions)}"), width)
    for spec in specs:
        yield from spec_details(spec, width)
    yield Text()
    if all(spec.verdict is ProofVerdict.PROVED for spec in specs):
        names = ", ".join(plain(spec.name) for spec in specs)
        yield from hang(PROVED, f"{names}: every proof obligation holds", width)
    guards = "".join(f"the guard of initial() {each}; " for spec in specs for each in spec.guards)
    yield from hang("", Text(ASSUMED.format(guards), DIM), width)


def _cells(spec: SpecProofs) -> tuple[str, ...]:
    slowest = max(spec.proofs, key=lambda each: each.seconds, default=None)
    in_epr = "cycle" if any(each.cycle for each in spec.proofs) else "yes"
    return (
        spec.name,
        f"{spec.obligations}",
        f"{spec.proved}",
        duration(spec.seconds),
        in_epr if spec.proofs else "-",
        _cross_checked([spec]),
        _passed([spec]),
        f"{slowest.name} ({duration(slowest.seconds)})" if slowest else "-",
    )


def _total(specs: Sequence[SpecProofs]) -> tuple[str, ...]:
    return (
        "total",
        f"{sum(spec.obligations for spec in specs)}",
        f"{sum(spec.proved for spec in specs)}",
        duration(sum(spec.seconds for spec in specs)),
        "",
        _cross_checked(specs),
        _passed(specs),
        "",
    )


def _cross_checked(specs: Sequence[SpecProofs]) -> str:
    agreed = sum(
        proof.cross_check is ProofVerdict.PROVED for spec in specs for proof in spec.proofs
    )
    return f"{agreed}" if specs[0].cross_check else "-"


def _passed(specs: Sequence[SpecProofs]) -> str:
    checks = [check for spec in specs for check in spec.checks]
    return f"{sum(each.possible is True for each in checks)} of {len(checks)}"


def spec_details(spec: SpecProofs, width: int) -> Iterator[Text]:
    """Render a spec's failed obligations and checks, and its audit."""
    lines = list(_details(spec, width))
    if lines or spec.verdict is not ProofVerdict.PROVED:
        style = HEAD if spec.verdict is ProofVerdict.PROVED else BAD
        yield Text()
        yield Text.assemble((plain(spec.name), HEAD), "  ", (spec.verdict.upper(), style))
    yield from lines


def _details(spec: SpecProofs, width: int) -> Iterator[Text]:
    if not spec.complete:
        tried = f"{len(spec.proofs)} of {count(spec.obligations, 'obligation')} tried before Ctrl-C"
        yield from row("interrupted", tried, width)
    if cyclic := next((each for each in spec.proofs if each.cycle), None):
        example = f"not in EPR, for example {cyclic.name}: {', '.join(cyclic.cycle)}"
        yield from row("cycle", example, width)
    for proof in spec.proofs:
        yield from failure_lines(proof, width)
    for check in spec.checks:
        if check.possible is None:
            yield from row(
                "unknown", f"the solver could not decide the vacuity check {check.name}", width
            )
        elif not check.possible:
            yield from row("vacuous", f"impossible: {check.name}", width)
        if check.reason:
            yield from row("", check.reason, width)
    for warning in spec.warnings:
        yield from row(Text("warning", "yellow"), warning, width)
    if spec.audit:
        needed = sum(each.needed is True for each in spec.audit)
        text = f"{needed} of {len(spec.audit)} assumptions are needed: omitting one breaks a proof"
        yield from row("audit", text, width)
    for omission in spec.audit:
        yield from _omission(omission, width)


def failure_lines(proof: ProofRecord, width: int) -> Iterator[Text]:
    """Explain why an obligation was not proved; yield nothing if it was."""
    if proof.verdict is ProofVerdict.PROVED:
        if not proof.holds:
            yield from row("cvc5", f"reports {proof.cross_check} for {proof.name}", width)
        return
    yield Text()
    if proof.verdict is ProofVerdict.UNKNOWN:
        yield from row(
            "unknown", f"{proof.name}: {proof.reason or 'the solver gave no reason'}", width
        )
        return
    yield from row("refuted", proof.name, width)
    no_example = "Z3 reports sat, but found no model that is small enough to show"
    meaning = FALSE_INITIALLY if proof.name.startswith(f"{INITIALLY}:") else UNREACHABLE
    explanation = meaning if proof.counterexample else proof.reason or no_example
    yield from row("", explanation, width)
    for label, line in proof.counterexample:
        yield from row(label, line, width)


def _omission(omission: OmissionRecord, width: int) -> Iterator[Text]:
    name = f"{omission.kind} {omission.name}: {omission.formula}"
    if omission.needed is None:
        yield from row(
            "unknown", f"the solver could not decide whether a proof needs {name}", width
        )
    elif not omission.as_declared:
        reason = f"{omission.breaks} needs it" if omission.breaks else "no proof needs it"
        yield from row("wrong", f"{name} ({reason}; correct the spec's `unneeded` list)", width)
    elif not omission.needed and omission.kind == "safety":
        yield from row("goal only", f"{name} (no other proof assumes it)", width)
    elif not omission.needed:
        yield from row("unneeded", name, width)


# --- quorums -----------------------------------------------------------------------------------


def quorums_lines(quorums: QuorumProofs, width: int, *, details: bool) -> Iterator[Text]:
    """Render the totals and the failed theorems; with ``details``, render every theorem."""
    theorems = quorums.theorems
    agreed = sum(each.cross_check is ProofVerdict.PROVED for each in theorems)
    cells = (
        "for every n",
        f"{quorums.expected}",
        f"{sum(each.outcome is ProofVerdict.PROVED for each in theorems)}",
        f"{sum(each.tight for each in theorems)}",
        f"{agreed}" if quorums.cross_check else "-",
        duration(quorums.seconds),
    )
    heads = ("quorums", "theorems", "proved", "tight", "cvc5", "time")
    yield from table(heads, [cells], [quorums.verdict is ProofVerdict.PROVED])
    for each in theorems:
        if details or each.verdict is not ProofVerdict.PROVED:
            yield Text()
            yield from theorem_lines(each, width)
    if not quorums.complete:
        yield Text()
        yield from row("interrupted", f"{len(theorems)} of {quorums.expected} tried", width)
    yield Text()
    if quorums.verdict is ProofVerdict.PROVED:
        yield from hang(PROVED, f"{plain(quorums.name)}: every theorem holds", width)
    yield from hang("", Text(ASSUMED_OF_QUORUMS, DIM), width)


def theorem_lines(theorem: Theorem, width: int) -> Iterator[Text]:
    """Render a theorem, and the counterexamples that show each hypothesis to be tight."""
    style = HEAD if theorem.verdict is ProofVerdict.PROVED else BAD
    head = Text.assemble((theorem.outcome.upper(), style), "  ")
    yield from hang(head, Text(theorem.name, HEAD), width)
    yield from row("", theorem.description, width)
    yield from row("statement", theorem.statement, width)
    if theorem.counterexample:
        yield from row("refuted by", theorem.counterexample, width)
    if theorem.cross_check not in (None, ProofVerdict.PROVED):
        yield from row("cvc5", f"reports {theorem.cross_check}", width)
    yield from row("source", theorem.source, width)
    for each in theorem.looser:
        if each.outcome is ProofVerdict.REFUTED:
            text = f"{each.loosened} is not enough: {each.counterexample}"
            yield from row("tight", text, width)
        else:
            text = f"with {each.loosened} for {each.rule} it is {each.outcome}"
            yield from row("not tight", text, width)
