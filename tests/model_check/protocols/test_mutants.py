"""Every mutant is found at its bounds, and its rule prevents the violation."""

import tomllib
from inspect import signature
from pathlib import Path

import pytest

from paxiom.model_check.explore.result import Result
from paxiom.model_check.protocols.paxos.model import paxos
from paxiom.model_check.protocols.pbft.model import pbft
from paxiom.model_check.protocols.raft.model import raft
from paxiom.model_check.report.trace.replay import compare_with_recorded, rerun_recorded
from support.helpers.causal_cone import replay_causal_cone
from support.helpers.kill_table import RAFT
from support.helpers.recorded_counterexamples import counterexample, mutant_trace, schedules
from support.helpers.trace_json import read
from support.models.mutants import (
    KILLED,
    PINNED,
    SURVIVORS,
    KnownMutant,
    each,
    explore,
    mutant_named,
)
from support.oracles.compare_explorers import no_violation

TIERS = tomllib.loads(Path(__file__).with_name("tiers.toml").read_text())


def assert_holds_nonvacuously(mutant: KnownMutant, result: Result) -> None:
    """The search is exhaustive, and reaches what the bounds of this model's mutants allow."""
    assert no_violation(result)
    if mutant.model is raft:
        assert result.examples["some leader"]
    elif not mutant.model.__name__.startswith(("raft_", "register")):
        assert all(result.examples.values())


def test_names_are_unique_within_a_model() -> None:
    names = [mutant.name for mutant in (*KILLED, *SURVIVORS)]

    assert len(set(names)) == len(names)


def test_every_mutant_declares_its_pinned_property() -> None:
    pinned = {
        f"{model}.{name}": violates
        for model, rows in PINNED["mutants"].items()
        for name, (violates, _) in rows.items()
    }

    assert {mutant.name: mutant.violates for mutant in KILLED} == pinned


def test_every_tier_belongs_to_a_mutant() -> None:
    listed = {*TIERS["quick"], *TIERS["slow"]}

    assert listed <= {mutant.name for mutant in KILLED}


def test_every_recorded_schedule_belongs_to_a_mutant() -> None:
    assert set(schedules()) <= {mutant.name for mutant in KILLED}


def test_a_mutant_derives_from_the_protocol_of_its_model_or_a_known_variant() -> None:
    variants = {
        mutant.original.__name__
        for mutant in KILLED
        if mutant.original is not signature(mutant.model).parameters["protocol"].default
    }

    assert variants == {
        *("CatchUpPaxos", "EmptyHeartbeats", "FollowerReadRaft", "LeaseTransferRaft"),
        *("FullLeaseRaft", "Replicated", "ChainedHotStuff", "TwoPhaseHotStuff"),
        *("AnnouncesCommit", "TransferRaft"),
    }


@pytest.mark.parametrize("mutant", each(KILLED, TIERS["slow"], quick=TIERS["quick"]))
def test_a_mutant_is_found_with_a_shortest_counterexample(mutant: KnownMutant) -> None:
    violation = counterexample(mutant.name)

    assert (violation.name, len(violation.trace)) == (mutant.violates, mutant.length)
    if (mutant.model is paxos and "liveness" not in mutant.arguments) or mutant in RAFT.mutants:
        assert replay_causal_cone(mutant.mutant_model(), violation), (
            "its causal slice violates it too"
        )


@pytest.mark.thorough
@pytest.mark.parametrize("mutant", each(KILLED))
def test_a_recorded_counterexample_replays_only_without_the_rule(mutant: KnownMutant) -> None:
    """Replay also detects the mutants whose search is too slow for CI."""
    recorded, correct = mutant_trace(mutant.name), mutant.correct_model()
    document = read(recorded)
    again = rerun_recorded(correct, document)

    assert (recorded["property"]["name"], len(recorded["steps"])) == (
        mutant.violates,
        mutant.length,
    )
    second = compare_with_recorded(correct, document, again)
    is_observed = mutant.rule in {"holds_lease", "may_campaign"}  # a property calls the rule itself
    assert is_observed or second.diverges_at is not None or second.changed or again.mismatch
    assert again.violation is None


@pytest.mark.thorough
@pytest.mark.parametrize("mutant", each(mutant for mutant in SURVIVORS if mutant.model is not pbft))
def test_a_surviving_mutant_holds_with_another_state_graph(mutant: KnownMutant) -> None:
    """Those of PBFT are searched with reduction, in pbft/test_mutants.py."""
    broken, correct = (
        explore(model, reduce=False) for model in (mutant.mutant_model(), mutant.correct_model())
    )

    assert_holds_nonvacuously(mutant, broken)
    assert broken.verdict is correct.verdict
    assert (broken.states, broken.transitions) != (correct.states, correct.transitions)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("name", "nodes"),
    [
        ("raft.KeepsVotesOfLostElection", 3),
        ("raft-membership.CommitsWithLearners", 2),  # and a spare
        ("vr.PoolsAcksOfAllRequests", 3),
        ("vr.ComparesLastLogWithOwn", 3),
        ("vr.ComparesLastLogWithOwn", 4),
    ],
)
def test_a_mutant_holds_in_a_smaller_cluster(name: str, nodes: int) -> None:
    assert no_violation(explore(mutant_named(name).mutant_model(nodes=nodes)))
