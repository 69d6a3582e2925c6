"""The history variable of a refinement mapping: a set of facts.

As in Datalog, a fact is a ground atom: one tuple of one of the spec's relations.

The mapping must watch everything that a node outputs, whether to clients or to the application.
That catches an output which the mapping's author has overlooked. The spec constrains an output only
if the mapping also records a fact for it.
"""
# ruff: noqa: D102 - the methods are documented in Monitor

from collections.abc import Callable, Hashable, Iterable
from dataclasses import replace
from functools import partial
from typing import Any, NamedTuple

from paxiom.impl.protocol import Effect, Lead, Persist, Send
from paxiom.model_check.model.events import Emitted, Monitor, MonitorEvent
from paxiom.spec.property import Explanation, Kind, Property, Subject


class Fact(NamedTuple):
    """A tuple of one of the spec's relations: ``relation`` holds for ``arguments``.

    The monitor of a refinement keeps a frozenset of facts as its history, and the mapping of a
    transition system gives the facts of a state. Such a set defines a state of the spec.

    Attributes:
        relation: The name of the relation, or of a variable.
        arguments: One element for each argument. For a variable, its value comes last, and the
            history must hold exactly one fact for all arguments.
    """

    relation: str
    arguments: tuple[Hashable, ...]


Facts = frozenset[Fact]
StateMapping = Callable[[Any], Iterable[Fact]]  # the mapping of a transition system

UNKNOWN = "unknown to the spec"  # a pseudo-relation for outputs that the spec does not cover
OUTPUT_HINT = "output a decision with Decide or Apply"
WATCHED = "outputs are watched"  # the name of the invariant that no output is UNKNOWN


def rows_of(facts: Facts, relation: str) -> list[tuple[Any, ...]]:
    """Return the arguments of the facts of one relation, in no particular order."""
    return [fact.arguments for fact in facts if fact.relation == relation]


def unknown(effect: Effect) -> Facts:
    """Return the fact that marks an output which no relation of the spec covers."""
    return frozenset({Fact(UNKNOWN, (type(effect).__name__,))})


class StrictMonitor(Monitor):
    """Wraps ``monitor``, and records an UNKNOWN fact for each output that ``monitor`` ignores."""

    def __init__(self, monitor: Monitor[Hashable]) -> None:
        self.monitor = monitor
        self.watches_states = monitor.watches_states

    def initial(self) -> Hashable:
        return self.monitor.initial()

    def watches(self, event: MonitorEvent) -> bool:
        """Watch every output, and every event that the wrapped monitor watches.

        An output is any effect other than Send, Persist and Lead. Lead is externally visible, but
        it carries no value that the spec would have to justify.
        """
        match event:
            case Emitted(effect=effect) if not isinstance(effect, Send | Persist | Lead):
                return True
            case _:
                return self.monitor.watches(event)

    def record(self, history: Hashable, event: MonitorEvent) -> Hashable:
        if self.monitor.watches(event):
            return self.monitor.record(history, event)
        assert isinstance(history, frozenset)
        assert isinstance(event, Emitted)
        return history | unknown(event.effect)


def covered(spec: str) -> Property:
    """Return the invariant that the mapping to ``spec`` watches and accepts every output."""

    def uncovered(facts: Facts) -> Explanation:
        effects = sorted(str(effect) for effect, *_ in rows_of(facts, UNKNOWN))
        return Explanation(
            f"No relation of {spec} covers the output {' and '.join(effects)}: it is emitted "
            f"too early, or the monitor does not record it ({OUTPUT_HINT})."
        )

    return Property(
        WATCHED,
        f"The mapping to the spec {spec} watches every output of a node, and rejects none.",
        Kind.ALWAYS,
        Subject.HISTORY,
        lambda facts: all(fact.relation != UNKNOWN for fact in facts),
        explain=uncovered,
    )


def facts_by(mapping: Callable[[Any], Iterable[Hashable]]) -> Callable[[Any], frozenset[Hashable]]:
    """Return the function that collects what a mapping returns or yields for a state."""

    def facts(state: Any) -> frozenset[Hashable]:
        return frozenset(mapping(state))

    return facts


def of_states(prop: Property, mapping: StateMapping) -> Property:
    """Let a property of facts read the states of a transition system, through a mapping."""
    explain = prop.explain
    of_facts = replace(
        prop,
        subject=Subject.NODE,
        has_subject=False,
        predicate=partial(prop.predicate),  # the evaluator of columns calls, and does not follow it
        explain=explain and (lambda _nodes, *facts: explain(*facts)),
    )
    return observing(of_facts, facts_by(mapping))


def observing(prop: Property, observe: Callable[[Any], Hashable]) -> Property:
    """Let a property of a transition system take whole states, and observe them itself."""

    def of_whole_states(test: Callable[..., bool]) -> Callable[..., bool]:
        def predicate(*states: Any) -> bool:
            return test(*[observe(state) for state in states])

        return predicate

    explain = prop.explain
    return replace(
        prop,
        predicate=of_whole_states(prop.predicate),
        after=prop.after and of_whole_states(prop.after),
        explain=explain and (lambda nodes, *states: explain(nodes, *map(observe, states))),
    )
