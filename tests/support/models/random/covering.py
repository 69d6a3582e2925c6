"""Random models for the covering search, and what the reference explorer finds in them.

Each model is drawn from a seed of its own. Hypothesis would derive most examples from earlier ones,
so that a count of its examples would overstate the number of different models.
"""

from collections.abc import Hashable
from contextlib import suppress
from dataclasses import dataclass, fields, replace
from itertools import count
from random import Random
from typing import Any

from hypothesis import assume
from hypothesis import strategies as st
from hypothesis.control import BuildContext
from hypothesis.errors import UnsatisfiedAssumption
from hypothesis.internal.conjecture.data import ConjectureData

from paxiom.impl.names import NodeId
from paxiom.impl.protocol import Send, Step, Steps
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.explore.reduction.symmetry import Symmetry
from paxiom.model_check.explore.reference.breadth_first import BreadthFirstSearch
from paxiom.model_check.model.environment import Delivery
from paxiom.model_check.model.model import RAISED, Model, observe_nothing
from paxiom.model_check.semantics.global_state import initial_states
from paxiom.model_check.semantics.states import GlobalState
from support.models.random.properties import TallyMonitor
from support.models.random.protocols import (
    EffectKind,
    EffectSpec,
    Event,
    Node,
    Reaction,
    Recipient,
    Table,
    TableProtocol,
    random_models,
)
from support.models.random.roles import sometimes_with_roles
from support.models.random.second_items import with_second_items

MIN_STATES = 10
MAX_STATES = 120


@dataclass(frozen=True, slots=True, kw_only=True)
class ClockedProtocol(TableProtocol):
    """Nodes that react to a tick of their clock as to a request for the stored value."""

    def tick(self, state: Node) -> Steps[Node]:
        """Look up the reaction; without one, only the clock advances."""
        return self._react(Event.ASK, state, state.id, state.kept) or Step(state)


@dataclass(frozen=True, slots=True, kw_only=True)
class AnsweringProtocol(TableProtocol):
    """Nodes that answer a message without changing their state, so that such steps are eager."""

    def receive(self, state: Node, source: NodeId, message: Any) -> Steps[Node] | None:
        """Answer a note of kind 0. Without a reaction to another, remember its source."""
        if source and message.kind == 0:
            return Step(state, (Send(source, replace(message, kind=1)),))
        remembered = Step(replace(state, known=state.known | {source or state.id}))
        return TableProtocol.receive(self, state, source, message) or remembered


class StateMonitor(TallyMonitor):
    """Counts the states that nodes enter as if they were deliveries."""

    watches_states = True


@dataclass(frozen=True)
class Explored:
    """A model with all its reachable states, and the names of all properties that it violates."""

    model: Model
    states: tuple[GlobalState, ...]
    violated: frozenset[str]
    has_choice: bool  # whether a handler has offered several steps


def explore_all(model: Model, max_states: int = MAX_STATES) -> Explored | None:
    """Run the reference explorer past any violation; return None if there are too many states."""
    search = BreadthFirstSearch(model, initial_states(model))
    for start in search.starts:
        search.add_initial(start)
    search.next_level = search.frontier
    while search.frontier:
        search.visit_next()
        if len(search.parents) > max_states:
            return None
    names = [*(prop.name for prop in model.properties), RAISED]  # an exception has the index -1
    violated = frozenset(names[index] for index, _, _ in search.violations)
    has_choice = any(step.outcome.alternative for _, step in filter(None, search.parents.values()))
    return Explored(model, tuple(search.parents), violated, has_choice)


def reducible(table: Table, random: Random) -> Table:
    """Make silent steps and equivalent messages likely; a table drawn at random has few.

    Some reactions lose their effects. Both kinds of message get the same general reaction, so that
    only the table's exceptions tell them apart.
    """
    changed = {
        case: replace(each, effects=()) if each and random.random() < 0.35 else each
        for case, each in table.items()
    }
    heard = changed.get(Event.HEAR_0) or changed.get(Event.HEAR_1) or Reaction(phase=1)
    both = tuple(EffectSpec(EffectKind.SEND, Recipient.OTHERS, kind) for kind in (0, 1))
    if random.random() < 0.6:
        changed[Event.TICK] = replace(changed.get(Event.TICK) or Reaction(), effects=both)
    return {**changed, Event.HEAR_0: heard, Event.HEAR_1: heard}


@st.composite
def small_models(draw: st.DrawFn, random: Random) -> Explored | None:
    """Draw a model with any feature that the covering search supports, and explore it."""
    model: Any = draw(random_models(symmetric=random.random() < 0.4, small=False))
    network = replace(
        model.network, delivery=Delivery.DUPLICATING, keeps_ignored=random.random() < 0.1
    )
    model = replace(model, network=network)
    if len(model.nodes) == 1 and random.random() < 0.8:
        return None
    protocol = replace(model.protocol, tireless=random.random() < 0.3)
    if random.random() < 0.6:
        tables = tuple(reducible(each, random) for each in protocol.tables)
        protocol = replace(protocol, tables=tables)
        if isinstance(model.monitor, TallyMonitor):  # it would tell any two messages apart
            model = replace(model, monitor=TallyMonitor(model.monitor.kinds - {"Received"}))
    values: dict[str, Any] = {x.name: getattr(protocol, x.name) for x in fields(protocol)}
    if has_clocks := random.random() < 0.1:
        protocol = ClockedProtocol(**values)
        model = replace(model, protocol=protocol, skew=1)
    elif random.random() < 0.3:
        protocol = AnsweringProtocol(**values)
    if random.random() < 0.2:
        model = replace(model, timer_budgets={random.choice(["tick", "Poke"]): 1})
    if isinstance(model.monitor, TallyMonitor) and not model.faults.byzantine:
        monitor = StateMonitor(model.monitor.kinds | {"Received"})
        model = replace(model, monitor=monitor) if random.random() < 0.15 else model
    for steps in range(random.randint(1, 4 - len(model.nodes)), 0, -1):
        model = replace(model, protocol=replace(protocol, steps=steps))
        if found := explore_all(model):
            if has_clocks or model.observe is observe_nothing or random.random() < 0.7:
                return found
            return explore_all(draw(sometimes_with_roles(model, MAX_STATES)))
    return None


def starts_symmetrically(model: Model) -> bool:
    """Whether the symmetry is valid: a tally can depend on the order in which nodes start."""
    try:
        for state in initial_states(model) if model.symmetry else ():
            Symmetry.of(model).check_initial_state(state)
    except ModelError:
        return False
    return True


def sometimes_with_second_items(found: Explored, seed: Hashable) -> Explored:
    """Add second items to half of the models, if their number of states stays within the limits."""
    random = Random(f"{seed} second items")  # noqa: S311
    if random.random() < 0.5:
        return found
    variant = explore_all(with_second_items(found.model, random))
    return variant if variant and len(variant.states) >= MIN_STATES else found


def explored_model(seed: Hashable) -> Explored:
    """Return the model of a seed."""
    for attempt in count():
        random = Random(f"{seed} {attempt}")  # noqa: S311
        data = ConjectureData(random=random)
        with suppress(UnsatisfiedAssumption), BuildContext(data, wrapped_test=explored_model):
            if (found := data.draw(small_models(random))) and len(found.states) >= MIN_STATES:
                assume(starts_symmetrically(found.model))
                return sometimes_with_second_items(found, seed)
    raise AssertionError


def crashing_model(seed: int) -> Explored:
    """Return a model of a seed that has few states even with unlimited crashes."""
    for attempt in count():
        model = explored_model((seed, attempt)).model
        crashing = replace(model, faults=replace(model.faults, crashes="unlimited"))
        if found := explore_all(crashing, 4 * MAX_STATES):
            return found
    raise AssertionError
