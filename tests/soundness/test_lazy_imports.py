"""A model gets the same verdict with the lazy imports of Python 3.15 as with ordinary imports."""

import sys
from pathlib import Path

import pytest

from support.helpers.command import Run, refused, spawn

pytestmark = pytest.mark.usefixtures("plain_first")
needs_3_15 = pytest.mark.skipif(sys.version_info < (3, 15), reason="needs Python 3.15")
lazy_or_not = pytest.mark.parametrize(
    "lazy", [pytest.param("", id="eager"), pytest.param("lazy ", id="lazy", marks=needs_3_15)]
)

HELPERS = """
{lazy}import time
{lazy}from statistics import median
LIMIT = {limit}
SEEN = []
def now(): return time.time()
def middle(): return median([1])
"""
PROTOCOL = """
from paxiom import *
{imports}

class Counter(Protocol):
    nodes = node_ids(1)
    def start(self, node): return Step(0)
    def timers(self, state): return ("tick",) if state < 2 else ()
    def fire(self, state, timer): return Step(state + bool({expression}))

@always(Subject.NODE)
def is_small(state): return state <= 2

@suite("--size 1", "--size 2")
def model(size: int = 1):
    return Model(name=f"Counter{{size}}", protocol=Counter(), properties=(is_small,))
"""
EXISTING_CODE = """
from paxiom import *
{imports}

class Counter(Node):
    def __init__(self, name, nodes, disk): self.count = 0
    def timers(self): return ["tick"] if self.count < 2 else []
    def fire(self, timer): self.count += self.increment()
    def increment(self): return bool({expression})

@always(Subject.NODE)
def is_small(count): return count <= 2

model = Model(
    protocol=Objects(Counter, node_ids(1)), observe=lambda node: node.count, properties=(is_small,)
)
"""
WITH_COROUTINES = """
import clock
from paxiom import *

class Waiter(AsyncNode):
    has_time = False
    async def main(self, disk): self.has_time = clock.now() is not None

@reachable(Subject.NODE)
def reads_the_time(has_time): return has_time

model = Model(
    protocol=Objects(Waiter, node_ids(1)),
    observe=lambda node: node.has_time,
    properties=(reads_the_time,),
)
"""
both_kinds = pytest.mark.parametrize("template", [PROTOCOL, EXISTING_CODE], ids=["pure", "adapted"])


def write(template: str, lazy: str, imports: str, expression: str, limit: int = 1) -> None:
    """Write model.py, and the helpers as a module and at two depths of a package."""
    Path("app/deep").mkdir(parents=True, exist_ok=True)
    for file in "app/__init__.py", "app/deep/__init__.py":
        Path(file).touch()
    for file in "helpers.py", "app/helpers.py", "app/deep/helpers.py":
        Path(file).write_text(HELPERS.format(lazy=lazy, limit=limit))
    Path("model.py").write_text(template.format(imports=lazy + imports, expression=expression))


WAYS_TO_HELPERS = [
    ("import helpers", "helpers"),
    ("import helpers as other", "other"),
    ("from app import helpers", "helpers"),
    ("import app.helpers", "app.helpers"),
    ("import app.deep.helpers", "app.deep.helpers"),
    ("import helpers", "[helpers][0]"),
]


@lazy_or_not
@both_kinds
@pytest.mark.parametrize(
    ("imports", "clock"),
    [
        ("import time", "time.time()"),
        ("from time import monotonic", "monotonic()"),
        ("from helpers import now", "now()"),
        *((imports, f"{helpers}.now()") for imports, helpers in WAYS_TO_HELPERS),
        ("import helpers", "[helpers][0].time.time()"),
    ],
)
def test_a_clock_is_refused(
    paxiom: Run, template: str, lazy: str, imports: str, clock: str
) -> None:
    write(template, lazy, imports, clock)

    assert " clock" in refused(paxiom("check", "model.py"))


@lazy_or_not
@both_kinds
@pytest.mark.parametrize(("imports", "helpers"), WAYS_TO_HELPERS)
def test_shared_state_is_refused(
    paxiom: Run, template: str, lazy: str, imports: str, helpers: str
) -> None:
    write(template, lazy, imports, f"{helpers}.SEEN.append(1) or {helpers}.SEEN")

    assert "SEEN" in refused(paxiom("check", "model.py"))


@lazy_or_not
@both_kinds
@pytest.mark.parametrize(
    ("imports", "expression"),
    [
        ("from statistics import median", "median([1])"),
        ("from helpers import LIMIT", "LIMIT"),
        *((imports, f"{helpers}.middle()") for imports, helpers in WAYS_TO_HELPERS),
    ],
)
def test_the_import_itself_changes_no_variable(
    paxiom: Run, template: str, lazy: str, imports: str, expression: str
) -> None:
    write(template, lazy, imports, expression)

    assert paxiom("check", "model.py", "--strict").code == 0


@lazy_or_not
@both_kinds
@pytest.mark.parametrize(("result", "code"), [("1", 0), ("time.time()", 2)])
@pytest.mark.parametrize("expression", ["TABLE and plugin.NAME", "plugin.NAME and TABLE"])
def test_an_import_may_register_a_handler(
    paxiom: Run, template: str, lazy: str, expression: str, result: str, code: int
) -> None:
    Path("core.py").write_text("TABLE = [lambda: 1]")
    plugin = f"import core, time\nNAME = 'plugin'\ncore.TABLE.append(lambda: {result})"
    Path("plugin.py").write_text(plugin)
    imports = "import plugin\nfrom core import TABLE"
    write(template, lazy, imports, f"{expression} and TABLE[-1]()")

    ran = paxiom("check", "model.py")

    assert ran.code == code, ran.err
    assert (" clock" in ran.err) == bool(code)


@pytest.mark.parametrize(
    "clock",
    [
        "def now():\n    import helpers\n    return helpers.monotonic()",
        pytest.param(
            "lazy import helpers\ndef now(): return helpers.monotonic()", marks=needs_3_15
        ),
        pytest.param(
            "lazy from time import monotonic\ndef now(): return monotonic()", marks=needs_3_15
        ),
    ],
    ids=["in a function", "lazy module", "lazy function"],
)
def test_a_module_does_not_keep_the_virtual_clock_of_an_earlier_model(
    paxiom: Run, clock: str
) -> None:
    write(EXISTING_CODE, "", "import clock", "clock.now()")
    Path("helpers.py").write_text("from time import monotonic")
    Path("clock.py").write_text(clock)
    Path("earlier.py").write_text(WITH_COROUTINES)

    assert paxiom("check", "earlier.py", "--accept=no step").code == 0
    assert "real clock" in refused(paxiom("check", "model.py"))
    assert paxiom("check", "earlier.py", "--accept=no step").code == 0


@needs_3_15
@both_kinds
def test_a_missing_package_that_is_never_read_does_no_harm(paxiom: Run, template: str) -> None:
    write(template, "lazy ", "import missing", "len('a') or missing.plot()")

    assert paxiom("check", "model.py", "--strict").code == 0


@lazy_or_not
@pytest.mark.parametrize(("imports", "helpers"), WAYS_TO_HELPERS[:-1])
def test_a_baseline_has_the_constants(paxiom: Run, lazy: str, imports: str, helpers: str) -> None:
    write(PROTOCOL, lazy, imports, f"{helpers}.LIMIT", limit=7)

    paxiom("check", "model.py", "--baseline", "counts.json", "--update-baseline")

    assert 'LIMIT": 7' in Path("counts.json").read_text()


@pytest.mark.thorough
@lazy_or_not
@pytest.mark.parametrize(("function", "code"), [("middle", 0), ("now", 2)])
@pytest.mark.parametrize(("imports", "helpers"), WAYS_TO_HELPERS[::3])
@pytest.mark.usefixtures("paxiom")
def test_workers_give_the_same_verdict(
    lazy: str, imports: str, helpers: str, function: str, code: int
) -> None:
    write(PROTOCOL, lazy, imports, f"{helpers}.{function}()")

    ran = spawn("check", "model.py", "--suite", "--workers=2", cwd=Path.cwd())

    assert ran.code == code, ran.out + ran.err
    assert ("reads a clock" in ran.err) == bool(code)
