"""The command ``paxiom learn claims``; learn/test_claims.py checks the evidence."""

import json
from pathlib import Path

from support.command import Run, refused


def test_all_claims_are_listed_by_topic(paxiom: Run) -> None:
    ran = paxiom("learn", "claims")

    assert ran.code == 0
    assert ran.out.startswith("Quorums\n    1  Any two majorities")
    assert "\nRaft\n" in ran.out


def test_words_are_found_in_sentences_and_reasons(paxiom: Run) -> None:
    found = json.loads(paxiom("learn", "claims", "figure", "8", "--json").out)["topics"]

    assert [claim["number"] for topic in found for claim in topic["claims"]] == [57, 171]


def test_the_evidence_of_a_claim_is_shown(paxiom: Run) -> None:
    ran = paxiom("learn", "claims", "87", "--html", "run.html")

    assert ran.code == 0
    assert "87  Raft executes each request exactly once.\n       False. A client" in ran.out
    assert "paxiom bugs X01 (one behaviour)" in ran.out
    assert "a took effect 2 times at n1." in ran.out
    assert Path("run.html").exists()


def test_an_expected_violation_exits_with_0(paxiom: Run) -> None:
    assert paxiom("learn", "claims", "140").code == 0


def test_a_claim_whose_evidence_is_incomplete_is_not_settled(paxiom: Run) -> None:
    ran = paxiom("learn", "claims", "22", "--max-states", "10")

    assert ran.code == 3
    assert "claim 22 is not settled here" in ran.err


def test_an_unknown_claim_is_rejected(paxiom: Run) -> None:
    assert "there is no claim 999" in refused(paxiom("learn", "claims", "999"))
    assert "no claim mentions 'blockchain'" in refused(paxiom("learn", "claims", "blockchain"))


def test_evidence_that_needs_the_checkout_reports_it(paxiom: Run) -> None:
    ran = paxiom("learn", "claims", "125")

    assert ran.code == 2
    assert (
        "this claim needs the directory examples/: run the command in a checkout of paxiom"
        in ran.err
    )
