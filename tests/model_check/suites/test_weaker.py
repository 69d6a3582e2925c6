"""A suite or a sweep has the rows of each weaker command, and its report says which ran."""

from dataclasses import dataclass, replace
from functools import partial
from textwrap import dedent
from typing import Annotated, Any

import pytest

from paxiom import (
    Model,
    ModelError,
    TransitionSystem,
    UserError,
    Vary,
    Verdict,
    action,
    always,
    check,
    eventually,
    reachable,
    suite,
)
from paxiom.model_check.explore.check import search
from paxiom.model_check.explore.limits import Limit, OutOfStates, OutOfTime
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.model.selection import Selection
from paxiom.model_check.protocols.mutant import Mutant
from paxiom.model_check.targets.target import Target
from paxiom.model_check.verification.chain import _further_rows
from paxiom.testing import ModelCheck
from support.helpers.command import Run, write
from support.helpers.findings import findings_of

pytestmark = pytest.mark.usefixtures("plain_first")

DEFAULTS = "(the defaults)"
Top = Annotated[int, Vary(1, 2)]
check_suite = partial(check, suite=True, workers=1)
check_sweep = partial(check, sweep=True, workers=1)
both = pytest.mark.parametrize("run", [check_suite, check_sweep], ids=["suite", "sweep"])


@pytest.fixture(autouse=True)
def tiny_shares(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("SUITE_WORK", "NEAR_WORK", "DRAW_WORK", "LAST_WORK"):
        monkeypatch.setattr(f"paxiom.model_check.suites.sweep.{name}", 1)
    monkeypatch.setattr("paxiom.model_check.suites.sweep.MAX_WALKS", 1)


@dataclass(frozen=True)
class Counter(TransitionSystem):
    """Counts up to its top, or forever if that is negative."""

    top: int

    def initial(self):
        yield 0

    @action
    def add(self, count):
        if count != self.top:
            yield count + 1


@eventually
def moves(count):
    return count > 0


@reachable
def two(count):
    return count == 2


def counter(top: int, *more: Any, below: float = float("inf"), kind: type = Counter) -> Model:
    small = replace(always(lambda count: count < below), name="small")
    return Model(protocol=kind(top), properties=(small, *more))


class Quitting(Counter):
    """A random walk ends long before the top."""

    @action
    def quit(self, count):
        if count >= 0:
            yield -1

    @action
    def add(self, count):
        if 0 <= count < self.top:
            yield count + 1


@both
@pytest.mark.parametrize("row", ["--top 1", "--without small", "--walks 1"])
def test_a_deep_bug_in_the_defaults_is_found(run: Any, row: str) -> None:
    @suite(row)
    def model(top: Top = 40) -> Model:
        return counter(top, below=40, kind=Quitting)

    report = run(model)

    assert (report.violated, report.suite.failed) == ("small", DEFAULTS)


@pytest.mark.parametrize(
    ("rows", "options", "names"),
    [
        (["--top 1"], {}, ["--top 1", DEFAULTS, "--top 4"]),
        (["--top 3"], {}, ["--top 3", "--top 4"]),
        (["--no-liveness"], {}, [DEFAULTS, "--top 4"]),
        (["--without two"], {}, ["--without two", DEFAULTS, "--top 4"]),
        (["--without two"], {"without": ["two"]}, ["--without two", "--top 4"]),
    ],
)
def test_the_defaults_run_once(rows: list[str], options: Any, names: list[str]) -> None:
    @suite(*rows, costly=["--top 4"])
    def model(top: int = 3, *, liveness: bool = False) -> Model:
        return counter(top, moves) if liveness else counter(top, *[two] * (top > 1))

    report = check_suite(model, **options)

    assert report.verdict is Verdict.HOLDS
    assert list(report) == names
    assert report.suite.left_out == {}


def test_a_costly_row_stands_for_the_defaults_in_its_own_place() -> None:
    @suite("--top 1", costly=["--top 2", "--top 3"])
    def model(top: int = 3) -> Model:
        return counter(top)

    assert list(check_suite(model)) == ["--top 1", "--top 2", "--top 3"]


@both
def test_the_defaults_must_reach_their_goal(run: Any) -> None:
    @suite("--top 2")
    def model(top: Top = 1) -> Model:
        return counter(top, two)

    report = run(model)

    assert (report.verdict, report.suite.failed) == (Verdict.VACUOUS, DEFAULTS)


@both
def test_a_required_option_leaves_no_defaults_unless_it_is_given(run: Any) -> None:
    @suite("--top 1", "--step 2 --top 2")
    def model(top: Top, step: Top = 1) -> Model:
        return counter(top, below=2 if (top, step) == (2, 1) and is_flawed else 9)

    is_flawed = False
    assert run(model)
    is_flawed = True
    assert run(partial(model, top=2)).violated == "small"


@both
@pytest.mark.parametrize("error", [ModelError, ValueError])
def test_rejected_defaults_are_a_finding(run: Any, error: type[Exception]) -> None:
    @suite("--top 1")
    def model(top: Top = 3) -> Model:
        if top == 3:
            raise error("a slip")
        return counter(top)

    assert list(findings_of(run(model))) == ["rejected defaults"]
    assert run(model, accept=["rejected defaults"])


class Skipping(Counter):
    """Goes wrong only with a top of 7 or more."""

    @action
    def add(self, count):
        if count < self.top:
            yield count + (10 if count == 6 else 1)


@both
def test_the_defaults_have_the_bounds_of_a_mutant(run: Any) -> None:
    @suite("", "--top 2")
    def model(top: Top = 1, protocol: type[Counter] = Counter) -> Model:
        return counter(top, below=10, kind=protocol)

    mutant = Mutant(Skipping, model, None, {"top": 7})
    target = replace(Target.of(model), mutant=mutant, mutant_name="Skipping")

    report = run(target)

    assert (report.violated, report.suite.failed) == ("small", "(the defaults of the mutant)")
    assert report[DEFAULTS]


@both
@pytest.mark.parametrize(
    ("limit", "reason"),
    [
        ({"max_states": 40}, OutOfStates),
        pytest.param({"max_seconds": 3}, OutOfTime, marks=pytest.mark.slow),
    ],
)
def test_the_defaults_must_end(run: Any, limit: Any, reason: type) -> None:
    @suite("--top 1")
    def model(top: Top = -1) -> Model:
        return counter(top)

    report = run(model, **limit)

    assert (report.verdict, type(report.stopped)) == (Verdict.INCOMPLETE, reason)
    assert report.suite.failed == DEFAULTS
    assert "Lower the defaults" in report.description


def test_endless_defaults_hide_no_bug_elsewhere_from_a_sweep() -> None:
    def model(top: Top = -1) -> Model:
        return counter(top, below=2) if top == 2 else counter(top)

    assert check_sweep(model).suite.failed == "--top 2"


@both
@pytest.mark.parametrize("has_walks", [True, False])
def test_only_the_defaults_take_side_walks(
    run: Any, monkeypatch: pytest.MonkeyPatch, *, has_walks: bool
) -> None:
    with_walks = []

    def noting(model: Model, options: Any) -> Any:
        if options.side_walks:
            with_walks.append(model.protocol.top)
        return search(model, options)

    @suite("--top 1")
    def model(top: Top = 40) -> Model:
        return counter(top)

    monkeypatch.setattr("paxiom.model_check.suites.trials.search", noting)
    assert run(model, side_walks=has_walks)

    assert with_walks == ([40] if has_walks else [])


@suite("--top 1", "--top 4 --no-liveness", "--top 2 --liveness")
def marked(top: Top = 3, *, liveness: bool = False, below: int = 9) -> Model:
    return counter(top, moves) if liveness else counter(top, below=below)


@pytest.mark.parametrize(
    "target", [partial(marked, liveness=True), Target.of(marked).given(["--liveness"])]
)
def test_the_report_says_which_rows_had_a_check(target: Any) -> None:
    report = check_suite(target)

    assert {part.name: "moves" in part for part in report.parts} == {
        "--top 1 --no-liveness": False,
        "--top 1": True,
        "--top 4 --no-liveness": False,
        "--top 2 --liveness": True,
        "--no-liveness": False,
        DEFAULTS: True,
    }
    assert dict(report.overview)["--liveness"].startswith("in 3 of 6 configurations")
    assert "in every row" not in dict(report.overview)


@both
@pytest.mark.parametrize(("below", "row"), [(1, "--top 1"), (4, "--top 4")])
def test_a_check_loses_no_row_and_no_property(run: Any, below: int, row: str) -> None:
    report = run(partial(marked, liveness=True, below=below))

    assert report.violated == "small"
    assert report.suite.failed.startswith(row)
    assert report.suite.failed.endswith("--no-liveness")
    assert "--liveness" not in report.snippet


def test_a_row_is_marked_against_a_check_that_is_on_by_default() -> None:
    @suite("--top 4 --no-liveness")
    def model(top: int = 3, *, liveness: bool = True) -> Model:
        return counter(top, moves) if liveness else counter(top)

    assert list(check_suite(partial(model, liveness=True))) == ["--top 4 --no-liveness", DEFAULTS]


@both
def test_an_option_may_need_the_check(run: Any) -> None:
    @suite("--top 2")
    def model(top: Top = 1, *, liveness: bool = False, fair: bool = False) -> Model:
        if fair and not liveness:
            raise ValueError("--fair needs --liveness")
        return counter(top, moves)

    assert run(partial(model, liveness=True, fair=True)).strict()


def test_it_is_an_error_if_no_row_can_have_the_check() -> None:
    @suite("--top 1 --no-liveness")
    def model(top: int, *, liveness: bool = False) -> Model:
        return counter(top, moves) if liveness else counter(top)

    with pytest.raises(UserError, match="no row can be checked with --liveness"):
        check_suite(partial(model, liveness=True))


@pytest.mark.thorough
def test_a_sweep_does_not_pass_if_no_row_with_the_check_has_ended() -> None:
    def model(top: Top, *, liveness: bool = False) -> Model:
        return counter(-1, moves) if liveness else counter(top)

    report = check_sweep(partial(model, liveness=True), max_states=9, reference=True)

    assert report.verdict is Verdict.INCOMPLETE
    assert not isinstance(report.stopped, Limit)


@pytest.mark.parametrize("mode", ["suite", "sweep"])
def test_no_test_excuses_that_no_row_ran(model_check: ModelCheck, mode: str) -> None:
    with pytest.raises(pytest.fail.Exception, match="no row has run"):
        model_check(marked, workers=1, max_seconds=1e-9, allow_incomplete=True, **{mode: True})


@pytest.mark.parametrize(
    ("options", "names"),
    [
        ([], ["--top 2"]),
        (["--refinement"], ["--top 2"]),
        (["--liveness"], [DEFAULTS, "--refinement", "--top 2"]),
        (["--liveness", "--top=3"], [DEFAULTS, "--refinement"]),
    ],
    ids=str,
)
def test_a_check_costs_verify_no_row(options: list[str], names: list[str]) -> None:
    @suite("--top 2")
    def model(top: int = 1, *, liveness: bool = False, refinement: bool = False) -> Model:
        return counter(top + refinement, *[moves] * liveness)

    report = _further_rows(Target.of(model).given(options), Selection.of, Options(workers=1))

    assert list(report) == names
    assert not any("moves" in row for row in report.parts)


def test_a_sweep_names_the_limit_that_stopped_its_rows() -> None:
    def model(top: Annotated[int, Vary(1, 50)] = 1) -> Model:
        far = replace(reachable(lambda count: count < 0), name="far")
        return counter(top, far) if top > 1 else counter(top)

    report = check_sweep(model, max_states=5)

    assert report.verdict is Verdict.INCOMPLETE
    assert report.description.startswith("Raise --max-states")


@pytest.mark.parametrize(
    ("name", "command"),
    [
        ("top", "paxiom check long.py --top 50 --max-states 9 --strict"),
        ("trace", "paxiom check long.py --max-states 9 --strict -- --trace 50"),
    ],
)
def test_the_command_for_a_row_has_the_limit_and_strict(
    paxiom: Run, name: str, command: str
) -> None:
    source = f"""
        from dataclasses import dataclass
        from paxiom import *

        @dataclass(frozen=True)
        class Counter(TransitionSystem):
            top: int

            def initial(self):
                yield 0

            @action
            def add(self, count):
                yield min(count + 1, self.top)

        @always
        def natural(count):
            return count >= 0

        @suite("--{name} 50")
        def model({name}: int = 1):
            return Model(protocol=Counter({name}), properties=(natural,))
    """
    file = write("long.py", dedent(source))

    ran = paxiom("check", file, "--suite", "--workers", "1", "--max-states", "9", "--strict")

    assert f"  {command}" in ran.out.splitlines()
    assert paxiom(*command.split()[1:]).code == ran.code == 3
