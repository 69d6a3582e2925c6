"""Multi-Paxos with witnesses loses no decision, and needs every witness rule."""

import pytest

from paxiom.impl.multi_paxos import MultiPaxos
from paxiom.impl.multi_paxos.witness import WitnessedMultiPaxos
from paxiom.impl.names import node_ids
from paxiom.impl.quorum import with_witnesses
from paxiom.model_check.analyses.rules import rules
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.model.model import Delivery, Faults, ModelError, Network
from paxiom.model_check.protocols.multi_paxos.witness import multi_paxos_witness
from paxiom.model_check.protocols.multi_paxos.witness_bugs import CountsWitnessAsDataNode, bugs
from paxiom.model_check.testing.stateful import run
from support.agreement import both_hold, holds
from support.faults import NONE_OR_ONE


@pytest.mark.thorough(after=2)
@pytest.mark.parametrize("faults", NONE_OR_ONE, ids=str)
@pytest.mark.parametrize("delivery", Delivery)
def test_engine_and_reference_agree(delivery: Delivery, faults: Faults) -> None:
    """A data node and a witness. With faults, at most one message is in flight per node."""
    network = Network(delivery=delivery, capacity=1)
    both_hold(multi_paxos_witness(nodes=2, network=network, faults=faults), max_states=50_000)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("nodes", "witnesses", "states"),
    [
        (3, 1, 21_555),
        pytest.param(4, 1, 298_159, marks=pytest.mark.slow),
        pytest.param(4, 2, 213_242, marks=pytest.mark.slow),
    ],
)
def test_no_decision_is_lost(nodes: int, witnesses: int, states: int) -> None:
    assert holds(multi_paxos_witness(nodes=nodes, witnesses=witnesses)) == states


@pytest.mark.slow
def test_no_decision_is_lost_with_more_slots_and_ballots() -> None:
    assert holds(multi_paxos_witness(slots=2)) == 487_347
    assert holds(multi_paxos_witness(value_count=2)) == 23_683


@pytest.mark.slow
def test_no_decision_is_lost_in_three_ballots() -> None:
    assert holds(multi_paxos_witness(ballots=3)) == 1_468_910


@pytest.mark.slow
def test_no_decision_is_lost_in_a_crash() -> None:
    network = Network(delivery=Delivery.DUPLICATING, lossy=True, capacity=1)
    holds(multi_paxos_witness(network=network, faults=Faults(crashes=1)))


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("nodes", "witnesses"), [(3, 1), (4, 1), pytest.param(4, 2, marks=pytest.mark.slow)]
)
def test_a_leader_need_not_wait_if_quorums_share_a_data_node(nodes: int, witnesses: int) -> None:
    """The mutant that does not wait is safe exactly when the quorum arithmetic predicts it."""
    names = node_ids(nodes)
    data, others = names[: nodes - witnesses], names[nodes - witnesses :]
    model = multi_paxos_witness(protocol=CountsWitnessAsDataNode, nodes=nodes, witnesses=witnesses)

    fits = with_witnesses(data, others).mismatch() is None

    assert (explore(model).verdict is Verdict.HOLDS) == fits


@pytest.mark.thorough
def test_random_traces_hold_and_make_progress() -> None:
    with_faults = multi_paxos_witness(
        nodes=5,
        witnesses=2,
        leaders=3,
        requests=2,
        value_count=2,
        network=Network(delivery=Delivery.DUPLICATING, lossy=True),
        faults=Faults(crashes=1),
    )
    tally = run(with_faults, runs=20, steps=100, seed=1)

    assert tally.share("some leader") > 0.1
    assert tally.share("some commit") > 0


def test_at_least_one_node_must_store_data() -> None:
    with pytest.raises(ModelError, match="witnesses must be 0 to 2, not 3"):
        multi_paxos_witness(nodes=3, witnesses=3)


# --- bugs ----------------------------------------------------------------------------------------


def test_every_rule_has_a_mutant() -> None:
    ours, theirs = ({rule.name for rule in rules(of)} for of in (WitnessedMultiPaxos, MultiPaxos))

    left_out = {bug.rule for bug in (*bugs.listed, *bugs.survivors)}
    assert (ours - theirs) | {"command_to_propose"} == left_out
