"""Variables, constrained initial states and symbols as parameters, on small examples."""
# ruff: noqa: D101 - the name of a malformed spec states its mistake

from typing import Any

import pytest

from paxiom.logic import (
    TRUE,
    Action,
    Formula,
    Function,
    Relation,
    Rigid,
    Spec,
    Variable,
    action,
    axiom,
    forall,
    if_else,
    implies,
    invariant,
    reachable,
    safety,
    when,
)
from paxiom.proofs.abstraction import abstraction_obligations
from paxiom.proofs.audit import audit
from paxiom.proofs.counterexample import rows_of
from paxiom.proofs.epr import cycle
from paxiom.proofs.obligations import obligations
from paxiom.proofs.prove import prove
from paxiom.proofs.solving import SatResult
from paxiom.proofs.vacuity import reach
from paxiom.spec.logic.abstraction import Abstraction
from paxiom.spec.logic.formulas import LogicError
from paxiom.spec.logic.text import system_lines, text, update_line
from support.models.spec_with_variable import Level, Node


class Lock(Spec):
    """Only the owner may hold the lock."""

    holds: Relation[Node]
    owner: Variable[Node]

    def initial(self) -> Action:
        only_the_owner = forall(Node, lambda n: implies(self.holds(n), n == self.owner()))
        return when(only_the_owner).then(self.holds.arbitrary())

    @action
    def hand_over(self, heir: Node) -> Action:
        return when().then(self.holds.becomes(lambda n: n == heir), self.owner.set(to=heir))

    @action
    def expire(self, lost: Rigid[Node]) -> Action:
        return when().then(self.holds.becomes(lambda n: self.holds(n) & ~lost(n)))

    @safety
    def only_the_owner(self, n: Node) -> Formula:
        return implies(self.holds(n), n == self.owner())


def test_the_weakest_precondition_splits_an_application_into_cases() -> None:
    level: Variable[Node, Level] = Variable("level", (Node,), Level)
    n, m, x = Node("n"), Node("m"), Level("x")

    before = when().then(level.set(n, to=x)).after(x <= level(m))

    assert text(before) == "m = n ∧ x ≤ x \N{LOGICAL OR} m ≠ n ∧ x ≤ level(m)"


PARENT: Function[Node, Node] = Function("parent", (Node,), Node)
OWNER: Variable[Node] = Variable("owner", (), Node)
HEIR = Node("heir")


def test_the_weakest_precondition_reaches_a_variable_within_a_function() -> None:
    before = when().then(OWNER.set(to=HEIR)).after(PARENT(OWNER()) == HEIR)

    assert text(before) == "parent(heir) = heir"


def test_the_weakest_precondition_applies_both_branches_to_the_arguments() -> None:
    boss: Variable[Node, Node] = Variable("boss", (Node,), Node)
    update = boss.becomes(lambda n: if_else(n == HEIR, PARENT(n), n))

    before = when().then(update).after(boss(OWNER()) == HEIR)

    assert text(before) == (
        "owner = heir ∧ parent(owner) = heir \N{LOGICAL OR} owner ≠ heir ∧ owner = heir"
    )


def test_the_initial_state_and_the_inputs_are_printed() -> None:
    lines = list(system_lines(Lock().system))
    start = lines.index("initially(initially.holds: Rigid[Node], initially.owner: Function[Node])")

    assert lines[start + 1 : start + 4] == [
        "  when  ∀ n: Node. initially.holds(n) → n = initially.owner",
        "  then  holds(node) := initially.holds(node)",
        "  then  owner := initially.owner",
    ]
    assert "expire(expire.lost: Rigid[Node])" in lines


def test_a_conditional_value_is_printed() -> None:
    level: Variable[Node, Level] = Variable("level", (Node,), Level)
    n, x = Node("n"), Level("x")

    assert update_line(level.set(n, to=if_else(level(n) < x, x, level(n)))) == (
        "level(n') := if n' = n then (if level(n) < x then x else level(n)) else level(n')"
    )


def test_a_counterexample_shows_variables_and_chosen_relations() -> None:
    class Careless(Lock):
        @action
        def expire(self, lost: Rigid[Node]) -> Action:
            return when().then(self.holds.becomes(lost))

    system = Careless().system
    (cti,) = (x for each in obligations(system) if (x := prove(system, each).counterexample))
    rows = dict(rows_of(cti))

    assert (rows["state before"], rows["step"]) in {
        ("owner = node0", "expire(lost = {node1})"),
        ("owner = node1", "expire(lost = {node0})"),
    }


def test_a_spec_without_relations_has_counterexamples() -> None:
    class Pair(Spec):
        left: Variable[Node]
        right: Variable[Node]

        def initial(self) -> Action:
            return when(self.left() != self.right())

        @action
        def copy(self) -> Action:
            return when().then(self.left.set(to=self.right()))

        @safety
        def distinct(self) -> Formula:
            return self.left() != self.right()

    system = Pair().system
    (cti,) = (x for each in obligations(system) if (x := prove(system, each).counterexample))

    assert (cti.obligation.action, cti.scope.sizes) == ("copy", {Node: 2})


def test_each_step_of_a_scenario_chooses_its_own_relation() -> None:
    class Twice(Lock):
        before: Relation[Node]

        @action
        def expire(self, lost: Rigid[Node]) -> Action:
            return when().then(self.holds.becomes(lost), self.before.becomes(self.holds))

        @reachable("expire", "expire")
        def differ(self, n: Node) -> Formula:
            return self.before(n) & ~self.holds(n)

    system = Twice().system
    trace = reach(system, "differ", system.scenarios["differ"]).trace

    assert trace is not None
    *_, start, first, second = trace.lines()
    assert start.startswith("initially(holds = {")
    assert first.startswith("expire(lost = {node0})")
    assert second.startswith("expire(lost = {})")


def test_the_audit_omits_the_guards_of_the_initial_state() -> None:
    class Demanding(Lock):
        unneeded = {"initially": (2,)}  # noqa: RUF012 - the base class declares a ClassVar

        def initial(self) -> Action:
            guards = *super().initial().guards, self.holds(self.owner())
            return when(*guards).then(self.holds.arbitrary())

    guards = [each for each in audit(Demanding().system, workers=1) if each.kind == "guard"]

    assert [(each.name, each.answer, each.as_declared) for each in guards] == [
        ("initially[1]", SatResult.SAT, True),
        ("initially[2]", SatResult.UNSAT, True),
    ]


def test_variables_and_function_parameters_are_edges_of_the_alternation_graph() -> None:
    class Cyclic(Lock):
        level: Variable[Node, Level]

        @action
        def elect(self, winner: Function[Level, Node]) -> Action:
            return when().then(self.owner.set(to=winner(self.level(self.owner()))))

    system = Cyclic().system
    cycles = {each.action: set(map(str, cycle(system, each))) for each in obligations(system)}

    assert cycles.pop("elect") == {
        "Node → Level (function level)",
        "Level → Node (function elect.winner)",
    }
    assert not any(cycles.values())


# --- refinement between specs --------------------------------------------------------------------


class Lease(Spec):
    """An implementation of the lock: the owner holds it while a flag is set."""

    tenant: Variable[Node]
    valid: Relation[()]

    @action
    def grant(self, n: Node) -> Action:
        return when().then(self.tenant.set(to=n), self.valid.add())

    @action
    def lapse(self) -> Action:
        return when().then(self.valid.remove())

    @safety
    def trivial(self) -> Formula:
        return self.valid() | ~self.valid()


def unproved(*lost: Any) -> list[str]:
    """Map a lapse to ``expire(*lost)``, and return the actions for which refinement fails."""
    lock, lease = Lock(), Lease()
    state = (
        lock.holds.becomes(lambda n: lease.valid() & (n == lease.tenant())),
        lock.owner.becomes(lease.tenant),
    )
    steps: dict[str, Any] = {
        "grant": lambda n: ("hand_over", (n,)),
        "lapse": lambda: ("expire", lost),
    }
    proofs = abstraction_obligations(lease.system, Abstraction(lock.system, state, steps))
    return [each.action for each in proofs if not prove(lease.system, each)]


def test_a_step_defines_the_relation_that_the_abstract_action_chooses() -> None:
    tenant = Lease().tenant

    assert unproved(lambda n: n == tenant()) == []
    assert unproved(lambda n: n != tenant()) == ["lapse"]
    with pytest.raises(LogicError, match="a step of expire needs a lambda or a symbol for lost"):
        unproved()


def test_the_abstract_initial_state_must_satisfy_its_guards() -> None:
    lock, lease = Lock(), Lease()
    state = lock.holds.becomes(lambda n: n != lease.tenant()), lock.owner.becomes(lease.tenant)

    initiation, *_ = abstraction_obligations(lease.system, Abstraction(lock.system, state, {}))

    assert prove(lease.system, initiation).counterexample is not None


class Fixed(Spec):
    """Only a tenant that never changes takes the lock."""

    tenant: Node
    holds: Relation[Node]

    @action
    def take(self) -> Action:
        return when().then(self.holds.add(self.tenant))

    @safety
    def only_the_tenant(self, n: Node) -> Formula:
        return implies(self.holds(n), n == self.tenant)


def test_a_variable_cannot_stand_for_an_immutable_symbol_of_the_same_name() -> None:
    fixed, lease = Fixed(), Lease()
    mapping = Abstraction(fixed.system, (fixed.holds.becomes(lambda _: lease.valid()),), {})

    with pytest.raises(LogicError, match="tenant is immutable in Fixed, so Lease must"):
        list(abstraction_obligations(lease.system, mapping))


class Flagged(Lease):
    """Has an immutable flag."""

    allowed: Rigid[()]


class MutableFlag(Lease):
    allowed: Relation[()]


class FlagPerNode(Lease):
    allowed: Rigid[Node]


@pytest.mark.parametrize("concrete", [MutableFlag(), FlagPerNode()])
def test_a_rigid_relation_must_stay_rigid_and_keep_its_sorts(concrete: Lease) -> None:
    abstract = Flagged()
    state = abstract.valid.becomes(concrete.valid), abstract.tenant.becomes(concrete.tenant)

    with pytest.raises(LogicError, match="allowed is immutable in Flagged"):
        list(abstraction_obligations(concrete.system, Abstraction(abstract.system, state, {})))


def test_a_step_must_keep_what_the_abstract_action_does_not_update() -> None:
    class Evicting(Lease):
        @action
        def lapse(self, heir: Node) -> Action:
            return when().then(self.valid.remove(), self.tenant.set(to=heir))

    abstract = Lease()
    concrete = Evicting()
    state = abstract.valid.becomes(concrete.valid), abstract.tenant.becomes(concrete.tenant)
    mapping = Abstraction(abstract.system, state, {"lapse": lambda _: ("lapse", ())})

    *_, lapse = abstraction_obligations(concrete.system, mapping)

    assert prove(concrete.system, lapse).counterexample is not None


def test_a_step_must_satisfy_the_last_guard_of_the_abstract_action() -> None:
    class Patient(Lease):
        @action
        def grant(self, n: Node) -> Action:
            return when(TRUE, ~self.valid()).then(self.tenant.set(to=n), self.valid.add())

    abstract = Patient()
    concrete = Lease()
    state = abstract.valid.becomes(concrete.valid), abstract.tenant.becomes(concrete.tenant)
    mapping = Abstraction(abstract.system, state, {"grant": lambda n: ("grant", (n,))})

    _, grant, _ = abstraction_obligations(concrete.system, mapping)

    assert prove(concrete.system, grant).counterexample is not None


def test_the_abstract_axioms_must_follow_from_the_concrete_ones() -> None:
    class Alone(Fixed):
        @axiom
        def alone(self, n: Node) -> Formula:
            return n == self.tenant

    def initiation_holds(concrete: Fixed) -> bool:
        abstract = Alone()
        mapping = Abstraction(abstract.system, (abstract.holds.becomes(concrete.holds),), {})
        return prove(concrete.system, next(abstraction_obligations(concrete.system, mapping))).holds

    assert initiation_holds(Alone())
    assert not initiation_holds(Fixed())


def test_renaming_an_abstract_sort_leaves_the_concrete_sorts_alone() -> None:
    lock, n = Lock(), Node("n")
    single = forall(Node, Node, lambda a, b: a == b)
    state = Relation[Level]("holds", (Level,)).becomes(lambda _: single), lock.owner.set(to=n)

    translated = Abstraction(lock.system, state, {}, {Node: Level}).translate(lock.holds(n))

    assert text(translated) == "∀ a: Node, b: Node. a = b"


# --- malformed specs -----------------------------------------------------------------------------


class ConstrainsAnEmptyRelation(Lock):
    def initial(self) -> Action:
        return when(~self.holds(self.owner()))


class ReadsAVariableInitially(Lock):
    def initial(self) -> Action:
        return when().then(self.holds.becomes(lambda n: n == self.owner()))


class AssumesOfAVariable(Lock):
    @axiom
    def alone(self, n: Node) -> Formula:
        return n == self.owner()


class QuantifiesOverARelation(Lock):
    @invariant
    def second_order(self, some: Rigid[Node]) -> Formula:
        return some(self.owner())


class ChoosesAMutableRelation(Lock):
    @action
    def reset(self, some: Relation[Node]) -> Action:
        return when().then(self.holds.becomes(some))


class ChoosesFromAnUndeclaredSort(Lock):
    @action
    def reset(self, _some: Rigid[Level]) -> Action:
        return when()


class ReadsAnotherActionsInput(Lock):
    @action
    def reset(self) -> Action:
        return when(Rigid[Node]("expire.lost", (Node,))(self.owner()))


class NamesTwoInputsAlike(Lock):
    @action
    def reset(self, holds: Rigid[Node]) -> Action:
        return when(holds(self.owner())).then(self.holds.arbitrary())


class NamesAnInputLikeAnOrder(Lock):
    @action
    def reset(self, le: Rigid[Node, Node]) -> Action:
        return when(le(self.owner(), self.owner()))


class NamesAnActionInitially(Lock):
    @action
    def initially(self) -> Action:
        return when()


class MarksInitialAsAnAction(Lock):
    @action
    def initial(self) -> Action:
        return when()


class AssignsAnotherSort(Lock):
    @action
    def reset(self, x: Level) -> Action:
        return when().then(self.owner.set(to=x))


class AssignsAnUndeclaredVariable(Lock):
    @action
    def reset(self, n: Node) -> Action:
        return when().then(Variable[Node]("heir", (), Node).set(to=n))


class LacksAResultSort(Lock):
    heir: Variable


@pytest.mark.parametrize(
    ("spec", "message"),
    [
        (ConstrainsAnEmptyRelation, r"constrains holds, .* add self.holds.arbitrary\(\)"),
        (ReadsAVariableInitially, "the initial value of holds depends on owner"),
        (AssumesOfAVariable, "the axiom 'alone' depends on owner"),
        (QuantifiesOverARelation, "parameter some must be annotated with a sort$"),
        (ChoosesAMutableRelation, r"parameter some must be annotated with a sort, with Rigid\["),
        (ChoosesFromAnUndeclaredSort, "uses Level, which it does not declare: give the spec a"),
        (ReadsAnotherActionsInput, r"uses expire.lost\(Node\), which it does not declare"),
        (NamesTwoInputsAlike, "two parameters or arbitrary updates called holds"),
        (NamesAnInputLikeAnOrder, "the name le is reserved"),
        (NamesAnActionInitially, "'initially' cannot be the name of an action"),
        (MarksInitialAsAnAction, "initial defines the initial states: remove its @action"),
        (AssignsAnotherSort, "x is not a term of sort Node"),
        (AssignsAnUndeclaredVariable, "updates heir, which is not one of its variables"),
        (LacksAResultSort, "heir needs a result sort"),
    ],
)
def test_a_malformed_spec_is_rejected(spec: type[Spec], message: str) -> None:
    with pytest.raises(LogicError, match=message):
        _ = spec().system
