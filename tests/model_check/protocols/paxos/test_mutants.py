"""The mutants of Paxos."""

from collections.abc import Hashable
from dataclasses import replace

import pytest

from paxiom.impl.paxos import Acceptor, Paxos, Server
from paxiom.impl.protocol import Step
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.model.environment import Faults
from paxiom.model_check.protocols.paxos.mutants import DUPLICATING
from support.models.fault_free import paxos
from support.models.mutants import killed
from support.oracles.compare_explorers import no_violation


def test_each_mutant_names_the_rule_and_what_goes_wrong() -> None:
    """Each has one rule or one wrong argument, and a one-sentence title."""
    rules = {mutant.protocol.__name__: mutant.rule for mutant in killed("paxos")}

    assert rules["VotesDespitePromise"] == "may_vote"
    assert rules["DisjointQuorums"] == "phase1"
    assert len(rules) == len(killed("paxos")) == 22
    assert all(
        mutant.title.endswith(".") and mutant.title[0].isupper() for mutant in killed("paxos")
    )


@pytest.mark.thorough
def test_a_node_without_a_disk_that_proposed_again_would_break_agreement() -> None:
    """It would reuse a ballot: found with a second request after the disk is lost."""

    class ProposesWithoutDisk(Paxos):
        def request(self, state: Server, command: Hashable) -> Step[Server] | None:
            remembered = replace(state, acceptor=state.acceptor or Acceptor())
            step = super().request(remembered, command)
            return step and replace(step, state=replace(step.state, acceptor=state.acceptor))

    broken, correct = (
        paxos(
            protocol=protocol,
            ballots=1,
            requests=2,
            learners=2,
            network=DUPLICATING,
            faults=Faults(disk_losses=1),
        )
        for protocol in (ProposesWithoutDisk, Paxos)
    )

    assert explore(broken).verdict is Verdict.VIOLATED
    assert no_violation(explore(correct))
