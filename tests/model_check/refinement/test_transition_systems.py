"""A transition system refines a spec by a function of its state, and may be linearizable."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field, replace
from itertools import count
from pathlib import Path
from typing import Any, Literal

import pytest
from frozendict import frozendict
from inline_snapshot import snapshot

from paxiom import (
    CallMonitor,
    Model,
    ModelError,
    Report,
    Run,
    TransitionSystem,
    UserError,
    Value,
    Verdict,
    action,
    always,
    check,
    linearizable,
    logic,
    replay,
    simulate,
    values,
    verify,
)
from paxiom.logic import Action, Fact, Formula, Refinement, Relation, Sort, Spec, refined
from paxiom.model_check.explore.check import search
from paxiom.model_check.explore.plan import Options
from paxiom.model_check.explore.transition_systems import audits, batched
from paxiom.spec.properties.linearizability import Calls, Read, Register, Write
from support.helpers.following import following_small_blocks

REFINES = "refines Mutex"


class Process(Sort):
    """A client of the lock."""


class Mutex(Spec):
    """A process asks for the lock, gets it when it is free, and gives it back."""

    waits: Relation[Process]
    holds: Relation[Process]

    @logic.action
    def ask(self, p: Process) -> Action:
        return logic.when(~self.holds(p)).then(self.waits.add(p))

    @logic.action
    def enter(self, p: Process) -> Action:
        is_free = logic.forall(Process, lambda q: ~self.holds(q))
        return logic.when(self.waits(p), is_free).then(self.waits.remove(p), self.holds.add(p))

    @logic.action
    def leave(self, p: Process) -> Action:
        return logic.when(self.holds(p)).then(self.holds.remove(p))

    @logic.safety
    def exclusion(self, p: Process, q: Process) -> Formula:
        return logic.implies(self.holds(p) & self.holds(q), p == q)

    @logic.reachable("ask", "enter")
    def some_holder(self, p: Process) -> Formula:
        return self.holds(p)


Pcs = frozendict[Value, Literal["idle", "ready", "waiting", "holding"]]


@dataclass(frozen=True)
class Lock(TransitionSystem[Pcs]):
    """The step to "ready" is invisible in the spec."""

    names: tuple[Value, ...]
    flaw: str = ""

    def initial(self) -> Iterator[Pcs]:
        yield frozendict.fromkeys(self.names, "idle")
        if self.flaw == "start":
            yield frozendict.fromkeys(self.names, "waiting")

    @action(name=lambda self: self.names)
    def proceed(self, pcs: Pcs, name: Value) -> Iterator[Pcs]:
        pc = pcs[name]
        if pc == "idle":
            yield pcs.set(name, "ready")
        elif pc == "ready":
            yield pcs.set(name, "waiting")
        elif pc == "holding":
            yield pcs.set(name, "waiting" if self.flaw == "update" else "idle")
        elif self.flaw == "guard" or "holding" not in pcs.values():
            yield pcs.set(name, "holding")


def facts(pcs: Pcs) -> Iterator[Fact]:
    for name, pc in pcs.items():
        if pc == "waiting":
            yield Fact("waits", (name,))
        if pc == "holding":
            yield Fact("holds", (name,))


@always
def one_holder(pcs: Pcs) -> bool:
    return sum(pc == "holding" for pc in pcs.values()) <= 1


def mapped(flaw: str = "", mapping: Any = facts, size: int = 2, **fields: Any) -> Model:
    names = values(size)
    base = Model(protocol=Lock(names, flaw), **{"properties": (one_holder,), **fields})
    return refined(base, mapping, Refinement(Mutex().system, {Process: names}))


@pytest.fixture(autouse=True)
def few_audits(monkeypatch: pytest.MonkeyPatch) -> None:
    """An audit of every state would find what the search itself has missed."""
    monkeypatch.setattr(audits, "AUDIT_CALLS", 0)


def outcome(report: Report) -> tuple[object, ...]:
    return report.verdict, len(report.trace.steps) if report.trace else None


def explanation(report: Report) -> str | None:
    assert report.trace
    assert report.trace.property
    return report.trace.property.explanation


def test_a_correct_system_refines_its_spec() -> None:
    report = check(mapped())

    assert report.verdict is report[REFINES].verdict is Verdict.HOLDS
    assert report["exclusion"].verdict is Verdict.HOLDS


def test_a_wrong_guard_is_explained_by_the_guard_of_the_spec() -> None:
    report = check(mapped("guard"), properties=[REFINES])

    assert outcome(report) == (Verdict.VIOLATED, 6)
    assert explanation(report) == snapshot(
        "enter(p=b): the guard ∀ q: Process. ¬holds(q) does not hold, because holds(a)."
    )


def test_a_wrong_update_fails_although_the_system_is_safe() -> None:
    report = check(mapped("update"))

    assert (report.violated, outcome(report)) == (REFINES, (Verdict.VIOLATED, 4))
    assert explanation(report) == snapshot(
        "The step takes 2 actions of the spec: leave(p=a), ask(p=a). To allow that, pass steps=2 to Refinement."
    )
    assert check(mapped("update").unrefined()).verdict is Verdict.HOLDS


def test_every_initial_state_must_be_one_of_the_spec() -> None:
    with pytest.raises(UserError, match="not an initial state of the spec"):
        mapped("start")


def test_so_must_those_of_a_protocol_that_is_replaced_later() -> None:
    with pytest.raises(UserError, match="not an initial state of the spec"):
        replace(mapped(), protocol=Lock(values(2), "start"))


def test_an_observation_cannot_be_replaced_later() -> None:
    everyone_waits = frozenset(Fact("waits", (name,)) for name in values(2))

    with pytest.raises(UserError, match="give observe= to the model before refined"):
        replace(mapped(), observe=lambda _: everyone_waits)


def test_a_replaced_protocol_is_checked_against_the_chosen_properties() -> None:
    model = mapped().without(["exclusion"])
    variant = replace(model, protocol=Lock(values(2), "guard"))

    assert [prop.name for prop in variant.properties] == [prop.name for prop in model.properties]
    assert check(variant).violated == REFINES


@pytest.mark.parametrize("reference", [False, True])
def test_a_mapping_without_facts_is_vacuous(*, reference: bool) -> None:
    assert check(mapped(mapping=lambda _: ()), reference=reference).verdict is Verdict.VACUOUS


@pytest.mark.parametrize("reference", [False, True])
def test_a_mapping_that_remembers_its_calls_is_rejected(*, reference: bool) -> None:
    """Every second call hides the facts, and with them the wrong update."""
    calls = count()

    def flickering(pcs: Pcs) -> list[Fact]:
        return list(facts(pcs)) if next(calls) % 2 else []

    with pytest.raises(ModelError, match=r"flickering .* keeps state outside"):
        check(mapped("update", flickering), reference=reference)


@pytest.mark.parametrize(
    ("mapping", "complaint"),
    [
        (CallMonitor(), "needs a function from a state to its facts"),
        (lambda pcs: [("holds", (name,)) for name in pcs], "is not a Fact"),
        (lambda pcs: [Fact("hold", (name,)) for name in pcs], "hold"),
        (lambda _: [Fact("holds", ("stranger",))], "stranger"),
        (lambda _: None, "NoneType"),
        (lambda pcs: pcs["missing"], "KeyError"),
    ],
)
def test_a_broken_mapping_is_refused(mapping: object, complaint: str) -> None:
    with pytest.raises(UserError, match=complaint):
        check(mapped(mapping=mapping))


@pytest.mark.parametrize("flaw", ["", "guard", "update"])
@pytest.mark.parametrize("symmetry", [(), (values(3),)], ids=["plain", "symmetric"])
@pytest.mark.thorough
def test_columns_and_symmetry_agree_with_the_reference(flaw: str, symmetry: object) -> None:
    model = mapped(flaw, size=3, symmetry=symmetry)
    expected = check(model, reference=True, symmetry=False)
    with following_small_blocks():
        followed = check(model)

    assert outcome(followed) == outcome(check(model)) == outcome(expected)
    assert bool(expected) == (not flaw)


@pytest.mark.thorough
@pytest.mark.parametrize("flaw", ["", pytest.param("guard", marks=pytest.mark.slow)])
def test_workers_agree_with_the_reference(flaw: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(batched, "START_STATES", 0)
    monkeypatch.setattr(batched, "STATES_PER_LESSON", 0)
    monkeypatch.setattr(batched, "START_SECONDS", 0)
    monkeypatch.setattr(batched, "MIN_BATCH", 2)
    model = mapped(flaw, size=3)
    result = search(model, Options(workers=2))
    steps = len(result.violation.trace) if result.violation else None

    assert (result.verdict, steps) == outcome(check(model, reference=True))
    assert result.workers == 2


@pytest.mark.thorough
def test_a_mapping_that_favours_one_process_breaks_the_symmetry() -> None:
    """The reduction would skip steps that only the mapped process shows to the spec."""
    for name in values(2):

        def of_one(pcs: Pcs, name: Value = name) -> Iterator[Fact]:
            return facts(frozendict({name: pcs[name]}))

        with pytest.raises(ModelError, match="symmetr"):
            check(mapped("", of_one, symmetry=(values(2),)))


def test_walks_find_a_wrong_update() -> None:
    assert simulate(mapped("update"), walks=5).violated == REFINES


@pytest.mark.thorough
def test_unrefined_restores_what_the_properties_observe() -> None:
    def holders(pcs: Pcs) -> int:
        return sum(pc == "holding" for pc in pcs.values())

    @always
    def at_most_one(number: int) -> bool:
        return number <= 1

    fields: dict[str, Any] = {"observe": holders, "properties": (at_most_one,)}

    assert check(mapped(**fields))[REFINES].verdict is Verdict.HOLDS
    assert check(mapped(**fields).unrefined()).verdict is Verdict.HOLDS
    assert check(mapped("guard", **fields).unrefined()).violated == "at most one"


@pytest.mark.thorough
def test_a_saved_trace_replays(tmp_path: Path) -> None:
    found = check(mapped("update"))
    assert found.trace
    Run.load(found.trace, mapped("update")).save(tmp_path / "trace.json")
    again = replay(mapped("update"), tmp_path / "trace.json")

    assert (again.violated, explanation(again)) == (REFINES, explanation(found))
    assert replay(mapped(), tmp_path / "trace.json").verdict is Verdict.PASSED


@pytest.mark.thorough
def test_verify_takes_a_system_through_the_whole_chain() -> None:
    def model(*, nodes: int = 2) -> Model:
        return mapped(size=nodes)

    report = verify(model)

    assert report.verdict is Verdict.HOLDS
    assert all(report.parts)
    assert Verdict.PROVED in {part.verdict for part in report.parts}
    assert [part.name for part in report.parts] == snapshot(
        [
            "the code refines the spec",
            "the spec is safe",
            "the model's own properties hold",
            "the code is safe with more nodes",
        ]
    )


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("model", "verdict"),
    [
        (lambda: mapped("update"), Verdict.VIOLATED),
        (lambda: mapped(mapping=lambda _: ()), Verdict.VACUOUS),
        (
            lambda: mapped(properties=(always(lambda pcs: "ready" not in pcs.values()),)),
            Verdict.VIOLATED,
        ),
    ],
    ids=["no refinement", "no facts", "a property of its own"],
)
def test_verify_fails_if_one_link_does(model: Callable[[], Model], verdict: Verdict) -> None:
    assert verify(model()).verdict is verdict


# --- linearizability ---------------------------------------------------------------------------


@dataclass(frozen=True)
class Store:
    """The answer of each client that has begun its one call, and is not done."""

    pending: frozendict[str, int | None] = frozendict()
    done: frozenset[str] = frozenset()
    primary: int = 0
    backup: int = 0
    calls: Calls = field(default_factory=Calls)


@dataclass(frozen=True)
class Replicated(TransitionSystem[Store]):
    """One client writes to the primary, and the other reads one of the two copies."""

    reads_backup: bool

    def initial(self) -> Iterator[Store]:
        yield Store()

    @action(client=("reader", "writer"))
    def begin(self, store: Store, client: str) -> Iterator[Store]:
        if client in store.pending or client in store.done:
            return
        if client == "writer":
            calls = store.calls.invoke(client, Write(1))
            yield replace(store, calls=calls, primary=1, pending=store.pending | {client: None})
        else:
            value = store.backup if self.reads_backup else store.primary
            calls = store.calls.invoke(client, Read())
            yield replace(store, calls=calls, pending=store.pending | {client: value})

    @action(client=("reader", "writer"))
    def end(self, store: Store, client: str) -> Iterator[Store]:
        if client in store.pending and client not in store.done:
            calls = store.calls.respond(client, store.pending[client])
            yield replace(store, calls=calls, done=store.done | {client})

    @action
    def copy(self, store: Store) -> Iterator[Store]:
        yield replace(store, backup=store.primary)


def register(*, reads_backup: bool, calls: Callable[[Store], Any] = lambda s: s.calls) -> Model:
    prop = linearizable(Register(0), calls=calls)
    return Model(protocol=Replicated(reads_backup), properties=(prop,))


@pytest.mark.parametrize("reference", [False, True])
@pytest.mark.thorough
def test_a_stale_read_fails_only_after_the_write_has_returned(*, reference: bool) -> None:
    stale = check(register(reads_backup=True), reference=reference)

    assert check(register(reads_backup=False), reference=reference).verdict is Verdict.HOLDS
    assert (stale.violated, outcome(stale)) == ("linearizability", (Verdict.VIOLATED, 4))
    assert explanation(stale) == snapshot(
        "The history is not linearizable: writer's write 1 returned None; reader's read, after 1 of writer's calls had returned, returned 0."
    )


@pytest.mark.thorough
def test_a_history_that_is_not_linearizable_replays() -> None:
    trace = check(register(reads_backup=True)).trace
    assert trace

    assert replay(register(reads_backup=True), trace).violated == "linearizability"
    assert replay(register(reads_backup=False), trace).verdict is Verdict.PASSED


def test_a_system_must_say_where_its_calls_are() -> None:
    with pytest.raises(UserError, match="calls="):
        check(
            Model(protocol=Replicated(reads_backup=True), properties=(linearizable(Register(0)),))
        )
