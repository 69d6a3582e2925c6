"""The checks against vacuous proofs."""

import threading
from collections.abc import Callable
from itertools import combinations
from typing import Any

import pytest
import z3

from paxiom.proofs import finite
from paxiom.proofs.axioms import has_initial_state
from paxiom.proofs.prove import prove_all
from paxiom.proofs.solving import LIMITS, SatResult, SolverLimits, SolverResult, satisfiable
from paxiom.proofs.vacuity import Check, checks, reach
from paxiom.spec.abstract.multi_paxos import FlexibleMultiPaxos
from paxiom.spec.abstract.paxos import FlexiblePaxos, Round
from paxiom.spec.abstract.raft import Raft
from paxiom.spec.abstract.zyzzyva import Zyzzyva
from paxiom.spec.logic.formulas import Formula, Function, LogicError, exists, forall, implies
from paxiom.spec.logic.system import Action, Spec, System, action, axiom, invariant, reachable, when
from support.models.broken_specs import ContradictoryPaxos, Lock, Member, StuckLock


def untaken(system: System) -> list[str]:
    """Return the actions that no scenario takes."""
    taken = {step for scenario in system.scenarios.values() for step in scenario.steps}
    return [name for name in system.actions if name not in taken]


def answers(spec: Spec) -> dict[str, SatResult]:
    return {each.name: each.answer for each in checks(spec.system)}


@pytest.mark.thorough
@pytest.mark.parametrize("spec", [FlexiblePaxos, FlexibleMultiPaxos])
def test_paxos_can_begin_take_each_action_and_decide_twice(spec: type[Spec]) -> None:
    found = answers(spec())

    assert set(found.values()) == {SatResult.SAT}
    assert len(found) == 2 + 1 + 5 + 1
    assert untaken(spec().system) == []


@pytest.mark.thorough
def test_zyzzyva_completes_on_both_paths_and_after_a_view_change() -> None:
    found = answers(Zyzzyva())

    assert set(found.values()) == {SatResult.SAT}
    assert len(found) == 2 + 1 + 4 + 4
    assert untaken(Zyzzyva().system) == []


@pytest.mark.thorough
def test_the_trace_to_two_decisions_needs_two_nodes_and_is_executed() -> None:
    system = FlexiblePaxos().system
    trace = reach(system, "two decisions", system.scenarios["two decisions"]).trace
    assert trace is not None
    sizes = {sort.__name__: size for sort, size in trace.scope.sizes.items()}
    decided = [line for line in trace.lines() if line.startswith("decide(")]

    assert sizes == {"Node": 2, "Phase1": 1, "Phase2": 1, "Round": 3, "Value": 1}
    assert [name for name, _ in trace.steps].count("cast") == 4
    assert len(decided) == 2
    assert all(": + decision(" in line for line in decided)


@pytest.mark.thorough
def test_raft_can_begin_take_each_action_commit_in_two_terms_and_overwrite_an_entry() -> None:
    found = answers(Raft())

    assert set(found.values()) == {SatResult.SAT}
    assert len(found) == 2 + 4 + 11 + 3
    assert untaken(Raft().system) == []


@pytest.mark.thorough
def test_contradictory_axioms_are_detected() -> None:
    assert all(proof.holds for proof in prove_all(ContradictoryPaxos().system))

    found = answers(ContradictoryPaxos())

    assert set(found.values()) == {SatResult.UNSAT}


class Ring(Lock):
    """The members form rings."""

    after: Function[Member, Member]

    @axiom
    def one_predecessor(self, m: Member, n: Member) -> Formula:
        return implies(self.after(m) == self.after(n), m == n)


RING = Ring()


@pytest.mark.thorough
@pytest.mark.parametrize(
    "shape",
    [
        forall(Member, lambda m: RING.after(m) != m),
        forall(Member, lambda m: RING.after(RING.after(m)) != m),
        forall(Member, lambda m: RING.after(RING.after(RING.after(m))) != m),
    ],
    ids=["no loop", "no pair", "no triangle"],
)
def test_little_work_is_spent_before_a_small_ring_is_tried(
    shape: Formula, monkeypatch: pytest.MonkeyPatch
) -> None:
    spent = []

    def recording(*arguments: Any) -> SolverResult:
        result = satisfiable(*arguments)
        spent.append(result.resources)
        return result

    monkeypatch.setattr(finite, "satisfiable", recording)

    assert finite.possible(RING.system, (*RING.system.axioms.values(), shape)) is SatResult.SAT
    assert sum(spent) < LIMITS.resources / 10


def test_formulas_without_a_small_model_get_the_rest_of_the_limit() -> None:
    system = Lock().system
    members = tuple(Member(f"m{index}") for index in range(finite.MAX_ELEMENTS + 1))
    differ = [one != other for one, other in combinations(members, 2)]
    needed = satisfiable(system, differ, members).resources

    assert finite.possible(system, differ, members, SolverLimits(2 * needed)) is SatResult.SAT


def test_an_action_that_the_invariants_never_allow_is_detected() -> None:
    assert answers(StuckLock()) == {
        "axioms and initial state": SatResult.SAT,
        "axioms and invariants": SatResult.SAT,
        "a state that violates 'exclusion'": SatResult.SAT,
        "take changes something": SatResult.UNSAT,
        "give_back changes something": SatResult.UNSAT,
    }


class TrivialLock(Lock):
    """A lock with one member, which only its holder takes."""

    @axiom
    def one_member(self, m: Member, other: Member) -> Formula:
        return m == other

    @action
    def take(self, m: Member) -> Action:
        return when(self.holds(m), self.allowed(m)).then(self.holds.add(m))


def test_trivial_safety_and_stuttering_actions_are_detected() -> None:
    found = answers(TrivialLock())

    assert all(proof.holds for proof in prove_all(TrivialLock().system))
    assert [name for name, answer in found.items() if answer is SatResult.UNSAT] == [
        "a state that violates 'exclusion'",
        "take changes something",
    ]


class TakenAgain(Lock):
    """A lock whose scenario has a step that changes nothing, and one from a forbidden state."""

    @action
    def keep(self, m: Member) -> Action:
        return when(self.holds(m)).then(self.holds.add(m))

    @invariant
    def never_held(self, m: Member) -> Formula:
        return ~self.holds(m)

    @reachable("take", "keep", "give_back")
    def given_back(self, m: Member) -> Formula:
        return ~self.holds(m)


class KeptLock(TakenAgain):
    """The same with a true invariant."""

    @invariant
    def never_held(self, m: Member) -> Formula:
        return self.allowed(m) | ~self.holds(m)


@pytest.mark.parametrize(
    ("spec", "impossible"), [(TakenAgain, ["give_back", "keep"]), (KeptLock, ["keep"])]
)
def test_a_step_of_a_scenario_counts_only_if_it_changes_a_state_that_the_invariants_allow(
    spec: type[Spec], impossible: list[str]
) -> None:
    found = answers(spec())

    assert found["reachable: given back"] is SatResult.SAT
    assert sorted(name for name, answer in found.items() if answer is not SatResult.SAT) == [
        f"{name} changes something" for name in impossible
    ]


class HandedOver(Lock):
    """A lock with scenarios, one of which is impossible."""

    @reachable("take", "give_back", "take")
    def handed_over(self, m: Member) -> Formula:
        return self.holds(m) & exists(Member, lambda other: other != m)

    @reachable("take", "take")
    def taken_twice(self) -> Formula:
        return exists(Member, self.holds)


def test_impossible_scenarios_are_detected() -> None:
    found: dict[str, Check] = {each.name: each for each in checks(HandedOver().system)}
    trace = found["reachable: handed over"].trace

    assert found["reachable: taken twice"].answer is SatResult.UNSAT
    assert found["reachable: taken twice"].trace is None
    assert trace is not None
    assert [name for name, _ in trace.steps] == ["take", "give_back", "take"]


def test_actions_without_a_scenario_are_listed() -> None:
    assert untaken(Lock().system) == ["take", "give_back"]


def test_a_scenario_with_an_unknown_action_is_rejected() -> None:
    class Misspelt(FlexiblePaxos):
        """A scenario with a misspelt action."""

        @reachable("prepare", "promisse")
        def promised_once(self, r: Round) -> Formula:
            return self.prepared(r)

    with pytest.raises(LogicError, match=r"Misspelt.promised_once: there is no action promisse"):
        _ = Misspelt().system


@pytest.mark.parametrize(
    "ask", [lambda system: list(checks(system)), has_initial_state], ids=["vacuity", "guards"]
)
def test_the_main_thread_stays_free_to_notice_ctrl_c(
    ask: Callable[[System], object], monkeypatch: pytest.MonkeyPatch
) -> None:
    threads = set()
    check = z3.Solver.check

    def recording(solver: z3.Solver, *assumptions: Any) -> Any:
        threads.add(threading.current_thread())
        return check(solver, *assumptions)

    monkeypatch.setattr(z3.Solver, "check", recording)
    ask(Lock().system)

    assert threads
    assert threading.current_thread() not in threads
