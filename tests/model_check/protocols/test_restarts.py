"""A node that restarts with its disk takes part again.

The models treat a retired node as one that is down, so safety and termination also hold of a
protocol that retires after every crash. With ``liveness``, the invariant "restarted nodes take
part" rejects it. The model with leases has no such option, so it gets a search of its own here.
"""

from collections.abc import Hashable
from dataclasses import replace
from itertools import product
from typing import Any

import pytest

from paxiom import Faults, Model, NodeId, Step, Subject, always
from paxiom.impl.multi_paxos import Retired
from paxiom.impl.multi_paxos.lease import LeasedMultiPaxos
from paxiom.model_check.targets.load import built_in
from support.models.mutants import assert_holds, explore, mutant_named
from support.oracles.compare_explorers import no_violation

INVARIANT = "restarted nodes take part"
N1, N2 = NodeId("n1"), NodeId("n2")
AND_CRASH_STOP = Faults(crashes=1, crash_stops=1)
AND_DISK_LOSS = Faults(crashes=1, disk_losses=1)
BOUNDS: dict[str, dict[str, int]] = {
    "paxos": {"nodes": 2, "ballots": 1},
    "multi-paxos": {"nodes": 2, "leaders": 1, "value_count": 1},
    "vr": {"nodes": 3, "views": 1},
    "zab": {"nodes": 2, "leaders": 1, "epochs": 1},
}


def model_of(name: str, faults: Faults, **options: Any) -> Model:
    return built_in()[name](liveness=True, faults=faults, **BOUNDS[name] | options)


def violated(model: Model) -> str | None:
    violation = explore(model).violation
    return violation.name if violation else None


def ignoring_its_disk(correct: Any, only: NodeId | None = None) -> type:
    class IgnoresDisk(correct):
        def recover(self, node: NodeId, record: Hashable) -> Any:
            return super().recover(node, None if only in (None, node) else record)

    return IgnoresDisk


def starting_without_writing(correct: Any) -> type:
    class StartsWithoutWriting(correct):
        def start(self, node: NodeId) -> Any:
            return Step(super().start(node).state)

    return StartsWithoutWriting


@pytest.mark.thorough
def test_a_node_that_is_no_acceptor_must_take_part_too() -> None:
    correct = model_of("paxos", Faults(crashes=1), acceptors=1)
    variant = ignoring_its_disk(type(correct.protocol), only=N2)

    assert_holds(correct)
    assert violated(model_of("paxos", correct.faults, acceptors=1, protocol=variant)) == INVARIANT


@pytest.mark.thorough
@pytest.mark.parametrize("name", BOUNDS)
def test_a_node_that_starts_without_writing_is_rejected(name: str) -> None:
    variant = starting_without_writing(mutant_named(f"{name}.IgnoresItsDisk").original)

    assert violated(model_of(name, Faults(crashes=1, nodes=(N2,)), protocol=variant)) == INVARIANT


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("name", "faults"),
    [
        # vr needs five replicas for two failures.
        # With unlimited crashes, zab's queues keep growing.
        *product(("paxos", "multi-paxos", "zab"), (AND_CRASH_STOP, AND_DISK_LOSS)),
        *product(("paxos", "multi-paxos"), (Faults(crashes="unlimited"),)),
    ],
)
def test_only_a_crash_stop_or_a_disk_loss_excuses_a_node(name: str, faults: Faults) -> None:
    mutant = mutant_named(f"{name}.IgnoresItsDisk")

    assert no_violation(explore(model_of(name, faults)))
    assert violated(model_of(name, faults, protocol=mutant.protocol)) == INVARIANT


@pytest.mark.parametrize(
    "faults",
    [
        Faults(crash_stops=1),
        Faults(disk_losses=1),
        Faults(crashes=1, crash_stops=1, disk_losses=1),
        Faults(crashes=1, crash_stops=1, nodes=(N1,)),
    ],
)
def test_the_invariant_is_left_out_where_it_could_not_fail(faults: Faults) -> None:
    assert INVARIANT not in {prop.name for prop in model_of("paxos", faults).all_properties}


@always(Subject.NODE)
def takes_part(role: object) -> bool:
    """No node is retired."""
    return role != Retired()


@pytest.mark.thorough
def test_with_leases_a_node_retires_only_if_it_ignores_its_disk() -> None:
    def leased(protocol: type) -> Model:
        build = built_in()["multi-paxos-lease"]
        model = build(protocol=protocol, nodes=2, ballots=1, faults=Faults(crashes=1))
        return replace(model, observe=lambda node: node.role, properties=(takes_part,))

    assert_holds(leased(LeasedMultiPaxos))
    assert violated(leased(ignoring_its_disk(LeasedMultiPaxos))) == "takes part"
