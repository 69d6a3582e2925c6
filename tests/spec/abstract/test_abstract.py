"""Model-check the specs in small scopes, with and without their guards.

This cross-checks the proofs with the finite evaluator. It also distinguishes guards that safety
needs from those that only the induction needs.
"""

from collections.abc import Callable
from dataclasses import replace
from itertools import combinations

import pytest

from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference.explorer import explore
from paxiom.model_check.refinement.instance import instance
from paxiom.model_check.refinement.spec_model import spec_model
from paxiom.spec.abstract import pbft, view_change
from paxiom.spec.abstract.hotstuff import HotStuff
from paxiom.spec.abstract.pbft import Pbft
from paxiom.spec.abstract.view_change import ViewChange
from paxiom.spec.logic.structure import Rows, Scope
from paxiom.spec.logic.system import Spec, System
from support.models.broken_specs import without_guard
from support.oracles.compare_explorers import no_violation


def members(nodes: int, size: int) -> Rows:
    """Return the membership relation in which every set of this size is a quorum."""
    quorums = list(combinations(range(nodes), size))
    return frozenset((node, number) for number, own in enumerate(quorums) for node in own)


def view_changes(system: System) -> Scope:
    """Two replicas, views and values; two indexes, so that a view can inherit an entry."""
    sizes = {
        view_change.Node: 2,
        view_change.View: 2,
        view_change.Index: 2,
        view_change.Value: 2,
        view_change.Quorum: 1,
    }
    functions: dict[str, dict[tuple[int, ...], int]] = {
        "primary": {(0,): 0, (1,): 1},
        "first": {(): 0},
    }
    return Scope(system, sizes, {"member": members(2, 2)}, functions)


def byzantine(system: System) -> Scope:
    """Three of four replicas, one of them Byzantine, one view, one slot, two values."""
    sizes = {pbft.Node: 4, pbft.View: 1, pbft.Slot: 1, pbft.Value: 2, pbft.Quorum: 4}
    rigid = {"member": members(4, 3), "honest": frozenset({(0,), (1,), (2,)})}
    return Scope(system, sizes, rigid, {})


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("spec", "scope"),
    [pytest.param(ViewChange, view_changes, marks=pytest.mark.slow), (Pbft, byzantine)],
    ids=["vr", "pbft"],
)
def test_inductive_formulas_hold_in_every_state_of_a_small_scope(
    spec: type[ViewChange | Pbft], scope: Callable[[System], Scope]
) -> None:
    made = explore(spec_model(scope(spec().system)), Options(max_states=300_000))

    assert no_violation(made)
    assert made.states > 100


def alone(system: System) -> Scope:
    """One honest node, which is a quorum; two views, two blocks."""
    return instance(system, node=1)


def without(system: System, action: str, place: int) -> System:
    """Leave out a guard of an action."""
    changed = without_guard(system.actions[action], place)
    return replace(system, actions={**system.actions, action: changed})


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("spec", "scope", "action", "place"),
    [
        pytest.param(
            ViewChange,
            view_changes,
            "start_view",
            4,
            id="vr: not the longest log",
            marks=pytest.mark.slow,
        ),
        pytest.param(
            Pbft,
            byzantine,
            "send_prepare",
            2,
            id="pbft: two prepares in one view",
            marks=pytest.mark.slow,  # half a minute
        ),
        pytest.param(HotStuff, alone, "send_prepare", 2, id="hotstuff: two votes in one view"),
        pytest.param(HotStuff, alone, "send_prepare", 3, id="hotstuff: no locks"),
    ],
)
def test_without_a_guard_safety_is_violated(
    spec: type[Spec],
    scope: Callable[[System], Scope],
    action: str,
    place: int,
) -> None:
    system = without(spec().system, action, place)
    weak = replace(system, invariants={}, scenarios={})
    made = explore(spec_model(scope(weak)), Options(max_states=1_000_000))

    assert made.violation
    assert made.violation.name in system.safety
