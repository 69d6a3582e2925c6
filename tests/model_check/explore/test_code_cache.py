"""Compiled code is loaded only if this user stored it and nobody has changed it since."""

import os
import shutil
import stat
from collections.abc import Callable
from pathlib import Path
from unittest.mock import patch

import numpy as np
import pytest

from paxiom.model_check.explore.engine import compiling
from paxiom.model_check.explore.engine.code_cache import CodeCache
from paxiom.model_check.explore.engine.kernel import maps as kernel_maps

CODE = b"\x7fELF"


@pytest.fixture
def cache(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> CodeCache:
    """Keep ``f``."""
    monkeypatch.setenv("PAXIOM_CACHE", str(tmp_path / "cache"))
    cache = CodeCache("kernel")
    with cache.locked():
        cache.write({"f": CODE})
    return cache


def folder(cache: CodeCache) -> Path:
    assert cache.folder
    return cache.folder


def test_code_is_stored_privately(cache: CodeCache, capsys: pytest.CaptureFixture[str]) -> None:
    assert cache.read(["f", "g"]) == {"f": CODE}
    for place in (folder(cache).parent, folder(cache), folder(cache) / "f"):
        assert not place.stat().st_mode & 0o077
    assert capsys.readouterr().err == ""


def flip_a_bit(place: Path) -> None:
    content = bytearray((place / "f").read_bytes())
    content[-1] ^= 1
    (place / "f").write_bytes(content)


def cut_short(place: Path) -> None:
    (place / "f").write_bytes((place / "f").read_bytes()[:10])


def take_code_of_other_sources(place: Path) -> None:
    other = CodeCache("kernel-of-other-sources")
    with other.locked():
        other.write({"f": CODE})
    shutil.copy(folder(other) / "f", place / "f")


def make_the_file_writable_by_others(place: Path) -> None:
    (place / "f").chmod(0o666)


def make_the_folder_writable_by_others(place: Path) -> None:
    place.chmod(0o777)


def link_the_file(place: Path) -> None:
    (place / "f").rename(place / "g")
    (place / "f").symlink_to("g")


def link_the_folder(place: Path) -> None:
    place.rename(place.parent / "elsewhere")
    place.symlink_to("elsewhere")


def replace_it_by_a_pipe(place: Path) -> None:
    (place / "f").unlink()
    os.mkfifo(place / "f", 0o600)


def replace_it_by_a_folder(place: Path) -> None:
    (place / "f").unlink()
    (place / "f").mkdir(mode=0o700)


@pytest.mark.parametrize(
    "harm",
    [
        flip_a_bit,
        cut_short,
        take_code_of_other_sources,
        make_the_file_writable_by_others,
        make_the_folder_writable_by_others,
        link_the_file,
        link_the_folder,
        replace_it_by_a_pipe,
        replace_it_by_a_folder,
    ],
    ids=lambda harm: harm.__name__,
)
def test_damaged_or_foreign_code_is_refused_in_one_line(
    harm: Callable[[Path], None], cache: CodeCache, capsys: pytest.CaptureFixture[str]
) -> None:
    harm(folder(cache))

    assert cache.read(["f"]) == cache.read(["f"]) == {}
    (line,) = capsys.readouterr().err.splitlines()
    assert line.startswith("paxiom: compiling again: ")


@pytest.mark.parametrize(
    ("target", "name"), [(os, "fstat"), (Path, "lstat")], ids=["file", "folder"]
)
def test_code_that_another_user_owns_is_refused_in_one_line(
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
    assert line.startswith("paxiom: compiling again: ")
    assert "another user" in line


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


def test_an_entry_refuses_other_argument_types() -> None:
    assert kernel_maps.mix(np.uint64(0)) == 0
    with pytest.raises(TypeError, match="mix takes"):
        kernel_maps.mix(1.0)


@pytest.mark.thorough
def test_the_kernel_is_compiled_for_a_generic_processor(monkeypatch: pytest.MonkeyPatch) -> None:
    """By separate processes, whatever Numba's settings are here."""
    monkeypatch.setenv("NUMBA_CPU_NAME", "no such processor")
    (code,) = compiling.compiled(["maps.mix"]).values()

    assert b"mix" in code
