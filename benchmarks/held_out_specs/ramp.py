"""RAMP-Fast read-atomic transactions (Bailis et al., 2014), one reader.

This spec is model-written, from the guide alone.
"""

from paxiom.logic import Ordered, Relation, Sort, Spec, action, forall, implies, safety, when


class Key(Sort):
    pass


class Txn(Ordered):
    pass


class Ramp(Spec):
    writes: Relation[Txn, Key]
    started: Relation[Txn]
    version: Relation[Key, Txn]
    ack: Relation[Key, Txn]
    commit_msg: Relation[Txn]
    committed: Relation[Key, Txn]
    first_read: Relation[Key, Txn]
    fetch_msg: Relation[Key, Txn]

    @action
    def buffer(self, t: Txn, k: Key):
        return when(~self.started(t)).then(self.writes.add(t, k))

    @action
    def start(self, t: Txn):
        return when(~self.started(t)).then(self.started.add(t))

    @action
    def prepare(self, t: Txn, k: Key):
        return when(self.started(t) & self.writes(t, k)).then(
            self.version.add(k, t), self.ack.add(k, t)
        )

    @action
    def decide(self, t: Txn):
        ready = forall(Key, lambda k: implies(self.writes(t, k), self.ack(k, t)))
        return when(self.started(t) & ready).then(self.commit_msg.add(t))

    @action
    def commit(self, t: Txn, k: Key):
        return when(self.commit_msg(t) & self.writes(t, k)).then(self.committed.add(k, t))

    @action
    def read(self, k: Key, t: Txn):
        latest = forall(
            Txn, lambda u: ~self.first_read(k, u) & implies(self.committed(k, u), u <= t)
        )
        return when(self.committed(k, t) & latest).then(self.first_read.add(k, t))

    @action
    def repair(self, k: Key, j: Key, t: Txn):
        behind = forall(Txn, lambda u: implies(self.first_read(j, u), u < t))
        return when(self.first_read(k, t) & self.writes(t, j) & behind).then(
            self.fetch_msg.add(j, t)
        )

    @safety
    def second_round_finds_committed_version(self, k: Key, t: Txn):
        return implies(self.fetch_msg(k, t), self.version(k, t) & self.commit_msg(t))
