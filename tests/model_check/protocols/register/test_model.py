"""A quorum register is linearizable exactly if quorums intersect and reads write back."""

from typing import Any

import pytest

from paxiom import Run, Violated, values
from paxiom.impl.names import NodeId
from paxiom.impl.register import (
    Query,
    Querying,
    QueryResponse,
    QuorumRegister,
    Stamped,
    Store,
    Stored,
)
from paxiom.impl.requests import Read, Write
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.explore.walks.simulate import simulate
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.protocols.register.model import register
from support.models.mutants import mutant_named
from support.oracles.compare_explorers import no_violation, summary

NO_WRITE_BACK = mutant_named("register.ReadsWithoutWritingBack")


@pytest.mark.thorough
def test_engine_and_reference_agree() -> None:
    model = register(nodes=2)

    assert summary(explore(model, Options(symmetry=False, reduce=False))) == summary(
        reference.explore(model)
    )


@pytest.mark.thorough
@pytest.mark.parametrize(
    "bounds", [{"read_quorum": 1}, {"read_quorum": 2, "write_quorum": 1}], ids=str
)
def test_a_register_is_not_linearizable_if_quorums_do_not_intersect(bounds: dict[str, Any]) -> None:
    result = explore(register(clients=2, **bounds))

    assert result.violation is not None
    assert result.violation.name == "linearizability"


# --- quorum sizes ---------------------------------------------------------------------------------

SLOW = pytest.mark.slow
TWO_CLIENTS: dict[str, Any] = {"clients": 2, "writers": 1}  # one writes or reads, the other reads


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("nodes", "query", "store", "states"),
    [
        (5, 5, 1, 116_296),
        pytest.param(4, 3, 2, 1_339_037, marks=SLOW),
    ],
)
def test_sizes_that_can_be_explored_exhaustively(
    nodes: int, query: int, store: int, states: int
) -> None:
    """Four nodes with the larger read quorum; five nodes with a write quorum of one."""
    result = explore(
        register(nodes=nodes, read_quorum=query, write_quorum=store, **TWO_CLIENTS),
        Options(reduce=False),
    )

    assert (result.verdict, result.states) == (Verdict.HOLDS, states)
    assert all(result.examples.values())


@pytest.mark.thorough
@pytest.mark.parametrize(("query", "store"), [(3, 3), pytest.param(1, 5, marks=pytest.mark.slow)])
def test_random_walks_find_nothing_for_sizes_that_are_too_large_to_explore(
    query: int, store: int
) -> None:
    """The search was abandoned after forty million states. Random walks are no proof."""
    walks = simulate(
        register(nodes=5, read_quorum=query, write_quorum=store, **TWO_CLIENTS),
        walks=4_000,
        seed=1,
    )

    assert walks.violation is None
    assert all(walks.examples.values())


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("nodes", "query", "store"),
    [
        pytest.param(5, 2, 3, marks=pytest.mark.slow),
        pytest.param(5, 1, 4, marks=pytest.mark.slow),
        (4, 2, 2),
    ],
)
def test_random_walks_find_a_violation_with_one_node_less(
    nodes: int, query: int, store: int
) -> None:
    walks = simulate(
        register(nodes=nodes, read_quorum=query, write_quorum=store, **TWO_CLIENTS),
        walks=20_000,
        seed=1,
    )

    assert walks.violation is not None
    assert walks.violation.name == "linearizability"


class WritersQueryWriteQuorum(QuorumRegister):
    """A writer queries a write quorum instead of a read quorum."""

    def has_queried(self, call: Querying) -> bool:
        queried = self.stored if isinstance(call.command, Write) else self.queried
        return queried.is_quorum({node for node, _ in call.responses})


SMALL_WRITES: dict[str, Any] = {"read_quorum": 3, "write_quorum": 1, "writers": 2, "value_count": 2}


def write_twice_and_read(protocol: type[QuorumRegister]) -> None:
    """Each client asks itself first, and asks further replicas only until it has a quorum."""
    run = Run(register(protocol=protocol, **SMALL_WRITES))
    first, second = values(2)
    for client, command in ("n2", Write(first)), ("n1", Write(second)), ("n3", Read()):
        run.request(client, command)
        for replica in dict.fromkeys([client, *run.nodes]):
            if isinstance(run.nodes[client].call, Querying):
                run.deliver(client, replica, Query)
                run.deliver(replica, client, QueryResponse)
        if run.nodes[client].call:
            run.deliver(client, client, Store)
            run.deliver(client, client, Stored)
        assert run.nodes[client].call is None


def test_writers_must_query_if_their_quorums_do_not_intersect() -> None:
    """With W + R > N and W <= N/2, the later of two writes gets the lower timestamp and is lost."""
    write_twice_and_read(QuorumRegister)

    with pytest.raises(Violated, match="linearizability"):
        write_twice_and_read(WritersQueryWriteQuorum)


@pytest.mark.slow
def test_random_walks_find_the_lost_write_too() -> None:
    """Three clients on three nodes are too many for an exhaustive search."""
    broken = simulate(
        register(protocol=WritersQueryWriteQuorum, **SMALL_WRITES), walks=100_000, seed=1
    ).violation

    assert broken is not None
    assert broken.name == "linearizability"
    assert simulate(register(**SMALL_WRITES), walks=100_000, seed=1).violation is None


@pytest.mark.thorough
def test_a_read_that_does_not_write_back_is_found() -> None:
    """W + R > N is not enough: successive reads return the new value, then the old one."""
    violation = explore(NO_WRITE_BACK.mutant_model()).violation

    assert violation is not None
    assert (violation.name, len(violation.trace)) == (NO_WRITE_BACK.violates, NO_WRITE_BACK.length)
    assert no_violation(explore(NO_WRITE_BACK.mutant_model(clients=2)))


def test_a_node_that_may_not_write_ignores_writes() -> None:
    n1, n2 = NodeId("n1"), NodeId("n2")
    model = register(nodes=2, writers=1)
    protocol = model.protocol
    assert isinstance(protocol, QuorumRegister)

    assert protocol.request(protocol.start(n1).state, Write("a")) is not None
    assert protocol.request(protocol.start(n2).state, Write("a")) is None
    assert protocol.request(protocol.start(n2).state, Read()) is not None
    assert model.faults == Faults()


def test_a_replica_never_goes_back_to_a_lower_stamp() -> None:
    protocol = register().protocol
    assert isinstance(protocol, QuorumRegister)
    old = Stamped(protocol.next_stamp(protocol.start(NodeId("n1")).state, frozenset()), "a")
    responses = frozenset({(NodeId("n2"), old)})
    new = Stamped(protocol.next_stamp(protocol.start(NodeId("n1")).state, responses), "b")

    assert protocol.value_to_keep(old, new) == protocol.value_to_keep(new, old) == new
