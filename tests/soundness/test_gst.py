"""GST may occur in every reachable state, with whatever is in flight."""

from collections.abc import Hashable
from dataclasses import dataclass, replace
from textwrap import wrap
from typing import Any

import pytest

from paxiom import (
    Bound,
    Delivery,
    Faults,
    Model,
    Monitor,
    Network,
    NodeId,
    Requests,
    Send,
    Step,
    Subject,
    UnboundedRounds,
    after_gst,
    check,
)
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.explore import engine
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.model.events import MonitorEvent, Received
from paxiom.model_check.traces.summary import summary_of
from paxiom.spec.property import Kind
from support.models.from_functions import N1, N2, NODES, model_of
from support.models.transition_tables import Automata, temporal, to, verdict
from support.models.two_node_rules import letters, sending

DONE = temporal(Kind.EVENTUALLY_ALWAYS)
NO_TIMER = {"timer": 0}  # until GST
FIFO = Network(delivery=Delivery.FIFO)
ROOM_FOR_ONE = Network(capacity=1, keeps_ignored=True)
ECHO = Automata(
    (to("asked", n2="ping"), to("idle")),
    on_message={("idle", "ping"): to("done", n1="pong"), ("asked", "pong"): to("done")},
)


@pytest.mark.parametrize("delivery", Delivery)
def test_only_a_lossy_network_loses_messages(delivery: Delivery) -> None:
    reliable = model_of(ECHO, network=Network(delivery=delivery))
    lossy = model_of(ECHO, network=Network(delivery=delivery, lossy=True, drops=1))

    assert verdict(after_gst(reliable, DONE)) == "HOLDS"
    assert verdict(after_gst(lossy, DONE)) == "VIOLATED"


@pytest.mark.parametrize("delivery", [Delivery.ONCE, Delivery.DUPLICATING])
def test_dropping_messages_at_gst_is_a_printed_assumption(delivery: Delivery) -> None:
    model = after_gst(model_of(ECHO, network=Network(delivery=delivery)), DONE, empty_at_gst=True)

    assert verdict(model) == "VIOLATED"
    report = check(model)
    assert "are lost" in dict(report.details)["GST"]
    assert "are lost" not in report.text()
    assert "GST" in dict(report.overview)["assuming"]


@pytest.mark.parametrize("delivery", Delivery)
@pytest.mark.parametrize("lossy", [False, True])
def test_a_livelock_that_needs_a_message_in_flight(delivery: Delivery, *, lossy: bool) -> None:
    flip = {("done", "m"): to("busy", n1="m"), ("busy", "m"): to("done", n1="m")}
    protocol = Automata((to("done", n1="m"),), {"busy": to("done")}, flip)
    model = model_of(protocol, network=Network(delivery=delivery, lossy=lossy))

    assert verdict(after_gst(model, DONE)) == "VIOLATED"


def test_draining_before_gst_is_a_printed_assumption() -> None:
    model = after_gst(model_of(ECHO, network=FIFO), DONE, empty_at_gst=True)
    busy = Automata((to("a", n1="m"),), {}, {("a", "m"): to("a", n1="m")})

    assert verdict(model) == "HOLDS"
    assert "only in states" in dict(check(model).details)["GST"]
    with pytest.raises(ModelError, match="GST never occurs"):
        engine.explore(after_gst(model_of(busy, network=FIFO), DONE, empty_at_gst=True))


def test_a_message_to_a_node_that_has_stopped_does_not_delay_gst() -> None:
    """A message to n1 is always in flight, and n2 is never done."""
    busy = Automata((to("a", n1="m"), to("idle")), {}, {("a", "m"): to("a", n1="m")})
    model = model_of(busy, network=FIFO, faults=Faults(crash_stops=1))

    assert verdict(after_gst(model, DONE, empty_at_gst=True)) == "VIOLATED"


def test_gst_does_not_wait_for_a_channel_that_may_lose_messages() -> None:
    """Only one of the two copies can be lost before GST, but both are lost at GST."""
    protocol = Automata((Step("idle", [Send(N1, "m")] * 2),), {}, {("idle", "m"): to("done")})
    model = model_of(protocol, network=replace(FIFO, lossy=True, drops=1))

    assert verdict(after_gst(model, DONE, empty_at_gst=True)) == "VIOLATED"


@pytest.mark.parametrize("state", ["idle", None], ids=["up", "down"])
def test_gst_follows_once_a_node_has_discarded_its_message(state: str | None) -> None:
    """The node is in the same state earlier, when the message still delays GST."""
    protocol = Automata((to("done", n2="junk"), to("idle")), {"idle": to("done")})
    model = model_of(protocol, network=FIFO, faults=Faults(crashes=1, nodes=(N2,)))
    differs = temporal(Kind.ALWAYS, lambda nodes: nodes[N2] != state, Subject.NODES)

    assert verdict(after_gst(model, differs, empty_at_gst=True)) == "VIOLATED"


def test_gst_waits_for_a_restart_but_not_for_a_stopped_node() -> None:
    """With unbounded rounds, that is. n1 asks in vain only if n2 has stopped."""
    on_message = {
        ("done", "ping"): to("done", n1="pong"),
        ("asked", "pong"): to("done"),
    }
    timers = {"asked": to("asked", n2="ping"), "restarted": to("done")}
    protocol = Automata((to("asked"), to("done")), timers, on_message)
    rounds = UnboundedRounds(current=lambda _: None)

    def with_faults(faults: Faults) -> Model:
        model = model_of(protocol, faults=faults, timer_budgets=NO_TIMER)
        return after_gst(model, DONE, rounds=rounds)

    assert verdict(with_faults(Faults(crashes=1))) == "HOLDS"
    assert verdict(with_faults(Faults(crashes=1, crash_stops=1))) == "VIOLATED"


def test_every_copy_of_a_message_outlasts_gst() -> None:
    """Two copies can pile up only before GST, and are handled only after it."""
    rules = {
        ("a0", "send"): sending("a0", "M"),
        ("b0", "open"): sending("b1", "S", N1),
        ("b1", "M"): Step("b2"),
        ("b2", "M"): Step("bad"),
        ("a0", "S"): Step("a1"),
    }
    closed = Bound("closed", lambda state: state != "b1")
    model = letters(rules, network=replace(ROOM_FOR_ONE, capacity=2), bounds=(closed,))

    assert verdict(after_gst(model, backlog=1)) == "VIOLATED"


@pytest.mark.parametrize("empty_at_gst", [False, True])
def test_a_message_waits_for_its_receiver_only_if_the_network_keeps_it(
    *, empty_at_gst: bool
) -> None:
    timers = {"a": to("b", n1="m"), "b": to("ready")}
    protocol = Automata((to("a"),), timers, {("ready", "m"): to("done")})

    keeping = model_of(protocol, network=Network(keeps_ignored=True))

    for model, expected in ((model_of(protocol), "VIOLATED"), (keeping, "HOLDS")):
        bounded = replace(model, timer_budgets={"timer": 0})
        assert verdict(after_gst(bounded, DONE, empty_at_gst=empty_at_gst)) == expected


def test_eventually_counts_from_gst() -> None:
    blinking = Automata((to("done"),), {"done": to("a"), "a": to("done")})
    once = Automata((to("done"),), {"done": to("a")})

    assert verdict(after_gst(model_of(blinking), temporal(Kind.EVENTUALLY))) == "HOLDS"
    assert verdict(after_gst(model_of(once), temporal(Kind.EVENTUALLY))) == "VIOLATED"


@pytest.mark.parametrize("at", range(3))
def test_an_asymmetric_property_after_gst(at: int) -> None:
    model = model_of(Automata((to("a"),) * 3), faults=Faults(crash_stops=1), symmetry=(NODES,))
    is_up = temporal(Kind.ALWAYS_EVENTUALLY, lambda nodes: nodes[at] is not None, Subject.NODES)

    assert verdict(after_gst(model, is_up)) == "VIOLATED"


def test_an_invariant_that_is_false_at_gst() -> None:
    assert verdict(after_gst(model_of(ECHO), temporal(Kind.ALWAYS))) == "VIOLATED"


def endless() -> Model:
    """Return a model whose state space is finite only before GST."""
    protocol = Automata((to("done"),), {"done": to("done", n1="ignored")})
    model = model_of(protocol, DONE, network=ROOM_FOR_ONE)
    return after_gst(model, temporal(Kind.ALWAYS), backlog=None)


def test_the_state_limit_applies_after_gst() -> None:
    model = endless()
    always = check(model, max_states=50)["always"]

    assert verdict(model, max_states=50) == "INCOMPLETE"
    assert (always.verdict.name, always.summary) == ("INCOMPLETE", "not violated so far")


def test_a_search_that_ends_only_after_gst_is_incomplete() -> None:
    """Messages pile up without limit until GST, and are then lost."""
    protocol = Automata((to("done"),), {"done": to("done", n1="ignored")})
    model = after_gst(model_of(protocol), DONE, empty_at_gst=True)

    assert check(model, max_states=50, reduce=False).verdict.name == "INCOMPLETE"
    assert check(model, max_states=50).verdict.name == "HOLDS"  # the messages are dead


def test_a_state_limit_that_is_not_reached_omits_no_state_at_gst() -> None:
    """The timer stops at GST, and only the last of four states violates the invariant."""
    protocol = Automata((to("a"),), {"a": to("b"), "b": to("c"), "c": to("d")})
    early = temporal(Kind.ALWAYS, lambda state: state != "d")
    model = after_gst(model_of(protocol), early, protocol=replace(protocol, on_timer={}))

    assert verdict(model, max_states=8) == "VIOLATED"


def test_a_pile_of_messages_after_gst_is_reported_and_can_be_bounded() -> None:
    model = model_of(
        Automata((to("a"),), {"a": to("b", n1="m"), "b": to("a")}), network=ROOM_FOR_ONE
    )

    assert "pile up after GST" in str(
        engine.explore(after_gst(model, DONE), Options(max_states=50)).warnings
    )
    room_for_two = replace(ROOM_FOR_ONE, capacity=2)
    assert verdict(after_gst(model, DONE, network=room_for_two)) == "undecided"


@pytest.mark.parametrize(
    "sending",
    [
        {"a": Step("c", (Send(N1, "m"),) * 2)},
        {"a": to("b", n1="m"), "b": to("c", n1="m")},
    ],
    ids=["at once", "one by one"],
)
def test_capacity_loses_no_message_after_gst(sending: dict[str, Step[str]]) -> None:
    counting = {("ready", "m"): to("half"), ("half", "m"): to("done")}
    protocol = Automata((to("a"),), sending | {"c": to("ready")}, counting)
    model = model_of(protocol, network=ROOM_FOR_ONE)

    assert verdict(after_gst(model, DONE)) == "HOLDS"
    assert verdict(after_gst(model, temporal(Kind.ALWAYS, lambda s: s != "done"))) == "VIOLATED"


@pytest.mark.parametrize("delivery", Delivery)
@pytest.mark.parametrize(
    ("faults", "expected"), [(Faults(crash_stops=1), "VIOLATED"), (Faults(crashes=1), "HOLDS")]
)
def test_retransmissions_to_a_node_that_is_down(
    delivery: Delivery, faults: Faults, expected: str
) -> None:
    protocol = Automata(
        (to("asked"), to("done")),
        {"asked": to("asked", n2="ping"), "restarted": to("done")},
        {("done", "ping"): to("done", n1="pong"), ("asked", "pong"): to("done")},
    )
    model = model_of(protocol, network=Network(delivery=delivery, capacity=1), faults=faults)

    assert verdict(after_gst(model, DONE), max_states=500) == expected


class Greeting(Automata):
    """A node that restarts greets n1."""

    def recover(self, node: NodeId, record: Hashable) -> Step[str]:
        return to("restarted", n1="hello")


@pytest.mark.parametrize(
    ("delivery", "backlog", "copies", "expected"),
    [
        (Delivery.ONCE, 1, 2, "HOLDS"),
        (Delivery.ONCE, 2, 2, "VIOLATED"),
        (Delivery.DUPLICATING, 1, 1, "VIOLATED"),
    ],
)
def test_retransmissions_wait_for_a_restart_up_to_the_backlog(
    delivery: Delivery, backlog: int, copies: int, expected: str
) -> None:
    """n1 sends only from GST until n2 has restarted, and n2 goes bad after several copies."""
    on_message = {
        ("sending", "hello"): to("quiet"),
        ("restarted", "m"): to("bad" if copies == 1 else "half"),
        ("half", "m"): to("bad"),
    }
    protocol = Greeting((to("sending"), to("idle")), {"sending": to("sending", n2="m")}, on_message)
    model = model_of(
        protocol,
        network=Network(delivery=delivery),
        faults=Faults(crashes=1, nodes=(N2,)),
        timer_budgets=NO_TIMER,
    )

    assert verdict(after_gst(model, backlog=backlog)) == expected


def test_the_backlog_drops_no_message_that_can_be_delivered() -> None:
    """The node passes a message to itself forever, and deliveries precede its timer."""
    passing = to("busy", n1="m")
    protocol = Automata((passing,), {"busy": to("done")}, {("busy", "m"): passing})
    model = model_of(protocol, timer_budgets=NO_TIMER)

    assert verdict(after_gst(model, DONE, backlog=1)) == "VIOLATED"


@pytest.mark.parametrize(
    ("faults", "changes", "expected"),
    [
        (Faults(crashes=1), {"backlog": 1}, "HOLDS"),
        (Faults(crashes=1), {"backlog": 2}, "VIOLATED"),
        (Faults(crashes=1), {"backlog": 1, "fair_restarts": False}, "VIOLATED"),
        (Faults(crash_stops=1), {"backlog": 1}, "VIOLATED"),
        (Faults(crash_stops=1), {"empty_at_gst": True}, "VIOLATED"),
    ],
    ids=["long queue", "short queue", "unfair restart", "crash-stop", "undrained queue"],
)
def test_a_timer_waits_only_for_a_fair_restart_behind_a_long_queue(
    faults: Faults, changes: dict[str, Any], expected: str
) -> None:
    """n1 times out unless n2 answers. n2 may crash on the first of three copies, and leave two."""
    on_message = {
        ("idle", "m"): to("idle", n1="answer"),
        ("restarted", "m"): to("restarted", n1="answer"),
        ("waiting", "answer"): to("done"),
    }
    asking = Step("waiting", [Send(N2, "m")] * 3)
    protocol = Automata((asking, to("idle")), {"waiting": to("bad")}, on_message)
    model = model_of(
        protocol, network=FIFO, faults=replace(faults, nodes=(N2,)), timer_budgets=NO_TIMER
    )

    assert verdict(after_gst(model, **changes)) == expected


@pytest.mark.parametrize(
    ("network", "phrase"),
    [
        (Network(capacity=2), "backlog of copies reaches 2"),
        (Network(delivery=Delivery.FIFO, capacity=2), "backlog of messages exceeds 2"),
        (Network(partitioned=((N1, N2),)), "partitions heal"),
        (Network(), "true at or after GST counts for"),
    ],
)
def test_assumptions_after_gst_are_printed(network: Network, phrase: str) -> None:
    model = after_gst(model_of(ECHO, network=network), temporal(Kind.LEADS_TO, after=bool))

    assert phrase in summary_of(model).assumptions["after GST"]


@pytest.mark.parametrize(("crashes", "backoff"), [(0, False), (1, True)])
def test_the_assumptions_are_short_and_state_what_varies(crashes: int, *, backoff: bool) -> None:
    rounds = UnboundedRounds(current=lambda _: None, backoff=backoff)
    protocol = Automata((to("idle"), to("idle")), {"idle": to("done")})
    before = model_of(
        protocol, rounds=rounds, timer_budgets={"timer": 1}, faults=Faults(crashes=crashes)
    )
    network = Network(partitioned=((N1, N2),))
    model = after_gst(before, DONE, election_timers=("timer",), network=network)
    assumed = summary_of(model).assumptions

    clauses = "; ".join(assumed.values()).split("; ")
    assert all(len(wrap(clause, 62)) <= 2 for clause in clauses)
    assert "broken links: n1-n2" in assumed["after GST"]
    assert ("lowest round first" if backoff else "one node after another") in assumed["after GST"]
    assert ("to a node that is down is lost" in assumed["after GST"]) == bool(crashes)
    assert ("every crashed node has restarted" in assumed["GST"]) == bool(crashes)


def test_a_link_may_stay_partitioned() -> None:
    network = Network(partitioned=((N1, N2),), capacity=1)
    protocol = Automata(ECHO.initial, {"asked": ECHO.initial[0]}, ECHO.on_message)
    model = model_of(protocol, network=network)

    assert verdict(after_gst(model, DONE)) == "HOLDS"
    assert verdict(after_gst(model, DONE, network=network)) == "VIOLATED"


@dataclass(frozen=True)
class Heard(Monitor):
    """Records whether a message was received."""

    message: str = "pong"

    def initial(self) -> bool:
        return False

    def watches(self, event: MonitorEvent) -> bool:
        return isinstance(event, Received) and event.message == self.message

    def record(self, history: Hashable, event: MonitorEvent) -> bool:
        return True


def test_the_history_continues_at_gst() -> None:
    heard = temporal(Kind.EVENTUALLY, bool, Subject.HISTORY)
    model = model_of(ECHO, monitor=Heard())

    assert verdict(after_gst(model, heard)) == "HOLDS"
    assert verdict(after_gst(model, heard, monitor=Heard())) == "HOLDS"
    assert verdict(after_gst(model_of(ECHO), heard, monitor=Heard())) == "HOLDS"
    with pytest.raises(ModelError, match="monitor cannot change"):
        after_gst(model, heard, monitor=Heard("ping"))


@pytest.mark.parametrize("wanted", [True, False])
def test_states_at_gst_that_differ_only_in_their_history(*, wanted: bool) -> None:
    protocol = Automata((to("a", n1="pong"),), {}, {("a", "pong"): to("a")})
    model = model_of(protocol, monitor=Heard(), network=Network(lossy=True))
    prop = temporal(Kind.EVENTUALLY, lambda heard: heard is wanted, Subject.HISTORY)

    assert verdict(after_gst(model, prop)) == "VIOLATED"


@pytest.mark.parametrize("delivery", Delivery)
@pytest.mark.parametrize("first", [1, 2])
def test_a_round_delivers_to_its_receivers_in_every_order(delivery: Delivery, first: int) -> None:
    on_message = {("idle", "m"): to("done")}
    protocol = Automata(
        (to("a"), to("idle"), to("idle")), {"a": to("b", n2="m", n3="m")}, on_message
    )
    model = model_of(protocol, network=Network(delivery=delivery), timer_budgets={"timer": 0})
    not_alone = temporal(
        Kind.ALWAYS,
        lambda nodes: (nodes[first], nodes[3 - first]) != ("done", "idle"),
        Subject.NODES,
    )

    assert verdict(after_gst(model, not_alone)) == "VIOLATED"


def test_an_action_property_sees_an_invisible_delivery_that_comes_last() -> None:
    """An ample set would let n1, whose state stays the same, take its message before n2 does."""
    on_message = {("same", "m"): to("same"), ("idle", "m"): to("done")}
    protocol = Automata(
        (to("same"), to("idle"), to("a")), {"a": to("b", n1="m", n2="m")}, on_message
    )
    model = model_of(protocol, timer_budgets=NO_TIMER)
    is_last = temporal(Kind.STEP, lambda before, _: before[N2] != "done", Subject.NODES)

    assert verdict(after_gst(model, is_last)) == "VIOLATED"
    assert reference.explore(after_gst(model, is_last), Options(reduce=True)).violation


@pytest.mark.parametrize("delivery", Delivery)
def test_a_forwarded_message_does_not_overtake_a_direct_one(delivery: Delivery) -> None:
    on_message = {
        ("relay", "m"): to("done", n3="forwarded"),
        ("idle", "m"): to("done"),
        ("idle", "forwarded"): to("overtaken"),
    }
    protocol = Automata(
        (to("a"), to("relay"), to("idle")), {"a": to("b", n2="m", n3="m")}, on_message
    )
    model = model_of(protocol, network=Network(delivery=delivery), timer_budgets={"timer": 0})

    assert verdict(after_gst(model, temporal(Kind.ALWAYS, "overtaken".__ne__))) == "HOLDS"


class Served(Automata):
    """A request makes a node "done"."""

    def request(self, state: str, command: Hashable) -> Step[str]:
        return to("done")


class Detour(Automata):
    """A request is a shortcut from "a" to "c", and makes a node in "d" go bad."""

    def request(self, state: str, command: Hashable) -> Step[str] | None:
        return {"a": to("c"), "d": to("bad")}.get(state)


def test_an_unspent_budget_outlasts_gst() -> None:
    """Only the longer way to "c" keeps the request, and "d" is out of bounds until GST."""
    protocol = Detour((to("a"),), {"a": to("b"), "b": to("c"), "c": to("d")})
    model = model_of(
        protocol,
        requests=Requests(nodes=(N1,), commands=("skip",), per_node=1),
        bounds=(Bound("early", lambda state: state != "d"),),
    )
    from_c = replace(protocol, on_timer={"c": to("d")})

    assert verdict(after_gst(model, protocol=from_c)) == "VIOLATED"


def with_chatter(third: str, **parts: Any) -> Model:
    """Return a model in which n1 pings n2 forever, and n3 starts in the state ``third``."""
    initial = to("pinging"), to("listening"), to(third)
    on_message = {("listening", "ping"): to("listening")}
    protocol = Served(initial, {"pinging": to("pinging", n2="ping")}, on_message)
    return model_of(protocol, timer_budgets={"timer": 0}, **parts)


@pytest.mark.parametrize("faults", [Faults(crashes=1), Faults(disk_losses=1)])
def test_periodic_messages_do_not_starve_a_restart(faults: Faults) -> None:
    model = with_chatter("up", faults=replace(faults, nodes=NODES[2:]))
    is_up = temporal(Kind.EVENTUALLY, lambda nodes: nodes[2] is not None, Subject.NODES)

    assert verdict(after_gst(model, is_up)) == "HOLDS"
    assert verdict(after_gst(model, is_up, fair_restarts=False)) == "VIOLATED"


@pytest.mark.parametrize(("per_node", "expected"), [(None, "HOLDS"), (1, "VIOLATED")])
def test_periodic_messages_do_not_starve_a_client_that_retries(
    per_node: int | None, expected: str
) -> None:
    requests = Requests(nodes=NODES[2:], commands=("get",), per_node=per_node)
    is_served = temporal(Kind.EVENTUALLY, lambda nodes: nodes[2] == "done", Subject.NODES)

    assert verdict(after_gst(with_chatter("idle", requests=requests), is_served)) == expected


@pytest.mark.parametrize("name", ["store", NodeId("store")], ids=["str", "NodeId"])
def test_a_limited_workload_is_unfair_whatever_the_type_of_a_name(name: Any) -> None:
    protocol = Served((to("idle"),))
    object.__setattr__(protocol, "nodes", (name,))
    model = model_of(protocol, requests=Requests(nodes=(name,), commands=("get",), per_node=2))

    assert verdict(after_gst(model, DONE)) == "VIOLATED"


@pytest.mark.parametrize(
    "changes",
    [
        {"faults": Faults(crashes=1)},
        {"network": Network(lossy=True, drops=1)},
        {"requests": Requests(nodes=(N1,), commands=("get",), per_node=2)},
    ],
    ids=["faults", "losses", "requests"],
)
def test_a_budget_that_exists_only_after_gst_is_rejected(changes: dict[str, Any]) -> None:
    unlimited = Requests(nodes=(N1,), commands=("get",), per_node=None)
    model = model_of(Served((to("done"),)), requests=unlimited)

    with pytest.raises(ModelError, match=r"budgets .* continue at GST"):
        check(after_gst(model, DONE, **changes))
