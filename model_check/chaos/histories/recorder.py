"""Records the history of a service's clients, and checks it for linearizability."""

from dataclasses import dataclass, fields, is_dataclass, replace
from math import inf
from typing import Any

from paxiom.impl.runtime.cluster import ValidatedService
from paxiom.impl.runtime.encoding.codec import Codec
from paxiom.impl.service import Service, attempt
from paxiom.model_check.chaos.histories.history import RETURNED_FALSE, SECOND, Event
from paxiom.model_check.chaos.histories.text import non_linearizable_lines
from paxiom.model_check.model.json_values import to_json
from paxiom.model_check.view.text.layout import WIDTH_PIPED, as_text
from paxiom.spec.properties.histories import (
    LinearizabilityResult,
    NonLinearizable,
    Recorded,
    check_linearizability,
)
from paxiom.spec.properties.linearizability import Returned


class NotLinearizableError(AssertionError):
    """The history is not linearizable."""


@dataclass(frozen=True, slots=True)
class CatchingService:
    """A ``service`` that returns its exceptions as results, which is how clients see them."""

    service: Service

    @property
    def initial(self) -> Any:
        """The state before any operation."""
        return self.service.initial

    def apply(self, state: Any, operation: Any) -> tuple[Any, Any]:
        """Apply an operation; if it raises, leave the state unchanged."""
        return attempt(self.service, state, operation)


class Recorder:
    """Records the calls to a ``service``, both as Jepsen events and as operations.

    If the service has a method ``key``, operations with different keys are independent. If a
    ``codec`` is given, an operation whose result cannot be encoded is expected to fail, as it would
    in a cluster.
    """

    def __init__(self, service: Service, codec: Codec | None = None) -> None:
        self.service = CatchingService(ValidatedService(service, codec) if codec else service)
        self.key_of = getattr(service, "key", lambda _: None)
        self.events: list[Event] = []
        self.calls: dict[int, Recorded] = {}

    def call(self, client: int, operation: Any, time: float) -> int:
        """Record a call, and return its number."""
        number, key = len(self.events), self.key_of(operation)
        self.calls[number] = Recorded(client, operation, number, key=key)
        self.events.append(
            Event(
                process=client,
                type="invoke",
                f=type(operation).__name__.lower(),
                value=argument_of(operation),
                key=to_json(key),
                time=round(time * SECOND),
            )
        )
        return number

    def complete(self, number: int, value: Any, time: float) -> None:
        """Record the result of a call.

        As in Jepsen's histories, a result of False is recorded as ``fail``, and the completion of
        an operation without a result repeats the argument.
        """
        result = Returned(value)
        self.calls[number] = replace(self.calls[number], returned=len(self.events), result=result)
        call = self.events[number]
        has_value = value is not None and not isinstance(value, bool)
        self.events.append(
            Event(
                process=call.process,
                type="fail" if value is False else "ok",
                f=call.f,
                value=to_json(value) if has_value else call.value,
                key=call.key,
                error=RETURNED_FALSE if value is False else None,
                time=round(time * SECOND),
            )
        )

    def check(self) -> LinearizabilityResult:
        """Check the history for linearizability."""
        return check_linearizability(self.calls.values(), self.service)

    def require_linearizable(self) -> None:
        """Raise NotLinearizableError, with the offending calls, if the check fails."""
        if violation := self.check().violation:
            raise NotLinearizableError(self.explain(violation))

    def explain(self, violation: NonLinearizable) -> str:
        """Format the calls that are not linearizable."""
        return as_text(non_linearizable_lines(violation, self.when, WIDTH_PIPED))

    def when(self, call: Recorded) -> str:
        """Format the times of a call's invocation and response."""
        positions = call.called, call.returned
        times = [
            (self.events[int(position)].time or 0) / SECOND
            for position in positions
            if position < inf
        ]
        return "-".join(f"{time:.3f}" for time in times) + " s"


def argument_of(operation: Any) -> Any:
    """Return an operation's fields other than its key: None, one value, or a list."""
    if not is_dataclass(operation):
        return to_json(operation)
    values = [getattr(operation, each.name) for each in fields(operation) if each.name != "key"]
    return to_json(values[0] if len(values) == 1 else values or None)
