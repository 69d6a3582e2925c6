"""Ben-Or's randomised consensus: binary consensus in an asynchronous network.

Source: Michael Ben-Or, "Another Advantage of Free Choice: Completely Asynchronous Agreement
Protocols", PODC 1983 (cited as BO): protocol A, among N nodes of which t < N/2 may crash.

In each round, every node *reports* its value to all, and waits for N - t reports. If more than half
of all nodes report the same value, the node *proposes* that value; otherwise its proposal is empty.
It then waits for N - t proposals. If at least one of these proposals carries a value, the node
adopts that value; if more than t do, it also decides the value. If all proposals are empty, it
tosses a coin.

Why it is safe: two majorities of reports share a node, so a round has at most one proposed value.
If more than t nodes propose that value, every set of N - t proposals contains it. So all nodes
adopt the value, and decide it in the next round at the latest.

Why it terminates: under any schedule, all coins of a round may agree, and with probability 1 they
eventually do. The coin is necessary, because every deterministic protocol has a fair execution that
never decides; see Fischer, Lynch and Paterson, "Impossibility of Distributed Consensus with One
Faulty Process", JACM 1985 (cited as FLP). :class:`WithoutCoin` has such an execution.

Departures. A node receives its own messages immediately, but advances only on a message from
another node, so there must be at least two. A message for a phase that its receiver has not reached
stays in flight. The coin is modelled as two timers, one per outcome.
"""

from collections.abc import Hashable, Iterable
from dataclasses import dataclass, replace
from enum import Enum

from paxiom.impl.names import NodeId, Round, Value
from paxiom.impl.protocol import Decide, Effect, Protocol, Step, broadcast

ZERO = Value("0")
ONE = Value("1")
VALUES = ZERO, ONE


@dataclass(frozen=True, slots=True)
class Report:
    """To all: the sender's current value. BO writes this message as (1, r, x)."""

    round: Round
    value: Value


@dataclass(frozen=True, slots=True)
class Proposal:
    """To all: the value that a majority reported, or None.

    BO writes these messages as (2, r, v, D) and (2, r, ?), respectively.
    """

    round: Round
    value: Value | None


@dataclass(frozen=True, slots=True)
class Coin:
    """A timer that represents a coin toss with the outcome ``value``."""

    value: Value


class Awaited(Enum):
    """What a node is waiting for, which determines its phase."""

    INPUT = "input"
    REPORTS = "reports"
    PROPOSALS = "proposals"
    COIN = "coin"


@dataclass(frozen=True, slots=True)
class Node:
    """One node, with the values that it has received in this phase, including its own."""

    id: NodeId
    round: Round = 0
    awaits: Awaited = Awaited.INPUT
    heard: frozenset[tuple[NodeId, Value | None]] = frozenset()
    decided: Value | None = None

    @property
    def has_just_begun(self) -> bool:
        """Whether the node has received only its own message in this round."""
        return self.awaits is Awaited.REPORTS and len(self.heard) == 1

    def count(self, value: Value) -> int:
        """Return how many nodes sent ``value``."""
        return sum(heard == value for _, heard in self.heard)


@dataclass(frozen=True, slots=True, kw_only=True)
class BenOr(Protocol[Node, Report | Proposal]):
    """Ben-Or's protocol among ``nodes``, of which up to ``stops`` (fewer than half) may crash."""

    nodes: tuple[NodeId, ...]
    stops: int

    # Rules.

    def begin(self, node: Node, value: Value) -> Step[Node]:
        """Report the node's input in the first round (BO, steps 0 and 1)."""
        return self.report(node, value)

    def has_heard_enough(self, node: Node) -> bool:
        """Wait for N - t messages: the others may never come (BO, steps 2 and 3)."""
        return len(node.heard) >= len(self.nodes) - self.stops

    def may_propose(self, reports: int) -> bool:
        """Propose a value that more than N/2 nodes report (BO, step 2)."""
        return 2 * reports > len(self.nodes)

    def must_adopt(self, proposals: int) -> bool:
        """Adopt a value that at least one node proposes (BO, step 3a)."""
        return proposals >= 1

    def may_decide(self, proposals: int) -> bool:
        """Decide a value that more than t nodes propose (BO, step 3b)."""
        return proposals > self.stops

    def without_proposal(self, node: Node) -> Step[Node]:
        """If no value was proposed, toss a fair coin to choose 0 or 1 (BO, step 3c)."""
        return Step(replace(node, awaits=Awaited.COIN, heard=frozenset()))

    # Steps.

    def start(self, node: NodeId) -> Step[Node]:
        """Boot without a value."""
        return Step(Node(node))

    def request(self, state: Node, command: Hashable) -> Step[Node] | None:
        """Start with the client's bit, unless the node already has one (BO, step 0)."""
        if state.awaits is not Awaited.INPUT or command not in VALUES:
            return None
        assert isinstance(command, Value)
        return self.begin(state, command)

    def report(self, node: Node, value: Value, *effects: Effect) -> Step[Node]:
        """Begin the next round with ``value`` (BO, steps 1 and 4)."""
        node = replace(
            node, round=node.round + 1, awaits=Awaited.REPORTS, heard=frozenset({(node.id, value)})
        )
        report = Report(node.round, value)
        return Step(node, (*effects, *broadcast(self.others(node.id), report)))

    def propose(self, node: Node) -> Step[Node]:
        """Propose the value that a majority reports, if there is one (BO, step 2)."""
        reported = (value for value in VALUES if self.may_propose(node.count(value)))
        proposal = Proposal(node.round, next(reported, None))
        heard = frozenset({(node.id, proposal.value)})
        node = replace(node, awaits=Awaited.PROPOSALS, heard=heard)
        return Step(node, broadcast(self.others(node.id), proposal))

    def conclude(self, node: Node) -> Step[Node]:
        """Adopt the value proposed, if there is one, and perhaps decide it (BO, step 3)."""
        for value in VALUES:
            proposals = node.count(value)
            if self.may_decide(proposals) and node.decided is None:
                return self.report(replace(node, decided=value), value, Decide(value))
            if self.must_adopt(proposals):
                return self.report(node, value)
        return self.without_proposal(node)

    def receive(self, state: Node, source: NodeId, message: Report | Proposal) -> Step[Node] | None:
        """Advance to the next phase after N - t messages."""
        awaited = Awaited.REPORTS if isinstance(message, Report) else Awaited.PROPOSALS
        if (message.round, awaited) != (state.round, state.awaits):
            return None
        node = replace(state, heard=state.heard | {(source, message.value)})
        if not self.has_heard_enough(node):
            return Step(node)
        return self.propose(node) if awaited is Awaited.REPORTS else self.conclude(node)

    def timers(self, state: Node) -> Iterable[Coin]:
        """Offer both outcomes of the coin toss, if the node is waiting for one."""
        return map(Coin, VALUES) if state.awaits is Awaited.COIN else ()

    def fire(self, state: Node, timer: Hashable) -> Step[Node]:
        """Begin the next round with the value of the coin."""
        assert isinstance(timer, Coin)
        return self.report(state, timer.value)


@dataclass(frozen=True, slots=True, kw_only=True)
class WithoutCoin(BenOr):
    """Ben-Or's protocol with 0 in place of the coin: deterministic, so FLP applies to it."""

    def without_proposal(self, node: Node) -> Step[Node]:
        """If no value was proposed, adopt 0."""
        return self.report(node, ZERO)
