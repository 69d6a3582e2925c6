"""Asking for more never checks less: if a command fails, so does each stronger one.

A command is stronger if it adds ``--suite`` or ``--sweep``, or adds ``--liveness`` or
``--refinement`` to one of those. Each random model function has its flaws in single configurations,
so a command finds a flaw only if it checks that very configuration with that very property.
"""

from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from itertools import product
from random import Random
from typing import Annotated, Any

import pytest

from paxiom import (
    Model,
    ModelError,
    Report,
    TransitionSystem,
    UserError,
    Vary,
    Verdict,
    action,
    always,
    check,
    reachable,
    suite,
)
from paxiom.model_check.explore.limits import Limit
from paxiom.model_check.targets.target import Target
from support.helpers.sample_sizes import seeds_by_tier

SIZES = 1, 2, 3, 4
FLAWS = "small", "small", "audit", "goal", "rejected"
CHECKS = [(), ("liveness",), ("refinement",), ("liveness", "refinement")]
ACCEPT = "unused liveness", "unused refinement"  # the checks only select another model

Command = tuple[str, tuple[str, ...]]  # "plain", "suite" or "sweep", and the checks


@dataclass(frozen=True)
class Counter(TransitionSystem):
    """Counts up to its top. It may quit, so that a random walk seldom gets there."""

    top: int

    def initial(self):
        yield 0

    @action
    def add(self, count):
        if 0 <= count < self.top:
            yield count + 1

    @action
    def quit(self, count):
        if count > 0:
            yield -1


def random_row(rng: Random) -> str:
    choices = (
        ["", *(f"--size {size}" for size in SIZES)],
        ["", "", "--liveness", "--no-liveness"],
        ["", "", "--refinement", "--no-refinement"],
        ["", "", "--without small", "--without goal"],
        ["", "", "", "--walks 1"],
    )
    return " ".join(filter(None, map(rng.choice, choices)))


def random_function(rng: Random) -> tuple[Any, bool]:
    """Return a model function, and whether it has a flaw."""
    default = rng.choice(SIZES)
    flaws = {
        (rng.choice((default, *SIZES)), rng.random() < 0.3, rng.random() < 0.3): rng.choice(FLAWS)
        for _ in range(rng.choice((0, 1, 1, 2)))
    }
    for_safety = Vary(*rng.sample(SIZES, 2))
    for_liveness = Vary(*rng.sample(SIZES, 1), for_liveness=True)
    rows = [random_row(rng) for _ in range(rng.randint(1, 3))]

    @suite(*rows[:2], costly=rows[2:])
    def model(
        size: Annotated[int, for_safety, for_liveness] = default,
        *,
        liveness: bool = False,
        refinement: bool = False,
    ):
        flaw = flaws.get((size, liveness, refinement))
        if flaw == "rejected":
            raise ModelError("not this one")
        top = 6 * size  # only the lower sizes fit a share of work

        def invariant(name):
            return replace(always(lambda count: count < top or flaw != name), name=name)

        @reachable
        def goal(count):
            return count == 1 and flaw != "goal"

        lost = () if liveness or refinement else (invariant("audit"),)
        return Model(protocol=Counter(top), properties=(invariant("small"), goal, *lost))

    return model, bool(flaws)


def reports_of(function: Any, rng: Random) -> dict[Command, Report]:
    """Run each command, and omit those that are refused."""
    is_partial = rng.random() < 0.5
    options = rng.choice([{}, {}, {"properties": ["small"]}, {"max_states": 15}])
    reports = {}
    for mode, checks in product(("plain", "suite", "sweep"), CHECKS):
        target = Target.of(function).given([f"--{name}" for name in checks])
        with suppress(UserError):
            reports[mode, checks] = check(
                partial(function, **dict.fromkeys(checks, True)) if is_partial else target,
                suite=mode == "suite",
                sweep=mode == "sweep",
                accept=ACCEPT,
                reference=True,
                workers=1,
                **options,
            )
    return reports


def is_weaker(command: Command, other: Command) -> bool:
    (mode, checks), (other_mode, other_checks) = command, other
    return other_mode != "plain" and mode in ("plain", other_mode) and {*checks} <= {*other_checks}


def is_excusable(report: Report) -> bool:
    return isinstance(report.stopped, Limit)


def has_failed_row(report: Report) -> bool:
    """Whether a search has failed. A row with a check may refute a finding about the whole."""
    return bool(report.suite.failed) if report.suite else not report


def compare(seed: int) -> set[Verdict]:
    rng = Random(seed)  # noqa: S311 - no secrets
    function, has_flaw = random_function(rng)
    reports = reports_of(function, rng)
    for (command, weak), (other, strong) in product(reports.items(), repeat=2):
        if is_weaker(command, other) and has_failed_row(weak):
            case = f"seed {seed}: {command} is {weak!r}, but {other} is {strong!r}"
            assert not strong, case
            assert strong.violated or not weak.violated, case
            assert is_excusable(weak) or not is_excusable(strong), case
    if not has_flaw:
        assert len(reports) == 3 * len(CHECKS), f"seed {seed}: a command was refused"
        assert all(report or is_excusable(report) for report in reports.values()), seed
    return {report.verdict for report in reports.values()}


@pytest.fixture(autouse=True)
def tiny_shares(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("SUITE_WORK", "NEAR_WORK", "DRAW_WORK", "LAST_WORK"):
        monkeypatch.setattr(f"paxiom.model_check.suites.sweep.{name}", 1)
    monkeypatch.setattr("paxiom.model_check.suites.sweep.MAX_WALKS", 1)


@seeds_by_tier(thorough=5, slow=295)
def test_if_a_command_fails_so_does_each_stronger_one(seeds: range) -> None:
    verdicts = {verdict for seed in seeds for verdict in compare(seed)}

    assert verdicts == set(Verdict) - {Verdict.PROVED}
