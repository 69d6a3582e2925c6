"""A new option of ``check``, or a new kind of fault, fails here until its recipe is complete.

ARCHITECTURE.md has both recipes. Some of their steps apply only to some options or faults, and
forgetting one breaks nothing that another test looks at. So each option has a row in ``OPTIONS``,
which says which steps apply to it, and the tests confirm that those steps were taken. For a fault,
the tests observe what it does, and compare that with what the report and the help say.
"""

import re
from dataclasses import fields
from inspect import signature
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from paxiom import (
    Delivery,
    Faults,
    Model,
    ModelError,
    Network,
    Persist,
    Run,
    Step,
    UserError,
    check,
)
from paxiom.model_check import api
from paxiom.model_check.cli.commands.check import CheckOptions
from paxiom.model_check.cli.model_options import ENVIRONMENT_HELP
from paxiom.model_check.cli.options import PropertyOptions
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.model.environment import FAULTS, Fault, Status
from paxiom.model_check.semantics.declarations import Event, Fail, Fire, Outcome
from paxiom.model_check.semantics.execution import all_boots
from paxiom.model_check.semantics.outcomes import outcomes
from paxiom.model_check.targets.target import find
from support.helpers import command
from support.helpers.checkout import SOURCE
from support.models.from_functions import N1
from support.models.transition_tables import Automata

# --- options -----------------------------------------------------------------------------------


class Option(NamedTuple):
    """What an option of ``check`` does. No field has a default, so each needs a decision.

    Attributes:
        value: A value other than the default.
        words: The same on the command line, or "" if only Python has the option.
        reaches_search: A search or a walk needs the value.
        changes_findings: The command that repeats a violated row needs the option.
        changes_claim: A baseline must tell a check with the option from one without.
        fits_run: The search from the state of a ``Run`` can honour the option.
    """

    value: Any
    words: str
    reaches_search: bool
    changes_findings: bool
    changes_claim: bool
    fits_run: bool


YES = True
NO = False
# ruff: noqa: FBT003 - the table has a heading
# fmt: off
OPTIONS = {
    #                                                           search findings claim run
    "properties": Option(["early"], "--property early",            NO,  YES,    YES,  YES),
    "without": Option(["late"], "--without late",                  NO,  YES,    YES,  YES),
    "deadlock": Option(True, "--deadlock",                         NO,  YES,    YES,  YES),
    "accept": Option(["no step"], "--accept no-step",              NO,  NO,     NO,   YES),
    "suite": Option(True, "--suite",                               NO,  NO,     YES,  NO),
    "sweep": Option(True, "--sweep",                               NO,  NO,     YES,  NO),
    "symmetry": Option(False, "--no-symmetry",                     YES, YES,    NO,   YES),
    "reduce": Option(False, "--no-reduction",                      YES, YES,    NO,   YES),
    "shortest": Option(True, "--shortest",                         YES, YES,    NO,   YES),
    "reference": Option(True, "--reference",                       YES, YES,    NO,   YES),
    "side_walks": Option(False, "",                                YES, NO,     NO,   YES),
    "workers": Option(2, "--workers 2",                            YES, NO,     NO,   NO),
    "max_states": Option(99, "--max-states 99",                    YES, NO,     NO,   YES),
    "max_seconds": Option(99.0, "--max-seconds 99",                YES, NO,     NO,   YES),
    "max_memory": Option(10**11, "--max-memory 100GB",             YES, NO,     NO,   YES),
    "checkpoint": Option("saved", "--checkpoint saved",            YES, NO,     NO,   NO),
    "checkpoint_seconds": Option(9.0, "--checkpoint-seconds 9",    YES, NO,     NO,   YES),
    "resume": Option("saved", "--resume saved",                    YES, NO,     NO,   NO),
    "ray": Option("address", "--ray address",                      YES, NO,     NO,   NO),
    "on_progress": Option(lambda _: None, "",                      YES, NO,     NO,   YES),
}
# fmt: on

MODEL = """
from typing import Annotated
from paxiom import *

class Counter(Protocol):
    nodes = node_ids(1)
    def start(self, node): return Step(0)
    def timers(self, count): return ("tick",) if count < 3 else ()
    def fire(self, count, timer): return Step(count + 1)

@always(Subject.NODE)
def early(count): return count < 2

@always(Subject.NODE)
def late(count): return count < 3

@suite("")
def model(size: Annotated[int, Vary(1, 2)] = 1):
    return Model(protocol=Counter(), properties=(early, late))
"""


def options_that(step: str) -> list[str]:
    return [name for name, option in OPTIONS.items() if getattr(option, step)]


def test_each_option_has_a_row() -> None:
    """If this fails, follow "Add an option" in ARCHITECTURE.md, and add a row to ``OPTIONS``."""
    assert OPTIONS.keys() == signature(check).parameters.keys() - {"model"}


def test_each_option_has_a_flag_unless_only_python_has_it() -> None:
    flags = {field.name for field in (*fields(CheckOptions), *fields(PropertyOptions))}

    assert flags == set(options_that("words"))


@pytest.mark.parametrize("name", options_that("reaches_search"))
def test_the_search_gets_the_option(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    def stop_with(*arguments: object, **_: object) -> None:
        raise LookupError(arguments[-1])

    monkeypatch.setattr(api, "check_model", stop_with)

    with pytest.raises(LookupError) as stopped:
        check(writer(Faults()), **{name: OPTIONS[name].value})

    assert getattr(stopped.value.args[0], name) == OPTIONS[name].value


@pytest.mark.parametrize(
    ("function", "name"),
    [
        (function, name)
        for function in ("simulate", "verify")
        for name in options_that("reaches_search")
        if name in signature(getattr(api, function)).parameters
    ],
)
def test_so_do_the_other_searches_that_take_it(
    function: str, name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    def stop_with(options: Options) -> None:
        raise LookupError(options)

    monkeypatch.setattr(api, "_require_valid", stop_with)

    with pytest.raises(LookupError) as stopped:
        getattr(api, function)(writer(Faults()), **{name: OPTIONS[name].value})

    assert getattr(stopped.value.args[0], name) == OPTIONS[name].value


@pytest.mark.parametrize("name", options_that("changes_findings"))
def test_the_command_that_repeats_a_row_has_the_option(name: str, paxiom: command.Run) -> None:
    words = OPTIONS[name].words

    ran = paxiom(
        "check", command.write("counter.py", MODEL), "--suite", "--workers=1", *words.split()
    )

    assert words in ran.out.partition("To reproduce it:")[2]


@pytest.mark.usefixtures("little_work")
@pytest.mark.parametrize("name", options_that("changes_claim"))
def test_the_name_of_the_check_has_the_option(name: str, paxiom: command.Run) -> None:
    """A JUnit file and a baseline use the same name, but a sweep has no baseline."""
    words = OPTIONS[name].words

    paxiom(
        "check",
        command.write("counter.py", MODEL),
        "--junit=report.xml",
        "--workers=1",
        *words.split(),
    )

    assert f'name="counter.py {words}"' in Path("report.xml").read_text()


@pytest.mark.parametrize("name", OPTIONS)
def test_the_search_from_a_run_refuses_what_it_cannot_honour(name: str, tmp_path: Path) -> None:
    (tmp_path / "counter.py").write_text(MODEL)
    run = Run(find(str(tmp_path / "counter.py")).model())
    option = OPTIONS[name]

    if option.fits_run:
        assert check(run, **{name: option.value}).violated == "early"
    else:
        with pytest.raises(UserError, match=f"omit {name}="):
            check(run, **{name: option.value})


# --- kinds of fault ----------------------------------------------------------------------------

each_fault = pytest.mark.parametrize("fault", FAULTS, ids=lambda fault: fault.plural)
# The kinds that are meant to leave a node as another kind does, and differ only in when they occur.
ACT_LIKE_ANOTHER: set[str] = set()
# The modules that single out the kind of fault that keeps the disk. If you add another such kind,
# read each of them, and then list the kind there.
READ_FOR = {
    "explore/engine/covering/steps.py": {"crashes"},
    "model/environment.py": {"crashes"},
    "report/bounds.py": {"crashes"},
    "report/trace/calls.py": {"crashes"},
    "run.py": {"crashes"},
    "semantics/atomic_start.py": {"crashes"},
}


def writer(faults: Faults, *records: str) -> Model:
    """Return a model whose node writes the ``records`` as it starts, and two more on a timer."""
    protocol = Automata(
        (Step("idle", tuple(map(Persist, records))),),
        on_timer={"idle": Step("done", (Persist("first"), Persist("second")))},
        forgeries=("lie",),
    )
    network = Network(delivery=Delivery.DUPLICATING)
    return Model(protocol=protocol, properties=(), network=network, faults=faults)


def one(fault: Fault) -> Faults:
    limits: dict[str, Any] = {fault.plural: 1}
    return Faults(**limits)


def outcomes_with(fault: Fault, event: Event) -> list[Outcome]:
    """Return the outcomes of a first event in which the fault strikes a node with a record."""
    model = writer(one(fault), "old")
    (boot,) = all_boots(model, N1)
    return [outcome for outcome in outcomes(model, N1, boot.local, event) if outcome.fault]


@each_fault
def test_the_flag_of_a_fault_has_help(fault: Fault) -> None:
    assert fault.plural in ENVIRONMENT_HELP[Faults]


def test_each_kind_of_fault_has_an_effect_of_its_own() -> None:
    """A new kind acts like an old one until it has been given its effect."""
    faults = [fault for fault in FAULTS if fault.plural not in ACT_LIKE_ANOTHER]

    states = {outcomes_with(fault, Fail(fault.label))[0].local for fault in faults}

    assert len(states) == len(faults)


@each_fault
def test_a_report_says_whether_a_fault_can_interrupt_a_step(fault: Fault) -> None:
    can_interrupt = bool(outcomes_with(fault, Fire("timer")))

    description = dict(check(writer(one(fault))).overview)["faults"]

    assert ("between two effects" in description) == can_interrupt


@each_fault
def test_the_help_offers_a_fault_only_if_the_protocol_can_have_it(
    fault: Fault, paxiom: command.Run
) -> None:
    """The replicas of PBFT cannot restart."""
    ran = paxiom("check", "pbft", "--help")

    is_offered = f"--{fault.plural.replace('_', '-')} " in ran.out
    assert is_offered == (fault.status is not Status.DOWN)


@pytest.mark.parametrize(
    "fault", [fault for fault in FAULTS if fault.keeps_disk], ids=lambda fault: fault.plural
)
def test_a_fault_that_keeps_the_disk_could_interrupt_the_writes_of_start(fault: Fault) -> None:
    if outcomes_with(fault, Fire("timer")):
        with pytest.raises(ModelError, match="would restart without that record"):
            check(writer(one(fault), "first", "second"))


def test_each_use_of_crashes_has_been_read_for_each_fault_that_keeps_the_disk() -> None:
    package = SOURCE / "model_check"
    uses = re.compile(r"\bCRASH\b|\.faults\.crashes\b")
    modules = [
        file.relative_to(package).as_posix()
        for file in package.rglob("*.py")
        if "protocols" not in file.relative_to(package).parts and uses.search(file.read_text())
    ]
    kinds = {fault.plural for fault in FAULTS if fault.keeps_disk}

    assert dict.fromkeys(modules, kinds) == READ_FOR
