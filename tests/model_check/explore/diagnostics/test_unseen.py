"""``linearizable`` cannot fail on shared variables if no state records a response."""

import pytest

from paxiom import (
    Calls,
    Model,
    TransitionSystem,
    Verdict,
    action,
    always,
    check,
    linearizable,
    simulate,
    suite,
)
from paxiom.model_check.explore.transition_systems import audits, batched
from paxiom.spec.properties.linearizability import Read, Register
from support.helpers.findings import findings_of


class Reads(TransitionSystem):
    """Counts, and may begin a read. The history is computed, so the state holds no ``Calls``."""

    def initial(self):
        yield 0, False

    @action
    def count(self, state):
        count, is_reading = state
        if count < 20:
            yield count + 1, is_reading

    @action
    def begin(self, state):
        yield state[0], True


def model(when: int):
    def history(state):
        count, is_reading = state
        calls = Calls().invoke("a", Read()) if is_reading else Calls()
        return calls.respond("a", None) if is_reading and count == when else calls

    properties = linearizable(Register(), calls=history), always(lambda state: state[0] < 99)
    return Model(protocol=Reads(), properties=properties)


CASES = pytest.mark.parametrize(("when", "expected"), [(17, []), (99, ["empty history"])])


@CASES
def test_the_reference_explorer_looks_for_a_response(when, expected):
    assert list(findings_of(check(model(when), reference=True))) == expected


@CASES
@pytest.mark.usefixtures("both_evaluations")
def test_one_state_with_a_response_is_needed(when, expected):
    report = check(model(when), workers=1)

    assert list(findings_of(report)) == expected
    assert report.verdict is (Verdict.VACUOUS if expected else Verdict.HOLDS)


@pytest.mark.thorough
@CASES
def test_workers_report_their_responses(when, expected, monkeypatch):
    for name in ("START_STATES", "START_SECONDS", "STATES_PER_LESSON"):
        monkeypatch.setattr(batched, name, 0)
    monkeypatch.setattr(batched, "MIN_BATCH", 1)
    monkeypatch.setattr(audits, "AUDIT_CALLS", 0)

    report = check(model(when), workers=2)

    assert "2 workers" in dict(report.details)["explorer"]
    assert list(findings_of(report)) == expected


@pytest.mark.thorough
@pytest.mark.parametrize(("when", "expected"), [(1, Verdict.HOLDS), (99, Verdict.VACUOUS)])
def test_a_resumed_search_knows_the_earlier_responses(when, expected, tmp_path):
    assert not check(model(when), max_states=20, checkpoint=tmp_path / "saved")

    assert check(model(when), resume=tmp_path / "saved").verdict is expected


@pytest.mark.thorough
@pytest.mark.parametrize("walks", [20, 3000])
@pytest.mark.parametrize(("when", "expected"), [(17, Verdict.PASSED), (99, Verdict.INCOMPLETE)])
def test_walks_can_only_miss_a_response(when, expected, walks):
    assert simulate(model(when), walks=walks, workers=1).verdict is expected


def test_one_row_of_a_suite_is_enough():
    @suite("--when 99", "--when 3")
    def rows(when: int = 99):
        return model(when)

    assert check(rows, suite=True, workers=1).verdict is Verdict.HOLDS


def test_a_property_that_is_left_out_needs_no_response():
    assert check(model(99), without="linearizability").verdict is Verdict.HOLDS
