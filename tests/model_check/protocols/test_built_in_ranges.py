"""The ranges of the built-in models. These tests build models, but search none."""

from functools import partial
from itertools import product
from typing import Any

import pytest

from paxiom.impl.quorum import minimal_quorums
from paxiom.model_check.parameters.space import Point, Space
from paxiom.model_check.protocols import MODELS
from paxiom.model_check.targets.load import built_in
from support.helpers.sample_sizes import thorough_except

LIVELOCKS = {"paxos-dueling", "raft-elections"}  # they exist to show a violation


def with_index(point: Point, position: int, index: int) -> Point:
    return (*point[:position], index, *point[position + 1 :])


@pytest.mark.parametrize(
    "name", thorough_except("raft-recovery", sorted(MODELS.keys() - LIVELOCKS))
)
def test_every_value_of_a_range_occurs_in_a_valid_configuration(name: str) -> None:
    space = Space(built_in()[name])
    values = [(at, index) for at, size in enumerate(space.shape) for index in range(size)]

    for position, index in values:
        # A value may need two others: learners need a server to add, which needs a spare one.
        bases = (with_index(with_index(space.origin, *a), *b) for a in values for b in values)
        points = (with_index(base, position, index) for base in bases)
        axis = space.axes[position]
        assert any(map(space.model, points)), f"--{axis.name} {axis.labels[index]}"


@pytest.mark.parametrize("name", ["generals", "hotstuff", "pbft", "zyzzyva"])
def test_fewer_than_a_third_of_the_nodes_are_byzantine(name: str) -> None:
    space = Space(built_in()[name])
    indexes = [
        range(len(axis.settings)) if axis.name in {"nodes", "byzantine"} else [0]
        for axis in space.axes
    ]

    models = filter(None, map(space.model, product(*indexes)))

    sizes = {(len(each.nodes), each.faults.byzantine) for each in models}
    assert (4, 1) in sizes
    assert all(nodes > 3 * byzantine for nodes, byzantine in sizes)


def test_pbft_names_a_byzantine_replica_only_if_there_is_one() -> None:
    space = Space(partial(built_in()["pbft"], nodes=4))
    indexes = [
        range(len(axis.settings)) if axis.name in {"byzantine", "byzantine-node"} else [0]
        for axis in space.axes
    ]

    models: list[Any] = [*filter(None, map(space.model, product(*indexes)))]

    assert {each.faults.byzantine for each in models if each.protocol.byzantine_node} == {1}


@pytest.mark.parametrize("name", ["paxos", "multi-paxos", "raft", "raft-reads", "vr", "zab"])
def test_a_sweep_with_liveness_has_restarts_and_crash_stops(name: str) -> None:
    space = Space(partial(built_in()[name], liveness=True))
    positions = {axis.name: position for position, axis in enumerate(space.axes)}

    assert space.model(with_index(space.origin, positions["crashes"], 1))
    assert space.model(with_index(space.origin, positions["crash-stops"], 1))
    assert not space.model(with_index(space.origin, positions["crash-stops"], 2))  # of three
    assert "crash-stops" not in [axis.name for axis in Space(built_in()[name]).axes]


@pytest.mark.parametrize("name", ["paxos", "multi-paxos", "multi-paxos-lease"])
@pytest.mark.parametrize("fixed", [{"phase1": 1}, {"phase2": 1}, {"phase1": 1, "phase2": 1}])
def test_an_unsafe_quorum_size_that_is_fixed_is_swept(name: str, fixed: dict[str, int]) -> None:
    space = Space(partial(built_in()[name], nodes=3, **fixed))

    assert space.model(space.origin)


@pytest.mark.parametrize("name", ["paxos", "multi-paxos-lease"])
def test_quorums_that_vary_always_intersect(name: str) -> None:
    space = Space(built_in()[name])
    relevant = {"nodes", "acceptors", "phase1", "phase2", "grid-rows"}
    indexes = [range(len(axis.settings)) if axis.name in relevant else [0] for axis in space.axes]

    protocols: list[Any] = [each.protocol for each in map(space.model, product(*indexes)) if each]

    assert any(each.phase1 != each.phase2 for each in protocols)
    for each in protocols:
        pairs = product(minimal_quorums(each.phase1), minimal_quorums(each.phase2))
        assert all(first & second for first, second in pairs)


@pytest.mark.parametrize(
    "fixed", [("read_quorum",), ("write_quorum",), ("read_quorum", "write_quorum")]
)
def test_an_unsafe_quorum_size_of_the_register_that_is_fixed_is_swept(fixed: tuple[str]) -> None:
    space = Space(partial(built_in()["register"], nodes=3, **dict.fromkeys(fixed, 1)))

    assert space.model(space.origin)


def test_quorums_of_the_register_that_vary_always_intersect() -> None:
    space = Space(built_in()["register"])
    relevant = {"nodes", "read-quorum", "write-quorum", "grid-rows"}
    indexes = [range(len(axis.settings)) if axis.name in relevant else [0] for axis in space.axes]

    protocols: list[Any] = [each.protocol for each in map(space.model, product(*indexes)) if each]

    assert any(each.queried != each.stored for each in protocols)
    for each in protocols:
        pairs = product(minimal_quorums(each.queried), minimal_quorums(each.stored))
        assert all(read & write for read, write in pairs)
