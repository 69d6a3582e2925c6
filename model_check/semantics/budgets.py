"""Budgets: how many more faults, message losses, timeouts and requests a behaviour may have.

The budgets also hold the clocks, whose skew is bounded, and a few markers that record past events.
"""

from dataclasses import dataclass

from paxiom.impl.names import NodeId
from paxiom.model_check.model.model import BYZANTINE, Fault, Model


@dataclass(frozen=True, slots=True)
class Loss:
    """Consumes one unit of the budget for message losses, if losses are limited."""


@dataclass(frozen=True, slots=True)
class Firing:
    """Consumes one unit of the budget that ``node`` has for the timers with this name."""

    node: NodeId
    name: str


@dataclass(frozen=True, slots=True)
class ClockTick:
    """Advances the clock of ``node``; disabled if that would exceed the bound on clock skew."""

    node: NodeId


@dataclass(frozen=True, slots=True)
class FirstStep:
    """Marks a node's first step. Once any node has taken a step, no node can become Byzantine."""


@dataclass(frozen=True, slots=True)
class TimedOut:
    """Records that an election timer of ``node`` has fired; see :mod:`.partial_synchrony`."""

    node: NodeId


@dataclass(frozen=True, slots=True)
class BecameByzantine:
    """Records that ``node`` is Byzantine, so that a :class:`SenderGuard` can test for it."""

    node: NodeId


@dataclass(frozen=True, slots=True)
class SenderGuard:
    """A guard on the delivery of a message that ``node`` has sent.

    If ``byzantine`` is true, the sender must be Byzantine; otherwise it must be honest.
    """

    node: NodeId
    byzantine: bool


# An operation by which a step reads or updates the budgets. Fault, Loss, Firing and NodeId each
# consume one unit of a budget; a NodeId stands for a client request to that node. ClockTick,
# FirstStep, TimedOut and BecameByzantine record an event. SenderGuard tests a condition.
BudgetOp = (
    Fault
    | Loss
    | Firing
    | NodeId
    | ClockTick
    | FirstStep
    | TimedOut
    | BecameByzantine
    | SenderGuard
)


@dataclass(frozen=True, slots=True)
class Clocks:
    """The number of ticks, at most ``skew``, by which each clock is ahead of the slowest one.

    Only differences are recorded, not the time itself, so that the number of states stays finite.
    """

    skew: int
    ahead: frozenset[tuple[NodeId, int]]

    def tick(self, node: NodeId) -> "Clocks | None":
        """Advance the clock of ``node``, or return None if it would then be too far ahead."""
        ahead = {each: ticks + (each == node) for each, ticks in self.ahead}
        slowest = min(ahead.values())
        if ahead[node] - slowest > self.skew:
            return None
        return Clocks(self.skew, frozenset((each, t - slowest) for each, t in ahead.items()))


@dataclass(frozen=True, slots=True)
class Budgets:
    """The remaining budgets, the recorded markers, and the clocks if the model has any."""

    left: frozenset[tuple[BudgetOp, int]]  # exhausted budgets are omitted
    clocks: Clocks | None = None

    def spend(self, budget_ops: tuple[BudgetOp, ...]) -> "Budgets | None":
        """Return the budgets after ``budget_ops``, or None if one of them disables the step."""
        if not budget_ops:
            return self
        left, clocks = dict(self.left), self.clocks
        for op in budget_ops:
            if isinstance(op, ClockTick):
                clocks = clocks and clocks.tick(op.node)
                if clocks is None:
                    return None
            elif isinstance(op, FirstStep):
                left.pop(BYZANTINE, None)
            elif isinstance(op, BecameByzantine):
                left[op] = 1
            elif isinstance(op, SenderGuard):
                if (BecameByzantine(op.node) in left) != op.byzantine:
                    return None
            elif left.get(op):
                left[op] -= 1
            else:
                return None
        return Budgets(frozenset((op, count) for op, count in left.items() if count), clocks)


def initial_budgets(model: Model) -> Budgets:
    """Return the budgets that a model starts with."""
    left = dict[BudgetOp, int](model.faults.limits.items())
    if model.network.drops:
        left[Loss()] = model.network.drops
    left |= {node: each.per_node for node, each in model.requests_at.items() if each.per_node}
    for name, limit in model.timer_budgets.items():
        left |= {Firing(node, name): limit for node in model.nodes if limit}
    clocks = model.skew and Clocks(model.skew, frozenset((node, 0) for node in model.nodes))
    return Budgets(frozenset(left.items()), clocks or None)
