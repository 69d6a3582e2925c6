"""A feature that has nothing to do with a bug never hides it: the bug is found, or paxiom refuses.

One design has one bug, which violates a property of each kind. The design is written twice, as
nodes and as shared variables, and each feature is added to it in turn.
"""

from collections.abc import Callable, Hashable, Iterator
from dataclasses import dataclass, replace
from itertools import cycle, product
from typing import Any

import pytest
from frozendict import frozendict

from paxiom import (
    Bound,
    Delivery,
    Fairness,
    Faults,
    Model,
    ModelError,
    Network,
    NodeId,
    Persist,
    Protocol,
    Requests,
    Send,
    Step,
    Subject,
    TransitionSystem,
    Value,
    Verdict,
    action,
    after_gst,
    always,
    always_eventually,
    at_terminal_states,
    check,
    eventually,
    eventually_always,
    leads_to,
    node_ids,
    reachable,
    stays_reachable,
    step,
    values,
)
from paxiom.spec.property import Kind, Property

NODES = node_ids(2)
PROCESSES = values(2)


@dataclass(frozen=True)
class Node:
    """The state of a node."""

    me: NodeId
    phase: str = "idle"  # then waiting, and at last done or stuck


@dataclass(frozen=True)
class Handshake(Protocol[Node, str]):
    """The bug: a node that is waiting itself refuses, and a refused node never asks again."""

    nodes: tuple[NodeId, ...] = NODES

    def start(self, node: NodeId) -> Step[Node]:
        return Step(Node(node))

    def recover(self, node: NodeId, record: Node | None) -> Step[Node]:
        return Step(record or Node(node))

    def timers(self, state: Node) -> tuple[str, ...]:
        return ("ask",) if state.phase == "idle" else ()

    def fire(self, state: Node, timer: str) -> Step[Node]:
        waiting = replace(state, phase="waiting")
        return Step(waiting, [Persist(waiting), *(Send(to, "ask") for to in self.others(state.me))])

    def receive(self, state: Node, source: NodeId, message: str) -> Step[Node] | None:
        if message == "ask":
            return Step(state, [Send(source, "no" if state.phase == "waiting" else "yes")])
        if state.phase != "waiting":
            return None
        after = replace(state, phase="done" if message == "yes" else "stuck")
        return Step(after, [Persist(after)])


class IdleClock(Handshake):
    """Has a clock that it never reads."""

    def tick(self, state: Node) -> Step[Node]:
        return Step(state)


class IdleTimer(Handshake):
    """Has a timer that does nothing."""

    def timers(self, state: Node) -> tuple[str, ...]:
        return (*super().timers(state), "idle")

    def fire(self, state: Node, timer: str) -> Step[Node]:
        return Step(state) if timer == "idle" else super().fire(state, timer)


class IdleRequest(Handshake):
    """Accepts requests, and does nothing with them."""

    def request(self, state: Node, command: Hashable) -> Step[Node]:
        return Step(state)


@dataclass(frozen=True)
class Shared:
    """The phase of each process, and a variable that the handshake never reads."""

    phases: frozendict[Value, str] = frozendict.fromkeys(PROCESSES, "idle")  # noqa: RUF009 - frozen
    noise: int = 0


class SharedHandshake(TransitionSystem[Shared]):
    """The same bug, in which a process reads the phase of the other."""

    def initial(self) -> Iterator[Shared]:
        yield Shared()

    @action(process=PROCESSES)
    def ask(self, state: Shared, process: Value) -> Iterator[Shared]:
        if state.phases[process] == "idle":
            yield replace(state, phases=state.phases.set(process, "waiting"))

    @action(process=PROCESSES)
    def learn(self, state: Shared, process: Value) -> Iterator[Shared]:
        if state.phases[process] == "waiting":
            is_refused = set(state.phases.values()) == {"waiting"}
            yield replace(
                state, phases=state.phases.set(process, "stuck" if is_refused else "done")
            )


class SeveralStarts(SharedHandshake):
    """Starts with either noise."""

    def initial(self) -> Iterator[Shared]:
        yield from (Shared(noise=noise) for noise in (0, 1))


def with_noise(change: Callable[[int], int], fairness: Fairness) -> SharedHandshake:
    class Noisy(SharedHandshake):
        @action(fairness=fairness)
        def stir(self, state: Shared) -> Iterator[Shared]:
            yield replace(state, noise=change(state.noise))

    return Noisy()


def properties_of(subject: Any, phases: Callable[[Any], set[str]]) -> dict[str, Property | None]:
    """Return a property of each kind, which the bug violates. None stands for --deadlock."""

    def is_done(state: Any) -> bool:
        return phases(state) <= {"done"}

    def is_waiting(state: Any) -> bool:
        return "waiting" in phases(state)

    return {
        "always": always(subject)(lambda state: "stuck" not in phases(state)),
        "step": step(subject)(lambda _, after: "stuck" not in phases(after)),
        "reachable": reachable(subject)(lambda state: "asking again" in phases(state)),
        "eventually": eventually(subject)(is_done),
        "always_eventually": always_eventually(subject)(is_done),
        "eventually_always": eventually_always(subject)(is_done),
        "leads_to": leads_to(subject, after=is_waiting)(is_done),
        "stays_reachable": stays_reachable(subject)(is_done),
        "at_terminal_states": at_terminal_states(subject)(is_done),
        "deadlock": None,
    }


OF_NODES = properties_of(Subject.NODE, lambda node: {node.phase} if node else set())
OF_NODES["pair"] = always(Subject.PAIR)(lambda a, b: {a.phase, b.phase} != {"stuck"})
OF_VARIABLES = properties_of(None, lambda state: set(state.phases.values()))

FEATURES_OF_NODES: dict[str, dict[str, Any]] = {
    "nothing": {},
    "clocks": {"protocol": IdleClock(), "skew": 1},
    "an idle timer": {"protocol": IdleTimer()},
    "a timer budget": {"protocol": IdleTimer(), "timer_budgets": {"idle": 1}},
    "a request": {"protocol": IdleRequest(), "requests": Requests(nodes=NODES, commands=("a",))},
    "endless requests": {
        "protocol": IdleRequest(),
        "requests": Requests(nodes=NODES, commands=("a",), per_node=None),
    },
    "a crash": {"faults": Faults(crashes=1)},
    "two crashes": {"faults": Faults(crashes=2)},
    "fair restarts": {"faults": Faults(crashes=2), "fair_restarts": True},
    "unlimited crashes": {"faults": Faults(crashes="unlimited")},
    "crash-stops": {"faults": Faults(crash_stops=2)},
    "disk losses": {"faults": Faults(disk_losses=2)},
    "duplicates": {"network": Network(delivery=Delivery.DUPLICATING)},
    "loss": {"network": Network(lossy=True)},
    "duplicates and loss": {"network": Network(delivery=Delivery.DUPLICATING, lossy=True)},
    "fifo": {"network": Network(delivery=Delivery.FIFO)},
    "resets": {"network": Network(delivery=Delivery.FIFO, resets=1)},
    "a capacity": {"network": Network(capacity=4)},
    "ignored messages wait": {"network": Network(keeps_ignored=True)},
    "symmetry": {"symmetry": (NODES,)},
    "a bound": {"bounds": (Bound("is named", lambda node: node.me in NODES),)},
}
FEATURES_OF_VARIABLES: dict[str, dict[str, Any]] = {
    "nothing": {},
    "several initial states": {"protocol": SeveralStarts()},
    "an idle action": {"protocol": with_noise(lambda noise: noise, Fairness.WEAK)},
    "an idle action without fairness": {"protocol": with_noise(lambda noise: noise, Fairness.NONE)},
    "a strongly fair action": {"protocol": with_noise(lambda _: 1, Fairness.STRONG)},
    "an action without fairness": {"protocol": with_noise(lambda _: 1, Fairness.NONE)},
    "a bound": {"bounds": (Bound("is quiet", lambda state: state.noise == 0),)},
    "symmetry": {"symmetry": (PROCESSES,)},
    "observe": {"observe": lambda state: replace(state, noise=0)},
    "an expected action": {"expected_actions": ("ask",)},
}
BASES: dict[str, tuple[Any, dict[str, Property | None], dict[str, dict[str, Any]]]] = {
    "nodes": (Handshake(), OF_NODES, FEATURES_OF_NODES),
    "nodes after GST": (Handshake(), OF_NODES, FEATURES_OF_NODES),
    "shared variables": (SharedHandshake(), OF_VARIABLES, FEATURES_OF_VARIABLES),
}


def is_unsupported(base: str, kind: str, feature: str) -> bool:
    """Whether the documentation says that paxiom refuses a combination."""
    is_temporal = kind not in ("always", "step", "reachable", "pair")
    has_gst = base == "nodes after GST"
    match feature:
        case "clocks":
            return kind in ("at_terminal_states", "deadlock")
        case "a timer budget" | "unlimited crashes":  # --deadlock applies before GST too
            return kind == "deadlock" or (is_temporal and not has_gst)
        case "resets":
            return has_gst
        case _:
            return False


def verdict_of(base: str, kind: str, feature: str, *, reference: bool) -> Verdict:
    protocol, properties, features = BASES[base]
    prop = properties[kind]
    checked = (prop,) if prop else ()
    model = replace(Model(protocol=protocol, properties=()), **features[feature])
    if base == "nodes after GST":
        model = after_gst(model, *checked)
    else:
        model = replace(model, properties=checked)
    return check(model, deadlock=prop is None, reference=reference, workers=1).verdict


def cases() -> Iterator[Any]:
    """Yield every combination. Those of the gate have each kind and each feature of each base."""
    for base, (_, properties, features) in BASES.items():
        count = max(len(properties), len(features))
        diagonal = zip(range(count), cycle(properties), cycle(features), strict=False)
        in_gate = {(kind, feature) for _, kind, feature in diagonal}
        in_gate.add(("deadlock", "clocks"))  # clocks must not hide a deadlock
        for kind, feature in product(properties, features):
            marks = () if (kind, feature) in in_gate else pytest.mark.thorough
            yield pytest.param(base, kind, feature, marks=marks)


@pytest.mark.parametrize("reference", [False, True], ids=["default", "reference"])
@pytest.mark.parametrize(("base", "kind", "feature"), list(cases()))
def test_the_bug_is_found_or_the_combination_is_refused(
    base: str, kind: str, feature: str, *, reference: bool
) -> None:
    if is_unsupported(base, kind, feature):
        with pytest.raises(ModelError):
            verdict_of(base, kind, feature, reference=reference)
    else:
        expected = Verdict.VACUOUS if kind == "reachable" else Verdict.VIOLATED
        assert verdict_of(base, kind, feature, reference=reference) is expected


@pytest.mark.parametrize("properties", [OF_NODES, OF_VARIABLES], ids=["nodes", "shared variables"])
def test_there_is_a_property_of_each_kind(properties: dict[str, Property | None]) -> None:
    assert {prop.kind for prop in properties.values() if prop} == set(Kind)
