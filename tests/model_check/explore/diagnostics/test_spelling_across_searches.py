"""A string that one part of a check has seen is known to the whole check."""

from dataclasses import dataclass
from functools import partial

import pytest

from paxiom import (
    Model,
    Protocol,
    Roles,
    Send,
    Step,
    Subject,
    TransitionSystem,
    Verdict,
    action,
    always,
    check,
    node_ids,
    simulate,
    suite,
)
from paxiom.model_check.explore.transition_systems import audits, batched

pytestmark = pytest.mark.usefixtures("plain_first")


def following(label):
    return f"n{int(label[1:]) + 1}"


@dataclass(frozen=True)
class Counter(Protocol):
    """Each of two nodes counts from "n0" up to the limit."""

    limit: int
    nodes: tuple = node_ids(2)

    def start(self, node):
        return Step(f"n{0}")

    def timers(self, state):
        return ("add",) if int(state[1:]) < self.limit else ()

    def fire(self, state, timer):
        return Step(following(state))


@dataclass(frozen=True)
class Counters(TransitionSystem):
    """The same with shared variables."""

    limit: int

    def initial(self):
        yield f"n{0}", f"n{0}"

    @action
    def add(self, labels):
        first, second = labels
        if int(first[1:]) < self.limit:
            yield following(first), second
        if int(second[1:]) < self.limit:
            yield first, following(second)


def with_nodes(predicate, limit):
    return Model(protocol=Counter(limit), properties=(always(Subject.NODES)(predicate),))


def with_variables(predicate, limit):
    return Model(protocol=Counters(limit), properties=(always(predicate),))


def after_seven(labels):
    return not (labels[0] == "n7" and len(labels[1]) > 9)


def only_a_violation_compares(labels):
    return not (int(labels[0][1:]) > 3 and labels[0] == labels[1])


both_styles = pytest.mark.parametrize("style", [with_nodes, with_variables])


@both_styles
def test_a_comparison_that_only_a_violation_reaches_is_no_finding(style):
    correct = check(style(only_a_violation_compares, limit=3))

    assert (correct.verdict, correct.warnings) == (Verdict.HOLDS, ())
    assert check(style(only_a_violation_compares, limit=4)).verdict is Verdict.VIOLATED


@dataclass(frozen=True)
class Client(Protocol):
    """Has no timers, and computes its last state."""

    nodes: tuple = ("client",)

    def start(self, node):
        return Step("waiting", [Send("server", "write")])

    def receive(self, phase, source, message):
        if phase == "got ack":
            return None
        return Step("got nack" if message == "nack" else f"got {message}")


@dataclass(frozen=True)
class Server(Protocol):
    """Accepts only the first write."""

    nodes: tuple = ("server",)

    def start(self, node):
        return Step(0)

    def receive(self, writes, source, message):
        return Step(writes + 1, [Send(source, "nack" if writes else "ack")])


@pytest.mark.parametrize(
    ("search", "expected"),
    [
        (check, Verdict.HOLDS),
        (partial(check, reference=True), Verdict.HOLDS),
        (partial(simulate, walks=5, workers=1), Verdict.PASSED),
    ],
)
def test_a_last_state_is_seen_although_no_function_of_the_user_gets_it(search, expected):
    at_most_once = always(Subject.NODE, role="server")(lambda writes: writes <= 1)
    model = Model(protocol=Roles(client=Client(), server=Server()), properties=(at_most_once,))

    assert search(model).verdict is expected


@pytest.mark.thorough
@both_styles
def test_an_unfinished_search_and_random_walks_cannot_tell(style):
    model = style(after_seven, limit=6)

    assert check(model).strict().verdict is Verdict.VACUOUS
    assert not check(model, max_states=3, reference=True).warnings
    assert not simulate(model, walks=5, workers=1).warnings


@pytest.mark.parametrize(
    ("rows", "expected"),
    [
        (("--limit 1", "--limit 6"), Verdict.VACUOUS),
        (("--limit 6", "--limit 7"), Verdict.HOLDS),
        (("--limit 7", "--limit 6"), Verdict.HOLDS),
    ],
)
@both_styles
def test_a_suite_warns_only_if_no_row_holds_the_string(style, rows, expected):
    @suite(*rows)
    def model(limit: int = 1):
        return style(after_seven, limit)

    assert check(model, suite=True, workers=1).strict().verdict is expected


def only_at_the_start(labels):
    return not (labels[0] == "n0" and len(labels[1]) > 9)


def never(labels):
    return not (labels[0] == "n99" and len(labels[1]) > 9)


@pytest.mark.thorough
@both_styles
@pytest.mark.usefixtures("compiled")
def test_a_resumed_search_knows_the_earlier_states(style, tmp_path):
    for predicate, expected in ((only_at_the_start, Verdict.HOLDS), (never, Verdict.VACUOUS)):
        model = style(predicate, limit=30)
        directory = tmp_path / predicate.__name__
        assert not check(model, max_states=200, checkpoint=directory)

        assert check(model, resume=directory).strict().verdict is expected


@pytest.mark.thorough
def test_workers_report_the_strings_that_they_meet(monkeypatch):
    for name in ("START_STATES", "START_SECONDS", "STATES_PER_LESSON"):
        monkeypatch.setattr(batched, name, 0)
    monkeypatch.setattr(batched, "MIN_BATCH", 3)
    monkeypatch.setattr(audits, "AUDIT_CALLS", 0)

    for predicate, expected in ((after_seven, Verdict.HOLDS), (never, Verdict.VACUOUS)):
        report = check(with_variables(predicate, limit=12), workers=2)

        assert "2 workers" in dict(report.details)["explorer"]
        assert report.strict().verdict is expected
