"""Exhaustive checks of Raft: the engine against the reference explorer, and the bounds for CI.

Three servers are the fewest whose majority is not all of them. Two leaders and conflicting entries
need a second term, and an entry that is overwritten and reappears needs a third. The Figure 8 bug
needs four terms: see its mutant. ``capacity`` limits the messages in flight to one node. With a
capacity of 1, a node's messages are never reordered. Without a limit, any sent message can arrive
at any time, which is the worst case for safety.
"""

import pytest

from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.model.environment import Delivery, Faults, Network
from support.agreement import exhausted, holds, summary
from support.fault_free import raft
from support.faults import NONE_OR_ONE

ANY = Delivery.DUPLICATING
NETWORKS = [
    Network(delivery=delivery, lossy=lossy, capacity=capacity)
    for delivery in Delivery
    for lossy in (False, True)
    for capacity in (1, 2)
]


@pytest.mark.thorough(after=2)
@pytest.mark.parametrize("faults", NONE_OR_ONE, ids=str)
@pytest.mark.parametrize("network", NETWORKS, ids=str)
def test_engine_and_reference_agree(network: Network, faults: Faults) -> None:
    """Two servers, two terms, one entry: every network, every fault."""
    model = raft(
        nodes=2, terms=1 if faults != Faults() else 2, max_log=1, network=network, faults=faults
    )
    oracle = reference.explore(model, max_states=50_000)

    assert exhausted(oracle)
    assert summary(explore(model, symmetry=False, reduce=False)) == summary(oracle)


@pytest.mark.thorough
@pytest.mark.parametrize(
    "bounds",
    [
        {"nodes": 3, "terms": 1, "max_log": 1, "network": Network(delivery=ANY)},
        {"nodes": 3, "terms": 1, "max_log": 2, "requests": 1, "network": Network(capacity=1)},
        {"nodes": 2, "terms": 1, "max_log": 2, "requests": 1, "noop": False, "value_count": 2},
    ],
    ids=str,
)
def test_engine_and_reference_agree_on_more(bounds: dict[str, object]) -> None:
    """Three servers; client requests; two commands."""
    model = raft(**bounds)  # type: ignore[arg-type]

    assert summary(explore(model, symmetry=False, reduce=False)) == summary(
        reference.explore(model)
    )


@pytest.mark.thorough
def test_symmetry_sees_one_state_of_each_orbit() -> None:
    """Three servers have six permutations, and few states are fixed by one."""
    model = raft(terms=2, max_log=1, network=Network(delivery=ANY, lossy=True, capacity=1))
    orbits, states = explore(model, reduce=False), explore(model, symmetry=False, reduce=False)

    assert 5 * orbits.states < states.states <= 6 * orbits.states


@pytest.mark.thorough
def test_three_servers_two_terms_any_messages() -> None:
    """Unlimited loss, duplication and reordering."""
    holds(raft(terms=2, max_log=2))


@pytest.mark.slow
def test_three_servers_three_terms_and_a_crash() -> None:
    """Loss and duplication, one message waiting per node."""
    holds(
        raft(
            terms=3,
            max_log=1,
            network=Network(delivery=ANY, lossy=True, capacity=1),
            faults=Faults(crashes=1),
        )
    )


@pytest.mark.slow
def test_three_servers_three_terms_two_entries() -> None:
    """Entries that conflict, are replaced, and reappear."""
    holds(raft(terms=3, max_log=2, network=Network(delivery=ANY, lossy=True, capacity=1)))


@pytest.mark.thorough
def test_clients() -> None:
    """Two commands, requested from any leader; no no-ops."""
    holds(
        raft(
            terms=2,
            max_log=2,
            noop=False,
            requests=1,
            value_count=2,
            network=Network(delivery=ANY, lossy=True, capacity=1),
        )
    )


def test_a_lost_disk() -> None:
    """A server without its disk does not participate; the other two continue."""
    holds(raft(terms=1, max_log=1, faults=Faults(disk_losses=1)))


@pytest.mark.thorough
def test_five_servers() -> None:
    """A majority of three, one term."""
    holds(raft(nodes=5, terms=1, max_log=1, network=Network(delivery=ANY, lossy=True, capacity=1)))
