"""The claims: each verdict is what its evidence shows, and the evidence could have failed."""

import re
from collections import Counter
from functools import cache
from pathlib import Path

import pytest

from claims import page
from claims.loader import Claim, ClaimError, read, topics
from paxiom import UserError, Verdict
from paxiom.model_check.base.layout import count
from paxiom.model_check.parameters.options import defaults, parse_options
from paxiom.model_check.parameters.rows import split_option
from paxiom.model_check.protocols import MODELS
from paxiom.model_check.targets.lookup import find
from suite.rows import rows_of
from support.helpers.checkout import SOURCE
from support.helpers.command import Run, script
from support.helpers.recorded_counterexamples import known_violation
from support.helpers.sample_sizes import case
from support.models.mutants import LEFT_OUT

CLAIMS = [claim for topic in topics() for claim in topic.claims]

OUTPUTS: dict[str, str] = {}  # many claims share a command: each runs once


@cache
def configuration(command: str) -> tuple[object, ...] | None:
    """Return the model and options that ``check`` is given, or None if there is anything else."""
    name, *args = command.split()
    if name not in MODELS:
        return None
    target = find(name)
    try:
        without, args = split_option("without", args)
        given = parse_options(name, target.options(), args)
    except UserError:
        return None
    return name, defaults(target.function(), given) | given, without


def known_output(command: str) -> str:
    """Return the headline of a row of the suite, or of a replayed counterexample; or ""."""
    if match := re.fullmatch(r"check (\S+) --mutant (\w+)( --shortest)?( --without \S+)?", command):
        name = f"{match[1]}.{match[2]}"
        assert bool(match[4]) == (name in LEFT_OUT)
        violation = known_violation(name)
        steps = count(len(violation.trace), "step")  # which the headline of a lasso does not say
        return f"{match[2]} ({match[1]}): {violation.name}, after {steps}"
    if wanted := configuration(command.removeprefix("check ")):
        for row in rows_of(command.split()[1]):
            if row.verdict is Verdict.HOLDS and configuration(row.check) == wanted:
                return f"HOLDS {row.model_name}"
    return ""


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


@pytest.mark.thorough
@pytest.mark.parametrize(
    "claim", [case(claim, is_slow=claim.is_slow, id=str(claim.number)) for claim in CLAIMS]
)
def test_the_evidence_shows_the_verdict_and_could_have_shown_the_opposite(
    paxiom: Run, claim: Claim
) -> None:
    shown = known_output(claim.run) or output_of(paxiom, claim.run)
    control = claim.control and (known_output(claim.control) or output_of(paxiom, claim.control))

    assert claim.shows in shown
    assert claim.shows not in control
    assert claim.control_output in (control or shown)


@pytest.mark.parametrize(
    ("command", "output"),
    [
        ("check paxos --ballots 2 --crashes 1", "HOLDS paxos"),
        ("check paxos --ballots 9", ""),
        ("check paxos --without agreement", ""),
        ("check paxos --property agreement", ""),
        ("check paxos-dueling", ""),
    ],
)
def test_only_a_row_of_the_suite_replaces_a_search(command: str, output: str) -> None:
    assert known_output(command) == output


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


def test_a_claim_without_a_verdict_is_rejected_by_file_and_row(tmp_path: Path) -> None:
    path = tmp_path / "wrong.toml"
    path.write_text('title = "Wrong"\n[[claims]]\nnumber = 1\nstatement = "Never."\n')

    with pytest.raises(ClaimError, match=r"wrong.toml: .* `verdict` - at `\$.claims\[0\]`"):
        read(path)


def test_the_page_has_a_row_for_each_claim() -> None:
    rows = [line.split(" | ")[0] for line in page.tables() if line.startswith("| ")]

    assert rows == [f"| {claim.number}" for topic in topics() for claim in topic.claims]
