"""A file is written whole or not at all, a failure sets the exit code, and paxiom can read it."""

import json
import os
import stat
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from paxiom.model_check.base import files, json_values
from paxiom.model_check.base.files import FileError, reading, write_file
from paxiom.model_check.traces import files as trace_files
from support.helpers.command import COMMAND, Run, refused, spawn, write

pytestmark = pytest.mark.usefixtures("paxiom")  # for its empty directory
on_linux = pytest.mark.skipif(
    sys.platform != "linux", reason="needs the devices and limits of Linux"
)

COUNTER = """
from dataclasses import dataclass
from paxiom import Model, TransitionSystem, action, always

@dataclass(frozen=True)
class Counter(TransitionSystem):
    load: object

    def initial(self):
        yield 0, self.load

    @action
    def count(self, state):
        if state[0] < 2:
            yield state[0] + 1, self.load

def model(*, limit: int = 1, nesting: int = 0, megabytes: int = 0):
    @always
    def low(state):
        return state[0] <= limit

    load = "x" * megabytes * 10**6
    for _ in range(nesting):
        load = (load,)
    return Model(protocol=Counter(load), properties=(low,))
"""
VIOLATED = "check", "counter.py"
HOLDS = *VIOLATED, "--limit=2"


@pytest.fixture(autouse=True)
def counter(paxiom: Run) -> None:  # noqa: ARG001 - it changes the directory first
    write("counter.py", COUNTER)


def names() -> set[str]:
    return {path.name for path in Path().iterdir()} - {"counter.py", "__pycache__"}


def limited(resource: str, limit: int) -> tuple[str, ...]:
    """The command, under a limit such as ``ulimit`` sets."""
    code = f"import resource; resource.setrlimit(resource.RLIMIT_{resource}, ({limit}, {limit}))\n"
    return (*COMMAND[:-1], code + COMMAND[-1])


# --- writing -----------------------------------------------------------------------------------


@on_linux
@pytest.mark.thorough
def test_a_write_that_fails_halfway_leaves_the_old_files_and_no_other(tmp_path: Path) -> None:
    old = {write(name, "old") for name in ("t.json", "t.html")}
    outputs = "--trace=t.json", "--html=t.html", "--junit=t.xml"

    ran = spawn(
        *VIOLATED,
        *outputs,
        cwd=tmp_path,
        command=limited("FSIZE", 200),
        PYTHONDONTWRITEBYTECODE="1",
    )

    assert (ran.code, ran.err.count("File too large")) == (1, 3)
    assert "VIOLATED" in ran.out
    assert {name: Path(name).read_text() for name in names()} == dict.fromkeys(old, "old")


@on_linux
def test_a_failed_write_fails_a_check_that_holds(paxiom: Run) -> None:
    ran = paxiom(*HOLDS, "--junit=/dev/full")

    assert (ran.code, ran.err) == (2, "error: cannot write /dev/full: No space left on device\n")
    assert ran.out.startswith("HOLDS")
    assert "cannot write" in refused(paxiom("graph", "counter.py", "--format=dot", "-o/dev/full"))


@on_linux
def test_a_failed_write_keeps_the_other_files(paxiom: Run) -> None:
    assert paxiom(*VIOLATED, "--trace=/dev/full", "--junit=t.xml").code == 1
    assert names() == {"t.xml"}


def test_a_file_keeps_its_mode_and_the_links_to_it() -> None:
    Path(write("file", "old")).chmod(0o640)
    Path("link").symlink_to("file")
    Path("dangling").symlink_to("new")

    write_file(Path("link"), "one")
    write_file(Path("dangling"), "two")

    assert (Path("file").read_text(), Path("new").read_text()) == ("one", "two")
    assert stat.S_IMODE(Path("file").stat().st_mode) == 0o640
    assert Path("new").stat().st_mode == Path("counter.py").stat().st_mode
    assert Path("link").is_symlink()


def test_a_read_only_file_stays(monkeypatch: pytest.MonkeyPatch) -> None:
    def open_as_user(path: Path, flags: int) -> int:  # root may write to any file
        assert (path.name, flags) == ("file", os.O_WRONLY)
        raise PermissionError(13, "Permission denied")

    Path(write("file", "old")).chmod(0o444)
    with monkeypatch.context() as patch:
        if os.access("file", os.W_OK):
            patch.setattr(os, "open", open_as_user)
        with pytest.raises(FileError, match="cannot write file: Permission denied"):
            write_file(Path("file"), "new")

    assert (names(), Path("file").read_text()) == ({"file"}, "old")


@on_linux
def test_a_pipe_is_written_and_not_replaced() -> None:
    os.mkfifo("pipe")
    with os.fdopen(os.open("pipe", os.O_RDONLY | os.O_NONBLOCK), "rb") as reader:
        write_file(Path("pipe"), "text")

        assert reader.read() == b"text"
    assert Path("pipe").is_fifo()


@on_linux
def test_a_stream_that_goes_to_a_log_keeps_the_earlier_text() -> None:
    with Path(write("log", "earlier\n")).open("a") as log:
        write_file(Path(f"/dev/fd/{log.fileno()}"), "later\n")  # as /dev/stdout after >>

    assert Path("log").read_text() == "earlier\nlater\n"


@on_linux
@pytest.mark.parametrize("name", ["stdout", "stderr"])
def test_later_output_does_not_overwrite_what_went_to_the_same_stream(name: str) -> None:
    code = (
        f"import sys, pathlib, {files.__name__} as files; "
        f"files.write_file(pathlib.Path('/dev/{name}'), 'first '); sys.{name}.write('second')"
    )
    with Path("log").open("w") as log:
        subprocess.run([sys.executable, "-c", code], stdout=log, stderr=log, check=True)  # noqa: S603

    assert Path("log").read_text() == "first second"


@pytest.mark.parametrize("option", ["--junit", "--baseline"])
@pytest.mark.parametrize("name", ["loop", pytest.param("x" * 300, id="long")])
def test_an_impossible_path_is_an_error_and_no_crash(paxiom: Run, option: str, name: str) -> None:
    Path("loop").symlink_to("loop")
    update = ["--update-baseline"] if option == "--baseline" else []

    ran = paxiom(*HOLDS, option, name, *update)

    assert ran.code == 2
    assert "cannot write" in ran.err
    assert names() == {"loop"}


# --- whatever is saved can be read ---------------------------------------------------------------


@pytest.mark.thorough
@pytest.mark.parametrize("nesting", [180, 195, 250])
def test_a_deep_trace_can_be_read_or_is_not_saved(paxiom: Run, nesting: int) -> None:
    ran = paxiom(*VIOLATED, f"--nesting={nesting}", "--trace=t.json", "--json")
    report = json.loads(ran.out)
    saved = [*names(), *([write("r.json", ran.out)] if report["trace"] else [])]

    assert (ran.code, report["verdict"]) == (1, "VIOLATED")
    assert [paxiom("show", name).code for name in saved] == [0] * len(saved)
    assert ran.err.count("the trace is not saved") == 2 - len(saved)
    assert len(saved) == {180: 2, 250: 0}.get(nesting, len(saved))


def test_a_trace_over_the_limit_is_not_saved(paxiom: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(trace_files, "MAX_BYTES", 1_000)

    ran = paxiom(*VIOLATED, "--trace=t.json", "--json")

    assert ran.err.count("the trace is not saved: it is larger than") == 2
    assert (ran.code, json.loads(ran.out)["trace"], names()) == (1, None, set())


@pytest.mark.slow
def test_a_trace_of_many_megabytes_is_read(paxiom: Run) -> None:
    paxiom(*VIOLATED, "--megabytes=12", "--trace=t.json", "--json")

    assert trace_files.load(Path("t.json")).steps
    assert Path("t.json").stat().st_size > 32_000_000


# --- reading -----------------------------------------------------------------------------------


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "utf-16-be", "utf-32"])
def test_a_report_and_a_baseline_are_read_as_a_shell_saves_them(paxiom: Run, encoding: str) -> None:
    Path("r.json").write_text(paxiom(*VIOLATED, "--json").out, encoding, newline="\r\n")
    paxiom(*HOLDS, "--baseline=b.json", "--update-baseline")
    Path("b.json").write_text(Path("b.json").read_text(), encoding, newline="\r\n")

    assert paxiom("show", "r.json").code == 0
    assert paxiom(*HOLDS, "--baseline=b.json").code == 0


def test_a_huge_baseline_is_refused(paxiom: Run) -> None:
    with Path("b.json").open("wb") as file:
        file.truncate(3_000_000_000)

    assert "b.json: it is larger than 100 MB" in refused(paxiom(*HOLDS, "--baseline=b.json"))


@on_linux
def test_an_endless_stream_is_refused() -> None:
    with (
        pytest.raises(FileError, match="larger than 3 MB"),
        reading(Path("/dev/zero"), 3 * files.CHUNK),
    ):
        pass


@on_linux
@pytest.mark.slow
def test_values_that_do_not_fit_in_memory_are_refused(tmp_path: Path) -> None:
    write("t.json", "[" + "[]," * 10_000_000 + "[]]")

    ran = spawn("show", "t.json", cwd=tmp_path, command=limited("AS", 600_000 * 1024))

    assert refused(ran) == "error: cannot read t.json: it does not fit in memory"


def test_a_late_duplicate_key_is_found_with_few_comparisons() -> None:
    compared = []

    class Key(str):
        __slots__ = ()
        __hash__ = str.__hash__

        def __eq__(self, other: object) -> bool:
            compared.append(other)
            return str.__eq__(self, other)

    pairs: list[tuple[str, Any]] = [(Key(number), 0) for number in (*range(300), 299)]

    with pytest.raises(ValueError, match="duplicate key '299'"):
        json_values.object_with_unique_keys(pairs)
    assert len(compared) < len(pairs)
