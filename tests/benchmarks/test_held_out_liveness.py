"""Each held-out liveness mutant stalls after a script from which its base class recovers."""

from collections.abc import Callable, Hashable
from itertools import permutations
from typing import Any

import held_out_liveness as mutants
import pytest

from paxiom import Run, Violated
from paxiom.model_check.explore.reduction.unbounded_rounds import States
from paxiom.model_check.protocols.mutant import Mutant
from support.helpers.sample_sizes import thorough_except


def exchange(run: Run, source: str, to: str, message: str, **fields: Any) -> None:
    """Deliver a message, and then the response to it."""
    earlier = run.in_flight
    run.deliver(source, to, message, **fields)
    (response,) = (each for each in run.in_flight if each not in earlier)
    run.deliver(to, source, response.message)


def elect(run: Run, leader: str, voter: str, term: int) -> None:
    run.fire(leader, "election")
    exchange(run, leader, voter, "RequestVote", term=term)


def compact_at_leader(run: Run) -> None:
    elect(run, "n1", "n2", 1)
    exchange(run, "n1", "n2", "AppendEntries")
    run.fire("n1", "snapshot")
    run.fire("n1", "heartbeat")


def compact_at_survivors(run: Run) -> None:
    compact_at_leader(run)
    exchange(run, "n1", "n3", "AppendEntries")
    run.fire("n1", "heartbeat")
    for node in ("n2", "n3"):
        run.deliver("n1", node, "AppendEntries", commit=1)
        run.fire(node, "snapshot")
    run.crash("n1", fault="crash-stop")


def interrupt_transfer(run: Run) -> None:
    compact_at_leader(run)
    exchange(run, "n1", "n3", "InstallSnapshot")
    run.deliver("n1", "n3", "InstallSnapshot", number=0)
    run.crash("n2", fault="crash-stop")


def append_after_snapshot(run: Run) -> None:
    compact_at_leader(run)
    run.request("n1")
    run.crash("n2", fault="crash-stop")


def restart_with_learner(run: Run) -> None:
    run.fire("n1", "election")
    run.request("n1")
    run.crash("n1")
    run.restart("n1")


def stop_while_adding_voter(run: Run) -> None:
    run.fire("n1", "election")
    for message in ("RequestPreVote", "RequestVote", "AppendEntries"):
        exchange(run, "n1", "n2", message)
    run.request("n1", "ConfChange")
    exchange(run, "n1", "n3", "AppendEntries")
    run.deliver("n1", "n3", "AppendEntries", prev_index=0)
    run.crash("n1", fault="crash-stop")


def time_out(run: Run) -> None:
    run.fire("n1", "election")


def leave_stale_tail(run: Run) -> None:
    elect(run, "n1", "n2", 1)
    run.deliver("n1", "n2", "AppendEntries")
    run.request("n1")
    elect(run, "n2", "n3", 2)
    exchange(run, "n2", "n3", "AppendEntries")
    exchange(run, "n2", "n3", "AppendEntries", prev_index=0)
    run.deliver("n2", "n3", "AppendEntries", prev_index=1)
    elect(run, "n3", "n2", 3)
    exchange(run, "n3", "n1", "AppendEntries")
    run.crash("n2", fault="crash-stop")


def lose_prepare(run: Run) -> None:
    run.fire("n1", "election")
    run.crash("n2", fault="crash-stop")


def lose_start_view(run: Run) -> None:
    run.request("n1")
    run.fire("n2")
    run.deliver("n2", "n1", "StartViewChange")
    run.deliver("n1", "n2", "StartViewChange")
    run.deliver("n1", "n2", "DoViewChange")


def drain(run: Run) -> None:
    while run.in_flight:
        first = run.in_flight[0]
        run.deliver(first.source, first.to)


def crash_while_joining(run: Run) -> None:
    run.fire("n1")
    run.fire("n2")
    drain(run)
    run.request("n1")
    drain(run)
    run.fire("n3")
    run.deliver("n3", "n1", "CEpoch")
    run.deliver("n1", "n3", "NewEpoch")
    run.deliver("n1", "n3", "NewLeader", crash_after=1)
    run.restart("n3")
    drain(run)


def lose_report(run: Run) -> None:
    run.crash("n1", fault="crash-stop")
    run.fire("n3")


def miss_checkpoint(run: Run) -> None:
    run.fire("n4")
    run.request("n1", run.model.commands[0])
    for backup in ("n2", "n3"):
        run.deliver("n1", backup, "PrePrepare")
    for message in ("Prepare", "Commit", "Checkpoint"):
        for source, to in permutations(("n1", "n2", "n3"), 2):
            if (source, message) != ("n1", "Prepare"):
                run.deliver(source, to, message)
    run.crash("n1", fault="crash-stop")


SCRIPTS: dict[type, Callable[[Run], None]] = {
    mutants.CampaignsWithoutSnapshotTerm: compact_at_survivors,
    mutants.RejectsRestartedTransfer: interrupt_transfer,
    mutants.SendsSnapshotForever: append_after_snapshot,
    mutants.ForgetsAbsentLearner: restart_with_learner,
    mutants.VotesOnlyForAppliedVoters: stop_while_adding_voter,
    mutants.CountsVotesOnlyOnResponse: time_out,
    mutants.NeverReachesConflict: leave_stale_tail,
    mutants.PreparesOnce: lose_prepare,
    mutants.NeverRequestsStartView: lose_start_view,
    mutants.RefusesHistoryAheadOfEpoch: crash_while_joining,
    mutants.NoTimerBetweenViews: lose_report,
    mutants.NeedsMatchingCheckpoints: miss_checkpoint,
}
MUTANTS = {each.protocol: each for each in mutants.HELD_OUT_LIVENESS}
each_mutant = pytest.mark.parametrize(
    "mutant",
    thorough_except(MUTANTS[mutants.NeverReachesConflict], MUTANTS.values()),
    ids=lambda each: each.protocol.__name__,
)


def stabilized(mutant: Mutant, protocol: type | None) -> Run:
    run = Run(mutant.model(protocol=protocol, **mutant.arguments))
    SCRIPTS[mutant.protocol](run)
    run.stabilize()
    return run


def take_turn(run: Run, taken: list[str]) -> None:
    """Take the action that has waited longest, if any. Nobody sends requests or compacts a log."""
    steps = {
        f"{step.node} {step.action}": step
        for step in sorted(run.enabled, key=repr)
        if not step.action.startswith(("request", "fire snapshot"))
    }
    if steps:
        action = min(steps, key=lambda each: taken.index(each) if each in taken else -1)
        taken[:] = [*(each for each in taken if each != action), action]
        run.take(steps[action])


def repeat_forever(run: Run) -> None:
    """Take turns until they repeat, up to the numbering of rounds, and check that cycle."""
    taken: list[str] = []
    seen: dict[Hashable, int] = {}
    while True:
        phase = run._cursor.synchronous
        assert phase
        assert len(run) < 500, "the run does not repeat"
        position = States(phase.model).checked_representative(phase.state), tuple(taken)
        if position in seen:
            break
        seen[position] = len(run)
        take_turn(run, taken)
    with run.forever():
        for _ in range(len(run) - seen[position]):
            take_turn(run, taken)


@each_mutant
def test_the_mutant_stalls(mutant: Mutant) -> None:
    run = stabilized(mutant, mutant.protocol)
    with pytest.raises(Violated):
        repeat_forever(run)
    assert run.violated == mutant.violates


@each_mutant
def test_the_correct_protocol_recovers(mutant: Mutant) -> None:
    run = stabilized(mutant, mutant.protocol.__base__)
    repeat_forever(run)
    assert run.violated is None
