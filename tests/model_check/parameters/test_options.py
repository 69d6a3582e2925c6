"""An option changes only what it names, and no option has two meanings."""

import json
import shlex
from dataclasses import dataclass, replace
from itertools import product
from typing import Annotated

import pytest

from paxiom import Delivery, Faults, Model, Network, UserError, Vary, after_gst
from paxiom.model_check.base.command_line import flags
from paxiom.model_check.parameters.options import options_of, parse_options
from paxiom.model_check.parameters.ranges import ModelFunction
from paxiom.model_check.parameters.space import Space
from paxiom.model_check.targets.target import Target
from paxiom.protocols import paxos
from support.helpers.command import Run, write

FIFO = Network(delivery=Delivery.FIFO, capacity=3)
ALL_FAULTS = "--crashes 1 --crash-stops 0 --disk-losses 0 --byzantine 0"


def built(function: ModelFunction, options: str) -> Model:
    return Target("mine", function).model(*shlex.split(options))


def chooses(
    nodes: Annotated[int, Vary(2, 3)] = 2,
    faults: Annotated[Faults | None, Vary(crashes=range(3), crash_stops=range(2))] = None,
    network: Network | None = None,
) -> Model:
    network = network or FIFO
    faults = faults or Faults(crashes=nodes - 1, disk_losses=int(network.lossy), nodes=("n1",))
    return paxos(nodes=nodes, faults=faults, network=network)


@pytest.mark.parametrize(
    ("options", "faults", "network"),
    [
        ("--crash-stops 1", Faults(crashes=1, crash_stops=1), FIFO),
        ("--crash-stops 1 --nodes 3", Faults(crashes=2, crash_stops=1), FIFO),
        ("--crashes 0", Faults(), FIFO),
        ("--capacity none", Faults(crashes=1), Network(delivery=Delivery.FIFO)),
        ("--lossy --crashes 2", Faults(crashes=2, disk_losses=1), replace(FIFO, lossy=True)),
    ],
)
def test_an_option_keeps_the_rest_of_what_the_function_chooses(
    options: str, faults: Faults, network: Network
) -> None:
    model = built(chooses, options)

    assert (model.faults, model.network) == (replace(faults, nodes=("n1",)), network)


def doubles(faults: Faults | None = None) -> Model:
    return paxos(faults=Faults(crashes=2 * int((faults or Faults(crashes=1)).crashes)))


def insists(faults: Faults | None = None) -> Model:
    if faults is None:
        raise ValueError("which faults?")
    return paxos(faults=faults)


def later(network: Network | None = None) -> Model:
    model = paxos(faults=Faults())
    return after_gst(model, network=network or Network(partitioned=(model.nodes[:2],)))


def test_a_default_that_applies_after_gst_is_not_guessed() -> None:
    with pytest.raises(UserError, match="write that default in its signature"):
        built(later, "--capacity 9")


@dataclass(frozen=True)
class Size:
    """A record that is no field of the model."""

    nodes: int = 1
    ballots: int = 1


def sized(size: Size | None = None) -> Model:
    size = size or Size(3, 2)
    return paxos(nodes=size.nodes, ballots=size.ballots)


@pytest.mark.parametrize(
    ("function", "some", "every"),
    [
        (doubles, "--crash-stops 1", ALL_FAULTS),
        (insists, "--crashes 1", ALL_FAULTS),
        (sized, "--ballots 1", "--ballots 1 --nodes 2"),
    ],
)
def test_an_unknown_default_is_not_guessed(function: ModelFunction, some: str, every: str) -> None:
    with pytest.raises(UserError, match="write that default in its signature"):
        built(function, some)
    built(function, every)


def test_a_range_leaves_out_the_configurations_whose_default_is_unknown() -> None:
    def model(
        nodes: Annotated[int, Vary(2, 3)] = 3,
        faults: Annotated[Faults | None, Vary(crashes=range(2))] = None,
    ) -> Model:
        return insists(faults) if nodes == 2 else paxos(faults=faults)

    space = Space(model)
    valid = [space.flags(at) for at in product(*map(range, space.shape)) if space.model(at)]

    assert valid == ["--crashes 0", "--crashes 1"]
    assert all("write that default" in reason for reason in space.rejected.values())


@pytest.mark.parametrize("fixed", ["", "--disk-losses 0", "--lossy", "--no-lossy --crashes 0"])
def test_the_flags_of_a_configuration_rebuild_it(fixed: str) -> None:
    space = Space(chooses, parse_options("mine", options_of(chooses), shlex.split(fixed)))

    for point in product(*map(range, space.shape)):
        model, again = space.model(point), built(chooses, space.flags(point))
        assert model
        assert (again.faults, again.network) == (model.faults, model.network)
        assert again.nodes == model.nodes


def clashes(crashes: int = 1, faults: Faults = Faults(), *, no_lossy: bool = False) -> Model:
    return paxos(nodes=1 + crashes + no_lossy, faults=faults)


def negates(network: Network = Network(), *, no_lossy: bool = False) -> Model:
    return paxos(nodes=1 + no_lossy, network=network)


@pytest.mark.parametrize(
    ("function", "option"), [(clashes, "--crashes=2"), (negates, "--no-lossy")]
)
def test_an_option_of_two_parameters_is_refused(function: ModelFunction, option: str) -> None:
    built(function, "")
    with pytest.raises(UserError, match="rename or remove one"):
        built(function, option)


FILE = """
from typing import Annotated
from paxiom import Delivery, Faults, Network, Vary
from paxiom.protocols import paxos

def model(workers: int = 1, seed: int = 0, symmetry: bool = True, detail: str = "", output=""):
    return paxos(nodes=workers, ballots=1)

def fifo(network: Network | None = None, crashes: int = 0, faults: Faults = Faults()):
    return paxos(nodes=2, network=network or Network(delivery=Delivery.FIFO), faults=faults)

def frail(ballots: Annotated[int, Vary(1, 2)] = 1):
    return paxos(nodes=1, ballots=ballots, faults=Faults(crash_stops=1))
"""


@pytest.mark.parametrize(
    "command",
    [
        "check m.py --workers 3",
        "check m.py --workers=3 --sweep",
        "check m.py --no-symmetry",
        "simulate m.py --seed 1",
        "verify m.py --workers 1",
        "simulate m.py --detail relevant",
    ],
)
def test_an_option_of_both_the_command_and_the_model_is_refused(paxiom: Run, command: str) -> None:
    write("m.py", FILE)
    ran = paxiom(*command.split())

    assert ran.code == 2
    assert "is an option of both the command and m.py:model" in " ".join(ran.err.split())


@pytest.mark.parametrize(("rest", "nodes"), [((), ["n1"]), (("--workers=2",), ["n1", "n2"])])
def test_two_dashes_separate_them(paxiom: Run, rest: tuple[str, ...], nodes: list[str]) -> None:
    own = "--reference", "--max-states=2", "--json", "--workers=1"
    ran = paxiom("check", write("m.py", FILE), *own, "--", *rest)

    assert json.loads(ran.out)["model"]["nodes"] == nodes


def write_model_with(parameter: str) -> None:
    """Write a model that has one node, and a second if ``parameter`` is set."""
    function = f"def model({parameter}=False): return paxos(nodes=1 + {parameter}, ballots=1)"
    write("m.py", f"from paxiom.protocols import paxos\n{function}")


@pytest.mark.parametrize(
    "words", ["--version", "--h", "--depth", "-- --help", "-- --strict", "-- --ray"]
)
def test_an_option_reaches_the_model_whatever_its_name(paxiom: Run, words: str) -> None:
    write_model_with(words.lstrip("- "))
    ran = paxiom("check", "m.py", "--reference", "--max-states=2", "--json", *words.split())

    assert json.loads(ran.out)["model"]["nodes"] == ["n1", "n2"]


@pytest.mark.parametrize(
    ("parameter", "command"),
    [
        ("help", "check m.py --help"),
        ("help", "replay trace.json m.py --help"),
        ("h", "check m.py -h"),
        ("strict", "check m.py --strict"),
        ("strict", "check m.py --strict --version"),
        ("max_states", "check m.py --max_states 1000"),
        ("depth", "simulate m.py --depth 1"),
    ],
)
def test_the_command_never_swallows_an_option(paxiom: Run, parameter: str, command: str) -> None:
    write_model_with(parameter)
    ran = paxiom(*command.split())

    assert ran.code == 2
    assert "for the model's option" in " ".join(ran.err.split())


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("command", "faults"),
    [
        ("check paxos --nodes 1 --ballots 1 --refinement", "up to 1 crash,"),
        ("check paxos --nodes 1 --ballots 1 --refinement --crashes 0", "none"),
        ("check m.py:frail --sweep --verbose", "up to 1 crash-stop,"),
    ],
)
def test_a_result_lists_its_faults(paxiom: Run, command: str, faults: str) -> None:
    write("m.py", FILE)
    ran = paxiom(*command.split(), "--reference")

    assert f" faults {faults}" in " ".join(ran.out.split())


@pytest.mark.parametrize(("noop", "limit"), [*product((True, False, None), (-1, 2, None))])
def test_printed_options_are_read_back(limit: int | None, *, noop: bool | None) -> None:
    """A sweep prints the configuration that it found, and then parses it."""

    def model(noop: bool | None = False, limit: int | None = 1) -> None: ...  # noqa: FBT001, FBT002

    values = {"noop": noop, "limit": limit}

    parsed = parse_options("mine", options_of(model), shlex.split(flags(values)))

    assert {option.name: value for option, value in parsed.items()} == values
