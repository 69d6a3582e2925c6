"""Run.settle agrees with the verdicts of after_gst on the built-in protocols for crash faults."""

from collections.abc import Callable
from dataclasses import replace
from typing import Any

import pytest
from hypothesis import Phase

from paxiom import Delivery, Faults, Model, Network, protocols
from paxiom.model_check.run import UnsettledError
from paxiom.model_check.semantics.evaluation import satisfied
from support.helpers.random_behaviours import machine_of, run_machine
from support.models.mutants import KILLED, mutant_named

pytestmark = pytest.mark.thorough

# The options with which the protocol promises progress after a crash or a stop.
LIVE: dict[Callable[..., Model], dict[str, Any]] = {
    protocols.paxos: {},
    protocols.multi_paxos: {},
    protocols.raft: {},
    protocols.raft_full: {},
    protocols.raft_membership: {},
    protocols.raft_pre_vote: {},
    protocols.raft_reads: {},
    protocols.raft_snapshots: {},
    protocols.raft_transfer: {},
    protocols.vr: {},
    protocols.zab: {"leaders": 1},
}


def settles(model: Model, examples: int) -> bool:
    """Whether the recipe of the guide passes, with the model's termination as its condition."""
    later = model.after_gst
    assert later
    (termination,) = (each for each in later.properties if each.name == "termination")
    network = model.network
    if network.delivery is not Delivery.FIFO:
        network = Network(lossy=True, partitioned=later.network.partitioned)
    faults = model.faults
    if model.name == "vr" and faults.crashes:  # it tolerates crashes only of a minority
        faults = replace(faults, nodes=model.nodes[:1])

    def teardown(self: Any) -> None:
        self.run.settle(
            lambda _: satisfied(later, self.run.cursor.state, termination),
            timeouts=10,
            election_timers=later.election_timers,
        )

    before = replace(model, after_gst=None, network=network, faults=faults)
    # The teardown is the test, so the examples need no property, and may miss a goal.
    accepted = "no property", *(f"unreached {each.name}" for each in before.properties)
    machine = machine_of(
        before, bounded=False, branch=None, teardown=teardown, accepted_findings=accepted
    )
    try:
        run_machine(machine, examples, phases=[Phase.generate], report_multiple_bugs=False)
    except UnsettledError:
        return False
    return True


@pytest.mark.parametrize("examples", [5, pytest.param(60, marks=pytest.mark.slow)])
@pytest.mark.parametrize(
    "faults", [Faults(crashes=1), Faults(crash_stops=1)], ids=["crash", "stop"]
)
@pytest.mark.parametrize("function", LIVE, ids=lambda function: function.__name__)
def test_a_live_protocol_settles(
    function: Callable[..., Model], faults: Faults, examples: int
) -> None:
    assert settles(function(liveness=True, faults=faults, **LIVE[function]), examples)


# PBFT is left out, since its timeouts must grow.
STALLING = [x.name for x in KILLED if x.violates == "termination" and x.model_name != "pbft"]


@pytest.mark.parametrize(
    ("names", "at_least"),
    [
        pytest.param(["raft.EmptyHeartbeats", "vr.NeverResendsRecovery"], 2, id="two"),
        pytest.param(STALLING, 24, id="all", marks=pytest.mark.slow),
    ],
)
def test_most_mutants_of_termination_do_not_settle(names: list[str], at_least: int) -> None:
    """The prototype of this rule found 24 of 35."""
    mutants = [*map(mutant_named, names)]

    # Some of them violate an invariant too, which would hide whether they settle.
    missed = [x.name for x in mutants if settles(replace(x.mutant_model(), properties=()), 200)]

    print(f"missed {len(missed)} of {len(mutants)}:", *missed)  # noqa: T201 - for pytest -s
    assert len(mutants) - len(missed) >= at_least, missed
