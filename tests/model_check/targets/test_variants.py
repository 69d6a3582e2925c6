"""Reports on a user's subclass of a built-in protocol."""

import json
import shlex
from functools import partial
from pathlib import Path

import pytest

from paxiom import check
from paxiom.model_check.explore.progress import Progress
from paxiom.model_check.targets.load import import_file
from support.helpers.command import Run, refused

VARIANTS = """
from dataclasses import dataclass, replace
from functools import partial
from paxiom import suite
from paxiom.impl.raft.core import AppendEntriesResponse, Raft
from paxiom.protocols import raft

class CommitsWhatAllStore(Raft):  # safe, even for an entry of an earlier term
    def may_commit(self, server, peers, index):
        return all(peer.match >= index for peer in peers)

class AlsoWinsWithHalf(CommitsWhatAllStore):
    def wins(self, server, candidate):
        return len(self.nodes) == 3 or super().wins(server, candidate)

@dataclass(frozen=True)
class Ack:
    term: int
    success: bool
    index: int

class RenamesResponses(Raft):
    def on_append_entries(self, server, source, append):
        step = super().on_append_entries(server, source, append)
        (send,) = step.effects
        ack = Ack(send.message.term, send.message.success, send.message.index)
        return replace(step, effects=(replace(send, message=ack),))

    def dispatch(self, server, source, message):
        if isinstance(message, Ack):
            message = AppendEntriesResponse(message.term, message.success, message.index)
        return super().dispatch(server, source, message)

class FavoursFirst(Raft):
    def time_out(self, server):
        term = server.term + self.nodes.index(server.id)
        return super().time_out(replace(server, stable=replace(server.stable, term=term)))

class VotesForFirst(Raft):
    def may_grant_vote(self, server, candidate, request):
        return candidate == self.nodes[0] and super().may_grant_vote(server, candidate, request)

class FavoursNobody(Raft):
    def may_grant_vote(self, server, candidate, request):
        return super().may_grant_vote(server, candidate, request)

class StartsWithVote(Raft):
    def initial_vote(self):
        return self.nodes[0]

small = suite(
    "--nodes 2 --crashes 0",
    "--nodes 2 --crashes 0 --refinement",
    "--terms 1 --crashes 0 --requests 0",
)(partial(raft))

class MultipliesTerms(Raft):  # which a check of liveness cannot abstract
    def is_deposed_by(self, server, term):
        return term > server.term and term * term < 100

class MultipliesAndWins(MultipliesTerms):
    def wins(self, server, candidate):
        return len(self.nodes) == 3 or super().wins(server, candidate)

class CommitsAlone(Raft):
    def is_stored(self, server, peers, index):
        return True

live = suite("--nodes 2 --liveness --crash-stops 0", "--terms 1 --crashes 0")(partial(raft))
refining = suite("--nodes 3 --requests 0 --crashes 0 --refinement")(partial(raft))
one_row = suite("--requests 0 --crashes 0")(partial(raft))
built = raft(protocol=RenamesResponses, nodes=2, terms=1)
"""
SMALL = "--nodes=2", "--crashes=0"
SUITE = "check", "mine.py:small", "--suite", "--workers=1", "--json"

pytestmark = pytest.mark.usefixtures("no_defaults")  # those of raft take seconds


@pytest.fixture(autouse=True)
def variants(paxiom: Run) -> None:  # noqa: ARG001 - it changes the directory
    Path("mine.py").write_text(VARIANTS)


@pytest.mark.thorough
@pytest.mark.parametrize(
    "model", [("raft", "--mutant=mine.py:RenamesResponses", *SMALL), ("mine.py:built",)]
)
def test_holds_points_to_the_suite_and_strict_accepts_a_replaced_message(
    paxiom: Run, model: tuple[str, ...]
) -> None:
    ran = paxiom("check", *model, "--strict")

    assert ran.code == 0
    assert ran.out.endswith("  paxiom check raft --mutant mine.py:RenamesResponses --suite\n")


@pytest.mark.thorough
def test_a_built_in_class_gets_no_advice(paxiom: Run) -> None:
    assert "--suite" not in paxiom("check", "raft", *SMALL).out
    assert "may be safe" not in paxiom("check", "raft", "--mutant=CommitsOldTerms", *SMALL).out


@pytest.mark.thorough
def test_a_broken_rule_is_a_violation_with_the_option_that_leaves_it_out(paxiom: Run) -> None:
    command = "check", "raft", "--mutant=mine.py:CommitsWhatAllStore", *SMALL

    ran = paxiom(*command)

    assert ran.code == 1
    assert "may be safe" in ran.out
    assert paxiom(*command, *shlex.split(ran.out.splitlines()[-1])).code == 0


@pytest.mark.slow
def test_a_suite_prints_all_the_options_that_a_safe_variant_needs(paxiom: Run) -> None:
    command = *SUITE, "--mutant=mine.py:CommitsWhatAllStore"

    options = shlex.split(json.loads(paxiom(*command).out)["snippet"].splitlines()[-1])

    assert options == ["--without", "commits in own term", "--no-refinement"]
    assert paxiom(*command, *options).code == 0


@pytest.mark.slow
def test_a_suite_prefers_a_later_guarantee_to_a_rule(paxiom: Run) -> None:
    report = json.loads(paxiom(*SUITE, "--mutant=mine.py:AlsoWinsWithHalf").out)

    assert [part["verdict"] for part in report["parts"]] == ["VIOLATED"] * 3
    assert report["summary"].startswith("election safety")
    assert "may be safe" not in dict(report["overview"])


@pytest.mark.thorough
def test_a_broken_rule_does_not_hide_a_guarantee_in_the_same_row(paxiom: Run) -> None:
    ran = paxiom("check", "mine.py:one_row", "--suite", "--mutant=mine.py:CommitsAlone")

    assert ran.out.startswith("VIOLATED  CommitsAlone (raft): leader completeness")
    assert "--without durability" in ran.out.splitlines()[-1]


@pytest.mark.thorough
def test_a_refinement_does_not_hide_a_guarantee_in_the_same_row(paxiom: Run) -> None:
    ran = paxiom("check", "mine.py:refining", "--suite", "--mutant=mine.py:CommitsAlone")

    assert "--no-refinement" in ran.err
    assert ran.out.startswith("VIOLATED  CommitsAlone (raft): leader completeness")


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("name", "variant", "waivers"),
    [
        ("small", "CommitsWhatAllStore", ["--without 'commits in own term'", "--no-refinement"]),
        ("live", "MultipliesAndWins", ["--no-liveness"]),
        ("live", "FavoursNobody", []),
    ],
)
def test_a_suite_that_has_failed_says_so_before_it_continues(
    name: str, variant: str, waivers: list[str]
) -> None:
    mine = import_file(Path("mine.py"))
    model = partial(getattr(mine, name), protocol=getattr(mine, variant))
    shown: list[Progress] = []

    report = check(model, suite=True, workers=1, on_progress=shown.append)

    assert bool(report) == (not waivers)
    notices = [progress.notice for progress in shown if progress.notice]
    assert len(notices) == len(waivers)
    for notice, waiver in zip(notices, waivers, strict=True):
        assert notice.startswith("the suite has failed")
        assert f"continues with {waiver} in" in notice
    assert shown[-1].phase.startswith("configurations done")


@pytest.mark.thorough
def test_a_suite_that_has_failed_continues_only_briefly(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("paxiom.model_check.suites.check.CONTINUED_SECONDS", -1_000)
    mine = import_file(Path("mine.py"))
    model = partial(mine.small, protocol=mine.CommitsWhatAllStore)

    brief = check(model, suite=True, workers=1)
    whole = check(model, suite=True, workers=1, max_seconds=10_000)

    assert brief.violated == "commits in own term"
    assert "--no-refinement" not in brief.snippet
    assert "--no-refinement" in whole.snippet


def test_an_error_in_a_check_of_liveness_hides_no_later_violation(paxiom: Run) -> None:
    command = "check", "mine.py:live", "--suite", "--workers=1"

    assert "--no-liveness" in refused(paxiom(*command, "--mutant=mine.py:MultipliesTerms"))
    assert paxiom(*command, "--mutant=mine.py:MultipliesAndWins").code == 1


@pytest.mark.thorough
@pytest.mark.usefixtures("compiled")
@pytest.mark.parametrize("name", ["FavoursFirst", "VotesForFirst", "StartsWithVote"])
def test_a_rejected_symmetry_has_a_short_message(paxiom: Run, name: str) -> None:
    message = refused(paxiom("check", "raft", f"--mutant=mine.py:{name}"))

    assert "--no-symmetry" in message
    assert len(message) < 800


@pytest.mark.thorough
@pytest.mark.parametrize(("bounds", "code"), [((), 1), (("--terms=1",), 0)])
def test_verify_searches_the_cheap_rows_unless_it_is_given_bounds(
    paxiom: Run, bounds: tuple[str, ...], code: int
) -> None:
    Path("mine.py").write_text("""
from paxiom import Faults, suite
from paxiom.impl.paxos import Paxos
from paxiom.protocols import paxos

class IgnoresVotes(Paxos):
    def value_to_propose(self, proposer):
        return proposer.value

@suite("--terms 2")
def model(terms: int = 1, refinement: bool = False):
    return paxos(
        protocol=IgnoresVotes, nodes=2, ballots=terms, faults=Faults(), refinement=refinement
    )
""")

    assert paxiom("verify", "mine.py", "--no-cross-check", *bounds).code == code


@pytest.mark.slow
def test_verify_reports_a_rejected_row_but_not_what_a_row_leaves_unused(paxiom: Run) -> None:
    Path("mine.py").write_text("""
from dataclasses import replace
from paxiom import Faults, ModelError, suite
from paxiom.impl.paxos import Paxos
from paxiom.protocols import paxos

class Small(Paxos):
    def retries(self, server):
        return True

@suite("--ballots 2", "--ballots 3")
def model(ballots: int = 1, refinement: bool = False, protocol=Paxos):
    if protocol is Small and ballots == 3:
        raise ModelError("too many ballots")
    model = paxos(
        protocol=protocol, nodes=2, ballots=ballots, faults=Faults(), refinement=refinement
    )
    return replace(model, expected_actions=("fire unused",)) if ballots == 2 else model
""")
    options = "--mutant=mine.py:Small", "--no-cross-check", "--workers=1", "--strict", "--json"

    ran = paxiom("verify", "mine.py", *options)

    assert ran.code == 1
    report = json.loads(ran.out)
    assert report["verdict"] == "VACUOUS"
    assert report["summary"] == "some rows were left out: too many ballots"
    assert "accept=['rejected --ballots 3']" in report["snippet"]
    assert report["warnings"] == []
