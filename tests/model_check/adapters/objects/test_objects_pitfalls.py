"""Nodes that a careless adapter gets wrong. Each must get its true verdict, or be rejected.

n2 sends a, b and c to n1, and the property is that no node sets ``bad``.
"""

import asyncio
import gc
import importlib
import io
import itertools
import logging
import operator
import random
import socket
import sys
import threading
import time
import uuid
from collections import OrderedDict, deque
from collections.abc import Callable, Iterator
from contextlib import closing, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any, ClassVar

import pytest
from frozendict import frozendict

from paxiom import (
    AdapterError,
    Delivery,
    FakeClock,
    Model,
    ModelError,
    Network,
    Node,
    NodeId,
    Objects,
    Protocol,
    Send,
    Step,
    Subject,
    Verdict,
    always,
    node_ids,
)
from paxiom.model_check.explore.diagnostics import confirmation
from paxiom.model_check.explore.reference import explorer as reference
from paxiom.model_check.semantics.purity import user_code

NODES = node_ids(2)
FIFO = Network(delivery=Delivery.FIFO)
Handler = Callable[[Any, str], object]


@always(Subject.NODE)
def never_bad(bad: object) -> bool:
    return not bad


class Base(Node):
    """The node of every case."""

    def __init__(self, name: NodeId, nodes: tuple[NodeId, ...], disk: Any) -> None:
        self.bad = False
        self.seen: Any = {}
        self.kept: Any = None
        for each in "abc" if name == nodes[1] else "":
            self.send(nodes[0], each)


def verdict(handler: Handler, network: Network | None = None, **options: Any) -> Verdict:
    class Case(Base):
        def receive(self, source: NodeId, message: str) -> None:
            handler(self, message)

    model = Model(
        protocol=Objects(Case, NODES, **options),
        properties=(never_bad,),
        observe=lambda node: node.bad,
        network=network or Network(),
    )
    result = reference.explore(model)
    confirmation.confirm(model, result.violation)
    assert not result.violation or result.violation.name == never_bad.name
    return result.verdict


@pytest.fixture(autouse=True)
def small_audits(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(confirmation, "MIN_AUDIT_BUDGET", 50)


def alias(node: Any, message: str) -> None:
    if message == "a":
        node.kept = node.seen
    elif node.kept == {}:
        node.seen[message] = 1
        node.bad = bool(node.kept)


def alias_in_a_tuple(node: Any, message: str) -> None:
    node.kept = node.kept or (deque(), [])
    node.seen.setdefault("queue", node.kept[0]).append(message)
    node.bad = len(node.kept[0]) == 3


def alias_through_a_method(node: Any, message: str) -> None:
    node.kept = node.kept or node.seen.setdefault
    node.kept(message)
    node.bad = len(node.seen) == 3


def first_key(node: Any, message: str) -> None:
    node.bad = message == "c" and [*node.seen] == ["b", "a"]
    node.seen[message] = 1


def middle_key(node: Any, message: str) -> None:
    node.bad = message == "c" and [*node.seen][1:2] == ["a"]
    node.seen |= {message: 1, "z": 1} if len(node.seen) == 1 else {message: 1}


def last_item(node: Any, message: str) -> None:
    node.bad = message == "c" and len(node.seen) == 2 and node.seen.popitem()[0] == "a"
    node.seen[message] = 1


def ordered_dict(node: Any, message: str) -> None:
    node.kept = node.kept or OrderedDict(a=1, b=1, c=1)
    node.bad = [*node.kept] == ["a", "c", "b"]
    node.kept.move_to_end(message)


def coins(node: Any, message: str) -> None:
    node.seen[message] = node.choose((0, 1)) and node.choose((1, 2))
    node.bad = node.seen == {"a": 2, "b": 0, "c": 1}


def choice_from_a_set(node: Any, message: str) -> None:
    node.bad = message == "a" and node.choose([*{"x", "y", "z"}]) == "y"


def choice_among_equals(node: Any, message: str) -> None:
    node.kept = [[], []]
    node.choose(node.kept).append(message)
    node.bad = bool(node.kept[1])


def false_then_zero(node: Any, message: str) -> None:
    node.bad = message == "c" and type(node.kept) is int
    node.kept = 0 if message == "b" else False


def deadline(node: Any, _: str) -> None:
    node.kept = node.kept or FakeClock.monotonic() + 5
    FakeClock.sleep(2)
    node.bad = FakeClock.monotonic() > node.kept


def timestamp(node: Any, _: str) -> None:
    node.kept = node.kept or FakeClock.time()
    FakeClock.sleep(0.1)
    node.bad = FakeClock.time() - node.kept == 0.3


ORDERED = first_key, middle_key, last_item
ALIASED = alias, alias_in_a_tuple, alias_through_a_method
CHOOSING = coins, choice_from_a_set, choice_among_equals


@pytest.mark.parametrize(
    "handler", [*ALIASED, *ORDERED, *CHOOSING, ordered_dict, false_then_zero, deadline, timestamp]
)
def test_a_reachable_bug_is_found_and_confirmed(handler: Handler) -> None:
    assert verdict(handler) is Verdict.VIOLATED


def coins_in_order(node: Any, message: str) -> None:
    node.seen[message] = node.choose((0, 1))
    node.bad = "c" in node.seen and "b" not in node.seen


def copy_is_no_alias(node: Any, message: str) -> None:
    if node.kept is None:
        node.kept = {}
        return
    node.seen[message] = 1
    node.bad = bool(node.kept)


def distant_deadline(node: Any, _: str) -> None:
    node.kept = node.kept or FakeClock.monotonic() + 6
    FakeClock.sleep(2)
    node.bad = FakeClock.monotonic() > node.kept


def logs(node: Any, message: str) -> None:
    node.kept = logging.getLogger("pitfalls")
    node.kept.error("got %s", message)


@pytest.mark.parametrize(
    "handler", [coins_in_order, copy_is_no_alias, distant_deadline, logs, *ORDERED]
)
def test_an_unreachable_bug_is_not_reported(handler: Handler) -> None:
    assert verdict(handler, FIFO) is Verdict.PASSED


@pytest.mark.parametrize("handler", ORDERED)
def test_without_dict_order_a_dependence_on_it_is_rejected(handler: Handler) -> None:
    with pytest.raises(AdapterError, match="dict_order="):
        verdict(handler, dict_order=False)


class Shared:
    """State that all nodes share."""

    last: ClassVar[str | None] = None
    ids: ClassVar[Iterator[int]] = itertools.count()
    log: ClassVar[list[str]] = []


REGISTRY: dict[str, list[str]] = {"members": []}
flag = False


def class_attribute(node: Any, message: str) -> None:
    node.bad = message == "c" and Shared.last == "b"
    Shared.last = message


def class_counter(node: Any, _: str) -> None:
    node.bad = next(Shared.ids) < 0


def class_list(node: Any, message: str) -> None:
    node.kept = Shared()
    node.kept.log.append(message)


def global_flag(*_: object) -> None:
    global flag  # noqa: PLW0603
    flag = True


def kept_global(node: Any, message: str) -> None:
    if node.kept is not None:
        node.kept.append(message)
    node.kept = REGISTRY["members"]


def default_argument(_: Any, message: str, log: list[str] = []) -> None:  # noqa: B006
    log.append(message)


@pytest.mark.parametrize(
    ("handler", "name"),
    [
        (class_attribute, "Shared.last"),
        (class_counter, "Shared.ids"),
        (class_list, "Shared.log"),
        (global_flag, "flag"),
        (kept_global, "REGISTRY"),
        (default_argument, "a default argument"),
    ],
)
def test_shared_state_is_rejected_in_every_search(handler: Handler, name: str) -> None:
    for _ in range(2):
        with pytest.raises(AdapterError, match=f"changes .*{name}.*attribute of the node"):
            verdict(handler)


def test_a_declared_cache_may_change(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Shared, "log", [])
    assert verdict(class_list, caches=[Shared.log]) is Verdict.PASSED


def test_the_audit_finds_a_cache_that_matters(monkeypatch: pytest.MonkeyPatch) -> None:
    def remembers(node: Any, message: str) -> None:
        node.kept = True if message == "c" and node in Shared.log else None
        Shared.log.append(node)

    monkeypatch.setattr(Shared, "log", [])
    with pytest.raises(AdapterError, match="differently than it did in the search: kept is True"):
        verdict(remembers, caches=[Shared.log])


LIBRARY = """
from time import monotonic
calls = 0
class Pool:
    idle = []
def count():
    global calls
    calls += 1
def pool(): Pool().idle.append(1)
def late(): return monotonic() < 0
"""


@pytest.mark.parametrize(
    ("function", "error"),
    [
        ("count", r"changes installed_count\.calls"),
        ("pool", r"changes Pool\.idle"),
        ("late", r"late \(installed_late\.py, line 10\) reads the real clock.*FakeClock"),
    ],
)
def test_an_installed_library_is_watched(
    function: str, error: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    name = f"installed_{function}"
    site = tmp_path / "site-packages"
    site.mkdir()
    (site / f"{name}.py").write_text(LIBRARY)
    monkeypatch.syspath_prepend(site)
    call = getattr(importlib.import_module(name), function)
    assert not user_code.is_user_defined(call)

    with pytest.raises(AdapterError, match=error):
        verdict(lambda node, _: setattr(node, "bad", bool(call())))
    del sys.modules[name]


def closure(value: Any) -> Callable[[], object]:
    return lambda: value[0]


async def coroutine(value: str) -> str:
    return value


def result_of(routine: Any) -> object:
    try:
        return routine.send(None)
    except StopIteration as stop:
        return stop.value


@pytest.mark.filterwarnings("ignore:coroutine 'coroutine' was never awaited")
@pytest.mark.parametrize(
    ("make", "read"),
    [
        (closure, operator.call),
        (lambda message: lambda kept=message: kept, operator.call),
        (lambda message: closure([message]), operator.call),
        (lambda message: (each for each in message), next),
        (iter, next),
        (coroutine, result_of),
        (lambda message: threading.Thread(args=message), operator.attrgetter("_args")),
    ],
)
@pytest.mark.parametrize("first", "ab")
def test_a_bug_that_depends_on_what_code_has_captured_is_found(
    make: Callable[[str], object], read: Callable[[Any], object], first: str
) -> None:
    def handler(node: Any, message: str) -> None:
        if message != "c":
            node.kept = make(message)
        elif node.kept:
            node.bad = read(node.kept) == first

    assert verdict(handler) is Verdict.VIOLATED


@pytest.mark.parametrize(
    ("make", "error"),
    [
        (lambda: socket.socket.__new__(socket.socket), "a socket.*Node.send"),
        (lambda: io.BufferedRWPair(io.BytesIO(), io.BytesIO()), "a BufferedRWPair"),
        (lambda: memoryview(b""), "a memoryview.*constants="),
    ],
)
def test_what_cannot_be_stored_is_rejected_with_its_path(
    make: Callable[[], object], error: str
) -> None:
    with pytest.raises(AdapterError, match=rf"self\.seen\['[abc]'\]\[0\] is {error}"):
        verdict(lambda node, message: node.seen.update({message: [make()]}))


def nested(depth: int) -> object:
    value: object = None
    for _ in range(depth):
        value = [value]
    return value


def swallows(node: Any, message: str) -> None:
    try:
        node.send(NODES[0], iter(message))
    except Exception:  # noqa: BLE001
        node.bad = True


@pytest.mark.parametrize(
    ("handler", "error"),
    [
        (lambda *_: time.time(), "reads the real clock.*FakeClock"),
        (lambda *_: random.choice("ab"), "draws a random number.*Node.choose"),  # noqa: S311
        (lambda *_: uuid.uuid4(), "draws a random number"),
        (lambda *_: threading.Thread().start(), "starts a real thread"),
        (lambda *_: socket.socket(), "uses a real socket.*Node.send"),
        (lambda *_: Path(__file__).read_bytes(), "opens a file"),
        (lambda node, _: setattr(node, "kept", int(FakeClock.time())), "the absolute time"),
        (lambda node, _: node.persist([FakeClock.time()]), r"record\[0\] is a time"),
        (lambda node, _: node.choose([]), "at least one option"),
        (lambda node, _: node.emit("done"), "immutable Effect"),
        (lambda node, _: setattr(node, "kept", {Shared()}), "values="),
        (swallows, "message is a str_.*iterator"),
    ],
)
def test_misuse_is_an_error_and_no_violation(handler: Handler, error: str) -> None:
    with pytest.raises(AdapterError, match=error):
        verdict(handler)


def test_a_value_that_is_too_deep_to_store_decides_nothing() -> None:
    assert verdict(lambda node, _: setattr(node, "kept", nested(10_000))) is Verdict.INCOMPLETE


@dataclass(frozen=True)
class FrozenFirstKey(Protocol[frozendict[str, int], str]):
    """Reads the first key of a frozendict, without any adapter."""

    first: str
    nodes: tuple[NodeId, ...] = NODES

    def start(self, node: NodeId) -> Step[frozendict[str, int]]:
        return Step(frozendict(), [Send(NODES[0], each) for each in "abc" if node == NODES[1]])

    def receive(
        self, state: frozendict[str, int], source: NodeId, message: str
    ) -> Step[frozendict[str, int]]:
        bad = len(state) == 2 and message == "c" and next(iter(state)) == self.first
        return Step(state.set("bad" if bad else message, 1))


@pytest.mark.parametrize("first", "ab")
def test_a_pure_protocol_may_not_depend_on_the_order_of_a_frozendict(first: str) -> None:
    protocol = FrozenFirstKey(first)
    model = Model(protocol=protocol, properties=(never_bad,), observe=lambda state: "bad" in state)
    with pytest.raises(ModelError, match="order of a set or mapping"):
        reference.explore(model)


def test_the_first_empty_frozendict_is_no_change_by_the_node(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    class Saver(Node):
        def __init__(self, name: NodeId, nodes: tuple[NodeId, ...], disk: Any) -> None:
            self.persist({})

    module = importlib.import_module("frozendict._frozendict_py")
    monkeypatch.setattr(module, "_empty_frozendict", None)

    assert Objects(Saver, NODES, dict_order=False).start(NODES[0])


@pytest.mark.parametrize("method", ["ensure_future", "call_soon", "call_later"])
def test_work_left_to_an_event_loop_is_rejected_even_if_the_node_catches_that(method: str) -> None:
    def defers(node: Any, _: str) -> None:
        with suppress(Exception):
            if method == "ensure_future":
                with closing(asyncio.sleep(0)) as coroutine:
                    asyncio.ensure_future(coroutine)  # noqa: RUF006 - as libraries do
            elif method == "call_soon":
                asyncio.get_event_loop().call_soon(setattr, node, "bad", 1)
            else:
                asyncio.get_event_loop().call_later(1, setattr, node, "bad", 1)

    with asyncio.Runner(), pytest.raises(AdapterError, match=r"defers .* uses an asyncio event"):
        verdict(defers)


def test_a_callback_of_the_garbage_collector_is_not_the_nodes_code() -> None:
    def allocates(_: Any, __: str) -> None:
        assert [[] for _ in range(3_000)]

    def callback(*_: object) -> None:
        time.monotonic()

    gc.callbacks.append(callback)
    try:
        assert verdict(allocates) is Verdict.PASSED
    finally:
        gc.callbacks.remove(callback)
