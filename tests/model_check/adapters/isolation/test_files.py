"""A node's directory: what a crash leaves of its files, and what a check leaves of it."""

import atexit
import gc
import os
import pickle
import shutil
import stat
import tempfile
from collections import namedtuple
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any, Self

import pytest

from paxiom import (
    AdapterError,
    AsyncNode,
    Faults,
    Model,
    Node,
    NodeId,
    Objects,
    Requests,
    Run,
    Subject,
    ThreadedNode,
    always,
    check,
)
from support.models.waiting_nodes import N1, N2, exactly, model_of, never

FILE = Path("data", "vote")
ONCE = Requests(nodes=(N1,), commands=("update",))
Update = Callable[[Any], object]


@pytest.fixture(autouse=True)
def nothing_is_left(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    monkeypatch.chdir(tmp_path)
    yield
    assert Path.cwd() == tmp_path.resolve()
    assert not [*tmp_path.iterdir()]


def write(path: Path, text: str = "new", *, syncs: bool) -> None:
    with open(path, "w") as file:  # noqa: PTH123 - as libraries do
        file.write(text)
        if syncs:
            file.flush()
            os.fsync(file.fileno())


def rename(text: str = "new", *, syncs: bool) -> None:
    write(Path("temporary"), text, syncs=syncs)
    Path("temporary").replace(FILE)


def append(steps: int, node: Any) -> None:
    file = node.file = getattr(node, "file", None) or FILE.open("a")
    for step in (partial(file.write, "er"), file.flush, partial(os.fsync, file))[:steps]:
        step()


def overwrite(write_at: Callable[[int, bytes, int], object], _: object) -> None:
    descriptor = os.open(FILE, os.O_WRONLY)
    write_at(descriptor, b"a", 0)
    write_at(descriptor, b"b", 1)
    os.close(descriptor)


def storing(update: Update, base: Any = Node, files: str = "written", **options: Any) -> Any:
    """Return a model whose node stores "old", updates that once, and reads it after a crash."""

    class Store(base):
        def __init__(self, name: NodeId, nodes: tuple[NodeId, ...], disk: Any) -> None:
            if disk:
                self.outcome = FILE.read_text("latin-1") if FILE.exists() else "missing"
            else:
                FILE.parent.mkdir(exist_ok=True)
                rename("old", syncs=True)
                self.persist("ready")

        def request(self, command: str) -> None:
            update(self)

    options = {"faults": Faults(crashes=1), "requests": ONCE, **options}
    return model_of(Store, files=files, **options)


UPDATES: dict[str, tuple[Update, list[str], list[str]]] = {  # what else than "old" each mode leaves
    "overwrite": (lambda _: write(FILE, syncs=False), ["", "new"], []),
    "overwrite and sync": (lambda _: write(FILE, syncs=True), ["", "new"], ["new"]),
    "pathlib and bytes": (lambda _: FILE.write_bytes(b"\xff"), ["", "\xff"], []),
    "rename": (lambda _: rename(syncs=False), ["new"], [""]),
    "sync and rename": (lambda _: rename(syncs=True), ["new"], ["new"]),
    "remove": (lambda _: FILE.unlink(missing_ok=True), ["missing"], ["missing"]),
    "pwrite": (partial(overwrite, lambda *x: os.pwrite(*x)), ["ald", "abd"], []),  # noqa: PLW0108
    "writev": (partial(overwrite, lambda fd, x, _: os.writev(fd, [x])), ["ald", "abd"], []),
    "held open": (partial(append, 1), [], []),
    "held open and flushed": (partial(append, 2), ["older"], []),
    "held open and synced": (partial(append, 3), ["older"], ["older"]),
}


@pytest.mark.thorough
@pytest.mark.parametrize("files", ["written", "synced"])
@pytest.mark.parametrize("name", UPDATES)
def test_what_a_crash_leaves(name: str, files: str) -> None:
    update, written, synced = UPDATES[name]

    report = exactly(
        storing(update, files=files), "old", *(synced if files == "synced" else written)
    )

    assert ("loses all writes" if files == "synced" else "keeps all writes") in str(report.overview)


@pytest.mark.thorough
@pytest.mark.parametrize("base", [Node, AsyncNode, ThreadedNode])
def test_a_torn_write_is_confirmed(base: type) -> None:
    model = storing(lambda _: FILE.write_text("new"), base, properties=(never(""),))

    assert check(model, reference=True).violated == "never"


@pytest.mark.parametrize("is_sent_first", [False, True])
def test_a_write_is_ordered_with_a_message(*, is_sent_first: bool) -> None:
    class Voter(Node):
        def request(self, command: str) -> None:
            steps: Any = [partial(self.send, N1, "vote"), partial(Path("vote").write_text, "yes")]
            for step in steps if is_sent_first else steps[::-1]:
                step()

        def receive(self, source: NodeId, message: str) -> None:
            self.outcome = "kept" if Path("vote").exists() else "forgotten"

    model = model_of(Voter, files="written", faults=Faults(crashes=1), requests=ONCE)
    exactly(model, "kept", *["forgotten"] * is_sent_first)


def test_each_node_has_its_own_files_and_a_disk_loss_erases_them() -> None:
    class Diary(Node):
        def __init__(self, name: NodeId, nodes: tuple[NodeId, ...], disk: Any) -> None:
            with Path("boots").open("a") as file:
                file.write("x")
            self.outcome = Path("boots").read_text()

    run = Run(model_of(Diary, (N1, N2), "written", faults=Faults(crashes=1, disk_losses=1)))
    for node, fault in (N1, "crash"), (N2, "disk loss"):
        run.crash(node, fault=fault)
        run.restart(node)

    assert [each.outcome for each in run.nodes.values()] == ["xx", "x"]


@pytest.mark.parametrize(
    "update",
    [
        lambda _: Path("../escaped").write_text("x"),
        lambda _: FILE.rename("../escaped"),
        lambda _: Path(__file__).read_text(),
        lambda _: os.makedirs("../escaped/too"),  # noqa: PTH103
    ],
)
def test_a_path_outside_the_directory_is_rejected(update: Update) -> None:
    with pytest.raises(AdapterError, match=r"test_files.py, line \d+\) uses .* a relative path"):
        check(storing(update), reference=True)


@pytest.mark.parametrize(
    ("update", "error"),
    [
        (lambda _: os.link(FILE, "link"), "makes a link"),
        (lambda _: Path("link").symlink_to(FILE), "makes a link"),
        (lambda _: os.open(FILE, os.O_WRONLY | os.O_SYNC), "O_SYNC"),
    ],
)
def test_what_a_directory_cannot_follow_is_rejected(update: Update, error: str) -> None:
    with pytest.raises(AdapterError, match=error):
        check(storing(update, files="synced"), reference=True)


@pytest.mark.parametrize(("text", "outcomes"), [("old", ()), ("x", ("xld", "x"))])
def test_a_truncation_is_seen(text: str, outcomes: tuple[str, ...]) -> None:
    def update(_: object) -> None:
        with FILE.open("r+") as file:
            file.write(text)
            file.truncate()

    exactly(storing(update), "old", *outcomes)


def test_a_crash_may_come_between_two_truncations() -> None:
    def update(_: object) -> None:
        with FILE.open("r+") as file:
            file.truncate(2)
            file.truncate(1)

    exactly(storing(update), "old", "ol", "o")


def test_a_descriptor_that_is_left_open_is_closed() -> None:
    model = storing(lambda _: os.open(FILE, os.O_RDONLY))
    before = len([*Path("/dev/fd").iterdir()])

    assert check(model, reference=True, accept=["no property"])
    assert len([*Path("/dev/fd").iterdir()]) <= before


class Saving:
    """Saves itself when it is dropped, as a shelf does."""

    def __init__(self) -> None:
        self.cycle = self
        atexit.register(self.__del__)

    def __del__(self) -> None:
        Path("saved").touch()


@pytest.mark.thorough
@pytest.mark.parametrize("base", [Node, AsyncNode])
def test_a_crash_runs_no_finalizer(
    base: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    class Keeper(base):
        def __init__(self, *_: object) -> None:
            self.outcome, self.kept = Path("saved").exists(), Saving()

    monkeypatch.chdir(tmp_path)
    registered = atexit._ncallbacks()  # noqa: SLF001
    exactly(model_of(Keeper, files="written", faults=Faults(crashes=1)), False)  # noqa: FBT003
    gc.collect()

    assert atexit._ncallbacks() == registered  # noqa: SLF001
    assert not [*tmp_path.iterdir()]


def test_a_pickle_does_not_depend_on_the_identity_of_strings() -> None:
    class Pickling(Node):
        def __init__(self, *_: object) -> None:
            same, equal = ["ab"] * 2, ["ab", "".join("ab")]
            self.outcome = pickle.dumps(same) == pickle.dumps(equal)
            first, second = pickle.loads(pickle.dumps([same, same]))  # noqa: S301
            assert first is second

    exactly(model_of(Pickling), True)  # noqa: FBT003


class Tally(Node):
    """Keeps its whole state in a file."""

    def __init__(self, name: NodeId, nodes: tuple[NodeId, ...], disk: Any) -> None:
        pass

    def request(self, command: str) -> None:
        with Path("tally").open("a") as file:
            file.write("x")

    @property
    def outcome(self) -> int:
        return len(Path("tally").read_text()) if Path("tally").exists() else 0


@dataclass(frozen=True, init=False)
class FrozenTally(Tally):
    """The same as a frozen dataclass."""


class NumberTally(Tally, int):
    """The same as a number."""

    def __new__(cls, *_: object) -> Self:
        return super().__new__(cls)


class TupleTally(Tally, namedtuple("Empty", "")):  # noqa: PYI024 - it must be a base
    """The same as a named tuple."""

    def __new__(cls, *_: object) -> Self:
        return super().__new__(cls)


@pytest.mark.parametrize("kind", [Tally, FrozenTally, NumberTally, TupleTally])
def test_files_are_part_of_the_state_of_a_node_that_looks_immutable(kind: type) -> None:
    exactly(model_of(kind, files="synced", requests=replace(ONCE, per_node=2)), 0, 1, 2)


@pytest.mark.parametrize("size", [10, 300])
def test_a_trace_shows_a_large_node_after_a_restart_by_what_differs(size: int) -> None:
    class Configured(Node):
        def __init__(self, name: NodeId, nodes: tuple[NodeId, ...], disk: Any) -> None:
            self.configuration, self.outcome = "x" * size, disk or "new"
            self.persist("used")

    model = model_of(Configured, faults=Faults(crashes=1), properties=(never("used"),))
    text = str(check(model, reference=True))

    assert ("xxx" in text) == (size == 10)
    assert ("as at its start, except:" in text) == ("outcome: new -> used" in text) == (size == 300)


LISTINGS: list[Callable[[], list[str]]] = [
    lambda: os.listdir(),  # noqa: PLW0108, PTH208 - looked up late
    lambda: [each.name for each in Path().iterdir()],
    lambda: next(os.walk("."))[2],
]


@pytest.mark.parametrize("listing", LISTINGS)
def test_a_directory_is_listed_in_both_orders(listing: Callable[[], list[str]]) -> None:
    class Segments(Node):
        def request(self, command: str) -> None:
            for name in "ab":
                Path(name).touch()
            self.outcome = "".join(listing())

    exactly(model_of(Segments, files="written", requests=ONCE), "ab", "ba")


def test_a_file_can_be_copied_with_its_times_and_measured() -> None:
    def update(node: Any) -> None:
        status = Path(shutil.copy2(FILE, "copy")).stat()
        node.outcome = status.st_size + status[stat.ST_SIZE]

    exactly(storing(update), "old", 2 * len("old"))


def test_the_report_says_that_the_first_boot_is_not_interrupted() -> None:
    class Torn(Node):
        def __init__(self, name: NodeId, nodes: tuple[NodeId, ...], disk: Any) -> None:
            if not Path("term").exists():
                Path("term").write_text("0")
            self.outcome = Path("term").read_text()

    report = exactly(model_of(Torn, files="written", faults=Faults(crashes=1)), "0")

    assert "first boot" in dict(report.overview)["assumed"]
    exactly(model_of(Torn, files="written", faults=Faults(crashes=1, disk_losses=1)), "0", "")


def test_a_property_cannot_read_the_files_of_several_nodes() -> None:
    same = always(Subject.PAIR)(lambda one, other: one.outcome == other.outcome)
    protocol = Objects(Tally, (N1, N2), files="written")

    with pytest.raises(AdapterError, match="give the model an observe="):
        check(Model(protocol=protocol, properties=(same,), requests=ONCE), reference=True)
