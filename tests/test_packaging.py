"""The folders at the root are installed as paxiom.*, all of them and nothing else.

``make wheel`` runs this file beside a wheel, with PAXIOM_SOURCE naming the checkout it came from.
"""

import re
import shutil
import subprocess
import sys
import sysconfig
from importlib.machinery import PathFinder
from importlib.metadata import distribution
from importlib.util import find_spec
from pathlib import Path

import pytest
from packaging.requirements import Requirement

from paxiom.impl.runtime import messages
from paxiom.impl.runtime.disk import data_dir
from paxiom.model_check.adapters.processes import processes
from paxiom.model_check.report import baseline
from paxiom.model_check.traces import format as trace_format
from support.helpers.checkout import SOURCE
from support.helpers.command import STUBBORN, spawn

FOLDERS = ("spec", "impl", "model_check", "proofs")


def files_below(folder: Path) -> set[str]:
    return {
        path.relative_to(folder).as_posix()
        for path in folder.rglob("*")
        if path.is_file() and "__pycache__" not in path.parts
    }


@pytest.mark.parametrize("folder", FOLDERS)
def test_what_is_installed_is_what_is_in_the_folder(folder: str) -> None:
    spec = find_spec(f"paxiom.{folder}")
    assert spec is not None, "run: make dev"
    assert spec.origin is not None

    assert files_below(Path(spec.origin).parent) == files_below(SOURCE / folder)


@pytest.mark.parametrize("folder", FOLDERS)
def test_a_folder_is_not_importable_by_its_bare_name(folder: str) -> None:
    """A module under two names is two modules, whose equal values are not equal."""
    found = PathFinder.find_spec(folder)

    assert found is None or found.origin is None  # tests/spec is not a package, only a portion


@pytest.mark.parametrize(
    ("file", "remedy"),
    [
        ("impl", "In a clone, run `git config core.symlinks true && git checkout -- src`"),
        (
            "impl",
            "ZIP file, delete impl, model_check, proofs and spec in src/paxiom, and run `make",
        ),
        ("impl", "run `pip install .`"),
        ("py.typed", "run: make test"),
    ],
    ids=["clone", "zip", "zip without make", "sdist"],
)
def test_a_tree_without_links_says_what_to_do(file: str, remedy: str, tmp_path: Path) -> None:
    """Git writes a link as a file with its target where links are off, as on Windows."""
    package = tmp_path / "paxiom"
    package.mkdir()
    shutil.copy(SOURCE / "src/paxiom/__init__.py", package)
    (package / file).write_text("../../impl")

    ran = subprocess.run(
        [sys.executable, "-c", "import paxiom"],
        cwd=tmp_path,
        capture_output=True,
        text=True,
        check=False,
    )

    error = ran.stderr.splitlines()[-1]
    assert "has no symbolic links" in error
    assert remedy in error


def test_the_command_is_installed() -> None:
    (command,) = distribution("paxiom").entry_points.select(group="console_scripts")

    assert command.name == "paxiom"
    assert callable(command.load())


def test_the_pytest_plugin_is_installed() -> None:
    (plugin,) = distribution("paxiom").entry_points.select(group="pytest11")

    assert callable(plugin.load().pytest_addoption)


def test_the_notices_are_installed() -> None:
    assert "mypyvy developers" in (distribution("paxiom").read_text("licenses/NOTICE") or "")


def test_the_licence_of_every_required_dependency_is_listed() -> None:
    required = (each for each in distribution("paxiom").requires or () if "extra ==" not in each)
    table = (SOURCE / "docs/sources.md").read_text().partition("## Dependencies")[2]
    cells = re.findall(r"^\| [A-Z].* \| (.*) \|$", table, re.MULTILINE)

    assert set(", ".join(cells).split(", ")) == {Requirement(each).name for each in required}


def test_no_requirement_is_limited_on_one_platform() -> None:
    """A lock file for all platforms would have to respect that limit."""
    for requirement in map(Requirement, distribution("paxiom").requires or ()):
        assert is_in_extra(requirement) or requirement.marker is None


def test_a_checkout_pins_an_old_release_only_where_it_must() -> None:
    lines = (SOURCE / ".ci/constraints.txt").read_text().splitlines()
    pins = [Requirement(line) for line in lines if line.startswith("z3-solver==")]
    (old,) = (pin for pin in pins if "4.15.4.0" in pin.specifier)

    assert old.marker
    assert old.marker.evaluate({"sys_platform": "linux", "platform_machine": "aarch64"})
    assert not old.marker.evaluate({"sys_platform": "linux", "platform_machine": "x86_64"})


def is_in_extra(requirement: Requirement) -> bool:
    return "extra ==" in str(requirement.marker)


def installed_with(name: str) -> set[str]:
    """Return a package and those that it requires here without extras, also indirectly."""
    names = {name}
    for requirement in map(Requirement, distribution(name).requires or ()):
        if requirement.marker is None or requirement.marker.evaluate({"extra": ""}):
            names |= installed_with(requirement.name)
    return names


def importable_scripts(name: str) -> list[str]:
    """Return the Python files that a package installs beside pytest, where Python looks first."""
    scripts = Path(sysconfig.get_path("scripts")).resolve()
    files = (file for file in distribution(name).files or () if file.suffix == ".py")
    return [file.name for file in files if Path(file.locate()).resolve().parent == scripts]


@pytest.mark.thorough
def test_no_required_dependency_installs_an_importable_script() -> None:
    required = installed_with("paxiom")

    assert "llvmlite" in required
    assert "models.py" in importable_scripts("python-sat")
    assert [script for name in sorted(required) for script in importable_scripts(name)] == []


@pytest.mark.thorough
def test_the_command_does_not_search_its_own_directory(tmp_path: Path) -> None:
    """In that directory, python-sat has a script models.py."""
    (tmp_path / "models").mkdir()
    (tmp_path / "models/__init__.py").touch()
    (tmp_path / "models/mine.py").write_text(STUBBORN)
    command = [str(Path(sysconfig.get_path("scripts"), "paxiom"))]

    ran = spawn("check", "models/mine.py", "--reference", cwd=tmp_path, command=command)

    assert ran.out.startswith("VIOLATED"), ran.err


def test_the_changelog_has_this_version_and_those_of_its_formats() -> None:
    changelog = (SOURCE / "CHANGELOG.md").read_text()

    assert f"\n## {distribution('paxiom').version}\n" in changelog
    assert [*map(int, re.findall(r" \| (\d+) \|", changelog))] == [
        trace_format.VERSION,
        baseline.VERSION,
        processes.VERSION,
        data_dir.FORMAT,
        messages.VERSION,
    ]
