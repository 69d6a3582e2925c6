"""The report on growth is cheap, however wide or large the states are."""

from collections import Counter
from dataclasses import make_dataclass, replace
from random import Random
from typing import Any

from paxiom.model_check.explore.diagnostics.growth import (
    WHOLE,
    _compared,
    _growing,
    _leaves,
    _multipliers,
)
from paxiom.model_check.semantics.purity.calls import polling_with
from support.models.from_functions import Scripted, model_of


def record_class(names):
    return make_dataclass("Record", [(name, Any, 0) for name in names], frozen=True)


def test_multipliers_are_those_of_leaving_out_each_field_in_turn():
    kinds = [record_class(names) for names in ("", "a", "ab", "ba", "abc", "ac")]
    random = Random(0)  # noqa: S311 - a seeded sample

    def record(depth):
        kind = random.choice(kinds)
        choices = [0, 1, None, *([record(depth - 1)] if depth else [])]
        return kind(*(random.choice(choices) for _ in kind.__match_args__))

    for size in range(60):
        states = [record(size % 2) for _ in range(size)]
        rows = list(map(_leaves, states))
        factors = {
            path: round(size / len({tuple((row | {path: 0}).items()) for row in rows}), 1)
            for path in sorted(set().union(*rows) - {WHOLE})
        }
        expected = [pair for pair in Counter(factors).most_common(4) if pair[1] > 1]

        assert list(_multipliers(states).items()) == expected


def test_fewer_states_are_examined_if_they_are_wide_or_large():
    usual = record_class("abcdefghij")(a=frozenset(range(50)))
    wide = record_class(f"f{number}" for number in range(600))()
    large = replace(usual, a=tuple(range(40_000)))

    counts = [len(_compared([state] * 30_000)) for state in (usual, wide, large)]

    assert counts == [20_000, 400, 99]


def test_a_very_long_log_still_keeps_growing():
    logs = [(0,) * length for length in range(5_000, 5_200)]
    model = model_of(Scripted(max))
    polls = []

    with polling_with(lambda: polls.append(None)):
        paths = list(_growing(model, 0, logs, old_count=100, threshold=144))

    assert paths == [WHOLE]
    assert 100 < len(polls) < 200
