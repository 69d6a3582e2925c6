"""A parameter, a property or an override that no code reads fails the check."""

import linecache
import subprocess
import sys
from pathlib import Path
from types import ModuleType
from typing import Any

import pytest

from paxiom import Report, Verdict, check, simulate
from paxiom.model_check.explore.diagnostics.ignored import ignored_in
from support.models.forgetful_election import ONE_LEADER, load, write

pytestmark = pytest.mark.usefixtures("paxiom", "plain_first")

MODEL = "model = Model(protocol=Election(), properties=(one_leader,))"
SPARE = """
@always(Subject.NODE)
def never_leads(state):
    return state != "leader"
"""


def findings(report: Report) -> list[str]:
    names = [part.name for part in report.parts if part.verdict is Verdict.VACUOUS]
    assert report.verdict is (Verdict.VACUOUS if names else Verdict.HOLDS)
    return names


def warnings(report: Report) -> list[str]:
    assert report.verdict is Verdict.HOLDS
    return [warning.name for warning in report.warnings]


# --- parameters --------------------------------------------------------------------------------

IGNORING = {
    "directly": """
        def model(*, crashes: int = 0):
            return Model(protocol=Election(), properties=(one_leader,))
    """,
    "in a helper": """
        def build(crashes):
            return Model(protocol=Election(), properties=(one_leader,))

        def model(*, crashes: int = 0):
            return build(crashes)
    """,
    "above a helper": """
        def build(crashes=0):
            faults = Faults(crashes=crashes)
            return Model(protocol=Election(), properties=(one_leader,), faults=faults)

        def model(*, crashes: int = 0):
            return build()
    """,
    "as a keyword": """
        base = Model(protocol=Election(), properties=(one_leader,))

        def model(*, crashes: int = 0):
            return replace(base, faults=Faults(crashes=base.faults.crashes))
    """,
    "in a variable": """
        def model(*, crashes: int = 0):
            built = Model(protocol=Election(), properties=(one_leader,))
            return built
    """,
    "in a branch": """
        def model(*, crashes: int = 0):
            return Model(protocol=Election(), properties=(one_leader,)) if Election else None
    """,
    "around a built-in model": """
        from paxiom.protocols import paxos
        checked = [one_leader(1, 2)]

        def model(*, crashes: int = 0):
            return paxos(nodes=2, ballots=1)
    """,
}


@pytest.mark.parametrize("source", IGNORING.values(), ids=IGNORING)
@pytest.mark.parametrize("is_called", [False, True], ids=["function", "model"])
def test_a_parameter_that_is_never_read(source: str, *, is_called: bool) -> None:
    function = load(ONE_LEADER, source).model

    assert findings(check(function(crashes=1) if is_called else function)) == ["unused crashes"]


@pytest.mark.parametrize(
    ("statement", "name"),
    [
        ("faults = Faults(crashes=crashes)", "faults"),
        ("replace(built, faults=Faults(crashes=crashes))", "replace()"),
        ("built = with_options(built, crashs=crashes)", "crashes"),
        ("budget = Faults(crashes=crashes)", "crashes"),
    ],
)
def test_a_value_that_is_computed_and_then_lost(statement: str, name: str) -> None:
    source = f"""
        def with_options(model, **options):
            return model

        def model(crashes: int = 0):
            built = Model(protocol=Election(), properties=(one_leader,))
            {statement}
            return built
    """

    assert findings(check(load(ONE_LEADER, source).model)) == [f"unused {name}"]


HARMLESS = {
    "a script": """
        def main(argv):
            report = check(Model(protocol=Election(), properties=(one_leader,)))
            return report
    """,
    "a script with helpers": """
        def run(verbose):
            return check(Model(protocol=Election(), properties=(one_leader,)))

        def main(argv):
            return run(verbose=False)
    """,
    "a spare variable, and a spare argument": """
        def names(size, prefix):
            return node_ids(size)

        def model(size: int = 3):
            quorum = size // 2 + 1
            return Model(protocol=Election(names(size, "n")), properties=(one_leader,))

        def main(argv):
            return check(model())
    """,
    "another replace": """
        from os import replace

        def main(argv):
            open("old", "w").close()
            replace("old", "new")
            return check(Model(protocol=Election(), properties=(one_leader,)))
    """,
}


@pytest.mark.parametrize("source", HARMLESS.values(), ids=HARMLESS)
def test_only_the_inputs_of_the_model_must_be_used(source: str) -> None:
    assert warnings(load(ONE_LEADER, source).main([])) == []


def test_a_lambda_in_a_signature_has_its_own_parameters() -> None:
    source = """
        from typing import Annotated

        def model(size: Annotated[int, Vary(2, where=lambda built: True)] = 2, key=lambda s: s):
            return Model(protocol=Election(node_ids(size)), properties=(one_leader,), observe=key)
    """

    assert findings(check(load(ONE_LEADER, source).model)) == []


def test_the_functions_in_a_table_may_share_their_parameters() -> None:
    source = """
        def plain(margin):
            return Model(protocol=Election(), properties=(one_leader,))

        def model(variant: str = "plain", margin: int = 0):
            return {"plain": plain}[variant](margin)
    """

    assert findings(check(load(ONE_LEADER, source).model)) == []


def test_a_function_that_returns_a_finished_model() -> None:
    module = load(ONE_LEADER, MODEL, "def function(crashes: int = 0):\n    return model")

    assert findings(check(module.function)) == ["unused crashes"]


@pytest.mark.parametrize(
    "body",
    [
        "faults = Faults(crashes=crashes)",
        "faults = (lambda: Faults(crashes=crashes))()",
        "faults = Faults(**locals())",
        "del crashes; faults = Faults()",
    ],
)
def test_a_parameter_may_be_read_in_any_way(body: str) -> None:
    source = f"""
        def model(crashes: int = 0):
            {body}
            return Model(protocol=Election(), properties=(one_leader,), faults=faults)
    """

    assert findings(check(load(ONE_LEADER, source).model)) == []


@pytest.fixture
def with_a_spare_fixture(tmp_path: Path, paxiom: object) -> Any:  # noqa: ARG001
    module = load(ONE_LEADER, "checked = one_leader")
    return module.Model(protocol=module.Election(), properties=(module.one_leader,))


def test_a_fixture_need_not_read_its_parameters(with_a_spare_fixture: Any) -> None:
    assert findings(check(with_a_spare_fixture)) == []


@pytest.mark.parametrize("option", ["liveness", "refinement"])
def test_a_check_that_is_on_must_exist(option: str) -> None:
    source = f"""
        def model({option}: bool = True):
            return Model(name=str({option}), protocol=Election(), properties=(one_leader,))
    """

    assert findings(check(load(ONE_LEADER, source).model)) == [f"unused {option}"]


# --- properties --------------------------------------------------------------------------------

UNLISTED = {
    "decorated": (SPARE, "never_leads"),
    "through the module": (SPARE.replace("@always", "@paxiom.always"), "never_leads"),
    "assigned": ("no_leader = always(Subject.NODE)(lambda state: state != 1)", "no_leader"),
    "in a spare tuple": (f"{SPARE}\nMORE = (never_leads,)", "MORE"),
    "like an attribute": (SPARE.replace("never_leads", "nodes"), "nodes"),
    "in a branch": ("if True:" + SPARE.replace("\n", "\n    "), "never_leads"),
}


@pytest.mark.parametrize(("source", "name"), UNLISTED.values(), ids=UNLISTED)
def test_a_property_that_is_in_no_model(source: str, name: str) -> None:
    assert findings(check(load(ONE_LEADER, source, MODEL).model)) == [f"unlisted {name}"]


def test_an_import_that_is_left_over_is_a_warning() -> None:
    module = load(ONE_LEADER, "from paxiom.spec.properties.consensus import validity", MODEL)

    assert warnings(check(module.model)) == ["unlisted validity"]


def test_a_property_that_another_of_its_name_overwrites() -> None:
    module = load(SPARE.replace("never_leads", "one_leader"), ONE_LEADER, MODEL)

    assert findings(check(module.model)) == ["unlisted one_leader"]


def test_a_property_inside_the_model_function() -> None:
    inner = SPARE.replace("\n", "\n    ")
    source = f"def model():{inner}\n    return Model(protocol=Election(), properties=(one_leader,))"

    assert findings(check(load(ONE_LEADER, source).model)) == ["unlisted never_leads"]


@pytest.mark.parametrize(
    "use",
    [
        "other = Model(protocol=Election(), properties=(never_leads,))",
        "def other(strict):\n    return (never_leads,) if strict else ()",
        "__all__ = ['never_leads']",
        "def collected(prop): return prop\nspare = never_leads\n__all__ = ['spare']\n@collected"
        + SPARE.replace("never_leads", "registered"),
    ],
)
def test_a_property_may_belong_to_another_model(use: str) -> None:
    assert findings(check(load(ONE_LEADER, SPARE, use, MODEL).model)) == []


def test_properties_may_be_collected_and_then_selected() -> None:
    collect = """
        found = [value for value in list(globals().values()) if isinstance(value, Property)]
        model = Model(protocol=Election(), properties=tuple(found))
    """

    assert findings(check(load(ONE_LEADER, SPARE, collect).model, without="never leads")) == []


def test_a_library_of_properties_may_have_spare_ones() -> None:
    write(ONE_LEADER, SPARE, name="library_of_properties.py")

    module = load("from library_of_properties import one_leader", MODEL)

    assert findings(check(module.model)) == []


@pytest.mark.parametrize(
    ("parameters", "properties", "call", "expected"),
    [
        ("system, *more", "more", "build(Election(), one_leader)", []),
        ("system", "(one_leader,)", "build(Election())", []),
        ("system=Election(), chosen=()", "chosen", "build(chosen=(one_leader,))", []),
        ("system=Election()", "(one_leader,)", "replace(build(), properties=(one_leader,))", []),
        ("system=Election()", "(one_leader,)", "build()", ["unlisted never_leads"]),
    ],
)
def test_so_may_a_module_that_builds_the_models_of_others(
    parameters: str, properties: str, call: str, expected: list[str], tmp_path: Path
) -> None:
    name = f"common_{abs(hash(tmp_path))}"  # each case imports another module
    build = f"def build({parameters}):\n    return Model(protocol=system, properties={properties})"
    write(ONE_LEADER, SPARE, build, name=f"{name}.py")

    module = load(f"from {name} import build, one_leader", f"model = {call}")

    assert findings(check(module.model)) == expected


def test_a_property_may_be_selected_by_its_name() -> None:
    model = "model = Model(protocol=Election(), properties=(globals()['one_leader'],))"

    assert findings(check(load(ONE_LEADER, SPARE, model).model)) == []


# --- members -----------------------------------------------------------------------------------

VARIANT = "model = Model(protocol=Variant(), properties=(one_leader,))"
DISPATCHING = """
    class Dispatching(Election):
        def receive(self, state, source, message):
            return getattr(self, f"on_{message}")(state, source)

        def on_request(self, state, source):
            return super().receive(state, source, "request")
"""


@pytest.mark.parametrize(
    ("body", "name"),
    [
        ("def may_vot(self, state): return True", "may_vot"),
        ("def may_vot(self, state): return super().may_vot(state)", "may_vot"),
        ("def mayVote(self, state): return True", "mayVote"),
        ("def grants(self, state): return super().grants(state)", "grants"),
        ("@__import__('typing').override\n    def grants(self, state): return True", "grants"),
        ("nodez = node_ids(4)", "nodez"),
        ("def recovr(self, node, record): pass\n    nodes = node_ids(3)", "recovr"),
    ],
)
def test_a_member_that_overrides_nothing(body: str, name: str) -> None:
    module = load(ONE_LEADER, f"class Variant(Election):\n    {body}", VARIANT)

    assert findings(check(module.model)) == [f"unused Variant.{name}"]


@pytest.mark.parametrize(
    ("body", "name"),
    [
        ("def grants(self, state): return True", "grants"),
        ("def stats(self, state): return {}", "stats"),
        ("def ticks(self, state, seconds, rate): return seconds * rate", "ticks"),
        ("timer = 0.5", "timer"),
    ],
)
def test_a_member_that_may_be_for_a_server_is_a_warning(body: str, name: str) -> None:
    module = load(ONE_LEADER, f"class Variant(Election):\n    {body}", VARIANT)

    assert warnings(check(module.model)) == [f"unused Variant.{name}"]


@pytest.mark.parametrize(("given", "expected"), [("", []), ("port=80", ["unused Served.port"])])
def test_a_field_for_a_server_is_a_warning_if_the_model_sets_it(
    given: str, expected: list[str]
) -> None:
    source = """
        @dataclass(frozen=True)
        class Served(Election):
            port: int = 7000

            def may_vote(self, state):
                return state == "idle"
    """
    module = load(ONE_LEADER, source, MODEL.replace("Election()", f"Served({given})"))

    assert warnings(check(module.model)) == expected


def test_a_field_that_only_the_model_function_names() -> None:
    source = """
        @dataclass(frozen=True)
        class Limited(Election):
            limit: int = 1

            def may_vote(self, state):
                return state == "idle"

        def model(limit: int = 2):
            return Model(protocol=Limited(limit=limit), properties=(one_leader,))
    """

    assert findings(check(load(ONE_LEADER, source).model)) == ["unused Limited.limit"]
    used = source.replace("limit=limit", "node_ids(limit), limit=limit")
    assert warnings(check(load(ONE_LEADER, used).model)) == ["unused Limited.limit"]


COUNTER = """
    class Counter(TransitionSystem):
        def initial(self):
            yield 0

        @action
        def add(self, count):
            yield min(count + 1, 2)

        def jump(self, count):
            yield 9

    model = Model(protocol=Counter(), properties=(always(lambda count: count < 3),))
"""


def test_an_action_without_its_decorator() -> None:
    assert findings(check(load(COUNTER).model)) == ["unused Counter.jump"]


def test_a_generator_that_takes_no_state_is_a_warning() -> None:
    module = load(COUNTER.replace("jump(self, count)", "labels(self)"))

    assert warnings(check(module.model)) == ["unused Counter.labels"]


CELLS = (
    "from dataclasses import dataclass\nfrom paxiom import *",
    "def following(system, count):\n    return system.steps(count)",
    """@dataclass(frozen=True)
class Counter(TransitionSystem):
    limit: int
    def initial(self):
        yield 0
    def steps(self, count):
        yield min(count + 1, self.limit)
    @action
    def add(self, count):
        yield from following(self, count)""",
    """@always
def small(count):
    return count < 3
@always
def for_the_next_cell(count):
    return count < 2
def model(limit: int = 2):
    return Model(protocol=Counter(limit), properties=(small,))""",
)


@pytest.mark.parametrize("is_notebook", [False, True], ids=["exec", "notebook"])
def test_code_outside_a_file_passes(monkeypatch: pytest.MonkeyPatch, *, is_notebook: bool) -> None:
    module = ModuleType("cells")
    monkeypatch.setitem(sys.modules, "cells", module)
    for number, cell in enumerate(CELLS):
        file = f"<cell {number}>" if is_notebook else "<string>"
        if is_notebook:
            entry = len(cell), None, cell.splitlines(keepends=True), file
            monkeypatch.setitem(linecache.cache, file, entry)
        exec(compile(cell, file, "exec"), vars(module))  # noqa: S102 - as a notebook does

    assert warnings(check(module.model)) == (["unlisted for_the_next_cell"] if is_notebook else [])


def test_an_override_of_a_rule_that_nothing_calls() -> None:
    source = """
        class Base(Election):
            def may_vote(self, state): return state == "idle"
            def has_quorum(self): return True

        class Variant(Base):
            def has_quorum(self): return False
    """

    assert "unused Variant.has_quorum" in warnings(check(load(ONE_LEADER, source, VARIANT).model))


@pytest.mark.parametrize(
    ("name", "expected"), [("on_request", []), ("on_reqest", ["unused Variant.on_reqest"])]
)
def test_a_handler_may_be_found_by_its_name(name: str, expected: list[str]) -> None:
    source = f"""
        class Variant(Dispatching):
            def on_vote(self, state, source):
                return Step("leader") if state == "candidate" else None

            def {name}(self, state, source):
                return None
    """

    assert findings(check(load(ONE_LEADER, DISPATCHING, source, VARIANT).model)) == expected


@pytest.mark.parametrize(
    "body",
    [
        "pass",
        "nodes = node_ids(3)\n    def started(self): return True",
        "def may_vote(self, state): return self.may(state)\n    def may(self, s): return False",
        "def may_vote(self, state): return state == 'idle'\n    def describe(self): return ''",
    ],
)
def test_a_variant_may_have_helpers(body: str) -> None:
    module = load(ONE_LEADER, f"class Variant(Election):\n    {body}", VARIANT)

    assert findings(check(module.model)) == []


@pytest.mark.parametrize(
    ("body", "expected"),
    [
        ("pass", ["empty Variant"]),
        ("def __post_init__(self): pass", []),
        ("def __str__(self): return 'variant'", []),
    ],
)
@pytest.mark.parametrize("decorator", ["", "@dataclass(frozen=True, slots=True, kw_only=True)"])
def test_an_empty_subclass_of_a_built_in_protocol(
    body: str, expected: list[str], decorator: str
) -> None:
    needs_decorator = "__post_init__" in body
    decorator = decorator or ("@dataclass(frozen=True, kw_only=True)" if needs_decorator else "")
    module = load(
        "from paxiom.impl.paxos import Paxos\nfrom paxiom.protocols import paxos",
        f"{decorator}\nclass Variant(Paxos):\n    {body}",
        "model = paxos(protocol=Variant, nodes=1, ballots=1)",
    )

    assert [name for name in warnings(check(module.model)) if "Variant" in name] == expected


# --- clocks ------------------------------------------------------------------------------------

CLOCKED = """
    class Variant(Election):
        def tick(self, state):
            return Step(state)

    timed = Model(protocol=Variant(), properties=(one_leader,), skew=1)
"""


@pytest.mark.parametrize(
    ("expression", "expected"),
    [
        ("Model(protocol=Variant(), properties=(one_leader,))", ["unused Variant.tick"]),
        ("Model(protocol=Roles(a=Variant()), properties=(one_leader,))", ["unused Variant.tick"]),
        ("Model(protocol=Variant(), properties=(one_leader,), skew=None)", []),
        ("replace(timed, skew=None)", []),
        ("timed", []),
    ],
)
def test_a_tick_needs_a_decision_about_clocks(expression: str, expected: list[str]) -> None:
    assert findings(check(load(ONE_LEADER, CLOCKED, f"model = {expression}").model)) == expected


def test_a_helper_may_be_named_tick() -> None:
    source = """
        class Variant(Election):
            def tick(self, state):
                return state

            def timers(self, state):
                return super().timers(self.tick(state))

        model = Model(protocol=Variant(), properties=(one_leader,))
    """

    assert findings(check(load(ONE_LEADER, source).model)) == []


def test_a_pattern_reads_a_field_by_position() -> None:
    source = """
        from dataclasses import dataclass
        from paxiom import Model, TransitionSystem, action, always

        @dataclass(frozen=True)
        class Queue(TransitionSystem):
            size: int

            def initial(self):
                yield 0

            @action
            def put(self, length):
                match self:
                    case Queue(most) if length < most:
                        yield length + 1

        def model(size: int = 1):
            return Model(protocol=Queue(size), properties=(always(lambda length: length <= 1),))
    """

    assert findings(check(load(source).model)) == []


def test_an_action_may_be_named_tick() -> None:
    source = COUNTER.replace("def add", "def tick").replace("def jump", "def _jump")

    report = check(load(source).model)

    assert report.verdict is Verdict.HOLDS
    assert "tick" not in str(report)


def test_a_variant_of_a_built_in_lease_may_be_checked_without_clocks() -> None:
    source = """
        from paxiom.impl.raft.lease import LeaseRaft
        from paxiom.protocols import raft_leases

        class Variant(LeaseRaft):
            def tick(self, state):
                return super().tick(state)

        model = raft_leases(protocol=Variant, **{"skew": None})
    """

    assert ignored_in(load(source).model) == []


# --- without a complete search -----------------------------------------------------------------


def test_these_findings_need_no_complete_search() -> None:
    model = load(ONE_LEADER, SPARE, MODEL).model

    assert findings(check(model, max_states=2)) == ["unlisted never_leads"]


@pytest.mark.thorough
def test_they_fail_random_walks() -> None:
    model = load(ONE_LEADER, SPARE, MODEL).model

    assert findings(simulate(model, walks=50, workers=1)) == ["unlisted never_leads"]


@pytest.mark.thorough
@pytest.mark.parametrize(("statement", "code"), [("assert model", 1), ("", 0)])
def test_assertions_must_run(statement: str, code: int) -> None:
    command = [sys.executable, "-O", "-m", "paxiom", "check", write(ONE_LEADER, MODEL, statement)]

    ran = subprocess.run(command, capture_output=True, text=True, check=False)  # noqa: S603

    assert ran.returncode == code
    assert "without -O" in ran.stdout
