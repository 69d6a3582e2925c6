"""Systems whose batches get columns: their results, their workers, and the note on plain calls."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from inspect import getsourcelines
from pathlib import Path
from typing import Any

import pytest

from paxiom import Bound, Model, TransitionSystem, Verdict, action, always, check, eventually
from paxiom.model_check.explore.check import search
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.result import Result
from paxiom.model_check.explore.transition_systems import audits, batched, questions
from paxiom.model_check.model.deadlock import with_deadlock_freedom
from paxiom.spec.property import Kind
from support.helpers.following import following_small_blocks
from support.models.random.meetings import meetings
from support.models.random.shapes import bare_search
from support.models.random.systems import random_system

Digits = tuple[int, ...]


@dataclass(frozen=True)
class Dials(TransitionSystem[Digits]):
    """Each dial turns from 0 to 3."""

    count: int

    def initial(self) -> Iterator[Digits]:
        yield (0,) * self.count

    @action(i=lambda self: range(self.count))
    def turn(self, digits: Digits, i: int) -> Iterator[Digits]:
        if digits[i] < 3:
            yield *digits[:i], digits[i] + 1, *digits[i + 1 :]


@always
def is_small(digits: Digits) -> bool:
    return all(digit <= 3 for digit in digits)


@always
def is_small_with_try(digits: Digits) -> bool:
    try:
        return max(digits) <= 3
    except ValueError:
        return False


def dials(count: int, *properties: Any, **fields: Any) -> Model:
    return Model(protocol=Dials(count), properties=(is_small, *properties), **fields)


def summary(result: Result) -> tuple[object, ...]:
    counts = result.states, result.transitions, result.levels, result.actions, result.pruned
    findings = result.examples, result.warnings, result.liveness
    return result.verdict, result.stopped, counts, findings, result.violation


@pytest.fixture(autouse=True)
def few_audits(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(audits, "AUDIT_CALLS", 0)


# --- columns against plain calls ----------------------------------------------------------------


@pytest.mark.parametrize("kind", Kind)
def test_columns_change_neither_the_result_nor_the_trace(kind: Kind) -> None:
    """These seeds have two bounds, no bound, and one bound."""
    models = [random_system(seed, kind) for seed in (0, 1, 3)]
    with following_small_blocks():
        followed = [summary(search(model)) for model in models]

    assert followed == [summary(search(model)) for model in models]


@pytest.mark.thorough
@pytest.mark.parametrize("seed", [7, 2, 9])
def test_columns_change_no_deadlock_with_symmetry(seed: int) -> None:
    model = with_deadlock_freedom(meetings(seed))
    with following_small_blocks():
        followed = summary(search(model, Options(workers=1)))

    assert followed == summary(search(model, Options(workers=1)))


# --- workers, which no patch reaches ------------------------------------------------------------

LOW = Bound("low", lambda digits: digits[0] + digits[1] < 6)
LARGE = {
    "liveness": dials(
        7, is_small_with_try, eventually(lambda digits: digits[0] > 1), bounds=(LOW,)
    ),
    "a violation": dials(
        7, is_small_with_try, always(lambda digits: digits[2:] != (3, 2, 3, 2, 3))
    ),
    "a deadlock": with_deadlock_freedom(dials(7, is_small_with_try)),
}


@pytest.mark.thorough
@pytest.mark.parametrize("case", LARGE)
def test_workers_follow_the_code_and_change_no_result(
    case: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A worker reports each function that it has tried to follow in vain. Only one has a try."""
    model = LARGE[case]
    alone = search(model, Options(workers=1))
    cut = search(model, Options(workers=1, max_states=9_000))
    monkeypatch.setattr(batched, "START_SECONDS", 0)
    monkeypatch.setattr(batched, "NOTED_CALLS", 1)
    monkeypatch.setattr(questions, "MIN_LANES", 10**9)  # so this process tries none
    shared = search(model, Options(workers=2))
    shared_cut = search(model, Options(workers=2, max_states=9_000, checkpoint=tmp_path))
    resumed = search(model, Options(workers=2, resume=tmp_path))

    assert summary(alone) == summary(shared) == summary(resumed)
    assert summary(cut) == summary(shared_cut)
    assert cut.stopped
    assert shared.workers == shared_cut.workers == resumed.workers == 2
    assert [text.split()[0] for text in shared.unfollowed] == ["is_small_with_try"]
    if case == "liveness":
        bare = bare_search(replace(model, properties=()))
        assert (alone.states, alone.transitions) == (bare.states, bare.transitions)
    else:
        assert alone.verdict is Verdict.VIOLATED


# --- the note on plain calls --------------------------------------------------------------------


class Careful(Dials):
    """Its action has a statement that is not followed."""

    def turn(self, digits: Digits, i: int) -> Iterator[Digits]:
        try:
            yield from super().turn(digits, i)
        except IndexError:
            return


def line_of(function: Any, text: str) -> int:
    lines, first = getsourcelines(function)
    return next(number for number, line in enumerate(lines, first) if text in line)


def notes(model: Model, **options: Any) -> list[str]:
    report = check(model, workers=1, **options)
    assert report.verdict is Verdict.HOLDS
    return [line for line in " ".join(str(report).split()).split(" note ")[1:] if "slowed" in line]


@pytest.mark.parametrize(
    ("model", "name", "function"),
    [
        (dials(5, is_small_with_try), "is_small_with_try", is_small_with_try.predicate),
        (replace(dials(5), protocol=Careful(5)), "Careful.turn", Careful.turn),
    ],
    ids=["an invariant", "an action"],
)
def test_a_note_names_the_function_the_line_and_the_remedy(
    model: Model, name: str, function: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(batched, "NOTED_CALLS", 500)

    (note,) = notes(model)

    assert f"{name} (test_large_batches.py, line {line_of(function, 'try:')})" in note
    assert "Move it into a small function" in note


def test_cheap_plain_calls_get_no_note() -> None:
    assert notes(dials(5, is_small_with_try)) == []


def test_the_remedy_of_the_note_works(monkeypatch: pytest.MonkeyPatch) -> None:
    def is_low(digit: int) -> bool:
        try:
            return digit <= 3
        except TypeError:
            return False

    monkeypatch.setattr(batched, "NOTED_CALLS", 1)

    assert notes(dials(5, always(lambda digits: all(is_low(digit) for digit in digits)))) == []


def test_a_resumed_search_counts_the_earlier_plain_calls(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(batched, "NOTED_CALLS", 500)
    monkeypatch.setattr(batched, "BATCHES_PER_LIMIT", 1)
    model = dials(5, is_small_with_try)

    assert check(model, workers=1, max_states=1_000, checkpoint=tmp_path).stopped
    assert len(notes(model, resume=tmp_path)) == 1
