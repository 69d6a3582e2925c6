"""The commands ``paxiom bugs`` and ``paxiom why``."""

import json
import re
import signal
import subprocess
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from paxiom.model_check.analyses import rules
from paxiom.model_check.protocols import zoo
from paxiom.model_check.protocols.paxos.mutants import bugs
from paxiom.model_check.targets import search as run
from support.command import COMMAND, Run, refused, spawn


def one_line(out: str) -> str:
    """Return what was printed as one line."""
    return " ".join(out.split())


def recorded(monkeypatch: pytest.MonkeyPatch, **changes: Any) -> None:
    """Replace the zoo by P01 with an altered catalogue entry."""
    monkeypatch.setattr(zoo, "BUGS", (replace(zoo.bug("P01"), **changes),))


# --- lists -------------------------------------------------------------------------------------


@pytest.mark.thorough
def test_every_mutant_is_listed_with_its_rule_and_violated_property(paxiom: Run) -> None:
    ran = paxiom("bugs")
    listed = one_line(ran.out)

    assert ran.code == 0
    assert ran.err == ""
    assert "P03 without may_vote: violates agreement in 18 steps An acceptor votes" in listed
    assert "P13 with --phase1 1: violates agreement in 14 steps Quorums" in listed
    for bug in zoo.BUGS:
        assert f" {bug.number} " in listed
    for number, reason in zoo.OMITTED.items():
        assert f" {number} " in listed
        assert one_line(reason)[1:] in listed


@pytest.mark.thorough
def test_the_list_is_available_as_json(paxiom: Run) -> None:
    document = json.loads(paxiom("bugs", "--json").out)
    found = {each["number"]: each for each in document["bugs"]}

    assert document["format"] == "paxiom bugs"
    assert list(found) == [bug.number for bug in zoo.BUGS]
    assert found["P08"]["protocol"] == "paxos"
    assert found["P08"]["rule"] == "stable"
    assert found["P08"]["violates"] == "agreement"
    assert found["P08"]["length"] == 18
    assert found["P08"]["found_at"] == {
        "ballots": 1,
        "requests": 2,
        "crashes": 1,
        "network": "duplicating",
    }
    assert found["P08"]["missed_at"] == {
        "ballots": 1,
        "requests": 2,
        "network": "duplicating",
        "crashes": 0,
    }
    assert found["P13"]["misconfiguration"] == {"phase1": 1}
    assert {each["number"] for each in document["omitted"]} == set(zoo.OMITTED)


@pytest.mark.thorough
@pytest.mark.parametrize("columns", ["20", pytest.param("60", marks=pytest.mark.slow), "100"])
def test_piped_output_is_plain_and_respects_columns(tmp_path: Path, columns: str) -> None:
    """No colour, and lines wrapped at the width, which is at least 60."""
    for words in (["bugs"], ["bugs", "P08", "--no-search"], ["why", "paxos"]):
        ran = spawn(*words, cwd=tmp_path, COLUMNS=columns)

        assert ran.code == 0
        assert "\x1b" not in ran.out
        lines = ran.out.splitlines()
        assert max(map(len, lines)) <= max(int(columns), 60)
        assert all(line == line.rstrip() for line in lines)


# --- one bug -----------------------------------------------------------------------------------


@pytest.mark.thorough
def test_a_mutant_is_found_and_shown_step_by_step(paxiom: Run) -> None:
    """P13, by hand: two ballots of seven steps each."""
    ran = paxiom("bugs", "p13")
    text = one_line(ran.out)

    assert ran.code == 0
    assert ran.out.startswith("P13  paxos: Quorums of the two phases need not intersect.\n")
    assert "violates agreement: No two decisions have different values." in text
    assert "found at --ballots 2 --phase1 1 --crashes 0 missed at --ballots 1 --phase1 1" in text
    assert "source Whittaker et al. 2021" in text
    assert "Every quorum of phase1 must intersect every quorum of phase2" in text
    assert "learners are told" not in text  # of another field
    assert "with the rule paxiom check paxos --ballots 2" in text
    assert "found after visiting" in text
    assert "Shortest counterexample to agreement: 14 steps of paxos" in text
    assert "\n14. " in ran.out
    assert "\n15. " not in ran.out


@pytest.mark.thorough
def test_the_trace_is_the_one_that_check_prints(paxiom: Run) -> None:
    shown = paxiom("bugs", "P13").out
    checked = paxiom("check", "paxos", "--phase1", "1", "--ballots", "2", "--crashes=0").out

    trace, _, rule = shown[shown.index("Shortest") :].partition(
        "\nWith the rule in place, at step "
    )

    assert checked.startswith("VIOLATED")
    assert trace == checked[checked.index("Shortest") :]
    assert one_line(rule).startswith("3 n2 receives Promise(Ballot(1, n2), None) from n3")


@pytest.mark.thorough
def test_a_mutant_and_its_trace_are_available_as_json(paxiom: Run) -> None:
    ran = paxiom("bugs", "P13", "--json")
    document = json.loads(ran.out)

    assert ran.code == 0
    assert document["bug"]["rule"] == "phase1"
    assert document["as_recorded"] is True
    assert document["result"]["verdict"] == "VIOLATED"
    assert len(document["result"]["trace"]["steps"]) == 14


def test_with_no_search_nothing_is_searched(paxiom: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(run, "search", None)
    ran = paxiom("bugs", "P11", "--no-search")
    document = json.loads(paxiom("bugs", "P11", "--no-search", "--json").out)

    assert ran.code == 0
    assert "shortest trace 28 steps" in one_line(ran.out)
    assert document["as_recorded"] is document["result"] is None


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("changes", "complaint"),
    [
        ({"length": 17}, "the shortest trace has 18 steps, not 17"),
        ({"violates": "validity"}, "agreement is violated, not validity"),
        ({"found_at": {"ballots": 1}}, "no property is violated"),
    ],
)
def test_a_mutant_that_is_not_as_recorded_exits_with_1(
    paxiom: Run, monkeypatch: pytest.MonkeyPatch, changes: dict[str, Any], complaint: str
) -> None:
    recorded(monkeypatch, **changes)
    ran = paxiom("bugs", "P01")
    document = json.loads(paxiom("bugs", "P01", "--json").out)

    assert ran.code == 1
    assert f"UNEXPECTED RESULT P01: {complaint}" in one_line(ran.out)
    assert document["as_recorded"] is False
    assert paxiom("why", "paxos.value_to_propose").code == 1


def test_an_incomplete_search_exits_with_3(paxiom: Run) -> None:
    ran = paxiom("bugs", "P02", "--max-seconds", "0.000001")

    assert ran.code == 3
    assert "INCOMPLETE" in ran.out
    assert "AS RECORDED" not in ran.out
    assert refused(paxiom("bugs", "--max-seconds=-1", "--json", "P02"))


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("words", "first"),
    [
        (["bugs", "P02"], "P02  paxos: "),
        (["why", "paxos.promise_after_vote"], "paxos.promise_after_"),
    ],
)
def test_an_interrupted_search_exits_with_130(tmp_path: Path, words: list[str], first: str) -> None:
    """The description is printed before the search, which takes ten seconds or more."""
    with subprocess.Popen(  # noqa: S603 - our own command
        [*COMMAND, *words],
        cwd=tmp_path,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
    ) as process:
        assert process.stdout is not None
        assert process.stderr is not None
        head = process.stdout.readline()
        process.send_signal(signal.SIGINT)
        rest, errors = process.stdout.read(), process.stderr.read()

    assert process.returncode == 130
    assert head.startswith(first)
    assert "INCOMPLETE  paxos: interrupted" in rest or errors == "interrupted\n"
    assert "Traceback" not in errors


@pytest.mark.parametrize(
    ("number", "reasons"),
    [
        ("P3", ["no bug 'P3'", "P03", "P13"]),
        ("zzz", ["no bug 'zzz'", "`paxiom bugs` lists them"]),
        ("r09B", ["R09b is a surviving mutant", "its term, then its vote"]),
        ("P18", ["P18 is omitted", "EPaxos"]),
        ("\x1b[2J", ["\\x1b"]),
    ],
)
def test_an_unknown_number_suggests_the_nearest(
    paxiom: Run, number: str, reasons: list[str]
) -> None:
    message = refused(paxiom("bugs", number))

    for reason in reasons:
        assert reason in message


# --- why ---------------------------------------------------------------------------------------


@pytest.mark.thorough
def test_a_rule_is_explained_by_the_shortest_counterexample_without_it(paxiom: Run) -> None:
    ran = paxiom("why", "paxos.may_vote")
    text = one_line(ran.out)

    assert ran.code == 0
    assert ran.out.startswith("paxos.may_vote  ")
    assert "Vote unless a higher ballot was promised (PMS §2.2, phase 2b, P1a)." in text
    assert (
        "Without paxos.may_vote, as in P03: An acceptor votes without checking its promise." in text
    )
    assert "Shortest counterexample to agreement: 18 steps of paxos" in text
    assert "\n18. " in ran.out


def test_the_location_of_a_rule_is_right(paxiom: Run) -> None:
    place = paxiom("why", "raft.may_commit", "--no-search").out.splitlines()[0].split()[-1]
    path, line = place.rsplit(":", 1)

    assert Path(path).name == "core.py"
    assert "def may_commit(" in Path(path).read_text().splitlines()[int(line) - 1]


def test_the_mutant_with_the_shortest_trace_is_shown_and_the_others_are_named(paxiom: Run) -> None:
    """P08 takes 18 steps, P05 19 and P06 20."""
    text = one_line(paxiom("why", "paxos.stable", "--no-search").out)

    assert "as in P08: A proposer forgets" in text
    assert "See also P05 (An acceptor does not persist its promise), P06 (An acc" in text


def test_a_rule_that_no_mutant_removes_is_reported_as_such(paxiom: Run) -> None:
    ran = paxiom("why", "paxos.may_promise")

    assert ran.code == 0
    assert "No mutant removes paxos.may_promise." in ran.out


def test_a_rule_made_of_others_is_explained_by_them(paxiom: Run) -> None:
    """Granting a vote calls the log comparison, which R03, R04 and R05 mutate."""
    text = one_line(paxiom("why", "raft.may_grant_vote", "--no-search").out)

    itself = "No mutant removes raft.may_grant_vote"
    assert f"{itself}, but one removes a part of it: Without raft.is_up_to_date" in text
    assert "as in R05: A voter ignores the candidate" in text


def test_a_surviving_mutant_is_reported_as_such(paxiom: Run) -> None:
    out = one_line(paxiom("why", "multi-paxos.steps_down", "--no-search").out)

    assert "MPC1 changes it and survives: A leader ignores higher ballots" in out


def test_a_protocol_shows_its_rules(paxiom: Run) -> None:
    """The methods defined before its handlers, and every attribute that a mutant changes."""
    ran = paxiom("why", "paxos")

    assert ran.code == 0
    names = [line.split()[0] for line in ran.out.splitlines() if line.startswith("paxos.")]
    assert names[0] == "paxos.next_ballot"
    assert names[-1] == "paxos.phase1"
    assert "paxos.start" not in names
    assert "paxos.may_vote  P03" in ran.out
    assert "paxos.may_promise  (no mutant removes this rule)" in ran.out
    assert {f"paxos.{bug.rule}" for bug in bugs.listed} <= set(names)
    assert "raft.may_commit" in paxiom("why", "raft").out


@pytest.mark.thorough
def test_every_rule_can_be_explained(paxiom: Run) -> None:
    for name, protocol in rules.protocols().items():
        for rule in rules.rules(protocol):
            ran = paxiom("why", f"{name}.{rule.name}", "--no-search")

            assert ran.code == 0
            assert rule.text.endswith(".")
            assert rule.text.split()[0] in ran.out


@pytest.mark.parametrize(
    ("name", "reason"),
    [
        ("raft.may_comit", "did you mean raft.may_commit?"),
        ("paxos.May-Vote", "did you mean paxos.may_vote"),
        ("value_to_propose", "did you mean paxos.value_to_propose?"),
        ("may_vote", "did you mean hotstuff.may_vote, hotstuff-chained.may_vote, "),
        ("multi_paxos.may-vot", "did you mean multi-paxos.may_vote"),
        ("raftt", "did you mean raft?"),
        ("raft.frobnicate", "`paxiom why raft` lists the rules"),
        ("x", "`paxiom why PROTOCOL` lists the rules of a protocol: ben-or, generals, "),
        ("paxos._x", "no rule 'paxos._x'"),
    ],
)
def test_an_unknown_rule_suggests_the_nearest(paxiom: Run, name: str, reason: str) -> None:
    message = refused(paxiom("why", name))

    assert f"no rule {name!r}" in message
    assert reason in message


def test_why_needs_a_rule(paxiom: Run) -> None:
    assert "RULE" in refused(paxiom("why"))


# --- a user's protocol that overrides a rule ---------------------------------------------------

IMPATIENT = """
from dataclasses import replace
from paxiom import Roles
import two_phase_commit


class Impatient(two_phase_commit.Voter):
    def timers(self, state):
        return ("timeout",) if state == "prepared" else super().timers(state)


roles = Roles(coordinator=two_phase_commit.Coordinator(), voter=Impatient())
model = replace(two_phase_commit.model, protocol=roles)
same = two_phase_commit.model
"""


def test_why_explains_the_rules_that_a_users_protocol_overrides(
    paxiom: Run, tmp_path: Path
) -> None:
    """The overridden rule, the counterexample, and the replay with the original rule."""
    (tmp_path / "impatient.py").write_text(IMPATIENT)
    ran = paxiom("why", "impatient.py:model", "--trace", "why.json", "--html", "why.html")
    text = one_line(ran.out)

    assert ran.code == 0
    assert text.startswith("Impatient.timers impatient.py:8 overrides Voter.timers, ")
    assert "Shortest counterexample to atomicity: 7 steps of 2PC" in text
    assert re.search(
        r"With the rule in place, step \d is not enabled: timer timeout fires at n\d", text
    )

    assert (tmp_path / "why.json").exists()
    assert (tmp_path / "why.html").exists()
    assert paxiom("why", "impatient.py:model", "--no-search").out in ran.out
    assert "Coordinator overrides no rule" in refused(paxiom("why", "impatient.py:same"))
