"""Nodes that run one function in a task or a thread, and keep its result as their outcome."""

from collections.abc import Callable, Hashable
from dataclasses import replace
from inspect import iscoroutinefunction
from typing import Any

from paxiom import (
    AsyncNode,
    Model,
    NodeId,
    Objects,
    Report,
    Subject,
    ThreadedNode,
    always,
    check,
    node_ids,
    reachable,
)
from paxiom.spec.property import Property

N1, N2 = node_ids(2)
Program = Callable[[Any], Any]


def node_of(program: Program, **members: object) -> Any:
    """Return an AsyncNode whose n1 runs a coroutine function, or else a ThreadedNode."""

    class Async(AsyncNode):
        async def main(self, disk: Any) -> None:
            if self.name == N1:
                self.outcome = await program(self)

    class Threaded(ThreadedNode):
        def main(self, disk: Any) -> None:
            if self.name == N1:
                self.outcome = program(self)

    return type("Case", (Async if iscoroutinefunction(program) else Threaded,), members)


def outcome(node: object) -> Hashable:
    """Return the outcome of a node, or None before it has one."""
    return getattr(node, "outcome", None)


def model_of(
    kind: Any, nodes: tuple[NodeId, ...] = (N1,), files: Any = None, **options: Any
) -> Model:
    """Return a model whose properties observe outcomes."""
    protocol = Objects(kind, nodes, files=files, caches=options.pop("caches", ()))
    return Model(protocol=protocol, **{"properties": (), "observe": outcome, **options})


def never(bad: Hashable) -> Property:
    """Return the invariant that no node has this outcome."""
    return replace(always(Subject.NODE)(lambda found: found != bad), name="never")


def exactly(model: Model, *outcomes: Hashable) -> Report:
    """Assert that the nodes can have these outcomes, and no other."""
    only = replace(always(Subject.NODE)(lambda found: found in (None, *outcomes)), name="only")
    possible = [
        replace(reachable(Subject.NODE)(lambda found, each=each: found == each), name=repr(each))
        for each in outcomes
    ]
    model = replace(model, properties=(only, *possible))
    # A program that never waits has ended in the initial state.
    report = check(model, reference=True, max_states=5_000, accept=["no step"])
    assert report, str(report)
    return report


def raised(model: Model) -> str:
    """Return the text of a report in which a node has raised an exception."""
    report = check(model, reference=True, max_states=5_000)
    assert report.violated, str(report)
    return str(report)
