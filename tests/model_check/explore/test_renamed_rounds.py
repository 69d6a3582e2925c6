"""States with lower rounds stand for those with higher ones: compared on runs that rename nothing.

Each state of such a run, in which rounds rise and rise, must be like the one that stands for it:
properties judge both alike, the same steps are possible, and lead to states that correspond again.
"""

import random
from collections import Counter
from collections.abc import Callable
from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from paxiom.impl.ben_or import BenOr
from paxiom.model_check.explore import reference
from paxiom.model_check.explore.unbounded_rounds import States
from paxiom.model_check.learn.flp.valency import until_decided
from paxiom.model_check.model.model import Model, ModelError
from paxiom.model_check.protocols.hotstuff.liveness import hotstuff_liveness
from paxiom.model_check.protocols.hotstuff.liveness_bugs import TwoPhases
from paxiom.model_check.protocols.paxos.dueling import paxos_dueling
from paxiom.model_check.protocols.raft.elections import raft_elections
from paxiom.model_check.semantics.global_state import GlobalState, initial_state, satisfied
from support.random.rounds import counting_models

MODELS: dict[str, Callable[[], Model]] = {
    "coins": lambda: until_decided(BenOr, apart=2),
    "elections": lambda: raft_elections(nodes=3, max_round_gap=2),
    "rivals": lambda: paxos_dueling(max_round_gap=2),
    "views": lambda: hotstuff_liveness(protocol=TwoPhases),
}


def judged(model: Model, state: GlobalState) -> list[bool]:
    """Ask each property about a state."""
    return [satisfied(model, state, prop) for prop in model.properties]


class Trusting(States):
    """States that are renamed without a check that it makes no difference."""

    def _require_same(self, state: GlobalState, renamed: GlobalState) -> None: ...


def first_difference(
    model: Model, seed: int, steps: int = 25, kind: type[States] = Trusting
) -> int | None:
    """Take random steps without renaming, and the same between renamed states."""
    chance, states = random.Random(seed), kind(model)  # noqa: S311 - reproducible
    real = initial_state(model)
    stand_in = states.renamed(real)
    for number in range(steps):
        after = [
            [
                (s.node, s.outcome.action, s.pruned_by, s.target and states.renamed(s.target))
                for s in taken
            ]
            for taken in (states.successors(real), states.successors(stand_in))
        ]
        same = states.renamed(real) == stand_in and Counter(after[0]) == Counter(after[1])
        if not same or judged(model, real) != judged(model, stand_in):
            return number
        possible = [step for step in states.successors(real) if step.target]
        if not possible:
            break
        step = chance.choice(possible)
        assert step.target
        real, stand_in = step.target, states.renamed(step.target)
    return None


@pytest.mark.thorough(after=2)
@pytest.mark.parametrize("name", MODELS)
def test_a_long_run_is_like_the_one_with_low_rounds(name: str) -> None:
    model = MODELS[name]()

    assert all(first_difference(model, seed) is None for seed in range(3))


@pytest.mark.thorough
@given(counting_models(), st.integers(0, 1000))
def test_random_protocols_cannot_tell_which_rounds_they_are_in(model: Model, seed: int) -> None:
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

    def _with_low_rounds(self, state: GlobalState) -> GlobalState:
        return super()._with_low_rounds(replace(state, flight=frozenset()))


@pytest.mark.parametrize("mistake", [ClosesEveryGap, LooksAtTheHighest, ForgetsWhatIsInFlight])
def test_a_mistake_in_the_renaming_shows(mistake: type[States]) -> None:
    model = raft_elections(nodes=2, max_round_gap=3)

    assert any(first_difference(model, seed, kind=mistake) is not None for seed in range(20))


@pytest.mark.parametrize("mistake", [ClosesEveryGap, LooksAtTheHighest])
def test_the_search_itself_notices_a_mistake(
    mistake: type[States], monkeypatch: pytest.MonkeyPatch
) -> None:
    """It compares each state with the one that stands for it."""
    monkeypatch.setattr(States, "_lowest", vars(mistake)["_lowest"])

    with pytest.raises(ModelError, match="cannot be renamed"):
        reference.explore(raft_elections(nodes=2, max_round_gap=3))
