"""docs/algorithms/: the generated sections are up to date, and every command is valid."""

import json
import re
from pathlib import Path

import pytest

from claims.loader import topics
from generate_pages import NORMAL_CASES, PAGES, SECTION, diagram, regenerated, with_tables, written
from paxiom.impl.raft import Raft, full
from paxiom.model_check.api import QUORUM
from paxiom.model_check.cli.app import app
from paxiom.model_check.cli.options import require_model
from paxiom.model_check.protocols import MODELS
from paxiom.spec.abstract import SPECS
from support.helpers.checkout import SOURCE
from support.helpers.command import Run
from support.helpers.sample_sizes import thorough_but_first
from support.models.mutants import ALL, KILLED

TEXT = "".join(with_tables(page.read_text()) for page in PAGES if page.name != "mutants.md")
COMMAND = re.compile(r"(?:^ {4}|`)((?:paxiom|python|pytest) [^`#\n]*)", re.MULTILINE)
COMMANDS = sorted({command.strip() for command in COMMAND.findall(TEXT)})
EXAMPLE_COMMANDS = sorted(
    (command for command in COMMANDS if re.search("--property (some|fast)-", command)),
    key=lambda command: "generals" not in command,  # the cheapest is for the gate
)
RUN_ELSEWHERE = {
    *(claim.run for topic in topics() for claim in topic.claims),
    "python examples/consensus/figure8.py",
}


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.name)
def test_a_page_is_up_to_date(page: Path) -> None:
    text = page.read_text()

    assert text.count("<!--") == 2 * len(SECTION.findall(text)), "a marker is malformed"
    assert text.split() == regenerated(page).split(), "regenerate it: make pages"


def test_every_model_and_every_safety_mutant_is_on_a_page() -> None:
    checked = {model for models in written("checks") for model in models.split()}
    tabulated = {model for models in written("rules") for model in models.split()}
    mutated = {mutant.model_name for mutant in KILLED if not mutant.arguments.get("liveness")}

    assert set(MODELS) - checked == {"register"}  # not consensus: it is only in the index
    assert tabulated == mutated - {"register"}


@pytest.mark.parametrize("model", NORMAL_CASES)
def test_a_diagram_reaches_a_decision(model: str) -> None:
    assert re.search("decides|applies", diagram(model))


@pytest.mark.parametrize("command", thorough_but_first(EXAMPLE_COMMANDS))
def test_the_command_for_a_normal_case_shows_a_run_without_faults(
    paxiom: Run, command: str
) -> None:
    ran = paxiom(*command.split()[1:], "--workers=1", "--json")
    steps = json.loads(ran.out)["trace"]["steps"]

    assert ran.code == 0
    assert steps[-1]["examples"]
    assert not any(step["fault"] for step in steps)


def test_the_prose_names_only_mutants_and_protocols_that_exist() -> None:
    named = set(re.findall(r"`([A-Z]\w+)`", SECTION.sub("", TEXT)))

    assert named <= {kind.__name__ for mutant in ALL for kind in mutant.protocol.__mro__}


@pytest.mark.parametrize("command", COMMANDS)
def test_a_command_is_valid(command: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """Models are built with their options, but not searched."""
    monkeypatch.chdir(SOURCE)
    program, *words = command.split()
    if program == "python":
        assert command in RUN_ELSEWHERE
    elif program == "pytest":
        assert all(Path(word).is_file() for word in words)
    else:
        _, bound, _ = app.parse_args(words, exit_on_error=False, print_error=False)
        if words[0] == "check":
            require_model(bound.args).model()
        elif words[0] == "verify":
            require_model(bound.args).model("--refinement")
        elif words[0] == "prove":
            assert set(bound.args) <= {*SPECS, QUORUM}


def test_the_table_of_overrides_follows_the_classes_of_full_raft() -> None:
    _, heading, body, _ = re.split(r"(?m)^=[= ]+$", full.__doc__ or "")
    heading = heading.strip()
    columns = {word[0]: word.start() for word in re.finditer(r"(?<= )\w+", heading)}
    shown = [
        (line.split()[0], {name for name, at in columns.items() if line[at : at + 1] == "x"})
        for line in body.strip().splitlines()
    ]
    classes = [each for each in full.FullLeaseRaft.__mro__ if issubclass(each, Raft)]

    assert shown == [(each.__name__, columns.keys() & vars(each)) for each in classes]
