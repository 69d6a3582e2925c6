"""A model is accepted only if a crash within start() adds nothing to what its nodes can do."""

from collections.abc import Hashable
from dataclasses import dataclass, replace
from random import Random
from typing import Any

import pytest
from hypothesis import settings

from paxiom import (
    ConsensusMonitor,
    Decide,
    Delivery,
    Effect,
    Faults,
    Model,
    ModelError,
    Network,
    Node,
    NodeId,
    Objects,
    Persist,
    Protocol,
    Roles,
    Run,
    Send,
    Step,
    Subject,
    after_gst,
    always,
    at_terminal_states,
    broadcast,
    check,
    simulate,
)
from paxiom.model_check.semantics.atomic_start import require_harmless_start
from paxiom.model_check.semantics.declarations import Fail, Fire
from paxiom.model_check.semantics.global_state import initial_states, successors
from paxiom.testing import ProtocolMachine
from support.models.from_functions import N1, N2, N3, NODES

pytestmark = pytest.mark.usefixtures("plain_first")

FAULT_KINDS = "crashes", "crash_stops", "disk_losses"


@dataclass(frozen=True)
class Booting(Protocol[Any, Hashable]):
    """n1 has some first effects, and sends its record when it restarts. The others only listen."""

    effects: tuple[Effect, ...]
    nodes: tuple[NodeId, ...] = NODES

    def start(self, node: NodeId) -> Step[Any]:
        return Step("started", self.effects) if node == N1 else Step(())

    def recover(self, node: NodeId, record: Hashable) -> Step[Any]:
        return Step("restarted", [Send(N2, ("record", record))])

    def receive(self, state: Any, source: NodeId, message: Hashable) -> Step[Any] | None:
        return None if message in state else Step((*state, message))


class OnTimer(Booting):
    """A timer executes the effects, apart from the record that installs the node."""

    @property
    def installation(self) -> tuple[Effect, ...]:
        return self.effects[:1] if isinstance(self.effects[0], Persist) else ()

    def start(self, node: NodeId) -> Step[Any]:
        return Step("ready", self.installation) if node == N1 else Step(())

    def timers(self, state: Any) -> list[str]:
        return ["boot"] if state == "ready" else []

    def fire(self, state: Any, timer: str) -> Step[Any]:
        return Step("started", self.effects[len(self.installation) :])


@at_terminal_states(Subject.NODES)
def all_or_none(nodes: Any) -> bool:
    """If one listener has the message, so has the other."""
    return ("a" in nodes[N2]) == ("a" in nodes[N3])


@always(Subject.NETWORK)
def on_its_way(nodes: Any, messages: Any) -> bool:
    """If only one listener has the message, it is in flight to the other."""
    return bool(messages) or all_or_none.predicate(nodes)


BEST_EFFORT = Model(
    protocol=Booting(broadcast((N2, N3), "a")),
    properties=(all_or_none,),
    faults=Faults(crash_stops=1, nodes=(N1,)),
)


def on_timer(model: Model) -> Model:
    assert isinstance(model.protocol, Booting)
    return replace(model, protocol=OnTimer(model.protocol.effects))


@pytest.mark.parametrize(
    "model",
    [
        BEST_EFFORT,
        replace(BEST_EFFORT, properties=(on_its_way,)),
        after_gst(replace(BEST_EFFORT, properties=()), all_or_none),
    ],
)
def test_best_effort_broadcast_is_refused_and_the_remedy_shows_the_bug(model: Model) -> None:
    for way in (check, simulate, lambda model: check(Run(model))):
        with pytest.raises(ModelError, match=r"Booting.start\(n1\).*Send from a timer"):
            way(model)
    assert check(on_timer(model)).violated == model.all_properties[0].name


def test_a_stateful_test_refuses_it() -> None:
    @settings(max_examples=1, deadline=None)
    class Machine(ProtocolMachine):
        model = BEST_EFFORT

    with pytest.raises(ModelError, match="Send from a timer"):
        Machine.TestCase().runTest()


def test_it_depends_on_the_chosen_properties_and_on_who_may_crash() -> None:
    safety = replace(BEST_EFFORT, properties=(), accept=("no property",))
    assert check(safety)
    with pytest.raises(ModelError, match="Send from a timer"):
        check(safety, deadlock=True)
    assert check(replace(safety, faults=Faults(crash_stops=1, nodes=(N2,))), deadlock=True).violated


class Choosing(Booting):
    """n1 has its effects only in the second of two starts."""

    def start(self, node: NodeId) -> Any:
        return [Step("quiet"), super().start(node)] if node == N1 else Step(())


@pytest.mark.parametrize(
    "model",
    [
        replace(BEST_EFFORT, faults=Faults(crash_stops=1, nodes=(N2, N1))),
        replace(BEST_EFFORT, protocol=Choosing((Send(N2, "a"),))),
        replace(BEST_EFFORT, protocol=Booting((Decide("a"), Send(N2, "a")))),
        replace(BEST_EFFORT, protocol=Booting((Persist(1), Persist(2))), faults=Faults(crashes=1)),
        after_gst(
            replace(BEST_EFFORT, properties=(), network=Network(delivery=Delivery.FIFO)),
            all_or_none,
            empty_at_gst=True,
        ),
    ],
    ids=["second node", "second start", "second effect", "second record", "drained at GST"],
)
def test_an_effect_that_matters_is_refused_wherever_it_is(model: Model) -> None:
    with pytest.raises(ModelError, match="Send from a timer"):
        check(model)


def test_existing_code_exempts_no_other_role() -> None:
    class Listener(Node):
        def __init__(self, *_: object) -> None:
            pass

        def receive(self, source: NodeId, message: object) -> None:
            pass

    roles = Roles(listener=Objects(Listener, (N2,)), sender=Booting((Send(N2, "a"),), (N1,)))
    model = Model(protocol=roles, properties=(), faults=Faults(crash_stops=1))

    with pytest.raises(ModelError, match="Send from a timer"):
        check(model, deadlock=True)


def random_model(rng: Random) -> Model:
    effects = Send(N2, "a"), Send(N2, "b"), Send(N3, "a"), Persist(1), Persist(2), Decide("a")
    losses: Any = rng.choice([{}, {}, {"lossy": True}, {"lossy": True, "drops": 1}])
    network = Network(delivery=rng.choice([*Delivery]), capacity=rng.choice([None, 2]), **losses)
    faults: Any = {rng.choice(FAULT_KINDS): 1}
    model = Model(
        protocol=Booting(tuple(rng.sample(effects, rng.randint(1, 3)))),
        properties=rng.choice([(), (all_or_none,)]),
        network=rng.choice([network, network, Network(delivery=Delivery.FIFO, resets=0)]),
        faults=Faults(nodes=(N1,), **faults),
    )
    model = rng.choice([model, replace(model, monitor=ConsensusMonitor())])
    if rng.random() < 0.15:
        faults[rng.choice([kind for kind in FAULT_KINDS if kind not in faults])] = 1
    return replace(model, faults=Faults(nodes=(N1,), **faults))


def observable(model: Model) -> set[Hashable]:
    """Return what properties can read once n1 has started or crashed, and where progress ends."""
    states = [*initial_states(model)]
    seen = {*states}
    found = set[Hashable]()
    for state in states:
        steps = [*successors(model, state)]
        new = {step.target for step in steps if step.target} - seen
        seen |= new
        states += new
        if any(isinstance(step.event, Fire) for step in steps):
            continue
        view = tuple(local.state for local in state.locals), state.history
        found.add(view)
        is_quiet = all(isinstance(step.event, Fail) or step.target == state for step in steps)
        if model.has_liveness and is_quiet:
            found.add(("terminal", view))
    return found


SEEDS = range(250)


@pytest.mark.thorough
def test_a_timer_adds_nothing_to_a_random_model_that_is_accepted() -> None:
    accepted = 0
    needed_reasons = set()
    for seed in SEEDS:
        model = random_model(Random(seed))  # noqa: S311 - no secrets
        is_same = observable(model) == observable(on_timer(model))
        try:
            require_harmless_start(model)
        except ModelError as error:
            if not is_same:
                needed_reasons.add(str(error).partition("because")[2])
        else:
            accepted += 1
            assert is_same, seed
    assert accepted > 50
    assert len(needed_reasons) == 5  # all but the properties of messages, which are tested above


RECORDS_AT_START = ("first",)


class WritesAtStart(Protocol[str, None]):
    """Its first effects depend on a constant."""

    nodes = (N1,)

    def start(self, node: NodeId) -> Step[str]:
        return Step("up", tuple(map(Persist, RECORDS_AT_START)))

    def recover(self, node: NodeId, record: Hashable) -> Step[str]:
        return Step("restarted")


def test_a_second_check_of_a_model_sees_a_changed_start(monkeypatch: pytest.MonkeyPatch) -> None:
    model = Model(protocol=WritesAtStart(), properties=(), faults=Faults(crashes=1))
    assert check(model, accept=["no property"])

    monkeypatch.setitem(globals(), "RECORDS_AT_START", ("first", "second"))

    with pytest.raises(ModelError, match="would restart without that record"):
        check(model)
