"""Chained HotStuff view by view, with leaders that are all faulty.

It takes four views to decide a block, and seven to show some mistakes. So the model has one node,
which stands for all honest replicas; they answer with the handlers of the protocol. Its steps are
what a faulty leader can achieve in a view, with the signatures of all faulty replicas.

Why nothing is lost: a replica votes in one view after the other, and what it votes for depends on
certificates of earlier views only. So the steps of any run can be sorted by views. A view has one
certificate at most, for which as few votes as possible are enough: a further one can only raise a
lock, which keeps a replica from voting later. It is left out unless it comes with a decision.
"""

from collections.abc import Hashable, Iterable, Iterator
from dataclasses import dataclass, replace
from functools import cache
from itertools import combinations
from typing import Never

from paxiom.impl.byzantine.chained_hotstuff import ChainedHotStuff, TwoPhaseHotStuff
from paxiom.impl.byzantine.hotstuff import GENESIS, Block, Proposal, Replica, Vote
from paxiom.impl.names import MAX_LABELS, NodeId, node_ids
from paxiom.impl.protocol import Apply, Effect, Protocol, Send, Step
from paxiom.impl.quorum import byzantine
from paxiom.model_check.model.model import Emitted, Model, MonitorEvent, require_counts
from paxiom.model_check.model.monitors import LogMonitor
from paxiom.model_check.semantics.environment import out_of_order
from paxiom.spec.properties.replicated_log import (
    LogHistory,
    applied_in_order,
    some_commit,
    state_machine_safety,
)


@dataclass(frozen=True, slots=True)
class ChainedState:
    """The honest replicas, in an order that depends on their states alone, and all certificates."""

    view: int
    certified: frozenset[Block]
    states: tuple[Replica, ...]


@dataclass(frozen=True, slots=True)
class ProposeTo:
    """The leader shows a block to the replicas at these ``places``."""

    block: Block
    places: tuple[int, ...]


@dataclass(frozen=True, slots=True)
class Skip:
    """The view ends without a certificate."""


@dataclass(frozen=True, slots=True)
class Execute(Effect):
    """A replica that had ``applied`` that many blocks applies more."""

    applied: int
    effects: tuple[Effect, ...]


class ExecutionMonitor(LogMonitor):
    """Unpacks Execute: the replicas share a node, but each has its own state machine."""

    def watches(self, event: MonitorEvent) -> bool:
        """Watch Execute, the only effect."""
        return isinstance(event, Emitted)

    def record(self, history: Hashable, event: MonitorEvent) -> LogHistory:
        """Record the effects of one replica."""
        assert isinstance(history, LogHistory)
        assert isinstance(event, Emitted)
        if not isinstance(event.effect, Execute):
            return super().record(history, event)
        applied, effects = event.effect.applied, event.effect.effects
        for effect in (*effects, *out_of_order(applied, effects)):
            history = super().record(history, Emitted(event.node, effect))
        return history


@dataclass(frozen=True, slots=True, kw_only=True)
class ChainedViews(Protocol[ChainedState, Never]):
    """The first ``views`` views of a protocol."""

    protocol: ChainedHotStuff
    views: int
    nodes: tuple[NodeId, ...] = (NodeId("replicas"),)

    def start(self, node: NodeId) -> Step[ChainedState]:
        """Only the first block has a certificate."""
        honest = len(self.protocol.nodes) - self.protocol.tolerates
        replica = self.protocol.start(self.protocol.nodes[-1]).state
        return Step(ChainedState(1, frozenset({GENESIS}), (replica,) * honest))

    def receive(self, state: ChainedState, source: NodeId, message: Never) -> None:
        """There are no messages."""

    def timers(self, state: ChainedState) -> Iterator[ProposeTo | Skip]:
        """List what the leader can do in this view."""
        if state.view > self.views:
            return
        yield Skip()
        present = [at for at, each in enumerate(state.states) if each.view == state.view]
        for parent in state.certified:
            block = Block(state.view, parent=parent)
            steps = {at: on_proposal(self.protocol, state.states[at], block) for at in present}
            voters = [at for at, step in steps.items() if has_voted(step)]
            shown = [
                *combinations(voters, self.needed),
                *((at,) for at in steps if decisions(steps[at])),
            ]
            # Of replicas in the same state, it does not matter which one is shown the block.
            different = {tuple(state.states[at] for at in places): places for places in shown}
            yield from (ProposeTo(block, places) for places in different.values())

    def fire(self, state: ChainedState, timer: Hashable) -> Step[ChainedState]:
        """Show a block to some replicas; a certificate or nothing ends the view."""
        if not isinstance(timer, ProposeTo):
            return Step(self.next_view(state))
        steps = [on_proposal(self.protocol, state.states[at], timer.block) for at in timer.places]
        executed = tuple(
            Execute(len(state.states[at].decided.branch), tuple(decisions(step)))
            for at, step in zip(timer.places, steps, strict=True)
            if decisions(step)
        )
        after = dict(enumerate(state.states))
        after |= {at: step.state for at, step in zip(timer.places, steps, strict=True)}
        state = replace(state, states=in_order(after.values()))
        if sum(map(has_voted, steps)) >= self.needed:
            state = self.next_view(replace(state, certified=state.certified | {timer.block}))
        return Step(state, executed)

    @property
    def needed(self) -> int:
        """How many honest votes complete a certificate, together with all faulty ones."""
        nodes, faulty = self.protocol.nodes, self.protocol.tolerates
        counts = range(len(nodes) - faulty + 1)
        return next(each for each in counts if self.protocol.is_certificate(nodes[: each + faulty]))

    def next_view(self, state: ChainedState) -> ChainedState:
        """Those who have not voted give up."""
        states = (
            self.protocol.give_up(each).state if each.view == state.view else each
            for each in state.states
        )
        return replace(state, view=state.view + 1, states=in_order(states))


@cache
def on_proposal(protocol: ChainedHotStuff, replica: Replica, block: Block) -> Step[Replica]:
    """Return what a replica does with a proposal."""
    step = protocol.receive(replica, protocol.leader(block.view), Proposal(block))
    assert step is not None
    return Step(replace(step.state, prepared=GENESIS), step.effects)  # only honest leaders need it


def has_voted(step: Step[Replica]) -> bool:
    """Whether a replica has answered with a vote."""
    return any(isinstance(each, Send) and isinstance(each.message, Vote) for each in step.effects)


def decisions(step: Step[Replica]) -> list[Effect]:
    """Return what a replica has decided."""
    return [each for each in step.effects if isinstance(each, Apply)]


def in_order(replicas: Iterable[Replica]) -> tuple[Replica, ...]:
    """Sort replicas by what they know."""

    def known(replica: Replica) -> tuple[int | tuple[int, ...], ...]:
        blocks = (replica.locked, replica.decided)
        return replica.view, *(tuple(each.view for each in block.branch) for block in blocks)

    return tuple(sorted(replicas, key=known))


def hotstuff_chained(
    *, protocol: type[ChainedHotStuff] = ChainedHotStuff, nodes: int = 4, views: int = 5
) -> Model:
    """Chained HotStuff among ``nodes``, over the first ``views`` views.

    As many nodes are faulty as the protocol tolerates, and they lead all views.
    """
    require_counts("hotstuff-chained", 1, MAX_LABELS, nodes=nodes)
    require_counts("hotstuff-chained", 1, views=views)
    names = node_ids(nodes)
    replicas = protocol(nodes=names, quorum=byzantine(names).first, leaders=names[:1], commands=())
    return Model(
        name="hotstuff-chained",
        protocol=ChainedViews(protocol=replicas, views=views),
        properties=(state_machine_safety, applied_in_order, some_commit),
        monitor=ExecutionMonitor(),
        assumptions=(f"{replicas.tolerates} of {nodes} replicas are faulty, and lead every view",),
    )


def hotstuff_two_phase(
    *, protocol: type[TwoPhaseHotStuff] = TwoPhaseHotStuff, nodes: int = 4, views: int = 5
) -> Model:
    """Chained HotStuff with two phases among ``nodes``, over the first ``views`` views.

    As many nodes are faulty as the protocol tolerates, and they lead all views.
    """
    return replace(
        hotstuff_chained(protocol=protocol, nodes=nodes, views=views), name="hotstuff-two-phase"
    )
