"""A trace says truthfully whether a message is lost, delivered or still in flight."""

from collections.abc import Hashable
from dataclasses import dataclass, replace

import pytest

from paxiom import (
    Delivery,
    Faults,
    Model,
    Network,
    NodeId,
    Protocol,
    Round,
    Run,
    Send,
    Step,
    UnboundedRounds,
    after_gst,
    check,
)
from paxiom.model_check.base.json_values import short
from paxiom.model_check.traces.export.mermaid import to_mermaid
from paxiom.model_check.traces.format import TraceDocument
from paxiom.model_check.traces.messages import messages_of
from paxiom.spec.property import Kind
from support.models.from_functions import N1, N2, N3, invariant, model_of
from support.models.transition_tables import Automata, temporal, to

NEVER = temporal(Kind.EVENTUALLY, lambda _: False)
BROKEN = ((N1, N2),)
NETWORKS = [
    Network(),
    Network(senders=False),
    Network(delivery=Delivery.FIFO, lossy=True),
    Network(delivery=Delivery.DUPLICATING),
]
TELLS = Automata(
    (to("ready"), to("idle"), to("idle")),
    on_timer={"ready": to("told", n2="news", n3="news")},
    on_message={("idle", "news"): to("informed")},
)


def fates(trace: TraceDocument | None) -> list[str]:
    assert trace
    return [f"{short(each.body)} to {each.to}: {each.fate}" for each in messages_of(trace)[0]]


def lasso(model: Model) -> TraceDocument:
    trace = check(model, reference=True).trace
    assert trace
    assert trace.cycle
    return trace


@pytest.mark.parametrize("network", NETWORKS)
@pytest.mark.parametrize("is_broken_before", [False, True])
@pytest.mark.parametrize("is_broken_after", [False, True])
@pytest.mark.parametrize("is_sent_before", [False, True])
def test_a_link_loses_what_is_sent_while_it_is_broken(
    network: Network, *, is_broken_before: bool, is_broken_after: bool, is_sent_before: bool
) -> None:
    before = replace(network, partitioned=BROKEN if is_broken_before else ())
    after = after_gst(model_of(TELLS, network=network)).after_gst
    assert after
    later = replace(after.network, partitioned=BROKEN if is_broken_after else ())
    run = Run(after_gst(model_of(TELLS, network=before), network=later))
    if is_sent_before:
        run.fire(N1, "timer")
        run.stabilize()
    else:
        run.stabilize()
        run.fire(N1, "timer")
    is_lost = is_broken_before if is_sent_before else is_broken_after

    assert fates(run.trace) == [
        f"news to n2: {'lost' if is_lost else 'in flight'}",
        "news to n3: in flight",
    ]
    assert [each.to for each in run.in_flight] == ([N3] if is_lost else [N2, N3])


@pytest.mark.parametrize("network", NETWORKS)
def test_a_message_is_lost_at_gst_even_if_an_equal_one_follows(network: Network) -> None:
    protocol = replace(TELLS, initial=(to("ready"), to("idle"), to("idle", n2="news")))
    run = Run(after_gst(model_of(protocol, network=network), empty_at_gst=True))
    run.stabilize()

    assert fates(run.trace) == ["news to n2: lost"]
    assert run.in_flight == []
    run.fire(N1, "timer")
    run.deliver(N1, N2)
    assert fates(run.trace) == [
        "news to n2: lost",
        "news to n2: delivered",
        "news to n3: in flight",
    ]
    assert run.trace.steps[-1].source == N1


@pytest.mark.parametrize(
    ("faults", "fault", "fate"),
    [(Faults(crash_stops=1), "crash-stop", "lost"), (Faults(crashes=1), "crash", "in flight")],
)
def test_a_message_waits_only_for_a_node_that_can_restart(
    faults: Faults, fault: str, fate: str
) -> None:
    run = Run(after_gst(model_of(TELLS, faults=faults)))
    run.crash(N2, fault=fault)
    run.stabilize()
    run.fire(N1, "timer")

    assert fates(run.trace) == [f"news to n2: {fate}", "news to n3: in flight"]


ECHO = Automata(
    (to("a", n2="ping", n3="mail"), to("b"), to("deaf")),
    on_message={("b", "ping"): to("b", n1="pong"), ("a", "pong"): to("a", n2="ping")},
)


@pytest.mark.parametrize("senders", [False, True])
@pytest.mark.parametrize("has_gst", [False, True])
def test_a_later_iteration_delivers_a_message_unless_it_waits_forever(
    *, senders: bool, has_gst: bool
) -> None:
    model = model_of(ECHO, network=Network(senders=senders, keeps_ignored=True))
    trace = lasso(after_gst(model, NEVER) if has_gst else replace(model, properties=(NEVER,)))

    assert sorted(fates(trace)) == [
        "mail to n3: in flight",
        "ping to n2: delivered",
        "ping to n2: delivered",
        "pong to n1: delivered",
    ]


@dataclass(frozen=True)
class Ballot:
    """A state, and a message."""

    owner: NodeId
    number: Round


@dataclass(frozen=True)
class Outbid(Protocol[Ballot, Ballot]):
    """n1 and n2 answer each ballot with a higher one, and send a copy to n3, which ignores it."""

    nodes: tuple[NodeId, ...] = (N1, N2, N3)

    def start(self, node: NodeId) -> Step[Ballot]:
        ballot = Ballot(node, Round(int(node == N1)))
        return Step(ballot, [Send(N2, ballot)] if node == N1 else [])

    def receive(self, state: Ballot, source: NodeId, message: Ballot) -> Step[Ballot] | None:
        if state.owner == N3:
            return None
        higher = Ballot(state.owner, Round(message.number + 1))
        return Step(higher, [Send(source, higher), Send(N3, higher)])


def current(state: Ballot) -> int | None:
    return None if state.owner == N3 else state.number


OUTBID = model_of(Outbid(), NEVER, rounds=UnboundedRounds(current=current, max_gap=2))


def ends(trace: TraceDocument) -> set[tuple[Hashable, str]]:
    return {(each.to, each.fate) for each in messages_of(trace)[0]}


def test_a_later_iteration_delivers_a_message_of_a_higher_round() -> None:
    trace = lasso(OUTBID)

    assert trace.cycle
    assert trace.cycle.raises
    assert ends(trace) == {(N1, "delivered"), (N2, "delivered"), (N3, "lost")}


def test_a_later_iteration_may_also_discard_it() -> None:
    trace = lasso(after_gst(replace(OUTBID, properties=()), NEVER))

    assert {fate for node, fate in ends(trace) if node != N3} == {"delivered"}
    assert {fate for node, fate in ends(trace) if node == N3} <= {"discarded", "lost"}


def test_the_text_and_mermaid_show_gst_and_the_fates() -> None:
    chain = Network(partitioned=((N1, N3),))
    model = after_gst(replace(OUTBID, properties=()), NEVER, network=chain)
    report = check(model)
    assert report.trace
    text, diagram = " ".join(str(report).split()), to_mermaid(report.trace).decode()

    assert "to n3 is lost" in text
    assert "stays in flight" not in text
    assert "from here on; broken links:" in text
    assert "p1--xp3: lost" in diagram
    assert "Note over p1,p3: GST" in diagram
    assert "in a later iteration" in diagram
    assert "still in flight" not in diagram


def test_a_message_that_arrives_twice_is_shown_as_sent() -> None:
    protocol = replace(
        TELLS,
        on_message={("idle", "news"): to("informed"), ("informed", "news"): to("bored")},
    )
    model = model_of(protocol, invariant(lambda state: state != "bored"), network=NETWORKS[-1])

    assert "sends news to n" in check(model).text()
