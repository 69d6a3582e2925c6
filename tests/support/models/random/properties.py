"""Monitors, observations and properties for random protocols.

See :mod:`support.models.random.protocols`. Everything here is symmetric in nodes and values.
"""

from collections.abc import Callable, Hashable
from dataclasses import dataclass, replace
from itertools import product
from random import Random
from typing import Protocol

from hypothesis import strategies as st

from paxiom.impl.names import NodeId, Value
from paxiom.impl.protocol import Decide
from paxiom.model_check.model.events import Emitted, Monitor, MonitorEvent, Requested
from paxiom.spec.property import Kind, Property, Subject

PHASES = 3

Predicates = dict[Subject, dict[str, Callable[..., bool]]]  # by subject and description


class Visible(Protocol):
    """The observable part of a node's state."""

    @property
    def phase(self) -> int:
        """A small number."""
        ...

    @property
    def kept(self) -> Value | None:
        """The stored value, if any."""
        ...


@dataclass(frozen=True, slots=True)
class Tally:
    """History variable: the number of watched events, capped at three, and all decisions."""

    count: int = 0
    last: str = ""
    decisions: frozenset[tuple[NodeId, Value | None]] = frozenset()


@dataclass(frozen=True, slots=True)
class TallyMonitor(Monitor):
    """Watches events of some kinds."""

    kinds: frozenset[str]

    def initial(self) -> Tally:
        """Return the empty history."""
        return Tally()

    def watches(self, event: MonitorEvent) -> bool:
        """Whether the event is of a watched kind."""
        return self._kind(event) in self.kinds

    def record(self, history: Hashable, event: MonitorEvent) -> Tally:
        """Count the event, and record it if it is a decision."""
        assert isinstance(history, Tally)
        decisions = history.decisions
        if isinstance(event, Emitted) and isinstance(event.effect, Decide):
            value = event.effect.value
            assert value is None or isinstance(value, Value)
            decisions |= {(event.node, value)}
        return Tally(min(history.count + 1, 3), self._kind(event), decisions)

    def _kind(self, event: MonitorEvent) -> str:
        if isinstance(event, Emitted):
            return type(event.effect).__name__
        return "Requested" if isinstance(event, Requested) else "Received"


def show_phase(state: Visible) -> int:
    """Observe the phase."""
    return state.phase


def show_phase_and_value(state: Visible) -> tuple[int, Value | None]:
    """Observe the phase and the stored value."""
    return state.phase, state.kept


OBSERVERS = (show_phase, show_phase_and_value)
Shown = int | tuple[int, Value | None] | None


def phase_of(shown: Shown) -> int:
    """Return a node's observed phase, or -1 while it is down."""
    return -1 if shown is None else shown if isinstance(shown, int) else shown[0]


def of_nodes(limit: int, phase: int) -> dict[str, Callable[..., bool]]:
    """Make predicates over the observations of all nodes."""
    return {
        f"fewer than {limit} nodes in phase {phase}": lambda nodes: (
            sum(phase_of(node) == phase for node in nodes) < limit
        ),
        f"the phases add up to less than {limit + phase}": lambda nodes: (
            sum(map(phase_of, nodes)) < limit + phase
        ),
        f"fewer than {limit} nodes show different things": lambda nodes: len(set(nodes)) < limit,
    }


def of_history(limit: int) -> dict[str, Callable[..., bool]]:
    """Make predicates of the history."""
    return {
        f"fewer than {limit} events": lambda tally: tally.count < limit,
        f"fewer than {limit} decisions": lambda tally: len(tally.decisions) < limit,
        f"fewer than {limit} values decided": lambda tally: (
            len({value for _, value in tally.decisions}) < limit
        ),
    }


def of_all(limit: int, phase: int) -> dict[str, Callable[..., bool]]:
    """Make predicates over the nodes and the history."""
    return {
        f"fewer than {limit} events and nodes in phase {phase}": lambda nodes, tally: (
            tally.count + sum(phase_of(node) == phase for node in nodes) < limit
        )
    }


def of_node_and_history(limit: int, phase: int) -> dict[str, Callable[..., bool]]:
    """Make predicates of one node and the history."""
    return {
        f"fewer than {limit} events in phase {phase}": lambda node, tally: (
            tally.count < limit or phase_of(node) != phase
        )
    }


def of_node_steps(phase: int) -> dict[str, Callable[..., bool]]:
    """Make predicates of one node's step."""
    return {
        f"no step back to phase {phase}": lambda before, after: (
            not phase_of(before) > phase_of(after) == phase
        ),
        f"no step out of phase {phase} while running": lambda before, after: (
            phase_of(before) != phase or phase_of(after) in (-1, phase)
        ),
        f"no step that shows nothing in phase {phase}": lambda before, after: (
            phase_of(before) != phase or before != after
        ),
        f"no step that shows nothing but in phase {phase}": lambda before, after: (
            phase_of(before) == phase or before != after
        ),
    }


def of_cluster_steps(phase: int) -> dict[str, Callable[..., bool]]:
    """Make predicates of all nodes before and after a step, which are allowed only after GST."""
    return {
        f"the last node in phase {phase} stays there": lambda before, after: (
            phase not in map(phase_of, before) or phase in map(phase_of, after)
        )
    }


def of_history_steps(limit: int) -> dict[str, Callable[..., bool]]:
    """Make predicates of the history's step."""
    return {
        f"no jump to {limit} events": lambda before, after: (
            before.count + 1 >= after.count or after.count != limit
        ),
        f"no decision number {limit}": lambda before, after: (
            len(after.decisions) != limit or before.decisions == after.decisions
        ),
        f"no step that records nothing after {limit - 1} events": lambda before, after: (
            before.count != limit - 1 or before != after
        ),
    }


def of_messages(limit: int, phase: int) -> list[tuple[Subject, str, Callable[..., bool]]]:
    """Make predicates over the messages in flight."""
    one: dict[str, Callable[..., bool]] = {
        f"no message of kind 1 to phase {phase}": lambda _, receiver, note: (
            note.kind != 1 or phase_of(receiver) != phase
        ),
        "no message to an earlier phase": lambda sender, receiver, _: (
            phase_of(sender) <= phase_of(receiver)
        ),
    }
    every: dict[str, Callable[..., bool]] = {
        f"at most {limit} messages": lambda _, messages: len(messages) <= limit,
        f"a message while a node is in phase {phase}": lambda nodes, messages: (
            bool(messages) or phase not in map(phase_of, nodes)
        ),
    }
    by_subject = (Subject.MESSAGE, one), (Subject.NETWORK, every)
    return [(subject, *each) for subject, found in by_subject for each in found.items()]


@st.composite
def message_properties(draw: st.DrawFn) -> tuple[Property, ...]:
    """Draw an invariant over messages in flight, or the goal of violating one, or both."""
    found = of_messages(draw(st.integers(1, 4)), draw(st.integers(0, PHASES - 1)))
    kinds = st.lists(st.sampled_from([Kind.ALWAYS, Kind.REACHABLE]), min_size=1, unique=True)
    drawn = []
    for kind in draw(kinds):
        subject, description, holds = draw(st.sampled_from(found))
        predicate = holds if kind is Kind.ALWAYS else negated(holds)
        drawn.append(Property(f"{kind.value}: {description}", "", kind, subject, predicate))
    return tuple(drawn)


def negated(predicate: Callable[..., bool]) -> Callable[..., bool]:
    """Negate a predicate."""
    return lambda *seen: not predicate(*seen)


def of_states(limit: int, phase: int) -> Predicates:
    """Make predicates of a state, for each subject that reads no messages."""
    return {
        Subject.NODES: of_nodes(limit, phase),
        Subject.HISTORY: of_history(limit),
        Subject.ALL: of_all(limit, phase),
        Subject.NODE: {f"outside phase {phase}": lambda node: phase_of(node) != phase},
        Subject.PAIR: {
            f"fewer than {limit} phases ahead": lambda one, other: (
                phase_of(one) - phase_of(other) < limit
            ),
            f"not ahead of a node in phase {phase}": lambda one, other: (
                not phase_of(one) > phase_of(other) == phase
            ),
        },
        Subject.NODE_AND_HISTORY: of_node_and_history(limit, phase),
    }


def another_like(prop: Property, random: Random) -> Property:
    """Draw a property with the kind, subject and role of ``prop``, and another predicate."""
    candidates: dict[str, Callable[..., bool]] = {}
    for limit, phase in product(range(2, 5), range(PHASES)):
        if prop.subject.reads_messages:
            found = of_messages(limit, phase)
            candidates |= {text: holds for subject, text, holds in found if subject is prop.subject}
        elif prop.kind is not Kind.STEP:
            candidates |= of_states(limit, phase)[prop.subject]
        elif prop.subject is Subject.HISTORY:
            candidates |= of_history_steps(limit)
        else:
            candidates |= of_node_steps(phase)
    description = random.choice([text for text in candidates if not prop.name.endswith(text)])
    predicate = candidates[description]
    if prop.kind is Kind.REACHABLE or (prop.kind.is_temporal and random.random() < 0.5):
        description = f"not {description}"
        predicate = negated(predicate)
    return replace(prop, name=f"beside {prop.name}: {description}", predicate=predicate)


def available(found: Predicates, *, shown: bool, history: bool) -> list[Subject]:
    """Return the subjects that read only what a model observes and records."""
    return [
        subject
        for subject in found
        if (shown or subject is Subject.HISTORY) and (history or not subject.reads_history)
    ]


@st.composite
def temporal_properties(draw: st.DrawFn, *, shown: bool, history: bool) -> tuple[Property, ...]:
    """Draw one or two temporal properties over the available observations."""
    found = of_states(draw(st.integers(1, 4)), draw(st.integers(0, PHASES - 1)))
    kinds = [kind for kind in Kind if kind.is_temporal]
    drawn: list[Property] = []
    for kind in draw(st.lists(st.sampled_from(kinds), min_size=1, max_size=2, unique=True)):
        subject = draw(st.sampled_from(available(found, shown=shown, history=history)))
        description, predicate = draw(st.sampled_from([*found[subject].items()]))
        wanted = draw(st.booleans())
        premises = [*found[subject].values(), *map(negated, found[subject].values())]
        after = draw(st.sampled_from(premises)) if kind is Kind.LEADS_TO else None
        name = f"{kind.value}: {'' if wanted else 'not '}{description}"
        predicate = predicate if wanted else negated(predicate)
        drawn.append(Property(name, description, kind, subject, predicate, after=after))
    return tuple(drawn)


@st.composite
def properties(draw: st.DrawFn, *, shown: bool, history: bool) -> tuple[Property, ...]:
    """Draw a few properties over the available observations; some will not hold.

    A goal is the violation of a predicate, since most predicates hold in the initial state.
    """
    limit = draw(st.sampled_from((3, 2, 4, 3, 1)))
    phase = draw(st.integers(0, PHASES - 1))
    states = of_states(limit, phase)
    steps = {Subject.NODE: of_node_steps(phase), Subject.HISTORY: of_history_steps(limit)}
    drawn: list[Property] = []
    for kind, found in ((Kind.ALWAYS, states), (Kind.STEP, steps), (Kind.REACHABLE, states)):
        subjects = available(found, shown=shown, history=history)
        if subjects and draw(st.booleans()):
            subject = draw(st.sampled_from(subjects))
            description, predicate = draw(st.sampled_from([*found[subject].items()]))
            if kind is Kind.REACHABLE:
                description = f"not {description}"
                predicate = negated(predicate)
            name = f"{kind.value}: {description}"
            drawn.append(Property(name, description, kind, subject, predicate))
    return tuple(drawn)
