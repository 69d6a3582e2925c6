"""Explain a violation in terms of the conflicting events and the quorums that led to them.

A violated property identifies the entries of the history variable that contradict each other. Each
entry was recorded by some step. If that step's handler reached a quorum, the explanation lists its
members and the message from each of them. It also shows which members two such quorums share.
"""

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from itertools import pairwise

from paxiom.model_check.base.json_values import Json, message_class, short
from paxiom.model_check.model.environment import Status
from paxiom.model_check.traces.causes import causal_past
from paxiom.model_check.traces.format import (
    FoundQuorumRecord,
    InFlightRecord,
    StepRecord,
    TraceDocument,
)
from paxiom.model_check.traces.messages import Message, offending_sends
from paxiom.spec.property import Subject


@dataclass(frozen=True, slots=True)
class _FoundQuorum:
    """A step at which a node reached a quorum, and the message it counted from each member."""

    step: int
    node: str
    quorum: str
    members: tuple[str, ...]
    messages_from: Mapping[str, Message]

    def description(self) -> str:
        """Describe the messages that the node counted, and their senders."""
        senders: dict[str, list[str]] = {}
        for member, message in self.messages_from.items():
            senders.setdefault(short(message.body), []).append(self._display_name(member))
        reasons = [f"has {body} from {join_with_and(names)}" for body, names in senders.items()]
        without_message = [
            self._display_name(member)
            for member in self.members
            if member not in self.messages_from
        ]
        if without_message:
            reasons.append(f"counts {join_with_and(without_message)}")
        return (
            f"At step {self.step}, {self.node} reaches {self.quorum}: it {join_with_and(reasons)}."
        )

    def reason(self, member: str) -> str:
        """Describe why a member was counted."""
        if member not in self.messages_from:
            counted = "counted itself" if member == self.node else f"was counted by {self.node}"
            return f"{counted} at step {self.step}"
        message = self.messages_from[member]
        to = "itself" if message.to == member else message.to
        when = f"at step {message.first_sent}" if message.first_sent else "before the first step"
        return f"sent {to} {short(message.body)} {when}"

    def _display_name(self, member: str) -> str:
        return "itself" if member == self.node else member


def why(
    document: TraceDocument,
    messages: tuple[Message, ...],
    causes: Mapping[int, set[int]],
) -> Iterator[str]:
    """Yield the property's own explanation, then describe the messages and quorums involved."""
    prop = document.property
    if prop is None:
        return
    if prop.explanation:
        yield prop.explanation
    elif prop.error:
        yield f"The function raised {prop.error}."
    elif prop.false_after:
        yield f"The predicate is false after step {prop.false_after}, each time the cycle repeats."
    if document.cycle and len(document.cycle.timed_out) > 1:
        yield (
            f"The election timers of {join_with_and(document.cycle.timed_out)} fire in this "
            "cycle. It assumes equal timeouts; random timeouts may break it."
        )
    if prop.message:
        sends = [
            f"at step {number}" if number else "at the start"
            for number in offending_sends(document, messages)
        ]
        when = f", sent {join_with_and(sends)}" if sends else ""
        yield f"The offending message is {_in_flight(prop.message)}{when}."
    elif prop.subject is Subject.NETWORK and not prop.explanation:
        flight = document.steps[-1].flight if document.steps else document.initial.flight
        yield f"In flight: {'; '.join(map(_in_flight, flight)) or 'no message'}."
    yield from _quorums_behind(prop.parts, document, messages, causes)


def names_steps(document: TraceDocument, messages: tuple[Message, ...]) -> bool:
    """Whether :func:`why` names a step of a counterexample to an invariant."""
    prop = document.property
    if prop is None:
        return False
    users_words = prop.explanation or prop.error or ""
    if re.search(r"\bsteps? \d", users_words, re.IGNORECASE):
        return True
    is_sent_in_step = any(number > 0 for number in offending_sends(document, messages))
    return is_sent_in_step or bool(_steps_with_quorums(document, prop.parts))


def _steps_with_quorums(document: TraceDocument, parts: list[Json]) -> dict[int, StepRecord]:
    """Return the steps that reached a quorum and put one of ``parts`` into the history."""
    steps = [step_of(document, part) for part in parts]
    return {step.number: step for step in steps if step and step.quorums}


def _quorums_behind(
    parts: list[Json],
    document: TraceDocument,
    messages: tuple[Message, ...],
    causes: Mapping[int, set[int]],
) -> Iterator[str]:
    """Describe the quorums that led to some entries of the history, and how they overlap."""
    by_number = _steps_with_quorums(document, parts)
    quorums = [_found_quorum(document, messages, step) for _, step in sorted(by_number.items())]
    yield from (quorum.description() for quorum in quorums)
    for first, second in pairwise(quorums):
        yield from _intersection(first, second)
        for quorum, other in ((first, second), (second, first)):
            yield from _disjoint_quorums(
                document, quorum, causal_past([other.step], causes) - {other.step}
            )


def _in_flight(record: InFlightRecord) -> str:
    copies = f" ({record.copies} copies)" if record.copies > 1 else ""
    return f"{short(record.message)} from {record.source} to {record.to}{copies}"


def _intersection(first: _FoundQuorum, second: _FoundQuorum) -> Iterator[str]:
    """Describe the intersection of two quorums, and what its members did."""
    common_members = [member for member in first.members if member in second.members]
    if not common_members:
        yield f"The quorums {_set(first.members)} and {_set(second.members)} share no node."
    for member in common_members:
        reasons = f"{first.reason(member)} and {second.reason(member)}"
        yield f"Both quorums contain {member}, which {reasons}."


def _disjoint_quorums(
    document: TraceDocument, quorum: _FoundQuorum, steps: set[int]
) -> Iterator[str]:
    """Describe the quorums reached in ``steps`` that share no member with ``quorum``."""
    for step in document.steps:
        for other in step.quorums:
            if step.number in steps and not set(other.members) & set(quorum.members):
                yield (
                    f"{_quorum(other).capitalize()} that {step.node} reached at step "
                    f"{step.number}, {_set(other.members)}, shares no node with "
                    f"{_set(quorum.members)}."
                )


def _quorum(record: FoundQuorumRecord) -> str:
    return "a quorum" if record.field == "quorum" else f"a quorum ({record.field})"


def _set(members: Iterable[str]) -> str:
    return f"{{{', '.join(members)}}}"


def step_of(document: TraceDocument, part: Json) -> StepRecord | None:
    """Find the step that put ``part`` into the history."""
    if _contains(document.initial.history, part):
        return None
    return next((step for step in document.steps if _contains(step.history, part)), None)


def _contains(value: Json, part: Json) -> bool:
    if value == part:
        return True
    if isinstance(value, dict):
        return any(_contains(item, part) for item in value.values())
    return isinstance(value, list) and any(_contains(item, part) for item in value)


def _found_quorum(
    document: TraceDocument, messages: tuple[Message, ...], step: StepRecord
) -> _FoundQuorum:
    """Return the quorum found in ``step``, with the message that was counted from each member."""
    quorum = step.quorums[-1]
    last_crash = _last_crash(document, step)
    messages_from = {}
    for member in quorum.members:
        if message := _counted_message(messages, member, step, last_crash):
            messages_from[member] = message
    return _FoundQuorum(
        step.number, step.node, _quorum(quorum), tuple(quorum.members), messages_from
    )


def _last_crash(document: TraceDocument, step: StepRecord) -> int:
    """Return the last earlier step after which the node of ``step`` was not up, or 0."""
    for earlier in reversed(document.steps[: step.number - 1]):
        if earlier.node == step.node and earlier.after and earlier.after.status is not Status.UP:
            return earlier.number
    return 0


def _counted_message(
    messages: tuple[Message, ...], member: str, step: StepRecord, last_crash: int
) -> Message | None:
    """Return the latest message from ``member`` that is like the one received in ``step``.

    It must have the same class, and an equal message is preferred.
    """
    by_step = {
        end.step: message
        for message in messages
        if (message.source, message.to) == (member, step.node)
        and message_class(message.body) == message_class(step.message)
        for end in message.ends
        if last_crash < end.step <= step.number and end.outcome == "delivered"
    }
    if not by_step:
        return None
    equal = [number for number, message in by_step.items() if message.body == step.message]
    return by_step[max(equal or by_step)]


def join_with_and(names: list[str]) -> str:
    """Join words as in "a, b and c"."""
    return " and ".join([", ".join(names[:-1]), names[-1]] if len(names) > 1 else names)
