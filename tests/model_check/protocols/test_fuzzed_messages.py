"""Every Byzantine protocol withstands the message fuzzer, which finds the bugs that they had."""

import os
import pkgutil
import sys
from collections.abc import Iterator
from importlib import import_module
from itertools import islice
from pathlib import Path

import pytest

from paxiom import ByzantineProtocol
from paxiom.impl import byzantine
from paxiom.impl.byzantine.hotstuff import HotStuff, Phase
from paxiom.impl.byzantine.pbft import Pbft
from paxiom.model_check.protocols.generals.mutants import TrustsCommander
from paxiom.model_check.protocols.hotstuff.mutants import AcceptsOrphans, NeverLocks, ProposesEarly
from paxiom.model_check.protocols.pbft.mutants import AcceptsOldReports
from paxiom.model_check.protocols.zyzzyva.mutants import SmallCertificates
from paxiom.model_check.semantics.evaluation import satisfied
from paxiom.spec.property import Kind
from support.helpers.command import spawn
from support.helpers.sample_sizes import case
from support.oracles.fuzzer.targets import TARGETS, BelievesAnyone

pytestmark = pytest.mark.thorough


class CountsVotesOfAnyPhase(HotStuff):
    """A leader takes a vote for the phase NEW_VIEW as the report of a certified block."""

    def is_voting_phase(self, phase: Phase) -> bool:
        return True


@pytest.mark.parametrize(
    "name", [case(name, is_slow=name.startswith(("pbft-", "hotstuff-"))) for name in TARGETS]
)
def test_no_message_breaks_the_protocol(name: str) -> None:
    """The walks are deep enough to reach every ``reachable`` property."""
    unreached = {x.name for x in TARGETS[name].models()[0].properties if x.kind is Kind.REACHABLE}
    for walk in TARGETS[name].walks():
        walk.run()
        wanted = [prop for prop in walk.model.properties if prop.name in unreached]
        unreached -= {prop.name for prop in wanted if satisfied(walk.model, walk.state, prop)}

    assert not unreached


def failures(name: str, protocol: type) -> Iterator[str]:
    for walk in TARGETS[name].walks(protocol=protocol):
        try:
            walk.run()
        except AssertionError as error:
            yield str(error)


@pytest.mark.parametrize(
    ("name", "protocol", "symptom"),
    [
        ("pbft-new-views", AcceptsOldReports, "refines Pbft is violated"),
        ("hotstuff-votes", CountsVotesOfAnyPhase, "forges Proposal"),
        ("hotstuff-refinement", NeverLocks, "refines HotStuff is violated"),
        ("chained", AcceptsOrphans, "forges"),
        ("chained", ProposesEarly, "votes are used is violated"),
        ("zyzzyva", SmallCertificates, "forges ViewChange"),
        ("generals", TrustsCommander, "agreement is violated"),
        ("broadcast", BelievesAnyone, "validity is violated"),
    ],
)
def test_three_seeds_find_a_known_bug(name: str, protocol: type, symptom: str) -> None:
    found = (failure for failure in failures(name, protocol) if symptom in failure)

    assert len([*islice(found, 3)]) == 3


def test_every_built_in_byzantine_protocol_is_fuzzed() -> None:
    """A base class without an adversary cannot be checked by itself."""
    modules = pkgutil.walk_packages(byzantine.__path__, f"{byzantine.__name__}.")
    built_in = {
        kind
        for module in modules
        for kind in vars(import_module(module.name)).values()
        if isinstance(kind, type)
        and issubclass(kind, ByzantineProtocol)
        and kind.byzantine_messages is not ByzantineProtocol.byzantine_messages
    }
    fuzzed = {type(target.models()[0].protocol) for target in TARGETS.values()}

    assert {Pbft, HotStuff} <= built_in <= fuzzed


FIRST_WALKS = """
from support.oracles.fuzzer.targets import TARGETS

for target in TARGETS.values():
    walk = next(target.walks())
    walk.run()
    print(walk)
"""


@pytest.mark.slow
def test_a_seed_gives_the_same_walk_under_any_hash_seed(tmp_path: Path) -> None:
    path, python = os.pathsep.join(sys.path), (sys.executable, "-c")
    first, second = (
        spawn(FIRST_WALKS, cwd=tmp_path, command=python, PYTHONPATH=path, PYTHONHASHSEED=seed)
        for seed in "12"
    )

    assert first.code == 0, first.err
    assert "NewView" in first.out
    assert first.out == second.out
