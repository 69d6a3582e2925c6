"""A library is a library wherever it is installed, and the user's code beside it is checked."""

import json
import os
import sys
from importlib import import_module
from pathlib import Path

import pytest

from paxiom.impl.runtime.fingerprint import fingerprint
from paxiom.impl.runtime.imports import is_installed
from support.helpers.command import CommandResult, refused, spawn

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
    return Model(name=f"Count{{size}}", protocol=Count(), properties=(is_small,))
"""
SERVICE = """
class Store:
    def apply(self):
        import mine, theirs
"""


def write(file: Path, text: str = "") -> None:
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(text)


def path_with(directory: Path) -> str:
    return os.pathsep.join([str(directory), *filter(None, [os.environ.get("PYTHONPATH")])])


@pytest.mark.parametrize(
    ("file", "expected"),
    [
        ("library/core.py", True),
        ("with,comma.py", True),
        ("library/mine.py", False),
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
    write(tmp_path / "editable-1.dist-info/RECORD", "editable.pth,,\n")
    write(tmp_path / "developed.egg-info/SOURCES.txt", "developed/core.py\n")
    write(tmp_path / file)

    assert is_installed(tmp_path / file) == expected


@pytest.mark.parametrize(("text", "expected"), [("abc", True), ("abd", False), ("abcd", False)])
def test_a_file_that_differs_from_its_record_is_the_users(
    tmp_path: Path, text: str, *, expected: bool
) -> None:
    hash_of_abc = "sha256=ungWv48Bz-pBQUDeXa4iI7ADYaOWF3qctBD_YfIAFa0"  # FIPS 180-2, B.1
    write(tmp_path / "library-1.dist-info/RECORD", f"core.py,{hash_of_abc},3\n")
    write(tmp_path / "core.py", text)

    assert is_installed(tmp_path / "core.py") == expected


@pytest.mark.parametrize(
    ("source", "target", "expected"),
    [
        ("shop", "shop", False),
        ("shop", "shop/src", False),
        ("my shop", "my shop/build/packages", False),
        ("shop/vendor/library", "shop", True),
        ("shop", "shopping", True),
    ],
)
def test_a_project_that_is_installed_into_itself_stays_the_users(
    tmp_path: Path, source: str, target: str, *, expected: bool
) -> None:
    origin = {"dir_info": {}, "url": (tmp_path / source).as_uri()}
    write(tmp_path / target / "project-1.dist-info/direct_url.json", json.dumps(origin))
    write(tmp_path / target / "project-1.dist-info/RECORD", "rules.py,,\n")
    write(tmp_path / target / "rules.py")

    assert is_installed(tmp_path / target / "rules.py") == expected


@pytest.mark.parametrize("file", ["RECORD", "direct_url.json"])
@pytest.mark.parametrize("content", [b"\xff", b"[]", b"mine.py,unknown=hash,0"])
def test_damaged_metadata_affects_no_other_package(
    tmp_path: Path, file: str, content: bytes
) -> None:
    write(tmp_path / "theirs-1.dist-info/RECORD", "theirs.py,,\n")
    write(tmp_path / "damaged-1.dist-info/RECORD")
    (tmp_path / "damaged-1.dist-info" / file).write_bytes(content)
    write(tmp_path / "mine.py")

    assert is_installed(tmp_path / "theirs.py")
    assert not is_installed(tmp_path / "mine.py")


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
    path = path_with(target)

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
    path = path_with(site)

    ran = spawn("check", "model.py", "--suite", "--workers=2", cwd=tmp_path, PYTHONPATH=path)

    assert ran.code == 2
    assert "keeps state outside the nodes: started" in ran.err


RULES = """
import time
STEP = 1
def successor(number): return number + STEP
def expiring(number): return number + int(time.time() > 0)
"""


def write_project(project: Path, source: str, module: str, function: str) -> None:
    """Write a model, and the module that it calls: as source, and as a copy in site-packages."""
    *packages, _ = module.split(".")
    for directory in project / source, project.parent / "env/site-packages":
        write(directory / f"{module.replace('.', '/')}.py", RULES)
        if packages == ["myapp"]:
            write(directory / "myapp/__init__.py")
    model = MODEL.format(library=module, module=module)
    write(
        project / "model.py", model.replace("import successor", f"import {function} as successor")
    )


def check_in(directory: Path, project: Path, path: Path, *options: str) -> CommandResult:
    directory.mkdir(exist_ok=True)
    model = str(project / "model.py")
    return spawn("check", model, *options, cwd=directory, PYTHONPATH=path_with(path))


@pytest.mark.parametrize(
    ("source", "module", "directory", "options"),
    [
        ("src", "myapp.rules", "project", []),
        *(
            pytest.param(*case, marks=pytest.mark.thorough)
            for case in [
                (".", "myapp.rules", "project", []),
                (".", "rules", "project/tests", []),
                ("src", "namespace.rules", "project", []),
                ("src", "myapp.rules", "elsewhere", []),
                ("src", "myapp.rules", "project", ["--suite", "--workers=2"]),
            ]
        ),
    ],
)
def test_an_installed_copy_of_the_project_is_refused_like_its_source(
    tmp_path: Path, source: str, module: str, directory: str, options: list[str]
) -> None:
    project = tmp_path / "project"
    write_project(project, source, module, "expiring")

    ran = check_in(tmp_path / directory, project, tmp_path / "env/site-packages", *options)

    assert "reads a clock" in refused(ran)


@pytest.mark.thorough
@pytest.mark.parametrize("source", [".", "src"])
def test_it_also_has_the_baseline_of_its_source(tmp_path: Path, source: str) -> None:
    project = tmp_path / "project"
    write_project(project, source, "myapp.rules", "successor")
    check_in(project, project, project / source, "--baseline=counts.json", "--update-baseline")

    ran = check_in(project, project, tmp_path / "env/site-packages", "--baseline=counts.json")

    assert "STEP" in (project / "counts.json").read_text()
    assert ran.code == 0, ran.out + ran.err


@pytest.mark.thorough
@pytest.mark.parametrize("edited", ["rules.py", "settings.toml", "plugins/extra.py"])
def test_an_old_copy_of_the_source_beside_the_model_is_refused(tmp_path: Path, edited: str) -> None:
    project = tmp_path / "project"
    write_project(project, ".", "myapp.rules", "successor")
    write(tmp_path / "env/site-packages/myapp" / edited, RULES)
    write(project / "myapp" / edited, RULES.replace("STEP = 1", "STEP = 2"))

    ran = check_in(project, project, tmp_path / "env/site-packages")

    assert "install your project again" in refused(ran)


@pytest.mark.thorough
@pytest.mark.parametrize(("source", "code"), [("../sibling/src", 0), ("lib", 0), ("src", 2)])
def test_a_copy_whose_source_is_elsewhere_is_a_library(
    tmp_path: Path, source: str, code: int
) -> None:
    project = tmp_path / "project"
    write_project(project, source, "myapp.rules", "expiring")

    assert check_in(project, project, tmp_path / "env/site-packages").code == code
    assert check_in(project, project, project / source).code == 2  # as in editable mode


@pytest.mark.thorough
def test_a_worker_on_another_machine_needs_no_source(tmp_path: Path) -> None:
    project = tmp_path / "project"
    write_project(project, "src", "myapp.rules", "expiring")
    path = path_with(tmp_path / "env/site-packages")
    sender = """
import model, pickle
from paxiom.model_check.explore.workers.loading import Parcel
open("../parcel", "wb").write(pickle.dumps(Parcel.of(model.model())))
"""
    worker = """
import paxiom, pickle
with pickle.load(open("parcel", "rb")).opened() as model:
    paxiom.check(model, workers=1)
"""
    spawn(sender, cwd=project, command=(sys.executable, "-c"), PYTHONPATH=path)

    ran = spawn(worker, cwd=tmp_path, command=(sys.executable, "-c"), PYTHONPATH=path)

    assert "reads a clock" in ran.err


def check_with_late_import(directory: Path, module: str, *options: str) -> CommandResult:
    """Check a model that reads the package ``corp``, and imports a module of it in a function."""
    helper = (
        "import corp\n"
        "def successor(number):\n"
        "    return corp.__name__ and imported(number)\n"
        "def imported(number):\n"
        f"    import {module}\n"
        f"    return {module}.successor(number)\n"
    )
    write(directory / "helper.py", helper)
    write(directory / "model.py", MODEL.format(library="helper", module="helper"))
    path = path_with(directory / "site-packages")
    return spawn("check", "model.py", *options, cwd=directory, PYTHONPATH=path)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("module", "options"), [("corp.cloud.util", []), ("corp.util", ["--suite", "--workers=2"])]
)
def test_a_function_may_import_a_library_from_a_namespace_package(
    tmp_path: Path, module: str, options: list[str]
) -> None:
    write(tmp_path / "site-packages" / f"{module.replace('.', '/')}.py", LIBRARY)

    ran = check_with_late_import(tmp_path, module, *options)

    assert ran.code == 0, ran.out + ran.err


@pytest.mark.thorough
@pytest.mark.parametrize("module", ["corp.mine", "corp.cloud.mine"])
def test_the_users_module_is_no_library_if_a_function_imports_it(
    tmp_path: Path, module: str
) -> None:
    reads_clock = "import time\ndef successor(number): return int(time.time() > 0)\n"
    write(tmp_path / f"{module.replace('.', '/')}.py", reads_clock)

    assert check_with_late_import(tmp_path, module).code == 2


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
