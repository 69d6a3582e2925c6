"""Rows with --draws, whose walks are spread over configurations from the ranges."""

import re
import shlex
from dataclasses import dataclass
from functools import partial
from itertools import combinations
from pathlib import Path
from typing import Annotated, Any

import pytest

from paxiom import (
    Model,
    ModelError,
    NodeId,
    Protocol,
    Step,
    Subject,
    UserError,
    Vary,
    Verdict,
    always,
    check,
    node_ids,
    reachable,
    suite,
)
from paxiom.model_check.explore.limits import Limit
from paxiom.model_check.parameters.rows import SuiteRow, suite_of
from paxiom.model_check.parameters.space import Space, drawn_rows
from paxiom.model_check.suites.instances import draws_of
from paxiom.model_check.suites.schedule import SuiteSearch
from paxiom.model_check.targets.load import import_file
from paxiom.model_check.targets.lookup import find
from paxiom.protocols import raft
from support.helpers.command import Run
from support.helpers.watching import script_seconds

pytestmark = pytest.mark.usefixtures("paxiom")

COUNTER = """
from dataclasses import dataclass
from typing import Annotated
from paxiom import *

@dataclass(frozen=True)
class Counter(Protocol):
    step: int
    nodes: tuple = ("n1",)

    def start(self, node):
        return Step(0)

    def timers(self, count):
        return ["add"] if count == 0 else []

    def fire(self, count, timer):
        return Step(self.step)

@reachable(Subject.NODE)
def counted(count):
    return count > 1

Switch = Annotated[bool, Vary(False, True)]

@suite(ROWS)
def model(limit: int = 99, one: Switch = False, two: Switch = False, four: Switch = False):
    @always(Subject.NODE)
    def small(count):
        return count <= limit

    step = 1 + sum(size for size, is_on in ((1, one), (2, two), (4, four)) if is_on)
    return Model(protocol=Counter(step), properties=(small, counted))
"""


def counter(*rows: str) -> Any:
    Path("counter.py").write_text(COUNTER.replace("ROWS", ", ".join(map(repr, rows))))
    return import_file(Path("counter.py")).model


def options_in(rows: list[SuiteRow]) -> list[set[str]]:
    return [{*row.args} for row in rows]


def test_each_two_values_meet_in_a_few_draws() -> None:
    model = counter("--walks 60 --draws 6")
    values = "--one", "--no-one", "--two", "--no-two", "--four", "--no-four"

    draws = drawn_rows(suite_of(model)[0], model, {})

    assert [row.walks for row in draws] == [10] * 6
    for pair in combinations(values, 2):
        is_possible = pair[1] != pair[0].replace("--", "--no-")
        assert any({*pair} <= options for options in options_in(draws)) == is_possible


def test_the_draws_depend_only_on_the_seed() -> None:
    model = counter("--walks 3 --draws 3", "--walks 30 --draws 3")
    few, many = suite_of(model)

    by_seed = [options_in(drawn_rows(few, model, {}, seed)) for seed in range(5)]

    assert by_seed[0] == options_in(drawn_rows(many, model, {}))
    assert by_seed != by_seed[:1] * 5


def test_a_draw_is_valid_and_obeys_its_constraint() -> None:
    @suite("--walks 9 --draws 9")
    def model(
        nodes: Annotated[int, Vary(1, 2, 3, where=lambda x: len(x.nodes) != 2)] = 1,
        terms: Annotated[int, Vary(1, 2)] = 1,
    ) -> Any:
        if (nodes, terms) == (3, 2):
            raise ModelError("too many")
        return raft(nodes=nodes, terms=terms)

    draws = drawn_rows(suite_of(model)[0], model, {})

    assert sorted(row.text for row in draws) == [
        "--walks 3 --nodes 1 --terms 1",
        "--walks 3 --nodes 1 --terms 2",
        "--walks 3 --nodes 3 --terms 1",
    ]


@pytest.mark.thorough
@pytest.mark.usefixtures("no_defaults")
def test_a_row_passes_if_one_of_its_draws_reaches_the_goal() -> None:
    report = check(counter("--walks 16 --draws 8"), suite=True, workers=1)

    assert report.verdict is Verdict.PASSED
    assert [(part.name, part.brief) for part in report.parts] == [
        ("--walks 16 --draws 8", "16 random walks of 8 configurations")
    ]
    assert report.text(verbose=True).count("- --walks 2 ") == 8


@pytest.mark.thorough
@pytest.mark.usefixtures("no_defaults")
def test_a_row_is_incomplete_if_no_draw_reaches_the_goal() -> None:
    model = counter("--walks 8 --draws 2 --no-two --no-four")

    report = check(partial(model, one=False), suite=True, workers=1)

    assert (report.verdict, report.stopped) == (Verdict.INCOMPLETE, "no walk reached 'counted'")


@pytest.mark.thorough
@pytest.mark.parametrize("workers", ["1", "2"])
def test_a_failure_names_its_draw_and_the_command_repeats_it(paxiom: Run, workers: str) -> None:
    counter("--walks 16 --draws 8 --limit 7")

    ran = paxiom("check", "counter.py", "--suite", "--workers", workers)
    command = ran.out.partition("To reproduce it:")[2].split("\n")[1]
    again = paxiom(*shlex.split(command)[1:])

    assert "--walks 2 --limit 7 --one --two --four" in ran.out
    assert (ran.code, again.code) == (1, 1)
    assert again.out.splitlines()[0] == ran.out.splitlines()[0]


@pytest.mark.thorough
@pytest.mark.usefixtures("no_defaults")
def test_what_the_user_gives_is_not_drawn(paxiom: Run) -> None:
    counter("--walks 16 --draws 8 --limit 7")

    ran = paxiom("check", "counter.py", "--suite", "--workers", "1", "--no-four")

    assert ran.code == 0
    assert "16 random walks of 4 configurations" in " ".join(ran.out.split())


@dataclass(frozen=True)
class Idle(Protocol[int, None]):
    """Does nothing, in batches of any size."""

    batch: int
    nodes: tuple[NodeId, ...] = node_ids(1)

    def start(self, node: NodeId) -> Step[int]:
        return Step(self.batch)


IDLE = "no property", "no step"  # the findings of its models


@suite("--walks 4 --draws 2")
def idle(protocol: type[Idle] = Idle, batch: Annotated[int, Vary(1, 2)] = 1) -> Model:
    return Model(protocol=protocol(batch), properties=(), accept=IDLE)


@pytest.mark.parametrize("odd", [1, 2])
@pytest.mark.parametrize(
    ("operator", "verdict"), [(always, Verdict.VIOLATED), (reachable, Verdict.INCOMPLETE)]
)
def test_a_property_that_fails_in_any_one_draw_fails_the_row(
    operator: Any, verdict: Verdict, odd: int
) -> None:
    never = operator(Subject.NODE)(lambda _: False)

    @suite("--batch 3", "--walks 2 --draws 2")
    def model(batch: Annotated[int, Vary(1, 2)] = 3) -> Model:
        return Model(protocol=Idle(batch), properties=(never,) if batch == odd else ())

    assert check(model, suite=True, workers=1).verdict is verdict


def raising(error: Exception) -> Any:
    class Picky(Idle):
        def __init__(self, batch: int) -> None:
            if batch > 1:
                raise error
            super().__init__(batch)

    return partial(idle, protocol=Picky)


@pytest.mark.thorough
def test_what_only_the_class_of_the_user_rejects_is_not_avoided_in_silence() -> None:
    report = check(raising(ModelError("no batches")), suite=True, workers=1)

    assert report.verdict is Verdict.VACUOUS
    assert report.summary == "some rows were left out: no batches"
    with pytest.raises(UserError, match="--batch 2': a typo"):
        check(raising(ValueError("a typo")), suite=True, workers=1)


@pytest.mark.parametrize("error", [ModelError, ValueError])
@pytest.mark.parametrize("row", ["--walks 1 --draws 1", "--walks 9 --draws 9"])
@pytest.mark.parametrize("broken", [1, 2, 3])
def test_a_value_that_every_draw_rejects_is_an_error(
    error: type[Exception], row: str, broken: int
) -> None:
    @suite(row)
    def model(
        batch: Annotated[int, Vary(1, 2, 3)] = 1, nodes: Annotated[int, Vary(1, 2, 3, 4)] = 1
    ) -> Model:
        if batch == broken:
            raise error("a typo")
        return Model(protocol=Idle(batch, node_ids(nodes)), properties=(), accept=IDLE)

    with pytest.raises(ModelError, match=f"--batch {broken}.*: a typo"):
        check(model, suite=True, workers=1)


def test_a_row_is_drawn_only_when_its_turn_comes() -> None:
    built = []

    @always(Subject.NODE)
    def is_odd(batch: int) -> bool:
        return batch % 2 == 1

    @suite("--batch 1", "--batch 2", "--walks 2 --draws 2", costly=["--batch 9"])
    def model(batch: Annotated[int, Vary(3, 5)] = 1) -> Model:
        built.append(batch)
        return Model(protocol=Idle(batch), properties=(is_odd,))

    report = check(model, suite=True, workers=1)

    assert report.suite
    assert (report.violated, {*built}) == ("is odd", {1, 2})
    assert report.suite.not_searched == ["--walks 2 --draws 2", "--batch 9"]


@pytest.mark.parametrize("seed", range(4))
def test_a_value_that_few_combinations_accept_is_no_error(seed: int) -> None:
    @suite("--walks 1 --draws 1")
    def model(
        batch: Annotated[int, Vary(1, 2)] = 1, nodes: Annotated[int, Vary(range(1, 60))] = 1
    ) -> Model:
        if batch == 2 and nodes != 4:
            raise ModelError("a batch needs four nodes")
        return Model(protocol=Idle(batch), properties=(), accept=IDLE)

    assert len(drawn_rows(suite_of(model)[0], model, {}, seed)) == 1


@pytest.mark.parametrize("needed", [1, 4, 59])
def test_a_value_that_few_combinations_accept_is_drawn(needed: int) -> None:
    @always(Subject.NODE)
    def is_odd(batch: int) -> bool:
        return batch % 2 == 1

    @suite("--walks 2 --draws 2")
    def model(
        batch: Annotated[int, Vary(1, 2)] = 1, nodes: Annotated[int, Vary(range(1, 60))] = 1
    ) -> Model:
        if batch == 2 and nodes != needed:
            raise ModelError("a batch needs another number of nodes")
        return Model(protocol=Idle(batch), properties=(is_odd,))

    assert check(model, suite=True, workers=1).violated == "is odd"


@pytest.mark.parametrize("needed", [1, 4, 59])
def test_a_value_that_a_constraint_rarely_accepts_is_drawn(needed: int) -> None:
    def fits(model: Model) -> bool:
        return model.name.startswith("1 ") or model.name == f"2 of {needed}"

    @suite("--walks 2 --draws 2")
    def model(
        batch: Annotated[int, Vary(1, 2, where=fits)] = 1,
        nodes: Annotated[int, Vary(range(1, 60))] = 1,
    ) -> Model:
        return Model(name=f"{batch} of {nodes}", protocol=Idle(batch), properties=(), accept=IDLE)

    draws = [drawn_rows(suite_of(model)[0], model, {}, seed) for seed in range(10)]

    # Two draws promise no value. Without further attempts, half of the seeds miss this one.
    assert sum(any("--batch 2" in row.text for row in rows) for rows in draws) >= 9


@pytest.mark.parametrize("is_interrupted", [False, True])
def test_a_suite_can_stop_while_it_draws(
    monkeypatch: pytest.MonkeyPatch, *, is_interrupted: bool
) -> None:
    drawn = []

    @suite("--batch 1", "--walks 9 --draws 9")
    def model(batch: Annotated[int, Vary(range(2, 20))] = 1) -> Model:
        if batch > 1:
            drawn.append(batch)
            if is_interrupted:
                raise KeyboardInterrupt
        return Model(protocol=Idle(batch), properties=(), accept=IDLE)

    script_seconds(monkeypatch, lambda: 1e9 if drawn else 0)
    report = check(model, suite=True, workers=1, max_seconds=999)

    assert (report.verdict, list(report), len(drawn)) == (Verdict.INCOMPLETE, ["--batch 1"], 1)
    assert isinstance(report.stopped, Limit) != is_interrupted


def test_a_misspelt_option_of_a_late_row_is_an_error_at_once() -> None:
    model = counter("--limit 0", "--walks 2 --draws 2 --limt 3")

    with pytest.raises(UserError, match="has no option --limt"):
        check(model, suite=True, workers=1)


@pytest.mark.thorough
@pytest.mark.parametrize("finished", [1, 2])
@pytest.mark.usefixtures("no_defaults")
def test_a_limit_between_two_draws_misses_no_goal(
    monkeypatch: pytest.MonkeyPatch, finished: int
) -> None:
    """No draw reaches the goal, but the suite cannot know that before its last draw."""

    @reachable(Subject.NODE)
    def huge(count: int) -> bool:
        return count > 99

    @suite("--walks 3 --draws 3")
    def model(batch: Annotated[int, Vary(1, 2, 3)] = 1) -> Model:
        return Model(protocol=Idle(batch), properties=(huge,))

    assert check(model, suite=True, workers=1).stopped == "no walk reached 'huge'"
    ended = []
    finish = SuiteSearch._finish  # noqa: SLF001 - a scripted clock
    monkeypatch.setattr(SuiteSearch, "_finish", lambda *given: ended.append(finish(*given)))
    script_seconds(monkeypatch, lambda: 1e9 if len(ended) >= finished else 0)
    assert isinstance(check(model, suite=True, workers=1, max_seconds=999).stopped, Limit)


def test_a_row_without_a_valid_draw_is_refused() -> None:
    @suite("--walks 1", "--walks 2 --draws 2")
    def model(terms: Annotated[int, Vary(1, 3, where=lambda _: False)] = 2) -> Model:
        return raft(terms=terms)

    with pytest.raises(UserError, match="has no valid draw"):
        check(model, suite=True)


@pytest.mark.parametrize(
    ("name", "options", "excluded"),
    [
        ("raft", "--no-noop", "--requests [1-9]"),
        pytest.param("raft-pre-vote", "--no-noop", "--requests [1-9]", marks=pytest.mark.thorough),
        pytest.param(
            "raft-membership",
            "--add 1 --no-learners",
            "--nodes [3-9].*--requests [1-9]",
            marks=pytest.mark.thorough,
        ),
    ],
)
def test_draws_for_liveness_keep_the_premises_of_a_fixed_option(
    name: str, options: str, excluded: str
) -> None:
    (row,) = (row for row in suite_of(find(name).source) if row.draws and "--liveness" in row.args)

    draws = draws_of(row.rewritten(draws=4), find(name).given(options.split()))

    assert len(draws) == 4
    assert not any(re.search(excluded, draw.name) for draw in draws)


def test_a_row_is_left_out_if_the_users_options_leave_no_valid_draw() -> None:
    @suite("", "--walks 2 --draws 2 --liveness")
    def model(
        *,
        terms: Annotated[int, Vary(1, 2)] = 1,
        nodes: Annotated[int, Vary(2, where=lambda x: len(x.nodes) > 1, for_liveness=True)] = 2,
        liveness: bool = False,
    ) -> Model:
        return raft(nodes=nodes, terms=terms, liveness=liveness)

    report = check(partial(model, nodes=1), suite=True, workers=1)

    assert report.verdict is Verdict.VACUOUS
    assert "no draw is valid" in report.summary
    assert "--no-liveness" in report.description


def test_machines_take_the_draws() -> None:
    space = Space(counter("--walks 8 --draws 8 --limit 7"))

    assert len({space.flags(point) for point in space.sampled_rows}) == 8


def test_a_row_that_cannot_be_drawn_is_refused() -> None:
    def with_such_a_parameter(draws: Annotated[int, Vary(1, 2)] = 1) -> Any:
        return raft(terms=draws)

    with pytest.raises(UserError, match="--draws needs at least as many --walks"):
        suite("--draws 2")
    with pytest.raises(UserError, match="has nothing to draw"):
        check(suite("--walks 2 --draws 2")(lambda: raft()), suite=True)  # noqa: PLW0108
    with pytest.raises(UserError, match="rename that parameter"):
        check(suite("--walks 2 --draws 2")(with_such_a_parameter), suite=True)


@pytest.mark.slow
def test_the_features_of_the_full_raft_meet_in_its_draws() -> None:
    target = find("raft-full")
    rows = [row for row in suite_of(target.source) if row.walks]
    draws = [draw.text for row in rows for draw in draws_of(row, target)]
    features = "--learners", "--leases", "--add 2", "--remove 2", "--trailing-entries 1"

    for one, other in combinations(features, 2):
        assert any(one in text and other in text for text in draws), (one, other)
