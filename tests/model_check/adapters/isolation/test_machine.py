"""A node that reaches the real machine is rejected with its line, and changes nothing."""

import asyncio
import ctypes
import io
import logging
import os
import signal
import socket
import sqlite3
import subprocess
import sys
import time
from collections.abc import Callable
from contextlib import closing, suppress
from pathlib import Path
from typing import Any

import pytest

from paxiom import AdapterError, AsyncNode, Model, Node, Requests, ThreadedNode, check
from support.models.waiting_nodes import N1, exactly, model_of, node_of

Action = Callable[[Path], object]


class Captured:
    """Holds the real functions, which no patch of a module replaces."""

    sleep, exit, remove = time.sleep, os._exit, os.remove


def doing(action: Callable[[], object], base: Any = Node, files: str | None = None) -> Model:
    """Return a model whose node calls a function, and swallows whatever that raises."""

    class Case(base):
        def request(self, command: str) -> None:
            with suppress(BaseException):
                action()
                self.outcome = "done"

    return model_of(Case, files=files, requests=Requests(nodes=(N1,), commands=("x",)))


ESCAPES: dict[str, Action] = {
    "sqlite3": lambda folder: sqlite3.connect(folder / "new"),
    "sqlite3 URI": lambda folder: sqlite3.connect(f"file:{folder}/new?mode=rwc", uri=True),
    "FileIO": lambda folder: io.FileIO(folder / "new", "a"),
    "chmod": lambda folder: (folder / "old").chmod(0o400),
    "captured remove": lambda folder: Captured.remove(folder / "old"),
    "listing": lambda folder: [*folder.iterdir()],
    "mkfifo": lambda folder: os.mkfifo(folder / "new"),
    "chdir": lambda folder: os.chdir(folder),  # noqa: PLW0108 - the line is named
    "environ": lambda _: os.environ.update(ESCAPED="yes"),
    "putenv": lambda _: os.putenv("ESCAPED", "yes"),
    "exit": lambda _: os._exit(7),
    "own signal": lambda _: signal.raise_signal(signal.SIGCONT),
    "captured exit": lambda _: Captured.exit(7),
    "captured sleep": lambda _: Captured.sleep(0),
    "kill": lambda _: os.kill(os.getpid(), 0),
    "subprocess": lambda folder: subprocess.call(["touch", folder / "new"]),  # noqa: S603, S607
    "system": lambda folder: os.system(f"touch {folder}/new"),  # noqa: S605
    "socket": lambda _: socket.create_connection(("localhost", 1)),
    "ctypes": lambda _: ctypes.CDLL(None),
}


@pytest.mark.parametrize(
    ("base", "files"), [(Node, None), (AsyncNode, "written"), (ThreadedNode, None)]
)
@pytest.mark.parametrize("name", ESCAPES)
def test_an_escape_is_rejected_even_if_the_node_catches_that(
    name: str, base: type, files: str | None, tmp_path: Path
) -> None:
    def machine() -> object:
        return {x: x.stat().st_mode for x in tmp_path.iterdir()}, {**os.environ}, Path.cwd()

    (tmp_path / "old").touch()
    escape, before = ESCAPES[name], machine()
    model = doing(lambda: escape(Path(str(tmp_path))), base, files)

    with pytest.raises(AdapterError, match=rf"machine.py, line {escape.__code__.co_firstlineno}\)"):
        check(model, reference=True)
    assert machine() == before


def test_an_exit_in_a_callback_is_rejected() -> None:
    async def exits(_: object) -> None:
        asyncio.get_running_loop().call_later(1, os._exit, 7)

    with pytest.raises(AdapterError, match=r"os\._exit"):
        check(model_of(node_of(exits)), reference=True)


@pytest.mark.parametrize(("name", "files"), [(":memory:", None), ("own.db", "written")])
def test_a_database_of_the_nodes_own_is_allowed(name: str, files: str | None) -> None:
    def queries() -> None:
        with closing(sqlite3.connect(name)) as database:
            database.execute("select 1")

    exactly(doing(queries, files=files), "done")


def test_a_node_may_import_and_log(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def logs() -> None:
        logging.getLogger("machine").error(__import__("read_late").TEXT)

    (tmp_path / "read_late.py").write_text("TEXT = 'logged'")
    monkeypatch.syspath_prepend(tmp_path)
    with closing(logging.FileHandler(tmp_path / "log", delay=True)) as handler:
        monkeypatch.setattr(logging.getLogger("machine"), "handlers", [handler])
        exactly(doing(logs), "done")
    del sys.modules["read_late"]

    assert "logged" in (tmp_path / "log").read_text()
