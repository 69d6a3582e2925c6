"""Seeded random models with properties of progress, with and without GST.

The protocol is a table over a few phases and kinds of message. It names no node, so it is symmetric
unless the model singles one out after GST. A node often ignores a message in its later phases, so
that some messages are dead. Each model has one claim, so that two searches must agree on it.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from random import Random
from typing import NamedTuple

from frozendict import frozendict

from paxiom import (
    Bound,
    Decide,
    Delivery,
    Fairness,
    Faults,
    Model,
    Monitor,
    Network,
    NodeId,
    Persist,
    Protocol,
    Requests,
    Round,
    Step,
    Subject,
    UnboundedRounds,
    after_gst,
    broadcast,
    node_ids,
)
from paxiom.model_check.model.events import Emitted
from paxiom.spec.property import Kind, Property

PHASES = range(4)
KINDS = range(3)
TIMERS = "elect", "beat"
TEMPORAL = [kind for kind in Kind if kind.is_temporal]


@dataclass(frozen=True)
class Node:
    """A node in one of a few phases."""

    me: NodeId
    phase: int = 0
    term: Round = 0
    peer: NodeId | None = None


@dataclass(frozen=True)
class Note:
    """A message."""

    kind: int
    term: Round


class Rule(NamedTuple):
    """One alternative of a handler. ``to`` is "all", "source", "peer" or nobody."""

    phase: int
    to: str = ""
    kind: int = 0
    raises_term: bool = False
    notes_peer: bool = False
    decides: bool = False


@dataclass(frozen=True)
class Table(Protocol[Node, Note]):
    """Follows its rules, and adopts a later term."""

    nodes: tuple[NodeId, ...]
    rules: Mapping[tuple[int, object], tuple[Rule, ...]]  # by phase, and timer or kind of message
    strengths: tuple[Fairness, Fairness]
    heartbeat: tuple[int, int] | None = None  # the phase and the kind of message
    passive: NodeId | None = None  # a node that has no timer

    def start(self, node):
        return Step(Node(node))

    def recover(self, node, record):
        return Step(replace(record, phase=record.phase // 2) if record else Node(node))

    def timers(self, state):
        return [t for t in TIMERS if (state.phase, t) in self.rules and state.me != self.passive]

    def fairness(self, timer):
        return self.strengths[TIMERS.index(timer)]

    def fire(self, state, timer):
        return self.react(state, timer, None)

    def request(self, state, command):
        return self.react(state, command, None)

    def receive(self, state, source, message):
        if message.term < state.term:
            return None
        step = self.react(replace(state, term=message.term), message.kind, source)
        return step or (
            self.stepped(state, replace(state, term=message.term), [])
            if message.term > state.term
            else None
        )

    def react(self, state, event, source):
        rules = self.rules.get((state.phase, event), ())
        steps = dict.fromkeys(self.applied(rule, state, source) for rule in rules)
        return list(steps) or None

    def applied(self, rule, state, source):
        term = state.term + 1 if rule.raises_term else state.term
        after = Node(state.me, rule.phase, term, source if rule.notes_peer else state.peer)
        receiver = {"source": source, "peer": state.peer}.get(rule.to)
        receivers = self.others(state.me) if rule.to == "all" else [receiver] if receiver else []
        effects = [
            *[Decide(rule.phase)] * rule.decides,
            *broadcast(receivers, Note(rule.kind, term)),
        ]
        return self.stepped(state, after, effects)

    def stepped(self, before, after, effects):
        is_saved = after.term or after.phase > before.phase
        return Step(after, (*[Persist(replace(after, peer=None))] * bool(is_saved), *effects))

    def resets(self, state, source, message):
        return (state.phase, message.kind) == self.heartbeat


@dataclass(frozen=True)
class Decisions(Monitor):
    """Records the set of decisions."""

    def initial(self):
        return frozenset()

    def watches(self, event):
        return isinstance(event, Emitted) and isinstance(event.effect, Decide)

    def record(self, history, event):
        return history | {event.effect.value}


def draw_rule(random, phase, event, *, has_rounds, is_finite):
    """Draw a rule. If it ``is_finite``, it sends only when it advances, or a later kind."""
    is_timer = isinstance(event, str)
    after = random.choice([phase, phase, min(phase + 1, PHASES[-1]), min(phase + 2, PHASES[-1])])
    if random.random() < 0.15:
        after = random.choice(PHASES)
    to = random.choice(
        ["all", "all", "peer", ""] if is_timer else ["source", "source", "all", "", ""]
    )
    kinds = [
        kind
        for kind in KINDS
        if is_timer or kind > event or (to == "source" and random.random() < 0.1)
    ]
    if not kinds or (is_finite and is_timer and after <= phase and random.random() < 0.7):
        to = ""
    return Rule(
        after,
        to,
        random.choice(kinds or KINDS),
        raises_term=has_rounds and event == "elect" and random.random() < 0.7,
        notes_peer=not is_timer and random.random() < 0.15,
        decides=random.random() < 0.1,
    )


def draw_table(random, nodes, **traits):
    rules = {}
    for phase in PHASES:
        for event in (*TIMERS, "put", *KINDS):
            chance = (0.8 if phase == 0 else 0.35) if event in TIMERS else 0.75 - 0.15 * phase
            if random.random() < chance:
                count = random.choice([1, 1, 1, 2])
                rules[phase, event] = tuple(
                    draw_rule(random, phase, event, **traits) for _ in range(count)
                )
    rules.setdefault((0, "elect"), (Rule(1, "all", 0),))
    strengths = random.choices(
        list(Fairness), [4 if f is Fairness.WEAK else 1 for f in Fairness], k=2
    )
    return Table(nodes, frozendict(rules), tuple(strengths))


def phase_of(node):
    return node.phase


def is_late(node):
    return node.phase > 1


def draw_predicate(random, subject, *, singled_out):
    """Draw a predicate on observed phases, which is true more often than not."""
    good = frozenset(value for value in PHASES if random.random() < 0.7)
    least = random.choice([1, 2])
    if subject is Subject.NODE:
        return lambda node: node in good
    if subject is Subject.PAIR:
        return lambda one, other: one in good or other in good
    if subject is Subject.NODE_AND_HISTORY:
        return lambda node, history: node in good or bool(history)
    if singled_out:
        return lambda nodes: nodes[singled_out] is None or nodes[singled_out] in good
    return lambda nodes: sum(node is None or node in good for node in nodes) >= least


def draw_claim(random, kinds, *, singled_out=None, has_history=False):
    kind = random.choice(kinds)
    if kind is Kind.STEP:
        forbidden = random.choice(PHASES), random.choice(PHASES)
        return Property("claim", "", kind, Subject.NODE, lambda old, new: (old, new) != forbidden)
    subjects = [
        Subject.NODE,
        Subject.NODES,
        Subject.PAIR,
        *[Subject.NODE_AND_HISTORY] * has_history,
    ]
    subject = Subject.NODES if singled_out else random.choice(subjects)
    predicate, trigger = (draw_predicate(random, subject, singled_out=singled_out) for _ in "ab")
    after = trigger if kind is Kind.LEADS_TO else None
    return Property("claim", "", kind, subject, predicate, after=after)


def draw_network(random):
    delivery = random.choices(list(Delivery), [6 if d is Delivery.ONCE else 2 for d in Delivery])[0]
    return Network(
        delivery=delivery,
        lossy=random.random() < 0.15,
        keeps_ignored=delivery is not Delivery.FIFO and random.random() < 0.15,
    )


def draw_model(random, table, **fields):
    requests = Requests(nodes=table.nodes, commands=("put",), per_node=1)
    return Model(
        protocol=table,
        faults=random.choice([Faults(), Faults(crashes=1), Faults(crash_stops=1)]),
        requests=requests if len(table.nodes) == 2 and random.random() < 0.3 else None,
        observe=random.choice([phase_of, phase_of, is_late]),
        **{"properties": (), "symmetry": (table.nodes,)} | fields,
    )


def without_gst(seed):
    """Return a model with one temporal property."""
    random = Random(seed)  # noqa: S311 - reproducible
    nodes = node_ids(random.choice([2, 2, 3]))
    table = draw_table(random, nodes, has_rounds=False, is_finite=True)
    bounds = (Bound("phase < 3", lambda node: node.phase < 3),) if random.random() < 0.15 else ()
    return draw_model(
        random,
        table,
        properties=(draw_claim(random, TEMPORAL),),
        network=draw_network(random),
        fair_restarts=random.random() < 0.7,
        bounds=bounds,
    )


def with_gst(seed):
    """Return a model with one claim after GST."""
    random = Random(seed)  # noqa: S311 - reproducible
    nodes = node_ids(random.choice([2, 2, 3]))
    has_rounds = random.random() < 0.3
    table = draw_table(random, nodes, has_rounds=has_rounds, is_finite=False)
    network = draw_network(random)
    if has_rounds:
        network = replace(network, keeps_ignored=False)
    has_history = random.random() < 0.2
    limit = random.choice([1, 2, 3, 3])
    before = draw_model(
        random,
        table,
        network=network,
        timer_budgets={"elect": 1, "beat": random.choice([0, 1]) if len(nodes) == 2 else 0},
        bounds=(Bound("small", lambda node: node.phase <= limit and node.term <= 2),),
        **{"monitor": Decisions()} if has_history else {},
    )
    oddity = random.choice(["", "", "", "property", "partition", "protocol"])
    singled_out = random.choice(nodes)
    changes = _changes_at_gst(random, before, oddity, singled_out)
    if has_rounds:
        changes["rounds"] = UnboundedRounds(
            current=lambda node: node.term,
            max_gap=random.choice([2, 3]),
            backoff=random.random() < 0.3,
        )
    claim = draw_claim(
        random,
        [*TEMPORAL, Kind.EVENTUALLY_ALWAYS, Kind.ALWAYS, Kind.STEP, Kind.REACHABLE],
        singled_out=singled_out if oddity == "property" else None,
        has_history=has_history,
    )
    return after_gst(before, claim, empty_at_gst=random.random() < 0.45, backlog=1, **changes)


def _changes_at_gst(random, before, oddity, singled_out):
    table = before.protocol
    changes = {}
    network = Network(
        delivery=Delivery.FIFO if before.network.delivery is Delivery.FIFO else Delivery.ONCE,
        keeps_ignored=before.network.keeps_ignored,
    )
    if oddity == "partition":
        network = replace(network, partitioned=((singled_out, table.others(singled_out)[0]),))
    elif oddity == "protocol":
        changes["protocol"] = replace(table, passive=singled_out)
    if random.random() < 0.08:
        network = replace(network, capacity=random.choice([2, 3]))
    if random.random() < 0.08:
        changes["bounds"] = (Bound("phase < 3", lambda node: node.phase < 3),)
    if random.random() < 0.1:
        changes["faults"] = before.faults
    if before.network.lossy and random.random() < 0.3:
        network = replace(network, lossy=True)
    if random.random() < 0.5:
        changes["election_timers"] = ("elect",)
        changes["heartbeats"] = ()
        if not network.lossy and table.strengths[0] is not Fairness.STRONG:
            heartbeat = random.choice(PHASES), random.choice(KINDS)
            changes["heartbeats"] = replace(table, heartbeat=heartbeat).resets
    return changes | {"network": network}
