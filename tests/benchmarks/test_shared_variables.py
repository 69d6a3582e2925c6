"""The comparison over shared variables. Shell scripts stand in for the peers."""

import os
import re
import runpy
import sys
from dataclasses import replace
from pathlib import Path

import bare_loop
import pytest
import shared_variables
from peers import ROOT, Cost
from shared_variables import LARGEST, SEARCHES, SPECS, Search

from paxiom import always

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="it confines commands to one core")

# With n managers, two-phase commit has 6**n + 4**n + 2**n states.
SMALL = replace(
    SEARCHES[0], name="small", model="benchmarks/two_phase_shared.py --managers 3", states=288
)
# The peers count states in their reports of progress too.
OUTPUTS = {
    "TLC": "Progress(3): 9 states generated, 7 distinct states found, 4 states left on queue.\n"
    "762 states generated, 288 distinct states found, 0 states left on queue.",
    "Stateright": "Checking. states=1, unique=1, depth=0\n"
    "Done. states=1146, unique=288, depth=11, sec=1",
}


@pytest.mark.thorough
@pytest.mark.parametrize("has_peers", [True, False])
def test_a_row_has_a_figure_for_each_tool_that_is_given(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
    *,
    has_peers: bool,
) -> None:
    for name, tool in ("everystate", "TLC"), ("java", "TLC"), ("2pc", "Stateright"):
        (tmp_path / name).write_text(f"#!/bin/sh\necho '{OUTPUTS[tool]}'\n")
        (tmp_path / name).chmod(0o755)
    (tmp_path / "tlc.jar").touch()
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    monkeypatch.setattr(shared_variables, "SEARCHES", (SMALL, LARGEST))
    peers = [
        f"--everystate={tmp_path}/everystate",
        f"--tlc={tmp_path}/tlc.jar",
        f"--stateright={tmp_path}",
    ]

    shared_variables.main([*(peers if has_peers else []), "--only", "SMALL"])

    _, _, row = capsys.readouterr().out.strip().splitlines()
    name, states, *costs, ratio = row.split("|")[1:-1]
    assert (name, states) == (" small ", " 288 ")
    assert [" MB" in cost for cost in costs] == [True, has_peers, has_peers, has_peers, True]
    assert bool(ratio.strip()) == has_peers


def test_the_ratio_is_to_the_fastest_peer_and_not_to_the_bare_loop() -> None:
    ours = {"paxiom": Cost(4, 100), "bare loop": Cost(1, 50)}
    peers = {"everystate": Cost(8, 20), "TLC": Cost(6, 500)}

    assert shared_variables.ratio_to_fastest_peer(ours | peers) == "1.50"
    assert shared_variables.ratio_to_fastest_peer(ours) == ""


def commands_of(name: str, options: str, folder: Path) -> dict[str, str]:
    """Return the command of each tool in the row that has this text in its name."""
    (search,) = [search for search in SEARCHES if name in search.name]
    given = shared_variables.make_parser().parse_args(options.split())
    commands = shared_variables.commands(search, given, folder)
    return {tool: " ".join(map(str, command)) for tool, command in commands.items()}


def test_the_peers_of_a_port_need_the_examples(tmp_path: Path) -> None:
    peers = "--everystate /everystate --tlc /tlc.jar"

    assert list(commands_of("SMR", peers, tmp_path)) == ["paxiom"]

    commands = commands_of("SMR", f"{peers} --examples /examples", tmp_path)
    for peer in "everystate", "TLC":
        assert " -DTLA-Library=/examples/specifications/MultiPaxos-SMR " in commands[peer]


def test_a_spec_may_have_a_second_configuration(tmp_path: Path) -> None:
    command = commands_of("9 managers", "--everystate /everystate", tmp_path)["everystate"]

    assert f"-workers 1 -config {SPECS}/TwoPhaseShared9.cfg {SPECS}/TwoPhaseShared" in command


@pytest.mark.parametrize("tool", OUTPUTS)
def test_a_peer_must_finish_with_the_states_of_the_row(tool: str) -> None:
    SMALL.require_count(tool, OUTPUTS[tool])
    with pytest.raises(SystemExit, match=f"{tool} does not count the 88 states"):
        replace(SMALL, states=88).require_count(tool, OUTPUTS[tool])
    with pytest.raises(SystemExit, match="does not count"):
        SMALL.require_count(tool, OUTPUTS[tool].splitlines()[0])


@pytest.mark.parametrize("search", SEARCHES, ids=lambda search: search.name)
def test_each_spec_has_the_invariant_and_the_symmetry_of_its_row(search: Search) -> None:
    model = runpy.run_path(str(ROOT / search.model.split()[0]))["model"]()
    invariant = model.properties[0].name.title().replace(" ", "")
    config = search.config_file.read_text()
    spec = (SPECS / f"{search.spec}.tla").read_text()

    assert f"\nINVARIANT {invariant}\n" in config
    assert search.original or f"\n{invariant} ==" in spec
    assert ("\nSYMMETRY " in config) == ("--symmetry" in search.check(workers=1))


def test_the_bare_loop_evaluates_the_invariant() -> None:
    @always
    def undecided(state: tuple[object, ...]) -> bool:
        return "committed" not in state

    model = runpy.run_path(f"{ROOT}/benchmarks/two_phase_shared.py")["model"](managers=3)

    assert bare_loop.count_states(model) == 288
    with pytest.raises(AssertionError):
        bare_loop.count_states(replace(model, properties=(undecided,)))


@pytest.mark.slow
def test_the_second_table_has_two_cores_and_walks(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    if len(os.sched_getaffinity(0)) == 1:
        pytest.skip("it needs two cores")
    monkeypatch.setattr(shared_variables, "LARGEST", SMALL)

    shared_variables.main(["--only", "cores", "10,000 walks"])

    _, _, cores, walks = capsys.readouterr().out.splitlines()
    assert re.search(r"\| [\d.]+ of the [\d.]+ s on one core \|", cores)
    assert re.search(r"\| [\d,]+ steps, [\d,]+ a second \|", walks)


@pytest.mark.parametrize(
    ("arguments", "explanation"),
    [
        ("--only synod spin", "--only takes parts of these"),
        ("--everystate missing", "missing is not a file"),
        ("--examples .", "--examples takes a checkout of tlaplus/Examples"),
        ("--tlc missing.jar", "missing.jar is not a file"),
        ("--stateright .", "2pc is not a file"),
    ],
)
def test_a_wrong_argument_is_explained(
    arguments: str, explanation: str, capsys: pytest.CaptureFixture[str]
) -> None:
    with pytest.raises(SystemExit):
        shared_variables.main(arguments.split())
    assert explanation in capsys.readouterr().err
