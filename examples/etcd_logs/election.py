"""Raft's elections as etcd runs them without pre-vote, and the events that each step logs.

    paxiom check examples/etcd_logs/election.py
    paxiom replay examples/etcd_logs/n?.jsonl examples/etcd_logs/election.py --logged logged

The model has no entries, so a voter may refuse any candidate, as if its own log were longer.
cluster.py records the events of a real cluster, and docs/existing-code/logs.md is the guide.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Any, Literal

from paxiom import (
    Bound,
    Delivery,
    Faults,
    Model,
    Network,
    NodeId,
    Persist,
    Protocol,
    Send,
    Step,
    Subject,
    TakenStep,
    always,
    broadcast,
    node_ids,
    reachable,
)


@dataclass(frozen=True)
class Member:
    """A member of the cluster. etcd begins in term 1."""

    name: NodeId
    term: int = 1
    vote: NodeId | None = None
    leader: NodeId | None = None
    voters: frozenset[NodeId] = frozenset()  # of a candidate

    @property
    def leads(self) -> bool:
        """Whether it is the leader of its term."""
        return self.leader == self.name


@dataclass(frozen=True)
class Message:
    """A request for a vote, a vote, a heartbeat, or the answer to the heartbeat of an old term."""

    kind: Literal["request", "vote", "heartbeat", "outdated"]
    term: int


@dataclass(frozen=True)
class Election(Protocol[Member, Message]):
    """The election among ``nodes``."""

    nodes: tuple[NodeId, ...]

    def start(self, node: NodeId) -> Step[Member]:
        """Start as a follower."""
        return Step(Member(node))

    def recover(self, node: NodeId, record: Any) -> Step[Member]:
        """Restart as a follower, with the term and the vote from the disk."""
        return Step(Member(node, *(record or ())))

    def timers(self, state: Member) -> tuple[str, ...]:
        """A leader may campaign too, since it steps down when it hears from no quorum."""
        return ("election", "heartbeat") if state.leads else ("election",)

    def fire(self, state: Member, timer: object) -> Step[Member]:
        """Send heartbeats, or campaign in a new term."""
        others = self.others(state.name)
        if timer == "heartbeat":
            return Step(state, broadcast(others, Message("heartbeat", state.term)))
        candidate = Member(state.name, state.term + 1, state.name, None, frozenset({state.name}))
        return durable(state, candidate, *broadcast(others, Message("request", candidate.term)))

    def receive(self, state: Member, source: NodeId, message: Message) -> Iterator[Step[Member]]:
        """Adopt a higher term, and then handle the message."""
        if message.term < state.term:
            if message.kind == "heartbeat":
                yield Step(state, (Send(source, Message("outdated", state.term)),))
            return
        member = Member(state.name, message.term) if message.term > state.term else state
        if message.kind == "request" and not (member.vote or member.leader):
            vote = Send(source, Message("vote", member.term))
            yield durable(state, replace(member, vote=source), vote)
        elif message.kind == "vote" and member.voters:
            member = self.count_vote(member, source)
        elif message.kind == "heartbeat":
            member = replace(member, leader=source, voters=frozenset())
        if member != state:
            yield durable(state, member)

    def count_vote(self, candidate: Member, voter: NodeId) -> Member:
        """A candidate leads once a majority has voted for it."""
        voters = candidate.voters | {voter}
        if 2 * len(voters) > len(self.nodes):
            return replace(candidate, leader=candidate.name, voters=frozenset())
        return replace(candidate, voters=voters)


def durable(before: Member, after: Member, *sends: Send) -> Step[Member]:
    """Write a new term or vote to the disk, and only then send."""
    record = after.term, after.vote
    writes = () if record == (before.term, before.vote) else (Persist(record),)
    return Step(after, (*writes, *sends))


@always(Subject.PAIR)
def one_leader(first: Member, second: Member) -> bool:
    """A term has at most one leader."""
    return not (first.leads and second.leads and first.term == second.term)


@reachable(Subject.NODE)
def some_leader(member: Member) -> bool:
    """A member is elected."""
    return member.leads


def model(
    *,
    nodes: int = 3,
    faults: Faults = Faults(crashes=1),
    network: Network = Network(delivery=Delivery.DUPLICATING),
) -> Model:
    """Return the election. Its bounds apply to a search, and not to a log."""
    return Model(
        protocol=Election(node_ids(nodes)),
        properties=(one_leader, some_leader),
        faults=faults,
        network=network,
        bounds=(Bound("term <= 2", lambda member: member.term <= 2),),  # noqa: PLR2004
    )


def logged(step: TakenStep) -> Iterator[dict[str, object]]:
    """Yield the events that etcd logs for a step. Heartbeats and most arrivals are silent."""
    before, after = step.before, step.after
    if after is None:  # a killed process logs nothing
        return
    line = {"$file": step.node, "term": after.term}
    if before is None:
        yield line | {"event": "restart"}
        return
    peer = step.arguments.get("source")
    is_new = after.term > before.term
    if is_new:
        yield line | ({"event": "adopt", "peer": peer} if peer else {"event": "campaign"})
    if peer and after.vote and (is_new or not before.vote):
        yield line | {"event": "vote", "peer": peer}
    if after.leader and after.leader != before.leader:
        yield line | ({"event": "lead"} if after.leads else {"event": "follow", "peer": peer})
