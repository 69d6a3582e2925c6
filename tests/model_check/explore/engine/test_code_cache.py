"""Compiled code is loaded only if this user stored it and nobody has changed it since."""

import os
import shutil
import stat
from collections.abc import Callable
from pathlib import Path
from unittest.mock import patch

import numpy as np
import pytest

from paxiom.model_check.explore.engine import code_cache, compiling
from paxiom.model_check.explore.engine.code_cache import CodeCache
from paxiom.model_check.explore.engine.kernel import maps as kernel_maps

CODE = b"\x7fELF"


@pytest.fixture
def cache(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> CodeCache:
    """Return a cache that holds one function, ``f``."""
    monkeypatch.setenv("PAXIOM_CACHE", str(tmp_path / "cache"))
    cache = CodeCache("kernel")
    with cache.locked():
        cache.write({"f": CODE})
    return cache


def directory(cache: CodeCache) -> Path:
    assert cache.directory
    return cache.directory


def test_code_is_stored_privately(cache: CodeCache, capsys: pytest.CaptureFixture[str]) -> None:
    assert cache.read(["f", "g"]) == {"f": CODE}
    for path in (directory(cache).parent, directory(cache), directory(cache) / "f"):
        assert not path.stat().st_mode & 0o077
    assert capsys.readouterr().err == ""


def flip_a_bit(path: Path) -> None:
    content = bytearray((path / "f").read_bytes())
    content[-1] ^= 1
    (path / "f").write_bytes(content)


def truncate(path: Path) -> None:
    (path / "f").write_bytes((path / "f").read_bytes()[:10])


def take_code_of_other_sources(path: Path) -> None:
    other = CodeCache("kernel-of-other-sources")
    with other.locked():
        other.write({"f": CODE})
    shutil.copy(directory(other) / "f", path / "f")


def make_the_file_writable_by_others(path: Path) -> None:
    (path / "f").chmod(0o666)


def make_the_directory_writable_by_others(path: Path) -> None:
    path.chmod(0o777)


def link_the_file(path: Path) -> None:
    (path / "f").rename(path / "g")
    (path / "f").symlink_to("g")


def link_the_directory(path: Path) -> None:
    path.rename(path.parent / "elsewhere")
    path.symlink_to("elsewhere")


def replace_it_by_a_pipe(path: Path) -> None:
    (path / "f").unlink()
    os.mkfifo(path / "f", 0o600)


def replace_it_by_a_directory(path: Path) -> None:
    (path / "f").unlink()
    (path / "f").mkdir(mode=0o700)


@pytest.mark.parametrize(
    "tamper",
    [
        flip_a_bit,
        truncate,
        take_code_of_other_sources,
        make_the_file_writable_by_others,
        make_the_directory_writable_by_others,
        link_the_file,
        link_the_directory,
        replace_it_by_a_pipe,
        replace_it_by_a_directory,
    ],
    ids=lambda tamper: tamper.__name__,
)
def test_damaged_or_foreign_code_is_rejected_in_one_line(
    tamper: Callable[[Path], None], cache: CodeCache, capsys: pytest.CaptureFixture[str]
) -> None:
    tamper(directory(cache))

    assert cache.read(["f"]) == cache.read(["f"]) == {}
    (line,) = capsys.readouterr().err.splitlines()
    assert line.startswith("paxiom: recompiling: ")


@pytest.mark.parametrize(
    ("target", "name"), [(os, "fstat"), (Path, "lstat")], ids=["file", "directory"]
)
def test_code_that_another_user_owns_is_rejected_in_one_line(
    target: object, name: str, cache: CodeCache, capsys: pytest.CaptureFixture[str]
) -> None:
    """Ownership is faked, because only root can change it."""
    real = getattr(target, name)

    def foreign(file: object) -> os.stat_result:
        fields = list(real(file))
        fields[stat.ST_UID] += 1
        return os.stat_result(fields)

    with patch.object(target, name, foreign):
        assert cache.read(["f"]) == cache.read(["f"]) == {}

    (line,) = capsys.readouterr().err.splitlines()
    assert line.startswith("paxiom: recompiling: ")
    assert "another user" in line


def test_a_symbolic_link_is_rejected_without_o_nofollow(
    cache: CodeCache, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(code_cache, "SAFE_OPEN", 0)
    assert cache.read(["f"]) == {"f": CODE}
    link_the_file(directory(cache))
    assert cache.read(["f"]) == {}


@pytest.mark.parametrize("variables", [{"HOME": "/dev/null"}, {"PAXIOM_CACHE": "/dev/null/cache"}])
def test_a_cache_that_cannot_be_written_is_reported_in_one_line(
    variables: dict[str, str], monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    for name in ("PAXIOM_CACHE", "XDG_CACHE_HOME"):
        monkeypatch.delenv(name, raising=False)
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    cache = CodeCache("kernel")
    with cache.locked():
        assert cache.read(["f"]) == {}
        cache.write({"f": CODE})

    (line,) = capsys.readouterr().err.splitlines()
    assert "set PAXIOM_CACHE" in line


def test_an_entry_point_rejects_other_argument_types() -> None:
    assert kernel_maps.mix(np.uint64(0)) == 0
    with pytest.raises(TypeError, match="mix takes"):
        kernel_maps.mix(1.0)


@pytest.mark.thorough
def test_the_kernel_is_compiled_for_a_generic_processor(monkeypatch: pytest.MonkeyPatch) -> None:
    """The subprocesses ignore the Numba settings of this process."""
    monkeypatch.setenv("NUMBA_CPU_NAME", "no such processor")
    (code,) = compiling.compiled(["maps.mix"]).values()

    assert b"mix" in code
