"""The happened-before relation between the steps of a trace.

The causes of a step are its immediate predecessors (Lamport, "Time, Clocks, and the Ordering of
Events in a Distributed System", CACM 21(7), 1978): the last step that changed its node, the step
that sent the message it receives and, on a FIFO channel, the step that removed the previous
message.
"""

from collections.abc import Iterable, Mapping

from paxiom.model_check.model.json_values import Json
from paxiom.model_check.model.model import Delivery
from paxiom.model_check.traces.format import LocalRecord, TraceDocument
from paxiom.model_check.traces.messages import End, Message


def causes_of(document: TraceDocument, messages: tuple[Message, ...]) -> dict[int, set[int]]:
    """Return the immediate predecessors of each step. A loss is not a step of the receiver."""
    ended = {end.step: message for message in messages for end in message.ends}
    is_fifo = document.model.network.delivery is Delivery.FIFO
    ahead = _ahead(messages) if is_fifo else {}
    now = {each.node: _content(each) for each in document.initial.nodes}
    changed: dict[str, int] = {}
    found: dict[int, set[int]] = {}
    for step in document.steps:
        causes = found[step.number] = set()
        if message := ended.get(step.number):
            causes |= set(message.sent[:1]) - {0}
            causes |= {end.step for end in ahead.get(message.number, ())}
        if step.event.get("$") != "Lose":
            causes |= {changed[step.node]} if step.node in changed else set()
            if step.after and _content(step.after) != now.get(step.node):
                now[step.node], changed[step.node] = _content(step.after), step.number
    return found


def _ahead(messages: tuple[Message, ...]) -> dict[int, tuple[End, ...]]:
    """Map each message to the deliveries or losses of its predecessor on the same channel."""
    last: dict[tuple[str, str], Message] = {}
    found = {}
    for each in messages:
        before = last.get((each.source, each.to))
        found[each.number] = before.ends if before else ()
        last[each.source, each.to] = each
    return found


def _content(node: LocalRecord) -> tuple[Json, ...]:
    return node.status, node.state, node.disk


def past(seeds: Iterable[int], causes: Mapping[int, set[int]]) -> set[int]:
    """Return the causal past of ``seeds``, including the seeds themselves."""
    found, new = set[int](), set(seeds)
    while new:
        found |= new
        new = set().union(*(causes[each] for each in new)) - found
    return found
