"""Whatever a property or a bound reports alone, it reports among others too.

Each explorer has its own loops over the properties, and its own caches of their values. So every
kind of property is tried on every explorer. See support/helpers/parts_alone.py for the relation.

All models here go from "idle" to "done", and are never "lost". The state of a node, the history and
the message are all such words, so a predicate that looks for a word suits every subject.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

import pytest

from paxiom import (
    Bound,
    Decide,
    Emitted,
    Model,
    Monitor,
    NodeId,
    Property,
    Protocol,
    Report,
    Send,
    Step,
    Subject,
    TransitionSystem,
    action,
    after_gst,
    always,
    node_ids,
)
from paxiom.spec.property import Kind
from support.helpers.parts_alone import (
    EXPLORERS,
    INCOMPLETE,
    NOT_BOOLEAN,
    SEARCHES,
    VACUOUS,
    VIOLATED,
    Explore,
    Flaw,
    assert_reported_in_every_position,
    by_walks,
)

Build = Callable[[Sequence[Property]], Model]

# --- the models --------------------------------------------------------------------------------


@dataclass(frozen=True)
class Relay(Protocol[str, str]):
    """The first node finishes, and tells the second one to finish too."""

    nodes: tuple[NodeId, ...] = node_ids(2)

    def start(self, node: NodeId) -> Step[str]:
        return Step("idle sender" if node == self.nodes[0] else "idle")

    def timers(self, state: str) -> tuple[str, ...]:
        return ("finish",) if state == "idle sender" else ()

    def fire(self, state: str, timer: str) -> Step[str]:
        return Step("done", (Decide("done"), Send(self.nodes[1], "done")))

    def receive(self, state: str, source: NodeId, message: str) -> Step[str]:
        return Step("done")


class LastDecision(Monitor):
    """The history is the last decision, or "idle" before the first."""

    def initial(self) -> str:
        return "idle"

    def watches(self, event: object) -> bool:
        return isinstance(event, Emitted) and isinstance(event.effect, Decide)

    def record(self, history: Any, event: Any) -> Any:
        return event.effect.value


@dataclass(frozen=True)
class Task(TransitionSystem[str]):
    """A task that finishes, and then perhaps runs into ``overtime``."""

    overtime: bool = False

    def initial(self) -> Iterator[str]:
        yield "idle"

    @action
    def work(self, state: str) -> Iterator[str]:
        if state == "idle":
            yield "done"
            if self.overtime:
                yield "done for now"
        elif state == "done for now":
            yield "overtime"
        elif state == "overtime":
            yield "late"


def without_gst(properties: Sequence[Property]) -> Model:
    return Model(protocol=Relay(), monitor=LastDecision(), properties=tuple(properties))


def from_gst_on(properties: Sequence[Property]) -> Model:
    model = without_gst([])
    return after_gst(model, *properties, monitor=model.monitor)


def as_transition_system(properties: Sequence[Property]) -> Model:
    return Model(protocol=Task(), properties=tuple(properties))


def checking(build: Build, explore: Explore, properties: Sequence[Property]) -> Report:
    return explore(build(properties))


# --- the properties ----------------------------------------------------------------------------


def seeing(word: str) -> Callable[..., bool]:
    """Return a predicate that is true if any of its arguments contains the word."""
    return lambda *arguments: word in repr(arguments)


def never_seeing(word: str) -> Callable[..., bool]:
    return lambda *arguments: word not in repr(arguments)


def named(name: str, kind: Kind, subject: Subject, predicate: Callable[..., Any]) -> Property:
    premise = seeing("idle") if kind is Kind.LEADS_TO else None
    return Property(name, "", kind, subject, predicate, after=premise)


def true_property(name: str, kind: Kind, subject: Subject) -> Property:
    predicate = never_seeing("lost") if kind.is_safety else seeing("done")
    return named(name, kind, subject, predicate)


def false_property(kind: Kind, subject: Subject) -> Property:
    predicate = never_seeing("done") if kind.is_safety else seeing("lost")
    return named("flawed", kind, subject, predicate)


def neighbours_of(flawed: Property) -> list[Property]:
    """Return true properties. Those that resemble the flawed one could share a cache with it."""
    other_kind = Kind.REACHABLE if flawed.kind is Kind.ALWAYS else Kind.ALWAYS
    return [
        true_property("earlier twin", flawed.kind, flawed.subject),
        true_property("of another kind", other_kind, flawed.subject),
        true_property("of a node", Kind.STEP, Subject.NODE),
        true_property("later twin", flawed.kind, flawed.subject),
    ]


def subjects_of(kind: Kind, build: Build) -> list[Subject]:
    """Return the subjects that a property of this kind may have in this sort of model."""
    if build is as_transition_system:
        return [Subject.NODE]
    if kind is Kind.STEP and build is from_gst_on:
        return [Subject.NODE, Subject.HISTORY, Subject.NODES]
    if kind is Kind.STEP:
        return [Subject.NODE, Subject.HISTORY]
    if kind.is_temporal or build is from_gst_on:
        return [subject for subject in Subject if not subject.reads_messages]
    return list(Subject)


def cases_of_false_properties() -> Iterator[Any]:
    """Yield every case. Except in plain searches for safety, the gate takes the subjects in turn."""
    for build in BUILDS:
        for explore in EXPLORERS:
            for turn, kind in enumerate(Kind):
                if kind is Kind.STAYS_REACHABLE and explore is by_walks:  # walks refuse it
                    continue
                subjects = subjects_of(kind, build)
                takes_all = kind.is_safety and build is without_gst and explore in SEARCHES
                for subject in subjects:
                    is_its_turn = subject is subjects[turn % len(subjects)]
                    marks = () if is_its_turn or takes_all else pytest.mark.thorough
                    yield pytest.param(build, explore, kind, subject, marks=marks)


BUILDS = (without_gst, from_gst_on, as_transition_system)


@pytest.mark.parametrize(("build", "explore", "kind", "subject"), list(cases_of_false_properties()))
def test_a_false_property_fails_among_true_ones(
    build: Build, explore: Explore, kind: Kind, subject: Subject
) -> None:
    flaw = VIOLATED
    if kind is Kind.REACHABLE:
        flaw = INCOMPLETE if explore is by_walks else VACUOUS
    flawed = false_property(kind, subject)

    run = partial(checking, build, explore)
    assert_reported_in_every_position(flaw, run, flawed, neighbours_of(flawed))


@pytest.mark.parametrize("kind", [Kind.ALWAYS, Kind.STEP, Kind.REACHABLE, Kind.EVENTUALLY])
@pytest.mark.parametrize("explore", EXPLORERS)
@pytest.mark.parametrize(
    "build",
    [without_gst, as_transition_system, pytest.param(from_gst_on, marks=pytest.mark.thorough)],
)
def test_a_predicate_without_an_answer_is_refused_among_others(
    build: Build, explore: Explore, kind: Kind
) -> None:
    flawed = named("flawed", kind, Subject.NODE, lambda *_: None)

    run = partial(checking, build, explore)
    assert_reported_in_every_position(NOT_BOOLEAN, run, flawed, neighbours_of(flawed))


@always(Subject.NODE)
def misspelt_condition(state: str) -> bool:
    return state != "dnoe" or len(state) > 1


MISSPELT_PREMISE = replace(false_property(Kind.LEADS_TO, Subject.NODE), after=seeing("ilde"))
TRUE_AT_ONCE = named("flawed", Kind.EVENTUALLY, Subject.NODE, never_seeing("lost"))


@pytest.mark.parametrize(
    ("flawed", "finding"),
    [
        (misspelt_condition, "which no state has held"),
        (MISSPELT_PREMISE, "never pending"),
        (TRUE_AT_ONCE, "never pending"),
    ],
    ids=["condition", "premise", "true at once"],
)
@pytest.mark.parametrize("explore", SEARCHES)
@pytest.mark.parametrize("build", BUILDS)
def test_a_property_that_requires_nothing_is_a_finding_among_others(
    build: Build, explore: Explore, flawed: Property, finding: str
) -> None:
    run = partial(checking, build, explore)
    assert_reported_in_every_position(Flaw(finding=finding), run, flawed, neighbours_of(flawed))


# --- the bounds --------------------------------------------------------------------------------

NO_OVERTIME = Bound("no overtime", never_seeing("overtime"))


@dataclass(frozen=True)
class Worker(Protocol[str, str]):
    """The steps of a :class:`Task` with overtime, as those of a node."""

    nodes: tuple[NodeId, ...] = node_ids(1)

    def start(self, node: NodeId) -> Step[str]:
        return Step("idle")

    def timers(self, state: str) -> tuple[str, ...]:
        return tuple(Task(overtime=True).work(state))

    def fire(self, state: str, timer: str) -> Step[str]:
        return Step(timer)


WITH_OVERTIME = pytest.mark.parametrize("protocol", [Worker(), Task(overtime=True)], ids=repr)
ENDS = named("ends", Kind.EVENTUALLY, Subject.NODE, lambda state: state in {"done", "late"})


@WITH_OVERTIME
@pytest.mark.parametrize("explore", SEARCHES)
def test_a_property_that_is_pending_at_a_bound_is_undecided_among_decided_ones(
    explore: Explore, protocol: Protocol[Any, Any]
) -> None:
    def run(properties: Sequence[Property]) -> Report:
        model = Model(protocol=protocol, properties=tuple(properties), bounds=(NO_OVERTIME,))
        return explore(model)

    assert_reported_in_every_position(INCOMPLETE, run, ENDS, neighbours_of(ENDS))


@WITH_OVERTIME
@pytest.mark.parametrize(
    ("flawed", "flaw"),
    [
        (NO_OVERTIME, INCOMPLETE),
        (Bound("no answer", lambda _: None), NOT_BOOLEAN),
    ],  # that is the flaw
    ids=["prunes", "no answer"],
)
@pytest.mark.parametrize("explore", SEARCHES)
def test_a_bound_has_its_effect_among_bounds_that_prune_nothing(
    explore: Explore, flawed: Bound, flaw: Flaw, protocol: Protocol[Any, Any]
) -> None:
    def run(bounds: Sequence[Bound]) -> Report:
        return explore(Model(protocol=protocol, properties=(ENDS,), bounds=tuple(bounds)))

    healthy = [Bound("never lost", never_seeing("lost")), Bound("not empty", bool)]
    assert_reported_in_every_position(flaw, run, flawed, healthy)
