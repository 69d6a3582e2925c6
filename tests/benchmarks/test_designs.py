"""The timing of the example designs, and the native baseline of the safekeepers."""

import shutil
import sys

import designs
import pytest
import safekeepers
from peers import ROOT, Cost

from paxiom import check
from support.helpers.tools import tool


def test_a_cell_has_the_fastest_run_and_only_the_safekeepers_have_a_baseline(
    tmp_path, monkeypatch, capsys
):
    baseline = tmp_path / "safekeepers"
    baseline.touch()
    # Two runs of PBFT, and then two in which paxiom and the baseline take turns.
    costs = iter([Cost(2, 90), Cost(3, 80), Cost(9, 70), Cost(2, 10), Cost(8, 75), Cost(4, 11)])
    commands = []

    def measure(command, _folder):
        commands.append(command)
        return next(costs), ""

    monkeypatch.setattr(designs, "measure", measure)
    monkeypatch.setattr(designs, "DESIGNS", ("pbft", "safekeepers.py --terms 1"))

    designs.main([f"--safekeepers={baseline}", "--runs=2"])

    assert capsys.readouterr().out.splitlines()[2:] == [
        "| `pbft` | 2.00 s, 90 MB |  |  |",
        "| `safekeepers.py --terms 1` | 8.00 s, 75 MB | 2.00 s, 10 MB | 0.25 |",
    ]
    assert commands[-1] == [baseline, "--terms", "1"]


@pytest.mark.thorough
@pytest.mark.skipif(sys.platform != "linux", reason="it confines commands to one core")
def test_a_design_is_timed_without_the_baseline(monkeypatch, capsys):
    monkeypatch.setattr(designs, "DESIGNS", ("pbft", "safekeepers.py --terms 1 --proposers 1"))

    designs.main(["--only=safekeepers", "--runs=1"])

    _, _, row = capsys.readouterr().out.splitlines()
    assert row.endswith(" MB |  |  |")


@pytest.mark.parametrize(
    ("arguments", "explanation"),
    [
        ("--only spin", "--only takes a part of one of these"),
        ("--safekeepers missing", "missing is not a file"),
        ("python0", "python0 is not a file"),
        ("--runs 0", "--runs must be at least 1"),
    ],
)
def test_a_wrong_argument_is_explained(arguments, explanation, capsys):
    with pytest.raises(SystemExit):
        designs.main(arguments.split())
    assert explanation in capsys.readouterr().err


@pytest.mark.slow
@pytest.mark.skipif(not shutil.which("rustc"), reason="rustc is not installed")
def test_without_reductions_the_baseline_counts_the_states_of_the_design(tmp_path):
    tool("rustc", "--edition=2024", f"{ROOT}/benchmarks/safekeepers.rs", f"--out-dir={tmp_path}")
    command = f"{tmp_path}/safekeepers", "--proposers", "2", "--terms", "1"

    report = check(safekeepers.model(proposers=2, terms=1), reduce=False, symmetry=False)

    assert " 17,960 distinct states" in str(report)
    assert tool(*command, "--no-reduction", "--no-symmetry") == b"17960 distinct states\n"
    assert tool(*command) == b"1908 distinct states\n"
