"""Protocols given as transition tables, and temporal properties given as lambdas."""

from collections.abc import Callable, Hashable, Mapping
from dataclasses import dataclass, field
from typing import Any

from paxiom import Model, NodeId, Send, Step, Subject, node_ids
from paxiom.impl.byzantine.protocol import ByzantineProtocol
from paxiom.model_check.explore import engine
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.report.search import search_report
from paxiom.spec.property import Kind, Property
from support.helpers.bounded_replay import replay


def to(state: str, **messages: str) -> Step[str]:
    """Enter a state and send messages: ``to("waiting", n2="ping")``."""
    return Step(state, tuple(Send(NodeId(node), each) for node, each in messages.items()))


@dataclass(frozen=True)
class Automata(ByzantineProtocol[str, str]):
    """One node for each initial step. A node restarts in the state "restarted"."""

    initial: tuple[Step[str], ...]
    on_timer: Mapping[str, Step[str]] = field(default_factory=dict)
    on_message: Mapping[tuple[str, str], Step[str]] = field(default_factory=dict)
    forgeries: tuple[str, ...] = ()
    nodes: tuple[NodeId, ...] = ()

    def __post_init__(self) -> None:
        object.__setattr__(self, "nodes", node_ids(len(self.initial)))

    def start(self, node: NodeId) -> Step[str]:
        return self.initial[self.nodes.index(node)]

    def timers(self, state: str) -> tuple[str, ...]:
        return ("timer",) if state in self.on_timer else ()

    def fire(self, state: str, timer: Hashable) -> Step[str]:
        return self.on_timer[state]

    def receive(self, state: str, source: NodeId, message: str) -> Step[str] | None:
        return self.on_message.get((state, message))

    def recover(self, node: NodeId, record: Hashable) -> Step[str]:
        return Step("restarted")

    def byzantine_messages(self, node: NodeId) -> tuple[str, ...]:
        return self.forgeries


def temporal(
    kind: Kind,
    predicate: Callable[..., bool] = lambda state: state == "done",
    subject: Subject = Subject.NODE,
    after: Callable[..., bool] | None = None,
) -> Property:
    """Make a property; by default, that each node is "done"."""
    return Property(kind.value, "The predicate holds.", kind, subject, predicate, after=after)


def verdict(model: Model, **limits: Any) -> str:
    """Return the verdict of both explorers, whose counterexamples must print and replay.

    It is "undecided" in place of "INCOMPLETE" if no limit stopped the search.
    """
    verdicts = set()
    for explorer in (reference,) if model.rounds else (reference, engine):
        result = explorer.explore(model, Options(reduce=explorer is engine, **limits))
        report = search_report(model, result)
        assert report.text(verbose=True)
        if result.violation and not result.violation.name.startswith(Kind.STAYS_REACHABLE.value):
            assert report.trace
            assert replay(model, report.trace)
        verdicts.add("undecided" if result.is_undecided else report.verdict.value)
    (agreed,) = verdicts
    return agreed
