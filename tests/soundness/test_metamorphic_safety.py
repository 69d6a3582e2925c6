"""Relations between the verdicts on related random models.

They need no oracle, so they also test the semantics that both explorers share.
"""

import os
import pickle
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import replace
from inspect import unwrap
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import pytest
from hypothesis import assume, given
from hypothesis import strategies as st

from paxiom import Bound, Delivery, Model, Requests, Subject
from paxiom.model_check.explore.check import search
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.semantics.declarations import ClientRequest, Fire
from paxiom.model_check.semantics.global_state import initial_states, successors
from paxiom.model_check.semantics.states import GlobalState
from support.helpers.resumed_search import explore_in_stages
from support.helpers.sample_sizes import fewer_examples, seeds_by_tier
from support.models.from_functions import invariant
from support.models.random.covering import explore_all
from support.models.random.descriptions import Dice, describe
from support.models.random.protocols import NAMES, random_models
from support.models.random.renderings import NODE_BOUNDS
from support.models.random.second_items import with_second_items
from support.oracles.compare_explorers import exhausted, summary
from support.oracles.preserved_by_reduction import preserved

pytestmark = pytest.mark.thorough

MAX_STATES = 3_000


@st.composite
def small_models(draw: st.DrawFn) -> Model:
    """Draw a model in which each node takes at most two steps that change something."""
    model: Any = draw(random_models(symmetric=draw(st.booleans()), small=False))
    steps = 1 if len(model.nodes) == 3 else 2
    small: Model = replace(model, protocol=replace(model.protocol, steps=steps))
    return small


def observable(model: Model) -> set[object]:
    """Return all that an invariant can see of a model: one that excludes any of it is violated."""
    seen = set[object]()

    def record(*observed: object) -> bool:
        seen.add(observed)
        return True

    spy = invariant(record, Subject.NODES if model.monitor.initial() is None else Subject.ALL)
    spying = replace(model, properties=(spy,), observe=lambda state: state.phase)
    assume(search(spying, Options(symmetry=False, max_states=MAX_STATES)))
    return seen


def weaker_environments(model: Model) -> list[Model]:
    faults, network = model.faults, model.network
    more_faults = [
        replace(faults, **{kind: getattr(faults, kind) + 1})
        for kind in ("crashes", "crash_stops", "disk_losses")
    ]
    delivery = Delivery.ONCE if network.delivery is Delivery.FIFO else Delivery.DUPLICATING
    networks = [replace(network, delivery=delivery), replace(network, lossy=True, drops=None)]
    return [
        *(replace(model, network=each) for each in networks if each != network),
        *(replace(model, faults=each) for each in more_faults),
    ]


@fewer_examples
@given(small_models(), st.data())
def test_more_faults_or_a_weaker_network_hide_no_violation(
    model: Model, data: st.DataObject
) -> None:
    weaker = data.draw(st.sampled_from(weaker_environments(model)))

    assert observable(model) <= observable(weaker)


@fewer_examples
@given(small_models(), st.integers(1, 8))
def test_stopping_and_resuming_changes_nothing(model: Model, rounds: int) -> None:
    expected = search(model, Options(max_states=MAX_STATES // 10))
    assume(exhausted(expected))
    with TemporaryDirectory() as directory:
        result, _ = explore_in_stages(model, Path(directory), rounds)

    # A search that stops in the middle of a level reports the first violation that it has found.
    compared = ("verdict", "length") if expected.violation else ("verdict", "examples", "warnings")
    assert [preserved(result)[key] for key in compared] == [
        preserved(expected)[key] for key in compared
    ]


@fewer_examples
@given(small_models())
def test_diagnostics_change_nothing(model: Model) -> None:
    diagnosed = reference.explore(model, Options(max_states=200))
    bare = unwrap(reference.explore)(model, Options(max_states=200, reduce=False))

    assert summary(bare) == summary(replace(diagnosed, warnings=()))


def without_limits(model: Model) -> Model:
    """Lift all limits on timers and requests, and write all bounds as a single one."""

    def within_all(state: Any) -> bool:
        return all(bound.within(state) for bound in model.bounds)

    return replace(
        model,
        timer_budgets={},
        requests=Requests(nodes=model.nodes, commands=NAMES, per_node=None),
        bounds=(Bound("all bounds", within_all),),
    )


def limit_on(model: Model, node: str, event: object) -> tuple[str, int | None]:
    """Return what an event counts as, and how many of that the model allows at a node."""
    if isinstance(event, Fire):
        name = "tick" if event.timer == "tick" else "Poke"
        return name, model.timer_budgets.get(name)
    if isinstance(event, ClientRequest):
        for workload in model.workloads:
            if node in model.select(workload.nodes) and event.command in workload.commands:
                return "request", workload.per_node
        return "request", 0
    return "other", None


def states_within_limits(model: Model) -> Iterator[GlobalState]:
    """Explore the model without its limits, and count the events of each node directly."""
    unlimited = without_limits(model)
    pending: list[tuple[GlobalState, tuple[tuple[str, str], ...]]] = []
    pending += [(state, ()) for state in initial_states(unlimited)]
    seen = set(pending)
    while pending:
        state, counted = pending.pop()
        yield state
        for step in successors(unlimited, state):
            if step.target is None or step.target == state or step.pruned_by:
                continue
            name, limit = limit_on(model, step.node, step.event)
            if limit is not None and counted.count((step.node, name)) >= limit:
                continue
            now_counted = counted if limit is None else (*counted, (step.node, name))
            following = step.target, tuple(sorted(now_counted))
            if following not in seen:
                seen.add(following)
                pending.append(following)


def limited_models(seeds: range) -> Iterator[Model]:
    """Yield models whose two nodes have enough steps to reach a limit of two events."""
    for seed in seeds:
        drawn = describe(seed)
        if not drawn.is_system and len(drawn.protocol.nodes) == 2:
            model = Model(
                protocol=replace(drawn.protocol, steps=2, tireless=False),
                properties=(),
                requests=Requests(nodes=drawn.protocol.nodes[:1], commands=NAMES[:1]),
                bounds=NODE_BOUNDS[: seed % 2],
            )
            yield with_second_items(model, Dice(seed))


@seeds_by_tier(thorough=40, slow=80)
def test_each_budget_workload_and_bound_removes_exactly_what_exceeds_it(seeds: range) -> None:
    compared = 0
    for model in limited_models(seeds):
        if explored := explore_all(model, MAX_STATES // 4):
            found = {(state.locals, state.flight) for state in explored.states}

            assert found == {(state.locals, state.flight) for state in states_within_limits(model)}
            compared += 1

    assert compared > len(seeds) / 5


SEARCH_ALL = """
import pickle, sys
from paxiom.model_check.explore.check import search
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.rerun import steps_of
from paxiom.model_check.semantics import atomic_start
from support.models.from_functions import invariant, model_of
atomic_start._why_effect_matters = lambda *_: ""  # as conftest.py does for random protocols
for protocol, parts in pickle.load(sys.stdin.buffer):
    model = model_of(protocol, invariant(lambda s: len(s.known) < 2), **parts)
    for plain_first in (False, True):
        found = search(model, Options(plain_first=plain_first, max_states=500))
        print(found.verdict, found.states, found.violation and steps_of(found.violation.trace))
"""


def test_the_hash_seed_changes_nothing() -> None:
    models = []

    @fewer_examples
    @given(small_models())
    def collect(model: Model) -> None:
        names = "network", "faults", "requests", "monitor", "symmetry"
        models.append((model.protocol, {name: getattr(model, name) for name in names}))

    collect()
    one, other = (
        subprocess.check_output(  # noqa: S603 - our own interpreter
            [sys.executable, "-P", "-c", SEARCH_ALL],
            input=pickle.dumps(models),
            env=os.environ | {"PYTHONHASHSEED": seed, "PYTHONPATH": os.pathsep.join(sys.path)},
        ).splitlines()
        for seed in ("1", "2")
    )

    assert len(one) == 2 * len(models)
    assert one == other
