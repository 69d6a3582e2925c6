"""The protocols that are compared: how they elect leaders and decide, and their terminology."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

from paxiom.impl import zab
from paxiom.impl.byzantine.hotstuff import HotStuff
from paxiom.impl.byzantine.pbft import Pbft
from paxiom.impl.byzantine.protocol import ByzantineProtocol
from paxiom.impl.multi_paxos import MultiPaxos
from paxiom.impl.multi_paxos import Timer as MultiPaxosTimer
from paxiom.impl.names import NodeId, Value, node_ids, values
from paxiom.impl.paxos import Paxos
from paxiom.impl.protocol import Apply, Decide, Effect, Lead, Protocol
from paxiom.impl.quorum import Threshold, byzantine, majority
from paxiom.impl.raft import Raft
from paxiom.impl.raft import Timer as RaftTimer
from paxiom.impl.requests import Client, Request
from paxiom.impl.vr import Timer as VrTimer
from paxiom.impl.vr import ViewstampedReplication
from paxiom.model_check.learn.comparison.rounds import Lockstep, Measurement
from paxiom.model_check.model.model import Delivery, Faults, Model, Network
from paxiom.model_check.protocols.hotstuff.model import hotstuff
from paxiom.model_check.protocols.multi_paxos.model import multi_paxos
from paxiom.model_check.protocols.paxos.model import paxos
from paxiom.model_check.protocols.pbft.model import pbft
from paxiom.model_check.protocols.raft.model import raft
from paxiom.model_check.protocols.vr.model import vr
from paxiom.model_check.protocols.zab.model import zab as zab_model

Nodes = tuple[NodeId, ...]
Timers = Mapping[NodeId, Any]
# FIFO connections that lose their messages when they are reopened.
RECONNECTING_FIFO = Network(delivery=Delivery.FIFO, lossy=True)


BYZANTINE = "Byzantine"


@dataclass(frozen=True, kw_only=True)
class ComparedProtocol:
    """A protocol whose costs are measured. If it has a ``model``, it is also model-checked.

    ``election_timers`` returns the timers that running nodes must fire to elect a given node.
    ``starts_with_leader`` is set if the first node leads from the start, and ``proposes_itself`` is
    set if that node proposes a value without a client request.
    """

    make: Callable[[Nodes], Protocol[Any, Any]]
    decision_effect: type[Effect]  # emitted by the node that received the request
    command: Callable[[int], Any] = lambda number: Value(f"v{number}")  # the request of a client
    election_timers: Callable[[NodeId, Nodes], Timers] | None = None
    starts_with_leader: bool = False
    proposes_itself: bool = False
    model: Callable[[int, int, Faults], Model] | None = None  # (nodes, rounds, faults)
    fault: str = "crash"
    concepts: Mapping[str, str]

    def elect(self, count: int, stopped: int = 0) -> tuple[Lockstep, Measurement]:
        """Elect the first of ``count`` nodes, with the last ``stopped`` nodes down."""
        names = node_ids(count)
        execution = Lockstep.booted(self.make(names), names[count - stopped :])
        if self.election_timers is None or self.starts_with_leader:
            return execution, Measurement(0, 0)
        return execution, execution.fire(self.election_timers(names[0], names), names[0], Lead)

    def decide(self, count: int, stopped: int = 0) -> Measurement:
        """Measure the cost of deciding one value, after electing a leader if one is needed."""
        execution, _ = self.elect(count, stopped)
        if self.proposes_itself:
            return execution.boot(node_ids(count)[0], self.decision_effect)
        return execution.request(node_ids(count)[0], self.command(1), self.decision_effect)

    def failover(self, count: int) -> Measurement:
        """Measure failover: crash the leader, elect the second node, and decide another value.

        Counting starts when the failure is detected. The request arrives as soon as the new leader
        is elected.
        """
        assert self.election_timers is not None, "the protocol has no leader"
        old_leader, new_leader, *_ = names = node_ids(count)
        execution, _ = self.elect(count)
        execution.request(old_leader, self.command(1), self.decision_effect)
        execution.stop(old_leader)
        election = execution.fire(self.election_timers(new_leader, names), new_leader, Lead)
        return election + execution.request(new_leader, self.command(2), self.decision_effect)

    def tolerated_faults(self, count: int) -> int:
        """Return the largest number of nodes that may be down while the others still decide.

        For a Byzantine protocol, the result is capped at the f that the protocol is designed for.
        """
        decided = [self.decide(count, down).delays is not None for down in range(count)]
        tolerated = decided.index(False) - 1 if False in decided else count - 1
        protocol = self.make(node_ids(count))
        if isinstance(protocol, ByzantineProtocol):
            return min(tolerated, protocol.tolerates or 0)
        return tolerated

    @property
    def is_byzantine(self) -> bool:
        """Whether faulty nodes may be Byzantine."""
        return self.fault == BYZANTINE

    def faults(self, count: int) -> Faults:
        """Return a fault budget that allows ``count`` faulty nodes."""
        return Faults(byzantine=count) if self.is_byzantine else Faults(crash_stops=count)


def _flexible(nodes: Nodes) -> MultiPaxos:
    """Return Flexible Multi-Paxos with quorum sizes n - 1 (phase 1) and 2 (phase 2)."""
    phase1, phase2 = Threshold(nodes, len(nodes) - 1), Threshold(nodes, 2)
    return MultiPaxos(nodes=nodes, phase1=phase1, phase2=phase2)


def _concepts(number: str, leader: str, position: str, quorums: str) -> Mapping[str, str]:
    return {
        "round number": number,
        "leader": leader,
        "log position": position,
        "quorums (election, decision)": quorums,
    }


PROTOCOLS: Mapping[str, ComparedProtocol] = {
    "Paxos": ComparedProtocol(
        make=lambda nodes: Paxos(nodes=nodes, phase1=majority(nodes), phase2=majority(nodes)),
        decision_effect=Decide,
        model=lambda count, ballots, faults: paxos(
            nodes=count, ballots=ballots, value_count=1, faults=faults
        ),
        concepts=_concepts("ballot", "proposer", "none", "phase 1, phase 2"),
    ),
    "Multi-Paxos": ComparedProtocol(
        make=lambda nodes: MultiPaxos(nodes=nodes, phase1=majority(nodes), phase2=majority(nodes)),
        decision_effect=Apply,
        election_timers=lambda leader, _: {leader: MultiPaxosTimer.ELECTION},
        model=lambda count, ballots, faults: multi_paxos(
            nodes=count, ballots=ballots, slots=1, faults=faults, window=2
        ),
        concepts=_concepts("ballot", "distinguished proposer", "slot", "phase 1, phase 2"),
    ),
    "Flexible Multi-Paxos, n-1 and 2": ComparedProtocol(
        make=_flexible,
        decision_effect=Apply,
        election_timers=lambda leader, _: {leader: MultiPaxosTimer.ELECTION},
        concepts=_concepts("ballot", "distinguished proposer", "slot", "phase 1, phase 2"),
    ),
    "Raft": ComparedProtocol(
        make=lambda nodes: Raft(nodes=nodes, quorum=majority(nodes)),
        decision_effect=Apply,
        election_timers=lambda leader, _: {leader: RaftTimer.ELECTION},
        model=lambda count, terms, faults: raft(
            nodes=count, terms=terms, max_log=1, faults=faults, requests=0
        ),
        concepts=_concepts("term", "leader", "index", "election, commitment"),
    ),
    "Viewstamped Replication": ComparedProtocol(
        make=lambda nodes: ViewstampedReplication(nodes=nodes, quorum=majority(nodes)),
        decision_effect=Apply,
        command=lambda number: Request(Client("c"), number),
        election_timers=lambda leader, _: {leader: VrTimer.VIEW_CHANGE},
        starts_with_leader=True,
        model=lambda count, views, faults: vr(nodes=count, views=views, faults=faults),
        concepts=_concepts("view-number", "primary", "op-number", "view change, commit"),
    ),
    "Zab": ComparedProtocol(
        make=lambda nodes: zab.Zab(nodes=nodes, quorum=majority(nodes)),
        decision_effect=Apply,
        election_timers=lambda leader, nodes: dict.fromkeys(nodes, zab.Trust(leader)),
        model=lambda count, epochs, faults: zab_model(
            nodes=count, epochs=epochs, elections=epochs, network=RECONNECTING_FIFO, faults=faults
        ),
        concepts=_concepts("epoch", "leader (primary)", "zxid", "discovery, broadcast"),
    ),
    "PBFT": ComparedProtocol(
        make=lambda nodes: Pbft(
            nodes=nodes, quorum=byzantine(nodes).first, weak=byzantine(nodes).shared
        ),
        decision_effect=Apply,
        command=lambda number: Request(Client("c"), number),
        model=lambda count, views, faults: pbft(nodes=count, views=views, faults=faults),
        fault=BYZANTINE,
        concepts=_concepts("view number", "primary", "sequence number", "prepared, committed"),
    ),
    "HotStuff": ComparedProtocol(
        make=lambda nodes: HotStuff(
            nodes=nodes, quorum=byzantine(nodes).first, leaders=nodes[:1], commands=values(1)
        ),
        decision_effect=Apply,
        proposes_itself=True,
        model=lambda count, views, faults: hotstuff(
            nodes=count, views=views, value_count=2, faults=faults
        ),
        fault=BYZANTINE,
        concepts=_concepts("view number", "leader", "block", "certificates of three phases"),
    ),
}
