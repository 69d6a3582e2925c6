"""Each property of consensus, with a history that satisfies it and one that breaks it."""

from dataclasses import replace

import pytest

from paxiom.spec.properties.consensus import (
    ConsensusHistory,
    Participant,
    agreement,
    integrity,
    some_decision,
    termination,
    validity,
)
from paxiom.spec.property import Kind, Observations, Subject, always, step

PROPOSED = ConsensusHistory().propose("a").propose("b")
DECIDED = PROPOSED.decide("n1", "a").decide("n2", "a")


@pytest.mark.parametrize("state_property", [agreement, validity, integrity])
@pytest.mark.parametrize("history", [ConsensusHistory(), PROPOSED, DECIDED])
def test_a_run_that_decides_once_satisfies_everything(state_property, history) -> None:
    assert state_property(history)


def test_agreement_is_violated_by_two_nodes_that_decide_differently() -> None:
    history = PROPOSED.decide("n1", "a").decide("n2", "b")

    assert not agreement(history)
    assert validity(history)
    assert integrity(history)


def test_validity_is_violated_by_a_decision_that_nobody_proposed() -> None:
    history = PROPOSED.decide("n1", "c")

    assert not validity(history)
    assert agreement(history)
    assert integrity(history)


def test_integrity_is_violated_by_a_node_that_decides_twice() -> None:
    history = PROPOSED.decide("n1", "a").decide("n1", "b")

    assert not integrity(history)
    assert validity(history)


def test_only_integrity_is_violated_by_a_node_that_decides_the_same_again() -> None:
    history = DECIDED.decide("n2", "a")

    assert not integrity(history)
    assert agreement(history)
    assert validity(history)


def test_integrity_explains_why_a_repetition_counts_and_what_to_do() -> None:
    assert integrity.explain is not None
    description = integrity.explain(DECIDED.decide("n2", "a")).description

    assert description.startswith("n2 decided a, but had decided before. Deciding the same value")
    assert "Persist the decision" in description


@pytest.mark.parametrize(
    ("prop", "asked", "description"),
    [
        (
            agreement,
            (DECIDED.decide("n3", "b"),),
            "n1 decided a; n2 decided a; n3 decided b.",
        ),
        (validity, (DECIDED.decide("n3", "c"),), "n3 decided c. Proposed: a, b."),
        (validity, (ConsensusHistory().decide("n3", "c"),), "n3 decided c. Proposed: nothing."),
    ],
)
def test_a_violation_names_its_witnesses(
    prop,
    asked: tuple[ConsensusHistory, ...],
    description: str,
) -> None:
    assert not prop(*asked)
    assert prop.explain(*asked).description == description


def test_one_decision_per_value_is_a_witness() -> None:
    assert agreement.explain is not None
    parts = agreement.explain(DECIDED.decide("n3", "b")).parts

    assert sorted(map(str, parts)) == [
        "Decision(node='n2', value='a')",
        "Decision(node='n3', value='b')",
    ]


def test_some_decision_is_witnessed_by_the_first() -> None:
    assert not some_decision(PROPOSED)
    assert some_decision(PROPOSED.decide("n2", "b"))


@pytest.mark.parametrize(
    ("found", "kind"),
    [
        (agreement, Kind.ALWAYS),
        (validity, Kind.ALWAYS),
        (integrity, Kind.ALWAYS),
        (some_decision, Kind.REACHABLE),
    ],
)
def test_each_property_has_the_right_kind_and_subject(found, kind: Kind) -> None:
    assert found.kind is kind
    assert found.subject is Subject.HISTORY


# --- declaring properties ----------------------------------------------------------------------


def test_a_property_takes_name_and_description_from_its_function() -> None:
    @always(Subject.NODES)
    def nobody_is_down(nodes: tuple[object, ...]) -> bool:
        """No node
        is down.

        Nodes that are down show None.
        """  # noqa: D205 - two lines, one sentence
        return None not in nodes

    assert nobody_is_down.name == "nobody is down"
    assert nobody_is_down.description == "No node is down."
    assert nobody_is_down((1, 2))
    assert not nobody_is_down((1, None))


def test_a_property_needs_no_docstring() -> None:
    def mute(history: object) -> bool:
        return bool(history)

    declared = always(Subject.HISTORY)(mute)

    assert (declared.name, declared.description) == ("mute", "")


@pytest.mark.parametrize(
    ("declare", "subject", "advice"),
    [
        (step, Subject.PAIR, "Subject.NODE .* or Subject.HISTORY"),
        (step, Subject.ALL, "Subject.NODE .* or Subject.HISTORY"),
    ],
)
def test_a_kind_of_property_over_the_wrong_subject_is_rejected(declare, subject, advice) -> None:
    def changes(before: object, after: object) -> bool:
        """It changes."""
        return before != after

    with pytest.raises(ValueError, match=advice):
        declare(subject)(changes)


LEARNER = Participant(
    proposes=False,
    accepts=True,
    learns=True,
    has_decided=False,
    quorums=(frozenset("ab"), frozenset("ac")),
)
INFORMED = replace(LEARNER, has_decided=True)
PROPOSER = replace(INFORMED, proposes=True)


@pytest.mark.parametrize(
    ("nodes", "is_satisfied"),
    [
        ((PROPOSER, INFORMED, INFORMED), True),
        ((PROPOSER, INFORMED, LEARNER), False),
        ((PROPOSER, None, LEARNER), False),
        ((PROPOSER, INFORMED, None), True),
        ((PROPOSER, INFORMED, replace(LEARNER, learns=False)), True),
        ((INFORMED, INFORMED, LEARNER), True),  # no proposer
        ((None, PROPOSER, LEARNER), True),  # a majority, but no quorum
        ((PROPOSER, None, replace(LEARNER, accepts=False)), True),
    ],
)
def test_every_running_learner_must_decide_while_a_proposer_has_a_quorum(
    nodes: tuple[Participant | None, ...], *, is_satisfied: bool
) -> None:
    named = type("Nodes", (Observations,), {"_positions": {"a": 0, "b": 1, "c": 2}})

    assert termination(named(nodes)) is is_satisfied
