"""``paxiom verify``: the chain holds for Paxos, and each link can be broken by itself."""

import json
import re
import sys
from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import pytest
from inline_snapshot import snapshot

from paxiom import Bound, Faults, Model, Report, UserError, Verdict, verify
from paxiom.model_check.verification import proofs as proving
from paxiom.proofs.prove import Options, Proof, ProofOutcome, prove_all
from paxiom.protocols import paxos, raft
from paxiom.spec.abstract.paxos import FlexiblePaxos
from paxiom.spec.logic.system import System
from support.helpers.command import CommandResult, Run, refused
from support.oracles.junit_schema import read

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
    return paxos(protocol=VotesDespitePromise, nodes=2, faults=Faults(), refinement=refinement)

class EagerPaxos(FlexiblePaxos):
    @action
    def cast(self, n: Node, r: Round, v: Value) -> Action:
        return when(r != self.none, self.proposal(r, v)).then(self.vote.add(n, r, v))

def of(spec):
    model = paxos(nodes=2, ballots=1, faults=Faults())
    plain = read(model.protocol, model.commands, 1)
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
    return [link["verdict"] for link in json.loads(ran.out)["parts"]]


def test_the_chain_of_paxos_holds(paxiom: Run) -> None:
    ran = paxiom("verify", "paxos", *SMALL, "--quiet")

    assert (ran.code, ran.err) == (0, "")
    assert re.findall("HOLDS|PROVED", ran.out) == [
        "HOLDS",
        "HOLDS",
        "PROVED",
        "HOLDS",
        "PROVED",
        "HOLDS",
    ]
    assert "42 of 42" in ran.out
    assert ran.out == snapshot("""\
HOLDS  paxos: the spec is safe, and the code refines it within these bounds
  HOLDS         the code refines the spec: searched 35 states; the bounds pruned
                32 transitions
  PROVED        the spec is safe: 42 of 42 obligations proved by Z3, for any
                number of nodes
  HOLDS         the axioms of the spec hold: checked with 2 nodes, 3 nodes, 4
                nodes
  PROVED        the spec refines Consensus: 6 of 6 obligations proved by Z3, for
                any number of nodes
  HOLDS         the model's own properties hold: searched 35 states; the bounds
                pruned 32 transitions
  PASSED        the code is safe with more nodes: no violation in random walks
                with 3 nodes and 4 nodes
  sizes         exhausted with 2 nodes; only sampled with 3 nodes and 4 nodes
  properties    agreement, validity, integrity, some decision, refines
                FlexiblePaxos, outputs are watched, some prepared and 4 more
  protocol      Paxos on n1 and n2
  network       messages may be reordered, duplicated or delayed forever
  faults        none
  constants     phase1.size=2, phase2.size=2
  requests      n1: up to 1 request, with the command 'a' or 'b'
  bounds        ballots <= 1
  assumed       - the bounds hide no violation
                - handlers are atomic, except for faults between two effects
                - the refinement mapping gives the spec's relations their
                  intended meaning
                - induction over steps is valid (no solver checks it)
                - the solvers and our SMT encoding are sound
                - with more or fewer nodes than were searched, the code still
                  has the quorums and constants that the model gives the spec
                - each axiom also holds with the numbers of nodes that were not
                  checked
  vacuous       agreement has nothing to check; rerun with paxos --proposers 2
                --ballots 2
""")


@pytest.mark.slow
def test_json_has_every_link(paxiom: Run) -> None:
    ran = paxiom("verify", "paxos", *SMALL[:-1], "--json")  # with cvc5, which is installed
    document = json.loads(ran.out)
    refinement, spec, axioms, abstraction, own, larger = document["parts"]

    assert ran.code == 0
    assert (document["verdict"], refinement["verdict"]) == ("HOLDS", "HOLDS")
    assert larger["verdict"] == "PASSED"
    assert refinement["counts"]["states"] >= 10
    asked = {each["name"] for each in refinement["parts"]}
    assert {"refines FlexiblePaxos", *FlexiblePaxos().system.safety} <= asked
    assert spec["summary"].endswith("by Z3 and cvc5")
    meet = next(each for each in axioms["parts"] if each["name"] == "quorums intersect")
    assert dict(meet["details"])["because"].startswith("flexible quorums intersect: ")
    assert [text for label, text in abstraction["overview"] if label == "where"] == [
        "proposed(v) := \N{THERE EXISTS} r: Round. proposal(r, v)",
        "chosen(v) := \N{THERE EXISTS} r: Round. decision(r, v)",
    ]
    assert [each["verdict"] for each in abstraction["parts"]] == ["PROVED"] * 6
    assert "validity" in {each["name"] for each in own["parts"]}
    assert dict(own["overview"])["claim"].endswith('integrity, "some decision".')
    exact = document["parts"][:-1]
    assert all(dict(link["overview"])["assumed"] for link in exact)
    assert [dict(link["overview"]).get("scope") for link in exact] == snapshot(
        [
            None,
            "domains of any size for the sorts Node, Phase1, Phase2, Round, Value",
            "checked with 2 nodes, 3 nodes, 4 nodes",
            "domains of any size for the sorts Node, Phase1, Phase2, Round, Value",
            None,
        ]
    )


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("name", "guard"),
    [
        ("votes_despite_promise", "cast("),
        pytest.param("ignores_reported_votes", "propose(r=2, ", marks=pytest.mark.slow),
    ],
)
def test_a_broken_protocol_breaks_the_refinement(
    paxiom: Run, own: str, name: str, guard: str
) -> None:
    ran = paxiom("verify", f"{own}:{name}", "--no-cross-check", "--trace", "run.json")
    out = one_line(ran)

    assert ran.code == 1
    assert Path("run.json").exists()
    assert out.startswith(f'VIOLATED {own}:{name}: at "the code refines the spec": refines ')
    assert "VIOLATED the code refines the spec" in out
    assert guard in out
    assert "PROVED the spec is safe" in out
    assert "request" in out  # the steps of the trace
    assert "receives Prepare(" in out


@pytest.mark.thorough
def test_the_chain_of_multi_paxos_ends_in_a_replicated_log(paxiom: Run) -> None:
    ran = paxiom(
        "verify", "multi_paxos", "--nodes", "2", "--ballots", "1", "--no-cross-check", "-v"
    )
    out = one_line(ran)

    assert ran.code == 0
    assert "HOLDS the code refines the spec" in out
    assert "Every step of MultiPaxos is an action of the spec FlexibleMultiPaxos" in out
    assert "PROVED the spec refines ReplicatedLog" in out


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
    ran = paxiom("verify", *model, "--no-cross-check", "--verbose")
    out = one_line(ran)

    assert ran.code == 0
    assert f"Every step of {protocol} is an action of the spec ViewChange" in out
    assert "HOLDS the axioms of the spec hold" in out
    assert "PROVED the spec refines ReplicatedLog" in out


@pytest.mark.slow
def test_the_chain_of_pbft_holds(paxiom: Run) -> None:
    ran = paxiom("verify", "pbft", "--no-cross-check", "--verbose")
    out = one_line(ran)

    assert ran.code == 0
    assert "scope only n2 may be Byzantine" in out
    assert "HOLDS the code refines the spec" in out
    assert "because ⌈(n+f+1)/2⌉ share an honest node:" in out
    assert "PROVED the spec refines ReplicatedLog" in out


@pytest.fixture(scope="module")
def chain_of_raft() -> Report:
    """The suite has larger searches, and test_proofs.py has the cross-check."""
    return verify(partial(raft, nodes=2, terms=1), cross_check=False)


@pytest.mark.thorough
def test_the_chain_of_raft_holds(chain_of_raft: Report) -> None:
    out = " ".join(chain_of_raft.text(verbose=True).split())

    assert chain_of_raft.exit_code == 0
    for title in (
        "HOLDS the code refines the spec",
        "PROVED the spec is safe",
        "HOLDS the axioms of the spec hold",
        "PROVED the spec refines ReplicatedLog",
    ):
        assert title in out
    assert "because majorities intersect:" in out
    for name in ("election safety", "log matching", "leader completeness", "state machine safety"):
        assert f"{name}: \N{FOR ALL}" in out


@pytest.mark.thorough
def test_the_chain_of_raft_fits_on_a_screen_with_every_assumption(chain_of_raft: Report) -> None:
    report = chain_of_raft
    text = " ".join(report.text().split())
    assumed = {x for link in report.parts[:-1] for x in dict(link.overview)["assumed"].split("; ")}

    assert len(report.text().splitlines()) <= 40
    assert "\N{FOR ALL}" not in text
    assert text.count("terms <= 1") == 1
    assert all(f"{link.verdict.name} {link.name}: " in text for link in report.parts)
    # Two assumptions of single links are established by other links.
    assert {x for x in assumed if f"- {x}" not in text} == {
        "the axioms",
        "the invariants of the spec",
    }


@pytest.mark.thorough
def test_a_fault_of_only_one_search_is_attributed_to_it() -> None:
    def model(*, refinement: bool = False) -> Model:
        return small(faults=Faults(crashes=0 if refinement else 1), refinement=refinement)

    text = " ".join(str(verify(model, cross_check=False)).split())

    assert "faults - for the refinement: none - for the properties: up to 1 crash" in text


@pytest.mark.thorough
def test_the_chain_names_whole_bounds_and_the_properties_of_both_searches() -> None:
    bound = Bound("log (pruned entries excluded) <= 2", lambda _: True)

    def model(*, refinement: bool = False) -> Model:
        base = small(refinement=refinement)
        return replace(base, bounds=(*base.bounds, bound))

    rows = dict(verify(model, cross_check=False).overview)

    assert rows["bounds"].endswith(bound.name)
    assert rows["properties"].startswith("agreement, ")
    assert "refines FlexiblePaxos" in rows["properties"]


@pytest.mark.slow
def test_a_broken_raft_breaks_the_refinement(paxiom: Run, tmp_path: Path) -> None:
    """VotesForAnyLog: a voter does not look at the candidate's log."""
    (tmp_path / "broken.py").write_text(
        "from paxiom.model_check.protocols.raft.model import raft\n"
        "from paxiom.model_check.protocols.raft.mutants.elections import VotesForAnyLog\n"
        "def model(refinement: bool = False):\n"
        "    return raft(protocol=VotesForAnyLog, terms=2, max_log=1, refinement=refinement)\n"
    )
    ran = paxiom("verify", "broken.py", "--no-cross-check")

    assert ran.code == 1
    assert "VIOLATED the code refines the spec" in one_line(ran)
    assert ": the guard" in one_line(ran)
    assert "grant(" in one_line(ran)
    assert "PROVED the spec is safe" in one_line(ran)


@pytest.mark.thorough
def test_a_broken_spec_breaks_the_proof(paxiom: Run, own: str) -> None:
    """The code still refines it, because the weaker spec allows more behaviours."""
    ran = paxiom("verify", f"{own}:eager", "--no-cross-check")
    out = one_line(ran)

    assert ran.code == 1
    assert "HOLDS the code refines the spec" in out
    assert "VIOLATED the spec is safe" in out
    assert "VIOLATED cast: proposal is safe" in out
    assert "changes + vote(node" in out


@pytest.mark.thorough
def test_disjoint_quorums_break_the_refinement(paxiom: Run) -> None:
    """The model is no instance of the spec, nor of the theorem."""
    ran = paxiom("verify", "paxos", "--phase1", "1", "--crashes=0", "--no-cross-check", "--json")
    broken = json.loads(ran.out)["parts"][0]["overview"][0][1]

    assert ran.code == 1
    assert verdicts(ran) == ["VIOLATED", "PROVED", "INCOMPLETE", "PROVED"]
    assert "violates the axiom 'quorums intersect', because" in broken
    assert "promises(n, {n1}) \N{LOGICAL AND} votes(n, {n2, n3})" in broken


@pytest.mark.thorough
def test_an_axiom_without_a_theorem_is_assumed(paxiom: Run, own: str) -> None:
    """Reusing the names of a built-in axiom and spec does not justify it."""
    ran = paxiom("verify", f"{own}:impostor", "--no-cross-check")

    assert ran.code == 0
    assert "the axiom 'quorums intersect', which names no theorem, also holds" in one_line(ran)
    assert "refines Consensus" not in ran.out


@pytest.mark.slow
def test_an_axiom_that_names_an_unknown_theorem_makes_the_chain_vacuous(
    paxiom: Run, own: str
) -> None:
    ran = paxiom("verify", f"{own}:misspelt", "--no-cross-check")

    assert ran.code == 1
    assert ran.out.startswith("VACUOUS")
    assert "no theorem is called 'majorities met'" in one_line(ran)


@pytest.mark.slow
def test_an_incomplete_search_leaves_the_chain_incomplete(paxiom: Run) -> None:
    ran = paxiom("verify", "paxos", *SMALL, "--max-states=10")

    assert ran.code == 3
    assert "INCOMPLETE the code refines the spec" in one_line(ran)
    assert "every reachable state" not in one_line(ran)
    assert (
        "reached the limit of 10 states; nothing is claimed about the states not visited"
        in one_line(ran)
    )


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
    assert verdicts(ran) == ["HOLDS", "INCOMPLETE", "HOLDS", "PROVED", "HOLDS", "PASSED"]


@pytest.mark.thorough
def test_after_an_interrupt_nothing_more_is_done(
    paxiom: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    def stopped(*_: object, **__: object) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr("paxiom.model_check.verification.chain.search", stopped)
    ran = paxiom("verify", "paxos", *SMALL, "--json")

    assert ran.code == 130
    assert verdicts(ran) == ["INCOMPLETE"]


@pytest.mark.thorough
def test_an_interrupted_proof_is_reported(paxiom: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    def one_only(system: System, how: Options) -> Iterator[Proof]:
        yield next(prove_all(system, how))
        raise KeyboardInterrupt

    monkeypatch.setattr(proving, "prove_all", one_only)
    ran = paxiom("verify", "paxos", *SMALL)

    assert ran.code == 130
    assert "INCOMPLETE the spec is safe" in one_line(ran)
    assert "1 of 42 obligations proved by Z3, but the rest: interrupted" in one_line(ran)


# --- from Python -------------------------------------------------------------------------------

small = partial(paxos, nodes=2, ballots=1, faults=Faults())


def function(*, refinement: bool = False) -> Model:
    return small(refinement=refinement)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("model", "sizes"),
    [
        pytest.param(small, "2 nodes, 3 nodes, 4 nodes", marks=pytest.mark.slow),
        pytest.param(function, "the model's own nodes;", marks=pytest.mark.slow),
        (small(refinement=True), "the model's own nodes;"),
    ],
    ids=["partial", "function", "model"],
)
def test_python_verifies_a_model_or_a_function(model: Any, sizes: str) -> None:
    report = verify(model, cross_check=False)
    axioms = report["the axioms of the spec hold"]

    assert (report.name, report.verdict) == ("paxos", Verdict.HOLDS)
    assert len(report.parts) == (6 if model is small else 5)
    assert dict(axioms.overview)["scope"].startswith(f"checked with {sizes}")


@pytest.mark.parametrize("wrong", ["paxos", 7, FlexiblePaxos, FlexiblePaxos()])
def test_python_verifies_nothing_else(wrong: Any) -> None:
    with pytest.raises(UserError, match="expected a Model or a function that returns one, not "):
        verify(wrong)


# --- rejections --------------------------------------------------------------------------------


def test_a_model_without_a_refinement_is_rejected(paxiom: Run, tmp_path: Path) -> None:
    (tmp_path / "plain.py").write_text(
        "from paxiom.model_check.protocols.paxos.model import paxos\n"
        "model = paxos(nodes=2, ballots=1)\n"
    )
    message = refused(paxiom("verify", "plain.py:model"))

    assert message == snapshot(
        "error: plain.py:model refines no spec. To connect your model to a spec, use paxiom.logic.refined. These built-in models have a spec: ben-or, hotstuff, multi-paxos, multi-paxos-lease, paxos, pbft, raft, raft-membership, raft-pre-vote, raft-snapshots, raft-transfer, raft-full, vr, zab, zyzzyva"
    )


def test_a_model_without_the_refinement_property_is_rejected(paxiom: Run, tmp_path: Path) -> None:
    (tmp_path / "silent.py").write_text(
        "from dataclasses import replace\n"
        "from paxiom.model_check.protocols.paxos.model import paxos\n"
        "asked = paxos(nodes=2, ballots=1, refinement=True)\n"
        "model = replace(asked, properties=asked.properties[1:])\n"
    )

    assert refused(paxiom("verify", "silent.py")) == snapshot(
        'error: paxos refines FlexiblePaxos, but lacks the property "refines FlexiblePaxos"'
    )


@pytest.mark.parametrize(
    ("words", "wording"),
    [
        (
            (),
            snapshot(
                "error: no model given: specify one of ben-or, generals, hotstuff, hotstuff-liveness, hotstuff-chained, hotstuff-two-phase, multi-paxos, multi-paxos-lease, paxos, paxos-dueling, pbft, raft, raft-elections, raft-leases, raft-membership, raft-partition, raft-pre-vote, raft-reads, raft-recovery, raft-sessions, raft-snapshots, raft-transfer, raft-full, raft-witness, register, vr, zab, zyzzyva, or your own file"
            ),
        ),
        (
            ("raxos",),
            snapshot(
                "error: there is no built-in model 'raxos' (did you mean paxos?); the built-in models are ben-or, generals, hotstuff, hotstuff-liveness, hotstuff-chained, hotstuff-two-phase, multi-paxos, multi-paxos-lease, paxos, paxos-dueling, pbft, raft, raft-elections, raft-leases, raft-membership, raft-partition, raft-pre-vote, raft-reads, raft-recovery, raft-sessions, raft-snapshots, raft-transfer, raft-full, raft-witness, register, vr, zab, zyzzyva. To check your own, give its file: my_protocol.py:model"
            ),
        ),
        (
            ("paxos", "--nods", "3"),
            snapshot(
                "error: paxos has no option --nods (did you mean --nodes?); it has --nodes, --ballots, --proposers, --values, --requests, --learners, --acceptors, --phase1, --phase2, --grid-rows, --network, --lossy, --drops, --resets, --capacity, --keeps-ignored, --crashes, --crash-stops, --disk-losses, --liveness, --refinement"
            ),
        ),
        (
            ("paxos", "--max-seconds", "0"),
            snapshot("error: --max-seconds must be a number above 0, not 0.0"),
        ),
        (
            ("spec:paxos",),
            snapshot(
                "error: spec:paxos refines no spec. To connect your model to a spec, use paxiom.logic.refined. These built-in models have a spec: ben-or, hotstuff, multi-paxos, multi-paxos-lease, paxos, pbft, raft, raft-membership, raft-pre-vote, raft-snapshots, raft-transfer, raft-full, vr, zab, zyzzyva"
            ),
        ),
    ],
)
def test_a_wrong_command_is_rejected(paxiom: Run, words: tuple[str, ...], wording: str) -> None:
    assert refused(paxiom("verify", *words)) == wording


def test_a_missing_cvc5_is_an_error_if_requested(
    paxiom: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(sys.modules, "cvc5", None)

    assert "pip install cvc5" in refused(paxiom("verify", "paxos", "--cross-check"))


def test_help_lists_the_options_of_a_model(paxiom: Run) -> None:
    ran = paxiom("verify", "paxos", "--help")

    assert ran.code == 0
    assert "--ballots INT = 2" in ran.out
    assert "3 a step is incomplete" in " ".join(ran.out.split())


@pytest.mark.thorough
def test_reports_have_a_suite_for_each_link(paxiom: Run, own: str) -> None:
    words = ("--no-cross-check", "--quiet", "--junit", "report.xml", "--github")
    ran = paxiom("verify", f"{own}:eager", *words)
    suites = read(Path("report.xml").read_bytes())
    failed = [suite.find("*/failure") is not None for suite in suites]

    assert ran.code == 1
    assert failed == [False, True, False, False]
    assert ran.err.count("::error ") == 1
    assert "::error title=VIOLATED  own.py%3Aeager%3A the spec is safe%3A " in ran.err
