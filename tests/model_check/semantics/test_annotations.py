"""A field that is annotated with a Literal or an enum is checked, by every method."""

from collections.abc import Callable, Hashable, Iterator, Mapping
from dataclasses import dataclass, make_dataclass, replace
from enum import Enum, Flag, IntEnum, StrEnum, auto
from pathlib import Path
from random import Random
from typing import Annotated, Any, ClassVar, Final, Generic, Literal, NamedTuple, NewType, TypeVar

import pytest
from frozendict import frozendict
from inline_snapshot import snapshot

from paxiom import (
    Bound,
    Model,
    ModelError,
    NodeId,
    Persist,
    Protocol,
    Report,
    Run,
    Send,
    Step,
    Subject,
    TransitionSystem,
    Value,
    Verdict,
    Violated,
    action,
    always,
    check,
    eventually,
    node_ids,
    replay,
    simulate,
    values,
)
from paxiom.model_check.explore.check import search as explore
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.reference import plain
from paxiom.model_check.explore.transition_systems import audits, batched, questions
from paxiom.model_check.explore.walks import direct
from paxiom.model_check.model.model import RAISED
from paxiom.model_check.semantics.annotations import type_error
from paxiom.model_check.targets.load import import_file
from support.helpers.following import following_small_blocks
from support.helpers.sample_sizes import seeds_by_tier

T = TypeVar("T")
Label = Literal["idle", "held"]


class Phase(Enum):
    """Its members equal nothing else."""

    IDLE = auto()
    HELD = auto()


class Word(StrEnum):
    """Its members equal strings."""

    IDLE = auto()
    HELD = auto()


class Level(IntEnum):
    """Its members equal numbers."""

    LOW = 0
    HIGH = 1


class Access(Flag):
    """Its members can be combined."""

    READ = auto()
    WRITE = auto()


class Tagged(NamedTuple, Generic[T]):  # noqa: UP046 - users write this too
    """Its parameter is not the type of all its items."""

    number: int
    tag: T


@pytest.fixture(autouse=True)
def few_audits(monkeypatch: pytest.MonkeyPatch) -> None:
    """An audit of every state would find what the search itself has missed."""
    monkeypatch.setattr(audits, "AUDIT_CALLS", 0)


def record(annotation: object) -> Any:
    """Return a class whose second field has this annotation."""
    return make_dataclass("Record", [("other", int), ("field", annotation)], frozen=True)


def error_of(report: Report) -> str:
    """Return the error of the step at which a counterexample ends."""
    assert (report.verdict, report.violated) == (Verdict.VIOLATED, RAISED)
    assert report.trace
    return report.trace.steps[-1].error or ""


def steps_of(report: Report) -> list[object]:
    assert report.trace
    return [(step.node, step.event, step.error) for step in report.trace.steps]


# --- what an annotation allows -----------------------------------------------------------------

# An annotation, a value that it allows, and one that it does not.
CASES: dict[str, tuple[object, object, object]] = {
    "literal": (Label, "held", "hled"),
    "literal against None": (Label, "idle", None),
    "enum": (Phase, Phase.HELD, "HELD"),
    "enum against its value": (Phase, Phase.IDLE, 1),
    "enum against another": (Phase, Phase.IDLE, Word.IDLE),
    "some members": (Literal[Phase.IDLE], Phase.IDLE, Phase.HELD),
    "StrEnum": (Word, Word.HELD, "held"),
    "IntEnum": (Level, Level.HIGH, 1),
    "flags together": (Access, Access.READ | Access.WRITE, 3),
    "no flag": (Access, Access(0), 0),
    "1 against True": (Literal[0, 1], 1, True),
    "True against 1": (Literal[True], True, 1),
    "optional": (Label | None, None, "none"),
    "optional enum": (Phase | None, None, False),
    "None as a literal": (Literal["idle", None], None, "held"),  # noqa: PYI061
    "two literals": (Label | Literal["done"], "done", "dnoe"),
    "literal or class": (Label | int, 7, "7"),
    "literal or float": (Label | float, 7, "7"),
    "literal or enum": (Label | Phase, Phase.HELD, 2),
    "literal or collection": (Label | tuple[Phase, ...], (Phase.IDLE,), ("idle",)),
    "NewType": (NewType("Stage", Phase), Phase.IDLE, "idle"),
    "Annotated": (Annotated[Label, "a note"], "held", "a note"),
    "Final": (Final[Label], "held", "hled"),
    "tuple": (tuple[Label, ...], ("idle", "held", "idle"), ("idle", "held", "hled")),
    "positions": (tuple[str, Label], ("any", "held"), ("held", "any")),
    "set": (frozenset[Label], frozenset({"idle", "held"}), frozenset({"idle", "hled"})),
    "keys": (frozendict[Label, str], frozendict(idle="x"), frozendict(idle="x", x="idle")),
    "values": (Mapping[str, Label], frozendict(x="idle"), frozendict(x="idle", idle="x")),
    "optional collection": (tuple[Label, ...] | None, None, ("hled",)),
    "nested": (
        frozendict[str, frozenset[tuple[int, Label | None]]],
        frozendict(a=frozenset({(1, None)}), b=frozenset({(2, "held")})),
        frozendict(a=frozenset({(1, None)}), b=frozenset({(2, "hled")})),
    ),
}


@pytest.mark.parametrize("case", CASES)
def test_an_annotation_allows_its_values_and_no_others(case: str) -> None:
    annotation, right, wrong = CASES[case]
    kind = record(annotation)

    assert type_error(kind(0, right)) == ""
    assert type_error(kind(0, wrong)).startswith("TypeError: Record.field ")


UNCHECKED: dict[str, tuple[object, object]] = {
    "a class": (int, "text"),
    "a collection of a class": (tuple[int, ...], ("text", None)),
    "any string": (Label | str, "hled"),
    "Any": (Label | Any, 7),
    "object": (Phase | object, 7),
    "a type variable": (Label | T, 7),
    "Hashable": (Phase | Hashable, 7),
    "two collections": (tuple[Label, ...] | tuple[int, int], (1, 2)),
    "the class of an enum": (type[Phase], Phase),
    "a function": (Callable[[Label], Phase], len),
    "a generic named tuple": (Tagged[Label], Tagged(7, "held")),
    "an equal StrEnum": (Label, Word.HELD),
    "an unknown name": ("Missing", "hled"),
    "prose": ("the label, if any", "hled"),
}


@pytest.mark.parametrize("case", UNCHECKED)
def test_a_value_that_no_literal_or_enum_rules_out_is_not_reported(case: str) -> None:
    annotation, value = UNCHECKED[case]

    assert type_error(record(annotation)(0, value)) == ""


@dataclass(frozen=True)
class Client:
    """A dataclass with a label."""

    pc: Label = "idle"
    usual: ClassVar[Label] = "not a field"


class Pair(NamedTuple):
    """A named tuple with a label."""

    number: int
    pc: Label


HLED: Any = "hled"


@pytest.mark.parametrize("kind", [Client, lambda pc: Pair(0, pc)], ids=["dataclass", "named tuple"])
def test_a_record_is_found_at_any_depth(kind: Callable[[str], object]) -> None:
    def places(inner: object) -> list[object]:
        return [
            inner,
            (1, (Client(), inner)),
            frozenset({Client(), inner}),
            frozendict(a=Client(), b=inner),
            frozendict({Client(): 1, inner: 2}),
            record(Any)(0, Tagged(0, inner)),
        ]

    assert not any(map(type_error, places(kind("held"))))
    assert all(".pc is 'hled'" in type_error(place) for place in places(kind(HLED)))


def test_a_subclass_inherits_an_annotation_unless_it_gives_its_own() -> None:
    timed = make_dataclass("Timed", [("left", int, 0)], bases=(Client,), frozen=True)
    wider = make_dataclass("Wider", [("pc", Literal["done"], "done")], bases=(Client,), frozen=True)
    loose = make_dataclass("Loose", [("pc", str, "")], bases=(Client,), frozen=True)
    methods = type("Methods", (Pair,), {})

    assert "Timed.pc is 'done'" in type_error(timed("done"))
    assert "Methods.pc is 'done'" in type_error(methods(0, "done"))
    assert "Wider.pc is 'idle'" in type_error(wider("idle"))
    assert type_error(wider("done")) == type_error(loose("done")) == ""


POSTPONED = """
from __future__ import annotations

from dataclasses import dataclass
from enum import Enum
from typing import TYPE_CHECKING, Literal, NamedTuple

if TYPE_CHECKING:
    from elsewhere import Missing


@dataclass(frozen=True)
class Job:
    class Kind(Enum):
        SHORT = 1

    owner: Missing
    stage: Stage
    kind: Kind = Kind.SHORT


class Note(NamedTuple):
    stages: tuple[Stage, ...]


Stage = Literal["new", "old"]
"""


def test_postponed_annotations_are_checked_beside_one_that_cannot_be_resolved(
    tmp_path: Path,
) -> None:
    (tmp_path / "postponed.py").write_text(POSTPONED)
    module = import_file(tmp_path / "postponed.py")

    assert type_error((module.Job("anyone", "new"), module.Note(("old",)))) == ""
    assert "Job.stage is 'odl'" in type_error(module.Job("anyone", "odl"))
    assert "Job.kind is 1" in type_error(module.Job("anyone", "new", 1))
    assert "Note.stages holds 'odl'" in type_error(module.Note(("new", "odl")))


def test_a_recursive_alias_is_checked() -> None:
    names: dict[str, Any] = {"Label": Label}
    exec("type Tree = Label | tuple[Tree, ...]", names)  # noqa: S102 - newer syntax
    kind = record(names["Tree"])

    assert type_error(kind(0, ("idle", ("held",)))) == ""
    assert "holds 'hled'" in type_error(kind(0, ("idle", ("hled",))))


def test_an_error_names_the_field_the_value_and_what_is_allowed() -> None:
    wrong = Client(HLED), record(tuple[Phase | None, ...])(0, (None, 1))

    assert list(map(type_error, wrong)) == snapshot(
        [
            "TypeError: Client.pc is 'hled' (did you mean held?), but its annotation allows only 'idle', 'held'",
            "TypeError: Record.field holds 1, but its annotation allows only any Phase, None",
        ]
    )


def test_the_error_of_a_set_does_not_depend_on_its_order() -> None:
    kind = record(frozenset[Literal[1]])
    assert list(frozenset([0, 8])) != list(frozenset([8, 0]))

    assert type_error(kind(0, frozenset([0, 8]))) == type_error(kind(0, frozenset([8, 0]))) != ""


# --- every method ------------------------------------------------------------------------------


@dataclass(frozen=True)
class Worker:
    """A process or a node."""

    pc: Label = "idle"
    count: int = 0


Workers = frozendict[Value, Worker]


@dataclass(frozen=True)
class Shared(TransitionSystem[Workers]):
    """Each worker counts to 3. The one that brings the sum to ``total`` writes ``label``."""

    names: tuple[Value, ...]
    label: Any
    total: int

    def initial(self) -> Iterator[Workers]:
        yield frozendict.fromkeys(self.names, Worker())

    @action(name=lambda self: self.names)
    def work(self, workers: Workers, name: Value) -> Iterator[Workers]:
        if workers[name].count < 3:
            total = sum(worker.count for worker in workers.values()) + 1
            pc: Any = self.label if total == self.total else "idle"
            yield workers | {name: Worker(pc, workers[name].count + 1)}


@always
def counts_are_small(workers: Workers) -> bool:
    return all(worker.count <= 3 for worker in workers.values())


def shared(label: str, size: int = 2, total: int = 3) -> Model:
    return Model(protocol=Shared(values(size), label, total), properties=(counts_are_small,))


@dataclass(frozen=True)
class Nodes(Protocol[Worker, Hashable]):
    """Each node counts to 3. Its last step puts ``label`` into one ``place``."""

    label: Any
    place: str
    nodes: tuple[NodeId, ...] = node_ids(2)

    def start(self, node: NodeId) -> Step[Worker]:
        return Step(Worker(self.label) if self.place == "start" else Worker())

    def timers(self, state: Worker) -> tuple[str, ...]:
        return ("work",) if state.count < 3 else ()

    def fire(self, state: Worker, timer: Hashable) -> Step[Worker]:
        after = replace(state, count=state.count + 1)
        match after.count, self.place:
            case 3, "state":
                return Step(replace(after, pc=self.label))
            case 3, "message":
                return Step(after, [Send(node, Pair(0, self.label)) for node in self.nodes])
            case 3, "disk":
                return Step(after, [Persist(Client(self.label))])
            case _:
                return Step(after)

    def receive(self, state: Worker, source: NodeId, message: Hashable) -> Step[Worker]:
        return Step(state)


@always(Subject.NODE)
def count_is_small(worker: Worker) -> bool:
    return worker.count <= 3


def nodes(label: str, place: str = "state") -> Model:
    return Model(protocol=Nodes(label, place), properties=(count_is_small,))


def in_engine(model: Model, **options: Any) -> Report:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(plain, "MAX_WORK", 0)
        return check(model, shortest=True, **options)


def with_symmetry(model: Model) -> Report:
    names = model.protocol.names if isinstance(model.protocol, Shared) else model.nodes
    return in_engine(replace(model, symmetry=(names,)), workers=1)


def with_liveness(model: Model) -> Report:
    if isinstance(model.protocol, Shared):
        ends = eventually(lambda workers: all(worker.count == 3 for worker in workers.values()))
    else:
        ends = eventually(Subject.NODE)(lambda worker: worker.count == 3)
    return check(replace(model, properties=(*model.properties, ends)))


SEARCHES = [
    pytest.param(check, id="plain"),
    pytest.param(with_liveness, id="liveness"),
    pytest.param(in_engine, id="engine", marks=pytest.mark.thorough),
    pytest.param(with_symmetry, id="symmetry", marks=pytest.mark.thorough),
]
KINDS = pytest.mark.parametrize("build", [shared, nodes])
Build = Callable[[str], Model]


@KINDS
@pytest.mark.parametrize("search", SEARCHES)
def test_a_search_finds_the_shortest_trace_of_the_reference(
    build: Build, search: Callable[[Model], Report]
) -> None:
    expected = check(build(HLED), reference=True)
    report = search(build(HLED))

    assert "Worker.pc is 'hled'" in error_of(expected)
    assert error_of(report) == error_of(expected)
    assert len(steps_of(report)) == len(steps_of(expected)) == 3
    assert search(build("held")).verdict is Verdict.HOLDS


@pytest.mark.usefixtures("by_columns")
@pytest.mark.parametrize("search", [check, with_symmetry, with_liveness])
def test_a_search_by_columns_finds_a_shortest_trace(search: Callable[[Model], Report]) -> None:
    report = search(shared(HLED, total=5))

    assert "Worker.pc is 'hled'" in error_of(report)
    assert len(steps_of(report)) == 5


@pytest.mark.thorough
def test_two_workers_of_the_engine_find_the_same_trace() -> None:
    alone, together = (in_engine(nodes(HLED), workers=workers) for workers in (1, 2))

    assert "Worker.pc is 'hled'" in error_of(together)
    assert steps_of(together) == steps_of(alone)


@pytest.mark.parametrize("build", [shared, pytest.param(nodes, marks=pytest.mark.thorough)])
def test_a_walk_finds_the_label(build: Build) -> None:
    assert "Worker.pc is 'hled'" in error_of(simulate(build(HLED), walks=5))
    assert simulate(build("held"), walks=5).verdict is Verdict.PASSED


def test_walks_in_rounds_find_the_label(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(direct, "FIRST_WORK", 0)
    monkeypatch.setattr(direct, "MIN_WALKS", 1)
    monkeypatch.setattr(direct, "COST_OF_PLAIN_CALL", 1e-9)
    monkeypatch.setattr(questions, "MIN_LANES", 1)
    monkeypatch.setattr(direct._DirectWalker, "_choose_move", None)  # noqa: SLF001 - no single step
    report = simulate(shared(HLED, total=5), walks=50)

    assert "Worker.pc is 'hled'" in error_of(report)
    assert len(steps_of(report)) == 5


@KINDS
def test_a_run_stops_at_the_step_that_writes_the_label(build: Build) -> None:
    run = Run(build(HLED))
    run.take(run.enabled[0])
    run.take(run.enabled[0])

    with pytest.raises(Violated, match=r"Worker\.pc is 'hled'"):
        run.take(run.enabled[0])


@KINDS
def test_a_saved_trace_fails_again_until_the_label_is_repaired(
    build: Build, tmp_path: Path
) -> None:
    found = check(build(HLED))
    assert found.trace
    Run.load(found.trace, build(HLED)).save(tmp_path / "trace.json")

    assert steps_of(replay(build(HLED), tmp_path / "trace.json")) == steps_of(found)
    assert replay(build("held"), tmp_path / "trace.json").verdict is Verdict.PASSED


@pytest.mark.parametrize("search", [check, pytest.param(in_engine, marks=pytest.mark.thorough)])
@pytest.mark.parametrize(("place", "field"), [("message", "Pair.pc"), ("disk", "Client.pc")])
def test_messages_and_disk_records_are_checked(
    place: str, field: str, search: Callable[[Model], Report]
) -> None:
    assert f"{field} is 'hled'" in error_of(search(nodes(HLED, place)))
    assert not search(nodes("held", place)).violated


def test_the_initial_state_of_a_node_is_checked() -> None:
    with pytest.raises(ModelError, match=r"Worker\.pc is 'hled'"):
        check(nodes(HLED, "start"))


@pytest.mark.parametrize(
    "search", [check, simulate, Run, lambda model: check(model, reference=True)]
)
def test_each_initial_state_of_a_system_is_checked(search: Callable[[Model], object]) -> None:
    class Wrong(Shared):
        def initial(self) -> Iterator[Workers]:
            yield from super().initial()
            yield frozendict.fromkeys(self.names, Worker(HLED))

    with pytest.raises(ModelError, match=r"Worker\.pc is 'hled'"):
        search(replace(shared("held"), protocol=Wrong(values(2), "held", 3)))


# --- bounds, and values that equal a right one -------------------------------------------------


@pytest.mark.parametrize("reference", [False, True])
def test_the_state_of_a_node_outside_a_bound_is_not_checked(*, reference: bool) -> None:
    model = replace(nodes(HLED), bounds=(Bound("low", lambda worker: worker.count < 3),))

    assert not check(model, reference=reference).violated


@dataclass(frozen=True)
class Line(TransitionSystem[Any]):
    """A counter. ``jump`` adds 100, and both actions take the field of a count from a table."""

    kind: Any
    fields: tuple[Any, ...]

    def initial(self) -> Iterator[Any]:
        yield self.kind(0, self.fields[0])

    @action
    def advance(self, state: Any) -> Iterator[Any]:
        if state.other + 1 < len(self.fields):
            yield self.kind(state.other + 1, self.fields[state.other + 1])

    @action
    def jump(self, state: Any) -> Iterator[Any]:
        if state.other < len(self.fields):
            yield self.kind(100, self.fields[-1])


def line(annotation: object, *fields: object, limit: int) -> Model:
    return Model(
        protocol=Line(record(annotation), fields),
        properties=(always(lambda state: state.other >= 0),),
        bounds=(Bound("low", lambda state: state.other <= limit),),
    )


@pytest.mark.usefixtures("both_evaluations")
@pytest.mark.thorough
def test_a_label_is_reported_only_once_it_is_within_the_bounds() -> None:
    """From the first state on, ``jump`` shows the search the wrong label outside the bound."""
    fields = "idle", "held", "idle", "held", "idle", HLED
    outside, within = (line(Label, *fields, limit=limit) for limit in (4, 5))

    assert not check(outside).violated
    assert not check(outside, reference=True).violated
    assert steps_of(check(within)) == steps_of(check(within, reference=True))
    assert len(steps_of(check(within))) == 5


@pytest.mark.usefixtures("both_evaluations")
@pytest.mark.parametrize("case", ["StrEnum", "IntEnum", "1 against True", "True against 1"])
def test_a_wrong_value_is_found_after_an_equal_right_one(case: str) -> None:
    annotation, right, wrong = CASES[case]
    model = line(annotation, right, right, right, right, wrong, right, limit=10)

    assert f"Record.field is {wrong!r}" in error_of(check(model))
    assert steps_of(check(model)) == steps_of(check(model, reference=True))


# --- columns against the reference -------------------------------------------------------------


@dataclass(frozen=True)
class Board:
    """A state with a label in each kind of place."""

    workers: tuple[Worker, ...]
    notes: frozenset[Pair] = frozenset()
    last: Label | None = None
    labels: frozendict[int, Label] = frozendict()
    free: str = ""  # may hold the wrong label, so that the search knows it from elsewhere


@dataclass(frozen=True)
class Rare(TransitionSystem[Board]):
    """Only one worker, at one tuple of counts, writes ``label``."""

    counts: tuple[int, ...]
    culprit: int
    place: str
    label: Any

    def initial(self) -> Iterator[Board]:
        yield Board((Worker(),) * len(self.counts), free=self.label)

    @action(i=lambda self: range(len(self.counts)))
    def work(self, board: Board, i: int) -> Iterator[Board]:
        if board.workers[i].count == 2:
            return
        counts = tuple(worker.count for worker in board.workers)
        label: Any = self.label if i == self.culprit and counts == self.counts else "held"
        worker = Worker(label if self.place == "record" else "held", counts[i] + 1)
        board = replace(board, workers=(*board.workers[:i], worker, *board.workers[i + 1 :]))
        if self.place == "set":
            board = replace(board, notes=board.notes | {Pair(i, label)})
        elif self.place == "field":
            board = replace(board, last=label)
        elif self.place == "mapping":
            board = replace(board, labels=board.labels | {i: label})
        yield board


@always
def has_workers(board: Board) -> bool:
    return len(board.workers) > 0


def compare_with_reference(seed: int) -> bool:
    """Return whether the wrong label of this seed is within its bound."""
    rng = Random(seed)  # noqa: S311 - no secret
    counts = tuple(rng.choices(range(3), weights=(1, 3, 1), k=3))
    culprit = rng.randrange(3)
    place = ("record", "set", "field", "mapping")[seed % 4]
    limit = rng.randint(4, 6)
    model = Model(
        protocol=Rare(counts, culprit, place, HLED),
        properties=(has_workers,),
        bounds=(Bound("low", lambda board: sum(one.count for one in board.workers) <= limit),),
    )
    expected = check(model, reference=True)
    with following_small_blocks():
        report = check(model)

    is_written = counts[culprit] < 2 and sum(counts) < limit
    assert report.violated == expected.violated == (RAISED if is_written else None), seed
    if is_written:
        assert error_of(report) == error_of(expected), seed
        assert len(steps_of(report)) == len(steps_of(expected)) == sum(counts) + 1, seed
    return is_written


@seeds_by_tier(thorough=8, slow=100)
def test_columns_find_a_rare_label_as_the_reference_does(seeds: range) -> None:
    assert set(map(compare_with_reference, seeds)) == {False, True}


@pytest.mark.thorough
def test_large_batches_and_two_workers_find_a_rare_label(monkeypatch: pytest.MonkeyPatch) -> None:
    """The label is written in one of the 393 states of the widest level."""
    monkeypatch.setattr(batched, "START_SECONDS", 0)
    system = Rare((2, 0, 1, 1, 1, 0, 2), 3, "record", HLED)
    model = Model(protocol=system, properties=(has_workers,))
    alone, together = (explore(model, Options(workers=workers)) for workers in (1, 2))

    assert alone.violation
    assert "Worker.pc is 'hled'" in str(alone.violation.trace.steps[-1].outcome.error)
    assert len(alone.violation.trace) == 8
    assert (together.workers, together.violation) == (2, alone.violation)


@dataclass(frozen=True)
class Inbox:
    """A field that holds tuples of several forms."""

    message: tuple[Literal["ping"]] | tuple[Literal["vote"], int]


@pytest.mark.parametrize(
    ("message", "is_allowed"), [(("ping",), True), (("vote", 1), True), (("vot", 1), False)]
)
def test_the_tag_of_a_union_of_tuples_is_checked(message: Any, *, is_allowed: bool) -> None:
    assert (type_error(Inbox(message)) == "") == is_allowed
