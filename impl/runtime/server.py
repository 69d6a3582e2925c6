"""A replica that serves clients: it batches their requests, and answers or redirects each one.

Like the driver, it does I/O only through ports.
"""

import logging
from collections.abc import Callable, Hashable, Iterable, Iterator
from functools import partial
from typing import Any, NamedTuple

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Apply, Effect, Lead, Reply, Restore
from paxiom.impl.quorum import majority
from paxiom.impl.requests import DONE, Client, ConfChange, Members, Rejection, Request
from paxiom.impl.runtime import driver
from paxiom.impl.runtime.digests import Digest, Digests, DivergedError, PeriodEnd
from paxiom.impl.runtime.disk.journal import Journal
from paxiom.impl.runtime.disk.shared_journal import GroupJournal
from paxiom.impl.runtime.driver import Driver, Ignored, LeaderChanged, MembersChanged
from paxiom.impl.runtime.messages import (
    ConfChangeResponse,
    Diverged,
    NotLeader,
    Ping,
    Probe,
    ProbeReply,
    RolledBack,
    SyncStamp,
)
from paxiom.impl.runtime.peers import Peers
from paxiom.impl.runtime.ports import Clock, Network, Random
from paxiom.impl.runtime.timing import Timing
from paxiom.impl.service import (
    Batch,
    Failure,
    OwnReply,
    Replicated,
    Response,
    Table,
    attempt,
    read_only,
    time_request,
)

log = logging.getLogger("paxiom")

SAMPLE_INTERVAL = 0.1  # seconds between two adjustments of the limit on pending requests
PING_INTERVAL = 0.25  # seconds between two pings
MINUTE = 60.0  # seconds
REPROPOSE_AFTER = 0.5  # seconds after which a client's retry is proposed again
MAX_WAIT = 5.0  # seconds after which a pending request is redirected
INITIAL_PENDING = 16  # the initial limit on pending requests
MAX_PENDING = 10_000  # the largest limit on pending requests
MAX_WAITING_BYTES = 1 << 24
BATCH_BYTES = 1 << 18

Respond = Callable[[Any, Response | NotLeader], object]


class Pending(NamedTuple):
    """A request of ``size`` bytes, proposed at ``time``, whose client waits on ``connection``."""

    connection: Any
    size: int
    time: float


class Server:
    """Runs ``node`` of ``cluster``, whose service has sessions.

    ``respond`` is called with each response and the connection on which the request arrived (None
    after ``disconnect``). ``on_members`` is called with each new configuration, and
    ``on_peer_members`` with the members that a peer reports.
    """

    def __init__(
        self,
        cluster: Replicated,
        node: NodeId,
        timing: Timing,
        *,
        clock: Clock,
        network: Network,
        journal: Journal | GroupJournal,
        random: Random,
        respond: Respond,
        on_members: Callable[[Members], object] = lambda _: None,
        on_peer_members: Callable[[Members], object] = lambda _: None,
    ) -> None:
        """Start the node."""
        self.cluster = cluster
        self.node = node
        self.timing = timing
        self.clock = clock
        self.codec = journal.codec
        self.peers = Peers(network, clock, random, lambda: journal.sequence)
        self.digests = Digests(node, cluster.nodes)
        self.diverged: set[NodeId] = set()  # the peers that have stopped for that reason
        self.respond = respond
        self.on_members = on_members
        self.on_peer_members = on_peer_members
        self.waiting: dict[tuple[Client, int], Pending] = {}
        self.waiting_bytes = 0
        self.unsubmitted: list[tuple[Request, int]] = []  # with their sizes
        self.changes: dict[ConfChange, float] = {}  # when each was first requested
        self.barriers: dict[ConfChange, int] = {}  # the index to commit before each counts as done
        self.name = Client(f"{node}-{random.uniform(0, 1)}")
        self.batches = 0
        self.leader: NodeId | None = None
        self.term = self.applied = self.completed_requests = self.elections_won = (
            self.leader_changes
        ) = 0
        self.max_pending = INITIAL_PENDING
        self.last_sample = (0.0, 0)
        self.last_logged_date = 0.0
        self.driver = Driver(
            cluster,
            node,
            timing,
            clock=clock,
            network=self.peers,
            journal=journal,
            random=random,
            perform=self.perform,
        )
        self.adjust_max_pending()
        self.ping()

    # Requests.

    @property
    def is_full(self) -> bool:
        """Return whether the server is applying backpressure."""
        return len(self.waiting) >= self.max_pending or self.waiting_bytes >= MAX_WAITING_BYTES

    def request(self, request: Request, connection: Any, size: int = 0) -> None:
        """Execute ``request`` at most once, and respond on ``connection``; ``size`` is in bytes."""
        key = (request.client, request.number)
        now = self.clock.now()
        pending = self.waiting.get(key)
        # If this is a retry on a new connection, respond on the old one. Otherwise the request
        # would count as unanswered there forever.
        if pending and pending.connection != connection:
            self.respond(pending.connection, NotLeader(*key, self.leader))
        if pending and now < pending.time + REPROPOSE_AFTER:
            self.waiting[key] = pending._replace(connection=connection)
            return
        self.waiting[key] = Pending(connection, size, now)
        self.waiting_bytes += size - (pending.size if pending else 0)
        if not self.unsubmitted:
            self.clock.call_at(now, self.submit)
        self.unsubmitted.append((request, size))

    def submit(self) -> None:
        """Submit the queued writes in as few log entries as possible, and the reads in batches.

        Session expiry is based on the wall-clock time recorded in the log. The first batch of
        writes carries the time if no time has been logged for a minute, or if this node may have
        just become the leader.
        """
        reads: list[tuple[Request, int]] = []
        writes: list[tuple[Request, int]] = []
        for pair in self.unsubmitted:
            (reads if read_only(pair[0]) else writes).append(pair)
        self.unsubmitted.clear()
        date = self.clock.date()
        if writes and (self.leader != self.node or date > self.last_logged_date + MINUTE):
            self.last_logged_date = date
            writes.insert(0, (time_request(int(date)), 0))
        for batch in (*batches(writes), *batches(reads)):
            self.batches += 1
            self.driver.add(driver.ClientCommand(Request(self.name, self.batches, batch)))

    def change(self, change: ConfChange) -> ConfChangeResponse:
        """Propose a configuration change, if this node leads and does not reject it."""
        if self.leader != self.node:
            return ConfChangeResponse(self.leader, None)
        rejection = self.cluster.rejection(self.driver.state, change) or self.quorum_loss_rejection(
            change
        )
        if rejection == DONE and not self.has_committed_since(change):
            rejection = Rejection("the leader has yet to confirm that it leads", retryable=True)
        if not (rejection and rejection.retryable):
            self.changes.pop(change, None)
            self.barriers.pop(change, None)
        if rejection is None:
            self.driver.add(driver.ClientCommand(change))
        return ConfChangeResponse(self.leader, rejection)

    def has_committed_since(self, change: ConfChange) -> bool:
        """Return whether a new entry was committed after ``change`` seemed done; else propose one.

        Until then, this leader may be deposed, or may lose its configuration in a crash.
        """
        last_index = self.driver.state.server.last_index
        self.changes.setdefault(change, self.clock.now())
        barrier = self.barriers.setdefault(change, last_index + 1)
        if last_index < barrier:
            self.driver.add(driver.ClientCommand(None))
        return self.applied >= barrier

    def quorum_loss_rejection(self, change: ConfChange) -> Rejection | None:
        """Reject a change that would leave the cluster without a live quorum.

        A majority of the new voters must have been heard from since the change was first requested.
        """
        log: Any = self.cluster.log  # a protocol with fixed membership never gets here
        voters = log.members_of(self.driver.state.server).after(change).voters
        now = self.clock.now()
        requested_at = self.changes.setdefault(change, now)
        alive = {
            self.node,
            *(node for node, time in self.peers.last_heard.items() if time > requested_at),
        }
        if majority(tuple(voters)).is_quorum(alive):
            return None
        return Rejection(
            f"the cluster would lose its quorum: its voters would be {', '.join(sorted(voters))}, "
            f"and there is no response from {', '.join(sorted(voters - alive))}",
            retryable=now < requested_at + self.timing.election_timeout[1] + PING_INTERVAL,
        )

    def disconnect(self, connection: Any) -> None:
        """Stop responding on ``connection``; its requests count as pending until they finish."""
        for key in [key for key, waiter in self.waiting.items() if waiter.connection is connection]:
            self.waiting[key] = self.waiting[key]._replace(connection=None)

    @property
    def has_state(self) -> bool:
        """Whether this replica has applied any of the log, and so may serve a stale read.

        Until then it has the initial state, however much the cluster has stored. That is so for a
        node that waits to be added, and for one that has restarted without a snapshot.
        """
        return self.driver.synced_state.applied > 0

    def read_stale(self, operation: Any) -> Any:
        """Serve a stale read from this replica's state; reject an operation that would write."""
        sessions: Any = self.cluster.service
        state = self.driver.synced_state.machine.machine
        after, result = attempt(sessions.service, state, operation)
        if after is state or after == state:
            return result
        return Failure(
            "ValueError", "stale=True is for reads only, but this operation changes the state"
        )

    # Peers and effects.

    def receive(self, source: NodeId, stamped: tuple[SyncStamp, Hashable]) -> None:
        """Queue a peer's message, preserving the order of arrival."""
        stamp, message = stamped
        if not self.peers.admit(source, stamp):
            return
        defer = partial(self.clock.call_at, self.clock.now())
        match message:
            case Digest():
                defer(partial(self.compare, source, message))
            case Diverged():
                self.diverged.add(source)
            case RolledBack():
                defer(partial(self.peers.on_rolled_back, source, message))
            case Probe() | ProbeReply():
                defer(partial(self.driver.on_probe, source, message))
            case Ping(members):
                defer(partial(self.on_peer_members, members))
            case _:
                self.driver.add(driver.Receive(source, message))

    def ping(self) -> None:
        """Ping the other members, and redirect the requests that have waited too long."""
        now = self.clock.now()
        ping = Ping(self.driver.members)
        for node, _ in ping.members:
            if node != self.node:
                self.peers.send(node, ping)
        for key in [key for key, waiter in self.waiting.items() if waiter.time + MAX_WAIT < now]:
            self.complete(NotLeader(*key, self.leader))
        self.changes = {change: at for change, at in self.changes.items() if now < at + MAX_WAIT}
        self.barriers = {
            change: at for change, at in self.barriers.items() if change in self.changes
        }
        self.clock.call_at(now + PING_INTERVAL, self.ping)

    def perform(self, effect: Effect) -> None:
        """Execute an effect of the node."""
        match effect:
            case Apply(index, _, term):
                self.applied = index
                self.term = max(self.term, term)
                self.digests.begin_entry(index)
            case PeriodEnd():
                if digest := self.digests.end_period(effect):
                    self.publish(digest)
            case Restore(index, Table(machine=machine)):
                self.applied = index
                self.digests.restore(machine)
            case OwnReply(Response() as response):
                self.complete(response)
            case Reply(Response() as response):
                self.digests.add(response.value)
                self.complete(response)
            case Ignored(Request(_, _, Batch(requests))):
                for request in requests:
                    self.complete(NotLeader(request.client, request.number, self.leader))
            case MembersChanged(members):
                self.digests.replicas = tuple(dict(members))
                log.info("%s: the members are now %s", self.node, ", ".join(dict(members)))
                self.on_members(members)
            case Lead(term):
                self.term = max(self.term, term)
                self.elections_won += 1
                self.last_logged_date = 0.0
                log.info("%s leads in term %d", self.node, term)
            case LeaderChanged(leader):
                self.on_leader_changed(leader)
            case _:
                pass

    def on_leader_changed(self, leader: NodeId | None) -> None:
        """Record the new leader, and redirect pending requests to it."""
        self.leader = leader
        self.leader_changes += 1
        self.barriers.clear()
        if leader != self.node:
            for client, number in list(self.waiting):
                self.complete(NotLeader(client, number, leader))

    def publish(self, digest: Digest) -> None:
        """Send this replica's digest to the others."""
        self.compare(self.node, digest)
        self.broadcast(digest)

    def compare(self, node: NodeId, digest: Digest) -> None:
        """Record the digest of ``node``. If this replica then has to stop, tell the others why."""
        try:
            self.digests.compare(node, digest)
        except DivergedError:
            self.broadcast(Diverged())
            raise

    def broadcast(self, message: Digest | Diverged) -> None:
        """Send a message to the other replicas."""
        for node in self.digests.replicas:
            if node != self.node:
                self.peers.send(node, message)

    def complete(self, response: Response | NotLeader) -> None:
        """Respond to the client, if it is waiting at this node."""
        self.completed_requests += 1
        if pending := self.waiting.pop((response.client, response.number), None):
            self.waiting_bytes -= pending.size
            self.respond(pending.connection, response)

    def adjust_max_pending(self) -> None:
        """Limit the pending requests to as many as can be applied in a heartbeat interval.

        All pending requests may be applied in one batch, during which the node sends no heartbeats.
        """
        busy = self.driver.busy - self.last_sample[0]
        completed_requests = self.completed_requests - self.last_sample[1]
        self.last_sample = self.driver.busy, self.completed_requests
        if busy > SAMPLE_INTERVAL / 2:
            self.max_pending = max(1, int(self.timing.interval * completed_requests / busy))
        else:
            self.max_pending = min(2 * self.max_pending, MAX_PENDING)
        self.clock.call_at(self.clock.now() + SAMPLE_INTERVAL, self.adjust_max_pending)


def batches(requests: Iterable[tuple[Request, int]]) -> Iterator[Batch]:
    """Group (request, size) pairs into batches of at most BATCH_BYTES.

    A larger request forms a batch of its own.
    """
    batch: list[Request] = []
    total = 0
    for request, size in requests:
        if total and total + size > BATCH_BYTES:
            yield Batch(tuple(batch), total)
            batch = []
            total = 0
        batch.append(request)
        total += size
    if batch:
        yield Batch(tuple(batch), total)
