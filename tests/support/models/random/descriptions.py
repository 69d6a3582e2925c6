"""Draw a tiny model from a seed, as a description that does not say how the model is written.

:mod:`support.models.random.renderings` turns a description into a model. The nodes follow the
tables of :mod:`support.models.random.protocols`. Every description is valid, unless it says that it
is asymmetric.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import combinations, product
from random import Random
from typing import Any

from paxiom import Delivery, Fairness, Faults, Network, NodeId, Property, Requests, Subject
from paxiom.impl.names import node_ids
from paxiom.spec.property import Kind, Role
from support.models.random import properties as predicates
from support.models.random.properties import PHASES, negated, phase_of
from support.models.random.protocols import (
    NAMES,
    EffectKind,
    EffectSpec,
    Event,
    Reaction,
    Recipient,
    Table,
    TableProtocol,
)
from support.models.random.roles import ROLES

FAULT_KINDS = "crashes", "crash_stops", "disk_losses"


@dataclass(frozen=True, kw_only=True)
class Synchrony:
    """The arguments of ``after_gst``."""

    properties: tuple[Property, ...]
    empty: bool
    elections: bool  # whether the tick is an election timer


@dataclass(frozen=True, kw_only=True)
class Description:
    """A model whose nodes are n1, n2 and so on, and whose roles, if any, are ``ROLES``."""

    is_system: bool = False  # whether the nodes are the processes of a TransitionSystem
    protocol: TableProtocol
    groups: tuple[tuple[NodeId, ...], ...]  # the nodes of each role
    properties: tuple[Property, ...] = ()
    network: Network = Network()
    faults: Faults = Faults()
    requests: tuple[Requests, ...] = ()
    watched: frozenset[str] = frozenset()  # the events that the monitor counts
    beats: bool = False  # whether nodes send heartbeats
    timer_budgets: tuple[tuple[str, int], ...] = ()
    bound_count: int = 0  # how many it has of the two bounds that a rendering offers
    nodes_alike: bool = False  # whether the last group is declared interchangeable
    values_alike: bool = False
    max_gap: int | None = None  # of unbounded rounds
    skew: int | None = None
    fair_restarts: bool = False
    gst: Synchrony | None = None

    @property
    def has_free_network(self) -> bool:
        """Whether the model may have a network other than the default."""
        return not (self.is_system or self.max_gap)

    @property
    def fault_kinds(self) -> tuple[str, ...]:
        """The kinds of fault that the model may have more of."""
        if self.max_gap:
            return ("crash_stops",)  # a restart would lower the round
        network = self.network
        allows_byzantine = (
            network.delivery is Delivery.DUPLICATING
            and network.senders
            and not (network.capacity or self.gst or self.watched)
        )
        return (*FAULT_KINDS, *["byzantine"] * allows_byzantine)

    @property
    def is_asymmetric(self) -> bool:
        """Whether something tells apart two nodes that are declared interchangeable."""
        if not self.nodes_alike:
            return False
        cut = {frozenset(pair) for pair in self.network.partitioned}
        sets = [workload.nodes for workload in self.requests]
        if self.faults.kinds and self.faults.nodes:
            sets.append(self.faults.nodes)
        for one, other in combinations(self.groups[-1], 2):
            swap = {one: other, other: one}
            if cut != {frozenset(swap.get(node, node) for node in pair) for pair in cut}:
                return True
            if any(isinstance(each, tuple) and (one in each) != (other in each) for each in sets):
                return True
        return False


class Dice(Random):
    """A source of reproducible choices."""

    def one_of[T](self, *options: T) -> T:
        return self.choice(options)

    def chance(self, probability: float) -> bool:
        return self.random() < probability

    def some[T](self, options: Sequence[T], count: int) -> tuple[T, ...]:
        return tuple(self.sample(options, min(count, len(options))))


QUESTIONS = (  # what is asked of whole behaviours, and what of their part after GST
    ("safety", ""),
    ("temporal", ""),
    ("", "temporal"),
    ("system", ""),
    ("safety", ""),
    ("temporal", ""),
    ("", "safety"),
    ("safety", "temporal"),
    ("one temporal", "temporal"),
)
FEATURES = {  # with their weights
    "faults": 6,
    "requests": 4,
    "partition": 4,
    "loss": 2,
    "beats": 2,
    "waiting": 2,
    "capacity": 2,
    "resets": 2,
    "anonymous": 1,
    "bound": 1,
    "budget": 1,
    "clocks": 1,
    "rounds": 1,
    "byzantine": 1,
}


def describe(seed: int) -> Description:
    """Draw a description. It has only a few features, so that it is small and each one matters."""
    drawn = _with_first_items(seed)
    return _with_second_items(Dice(f"{seed} second items"), drawn)


def _with_first_items(seed: int) -> Description:
    dice = Dice(seed)
    before, after = QUESTIONS[seed % len(QUESTIONS)]
    features = set(dice.choices([*FEATURES], [*FEATURES.values()], k=dice.one_of(1, 2, 2, 3)))
    features |= {"requests"} if after and dice.chance(0.5) else set()
    is_costly = after or before == "temporal" or features & {"rounds", "clocks", "byzantine"}
    nodes = node_ids(dice.one_of(2, 2, 2, 3) if is_costly else 3)
    groups = (nodes[:1], nodes[1:]) if before != "system" and dice.chance(0.7) else (nodes,)
    drawn = Description(
        is_system=before == "system",
        protocol=_protocol(dice, groups),
        groups=groups,
        bound_count=int("bound" in features),
        nodes_alike=len(groups[-1]) > 1 and dice.chance(0.8),
    )
    if drawn.is_system:
        return replace(drawn, properties=_system_properties(dice))
    drawn = _environment(dice, drawn, features, (before, after))
    if after:
        properties = _properties(dice, drawn, after, is_after_gst=True)
        gst = Synchrony(properties=properties, empty=dice.chance(0.2), elections=dice.chance(0.4))
        if drawn.beats and drawn.protocol.fair[0] is Fairness.STRONG:
            gst = replace(gst, elections=False)  # paxiom refuses such an election timer
        drawn = replace(drawn, gst=gst)
    if drawn.network.capacity or drawn.faults.byzantine or (drawn.gst and drawn.gst.empty):
        drawn = replace(drawn, protocol=drawn.protocol.quietly_started())
    return replace(drawn, properties=_properties(dice, drawn, before) if before else ())


def _with_second_items(dice: Dice, drawn: Description) -> Description:
    """Add an unlike item to lists that have one; :mod:`.second_items` explains why."""
    if drawn.bound_count and dice.chance(0.7):
        drawn = replace(drawn, bound_count=2)
    if drawn.beats and drawn.timer_budgets:
        name, limit = drawn.timer_budgets[-1]
        budgets = {"tick": limit + 1, "beat": limit + 1, name: limit}
        drawn = replace(drawn, timer_budgets=tuple(budgets.items()))
    if drawn.requests and dice.chance(0.5):
        drawn = replace(drawn, requests=_two_workloads(drawn))
    if dice.chance(0.3):
        drawn = replace(drawn, properties=_with_true_twin(drawn.properties))
    return drawn


def _two_workloads(drawn: Description) -> tuple[Requests, ...]:
    """Give the role that gets no requests, if there is one, a workload with another limit."""
    (first,) = drawn.requests
    asked = drawn.groups[ROLES.index(first.nodes)] if isinstance(first.nodes, str) else first.nodes
    for group in drawn.groups:
        if set(group).isdisjoint(asked):
            commands = first.commands if drawn.values_alike else NAMES[-1:]
            per_node = 2 if first.per_node == 1 else 1
            return first, Requests(nodes=group, commands=commands, per_node=per_node)
    return (first,)


def _with_true_twin(properties: tuple[Property, ...]) -> tuple[Property, ...]:
    """Put a true property of the same form before the invariant or action property, if any.

    If both could be false, two correct searches might end at different violations.
    """
    if not properties or properties[0].kind not in (Kind.ALWAYS, Kind.STEP):
        return properties
    return replace(properties[0], name="true", predicate=lambda *_: True), *properties


# --- nodes -------------------------------------------------------------------------------------


def _protocol(dice: Dice, groups: tuple[tuple[NodeId, ...], ...]) -> TableProtocol:
    """Draw a table for each role. The first node is singled out only if it has its own role."""
    peers = [Recipient.OTHERS, *[Recipient.FIRST] * (len(groups) - 1)]
    # Whom a role sends to: unprompted, and in response to a message.
    active, relay = (peers, [Recipient.SOURCE, *peers]), ([Recipient.SELF], peers)
    server = ([Recipient.SELF], [Recipient.SOURCE])
    shape = dice.one_of((active, active), (active, relay), (server, active), *[(server, relay)] * 2)
    tables: list[Table] = []
    starts: list[Reaction] = []
    for group, (unprompted, prompted) in zip(groups[::-1], shape[::-1], strict=False):
        send = EffectSpec(EffectKind.SEND, dice.choice(unprompted), dice.one_of(0, 1))
        sends = (send,) * dice.chance(0.9 if group == groups[-1] else 0.4)
        other = Reaction(phase=1) if dice.chance(0.1) else None
        tables[:0] = [_table(dice, prompted, unprompted)] * len(group)
        starts[:0] = [Reaction(effects=sends, other=other)] * len(group)
    return TableProtocol(
        nodes=sum(groups, ()),
        tables=tuple(tables),
        starts=tuple(starts),
        steps=1 + (len(tables) == 2 and dice.chance(0.3)),
        partial=False,
        tireless=dice.chance(0.8),
        fair=(dice.one_of(*Fairness, Fairness.WEAK, Fairness.WEAK), dice.one_of(*Fairness)),
    )


DENSITY = {  # the probability that a node reacts to an event, in each phase
    Event.HEAR_0: (0.8, 0.8, 0.8),
    Event.HEAR_1: (0.2, 0.9, 0.9),
    Event.TICK: (0.8, 0.15, 0.15),
    Event.POKE: (0.1, 0.05, 0.05),
    Event.ASK: (0.8, 0.8, 0.8),
}


def _table(dice: Dice, prompted: list[Recipient], unprompted: list[Recipient]) -> Table:
    table: dict[Any, Reaction] = {}
    for event, phase in product(Event, range(PHASES)):
        if dice.chance(DENSITY[event][phase]):
            is_prompted = event in (Event.HEAR_0, Event.HEAR_1)
            whom = dice.choice(prompted if is_prompted else unprompted)
            reaction = _reaction(dice, phase, whom, 0.8 if is_prompted else 0.4)
            table |= {(event, phase, is_known): reaction for is_known in (False, True)}
    return table


def _reaction(dice: Dice, phase: int, whom: Recipient, talkative: float) -> Reaction:
    send = EffectSpec(EffectKind.SEND, whom, dice.one_of(0, 1))
    save, decide = (replace(send, what=each) for each in (EffectKind.SAVE, EffectKind.DECIDE))
    return Reaction(
        phase=(phase + dice.one_of(0, 1, 1, 1, 2)) % PHASES,
        take=dice.chance(0.25),
        remember=dice.chance(0.05),
        effects=dice.one_of((), (), (), (save,), (decide,)) + (send,) * dice.chance(talkative),
        other=Reaction(phase=dice.randrange(PHASES)) if dice.chance(0.1) else None,
    )


# --- environments ------------------------------------------------------------------------------


def _environment(
    dice: Dice, drawn: Description, features: set[str], questions: tuple[str, str]
) -> Description:
    """Add those of the features that fit the others."""
    nodes, is_temporal, has_gst = drawn.protocol.nodes, "temporal" in questions[0], questions[1]
    roles = ROLES if len(drawn.groups) > 1 else ()
    places: list[Any] = [nodes[:1], nodes[-1:], *roles, *drawn.groups]
    network = _network(dice, nodes, features - {"resets"} if has_gst else features)
    limits: dict[str, Any] = {dice.choice(FAULT_KINDS): int("faults" in features)}
    if "rounds" in features:
        network, limits = Network(), {"crash_stops": int("faults" in features)}
    elif "byzantine" in features and not has_gst:
        network = Network(delivery=Delivery.DUPLICATING, partitioned=network.partitioned)
        limits["byzantine"] = 1
    commands, per_node = NAMES[: dice.one_of(1, 1, 2)], dice.one_of(1, 1, 1, 2, None)
    requests = Requests(nodes=dice.choice(places), commands=commands, per_node=per_node)
    # Heartbeats need a limit, and a temporal property rules out a timer budget.
    is_limited = network.capacity or network.delivery is Delivery.DUPLICATING
    beats = "beats" in features and "rounds" not in features and bool(is_limited or not is_temporal)
    budgets = [("tick", 1)] * ("budget" in features) + [("beat", 1)] * (beats and not is_limited)
    events = ["Requested"] * 6 * ("requests" in features) + ["Received"] * 4 + ["Decide"]
    return replace(
        drawn,
        network=network,
        faults=Faults(**limits, nodes=dice.one_of(None, dice.choice(places))),
        requests=(requests,) if "requests" in features else (),
        values_alike="requests" in features and commands == NAMES,
        watched=frozenset(dice.some(events, dice.chance(0.8))),
        beats=beats,
        timer_budgets=() if is_temporal else tuple(budgets),
        max_gap=dice.one_of(1, 2) if "rounds" in features else None,
        skew=1 if "clocks" in features else None,
        fair_restarts=dice.chance(0.5),
    )


def _network(dice: Dice, nodes: tuple[NodeId, ...], features: set[str]) -> Network:
    delivery = Delivery.FIFO if "resets" in features else dice.one_of(*Delivery, Delivery.FIFO)
    if features & {"waiting", "anonymous"}:
        delivery = dice.one_of(Delivery.ONCE, Delivery.DUPLICATING)
    lossy = "loss" in features
    has_connections = "resets" in features and delivery is Delivery.FIFO and not lossy
    return Network(
        delivery=delivery,
        lossy=lossy,
        drops=dice.one_of(None, 1) if lossy else None,
        resets=dice.one_of(0, 1, 1) if has_connections else None,
        capacity=dice.one_of(1, 2) if "capacity" in features else None,
        senders="anonymous" not in features,
        partitioned=dice.some([*combinations(nodes, 2)], "partition" in features),
        keeps_ignored="waiting" in features,
    )


# --- properties --------------------------------------------------------------------------------

Candidate = tuple[Subject, str, Any]  # a predicate, with its subject and its name
# These are the most sensitive to fairness: they ask whether a watched event has to occur.
PROGRESS = tuple(
    Property(f"eventually not: {name}", "", Kind.EVENTUALLY, Subject.HISTORY, negated(predicate))
    for limit in (1, 2, 3)
    for name, predicate in [*predicates.of_history(limit).items()][:1]
)


def _properties(
    dice: Dice, drawn: Description, question: str, *, is_after_gst: bool = False
) -> tuple[Property, ...]:
    """Draw many properties that one search decides, of which at most one can end it early."""
    states = [*_state_predicates(has_history=bool(drawn.watched))]
    if question == "one temporal":  # of many, one would be violated before GST is examined
        found = [dice.choice([*_temporal(dice, states, has_clocks=bool(drawn.skew))])]
    elif question == "temporal":
        found = [*_temporal(dice, states, has_clocks=bool(drawn.skew))]
        found += PROGRESS if drawn.watched else ()
    else:
        limit, phase = dice.randint(1, 3), dice.randrange(PHASES)
        steps = _candidates(Subject.NODE, predicates.of_node_steps(phase))[:2]
        if drawn.watched:
            steps += _candidates(Subject.HISTORY, predicates.of_history_steps(limit))[:2]
        if is_after_gst:
            steps += _candidates(Subject.NODES, predicates.of_cluster_steps(phase))
        kinds = [(Kind.ALWAYS, states), (Kind.STEP, steps)]
        if not (is_after_gst or drawn.max_gap):
            kinds.append((Kind.ALWAYS, messages := predicates.of_messages(limit, phase)))
            states = [*states, *messages]
        found = [*_safety(dice, states, kinds)]
    roles: dict[Subject, list[Role]] = {}
    if len(drawn.groups) > 1:
        roles = {Subject.NODE: [None, *ROLES], Subject.NODES: [None, *ROLES], Subject.PAIR: [ROLES]}
    return tuple(
        replace(
            each,
            name=f"{'after GST, ' * is_after_gst}{each.name}",
            role=dice.choice(roles.get(each.subject, [None])),
        )
        for each in found
    )


def _system_properties(dice: Dice) -> tuple[Property, ...]:
    """Draw properties of the phases of all processes, which is what a system shows."""
    states = [
        (Subject.NODE, name, predicate)
        for subject, name, predicate in _state_predicates(has_history=False)
        if subject is Subject.NODES
    ]
    if dice.chance(0.5):
        return tuple(_temporal(dice, states))
    steps = [(Subject.NODE, "no fall by 2", lambda before, after: sum(before) - sum(after) < 2)]
    return tuple(_safety(dice, states, [(Kind.ALWAYS, states), (Kind.STEP, steps)]))


def _state_predicates(*, has_history: bool) -> Iterator[Candidate]:
    for pair in product(range(PHASES), repeat=2):
        yield Subject.PAIR, f"not in phases {pair}", lambda *nodes, pair=pair: nodes != pair
    for phase in range(PHASES):
        yield Subject.NODE, f"not in phase {phase}", lambda node, p=phase: phase_of(node) != p
        for limit in (1, 2, 3):
            yield from _candidates(Subject.NODES, predicates.of_nodes(limit, phase))[:2]
            if has_history:
                yield from _candidates(Subject.ALL, predicates.of_all(limit, phase))
        if has_history:
            found = predicates.of_node_and_history(1, phase)
            yield from _candidates(Subject.NODE_AND_HISTORY, found)
    if has_history:
        yield from _candidates(Subject.HISTORY, predicates.of_history(2))


def _candidates(subject: Subject, found: dict[str, Any]) -> list[Candidate]:
    return [(subject, name, predicate) for name, predicate in found.items()]


def _safety(
    dice: Dice, states: list[Candidate], kinds: list[tuple[Kind, list[Candidate]]]
) -> Iterator[Property]:
    """Yield goals, which do not end a search, and mostly one invariant or action property."""
    if dice.chance(0.75):
        kind, candidates = dice.choice(kinds)
        subject, name, predicate = dice.choice(candidates)
        yield Property(name, "", kind, subject, predicate)
    pairs, others = states[: PHASES**2], states[PHASES**2 :]  # pairs tell runs apart best
    for number, (subject, name, predicate) in enumerate((*pairs, *dice.some(others, 9))):
        yield Property(f"{number}. not: {name}", "", Kind.REACHABLE, subject, negated(predicate))


def _temporal(
    dice: Dice, states: list[Candidate], *, has_clocks: bool = False
) -> Iterator[Property]:
    kinds = [kind for kind in Kind if kind.is_temporal]
    if has_clocks:  # no state is terminal, so the model would refuse such a property
        kinds[kinds.index(Kind.AT_TERMINAL_STATES)] = Kind.STAYS_REACHABLE
    for number, kind in enumerate(kinds * 2):
        subject, name, predicate = dice.choice(states)
        if dice.chance(0.5):
            name, predicate = f"not: {name}", negated(predicate)
        premise = dice.choice([each for other, _, each in states if other is subject])
        after = premise if kind is Kind.LEADS_TO else None
        yield Property(f"{number}. {kind.value}: {name}", "", kind, subject, predicate, after=after)
