"""A simulated cluster, its clients, and the faults that can be injected.

The model checker covers a protocol's handlers, but not the runtime around them, with its timers,
write-ahead log and clients. The simulator runs that real code in one thread, on the simulated time
of world.py, so that a seed repeats a failure exactly::

    simulator = Simulator(presets.cluster(KeyValueStore(), "kv", node_ids(3)), seed=1)
    simulator.wait_for_leaders()                      # n2 is elected
    simulator.call_and_wait(Put("k", "1"))
    simulator.inject("power cut", simulator.leader)
    simulator.call_and_wait(Get("k"))                 # n3 is elected, and the result is "1"
    simulator.recorder.require_linearizable()

A *machine* has a disk, which outlasts the *process* of its node. That process runs one *server* for
each consensus *group*, and there are several groups only if the keys are sharded. To *heal* a
machine is to end its faults, and to start its node if that is down.

Read :class:`Simulator`, then :class:`Machine` and ``FAULTS``. schedules.py and stateful.py choose
the calls and the faults.
"""

from collections.abc import Callable, Hashable
from copy import copy
from dataclasses import dataclass
from functools import partial
from math import exp, log
from random import Random
from typing import Any

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Effect, Lead
from paxiom.impl.runtime.cluster import LIFETIME, Cluster
from paxiom.impl.runtime.disk.journal import DamagedJournalError, Journal
from paxiom.impl.runtime.disk.shared_journal import GroupJournal, journals_of
from paxiom.impl.runtime.groups import group_of
from paxiom.impl.runtime.peers import RolledBackError
from paxiom.impl.runtime.server import Server
from paxiom.impl.vr import Recovering, ViewstampedReplication
from paxiom.model_check.simulator.clients import SimulatedClient, SimulatedConnection
from paxiom.model_check.simulator.recorder import Recorder
from paxiom.model_check.simulator.short_logs import ShortJournal, with_short_log
from paxiom.model_check.simulator.world import Action, Process, SimulatedDisk, SlowLink, World

DELAY = (0.0002, 0.005)  # the range of the mean latency of a message, in seconds
SYNC = (0.001, 0.03)  # the range of the mean duration of a write, in seconds
STEP = 0.1  # seconds between two checks of a condition
LOSS_RATE = 0.01  # the probability that a message is lost
DISTURBED_LOSS_RATE = 0.3  # the same, while the network is disturbed
DISTURBED_SLOWDOWN = 10  # the factor by which a disturbance raises the latency
DRIFT = 0.02  # the largest clock drift, as a fraction
SKEW = 7_200  # the largest clock skew, in seconds
# The ranges of a slow link's bandwidth (bytes per second) and latency (seconds).
BANDWIDTH = (5e3, 1e6)
LATENCY = (0.01, 0.7)
TAIL_BITS = 256  # the end of the write-ahead log, where bits are flipped more often
TIMEOUT = 5.0  # seconds that a call may take


@dataclass(frozen=True, slots=True)
class Election:
    """A node has become the leader."""

    time: float
    node: NodeId
    term: int
    group: int


@dataclass(frozen=True, slots=True)
class Tampering:
    """A disk has been corrupted, or restored from an old copy."""

    intact: bytes  # its original content
    expected: type[Exception]  # the error with which the node should stop
    restored: int | None  # after a rollback, the old disk's sequence number


def _respond(connection: Any, response: Hashable) -> None:
    if connection:
        connection.respond(response)


class Machine:
    """A machine with a disk. While its node is up, it runs one server per consensus group."""

    servers: list[Server]

    def __init__(self, simulator: Simulator, name: NodeId) -> None:
        self.simulator = simulator
        self.name = name
        self.random = simulator.world.random
        self.disk = SimulatedDisk(simulator.world, simulator.sync)
        self.process: Process | None = None
        self.connections: list[SimulatedConnection] = []
        self.tampering: Tampering | None = None
        # The latest synced sequence number that each peer has reported, by peer and group.
        self.peer_sequences: dict[tuple[NodeId, int], int] = {}
        self.start()

    def start(self) -> None:
        """Start the node, unless it is already running."""
        if not self.process:
            rate = self.random.uniform(1 - DRIFT, 1 + DRIFT)
            ahead = self.random.uniform(0, 1_000)
            self.process = Process(self.simulator.world, ahead, rate, self.end)
            self.disk.process = self.process
            self.peer_sequences = {}
            self.process.do(self.boot)

    def boot(self) -> None:
        """Recover the node from its disk."""
        assert self.process
        cluster = self.simulator.cluster
        self.journal = ShortJournal(self.disk, cluster.codec, self.random)
        journals = journals_of(self.journal, self.process, cluster.groups)
        self.servers = [self.serve(group, journal) for group, journal in enumerate(journals)]

    def serve(self, group: int, journal: Journal | GroupJournal) -> Server:
        """Create the node's server for one consensus group."""
        assert self.process
        cluster = self.simulator.cluster
        server = self.simulator.server(
            cluster.replicated,
            self.name,
            cluster.timing,
            clock=self.process,
            network=SimulatedNetwork(self, group),
            journal=journal,
            random=self.random,
            respond=_respond,
        )
        server.driver.perform = partial(self.perform, group, server.driver.perform)
        return server

    def end(self, error: Exception) -> None:
        """Record that the node has stopped with an error."""
        self.cut_power()
        expected = (OSError, self.tampering.expected) if self.tampering else OSError
        if not isinstance(error, expected):
            self.simulator.failures.append((self.name, error))

    def read(self, content: bytes) -> Journal:
        """Return the write-ahead log that the node would recover from ``content``."""
        disk = copy(self.disk)
        disk.content = content
        return ShortJournal(disk, self.simulator.cluster.codec, Random(0))  # noqa: S311 - unused

    def do(self, action: Callable[[Server], object], group: int = 0) -> None:
        """Run ``action`` on the node's server, if the node is up."""
        if self.process:
            self.process.do(partial(action, self.servers[group]))

    def perform(self, group: int, perform: Callable[[Effect], object], effect: Effect) -> None:
        """Execute an effect, and record elections."""
        if isinstance(effect, Lead):
            election = Election(self.simulator.world.now, self.name, effect.term, group)
            self.simulator.elections.append(election)
        perform(effect)

    def send(self, to: NodeId, message: Any, group: int) -> None:
        """Send a message to another node."""
        restored = self.tampering.restored if self.tampering else None
        arrive = partial(self.deliver, to, message, group, restored)
        self.simulator.transmit(self.name, to, message, arrive)

    def deliver(self, to: NodeId, message: Any, group: int, restored: int | None) -> None:
        """Pass a message to a peer.

        If this node's disk was rolled back, the message is dropped unless the peer can detect the
        rollback; see :meth:`restore_disk`.
        """
        peer = self.simulator.machines[to]

        def receive(server: Server) -> None:
            synced = peer.peer_sequences.get((self.name, group), 0)
            if restored is None:
                stamp, _ = message
                peer.peer_sequences[self.name, group] = max(synced, stamp.synced)
            if restored is None or restored < synced:
                server.receive(self.name, message)

        peer.do(receive, group)

    # Faults.

    def cut_power(self) -> None:
        """Crash the node, losing unsynced writes."""
        if self.process:
            self.process.is_alive = False
            self.process = None
            self.disk.cut_power()
            self.reset_connections()

    def reset_connections(self) -> None:
        """Close the connections of all clients."""
        while self.connections:
            self.connections.pop().close()

    def flip_bit(self, bit: int | None = None) -> None:
        """Restart with one bit of the write-ahead log flipped: the node must refuse to start.

        A negative ``bit`` counts from the end of the last complete record. By default the bit is
        chosen at random: half of the time from the last ``TAIL_BITS``, otherwise from all.
        """
        self.cut_power()
        self.repair_disk()
        if bits := 8 * self.read(self.disk.content).size:
            if bit is None:
                bit = -self.random.randint(1, self.random.choice([bits, TAIL_BITS]))
            content = bytearray(self.disk.content)
            byte, shift = divmod(bit % bits, 8)
            content[byte] ^= 1 << shift
            self.restart_with(bytes(content), DamagedJournalError)
            if self.process:
                error = AssertionError("the node started with a corrupt write-ahead log")
                self.simulator.failures.append((self.name, error))

    def restore_disk(self, content: bytes | None = None) -> None:
        """Restart from an old copy of the disk (by default, a random one).

        This is outside the fault model of the protocols, so the peers must stop the node. Only a
        peer that saw the newer data and has not restarted can detect the rollback. The node must
        contact such a peer before it joins a quorum, so the simulator delivers its messages only to
        those peers. If there are none, the fault is a plain power cut.
        """
        self.cut_power()
        self.repair_disk()
        if content is None:
            content = self.random.choice(self.disk.versions or [b""])
        sequence = self.read(content).sequence
        peers = [machine for machine in self.simulator.machines.values() if machine.process]
        if any(peer.peer_sequences.get((self.name, 0), 0) > sequence for peer in peers):
            self.restart_with(content, RolledBackError, restored=sequence)

    def restart_with(
        self, content: bytes, expected: type[Exception], restored: int | None = None
    ) -> None:
        """Start the node with ``content`` on its disk; it should fail with ``expected``."""
        self.tampering = Tampering(self.disk.content, expected, restored)
        self.disk.overwrite(content)
        self.start()

    def repair_disk(self) -> None:
        """If the disk was corrupted or rolled back, stop the node and restore its content."""
        if self.tampering:
            self.cut_power()
            self.disk.overwrite(self.tampering.intact)
            self.tampering = None

    def restart_after_snapshot(self) -> None:
        """Take a snapshot at the next write, and restart as soon as it is on disk."""

        def restart() -> None:
            self.disk.replaced = None
            self.cut_power()
            self.repair_disk()
            self.start()

        if self.process:
            self.journal.limit = 0
            self.disk.replaced = restart

    def slow_links(self) -> None:
        """Limit the bandwidth and raise the latency, to and from all nodes and clients."""
        self.simulator.slow_links_of(self.name)

    def expire_sessions(self) -> None:
        """Advance all wall clocks by more than a session's lifetime, and reset the connections."""
        self.simulator.world.epoch += LIFETIME + 2 * SKEW
        self.reset_connections()

    def pause(self) -> None:
        """Suspend the node, as SIGSTOP or the migration of a virtual machine does."""
        if self.process:
            self.process.pause()

    def drop_inbound(self) -> None:
        """Drop all messages from other nodes: a one-way partition."""
        self.simulator.cuts |= {(node, self.name) for node in self.simulator.machines}

    def drop_outbound(self) -> None:
        """Drop all messages to other nodes: a one-way partition."""
        self.simulator.cuts |= {(self.name, node) for node in self.simulator.machines}

    def isolate(self) -> None:
        """Partition the node from the others; clients still reach it."""
        self.drop_inbound()
        self.drop_outbound()

    def slow_disk(self) -> None:
        """Make each write take seconds."""
        self.disk.is_slow = True

    def fill_disk(self) -> None:
        """Leave no free space on the disk."""
        self.disk.is_full = True

    def break_disk(self) -> None:
        """Make writes fail."""
        self.disk.is_broken = True

    def skew_clock(self) -> None:
        """Skew the wall clock by up to two hours."""
        if self.process:
            self.process.clock_offset = self.random.uniform(-SKEW, SKEW)

    def disturb_network(self) -> None:
        """Drop and delay many messages throughout the network."""
        self.simulator.is_disturbed = True

    @property
    def keeps_log(self) -> bool:
        """Whether a VR node has its log, which is only in memory, and is not about to crash."""
        if not self.process or self.disk.is_full or self.disk.is_broken or self.disk.replaced:
            return False
        replicas = (server.driver.state.server for server in self.servers)
        return not any(isinstance(replica.status, Recovering) for replica in replicas)

    def heal(self) -> None:
        """End this machine's faults and those of the network."""
        self.disk.heal()
        self.repair_disk()
        self.simulator.heal_links_of(self.name)
        if self.process:
            self.process.clock_offset = 0
            self.process.resume()
        self.start()


@dataclass(frozen=True, slots=True)
class SimulatedNetwork:
    """The :class:`~paxiom.impl.runtime.ports.Network` of a ``group`` of a machine."""

    machine: Machine
    group: int

    def send(self, to: NodeId, message: Hashable) -> None:
        """Send a message to another node."""
        self.machine.send(to, message, self.group)


class Simulator:
    """Simulates ``cluster``, deterministically for each ``seed``.

    ``server`` is the class of its servers.
    """

    machine: type[Machine] = Machine

    def __init__(
        self, cluster: Cluster, seed: int, *, clients: int = 5, server: type[Server] = Server
    ) -> None:
        self.cluster = with_short_log(cluster)
        self.server = server
        self.world = World(Random(seed))  # noqa: S311 - must be reproducible
        self.delay = self.log_uniform(*DELAY)
        self.sync = self.log_uniform(*SYNC)
        self.is_disturbed = False
        self.after_response: list[Action] = []
        self.cuts: set[tuple[str, str]] = set()  # directions in which no message arrives
        self.slow: dict[tuple[str, str], SlowLink] = {}
        self.elections: list[Election] = []
        self.failures: list[tuple[NodeId, Exception]] = []  # node failures other than disk errors
        self.recorder = Recorder(cluster.service, cluster.codec_of_service, cluster.admitted)
        self.machines: dict[NodeId, Machine] = {}
        for node in cluster.log.nodes:
            self.machines[node] = self.machine(self, node)
        self.clients = [  # by client, then by group
            [SimulatedClient(self, str(number), group) for group in range(cluster.groups)]
            for number in range(clients)
        ]

    def heal(self) -> None:
        """End all faults, and wait until no call is pending."""
        for machine in self.machines.values():
            machine.heal()
        while not all(map(self.is_free, range(len(self.clients)))):
            self.world.run(STEP)

    def inject(self, fault: str, machine: Machine) -> bool:
        """Inject one of ``FAULTS``, and return whether it was injected.

        VR keeps its log in memory, so a crash is not injected while another VR node lacks its log.
        """
        if fault in CRASHES and isinstance(self.cluster.log, ViewstampedReplication):
            others = (other for other in self.machines.values() if other is not machine)
            if not all(other.keeps_log for other in others):
                return False
        FAULTS[fault](machine)
        return True

    def wait_for_leaders(self) -> None:
        """Wait until there is a leader in each group."""
        while len({election.group for election in self.elections}) < self.cluster.groups:
            self.world.run(STEP)

    def log_uniform(self, low: float, high: float) -> float:
        """Draw a number between ``low`` and ``high``, log-uniformly."""
        return exp(self.world.random.uniform(log(low), log(high)))

    # The network.

    def transmit(
        self, source: str, to: str, message: Any, arrive: Action, *, is_reliable: bool = False
    ) -> bool:
        """Delay, reorder or lose a message, and return whether it will arrive.

        A slow link only delays it.
        """
        world = self.world
        cluster = self.cluster
        loss_rate = DISTURBED_LOSS_RATE if self.is_disturbed else LOSS_RATE
        delay = DISTURBED_SLOWDOWN * self.delay if self.is_disturbed else self.delay
        if (source, to) in self.cuts and not is_reliable:
            return False
        if link := self.slow.get((source, to)):
            is_peer = source in self.machines and to in self.machines
            codec = cluster.codec if is_peer else cluster.codec_of_clients
            world.call_at(link.transmit(world.now, len(codec.encode(message))), arrive)
        elif is_reliable or world.random.random() >= loss_rate:
            world.call_at(world.now + world.random.expovariate(1 / delay), arrive)
        else:
            return False
        return True

    def slow_links_of(self, node: NodeId) -> None:
        """Give all links to and from a node the same random bandwidth and latency."""
        link = SlowLink(self.log_uniform(*BANDWIDTH), self.log_uniform(*LATENCY))
        client_names = [client.name for client, *_ in self.clients]  # the same in every group
        for other in (*self.machines, *client_names):
            self.slow[node, other] = copy(link)
            self.slow[other, node] = copy(link)

    def heal_links_of(self, node: NodeId) -> None:
        """End the faults of a node's links, and any disturbance of the whole network."""
        self.slow = {ends: link for ends, link in self.slow.items() if node not in ends}
        self.cuts = {ends for ends in self.cuts if node not in ends}
        self.is_disturbed = False

    # The clients.

    def is_free(self, client: int) -> bool:
        """Return whether no call of a client is pending."""
        return all(group_client.is_free for group_client in self.clients[client])

    def call(self, client: int, operation: Any, timeout: float = TIMEOUT) -> None:
        """Start and record a call, if the client is idle."""
        if self.is_free(client):
            group = group_of(self.cluster.service, operation, self.cluster.groups)
            assert isinstance(group, int), group
            number = self.recorder.call(client, operation, self.world.now)
            self.clients[client][group].core.call(
                operation, timeout, partial(self.complete, number)
            )

    def call_and_wait(self, operation: Any, client: int = 0, timeout: float = TIMEOUT) -> bool:
        """Make a call, wait for it to finish, and return whether it got a response."""
        number = len(self.recorder.times)
        self.call(client, operation, timeout)
        while not self.is_free(client):
            self.world.run(0.01)
        return self.recorder.calls[number].result is not None

    def complete(self, number: int, result: Any, error: Exception | None) -> None:
        """Record a result, and run the actions that are waiting for the next response.

        A call that ends with an error stays pending in the history: its outcome is unknown.
        """
        if error:
            return
        self.recorder.complete(number, result, self.world.now)
        for action in list(self.after_response):
            self.run_once(action)

    def at_next_response(self, action: Action) -> None:
        """Run ``action`` when a client next gets a result, or after one second at the latest."""
        self.after_response.append(action)
        self.world.call_at(self.world.now + 1, partial(self.run_once, action))

    def run_once(self, action: Action) -> None:
        """Run ``action``, unless it has already run."""
        if action in self.after_response:
            self.after_response.remove(action)
            action()

    @property
    def leader(self) -> Machine:
        """The leader of the first consensus group."""
        return self.leader_of(0)

    def leader_of(self, group: int) -> Machine:
        """Return the latest term's leader, or the first machine if no leader has been elected."""
        elections = [election for election in self.elections if election.group == group]
        latest = max(reversed(elections), key=lambda election: election.term, default=None)
        return self.machines[latest.node if latest else min(self.machines)]


# Reordering the faults changes the schedule that a seed produces.
FAULTS: dict[str, Callable[[Machine], None]] = {
    "lossy network": Machine.disturb_network,
    "bit flip": Machine.flip_bit,
    "broken disk": Machine.break_disk,
    "inbound partition": Machine.drop_inbound,
    "full disk": Machine.fill_disk,
    "partition": Machine.isolate,
    "outbound partition": Machine.drop_outbound,
    "outage": Machine.cut_power,
    "pause": Machine.pause,
    "power cut": Machine.cut_power,
    "restart after snapshot": Machine.restart_after_snapshot,
    "restore": Machine.restore_disk,
    "session expiry": Machine.expire_sessions,
    "slow disk": Machine.slow_disk,
    "slow links": Machine.slow_links,
    "clock skew": Machine.skew_clock,
}
CRASHES = {  # faults in which a node loses its memory
    *("power cut", "outage", "full disk", "broken disk"),
    *("bit flip", "restore", "restart after snapshot"),
}
EVERYWHERE = {"outage"}  # faults that affect all machines at once
