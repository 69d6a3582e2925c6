"""Small protocols whose traces exercise every feature of the trace format."""

from dataclasses import dataclass
from typing import Any

from msgspec import structs

from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.paxos import Paxos, Proposer
from paxiom.impl.protocol import Decide, Effect, Persist, Protocol, Send, Step
from paxiom.model_check.base.layout import as_text
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference.explorer import explore
from paxiom.model_check.explore.result import Result
from paxiom.model_check.model.environment import Bound, Delivery, Network, Requests
from paxiom.model_check.model.model import Model
from paxiom.model_check.traces.format import TraceDocument
from paxiom.model_check.traces.recording import trace_document
from paxiom.model_check.traces.text import trace_lines
from paxiom.model_check.traces.view import Detail, View
from paxiom.spec.property import Subject, always, step
from support.helpers.trace_json import as_json, read


class Stubborn(Paxos):
    """Paxos without P2c: a proposer proposes its own value, whatever was voted for."""

    def value_to_propose(self, proposer: Proposer) -> Any:
        return proposer.value


def text_of(trace: TraceDocument | dict[str, Any], width: int = 80) -> str:
    """Render a trace in full detail, but without source lines."""
    document = read(trace) if isinstance(trace, dict) else trace
    steps = [structs.replace(each, lines=None) for each in document.steps]
    document = structs.replace(document, steps=steps)
    return as_text(trace_lines(document, width, View(Detail.FULL)))


def violation_of(model: Model) -> tuple[Result, dict[str, Any]]:
    result = explore(model, Options(max_states=20_000))
    assert result.violation is not None
    return result, as_json(trace_document(model, result.violation))


@dataclass(frozen=True)
class Count:
    """A persistent counter and a volatile one."""

    saved: int = 0
    heard: int = 0


@dataclass(frozen=True)
class Shout(Effect):
    """A user-defined effect."""

    words: str


BACK = 7  # what a node has heard after a restart


class Trouble(Exception):  # noqa: N818
    """The exception that a handler raises."""


@dataclass(frozen=True)
class Counter(Protocol[Count, str]):
    """Persists a count of requests and broadcasts each one; receivers count the messages."""

    nodes: tuple[NodeId, ...] = node_ids(2)
    limit: int = 9

    def start(self, node: NodeId) -> Step[Count]:
        return Step(Count())

    def request(self, state: Count, command: object) -> Step[Count]:
        told = tuple(Send(node, f"hello {command}") for node in self.nodes)
        effects = (Persist(state.saved + 1), *told, Shout("done"), Decide(command))
        return Step(Count(state.saved + 1, state.heard), effects)

    def receive(self, state: Count, source: NodeId, message: str) -> Step[Count] | None:
        if message == "hello deaf":
            return None
        if state.heard == self.limit:
            raise Trouble(message)
        return Step(Count(state.saved, state.heard + 1))

    def timers(self, state: Count) -> tuple[str, ...]:
        return ("forget",) if state.heard else ()

    def fire(self, state: Count, timer: object) -> Step[Count]:
        return Step(Count(state.saved, 0))

    def recover(self, node: NodeId, record: object) -> Step[Count]:
        return Step(Count(record if isinstance(record, int) else 0, BACK))


@step(Subject.NODE)
def memory(before: Count | None, after: Count | None) -> bool:
    """A node that runs forgets nothing."""
    return before is None or after is None or after.heard >= before.heard


@always(Subject.NODES)
def silence(nodes: tuple[Count | None, ...]) -> bool:
    """The second node hears nothing."""
    return nodes[1] is None or not nodes[1].heard


def counting(prop: Any, *, limit: int = 9, **environment: Any) -> Model:
    protocol = Counter(limit=limit)
    return Model(
        name="counter",
        protocol=protocol,
        properties=(prop,),
        requests=Requests(nodes=protocol.nodes[:1], commands=("x",)),
        observe=lambda state: state,
        bounds=(Bound("saved < 5", lambda state: state.saved < 5),),
        **environment,
    )


def twice(prop: Any, *commands: str) -> Model:
    """Two requests, with in-order delivery."""
    protocol = Counter()
    return Model(
        name="twice",
        protocol=protocol,
        properties=(prop,),
        network=Network(delivery=Delivery.FIFO),
        requests=Requests(nodes=protocol.nodes[:1], commands=commands, per_node=2),
        observe=lambda state: state,
    )


def saying(message: object) -> dict[str, Any]:
    """Return a trace in which the message received in step 2 is replaced."""
    _, trace = violation_of(counting(silence))
    told = trace["steps"][1]["message"]
    for record in (*trace["steps"][0]["effects"], *trace["steps"][0]["flight"]):
        if record.get("message") == told:
            record["message"] = message
    trace["steps"][1]["message"] = message
    return trace
