"""Run.settle: after the faults have ended, the nodes must meet a condition in time."""

import re
import sys
from dataclasses import dataclass, replace
from pathlib import Path
from types import ModuleType
from typing import Any, NamedTuple

import pytest
from hypothesis import Phase, seed, settings
from hypothesis.stateful import invariant, rule, run_state_machine_as_test

from paxiom import (
    Delivery,
    Fairness,
    Faults,
    Model,
    ModelError,
    Network,
    Node,
    NodeId,
    Objects,
    Protocol,
    Run,
    Send,
    Step,
    Subject,
    UserError,
    Violated,
    after_gst,
    always,
    eventually,
    node_ids,
    simulate,
)
from paxiom.impl.raft import Raft, Timer
from paxiom.model_check.base.errors import ModelCheckWarning
from paxiom.model_check.protocols.raft.mutants.logs import EmptyHeartbeats
from paxiom.protocols import pbft, raft
from paxiom.spec.property import NotBooleanError
from paxiom.testing import ProtocolMachine
from support.helpers.checkout import SOURCE
from support.helpers.random_behaviours import machine_of

N1, N2 = node_ids(2)
LIMITS = settings(
    max_examples=30, stateful_step_count=5, deadline=None, derandomize=True, phases=[Phase.generate]
)


class Peer(NamedTuple):
    """The state of a node, which never repeats."""

    me: NodeId
    ticks: int = 0
    has_value: bool = False
    was_restarted: bool = False


@dataclass(frozen=True)
class Transfer(Protocol[Peer, str]):
    """n1 sends a value at some of its ticks. Both nodes also have a timer that does nothing else."""

    sends_at: range = range(1, 1_000)
    nodes: tuple[NodeId, ...] = (N1, N2)

    def start(self, node: NodeId) -> Step[Peer]:
        return Step(Peer(node))

    def recover(self, node: NodeId, record: Any) -> Step[Peer]:
        return Step(Peer(node, was_restarted=True))

    def timers(self, state: Peer) -> tuple[str, ...]:
        return ("tick", "idle") if state.me == N1 else ("idle",)

    def fire(self, state: Peer, timer: Any) -> Step[Peer]:
        if timer == "idle":
            return Step(state._replace(was_restarted=not state.was_restarted))
        ticks = state.ticks + 1
        sends = [Send(N2, "value")] if ticks in self.sends_at else []
        return Step(state._replace(ticks=ticks), sends)

    def receive(self, state: Peer, source: NodeId, message: str) -> Step[Peer]:
        return Step(state._replace(has_value=True))


def transfer(sends_at: range = range(1, 1_000), **fields: Any) -> Model:
    return Model(protocol=Transfer(sends_at), **{"properties": (), **fields})


def has_arrived(nodes: dict[str, Peer]) -> bool:
    return nodes[N2].has_value


@pytest.mark.parametrize("needed", [1, 2, 7])
def test_each_timer_fires_as_often_as_stated(needed: int) -> None:
    run = Run(transfer(range(needed, 99)), bounded=False)

    run.fork().settle(has_arrived, timeouts=needed)
    with pytest.raises(AssertionError, match="does not prove a livelock"):
        run.settle(has_arrived, timeouts=needed - 1)
    assert run.nodes[N1].ticks == needed - 1


def test_crashed_nodes_restart_but_stopped_ones_do_not() -> None:
    run = Run(transfer(faults=Faults(crashes=1, crash_stops=1)), bounded=False)
    run.crash(N1)
    run.crash(N2, fault="crash-stop")

    run.settle(lambda nodes: [*nodes] == [N1], timeouts=0)


def test_only_a_lossy_network_loses_the_messages_in_flight() -> None:
    def failures(network: Network) -> int:
        run = Run(transfer(range(1, 2), network=network), bounded=False)
        failed = 0
        for _ in range(10):
            run.fire(N1, "tick")
            try:
                run.fork().settle(has_arrived, timeouts=1)
            except AssertionError:
                failed += 1
        return failed

    assert failures(Network()) == 0
    assert 0 < failures(Network(lossy=True)) < 10


def test_the_invariants_are_checked_meanwhile() -> None:
    @always(Subject.NODE)
    def few_ticks(node: Peer) -> bool:
        return node.ticks < 2

    with pytest.raises(Violated):
        Run(transfer(range(0), properties=(few_ticks,)), bounded=False).settle(
            has_arrived, timeouts=3
        )


@dataclass(frozen=True)
class Echo(Transfer):
    """Each message causes another."""

    def receive(self, state: Peer, source: NodeId, message: str) -> Step[Peer]:
        return Step(state, [Send(source, message)])


def test_endless_messages_do_not_keep_the_timers_from_firing() -> None:
    run = Run(Model(protocol=Echo(range(1, 2)), properties=()), bounded=False)

    run.settle(lambda nodes: nodes[N1].ticks == 2, timeouts=2)


@dataclass(frozen=True)
class Tosses(Transfer):
    """At each tick, n1 tosses a coin for whether to send."""

    def fire(self, state: Peer, timer: Any) -> Any:
        step = super().fire(state, timer)
        return [step, Step(step.state)] if timer == "tick" else step


@dataclass(frozen=True)
class NeedNotTick(Transfer):
    """The timer that sends has no fairness."""

    def fairness(self, timer: Any) -> Fairness:
        return Fairness.NONE if timer == "tick" else Fairness.WEAK


@pytest.mark.parametrize("earlier_steps", range(8))
def test_a_choice_is_drawn_afresh_and_an_unfair_timer_never_fires(earlier_steps: int) -> None:
    tossing = Run(Model(protocol=Tosses(), properties=()), bounded=False)
    unfair = Run(Model(protocol=NeedNotTick(), properties=()), bounded=False)
    for _ in range(earlier_steps):  # they decide the seed
        tossing.fire(N2)
        unfair.fire(N2)

    tossing.settle(has_arrived, timeouts=30)
    with pytest.raises(AssertionError, match="not met"):
        unfair.settle(has_arrived, timeouts=3)


def terms_after_settling(**options: Any) -> int:
    run = Run(raft(network=Network()), bounded=False)
    with pytest.raises(AssertionError):
        run.settle(lambda _: False, timeouts=4, **options)
    return max(int(node.term) for node in run.nodes.values())


def test_a_node_that_hears_from_a_leader_does_not_campaign() -> None:
    assert terms_after_settling(election_timers=("election",)) == 1
    assert terms_after_settling(election_timers=(Timer.ELECTION,)) == 1
    assert terms_after_settling() > 4


@pytest.mark.parametrize("timers", [("elect",), "election"])
def test_a_misspelt_timer_gets_a_warning(timers: Any) -> None:
    with pytest.warns(ModelCheckWarning, match="no node has set any of the election timers"):
        terms_after_settling(election_timers=timers)


def test_a_bounded_run_is_refused_since_its_timers_could_run_out() -> None:
    with pytest.raises(UserError, match="bounded=False"):
        Run(transfer(timer_budgets={"tick": 1})).settle(has_arrived, timeouts=1)


def test_a_duplicating_network_is_refused_since_it_would_hide_a_missing_retransmission() -> None:
    with pytest.raises(UserError, match=r"use Network\(lossy=True\)"):
        Run(raft(), bounded=False).settle(lambda _: True, timeouts=1)


def test_a_condition_that_returns_a_generator_is_refused() -> None:
    condition: Any = lambda nodes: (node.has_value for node in nodes.values())  # noqa: E731

    with pytest.raises(NotBooleanError):
        Run(transfer(), bounded=False).settle(condition, timeouts=1)


class Sender(Node):
    """Existing code, which counts its ticks and gives up after the first."""

    limit = 1

    def __init__(self, name: NodeId, nodes: Any, disk: Any) -> None:
        self.name = name
        self.ticks = 0
        self.has_value = False

    def timers(self) -> list[str]:
        return ["tick"] if self.name == N1 else []

    def fire(self, timer: Any) -> None:
        self.ticks += 1
        if self.ticks <= self.limit:
            Node.send(N2, "value")

    def receive(self, source: str, message: Any) -> None:
        self.has_value = True


class PersistentSender(Sender):
    """It never gives up."""

    limit = 1_000


def run_machine(system: Model, saved_in: Path) -> None:
    class Settles(ProtocolMachine):
        model = system
        bounded = False
        directory = saved_in
        branch = None

        def teardown(self) -> None:
            self.run.settle(has_arrived, timeouts=2)

    run_state_machine_as_test(Settles, settings=LIMITS)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("stuck", "live"),
    [
        (Transfer(range(1, 4)), Transfer()),
        (Objects(Sender, (N1, N2)), Objects(PersistentSender, (N1, N2))),
    ],
    ids=["a model", "existing code"],
)
def test_a_machine_shows_and_saves_the_steps_of_a_failure(
    stuck: Any, live: Any, tmp_path: Path
) -> None:
    faulty = Model(
        protocol=stuck, properties=(), network=Network(lossy=True), faults=Faults(crashes=1)
    )

    run_machine(replace(faulty, protocol=live), tmp_path)
    with pytest.raises(AssertionError, match="not met within 2 timeouts") as failure:
        run_machine(faulty, tmp_path)

    (saved,) = tmp_path.glob("*.json")
    replayed = Run.load(saved, faulty, bounded=False)
    assert not has_arrived(replayed.nodes)
    assert re.search(rf"\b{len(replayed)}\. .* fires at n\d", str(failure.value))


@pytest.mark.thorough
def test_the_teardown_does_not_hide_an_earlier_violation(tmp_path: Path) -> None:
    @always(Subject.NODE)
    def has_no_value(node: Peer) -> bool:
        return not node.has_value

    with pytest.raises(Violated) as failure:
        run_machine(transfer(properties=(has_no_value,)), tmp_path)

    assert failure.value.__context__ is None


def machine_of_the_guide(name: str, protocol: type[Raft], monkeypatch: pytest.MonkeyPatch) -> Any:
    """Return one of the guide's two machines, for a variant of Raft."""
    page = (SOURCE / "docs/liveness/fairness.md").read_text()
    names: dict[str, Any] = {}
    for file, block in re.findall(r"# (test_\w+)\.py\n(.*?)```", page, re.DOTALL):
        module = ModuleType(file)
        vars(module)["protocol"] = protocol
        exec(block.replace("raft(noop", "raft(protocol=protocol, noop"), vars(module))  # noqa: S102 - our own page
        monkeypatch.setitem(sys.modules, file, module)
        names |= vars(module)
    names[name].directory = None
    return names[name]


@pytest.mark.thorough
@pytest.mark.parametrize("name", [pytest.param("Progress", marks=pytest.mark.slow), "Forks"])
def test_a_recipe_of_the_guide_tells_raft_from_a_mutant(
    name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    correct = machine_of_the_guide(name, Raft, monkeypatch)
    run_state_machine_as_test(correct, settings=settings(LIMITS, max_examples=5))

    mutant = machine_of_the_guide(name, EmptyHeartbeats, monkeypatch)
    # These are the guide's settings, except that the test ends at its first failure.
    printed = settings(
        mutant.TestCase.settings, phases=[Phase.generate], report_multiple_bugs=False
    )

    def try_a_few_seeds() -> None:
        for number in range(3):
            run_state_machine_as_test(seed(number)(mutant), settings=printed)

    with pytest.raises(AssertionError, match="not met within 10 timeouts"):
        try_a_few_seeds()


@pytest.mark.thorough
def test_the_first_recipe_of_the_guide_fails_without_a_no_op(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    machine = machine_of_the_guide("Progress", Raft, monkeypatch)
    machine.model = raft(noop=False, requests=0, network=Network(lossy=True))

    with pytest.raises(AssertionError, match="not met within 10 timeouts"):
        run_state_machine_as_test(machine, settings=LIMITS)


@pytest.mark.slow  # tests/docs runs the first recipe as it is printed
def test_the_recipe_with_forks_passes_with_its_settings(monkeypatch: pytest.MonkeyPatch) -> None:
    run_state_machine_as_test(seed(0)(machine_of_the_guide("Forks", Raft, monkeypatch)))


@dataclass(frozen=True)
class Watchdog(Protocol[int, str]):
    """n1 sends a message at each beat, and n2 counts the timeouts of its election timer."""

    message: str
    is_handled: bool
    nodes: tuple[NodeId, ...] = (N1, N2)

    def start(self, node: NodeId) -> Step[int]:
        return Step(-1 if node == N1 else 0)

    def timers(self, state: int) -> tuple[str, ...]:
        return ("beat",) if state < 0 else ("election",)

    def fire(self, state: int, timer: Any) -> Step[int]:
        return Step(state - 1, [Send(N2, self.message)]) if state < 0 else Step(state + 1)

    def receive(self, state: int, source: NodeId, message: str) -> Step[int] | None:
        return Step(state, [Send(source, "ack")]) if self.is_handled and state >= 0 else None

    def is_heartbeat(self, state: int, source: NodeId, message: str) -> bool:
        return message == "heartbeat"


def timeouts_while_settling(model: Model) -> int:
    run = Run(model, bounded=False)
    with pytest.raises(AssertionError, match="not met"):
        run.settle(lambda _: False, timeouts=3, election_timers=("election",))
    return int(run.nodes[N2])


@pytest.mark.parametrize("is_handled", [False, True])
@pytest.mark.parametrize(("message", "timeouts"), [("heartbeat", 0), ("ping", 3)])
@pytest.mark.parametrize(
    "network",
    [Network(), Network(lossy=True), Network(delivery=Delivery.FIFO, lossy=True)],
    ids=["once", "lossy", "FIFO"],
)
def test_only_a_heartbeat_resets_the_timer_even_if_it_is_ignored(
    network: Network, message: str, timeouts: int, *, is_handled: bool
) -> None:
    model = Model(protocol=Watchdog(message, is_handled), properties=(), network=network)

    assert timeouts_while_settling(model) == timeouts


def test_a_heartbeat_on_a_broken_link_resets_nothing() -> None:
    network = Network(partitioned=((N1, N2),))
    model = Model(protocol=Watchdog("heartbeat", is_handled=True), properties=(), network=network)

    assert timeouts_while_settling(model) == 3


@pytest.mark.parametrize(
    ("message", "heartbeats", "timeouts"),
    [("ping", lambda *_: True, 0), ("heartbeat", (), 3), ("heartbeat", None, 0)],
)
def test_the_heartbeats_that_after_gst_was_given_apply(
    message: str, heartbeats: Any, timeouts: int
) -> None:
    before = Model(protocol=Watchdog(message, is_handled=False), properties=())
    model = after_gst(before, election_timers=("election",), heartbeats=heartbeats)

    assert timeouts_while_settling(model) == timeouts


def test_byzantine_nodes_are_refused_by_name() -> None:
    with pytest.raises(UserError, match="does not support Byzantine nodes"):
        Run(pbft(), bounded=False).settle(lambda _: True, timeouts=1)


def test_a_failure_shows_the_final_states() -> None:
    with pytest.raises(AssertionError) as failure:
        Run(transfer(range(0)), bounded=False).settle(has_arrived, timeouts=2)

    final = " ".join(str(failure.value).partition("The final states")[2].split())
    assert "n1 Peer(me=n1, ticks=2," in final
    assert "n2 Peer(me=n2, ticks=0," in final


@pytest.mark.parametrize("place", ["teardown", "rule", "invariant"])
def test_a_machine_can_settle_again_while_it_handles_a_failure(place: str) -> None:
    def retry(self: ProtocolMachine) -> None:
        try:
            self.run.fork().settle(lambda _: False, timeouts=1)
        except AssertionError:
            self.run.fork().settle(lambda _: False, timeouts=2)

    decorator: Any = {"teardown": lambda method: method, "rule": rule(), "invariant": invariant()}
    name = "teardown" if place == "teardown" else "retry"
    machine = machine_of(transfer(), bounded=False, branch=None, **{name: decorator[place](retry)})

    with pytest.raises(AssertionError, match="within 2 timeouts"):
        run_state_machine_as_test(machine, settings=LIMITS)


def test_the_refusal_of_temporal_properties_of_existing_code_points_here() -> None:
    @eventually(Subject.NODE)
    def arrives(node: Any) -> bool:
        return bool(node.has_value)

    with pytest.raises(ModelError, match=r"Run\.settle"):
        simulate(Model(protocol=Objects(Sender, (N1, N2)), properties=(arrives,)))
