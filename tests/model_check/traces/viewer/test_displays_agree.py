"""Each kind of trace says the same in the terminal, in the browser and in every export."""

import json
import re
from dataclasses import dataclass
from functools import cache
from pathlib import Path

import pytest

from paxiom import Run, check
from paxiom.model_check.traces.files import save
from paxiom.model_check.traces.format import TraceDocument
from support.helpers.browser import Reader
from support.helpers.command import Run as Command
from support.helpers.command import refused
from support.helpers.generated_tests import execute
from support.models import kinds_of_trace


@dataclass(frozen=True)
class Case:
    """What a trace must say, derived from its model."""

    model: str
    verdict: str | None
    property: str | None
    steps: int
    cycle: int | None  # its first step; one more than ``steps`` if the behaviour stutters
    values: tuple[str, ...]  # all the values in the terminal's section on the violation


ERASED = "No action of Voting changes exactly these tuples: vote(ann) is removed."
TABLE = [
    Case("invariant", "violated", "covered", 2, None, ("-234",)),
    Case("explained", "violated", "covered", 2, None, ("234 are missing.",)),
    Case("long_name", "violated", "very " * 25 + "safe", 2, None, ("-234",)),
    Case("stale_disk", "violated", "remembers", 2, None, ("waiting", "puzzled", "()")),
    Case("action_property", "violated", "keeps sign", 2, None, ("383", "-234")),
    Case("exception", "violated", "no handler raises", 3, None, ("tired", "(ask,)")),
    Case("deadlock", "violated", "ends open", 1, 2, ("jammed",)),
    Case("trap", "violated", "rich", 1, None, ("383",)),
    Case("lasso", "violated", "served", 3, 2, ("waiting",)),
    Case("system_lasso", "violated", "opens", 4, 3, ("shut",)),
    Case("stuttering", "violated", "settled", 2, 3, ("-234",)),
    Case("no_steps", "violated", "opens", 0, 1, ("jammed",)),
    Case("refinement", "violated", "refines Voting", 2, None, (ERASED,)),
    Case("incomplete", "undecided", "settled", 2, None, ("-234",)),
    Case("example", None, "overdrawn", 2, None, ()),
    Case("saved_run", None, None, 1, None, ()),
]
TITLES = {
    "violated": "(Shortest c|C)ounterexample to {}",
    "undecided": "Undecided trace for {}",
    None: "Shortest run to {}",
}


@cache
def trace_of(model: str) -> TraceDocument:
    trace = check(getattr(kinds_of_trace, model), reference=True).trace
    assert trace
    return trace


@pytest.fixture(params=TABLE, ids=lambda case: case.model)
def case(request: pytest.FixtureRequest, tmp_path: Path) -> Case:
    """A row of the table, whose trace is saved as run.json."""
    row: Case = request.param
    if row.model == "saved_run":
        run = Run(kinds_of_trace.invariant)
        run.fire("n1", "pay")
        run.save(tmp_path / "run.json")
    else:
        save(trace_of(row.model), tmp_path / "run.json")
    return row


def in_a_sentence(case: Case) -> str:
    """A name of several words needs quotes."""
    return f'"{case.property}"' if " " in str(case.property) else str(case.property)


def require_title(text: str, case: Case) -> None:
    title = TITLES[case.verdict].format(in_a_sentence(case)) if case.property else "Trace"
    assert re.match(f"{title}: {case.steps} step", " ".join(text.split()))


def require_claim(text: str, case: Case) -> None:
    claims = re.findall(r'("[\w ]+"|\w+) is (violated|undecided)', text)
    assert claims == ([(in_a_sentence(case), case.verdict)] if case.verdict else [])


def cycle_in(text: str) -> int | None:
    """Return the first step of the cycle that a text describes."""
    if found := re.search(r"steps? (\d+) (\w+ \d+ )?repeats? forever", text):
        return int(found[1])
    if found := re.search(r"stuttering after step (\d+)", text):
        return int(found[1]) + 1
    return 1 if "stuttering in the initial state" in text else None


def values_in(text: str) -> tuple[str, ...]:
    """Return the lines of the terminal's section on the violation, without their labels."""
    heading = "Violation|Deadlock|Still pending|No longer reachable|The state in which"
    section = re.search(rf"^(?:{heading}).*\n((?:  .*\n)*)", text, re.MULTILINE)
    lines = section[1].splitlines() if section else []
    return tuple(re.split("  | = ", line)[-1].strip() for line in lines)


def test_the_terminal(paxiom: Command, case: Case) -> None:
    text = paxiom("show", "run.json").out

    require_title(text, case)
    assert cycle_in(text) == case.cycle
    assert values_in(text) == case.values


@pytest.mark.thorough
def test_the_page(paxiom: Command, reader: Reader, case: Case) -> None:
    paxiom("show", "run.json", "-o", "run.html")
    tab = reader.visit(Path("run.html").resolve().as_uri())
    explanation = tab.locator("#why").inner_text()
    repeated = tab.locator("#steps-1 .row.repeated .number").all_inner_texts()

    require_title(tab.locator("#title").inner_text(), case)
    assert cycle_in(explanation) == case.cycle
    assert [*map(int, repeated)] == ([*range(case.cycle, case.steps + 1)] if case.cycle else [])
    assert [value for value in case.values if value not in explanation] == [], explanation


def test_the_page_quotes_a_name_of_several_words(reader: Reader, paxiom: Command) -> None:
    save(trace_of("refinement"), Path("run.json"))
    paxiom("show", "run.json", "-o", "run.html")
    tab = reader.visit(Path("run.html").resolve().as_uri())

    assert 'ounterexample to "refines Voting":' in tab.locator("#title").inner_text()
    assert 'violates "refines Voting"' in tab.locator("#panel .step").inner_text()


def test_mermaid(paxiom: Command, case: Case) -> None:
    diagram = paxiom("show", "run.json", "--format=mermaid").out

    require_claim(diagram.replace("#34;", '"'), case)
    assert cycle_in(diagram) == case.cycle
    if case.cycle:
        before_note = re.split("forever|stuttering", diagram)[0]
        assert len(re.findall(r": \d+\. ", before_note)) == case.cycle - 1


def test_itf(paxiom: Command, case: Case) -> None:
    written = json.loads(paxiom("show", "run.json", "--format=itf").out)
    description = written["#meta"]["description"]
    stutters = case.cycle == case.steps + 1

    require_claim(description, case)
    assert cycle_in(description) == case.cycle
    assert written.get("loop") == (case.steps if stutters else case.cycle)


@pytest.mark.thorough
def test_the_exported_test_fails_or_is_refused(paxiom: Command, case: Case) -> None:
    model = "invariant" if case.model == "saved_run" else case.model
    ran = paxiom("show", "run.json", "--format=test", f"--model={kinds_of_trace.__name__}:{model}")

    if case.verdict != "violated":
        require_claim(refused(ran), case)
        return
    before_cycle, forever, _ = ran.out.partition("with run.forever():")
    assert (before_cycle.count(" run.") + 1 if forever else None) == case.cycle
    with pytest.raises(AssertionError) as failure:
        execute(ran.out)
    assert re.search(f"VIOLATED [^:]*: {case.property}[,:]", " ".join(str(failure.value).split()))
