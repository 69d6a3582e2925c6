"""The engine against the oracle, on fixed models."""

import gc
import itertools
from contextlib import ExitStack
from dataclasses import replace
from typing import Any

import pytest

from paxiom import Bound, Decide, Property, Roles, Step, Subject, always, reachable
from paxiom.impl.paxos import Paxos
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.limits import infrequent_gc
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.progress import Progress
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.model.environment import Delivery, Faults, Network
from paxiom.model_check.protocols.paxos.mutants import IgnoresReportedVotes
from paxiom.spec.property import Kind
from support.helpers.watching import measure_always
from support.models.fault_free import paxos
from support.models.from_functions import N2, Scripted, invariant, model_of
from support.models.single_faults import NONE_OR_ONE
from support.models.transition_tables import temporal, verdict
from support.models.two_node_rules import AfterOpening, letters, sending
from support.oracles.compare_explorers import exhausted, summary
from support.oracles.two_phase_counts import two_phase

THOROUGH = pytest.mark.thorough
NETWORKS = [
    Network(delivery=delivery, lossy=lossy, drops=drops)
    for delivery, (lossy, drops) in itertools.product(
        Delivery, [(False, None), (True, None), (True, 1)]
    )
]


@pytest.mark.parametrize("faults", NONE_OR_ONE, ids=str)
@pytest.mark.parametrize(
    "network",
    [
        each if each == Network(delivery=each.delivery) else pytest.param(each, marks=THOROUGH)
        for each in NETWORKS
    ],
    ids=str,
)
def test_paxos_in_every_environment(network: Network, faults: Faults) -> None:
    """Two acceptors, one ballot, one value."""
    model = paxos(nodes=2, ballots=1, value_count=1, network=network, faults=faults)
    oracle = reference.explore(model, Options(max_states=50_000))

    assert exhausted(oracle)
    assert summary(explore(model, Options(reduce=False))) == summary(oracle)


@pytest.mark.thorough
@pytest.mark.parametrize("protocol", [Paxos, IgnoresReportedVotes])
def test_paxos_with_two_ballots(protocol: type[Paxos]) -> None:
    """Two acceptors, two ballots, two values, symmetry off."""
    model = paxos(protocol=protocol, nodes=2, ballots=2)

    assert summary(explore(model, Options(symmetry=False, reduce=False))) == summary(
        reference.explore(model)
    )


@pytest.mark.parametrize("managers", [1, 2, 3])
def test_two_phase_commit(managers: int) -> None:
    """Lamport's TwoPhase, symmetry off."""
    model = two_phase(managers)

    assert summary(explore(model, Options(symmetry=False, reduce=False))) == summary(
        reference.explore(model)
    )


@pytest.mark.thorough
@pytest.mark.parametrize("ballots", [1, 2])
def test_the_number_of_states_of_paxos_is_a_power(ballots: int) -> None:
    """Every state is reached by running the ballots one after the other, so their counts multiply.

    An acceptor ignores messages below its promise, and those stay in flight. So a state is
    determined by the progress of each ballot, and every combination is reachable in ballot order.
    """
    one = reference.explore(paxos(ballots=1)).states

    assert (
        explore(paxos(ballots=ballots), Options(symmetry=False, reduce=False)).states
        == one**ballots
    )


@pytest.mark.slow
def test_three_ballots_of_one_value() -> None:
    """Five million states: the power law again, at a size where a lost state would show."""
    one = reference.explore(paxos(ballots=1, value_count=1)).states

    assert explore(paxos(ballots=3, value_count=1), Options(reduce=False)).states == one**3


@pytest.mark.thorough
@pytest.mark.parametrize("symmetry", [pytest.param(True, marks=pytest.mark.slow), False])
def test_the_result_does_not_depend_on_the_workers(symmetry: bool) -> None:  # noqa: FBT001 - parametrised
    """One or two threads: identical counts and an identical trace."""
    model = paxos(protocol=IgnoresReportedVotes, ballots=2)
    one, two = (
        explore(model, Options(workers=workers, symmetry=symmetry, reduce=False))
        for workers in (1, 2)
    )

    assert summary(one) == summary(two)
    assert one.violation == two.violation


@pytest.mark.thorough
def test_a_limit_makes_the_search_incomplete() -> None:
    """A search that stops at a limit does not report HOLDS."""
    result = explore(paxos(ballots=2), Options(max_states=1_000, reduce=False))

    assert result.verdict is Verdict.INCOMPLETE
    assert result.stopped == "reached the limit of 1,000 states"
    assert result.states >= 1_000


@pytest.mark.parametrize(
    ("limit", "reason"),
    [({"max_seconds": 1e-9}, "1e-09 seconds"), ({"max_memory": 1}, "memory")],
)
def test_time_and_memory_are_limits_too(limit: dict[str, float], reason: str) -> None:
    """Both are checked between supersteps."""
    result = explore(paxos(ballots=3, value_count=1), Options(**limit, reduce=False))

    assert result.verdict is Verdict.INCOMPLETE
    assert reason in str(result.stopped)
    assert result.states < 177**3


@pytest.mark.thorough
def test_a_violation_takes_precedence_over_a_limit_on_the_same_level() -> None:
    """A violation is reported even if the search also reached a limit."""
    model = paxos(protocol=IgnoresReportedVotes, nodes=2, ballots=2)
    unlimited = explore(model, Options(reduce=False))
    limited = explore(model, Options(max_states=unlimited.states, reduce=False))

    assert limited.verdict is Verdict.VIOLATED
    assert len(limited.violation.trace) == len(unlimited.violation.trace)


@pytest.mark.thorough
def test_progress_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    """The reported state counts never decrease."""
    measure_always(monkeypatch)
    reports: list[Progress] = []
    explore(paxos(ballots=2, value_count=1), Options(on_progress=reports.append, reduce=False))

    states = [each.states for each in reports if each.phase == "exploring"]
    assert states == sorted(states)
    assert states[-1] > 0


def test_overlapping_searches_leave_garbage_collection_as_it_was() -> None:
    """A search in one thread may end before or after another one that began later."""
    original, one, other = gc.get_threshold(), ExitStack(), ExitStack()

    one.enter_context(infrequent_gc())
    during = gc.get_threshold()
    other.enter_context(infrequent_gc())
    assert gc.get_threshold() == during != original
    one.close()
    assert gc.get_threshold() == during
    other.close()

    assert gc.get_threshold() == original


@pytest.mark.slow
def test_handlers_are_called_once_per_local_state_and_event() -> None:
    """Millions of transitions cost thousands of handler calls."""
    result = explore(paxos(ballots=3, value_count=1), Options(reduce=False))

    assert result.handler_calls < result.transitions / 1_000


# --- invariants and goals ----------------------------------------------------------------------

STAYS_FINE = Scripted(lambda *_: "fine")
GOES_BAD = Scripted(lambda *_: "bad", nodes=(N2,))


@always(Subject.NODE)
def never_bad(state: str) -> bool:
    return state != "bad"


def test_a_node_that_is_down_reaches_no_goal() -> None:
    is_bad = reachable(Subject.NODE)(lambda state: state == "bad")

    assert verdict(model_of(STAYS_FINE, is_bad, faults=Faults(crash_stops=1))) == "VACUOUS"


@pytest.mark.parametrize(
    "first",
    [
        reachable(Subject.NODE, role="back")(lambda state: state == "idle"),
        always(Subject.NODE, role="front")(lambda state: state != "bad"),
        always(Subject.NODES, role="back")(lambda _: True),
    ],
    ids=["a goal that is met", "another role", "another subject"],
)
def test_an_invariant_is_checked_whatever_precedes_it(first: Property) -> None:
    protocol = Roles(front=STAYS_FINE, back=GOES_BAD)

    assert verdict(model_of(protocol, first, replace(never_bad, role="back"))) == "VIOLATED"


@pytest.mark.parametrize("pair", [("fine", "bad"), ("bad", "fine")], ids=" ".join)
def test_a_pair_is_checked_in_both_orders(pair: tuple[str, str]) -> None:
    protocol = Roles(front=STAYS_FINE, back=GOES_BAD)
    never_this_pair = invariant(lambda *states: states != pair, Subject.PAIR)

    assert verdict(model_of(protocol, never_this_pair)) == "VIOLATED"


# --- what a temporal property sees of a pruned step --------------------------------------------


def test_a_temporal_property_sees_the_history_after_a_pruned_step() -> None:
    """The premise becomes true only beyond the bound, where nothing is known of the response."""
    rules = {("a0", "go"): Step("far", (Decide("open"),))}
    closes = temporal(Kind.LEADS_TO, lambda _: False, Subject.HISTORY, after=bool)
    near = Bound("near", lambda state: state != "far")

    assert verdict(letters(rules, closes, monitor=AfterOpening(), bounds=(near,))) == "undecided"


@pytest.mark.parametrize("other", ["busy", "waiting"])
def test_a_temporal_property_sees_each_alternative_that_a_capacity_prunes(other: str) -> None:
    alternatives: Any = [sending("done", "XY"), sending(other, "XY")]
    finishes = temporal(Kind.EVENTUALLY, lambda nodes: "done" in nodes, Subject.NODES)
    model = letters({("a0", "go"): alternatives}, finishes, network=Network(capacity=1))

    assert verdict(model) == "undecided"
