"""The verdicts after GST against a simulator whose timers count down, and are reset explicitly."""

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, NamedTuple

import pytest

from paxiom import (
    Model,
    ModelError,
    NodeId,
    Protocol,
    Round,
    Send,
    Step,
    Subject,
    UnboundedRounds,
    after_gst,
    node_ids,
)
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference.explorer import explore
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.semantics.trace import Trace
from paxiom.spec.property import Kind
from support.helpers.sample_sizes import seeds_by_tier
from support.models.transition_tables import temporal
from support.oracles import timer_simulator
from support.oracles.timer_simulator import ELECTION_TIMERS, NODES, STATES, Table

NAMES, TIMERS = node_ids(len(NODES)), ("beat", *ELECTION_TIMERS)


class Local(NamedTuple):
    """The state of a node, whose round never changes."""

    node: int
    state: int
    round: Round


@dataclass(frozen=True)
class Tabled(Protocol[Local, str]):
    """A table as a protocol."""

    table: Table
    nodes: tuple[NodeId, ...] = NAMES

    def start(self, node: NodeId) -> Step[Local]:
        number = NAMES.index(node)
        return Step(Local(number, 0, 2 if number == self.table.ahead else 1))

    def timers(self, state: Local) -> tuple[str, ...]:
        return TIMERS

    def fire(self, state: Local, timer: Any) -> Step[Local] | None:
        if (state.node, state.state, timer) not in self.table.handlers:
            return None
        after, sent = self.table.handle(state.node, state.state, timer)
        return Step(state._replace(state=after), [Send(NAMES[to], kind) for to, kind in sent])

    def receive(self, state: Local, source: NodeId, message: str) -> Step[Local] | None:
        return self.fire(state, message)

    def is_heartbeat(self, state: Local, source: NodeId, message: str) -> bool:
        return (state.node, state.state, message) in self.table.heartbeats


def claim(table: Table, kind: Kind, states: set[int]) -> Model:
    """Claim that node 0 is in ``states``. The others are not observed, so ample sets apply."""
    before = Model(
        protocol=Tabled(table),
        properties=(),
        timer_budgets=dict.fromkeys(TIMERS, 0),
        observe=lambda local: local.node == 0 and local.state in states,
    )
    backoff = UnboundedRounds(current=lambda local: local.round, max_gap=2, backoff=True)
    return after_gst(
        before,
        temporal(kind, any, Subject.NODES),
        election_timers=ELECTION_TIMERS,
        rounds=None if table.ahead is None else backoff,
    )


def assert_differs_only_in_timing(table: Table, lasso: Trace) -> None:
    """No node times out while it expects a heartbeat, and no timer runs forever."""
    states, stopped = [0 for _ in NODES], set[tuple[int, str]]()
    assert lasso.cycle_start is not None
    for at, step in enumerate(lasso.steps):
        node, event = NAMES.index(step.node), step.outcome.action.split()[-1]
        assert not (
            event in ELECTION_TIMERS and timer_simulator.expects_heartbeat(table, states, node)
        )
        states[node], _ = table.handle(node, states[node], event)
        for timer in ELECTION_TIMERS:
            restarts = timer == event or (node, states[node], event) in table.heartbeats
            is_cancelled = timer not in table.election_timers(node, states[node])
            if at >= lasso.cycle_start and (restarts or is_cancelled):
                stopped.add((node, timer))
    assert {(x, timer) for x in NODES for timer in table.election_timers(x, states[x])} <= stopped


def comparisons(seed: int) -> Iterator[str]:
    """Check that node 0 leaves some state for good, and that it keeps leaving some others."""
    table = timer_simulator.random_table(seed)
    runs = [*timer_simulator.recurring_states(table)]
    recurring = set[int]().union(*runs)
    for kind, states, holds in (
        (Kind.EVENTUALLY_ALWAYS, recurring, True),
        (Kind.EVENTUALLY_ALWAYS, {*STATES} - {max(recurring)}, False),
        (Kind.ALWAYS_EVENTUALLY, {*STATES} - min(runs, key=len), False),
    ):
        try:
            result = explore(claim(table, kind, states), Options(reduce=True))
        except ModelError as error:
            if "expects a periodic heartbeat" not in str(error):
                raise
            yield "rejected"
            continue
        if result.violation is None:
            assert result.verdict is Verdict.HOLDS
            yield "holds" if holds else f"false HOLDS for seed {seed}"
        elif holds:
            assert_differs_only_in_timing(table, result.violation.trace)
            yield "other timing"
        else:
            yield "violated"


@seeds_by_tier(thorough=20, slow=20)
def test_every_livelock_of_real_timers_is_found(seeds: range) -> None:
    results = Counter(each for seed in seeds for each in comparisons(seed))

    assert results.keys() <= {"holds", "violated", "other timing", "rejected"}
    assert results["holds"] > 2 * (results["other timing"] + results["rejected"])


@pytest.mark.parametrize("source", ["beat", "election"])
def test_with_backoff_a_node_that_is_reset_forever_holds_up_no_later_round(source: str) -> None:
    handlers: dict[timer_simulator.Key, tuple[int, timer_simulator.Sent]] = {
        (0, 0, "election"): (1, ()),
        (1, 0, "election"): (0, ()),
        (2, 0, source): (0, ((1, "ping"),)),
    }
    table = Table(handlers, frozenset({(1, 0, "ping")}), ahead=0)

    assert all(states == {1} for states in timer_simulator.recurring_states(table))
    assert (
        explore(claim(table, Kind.EVENTUALLY_ALWAYS, {0}), Options(reduce=False)).verdict
        is Verdict.VIOLATED
    )
    assert (
        explore(claim(table, Kind.EVENTUALLY_ALWAYS, {1}), Options(reduce=False)).verdict
        is Verdict.HOLDS
    )
