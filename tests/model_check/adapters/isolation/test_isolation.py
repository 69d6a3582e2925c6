"""Shared state and hidden orders that are reached indirectly. n2 sends a, b and c to n1."""

import sys
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from functools import cache, lru_cache
from operator import attrgetter
from pathlib import Path
from typing import Any

import pytest

from paxiom import (
    AdapterError,
    FakeClock,
    Model,
    ModelError,
    Node,
    NodeId,
    Objects,
    Subject,
    Verdict,
    always,
    node_ids,
)
from paxiom.model_check.explore.diagnostics import confirmation
from paxiom.model_check.explore.reference import explorer as reference

Handler = Callable[[Any, str], object]


@always(Subject.NODE)
def never_bad(bad: object) -> bool:
    return not bad


def verdict(handler: Handler, observe: Callable[[Any], object] = attrgetter("bad")) -> Verdict:
    class Case(Node):
        def __init__(self, name: NodeId, nodes: tuple[NodeId, ...], disk: Any) -> None:
            self.bad, self.kept = False, None
            for each in "abc" if name == nodes[1] else "":
                self.send(nodes[0], each)

        def receive(self, source: NodeId, message: str) -> None:
            handler(self, message)

    model = Model(protocol=Objects(Case, node_ids(2)), properties=(never_bad,), observe=observe)
    result = reference.explore(model)
    confirmation.confirm(model, result.violation)
    return result.verdict


@cache
def singleton() -> list[str]:
    return []


@lru_cache(4)
def bounded() -> list[str]:
    return []


class Table(dict[str, int]):
    """Has attributes as well as items, and methods with mutable defaults."""

    last = ""

    @property
    def log(self, shared: list[str] = []) -> list[str]:  # noqa: B006, PLR0206
        return shared

    def __call__(self, shared: list[str] = []) -> list[str]:  # noqa: B006
        return shared


TABLE, LOCAL, RECENT = Table(), threading.local(), {"a": 1, "b": 1, "c": 1}
record = list[str]().append
parity = False


def toggle(*_: object) -> None:
    global parity  # noqa: PLW0603
    parity = not parity


@pytest.mark.parametrize(
    ("handler", "name"),
    [
        (lambda _, message: singleton().append(message), "a cached result of singleton"),
        (lambda _, message: bounded().append(message), "a cached result of bounded"),
        (lambda _, message: setattr(TABLE, "last", message), "TABLE.last"),
        (lambda _, message: setattr(LOCAL, "last", message), "LOCAL.last"),
        (lambda _, message: RECENT.update({message: RECENT.pop(message)}), "RECENT"),
        (lambda _, message: record(message), "record"),
        (lambda _, message: Table().log.append(message), "argument of Table.log"),
        (lambda _, message: Table()().append(message), "argument of Table.__call__"),
        (toggle, "parity"),
    ],
)
def test_shared_state_is_rejected_in_every_search(handler: Handler, name: str) -> None:
    for _ in range(2):
        with pytest.raises(AdapterError, match=f"changes .*{name}, which all nodes"):
            verdict(handler)


def test_a_cached_result_may_be_read_and_kept() -> None:
    @cache
    def letters(message: str) -> list[str]:
        return [message]

    assert verdict(lambda node, message: setattr(node, "kept", letters(message))) is Verdict.PASSED


def test_a_module_that_a_handler_imports_is_watched(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def handler(_: Any, message: str) -> None:
        import imported_late  # noqa: PLC0415

        imported_late.log.append(message)

    (tmp_path / "imported_late.py").write_text("log = []")
    monkeypatch.syspath_prepend(tmp_path)
    for _ in range(2):  # the first search loads the module
        with pytest.raises(AdapterError, match=r"changes imported_late\.log"):
            verdict(handler)
    del sys.modules["imported_late"]


def test_observe_may_not_depend_on_the_order_of_a_set() -> None:
    def observe(node: Any) -> bool:
        return bool(node.kept) and next(iter(node.kept)) == 2

    with pytest.raises(ModelError, match="depends on the order of a set"):
        verdict(lambda node, _: setattr(node, "kept", {1, 2}), observe)


def test_observe_reads_the_time_of_a_live_node() -> None:
    def handler(node: Any, _: str) -> None:
        node.kept = node.kept or FakeClock.time() + 3
        FakeClock.sleep(2)

    def has_expired(node: Any) -> bool:
        return bool(node.kept and FakeClock.time() > node.kept)

    assert verdict(handler, has_expired) is Verdict.VIOLATED


def swallowing(function: Callable[[], object]) -> Handler:
    def handler(node: Any, _: str) -> None:
        node.bad = True
        with suppress(Exception):
            function()
            node.bad = False

    return handler


@pytest.mark.parametrize(
    ("handler", "error"),
    [
        (lambda *_: FakeClock.time_ns(), "time.time_ns, which FakeClock lacks"),
        (swallowing(lambda: FakeClock.gmtime), "time.gmtime, which FakeClock lacks"),
        (swallowing(time.time), "reads the real clock"),
        (lambda node, _: node.choose(3), "at least one option"),
    ],
)
def test_a_fault_of_the_harness_is_no_violation(handler: Handler, error: str) -> None:
    with pytest.raises(AdapterError, match=error):
        verdict(handler)
