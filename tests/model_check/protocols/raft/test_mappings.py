"""Both mappings of Raft's log know who leads, and notice what a write forgets."""

from dataclasses import replace
from typing import Any

import pytest

from paxiom import Apply, Faults, Model, NodeId, Persist, Step
from paxiom.impl.raft import Entry, Server, Stable
from paxiom.impl.raft.core import with_log
from paxiom.impl.raft.membership import Membership
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.parameters.functions import model_function
from paxiom.model_check.protocols.raft.extensions.membership import raft_membership
from paxiom.model_check.protocols.raft.model import RaftModel
from paxiom.model_check.protocols.raft.mutants.membership import AlwaysSendsBeforeWriting
from support.helpers.trace_json import explanation_of
from support.oracles.compare_explorers import no_violation


class AnyRaftModel(RaftModel):
    """The model raft. As a model of the user, it also takes a subclass of Membership."""


FUNCTIONS = model_function(AnyRaftModel), raft_membership
pytestmark = [pytest.mark.thorough, pytest.mark.parametrize("function", FUNCTIONS)]


def refining(function: Any, protocol: type[Membership], crashes: int = 0) -> Model:
    faults = Faults(crashes=crashes)
    model: Model = function(
        protocol=protocol, nodes=2, terms=1, max_log=1, requests=0, faults=faults, refinement=True
    )
    return model


def test_a_winner_may_send_its_noop_and_crash_before_it_writes(function: Any) -> None:
    """With two voters and no requests, the mutant does only this, which is safe."""
    assert no_violation(explore(refining(function, AlwaysSendsBeforeWriting, crashes=1)))


class EntriesEraseVote(Membership):
    """Once a server has an entry, its next step erases its vote from the disk."""

    def persist(self, before: Stable, after: Stable) -> tuple[Persist, ...]:
        erased = (Persist(replace(after, vote=None)),) if before.log else ()
        return (*super().persist(before, after), *erased)


class EntriesEraseTerm(Membership):
    """Once a server has an entry, its next step erases its term from the disk."""

    def persist(self, before: Stable, after: Stable) -> tuple[Persist, ...]:
        erased = (Persist(Stable(log=after.log)),) if before.log else ()
        return (*super().persist(before, after), *erased)


@pytest.mark.parametrize(
    ("protocol", "fact"), [(EntriesEraseVote, "vote("), (EntriesEraseTerm, "seen(")]
)
def test_a_forgetful_write_fails_without_a_crash(
    function: Any, protocol: type[Membership], fact: str
) -> None:
    model = refining(function, protocol)
    violation = explore(model, Options(shortest=True)).violation

    assert violation is not None
    assert fact in explanation_of(model, violation)


class VoterAppends(Membership):
    """A server that is asked for its vote invents an entry, and stores it."""

    def on_request_vote(self, server: Server, source: NodeId, request: Any) -> Step[Server]:
        return Step(with_log(server, (Entry(server.term),)))


class VoterApplies(Membership):
    """A server that is asked for its vote invents an entry, and applies it."""

    def on_request_vote(self, server: Server, source: NodeId, request: Any) -> Step[Server]:
        return Step(server, (Apply(1, Entry(server.term), server.term),))


@pytest.mark.parametrize("protocol", [VoterAppends, VoterApplies])
def test_an_entry_of_a_term_without_a_leader_is_a_violation(
    function: Any, protocol: type[Membership]
) -> None:
    violation = explore(refining(function, protocol), Options(shortest=True)).violation

    assert violation is not None
    assert violation.name.startswith("refines Raft")
