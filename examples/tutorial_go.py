"""A tutorial's Raft election in Go, transcribed, then one mistake at a time.

paxiom check examples/tutorial_go.py:printed, and so on: docs/sample-nodes.md tells the story.

Each rule quotes the line that it stands for. The sample asks for votes, but nothing in it answers.
So a peer answers as in Figure 2 of the Raft paper, unless a rule says otherwise.
"""
# ruff: noqa: D102 - the methods are those of Protocol, explained there

from collections.abc import Hashable
from dataclasses import dataclass, replace
from enum import Enum

from paxiom import (
    Bound,
    Faults,
    Lead,
    Model,
    Network,
    NodeId,
    Persist,
    Protocol,
    Round,
    Rounds,
    Send,
    Step,
    Subject,
    always,
    always_eventually,
    broadcast,
    node_ids,
)
from paxiom.model_check.model.monitors import LogMonitor
from paxiom.spec.properties.replicated_log import election_safety, some_leader

Last = tuple[int, int]  # the term and the index of the last entry in a log


class NodeState(Enum):
    """Follower, Candidate or Leader."""

    FOLLOWER = "follower"
    CANDIDATE = "candidate"
    LEADER = "leader"


@dataclass(frozen=True)
class Node:
    """RaftNode, with the variables of runCandidate."""

    id: NodeId
    current_term: Round = 0
    voted_for: NodeId | None = None
    last: Last = (0, 0)  # of log
    state: NodeState = NodeState.FOLLOWER
    term: Round = 0
    votes: int = 0
    waits_for: frozenset[NodeId] = frozenset()  # wg


@dataclass(frozen=True)
class RequestVote:
    """A call of requestVote; with ``last``, if it says anything about the log."""

    term: Round
    last: Last | None


@dataclass(frozen=True)
class Vote:
    """What the call returned."""

    term: Round
    granted: bool


@dataclass(frozen=True)
class Printed(Protocol[Node, RequestVote | Vote]):
    """The sample as printed. The first ``ahead`` nodes have an entry that the others lack."""

    ahead: int = 0
    nodes: tuple[NodeId, ...] = node_ids(3)

    # Rules.

    def ask(self, node: Node) -> Step[Node]:
        """``return true``: requestVote asks nobody."""
        return self.count(node, replace(node, votes=len(self.nodes)))

    def told(self, node: Node) -> Last | None:
        """``n.requestVote(peerId, term)``: nothing about the log."""
        return None

    def may_go_on(self, node: Node) -> bool:
        """``wg.Wait()``: not before all peers have answered."""
        return not node.waits_for

    def in_new_term(self, node: Node) -> NodeState:
        """No line says ``n.state = Follower``."""
        return node.state

    def stored(self, node: Node) -> tuple[Persist, ...]:
        """``// Persistent state``: no line writes it to a disk."""
        return ()

    # Events.

    def start(self, node: NodeId) -> Step[Node]:
        return Step(Node(node, last=(1, 1) if node in self.nodes[: self.ahead] else (0, 0)))

    def recover(self, node: NodeId, record: Hashable) -> Step[Node]:
        return Step(record) if isinstance(record, Node) else self.start(node)

    def timers(self, state: Node) -> tuple[str, ...]:
        leads = state.state is NodeState.LEADER
        return () if leads or not self.may_go_on(state) else ("election",)

    def fire(self, state: Node, timer: Hashable) -> Step[Node]:
        term = state.current_term + 1
        node = replace(state, current_term=term, voted_for=state.id, term=term, votes=1)
        return self.ask(replace(node, state=NodeState.CANDIDATE))

    def receive(
        self, state: Node, source: NodeId, message: RequestVote | Vote
    ) -> Step[Node] | None:
        match message:
            case RequestVote():
                return self.answer(state, source, message)
            case Vote(term, granted) if term == state.term and source in state.waits_for:
                left = state.waits_for - {source}
                return self.count(
                    state, replace(state, votes=state.votes + granted, waits_for=left)
                )
            case _:
                return None

    def answer(self, before: Node, candidate: NodeId, request: RequestVote) -> Step[Node]:
        """Vote once in each term, for a candidate whose log is not behind."""
        node = before
        if request.term > node.current_term:
            state = self.in_new_term(node)
            node = replace(node, current_term=request.term, voted_for=None, state=state)
        granted = (
            request.term == node.current_term
            and node.voted_for in (None, candidate)
            and (request.last is None or request.last >= node.last)
        )
        if granted:
            node = replace(node, voted_for=candidate)
        return self.step(before, node, Send(candidate, Vote(request.term, granted)))

    def count(self, before: Node, node: Node) -> Step[Node]:
        """``if n.state != Candidate || n.currentTerm != term``, then ``if votes >= quorum``."""
        stands = node.state is NodeState.CANDIDATE and node.current_term == node.term
        if stands and self.may_go_on(node) and node.votes >= len(self.nodes) // 2 + 1:
            node = replace(node, state=NodeState.LEADER)
        return self.step(before, node)

    def step(self, before: Node, node: Node, *sent: Send) -> Step[Node]:
        """Store the new state, and say in which term the node leads."""
        leads = node.state is NodeState.LEADER
        is_new = (before.state, before.current_term) != (node.state, node.current_term)
        lead = [Lead(node.current_term)] if leads and is_new else []
        return Step(node, (*self.stored(node), *lead, *sent))


class Connected(Printed):
    """The sample with requestVote connected to the peers, and nothing else changed."""

    def ask(self, node: Node) -> Step[Node]:
        peers = self.others(node.id)
        request = RequestVote(node.term, self.told(node))
        return self.step(
            node, replace(node, waits_for=frozenset(peers)), *broadcast(peers, request)
        )


class Repaired(Connected):
    """The connected sample; each method repairs one mistake."""

    def told(self, node: Node) -> Last | None:
        """Say what the last entry is, so that only a complete log wins."""
        return node.last

    def may_go_on(self, node: Node) -> bool:
        """A majority is enough, and an election may begin before the last has ended."""
        return True

    def in_new_term(self, node: Node) -> NodeState:
        """A node that learns of a new term becomes a follower."""
        return NodeState.FOLLOWER

    def stored(self, node: Node) -> tuple[Persist, ...]:
        """Store before anything is sent."""
        kept = Node(node.id, node.current_term, node.voted_for, node.last)
        return (Persist(kept),)


Shown = tuple[NodeState, Last]


@always(Subject.NODES)
def leaders_are_complete(shown: tuple[Shown | None, ...]) -> bool:
    """A leader has every entry that most nodes have."""
    lasts = sorted((each[1] for each in shown if each), reverse=True)
    on_most = lasts[len(shown) // 2 :][:1]  # none, if too many are down to tell
    leaders = [last for state, last in filter(None, shown) if state is NodeState.LEADER]
    return all([last] >= on_most for last in leaders)


def model(protocol: Printed, *, terms: int = 2, **faults: int) -> Model:
    """Return a model that asks for one leader in each term, with all that is committed."""
    return Model(
        name="tutorial",
        protocol=protocol,
        properties=(election_safety, leaders_are_complete, some_leader),
        monitor=LogMonitor(),
        observe=lambda node: (node.state, node.last),
        bounds=(Bound(f"terms <= {terms}", lambda node: node.current_term <= terms),),
        faults=Faults(**faults),
    )


# --- as printed, and one mistake at a time --------------------------------------------------------


def printed() -> Model:
    """The sample as printed: requestVote always returns true."""
    return model(Printed())


def connected(*, repaired: bool = False) -> Model:
    """The sample with requestVote connected: all mistakes at once."""
    return model(Repaired() if repaired else Connected())


class Ignorant(Repaired):
    """Votes for a node that lacks what is committed."""

    told = Printed.told


def ignorant(*, repaired: bool = False) -> Model:
    """n1 and n2 have an entry, so it is committed. n3 lacks it."""
    return model((Repaired if repaired else Ignorant)(ahead=2))


class Proud(Repaired):
    """Leads any term that it hears of, if it has led before."""

    in_new_term = Printed.in_new_term


def proud(*, repaired: bool = False) -> Model:
    """A leader hears of a new term."""
    return model(Repaired() if repaired else Proud())


class Forgetful(Repaired):
    """Votes again after a restart."""

    stored = Printed.stored


def forgetful(*, repaired: bool = False) -> Model:
    """A node restarts."""
    return model(Repaired() if repaired else Forgetful(), terms=1, crashes=1)


class Stuck(Repaired):
    """Waits for every peer."""

    may_go_on = Printed.may_go_on


def stuck(*, repaired: bool = False) -> Model:
    """Nobody reaches n3."""
    protocol = Repaired() if repaired else Stuck()
    n1, n2, n3 = protocol.nodes
    return replace(model(protocol), network=Network(broken=((n1, n3), (n2, n3))))


# --- two candidates at the same pace --------------------------------------------------------------

Pair = tuple[Node, Node]


@dataclass(frozen=True)
class InStep(Protocol[Pair, None]):
    """n3 has died. n1 and n2 notice it at the same moment, and all calls take equally long.

    ``case Candidate: n.runCandidate()``: a candidate that loses starts the next election
    at once. If a node ``waits`` for a random time instead, one of them may be first.
    """

    waits: bool
    nodes: tuple[NodeId, ...] = (NodeId("both"),)

    def start(self, node: NodeId) -> Step[Pair]:
        n1, n2, _ = Repaired().nodes
        return Step((Node(n1), Node(n2)))

    def receive(self, state: Pair, source: NodeId, message: None) -> None:
        """What they send each other is in the steps of fire()."""

    def timers(self, state: Pair) -> tuple[str, ...]:
        if one_leads(state):
            return ()
        return ("both", "n1", "n2") if self.waits else ("both",)

    def fire(self, state: Pair, timer: Hashable) -> Step[Pair]:
        """Carry out an election of one of them, or of both at once."""
        rules = Repaired()
        n1, n2 = (
            rules.fire(node, "election") if timer in ("both", node.id) else Step(node)
            for node in state
        )
        for _ in ("requests", "votes"):
            n1, n2 = self.after(rules, n1.state, n2), self.after(rules, n2.state, n1)
        return Step((n1.state, n2.state))

    def after(self, rules: Repaired, node: Node, peer: Step[Node]) -> Step[Node]:
        """Return the step of ``node`` when it receives what its peer has sent."""
        for effect in peer.effects:
            match effect:
                case Send(to, RequestVote() | Vote() as message) if to == node.id:
                    return rules.receive(node, peer.state.id, message) or Step(node)
        return Step(node)


def one_leads(pair: Pair) -> bool:
    """Whether one of them leads."""
    return NodeState.LEADER in (node.state for node in pair)


somebody_leads = always_eventually(Subject.NODE)(one_leads)


def in_step(*, repaired: bool = False) -> Model:
    """Two candidates at the same pace."""
    return Model(
        name="tutorial",
        protocol=InStep(waits=repaired),
        properties=(somebody_leads,),
        observe=lambda pair: pair,
        rounds=Rounds(last=lambda pair: pair[0].current_term),
    )
