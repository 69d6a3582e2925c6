"""What ``paxiom verify`` prints: the refinement chain, link by link."""

from collections.abc import Iterator

from rich.text import Text

from paxiom.model_check.analyses.chain.records import (
    Axiom,
    ChainLink,
    ChainRecord,
    ChainVerdict,
    ProofVerdict,
    SpecProofs,
)
from paxiom.model_check.analyses.record import ResultRecord
from paxiom.model_check.model.json_values import plain
from paxiom.model_check.report.layout import HEAD, Row, count, duration, hang, rows
from paxiom.model_check.report.trace.text import DEFAULT, View, trace_lines
from paxiom.model_check.view.text.proofs import spec_details
from paxiom.model_check.view.text.result import checked, visited

STYLES = {ChainVerdict.HOLDS: "bold green", ChainVerdict.FAILED: "bold red"}
UNDECIDED = "bold yellow"
SUMMARIES = {
    ChainVerdict.HOLDS: "every link of the chain holds",
    ChainVerdict.FAILED: "a link of the chain failed",
    ChainVerdict.INCOMPLETE: "the chain is incomplete; nothing is claimed about the missing links",
    ChainVerdict.INTERRUPTED: "the chain is incomplete; it was interrupted",
}


def chain_lines(chain: ChainRecord, width: int, view: View = DEFAULT) -> Iterator[Text]:
    """Render the verdict, then each link with its evidence."""
    head = Text.assemble(_styled(chain.verdict), "  ")
    summary = SUMMARIES[chain.verdict]
    if chain.verdict is ChainVerdict.HOLDS and (search := chain.links[0].search):
        bounds = ", ".join([count(len(search.model.nodes), "node"), *search.model.bounds])
        summary += f"; for the code, only within the bounds of link 1: {bounds}"
    yield from hang(head, plain(f"{chain.name}: {summary}"), width)
    for number, link in enumerate(chain.links, 1):
        yield Text()
        yield Text.assemble((f"{number}  {link.title}", HEAD), "  ", _styled(link.verdict))
        yield from link_lines(link, width, view)


def _styled(verdict: ChainVerdict) -> tuple[str, str]:
    return verdict, STYLES.get(verdict, UNDECIDED)


def link_lines(link: ChainLink, width: int, view: View = DEFAULT) -> Iterator[Text]:
    """Render what a link claims and assumes, and its counterexample if it failed."""
    yield from rows(_rows(link), width)
    if link.search and link.search.trace:
        yield Text()
        yield from trace_lines(link.search.trace, width, view)
    if link.proofs:
        yield from spec_details(link.proofs, width)


def _rows(link: ChainLink) -> Iterator[Row]:
    yield "claim", link.claim
    yield "scope", link.scope
    if link.search:
        yield from _search(link.search)
    if link.failure:
        yield Text("failed", STYLES[ChainVerdict.FAILED]), link.failure
    for each in link.definitions:
        yield "where", each
    if link.proofs:
        yield from _proofs(link.proofs)
    for axiom in link.axioms:
        yield "axiom", f"{axiom.name}: {axiom.formula}"
        yield _reason(axiom)
    yield "time", duration(link.seconds)
    for each in link.assumed:
        yield "assumed", each


def _search(search: ResultRecord) -> Iterator[Row]:
    yield from checked(search)
    yield "visited", visited(search)
    for warning in search.warnings:
        yield Text("warning", "yellow"), warning
    if search.stopped:
        yield "stopped", search.stopped
    if search.inexact:
        yield "inexact", search.inexact


def _proofs(spec: SpecProofs) -> Iterator[Row]:
    agreed = sum(each.cross_check is ProofVerdict.PROVED for each in spec.proofs)
    by_cvc5 = f", {agreed} by cvc5" if spec.cross_check else "; cvc5 was not used"
    yield "proved", f"{spec.proved} of {count(spec.obligations, 'obligation')} by Z3{by_cvc5}"
    if spec.checks:
        yield "actions", ", ".join(spec.actions)
        in_epr = sum(not each.cycle for each in spec.proofs)
        yield "decidable", f"{in_epr} of {count(spec.obligations, 'obligation')} in EPR"
        possible = sum(each.possible is True for each in spec.checks)
        checks = f"{possible} of {len(spec.checks)} vacuity checks passed"
        yield "vacuity", checks


def _reason(axiom: Axiom) -> Row:
    if theorem := axiom.theorem:
        solvers = " by Z3 and cvc5" if theorem.cross_check else " by Z3"
        tight = "; tight" if theorem.tight else ""
        proof = f"{theorem.outcome}{solvers}{tight}"
        return "because", f"{theorem.name}: {theorem.statement} ({proof})"
    if axiom.unproved:
        return Text("unproved", UNDECIDED), axiom.unproved
    return "because", axiom.because
