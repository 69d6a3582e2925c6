"""The ports of tlaplus/Examples. everystate 0.4.18 gives each count for the original spec."""

from dataclasses import replace

import pytest
from ports import disruptor, multi_paxos_smr, paxos_commit

from paxiom import Verdict, check

pytestmark = pytest.mark.thorough


@pytest.mark.parametrize(
    ("port", "bounds", "states"),
    [
        (disruptor, {"readers": 2, "size": 2, "events": 3}, 369),
        (multi_paxos_smr, {"replicas": 2}, 582),
        (paxos_commit, {"managers": 2, "acceptors": 1}, 1_425),
        (paxos_commit, {"managers": 1, "acceptors": 3}, 1_461),
    ],
)
def test_a_port_has_the_states_of_its_original(port, bounds, states):
    report = check(port.model(**bounds))

    assert report.verdict is Verdict.HOLDS
    assert f" {states:,} distinct states" in str(report)


class OvertakesReaders(disruptor.Disruptor):
    """A writer claims a slot that a reader has not finished with."""

    def is_free(self, ring, sequence):
        return super().is_free(ring, sequence - 1)


class NeedsNoMajority(multi_paxos_smr.MultiPaxos):
    """A leader is a quorum by itself, so its read misses the write of another leader."""

    def is_quorum(self, count):
        return count > 0


class AlwaysProposesAbort(paxos_commit.PaxosCommit):
    """A later ballot ignores the vote that an earlier one has chosen."""

    def vote_to_propose(self, _promises):
        return "aborted"


@pytest.mark.parametrize(
    ("mutant", "model", "violated"),
    [
        (OvertakesReaders, disruptor.model(writers=1, readers=1, size=1), "no data races"),
        (NeedsNoMajority, multi_paxos_smr.model(replicas=2), "linearizability"),
        (AlwaysProposesAbort, paxos_commit.model(acceptors=1), "consistency"),
    ],
)
def test_a_broken_rule_violates_the_invariant(mutant, model, violated):
    report = check(replace(model, protocol=mutant(**vars(model.protocol))))

    assert report.verdict is Verdict.VIOLATED
    assert f": {violated}, after" in str(report)
