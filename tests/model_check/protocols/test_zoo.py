"""Every mutant is found at its bounds and missed below them; its rule prevents the violation."""

from inspect import signature

import pytest

from paxiom.model_check.explore.result import Result
from paxiom.model_check.protocols.bug import Bug
from paxiom.model_check.protocols.multi_paxos.lease import multi_paxos_lease
from paxiom.model_check.protocols.paxos.model import paxos
from paxiom.model_check.protocols.pbft.model import pbft
from paxiom.model_check.protocols.raft.model import raft
from paxiom.model_check.protocols.zoo import BUGS, OMITTED, SURVIVORS
from paxiom.model_check.report.trace.replay import compare_with_recorded, rerun_recorded
from support.agreement import no_violation
from support.causal_cone import replay_causal_cone
from support.kill_table import RAFT
from support.mutants import each, explore
from support.traces import read
from support.zoo_runs import counterexample, schedules, zoo_run

# The cheapest mutant of each model but multi-paxos-lease, which has no cheap one.
QUICK = {
    *("P12", "MP02", "P16", "Q6", "V06", "V07"),
    *("V13", "V17", "X03", "J05", "F01", "SB1", "S18", "S11", "W01"),
    *("ZB13", "VR8", "B03", "B04", "ZY1", "HS1", "B12", "B13d"),
}
SLOW_TO_FIND = {
    *(bug.number for bug in BUGS if bug.slow),
    *("P15", "MP03", "MP06", "MP10", "MP11", "P17b", "LS01", "LS03", "LS05", "Z03", "ZB15"),
    *("V14", "V16", "V16b", "V17b", "V17c", "V17d", "V18", "V18b", "J04", "J06"),
}

# Mutants that share their protocol and bounds are represented by the first.
SLOW_WITH_THE_RULE = {
    *("MP04", "MP06", "Z03", "ZB03", "ZB15", "VR4", "VR12", "B06", "B09"),
    *("V11", "V14", "J01", "J04", "J06", "J07", "S08"),
    *("P02", "P05", "P07", "P09", "P11", "R01", "R03", "W02", "VR2", "ZB08", "ZB09"),
    *("S02", "S03", "S05", "S10", "PB12", "PB20"),
}
TOO_LARGE_WITH_THE_RULE = {"P14b", "MP11", "ZB07", "VR1", "VR3", "VR11", "PB14"}
# The tests of leases and of HotStuff choose their own bounds for the correct protocol.
TESTED_ELSEWHERE = {"P17", "P17b", "LS03", "V16", "V17d", "V18", "B12", "B13", "B13d", "B14", "B20"}


def with_distinct_bounds() -> list[Bug]:
    """Return one mutant for each search of a correct protocol."""
    searches = [(bug.model, bug.original, bug.found_at) for bug in BUGS]
    first = [bug for at, bug in enumerate(BUGS) if searches.index(searches[at]) == at]
    return [bug for bug in first if bug.number not in TOO_LARGE_WITH_THE_RULE | TESTED_ELSEWHERE]


def assert_holds_nonvacuously(bug: Bug, result: Result) -> None:
    """The search is exhaustive, and reaches what the bounds of this model's mutants allow."""
    assert no_violation(result)
    if bug.model is raft:
        assert result.examples["some leader"]
    elif bug.model is multi_paxos_lease and bug not in SURVIVORS:
        assert result.actions["request"]
    elif not bug.model.__name__.startswith(("raft_", "register")):
        assert all(result.examples.values())


def test_numbers_are_unique() -> None:
    numbers = [bug.number.upper() for bug in (*BUGS, *SURVIVORS)]

    assert len(set(numbers)) == len(numbers)
    assert not {bug.number for bug in BUGS} & set(OMITTED)


def test_every_recorded_schedule_belongs_to_a_mutant() -> None:
    assert set(schedules()) <= {bug.number for bug in BUGS}


def test_the_two_bounds_of_a_mutant_differ_in_one_argument() -> None:
    for bug in BUGS:
        changed = [name for name in bug.missed_at if bug.found_at.get(name) != bug.missed_at[name]]
        assert len(changed) == 1, bug.number


def test_a_mutant_derives_from_the_protocol_of_its_model_or_a_known_variant() -> None:
    variants = {
        bug.original.__name__
        for bug in BUGS
        if bug.original is not signature(bug.model).parameters["protocol"].default
    }

    assert variants == {
        *("EmptyHeartbeats", "FollowerReadRaft", "LeaseTransferRaft"),
        *("Replicated", "TwoPhaseHotStuff"),
    }


@pytest.mark.parametrize("bug", each(BUGS, SLOW_TO_FIND, quick=QUICK))
def test_a_mutant_is_found_with_a_shortest_counterexample(bug: Bug) -> None:
    violation = counterexample(bug.number)

    assert (violation.name, len(violation.trace)) == (bug.violates, bug.length)
    if bug.model is paxos or bug in RAFT.bugs:
        assert replay_causal_cone(bug.mutant_model(), violation), "its causal slice violates it too"


@pytest.mark.thorough
@pytest.mark.parametrize("bug", each(BUGS))
def test_a_recorded_counterexample_replays_only_without_the_rule(bug: Bug) -> None:
    """Replay also detects the mutants whose search is too slow for CI."""
    recorded, correct = zoo_run(bug.number), bug.correct_model()
    document = read(recorded)
    again = rerun_recorded(correct, document)

    assert (recorded["property"]["name"], len(recorded["steps"])) == (bug.violates, bug.length)
    second = compare_with_recorded(correct, document, again)
    assert second.diverges_at is not None or second.changed or again.mismatch
    assert again.violation is None


@pytest.mark.thorough
@pytest.mark.parametrize("bug", each(BUGS, slow={bug.number for bug in BUGS} - QUICK))
def test_a_mutant_is_missed_at_smaller_bounds(bug: Bug) -> None:
    assert_holds_nonvacuously(bug, explore(bug.undersized_model()))


@pytest.mark.thorough
@pytest.mark.parametrize("bug", each(with_distinct_bounds(), SLOW_WITH_THE_RULE))
def test_the_correct_protocol_holds_at_the_bounds_of_a_mutant(bug: Bug) -> None:
    assert_holds_nonvacuously(bug, explore(bug.correct_model()))


@pytest.mark.thorough
@pytest.mark.parametrize("bug", each(bug for bug in SURVIVORS if bug.model is not pbft))
def test_a_surviving_mutant_holds_with_another_state_graph(bug: Bug) -> None:
    """Those of PBFT are searched with reduction, in pbft/test_mutants.py."""
    mutant, correct = (
        explore(model, reduce=False) for model in (bug.mutant_model(), bug.correct_model())
    )

    assert_holds_nonvacuously(bug, mutant)
    assert mutant.verdict is correct.verdict
    assert (mutant.states, mutant.transitions) != (correct.states, correct.transitions)
