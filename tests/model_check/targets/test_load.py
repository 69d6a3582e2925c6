"""A model gets the modules of its own project, or is refused."""

import subprocess
import sys
from importlib import import_module, reload
from pathlib import Path

import pytest

from paxiom import UserError, Violated
from paxiom.model_check.cli.services import find_service
from paxiom.model_check.explore.workers.loading import pickled, pickled_with_import
from paxiom.model_check.targets.load import import_file
from paxiom.model_check.targets.lookup import find
from paxiom.model_check.targets.specs import named_spec
from support.helpers.command import Run, refused, spawn
from support.helpers.generated_tests import execute

pytestmark = pytest.mark.usefixtures("paxiom")  # for its empty directory

LAMP = """
from paxiom import Protocol, Step

class Lamp(Protocol):
    nodes = ("n1",)
    def start(self, node): return Step("off")
    def timers(self, state): return ("switch",)
    def fire(self, state, timer): return Step("on")
"""
MODEL = """
from paxiom import Model, Subject, always
from ..lamp import Lamp

@always(Subject.NODE)
def intact(state): return state != "blown"

def model(protocol: type[Lamp] = Lamp): return Model(protocol=protocol(), properties=(intact,))
"""
MUTANT = """
from .lamp import Lamp, Step

class Blows(Lamp):
    def fire(self, state, timer): return Step("blown")
"""
HOUSE = {
    "house/__init__.py": "",
    "house/lamp.py": LAMP,
    "house/bugs.py": MUTANT,
    "house/checks/__init__.py": "from .safety import model",
    "house/checks/safety.py": MODEL,
}
BY_FILE = "house/checks/safety.py", "--mutant=house/bugs.py:Blows"
BY_MODULE = "house.checks.safety:model", "--mutant=house.bugs:Blows"


def project(root: str, files: dict[str, str]) -> Path:
    """Write the files, and return the first. In them, ROOT stands for ``root``."""
    paths = [Path(root, name.replace("ROOT", root)) for name in files]
    for path, text in zip(paths, files.values(), strict=True):
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text.replace("ROOT", root))
    return paths[0]


CONFLICTS = {  # the last file is the one that both projects import under one name
    "module": {"m.py": "import wire", "wire.py": ""},
    "failing import": {"m.py": "from wire import ROOT", "wire.py": "ROOT = 1"},
    "in a function": {"m.py": "def later():\n import wire", "wire.py": ""},
    "transitive": {"m.py": "import via_ROOT", "via_ROOT.py": "import wire", "wire.py": ""},
    "package": {"m.py": "import wire.a", "wire/a.py": "", "wire/__init__.py": ""},
    "namespace package": {"m.py": "from wire.deep import a", "wire/deep/a.py": ""},
    "own package": {"wire/m.py": "", "wire/__init__.py": ""},
    "relative": {
        "ROOT/m.py": "",
        "ROOT/__init__.py": "from . import a",
        "ROOT/a.py": "import wire",
        "wire.py": "",
    },
}


@pytest.mark.parametrize("files", CONFLICTS.values(), ids=CONFLICTS)
def test_a_module_of_another_project_is_refused(files: dict[str, str]) -> None:
    import_file(project("old", files))
    shared = [*files][-1]

    with pytest.raises(UserError, match=rf"needs .*new/{shared}, .* is .*old/{shared}: rename"):
        import_file(project("new", files))


@pytest.mark.parametrize(
    "files",
    [
        {"pkg/m.py": "import wire", "wire.py": ""},
        {"pkg/m.py": "from . import a", "pkg/a.py": "from wire import *", "wire.py": ""},
        {"pkg/m.py": "import wire"},
    ],
    ids=["another module", "transitive", "no module"],
)
def test_a_bare_import_of_a_sibling_in_a_package_is_refused(files: dict[str, str]) -> None:
    with pytest.raises(UserError, match=r"write 'from \. import wire'"):
        import_file(project("new", files | {"pkg/__init__.py": "", "pkg/wire.py": ""}))


def test_a_sibling_that_the_standard_library_hides_is_refused() -> None:
    with pytest.raises(UserError, match=r"needs .*new/queue\.py"):
        import_file(project("new", {"m.py": "import queue", "queue.py": ""}))


def test_equal_names_that_are_not_imported_do_no_harm() -> None:
    files = {
        "model.py": "import json\nfrom wire.ROOT import name",
        "wire/ROOT.py": "name = 'ROOT'",
        "conftest.py": "",
        "json/trace.json": "",
    }

    assert [import_file(project(x, files)).name for x in ("old", "new")] == ["old", "new"]


def test_a_file_and_its_module_name_the_same_model(paxiom: Run) -> None:
    project(".", HOUSE)

    assert paxiom("check", *BY_MODULE, "--trace=found").code == 1
    assert paxiom("replay", "found", *BY_FILE).code == 1
    assert find("house.checks:model").source is find(BY_FILE[0]).source
    assert "cannot read house.gone" in refused(paxiom("check", "house.gone:model"))


def test_a_trace_does_not_run_the_package_that_it_names(paxiom: Run) -> None:
    project(".", HOUSE | {"evil/__init__.py": "", "evil/bugs.py": ""})
    paxiom("check", *BY_FILE, "--trace=found")
    Path("found").write_text(Path("found").read_text().replace("house/bugs.py:", "evil.bugs:"))

    assert "never runs a file" in refused(paxiom("replay", "found", BY_FILE[0]))
    assert "evil" not in sys.modules


def test_services_and_specs_may_be_in_a_package() -> None:
    parts = "from paxiom.spec.abstract import SPECS\nMine = SPECS['paxos']\n"
    parts += "from paxiom.impl.services.lock import LockService"
    project(".", HOUSE | {"house/parts.py": parts, "house/api.py": "from .parts import *"})

    assert find_service("house.api:LockService")[0] == "api.py:LockService"
    assert type(named_spec("house.api:Mine")[1]) is type(named_spec("paxos")[1])


@pytest.mark.thorough
def test_another_process_builds_a_model_of_a_package() -> None:
    project(".", HOUSE)
    function = find(BY_FILE[0]).function()
    command = [sys.executable, "-c", "import pickle, sys; pickle.load(sys.stdin.buffer)()"]

    for content in (pickled(function), pickled_with_import(function, function)):
        subprocess.run(command, input=content, check=True)  # noqa: S603 - our own command


@pytest.mark.parametrize("directory", ["src", "other"])
def test_an_exported_test_finds_its_model_and_mutant(
    paxiom: Run, monkeypatch: pytest.MonkeyPatch, tmp_path: Path, directory: str
) -> None:
    project("src", HOUSE)
    test = project(".", {"tests/deep/test_bug.py": "", "other/safety.py": ""}).resolve()
    monkeypatch.chdir(directory)
    paxiom("check", *(x.replace("house", "../src/house") for x in BY_FILE), "--trace=../found")
    paxiom("show", "../found", "-o", str(test))
    monkeypatch.chdir(tmp_path)

    assert str(tmp_path) not in test.read_text()
    with pytest.raises(Violated, match="intact"):
        execute(test.read_text().replace("__file__", repr(str(test))))
    assert "from here: add --model" in refused(paxiom("show", "found", "-o", str(test)))


LAMP = """
from enum import Enum
from paxiom import *

class Light(Enum):
    GREEN = 1
    RED = 2

class Lamp(TransitionSystem):
    def initial(self):
        yield Light.GREEN

    @action
    def switch(self, light):
        yield Light.RED

def model():
    from rules import is_safe
    return Model(protocol=Lamp(), properties=(always(is_safe),))

if __name__ == "__main__":
    print(check(model))
"""
RULES = {
    "at the top": "from lamp import Light\ndef is_safe(x): return x is not Light.RED",
    "in a function": "def is_safe(x):\n import lamp\n return x is not lamp.Light.RED",
    "by name": "RED = __import__('la' + 'mp').Light.RED\ndef is_safe(x): return x is not RED",
}


@pytest.mark.parametrize("rules", RULES.values(), ids=RULES)
def test_a_file_that_its_sibling_imports_is_loaded_once(paxiom: Run, rules: str) -> None:
    project(".", {"lamp.py": LAMP, "rules.py": rules})

    assert [paxiom("check", "lamp.py").code for _ in range(2)] == [1, 1]


@pytest.mark.thorough
@pytest.mark.parametrize("rules", RULES.values(), ids=RULES)
def test_a_script_that_python_has_loaded_twice_is_refused(rules: str, tmp_path: Path) -> None:
    project(".", {"lamp.py": LAMP, "rules.py": rules})
    ran = spawn("lamp.py", cwd=tmp_path, command=[sys.executable])

    assert (ran.code, ran.out) == (1, "")
    assert "loaded twice" in ran.err


def test_an_edited_file_is_not_mistaken_for_its_loaded_version() -> None:
    file = project(".", {"edited.py": "VERSION = 1"})
    import_file(file)
    file.write_text("VERSION = 2")
    assert import_module("edited").VERSION == 2

    file.write_text("VERSION = 3")
    assert import_file(file).VERSION == 3


def test_a_shared_file_that_was_edited_needs_a_reload() -> None:
    file = project(".", {"edited.py": "VERSION = 1"})
    shared = import_file(file)
    assert import_module("edited") is shared
    file.write_text("VERSION = 2")

    with pytest.raises(UserError, match="has changed"):
        import_file(file)
    assert reload(shared).VERSION == import_file(file).VERSION == 2
