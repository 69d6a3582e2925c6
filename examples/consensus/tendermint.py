"""The safety of one height of Tendermint: paxiom check examples/consensus/tendermint.py.

Ethan Buchman, Jae Kwon and Zarko Milosevic, "The latest gossip on BFT consensus", 2018
(arXiv:1807.04938). The line numbers are those of its Algorithm 1.

The paper has no restarts. With --forgets-lock, a validator does not write its lock to disk, as
reported of the early implementation in https://github.com/tendermint/tendermint/issues/44.

The model allows more than the paper does. A timeout may expire at any time, which stands for nil
votes and for skipped rounds (lines 34, 44, 47 and 55). A proposer may propose any value, so there
is no validValue, and a validator may lock a value without having seen its proposal.
"Count votes cheaply" in docs/how-to/large-searches.md explains how the votes are counted.
"""
# ruff: noqa: D102 - handlers are documented in Protocol

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Literal

from paxiom import (
    ByzantineProtocol,
    Delivery,
    Effect,
    Emitted,
    Faults,
    Model,
    Monitor,
    MonitorEvent,
    Network,
    NodeId,
    Persist,
    Step,
    Subject,
    Value,
    always,
    broadcast,
    node_ids,
    reachable,
)

F = 1  # the number of Byzantine validators, out of 3f+1
QUORUM = 2 * F + 1
VALUES = Value("a"), Value("b")


@dataclass(frozen=True)
class Proposal:
    """A value, and an earlier round in which a quorum prevoted for it, or -1."""

    round: int
    value: Value
    valid_round: int


@dataclass(frozen=True)
class Prevote:
    """The first vote of a round."""

    round: int
    value: Value


@dataclass(frozen=True)
class Precommit(Effect):
    """The second vote of a round. It is not a message: only the monitor sees it."""

    round: int
    value: Value


@dataclass(frozen=True)
class Validator:
    """The state of a node. It has received the prevote ``counted`` from each of ``voters``."""

    id: NodeId
    round: int = 0
    step: Literal["propose", "prevote", "precommit"] = "propose"
    locked_round: int = -1
    locked_value: Value | None = None
    counted: Prevote | None = None
    voters: frozenset[NodeId] = frozenset()


Message = Proposal | Prevote
History = frozenset[tuple[NodeId, Precommit]]


@dataclass(frozen=True)
class Tendermint(ByzantineProtocol[Validator, Message]):
    """The validators take turns to propose, for a number of ``rounds``."""

    nodes: tuple[NodeId, ...]
    rounds: int
    forgets_lock: bool

    # These go to every validator, so a Byzantine one need not forward them. That saves states.
    broadcast_types = (Proposal, Prevote)

    # Rules.

    def is_current(self, state: Validator, source: NodeId, proposal: Proposal) -> bool:
        """Consider one proposal in each round, from that round's proposer (lines 22 and 28)."""
        is_expected = state.step == "propose" and proposal.round == state.round
        return is_expected and source == self.proposer(state.round)

    def is_justified(self, state: Validator, proposal: Proposal) -> bool:
        """A value is new (line 22), or had a quorum in the earlier round it names (line 28)."""
        if proposal.valid_round == -1:
            return True
        vote = Prevote(proposal.valid_round, proposal.value)
        return vote.round < state.round and self.has_quorum(state, vote)

    def may_prevote(self, state: Validator, proposal: Proposal) -> bool:
        """Vote against a lock only for a quorum that is at least as recent (lines 23 and 29)."""
        return state.locked_round <= proposal.valid_round or state.locked_value == proposal.value

    def may_lock(self, state: Validator, value: Value) -> bool:
        """Lock and precommit once in a round, after a quorum of its prevotes (lines 36 and 37)."""
        return state.step == "prevote" and self.has_quorum(state, Prevote(state.round, value))

    def stable(self, state: Validator) -> Validator:
        """The lock must survive a restart, as the round and the step do (issue 44)."""
        return Validator(state.id, state.round, state.step) if self.forgets_lock else state

    # Events.

    def start(self, node: NodeId) -> Iterator[Step[Validator]]:
        return self.start_round(Validator(node))

    def recover(self, node: NodeId, record: Validator | None) -> Step[Validator]:
        return Step(record or Validator(node))

    def receive(self, state: Validator, source: NodeId, message: Message) -> Step[Validator] | None:
        if isinstance(message, Proposal):
            return self.on_proposal(state, source, message)
        return self.on_prevote(state, source, message)

    def timers(self, state: Validator) -> tuple[str, ...]:
        is_over = state.step == "precommit" and state.round == self.rounds - 1
        return () if is_over else ("timeout",)

    def fire(self, state: Validator, timer: str) -> Iterator[Step[Validator]]:
        """Go on without voting for a value (lines 57 to 67)."""
        match state.step:
            case "propose":
                yield self.enter(replace(state, step="prevote"))
            case "prevote":
                yield self.enter(replace(state, step="precommit"))
            case "precommit":
                yield from self.start_round(replace(state, round=state.round + 1, step="propose"))

    def start_round(self, state: Validator) -> Iterator[Step[Validator]]:
        """Propose, if it is this validator's turn (lines 11 to 21)."""
        if state.id == self.proposer(state.round):
            for proposal in self.proposals(state.round):
                yield self.enter(state, *broadcast(self.nodes, proposal))
        else:
            yield self.enter(state)

    def on_proposal(
        self, state: Validator, source: NodeId, proposal: Proposal
    ) -> Step[Validator] | None:
        """Prevote (lines 22 to 33)."""
        is_valid = self.is_current(state, source, proposal) and self.is_justified(state, proposal)
        if not (is_valid and self.may_prevote(state, proposal)):
            return None
        vote = Prevote(state.round, proposal.value)
        return self.enter(replace(state, step="prevote"), *broadcast(self.nodes, vote))

    def on_prevote(self, state: Validator, source: NodeId, vote: Prevote) -> Step[Validator] | None:
        """Count a prevote. At a quorum, lock its value and precommit (lines 36 to 41)."""
        if not self.awaits(state, vote):
            return None
        state = replace(state, counted=vote, voters=state.voters | {source})
        if not self.may_lock(state, vote.value):
            return Step(state)
        state = replace(state, step="precommit", locked_round=state.round, locked_value=vote.value)
        return self.enter(state, Precommit(state.round, vote.value))

    def byzantine_messages(self, node: NodeId) -> Iterator[Message]:
        for number in range(self.rounds):
            yield from self.proposals(number)
            yield from (Prevote(number, value) for value in VALUES)

    # Helpers.

    def awaits(self, state: Validator, vote: Prevote) -> bool:
        """Take any first vote, then equal ones up to a quorum. The network keeps the others."""
        if state.step == "precommit":  # saves time, but would hide a second lock in one round
            return False
        return state.counted in (None, vote) and not self.has_quorum(state, vote)

    def has_quorum(self, state: Validator, vote: Prevote) -> bool:
        """Whether the validator has received ``vote`` from 2f+1 validators."""
        return state.counted == vote and len(state.voters) >= QUORUM

    def enter(self, state: Validator, *effects: Effect) -> Step[Validator]:
        """Begin a step with an empty tally, and write to disk before any other effect."""
        state = replace(state, counted=None, voters=frozenset())
        return Step(state, (Persist(self.stable(state)), *effects))

    def proposer(self, number: int) -> NodeId:
        """Return the proposer of a round."""
        return self.nodes[number % len(self.nodes)]

    def proposals(self, number: int) -> list[Proposal]:
        """Return all that can be proposed in a round."""
        return [Proposal(number, value, valid) for value in VALUES for valid in range(-1, number)]


class Precommits(Monitor[History]):
    """Records each precommit of a correct validator, together with the validator's name."""

    def initial(self) -> History:
        return frozenset()

    def watches(self, event: MonitorEvent) -> bool:
        return isinstance(event, Emitted) and isinstance(event.effect, Precommit)

    def record(self, history: History, event: Emitted) -> History:
        assert isinstance(event.effect, Precommit)
        return history | {(event.node, event.effect)}


def decidable(history: History) -> set[Value]:
    """A quorum of precommits decides (line 49), and f Byzantine validators join any quorum."""
    tally = Counter(vote for _, vote in history)
    return {vote.value for vote, correct in tally.items() if correct + F >= QUORUM}


@always(Subject.HISTORY)
def agreement(history: History) -> bool:
    """At most one value can be decided."""
    return len(decidable(history)) <= 1


@reachable(Subject.HISTORY)
def some_decision(history: History) -> bool:
    """A value can be decided."""
    return bool(decidable(history))


def model(*, rounds: int = 2, crashes: int = 1, forgets_lock: bool = False) -> Model:
    """Check four validators, of which one is Byzantine."""
    return Model(
        protocol=Tendermint(node_ids(3 * F + 1), rounds, forgets_lock),
        properties=(agreement, some_decision),
        monitor=Precommits(),
        network=Network(delivery=Delivery.DUPLICATING),
        faults=Faults(byzantine=F, crashes=crashes),
        symmetry=(VALUES,),
    )
