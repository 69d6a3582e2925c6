"""Whatever a link of ``verify``, a row or a draw reports alone, the whole reports too.

See support/helpers/parts_alone.py for the relation. The files beside this one apply it to the
properties and the nodes of a model, and to the formulas of a spec.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Annotated, Any

import pytest

from paxiom import (
    Bound,
    Model,
    NodeId,
    Report,
    Send,
    Step,
    Subject,
    Vary,
    Verdict,
    always,
    check,
    eventually,
    node_ids,
    prove,
    reachable,
    simulate,
    suite,
    verify,
)
from paxiom.logic import Formula, Rigid, Spec, axiom
from paxiom.logic import reachable as scenario
from support.helpers.parts_alone import (
    INCOMPLETE,
    NOT_BOOLEAN,
    VACUOUS,
    VIOLATED,
    Flaw,
    assert_reported_in_every_position,
    assert_whole_reports,
    outcome_of,
)
from support.models.one_leader import Election, RiggedElection, Server, Usurping, electing

pytestmark = pytest.mark.usefixtures("plain_first", "little_work")

# --- an election with one defect ---------------------------------------------------------------


@dataclass(frozen=True)
class Unheard(Usurping):
    """The leader sends a message that nobody handles."""

    def fire(self, state: str, timer: str) -> Step[str]:
        return Step("leader", (*super().fire(state, timer).effects, Send(self.nodes[-1], "news")))

    def receive(self, state: str, source: NodeId, message: str) -> None:
        return None


@always(Subject.NODE)
def has_a_state(state: str) -> bool:
    return bool(state)


@always(Subject.NODE)
def never_leads(state: str) -> bool:
    return state != "leader"


@always(Subject.NODE)
def misspelt(state: str) -> bool:
    return state != "laeder" or len(state) > 1


@reachable(Subject.NODE)
def resigns(state: str) -> bool:
    return state == "resigned"


@eventually(Subject.NODE)
def follows(state: str) -> bool:
    return state == "follower"


def election(defect: str, nodes: int = 2) -> Model:
    """Return a model that refines ``Election``, and has the named defect, or "none"."""
    code = Usurping(node_ids(nodes))
    own_properties = {
        "none": has_a_state,
        "violation": never_leads,
        "typo": misspelt,
        "goal": resigns,
        "no-answer": replace(has_a_state, predicate=lambda _: None),  # that is the defect
    }
    match defect:
        case "two-leaders":
            return electing(replace(code, candidates=2), has_a_state)
        case "no-leader":
            return electing(replace(code, candidates=0), has_a_state)
        case "unheard":
            return electing(Unheard(code.nodes), has_a_state)
        case "pruned":
            bound = Bound("no leader", lambda state: state != "leader")
            return replace(electing(code, follows), bounds=(bound,))
        case _:
            return electing(code, own_properties[defect])


UNHEARD = Flaw(warning="never handled")
TYPO = Flaw(finding="which no state has held")
OF_A_SEARCH = {"violation": VIOLATED, "goal": VACUOUS, "typo": TYPO, "no-answer": NOT_BOOLEAN}
OF_A_ROW = {**OF_A_SEARCH, "pruned": INCOMPLETE, "unheard": UNHEARD}
OF_WALKS = {"violation": VIOLATED, "goal": INCOMPLETE, "no-answer": NOT_BOOLEAN}

# --- the links of verify -----------------------------------------------------------------------


def verified(
    usual: Callable[[int], Model], rows: Sequence[str] = ("none",), at: int = 0, larger: str = ""
) -> Report:
    """Verify a chain with links for own properties, for ``rows`` and for more nodes.

    Each row has the named defect, and the model with ``at`` nodes has the defect ``larger``.
    """

    @suite(*(f"--defect {defect} --nodes {size}" for size, defect in enumerate(rows, start=2)))
    def model(nodes: int = 2, defect: str = "") -> Model:
        if defect:
            return election(defect, nodes).unrefined()
        return election(larger, nodes) if nodes == at else usual(nodes)

    return verify(model, cross_check=False, workers=1)


def with_two_nodes(flawed: Model) -> Callable[[int], Model]:
    """Confine a defect to the links that search the defaults."""
    return lambda nodes: flawed if nodes == len(flawed.nodes) else election("none", nodes)


def test_a_chain_without_a_defect_has_all_these_links_and_no_warning() -> None:
    report = verified(partial(election, "none"))

    assert report.strict()
    assert len(report.parts) == 5


@pytest.mark.parametrize(
    ("model", "flaw"),
    [
        (election("two-leaders"), VIOLATED),
        (election("no-leader"), VACUOUS),
        (electing(Unheard()), UNHEARD),  # a search for its own properties would warn too
    ],
    ids=["two leaders", "no leader", "unheard"],
)
def test_verify_reports_what_the_refinement_does_alone(model: Model, flaw: Flaw) -> None:
    assert_whole_reports(flaw, alone=check(model), whole=verified(with_two_nodes(model)))


class TwoWins(Election):
    """Has an impossible scenario."""

    @scenario("win", "win")
    def won_twice(self, n: Server) -> Formula:
        return self.leader(n)


class Miscited(Election):
    """Cites a theorem that does not exist. Only the proof finds that."""

    eligible: Rigid[Server]

    @axiom(because="minorities intersect")
    def all_are_eligible(self, n: Server) -> Formula:
        return self.eligible(n)


@pytest.mark.parametrize(
    ("spec", "flaw"),
    [(RiggedElection, VIOLATED), (TwoWins, VACUOUS), (Miscited, Flaw(finding="does not justify"))],
)
def test_verify_reports_what_the_proof_does_alone(spec: type[Spec], flaw: Flaw) -> None:
    def model(nodes: int) -> Model:
        names = node_ids(nodes)
        rigid = {relation: [(name,) for name in names] for relation in spec().system.rigid}
        return electing(Usurping(names), has_a_state, spec=spec, rigid=rigid)

    assert_whole_reports(flaw, alone=prove(spec(), workers=1), whole=verified(model))


@pytest.mark.parametrize("defect", OF_A_SEARCH)
def test_verify_reports_what_the_own_properties_do_alone(defect: str) -> None:
    model = election(defect)
    alone = outcome_of(check, model.unrefined())
    whole = outcome_of(verified, with_two_nodes(model))

    assert_whole_reports(OF_A_SEARCH[defect], alone=alone, whole=whole)


@pytest.mark.thorough
@pytest.mark.parametrize("defect", ["violation", "goal", "pruned", "no-answer"])
def test_verify_fails_as_a_cheap_row_does_alone(defect: str) -> None:
    """It drops their warnings on purpose, since the defaults may use what the rows leave unused."""
    run = partial(verified, partial(election, "none"))

    assert_reported_in_every_position(OF_A_ROW[defect], run, defect, ["none", "none"])


@pytest.mark.parametrize("nodes", [3, 4])
@pytest.mark.parametrize(
    ("defect", "flaw"),
    [
        ("two-leaders", VIOLATED),
        ("violation", VIOLATED),
        pytest.param("no-answer", NOT_BOOLEAN, marks=pytest.mark.thorough),
    ],
)
def test_verify_fails_as_the_walks_at_a_larger_size_do_alone(
    defect: str, flaw: Flaw, nodes: int
) -> None:
    model = election(defect, nodes)
    if defect != "two-leaders":
        model = model.unrefined()
    alone = outcome_of(simulate, model, walks=2, workers=1)
    whole = outcome_of(verified, partial(election, "none"), at=nodes, larger=defect)

    assert_whole_reports(flaw, alone=alone, whole=whole)


# --- the rows of a suite, and their draws ------------------------------------------------------

SORTS_OF_ROW = {"cheap": "", "sampled": "--walks 2", "drawn": "--walks 4 --draws 2", "costly": ""}


@dataclass(frozen=True)
class Row:
    """A row of one of the ``SORTS_OF_ROW``, whose model has the named defect."""

    sort: str
    defect: str = "none"
    nodes: int = 2

    @property
    def text(self) -> str:
        return f"--defect {self.defect} --nodes {self.nodes} {SORTS_OF_ROW[self.sort]}".strip()


def check_rows(mode: str, rows: Sequence[Row]) -> Report:
    """Check the rows as a "suite" or in a "sweep"."""
    costly = [row.text for row in rows if row.sort == "costly"]
    others = [row.text for row in rows if row.sort != "costly"]

    @suite(*others, costly=costly)
    def model(defect: str = "none", nodes: int = 1, spare: Annotated[int, Vary(0, 1)] = 0) -> Model:
        return election(defect, nodes + spare).unrefined()

    return check(model, suite=mode == "suite", sweep=mode == "sweep", workers=1)


def cases_of_rows() -> Iterator[Any]:
    """Yield every case. The gate takes each defect of a cheap row, and most violations."""
    flaws_by_place = {
        ("suite", "cheap"): OF_A_ROW,
        ("suite", "sampled"): OF_WALKS,
        ("suite", "drawn"): OF_WALKS,
        ("suite", "costly"): OF_A_ROW,
        ("sweep", "cheap"): {"violation": VIOLATED, "typo": TYPO},
        ("sweep", "sampled"): {"violation": VIOLATED},
        ("sweep", "drawn"): {"violation": VIOLATED},
    }
    for (mode, sort), flaws in flaws_by_place.items():
        for defect, flaw in flaws.items():
            is_violation = defect == "violation" and (mode, sort) != ("sweep", "sampled")
            is_in_gate = is_violation or (mode, sort) == ("suite", "cheap")
            marks = () if is_in_gate else pytest.mark.thorough
            yield pytest.param(mode, sort, defect, flaw, marks=marks, id=f"{mode}-{sort}-{defect}")


@pytest.mark.parametrize(("mode", "sort", "defect", "flaw"), list(cases_of_rows()))
def test_a_row_reports_its_defect_among_rows_of_every_sort(
    mode: str, sort: str, defect: str, flaw: Flaw
) -> None:
    """Each half of the healthy rows has one of the same sort, since a suite runs sort by sort."""
    others = [Row(other, nodes=3) for other in ("cheap", "drawn", "costly") if other != sort]
    healthy = [Row(sort, nodes=2), *others, Row(sort, nodes=4)]

    assert_reported_in_every_position(flaw, partial(check_rows, mode), Row(sort, defect), healthy)


@pytest.mark.parametrize(
    ("mode", "defect", "flaw"),
    [
        *(("suite", *case) for case in OF_WALKS.items()),
        ("sweep", "violation", VIOLATED),
        ("sweep", "typo", TYPO),
        ("sweep", "no-answer", NOT_BOOLEAN),
    ],
)
@pytest.mark.usefixtures("no_defaults")  # a goal that they miss is worse than one that walks miss
def test_a_configuration_reports_its_defect_among_the_others_in_a_range(
    mode: str, defect: str, flaw: Flaw
) -> None:
    """A suite draws every value of the range for its one row, and a sweep searches each."""

    def run(defects: Sequence[str]) -> Report:
        def model(index: Annotated[int, Vary(*range(len(defects)))] = 0) -> Model:
            return election(defects[index], nodes=2).unrefined()

        if mode == "sweep":
            return check(model, sweep=True, workers=1)
        return check(suite("--walks 6 --draws 3")(model), suite=True, workers=1)

    assert_reported_in_every_position(flaw, run, defect, ["none", "none"])


# --- a flaw after a part that is forgiven ------------------------------------------------------
# A check goes on after a warning, a goal that some walks have missed, or a search that a sweep has
# cut short. The code that forgives such a part must not forgive the parts after it.


@always(Subject.NODES)
def someone_may_lead(states: tuple[str, ...]) -> bool:
    return any(state != "follower" for state in states)


def test_verify_checks_the_own_properties_after_the_refinement_has_missed_a_goal() -> None:
    def model(nodes: int) -> Model:
        return electing(Usurping(node_ids(nodes), candidates=int(nodes == 2)), someone_may_lead)

    alone = simulate(model(3).unrefined(), walks=2, workers=1)

    assert_whole_reports(VIOLATED, alone=alone, whole=verified(model))


@pytest.mark.parametrize("forgiven", ["goal", "no-leader"])
def test_verify_walks_at_the_next_size_after_a_missed_goal(forgiven: str) -> None:
    def usual(nodes: int) -> Model:
        return election(forgiven if nodes == 3 else "none", nodes)

    assert verified(usual)
    assert verified(usual, at=4, larger="violation").verdict is Verdict.VIOLATED


@pytest.mark.parametrize(
    ("mode", "forgiven"),
    [
        ("suite", Row("cheap", "typo")),
        ("suite", Row("cheap", "unheard")),
        ("sweep", Row("cheap", "goal")),
        ("sweep", Row("drawn", "goal")),
    ],
    ids=str,
)
def test_a_row_reports_its_violation_after_a_row_that_is_forgiven(mode: str, forgiven: Row) -> None:
    report = check_rows(mode, [forgiven, Row(forgiven.sort, "violation", nodes=3)])

    assert report.violated == never_leads.name
