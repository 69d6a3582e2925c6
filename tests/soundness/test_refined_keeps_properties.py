"""A refinement adds to the properties of a model: it finds every violation that the model does."""

from dataclasses import dataclass, replace

import pytest

from paxiom import (
    Bound,
    Emitted,
    Entered,
    Lead,
    Model,
    Monitor,
    Protocol,
    Run,
    Step,
    Subject,
    TransitionSystem,
    UserError,
    Verdict,
    action,
    after_gst,
    always,
    check,
    eventually,
    node_ids,
    reachable,
    replay,
    simulate,
    step,
    suite,
    verify,
)
from paxiom.logic import Fact, Refinement, refined
from support.helpers.findings import findings_of
from support.models.one_leader import Election, Leaders, Server

NAMES = node_ids(2)


@dataclass(frozen=True)
class Reelected(Protocol):
    """The first node leads in the terms up to ``terms``. The spec sees only its first term."""

    nodes: tuple = NAMES
    terms: int = 3

    def start(self, node):
        return Step(0 if node == self.nodes[0] else -1)

    def timers(self, term):
        return ("lead",) if 0 <= term < self.terms else ()

    def fire(self, term, timer):
        return Step(term + 1, (Lead(term + 1),))


class Terms(Monitor):
    """Records the terms that had a leader."""

    def initial(self):
        return ()

    def watches(self, event):
        assert not isinstance(event, Entered)
        return isinstance(event, Emitted) and isinstance(event.effect, Lead)

    def record(self, history, event):
        return (*history, event.effect.term)


class LeadersAndStates(Leaders):
    """Asks for events that the model's own monitor must not get."""

    watches_states = True


@always(Subject.HISTORY)
def two_terms(terms):
    return sum(terms) <= 3


@always(Subject.ALL)
def few_terms_in_all(nodes, terms):
    return max(nodes) + sum(terms) <= 5


@always(Subject.NODE)
def low_term(term):
    return term <= 2


@step(Subject.HISTORY)
def no_third_term(_, after):
    return 3 not in after


@eventually(Subject.HISTORY)
def fourth_term(terms):
    return 4 in terms


@reachable(Subject.HISTORY)
def third_term(terms):
    return 3 in terms


INVARIANTS = two_terms, few_terms_in_all, low_term, no_third_term


def with_spec(model, mapping=None):
    instance = Refinement(Election().system, {Server: NAMES})
    return refined(model, mapping or LeadersAndStates(), instance)


def reelected(*properties, terms=3, **fields):
    return Model(protocol=Reelected(terms=terms), properties=properties, monitor=Terms(), **fields)


@pytest.mark.parametrize("prop", [*INVARIANTS, fourth_term], ids=lambda prop: prop.name)
@pytest.mark.parametrize("reference", [True, pytest.param(False, marks=pytest.mark.thorough)])
def test_a_search_finds_the_violation_and_its_trace_replays(prop, *, reference):
    model = with_spec(reelected(prop))
    report = check(model, reference=reference)

    assert report.violated == prop.name
    assert replay(model, report.trace).violated == prop.name


def test_a_correct_model_holds_with_all_properties():
    report = check(with_spec(reelected(*INVARIANTS, terms=2)), reference=True)

    assert report.verdict is Verdict.HOLDS
    assert {"refines Election", *(prop.name for prop in INVARIANTS)} <= set(report)


def test_a_missed_goal_of_the_model_is_vacuous():
    assert check(with_spec(reelected(third_term)), reference=True).verdict is Verdict.HOLDS
    assert check(with_spec(reelected(third_term, terms=2)), reference=True).verdict is (
        Verdict.VACUOUS
    )


@pytest.mark.thorough
def test_walks_runs_and_suites_find_it_too():
    @suite("--terms 2", "--terms 3")
    def model(*, terms: int = 2):
        return with_spec(reelected(two_terms, terms=terms))

    assert simulate(model(terms=3), walks=5, workers=1).violated == "two terms"
    assert check(Run(model(terms=3))).violated == "two terms"
    assert check(model, suite=True, workers=1).violated == "two terms"


@pytest.mark.parametrize("prop", INVARIANTS, ids=lambda prop: prop.name)
@pytest.mark.parametrize("reference", [True, pytest.param(False, marks=pytest.mark.thorough)])
def test_it_is_checked_beyond_a_bound(prop, *, reference):
    model = with_spec(reelected(prop, bounds=(Bound("terms <= 2", lambda term: term <= 2),)))

    assert check(model, reference=reference).violated == prop.name


@pytest.mark.parametrize("reference", [True, False])
def test_the_facts_beyond_a_bound_need_not_fit_the_spec(*, reference):
    class Strangers(Leaders):
        def record(self, history, event):
            stranger = {Fact("leader", ("stranger",))} if event.effect.term == 3 else set()
            return super().record(history, event) | stranger

    @step(Subject.HISTORY)
    def grows(before, after):
        return len(before) <= len(after)

    base = reelected(grows, bounds=(Bound("terms <= 2", lambda term: term <= 2),))

    assert check(with_spec(base, Strangers()), reference=reference).verdict is Verdict.HOLDS
    with pytest.raises(UserError, match="stranger"):
        check(with_spec(reelected(grows), Strangers()), reference=reference)


@pytest.mark.parametrize("is_inherited", [False, True])
@pytest.mark.parametrize("reference", [True, pytest.param(False, marks=pytest.mark.thorough)])
def test_the_history_continues_after_gst(*, is_inherited, reference):
    bounds = (Bound("terms <= 1", lambda term: term <= 1),)
    before, after = ((two_terms,), ()) if is_inherited else ((), (two_terms,))
    base = reelected(*before, bounds=bounds)
    model = with_spec(after_gst(base, *after, monitor=base.monitor))
    report = check(model, reference=reference)

    assert report.violated == "two terms"
    assert report.trace.gst is not None
    assert replay(model, report.trace).violated == "two terms"


def test_a_name_of_the_spec_stands_for_both_properties():
    model = with_spec(reelected(replace(two_terms, name="one leader")))

    assert check(model, properties=["one_leader"], reference=True).violated == "one leader (own)"
    assert check(model, without=["one leader"], reference=True)
    assert check(model.unrefined(), reference=True).violated == "one leader"


def test_a_property_that_is_added_later_reads_the_facts():
    @always(Subject.HISTORY)
    def nobody_leads(facts):
        return Fact("leader", NAMES[:1]) not in facts

    model = with_spec(reelected(two_terms))
    model = replace(model, properties=(*model.properties, nobody_leads))

    assert check(model, reference=True).violated == "nobody leads"


def test_the_mapping_does_not_hide_an_empty_history():
    class Deaf(Terms):
        def watches(self, event):
            return False

    model = with_spec(replace(reelected(two_terms), monitor=Deaf()))

    assert list(findings_of(check(model, reference=True))) == ["empty history"]


@pytest.mark.thorough
def test_verify_blames_the_link_of_the_property():
    report = verify(with_spec(reelected(two_terms)), cross_check=False, reference=True)

    assert [link.name for link in report.parts if not link] == ["the model's own properties hold"]


# --- shared variables --------------------------------------------------------------------------


class Counting(TransitionSystem):
    """Counts the terms of the first node."""

    def initial(self):
        yield 0

    @action
    def lead(self, term):
        if term < 3:
            yield term + 1


def leaders(term):
    if term:
        yield Fact("leader", NAMES[:1])


@always
def small(number):
    return number <= 2


@pytest.mark.parametrize("reference", [True, False])
@pytest.mark.parametrize(
    ("fields", "steps"),
    [
        ({}, 3),
        ({"observe": lambda term: 2 * term}, 2),
        ({"bounds": (Bound("terms <= 2", lambda term: term <= 2),)}, 3),
    ],
    ids=["whole states", "observed", "beyond a bound"],
)
def test_a_transition_system_keeps_its_properties(fields, steps, *, reference):
    model = with_spec(Model(protocol=Counting(), properties=(small,), **fields), leaders)
    report = check(model, reference=reference)

    assert (report.violated, len(report.trace.steps)) == ("small", steps)
    assert replay(model, report.trace).violated == "small"


def test_a_mapping_need_not_be_defined_beyond_a_bound():
    bounds = (Bound("terms <= 2", lambda term: term <= 2),)
    base = Model(protocol=Counting(), properties=(small,), bounds=bounds)

    assert check(with_spec(base, lambda term: leaders((0, 1, 2)[term]))).violated == "small"


def picks_one(term):
    if term:
        yield Fact("leader", (next(iter(frozenset(NAMES))),))


@pytest.mark.parametrize("reference", [True, False])
@pytest.mark.parametrize(
    ("mapping", "message"),
    [
        (picks_one, r"picks_one \(test_refined"),
        (lambda term: [Fact("leader", ("stranger",))] if term == 2 else [], "\n  state: 2"),
        (lambda term: leaders((0, 1)[term]), r"(?s)the mapping of 2 raised IndexError.*2\. "),
    ],
    ids=["impure", "no state of the spec", "raises"],
)
def test_an_error_of_the_mapping_names_it_and_the_state(mapping, message, *, reference):
    with pytest.raises(UserError, match=message):
        check(with_spec(Model(protocol=Counting(), properties=()), mapping), reference=reference)
