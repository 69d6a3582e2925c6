"""A trace shows the code that ran, whatever has happened to its files since they were loaded."""

import importlib
import inspect
import sys
from collections.abc import Callable, Iterator
from importlib.util import LazyLoader, module_from_spec, spec_from_file_location
from pathlib import Path

import pytest

from paxiom import Model, check
from paxiom.model_check.targets.load import import_file
from paxiom.model_check.traces.loaded import changed_files
from paxiom.model_check.traces.viewer.server import Server
from support.helpers.command import Run

pytestmark = pytest.mark.usefixtures("paxiom")  # for its empty directory

RULES = """import time

def price(item):
    return {"tea": 2}[item]
"""
SHOP = """import shop_rules
from paxiom import Model, Protocol, Step

class Shop(Protocol):
    nodes = ("n1",)
    def start(self, node): return Step(0)
    def timers(self, state): return ("buy",)
    def fire(self, state, timer):
        return Step(shop_rules.price("cake"))

model = Model(protocol=Shop(), properties=())
"""
FIRE = '    def fire(self, state, timer):\n        return Step(shop_rules.price("cake"))'
FILES = {Path("shop.py"): SHOP, Path("shop_rules.py"): RULES}
EDITS: dict[str, Callable[[Path], object]] = {
    "changed": lambda file: file.write_text(FILES[file].replace("return ", "return None and ")),
    "moved": lambda file: file.write_text("\n\n" + FILES[file]),
    "commented": lambda file: file.write_text(FILES[file].replace(":\n", ":  # new\n")),
    "broken": lambda file: file.write_text(FILES[file] + "("),
    "removed": Path.unlink,
}


@pytest.fixture(autouse=True)
def files(tmp_path: Path) -> Iterator[None]:
    for file, text in FILES.items():
        (tmp_path / file).write_text(text)
    yield
    for name in ("shop", "shop_rules", "paxiom_user_shop"):
        sys.modules.pop(name, None)


def texts(model: Model) -> list[str]:
    trace = check(model, reference=True).trace
    assert trace
    return [source.text for source in trace.sources]


def changed() -> list[str]:
    return [file.name for file in changed_files() if file.parent == Path.cwd()]


@pytest.mark.parametrize("edit", EDITS.values(), ids=EDITS)
def test_a_trace_has_the_text_that_was_loaded(edit: Callable[[Path], object]) -> None:
    model = import_file(Path("shop.py")).model
    assert changed() == []
    for file in FILES:
        edit(file)

    assert texts(model) == [RULES.partition("\n\n")[2].rstrip(), FIRE]
    assert changed() == ["shop.py", "shop_rules.py"]


def test_a_file_that_is_restored_has_not_changed() -> None:
    import_file(Path("shop.py"))
    EDITS["moved"](Path("shop_rules.py"))
    assert changed() == ["shop_rules.py"]

    Path("shop_rules.py").write_text(RULES)

    assert changed() == []


def test_a_file_that_is_loaded_again_has_its_new_text() -> None:
    import_file(Path("shop.py"))
    EDITS["commented"](Path("shop.py"))

    model = import_file(Path("shop.py")).model

    assert texts(model)[1] == FIRE.replace(":\n", ":  # new\n")
    assert changed() == []


def test_a_module_that_is_reloaded_has_its_new_text() -> None:
    model = import_file(Path("shop.py")).model
    EDITS["commented"](Path("shop_rules.py"))

    importlib.reload(sys.modules["shop_rules"])

    assert "# new" in texts(model)[0]


def test_a_function_whose_text_was_not_kept_is_left_out(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.syspath_prepend(Path.cwd())
    model = importlib.import_module("shop").model
    EDITS["changed"](Path("shop_rules.py"))

    assert texts(model) == [FIRE]


def test_a_search_of_the_explorer_scans_the_code_that_runs(
    paxiom: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    rules = RULES.replace("tea", "jam")  # the scan remembers equal code from other tests
    Path("shop_rules.py").write_text(rules)
    outcomes = []

    def edit_and_search(server: Server) -> None:
        Path("shop_rules.py").write_text(rules.replace("2", "time.time()"))
        outcomes.append(server.respond("find", {"goal": "no handler raises", "path": []}))

    monkeypatch.setattr(Server, "serve_forever", edit_and_search)

    paxiom("explore", "shop.py")

    assert outcomes == [{"outcome": "violation found", "path": [0]}]
    assert "time.time()" in inspect.getsource(sys.modules["shop_rules"])  # the command has ended


def test_a_lazy_module_is_not_run(monkeypatch: pytest.MonkeyPatch) -> None:
    Path("heavy.py").write_text("raise ImportError")
    spec = spec_from_file_location("heavy", "heavy.py")
    assert spec
    assert spec.loader
    module = module_from_spec(spec)
    monkeypatch.setitem(sys.modules, "heavy", module)
    LazyLoader(spec.loader).exec_module(module)

    assert changed() == []


def test_an_object_that_only_claims_to_be_a_module_is_skipped(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    class Library:
        """Like the libraries of cffi."""

        __slots__ = ()
        __class__ = type(sys)

    monkeypatch.setitem(sys.modules, "pretender", Library())

    assert isinstance(changed_files(), list)
