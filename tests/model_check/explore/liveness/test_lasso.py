"""The check of a single lasso agrees with the state graph on which steps are enabled."""

import pytest

from paxiom import Bound, Network, Step, Subject, after_gst, check
from paxiom.model_check.explore.check import search
from paxiom.model_check.explore.liveness.lasso import check_lasso
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.semantics.trace import Trace
from paxiom.spec.property import Kind
from support.models.two_node_rules import B, letters, prop

IDLES = {("b0", "go"): Step("b1"), ("b1", "idle"): Step("b1")}
CYCLES = IDLES | {("b1", "go"): Step("b2"), ("b2", "go"): Step("b1"), ("b2", "idle"): Step("b2")}


def beyond_the_bounds_at_gst(rules, kind):
    done = prop(kind, Subject.NODES, lambda nodes: nodes[B] == "done")
    late = Bound("late", lambda state: state not in {"b1", "b2"})
    return after_gst(letters(rules, network=Network()), done, bounds=(late,))


@pytest.mark.parametrize("reference", [False, True])
@pytest.mark.parametrize(
    ("rules", "kind"),
    [(IDLES, Kind.EVENTUALLY), (IDLES, Kind.AT_TERMINAL_STATES), (CYCLES, Kind.EVENTUALLY)],
    ids=["stutters", "terminal", "cycles"],
)
def test_a_pruned_step_that_changes_nothing_is_not_enabled(rules, kind, reference):
    model = beyond_the_bounds_at_gst(rules, kind)
    violation = search(model, Options(reference=reference)).violation

    assert check_lasso(model, violation.trace, lambda _: True) == (None, violation)
    assert "idle" not in check(model, reference=reference).text().partition("  protocol")[0]


def test_a_pruned_step_that_changes_the_state_is_enabled():
    model = beyond_the_bounds_at_gst(IDLES, Kind.EVENTUALLY)
    start = search(model, Options()).violation.trace.initial

    flaw, violation = check_lasso(model, Trace(start, (), cycle_start=0, gst=0), lambda _: True)

    assert violation is None
    assert "'fire go' at n2 is enabled, but never taken" in flaw
