"""A refinement mapping rejects a node that forgets, and accepts every run of a correct one."""

import re
from collections.abc import Hashable
from dataclasses import replace

import pytest

from paxiom import Faults, Model, Network, NodeId, Persist, Step, Verdict, protocols, simulate
from paxiom.impl import multi_paxos, paxos, vr, zab
from paxiom.impl.byzantine import pbft
from paxiom.impl.names import Value
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.protocols.pbft.mutants import ForgetsEarlierViews
from paxiom.model_check.targets.lookup import find
from support.helpers.trace_json import explanation_of

pytestmark = pytest.mark.thorough

NO_FAULTS = Faults()
CRASH = Faults(crashes=1)


def rejection(model: Model) -> str:
    """Return why the spec rejects the last step of a shortest counterexample."""
    violation = explore(model, Options(shortest=True)).violation
    assert violation is not None
    assert violation.name.startswith("refines ")
    return explanation_of(model, violation)


def changed_relations(model: Model) -> set[str]:
    """Return the relations that the rejected step changes. No action may have its result."""
    explanation, _, _ = rejection(model).partition(" The nearest is ")
    assert explanation.startswith("No action of ")
    return set(re.findall(r"(\w+)\(", explanation))


# --- Paxos and Multi-Paxos ------------------------------------------------------------------------


class ErasesAcceptor(paxos.Paxos):
    """A node that has decided erases its promise and its vote from its disk."""

    def erased(self, acceptor: paxos.Acceptor) -> paxos.Acceptor:
        return paxos.Acceptor()

    def stable(self, server: paxos.Server) -> paxos.Stable:
        record = super().stable(server)
        return replace(record, acceptor=self.erased(record.acceptor)) if server.decided else record


class ErasesVote(ErasesAcceptor):
    """It keeps its promise."""

    def erased(self, acceptor: paxos.Acceptor) -> paxos.Acceptor:
        return replace(acceptor, accepted=None)


class ErasesPromise(ErasesAcceptor):
    """It keeps its vote, from which a restart does not restore the promise."""

    def erased(self, acceptor: paxos.Acceptor) -> paxos.Acceptor:
        return replace(acceptor, promised=None)


class OverwritesValue(ErasesAcceptor):
    """It keeps the ballot of its vote, but with a fixed value."""

    def erased(self, acceptor: paxos.Acceptor) -> paxos.Acceptor:
        assert acceptor.accepted
        return replace(acceptor, accepted=replace(acceptor.accepted, value=Value("a")))


@pytest.mark.parametrize(
    ("protocol", "lost"),
    [
        (ErasesAcceptor, {"promised", "vote"}),
        (ErasesVote, {"vote"}),
        (ErasesPromise, {"promised"}),
        (OverwritesValue, {"vote"}),
    ],
)
def test_paxos_fails_at_the_write(protocol: type[paxos.Paxos], lost: set[str]) -> None:
    """With one ballot and no crash, nothing ever reads the record."""
    model = protocols.paxos(
        protocol=protocol, nodes=2, ballots=1, faults=NO_FAULTS, refinement=True, network=Network()
    )

    assert changed_relations(replace(model, symmetry=())) == {"decision", *lost}


class StoresLastSlot(multi_paxos.MultiPaxos):
    """An acceptor's record has room for only one vote."""

    def persist(self, before: multi_paxos.Stable, after: multi_paxos.Stable) -> tuple[Persist, ...]:
        votes = sorted(after.acceptor.votes, key=lambda vote: vote.slot)
        acceptor = replace(after.acceptor, votes=frozenset(votes[-1:]))
        return (Persist(replace(after, acceptor=acceptor)),) if after != before else ()


def test_a_vote_covers_no_vote_in_another_slot() -> None:
    model = protocols.multi_paxos(
        protocol=StoresLastSlot, nodes=2, ballots=1, slots=2, requests=2, refinement=True
    )

    assert changed_relations(model) == {"vote"}


# --- Viewstamped Replication ----------------------------------------------------------------------


class RestartsInFirstView(vr.ViewstampedReplication):
    """A replica ignores the view on its disk."""

    def recover(self, node: NodeId, record: Hashable) -> Step[vr.Replica]:
        assert isinstance(record, vr.Stable)
        return super().recover(node, replace(record, view=0))


class LeavesWithoutLog(vr.ViewstampedReplication):
    """A replica drops its uncommitted requests when it leaves a view."""

    def change_view(self, replica: vr.Replica, view: int) -> Step[vr.Replica]:
        return super().change_view(replace(replica, log=replica.log[: replica.commit]), view)


class HeartbeatErasesLog(vr.ViewstampedReplication):
    """A primary drops its uncommitted requests when it sends a heartbeat."""

    def fire(self, state: vr.Replica, timer: Hashable) -> Step[vr.Replica]:
        if timer is vr.Timer.COMMIT:
            state = replace(state, log=state.log[: state.commit])
        return super().fire(state, timer)


@pytest.mark.parametrize(
    ("protocol", "changed"),
    [
        (RestartsInFirstView, {"seen", "left"}),
        (LeavesWithoutLog, {"seen", "left", "acked"}),
        (HeartbeatErasesLog, {"acked"}),
    ],
)
def test_vr_fails_at_the_step_that_forgets(
    protocol: type[vr.ViewstampedReplication], changed: set[str]
) -> None:
    assert changed_relations(protocols.vr(protocol=protocol, nodes=2, refinement=True)) == changed


# --- Zab ------------------------------------------------------------------------------------------


class RestartErasesPromise(zab.Zab):
    """A node that restarts rewrites its record without its last promise."""

    def erased(self, record: zab.Stable) -> zab.Stable:
        return replace(record, promised=record.current)

    def recover(self, node: NodeId, record: Hashable) -> Step[zab.Server]:
        assert isinstance(record, zab.Stable)
        return Step(zab.Server(node, record), (Persist(self.erased(record)),))


class RestartErasesEpoch(RestartErasesPromise):
    """It erases the epoch whose history it has adopted instead."""

    def erased(self, record: zab.Stable) -> zab.Stable:
        return replace(record, current=0)


class RestartErasesHistory(RestartErasesPromise):
    """It erases its history instead."""

    def erased(self, record: zab.Stable) -> zab.Stable:
        return replace(record, history=())


@pytest.mark.parametrize(
    ("protocol", "lost"),
    [
        (RestartErasesPromise, {"seen", "left"}),
        (RestartErasesEpoch, {"normal"}),
        (RestartErasesHistory, {"acked"}),
    ],
)
def test_zab_fails_at_the_write(protocol: type[zab.Zab], lost: set[str]) -> None:
    model = protocols.zab(
        protocol=protocol, nodes=2, leaders=1, epochs=1, faults=CRASH, refinement=True
    )

    assert changed_relations(model) == lost


# --- PBFT -----------------------------------------------------------------------------------------


class LeavesWithoutCertificates(pbft.Pbft):
    """A replica drops its prepared certificates when it leaves a view."""

    def leave_view(self, replica: pbft.Replica, view: int) -> Step[pbft.Replica]:
        return super().leave_view(replace(replica, prepared=frozenset()), view)


class StaysInView(pbft.Pbft):
    """A replica sends VIEW-CHANGE, and forgets that it has done so."""

    def leave_view(self, replica: pbft.Replica, view: int) -> Step[pbft.Replica]:
        return Step(replica, super().leave_view(replica, view).effects)


class DropsProposal(pbft.Pbft):
    """A replica accepts a proposal, and forgets that it has done so."""

    def accept(self, replica: pbft.Replica, entry: pbft.Entry) -> Step[pbft.Replica]:
        return Step(replica, super().accept(replica, entry).effects)


@pytest.mark.parametrize("protocol", [LeavesWithoutCertificates, ForgetsEarlierViews])
def test_pbft_fails_at_the_report_that_lacks_a_certificate(protocol: type[pbft.Pbft]) -> None:
    """With one request, no later view can prepare a conflicting one."""
    model = protocols.pbft(
        protocol=protocol, views=3, nodes=2, requests=1, faults=NO_FAULTS, refinement=True
    )

    assert changed_relations(model) == {"left", "commit"}


@pytest.mark.parametrize(("protocol", "guard"), [(StaysInView, "left"), (DropsProposal, "prepare")])
def test_pbft_fails_at_the_first_vote_that_contradicts_the_past(
    protocol: type[pbft.Pbft], guard: str
) -> None:
    explanation = rejection(protocols.pbft(protocol=protocol, views=1, refinement=True))

    assert explanation.startswith("send_prepare(")
    assert f"\N{NOT SIGN}{guard}(" in explanation


# --- the correct protocols ------------------------------------------------------------------------


@pytest.mark.parametrize("walks", [40, pytest.param(500, marks=pytest.mark.slow)])
@pytest.mark.parametrize(
    "command",
    [
        pytest.param(
            "paxos --nodes 5 --ballots 5 --crashes 4 --disk-losses 1 --network duplicating",
            marks=pytest.mark.slow,
        ),
        "multi-paxos --ballots 4 --slots 3 --window 2 --requests 3 --crashes 4 --disk-losses 1",
        "vr --views 4 --clients 2 --operations 2 --requests 2 --crashes 4",
        "zab --epochs 3 --elections 2 --requests 2 --crashes 3",
        "pbft --views 3 --slots 2 --interval 1 --byzantine 0",
    ],
)
def test_random_runs_at_large_bounds_refine_the_spec(command: str, walks: int) -> None:
    name, *options = command.split()
    model = find(name).model("--refinement", *options)

    report = simulate(model, walks=walks, depth=200, workers=1)

    assert report.verdict is Verdict.PASSED, report.text()
