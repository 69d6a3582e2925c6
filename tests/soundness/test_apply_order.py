"""A log that is applied twice, out of order or with gaps violates a property."""

from collections.abc import Hashable
from dataclasses import dataclass, replace
from typing import Any, Never

import pytest

from paxiom.impl.byzantine.chained_hotstuff import ChainedHotStuff
from paxiom.impl.names import NodeId, node_ids
from paxiom.impl.protocol import Apply, Effect, Protocol, Restore, Step
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.explore import engine
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.model.events import Emitted, MonitorEvent
from paxiom.model_check.model.model import Model, extended
from paxiom.model_check.model.monitors import LogMonitor
from paxiom.model_check.targets.load import built_in
from paxiom.spec.properties.replicated_log import LogHistory, applied_in_order

A, B, C = (Apply(index, None, 1) for index in (1, 2, 3))
Steps = tuple[tuple[Effect, ...], ...]


@dataclass(frozen=True)
class Script(Protocol[int, Never]):
    """Each node emits the effects of ``steps``, and resumes at ``resume`` after a crash."""

    steps: Steps
    resume: int = 0
    nodes: tuple[NodeId, ...] = node_ids(2)

    def start(self, node: NodeId) -> Step[int]:
        return Step(0)

    def recover(self, node: NodeId, record: Hashable) -> Step[int]:
        return Step(self.resume)

    def receive(self, state: int, source: NodeId, message: Never) -> None:
        return None

    def timers(self, state: int) -> tuple[str, ...]:
        return ("next",) if state < len(self.steps) else ()

    def fire(self, state: int, timer: Hashable) -> Step[int]:
        return Step(state + 1, self.steps[state])


SCRIPTS = {
    "in order, again after a crash": (Script(((A,), (B, C))), Verdict.HOLDS),
    "after a snapshot": (Script(((Restore(2, None),), (C,))), Verdict.HOLDS),
    "twice in one step": (Script(((A, A),)), Verdict.VIOLATED),
    "again in a later step": (Script(((A, B), (), (A, B))), Verdict.VIOLATED),
    "swapped": (Script(((A, C, B),)), Verdict.VIOLATED),
    "a gap": (Script(((A,), (C,))), Verdict.VIOLATED),
    "a gap after a crash": (Script(((A,), (B,)), resume=1), Verdict.VIOLATED),
    "already in the snapshot": (Script(((A, Restore(2, None), B),)), Verdict.VIOLATED),
}


@pytest.mark.parametrize(("script", "verdict"), SCRIPTS.values(), ids=SCRIPTS)
def test_entries_must_be_applied_consecutively(script: Script, verdict: Verdict) -> None:
    model = Model(
        name="script",
        protocol=script,
        properties=(applied_in_order,),
        monitor=LogMonitor(),
        faults=Faults(crashes=1),
    )

    assert engine.explore(model).verdict is verdict
    assert reference.explore(model).verdict is verdict


class WatchesOnlyApply(LogMonitor):
    """Filters out the ghost effect."""

    def watches(self, event: MonitorEvent) -> bool:
        return isinstance(event, Emitted) and isinstance(event.effect, Apply)


class RecordsNothing(LogMonitor):
    """Sees the ghost effect, and drops it."""

    def record(self, history: Hashable, event: MonitorEvent) -> LogHistory:
        return LogHistory()


class NotShown(LogMonitor):
    """Like a Monitor that delegates to a LogMonitor."""

    checks_apply_order = False


@pytest.mark.parametrize("monitor", [WatchesOnlyApply, RecordsNothing, NotShown])
def test_a_monitor_that_misses_the_order_is_rejected(monitor: type[LogMonitor]) -> None:
    with pytest.raises(ModelError, match=f"{monitor.__name__} does not record"):
        Model(name="log", protocol=Script(()), properties=(applied_in_order,), monitor=monitor())


def applying_twice(protocol: type[Any]) -> type[Any]:
    def receive(self: Any, state: Any, source: NodeId, message: Any) -> Any:
        step = protocol.receive(self, state, source, message)
        again = [each for each in step.effects if isinstance(each, Apply)] if step else []
        return step and Step(step.state, (*step.effects, *again))

    return type("AppliesTwice", (protocol,), {"receive": receive})


TWO = {"nodes": 2}
ONE_TERM = {**TWO, "terms": 1}
MODELS: dict[str, dict[str, Any]] = {
    "raft": ONE_TERM,
    "raft-reads": ONE_TERM,
    "raft-sessions": ONE_TERM,
    "raft-snapshots": ONE_TERM,
    "multi-paxos": {"nodes": 1, "ballots": 1, "slots": 2, "value_count": 1},
    "multi-paxos-lease": {"nodes": 1, "ballots": 1},
    "vr": {**TWO, "views": 1},
    "zab": {**TWO, "epochs": 1},
    "pbft": {**TWO, "views": 1, "faults": Faults()},
    "hotstuff": {**TWO, "views": 1, "faults": Faults()},
    "hotstuff-chained": {"views": 4, "protocol": applying_twice(ChainedHotStuff)},
}


@pytest.mark.thorough
@pytest.mark.parametrize("name", MODELS)
def test_built_in_logs_check_the_order(name: str) -> None:
    model = built_in()[name](**MODELS[name])
    violation = engine.explore(extended(model, applying_twice(type(model.protocol)))).violation

    assert violation is not None
    assert violation.name == "applied in order"


@pytest.mark.thorough
def test_pbft_applies_in_order_across_checkpoints() -> None:
    """With a quorum of one, a checkpoint is stable at once, and a backup fetches its state."""
    model = built_in()["pbft"](
        nodes=2, quorum=1, views=1, slots=4, requests=4, interval=1, faults=Faults()
    )

    assert engine.explore(replace(model, properties=(applied_in_order,))).verdict is Verdict.HOLDS


@pytest.mark.thorough
def test_a_replicated_service_checks_the_order() -> None:
    model = built_in()["raft-sessions"](nodes=2, terms=1).without({"some duplicate request"})
    violation = reference.explore(extended(model, applying_twice(type(model.protocol)))).violation

    assert reference.explore(model)
    assert violation is not None
    assert violation.name == "applied in order"
