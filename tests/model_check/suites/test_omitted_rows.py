"""A row of a suite or of a sweep runs, or the report says why it did not."""

from dataclasses import dataclass, replace
from functools import partial
from typing import Annotated, Any

import pytest

from paxiom import (
    Model,
    ModelError,
    Protocol,
    Step,
    Subject,
    UserError,
    Vary,
    Verdict,
    after_gst,
    always,
    check,
    eventually,
    node_ids,
    reachable,
    suite,
)
from paxiom.model_check.parameters.rows import suite_of
from paxiom.model_check.protocols import MODELS
from paxiom.model_check.suites.instances import DeclaredRows, Instance
from paxiom.model_check.targets.lookup import find
from paxiom.testing import ModelCheck
from support.helpers.findings import findings_of

pytestmark = pytest.mark.usefixtures("little_work", "plain_first")

Top = Annotated[int, Vary(1, 2, 3)]
Flag = Annotated[bool, Vary(False, True)]
check_suite = partial(check, suite=True, workers=1)
check_sweep = partial(check, sweep=True, workers=1)


@dataclass(frozen=True)
class Counter(Protocol[Any, Any]):
    """Counts up to its top, and starts again."""

    top: int
    nodes: tuple[Any, ...] = node_ids(1)

    def start(self, node: Any) -> Any:
        return Step(0)

    def timers(self, state: int) -> Any:
        return ("tick",)

    def fire(self, state: int, timer: Any) -> Any:
        return Step((state + 1) % (self.top + 1))


class Dice(Counter):
    """Each node throws one die."""

    def timers(self, state: int) -> Any:
        return () if state else ("throw",)

    def fire(self, state: int, timer: Any) -> Any:
        return [Step(face + 1) for face in range(self.top)]


@always(Subject.NODE)
def natural(count: int) -> bool:
    return count >= 0


@reachable(Subject.NODE)
def three(count: int) -> bool:
    return count == 3


@eventually(Subject.NODES)
def some_one(counts: Any) -> bool:
    return 1 in counts


def counter(top: int, *properties: Any) -> Model:
    return Model(protocol=Counter(top), properties=(natural, *properties))


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("nodes", "default", "row"), [(8, 6, ""), (9, 6, "--faces 1"), (10, 1, "--faces 6")]
)
def test_unfinished_defaults_and_cheap_rows_get_the_fair_runs_of_a_plain_check(
    nodes: int, default: int, row: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    @suite(row)
    def model(faces: Annotated[int, Vary(1, 6)] = default) -> Model:
        return Model(protocol=Dice(faces, node_ids(nodes)), properties=(some_one,))

    for share in ("SUITE_WORK", "DRAW_WORK"):
        monkeypatch.setattr(f"paxiom.model_check.suites.sweep.{share}", 1)

    plain = check(model(6), workers=1)
    swept = check_sweep(model)

    assert swept.violated == plain.violated == "some one"
    assert swept.counts
    assert plain.counts
    assert swept.counts.fair_runs == plain.counts.fair_runs > 0


@pytest.mark.parametrize("error", [ModelError, ValueError])
@pytest.mark.parametrize("broken", [1, 2], ids=["defaults", "another"])
def test_a_sweep_names_a_rejection_and_fails_for_the_defaults(
    error: type[Exception], broken: int
) -> None:
    def model(*, top: Top = 1, fast: Flag = False) -> Model:
        if top == broken and not fast:
            raise error("a slip")
        return counter(top)

    report = check_sweep(model)

    assert list(findings_of(report)) == (["rejected defaults"] if broken == 1 else [])
    assert "a slip" in dict(report.overview)["rejected"]
    assert bool(report.strict()) == (broken != 1)


@pytest.mark.parametrize("run", [check_suite, check_sweep], ids=["suite", "sweep"])
def test_each_reason_for_skipping_a_draw_has_one_example(run: Any) -> None:
    @suite("--walks 6 --draws 6 --large")
    def model(*, top: Top = 1, fast: Flag = False, large: bool = False) -> Model:
        if large and fast and top < 3:
            raise ValueError(f"{top} is too low")
        if large and not fast and top == 3:
            raise ValueError("a slip")
        return counter(top)

    texts = [text for _, text in run(model).overview]

    assert sum("is too low" in text for text in texts) == 1
    assert sum("a slip" in text and "--top 3" in text for text in texts) == 1


@pytest.mark.parametrize("run", [check_suite, check_sweep], ids=["suite", "sweep"])
@pytest.mark.parametrize("limit", [{}, {"max_states": 2}, {"max_seconds": 1e-9}], ids=str)
@pytest.mark.parametrize(
    "rows",
    [("--top 4", "--top 50", "--top 60"), ("--top 50", "--top 4 --walks 2")],
    ids=["first", "later"],
)
def test_no_limit_erases_the_finding_about_a_rejected_row(run: Any, limit: Any, rows: Any) -> None:
    @suite(*rows)
    def model(*, top: Top = 1, fast: bool = False) -> Model:
        if fast and top == 4:
            raise ModelError("a slip")
        return counter(top)

    report = run(partial(model, fast=True), **limit)

    assert sum("a slip" in text for text in findings_of(report).values()) == 1


@pytest.mark.parametrize("run", [check_suite, check_sweep], ids=["suite", "sweep"])
def test_a_row_without_a_removed_property_is_left_out(run: Any) -> None:
    @suite("", "--top 1 --without three")
    def model(*, top: Top = 3, goal: bool = True) -> Model:
        return counter(top, three) if goal else counter(top)

    report = run(partial(model, goal=False))

    assert list(findings_of(report)) == ["rejected --top 1 --without three"]
    assert "no property 'three'" in report.suite.left_out["--top 1 --without three"]


@pytest.mark.parametrize("run", [check_suite, check_sweep], ids=["suite", "sweep"])
def test_a_misspelt_property_in_a_row_is_an_error(run: Any) -> None:
    @suite("", "--without tree")
    def model(top: Top = 3) -> Model:
        return counter(top, three)

    with pytest.raises(UserError, match="row '--without tree': there is no property 'tree'"):
        run(model)


@pytest.mark.thorough
@pytest.mark.parametrize("name", MODELS)
@pytest.mark.parametrize("has_all_rows", [False, pytest.param(True, marks=pytest.mark.slow)])
def test_built_in_rows_are_built_or_left_out_with_any_switch(
    name: str, *, has_all_rows: bool
) -> None:
    target = find(name)
    # Building all rows takes minutes. Those with --without depend most on the options.
    first, *others = suite_of(target.source)
    rows = [first, *(replace(row, draws=0) for row in others if has_all_rows or row.without)]
    switches = [option for option in target.options() if option.kind is bool]

    for option in switches:
        flag = f"--no-{option.name}" if option.default else f"--{option.name}"
        built = [*DeclaredRows(target.given([flag]), rows).built()]

        assert len(built) == len(rows)
        assert all(isinstance(each, Instance) or each.reason for each in built)


@pytest.mark.parametrize("order", [1, -1])
@pytest.mark.parametrize(("own", "verdict"), [(1, Verdict.INCOMPLETE), (3, Verdict.PASSED)])
@pytest.mark.usefixtures("no_defaults")
def test_a_draw_and_an_equal_row_both_run(order: int, own: int, verdict: Verdict) -> None:
    @suite(*["--walks 15 --draws 3", f"--walks 5 --top {own}"][::order])
    def model(top: Top = 2) -> Model:
        return counter(top, three)

    report = check_suite(model)

    assert report.verdict is verdict
    assert len(report.parts) == 2


@pytest.mark.parametrize("run", [check_suite, check_sweep], ids=["suite", "sweep"])
def test_liveness_cannot_have_a_range(run: Any) -> None:
    @suite("--walks 2 --draws 2")
    def model(*, liveness: Flag = False) -> Model:
        return counter(1, some_one) if liveness else counter(1)

    with pytest.raises(UserError, match="liveness cannot have a range"):
        run(model)


@pytest.mark.parametrize("more", ["", "--top 2", "--draws 2"])
def test_a_sampled_row_needs_no_search_for_deadlocks_after_gst(more: str) -> None:
    @suite("", f"--walks 4 --liveness {more}")
    def model(*, top: Top = 1, liveness: bool = False) -> Model:
        return after_gst(counter(top), some_one) if liveness else counter(top)

    report = check_sweep(model, deadlock=True)

    assert report.verdict is Verdict.PASSED
    assert "deadlock freedom after GST" in dict(report.overview)["not checked"]


def test_a_sweep_fails_for_rejected_defaults_that_a_range_completes() -> None:
    def model(*, top: Top, fast: Flag = False) -> Model:
        if top == 1 and not fast:
            raise ModelError("a slip")
        return counter(top)

    assert check(model, sweep=True, workers=1).summary == "the defaults were left out: a slip"


def test_a_passing_test_shows_the_rejections(
    model_check: ModelCheck, monkeypatch: pytest.MonkeyPatch
) -> None:
    def model(*, top: Top = 1, fast: Flag = False) -> Model:
        if top == 2 and fast:
            raise ModelError("a slip")
        return counter(top)

    notices = list[str]()
    monkeypatch.setattr(model_check, "_show_notice", notices.append)
    model_check(model, sweep=True, workers=1)

    assert any("rejected: a slip" in notice for notice in notices)


@pytest.mark.parametrize("run", [check_suite, check_sweep], ids=["suite", "sweep"])
@pytest.mark.parametrize("option", ["liveness", "refinement"])
@pytest.mark.parametrize("row", ["--top 0", "--walks 2 --top 0"])
@pytest.mark.parametrize("other", ["--top 2 --{}", "--walks 2 --top 2 --{}", "--top 2"])
@pytest.mark.parametrize("is_marked", [False, True])
def test_a_row_runs_without_a_check_only_if_it_says_so(
    run: Any, option: str, row: str, other: str, *, is_marked: bool
) -> None:
    """With ``--top 0``, either check fails."""

    @suite(f"{row} --no-{option}" if is_marked else row, other.format(option))
    def model(*, top: Top = 1, liveness: bool = False, refinement: bool = False) -> Model:
        is_large = always(Subject.NODE)(lambda _: top > 0)
        return counter(top, is_large) if liveness or refinement else counter(top)

    report = run(partial(model, **{option: True}))

    assert bool(report.violated) != is_marked
    assert report.suite.left_out == {}
    assert any("--top 0" in name and f"--no-{option}" in name for name in report.suite.searched)


@pytest.mark.parametrize(
    ("default", "names"), [(False, ["--top 2"]), (True, ["--top 2 --no-liveness"])]
)
def test_a_mark_is_part_of_a_name_only_if_it_changes_the_model(
    names: list[str], *, default: bool
) -> None:
    @suite("--top 2 --no-liveness")
    def model(*, top: Top = 1, liveness: bool = default) -> Model:
        return counter(top, some_one) if liveness else counter(top)

    assert list(check_suite(model)) == [*names, "(the defaults)"]


def test_the_rows_after_the_cheap_searches_run_in_the_order_of_their_list() -> None:
    costly = ["--top 4", "--walks 2 --top 5", "--top 6"]

    @suite("--walks 2 --top 3", "--top 2", costly=costly)
    def model(*, top: Top = 1) -> Model:
        return counter(top)

    assert list(check_suite(model)) == ["--top 2", "(the defaults)", "--walks 2 --top 3", *costly]


@pytest.mark.parametrize("run", [check_suite, check_sweep], ids=["suite", "sweep"])
@pytest.mark.parametrize("option", ["liveness", "refinement"])
@pytest.mark.parametrize("row", ["--top 0", "--walks 2 --top 0"])
def test_a_row_has_a_check_that_is_on_by_default(run: Any, option: str, row: str) -> None:
    @suite(row, f"--top 2 --{option}")
    def model(*, top: Top = 1, liveness: bool = True, refinement: bool = True) -> Model:
        is_small = always(Subject.NODE)(lambda _: top > 0)
        return counter(top, is_small) if liveness and refinement else counter(top)

    assert run(partial(model, **{option: True})).violated


def test_the_example_of_a_row_that_does_not_apply_has_the_check() -> None:
    @suite("--top 1 --no-liveness", "--top 1 --liveness")
    def model(*, top: Top = 1, liveness: bool = False) -> Model:
        return counter(top, some_one) if liveness else counter(top)

    with pytest.raises(UserError, match="example, --top 1 --liveness: you gave --top 2"):
        check_suite(partial(model, top=2, liveness=True))
