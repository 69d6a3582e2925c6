"""Partial-order reduction after GST, by ample sets (Peled, CAV 1993).

While a wave of messages is delivered, whatever a node sends belongs to the next wave. So no node
can enable or disable a delivery at another, and each delivery brings the wave closer to its end. A
delivery that no property can observe may therefore be taken first, and the others are not postponed
forever. Two rules find such deliveries. plan.py has the conditions that they share.

**One node first.** If no property can observe any delivery that is enabled at some node, it is
enough to let that node move first, in each order.

**Inert messages at once.** A message is *inert* if it has one outcome, which is the same in every
local state that its receiver can reach in this wave: the state stays as it is, no timer is reset,
and nothing is recorded. An example is a query that a decided node answers, or a late vote. Its
delivery commutes with all others, so one order is enough, and all inert messages are delivered in
one edge. That needs a network which neither loses the message nor orders the answers. The states
within the edge are not visited, so the model must have no action property, and no rounds.
"""

from collections.abc import Iterator
from functools import cache
from typing import NamedTuple

from paxiom.model_check.explore.after_gst.tables import (
    NODES,
    Code,
    Messages,
    Move,
    Successors,
    Tables,
)
from paxiom.model_check.model.environment import Delivery
from paxiom.model_check.semantics.declarations import Deliver
from paxiom.model_check.semantics.evaluation import observation
from paxiom.model_check.semantics.partial_synchrony import delivers_heartbeat
from paxiom.spec.property import Kind


class _Inert(NamedTuple):
    """The moves that deliver the inert messages of a part, the part after them, and their sends."""

    moves: list[Move]
    part: int
    sent: Messages


class AmpleSets:
    """Chooses the steps that a reduced search takes."""

    def __init__(self, tables: Tables) -> None:
        model = tables.model
        self._model = model
        self._tables = tables
        has_action_properties = any(prop.kind is Kind.STEP for prop in model.properties)
        is_plain = model.network.delivery is Delivery.ONCE and not model.network.lossy
        self._merges = is_plain and not (has_action_properties or model.rounds)
        self._is_invisible = cache(self._find_is_invisible)
        self._inert = cache(self._find_inert)
        self._reachable = cache(self._find_reachable)
        self._answer = cache(self._find_answer)

    def successors(self, code: Code) -> Successors:
        """List the moves of an ample set. For an edge of inert messages, that is its first move."""
        tables = self._tables
        busy = list(filter(tables.deliveries, code[NODES]))
        if self._merges and (merged := self._merged(code, busy)):
            return [merged]
        first = next(filter(self._is_invisible, busy), None)
        return tables.successors(code) if first is None else tables.deliver(code, [first])

    def steps_within(self, code: Code) -> Iterator[tuple[Move, Code]]:
        """If a state has an edge of inert messages, yield each move with the state before it."""
        tables = self._tables
        busy = list(filter(tables.deliveries, code[NODES]))
        if not (self._merges and self._merged(code, busy)):
            return
        for inert in filter(None, map(self._inert, busy)):
            for move in inert.moves:
                yield move, code
                steps = tables.deliver(code, [code[move.position]])
                code = next(after for taken, after in steps if taken is move and after)

    def _find_is_invisible(self, part: int) -> bool:
        """Whether no property can observe any of the deliveries at a node."""
        tables = self._tables
        observed = observation(self._model, tables.local_state(tables.local_of(part)))
        return all(
            _is_plain_delivery(move)
            and observation(self._model, move.step.outcome.local) == observed
            for move, _ in tables.deliveries(part)
        )

    def _merged(self, code: Code, busy: list[int]) -> tuple[Move, Code] | None:
        """Deliver all inert messages, unless that leads back to the same state, like stuttering."""
        inert = list(filter(None, map(self._inert, busy)))
        if not inert:
            return None
        after = list(code)
        for moves, part, sent in inert:
            after[moves[0].position] = part
            self._tables.send(code, after, sent, is_retransmission=True)
        settled = self._tables.settled(after)
        return (inert[0].moves[0], settled) if settled and settled != code else None

    def _find_inert(self, part: int) -> _Inert | None:
        tables = self._tables
        local = tables.local_of(part)
        reachable = self._reachable(part)
        if not reachable:
            return None
        moves: list[Move] = []
        rest = list(tables.inbox(part))
        for event in tables.network_events(part):
            assert isinstance(event, Deliver)
            answers = {self._answer(other, event) for other in reachable}
            if len(answers) == 1 and None not in answers:
                message = tables.envelopes[event.envelope]
                moves += tables.moves(local, event) * rest.count(message)
                rest = [other for other in rest if other != message]
        sent = tuple(message for move in moves for message in move.sent)
        return _Inert(moves, tables.part(local, rest), sent) if moves else None

    def _find_reachable(self, part: int) -> frozenset[int]:
        """Return the local states of a node in this wave; none if a step raises or is pruned."""
        reachable = {self._tables.local_of(part)}
        for move, after in self._tables.deliveries(part):
            if move.is_idle:  # it only leaves fewer messages
                continue
            if after is None or not (later := self._reachable(after)):
                return frozenset()
            reachable |= later
        return frozenset(reachable)

    def _find_answer(self, local: int, event: Deliver) -> Messages | None:
        """Return what a node sends on a message, or None if it may do anything else."""
        match self._tables.moves(local, event):
            case [move] if move.is_idle and _is_plain_delivery(move):
                resets = delivers_heartbeat(self._model, event, move.step.outcome.local)
                return None if resets else tuple(sorted(move.sent))
        return None


def _is_plain_delivery(move: Move) -> bool:
    """Whether a move delivers a message within the bounds, and records and spends nothing."""
    outcome = move.step.outcome
    has_state = isinstance(move.step.event, Deliver) and move.local is not None
    return has_state and not (outcome.monitor_events or outcome.budget_ops)
