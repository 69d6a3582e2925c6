"""The happened-before relation between the steps of a trace.

The causes of a step are its immediate predecessors (Lamport, "Time, Clocks, and the Ordering of
Events in a Distributed System", CACM 21(7), 1978): the last step that changed the same node; the
step that sent the received message; and, on a FIFO channel, the step that removed the previous
message from the channel. A node notices a broken connection after the other end has closed it. A
clock ticks only once the other clocks have ticked often enough to keep the skew within its bound.
"""

from collections.abc import Iterable, Iterator, Mapping

from paxiom.model_check.base.json_values import Json, to_json
from paxiom.model_check.model.environment import Delivery
from paxiom.model_check.semantics.declarations import ClockTimer, Fire
from paxiom.model_check.traces.format import LocalRecord, StepRecord, TraceDocument
from paxiom.model_check.traces.messages import END_OF_STREAM, Message, TransitEnd, closed_peer

TICK = to_json(Fire(ClockTimer.TICK))


def causes_of(document: TraceDocument, messages: tuple[Message, ...]) -> dict[int, set[int]]:
    """Return the immediate predecessors of each step.

    The loss of a message does not count as a step of its receiver, so it is not ordered after the
    receiver's earlier steps.
    """
    message_at = {end.step: message for message in messages for end in message.ends}
    is_fifo = document.model.network.delivery is Delivery.FIFO
    predecessors = _predecessor_ends(messages) if is_fifo else {}
    contents = {node.node: _content(node) for node in document.initial.nodes}
    last_change: dict[str, int] = {}
    ticks: dict[str, list[int]] = {node.node: [] for node in document.initial.nodes}
    by_step: dict[int, set[int]] = {}
    for step in document.steps:
        causes: set[int] = set()
        if message := message_at.get(step.number):
            if message.first_sent > 0:
                causes.add(message.first_sent)
            causes |= {end.step for end in predecessors.get(message.number, ())}
        if step.event.get("$") != "Lose":
            if step.node in last_change:
                causes.add(last_change[step.node])
            if step.after and _content(step.after) != contents.get(step.node):
                contents[step.node] = _content(step.after)
                last_change[step.node] = step.number
        if peer := closed_peer(step):
            last_change[step.node] = step.number
            causes |= _closing_by_peer(messages, step, peer)
        if step.event == TICK:
            causes.update(_enabling_ticks(ticks, step.node, document.model.skew or 0))
            ticks[step.node].append(step.number)
        by_step[step.number] = causes
    return by_step


def _enabling_ticks(ticks: Mapping[str, list[int]], node: str, skew: int) -> Iterator[int]:
    """Yield the previous tick of ``node``, and the tick that each other clock must have made."""
    yield from ticks[node][-1:]
    needed = len(ticks[node]) + 1 - skew
    for other, numbers in ticks.items():
        if other != node and 0 < needed <= len(numbers):
            yield numbers[needed - 1]


def _closing_by_peer(messages: tuple[Message, ...], step: StepRecord, peer: str) -> set[int]:
    """Return the earlier step, if any, at which ``peer`` closed the connection of ``step``."""
    # Both ends close their connections in the same order.
    index = len([number for number in _closings(messages, step.node, peer) if number < step.number])
    by_peer = _closings(messages, peer, step.node)
    if index < len(by_peer) and by_peer[index] < step.number:
        return {by_peer[index]}
    return set()


def _closings(messages: tuple[Message, ...], node: str, peer: str) -> list[int]:
    """Return the steps at which ``node`` closes a connection to ``peer``."""
    wanted = node, peer, END_OF_STREAM
    return [
        message.first_sent
        for message in messages
        if (message.source, message.to, message.body) == wanted
    ]


def _predecessor_ends(messages: tuple[Message, ...]) -> dict[int, tuple[TransitEnd, ...]]:
    """Map each message to the deliveries or losses of its predecessor on the same channel."""
    last: dict[tuple[str, str], Message] = {}
    ends = {}
    for message in messages:
        channel = message.source, message.to
        ends[message.number] = last[channel].ends if channel in last else ()
        last[channel] = message
    return ends


def _content(node: LocalRecord) -> tuple[Json, ...]:
    return node.status, node.state, node.disk


def causal_past(steps: Iterable[int], causes: Mapping[int, set[int]]) -> set[int]:
    """Return the causal past of ``steps``, including those steps themselves."""
    closure: set[int] = set()
    frontier = set(steps)
    while frontier:
        closure |= frontier
        frontier = set().union(*(causes[step] for step in frontier)) - closure
    return closure
