"""The tables of options and of faults agree with the signatures, the flags and the behaviour.

A new option of ``check``, or a new kind of fault, fails here until its recipe in ARCHITECTURE.md is
complete.
"""

from dataclasses import fields, replace
from inspect import signature
from pathlib import Path
from typing import Any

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
from paxiom.model_check.cli.app import app
from paxiom.model_check.cli.commands.check import CheckOptions
from paxiom.model_check.cli.options import PropertyOptions
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.model.environment import FAULTS, Fault, Status
from paxiom.model_check.parameters.check_options import OPTIONS, changed_flags
from paxiom.model_check.report import bounds
from paxiom.model_check.semantics.declarations import Event, Fail, Fire, Outcome
from paxiom.model_check.semantics.execution import all_boots
from paxiom.model_check.semantics.outcomes import outcomes
from paxiom.model_check.targets.lookup import find
from support.helpers import command
from support.models.from_functions import N1
from support.models.transition_tables import Automata

# --- options -----------------------------------------------------------------------------------

# For each option, a value other than the default.
VALUES: dict[str, Any] = {
    "properties": ["early"],
    "without": ["late"],
    "deadlock": True,
    "accept": ["no step"],
    "suite": True,
    "sweep": True,
    "symmetry": False,
    "reduce": False,
    "shortest": True,
    "reference": True,
    "side_walks": False,
    "max_states": 99,
    "max_seconds": 99.0,
    "max_memory": 10**11,
    "checkpoint": "saved",
    "checkpoint_seconds": 9.0,
    "resume": "saved",
    "ray": "address",
    "workers": 2,
    "on_progress": lambda _: None,
}
BY_NAME = {option.name: option for option in OPTIONS}
SEARCH_FIELDS = [field.name for field in fields(Options) if field.name in BY_NAME]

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


def options_that(fact: str) -> list[str]:
    return [option.name for option in OPTIONS if getattr(option, fact)]


def words_of(name: str) -> str:
    """Return the option with its entry in ``VALUES``, as on the command line."""
    flag, value = BY_NAME[name].flag, VALUES[name]
    if isinstance(value, bool):
        return flag
    return f"{flag} {value[0] if isinstance(value, list) else value}"


def test_each_option_has_a_row() -> None:
    """If this fails, follow "Add an option" in ARCHITECTURE.md."""
    parameters = signature(check).parameters.keys() - {"model"}

    assert sorted(option.name for option in OPTIONS) == sorted(parameters) == sorted(VALUES)


def test_each_option_has_a_flag_unless_only_python_has_it() -> None:
    flags = {field.name for field in (*fields(CheckOptions), *fields(PropertyOptions))}

    assert flags == set(options_that("flag"))


def test_the_flag_of_a_row_sets_its_option() -> None:
    arguments = app["check"].assemble_argument_collection(default_parameter=app.default_parameter)
    names = {flag: argument.field_info.name for argument in arguments for flag in argument.names}

    for name in options_that("flag"):
        assert names[BY_NAME[name].flag] == name


@pytest.mark.parametrize("holder", [Options, CheckOptions])
def test_a_dataclass_has_the_defaults_of_check(holder: type) -> None:
    """A flag is printed if it differs from the default of the dataclass."""
    parameters = signature(check).parameters

    for field in fields(holder):
        if field.name in options_that("flag"):
            assert field.default == parameters[field.name].default, field.name


def test_flags_keep_the_order_in_which_baselines_and_commands_have_them() -> None:
    given = CheckOptions(**{field.name: VALUES[field.name] for field in fields(CheckOptions)})
    search = Options(**{name: VALUES[name] for name in SEARCH_FIELDS})

    claim = changed_flags(given, lambda option: option.changes_claim)
    findings = changed_flags(search, lambda option: option.changes_findings)

    assert claim == ["--deadlock", "--suite", "--sweep"]
    assert findings == ["--no-symmetry", "--no-reduction", "--shortest", "--reference"]


def test_only_an_option_that_differs_from_its_default_is_printed() -> None:
    assert changed_flags(Options(max_states=9), lambda _: True) == ["--max-states", "9"]


@pytest.mark.parametrize("name", SEARCH_FIELDS)
def test_the_search_gets_the_option(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    def stop_with(*arguments: object, **_: object) -> None:
        raise LookupError(arguments[-1])

    monkeypatch.setattr(api, "check_model", stop_with)

    with pytest.raises(LookupError) as stopped:
        check(writer(Faults()), **{name: VALUES[name]})

    assert getattr(stopped.value.args[0], name) == VALUES[name]


@pytest.mark.parametrize(
    ("function", "name"),
    [
        (function, name)
        for function in ("simulate", "verify")
        for name in SEARCH_FIELDS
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
        getattr(api, function)(writer(Faults()), **{name: VALUES[name]})

    assert getattr(stopped.value.args[0], name) == VALUES[name]


@pytest.mark.parametrize("name", options_that("changes_findings"))
def test_the_command_that_repeats_a_row_has_the_option(name: str, paxiom: command.Run) -> None:
    words = words_of(name)

    ran = paxiom(
        "check", command.write("counter.py", MODEL), "--suite", "--workers=1", *words.split()
    )

    assert words in ran.out.partition("To reproduce it:")[2]


@pytest.mark.usefixtures("little_work")
@pytest.mark.parametrize("name", options_that("changes_claim"))
def test_the_name_of_the_check_has_the_option(name: str, paxiom: command.Run) -> None:
    """A JUnit file and a baseline use the same name, but a sweep has no baseline."""
    words = words_of(name)

    paxiom(
        "check",
        command.write("counter.py", MODEL),
        "--junit=report.xml",
        "--workers=1",
        *words.split(),
    )

    assert f'name="counter.py {words}"' in Path("report.xml").read_text()


@pytest.mark.parametrize("name", BY_NAME)
def test_the_search_from_a_run_refuses_what_it_cannot_honour(name: str, tmp_path: Path) -> None:
    (tmp_path / "counter.py").write_text(MODEL)
    run = Run(find(str(tmp_path / "counter.py")).model())

    if BY_NAME[name].fits_run:
        assert check(run, **{name: VALUES[name]}).violated == "early"
    else:
        with pytest.raises(UserError, match=f"omit {name}="):
            check(run, **{name: VALUES[name]})


# --- kinds of fault ----------------------------------------------------------------------------

each_fault = pytest.mark.parametrize("fault", FAULTS, ids=lambda fault: fault.plural)
# The kinds that are meant to leave a node as another kind does, and differ only in when they occur.
ACT_LIKE_ANOTHER: set[str] = set()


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


def test_each_limit_has_a_record() -> None:
    """If this fails, follow "Add a kind of fault" in ARCHITECTURE.md."""
    limits = [field.name for field in fields(Faults) if field.name != "nodes"]

    assert limits == [fault.plural for fault in FAULTS]


@each_fault
def test_the_flag_of_a_fault_has_help(fault: Fault) -> None:
    assert fault.help


@each_fault
def test_a_fault_does_what_its_record_says(fault: Fault) -> None:
    (outcome,) = outcomes_with(fault, Fail(fault.label))

    assert outcome.local.status is fault.status
    assert (outcome.local.disk == "old") == fault.keeps_disk
    assert bool(outcomes_with(fault, Fire("timer"))) == fault.interrupts


def test_each_kind_of_fault_has_an_effect_of_its_own() -> None:
    """A new kind acts like an old one until it has been given its effect."""
    faults = [fault for fault in FAULTS if fault.plural not in ACT_LIKE_ANOTHER]

    states = {outcomes_with(fault, Fail(fault.label))[0].local for fault in faults}

    assert len(states) == len(faults)


@each_fault
def test_a_report_says_whether_a_fault_can_interrupt_a_step(fault: Fault) -> None:
    description = dict(check(writer(one(fault))).overview)["faults"]

    assert ("between two effects" in description) == fault.interrupts


def test_a_report_sets_apart_a_fault_that_cannot_interrupt(monkeypatch: pytest.MonkeyPatch) -> None:
    kinds = [replace(fault, interrupts=fault.plural != "crash_stops") for fault in FAULTS]
    monkeypatch.setattr(bounds, "FAULTS", kinds)

    report = check(writer(Faults(crashes="unlimited", crash_stops=1, disk_losses=2)))

    assert dict(report.overview)["faults"] == (
        "unlimited crashes and up to 2 disk losses, between steps or between two effects of a "
        "step; up to 1 crash-stop, between steps"
    )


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
    if fault.interrupts:
        with pytest.raises(ModelError, match="would restart without that record"):
            check(writer(one(fault), "first", "second"))
