"""A part of a model that had no effect gets a caveat or a condition, and the advice works."""
# ruff: noqa: D101 - the models are written as users write them

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from typing import Annotated, Any

import pytest

from paxiom import (
    Apply,
    ByzantineProtocol,
    CallMonitor,
    ConsensusMonitor,
    Decide,
    Delivery,
    Effect,
    Emitted,
    Fairness,
    Faults,
    LogMonitor,
    Model,
    ModelError,
    Monitor,
    Network,
    NodeId,
    Objects,
    Persist,
    Protocol,
    Received,
    Reply,
    Report,
    Requested,
    Requests,
    Roles,
    Send,
    Step,
    Subject,
    TransitionSystem,
    UserError,
    Vary,
    Verdict,
    action,
    after_gst,
    always,
    at_terminal_states,
    check,
    eventually,
    leads_to,
    linearizable,
    logic,
    prove,
    simulate,
    stays_reachable,
    step,
    suite,
)
from paxiom import Node as ExistingNode
from paxiom.model_check.targets.target import Target
from paxiom.protocols import raft
from paxiom.spec.properties.consensus import agreement
from paxiom.spec.properties.replicated_log import state_machine_safety
from paxiom.testing import ModelCheck, ProtocolMachine
from support.helpers.findings import findings_of

both_explorers = pytest.mark.parametrize("reference", [False, True], ids=["engine", "reference"])

PRIMARY = NodeId("p")
BACKUP = NodeId("b")


@dataclass(frozen=True)
class Primary(Protocol):
    """Writes once, and sends the update to itself and to ``receivers``."""

    receivers: tuple[NodeId, ...] = (BACKUP,)
    nodes: tuple[NodeId, ...] = (PRIMARY,)

    def start(self, node):
        return Step("idle")

    def timers(self, state):
        return ("write",) if state == "idle" else ()

    def fire(self, state, timer):
        return Step("written", [Send(to, "update") for to in (PRIMARY, *self.receivers)])

    def receive(self, state, source, message):
        return Step("done", [Decide("new")])


@dataclass(frozen=True)
class Silent(Protocol):
    nodes: tuple[NodeId, ...] = (BACKUP,)

    def start(self, node):
        return Step("old")


class Backup(Silent):
    def receive(self, state, source, message):
        return Step("new")


@always(Subject.NODE)
def is_named(state):
    return isinstance(state, str)


def copies(backup: Protocol, *receivers: NodeId, **more: Any) -> Model:
    roles = Roles(primary=Primary(receivers), backup=backup)
    return Model(**{"protocol": roles, "properties": (is_named,), **more})


# --- roles -------------------------------------------------------------------------------------


class MisspeltReceive(Silent):
    def recieve(self, state, source, message):
        return Step("new")


class IgnoresUpdates(Silent):
    def receive(self, state, source, message):
        return Step("new") if message == "updat" else None


class WithClock(Backup):
    def tick(self, state):
        return Step(state)


class Greets(Backup):
    def start(self, node):
        return Step("old", [Send(PRIMARY, "update")])


class Evicts(Backup):
    def timers(self, state):
        return ("evict",) if state == "new" else ()

    def fire(self, state, timer):
        return Step("evicted")


class MisspeltTimers(Backup):
    def timer(self, state):
        return ("evict",)

    def fire(self, state, timer):
        return Step("evicted")


class ForgetsReturn(Evicts):
    def timers(self, state):
        super().timers(state)


class OnlyGreets(Silent):
    start = Greets.start


class GreetsAndMisspells(MisspeltReceive):
    start = Greets.start


class NoticesResets(Backup):
    def disconnected(self, state, peer):
        return Step(state)


class BootsAndGreets(ExistingNode):
    def __init__(self, name, nodes, disk) -> None:
        self.send(PRIMARY, "update")


class OnlyTicks(Silent):
    def tick(self, state):
        return Step("expired")


class Suspects(Backup):
    def timers(self, state):
        return ("suspect",) if state == "old" else ()

    def fire(self, state, timer):
        return Step("suspicious")


class SuspectsAndTicks(Suspects):
    def tick(self, state):
        return Step("expired")


class Serves(Backup):
    def request(self, state, command):
        return Step("served")


@dataclass(frozen=True)
class Replica(Primary):
    """Only a replica with receivers writes."""

    def timers(self, state):
        return super().timers(state) if self.receivers else ()

    def fire(self, state, timer):
        return Step("written", [Send(to, "update") for to in self.receivers])


class Standby(Replica):
    """It inherits all handlers."""


class Dispatching(Replica):
    def receive(self, state, source, message):
        return getattr(self, f"on_{message}")(state)

    def on_update(self, state):
        return Step("updated")


class SuspiciousStandby(Dispatching):
    def timers(self, state):
        return () if state == "suspicious" else ("suspect",)

    def fire(self, state, timer):
        return Step("suspicious")


class OtherStandby(SuspiciousStandby):
    def on_update(self, state):
        return Step("")


def deaf(kind: type[Replica]) -> Model:
    """Return a model in which only the primary gets a message, from itself."""
    roles = Roles(primary=Dispatching((PRIMARY,)), backup=kind((), (BACKUP,)))
    return Model(protocol=roles, properties=(is_named,))


def sharing(kind: type[Replica]) -> Model:
    roles = Roles(primary=Replica(), backup=kind((), (BACKUP,)))
    return Model(protocol=roles, properties=(is_named,))


NO_MESSAGE = "receive() of the role backup is never called"
NO_STEP = "the role backup never takes a step"
NO_TIMER = "fire() of the role backup is never called"
ROLES = {
    "nothing is sent to it": (copies(Backup()), [NO_STEP]),
    "receive is misspelt": (copies(MisspeltReceive(), BACKUP), [NO_STEP]),
    "it ignores the message": (copies(IgnoresUpdates(), BACKUP), [NO_STEP]),
    "only its clock runs": (copies(WithClock(), skew=1), [NO_STEP]),
    "it gets no reply": (copies(Greets()), [NO_STEP]),
    "it greets, and receive is misspelt": (copies(GreetsAndMisspells(), BACKUP), [NO_STEP]),
    "only its connections break": (
        copies(NoticesResets(), network=Network(delivery=Delivery.FIFO, resets=1)),
        [NO_STEP],
    ),
    "timers is misspelt": (copies(MisspeltTimers(), BACKUP), [NO_TIMER]),
    "timers returns nothing": (copies(ForgetsReturn(), BACKUP), [NO_TIMER]),
    "only its timer fires": (copies(Suspects()), [NO_MESSAGE]),
    "its timer fires, and its clock ticks": (copies(SuspectsAndTicks(), skew=1), [NO_MESSAGE]),
    "it gets only requests": (
        copies(Serves(), requests=Requests(nodes=(BACKUP,), commands=("get",))),
        [NO_MESSAGE],
    ),
    "two roles share a class": (sharing(Replica), []),
    "two roles share their handlers": (sharing(Standby), []),
    "another role runs the same receive": (deaf(SuspiciousStandby), []),
    "that receive dispatches to its own method": (
        deaf(OtherStandby),
        [NO_MESSAGE, "OtherStandby.on_update was never called"],
    ),
    "it fires and receives": (copies(Suspects(), BACKUP), []),
    "it receives": (copies(Backup(), BACKUP), []),
    "it fires": (copies(Evicts(), BACKUP), []),
    "its timer has a budget of 0": (copies(Evicts(), BACKUP, timer_budgets={"evict": 0}), []),
    "it only starts": (copies(OnlyGreets()), []),
    "it only counts time": (copies(OnlyTicks(), skew=1), []),
}


@both_explorers
@pytest.mark.parametrize(("model", "expected"), ROLES.values(), ids=ROLES)
def test_a_busy_role_hides_no_idle_one(
    model: Model, expected: list[str], *, reference: bool
) -> None:
    report = check(model, reference=reference)

    assert [warning.partition(":")[0] for warning in report.warnings] == expected
    assert report.strict().verdict is (Verdict.VACUOUS if expected else Verdict.HOLDS)


def test_existing_code_may_only_start() -> None:
    roles = Roles(primary=Primary(()), client=Objects(BootsAndGreets, (BACKUP,)))
    is_known = always(Subject.NODE, role="primary")(is_named.predicate)

    assert check(Model(protocol=roles, properties=(is_known,))).strict().verdict is Verdict.PASSED


# --- monitors ----------------------------------------------------------------------------------


@dataclass(frozen=True)
class Decisions(Monitor):
    accepts: Callable[[Any], bool]

    def initial(self):
        return frozenset()

    def watches(self, event):
        return self.accepts(event)

    def record(self, history, event):
        return history | {event.effect.value} if event.effect.value == "old" else history


@always(Subject.HISTORY)
def nothing_old_is_decided(history):
    return "old" not in history


def decides(value: str) -> Callable[[Any], bool]:
    return lambda event: isinstance(event, Emitted) and event.effect == Decide(value)


def monitored(accepts: Callable[[Any], bool], prop: Any = nothing_old_is_decided) -> Model:
    return copies(Backup(), BACKUP, monitor=Decisions(accepts), properties=(prop,))


MONITORS = {
    "it tests the event for an effect": (monitored(lambda event: isinstance(event, Decide)), True),
    "it forgets the value's case": (monitored(decides("New")), True),
    "it watches only the forbidden event": (monitored(decides("old")), True),
    "after GST": (after_gst(monitored(decides("old"), is_named), nothing_old_is_decided), True),
    "as advised": (monitored(lambda event: decides("old")(event) or decides("new")(event)), False),
    "no property reads it": (monitored(decides("old"), is_named), False),
}


@both_explorers
@pytest.mark.parametrize(("model", "is_idle"), MONITORS.values(), ids=MONITORS)
def test_a_users_monitor_that_records_nothing_gets_a_warning(
    model: Model, *, is_idle: bool, reference: bool
) -> None:
    report = check(model, reference=reference)

    assert report.verdict is Verdict.HOLDS
    assert [warning.name for warning in report.warnings] == (["empty history"] if is_idle else [])


@dataclass(frozen=True)
class Selfish(Protocol):
    """Each node takes its own request for the result."""

    effects: tuple[Effect, ...]
    nodes = (PRIMARY, BACKUP)

    def start(self, node):
        return Step("idle")

    def request(self, state, command):
        return Step("done", self.effects) if state == "idle" else None


class Proposals(Monitor):
    def initial(self):
        return frozenset()

    def watches(self, event):
        return isinstance(event, Requested) or decides("a")(event)

    def record(self, history, event):
        return history | {type(event).__name__}


class Deliveries(Proposals):
    def watches(self, event):
        return isinstance(event, Received)


def selfish(monitor: Monitor, prop: Any, *effects: Effect) -> Model:
    requests = Requests(nodes=Selfish.nodes, commands=("a",))
    return Model(protocol=Selfish(effects), monitor=monitor, properties=(prop,), requests=requests)


class Echo:
    initial = None

    def apply(self, state, command):
        return state, command


NEEDED_EFFECTS = {
    "agreement": (ConsensusMonitor(), agreement, Decide("a")),
    "linearizability": (CallMonitor(), linearizable(Echo()), Reply("a")),
    "overlapping calls": (CallMonitor(overlap=True), linearizable(Echo()), Reply("a")),
    "a log": (LogMonitor(), state_machine_safety, Apply(1, "a", 1)),
    "the user's monitor": (Proposals(), nothing_old_is_decided, Decide("a")),
}


@both_explorers
@pytest.mark.parametrize(("monitor", "prop", "effect"), NEEDED_EFFECTS.values(), ids=NEEDED_EFFECTS)
def test_requests_alone_do_not_exercise_a_property_of_the_history(
    monitor: Monitor, prop: Any, effect: Effect, *, reference: bool
) -> None:
    report = check(selfish(monitor, prop), reference=reference)
    (finding,) = (*findings_of(report).values(), *report.warnings)

    assert report.verdict is (Verdict.HOLDS if isinstance(monitor, Proposals) else Verdict.VACUOUS)
    assert "record() is never called with an effect" in finding
    assert type(effect).__name__ in finding or isinstance(monitor, Proposals)
    assert check(selfish(monitor, prop, effect), reference=reference).strict()


def test_a_monitor_need_not_watch_effects() -> None:
    @always(Subject.NODE_AND_HISTORY)
    def was_requested(state: str, history: frozenset[str]) -> bool:
        return state == "idle" or len(history) > 0

    of_deliveries = replace(monitored(bool), monitor=Deliveries())

    assert check(of_deliveries).strict()
    assert check(selfish(Proposals(), was_requested)).strict()


# --- refinement --------------------------------------------------------------------------------


@suite("", "--refinement")
def forgets_to_refine(*, refinement: bool = False, other: Annotated[int, Vary(1, 2)] = 1) -> Model:
    return copies(Backup(), BACKUP, assumptions=(f"{refinement=}, {other=}",))


@pytest.mark.parametrize(
    "run",
    [
        lambda: check(partial(forgets_to_refine, refinement=True)),
        lambda: check(Target.of(forgets_to_refine).given(["--refinement"])),
        lambda: check(forgets_to_refine, suite=True, workers=1),
        lambda: check(forgets_to_refine, sweep=True, workers=1),
        lambda: simulate(partial(forgets_to_refine, refinement=True), walks=2, workers=1),
    ],
    ids=["partial", "option", "suite", "sweep", "simulate"],
)
def test_a_check_of_refinement_that_refines_nothing_is_a_finding(run: Any) -> None:
    report = run()

    assert (report.verdict, list(findings_of(report))) == (Verdict.VACUOUS, ["unused refinement"])
    assert report.summary == "--refinement is on, but the model refines no spec"
    assert check(forgets_to_refine).strict()


# --- actions of a spec -------------------------------------------------------------------------


class Node(logic.Sort):
    """A server."""


class Failover(logic.Spec):
    """Unsafe as meant, but a slip keeps a backup from ever taking over."""

    first: Node
    primary: logic.Relation[Node]
    backup: logic.Relation[Node]
    suspects: logic.Relation[Node, Node]

    def initial(self):
        is_first = self.primary.becomes(lambda n: n == self.first)
        return is_first, self.backup.becomes(lambda n: n != self.first)

    @logic.action
    def suspect(self, b: Node, p: Node):
        return logic.when(self.backup(b), self.primary(p)).then(self.suspects.add(b, p))

    @logic.action
    def take_over(self, b: Node, p: Node):
        return logic.when(self.backup(b), self.suspects(p, b)).then(self.primary.add(b))

    @logic.safety
    def one_primary(self, m: Node, n: Node):
        return logic.implies(self.primary(m) & self.primary(n), m == n)


class SuspectsItself(Failover):
    def take_over(self, b: Node, p: Node):
        return logic.when(self.suspects(b, b), self.primary(p)).then(self.primary.add(b))


class Repaired(Failover):
    def take_over(self, b: Node, p: Node):
        return logic.when(self.suspects(b, p)).then(self.primary.becomes(lambda n: n == b))


@pytest.mark.thorough
@pytest.mark.parametrize("spec", [Failover, SuspectsItself, Repaired])
def test_inference_does_not_accept_an_action_that_no_run_takes(spec: type[Failover]) -> None:
    report = prove(spec(), infer=True, workers=1)

    assert bool(report.strict()) is (spec is Repaired)
    assert not report or all("the action take_over" in warning for warning in report.warnings)


# --- refusals ----------------------------------------------------------------------------------


class ClockedPrimary(Primary):
    def tick(self, state):
        return Step(state)


def is_updated(state):
    return state != "old"


STUCK = Model(protocol=Roles(primary=ClockedPrimary(()), backup=WithClock()), properties=(), skew=1)


@pytest.mark.parametrize("with_gst", [False, True])
def test_several_clocks_refuse_deadlocks_and_the_advice_finds_them(*, with_gst: bool) -> None:
    def checking(*properties: Any) -> Model:
        return after_gst(STUCK, *properties) if with_gst else replace(STUCK, properties=properties)

    with pytest.raises(ModelError, match="with @stays_reachable"):
        check(checking(), deadlock=True)
    with pytest.raises(ModelError, match="with @stays_reachable"):
        checking(at_terminal_states(Subject.NODE)(is_updated))
    assert check(checking(stays_reachable(Subject.NODE)(is_updated))).violated == "is updated"


def test_one_clock_hides_no_deadlock() -> None:
    assert check(copies(WithClock(), skew=1), deadlock=True).violated == "deadlock freedom"


@pytest.mark.parametrize("skew", [1.5, 1.0, "1", True])
def test_skew_is_a_whole_number(skew: Any) -> None:
    with pytest.raises(ModelError, match="skew= takes a whole number"):
        replace(STUCK, skew=skew)


@pytest.mark.parametrize("kinds", [("vote",), Decide, [Decide], (Decide("a"),), None], ids=repr)
def test_broadcast_types_are_classes(kinds: Any) -> None:
    class Voter(Silent, ByzantineProtocol):
        broadcast_types = kinds

    for protocol in (Voter(), Roles(primary=Primary(), voter=Voter())):
        with pytest.raises(ModelError, match=r"Voter\.broadcast_types takes a tuple of classes"):
            Model(protocol=protocol, properties=())


stays_old = always(Subject.NODE)(lambda state: state != "new")


@pytest.mark.parametrize(
    "member", [stays_old, staticmethod(stays_old), (is_named, stays_old)], ids=type
)
def test_a_machine_refuses_a_property_that_its_model_lacks(member: object) -> None:
    class Base(ProtocolMachine):
        model = copies(Backup(), BACKUP)
        directory = None
        own = member

    class Inherits(Base):
        pass

    class Advised(Base):
        model = replace(Base.model, properties=(is_named, stays_old))

    for machine in (Base, Inherits):
        with pytest.raises(UserError, match=r"\.own: .* properties=, .* @invariant\(\)"):
            machine.TestCase().runTest()
    with pytest.raises(AssertionError, match="<lambda>"):
        Advised.TestCase().runTest()


# --- conditions --------------------------------------------------------------------------------


class Forgets(Silent):
    """Votes in every life, for either value."""

    def recover(self, node, record):
        return self.start(node)

    def timers(self, state):
        return ("yes", "no") if state == "old" else ()

    def fire(self, state, timer):
        return Step(timer, [Send(BACKUP, timer)])

    def receive(self, state, source, message):
        return Step(state, [Persist(message)])


@step(Subject.NODE)
def vote_is_final(before, after):
    return None in (before, after) or before in ("old", after)


class Votes(Monitor):
    def initial(self):
        return frozenset()

    def watches(self, event):
        return isinstance(event, Emitted) and isinstance(event.effect, Send)

    def record(self, history, event):
        return history | {event.effect.message}


class Stuck(TransitionSystem):
    """A process waits forever, unless it crashes."""

    def initial(self):
        yield "idle"

    @action
    def ask(self, state):
        if state == "idle":
            yield "waiting"

    @action(fairness=Fairness.NONE)
    def crash(self, state):
        yield "down"


def is_served(state):
    return state == "down"


def is_done(states):
    return "done" in states


VOTER = Model(protocol=Forgets(), properties=(vote_is_final,), faults=Faults(crashes=1))
CONDITIONS = {
    "a crash": (VOTER, "crashes"),
    "a disk loss": (replace(VOTER, faults=Faults(disk_losses=1)), "crashes"),
    "a crash before GST": (after_gst(replace(VOTER, properties=()), vote_is_final), "crashes"),
    "no restart": (replace(VOTER, faults=Faults(crash_stops=1)), None),
    "another role crashes": (
        copies(
            Forgets(),
            properties=(step(Subject.NODE, role="primary")(lambda _, after: bool(after)),),
            faults=Faults(crashes=1, nodes="backup"),
        ),
        None,
    ),
    "our own properties": (raft(nodes=1, terms=1), None),
    "a goal": (Model(protocol=Stuck(), properties=(stays_reachable(is_served),)), "progress"),
    "a deadlock": (
        Model(protocol=Stuck(), properties=(at_terminal_states(is_served),)),
        "progress",
    ),
    "an invariant": (Model(protocol=Stuck(), properties=(always(is_named.predicate),)), None),
    "no skew": (copies(WithClock(), BACKUP, skew=None), "no clock"),
    "no tick": (copies(WithClock(), BACKUP, skew=1), "no clock"),
    "two timers after GST": (after_gst(copies(Suspects(), BACKUP), is_named), "jitter"),
    "one timer at two nodes": (
        after_gst(
            Model(protocol=Primary((), (PRIMARY, BACKUP)), properties=()),
            eventually(Subject.NODES)(is_done),
        ),
        "jitter",
    ),
    "one timer after GST": (after_gst(copies(Backup(), BACKUP), is_named), None),
    "two timers without GST": (copies(Suspects(), BACKUP), None),
    "no clocks at all": (copies(Backup(), BACKUP), None),
}


def notices(report: Report) -> list[str]:
    return [condition.label for condition in report.conditions if condition.is_notice]


@pytest.mark.parametrize(("model", "label"), CONDITIONS.values(), ids=CONDITIONS)
def test_a_condition_reaches_the_report_the_suite_and_pytest(
    model: Model, label: str | None, model_check: ModelCheck, monkeypatch: pytest.MonkeyPatch
) -> None:
    @suite("")
    def build() -> Model:
        return model

    shown: list[str] = []
    monkeypatch.setattr(model_check, "_show_notice", shown.append)
    expected = [label] if label else []

    for report in (check(model, reference=True), check(build, suite=True, reference=True)):
        assert report.verdict is Verdict.HOLDS
        assert notices(report) == expected
        assert set(expected) <= dict(report.overview).keys()
    assert not label or model_check(model, reference=True, strict=True)
    assert [notice.partition(":")[0] for notice in shown] == expected


@pytest.mark.parametrize("case", ["one timer at two nodes", "one timer after GST"])
def test_fair_runs_assume_jitter_as_a_search_does(case: str) -> None:
    model, label = CONDITIONS[case]

    assert notices(simulate(model, walks=20, workers=1)) == ([label] if label else [])


def test_the_advice_of_the_conditions_finds_the_bugs() -> None:
    one_vote = always(Subject.HISTORY)(lambda votes: len(votes) <= 1)
    is_served_at_last = leads_to(after=lambda state: state == "waiting")(is_served)

    assert check(replace(VOTER, monitor=Votes(), properties=(one_vote,))).violated
    assert check(Model(protocol=Stuck(), properties=(is_served_at_last,))).violated
