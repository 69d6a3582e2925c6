"""A mapping must fill each relation of its spec, except one that only a violation fills."""

import pytest

from paxiom import Bound, Model, TransitionSystem, Verdict, action, check, logic, node_ids, verify
from paxiom.logic import Fact, Refinement, Relation, Variable, exists, refined, safety, when
from paxiom.spec.logic.fixed import fixed_symbols
from support.models.one_leader import Election, Server

NAMES = node_ids(2)


class Flagged(Election):
    """Records a second leader, which its guard rules out."""

    usurper: Relation[Server]

    @logic.action
    def win(self, n: Server):
        is_taken = exists(Server, self.leader)
        flag = self.usurper.becomes(lambda m: self.usurper(m) | ((m == n) & is_taken))
        return when(~is_taken).then(self.leader.add(n), flag)

    @safety
    def no_usurper(self, n: Server):
        return ~self.usurper(n)


class Winning(TransitionSystem):
    """Counts the leaders. A bound prunes one action, and a guard disables another."""

    def initial(self):
        yield 0

    @action
    def win(self, leaders):
        if not leaders:
            yield 1

    @action
    def leap(self, leaders):
        yield 100

    @action
    def never(self, leaders):
        if leaders < 0:
            yield 0


def winning(mapping, **fields):
    bounds = (Bound("leaders <= 1", lambda leaders: leaders <= 1),)
    base = Model(protocol=Winning(), properties=(), bounds=bounds, **fields)
    return refined(base, mapping, Refinement(Flagged().system, {Server: NAMES}))


def facts(leaders):
    return [Fact("leader", (name,)) for name in NAMES[:leaders]]


def forgets(_):
    return ()


def test_a_relation_that_only_a_violation_fills_may_stay_empty():
    assert check(winning(facts)).verdict is Verdict.HOLDS


def test_any_other_is_a_finding_that_can_be_accepted():
    report = check(winning(forgets))

    assert report.verdict is report["some leader"].verdict is Verdict.VACUOUS
    assert "--accept 'some leader'" in report.snippet
    assert check(winning(forgets), accept=["some_leader"]).verdict is Verdict.HOLDS
    assert check(winning(forgets, accept=("some leader",))).verdict is Verdict.HOLDS


@pytest.mark.thorough
def test_verify_agrees_and_counts_the_pruned_steps():
    report = verify(winning(facts), cross_check=False)

    assert report.verdict is Verdict.HOLDS
    assert "searched 2 states; the bounds pruned 2 transitions" in " ".join(str(report).split())
    assert verify(winning(forgets), cross_check=False).verdict is Verdict.VACUOUS
    assert verify(winning(forgets), cross_check=False, accept=["some leader"])


@pytest.mark.parametrize("reference", [False, True])
def test_the_warning_of_an_idle_action_names_its_cause(*, reference):
    assert check(winning(facts), reference=reference).warnings == (
        "action leap is never taken: each of its steps exceeds the bound leaders <= 1",
        "action never is never taken: check its guard",
    )


@pytest.mark.parametrize(
    ("formula", "fixed"),
    [
        (lambda x, n: ~x.pair(n, n), set()),
        (lambda x, n: ~x.pair(n, x.first), set()),
        (lambda x, n: ~x.flag() | x.leader(n), set()),
        (lambda x, n: ~x.flag() & ~exists(Server, lambda m: x.pair(m, n)), {"flag", "pair"}),
        (lambda x, n: exists(Server, lambda m: ~x.pair(m, n)), set()),
        (lambda x, n: ~(x.flag() | x.leader(n)), {"flag", "leader"}),
        (lambda x, n: x.boss(n) == x.first, {"boss"}),
        (lambda x, n: x.boss(n) == n, set()),
    ],
)
def test_which_symbols_a_formula_fixes(formula, fixed):
    class Symbols(Election):
        flag: Relation[()]
        pair: Relation[Server, Server]
        boss: Variable[Server, Server]
        first: Server

        @safety
        def claim(self, n: Server):
            return formula(self, n)

    assert fixed_symbols(Symbols().system) == fixed
