"""A server responds to its clients, or redirects them."""

from dataclasses import dataclass, field
from random import Random
from typing import Any

import pytest

from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.protocol import SNAPSHOT, Step
from paxiom.impl.raft import AppendEntries, AppendEntriesResponse, RequestVoteResponse
from paxiom.impl.raft.pre_vote import PreVote, RequestPreVote
from paxiom.impl.raft.reads import ReadIndex, ReadIndexResponse
from paxiom.impl.raft.transfer import TimeoutNow
from paxiom.impl.requests import DONE, Client, ConfChange, Request
from paxiom.impl.runtime.deploy.presets import cluster
from paxiom.impl.runtime.disk.journal import Journal
from paxiom.impl.runtime.driver import ClientCommand
from paxiom.impl.runtime.messages import NotLeader, Ping, Probe, ProbeReply, RolledBack, SyncStamp
from paxiom.impl.runtime.peers import RolledBackError
from paxiom.impl.runtime.server import BATCH_BYTES, INITIAL_PENDING, MAX_WAIT, Server
from paxiom.impl.service import Failure, Open, Response, Service
from paxiom.impl.services.kv import Cas, Get, KeyValueStore, Put
from support.cluster.fake_world import FakeWorld

N1, N2, N3 = node_ids(3)
STRANGER = Client("stranger")
STAMP = SyncStamp(boot=1, recovered=0, synced=0)


@dataclass
class OneServer:
    """A server with a fast disk; ``answers`` holds its responses to clients."""

    nodes: int = 1
    service: Service = field(default_factory=KeyValueStore)
    world: FakeWorld = field(default_factory=FakeWorld)
    answers: list[Any] = field(default_factory=list)

    def __post_init__(self) -> None:
        running = cluster(self.service, "test", node_ids(self.nodes))
        random = Random(1)  # noqa: S311 - it shall not be random
        self.server = Server(
            running.replicated,
            N1,
            running.timing,
            clock=self.world,
            network=self.world,
            journal=Journal(self.world, running.codec, random),
            random=random,
            respond=lambda connection, answer: self.answers.append((connection, answer)),
        )

    def advance(self, seconds: float = 0) -> None:
        """Advance the clock, and complete all pending writes."""
        self.world.advance(seconds)
        while self.world.writes:
            self.world.sync()
            self.world.advance(0)

    def receive(self, source: NodeId, message: Any, stamp: SyncStamp = STAMP) -> None:
        """Deliver a message of a peer."""
        self.server.receive(source, (stamp, message))

    def sent(self, to: NodeId) -> list[Any]:
        """Return what was sent to a peer since the last time, except pings."""
        told = self.world.take_outputs()
        return [each for node, (_, each) in told if node == to and not isinstance(each, Ping)]

    def ask(self, client: Client, number: int, operation: Any) -> Any:
        """Send a request, and return the response."""
        self.server.request(Request(client, number, operation), "line")
        self.advance()
        ((connection, answer),) = self.answers
        self.answers.clear()
        assert connection == "line"
        return answer


def leader(nodes: int = 1, one: OneServer | None = None) -> OneServer:
    """Return a server that leads."""
    one = one or OneServer(nodes)
    one.advance()
    one.advance(2)
    for kind in (PreVote, RequestVoteResponse):
        for node in node_ids(nodes)[1:]:
            one.receive(node, kind(one.server.driver.state.server.term, granted=True))
        one.advance()
    assert one.server.leader == N1
    return one


def test_a_request_is_answered_once_it_is_applied() -> None:
    one = leader()
    name = one.ask(STRANGER, 1, Open()).value
    assert one.ask(name, 1, Put("x", "1")) == Response(name, 1, None)
    assert one.ask(name, 1, Cas("x", "1", "2")) == Response(name, 1, None), "the answer is repeated"
    assert one.ask(name, 2, Get("x")) == Response(name, 2, "1")
    assert one.server.read_stale(Get("x")) == "1"


def test_reads_need_no_log_entry_and_no_disk_write() -> None:
    one = leader()
    name = one.ask(STRANGER, 1, Open()).value
    one.ask(name, 1, Put("x", "1"))
    applied, content = one.server.applied, one.world.content
    assert one.ask(name, 2, Get("x")) == Response(name, 2, "1")
    assert (one.server.applied, one.world.content) == (applied, content)


def test_a_follower_serves_reads_once_it_has_a_read_index() -> None:
    """If the response to an earlier request is lost, the follower asks again."""
    one = OneServer(3)
    one.advance()
    one.receive(N2, AppendEntries(9, 0, 0, (), 0))
    one.advance()
    for number in (1, 2):
        one.server.request(Request(STRANGER, number, Get("x")), number)
        one.advance()
    first, second = (each for each in one.sent(N2) if isinstance(each, ReadIndex))
    assert one.answers == []
    one.receive(N2, ReadIndexResponse(9, second.read, index=0))
    one.advance()
    assert [connection for connection, _ in one.answers] == [2]
    assert first in one.sent(N2)
    one.receive(N2, ReadIndexResponse(9, first.read, index=0))
    one.advance()
    assert [connection for connection, _ in one.answers] == [2, 1]


def test_requests_of_one_batch_are_one_entry() -> None:
    one = leader()
    applied = one.server.applied
    for number in range(10):
        one.server.request(Request(STRANGER, number, Open()), number)
    one.advance()
    assert sorted(connection for connection, _ in one.answers) == list(range(10))
    assert one.server.applied == applied + 1


def test_a_new_leader_writes_the_time() -> None:
    """Otherwise the first sessions would expire as soon as another leader writes the time."""
    one = leader()
    one.ask(STRANGER, 1, Open())
    assert one.server.driver.state.machine.time == int(one.world.date())


def test_the_first_session_does_not_expire_at_once() -> None:
    """Its client asks too early, and again before the new leader has written the time."""
    one = OneServer()
    one.advance()
    one.ask(STRANGER, 1, Open())
    one.world.advance(2)
    assert one.server.leader is None
    one.server.request(Request(STRANGER, 1, Open()), "line")
    one.advance()
    ((_, answer),) = one.answers
    one.answers.clear()
    one.advance(100)
    assert one.ask(answer.value, 1, Put("x", "1")) == Response(answer.value, 1, None)


def test_without_a_leader_the_client_is_redirected() -> None:
    assert OneServer().ask(STRANGER, 1, Open()) == NotLeader(STRANGER, 1, None)


def test_a_deposed_leader_redirects_its_pending_requests() -> None:
    one = leader(3)
    one.server.request(Request(STRANGER, 7, Open()), "line")
    one.advance()
    assert not one.answers, "no other node has the entry"
    one.receive(N2, AppendEntries(9, 0, 0, (), 0))
    one.advance()
    assert one.answers == [("line", NotLeader(STRANGER, 7, N2))]


def test_nothing_is_sent_on_a_closed_connection() -> None:
    one = leader()
    one.server.request(Request(STRANGER, 1, Open()), "closed")
    one.server.disconnect("closed")
    one.advance()
    assert [connection for connection, _ in one.answers] == [None]


@dataclass
class Slow:
    """A service that takes a fifth of a second for each operation."""

    world: FakeWorld
    initial: int = 0

    def apply(self, state: int, operation: int) -> tuple[int, int]:
        self.world.time += 0.2
        return state + operation, state


def test_a_slow_service_holds_back_requests() -> None:
    """Only as many requests may wait as it can apply between two heartbeats: here, one."""
    world = FakeWorld()
    one = leader(one=OneServer(service=Slow(world), world=world))
    name = one.ask(STRANGER, 1, Open()).value
    one.advance(9)
    assert one.server.max_pending > 100 * INITIAL_PENDING, "nothing was slow so far"
    for number in range(1, 11):
        one.ask(name, number, 1)
    one.advance()
    assert one.server.max_pending == 1
    one.server.request(Request(name, 11, 1), "line")
    assert one.server.is_full


def test_a_stale_call_that_would_write_is_rejected() -> None:
    assert isinstance(leader().server.read_stale(Put("x", "1")), Failure)


def test_large_requests_fill_the_server() -> None:
    one = leader(3)
    one.advance(0.5)
    for number in range(16):
        assert not one.server.is_full
        one.server.request(Request(STRANGER, number, Open()), "line", 1 << 20)
    assert one.server.is_full
    one.server.disconnect("line")
    assert one.server.is_full, "or a client could send, reconnect, and send again"
    one.advance(MAX_WAIT + 1)
    assert not one.server.is_full


def test_a_flood_of_one_request_is_proposed_once() -> None:
    one = leader(3)
    for _ in range(10):
        one.server.request(Request(STRANGER, 1, Open()), "line")
        one.advance()
    assert one.server.driver.state.server.last_index == 2, "the no-op, and the request"


# --- flow control ---------------------------------------------------------------------------------


def leader_with_unacknowledged_entry() -> tuple[OneServer, AppendEntries]:
    """Return a leader, and the message with its no-op that it has sent to n2."""
    one = leader(3)
    (append,) = (each for each in one.sent(N2) if isinstance(each, AppendEntries))
    assert append.entries
    return one, append


def test_entries_are_resent_only_when_a_probe_shows_their_loss() -> None:
    one, append = leader_with_unacknowledged_entry()
    one.advance(0.5)
    (probe,) = set(one.sent(N2))
    assert isinstance(probe, Probe)
    one.receive(N2, ProbeReply(probe.number))
    one.advance()
    assert one.sent(N2) == [append]


def test_acknowledged_entries_are_not_resent() -> None:
    one, append = leader_with_unacknowledged_entry()
    one.advance(0.5)
    (probe,) = set(one.sent(N2))
    one.receive(N2, AppendEntriesResponse(append.term, success=True, index=1))
    one.receive(N2, ProbeReply(probe.number))
    one.advance(0.2)
    assert {each.entries for each in one.sent(N2)} == {()}


def test_a_follower_replies_to_a_probe_after_its_write() -> None:
    one, (_, append) = OneServer(3), leader_with_unacknowledged_entry()
    one.advance()
    one.receive(N2, append)
    one.receive(N2, Probe(7))
    one.world.advance(0)
    assert one.sent(N2) == []
    one.advance()
    assert one.sent(N2) == [
        AppendEntriesResponse(append.term, success=True, index=1),
        ProbeReply(7),
    ]


def test_a_message_carries_a_bounded_number_of_bytes() -> None:
    one, append = leader_with_unacknowledged_entry()
    for number in range(6):
        one.server.request(Request(STRANGER, number, Open()), "line", BATCH_BYTES // 2)
    one.advance()
    one.receive(N2, AppendEntriesResponse(append.term, success=True, index=1))
    one.advance()
    assert [len(each.entries) for each in one.sent(N2)] == [1]
    assert one.server.driver.state.server.last_index == 4, "the no-op, and three pairs"


def test_a_snapshot_leaves_few_large_entries_in_the_log() -> None:
    one = leader()
    for number in range(20):
        one.server.request(Request(STRANGER, number, Open()), "line", 1 << 20)
        one.advance()
    driver = one.server.driver
    compacted = driver.protocol.fire(driver.state, SNAPSHOT)
    assert isinstance(compacted, Step)
    log = compacted.state.server.log
    assert len(log) - log.last_included_index == 4


# --- peers that have lost data --------------------------------------------------------------------


def test_a_peer_that_restarts_with_fewer_records_is_ignored_and_accused() -> None:
    one = OneServer(3)
    one.advance()
    one.receive(N2, Ping(()), SyncStamp(boot=1, recovered=0, synced=5))
    one.receive(N2, AppendEntries(9, 0, 0, (), 0), SyncStamp(boot=2, recovered=4, synced=99))
    one.advance()
    assert (one.server.leader, one.sent(N2)) == (None, [RolledBack(2)])
    assert one.server.peers.rolled_back == {N2}

    one.receive(N2, AppendEntries(9, 0, 0, (), 0), SyncStamp(boot=3, recovered=5, synced=5))
    one.advance()
    assert (one.server.leader, one.server.peers.rolled_back) == (N2, set())


def test_only_the_accused_start_of_a_node_stops() -> None:
    one = OneServer(3)
    one.receive(N2, RolledBack(one.server.peers.boot + 1))
    one.advance()
    one.receive(N2, RolledBack(one.server.peers.boot))
    with pytest.raises(RolledBackError):
        one.advance()


# --- membership -----------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("change", "is_safe"),
    [
        (ConfChange(remove=frozenset({N3})), True),
        (ConfChange(learners=frozenset({NodeId("n4")})), True),
        (ConfChange(remove=frozenset({N2})), False),
        (ConfChange(remove=frozenset({N1})), False),
        (ConfChange(add=frozenset({NodeId("n4")})), False),
        (ConfChange(add=frozenset({NodeId("n4")}), remove=frozenset({N2})), False),
    ],
)
def test_a_change_needs_a_live_majority_of_the_new_voters(
    change: ConfChange, *, is_safe: bool
) -> None:
    """n3 has died just before the request, and n4 has never run."""
    one, append = leader_with_unacknowledged_entry()
    rejection = None
    for _ in range(30):
        one.receive(N2, AppendEntriesResponse(append.term, success=True, index=1))
        one.advance(0.1)
        rejection = one.server.change(change).rejection
        if not (rejection and rejection.retryable):
            break
    assert (rejection is None) is is_safe
    assert is_safe or (rejection and "would lose its quorum" in rejection.reason)


@pytest.mark.parametrize(
    ("nodes", "change"),
    [
        (1, ConfChange(learners=frozenset({N2}))),
        (1, ConfChange(add=frozenset({N2}))),
        (3, ConfChange(remove=frozenset({N3}))),
    ],
)
def test_a_change_is_not_done_until_the_leader_has_synced_it(
    nodes: int, change: ConfChange
) -> None:
    """The leader counts itself in the quorum, so a crash could still undo the change."""
    one = leader(nodes)
    term = one.server.term
    one.receive(N2, AppendEntriesResponse(term, success=True, index=1))
    one.advance()
    one.server.driver.add(ClientCommand(change))
    one.receive(N2, AppendEntriesResponse(term, success=True, index=2))
    one.world.advance(0)

    assert one.server.driver.state.server.commit == 2
    rejection = one.server.change(change).rejection
    assert rejection
    assert rejection.retryable
    one.receive(N2, AppendEntriesResponse(term, success=True, index=3))
    one.world.advance(0)
    assert one.server.change(change).rejection != DONE
    one.advance()
    assert one.server.change(change).rejection == DONE


@pytest.mark.parametrize(
    "change", [ConfChange(add=frozenset({N3})), ConfChange(remove=frozenset({NodeId("n4")}))]
)
def test_a_leader_that_reaches_no_quorum_reports_no_change_as_done(change: ConfChange) -> None:
    """Its successor may have made the opposite change."""
    one = leader(3)
    one.receive(N2, AppendEntriesResponse(one.server.term, success=True, index=1))
    for _ in range(3):
        one.advance(0.01)
        assert one.server.change(change).rejection != DONE

    one.receive(N2, AppendEntriesResponse(one.server.term, success=True, index=2))
    one.advance()

    assert one.server.change(change).rejection == DONE
    assert one.server.change(change).rejection != DONE, "the next call needs its own confirmation"


def test_a_stale_read_shows_no_write_that_a_crash_could_undo() -> None:
    one = leader()
    name = one.ask(STRANGER, 1, Open()).value
    one.server.request(Request(name, 1, Put("x", "1")), "line")
    one.world.advance(0)

    assert one.server.read_stale(Get("x")) is None
    one.advance()
    assert one.server.read_stale(Get("x")) == "1"


def follower_with_a_full_disk() -> OneServer:
    one = OneServer(3)
    one.advance()
    one.world.has_free_space = False
    one.server.driver.on_disk_full()
    one.receive(N2, AppendEntries(9, 0, 0, (), 0))
    one.advance()
    assert one.server.leader == N2
    return one


def test_a_follower_with_a_full_disk_votes_once_its_leader_is_silent() -> None:
    one = follower_with_a_full_disk()
    one.advance(5)

    one.receive(N3, RequestPreVote(9, 0, 0))
    one.advance()

    assert one.sent(N3) == [PreVote(9, granted=True)], "and it has not campaigned"


def test_a_transferee_with_a_full_disk_does_not_lead() -> None:
    one = follower_with_a_full_disk()
    one.receive(N2, TimeoutNow(9))
    one.receive(N2, RequestVoteResponse(10, granted=True))
    one.advance()

    assert one.server.leader is None
