"""The properties that read HotStuff's blocks and votes."""

from collections import Counter
from collections.abc import Hashable
from dataclasses import dataclass, replace
from typing import cast

from paxiom.impl.byzantine.hotstuff import GENESIS, Block, Proposal, Vote
from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Send
from paxiom.model_check.model.events import Emitted, MonitorEvent
from paxiom.model_check.model.monitors import LogMonitor
from paxiom.spec.properties.replicated_log import LogHistory, applied_in_order, state_machine_safety
from paxiom.spec.property import Property, Subject, always, implementation_rule, reachable


@always(Subject.HISTORY)
def validity(history: LogHistory) -> bool:
    """Every applied block has a command that a client submitted, or is empty."""
    commands = {cast("Block", committed.entry).command for committed in history.committed}
    return commands <= history.proposed | {None}


SAFETY = state_machine_safety, applied_in_order, validity


@dataclass(frozen=True, slots=True)
class VoteHistory(LogHistory):
    """The history of the log, with the votes and proposals of correct replicas."""

    votes: frozenset[tuple[NodeId, Block]] = frozenset()
    proposals: frozenset[Block] = frozenset()

    def with_votes(self, count: int) -> set[Block]:
        """Return the blocks for which at least ``count`` correct replicas have voted."""
        tally = Counter(block for _, block in self.votes)
        return {block for block in tally if tally[block] >= count}


class VoteMonitor(LogMonitor):
    """Records a :class:`VoteHistory`."""

    def initial(self) -> VoteHistory:
        """Return the history before any vote."""
        return VoteHistory(proposed=self.initial_commands)

    def watches(self, event: MonitorEvent) -> bool:
        """Also watch votes and proposals."""
        match event:
            case Emitted(effect=Send(message=Vote() | Proposal())):
                return True
            case _:
                return super().watches(event)

    def record(self, history: Hashable, event: MonitorEvent) -> LogHistory:
        """Record a vote, a proposal or an event of the log."""
        assert isinstance(history, VoteHistory)
        match event:
            case Emitted(node, Send(message=Vote(block=block))):
                return replace(history, votes=history.votes | {(node, block)})
            case Emitted(effect=Send(message=Proposal(block))):
                return replace(history, proposals=history.proposals | {block})
            case _:
                return super().record(history, event)


def chained_leader_rules(quorum: int, byzantine: int) -> tuple[Property, ...]:
    """Return what a correct leader guarantees. Two views suffice to violate it."""

    @implementation_rule
    @always(Subject.HISTORY)
    def parent_is_certified(history: VoteHistory) -> bool:
        """A correct leader extends only a block for which a quorum can have voted."""
        parents = {block.parent for block in history.proposals}
        return parents <= {GENESIS} | history.with_votes(quorum - byzantine)

    @implementation_rule
    @always(Subject.HISTORY)
    def votes_are_used(history: VoteHistory) -> bool:
        """If a quorum of correct replicas votes for a block, the next leader does not skip it."""
        voted = {block.view for block in history.with_votes(quorum)}
        successors = (block for block in history.proposals if block.view - 1 in voted)
        return all(block.below(1).view >= block.view - 1 for block in successors)

    return parent_is_certified, votes_are_used


@reachable(Subject.HISTORY)
def some_block_is_extended(history: VoteHistory) -> bool:
    """A correct leader extends a block other than the genesis block."""
    return any(block.parent != GENESIS for block in history.proposals)
