"""Single-decree Paxos as an ordinary mutable class, checked through ``Objects``.

It follows impl/paxos.py rule by rule, so it has exactly the states and transitions of the built-in
model. A ballot is a pair (round, proposer), and a vote a pair (ballot, value).

    paxiom check examples/existing_code/mutable_paxos.py
"""

from dataclasses import replace
from typing import Any

from paxiom import Bound, Decide, Faults, Model, Network, Node, NodeId, Objects, Value
from paxiom.protocols import paxos

Ballot = tuple[int, str]
Vote = tuple[Ballot, Value]


class Attempt:
    """A proposer's attempt to have a value chosen."""

    def __init__(self, value: Value) -> None:
        self.value = value
        self.promises: set[tuple[NodeId, Vote | None]] = set()
        self.asked_for_votes = False


class Paxos(Node):
    """A proposer, an acceptor and a learner."""

    promised: Ballot | None
    accepted: Vote | None
    used: Ballot | None
    decided: Value | None

    def __init__(self, name: NodeId, nodes: tuple[NodeId, ...], disk: Any) -> None:
        super().__init__(name, nodes, disk)
        self.promised, self.accepted, self.used, self.decided = disk or (None, None, None, None)
        self.attempt: Attempt | None = None
        self.votes: dict[NodeId, Vote] = {}
        if disk is None:
            self.save()

    def save(self) -> None:
        """Write what must survive a crash."""
        self.persist((self.promised, self.accepted, self.used, self.decided))

    def broadcast(self, **message: object) -> None:
        """Send a message to all nodes."""
        for node in self.nodes:
            self.send(node, message)

    def request(self, command: Value) -> None:
        """Propose a client's value, unless this node has already proposed."""
        if not self.attempt and not self.decided:
            self.prepare(command)

    def timers(self) -> list[str]:
        """Let a proposer retry until it learns the decision."""
        return ["retry"] if self.attempt and not self.decided else []

    def fire(self, timer: str) -> None:
        """Retry with a higher ballot."""
        assert self.attempt
        self.prepare(self.attempt.value)

    def prepare(self, value: Value) -> None:
        """Phase 1a: pick this node's lowest ballot above all that it knows."""
        number, owner = max(self.used or (1, ""), self.promised or (1, ""))
        self.used = (number + (owner >= self.name), self.name)
        self.attempt = Attempt(value)
        self.save()
        self.broadcast(type="prepare", ballot=self.used)

    def receive(self, source: NodeId, message: dict[str, Any]) -> None:
        """Call the method for the message's type."""
        getattr(self, "on_" + message.pop("type"))(source, **message)

    def on_prepare(self, source: NodeId, ballot: Ballot) -> None:
        """Phase 1b: promise, and report the last vote."""
        if self.promised is None or ballot > self.promised:
            self.promised = ballot
            self.save()
            self.send(source, {"type": "promise", "ballot": ballot, "vote": self.accepted})

    def on_promise(self, source: NodeId, ballot: Ballot, vote: Vote | None) -> None:
        """Phase 2a: with a majority of promises, propose the value of the highest vote."""
        attempt = self.attempt
        if not attempt or attempt.asked_for_votes or ballot != self.used:
            return
        attempt.promises.add((source, vote))
        if 2 * len(attempt.promises) > len(self.nodes):
            votes = [reported for _, reported in attempt.promises if reported]
            value = max(votes, key=lambda reported: reported[0])[1] if votes else attempt.value
            attempt.promises.clear()
            attempt.asked_for_votes = True
            self.broadcast(type="accept", ballot=ballot, value=value)

    def on_accept(self, source: NodeId, ballot: Ballot, value: Value) -> None:
        """Phase 2b: vote, unless a higher ballot was promised."""
        if self.promised is None or ballot >= self.promised:
            self.promised = ballot
            self.accepted = (ballot, value)
            self.save()
            self.send(source, {"type": "accepted", "vote": self.accepted})

    def on_accepted(self, source: NodeId, vote: Vote) -> None:
        """Keep each acceptor's last vote, and decide once a majority have cast the same."""
        if self.decided or (source in self.votes and self.votes[source][0] >= vote[0]):
            return
        self.votes[source] = vote
        if 2 * list(self.votes.values()).count(vote) > len(self.nodes):
            self.votes.clear()
            self.decided = vote[1]
            self.save()
            self.emit(Decide(self.decided))


def model(*, nodes: int = 3, ballots: int = 2, faults: Faults | None = None) -> Model:
    """Return the built-in model of Paxos, with the mutable class in place of its protocol."""
    built_in = paxos(nodes=nodes, ballots=ballots, faults=faults or Faults(), network=Network())
    proposers = built_in.nodes[:ballots]

    def within(node: Paxos) -> bool:
        used = node.used
        return not used or (used[0] - 1) * len(proposers) + proposers.index(used[1]) < ballots

    return replace(
        built_in,
        name="mutable Paxos",
        # The built-in model ignores the order in which votes arrive.
        protocol=Objects(Paxos, built_in.nodes, dict_order=False),
        bounds=(Bound(f"ballots <= {ballots}", within),),
    )
