"""A run that is chosen step by step: the moves of random testing.

Nothing here says what a step does: a move picks one of the steps that ``semantics.global_state`` allows.
Partitions and delays change no state. They hide messages for a while, which is a way of choosing
among steps: every run under partitions is a run of the model without them.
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
CACHED = 20_000  # local states whose outcomes are cached


class Move(StrEnum):
    """A kind of move; the label of a fault is one, too."""

    DELIVER = "deliver"
    DUPLICATE = "duplicate"  # deliver a message again
    DROP = "drop"
    TIMER = "timer"
    REQUEST = "request"
    RECOVER = "recover"
    DELAY = "delay"  # hide the messages on their way to a node
    PARTITION = "partition"  # hide the messages between two groups of nodes
    HEAL = "heal"  # end the partition and all delays


HIDING = (Move.PARTITION, Move.DELAY, Move.HEAL)
MOVES: dict[type[Event], Move] = {
    Lose: Move.DROP,
    Fire: Move.TIMER,
    ClientRequest: Move.REQUEST,
    Recover: Move.RECOVER,
}


@dataclass(slots=True)
class InFlight:
    """What the schedule knows about a message in flight."""

    number: int  # of the last copy: how many messages were sent before it
    delivered: bool = False  # since then
    delayed: bool = False


class Schedule:
    """A run so far, and the moves that are possible next.

    ``cache`` may be shared by the runs of one model: handlers are pure.
    """

    def __init__(
        self, model: Model, cache: dict[tuple[int, LocalState], Outcomes] | None = None
    ) -> None:
        """Boot all nodes."""
        reject_temporal(model, "test runs")
        self.model = model
        self.cache = {} if cache is None else cache
        self.initial = self.global_state = initial_state(model)
        self.steps: list[Transition] = []
        self.apart: frozenset[NodeId] = frozenset()  # one side of the partition, if any
        self.flight: dict[Envelope, InFlight] = {}
        self.sent = count()
        self._send(sorted(self._envelopes(), key=lambda envelope: sort_key(to_json(envelope))))
        self.possible: dict[int, dict[str, list[Choice]]] = {}  # by place of the node and move

    # --- choosing

    def choices(self, move: str, place: int) -> list[Choice]:
        """Return the steps that a move allows at a node, the latest message first."""
        if place not in self.possible:
            self.possible[place] = self._possible(place)
        return [each for each in self.possible[place].get(move, ()) if self._allowed(place, *each)]

    def _possible(self, place: int) -> dict[str, list[Choice]]:
        node, local = self.model.nodes[place], self.global_state.locals[place]
        if len(self.cache) >= CACHED:
            self.cache.clear()
        known = self.cache.setdefault((place, local), {})
        found = defaultdict[str, list[Choice]](list)
        for event in (*local_events(self.model, local), *self._arrivals(node)):
            if event not in known:
                known[event] = tuple(outcomes(self.model, node, local, event))
            for outcome in known[event]:
                move = outcome.fault.label if outcome.fault else self._move(event)
                found[move].append((event, outcome))
        return found

    def _move(self, event: Event) -> Move:
        if isinstance(event, Deliver):
            return Move.DUPLICATE if self.flight[event.envelope].delivered else Move.DELIVER
        return MOVES[type(event)]

    def _arrivals(self, node: NodeId) -> list[Event]:
        """Return what the network may do with messages to a node, the latest first."""
        found = [
            (self.flight[event.envelope].number, event)
            for event in network_events(self.model, self.global_state.flight, node)
            if isinstance(event, Deliver | Lose) and not self._hidden(event.envelope)
        ]
        return [event for _, event in sorted(found, key=lambda each: -each[0])]

    def _hidden(self, envelope: Envelope) -> bool:
        apart = (envelope.source in self.apart) != (envelope.to in self.apart)
        return apart or self.flight[envelope].delayed

    def _allowed(self, place: int, event: Event, outcome: Outcome) -> bool:
        """Whether the budgets can pay for a step, and no bound cuts it off."""
        if self.global_state.budgets.spend(outcome.costs) is None:
            return False
        return not self.model.bound_names or self._step(place, event, outcome).pruned_by is None

    def _step(self, place: int, event: Event, outcome: Outcome) -> Transition:
        budgets = self.global_state.budgets.spend(outcome.costs)
        assert budgets is not None, f"the budgets cannot pay for {event}"
        return transition(self.model, self.global_state, place, event, outcome, budgets)

    # --- moving

    def make(self, move: str, place: int, pick: int) -> bool:
        """Make a move at the node in this place, or the next one that can: choice number ``pick``.

        Both numbers wrap around. Return False if the move is not possible now.
        """
        if self.failed:
            return False
        if move in HIDING:
            return self._hide(move, self.model.nodes[place], pick)
        nodes = len(self.model.nodes)
        for at in (each % nodes for each in range(place, place + nodes)):
            if found := self.choices(move, at):
                self._take(at, *found[pick % len(found)])
                return True
        return False

    def _hide(self, move: str, node: NodeId, pick: int) -> bool:
        """Partition the nodes, delay the messages to ``node``, or end all that."""
        before, late = self.apart, [each for each in self.flight.values() if each.delayed]
        match move:
            case Move.PARTITION if len(self.model.nodes) > 1:
                _, *others = self.model.nodes
                cut = pick % (2 ** len(others) - 1) + 1  # counts through the ways to cut
                self.apart = frozenset(each for bit, each in enumerate(others) if cut >> bit & 1)
            case Move.DELAY:
                coming = [self.flight[each] for each in self._envelopes() if each.to == node]
                late = [each for each in coming if not each.delayed]
                for message in late:
                    message.delayed = True
            case Move.HEAL:
                self.apart = frozenset()
                for message in late:
                    message.delayed = False
            case _:  # a single node cannot be partitioned
                return False
        self.possible.clear()
        return self.apart != before or bool(late)

    def _take(self, place: int, event: Event, outcome: Outcome) -> None:
        step = self._step(place, event, outcome)
        self.steps.append(step)
        if step.target is None:
            return
        self.global_state = step.target
        for each in (self.model.nodes[place], *(envelope.to for envelope in outcome.sent)):
            self.possible.pop(self.model.nodes.index(each), None)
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

    # --- judging

    @property
    def failed(self) -> bool:
        """Whether the last step raised, so that there is no state to go on from."""
        return bool(self.steps) and self.steps[-1].target is None

    def reached(self) -> set[str]:
        """Return the names of the ``reachable`` properties that are true here."""
        return {
            prop.name
            for prop in self.model.properties
            if prop.kind is Kind.REACHABLE and satisfied(self.model, self.global_state, prop)
        }

    def violation(self) -> Violation | None:
        """Judge the last step and the state it leads to, as the reference explorer does."""
        trace = Trace(self.initial, tuple(self.steps))
        if self.failed:
            return Violation.of(None, trace)
        violated = violated_by_state(self.model, self.global_state)
        if self.steps:
            violated += violated_by_step(self.model, self._before(), self.steps[-1])
        if not violated:
            return None
        prop = min(violated, key=self.model.properties.index)
        return Violation.of(prop, trace)

    def _before(self) -> GlobalState:
        earlier = self.steps[-2].target if len(self.steps) > 1 else None
        return earlier or self.initial
