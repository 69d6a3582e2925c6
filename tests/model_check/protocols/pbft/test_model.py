"""PBFT holds within bounds, and every expected action is covered."""

from functools import partial
from itertools import product
from typing import Any

import pytest

from paxiom import Faults, check, simulate
from paxiom.impl.byzantine.pbft import Commit, Entry, Pbft
from paxiom.model_check.base.errors import ModelError
from paxiom.model_check.explore.result import Verdict
from paxiom.model_check.parameters.space import Space
from paxiom.model_check.protocols.pbft.model import pbft


class IgnoresCommits(Pbft):
    """Counts no COMMIT."""

    def counts_commit(self, entry: Entry, commit: Commit) -> bool:
        return False


@pytest.mark.thorough
def test_ignored_messages_get_a_warning_only_if_a_correct_replica_sends_them() -> None:
    """In one view, only the Byzantine replica sends Propose and Executed."""
    warnings = check(pbft(protocol=IgnoresCommits, views=1, requests=1)).warnings

    assert [each.split()[0] for each in warnings if "never handled" in each] == ["Commit"]


@pytest.mark.thorough
@pytest.mark.parametrize("empty_at_gst", [True, False])
def test_every_correct_replica_executes_although_one_stops(*, empty_at_gst: bool) -> None:
    model = pbft(liveness=True, views=2, requests=2, slots=2, empty_at_gst=empty_at_gst)

    assert model.faults == Faults(crash_stops=1)
    assert simulate(model, walks=30).verdict is Verdict.PASSED


@pytest.mark.thorough
@pytest.mark.parametrize("empty_at_gst", [True, False])
def test_every_correct_replica_executes_more_requests_than_the_window_holds(
    *, empty_at_gst: bool
) -> None:
    model = pbft(liveness=True, views=2, requests=3, slots=3, interval=1, empty_at_gst=empty_at_gst)

    assert simulate(model, walks=10).verdict is Verdict.PASSED


@pytest.mark.thorough
def test_termination_needs_a_quorum() -> None:
    assert check(pbft(liveness=True, nodes=2)).violated == "termination"


@pytest.mark.thorough
def test_the_ranges_for_liveness_are_within_what_pbft_tolerates() -> None:
    space = Space(partial(pbft, liveness=True))
    relevant = {"nodes", "crash-stops", "interval", "empty-at-gst"}
    indexes = [range(len(axis.settings)) if axis.name in relevant else [0] for axis in space.axes]

    models = [*filter(None, map(space.model, product(*indexes)))]

    sizes = {(len(each.nodes), each.faults.crash_stops) for each in models}
    assert {(4, 1), (7, 2)} <= sizes
    assert all(nodes > 3 * stopped for nodes, stopped in sizes)
    losses = {(each.empty_at_gst, "receive Checkpoint" in each.expected_actions) for each in models}
    assert losses == {*product((True, False), repeat=2)}


@pytest.mark.parametrize(
    ("arguments", "error"),
    [
        ({"liveness": True, "faults": Faults(byzantine=1)}, "Byzantine"),
        ({"empty_at_gst": False}, "there is no GST"),
    ],
)
def test_options_that_would_be_ignored_are_rejected(arguments: dict[str, Any], error: str) -> None:
    with pytest.raises(ModelError, match=error):
        pbft(**arguments)
