"""Random small protocols in random environments, for differential testing of the explorers.

A protocol is a table from event and phase to reaction; a node ignores events without an entry.
Every reaction that changes something uses up part of the node's step budget, which keeps the state
space small. A reaction that does nothing is a stuttering step.

A symmetric protocol has one table for all nodes. It refers to nodes only as source, self and
others, and to values only as stored and received. An asymmetric one may have a table per node, and
may single out the first node or the first value.

The step budget is the largest for which the reference explorer finishes quickly.
"""

from collections.abc import Hashable, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from enum import Enum
from functools import cache
from random import Random
from typing import Any

from hypothesis import assume, reject
from hypothesis import strategies as st

from paxiom.impl.byzantine.protocol import ByzantineProtocol
from paxiom.impl.names import Label, NodeId, Value, node_ids, values
from paxiom.impl.protocol import Decide, Effect, Fairness, Persist, Send, Step, Steps
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference.breadth_first import BreadthFirstSearch
from paxiom.model_check.explore.reference.explorer import explore
from paxiom.model_check.model.environment import Bound, Delivery, Faults, Network, Requests
from paxiom.model_check.model.events import NoMonitor
from paxiom.model_check.model.model import Model, observe_nothing
from paxiom.model_check.semantics.global_state import initial_states
from support.helpers.explorers import assuming_purity
from support.models.random.properties import (
    OBSERVERS,
    PHASES,
    TallyMonitor,
    message_properties,
    properties,
    temporal_properties,
)
from support.models.random.roles import sometimes_with_roles
from support.models.random.second_items import with_second_items, with_second_items_if_small

STEPS_MAX = 5  # per node
STATES_MAX = 800
FEW_STATES = 200  # if each of them starts infinite behaviours
NAMES = values(2)


# --- the protocol ------------------------------------------------------------------------------


class Event(Enum):
    """The kinds of event that trigger a reaction."""

    HEAR_0 = "hear 0"
    HEAR_1 = "hear 1"
    TICK = "tick"
    POKE = "poke"
    ASK = "ask"


class Recipient(Enum):
    """The recipients of a message."""

    SOURCE = "source"
    SELF = "self"
    OTHERS = "others"
    FIRST = "first"


class EffectKind(Enum):
    """The kinds of effect."""

    SEND = "send"
    SAVE = "save"
    DECIDE = "decide"


@dataclass(frozen=True, slots=True)
class EffectSpec:
    """One effect. A message is of one of two kinds, and carries the stored value."""

    what: EffectKind
    whom: Recipient
    kind: int


@dataclass(frozen=True, slots=True)
class Reaction:
    """A node's response to an event: adopt the value, remember the source, emit effects."""

    phase: int = 0
    take: bool = False
    remember: bool = False
    effects: tuple[EffectSpec, ...] = ()
    idle: bool = False  # a step that changes nothing
    fails: bool = False  # raises
    other: Reaction | None = None  # an alternative, which the handler offers as well

    @property
    def alternatives(self) -> tuple[Reaction, ...]:
        """The reaction and its alternative, if it has one."""
        return (self, self.other) if self.other else (self,)


Case = tuple[Event, int, bool]  # event, phase, and whether the value received is the known one
Table = Mapping[Case | Event, Reaction | None]  # an event's default, for cases without an entry


@dataclass(frozen=True, slots=True)
class Note:
    """A message."""

    kind: int
    value: Value | None


@dataclass(frozen=True, slots=True)
class Poke:
    """A timer that concerns ``peer``."""

    peer: NodeId


@dataclass(frozen=True, slots=True)
class Node:
    """A node's state, which is also its persistent record."""

    id: NodeId
    phase: int
    steps: int
    kept: Value | None = None
    known: frozenset[NodeId] = frozenset()


@dataclass(frozen=True, slots=True, kw_only=True)
class TableProtocol(ByzantineProtocol[Node, Note]):
    """Nodes driven by ``tables``: one shared table, or one per node."""

    nodes: tuple[NodeId, ...]
    tables: tuple[Table, ...]
    starts: tuple[Reaction, ...]  # like the tables
    steps: int
    partial: bool  # whether the first value is special, not the stored one
    tireless: bool = False  # whether steps without effects are free, which allows cycles
    fair: tuple[Fairness, Fairness] = (Fairness.WEAK, Fairness.WEAK)  # of the tick and the pokes

    def start(self, node: NodeId) -> Iterator[Step[Node]]:
        """Start in one of the given phases, with the given effects."""
        for begun in self.starts[self._table(node)].alternatives:
            state = Node(node, begun.phase, self.steps)
            yield Step(state, self._effects(state, node, begun))

    def recover(self, node: NodeId, record: Hashable) -> Step[Node]:
        """Resume from the persisted record, or start over without sending anything."""
        if isinstance(record, Node):
            return Step(record)
        return Step(Node(node, self.starts[self._table(node)].phase, self.steps))

    def quietly_started(self) -> TableProtocol:
        """Return the protocol without its start-up effects."""

        def quiet(begun: Reaction) -> Reaction:
            return replace(begun, effects=(), other=begun.other and quiet(begun.other))

        return replace(self, starts=tuple(map(quiet, self.starts)))

    def receive(self, state: Node, source: NodeId, message: Note) -> Steps[Node] | None:
        """Look up the reaction to a message; an anonymous one counts as the node's own."""
        event = Event.HEAR_1 if message.kind else Event.HEAR_0
        return self._react(event, state, source or state.id, message.value)

    def timers(self, state: Node) -> Iterable[Hashable]:
        """Enable the timers that have an entry in the table."""
        ticking = self._reaction(Event.TICK, state, state.kept) is not None
        poking = self._reaction(Event.POKE, state, state.kept) is not None
        peers = self.others(state.id) if poking else ()
        return frozenset([*(["tick"] if ticking else []), *map(Poke, peers)])

    def fire(self, state: Node, timer: Hashable) -> Steps[Node]:
        """Look up the reaction to a timer."""
        poked = isinstance(timer, Poke)
        event = Event.POKE if poked else Event.TICK
        step = self._react(event, state, timer.peer if poked else state.id, state.kept)
        assert step is not None, "only what has a reaction is offered"
        return step

    def fairness(self, timer: Hashable) -> Fairness:
        """Look up the fairness of a timer."""
        return self.fair[isinstance(timer, Poke)]

    def byzantine_messages(self, node: NodeId) -> Iterable[Note]:
        """A Byzantine node can send any note."""
        return {Note(kind, value) for kind in (0, 1) for value in (None, *NAMES)}

    def request(self, state: Node, command: Hashable) -> Steps[Node] | None:
        """Look up the reaction to a request."""
        assert isinstance(command, Value)
        return self._react(Event.ASK, state, state.id, command)

    def disconnected(self, state: Node, peer: NodeId) -> Steps[Node] | None:
        """React to a broken connection as to a timer that concerns the peer."""
        return self._react(Event.POKE, state, peer, state.kept)

    def _table(self, node: NodeId) -> int:
        return self.nodes.index(node) if len(self.tables) > 1 else 0

    def _reaction(self, event: Event, state: Node, value: Value | None) -> Reaction | None:
        same = value == (NAMES[0] if self.partial else state.kept)
        table = self.tables[self._table(state.id)]
        reaction = table.get((event, state.phase, same), table.get(event))
        return reaction if state.steps or (reaction and reaction.idle) else None

    def _react(
        self, event: Event, state: Node, source: NodeId, value: Value | None
    ) -> Steps[Node] | None:
        reaction = self._reaction(event, state, value)
        if reaction is None:
            return None
        if reaction.idle:
            return Step(state)
        if reaction.fails:
            raise ValueError(f"{event.value} in phase {state.phase}")
        if reaction.other is None:
            return self._step(reaction, state, source, value)
        steps = {self._step(each, state, source, value) for each in reaction.alternatives}
        return steps - {Step(state)} or steps  # strong fairness rejects a choice to stutter

    def _step(
        self, reaction: Reaction, state: Node, source: NodeId, value: Value | None
    ) -> Step[Node]:
        after = replace(
            state,
            phase=reaction.phase,
            steps=state.steps - (not self.tireless or bool(reaction.effects)),
            kept=value if reaction.take else state.kept,
            known=state.known | {source} if reaction.remember else state.known,
        )
        return Step(after, self._effects(after, source, reaction))

    def _effects(self, state: Node, source: NodeId, reaction: Reaction) -> tuple[Effect, ...]:
        effects: list[Effect] = []
        for each in reaction.effects:
            if each.what is EffectKind.SAVE:
                effects.append(Persist(state))
            elif each.what is EffectKind.DECIDE:
                effects.append(Decide(state.kept))
            else:
                note = Note(each.kind, state.kept)
                effects += (Send(to, note) for to in self._whom(each.whom, state, source))
        return tuple(effects)

    def _whom(self, whom: Recipient, state: Node, source: NodeId) -> tuple[NodeId, ...]:
        match whom:
            case Recipient.SOURCE:
                return (source,)
            case Recipient.SELF:
                return (state.id,)
            case Recipient.OTHERS:
                return self.others(state.id)
            case Recipient.FIRST:
                return self.nodes[:1]


# --- strategies --------------------------------------------------------------------------------


@cache
def reactions(
    whom: tuple[Recipient, ...], *, starting: bool = False
) -> st.SearchStrategy[Reaction]:
    """Draw a reaction with the given recipients; a ``starting`` one stays within bounds."""
    do = st.builds(
        EffectSpec,
        what=st.sampled_from(
            [EffectKind.SEND, EffectKind.SEND, EffectKind.SEND, EffectKind.SAVE, EffectKind.DECIDE]
        ),
        whom=st.sampled_from(whom),
        kind=st.integers(0, 1),
    )
    acting = st.builds(
        Reaction,
        phase=st.integers(0, PHASES - 2 if starting else PHASES - 1),
        take=st.booleans(),
        remember=st.booleans(),
        effects=st.lists(do, max_size=2).map(tuple),
    )
    choosing = st.builds(lambda one, other: replace(one, other=other), acting, acting)
    acting = st.sampled_from([acting, acting, acting, choosing]).flatmap(lambda each: each)
    if starting:
        return acting
    odd = st.sampled_from([Reaction(idle=True), Reaction(idle=True), Reaction(fails=True)])
    return st.integers(0, 11).flatmap(lambda number: odd if number == 0 else acting)


@cache
def tables(whom: tuple[Recipient, ...]) -> st.SearchStrategy[Table]:
    """Draw a table: reactions to some events, with exceptions."""
    event = st.sampled_from(Event)
    case = st.tuples(event, st.integers(0, PHASES - 1), st.booleans())
    rules = st.dictionaries(event, reactions(whom), min_size=3, max_size=5)
    exceptions = st.dictionaries(case, st.none() | reactions(whom), max_size=5)
    return st.builds(lambda general, special: {**general, **special}, rules, exceptions)


@st.composite
def protocols(
    draw: st.DrawFn, *, nodes: tuple[NodeId, ...], alike: bool, values_alike: bool
) -> TableProtocol:
    """Draw a protocol; symmetric nodes do not single out the first."""
    whom = [
        Recipient.SOURCE,
        Recipient.SELF,
        Recipient.OTHERS,
        *([] if alike else [Recipient.FIRST]),
    ]
    count = 1 if alike or draw(st.booleans()) else len(nodes)
    return TableProtocol(
        nodes=nodes,
        tables=tuple(draw(tables(tuple(whom))) for _ in range(count)),
        starts=tuple(
            draw(reactions((Recipient.SELF, Recipient.OTHERS), starting=True)) for _ in range(count)
        ),
        steps=1,
        partial=not values_alike and draw(st.booleans()),
    )


def networks() -> st.SearchStrategy[Network]:
    """Draw a network: its delivery order, losses, loss budget, and whether senders are known."""
    lossy = st.sampled_from([(False, None), (False, None), (True, None), (True, 1)])
    return st.builds(
        lambda delivery, loss, senders: Network(
            delivery=delivery,
            lossy=loss[0],
            drops=loss[1],
            senders=senders or delivery is Delivery.FIFO,
        ),
        st.sampled_from(Delivery),
        lossy,
        st.sampled_from([True, True, False]),
    )


def faults() -> st.SearchStrategy[Faults]:
    """Draw faults: usually none, sometimes one kind, rarely two."""
    return st.sampled_from(
        [
            Faults(),
            Faults(),
            Faults(),
            Faults(crashes=1),
            Faults(crash_stops=1),
            Faults(disk_losses=1),
            Faults(crashes=1, crash_stops=1),
            Faults(byzantine=1),
        ]
    )


def timer_fairness() -> st.SearchStrategy[tuple[Fairness, Fairness]]:
    """Draw the fairness of the tick and of the pokes."""
    return st.tuples(st.sampled_from(Fairness), st.sampled_from(Fairness))


def bounds() -> st.SearchStrategy[tuple[Bound, ...]]:
    """Draw a bound on the phase, or none."""
    bound = Bound("phase < 2", lambda state: bool(state.phase < 2))
    return st.sampled_from([(), (), (bound,)])


def stream_for(protocol: TableProtocol) -> Random:
    """Return a random stream that depends only on a protocol, and takes no draw of Hypothesis."""
    return Random(repr(protocol))  # noqa: S311 - reproducible


@st.composite
def models_with_cycles(draw: st.DrawFn, *, connected: bool = False) -> Model:
    """Draw a model with temporal properties and possibly infinite behaviours."""
    model = draw(random_models(small=False, connected=connected))
    assert isinstance(model.protocol, TableProtocol)
    protocol = replace(model.protocol, tireless=True, fair=draw(timer_fairness()))
    shown, history = model.observe is not observe_nothing, not isinstance(model.monitor, NoMonitor)
    assume(shown or history)
    capacity = None if model.faults.byzantine else draw(st.sampled_from([None, None, 1, 2]))
    asked = draw(temporal_properties(shown=shown, history=history))
    model = replace(
        model,
        properties=(),
        network=replace(model.network, capacity=capacity),
        fair_restarts=draw(st.booleans()),
    )
    try:
        model = replace(enlarged(model, protocol, FEW_STATES), properties=asked)
    except ModelError:  # the initial messages exceed the capacity
        reject()
    model = draw(sometimes_with_roles(model, FEW_STATES))
    return with_second_items_if_small(model, stream_for(protocol), FEW_STATES)


@st.composite
def random_models(
    draw: st.DrawFn,
    *,
    symmetric: bool = False,
    small: bool = True,
    connected: bool = False,
    max_states: int = STATES_MAX,
) -> Model:
    """Draw a model; a ``symmetric`` one has interchangeable nodes, values or both.

    A ``small`` one has at most ``max_states`` states, and drawing it costs a search of as many.
    Other models are too large to explore, and are meant for single traces. A ``connected`` model
    has connections, which resets and crashes break.
    """
    nodes = node_ids(draw(st.integers(2 if symmetric or connected else 1, 3)))
    alike, values_alike = False, False
    if symmetric:
        alike, values_alike = draw(st.sampled_from([(True, True), (True, False), (False, True)]))
    struck = draw(faults())
    network = Network(delivery=Delivery.DUPLICATING) if struck.byzantine else draw(networks())
    if connected:
        struck = replace(struck, byzantine=0)
        resets = draw(st.sampled_from([0, 0, 1] if struck.limits else [1, 1, 2]))
        network = Network(delivery=Delivery.FIFO, resets=resets)
    kinds = draw(st.frozensets(st.sampled_from(["Requested", "Received", "Send", "Decide"])))
    protocol = draw(protocols(nodes=nodes, alike=alike, values_alike=values_alike))
    if struck.byzantine:  # a monitor must not see any step before the Byzantine nodes are chosen
        protocol = protocol.quietly_started()
    asked = nodes if alike else nodes[: draw(st.integers(1, len(nodes)))]
    observe = draw(st.sampled_from((observe_nothing, *OBSERVERS)))
    symmetry: list[tuple[Label, ...]] = [nodes] if alike else []
    symmetry += [NAMES] if values_alike else []
    model = Model(
        name="random",
        protocol=protocol,
        properties=draw(properties(shown=observe is not observe_nothing, history=bool(kinds))),
        network=network,
        faults=struck,
        requests=Requests(nodes=asked, commands=NAMES) if draw(st.booleans()) else None,
        monitor=TallyMonitor(kinds) if kinds else NoMonitor(),
        observe=observe,
        bounds=draw(bounds()),
        symmetry=tuple(symmetry),
    )
    boots = [step.state for node in nodes for step in protocol.start(node)]
    assume(all(bound.within(state) for bound in model.bounds for state in boots))
    if not small:
        return replace(model, protocol=replace(protocol, steps=STEPS_MAX))
    model = enlarged(model, protocol, max_states)
    model = draw(sometimes_with_roles(model, max_states))
    return with_second_items_if_small(model, stream_for(protocol), max_states)


@st.composite
def models_that_read_messages(draw: st.DrawFn) -> Model:
    """Draw a model with properties of messages in flight, in which nodes take few steps."""
    model: Any = draw(random_models(symmetric=draw(st.booleans()), small=False))
    capacity = None if model.faults.byzantine else draw(st.sampled_from([None, None, None, 1, 2]))
    small: Model = replace(
        model,
        protocol=replace(model.protocol, steps=1 if len(model.nodes) == 3 else 2),
        properties=draw(message_properties()),
        observe=draw(st.sampled_from(OBSERVERS)),
        network=replace(model.network, capacity=capacity),
    )
    try:
        explore(replace(small, properties=()), Options(max_states=1))
    except ModelError:  # the initial messages exceed the capacity
        reject()
    return with_second_items(small, stream_for(model.protocol))


@assuming_purity()
def enlarged(model: Model, protocol: TableProtocol, most: int) -> Model:
    """Raise the step budget while the state space stays small; reject models that never are."""
    fitting = None
    for steps in range(1, STEPS_MAX + 1):
        tried = replace(model, protocol=replace(protocol, steps=steps))
        scratch = tried.without_caches()
        search = BreadthFirstSearch(scratch, initial_states(scratch))
        search.visit_all(Options(max_states=most))
        if search.stopped and not search.violations:
            break
        fitting = tried
    assume(fitting is not None)
    assert fitting is not None
    return fitting
