"""Symmetry groups, their action on global states, orbits, and symmetric models."""

from collections import Counter
from collections.abc import Hashable
from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from paxiom.impl.names import Label, NodeId, node_ids, values
from paxiom.impl.protocol import Step
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.engine.tables.steps import Tables
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reduction.symmetry import (
    Symmetry,
    permute_by_node,
    rename_state,
    walk_orbit,
)
from paxiom.model_check.model.environment import Delivery, Faults, Network, Status
from paxiom.model_check.model.model import Model
from paxiom.model_check.semantics.budgets import Budgets, Submission
from paxiom.model_check.semantics.declarations import Envelope, LocalState
from paxiom.model_check.semantics.evaluation import satisfied
from paxiom.model_check.semantics.global_state import initial_states, successors
from paxiom.model_check.semantics.states import GlobalState
from paxiom.spec.properties.consensus import ConsensusHistory
from paxiom.spec.property import Subject, always
from support.models.fault_free import paxos
from support.models.gossip import Announce, Gossip, GossipState, SendTo, gossip
from support.oracles.brute_force_symmetry import (
    canonical_orbit_count,
    orbit_count_by_burnside,
    reachable_states,
    renaming,
    renamings,
)
from support.oracles.compare_explorers import no_violation
from support.oracles.two_phase_counts import orbits_by_hand, states_by_hand, two_phase

N1, N2, N3 = node_ids(3)
A, B = values(2)


@pytest.mark.parametrize(("nodes", "order"), [(1, 2), (2, 4), (3, 12), (4, 48)])
def test_the_generators_reach_every_renaming(nodes: int, order: int) -> None:
    model = gossip(nodes)
    symmetry, labels = Symmetry.of(model), (*model.nodes, A, B)
    reached: dict[tuple[Label, ...], bool] = {}
    steps = walk_orbit(
        labels,
        reached,
        lambda _: True,
        lambda generator, names: symmetry.generators[generator](names),
        len(symmetry.generators),
    )

    assert len([*steps]) == order * len(symmetry.generators)
    assert symmetry.order == order
    assert set(reached) == {rename(labels) for rename in renamings(model)}


def test_items_per_node_are_permuted_with_the_nodes() -> None:
    cycle = renaming(gossip(3), "n1 to n2, n2 to n3 and n3 to n1")

    assert permute_by_node((N1, N2, N3), cycle, ("n1's", "n2's", "n3's")) == (
        "n3's",
        "n1's",
        "n2's",
    )


# --- global states -------------------------------------------------------------------------------


def test_a_state_is_renamed_with_its_nodes_in_new_places() -> None:
    budgets = Budgets(frozenset({(Submission(N2), 1)}))
    state = GlobalState(
        (
            LocalState(Status.UP, GossipState(N1, A, frozenset({N2})), A),
            LocalState(Status.UP, GossipState(N2)),
        ),
        frozenset({(Envelope(N1, N2, Announce(A)), 1)}),
        ConsensusHistory(frozenset({A})),
        budgets,
    )

    swap = renaming(gossip(2), "n1 to n2, n2 to n1, a to b and b to a")

    assert rename_state(gossip(2), swap, state) == GlobalState(
        (
            LocalState(Status.UP, GossipState(N1)),
            LocalState(Status.UP, GossipState(N2, B, frozenset({N1})), B),
        ),
        frozenset({(Envelope(N2, N1, Announce(B)), 1)}),
        ConsensusHistory(frozenset({B})),
        Budgets(frozenset({(Submission(N1), 1)})),
    )


networks = st.builds(
    lambda delivery, lossy: Network(delivery=delivery, lossy=lossy),
    st.sampled_from(Delivery),
    st.booleans(),
)
some_faults = st.builds(
    Faults, crashes=st.integers(0, 1), crash_stops=st.integers(0, 1), disk_losses=st.integers(0, 1)
)


@pytest.mark.thorough
@given(st.data(), networks, some_faults)
def test_steps_commute_with_renaming(data: st.DataObject, network: Network, faults: Faults) -> None:
    model = gossip(3, network=network, faults=faults)
    state = next(initial_states(model))
    for _ in range(data.draw(st.integers(0, 12), label="steps")):
        choices = [each.target for each in successors(model, state) if each.target]
        state = (
            choices[data.draw(st.integers(0, len(choices) - 1), label="choice")]
            if choices
            else state
        )
    rename = renamings(model)[data.draw(st.integers(1, 11), label="renaming")]

    def after(start: GlobalState) -> Counter[tuple[NodeId, GlobalState | None]]:
        return Counter((each.node, each.target) for each in successors(model, start))

    there = rename_state(model, rename, state)

    assert after(there) == Counter(
        (rename(node), rename_state(model, rename, each))
        for node, each in after(state).elements()
        if each
    )
    assert [satisfied(model, there, prop) for prop in model.properties] == [
        satisfied(model, state, prop) for prop in model.properties
    ]


# --- orbits, by brute force ----------------------------------------------------------------------


class Switches(Gossip):
    """Each node picks a value and sends nothing."""

    def timers(self, state: GossipState) -> tuple[()]:
        """Enable no timers."""
        return ()


@pytest.mark.parametrize(("nodes", "states", "orbits"), [(1, 3, 2), (2, 9, 4), (3, 27, 6)])
def test_independent_choices_have_as_many_orbits_as_multisets(
    nodes: int, states: int, orbits: int
) -> None:
    """Each node has nothing, a or b. Up to names of nodes: how many have which; and of values.

    For 3 nodes the unordered counts (of a, of b) are 00, 01, 02, 03, 11, 12.
    """
    model = replace(gossip(nodes, protocol=Switches), properties=())
    global_states = reachable_states(model)

    assert len(global_states) == states
    assert canonical_orbit_count(model, global_states) == orbits
    assert orbit_count_by_burnside(model, global_states) == orbits


@pytest.mark.parametrize(("resource_managers", "published"), [(2, None), (3, (288, 80))])
def test_two_phase_commit_has_the_published_number_of_orbits(
    resource_managers: int, published: tuple[int, int] | None
) -> None:
    model = two_phase(resource_managers)
    global_states = reachable_states(model)

    counts = len(global_states), canonical_orbit_count(model, global_states)

    assert counts == (states_by_hand(resource_managers), orbits_by_hand(resource_managers))
    assert published in (None, counts)


class Watches(Gossip):
    """Each node starts a watch and counts ticks with its state."""

    def timers(self, state: GossipState) -> tuple[SendTo, ...]:
        """Start the watch."""
        return () if state.sent else (SendTo(state.id),)

    def fire(self, state: GossipState, timer: Hashable) -> Step[GossipState]:
        """Send nothing."""
        return Step(replace(state, sent=frozenset({state.id})))

    def tick(self, state: GossipState) -> Step[GossipState]:
        """Stop the watch."""
        return Step(replace(state, sent=frozenset()))


# --- models that are symmetric -------------------------------------------------------------------


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("model", "actions"),
    [
        (
            replace(gossip(3, protocol=Watches), skew=2, requests=None, properties=()),
            {"fire tick", "fire SendTo"},
        ),
        (
            paxos(nodes=2, ballots=1),
            {"request", "receive Accept", "receive Accepted"},
        ),
        (
            paxos(nodes=2, ballots=1, faults=Faults(crashes=1)),
            {"crash", "recover", "receive Accept, crash"},
        ),
        # Ballots are ordered, but all belong to n1, which stays where it is.
        (
            replace(paxos(nodes=3, ballots=1, value_count=1), symmetry=((N2, N3),)),
            {"receive Accepted"},
        ),
        *(
            (
                gossip(network=Network(delivery=delivery), faults=Faults(crashes=1)),
                {"receive Announce", "fire SendTo, crash", "recover"},
            )
            for delivery in Delivery
        ),
    ],
)
def test_the_engine_visits_one_state_of_each_orbit(model: Model, actions: set[str]) -> None:
    global_states, result = reachable_states(model), explore(model, Options(reduce=False))

    assert no_violation(result)
    assert actions <= set(result.actions)
    assert result.states == canonical_orbit_count(model, global_states)
    assert result.states == orbit_count_by_burnside(model, global_states)


@always(Subject.NODES)
def few_abort(phases: tuple[str | None, ...]) -> bool:
    """Fewer than three resource managers abort."""
    return phases.count("aborted") < 3


@pytest.mark.thorough
def test_a_trace_is_found_among_ten_interchangeable_nodes() -> None:
    result = explore(replace(two_phase(10), properties=(few_abort,)), Options(reduce=False))

    assert result.violation is not None
    assert len(result.violation.trace) == 3


def test_a_set_of_one_label_has_no_effect() -> None:
    assert Symmetry.of(paxos(nodes=2, ballots=1, value_count=1)).order == 1


def test_a_property_is_evaluated_once_on_each_member_of_an_orbit() -> None:
    model = replace(gossip(3), properties=(few_abort,), observe=lambda _: "working")
    tables = Tables(model, Symmetry.of(model))
    next(tables.initial())
    up = tables.objects.observations.index("working")

    for nodes in (up, None, None), (None, None, up), (None, up, None):
        assert tables.evaluations.evaluate(0, (nodes,))
        assert tables.evaluations.count == 3
