"""Each protocol holds in every state of a small model, and the specs are proved for any size.

The reference explorer needs no compiled kernel. tests/model_check/protocols/ has larger bounds, and
every mutant.
"""

from collections.abc import Callable
from functools import partial

import pytest

from paxiom import Faults, Model, Verdict, check, prove
from paxiom.model_check.protocols.multi_paxos.mutants import ProposesOnlyNoops
from paxiom.model_check.protocols.paxos.mutants import (
    AdoptsEmptyVote,
    DecidesInEveryBallot,
    IgnoresReportedVotes,
)
from paxiom.model_check.protocols.raft.mutants.elections import RespondsBeforePersisting
from paxiom.model_check.protocols.raft.mutants.logs import ResumesWithoutTail
from paxiom.model_check.protocols.vr.mutants import AcceptsRequestTwice
from paxiom.model_check.protocols.zab.mutants import DeliversUncommitted
from paxiom.protocols import ben_or, hotstuff, multi_paxos, paxos, pbft, raft, vr, zab, zyzzyva

SMALL: dict[str, Callable[..., Model]] = {
    "paxos": partial(paxos, nodes=2, ballots=2, learners=2, faults=Faults()),
    "multi-paxos": partial(multi_paxos, nodes=2, faults=Faults()),
    "raft": partial(raft, nodes=2, terms=1, max_log=1, faults=Faults(crashes=1)),
    # Here a no-op and a command can meet at one index, which gives log matching something to check.
    "raft with a no-op": partial(raft, nodes=2, terms=1, noop=True, faults=Faults(crashes=1)),
    "vr": partial(vr, nodes=2, faults=Faults()),
    "zab": partial(zab, nodes=2, faults=Faults()),
    "pbft": partial(pbft, views=1, requests=1, faults=Faults()),
    "hotstuff": partial(hotstuff, views=1, faults=Faults()),
    "zyzzyva": partial(zyzzyva, nodes=2, faults=Faults()),
    "ben-or": partial(ben_or, nodes=3, rounds=1),
}


@pytest.mark.parametrize("name", SMALL)
def test_a_protocol_holds_in_every_state(name: str) -> None:
    report = check(SMALL[name](), reference=True)

    assert report.verdict is Verdict.HOLDS
    assert not report.warnings  # for example, that nothing was ever decided


@pytest.mark.parametrize(
    ("name", "mutant", "violated"),
    [
        ("paxos", IgnoresReportedVotes, "agreement"),
        ("paxos", AdoptsEmptyVote, "validity"),
        ("paxos", DecidesInEveryBallot, "integrity"),
        ("raft with a no-op", ResumesWithoutTail, "log matching"),
        ("multi-paxos", ProposesOnlyNoops, "leader has applied commands"),
        ("raft", RespondsBeforePersisting, "durability"),
        ("vr", AcceptsRequestTwice, "executed once"),
        ("zab", DeliversUncommitted, "durability"),
    ],
)
def test_the_same_bounds_expose_a_mutant(name: str, mutant: type, violated: str) -> None:
    assert check(SMALL[name](protocol=mutant), reference=True).violated == violated


@pytest.mark.parametrize("spec", ["paxos", "quorum"])
def test_a_spec_is_proved(spec: str) -> None:
    assert prove(spec).verdict is Verdict.PROVED
