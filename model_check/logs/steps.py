"""The steps of one node, each with what the user's function says that it logs.

A *local* is a state of one node, and a *move* is a step from there. Both are made once, as far as a
search asks for them, and are compared by identity. A move without entries is *silent*. With shared
variables, the whole system is one node.

A fault that nothing in the log shows could explain almost anything: a node votes, and crashes
before it logs that. So a fault of a node needs a *sign*, which is one of these entries:

- Any entry of a fault between two steps, or of the reset of a connection.
- For a fault within a step, an entry that says more than each entry of the complete step, and not
  merely because there are fewer effects. The step's ordinary line is thus no sign.
- An entry of the restart that follows the fault.

After a fault without a sign of its own, the node *owes* that of its restart. A search takes such a
move only if the logs have a line left that may show it.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field, fields, replace
from typing import Any

from frozendict import frozendict

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Effect
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.base.json_values import short, to_json, unwrapped
from paxiom.model_check.explore.transition_systems.actions import RAISES, Actions, move_order
from paxiom.model_check.logs.entries import Entry, as_entry
from paxiom.model_check.logs.order import Sign
from paxiom.model_check.model.environment import Status
from paxiom.model_check.model.model import Model, kind_name
from paxiom.model_check.semantics.adapter import Adapter
from paxiom.model_check.semantics.declarations import (
    ClientRequest,
    Deliver,
    Envelope,
    Event,
    Fail,
    Fire,
    LocalState,
    Lose,
    Outcome,
    Recover,
    Reset,
)
from paxiom.model_check.semantics.outcomes import cached_outcomes
from paxiom.model_check.semantics.purity.calls import call_user_code, poll
from paxiom.model_check.semantics.queries import local_events


@dataclass(frozen=True, slots=True)
class TakenStep:
    """A step of a model, as the function ``logged`` of :func:`paxiom.replay` receives it.

    Attributes:
        action: The name of the action. For a node, it is the name in action coverage, such as
            "receive Vote", "discard Vote", "fire election" or "fire election, crash".
        arguments: The action's parameters, by name. For a node, they are "source" and "message",
            "timer", "command", "peer", or the "label" of a fault.
        node: The node that takes the step; for a lost message, the receiver.
        before: The shared variables, or the state of the node. It is None if the node is not up.
        after: The same after the step.
        effects: The effects that the node has executed.
    """

    action: str
    arguments: Mapping[str, Any]
    node: str
    before: Any
    after: Any
    effects: tuple[Effect, ...] = ()


Logged = Callable[[TakenStep], Mapping[str, Any] | Iterable[Mapping[str, Any]] | None]
Limits = frozendict[str, int]  # numbers of silent steps, by the names of their actions


@dataclass(slots=True, eq=False)
class Local:
    """A state of the node at ``position``, or the shared variables.

    Attributes:
        left: How many more silent steps the node may take of each action that the user has limited.
        owes: The sign of a fault that no line has shown yet, or an empty tuple.
        own: The moves that need no message, once they are known.
        received: The moves that deliver or lose a message, for each message that was tried.
    """

    position: int
    state: Any
    left: Limits
    owes: Sign = ()
    own: list[Move] | None = field(default=None, repr=False)
    received: dict[Envelope, tuple[Move, ...]] = field(default_factory=dict, repr=False)


@dataclass(slots=True, eq=False)
class Move:
    """A step of a node.

    Attributes:
        action: The name of its action, without that of a fault which interrupts it.
        target: The local after the step, or None if the step raises an exception.
        event: The event, or for shared variables the number of the action instance.
        outcome: The outcome of the event, or None for shared variables.
        signs: The indexes of the entries that show a fault. The logs may not end before them.
    """

    source: Local
    action: str
    entries: tuple[Entry, ...]
    target: Local | None
    event: Any
    outcome: Any = None
    signs: tuple[int, ...] = ()

    @property
    def taken(self) -> Envelope | None:
        """The message that the step delivers or loses, if any."""
        return self.event.envelope if isinstance(self.event, Deliver | Lose) else None

    @property
    def is_impulse(self) -> bool:
        """Whether the step is silent, and changes its node without a message or a fault.

        That is a timer, a request, or any action on shared variables.
        """
        is_unprompted = isinstance(self.event, Fire | ClientRequest | int)
        return is_unprompted and not self.entries and self.target not in (None, self.source)

    @property
    def is_interrupted(self) -> bool:
        """Whether a fault occurs within the step."""
        return self.outcome is not None and self.outcome.action != self.action

    @property
    def sent(self) -> tuple[Envelope, ...]:
        """The messages that the step sends."""
        return self.outcome.sent if self.outcome else ()


class Steps:
    """What the steps of nodes and of shared variables have in common.

    Attributes:
        limits: The silent steps that each node may take.
        counted: The actions of ``limits`` of which a silent step was tried.
        limited: The actions of which a silent step was refused for that reason.
    """

    def __init__(self, model: Model, logged: Logged, limits: Limits) -> None:
        self.model = model
        self.limits = limits
        self.counted: set[str] = set()
        self.limited: set[str] = set()
        self._logged = logged
        self._locals: dict[Any, Local] = {}
        self._known_entries: dict[str, Entry] = {}

    @property
    def entries(self) -> Iterable[Entry]:
        """The entries of all moves so far."""
        return self._known_entries.values()

    def local(self, position: int, state: Any, left: Limits, owes: Sign = ()) -> Local:
        """Return the one object for a state of a node."""
        key = position, state, left, owes
        return self._locals.get(key) or self._locals.setdefault(key, Local(*key))

    def _left_after(self, local: Local, action: str, entries: Sign) -> Limits | None:
        """Count a step against the limit on its action, or return None if that is used up."""
        if entries or action not in local.left:
            return local.left
        self.counted.add(action)
        if local.left[action]:
            return local.left | {action: local.left[action] - 1}
        self.limited.add(action)
        return None

    def _entries(self, taken: TakenStep) -> tuple[Entry, ...]:
        def where() -> str:
            arguments = ", ".join(short(to_json(value)) for value in taken.arguments.values())
            name = getattr(self._logged, "__name__", "logged")
            return f"for the step {taken.action}({arguments}), {name}()"

        poll()
        values = call_user_code(where, _values, self._logged, taken, where)
        known = self._known_entries
        return tuple([known.setdefault(repr(value), Entry(value)) for value in values])


class SystemSteps(Steps):
    """The steps of a transition system, by plain calls. The reference semantics repeats a run."""

    def __init__(self, model: Model, logged: Logged, limits: Limits) -> None:
        super().__init__(model, logged, limits)
        self.actions = Actions(model)
        timers = [event.timer for event in self.actions.events]
        self._instances = [(kind_name(timer), frozendict(_fields(timer))) for timer in timers]

    def own(self, local: Local) -> list[Move]:
        """Return the moves from a state, in an order that no hash seed affects."""
        if local.own is None:
            try:
                local.own = list(self._moves(local))
            except TypeError as error:  # a state may be mutable
                self.actions.reject(local.state, error)
        return local.own

    def _moves(self, local: Local) -> Iterator[Move]:
        (node,) = self.model.nodes
        moves = self.actions.moves(local.state)
        if len({number for number, _ in moves}) < len(moves):  # an action may iterate over a set
            moves.sort(key=move_order)
        for number, after in moves:
            action, arguments = self._instances[number]
            if after is RAISES:
                yield Move(local, action, (), None, number)
                continue
            entries = self._entries(TakenStep(action, arguments, node, local.state, after))
            if (left := self._left_after(local, action, entries)) is not None:
                yield Move(local, action, entries, self.local(0, after, left), number)


class NodeSteps(Steps):
    """The steps of nodes, in the reference semantics. With ``silent_faults``, none needs a sign."""

    def __init__(
        self, model: Model, logged: Logged, limits: Limits, *, silent_faults: bool
    ) -> None:
        super().__init__(model, logged, limits)
        self.silent_faults = silent_faults
        self._restarts: dict[tuple[NodeId, LocalState], Sign] = {}

    def own(self, local: Local) -> list[Move]:
        """Return the moves of a node that need no message. A budget may still forbid them."""
        if local.own is None:
            events = local_events(self.model, local.state)
            local.own = [move for event in events for move in self._moves(local, event)]
        return local.own

    def received(self, local: Local, envelope: Envelope) -> tuple[Move, ...]:
        """Return the moves that deliver or lose a message."""
        moves = local.received.get(envelope)
        if moves is None:
            moves = tuple(self._moves(local, Deliver(envelope)))
            if self.model.network.lossy:
                moves += tuple(self._moves(local, Lose(envelope)))
            local.received[envelope] = moves
        return moves

    def _moves(self, local: Local, event: Event) -> Iterator[Move]:
        node = self.model.nodes[local.position]
        complete = None  # a step precedes the ways in which a fault can interrupt it
        for outcome in cached_outcomes(self.model, node, local.state, event):
            if outcome.error:
                yield Move(local, outcome.action, (), None, event, outcome)
                continue
            taken = self._taken(node, local.state, event, outcome)
            entries = self._entries(taken)
            signs: Sign = ()
            if not outcome.fault or isinstance(event, Fail):
                complete = taken
                signs = entries if outcome.fault else ()
            elif entries and not self.silent_faults:
                assert complete
                signs = self._signs_of_interruption(complete, taken)
            assert complete
            left = self._left_after(local, complete.action, entries)
            debts = self._debts(local, event, outcome, entries, signs)
            if left is not None and debts:
                needed, owes = debts
                target = self.local(local.position, outcome.local, left, owes)
                yield Move(local, complete.action, entries, target, event, outcome, needed)

    def _signs_of_interruption(self, complete: TakenStep, interrupted: TakenStep) -> Sign:
        """Return the entries that a step has because a fault interrupts it."""
        ordinary = self._entries(complete)

        def unusual(step: TakenStep) -> Sign:
            return tuple(
                entry
                for entry in self._entries(step)
                if not any(entry.matches(line.value) for line in ordinary)
            )

        # With equal effects, only the fault differs. So {"replied": false} is no sign, and
        # {"crashed": true, "replied": false} is one.
        of_fault = unusual(replace(interrupted, effects=complete.effects))
        found = unusual(interrupted) if of_fault else ()
        return tuple(entry for entry in found if entry in of_fault) or found

    def _debts(
        self, local: Local, event: Event, outcome: Outcome, entries: Sign, signs: Sign
    ) -> tuple[tuple[int, ...], Sign] | None:
        """Return ``Move.signs`` and what the node then owes, or None if a sign is impossible."""
        if self.silent_faults:
            return (), ()
        needed = []
        owes = local.owes
        if isinstance(event, Reset) or (isinstance(event, Recover) and owes):
            needed += [at for at, entry in enumerate(entries) if entry not in signs][:1]
            if not needed:
                return None
            if isinstance(event, Recover):
                owes = ()
        if outcome.fault:
            shown = [at for at, entry in enumerate(entries) if entry in signs][:1]
            needed += shown
            if not shown:
                owes = self._restart_sign(self.model.nodes[local.position], outcome.local)
                if not owes:
                    return None
        return tuple(needed), owes

    def _restart_sign(self, node: NodeId, state: LocalState) -> Sign:
        """Return what a node that has just failed may log when it restarts."""
        if (node, state) not in self._restarts:
            is_down = state.status is Status.DOWN
            outcomes = cached_outcomes(self.model, node, state, Recover()) if is_down else ()
            self._restarts[node, state] = tuple(
                entry
                for outcome in outcomes
                if not outcome.error
                for entry in self._entries(self._taken(node, state, Recover(), outcome))
            )
        return self._restarts[node, state]

    def _taken(self, node: NodeId, state: LocalState, event: Event, outcome: Outcome) -> TakenStep:
        before, after = map(self._visible, (state, outcome.local))
        effects = outcome.executed_effects
        return TakenStep(outcome.action, _arguments(event), node, before, after, effects)

    def _visible(self, local: LocalState) -> Any:
        if local.status is not Status.UP:
            return None
        protocol = self.model.protocols[local.role]
        state = unwrapped(local.state)
        return protocol.view(state) if isinstance(protocol, Adapter) else state


def _arguments(event: Event) -> dict[str, Any]:
    if isinstance(event, Deliver | Lose):
        return {"source": event.envelope.source, "message": event.envelope.message}
    return _fields(event)


def _fields(record: Any) -> dict[str, Any]:
    return {member.name: getattr(record, member.name) for member in fields(record)}


def _values(logged: Logged, step: TakenStep, where: Callable[[], str]) -> list[Any]:
    """Return what a step logs, as JSON."""
    result: Any = logged(step)
    if result is None:
        return []
    is_several = isinstance(result, list | tuple | Iterator)
    entries = list(result) if is_several else [result]
    for entry in entries:
        if not (isinstance(entry, Mapping) and entry):
            raise ModelError(
                f"{where()} gave {entry!r}: return a dict with the keys that a line must have, a "
                "list of such dicts, or None if the step logs nothing"
            )
    return [as_entry(dict(entry)) for entry in entries]
