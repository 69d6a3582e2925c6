"""--suite: its verdict, the rows that it leaves out, and its use by sweeps, verify and CI."""

import json
import shlex
import sys
from functools import partial
from inspect import signature
from pathlib import Path
from typing import Any
from xml.etree import ElementTree as ET

import pytest
from cyclopts import ArgumentCollection

from paxiom import ModelError, UserError, Verdict, check, model_function, suite
from paxiom.model_check import api
from paxiom.model_check.cli.app import app
from paxiom.model_check.parameters.rows import suite_of
from paxiom.model_check.suites.trials import Runner
from paxiom.model_check.targets.load import import_file
from paxiom.model_check.targets.target import CHECK_OPTIONS, SIMULATE_OPTIONS
from paxiom.protocols import RaftModel, raft
from support.helpers.command import Run, refused, spawn

# A counter that counts from 0 to ``top``, so that a search has top + 1 states.
COUNTER = """
import os, signal
from dataclasses import dataclass
from functools import partial
from typing import Annotated
from paxiom import *

@dataclass(frozen=True)
class Counter(Protocol):
    top: int
    nodes: tuple = node_ids(1)

    def after(self, count):
        return count + 1

    def start(self, node):
        return Step(0)

    def receive(self, state, source, message):
        return None

    def timers(self, state):
        return ("tick",) if 0 <= state < self.top else ()

    def fire(self, state, timer):
        return Step(self.after(state))

@always(Subject.NODE)
def not_negative(count):
    return count >= 0

@always(Subject.NODE)
def not_huge(count):
    return count < 10**12

@reachable(Subject.NODE)
def moves(count):
    return count != 0

@suite(ROWS)
def model(top: Annotated[int, Vary(1, 2)] = 2, capped: bool = False, protocol=Counter):
    properties = (not_negative, moves, not_huge) if capped else (not_negative, moves)
    if top < 0:
        raise ValueError("top is negative")
    return Model(name="counter", protocol=protocol(top), properties=properties)

@mutant(model, "not negative", top=9, capped=True)
class Wraps(Counter):
    def after(self, count):
        return -1 if count == 4 else count + 1

@mutant(model, None)
class Skips(Counter):
    def after(self, count):
        return count + 2 if count == 3 else count + 1

class SkipsThenWraps(Skips):
    def after(self, count):
        return -1 if count == 5 else super().after(count)

@dataclass(frozen=True)
class EvenOnly(Counter):
    def __post_init__(self):
        if self.top % 2:
            raise ModelError("top must be even")

@dataclass(frozen=True)
class Crashes(Counter):
    def __post_init__(self):
        first, second = range(self.top)

class Repaired(Wraps):
    after = Counter.after

resuited = suite("--top 5")(partial(model, top=1, protocol=Wraps))

class Interrupts(Counter):
    def after(self, count):
        if count == 4:
            os.kill(os.getpid(), signal.SIGINT)
        return count + 1
"""
ROWS = '"--top 1", "", "--top 5", costly=["--top 6 --capped"]'
OF_MUTANT = "(the defaults of the mutant)"
SUITE = "check", "counter.py", "--suite", "--workers=1"

pytestmark = pytest.mark.usefixtures("paxiom")  # for its working directory


def write_counter(rows: str = ROWS) -> Any:
    """Write counter.py with these arguments of @suite, and import it."""
    Path("counter.py").write_text(COUNTER.replace("ROWS", rows))
    return import_file(Path("counter.py"))


def report_of(paxiom: Run, *options: str) -> Any:
    return json.loads(paxiom(*SUITE, "--json", *options).out)


def test_every_row_is_exhausted_in_order() -> None:
    report = check(write_counter().model, suite=True, workers=1)

    assert report.verdict is Verdict.HOLDS
    assert list(report) == ["--top 1", "(the defaults)", "--top 5", "--top 6 --capped"]
    assert [part.counts.states for part in report.parts if part.counts] == [2, 3, 6, 7]
    assert str(report).count("HOLDS") == 5


@pytest.mark.parametrize(
    "options", [(), ("--without", "not huge"), ("--property", "not negative"), ("--no-symmetry",)]
)
@pytest.mark.parametrize("mutant", ["Wraps", "counter.py:Wraps"])
def test_the_printed_command_repeats_the_violation(
    paxiom: Run, mutant: str, options: tuple[str, ...]
) -> None:
    write_counter()

    found = report_of(paxiom, "--mutant", mutant, *options)
    command = shlex.split(found["snippet"].splitlines()[1])
    again = json.loads(paxiom(*command[1:], "--json").out)

    assert found["verdict"] == again["verdict"] == "VIOLATED"
    assert found["suite"]["failed"] == "--top 5"
    assert found["suite"]["not_searched"] == [OF_MUTANT, "--top 6 --capped"]
    assert found["model"] == again["model"]  # without the bounds that the mutant declares


def test_the_saved_trace_replays(paxiom: Run) -> None:
    write_counter()

    assert paxiom(*SUITE, "--mutant=Wraps", "--trace=bug.json").code == 1
    assert paxiom("replay", "bug.json", "counter.py").out.startswith("VIOLATED")


def test_a_class_that_is_given_in_python_gets_a_command(paxiom: Run) -> None:
    counter = write_counter()

    report = check(partial(counter.model, protocol=counter.Wraps), suite=True, workers=1)
    again = json.loads(paxiom(*shlex.split(report.snippet.splitlines()[1])[1:], "--json").out)

    assert report.violated == "not negative"
    assert report.trace
    assert again["model"] == json.loads(report.json())["model"]


def arguments_of(command: str) -> ArgumentCollection:
    return app[command].assemble_argument_collection(default_parameter=app.default_parameter)


def flags_of(command: str) -> set[str]:
    return {flag for each in arguments_of(command) for flag in each.names if flag.startswith("--")}


def test_the_options_of_the_commands_are_known() -> None:
    """If this fails for a new option, follow the steps of "Add an option" in ARCHITECTURE.md."""
    assert flags_of("check") | {"--help"} == CHECK_OPTIONS
    assert flags_of("simulate") - CHECK_OPTIONS == SIMULATE_OPTIONS


@pytest.mark.parametrize("command", ["check", "simulate", "verify"])
def test_each_keyword_of_a_function_is_a_flag_of_its_command(command: str) -> None:
    keywords = signature(getattr(api, command)).parameters.keys()
    fields = {each.field_info.name for each in arguments_of(command)}

    assert keywords - fields <= {"on_progress", "side_walks"}


@pytest.mark.parametrize("limit", ["--max-states=50", "--max-seconds=0.2"])
def test_an_unfinished_row_rules_out_holds(paxiom: Run, limit: str) -> None:
    write_counter('"", "--top 1000000000", "--top 3"')

    ran = paxiom(*SUITE, "--reference", limit, "--baseline=counts.json", "--update-baseline")

    assert ran.code == 3
    assert not Path("counts.json").exists()


def test_a_violation_outranks_an_earlier_failure(paxiom: Run) -> None:
    write_counter('"--top 0", "--top 5"')

    assert report_of(paxiom)["verdict"] == "VACUOUS"
    assert report_of(paxiom, "--mutant=Wraps")["verdict"] == "VIOLATED"


def test_rows_that_differ_only_in_their_class_are_both_searched() -> None:
    model = write_counter('"--top 5", "--top 5 --mutant Wraps"').model

    assert check(model, suite=True, workers=1).violated == "not negative"


def test_a_row_may_leave_out_a_goal(paxiom: Run) -> None:
    write_counter('"--top 0 --without moves", ""')

    assert report_of(paxiom)["verdict"] == "HOLDS"


@pytest.mark.parametrize(
    ("rows", "claim", "partly"),
    [
        (
            '"--without not-negative", "--top 3"',
            "1 property",
            "not negative, in 1 of 2 configurations",
        ),
        ('"--without not-negative", "", "--top 3"', "2 properties", None),
        ('"--top 0 --without moves", "--capped"', "3 properties", None),
    ],
)
@pytest.mark.usefixtures("no_defaults")
def test_the_headline_counts_a_property_only_if_no_configuration_has_left_it_out(
    rows: str, claim: str, partly: str | None
) -> None:
    report = check(write_counter(rows).model, suite=True, workers=1)

    assert report.summary == f"{claim}, in every reachable state of 2 configurations"
    assert dict(report.overview).get("also checked") == partly


@pytest.mark.usefixtures("no_defaults")
def test_a_property_that_every_row_leaves_out_is_named() -> None:
    report = check(write_counter('"--without moves"').model, suite=True, workers=1)

    assert dict(report.overview)["not checked"] == "moves"


LOCAL_CLASS = """
from typing import Annotated
from paxiom import *

@suite(ROWS)
def model(size: Annotated[int, Vary(1, 2)] = 1):
    class Pool(Node):
        def __init__(self, name, nodes, disk):
            self.leased = 0

        def timers(self):
            return ["lease"] if self.leased < size else []

        def fire(self, timer):
            self.leased += 1

    @always(Subject.NODE)
    def at_most_one(leased):
        return leased <= 1

    return Model(
        protocol=Objects(Pool, node_ids(1)), observe=lambda x: x.leased, properties=(at_most_one,)
    )
"""


@pytest.mark.parametrize(
    ("rows", "options"),
    [
        ('"", "--size 2"', ("--suite", "--workers=1")),
        ('""', ("--sweep", "--workers=1")),
        pytest.param(
            '"--walks 2 --size 2"', ("--suite", "--workers=1"), marks=pytest.mark.thorough
        ),
        pytest.param('"", "--size 2"', ("--suite", "--workers=2"), marks=pytest.mark.thorough),
    ],
    ids=str,
)
def test_a_model_function_may_define_the_class_of_its_nodes(
    paxiom: Run, rows: str, options: tuple[str, ...]
) -> None:
    Path("pool.py").write_text(LOCAL_CLASS.replace("ROWS", rows))

    assert paxiom("check", "pool.py", *options).out.startswith("VIOLATED  Objects: at most one")


def test_ctrl_c_keeps_the_finished_rows(paxiom: Run) -> None:
    write_counter()

    report = report_of(paxiom, "--mutant=counter.py:Interrupts")

    assert (report["verdict"], report["stopped"]) == ("INCOMPLETE", "interrupted")
    assert report["suite"]["searched"] == ["--top 1", "(the defaults)", "--top 5"]
    assert [part["verdict"] for part in report["parts"]] == ["HOLDS", "HOLDS", "INCOMPLETE"]


@pytest.mark.parametrize(
    ("option", "left_out"),
    [
        ("--no-capped", {"--top 6 --capped"}),
        ("--top=5", {"--top 1", "--top 5", "--top 6 --capped"}),  # the defaults become --top 5
        ("--mutant=counter.py:EvenOnly", {"--top 1", "--top 5"}),
        ("--property=not huge", {"--top 1", "(the defaults)", "--top 5"}),
    ],
)
def test_a_row_that_does_not_apply_is_named_and_not_counted(
    paxiom: Run, option: str, left_out: set[str]
) -> None:
    write_counter()
    rejected = (f"--accept=rejected {row}" for row in left_out if "--mutant" in option)

    report = report_of(paxiom, option, *rejected, "--junit=out.xml")

    assert report["verdict"] == "HOLDS"
    assert report["suite"]["left_out"].keys() == left_out
    assert f" {4 - len(left_out)} configuration" in report["summary"]
    assert all(row in Path("out.xml").read_text() for row in left_out)


def test_a_rejected_row_fails(paxiom: Run) -> None:
    write_counter()

    assert paxiom(*SUITE, "--mutant=counter.py:EvenOnly").code == 1


def test_an_argument_that_was_bound_before_the_declaration_is_a_default() -> None:
    assert check(write_counter().resuited, suite=True).violated == "not negative"


@pytest.mark.parametrize("name", ["Repaired", "counter.py:Repaired"])
def test_a_row_does_not_replace_the_given_class_by_its_subclass(
    paxiom: Run, name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    write_counter(f'"", "--mutant {name} --top 7"')
    Path("elsewhere").mkdir()
    monkeypatch.chdir("elsewhere")
    command = "check", "../counter.py", "--suite", "--workers=1", "--json"

    assert len(json.loads(paxiom(*command).out)["parts"]) == 2
    searched = json.loads(paxiom(*command, "--mutant=Wraps").out)["suite"]["searched"]
    assert searched == ["(the defaults)", OF_MUTANT]


def test_a_bound_argument_is_fixed() -> None:
    report = check(partial(write_counter().model, capped=False), suite=True, workers=1)

    assert report.suite
    assert report.suite.left_out.keys() == {"--top 6 --capped"}


def test_a_row_never_replaces_the_given_class(paxiom: Run) -> None:
    counter = write_counter('"", "--mutant Skips --top 7"')
    in_python = check(partial(counter.model, protocol=counter.Wraps), suite=True, workers=1)

    assert report_of(paxiom)["parts"][1]["counts"]["states"] == 7  # 0 to 7, without 4
    assert report_of(paxiom, "--mutant=counter.py:SkipsThenWraps")["verdict"] == "VIOLATED"
    assert report_of(paxiom, "--mutant=Wraps")["suite"]["searched"] == ["(the defaults)", OF_MUTANT]
    assert list(in_python) == ["(the defaults)"]


@pytest.mark.parametrize(
    ("rows", "options", "problem"),
    [
        ("", (), "declares no suite"),
        ('"", "--tip 1"', ("--mutant=Wraps",), "did you mean --top"),
        ('"", "--top=-1"', (), "top is negative"),
        ('"--without move"', (), "no property 'move'"),
        ('"--mutant Skip"', (), "no mutant 'Skip'"),
        ('"--top 1"', ("--top=2",), "no row of the suite applies"),
        (ROWS, ("--mutant=counter.py:Crashes",), "not enough values"),
        ('"", "--top=-1"', ("--mutant=Wraps",), "top is negative"),
        (ROWS, ("--sweep",), "--suite or --sweep"),
        (ROWS, ("--checkpoint=saved",), "does not support --checkpoint"),
    ],
)
def test_bad_input_is_refused(
    paxiom: Run, rows: str, options: tuple[str, ...], problem: str
) -> None:
    write_counter(rows)

    assert problem in refused(paxiom(*SUITE, *options))


def test_a_misplaced_declaration_is_refused() -> None:
    wrong: Any = raft
    with pytest.raises(UserError, match="is a string"):
        suite(wrong)
    with pytest.raises(UserError, match="already has a suite"):
        suite("")(raft)
    with pytest.raises(UserError, match="without calling it"):
        check(raft(), suite=True)


def test_a_subclass_inherits_the_suite_unless_it_fixes_a_parameter() -> None:
    class Longer(RaftModel):
        max_log: int = 2

    class Fixed(RaftModel, fixed=("liveness",)):
        pass

    inherited = [row.text for row in suite_of(model_function(Longer))]

    assert inherited == [row.text for row in suite_of(raft) if "--mutant" not in row.text]
    assert suite_of(model_function(Fixed)) == ()


@pytest.mark.parametrize(("rows", "code"), [('"--top 0"', 1), ('"--top 0", ""', 0)])
@pytest.mark.usefixtures("no_defaults")
def test_strict_fails_only_if_no_row_exercises_an_override(
    paxiom: Run, rows: str, code: int
) -> None:
    write_counter(rows)

    assert paxiom(*SUITE, "--mutant=Skips", "--without=moves", "--strict").code == code


@pytest.mark.thorough
@pytest.mark.parametrize("rows", ['"--top 1", ""', f'"--top 3", {ROWS}', ROWS.replace("5", "4")])
def test_a_baseline_notices_a_changed_suite(paxiom: Run, rows: str) -> None:
    write_counter()
    paxiom(*SUITE, "--baseline=counts.json", "--update-baseline")

    assert paxiom(*SUITE, "--baseline=counts.json").code == 0
    write_counter(rows)
    assert paxiom(*SUITE, "--baseline=counts.json").code == 1


def test_junit_has_a_failure_in_the_violated_row(paxiom: Run) -> None:
    write_counter()

    paxiom(*SUITE, "--mutant=Wraps", "--junit=out.xml")
    _, *rows = ET.parse("out.xml").getroot()  # noqa: S314 - our own file

    assert [row.get("failures") for row in rows] == ["0", "0", "1"]


@pytest.mark.slow
def test_workers_give_the_same_report(monkeypatch: pytest.MonkeyPatch) -> None:
    counter = write_counter()
    model = partial(counter.model, protocol=counter.Wraps)
    alone = check(model, suite=True, workers=1)
    monkeypatch.delattr(Runner, "result")  # so that this process cannot step in for a worker

    assert str(check(model, suite=True, workers=2)) == str(alone)


@pytest.mark.thorough
def test_an_error_in_a_worker_names_its_row() -> None:
    counter = write_counter()

    def after(_self: object, count: int) -> object:
        return [] if count == 4 else count + 1

    mutable = type("Mutable", (counter.Counter,), {"after": after})

    with pytest.raises(ModelError, match="with --top 5"):
        check(partial(counter.model, protocol=mutable), suite=True, workers=2)


@pytest.mark.thorough
def test_a_sweep_starts_with_the_cheap_rows_even_outside_its_ranges(paxiom: Run) -> None:
    write_counter()
    sweep = "check", "counter.py", "--sweep", "--workers=1", "--json"

    report = json.loads(paxiom(*sweep).out)

    assert report["verdict"] == "PASSED"
    assert {part["counts"]["states"] for part in report["parts"]} == {6, 3, 2}
    assert paxiom(*sweep, "--mutant=Wraps").code == 1


@pytest.mark.thorough
def test_the_fixture_checks_a_suite() -> None:
    write_counter()
    Path("test_it.py").write_text("""
from functools import partial
from counter import Wraps, model

def test_correct(model_check):
    model_check(model, suite=True, workers=1)

def test_broken(model_check):
    model_check(partial(model, protocol=Wraps), suite=True, workers=1, allow_incomplete=True)
""")

    ran = spawn("-q", "test_it.py", cwd=Path(), command=(sys.executable, "-m", "pytest"))

    assert "1 failed, 1 passed" in ran.out
    assert "paxiom check counter.py --mutant counter.py:Wraps --top 5" in ran.out
    assert "Saved: paxiom show" in ran.out
