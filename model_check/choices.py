"""Select the transitions that the arguments of a call to a ``Run`` describe.

A *filter* narrows a list of transitions, for example to those whose message matches "RequestVote".
A :class:`Choice` then says how the step ends. run.py shows an example.
"""

from collections.abc import Callable, Hashable, Mapping, Sequence
from typing import Any, TypedDict

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Send
from paxiom.model_check.base.errors import UserError
from paxiom.model_check.base.json_values import short, to_json
from paxiom.model_check.model.environment import CRASH, FAULTS, Fault
from paxiom.model_check.model.model import Model, kind_name
from paxiom.model_check.semantics import declarations as events
from paxiom.model_check.semantics.declarations import OptionalEnvelope, Outcome
from paxiom.model_check.semantics.execution import all_boots
from paxiom.model_check.semantics.states import Transition

ANY: Any = object()  # in place of a message, timer or command: whichever is enabled

Filter = Callable[[list[Transition]], list[Transition]]


class StepError(UserError):
    """A step is not enabled, or several match. The message lists the candidates."""


class Choice(TypedDict, total=False):
    """How an event ends. By default, its handler runs to the end.

    Attributes:
        alternative: Which of the steps that the handler offers, numbered from 1 as in a trace.
        crash_after: The node crashes after this many effects of the step.
        sent_to: The receivers of the messages among those effects, if there is a choice.
        fault: "crash" (the default), "crash-stop" or "disk loss".
    """

    alternative: int
    crash_after: int
    sent_to: Sequence[str]
    fault: str


def chosen_boots(model: Model, start: Mapping[str, int]) -> list[Outcome]:
    """Return the outcome of ``start`` for each node; ``start`` chooses among its alternatives."""
    if unknown := [node for node in start if node not in model.nodes]:
        raise StepError(f"start= names {unknown[0]!r}, but the nodes are {', '.join(model.nodes)}")
    boots = []
    for node in model.nodes:
        offered = {_number(boot): boot for boot in all_boots(model, node)}
        number = start.get(node, next(iter(offered)) if len(offered) == 1 else 0)
        if number not in offered:
            states = (
                f"{n}: {short(to_json(boot.local.state))}" for n, boot in sorted(offered.items())
            )
            advice = f"pass start={{{str(node)!r}: NUMBER}}, with one of these:"
            raise StepError("\n  ".join([f"to choose how {node} starts, {advice}", *states]))
        boots.append(offered[number])
    return boots


def _number(outcome: Outcome) -> int:
    return outcome.alternative.number if outcome.alternative else 1


def uninterrupted(steps: list[Transition]) -> list[Transition]:
    """Leave out the steps in which a fault interrupts a handler."""
    return [step for step in steps if not step.outcome.fault or isinstance(step.event, events.Fail)]


def carries_duplicate(event: events.Event) -> bool:
    """Whether an event delivers or loses a message that need not arrive."""
    return isinstance(getattr(event, "envelope", None), OptionalEnvelope)


def _matchers(pattern: object) -> list[Callable[[Hashable], bool]]:
    """Return the ways in which a value can match ``pattern``, the closest first."""
    text = pattern if isinstance(pattern, str) else None
    return [
        lambda value: repr(to_json(value)) in (repr(pattern), repr(to_json(pattern))),
        lambda value: short(to_json(value)) == text,
        lambda value: kind_name(value) == text,
        lambda value: text is not None and kind_name(value).lower() == text.lower(),
        lambda value: isinstance(pattern, type) and isinstance(value, pattern),
    ]


def filter_for(pattern: object, value_of: Callable[[Any], Hashable]) -> Filter:
    """Return a filter for the steps whose event has the closest match with ``pattern``."""
    tests = _matchers(pattern)

    def narrow(steps: list[Transition]) -> list[Transition]:
        if pattern is ANY:
            return steps
        for test in tests:
            if matching := [step for step in steps if test(value_of(step.event))]:
                return matching
        return []

    return narrow


def _fault_of(kind: type, choice: Mapping[str, Any]) -> Fault | None:
    """Return the fault with which a step ends, given the class of its event and its Choice."""
    label = choice.get("fault", CRASH.label)
    labels = [fault.label for fault in FAULTS]
    if label not in labels:
        raise StepError(f"there is no fault {label!r}; choose from {', '.join(labels)}")
    is_faulty = kind is events.Fail or not {"crash_after", "sent_to", "fault"}.isdisjoint(choice)
    return FAULTS[labels.index(label)] if is_faulty else None


def ending_as(kind: type, choice: Mapping[str, Any], steps: list[Transition]) -> list[Transition]:
    """Return the steps that end as ``choice`` says."""
    if unknown := [name for name in choice if name not in Choice.__annotations__]:
        raise StepError(f"a step has no option {unknown[0]!r}; see paxiom.Choice")
    fault = _fault_of(kind, choice)
    receivers = sorted(choice.get("sent_to", ()))

    def is_chosen(outcome: Outcome) -> bool:
        effects = outcome.executed_effects
        return (
            outcome.fault == fault
            and ("alternative" not in choice or _number(outcome) == choice["alternative"])
            and ("crash_after" not in choice or len(effects) == choice["crash_after"])
            and ("sent_to" not in choice or _receivers(outcome) == receivers)
        )

    return [step for step in steps if is_chosen(step.outcome)]


def _receivers(outcome: Outcome) -> list[NodeId]:
    return sorted(effect.to for effect in outcome.executed_effects if isinstance(effect, Send))
