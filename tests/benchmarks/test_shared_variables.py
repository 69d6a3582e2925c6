"""The comparison over shared variables. Shell scripts stand in for TLC and Stateright."""

import os
import re
import runpy
import sys
from dataclasses import replace
from pathlib import Path

import bare_loop
import pytest
import shared_variables
from peers import ROOT
from shared_variables import LARGEST, SEARCHES, SPECS, Search

from paxiom import always

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="it confines commands to one core")

# With n managers, two-phase commit has 6**n + 4**n + 2**n states.
SMALL = replace(
    SEARCHES[0], name="small", model="benchmarks/two_phase_shared.py --managers 3", states=288
)
# Both peers count states in their reports of progress too.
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
    for name, tool in ("java", "TLC"), ("2pc", "Stateright"):
        (tmp_path / name).write_text(f"#!/bin/sh\necho '{OUTPUTS[tool]}'\n")
        (tmp_path / name).chmod(0o755)
    (tmp_path / "tlc.jar").touch()
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    monkeypatch.setattr(shared_variables, "SEARCHES", (SMALL, LARGEST))
    peers = [f"--tlc={tmp_path}/tlc.jar", f"--stateright={tmp_path}"] if has_peers else []

    shared_variables.main([*peers, "--only", "SMALL"])

    _, _, row = capsys.readouterr().out.strip().splitlines()
    name, states, *costs = row.split("|")[1:-1]
    assert (name, states) == (" small ", " 288 ")
    assert [" MB" in cost for cost in costs] == [True, has_peers, has_peers, True]


@pytest.mark.parametrize("tool", OUTPUTS)
def test_a_peer_must_finish_with_the_states_of_the_row(tool: str) -> None:
    SMALL.require_count(tool, OUTPUTS[tool])
    with pytest.raises(SystemExit, match=f"{tool} does not count the 88 states"):
        replace(SMALL, states=88).require_count(tool, OUTPUTS[tool])
    with pytest.raises(SystemExit, match="does not count"):
        SMALL.require_count(tool, OUTPUTS[tool].splitlines()[0])


@pytest.mark.parametrize("search", [row for row in SEARCHES if row.spec], ids=lambda row: row.spec)
def test_each_spec_checks_the_invariant_of_its_model(search: Search) -> None:
    model = runpy.run_path(str(ROOT / search.model.split()[0]))["model"]()
    invariant = model.properties[0].name.capitalize()

    assert f"\nINVARIANT {invariant}\n" in (SPECS / f"{search.spec}.cfg").read_text()
    assert f"\n{invariant} ==" in (SPECS / f"{search.spec}.tla").read_text()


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
