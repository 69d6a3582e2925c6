"""PySyncObj, unmodified, under paxiom's Raft properties. Run it with ``make pysyncobj``.

The harness replaces the library's transport, poller, journal, snapshot encoding, clock and random
numbers. See docs/cases/pysyncobj.md.
"""

import logging
import math
import pickle
from ast import literal_eval
from functools import partial
from gzip import GzipFile
from types import SimpleNamespace
from typing import Annotated
from unittest.mock import patch

from pysyncobj import dns_resolver, journal, serializer, syncobj, transport
from pysyncobj.node import Node as Peer

import paxiom
from paxiom import Bound, FakeClock, Faults, Network, Node, Vary
from paxiom.spec.properties.raft import SAFETY, commits_in_own_term, raft_replica
from paxiom.spec.properties.replicated_log import some_leader

POLLER = SimpleNamespace(poll=lambda _: None)
WAITS = {"heartbeat": 0.11, "election": 1.41}  # seconds, just over the default timeouts

syncobj.monotonicTime = FakeClock.monotonic
syncobj.random = SimpleNamespace(random=lambda: 1.0)
syncobj.createPoller = lambda _: POLLER
# Equal snapshots must be equal bytes: no time, no object identities, and no set of members.
serializer.gzip = SimpleNamespace(GzipFile=partial(GzipFile, mtime=0))
serializer.pickle = SimpleNamespace(
    dump=lambda data, file: file.write(repr(data[:3]).encode()),
    load=lambda file: literal_eval(file.read().decode()),
    to_bytes=bytes,
)
logging.getLogger("pysyncobj").setLevel(logging.CRITICAL + 1)


class Transport(transport.Transport):
    def send(self, node, message):
        Node.send(node.id, message)
        return True


class Journal(journal.MemoryJournal):
    """Each write is durable at once. The commit index is not kept."""

    def __init__(self, disk):
        super().__init__()
        entries, self.vote = disk or ((), None)
        for entry in entries:
            super().add(*entry)
        if self.vote:
            super().setCurrentTerm(*self.vote)

    def add(self, *entry):
        super().add(*entry)
        Node.persist((self[:], self.vote))

    def deleteEntriesFrom(self, index):
        super().deleteEntriesFrom(index)
        Node.persist((self[:], self.vote))

    def setCurrentTerm(self, *vote):  # older releases never call it
        super().setCurrentTerm(*vote)
        self.vote = vote
        Node.persist((self[:], self.vote))


class Store(syncobj.SyncObj):
    @syncobj.replicated
    def put(self, command):
        """Do nothing: the properties compare log entries."""


class Server(Node):
    def __init__(self, name, nodes, disk, *, conf, eager, compaction):
        self.eager = eager
        self.compaction = compaction
        wire = Transport(None, None, None)
        peers = [Peer(node) for node in nodes if node != name]
        with patch.object(syncobj, "createJournal", lambda _: Journal(disk)):
            self.raft = Store(Peer(name), peers, conf, transport=wire)
        self.transport = wire  # after self.raft: traces use the first path to an object
        self.raft._SyncObj__numOneSecondDumps = math.inf  # it would count the seconds since boot
        self.raft.prefix = ()  # the compacted entries; as part of the Store, snapshots carry them
        for peer in peers:
            wire._onNodeConnected(peer)
        self.raft.doTick()

    def timers(self):
        if self.raft._isLeader() and self.compaction and self.raft.raftLastApplied > 1:
            yield "compaction"
        yield "heartbeat" if self.raft._isLeader() else "election"
        if not self.eager:
            yield "tick"

    def fire(self, timer):
        if timer == "compaction":
            self.raft.doTick()
            self.raft.prefix = self.log()[: self.raft.raftLastApplied]
            self.raft.forceLogCompaction()
            self.raft.doTick()
        FakeClock.sleep(WAITS.get(timer, 0))
        self.raft.doTick()

    def receive(self, source, message):
        self.transport._onMessageReceived(Peer(source), message)
        if self.eager:
            self.raft.doTick()

    def request(self, command):
        if self.raft._isLeader():
            self.raft.put(command)
            self.raft.doTick()

    def log(self):
        """Return the term and command of every entry, including those in the snapshot."""
        entries = self.raft._SyncObj__raftLog[:]
        return self.raft.prefix[: entries[0][1] - 1] + tuple(
            (term, pickle.loads(data[1:])[1][0] if data[1:] else None) for data, _, term in entries
        )

    def replica(self):
        sent = self.raft._SyncObj__raftNextIndex
        stored = self.raft._SyncObj__raftMatchIndex
        return raft_replica(
            term=self.raft.raftCurrentTerm,
            leads=self.raft._isLeader(),
            log=self.log(),
            commit=self.raft.raftCommitIndex,
            applied=self.raft.raftLastApplied,
            progress=[(peer.id, sent[peer], stored[peer]) for peer in sent],
        )


PROPERTIES = {prop.name: prop for prop in (*SAFETY, commits_in_own_term)}
del PROPERTIES["applied in order"]  # it would need an Apply effect for each entry
TCP = Network(delivery=paxiom.Delivery.FIFO, resets=0)


def model(
    *,
    nodes: Annotated[int, Vary(2, 3)] = 2,
    terms: Annotated[int, Vary(1, 2)] = 2,
    requests: Annotated[int, Vary(0, 1, 2)] = 0,
    heartbeats: Annotated[int, Vary(0, 2, 5)] = 2,
    network: Annotated[Network, Vary(resets=(0, 1))] = TCP,
    faults: Annotated[Faults, Vary(crashes=(0, 1))] = Faults(),
    batch: int = 65_536,
    compaction: Annotated[bool, Vary(False, True)] = False,
    eager: bool = True,
    only: str = "",
) -> paxiom.Model:
    """Elections, log replication and snapshots in PySyncObj.

    Args:
        nodes: Number of nodes.
        terms: Maximum number of terms.
        requests: Maximum number of client requests per node.
        heartbeats: Maximum number of heartbeats per node.
        network: Connection resets and capacity.
        faults: Maximum number of faults of each kind.
        batch: The size in bytes at which a batch of entries ends. Two commands exceed 20.
        compaction: Whether leaders compact their logs.
        eager: Whether a tick follows every message. Otherwise it may, which adds behaviours.
        only: The name of the one property to check; by default, all.
    """
    if compaction and faults != Faults():
        raise ValueError("the harness keeps snapshots in memory: use --compaction without faults")
    if only and only not in PROPERTIES:
        raise ValueError(f"--only must be one of: {', '.join(PROPERTIES)}")
    checked = [PROPERTIES[only]] if only else PROPERTIES.values()
    names = paxiom.node_ids(nodes)
    conf = syncobj.SyncObjConf(autoTick=False, appendEntriesBatchSizeBytes=batch)
    return paxiom.Model(
        name=f"PySyncObj {syncobj.VERSION}",
        protocol=paxiom.Objects(
            partial(Server, conf=conf, eager=eager, compaction=compaction),
            names,
            constants=(conf, POLLER),
            values=(Peer,),
            caches=(dns_resolver.globalDnsResolver(),),
            dict_order=False,
            horizon=0,
        ),
        properties=(*checked, some_leader),
        network=network,
        faults=faults,
        requests=paxiom.Requests(nodes=names, commands=("a",), per_node=requests)
        if requests
        else None,
        timer_budgets={"heartbeat": heartbeats},
        monitor=paxiom.RaftMonitor(),
        observe=Server.replica,
        bounds=(Bound(f"terms <= {terms}", lambda node: node.raft.raftCurrentTerm <= terms),),
        symmetry=(names,),
    )
