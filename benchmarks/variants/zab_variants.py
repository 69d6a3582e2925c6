"""Held-out variants of Zab, model-written without running any search on them."""

# The docstring of a variant describes its methods.
# ruff: noqa: D102

from collections.abc import Hashable
from dataclasses import dataclass, replace

from paxiom.impl import zab
from paxiom.impl.names import NodeId, Round
from paxiom.impl.protocol import Effect, Persist, Send, Step


class DiffsWithoutTruncating(zab.Zab):
    """A follower whose last zxid is within the leader's range only gets the later transactions.

    Nobody checks that the leader has that zxid (ZOOKEEPER-1154).
    """

    def history_to_adopt(self, server: zab.Server, history: zab.History) -> zab.History:
        last = zab.last_zxid(server.history)
        if history and history[0].zxid <= last <= history[-1].zxid:
            return (*server.history, *(each for each in history if each.zxid > last))
        return history


@dataclass(frozen=True, slots=True)
class CachingServer(zab.Server):
    """The server's cache of its history lacks the transactions in ``uncached``."""

    uncached: frozenset[zab.Zxid] = frozenset()


@dataclass(frozen=True, slots=True)
class NewLeaderWithCache(zab.NewLeader):
    """The leader offers its cache too, and the follower takes the part that it would be sent."""

    cache: zab.History


def _booted_as(cls: type[zab.Server], step: Step[zab.Server]) -> Step[zab.Server]:
    return Step(cls(step.state.id, step.state.stable, step.state.role), step.effects)


class DiffsFromCacheWithHole(zab.Zab):
    """Transactions received in synchronization bypass the cache from which a leader sends diffs.

    The source is ZOOKEEPER-4925 (apache/zookeeper#2254).
    """

    def start(self, node: NodeId) -> Step[zab.Server]:
        return _booted_as(CachingServer, super().start(node))

    def recover(self, node: NodeId, record: Hashable) -> Step[zab.Server]:
        return _booted_as(CachingServer, super().recover(node, record))

    def finish_step(self, before: zab.Server, step: Step[zab.Server]) -> Step[zab.Server]:
        assert isinstance(before, CachingServer)
        effects: list[Effect] = []
        for effect in step.effects:
            if isinstance(effect, Send) and isinstance(effect.message, zab.NewLeader):
                history = effect.message.history
                cache = tuple(each for each in history if each.zxid not in before.uncached)
                effects.append(
                    Send(effect.to, NewLeaderWithCache(effect.message.epoch, history, cache))
                )
            else:
                effects.append(effect)
        return super().finish_step(before, Step(step.state, effects))

    def on_new_leader(
        self, server: zab.Server, leader: NodeId, message: zab.NewLeader
    ) -> Step[zab.Server]:
        assert isinstance(message, NewLeaderWithCache)
        step = super().on_new_leader(server, leader, message)
        if not self.may_join(server, message.epoch):
            return step
        after = step.state
        if index := zab.index_of(message.cache, zab.last_zxid(server.history)):
            after = self.adopt(after, message.epoch, server.history + message.cache[index:])
        assert isinstance(after, CachingServer)
        received = {each.zxid for each in after.history if each not in server.history}
        return Step(replace(after, uncached=after.uncached | received), step.effects)


@dataclass(frozen=True, slots=True)
class Snapshot:
    """A leader sends its state ahead of NEWLEADER, for a late follower that has none."""

    epoch: Round
    history: zab.History


@dataclass(frozen=True, slots=True)
class LoadingServer(zab.Server):
    """The server holds ``unsaved`` in memory only; ``must_save`` lasts for one attempt to join."""

    unsaved: zab.History = ()
    must_save: bool = False


def _on_disk(server: zab.Server) -> zab.Stable:
    assert isinstance(server, LoadingServer)
    saved = tuple(each for each in server.history if each not in server.unsaved)
    return replace(server.stable, history=saved)


class NeverSavesInterruptedSnapshot(zab.Zab):
    """A snapshot stays in memory only, if synchronization restarts before NEWLEADER arrives.

    The next attempt needs no snapshot, and so saves none. The source is ZOOKEEPER-3642, as quoted
    in apache/druid#13715.
    """

    def start(self, node: NodeId) -> Step[zab.Server]:
        return _booted_as(LoadingServer, super().start(node))

    def recover(self, node: NodeId, record: Hashable) -> Step[zab.Server]:
        return _booted_as(LoadingServer, super().recover(node, record))

    def admit(self, server: zab.Server, leader: zab.Leader, node: NodeId) -> Step[zab.Server]:
        step = super().admit(server, leader, node)
        snapshot = Send(node, Snapshot(leader.epoch, server.history))
        return Step(step.state, (snapshot, *step.effects)) if server.history else step

    def dispatch(
        self, server: zab.Server, source: NodeId, message: zab.Message | Snapshot
    ) -> Step[zab.Server] | None:
        if not isinstance(message, Snapshot):
            return super().dispatch(server, source, message)
        if (
            server.history
            or not self.follows(server, source)
            or not self.may_join(server, message.epoch)
        ):
            return None
        assert isinstance(server, LoadingServer)
        stable = replace(server.stable, history=message.history)
        return Step(replace(server, stable=stable, unsaved=message.history, must_save=True))

    def follow_oracle(self, server: zab.Server, leader: NodeId) -> Step[zab.Server]:
        assert isinstance(server, LoadingServer)
        return super().follow_oracle(replace(server, must_save=False), leader)

    def adopt(self, server: zab.Server, epoch: int, history: zab.History) -> zab.Server:
        assert isinstance(server, LoadingServer)
        if server.must_save or isinstance(server.role, zab.Prospective):
            server = replace(server, unsaved=(), must_save=False)
        return super().adopt(server, epoch, history)

    def finish_step(self, before: zab.Server, step: Step[zab.Server]) -> Step[zab.Server]:
        step = super().finish_step(before, step)
        durable = self.persist(_on_disk(before), _on_disk(step.state))
        others = tuple(each for each in step.effects if not isinstance(each, Persist))
        return Step(step.state, self.order_effects(durable, others))


class DeliversOnProposal(zab.Zab):
    """A follower that forms a quorum with its leader delivers a proposal as soon as it stores it.

    The source is https://www.mail-archive.com/dev@zookeeper.apache.org/msg31553.html. This is safe
    because the leader writes before it proposes. Both nodes thus stored the history in this epoch
    before promising a later one, and the quorum of every later epoch contains one of them.
    """

    def on_propose(
        self, server: zab.Server, leader: NodeId, message: zab.Propose
    ) -> Step[zab.Server] | None:
        step = super().on_propose(server, leader, message)
        if step is None or not self.quorum.is_quorum({server.id, leader}):
            return step
        return Step(replace(step.state, delivered=len(step.state.history)), step.effects)


FLAWED = (DiffsWithoutTruncating, DiffsFromCacheWithHole, NeverSavesInterruptedSnapshot)
CORRECT = (DeliversOnProposal,)
