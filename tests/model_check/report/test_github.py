"""``paxiom check --github``: annotations and summaries that GitHub Actions understands."""

import re
from dataclasses import replace
from html import unescape
from pathlib import Path

import pytest
from markdown_it import MarkdownIt

from paxiom import Delivery, Network, Report, Verdict, check
from paxiom.model_check.model.source import SourceLocation
from paxiom.model_check.report.github import MESSAGE_MAX, annotations, summary
from support.helpers.command import Run, refused
from support.models.fault_free import paxos

pytestmark = pytest.mark.thorough

SMALL = ("paxos", "--nodes", "2", "--ballots", "1", "--crashes", "0", "--reference")
COMMAND = re.compile(r"::(error|warning|notice) ([^:]*)::(.*)")

STUBBORN = """
from paxiom import Faults
from paxiom.impl.paxos import Paxos
from paxiom.model_check.protocols.paxos.model import paxos

class Stubborn(Paxos):
    '''Paxos without P2c.'''

    def value_to_propose(self, proposer):
        return proposer.value

model = paxos(protocol=Stubborn, nodes=2, ballots=2, faults=Faults())
"""
RULE = STUBBORN.splitlines().index("        return proposer.value") + 1

TOY = """
from paxiom.spec.logic.formulas import *
from paxiom.spec.logic.system import *

class Member(Sort):
    '''A member.'''

class Careless(Spec):
    '''One holder at a time.'''

    holds: Relation[Member]

    @action
    def take(self, m: Member) -> Action:
        return when().then(self.holds.add(m))

    @safety
    def exclusion(self, m: Member, other: Member) -> Formula:
        return implies(self.holds(m) & self.holds(other), m == other)
"""


def understood(line: str) -> tuple[str, dict[str, str], str]:
    """Read a workflow command as actions/runner does (src/Runner.Common/ActionCommand.cs)."""
    match = COMMAND.fullmatch(line)
    assert match, line
    kind, given, message = match.groups()
    pairs = dict(each.split("=", 1) for each in given.split(","))
    for name, value in pairs.items():
        for mark, escape in ((":", "%3A"), (",", "%2C"), ("\n", "%0A"), ("%", "%25")):
            value = value.replace(escape, mark)  # noqa: PLW2901 - one mark after the other
        pairs[name] = value
    return kind, pairs, message.replace("%0A", "\n").replace("%25", "%")


@pytest.fixture(autouse=True)
def on_github(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Path:
    """Put every command into a step of a job, and give the file of its summary."""
    monkeypatch.setenv("GITHUB_WORKSPACE", str(tmp_path))
    monkeypatch.setenv("GITHUB_STEP_SUMMARY", str(tmp_path / "summary.md"))
    return tmp_path / "summary.md"


def test_the_counts_of_a_model_that_holds_are_a_notice(paxiom: Run, on_github: Path) -> None:
    ran = paxiom("check", *SMALL, "--github")
    model = paxos(nodes=2, ballots=1, network=Network(delivery=Delivery.DUPLICATING))
    expected = check(model, reference=True).counts
    (line,) = ran.err.splitlines()
    kind, pairs, message = understood(line)

    assert ran.code == 0
    assert kind == "notice"
    assert [*pairs] == ["title"]
    assert pairs["title"].startswith("HOLDS  paxos --nodes 2 --ballots 1 --crashes 0: ")
    assert expected
    assert f"{expected.states:,} distinct states, depth {expected.depth}" in message
    details = " ".join(on_github.read_text().split())
    assert f"transitions {expected.transitions:,}" in details
    assert "HOLDS agreement: No two decisions have different values." in details


def test_a_violation_is_an_error_at_the_rule_that_was_changed(paxiom: Run, on_github: Path) -> None:
    Path("mine.py").write_text(STUBBORN)
    ran = paxiom("check", "mine.py", "--reference", "--github")
    (line,) = ran.err.splitlines()
    kind, pairs, message = understood(line)

    assert ran.code == 1
    assert kind == "error"
    assert pairs["file"] == "mine.py"
    assert int(pairs["line"]) == RULE
    assert pairs["title"] == "VIOLATED  mine.py: agreement, after 18 steps"
    assert len(message) <= MESSAGE_MAX
    assert message.partition("\n")[2] in ran.out
    assert "Violation, after step 18" in message
    assert "\n18. " in on_github.read_text()


def test_a_file_is_named_from_the_checkout(
    paxiom: Run, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    below = tmp_path / "below"
    below.mkdir()
    (below / "mine.py").write_text(STUBBORN)
    monkeypatch.chdir(below)
    ran = paxiom("check", "mine.py", "--reference", "--max-states", "9", "--github")
    kind, pairs, message = understood(ran.err.rstrip("\n"))

    assert ran.code == 3
    assert kind == "error"
    assert pairs["file"] == "below/mine.py"
    assert pairs["title"].startswith("INCOMPLETE  mine.py: reached the limit of 9 states")
    assert "nothing is claimed" in message


@pytest.mark.parametrize("command", ["check", "prove", "verify"])
def test_a_wrong_file_is_an_error_too(paxiom: Run, command: str) -> None:
    Path("mine.py").write_text("def model(:\n")
    ran = paxiom(command, "mine.py", "--github")
    *found, line = ran.err.splitlines()
    kind, pairs, message = understood(line)

    assert ran.code == 2
    assert kind == "error"
    assert pairs == {"title": "paxiom: nothing was checked"}
    assert found == f"error: {message}".splitlines()
    assert "line 1: invalid syntax" in message


def test_json_stays_json(paxiom: Run) -> None:
    ran = paxiom("check", *SMALL, "--github", "--json")

    assert ran.out.startswith("{")
    assert ran.err.startswith("::notice ")


def test_a_coverage_gap_is_a_warning() -> None:
    model = replace(paxos(nodes=2), expected_actions=("fire other",))
    report = check(model, reference=True)
    found = [understood(line) for line in annotations(report)]

    assert [kind for kind, _, _ in found] == ["notice"] + ["warning"] * len(report.warnings)
    assert any("expected action never taken" in message for _, _, message in found)


def failure(*, name: str = "s", detail: str = "", location: SourceLocation | None = None) -> Report:
    return Report(name=name, verdict=Verdict.VIOLATED, snippet=detail, location=location)


def test_hostile_names_cannot_end_a_command(tmp_path: Path) -> None:
    hostile = "100%0A,file=x::error title=y::z\r\n\x1b]0;\N{RIGHT-TO-LEFT OVERRIDE}é"
    shown = "100%0A,file=x::error title=y::z\\r\n\\x1b]0;\\u202eé"
    location = SourceLocation(str(tmp_path / "a,b:c%.py"), 7)
    (line,) = annotations(failure(name=hostile, location=location))
    kind, pairs, message = understood(line)

    assert kind == "error"
    assert pairs == {"file": "a,b:c%.py", "line": "7", "title": f"VIOLATED  {shown}"}
    assert message.startswith("VIOLATED  100%0A,file=x::error title=y::z\\r")
    assert "\x1b" not in line


def test_a_long_counterexample_keeps_its_end() -> None:
    detail = "\n".join(f"{number}. {'x' * 30}" for number in range(1000))
    (line,) = annotations(failure(detail=detail))
    _, _, message = understood(line)
    first, *rest = message.splitlines()

    assert MESSAGE_MAX - 40 < len(message) <= MESSAGE_MAX
    assert first == "..."
    assert rest == detail.splitlines()[-len(rest) :]


def test_markup_in_names_is_escaped_in_the_summary() -> None:
    """A CommonMark parser finds nothing but our own heading, code and fold."""
    hostile = "<img src=x> | `a` **b** [c](d) https://e @f\n# g"
    detail = "```\n````\n</details>"
    text = summary(failure(name=hostile, detail=detail))
    page = MarkdownIt("commonmark").enable("table").render(text)
    shown = unescape(re.sub("<[^>]*>", "", page))

    assert set(re.findall(r"<(\w+)", page)) == {"h3", "details", "summary", "pre", "code"}
    assert page.count("<h3>") == 1
    assert page.count("</details>") == 1
    assert shown.startswith(f"VIOLATED {' '.join(hostile.split())}\n")
    assert detail in shown


def test_a_summary_that_is_too_long_has_no_counterexamples(paxiom: Run, on_github: Path) -> None:
    """GitHub drops any summary above 1 MiB."""
    on_github.write_text("x" * (2**20 - 2000))
    Path("mine.py").write_text(STUBBORN)
    paxiom("check", "mine.py", "--reference", "--github")
    added = on_github.read_text().lstrip("x")

    assert on_github.stat().st_size <= 2**20
    assert added.startswith("### VIOLATED mine")
    assert "\n18. " not in added

    paxiom("check", *SMALL, "--github")
    paxiom("check", *SMALL, "--github")
    assert on_github.stat().st_size <= 2**20


def test_a_summary_that_cannot_be_written_is_reported(
    paxiom: Run, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setenv("GITHUB_STEP_SUMMARY", str(tmp_path))
    ran = paxiom("check", *SMALL, "--github")

    assert ran.code == 2
    assert "cannot write" in ran.err


def test_proofs_are_annotated_too(paxiom: Run, on_github: Path) -> None:
    Path("toy.py").write_text(TOY)
    ran = paxiom("prove", "toy.py", "--github", "--junit", "report.xml", "--quiet")
    kind, pairs, message = understood(ran.err.rstrip("\n"))

    assert ran.code == 1
    assert kind == "error"
    assert [*pairs] == ["title"]
    assert pairs["title"].startswith("VIOLATED  toy.py: ")
    assert "VIOLATED  take: exclusion: not inductive" in message
    assert message in ran.out
    assert "PROVED initially: exclusion" in " ".join(on_github.read_text().split())


def test_an_unwritable_report_of_proofs_is_rejected(paxiom: Run) -> None:
    assert "cannot write" in refused(paxiom("prove", "paxos", "--junit", "nowhere/report.xml"))
