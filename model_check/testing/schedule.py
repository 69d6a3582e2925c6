"""Build a behaviour one move at a time, for random testing.

A move picks one of the steps that :mod:`~paxiom.model_check.semantics.global_state` enables.
Partitions and delays change no state. They only hide messages from that choice, so every behaviour
with partitions is also a behaviour of the model without them.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from enum import StrEnum
from itertools import count

from paxiom.impl.names import NodeId
from paxiom.model_check.explore.result import Violation
from paxiom.model_check.model.json_values import sort_key, to_json
from paxiom.model_check.model.model import Delivery, Model, reject_temporal
from paxiom.model_check.semantics.environment import (
    ClientRequest,
    Deliver,
    Envelope,
    Event,
    Fire,
    LocalState,
    Lose,
    Outcome,
    Recover,
    local_events,
    outcomes,
)
from paxiom.model_check.semantics.global_state import (
    GlobalState,
    Transition,
    initial_state,
    network_events,
    satisfied,
    transition,
    violated_by_state,
    violated_by_step,
)
from paxiom.model_check.semantics.trace import Trace
from paxiom.spec.property import Kind

Choice = tuple[Event, Outcome]
Outcomes = dict[Event, tuple[Outcome, ...]]
CACHE_SIZE = 20_000  # local states whose outcomes are cached


class Move(StrEnum):
    """A kind of move. Besides these, the label of each fault names the move that injects it."""

    DELIVER = "deliver"
    DUPLICATE = "duplicate"  # deliver a message again
    DROP = "drop"
    TIMER = "timer"
    REQUEST = "request"
    RECOVER = "recover"
    DELAY = "delay"  # hide the messages in flight to a node
    PARTITION = "partition"  # hide the messages between two groups of nodes
    HEAL = "heal"  # end the partition and all delays


NETWORK_MOVES = (Move.PARTITION, Move.DELAY, Move.HEAL)
MOVES: dict[type[Event], Move] = {
    Lose: Move.DROP,
    Fire: Move.TIMER,
    ClientRequest: Move.REQUEST,
    Recover: Move.RECOVER,
}


@dataclass(slots=True)
class InFlight:
    """The scheduler's metadata for a message in flight."""

    number: int  # the sequence number of its latest send
    delivered: bool = False  # whether it has been delivered since that send
    delayed: bool = False


class Schedule:
    """A trace under construction, and the moves that are enabled next.

    Handlers are pure, so all schedules of one model may share a ``cache``.
    """

    def __init__(
        self, model: Model, cache: dict[tuple[int, LocalState], Outcomes] | None = None
    ) -> None:
        """Boot all nodes."""
        reject_temporal(model, "random tests")
        self.model = model
        self.cache = {} if cache is None else cache
        self.initial = self.global_state = initial_state(model)
        self.steps: list[Transition] = []
        self.isolated: frozenset[NodeId] = frozenset()  # one side of the partition, if any
        self.flight: dict[Envelope, InFlight] = {}
        self.sent = count()
        self._send(sorted(self._envelopes(), key=lambda envelope: sort_key(to_json(envelope))))
        self.enabled: dict[int, dict[str, list[Choice]]] = {}  # by node index and move

    # --- choosing

    def choices(self, move: str, index: int) -> list[Choice]:
        """Return the steps that ``move`` can take at node ``index``, newest message first."""
        if index not in self.enabled:
            self.enabled[index] = self._enabled(index)
        return [each for each in self.enabled[index].get(move, ()) if self._allowed(index, *each)]

    def _enabled(self, index: int) -> dict[str, list[Choice]]:
        node, local = self.model.nodes[index], self.global_state.locals[index]
        if len(self.cache) >= CACHE_SIZE:
            self.cache.clear()
        cached = self.cache.setdefault((index, local), {})
        choices = defaultdict[str, list[Choice]](list)
        for event in (*local_events(self.model, local), *self._arrivals(node)):
            if event not in cached:
                cached[event] = tuple(outcomes(self.model, node, local, event))
            for outcome in cached[event]:
                move = outcome.fault.label if outcome.fault else self._move(event)
                choices[move].append((event, outcome))
        return choices

    def _move(self, event: Event) -> Move:
        if isinstance(event, Deliver):
            return Move.DUPLICATE if self.flight[event.envelope].delivered else Move.DELIVER
        return MOVES[type(event)]

    def _arrivals(self, node: NodeId) -> list[Event]:
        """Return the deliveries and losses of messages to ``node``, newest message first."""
        arrivals = [
            (self.flight[event.envelope].number, event)
            for event in network_events(self.model, self.global_state.flight, node)
            if isinstance(event, Deliver | Lose) and not self._hidden(event.envelope)
        ]
        return [event for _, event in sorted(arrivals, key=lambda each: -each[0])]

    def _hidden(self, envelope: Envelope) -> bool:
        crosses = (envelope.source in self.isolated) != (envelope.to in self.isolated)
        return crosses or self.flight[envelope].delayed

    def _allowed(self, index: int, event: Event, outcome: Outcome) -> bool:
        """Whether a step is within the budgets and is not pruned by a bound."""
        if self.global_state.budgets.spend(outcome.budget_ops) is None:
            return False
        return not self.model.bound_names or self._step(index, event, outcome).pruned_by is None

    def _step(self, index: int, event: Event, outcome: Outcome) -> Transition:
        budgets = self.global_state.budgets.spend(outcome.budget_ops)
        assert budgets is not None, f"the budgets cannot pay for {event}"
        return transition(self.model, self.global_state, index, event, outcome, budgets)

    # --- moving

    def make(self, move: str, index: int, pick: int) -> bool:
        """Take choice ``pick`` of ``move`` at node ``index``, or at the next node with a choice.

        ``index`` and ``pick`` wrap around. Return False if the move is not enabled.
        """
        if self.failed:
            return False
        if move in NETWORK_MOVES:
            return self._hide(move, self.model.nodes[index], pick)
        nodes = len(self.model.nodes)
        for at in (each % nodes for each in range(index, index + nodes)):
            if choices := self.choices(move, at):
                self._take(at, *choices[pick % len(choices)])
                return True
        return False

    def _hide(self, move: str, node: NodeId, pick: int) -> bool:
        """Partition the network, delay the messages to ``node``, or end partitions and delays."""
        before, delayed = self.isolated, [each for each in self.flight.values() if each.delayed]
        match move:
            case Move.PARTITION if len(self.model.nodes) > 1:
                _, *others = self.model.nodes
                cut = pick % (2 ** len(others) - 1) + 1  # enumerates the bipartitions
                self.isolated = frozenset(each for bit, each in enumerate(others) if cut >> bit & 1)
            case Move.DELAY:
                incoming = [self.flight[each] for each in self._envelopes() if each.to == node]
                delayed = [each for each in incoming if not each.delayed]
                for message in delayed:
                    message.delayed = True
            case Move.HEAL:
                self.isolated = frozenset()
                for message in delayed:
                    message.delayed = False
            case _:  # a single node cannot be partitioned
                return False
        self.enabled.clear()
        return self.isolated != before or bool(delayed)

    def _take(self, index: int, event: Event, outcome: Outcome) -> None:
        step = self._step(index, event, outcome)
        self.steps.append(step)
        if step.target is None:
            return
        self.global_state = step.target
        for each in (self.model.nodes[index], *(envelope.to for envelope in outcome.sent)):
            self.enabled.pop(self.model.nodes.index(each), None)
        if isinstance(event, Deliver) and self.model.network.delivery is Delivery.DUPLICATING:
            self.flight[event.envelope].delivered = True
        self._send(outcome.sent)

    def _send(self, envelopes: Iterable[Envelope]) -> None:
        self.flight.update((envelope, InFlight(next(self.sent))) for envelope in envelopes)

    def _envelopes(self) -> Iterator[Envelope]:
        for key, content in self.global_state.flight:
            if self.model.network.delivery is Delivery.FIFO:
                source, to = key
                yield from (Envelope(source, to, message) for message in content)
            else:
                yield key

    # --- checking

    @property
    def failed(self) -> bool:
        """Whether the last handler raised, so that there is no next state."""
        return bool(self.steps) and self.steps[-1].target is None

    def reached(self) -> set[str]:
        """Return the names of the ``reachable`` properties that hold in the current state."""
        return {
            prop.name
            for prop in self.model.properties
            if prop.kind is Kind.REACHABLE and satisfied(self.model, self.global_state, prop)
        }

    def violation(self) -> Violation | None:
        """Check the last step and the current state, as the reference explorer does."""
        trace = Trace(self.initial, tuple(self.steps))
        if self.failed:
            return Violation.of(None, trace)
        violated = violated_by_state(self.model, self.global_state)
        if self.steps:
            violated += violated_by_step(self.model, self._previous_state(), self.steps[-1])
        if not violated:
            return None
        prop = min(violated, key=self.model.properties.index)
        return Violation.of(prop, trace)

    def _previous_state(self) -> GlobalState:
        earlier = self.steps[-2].target if len(self.steps) > 1 else None
        return earlier or self.initial
