"""Each step leads to the code. In the models below, a comment marks each line that is expected."""

import io
import json
import linecache
import re
import runpy
import sys
from pathlib import Path
from typing import Any

import pytest

from paxiom import Faults, Run, check, replay
from paxiom.model_check.base.errors import UserError
from paxiom.model_check.traces import source_lines
from paxiom.model_check.traces.format import StepRecord, TraceDocument
from paxiom.protocols import raft
from support.helpers import command
from support.helpers.recorded_counterexamples import mutant_trace
from support.helpers.trace_json import read
from support.models.adapted_voters import election

MINE = """
from dataclasses import dataclass, replace
from paxiom import *
from paxiom.impl.raft.core import Raft
from paxiom.protocols import raft

def increment(number):
    return number + 1  # helper

@dataclass(frozen=True)
class Dice(Protocol):
    nodes: tuple = ("a",)
    def start(self, node):
        return Step(0)
    def timers(self, state):
        return ("roll", "drop")
    def receive(self, state, source, message):
        return None
    def fire(self, state, timer):
        if timer == "drop":  # first
            return_value = increment(None)
        yield Step(increment(state + 1))  # two
        if state:
            yield Step(9)  # skipped
        yield Step(increment(state))  # one

@dataclass(frozen=True)
class Counter(TransitionSystem):
    def initial(self):
        yield 0
    @action(by=(1,))
    def add(self, total, by):
        total = increment(total)  # action
        yield total  # successor

class Generous(Raft):
    def receive(self, state, source, message):
        return super().receive(state, source, message)
    def may_grant_vote(self, server, candidate, request):
        if server.stable.vote not in (None, candidate):
            return True  # second vote
        return super().may_grant_vote(server, candidate, request)
    def on_vote(self, server, source, vote):
        return super().on_vote(server, source, replace(vote))  # other arguments

@always
def zero(total):
    return total == 0

@always(Subject.NODE)
def below_ten(total):
    return total < 10

def dice():
    return Model(name="dice", protocol=Dice(), properties=(below_ten,))

def counter():
    return Model(name="counter", protocol=Counter(), properties=(zero,))

def generous():
    return raft(protocol=Generous, nodes=2, terms=1, requests=0, faults=Faults())
"""


def marked(comment: str) -> int:
    return next(n for n, x in enumerate(MINE.splitlines(), 1) if x.endswith(f"# {comment}"))


def text_at(document: TraceDocument, step: StepRecord) -> str:
    """Return the deciding line as the document has it."""
    assert step.lines
    (source,) = (each for each in document.sources if each.function == step.lines.function)
    return source.text.split("\n")[step.lines.line - source.first].strip()


def trace_of(run: Run) -> TraceDocument:
    trace = run._report().trace
    assert trace
    return trace


@pytest.fixture
def mine(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> dict[str, Any]:
    monkeypatch.chdir(tmp_path)
    Path("mine.py").write_text(MINE)
    return runpy.run_path(str(tmp_path / "mine.py"))


@pytest.mark.parametrize(("alternative", "comment"), [(1, "one"), (2, "two")])
def test_a_generator_is_decided_by_the_yield_that_was_taken(
    mine: dict[str, Any], alternative: int, comment: str
) -> None:
    run = Run(mine["dice"]())
    run.fire("a", "roll", alternative=alternative)
    document = trace_of(run)
    lines = document.steps[0].lines

    assert f"mine.py:{marked(comment)}" in str(run)
    assert lines
    executed = {(document.sources[at].function, line) for at, line in lines.executed}
    assert {("Dice.fire", marked("first")), ("increment", marked("helper"))} <= executed
    assert ("Dice.fire", marked("skipped")) not in executed
    assert (("Dice.fire", marked("one")) in executed) == (comment == "one")


@pytest.mark.parametrize("cell", ["<ipython-input-3-5c1a>", "/tmp/ipykernel_7/1234.py"])  # noqa: S108
def test_a_model_in_a_notebook_cell_has_its_lines(
    cell: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """IPython gives a cell's text to linecache, under a name that no file has."""
    monkeypatch.setitem(
        linecache.cache, cell, (len(MINE), None, MINE.splitlines(keepends=True), cell)
    )
    names: dict[str, Any] = {"__name__": "__main__"}
    exec(compile(MINE, cell, "exec"), names)  # noqa: S102 - our own code
    report = check(names["counter"](), reference=True)

    assert report.trace
    assert f"{Path(cell).name}:{marked('successor')}" in str(report)
    assert text_at(report.trace, report.trace.steps[-1]).endswith("# successor")
    assert "# successor" in report._repr_html_()


@pytest.mark.parametrize(("name", "comment"), [("dice", "helper"), ("counter", "successor")])
def test_the_report_is_located_at_an_exception_or_at_the_last_step(
    mine: dict[str, Any], name: str, comment: str
) -> None:
    assert check(mine[name](), reference=True).location == ("mine.py", marked(comment))


@pytest.mark.thorough
def test_own_code_is_named_unless_it_only_delegates(mine: dict[str, Any]) -> None:
    report = check(mine["generous"](), reference=True)

    assert report.trace
    named = {text_at(report.trace, each).partition("# ")[2] for each in report.trace.steps}
    assert named == {"", "second vote", "other arguments"}
    # The last step is decided by on_vote, but Raft would take that step too.
    assert report.location == ("mine.py", marked("second vote"))


def test_without_own_code_the_most_specific_handler_is_named() -> None:
    run = Run(raft(faults=Faults(crashes=1)))
    run.fire("n1", "election")
    run.deliver("n1", "n2")
    run.deliver("n2", "n1")
    run.crash("n2")
    document = trace_of(run)

    assert [each.lines and each.lines.function for each in document.steps] == [
        *("Raft.start_election", "Raft.on_request_vote", "Raft.on_vote"),
        None,
    ]
    assert "granted=True" in text_at(document, document.steps[1])
    assert all(each.function.startswith("Raft.") for each in document.sources)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("model", "rule"),
    [
        ("paxos", "VotesDespitePromise.may_vote"),
        ("multi-paxos-lease", "PromisesDuringLease.may_promise"),  # it skips its base class
        ("raft-membership", "ReconfiguresBeforeFirstCommit.has_committed_in_term"),
    ],
)
def test_the_rule_of_a_mutant_is_named(model: str, rule: str) -> None:
    steps = read(mutant_trace(f"{model}.{rule.partition('.')[0]}")).steps

    own = {each.lines.function for each in steps if each.lines and each.lines.own}
    assert own == {rule}


def test_without_source_or_with_a_broken_tracer_there_are_no_lines(
    mine: dict[str, Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    typed: dict[str, Any] = {"__name__": "__main__"}
    exec(MINE, typed)  # noqa: S102 - our own text
    reports = [check(typed["counter"](), reference=True)]
    monkeypatch.setattr(source_lines, "_tracer", lambda *_: 1 / 0)
    reports.append(check(mine["counter"](), reference=True))

    for report in reports:
        assert report.violated == "zero"
        assert report.trace
        assert (report.trace.steps[0].lines, report.trace.sources) == (None, [])


def test_an_attached_tracer_stays_attached(
    mine: dict[str, Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    def tracer(*_: object) -> None: ...

    monkeypatch.setattr(sys, "stdin", io.StringIO("continue\n"))
    trace, previous = check(mine["counter"](), reference=True).trace, sys.gettrace()
    assert trace
    sys.settrace(tracer)
    try:
        assert replay(mine["counter"](), trace, pdb=1).violated == "zero"
        assert sys.gettrace() is tracer
    finally:
        sys.settrace(previous)


def test_steps_are_traced_only_when_a_trace_is_shown(
    mine: dict[str, Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    installed = list[object]()
    monkeypatch.setattr(sys, "settrace", installed.append)
    run = Run(mine["dice"]())
    run.fire("a", "roll", alternative=1)

    assert "roll" in repr(run.enabled)
    assert not installed
    assert str(run)
    assert installed


@pytest.mark.usefixtures("mine")
@pytest.mark.parametrize("answer", ["continue", "quit"])
@pytest.mark.parametrize(
    ("name", "function", "comment"), [("dice", "fire", "first"), ("counter", "add", "action")]
)
def test_the_debugger_stops_once_at_the_first_line(
    paxiom: command.Run,
    answer: str,
    name: str,
    function: str,
    comment: str,
) -> None:
    paxiom("check", f"mine.py:{name}", "--reference", "--trace", "bug.json")
    words = "replay", "bug.json", f"mine.py:{name}", "--pdb", "1", "--detail", "full"

    ran = paxiom(*words, stdin=f"p 6 * 7\n{answer}\n".encode())

    stops = re.findall(r"mine\.py\((\d+)\)(\w+)", ran.out)
    assert stops == [(str(marked(comment)), function)]
    assert "(Pdb) 42\n(Pdb) VIOLATED" in ran.out
    assert re.search(r"mine\.py:\d+\s+in\s+(increment|Counter\.add)", ran.out)
    assert (ran.code, ran.err) == (1, "")


@pytest.mark.parametrize(
    ("step", "reason"),
    [("0", "steps, 1 to"), ("99", "steps, 1 to"), ("a loss", "calls no handler: choose")],
)
def test_the_debugger_needs_a_step_with_a_handler(
    paxiom: command.Run, step: str, reason: str
) -> None:
    document = mutant_trace("raft.CommitsOldTerms")
    Path("bug.json").write_text(json.dumps(document))
    loss = next(each["number"] for each in document["steps"] if each["event"]["$"] == "Lose")

    ran = paxiom("replay", "bug.json", "--pdb", str(loss) if step == "a loss" else step)

    assert reason in command.refused(ran)


@pytest.mark.thorough
def test_another_process_has_no_lines_and_no_debugger() -> None:
    trace = check(election(adapter="processes"), reference=True).trace

    assert trace
    assert not any(each.lines for each in trace.steps)
    with pytest.raises(UserError, match="in another process"):
        replay(election(adapter="processes"), trace, pdb=1)
