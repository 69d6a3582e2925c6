"""The pytest plugin: its output, its artifacts and its exit codes."""

import json
import subprocess
import sys
from collections.abc import Iterator
from inspect import ismodule
from pathlib import Path
from runpy import run_path

import pytest

from paxiom.model_check.explore.engine import compiling, explore
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.progress import Progress, ProgressCallback
from support.helpers.command import ENDLESS, spawn
from support.models.adapted_voters import ADAPTERS
from support.models.counter_file import COUNTER
from support.models.fault_free import paxos
from support.oracles.junit_schema import properties

pytestmark = pytest.mark.thorough

pytest_plugins = ["pytester"]

# A nested run would warn that it cannot rewrite Hypothesis, which this process has imported.
NO_REWRITING = ("--assert=plain",)
HEAD = f"""{COUNTER}
import pytest
from dataclasses import replace

@always(Subject.NODE)
def tiny(count):
    "No count is above 2."
    return count <= 2

SMALL = model()
BROKEN = replace(SMALL, properties=(tiny,))
"""
HOLDS = "def test_it(model_check):\n    model_check(SMALL)\n"
FALLS = "def test_it(model_check):\n    model_check(BROKEN)\n"
PENDING = """
from paxiom import TransitionSystem, action, eventually

class Endless(TransitionSystem):
    def initial(self):
        yield 0

    @action
    def count(self, number):
        yield number + 1

def pending():
    far = eventually(lambda number: number > 5)
    return Model(protocol=Endless(), properties=(far,), bounds=(Bound("low", (2).__ge__),))
"""


@pytest.fixture(scope="module", autouse=True)
def numba_is_loaded() -> None:
    """Search once: pytester unloads what a run imports, and Numba cannot be reloaded."""
    explore(paxos(nodes=1))


@pytest.fixture(scope="module", autouse=True)
def no_stale_modules() -> Iterator[None]:
    """Remove each module that pytester has unloaded from its package, too.

    A later test would otherwise patch that stale module, while paxiom imports a new copy.
    """
    yield
    packages = [module for name, module in sys.modules.items() if name.startswith("paxiom")]
    for package in packages:
        for name, value in list(vars(package).items()):
            if ismodule(value) and value.__name__ not in sys.modules:
                delattr(package, name)


def run(pytester: pytest.Pytester, text: str, *words: str) -> pytest.RunResult:
    pytester.makepyfile(test_mine=HEAD + text)
    return pytester.runpytest_inprocess(*words)


# --- verdicts ----------------------------------------------------------------------------------


def test_a_model_that_holds_passes_and_returns_its_result(pytester: pytest.Pytester) -> None:
    ran = run(pytester, "def test_it(model_check):\n    assert model_check(SMALL)['three']\n")

    ran.assert_outcomes(passed=1)
    assert not (pytester.path / ".paxiom").exists()


def test_an_example_is_returned_but_not_saved(pytester: pytest.Pytester) -> None:
    test = "def test_it(model_check):\n    assert model_check(SMALL, properties=['three']).trace\n"

    run(pytester, test, "-W", "default").assert_outcomes(passed=1)
    assert not (pytester.path / ".paxiom").exists()


def test_a_violation_fails_with_the_trace_and_without_internals(pytester: pytest.Pytester) -> None:
    ran = run(pytester, FALLS)
    text = ran.stdout.str()
    (saved,) = (pytester.path / ".paxiom").glob("*.json")
    shown = spawn("show", str(saved), cwd=pytester.path).out

    ran.assert_outcomes(failed=1)
    assert shown.startswith("Shortest counterexample to tiny: 3 steps of counter\n")
    page = saved.with_suffix(".html")
    assert shown.partition("\n")[2] in text
    assert f"\nSaved: paxiom show .paxiom/{saved.name}\n" in text
    assert f"\nIn the browser: .paxiom/{page.name}\n" in text
    assert page.read_text().startswith("<!doctype html>")
    assert "Traceback" not in text
    assert "pytest_fixture" not in text
    assert "def test_it" not in text


@pytest.mark.parametrize(
    "text",
    [
        "def test_it(model_check):\n    model_check(SMALL, max_states=5)\n",
        "@pytest.mark.model_check(max_states='5')\n" + HOLDS,
        "pytestmark = pytest.mark.model_check(max_states=5)\n" + HOLDS,
        "@pytest.mark.model_check(max_states=9000)\n" + HOLDS.replace("L)", "L, max_states=5)"),
    ],
    ids=["call", "marker", "module", "call over marker"],
)
def test_an_incomplete_search_fails(pytester: pytest.Pytester, text: str) -> None:
    ran = run(pytester, text)

    ran.assert_outcomes(failed=1)
    ran.stdout.fnmatch_lines(
        ["INCOMPLETE  counter: reached the limit of 5 states; nothing is claimed about *"]
    )


def test_an_incomplete_search_passes_if_allowed(pytester: pytest.Pytester) -> None:
    text = """
@pytest.mark.model_check(max_states=5)
class TestIt:
    def test_it(self, model_check):
        assert model_check(SMALL, allow_incomplete=True).verdict.value == "INCOMPLETE"

    @pytest.mark.model_check(max_states=1000)
    def test_nearer(self, model_check):
        assert model_check(SMALL).verdict.value == "HOLDS"
"""
    run(pytester, text).assert_outcomes(passed=2)


@pytest.mark.parametrize("update", [[], ["--paxiom-update-baseline"]])
def test_a_partial_search_says_that_it_skips_the_baseline(
    pytester: pytest.Pytester, update: list[str]
) -> None:
    text = HOLDS.replace("SMALL", "SMALL, max_states=5, allow_incomplete=True")
    with_baseline = run(pytester, text, "--paxiom-baseline=counts.json", *update)

    with_baseline.assert_outcomes(passed=1)
    with_baseline.stderr.fnmatch_lines(["*test_it: *neither compared with the baseline*"])
    run(pytester, text).stderr.no_fnmatch_line("*baseline*")


def test_a_partial_sweep_gives_one_reason_to_skip_the_baseline(pytester):
    text = """
from typing import Annotated
from paxiom import Vary

def counters(nodes: Annotated[int, Vary(2, 1)] = 2):
    return model(nodes=nodes)

def test_it(model_check):
    report = model_check(counters, sweep=True, max_states=1, workers=1, allow_incomplete=True)
    assert report.verdict.value == "INCOMPLETE"
"""
    ran = run(pytester, text, "--paxiom-baseline=counts.json", "-W", "default")

    ran.assert_outcomes(passed=1)
    ran.stdout.fnmatch_lines(["*a sweep has no baseline*"])
    ran.stderr.no_fnmatch_line("*baseline*")


def test_a_partial_search_that_strict_fails_names_the_warning_to_accept(
    pytester: pytest.Pytester,
) -> None:
    text = f"""{ENDLESS.replace("state == 500", "state < 0")}
@pytest.mark.parametrize("accept", [[], ["growing the state"]])
@pytest.mark.model_check(reference=True, max_states=1000, allow_incomplete=True, strict=True)
def test_it(model_check, accept):
    model_check(Model(protocol=Endless(), properties=(), accept=("no property", *accept)))
"""
    ran = run(pytester, text)

    ran.assert_outcomes(passed=1, failed=1)
    ran.stdout.fnmatch_lines(["*strict=True does not accept*", "*accept=?'growing the state'?"])


def test_warnings_name_the_line_of_the_call(pytester: pytest.Pytester) -> None:
    text = HOLDS.replace("SMALL", "replace(SMALL, expected_actions=('fire other',))")
    ran = run(pytester, text, *NO_REWRITING, "-W", "default")
    line = (HEAD + text).strip().count("\n") + 1

    ran.assert_outcomes(passed=1, warnings=1)
    ran.stdout.fnmatch_lines(
        [f"*test_mine.py:{line}: ModelCheckWarning: counter: expected action never taken*"]
    )
    run(pytester, text, *NO_REWRITING, "-W", "error").assert_outcomes(failed=1)
    strict = run(pytester, text.replace(",))", ",)), strict=True"))
    strict.assert_outcomes(failed=1)
    strict.stdout.fnmatch_lines(
        ["VACUOUS  counter: 1 warning, *", "warning: expected action never taken*"]
    )


def test_a_sign_of_an_endless_model_is_shown_in_spite_of_capturing(
    pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The test passes, so pytest shows none of its captured output."""
    monkeypatch.setattr("paxiom.model_check.explore.diagnostics.growth.FIRST_LOOK", 0.1)
    text = ENDLESS.replace("state == 500", "state < 0") + (
        "def test_it(model_check):\n"
        "    endless = Model(protocol=Endless(), properties=(), accept=('no property',))\n"
        "    model_check(endless, reference=True, max_seconds=1, allow_incomplete=True)\n"
    )
    ran = run(pytester, text, "-Wignore")

    ran.assert_outcomes(passed=1)
    ran.stderr.fnmatch_lines(["*test_it: this search may never end: the state keeps growing*"])


@pytest.mark.parametrize(
    ("call", "part"),
    [
        ("model_check(SMALL)", "breadth-first search"),
        ("model_check(suite('--nodes 2')(model), suite=True, workers=1)", "breadth-first search"),
        ("model_check(suite('--walks 10')(model), suite=True, workers=1)", "random walks"),
    ],
    ids=["search", "row", "sampled row"],
)
@pytest.mark.usefixtures("compiled", "no_defaults")
def test_a_compilation_is_announced_before_it_starts(
    pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch, call: str, part: str
) -> None:
    monkeypatch.setenv("PAXIOM_CACHE", str(pytester.path / "empty"))
    monkeypatch.setitem(compiling.ENTRIES, "common", compiling.Entry("common", None, (), ""))
    monkeypatch.setattr(compiling, "compiled", lambda _: pytest.exit("the compiler has started"))

    ran = run(pytester, f"from paxiom import suite\ndef test_it(model_check):\n    {call}\n")

    ran.stdout.fnmatch_lines(["*the compiler has started*"])
    ran.stderr.fnmatch_lines([f"*test_it: compiling into the cache*{part}*"])


@pytest.mark.usefixtures("compiled")
def test_each_compilation_is_announced_once(
    pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch
) -> None:
    def report_as_ray_does(on_progress: ProgressCallback, **_: object) -> None:
        for part in ("first", "first", "second", "second"):
            on_progress(Progress("compiling", kernel_parts=(part,)))
        pytest.exit("the search is not needed")

    monkeypatch.setattr("paxiom.model_check.explore.engine.explorer.prepare", report_as_ray_does)

    ran = run(pytester, HOLDS)

    announced = [line.split()[-1] for line in ran.errlines if "compiling" in line]
    assert announced == ["first", "second"]


def test_a_property_never_reached_fails(pytester: pytest.Pytester) -> None:
    ran = run(pytester, HOLDS.replace("SMALL", "replace(SMALL, bounds=(Bound('<', (2).__ge__),))"))

    ran.assert_outcomes(failed=1)
    ran.stdout.fnmatch_lines(["VACUOUS  counter: three: satisfied by no state within these bounds"])


def test_properties_can_be_selected_or_left_out(pytester: pytest.Pytester) -> None:
    text = """
@pytest.mark.parametrize("options", [dict(without=["tiny"]), dict(properties=["small"]), dict()])
def test_it(model_check, options):
    report = model_check(replace(SMALL, properties=(tiny, small)), **options)
    assert dict(report.overview)["left out"] == "tiny"
"""
    run(pytester, text).assert_outcomes(passed=2, failed=1)


def test_a_violation_can_be_expected(pytester: pytest.Pytester) -> None:
    run(pytester, "@pytest.mark.xfail(strict=True)\n" + FALLS).assert_outcomes(xfailed=1)


def test_ctrl_c_ends_the_session(pytester: pytest.Pytester) -> None:
    text = ENDLESS + "def test_it(model_check):\n    model_check(model, reference=True)\n"
    pytester.makepyfile(test_mine=text)
    ran = pytester.runpytest_subprocess()

    assert ran.ret is pytest.ExitCode.INTERRUPTED


# --- mistakes ----------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("text", "reasons"),
    [
        (
            "    model_check(3)\n",
            ["a Model or a function that returns one, not a value of type int"],
        ),
        (
            "    model_check(Counter)\n",
            ["a Model or a function that returns one, not the class Counter"],
        ),
        ("    model_check(SMALL, max_state=3)\n", ["no option max_state", "max_states"]),
        ("    model_check(SMALL, max_states=0)\n", ["max_states: expected a positive number"]),
        ("    model_check(SMALL, workers=2, reference=True)\n", ["--workers other than 1"]),
        (
            "    model_check(replace(SMALL, observe=lambda count: 1 / 0))\n",
            ["test_mine.py, line", "ZeroDivisionError"],
        ),
    ],
)
def test_a_user_error_is_reported_in_one_line(
    pytester: pytest.Pytester, text: str, reasons: list[str]
) -> None:
    ran = run(pytester, f"def test_it(model_check):\n{text}")
    shown = ran.stdout.str()

    ran.assert_outcomes(failed=1)
    for reason in reasons:
        assert reason in shown
    assert "pytest_fixture.py" not in shown


def test_a_marker_requires_keyword_arguments(pytester: pytest.Pytester) -> None:
    ran = run(pytester, "@pytest.mark.model_check(1000)\n" + HOLDS)

    ran.assert_outcomes(errors=1)
    ran.stdout.fnmatch_lines(["*1000 must be a keyword argument: model_check(**options)*"])


# --- what is kept ------------------------------------------------------------------------------


def test_artifacts_are_deleted_when_the_test_passes(pytester: pytest.Pytester) -> None:
    ran = run(pytester, FALLS, "--paxiom-artifacts", "kept/here")
    saved, page = sorted((pytester.path / "kept" / "here").iterdir(), reverse=True)

    assert f"paxiom show kept/here/{saved.name}" in ran.stdout.str()
    passed = run(pytester, HOLDS, "--paxiom-artifacts", "kept/here")
    passed.assert_outcomes(passed=1)
    passed.stderr.fnmatch_lines([f"*removed kept/here/{path.name}, *" for path in (saved, page)])
    assert not saved.exists()
    assert not page.exists()


@pytest.mark.parametrize(
    ("arguments", "outcome"),
    [
        ("SMALL, max_states=2", "failed"),
        ("SMALL, max_states=2, allow_incomplete=True", "passed"),
        ("replace(SMALL, bounds=(Bound('<', (2).__ge__),))", "failed"),
        ("SMALL, max_state=2", "failed"),
        ("SMALL, on_progress=5, checkpoint=5", "failed"),
        ("pending()", "failed"),
    ],
    ids=["incomplete", "excused", "vacuous", "error", "crash", "undecided trace"],
)
def test_only_a_pass_deletes_a_counterexample(pytester, arguments, outcome):
    run(pytester, FALLS)
    saved = {path: path.read_bytes() for path in (pytester.path / ".paxiom").iterdir()}

    ran = run(pytester, PENDING + HOLDS.replace("SMALL", arguments), "-Wignore")

    ran.assert_outcomes(**{outcome: 1})
    assert len(saved) == 2
    assert {path: path.read_bytes() for path in (pytester.path / ".paxiom").iterdir()} == saved
    assert ".json is from an earlier run" in ran.stdout.str() + ran.stderr.str()


def test_an_undecided_trace_is_saved_if_it_replaces_no_counterexample(pytester):
    for _ in range(2):
        ran = run(pytester, PENDING + HOLDS.replace("SMALL", "pending()"))

        ran.stdout.fnmatch_lines(["INCOMPLETE *", "Saved: paxiom show *"])


MACHINES = """
from hypothesis import settings
from paxiom.testing import ProtocolMachine

def machine(checked):
    @settings(max_examples=5, deadline=None, derandomize=True, database=None)
    class Machine(ProtocolMachine):
        model = checked
    return Machine.TestCase

TestOne, TestOther = machine({}), machine(BROKEN)
"""


def test_a_machine_that_passes_deletes_its_own_traces(pytester):
    def saved_after(model, **outcomes):
        run(pytester, MACHINES.format(model)).assert_outcomes(**outcomes)
        return set((pytester.path / ".paxiom").iterdir())

    both = saved_after("BROKEN", failed=2)

    assert len(both) == 2
    assert saved_after("replace(SMALL, properties=())", failed=2) == both
    (other,) = saved_after("SMALL", passed=1, failed=1)
    assert other in both


def test_each_search_has_its_own_file(pytester: pytest.Pytester) -> None:
    """Test names may be very long, or differ only in characters that file names exclude."""
    text = f"""
@pytest.mark.parametrize("name", ["a/b", "a:b", "a b", "{"x" * 300}"])
def test_it(model_check, name):
    with pytest.raises(pytest.fail.Exception):
        model_check(BROKEN)
    model_check(BROKEN)
"""
    run(pytester, text).assert_outcomes(failed=4)

    assert len(list((pytester.path / ".paxiom").glob("*.json"))) == 8


def test_a_trace_that_cannot_be_saved_is_shown(pytester: pytest.Pytester) -> None:
    (pytester.path / "file").write_text("")
    ran = run(pytester, FALLS, "--paxiom-artifacts", "file")

    ran.assert_outcomes(failed=1)
    ran.stdout.fnmatch_lines(["VIOLATED  counter: tiny*", "Not saved: *"])


@pytest.mark.usefixtures("compiled")
def test_counts_are_in_the_junit_file(pytester: pytest.Pytester) -> None:
    text = """
def test_it(model_check):
    model_check(SMALL, reduce=False)
    model_check(SMALL, reference=True)
"""
    (pytester.path / "counter.py").write_text(COUNTER)
    found = explore(run_path("counter.py")["model"](), Options(reduce=False))
    run(pytester, text, "--junitxml", "report.xml")
    known = properties((pytester.path / "report.xml").read_bytes())

    for prefix, explorer in (("paxiom.", "engine"), ("paxiom.2.", "reference")):
        assert known[f"{prefix}verdict"] == "HOLDS"
        assert known[f"{prefix}states"] == str(found.states)
        assert known[f"{prefix}transitions"] == str(found.transitions)
        assert known[f"{prefix}explorer"] == explorer


# --- the baseline ------------------------------------------------------------------------------


def test_counts_are_compared_with_the_baseline(pytester: pytest.Pytester) -> None:
    words = ("--paxiom-baseline", "counts.json")
    ran = run(pytester, HOLDS, *words)
    ran.assert_outcomes(failed=1)
    ran.stdout.fnmatch_lines(["*no counts of test_mine.py::test_it*", "*--paxiom-update-baseline*"])

    run(pytester, HOLDS, *words, "--paxiom-update-baseline").assert_outcomes(passed=1)
    run(pytester, HOLDS, *words).assert_outcomes(passed=1)
    ran = run(pytester, HOLDS.replace("SMALL", "model(nodes=1)"), *words)
    ran.assert_outcomes(failed=1)
    ran.stdout.fnmatch_lines(["*VIOLATED*", "*nodes: from *n2* to *"])


def test_a_damaged_baseline_fails_and_is_left_unchanged(pytester: pytest.Pytester) -> None:
    (pytester.path / "counts.json").write_text("{")
    for more in ((), ("--paxiom-update-baseline",)):
        ran = run(pytester, HOLDS, "--paxiom-baseline", "counts.json", *more)
        ran.assert_outcomes(failed=1)
        ran.stdout.fnmatch_lines(["*counts.json is not a valid baseline*"])
    assert (pytester.path / "counts.json").read_text() == "{"


def test_updating_without_a_baseline_is_rejected(pytester: pytest.Pytester) -> None:
    ran = run(pytester, HOLDS, "--paxiom-update-baseline")

    assert ran.ret is pytest.ExitCode.USAGE_ERROR
    ran.stderr.fnmatch_lines(["*--paxiom-baseline FILE*"])


def test_xdist_workers_update_one_baseline_and_report_their_failures(
    pytester: pytest.Pytester,
) -> None:
    text = """
@pytest.mark.parametrize("number", range(12))
def test_it(model_check, number):
    model_check(SMALL, reference=True)

def test_broken(model_check):
    model_check(BROKEN, reference=True)
"""
    pytester.makepyfile(test_mine=HEAD + text)
    words = ("-n2", "--paxiom-baseline", "counts.json", "--junitxml", "report.xml", "-v")
    ran = pytester.runpytest_subprocess(*words, "--paxiom-update-baseline")
    models = json.loads((pytester.path / "counts.json").read_text())["models"]

    ran.assert_outcomes(passed=12, failed=1)
    ran.stdout.fnmatch_lines(["VIOLATED  counter: tiny, after 3 steps"])
    assert set(models) == {f"test_mine.py::test_it[{number}]" for number in range(12)}
    assert len({entry["found"]["states"] for entry in models.values()}) == 1
    assert properties((pytester.path / "report.xml").read_bytes())["paxiom.states"]


# --- those who do not use it -------------------------------------------------------------------


def test_loading_the_plugin_imports_nothing_else_of_paxiom() -> None:
    script = """
import sys, pytest
before = set(sys.modules)
import paxiom.model_check.testing.pytest_plugin
print(*sorted(set(sys.modules) - before))
"""
    ran = subprocess.run(  # noqa: S603 - our own script
        [sys.executable, "-P", "-c", script], capture_output=True, text=True, check=True
    )

    assert [name for name in ran.stdout.split() if name != "lazy_loader"] == [
        "paxiom",
        "paxiom.model_check",
        "paxiom.model_check.testing",
        "paxiom.model_check.testing.pytest_plugin",
    ]


def test_a_session_without_a_check_does_not_import_the_checker(pytester):
    pytester.makepyfile("""
import sys

def test_it():
    assert not {"msgspec", "rich", "paxiom.model_check.report.report"} & sys.modules.keys()
""")

    pytester.runpytest_subprocess("-p", "no:inline_snapshot").assert_outcomes(passed=1)


def test_the_plugin_is_invisible_unless_used(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(test_mine="def test_it():\n    pass\n")
    ran = pytester.runpytest_inprocess(*NO_REWRITING, "-v", "-W", "error", "--strict-markers")

    ran.assert_outcomes(passed=1)
    assert not Path(pytester.path / ".paxiom").exists()


# --- sweeps ------------------------------------------------------------------------------------

SWEEPS = """
from functools import partial
from typing import Annotated
from paxiom import Vary

def ranged(nodes: Annotated[int, Vary(1, 2)] = 1, limit: int = 4):
    within = replace(small, predicate=lambda count: count <= limit)
    return replace(model(nodes=nodes), properties=(within,))

def test_it(model_check):
    model_check(partial(ranged, limit={limit}), sweep=True, workers=1)
"""


def test_a_sweep_fails_with_the_trace_and_its_configuration(pytester: pytest.Pytester) -> None:
    ran = run(pytester, SWEEPS.format(limit=2))

    ran.assert_outcomes(failed=1)
    ran.stdout.fnmatch_lines(["VIOLATED  counter: small, *", "*configuration*(the defaults)"])


def test_a_sweep_warns_that_it_has_no_baseline(pytester: pytest.Pytester) -> None:
    options = "--paxiom-baseline", "counts.json", "--paxiom-update-baseline", "-Wdefault"

    ran = run(pytester, SWEEPS.format(limit=4), *options)

    ran.assert_outcomes(passed=1)
    assert "a sweep has no baseline" in ran.stdout.str()
    assert not (pytester.path / "counts.json").exists()


@pytest.mark.parametrize("adapter", ADAPTERS)
def test_existing_code_is_confirmed_and_audited(pytester: pytest.Pytester, adapter: str) -> None:
    tests = f"""
from support.models.adapted_voters import election

@pytest.mark.parametrize("options", [dict(holds=True), dict(), dict(live="Voter")])
def test_it(model_check, options):
    assert "audit" in dict(model_check(election(adapter={adapter!r}, **options)).overview)
"""
    ran = run(pytester, tests)

    ran.assert_outcomes(passed=1, failed=2)
    ran.stdout.fnmatch_lines(["*confirmed*on fresh live nodes", "*live nodes do not confirm*"])
    assert len([*(pytester.path / ".paxiom").glob("*.json")]) == 1
