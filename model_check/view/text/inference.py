"""What ``paxiom prove --infer`` prints: lemmas, a trace, or how far the inference got."""

import shlex
from collections.abc import Iterator, Sequence

from rich.text import Text

from paxiom.model_check.analyses.chain.records import InferenceRecord, ProofVerdict, SpecProofs
from paxiom.model_check.model.json_values import plain
from paxiom.model_check.report.layout import BAD, HEAD, count, duration, hang, row
from paxiom.model_check.report.trace.text import DEFAULT, View, trace_lines
from paxiom.model_check.view.text.proofs import specs_lines


def inference_lines(record: InferenceRecord, width: int, view: View = DEFAULT) -> Iterator[Text]:
    """Render the result of an inference, and the proofs of the spec with its lemmas."""
    if not record.proofs:
        is_unsafe = record.verdict is ProofVerdict.UNSAFE
        head = Text.assemble((record.verdict.upper(), BAD if is_unsafe else "bold yellow"), "  ")
        yield from hang(head, plain(f"{record.name}: {summary_of(record)}"), width)
        yield Text()
    yield from finding_lines(record, width, view)
    if record.proofs:
        yield Text()
        yield from specs_lines([record.proofs], width)


def suggestion_lines(specs: Sequence[SpecProofs], width: int) -> Iterator[Text]:
    """Suggest inference for the specs that have an unproved obligation."""
    failed = [spec.name for spec in specs if spec.proved < len(spec.proofs)]
    if failed:
        yield Text()
        yield from hang("", "To search for the missing invariants, or for a bug:", width)
    for name in failed:
        yield Text(plain(f"  paxiom prove {shlex.quote(name)} --infer"), HEAD)


def summary_of(record: InferenceRecord) -> str:
    """Describe the outcome of an inference in a few words."""
    if record.trace and record.trace.property:
        kind = "" if record.violates_safety else "the invariant "
        return f'a trace violates {kind}"{record.trace.property.name}"'
    if record.stopped:
        return "neither a proof nor a violation"
    return f"{count(len(record.lemmas), 'lemma')} inferred"


def finding_lines(record: InferenceRecord, width: int, view: View = DEFAULT) -> Iterator[Text]:
    """Render what the inference found, without the verdict and the proofs."""
    if record.trace:
        if scope := record.trace.model.scope:
            yield Text("Instance", HEAD)
            for line in scope:
                yield from hang("  ", plain(line), width)
            yield Text()
        yield from trace_lines(record.trace, width, view)
    elif not record.proofs:
        yield from _not_found(record, width)
    elif record.lemmas:
        found = f"Inferred {count(len(record.lemmas), 'lemma')} in {duration(record.seconds)}."
        is_proved = record.verdict is ProofVerdict.PROVED
        advice = " To keep the proof, paste this into the spec." if is_proved else ""
        yield from _lemmas(found + advice, record, width)
    else:
        yield Text("The spec is already inductive, so it needs no lemma.")
    if record.advice:
        yield Text()
        yield Text("What to try", HEAD)
    for each in record.advice:
        yield from hang("  - ", plain(each), width)


def _not_found(record: InferenceRecord, width: int) -> Iterator[Text]:
    yield from row("searched", f"for {duration(record.seconds)}, with seed {record.seed}", width)
    yield from row("stopped", record.stopped or "", width)
    if record.cycle:
        cycle = f"a cycle of quantifier alternations: {', '.join(record.cycle)}"
        yield from row("not in EPR", cycle, width)
    yield Text()
    if record.lemmas:
        title = f"Inductive so far: {count(len(record.lemmas), 'lemma')}, which you can paste."
        yield from _lemmas(title, record, width)
    else:
        yield Text("No lemma is known to be inductive so far.", HEAD)
    if record.counterexample:
        yield Text()
        title = "This counterexample to induction remains. Its state may be unreachable."
        yield from hang("", Text(title, HEAD), width)
        yield Text()
    for label, line in record.counterexample:
        yield from row(label, line, width)


def _lemmas(title: str, record: InferenceRecord, width: int) -> Iterator[Text]:
    note = " Imports go at the top of its file." if record.imports else ""
    yield from hang("", Text(title + note, HEAD), width)
    yield Text()
    yield from (Text(plain(line)) for line in record.source.splitlines())
