"""Unless the user gives an option, no built-in suite leaves out a row with a caveat."""

from collections.abc import Iterable
from functools import partial

import pytest

from paxiom import UserError, check
from paxiom.impl.multi_paxos import MultiPaxos
from paxiom.impl.raft.full import FullLeaseRaft, FullRaft
from paxiom.model_check.parameters.rows import SuiteRow, suite_of
from paxiom.model_check.parameters.space import Space
from paxiom.model_check.protocols import MODELS
from paxiom.model_check.suites.account import LeftOut
from paxiom.model_check.suites.instances import DeclaredRows
from paxiom.model_check.targets.lookup import find
from paxiom.model_check.targets.target import Target
from paxiom.protocols import multi_paxos, raft_full
from support.models.mutants import SURVIVORS, KnownMutant


class MyPaxos(MultiPaxos):
    """Does not catch up."""


class MyRaft(FullRaft):
    """Has no leases."""


class MyLeaseRaft(FullLeaseRaft):
    """Has leases."""


def left_out(target: Target, rows: Iterable[SuiteRow]) -> list[LeftOut]:
    return [built for built in DeclaredRows(target, rows).built() if isinstance(built, LeftOut)]


def omissions_of(target: Target) -> set[str]:
    """Build every row and every draw, and return why some are left out with a caveat."""
    return {row.reason for row in left_out(target, suite_of(target.source)) if row.caveat}


@pytest.mark.slow
@pytest.mark.parametrize("name", MODELS)
def test_by_default_every_row_applies(name: str) -> None:
    target = find(name)

    assert left_out(target, suite_of(target.source)) == []


@pytest.mark.slow
@pytest.mark.parametrize("variant", SURVIVORS, ids=lambda variant: variant.name)
def test_a_safe_variant_gets_no_caveat(variant: KnownMutant) -> None:
    target = find(variant.model_name).given(["--mutant", variant.protocol.__name__])

    assert omissions_of(target) == set()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "kind"), [("multi-paxos", MyPaxos), ("raft-full", MyRaft), ("raft-full", MyLeaseRaft)]
)
def test_a_plain_subclass_gets_no_caveat(name: str, kind: type) -> None:
    assert omissions_of(Target.of(partial(find(name).function(), protocol=kind))) == set()


@pytest.mark.parametrize(
    ("name", "kind", "option", "reason"),
    [
        ("multi-paxos", MyPaxos, "--liveness", "needs heartbeats and catching up"),
        ("raft-full", MyRaft, "--leases", "MyRaft has no leases"),
    ],
)
def test_a_row_for_a_feature_that_the_class_lacks_is_only_named(
    name: str, kind: type, option: str, reason: str
) -> None:
    function = find(name).function()
    rows = [row for row in suite_of(function) if option in row.args and not row.draws]

    omitted = left_out(Target.of(partial(function, protocol=kind)), rows)

    assert len(omitted) == len(rows) > 1
    assert all(reason in row.reason and not row.caveat for row in omitted)


@pytest.mark.thorough
def test_it_is_an_error_to_ask_for_that_feature() -> None:
    with pytest.raises(UserError, match=r"no row can be checked with --liveness\n.*catching up"):
        check(partial(multi_paxos, protocol=MyPaxos, liveness=True), suite=True, workers=1)


@pytest.mark.thorough
def test_a_sweep_does_not_warn_of_that_feature() -> None:
    space = Space(partial(raft_full, protocol=MyRaft))
    assert space.model(space.origin)
    with_leases = {option: True for option in space.options if option.name == "leases"}
    assert space.model(space.point_of(with_leases)) is None

    assert space.always_rejected() == {}
