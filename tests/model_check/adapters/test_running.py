"""A function that replaces uuid4 or the clock in a library can reach the node that is running."""

import asyncio
import re
import sys
import threading
import time
import uuid
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from pathlib import Path
from types import ModuleType
from typing import Any

import pytest

from paxiom import (
    Bound,
    FakeClock,
    Faults,
    Model,
    ModelError,
    Node,
    NodeId,
    Subject,
    Verdict,
    always,
    check,
)
from support.helpers.checkout import SOURCE
from support.helpers.command import Run, refused
from support.models.waiting_nodes import N1, N2, exactly, model_of, never, node_of


def next_token() -> str:
    node = Node.current()
    node.tokens = getattr(node, "tokens", 0) + 1
    return f"token {node.tokens}"


class DrawsAtBoot(Node):
    """Draws two tokens in its constructor."""

    def __init__(self, *_: object) -> None:
        self.outcome = next_token(), next_token()


class Library:
    """A class whose ``__new__`` needs the arguments."""

    def __new__(cls, name: NodeId, *_: object) -> Any:
        """Keep the name."""
        instance = super().__new__(cls)
        vars(instance)["owner"] = name
        return instance


class IsAlsoTheLibrary(DrawsAtBoot, Library):
    """A harness that subclasses the library's class."""


async def in_a_task(_: object) -> tuple[str, str]:
    async def draw() -> str:
        await asyncio.sleep(1)
        return next_token()

    return next_token(), await asyncio.create_task(draw())


def in_a_thread(_: object) -> tuple[str, ...]:
    tokens = [next_token()]
    thread = threading.Thread(target=lambda: (time.sleep(1), tokens.append(next_token())))
    thread.start()
    thread.join()
    return tuple(tokens)


@pytest.mark.parametrize(
    "kind",
    [DrawsAtBoot, IsAlsoTheLibrary, node_of(in_a_task), node_of(in_a_thread)],
    ids=["constructor", "two bases", "task", "thread"],
)
def test_each_node_has_a_counter_of_its_own(kind: type[Node]) -> None:
    exactly(model_of(kind, (N1, N2)), ("token 1", "token 2"))


def test_there_is_no_current_node_outside_a_check() -> None:
    with pytest.raises(ModelError, match="only while the code of a node runs"):
        Node.current()


class Named(Node):
    """Finds its name as a library would."""

    def own_name(self) -> str:
        return str(Node.current().name)


def test_observe_gets_the_node_that_it_reads_and_a_property_of_two_gets_none() -> None:
    differ = always(Subject.PAIR)(lambda one, other: one != other)
    model = model_of(Named, (N1, N2), observe=Named.own_name, properties=(differ,))
    asks_both = always(Subject.PAIR)(lambda one, other: one.own_name() == other.own_name())

    assert check(model, reference=True, accept=["no step"]).verdict is Verdict.PASSED
    with pytest.raises(ModelError, match="in observe="):
        check(Model(protocol=model.protocol, properties=(asks_both,)), reference=True)


def takes_over(draw: Callable[[], object]) -> Callable[[Any], bool]:
    """A waiter takes a lock whose version has not changed, although its holder renews it."""

    def program(_: object) -> bool:
        seen = draw()
        time.sleep(3)
        return seen == draw()

    return program


def test_the_advice_for_a_token_keeps_a_correct_lock_correct() -> None:
    def verdict(draw: Callable[[], object]) -> Verdict:
        model = model_of(node_of(takes_over(draw)), properties=(never(bad=True),))
        return check(model, reference=True).verdict

    with pytest.raises(
        ModelError, match=r"a delay, .* Node\.choose\. .* token .* name .* Node\.current"
    ):
        verdict(uuid.uuid4)
    assert verdict(int) is Verdict.VIOLATED  # a constant
    assert verdict(next_token) is Verdict.PASSED


@dataclass
class Member:
    """Draws its id in a method that has no source."""

    id: uuid.UUID = field(default_factory=uuid.uuid4)


def test_a_generated_constructor_is_blamed_on_its_caller() -> None:
    def joins(_: object) -> Member:
        return Member()

    with pytest.raises(ModelError, match=r"joins \(test_running\.py, line \d+\) draws"):
        check(model_of(node_of(joins)), reference=True)


HARNESS = """
import sys, threading
sys.path.insert(0, "site-packages")
from tally import quorum
from paxiom import *

class Case({base}):
    {method}:
        {call}

model = Model(protocol=Objects(Case, ("n1",)), properties=())
"""


@pytest.mark.parametrize(
    ("base", "method", "call"),
    [
        ("Node", "def __init__(self, *_)", "quorum(3)"),
        ("ThreadedNode", "def main(self, _)", "threading.Thread(target=lambda: quorum(3)).start()"),
        ("AsyncNode", "async def main(self, _)", "quorum(3)"),
    ],
    ids=["constructor", "thread", "coroutine"],
)
def test_an_error_at_boot_names_the_line_of_an_installed_library(
    paxiom: Run, base: str, method: str, call: str
) -> None:
    Path("site-packages").mkdir()
    Path("site-packages/tally.py").write_text("def quorum(peers):\n    return len(peers) // 2\n")
    Path("harness.py").write_text(HARNESS.format(base=base, method=method, call=call))
    ran = paxiom("check", "harness.py", "--reference")
    text = ran.out if ran.code == 1 else refused(ran)

    assert re.search(r"tally\.py:2(?!\d)", re.sub(r"[\s│|]", "", text))  # the path may be wrapped


def recipe_for_one_clock(monkeypatch: pytest.MonkeyPatch, edit: Callable[[str], str]) -> Any:
    """Run the two files of the guide, after an edit, and return the model function."""
    page = (SOURCE / "docs/existing-code/adapters.md").read_text()
    for name in ("wall_lock", "check_wall_lock"):
        (block,) = re.findall(rf"(# {name}\.py.*?)```", page, re.DOTALL)
        module = ModuleType(name)
        monkeypatch.setitem(sys.modules, name, module)
        Path(f"{name}.py").write_text(edit(block))
        exec(compile(edit(block), f"{name}.py", "exec"), vars(module))  # noqa: S102 - our own page
    return sys.modules["check_wall_lock"].model


def with_threads(source: str) -> str:
    replacements = {
        "await asyncio.gather(*(locker.work(self.seconds) for locker in self.lockers))": (
            "for locker in self.lockers:\n"
            "            threading.Thread(target=locker.work, args=(self.seconds,)).start()"
        ),
        "import asyncio": "import threading, time as unpatched",
        "await asyncio.sleep": "unpatched.sleep",
        "AsyncNode": "ThreadedNode",
        "async ": "",
        "await ": "",
    }
    for old, new in replacements.items():
        source = source.replace(old, new)
    return source


@pytest.mark.thorough
@pytest.mark.parametrize(("seconds", "violated"), [(8, "mutual exclusion"), (6, None)])
def test_the_recipe_for_one_clock_works_with_threads(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, seconds: int, violated: str | None
) -> None:
    monkeypatch.chdir(tmp_path)
    report = check(recipe_for_one_clock(monkeypatch, with_threads)(seconds=seconds))

    assert report.violated == violated
    assert violated or report.strict()


@pytest.mark.thorough
def test_the_goal_of_that_recipe_notices_a_store_whose_lease_never_expires(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    def never_expires(source: str) -> str:
        return source.replace("now >= self.expiry", "not self.expiry")

    monkeypatch.chdir(tmp_path)
    model = recipe_for_one_clock(monkeypatch, never_expires)()
    young = Bound("age <= 20", lambda node: FakeClock.time() - node.booted <= 20)

    assert check(replace(model, bounds=(young,))).verdict is Verdict.VACUOUS


@pytest.mark.thorough
def test_a_property_that_reads_the_clock_needs_time_to_pass(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    def with_one_process(source: str) -> str:
        return source.replace("wall_lock.Locker(self.store), ", "")

    @always(Subject.NODE)
    def within_lease(node: Any) -> bool:
        age = 1000 * round(FakeClock.time() - node.booted, 3)
        return not node.lockers[0].is_working or bool(age <= node.store.expiry)

    monkeypatch.chdir(tmp_path)
    model = replace(
        recipe_for_one_clock(monkeypatch, with_one_process)(), properties=(within_lease,)
    )

    assert not check(model).violated
    assert check(replace(model, timer_budgets={})).violated == "within lease"


class KeepsItsCounter(Node):
    """Draws a token whenever it boots, and keeps the counter on its disk."""

    def __init__(self, name: NodeId, _: object, disk: int | None) -> None:
        counter = (disk or 0) + 1
        Node.persist(counter)
        Node.send(N1, f"{name} {counter}")
        self.received: tuple[str, ...] = ()

    def receive(self, source: NodeId, message: str) -> None:
        self.received += (message,)


def test_a_token_of_the_name_and_a_stored_counter_never_repeats() -> None:
    distinct = always(Subject.NODE)(lambda tokens: len(set(tokens)) == len(tokens))
    model = model_of(
        KeepsItsCounter,
        (N1, N2),
        observe=lambda node: node.received,
        properties=(distinct,),
        faults=Faults(crashes=1),
    )

    assert check(model, reference=True).verdict is Verdict.PASSED
