"""In a container, a command writes its mounted files, or says before its search that it cannot."""

import errno
import json
import os
import sys
from pathlib import Path

import pytest

from paxiom.model_check.base.files import write_file
from paxiom.model_check.report import baseline
from support.helpers.command import refused, spawn, write
from support.helpers.mounts import after_mounting, failing, refuse_new_files

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="needs the mounts of Linux")

COUNTER = """
import sys
from paxiom import Model, TransitionSystem, action, always, suite

class Counter(TransitionSystem):
    def initial(self):
        yield 0

    @action
    def count(self, state):
        if state == 1:
            print("searching", file=sys.stderr)
        if state < 3:
            yield state + 1

@suite("--limit 4", "--limit 5")
def model(*, limit: int = 3):
    return Model(protocol=Counter(), properties=(always(lambda state: state <= limit),))
"""
HOLDS = "check", "counter.py"
VIOLATED = *HOLDS, "--limit=2"
UPDATE = *HOLDS, "--baseline=out/file", "--update-baseline"
READ_ONLY_DIRECTORY = "mount -B -o ro out out"
MOUNTED = "mount -B host out/file"
OUTPUTS = [
    "check counter.py --junit out/file",
    "check counter.py --trace out/file",
    "check counter.py --html out/file",
    "check counter.py --github",
    "check counter.py --baseline out/file --update-baseline",
    "check counter.py --checkpoint out",
    "simulate counter.py --itf out",
    "simulate counter.py --github",
    "graph counter.py --format dot --out out/file",
    "show missing.json --out out/file",
    "replay missing.json --junit out/file",
    pytest.param("prove paxos --github", marks=pytest.mark.thorough),
    "verify paxos --junit out/file",
]


@pytest.fixture(autouse=True)
def project(paxiom, monkeypatch):  # noqa: ARG001 - it changes the directory first
    write("counter.py", COUNTER)
    Path("out").mkdir()
    monkeypatch.setenv("GITHUB_STEP_SUMMARY", "out/file")


def with_mounts(script, *words):
    Path("host").touch()
    Path("out/file").touch()
    return spawn(*words, cwd=Path(), command=after_mounting(script))


@pytest.mark.parametrize("words", OUTPUTS)
def test_a_read_only_directory_is_refused_before_the_search(paxiom, monkeypatch, words):
    refuse_new_files(monkeypatch, Path("out"), errno.EROFS)

    message = refused(paxiom(*words.split()))

    assert "Read-only file system" in message
    assert "searching" not in message


def test_without_github_the_summary_need_not_be_writable(paxiom, monkeypatch):
    refuse_new_files(monkeypatch, Path("out"), errno.EROFS)

    ran = paxiom(*HOLDS, "--github=false")

    assert ran.code == 0
    assert "searching" in ran.err


@pytest.mark.thorough
@pytest.mark.parametrize("part", ["directory", "files"])
def test_a_read_only_checkpoint_is_resumed_only_into_another_directory(paxiom, monkeypatch, part):
    def open_unless_saved(path, flags, *mode, real_open=os.open, **options):
        if Path(path).parent.name == "out" and flags == os.O_WRONLY:
            failing(errno.EROFS)()
        return real_open(path, flags, *mode, **options)

    assert paxiom(*HOLDS, "--checkpoint=out", "--max-states=2").code == 3
    if part == "directory":
        refuse_new_files(monkeypatch, Path("out"), errno.EROFS)
    else:
        monkeypatch.setattr(os, "open", open_unless_saved)

    assert "Read-only file system; name another" in refused(paxiom(*HOLDS, "--resume=out"))
    assert paxiom(*HOLDS, "--resume=out", "--checkpoint=other").code == 0


@pytest.mark.thorough
def test_a_baseline_in_a_read_only_directory_is_updated_under_a_lock(paxiom, monkeypatch):
    fcntl = pytest.importorskip("fcntl")
    Path("out/file").touch()
    refuse_new_files(monkeypatch, Path("out"), errno.EROFS)

    def write_if_locked(path, content):
        with path.open() as file, pytest.raises(BlockingIOError):
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        write_file(path, content)

    monkeypatch.setattr(baseline, "write_file", write_if_locked)

    assert [paxiom(*UPDATE, f"--limit={limit}").code for limit in (3, 4)] == [0, 0]
    assert len(json.loads(Path("out/file").read_text())["models"]) == 2


# --- real mounts -------------------------------------------------------------------------------


@pytest.mark.thorough
@pytest.mark.parametrize(
    "script", [MOUNTED, f"{READ_ONLY_DIRECTORY}; {MOUNTED}"], ids=["writable", "read-only"]
)
@pytest.mark.parametrize(
    ("words", "code", "text"),
    [
        ((*HOLDS, "--junit=out/file"), 0, 'errors="0"'),
        ((*VIOLATED, "--trace=out/file"), 1, "paxiom trace"),
        (UPDATE, 0, "paxiom baseline"),
    ],
    ids=["junit", "trace", "baseline"],
)
def test_a_mount_point_is_written_in_any_directory(script, words, code, text):
    ran = with_mounts(script, *words)

    assert (ran.code, "error" in ran.err) == (code, False)
    assert text in Path("host").read_text()
    assert list(Path("out").iterdir()) == [Path("out/file")]


@pytest.mark.thorough
def test_a_pass_empties_a_mounted_trace(paxiom):
    paxiom(*VIOLATED, "--trace=host")

    ran = with_mounts(MOUNTED, *HOLDS, "--trace=out/file")

    assert (ran.code, Path("host").read_text()) == (0, "")
    assert "emptied out/file" in ran.err


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("script", "option"),
    [
        ("mount -B -o ro host out/file", "--junit=out/file"),
        ("mount -B -o ro host out/file", "--github"),
        (READ_ONLY_DIRECTORY, "--checkpoint=out"),
    ],
)
def test_a_read_only_mount_is_refused_before_the_search(script, option):
    message = refused(with_mounts(script, *HOLDS, option))

    assert "Read-only file system" in message
    assert "searching" not in message


@pytest.mark.thorough
def test_with_read_only_shared_memory_a_suite_uses_one_process_and_says_why():
    ran = with_mounts("mount -t tmpfs -o ro none /dev/shm", *HOLDS, "--suite", "--workers=2")

    assert ran.code == 0
    assert "one core, because no worker could be started" in " ".join(ran.out.split())
