"""The command ``paxiom learn quorums``."""

import json

import pytest

from support.command import Run, refused


def test_the_table_is_shown(paxiom: Run) -> None:
    ran = paxiom("learn", "quorums", "--nodes", "4")
    lines = [line.split() for line in ran.out.splitlines()]

    assert ran.code == 0
    assert ["majorities", "0", "0", "1", "1"] in lines
    assert ["half,", "rounded", "up", "0", "x", "1", "x"] in lines
    assert "half, rounded up, 2 nodes: {n1} and {n2}." in ran.out


def test_four_nodes_tolerate_one_crash_and_five_tolerate_two(paxiom: Run) -> None:
    ran = paxiom("learn", "quorums", "--json", "--nodes", "5")
    _, _, _, four, five = json.loads(ran.out)["systems"]["majorities"]

    assert (four["read_tolerance"], four["write_tolerance"]) == (1, 1)
    assert (five["read_tolerance"], five["write_tolerance"]) == (2, 2)


@pytest.mark.parametrize("nodes", ["0", "10", "many"])
def test_a_number_of_nodes_out_of_range_is_rejected(paxiom: Run, nodes: str) -> None:
    assert "--nodes" in refused(paxiom("learn", "quorums", "--nodes", nodes))
