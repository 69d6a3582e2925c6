"""Invariant inference: its verdicts, checked by the prover and the finite evaluator."""

import os
import signal
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator
from dataclasses import replace
from itertools import combinations, pairwise
from typing import Any

import pytest

from paxiom.proofs.inference import sampling, search
from paxiom.proofs.inference.infer import infer
from paxiom.proofs.inference.result import (
    Inference,
    InferenceOutcome,
    InferenceProgress,
    StopReason,
    Violation,
)
from paxiom.proofs.obligations import obligations
from paxiom.proofs.prove import Options, prove
from paxiom.spec.logic.formulas import (
    Formula,
    Function,
    LogicError,
    Relation,
    Rigid,
    Update,
    Variable,
    conjunction,
    exists,
    forall,
    iff,
    implies,
)
from paxiom.spec.logic.system import Action, Spec, System, action, axiom, invariant, safety, when
from support.models.broken_specs import (
    CarelessLock,
    ContradictoryPaxos,
    EagerPaxos,
    Lock,
    Member,
    TakenLock,
    without_guard,
)
from support.models.built_in_specs import SPECS
from support.models.random.specs import RandomSpec

SIX = ("paxos", "multi-paxos", "lamport-paxos", "pbft", "view-change", "hotstuff")


class Token(Spec):
    """A token is held or in transit; any messages may be lost."""

    holds: Relation[Member]
    sent: Relation[Member]
    last: Variable[Member]

    def initial(self) -> Action:
        return when(forall(Member, lambda m: implies(self.holds(m), m == self.last()))).then(
            self.holds.arbitrary()
        )

    @action
    def send(self, m: Member, to: Member) -> Action:
        return when(self.holds(m)).then(self.holds.remove(m), self.sent.add(to))

    @action
    def receive(self, m: Member) -> Action:
        return when(self.sent(m)).then(self.sent.remove(m), self.holds.add(m), self.last.set(to=m))

    @action
    def lose(self, kept: Rigid[Member]) -> Action:
        return when(forall(Member, lambda m: implies(kept(m), self.sent(m)))).then(
            self.sent.becomes(kept)
        )

    @safety
    def the_holder_came_last(self, m: Member) -> Formula:
        return implies(self.holds(m), m == self.last())


def safety_only(system: System) -> System:
    return replace(system, invariants={})


def is_inductive(system: System) -> bool:
    return all(prove(system, each) for each in obligations(system))


def violation_of(result: Inference) -> Violation:
    """Return the violation, after replaying it."""
    assert result.outcome is InferenceOutcome.UNSAFE
    assert result.violation is not None
    scope, steps = result.violation.scope, result.violation.steps
    actions = [scope.initial, *(scope.actions[step.action] for step in steps[1:])]
    states = [scope.blank, *(step.state for step in steps)]
    for compiled, step, (before, after) in zip(actions, steps, pairwise(states), strict=True):
        assert compiled.enabled(before, *step.inputs)
        assert compiled.apply(before, step.inputs) == after
    assert not scope.compiled(scope.system.inductive[result.violation.name])(states[-1])
    return result.violation


def assert_inductive_so_far(result: Inference) -> None:
    assert result.outcome is InferenceOutcome.NOT_FOUND
    lemmas = {str(number): each for number, each in enumerate(result.lemmas)}
    assert is_inductive(replace(result.system, safety={}, invariants=lemmas))


# --- proved ------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("name", "seed"),
    [
        pytest.param(
            name,
            seed,
            marks=pytest.mark.thorough if name in SIX[:2] and seed == 0 else pytest.mark.slow,
        )
        for name in SIX
        for seed in range(2 if name in SIX[:2] else 1)
    ],
)
def test_a_spec_is_proved_from_safety_alone(name: str, seed: int) -> None:
    result = infer(safety_only(SPECS[name]().system), seconds=None, seed=seed)
    assert result.outcome is InferenceOutcome.PROVED
    assert is_inductive(result.system)


@pytest.mark.thorough
def test_each_lemma_is_needed_in_a_spec_with_variables_and_nondeterministic_updates() -> None:
    result = infer(Token().system, seconds=None)
    assert result
    assert result.lemmas
    assert is_inductive(result.system)
    for name in result.system.invariants:
        others = {key: each for key, each in result.system.invariants.items() if key != name}
        assert not is_inductive(replace(result.system, invariants=others))


@pytest.mark.thorough
def test_an_invariant_is_kept_although_safety_does_not_need_it() -> None:
    class Documented(Lock):
        @invariant
        def lemma_1(self, m: Member) -> Formula:
            return implies(self.holds(m), self.allowed(m))

    system = Documented().system
    result = infer(system, seconds=None)
    assert result
    assert not result.lemmas
    assert list(result.system.invariants) == ["lemma 1"]
    assert list(search.with_lemmas(system, {~system.safety["exclusion"]: None}).invariants) == [
        "lemma 1",
        "lemma 2",
    ]


@pytest.mark.slow
def test_the_lemmas_do_not_depend_on_the_hash_seed() -> None:
    program = (
        "from dataclasses import replace\n"
        "from paxiom.proofs.inference.infer import infer\n"
        "from paxiom.spec.abstract.paxos import FlexiblePaxos\n"
        "from paxiom.spec.logic.text import text\n"
        "result = infer(replace(FlexiblePaxos().system, invariants={}), seconds=None)\n"
        "print(*map(text, result.lemmas))"
    )
    first, second = (
        subprocess.check_output(  # noqa: S603 - our own program
            [sys.executable, "-c", program], env={**os.environ, "PYTHONHASHSEED": seed}
        )
        for seed in ("1", "2")
    )
    assert b"proposal" in first
    assert first == second


class Crowded(Token):
    """Has at least ten members."""

    def __init__(self) -> None:
        super().__init__()
        self.founders = [Member(f"founder{number}", ()) for number in range(10)]
        vars(self).update({each.name: each for each in self.founders})

    @axiom
    def founders_differ(self) -> Formula:
        return conjunction(*(a != b for a, b in combinations(self.founders, 2)))


@pytest.mark.thorough
def test_axioms_may_need_many_elements() -> None:
    assert infer(Crowded().system, seconds=None)


# --- unsafe ------------------------------------------------------------------------------------


@pytest.mark.parametrize(("spec", "actions"), [(TakenLock, []), (CarelessLock, ["take", "take"])])
def test_a_violation_has_the_fewest_steps_and_elements(
    spec: type[Spec], actions: list[str]
) -> None:
    violation = violation_of(infer(spec().system, seconds=None))
    assert [step.action for step in violation.steps] == ["initially", *actions]
    assert violation.scope.sizes == {Member: 2}


@pytest.mark.thorough
def test_two_decisions_take_one_node_and_five_steps_each() -> None:
    violation = violation_of(infer(safety_only(EagerPaxos().system), seconds=None))
    sizes = {sort.__name__: size for sort, size in violation.scope.sizes.items()}
    assert sizes == {"Node": 1, "Phase1": 1, "Phase2": 1, "Round": 3, "Value": 2}  # with "none"
    steps = ["prepare", "promise", "propose", "cast", "decide"] * 2
    assert sorted(step.action for step in violation.steps[1:]) == sorted(steps)


def test_a_false_invariant_is_reported_by_name() -> None:
    class Hopeful(Lock):
        @invariant
        def nobody_holds_it(self, m: Member) -> Formula:
            return ~self.holds(m)

    assert violation_of(infer(Hopeful().system, seconds=None)).name == "nobody holds it"


@pytest.mark.thorough
def test_bounded_model_checking_finds_what_walks_miss(monkeypatch: pytest.MonkeyPatch) -> None:
    def stay(system: System, *arguments: Any) -> Any:
        return walk(replace(system, actions={}), *arguments)

    walk = sampling.walk
    monkeypatch.setattr(sampling, "walk", stay)
    violation = violation_of(infer(CarelessLock().system, seconds=None))
    assert [step.action for step in violation.steps] == ["initially", "take", "take"]


@pytest.mark.thorough
def test_a_violation_is_found_beyond_the_depth_of_samples_and_unrollings() -> None:
    class Counter(Spec):
        def __init__(self) -> None:
            self.bits: list[Relation[()]] = [Relation(f"bit{number}", ()) for number in range(6)]
            vars(self).update({each.name: each for each in self.bits})

        def incremented(self, number: int) -> Update:
            carry = conjunction(*(each() for each in self.bits[:number]))
            return self.bits[number].becomes(lambda: iff(self.bits[number](), ~carry))

        @action
        def increment(self) -> Action:
            return when().then(*map(self.incremented, range(len(self.bits))))

        @safety
        def never_full(self) -> Formula:
            return ~conjunction(*(each() for each in self.bits))

    assert len(violation_of(infer(Counter().system, seconds=None)).steps) == 2**6


@pytest.mark.slow
def test_a_violation_that_needs_a_larger_instance_is_found() -> None:
    class Crowd(Spec):
        present: Relation[Member]

        @action
        def enter(self, m: Member) -> Action:
            return when().then(self.present.add(m))

        @safety
        def at_most_five(
            self, a: Member, b: Member, c: Member, d: Member, e: Member, f: Member
        ) -> Formula:
            pairs = combinations((a, b, c, d, e, f), 2)
            return ~conjunction(*(self.present(x) & self.present(y) & (x != y) for x, y in pairs))

    assert violation_of(infer(Crowd().system, seconds=None)).scope.sizes == {Member: 6}


def needed_guards() -> Iterator[tuple[str, str, int]]:
    for name in SIX:
        for each in SPECS[name]().system.actions.values():
            places = (place for place in range(len(each.guards)) if place + 1 not in each.unneeded)
            yield from ((name, each.name, place) for place in places)


# The specs' own invariants need these guards, but safety does not; cvc5 must confirm that.
SAFE_WITHOUT = {
    ("paxos", "cast", 0),  # nothing is proposed in the round "none"
    ("multi-paxos", "cast", 0),  # the same
    ("view-change", "acknowledge", 2),
    ("view-change", "acknowledge", 3),
    ("view-change", "append", 0),
}


@pytest.mark.slow
@pytest.mark.parametrize(("name", "weakened", "place"), list(needed_guards())[::7])
def test_a_spec_without_a_needed_guard_is_unsafe(name: str, weakened: str, place: int) -> None:
    system = safety_only(SPECS[name]().system)
    actions = {**system.actions, weakened: without_guard(system.actions[weakened], place)}
    result = infer(replace(system, actions=actions), seconds=None)
    if (name, weakened, place) in SAFE_WITHOUT:
        options = Options(cross_check=True)
        assert all(prove(result.system, each, options) for each in obligations(result.system))
    else:
        violation_of(result)


@pytest.mark.parametrize(
    "seeds",
    [
        pytest.param(range(28), marks=pytest.mark.thorough),
        pytest.param(range(28, 60), marks=pytest.mark.slow),
    ],
)
def test_verdicts_on_random_specs_agree_with_enumeration(seeds: range) -> None:
    outcomes = set()
    for seed in seeds:
        spec = RandomSpec(seed, bounded=True)
        reachable = [(scope, state) for scope in spec.scopes() for state in spec.reachable(scope)]
        if not reachable:
            with pytest.raises(LogicError, match="no initial state"):
                infer(spec.system, seconds=None)
            continue
        result = infer(spec.system, seconds=None)
        outcomes.add(result.outcome)
        if not all(spec.is_safe(*each) for each in reachable):
            violation_of(result)
            continue
        assert result.outcome is not InferenceOutcome.UNSAFE, seed
        for lemma in result.lemmas:
            assert all(spec.world(*each).holds(lemma) for each in reachable), seed
    assert outcomes >= {InferenceOutcome.PROVED, InferenceOutcome.UNSAFE}


# --- not found ---------------------------------------------------------------------------------


@pytest.mark.thorough
def test_a_failure_has_inductive_lemmas_and_a_cti(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(search, "LEVELS", [search.LEVELS[0]._replace(max_cost=6)])
    result = infer(safety_only(SPECS["paxos"]().system), seconds=None)
    assert result.reason is StopReason.NO_LEMMA
    assert result.lemmas
    assert_inductive_so_far(result)
    assert not result.alternation
    cti = result.cti
    assert cti is not None
    assert all(cti.scope.compiled(each)(cti.state) for each in result.system.inductive.values())
    assert cti.scope.actions[cti.obligation.action].enabled(cti.state, *cti.row)
    assert not cti.scope.compiled(cti.violated)(cti.after)


@pytest.mark.thorough
def test_an_instance_that_would_exhaust_the_memory_is_not_built() -> None:
    class Wide(Crowded):
        seen: Relation[Member, Member, Member, Member, Member, Member]  # a million tuples

    assert infer(Wide().system, seconds=None).reason is StopReason.TOO_LARGE


class Delegating(Token):
    """Is outside EPR."""

    deputy: Function[Member, Member]


@pytest.mark.thorough
def test_a_failure_outside_epr_names_the_alternation(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(search, "LEVELS", [search.LEVELS[0]._replace(max_cost=1)])
    result = infer(Delegating().system, seconds=None)
    assert list(map(str, result.alternation)) == ["Member → Member (function deputy)"]


def test_the_time_limit_stops_the_search() -> None:
    result = infer(Delegating().system, seconds=1e-9)
    assert list(map(str, result.alternation)) == ["Member → Member (function deputy)"]
    assert (result.outcome, result.reason) == (InferenceOutcome.NOT_FOUND, StopReason.TIME_LIMIT)


@pytest.mark.slow
def test_ctrl_c_stops_the_search_and_keeps_inductive_lemmas() -> None:
    signals = [signal.SIGINT]

    def press_once(progress: InferenceProgress) -> None:
        if progress.ctis and signals:
            signal.raise_signal(signals.pop())

    threads = threading.active_count()
    result = infer(safety_only(SPECS["raft"]().system), seconds=None, on_progress=press_once)
    assert result.reason is StopReason.INTERRUPTED
    assert threading.active_count() == threads
    assert_inductive_so_far(result)


# --- invalid input -----------------------------------------------------------------------------


class Unborn(Lock):
    """Has no initial state."""

    def initial(self) -> Action:
        someone = exists(Member, self.holds)
        return when(someone, ~someone).then(self.holds.arbitrary())


@pytest.mark.parametrize(
    ("call", "message"),
    [
        (lambda: infer(replace(Lock().system, safety={})), "nothing to prove"),
        (lambda: infer(ContradictoryPaxos().system), "the axioms contradict each other"),
        (lambda: infer(Unborn().system), "no initial state"),
        (lambda: infer(Lock().system, seconds=0), "the time limit must be positive"),
        (lambda: infer(Lock().system, seed=-1), "the seed must not be negative"),
    ],
)
def test_invalid_input_is_rejected(call: Callable[[], Inference], message: str) -> None:
    with pytest.raises(LogicError, match=message):
        call()
