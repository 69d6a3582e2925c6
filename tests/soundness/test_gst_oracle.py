"""After HOLDS, a safety property is true on both sides of GST, or the report says that it ends.

The oracle enumerates a random model that has no properties, and keeps its history throughout. It
shares the steps and the renumbering of rounds with the checker, but works out the arguments of each
predicate itself. A drawn property allows exactly the arguments that occur, or all but one of them.
So a search fails the test if it misses that one, or if it passes any that cannot occur.
"""

from collections import Counter
from collections.abc import Hashable, Iterable, Iterator
from dataclasses import dataclass, replace
from itertools import permutations
from random import Random
from typing import Any, NamedTuple

from paxiom import (
    Delivery,
    Envelope,
    Faults,
    Model,
    Monitor,
    Network,
    NodeId,
    Protocol,
    Report,
    Roles,
    Round,
    Send,
    Step,
    Subject,
    UnboundedRounds,
    after_gst,
    check,
    replay,
    simulate,
)
from paxiom.model_check.explore.reduction.unbounded_rounds import States
from paxiom.model_check.model.environment import Status
from paxiom.model_check.model.events import MonitorEvent, Received
from paxiom.model_check.semantics import global_state, gst, timing
from paxiom.model_check.semantics.states import GlobalState
from paxiom.spec.property import Kind, Property
from support.helpers.findings import verdict_apart_from_findings
from support.helpers.sample_sizes import seeds_by_tier
from support.models.from_functions import N1, N2, N3

FORMS = (
    *((Kind.ALWAYS, subject) for subject in Subject),
    (Kind.STEP, Subject.NODE),
    (Kind.STEP, Subject.HISTORY),
)
ROLE_OF = {N1: "leader", N2: "follower", N3: "follower"}
LATER = "given to after_gst"


@dataclass(frozen=True)
class Node:
    """The state of a node of either role."""

    name: NodeId
    count: int = 0
    term: Round = 0


@dataclass(frozen=True)
class Beat:
    """The message of n1."""

    count: int
    term: Round


@dataclass(frozen=True)
class Answer:
    """The message of n2."""

    count: int


@dataclass(frozen=True)
class Beats(Protocol[Node, Beat | Answer]):
    """n1 sends beats forever, and n2 may answer. Each step changes the count of its node."""

    nodes: tuple[NodeId, ...]
    followers: tuple[NodeId, ...]
    next_count: tuple[int, ...]
    answers_at: int
    has_terms: bool

    def start(self, node: NodeId) -> Step[Node]:
        return Step(Node(node))

    def recover(self, node: NodeId, record: None) -> Step[Node]:
        return Step(Node(node))

    def timers(self, state: Node) -> tuple[str, ...]:
        return ("beat",) if state.name == N1 else ()

    def fire(self, state: Node, timer: Hashable) -> Step[Node]:
        term = state.term + 1 if self.has_terms else state.term
        beats = tuple(Send(each, Beat(state.count, term)) for each in self.followers)
        return Step(Node(N1, self.next_count[state.count], term), beats)

    def receive(self, state: Node, source: NodeId, message: Beat | Answer) -> Step[Node]:
        term = message.term if isinstance(message, Beat) else state.term
        after = Node(state.name, self.next_count[state.count], max(state.term, term))
        if state.name == N2 and state.count == self.answers_at:
            return Step(after, (Send(N1, Answer(state.count)),))
        return Step(after)


@dataclass(frozen=True)
class LastReceived(Monitor):
    """Keeps the count in the last message that ``node`` has received."""

    node: NodeId

    def initial(self) -> int:
        return 0

    def watches(self, event: MonitorEvent) -> bool:
        return isinstance(event, Received) and event.node == self.node

    def record(self, history: int, event: Any) -> int:
        return int(event.message.count)


def count_of(node: Node) -> int:
    return node.count


def half_count(node: Node) -> int:
    """Hide some steps, so that ample sets have something to leave out."""
    return node.count // 2


def parity(node: Node) -> int:
    return node.count % 2


def counts_in(value: Any) -> Hashable:
    """Reduce the arguments of a predicate to counts, since no property may read a term's number."""
    if isinstance(value, Node | Beat | Answer):
        return value.count
    if not isinstance(value, tuple):
        return None if value is None else int(value)
    if value and isinstance(value[0], Envelope):
        return tuple(sorted((each.to, each.message.count) for each in value))
    return tuple(map(counts_in, value))


def draw_setting(random: Random) -> tuple[Model, dict[str, Any]]:
    """Return a model without properties, and keywords for ``after_gst``."""
    followers = random.choice([(N2,), (N2, N3)])
    has_terms = random.random() < 0.25
    next_count = random.choice([(1, 2, 0), (1, 2, 1), (1, 2, 3, 2)])
    beats = Beats((N1, *followers), followers, next_count, random.randrange(4), has_terms)
    protocol: Protocol[Any, Any] = beats
    observers: list[Any] = [count_of, half_count, parity]
    if random.random() < 0.5:
        protocol = Roles(
            leader=replace(beats, nodes=(N1,)), follower=replace(beats, nodes=followers)
        )
        observers += [
            {"leader": parity},
            {"follower": half_count},
            {"leader": half_count, "follower": parity},
        ]

    changes: dict[str, Any] = {"empty_at_gst": random.random() < 0.3}
    faults = [Faults(), Faults(), Faults(crash_stops=1)]
    networks = [Network(), Network(partitioned=((N1, N2),))]
    if has_terms:
        changes["rounds"] = UnboundedRounds(current=lambda node: node.term, max_gap=3)
        watched = N1  # a monitor may not watch terms, and the answers have none
    else:
        watched = random.choice(followers)
        faults.append(Faults(crashes=1, nodes=(N1,)))
        networks += [Network(lossy=True), Network(delivery=Delivery.FIFO)]
    model = Model(
        protocol=protocol,
        properties=(),
        network=random.choice(networks),
        faults=random.choice(faults),
        monitor=LastReceived(watched),
        timer_budgets={"beat": 1 if N3 in followers else random.choice([1, 2])},
    )
    if random.random() < 0.5:
        model = replace(model, observe=random.choice(observers))
    if random.random() < 0.3:
        changes["observe"] = random.choice(observers)
    if random.random() < 0.4:
        changes["monitor"] = model.monitor
    if not has_terms and random.random() < 0.2:
        cut = (N1, followers[-1])
        changes["network"] = Network(delivery=model.network.delivery, partitioned=(cut,))
    return model, changes


class Phase(NamedTuple):
    """The states and steps on one side of GST."""

    states: set[GlobalState]
    steps: list[tuple[GlobalState, NodeId, GlobalState]]


def enumerate_phase(model: Model, starts: Iterable[GlobalState]) -> Phase:
    space = States(model)
    phase = Phase(set(), [])
    pending = list(map(space.begin, starts))
    while pending:
        state = pending.pop()
        if state in phase.states:
            continue
        phase.states.add(state)
        for step in space.successors(state):
            if step.target is not None:
                phase.steps.append((state, step.node, step.target))
                pending.append(space.checked_representative(step.target))
    return phase


def both_phases(model: Model, changes: dict[str, Any]) -> tuple[Phase, Phase]:
    with_history: dict[str, Any] = changes | {"monitor": model.monitor}
    whole = after_gst(model, **with_history)
    assert whole.after_gst
    before = enumerate_phase(whole, global_state.initial_states(whole))
    starts = [
        gst.state_at_gst(whole, state) for state in before.states if gst.allows_gst(whole, state)
    ]
    return before, enumerate_phase(whole.after_gst, starts)


def observed(model: Model, role: str | None, state: GlobalState) -> dict[NodeId, Any]:
    """Observe the nodes as before GST: the properties were written for that ``observe``."""
    nodes = {}
    for node, local in zip(model.nodes, state.locals, strict=True):
        observe: Any = model.observe
        if not callable(observe):
            observe = observe.get(ROLE_OF[node], count_of)
        if role in (None, ROLE_OF[node]):
            nodes[node] = observe(local.state) if local.status is Status.UP else None
    return nodes


def state_arguments(
    model: Model, subject: Subject, role: str | None, phase: Phase
) -> Iterator[tuple[Any, ...]]:
    for state in phase.states:
        nodes = observed(model, role, state)
        up = {name: node for name, node in nodes.items() if node is not None}
        in_flight = timing.released_messages(model, state)
        match subject:
            case Subject.HISTORY:
                yield (state.history,)
            case Subject.NODE:
                yield from ((node,) for node in up.values())
            case Subject.PAIR:
                yield from permutations(up.values(), 2)
            case Subject.NODE_AND_HISTORY:
                yield from ((node, state.history) for node in up.values())
            case Subject.NODES:
                yield (tuple(nodes.values()),)
            case Subject.ALL:
                yield tuple(nodes.values()), state.history
            case Subject.NETWORK:
                yield tuple(nodes.values()), in_flight
            case Subject.MESSAGE:
                for each in in_flight:
                    if each.source in up and each.to in up:
                        yield up[each.source], up[each.to], each.message


def step_arguments(
    model: Model, subject: Subject, role: str | None, phase: Phase
) -> Iterator[tuple[Any, ...]]:
    for source, node, target in phase.steps:
        if subject is Subject.HISTORY:
            yield source.history, target.history
        elif role in (None, ROLE_OF[node]):
            yield observed(model, role, source)[node], observed(model, role, target)[node]


class Drawn(NamedTuple):
    """A property, and the oracle's verdicts on it."""

    prop: Property
    holds_before: bool
    holds: bool


def draw_property(random: Random, name: str, model: Model, phases: tuple[Phase, Phase]) -> Drawn:
    kind, subject = random.choice(FORMS)
    role = None
    if model.roles and subject is Subject.PAIR and N3 in model.nodes:
        role = random.choice([None, "follower"])
    elif model.roles and subject in (
        Subject.NODE,
        Subject.NODE_AND_HISTORY,
        Subject.NODES,
        Subject.ALL,
    ):
        role = random.choice([None, "leader", "follower"])
    arguments = step_arguments if kind is Kind.STEP else state_arguments
    before, after = (set(map(counts_in, arguments(model, subject, role, each))) for each in phases)

    (candidates,) = random.choices([set(), after - before, before], weights=[10, 9, 1])
    allowed = frozenset(before | after)
    if candidates:
        allowed -= {random.choice(sorted(candidates, key=repr))}
    prop = Property(name, "", kind, subject, lambda *given: counts_in(given) in allowed, role=role)
    return Drawn(prop, holds_before=before <= allowed, holds=before | after <= allowed)


def draw_check(random: Random) -> tuple[Model, dict[str, Any], dict[str, Drawn]]:
    """Return a model with GST, keywords that select properties, and the drawn ones among those."""
    model, changes = draw_setting(random)
    phases = both_phases(model, changes)
    names = ["first", "second", "third"][: random.randint(1, 3)]
    drawn = {name: draw_property(random, name, model, phases) for name in names}
    model = replace(model, properties=tuple(each.prop for each in drawn.values()))

    # This property is true. What it reads decides what the search after GST would keep anyway.
    kind = random.choice([Kind.ALWAYS, Kind.EVENTUALLY])
    subject = random.choice([Subject.NODES, Subject.NODES, Subject.HISTORY])
    role = "leader" if model.roles and subject is Subject.NODES else None
    later = Property(LATER, "", kind, subject, lambda _: True, role=role)

    selection: dict[str, Any] = {}
    if random.random() < 0.4:
        keyword = random.choice(["properties", "without"])
        selection[keyword] = random.sample([*names, LATER], random.randint(1, len(names)))
    chosen = set(selection.get("properties", names)) - set(selection.get("without", ()))
    drawn = {name: each for name, each in drawn.items() if name in chosen}

    given = [later]
    if not selection and random.random() < 0.3:
        other_kind = Kind.EVENTUALLY if kind is Kind.ALWAYS else Kind.ALWAYS
        given.append(Property(f"also {LATER}", "", other_kind, Subject.NODE, lambda _: True))
    return after_gst(model, *given, **changes), selection, drawn


def ending_at_gst(report: Report) -> set[str]:
    return {each.text for each in report.conditions if each.label == "ends at GST"}


def compare(seed: int) -> Counter[str]:
    """Compare the searches of one model with the oracle, and count what that has exercised."""
    model, selection, drawn = draw_check(Random(seed))  # noqa: S311 - no secret
    default = check(model, **selection)
    reference = check(model, reference=True, reduce=False, **selection)
    walks = simulate(model, walks=3, depth=20, seed=seed, **selection)

    for report in (default, reference, walks):
        if report.violated:
            assert not drawn[report.violated].holds, f"seed {seed}: a false alarm"
            assert report.trace
            alone = model.without({each.name for each in model.properties} - {report.violated})
            assert replay(alone, report.trace).violated == report.violated, f"seed {seed}"
    assert default.verdict is reference.verdict, f"seed {seed}"
    if reference.violated:
        phase = "after" if drawn[reference.violated].holds_before else "before"
        return Counter([f"violated {phase} GST"])

    for report in (default, reference):
        assert verdict_apart_from_findings(report).name == "HOLDS", f"seed {seed}"
    ending = ending_at_gst(reference)
    assert ending == ending_at_gst(default) == ending_at_gst(walks), f"seed {seed}"
    assert ending <= drawn.keys(), f"seed {seed}"
    for name, each in drawn.items():
        assert each.holds_before, f"seed {seed}: {name} is false before GST"
        assert each.holds or name in ending, f"seed {seed}: {name} is false after GST"
    return Counter(continued=len(drawn) - len(ending), ended=len(ending))


@seeds_by_tier(thorough=24, slow=276)
def test_a_safety_property_is_checked_after_gst_or_named(seeds: range) -> None:
    seen = sum(map(compare, seeds), Counter[str]())

    # A checker that named every property, and continued none, would have passed so far.
    assert seen["violated after GST"] >= len(seeds) / 6
    assert seen["continued"] >= len(seeds) / 10
    assert seen["ended"] >= len(seeds) / 6
