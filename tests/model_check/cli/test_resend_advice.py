"""A user who follows the first advice about a timer that resends gets to a verdict."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from math import inf
from typing import Any

import pytest

from paxiom import (
    Delivery,
    Faults,
    Model,
    ModelError,
    Network,
    NodeId,
    Persist,
    Protocol,
    Roles,
    Send,
    Step,
    Subject,
    Verdict,
    after_gst,
    check,
    eventually,
    eventually_always,
    node_ids,
)
from paxiom.model_check.explore.diagnostics import growth
from paxiom.model_check.explore.progress import Progress
from support.helpers.checkout import SOURCE
from support.helpers.watching import measure_always

pytestmark = pytest.mark.thorough

PRIMARY = NodeId("p")
Log = tuple[str, ...]
Copy = tuple[Log, int]  # the standby's log, and what it remembers about its polls


@dataclass(frozen=True)
class Primary(Protocol[Log, Any]):
    """Answers each poll with its log, which only the repair reads back after a crash."""

    is_fixed: bool
    nodes: tuple[NodeId, ...] = (PRIMARY,)

    def start(self, node: NodeId) -> Step[Log]:
        return Step(("commit",), [Persist(("commit",))])

    def recover(self, node: NodeId, record: Any) -> Step[Log]:
        return Step(record if self.is_fixed else ())

    def receive(self, state: Log, source: NodeId, message: Any) -> Step[Log]:
        return Step(state, [Send(source, state)])


@dataclass(frozen=True)
class Standby(Protocol[Copy, Any]):
    """Polls until it has the log, or has counted three polls."""

    count: Callable[[int], int]
    nodes: tuple[NodeId, ...] = (NodeId("s"),)

    def start(self, node: NodeId) -> Step[Copy]:
        return Step(((), 0))

    def timers(self, state: Copy) -> tuple[str, ...]:
        log, polls = state
        return () if log or polls == 3 else ("poll",)

    def fire(self, state: Copy, timer: object) -> Step[Copy]:
        log, polls = state
        return Step((log, self.count(polls)), [Send(PRIMARY, "poll")])

    def receive(self, state: Copy, source: NodeId, message: Any) -> Step[Copy]:
        log, polls = state
        return Step((log or message, polls))


@eventually_always(Subject.NODE, role="standby")
def catches_up(standby: Copy) -> bool:
    return bool(standby[0])


def polling(
    network: Network, count: Callable[[int], int] = lambda polls: polls, *, is_fixed: bool = True
) -> Model:
    return Model(
        protocol=Roles(primary=Primary(is_fixed), standby=Standby(count)),
        properties=(catches_up,),
        network=network,
        faults=Faults(crashes=1, nodes="primary"),
        fair_restarts=True,
    )


def with_budget(model: Model, **changes: Any) -> Model:
    before = replace(model, properties=(), timer_budgets={"poll": 1})
    return after_gst(before, catches_up, **changes)


def advice_on(model: Model) -> str:
    report = check(model, max_states=600, reference=True)
    assert report.verdict is Verdict.INCOMPLETE
    return " ".join(str(report).split())


each_network = pytest.mark.parametrize(
    "network",
    [Network(), Network(delivery=Delivery.FIFO), Network(lossy=True, drops=1)],
    ids=["unordered", "FIFO", "lossy"],
)


@each_network
@pytest.mark.parametrize("capacity", [None, 1, 3])
def test_a_poll_gets_partial_synchrony_and_no_capacity(
    network: Network, capacity: int | None
) -> None:
    said = advice_on(polling(replace(network, capacity=capacity)))

    assert "after_gst(..., backlog=1, empty_at_gst=True)" in said
    assert "duplicating network" not in said
    assert "Raise the bound" not in said
    assert "capacity=" not in said
    assert '"Timers that resend" in docs/liveness/fairness.md' in said
    assert "\n## Timers that resend\n" in (SOURCE / "docs/liveness/fairness.md").read_text()


@each_network
@pytest.mark.parametrize("is_fixed", [False, True])
def test_both_remedies_tell_the_repair_from_the_flaw(network: Network, *, is_fixed: bool) -> None:
    duplicating = polling(replace(network, delivery=Delivery.DUPLICATING), is_fixed=is_fixed)
    timely = with_budget(polling(network, is_fixed=is_fixed), backlog=1, empty_at_gst=True)
    expected = Verdict.HOLDS if is_fixed else Verdict.VIOLATED

    assert check(timely, max_states=600).verdict is expected
    assert check(duplicating, max_states=600).verdict is expected


@pytest.mark.parametrize(
    "count", [lambda n: 1 - n, lambda n: min(n + 1, 2)], ids=["flips", "backs off"]
)
def test_a_timer_may_resend_although_it_changes_its_node(count: Callable[[int], int]) -> None:
    assert "the timer 'poll' can resend" in advice_on(polling(Network(capacity=1), count))


@pytest.mark.parametrize(
    "model",
    [
        polling(Network(capacity=1), lambda n: n + 1),
        polling(Network(delivery=Delivery.DUPLICATING, capacity=1)),
    ],
    ids=["three polls", "duplicating"],
)
def test_a_capacity_that_can_suffice_is_to_be_raised(model: Model) -> None:
    raised = replace(model, network=replace(model.network, capacity=3))

    assert "Raise the bound 'messages to a node <= 1'" in advice_on(model)
    assert check(raised).verdict is Verdict.HOLDS


def test_the_error_about_a_timer_budget_names_the_backlog() -> None:
    with pytest.raises(ModelError, match=r"after_gst\(\), with backlog=1"):
        replace(polling(Network()), timer_budgets={"poll": 1})


@pytest.mark.parametrize("delivery", [Delivery.ONCE, Delivery.FIFO])
@pytest.mark.parametrize("capacity", [None, 2])
def test_a_poll_after_gst_gets_a_backlog(delivery: Delivery, capacity: int | None) -> None:
    network = Network(delivery=delivery)
    said = advice_on(with_budget(polling(network), network=replace(network, capacity=capacity)))

    assert "backlog=1" in said
    assert "Raise the bound" not in said


def test_unlimited_loss_gives_a_lasso_and_needs_partial_synchrony() -> None:
    model = polling(Network(lossy=True))

    assert check(model, max_states=600).verdict is Verdict.VIOLATED
    assert check(with_budget(model, backlog=1)).verdict is Verdict.HOLDS


@dataclass(frozen=True)
class Table(Protocol[tuple[NodeId, ...], Any]):
    """Lists each writer once. With the flaw, it does not answer a repeated request."""

    is_fixed: bool
    nodes: tuple[NodeId, ...] = (PRIMARY,)

    def start(self, node: NodeId) -> Step[tuple[NodeId, ...]]:
        return Step(())

    def receive(self, state: tuple[NodeId, ...], source: NodeId, message: Any) -> Any:
        if source not in state:
            return Step((*state, source), [Send(source, "ok")])
        return Step(state, [Send(source, "ok")]) if self.is_fixed else None


@dataclass(frozen=True)
class Writer(Protocol[bool, Any]):
    """Sends its request until it has a reply."""

    nodes: tuple[NodeId, ...] = node_ids(2)

    def start(self, node: NodeId) -> Step[bool]:
        return Step(state=False)

    def timers(self, state: bool) -> tuple[str, ...]:  # noqa: FBT001
        return () if state else ("retry",)

    def fire(self, state: bool, timer: object) -> Step[bool]:  # noqa: FBT001
        return Step(state, [Send(PRIMARY, "put")])

    def receive(self, state: bool, source: NodeId, message: Any) -> Step[bool]:  # noqa: FBT001
        return Step(state=True)


@eventually(Subject.NODE, role="writer")
def is_answered(state: bool) -> bool:  # noqa: FBT001
    return state


def retrying(*, is_fixed: bool = True) -> Model:
    protocol = Roles(writer=Writer(), table=Table(is_fixed))
    return Model(protocol=protocol, properties=(is_answered,), network=Network(lossy=True, drops=1))


def test_a_retried_request_gets_advice_that_tells_the_repair_from_the_flaw() -> None:
    def as_advised(model: Model) -> Model:
        before = replace(model, properties=(), timer_budgets={"retry": 1})
        return after_gst(before, is_answered, backlog=1, empty_at_gst=True)

    assert "after_gst(..., backlog=1, empty_at_gst=True)" in advice_on(retrying())
    assert check(as_advised(retrying())).strict().verdict is Verdict.HOLDS
    assert check(as_advised(retrying(is_fixed=False))).violated == "is answered"


@pytest.mark.usefixtures("compiled")
@pytest.mark.parametrize("reference", [False, True])
@pytest.mark.parametrize(
    ("model", "remedy"),
    [
        (retrying(), "after_gst(..., backlog=1, empty_at_gst=True)"),
        (after_gst(replace(retrying(), properties=()), is_answered), "add 'retry': 1 to timer_b"),
        (replace(retrying(), properties=(), timer_budgets={"retry": 9}), None),
    ],
    ids=["liveness", "before GST", "a budget"],
)
def test_the_note_does_not_wait_for_many_copies(
    monkeypatch: pytest.MonkeyPatch, model: Model, remedy: str | None, *, reference: bool
) -> None:
    """No threshold is ever reached here, so only the exact test can give the note."""
    monkeypatch.setattr(growth, "_threshold", lambda _: 10**6)
    monkeypatch.setattr(growth, "FIRST_LOOK", 0)
    measure_always(monkeypatch)
    look = growth.GrowthWatch.look_if_due
    monkeypatch.setattr(  # at every opportunity, whatever the clock says
        growth.GrowthWatch, "look_if_due", lambda watch, _, signs: look(watch, inf, signs)
    )
    updates = list[Progress]()

    report = check(
        model, max_states=400, reference=reference, workers=1, on_progress=updates.append
    )

    assert report.stopped
    notes = [each.notice for each in updates if each.may_never_end]
    assert len(notes) == (1 if remedy else 0)
    assert not remedy or remedy in notes[0]
