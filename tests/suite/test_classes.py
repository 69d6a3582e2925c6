"""Each model either refuses a built-in class and names another model, or can check that class."""

import inspect
import pkgutil
import re
from dataclasses import replace
from importlib import import_module

import pytest

from paxiom import NodeId, Protocol, Report, UserError, Verdict, check, impl
from paxiom.impl.byzantine.chained_hotstuff import ChainedHotStuff
from paxiom.impl.raft import Stable
from paxiom.impl.raft.full import FullLeaseRaft, FullRaft
from paxiom.impl.raft.pre_vote import PreVoteRaft
from paxiom.model_check.explore.limits import OutOfStates
from paxiom.model_check.parameters.functions import model_function
from paxiom.model_check.parameters.rows import suite_of
from paxiom.model_check.protocols import MODELS
from paxiom.model_check.protocols.raft.model import RaftModel
from paxiom.model_check.protocols.raft.recovery import RecoveringRaft
from paxiom.model_check.targets.lookup import find
from paxiom.model_check.targets.target import Target
from paxiom.protocols import raft, raft_full, raft_recovery
from paxiom.spec.property import Kind
from support.helpers.command import Run, refused, write
from support.helpers.sample_sizes import case

STATE_LIMITS = 5_000, 100_000, 2_000_000


def built_in_classes() -> list[type]:
    found = pkgutil.walk_packages(impl.__path__, "paxiom.impl.")
    modules = [import_module(each.name) for each in found if ".runtime" not in each.name]
    return [
        kind
        for module in modules
        for _, kind in inspect.getmembers(module, inspect.isclass)
        if kind.__module__ == module.__name__ and issubclass(kind, Protocol)
    ]


def is_extension(kind: type, model: str) -> bool:
    base = find(model).protocol_class()
    return base is not None and kind is not base and issubclass(kind, base)


def refusal(model: str, kind: type) -> str:
    """Return why a model does not take a class, or "" if it does."""
    try:
        find(model).function()(protocol=kind)
    except UserError as error:
        return str(error)
    return ""


PAIRS = [(x, kind) for x in MODELS for kind in built_in_classes() if is_extension(kind, x)]
ACCEPTED = [(model, kind) for model, kind in PAIRS if not refusal(model, kind)]


def test_a_model_that_refuses_a_class_names_one_that_takes_it() -> None:
    refused = [pair for pair in PAIRS if pair not in ACCEPTED]

    assert len(refused) > 30
    for model, kind in refused:
        advice = re.fullmatch(
            rf"{model} cannot check .*: use the model (\S+)", refusal(model, kind)
        )
        assert advice
        assert refusal(advice[1], kind) == ""


def search_until_goals(target: Target, without: tuple[str, ...]) -> Report:
    """Raise the limit until the goals are reached, and no field seems to grow without end."""
    goals = [x.name for x in target.model().all_properties if x.kind is Kind.REACHABLE]
    for limit in STATE_LIMITS:
        report = check(target, without=without, workers=1, max_states=limit)
        has_goals = all(report[goal] for goal in goals if goal in report)
        if not report.stopped or (has_goals and not report.warnings):
            return report
    raise AssertionError(f"no search of {target.args} has reached its goals without a warning")


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("model", "kind"),
    [case(model, kind, is_slow=not model.startswith("hotstuff")) for model, kind in ACCEPTED],
)
def test_a_class_fits_the_cheap_rows_of_a_model_that_takes_it(model: str, kind: type) -> None:
    """A row that is larger for this class must reach its goals, and show no sign of being endless.

    The model's own class is left to make check-all.
    """
    target = find(model)
    leases = ["--leases"] if kind is FullLeaseRaft else []
    for row in suite_of(target.source):
        lacks_spec = "--refinement" in row.args and issubclass(kind, ChainedHotStuff)
        if not row.is_cheap or row.mutant or lacks_spec:
            continue
        given = target.given(["--mutant", f"{kind.__module__}:{kind.__name__}", *row.args, *leases])

        report = search_until_goals(given, row.without)

        if report.verdict is not Verdict.HOLDS:
            assert isinstance(report.stopped, OutOfStates), f"{row.name}: {report}"


def test_a_variant_is_refused_like_its_base() -> None:
    class Mine(FullRaft):
        pass

    with pytest.raises(
        UserError, match="Mine, which is derived from FullRaft: use the model raft-"
    ):
        raft(protocol=Mine)


def test_the_command_names_the_model_of_a_class_that_lacks_the_base(paxiom: Run) -> None:
    write("mine.py", "from paxiom.impl.raft.full import FullRaft\nclass Mine(FullRaft): pass")

    assert refused(paxiom("check", "raft-recovery", "--mutant", "mine.py:Mine")).endswith(
        "use the model raft-full, or derive a class from Mine and RecoveringRaft"
    )


def test_a_variant_of_the_full_raft_can_have_its_recovery_checked() -> None:
    class Mine(FullRaft):
        def force_new_cluster(self, node: NodeId, stable: Stable) -> Stable:
            return super().force_new_cluster(node, replace(stable, log=()))

    class Recovering(Mine, RecoveringRaft):
        pass

    model = raft_recovery(protocol=Recovering, nodes=1, writers=0)

    assert check(model, reference=True).violated == "survivor keeps its log"


@pytest.mark.thorough
def test_a_class_with_leases_acts_like_its_base_unless_they_are_turned_on() -> None:
    base, leased = (
        check(raft_full(protocol=kind, nodes=1, readers=1, spare=0, add=0), workers=1)
        for kind in (FullRaft, FullLeaseRaft)
    )

    assert base.verdict is leased.verdict is Verdict.HOLDS
    assert base.counts
    assert leased.counts
    assert base.counts.states == leased.counts.states
    assert "give --leases" in str(leased)


def test_the_model_of_a_user_takes_any_class() -> None:
    class MineModel(RaftModel):
        pass

    assert isinstance(model_function(MineModel)(protocol=PreVoteRaft).protocol, PreVoteRaft)
