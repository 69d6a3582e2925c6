"""Sweeps in one process: their rows, their verdict, and the suite that they print."""

import json
import re
import shlex
import signal
from dataclasses import replace
from functools import partial
from itertools import count
from pathlib import Path
from random import Random
from typing import Any

import pytest

from paxiom import Faults, ModelError, Report, Verdict, check
from paxiom.model_check.base.errors import UserError
from paxiom.model_check.explore.engine import explorer
from paxiom.model_check.explore.limits import INTERRUPTED, Limit
from paxiom.model_check.explore.result import Pending
from paxiom.model_check.parameters.space import CANDIDATES_PER_DRAW, Space
from paxiom.model_check.suites.schedule import SuiteSearch
from paxiom.model_check.suites.sweep import MAX_WALKS
from paxiom.model_check.suites.trials import Runner, Trial
from paxiom.model_check.targets.lookup import find
from support.helpers.command import Run, refused
from support.helpers.watching import script_seconds
from support.models.ranged_file import RANGED, functions, ranged
from support.oracles.junit_schema import read

pytestmark = pytest.mark.usefixtures("paxiom", "little_work")  # the first for its directory

SWEEP = ("check", "ranged.py", "--sweep", "--workers", "1")
REACHING = "def model(top: Top = 1): return counter(top, below(99), *[three] * (top > 1))\n"
# No search ends with a top of a million.
LARGE = """
Large = Annotated[int, Vary(1, 2, 10**6)]
def model(top: Large = 1): return counter(top, below(10**7), *[three] * (top > 1))
"""
WIDE = """
Wide = Annotated[int, Vary(range(4))]
def model(a: Wide = 0, b: Annotated[int, Vary(3, 2, 9)] = 3, c: Wide = 0):
    if b == 9 and not c: raise ValueError("b needs c")
    return counter(1, assumptions=(f"{a} {b} {c}",))
"""
# The ranges have 16,000 combinations. Every call of the function is listed in ``calls``.
COUNTING = """
Many = Annotated[int, Vary(range(20))]
calls = []
def model(a: Many = 0, b: Many = 0, c: Many = 0, spare: Annotated[bool, Vary(False, True)] = False,
          last_call=0):
    calls.append("invalid" if spare else "valid")
    if len(calls) == last_call: raise KeyboardInterrupt
    if spare: raise ValueError("no spare")
    return counter(1, accept=("unused a", "unused b", "unused c"))
"""
NEXT_LINE = RANGED.count("\n") + 1


def sweep(more: str = "", **options: Any) -> Any:
    return check(functions(more)["model"], sweep=True, workers=1, **options)


def states(report: Report) -> dict[str, int]:
    return {part.name: part.counts.states for part in report.parts if part.counts}


def printed_command(out: str) -> list[str]:
    program, *words = shlex.split(out.splitlines()[-1])
    assert program == "paxiom"
    return words


# --- without a violation -----------------------------------------------------------------------


def test_exhausting_every_configuration_is_passed_and_not_holds() -> None:
    result = sweep()

    assert result
    assert result.verdict is Verdict.PASSED
    assert "holds" not in result.text().lower()
    assert states(result) == {
        "(the defaults)": 2,
        "--top 2": 3,
        "--top 3": 4,
        "--spare": 2,
        "--top 2 --spare": 3,
        "--top 3 --spare": 4,
    }
    assert (result.suite.sampled, result.suite.unfinished) == ([], [])


def test_an_option_on_the_command_line_is_fixed(paxiom: Run) -> None:
    ranged()

    report = json.loads(paxiom(*SWEEP, "--top", "7", "--json").out)

    assert report["verdict"] == "PASSED"
    assert [part["counts"]["states"] for part in report["parts"]] == [8, 8]
    assert dict(report["overview"])["in every row"] == "--top 7"


@pytest.mark.thorough
def test_an_option_that_shows_in_no_model_is_tried() -> None:
    """It may patch a library."""
    report = sweep(
        "def model(top: Top = 1, hidden: Top = 1): return counter(top)", accept=["unused hidden"]
    )

    assert len(report.suite.searched) == 3 * 3


def test_progress_counts_the_configurations() -> None:
    phases = list[str]()

    sweep(on_progress=lambda progress: phases.append(progress.phase))

    assert "configurations done: 5" in phases


def test_a_parameter_with_a_range_needs_no_default(paxiom: Run) -> None:
    ranged("def model(top: Top): return counter(top)")

    assert paxiom(*SWEEP).code == 0


def test_a_value_that_is_always_rejected_is_a_finding() -> None:
    result = sweep("def model(top: Top = 1): return counter(top if top < 3 else int('x'))")

    assert result.verdict is Verdict.VACUOUS
    assert list(result) == ["(the defaults)", "--top 2", "rejected top 3"]
    assert "invalid literal" in result.summary


@pytest.mark.parametrize(
    ("failure", "error"),
    [
        ("int('x')", "invalid literal"),
        ("[a for a, in [(1, 2)]]", "too many values"),
        ("counter(top, faults=Faults(crashes=1))", "does not define recover"),
    ],
)
def test_a_rejected_value_fails_even_if_another_option_is_fixed(
    paxiom: Run, failure: str, error: str
) -> None:
    ranged(
        f"def model(top: Top = 1, spare=0): return counter(top) if top < 3 + spare else {failure}"
    )

    ran = paxiom(*SWEEP, "--spare", "0")

    assert ran.code == 1
    assert error in " ".join(ran.out.partition("  otherwise")[0].split())


def test_a_rejected_combination_and_a_constraint_are_no_warnings() -> None:
    result = sweep(
        "Small = Annotated[int, Vary(1, 2, 3, where=lambda model: model.protocol.top < 3)]\n"
        "def model(top: Small = 1, spare: Annotated[bool, Vary(False, True)] = False):\n"
        "    if spare and top == 2: raise ValueError('no spare')\n"
        "    return counter(top)"
    )

    assert list(result) == ["(the defaults)", "--top 2", "--spare"]
    assert dict(result.overview)["not tried"] == "--top 3"
    assert dict(result.overview)["rejected"] == "no spare (for example, --top 2 --spare)"
    assert (result.verdict, result.warnings) == (Verdict.PASSED, ())


@pytest.mark.parametrize("most", [1, 2])
def test_the_report_names_a_constraint_if_it_has_left_something_out(most: int) -> None:
    report = sweep(
        "from functools import partial\n"
        "def few(most, model):\n"
        "    'Faults are rare.\\n\\nDetails.'\n"
        "    return model.faults.crashes + model.faults.crash_stops <= most\n"
        f"FEW = Vary(crashes=(0, 1), crash_stops=(0, 1), where=partial(few, {most}))\n"
        "class Durable(Count):\n"
        "    def recover(self, node, record): return Step(0)\n"
        "def model(faults: Annotated[Faults, FEW] = Faults()):\n"
        "    return counter(1, faults=faults, protocol=Durable)"
    )

    row = "combinations with --crashes, --crash-stops that fail the test few: Faults are rare."
    assert dict(report.overview).get("left out") == (row if most == 1 else None)


@pytest.mark.parametrize(
    "broken",
    [
        "counter(top, replace(below(9), predicate=lambda count: count != 1 or None))",
        "replace(counter(top), observe=lambda count: count // (1 - count))",
    ],
)
def test_the_error_of_a_row_names_the_row(broken: str) -> None:
    model = f"def model(top: Top = 1): return {broken} if top == 2 else counter(top, below(9))"

    with pytest.raises(ModelError, match="with --top 2"):
        sweep(model)


@pytest.mark.parametrize("name", ["workers", "max_states", "trace"])
def test_the_command_reproduces_a_parameter_named_like_an_option(paxiom: Run, name: str) -> None:
    ranged(f"def model({name}: Top = 1): return counter({name}, below(3))")

    assert paxiom(*printed_command(paxiom(*SWEEP, "--").out)).code == 1


@pytest.mark.parametrize(
    "parameters",
    [
        "crashes: Top = 1, faults: Faults = Faults()",
        "one: Annotated[Network, Vary(lossy=(False, True))] = Network(), two: Network = Network()",
        "values: Top = 1, value_count: int = 1",
    ],
)
def test_parameters_that_share_an_option_are_refused(paxiom: Run, parameters: str) -> None:
    ranged(f"def model({parameters}): return counter(1)")

    assert "rename one" in refused(paxiom(*SWEEP))


def test_a_dataclass_that_is_not_frozen_can_vary() -> None:
    result = sweep(
        "@dataclass\nclass Sizes:\n    top: int = 1\n"
        "def model(sizes: Annotated[Sizes, Vary(top=(1, 2))] = Sizes()): return counter(sizes.top)"
    )

    assert list(result) == ["(the defaults)", "--top 2"]


def test_ranges_without_a_valid_configuration_are_refused(paxiom: Run) -> None:
    ranged("def model(top: Top = 1): raise ValueError('too few nodes')")

    assert "too few nodes" in refused(paxiom(*SWEEP))


@pytest.mark.parametrize(("top", "verdict"), [(2, Verdict.VACUOUS), (3, Verdict.PASSED)])
def test_a_reachable_property_needs_one_configuration(top: int, verdict: Verdict) -> None:
    assert sweep(f"Top = Annotated[int, Vary(1, {top})]\n{REACHING}").verdict is verdict


def test_a_temporal_property_that_is_never_decided_is_incomplete() -> None:
    result = sweep(
        "def model(top: Annotated[int, Vary(3, 4)] = 3):\n"
        "    later = replace(two, predicate=lambda count: count == 3)\n"
        "    return counter(top, later, bounds=(Bound('count < 2', lambda count: count < 2),))"
    )

    assert result.verdict is Verdict.INCOMPLETE
    assert "still pending at the bounds" in result.stopped


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("model", "name"),
    [
        ("counter(top, *[replace(three, predicate=lambda count: count < 0)] * (top > 1))", "three"),
        ("counter(top, *([stays(two)] if top > 2 else []))", "stays"),
    ],
    ids=["goal", "property that only a search decides"],
)
def test_a_property_that_no_row_has_settled_is_incomplete(model: str, name: str) -> None:
    report = sweep(
        f"{LARGE}from paxiom.spec.property import Kind\n"
        "def stays(prop): return replace(prop, name='stays', kind=Kind.STAYS_REACHABLE)\n"
        f"def model(top: Large = 1): return {model}"
    )

    assert (report.verdict, report.stopped) == (
        Verdict.INCOMPLETE,
        f"no finished row reached or decided {name!r}",
    )


ONLY_A_SEARCH_DECIDES = """
from paxiom import Node, Objects, at_terminal_states, stays_reachable

class Server(Node):
    def __init__(self, name, nodes, disk, top):
        self.count = 0
        self.top = top

    def timers(self):
        return ["tick"] if self.count < self.top else []

    def fire(self, timer):
        self.count += 1

def existing(top):
    rests = at_terminal_states(Subject.NODE)(lambda count: count == 1)
    return Model(protocol=Objects(lambda *given: Server(*given, top), node_ids(1)),
                 observe=lambda server: server.count,
                 properties=(below(99), replace(rests, name="rests")))

def stays(top):
    return counter(top, replace(stays_reachable(Subject.NODE)(lambda n: n == 1), name="stays"))

def stops(top):
    return counter(top, bounds=(Bound("count", lambda count: top > 1 or count < 1),))
"""


@pytest.mark.parametrize(
    ("function", "name"), [("existing", "rests"), ("stays", "stays"), ("stops", "deadlock freedom")]
)
def test_a_smaller_configuration_decides_nothing_for_the_defaults(function: str, name: str) -> None:
    """The property is false for the defaults, which only a complete search can show."""
    model = f"{ONLY_A_SEARCH_DECIDES}def model(top: Annotated[int, Vary(1, 9)] = 9):"
    model += f" return {function}(top)"
    model = model.replace("Vary(1, 9)] = 9", "Vary(9, 1)]")  # other defaults would have to end

    report = sweep(model, deadlock=function == "stops", max_states=5)

    assert report.verdict is Verdict.INCOMPLETE
    assert report.stopped == f"no finished row decided {name!r} for the defaults"
    assert report.description.startswith("Raise --max-states")
    assert "properties" not in dict(report.overview)
    assert not report.snippet
    assert sweep(model, deadlock=function == "stops").violated == name


@pytest.fixture
def short_laps(monkeypatch: pytest.MonkeyPatch) -> None:
    """The first lap has only the defaults, and the configuration that is nearest to them."""
    for name, rows in {"NEAREST": 1, "MAX_NEAREST": 1, "DRAWS": 0}.items():
        monkeypatch.setattr(f"paxiom.model_check.suites.sweep.{name}", rows)


@pytest.mark.usefixtures("short_laps")
def test_a_named_property_that_no_chosen_configuration_has_is_incomplete() -> None:
    model = "def model(top: Top = 1): return counter(top, below(99), *[two] * (top == 3))"

    report = sweep(model, properties=["small", "two"])

    assert report.stopped == "no finished row reached or decided 'two'"
    assert report.verdict is Verdict.INCOMPLETE


def test_deadlock_freedom_after_gst_needs_a_search_with_gst_that_ends() -> None:
    model = (
        "from paxiom import after_gst\n"
        "def model(top: Annotated[int, Vary(1, 9)] = 1):\n"
        "    endless = counter(99, bounds=(Bound('count', lambda count: count <= top),))\n"
        "    return after_gst(endless, bounds=endless.bounds) if top > 1 else endless"
    )

    report = sweep(model, deadlock=True, max_states=5)

    assert report.stopped == "no finished row reached or decided 'deadlock freedom after GST'"
    assert report.verdict is Verdict.INCOMPLETE


def test_defaults_with_unlimited_crashes_are_told_to_limit_them() -> None:
    report = sweep(
        f"ROWS, LIMIT = [], 9{CRASHING}"
        "Crashes = Annotated[Faults, Vary(crashes=(0,))]\n"
        "def model(faults: Crashes = Faults(crashes='unlimited')):\n"
        "    return counter(2, protocol=Cycles, faults=faults)",
        deadlock=True,
    )

    assert report.verdict is Verdict.INCOMPLETE
    assert report.description.endswith("so limit the crashes.")


def test_a_search_that_is_repeated_without_a_rule_is_followed_by_walks(paxiom: Run) -> None:
    ranged(
        "from paxiom.spec.property import implementation_rule\n"
        "class Variant(Count):\n"
        "    def fire(self, count, timer): return Step(count + 2)\n"
        "rule = implementation_rule(replace(below(2), name='rule'))\n"
        "def model(top: Annotated[int, Vary(99)] = 99, protocol: type[Count] = Count):\n"
        "    return counter(top, rule, below(60), protocol=protocol)"
    )

    ran = paxiom(*SWEEP, "--mutant", "ranged.py:Variant", "--max-states", "10")

    assert ran.out.startswith("VIOLATED  count: small")


def test_a_row_without_a_valid_draw_is_left_out() -> None:
    report = sweep(
        "from paxiom import suite\n"
        "Small = Annotated[int, Vary(1, 2, where=lambda model: model.protocol.top < 9)]\n"
        "@suite('--walks 2 --draws 2 --more 9')\n"
        "def model(top: Small = 1, more: int = 0): return counter(top + more)"
    )

    assert report
    assert report.suite.left_out == {"--walks 2 --draws 2 --more 9": "it has no valid draw"}


def test_the_headline_counts_no_configuration_twice() -> None:
    report = sweep(
        "from paxiom import suite\n@suite('--walks 2', '--walks 3 --top 9')\n"
        "def model(top: Top = 1): return counter(top)"
    )

    assert report.summary.endswith("of 3 configurations; no violation in 3 random walks of 1 more")


def test_a_check_that_no_configuration_can_make_is_refused_before_any_search() -> None:
    model = functions(f"ROWS, LIMIT = [], 1{CRASHING}")["model"]

    with pytest.raises(UserError, match="limited number of crashes to the ranges or the suite"):
        check(partial(model, faults=Faults(crashes="unlimited")), sweep=True, deadlock=True)


def test_deadlock_freedom_needs_a_search_that_ends() -> None:
    report = sweep(
        "def model(top: Annotated[int, Vary(999)]): return counter(top, below(9999))",
        deadlock=True,
        max_states=5,
    )

    assert report.suite.sampled
    assert report.stopped == "no finished row reached or decided 'deadlock freedom'"


@pytest.mark.thorough
def test_a_check_of_deadlocks_keeps_the_walks() -> None:
    model = "def model(top: Annotated[int, Vary(99)] = 99): return counter(top, below(50))"

    assert sweep(model, deadlock=True, max_states=5).violated == "small"


CRASHING = """
from paxiom import suite

@dataclass(frozen=True)
class Cycles(Count):
    def timers(self, count):
        return ("tick",)

    def fire(self, count, timer):
        return Step((count + 1) % self.top)

    def recover(self, node, record):
        return Step(0)

@suite(*ROWS)
def model(top: Annotated[int, Vary(2, 3)] = 2, faults: Faults = Faults()):
    limit = LIMIT if faults.crashes == "unlimited" else 9
    return counter(top, below(limit), protocol=Cycles, faults=faults)
"""


UNLIMITED = "--crashes unlimited"


def check_deadlocks(rows: list[str], limit: int, **options: Any) -> Report:
    """Check a counter that must stay below ``limit`` if its crashes are unlimited."""
    model = functions(f"ROWS, LIMIT = {rows}, {limit}{CRASHING}")["model"]
    return check(model, deadlock=True, workers=1, **options)


@pytest.mark.parametrize(
    ("rows", "options"),
    [
        (["", UNLIMITED], {"sweep": True}),
        (["", UNLIMITED], {"suite": True}),
        (["", f"--walks 3 {UNLIMITED}"], {"suite": True}),
        ([UNLIMITED, ""], {"suite": True, "properties": ["small"]}),
        ([UNLIMITED, ""], {"sweep": True, "properties": ["small"]}),
    ],
    ids=str,
)
def test_a_row_with_unlimited_crashes_loses_only_the_check_of_deadlocks(
    rows: list[str], options: dict[str, Any]
) -> None:
    assert check_deadlocks(rows, 1, **options).violated == "small"

    report = check_deadlocks(rows, 9, **options)

    assert report
    assert "deadlock freedom" in [*report["(the defaults)"]]
    assert dict(report.overview)["not checked"].endswith("unlimited crashes")
    assert report.suite
    assert report.suite.left_out == {}
    assert report.suite.sampled == [row for row in rows if "--walks" in row]


@pytest.mark.usefixtures("no_defaults")
def test_a_check_of_deadlocks_needs_a_row_whose_crashes_are_limited() -> None:
    with pytest.raises(UserError, match="add a search with a limited number of crashes"):
        check_deadlocks([UNLIMITED], 9, suite=True)


@pytest.mark.parametrize("options", [UNLIMITED, "--walks 3", f"--walks 3 {UNLIMITED}"])
def test_a_row_that_checks_neither_deadlocks_nor_a_named_property_is_left_out(options: str) -> None:
    row = f"{options} --without small"

    report = check_deadlocks(["", row], 9, suite=True, properties=["small"])

    assert report.suite
    assert report.suite.left_out == {row: "it has none of the chosen properties"}


SOMETIMES_GST = """
from paxiom import after_gst

@dataclass(frozen=True)
class Stops(Count):
    recover = Cycles.recover

@suite("", ROW)
def model(gst: bool = False, faults: Faults = Faults()):
    before = counter(2, protocol=Stops if gst else Cycles, faults=faults)
    return after_gst(before, replace(below(9), name="later")) if gst else before
"""


def test_deadlock_freedom_after_gst_needs_a_searched_row_if_it_is_named() -> None:
    def check_with(row: str, *properties: str) -> Report:
        model = functions(f"ROW = {row!r}; ROWS = ['']{CRASHING}{SOMETIMES_GST}")["model"]
        return check(model, suite=True, deadlock=True, properties=properties, workers=1)

    assert check_with("--gst", "small").verdict is Verdict.VIOLATED
    assert check_with("--walks 3 --gst", "small")
    with pytest.raises(UserError, match="no row checks 'deadlock freedom after GST'"):
        check_with("--walks 3 --gst", "deadlock freedom after GST")


@pytest.mark.parametrize("row", [f"--gst {UNLIMITED}", "--gst --walks 3", "--walks 3"])
def test_a_check_of_deadlocks_only_after_gst_needs_a_row_that_looks_for_them(row: str) -> None:
    model = functions(f"ROW = {row!r}; ROWS = ['']{CRASHING}{SOMETIMES_GST}")["model"]

    with pytest.raises(UserError, match="no row checks 'deadlock freedom after GST'"):
        check(model, suite=True, deadlock=True, without=["deadlock freedom"], workers=1)


def test_a_check_of_deadlocks_only_after_gst_excuses_no_other_named_property() -> None:
    model = functions(f"ROW = '--gst --without later'; ROWS = ['']{CRASHING}{SOMETIMES_GST}")[
        "model"
    ]

    with pytest.raises(UserError, match="no row checks 'later'"):
        check(model, suite=True, deadlock=True, properties=["later"], without=["deadlock freedom"])


@pytest.mark.parametrize(
    "choice",
    [
        ("--property", "deadlock-freedom"),
        ("--property", "deadlock-freedom-after-GST"),
        ("--without", "deadlock-freedom-after-GST"),
    ],
    ids=str,
)
def test_unlimited_crashes_are_the_reason_given_if_deadlock_freedom_is_named(
    paxiom: Run, choice: tuple[str, str]
) -> None:
    file = ranged(f"ROW = '--gst'; ROWS = ['']{CRASHING}{SOMETIMES_GST}")

    outcome = paxiom("check", file, "--gst", "--crashes", "unlimited", "--deadlock", *choice)

    assert "assumes that crashes end" in refused(outcome)


@pytest.mark.parametrize("row", ["--without three", "--top 2 --without three"])
def test_a_row_without_the_chosen_property_starts_no_further_lap(row: str) -> None:
    source = "def model(top: Top = 3): return counter(top, below(99), three)"
    model = functions(f"from paxiom import suite\n@suite({row!r})\n{source}")["model"]

    report = check(model, sweep=True, properties=["three"], max_seconds=20, workers=1)

    assert report.suite
    assert [*report.suite.left_out] == [row]


@pytest.mark.thorough
@pytest.mark.usefixtures("no_defaults")
def test_the_gaps_of_an_unfinished_search_are_not_blamed_on_the_walks() -> None:
    source = "def model(top: Annotated[int, Vary(10**6, 10**7)] = 10**6):"
    model = functions(f"{source} return counter(top, below(10**8))")["model"]

    report = check(model, sweep=True, deadlock=True, max_states=5, workers=1)

    assert report.verdict is Verdict.INCOMPLETE
    assert not report.warnings


EXISTING = """
from paxiom import Node, Objects, after_gst

class Server(Node):
    def __init__(self, name, nodes, disk):
        self.count = 0

    def timers(self):
        return ["tick"] if self.count < 9 else []

    def fire(self, timer):
        self.count += 1

def model(top: Annotated[int, Vary(1)] = 1):
    before = Model(protocol=Objects(Server, node_ids(1)), observe=lambda node: node.count,
                   properties=(below(LIMIT),), timer_budgets=BUDGETS)
    return after_gst(before, two, replace(below(LATER_LIMIT), name="later"))
"""


@pytest.mark.parametrize(
    ("constants", "options", "violated"),
    [
        ("8, {}, 99", {}, "small"),
        ("8, {}, 99", {"properties": ["small"]}, "small"),
        ("99, {'tick': 1}, 8", {}, "later"),
    ],
    ids=["before GST", "one property", "after GST"],
)
def test_existing_code_with_a_gst_gets_walks(
    constants: str, options: dict[str, list[str]], violated: str
) -> None:
    report = sweep(f"LIMIT, BUDGETS, LATER_LIMIT = {constants}{EXISTING}", max_states=3, **options)

    assert report.violated == violated
    assert "walks" in dict(report.overview)  # of a sampled row, or after the unfinished search


AFTER_GST = """
from paxiom import after_gst

@dataclass(frozen=True)
class Wraps(Count):
    def fire(self, count, timer):
        return Step((count + 1) % WRAP)

def model(top: Annotated[int, Vary(0, 10**6)] = 0):
    "Only the small configuration reaches the goal, and only the large one counts after GST."
    goal = replace(three, predicate=lambda count: not top)
    done = replace(two, predicate=lambda count: count == top)
    before = counter(top, goal, protocol=Wraps, timer_budgets={"tick": 1})
    return after_gst(before, done)
"""


@pytest.mark.parametrize("options", [{}, {"reference": True}, {"max_states": 5}], ids=str)
def test_a_missed_goal_hides_no_limit_after_gst(options: dict[str, int]) -> None:
    report = sweep(f"WRAP = 10**7\n{AFTER_GST}", **options)

    assert "--top 1000000" in report.suite.unfinished
    assert report.suite.searched == ["(the defaults)", *report.suite.sampled]


def test_a_search_that_was_cut_short_after_gst_is_followed_by_walks() -> None:
    assert sweep(f"WRAP = 9\n{AFTER_GST}", max_states=5).violated == "two"


@pytest.mark.parametrize("options", [{}, {"without": ["stays"]}, {"properties": ["two"]}], ids=str)
def test_the_walks_leave_out_only_what_they_cannot_check(options: dict[str, list[str]]) -> None:
    """The count stops at 9, so the large configuration never gets to its top."""
    model = (
        "from paxiom.spec.property import Kind\n"
        "stays = replace(two, name='stays', kind=Kind.STAYS_REACHABLE, predicate=lambda n: n >= 0)\n"
        "def model(top: Annotated[int, Vary(1, 10)] = 1):\n"
        "    return counter(min(top, 9), stays, replace(two, predicate=lambda count: count == top))"
    )

    assert sweep(model, max_states=5, **options).violated == "two"


@pytest.mark.thorough
def test_a_goal_that_only_an_unfinished_search_has_reached_is_not_in_the_suite() -> None:
    """A walk has at most 100 steps."""
    far = "replace(three, predicate=lambda count: count == 105)"

    report = sweep(
        f"{LARGE}def model(top: Large = 1): return counter(top, below(10**7), *[{far}] * (top > 1))",
        reference=True,
    )

    assert report.stopped == "no finished row reached or decided 'three'"


def test_configurations_without_the_chosen_property_do_not_count() -> None:
    report = sweep(
        "def model(top: Top = 1): return counter(top, below(9), *([three] if top == 2 else []))",
        properties=["three"],
        max_seconds=3600,
    )

    assert (report.verdict, report.suite.left_out) == (Verdict.VACUOUS, {})


@pytest.mark.parametrize("name", ["mutant", "walks", "draws", "without"])
def test_a_parameter_named_like_an_option_of_a_row_is_refused(paxiom: Run, name: str) -> None:
    ranged(f"def model({name}: Top = 1): return counter({name})")

    assert f"--{name} has another meaning in a row: rename" in refused(paxiom(*SWEEP))


def test_options_of_a_single_search_are_refused(paxiom: Run) -> None:
    ranged()

    assert "does not support --checkpoint" in refused(paxiom(*SWEEP, "--checkpoint", "saved"))


def test_a_baseline_is_refused_with_a_remedy(paxiom: Run) -> None:
    ranged()

    assert "paste the suite" in refused(paxiom(*SWEEP, "--baseline", "counts.json"))


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("changed", "difference"),
    [
        ("counter(top, protocol=Earlier)", "states: from 3 to 4"),
        ("counter(top, replace(below(99), name='other'))", "The claim has changed"),
        ("counter(top, network=Network(capacity=2))", "The claim has changed"),
        ("counter(top, assumptions=('x',))", "The claim has changed"),
    ],
    ids=["count", "property", "network", "assumption"],
)
def test_the_baseline_of_a_suite_fails_if_one_configuration_changes(
    paxiom: Run, changed: str, difference: str
) -> None:
    source = (
        "from paxiom import suite\n"
        "class Earlier(Count):\n"
        "    def start(self, node): return Step(-1)\n"
        "@suite('', '--top 2', '--top 3')\n"
        "def model(top: Top = 1): return {} if top == 2 else counter(top)"
    )
    file = ranged(source.format("counter(top)"))
    command = "check", file, "--suite", "--workers=1", "--baseline=counts.json"
    assert paxiom(*command, "--update-baseline").code == 0
    ranged(source.format(changed))

    ran = paxiom(*command)

    assert ran.code == 1
    assert difference in " ".join(ran.out.split())


# --- the rows ----------------------------------------------------------------------------------


def test_the_searches_go_outwards_from_the_defaults() -> None:
    report = sweep(
        "def model(top: Annotated[int, Vary(3, 5, 1, 2, 4)] = 3): return counter(top)",
    )

    assert list(report) == ["(the defaults)", "--top 2", "--top 4", "--top 1", "--top 5"]


@pytest.mark.parametrize(
    "parameters",
    [
        "top: Top = 5, spare: Annotated[bool, Vary(False, True)] = False",
        "top: Annotated[int | None, Vary(1, 2)] = None",
        "spare: Top, top: Top = 5",
    ],
    ids=["above the range", "computed", "beside a required parameter"],
)
def test_a_default_outside_the_ranges_is_searched(parameters: str) -> None:
    report = sweep(f"def model({parameters}): return counter(top or 5, below(5))")

    assert report.violated == "small"
    assert "--top" not in report.suite.failed


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("values", "chosen"), [(3, "27 configurations; the ranges have 27"), (5, "have 125")]
)
def test_the_searches_go_on_while_all_of_them_end(values: int, chosen: str) -> None:
    report = sweep(
        f"Size = Annotated[int, Vary(range({values}))]\n"
        "def model(a: Size = 0, b: Size = 0, c: Size = 0): return counter(a + b + c)"
    )

    assert f"{chosen} combinations" in dict(report.overview)["chosen"]
    assert len(report.suite.searched) - len(report.suite.sampled) == min(values**3, 1 + 64)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("default", "rows", "violated"),
    [
        (1, "", None),
        (400, "", "small"),
        (1, "'--top 1', '--top 400'", "small"),
        (1, "'--top 500'", "small"),
    ],
)
def test_the_defaults_and_the_rows_of_a_suite_get_more_work_than_other_rows(
    default: int, rows: str, violated: str | None
) -> None:
    """The bug lies beyond the usual share of a search, and beyond the depth of a walk."""
    report = sweep(
        f"from paxiom import suite\n@suite({rows})\n"
        f"def model(top: Annotated[int, Vary(1, 400)] = {default}): return counter(top, below(390))"
    )

    assert report.violated == violated


@pytest.mark.parametrize(
    "rows",
    [
        "'--without small'",
        "'--top 3 --without small', costly=['']",
        "'--walks 2 --without small', '--top 1'",
    ],
)
def test_no_row_of_the_suite_replaces_the_defaults(rows: str) -> None:
    model = f"from paxiom import suite\n@suite({rows})\n"
    model += "def model(top: Annotated[int, Vary(1, 2)] = 3): return counter(top, below(3))"

    assert sweep(model).suite.failed == "(the defaults)"


def test_no_constraint_excludes_the_defaults() -> None:
    small = "Annotated[int, Vary(1, 3, where=lambda model: model.protocol.top < 3)]"

    assert sweep(f"def model(top: {small} = 3): return counter(top, below(3))").violated
    assert sweep(f"def model(top: {small.replace('1, 3', '3, 1')}): return counter(top, below(3))")


@pytest.mark.parametrize(
    ("row", "given"),
    [
        ("--walks 3 --limit 1", []),
        ("--walks 4 --draws 2 --limit 1", []),
        ("--mutant Jumps", []),
        ("--goal 9 --liveness", []),
        ("--goal 9", ["--liveness"]),
    ],
    ids=str,
)
def test_a_sweep_takes_each_cheap_or_sampled_row_of_the_suite(row: str, given: list[str]) -> None:
    file = ranged(
        "from paxiom import suite\n"
        "class Jumps(Count):\n"
        "    def fire(self, count, timer): return Step(99)\n"
        f"@suite({row!r})\n"
        "def model(top: Top = 1, limit=99, goal=1, liveness=False, protocol=Count):\n"
        "    progress = [replace(two, predicate=lambda count: count == goal)] if liveness else []\n"
        "    return counter(top, below(limit), *progress, protocol=protocol)"
    )
    model = find(file).given(given)

    violated = check(model, suite=True, workers=1).violated

    assert violated
    assert check(model, sweep=True, workers=1).violated == violated


@pytest.mark.parametrize(
    ("parameter", "is_weak"),
    [
        ("nodes: Annotated[int, Vary(4, 5)] = 3", "nodes == 3"),
        ("skew: Annotated[float, Vary(0.5)] = 1.0", "skew == 1"),
        ("signed: Annotated[bool, Vary(True)] = False", "not signed"),
        ("net: Annotated[Network, Vary(Network(capacity=1))] = Network()", "not net.capacity"),
        ("n: Annotated[int, Vary(3), Vary(4, for_liveness=True)] = 3, liveness=True", "n == 3"),
    ],
    ids=["int", "float", "bool", "dataclass", "for liveness"],
)
def test_a_default_outside_its_range_is_combined_with_no_other_range(
    parameter: str, is_weak: str
) -> None:
    model = f"def model(top: Top = 1, {parameter}):\n"
    model += f"    return counter(top, below(2 if {is_weak} else 9))"

    report = sweep(model, accept=["unused liveness"])

    assert report
    assert len(report.parts) == 1 + 3 * (2 if "nodes" in parameter else 1)
    assert sweep(model.replace("Top = 1", "Top = 2")).suite.failed.count("--top") == 0


def test_a_default_of_none_is_a_part_of_every_range() -> None:
    report = sweep(
        "def model(top: Top = 1, limit: Annotated[int | None, Vary(9)] = None):\n"
        "    return counter(top, below(limit or 2))"
    )

    assert report.suite.failed == "--top 2"


def test_a_cheap_row_keeps_what_it_leaves_out() -> None:
    model = (
        "from paxiom import suite\n"
        "@suite('--top 9 --without small')\n"
        "def model(top: Top = 1): return counter(top, below(5), replace(below(LIMIT), name='other'))"
    )

    assert next(iter(sweep(f"LIMIT = 99\n{model}"))) == "--top 9 --without small"
    assert sweep(f"LIMIT = 8\n{model}").violated == "other"


@pytest.mark.parametrize(
    ("rows", "given"),
    [
        (("--top 3 --without other", "--top 3 --without small"), ()),
        (("--top 3", "--top 3 --without small"), ()),
        (("--top 3 --limit 3", "--top 3 --without small"), ("--limit", "3")),
    ],
    ids=["split", "whole and part", "made equal"],
)
def test_cheap_rows_of_one_configuration_leave_out_only_what_each_does(
    paxiom: Run, rows: tuple[str, ...], given: tuple[str, ...]
) -> None:
    ranged(
        f"from paxiom import suite\n@suite{rows}\n"
        "def model(top: Top = 1, limit: int = 3):\n"
        "    return counter(top, below(limit), replace(below(99), name='other'))"
    )

    assert paxiom(*SWEEP, *given).out.startswith("VIOLATED  count: small")


@pytest.mark.parametrize(
    ("options", "violated"), [({"properties": ["audit"]}, "audit"), ({"without": ["audit"]}, None)]
)
def test_a_property_that_only_a_cheap_row_has_can_be_named(
    options: dict[str, list[str]], violated: str | None
) -> None:
    model = (
        "from paxiom import suite\n"
        "@suite('--audited')\n"
        "def model(top: Top = 1, audited: bool = False):\n"
        "    return counter(top, replace(below(1), name='audit') if audited else below(9))"
    )

    assert sweep(model, **options).violated == violated


@pytest.mark.parametrize(
    ("rows", "others"),
    [
        ("'--top 1 --limit 99'", []),
        ("'--limit 99', '--top 2 --limit 99'", []),
        ("'--limit 99', '--limit 98'", ["--limit 98"]),
    ],
)
def test_a_cheap_row_that_spells_out_a_default_is_no_other_configuration(
    rows: str, others: list[str]
) -> None:
    report = sweep(
        f"from paxiom import suite\n@suite({rows})\n"
        "def model(top: Top = 1, limit: int = 99): return counter(top, below(limit))"
    )

    assert sorted(report) == sorted(["(the defaults)", "--top 2", "--top 3", *others])


@pytest.mark.parametrize(
    ("rejected", "row"), [(1, "(the defaults)"), (2, "--top 2"), (7, "--top 7")]
)
def test_rejected_defaults_and_cheap_rows_are_listed(rejected: int, row: str) -> None:
    report = sweep(
        "from paxiom import suite\n"
        "@suite('--top 2', '--top 7')\n"
        "def model(top: Top = 1):\n"
        f"    if top == {rejected}: raise ValueError('no such top')\n"
        "    return counter(top)"
    )

    assert dict(report.overview)["left out"] == f"{row}: no such top"


def test_an_exception_that_is_no_rejection_does_not_excuse_a_cheap_row() -> None:
    model = (
        "from paxiom import suite\n"
        "@suite('--top 4')\n"
        "def model(top: Top = 1): return counter({1: 1, 2: 2, 3: 3}[top])"
    )

    with pytest.raises(KeyError):
        sweep(model)


@pytest.mark.thorough
def test_a_value_that_is_valid_only_with_another_is_reached() -> None:
    assert "--b 9 --c 1" in sweep(WIDE)


@pytest.mark.thorough
def test_a_search_that_uses_up_its_work_is_listed_and_its_configuration_sampled() -> None:
    report = sweep(LARGE)
    (sampled,) = report.suite.sampled

    assert report.verdict is Verdict.PASSED
    assert report.suite.unfinished == ["--top 1000000"]
    assert dict(report.overview)["unfinished"] == "--top 1000000"
    assert sampled.endswith("--top 1000000")


@pytest.mark.thorough
def test_junit_has_the_exhausted_the_sampled_and_the_unfinished_rows(paxiom: Run) -> None:
    ranged(LARGE)

    paxiom(*SWEEP, "--junit", "report.xml")

    whole, *rows = (
        {each.get("name"): each.get("value") for each in suite.iter("property")}
        for suite in read(Path("report.xml").read_bytes())
    )
    assert (whole["verdict"], whole["unfinished"]) == ("PASSED", "--top 1000000")
    assert [row["verdict"] for row in rows] == ["HOLDS", "HOLDS", "PASSED"]


def test_a_sweep_in_which_no_row_ends_is_incomplete() -> None:
    """Walks cannot check the only chosen property."""
    model = f"{ONLY_A_SEARCH_DECIDES}def model(top: Annotated[int, Vary(8, 9)] = 8):"

    report = sweep(f"{model} return stays(top)", properties=["stays"], max_states=5)

    assert report.verdict is Verdict.INCOMPLETE
    assert (report.suite.failed, report.suite.unfinished) == ("(the defaults)", ["--top 9"])


@pytest.mark.thorough
@pytest.mark.parametrize(
    "options", [pytest.param({}, marks=pytest.mark.slow), {"reference": True}], ids=str
)
@pytest.mark.parametrize("style", ["nodes", "transition system"])
def test_work_ends_a_search_that_never_would(style: str, options: dict[str, bool]) -> None:
    system = (
        "from paxiom import TransitionSystem, action\n"
        "class Endless(TransitionSystem):\n"
        "    def initial(self): yield 0\n"
        "    @action\n"
        "    def add(self, count): yield count + 1\n"
    )
    endless = "counter(10**99, below(10**99))"
    if style == "transition system":
        endless = "Model(protocol=Endless(), properties=())"

    report = sweep(
        f"{system}def model(top: Top): return {endless}",  # it has no defaults, which must end
        accept=["unused top", "no property"],
        **options,
    )

    assert report.verdict is Verdict.PASSED
    assert len(report.suite.unfinished) == 3


@pytest.mark.thorough
def test_a_slow_machine_does_the_same(monkeypatch: pytest.MonkeyPatch) -> None:
    usual = sweep(LARGE)
    seconds = count(step=100)
    monkeypatch.setattr("paxiom.model_check.explore.watch.monotonic", seconds.__next__)

    assert str(sweep(LARGE)) == str(usual)


@pytest.mark.parametrize("fixed", [(), ("--limit", "9999999")])
@pytest.mark.thorough
def test_the_printed_suite_repeats_the_rows(paxiom: Run, fixed: tuple[str, ...]) -> None:
    """The small configurations miss the goal, which only a sweep forgives."""
    ranged(LARGE.replace("= 1)", "= 1, limit: int = 10**7)").replace("w(10**7)", "w(limit)"))
    swept = json.loads(paxiom(*SWEEP, *fixed, "--json").out)
    decorator = swept["snippet"][swept["snippet"].index("@suite(") :]
    head, definition, tail = Path("ranged.py").read_text().rpartition("def model(")
    Path("pasted.py").write_text(f"{head}from paxiom import suite\n{decorator}\n{definition}{tail}")

    ran = paxiom("check", "pasted.py", "--suite", "--workers=1", *fixed, "--json")

    def work(report: Any) -> list[tuple[str, int]]:
        return [(part["name"], part["counts"]["transitions"]) for part in report["parts"]]

    assert ran.code == 0
    assert len(work(swept)) == 3
    assert work(json.loads(ran.out)) == work(swept)


CHECKS = """
def model(top: Large = 1, liveness: bool = False, refinement: bool = False):
    return counter(top, *([two] if liveness and top > 1 else [below(10**7)]))
"""


@pytest.mark.parametrize("option", ["liveness", "refinement"])
@pytest.mark.parametrize("is_bound", [False, True], ids=["command", "partial"])
@pytest.mark.thorough
def test_the_walks_make_the_check_that_was_asked_for(
    paxiom: Run, option: str, *, is_bound: bool
) -> None:
    """Each row says whether it had the check, so that it can be pasted into a suite."""
    bound = f"from functools import partial\nmodel = partial(model, {option}=True)"
    ranged(LARGE + CHECKS + (bound if is_bound else ""))

    rows = json.loads(paxiom(*SWEEP, *([] if is_bound else [f"--{option}"]), "--json").out)["suite"]

    walks = [row for row in (*rows["sampled"], *rows["unfinished"]) if "--walks" in row]
    assert rows["left_out"] == {}
    assert any(f"--{option}" in row for row in walks)
    assert all((f"--{option}" in row) != (f"--no-{option}" in row) for row in walks)


# --- a time limit ------------------------------------------------------------------------------


@pytest.mark.thorough
def test_more_time_exhausts_more() -> None:
    model = "def model(top: Annotated[int, Vary(1, 150)] = 1): return counter(top, below(999))"

    longer = sweep(model, max_seconds=3600)

    assert sweep(model).suite.unfinished == ["--top 150"]
    assert (longer.verdict, longer.suite.unfinished) == (Verdict.PASSED, [])
    assert states(longer)["--top 150"] == 151


@pytest.mark.thorough
@pytest.mark.parametrize(("rows", "verdict"), [(1, "INCOMPLETE"), (3, "INCOMPLETE"), (5, "PASSED")])
def test_the_time_may_run_out_once_the_usual_rows_have_ended(
    monkeypatch: pytest.MonkeyPatch, rows: int, verdict: str
) -> None:
    """The usual rows are three searches, and the walks of one configuration."""
    ended = list[None]()
    finish = SuiteSearch._finish  # noqa: SLF001 - a scripted clock
    monkeypatch.setattr(SuiteSearch, "_finish", lambda *given: ended.append(finish(*given)))
    script_seconds(monkeypatch, lambda: 1e9 if ended[rows - 1 :] else 0)

    report = sweep(LARGE, max_seconds=3600)

    assert report.verdict.name == verdict
    assert isinstance(report.stopped, Limit) == (verdict == "INCOMPLETE")


def test_no_model_is_built_once_the_time_is_up(monkeypatch: pytest.MonkeyPatch) -> None:
    """Each call takes a second, and the time ends while the sweep looks for a valid ``spare``."""
    source = functions(COUNTING)
    script_seconds(monkeypatch, lambda: len(source["calls"]))

    report = check(source["model"], sweep=True, workers=1, max_seconds=299.5)

    assert (report.verdict, len(source["calls"])) == (Verdict.INCOMPLETE, 300)
    assert dict(report.overview)["rejected"].startswith("no spare")
    assert report.warnings == ()  # a further combination might have accepted the value


def test_no_model_is_built_after_ctrl_c() -> None:
    source = functions(COUNTING)

    report = check(partial(source["model"], last_call=300), sweep=True, workers=1)

    assert (report.stopped, len(source["calls"])) == (INTERRUPTED, 300)


def test_a_rejected_value_is_not_looked_for_in_configurations_that_lack_it() -> None:
    """Beyond the candidates for the draw, each valid configuration must have a new value."""
    source = functions(COUNTING)
    space = Space(source["model"])

    space.draws(1, Random(0), lambda: None)  # noqa: S311 - no secrets

    assert source["calls"].count("valid") <= CANDIDATES_PER_DRAW + len(space.values)
    assert [*space.findings()] == ["no valid configuration has spare True: no spare"]


# --- violations --------------------------------------------------------------------------------


@pytest.mark.thorough
def test_the_printed_check_command_reproduces_a_violation(paxiom: Run) -> None:
    ranged()

    ran = paxiom(*SWEEP, "--limit", "2")
    words = printed_command(ran.out)
    again = paxiom(*words)

    assert words == ["check", "ranged.py", "--limit", "2", "--top", "2"]
    assert ran.code == again.code == 1
    for each in ran, again:
        assert each.out.startswith("VIOLATED  count: small, after 2 steps")
    assert json.loads(paxiom(*SWEEP, "--limit", "2", "--json").out)["trace"]["shortest"]


@pytest.mark.thorough
def test_a_bug_beyond_every_search_is_found_by_walks_and_shrunk(paxiom: Run) -> None:
    """One of three nodes must take 8 steps. The steps of the others are not needed."""
    ranged(
        "def model(top: Annotated[int, Vary(9, 8)] = 1):\n"
        "    return counter(top, below(8), protocol=lambda top: Count(top, node_ids(3)))"
    )
    ran = paxiom(*SWEEP, "--max-states", "5", "--no-reduction", "--trace", "found.json")
    words = printed_command(ran.out)
    again = paxiom(*words)
    trace = json.loads(Path("found.json").read_text())

    assert words[0] == "simulate"
    assert ran.code == again.code == paxiom("replay", "found.json", "ranged.py").code == 1
    assert again.out.startswith("VIOLATED  count: small")
    assert (trace["shortest"], len(trace["steps"])) == (False, 8)


@pytest.mark.thorough
def test_a_sweep_finds_a_lasso(paxiom: Run) -> None:
    ranged("def model(top: Annotated[int, Vary(3, 2, 1)] = 3): return counter(top, two)")

    ran = paxiom(*SWEEP)

    assert ran.out.startswith("VIOLATED  count: two")
    assert printed_command(ran.out) == ["check", "ranged.py", "--top", "1"]
    assert ran.code == paxiom(*printed_command(ran.out)).code == 1


def test_an_exception_in_a_handler_is_a_violation() -> None:
    result = sweep("Count.fire = lambda self, count, timer: Step(count + 1 + 0 // (2 - count))")

    assert (result.violated, result.suite.failed) == ("no handler raises", "--top 3")


@pytest.mark.parametrize(
    "body",
    [
        "counter(top + 0 // (top - 3))",
        "replace(counter(top), observe=lambda count: 0 // (count - 3))",
    ],
    ids=["model function", "observe"],
)
def test_an_error_names_the_configuration_file_and_line(paxiom: Run, body: str) -> None:
    ranged(f"def model(top: Top = 1): return {body}")

    message = refused(paxiom(*SWEEP))

    assert f"ranged.py, line {NEXT_LINE}: with --top 3: " in message
    assert "ZeroDivisionError" in message


def test_an_impure_model_is_refused_with_its_configuration_file_and_line(paxiom: Run) -> None:
    ranged(
        "class Dice(Count):\n"
        "    def fire(self, count, timer): return Step(count + 1 + random.random())\n"
        "def model(top: Top = 1): return counter(top, protocol=Dice if top == 3 else Count)"
    )

    message = refused(paxiom(*SWEEP))

    assert "with --top 3: " in message
    assert "ranged.py" in message
    assert str(NEXT_LINE + 1) in message


@pytest.mark.parametrize("handler", ["start", "timers", "fire"])
def test_ctrl_c_reports_what_was_searched(paxiom: Run, handler: str) -> None:
    ranged(
        "class Interrupts(Count):\n"
        f"    def {handler}(self, *given):\n"
        "        if self.top == 3 and not os.path.exists('sent'):\n"
        "            open('sent', 'w').close()\n"
        "            signal.raise_signal(signal.SIGINT)\n"
        f"        return super().{handler}(*given)\n"
        "def model(top: Top = 1): return counter(top, protocol=Interrupts)"
    )

    ran = paxiom(*SWEEP)

    assert ran.code == 130
    assert ran.out.startswith("INCOMPLETE  count: interrupted")
    assert "@suite(" in ran.out
    assert re.findall(r'"(.*)",', ran.out.partition("@suite(")[2]) == ["", "--top 2"]


@pytest.mark.usefixtures("short_laps")
def test_ctrl_c_in_a_later_lap_is_not_the_normal_end_of_a_sweep() -> None:
    model = (
        "class Interrupts(Count):\n"
        "    def fire(self, count, timer):\n"
        "        if self.top == 3: signal.raise_signal(signal.SIGINT)\n"
        "        return Step(count + 1)\n"
        "def model(top: Top = 1): return counter(top, protocol=Interrupts)"
    )

    assert sweep(model).verdict is Verdict.PASSED
    assert sweep(model, max_seconds=3600).exit_code == 130


def test_ctrl_c_at_the_end_of_a_search_still_stops_the_sweep(
    paxiom: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The signal comes after the search has last looked for a reason to stop."""
    last_phase = explorer._check_liveness  # noqa: SLF001 - no handler runs this late

    def interrupt_afterwards(*given: Any) -> Any:
        findings = last_phase(*given)
        signal.raise_signal(signal.SIGINT)
        return findings

    monkeypatch.setattr(explorer, "_check_liveness", interrupt_afterwards)
    ranged()

    ran = paxiom(*SWEEP, "--json")

    assert ran.code == 130
    assert json.loads(ran.out)["suite"]["unfinished"] == ["(the defaults)"]


def test_a_limit_in_one_configuration_excuses_no_doubt_about_another(model_check: Any) -> None:
    model = functions(
        "def model(limit: Annotated[int, Vary(50, 0)] = 50):\n"
        "    return counter(9, two, bounds=(Bound('count', lambda count: count <= limit),))"
    )["model"]

    with pytest.raises(pytest.fail.Exception, match=r"still\s+pending"):
        model_check(model, sweep=True, workers=1, max_states=5, allow_incomplete=True)


def test_a_later_failure_of_a_row_is_not_hidden_by_its_earlier_success(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The walks of the first lap pass. Those of the second take a rare path that never ends."""
    result = Runner.result
    pending = Pending("a property was still pending")

    def scripted(runner: Runner, trial: Trial, *others: Any) -> Any:
        is_longer = runner.configurations[trial.position].walks > MAX_WALKS
        found = result(runner, trial, *others)
        return replace(found, stopped=pending) if is_longer else found

    monkeypatch.setattr(Runner, "result", scripted)

    report = sweep(LARGE, max_seconds=3600)

    assert (report.verdict, report.stopped) == (Verdict.INCOMPLETE, pending)
