"""Each condition of a reduction of progress, with a model whose result is wrong without it."""

from dataclasses import dataclass, replace
from functools import partial
from itertools import count, pairwise
from operator import attrgetter

import pytest

from paxiom import (
    Bound,
    Delivery,
    Fairness,
    Faults,
    Model,
    Network,
    NodeId,
    Protocol,
    Requests,
    Round,
    Send,
    Step,
    Subject,
    UnboundedRounds,
    Verdict,
    after_gst,
    broadcast,
    check,
    node_ids,
    replay,
)
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.explore import duplicates, plan
from paxiom.model_check.explore.after_gst import ample, orbits
from paxiom.model_check.explore.after_gst.search import SearchAfterGst
from paxiom.model_check.explore.check import search
from paxiom.model_check.explore.engine import explorer, gst, handover
from paxiom.model_check.explore.engine.tables import handler_cache, outcomes, reduction, steps
from paxiom.model_check.explore.limits import OutOfTime
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.result import Phase, Result
from paxiom.model_check.model import deadlock
from paxiom.model_check.report.search import search_report
from paxiom.spec.property import Kind
from support.models.two_node_rules import A, B, Letter, Letters, letters, prop, sending

HOLDS, VIOLATED = Verdict.HOLDS, Verdict.VIOLATED
FINE = prop(Kind.ALWAYS, Subject.NODES, lambda _: True)
NEVER_BAD = prop(Kind.ALWAYS, Subject.NODE, lambda state: state != "bad")
B_DONE = prop(Kind.EVENTUALLY, Subject.NODES, lambda nodes: nodes[B] == "done")


def verdict(model, **options):
    return search(model, Options(plain_first=False, max_states=2_000, **options)).verdict


def assert_needed(model, expected, *omissions):
    """The verdict is as expected, and another one if each attribute is replaced as given."""
    assert verdict(model, reference=True) is expected
    assert verdict(model) is expected
    with pytest.MonkeyPatch.context() as patch:
        for omission in omissions:
            patch.setattr(*omission)
        assert verdict(model) is not expected


def once(rules, *properties, **parts):
    return letters(rules, *properties or [FINE], **{"network": Network()} | parts)


def only_before_gst(before, timers, *properties, **changes):
    """Add a GST after which these timers no longer fire."""
    rules = {key: step for key, step in before.protocol.rules.items() if key[1] not in timers}
    return after_gst(before, *properties, protocol=replace(before.protocol, rules=rules), **changes)


def never(*_):
    return ""


# --- dead messages that survive GST --------------------------------------------------------------

UNCONFIRMED = gst, "_confirm_dead_messages", never
DROPS_ANYWAY = (plan, "against_dead_messages", never), (steps, "against_dead_messages", never)


def test_a_message_may_matter_only_beyond_the_bounds():
    rules = {("a0", "t"): sending("a1", "XY"), ("b0", "X"): Step("b1"), ("b1", "Y"): Step("bad")}
    before = once(rules, bounds=(Bound("early", lambda state: state != "b1"),))

    assert_needed(only_before_gst(before, "t", NEVER_BAD), VIOLATED, UNCONFIRMED)


def test_a_message_may_matter_only_after_a_restart_beyond_the_bounds():
    rules = {("a0", "t"): sending("a1", "Y"), ("b9", "Y"): Step("bad")}
    bound = Bound("early", lambda state: state != "b9")
    before = once(rules, faults=Faults(crashes=1, nodes=(B,)), bounds=(bound,))

    assert_needed(only_before_gst(before, "t", NEVER_BAD), VIOLATED, UNCONFIRMED)


@pytest.mark.parametrize("cycle", [["b1"], ["b1", "b2"]])
def test_a_state_at_gst_may_be_beyond_the_later_bounds(cycle):
    rules = {(state, "u"): Step(after) for state, after in pairwise(["b0", *cycle, "b1"])}
    late = Bound("late", lambda state: state not in cycle)
    model = after_gst(once(rules), B_DONE, bounds=(late,))

    assert verdict(model) is verdict(model, reference=True) is VIOLATED


@pytest.mark.parametrize("empty_at_gst", [False, True])
def test_a_limit_may_come_just_after_a_message_has_proved_live(empty_at_gst, monkeypatch):
    """Y is dropped until the search finds b4. No trace may be sought among those states."""
    rules = {("a0", "t"): sending("a1", "Y"), ("a1", "t"): Step("bad"), ("b4", "Y"): Step("done")}
    rules |= {(f"b{n}", "u"): Step(f"b{n + 1}") for n in range(8)}
    model = only_before_gst(once(rules), "t", NEVER_BAD, empty_at_gst=empty_at_gst)
    outdated = []

    def at_gst(first):
        outdated.append(first.tables.reduction.misspeculated)
        return gst.at_gst(first)

    monkeypatch.setattr(explorer, "at_gst", at_gst)
    reports = [check(model, max_states=states, shortest=True) for states in range(12, 30, 3)]

    assert set(outdated) == {False}
    assert reports[-1].violated
    for report in filter(attrgetter("violated"), reports):
        assert replay(model, report.trace).violated == NEVER_BAD.name


def test_an_ignored_heartbeat_is_live():
    """B times out first, unless a heartbeat from before GST has given it its turn."""
    rules = {
        ("a0", "t"): sending("a1", "H"),
        ("a1", "elect"): Step("a2"),
        ("a2", "elect"): sending("a3", "X"),
        ("b0", "elect"): Step("b1"),
        ("b0", "X"): Step("bad"),
    }
    model = only_before_gst(
        once(rules, timer_budgets={"elect": 0}),
        "t",
        NEVER_BAD,
        election_timers=("elect",),
        heartbeats=lambda _state, _source, message: message == Letter("H"),
    )

    assert_needed(model, VIOLATED, (gst, "is_heartbeat", never))


def test_an_action_property_may_see_a_discard_after_gst():
    changes = prop(Kind.STEP, Subject.NODES, lambda before, after: before != after)
    model = only_before_gst(once({("a0", "t"): sending("a1", "X")}), "t", changes)

    assert_needed(model, VIOLATED, (SearchAfterGst, "forbids_stuttering", never))


def test_a_dead_message_counts_towards_a_capacity_after_gst():
    rules = {("a0", "t"): sending("a1", "XYY"), ("b0", "X"): Step("b1"), ("b1", "u"): Step("done")}
    before = once(rules, network=Network(keeps_ignored=True), timer_budgets={"u": 0})
    rules_hold = prop(Kind.EVENTUALLY_ALWAYS, Subject.NODE, lambda state: state != "b1")
    model = only_before_gst(
        before, "t", rules_hold, network=Network(keeps_ignored=True, capacity=1)
    )

    assert_needed(model, Verdict.INCOMPLETE, *DROPS_ANYWAY)


def test_a_dead_message_that_can_be_lost_holds_up_the_timers():
    lossy = Network(lossy=True, keeps_ignored=True)
    rules = {("a0", "t"): sending("a1", "X"), ("b0", "u"): Step("done")}
    model = only_before_gst(once(rules, network=lossy), "t", B_DONE, network=lossy)

    assert_needed(model, VIOLATED, *DROPS_ANYWAY)


@dataclass(unsafe_hash=True)
class Tally:
    """A message that is hashable, but mutable."""

    count: int = 0


class Counting(Letters):
    """Ignores a tally, but in the state "b1" it first changes that."""

    def receive(self, state, source, message):
        if isinstance(message, Tally):
            message.count += state == "b1"
            return None
        return super().receive(state, source, message)


def test_a_handler_may_modify_a_dead_message_only_beyond_the_bounds():
    def model():
        rules = {
            ("a0", "t"): Step("a1", (Send(B, Letter("X")), Send(B, Tally()))),
            ("b0", "X"): Step("b1"),
        }
        early = Bound("early", lambda state: state != "b1")
        return only_before_gst(once(rules, protocol=Counting(rules), bounds=(early,)), "t", FINE)

    for reference in True, False:
        with pytest.raises(ModelError, match="modified its arguments"):
            verdict(model(), reference=reference)


@dataclass(frozen=True)
class Voter:
    """A node with a term."""

    me: NodeId
    term: Round = 0
    stage: int = 0


@dataclass(frozen=True)
class Note:
    """Moves a node on from one stage."""

    stage: int
    term: Round


@dataclass(frozen=True)
class Stages(Protocol):
    """Both nodes skip a term, and A sends three notes. Each takes B from one stage to the next."""

    has_timer: bool = True
    nodes: tuple = (A, B)

    def start(self, node):
        return Step(Voter(node))

    def timers(self, state):
        return ("t",) if self.has_timer and not state.term else ()

    def fire(self, state, timer):
        notes = [Send(B, Note(stage, 2)) for stage in range(3) if state.me == A]
        return Step(replace(state, term=2), notes)

    def receive(self, state, source, message):
        is_next = (message.stage, message.term) == (state.stage, state.term)
        return Step(replace(state, stage=state.stage + 1)) if is_next else None


def test_a_message_is_tried_with_the_real_rounds_of_its_receiver():
    """The search after GST visits B in term 1, in which the last note would be dead."""
    model = after_gst(
        Model(protocol=Stages(), properties=(), bounds=(Bound("0", lambda node: not node.stage),)),
        prop(Kind.ALWAYS, Subject.NODE, lambda node: node.stage < 3),
        protocol=Stages(has_timer=False),
        rounds=UnboundedRounds(current=lambda node: node.term, max_gap=3),
    )

    assert_needed(model, VIOLATED, (gst, "_follow_waves", never))


def test_a_lasso_after_gst_discards_the_dead_messages():
    rules = {("a0", "t"): sending("a1", "XX"), ("a1", "u"): Step("a2"), ("a2", "u"): Step("a1")}
    stays = prop(Kind.EVENTUALLY_ALWAYS, Subject.NODE, lambda state: state != "a2")
    model = only_before_gst(once(rules, timer_budgets={"u": 0}), "t", stays)

    report = check(model)

    assert [step.action for step in report.trace.steps].count("discard Letter") == 2
    assert replay(model, report.trace).violated == stays.name


# --- dead messages with temporal properties ------------------------------------------------------

KEEPS_NOTHING = handler_cache, "_only_sends", never
RESENDS = sending("a0", "X")


@dataclass(frozen=True)
class StronglyFair(Letters):
    """The timer "t" is strongly fair."""

    def fairness(self, timer):
        return Fairness.STRONG if timer == "t" else Fairness.WEAK


def duplicating(rules, claim, kind=Letters):
    return letters(rules, claim, protocol=kind(rules))


def test_a_resend_of_a_dead_message_is_an_alternative_that_satisfies_fairness():
    ends = prop(Kind.EVENTUALLY, Subject.NODES, lambda nodes: nodes[A] == "done")
    model = duplicating({("a0", "t"): [RESENDS, Step("done")]}, ends)

    assert_needed(model, VIOLATED, KEEPS_NOTHING)


def test_a_resend_of_a_dead_message_satisfies_strong_fairness():
    ends = prop(Kind.EVENTUALLY, Subject.NODES, lambda nodes: nodes[A] == "done")
    rules = {("a0", "t"): RESENDS, ("a0", "u"): Step("a1"), ("a1", "u"): Step("a0")}
    model = duplicating(rules | {("a1", "t"): Step("done")}, ends, StronglyFair)

    assert_needed(model, VIOLATED, KEEPS_NOTHING)


def test_a_node_that_resends_a_dead_message_is_not_in_a_deadlock():
    model = duplicating({("a0", "t"): RESENDS}, deadlock.BEFORE_GST)

    assert verdict(model, reference=True) is HOLDS
    assert verdict(model) is HOLDS


@pytest.mark.parametrize("network", [Network(), Network(lossy=True), letters({}).network], ids=str)
def test_a_lasso_removes_the_dead_messages_that_its_cycle_sends(network):
    model = once(
        {("a0", "t"): sending("a1", "X"), ("a1", "t"): Step("a0")}, B_DONE, network=network
    )

    report = check(model, max_states=50)

    assert report.counts.states == 2
    assert replay(model, report.trace).violated == B_DONE.name


def test_a_cycle_whose_dead_messages_stay_forever_is_no_lasso():
    rules = {("a0", "t"): sending("a1", "X"), ("a1", "t"): Step("a0")}
    model = once(rules, B_DONE, network=Network(keeps_ignored=True))

    report = check(model, max_states=50)

    assert report.verdict is Verdict.INCOMPLETE
    assert "stay in flight forever" in report.text(verbose=True).replace("\n" + " " * 16, " ")


def test_a_deadlock_is_shown_once_its_dead_messages_are_gone():
    model = once({("a0", "t"): sending("a1", "XY")}, deadlock.BEFORE_GST)

    report = check(model)

    assert (report.counts.states, len(report.trace.steps)) == (2, 3)
    assert replay(model, report.trace).violated == deadlock.BEFORE_GST.name


# --- partial-order reduction before GST ----------------------------------------------------------

MERGES_ANYWAY = (plan, "against_partial_order", never), (reduction, "against_partial_order", never)
IDLY_TAKEN = {
    ("a0", "t"): sending("a1", "X"),
    ("b0", "X"): Step("b0"),
    ("b0", "u"): Step("b1"),
    ("b1", "X"): Step("b2"),
}


def test_a_step_that_no_property_sees_before_gst_may_matter_after_it():
    rules = {("b0", "t"): Step("b1"), ("b1", "u"): Step("bad")}
    before = once(rules, observe=lambda state: state == "bad", timer_budgets={"u": 0})
    model = only_before_gst(before, "t", NEVER_BAD, observe=str, empty_at_gst=True)
    flags = outcomes.OutcomeEncoder._property_flags  # noqa: SLF001

    def by_observation(encoder, before, after, *rest):
        is_seen = len(set(encoder._objects.observation_of[[before, after]])) > 1  # noqa: SLF001
        return flags(encoder, before, after, *rest) & ~(0 if is_seen else outcomes.VISIBLE)

    assert_needed(model, VIOLATED, (outcomes.OutcomeEncoder, "_property_flags", by_observation))


def test_a_delivery_without_effect_matters_if_messages_survive_gst():
    is_heard = prop(
        Kind.EVENTUALLY_ALWAYS, Subject.NODES, lambda nodes: tuple(nodes) != ("a1", "b1")
    )

    assert_needed(only_before_gst(once(IDLY_TAKEN), "tu", is_heard), VIOLATED, *MERGES_ANYWAY)


def test_a_delivery_without_effect_matters_if_gst_waits_for_it():
    before = once(IDLY_TAKEN, network=Network(delivery=Delivery.FIFO))
    is_apart = prop(Kind.ALWAYS, Subject.NODES, lambda nodes: tuple(nodes) != ("a1", "b0"))
    model = only_before_gst(before, "tu", replace(is_apart, name="apart"), empty_at_gst=True)

    assert_needed(model, VIOLATED, *MERGES_ANYWAY)


@dataclass(frozen=True)
class Asked(Letters):
    """A request changes nothing in "a0", and is the only way out of "a1"."""

    def request(self, state, command):
        return {"a0": Step("a0"), "a1": Step("done")}.get(state)


@pytest.mark.parametrize("budget", [0, handover.BUDGET], ids=["covering", "breadth first"])
def test_a_larger_budget_can_keep_a_goal_reachable(budget, monkeypatch):
    monkeypatch.setattr(handover, "BUDGET", budget)
    rules = {("a0", "t"): Step("a1")}
    before = letters(
        rules, FINE, protocol=Asked(rules), requests=Requests(nodes=(A,), commands=("c",))
    )
    can_end = prop(Kind.STAYS_REACHABLE, Subject.NODES, lambda nodes: nodes[A] != "a1")
    model = only_before_gst(before, "t", can_end, empty_at_gst=True)
    omissions = [(module, "against_larger_budgets", never) for module in (plan, reduction)]

    assert_needed(model, VIOLATED, *omissions)


# --- symmetry across GST -------------------------------------------------------------------------

NODES = node_ids(3)


@dataclass(frozen=True)
class Caller(Protocol):
    """Some node may become the caller before GST. It then calls the others until one answers."""

    nodes: tuple = NODES
    volunteers: bool = True
    silent: NodeId | None = None
    lazy: NodeId | None = None

    def start(self, node):
        return Step((node, "idle"))

    def timers(self, state):
        node, status = state
        if status == "idle":
            return ("volunteer",) if self.volunteers else ()
        return (("call", node),) if status == "calls" and node != self.silent else ()

    def fairness(self, timer):
        return Fairness.NONE if timer == ("call", self.lazy) else Fairness.WEAK

    def fire(self, state, timer):
        node, _ = state
        calls = [] if timer == "volunteer" else broadcast(self.others(node), "call")
        return Step((node, "calls"), calls)

    def receive(self, state, source, message):
        node, status = state
        if message == "call":
            return Step(state, [Send(source, "answer")]) if status == "idle" else None
        return Step((node, "answered"))


def is_stuck(nodes):
    """One node calls in vain, and no other has begun."""
    return sorted(status for _, status in nodes) == ["calls", "idle", "idle"]


ANSWERED = prop(Kind.EVENTUALLY_ALWAYS, Subject.NODES, lambda nodes: not is_stuck(nodes))


def calling(*properties, protocol=Caller(), **changes):
    before = Model(protocol=Caller(), properties=(), symmetry=(NODES,), timer_budgets={"call": 0})
    later = replace(protocol, volunteers=False)
    return after_gst(before, *properties or [ANSWERED], protocol=later, **changes)


def alone_calls(node):
    return lambda nodes: not (is_stuck(nodes) and nodes[node] == (node, "calls"))


SINGLING_OUT = {
    "invariant": lambda node: calling(prop(Kind.ALWAYS, Subject.NODES, alone_calls(node))),
    "temporal": lambda node: calling(
        prop(
            Kind.EVENTUALLY_ALWAYS,
            Subject.NODES,
            lambda nodes: (
                not (
                    nodes[node][1] == "answered"
                    and all(nodes[peer][1] == "idle" for peer in NODES if peer != node)
                )
            ),
        )
    ),
    "action property": lambda node: calling(
        prop(Kind.STEP, Subject.NODES, lambda before, _: alone_calls(node)(before))
    ),
    "partition": lambda node: calling(
        network=Network(partitioned=tuple((node, peer) for peer in NODES if peer != node))
    ),
    "timers": lambda node: calling(protocol=Caller(silent=node)),
    "fairness": lambda node: calling(protocol=Caller(lazy=node)),
}


@pytest.mark.parametrize("way", SINGLING_OUT)
def test_the_phase_after_gst_may_single_out_a_node(way, monkeypatch):
    models = list(map(SINGLING_OUT[way], NODES))
    for model in models:
        report = check(model)

        assert replay(model, report.trace).violated == report.violated
    monkeypatch.setattr(orbits, "_commute", lambda _: True)

    assert sorted(verdict(model).name for model in models) == ["HOLDS", "HOLDS", "VIOLATED"]


@pytest.mark.parametrize("node", NODES)
def test_a_goal_after_gst_may_single_out_a_node(node):
    goal = prop(Kind.REACHABLE, Subject.NODES, lambda nodes: not alone_calls(node)(nodes))

    assert verdict(calling(goal)) is HOLDS


@pytest.mark.parametrize("plain_first", [False, True])
@pytest.mark.parametrize(
    "changes",
    [
        {"network": Network(partitioned=(NODES[::2],))},
        {"faults": Faults(crash_stops=1, nodes=NODES[:1])},
        {"protocol": Caller(silent=NODES[1])},
    ],
    ids=["partition", "faults", "timers"],
)
def test_the_phase_before_gst_may_single_out_a_node(changes, plain_first):
    before = Model(protocol=Caller(), properties=(), symmetry=(NODES,), timer_budgets={"call": 1})
    model = after_gst(replace(before, **changes), FINE)

    result = search(model, Options(plain_first=plain_first))

    assert result.verdict is HOLDS
    assert result.symmetry == 1
    assert not result.plan.uses(plan.Reduction.SYMMETRY)


def test_a_broken_link_leaves_its_two_ends_interchangeable():
    whole = search(calling(), Options(plain_first=False))
    chain = search(calling(network=Network(partitioned=(NODES[::2],))), Options(plain_first=False))

    assert (whole.verdict, whole.symmetry, whole.symmetry_after_gst) == (HOLDS, 6, 6)
    assert (chain.verdict, chain.symmetry, chain.symmetry_after_gst) == (HOLDS, 6, 2)
    assert whole.states_after_gst < search(calling(), Options(symmetry=False)).states_after_gst


# --- a duplicating network -----------------------------------------------------------------------

TWICE = {("a0", "t"): sending("a1", "X"), ("b0", "X"): Step("b1"), ("b1", "X"): Step("bad")}
IS_BAD = prop(Kind.REACHABLE, Subject.NODE, lambda state: state == "bad")
GETS_BETTER = prop(
    Kind.EVENTUALLY_ALWAYS, Subject.NODE, lambda state: state not in {"bad", "worse"}
)
NOT_WORSE = Bound("not worse", lambda state: state != "worse")
ANY_EVIDENCE = duplicates, "_has_evidence", lambda *_: True


@pytest.fixture
def attempts(monkeypatch):
    monkeypatch.setattr(duplicates, "FIRST_ATTEMPT", 1)
    monkeypatch.setattr(duplicates, "SHARE", 1_000)


@pytest.mark.usefixtures("attempts")
class TestDuplicates:
    """Only HOLDS is taken from a duplicating network."""

    def test_the_report_says_what_was_searched(self):
        report = check(after_gst(once(TWICE), FINE, empty_at_gst=True))

        assert report.verdict is HOLDS
        assert "also duplicates messages" in dict(report.overview)["searched"]
        assert "not duplicated" in str(report).replace("\n" + " " * 16, " ")

    def test_a_violation_may_need_a_duplicate(self):
        report = check(after_gst(once(TWICE, NEVER_BAD), empty_at_gst=True))

        assert report.verdict is HOLDS
        assert "searched" not in dict(report.overview)

    @pytest.mark.parametrize(
        ("claim", "found"),
        [(NEVER_BAD, f"{NEVER_BAD.name!r} is violated"), (GETS_BETTER, "leaves the bounds")],
    )
    def test_the_user_learns_why_an_attempt_has_failed(self, claim, found):
        before = once(TWICE | {("bad", "u"): Step("worse")}, bounds=(NOT_WORSE,))
        model = after_gst(before, claim, bounds=(NOT_WORSE,), empty_at_gst=True)
        shown = []

        result = search(model, Options(plain_first=False, on_progress=shown.append))
        unfinished = replace(result, stopped=OutOfTime("reached 1 second"), phase=Phase.BEFORE_GST)
        stopped = search_report(model, unfinished)

        assert result.verdict is HOLDS
        assert any(found in progress.notice for progress in shown)
        assert found in stopped.description
        assert "Delivery.DUPLICATING" in stopped.description

    def test_an_error_may_need_a_duplicate(self):
        model = once(TWICE, observe=lambda state: {"bad": [state]}.get(state, state))

        assert verdict(after_gst(model, empty_at_gst=True)) is HOLDS

    def test_a_goal_may_need_a_duplicate(self):
        assert_needed(
            after_gst(once(TWICE, IS_BAD), empty_at_gst=True), Verdict.VACUOUS, ANY_EVIDENCE
        )

    def test_a_goal_after_gst_may_need_a_duplicate(self):
        assert_needed(
            after_gst(once(TWICE), IS_BAD, empty_at_gst=True), Verdict.VACUOUS, ANY_EVIDENCE
        )

    def test_a_premise_may_need_a_duplicate(self, monkeypatch):
        mends = replace(
            prop(Kind.LEADS_TO, Subject.NODE, lambda state: state == "b1"), after=IS_BAD.predicate
        )
        model = after_gst(once(TWICE | {("bad", "u"): Step("b1")}), mends, empty_at_gst=True)

        assert check(model).verdict is Verdict.VACUOUS
        monkeypatch.setattr(*ANY_EVIDENCE)
        assert check(model).verdict is HOLDS

    @pytest.mark.parametrize("has_answer", [False, True])
    def test_a_warning_may_depend_on_a_duplicate(self, has_answer):
        """Only a duplicate makes the receiver complain, whether or not anybody listens."""
        rules = TWICE | {("b1", "X"): Step("bad", [Send(A, "Y")])}
        rules |= {("a1", "Y"): Step("a2")} if has_answer else {}
        before = once(rules, expected_actions=("receive Y",) * has_answer)
        model = after_gst(before, FINE, empty_at_gst=True)

        report, expected = check(model), check(model, reference=True)

        assert bool(expected.warnings) == has_answer
        assert report.warnings == expected.warnings
        assert "receive Y" not in dict(report.details)["actions"]

    def test_a_resumed_search_makes_the_same_attempts(self):
        """It has more work behind it when it first asks for one."""
        stops = []

        def attempt(_model, options):
            stops.append(next(work for work in count() if options.on_work(work)))
            raise ModelError("enough")

        def resumed_at(work, model, options):
            if model.network.delivery is Delivery.DUPLICATING:
                return attempt(model, options)
            options.is_enough(work)
            return Result.abandoned(model, OutOfTime("reached 1 second"))

        for work in 16, 40, 63:
            duplicates.with_duplicates(partial(resumed_at, work), once(TWICE), Options())

        assert stops == [16 * duplicates.SHARE + 1] * 3

    def test_two_equal_messages_may_survive_gst(self):
        rules = TWICE | {("a0", "t"): sending("a1", "XX")}
        before = once(rules, bounds=(Bound("early", lambda state: state != "b1"),))

        model = only_before_gst(before, "t", NEVER_BAD)

        assert_needed(model, VIOLATED, *MERGES_ANYWAY, ANY_EVIDENCE)

    def test_an_attempt_has_a_limit_on_its_work(self):
        """With duplicates, this counter never stops."""

        @dataclass(frozen=True)
        class Counts(Letters):
            def receive(self, state, source, message):
                return Step(state + "'")

        model = after_gst(once(TWICE, protocol=Counts(TWICE)), FINE, empty_at_gst=True)

        assert search(model, Options(plain_first=False)).verdict is HOLDS


# --- inert messages ------------------------------------------------------------------------------


def wave(rules, *properties, sent="XY", **parts):
    """After GST, A sends some letters to B."""
    before = once({("a0", "go"): sending("a1", sent), **rules}, timer_budgets={"go": 0}, **parts)
    return after_gst(before, *properties or [NEVER_BAD])


def merging_anyway(sets, tables, original=ample.AmpleSets.__init__):
    original(sets, tables)
    sets._merges = True  # noqa: SLF001


def test_a_message_is_not_inert_if_another_one_changes_its_answer():
    model = wave({("b0", "Y"): Step("b1"), ("b1", "X"): Step("bad")})

    def only_now(sets, part):
        return {sets._tables.local_of(part)}  # noqa: SLF001

    assert_needed(model, VIOLATED, (ample.AmpleSets, "_find_reachable", only_now))


def test_the_order_of_inert_messages_matters_on_a_fifo_network(monkeypatch):
    """B answers X from A with P, and Y from itself with Q."""
    rules = {
        ("a0", "go"): Step("a1", (Send(A, Letter("Z")), Send(B, Letter("W")))),
        ("a1", "Z"): sending("a2", "X"),
        ("b0", "W"): sending("b1", "Y"),
        ("b1", "X"): sending("b1", "P", to=A),
        ("b1", "Y"): sending("b1", "Q", to=A),
    }
    fifo = Network(delivery=Delivery.FIFO)
    models = [
        wave(rules | {("a2", first): Step("bad"), ("a2", second): Step("a3")}, network=fifo)
        for first, second in ("PQ", "QP")
    ]

    assert list(map(verdict, models)) == [VIOLATED, VIOLATED]
    monkeypatch.setattr(ample.AmpleSets, "__init__", merging_anyway)
    assert HOLDS in map(verdict, models)


def test_an_action_property_sees_each_inert_message():
    rules = {("a0", "go"): Step("a1", (Send(A, Letter("X")), Send(B, Letter("X"))))}
    b_changes = prop(Kind.STEP, Subject.NODE, lambda before, after: not before == after == "b0")

    assert_needed(wave(rules, b_changes), VIOLATED, (ample.AmpleSets, "__init__", merging_anyway))


def test_inert_messages_that_cause_each_other_forever_are_a_cycle():
    rules = {("b0", "X"): sending("b0", "X"), ("b0", "Y"): sending("b0", "Y")}
    model = wave(rules, B_DONE)

    report = check(model)

    assert len(report.trace.steps) - report.trace.cycle.first + 1 == 2
    assert verdict(wave(rules, deadlock.AFTER_GST)) is HOLDS


def test_a_trace_shows_each_inert_message():
    model = wave({("b0", "X"): sending("b0", "Z", to=A), ("a1", "Z"): Step("bad")}, sent="XXY")

    assert len(check(model).trace.steps) == 5


# --- rounds --------------------------------------------------------------------------------------


@dataclass(frozen=True)
class Terms(Protocol):
    """One node, whose timer applies a function to its state."""

    advance: object
    nodes: tuple = (A,)

    def start(self, node):
        return Step(Voter(node))

    def timers(self, state):
        return ("t",)

    def fire(self, state, timer):
        return Step(self.advance(state))


MISUSES = {
    "a constant": lambda node: Voter(A, node.term + 1, int(node.term == 1)),
    "a lower round": lambda node: Voter(A, node.term + (-1 if node.stage else 2), 1 - node.stage),
    "a high round": lambda node: Voter(A, node.term + 1, int(node.term > 50)),
    "an unmarked round": lambda node: Voter(A, node.term + 1, node.term),
}


@pytest.mark.parametrize("misuse", MISUSES)
@pytest.mark.parametrize("reference", [False, True])
def test_both_searches_after_gst_refuse_a_misuse_of_rounds(misuse, reference):
    before = Model(protocol=Terms(MISUSES[misuse]), properties=(), timer_budgets={"t": 0})
    model = after_gst(before, FINE, rounds=UnboundedRounds(current=lambda node: node.term))

    with pytest.raises(ModelError, match="cannot be renumbered"):
        verdict(model, reference=reference)


def test_a_property_may_not_tell_a_round_from_its_representative():
    before = Model(
        protocol=Terms(lambda node: Voter(A, node.term + 1)), properties=(), timer_budgets={"t": 0}
    )
    is_first = prop(Kind.ALWAYS_EVENTUALLY, Subject.NODE, lambda node: node.term == 1)

    with pytest.raises(ModelError, match="cannot be renumbered"):
        verdict(after_gst(before, is_first, rounds=UnboundedRounds(current=lambda node: node.term)))
