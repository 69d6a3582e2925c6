"""Each piece of advice on a large search helps a design that is unlike the one it came from."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import NamedTuple

import pytest
from frozendict import frozendict

from paxiom import (
    Delivery,
    Fairness,
    Model,
    Network,
    NodeId,
    Protocol,
    Report,
    Send,
    Step,
    Subject,
    TransitionSystem,
    Verdict,
    action,
    after_gst,
    always,
    broadcast,
    check,
    eventually,
    eventually_always,
    node_ids,
)

DUPLICATING = Network(delivery=Delivery.DUPLICATING)


def states_of(report: Report) -> int:
    assert report.verdict is Verdict.HOLDS, str(report)
    assert report.counts
    return report.counts.states


# --- a duplicating network before GST ----------------------------------------------------------


class Member(NamedTuple):
    """A node, and the nodes that it has heard of."""

    name: NodeId
    known: frozenset[NodeId]


@dataclass(frozen=True)
class Gossip(Protocol[Member, frozenset[NodeId]]):
    """Each node keeps telling the others whom it knows."""

    nodes: tuple[NodeId, ...] = node_ids(3)

    def start(self, node: NodeId) -> Step[Member]:
        return Step(Member(node, frozenset({node})))

    def timers(self, state: Member) -> tuple[str, ...]:
        return ("gossip",)

    def fire(self, state: Member, timer: str) -> Step[Member]:
        return Step(state, broadcast(self.others(state.name), state.known))

    def receive(self, state: Member, source: NodeId, message: frozenset[NodeId]) -> Step[Member]:
        return Step(state._replace(known=state.known | message))


@eventually_always(Subject.NODE)
def knows_all(member: Member) -> bool:
    return len(member.known) == 3


def gossip(network: Network) -> Model:
    before = Model(protocol=Gossip(), properties=(), network=network, timer_budgets={"gossip": 6})
    return after_gst(before, knows_all, empty_at_gst=True)


@pytest.mark.thorough
@pytest.mark.usefixtures("compiled")
def test_a_duplicating_network_ends_a_search_before_gst() -> None:
    unfinished = check(gossip(Network()), max_states=500_000, shortest=True)
    report = check(gossip(Network()), max_states=500_000)

    assert unfinished.verdict is Verdict.INCOMPLETE
    assert report.verdict is Verdict.HOLDS
    assert "also duplicates messages" in dict(report.overview)["searched"]
    assert check(gossip(DUPLICATING), max_states=100_000).verdict is Verdict.HOLDS


class Sleeps(Protocol[tuple[str, int], str]):
    """n1 sends two equal reminders, and then wakes n2. The bug: n2 counts both reminders."""

    nodes = node_ids(2)

    def start(self, node: NodeId) -> Step[tuple[str, int]]:
        return Step(("remind" if node == "n1" else "asleep", 0))

    def timers(self, state: tuple[str, int]) -> tuple[str, ...]:
        phase, _ = state
        return (phase,) if phase in ("remind", "wake") else ()

    def fire(self, state: tuple[str, int], timer: str) -> Step[tuple[str, int]]:
        if timer == "wake":
            return Step(("awake", 0))
        return Step(("done", 0), [Send(self.nodes[1], text) for text in ("pay", "pay", "call")])

    def receive(
        self, state: tuple[str, int], source: NodeId, message: str
    ) -> Step[tuple[str, int]] | None:
        phase, paid = state
        if message == "call":
            return Step(("wake", 0))
        return Step((phase, paid + 1)) if phase == "awake" else None


@pytest.mark.parametrize(
    ("delivery", "is_found"), [(Delivery.ONCE, True), (Delivery.DUPLICATING, False)]
)
def test_duplicates_hide_a_bug_that_needs_two_equal_messages_to_wait(
    delivery: Delivery, *, is_found: bool
) -> None:
    counts_once = always(Subject.NODE)(lambda state: state[1] <= 1)
    network = Network(delivery=delivery, keeps_ignored=True)
    before = Model(protocol=Sleeps(), properties=(), network=network, timer_budgets={"remind": 0})

    assert bool(check(after_gst(before, counts_once, empty_at_gst=True)).violated) is is_found


# --- clients of a store ------------------------------------------------------------------------


@dataclass(frozen=True)
class Jobs:
    """The state of a broker. Each waiting job has a number, or else a place in a queue."""

    numbers: frozendict[str, int] = frozendict()
    queue: tuple[str, ...] = ()
    last: int = 0
    attempts: frozendict[str, int] = frozendict()
    running: frozenset[str] = frozenset()


@dataclass(frozen=True)
class Broker(TransitionSystem[Jobs]):
    """Runs the oldest job first. A job that fails is submitted once more."""

    clients: tuple[str, ...]
    has_queue: bool

    def initial(self) -> Iterator[Jobs]:
        yield Jobs(attempts=frozendict.fromkeys(self.clients, 0))

    @action(client=lambda self: self.clients)
    def submit(self, state: Jobs, client: str) -> Iterator[Jobs]:
        is_busy = client in (*state.numbers, *state.queue, *state.running)
        if is_busy or state.attempts[client] == 2:
            return
        state = replace(state, attempts=state.attempts.set(client, state.attempts[client] + 1))
        if self.has_queue:
            yield replace(state, queue=(*state.queue, client))
        else:
            yield replace(state, numbers=state.numbers.set(client, state.last), last=state.last + 1)

    @action(client=lambda self: self.clients)
    def cancel(self, state: Jobs, client: str) -> Iterator[Jobs]:
        numbers = frozendict({name: n for name, n in state.numbers.items() if name != client})
        queue = tuple(name for name in state.queue if name != client)
        yield replace(state, numbers=numbers, queue=queue, running=state.running - {client})

    @action
    def run(self, state: Jobs) -> Iterator[Jobs]:
        oldest = state.queue[:1] or sorted(state.numbers, key=state.numbers.__getitem__)[:1]
        if oldest and not state.running:
            (after,) = self.cancel(state, oldest[0])
            yield replace(after, running=frozenset(oldest))


def broker(clients: int, *, has_queue: bool) -> Report:
    one_at_a_time = always(lambda state: len(state.running) <= 1)
    system = Broker(tuple("abcd"[:clients]), has_queue)
    return check(Model(protocol=system, properties=(one_at_a_time,)), workers=1)


@pytest.mark.thorough
def test_a_queue_and_two_clients_give_fewer_states() -> None:
    with_numbers = states_of(broker(3, has_queue=False))

    assert 2 * states_of(broker(3, has_queue=True)) < with_numbers
    assert 10 * states_of(broker(2, has_queue=False)) < with_numbers


class Record(NamedTuple):
    """A record, on whose version an editor's write depends, and which a monitor keeps touching."""

    editor: str = "idle"  # then "current" or "stale" once it has read, and at last "done"
    touches: int = 0


@dataclass(frozen=True)
class Editing(TransitionSystem[Record]):
    """An editor retries its conditional write until that succeeds."""

    limit: int | None

    def initial(self) -> Iterator[Record]:
        yield Record()

    @action
    def touch(self, state: Record) -> Iterator[Record]:
        editor = "stale" if state.editor == "current" else state.editor
        if self.limit is None:
            yield Record(editor)
        elif state.touches < self.limit:
            yield Record(editor, state.touches + 1)

    @action(fairness=Fairness.STRONG)
    def edit(self, state: Record) -> Iterator[Record]:
        following = {"idle": "current", "stale": "idle", "current": "done", "done": "done"}
        yield state._replace(editor=following[state.editor])


@pytest.mark.parametrize(("limit", "verdict"), [(None, Verdict.VIOLATED), (3, Verdict.HOLDS)])
def test_a_client_that_writes_forever_needs_a_limit(limit: int | None, verdict: Verdict) -> None:
    is_saved = eventually(lambda state: state.editor == "done")

    assert check(Model(protocol=Editing(limit), properties=(is_saved,))).verdict is verdict
