"""The command ``paxiom prove --infer``, and ``paxiom.prove(infer=True)``.

Most tests replace the search by a fixed result, so that they depend neither on chance nor on time.
"""

import json
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any
from xml.etree import ElementTree as ET

import pytest

from paxiom import Verdict, prove
from paxiom.model_check.report.progress import progress
from paxiom.model_check.targets.specs import named_spec
from paxiom.proofs.counterexample import counterexample
from paxiom.proofs.epr import Edge
from paxiom.proofs.inference.result import (
    Inference,
    InferenceOutcome,
    InferenceProgress,
    Step,
    StopReason,
    Violation,
)
from paxiom.proofs.obligations import obligations
from paxiom.spec.logic.formulas import Formula, forall, implies
from paxiom.spec.logic.structure import Row, Scope
from paxiom.spec.logic.system import System
from support.helpers.command import Run, refused

SPECS = """
from paxiom.logic import Relation, Rigid, Sort, Spec, action, axiom, safety, when, implies

class Node(Sort): ...

class Door(Spec):
    trusts: Rigid[Node, Node]
    owner: Node
    invited: Relation[Node]
    has_key: Relation[Node]
    inside: Relation[Node]

    @action
    def invite(self, n: Node):
        return when().then(self.invited.add(n))

    @action
    def give(self, n: Node):
        return when(self.invited(n)).then(self.has_key.add(n))

    @action
    def enter(self, n: Node):
        return when(self.has_key(n)).then(self.inside.add(n))

    @safety
    def only_guests(self, n: Node):
        return implies(self.inside(n), self.invited(n))

    # lemmas

class Lending(Door):
    @action
    def lend(self, m: Node, n: Node):
        trusted = self.trusts(m, n) & ~self.trusts(n, m) & (m == self.owner)
        return when(self.has_key(m), trusted).then(self.has_key.add(n))

class Overstated(Door):
    @__import__("paxiom.logic").logic.invariant  # the file lacks this import on purpose
    def nobody_enters(self, n: Node):
        return ~self.inside(n)

class Absurd(Door):
    @axiom
    def nobody_exists(self, n: Node):
        return n != n

class Unborn(Door):
    def initial(self, n: Node):
        return when(n != n)

class Leaky(Door):
    def initial(self):
        return (self.invited.arbitrary(),)

    @action
    def copy(self, thieves: Rigid[Node]):
        return when().then(self.has_key.becomes(lambda n: thieves(n)))

class Tangled(Spec):
    links: Relation[Node, Node, Node, Node]

    def initial(self, given: Rigid[Node, Node, Node, Node]):
        return (self.links.becomes(lambda a, b, c, d: given(a, b, c, d) & (a == b)),)

    @action
    def flip(self, kept: Rigid[Node, Node, Node, Node]):
        flipped = lambda a, b, c, d: self.links(c, d, a, b) & kept(a, b, c, d)
        return when().then(self.links.becomes(flipped))

    @safety
    def starts_with_a_pair(self, a: Node, b: Node, c: Node, d: Node):
        return implies(self.links(a, b, c, d), a == b)

class Aimless(Spec):
    inside: Relation[Node]
"""
ONE_NODE = {"sizes": {"Node": 1}, "tuples": {"trusts": [], "owner": [[0]]}}
DOOR, LENDING = "door.py:Door", "door.py:Lending"

Search = Callable[[System], Inference]
Fix = Callable[[Search], dict[str, Any]]


@pytest.fixture(autouse=True)
def door(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "door.py").write_text(SPECS)


@pytest.fixture
def fix(monkeypatch: pytest.MonkeyPatch) -> Fix:
    """Return a function that replaces the search, and returns the options that it will get."""

    def replace_search(search: Search) -> dict[str, Any]:
        received: dict[str, Any] = {}

        def infer(system: System, **options: Any) -> Inference:
            received.update(options)
            return search(system)

        monkeypatch.setattr("paxiom.model_check.verification.inference.infer", infer)
        return received

    return replace_search


def key_lemma(system: System) -> Formula:
    has_key, invited = system.relations["has_key"], system.relations["invited"]
    return forall(system.sorts[0], lambda x: implies(has_key(x), invited(x)))


def proved(system: System) -> Inference:
    return Inference(InferenceOutcome.PROVED, system, (key_lemma(system),))


def unsafe(violated: str, *steps: tuple[str, Row]) -> Search:
    """Return a search that finds these steps among two nodes. The second owns and trusts."""

    def search(system: System) -> Inference:
        rigid = {"trusts": frozenset({(1, 0)})}
        scope = Scope(system, {system.sorts[0]: 2}, rigid, {"owner": {(): 1}})
        trace = [Step("initially", (), *scope.initial_states)]
        for name, row in steps:
            trace.append(Step(name, row, scope.actions[name].apply(trace[-1].state, row)))
        violation = Violation(violated, scope, tuple(trace))
        return Inference(InferenceOutcome.UNSAFE, system, violation=violation)

    return search


LENT = unsafe("only guests", ("invite", (1,)), ("give", (1,)), ("lend", (1, 0)), ("enter", (0,)))


def not_found(reason: StopReason) -> Search:
    def search(system: System) -> Inference:
        (entering,) = (each for each in obligations(system) if each.action == "enter")
        return Inference(
            InferenceOutcome.NOT_FOUND,
            system,
            (key_lemma(system),),
            reason=reason,
            cti=counterexample(system, entering),
            alternation=(Edge("Node", "Node", "guard 1 of enter"),),
        )

    return search


def one_line(out: str) -> str:
    return " ".join(out.split())


def steps_in(out: str) -> list[str]:
    return [line.split("spec: ")[1] for line in out.splitlines() if "spec: " in line]


def junit_cases() -> dict[str, list[str]]:
    """Return the tags inside each test case of report.xml."""
    cases = ET.parse("report.xml").iter("testcase")  # noqa: S314 - our own report
    return {each.attrib["name"]: [child.tag for child in each] for each in cases}


# --- proved ------------------------------------------------------------------------------------


@pytest.mark.thorough
def test_the_printed_lemmas_pass_a_plain_proof_when_pasted(paxiom: Run, fix: Fix) -> None:
    fix(proved)
    before, ran = paxiom("prove", DOOR), paxiom("prove", DOOR, "--infer")
    _, imports, method = ran.out.split("\n\n")
    Path("door.py").write_text(imports + SPECS.replace("    # lemmas", method))
    after = paxiom("prove", DOOR)

    assert (before.code, ran.code, after.code) == (1, 0, 0)
    assert f"paxiom prove {DOOR} --infer" in one_line(before.out)
    assert "with the imports at the top" in one_line(ran.out)
    assert "--infer" not in ran.out + after.out
    assert ran.out.startswith(f"PROVED  {DOOR}: 8 of 8 obligations proved")


def test_a_proof_has_the_usual_checks_in_json_and_reports(paxiom: Run, fix: Fix) -> None:
    received = fix(proved)
    options = ("--max-seconds", "7", "--seed", "5", "--cross-check", "--junit", "report.xml")
    record = json.loads(paxiom("prove", DOOR, "--infer", "--json", *options).out)

    assert (received["seconds"], received["seed"]) == (7, 5)
    assert record["verdict"] == "PROVED"
    assert dict(record["details"])["searched"].endswith("with seed 5")
    assert "def has_key_implies_invited(" in record["snippet"]
    # Two formulas hold initially, and after each of three actions.
    assert record["summary"] == "8 of 8 obligations proved by Z3 and cvc5"
    assert {"give: has key implies invited", "possible: axioms and invariants"} <= {
        name for name, tags in junit_cases().items() if not {"failure", "error"} & set(tags)
    }


@pytest.mark.thorough
def test_the_prover_decides_whatever_inference_claims(paxiom: Run, fix: Fix) -> None:
    fix(proved)
    ran = paxiom("prove", LENDING, "--infer")

    assert ran.code == 1
    assert "VIOLATED lend: has key implies invited: not inductive" in one_line(ran.out)
    assert "PROVED" not in ran.out
    assert "paste" not in ran.out
    assert "--infer" not in ran.out
    assert not prove(LENDING, infer=True)


def test_an_inductive_spec_needs_no_lemma(paxiom: Run, fix: Fix) -> None:
    fix(lambda system: Inference(InferenceOutcome.PROVED, system))
    ran = paxiom("prove", "consensus", "--infer")

    assert ran.code == 0
    assert "no lemma, because the spec is already inductive" in ran.out


# --- unsafe ------------------------------------------------------------------------------------


def test_a_violation_is_shown_with_its_instance(paxiom: Run, fix: Fix) -> None:
    fix(LENT)
    ran = paxiom("prove", LENDING, "--infer", "--junit", "report.xml")
    shown = one_line(ran.out)

    assert ran.code == 1
    assert shown.startswith(f"VIOLATED {LENDING}: only guests, after 4 steps")
    assert "scope Node: node0, owner scope trusts: (owner, node0) scope owner: node1" in shown
    assert steps_in(ran.out)[1:] == ["give(owner)", "lend(m=owner, n=node0)", "enter(node0)"]
    assert junit_cases() == {"only guests": ["failure"]}


@pytest.mark.thorough
def test_a_saved_trace_replays_in_its_own_instance(paxiom: Run, fix: Fix) -> None:
    fix(LENT)
    ran = paxiom("prove", LENDING, "--infer", "--json", "--trace", "t.json", "--html", "t.html")
    replay = ("replay", "t.json", f"spec:{LENDING}")

    assert json.loads(ran.out)["trace"] == json.loads(Path("t.json").read_text())
    assert "only guests" in Path("t.html").read_text()
    assert "lend(m=owner, n=node0)" in paxiom("show", "t.json").out
    assert paxiom(*replay).code == 1
    assert "4 steps" in paxiom(*replay).out
    assert "fixes the instance: omit --node" in refused(paxiom(*replay, "--node", "3"))

    Path("door.py").write_text(SPECS.replace("(m), trusted", "(m), self.invited(n), trusted"))

    assert "step 3" in refused(paxiom(*replay))


@pytest.mark.thorough
def test_the_real_search_gives_a_minimal_trace_with_a_chosen_relation(paxiom: Run) -> None:
    ran = paxiom("prove", "door.py:Leaky", "--infer", "--trace", "t.json")

    assert ran.code == 1
    assert "Node: owner\n" in ran.out
    assert steps_in(ran.out) == ["copy({owner})", "enter(owner)"]
    assert paxiom("replay", "t.json", "spec:door.py:Leaky").code == 1


@pytest.mark.thorough
def test_a_trace_replays_although_its_choices_cannot_be_enumerated(paxiom: Run) -> None:
    """With two nodes, each of the chosen relations has 2 ** 16 values."""
    ran = paxiom("prove", "door.py:Tangled", "--infer", "--trace", "t.json")
    replay = ("replay", "t.json", "spec:door.py:Tangled")
    options = json.loads(Path("t.json").read_text())["origin"]["options"]
    choices = json.loads(options["interpretation"])["choices"]

    assert (ran.code, paxiom(*replay).code) == (1, 1)
    assert "flip: restricted to 1 of its choices" in ran.out
    assert {name: len(tuples) for name, [[tuples]] in choices.items()} == {
        "initially": 1,
        "flip": 1,
    }

    Path("door.py").write_text(SPECS.replace("& kept(a, b, c, d)", "& kept(a, b, c, d) & (a == b)"))

    assert paxiom(*replay).code == 0


def test_a_false_invariant_is_not_called_a_violation_of_safety(paxiom: Run, fix: Fix) -> None:
    fix(unsafe("nobody enters", ("invite", (0,)), ("give", (0,)), ("enter", (0,))))
    shown = one_line(paxiom("prove", "door.py:Overstated", "--infer").out)

    assert shown.startswith("VIOLATED door.py:Overstated: nobody enters, after 3 steps")
    assert "The safety properties may still hold" in shown


@pytest.mark.parametrize(
    ("interpretation", "message"),
    [
        ("[", "is invalid"),
        ('{"sizes": {"Node": 0}}', "is invalid"),
        ('{"sizes": {"Node": 1}}', "tuples for ['trusts', 'owner']"),
        ('{"sizes": {"Node": 1}, "tuples": {"trusts": [[0, 1]], "owner": [[0]]}}', "of trusts"),
        ('{"sizes": {"Node": 1}, "tuples": {"trusts": [[0]], "owner": [[0]]}}', "of trusts"),
        ('{"sizes": {"Node": 1}, "tuples": {"trusts": [], "owner": []}}', "of owner"),
        ('{"sizes": {"Node": 2}, "tuples": {"trusts": [], "owner": [[0], [1]]}}', "of owner"),
        (json.dumps({**ONE_NODE, "choices": {"leave": []}}), "fit no action"),
        (json.dumps({**ONE_NODE, "choices": {"enter": [[[[0]]]]}}), "fit no action"),
    ],
)
def test_an_interpretation_must_fit(paxiom: Run, interpretation: str, message: str) -> None:
    assert message in refused(paxiom("check", f"spec:{DOOR}", "--interpretation", interpretation))


# --- not found ---------------------------------------------------------------------------------


@pytest.mark.parametrize("reason", StopReason)
def test_a_failed_search_shows_how_far_it_got(paxiom: Run, fix: Fix, reason: StopReason) -> None:
    fix(not_found(reason))
    ran = paxiom("prove", DOOR, "--infer", "--junit", "report.xml")
    shown = one_line(ran.out)

    assert ran.code == (130 if reason is StopReason.INTERRUPTED else 3)
    assert shown.startswith(
        f"INCOMPLETE {DOOR}: {reason}; inference found neither a proof nor a violation"
    )
    assert "Node → Node (guard 1 of enter)" in shown
    assert "def has_key_implies_invited(self, n: Node):" in shown
    assert "step enter(n = owner)" in shown
    assert ("Allow more time" in shown) == (reason is StopReason.TIME_LIMIT)
    assert junit_cases() == {DOOR: ["error"]}


@pytest.mark.parametrize(
    ("step", "forgotten"),
    [
        ("when().then(self.seen.add(n))", ""),
        ("when().then(self.seen.becomes(lambda m: implies(m != n, self.seen(m))))", ""),
        ("when(~self.seen(n)).then(self.seen.remove(n))", ""),
        ("when().then(self.last.set(to=self.last()))", ""),
        ("when().then(self.seen.remove(n))", "seen"),
        ("when().then(self.seen.becomes(lambda m: self.seen(n) | (m == n)))", "seen"),
        ("when().then(self.seen.arbitrary())", "seen"),
        ("when().then(self.seen.add(n), self.last.set(to=n))", "last"),
    ],
)
def test_only_a_spec_that_forgets_is_advised_to_record_history(
    paxiom: Run, fix: Fix, step: str, forgotten: str
) -> None:
    watched = f"""
from paxiom.logic import Variable

class Watched(Door):
    seen: Relation[Node]
    last: Variable[Node]

    @action
    def watch(self, n: Node):
        return {step}
"""
    Path("door.py").write_text(SPECS + watched)
    fix(not_found(StopReason.NO_LEMMA))
    ran = paxiom("prove", "door.py:Watched", "--infer")

    assert ran.code == 3
    assert ("history" in ran.out) == bool(forgotten)
    assert (f"remove facts of {forgotten}." in one_line(ran.out)) == bool(forgotten)


# --- errors, progress and Python ---------------------------------------------------------------


@pytest.mark.parametrize(
    ("args", "message"),
    [
        (("--infer",), "takes one spec"),
        (("quorum", "--infer"), "takes one spec"),
        ((DOOR, LENDING, "--infer"), "takes one spec"),
        ((DOOR, "--infer", "--show"), "takes no other option"),
        ((DOOR, "--infer", "--max-seconds", "0"), "above 0"),
        ((DOOR, "--seed", "1"), "only to --infer"),
        ((DOOR, "--trace", "t.json"), "only to --infer"),
        (("door.py:Aimless", "--infer"), "mark a method with @safety"),
        pytest.param(("door.py:Absurd", "--infer"), "contradict", marks=pytest.mark.thorough),
        pytest.param(("door.py:Unborn", "--infer"), "no initial state", marks=pytest.mark.thorough),
    ],
)
def test_invalid_input_is_rejected(paxiom: Run, args: tuple[str, ...], message: str) -> None:
    assert message in refused(paxiom("prove", *args))


@pytest.mark.parametrize("quiet", [False, True])
def test_piped_progress_has_a_line_every_ten_seconds(
    capsys: pytest.CaptureFixture[str], fix: Fix, *, quiet: bool
) -> None:
    now, first = 0.0, InferenceProgress("sampling", seconds=0, states=1200, ctis=1, lemmas=0)

    def search(system: System) -> Inference:
        nonlocal now
        for lemmas in range(1, 4):
            now += 6
            received["on_progress"](replace(first, lemmas=lemmas))
        return LENT(system)

    received = fix(search)
    with progress(quiet=quiet, clock=lambda: now) as watch:
        assert not prove(LENDING, infer=True, on_progress=watch)

    line = "sampling: 1,200 states, 1 CTI, 2 candidate lemmas  12.0 s\n"
    assert capsys.readouterr().err == ("" if quiet else line)


def test_python_prints_what_the_command_prints(paxiom: Run, fix: Fix) -> None:
    received = fix(LENT)
    out = paxiom("prove", LENDING, "--infer").out

    report = prove(named_spec(LENDING)[1], infer=True, max_seconds=9, seed=2)

    assert (received["seconds"], received["seed"]) == (9, 2)
    assert (report.verdict, f"{report}\n") == (Verdict.VIOLATED, out)
