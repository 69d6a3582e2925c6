"""A library is a library wherever it is installed, and the user's code beside it is checked."""

import os
import sys
from importlib import import_module
from pathlib import Path

import pytest

from paxiom.impl.runtime.fingerprint import fingerprint
from paxiom.impl.runtime.imports import is_installed
from support.helpers.command import spawn

# As frozendict does, it remembers something that changes no result.
LIBRARY = """
started = []

def successor(number):
    if not started:
        started.append(number)
    return number + 1
"""
MODEL = """
from paxiom import Model, TransitionSystem, action, always, suite
import {library}
from {module} import successor

class Count(TransitionSystem):
    def initial(self):
        yield 0

    @action
    def step(self, number):
        if number < 3:
            yield successor(number)

@always
def is_small(number):
    return number <= 3

@suite("--size 1", "--size 2")
def model(size: int = 1):
    return Model(protocol=Count(), properties=(is_small,))
"""
SERVICE = """
class Store:
    def apply(self):
        import mine, theirs
"""


def write(file: Path, text: str = "") -> None:
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(text)


@pytest.mark.parametrize(
    ("file", "expected"),
    [
        ("library/core.py", True),
        ("with,comma.py", True),
        ("library/mine.py", False),
        ("sized/theirs.py", True),
        ("sized/mine.py", False),
        ("library.py", False),
        ("editable/core.py", False),
        ("developed/core.py", False),
        ("store/lib/site-packages/other.py", True),
        ("my-site-packages/mine.py", False),
    ],
)
def test_only_what_an_installer_has_put_there_is_installed(
    tmp_path: Path, file: str, *, expected: bool
) -> None:
    write(tmp_path / "library-1.dist-info/RECORD", 'library/core.py,,\n\n"with,comma.py",,\n')
    write(tmp_path / "sized-1.dist-info/RECORD", "sized/theirs.py,,0\nsized/mine.py,,99\n")
    write(tmp_path / "editable-1.dist-info/RECORD", "editable.pth,,\n")
    write(tmp_path / "developed.egg-info/SOURCES.txt", "developed/core.py\n")
    write(tmp_path / file)

    assert is_installed(tmp_path / file) == expected


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("directory", "installed", "own"),
    [
        (".", ["theirs.py"], "mine.py"),
        ("vendor", ["theirs.py"], "mine.py"),
        ("vendor", ["corp/theirs.py"], "corp/mine.py"),
        ("vendor", ["utils/theirs.py", "utils/__init__.py"], "utils/mine.py"),
    ],
    ids=["beside the model", "on the path", "in a namespace package", "in the same package"],
)
def test_the_same_code_is_accepted_in_a_library_and_rejected_beside_it(
    tmp_path: Path, directory: str, installed: list[str], own: str
) -> None:
    target = tmp_path / directory
    library, module = (file.removesuffix(".py").replace("/", ".") for file in (installed[0], own))
    for file in installed:
        write(target / file, LIBRARY)
    write(target / "theirs-1.dist-info/RECORD", "".join(f"{file},,\n" for file in installed))
    write(target / own, f"import paxiom\n{LIBRARY}")
    write(tmp_path / "uses_library.py", MODEL.format(library=module, module=library))
    write(tmp_path / "uses_own.py", MODEL.format(library=library, module=module))
    path = os.pathsep.join([str(target), *filter(None, [os.environ.get("PYTHONPATH")])])

    accepted = spawn("check", "uses_library.py", cwd=tmp_path, PYTHONPATH=path)
    rejected = spawn("check", "uses_own.py", cwd=tmp_path, PYTHONPATH=path)

    assert (accepted.code, rejected.code) == (0, 2)
    assert "keeps state outside the nodes: started" in rejected.err


@pytest.mark.thorough
def test_a_worker_checks_the_users_part_of_an_installed_namespace_package(tmp_path: Path) -> None:
    site = tmp_path / "site-packages"
    write(site / "corp/theirs.py")
    write(tmp_path / "corp/mine.py", LIBRARY)
    write(tmp_path / "model.py", MODEL.format(library="corp.theirs", module="corp.mine"))
    path = os.pathsep.join([str(site), *filter(None, [os.environ.get("PYTHONPATH")])])

    ran = spawn("check", "model.py", "--suite", "--workers=2", cwd=tmp_path, PYTHONPATH=path)

    assert ran.code == 2
    assert "keeps state outside the nodes: started" in ran.err


@pytest.mark.parametrize(("edited", "is_noticed"), [("theirs", False), ("mine", True)])
def test_the_fingerprint_of_a_service_covers_the_users_file_beside_a_library(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, edited: str, *, is_noticed: bool
) -> None:
    fingerprints = set()
    for version in "1", "2":
        directory = tmp_path / version
        write(directory / "theirs-1.dist-info/RECORD", "theirs.py,,\n")
        write(directory / "theirs.py")
        write(directory / "mine.py")
        write(directory / f"{edited}.py", f"VERSION = {version}")
        write(directory / "beside_a_library.py", SERVICE)
        monkeypatch.syspath_prepend(directory)
        fingerprints.add(fingerprint(import_module("beside_a_library").Store()))
        del sys.modules["beside_a_library"]

    assert (len(fingerprints) == 2) == is_noticed
