"""Compare the protocols by running them: fault tolerance, message delays and messages.

    python examples/consensus/compare.py

Every message arrives one delay after it was sent, and none is lost. A node's messages to itself
arrive at once and are not counted. Safety is not checked here: use `paxiom check`.
"""

import re
from collections import deque
from collections.abc import Callable, Collection, Hashable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any, NamedTuple

import numpy as np

from paxiom import (
    Apply,
    ByzantineProtocol,
    Decide,
    Effect,
    Lead,
    NodeId,
    Protocol,
    Reply,
    Send,
    Value,
    majority,
    node_ids,
    values,
)
from paxiom.impl import multi_paxos, raft, vr, zab
from paxiom.impl.byzantine.hotstuff import HotStuff
from paxiom.impl.byzantine.pbft import Pbft
from paxiom.impl.paxos import Paxos
from paxiom.impl.protocol import at_most_one, exactly_one
from paxiom.impl.quorum import Threshold, byzantine
from paxiom.impl.raft.lease import LeaseRaft
from paxiom.impl.raft.reads import FollowerReadRaft, ReadIndexRaft
from paxiom.impl.requests import Client, Request

Nodes = tuple[NodeId, ...]
SIZES = range(3, 16)


class Cost(NamedTuple):
    """The delays until an effect happens, if it does, and the messages until none is in flight."""

    delays: int | None
    messages: int


class Lockstep:
    """A synchronous execution of a protocol. A node without a state has crashed."""

    def __init__(self, protocol: Protocol[Any, Any], down: Collection[NodeId] = ()) -> None:
        self.protocol = protocol
        self.first_steps = {n: protocol.start(n) for n in protocol.nodes if n not in down}
        self.states = {node: exactly_one(step).state for node, step in self.first_steps.items()}

    def fire(self, timers: Mapping[NodeId, Hashable], at: NodeId, awaited: type[Effect]) -> Cost:
        """Fire the timers of those nodes that are running."""
        up = [node for node in timers if node in self.states]
        return self.run({n: self.protocol.fire(self.states[n], timers[n]) for n in up}, at, awaited)

    def request(self, node: NodeId, command: Hashable, awaited: type[Effect]) -> Cost:
        """Send a client's request to a node."""
        return self.run({node: self.protocol.request(self.states[node], command)}, node, awaited)

    def run(self, steps: Mapping[NodeId, Any], at: NodeId, awaited: type[Effect]) -> Cost:
        """Take ``steps``, deliver all messages, and await an effect at the node ``at``."""
        flight = deque[tuple[int, NodeId, Send]]()  # time of arrival, sender, message
        times = []

        def take(now: int, node: NodeId, result: Any) -> None:
            results = [result]
            for response in results:  # the list grows during the loop
                if step := at_most_one(response):
                    self.states[node] = step.state
                    for effect in step.effects:
                        if node == at and isinstance(effect, awaited):
                            times.append(now)
                        if isinstance(effect, Send) and effect.to == node:
                            results.append(self.protocol.receive(step.state, node, effect.message))
                        elif isinstance(effect, Send):
                            flight.append((now + 1, node, effect))

        for node, result in steps.items():
            take(0, node, result)
        messages = 0
        while flight:
            now, source, send = flight.popleft()
            messages += 1
            if send.to in self.states:
                state = self.states[send.to]
                take(now, send.to, self.protocol.receive(state, source, send.message))
        return Cost(min(times, default=None), messages)


@dataclass(frozen=True)
class Compared:
    """A protocol, and how to make it elect a leader and decide."""

    make: Callable[[Nodes], Protocol[Any, Any]]
    campaign: Callable[[NodeId, Nodes], Mapping[NodeId, Hashable]] | None = None  # timers to fire
    command: Callable[[int], Hashable] = lambda number: Value(f"v{number}")
    decision: type[Effect] = Apply
    starts_with_leader: bool = False
    proposes_itself: bool = False  # without a client's request

    def elect(self, n: int, down: int = 0) -> tuple[Lockstep, Cost]:
        """Elect the first of ``n`` nodes, while the last ones are ``down``."""
        nodes = node_ids(n)
        cluster = Lockstep(self.make(nodes), nodes[n - down :])
        if self.campaign is None or self.starts_with_leader:
            return cluster, Cost(0, 0)
        return cluster, cluster.fire(self.campaign(nodes[0], nodes), nodes[0], Lead)

    def decide(self, n: int, down: int = 0) -> Cost:
        """Decide one value, not counting the election."""
        cluster, _ = self.elect(n, down)
        if self.proposes_itself:
            return cluster.run(cluster.first_steps, node_ids(n)[0], self.decision)
        return cluster.request(node_ids(n)[0], self.command(1), self.decision)

    def failover(self, n: int) -> Cost:
        """After the leader's crash is detected, elect the second node and decide another value."""
        assert self.campaign, "the protocol has no leader"
        old, new, *_ = nodes = node_ids(n)
        cluster, _ = self.elect(n)
        cluster.request(old, self.command(1), self.decision)
        del cluster.states[old]
        election = cluster.fire(self.campaign(new, nodes), new, Lead)
        value = cluster.request(new, self.command(2), self.decision)
        if election.delays is None or value.delays is None:
            return Cost(None, election.messages + value.messages)
        return Cost(election.delays + value.delays, election.messages + value.messages)

    def tolerates(self, n: int) -> int:
        """Return how many of ``n`` nodes may be down; at most a Byzantine protocol's own f."""
        faults = next((down for down in range(n) if self.decide(n, down).delays is None), n) - 1
        protocol = self.make(node_ids(n))
        if isinstance(protocol, ByzantineProtocol):
            return min(faults, protocol.tolerates or 0)
        return faults


PROTOCOLS = {
    "Paxos": Compared(
        lambda nodes: Paxos(nodes=nodes, phase1=majority(nodes), phase2=majority(nodes)),
        decision=Decide,
    ),
    "Multi-Paxos": Compared(
        lambda nodes: multi_paxos.MultiPaxos(
            nodes=nodes, phase1=majority(nodes), phase2=majority(nodes)
        ),
        campaign=lambda leader, _: {leader: multi_paxos.Timer.ELECTION},
    ),
    "Flexible Multi-Paxos, n-1 and 2": Compared(
        lambda nodes: multi_paxos.MultiPaxos(
            nodes=nodes, phase1=Threshold(nodes, len(nodes) - 1), phase2=Threshold(nodes, 2)
        ),
        campaign=lambda leader, _: {leader: multi_paxos.Timer.ELECTION},
    ),
    "Raft": Compared(
        lambda nodes: raft.Raft(nodes=nodes, quorum=majority(nodes)),
        campaign=lambda leader, _: {leader: raft.Timer.ELECTION},
    ),
    "Viewstamped Replication": Compared(
        lambda nodes: vr.ViewstampedReplication(nodes=nodes, quorum=majority(nodes)),
        campaign=lambda leader, _: {leader: vr.Timer.VIEW_CHANGE},
        command=partial(Request, Client("c")),
        starts_with_leader=True,
    ),
    "Zab": Compared(
        lambda nodes: zab.Zab(nodes=nodes, quorum=majority(nodes)),
        campaign=lambda leader, nodes: dict.fromkeys(nodes, zab.Trust(leader)),
    ),
    "PBFT": Compared(
        lambda nodes: Pbft(
            nodes=nodes, quorum=byzantine(nodes).first, weak=byzantine(nodes).shared
        ),
        command=partial(Request, Client("c")),
    ),
    "HotStuff": Compared(
        lambda nodes: HotStuff(
            nodes=nodes, quorum=byzantine(nodes).first, leaders=nodes[:1], commands=values(1)
        ),
        proposes_itself=True,
    ),
}

# A variant of Raft, the node that serves the read (0 is the leader), and the effect that answers.
READS: dict[str, tuple[Callable[..., raft.Raft], int, type[Effect]]] = {
    "through the log": (raft.Raft, 0, Apply),
    "ReadIndex, from the leader": (ReadIndexRaft, 0, Reply),
    "ReadIndex, from a follower": (FollowerReadRaft, 1, Reply),
    "from the leader, under a lease": (partial(LeaseRaft, lease_ticks=10, margin=2), 0, Reply),
}


def read(name: str, n: int) -> tuple[Cost, int]:
    """Return the cost of the second of two reads, and the number of disks that it writes to."""
    make, index, answer = READS[name]
    nodes = node_ids(n)
    leader = nodes[0]
    server = nodes[index]
    protocol = make(nodes=nodes, quorum=majority(nodes))
    cluster = Lockstep(protocol)
    cluster.fire({leader: raft.Timer.ELECTION}, leader, Lead)
    cluster.run({server: protocol.read(cluster.states[server], "read")}, server, answer)
    cluster.fire({leader: raft.Timer.HEARTBEAT}, leader, Apply)  # spreads the commit index
    before = dict(cluster.states)
    cost = cluster.run({server: protocol.read(cluster.states[server], "read")}, server, answer)
    return cost, sum(before[node].stable != cluster.states[node].stable for node in nodes)


def polynomial(points: Mapping[int, int]) -> str:
    """Format the quadratic through all points, as in "n²+3n-7", or return "irregular"."""
    sizes = list(points)
    counts = list(points.values())
    coefficients = np.polyfit(sizes, counts, 2).round(6)
    if not np.allclose(np.polyval(coefficients, sizes), counts):
        return "irregular"
    terms = zip(coefficients, ("n²", "n", ""), strict=True)
    text = "".join(f"{coefficient:+g}{power}" for coefficient, power in terms if coefficient)
    return re.sub(r"(?<![\d.])1n", "n", text.removeprefix("+")) or "0"


def cells(costs: Mapping[int, Cost]) -> tuple[str, str]:
    """Format costs by cluster size: the delays that occur, and the messages as a polynomial."""
    delays = ", ".join(sorted({str(cost.delays) for cost in costs.values()}))
    return delays, polynomial({n: cost.messages for n, cost in costs.items()})


def table(rows: Sequence[Sequence[str]], legend: str) -> None:
    """Print rows in aligned columns."""
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    for row in rows:
        print("  ".join(map(str.ljust, row, widths)).rstrip())
    print(f"\n{legend}\n")


def main() -> None:
    """Print the costs of a decision, of an election and of a read."""
    rows = [("protocol", "faults", "nodes (f = 1, 2, 3)", "delays", "messages")]
    for name, compared in PROTOCOLS.items():
        fault = (
            "Byzantine" if isinstance(compared.make(node_ids(4)), ByzantineProtocol) else "crash"
        )
        faults = {n: compared.tolerates(n) for n in range(2, 11)}
        fewest = [next((str(n) for n in faults if faults[n] >= f), "more") for f in (1, 2, 3)]
        costs = {n: compared.decide(n) for n in SIZES if n > SIZES[0] or faults[n]}
        rows.append((name, fault, ", ".join(fewest), *cells(costs)))
    table(
        rows,
        f"Measured with up to {SIZES[-1]} nodes, until the node that received the request learns "
        "the decision.\nThe client's request and the reply add two delays.",
    )

    rows = [("protocol", "election delays", "messages", "failover delays", "messages")]
    for name, compared in PROTOCOLS.items():
        if compared.campaign:
            election = cells({n: compared.elect(n)[1] for n in SIZES})
            rows.append((name, *election, *cells({n: compared.failover(n) for n in SIZES})))
    table(rows, "Timeouts are not included. Viewstamped Replication starts with a leader.")

    reads = [("a read in Raft", "delays", "messages", "disk writes")]
    for name in READS:
        costs = {n: read(name, n)[0] for n in SIZES}
        reads.append((name, *cells(costs), polynomial({n: read(name, n)[1] for n in SIZES})))
    table(reads, "A follower may also wait for a heartbeat. Leases assume bounded clock skew.")


if __name__ == "__main__":
    main()
