"""``paxiom verify``: the chain holds for Paxos, and each link can be broken by itself."""

import json
import sys
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from paxiom.model_check.analyses.chain import specs as proving
from paxiom.model_check.explore.result import INTERRUPTED
from paxiom.model_check.model.model import Model
from paxiom.model_check.targets import search as run
from paxiom.proofs.prove import Options, Proof, ProofOutcome, prove_all
from paxiom.spec.abstract.paxos import FlexiblePaxos
from paxiom.spec.logic.system import System
from support.command import CommandResult, Run, refused
from support.junit_schema import read

SMALL = ("--nodes", "2", "--ballots", "1", "--crashes", "0", "--no-cross-check")

# A user's models: mutants of Paxos, and a refinement of a spec that lacks a guard.
OWN = '''
from paxiom import Faults
from paxiom.model_check.protocols.paxos.model import paxos
from paxiom.model_check.refinement.refinement import Refinement, refined
from paxiom.model_check.protocols.paxos.refinement import PaxosMapping, refinement as read
from paxiom.model_check.protocols.paxos.mutants import IgnoresReportedVotes, VotesDespitePromise
from paxiom.spec.logic.formulas import Formula, exists
from paxiom.spec.logic.system import Action, action, axiom, when
from paxiom.spec.abstract.consensus import Value
from paxiom.spec.abstract.paxos import FlexiblePaxos, Node, Phase1, Phase2, Round

def ignores_reported_votes(refinement: bool = False):
    return paxos(protocol=IgnoresReportedVotes, refinement=refinement)

def votes_despite_promise(refinement: bool = False):
    return paxos(protocol=VotesDespitePromise, refinement=refinement)

class EagerPaxos(FlexiblePaxos):
    @action
    def cast(self, n: Node, r: Round, v: Value) -> Action:
        return when(r != self.none, self.proposal(r, v)).then(self.vote.add(n, r, v))

def of(spec):
    model = paxos(nodes=2, ballots=1, faults=Faults())
    plain = read(model.protocol, ("a", "b"), 1)
    member = {(node, quorum) for quorum in plain.elements[Phase1] for node in quorum}
    rigid = {"promises": member, "votes": member}
    mine = Refinement(spec.system, plain.elements, rigid=rigid, functions={"none": {(): 0}})
    return refined(model, PaxosMapping(model.protocol, lambda ballot: ballot.round), mine)

eager = of(EagerPaxos())

@axiom
def quorums_are_many(self, p: Phase1, q: Phase2) -> Formula:
    """Not what the axiom of this name says elsewhere."""
    return exists(Node, lambda n: self.promises(n, p) & self.votes(n, q)) & (p == p)

class Misspelt(FlexiblePaxos):
    @axiom(because="majorities met")
    def quorums_intersect(self, p: Phase1, q: Phase2) -> Formula:
        return exists(Node, lambda n: self.promises(n, p) & self.votes(n, q))

misspelt = of(Misspelt())
Impostor = type("FlexiblePaxos", (FlexiblePaxos,), {"quorums_intersect": quorums_are_many})
impostor = of(Impostor())
'''


@pytest.fixture
def own(tmp_path: Path) -> str:
    """Write these models to a file."""
    (tmp_path / "own.py").write_text(OWN)
    return "own.py"


def one_line(ran: CommandResult) -> str:
    """Return what was printed as one line."""
    return " ".join(ran.out.split())


def verdicts(ran: CommandResult) -> list[str]:
    """Return the verdict of each link."""
    return [link["verdict"] for link in json.loads(ran.out)["links"]]


@pytest.mark.thorough
def test_the_chain_of_paxos_holds(paxiom: Run) -> None:
    ran = paxiom("verify", "paxos", *SMALL, "--quiet")
    out = one_line(ran)

    assert ran.code == 0
    assert ran.err == ""
    assert out.startswith(
        "HOLDS paxos: every link of the chain holds; for the code, only within the bounds of "
        "link 1: 2 nodes, ballots <= 1 1 the code"
    )
    assert "scope checked with 2 nodes, 3 nodes, 4 nodes" in out
    for title in (
        "1 the code refines the spec HOLDS",
        "2 the spec is safe HOLDS",
        "3 the axioms of the spec hold HOLDS",
        "4 the spec refines Consensus HOLDS",
        "5 the model's own properties hold HOLDS",
    ):
        assert title in out
    assert "every reachable state within these bounds protocol Paxos on n1 and n2" in out
    assert "domains of any size for the sorts Node, Phase1, Phase2, Round, Value" in out
    assert "42 of 42 obligations by Z3; cvc5 was not used" in out
    assert "axiom quorums intersect:" in out
    assert "because flexible quorums intersect:" in out
    assert "assumed induction over steps, which is done outside the solver" in out
    assert "assumed the refinement mapping gives the spec's relations their intended meaning" in out


@pytest.mark.thorough
def test_json_has_every_link(paxiom: Run) -> None:
    ran = paxiom("verify", "paxos", *SMALL[:-1], "--json")  # with cvc5, which is installed
    document = json.loads(ran.out)
    refinement, spec, axioms, abstraction, own = document["links"]

    assert ran.code == 0
    assert (document["format"], document["version"]) == ("paxiom chain", 5)
    assert (document["spec"], document["verdict"]) == ("FlexiblePaxos", "HOLDS")
    assert refinement["search"]["verdict"] == "HOLDS"
    assert refinement["search"]["states"] >= 10
    asked = {each["name"] for each in refinement["search"]["properties"]}
    assert {"refines FlexiblePaxos", *FlexiblePaxos().system.inductive} <= asked
    assert {each["cross_check"] for each in spec["proofs"]["proofs"]} == {"proved"}
    meet = next(each for each in axioms["axioms"] if each["name"] == "quorums intersect")
    assert meet["theorem"]["cross_check"] == "proved"
    assert meet["because"] == "flexible quorums intersect"
    assert abstraction["definitions"] == [
        "proposed(v) := \N{THERE EXISTS} r: Round. proposal(r, v)",
        "chosen(v) := \N{THERE EXISTS} r: Round. decision(r, v)",
    ]
    assert [each["verdict"] for each in abstraction["proofs"]["proofs"]] == ["proved"] * 6
    assert "validity" in {each["name"] for each in own["search"]["properties"]}
    assert all(link["assumed"] for link in document["links"])


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("name", "guard"),
    [
        ("votes_despite_promise", "cast("),
        pytest.param("ignores_reported_votes", "propose(r=2, ", marks=pytest.mark.slow),
    ],
)
def test_a_broken_protocol_breaks_link_1(paxiom: Run, own: str, name: str, guard: str) -> None:
    ran = paxiom("verify", f"{own}:{name}", "--no-cross-check", "--trace", "run.json")
    out = one_line(ran)

    assert ran.code == 1
    assert Path("run.json").exists()
    assert ran.out.startswith(f"FAILED  {own}:{name}: a link of the chain failed\n")
    assert "1 the code refines the spec FAILED" in out
    assert f"or a stuttering step. {guard}" in out
    assert "2 the spec is safe HOLDS" in out
    assert "request" in out  # the steps of the trace
    assert "receives Prepare(" in out


@pytest.mark.thorough
def test_the_chain_of_multi_paxos_ends_in_a_replicated_log(paxiom: Run) -> None:
    ran = paxiom("verify", "multi_paxos", "--nodes", "2", "--ballots", "1", "--no-cross-check")
    out = one_line(ran)

    assert ran.code == 0
    assert "1 the code refines the spec HOLDS" in out
    assert "Every step of MultiPaxos is an action of the spec FlexibleMultiPaxos" in out
    assert "4 the spec refines ReplicatedLog HOLDS" in out


@pytest.mark.slow
@pytest.mark.parametrize(
    ("model", "protocol"),
    [
        (["vr", "--crashes=0"], "ViewstampedReplication"),
        (["zab", "--leaders", "1", "--elections", "1", "--crashes", "1"], "Zab"),
    ],
    ids=["vr", "zab"],
)
def test_the_chain_of_a_view_change_holds(paxiom: Run, model: list[str], protocol: str) -> None:
    ran = paxiom("verify", *model, "--no-cross-check")
    out = one_line(ran)

    assert ran.code == 0
    assert f"Every step of {protocol} is an action of the spec ViewChange" in out
    assert "3 the axioms of the spec hold HOLDS" in out
    assert "4 the spec refines ReplicatedLog HOLDS" in out


@pytest.mark.slow
def test_the_chain_of_pbft_holds(paxiom: Run) -> None:
    ran = paxiom("verify", "pbft", "--no-cross-check")
    out = one_line(ran)

    assert ran.code == 0
    assert "scope only n2 may be Byzantine" in out
    assert "1 the code refines the spec HOLDS" in out
    assert "because ⌈(n+f+1)/2⌉ share an honest node:" in out
    assert "4 the spec refines ReplicatedLog HOLDS" in out


@pytest.mark.slow  # its spec has six times the obligations
def test_the_chain_of_raft_holds(paxiom: Run) -> None:
    ran = paxiom("verify", "raft", "--terms", "2", "--max-log", "1", "--requests=0", "--crashes=0")
    out = one_line(ran)

    assert ran.code == 0
    for title in (
        "1 the code refines the spec HOLDS",
        "2 the spec is safe HOLDS",
        "3 the axioms of the spec hold HOLDS",
        "4 the spec refines ReplicatedLog HOLDS",
    ):
        assert title in out
    assert "because majorities intersect:" in out
    for name in ("election safety", "log matching", "leader completeness", "state machine safety"):
        assert f"{name}: \N{FOR ALL}" in out


@pytest.mark.slow
def test_a_broken_raft_breaks_link_1(paxiom: Run, tmp_path: Path) -> None:
    """VotesForAnyLog: a voter does not look at the candidate's log."""
    (tmp_path / "broken.py").write_text(
        "from paxiom.model_check.protocols.raft.model import raft\n"
        "from paxiom.model_check.protocols.raft.mutants.elections import VotesForAnyLog\n"
        "def model(refinement: bool = False):\n"
        "    return raft(protocol=VotesForAnyLog, terms=2, max_log=1, refinement=refinement)\n"
    )
    ran = paxiom("verify", "broken.py", "--no-cross-check")

    assert ran.code == 1
    assert "1 the code refines the spec FAILED" in one_line(ran)
    assert ": the guard" in one_line(ran)
    assert "grant(" in one_line(ran)
    assert "2 the spec is safe HOLDS" in one_line(ran)


@pytest.mark.thorough
def test_a_broken_spec_breaks_link_2(paxiom: Run, own: str) -> None:
    """The code still refines it, because the weaker spec allows more behaviours."""
    ran = paxiom("verify", f"{own}:eager", "--no-cross-check")
    out = one_line(ran)

    assert ran.code == 1
    assert "1 the code refines the spec HOLDS" in out
    assert "2 the spec is safe FAILED" in out
    assert "refuted cast: proposal is safe" in out
    assert "changes + vote(node" in out


@pytest.mark.thorough
def test_disjoint_quorums_break_link_1(paxiom: Run) -> None:
    """The model is no instance of the spec, nor of the theorem."""
    ran = paxiom("verify", "paxos", "--phase1", "1", "--crashes=0", "--no-cross-check", "--json")
    broken = json.loads(ran.out)["links"][0]["failure"]

    assert ran.code == 1
    assert verdicts(ran) == ["FAILED", "HOLDS", "ASSUMED", "HOLDS"]
    assert "violates the axiom 'quorums intersect', because" in broken
    assert "promises(n, {n1}) \N{LOGICAL AND} votes(n, {n2, n3})" in broken


@pytest.mark.thorough
def test_an_axiom_without_a_theorem_leaves_the_chain_incomplete(paxiom: Run, own: str) -> None:
    """Reusing the names of a built-in axiom and spec does not justify it."""
    ran = paxiom("verify", f"{own}:impostor", "--no-cross-check")

    assert ran.code == 3
    assert ran.out.startswith(f"INCOMPLETE  {own}:impostor: ")
    assert "it names no theorem" in one_line(ran)
    assert "refines Consensus" not in ran.out


@pytest.mark.thorough
def test_an_axiom_that_names_an_unknown_theorem_leaves_the_chain_incomplete(
    paxiom: Run, own: str
) -> None:
    ran = paxiom("verify", f"{own}:misspelt", "--no-cross-check")

    assert ran.code == 3
    assert "no theorem is called 'majorities met'" in one_line(ran)


@pytest.mark.thorough
def test_an_incomplete_search_leaves_the_chain_incomplete(paxiom: Run) -> None:
    ran = paxiom("verify", "paxos", "--max-states", "100", "--no-cross-check")

    assert ran.code == 3
    assert "1 the code refines the spec INCOMPLETE" in one_line(ran)
    assert "scope the states visited within these bounds" in one_line(ran)
    assert "every reachable state" not in one_line(ran)
    assert "stopped reached 100 states" in one_line(ran)


@pytest.mark.thorough
def test_an_unknown_solver_result_leaves_the_chain_incomplete(
    paxiom: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    def ignorant(system: System, how: Options) -> Iterator[Proof]:
        for each in prove_all(system, how):
            yield replace(each, outcome=ProofOutcome.UNKNOWN)

    monkeypatch.setattr(proving, "prove_all", ignorant)
    ran = paxiom("verify", "paxos", *SMALL, "--json")

    assert ran.code == 3
    assert verdicts(ran) == ["HOLDS", "INCOMPLETE", "HOLDS", "HOLDS", "HOLDS"]


def test_after_an_interrupt_nothing_more_is_done(
    paxiom: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    def stopped(model: Model, how: run.SearchOptions, *_: object) -> object:
        return run.empty_result(model, how, INTERRUPTED)

    monkeypatch.setattr(run, "search", stopped)
    ran = paxiom("verify", "paxos", *SMALL, "--json")

    assert ran.code == 130
    assert verdicts(ran) == ["INTERRUPTED"]


def test_an_interrupted_proof_is_reported(paxiom: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    def one_only(system: System, how: Options) -> Iterator[Proof]:
        yield next(prove_all(system, how))
        raise KeyboardInterrupt

    monkeypatch.setattr(proving, "prove_all", one_only)
    ran = paxiom("verify", "paxos", *SMALL)

    assert ran.code == 130
    assert "2 the spec is safe INTERRUPTED" in one_line(ran)
    assert "1 of 42 obligations tried before Ctrl-C" in one_line(ran)


# --- rejections --------------------------------------------------------------------------------


def test_a_model_without_a_refinement_is_rejected(paxiom: Run, tmp_path: Path) -> None:
    (tmp_path / "plain.py").write_text(
        "from paxiom.model_check.protocols.paxos.model import paxos\n"
        "model = paxos(nodes=2, ballots=1)\n"
    )
    message = refused(paxiom("verify", "plain.py:model"))

    assert "plain.py:model refines no spec; the built-in models that do are " in message
    assert "paxiom.logic.refined" in message


def test_a_model_without_the_refinement_property_is_rejected(paxiom: Run, tmp_path: Path) -> None:
    (tmp_path / "silent.py").write_text(
        "from dataclasses import replace\n"
        "from paxiom.model_check.protocols.paxos.model import paxos\n"
        "asked = paxos(nodes=2, ballots=1, refinement=True)\n"
        "model = replace(asked, properties=asked.properties[1:])\n"
    )

    assert "lacks the property refines FlexiblePaxos" in refused(paxiom("verify", "silent.py"))


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ((), "no model given"),
        (("raxos",), "there is no built-in model 'raxos'"),
        (("paxos", "--nods", "3"), "did you mean --nodes?"),
        (("paxos", "--max-seconds", "0"), "--max-seconds must be above 0"),
        (("spec:paxos",), "refines no spec; the built-in models that do are "),
    ],
)
def test_a_wrong_command_is_rejected(paxiom: Run, words: tuple[str, ...], message: str) -> None:
    assert message in refused(paxiom("verify", *words))


def test_a_missing_cvc5_is_an_error_if_requested(
    paxiom: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(sys.modules, "cvc5", None)

    assert "pip install 'paxiom[cvc5]'" in refused(paxiom("verify", "paxos", "--cross-check"))


def test_help_lists_the_options_of_a_model(paxiom: Run) -> None:
    ran = paxiom("verify", "paxos", "--help")

    assert ran.code == 0
    assert "--ballots INT = 2" in ran.out
    assert "3 a link is incomplete" in " ".join(ran.out.split())


@pytest.mark.thorough
def test_reports_have_a_case_for_each_link(paxiom: Run, own: str) -> None:
    words = ("--no-cross-check", "--quiet", "--junit", "report.xml", "--github")
    ran = paxiom("verify", f"{own}:eager", *words)
    (suite,) = read(Path("report.xml").read_bytes())
    failed = [case.find("failure") is not None for case in suite.iter("testcase")]

    assert ran.code == 1
    assert failed == [False, True, False, False]
    assert ran.err.startswith("::error title=own.py%3Aeager%3A the spec is safe%3A FAILED::")
