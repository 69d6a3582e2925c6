"""A node that restarts with its disk takes part again.

The models treat a retired node as one that is down, so their own properties would also hold of a
protocol that retired after every crash.
"""

from collections.abc import Callable, Hashable
from dataclasses import replace
from typing import Any

import pytest

from paxiom import Faults, Model, NodeId, Subject, always
from paxiom.impl import multi_paxos, vr, zab
from paxiom.model_check.load import built_in
from support.models.mutants import assert_holds, explore

CASES: dict[str, tuple[dict[str, int], Callable[[Any], bool]]] = {
    "paxos": ({"ballots": 1}, lambda node: node.acceptor is None),
    "multi-paxos": ({"ballots": 1}, lambda node: node.role == multi_paxos.Retired()),
    "multi-paxos-lease": ({"ballots": 1}, lambda node: node.role == multi_paxos.Retired()),
    "vr": ({"views": 1}, lambda node: node.status == vr.Retired()),
    "zab": ({"leaders": 1}, lambda node: node.role == zab.Retired()),
}


@always(Subject.NODE)
def takes_part(is_retired: object) -> bool:
    """No node is retired."""
    return not is_retired


def model_of(name: str, **options: Any) -> Model:
    bounds, is_retired = CASES[name]
    model = built_in()[name](nodes=2, faults=Faults(crashes=1), **bounds, **options)
    return replace(model, observe=is_retired, properties=(takes_part,))


@pytest.mark.thorough
@pytest.mark.parametrize("name", CASES)
def test_a_node_retires_only_if_it_ignores_its_disk(name: str) -> None:
    model = model_of(name)
    correct: Any = type(model.protocol)

    class IgnoresDisk(correct):  # type: ignore[misc]
        def recover(self, node: NodeId, _record: Hashable) -> Any:
            return super().recover(node, None)

    violation = explore(model_of(name, protocol=IgnoresDisk)).violation

    assert_holds(model)
    assert violation
    assert violation.name == "takes part"
