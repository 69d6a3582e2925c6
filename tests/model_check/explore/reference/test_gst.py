"""Protocols decide after GST, and their liveness mutants do not."""

from collections.abc import Callable
from dataclasses import replace
from typing import Any

import pytest

from paxiom import Bound, after_gst
from paxiom.impl.ballots import Ballot
from paxiom.impl.byzantine.pbft import Pbft
from paxiom.impl.byzantine.pbft import Replica as PbftReplica
from paxiom.impl.multi_paxos import Server as MultiPaxosServer
from paxiom.impl.multi_paxos.catch_up import CatchUpPaxos
from paxiom.impl.paxos import Paxos
from paxiom.impl.paxos import Server as PaxosServer
from paxiom.impl.protocol import Send
from paxiom.impl.vr import Normal, Replica, ViewstampedReplication
from paxiom.impl.vr import Timer as ViewTimer
from paxiom.impl.zab import Nominee, Zab
from paxiom.model_check.explore import engine
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.explore.result import Result, Verdict
from paxiom.model_check.model.environment import Delivery, Faults, Network
from paxiom.model_check.model.model import Model
from paxiom.model_check.protocols.pbft.model import pbft
from paxiom.spec.property import Kind
from support.helpers.recorded_counterexamples import known_violation
from support.models.fault_free import multi_paxos, paxos, vr, zab
from support.models.from_functions import model_of
from support.models.mutants import assert_holds, mutant_named
from support.models.transition_tables import Automata, temporal, to, verdict

Make = Callable[..., Model]


class NeverRetransmits(CatchUpPaxos):
    """A leader whose proposals are lost does not send them again."""

    def retransmissions(self, server: MultiPaxosServer) -> tuple[Send, ...]:
        """Send nothing."""
        return ()


class ReusesItsBallot(Paxos):
    """A proposer that retries in the ballot that acceptors have already promised."""

    def next_ballot(self, server: PaxosServer) -> Ballot:
        """Pick a new ballot only once."""
        return server.used or Paxos.next_ballot(self, server)


class WaitsForTheNewView(ViewstampedReplication):
    """A replica that does not start another view change when one fails."""

    def timers(self, state: Replica) -> tuple[ViewTimer, ...]:
        """Time out only in a view that has started."""
        normal = isinstance(state.status, Normal)
        return tuple(ViewstampedReplication.timers(self, state)) if normal else ()


class ProposesAPromisedEpoch(Zab):
    """A leader that proposes the highest epoch promised, which nobody promises again."""

    def next_epoch(self, nominee: Nominee) -> int:
        """Reuse the highest promised epoch."""
        return max(1, *(promised for _, promised in nominee.promises))


class TriesOnePrimary(Pbft):
    """A replica that does not start another view change when one fails."""

    def suspects(self, replica: PbftReplica) -> bool:
        """Time out only in a view that has started."""
        return replica.active and Pbft.suspects(self, replica)


AGAIN = Network(delivery=Delivery.DUPLICATING)
PAIR = {"nodes": 2, "liveness": True}
SMALL = [
    pytest.param(
        paxos,
        PAIR | {"value_count": 1, "network": AGAIN},
        ReusesItsBallot,
        id="paxos",
        marks=pytest.mark.slow,
    ),
    pytest.param(
        multi_paxos,
        PAIR | {"leaders": 1, "ballots": 1, "slots": 1},
        NeverRetransmits,
        id="multi-paxos",
    ),
    pytest.param(vr, PAIR, WaitsForTheNewView, id="vr"),
    pytest.param(zab, PAIR, ProposesAPromisedEpoch, id="zab", marks=pytest.mark.slow),
    pytest.param(
        pbft,
        PAIR | {"views": 2, "faults": Faults()},
        TriesOnePrimary,
        id="pbft",
    ),
]


@pytest.mark.thorough
@pytest.mark.parametrize(("make", "bounds", "broken"), SMALL)
def test_a_rule_without_which_nothing_is_decided(
    make: Make, bounds: dict[str, Any], broken: type
) -> None:
    result = engine.explore(make(protocol=broken, **bounds))

    assert result.verdict is Verdict.VIOLATED
    assert result.violation is not None
    trace = result.violation.trace
    assert trace.gst is not None
    assert result.violation.name == "termination"


@pytest.mark.thorough
def test_raft_needs_its_way_to_commit_old_entries() -> None:
    """The mutant is found, but not with one term fewer, and not in the correct protocol."""
    mutant = mutant_named("raft.StopsAtOldTerms")

    assert known_violation(mutant.name).trace.gst is not None
    assert_holds(mutant.mutant_model(terms=1))
    assert_holds(mutant.correct_model())


def _summary(found: Result) -> tuple[object, ...]:
    return found.verdict, found.states_after_gst, found.liveness


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("make", "bounds"),
    [pytest.param(*each.values[:2], marks=each.marks, id=each.id) for each in SMALL],
)
def test_both_explorers_continue_from_the_same_states_at_gst(
    make: Make, bounds: dict[str, Any]
) -> None:
    """Symmetry is off, because it would omit some of these states."""
    model = replace(make(**bounds), symmetry=())
    result = engine.explore(model)

    assert result.verdict is Verdict.HOLDS
    assert _summary(result) == _summary(reference.explore(model, Options(reduce=True)))


@pytest.mark.parametrize("gst", [None, 0], ids=["before GST", "after GST"])
def test_an_undecided_trace_without_steps_is_kept(gst: int | None) -> None:
    """A bound prunes the only step, so the goal is in doubt in the very first state."""
    bounds = (Bound("busy", lambda state: state == "busy"),)
    protocol = Automata((to("busy"),), {"busy": to("further")})
    in_doubt = temporal(Kind.STAYS_REACHABLE)
    if gst is None:
        is_busy = temporal(Kind.EVENTUALLY, lambda state: state == "busy")
        model = after_gst(model_of(protocol, in_doubt, bounds=bounds), is_busy)
    else:
        model = after_gst(model_of(protocol, bounds=bounds), in_doubt)
    assert model.after_gst
    result = reference.explore(
        replace(model, after_gst=replace(model.after_gst, bounds=bounds)), Options(reduce=False)
    )

    assert result.is_undecided
    assert result.liveness
    assert result.liveness.exit is not None
    assert (result.liveness.exit.steps, result.liveness.exit.gst) == ((), gst)


def test_a_property_that_is_undecided_in_one_phase_leaves_the_whole_undecided() -> None:
    """The other phase has a temporal property that holds, or has none."""
    bounds = (Bound("busy", lambda state: state == "busy"),)
    protocol = Automata((to("busy"),), {"busy": to("further")})
    in_doubt = temporal(Kind.STAYS_REACHABLE)
    is_busy = temporal(Kind.EVENTUALLY, lambda state: state == "busy")
    before = after_gst(model_of(protocol, in_doubt, bounds=bounds))
    after = after_gst(model_of(protocol, is_busy, bounds=bounds), in_doubt, bounds=bounds)

    assert verdict(before) == "undecided"
    assert verdict(after) == "undecided"
