"""A command that paxiom suggests can be pasted into a shell, whatever its paths and values are."""

import re
import shlex
from pathlib import Path

import pytest

from paxiom.model_check.base.layout import as_text, row
from paxiom.model_check.model.caveats import Finding
from paxiom.model_check.report.report import how_to_accept
from paxiom.model_check.testing.saving import saved_note
from support.helpers.command import Run, refused, write

pytestmark = pytest.mark.thorough
awkward = pytest.mark.parametrize("text", ['it\'s  "$HOME" \\ #1;', "-x"])

MODEL = """
from dataclasses import replace
from paxiom import Model, TransitionSystem, action, always, reachable, suite

class Counter(TransitionSystem):
    def initial(self):
        yield 0

    @action
    def count(self, state):
        if state < 200:
            yield state + 1

@always
def low(state):
    return state < 100

@reachable
def started(state):
    return state > 0

@suite("--row 1")
def model(*, row: int = 0, value: str = "", protocol: type[Counter] = Counter):
    properties = low, replace(started, name=TEXT)
    return Model(name=f"{value} {row}", protocol=protocol(), properties=properties)
"""


def model_file(text: str) -> str:
    return write(f"./{text}.py", f"TEXT = {text!r}\n{MODEL}")


def words(pattern: str, printed: str) -> list[str]:
    """Split the rest of the line, from where the pattern matches."""
    line = re.search(f"{pattern}.*", printed)
    assert line, printed
    return shlex.split(line[0], comments=True)


@awkward
def test_the_command_of_a_violated_row_repeats_it(paxiom: Run, text: str) -> None:
    options = f"--value={text}", f"--without={text}", "--suite", "--workers=1"
    _, *command = words("paxiom check ", paxiom("check", model_file(text), *options).out)

    ran = paxiom(*command, "--json")

    assert ran.code == 1, ran.err
    assert sum(word.endswith(text) for word in command) == 2


@awkward
def test_the_option_that_resumes_a_search_does(paxiom: Run, text: str) -> None:
    check = "check", model_file("plain")
    stopped = paxiom(*check, f"--checkpoint={text}", "--max-states=10")

    assert paxiom(*check, *words("--resume", stopped.err)).code == 1


@awkward
def test_the_option_that_saves_an_example_does(paxiom: Run, text: str) -> None:
    check = "check", model_file(text), "--trace=t.json"
    Path(check[1]).write_text(Path(check[1]).read_text().replace("state < 100", "state < 300"))

    passed = paxiom(*check)

    assert paxiom(*check, *words("--property", passed.err)).code == 0
    assert Path("t.json").exists()


@awkward
def test_the_command_that_shows_a_saved_trace_does(paxiom: Run, text: str) -> None:
    paxiom("check", model_file("plain"), f"--trace={text}")
    _, *command = words("paxiom show", saved_note(Path(text)))

    assert paxiom(*command).code == 0


@awkward
def test_the_option_that_accepts_a_finding_has_its_name(text: str) -> None:
    finding = Finding(text, "a problem")
    option = words("--accept", how_to_accept([finding]))

    assert option == ([f"--accept={text}"] if text.startswith("-") else ["--accept", finding.name])


def test_the_option_that_names_a_mutant_is_quoted(paxiom: Run) -> None:
    error = refused(paxiom("check", model_file("a b"), "--mutant=a b.py"))

    assert "write --mutant 'a b.py:CLASS'" in error


def test_a_long_command_in_a_report_stays_on_one_line() -> None:
    command = shlex.join(["paxiom", "check", "spec:" + "my specs/" * 20 + "lock.py:Lock"])

    assert as_text(row("", command, 80)).strip() == command
