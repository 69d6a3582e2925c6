"""A search that grows large takes random walks, which can only add a violation."""

import json
import shlex
from collections.abc import Iterator
from dataclasses import dataclass, replace
from functools import partial
from math import inf
from pathlib import Path
from typing import Any, NamedTuple
from unittest.mock import Mock

import pytest

from paxiom import (
    Delivery,
    Model,
    ModelError,
    Network,
    Node,
    NodeId,
    Objects,
    Protocol,
    Requests,
    Round,
    Step,
    Subject,
    after_gst,
    always,
    check,
    eventually,
    node_ids,
    replay,
    suite,
)
from paxiom.model_check.explore.engine import handover
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.progress import Progress
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.explore.walks import side, simulate
from paxiom.model_check.explore.walks.result import WalkKind
from paxiom.model_check.model.environment import UnboundedRounds
from paxiom.model_check.report.report import Report
from paxiom.protocols import paxos, raft
from support.helpers.command import Run

pytestmark = pytest.mark.thorough

FOUND_BY_WALK = "a random walk found this trace; --shortest searches for a shortest one"
DEEP = 24  # a breadth-first search would need 2 ** 24 states to get there
LIMIT = 3_000  # states


@pytest.fixture(autouse=True)
def early_walks(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(side, "FIRST_WALKS", 300)


@dataclass(frozen=True)
class Coins(Protocol[str, None]):
    """Each node tosses a coin up to ``tosses`` times, and remembers every result."""

    nodes: tuple[NodeId, ...]
    tosses: int

    def start(self, node: NodeId) -> Step[str]:
        return Step("")

    def timers(self, state: str) -> tuple[str, ...]:
        return ("toss",) if len(state) < self.tosses else ()

    def fire(self, state: str, timer: object) -> Iterator[Step[str]]:
        yield Step(state + "h")
        yield Step(state + "t")


@always(Subject.NODE)
def shallow(tosses: int) -> bool:
    return tosses < DEEP


@suite("")
def coins(*, nodes: int = 2, tosses: int = DEEP) -> Model:
    return Model(protocol=Coins(node_ids(nodes), tosses), properties=(shallow,), observe=len)


def is_found_by_walk(report: Report) -> bool:
    return report.violated == "shallow" and dict(report.overview).get("note") == FOUND_BY_WALK


@pytest.mark.parametrize("nodes", [1, 2])
def test_a_walk_finds_a_bug_beyond_the_frontier(nodes: int) -> None:
    report = check(coins(nodes=nodes), max_states=100 * LIMIT)

    assert is_found_by_walk(report)
    assert report.trace
    assert len(report.trace.steps) == DEEP  # it has lost the steps of the other node
    assert not report.trace.shortest
    assert replay(coins(nodes=nodes), report.trace).violated == "shallow"


@pytest.mark.parametrize("option", [{"shortest": True}, {"reference": True}, {"side_walks": False}])
def test_some_options_leave_the_walks_out(option: dict[str, Any]) -> None:
    report = check(coins, max_states=LIMIT, workers=1, **option)

    assert report.exit_code == 3
    assert "random walk" not in str(report)


def test_a_suite_takes_them_in_its_defaults_as_the_plain_check_does() -> None:
    assert "random walk" in str(check(coins, max_states=LIMIT, workers=1, suite=True))


@pytest.mark.slow
def test_a_baseline_leaves_the_walks_out(paxiom: Run) -> None:
    command = "check", f"{__file__}:coins", "--max-states", str(10 * LIMIT)

    assert paxiom(*command).code == 1
    assert paxiom(*command, "--baseline", "counts.json").code == 3


@pytest.mark.slow
def test_the_result_does_not_depend_on_the_workers() -> None:
    one, two = (check(coins(), workers=workers) for workers in (1, 2))

    assert (one.trace, one.counts) == (two.trace, two.counts)


@pytest.mark.slow
def test_the_covering_search_takes_walks(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(handover, "BUDGET", 1)
    model = replace(coins(), network=Network(delivery=Delivery.DUPLICATING))
    report = check(model, max_states=100 * LIMIT)

    assert is_found_by_walk(report)
    assert report.counts
    assert report.counts.transitions == 0  # the breadth-first search has handed over at once


def test_so_does_the_search_in_plain_python() -> None:
    """It searches models with unbounded rounds, and the states after GST."""
    result = side.with_side_walks(
        reference.explore, coins(), Options(side_walks=True, max_states=10 * LIMIT)
    )

    assert result.is_found_by_walk


@eventually(Subject.NODE)
def some_toss(tosses: int) -> bool:
    return tosses > 0


def test_a_model_with_liveness_gets_fair_runs() -> None:
    report = check(replace(coins(), properties=(shallow, some_toss)), max_states=100 * LIMIT)

    assert is_found_by_walk(report)
    assert report.trace
    assert len(report.trace.steps) == DEEP


@pytest.mark.slow
@pytest.mark.usefixtures("plain_first")
def test_a_large_search_after_gst_gets_them_after_a_small_search_before_it() -> None:
    before = replace(coins(), properties=(), timer_budgets={"toss": 1})

    assert is_found_by_walk(check(after_gst(before, shallow), max_states=10 * LIMIT))


class Term(NamedTuple):
    """Only n1 starts new terms, so the gap between the terms limits how often it does."""

    node: NodeId
    term: Round = Round(0)
    elections: int = 0
    tosses: str = ""


@dataclass(frozen=True)
class Terms(Protocol[Term, None]):
    """n2 only multiplies the states."""

    nodes: tuple[NodeId, ...] = node_ids(2)

    def start(self, node: NodeId) -> Step[Term]:
        return Step(Term(node))

    def timers(self, state: Term) -> tuple[str, ...]:
        return ("elect",) if state.node == "n1" else ("h", "t")

    def fire(self, state: Term, timer: Any) -> Step[Term]:
        if timer == "elect":
            return Step(state._replace(term=Round(state.term + 1), elections=state.elections + 1))
        return Step(state._replace(tosses=(state.tosses + timer)[-6:]))


def test_the_walks_keep_the_gap_between_unbounded_rounds() -> None:
    model = Model(
        protocol=Terms(),
        properties=(shallow,),
        observe=lambda state: 6 * state.elections,
        rounds=UnboundedRounds(current=lambda state: state.term, max_gap=2),
    )

    assert check(model).verdict.name == "HOLDS"


@pytest.fixture
def sample(monkeypatch: pytest.MonkeyPatch) -> Mock:
    """Record each series of walks."""
    spy = Mock(wraps=simulate.sample)
    monkeypatch.setattr(simulate, "sample", spy)
    return spy


def searched(report: Report) -> object:
    return report.verdict, report.counts, report.overview, report.warnings


@pytest.mark.parametrize(
    "budget",
    [handover.BUDGET, pytest.param(2_000, marks=pytest.mark.slow)],
    ids=["breadth first", "covering"],
)
def test_walks_that_find_nothing_change_nothing(
    monkeypatch: pytest.MonkeyPatch, sample: Mock, budget: int
) -> None:
    monkeypatch.setattr(handover, "BUDGET", budget)
    model = raft(nodes=2, max_log=2, value_count=1)

    assert searched(check(model)) == searched(check(model, side_walks=False))
    assert sample.call_count > 2


@pytest.mark.slow
def test_a_checkpoint_is_the_same_and_its_walks_are_not_repeated(
    tmp_path: Path, sample: Mock
) -> None:
    model = paxos(network=Network())
    resumed = []
    for side_walks in (True, False):
        directory = tmp_path / str(side_walks)
        first = check(model, checkpoint=directory, max_states=LIMIT, side_walks=side_walks)
        assert ("walks" in dict(first.overview)) is side_walks
        sample.reset_mock()
        resumed.append(check(model, resume=directory))
        seeds = [call.args[2] for call in sample.call_args_list]
        assert min(seeds) > 1

    assert resumed[0].counts == resumed[1].counts


@pytest.mark.parametrize("nodes", [1, pytest.param(2, marks=pytest.mark.slow)])
def test_a_resumed_search_finds_a_walks_violation_again(tmp_path: Path, nodes: int) -> None:
    model = coins(nodes=nodes)
    assert check(model, checkpoint=tmp_path, max_states=10).exit_code == 3

    first, second = (check(model, resume=tmp_path, checkpoint=tmp_path) for _ in range(2))

    assert is_found_by_walk(first)
    assert (second.trace, second.counts) == (first.trace, first.counts)


def test_an_unfinished_search_counts_its_walks_and_gives_the_command_for_more(paxiom: Run) -> None:
    options = "--tosses", "20", "--max-states", str(LIMIT), "--property", "shallow"
    report = json.loads(paxiom("check", f"{__file__}:coins", *options, "--json").out)
    _, *command = shlex.split(report["snippet"].splitlines()[-1])

    assert dict(report["overview"])["walks"].startswith("no violation in ")
    assert command[0] == "simulate"
    assert command[2:] == ["--tosses", "20", "--property", "shallow"]
    assert paxiom(*command, "--walks", "3").code == 0


@pytest.mark.parametrize(
    ("command", "suggestion"),
    [
        (
            "verify paxos --ballots=1 --no-cross-check",
            "paxiom simulate paxos --ballots=1 --refinement=true",
        ),
        ("check paxos --deadlock --without validity", "paxiom simulate paxos --without validity"),
        ("check paxos --deadlock --property deadlock-freedom", None),
    ],
)
def test_only_a_command_that_runs_is_suggested(
    paxiom: Run, monkeypatch: pytest.MonkeyPatch, command: str, suggestion: str | None
) -> None:
    monkeypatch.setattr(side, "FIRST_WALKS", inf)
    lines = paxiom(*command.split(), "--max-states", "20").out.splitlines()

    assert next((line.strip() for line in lines if "simulate" in line), None) == suggestion


class WithClients(Coins):
    """A request changes nothing."""

    def request(self, state: str, command: object) -> Step[str]:
        return Step(state)


def test_weighted_walks_get_a_larger_share_in_a_short_model_without_clients() -> None:
    alone = coins(tosses=3)
    requests = Requests(nodes=node_ids(1), commands=("a",))
    serving = replace(alone, protocol=WithClients(node_ids(2), 3), requests=requests)

    def weighted_per_phased(model: Model) -> float:
        kinds = simulate.simulate(model, Options(workers=1), walks=3_000).kinds
        return kinds[WalkKind.WEIGHTED] / kinds[WalkKind.PHASES]

    assert weighted_per_phased(alone) > 3 * weighted_per_phased(serving)


def observe_shallow(state: str) -> int:
    return 1 // (DEEP - len(state))


@pytest.mark.slow
def test_a_mistake_that_only_a_walk_meets_is_reported() -> None:
    with pytest.raises(ModelError, match="ZeroDivisionError"):
        check(replace(coins(), observe=observe_shallow), max_states=100 * LIMIT)


def test_ctrl_c_during_the_walks_ends_the_search() -> None:
    def interrupt(progress: Progress) -> None:
        if progress.phase == "walking":
            raise KeyboardInterrupt

    model = replace(coins(tosses=20), properties=(shallow, some_toss))

    assert check(model, on_progress=interrupt, max_states=100 * LIMIT).exit_code == 130


class Tosser(Node):
    """Coins as existing code."""

    def __init__(self, *_: object, tosses: int) -> None:
        self.tosses = tosses
        self.results = ""

    def timers(self) -> tuple[str, ...]:
        return ("h", "t") if len(self.results) < self.tosses else ()

    def fire(self, timer: str) -> None:
        self.results += timer


def tossers(tosses: int) -> Model:
    adapter = Objects(partial(Tosser, tosses=tosses), node_ids(2))
    return Model(protocol=adapter, properties=(shallow,), observe=lambda node: len(node.results))


@pytest.mark.slow
def test_existing_code_gets_walks_and_its_trace_is_confirmed() -> None:
    report = check(tossers(DEEP), max_states=100 * LIMIT)

    assert is_found_by_walk(report)
    assert "confirmed" in dict(report.overview)


def test_the_walks_do_not_affect_the_audit_of_existing_code() -> None:
    assert searched(check(tossers(4))) == searched(check(tossers(4), side_walks=False))
