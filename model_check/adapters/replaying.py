"""What both adapters do: run an event after the history of a state, with every choice.

The *history* of a stored state is the sequence of events that first led to it, from a boot on. A
*choice* is an answer to ``Node.choose``, or to a program's reply "choose". Each sequence of choices
needs a *run* of its own, on a new node that has handled the history.
"""

from abc import abstractmethod
from collections.abc import Callable, Hashable, Sequence
from itertools import islice
from typing import Any, NamedTuple

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Step
from paxiom.model_check.adapters.known_steps import KnownSteps
from paxiom.model_check.base.json_values import short, to_json
from paxiom.model_check.semantics.adapter import Adapter, AdapterError
from paxiom.model_check.semantics.purity.calls import Raised, poll

MAX_CHOICES = 100  # the most choices that one run of an event may make
MAX_RUNS = 10_000  # the most runs that the choices of one event may need
REPEAT_EVERY = 32  # to detect nondeterminism early, the first executions and a sample run twice
BOOTS = ("start", "recover")

Choices = tuple[Hashable, ...]
Results = dict[Choices, Any]  # each sequence of choices gives a Step or a Raised


class Event(NamedTuple):
    """The name of a handler, its arguments other than the state, and the choices that it makes."""

    handler: str
    arguments: tuple[Any, ...]
    choices: Choices = ()

    def __str__(self) -> str:
        return (
            f"{self.handler}({', '.join(short(to_json(argument)) for argument in self.arguments)})"
        )

    def map_payload(self, convert: Callable[[Any, str], Any]) -> Event:
        """Apply ``convert`` to the message or the record."""
        if root := {"receive": "message", "recover": "record"}.get(self.handler):
            node, payload = self.arguments
            return self._replace(arguments=(node, convert(payload, root)))
        return self


History = tuple[Event, ...]  # the events of a node, from its last boot


class Execution(NamedTuple):
    """One run of an event.

    Attributes:
        choices: The choices that it has made.
        result: Its result, or None if it needs more choices.
        untried: The choices of further runs; each differs from this run in its last choice.
    """

    choices: Choices
    result: Any
    untried: list[Choices]


def split(handler: str, arguments: tuple[Any, ...]) -> tuple[Any, Event]:
    """Return the state and the event of a call of a handler. Before a boot, the state is None."""
    state, *rest = (None, *arguments) if handler in BOOTS else arguments
    return state, Event(handler, tuple(rest))


def explore(
    event: Event,
    execute: Callable[[Event], Execution],
    error: Callable[[str], AdapterError] = AdapterError,
) -> Results:
    """Run an event once for each sequence of choices."""
    results = Results()
    pending = list[Choices]([()])
    for given in pending:
        choices, result, untried = execute(event._replace(choices=given))
        if result is not None:
            results[choices] = result
        pending += untried
        if len(pending) > MAX_RUNS or len(choices) > MAX_CHOICES:
            raise error(
                f"{event} makes more than {MAX_CHOICES} choices or has more than {MAX_RUNS:,} "
                "alternatives: offer fewer"
            )
    return results


class Replaying[State: Hashable](Adapter[State]):
    """An adapter that restores a node by replaying the events that first led to its state.

    A stored state is therefore only compared, and never rebuilt.
    """

    def __getstate__(self) -> dict[str, Any]:
        """Leave out what was learned by running the nodes."""
        return {name: attribute for name, attribute in vars(self).items() if name in self._given}

    def __setstate__(self, state: dict[str, Any]) -> None:
        """Start without any knowledge of the nodes. A constructor calls this last."""
        vars(self).update(state)
        self._given = {*vars(self), "_given"}
        self._known = KnownSteps[Event]()
        self._executions = 0
        self._results: dict[tuple[Any, Event], Results] = {}

    def start(self, node: NodeId) -> list[Step[State]]:
        """Boot a node without a record."""
        return self._offer("start", node)

    def recover(self, node: NodeId, record: Hashable) -> list[Step[State]]:
        """Boot a node with its last record."""
        return self._offer("recover", node, record)

    def receive(self, state: State, source: NodeId, message: Hashable) -> list[Step[State]]:
        """Deliver a message. If that has no effect, the message counts as ignored."""
        return self._unless_ignored("receive", state, source, message)

    def request(self, state: State, command: Hashable) -> list[Step[State]]:
        """Submit a client's command. If that has no effect, the command counts as ignored."""
        return self._unless_ignored("request", state, command)

    def disconnected(self, state: State, peer: NodeId) -> list[Step[State]]:
        """Report that the connection to ``peer`` was reset."""
        return self._offer("disconnected", state, peer)

    def fire(self, state: State, timer: Hashable) -> list[Step[State]]:
        """Fire a timer."""
        return self._offer("fire", state, timer)

    def choices(
        self, handler: str, arguments: tuple[Any, ...], step: Step[State] | None
    ) -> Sequence[Hashable]:
        """Return the choices that lead to an exception, or else to ``step``."""
        results = self._results_of(*split(handler, arguments))
        for choices, result in results.items():
            if result == step or isinstance(result, Raised):
                return choices
        return next(iter(results))

    def audit(self, budget: int) -> int:
        """Repeat known events after other histories of the same state; return their number."""
        checks = list(islice(self._known.checks(), budget))
        for history, state, event in checks:
            poll()
            result = self._execute(history, event).result
            if result != self._known.results[state][event]:
                raise self._mismatch(history, state, event, result)
        return len(checks)

    @abstractmethod
    def _execute(self, history: History, event: Event) -> Execution:
        """Run an event on a new node that has handled ``history``."""

    @abstractmethod
    def _mismatch(self, history: History, state: State, event: Event, result: Any) -> AdapterError:
        """Explain why a check of the audit gave another result than the search."""

    @abstractmethod
    def _compute(self, state: State | None, event: Event) -> Results:
        """Return the results of an event, after any checks of the adapter."""

    def _count_execution(self) -> None:
        self._executions += 1

    def _should_repeat(self) -> bool:
        """Whether the execution that was counted last is one of those that run twice."""
        return self._executions < REPEAT_EVERY or self._executions % REPEAT_EVERY == 0

    def _history(self, state: State | None) -> History:
        if (history := self._known.histories.get(state)) is None:
            raise AdapterError(
                "an adapter can restore only its own nodes: give after_gst() no other protocol="
            )
        return history

    def _results_of(self, state: State | None, event: Event) -> Results:
        if (results := self._results.get((state, event))) is None:
            results = self._compute(state, event)
            self._results[state, event] = results
            for choices, result in results.items():
                self._known.add(state, event._replace(choices=choices), result)
        return results

    def _offer(self, handler: str, *arguments: Any) -> list[Step[State]]:
        results = list(dict.fromkeys(self._results_of(*split(handler, arguments)).values()))
        for result in results:
            if isinstance(result, Raised):
                raise result.error
        return results

    def _unless_ignored(self, handler: str, state: State, *arguments: Any) -> list[Step[State]]:
        steps = self._offer(handler, state, *arguments)
        return [] if steps == [Step(state)] else steps
