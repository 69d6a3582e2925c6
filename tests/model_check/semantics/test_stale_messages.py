"""With ``UnboundedRounds(is_stale=...)``, only messages that nobody waits for are dropped."""

import random
from dataclasses import replace

import pytest

from paxiom import Model
from paxiom.model_check.semantics.global_state import initial_states, successors
from support.models.unbounded_ben_or import until_decided


def first_difference(model: Model, seed: int, steps: int = 40) -> int | None:
    """Take random steps, and the same on a network that keeps all messages."""
    chance = random.Random(seed)  # noqa: S311 - reproducible
    models = model, replace(model, rounds=None, bounds=())
    global_states = [next(initial_states(each)) for each in models]
    for number in range(steps):
        here, there = (
            {(step.node, step.event): step.target for step in successors(*each)}
            for each in zip(models, global_states, strict=True)
        )
        if here.keys() != there.keys():
            return number
        event = chance.choice([event for event, state in here.items() if state])
        global_states = [state for each in (here, there) if (state := each[event])]
    return None


@pytest.mark.thorough
def test_only_stale_messages_are_dropped() -> None:
    model = replace(until_decided(max_gap=1), bounds=())
    assert model.rounds

    assert [first_difference(model, seed) for seed in range(5)] == [None] * 5
    forgetful = replace(model, rounds=replace(model.rounds, is_stale=lambda *_: True))
    assert any(first_difference(forgetful, seed) is not None for seed in range(5))
