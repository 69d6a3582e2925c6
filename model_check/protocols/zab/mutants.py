"""Mutants of Zab.

Those with a source reproduce bugs in ZooKeeper and omissions in the Zab paper.
"""

from collections.abc import Hashable
from dataclasses import replace

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Effect, Persist, Step
from paxiom.impl.zab import (
    ZERO_ZXID,
    AckEpoch,
    AckLeader,
    Follower,
    History,
    Leader,
    Message,
    Nominee,
    Peer,
    Ping,
    Prospective,
    Report,
    Server,
    Stable,
    Transaction,
    Zab,
    Zxid,
)
from paxiom.impl.zab.core import last_zxid
from paxiom.model_check.model.environment import Faults, Network
from paxiom.model_check.protocols.mutant import mutant
from paxiom.model_check.protocols.zab.model import TCP, zab

CRASH = Faults(crashes=1)
DISK_LOSS = Faults(disk_losses=1)


@mutant(zab, "durability", elections=1, faults=CRASH, leaders=1, epochs=1)
class AcknowledgesBeforeWriting(Zab):
    """A follower persists the epoch that it has joined, but not the history it was sent.

    (ZOOKEEPER-3911; ZOOKEEPER-3023)
    """

    def persist(self, before: Stable, after: Stable) -> tuple[Persist, ...]:
        if after.current > before.current:
            return (Persist(replace(after, history=before.history)),)
        return (Persist(after),) if after != before else ()


@mutant(zab, "durability", elections=2, faults=Faults(), leaders=1, epochs=1)
class DeliversUncommitted(Zab):
    """A node that loses its leader delivers its full history, committed or not (ZOOKEEPER-2845)."""

    def delivered_without_leader(self, server: Server) -> int:
        return len(server.history)


@mutant(zab, "leader completeness", elections=1, faults=Faults(crashes=3), epochs=3)
class WritesEpochFirst(Zab):
    """A follower that joins persists the epoch, then the history, in two writes.

    (ZOOKEEPER-4643)
    """

    def persist(self, before: Stable, after: Stable) -> tuple[Persist, ...]:
        first = replace(after, history=before.history)
        writes = tuple(dict.fromkeys((first, after)))
        return tuple(map(Persist, writes)) if after != before else ()


@mutant(zab, "durability", elections=1, faults=CRASH, leaders=1, epochs=1)
class RespondsBeforePersisting(Zab):
    """A node responds before it persists its state (ZOOKEEPER-4646; ZOOKEEPER-4685)."""

    def order_effects(
        self, durable: tuple[Persist, ...], others: tuple[Effect, ...]
    ) -> tuple[Effect, ...]:
        return (*others, *durable)


@mutant(zab, "durability", elections=1, faults=Faults(), leaders=1, epochs=1, nodes=4)
class DeliversOnJoining(Zab):
    """A follower delivers the leader's history before it is committed (ZOOKEEPER-4394)."""

    def delivered_on_joining(self, server: Server) -> int:
        return len(server.history)


@mutant(zab, "durability", elections=1, faults=Faults(), leaders=1, epochs=1, requests=2)
class SkipsSyncingFollowers(Zab):
    """A leader proposes only to followers that have acknowledged its history.

    (Disalg-ICS-NJU/zookeeper-tla-spec, protocol-spec/issues.md, issue 3)
    """

    def receives_proposals(self, peer: Peer) -> bool:
        return peer.acked is not None


@mutant(zab, "durability", elections=1, faults=Faults(), leaders=1, epochs=1, nodes=4)
class CommitsFullHistory(Zab):
    """A leader tells a follower that joins late to commit the full history it was sent.

    (Disalg-ICS-NJU/zookeeper-tla-spec, protocol-spec/issues.md, issue 3)
    """

    def commit_on_joining(self, server: Server, acked: Zxid) -> Zxid:
        return acked


@mutant(zab, "election safety", elections=2, faults=Faults(), epochs=1)
class PicksPromisedEpoch(Zab):
    """A leader proposes an epoch that others may have promised already."""

    def next_epoch(self, nominee: Nominee) -> int:
        return min(promised for _, promised in nominee.promises) + 1


@mutant(zab, "election safety", elections=2, faults=Faults(), epochs=1)
class PromisesTwice(Zab):
    """A follower promises the same epoch twice."""

    def may_promise(self, server: Server, epoch: int) -> bool:
        return epoch >= server.stable.promised


@mutant(zab, "leader completeness", elections=2, faults=Faults(), epochs=3)
class ReportsPromisedEpoch(Zab):
    """A follower reports the last epoch that it has promised, not the one it has joined."""

    def epoch_to_report(self, stable: Stable) -> int:
        return stable.promised


@mutant(zab, "leader completeness", elections=2, faults=Faults(), epochs=3)
class CountsOldPromises(Zab):
    """A leader counts promises of an earlier epoch."""

    def is_current_promise(self, prospective: Prospective, ack: AckEpoch) -> bool:
        return ack.epoch <= prospective.epoch


@mutant(zab, "election safety", elections=2, faults=Faults(), epochs=1)
class StartsWithOwnHistory(Zab):
    """A leader starts its epoch with its own history."""

    def may_choose_history(self, reports: frozenset[Report]) -> bool:
        return True


@mutant(zab, "leader completeness", elections=2, faults=Faults(), leaders=1)
class IgnoresHistoryLength(Zab):
    """A leader chooses any history of the latest epoch, not the longest."""

    def recency(self, report: Report) -> tuple[int, Zxid]:
        return report.current, Zxid(0, -len(report.history))


@mutant(zab, "joined epoch was promised", elections=3, faults=Faults())
class JoinsAnyEpoch(Zab):
    """A follower joins an epoch after it has promised a later one."""

    def may_join(self, server: Server, epoch: int) -> bool:
        return True


@mutant(zab, "durability", elections=2, faults=Faults())
class KeepsExtraTransactions(Zab):
    """A follower keeps transactions beyond the history that it is sent."""

    def history_to_adopt(self, server: Server, history: History) -> History:
        return (*history, *server.history[len(history) :])


@mutant(zab, "primary integrity", elections=2, faults=Faults(), leaders=1, requests=2)
class BroadcastsBeforeQuorum(Zab):
    """A leader broadcasts before a quorum has its history."""

    def is_established(self, server: Server, leader: Leader) -> bool:
        return True


@mutant(zab, "integrity", elections=1, faults=Faults(), leaders=1, epochs=1, requests=2)
class CounterOverflows(Zab):
    """The counter of a zxid overflows into the epoch; here after one transaction.

    (ZOOKEEPER-1277)
    """

    def next_zxid(self, server: Server, leader: Leader) -> Zxid:
        zxid = super().next_zxid(server, leader)
        return zxid if zxid.counter == 1 else Zxid(zxid.epoch + 1, 0)


@mutant(zab, "durability", elections=1, faults=CRASH, leaders=1, epochs=1, requests=2)
class AcceptsBeforeJoining(Zab):
    """A follower accepts transactions before it has the history that precedes them."""

    def has_joined(self, follower: Follower) -> bool:
        return True


@mutant(zab, "primary integrity", elections=2, faults=Faults(), leaders=1, requests=2)
class CountsOldAcknowledgements(Zab):
    """A leader counts acknowledgements of an earlier epoch."""

    def is_current_ack(self, leader: Leader, epoch: int) -> bool:
        return epoch <= leader.epoch


@mutant(zab, "durability", elections=1, faults=Faults(), leaders=1, epochs=1)
class CommitsAlone(Zab):
    """A leader commits a transaction that no follower has stored."""

    def is_committed(self, server: Server, leader: Leader, index: int) -> bool:
        return True


@mutant(zab, "durability", elections=1, faults=Faults(), leaders=1, epochs=1, nodes=4, requests=2)
class DeliversFullHistory(Zab):
    """A follower delivers its full history on any commit."""

    def index_to_deliver(self, history: History, zxid: Zxid) -> int:
        return len(history)


@mutant(zab, "election safety", elections=2, faults=CRASH, epochs=1)
class ForgetsPromises(Zab):
    """A node does not persist its promise."""

    def persist(self, before: Stable, after: Stable) -> tuple[Persist, ...]:
        return (Persist(replace(after, promised=after.current)),) if after != before else ()


@mutant(zab, "durability", elections=1, faults=CRASH, leaders=1, epochs=1)
class ForgetsHistory(Zab):
    """A node does not persist its history."""

    def persist(self, before: Stable, after: Stable) -> tuple[Persist, ...]:
        return (Persist(replace(after, history=())),) if after != before else ()


@mutant(zab, "durability", elections=1, faults=DISK_LOSS, leaders=1, epochs=1)
class RejoinsEmpty(Zab):
    """A node that has lost its disk participates as if it were new."""

    def after_disk_loss(self, node: NodeId) -> Server:
        return Server(node)


@mutant(
    zab,
    "durability",
    network=Network(),
    elections=1,
    faults=Faults(),
    leaders=1,
    epochs=1,
    requests=2,
)
class ReorderingChannels(Zab):
    """Channels deliver in any order."""


@mutant(zab, "primary integrity", elections=2, faults=Faults(), epochs=3)
class IgnoresCurrentEpoch(Zab):
    """A leader chooses the history with the highest zxid, ignoring the current epochs.

    (ZooKeeper up to 3.3.3, Medeiros 2012; ZOOKEEPER-3608)
    """

    def recency(self, report: Report) -> tuple[int, Zxid]:
        return 0, super().recency(report)[1]


@mutant(zab, "durability", elections=1, faults=Faults(), leaders=1, epochs=1)
class CreditsLaterProposals(Zab):
    """A leader takes a follower's ACK-LD to cover what it has proposed since NEWLEADER, too."""

    def on_ack_leader(self, server: Server, source: NodeId, ack: AckLeader) -> Step[Server] | None:
        return super().on_ack_leader(server, source, replace(ack, last=last_zxid(server.history)))


@mutant(zab, "durability", elections=2, faults=CRASH, leaders=1, nodes=2)
class ErasesHistoryBeforeWriting(Zab):
    """A node that joins an epoch erases its history on disk, then writes the new one."""

    def persist(self, before: Stable, after: Stable) -> tuple[Persist, ...]:
        if after.current > before.current and before.history:
            return Persist(replace(before, history=())), Persist(after)
        return super().persist(before, after)


@mutant(zab, "durability", network=TCP, faults=Faults(), nodes=2, leaders=1, epochs=1, requests=2)
class FollowsAcrossReset(Zab):
    """A follower carries on after its connection breaks, although it may have missed a proposal."""

    def must_rejoin(self, server: Server, peer: NodeId) -> bool:
        return False


@mutant(zab, None, elections=1, faults=CRASH)
class FollowsAnyLeader(Zab):
    """A follower accepts messages from any leader.

    Safe: on NewEpoch or NewLeader, the follower acts as if the oracle had just named the sender,
    and the oracle may name any leader. It accepts proposals and commits only in its promised epoch,
    which has only one leader. The cost is that a message of an outdated leader, or any broken
    connection, makes the follower leave its leader and join again.
    """

    def follows(self, server: Server, source: NodeId) -> bool:
        return isinstance(server.role, Follower)


# --- liveness -------------------------------------------------------------------------------------


@mutant(
    zab,
    "termination",
    liveness=True,
    faults=Faults(crash_stops=1),
    nodes=4,
    leaders=1,
    epochs=1,
    elections=1,
)
class PicksEpochAlone(Zab):
    """A leader picks an epoch without waiting for a quorum.

    This does not affect safety, because a quorum must still promise the epoch. But if the leader
    needs two followers, it can time out between their promises, again and again.
    """

    def may_pick_epoch(self, nominee: Nominee) -> bool:
        return True


@mutant(zab, "termination", liveness=True, faults=Faults(crashes=1, nodes=(NodeId("n3"),)))
class IgnoresLaterEpoch(Zab):
    """A leader keeps its epoch, which a follower that has promised a later one can never join.

    ZooKeeper's follower can loop in this way (the reproduction akihirosuda/zookeeper-bug01).
    """

    def is_superseded(self, leader: Leader, promised: int) -> bool:
        return False


@mutant(zab, "termination", liveness=True, faults=CRASH, nodes=2, leaders=1, epochs=1)
class NeverAbandonsEpoch(Zab):
    """A prospective leader waits forever for a promise that a crash has kept from it."""

    def times_out(self, role: Nominee | Prospective | Leader) -> bool:
        return False


@mutant(zab, "termination", liveness=True, faults=CRASH, nodes=2, leaders=1, epochs=1)
class CountsAnyPing(Zab):
    """Any ping resets the timeout, so a follower that has restarted never joins again."""

    def is_heartbeat(self, state: Server, source: NodeId, message: Message) -> bool:
        return isinstance(message, Ping)


@mutant(zab, "termination", liveness=True, faults=CRASH, nodes=2, leaders=1, epochs=1)
class CommitsNothingOnJoining(Zab):
    """A follower that joins is not told what is committed, and waits for the next transaction."""

    def commit_on_joining(self, server: Server, acked: Zxid) -> Zxid:
        return ZERO_ZXID


@mutant(zab, "monotone promise", elections=2, faults=Faults())
class PromisesLowerEpochs(Zab):
    """A follower promises any epoch other than the one that it has promised last."""

    def may_promise(self, server: Server, epoch: int) -> bool:
        return epoch != server.stable.promised


@mutant(zab, "sound commit index", nodes=2, elections=2, requests=2, faults=Faults())
class OrdersByCounter(Zab):
    """A history is sorted by the counters of its zxids, regardless of their epochs."""

    def append(self, server: Server, transaction: Transaction) -> Server:
        history = sorted((*server.history, transaction), key=lambda entry: entry.zxid.counter)
        return replace(server, stable=replace(server.stable, history=tuple(history)))


@mutant(zab, "restarted nodes take part", liveness=True, faults=CRASH, nodes=2, leaders=1, epochs=1)
class IgnoresItsDisk(Zab):
    """A node retires after every crash, as if it had lost its disk."""

    def recover(self, node: NodeId, record: Hashable) -> Step[Server]:
        return super().recover(node, None)
