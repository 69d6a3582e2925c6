"""Write the model of a description in different ways, all of which mean the same."""

from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass, make_dataclass, replace
from functools import cache
from typing import Any, Literal

from frozendict import frozendict

from paxiom import (
    Bound,
    Effect,
    Fairness,
    Faults,
    Model,
    Network,
    NodeId,
    Property,
    Roles,
    Round,
    Send,
    Step,
    Subject,
    TransitionSystem,
    UnboundedRounds,
    Value,
    action,
    after_gst,
)
from paxiom.impl.protocol import Steps
from paxiom.model_check.model.events import NoMonitor
from paxiom.model_check.model.model import kind_name
from support.models.random.descriptions import Description
from support.models.random.properties import TallyMonitor, show_phase
from support.models.random.protocols import NAMES, Event, Node, Note, Poke, Reaction, TableProtocol
from support.models.random.roles import ROLES, Part

KINDS = "ping", "pong", "alive"  # of messages, by Note.kind
HEARTBEAT = Note(2, None)
NOTES = (HEARTBEAT, *(Note(kind, value) for kind in (0, 1) for value in (None, *NAMES)))
NODE_BOUNDS = (
    Bound("phase < 2", lambda state: state.phase < 2),
    Bound("no value in phase 1", lambda state: state.phase != 1 or state.kept is None),
)
SYSTEM_BOUNDS = (
    Bound("sum < 5", lambda state: sum(state[0].values()) < 5),
    Bound("shared < 2", lambda state: state[1] < 2),
)
# Other names, which sort in another order.
SYNONYMS = {"n1": "zed", "n2": "n10", "n3": "ann", "front": "rear", "back": "van"}
SYNONYMS |= {"tick": "alarm", "poke": "prod", "beat": "pulse", "ask": "wish"}
SYNONYMS |= {"ping": "tock", "pong": "ack", "alive": "up", "hear_0": "see", "hear_1": "feel"}


@cache
def _record(name: str) -> type:
    return make_dataclass(name, [("argument", str | None)], frozen=True, slots=True)


@dataclass(frozen=True)
class Style:
    """How a model is written."""

    plain_names: bool = False  # strings instead of NodeId
    renamed: bool = False  # nodes, roles, timers, messages and actions
    reordered: bool = False  # nodes, roles, timers, actions, properties and limits
    form: Literal["dataclass", "tuple", "string"] = "dataclass"  # of messages and timers

    def word(self, name: str) -> str:
        return SYNONYMS[name] if self.renamed else str(name)

    def node(self, name: str) -> Any:
        return self.word(name) if self.plain_names else NodeId(self.word(name))

    def order(self, items: Iterable[Any]) -> tuple[Any, ...]:
        return tuple(items)[:: -1 if self.reordered else 1]

    def place(self, nodes: Sequence[str] | str) -> Any:
        """Write the name of a role, or a tuple of nodes."""
        return self.word(nodes) if isinstance(nodes, str) else self.order(map(self.node, nodes))

    def value(self, name: str, argument: Hashable = None) -> Hashable:
        """Write a message or a timer. Without an argument, its action has the same name."""
        word = self.word(name)
        if self.form == "string":
            return word if argument is None else f"{word}, {argument}"
        record: Hashable = (word, argument) if self.form == "tuple" else _record(word)(argument)
        return record

    def message(self, note: Any) -> Hashable:
        return self.value(KINDS[note.kind], note.value)

    def note(self, message: Hashable) -> Note:
        return next(each for each in NOTES if self.message(each) == message)


# --- protocols ---------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class InRound(Node):
    """A node that starts a round on each tick."""

    round: Round = 0


@dataclass(frozen=True, kw_only=True)
class Styled(TableProtocol):
    """A table protocol, written in a style. It may also have heartbeats, rounds and a clock."""

    style: Style
    beats: bool
    has_rounds: bool

    def start(self, node: NodeId) -> Iterator[Step[Node]]:
        return map(self._in_round, super().start(node))

    def recover(self, node: NodeId, record: Hashable) -> Step[Node]:
        return self._in_round(super().recover(node, record))

    def receive(self, state: Node, source: NodeId, message: Any) -> Steps[Node] | None:
        if (note := self.style.note(message)) == HEARTBEAT:
            return Step(state) if state.phase != 2 else None
        return super().receive(state, source, note)

    def timers(self, state: Node) -> Iterable[Hashable]:
        pokes = (self.style.value("poke", peer) for peer in self.others(state.id))
        beats = [self.style.value("beat")] * self.beats
        return self.style.order([self.style.value("tick"), *pokes, *beats])

    def fire(self, state: Node, timer: Hashable) -> Any:
        if timer == self.style.value("beat"):
            beats = [Send(to, self.style.message(HEARTBEAT)) for to in self.others(state.id)]
            return Step(state, beats) if state.phase != 1 else None
        if peer := self._peer(timer):
            return self._react(Event.POKE, state, peer, state.kept)
        if isinstance(state, InRound):
            state = replace(state, round=state.round + 1)
        return self._react(Event.TICK, state, state.id, state.kept)

    def fairness(self, timer: Hashable) -> Fairness:
        if timer == self.style.value("beat"):
            return Fairness.WEAK
        return super().fairness(Poke(peer) if (peer := self._peer(timer)) else "tick")

    def tick(self, state: Node) -> Step[Node]:
        return Step(replace(state, phase=min(state.phase, 1)))

    def byzantine_messages(self, node: NodeId) -> Iterable[Any]:
        return [self.style.message(Note(0, None))]

    def _peer(self, timer: Hashable) -> NodeId | None:
        return next((each for each in self.nodes if timer == self.style.value("poke", each)), None)

    def _in_round(self, step: Step[Node]) -> Step[Node]:
        node = step.state
        if not self.has_rounds or isinstance(node, InRound):
            return step
        return Step(InRound(node.id, node.phase, node.steps), step.effects)

    def _reaction(self, event: Event, state: Node, value: Value | None) -> Reaction | None:
        """Let a tireless node that has used up its steps go on reacting, without effects."""
        if state.steps or not self.tireless:
            return super()._reaction(event, state, value)
        reaction = super()._reaction(event, replace(state, steps=1), value)
        return reaction and replace(reaction, effects=())

    def _effects(self, state: Node, source: NodeId, reaction: Reaction) -> tuple[Effect, ...]:
        effects: tuple[Any, ...] = super()._effects(state, source, reaction)
        return tuple(
            Send(each.to, self.style.message(each.message)) if isinstance(each, Send) else each
            for each in effects
        )


def _protocol(drawn: Description, style: Style) -> Any:
    table = drawn.protocol
    parts = {name: getattr(table, name) for name in table.__dataclass_fields__}
    parts["nodes"] = tuple(map(style.node, table.nodes))
    whole = Styled(**parts, style=style, beats=drawn.beats, has_rounds=bool(drawn.max_gap))
    roles = [Part(style.place(group), whole) for group in drawn.groups]
    if len(roles) == 1:
        return roles[0]
    return Roles(**dict(style.order(zip(map(style.word, ROLES), roles, strict=True))))


def render(drawn: Description, style: Style = Style()) -> Model:
    """Write the model of a description. It declares the symmetries that the style can express."""
    if drawn.is_system:
        return _system(drawn, style)
    symmetry: list[Any] = []
    if drawn.nodes_alike and not style.plain_names and style.form != "string":
        by_role = style.renamed and len(drawn.groups) > 1
        symmetry.append(style.place(ROLES[-1] if by_role else drawn.groups[-1]))
    if drawn.values_alike and style.form != "string":
        symmetry.append(NAMES)
    network, faults = drawn.network, drawn.faults
    requests = [replace(workload, nodes=style.place(workload.nodes)) for workload in drawn.requests]
    rounds = drawn.max_gap and UnboundedRounds(current=lambda s: s.round, max_gap=drawn.max_gap)
    model = Model(
        protocol=_protocol(drawn, style),
        properties=_properties(drawn.properties, style),
        network=replace(network, partitioned=tuple(map(style.place, network.partitioned))),
        faults=replace(faults, nodes=faults.nodes and style.place(faults.nodes)),
        requests=style.order(requests) or None,
        monitor=TallyMonitor(drawn.watched) if drawn.watched else NoMonitor(),
        observe=show_phase,
        bounds=style.order(NODE_BOUNDS[: drawn.bound_count]),
        timer_budgets={style.word(name): limit for name, limit in style.order(drawn.timer_budgets)},
        symmetry=style.order(symmetry),
        rounds=rounds or None,
        skew=drawn.skew,
        fair_restarts=drawn.fair_restarts,
        assumptions=("the names do not matter",) * style.renamed,
        expected_actions=(f"fire {style.word('tick')}",) * style.renamed,
    )
    if not drawn.gst:
        return model
    timers: dict[str, Any] = {"backlog": 1} if drawn.beats else {}
    if drawn.gst.elections:
        timers["election_timers"] = (style.word("tick"),)
        beat = style.word("alive")
        timers["heartbeats"] = (lambda _, __, sent: kind_name(sent) == beat) if drawn.beats else ()
    properties = _properties(drawn.gst.properties, style)
    return after_gst(model, *properties, empty_at_gst=drawn.gst.empty, **timers)


def _properties(properties: Iterable[Property], style: Style) -> tuple[Property, ...]:
    def written(prop: Property) -> Property:
        def on_message(sender: Any, receiver: Any, message: Hashable) -> bool:
            return prop.predicate(sender, receiver, style.note(message))

        predicate = on_message if prop.subject is Subject.MESSAGE else prop.predicate
        return replace(prop, predicate=predicate, role=tuple(map(style.word, prop.roles)) or None)

    return style.order(map(written, properties))


def model_functions(drawn: Description) -> tuple[Callable[..., Model], ...]:
    """Write functions whose default is the model, and whose parameters become options."""
    default = render(drawn)

    def in_body(network: Network | None = None, faults: Faults | None = None) -> Model:
        return in_signature(network or default.network, faults or default.faults)

    def in_signature(network: Network = default.network, faults: Faults = default.faults) -> Model:
        return render(replace(drawn, network=network, faults=faults))

    def ambiguous(workers: int = drawn.protocol.steps) -> Model:  # the command has --workers too
        return render(replace(drawn, protocol=replace(drawn.protocol, steps=workers)))

    return in_body, in_signature, ambiguous


# --- transition systems ------------------------------------------------------------------------

Shared = tuple[frozendict[str, int], int]  # the phase of each process, and a shared variable


def _system(drawn: Description, style: Style) -> Model:
    """Let processes follow one table. Each event is an action, enabled by the shared variable."""
    names = style.place(drawn.protocol.nodes)
    processes = names if style.plain_names else tuple(map(Value, names))
    table, fair = drawn.protocol.tables[-1], drawn.protocol.fair

    def initial(_: Any) -> Iterator[Shared]:
        for shared in style.order([0, 1]):
            yield frozendict.fromkeys(processes, 0), shared

    def action_of(number: int, event: Event) -> tuple[str, Any]:
        def act(_: Any, state: Shared, process: str) -> Iterator[Shared]:
            phases, shared = state
            if shared != number % 3 and (reaction := table.get((event, phases[process], True))):
                for each in style.order(reaction.alternatives):
                    after = phases.set(process, each.phase), (shared + each.take) % 3
                    yield from [after] * (after != state)

        if not style.renamed:  # otherwise, only their attributes tell the actions apart
            act.__name__ = event.name.lower()
        declare = action(process=processes, fairness=fair[number % 2])
        return style.word(event.name.lower()), declare(act)

    actions = dict(style.order(action_of(*each) for each in enumerate(Event)))
    system: Any = type("Processes", (TransitionSystem,), {"initial": initial, **actions})
    return Model(
        protocol=system(),
        properties=style.order(drawn.properties),
        observe=lambda state: tuple(sorted(state[0].values())),
        bounds=style.order(SYSTEM_BOUNDS[: drawn.bound_count]),
        symmetry=(processes,) if drawn.nodes_alike and not style.plain_names else (),
    )
