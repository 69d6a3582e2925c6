"""The conditions of the covering search: each model here gets a wrong verdict without one check.

The argument that needs them is in docs/explanation/reduction.md.
"""

from collections.abc import Hashable, Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Any

import pytest

from paxiom import (
    Bound,
    ByzantineProtocol,
    Decide,
    Delivery,
    Emitted,
    Faults,
    Model,
    ModelError,
    Monitor,
    Network,
    NodeId,
    Property,
    Protocol,
    Send,
    Step,
    Subject,
    Verdict,
    node_ids,
)
from paxiom.model_check.explore.engine.covering import closures, search
from paxiom.model_check.model.events import MonitorEvent
from paxiom.model_check.semantics.budgets import Breakage, Budgets, Unnoticed
from paxiom.spec.property import Kind
from support.covering import assert_same_combinations, assert_same_verdict, check_covering_first
from support.gossip import gossip
from support.random.covering import Explored, explore_all

A, B, C = node_ids(3)
DUPLICATING = Network(delivery=Delivery.DUPLICATING)
each_delivery = pytest.mark.parametrize("delivery", [*Delivery], ids=lambda each: each.value)

Rules = Mapping[tuple[str, str], Step[str]]


@dataclass(frozen=True)
class Letter:
    """A message. Strings would be different kinds of message, which are never equivalent."""

    text: str


@dataclass(frozen=True)
class Automata(Protocol[str, Letter]):
    """Two nodes that start in "a0" and "b0", and follow rules by state and event.

    Messages are in upper case and timers in lower case. The events "?" and "!" are a broken
    connection and a tick of the clock. After a crash, a node is in "a9" or "b9".
    """

    rules: Rules
    nodes: tuple[NodeId, ...] = (A, B)

    def start(self, node: NodeId) -> Step[str]:
        return Step("a0" if node == A else "b0")

    def recover(self, node: NodeId, record: Hashable) -> Step[str]:
        return Step("a9" if node == A else "b9")

    def timers(self, state: str) -> Iterable[str]:
        return [event for source, event in self.rules if source == state and event.islower()]

    def fire(self, state: str, timer: Hashable) -> Step[str]:
        return self.rules[state, str(timer)]

    def receive(self, state: str, source: NodeId, message: Letter) -> Step[str] | None:
        return self.rules.get((state, message.text))

    def disconnected(self, state: str, peer: NodeId) -> Step[str] | None:
        return self.rules.get((state, "?"))

    def tick(self, state: str) -> Step[str]:
        return self.rules.get((state, "!"), Step(state))


def sending(state: str, messages: str, to: NodeId = B) -> Step[str]:
    """Return a step that sends each letter as a message."""
    return Step(state, tuple(Send(to, Letter(each)) for each in messages))


def prop(kind: Kind, subject: Subject, predicate: Any) -> Property:
    return Property(f"{kind.value} {subject.value}", "", kind, subject, predicate)


NEVER_BAD = prop(Kind.ALWAYS, Subject.NODE, lambda state: state != "bad")
SOMETIMES_BAD = prop(Kind.REACHABLE, Subject.NODE, lambda state: state == "bad")


def explored(rules: Rules, *properties: Property, **parts: Any) -> Explored:
    found = explore_all(Model(protocol=Automata(rules), properties=properties, **parts), 5_000)
    assert found
    return found


def assert_exact(full: Explored) -> None:
    """The covering search is used, and agrees with the reference explorer."""
    assert_same_combinations(full)
    assert assert_same_verdict(full).covering


# --- learned classes ---------------------------------------------------------------------------


def hidden_state(last: str, order: Iterable[str]) -> Rules:
    """Return rules in which only "b2" tells X from Y, and only Y then leads to "bad".

    B needs both P and Q to reach "b2". A sends them together only in its last alternative, along
    with ``last``. Scouting has by then seen each of these messages, so it misses "b2".
    """
    batches = [*(one + "R" + other for other in order for one in "PQ"), "PQ" + last]
    return {
        **{("a0", f"send {at}"): sending("a1", each) for at, each in enumerate(batches)},
        ("b0", "P"): sending("b1", "Z", to=A),  # not silent, so no closure of "b0" has "b2"
        ("a1", "Z"): Step("a2"),
        ("b1", "Q"): Step("b2"),
        ("b2", "Y"): Step("bad"),
        **{(state, message): Step("b3") for state in ("b0", "b1") for message in "XY"},
        ("b0", "R"): Step("b4"),
    }


each_order = pytest.mark.parametrize("order", ["XY", "YX"])


@each_order
@pytest.mark.parametrize("asked", [NEVER_BAD, SOMETIMES_BAD], ids=["violation", "example"])
def test_a_class_that_splits_invents_nothing(asked: Property, order: str) -> None:
    """If Y stood for X, then B would reach "bad". The prototype reported such a violation."""
    full = explored(hidden_state("X", order), asked, network=DUPLICATING)

    assert not any(state.locals[1].state == "bad" for state in full.states)
    assert_exact(full)


@each_order
def test_a_class_that_splits_hides_nothing(order: str) -> None:
    """If X stood for Y, then B would never reach "bad"."""
    full = explored(hidden_state("Y", order), NEVER_BAD, network=DUPLICATING)

    assert full.violated
    assert_exact(full)


def test_a_message_is_not_dead_if_a_state_that_scouting_misses_needs_it() -> None:
    rules = {**hidden_state("Y", "XY")}
    del rules["b0", "Y"], rules["b1", "Y"]
    full = explored(rules, NEVER_BAD, network=DUPLICATING)

    assert full.violated
    assert_exact(full)


@each_order
def test_an_invented_state_is_not_blamed_on_a_property_that_raises(order: str) -> None:
    partial = prop(Kind.ALWAYS, Subject.NODE, lambda state: int(state[1]) >= 0)

    assert_exact(explored(hidden_state("X", order), partial, network=DUPLICATING))


def test_a_message_whose_step_is_pruned_blocks_its_queue() -> None:
    """X leads to no state, but it is not dead: without it, Y would be delivered."""
    rules = {("a0", "go"): sending("a1", "XY"), ("b0", "X"): Step("out"), ("b0", "Y"): Step("bad")}
    inside = Bound("inside", lambda state: state != "out")
    full = explored(rules, NEVER_BAD, network=Network(delivery=Delivery.FIFO), bounds=(inside,))

    assert not full.violated
    assert_exact(full)


def test_the_end_of_a_stream_blocks_its_queue() -> None:
    """B cannot close its end of the connection, so Y, on the next connection, never arrives."""
    rules = {("a0", "?"): sending("a1", "Y"), ("b0", "?"): Step("out"), ("b0", "Y"): Step("bad")}
    inside = Bound("inside", lambda state: state != "out")
    network = Network(delivery=Delivery.FIFO, resets=1)
    full = explored(rules, NEVER_BAD, network=network, bounds=(inside,))

    assert not full.violated
    assert_exact(full)


def test_messages_in_different_queues_are_not_equivalent() -> None:
    """B can receive its own X and then A's before Y, and cannot receive Y before both."""
    rules = {
        ("a0", "go"): sending("a1", "PXY"),
        ("b0", "P"): sending("b1", "X"),
        ("b1", "X"): Step("b2"),
        ("b2", "X"): Step("b3"),
        ("b1", "Y"): Step("bad"),
        ("b2", "Y"): Step("b4"),
    }

    assert_exact(explored(rules, NEVER_BAD, network=Network(delivery=Delivery.FIFO)))


@pytest.mark.parametrize("lossy", [False, True], ids=["a delivery", "a loss"])
@pytest.mark.parametrize("shortest", [False, True], ids=["covering", "breadth-first"])
def test_an_action_property_sees_a_dead_message_in_a_later_state(
    *, lossy: bool, shortest: bool
) -> None:
    """W is dead from the start, but only in "b2" is a step that changes nothing forbidden."""
    rules = {("a0", "go"): sending("a1", "W"), ("b0", "P"): Step("b1"), ("b1", "go"): Step("b2")}
    rules |= {("a1", "go"): sending("a2", "P")} | ({} if lossy else {("b2", "W"): Step("b2")})
    leaves = prop(Kind.STEP, Subject.NODE, lambda *pair: pair != ("b2", "b2"))
    full = explored(rules, leaves, network=Network(lossy=lossy))

    assert full.violated
    assert check_covering_first(full.model, shortest=shortest).violation


def test_an_action_property_sees_a_dead_message_in_a_state_that_scouting_misses() -> None:
    """W is dropped before "b2" is reached, so only the final check of the classes delivers it."""
    rules = {
        case: Step(step.state, (*step.effects, Send(B, Letter("W")))) if case[0] == "a0" else step
        for case, step in hidden_state("X", "XY").items()
    }
    changes = prop(Kind.STEP, Subject.NODE, lambda before, after: before != after)
    full = explored({**rules, ("b2", "W"): Step("b2")}, changes, network=DUPLICATING)

    assert full.violated
    assert_same_verdict(full)


# --- silent steps ------------------------------------------------------------------------------


@dataclass(frozen=True)
class AfterOpening(Monitor):
    """Records decisions, but ignores those that precede the decision "open"."""

    def initial(self) -> tuple[Hashable, ...]:
        return ()

    def watches(self, event: MonitorEvent) -> bool:
        return isinstance(event, Emitted) and isinstance(event.effect, Decide)

    def record(self, history: Any, event: Any) -> Any:
        value = event.effect.value
        return (*history, value) if history or value == "open" else history


@each_delivery
@pytest.mark.parametrize("scouting", [0, 2])
def test_a_step_is_not_postponed_if_a_later_history_would_record_it(
    delivery: Delivery, scouting: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The violation needs B's step first, although that step changes nothing else."""
    monkeypatch.setattr(search, "SCOUTING_PASSES", scouting)
    rules = {
        ("a0", "go"): Step("a1", (Decide("open"),)),
        ("b0", "go"): Step("b1", (Decide("late"),)),
    }
    unrecorded = prop(Kind.ALWAYS, Subject.ALL, lambda *seen: seen != (("a1", "b1"), ("open",)))
    full = explored(rules, unrecorded, monitor=AfterOpening(), network=Network(delivery=delivery))

    assert full.violated
    assert_exact(full)


def test_a_recovery_is_not_postponed_past_a_reset() -> None:
    """Recovery only reads the budgets, but a reset disables it until the node has noticed that.

    B decides after A only if it crashes and recovers, and A then resets the new connection.
    """
    rules = {
        ("a0", "?"): Step("a1"),
        ("a1", "?"): Step("a2", (Decide("open"),)),
        ("b9", "?"): Step("b8", (Decide("late"),)),
    }
    full = explored(
        rules,
        prop(Kind.ALWAYS, Subject.HISTORY, lambda history: "late" not in history),
        monitor=AfterOpening(),
        network=Network(delivery=Delivery.FIFO, resets=1),
        faults=Faults(crashes=1, nodes=(B,)),
    )

    assert full.violated
    assert_exact(full)


def test_a_loss_from_a_queue_is_a_step() -> None:
    """On an unordered network losses can be left out, but here Y arrives only if X is lost."""
    rules = {("a0", "go"): sending("a1", "XY"), ("b0", "X"): Step("b1"), ("b0", "Y"): Step("bad")}
    for drops in (None, 1):
        full = explored(
            rules, NEVER_BAD, network=Network(delivery=Delivery.FIFO, lossy=True, drops=drops)
        )

        assert full.violated
        assert_exact(full)


def test_a_second_copy_is_news_unless_the_network_duplicates() -> None:
    rules = {
        ("a0", "go"): sending("a1", "X"),
        ("a1", "go"): sending("a2", "X"),
        ("b0", "X"): Step("b1"),
        ("b1", "X"): Step("bad"),
    }
    full = explored(rules, NEVER_BAD)

    assert full.violated
    assert_exact(full)


# --- subsumption -------------------------------------------------------------------------------


def test_a_longer_queue_does_not_cover_a_shorter_one() -> None:
    rules = {
        ("a0", "both"): sending("a1", "XY"),
        ("a0", "one"): sending("a1", "Y"),
        ("b0", "X"): Step("b1"),
        ("b0", "Y"): Step("bad"),
    }
    full = explored(rules, NEVER_BAD, network=Network(delivery=Delivery.FIFO))

    assert full.violated
    assert_exact(full)


def test_queues_must_be_equal_under_symmetry() -> None:
    def to_both(letter: str) -> Step[str]:
        return Step("a1", (Send(B, Letter(letter)), Send(C, Letter(letter))))

    rules = {
        ("a0", "one"): to_both("X"),
        ("a0", "other"): to_both("Y"),
        ("b0", "X"): Step("b1"),
        ("b0", "Y"): Step("b2"),
    }
    model = Model(
        protocol=Automata(rules, (A, B, C)),
        properties=(NEVER_BAD,),
        network=Network(delivery=Delivery.FIFO),
        symmetry=((B, C),),
    )
    full = explore_all(model)

    assert full
    assert_exact(full)


def test_clocks_must_be_equal() -> None:
    """A tick of B changes nothing but the clocks, and lets A tick again."""
    rules = {("a0", "!"): Step("a1"), ("a1", "!"): Step("bad")}
    full = explored(rules, NEVER_BAD, skew=1)

    assert full.violated
    assert_exact(full)


class Corruptible(Automata, ByzantineProtocol[str, Letter]):
    """Automata whose Byzantine nodes have nothing to say."""

    def byzantine_messages(self, node: NodeId) -> Iterable[Letter]:
        return ()


def test_the_byzantine_budget_must_be_equal() -> None:
    """A's step only uses up that budget, so the initial state would cover its successor.

    The argument needs both, because the step is silent in one of them and not in the other.
    """
    protocol = Corruptible({("a0", "go"): Step("a0")})
    faults = Faults(byzantine=1, nodes=(B,))
    model = Model(protocol=protocol, properties=(NEVER_BAD,), faults=faults, network=DUPLICATING)
    result = check_covering_first(model)

    # Nothing has happened, A has moved, B is Byzantine. With the budget spent, A's step is silent.
    assert (result.covering, result.states) == (True, 3)


def test_broken_connections_must_be_equal() -> None:
    """No model shows this today, because equal local states and queues imply equal markers."""
    model = Model(
        protocol=Automata({}), properties=(), network=Network(delivery=Delivery.FIFO, resets=1)
    )
    run = search._Search(model, None, lambda _: None, lambda: None)  # noqa: SLF001
    objects = run.steps.objects

    def key(*left: Any) -> object:
        budgets = Budgets(frozenset((each, 1) for each in left))
        return run.current._split_budgets(objects.local(objects.budget_slot, budgets))[0]  # noqa: SLF001

    assert key(Breakage()) == key()
    assert key(Unnoticed(A, B)) != key()


# --- infinite models ---------------------------------------------------------------------------

# A may send X forever. It goes first, so each state with more copies covers an unexpanded one.
FLOOD = {
    ("a0", "go"): sending("a0", "X"),
    ("b0", "X"): sending("b1", "Y", to=A),
    ("a0", "Y"): sending("a0", "Z"),
    ("b1", "X"): Step("b1", (Send(A, Letter("Y")),)),
    ("b1", "Z"): Step("bad"),
}


def test_a_state_that_is_covered_again_and_again_is_expanded(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(search, "SCOUTING_PASSES", 0)
    model = Model(protocol=Automata(FLOOD), properties=(NEVER_BAD,))
    result = check_covering_first(model, max_states=300)

    assert (result.covering, result.verdict) == (True, Verdict.VIOLATED)


def test_scouting_leaves_a_long_branch(monkeypatch: pytest.MonkeyPatch) -> None:
    """A depth-first search follows the last step of a state, which here starts a long chain."""
    monkeypatch.setattr(search, "MAX_SCOUTING_DEPTH", 20)
    rules = {
        **{(f"a{at}", "go"): sending(f"a{at + 1}", "Y") for at in range(1, 100)},
        ("a0", "fail"): sending("bad", "X"),
        ("a0", "go"): sending("a1", "Y"),
        ("b0", "Y"): Step("b1"),
    }
    model = Model(protocol=Automata(rules), properties=(NEVER_BAD,))
    result = check_covering_first(model, max_states=50)

    assert (result.covering, result.verdict) == (True, Verdict.VIOLATED)


def test_covered_states_count_towards_the_limit() -> None:
    """Each state covers the one before it, so only one is ever stored."""
    rules = {("a0", "go"): sending("a0", "X"), ("b0", "X"): Step("b1"), ("b1", "X"): Step("b0")}
    model = Model(protocol=Automata(rules), properties=(NEVER_BAD,))
    result = check_covering_first(model, max_states=50, max_seconds=60)

    assert (result.covering, result.stopped) == (True, "reached 50 states")


SILENT_COUNTERS = {(f"{x}{at}", "go"): Step(f"{x}{at + 1}") for x in "ab" for at in range(20)}


def test_combinations_count_towards_the_limit() -> None:
    """One stored state stands for 21 * 21 combinations."""
    anything = prop(Kind.ALWAYS, Subject.NODES, lambda _: True)
    model = Model(protocol=Automata(SILENT_COUNTERS), properties=(anything,))
    result = check_covering_first(model, max_states=100)

    assert (result.covering, result.stopped) == (True, "reached 100 states")


def test_limits_are_checked_between_any_two_calls_of_a_handler() -> None:
    """A handler of existing code may take long. Calls that only learn classes count too."""
    calls, checked = set[object](), set[int]()

    class Counting(Automata):
        def receive(self, state: str, source: NodeId, message: Letter) -> Step[str] | None:
            calls.add((state, message))
            return super().receive(state, source, message)

    model = Model(protocol=Counting(hidden_state("X", "XY")), properties=())
    search.cover(model, None, lambda _: checked.add(len(calls)), lambda: None)

    assert calls
    assert checked >= set(range(len(calls)))


# --- checks that need another search -----------------------------------------------------------

ONE_MESSAGE = {("a0", "go"): sending("a1", "X")}


def assert_falls_back(full: Explored, reason: str) -> None:
    """The covering search is not used, the result says why, and the verdict is right."""
    result = assert_same_verdict(full)

    assert not result.covering
    assert reason in result.unreduced_reason


def test_a_large_closure_is_left_to_the_other_search(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(closures, "MAX_CLOSURE", 20)

    assert_falls_back(explored(SILENT_COUNTERS, NEVER_BAD), "reach more than 20 local states")


def test_a_large_group_is_left_to_the_other_search(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(search, "MAX_GROUP_ORDER", 1)
    result = check_covering_first(gossip())

    assert (result.verdict, result.covering) == (Verdict.HOLDS, False)
    assert "the symmetry group has over 1 permutations" in result.unreduced_reason


def test_a_capacity_is_respected() -> None:
    """Without the capacity, B would receive Y."""
    rules = {("a0", "go"): sending("a1", "XY"), ("b0", "Y"): Step("bad")}
    full = explored(rules, NEVER_BAD, network=replace(DUPLICATING, capacity=1))

    assert not full.violated
    assert_falls_back(full, full.model.network.bound)


@pytest.mark.parametrize(
    "asked",
    [
        prop(Kind.ALWAYS, Subject.MESSAGE, lambda _sender, _receiver, letter: letter.text != "X"),
        prop(Kind.ALWAYS, Subject.NETWORK, lambda _, messages: not messages),
    ],
    ids=["message", "network"],
)
def test_a_property_of_messages_sees_a_dead_message(asked: Property) -> None:
    full = explored(ONE_MESSAGE, asked)

    assert full.violated
    assert_falls_back(full, asked.name)


def test_an_action_property_of_all_nodes_is_rejected() -> None:
    """It could see the order of silent steps. Only the search after GST supports it."""
    rules = {("a0", "go"): Step("a1"), ("b0", "go"): Step("b1")}
    asked = prop(Kind.STEP, Subject.NODES, lambda *pair: pair != (("a0", "b1"), ("a1", "b1")))

    with pytest.raises(ModelError, match="only after GST"):
        explored(rules, asked)


@pytest.mark.parametrize(
    "network",
    [Network(lossy=True), Network(delivery=Delivery.FIFO)],
    ids=["a loss", "a discarded message"],
)
def test_an_action_property_sees_a_step_that_changes_no_node(network: Network) -> None:
    """The covering search takes neither of these steps."""
    changes = prop(Kind.STEP, Subject.NODE, lambda before, after: before != after)
    full = explored(ONE_MESSAGE, changes, network=network)

    assert full.violated
    assert_same_verdict(full)


def test_an_action_property_sees_a_step_that_leaves_a_later_history_unchanged() -> None:
    rules = {("a0", "go"): Step("a1", (Decide("open"),)), ("b0", "go"): Step("b1")}
    grows = prop(Kind.STEP, Subject.HISTORY, lambda before, after: not before or before != after)
    full = explored(rules, grows, monitor=AfterOpening())

    assert full.violated
    assert_same_verdict(full)


def test_liveness_needs_every_state() -> None:
    """B may take its silent step, and then never finishes."""
    rules = {("b0", "finish"): Step("done"), ("b0", "give up"): Step("b1")}
    finishes = prop(Kind.EVENTUALLY, Subject.NODES, lambda nodes: "done" in nodes)
    result = check_covering_first(Model(protocol=Automata(rules), properties=(finishes,)))

    assert (result.verdict, result.covering) == (Verdict.VIOLATED, False)


def test_a_deadlock_after_a_silent_step_is_found() -> None:
    rules = {("b0", "wait"): Step("b1"), ("b1", "wait"): Step("b0"), ("b1", "stop"): Step("b2")}
    model = Model(protocol=Automata(rules), properties=(NEVER_BAD,))
    result = check_covering_first(model, deadlock=True)

    assert result.deadlock
    assert [local.state for local in result.deadlock.end.locals] == ["a0", "b2"]
