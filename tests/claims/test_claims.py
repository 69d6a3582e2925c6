"""The claims: each verdict is what its evidence shows, and the evidence could have failed."""

import re
from collections import Counter
from collections.abc import Mapping
from inspect import signature
from pathlib import Path

import pytest

from claims import page
from claims.loader import Claim, ClaimError, read, topics
from paxiom.model_check.model.options import arguments, options_of, parse_options
from paxiom.model_check.report.layout import count
from support.checkout import SOURCE
from support.command import Run, script
from support.mutants import KnownMutant, mutant_named

CLAIMS = [claim for topic in topics() for claim in topic.claims]

OUTPUTS: dict[str, str] = {}  # many claims share a command: each runs once


def searched(claim: Claim) -> dict[str, str]:
    """Return the outputs that the mutants' tests already check: a mutant's, and its control's."""
    found = {}
    commands = [command for command in (claim.run, claim.control) if command.startswith("check ")]
    for command in commands:
        if match := re.fullmatch(r"check (\S+) --mutant (\w+)(?: --shortest)?", command):
            mutant = mutant_named(f"{match[1]}.{match[2]}")
            steps = count(mutant.length, "step")  # which the headline of a lasso does not say
            found[command] = f"{match[2]} ({match[1]}): {mutant.violates}, after {steps}"
            for other in commands:
                _, target, *args = other.split()
                if target == match[1] and "--mutant" not in args and is_original(mutant, args):
                    found[other] = f"HOLDS {target}"
    return found


def is_original(mutant: KnownMutant, args: list[str]) -> bool:
    """Whether ``args`` select the correct protocol at the bounds of a mutant."""
    options = options_of(mutant.model)
    given = arguments(parse_options(mutant.name, options, args))
    defaults = {name: each.default for name, each in signature(mutant.model).parameters.items()}
    return defaults | given == defaults | mutant.correct_arguments


def output_of(paxiom: Run, command: str) -> str:
    """Return a command's output on one line."""
    if command not in OUTPUTS:
        if command.startswith("python "):
            ran = script(command.removeprefix("python "))
        else:
            ran = paxiom(*command.replace("examples/", f"{SOURCE}/examples/").split())
        assert ran.code in {0, 1}, f"not settled: {ran.err}"
        OUTPUTS[command] = " ".join(ran.out.split())
    return OUTPUTS[command]


def assert_shown(paxiom: Run, claim: Claim, known: Mapping[str, str]) -> None:
    """Check the expected output of the evidence, and that the control differs."""
    shown = known.get(claim.run) or output_of(paxiom, claim.run)
    control = known.get(claim.control) or output_of(paxiom, claim.control) if claim.control else ""

    assert claim.shows in shown
    assert claim.shows not in control
    assert claim.control_output in (control or shown)


@pytest.mark.thorough
@pytest.mark.parametrize("claim", CLAIMS, ids=lambda claim: str(claim.number))
def test_the_evidence_shows_the_verdict_and_could_have_shown_the_opposite(
    paxiom: Run, claim: Claim
) -> None:
    """Searches covered by the mutants' tests are not repeated."""
    assert_shown(paxiom, claim, searched(claim))


@pytest.mark.slow
@pytest.mark.parametrize("claim", CLAIMS, ids=lambda claim: str(claim.number))
def test_the_command_itself_shows_it(paxiom: Run, claim: Claim) -> None:
    """Including the searches that the mutants' tests cover."""
    assert_shown(paxiom, claim, {})


@pytest.mark.parametrize("protocol", ["paxos", "raft", "zab", "pbft", "zyzzyva"])
def test_a_claim_about_one_protocol_is_not_shown_on_another(protocol: str) -> None:
    """A claim is about the protocol that it names, or else about that of its topic."""
    names = re.compile(r"\b(paxos|raft|zab|pbft|hotstuff|zyzzyva|viewstamped)\b")
    elsewhere = {
        claim.number
        for topic in topics()
        for claim in topic.claims
        if {*(names.findall(claim.statement.lower()) or names.findall(topic.title.lower()))}
        == {protocol}
        for target in re.findall(r"check (\S+)", f"{claim.run} {claim.control}")
        if protocol not in target
    }

    # 111 runs Raft inside many_groups.py; 119 says that it abstracts a group to one node.
    assert elsewhere <= {111, 119}


def test_numbers_are_unique() -> None:
    times = Counter(claim.number for claim in CLAIMS)

    assert [number for number in times if times[number] > 1] == []


def test_a_claim_is_in_the_tutorial_or_has_a_source() -> None:
    assert [claim.number for claim in CLAIMS if not (claim.tutorial or claim.source)] == []


@pytest.mark.parametrize(
    ("what", "numbers"),
    [
        ("question", {f"{n}{at}" for n in range(1, 8) for at in ("", ".1", ".1.1", ".2", ".2.1")}),
        ("pitfall", {str(n) for n in range(1, 8)}),
        ("practice", {str(n) for n in range(1, 11)}),
    ],
)
def test_each_part_of_the_tutorial_has_a_claim(what: str, numbers: set[str]) -> None:
    places = [each for claim in CLAIMS for each in claim.tutorial.lower().split("; ")]
    named = [re.findall(r"[\d.]+", each) for each in places if each.startswith(what)]

    assert {number for each in named for number in each} == numbers


def test_a_claim_without_a_verdict_is_rejected_by_file_and_row(tmp_path: Path) -> None:
    path = tmp_path / "wrong.toml"
    path.write_text('title = "Wrong"\n[[claims]]\nnumber = 1\nstatement = "Never."\n')

    with pytest.raises(ClaimError, match=r"wrong.toml: .* `verdict` - at `\$.claims\[0\]`"):
        read(path)


def test_the_page_has_a_row_for_each_claim() -> None:
    rows = [line.split(" | ")[0] for line in page.tables() if line.startswith("| ")]

    assert rows == [f"| {claim.number}" for topic in topics() for claim in topic.claims]
