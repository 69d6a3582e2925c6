"""The rules of a replica on which the abstraction of chained HotStuff rests, as properties.

None is marked as a rule of the implementation, because a report would then advise leaving it out.
Without one of them, the model omits behaviours of the variant, and its HOLDS means nothing.
"""

# ruff: noqa: D205 - a report prints only the first paragraph of a docstring

from collections.abc import Hashable
from dataclasses import replace
from enum import Enum
from functools import cache

from paxiom.impl.byzantine.chained_hotstuff import ChainedHotStuff
from paxiom.impl.byzantine.hotstuff import Block, Proposal, Replica, Timer, Vote
from paxiom.impl.protocol import Apply, Send, Step
from paxiom.spec.property import Subject, always


class Breach(Enum):
    """How a proposal shows that the abstraction does not fit a variant."""

    LOWERS_LOCK = "lowers a lock"
    REOPENS_VIEW = "reopens a view"
    GAINS_FROM_TIMING = "gains from its timing"
    ALLOWS_RIVAL = "allows a rival certificate"


@always(Subject.NODE)
def locks_only_rise(breaches: frozenset[Breach]) -> bool:
    """No proposal moves a replica's lock or highest certificate to an earlier view.
    This model depends on that rule, and the model hotstuff does not.
    """
    return Breach.LOWERS_LOCK not in breaches


@always(Subject.NODE)
def votes_only_rise(breaches: frozenset[Breach]) -> bool:
    """A replica leaves a view as it votes, and never votes in or returns to a view that it left.
    This model depends on that rule, and the model hotstuff does not.
    """
    return Breach.REOPENS_VIEW not in breaches


@always(Subject.NODE)
def timing_gains_nothing(breaches: frozenset[Breach]) -> bool:
    """An early or late proposal causes no vote or decision that a timely one would not.
    This model depends on that rule, and the model hotstuff does not.
    """
    return Breach.GAINS_FROM_TIMING not in breaches


@always(Subject.NODE)
def certificates_overlap(breaches: frozenset[Breach]) -> bool:
    """Any two certificates of a view share an honest voter.
    This model depends on that rule, and the model hotstuff does not.
    """
    return Breach.ALLOWS_RIVAL not in breaches


PREMISES = locks_only_rise, votes_only_rise, timing_gains_nothing, certificates_overlap


def breaches_of(
    protocol: ChainedHotStuff, replica: Replica, block: Block, step: Step[Replica]
) -> frozenset[Breach]:
    """Return the premises that a replica breaks with its ``step`` on receiving a proposal."""
    after = step.state
    if after is replica and not step.effects:
        return frozenset()
    timely = step if block.view == replica.view else on_timely_proposal(protocol, replica, block)
    is_breached = {
        Breach.LOWERS_LOCK: (
            after.locked.view < replica.locked.view or after.prepared.view < replica.prepared.view
        ),
        Breach.REOPENS_VIEW: (
            after.view < replica.view
            or (has_voted(step) and not replica.view <= block.view < after.view)
        ),
        Breach.GAINS_FROM_TIMING: (
            (has_voted(step) and block.view > replica.view and not has_voted(timely))
            or not executed_blocks(step) <= executed_blocks(timely)
        ),
    }
    return frozenset(breach for breach in is_breached if is_breached[breach])


def on_proposal(protocol: ChainedHotStuff, replica: Replica, block: Block) -> Step[Replica]:
    """Return a replica's step on receiving a proposal."""
    return protocol.receive(replica, protocol.leader(block.view), Proposal(block)) or Step(replica)


def on_timely_proposal(protocol: ChainedHotStuff, replica: Replica, block: Block) -> Step[Replica]:
    """Let the replica time out up to an early block's view, or move a late block to its view."""
    for _ in range(replica.view, block.view):
        replica = timed_out(protocol, replica)
    return on_proposal(protocol, replica, replace(block, view=replica.view))


@cache
def timed_out(protocol: ChainedHotStuff, replica: Replica) -> Replica:
    """Return a replica's state after its timeout."""
    return protocol.fire(replica, Timer.NEXT_VIEW).state


def has_voted(step: Step[Replica]) -> bool:
    """Return whether the step sends a vote."""
    return any(
        isinstance(effect, Send) and isinstance(effect.message, Vote) for effect in step.effects
    )


def decisions(step: Step[Replica]) -> list[Apply]:
    """Return the Apply effects of the step."""
    return [effect for effect in step.effects if isinstance(effect, Apply)]


def executed_blocks(step: Step[Replica]) -> set[Hashable]:
    """Return the blocks that the step executes."""
    return {decision.entry for decision in decisions(step)}
