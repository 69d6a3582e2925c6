"""Mutants and rules as text."""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

from rich.text import Text

from paxiom.impl.protocol import Protocol
from paxiom.model_check.analyses.bug_search import (
    BugRecord,
    BugSearch,
    ZooRecord,
    bug_record,
    options,
)
from paxiom.model_check.analyses.rules import Rule, rule_of, rules
from paxiom.model_check.explore.result import RAISED, Verdict
from paxiom.model_check.model.json_values import plain
from paxiom.model_check.model.options import flags
from paxiom.model_check.model.source import overridden
from paxiom.model_check.protocols.bug import Bug
from paxiom.model_check.report.layout import count, duration, hang, row
from paxiom.model_check.report.trace.divergence import divergence_lines
from paxiom.model_check.report.trace.format import TraceDocument
from paxiom.model_check.report.trace.replay import ReplayComparison
from paxiom.model_check.report.trace.text import DEFAULT, View, rule_text, trace_lines
from paxiom.model_check.view.text.result import distinct_states, result_lines

HEAD = "bold"
DIM = "dim"
LABEL = 15  # width of the first column


def zoo_lines(zoo: ZooRecord, width: int) -> Iterator[Text]:
    """List all mutants, by protocol."""
    survivors = [(each.number, each.title) for each in zoo.survivors]
    omitted = [(each.number, each.reason) for each in zoo.omitted]
    numbers = [bug.number for bug in zoo.bugs] + [number for number, _ in (*survivors, *omitted)]
    digits = max(map(len, numbers), default=0)
    for protocol in dict.fromkeys(bug.protocol for bug in zoo.bugs):
        yield Text(protocol, HEAD)
        for bug in zoo.bugs:
            if bug.protocol == protocol:
                head = Text.assemble("  ", (f"{bug.number:<{digits}}", HEAD), "  ")
                yield from hang(head, _summary(bug), width)
                yield from hang(" " * head.cell_len, Text(bug.title, DIM), width)
        yield Text()
    for title, entries in (("surviving mutants", survivors), ("omitted", omitted)):
        if entries:
            yield Text(title, HEAD)
            for number, text in entries:
                yield from hang(f"  {number:<{digits}}  ", text, width)
            yield Text()
    yield from hang("", "`paxiom bugs NUMBER` shows a mutant's shortest counterexample.", width)


def _summary(bug: BugRecord) -> str:
    change = (
        f"with {flags(bug.misconfiguration)}" if bug.misconfiguration else f"without {bug.rule}"
    )
    slow = ", slow to find" if bug.slow else ""
    return f"{change}: violates {bug.violates} in {count(bug.length, 'step')}{slow}"


def bug_lines(bug: Bug, width: int) -> Iterator[Text]:
    """Show a mutant's catalogue entry."""
    record = bug_record(bug)
    head = Text.assemble((f"{bug.number}  ", HEAD), f"{record.protocol}: ")
    yield from hang(head, bug.title, width)
    if bug.explanation:
        yield from hang("  ", bug.explanation, width)
    yield Text()
    yield from row("violates", f"{bug.violates}: {_property(bug)}", width, LABEL)
    yield from row("shortest trace", count(bug.length, "step"), width, LABEL)
    yield from row("found at", _bounds(bug, bug.found_at), width, LABEL)
    yield from row("missed at", _bounds(bug, bug.missed_at), width, LABEL)
    yield from row("source", bug.source, width, LABEL)
    if bug.note:
        yield from row("note", bug.note, width, LABEL)
    yield from row("rule", f"{bug.rule}, {rule_of(bug).location}", width, LABEL)
    yield from rule_text(rule_of(bug).text, " " * (LABEL + 2), width)
    target = bug.model.__name__.replace("_", "-")
    check = f"paxiom check {target} {flags(record.found_at)}".rstrip()
    yield from row("with the rule", check, width, LABEL)


def why_lines(name: str, rule: Rule, width: int) -> Iterator[Text]:
    """Show a rule, and the mutants that remove it."""
    # This line is not wrapped, because wrapping could split the file path.
    yield Text.assemble((f"{name}.{rule.name}", HEAD), f"  {rule.location}")
    yield from rule_text(rule.text, "  ", width)
    yield Text()
    for each in rule.survivors:
        yield from hang("", f"{each.number} changes it and survives: {each.title}", width)
    mutants = rule.related_bugs
    if not rule.bugs:
        rest = ", but one removes a part of it:" if mutants else "."
        yield from hang("", f"No mutant removes {name}.{rule.name}{rest}", width)
    if not mutants:
        return
    simplest, *others = mutants
    head = Text.assemble(f"Without {name}.{simplest.rule}, as in ", (simplest.number, HEAD), ": ")
    yield from hang("", head + Text(simplest.title), width)
    if others:
        numbers = ", ".join(f"{bug.number} ({bug.title.rstrip('.')})" for bug in others)
        yield from hang("", f"See also {numbers}.", width)
    yield from row("found at", _bounds(simplest, simplest.found_at), width, LABEL)


def bug_search_lines(search: BugSearch, width: int, view: View = DEFAULT) -> list[Text]:
    """Show a mutant's counterexample, or how the result differs from the catalogue."""
    result = search.result
    if result.verdict is Verdict.INCOMPLETE:
        return [Text(), *result_lines(search.record, width, view)]
    if search.difference:
        notice = Text.assemble(
            ("UNEXPECTED RESULT", "bold red"), f"  {search.bug.number}: {search.difference}"
        )
        return [Text(), *hang("", notice, width), *result_lines(search.record, width, view)]
    states = distinct_states(result.states, result.symmetry)
    cost = f"after visiting {states} in {duration(result.seconds)}"
    assert search.record.trace is not None, "a bug that was found has a violation"
    lines = counterexample_lines(search.record.trace, search.comparison, width, view)
    return [*row("found", cost, width, LABEL), Text(), *lines]


def counterexample_lines(
    trace: TraceDocument, comparison: ReplayComparison, width: int, view: View
) -> Iterator[Text]:
    """Show a trace, and the first step at which its replay on the original protocol diverges."""
    yield from trace_lines(trace, width, replace(view, rule=False))
    yield Text()
    yield from divergence_lines("With the rule in place", trace, comparison, width)


def rules_lines(name: str, protocol: type[Protocol[Any, Any]], width: int) -> Iterator[Text]:
    """List the rules of a protocol, with the mutants that remove them."""
    for rule in rules(protocol):
        numbers = ", ".join(bug.number for bug in rule.bugs)
        head = Text.assemble(
            (f"{name}.{rule.name}", HEAD), f"  {numbers or '(no mutant removes this rule)'}"
        )
        yield from hang("", head, width)
        first = rule.text.split("\n\n")[0]
        yield from hang("  ", Text(plain(" ".join(first.split())), DIM), width)


def overridden_lines(protocol: type, width: int) -> Iterator[Text]:
    """Show the rules that a protocol overrides, as its base class defines them."""
    original = protocol.__mro__[1]
    for name in overridden(protocol):
        rule = Rule(name, original)
        yield Text.assemble(
            (f"{protocol.__name__}.{name}", HEAD), f"  {Rule(name, protocol).location}"
        )
        yield from hang("  ", f"overrides {original.__name__}.{name}, {rule.location}", width)
        yield from rule_text(rule.text, "  ", width)


def _property(bug: Bug) -> str:
    if bug.violates == RAISED:
        return "No handler raises an exception."
    descriptions = {each.name: each.description for each in bug.mutant_model().all_properties}
    return descriptions.get(bug.violates, "")


def _bounds(bug: Bug, bounds: Mapping[str, Any]) -> str:
    """Format a mutant's bounds as flags, including any deliberately wrong option."""
    return flags(options(bug, {**bug.misconfiguration, **bounds})) or "the model's defaults"
