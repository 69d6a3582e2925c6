"""Model checking finite instances of specs."""

from collections.abc import Mapping
from pathlib import Path

import pytest

from paxiom import Verdict, check
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.explore import engine
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.explore.result import Result
from paxiom.model_check.model.model import Model
from paxiom.model_check.refinement.instance import instance
from paxiom.model_check.refinement.spec_model import spec_model
from paxiom.model_check.traces.step_text import headline
from paxiom.spec.logic.formulas import Formula, Function, Relation, Rigid, Sort
from paxiom.spec.logic.structure import Scope
from paxiom.spec.logic.system import Action, Spec, action, reachable, safety, when
from support.helpers.command import Run, refused
from support.models.broken_specs import EagerPaxos, Lock, Member
from support.models.built_in_specs import SPECS
from support.oracles.compare_explorers import no_violation

pytestmark = pytest.mark.thorough

SIZES: Mapping[str, dict[str, int]] = {
    "consensus": {"value": 3},
    "replicated-log": {"index": 2, "value": 2},
    "paxos": {"node": 2, "round": 3, "value": 2, "phase1": 2, "phase2": 1},
    "view-change": {"node": 3, "view": 2, "index": 1, "value": 1},
    "pbft": {"node": 4, "view": 1, "slot": 1, "value": 2, "honest": 3, "quorum": 3},
    "hotstuff": {"node": 2, "view": 2, "block": 2},
    "zyzzyva": {"node": 2, "view": 2, "value": 2},
    "ben-or": {"node": 2, "round": 2, "value": 2},
}


def told(result: Result) -> tuple[object, ...]:
    violated = result.violation and (result.violation.name, len(result.violation.trace))
    return (
        *(result.verdict, result.states, result.transitions, result.depth),
        *(result.actions, result.examples, violated),
    )


@pytest.mark.thorough
@pytest.mark.parametrize("name", SIZES)
def test_both_explorers_confirm_the_proofs(name: str) -> None:
    model = spec_model(instance(SPECS[name]().system, **SIZES[name]))
    found = reference.explore(model)

    assert told(engine.explore(model, Options(reduce=False))) == told(found)
    assert (found.violation, found.stopped) == (None, None)
    assert {f"fire {each}" for each in SPECS[name]().system.actions} == set(found.actions)


@pytest.mark.parametrize("name", sorted(SPECS.keys() - {"raft-membership", "raft-reads"}))
def test_every_spec_has_a_default_size(name: str) -> None:
    model = spec_model(instance(SPECS[name]().system))

    assert reference.explore(model, Options(max_states=200)).violation is None


def test_a_spec_that_sizes_do_not_determine_is_rejected() -> None:
    """Which sets are quorums depends on the members."""
    with pytest.raises(ModelError, match="sizes do not determine where member holds"):
        instance(SPECS["raft-membership"]().system)


@pytest.mark.parametrize(("values", "indexes"), [(1, 1), (3, 1), (2, 3)])
def test_the_states_of_independent_choices_are_counted_by_hand(values: int, indexes: int) -> None:
    """Each index is empty or has a value; each step fills one that is empty."""
    found = reference.explore(
        spec_model(instance(SPECS["replicated-log"]().system, value=values, index=indexes))
    )

    assert found.states == (values + 1) ** indexes
    assert found.transitions == indexes * values * (values + 1) ** (indexes - 1)
    assert found.depth == indexes


@pytest.fixture
def eager() -> Model:
    return spec_model(instance(EagerPaxos().system, node=1, round=3, value=2))


def test_a_violation_has_a_shortest_trace(eager: Model) -> None:
    """A single node proposes in two rounds, then votes in the lower one, which it has left."""
    found = reference.explore(eager)

    assert told(engine.explore(eager, Options(reduce=False))) == told(found)
    assert found.violation
    assert found.violation.name == "proposal is safe"
    assert len(found.violation.trace) == 7


def test_a_step_is_an_action_with_named_elements(eager: Model) -> None:
    trace = check(eager, reference=True).trace
    assert trace is not None
    steps = trace.steps

    assert headline(steps[0]).plain in ("spec: prepare(round1)", "spec: prepare(round2)")
    assert headline(steps[-1]).plain.startswith("spec: cast(n=node0, r=round1, v=value")
    assert {each["path"] for each in steps[0].changes} == {"prepared"}


def test_the_scope_is_part_of_the_claim() -> None:
    model = spec_model(instance(SPECS["pbft"]().system, node=4, view=2, quorum=4, honest=3))

    assert model.assumptions == (
        "Node: node0, node1, node2, node3",
        "View: view0 < view1",
        "Slot: slot0, slot1",
        "Value: value0, value1",
        "Quorum: {node0, node1, node2, node3}",
        "honest: node0, node1, node2",
    )


def test_by_default_functions_cycle_and_quorums_are_majorities() -> None:
    model = spec_model(instance(SPECS["view-change"]().system, view=4))

    assert (
        "primary: first -> node0, view1 -> node1, view2 -> node2, view3 -> node0"
        in model.assumptions
    )
    assert "first: view0" in model.assumptions
    assert "Quorum: {node0, node1}, {node0, node2}, {node1, node2}" in model.assumptions


def test_an_action_that_is_never_taken_gives_a_warning() -> None:
    class Shut(Lock):
        @action
        def give_back(self, m: Member) -> Action:
            return when(self.holds(m), ~self.allowed(m)).then(self.holds.remove(m))

    report = check(spec_model(instance(Shut().system)), reference=True)

    assert report.warnings == ("expected action never taken: fire give_back",)


def test_an_instance_that_is_too_small_for_a_scenario_is_vacuous() -> None:
    class Shared(Lock):
        @reachable("take")
        def one_waits(self, m: Member, other: Member) -> Formula:
            return self.holds(m) & ~self.holds(other)

    def verdict(members: int) -> Verdict:
        return check(spec_model(instance(Shared().system, member=members))).verdict

    assert (verdict(1), verdict(2)) == (Verdict.VACUOUS, Verdict.HOLDS)


def test_the_findings_of_a_spec_are_those_of_its_model() -> None:
    class Spare(Lock):
        waits: Relation[Member]

    report = check(spec_model(instance(Spare().system)))

    assert report.verdict is Verdict.VACUOUS
    assert report.summary.startswith("waits is always empty")


# --- what does not fit -------------------------------------------------------------------------


class Thing(Sort):
    """A thing."""


class Heap(Sort):
    """A heap of things."""


class Heaps(Spec):
    """A nullary relation, a relation over sets, and a rigid one that sizes do not determine."""

    inside: Rigid[Thing, Heap]
    near: Rigid[Thing, Thing]
    best: Function[Thing, Thing]
    begun: Relation[()]
    seen: Relation[Heap]

    @action
    def begin(self, h: Heap, t: Thing) -> Action:
        return when(self.inside(t, h), self.near(t, self.best(t))).then(
            self.begun.add(), self.seen.add(h)
        )

    @safety
    def nothing_seen_before(self, h: Heap) -> Formula:
        return self.begun() | ~self.seen(h)


def heaps(inside: frozenset[tuple[int, ...]]) -> Model:
    rigid = {"inside": inside, "near": frozenset({(0, 1), (1, 0)})}
    best: dict[str, dict[tuple[int, ...], int]] = {"best": {(0,): 1, (1,): 1}}
    return spec_model(Scope(Heaps().system, {Thing: 2, Heap: 2}, rigid, best))


def test_a_custom_scope_can_be_explored() -> None:
    model = heaps(frozenset({(0, 0), (0, 1), (1, 1)}))
    found = reference.explore(model)

    assert no_violation(found)
    assert found.states == 4  # nothing seen, either heap, both: the first thing alone is near
    assert model.assumptions[1:] == (
        "Heap: {thing0}, {thing0, thing1}",
        "near: (thing0, thing1), (thing1, thing0)",
        "best: thing0 -> thing1, thing1 -> thing1",
    )


def test_sets_with_the_same_members_keep_different_names() -> None:
    assert "Heap: heap0, heap1" in heaps(frozenset({(0, 0), (0, 1)})).assumptions


@pytest.mark.parametrize(
    ("name", "sizes", "message"),
    [
        ("paxos", {"phase1": 1}, "this scope violates the axiom 'quorums intersect'"),
        ("paxos", {"node": 2, "phase1": 3}, "FlexiblePaxos: phase1 must be 1 to 2, not 3"),
        ("paxos", {"round": 0}, "FlexiblePaxos: round must be 1 to 1,000, not 0"),
        ("pbft", {"honest": 7}, "Pbft: honest must be 1 to 3, not 7"),
        (
            "paxos",
            {"nodes": 3},
            "FlexiblePaxos takes node, phase1, phase2, round, value, not nodes",
        ),
    ],
)
def test_sizes_out_of_range_are_rejected(name: str, sizes: dict[str, int], message: str) -> None:
    with pytest.raises(ModelError, match=message):
        instance(SPECS[name]().system, **sizes)


def test_a_relation_that_sizes_do_not_determine_needs_a_custom_scope() -> None:
    with pytest.raises(ModelError, match="sizes do not determine where near holds"):
        instance(Heaps().system)


def test_two_sizes_of_one_name_are_rejected() -> None:
    class Clashing(Heaps):
        """One parameter name would give both the number of things and the size of ``thing``."""

        thing: Rigid[Heap]

    with pytest.raises(ModelError, match="two parameters would be called thing"):
        instance(Clashing().system)


# --- the command -------------------------------------------------------------------------------

EAGER = """
from paxiom.spec.logic.system import Action, action, when
from paxiom.spec.abstract.paxos import FlexiblePaxos, Node, Round
from paxiom.spec.abstract.consensus import Value

class Eager(FlexiblePaxos):
    @action
    def cast(self, n: Node, r: Round, v: Value) -> Action:
        return when(r != self.none, self.proposal(r, v)).then(self.vote.add(n, r, v))
"""


def test_a_spec_is_checked_at_the_given_size(paxiom: Run) -> None:
    ran = paxiom("check", "spec:consensus", "--value", "3", "--reference", "--verbose")

    assert ran.code == 0
    assert ran.out.startswith("HOLDS  spec:consensus")
    assert "Value: value0, value1, value2" in ran.out
    # 8 sets of proposals, and 3 * 4 with a chosen value; 3 proposals in each state, and 12 choices.
    assert "20 distinct states, depth 4\n" in ran.out
    assert "  transitions   72\n" in ran.out
    assert "network" not in ran.out


def test_a_violation_of_a_user_spec_is_replayed(paxiom: Run, tmp_path: Path) -> None:
    (tmp_path / "eager.py").write_text(EAGER)
    target = (f"spec:{tmp_path / 'eager.py'}:Eager", "--node=1", "--round=3")
    ran = paxiom("check", *target, "--reference", "--trace", "found.json")
    again = paxiom("replay", "found.json", *target)

    assert (ran.code, again.code) == (1, 1)
    assert "VIOLATED" in ran.out.splitlines()[0]
    assert "spec: cast(n=node0, r=round1, v=value" in again.out


def test_the_options_of_a_spec_are_its_sizes(paxiom: Run) -> None:
    ran = paxiom("check", "spec:pbft", "--help")

    assert ran.code == 0
    assert "--quorum INT\n" in ran.out
    assert "--node INT = 3" in ran.out


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (["spec:nothing"], "there is no spec 'nothing'"),
        (["spec:"], "there is no spec ''"),
        (["spec:paxos", "--nodes=3"], "did you mean --node?"),
        (["spec:paxos", "--phase1=1"], "violates the axiom 'quorums intersect'"),
    ],
)
def test_a_wrong_spec_is_rejected(paxiom: Run, words: list[str], message: str) -> None:
    assert message in refused(paxiom("check", *words, "--reference"))
