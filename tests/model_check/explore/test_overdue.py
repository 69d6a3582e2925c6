"""Large searches stop in time, report their progress, and say what they found until then."""

import signal
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from functools import partial
from itertools import product
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from paxiom import (
    Decide,
    Model,
    ModelError,
    Monitor,
    MonitorEvent,
    NodeId,
    Protocol,
    Report,
    Send,
    Step,
    Subject,
    TransitionSystem,
    Verdict,
    action,
    after_gst,
    always,
    check,
    eventually,
    node_ids,
    reachable,
    simulate,
    step,
)
from paxiom.model_check.explore import watch
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.progress import Progress
from paxiom.model_check.explore.reference.breadth_first import BreadthFirstSearch
from paxiom.model_check.semantics.global_state import initial_states
from paxiom.model_check.semantics.purity.calls import Invocation
from paxiom.spec.property import Kind
from support.models.from_functions import N1, Scripted, invariant, model_of
from support.models.transition_tables import Automata, temporal, to

pytestmark = pytest.mark.thorough

WIDTH = 600
CALL_SECONDS = 0.01


@pytest.fixture
def time(monkeypatch: pytest.MonkeyPatch) -> SimpleNamespace:
    """Replace the clock by one that only calls of the model advance."""
    time = SimpleNamespace(seconds=0.0)
    call = Invocation.__call__

    def slow_call(invocation: Invocation) -> Any:
        time.seconds += CALL_SECONDS
        return call(invocation)

    monkeypatch.setattr(Invocation, "__call__", slow_call)
    monkeypatch.setattr(watch, "monotonic", lambda: time.seconds)
    monkeypatch.setattr(watch, "DIAGNOSTIC_SECONDS", 1)
    return time


class Flooded(Protocol[str, int]):
    """Ignores very many messages."""

    nodes = (N1,)

    def start(self, node: NodeId) -> Step[str]:
        return Step("idle")

    def timers(self, state: str) -> list[str]:
        return ["flood"] if state == "idle" else []

    def fire(self, state: str, timer: object) -> Step[str]:
        return Step("done", [Send(N1, number) for number in range(WIDTH)])

    def receive(self, state: str, source: NodeId, message: int) -> None:
        return None


class Fanning(Protocol[int, int]):
    """One call gives very many states, each of which needs calls of its own."""

    nodes = (N1,)

    def start(self, node: NodeId) -> Step[int]:
        return Step(0)

    def timers(self, state: int) -> list[str]:
        return [] if state else ["choose"]

    def fire(self, state: int, timer: object) -> list[Step[int]]:
        return [Step(number) for number in range(1, WIDTH)]


MANY_TIMERS = Scripted(lambda *_: "done", choices=tuple(range(WIDTH)))
MODELS = {
    "timers": model_of(MANY_TIMERS),
    "messages": model_of(Flooded()),
    "observations": model_of(Fanning()),
    "liveness": model_of(MANY_TIMERS, temporal(Kind.EVENTUALLY)),
}
EXPLORERS: dict[str, Callable[..., Report]] = {
    "engine": check,
    "unreduced": partial(check, reduce=False),
    "reference": partial(check, reference=True),
    "walks": simulate,
}
CASES = pytest.mark.parametrize(("model", "explorer"), [*product(MODELS, EXPLORERS)])


@CASES
def test_a_search_ends_soon_after_its_limit(time: Any, model: str, explorer: str) -> None:
    reports = list[Progress]()
    report = EXPLORERS[explorer](MODELS[model], max_seconds=2, on_progress=reports.append)

    assert report.verdict is Verdict.INCOMPLETE
    assert 2 < time.seconds < 5
    assert len(reports) >= 5


@CASES
def test_one_interrupt_ends_a_search_soon(time: Any, model: str, explorer: str) -> None:
    def interrupt_once(_: Progress) -> None:
        if time.seconds > 2 and signals:
            signal.raise_signal(signals.pop())

    signals = [signal.SIGINT]

    assert EXPLORERS[explorer](MODELS[model], on_progress=interrupt_once).exit_code == 130
    assert time.seconds < 5


@pytest.mark.usefixtures("time")
def test_a_search_that_is_stopped_within_its_only_expansion_is_incomplete() -> None:
    """The frontier is then empty, as it is at the end of a whole search."""
    model = MODELS["timers"]
    search = BreadthFirstSearch(model, initial_states(model))
    search.visit_all(Options(max_seconds=2))

    assert search.result().verdict is Verdict.INCOMPLETE


def test_a_search_without_time_to_confirm_its_purity_claims_nothing(time: Any) -> None:
    assert check(MODELS["timers"]).verdict is Verdict.HOLDS
    report = check(MODELS["timers"], max_seconds=time.seconds - 3)

    assert {each.verdict for each in report.walk()} == {Verdict.INCOMPLETE}


@pytest.mark.usefixtures("time")
def test_a_search_that_stops_while_it_fills_its_tables_resumes(time: Any, tmp_path: Path) -> None:
    first = check(MODELS["messages"], reduce=False, max_seconds=7, checkpoint=tmp_path)
    assert time.seconds < 8  # sending the messages takes 6 s, and handling them far longer
    whole = check(MODELS["messages"], reduce=False).counts
    rest = check(MODELS["messages"], reduce=False, resume=tmp_path)
    assert whole
    assert first.counts
    assert rest.counts

    assert (first.verdict, rest.verdict) == (Verdict.INCOMPLETE, Verdict.HOLDS)
    assert first.counts.handler_calls < WIDTH
    assert (rest.counts.states, rest.counts.transitions) == (whole.states, whole.transitions)


def test_a_search_stops_while_it_restores_a_checkpoint(time: Any, tmp_path: Path) -> None:
    assert check(MODELS["messages"], reduce=False, max_seconds=2, checkpoint=tmp_path).stopped
    start = time.seconds

    assert check(MODELS["messages"], reduce=False, max_seconds=1, resume=tmp_path).stopped
    assert time.seconds - start < 4
    assert check(MODELS["messages"], reduce=False, resume=tmp_path).verdict is Verdict.HOLDS


def test_a_search_stops_while_it_looks_for_examples(time: Any) -> None:
    model = model_of(Fanning(), reachable(Subject.NODE)(lambda state: state < 0))
    assert check(replace(model, properties=()), reference=True).verdict is Verdict.VACUOUS
    limit = time.seconds

    assert check(model, reference=True, max_seconds=limit).verdict is Verdict.INCOMPLETE
    assert time.seconds < 2 * limit + 3


def test_only_the_first_interrupt_is_deferred() -> None:
    stage = watch.Watch(Options())
    with stage.deferring_interrupt():
        signal.raise_signal(signal.SIGINT)

    with pytest.raises(KeyboardInterrupt), stage.deferring_interrupt():
        signal.raise_signal(signal.SIGINT)


class Switches(TransitionSystem[frozenset[int]]):
    """Twenty switches are turned on in any order."""

    def initial(self) -> Iterator[frozenset[int]]:
        yield frozenset()

    @action(switch=range(20))
    def turn_on(self, state: frozenset[int], switch: int) -> Iterator[frozenset[int]]:
        yield state | {switch}


STALLING = Automata((to("a"),) * 12, {"a": to("b"), "b": to("c"), "c": to("stuck")})
WIDE = {
    "nodes": model_of(STALLING, temporal(Kind.EVENTUALLY)),
    "after GST": after_gst(model_of(STALLING), temporal(Kind.EVENTUALLY)),
    "shared variables": Model(protocol=Switches(), properties=(eventually(lambda x: len(x) > 20),)),
}


@pytest.mark.usefixtures("plain_first")
@pytest.mark.parametrize("model", WIDE.values(), ids=WIDE)
def test_fair_runs_find_a_stall_that_is_too_deep_for_the_search(model: Model) -> None:
    assert check(model, max_states=2_500).violated
    assert check(model, max_states=2_500, shortest=True, reduce=False).verdict is Verdict.INCOMPLETE


@dataclass(frozen=True)
class Block:
    """A link of a chain."""

    height: int
    parent: Block | None


def test_a_chain_gets_no_warning_for_each_of_its_links() -> None:
    class Chain(TransitionSystem[Block]):
        def initial(self) -> Iterator[Block]:
            yield Block(0, None)

        @action
        def extend(self, tip: Block) -> Iterator[Block]:
            yield Block(tip.height + 1, tip)

    report = check(Model(protocol=Chain(), properties=(always(bool),)), max_states=60)

    assert 1 <= len(report.warnings) <= 2


@pytest.mark.parametrize("is_empty", [False, True])
def test_a_search_that_stops_after_gst_describes_that_phase(*, is_empty: bool) -> None:
    before = model_of(STALLING, invariant(lambda _: True), timer_budgets={"timer": 0})
    model = after_gst(before, temporal(Kind.EVENTUALLY), empty_at_gst=is_empty)
    report = check(model, max_states=200, reduce=False)
    assert report.counts

    assert f"{report.counts.states_after_gst} after GST" in dict(report.overview)["visited"]
    assert "after GST" in dict(report.overview)["frontier"]
    assert "empty_at_gst" not in report.description  # there is only one state at GST


def test_an_error_while_the_tables_are_filled_is_not_masked() -> None:
    """The history has a node's name as a plain string, which symmetry cannot rename."""

    class Names(Monitor[frozenset[str]]):
        def initial(self) -> frozenset[str]:
            return frozenset()

        def watches(self, event: MonitorEvent) -> bool:
            return True

        def record(self, history: frozenset[str], event: MonitorEvent) -> frozenset[str]:
            return history | {"".join(event.node)}

    nodes = node_ids(3)
    grows = step(Subject.HISTORY)(lambda before, after: before <= after)
    protocol = Scripted(lambda *_: Step("done", [Decide(1)]), nodes=nodes)

    with pytest.raises(ModelError, match="--no-symmetry"):
        check(model_of(protocol, grows, monitor=Names(), symmetry=(nodes,)))
