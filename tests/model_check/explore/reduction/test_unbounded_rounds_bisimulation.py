"""Renumbering rounds is a bisimulation: tested on traces with the original round numbers.

Each state of such a trace must be equivalent to its representative: both satisfy the same
properties and enable the same steps, which lead to equivalent states again.
"""

import random
from collections import Counter
from collections.abc import Callable
from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.explore.reduction.unbounded_rounds import States
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.model.model import Model
from paxiom.model_check.protocols.hotstuff.liveness import hotstuff_liveness
from paxiom.model_check.protocols.hotstuff.mutants import TwoPhases
from paxiom.model_check.protocols.paxos.dueling import paxos_dueling
from paxiom.model_check.protocols.raft.elections import raft_elections
from paxiom.model_check.semantics.evaluation import satisfied
from paxiom.model_check.semantics.global_state import initial_states
from paxiom.model_check.semantics.states import GlobalState
from support.models.random.rounds import counting_models
from support.models.unbounded_ben_or import until_decided

MODELS: dict[str, Callable[[], Model]] = {
    "coins": lambda: until_decided(max_gap=2),
    "elections": lambda: raft_elections(nodes=3, max_gap=2),
    "rivals": lambda: paxos_dueling(max_gap=2),
    "views": lambda: hotstuff_liveness(protocol=TwoPhases),
}


def evaluated(model: Model, state: GlobalState) -> list[bool]:
    """Evaluate each property in a state."""
    return [satisfied(model, state, prop) for prop in model.properties]


class Trusting(States):
    """Renumbers states without checking that this preserves behaviour."""

    def _require_equivalent(self, state: GlobalState, representative: GlobalState) -> None: ...


def first_difference(
    model: Model, seed: int, steps: int = 25, kind: type[States] = Trusting
) -> int | None:
    """Take random steps with the original rounds, and the same steps between representatives."""
    chance, states = random.Random(seed), kind(model)  # noqa: S311 - reproducible
    real = next(initial_states(model))
    stand_in = states.checked_representative(real)
    for number in range(steps):
        after = [
            [
                (
                    s.node,
                    s.outcome.action,
                    s.pruned_by,
                    s.target and states.checked_representative(s.target),
                )
                for s in taken
            ]
            for taken in (states.successors(real), states.successors(stand_in))
        ]
        same = states.checked_representative(real) == stand_in and Counter(after[0]) == Counter(
            after[1]
        )
        if not same or evaluated(model, real) != evaluated(model, stand_in):
            return number
        possible = [step for step in states.successors(real) if step.target]
        if not possible:
            break
        step = chance.choice(possible)
        assert step.target
        real, stand_in = step.target, states.checked_representative(step.target)
    return None


@pytest.mark.thorough
@pytest.mark.parametrize("name", MODELS)
def test_a_long_trace_matches_its_renumbered_version(name: str) -> None:
    model = MODELS[name]()

    assert all(first_difference(model, seed) is None for seed in range(3))


@pytest.mark.thorough
@given(counting_models(), st.integers(0, 1000))
def test_random_protocols_are_invariant_under_renumbering(model: Model, seed: int) -> None:
    assert first_difference(model, seed) is None


# --- mistakes ----------------------------------------------------------------------------------


class ClosesEveryGap(Trusting):
    """Keeps nothing but the order, so that a round started later may tie with another."""

    def _lowest(self, state: GlobalState) -> int | None:
        return None


class LooksAtTheHighest(Trusting):
    """Closes gaps in which a node that lags behind may still start a round."""

    def _lowest(self, state: GlobalState) -> int | None:
        last = [self.model.rounds.current(each.state) for each in state.locals if self.model.rounds]
        return max(each or 0 for each in last)


class ForgetsWhatIsInFlight(Trusting):
    """Leaves messages out, as if they had arrived."""

    def _normalize(self, state: GlobalState) -> GlobalState:
        return super()._normalize(replace(state, flight=frozenset()))


@pytest.mark.parametrize("mistake", [ClosesEveryGap, LooksAtTheHighest, ForgetsWhatIsInFlight])
def test_a_mistake_in_the_renumbering_is_detected(mistake: type[States]) -> None:
    model = raft_elections(nodes=2, max_gap=3)

    assert any(first_difference(model, seed, kind=mistake) is not None for seed in range(20))


@pytest.mark.parametrize("mistake", [ClosesEveryGap, LooksAtTheHighest])
def test_the_search_itself_detects_a_mistake(
    mistake: type[States], monkeypatch: pytest.MonkeyPatch
) -> None:
    """It compares each state with its representative."""
    monkeypatch.setattr(States, "_lowest", vars(mistake)["_lowest"])

    with pytest.raises(ModelError, match="cannot be renumbered"):
        reference.explore(raft_elections(nodes=2, max_gap=3))
