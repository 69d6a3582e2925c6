"""Raft's reads refine their spec, and each mutant violates the guard for its removed rule."""

from dataclasses import replace
from typing import Any

import pytest

from paxiom import Apply, Faults, Model, ModelError, Reply, Step
from paxiom.impl.raft import Server
from paxiom.impl.raft.full import FullRaft
from paxiom.impl.raft.membership import Membership
from paxiom.impl.raft.reads import PendingRead
from paxiom.impl.requests import Client, Request
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.walks.simulate import simulate
from paxiom.model_check.protocols.parameters import CAPACITY_ONE
from paxiom.model_check.protocols.raft.extensions.full import raft_full
from paxiom.model_check.protocols.raft.extensions.membership_refinement import refinement
from paxiom.model_check.protocols.raft.extensions.reads import raft_reads
from paxiom.model_check.protocols.raft.extensions.reads_refinement import ReadMapping
from paxiom.model_check.protocols.raft.mutants import reads as mutants
from paxiom.model_check.refinement.facts import WATCHED
from paxiom.model_check.refinement.refinement import refined
from support.helpers.trace_json import explanation_of
from support.oracles.compare_explorers import no_violation

CRASH = Faults(crashes=1)


def refining(protocol: type[Any], terms: int = 1, **bounds: Any) -> Model:
    """Return the refinement of two servers that have no extension but reads."""
    model = raft_reads(
        protocol=protocol, nodes=2, terms=terms, max_log=1, network=CAPACITY_ONE, **bounds
    )
    service: Any = model.protocol
    requests: Any = model.commands
    members = Membership(nodes=model.nodes, quorum=service.log.quorum)
    mapping = ReadMapping(members, terms + 1, 2, requests)
    return refined(model, mapping, refinement(members, (), terms + 1, 2, mapping.readers))


# By mutant: its bounds, the closest action of the spec, and text from the guard that fails.
BREAKS: dict[type[Any], tuple[dict[str, Any], str, str]] = {
    mutants.SkipsLeadershipCheck: ({}, "approve", "confirmed("),
    mutants.CountsOldConfirmations: ({"requests": 2}, "approve", "confirmed("),
    mutants.ReadsBeforeFirstCommit: ({"terms": 2, "noop": False}, "serve", "applied("),
    mutants.ReadsBeforeApplying: ({}, "serve", "applied("),
    mutants.SharesReadIndex: ({"requests": 2}, "serve", "approved("),
    mutants.MatchesReadsByNumber: ({"requests": 2, "faults": CRASH}, "serve", "approved("),
}
SLOW = {mutants.MatchesReadsByNumber, mutants.SharesReadIndex}


@pytest.mark.thorough
@pytest.mark.parametrize(
    "mutant", [pytest.param(each, marks=[pytest.mark.slow] * (each in SLOW)) for each in BREAKS]
)
def test_a_mutant_violates_a_guard_of_the_spec(mutant: type[Any]) -> None:
    bounds, action, because = BREAKS[mutant]
    model = refining(mutant, **bounds)
    violation = explore(model, Options(shortest=True)).violation

    assert violation is not None
    assert violation.name == "refines RaftReads"
    found = explanation_of(model, violation)
    assert found.startswith(f"{action}(")
    assert because in found


@pytest.mark.slow
@pytest.mark.parametrize("mutant", BREAKS)
def test_the_original_refines_the_spec_at_the_bounds_of_a_mutant(mutant: type[Any]) -> None:
    bounds, _, _ = BREAKS[mutant]

    assert no_violation(explore(refining(mutant.__bases__[0], **bounds)))


@pytest.mark.thorough
@pytest.mark.parametrize(("client", "violated"), [("c2", "refines RaftReads"), ("c3", WATCHED)])
def test_a_reply_to_a_read_that_nobody_began_is_a_violation(client: str, violated: str) -> None:
    class AnswersAnotherClient(FullRaft):
        def serve_read(self, server: Server, read: PendingRead) -> Reply:
            assert isinstance(read.command, Request)
            return Reply(replace(read.command, client=Client(client)))

    model = raft_full(protocol=AnswersAnotherClient, nodes=1, readers=2, refinement=True)
    violation = explore(model).violation

    assert violation is not None
    assert violation.name == violated


@pytest.mark.slow
def test_a_reply_must_follow_the_apply_of_the_same_step() -> None:
    class RepliesFirst(FullRaft):
        def finish_step(self, before: Server, step: Step[Server]) -> Step[Server]:
            step = super().finish_step(before, step)
            return Step(step.state, sorted(step.effects, key=lambda each: isinstance(each, Apply)))

    model = raft_full(protocol=RepliesFirst, nodes=1, requests=2, readers=1, refinement=True)
    violation = explore(model).violation

    assert violation is not None
    assert violation.name == WATCHED


def test_reads_under_leases_are_refused() -> None:
    with pytest.raises(ModelError, match="no spec covers reads under leases"):
        raft_full(readers=1, leases=True, refinement=True)


@pytest.mark.slow
@pytest.mark.parametrize("walks", [20, 500])
def test_random_runs_refine_the_spec(walks: int) -> None:
    """Three servers, of which one may crash, replace one of them by joint consensus."""
    model = raft_full(
        nodes=3,
        remove=1,
        terms=3,
        max_log=5,
        requests=4,
        writers=1,
        readers=3,
        faults=CRASH,
        refinement=True,
    )
    found = simulate(model, walks=walks, depth=200)

    assert found.violation is None
    assert "some served" in found.examples
