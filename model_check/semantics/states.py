"""A state of the whole system, and a transition between two such states.

The *flight* holds the messages in flight, and channels.py has its operations. A node's *position*
is its index in ``model.nodes`` and in ``locals``.
"""

from collections.abc import Hashable
from dataclasses import dataclass, field
from typing import Any

from paxiom.impl.names import NodeId
from paxiom.model_check.semantics.budgets import Budgets
from paxiom.model_check.semantics.declarations import Event, LocalState, Outcome
from paxiom.model_check.semantics.values import HashedOnce
from paxiom.spec.property import Property

Flight = frozenset[tuple[Any, Any]]


@dataclass(frozen=True, slots=True)
class GlobalState(HashedOnce):
    """A global state: all nodes, the messages in flight, the history variable and the budgets."""

    __hash__ = HashedOnce.__hash__

    locals: tuple[LocalState, ...]
    flight: Flight
    history: Hashable
    budgets: Budgets


@dataclass(frozen=True, slots=True)
class Transition:
    """One step of a node, or the loss of a message that is addressed to that node.

    ``target`` is the successor state; it is None if the handler raised or the step is pruned.
    ``pruned_by`` names the bound that the successor would exceed. Pruned steps do not count as
    transitions in the statistics of a search.

    As in TLC, the first state beyond a bound is still checked. A step that exceeds a bound, but
    violates a property there, is therefore not pruned. It has a target, and ``violates_beyond``
    lists those properties. No other property may be evaluated in that target. ``exceeds`` names
    its bound, for which the statistics count it as if it were pruned.
    """

    node: NodeId
    event: Event
    outcome: Outcome
    target: GlobalState | None
    pruned_by: str | None = None
    violates_beyond: tuple[Property, ...] = field(default=(), compare=False)
    exceeds: str = field(default="", compare=False)
