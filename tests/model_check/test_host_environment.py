"""The defaults follow the container, and a missing package is refused with its remedy."""

import os
import pty
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path

import loky
import psutil
import pytest

from paxiom.model_check.explore import limits
from paxiom.model_check.verification.proofs import proof_options
from support.helpers.command import COMMAND, Run, refused, spawn

GB = 10**9
NO_LIMIT_V1 = str(2**63 - 4096)


def contain(root: Path, patch: pytest.MonkeyPatch, own: str, files: dict[str, object]) -> None:
    """Simulate /proc/self/cgroup, and these files of /sys/fs/cgroup."""
    for name, content in (files | {"own": own}).items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_bytes(os.fsencode(f"{content}\n"))
    patch.setattr(limits, "OWN_CGROUPS", root / "own")
    patch.setattr(limits, "CGROUPS", root)


@pytest.mark.parametrize(
    ("own", "files"),
    [
        ("0::/", {"memory.max": GB}),
        ("0::/pod/job", {"pod/memory.max": GB, "pod/job/memory.max": "max"}),
        ("0::/pod/job", {"pod/memory.max": 2 * GB, "pod/job/memory.max": GB}),
        ("5:cpu:/\n4:memory:/docker/a:b\n0::/", {"memory/memory.limit_in_bytes": GB}),
        (
            "4:memory:/job",
            {"memory/memory.limit_in_bytes": NO_LIMIT_V1, "memory/job/memory.limit_in_bytes": GB},
        ),
        ("0::/caf\udce9", {"memory.max": GB}),
    ],
    ids=["v2 container", "v2 parent", "v2 own", "v1 container", "v1 own", "not UTF-8"],
)
def test_the_default_memory_is_within_the_tightest_cgroup(
    own: str, files: dict[str, object], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    contain(tmp_path, monkeypatch, own, files)

    assert limits.default_max_memory() == 0.9 * GB


def test_without_a_limit_the_default_memory_is_within_the_machine(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    expected = int(0.9 * psutil.virtual_memory().total)
    contain(tmp_path, monkeypatch, "0::/job", {"job/memory.max": "max", "other/memory.max": GB})
    assert limits.default_max_memory() == expected

    (tmp_path / "own").unlink()  # as on macOS and Windows
    assert limits.default_max_memory() == expected


@pytest.mark.parametrize(
    ("own", "files", "cores"),
    [
        ("0::/a.slice/b.service", {"a.slice/b.service/cpu.max": "200000 100000"}, 2),
        ("0::/a/b", {"a/cpu.max": "250000 100000", "a/b/cpu.max": "max 100000"}, 3),
        ("0::/a/b", {"a/cpu.max": "400000 100000", "a/b/cpu.max": "1000 10000"}, 1),
        (
            "4:memory:/\n3:cpu,cpuacct:/a",
            {
                "cpu,cpuacct/cpu.cfs_quota_us": -1,
                "cpu,cpuacct/cpu.cfs_period_us": 100_000,
                "cpu,cpuacct/a/cpu.cfs_quota_us": 100_000,
                "cpu,cpuacct/a/cpu.cfs_period_us": 50_000,
            },
            2,
        ),
        ("0::/a", {"a/cpu.max": "1600000 100000"}, 8),
        ("0::/a", {"a/cpu.max": "max 100000", "other/cpu.max": "100000 100000"}, 8),
    ],
    ids=["unit", "slice", "tightest", "v1", "above the affinity", "none"],
)
def test_the_default_workers_are_within_the_tightest_cgroup(
    own, files, cores, tmp_path, monkeypatch
):
    monkeypatch.setattr(loky, "cpu_count", lambda: 8)
    contain(tmp_path, monkeypatch, own, files)

    assert limits.usable_cores() == cores
    assert proof_options(cross_check=False, workers=None).workers == cores


@pytest.mark.thorough
@pytest.mark.parametrize(
    "words",
    [
        "check paxos --reference",
        "check paxos --no-reduction",
        "check raft-elections --nodes 4",
        "simulate paxos --walks 1000000",
        "simulate paxos --liveness",
    ],
)
def test_a_run_that_outgrows_its_cgroup_is_incomplete(
    paxiom: Run, words: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    contain(tmp_path, monkeypatch, "0::/", {"memory.max": GB // 100})

    ran = paxiom(*words.split(), "--max-seconds=300")

    assert ran.code == 3
    assert "0.01 GB of memory" in ran.out


def after(code: str) -> tuple[str, ...]:
    """Return the command, with Python code that runs before it."""
    return *COMMAND[:-1], f"import os, sys; {code}; {COMMAND[-1]}"


@pytest.mark.thorough
@pytest.mark.skipif(sys.platform != "linux", reason="sets the affinity")
def test_one_usable_core_gives_one_worker(tmp_path: Path) -> None:
    pinned = after("os.sched_setaffinity(0, [min(os.sched_getaffinity(0))])")

    ran = spawn("check", "paxos", "--crashes=0", "--verbose", cwd=tmp_path, command=pinned)

    assert "1 worker" in ran.out


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("module", "words", "package"),
    [
        ("numba", "check paxos", "numba"),
        ("llvmlite", "check paxos --sweep --workers 1", "numba"),
        ("numba", "simulate paxos", "numba"),
        ("numba", "prove paxos --infer", "numba"),
        ("pysat", "prove paxos --infer", "python-sat"),
        ("pysolvers", "prove paxos --infer", "python-sat"),
    ],
)
def test_a_missing_package_is_refused(
    module: str, words: str, package: str, tmp_path: Path
) -> None:
    ran = spawn(*words.split(), cwd=tmp_path, command=after(f"sys.modules[{module!r}] = None"))

    assert f"-m pip install {package}" in refused(ran)


@pytest.mark.thorough
def test_a_package_whose_library_does_not_load_is_refused(tmp_path: Path) -> None:
    (tmp_path / "llvmlite.py").write_text("raise OSError('wrong ELF class')")

    ran = spawn("check", "paxos", cwd=tmp_path, command=after("sys.path.insert(0, '.')"))

    assert "(wrong ELF class): run" in refused(ran)


@pytest.mark.thorough
@pytest.mark.parametrize("words", ["check paxos", "simulate paxos", "prove paxos --infer"])
@pytest.mark.parametrize("file", ["coverage/index.html", "coverage.py"])
def test_what_numba_mistakes_for_coverage_is_named(file: str, words: str, tmp_path: Path) -> None:
    if file.endswith(".html") and find_spec("coverage"):
        pytest.skip("the installed package comes before a folder")
    (tmp_path / file).parent.mkdir(exist_ok=True)
    (tmp_path / file).touch()

    ran = spawn(*words.split(), cwd=tmp_path, command=after("sys.path.insert(0, os.getcwd())"))

    assert f"mistakes {tmp_path / 'coverage'}" in refused(ran)


@pytest.mark.thorough
@pytest.mark.parametrize("words", ["check paxos", "prove paxos --infer"])
def test_a_disabled_numba_is_refused(words: str, tmp_path: Path) -> None:
    ran = spawn(*words.split(), cwd=tmp_path, NUMBA_DISABLE_JIT="1")

    assert "unset NUMBA_DISABLE_JIT" in refused(ran)


@pytest.mark.thorough
@pytest.mark.parametrize("words", ["check paxos --nodes 2 --crashes 0 --reference", "prove paxos"])
def test_the_reference_explorer_and_the_prover_need_neither(words: str, tmp_path: Path) -> None:
    without = after("sys.modules.update(numba=None, llvmlite=None, pysat=None)")

    assert spawn(*words.split(), cwd=tmp_path, command=without).code == 0


def test_a_terminal_keeps_the_stream_of_python() -> None:
    """Only that stream writes Unicode to a Windows console."""
    code = (
        "import sys; from paxiom.model_check.cli.main import prepare_streams; prepare_streams(); "
        "sys.exit(sys.stdout is not sys.__stdout__)"
    )
    descriptors = pty.openpty()
    try:
        subprocess.run([sys.executable, "-P", "-c", code], stdout=descriptors[1], check=True)  # noqa: S603 - our own interpreter
    finally:
        for descriptor in descriptors:
            os.close(descriptor)


@pytest.mark.thorough
@pytest.mark.parametrize(("encoding", "step"), [("cp1252", "1. *"), ("utf-8", "1. ●")])
def test_pytest_shows_a_trace_in_the_encoding_of_its_output(
    encoding: str, step: str, tmp_path: Path
) -> None:
    (tmp_path / "test_it.py").write_text(
        "from paxiom.model_check.protocols.raft.mutants import elections\n"
        "from paxiom.model_check.protocols.raft.model import raft\n"
        "def test_it(model_check):\n"
        "    model_check(raft(nodes=2, protocol=elections.WinsWithHalfTheVotes), reference=True)\n"
    )

    ran = spawn(cwd=tmp_path, command=(sys.executable, "-m", "pytest"), PYTHONIOENCODING=encoding)

    assert step in ran.out
    assert "\\u25" not in ran.out
