"""The states after GST as tuples of numbers, and the steps between them.

A *part* is the local state of a node with its *inbox*: the messages to it that may arrive now. A
*code* has the number of each node's part, and then those of the history, the budgets and the
deferred messages. A *move* is one outcome of an event in a local state.

After GST the messages arrive in *waves*: all that are in flight arrive before any reply to them.
Suppose that n1 pings both other nodes, and that each answers::

    step            inboxes             deferred
    fire at n1      -, ping, ping                       the pings are released at once
    receive at n2   -, -, ping          pong
    receive at n3   pong pong, -, -                     the wave has ended

semantics/timing.py defines these steps on global states. This module composes the same outcomes on
codes, and is tested against it.
"""

from collections import Counter
from collections.abc import Hashable, Iterable, Iterator
from dataclasses import dataclass
from functools import cache
from itertools import chain

from paxiom.impl.protocol import Fairness
from paxiom.model_check.explore.liveness.check import fairness_action
from paxiom.model_check.explore.liveness.graph import Action
from paxiom.model_check.model.environment import Delivery, Status, Undeliverable
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.budgets import BudgetOp, Budgets
from paxiom.model_check.semantics.channels import channels_of, envelopes_of, network_events
from paxiom.model_check.semantics.declarations import (
    Deferred,
    Deliver,
    Envelope,
    Event,
    LocalState,
    Lose,
    MonitorEvents,
    Outcome,
)
from paxiom.model_check.semantics.fairness import fairness, is_progress
from paxiom.model_check.semantics.history import canonical_history, extend_history
from paxiom.model_check.semantics.interning import canonical
from paxiom.model_check.semantics.outcomes import cached_outcomes
from paxiom.model_check.semantics.partial_synchrony import (
    TimerEffect,
    record_timer_starts,
    timer_effect,
)
from paxiom.model_check.semantics.queries import violated_bound
from paxiom.model_check.semantics.states import Flight, GlobalState, Transition
from paxiom.model_check.semantics.timing import events_at, has_full_backlog, is_discarded

# The positions in a code.
HISTORY = -3
BUDGETS = -2
DEFERRED = -1
NODES = slice(HISTORY)

NO_MESSAGES = 0  # the number of the empty tuple of messages

Code = tuple[int, ...]
Messages = tuple[int, ...]


class Numbering[Value: Hashable](dict[Value, int]):
    """Gives a number to each value that is looked up. ``by_number`` lists those values."""

    def __init__(self) -> None:
        self.by_number: list[Value] = []

    def __missing__(self, value: Value) -> int:
        number = self[value] = len(self.by_number)
        self.by_number.append(value)
        return number


@dataclass(eq=False, slots=True)
class Move:
    """An outcome of an event at a node.

    Attributes:
        step: The event and the outcome, without a target.
        position: That of the node.
        action: The number of its action for the purpose of fairness.
        local: The number of the next local state; None if the handler raises or exceeds a bound.
        sent: The messages that it sends.
        is_idle: Whether it leaves the local state as it is.
        record: The number of its events for the monitor, if it has any.
        cost: The number of what it does to the budgets and the timers, if it delivers a message.
    """

    step: Transition
    position: int
    action: int
    local: int | None = None
    sent: Messages = ()
    is_idle: bool = False
    record: int | None = None
    cost: int = 0


# A successor is None if the handler raises, or if the step exceeds a bound or the capacity.
Successors = list[tuple[Move, Code | None]]


class Tables:
    """The numbers and the steps of one model. Each cached method is a table, filled on demand."""

    def __init__(self, model: Model) -> None:
        self.model = model
        self.locals = Numbering[tuple[int, LocalState]]()  # each with its position
        self.envelopes = Numbering[Envelope]()
        self.messages = Numbering[Messages]()  # in the order that _sorted gives them
        self.parts = Numbering[tuple[int, int]]()  # the number of a local state and of an inbox
        self.histories = Numbering[Hashable]()
        self.records = Numbering[MonitorEvents]()
        self.budgets = Numbering[Budgets]()
        self.actions = Numbering[Action]()
        self.fairness: dict[Action, Fairness] = {}  # by the number of each fair action
        self.passive: set[Action] = set()  # the numbers of the actions that are no progress
        self.recorded: dict[tuple[int, int], int] = {}  # the history after a history and a record
        self._costs = Numbering[tuple[tuple[BudgetOp, ...], TimerEffect | None]]()
        self._is_fifo = model.network.delivery is Delivery.FIFO
        self._capacity = model.network.capacity
        self._drops_stale = model.drops_only_stale
        self.messages[()]
        self.local_of = cache(self._local_of)
        self.receiver = cache(self._receiver)
        self.flight = cache(self._flight)
        self.moves = cache(self._moves)
        self.deliveries = cache(self._deliveries)
        self.idle_events = cache(self._idle_events)
        self._idle_moves = cache(self._find_idle_moves)
        self._spend = cache(self._find_spend)
        self._accepts = cache(self._find_accepts)
        self._defer = cache(self._find_defer)
        self._by_receiver = cache(self._find_by_receiver)
        self._arrive = cache(self._find_arrive)
        self._still_waiting = cache(self._find_still_waiting)
        self._is_stale = cache(self._find_is_stale)

    # Codes.

    def encode(self, state: GlobalState) -> Code:
        """Return the code of a state without deferred messages."""
        inboxes: list[list[int]] = [[] for _ in state.locals]
        for envelope in envelopes_of(self.model, state.flight):
            number = self.envelopes[envelope]
            inboxes[self.receiver(number)].append(number)
        nodes = map(self.local, range(len(inboxes)), state.locals)
        history = self.histories[canonical_history(self.model, state.history)]
        return *map(self.part, nodes, inboxes), history, self.budgets[state.budgets], NO_MESSAGES

    def decode(self, code: Code) -> GlobalState:
        """Return the state that has a code."""
        inboxes = (self.parts.by_number[part][1] for part in code[NODES])
        due = chain.from_iterable(map(self.envelopes_in, inboxes))
        deferred = (
            Envelope(envelope.source, envelope.to, Deferred(envelope.message))
            for envelope in self.envelopes_in(code[DEFERRED])
        )
        return GlobalState(
            tuple(self.local_state(self.local_of(part)) for part in code[NODES]),
            channels_of(self.model).add(frozenset(), chain(due, deferred)),
            self.histories.by_number[code[HISTORY]],
            self.budgets.by_number[code[BUDGETS]],
        )

    def local(self, position: int, local: LocalState) -> int:
        """Return the number of the local state of a node."""
        return self.locals[position, canonical(self.model, local)]

    def local_state(self, number: int) -> LocalState:
        """Return the local state that has a number."""
        return self.locals.by_number[number][1]

    def part(self, local: int, inbox: Iterable[int]) -> int:
        """Return the number of the part with a local state and some messages."""
        return self.parts[local, self.message_list(inbox)]

    def message_list(self, messages: Iterable[int]) -> int:
        """Return a number for some messages. Their order counts only within a FIFO queue."""
        return self.messages[tuple(sorted(messages, key=self._link if self._is_fifo else None))]

    def inbox(self, part: int) -> Messages:
        """Return the messages of a part."""
        return self.messages.by_number[self.parts.by_number[part][1]]

    def envelopes_in(self, messages: int) -> Iterator[Envelope]:
        """Yield the envelopes of a list of messages."""
        return map(self.envelopes.by_number.__getitem__, self.messages.by_number[messages])

    def _local_of(self, part: int) -> int:
        return self.parts.by_number[part][0]

    def _receiver(self, message: int) -> int:
        return self.model.nodes.index(self.envelopes.by_number[message].to)

    def _link(self, message: int) -> tuple[str, str]:
        envelope = self.envelopes.by_number[message]
        return str(envelope.source), str(envelope.to)

    def _flight(self, messages: int) -> Flight:
        return channels_of(self.model).add(frozenset(), self.envelopes_in(messages))

    # The moves of a state.

    def successors(self, code: Code) -> Successors:
        """List the enabled moves, each with its successor."""
        if busy := list(filter(self.deliveries, code[NODES])):
            return self.deliver(code, busy)
        return [
            (move, self._after(code, move, part, budgets))
            for move, part, budgets in self._idle_steps(code)
        ]

    def deliver(self, code: Code, parts: list[int]) -> Successors:
        """List the moves that take a message from one of some parts of a state."""
        return [
            (move, self._after(code, move, after, budgets))
            for part in parts
            for move, after in self.deliveries(part)
            if (budgets := self._spend(code[BUDGETS], move.cost)) is not None
        ]

    def network_events(self, part: int) -> tuple[Event, ...]:
        """Return the deliveries and losses of the messages that may arrive next at a node."""
        local, inbox = self.parts.by_number[part]
        position, _ = self.locals.by_number[local]
        return network_events(self.model, self.flight(inbox), self.model.nodes[position])

    def _deliveries(self, part: int) -> tuple[tuple[Move, int | None], ...]:
        """Return the moves that take a message from an inbox, each with the part that it leaves."""
        found = []
        for event in self.network_events(part):
            assert isinstance(event, Deliver | Lose)
            rest = list(self.inbox(part))
            rest.remove(self.envelopes[event.envelope])
            found += [
                (move, None if move.local is None else self.part(move.local, rest))
                for move in self.moves(self.local_of(part), event)
            ]
        return tuple(found)

    def idle_code(self, code: Code) -> Code:
        """Leave out of a state between two waves what has no bearing on its events."""
        parts: Iterable[int] = code[NODES]
        if not self._is_fifo:  # there, a long queue makes its receiver restart first
            parts = (self.parts[self.local_of(part), NO_MESSAGES] for part in parts)
        return *parts, 0, code[BUDGETS], NO_MESSAGES

    def _idle_events(self, idle_code: Code) -> list[list[Event]]:
        """Return the events of each node in a state between two waves."""
        state = self.decode(idle_code)
        return [list(events_at(self.model, state, at)) for at in range(len(state.locals))]

    def _idle_steps(self, code: Code) -> Iterator[tuple[Move, int | None, int]]:
        for move, budgets in self._idle_moves(self.idle_code(code)):
            _, inbox = self.parts.by_number[code[move.position]]
            yield move, None if move.local is None else self.parts[move.local, inbox], budgets

    def _find_idle_moves(self, idle_code: Code) -> list[tuple[Move, int]]:
        """Return the moves between two waves, each with the budgets that it leaves."""
        model = self.model
        numbers = list(map(self.local_of, idle_code[NODES]))
        nodes = dict(zip(model.nodes, map(self.local_state, numbers), strict=True))
        found = []
        for local, events in zip(numbers, self.idle_events(idle_code), strict=True):
            for move in chain.from_iterable(self.moves(local, event) for event in events):
                step = move.step
                left = self.budgets.by_number[idle_code[BUDGETS]].spend(step.outcome.budget_ops)
                if left is None:
                    continue
                if model.election_timers and move.local is not None:
                    after = step.outcome.local
                    left = record_timer_starts(model, nodes, step.node, step.event, after, left)
                found.append((move, self.budgets[left]))
        return found

    def _moves(self, local: int, event: Event) -> tuple[Move, ...]:
        position, before = self.locals.by_number[local]
        outcomes = cached_outcomes(self.model, self.model.nodes[position], before, event)
        return tuple(self._move(position, before, event, outcome) for outcome in outcomes)

    def _move(self, position: int, before: LocalState, event: Event, outcome: Outcome) -> Move:
        model = self.model
        step = Transition(model.nodes[position], event, outcome, None)
        move = Move(step, position, self._action(step))
        effect = None
        if not (outcome.error or violated_bound(model, outcome.local)):
            move.local = self.local(position, outcome.local)
            move.sent = tuple(map(self.envelopes.__getitem__, outcome.sent))
            move.is_idle = outcome.local == before
            move.record = self.records[outcome.monitor_events] if outcome.monitor_events else None
            if model.election_timers and isinstance(event, Deliver | Lose):
                effect = timer_effect(model, step.node, before, event, outcome.local)
        move.cost = self._costs[outcome.budget_ops, effect]
        return move

    def _action(self, step: Transition) -> int:
        action = self.actions[fairness_action(self.model, step)]
        if (strength := fairness(self.model, step)) is not Fairness.NONE:
            self.fairness[action] = strength
        elif not is_progress(self.model, step):
            self.passive.add(action)
        return action

    def _find_spend(self, budgets: int, cost: int) -> int | None:
        budget_ops, effect = self._costs.by_number[cost]
        left = self.budgets.by_number[budgets].spend(budget_ops)
        if left is None:
            return None
        return self.budgets[effect.applied_to(left) if effect else left]

    # The successor of a move.

    def _after(self, code: Code, move: Move, part: int | None, budgets: int) -> Code | None:
        """Apply a move, which leaves this part and these budgets, and let the state settle."""
        if part is None:
            return None
        after = list(code)
        after[move.position] = part
        after[BUDGETS] = budgets
        if move.record is not None:
            after[HISTORY] = self.record(code[HISTORY], move.record)
        if move.sent:
            self.send(code, after, move.sent, is_retransmission=move.is_idle)
        return self.settled(after)

    def send(
        self, before: Code, after: list[int], sent: Messages, *, is_retransmission: bool
    ) -> None:
        """Defer in the state ``after`` those messages that enter the network."""
        for message in sent:
            if self._accepts(before[self.receiver(message)], message, is_retransmission):
                after[DEFERRED] = self._defer(after[DEFERRED], message)

    def settled(self, code: list[int]) -> Code | None:
        """Do all that follows without a step. Return None if the capacity is then exceeded."""
        if self._drops_stale:
            self._drop_stale(code)
        if not any(map(self.deliveries, code[NODES])):
            self._release(code)
        if self._capacity is not None and self._largest_inbox(code) > self._capacity:
            return None
        return tuple(code)

    def record(self, history: int, record: int) -> int:
        """Return the history after the monitor has recorded the events of a move."""
        if (after := self.recorded.get((history, record))) is None:
            events = self.records.by_number[record]
            extended = extend_history(self.model, self.histories.by_number[history], events)
            after = self.recorded[history, record] = self.histories[extended]
        return after

    def _find_accepts(self, part: int, message: int, is_retransmission: bool) -> bool:  # noqa: FBT001
        """Whether a message to the node of a part enters the network."""
        local, inbox = self.parts.by_number[part]
        receiver = self.local_state(local)
        if receiver.status is Status.STOPPED:
            return False
        envelope = self.envelopes.by_number[message]
        flight = self.flight(inbox)
        return not (is_retransmission and has_full_backlog(self.model, receiver, flight, envelope))

    def _find_defer(self, deferred: int, message: int) -> int:
        return self.message_list((*self.messages.by_number[deferred], message))

    def _drop_stale(self, code: list[int]) -> None:
        """Remove the messages that ``is_stale=`` lets their receivers drop."""

        def fresh(messages: Messages) -> Iterator[int]:
            for message in messages:
                if not self._is_stale(self.local_of(code[self.receiver(message)]), message):
                    yield message

        code[NODES] = [
            self.part(self.local_of(part), fresh(self.inbox(part))) for part in code[NODES]
        ]
        code[DEFERRED] = self.message_list(fresh(self.messages.by_number[code[DEFERRED]]))

    def _find_is_stale(self, local: int, message: int) -> bool:
        return is_discarded(self.model, self.local_state(local), self.envelopes.by_number[message])

    def _release(self, code: list[int]) -> None:
        """Begin the next wave. If nothing of it can be delivered, apply ``model.undeliverable``."""
        for position, messages in self._by_receiver(code[DEFERRED]):
            code[position] = self._arrive(code[position], messages)
        code[DEFERRED] = NO_MESSAGES
        if not (self._is_fifo or self._drops_stale or any(map(self.deliveries, code[NODES]))):
            code[NODES] = map(self._still_waiting, code[NODES])

    def _find_by_receiver(self, deferred: int) -> list[tuple[int, Messages]]:
        arriving: dict[int, Messages] = {}
        for message in self.messages.by_number[deferred]:
            position = self.receiver(message)
            arriving[position] = *arriving.get(position, ()), message
        return list(arriving.items())

    def _find_arrive(self, part: int, messages: Messages) -> int:
        return self.part(self.local_of(part), self.inbox(part) + messages)

    def _find_still_waiting(self, part: int) -> int:
        local = self.local_of(part)
        undeliverable = self.model.undeliverable
        has_stopped = self.local_state(local).status is Status.STOPPED
        if has_stopped or undeliverable is Undeliverable.DISCARDED:
            return self.part(local, ())
        return (
            self.part(local, set(self.inbox(part)))
            if undeliverable is Undeliverable.MERGED
            else part
        )

    def _largest_inbox(self, code: list[int]) -> int:
        deferred = Counter(map(self.receiver, self.messages.by_number[code[DEFERRED]]))
        sizes = (len(self.inbox(part)) + deferred[at] for at, part in enumerate(code[NODES]))
        return max(sizes)
