"""The comparison with Stateright, FizzBee and Quint. Shell scripts stand in for the peers."""

import sys
from dataclasses import replace
from pathlib import Path

import peers
import pytest

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="it confines commands to one core")

SEARCHES = [comparison for comparison in peers.COMPARISONS if comparison.states]


@pytest.mark.slow
@pytest.mark.parametrize("comparison", SEARCHES, ids=lambda comparison: comparison.name)
def test_each_port_has_the_states_that_the_peer_counts(comparison: peers.Comparison) -> None:
    work, _ = peers.measure_paxiom(comparison)
    assert work == f"{comparison.states:,} states"


@pytest.mark.thorough
def test_a_row_needs_the_count_of_the_peer() -> None:
    """With n managers, two-phase commit has 6**n + 4**n + 2**n states."""
    small = replace(SEARCHES[0], arguments="check benchmarks/two_phase_shared.py --managers 3")

    assert peers.measure_paxiom(replace(small, states=288))[0] == "288 states"
    with pytest.raises(SystemExit, match="does not count"):
        peers.measure_paxiom(replace(small, states=88))


def test_a_command_keeps_the_inherited_python_path(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PYTHONPATH", "other/checkout")

    _, output = peers.measure(["printenv", "PYTHONPATH"], tmp_path)

    assert output == f"{peers.ROOT}/tests:other/checkout\n"


def test_each_given_peer_runs_on_a_resized_copy_of_its_example(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    examples = {
        "comparisons/ewd426-token-ring/TokenRing.fizz": "N = 5, M = 4",
        "classic/distributed/TwoPhaseCommit/two_phase_commit.qnt": 'Set("rm1", "rm2")',
    }
    for name, text in examples.items():
        (tmp_path / name).parent.mkdir(parents=True)
        (tmp_path / name).write_text(text)
    log = tmp_path / "log"
    peer = tmp_path / "peer"
    peer.write_text(f"#!/bin/sh\ncat * >> {log}\n")
    peer.chmod(0o755)
    monkeypatch.setattr(peers, "measure_paxiom", lambda _: ("some work", "some cost"))

    peers.main(["--fizzbee", str(peer), str(tmp_path), "--quint", str(peer), str(tmp_path)])

    rows = capsys.readouterr().out.splitlines()[2:]
    assert [" MB" in row for row in rows] == [False, False, True, True]
    assert log.read_text().startswith('N = 6, M = 6Set("rm1"')
    assert log.read_text().count("rm") == 10
    assert {name: (tmp_path / name).read_text() for name in examples} == examples


@pytest.mark.parametrize(
    "arguments", ["--only spin", "--quint missing .", "--only quint --quint . ."]
)
def test_a_wrong_argument_is_explained(arguments: str) -> None:
    with pytest.raises(SystemExit):
        peers.main(arguments.split())
