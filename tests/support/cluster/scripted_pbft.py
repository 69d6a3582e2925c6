"""A scripted cluster of four PBFT replicas."""

from collections.abc import Collection, Iterable

from paxiom.impl.byzantine.pbft import Commit, Message, Pbft, PrePrepare, Timer
from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.protocol import Send
from paxiom.impl.quorum import byzantine as byzantine_quorums
from paxiom.impl.requests import Client, Request
from support.cluster.scripted_cluster import Cluster, Packet

N1, N2, N3, N4 = NODES = node_ids(4)
A, B, C, D, E = (Request(Client(name), 1) for name in "abcde")


class PbftCluster(Cluster):
    """Replicas that know the ``requests`` from the start."""

    def __init__(
        self, *requests: Request, byzantine: Collection[NodeId] = (), interval: int = 100
    ) -> None:
        quorums = byzantine_quorums(NODES)
        protocol = Pbft(
            nodes=NODES,
            quorum=quorums.first,
            weak=quorums.shared,
            initial_requests=frozenset(requests),
            interval=interval,
        )
        super().__init__(protocol, byzantine)

    def send(self, source: NodeId, receivers: Iterable[NodeId], message: Message) -> None:
        """Deliver a message of a Byzantine replica."""
        self.deliver(*(Packet(source, to, message) for to in receivers))

    def resend(self) -> None:
        """Deliver every message again until nothing changes, since a replica buffers none."""
        before = None
        while before != self.nodes:
            before = dict(self.nodes)
            sent = [(node, each) for node, each in self.effects if isinstance(each, Send)]
            self.deliver(*(Packet(node, each.to, each.message) for node, each in sent))

    def time_out(self, *nodes: NodeId) -> None:
        """Let the running timers of these replicas expire together."""
        with self.among() as reports:
            for node in nodes:
                assert self.protocol.timers(self.nodes[node])
                self.fire(node, Timer.SUSPECT)
        self.deliver(*reports)

    def commit_without_n4(self, *requests: Request) -> None:
        """Let the Byzantine primary n1 have the requests executed at n2 and n3 only."""
        for slot, request in enumerate(requests, start=1):
            self.send(N1, (N2, N3), PrePrepare(0, slot, request))
            self.send(N1, (N2, N3), Commit(0, slot, request))
        assert self.nodes[N2].executed == self.nodes[N3].executed == len(requests)
