"""Unsupported combinations of Raft's extensions are rejected; three are shown to be unsafe."""

from dataclasses import dataclass, replace
from importlib import import_module
from itertools import permutations
from pkgutil import iter_modules
from typing import Any, ClassVar

import pytest

from paxiom.impl import raft
from paxiom.impl.names import node_ids
from paxiom.impl.protocol import Send
from paxiom.impl.quorum import majority
from paxiom.impl.raft import Leader, Raft, Server, Timer, core
from paxiom.impl.raft.full import FullRaft
from paxiom.impl.raft.lease import LeaseRaft, LeaseServer
from paxiom.impl.raft.membership import MemberServer, Membership
from paxiom.impl.raft.reads import Confirm
from paxiom.impl.raft.transfer import TransferLeadership, TransferRaft, TransferServer
from paxiom.impl.raft.witness import WitnessedRaft
from paxiom.impl.requests import ConfChange
from paxiom.model_check.explore.engine import explore
from paxiom.model_check.model.environment import Network
from paxiom.model_check.protocols.raft.extensions.witness import raft_witness
from support.cluster.scripted_cluster import Cluster

MODULES = [import_module(f"{raft.__name__}.{each.name}") for each in iter_modules(raft.__path__)]
N1, N2, N3 = NODES = node_ids(3)


EXTENSIONS = sorted(
    {
        each
        for module in MODULES
        for each in vars(module).values()
        if isinstance(each, type) and issubclass(each, Raft)
    },
    key=lambda each: each.__name__,
)


def test_unrelated_extensions_are_rejected_when_the_class_is_defined() -> None:
    pairs = [
        (one, other)
        for one, other in permutations(EXTENSIONS, 2)
        if not (issubclass(one, other) or issubclass(other, one))
    ]
    assert (LeaseRaft, Membership) in pairs
    for one, other in pairs:
        with pytest.raises(TypeError, match=f"combining {one.__name__} and {other.__name__}|MRO"):
            type("Both", (one, other), {})


@pytest.mark.parametrize(
    ("one", "other"), [(LeaseRaft, Membership), (Membership, LeaseRaft), (TransferRaft, LeaseRaft)]
)
def test_a_rejected_class_does_not_relate_its_bases(one, other) -> None:
    first, second = type("First", (one,), {}), type("Second", (other,), {})
    with pytest.raises(TypeError) as _keeps_the_class_alive:
        type("Both", (first, second), {})
    variant = type("Variant", (first,), {})

    assert not issubclass(variant, second)
    assert issubclass(variant, first)


def test_a_mutant_of_an_extension_combines_with_a_class_that_includes_it() -> None:
    mutant = type("Mutant", (Membership,), {})
    assert issubclass(type("Deployed", (mutant, FullRaft), {}), FullRaft)


def test_a_state_class_that_lacks_an_extension_is_rejected() -> None:
    with pytest.raises(TypeError, match=r"Bare\.state must be a subclass of MemberServer"):
        type("Bare", (Membership,), {"state": Server})


@pytest.fixture
def allowed(monkeypatch: pytest.MonkeyPatch) -> None:
    """Allow any combination."""
    monkeypatch.setattr(core, "check_extensions", lambda _: None)


@pytest.mark.usefixtures("allowed")
def test_a_lease_may_outlast_the_members_that_have_granted_it() -> None:
    """Leader 1 removes itself and 2: 3 is elected alone, while 1 still serves reads."""

    @dataclass(frozen=True)
    class Both(LeaseServer, MemberServer):
        pass

    @dataclass(frozen=True, kw_only=True)
    class Unfit(LeaseRaft, Membership):
        state: ClassVar[type[Server]] = Both

    protocol = Unfit(nodes=NODES, quorum=majority(NODES), lease_ticks=3, margin=2)
    cluster = Cluster(protocol)
    cluster.fire(N1, Timer.ELECTION)
    cluster.is_lost = lambda send: send.to == N3 and isinstance(send.message, Confirm)
    cluster.take(N1, protocol.read(cluster.nodes[N1], "a read"))

    def is_lost(send: Send) -> bool:
        """Drop the responses of 3 once it knows that it is the only member."""
        return send.to != N3 and protocol.quorum_of(cluster.nodes[N3]).is_quorum({N3})

    cluster.is_lost = is_lost
    cluster.request(N1, ConfChange(remove=frozenset({N1, N2})))
    cluster.fire(N3, Timer.ELECTION)

    leaders = [each for each in cluster.nodes.values() if isinstance(each.role, Leader)]
    assert [each.id for each in leaders] == [N1, N3]
    assert protocol.holds_lease(leaders[0])


@pytest.mark.usefixtures("allowed")
def test_a_witness_may_lead_if_members_change() -> None:
    @dataclass(frozen=True, kw_only=True)
    class Unfit(Membership, WitnessedRaft):
        pass

    protocol = Unfit(nodes=NODES, quorum=majority(NODES), witnesses=(N3,))

    assert Timer.ELECTION in protocol.timers(Cluster(protocol).nodes[N3])


@pytest.mark.slow
@pytest.mark.usefixtures("allowed")
def test_a_witness_that_takes_over_sends_entries_without_commands() -> None:
    @dataclass(frozen=True, kw_only=True)
    class Unfit(WitnessedRaft, TransferRaft):
        state: ClassVar[type[Server]] = TransferServer

    one_at_a_time = Network(lossy=True, capacity=1)
    made: Any = raft_witness(protocol=Unfit, requests=2, noop=False, network=one_at_a_time)
    asked = replace(made.workloads[0], commands=(*made.commands, TransferLeadership()))
    violation = explore(replace(made, requests=asked)).violation

    assert violation
    assert violation.name == "log matching"
