"""The folders at the root are installed as paxiom.*, all of them and nothing else.

``make wheel`` runs this file beside a wheel, with PAXIOM_SOURCE naming the checkout it came from.
"""

import re
import shutil
import subprocess
import sys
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
from paxiom.model_check.report.trace import format as trace_format
from support.helpers.checkout import SOURCE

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
    table = (SOURCE / "docs/reference/sources.md").read_text().partition("## Dependencies")[2]
    cells = re.findall(r"^\| [A-Z].* \| (.*) \|$", table, re.MULTILINE)

    assert set(", ".join(cells).split(", ")) == {re.split("[<>]", each)[0] for each in required}


def test_a_cap_for_one_platform_holds_back_no_other() -> None:
    """A lock file for all platforms prefers one release of a package, if all of them allow it."""
    required = [Requirement(each) for each in distribution("paxiom").requires or ()]
    for name, release in ("numba", "0.62.1"), ("z3-solver", "4.15.4.0"):  # the last with wheels
        capped, other = sorted(
            (each for each in required if each.name == name),
            key=lambda each: release not in each.specifier,
        )

        assert release in capped.specifier
        assert release not in other.specifier
        assert other.marker
        assert other.marker.evaluate({"sys_platform": "linux", "platform_machine": "x86_64"})


def test_the_changelog_has_this_version_and_those_of_its_formats() -> None:
    changelog = (SOURCE / "CHANGELOG.md").read_text()

    assert f"\n## {distribution('paxiom').version}\n" in changelog
    assert [*map(int, re.findall(r" \| (\d+) \| ", changelog))] == [
        trace_format.VERSION,
        baseline.VERSION,
        processes.VERSION,
        messages.VERSION,
        data_dir.FORMAT,
    ]
