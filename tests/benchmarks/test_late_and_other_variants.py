"""Scripted runs show that two variants of Raft's transfer of leadership are real bugs."""

import pytest
from variants import late_and_other_variants as variants

from paxiom import EnabledStep, Faults, Network, Run, Violated
from paxiom.impl.raft import Leader
from paxiom.impl.raft.lease import LeaseTransferRaft
from paxiom.impl.raft.transfer import TransferRaft
from paxiom.model_check.protocols.parameters import DUPLICATING
from paxiom.protocols import raft_leases, raft_transfer


def is_delivery(step: EnabledStep) -> bool:
    return step.action.startswith("receive")


def deliver_to(run: Run, *nodes: str) -> None:
    """Deliver the messages to some nodes, until none of them has an effect."""
    while steps := [step for step in run.enabled if is_delivery(step) and step.node in nodes]:
        run.take(steps[0])


def elect(run: Run, candidate: str, voter: str, term: int) -> None:
    run.fire(candidate, "election")
    run.deliver(candidate, voter, "RequestPreVote", term=term - 1)
    run.deliver(voter, candidate, "PreVote", term=term - 1)
    run.deliver(candidate, voter, "RequestVote", term=term)
    run.deliver(voter, candidate, "RequestVoteResponse", term=term)


def start_transfer(run: Run) -> None:
    """n1 is elected, and sends TimeoutNow to n2."""
    elect(run, "n1", "n2", term=1)
    run.request("n1", "TransferLeadership")
    run.deliver("n1", "n2", "AppendEntries")
    run.deliver("n2", "n1", "AppendEntriesResponse")


def is_elected_during_lease(protocol: type[LeaseTransferRaft]) -> bool:
    run = Run(raft_leases(protocol=protocol, terms=3, candidates=3, skew=None, network=DUPLICATING))
    start_transfer(run)
    run.deliver("n1", "n2", "TimeoutNow")
    run.deliver("n2", "n1", "PermittedRequestVote")
    run.deliver("n1", "n2", "RequestVoteResponse", term=2)
    run.request("n2", "reader1#1 Read()")
    run.deliver("n2", "n3", "Confirm")
    run.deliver("n3", "n2", "Confirmed")
    run.deliver("n2", "n3", "PermittedRequestVote")
    if not any(step.node == "n3" and step.action == "fire election" for step in run.enabled):
        return False
    with pytest.raises(Violated, match="no election during lease"):
        elect(run, "n3", "n1", term=3)
    return True


def test_a_late_permission_cancels_a_grant() -> None:
    assert is_elected_during_lease(variants.PermissionCancelsGrant)
    assert not is_elected_during_lease(LeaseTransferRaft)


def waits_in_a_cycle(protocol: type[TransferRaft]) -> bool:
    """Whether n1 and n3 come back to a state in which n1 leads, but refuses requests."""
    faults = Faults(crash_stops=1)
    run = Run(raft_transfer(protocol=protocol, noop=False, faults=faults, network=Network()))
    start_transfer(run)
    run.crash("n2", fault="crash-stop")
    states = []
    for _ in range(3):
        if not isinstance(run.nodes["n1"].role, Leader):
            return False
        run.fire("n1", "heartbeat")
        deliver_to(run, "n1", "n3")
        run.fire("n1", "election")
        states.append(dict(run.nodes))
    return states[-1] == states[-2] and run.nodes["n1"].leaving


def test_a_leader_waits_forever_for_a_transferee_that_has_stopped() -> None:
    assert waits_in_a_cycle(variants.WaitsForTransfereeForever)
    assert not waits_in_a_cycle(TransferRaft)
