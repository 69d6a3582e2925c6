"""Mutants of Zab.

Mutants Z01 to Z10 reproduce bugs in ZooKeeper and omissions in the Zab paper. Each mutant whose
number starts with ZB removes or weakens one rule of the protocol.
"""

from dataclasses import replace
from typing import Any

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Effect, Persist
from paxiom.impl.zab import (
    AckEpoch,
    Follower,
    History,
    Leader,
    Nominee,
    Peer,
    Prospective,
    Report,
    Server,
    Stable,
    Zab,
    Zxid,
)
from paxiom.model_check.model.environment import Delivery, Faults, Network
from paxiom.model_check.protocols.bug import Bugs
from paxiom.model_check.protocols.zab.model import zab

ONE_EPOCH = {"leaders": 1, "epochs": 1, "elections": 1}
TWO_LEADERS = {"leaders": 2, "epochs": 1, "elections": 2}
TWO_EPOCHS = {"leaders": 1, "epochs": 2, "elections": 2}
THREE_EPOCHS = {"leaders": 2, "epochs": 3, "elections": 2}
CRASH, DISK_LOSS, NO_FAULT = Faults(crashes=1), Faults(disk_losses=1), Faults()
# These bounds allow one election each time that a node starts.
ONE_ELECTION: dict[str, Any] = {"leaders": 2, "epochs": 2, "elections": 1, "faults": CRASH}
ISSUES = "Disalg-ICS-NJU/zookeeper-tla-spec, protocol-spec/issues.md"
SAFETY, COMPLETENESS = "election safety", "leader completeness"

bugs = Bugs(
    zab,
    base={"elections": 2, "faults": Faults()},
    violates="durability",
    omitted={
        "Z06": "ZOOKEEPER-4925 needs leaders that send a DIFF; here they send full histories.",
        "Z07": "ZOOKEEPER-3642 needs leaders that send a SNAP; here they send full histories.",
        "Z08": "ZOOKEEPER-5094 needs leaders that send a TRUNC; here they send full histories.",
        "Z11": "The bug needs fast leader election, which is not modelled here (SandTable, "
        "ZooKeeper#1).",
    },
)


@bugs.add(
    "Z01",
    length=16,
    found_at={**ONE_EPOCH, "faults": CRASH},
    missed_at={"faults": NO_FAULT},
    source="ZOOKEEPER-3911; ZOOKEEPER-3023",
)
class AcknowledgesBeforeWriting(Zab):
    """A follower persists the epoch that it has joined, but not the history it was sent."""

    def persist(self, before: Stable, after: Stable) -> tuple[Persist, ...]:
        if after.current > before.current:
            return (Persist(replace(after, history=before.history)),)
        return (Persist(after),) if after != before else ()


@bugs.add(
    "Z02",
    length=9,
    found_at={**ONE_EPOCH, "elections": 2},
    missed_at={"elections": 1},
    source="ZOOKEEPER-2845",
)
class DeliversUncommitted(Zab):
    """A node that loses its leader delivers its full history, committed or not."""

    def delivered_without_leader(self, server: Server) -> int:
        return len(server.history)


@bugs.add(
    "Z03",
    violates=COMPLETENESS,
    length=26,
    found_at={**THREE_EPOCHS, "elections": 1, "faults": Faults(crashes=3)},
    missed_at={"faults": Faults(crashes=2)},
    source="ZOOKEEPER-4643",
)
class WritesEpochFirst(Zab):
    """A follower that joins persists the epoch, then the history, in two writes."""

    def persist(self, before: Stable, after: Stable) -> tuple[Persist, ...]:
        first = replace(after, history=before.history)
        writes = tuple(dict.fromkeys((first, after)))
        return tuple(map(Persist, writes)) if after != before else ()


@bugs.add(
    "Z04",
    length=12,
    found_at={**ONE_EPOCH, "faults": CRASH},
    missed_at={"faults": NO_FAULT},
    source="ZOOKEEPER-4646; ZOOKEEPER-4685",
)
class RespondsBeforePersisting(Zab):
    """A node responds before it persists its state."""

    def order_effects(
        self, durable: tuple[Persist, ...], others: tuple[Effect, ...]
    ) -> tuple[Effect, ...]:
        return (*others, *durable)


@bugs.add(
    "Z05",
    length=18,
    found_at={**ONE_EPOCH, "nodes": 4},
    missed_at={"nodes": 3},
    source="ZOOKEEPER-4394",
)
class DeliversOnJoining(Zab):
    """A follower delivers the leader's history before it is committed."""

    def delivered_on_joining(self, server: Server) -> int:
        return len(server.history)


@bugs.add(
    "Z09",
    length=18,
    found_at={**ONE_EPOCH, "requests": 2},
    missed_at={"requests": 1},
    source=f"{ISSUES}, issue 3",
)
class SkipsSyncingFollowers(Zab):
    """A leader proposes only to followers that have acknowledged its history."""

    def receives_proposals(self, peer: Peer) -> bool:
        return peer.acked is not None


@bugs.add(
    "Z10",
    length=21,
    found_at={**ONE_EPOCH, "nodes": 4},
    missed_at={"nodes": 3},
    source=f"{ISSUES}, issue 3",
)
class CommitsFullHistory(Zab):
    """A leader tells a follower that joins late to commit the full history it was sent."""

    def commit_on_joining(self, server: Server, acked: Zxid) -> Zxid:
        return acked


@bugs.add("ZB01", violates=SAFETY, length=14, found_at=TWO_LEADERS, missed_at={"leaders": 1})
class PicksPromisedEpoch(Zab):
    """A leader proposes an epoch that others may have promised already."""

    def next_epoch(self, nominee: Nominee) -> int:
        return min(promised for _, promised in nominee.promises) + 1


@bugs.add("ZB02", violates=SAFETY, length=16, found_at=TWO_LEADERS, missed_at={"leaders": 1})
class PromisesTwice(Zab):
    """A follower promises the same epoch twice."""

    def may_promise(self, server: Server, epoch: int) -> bool:
        return epoch >= server.stable.promised


@bugs.add("ZB03", violates=COMPLETENESS, length=19, found_at=THREE_EPOCHS, missed_at={"epochs": 2})
class ReportsPromisedEpoch(Zab):
    """A follower reports the last epoch that it has promised, not the one it has joined."""

    def epoch_to_report(self, stable: Stable) -> int:
        return stable.promised


@bugs.add("ZB04", violates=COMPLETENESS, length=19, found_at=THREE_EPOCHS, missed_at={"epochs": 2})
class CountsOldPromises(Zab):
    """A leader counts promises of an earlier epoch."""

    def is_current_promise(self, prospective: Prospective, ack: AckEpoch) -> bool:
        return ack.epoch <= prospective.epoch


@bugs.add("ZB05", violates=SAFETY, length=15, found_at=TWO_LEADERS, missed_at={"leaders": 1})
class StartsWithOwnHistory(Zab):
    """A leader starts its epoch with its own history."""

    def may_choose_history(self, reports: frozenset[Report]) -> bool:
        return True


@bugs.add("ZB06", violates=COMPLETENESS, length=22, found_at=TWO_EPOCHS, missed_at={"epochs": 1})
class IgnoresHistoryLength(Zab):
    """A leader chooses any history of the latest epoch, not the longest."""

    def recency(self, report: Report) -> tuple[int, Zxid]:
        return report.current, Zxid(0, -len(report.history))


@bugs.add(
    "ZB07",
    violates="joined epoch was promised",
    length=11,
    found_at={"leaders": 2, "epochs": 2, "elections": 3},
    missed_at={"elections": 2},
)
class JoinsAnyEpoch(Zab):
    """A follower joins an epoch after it has promised a later one."""

    def may_join(self, server: Server, epoch: int) -> bool:
        return True


@bugs.add(
    "ZB08",
    length=23,
    found_at={"leaders": 2, "epochs": 2, "elections": 2},
    missed_at={"leaders": 1},
)
class KeepsExtraTransactions(Zab):
    """A follower keeps transactions beyond the history that it is sent."""

    def history_to_adopt(self, server: Server, history: History) -> History:
        return (*history, *server.history[len(history) :])


@bugs.add(
    "ZB09",
    violates="primary integrity",
    length=12,
    found_at={**TWO_EPOCHS, "requests": 2},
    missed_at={"requests": 1},
)
class BroadcastsBeforeQuorum(Zab):
    """A leader broadcasts before a quorum has its history."""

    def is_established(self, server: Server, leader: Leader) -> bool:
        return True


@bugs.add(
    "ZB10",
    violates="integrity",
    length=14,
    found_at={**ONE_EPOCH, "requests": 2},
    missed_at={"requests": 1},
    source="ZOOKEEPER-1277",
)
class CounterOverflows(Zab):
    """The counter of a zxid overflows into the epoch; here after one transaction."""

    def next_zxid(self, server: Server, leader: Leader) -> Zxid:
        zxid = super().next_zxid(server, leader)
        return zxid if zxid.counter == 1 else Zxid(zxid.epoch + 1, 0)


@bugs.add(
    "ZB11",
    length=16,
    found_at={**ONE_EPOCH, "requests": 2, "faults": CRASH},
    missed_at={"requests": 1},
)
class AcceptsBeforeJoining(Zab):
    """A follower accepts transactions before it has the history that precedes them."""

    def has_joined(self, follower: Follower) -> bool:
        return True


@bugs.add(
    "ZB12",
    violates="primary integrity",
    length=19,
    found_at={**TWO_EPOCHS, "requests": 2},
    missed_at={"requests": 1},
)
class CountsOldAcknowledgements(Zab):
    """A leader counts acknowledgements of an earlier epoch."""

    def is_current_ack(self, leader: Leader, epoch: int) -> bool:
        return epoch <= leader.epoch


@bugs.add("ZB13", length=8, found_at={**ONE_EPOCH, "nodes": 3}, missed_at={"nodes": 1})
class CommitsAlone(Zab):
    """A leader commits a transaction that no follower has stored."""

    def is_committed(self, server: Server, leader: Leader, index: int) -> bool:
        return True


@bugs.add(
    "ZB14", length=21, found_at={**ONE_EPOCH, "nodes": 4, "requests": 2}, missed_at={"nodes": 3}
)
class DeliversFullHistory(Zab):
    """A follower delivers its full history on any commit."""

    def index_to_deliver(self, history: History, zxid: Zxid) -> int:
        return len(history)


@bugs.add(
    "ZB15",
    violates=SAFETY,
    length=18,
    found_at={**TWO_LEADERS, "faults": CRASH},
    missed_at={"faults": NO_FAULT},
)
class ForgetsPromises(Zab):
    """A node does not persist its promise."""

    def persist(self, before: Stable, after: Stable) -> tuple[Persist, ...]:
        return (Persist(replace(after, promised=after.current)),) if after != before else ()


@bugs.add(
    "ZB16", length=13, found_at={**ONE_EPOCH, "faults": CRASH}, missed_at={"faults": NO_FAULT}
)
class ForgetsHistory(Zab):
    """A node does not persist its history."""

    def persist(self, before: Stable, after: Stable) -> tuple[Persist, ...]:
        return (Persist(replace(after, history=())),) if after != before else ()


@bugs.add(
    "ZB17", length=13, found_at={**ONE_EPOCH, "faults": DISK_LOSS}, missed_at={"faults": NO_FAULT}
)
class RejoinsEmpty(Zab):
    """A node that has lost its disk participates as if it were new."""

    def after_disk_loss(self, node: NodeId) -> Server:
        return Server(node)


@bugs.add(
    "ZB18",
    length=11,
    misconfiguration={"network": Network(delivery=Delivery.ONCE)},
    found_at={**ONE_EPOCH, "requests": 2},
    missed_at={"requests": 1},
)
class ReorderingChannels(Zab):
    """Channels deliver in any order."""


@bugs.add(
    "ZB19",
    violates="primary integrity",
    length=23,
    found_at=THREE_EPOCHS,
    missed_at={"epochs": 2},
    source="ZooKeeper up to 3.3.3 (Medeiros 2012; ZOOKEEPER-3608)",
)
class IgnoresCurrentEpoch(Zab):
    """A leader chooses the history with the highest zxid, ignoring the current epochs."""

    def recency(self, report: Report) -> tuple[int, Zxid]:
        return 0, super().recency(report)[1]


@bugs.survivor("ZBC1", found_at=ONE_ELECTION, source="ours")
class FollowsAnyLeader(Zab):
    """A follower accepts messages from any leader. Its promised epoch has only one leader."""

    def follows(self, server: Server, source: NodeId) -> bool:
        return isinstance(server.role, Follower)


@bugs.survivor("ZBC2", found_at=ONE_ELECTION, source="ours")
class PicksEpochAlone(Zab):
    """A leader picks an epoch without a quorum. Nodes that have already promised it reject it."""

    def may_pick_epoch(self, nominee: Nominee) -> bool:
        return True
